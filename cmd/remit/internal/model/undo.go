package model

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
)

// An Outcome is a rule of undo that has applied.
type Outcome string

// The outcomes that are no conflict.
const (
	Inverted       Outcome = "undo inverts an edit"
	Redefined      Outcome = "undo inverts the edit of a role"
	Undeleted      Outcome = "undo restores a role"
	Folded         Outcome = "undo inverts several changes of an item"
	MovedBack      Outcome = "undo inverts a move"
	Redone         Outcome = "undo inverts an undo"
	NothingToDo    Outcome = "undo finds an item as it was"
	FollowedMove   Outcome = "undo follows a move"
	FollowedRename Outcome = "undo follows a rename"
	LeftExpired    Outcome = "undo does not give back what has expired"
	PassedUndone   Outcome = "undo ignores a later change that was undone"
	ChangedDormant Outcome = "undo changes a grant of a deleted role"
)

// The conflicts.
const (
	ChangedAgain     Outcome = "conflict: the item was changed again"
	SetAgain         Outcome = "conflict: a later command found the item as it wanted it"
	PrincipalRemoved Outcome = "conflict: the principal was removed"
	UserDeleted      Outcome = "conflict: SCIM deleted the principal"
	GroupDeleted     Outcome = "conflict: the group was deleted"
	GroupReplaced    Outcome = "conflict: another group has had the name"
	RoleDeleted      Outcome = "conflict: the role was deleted"
	ResourceRemoved  Outcome = "conflict: the resource was removed"
	MoveOverlapped   Outcome = "conflict: the source or target of a move was changed"
	StillUsed        Outcome = "conflict: a role or group is in use"
	HeldBack         Outcome = "conflict: what limited the access cannot be restored"
	Impossible       Outcome = "conflict: the item cannot exist any more"
)

// Outcomes are those that every run has to meet. The others are too rare for a short one.
var Outcomes = []Outcome{
	Inverted, Redefined, Undeleted, Folded, MovedBack, Redone, NothingToDo, FollowedMove, FollowedRename, LeftExpired, PassedUndone,
	ChangedAgain, SetAgain, PrincipalRemoved, UserDeleted, GroupDeleted, RoleDeleted, ResourceRemoved, MoveOverlapped, StillUsed,
}

// An Undo is what undoing some commands comes to, if its conflicts are skipped.
type Undo struct {
	Project
	Outcomes  []Outcome
	Conflicts []string

	now       State      // before the undo, with the dormant grants
	window    []*command // from the oldest selected one on
	selected  map[int]bool
	undoneBy  map[int]int
	wasUndone map[int]bool // at some time
	stories   map[Item]*version
	edits     []*edit // the newest first
}

// An edit is what an undo has to do for one item.
type edit struct {
	*walk
	item       Item
	have, want Expiry
	reverts    []*command // the newest first
	with       []*edit    // which are made together with it, or not at all
	isReplaced bool       // it is a group, and its name has had another one since
	stays      bool
}

func (e *edit) gives() bool {
	return e.want > e.have && (e.item.Kind != Role || e.have == Absent)
}

// Undo undoes the commands with some numbers, as the command with another number. The project stays as it is.
func (p *Project) Undo(number int, undone []int) *Undo {
	u := &Undo{Project: *p, now: p.stored(), selected: map[int]bool{}}
	for _, c := range p.commands {
		if u.selected[c.number] = slices.Contains(undone, c.number); u.selected[c.number] || u.window != nil {
			u.window = append(u.window, c)
		}
	}
	var blocked []*command // they stay, and so they are later changes for the others
	for {
		u.Outcomes, u.Conflicts, u.edits = nil, nil, nil
		u.findUndone()
		u.stories = u.tellStories()
		walks := map[Item]*walk{}
		for _, i := range slices.SortedFunc(maps.Keys(u.stories), compareItems) {
			walks[i] = &walk{Undo: u}
			if back := walks[i].rewind(u.stories[i], math.MaxInt); len(walks[i].taken) > 0 {
				u.fold(i, walks[i], back.after.at(u.Now))
			}
		}
		more := u.blockedMoves(walks)
		if blocked = append(blocked, more...); len(more) == 0 {
			u.joinLinks(walks)
			u.keepUsed()
			u.write(number, walks)
			break
		}
		for _, c := range more {
			u.selected[c.number] = false
		}
	}
	for _, c := range blocked {
		u.conflict(MoveOverlapped, c.moves)
	}
	return u
}

func (u *Undo) note(outcome Outcome, applies bool) {
	if applies {
		u.Outcomes = append(u.Outcomes, outcome)
	}
}

func (u *Undo) conflict(why Outcome, about any) {
	u.note(why, true)
	u.Conflicts = append(u.Conflicts, fmt.Sprintf("%s (%v)", why, about))
}

// keep leaves the item of an edit as it is.
func (u *Undo) keep(e *edit, why Outcome) {
	u.conflict(why, e.item)
	for _, e := range append([]*edit{e}, e.with...) {
		e.stays = true
	}
}

// editOf returns the edit of an item, or nil.
func (u *Undo) editOf(i Item) *edit {
	if n := slices.IndexFunc(u.edits, func(e *edit) bool { return e.item == i }); n >= 0 {
		return u.edits[n]
	}
	return nil
}

// fold adds the edit that gives an item the value from before the versions that a walk has taken.
func (u *Undo) fold(i Item, w *walk, want Expiry) {
	e, taken, blockers := &edit{walk: w, item: i, have: u.now[i], want: want}, w.taken, w.blockers
	isNewGroup := func(v *version) bool { return i.Kind == Group && want != Absent && v.before < v.after }
	isAnother := slices.ContainsFunc(blockers, isNewGroup)
	e.isReplaced = isAnother || slices.ContainsFunc(taken, func(v *version) bool { return isNewGroup(v) && v.Verb != Undid })
	// If the selected changes since the last decision of others lead to the same value, that decision has reverted the earlier ones.
	latest := walk{Undo: u, stops: true}
	if back := latest.rewind(u.stories[i], math.MaxInt); back.after.at(u.Now) == want && want != e.have && !isAnother && len(blockers) > 0 && len(latest.taken) > 0 {
		taken, blockers = latest.taken, nil
	}
	for _, v := range taken {
		e.reverts = append(e.reverts, v.command)
	}
	slices.SortFunc(e.reverts, func(a, b *command) int { return b.number - a.number })
	isBack := e.have == want && !e.isReplaced
	u.note(NothingToDo, isBack)
	u.note(LeftExpired, isBack && want == Absent && taken[len(taken)-1].before != Absent)
	switch removal := slices.IndexFunc(blockers, func(v *version) bool { return v.removal != "" }); {
	case isAnother:
		u.keep(e, GroupReplaced)
	case isBack && (len(taken) == 1 || taken[0].Verb == Undid) && (len(blockers) > 0 || u.stories[i].carried == nil):
		return // something else has brought it back, and not the selected commands between them
	case isBack:
	case removal >= 0:
		u.keep(e, blockers[removal].removal)
	case len(blockers) > 0 && blockers[0].before == blockers[0].after:
		u.keep(e, SetAgain)
	case len(blockers) > 0:
		u.keep(e, ChangedAgain)
	}
	n, _ := slices.BinarySearchFunc(u.edits, e, func(a, b *edit) int { return cmp.Or(b.reverts[0].number-a.reverts[0].number, -1) })
	u.edits = slices.Insert(u.edits, n, e)
}

// keepUsed keeps a role that the undo would delete, if it was granted since and that stays. Likewise a group that has got members. The
// grants to its name do not need a group, but must not go to the members of another one.
func (u *Undo) keepUsed() {
	for _, definition := range u.edits {
		if kind := definition.item.Kind; kind != Role && kind != Group || definition.have == Absent || definition.want != Absent && !definition.isReplaced {
			continue
		}
		created := 0
		for _, v := range definition.taken {
			if v.before == Absent {
				created = v.number
			}
		}
		for i, story := range u.stories {
			since, after := created, u.now[i]
			if e := u.editOf(i); e != nil && !e.stays {
				since, after = min(since, e.reverts[len(e.reverts)-1].number), e.want
			}
			matters := definition.item.Kind == Role || i.Kind == Member || definition.isReplaced
			if !definition.stays && matters && i.uses(definition.item) && after > u.valueBefore(story, since).at(u.Now) {
				u.keep(definition, StillUsed)
			}
		}
	}
}

// A phase orders the edits, so that an interrupted undo leaves less access.
type phase int

const (
	restricting phase = iota
	revoking
	defining
	linking
	granting
	joining
	lifting
)

func (e *edit) phase() phase {
	switch kind := e.item.Kind; {
	case kind == Role || kind == Group:
		return defining
	case e.gives():
		return map[Kind]phase{Closed: restricting, Stop: restricting, Link: linking, Grant: granting, Member: joining}[kind]
	case kind == Closed || kind == Stop:
		return lifting
	}
	return revoking
}

// write makes the edits that are possible, and records the undo.
func (u *Undo) write(number int, walks map[Item]*walk) {
	undo := &command{Action: Action{Verb: Undid}, number: number, before: u.now, after: u.now, undoes: map[int]bool{}}
	var todo, made []*edit
	for _, e := range u.edits {
		isJoined := slices.ContainsFunc(u.edits, func(other *edit) bool { return slices.Contains(other.with, e) })
		if !e.stays && e.have == e.want {
			for _, c := range e.reverts {
				if !u.wasUndone[c.number] {
					undo.undoes[c.number] = true // its changes and others cancel out
				}
			}
		} else if !e.stays && !isJoined {
			todo = append(todo, e)
		}
	}
	for current := restricting; current <= lifting; current++ {
		for tried := -1; tried < len(made); { // one link can stand in the way of another
			tried = len(made)
			for _, e := range todo {
				if e.phase() != current || e.stays || slices.Contains(made, e) {
					continue
				}
				if u.isHeldBack(e) {
					u.keep(e, HeldBack)
				} else if next, ok := e.apply(undo.after); ok {
					undo.after, made = next, slices.Concat(made, []*edit{e}, e.with)
				}
			}
		}
		for _, e := range todo {
			if e.phase() == current && !e.stays && !slices.Contains(made, e) {
				u.keep(e, Impossible)
			}
		}
	}
	for _, e := range made {
		u.noteMade(e, undo.after)
		for _, c := range e.reverts {
			undo.undoes[c.number] = true
		}
	}
	u.finish(undo, walks)
}

// apply returns the state after an edit, and whether the project can have that.
func (e *edit) apply(s State) (next State, ok bool) {
	next = s.Set(e.item, e.want)
	for _, other := range e.with {
		next = next.Set(other.item, other.want)
	}
	switch i := e.item; {
	case i.Kind == Group && e.want == Absent:
		return next, !slices.ContainsFunc(s.Items(Member), func(m Item) bool { return m.uses(i) })
	case i.Kind == Member && e.gives():
		return next, s.Defines(State{i: Never})
	case i.Kind == Link:
		return next, !next.HasCycle()
	}
	return next, !e.gives() || e.item.InScope()
}

func (u *Undo) noteMade(e *edit, next State) {
	u.note(Inverted, true)
	u.note(Redefined, e.item.Kind == Role && e.have != Absent && e.want != Absent)
	u.note(Undeleted, e.item.Kind == Role && e.have == Absent)
	u.note(Folded, len(e.reverts) > 1)
	u.note(MovedBack, e.reverts[0].Verb == Moved)
	u.note(Redone, e.reverts[0].Verb == Undid)
	u.note(FollowedMove, e.followed == Moved)
	u.note(FollowedRename, e.followed == Renamed)
	u.note(PassedUndone, e.skipped)
	u.note(ChangedDormant, e.item.Kind == Grant && !next.Defines(State{e.item: Never}) && !u.now.Defines(State{e.item: Never}))
	u.note(Relinked, e.item.Kind == Link)
	u.note(MovedAgain, len(e.with) > 0)
}

// finish says which commands an undo has reverted, and how far, and records it unless there are none.
func (u *Undo) finish(undo *command, walks map[Item]*walk) {
	for _, c := range slices.Backward(u.window) {
		isTaken := slices.ContainsFunc(slices.Collect(maps.Values(walks)), func(w *walk) bool {
			return slices.ContainsFunc(w.taken, func(v *version) bool { return v.command == c })
		})
		if u.selected[c.number] && !isTaken && !u.wasUndone[c.number] && c.Verb != Undid {
			undo.undoes[c.number] = true // what it did is gone, but it would still conflict with the undo of an earlier command
		}
		if !undo.undoes[c.number] {
			continue
		}
		for _, m := range c.moves {
			if back := (move{m.to, m.from}); !slices.Contains(undo.moves, back) {
				undo.moves = append(undo.moves, back)
			}
		}
		undo.undoes[c.number] = c.moves != nil || !slices.ContainsFunc(u.edits, func(e *edit) bool { return e.stays && slices.Contains(e.reverts, c) })
	}
	if len(undo.undoes) > 0 {
		u.add(undo)
	}
}
