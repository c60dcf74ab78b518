package fsm

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/index"
)

// PutScopedRole is PutRole for a full name with a scope. It also turns scopes on for the project.
type PutScopedRole PutRole

// PutScopedGroup is the same for PutGroup.
type PutScopedGroup PutGroup

func (c *PutScopedRole) apply(b *batch) Result  { return (*PutRole)(c).put(b, true) }
func (c *PutScopedGroup) apply(b *batch) Result { return (*PutGroup)(c).put(b, true) }

// ParseScope validates the scope of a role or group, and returns its canonical URI.
func ParseScope(text string) (string, error) {
	scope, err := index.ParseURI(text)
	switch {
	case text == "" || scope == "/":
		return "", scopeNotNamed.with(text)
	case err != nil:
		return "", invalidURI(err)
	}
	return scope, nil
}

// ScopedName validates the local name and the scope of a role or group, and returns its full name.
func ScopedName(name, scope string) (string, error) {
	scope, err := ParseScope(scope)
	if err != nil {
		return "", err
	}
	if name == "" || strings.Contains(name, "/") {
		return "", localNameWrong.with(excerpt(name))
	}
	return index.ScopedName(name, scope), nil
}

// validateScopedName fails if a role or group cannot be given this name. optIn says that the command is to turn scopes on. A record that
// exists may keep its name, which can be from before the project used scopes.
func (b *batch) validateScopedName(p *projectDraft, full string, exists, optIn bool) *Error {
	if !optIn && (exists || !p.UsesScopes()) {
		return nil
	}
	if err := b.requireLevel(levelOfScopes); err != nil {
		return err
	}
	name, scope := index.SplitScopedName(full)
	if scope != "" && name == GroupPrefix || scope == "" && (optIn || strings.Contains(full, "@/")) {
		return scopedNameWrong.with(excerpt(full)) // a typing error, or a tenant's text with a slash, must not create something for all tenants
	}
	if p.UsesScopes() {
		return nil
	}
	return b.requireNoScopedNames(p)
}

// requireNoScopedNames fails if turning scopes on would give an existing name another meaning. It runs once in a project's life, unless it
// fails.
func (b *batch) requireNoScopedNames(p *projectDraft) *Error {
	name, found := p.firstScopedName()
	if !found {
		return nil
	}
	if !b.byCluster && !b.mayRead("principal.list", ManagementURI(b.caller.Organisation)) {
		name = hiddenValue
	}
	return scopedNameTaken.with(p.Name, name)
}

func (d *projectDraft) firstScopedName() (name string, found bool) {
	scopeOf := func(name string) string {
		_, scope := index.SplitScopedName(name)
		return scope
	}
	for role := range d.Roles("") {
		if scopeOf(role.Name) != "" {
			return role.Name, true
		}
	}
	for group := range d.Groups("") {
		if scopeOf(group.Name) != "" {
			return group.Name, true
		}
	}
	grants := d.builder.Index()
	for group := range withPrefix(&grants, GroupPrefix) { // groups that callers name in checks need no record
		scope := scopeOf(group)
		if scope == "" || d.isDeletedGroup(group) {
			continue
		}
		for pattern := range grants.Held(group, "") {
			if !isWithinScope(scope, pattern) {
				return group, true
			}
		}
	}
	return "", false
}

// useScopes turns scopes on. No key changes, since no name has the form of a scoped one yet.
func (p *Project) useScopes() { p.roles.order = byScope }

// requireGrantInScope fails if a grant is outside the scope of its group, or of one of its roles.
func (p *Project) requireGrantInScope(principal, pattern string, numbers []number) *Error {
	if !p.UsesScopes() {
		return nil
	}
	if scope := p.ScopeOfPrincipal(principal); !isWithinScope(scope, pattern) {
		return grantOutsideScope.with(principal, scope, excerpt(pattern))
	}
	for _, n := range numbers {
		if !n.IsRole() {
			continue
		}
		if role, ok := p.roles.byNumber(n); ok && !isWithinScope(p.ScopeOf(role.Name), pattern) {
			return grantOutsideScope.with(role.Name, p.ScopeOf(role.Name), excerpt(pattern))
		}
	}
	return nil
}

// requireIncludesInScope fails if a role would carry one that it includes out of that one's scope.
func (p *Project) requireIncludesInScope(name string, includes *IncludedRoles) *Error {
	if includes == nil || !p.UsesScopes() {
		return nil
	}
	for _, id := range includes.Roles {
		if role, ok := p.roles.byID(id); ok && !isWithinScope(p.ScopeOf(role.Name), p.ScopeOf(name)) {
			return includeOutsideScope.with(role.Name, p.ScopeOf(role.Name), name)
		}
	}
	return nil
}

// requireMembersInScope fails if a group would pass on access outside the scope of one of its members.
func (p *Project) requireMembersInScope(group string, members []string) *Error {
	for _, member := range members {
		if scope := p.ScopeOfPrincipal(member); !isWithinScope(scope, p.ScopeOf(group)) {
			return memberOutsideScope.with(member, scope, group)
		}
	}
	return nil
}

// requireSameScope fails if a rename would change the scope of a role.
func (p *Project) requireSameScope(old, name string) *Error {
	if p.ScopeOf(old) != p.ScopeOf(name) {
		return scopeImmutable.with(old, name)
	}
	return nil
}

// maxMoveLookahead is how many grants the leader examines before a move that takes several commands.
const maxMoveLookahead = 100_000

// From levelOfDroppedGrants on, a move out of a group's scope drops its grants of deleted roles and permissions. Before, it was
// rejected over these grants, which nobody can see.
const levelOfDroppedGrants = 22

// requireMoveInScope fails if a move would move a scope, or take one of these grants out of its scope.
func (b *batch) requireMoveInScope(o *organisationDraft, p *projectDraft, from, to string, found []share, more bool) *Error {
	if !p.UsesScopes() {
		return nil
	}
	if roles, groups := p.hasScoped(from); roles || groups {
		return scopeMoved.with(excerpt(from))
	}
	inScope := func(g index.Grant, numbers []number) *Error {
		isLive := func(n number) bool { return !p.isDeleted(n) }
		if p.isDeletedGroup(g.Principal) || b.state.Level >= levelOfDroppedGrants && !slices.ContainsFunc(numbers, isLive) {
			return nil
		}
		return p.requireGrantInScope(g.Principal, to+strings.TrimPrefix(g.Pattern, from), numbers)
	}
	if more && b.isDryRun { // rather than stop halfway
		looked := 0
		for g := range p.within(from) {
			if looked++; looked > maxMoveLookahead {
				break
			}
			if err := inScope(g, numbersIn(g)); err != nil {
				return b.hideMoved(o, p, err, from)
			}
		}
	}
	for _, g := range found {
		if err := inScope(g.Grant, g.numbers); err != nil {
			return b.hideMoved(o, p, err, from)
		}
	}
	return nil
}

// hasScoped reports whether any roles, and any groups, have their scope on a resource or below it.
func (p *Project) hasScoped(uri string) (roles, groups bool) {
	if !p.UsesScopes() {
		return false, false
	}
	someRoles, _ := take(p.RolesIn(uri, ""), 1)
	someGroups, _ := take(p.GroupsIn(uri, ""), 1)
	return len(someRoles) > 0, len(someGroups) > 0
}

// mayDeleteScoped fails unless the caller may delete the roles and groups whose scope is on a resource or below it.
func (b *batch) mayDeleteScoped(o *organisationDraft, p *projectDraft, uri string) (err *Error) {
	roles, groups := p.hasScoped(uri)
	if roles {
		err = b.requireOn("role.delete", o, p, uri)
	}
	if groups {
		err = firstOf(err, b.requireOn("group.update", o, p, uri))
	}
	return err
}

// deleteScoped deletes the groups and then the roles whose scope is on a resource or below it, in at most so many changes, and reports
// whether more remain. Their grants must be gone. Each membership is a change of its own, so that a group of any size can be undone.
func (b *batch) deleteScoped(scope Scope, p *projectDraft, uri string, left int) (more bool) {
	if !p.UsesScopes() {
		return false
	}
	room := maxEntryBytes / 8 // for descriptions and the permissions of roles: the names are limited by left
	groups, _ := take(p.GroupsIn(uri, ""), left)
	for _, group := range groups {
		if left = b.emptyGroup(scope, p, group.Name, left); left == 0 || room <= 0 {
			return true
		}
		b.deleteEmptyGroup(scope, p, group)
		left, room = left-1, room-len(group.Description)
	}
	roles, _ := take(p.RolesIn(uri, ""), left)
	for _, role := range roles {
		if room <= 0 || b.deleteRole(scope, p, role) != nil {
			break
		}
		deleted := &b.changes[len(b.changes)-1]
		room -= len(deleted.Description) + len(deleted.Conditions) + len(deleted.Removed)*(MaxNameBytes+idBytes)
	}
	hasRoles, hasGroups := p.hasScoped(uri)
	return hasRoles || hasGroups
}

// emptyGroup removes the members of a group, and the group from others, in at most so many changes. It returns how many are left.
func (b *batch) emptyGroup(scope Scope, p *projectDraft, group string, left int) int {
	members, left := take(p.Memberships().On(group, ""), left)
	outer, left := take(keysOf(p.Memberships().Held(group, "")), left)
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
	p.setMemberships(memberships)
	return left
}

// groupsWithin returns the groups of a principal whose scope is on a resource or below it.
func (p *Project) groupsWithin(principal, uri string) []string {
	return slices.Collect(where(p.ownGroupsOf(principal, ""), func(group string) bool { return isWithinScope(uri, p.ScopeOf(group)) }))
}
