package model

import (
	"maps"
	"slices"
)

// A Project is a state, and the commands that have led to it since the last restore.
type Project struct {
	State    State
	Now      Expiry // what expires by then has expired
	dormant  State  // the grants of deleted roles, which return with them
	commands []*command
}

// An Action is what a command means beyond the items that it changes.
type Action struct {
	Verb     Verb
	From, To string // a removal has only From, unless it is that of a principal from the resource To
	Names    []Item // that it sets or removes, even if they are so already
	Unlinks  Item   // the ends of the links that it removes, whatever limits they have or had
	InCalls  bool   // it makes one call for the memberships and one for the rest, and an undo can revert one of them completely
}

// A Verb is a kind of action.
type Verb string

// The verbs. A command without one only edits items.
const (
	Moved                Verb = "move"
	Renamed              Verb = "rename"
	RemovedPrincipal     Verb = "principal remove"
	RemovedPrincipalFrom Verb = "principal remove --on"
	RevokedBelow         Verb = "revoke --below"
	RemovedResource      Verb = "resource remove"
	Deprovisioned        Verb = "SCIM deletion"
	DeletedRole          Verb = "role delete"
	Undid                Verb = "undo"
)

// A command is an entry of the history. Its states include the dormant grants. Later commands have greater numbers.
type command struct {
	Action
	number        int
	before, after State
	changed       []Item
	idle          []Item       // that an undo has reverted without a change
	undoes        map[int]bool // by number, whether it has undone that command completely
	moves         []move       // that it has made, or amounts to
}

// callsPerCommand spreads the numbers of commands, so that each call has its own.
const callsPerCommand = 2

// Record notes that the command with a number has led to a state.
func (p *Project) Record(number int, action Action, next State) {
	if action.InCalls {
		isMember := func(i Item) bool { return i.Kind == Member }
		p.record(number*callsPerCommand, Action{Names: slices.DeleteFunc(slices.Clone(action.Names), isMember)}, next.Without(isMember).Add(p.State.Only(Member)))
		action.Names = slices.DeleteFunc(slices.Clone(action.Names), func(i Item) bool { return !isMember(i) })
	}
	p.record(number*callsPerCommand+1, action, next)
}

func (p *Project) record(number int, action Action, next State) {
	dormant := p.dormant
	switch action.Verb {
	case Moved:
		dormant = dormant.Move(action.From, action.To).Where(Item.InScope)
	case Renamed:
		dormant = dormant.Rename(action.From, action.To)
	case DeletedRole:
		dormant = dormant.Add(p.State.Only(Grant).Without(next.Has))
	}
	c := &command{Action: action, number: number, before: p.stored(), after: next}
	if c.after = next.Add(dormant.Without(c.removes)); action.Verb == Moved {
		if c.moves = []move{{action.From, action.To}}; maps.Equal(c.before, c.after) {
			return // it is no decision about anything
		}
	}
	p.add(c)
}

func (p *Project) add(c *command) {
	c.changed = c.before.Differing(c.after)
	p.dormant = c.after.Only(Grant).Without(func(i Item) bool { return c.after.Defines(State{i: Never}) })
	p.State, p.commands = c.after.Without(p.dormant.Has), append(slices.Clip(p.commands), c)
}

func (p *Project) stored() State { return p.State.Add(p.dormant) }

// Expire lets time pass. That is no change in the history.
func (p *Project) Expire(now Expiry) {
	p.State, p.dormant, p.Now = p.State.At(now), p.dormant.At(now), now
}

// Reset starts again from a state, with nothing to undo.
func (p *Project) Reset(s State) { *p = Project{State: s, Now: p.Now} }

// removes reports whether a command has removed the principal, group or resource that an item belongs to.
func (c *command) removes(i Item) bool {
	isHeld := (i.Kind == Grant || i.Kind == Member) && i.Who == c.From
	switch c.Verb {
	case Undid:
		return false
	case RemovedPrincipal, Deprovisioned:
		return isHeld
	case RemovedPrincipalFrom:
		return isHeld && i.isAt(c.To)
	case RevokedBelow:
		return isHeld && GrantsBelow(c.To)(i)
	case RemovedResource:
		if i.isAt(c.From) {
			return true
		}
	}
	return c.deletes(Item{Kind: Group, Who: i.Who}) && i.Kind != Group || i.Kind == Member && c.deletes(Item{Kind: Group, Who: i.What})
}

// names reports whether a command has decided on an item, even if that was so already.
func (c *command) names(i Item) bool {
	return slices.Contains(c.Names, i) || i.Kind == Link && i.Ends() == c.Unlinks
}

func (c *command) deletes(definition Item) bool {
	return c.Verb != Undid && c.before.Has(definition) && !c.after.Has(definition)
}

// isAt reports whether an item is on a resource, or is the membership of a group that has its scope there.
func (i Item) isAt(resource string) bool {
	return i.isOn(resource) || i.Kind == Member && Below(ScopeOf(i.Who), resource)
}
