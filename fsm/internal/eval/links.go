package eval

import (
	"cmp"
	"iter"
	"strings"

	"github.com/remit-io/remit/index"
)

// A Link makes a resource, and everything below it, inherit from a parent. Both are canonical URIs below the root.
type Link struct{ Child, Parent string }

// Compare orders links by child, then by parent.
func (l Link) Compare(other Link) int {
	return cmp.Or(strings.Compare(l.Child, other.Child), strings.Compare(l.Parent, other.Parent))
}

// Links is an immutable set of links. nil is the empty set.
type Links struct {
	// index has the child in place of a principal and the parent in place of a pattern. So a child's parents are one hash lookup, and the
	// links into a subtree are one range.
	index index.Index
	// depths has a bit for each number of segments that a child has, or had: others need not be looked up.
	depths uint64
}

// A LinkLoader builds Links faster than Change does.
type LinkLoader struct {
	loader index.Loader
	depths uint64
}

// Add adds a link, unless it does not sort after the previous one.
func (l *LinkLoader) Add(link Link) (ok bool) {
	if ok = l.loader.IsBefore(link.Child, link.Parent); ok {
		l.loader.Add(link.Child, link.Parent, "")
		l.depths |= depthBit(link.Child)
	}
	return ok
}

// Links returns what was added.
func (l *LinkLoader) Links() *Links {
	if l.depths == 0 {
		return nil
	}
	return &Links{l.loader.Index(), l.depths}
}

var noLinks Links

func (l *Links) orEmpty() *Links { return cmp.Or(l, &noLinks) }

// Change returns the set without some links, and with others.
func (l *Links) Change(removed, added []Link) *Links {
	builder, depths := l.orEmpty().index.Build(), l.orEmpty().depths
	for _, link := range added {
		builder.Put(link.Child, link.Parent, "")
		depths |= depthBit(link.Child)
	}
	for _, link := range removed {
		builder.Delete(link.Child, link.Parent)
	}
	if builder.Len() == 0 {
		return nil
	}
	return &Links{builder.Index(), depths}
}

// A LinkAdder adds one link after another without copying the index each time. Each set that it returns is valid until it is given back.
type LinkAdder struct {
	builder *index.Builder
	last    *Links
}

// Growth returns how much memory a new link adds to a set.
func (a *LinkAdder) Growth(to *Links, link Link, e index.Estimate) int64 {
	return a.builderOf(to).GrowthBy(e, link.Child, link.Parent, "")
}

// Add returns a set with a new link.
func (a *LinkAdder) Add(to *Links, link Link) *Links {
	a.builderOf(to).Put(link.Child, link.Parent, "")
	a.last = &Links{a.builder.View(), to.orEmpty().depths | depthBit(link.Child)}
	return a.last
}

func (a *LinkAdder) builderOf(l *Links) *index.Builder {
	if a.builder == nil || a.last != l {
		a.builder, a.last = l.orEmpty().index.Build(), l
	}
	return a.builder
}

// Len returns the number of links.
func (l *Links) Len() int { return l.orEmpty().index.Len() }

// Bytes estimates their memory.
func (l *Links) Bytes(e index.Estimate) int64 { return l.orEmpty().index.BytesBy(e) }

// Parents returns the parents of exactly this resource, in order.
func (l *Links) Parents(child string) (all []string) {
	for parent := range l.orEmpty().index.Held(child, "") {
		all = append(all, parent)
	}
	return all
}

// ChildrenBelow yields the resources that have parents and whose path is below the given one, in order, starting after a resource.
func (l *Links) ChildrenBelow(uri, after string) iter.Seq[string] {
	return func(yield func(string) bool) {
		prefix := strings.TrimSuffix(uri, "/") + "/"
		l.orEmpty().index.Principals(max(prefix, after))(func(child string) bool { return strings.HasPrefix(child, prefix) && yield(child) })
	}
}

// From yields the links whose child is on or below a resource, in order, starting after one of them.
func (l *Links) From(uri string, after Link) iter.Seq[Link] {
	return func(yield func(Link) bool) {
		of := func(child, after string) bool {
			for parent := range l.orEmpty().index.Held(child, after) {
				if !yield(Link{child, parent}) {
					return false
				}
			}
			return true
		}
		if of(cmp.Or(after.Child, uri), after.Parent) {
			l.ChildrenBelow(uri, after.Child)(func(child string) bool { return of(child, "") })
		}
	}
}

// To yields the links whose parent is on or below a resource, by parent and child, starting after one of them.
func (l *Links) To(uri string, after Link) iter.Seq[Link] {
	return func(yield func(Link) bool) {
		l.orEmpty().index.WithinAfter(uri, index.Grant{Principal: after.Child, Pattern: after.Parent})(func(parent, child string) bool {
			return yield(Link{child, parent})
		})
	}
}
