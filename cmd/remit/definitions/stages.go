package definitions

import (
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// inStages orders the changes of a plan so that no prefix of them allows what neither the project nor the file does:
//
//  1. Roles, groups, links and closed resources become as narrow as in both. Old grants then give no more than before, and new ones no more
//     than in the end.
//  2. Grants change, and what the file does not name is deleted.
//  3. With the old grants gone, roles, groups, links and closed resources widen to what the file says.
//
// New grants come before deletions, so that nobody lacks access while one role replaces another. That is safe only if the file defines
// all that it gives: a role or group that it does not define could contain what is yet to be deleted.
//
// Resources change their parents together, after all deletions and before all new grants: a resource must inherit neither a new grant
// from its old parent, nor an old grant from its new one.
func (p *plan) inStages(roles []comparedRole, definesAll bool) []*changesv1.Change {
	var permissions, narrowing, grants, revokes, deletions, moves, widening []*changesv1.Change
	changedRoles := map[string]bool{}
	for _, c := range p.changes[p.strays:] {
		if p.isMove(c) {
			moves = append(moves, c)
			continue
		}
		switch change := c.Change.(type) {
		case *changesv1.Change_CreatePermission:
			permissions = append(permissions, c)
		case *changesv1.Change_CreateRole:
			changedRoles[change.CreateRole.Name] = true
		case *changesv1.Change_CreateScopedRole:
			changedRoles[index.ScopedName(change.CreateScopedRole.Name, change.CreateScopedRole.Scope)] = true
		case *changesv1.Change_SetRoleConditions:
			changedRoles[change.SetRoleConditions.Role] = true
		case *changesv1.Change_CreateGroup, *changesv1.Change_CreateScopedGroup, *changesv1.Change_RemoveMembers, *changesv1.Change_CloseResource,
			*changesv1.Change_UnlinkResource:
			narrowing = append(narrowing, c)
		case *changesv1.Change_Grant:
			grants = append(grants, c)
		case *changesv1.Change_Revoke:
			revokes = append(revokes, c)
		case *changesv1.Change_DeleteRole, *changesv1.Change_DeleteGroup, *changesv1.Change_DeletePermission:
			deletions = append(deletions, c)
		default: // members join, and resources are opened, linked and named
			widening = append(widening, c)
		}
	}
	var narrowRoles, widenRoles []*changesv1.Change
	isConditional := map[string]bool{}
	for _, r := range roles { // each behind those that it includes
		isConditional[r.text] = len(r.now.GetConditions()) > 0
		if changedRoles[r.text] {
			first, last := r.inStages(isConditional)
			narrowRoles, widenRoles = append(narrowRoles, first...), append(widenRoles, last...)
		}
	}
	middle := slices.Concat(grants, revokes, deletions)
	if !definesAll && len(deletions) > 0 || len(moves) > 0 {
		middle = slices.Concat(revokes, deletions, moves, grants)
	}
	return slices.Concat(p.changes[:p.strays], permissions, narrowRoles, narrowing, middle, widenRoles, widening)
}

// inStages returns the changes that narrow a role to what it gives both now and in the file, and those that complete it.
func (r comparedRole) inStages(isConditional map[string]bool) (first, last []*changesv1.Change) {
	had, wanted := setOf(r.now.GetConditions()), setOfNames(r.conditions)
	both := maps.Clone(had)
	maps.Copy(both, wanted)
	gives := map[string]bool{}
	for _, permission := range r.now.GetPermissions() {
		gives[permission.GetName()] = true
	}
	narrow := roleContent{maps.Clone(r.wanted.own), maps.Clone(r.wanted.includes)}
	switch {
	case r.now == nil: // nobody has it yet; below level 20, a role that still has conditions cannot be included
		maps.DeleteFunc(narrow.includes, func(role string, _ bool) bool { return isConditional[role] })
	case len(both) > len(had) && (r.isIncluded || len(both) > fsm.MaxConditions): // it cannot have its new conditions yet
		narrow, both = roleContent{}, had
	default:
		maps.DeleteFunc(narrow.own, func(permission string, _ bool) bool { return !gives[permission] })
		maps.DeleteFunc(narrow.includes, func(role string, _ bool) bool { return !r.had.includes[role] })
	}
	first = append(first, r.put(narrow))
	if !maps.Equal(both, had) {
		first = append(first, r.setConditions(sorted(both)))
	}
	if len(both)+len(wanted) > 0 {
		last = append(last, r.setConditions(textsOf(r.conditions)))
	}
	if !maps.Equal(narrow.own, r.wanted.own) || !maps.Equal(narrow.includes, r.wanted.includes) {
		last = append(last, r.put(r.wanted))
	}
	return first, last
}

// definesAllItGives reports whether the file has the content of each role and group that it uses.
func (f *file) definesAllItGives() bool {
	used := f.references()
	return len(used.roles)+len(used.groups) == 0 && !slices.ContainsFunc(f.groups, func(g group) bool { return !g.hasMembers })
}
