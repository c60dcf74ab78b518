package project

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/packed"
)

// A Joining validates the new members of one group.
type Joining struct {
	draft  *Draft
	group  string
	search MembershipSearch
	// byScope says that memberships and nesting are limited per scope. Otherwise they are limited across the project.
	byScope bool
	scope   string
	above   []string // the groups that contain the group, in order; with byScope, those in its scope
	levels  int      // their depth, counting the group itself; 0 until they are needed
}

// Joining begins to validate the new members of a group.
func (d *Draft) Joining(group string, level uint32) (*Joining, *Error) {
	j := &Joining{draft: d, group: group, search: MembershipSearch{Left: base.MaxSearched}, byScope: level >= base.LevelOfTenantLimits}
	if !j.byScope {
		return j, j.findAbove()
	}
	j.scope = d.ScopeOf(group)
	j.search.follows = func(other string) bool { return d.ScopeOf(other) == j.scope }
	return j, nil
}

func (j *Joining) findAbove() (err *Error) {
	if j.levels == 0 {
		j.above, j.levels, err = j.search.Reach(j.group, j.counted)
	}
	return err
}

// counted yields the groups of a member that count towards the same limits as the group.
func (j *Joining) counted(member string) iter.Seq[string] {
	d := j.draft
	if !j.byScope || !d.UsesScopes() || d.isDeletedGroup(member) {
		return d.GroupsOf(member, "")
	}
	return base.Where(d.groups.memberships.In(member, j.scope), func(group string) bool { return !d.isDeletedGroup(group) })
}

// Admit fails if a member is in too many groups or, if it is a group itself, would form a cycle or nest too deeply.
func (j *Joining) Admit(member string) *Error {
	d := j.draft
	// Scopes only narrow along a chain of memberships, so a cycle lies within one.
	isNested := IsGroup(member) && (!j.byScope || d.ScopeOf(member) == j.scope)
	if isNested {
		if err := j.findAbove(); err != nil {
			return err
		}
		if _, isAbove := slices.BinarySearch(j.above, member); isAbove || member == j.group {
			return base.GroupInItself.With(member, j.group)
		}
	}
	if err := j.requireRoom(member); err != nil || !IsGroup(member) {
		return err
	}
	if d.isDeletedGroup(member) {
		return base.GroupBeingDeleted.With(member)
	}
	if _, ok := d.Group(member); !ok {
		return base.GroupNotFound.With(member)
	}
	if !isNested {
		return nil
	}
	_, below, err := j.search.Reach(member, d.groupsIn)
	if err == nil && j.levels+below > base.MaxGroupDepth {
		err = base.GroupTooDeep.With(member, j.group, j.levels+below, base.MaxGroupDepth)
	}
	return err
}

func (j *Joining) requireRoom(member string) *Error {
	count := 0
	for range j.counted(member) {
		if count++; count == base.MaxMemberships {
			break
		}
	}
	switch {
	case count < base.MaxMemberships:
	case j.scope != "":
		return base.TooManyMembershipsInScope.With(member, count, j.scope)
	case j.byScope && j.draft.UsesScopes():
		return base.TooManyUnscopedMemberships.With(member, count)
	default:
		return base.TooManyMemberships.With(member, count)
	}
	if j.byScope {
		return nil
	}
	if j.search.Left -= count; j.search.Left < 0 {
		return base.TooManyNested.With(member, base.MaxSearched)
	}
	return nil
}

// Gained returns the grants that a new member gets: those of the group and of all groups that contain it.
func (j *Joining) Gained() CombinedGrants {
	d, above := j.draft, j.above
	if j.byScope { // a support group is in the teams of every tenant, so too many is no error
		var err *Error
		search := MembershipSearch{Left: base.MaxSearched, mostEach: base.MaxInspected}
		if above, _, err = search.Reach(j.group, func(group string) iter.Seq[string] { return d.GroupsOf(group, "") }); err != nil {
			return CombinedGrants{More: true}
		}
	}
	return d.CombinedGrants(append(above, j.group))
}

// A MembershipSearch limits how many memberships one command examines.
type MembershipSearch struct {
	Left     int
	mostEach int                     // of one group, unless it is 0
	follows  func(group string) bool // nil follows all
}

// Reach returns all groups that are transitively reachable through next, and the number of groups on the longest path.
func (s *MembershipSearch) Reach(from string, next func(string) iter.Seq[string]) (names []string, levels int, err *Error) {
	for level := []string{from}; len(level) > 0; levels++ {
		var further []string
		for _, name := range level {
			first := s.Left
			for other := range next(name) {
				if s.Left--; s.Left < 0 || s.mostEach > 0 && first-s.Left > s.mostEach {
					return nil, 0, base.TooManyNested.With(from, base.MaxSearched)
				}
				if s.follows == nil || s.follows(other) {
					further = append(further, other)
				}
			}
		}
		slices.Sort(further)
		level = slices.Compact(further)
		names = append(names, level...)
	}
	slices.Sort(names)
	return slices.Compact(names), levels, nil
}

// CombinedGrants are the union of the grants of some principals.
type CombinedGrants struct {
	Patterns []string
	Numbers  []number
	More     bool // whether there were more than MaxInspected
}

// CombinedGrants returns the union of the grants of some principals.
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

// GrantsReaching returns the grants of a principal, of its groups and of everyone.
func (d *Draft) GrantsReaching(o *OrganisationDraft, principal string) CombinedGrants {
	holders := d.HoldersFor(o, principal, "/", &MembershipSearch{Left: base.MaxSearched})
	if holders == nil {
		return CombinedGrants{More: true}
	}
	return d.CombinedGrants(holders)
}

// HoldersFor returns the groups of a principal, the principal and everyone, or nil if there are too many. It omits the groups whose scope is
// neither above a canonical URI, nor on or below it.
func (d *Draft) HoldersFor(o *OrganisationDraft, principal, uri string, search *MembershipSearch) []string {
	area := d.areaOf(nil, uri)
	isNear := func(group string) bool {
		return IsWithinScope(d.ScopeOf(group), uri) || IsWithinScope(uri, d.ScopeOf(group))
	}
	holders, _, err := search.Reach(principal, func(member string) iter.Seq[string] { return base.Where(d.groupsNear(member, area), isNear) })
	if err != nil {
		return nil
	}
	if provider := o.providers.Of(principal); provider != nil && provider.SCIMKey != (ID{}) {
		holders = slices.AppendSeq(holders, provider.Related(principal, ""))
	} else if provider != nil { // a token can name any of the provider's groups
		groups, _ := base.Take(base.WithPrefix(new(d.Builder.Index()), provider.Group("")), base.MaxInspected+1)
		if len(groups) > base.MaxInspected {
			return nil
		}
		holders = append(holders, groups...)
	}
	return append(holders, principal, base.Everyone)
}

// A memberFilter selects the groups whose members one read can see.
type memberFilter struct {
	isShown     func(group string) bool
	keepsAccess bool // hidden groups still give their members access
}

// WithMembersOf returns the project as it would be if only some groups had members. It is for lists, never for checks.
func (p *Project) WithMembersOf(isShown func(group string) bool) *Project {
	return p.withFilter(&memberFilter{isShown: isShown})
}

// KeepingAccess lets the groups that WithMembersOf has emptied give access again. Their members still cannot be listed.
func (p *Project) KeepingAccess() *Project {
	if p.members == nil {
		return p
	}
	return p.withFilter(&memberFilter{isShown: p.members.isShown, keepsAccess: true})
}

func (p *Project) withFilter(f *memberFilter) *Project {
	read := *p
	read.members = f
	return &read
}

// HidesMembers reports whether WithMembersOf has left out the members of a group.
func (p *Project) HidesMembers(group string) bool {
	return p.members != nil && !p.members.isShown(group)
}

func (p *Project) hidesMemberships() bool { return p.members != nil && !p.members.keepsAccess }
