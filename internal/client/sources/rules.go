package sources

import (
	"context"
	"slices"
	"strings"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"

	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/conditions"
)

// Rules are the requirements of the permissions that the key may see, and which of them are reserved.
type Rules struct {
	All []*permissionsv1.Permission
	// Err says why some are missing.
	Err        error
	c          *api.Connection
	byNameOrID map[string]*permissionsv1.Permission
	requiredBy map[string][]string
	roles      map[string][]string // the permissions of those that were read
}

// ReadRules reads the rules of the project. After an error, it returns those before it.
func ReadRules(ctx context.Context, c *api.Connection) *Rules {
	r := &Rules{c: c, byNameOrID: map[string]*permissionsv1.Permission{}, requiredBy: map[string][]string{}, roles: map[string][]string{}}
	if c.Project == api.AdminProject { // admin permissions have no requirements
		return r
	}
	list := permissionsv1.NewPermissionsServiceClient(c.Node()).ListPermissions
	all, err := api.Collect(ctx, api.All(), list, &permissionsv1.ListPermissionsRequest{ProjectName: c.Project})
	r.All, r.Err = all.GetPermissions(), err
	for _, p := range r.All {
		r.byNameOrID[p.GetName()], r.byNameOrID[p.GetId()] = p, p
		for _, required := range conditions.Permissions(p.GetRequirements()...) {
			r.requiredBy[required.GetPermission()] = append(r.requiredBy[required.GetPermission()], p.GetName())
		}
	}
	return r
}

// Exist reports whether a permission is known to be required or reserved.
func (r *Rules) Exist() bool {
	return len(r.requiredBy) > 0 || slices.ContainsFunc(r.All, (*permissionsv1.Permission).GetReserved)
}

// Name returns the name of a permission that may be given by ID.
func (r *Rules) Name(permission string) string {
	if p := r.byNameOrID[permission]; p != nil {
		return p.GetName()
	}
	return permission
}

// IsReserved reports whether a permission is known to be reserved.
func (r *Rules) IsReserved(permission string) bool { return r.byNameOrID[permission].GetReserved() }

// IsOnlyRequired reports whether a permission is known to exist as a requirement: another requires it, and it is reserved or requires
// nothing itself.
func (r *Rules) IsOnlyRequired(permission string) bool {
	p := r.byNameOrID[permission]
	return len(r.requiredBy[p.GetName()]) > 0 && (p.GetReserved() || len(p.GetRequirements()) == 0)
}

// IsOnlyAlternative reports whether each requirement that names a permission can also be met without it.
func (r *Rules) IsOnlyAlternative(permission string) bool {
	return !slices.ContainsFunc(r.requiredBy[permission], func(by string) bool {
		return slices.ContainsFunc(r.byNameOrID[by].GetRequirements(), func(one *permissionsv1.Requirement) bool { return one.GetPermission() == permission })
	})
}

// Given returns the names of some permissions, and of those in some roles. It returns false if a role is empty or cannot be read.
func (r *Rules) Given(ctx context.Context, roles, permissions []string) (given []string, ok bool) {
	given, ok = cli.Map(permissions, r.Name), true
	for _, id := range roles {
		listed, isRead := r.roles[id]
		if !isRead {
			role, _ := permissionsv1.NewPermissionsServiceClient(r.c.Node()).GetRole(ctx, &permissionsv1.GetRoleRequest{ProjectName: r.c.Project, Id: id})
			listed = slices.Concat(cli.Names(role.GetPermissions()), role.GetIncludedRoles().GetConditionalPermissions())
			r.roles[id] = listed
		}
		given, ok = append(given, listed...), ok && len(listed) > 0
	}
	return cli.Distinct(given), ok
}

// Requiring returns the permissions that require one of these, directly or through others.
func (r *Rules) Requiring(permissions ...string) (all []string) {
	seen := map[string]bool{}
	for queue := slices.Clone(permissions); len(queue) > 0; queue = queue[1:] {
		for _, name := range r.requiredBy[queue[0]] {
			if !seen[name] {
				seen[name], all, queue = true, append(all, name), append(queue, name)
			}
		}
	}
	return all
}

// IsCheckedWithin reports whether a requirement can be checked on a resource or below it.
func IsCheckedWithin(r *permissionsv1.Requirement, uri string) bool {
	_, overlaps := index.Meet(r.GetOn(), uri)
	return r.GetOn() == "" || r.GetOn() != "/" && overlaps && strings.Count(r.GetOn(), "/") >= strings.Count(uri, "/")
}

// Escaping returns the permissions that require one that is stopped on a resource, but only above it, where the stop does not apply.
func (r *Rules) Escaping(stopped []string, uri string) []string {
	stopped = cli.Map(stopped, r.Name)
	denied, left := slices.Clone(stopped), r.Requiring(stopped...)
	for i := 0; i < len(denied); i++ {
		for _, name := range r.requiredBy[denied[i]] {
			required := conditions.Permissions(r.byNameOrID[name].GetRequirements()...)
			if !slices.Contains(denied, name) && slices.ContainsFunc(required, func(one *permissionsv1.Requirement) bool {
				isAbove := !IsCheckedWithin(one, uri) && index.Covers(one.GetOn(), uri)
				return one.GetPermission() == denied[i] && !isAbove
			}) {
				denied = append(denied, name)
			}
		}
	}
	return slices.DeleteFunc(left, func(name string) bool { return slices.Contains(denied, name) })
}

// FirstNames is cli.NameList for a list that may be long.
func FirstNames(names []string) string {
	const shown = 3
	if len(names) <= shown {
		return cli.NameList(names)
	}
	return cli.NameList(names[:shown]) + " and " + cli.Count(len(names)-shown, "other")
}
