package model

import (
	"cmp"
	"slices"
)

// A version is a decision about an item. Those before it, back to the oldest selected command, are the item's story.
type version struct {
	*command      // nil if the version only notes a value
	item          Item
	before, after Expiry
	prev          *version
	carried       *version // the story that a move or a rename has brought here. prev is what it found
	restored      *version // where an undo has gone back to. What lies between does not count any more
	removal       Outcome  // set if the command has removed what the item belongs to
}

// stands reports whether a command is neither undone nor about to be.
func (u *Undo) stands(c *command) bool { return !u.selected[c.number] && !u.undone[c.number] }

// findUndone finds the commands that an undo has reverted completely, unless some of that undo is undone in turn, or about to be.
func (u *Undo) findUndone() {
	u.undone = map[int]bool{}
	reverted := map[int]bool{}
	for _, undo := range slices.Backward(u.commands) {
		for number, completely := range undo.undoes {
			if u.stands(undo) {
				u.undone[number], reverted[number] = u.undone[number] || completely && !reverted[undo.number], true
			}
		}
	}
}

// since returns the commands from the oldest selected one on.
func (u *Undo) since() []*command {
	first := slices.IndexFunc(u.commands, func(c *command) bool { return u.asked[c.number] })
	if first < 0 {
		return nil
	}
	return u.commands[first:]
}

// tellStories returns the story of each item that any of those commands knows, under the name that it has now.
func (u *Undo) tellStories() map[Item]*version {
	stories := map[Item]*version{}
	for _, c := range u.since() {
		for _, i := range slices.Concat(c.before.Differing(nil), c.changed, c.idle) {
			if stories[i] == nil {
				stories[i] = &version{after: c.before[i]}
			}
		}
		isFollowed := u.stands(c) && (c.Verb == Moved || c.Verb == Renamed)
		if isFollowed {
			relocate(stories, c)
		}
		for i, story := range stories {
			if slices.Contains(c.changed, i) && !isFollowed || u.stands(c) && (c.names(i) || slices.Contains(c.idle, i)) {
				story = &version{command: c, item: i, before: c.before[i], after: c.after[i], prev: story}
				if c.Verb == Undid && !u.selected[c.number] {
					story.restored = rewind(story.prev, c)
				}
			}
			if why := removalOf(i, c); why != "" && u.stands(c) && (i.Kind != Role || !u.now.Has(i)) { // a role that is back has outlived it
				story = &version{command: c, item: i, prev: story, removal: why}
			}
			stories[i] = story
		}
	}
	return stories
}

// removalOf says whether a command has removed what an item belongs to. Links do not follow a move, so for them it is a removal.
func removalOf(i Item, c *command) Outcome {
	switch {
	case i.Kind == Link && c.Verb == Moved && (i.isOn(c.From) || i.isOn(c.To)), i.Kind == Link && c.removes(i):
		return EndIsGone
	case i.Kind == Grant && c.deletes(Item{Kind: Role, What: i.What}):
		return RoleDeleted
	case c.removes(i):
		return removals[c.Verb]
	}
	return ""
}

var removals = map[Verb]Outcome{
	RemovedPrincipal: PrincipalRemoved, RemovedPrincipalFrom: PrincipalRemoved, Deprovisioned: UserDeleted, RemovedResource: ResourceRemoved, "": GroupDeleted,
	RevokedBelow: PrincipalRemoved,
}

// relocate takes the stories along with a move or a rename, also those of items that do not exist.
func relocate(stories map[Item]*version, c *command) {
	all := State{}
	for i, story := range stories {
		if story.command != nil || c.before.Has(i) {
			all[i] = Never
		}
	}
	for _, from := range all.Items(Grant, Member, Closed, Stop, StopOn) {
		to := from.renamed(c.From, c.To)
		if c.Verb == Moved {
			to = from.moved(c.From, c.To)
		}
		if to != from {
			stories[to], stories[from] = &version{command: c, item: to, carried: stories[from], prev: cmp.Or(stories[to], &version{})}, &version{}
		}
	}
}

// rewind returns a story without the latest versions that an undo has reverted.
func rewind(story *version, undo *command) *version {
	if story.command == nil {
		return story
	} else if story.carried != nil {
		if both := (version{command: story.command, item: story.item, prev: rewind(story.prev, undo), carried: rewind(story.carried, undo)}); both != *story {
			return &both
		}
	} else if _, isListed := undo.undoes[story.number]; isListed {
		return rewind(story.prev, undo)
	} else if story.restored != nil {
		if back := rewind(story.restored, undo); back != story.restored {
			return back
		}
	}
	return story
}

// A fate is what the story of an item comes to. Its lists have the oldest first.
type fate struct {
	value, want Expiry     // with the selected changes, and without them
	carried     Expiry     // that a move has put on top of them
	taken       []*version // the selected changes
	blockers    []*version // the decisions of others since the first of them
	changes     []*version // by others, and their no-ops since the first selected change
	wanted      []*version // those of the changes that led to want
	otherGroup  *version   // that has given the name of a group to another one since
	isBlocked   bool       // the last decision is a blocker
	isMerged    bool
	passed      bool // an undo has cancelled out with what it reverted
	followed    Verb // which has carried a selected change
}

func (u *Undo) fateOf(v *version) (f fate) {
	switch {
	case v.command == nil:
		return fate{value: v.after.at(u.Now), want: v.after.at(u.Now)}
	case v.carried != nil:
		return merged(u.fateOf(v.carried), u.fateOf(v.prev), v)
	case v.restored == nil:
		f = u.fateOf(v.prev)
	default:
		if f = u.fateOf(v.restored); f.value == v.after.at(u.Now) {
			f.passed = true
			return f
		} else if v.before == v.after { // it has reverted changes from before the selected ones
			v = &version{command: v.command, item: v.item, before: f.value, after: v.after}
		}
	}
	isSelected, isChange := u.selected[v.number], v.before != v.after
	if isSelected {
		f.skip()
	}
	if len(f.taken) > 0 && f.want != Absent && v.item.Kind == Group && v.before < v.after && (!isSelected || v.Verb != Undid && f.otherGroup == nil) {
		f.otherGroup = v
	}
	if !isSelected && v.removal == "" && (isChange || len(f.taken) > 0) {
		f.changes = append(f.changes, v)
	}
	if isChange {
		f.value = v.after.at(u.Now)
	}
	switch {
	case isSelected && len(f.taken) == 0:
		f.want, f.taken = v.before.at(u.Now), []*version{v}
	case isSelected:
		f.taken = append(f.taken, v)
	case len(f.taken) == 0:
		f.want, f.wanted = f.value, f.changes
	default:
		f.blockers, f.isBlocked = append(f.blockers, v), true
	}
	return f
}

func (f *fate) isBack() bool { return f.isBlocked && f.value == f.want && f.otherGroup == nil }

// skip forgets the selected changes if others have reverted them, since another one comes. A move is never forgotten.
func (f *fate) skip() {
	if f.isBack() && !slices.ContainsFunc(f.taken, func(v *version) bool { return v.moves != nil }) {
		f.taken, f.blockers, f.carried = nil, nil, Absent
	}
	f.want, f.isBlocked = max(f.want, f.carried), false
}

// merged joins two fates. An unselected item that was carried onto a selected one is a later change of that.
func merged(carried, found fate, move *version) fate {
	isOverridden := len(found.taken) > 0 && len(carried.taken) == 0 && carried.value != Absent && !found.isBack()
	if len(found.taken) > 0 && len(carried.taken) > 0 {
		found.skip()
		carried.skip()
	}
	f := fate{
		value: max(carried.value, found.value), want: max(carried.want, found.want), carried: max(carried.carried, found.carried),
		taken: slices.Concat(found.taken, carried.taken), blockers: slices.Concat(found.blockers, carried.blockers),
		changes: slices.Concat(found.changes, carried.changes), wanted: slices.Concat(found.wanted, carried.wanted),
		isBlocked: found.isBlocked || carried.isBlocked || isOverridden, isMerged: true, passed: found.passed || carried.passed,
	}
	if len(carried.taken) > 0 {
		f.followed = move.Verb
	}
	if isOverridden {
		f.want, f.carried, f.blockers = found.want, max(f.carried, carried.value), append(f.blockers, move)
	}
	return f
}
