package eval

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// A LinkLoader builds Links faster than Change does.
type LinkLoader struct {
	loader  index.Loader
	depths  uint64
	limited []Link
}

// Add adds a link, unless its resources do not sort after those of the previous one. Links with limits can come in any order.
func (l *LinkLoader) Add(link Link) (ok bool) {
	if !link.Limits.IsZero() {
		l.limited = append(l.limited, link)
		return true
	}
	if ok = l.loader.IsBefore(link.Child, link.Parent); ok {
		l.loader.Add(link.Child, link.Parent, "")
		l.depths |= depthBit(link.Child)
	}
	return ok
}

// Links returns what was added.
func (l *LinkLoader) Links() (all *Links) {
	if l.depths != 0 {
		all = &Links{index: l.loader.Index(), depths: l.depths}
	}
	if len(l.limited) > 0 {
		all = all.Change(nil, l.limited)
	}
	return all
}

// Change returns the set without some links, and with others.
func (l *Links) Change(removed, added []Link) *Links {
	b := l.build()
	for _, link := range added {
		b.set(link, true)
	}
	for _, link := range removed {
		b.set(link, false)
	}
	return b.result((*index.Builder).Index)
}

// A linkBuilder changes a copy of Links.
type linkBuilder struct {
	all     *index.Builder
	depths  uint64
	limited *index.Builder // nil until there is a link with limits
	passes  base.NumberMap[packed.Number, *int]
}

func (l *Links) build() *linkBuilder {
	b := &linkBuilder{all: l.orEmpty().index.Build(), depths: l.orEmpty().depths}
	if l.HasLimited() {
		b.limited = l.limited.index.Build()
		b.passes = l.limited.passes.Copy()
	}
	return b
}

// limitsAfter returns the limits of the links between a link's resources once it is added or removed, and whether that changes them.
func (b *linkBuilder) limitsAfter(link Link, exists bool) (all []Limits, isChanged bool) {
	if value, ok := b.all.Get(link.Child, link.Parent); ok {
		all = limitList(value).all()
	}
	i, found := slices.BinarySearchFunc(all, link.Limits, Limits.compare)
	switch {
	case found == exists:
		return all, false
	case exists:
		return slices.Insert(all, i, link.Limits), true
	}
	return slices.Delete(all, i, i+1), true
}

// set adds or removes a link.
func (b *linkBuilder) set(link Link, exists bool) {
	all, isChanged := b.limitsAfter(link, exists)
	if !isChanged {
		return
	}
	var list limitList
	if len(all) == 0 {
		b.all.Delete(link.Child, link.Parent)
	} else {
		list = listOf(all)
		b.all.Put(link.Child, link.Parent, string(list))
		b.depths |= depthBit(link.Child)
	}
	if list != "" {
		b.editLimited().Put(link.Child, link.Parent, string(list))
	} else if !link.Limits.IsZero() {
		b.limited.Delete(link.Child, link.Parent)
	}
	if pass, ok := link.Limits.Pass(); ok {
		b.countPass(pass, exists)
	}
}

func (b *linkBuilder) editLimited() *index.Builder {
	if b.limited == nil {
		b.limited = index.Index{}.Build()
		b.passes = b.passes.Copy()
	}
	return b.limited
}

func (b *linkBuilder) countPass(pass packed.Number, isAdded bool) {
	count := 0
	if known, ok := b.passes.Get(pass); ok {
		count = *known
	}
	switch {
	case isAdded:
		b.passes.Set(pass, new(count+1))
	case count > 1:
		b.passes.Set(pass, new(count-1))
	default:
		b.passes.Delete(pass)
	}
}

// growth returns how much memory a new link adds.
func (b *linkBuilder) growth(link Link, e index.Estimate) int64 {
	all, _ := b.limitsAfter(link, true)
	list := listOf(all)
	bytes := b.all.GrowthBy(e, link.Child, link.Parent, string(list))
	if list != "" {
		bytes += b.editLimited().GrowthBy(e, link.Child, link.Parent, string(list))
	}
	return bytes
}

// result returns the links, with the indexes that a method of their builders gives.
func (b *linkBuilder) result(indexOf func(*index.Builder) index.Index) *Links {
	if b.all.Len() == 0 {
		return nil
	}
	l := &Links{index: indexOf(b.all), depths: b.depths}
	if b.limited != nil && b.limited.Len() > 0 {
		l.limited = &limitedLinks{index: indexOf(b.limited), passes: b.passes}
	}
	return l
}

// A LinkAdder adds or removes one link after another without copying the index each time. Each set is valid until it is given back.
type LinkAdder struct {
	builder *linkBuilder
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
	return a.builderOf(to).growth(link, e)
}

// Add returns a set with a new link.
func (a *LinkAdder) Add(to *Links, link Link) *Links {
	a.builderOf(to)
	if len(a.searched) > 0 && to.leadInto(link.Child) { // they may have more ancestors now
		clear(a.searched)
	}
	if a.noted == link.Parent { // it has no more than before, since the link forms no cycle
		if a.searched == nil {
			a.searched = map[string]bool{}
		}
		a.searched[a.noted] = true
	}
	a.noted = ""
	a.builder.set(link, true)
	a.last = a.builder.result((*index.Builder).View)
	return a.last
}

// Remove returns a set without some links.
func (a *LinkAdder) Remove(from *Links, links []Link) *Links {
	builder := a.builderOf(from)
	for _, link := range links {
		builder.set(link, false)
	}
	*a = LinkAdder{} // the resources in searched may no longer be parents
	rest := builder.result((*index.Builder).View)
	if rest != nil {
		a.builder = builder
		a.last = rest
	}
	return rest
}

func (a *LinkAdder) builderOf(l *Links) *linkBuilder {
	if a.builder == nil || a.last != l {
		*a = LinkAdder{builder: l.build(), last: l}
	}
	return a.builder
}
