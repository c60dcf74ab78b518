package fsm

import (
	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// The admin permissions for a scoped role or group are held on its scope. Those on /role and /group cover only unscoped ones.

// mayChangeScopedGroup fails unless the caller may change a group that has a scope. If the project started to use scopes after the call
// arrived, the call was authorized on /group.
func (b *batch) mayChangeScopedGroup(o *project.OrganisationDraft, p *project.Draft, name string) *Error {
	if scope := p.ScopeOfPrincipal(name); scope != "" {
		return b.requireOn("group.update", o, p, scope)
	}
	return nil
}

// mayRenameRole fails unless the caller may take a name. A scoped role stays in its scope, where the caller may update every role.
func (b *batch) mayRenameRole(o *project.OrganisationDraft, p *project.Draft, old *Role, name string) *Error {
	if p.ScopeOf(old.Name) != "" {
		return nil
	}
	return b.require("role.update", ManagementURI(o.ID, "role", name))
}

// mayNameScopedRoles fails unless the caller may grant all scoped roles that can be granted on a resource or below it.
func (b *batch) mayNameScopedRoles(o *project.OrganisationDraft, p *project.Draft, uri string) *Error {
	if !p.UsesScopes() {
		return nil
	}
	for end := 1; end < len(uri); end++ {
		if uri[end] != '/' {
			continue
		}
		// The roles of a scope sort before those below it.
		if first, _ := base.Take(p.RolesIn(uri[:end], ""), 1); len(first) > 0 && p.ScopeOf(first[0].Name) == uri[:end] {
			return b.requireOn("role.get", o, p, uri[:end])
		}
	}
	if some, _ := base.Take(p.RolesIn(uri, ""), 1); len(some) > 0 {
		return b.requireOn("role.get", o, p, uri)
	}
	return nil
}

// mayRestoreRole fails unless the caller could create a deleted scoped role with what it had. To restore an unscoped one takes the admin
// permissions for every role.
func (b *batch) mayRestoreRole(o *project.OrganisationDraft, p *project.Draft, id ID, name string) *Error {
	if p.ScopeOf(name) == "" {
		return nil
	}
	var numbers []number
	permissions, roles := p.OwnOf(id)
	for _, id := range permissions {
		if permission, ok := p.PermissionTable().ByID(id); ok {
			numbers = append(numbers, project.NumberOf(permission))
		}
	}
	for _, id := range roles {
		if role, ok := p.RoleTable().ByID(id); ok {
			numbers = append(numbers, project.NumberOf(role))
		}
	}
	return b.mayName(o, p, numbers)
}

// mayList reports whether errors may name the principals and groups on a resource, or with "" those of the whole project.
func (b *batch) mayList(organisation ID, p *project.Draft, uri string) bool {
	return b.mayRead("principal.list", ManagementURI(organisation)) ||
		uri != "" && p.UsesScopes() && b.mayRead("principal.list", p.ResourceURI(organisation, uri))
}
