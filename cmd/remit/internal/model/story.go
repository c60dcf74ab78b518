package model

import "slices"

// A version is a value of an item, and the command that decided on it. The versions before it are the item's story.
type version struct {
	*command      // nil if the version only notes a value
	item          Item
	before, after Expiry
	prev          *version
	carried       *version // the story that a move or a rename has brought here. prev is what it found
	restored      *version // where an undo has gone back to. What lies between does not count any more
	reverted      int      // the oldest command that it has taken back
	removal       Outcome  // set if the command has removed what the item belongs to
}

// noted returns a story that ends with a value.
func noted(story *version, value Expiry) *version {
	if story != nil && story.after == value {
		return story
	}
	return &version{after: value, prev: story}
}

func merged(move *command, carried, found *version) *version {
	return &version{command: move, after: max(carried.after, found.after), prev: found, carried: carried}
}

// stands reports whether a command is neither undone nor about to be.
func (u *Undo) stands(c *command) bool { return !u.selected[c.number] && u.undoneBy[c.number] == 0 }

// findUndone finds the commands that an undo has reverted completely, unless some of that undo is undone in turn, or about to be.
func (u *Undo) findUndone() {
	u.undoneBy, u.listedBy, u.wasUndone = map[int]int{}, map[int]int{}, map[int]bool{}
	reverted := map[int]bool{}
	for _, undo := range slices.Backward(u.commands) {
		for number, completely := range undo.undoes {
			u.wasUndone[number], reverted[number] = u.wasUndone[number] || completely, reverted[number] || u.stands(undo)
			u.listedBy[number] = max(u.listedBy[number], undo.number)
			if completely && u.stands(undo) && !reverted[undo.number] {
				u.undoneBy[number] = undo.number
			}
		}
	}
}

// tellStories returns the story of each item, under the name that it has now.
func (u *Undo) tellStories() map[Item]*version {
	stories := map[Item]*version{}
	for _, c := range u.commands {
		if u.stands(c) && (c.Verb == Moved || c.Verb == Renamed) {
			relocate(stories, c)
		} else {
			for _, i := range c.changed {
				stories[i] = u.decided(&version{command: c, item: i, before: c.before[i], after: c.after[i], prev: stories[i]})
			}
		}
		if !u.stands(c) {
			continue
		}
		for i, story := range stories {
			again := version{command: c, item: i, before: story.after, after: story.after}
			if story.command != c && slices.Contains(c.Names, i) {
				again.prev = story
				story = new(again)
			}
			if story.command != c && c.Verb == Undid { // the changes of the item can have cancelled out, or a merge hid them
				if again.prev = story; u.decided(&again).restored != nil {
					story = new(again)
				}
			}
			if again.prev, again.removal = story, removalOf(i, c); again.removal != "" && (i.Kind != Role || !u.now.Has(i)) { // a role that is back has outlived it
				story = &again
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
}

// relocate takes the stories along with a move or a rename, also those of items that do not exist.
func relocate(stories map[Item]*version, c *command) {
	all := c.before.Add(nil)
	for i := range stories {
		all[i] = Never
	}
	for _, from := range all.Items(Grant, Member, Closed, Stop) {
		to := from.renamed(c.From, c.To)
		if c.Verb == Moved {
			to = from.moved(c.From, c.To)
		}
		if to != from {
			stories[to] = merged(c, noted(stories[from], c.before[from]), noted(stories[to], c.before[to]))
			delete(stories, from)
		}
	}
}

// decided notes where a version has gone back to, if an undo made it.
func (u *Undo) decided(v *version) *version {
	if v.Verb != Undid || u.selected[v.number] {
		return v
	}
	for _, stops := range []bool{false, v.before != v.after} {
		w := walk{Undo: u, earlier: v.command, stops: stops}
		back := w.rewind(v.prev)
		// An undo that wrote nothing must not hide another one that a later undo takes back.
		hides := v.before == v.after && slices.ContainsFunc(w.undos, func(other *version) bool { return u.listedBy[other.number] > v.number })
		if v.restored != nil || hides || !w.takesLatest() || back.after.at(u.Now) != v.after.at(u.Now) {
			continue
		}
		v.restored, v.reverted = noted(back, v.after), w.taken[len(w.taken)-1].number
		for _, between := range slices.Backward(w.blockers) { // they remain as decisions
			v.restored = &version{command: between.command, item: v.item, before: v.after, after: v.after, prev: v.restored, removal: between.removal}
		}
	}
	return v
}

// A walk goes back through a story, and takes the versions that an undo reverts.
type walk struct {
	*Undo
	earlier *command // that undo, or nil for the one that is being decided
	stops   bool     // at the first version that stands

	taken     []*version // the newest first, like the next two
	standing  []*version
	blockers  []*version // the standing ones that came after one that was taken
	want      Expiry     // what it comes to
	rewoundTo int        // the command from before which the item gets its value, if nothing stands in the way
	undos     []*version // that cancel out with what they have reverted
	followed  Verb       // which has carried a version that was taken
}

func (w *walk) selects(v *version) bool {
	if w.earlier == nil {
		return w.selected[v.number]
	}
	_, is := w.earlier.undoes[v.number]
	return is
}

// takesLatest reports whether the latest decision about an item is among those that the walk has taken.
func (w *walk) takesLatest() bool {
	return len(w.taken) > 0 && (len(w.blockers) == 0 || w.blockers[0].number < w.taken[0].number)
}

func (w *walk) isUndone(v *version) bool {
	by := w.undoneBy[v.number]
	return by != 0 && (w.earlier == nil || by < w.earlier.number)
}

// rewind returns the story as it was before the versions that it takes.
func (w *walk) rewind(story *version) *version {
	result, passed := story, len(w.standing)
	for v := story; v != nil; v = v.prev {
		for v.restored != nil && !w.selects(v) && !w.isUndone(v) {
			w.undos, v = append(w.undos, v), v.restored
		}
		switch {
		case v.command == nil:
		case v.carried != nil:
			return w.rewindBoth(v, result, slices.Clone(w.standing[passed:]))
		case v.before == v.after && w.selects(v):
		case w.selects(v):
			w.taken, w.blockers = append(w.taken, v), append(w.blockers, w.standing[passed:]...)
			result, passed = noted(v.prev, v.before), len(w.standing)
		case w.isUndone(v): // by an undo that found it overwritten. It goes with a later one that is undone again
			if n := len(w.taken); n > 0 && w.isUndone(w.taken[n-1]) && passed == len(w.standing) {
				result = noted(v.prev, v.before)
			}
		case w.stops:
			return result
		default:
			w.standing = append(w.standing, v)
		}
	}
	return result
}

// rewindBoth rewinds two stories that have merged. An unselected item that was carried onto a selected one is a later change of that.
func (w *walk) rewindBoth(v, otherwise *version, later []*version) *version {
	none := len(w.taken)
	found := w.rewind(v.prev)
	ofFound := len(w.taken)
	carried := w.rewind(v.carried)
	isOverridden := len(w.taken) == ofFound && carried.after.at(w.Now) != Absent
	if len(w.taken) == none || isOverridden && w.stops {
		w.taken = w.taken[:none]
		return otherwise
	}
	if w.blockers = append(w.blockers, later...); isOverridden {
		if w.blockers = append(w.blockers, v); none == 0 {
			return found
		}
	}
	if len(w.taken) > ofFound {
		w.followed = v.Verb
	}
	return merged(v.command, carried, found)
}

// valueBefore returns what a story says about the time before the command with a number.
func valueBefore(story *version, number int) (value Expiry) {
	value = story.after
	for v := story; v != nil && (v.command == nil || v.number >= number); v = v.prev {
		if v.carried != nil {
			return max(valueBefore(v.carried, number), valueBefore(v.prev, number))
		} else if value = v.before; v.command == nil {
			value = v.after
		}
	}
	return value
}
