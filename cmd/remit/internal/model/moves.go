package model

import "slices"

// move undoes a move, as a whole or not at all, except that it gives nothing back to a removed principal or a replaced group.
func (u *Undo) move(place int, s step) {
	for _, later := range u.inPart(place) {
		if later.blocks(s) {
			u.conflict(MoveOverlapped, s.Action)
			return
		}
	}
	before, after := s.before, s.after
	for _, n := range u.after(place) {
		later := u.steps[n]
		switch {
		case !later.blocks(s), !u.isLater(later):
		case u.goesWithRole(later):
			u.Unspecified = u.Unspecified || before[later.item] != after[later.item]
		case later.isEdit() && u.isEarlierAttempt(later.change) && !u.isLeftBehind(place, later): // what it has undone stays so, at the old path
			if carried := u.itemAt(*later.inverts, place); before[carried] != after[carried] {
				before = before.Set(carried, u.steps[*later.inverts].before[u.steps[*later.inverts].item])
			}
		default:
			u.conflict(MoveOverlapped, s.Action)
			return
		}
		if later.Verb == Renamed {
			before, after = before.relocate(later.follow), after.relocate(later.follow)
		}
	}
	next := u.State
	for _, i := range before.Differing(after) {
		if before[i].at(u.Now) > u.State[i] && slices.ContainsFunc(u.replaced, i.uses) {
			u.conflict(GroupDeleted, i)
			continue
		}
		next = next.Set(i, before[i].at(u.Now))
		if why := u.removalOfCarried(place, i); why != "" && next[i] > u.State[i] {
			u.conflict(why, i)
			next = next.Set(i, u.State[i])
		}
	}
	u.note(MovedBack)
	u.invert(place, step{Action: Action{Moved, s.To, s.From}}, next)
}

// removalOfCarried says why an item of the move at a place must not be given back, if so. A removal concerns whoever had the name then.
func (u *Undo) removalOfCarried(place int, now Item) Outcome {
	for _, item := range u.steps[place].before.Differing(u.steps[place].after) {
		var why Outcome
		for _, n := range u.after(place) {
			if later := u.steps[n]; later.Verb == Renamed {
				item = later.follow(item)
			} else if why == "" && u.isLater(later) {
				why = later.removes(item)
			}
		}
		if item == now && why != "" {
			return why
		}
	}
	return ""
}

// isEarlierAttempt reports whether a command has undone only what is to be undone now.
func (u *Undo) isEarlierAttempt(change int) bool {
	return !slices.ContainsFunc(u.steps, func(s step) bool {
		return s.change == change && (s.inverts == nil || !slices.Contains(u.undone, u.steps[*s.inverts].change))
	})
}

// isLeftBehind reports whether an inverse has followed the move at a place, and restored an item that the move did not carry.
func (u *Undo) isLeftBehind(place int, inverse step) bool {
	move, item := u.steps[place], inverse.item
	return *inverse.inverts < place && item != u.steps[*inverse.inverts].item && Below(item.Path, move.To) &&
		!inverse.before.Has(item) && u.State.Has(item) && move.before[item] == move.after[item]
}

// blocks reports whether a step has touched either end of a move, or has closed or opened a resource that it entered or left.
func (s step) blocks(move step) bool {
	crossed := s.item.Kind == Closed && Below(move.From, s.item.Path) != Below(move.To, s.item.Path)
	return crossed || s.touches(move.From) || s.touches(move.To)
}

// touches reports whether a step has changed anything on a path or below it, or has moved or removed a path that overlaps it.
func (s step) touches(path string) bool {
	switch s.Verb {
	case Moved:
		return Overlap(s.From, path) || Overlap(s.To, path)
	case RemovedResource:
		return Overlap(s.From, path)
	}
	return Below(s.item.Path, path) || s.item.Kind == Link && s.item.isOn(path)
}
