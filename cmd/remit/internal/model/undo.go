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
	listedBy        map[int]int  // the last undo that has reverted some of a command
	undoneBy        map[int]int
	wasUndone       map[int]bool // at some time
	stories         map[Item]*version
	edits           []*edit    // the newest first
	idle            []*command // whose changes have cancelled out or expired. That is worth recording, or they would conflict with earlier ones
}

// An edit is what an undo has to do for one item.
type edit struct {
	*walk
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
		u.selected[n] = true
	}
	u.asked = maps.Clone(u.selected)
	var blocked []*command // they stay, and so they are later changes for the others
	for {
		u.Outcomes, u.Conflicts, u.edits, u.idle = nil, nil, nil, nil
		u.findUndone()
		u.stories = u.tellStories()
		walks := map[Item]*walk{}
		for _, i := range slices.SortedFunc(maps.Keys(u.stories), compareItems) {
			if walks[i] = u.decide(u.stories[i], u.now[i]); u.asked[u.stories[i].reverted] { // by an earlier attempt
				walks[i].rewoundTo = u.stories[i].reverted
			}
			if len(walks[i].taken) > 0 {
				u.fold(i, walks[i])
			}
		}
		more := u.blockedMoves(walks)
		if len(more) == 0 {
			u.joinLinks(walks)
			u.keepUsed(walks)
			more = u.holdBack()
		}
		if blocked = append(blocked, more...); len(more) == 0 {
			u.write(number, walks)
			break
		}
		for _, c := range more {
			u.selected[c.number] = false
		}
	}
	for _, c := range blocked {
		if u.undoneBy[c.number] == 0 {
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

// decide walks back through the story of an item with a value. If the selected changes since the last decision of others lead to the same
// value as all of them, that decision has reverted the earlier ones, and is not in the way.
func (u *Undo) decide(story *version, have Expiry) *walk {
	w, latest := &walk{Undo: u}, walk{Undo: u, stops: true}
	w.want = w.rewind(story).after.at(u.Now)
	isAnotherGroup := w.want != Absent && slices.ContainsFunc(w.blockers, (*version).createsGroup)
	if latest.rewind(story).after.at(u.Now) == w.want && len(latest.taken) > 0 && have != w.want && !isAnotherGroup {
		w.blockers = nil
	}
	return w
}

func (v *version) createsGroup() bool { return v.item.Kind == Group && v.before < v.after }

// fold adds the edit that gives an item the value from before the versions that a walk has taken.
func (u *Undo) fold(i Item, w *walk) {
	e, want, taken, blockers := &edit{walk: w, item: i, have: u.now[i]}, w.want, w.taken, w.blockers
	isNewGroup := func(v *version) bool { return want != Absent && v.createsGroup() }
	isAnother := slices.ContainsFunc(blockers, isNewGroup)
	e.isReplaced = isAnother || slices.ContainsFunc(taken, func(v *version) bool { return isNewGroup(v) && v.Verb != Undid })
	if len(blockers) == 0 || e.have == want && w.takesLatest() {
		w.rewoundTo = taken[len(taken)-1].number
	}
	for _, v := range taken {
		e.reverts = append(e.reverts, v.command)
	}
	slices.SortFunc(e.reverts, func(a, b *command) int { return b.number - a.number })
	isBack := e.have == want && !e.isReplaced
	u.note(NothingToDo, isBack)
	u.note(LeftExpired, isBack && want == Absent && taken[len(taken)-1].before != Absent)
	switch removal := slices.IndexFunc(blockers, func(v *version) bool { return v.removal != "" }); {
	case len(blockers) > 0 && !slices.ContainsFunc(taken, func(v *version) bool { return u.undoneBy[v.number] == 0 }):
		return // an earlier undo has skipped it
	case isAnother:
		u.keep(e, GroupReplaced)
	case isBack:
		if (len(taken) > 1 || len(blockers) == 0) && (taken[0].Verb != Undid || u.stories[i].carried != nil) {
			u.idle = append(u.idle, e.reverts...)
		}
		return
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
func (u *Undo) keepUsed(walks map[Item]*walk) {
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
			after, before := u.now[i], valueBefore(story, min(created, cmp.Or(walks[i].rewoundTo, created)))
			if e := u.editOf(i); e != nil && !e.stays {
				after = e.want
			}
			if definition.isReplaced {
				before = max(before, valueBefore(story, definition.reverts[len(definition.reverts)-1].number))
			}
			matters := definition.item.Kind == Role || i.Kind == Member || definition.isReplaced
			if !definition.stays && matters && i.uses(definition.item) && after > before.at(u.Now) {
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
			u.idle = append(u.idle, e.reverts...)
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
	u.note(PassedUndone, len(e.undos) > 0)
	u.note(ChangedDormant, e.item.Kind == Grant && !next.Defines(State{e.item: Never}) && !u.now.Defines(State{e.item: Never}))
	u.note(Relinked, e.item.Kind == Link)
	u.note(MovedAgain, len(e.with) > 0)
}

// finish says which commands an undo has reverted, and how far, and records it unless there was nothing to do.
func (u *Undo) finish(undo *command, walks map[Item]*walk) {
	hasWork := len(undo.undoes) > 0
	for _, c := range slices.Backward(u.commands) {
		isPartial := slices.ContainsFunc(u.edits, func(e *edit) bool { return e.stays && slices.Contains(e.reverts, c) })
		if !undo.undoes[c.number] {
			isTaken := slices.ContainsFunc(slices.Collect(maps.Values(walks)), func(w *walk) bool {
				return slices.ContainsFunc(w.taken, func(v *version) bool { return v.command == c })
			})
			if !u.selected[c.number] || isPartial || u.undoneBy[c.number] != 0 && !isTaken {
				continue
			}
			hasWork = hasWork || !u.wasUndone[c.number] && (slices.Contains(u.idle, c) || !isTaken && c.Verb != Undid)
		}
		undo.undoes[c.number] = !isPartial || c.moves != nil
		for _, m := range c.moves {
			if back := (move{m.to, m.from}); !slices.Contains(undo.moves, back) {
				undo.moves = append(undo.moves, back)
			}
		}
	}
	if hasWork {
		u.add(undo)
	}
}
