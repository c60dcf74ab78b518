package undo

import (
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/fsm"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// An occupant is what was at the destination when a move or a rename found a tracked grant, membership or restriction gone. It has another
// origin, so the undo must leave it. The move does not record it: the next change of the item tells its value, or else the state does.
type occupant struct {
	value
	moved, seen uint64   // the revisions of the move, and of that change
	undos       []uint64 // that took it away or brought it back
}

// expectOccupant notes that an entry has relocated the trackers of an item without carrying the item.
func (ts *trackers) expectOccupant(e *fsm.Entry, same []*tracker) {
	last := same[len(same)-1]
	now := last.current()
	if last.undone && len(last.later) == 0 {
		now = last.before
	}
	if last.isName || now.exists && (now.until == 0 || now.until > e.Time) {
		return // the history also omits the moved grants of a deleted role
	}
	ts.hasSuspended = true
	for _, t := range same {
		t.occupant = &occupant{moved: e.Revision}
	}
}

// observe notes a later change of the item. What was undone is not to be kept.
func (o *occupant) observe(e *fsm.Entry, before, after value, isUndo bool) {
	if o == nil {
		return
	}
	if o.seen == 0 {
		o.value, o.seen = before, e.Revision
	}
	if isUndo && o.outlasts(after) || undoesAny(e, o.undos) {
		o.value, o.undos = after, append(o.undos, e.Revision)
	}
}

// isOccupantUndoneBy reports whether an entry undoes what happened at the destination between the step and the move.
func (t *tracker) isOccupantUndoneBy(reverts attribution) bool {
	return t.occupant != nil && t.revision < reverts.first && reverts.first < t.occupant.moved &&
		!slices.ContainsFunc(t.later, func(c laterChange) bool { return c.revision >= t.occupant.moved })
}

func (ts *trackers) occupantOf(r *Request, t *tracker) value {
	o, same := t.occupant, ts.byItem[t.item]
	switch since := same[len(ts.of(t.item, o.moved)):]; {
	case len(since) > 0 && (o.seen == 0 || since[0].revision <= o.seen):
		return since[0].before
	case o.seen != 0:
		return o.value
	}
	return r.stored(t.item)
}

// occupantSuffices reports whether an unchanged occupant already grants all that the inverse of a step would give back.
func (ts *trackers) occupantSuffices(r *Request, t *tracker) bool {
	wanted := t.wanted(r)
	return t.occupant != nil && t.occupant.seen == 0 && wanted.outlasts(t.after) && !ts.byItem[t.item][0].isOrigin &&
		(fsm.IsGroup(t.on) || t.on != "" && r.MaySee(t.on)) && !wanted.outlasts(ts.occupantOf(r, t))
}

// spareOccupants limits the inverses that would revoke or shorten an occupant. Tracked occupants are left to restoreMerged.
func (ts *trackers) spareOccupants(r *Request, steps []Step, after map[item]bool, results []result) {
	for i, ofStep := range ts.ofStep {
		for _, t := range ofStep {
			if !t.applies || t.occupant == nil || !t.after.outlasts(t.wanted(r)) || ts.byItem[t.item][0].isOrigin {
				continue
			}
			kept := ts.occupantOf(r, t)
			if !kept.outlasts(t.wanted(r)) {
				continue
			}
			if t.applies, after[t.item] = false, true; t.after.outlasts(kept) {
				step := steps[i].at(t.item, t.granted)
				step.Change.Action, step.Change.Before = historyv1.Action_UPDATED, &historyv1.Record{Until: timestamppb.New(time.UnixMilli(kept.until))}
				results[i].steps = append(results[i].steps, step)
			}
		}
	}
}

// stored returns the value that a grant, membership, closed state or stop has now.
func (r *Request) stored(it item) value {
	p := r.Project.WithBudget(r.Budget)
	if fsm.IsGroup(it.on) {
		return value{exists: p.IsMember(it.principal, it.on), until: p.MembershipEnd(it.principal, it.on)}
	}
	if it.principal == "" {
		return value{exists: p.IsClosed(it.on)}
	}
	if it.on == "" {
		return value{exists: p.HasStop(it.principal)}
	}
	g := p.Grant(it.principal, it.on)
	for _, permission := range g.Permissions {
		if permission.ID == it.granted {
			return value{exists: true, until: p.PermissionEnd(it.principal, it.on, permission)}
		}
	}
	for _, role := range g.Roles {
		if role.ID == it.granted {
			return value{exists: true, until: p.RoleEnd(it.principal, it.on, role)}
		}
	}
	return value{}
}
