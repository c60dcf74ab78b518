package fsm

import (
	"cmp"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// UpdateRules removes and then adds requirements of a permission, and marks it as reserved or not, unless Reserved is nil.
type UpdateRules struct {
	Scope
	Permission ID                   `msgpack:"permission"`
	Add        []RequiredPermission `msgpack:"add,omitempty"`
	Remove     []RequiredPermission `msgpack:"remove,omitempty"`
	Reserved   *bool                `msgpack:"reserved,omitempty"`
}

func (c *UpdateRules) apply(b *batch) Result {
	o, p, err := b.editableProject(c.Scope)
	if err := base.FirstOf(err, b.requireLevel(base.LevelOfRules)); err != nil {
		return failed(err)
	}
	old, ok := p.PermissionTable().ByID(c.Permission)
	if !ok {
		return failed(base.PermissionNotFound.With(c.Permission))
	}
	if err := b.requireNamed("permission.update", c.Scope, p, []ID{c.Permission}); err != nil {
		return failed(err)
	}
	var named []ID
	for _, r := range PermissionsIn(slices.Concat(c.Add, c.Remove)) {
		named = append(named, r.ID)
	}
	if err := b.requireNamed("permission.get", c.Scope, p, named); err != nil {
		return failed(err)
	}
	change, err := b.changeRequirements(o, p, old, c.Remove, c.Add)
	if err == nil && change.Lifts {
		err = b.mayNameWithDependents(o, p, []number{project.NumberOf(old)})
	}
	var result Result
	if err == nil && c.Reserved != nil && *c.Reserved && !old.Reserved {
		b.reserved++
		err, result.Reservation = b.requireUnlisted(o, p, old), b.reserved
	}
	if err != nil {
		return failed(err)
	}
	permission, before := *old, p.PermissionContent(old)
	if c.Reserved != nil {
		permission.Reserved = *c.Reserved
	}
	if err := b.mayStorePermission(p, old, &permission, change.Lifts, p.RequirementsAfter(old, change)); err != nil {
		return failed(err)
	}
	p.PutPermission(&permission)
	p.SetRequirements(change)
	now := p.PermissionContent(&permission)
	if now == before {
		b.noOp(p.ID, Record{Type: TypePermission, ID: old.ID})
	} else {
		b.changed(Change{
			Action: Updated, Type: TypePermission, Scope: c.Scope, ID: old.ID, Content: now, Before: before,
			Escalation: change.Lifts && p.SensitiveCount() > 0,
		})
	}
	result.Permission, result.Requirements = &permission, p.Requirements(&permission)
	return result
}

// changeRequirements validates a change of a permission's requirements, and checks the quotas.
func (b *batch) changeRequirements(
	o *project.OrganisationDraft, p *project.Draft, permission *Permission, remove, add []RequiredPermission,
) (project.RequirementsChange, *Error) {
	if slices.ContainsFunc(slices.Concat(remove, add), func(r RequiredPermission) bool { return r.Any != "" }) {
		if err := b.requireLevel(base.LevelOfAlternatives); err != nil {
			return project.RequirementsChange{}, err
		}
	}
	if len(add) > 0 && p.IsPass(permission) {
		return project.RequirementsChange{}, base.PassWithRequirements.With(permission.Name)
	}
	if b.visitedRequirements > base.MaxVisitedRequirements {
		return project.RequirementsChange{}, base.TooManyRulesChanged.With(base.MaxVisitedRequirements)
	}
	change, err := p.ChangeRequirements(permission, remove, add)
	if b.visitedRequirements += change.Visited; err != nil {
		err = b.hidePermissions(o, err, permission.Name)
	}
	return change, base.FirstOf(err, b.checkQuotas(o, Usage{Bytes: change.Growth}))
}

// requireUnused fails if a restriction refers to a permission. Deleting it would drop that restriction, and a new permission with its name
// would be without it.
func (b *batch) requireUnused(o *project.OrganisationDraft, p *project.Draft, permission *Permission, dropsStops bool) *Error {
	if by := p.RequiredBy(permission); by != nil {
		return b.hidePermissions(o, base.PermissionRequired.With(permission.Name, by.Name), permission.Name)
	}
	if p.IsPass(permission) {
		return base.PermissionIsPass.With(permission.Name, "pass")
	}
	if p.StopsNaming(permission) > 0 && !dropsStops {
		return base.PermissionStopped.With(permission.Name)
	}
	return nil
}

// requireUnreserved fails if a scoped role would list a reserved permission.
func requireUnreserved(p *project.Draft, role string, permissions []number) *Error {
	if reserved := p.FirstReserved(permissions, false); reserved != nil {
		return base.ReservedInRole.With(role, reserved.Name)
	}
	return nil
}

// requireUnlisted fails if scoped roles list a permission that is to be reserved. Their full names tell the tenants. It reads all scoped
// roles, because an index would slow down every change of one.
func (b *batch) requireUnlisted(o *project.OrganisationDraft, p *project.Draft, permission *Permission) *Error {
	const rolesPerStep = 16
	if b.inspected > base.MaxInspectedInTotal {
		return base.TooManyReserved.With(permission.Name)
	}
	first, count, examined := p.ScopedRolesListing(permission)
	if b.inspected += examined / rolesPerStep; count == 0 {
		return nil
	}
	var names []string
	for _, role := range first {
		if b.mayRead("role.list", ManagementURI(o.ID)) || b.mayRead("role.get", p.RoleURI(o.ID, role)) {
			names = append(names, role.Name)
		}
	}
	return base.ReservedListed.With(permission.Name, count, cmp.Or(strings.Join(names, ", "), base.HiddenValue))
}
