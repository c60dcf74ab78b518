package undo

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// resolveAll resolves the steps, and returns the first conflict of each.
func (ts *trackers) resolveAll(r *Request, steps []Step, after map[item]bool) []result {
	results := make([]result, len(steps))
	var pending []itemConflict // until the end of their entry, because the order of its changes must not matter
	for i, step := range steps {
		pending = append(pending, ts.resolve(r, i, step, after)...)
		if i+1 < len(steps) && steps[i+1].Revision == step.Revision {
			continue
		}
		for _, c := range pending {
			if res := &results[c.step]; len(res.conflicts) == 0 && !ts.isGivenBack(c.tracker) {
				res.conflicts = append(res.conflicts, c.conflict)
			}
		}
		pending = pending[:0]
	}
	return results
}

type itemConflict struct {
	step     int
	tracker  *tracker
	conflict *changesv1.Conflict
}

// resolve decides which items of a step are still to be undone, and returns its conflicts. It notes in after whether they exist then.
func (ts *trackers) resolve(r *Request, i int, step Step, after map[item]bool) (conflicts []itemConflict) {
	for _, t := range ts.ofStep[i] {
		if _, isChanged := after[t.item]; !isChanged && ts.isUndone(t) {
			continue // it is undone, and the inverse of no later step brings it back
		}
		ts.shortenings.pop(t)
		applies, conflict := t.resolve(r, step)
		if (t.removed != 0 || t.isOnlyShortened()) && t.isRemovable() && ts.cancelsOut(t) {
			applies = false // after a removal, or the replacement of its group, the item could be revoked but not restored
		}
		if applies && t.isOnlyShortened() {
			applies = ts.shortenings.takeBack(r, t)
		}
		if conflict != nil && !ts.isMoot(r, t, after) {
			conflicts = append(conflicts, itemConflict{i, t, conflict})
		}
		if t.applies = applies; applies {
			after[t.item], ts.lastApplied[t.item] = t.before.exists, t
		}
	}
	return conflicts
}

// isMoot reports whether a conflict does not matter, because the item ends up as the undo should leave it anyway.
func (ts *trackers) isMoot(r *Request, t *tracker, after map[item]bool) bool {
	exists, isChanged := after[t.item]
	switch {
	case t.undone: // what came after its undo does not concern it
	case isChanged && !exists && t.after.outlasts(t.before) && !t.isName: // the inverse of a later step takes it
	case ts.isGivenBack(t), ts.cancelsOut(t), t.after.outlasts(t.before) && t.isAsSuspended():
	case !isChanged && ts.isStoredAsWanted(r, t):
	default:
		return ts.occupantSuffices(r, t)
	}
	return true
}

// isGivenBack reports whether the inverse of another step restores the value from before this one. That inverse is a grant, so it
// cannot shorten the item.
func (ts *trackers) isGivenBack(t *tracker) bool {
	last := ts.lastApplied[t.item]
	return last != nil && last.before == t.before && last.before.outlasts(last.after) && !t.current().outlasts(t.before) && !t.isName
}

// cancelsOut reports whether an earlier step of the same entry changed the item, and the item is as the entry found it.
func (ts *trackers) cancelsOut(t *tracker) bool {
	first := ts.byItem[t.item][len(ts.of(t.item, t.revision))]
	return first != t && !t.isOrigin && t.current() == first.before
}

// isStoredAsWanted reports whether a grant or membership that the caller may see has its earlier value, or that of its occupant.
func (ts *trackers) isStoredAsWanted(r *Request, t *tracker) bool {
	if t.principal == "" || t.on == "" || !fsm.IsGroup(t.on) && !r.MaySee(t.on) {
		return false
	}
	now := r.stored(t.item)
	return now.exists && (now == t.before || t.occupant != nil && t.occupant.seen != 0 && now.outlasts(t.before) && now == ts.occupantOf(r, t))
}

// isUndone reports whether an earlier undo has reverted a step.
func (ts *trackers) isUndone(t *tracker) bool {
	same := ts.byItem[t.item]
	i, _ := slices.BinarySearchFunc(same, t, func(a, b *tracker) int { return a.number - b.number })
	if i == 0 || t.undone && !t.partly || !same[i-1].undone || same[i-1].self.gives == t.self.gives {
		return t.undone && !t.partly
	}
	undos := same[i-1].self.undone // of the item's previous, opposite step
	if t.undone {
		// A partial undo that reverted that step cannot have skipped this one, and repeating it would take what that gave back.
		return slices.Contains(undos, t.self.undone[len(t.self.undone)-1])
	}
	// A shortening goes with the grant.
	return !t.self.gives && t.after.exists && !t.isName && !t.isOrigin && undos[len(undos)-1] > t.revision
}

// remainder returns what remains of a resolved step.
func (ts *trackers) remainder(r *Request, i int, step Step) (steps []Step) {
	if !slices.ContainsFunc(ts.ofStep[i], func(t *tracker) bool { return !t.applies || t.hasMoved(step.Change) }) {
		return []Step{step}
	}
	scopes := map[fsm.ID]string{}
	for _, role := range step.Change.Roles {
		scopes[idOf(role.Id)] = r.Project.ScopeOf(role.Name)
	}
	type part struct {
		place      item // where the items are now: nearly always in one place
		outOfScope bool // the inverse will fail, which must not hold back the other roles and permissions
	}
	var parts []part
	rebased := map[part][]fsm.ID{}
	for _, t := range ts.ofStep[i] {
		if !t.applies {
			continue
		}
		scope := scopes[t.granted]
		p := part{item{principal: t.principal, on: t.on}, scope != "" && !isWithin(t.on, scope)}
		if rebased[p] == nil {
			parts = append(parts, p)
		}
		rebased[p] = append(rebased[p], t.granted)
	}
	for _, p := range parts {
		steps = append(steps, step.at(p.place, rebased[p]...))
	}
	return steps
}

// at returns a copy of the step for another principal or path, with only some of its permissions and roles.
func (s Step) at(place item, granted ...fsm.ID) Step {
	c := proto.CloneOf(s.Change)
	if !c.Everyone {
		c.PrincipalId = place.principal
	}
	if c.ResourceUri != "" {
		c.ResourceUri = place.on
	}
	isElsewhere := func(n *historyv1.NamedRecord) bool { return !slices.Contains(granted, idOf(n.Id)) }
	c.Permissions, c.Roles = slices.DeleteFunc(c.Permissions, isElsewhere), slices.DeleteFunc(c.Roles, isElsewhere)
	return Step{s.Revision, c}
}

// wanted returns the value from before the step, unless that would have expired by now.
func (t *tracker) wanted(r *Request) value { return t.before.at(r.Now) }

func (t *tracker) hasMoved(c *historyv1.Change) bool {
	return c.ResourceUri != "" && t.on != c.ResourceUri || !c.Everyone && t.principal != c.PrincipalId
}

// resolve reports whether the inverse of the step is still to be applied to the item, or else if that is a conflict.
func (t *tracker) resolve(r *Request, step Step) (applies bool, _ *changesv1.Conflict) {
	if step.Change.Type == historyv1.RecordType_GROUP { // the state tells whether it can be deleted, or come back
		return !t.undone, nil
	}
	wanted := t.wanted(r)
	takes, top := t.after.outlasts(wanted) && !t.isName, len(t.later)-1
	switch {
	case wanted == t.after, takes && t.isSuspended(), top >= 0 && (t.later[top].value == wanted || takes && !t.later[top].at(r.Now).exists):
		return false, nil
	case t.removed != 0 && !takes && t.isRemovable():
		return false, conflict(step.Revision, RemovedSince, t.removed,
			"%s cannot be restored: the principal, group or resource was removed at revision %d: "+
				"select that revision too, or restore it manually", describe(step.Change), t.removed)
	case t.moved != 0 && !takes:
		return false, conflict(step.Revision, MovedSince, t.moved,
			"%s cannot be restored, because a move changed one of these paths at revision %d: link the current paths instead", describe(step.Change), t.moved)
	case top >= 0 && (!takes || !t.isOnlyShortened()):
		later := t.later[top].revision
		return false, conflict(step.Revision, ChangedSince, later, "%s was changed again at revision %d", describe(step.Change), later)
	case step.Change.ResourceUri != "" && t.on != step.Change.ResourceUri && !r.MaySee(t.on):
		return false, conflict(step.Revision, NotVisible, 0, "%s was moved to a resource that you are not allowed to see", describe(step.Change))
	}
	return true, nil
}

// describe names what a step changed, as it was named then: the caller may see that.
func describe(c *historyv1.Change) string {
	switch {
	case c.Type == historyv1.RecordType_MEMBERSHIP:
		return fmt.Sprintf("the membership of %q in %q", c.PrincipalId, c.Record.GetName())
	case c.Type == historyv1.RecordType_RESOURCE:
		return fmt.Sprintf("the closed state of %q", c.ResourceUri)
	case c.Type == historyv1.RecordType_PRINCIPAL:
		return fmt.Sprintf("the stopped state of %q", c.PrincipalId)
	case c.Type == historyv1.RecordType_LINK:
		return fmt.Sprintf("the link from %q to %q", c.ResourceUri, c.Record.GetParentUri())
	case c.Type == historyv1.RecordType_DISPLAY_NAME:
		return fmt.Sprintf("the display name of %q", c.ResourceUri)
	case c.Everyone:
		return fmt.Sprintf("the grant to everyone on %q", c.ResourceUri)
	}
	return fmt.Sprintf("the grant to %q on %q", c.PrincipalId, c.ResourceUri)
}
