package index

import (
	"iter"
	"strings"
)

// leap returns the key at which to continue after an entry that does not apply to the URI, or "" if no
// later entry can apply. The prefix comes before the pattern in the tree's keys. If below
// is true, patterns below the URI apply too. The space is that of leapSpace.
//
// The first segments of the pattern match the URI. The next entry that could apply has another
// choice at the following segment, either the wildcard or the URI's own segment, or it has another
// choice at an earlier segment. The deepest choice that comes after the pattern is the nearest one.
func leap(space []byte, prefix, pattern, uri string, below bool) string {
	p, u := agreement(pattern, uri)
	for {
		if rest := uri[u:]; rest != "" && rest != "/" {
			segment, rest := cutSegment(rest)
			choices := [2]string{Wildcard, segment}
			if segment < Wildcard {
				choices = [2]string{segment, Wildcard}
			}
			for _, choice := range choices {
				to := key(space, prefix, pattern[:p], "/", choice, "/")
				if on := to[:len(to)-1]; on[len(prefix):] > pattern {
					return on
				}
				if (rest != "" || below) && to[len(prefix):] > pattern {
					return to
				}
			}
		}
		if p == 0 {
			return ""
		}
		p, u = strings.LastIndexByte(pattern[:p], '/'), strings.LastIndexByte(uri[:u], '/')
	}
}

// leapSpace returns space for the keys that a walk looks for. None is longer than the prefix, the
// URI and two slashes. It uses the given space if that is enough.
func leapSpace(space []byte, prefix, uri string) []byte {
	if n := len(prefix) + len(uri) + 2; n > len(space) {
		return make([]byte, 0, n)
	}
	return space[:0]
}

// Children yields the URIs one segment below the given one that have a grant on them or below
// them, starting after the given child. It skips what is below them.
func (x *Index) Children(uri, after string) iter.Seq[string] {
	return func(yield func(child string) bool) {
		prefix := strings.TrimSuffix(uri, "/") + "/"
		// What is below a child does not follow it at once: /a, /a-b, /a/c.
		isOn := func(child string) bool {
			for range x.On(child, "") {
				return true
			}
			return false
		}
		behind := func(child string, on bool) string {
			if on {
				return child + "\x01" // behind the separator
			}
			return child + "0" // behind the slash
		}
		from := prefix
		if after != "" {
			from = behind(after, isOn(after))
		}
		var c compactCursor
		for c.seek(&x.byPattern, from); c.has(prefix); {
			pattern, _, _ := strings.Cut(c.key(), separator)
			segment, rest := cutSegment(pattern[len(prefix)-1:])
			child := strings.Clone(pattern[:len(prefix)+len(segment)])
			if segment != "" && (rest == "" || !isOn(child)) && !yield(child) {
				return
			}
			c.ahead(&x.byPattern, behind(child, rest == ""))
		}
	}
}

// Patterns yields the patterns that have grants, in order, starting after the given one.
func (x *Index) Patterns(after string) iter.Seq[string] {
	return func(yield func(pattern string) bool) {
		var c compactCursor
		from := ""
		if after != "" {
			from = after + "\x01"
		}
		for c.seek(&x.byPattern, from); !c.atEnd; {
			pattern, _, _ := strings.Cut(c.key(), separator)
			behind := pattern + "\x01"
			if !yield(behind[:len(pattern)]) {
				return
			}
			c.ahead(&x.byPattern, behind)
		}
	}
}

// PatternsAbove yields the patterns that have grants and cover the URI, in order. It calls spend before each place
// that it looks at, with its cost in steps of about 50 ns, and ends when that returns false.
func (x *Index) PatternsAbove(uri string, spend func(steps int) bool) iter.Seq[string] {
	return func(yield func(pattern string) bool) {
		var keys [keySpace]byte
		space := leapSpace(keys[:], "", uri)
		var c compactCursor
		for c.seek(&x.byPattern, ""); !c.atEnd && spend(placeSteps+len(uri)/stepBytes); {
			pattern, _, _ := strings.Cut(c.key(), separator)
			if Covers(pattern, uri) {
				behind := pattern + "\x01" // all who have it
				if !yield(behind[:len(pattern)]) {
					return
				}
				c.ahead(&x.byPattern, behind)
			} else if to := leap(space, "", pattern, uri, false); to != "" {
				c.ahead(&x.byPattern, to)
			} else {
				return
			}
		}
	}
}

// HeldBelow yields the same as Held, but skips many grants that do not concern the URI or
// anything below it. ReachesBelow finds the others. They are yielded too, so that the caller can
// count the work and stop at any of them. In the same way, it skips many grants whose values are not wanted.
func (x *Index) HeldBelow(principal, uri string, wanted Wanted, after string) iter.Seq2[string, string] {
	return func(yield func(pattern, value string) bool) {
		prefix, _ := x.records.Get(principal)
		if !inTree(prefix) {
			x.Held(principal, after)(yield)
			return
		}
		var keys [keySpace]byte
		space := leapSpace(keys[:], prefix, uri)
		var c cursor
		for c.seek(&x.byPrincipal, prefix+after); c.skip(wanted) && strings.HasPrefix(c.key, prefix); {
			pattern := c.key[len(prefix):]
			if pattern != after && !yield(pattern, c.value) {
				return
			}
			if ReachesBelow(pattern, uri) {
				c.advance()
			} else if to := leap(space, prefix, pattern, uri, true); to != "" {
				c.ahead(&x.byPrincipal, to)
			} else {
				return
			}
		}
	}
}

// agreement returns how far the first segments of the pattern match those of the URI: the offset in
// each of the slash before the first segment that differs.
func agreement(pattern, uri string) (p, u int) {
	for p < len(pattern) && u < len(uri) && pattern != "/" && uri != "/" {
		ps, pRest := cutSegment(pattern[p:])
		us, uRest := cutSegment(uri[u:])
		if ps != us && ps != Wildcard {
			break
		}
		p, u = len(pattern)-len(pRest), len(uri)-len(uRest)
	}
	return p, u
}

// ReachesBelow reports whether the pattern matches the URI or something below it.
func ReachesBelow(pattern, uri string) bool {
	if uri == "/" {
		return true
	}
	if pattern == "/" {
		return false
	}
	for uri != "" {
		if pattern == "" {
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
