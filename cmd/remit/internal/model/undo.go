package model

import (
	"fmt"
	"slices"
)

// An Outcome is a rule of undo that has applied.
type Outcome string

// The outcomes that are no conflict.
const (
	Inverted       Outcome = "undo inverts an edit"
	MovedBack      Outcome = "undo inverts a move"
	Redone         Outcome = "undo inverts an undo"
	NothingToDo    Outcome = "undo finds an item as it was"
	FollowedMove   Outcome = "undo follows a move"
	FollowedRename Outcome = "undo follows a rename"
	LeftMerged     Outcome = "undo leaves a grant that was at the target of a move"
	RevokedShorter Outcome = "undo revokes what was shortened since"
	LeftExpired    Outcome = "undo does not give back what has expired"
	PassedUndone   Outcome = "undo ignores a later change that was undone"
)

// The conflicts.
const (
	ChangedAgain     Outcome = "conflict: the item was changed again"
	PrincipalRemoved Outcome = "conflict: the principal was removed"
	UserDeleted      Outcome = "conflict: SCIM deleted the principal"
	GroupDeleted     Outcome = "conflict: the group was deleted"
	RoleDeleted      Outcome = "conflict: the role was deleted"
	ResourceRemoved  Outcome = "conflict: the resource was removed"
	MoveOverlapped   Outcome = "conflict: the source or target of a move was changed"
	LeftScope        Outcome = "conflict: a move has taken the place of a grant out of its scope"
	StillUsed        Outcome = "conflict: a role or group is in use"
)

// Outcomes are those that every run has to meet. RoleDeleted and LeftScope are too rare for a short one.
var Outcomes = []Outcome{
	Inverted, MovedBack, Redone, NothingToDo, FollowedMove, FollowedRename, LeftMerged, RevokedShorter, LeftExpired, PassedUndone,
	ChangedAgain, PrincipalRemoved, UserDeleted, GroupDeleted, ResourceRemoved, MoveOverlapped, StillUsed,
}

// An Undo is what undoing some commands comes to, if its conflicts are skipped.
type Undo struct {
	Project
	Outcomes  []Outcome
	Conflicts []string
	// Unspecified says that no rule decides it:
	//   - An item was carried by the undo of an earlier move, which may count as a move or as an edit.
	//   - A group that others added members to would come back only to be deleted.
	//   - A role was restored or deleted again after the step was undone.
	//   - Something has happened to a grant that was deleted with its role.
	//   - Links would form a cycle, several commands changed the parents of one resource, or a move between parents is only partly in effect.
	Unspecified bool
	change      int
	undone      []int
	blocked     []int // the commands of the moves that stay
	restored    []restoredEdit
	pending     []pendingConflict
	replaced    []Item // the groups that cannot come back, since others have their names
}

// A pendingConflict stands unless the inverse of another edit of the same command gives the item its earlier value.
type pendingConflict struct {
	why       Outcome
	item      Item
	now, want Expiry
}

// Undo undoes the commands with some numbers, the latest first, as the command with another number. The project stays as it is.
func (p *Project) Undo(change int, undone []int) *Undo {
	u := &Undo{Project: Project{p.State, p.Now, slices.Clone(p.steps)}, change: change, undone: undone}
	inverted, conflicting := map[int]bool{}, map[int]bool{} // by command
	var removals []int
	for place, s := range slices.Backward(p.steps) {
		conflicts, steps := len(u.Conflicts), len(u.steps)
		switch {
		case !slices.Contains(undone, s.change):
		case u.isUndone(place):
			u.Unspecified = u.Unspecified || s.item.Kind == Role && s.before[s.item] != u.State[s.item]
			u.keepRestored(p, place)
		case s.Verb == Moved:
			if u.move(place, s); len(u.steps) == steps {
				u.blocked = append(u.blocked, s.change)
			}
		case s.item == Item{}: // a removal, or its inverse. It stands unless the edits of its command are undone
			removals = append(removals, place)
		case s.item.Kind == Link:
			u.link(place, s, p.State)
		case s.item.Kind == Role || s.item.Kind == Group:
			u.definition(place, s)
		case s.before[s.item] == s.after[s.item]: // it came back with an item that it was merged with, and goes with that one
		default:
			u.edit(place, s, p.State)
		}
		inverted[s.change] = inverted[s.change] || len(u.steps) > steps
		conflicting[s.change] = conflicting[s.change] || len(u.Conflicts) > conflicts
		if place == 0 || p.steps[place-1].change != s.change {
			for _, c := range u.pending {
				if c.want <= c.now || u.State[c.item] != c.want {
					u.conflict(c.why, c.item)
					conflicting[s.change] = true
				}
			}
			for _, removal := range removals {
				if inverted[s.change] && !conflicting[s.change] {
					u.invert(removal, step{}, u.State)
				}
			}
			removals, u.pending = nil, nil
		}
	}
	u.restoreMerged(p)
	for n := len(p.steps); n < len(u.steps); n++ {
		u.steps[n].partial = conflicting[u.steps[*u.steps[n].inverts].change]
	}
	u.joinLinks(len(p.steps), p.State)
	u.Unspecified = u.Unspecified || u.State.HasCycle()
	return u
}

func (u *Undo) note(outcomes ...Outcome) { u.Outcomes = append(u.Outcomes, outcomes...) }

func (u *Undo) conflict(why Outcome, about any) {
	u.note(why)
	u.Conflicts = append(u.Conflicts, fmt.Sprintf("%s (%v)", why, about))
}

// invert adds the inverse of a step to the history.
func (u *Undo) invert(place int, inverse step, next State) {
	if u.steps[place].inverts != nil {
		u.note(Redone)
	}
	inverse.before, inverse.after, inverse.change, inverse.inverts = u.State, next, u.change, &place
	u.State, u.steps = next, append(u.steps, inverse)
}

// isLater reports whether a step can conflict: what is a part of this undo cannot, unless it is a move that stays.
func (u *Undo) isLater(s step) bool {
	return s.change != u.change && !slices.Contains(u.undone, s.change) || slices.Contains(u.blocked, s.change)
}

// onlyToggles reports whether a command has only undone or redone what is to be undone now.
func (u *Undo) onlyToggles(change int) bool {
	return slices.Contains(u.undone, change) || !slices.ContainsFunc(u.steps, func(s step) bool {
		return s.change == change && (s.inverts == nil || !u.onlyToggles(u.steps[*s.inverts].change))
	})
}

// invertsSelected reports whether a step undoes one that is to be undone now, or undoes a redo of one.
func (u *Undo) invertsSelected(s step) bool {
	if s.inverts == nil {
		return false
	}
	s = u.steps[*s.inverts]
	return slices.Contains(u.undone, s.change) || s.inverts != nil && u.invertsSelected(u.steps[*s.inverts])
}

func (u *Undo) isResourceRemoval(change int) bool {
	return slices.ContainsFunc(u.steps, func(s step) bool { return s.change == change && s.Verb == RemovedResource })
}

// edit undoes the edit of a grant, a membership, a closed mark or a stop.
func (u *Undo) edit(place int, s step, start State) {
	item, want := s.item, s.before[s.item].at(u.Now)
	takes := s.before[item] < s.after[item]
	if !takes && want == Absent {
		u.note(LeftExpired)
		return
	}
	var met []Outcome
	var changed, arrived, revoked bool
	var removed Outcome
	var occupant Expiry    // at the target of a move that found the item gone
	var unshortened Expiry // what all inverses together would make of an item that was shortened since
	for _, n := range u.after(place) {
		later := u.steps[n]
		if next := later.follow(item); next != item {
			u.Unspecified = u.Unspecified || later.inverts != nil
			if !takes && !changed && !later.before.Has(item) && u.valueBeforeRun(place) == Absent {
				u.note(NothingToDo) // it came and went before, and both are to be undone
				return
			}
			met = append(met, map[Verb]Outcome{Moved: FollowedMove, Renamed: FollowedRename}[later.Verb])
			if there := later.before[next]; there != Absent && later.after[next] > there {
				changed, want = true, s.before[s.item].at(u.Now) // it has extended the item that was there
			} else if there = u.occupant(n, next, !takes); there.at(u.Now) > want { // this is not ours to take
				if want = there; !later.before.Has(item) {
					occupant = there
				}
				if takes && later.Verb == Moved {
					u.note(LeftMerged)
				}
			}
			item = next
			continue
		}
		if s.after.Has(s.item) && later.mergesInto(item) && u.isLater(later) {
			// Whether the moved one is undone too is not worked out here.
			u.Unspecified = u.Unspecified || later.inverts != nil || slices.ContainsFunc(u.steps[:n], func(other step) bool {
				return slices.Contains(u.undone, other.change) && other.item != s.item && other.item.Kind == item.Kind && other.item.What == item.What
			})
			changed = true
		}
		if later.item == item && u.invertsSelected(later) {
			u.note(NothingToDo) // an earlier edit of the item is to be undone too, and is already
			return
		}
		if !u.isLater(later) || u.cancelsOut(place, n) || later.item == item && u.onlyToggles(later.change) {
			continue
		}
		if why := later.removes(item); why != "" && why != GroupDeleted {
			removed = why
		}
		switch was, is := later.before[item], later.after[item]; {
		case was == is || later.isEdit() && later.item != item || !later.isEdit() && later.follow(item) == item && was > is:
		case is == Absent && was == want && !u.State.Defines(State{item: Never}) && u.goesWithRole(later):
			u.note(NothingToDo) // it is stored as wanted, for the role's return
			return
		case is == Absent && was == want && !takes && !start.Defines(State{item: Never}) && u.goesWithRole(later):
			changed = false // it returns with the role, which this undo has restored
		case Absent < is && is < was && u.isTakenBack(place, n):
		case takes && Absent < is && is < was:
			met, unshortened = append(met, RevokedShorter), max(unshortened, u.valueBeforeRun(place), u.valueOfMerged(place, n))
		default:
			if changed, arrived, revoked = true, !later.isEdit(), is == Absent; revoked {
				want = s.before[s.item].at(u.Now) // what was at the target of a move is gone too
			}
		}
	}
	changed = changed || s.after.Has(s.item) && u.isRestoredAsOne(place) || (item == s.item || !takes && u.State[item] < want) && u.isRestoredOnto(place)
	for _, later := range u.steps[place+1:] {
		if later.removes(item) == GroupDeleted && u.isLater(later) && !u.isWhollyUndone(later.change) {
			removed = GroupDeleted
		}
	}
	if item.Kind == Grant && !takes && (u.goesWithRole(s) || !s.after.Defines(State{item: Never}) && !u.isResourceRemoval(s.change)) {
		// It comes back with the role, if it is still stored.
		u.Unspecified = u.Unspecified || changed || item != s.item ||
			slices.ContainsFunc(u.steps[place+1:], func(later step) bool { return later.removes(item) != "" })
	}
	switch now := u.State[item]; {
	case takes && item.Kind == Grant && !u.State.Defines(State{item: Never}):
		u.Unspecified = true // the grant may still be stored for the role's return, and the model does not keep those
	case now == want || takes && (now == Absent || now < want && !changed) || !takes && now > want && !changed:
		u.note(NothingToDo)
		if now >= want && removed == "" {
			u.restored = append(u.restored, restoredEdit{place, item})
		}
		if !takes && !changed && u.hasGiven(item) { // it came back with one that it was merged with
			u.invert(place, step{item: item}, u.State)
		}
	case (changed || removed != "") && start[item] == u.valueBeforeCommand(place) && start[item] != s.before[s.item]:
		u.note(NothingToDo) // its command changed the item several times, and it is as before the first
	case changed && now != Absent && (now == occupant || now == s.before[s.item]) && start[item] == now:
		u.note(NothingToDo) // later changes have left it as it was at the target of a move, or before the edit
	case removed != "" && want > now:
		u.pending = append(u.pending, pendingConflict{removed, item, now, s.before[s.item]})
	case arrived && !takes && start[item] == want && now < want:
		u.note(NothingToDo) // it was as wanted until this undo took back the item that was moved here
		u.restored = append(u.restored, restoredEdit{place, item})
	case revoked && takes && !start.Has(item):
		u.note(NothingToDo) // what this undo has given back has another origin
	case changed:
		u.pending = append(u.pending, pendingConflict{ChangedAgain, item, now, s.before[s.item]})
	case unshortened > now:
		u.note(NothingToDo) // together, the inverses would extend what was shortened since. The one that gives has the conflict
	case !item.InScope():
		u.conflict(LeftScope, item)
	case slices.ContainsFunc(u.replaced, item.uses):
		u.conflict(GroupDeleted, item)
	case item.Kind == Member && !u.State.Defines(State{item: Never}):
		u.conflict(GroupDeleted, item)
	case item.Kind == Grant && !u.State.Defines(State{item: Never}):
		u.conflict(RoleDeleted, item)
	default:
		if slices.ContainsFunc(u.steps[place+1:], func(other step) bool { return other.item == item && u.isLater(other) }) && len(met) == 0 {
			u.note(PassedUndone)
		}
		u.note(append(met, Inverted)...)
		u.restored = append(u.restored, restoredEdit{place, item})
		u.invert(place, step{item: item}, u.State.Set(item, want))
	}
}

// valueBeforeRun returns what the item of an edit was before the uninterrupted run of edits to be undone that ends with it.
func (u *Undo) valueBeforeRun(place int) Expiry {
	last := u.steps[place]
	for first, s := range u.steps[:place] {
		if u.isLater(s) || u.isUndone(first) || u.itemAt(first, place) != last.item {
			continue
		}
		if !u.isInterrupted(first, place) {
			return s.before[s.item].at(u.Now)
		}
	}
	return last.before[last.item].at(u.Now)
}

// isInterrupted reports whether a step that stays has changed or removed the item of an edit before a place.
func (u *Undo) isInterrupted(edit, place int) bool {
	return slices.ContainsFunc(u.after(edit), func(n int) bool {
		other, item := u.steps[n], u.itemAt(edit, n)
		return n < place && u.isLater(other) && (other.item == item || other.removes(item) != "")
	})
}

// isTakenBack reports whether the item that a step has shortened was made after a place, and that was undone since. An undo of the
// step at that place does not count as making it.
func (u *Undo) isTakenBack(place, shortening int) bool {
	for n := shortening + 1; n < len(u.steps); n++ {
		if s := u.steps[n]; s.item == u.steps[shortening].item && s.inverts != nil && place < *s.inverts && *s.inverts < shortening && !u.isUndone(n) {
			for s.inverts != nil && *s.inverts != place {
				s = u.steps[*s.inverts]
			}
			return s.inverts == nil
		}
	}
	return false
}

// mergesInto reports whether a move or a rename has brought an identical item to one that was there.
func (s step) mergesInto(i Item) bool {
	return s.before.Has(i) && slices.ContainsFunc(s.before.Items(i.Kind), func(other Item) bool {
		return other != i && s.follow(other) == i && !s.after.Has(other)
	})
}

// removes says why a grant or membership must not be given back after a step, if so.
func (s step) removes(i Item) Outcome {
	switch {
	case i.Kind != Grant && i.Kind != Member:
		return ""
	case s.Verb == RemovedPrincipal && s.From == i.Who, s.Verb == RemovedPrincipalFrom && s.From == i.Who && i.isOn(s.To):
		return PrincipalRemoved
	case s.Verb == Deprovisioned && s.From == i.Who:
		return UserDeleted
	case s.Verb == RemovedResource && Below(i.Path, s.From):
		return ResourceRemoved
	case s.item.Kind == Group && s.inverts == nil && !s.after.Has(s.item) && i.uses(s.item):
		return GroupDeleted
	}
	return ""
}

// definition undoes the creation or deletion of a role or group. Grants to the name of a group need no group, and stay.
func (u *Undo) definition(place int, s step) {
	want := s.before[s.item]
	isUse := func(i Item) bool { return i.uses(s.item) && (s.item.Kind == Role || i.Kind == Member) }
	switch {
	case s.item.Kind == Group && want != Absent && u.State.Has(s.item):
		u.conflict(ChangedAgain, s.item) // this is another group
		u.replaced = append(u.replaced, s.item)
	case u.State[s.item] == want:
		u.note(NothingToDo)
	case s.item.Kind == Role && want != Absent && u.isDeletedAgain(s.item):
		u.conflict(ChangedAgain, s.item)
	case want == Absent && slices.ContainsFunc(u.State.Items(), isUse):
		cameBack := slices.ContainsFunc(u.steps, func(other step) bool { return other.change == u.change && other.item == s.item })
		u.Unspecified = u.Unspecified || cameBack && s.item.Kind == Group
		u.conflict(StillUsed, s.item)
		u.keepGrantsOf(s.item)
	default:
		u.invert(place, step{item: s.item}, u.State.Set(s.item, want))
		if s.item.Kind == Group && want == Absent {
			u.forget(s.item)
		}
	}
}

// isDeletedAgain reports whether a missing role was last deleted by a later command, other than an undo.
func (u *Undo) isDeletedAgain(role Item) bool {
	for _, s := range slices.Backward(u.steps) {
		if s.item == role {
			return s.inverts == nil && u.isLater(s)
		}
	}
	return false
}

// forget drops the steps that brought a group and its memberships back, only to delete them again. They leave no trace in the history.
func (u *Undo) forget(group Item) {
	back := slices.IndexFunc(u.steps, func(s step) bool { return s.change == u.change && s.item == group && s.after.Has(group) })
	if back >= 0 {
		rest := slices.DeleteFunc(u.steps[back:], func(s step) bool { return s.item == group || s.item.Kind == Member && s.item.uses(group) })
		u.steps = u.steps[:back+len(rest)]
	}
}

// keepGrantsOf drops the steps of the grants that were to go with a role, which stays.
func (u *Undo) keepGrantsOf(role Item) {
	for n := len(u.steps) - 1; role.Kind == Role && u.steps[n].change == u.change; n-- {
		if s := u.steps[n]; s.item.uses(role) && !s.after.Has(s.item) && u.goesWithRole(s) {
			u.State, u.steps = u.State.Set(s.item, s.before[s.item]), slices.Delete(u.steps, n, n+1)
		}
	}
}
