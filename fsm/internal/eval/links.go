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
	// searched has resources with many ancestors in last, but not too many. An import links thousands of documents to a few folders, and
	// would otherwise search their ancestors for each. All are parents in last. The one in noted joins them when it becomes one.
	searched map[string]bool
	noted    string
}

// manyAncestors is from how many links on it is worth remembering a search.
const manyAncestors = 32

// NoteAncestry records that so many links of a set lead upwards from a resource, and that this is within the limit.
func (a *LinkAdder) NoteAncestry(in *Links, uri string, links int) {
	if links < manyAncestors {
		return
	}
	a.builderOf(in)
	a.noted = uri
}

// IsHarmless reports whether a new link is known to form no cycle in a set, and its parent not to have too many ancestors.
func (a *LinkAdder) IsHarmless(in *Links, link Link) bool {
	return a.last == in && a.searched[link.Parent] && !index.Covers(link.Child, link.Parent) && !in.leadInto(link.Child)
}

// leadInto reports whether a link has its parent on or below a resource.
func (l *Links) leadInto(uri string) bool {
	for range l.To(uri, Link{}) {
		return true
	}
	return false
}

// Growth returns how much memory a new link adds to a set.
func (a *LinkAdder) Growth(to *Links, link Link, e index.Estimate) int64 {
	return a.builderOf(to).GrowthBy(e, link.Child, link.Parent, "")
}

// Add returns a set with a new link.
func (a *LinkAdder) Add(to *Links, link Link) *Links {
	if a.builderOf(to); len(a.searched) > 0 && to.leadInto(link.Child) { // they may have more ancestors now
		clear(a.searched)
	}
	if a.noted == link.Parent { // it has no more than before, since the link forms no cycle
		if a.searched == nil {
			a.searched = map[string]bool{}
		}
		a.searched[a.noted] = true
	}
	a.noted = ""
	a.builder.Put(link.Child, link.Parent, "")
	a.last = &Links{a.builder.View(), to.orEmpty().depths | depthBit(link.Child)}
	return a.last
}

func (a *LinkAdder) builderOf(l *Links) *index.Builder {
	if a.builder == nil || a.last != l {
		*a = LinkAdder{builder: l.orEmpty().index.Build(), last: l}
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

// CountParents returns the number of Parents.
func (l *Links) CountParents(child string) (n int) {
	for range l.orEmpty().index.Held(child, "") {
		n++
	}
	return n
}

// Has reports whether a link is in the set.
func (l *Links) Has(link Link) bool {
	_, ok := l.orEmpty().index.Get(link.Child, link.Parent)
	return ok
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
