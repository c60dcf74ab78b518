package fsm

import (
	"math"

	"github.com/remit-io/remit/fsm/internal/packed"
)

// newNumber returns the next number for a new permission or role with this ID.
func newNumber[T catalogueRecord](d *projectDraft, c catalogue[T], id ID, isRole bool) (number, *Error) {
	if taken, ok := c.byID(id); ok {
		_, name, _ := taken.identity()
		return 0, idTaken.with(id, name)
	}
	if d.nextNumber > math.MaxUint32/2 {
		return 0, tooManyRights.with(d.Name, d.nextNumber)
	}
	n := d.nextNumber * 2
	if isRole {
		n++
	}
	d.nextNumber++
	return n, nil
}

// numberPermission gives a new permission its number.
func (d *projectDraft) numberPermission(permission *Permission) (err *Error) {
	permission.number, err = newNumber(d, d.permissions, permission.ID, false)
	return err
}

// numberRole gives a new role its number.
func (d *projectDraft) numberRole(role *Role) (err *Error) {
	role.number, err = newNumber(d, d.roles, role.ID, true)
	return err
}

// removePermission removes a permission. Its number stays in roles and grants.
func (d *projectDraft) removePermission(permission *Permission) {
	d.permissions.remove(permission)
	d.sensitive = packed.Without(d.sensitive, []number{permission.number})
}

// emptyVersion returns a role with the identity of another one and a new description, but without permissions, included roles or conditions.
func emptyVersion(old *Role, description string) *Role {
	return &Role{ID: old.ID, Name: old.Name, Description: description, number: old.number}
}

func (c *PutPermission) apply(b *batch) Result {
	o, p, err := b.editableProject(c.Scope)
	if err != nil {
		return failed(err)
	}
	if err := firstOf(ValidatePermissionName(c.Name), ValidateDescription(c.Description)); err != nil {
		return failed(err)
	}
	permission := &Permission{ID: c.ID, Name: c.Name, Description: c.Description}
	old, exists := p.permissions.named(c.Name)
	if exists {
		*permission = *old
		permission.Description = c.Description
	}
	if err := firstOf(b.markSensitive(p, permission, c.Sensitive), b.checkQuotas(o, Usage{Bytes: p.permissions.growth(permission)})); err != nil {
		return failed(err)
	}
	if !exists {
		if err := p.numberPermission(permission); err != nil {
			return failed(err)
		}
	}
	p.putPermission(permission)
	b.permissionChanged(c.Scope, old, permission)
	return Result{Permission: permission}
}

func (c *UpdatePermission) apply(b *batch) Result {
	o, p, err := b.editableProject(c.Scope)
	if err != nil {
		return failed(err)
	}
	old, ok := p.permissions.byID(c.ID)
	if !ok {
		return failed(permissionNotFound.with(c.ID))
	}
	if err := b.requireNamed("permission.update", c.Scope, p, []ID{c.ID}); err != nil {
		return failed(err)
	}
	permission := *old
	permission.Description = c.Description
	if c.Name != "" && c.Name != old.Name {
		if err := b.require("permission.update", ManagementURI(c.Organisation, "permission", c.Name)); err != nil {
			return failed(err)
		}
		permission.Name = c.Name
	}
	if err := firstOf(ValidatePermissionName(permission.Name), ValidateDescription(c.Description)); err != nil {
		return failed(err)
	}
	if other, ok := p.permissions.named(permission.Name); ok && other.ID != c.ID {
		return failed(permissionExists.with(permission.Name))
	}
	if err := firstOf(b.markSensitive(p, &permission, c.Sensitive), b.checkQuotas(o, Usage{Bytes: p.permissions.growth(&permission)})); err != nil {
		return failed(err)
	}
	p.putPermission(&permission)
	b.permissionChanged(c.Scope, old, &permission)
	return Result{Permission: &permission}
}

func (c *DeletePermission) apply(b *batch) Result {
	_, p, err := b.editableProject(c.Scope)
	if err != nil {
		return failed(err)
	}
	if err := b.requireNamed("permission.delete", c.Scope, p, []ID{c.ID}); err != nil {
		return failed(err)
	}
	if permission, ok := p.permissions.byID(c.ID); ok {
		p.removePermission(permission)
		b.state.horizon().keepDeletion(p, &deletion{Revision: b.revision, Number: permission.number, ID: permission.ID})
		b.changed(Change{Action: Deleted, Type: TypePermission, Scope: c.Scope, ID: permission.ID, Content: permission.content(), Escalation: permission.Sensitive})
	} else {
		b.noOp(p.ID, Record{Type: TypePermission, ID: c.ID})
	}
	return Result{}
}

func (c *PutRole) apply(b *batch) Result { return c.put(b, false) }

func (c *PutRole) put(b *batch, optIn bool) Result {
	o, p, err := b.editableProject(c.Scope)
	if err != nil {
		return failed(err)
	}
	if err := b.requireNamed("permission.get", c.Scope, p, c.Permissions); err != nil {
		return failed(err)
	}
	role := &Role{ID: c.ID, Name: c.Name, Description: c.Description}
	if err := role.validate(b.state.Level); err != nil {
		return failed(err) // first, so that the error does not reveal whether the role exists
	}
	old, exists := p.roles.named(c.Name)
	if err := firstOf(b.validateScopedName(p, c.Name, exists, optIn), p.requireIncludesInScope(c.Name, c.Includes)); err != nil {
		return failed(err)
	}
	if exists {
		// The role may have been created or changed since the call was checked.
		if err := b.require("role.update", p.roleURI(o.ID, old)); err != nil {
			return failed(err)
		}
		role = emptyVersion(old, c.Description)
	}
	if err := b.compose(o, p, role, old, c.Permissions, c.Includes); err != nil {
		return failed(err)
	}
	if optIn && !p.UsesScopes() { // compose did not count the key
		if err := b.checkQuotas(o, Usage{Bytes: p.roleGrowth(role) + byScope.keyBytes(c.Name)}); err != nil {
			return failed(err)
		}
	}
	if !exists {
		if err := p.numberRole(role); err != nil {
			return failed(err)
		}
	}
	if optIn {
		p.useScopes()
	}
	return b.putRole(c.Scope, p, old, role)
}

// putRole stores a role in place of the old one, which may be nil.
func (b *batch) putRole(scope Scope, p *projectDraft, old, role *Role) Result {
	p.storeRole(role)
	b.roleChanged(scope, p, old, role)
	return Result{Role: role, Granted: p.RolePermissions(role)}
}

func (c *UpdateRole) apply(b *batch) Result {
	o, p, err := b.editableProject(c.Scope)
	if err != nil {
		return failed(err)
	}
	old, ok := p.roles.byID(c.ID)
	if !ok {
		return failed(roleNotFound.with(c.ID))
	}
	role := emptyVersion(old, c.Description)
	if c.Name != "" && c.Name != old.Name {
		if err := b.mayRenameRole(o, p, old, c.Name); err != nil {
			return failed(err)
		}
		role.Name = c.Name
	}
	err = b.validateScopedName(p, role.Name, role.Name == old.Name, false)
	if err := firstOf(err, p.requireSameScope(old.Name, role.Name), p.requireIncludesInScope(role.Name, c.Includes)); err != nil {
		return failed(err)
	}
	if other, ok := p.roles.named(role.Name); ok && other.ID != c.ID {
		return failed(roleExists.with(role.Name))
	}
	if err := b.mayAddToRole(c.Scope, p, old, c.Permissions); err != nil {
		return failed(err)
	}
	if err := b.compose(o, p, role, old, c.Permissions, c.Includes); err != nil {
		return failed(err)
	}
	return b.putRole(c.Scope, p, old, role)
}

func (r *Role) validate(level uint32) *Error {
	return firstOf(ValidateRoleName(r.Name, level), ValidateDescription(r.Description))
}

func (c *DeleteRole) apply(b *batch) Result {
	_, p, err := b.editableProject(c.Scope)
	if err != nil {
		return failed(err)
	}
	if role, ok := p.roles.byID(c.ID); ok {
		return Result{Err: b.deleteRole(c.Scope, p, role)}
	}
	b.noOp(p.ID, Record{Type: TypeRole, ID: c.ID})
	return Result{}
}

func (b *batch) deleteRole(scope Scope, p *projectDraft, role *Role) *Error {
	if err := p.requireIncludersFit(emptyVersion(role, ""), b.state.Level); err != nil {
		return err
	}
	p.removeRole(role)
	var kept *deletedRole
	if b.state.Level >= levelOfTransactions { // for whoever undoes it
		kept = &deletedRole{role.own, role.includes, role.conditionTexts(), p.ScopeOf(role.Name)}
	}
	b.state.horizon().keepDeletion(p, &deletion{Revision: b.revision, Number: role.number, ID: role.ID, Role: kept})
	b.changed(Change{Action: Deleted, Type: TypeRole, Scope: scope, ID: role.ID, Content: role.content(), Removed: p.permissions.existing(role.own)})
	return nil
}

// numbersOf returns the numbers of permissions or roles by id. All of them must exist.
func numbersOf[T catalogueRecord](c catalogue[T], notFound *problem, ids []ID) ([]number, *Error) {
	numbers := make([]number, 0, len(ids))
	for _, id := range ids {
		t, ok := c.byID(id)
		if !ok {
			return nil, notFound.with(id)
		}
		_, _, n := t.identity()
		numbers = append(numbers, n)
	}
	return numbers, nil
}

// compose validates a role, sets its permissions and included roles, and checks the quotas. The old role may be nil.
func (b *batch) compose(o *organisationDraft, d *projectDraft, role, old *Role, permissions []ID, includes *IncludedRoles) *Error {
	redact := func(err *Error) *Error { return b.hideRole(o, d, err, "role_name", role.Name) }
	if err := d.compose(role, old, permissions, includes, b.state.Level, redact); err != nil {
		return err
	}
	return b.checkQuotas(o, Usage{Bytes: d.roleGrowth(role)})
}
