// Package index finds who has which grants on which resource. It parses resource URIs and keeps the
// grants in an immutable [Index]. A [Builder] makes the next one. DESIGN.md says why it is built
// this way.
package index

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Limits of a resource URI.
const (
	MaxURIBytes    = 2048
	MaxURISegments = 64
)

// Wildcard is a segment of a grant's URI that matches exactly one segment, whatever it is.
const Wildcard = "*"

// A URIError says why a text is not a valid resource URI.
type URIError struct {
	URI     string // as given
	Problem URIProblem
	Value   string // the segment, character or number that is wrong, if there is one
}

// A URIProblem names what is wrong with a URI. The replicated state stores these names, so they
// never change.
type URIProblem string

// These are the problems that a URI can have.
const (
	NotAbsolute      URIProblem = "NOT_ABSOLUTE"
	TooLong          URIProblem = "TOO_LONG"
	NotUTF8          URIProblem = "NOT_UTF8"
	ControlCharacter URIProblem = "CONTROL_CHARACTER"
	TooManySegments  URIProblem = "TOO_MANY_SEGMENTS"
	EmptySegment     URIProblem = "EMPTY_SEGMENT"
	DotSegment       URIProblem = "DOT_SEGMENT"
	WildcardNotHere  URIProblem = "WILDCARD_NOT_HERE"
	WildcardNotAlone URIProblem = "WILDCARD_NOT_ALONE"
)

func (e *URIError) Error() string {
	return fmt.Sprintf("invalid resource URI %q: %s", excerpt(e.URI, 256), e.reason())
}

// reason says what is wrong, and what to do about it.
func (e *URIError) reason() string {
	switch e.Problem {
	case NotAbsolute:
		return "it must start with '/'"
	case TooLong:
		return fmt.Sprintf("%s bytes exceeds the limit of %d", e.Value, MaxURIBytes)
	case NotUTF8:
		return "it is not valid UTF-8"
	case ControlCharacter:
		return "it contains the control character " + e.Value
	case TooManySegments:
		return fmt.Sprintf("%s segments exceeds the limit of %d", e.Value, MaxURISegments)
	case EmptySegment:
		return "it has an empty segment ('//')"
	case DotSegment:
		return fmt.Sprintf("the segment %q is not allowed: use the resource's full path", e.Value)
	case WildcardNotHere:
		return "the wildcard '*' is only allowed in grants: specify a single resource"
	case WildcardNotAlone:
		return fmt.Sprintf("invalid segment %q: the wildcard '*' must be a whole segment, and matches exactly one (write %%2A for a literal asterisk)", e.Value)
	}
	return string(e.Problem)
}

// excerpt limits what a message quotes.
func excerpt(s string, most int) string {
	if len(s) <= most {
		return s
	}
	return strings.ToValidUTF8(s[:most], "") + "…"
}

// ParseURI validates the URI of one resource, such as "/project/456". It returns the canonical
// form, which has no slash at the end. The error is a *URIError. It allocates only if it fails.
func ParseURI(s string) (string, error) { return parse(s, false) }

// ParsePattern is ParseURI for the URI of a grant, which may have wildcards:
// "/project/*/documents".
func ParsePattern(s string) (string, error) { return parse(s, true) }

func parse(s string, pattern bool) (string, error) {
	if s == "" || s[0] != '/' {
		return "", &URIError{s, NotAbsolute, ""}
	}
	if s == "/" {
		return s, nil
	}
	uri := strings.TrimSuffix(s, "/")
	if isPlain(uri) {
		return uri, nil
	}
	if len(uri) > MaxURIBytes {
		return "", &URIError{s, TooLong, strconv.Itoa(len(uri))}
	}
	if !utf8.ValidString(uri) {
		return "", &URIError{s, NotUTF8, ""}
	}
	if i := strings.IndexFunc(uri, IsControl); i >= 0 {
		r, _ := utf8.DecodeRuneInString(uri[i:])
		return "", &URIError{s, ControlCharacter, fmt.Sprintf("%U", r)}
	}
	if n := strings.Count(uri, "/"); n > MaxURISegments {
		return "", &URIError{s, TooManySegments, strconv.Itoa(n)}
	}
	for rest := uri; rest != ""; {
		var segment string
		segment, rest = cutSegment(rest)
		switch {
		case segment == "":
			return "", &URIError{s, EmptySegment, ""}
		case segment == "." || segment == "..":
			return "", &URIError{s, DotSegment, segment}
		case segment == Wildcard && !pattern:
			return "", &URIError{s, WildcardNotHere, ""}
		case segment != Wildcard && strings.Contains(segment, Wildcard):
			return "", &URIError{s, WildcardNotAlone, excerpt(segment, 64)}
		}
	}
	return uri, nil
}

// IsControl reports whether a character is a control character. Unicode will never add others.
func IsControl(r rune) bool { return r < 0x20 || 0x7f <= r && r < 0xa0 }

// isPlain reports whether a text that starts with '/' is canonical. It handles only simple URIs, as
// most checks have them: ASCII, no wildcard, no segment that starts with a dot. For others it
// returns false, and parse looks closer.
func isPlain(uri string) bool {
	if len(uri) > MaxURIBytes {
		return false
	}
	segments, previous, i := 0, byte(0), 0
	for afterSlash := uint64(0); i+8 <= len(uri); i += 8 {
		x := binary.LittleEndian.Uint64([]byte(uri[i : i+8]))
		slashes := bytesEqual(x, '/')
		notPrintable := x | (x + eachByte) | ^(x + (0x80-0x20)*eachByte)
		if (notPrintable|bytesEqual(x, '*')|(slashes<<8|afterSlash)&(slashes|bytesEqual(x, '.')))&(0x80*eachByte) != 0 {
			return false
		}
		segments, previous, afterSlash = segments+int(slashes>>7*eachByte>>56), byte(x>>56), slashes>>56
	}
	for ; i < len(uri); i++ {
		c := uri[i]
		switch {
		case '/' < c && c < 0x7f: // most characters, so it comes first
		case c == '/':
			if segments++; previous == '/' {
				return false
			}
		case c < 0x20 || c >= 0x7f || c == '*' || c == '.' && previous == '/':
			return false
		}
		previous = c
	}
	return previous != '/' && segments <= MaxURISegments
}

// bytesEqual returns the high bit of each byte of a word that equals c. The word must be ASCII.
func bytesEqual(x uint64, c byte) uint64 {
	return ^((x ^ uint64(c)*eachByte) + 0x7f*eachByte) & (0x80 * eachByte)
}

// cutSegment splits "/a/b/c" into "a" and "/b/c". The text must start with '/'.
func cutSegment(s string) (segment, rest string) {
	if i := strings.IndexByte(s[1:], '/'); i >= 0 {
		return s[1 : i+1], s[i+1:]
	}
	return s[1:], ""
}

// Covers reports whether a grant on the canonical pattern applies to the canonical URI: the same
// resource or one below it. A wildcard in the URI counts as text, which only a wildcard of the
// pattern matches.
func Covers(pattern, uri string) bool {
	if strings.HasPrefix(uri, pattern) && (len(uri) == len(pattern) || uri[len(pattern)] == '/') {
		return true
	}
	if pattern == "/" {
		return true
	}
	if strings.IndexByte(pattern, '*') < 0 {
		return false
	}
	return coversBySegment(pattern, uri)
}

// Narrow returns what a pattern means on a URI and below it: the URI itself if the pattern covers it. Otherwise the
// pattern must reach below it, and the first segments become those of the URI.
func Narrow(pattern, uri string) string {
	if Covers(pattern, uri) {
		return uri
	}
	rest := pattern
	for above := uri; above != "" && above != "/"; {
		_, above = cutSegment(above)
		_, rest = cutSegment(rest)
	}
	return strings.TrimSuffix(uri, "/") + rest
}

func coversBySegment(pattern, uri string) bool {
	for pattern != "" {
		if uri == "" || uri == "/" {
			return false
		}
		var p, u string
		p, pattern = cutSegment(pattern)
		u, uri = cutSegment(uri)
		if p != u && p != Wildcard {
			return false
		}
	}
	return true
}
