package fsm

import (
	"cmp"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/mapped"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
)

func (c *PutPermission) apply(b *batch) Result {
	o, p, err := b.editableProject(c.Scope)
	if err := base.FirstOf(err, ValidatePermissionName(c.Name), ValidateDescription(c.Description)); err != nil {
		return failed(err)
	}
	permission := &Permission{ID: c.ID, Name: c.Name, Description: c.Description}
	old, exists := p.PermissionTable().Named(c.Name)
	if exists {
		*permission = *old
		permission.Description = c.Description
	} else if err := b.mayCreateDeclared(p, permissionDeclaration(c.Name)); err != nil {
		return failed(err)
	}
	return b.putPermission(o, p, old, permission, c.Sensitive)
}

// putPermission stores a permission in place of the old one, which may be nil.
func (b *batch) putPermission(o *project.OrganisationDraft, p *project.Draft, old, permission *Permission, sensitive *bool) Result {
	growth := Usage{Bytes: p.PermissionTable().Growth(permission)}
	err := base.FirstOf(requireNotSplitting(p, permission.Name), b.markSensitive(p, permission, sensitive), b.checkQuotas(o, growth))
	if err == nil {
		err = b.mayStorePermission(p, old, permission, false, nil)
	}
	if err == nil && old == nil {
		err = p.NumberPermission(permission)
	}
	if err != nil {
		return failed(err)
	}
	p.PutPermission(permission)
	b.permissionChanged(scopeIn(o, p), p, old, permission)
	return Result{Permission: permission}
}

func (c *UpdatePermission) apply(b *batch) Result {
	o, p, err := b.editableProject(c.Scope)
	if err != nil {
		return failed(err)
	}
	old, ok := p.PermissionTable().ByID(c.ID)
	if !ok {
		return failed(base.PermissionNotFound.With(c.ID))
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
		if err := base.FirstOf(b.mayRebindPermission(p, old.Name), b.mayRebindPermission(p, c.Name)); err != nil {
			return failed(err)
		}
		if err := mayRebindDeclared(p, permissionDeclaration(old.Name), permissionDeclaration(c.Name)); err != nil {
			return failed(err)
		}
		permission.Name = c.Name
	}
	if err := base.FirstOf(ValidatePermissionName(permission.Name), ValidateDescription(c.Description)); err != nil {
		return failed(err)
	}
	if other, ok := p.PermissionTable().Named(permission.Name); ok && other.ID != c.ID {
		return failed(base.PermissionExists.With(permission.Name))
	}
	redirected, err := b.planPermissionRedirect(o, p, old, mapped.Redirect{Kind: mapped.PermissionRenamed, To: permission.Name, Target: old.ID})
	if err := base.FirstOf(err, b.requireNoRedirects(redirected)); err != nil {
		return failed(err)
	}
	result := b.putPermission(o, p, old, &permission, c.Sensitive)
	if result.Err == nil {
		redirected.store()
		b.renamePlacers(p, old, permission.Name, false)
		p.RenameInDeclarations(permissionDeclaration(old.Name), permission.Name)
	}
	return result
}

func (c *DeletePermission) apply(b *batch) Result { return b.deletePermission(c.Scope, c.ID, false) }

// deletePermission also cancels the unfinished split if the permission is its old or its new one. With dropsStops, it deletes for good.
func (b *batch) deletePermission(scope Scope, id ID, dropsStops bool) Result {
	o, p, err := b.editableProject(scope)
	if err != nil {
		return failed(err)
	}
	if err := b.requireNamed("permission.delete", scope, p, []ID{id}); err != nil {
		return failed(err)
	}
	permission, ok := p.PermissionTable().ByID(id)
	split := p.UnfinishedSplit()
	if !ok && split != nil && split.ID == id {
		b.state.horizon().CancelSplit(p)
		return Result{}
	}
	if !ok {
		b.noOp(p.ID, Record{Type: TypePermission, ID: id})
		return Result{}
	}
	if err := base.FirstOf(b.mayDeleteDeclared(p, permissionDeclaration(permission.Name)), b.requireUnused(o, p, permission, dropsStops)); err != nil {
		return failed(err)
	}
	content := p.PermissionContent(permission)
	if content.Requirements != "" { // the history keeps them for UndeletePermission
		change, err := b.changeRequirements(o, p, permission, p.Requirements(permission), nil)
		if err != nil {
			return failed(err)
		}
		p.SetRequirements(change)
	}
	if p.RemovePermission(permission); split != nil && split.Like == permission {
		b.state.horizon().CancelSplit(p)
	}
	if dropsStops {
		b.state.horizon().Discard(p, project.NumberOf(permission))
	} else {
		deletion := &project.Deletion{Revision: b.revision, Number: project.NumberOf(permission), ID: id, Reserved: permission.Reserved}
		deletion.Mapped = b.isNamedByRule(p, MappedRecord{Name: permission.Name})
		b.state.horizon().KeepDeletion(p, deletion)
	}
	b.changed(Change{Action: Deleted, Type: TypePermission, Scope: scope, ID: id, Content: content, Escalation: permission.Sensitive})
	return Result{}
}

func (c *PutRole) apply(b *batch) Result { return c.put(b, false) }

func (c *PutRole) put(b *batch, optIn bool) Result {
	o, p, err := b.editableProject(c.Scope)
	if err != nil {
		return failed(err)
	}
	role := &Role{ID: c.ID, Name: c.Name, Description: c.Description}
	if err := base.FirstOf(b.requireNamed("permission.get", c.Scope, p, c.Permissions), project.ValidateRole(role, b.state.Level)); err != nil {
		return failed(err) // first, so that the error does not reveal whether the role exists
	}
	if err := b.mayEdit(p, roleRecord(c.Name), writing); err != nil {
		return failed(err)
	}
	old, exists := p.RoleTable().Named(c.Name)
	if err := base.FirstOf(b.validateScopedName(p, c.Name, exists, optIn), p.RequireIncludesInScope(c.Name, c.Includes)); err != nil {
		return failed(err)
	}
	if exists {
		// The role may have been created or changed since the call was checked.
		if err := b.require("role.update", p.RoleURI(o.ID, old)); err != nil {
			return failed(err)
		}
		role = project.EmptyVersion(old, c.Description)
	} else if err := b.mayCreateDeclared(p, roleDeclaration(c.Name)); err != nil {
		return failed(err)
	}
	if err := b.markTenantGrantable(p, role, c.TenantGrantable); err != nil {
		return failed(err)
	}
	if err := b.compose(o, p, role, old, c.Permissions, c.Includes); err != nil {
		return failed(err)
	}
	if optIn && !p.UsesScopes() { // compose did not know the scope
		growth := Usage{Bytes: p.RoleGrowth(role) + project.ByScope.KeyBytes(c.Name)}
		if err := base.FirstOf(requireUnreserved(p, role.Name, project.RuleOf(role).Permissions), b.checkQuotas(o, growth)); err != nil {
			return failed(err)
		}
	}
	if !exists {
		if err := p.NumberRole(role); err != nil {
			return failed(err)
		}
	}
	if optIn {
		p.UseScopes()
	}
	return b.putRole(c.Scope, p, old, role)
}

// putRole stores a role in place of the old one, which may be nil.
func (b *batch) putRole(scope Scope, p *project.Draft, old, role *Role) Result {
	p.StoreRole(role)
	b.roleChanged(scope, p, old, role)
	return Result{Role: role, Granted: p.RolePermissions(role)}
}

func (c *UpdateRole) apply(b *batch) Result {
	o, p, err := b.editableProject(c.Scope)
	if err != nil {
		return failed(err)
	}
	old, ok := p.RoleTable().ByID(c.ID)
	if !ok {
		return failed(base.RoleNotFound.With(c.ID))
	}
	if err := b.mayEdit(p, roleRecord(old.Name), writing); err != nil {
		return failed(err)
	}
	role := project.EmptyVersion(old, c.Description)
	if c.Name != "" && c.Name != old.Name {
		if err := b.mayRenameRole(o, p, old, c.Name); err != nil {
			return failed(err)
		}
		if err := base.FirstOf(b.mayRebindRole(p, old.Name), b.mayRebindRole(p, c.Name)); err != nil {
			return failed(err)
		}
		if err := mayRebindDeclared(p, roleDeclaration(old.Name), roleDeclaration(c.Name)); err != nil {
			return failed(err)
		}
		role.Name = c.Name
	}
	err = b.validateScopedName(p, role.Name, role.Name == old.Name, false)
	if err := base.FirstOf(err, p.RequireSameScope(old.Name, role.Name), p.RequireIncludesInScope(role.Name, c.Includes)); err != nil {
		return failed(err)
	}
	if other, ok := p.RoleTable().Named(role.Name); ok && other.ID != c.ID {
		return failed(base.RoleExists.With(role.Name))
	}
	if err := b.mayAddToRole(c.Scope, p, old, c.Permissions); err != nil {
		return failed(err)
	}
	if err := b.markTenantGrantable(p, role, c.TenantGrantable); err != nil {
		return failed(err)
	}
	if err := b.compose(o, p, role, old, c.Permissions, c.Includes); err != nil {
		return failed(err)
	}
	redirected, err := b.planRoleRedirect(o, p, old, role.Name)
	if err := base.FirstOf(err, b.requireNoRedirects(redirected)); err != nil {
		return failed(err)
	}
	redirected.store()
	p.RenameInDeclarations(roleDeclaration(old.Name), role.Name)
	return b.putRole(c.Scope, p, old, role)
}

func (c *DeleteRole) apply(b *batch) Result {
	_, p, err := b.editableProject(c.Scope)
	if err != nil {
		return failed(err)
	}
	if role, ok := p.RoleTable().ByID(c.ID); ok {
		if err := base.FirstOf(b.mayEdit(p, roleRecord(role.Name), removing), b.mayDeleteDeclared(p, roleDeclaration(role.Name))); err != nil {
			return failed(err)
		}
		return Result{Err: b.deleteRole(c.Scope, p, role)}
	}
	b.noOp(p.ID, Record{Type: TypeRole, ID: c.ID})
	return Result{}
}

func (b *batch) deleteRole(scope Scope, p *project.Draft, role *Role) *Error {
	if err := p.RequireIncludersFit(project.EmptyVersion(role, ""), b.state.Level); err != nil {
		return err
	}
	p.RemoveRole(role)
	rule := project.RuleOf(role)
	var kept *project.DeletedRole
	if b.state.Level >= base.LevelOfTransactions { // for whoever undoes it
		kept = &project.DeletedRole{Own: rule.Permissions, Includes: rule.Includes, Conditions: project.ConditionTexts(role), Scope: p.ScopeOf(role.Name)}
		kept.TenantGrantable = role.TenantGrantable
	}
	deletion := &project.Deletion{Revision: b.revision, Number: project.NumberOf(role), ID: role.ID, Role: kept}
	deletion.Mapped = b.isNamedByRule(p, roleRecord(role.Name))
	b.state.horizon().KeepDeletion(p, deletion)
	removed := p.PermissionTable().Existing(rule.Permissions)
	b.changed(Change{Action: Deleted, Type: TypeRole, Scope: scope, ID: role.ID, Content: project.ContentOf(role), Removed: removed})
	return nil
}

// compose validates a role, sets its permissions and included roles, and checks the quotas. The old role may be nil.
func (b *batch) compose(o *project.OrganisationDraft, d *project.Draft, role, old *Role, permissions []ID, includes *IncludedRoles) *Error {
	redact := func(err *Error) *Error { return b.hideRole(o, d, err, "role_name", role.Name) }
	if err := d.Compose(role, old, permissions, includes, b.state.Level, redact); err != nil {
		return err
	}
	if d.ScopeOf(role.Name) != "" {
		if err := requireUnreserved(d, role.Name, project.RuleOf(role).Permissions); err != nil {
			return err
		}
	}
	if err := b.mayHandOut(d, addedParts(old, role)); err != nil {
		return err
	}
	return base.FirstOf(b.mayStoreRole(d, old, role), b.checkQuotas(o, Usage{Bytes: d.RoleGrowth(role)}))
}

// addedParts returns the permissions and included roles that the old version of a role, which may be nil, lacks.
func addedParts(old, role *Role) []number {
	had, has := project.RuleOf(cmp.Or(old, &Role{})), project.RuleOf(role)
	return slices.Concat(packed.Without(has.Permissions, had.Permissions), packed.Without(has.Includes, had.Includes))
}

// SetConditions replaces the conditions of a role. Without any, it gives its permissions always.
type SetConditions struct {
	Scope
	Role       ID       `msgpack:"role"`
	Conditions []string `msgpack:"conditions"`
}

func (c *SetConditions) apply(b *batch) Result {
	o, p, err := b.editableProject(c.Scope)
	if err := base.FirstOf(err, b.requireLevel(base.LevelOfActors)); err != nil {
		return failed(err)
	}
	old, ok := p.RoleTable().ByID(c.Role)
	if !ok {
		return failed(base.RoleNotFound.With(c.Role))
	}
	if err := b.mayEdit(p, roleRecord(old.Name), writing); err != nil {
		return failed(err)
	}
	role, err := project.WithConditions(old, c.Conditions, b.state.Level)
	if err != nil {
		return failed(err)
	}
	if len(project.RuleOf(role).Conditions) > 0 && b.state.Level < base.LevelOfComparisons {
		if including := p.Including(project.NumberOf(role)); including != nil {
			return failed(b.hideRole(o, p, base.ConditionIncluded.With(role.Name, including.Name), "including_role", role.Name))
		}
	}
	if err := base.FirstOf(p.RequireNesting(old), b.maySetConditions(o, p, old, role), b.checkQuotas(o, Usage{Bytes: p.RoleTable().Growth(role)})); err != nil {
		return failed(err)
	}
	if err := b.mayStoreRole(p, old, role); err != nil {
		return failed(err)
	}
	return b.putRole(c.Scope, p, old, role)
}

// markSensitive marks a permission as sensitive or not, unless that should stay as it is.
func (b *batch) markSensitive(d *project.Draft, p *Permission, sensitive *bool) *Error {
	if sensitive == nil {
		return nil
	}
	if err := b.requireLevel(base.LevelOfHistory); err != nil {
		return err
	}
	if *sensitive && !p.Sensitive && d.SensitiveCount() >= MaxSensitivePermissions {
		return base.TooManySensitive.With(d.Name, d.SensitiveCount())
	}
	p.Sensitive = *sensitive
	return nil
}

// escalations remember, for one command, which roles that include others give a sensitive permission.
type escalations struct {
	catalogues project.CatalogueVersion
	byRole     map[number]bool
	visited    int // roles, in all projects
}

// escalates is View.Escalates for many grants, which would otherwise follow the includes of the same roles again and again. From
// LevelOfScopes on, once a command has visited MaxVisitedRoles, every further role that includes others counts as an escalation.
func (b *batch) escalates(d *project.Draft, numbers []number) bool {
	if d.SensitiveCount() == 0 || d.ComposedRoles().Len() == 0 {
		return d.Escalates(numbers)
	}
	known := &b.escalations
	if known.catalogues != d.CatalogueVersion() {
		*known = escalations{d.CatalogueVersion(), map[number]bool{}, known.visited}
	}
	return slices.ContainsFunc(numbers, func(n number) bool {
		if !d.ComposedRoles().Has(n) {
			return d.Escalates([]number{n})
		}
		is, isKnown := known.byRole[n]
		if isKnown {
			return is
		}
		if known.visited >= base.MaxVisitedRoles && b.state.Level >= base.LevelOfScopes {
			return true
		}
		is, visited := d.GivesSensitive(n)
		known.byRole[n], known.visited = is, known.visited+visited
		return is
	})
}
