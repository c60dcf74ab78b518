package permissions

import (
	"slices"

	"github.com/remit-io/remit/fsm"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/convert"
)

// An inheritance describes what a principal's grants give on one resource. Its response has no place for links, so it must leave out what
// their limits block.
type inheritance struct {
	convert.View
	principal, uri string
	ancestors      map[*fsm.Permission][]string // from which a permission is passed on; nil stands for any
}

// messages returns the parts of a grant that reach the resource. Of a role that does so in part, it returns those permissions instead.
func (in *inheritance) messages(g fsm.Grant) (permissions []*permissionsv1.Permission, roles []*permissionsv1.Role) {
	if !in.Project.HasLimitedLinks() || in.Project.Applies(g.URI, in.uri) {
		return in.GrantedPermissions(g), in.GrantedRoles(g)
	}
	isBlocked := func(permission *fsm.Permission) bool { return !in.passesOn(g.URI, permission) }
	whole := fsm.Grant{Principal: g.Principal, URI: g.URI, Permissions: slices.DeleteFunc(slices.Clone(g.Permissions), isBlocked)}
	for _, role := range g.Roles {
		always := in.Project.RolePermissions(role)
		if !slices.ContainsFunc(slices.Concat(always, in.Project.ConditionalPermissions(role)), isBlocked) && !isBlocked(nil) {
			whole.Roles = append(whole.Roles, role)
		} else if len(role.Conditions()) == 0 { // a permission could not say that it has conditions
			for _, m := range in.PermissionMessages(slices.DeleteFunc(slices.Clone(always), isBlocked)) {
				m.Until = convert.Until(in.Project.RoleEnd(g.Principal, g.URI, role))
				permissions = append(permissions, m)
			}
		}
	}
	return append(in.GrantedPermissions(whole), permissions...), in.GrantedRoles(whole)
}

// passesOn reports whether the limits of links let a permission through from a grant on a pattern. Like the call, it ignores stops.
func (in *inheritance) passesOn(pattern string, permission *fsm.Permission) bool {
	ancestors, isKnown := in.ancestors[permission]
	if !isKnown {
		restricted := in.Project.WithoutResourceStops().WithRestrictionsOf(fsm.Subject{Principal: in.principal}, permission)
		ancestors = restricted.Ancestors(in.uri, nil)
		in.ancestors[permission] = ancestors
	}
	return slices.ContainsFunc(ancestors, func(uri string) bool { return in.Project.Applies(pattern, uri) })
}
