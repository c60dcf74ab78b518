package eval

import (
	"iter"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/index"
)

// Closed is a set of closed resources, by canonical URI. A closed resource stops inheritance: on it and below it, only grants on it or
// below it count. nil is the empty set. The root is never closed.
//
// Versions share their memory, so a change copies a few kilobytes however large the set is.
type Closed struct {
	uris  index.Table     // for checks: a lookup in the tree would miss the cache at each level
	order base.OrderedSet // the same, for lists
	edit  *index.Edit
	// depths has a bit for each number of segments that one of them has: others need not be looked up.
	depths uint64
}

// Clone returns a set that can be changed. The original must not change afterwards.
func (c *Closed) Clone() *Closed {
	if c == nil {
		return nil
	}
	return &Closed{c.uris, c.order.Copy(), new(index.Edit), c.depths}
}

// LoadClosed returns the set of resources that are in ascending order. It is faster than adding each.
func LoadClosed(uris []string) *Closed {
	if len(uris) == 0 {
		return nil
	}
	c, entries := &Closed{edit: new(index.Edit)}, make([]index.Entry, len(uris))
	for i, uri := range uris {
		entries[i].Key = uri
		c.order.Load(uri)
		c.depths |= depthBit(uri)
	}
	c.uris = index.LoadTable(entries)
	return c
}

func depthBit(uri string) uint64 { return 1 << (strings.Count(uri, "/") - 1) }

// Add adds a resource. Like append, it may change the set, and returns it.
func (c *Closed) Add(uri string) *Closed {
	if c == nil {
		c = &Closed{edit: new(index.Edit)}
	}
	c.uris.Put(c.edit, uri, "")
	c.order.Set(uri, true)
	c.depths |= depthBit(uri)
	return c
}

// Remove is the inverse of Add. It leaves the depth noted, which costs a check one lookup at most.
func (c *Closed) Remove(uri string) *Closed {
	c.uris.Delete(c.edit, uri)
	if c.order.Set(uri, false); c.Len() == 0 {
		return nil
	}
	return c
}

// Len returns the number of closed resources.
func (c *Closed) Len() int {
	if c == nil {
		return 0
	}
	return c.order.Len()
}

// Has reports whether exactly this resource is closed.
func (c *Closed) Has(uri string) (ok bool) {
	if c != nil {
		_, ok = c.uris.Get(uri)
	}
	return ok
}

// Below yields the closed resources on a resource and below it, in order, starting after the given one.
func (c *Closed) Below(uri, after string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if c == nil || uri > after && c.Has(uri) && !yield(uri) {
			return
		}
		prefix := strings.TrimSuffix(uri, "/") + "/"
		c.order.Ascend(max(prefix, after), func(closed string) bool {
			return strings.HasPrefix(closed, prefix) && (closed == after || yield(closed))
		})
	}
}

// Plain returns the resource that a pattern names before its first wildcard. The pattern matches nothing outside of it.
func Plain(pattern string) string {
	if plain, _, _ := strings.Cut(pattern, "/"+index.Wildcard); plain != "" {
		return plain
	}
	return "/"
}

// The cost of testing a closed resource against a pattern, and of finding one in the tree.
const stopsSteps, seekSteps = 2, 6

// Stopping yields the closed resources that stop a grant on a pattern, in order, starting after the given one. It skips subtrees that the
// pattern does not reach.
func (c *Closed) Stopping(pattern, after string, budget *Budget) iter.Seq[string] {
	return func(yield func(string) bool) {
		if c == nil {
			return
		}
		prefix := strings.TrimSuffix(Plain(pattern), "/") + "/"
		for next := max(prefix, after); next != "" && budget.Spend(seekSteps); {
			from := next
			next = ""
			c.order.Ascend(from, func(uri string) bool {
				if !strings.HasPrefix(uri, prefix) || !budget.Spend(stopsSteps) {
					return false
				}
				if c.Stops(pattern, uri) {
					return uri == after || yield(uri)
				}
				next = c.leap(pattern, uri)
				return false
			})
		}
	}
}

// leap returns the first text after a closed resource that can stop a grant on the pattern, given that this one does not. The resource
// must be below Plain(pattern).
func (c *Closed) leap(pattern, uri string) string {
	const afterSlash = "0"
	if Overlaps(pattern, uri) { // then a closed resource above it has stopped the grant already
		return c.Above(Parent(uri)) + afterSlash
	}
	parent := uri
	for !Overlaps(pattern, parent) {
		parent = Parent(parent)
	}
	below := index.Narrow(pattern, parent)
	segment, _, _ := strings.Cut(below[len(parent)+1:], "/")
	for _, next := range [...]string{parent + "/" + segment, parent + "/" + segment + "/"} {
		if next > uri {
			return next
		}
	}
	return parent + afterSlash
}
