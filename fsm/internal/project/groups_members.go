package project

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/packed"
)

// MayJoin fails if the member is in too many groups, or if it is a group itself and would be its own member or too deep.
// Above the group are others, in so many levels with the group.
func (d *Draft) MayJoin(search *MembershipSearch, member, group string, above []string, levels int) *Error {
	if member == group || slices.Contains(above, member) {
		return base.GroupInItself.With(member, group)
	}
	count := 0
	for range d.GroupsOf(member, "") {
		if count++; count == base.MaxMemberships {
			return base.TooManyMemberships.With(member, count)
		}
	}
	if search.Left -= count; search.Left < 0 {
		return base.TooManyNested.With(member, base.MaxSearched)
	}
	if !IsGroup(member) {
		return nil
	}
	if d.isDeletedGroup(member) {
		return base.GroupBeingDeleted.With(member)
	}
	if _, ok := d.Group(member); !ok {
		return base.GroupNotFound.With(member)
	}
	_, below, err := search.Reach(member, d.groupsIn)
	if err == nil && levels+below > base.MaxGroupDepth {
		err = base.GroupTooDeep.With(member, group, levels+below, base.MaxGroupDepth)
	}
	return err
}

// A MembershipSearch has a limit for all that one command looks at.
type MembershipSearch struct{ Left int }

// Reach returns all groups that next leads to, from a group on and again from each of them. The levels are how many
// groups the longest way has.
func (s *MembershipSearch) Reach(from string, next func(string) iter.Seq[string]) (names []string, levels int, err *Error) {
	for level := []string{from}; len(level) > 0; levels++ {
		var further []string
		for _, name := range level {
			for other := range next(name) {
				if s.Left--; s.Left < 0 {
					return nil, 0, base.TooManyNested.With(from, base.MaxSearched)
				}
				further = append(further, other)
			}
		}
		slices.Sort(further)
		level = slices.Compact(further)
		names = append(names, level...)
	}
	slices.Sort(names)
	return slices.Compact(names), levels, nil
}

// CombinedGrants are what some principals were granted together.
type CombinedGrants struct {
	Patterns []string
	Numbers  []number
	More     bool // than MaxInspected
}

func (d *Draft) CombinedGrants(principals []string) (g CombinedGrants) {
	inspected := 0
	for _, principal := range principals {
		for pattern, value := range d.Builder.Held(principal) {
			all := packed.Set(value).Numbers()
			if inspected += 1 + len(all); inspected > base.MaxInspected {
				g.More = true
				return g
			}
			g.Patterns, g.Numbers = append(g.Patterns, pattern), append(g.Numbers, all...)
		}
	}
	slices.Sort(g.Numbers)
	g.Numbers = slices.Compact(g.Numbers)
	return g
}
