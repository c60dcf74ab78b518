package fsm

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
)

func (c *PutGrant) apply(b *batch) Result {
	o, p, pattern, numbers, err := b.grantParts(c.Scope, c.Principal, c.URI, c.Permissions, c.Roles)
	if err == nil {
		err = b.mayChangeReserved(o, p, p.FirstReserved(numbers, false), c.Principal, false, true)
		err = base.FirstOf(err, b.mayHandOut(p, numbers))
	}
	if err != nil {
		return failed(err)
	}
	return Result{Err: b.putGrant(o, p, c.Principal, pattern, numbers, c.Permissions)}
}

// putGrant authorizes a grant, and makes it. Outside of the built-in project, the caller must be able to read the permissions that it
// grants. unchecked are those for which that is not known yet.
func (b *batch) putGrant(o *project.OrganisationDraft, p *project.Draft, principal, pattern string, numbers []number, unchecked []ID) *Error {
	if _, err := b.validKeyOf(o.ID, principal); err != nil {
		return err
	}
	if err := p.RequireGrantInScope(principal, pattern, numbers); err != nil {
		return err
	}
	if p.IsDeletedGroup(principal) {
		return base.GroupBeingDeleted.With(principal)
	}
	if err := project.RequireSpelling(&o.Organisation, principal); err != nil {
		return err
	}
	all, added, growth := p.Union(principal, pattern, numbers)
	if b.until != 0 {
		growth.Bytes += p.Expiries().Growth(int64(len(added)) * project.GrantExpiry(principal, pattern, 0).Bytes())
	}
	var err *Error
	if p.IsBuiltIn() {
		err = b.mayGrant(o, principal, pattern, numbers)
	} else if err = b.requireNamed("permission.get", scopeIn(o, p), p, unchecked); err == nil {
		err = p.CheckSize(principal, pattern, all)
	}
	if err := base.FirstOf(err, b.mayEditGrant(p, principal, pattern, numbers, writing), b.checkQuotas(o, growth)); err != nil {
		return err
	}
	if len(added) < len(numbers) {
		held := packed.Without(numbers, added)
		b.grantNoOps(p, principal, pattern, p.ChangingExpiry(principal, pattern, held, func(expiry int64) bool { return !project.IsLater(b.until, expiry) }))
	}
	b.give(o, p, principal, pattern, all, added, numbers)
	if p.IsBuiltIn() {
		b.confine(o, principal, pattern, numbers)
	}
	return nil
}

// give grants what was authorized: all is what the grant has then, and added what is new to it. What the principal had lasts longer
// if this expires later.
func (b *batch) give(o *project.OrganisationDraft, d *project.Draft, principal, pattern string, all packed.Set, added, numbers []number) {
	b.countingOwner(o, d, principal, pattern, func() {
		var longer []number
		if d.Expiries().First() != 0 {
			longer = d.ChangingExpiry(principal, pattern, numbers, func(expiry int64) bool { return project.IsLater(b.until, expiry) })
			if old, _ := d.Builder.Get(principal, pattern); packed.Set(old).Len()+len(added) > all.Len() {
				d.ForgetExpiries(principal, pattern, all.Numbers()) // of what was deleted for good
			}
		}
		d.Builder.Put(principal, pattern, string(all))
		if b.until != 0 {
			for _, n := range added {
				d.SetExpiry(project.GrantExpiry(principal, pattern, n), b.until)
			}
		}
		b.grantChanged(Granted, o, d, principal, pattern, added)
		b.changeExpiries(o, d, principal, pattern, longer, true)
	})
}

func (c *Revoke) apply(b *batch) Result {
	o, p, pattern, numbers, err := b.grantParts(c.Scope, c.Principal, c.URI, c.Permissions, c.Roles)
	if err == nil {
		err = b.mayChangeReserved(o, p, p.FirstReserved(numbers, false), c.Principal, true, true)
	}
	if err != nil {
		return failed(err)
	}
	if p.IsBuiltIn() && pattern == ManagementURI(o.ID) && slices.Contains(numbers, project.NumberOf(project.Management.Owner)) {
		if key, _ := b.validKeyOf(o.ID, c.Principal); key != nil && b.ownsOrganisation(o, key) {
			if err := base.FirstOf(b.mayRemoveOwner(o, key), b.requireOtherOwner(o, key)); err != nil {
				return failed(err)
			}
		}
	}
	if err := b.mayRevokeOwnership(o, p, c.Principal, pattern, numbers); err != nil {
		return failed(err)
	}
	if err := b.mayEditGrant(p, c.Principal, pattern, numbers, removing); err != nil {
		return failed(err)
	}
	b.hasRevoked = true
	b.revoke(o, p, c.Principal, pattern, numbers)
	return Result{}
}

// revoke takes away what was authorized, as far as the principal has it: at once, or at the time until which it still holds.
func (b *batch) revoke(o *project.OrganisationDraft, p *project.Draft, principal, pattern string, numbers []number) {
	value, ok := p.Builder.Get(principal, pattern)
	if !ok || p.IsDeletedGroup(principal) {
		b.requestedRevocation(p, principal, pattern, numbers)
		return
	}
	held := p.WithoutDeletedForGood(packed.Set(value))
	slices.Sort(numbers)
	left := packed.Without(held, numbers)
	taken := packed.Without(held, left)
	if b.until == 0 {
		if len(taken) < len(numbers) {
			b.requestedRevocation(p, principal, pattern, packed.Without(numbers, taken))
		}
		b.leave(o, p, principal, pattern, taken, left)
		return
	}
	sooner := p.ChangingExpiry(principal, pattern, taken, func(expiry int64) bool { return project.IsLater(expiry, b.until) })
	b.requestedRevocation(p, principal, pattern, packed.Without(numbers, sooner))
	b.countingOwner(o, p, principal, pattern, func() { b.changeExpiries(o, p, principal, pattern, sooner, false) })
}

// take takes permissions and roles out of a grant.
func (b *batch) take(o *project.OrganisationDraft, d *project.Draft, principal, pattern string, numbers []number) {
	value, _ := d.Builder.Get(principal, pattern)
	held := d.WithoutDeletedForGood(packed.Set(value))
	left := packed.Without(held, numbers)
	b.leave(o, d, principal, pattern, packed.Without(held, left), left)
}

// leave is take for those who know what the grant has: what is taken, and what is left.
func (b *batch) leave(o *project.OrganisationDraft, d *project.Draft, principal, pattern string, taken, left []number) {
	b.countingOwner(o, d, principal, pattern, func() {
		if !d.IsDeletedGroup(principal) {
			b.grantChanged(Revoked, o, d, principal, pattern, taken)
		}
		d.SetItems(principal, pattern, left)
	})
}

// grantParts validates what PutGrant and Revoke have in common.
func (b *batch) grantParts(scope Scope, principal, uri string, permissions, roles []ID) (*project.OrganisationDraft, *project.Draft, string, []number, *Error) {
	o, p, err := b.project(scope)
	if err != nil {
		return nil, nil, "", nil, err
	}
	pattern, err := base.ValidatePattern(uri)
	if err := base.FirstOf(project.ValidateGrantee(p.Project, principal, b.state.Level), err); err != nil {
		return nil, nil, "", nil, err
	}
	numbers, err := b.resolveItems(p, permissions, roles)
	return o, p, pattern, numbers, err
}

// resolveItems returns the numbers of permissions and roles of a project.
func (b *batch) resolveItems(p *project.Draft, permissions, roles []ID) ([]number, *Error) {
	if len(permissions)+len(roles) == 0 {
		return nil, base.RightsNotNamed.With()
	}
	numbers, err := p.ItemsOf(permissions, roles)
	return numbers, base.FirstOf(err, b.requireKnown(permissions, roles))
}

// requireKnown fails for a built-in permission or role that the cluster's level does not have, like a node does that
// has never heard of it.
func (b *batch) requireKnown(permissions, roles []ID) *Error {
	if b.state.Level >= project.BuiltIns[len(project.BuiltIns)-1].Since { // the newest is known, so all are
		return nil
	}
	for _, id := range permissions {
		if permission, ok := project.Management.Permissions.ByID(id); ok && project.BuiltInSince(project.NumberOf(permission)) > b.state.Level {
			return base.PermissionNotFound.With(id)
		}
	}
	for _, id := range roles {
		if role, ok := project.Management.Roles.ByID(id); ok && project.BuiltInSince(project.NumberOf(role)) > b.state.Level {
			return base.RoleNotFound.With(id)
		}
	}
	return nil
}
