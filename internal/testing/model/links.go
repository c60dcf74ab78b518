package model

import (
	"math"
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

// HasLimits reports whether an item is a link with a pass or a role.
func (i Item) HasLimits() bool { return i.Pass != "" || i.UpTo != "" }

// Ends returns the link between the same resources that has no limits.
func (i Item) Ends() Item { return Item{Kind: Link, Path: i.Path, What: i.What} }

// Between returns all links that have the ends of one.
func (s State) Between(link Item) []Item {
	return s.Where(func(i Item) bool { return i.Kind == Link && i.Ends() == link.Ends() }).Items()
}

// Unlink is remit resource unlink, which takes all links to a parent.
func (s State) Unlink(link Item) State {
	return s.Without(func(i Item) bool { return i.Kind == Link && i.Ends() == link.Ends() })
}

// MoveLinks is remit resource link --from. Each link keeps its limits and its expiry. It also returns the links at the new parent.
func (s State) MoveLinks(from Item, parent string) (next State, moved []Item) {
	next = s.Unlink(from)
	for _, old := range s.Between(from) {
		l := old
		l.What = parent
		next = next.Add(State{l: s[old]})
		moved = append(moved, l)
	}
	return next, moved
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
	Relimited  Outcome = "undo gives a link its limits back"
	Reparented Outcome = "conflict: the resource has other parents"
	EndIsGone  Outcome = "conflict: an end of the link was moved or removed"
)

// joinLinks makes one edit of all changes to the parents of a resource that gets one back. It stays if others have taken a parent away, or
// have added one beside which this one would be a second, or one with other limits to the same parent.
func (u *Undo) joinLinks() {
	joined := map[string]bool{}
	for _, e := range u.edits {
		if e.item.Kind != Link || !e.gives() || joined[e.item.Path] {
			continue
		}
		oldest := math.MaxInt
		for _, other := range u.edits {
			if other.item.Kind == Link && other.item.Path == e.item.Path && other.gives() {
				oldest = min(oldest, other.reverts[len(other.reverts)-1].number)
			}
		}
		var isStuck, linked, unlinked, isMove, isRelinked bool
		for i, f := range u.fates {
			if i.Kind != Link || i.Path != e.item.Path {
				continue
			}
			since := slices.DeleteFunc(slices.Clone(f.changes), func(v *version) bool { return v.before == v.after || v.number < oldest })
			if n := len(since); n > 0 {
				linked, unlinked = linked || since[n-1].after > since[0].before, unlinked || since[n-1].after < since[0].before
				isRelinked = isRelinked || since[n-1].after > since[0].before && u.regains(i)
			}
			if other := u.editOf(i); other != nil && other.stays {
				isStuck = true
			} else if other != nil && other != e && other.have != other.want {
				e.with, isMove = append(e.with, other), isMove || other.want == Absent
			}
		}
		joined[e.item.Path] = true
		if isStuck || isRelinked || unlinked || linked && !isMove {
			u.keep(e, Reparented)
		}
	}
}

// regains reports whether the undo gives back a link that has the ends of one.
func (u *Undo) regains(link Item) bool {
	return slices.ContainsFunc(u.edits, func(e *edit) bool { return e.item.Kind == Link && e.item.Ends() == link.Ends() && e.gives() })
}

// limitedLinks returns the links with limits that exist, or that the selected commands have changed.
func (u *Undo) limitedLinks() []Item {
	links := u.now.Where(Item.HasLimits).Items()
	for _, e := range u.edits {
		if e.item.HasLimits() {
			links = append(links, e.item)
		}
	}
	return links
}

// linkPasses returns the passes of those links.
func (u *Undo) linkPasses() (passes []string) {
	for _, l := range u.limitedLinks() {
		if l.Pass != "" {
			passes = append(passes, l.Pass)
		}
	}
	return passes
}

// decidesOnLinks reports whether a role limits a link, or gives a pass.
func (u *Undo) decidesOnLinks(role string) bool {
	given := u.permissionsOf(role, Absent)
	return len(given) > 0 && slices.ContainsFunc(u.limitedLinks(), func(l Item) bool {
		return l.UpTo == role || slices.Contains(given, l.Pass)
	})
}
