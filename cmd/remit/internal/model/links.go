package model

import (
	"maps"
	"slices"
)

// ancestors returns a path, and then all that it inherits from through links. A closed resource blocks its own links and those above it.
func ancestors(path string, links, closed []Item) []string {
	all := []string{path}
	for n := 0; n < len(all); n++ {
		for _, l := range links {
			blocks := func(c Item) bool { return Below(all[n], c.Path) && Below(c.Path, l.Path) }
			if Below(all[n], l.Path) && !slices.ContainsFunc(closed, blocks) && !slices.Contains(all, l.What) {
				all = append(all, l.What)
			}
		}
	}
	return all
}

// HasCycle reports whether a resource would inherit from itself if none were closed.
func (s State) HasCycle() bool {
	links := s.Items(Link)
	return slices.ContainsFunc(links, func(l Item) bool {
		return slices.ContainsFunc(ancestors(l.What, links, nil), func(above string) bool { return Below(above, l.Path) })
	})
}

// HasLinks reports whether a link starts or ends on a resource or below it.
func (s State) HasLinks(resource string) bool {
	return slices.ContainsFunc(s.Items(Link), func(l Item) bool { return l.isOn(resource) })
}

// The outcomes of undoing links.
const (
	Relinked   Outcome = "undo inverts a link or an unlink"
	MovedAgain Outcome = "undo moves a resource back to its parent"
	Reparented Outcome = "conflict: the resource has other parents"
	EndIsGone  Outcome = "conflict: an end of the link was moved or removed"
)

// link undoes a link, an unlink, or one half of a move between parents.
func (u *Undo) link(place int, s step, start State) {
	item := s.item
	isSibling := func(i Item) bool { return i.Kind == Link && i.Path == item.Path }
	before, after := s.before.Where(isSibling), s.after.Where(isSibling)
	removed, added := before.Without(after.Has).Items(), after.Without(before.Has).Items()
	isMove := len(removed) > 0 && len(added) > 0
	reparented := !maps.Equal(after, start.Where(isSibling))
	var changed, displaced bool
	for _, n := range u.after(place) {
		later := u.steps[n]
		if later.change == s.change {
			continue
		}
		displaces := func(l Item) bool {
			if later.inverts != nil { // the undo of a move only takes back what that had carried, which is never a link
				return false
			}
			return (later.Verb == Moved || later.Verb == RemovedResource) && l.isOn(later.From) || later.Verb == Moved && l.isOn(later.To)
		}
		changed = changed || later.change != u.change && (later.item == item || isMove && slices.Contains(slices.Concat(removed, added), later.item))
		displaced = displaced || displaces(item) || isMove && slices.ContainsFunc(removed, displaces)
	}
	isEntangled := slices.ContainsFunc(u.steps, func(other step) bool {
		return isSibling(other.item) && other.change != s.change && slices.Contains(u.undone, other.change)
	})
	switch isQuiet := !changed && !displaced && !reparented; {
	case isEntangled:
		u.Unspecified = true
	case isMove && isQuiet:
		u.note(MovedAgain)
		u.invert(place, step{item: item}, u.State.Set(item, s.before[item]))
	case isMove && len(s.before.Differing(s.after)) == 2 && !start.Has(added[0]) && !start.Has(removed[0]):
		u.conflict(Reparented, item)
	case isMove:
		u.Unspecified = true
	case u.State[item] == s.before[item]:
		u.note(NothingToDo)
	case changed:
		u.conflict(ChangedAgain, item)
	case displaced && before.Has(item):
		u.conflict(EndIsGone, item)
	case reparented && before.Has(item):
		u.Unspecified = u.Unspecified || len(removed) > 1
		u.conflict(Reparented, item)
	default:
		u.note(Relinked)
		u.invert(place, step{item: item}, u.State.Set(item, s.before[item]))
	}
}

// joinLinks makes the inverses of an undo's links atomic, as a move is, so that a redo recognizes both halves.
func (u *Undo) joinLinks(first int, start State) {
	for n := first; n < len(u.steps); n++ {
		if s := &u.steps[n]; s.item.Kind == Link {
			s.before, s.after = start, u.State
		}
	}
}
