package routes

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/server/lazyregexp"
)

// A segment is one segment of a request's path.
type segment struct{ raw, decoded string }

// parseTarget returns the segments of a request target's path, without a trailing slash, and its query. Proxies and frameworks normalise
// paths in different ways, so it normalises nothing: it rejects every path that two of them could read differently.
func parseTarget(target string) (segments []segment, query string, err error) {
	if strings.Contains(target, "#") {
		return nil, "", errors.New(`the URL contains "#"`)
	}
	path, query, _ := strings.Cut(target, "?")
	rest, absolute := strings.CutPrefix(path, "/")
	if !absolute {
		return nil, "", errors.New(`the path does not start with "/"`)
	}
	if strings.ContainsFunc(path, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return nil, "", errors.New("the path contains a space, a control character or a non-ASCII character that is not percent-encoded")
	}
	for rest != "" {
		var s segment
		s.raw, rest, _ = strings.Cut(rest, "/")
		if s.decoded, err = decodeSegment(s.raw); err != nil {
			return nil, "", err
		}
		segments = append(segments, s)
	}
	return segments, query, nil
}

var (
	// encodedUnreserved matches an encoded letter, digit, "-", "." or "_". No client needs these, and routers that match before they
	// decode do not recognise them.
	encodedUnreserved = lazyregexp.New(`(?i)%(2[de]|3[0-9]|[46][1-9a-f]|[57][0-9a]|5f)`)
	// escape matches what a second decoding would change. IIS also decodes %uXXXX.
	escape = lazyregexp.New(`(?i)%([0-9a-f]{2}|u[0-9a-f]{4})`)
)

func decodeSegment(raw string) (string, error) {
	decoded, err := url.PathUnescape(raw)
	compatible := norm.NFKC.String(decoded) // some servers map characters such as U+FF0F to ASCII
	var problem string
	switch {
	case raw == "":
		return "", errors.New(`the path contains an empty segment ("//")`)
	case err != nil:
		problem = "has an invalid percent-encoding"
	case !utf8.ValidString(decoded):
		problem = "is not valid UTF-8"
	case strings.ContainsFunc(decoded, index.IsControl):
		problem = "contains a control character"
	case strings.Trim(compatible, ".") == "":
		problem = "consists of dots"
	case strings.ContainsAny(compatible, `/\`):
		problem = "contains a slash or a backslash"
	case strings.ContainsAny(decoded, ";?#"):
		problem = `contains ";", "?" or "#"`
	case strings.TrimFunc(decoded, unicode.IsSpace) != decoded:
		problem = "starts or ends with a space"
	case decoded != raw && encodedUnreserved.MatchString(raw):
		problem = `percent-encodes a letter, a digit, "-", "." or "_"`
	case decoded != raw && escape.MatchString(decoded):
		problem = "is percent-encoded twice"
	default:
		return decoded, nil
	}
	return "", fmt.Errorf("the path segment %.100q %s", raw, problem)
}

// foldCase maps the spellings that a case-insensitive router considers equal to one. Upper case comes first for letters such as "ſ".
func foldCase(text string) string { return strings.ToLower(strings.ToUpper(text)) }

var (
	hostName    = lazyregexp.New(`^[a-z0-9_-]+(\.[a-z0-9_-]+)*$`)
	hostAndPort = lazyregexp.New(`^(?:([A-Za-z0-9_.-]+?)\.?|\[([0-9A-Fa-f:.]+)\])(?::[0-9]*)?$`)
	// methodName has no lower case, because some frameworks convert methods to upper case and others do not.
	methodName = lazyregexp.New(`^[A-Z][A-Z_-]{0,31}$`)
)

// parseHost returns the name in a Host header, in lower case and without a port or a trailing dot. It is empty for an IPv6 address.
func parseHost(host string) (string, error) {
	if parts := hostAndPort.FindStringSubmatch(host); parts != nil {
		if name := strings.ToLower(parts[1]); hostName.MatchString(name) {
			return name, nil
		}
		if _, err := netip.ParseAddr(parts[2]); err == nil {
			return "", nil
		}
	}
	return "", fmt.Errorf("the host %.100q is not a host name or an IP address", host)
}

// overridesMethod reports whether a query has the parameter by which Laravel, Symfony and others turn a POST into another method.
func overridesMethod(query string) bool {
	for parameter := range strings.FieldsFuncSeq(query, func(r rune) bool { return r == '&' || r == ';' }) {
		name, _, _ := strings.Cut(parameter, "=")
		name, _ = url.QueryUnescape(name) // an invalid name is empty
		// PHP drops leading spaces from a name, ends it at a NUL, and reads "." as "_".
		name, _, _ = strings.Cut(strings.TrimLeft(name, " "), "\x00")
		if strings.EqualFold(name, "_method") || name == ".method" {
			return true
		}
	}
	return false
}
