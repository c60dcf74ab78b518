package project

import (
	"math"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
)

// newNumber returns the next number for a new permission or role with this ID.
func newNumber[T CatalogueRecord](d *Draft, c catalogue[T], id ID, isRole bool) (number, *Error) {
	if taken, ok := c.ByID(id); ok {
		_, name, _ := taken.identity()
		return 0, base.IdTaken.With(id, name)
	}
	if d.nextNumber > math.MaxUint32/2 {
		return 0, base.TooManyRights.With(d.Name, d.nextNumber)
	}
	n := d.nextNumber * 2
	if isRole {
		n++
	}
	d.nextNumber++
	return n, nil
}

// NumberPermission gives a new permission its number.
func (d *Draft) NumberPermission(permission *Permission) (err *Error) {
	permission.number, err = newNumber(d, d.permissions, permission.ID, false)
	return err
}

// NumberRole gives a new role its number.
func (d *Draft) NumberRole(role *Role) (err *Error) {
	role.number, err = newNumber(d, d.roles, role.ID, true)
	return err
}

// editCatalogues precedes each change of the permissions and roles. Most commands change only grants, and need no copy of their trees.
func (d *Draft) editCatalogues() {
	if d.ownsCatalogues {
		return
	}
	d.permissions = d.permissions.copy()
	d.roles = d.roles.copy()
	d.roleIndexes = d.roleIndexes.copy()
	d.ownsCatalogues = true
}

// PutPermission adds a permission, or replaces the one with the same ID.
func (d *Draft) PutPermission(permission *Permission) {
	d.editCatalogues()
	d.permissions.put(permission)
	d.sensitive = withNumber(d.sensitive, permission.number, permission.Sensitive)
}

// RemovePermission removes a permission. Its number stays in roles and grants.
func (d *Draft) RemovePermission(permission *Permission) {
	d.editCatalogues()
	d.permissions.remove(permission)
	d.sensitive = packed.Without(d.sensitive, []number{permission.number})
}

// StoreRole adds a role, or replaces the one with the same ID.
func (d *Draft) StoreRole(r *Role) {
	d.editCatalogues()
	d.storeRole(r)
}

// RemoveRole removes a role. Its number stays in other roles and in grants.
func (d *Draft) RemoveRole(r *Role) {
	d.editCatalogues()
	d.roles.remove(r)
	d.indexRole(r.number, r, &Role{})
	d.reflatten(r.number)
}

// EmptyVersion returns a role with the identity of another one and a new description, but without permissions, included roles or conditions.
func EmptyVersion(old *Role, description string) *Role {
	return &Role{ID: old.ID, Name: old.Name, Description: description, TenantGrantable: old.TenantGrantable, number: old.number}
}

// WithDeleted returns a version of a role that has gained and lost some deleted permissions and roles.
func (d *Draft) WithDeleted(old *Role, add, remove []number) *Role {
	add, remove = slices.Sorted(slices.Values(add)), slices.Sorted(slices.Values(remove))
	changed := func(numbers []number, isRole bool) []number {
		added := slices.DeleteFunc(packed.Without(add, remove), func(n number) bool { return n.IsRole() != isRole })
		return d.withNewestDeleted(union(packed.Without(numbers, remove), added))
	}
	role := EmptyVersion(old, old.Description)
	role.own, role.includes, role.conditions = changed(old.own, false), changed(old.includes, true), old.conditions
	return role
}

// ValidateRole fails if the name or the description of a role is invalid.
func ValidateRole(r *Role, level uint32) *Error {
	return base.FirstOf(base.ValidateRoleName(r.Name, level), base.ValidateDescription(r.Description))
}

// NumbersOf returns the numbers of permissions or roles by ID. All of them must exist.
func NumbersOf[T CatalogueRecord](c catalogue[T], notFound *base.Problem, ids []ID) ([]number, *Error) {
	numbers := make([]number, 0, len(ids))
	for _, id := range ids {
		t, ok := c.ByID(id)
		if !ok {
			return nil, notFound.With(id)
		}
		_, _, n := t.identity()
		numbers = append(numbers, n)
	}
	return numbers, nil
}

// Restorable returns the deletion of a permission or role, or an error if it cannot be undone in this epoch.
func (d *Draft) Restorable(id ID, isRole bool, epoch base.Epoch, level uint32) (*Deletion, *Error) {
	if err := base.RequireLevel(level, base.LevelOfTransactions); err != nil {
		return nil, err
	}
	deleted := d.DeletionOf(id, epoch)
	_, isPermissionNow := d.permissions.ByID(id) // a very late retry has reused the ID
	_, isRoleNow := d.roles.ByID(id)
	// The deletion of a role has no content if it happened at a lower level.
	if deleted == nil || isPermissionNow || isRoleNow || deleted.Number.IsRole() != isRole || isRole && deleted.Role == nil {
		return nil, base.DeletionNotKept.With(id)
	}
	return deleted, nil
}

// Restored returns a permission with the number that it had.
func (d *Deletion) Restored(permission *Permission) *Permission {
	restored := *permission
	restored.number = d.Number
	return &restored
}

// UndeletePermission stores the result of Deletion.Restored.
func (d *Draft) UndeletePermission(permission *Permission, deleted *Deletion) {
	d.forgetDeletion(deleted)
	d.PutPermission(permission)
}

// UndeleteRole restores the content of a role, and drops its deletion. The caller stores the role. Nothing changes if the role has become
// invalid, or if admit rejects the growth.
func (d *Draft) UndeleteRole(role *Role, deleted *Deletion, level uint32, admit func(growth Usage) *Error) *Error {
	kept := d.deletions
	d.ownsDeletions = false // so that kept stays as it is
	d.forgetDeletion(deleted)
	err := d.recreate(role, deleted, level)
	if err == nil {
		err = admit(Usage{Bytes: d.RoleGrowth(role)})
	}
	if err != nil {
		d.deletions, d.ownsDeletions = kept, false
	}
	return err
}

// recreate gives a role the content that it had when it was deleted.
func (d *Draft) recreate(role *Role, deleted *Deletion, level uint32) (err *Error) {
	if d.ScopeOf(role.Name) != deleted.Scope() { // as for a name that was plain text before the project used scopes
		return base.ScopeOfDeleted.With(role.Name)
	}
	isGone := d.IsDeletedForGood()
	role.number = deleted.Number
	role.TenantGrantable = deleted.Role.TenantGrantable
	if role.conditions, err = parseConditions(deleted.Role.Conditions, level); err != nil {
		return err
	}
	role.includes = slices.DeleteFunc(slices.Clone(deleted.Role.Includes), isGone)
	role.own = slices.DeleteFunc(union(deleted.Role.Own, nil), isGone)
	for _, n := range role.includes { // one of them may have gained conditions since
		if included, ok := d.roles.ByNumber(n); ok && len(included.conditions) > 0 && level < base.LevelOfComparisons {
			return base.ConditionNotIncluded.With(included.Name)
		}
	}
	if including := d.Including(role.number); including != nil && len(role.conditions) > 0 && level < base.LevelOfComparisons {
		return base.ConditionIncluded.With(role.Name, including.Name)
	}
	switch {
	case len(role.includes) > 0 && !d.mayComposeMore(level):
		return base.TooManyComposed.With(d.Name, base.MaxComposedRoles)
	case d.includes(role.includes, role.number): // by way of a role that was changed since
		return base.RoleInItself.With(role.Name)
	}
	err = base.FirstOf(d.RequireNesting(role), d.RequireIncludersFit(role, level), d.RequireRoomForSplit(role.Name, role.own))
	if err == nil && level < base.LevelOfScopes {
		err = d.requireFits(role)
	}
	return err
}

// WithDependents returns some permissions, and all that require them. It stops once it has more than a limit.
func (p View) WithDependents(permissions []number, limit int) []number {
	all, seen := slices.Clone(permissions), map[number]bool{}
	for _, n := range all {
		seen[n] = true
	}
	for i := 0; i < len(all); i++ {
		for other := range p.requirements.requiring(all[i]) {
			if len(all) > limit {
				return all
			}
			if !seen[other] {
				all, seen[other] = append(all, other), true
			}
		}
	}
	return all
}

// FirstReserved returns the first reserved permission among some permissions and roles, or nil. A deleted one has no name.
func (p View) FirstReserved(numbers []number, withDeleted bool) *Permission {
	for _, n := range numbers {
		if n.IsRole() {
			continue
		}
		if permission, ok := p.permissions.ByNumber(n); ok && permission.Reserved {
			return permission
		} else if d := p.deletions.Of(n); withDeleted && d != nil && d.Reserved {
			return &Permission{ID: d.ID, Reserved: true}
		}
	}
	return nil
}

// ScopedRolesListing returns the first few scoped roles that list a permission, even a deleted one, how many do, and how many it examined.
func (p View) ScopedRolesListing(permission *Permission) (first []*Role, count, examined int) {
	const few = 3
	for role := range p.RolesIn("/", "") {
		if examined++; role.HasOwn(permission) {
			if count++; count <= few {
				first = append(first, role)
			}
		}
	}
	return first, count, examined
}

// TenantsGranted returns up to so many tenants in which a permission is granted directly, in order. Where no scope tells the tenant, it
// returns the resource, unless that is the root or has wildcards. isComplete is false if there are more, or too many grants to examine.
func (p *Project) TenantsGranted(permission *Permission, most, maxExamined int) (tenants []string, isComplete bool) {
	defer func() { slices.Sort(tenants) }()
	last := p.budget.Used() + maxExamined
	for g := range p.grantsWithin("/") {
		if p.budget.Used() > last {
			return tenants, false
		}
		if !p.budget.Spend(len(g.Value)/16) || !slices.Contains(NumbersIn(g), permission.number) || p.isDeletedGroup(g.Principal) {
			continue
		}
		plain := eval.Plain(g.Pattern)
		tenant := p.ScopeAbove(plain)
		if tenant == "" && plain == g.Pattern && plain != "/" {
			tenant = plain
		}
		if tenant != "" && !slices.Contains(tenants, tenant) {
			if len(tenants) == most {
				return tenants, false
			}
			tenants = append(tenants, tenant)
		}
	}
	return tenants, p.budget.Err() == nil
}
