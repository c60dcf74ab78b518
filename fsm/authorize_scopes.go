package fsm

import "strings"

// The admin permissions for a scoped role or group are held on its scope. Those on /role and /group cover only unscoped ones.

// resourceURI is where the admin permissions on a resource of the project are granted.
func (p *Project) resourceURI(organisation ID, pattern string) string {
	var space [256]byte
	return string(append(appendManagementURI(space[:0], organisation, "project", p.Name, "resource"), strings.TrimSuffix(pattern, "/")...))
}

// roleURI is the same for a role.
func (p *Project) roleURI(organisation ID, role *Role) string {
	if scope := p.ScopeOf(role.Name); scope != "" {
		return p.resourceURI(organisation, scope)
	}
	return ManagementURI(organisation, "role", role.ID.String())
}

// groupURI is the same for a group. An unscoped one is changed as a "group", and read as a "principal".
func (p *Project) groupURI(organisation ID, kind, name string) string {
	if scope := p.ScopeOfPrincipal(name); scope != "" {
		return p.resourceURI(organisation, scope)
	}
	return ManagementURI(organisation, kind, name)
}

// mayChangeScopedGroup fails unless the caller may change a group that has a scope. If the project started to use scopes after the call
// arrived, the call was authorized on /group.
func (b *batch) mayChangeScopedGroup(o *organisationDraft, p *projectDraft, name string) *Error {
	if scope := p.ScopeOfPrincipal(name); scope != "" {
		return b.requireOn("group.update", o, p, scope)
	}
	return nil
}

// mayRenameRole fails unless the caller may take a name. A scoped role stays in its scope, where the caller may update every role.
func (b *batch) mayRenameRole(o *organisationDraft, p *projectDraft, old *Role, name string) *Error {
	if p.ScopeOf(old.Name) != "" {
		return nil
	}
	return b.require("role.update", ManagementURI(o.ID, "role", name))
}

// mayNameScopedRoles fails unless the caller may grant all scoped roles that can be granted on a resource or below it.
func (b *batch) mayNameScopedRoles(o *organisationDraft, p *projectDraft, uri string) *Error {
	if !p.UsesScopes() {
		return nil
	}
	for end := 1; end < len(uri); end++ {
		if uri[end] != '/' {
			continue
		}
		// The roles of a scope sort before those below it.
		if first, _ := take(p.RolesIn(uri[:end], ""), 1); len(first) > 0 && p.ScopeOf(first[0].Name) == uri[:end] {
			return b.requireOn("role.get", o, p, uri[:end])
		}
	}
	if some, _ := take(p.RolesIn(uri, ""), 1); len(some) > 0 {
		return b.requireOn("role.get", o, p, uri)
	}
	return nil
}

// mayRestoreRole fails unless the caller could create a deleted scoped role with what it had. To restore an unscoped one takes the admin
// permissions for every role.
func (b *batch) mayRestoreRole(o *organisationDraft, p *projectDraft, id ID, name string) *Error {
	if p.ScopeOf(name) == "" {
		return nil
	}
	var numbers []number
	permissions, roles := p.OwnOf(id)
	for _, id := range permissions {
		if permission, ok := p.permissions.byID(id); ok {
			numbers = append(numbers, permission.number)
		}
	}
	for _, id := range roles {
		if role, ok := p.roles.byID(id); ok {
			numbers = append(numbers, role.number)
		}
	}
	return b.mayName(o, p, numbers)
}

// mayList reports whether errors may name the principals and groups on a resource, or with "" those of the whole project.
func (b *batch) mayList(organisation ID, p *projectDraft, uri string) bool {
	return b.mayRead("principal.list", ManagementURI(organisation)) ||
		uri != "" && p.UsesScopes() && b.mayRead("principal.list", p.resourceURI(organisation, uri))
}

// reachOf returns the resource on and below which the members of a group can get access through it.
func (p *Project) reachOf(group string) string {
	if scope := p.ScopeOfPrincipal(group); scope != "" {
		return scope
	}
	return "/"
}
