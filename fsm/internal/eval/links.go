package eval

import (
	"cmp"
	"iter"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// A Link makes a resource, and everything below it, inherit from a parent. Both are canonical URIs below the root. Only a stored link can
// have limits.
type Link struct {
	Child, Parent string
	Limits        Limits
}

// Compare orders links by child, then by parent, then by their limits.
func (l Link) Compare(other Link) int {
	if order := strings.Compare(l.Child, other.Child); order != 0 {
		return order
	}
	return cmp.Or(strings.Compare(l.Parent, other.Parent), l.Limits.compare(other.Limits))
}

// Links is an immutable set of links. nil is the empty set.
type Links struct {
	// index has the child in place of a principal and the parent in place of a pattern. So a child's parents are one hash lookup, and the
	// links into a subtree are one range. The value is a limitList.
	index index.Index
	// depths has a bit for each number of segments that a child has, or had: others need not be looked up.
	depths  uint64
	limited *limitedLinks // nil if no link has limits
}

// limitedLinks repeats the entries that have a value. A walk downwards gets no values from the index, and finds them much faster in this
// smaller one. Searches for the links of a role need not read the others either.
type limitedLinks struct {
	index  index.Index
	passes base.NumberMap[packed.Number, *int] // how many links have each pass
}

var noLinks Links

func (l *Links) orEmpty() *Links { return cmp.Or(l, &noLinks) }

// Len returns the number of pairs of linked resources.
func (l *Links) Len() int { return l.orEmpty().index.Len() }

// Bytes estimates their memory.
func (l *Links) Bytes(e index.Estimate) int64 {
	bytes := l.orEmpty().index.BytesBy(e)
	if l.HasLimited() {
		bytes += l.limited.index.BytesBy(e)
	}
	return bytes
}

// HasLimited reports whether any link has limits.
func (l *Links) HasLimited() bool { return l != nil && l.limited != nil }

// HasPasses reports whether any link has a pass.
func (l *Links) HasPasses() bool { return l.HasLimited() && l.limited.passes.Len() > 0 }

// IsPass reports whether a permission is the pass of a link.
func (l *Links) IsPass(permission packed.Number) (is bool) {
	if l.HasLimited() {
		_, is = l.limited.passes.Get(permission)
	}
	return is
}

// Passes returns the permissions that are the pass of a link, in ascending order.
func (l *Links) Passes() (all []packed.Number) {
	if l.HasLimited() {
		l.limited.passes.Ascend(0, func(n packed.Number, _ *int) bool {
			all = append(all, n)
			return true
		})
	}
	return all
}

// WithoutLimits returns a set, only for reading, whose HasLimited is false. Its links still say what their limits are.
func (l *Links) WithoutLimits() *Links { return &Links{index: l.index, depths: l.depths} }

// WithoutPasses is the same for HasPasses.
func (l *Links) WithoutPasses() *Links {
	return &Links{index: l.index, depths: l.depths, limited: &limitedLinks{index: l.limited.index}}
}

// Parents returns the parents of exactly this resource, in order, whatever the limits are.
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

// Has reports whether a link with exactly these limits is in the set.
func (l *Links) Has(link Link) bool {
	value, ok := l.orEmpty().index.Get(link.Child, link.Parent)
	for i := 0; ok && i < limitList(value).len(); i++ {
		if limitList(value).at(i) == link.Limits {
			return true
		}
	}
	return false
}

// Between returns the links from a resource to one parent, in order.
func (l *Links) Between(child, parent string) (all []Link) {
	if value, ok := l.orEmpty().index.Get(child, parent); ok {
		for _, limits := range limitList(value).all() {
			all = append(all, Link{child, parent, limits})
		}
	}
	return all
}

// Of yields the links of exactly this resource, in order.
func (l *Links) Of(child string) iter.Seq[Link] {
	return func(yield func(Link) bool) { yieldFrom(&l.orEmpty().index, child, Link{}, yield) }
}

// ChildrenBelow yields the resources that have parents and whose path is below the given one, in order, starting after a resource.
func (l *Links) ChildrenBelow(uri, after string) iter.Seq[string] {
	return childrenBelow(&l.orEmpty().index, uri, after)
}

func childrenBelow(x *index.Index, uri, after string) iter.Seq[string] {
	return func(yield func(string) bool) {
		prefix := strings.TrimSuffix(uri, "/") + "/"
		x.Principals(max(prefix, after))(func(child string) bool { return strings.HasPrefix(child, prefix) && yield(child) })
	}
}

// From yields the links whose child is on or below a resource, in order, starting after one of them.
func (l *Links) From(uri string, after Link) iter.Seq[Link] {
	return linksFrom(&l.orEmpty().index, uri, after)
}

// Limited is LimitedFrom for the root.
func (l *Links) Limited(after Link) iter.Seq[Link] { return l.LimitedFrom("/", after) }

// LimitedFrom is From for the links that have limits.
func (l *Links) LimitedFrom(uri string, after Link) iter.Seq[Link] {
	x := &noLinks.index
	if l.HasLimited() {
		x = &l.limited.index
	}
	return base.Where(linksFrom(x, uri, after), func(link Link) bool { return !link.Limits.IsZero() })
}

func linksFrom(x *index.Index, uri string, after Link) iter.Seq[Link] {
	return func(yield func(Link) bool) {
		if yieldRest(x, after, yield) && yieldFrom(x, cmp.Or(after.Child, uri), after, yield) {
			childrenBelow(x, uri, after.Child)(func(child string) bool { return yieldFrom(x, child, Link{}, yield) })
		}
	}
}

// To yields the links whose parent is on or below a resource, by parent and child, starting after one of them.
func (l *Links) To(uri string, after Link) iter.Seq[Link] {
	return func(yield func(Link) bool) {
		x := &l.orEmpty().index
		if !yieldRest(x, after, yield) {
			return
		}
		x.WithinAfter(uri, index.Grant{Principal: after.Child, Pattern: after.Parent})(func(parent, child string) bool {
			return yieldEach(child, parent, l.limitsBetween(child, parent), yield)
		})
	}
}

// limitsBetween returns the limits of the links between two resources, which must be linked.
func (l *Links) limitsBetween(child, parent string) limitList {
	if l.limited == nil {
		return ""
	}
	value, _ := l.limited.index.Get(child, parent)
	return limitList(value)
}

// yieldFrom yields the links of a child to the parents after that of a link. Like the next two, it reports whether to continue.
func yieldFrom(x *index.Index, child string, after Link, yield func(Link) bool) bool {
	for parent, value := range x.Held(child, after.Parent) {
		if !yieldEach(child, parent, limitList(value), yield) {
			return false
		}
	}
	return true
}

// yieldRest yields the links that follow one between the same two resources.
func yieldRest(x *index.Index, after Link, yield func(Link) bool) bool {
	if after.Parent == "" {
		return true
	}
	value, _ := x.Get(after.Child, after.Parent)
	return yieldEach(after.Child, after.Parent, limitList(value), func(link Link) bool {
		return link.Limits.compare(after.Limits) <= 0 || yield(link)
	})
}

func yieldEach(child, parent string, list limitList, yield func(Link) bool) bool {
	for i := range list.len() {
		if !yield(Link{child, parent, list.at(i)}) {
			return false
		}
	}
	return true
}
