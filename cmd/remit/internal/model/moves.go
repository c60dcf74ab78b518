package model

import "slices"

type move struct{ from, to string }

// blockedMoves returns the selected commands with a move that cannot be undone. Its inverse carries back only what it carried, so a later
// change at either end would be left behind, or fall on the wrong resource.
func (u *Undo) blockedMoves(walks map[Item]*walk) (blocked []*command) {
	for _, c := range u.window {
		if u.selected[c.number] && slices.ContainsFunc(c.moves, func(m move) bool { return u.isBlocked(c, m, walks) }) {
			blocked = append(blocked, c)
		}
	}
	return blocked
}

func (u *Undo) isBlocked(c *command, m move, walks map[Item]*walk) bool {
	isBlocked := slices.ContainsFunc(u.window, func(later *command) bool {
		overlaps := func(path string) bool { return Overlap(path, m.from) || Overlap(path, m.to) }
		return later.number > c.number && u.stands(later) &&
			(later.Verb == RemovedResource && overlaps(later.From) || later.Verb == Moved && (overlaps(later.From) || overlaps(later.To)))
	})
	isPending := false
	for i, w := range walks {
		isBlocked = isBlocked || m.concerns(i) && slices.ContainsFunc(w.standing, func(v *version) bool {
			return v.removal == "" && v.number > c.number && (v.before != v.after || len(w.taken) > 0)
		})
		n, e := slices.IndexFunc(w.taken, func(v *version) bool { return v.command == c && m.concerns(v.item) }), u.editOf(i)
		if n < 0 {
			continue
		}
		isPending = isPending || e != nil && e.have != e.want
		// An undo can have taken the item back further, together with a change from before the move.
		isBlocked = isBlocked || e != nil && e.stays || n == 0 && w.taken[0].item == i && w.taken[0].after.at(u.Now) != u.now[i]
	}
	return isBlocked && isPending
}

// concerns reports whether an item is at an end of a move, or is a closed resource that the move has entered or left.
func (m move) concerns(i Item) bool {
	isAt := func(path string) bool { return Below(path, m.from) || Below(path, m.to) }
	return isAt(i.Path) || i.Kind == Link && isAt(i.What) || i.Kind == Closed && Below(m.from, i.Path) != Below(m.to, i.Path)
}
