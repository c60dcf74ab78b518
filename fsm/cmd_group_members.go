package fsm

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/membership"
	"github.com/remit-io/remit/fsm/internal/project"
)

func (c *AddMembers) apply(b *batch) Result {
	o, p, members, err := b.members(c.Scope, c.Group, c.Members)
	if err != nil {
		return failed(err)
	}
	for _, member := range members {
		if err := project.RequireSpelling(&o.Organisation, member); err != nil {
			return failed(err)
		}
	}
	if err := p.RequireMembersInScope(c.Group, members); err != nil {
		return failed(err)
	}
	if err := b.mayEditMembers(p, c.Group, members, writing); err != nil {
		return failed(err)
	}
	joining, err := p.Joining(c.Group, b.state.Level)
	if err != nil {
		return failed(err)
	}
	var longer []string // who is a member already, and stays one for longer now
	members = slices.DeleteFunc(members, func(member string) bool {
		_, exists := p.Memberships().Get(member, c.Group)
		if exists = exists && !p.IsDeletedGroup(member); exists && project.IsLater(b.until, p.Expiries().Of(project.MembershipExpiry(member, c.Group))) {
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
		if err := joining.Admit(member); err != nil {
			return failed(err)
		}
		growth.Grants++
		growth.Bytes += next.GrowthBy(p.Estimate, member, c.Group, "")
		if b.until != 0 {
			expiryBytes += project.MembershipExpiry(member, c.Group).Bytes()
		}
		next.Put(member, c.Group, "")
	}
	growth.Bytes += p.Expiries().Growth(expiryBytes)
	gained := joining.Gained()
	if err := base.FirstOf(b.mayGive(o, p, c.Group, slices.Concat(members, longer), gained), b.checkQuotas(o, growth)); err != nil {
		return failed(err)
	}
	escalates := b.escalates(p, gained.Numbers) || gained.More && p.SensitiveCount() > 0
	p.SetMemberships(next)
	for _, member := range members {
		p.SetExpiry(project.MembershipExpiry(member, c.Group), b.until)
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
	if err := b.mayEditMembers(p, c.Group, members, removing); err != nil {
		return failed(err)
	}
	next := p.Memberships().Build()
	for _, member := range members {
		switch _, exists := next.Get(member, c.Group); {
		case exists && b.until == 0:
			b.removeMember(c.Scope, p, next, member, c.Group)
		case exists && project.IsLater(p.Expiries().Of(project.MembershipExpiry(member, c.Group)), b.until):
			b.changeMembershipExpiry(c.Scope, p, member, c.Group, false)
		default:
			b.noOp(p.ID, Record{Type: TypeMembership, Who: member, On: c.Group})
			b.requested(p, Change{Type: TypeMembership, Content: Content{Name: c.Group}, Grant: Grant{Principal: member}})
		}
	}
	p.SetMemberships(next)
	return Result{}
}

// removeMember removes a member from a group. What is left of a deleted group was reported with its deletion.
func (b *batch) removeMember(scope Scope, p *project.Draft, memberships *membership.Builder, member, group string) {
	e := project.MembershipExpiry(member, group)
	if !p.IsDeletedGroup(group) && !p.IsDeletedGroup(member) {
		b.changed(Change{
			Action: Revoked, Type: TypeMembership, Scope: scope, Content: Content{Name: group, Until: p.Expiries().Of(e)}, Grant: Grant{Principal: member},
		})
	}
	memberships.Delete(member, group)
	p.SetExpiry(e, 0)
}

// changeMembershipExpiry gives a membership another expiry.
func (b *batch) changeMembershipExpiry(scope Scope, p *project.Draft, member, group string, escalates bool) {
	e := project.MembershipExpiry(member, group)
	b.changed(Change{
		Action: Updated, Type: TypeMembership, Scope: scope, Grant: Grant{Principal: member},
		Content: Content{Name: group, Until: b.until}, Before: Content{Name: group, Until: p.Expiries().Of(e)}, Escalation: escalates,
	})
	p.SetExpiry(e, b.until)
}

// members validates what AddMembers and RemoveMembers have in common. It returns each member once.
func (b *batch) members(scope Scope, group string, members []string) (*project.OrganisationDraft, *project.Draft, []string, *Error) {
	o, p, err := b.groupProject(scope, group)
	if err != nil {
		return nil, nil, nil, err
	}
	if _, ok := p.Group(group); !ok {
		return nil, nil, nil, base.GroupNotFound.With(group)
	}
	if len(members) == 0 || len(members) > MaxCallMembers {
		return nil, nil, nil, base.MembersNotNamed.With(len(members), MaxCallMembers)
	}
	for _, member := range members {
		if err := ValidatePrincipal(member, b.state.Level); err != nil {
			return nil, nil, nil, err
		}
		if IsGroup(member) && o.IsOfProvider(member) {
			return nil, nil, nil, base.GroupOfProviderNested.With(member)
		}
	}
	return o, p, slices.Compact(slices.Sorted(slices.Values(members))), nil
}

// mayRevoke fails unless the caller may revoke all that a group has. The denial names a resource only to a caller who may list the
// group's grants.
func (b *batch) mayRevoke(o *project.OrganisationDraft, p *project.Draft, group string) *Error {
	const revoke = "principal.assignment.delete"
	what := p.CombinedGrants([]string{group})
	if what.More {
		return b.requireOn(revoke, o, p, p.ReachOf(group))
	}
	for _, pattern := range what.Patterns {
		if err := b.requireOn(revoke, o, p, pattern); err != nil {
			if !b.mayRead("principal.assignment.list", p.GroupURI(o.ID, "principal", group)) {
				return Denied(revoke, p.ResourceURI(o.ID, p.ReachOf(group)))
			}
			return err
		}
	}
	return nil
}

// mayGive fails unless the caller may grant all of this to the principals: to add a member to a group is to grant.
func (b *batch) mayGive(o *project.OrganisationDraft, p *project.Draft, group string, principals []string, what project.CombinedGrants) *Error {
	const grant = "principal.assignment.create"
	if scope := p.ScopeOfPrincipal(group); scope != "" && b.requireOn(grant, o, p, scope) == nil {
		principals = nil // whatever the group has or will have is in its scope
	}
	for _, principal := range principals {
		if err := b.require(grant, ManagementURI(o.ID, "principal", principal)); err != nil {
			// A caller who may grant on a resource may grant there to any principal.
			isDenied := func(pattern string) bool { return b.requireOn(grant, o, p, pattern) != nil }
			if what.More || len(what.Patterns) == 0 || slices.ContainsFunc(what.Patterns, isDenied) {
				return err
			}
			break // the others need no more than this
		}
	}
	withheld := b.mayHandOutAll(p, func() project.CombinedGrants { return what })
	if what.More {
		return base.FirstOf(b.mayNameAny(o, p, p.ReachOf(group)), withheld)
	}
	return base.FirstOf(b.mayName(o, p, what.Numbers), withheld)
}

// mayName fails unless the caller may read all of these permissions and roles, as it has to if it grants them. A denial does not say
// which one it is: the caller may not know what others have.
func (b *batch) mayName(o *project.OrganisationDraft, p *project.Draft, numbers []number) *Error {
	all := [2]*Error{b.require("permission.get", ManagementURI(o.ID, "permission")), b.require("role.get", ManagementURI(o.ID, "role"))}
	for _, n := range numbers {
		permission, ok := p.PermissionTable().ByNumber(n)
		if ok && all[0] != nil && b.require("permission.get", ManagementURI(o.ID, "permission", permission.Name)) != nil {
			return all[0]
		}
		role, ok := p.RoleTable().ByNumber(n)
		switch isScoped := ok && p.ScopeOf(role.Name) != ""; {
		case !ok || !isScoped && all[1] == nil || b.require("role.get", p.RoleURI(o.ID, role)) == nil:
		case isScoped:
			return Denied("role.get", p.ResourceURI(o.ID, "/"))
		default:
			return all[1]
		}
	}
	return nil
}
