package index

import (
	"cmp"
	"iter"
	"runtime"
	"slices"
	"strings"
)

// A Builder makes the next Index. Use it from one goroutine only, and finish each iteration before the next change. It keeps the strings
// that it gets, so clone those of [Index.WithinEach].
type Builder struct {
	index Index
	edit  *Edit
	// The last grants find their places when somebody looks at them: who tries a command only to see whether it fails does not
	// look, and placing is most of the work. They are in order, each once, so that many together take less.
	waiting []Grant
	added   int // how many more grants there are than the index has
	// found is the latest lookup, until the next change. A command reads a grant, weighs its new value and puts that.
	found lookup
	// isRemoving means that the grant in found is deleted, but still in the index. Replacing its role puts it again at once, and then only
	// changes its value.
	isRemoving bool
}

// A lookup is what a builder has of one grant.
type lookup struct {
	Grant
	isSet, exists, hasPrincipal bool
}

// Build returns a builder that starts with the content of the index. The index does not change.
func (x Index) Build() *Builder { return &Builder{index: x, edit: new(Edit)} }

// Index returns what was built. You may continue to build: later changes do not affect this Index.
func (b *Builder) Index() Index {
	x := *b.view()
	b.edit = new(Edit)
	return x
}

// View is a cheaper Index, whose result must not be used after the next change.
func (b *Builder) View() Index { return *b.view() }

// view returns what was built so far. The next change changes it.
func (b *Builder) view() *Index {
	b.finishRemoval()
	if len(b.waiting) > 0 {
		b.placeAll(b.waiting)
		b.waiting = b.waiting[:0]
		b.added = 0
	}
	return &b.index
}

// viewOf is view for one grant, and for all behind it.
func (b *Builder) viewOf(principal, pattern string) *Index {
	if last := b.last(); last != nil && cmp.Or(strings.Compare(last.Principal, principal), strings.Compare(last.Pattern, pattern)) >= 0 {
		return b.view()
	}
	return &b.index
}

// last returns the last grant that waits for its place, if there is one.
func (b *Builder) last() *Grant {
	if len(b.waiting) == 0 {
		return nil
	}
	return &b.waiting[len(b.waiting)-1]
}

// Get returns the value of one grant.
func (b *Builder) Get(principal, pattern string) (value string, ok bool) {
	found := b.find(principal, pattern)
	return found.Value, found.exists
}

// find looks up a grant. All grants that are still waiting afterwards sort before it.
func (b *Builder) find(principal, pattern string) *lookup {
	if b.found.isSet && b.found.Pattern == pattern && b.found.Principal == principal {
		return &b.found
	}
	b.finishRemoval()
	x := b.viewOf(principal, pattern)
	b.found = lookup{Grant: Grant{Principal: principal, Pattern: pattern}, isSet: true}
	if record, ok := x.records.Get(principal); ok {
		b.found.hasPrincipal = true
		b.found.Value, b.found.exists = x.inRecord(record, pattern)
	} else if last := b.last(); last != nil {
		b.found.hasPrincipal = last.Principal == principal
	}
	return &b.found
}

// Covering is like Index.Covering.
func (b *Builder) Covering(principal, uri string) iter.Seq2[string, string] {
	return b.view().Covering(principal, uri)
}

// Within is like Index.Within.
func (b *Builder) Within(uri string) iter.Seq2[string, string] { return b.view().Within(uri) }

// On is like Index.On.
func (b *Builder) On(pattern, after string) iter.Seq[string] { return b.view().On(pattern, after) }

// Held yields all of the principal's grants in order of pattern.
func (b *Builder) Held(principal string) iter.Seq2[string, string] {
	return b.view().Held(principal, "")
}

// Put sets the value of a grant. Many take less time in order of principal and pattern.
func (b *Builder) Put(principal, pattern, value string) {
	growth, isNew := b.growth(principal, pattern, value)
	b.index.bytes = b.index.bytes.plus(growth)
	b.waiting = append(b.waiting, Grant{principal, pattern, value})
	b.found = lookup{}
	b.isRemoving = false
	if isNew {
		b.added++
	}
}

// placedAtATime take some tenths of a millisecond. Then checks go first.
const placedAtATime = 128

// placeAll puts grants into the table and the trees. They are in order, each once.
func (b *Builder) placeAll(grants []Grant) {
	x := &b.index
	for from := 0; from < len(grants); {
		principal, to := grants[from].Principal, from+1
		for to < len(grants) && grants[to].Principal == principal {
			to++
		}
		b.placeOf(principal, grants[from:to])
		if from/placedAtATime != to/placedAtATime {
			runtime.Gosched()
		}
		from = to
	}
	var few [4]Entry // outside of imports, grants come in no order, and so are placed one or two at a time
	entries := slices.Grow(few[:0], len(grants))
	for _, g := range grants {
		entries = append(entries, Entry{g.Pattern + separator + g.Principal, copied(g.Value)})
	}
	slices.SortFunc(entries, byKey) // so that neighbours are still in the processor's cache
	for i, e := range entries {
		x.byPattern.put(b.edit, e.Key, e.Value)
		if i%placedAtATime == placedAtATime-1 {
			runtime.Gosched()
		}
	}
}

// placeOf puts grants of one principal into its record, or into the tree if it has many.
func (b *Builder) placeOf(principal string, grants []Grant) {
	x := &b.index
	record, ok := x.records.Get(principal)
	if !ok {
		x.principals.put(b.edit, principal, "")
	}
	if inTree(record) {
		for _, g := range grants {
			x.byPrincipal.put(b.edit, record+g.Pattern, g.Value)
		}
		return
	}
	record = merge(record, grants)
	if len(record) <= maxRecord {
		x.records.Put(b.edit, principal, record)
		return
	}
	prefix := treePrefix(x.prefixes)
	x.prefixes++
	for off := 0; off < len(record); {
		pattern, value, next := entryAt(record, off)
		x.byPrincipal.put(b.edit, prefix+pattern, value)
		off = next
	}
	x.records.Put(b.edit, principal, prefix)
}

// merge returns the record with the patterns and values of grants, which are in order.
func merge(record page, grants []Grant) page {
	if len(grants) == 1 {
		start, end, _ := search(record, grants[0].Pattern)
		return replace(record, start, end, grants[0].Pattern, grants[0].Value)
	}
	size := len(record)
	for _, g := range grants {
		size += len(g.Pattern) + len(g.Value) + 4
	}
	merged, off := make([]byte, 0, size), 0
	for _, g := range grants {
		start, end, _ := search(record[off:], g.Pattern)
		merged = append(merged, record[off:off+start]...)
		merged, off = appendEntry(merged, g.Pattern, g.Value), off+end
	}
	return page(append(merged, record[off:]...))
}

// Delete removes a grant, if it exists.
func (b *Builder) Delete(principal, pattern string) {
	found := b.find(principal, pattern)
	if !found.exists {
		return
	}
	freed := grantBytes(principal, pattern, found.Value)
	found.Value = ""
	found.exists = false
	found.hasPrincipal = b.hasOtherGrant(principal, pattern)
	b.isRemoving = true
	b.added--
	if !found.hasPrincipal {
		freed = freed.plus(principalBytes(principal))
	}
	if b.Len() == 0 {
		freed = freed.plus(rootBytes)
	}
	b.index.bytes = b.index.bytes.minus(freed)
}

// hasOtherGrant reports whether the principal of the latest lookup has a grant on another pattern.
func (b *Builder) hasOtherGrant(principal, pattern string) bool {
	if last := b.last(); last != nil && last.Principal == principal {
		return true
	}
	for other := range b.index.Held(principal, "") {
		if other != pattern {
			return true
		}
	}
	return false
}

// finishRemoval takes the latest deleted grant out of the table and the trees.
func (b *Builder) finishRemoval() {
	if !b.isRemoving {
		return
	}
	b.isRemoving = false
	b.added++
	x, principal, pattern := &b.index, b.found.Principal, b.found.Pattern
	x.byPattern.remove(b.edit, pattern+separator+principal)
	record, _ := x.records.Get(principal)
	if inTree(record) {
		x.byPrincipal.remove(b.edit, record+pattern)
		b.makeSmall(principal, record)
		return
	}
	start, end, _ := search(record, pattern)
	b.setRecord(principal, record[:start]+record[end:])
}

// setRecord stores the rest of a principal's record, or removes the principal if nothing is left.
func (b *Builder) setRecord(principal string, record page) {
	x := &b.index
	if record != "" {
		x.records.Put(b.edit, principal, record)
		return
	}
	x.records.remove(b.edit, principal)
	x.principals.remove(b.edit, principal)
}

// makeSmall moves a principal's grants from the tree back into a record if they take at most
// half of maxRecord. Because of this distance, a principal near the limit does not move with every
// change.
func (b *Builder) makeSmall(principal, prefix string) {
	x := &b.index
	var space [maxRecord]byte // this runs for each removal, and mostly finds too many grants
	entries := space[:0]
	for pattern, value := range x.Held(principal, "") {
		entries = appendEntry(entries, pattern, value)
		if len(entries) > maxRecord/2 {
			return
		}
	}
	record := page(entries)
	for off := 0; off < len(record); {
		pattern, _, next := entryAt(record, off)
		x.byPrincipal.remove(b.edit, prefix+pattern)
		off = next
	}
	b.setRecord(principal, record)
}
