package rpc

import (
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/convert"
)

// Scoped and unscoped roles have their calls in different services. This file has what those share.

// A RoleRequest creates or updates a role.
type RoleRequest interface {
	GetProjectName() string
	GetDescription() string
	GetPermissions() []string
	GetIncludedRoles() *permissionsv1.IncludedRoles
}

// WeighRole counts the permissions of a role that is written: its response describes them all.
func WeighRole(request any) Weight {
	named := len(request.(RoleRequest).GetPermissions())
	return Weight{Names: named, Permissions: min(named, fsm.MaxCallRights)}
}

// ReplayedRole describes a role in the response to a retry. Its permissions appear as they are now, or by name alone. If the request named
// no included roles, they are those that the role has now.
func (c *Call) ReplayedRole(req RoleRequest, id fsm.ID, name string) *permissionsv1.Role {
	role := &permissionsv1.Role{
		Id: id.String(), OrganisationId: c.Caller.Organisation.ID.String(), Name: name, Description: req.GetDescription(),
		ProjectName: req.GetProjectName(), IncludedRoles: req.GetIncludedRoles(),
	}
	if included := role.IncludedRoles; included.GetListedAreDirect() { // which only requests have
		role.IncludedRoles = &permissionsv1.IncludedRoles{Roles: included.Roles}
	}
	v, visible := c.VisibleProject(req.GetProjectName())
	for _, name := range req.GetPermissions() {
		message := &permissionsv1.Permission{Name: name, OrganisationId: role.OrganisationId, ProjectName: role.ProjectName}
		if visible {
			if p, ok := v.Project.Permission(name); ok {
				message = v.PermissionMessage(p)
			}
		}
		role.Permissions = append(role.Permissions, message)
	}
	byName := func(a, b *permissionsv1.Permission) int { return strings.Compare(a.Name, b.Name) }
	slices.SortFunc(role.Permissions, byName)
	role.Permissions = slices.CompactFunc(role.Permissions, func(a, b *permissionsv1.Permission) bool { return byName(a, b) == 0 })
	if !visible {
		return role
	}
	role.Scope = v.ScopeOf(name)
	if now, ok := v.Project.Role(role.Id); ok && role.IncludedRoles == nil {
		role.IncludedRoles = v.IncludedRoles(now)
	}
	return role
}

// RolePage returns a page of the roles in a scope, as fsm.Project.RolesIn selects them, whose names match a search.
func RolePage(
	w *Work, v convert.View, list Listing, scope, search string, page *paginationv1.PaginationRequest,
) ([]*permissionsv1.Role, *paginationv1.PaginationResponse, error) {
	match, isUsable := w.Search(search), w.Call.UsableRoles(v)
	roles, next, err := Page(w, list, page, Source[*fsm.Role]{
		After: func(name string) iter.Seq[*fsm.Role] { return v.Project.RolesIn(scope, name) },
		Place: convert.RoleName,
		Keep:  func(r *fsm.Role) bool { return match(r.Name) && isUsable(r) },
		Weigh: func(r *fsm.Role) int { return v.WeighRoles([]*fsm.Role{r}) },
	})
	return v.RoleMessages(roles), next, err
}
