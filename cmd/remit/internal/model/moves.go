package model

import (
	"maps"
	"slices"
)

type move struct{ from, to string }

// blockedMoves returns the selected commands with a move that cannot be undone. Its inverse carries back only what it carried, so a later
// change at either end would be left behind, or fall on the wrong resource.
func (u *Undo) blockedMoves(walks map[Item]*walk) (blocked []*command) {
	for _, c := range u.commands {
		if u.selected[c.number] && slices.ContainsFunc(c.moves, func(m move) bool { return u.isBlocked(c, m, walks) }) {
			blocked = append(blocked, c)
		}
	}
	return blocked
}

func (u *Undo) isBlocked(c *command, m move, walks map[Item]*walk) bool {
	isBlocked := slices.ContainsFunc(u.commands, func(later *command) bool {
		overlaps := func(path string) bool { return Overlap(path, m.from) || Overlap(path, m.to) }
		return later.number > c.number && u.stands(later) &&
			(later.Verb == RemovedResource && overlaps(later.From) || later.Verb == Moved && (overlaps(later.From) || overlaps(later.To)))
	})
	isPending := false
	check := func(i Item, w *walk, have Expiry) {
		isBlocked = isBlocked || m.concerns(i) && slices.ContainsFunc(slices.Concat(w.standing, w.undos), func(v *version) bool {
			_, isOwn := v.undoes[c.number]
			cancelsOut := v.restored != nil && (v.reverted > c.number || u.isAttempt(v))
			return v.removal == "" && v.number > c.number && (v.before != v.after || len(w.taken) > 0) && !isOwn && !cancelsOut
		})
		if have != w.want && slices.ContainsFunc(w.taken, func(v *version) bool { return v.command == c && m.concerns(v.item) }) {
			isPending, isBlocked = true, isBlocked || len(w.blockers) > 0
		}
	}
	for i, w := range walks {
		check(i, w, u.now[i])
		story, have := u.stories[i], u.now[i]
		for ; story.prev != nil && u.isAttempt(story); story = story.prev {
			have = story.before.at(u.Now)
		}
		check(i, u.decide(story, have), have) // a second attempt comes to the same conclusion as the first
	}
	return isBlocked && isPending && u.undoneBy[c.number] == 0
}

// isAttempt reports whether an undo has made a version that reverted only selected commands.
func (u *Undo) isAttempt(v *version) bool {
	return v.command != nil && v.Verb == Undid && !u.asked[v.number] &&
		!slices.ContainsFunc(slices.Collect(maps.Keys(v.undoes)), func(number int) bool { return !u.asked[number] })
}

// concerns reports whether an item is at an end of a move, or is a closed resource that the move has entered or left.
func (m move) concerns(i Item) bool {
	isAt := func(path string) bool { return Below(path, m.from) || Below(path, m.to) }
	return isAt(i.Path) || i.Kind == Link && isAt(i.What) || i.Kind == Closed && Below(m.from, i.Path) != Below(m.to, i.Path)
}
