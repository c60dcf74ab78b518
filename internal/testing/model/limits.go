package model

import "slices"

// holdBack keeps the edits that would give access whose limit stays lifted.
func (u *Undo) holdBack() {
	for _, e := range slices.SortedStableFunc(slices.Values(u.edits), func(a, b *edit) int { return int(a.phase() - b.phase()) }) {
		if !e.stays && e.have != e.want && u.isHeldBack(e) {
			u.keep(e, HeldBack)
		}
	}
}

// isHeldBack reports whether an edit would give access whose limit stays lifted.
func (u *Undo) isHeldBack(e *edit) bool {
	gives := e.phase() >= linking || e.item.Kind == Role && widens(e.item.What, e.want, e.have) || e.item.Kind == Rules && lifts(e.have, e.want)
	return gives && slices.ContainsFunc(u.edits, func(limit *edit) bool { return limit.stays && (u.limits(limit, e) || u.limitsByRule(limit, e)) })
}

// limits reports whether what one edit would restore may limit the access that another gives.
func (u *Undo) limits(limit, e *edit) bool {
	i, reach := e.item, e.item.Path+e.item.Scope()
	reaches := func(path string) bool { return reach == "" || path == "" || meets(reach, path) }
	switch l := limit.item; {
	case l.Kind == Group:
		return (limit.gives() || limit.isReplaced) && i.uses(l)
	case l.Kind == Stop && limit.gives():
		return u.now.isBlocked(l.Who) || i.Kind == Rules || i.Kind == StopOn && (i.Who == l.Who || i.Who == Everyone) ||
			slices.ContainsFunc(append(u.now.holders(l.Who), Everyone), func(who string) bool { return i.uses(Item{Who: who}) })
	case l.Kind == Closed && limit.gives():
		return slices.ContainsFunc(ancestors(l.Path, u.now.Items(Link), u.now.Items(Closed)), reaches) &&
			(!Below(reach, l.Path) || i.Kind == Link && reach == l.Path || i.Kind == StopOn)
	case l.HasLimits() && limit.gives() && limit.have == Absent && len(u.now.Between(l)) > 0: // another link has taken its place
		return slices.ContainsFunc(ancestors(l.What, u.now.Items(Link), u.now.Items(Closed)), reaches)
	case l.Kind == Role && limit.gives():
		return i.uses(l)
	case l.Kind == Role && limit.want != Absent && widens(l.What, limit.have, limit.want):
		return i.uses(l) || i.Kind != Grant && i.Kind != Role && reaches(l.Scope())
	}
	return false
}

// widens reports whether a role gives something with one value that it does not give with another.
func widens(role string, value, other Expiry) bool {
	a, b := Define(role, value), Define(role, other)
	return value != Absent && (other == Absent || len(a.Permissions) > len(b.Permissions) || a.Limit < b.Limit)
}

// holders returns a principal and its groups.
func (s State) holders(who string) []string {
	all := []string{who}
	for _, m := range s.Items(Member, ProvisionedMember) {
		if m.Who == who {
			all = append(all, s.holders(m.What)...)
		}
	}
	return all
}

// meets reports whether a grant on a pattern counts on a path, or on something below it.
func meets(pattern, path string) bool {
	a, b := segments(pattern), segments(path)
	n := min(len(a), len(b))
	return slices.EqualFunc(a[:n], b[:n], func(a, b string) bool { return a == "*" || a == b })
}
