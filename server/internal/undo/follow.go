package undo

import (
	"cmp"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
)

// follow takes the trackers through a later entry. One that is undone neither moves nor removes anything, but its changes count until
// its undo pops them.
func (ts *trackers) follow(r *Request, e *fsm.Entry, undone bool) {
	next := 0
	for _, cause := range e.Causes {
		if undone || !r.concerns(&cause) {
			continue
		}
		ts.note(r, e, e.Changes[next:cause.First], undone)
		next = cause.First
		ts.links.displace(r, &cause, e.Revision)
		switch cause.Kind {
		case fsm.ResourceMoved, fsm.PrincipalRenamed:
			ts.relocate(r, e, withNames(e, cause))
			next += cause.Count
		case fsm.ResourceRemoved:
			ts.remove(r, selection{on: cause.From}, e.Revision)
		case fsm.PrincipalRemoved:
			ts.remove(r, selection{principal: cause.From}, e.Revision)
		case fsm.PrincipalRemovedFrom:
			ts.removeFrom(r, cause.From, cause.To, e.Revision)
		}
	}
	ts.note(r, e, e.Changes[next:], undone)
}

func (r *Request) concerns(c *fsm.Cause) bool {
	return c.Project == r.Project.ID || c.Project == fsm.ID{}
}

// note pushes changes onto the stacks of their items, and marks the items of deleted groups and provisioned users as removed.
func (ts *trackers) note(r *Request, e *fsm.Entry, changes []fsm.Change, undone bool) {
	assumed := ts.attributionOf(e)
	for c := range r.changesOf(changes) {
		ts.links.note(c, e.Revision)
		before, after := transition(c)
		for it := range itemsOf(c) {
			change, reverts := itemTransition{it, before, after}, cmp.Or(ts.attributions[e.Revision][it], assumed)
			if reverts.isOnlyOwn() {
				ts.resumeItem(r, e, change, false)
			} else {
				ts.noteItem(r, e, change, reverts)
			}
		}
	}
	for i := range changes {
		switch c := &changes[i]; {
		case c.Action != fsm.Deleted || undone:
		case c.Type == fsm.TypeGroup && c.Project == r.Project.ID && len(e.Undoes) == 0: // an undo takes only what it names
			ts.remove(r, selection{principal: c.Name}, e.Revision)
			ts.remove(r, selection{on: c.Name}, e.Revision)
		case c.Type == fsm.TypePushedUser || c.Type == fsm.TypePushedGroup:
			ts.deprovision(r, selection{principal: c.Name}, e.Revision)
		case c.Type == fsm.TypeProvider:
			ts.deprovision(r, selection{principal: c.Name + "/", isPrefix: true}, e.Revision)
			ts.deprovision(r, selection{principal: fsm.GroupPrefix + c.Name + "/", isPrefix: true}, e.Revision)
		}
	}
}

func (ts *trackers) noteItem(r *Request, e *fsm.Entry, c itemTransition, reverts attribution) {
	for _, t := range ts.of(c.item, e.Revision) {
		if !r.Budget.Spend(1 + len(t.popped) + len(t.ignored)) {
			return
		}
		if t.occupant != nil && (t.occupant.seen == 0 || !t.togglesLater(e, c.after.outlasts(c.before))) {
			t.occupant.observe(e, c.before, c.after, reverts.lastOwn != 0 || t.isOccupantUndoneBy(reverts))
		}
		t.note(e, c.before, c.after, reverts)
	}
}

// note notes a later change of the item.
func (t *tracker) note(e *fsm.Entry, before, after value, reverts attribution) {
	top, gives := len(t.later)-1, after.outlasts(before)
	if e.Call == fsm.KindEndAccess { // an expiry is nobody's decision
		if top >= 0 {
			t.later[top].value = after
		}
		return
	}
	for i := top; i >= 0; i-- {
		if t.later[i].isUndoneBy(e, gives) {
			t.popped, t.later = append(t.popped, t.later[i]), t.later[:i]
			return
		}
		if gives || !t.later[i].shortens { // an undo that takes more also takes back what was shortened in between
			break
		}
	}
	for i := range slices.Backward(t.popped) {
		if t.popped[i].isRedoneBy(e, gives) {
			t.popped[i].value = after
			t.later = append(t.later, t.popped[i])
			t.popped = slices.Delete(t.popped, i, i+1)
			return
		}
	}
	if t.noteSelf(e, before, after) {
		t.resume(e, before, after)
		return
	}
	if ignored := t.ignore(e, before, after, reverts); ignored != nil {
		if ignored.isOwn {
			t.resume(e, before, after)
		}
		return
	}
	if t.isExtendedByOrigin(e, before, after) {
		return
	}
	// An undo that overlaps an earlier one can give an item back only to take it again.
	for i := top; i >= 0 && len(e.Undoes) > 0 && t.later[i].revision == e.Revision; i-- {
		if t.later[i].from == after {
			t.later = t.later[:i]
			return
		}
	}
	t.later = append(t.later, laterChange{e.Revision, after, before, after.exists && !gives && !t.isName, chain{gives: gives, made: []uint64{e.Revision}}})
}

// ignore notes a change that undoes or redoes one that was never pushed. It returns nil for any other change.
func (t *tracker) ignore(e *fsm.Entry, before, after value, reverts attribution) *ignoredUndo {
	gives := after.outlasts(before)
	for i := range t.ignored {
		if c := &t.ignored[i]; c.isUndoneBy(e, gives) || c.isRedoneBy(e, gives) {
			return c
		}
	}
	// If the step shortened a grant that the entry has undone, the step's inverse must not grant it again.
	undoesGrant := reverts.first < t.revision && !after.exists && t.after.exists && t.before.outlasts(t.after)
	isOwn := reverts.lastOwn > t.revision && !undoesGrant
	if !isOwn && (gives || !t.isOccupantUndoneBy(reverts)) {
		return nil
	}
	t.ignored = append(t.ignored, ignoredUndo{chain{gives: gives, made: []uint64{e.Revision}}, isOwn})
	return &t.ignored[len(t.ignored)-1]
}

// noteSelf reports whether a change undoes or redoes the tracker's own step, and notes that.
func (t *tracker) noteSelf(e *fsm.Entry, before, after value) bool {
	gives := after.outlasts(before)
	toggles := !t.undone && t.self.isUndoneBy(e, gives) || t.undone && t.self.isRedoneBy(e, gives)
	if toggles {
		_, t.partly = slices.BinarySearch(e.UndoesPartly, t.revision)
		t.undone = !t.undone
		if !t.undone && gives && t.isOnlyShortened() {
			t.later[len(t.later)-1].value = after // the shortening may have been undone and redone while the item was gone
		}
	}
	return toggles
}

func (ts *trackers) remove(r *Request, s selection, revision uint64) {
	for _, t := range ts.selected(r, s, revision) {
		t.removed = revision
	}
}

// removeFrom is remove for a principal's grants on and below a resource, and its memberships in the groups whose scope is there.
func (ts *trackers) removeFrom(r *Request, principal, uri string, revision uint64) {
	for _, t := range ts.selected(r, selection{principal: principal}, revision) {
		if isWithin(t.on, uri) || isWithin(r.Project.ScopeOfPrincipal(t.on), uri) {
			t.removed = revision
		}
	}
}

func (ts *trackers) deprovision(r *Request, s selection, revision uint64) {
	for _, t := range ts.selected(r, s, revision) {
		if !t.deleting {
			t.removed = revision
		}
		t.deleting = false
	}
}

// relocate takes trackers along with a move or a rename.
func (ts *trackers) relocate(r *Request, e *fsm.Entry, cause fsm.Cause) {
	changes := e.Changes[cause.First:][:cause.Count]
	source, destination, target := endsOf(cause)
	if cause.From == "" {
		ts.note(r, e, changes, false)
		return
	}
	ts.relocations.add(source, e.Revision, target)
	candidates := ts.selected(r, source, e.Revision)
	if len(candidates)+len(ts.selected(r, destination, e.Revision)) == 0 {
		return
	}
	ts.relocations.lastTracked = e.Revision
	changed := map[item]*fsm.Change{}
	for c := range r.changesOf(changes) {
		for it := range itemsOf(c) {
			changed[it] = c
		}
	}
	for from, c := range changed {
		isSource := from.principal == cause.From || source.on != "" && isWithin(from.on, cause.From)
		if _, after := transition(c); isSource && !after.exists && changed[target(from)] == nil {
			ts.merge(e, from, target(from))
		}
	}
	items := map[item]bool{}
	for _, t := range candidates {
		items[t.item] = true
	}
	var moved []*tracker
	for from := range items {
		to := target(from)
		left, arrival := changed[from] != nil, changed[to]
		if cause.More && !left && arrival == nil {
			continue // a later part moves it
		}
		same := ts.detach(from, e.Revision)
		markOrigins(same, ts.of(to, e.Revision))
		if !left && arrival == nil {
			ts.expectOccupant(e, same)
		}
		for _, t := range same {
			if cause.More {
				t.copiedFrom = from
			}
			switch t.item = to; {
			case arrival != nil && arrival.Action == fsm.Updated: // it extended one that was there
				t.later = append(t.later, laterChange{revision: e.Revision, value: value{exists: true, until: arrival.Until}})
			case (t == same[0] || t.isOrigin) && t.before.outlasts(t.after) && len(t.later) == 0 && !t.isName: // its inverse takes nothing from one that was there
			case arrival == nil && (left || !same[0].before.exists && len(t.later) == 0):
				t.isMerged = t.isMerged || left && len(t.later) == 0
				t.suspend()
				ts.hasSuspended = ts.hasSuspended || !left
			}
		}
		moved = append(moved, same...)
	}
	ts.note(r, e, changes, false) // for what was tracked at the target before
	for _, t := range moved {
		ts.add(t)
	}
}

// merge notes that an item was moved onto an identical one. That changes nothing there, but from then on it also stands for the change
// that made the moved one, unless that is undone, too.
func (ts *trackers) merge(e *fsm.Entry, from, to item) {
	if source := ts.of(from, e.Revision); len(source) > 0 && !source[0].before.exists {
		return
	}
	for _, t := range ts.of(to, e.Revision) {
		if t.copiedFrom == from || !t.after.exists {
			continue
		}
		t.later = append(t.later, laterChange{revision: e.Revision, value: t.current()})
	}
}

// resume takes the trackers through an earlier undo of the same entries, such as an earlier part of this one. It notes the steps that
// are undone, and ends the suspension of items that were given back.
func (ts *trackers) resume(r *Request, e *fsm.Entry) {
	isSelected := r.Selects(e)
	for c := range r.transitionsOf(e.Changes) {
		ts.resumeItem(r, e, c, isSelected)
	}
}

func (ts *trackers) resumeItem(r *Request, e *fsm.Entry, c itemTransition, isSelected bool) {
	var revoked uint64 // the revision of a later step whose grant this change takes back, with what was shortened since
	for _, t := range slices.Backward(ts.of(c.item, e.Revision)) {
		if !r.Budget.Spend(1) {
			return
		}
		if !isSelected {
			t.occupant.observe(e, c.before, c.after, true)
			if isSelf := t.noteSelf(e, c.before, c.after); isSelf && t.undone && !c.after.exists {
				revoked = max(revoked, t.revision)
			} else if !isSelf && revoked != 0 {
				t.dropShortenings(revoked)
			}
		}
		t.resume(e, c.before, c.after)
	}
}

// withNames completes a move or a rename from below level 17, by a grant that it gave and took. The paths may be above the true ones.
// So the cause is marked as incomplete, and only takes along what it has changed.
func withNames(e *fsm.Entry, cause fsm.Cause) fsm.Cause {
	for i := 1; i < len(e.Changes) && cause.From == ""; i++ {
		given, taken := &e.Changes[i-1], &e.Changes[i]
		if given.Action != fsm.Granted || taken.Action != fsm.Revoked {
			continue
		}
		cause.From, cause.To, cause.More = taken.Grant.Principal, given.Grant.Principal, true
		if cause.Kind == fsm.ResourceMoved {
			cause.From, cause.To = withoutCommonEnd(taken.Grant.URI, given.Grant.URI)
		}
	}
	return cause
}

func withoutCommonEnd(a, b string) (string, string) {
	for {
		i, j := strings.LastIndexByte(a, '/'), strings.LastIndexByte(b, '/')
		if i <= 0 || j <= 0 || a[i:] != b[j:] {
			return a, b
		}
		a, b = a[:i], b[:j]
	}
}
