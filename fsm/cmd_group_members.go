package fsm

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

func (c *AddMembers) apply(b *batch) Result {
	o, p, members, err := b.members(c.Scope, c.Group, c.Members)
	if err != nil {
		return failed(err)
	}
	for _, member := range members {
		if err := o.requireSpelling(member); err != nil {
			return failed(err)
		}
	}
	if err := p.requireMembersInScope(c.Group, members); err != nil {
		return failed(err)
	}
	search := membershipSearch{left: maxSearched}
	above, levels, err := search.reach(c.Group, func(group string) iter.Seq[string] { return p.GroupsOf(group, "") })
	if err != nil {
		return failed(err)
	}
	var longer []string // who is a member already, and stays one for longer now
	members = slices.DeleteFunc(members, func(member string) bool {
		_, exists := p.Memberships().Get(member, c.Group)
		if exists = exists && !p.isDeletedGroup(member); exists && isLater(b.until, p.expiries.of(membershipExpiry(member, c.Group))) {
			longer = append(longer, member)
		} else if exists {
			b.noOp(p.ID, Record{Type: TypeMembership, Who: member, On: c.Group})
		}
		return exists
	})
	if len(members)+len(longer) == 0 {
		return Result{}
	}
	next := p.Memberships().Build()
	var growth Usage
	var expiryBytes int64 // of new expiries
	for _, member := range members {
		if _, err := b.validKeyOf(o.ID, member); err != nil {
			return failed(err)
		}
		if err := p.mayJoin(&search, member, c.Group, above, levels); err != nil {
			return failed(err)
		}
		growth.Grants++
		growth.Bytes += next.GrowthBy(p.estimate, member, c.Group, "")
		if b.until != 0 {
			expiryBytes += membershipExpiry(member, c.Group).bytes()
		}
		next.Put(member, c.Group, "")
	}
	growth.Bytes += p.expiries.growth(expiryBytes)
	gained := p.combinedGrants(append(above, c.Group))
	if err := firstOf(b.mayGive(o, p, c.Group, slices.Concat(members, longer), gained), b.checkQuotas(o, growth)); err != nil {
		return failed(err)
	}
	escalates := b.escalates(p, gained.numbers) || gained.more && p.SensitiveCount() > 0
	p.setMemberships(next)
	for _, member := range members {
		p.setExpiry(membershipExpiry(member, c.Group), b.until)
		b.changed(Change{
			Action: Granted, Type: TypeMembership, Scope: c.Scope, Content: Content{Name: c.Group, Until: b.until}, Grant: Grant{Principal: member}, Escalation: escalates,
		})
	}
	for _, member := range longer {
		b.changeMembershipExpiry(c.Scope, p, member, c.Group, escalates)
	}
	return Result{}
}

func (c *RemoveMembers) apply(b *batch) Result {
	_, p, members, err := b.members(c.Scope, c.Group, c.Members)
	if err != nil {
		return failed(err)
	}
	next := p.Memberships().Build()
	for _, member := range members {
		switch _, exists := next.Get(member, c.Group); {
		case exists && b.until == 0:
			b.removeMember(c.Scope, p, next, member, c.Group)
		case exists && isLater(p.expiries.of(membershipExpiry(member, c.Group)), b.until):
			b.changeMembershipExpiry(c.Scope, p, member, c.Group, false)
		default:
			b.noOp(p.ID, Record{Type: TypeMembership, Who: member, On: c.Group})
		}
	}
	p.setMemberships(next)
	return Result{}
}

// removeMember removes a member from a group. What is left of a deleted group was reported with its deletion.
func (b *batch) removeMember(scope Scope, p *projectDraft, memberships *index.Builder, member, group string) {
	e := membershipExpiry(member, group)
	if !p.isDeletedGroup(group) && !p.isDeletedGroup(member) {
		b.changed(Change{
			Action: Revoked, Type: TypeMembership, Scope: scope, Content: Content{Name: group, Until: p.expiries.of(e)}, Grant: Grant{Principal: member},
		})
	}
	memberships.Delete(member, group)
	p.setExpiry(e, 0)
}

// changeMembershipExpiry gives a membership another expiry.
func (b *batch) changeMembershipExpiry(scope Scope, p *projectDraft, member, group string, escalates bool) {
	e := membershipExpiry(member, group)
	b.changed(Change{
		Action: Updated, Type: TypeMembership, Scope: scope, Grant: Grant{Principal: member},
		Content: Content{Name: group, Until: b.until}, Before: Content{Name: group, Until: p.expiries.of(e)}, Escalation: escalates,
	})
	p.setExpiry(e, b.until)
}

// members validates what AddMembers and RemoveMembers have in common. It returns each member once.
func (b *batch) members(scope Scope, group string, members []string) (*organisationDraft, *projectDraft, []string, *Error) {
	o, p, err := b.groupProject(scope, group)
	if err != nil {
		return nil, nil, nil, err
	}
	if _, ok := p.Group(group); !ok {
		return nil, nil, nil, groupNotFound.with(group)
	}
	if len(members) == 0 || len(members) > MaxCallMembers {
		return nil, nil, nil, membersNotNamed.with(len(members), MaxCallMembers)
	}
	for _, member := range members {
		if err := ValidatePrincipal(member, b.state.Level); err != nil {
			return nil, nil, nil, err
		}
		if IsGroup(member) && o.IsOfProvider(member) {
			return nil, nil, nil, groupOfProviderNested.with(member)
		}
	}
	return o, p, slices.Compact(slices.Sorted(slices.Values(members))), nil
}

// mayJoin fails if the member is in too many groups, or if it is a group itself and would be its own member or too deep.
// Above the group are others, in so many levels with the group.
func (d *projectDraft) mayJoin(search *membershipSearch, member, group string, above []string, levels int) *Error {
	if member == group || slices.Contains(above, member) {
		return groupInItself.with(member, group)
	}
	count := 0
	for range d.GroupsOf(member, "") {
		if count++; count == MaxMemberships {
			return tooManyMemberships.with(member, count)
		}
	}
	if search.left -= count; search.left < 0 {
		return tooManyNested.with(member, maxSearched)
	}
	if !IsGroup(member) {
		return nil
	}
	if d.isDeletedGroup(member) {
		return groupBeingDeleted.with(member)
	}
	if _, ok := d.Group(member); !ok {
		return groupNotFound.with(member)
	}
	_, below, err := search.reach(member, d.groupsIn)
	if err == nil && levels+below > MaxGroupDepth {
		err = groupTooDeep.with(member, group, levels+below, MaxGroupDepth)
	}
	return err
}

// A membershipSearch has a limit for all that one command looks at.
type membershipSearch struct{ left int }

// reach returns all groups that next leads to, from a group on and again from each of them. The levels are how many
// groups the longest way has.
func (s *membershipSearch) reach(from string, next func(string) iter.Seq[string]) (names []string, levels int, err *Error) {
	for level := []string{from}; len(level) > 0; levels++ {
		var further []string
		for _, name := range level {
			for other := range next(name) {
				if s.left--; s.left < 0 {
					return nil, 0, tooManyNested.with(from, maxSearched)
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

// grants are what some principals were granted together.
type grants struct {
	patterns []string
	numbers  []number
	more     bool // than maxInspected
}

func (d *projectDraft) combinedGrants(principals []string) (g grants) {
	inspected := 0
	for _, principal := range principals {
		for pattern, value := range d.builder.Held(principal) {
			all := packed.Set(value).Numbers()
			if inspected += 1 + len(all); inspected > maxInspected {
				g.more = true
				return g
			}
			g.patterns, g.numbers = append(g.patterns, pattern), append(g.numbers, all...)
		}
	}
	slices.Sort(g.numbers)
	g.numbers = slices.Compact(g.numbers)
	return g
}

// mayRevoke fails unless the caller may revoke all that a group has. The denial names a resource only to a caller who may list the
// group's grants.
func (b *batch) mayRevoke(o *organisationDraft, p *projectDraft, group string) *Error {
	const revoke = "principal.assignment.delete"
	what := p.combinedGrants([]string{group})
	if what.more {
		return b.requireOn(revoke, o, p, p.reachOf(group))
	}
	for _, pattern := range what.patterns {
		if err := b.requireOn(revoke, o, p, pattern); err != nil {
			if !b.mayRead("principal.assignment.list", p.groupURI(o.ID, "principal", group)) {
				return Denied(revoke, resourceURI(o, p, p.reachOf(group)))
			}
			return err
		}
	}
	return nil
}

// resourceURI is where the admin permissions on a resource of a project are granted.
func resourceURI(o *organisationDraft, p *projectDraft, pattern string) string {
	return p.resourceURI(o.ID, pattern)
}

// mayGive fails unless the caller may grant all of this to the principals: to add a member to a group is to grant.
func (b *batch) mayGive(o *organisationDraft, p *projectDraft, group string, principals []string, what grants) *Error {
	const grant = "principal.assignment.create"
	if scope := p.ScopeOfPrincipal(group); scope != "" && b.requireOn(grant, o, p, scope) == nil {
		principals = nil // whatever the group has or will have is in its scope
	}
	for _, principal := range principals {
		to := ManagementURI(o.ID, "principal", principal)
		err := b.require(grant, to)
		if err == nil {
			continue
		}
		if what.more || len(what.patterns) == 0 {
			return err
		}
		// Who may grant on a resource may grant there to everybody.
		for _, pattern := range what.patterns {
			if b.require(grant, resourceURI(o, p, pattern)) != nil {
				return err
			}
		}
		break // the others need no more than this
	}
	if what.more {
		return b.mayNameAny(o, p, p.reachOf(group))
	}
	return b.mayName(o, p, what.numbers)
}

// mayName fails unless the caller may read all of these permissions and roles, as it has to if it grants them. A denial does not say
// which one it is: the caller may not know what others have.
func (b *batch) mayName(o *organisationDraft, p *projectDraft, numbers []number) *Error {
	all := [2]*Error{b.require("permission.get", ManagementURI(o.ID, "permission")), b.require("role.get", ManagementURI(o.ID, "role"))}
	for _, n := range numbers {
		if permission, ok := p.permissions.byNumber(n); ok && all[0] != nil && b.require("permission.get", ManagementURI(o.ID, "permission", permission.Name)) != nil {
			return all[0]
		}
		role, ok := p.roles.byNumber(n)
		switch isScoped := ok && p.ScopeOf(role.Name) != ""; {
		case !ok || !isScoped && all[1] == nil || b.require("role.get", p.roleURI(o.ID, role)) == nil:
		case isScoped:
			return Denied("role.get", resourceURI(o, p, "/"))
		default:
			return all[1]
		}
	}
	return nil
}
