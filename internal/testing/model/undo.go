package model

import (
	"cmp"
	"fmt"
	"maps"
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

	now             State        // before the undo, with the dormant grants
	asked, selected map[int]bool // the second lacks the moves that stay
	undone          map[int]bool
	stories         map[Item]*version
	fates           map[Item]*fate
	edits           []*edit // the newest first
}

// An edit is what an undo has to do for one item.
type edit struct {
	*fate
	item       Item
	have       Expiry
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
	for _, n := range undone {
		u.selected[n*callsPerCommand], u.selected[n*callsPerCommand+1] = true, true
	}
	u.asked = maps.Clone(u.selected)
	var blocked []*command // they stay, and so they are later changes for the others
	for {
		u.Outcomes, u.Conflicts, u.edits, u.fates = nil, nil, nil, map[Item]*fate{}
		u.findUndone()
		u.stories = u.tellStories()
		for _, i := range slices.SortedFunc(maps.Keys(u.stories), compareItems) {
			if u.fates[i] = new(u.fateOf(u.stories[i])); len(u.fates[i].taken) > 0 {
				u.fold(i, u.fates[i])
			}
		}
		u.joinLinks()
		u.keepUsed()
		u.holdBack()
		more := slices.DeleteFunc(slices.Clone(u.commands), func(c *command) bool {
			return !u.selected[c.number] || !slices.ContainsFunc(c.moves, func(m move) bool { return u.isBlocked(c, m) })
		})
		if blocked = append(blocked, more...); len(more) == 0 {
			u.write(number * callsPerCommand)
			break
		}
		for _, c := range more {
			u.selected[c.number] = false
		}
	}
	for _, c := range blocked {
		if !u.undone[c.number] {
			u.conflict(MoveOverlapped, c.moves)
		}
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

// fold adds the edit that gives an item the value from before its selected changes.
func (u *Undo) fold(i Item, f *fate) {
	e := &edit{fate: f, item: i, have: u.now[i], isReplaced: f.otherGroup != nil}
	for _, v := range f.taken {
		e.reverts = append(e.reverts, v.command)
	}
	slices.SortFunc(e.reverts, func(a, b *command) int { return b.number - a.number })
	isBack := e.have == f.want && !e.isReplaced
	u.note(NothingToDo, isBack)
	u.note(LeftExpired, isBack && f.want == Absent && f.taken[0].before != Absent)
	switch removal := slices.IndexFunc(f.blockers, func(v *version) bool { return v.removal != "" }); {
	case e.isReplaced && !u.selected[f.otherGroup.number]:
		u.keep(e, GroupReplaced)
	case isBack && (len(f.blockers) > 0 || f.isMerged && slices.ContainsFunc(e.reverts, func(c *command) bool { return c.moves != nil })):
		return
	case removal >= 0:
		u.keep(e, f.blockers[removal].removal)
	case len(f.blockers) > 0 && f.blockers[0].before == f.blockers[0].after:
		u.keep(e, SetAgain)
	case len(f.blockers) > 0:
		u.keep(e, ChangedAgain)
	}
	n, _ := slices.BinarySearchFunc(u.edits, e, func(a, b *edit) int {
		return cmp.Or(b.reverts[0].number-a.reverts[0].number, cmp.Compare(a.item.Path, b.item.Path), -1)
	})
	u.edits = slices.Insert(u.edits, n, e)
}

// keepUsed keeps a role that the undo would delete, if it was granted since and that stays. Likewise a group that has got members. The
// grants to its name do not need a group, but must not go to the members of another one.
func (u *Undo) keepUsed() {
	for _, definition := range u.edits {
		if kind := definition.item.Kind; kind != Role && kind != Group || definition.stays || definition.have == Absent || definition.want != Absent && !definition.isReplaced {
			continue
		}
		created := definition.taken[slices.IndexFunc(definition.taken, func(v *version) bool { return v.before == Absent })].number
		for i, f := range u.fates {
			after, causes := f.want, f.wanted
			if e := u.editOf(i); e != nil && e.stays {
				after, causes = u.now[i], slices.Concat(f.changes, f.taken)
			}
			matters := definition.item.Kind == Role || i.Kind == Member || definition.isReplaced
			if !definition.stays && matters && after != Absent && slices.ContainsFunc(causes, func(v *version) bool {
				return v.number >= created && v.after > v.before && v.item.uses(definition.item)
			}) {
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
	ruling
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
	case kind == Rules:
		return rulePhase(e.have, e.want)
	case e.gives():
		return map[Kind]phase{Closed: restricting, Stop: restricting, StopOn: restricting, Link: linking, Grant: granting, Member: joining}[kind]
	case kind == Closed || kind == Stop || kind == StopOn:
		return lifting
	}
	return revoking
}

// write makes the edits that are possible, and records the undo.
func (u *Undo) write(number int) {
	undo := &command{Action: Action{Verb: Undid}, number: number, before: u.now, after: u.now, undoes: map[int]bool{}}
	var todo, made []*edit
	for _, e := range u.edits {
		isJoined := slices.ContainsFunc(u.edits, func(other *edit) bool { return slices.Contains(other.with, e) })
		if !e.stays && e.have == e.want {
			undo.idle = append(undo.idle, e.item)
			for _, c := range e.reverts {
				undo.undoes[c.number] = true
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
	u.finish(undo)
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
	u.note(PassedUndone, e.passed)
	u.note(ChangedDormant, e.item.Kind == Grant && !next.Defines(State{e.item: Never}) && !u.now.Defines(State{e.item: Never}))
	u.note(Restopped, e.item.Kind == StopOn && e.gives())
	u.note(Unstopped, e.item.Kind == StopOn && !e.gives())
	u.note(Ruled, e.item.Kind == Rules)
	u.note(Relinked, e.item.Kind == Link)
	u.note(MovedAgain, len(e.with) > 0)
	u.note(Relimited, e.item.HasLimits() && slices.ContainsFunc(e.with, func(other *edit) bool { return other.item.What == e.item.What }))
}

// finish says which commands an undo has reverted, and how far, and records it unless there was nothing to do.
func (u *Undo) finish(undo *command) {
	for _, c := range slices.Backward(u.commands) {
		isTaken := slices.ContainsFunc(slices.Collect(maps.Values(u.fates)), func(f *fate) bool {
			return slices.ContainsFunc(f.taken, func(v *version) bool { return v.command == c })
		})
		hasNoOps := slices.ContainsFunc(c.Names, func(i Item) bool { return c.before[i] == c.after[i] })
		if isRest := u.selected[c.number] && !isTaken && !u.undone[c.number] && (hasNoOps || c.Verb != "" && c.Verb != DeletedRole); !isRest && !undo.undoes[c.number] {
			continue
		}
		undo.undoes[c.number] = c.moves != nil || !slices.ContainsFunc(u.edits, func(e *edit) bool { return e.stays && slices.Contains(e.reverts, c) })
		for _, m := range c.moves {
			if back := (move{m.to, m.from}); !slices.Contains(undo.moves, back) {
				undo.moves = append(undo.moves, back)
			}
		}
	}
	if len(undo.undoes) > 0 {
		u.add(undo)
	}
}
