package undo

import (
	"cmp"
	"slices"

	"github.com/remit-io/remit/fsm"
)

// A trail is the history of one record, from the oldest selected entry on.
type trail struct {
	fsm.Record
	initial   value    // before its first change
	last      *version // its last change, even if an expiry or a move made it
	head      *version
	checked   uint64 // the revision before which head has the removals
	sources   uint64 // the position before which the moves to it matter, even if they carried nothing
	isTarget  bool   // of a selected move
	isUnknown bool   // the history lacks a change
	unit      *unit  // that undoes it, if any
}

// path returns the resource of a record, if it has one.
func (t *trail) path() string {
	if t.Type == fsm.TypeMembership || t.Type == fsm.TypeGroup {
		return ""
	}
	return t.On
}

func (t *trail) isDefinition() bool {
	return t.Type == fsm.TypeRole || t.Type == fsm.TypePermission || t.Type == fsm.TypeGroup
}

func (t *trail) hasVersions() bool { return t.head != nil && t.head.entry != nil }

// current returns where the record's value is, which may not be known until all entries are read.
func (t *trail) current() *value {
	if t.last == nil {
		return &t.initial
	}
	return &t.last.after
}

// find returns the trail of a record, or nil and the place for it.
func (p *Plan) find(r fsm.Record) (t *trail, place uint64) {
	for place = r.Hash(p.Project.ID); ; place++ {
		if t = p.trails[place]; t == nil || t.Record == r {
			return t, place
		}
	}
}

// track returns the trail of a record. If it is new, the entries before this one have to be read again, unless that is selected.
func (p *Plan) track(r fsm.Record, e *entry) *trail {
	t, place := p.find(r)
	if t == nil {
		t = &trail{Record: r}
		p.trails[place], p.all, p.hasGrown = t, append(p.all, t), p.hasGrown || !e.isSelected
		if r.Type == fsm.TypeLink {
			hash := anyLinkBetween(r).Hash(p.Project.ID)
			p.between[hash] = append(p.between[hash], t)
		}
		if p.index(t); r.Type == fsm.TypePrincipal { // a rename copies a stop, so one that finds a stop changes nothing
			p.trackSources(t, never)
		}
	}
	return t
}

// A version is a decision about a record. Versions form a tree: an undo returns to an earlier version, so that it and what it reverted
// drop out of the way back, and a move joins the versions of two records.
type version struct {
	*entry               // nil where a move has taken the record away
	trail         *trail // for a move, its source
	before, after value
	found         *value // is set instead if the entry has left the value as it was
	prev          *version
	other         *version // where an undo has returned to, or what a move has carried here
	removal       string   // the reason of a conflict, if it removed or moved what the record belongs to
	isMove        bool
	isFinal       bool // it is selected, but cannot be undone
}

func (v *version) isNoOp() bool { return v.before == v.after }

// restores reports whether an undo has made a version, and is not to be undone itself.
func (v *version) restores() bool { return v.isUndo() && !v.isSelected }

// back returns the next version on the way back.
func (v *version) back() *version {
	if v.restores() {
		return v.other
	}
	return v.prev
}

// push makes a version the head of its trail. The changes of one entry are one version, unless they can replace a definition.
func (p *Plan) push(v *version) {
	t := v.trail
	p.pushRemovals(t, v.Revision)
	if v.prev, t.head = t.head, v; v.prev != nil && v.prev.entry == v.entry {
		if v.other = v.prev.other; !v.prev.isMove && v.found == nil && v.prev.found == nil && !t.isDefinition() {
			v.before, v.isFinal, v.prev = v.prev.before, v.isFinal || v.prev.isFinal, v.prev.prev
			if v.isNoOp() && !v.stands() { // like any other no-op
				t.head = v.prev
			}
		}
	} else if v.restores() {
		v.other = p.rewind(v.prev, v)
		p.trackSources(t, positionOf(v.Revision, 0)) // it can have restored what a move did not find
	}
}

// rewind returns the versions without the latest ones that an undo lists.
func (p *Plan) rewind(head, undo *version) *version {
	for v := head; v != nil && v.entry != nil && p.Budget.Spend(1); {
		if _, isListed := slices.BinarySearch(undo.Undoes, v.Revision); v.isMove {
			joined := *v
			if joined.prev, joined.other = p.rewind(v.prev, undo), p.rewind(v.other, undo); joined != *v {
				return &joined
			}
			break
		} else if isListed {
			head, v = v.prev, v.prev
		} else if v.restores() {
			v = v.other
		} else if p.mayHavePassed(undo, v) {
			// A no-op can stand again after an undo has passed it. It must not hide what that undo has reverted.
			kept := *v
			kept.prev = p.rewind(v.prev, undo)
			if kept.prev != v.prev {
				return &kept
			}
			break
		} else {
			break
		}
	}
	return head
}

// mayHavePassed reports whether an undo may have reverted changes behind a no-op: because that was undone at the time, or was selected
// and stays with the rest of its entry, which only the value shows. A move beside a link is never passed: what the undo has restored
// there is a later change for that move.
func (p *Plan) mayHavePassed(undo, v *version) bool {
	if v.found == nil || v.removal == movedSince || v.Revision <= undo.Undoes[0] {
		return false
	}
	wasUndone := v.firstUndo != 0 && v.firstUndo <= undo.Revision
	result := cmp.Or(undo.found, &undo.after)
	return wasUndone || p.live(*result) != p.live(*v.found)
}

func (v *version) createsGroup() bool {
	return v.trail.Type == fsm.TypeGroup && !v.before.exists() && v.after.exists()
}
