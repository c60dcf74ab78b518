package fsm

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/packed"
)

func (c *PutGrant) apply(b *batch) Result {
	o, p, pattern, numbers, err := b.grantParts(c.Scope, c.Principal, c.URI, c.Permissions, c.Roles)
	if err != nil {
		return failed(err)
	}
	return Result{Err: b.putGrant(o, p, c.Principal, pattern, numbers, func() *Error { return b.requireNamed("permission.get", c.Scope, p, c.Permissions) })}
}

// putGrant authorizes a grant, and makes it. Outside of the built-in project, readable says whether the caller may read what it grants, if
// that is not known yet.
func (b *batch) putGrant(o *organisationDraft, p *projectDraft, principal, pattern string, numbers []number, readable func() *Error) *Error {
	if _, err := b.validKeyOf(o.ID, principal); err != nil {
		return err
	}
	if err := p.requireGrantInScope(principal, pattern, numbers); err != nil {
		return err
	}
	if p.isDeletedGroup(principal) {
		return groupBeingDeleted.with(principal)
	}
	if err := o.requireSpelling(principal); err != nil {
		return err
	}
	all, added, growth := p.union(principal, pattern, numbers)
	if b.until != 0 {
		growth.Bytes += p.expiries.growth(int64(len(added)) * grantExpiry(principal, pattern, 0).bytes())
	}
	var err *Error
	if p.IsBuiltIn() {
		err = b.mayGrant(o, principal, pattern, numbers)
	} else {
		if readable != nil {
			err = readable()
		}
		if err == nil {
			err = p.checkSize(principal, pattern, all)
		}
	}
	if err := firstOf(err, b.checkQuotas(o, growth)); err != nil {
		return err
	}
	if len(added) < len(numbers) {
		held := packed.Without(numbers, added)
		b.grantNoOps(p, principal, pattern, p.changingExpiry(principal, pattern, held, func(expiry int64) bool { return !isLater(b.until, expiry) }))
	}
	b.give(o, p, principal, pattern, all, added, numbers)
	return nil
}

// checkSize fails if a grant would have too much.
func (p *Project) checkSize(principal, pattern string, all packed.Set) *Error {
	if all.Len() > MaxGrantRights { // some of them may be deleted
		if n := len(slices.DeleteFunc(all.Numbers(), p.isDeleted)); n > MaxGrantRights {
			return grantTooLarge.with(principal, n, excerpt(pattern), MaxGrantRights)
		}
	}
	return nil
}

// give grants what was authorized: all is what the grant has then, and added what is new to it. What the principal had lasts longer
// if this expires later.
func (b *batch) give(o *organisationDraft, d *projectDraft, principal, pattern string, all packed.Set, added, numbers []number) {
	b.countingOwner(o, d, principal, pattern, func() {
		var longer []number
		if d.expiries.first() != 0 {
			longer = d.changingExpiry(principal, pattern, numbers, func(expiry int64) bool { return isLater(b.until, expiry) })
			if old, _ := d.builder.Get(principal, pattern); packed.Set(old).Len()+len(added) > all.Len() {
				d.forgetExpiries(principal, pattern, all.Numbers()) // of what was deleted for good
			}
		}
		d.builder.Put(principal, pattern, string(all))
		if b.until != 0 {
			for _, n := range added {
				d.setExpiry(grantExpiry(principal, pattern, n), b.until)
			}
		}
		b.grantChanged(Granted, o, d, principal, pattern, added)
		b.changeExpiries(o, d, principal, pattern, longer, true)
	})
}

// union returns all that a grant would have with more permissions and roles, which of them
// are new to it, and by how much the organisation would grow.
func (d *projectDraft) union(principal, pattern string, more []number) (all packed.Set, added []number, growth Usage) {
	value, exists := d.builder.Get(principal, pattern)
	held := d.withNewestDeleted(d.withoutDeletedForGood(packed.Set(value)))
	slices.Sort(more)
	added = packed.Without(more, held)
	all = packed.Make(append(held, added...))
	growth.Bytes = d.builder.GrowthBy(d.estimate, principal, pattern, string(all))
	if !exists {
		growth.Grants = 1
	}
	return all, added, growth
}

func (c *Revoke) apply(b *batch) Result {
	o, p, pattern, numbers, err := b.grantParts(c.Scope, c.Principal, c.URI, c.Permissions, c.Roles)
	if err != nil {
		return failed(err)
	}
	owner := management.owner.number
	value, _ := p.builder.Get(c.Principal, pattern)
	isOwned := p.IsBuiltIn() && slices.Contains(packed.Set(value).Numbers(), owner)
	if isOwned && slices.Contains(numbers, owner) && b.isOwner(o, c.Principal, pattern) {
		key, _ := b.validKeyOf(o.ID, c.Principal)
		if err := b.mayRemoveOwner(o, key); err != nil {
			return failed(err)
		}
		if o.ownerCount() == 1 && b.ownsForGood(o, c.Principal) {
			return failed(lastOwner.with(BuiltInProject))
		}
	}
	if err := b.mayRevokeOwnership(o, p, c.Principal, pattern, numbers); err != nil {
		return failed(err)
	}
	b.revoke(o, p, c.Principal, pattern, numbers)
	return Result{}
}

// revoke takes away what was authorized, as far as the principal has it: at once, or at the time until which it still holds.
func (b *batch) revoke(o *organisationDraft, p *projectDraft, principal, pattern string, numbers []number) {
	value, ok := p.builder.Get(principal, pattern)
	if !ok || p.isDeletedGroup(principal) {
		b.grantNoOps(p, principal, pattern, numbers)
		return
	}
	held := p.withoutDeletedForGood(packed.Set(value))
	slices.Sort(numbers)
	left := packed.Without(held, numbers)
	taken := packed.Without(held, left)
	if b.until == 0 {
		if len(taken) < len(numbers) {
			b.grantNoOps(p, principal, pattern, packed.Without(numbers, taken))
		}
		b.leave(o, p, principal, pattern, taken, left)
		return
	}
	sooner := p.changingExpiry(principal, pattern, taken, func(expiry int64) bool { return isLater(expiry, b.until) })
	b.grantNoOps(p, principal, pattern, packed.Without(numbers, sooner))
	b.countingOwner(o, p, principal, pattern, func() { b.changeExpiries(o, p, principal, pattern, sooner, false) })
}

// take takes permissions and roles out of a grant.
func (b *batch) take(o *organisationDraft, d *projectDraft, principal, pattern string, numbers []number) {
	value, _ := d.builder.Get(principal, pattern)
	held := d.withoutDeletedForGood(packed.Set(value))
	left := packed.Without(held, numbers)
	b.leave(o, d, principal, pattern, packed.Without(held, left), left)
}

// leave is take for those who know what the grant has: what is taken, and what is left.
func (b *batch) leave(o *organisationDraft, d *projectDraft, principal, pattern string, taken, left []number) {
	b.countingOwner(o, d, principal, pattern, func() {
		if !d.isDeletedGroup(principal) {
			b.grantChanged(Revoked, o, d, principal, pattern, taken)
		}
		d.setItems(principal, pattern, left)
	})
}

// grantParts validates what PutGrant and Revoke have in common.
func (b *batch) grantParts(scope Scope, principal, uri string, permissions, roles []ID) (*organisationDraft, *projectDraft, string, []number, *Error) {
	o, p, err := b.project(scope)
	if err != nil {
		return nil, nil, "", nil, err
	}
	pattern, err := validatePattern(uri)
	if err := firstOf(validateGrantee(p.Project, principal, b.state.Level), err); err != nil {
		return nil, nil, "", nil, err
	}
	numbers, err := b.resolveItems(p, permissions, roles)
	return o, p, pattern, numbers, err
}

// resolveItems returns the numbers of permissions and roles of a project.
func (b *batch) resolveItems(p *projectDraft, permissions, roles []ID) ([]number, *Error) {
	if len(permissions)+len(roles) == 0 {
		return nil, rightsNotNamed.with()
	}
	numbers, err := p.itemsOf(permissions, roles)
	return numbers, firstOf(err, b.requireKnown(permissions, roles))
}

// itemsOf returns the numbers of permissions and roles, which must all exist.
func (p *Project) itemsOf(permissions, roles []ID) ([]number, *Error) {
	numbers, err := numbersOf(p.permissions, permissionNotFound, permissions)
	more, roleErr := numbersOf(p.roles, roleNotFound, roles)
	return append(numbers, more...), firstOf(err, roleErr)
}

// withoutDeletedForGood returns the numbers of permissions and roles that exist, or that may come back.
func (d *projectDraft) withoutDeletedForGood(r packed.Set) []number {
	return slices.DeleteFunc(r.Numbers(), d.isDeletedForGood())
}

// setItems replaces the permissions and roles of a grant, or deletes it if there are none.
func (d *projectDraft) setItems(principal, pattern string, left []number) {
	d.forgetExpiries(principal, pattern, left)
	if len(left) == 0 {
		d.builder.Delete(principal, pattern)
	} else {
		d.builder.Put(principal, pattern, string(packed.Make(left)))
	}
}
