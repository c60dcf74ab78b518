package fsm

import (
	"cmp"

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
	return base.FirstOf(b.mayName(o, p, numbers), b.mayHandOut(p, numbers))
}

// mayList reports whether errors may name the principals and groups on a resource, or with "" those of the whole project.
func (b *batch) mayList(organisation ID, p *project.Draft, uri string) bool {
	return b.mayRead("principal.list", ManagementURI(organisation)) ||
		uri != "" && p.UsesScopes() && b.mayRead("principal.list", p.ResourceURI(organisation, uri))
}

// Tenants get a reserved permission only as the product hands it out: by its own grants, or in standard roles (see mayHandOut). Removing
// a principal, a resource or a group takes reserved grants along whoever asks, because leaving them would leave access behind.

// mayChangeReserved fails if a permission is reserved, and the caller may grant it to a principal, or revoke it, only within a resource.
// The permission may be nil. It is hidden from a caller who did not name it, and cannot read it.
func (b *batch) mayChangeReserved(o *project.OrganisationDraft, p *project.Draft, reserved *Permission, principal string, isRevoked, isNamed bool) *Error {
	right := "principal.assignment.create"
	if isRevoked {
		right = "principal.assignment.delete"
	}
	if reserved == nil || b.requireOn(right, o, p, "/") == nil ||
		!isRevoked && principal != Everyone && b.require(right, ManagementURI(o.ID, "principal", principal)) == nil {
		return nil
	}
	err := base.ReservedGranted.With(cmp.Or(reserved.Name, reserved.ID.String()), right, p.ResourceURI(o.ID, "/"))
	if isNamed {
		return err
	}
	return b.hidePermissions(o, err, "")
}

// mayMoveReserved is mayChangeReserved for the grants that a move revokes in one place and grants in another.
func (b *batch) mayMoveReserved(o *project.OrganisationDraft, p *project.Draft, from, to string, found []project.Share, more bool) *Error {
	if b.state.Level < base.LevelOfRules {
		return nil
	}
	mayMove := func(principal string, numbers []number) *Error {
		reserved := p.FirstReserved(numbers, true)
		if p.IsDeletedGroup(principal) {
			return nil
		}
		if reserved == nil {
			return b.mayHandOut(p, numbers)
		}
		return base.FirstOf(b.mayChangeReserved(o, p, reserved, principal, true, false), b.mayChangeReserved(o, p, reserved, principal, false, false))
	}
	for _, g := range found {
		if err := mayMove(g.Principal, g.Numbers); err != nil {
			return err
		}
	}
	if !more || !b.isDryRun || base.FirstOf(b.requireOn("principal.assignment.delete", o, p, "/"), b.requireOn("principal.assignment.create", o, p, "/")) == nil ||
		!base.Any(p.Permissions(""), func(x *Permission) bool { return x.Reserved }) {
		return nil
	}
	if !b.looksAhead(moveOf(p, from, to)) {
		return nil
	}
	looked := 0
	for g := range p.GrantsIn(from) {
		if looked++; looked > maxMoveLookahead {
			break
		}
		if err := mayMove(g.Principal, project.NumbersIn(g)); err != nil {
			return err
		}
	}
	return nil
}
