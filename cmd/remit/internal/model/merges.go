package model

import "slices"

// A restoredEdit is an edit whose item got its earlier value in an undo, or had it already.
type restoredEdit struct {
	place int
	item  Item // by now
}

// keepRestored notes an edit that is undone already, if its item was moved or renamed and still has the restored value.
func (u *Undo) keepRestored(p *Project, place int) {
	s, item := p.steps[place], u.itemAt(place, len(u.steps))
	if item != s.item && item.Kind != Link && p.State[item] == s.before[s.item] && !u.isInterrupted(place, len(p.steps)) {
		u.restored = append(u.restored, restoredEdit{place, item})
	}
}

// restoreMerged gives items that a move or a rename has merged the longest-lived of their earlier values. p is the project before the undo.
func (u *Undo) restoreMerged(p *Project) {
	for _, e := range u.restored {
		s := p.steps[e.place]
		if want := s.before[s.item].at(u.Now); want > u.State[e.item] && u.isOrigin(p, e.place) && u.State.Defines(State{e.item: Never}) {
			u.invert(e.place, step{item: e.item}, u.State.Set(e.item, want))
		}
	}
}

// isOrigin reports whether an edit is the first change of its item that is to be undone.
func (u *Undo) isOrigin(p *Project, place int) bool {
	for first, s := range p.steps[:place] {
		if !slices.Contains(u.undone, s.change) {
			continue
		}
		for _, item := range s.before.Differing(s.after) {
			if s.item != item && s.Verb != Moved {
				continue
			}
			if p.followed(item, first, place) == p.steps[place].item {
				return false
			}
		}
	}
	return true
}

// hasGiven reports whether the undo has given an item back, or extended it.
func (u *Undo) hasGiven(item Item) bool {
	return slices.ContainsFunc(u.steps, func(s step) bool { return s.change == u.change && s.item == item && s.after[item] > s.before[item] })
}

// isRestoredAsOne reports whether a later command revoked or moved the item of an edit and an unrelated one, and its undo has merged them.
func (u *Undo) isRestoredAsOne(place int) bool {
	isRelated := func(i Item, at int) bool {
		for n, s := range u.steps[:at] {
			if !u.isLater(s) && u.itemAt(n, at) == i {
				return true
			}
		}
		return false
	}
	for n, inverse := range u.steps {
		if inverse.inverts == nil || *inverse.inverts < place {
			continue
		}
		at := *inverse.inverts
		other, item := u.steps[at], u.itemAt(place, n)
		taken := other.before.Without(other.after.Has)
		if !u.isLater(other) || !taken.Has(u.itemAt(place, at)) {
			continue
		}
		for _, i := range taken.Items() {
			if (i == other.item && inverse.item == item || other.Verb == Moved && u.followed(i, at, n) == item) && !isRelated(i, at) {
				return true
			}
		}
	}
	return false
}

// occupant returns what a move or a rename found at its target, less what earlier undos have taken back since. An inverse that gives
// must not bring back what this undo has taken, either.
func (u *Undo) occupant(move int, target Item, gives bool) Expiry {
	there := u.steps[move].before[target]
	for _, n := range u.after(move) {
		if s := u.steps[n]; s.inverts != nil && (gives || s.change != u.change) && s.isEdit() && u.itemAt(*s.inverts, move) == target {
			there = min(there, s.after[s.item])
		}
	}
	return there
}

// isRestoredOnto reports whether an undo has followed a move or a rename, and restored an unrelated item in the place of an edit's.
func (u *Undo) isRestoredOnto(place int) bool {
	for n, s := range u.steps {
		if s.inverts == nil || *s.inverts <= place || s.after[s.item] <= s.before[s.item] || !u.isLater(s) || u.isUndone(n) {
			continue
		}
		if other := u.steps[*s.inverts]; u.isLater(other) && s.item == u.itemAt(place, n) && other.item != u.itemAt(place, *s.inverts) {
			return true
		}
	}
	return false
}

// valueOfMerged returns the longest-lived earlier value of the other items to be undone that have become one with an edit's by a
// later place, and that nobody else has changed or removed until then.
func (u *Undo) valueOfMerged(place, later int) (longest Expiry) {
	for other, s := range u.steps[:later] {
		both := max(other, place)
		if u.isLater(s) || u.isUndone(other) || u.itemAt(other, later) != u.itemAt(place, later) || u.itemAt(other, both) == u.itemAt(place, both) {
			continue
		}
		if u.isOrigin(&u.Project, other) && !u.isInterrupted(other, later) {
			longest = max(longest, s.before[s.item].at(u.Now))
		}
	}
	return longest
}
