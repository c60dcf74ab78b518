package undo

import (
	"slices"

	"github.com/remit-io/remit/fsm"
)

// A trail is the history of one record.
type trail struct {
	fsm.Record
	reach
	pending, last *version // the first change that replay has not reached, and the last of all
	head          *version
	checked       uint64   // the revision before which head has the removals
	copied        *version // with which a move has copied a restriction here that it takes along in a later command
	isUnknown     bool     // the history lacks a change
	movedTo       []*trail // where moves have taken its versions
	visitedBy     *entry
	rewoundTo     uint64 // the revision from before which it has its value after the undo, if nothing stands in the way
	unit          *unit  // that undoes it, if any
}

// A reach says what of a record's history is read. Moves from one position on lead to where the record goes, and those before another to
// where it came from. Without these bounds, two moves into each other's subtrees would lead to ever longer paths.
type reach struct {
	since       uint64 // a revision
	from, until position
}

// A position orders the moves of all entries.
type position uint64

func positionOf(revision uint64, cause int) position { return position(revision<<20) + position(cause) }

// path returns the resource of a record, if it has one.
func (t *trail) path() string {
	if t.Type == fsm.TypeMembership || t.Type == fsm.TypeGroup {
		return ""
	}
	return t.On
}

func (t *trail) isRestriction() bool {
	return t.Type == fsm.TypeResource || t.Type == fsm.TypePrincipal
}

// changedAt returns the revision of the head.
func (t *trail) changedAt() uint64 {
	v := t.head
	for v.entry == nil {
		v = v.prev
	}
	return v.Revision
}

func (t *trail) add(v *version) {
	if t.pending == nil {
		t.pending = v
	} else {
		t.last.next = v
	}
	t.last = v
}

// find returns the trail of a record, or nil and the place for it.
func (p *Plan) find(r fsm.Record) (t *trail, place uint64) {
	for place = r.Hash(p.Project.ID); ; place++ {
		if t = p.trails[place]; t == nil || t.Record == r {
			return t, place
		}
	}
}

// track makes sure that the history of a record is read at least so far.
func (p *Plan) track(r fsm.Record, far reach) *trail {
	t, place := p.find(r)
	if t == nil {
		t = &trail{Record: r, reach: reach{never, never, 0}}
		p.trails[place], p.all = t, append(p.all, t)
		p.index(t)
	}
	if far = (reach{min(t.since, far.since), min(t.from, far.from), max(t.until, far.until)}); far != t.reach {
		t.reach, p.hasGrown = far, p.hasGrown || len(p.under) > 0
	}
	return t
}

// A version is a value of a record, and the decision that led to it. Versions form a tree: an undo returns to an earlier version, so that
// it and what it reverted drop out of the way back, and a move joins the versions of two records.
type version struct {
	*entry        // nil if the version only marks a value
	trail         *trail
	before, after value
	prev, next    *version // next is for trail.pending
	restored      *version // to which an undo has returned
	reverted      uint64   // the oldest revision that this undo has taken back
	carried       *version // that a move has brought here; prev is what it found
	removal       string   // the reason of a conflict, if it removed or moved what the record belongs to
	isFinal       bool     // it is selected, but cannot be undone
	isPassive     bool     // an expiry or a move made it, so it is no decision about the record
}

// marked returns a version with a value, and the history of another one.
func marked(v *version, to value) *version {
	if v != nil && v.after == to {
		return v
	}
	return &version{after: to, prev: v}
}

// joined returns the version that a move makes of the one that it carries and the one that it finds. The later expiry counts.
func joined(e *entry, carried, found *version) *version {
	v := &version{entry: e, after: carried.after, prev: found, carried: carried}
	if found.after.until > carried.after.until {
		v.after = found.after
	}
	return v
}

// replay returns the step of the timeline for a change.
func (v *version) replay(p *Plan) func() {
	return func() {
		t := v.trail
		if t.pending = v.next; !v.isPassive {
			p.push(v)
		} else if t.isRestriction() && v.after.exists() && (t.head == nil || t.head.entry != v.entry) {
			t.copied = v
		}
	}
}

func (p *Plan) pushNoOps(e *entry) {
	for hash := range e.NoOps() {
		if t := p.trails[hash]; t != nil && t.head != nil {
			p.push(&version{entry: e, trail: t, before: t.head.after, after: t.head.after})
		}
	}
}

// pushIdle adds an undo to the records for which it had nothing to write, because their changes cancelled out or a merge hid them.
func (p *Plan) pushIdle(undo *entry) {
	var todo []*trail
	for i, revision := range undo.Undoes { // not for each part of one large entry
		if e := p.entries[revision]; e != nil && (i > 0 || !undo.undoesPartly(revision)) {
			todo = append(todo, e.changed...)
		}
	}
	for i := 0; i < len(todo) && p.Budget.Spend(1); i++ {
		t := todo[i]
		if t.visitedBy == undo {
			continue
		}
		if t.visitedBy, todo = undo, append(todo, t.movedTo...); t.head != nil && t.head.entry != undo {
			if p.push(&version{entry: undo, trail: t, before: t.head.after, after: t.head.after}); t.head.restored == nil {
				t.head = t.head.prev
			}
		}
	}
}

// push makes a version the head of its trail. The changes of one entry are one version, unless they replace a group by another.
func (p *Plan) push(v *version) {
	t := v.trail
	p.pushRemovals(t, v.Revision)
	if v.prev = t.head; v.prev != nil && v.prev.entry == v.entry && v.prev.carried == nil && t.Type != fsm.TypeGroup {
		v = &version{entry: v.entry, trail: t, before: v.prev.before, after: v.after, prev: v.prev.prev, isFinal: v.isFinal || v.prev.isFinal}
	}
	if t.head, t.copied = v, nil; v.isUndo() && !v.isSelected {
		p.restore(v)
	}
}

// restore finds the version to which an undo has returned. It has rewound the record as this plan would have.
func (p *Plan) restore(v *version) {
	for _, stops := range []bool{false, true} {
		w := walk{Plan: p, undo: v.entry, stops: stops}
		back := w.rewind(v.prev)
		if len(w.taken) > 0 || v.before != v.after {
			p.readFrom(v.trail, v.Undoes[0])
		}
		// An undo that wrote nothing must not hide another one that a later undo takes back.
		hides := v.before == v.after && slices.ContainsFunc(w.undos, func(other *version) bool { return other.listedAt > v.Revision })
		if !hides && w.takesLatest() && (p.live(back.after) == p.live(v.after) || v.Undoes[0] <= p.start && back.prev == nil && back.entry == nil) { // or the rest is lost
			v.restored, v.reverted = marked(back, v.after), w.taken[len(w.taken)-1].Revision
			for _, between := range slices.Backward(w.blockers) { // they remain as decisions
				v.restored = &version{entry: between.entry, trail: v.trail, before: v.after, after: v.after, prev: v.restored, removal: between.removal}
			}
		}
		if v.restored != nil || v.before == v.after {
			return
		}
	}
}

// readFrom has the next pass read a record's history from a revision on.
func (p *Plan) readFrom(t *trail, revision uint64) {
	if revision = max(revision, p.start+1); revision < t.since {
		t.since, p.earliest, p.hasGrown = revision, min(p.earliest, revision), true
	}
}

// A walk goes back through the versions of a record, and takes those that an undo reverts.
type walk struct {
	*Plan
	undo  *entry // an earlier undo, or nil for the planned one
	stops bool   // at the first version that stands

	taken    []*version // the newest first, like the next three
	standing []*version // the decisions that are neither selected nor undone
	undos    []*version // that stand, and cancel out with what they have reverted
	blockers []*version // the standing ones that came after a version that was taken
}

func (w *walk) selects(v *version) bool {
	if w.undo == nil {
		return v.isSelected
	}
	_, found := slices.BinarySearch(w.undo.Undoes, v.Revision)
	return found
}

// takesLatest reports whether the latest decision about a record is among those that the walk has taken.
func (w *walk) takesLatest() bool {
	return len(w.taken) > 0 && (len(w.blockers) == 0 || w.blockers[0].Revision < w.taken[0].Revision)
}

func (w *walk) isUndone(v *version) bool {
	return v.undoneAt != 0 && (w.undo == nil || v.undoneAt < w.undo.Revision)
}

// rewind returns the version from before those that it takes.
func (w *walk) rewind(head *version) (result *version) {
	result = head
	passed := len(w.standing) // standing[passed:] came after the next version that is taken
	for v := head; v != nil && w.Budget.Spend(1); v = v.prev {
		for v.restored != nil && !w.selects(v) && !w.isUndone(v) {
			w.undos, v = append(w.undos, v), v.restored
		}
		switch {
		case v.entry == nil:
		case v.carried != nil:
			return w.rewindMove(v, result, slices.Clone(w.standing[passed:]))
		case v.before == v.after && (w.selects(v) || v.undoneAt != 0 || v.isUndo()):
		case w.selects(v):
			if w.isUndone(v) {
				w.readFrom(v.trail, w.entries[v.undoneAt].Undoes[0])
			}
			w.taken, w.blockers = append(w.taken, v), append(w.blockers, w.standing[passed:]...)
			result, passed = marked(v.prev, v.before), len(w.standing)
		case w.isUndone(v): // by an undo that found it overwritten. It goes with a later one that is undone again
			if n := len(w.taken); n > 0 && w.isUndone(w.taken[n-1]) && passed == len(w.standing) {
				result = marked(v.prev, v.before)
			}
		case w.stops:
			return result
		default:
			w.standing = append(w.standing, v)
		}
	}
	return result
}

// rewindMove rewinds both records that a move has joined. For the one that it found, a move that brings an unselected one is a later change.
func (w *walk) rewindMove(v, otherwise *version, above []*version) *version {
	none := len(w.taken)
	found := w.rewind(v.prev)
	ofFound := len(w.taken)
	carried := w.rewind(v.carried)
	isOverridden := len(w.taken) == ofFound && w.live(carried.after).exists()
	if len(w.taken) == none || isOverridden && w.stops {
		w.taken = w.taken[:none]
		return otherwise
	}
	if w.blockers = append(w.blockers, above...); isOverridden {
		if w.blockers = append(w.blockers, v); none == 0 { // otherwise it would look as if the undo of the later change lost nothing
			return found
		}
	}
	return joined(v.entry, carried, found)
}

// valueBefore returns the value from before a revision.
func valueBefore(v *version, revision uint64) (found value) {
	for found = v.after; v != nil && (v.entry == nil || v.Revision >= revision); v = v.prev {
		if v.carried != nil {
			return joined(nil, marked(nil, valueBefore(v.carried, revision)), marked(nil, valueBefore(v.prev, revision))).after
		} else if found = v.before; v.entry == nil {
			found = v.after
		}
	}
	return found
}
