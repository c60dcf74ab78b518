package undo

import (
	"slices"

	"github.com/remit-io/remit/fsm"
)

// A trail is the history of one record.
type trail struct {
	fsm.Record
	since         uint64   // the revision from which on it is read
	pending, last *version // the first change that replay has not reached, and the last of all
	head          *version
	checked       uint64   // the revision before which head has the removals
	copied        *version // with which a move has copied a restriction here that it takes along in a later command
	isUnknown     bool     // the history lacks a change
	unit          *unit    // that undoes it, if any
}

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

// track makes sure that the changes of a record are read from a revision on.
func (p *Plan) track(r fsm.Record, since uint64) *trail {
	t, place := p.find(r)
	if t == nil {
		t = &trail{Record: r, since: since}
		p.trails[place], p.all = t, append(p.all, t)
		p.index(t)
	}
	t.since = min(t.since, since)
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
		if t := p.trails[hash]; t != nil && t.head != nil && !e.isUndo() {
			p.push(&version{entry: e, trail: t, before: t.head.after, after: t.head.after})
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
	if t.head, t.copied = v, nil; v.isUndo() {
		// The undo has rewound the record as this plan would have. At the start of the trail, it may have gone further.
		w := walk{Plan: p, undo: v.entry, stops: true}
		if back := w.rewind(v.prev); len(w.taken) > 0 && (p.live(back.after) == p.live(v.after) || back.prev == nil && back.entry == nil) {
			v.restored = marked(back, v.after)
		}
	}
}

// A walk goes back through the versions of a record, and takes those that an undo reverts.
type walk struct {
	*Plan
	undo  *entry // an earlier undo, or nil for the planned one
	stops bool   // at the first version that stands

	taken    []*version // the newest first, like the next two
	standing []*version // the decisions that are neither selected nor undone
	blockers []*version // those of them that came after a version that was taken
}

func (w *walk) selects(v *version) bool {
	if w.undo == nil {
		return v.isSelected
	}
	_, found := slices.BinarySearch(w.undo.Undoes, v.Revision)
	return found
}

func (w *walk) isUndone(v *version) bool {
	return v.undoneAt != 0 && (w.undo == nil || v.undoneAt < w.undo.Revision)
}

// rewind returns the version from before those that it takes.
func (w *walk) rewind(head *version) (result *version) {
	result = head
	passed, takesUndone := len(w.standing), true // standing[passed:] came after the next version that is taken
	for v := head; v != nil && w.Budget.Spend(1); v = v.prev {
		for v.restored != nil && !w.selects(v) && !v.isSelected && !w.isUndone(v) {
			v = v.restored
		}
		switch {
		case v.entry == nil:
		case v.carried != nil:
			return w.rewindMove(v, result, slices.Clone(w.standing[passed:]))
		case v.before == v.after && (w.selects(v) || v.undoneAt != 0 || v.isUndo()):
		case w.selects(v) && (len(w.standing) == 0 || !w.isUndone(v)):
			w.taken, w.blockers = append(w.taken, v), append(w.blockers, w.standing[passed:]...)
			result, passed, takesUndone = marked(v.prev, v.before), len(w.standing), w.isUndone(v)
		case w.isUndone(v): // by an undo that had nothing to write for this record
			if takesUndone {
				result = marked(v.prev, v.before)
			}
		case w.stops:
			return result
		default:
			w.standing, takesUndone = append(w.standing, v), false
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
		w.blockers = append(w.blockers, v)
		return found
	}
	return joined(v.entry, carried, found)
}

// origin returns the value from before all versions.
func origin(v *version) value {
	for v.prev != nil && v.carried == nil {
		v = v.prev
	}
	if v.carried != nil {
		return joined(nil, marked(nil, origin(v.carried)), marked(nil, origin(v.prev))).after
	} else if v.entry == nil {
		return v.after
	}
	return v.before
}
