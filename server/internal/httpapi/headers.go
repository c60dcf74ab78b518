package httpapi

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"google.golang.org/grpc/metadata"
)

// forwarded are the headers that go on as metadata. Everything else stays here:
// metadata may carry what only nodes may say to each other.
var forwarded = []string{
	"Authorization", "Remit-Consistency", "Remit-Token", "Remit-Request-Id", "Remit-Reason", "Remit-On-Behalf-Of",
	"Remit-Wildcard", "Remit-Fresh-Mapping", "Remit-Allow-Stale",
}

// encoded are those for people's words, which are percent-encoded.
var encoded = []string{"Remit-Reason", "Remit-On-Behalf-Of"}

// escaped encodes the letters beyond ASCII that a caller sent as they are, as curl does.
func escaped(text string) string {
	if !utf8.ValidString(text) {
		return text
	}
	var ascii strings.Builder
	for i := range len(text) {
		if text[i] < utf8.RuneSelf {
			ascii.WriteByte(text[i])
		} else {
			fmt.Fprintf(&ascii, "%%%02X", text[i])
		}
	}
	return ascii.String()
}

// traced are the headers of W3C Trace Context. A request whose trace cannot be read is answered without one.
var traced = []string{"Traceparent", "Tracestate"}

// returned are the usual headers of a response that come from metadata.
var returned = []string{"Remit-Node", "Remit-Token", "Remit-Revision", "Ratelimit", "Ratelimit-Policy"}

// metadataKeys and headerNames translate between the canonical names of all these headers and their lowercase keys, without allocating.
var metadataKeys, headerNames = func() (keys, names map[string]string) {
	keys, names = map[string]string{}, map[string]string{}
	for _, name := range slices.Concat(forwarded, traced) {
		keys[name] = strings.ToLower(name)
	}
	for _, name := range returned {
		names[strings.ToLower(name)] = name
	}
	return keys, names
}()

// printable says whether text may be a metadata value.
func printable(text string) bool {
	for i := range len(text) {
		if text[i] < ' ' || text[i] > '~' {
			return false
		}
	}
	return true
}

// writeMetadata sets the headers of the answer that the call set.
func writeMetadata(w http.ResponseWriter, md metadata.MD) {
	for name, values := range md {
		if canonical, ok := headerNames[name]; ok {
			w.Header()[canonical] = values
		} else if strings.HasPrefix(name, "remit-") || strings.HasPrefix(name, "ratelimit") || name == "retry-after" {
			w.Header()[http.CanonicalHeaderKey(name)] = values
		}
	}
}

// An address is where a request came from, as net/http writes it.
type address string

func (address) Network() string  { return "tcp" }
func (a address) String() string { return string(a) }
