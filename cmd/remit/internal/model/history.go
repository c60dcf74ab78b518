package model

import (
	"maps"
	"slices"
)

// A Project is a state, and the steps that have led to it since the last restore.
type Project struct {
	State State
	Now   Expiry // what expires by then has expired
	steps []step
}

// An Action is what a command means beyond the items that it changes.
type Action struct {
	Verb     Verb
	From, To string // a removal has only From, unless it is that of a principal from the resource To
}

// A Verb is a kind of action.
type Verb string

// The verbs. A command without one only edits items.
const (
	Moved                Verb = "move"
	Renamed              Verb = "rename"
	RemovedPrincipal     Verb = "principal remove"
	RemovedPrincipalFrom Verb = "principal remove --on"
	RemovedResource      Verb = "resource remove"
	Deprovisioned        Verb = "SCIM deletion"
)

// A step is one action, or the edit of one item.
type step struct {
	Action
	item          Item
	before, after State
	change        int  // the number of its command
	inverts       *int // the place of the step that it undoes
	partial       bool // it undoes a part of a command, whose rest had conflicts
}

func (s step) isEdit() bool { return s.Verb == "" }

// Record notes that the command with a number has led to a state.
func (p *Project) Record(change int, action Action, next State) {
	// A group takes its grants along. If a policy file keeps them, they are granted again.
	for _, group := range p.State.Only(Group).Without(next.Has).Items() {
		if slices.ContainsFunc(next.Items(Grant), func(i Item) bool { return i.uses(group) }) {
			p.Record(change, Action{}, p.State.Delete(group))
		}
	}
	before := p.State
	p.State = next
	if action.Verb != "" {
		p.steps = append(p.steps, step{Action: action, before: before, after: next, change: change})
	}
	if action.Verb == Moved || action.Verb == Renamed {
		return
	}
	// A role or group is created before it is used, and deleted after that.
	rank := func(i Item) int {
		switch {
		case i.Kind != Role && i.Kind != Group:
			return 1
		case next.Has(i):
			return 0
		}
		return 2
	}
	edited := before.Differing(next)
	slices.SortStableFunc(edited, func(a, b Item) int { return rank(a) - rank(b) })
	for _, i := range edited {
		p.steps = append(p.steps, step{item: i, before: before, after: next, change: change})
	}
}

// Expire lets time pass. That is no change in the history.
func (p *Project) Expire(now Expiry) { p.State, p.Now = p.State.At(now), now }

// Reset starts again from a state, with nothing to undo.
func (p *Project) Reset(s State) { p.State, p.steps = s, nil }

// isUndone reports whether a step was undone, and that was not undone in turn.
func (p *Project) isUndone(place int) bool {
	if s := p.steps[place]; s.inverts != nil && s.item != (Item{}) && s.before[s.item] == s.after[s.item] {
		// It came back with an item that it was merged with, and goes with that one.
		for n := place - 1; p.steps[n].change == s.change; n-- {
			if p.steps[n].item == s.item {
				return p.isUndone(n)
			}
		}
	}
	for n := place + 1; n < len(p.steps); n++ {
		if inverts := p.steps[n].inverts; inverts != nil && *inverts == place && !p.isUndone(n) && !p.isPartlyRedone(n) {
			return true
		}
	}
	return false
}

// isPartlyRedone reports whether a step is the inverse of a removal, some of which was removed again by undoing that undo.
func (p *Project) isPartlyRedone(place int) bool {
	inverse := p.steps[place]
	removal := p.steps[*inverse.inverts]
	if removal.isEdit() || removal.Verb == Moved {
		return false
	}
	for n, s := range p.steps[:place] {
		if s.change == inverse.change && p.steps[*s.inverts].change == removal.change && s.item.Kind != Role && p.isUndone(n) {
			return true
		}
	}
	return false
}

// isWhollyUndone reports whether an undo has reverted a command without conflicts, and nothing of that but roles was redone.
func (p *Project) isWhollyUndone(change int) bool {
	incomplete := map[int]bool{} // by undo
	for n, s := range p.steps {
		if s.inverts != nil && p.steps[*s.inverts].change == change {
			incomplete[s.change] = incomplete[s.change] || s.partial || s.item.Kind != Role && p.isUndone(n)
		}
	}
	return slices.Contains(slices.Collect(maps.Values(incomplete)), false)
}

// after returns the places of the steps after one that still stand. A step and its inverse cancel out.
func (p *Project) after(place int) (places []int) {
	for n := place + 1; n < len(p.steps); n++ {
		if inverts := p.steps[n].inverts; (inverts == nil || *inverts < place) && !p.isUndone(n) {
			places = append(places, n)
		}
	}
	return places
}

// inPart returns the steps after one that are undone, while others of their command are not. Such a command still
// blocks the undo of a move.
func (p *Project) inPart(place int) (steps []step) {
	for n, s := range p.steps {
		if s.partial && *s.inverts > place && !p.isUndone(n) {
			steps = append(steps, p.steps[*s.inverts])
		}
	}
	return steps
}

// follow returns where an item is after a step. The undo of a move only takes back what that had carried.
func (s step) follow(i Item) Item {
	switch {
	case s.Verb == Moved && (s.inverts == nil || s.before[i] > s.after[i]):
		return i.moved(s.From, s.To)
	case s.Verb == Renamed:
		return i.renamed(s.From, s.To)
	}
	return i
}

// itemAt returns where the item of an edit is by a later place.
func (p *Project) itemAt(edit, place int) Item { return p.followed(p.steps[edit].item, edit, place) }

// followed returns where the steps between two places have taken an item.
func (p *Project) followed(item Item, from, to int) Item {
	for _, n := range p.after(from) {
		if n < to {
			item = p.steps[n].follow(item)
		}
	}
	return item
}

// cancelsOut reports whether a later step is one of several in an undo that together leave their item as it was.
func (p *Project) cancelsOut(place, later int) bool {
	s := p.steps[later]
	if s.inverts == nil || s.item == (Item{}) {
		return false
	}
	same := slices.DeleteFunc(p.after(place), func(n int) bool { return p.steps[n].change != s.change || p.steps[n].item != s.item })
	return len(same) > 1 && p.steps[same[0]].before[s.item] == p.steps[same[len(same)-1]].after[s.item]
}

// valueBeforeCommand returns what the item of an edit was before its command.
func (p *Project) valueBeforeCommand(place int) Expiry {
	edit := p.steps[place]
	return p.steps[slices.IndexFunc(p.steps, func(s step) bool { return s.change == edit.change })].before[edit.item]
}

// goesWithRole reports whether a step is that of a grant that remit role delete took along, or an undo of that. The history omits these.
func (p *Project) goesWithRole(s step) bool {
	for s.inverts != nil {
		s = p.steps[*s.inverts]
	}
	return s.item.Kind == Grant && !s.after.Defines(State{s.item: Never}) &&
		!slices.ContainsFunc(p.steps, func(other step) bool { return other.change == s.change && other.item.What != s.item.What })
}
