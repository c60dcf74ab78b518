package eval

import (
	"cmp"
	"iter"
	"strings"

	"github.com/remit-io/remit/index"
)

// Above returns the nearest closed resource on the URI or above it, or "".
func (c *Closed) Above(uri string) string {
	if c == nil || len(uri) == 1 {
		return ""
	}
	return c.above(uri) // a function of its own, so that Above is inlined
}

func (c *Closed) above(uri string) string {
	for depth := strings.Count(uri, "/"); c.depths&(1<<depth-1) != 0; depth-- {
		if c.depths&(1<<(depth-1)) != 0 && c.Has(uri) {
			return uri
		}
		uri = uri[:strings.LastIndexByte(uri, '/')]
	}
	return ""
}

// Parent returns the resource directly above another one. That of the root is the root.
func Parent(uri string) string { return cmp.Or(uri[:strings.LastIndexByte(uri, '/')], "/") }

// Counts reports whether a grant on a pattern counts below a closed resource, which is "" if there is none. The pattern's text decides: a
// wildcard that could stand for the resource is not meant for it.
func Counts(pattern, closed string) bool { return closed == "" || index.Covers(closed, pattern) }

// Overlaps reports whether a pattern matches a resource, or something above or below it.
func Overlaps(pattern, uri string) bool {
	return index.Covers(pattern, uri) || index.ReachesBelow(pattern, uri)
}

// Applies reports whether a grant on a pattern applies to a resource, or to all that another pattern matches.
func (c *Closed) Applies(pattern, uri string) bool {
	return index.Covers(pattern, uri) && Counts(pattern, c.Above(uri))
}

// Narrow returns where a grant on a pattern applies within a resource: on the resource itself, or on a pattern below it. It is not ok if
// that is nowhere.
func (c *Closed) Narrow(pattern, uri string) (there string, ok bool) {
	if !Overlaps(pattern, uri) {
		return "", false
	}
	there = index.Narrow(pattern, uri)
	return there, Counts(pattern, c.Above(there))
}

// Reaches reports whether a grant on a pattern overlaps a resource, and no closed resource above that one stops it.
func (c *Closed) Reaches(pattern, uri string) bool {
	return Overlaps(pattern, uri) && Counts(pattern, c.Above(Parent(uri)))
}

// Stops reports whether a grant on a pattern counts in a resource if that is open, and does not if it is closed.
func (c *Closed) Stops(pattern, uri string) bool {
	return !Counts(pattern, uri) && c.Reaches(pattern, uri)
}

// Walk yields the grants of a principal that apply to a resource. If there are too many to look at, the last has an empty pattern. It does
// not return an iterator, since the compiler would then move yield to the heap.
func (c *Closed) Walk(grants *index.Index, principal, uri string, budget *Budget, yield func(pattern, value string) bool) {
	closed := c.Above(uri)
	for pattern, value := range grants.Walk(principal, uri, budget.Spend) {
		if (pattern == "" || Counts(pattern, closed)) && !yield(pattern, value) {
			return
		}
	}
}

// Patterns yields the patterns on which anybody has a grant that applies to a resource.
func (c *Closed) Patterns(grants *index.Index, uri string, budget *Budget) iter.Seq[string] {
	return func(yield func(pattern string) bool) {
		closed := c.Above(uri)
		for pattern := range grants.PatternsAbove(uri, budget.Spend) {
			if Counts(pattern, closed) && !yield(pattern) {
				return
			}
		}
	}
}
