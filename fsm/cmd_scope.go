package fsm

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// PutScopedRole is PutRole for a full name with a scope. It also turns scopes on for the project.
type PutScopedRole PutRole

// PutScopedGroup is the same for PutGroup.
type PutScopedGroup PutGroup

func (c *PutScopedRole) apply(b *batch) Result { return (*PutRole)(c).put(b, true) }

func (c *PutScopedGroup) apply(b *batch) Result { return (*PutGroup)(c).put(b, true) }

// ScopedName validates the local name and the scope of a role or group, and returns its full name.
func ScopedName(name, scope string) (string, error) {
	scope, err := ParseScope(scope)
	if err != nil {
		return "", err
	}
	if name == "" || strings.Contains(name, "/") {
		return "", base.LocalNameWrong.With(base.Excerpt(name))
	}
	return index.ScopedName(name, scope), nil
}

// validateScopedName fails if a role or group cannot be given this name. optIn says that the command is to turn scopes on. A record that
// exists may keep its name, which can be from before the project used scopes.
func (b *batch) validateScopedName(p *project.Draft, full string, exists, optIn bool) *Error {
	if !optIn && (exists || !p.UsesScopes()) {
		return nil
	}
	if err := b.requireLevel(base.LevelOfScopes); err != nil {
		return err
	}
	name, scope := index.SplitScopedName(full)
	if scope != "" && name == GroupPrefix || scope == "" && (optIn || strings.Contains(full, "@/")) {
		return base.ScopedNameWrong.With(base.Excerpt(full)) // a typing error, or a tenant's text with a slash, must not create something for all tenants
	}
	if p.UsesScopes() {
		return nil
	}
	return b.requireNoScopedNames(p)
}

// requireNoScopedNames fails if turning scopes on would give an existing name another meaning. It runs once in a project's life, unless it
// fails.
func (b *batch) requireNoScopedNames(p *project.Draft) *Error {
	name, found := p.FirstScopedName()
	if !found {
		return nil
	}
	if !b.byCluster && !b.mayRead("principal.list", ManagementURI(b.caller.Organisation)) {
		name = base.HiddenValue
	}
	return base.ScopedNameTaken.With(p.Name, name)
}

// requireMoveInScope fails if a move would move a scope, or take one of these grants out of its scope.
func (b *batch) requireMoveInScope(o *project.OrganisationDraft, p *project.Draft, from, to string, found []project.Share, more bool) *Error {
	if !p.UsesScopes() {
		return nil
	}
	if roles, groups := p.HasScoped(from); roles || groups {
		return base.ScopeMoved.With(base.Excerpt(from))
	}
	inScope := func(g index.Grant, numbers []number) *Error {
		isLive := func(n number) bool { return !p.IsDeleted(n) }
		if p.IsDeletedGroup(g.Principal) || b.state.Level >= base.LevelOfDroppedGrants && !slices.ContainsFunc(numbers, isLive) {
			return nil
		}
		return p.RequireGrantInScope(g.Principal, to+strings.TrimPrefix(g.Pattern, from), numbers)
	}
	if more && b.looksAhead(moveOf(p, from, to)) {
		looked := 0
		for g := range p.GrantsIn(from) {
			if looked++; looked > maxMoveLookahead {
				break
			}
			if err := inScope(g, project.NumbersIn(g)); err != nil {
				return b.hideMoved(o, p, err, from)
			}
		}
	}
	for _, g := range found {
		if err := inScope(g.Grant, g.Numbers); err != nil {
			return b.hideMoved(o, p, err, from)
		}
	}
	return nil
}

// mayDeleteScoped fails unless the caller may delete the roles and groups whose scope is on a resource or below it.
func (b *batch) mayDeleteScoped(o *project.OrganisationDraft, p *project.Draft, uri string) (err *Error) {
	roles, groups := p.HasScoped(uri)
	if roles {
		err = b.requireOn("role.delete", o, p, uri)
	}
	if groups {
		err = base.FirstOf(err, b.requireOn("group.update", o, p, uri))
	}
	return err
}

// deleteScoped deletes the groups and then the roles whose scope is on a resource or below it, in at most so many changes, and reports
// whether more remain. Their grants must be gone. Each membership is a change of its own, so that a group of any size can be undone.
func (b *batch) deleteScoped(scope Scope, p *project.Draft, uri string, left int) (more bool) {
	if !p.UsesScopes() {
		return false
	}
	room := base.MaxEntryBytes / 8 // for descriptions and the permissions of roles: the names are limited by left
	groups, _ := base.Take(p.GroupsIn(uri, ""), left)
	for _, group := range groups {
		if left = b.emptyGroup(scope, p, group.Name, left); left == 0 || room <= 0 {
			return true
		}
		b.deleteEmptyGroup(scope, p, group)
		left, room = left-1, room-len(group.Description)
	}
	roles, _ := base.Take(p.RolesIn(uri, ""), left)
	for _, role := range roles {
		if room <= 0 || b.deleteRole(scope, p, role) != nil {
			break
		}
		deleted := &b.changes[len(b.changes)-1]
		room -= len(deleted.Description) + len(deleted.Conditions) + len(deleted.Removed)*(MaxNameBytes+base.IDBytes)
	}
	hasRoles, hasGroups := p.HasScoped(uri)
	return hasRoles || hasGroups
}

// emptyGroup removes the members of a group, and the group from others, in at most so many changes. It returns how many are left.
func (b *batch) emptyGroup(scope Scope, p *project.Draft, group string, left int) int {
	members, left := base.Take(p.Memberships().On(group, ""), left)
	outer, left := base.Take(base.KeysOf(p.Memberships().Held(group, "")), left)
	if len(members)+len(outer) == 0 {
		return left
	}
	memberships := p.Memberships().Build()
	for _, member := range members {
		b.removeMember(scope, p, memberships, member, group)
	}
	for _, other := range outer {
		b.removeMember(scope, p, memberships, group, other)
	}
	p.SetMemberships(memberships)
	return left
}
