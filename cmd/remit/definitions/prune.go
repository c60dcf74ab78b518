package definitions

import (
	"maps"
	"slices"
	"time"

	"github.com/remit-io/remit/cmd/remit/cli"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// prune deletes what the file owns, and names nowhere.
func (p *plan) prune(f *file, now *project, today time.Time) {
	named := map[grantKey]bool{}
	permissions, roles, groups := f.defined()
	elsewhere := f.references()
	maps.Copy(permissions, setOfNames(elsewhere.permissions))
	maps.Copy(roles, setOfNames(elsewhere.roles))
	maps.Copy(groups, setOfNames(elsewhere.groups))
	for _, g := range f.grants {
		named[grantKey{g.principal.text, g.resource.text}] = true
		groups[g.principal.text] = true
	}
	for _, key := range slices.SortedFunc(maps.Keys(now.grants), grantKey.compare) {
		if !named[key] {
			p.grant(key, nil, now.grants[key], today)
		}
	}
	p.open(f, now)
	for _, role := range slices.Sorted(maps.Keys(now.roles)) {
		if !roles[role] && f.ownsRole(now, role) {
			p.say("- role %s", cli.Name(role))
			p.change(&changesv1.Change{Change: &changesv1.Change_DeleteRole{DeleteRole: &permissionsv1.DeleteRoleRequest{Id: now.roles[role].GetId()}}})
			p.deleted = append(p.deleted, role)
		}
	}
	for _, group := range slices.Sorted(maps.Keys(now.groups)) {
		if !groups[group] && f.ownsGroup(now, group) {
			p.say("- %s", cli.Name(group))
			p.change(&changesv1.Change{Change: &changesv1.Change_DeleteGroup{DeleteGroup: &accessv1.DeleteGroupRequest{Name: group}}})
		}
	}
	if f.ownsPermissions {
		for _, permission := range slices.Sorted(maps.Keys(now.permissions)) {
			if !permissions[permission] {
				p.say("- permission %s", cli.Name(permission))
				p.change(&changesv1.Change{Change: &changesv1.Change_DeletePermission{DeletePermission: &permissionsv1.DeletePermissionRequest{Name: permission}}})
			}
		}
	}
}

// strayGroups returns the groups of the project that a file only grants to, although it owns them. The file means a name that
// callers pass with a check. Whoever creates a group of that name gives its members the grants.
func (f *file) strayGroups(now *project) (strays []string) {
	if !f.ownsGroups && !f.hasScopes {
		return nil
	}
	_, _, defined := f.defined()
	maps.Copy(defined, setOfNames(f.references().groups))
	for _, principal := range sorted(f.principals()) {
		if now.groups[principal] != nil && !defined[principal] && f.ownsGroup(now, principal) {
			strays = append(strays, principal)
		}
	}
	return strays
}

// deleteStray deletes a group, and keeps what its name was granted. A deletion takes the grants along, so they are given again. They
// and the members are removed before it: a node deletes a large group in the background, and rejects grants to it until then.
func (p *plan) deleteStray(group string, now *project) {
	p.members(group, now.members[group], nil)
	p.say("- %s, but not its grants", cli.Name(group))
	grants, describe := now.strays[group], func(r rightKey) string { return r.name }
	keys := slices.SortedFunc(maps.Keys(grants), grantKey.compare)
	for _, key := range keys {
		p.changeGrant(key, compare(grants[key], nil, describe))
	}
	p.change(&changesv1.Change{Change: &changesv1.Change_DeleteGroup{DeleteGroup: &accessv1.DeleteGroupRequest{Name: group}}})
	for _, key := range keys {
		p.changeGrant(key, compare(nil, grants[key], describe))
	}
}

// open opens what is closed and does not stand in the list of the file, if it has one.
func (p *plan) open(f *file, now *project) {
	closed := setOfNames(f.closed)
	for _, uri := range slices.Sorted(maps.Keys(now.closed)) {
		if f.hasClosed && !closed[uri] {
			p.say("- closed %s", cli.Name(uri))
			p.change(&changesv1.Change{Change: &changesv1.Change_OpenResource{OpenResource: &changesv1.OpenResourceRequest{ResourceUri: uri}}})
		}
	}
}
