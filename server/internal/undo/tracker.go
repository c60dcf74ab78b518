package undo

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tidwall/btree"

	"github.com/remit-io/remit/fsm"
)

// A tracker follows one item of one step through the later history.
type tracker struct {
	item                 // where it is by now
	number        int    // unique, and lower for earlier steps
	step          int    // its index
	revision      uint64 // of the step
	before, after value  // the step
	// later is a stack of the later changes of the item. An undo pops what it undoes.
	later []laterChange
	// popped are those that are undone. To undo their undo pushes them again.
	popped []laterChange
	// ignored are the undos of changes that were never pushed. To undo or redo them is no later change either.
	ignored []ignoredUndo
	// self has the undos of the step itself, and undone says that the last of them stands.
	self   chain
	undone bool
	partly bool // that undo left out some changes of the step's entry, maybe this one
	// removed is the revision at which its principal, group or resource was removed, if any.
	removed uint64
	// moved is the revision of a path move from or to an end of its link, if any.
	moved uint64
	// deleting says that the step is an early part of a deletion by a provider, whose last part is no later removal.
	deleting bool
	// copiedFrom is where an early part of a move found the item. A closed resource stays closed there, too, until the last part.
	copiedFrom item
	// occupant is set if a move or a rename did not carry the item.
	occupant *occupant
	// isMerged says that a move or a rename carried the item onto an identical one. Whatever gives it back restores that one, too.
	isMerged bool
	// isOrigin says that the step is the earliest of an item that was merged with another tracked one.
	isOrigin bool
	// applies says that the inverse of the step is to be applied to the item.
	applies bool
}

type ignoredUndo struct {
	chain
	isOwn bool // it reverted a change that is to be undone now, and not the occupant
}

type laterChange struct {
	revision uint64 // 0 while the tracker is suspended
	value
	from     value // before the change
	shortens bool  // it only brought the expiry forward
	chain
}

func (c laterChange) removes() bool { return !c.exists }

// A chain has the entries that made a change of one item, undid it and redid it. An entry does not say which of its changes undoes
// which revision, so their direction has to tell.
type chain struct {
	gives        bool
	made, undone []uint64
}

// isUndoneBy reports whether a change of an entry undoes the change, and notes that.
func (c *chain) isUndoneBy(e *fsm.Entry, gives bool) bool {
	if gives == c.gives || !undoesAny(e, c.made) {
		return false
	}
	c.undone = append(c.undone, e.Revision)
	return true
}

// isRedoneBy reports whether a change of an entry undoes an undo of the change, and notes that.
func (c *chain) isRedoneBy(e *fsm.Entry, gives bool) bool {
	if gives != c.gives || !undoesAny(e, c.undone) {
		return false
	}
	c.made = append(c.made, e.Revision)
	return true
}

func undoesAny(e *fsm.Entry, revisions []uint64) bool {
	return slices.ContainsFunc(revisions, func(revision uint64) bool {
		_, found := slices.BinarySearch(e.Undoes, revision)
		return found
	})
}

// togglesLater reports whether a change of an entry undoes or redoes a later change of the item itself, as opposed to its occupant.
func (t *tracker) togglesLater(e *fsm.Entry, gives bool) bool {
	top := len(t.later) - 1
	return top >= 0 && gives != t.later[top].gives && undoesAny(e, t.later[top].made) ||
		slices.ContainsFunc(t.popped, func(c laterChange) bool { return gives == c.gives && undoesAny(e, c.undone) })
}

// current returns the value that the step and the later changes leave.
func (t *tracker) current() value {
	if n := len(t.later); n > 0 {
		return t.later[n-1].value
	}
	return t.after
}

// suspend makes the step look undone already. After a move without the item, an identical one at the target is somebody else's.
func (t *tracker) suspend() { t.later = append(t.later, laterChange{value: t.before}) }

// isSuspended reports whether the item is somebody else's, and has at most been shortened since.
func (t *tracker) isSuspended() bool {
	return !t.isOnlyShortened() && len(t.later) > 0 && !slices.ContainsFunc(t.later, func(c laterChange) bool { return c.revision != 0 && !c.shortens })
}

// isAsSuspended reports whether the item is somebody else's, and only its expiry was changed since, and changed back.
func (t *tracker) isAsSuspended() bool {
	next := 1 + slices.IndexFunc(t.later, func(c laterChange) bool { return c.revision == 0 })
	return 0 < next && next < len(t.later) && t.later[next].from == t.current() &&
		!slices.ContainsFunc(t.later[next:], laterChange.removes)
}

// isChangedLater reports whether a later change stands. A suspension is not one.
func (t *tracker) isChangedLater() bool {
	return slices.ContainsFunc(t.later, func(c laterChange) bool { return c.revision != 0 })
}

// resume ends a suspension if an undo of the tracked changes has given the item back, or has extended its occupant.
func (t *tracker) resume(e *fsm.Entry, from, to value) {
	extends := t.occupant != nil && t.occupant.seen == e.Revision && to.outlasts(from)
	if (!from.exists || extends) && !t.isChangedLater() && !t.isMerged {
		t.later = nil
	}
}

// trackers are those of all steps, indexed by what later changes name.
type trackers struct {
	ofStep            [][]*tracker
	byItem            map[item][]*tracker // the earliest first
	lastApplied       map[item]*tracker   // whose inverse comes last
	byOn, byPrincipal *btree.BTreeG[*tracker]
	links             linkTrackers
	relocations       relocations
	shortenings       shortenings
	count             int
	hasSuspended      bool
	own               map[uint64]bool                 // as in the timeline
	attributions      map[uint64]map[item]attribution // by the revision of an undo
}

func trackItems(steps []Step, later *timeline) *trackers {
	ts := &trackers{ofStep: make([][]*tracker, len(steps)), byItem: map[item][]*tracker{}, lastApplied: map[item]*tracker{}, own: later.own}
	ts.byOn, ts.byPrincipal = indexBy(func(t *tracker) string { return t.on }), indexBy(func(t *tracker) string { return t.principal })
	ts.links.later, ts.relocations.bySource = map[string][]parentChange{}, map[selection][]relocation{}
	ts.attributions = map[uint64]map[item]attribution{}
	for i, step := range slices.Backward(steps) {
		c := changeOf(step.Change)
		before, after := transition(c)
		for it := range itemsOf(c) {
			ts.count++
			t := &tracker{item: it, number: ts.count, step: i, revision: step.Revision, before: before, after: after, deleting: later.deleting[step.Revision]}
			t.self = chain{gives: after.outlasts(before), made: []uint64{step.Revision}}
			ts.ofStep[i] = append(ts.ofStep[i], t)
			ts.add(t)
		}
	}
	slices.SortFunc(ts.links.ends, linkEnd.compare)
	return ts
}

func indexBy(key func(*tracker) string) *btree.BTreeG[*tracker] {
	less := func(a, b *tracker) bool { return cmp.Or(strings.Compare(key(a), key(b)), a.number-b.number) < 0 }
	return btree.NewBTreeGOptions(less, btree.Options{NoLocks: true})
}

func (ts *trackers) add(t *tracker) {
	same := ts.byItem[t.item]
	i, _ := slices.BinarySearchFunc(same, t, func(a, b *tracker) int { return a.number - b.number })
	ts.byItem[t.item] = slices.Insert(same, i, t)
	if t.parent != "" {
		ts.links.add(t)
		return
	}
	ts.byOn.Set(t)
	ts.byPrincipal.Set(t)
}

// detach takes the trackers of an item out of the indexes whose steps came before a revision, and returns them.
func (ts *trackers) detach(it item, revision uint64) []*tracker {
	same := ts.byItem[it]
	n := len(ts.of(it, revision))
	for _, t := range same[:n] {
		ts.byOn.Delete(t)
		ts.byPrincipal.Delete(t)
	}
	ts.byItem[it] = same[n:]
	return same[:n:n]
}

// of returns the trackers of an item whose steps came before a revision.
func (ts *trackers) of(it item, revision uint64) []*tracker {
	same := ts.byItem[it]
	n, _ := slices.BinarySearchFunc(same, revision, func(t *tracker, revision uint64) int { return cmp.Compare(t.revision, revision) })
	return same[:n]
}

// A selection is a principal or a group, all whose names have a prefix, or a path with all below it.
type selection struct {
	principal, on string
	isPrefix      bool
}

// selected returns the trackers in a selection whose steps came before a revision.
func (ts *trackers) selected(r *Request, s selection, revision uint64) (found []*tracker) {
	scan := func(index *btree.BTreeG[*tracker], from item, matches func(*tracker) bool) {
		index.Ascend(&tracker{item: from}, func(t *tracker) bool {
			ok := matches(t) && r.Budget.Spend(1)
			if ok && t.revision < revision {
				found = append(found, t)
			}
			return ok
		})
	}
	switch {
	case s.isPrefix:
		scan(ts.byPrincipal, item{principal: s.principal}, func(t *tracker) bool { return strings.HasPrefix(t.principal, s.principal) })
	case s.principal != "":
		scan(ts.byPrincipal, item{principal: s.principal}, func(t *tracker) bool { return t.principal == s.principal })
	case s.on != "":
		scan(ts.byOn, item{on: s.on}, func(t *tracker) bool { return t.on == s.on })
		if !fsm.IsGroup(s.on) {
			below := s.on + "/"
			scan(ts.byOn, item{on: below}, func(t *tracker) bool { return strings.HasPrefix(t.on, below) })
		}
	}
	return found
}
