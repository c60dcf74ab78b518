package permissions

import (
	"cmp"
	"context"

	"github.com/remit-io/remit/fsm"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

// CreateRole creates a role, or replaces what an existing one holds.
func (s *Service) CreateRole(ctx context.Context, req *permissionsv1.CreateRoleRequest) (*permissionsv1.CreateRoleResponse, error) {
	c, v := rpc.InProject(ctx)
	req, unchanged, err := keepOmitted(c, v, req)
	if err != nil {
		return nil, err
	}
	if unchanged != nil {
		c.Idle = true
		return withFields(v.RoleMessage(unchanged), &permissionsv1.CreateRoleResponse{Token: s.TokenOf(c.State)}), nil
	}
	permissions, includes, err := v.RoleContent(req)
	if err != nil {
		return nil, asInvalid(c, err)
	}
	result, token, err := s.Write(ctx, c, &fsm.PutRole{
		Scope: v.Scope(), ID: c.Origin.Seed.ID("role"), Name: req.Name, Description: req.Description, Permissions: permissions, Includes: includes,
		TenantGrantable: tenantGrantable(v, req.TenantGrantable),
	})
	if err != nil {
		return nil, err
	}
	return withFields(v.WrittenRole(result), &permissionsv1.CreateRoleResponse{Token: token}), nil
}

func replayCreateRole(c *rpc.Call, req *permissionsv1.CreateRoleRequest, id fsm.ID, token string) (*permissionsv1.CreateRoleResponse, error) {
	if v, ok := c.VisibleProject(req.ProjectName); ok {
		req, _, _ = keepOmitted(c, v, req) // a caller who may no longer read the role gets what it sent
	}
	return withFields(c.ReplayedRole(req, id, req.Name), &permissionsv1.CreateRoleResponse{Token: token}), nil
}

// GetRole returns a role with its permissions.
func (s *Service) GetRole(ctx context.Context, req *permissionsv1.GetRoleRequest) (*permissionsv1.GetRoleResponse, error) {
	c, v := rpc.InProject(ctx)
	role, err := v.FindRole(req.Id)
	if err != nil {
		return nil, err
	}
	resp := withFields(v.RoleMessage(role), &permissionsv1.GetRoleResponse{Token: s.TokenOf(v.State)})
	if req.CountGrants {
		resp.Grants, resp.MoreGrants, err = s.CountGrants(ctx, c, v, v.Project.ScopeOf(role.Name), func(p *fsm.Project) int { return p.RoleGrants(role) })
	}
	return resp, err
}

// tenantGrantable returns the setting for a command. During a rolling upgrade no role has it, so turning it off changes nothing.
func tenantGrantable(v convert.View, requested *bool) *bool {
	if requested != nil && !*requested && !v.State.ConfinesTenants() {
		return nil
	}
	return requested
}

// UpdateRole replaces description and permissions, and renames if a name is
// given.
func (s *Service) UpdateRole(ctx context.Context, req *permissionsv1.UpdateRoleRequest) (*permissionsv1.UpdateRoleResponse, error) {
	c, v := rpc.InProject(ctx)
	role, err := v.FindRole(req.Id)
	if err != nil {
		return nil, err
	}
	permissions, includes, err := v.RoleContent(req)
	if err != nil {
		return nil, asInvalid(c, err)
	}
	result, token, err := s.Write(ctx, c, &fsm.UpdateRole{
		Scope: v.Scope(), ID: role.ID, Name: req.Name, Description: req.Description, Permissions: permissions, Includes: includes,
		TenantGrantable: tenantGrantable(v, req.TenantGrantable),
	})
	if err != nil {
		return nil, err
	}
	return withFields(v.WrittenRole(result), &permissionsv1.UpdateRoleResponse{Token: token}), nil
}

func replayUpdateRole(c *rpc.Call, req *permissionsv1.UpdateRoleRequest, id fsm.ID, token string) (*permissionsv1.UpdateRoleResponse, error) {
	return withFields(c.ReplayedRole(req, id, roleNameOf(c, req, id)), &permissionsv1.UpdateRoleResponse{Token: token}), nil
}

// DeleteRole deletes a role, and revokes it wherever it was granted. One that does not exist is no
// error.
func (s *Service) DeleteRole(ctx context.Context, req *permissionsv1.DeleteRoleRequest) (*permissionsv1.DeleteRoleResponse, error) {
	c, v := rpc.InProject(ctx)
	var id fsm.ID
	if role, ok := v.Role(req.Id); ok {
		id = role.ID
	} else if _, isID := fsm.ParseID(req.Id); !isID {
		if err := fsm.ValidateRoleName(req.Id, fsm.MaxLevel); err != nil {
			return nil, err
		}
	}
	_, token, err := s.Write(ctx, c, &fsm.DeleteRole{Scope: v.Scope(), ID: id}) // as with permissions
	return &permissionsv1.DeleteRoleResponse{Token: token}, err
}

// ListRoles returns a page of the unscoped roles, by name.
func (s *Service) ListRoles(ctx context.Context, req *permissionsv1.ListRolesRequest) (*permissionsv1.ListRolesResponse, error) {
	_, v, w := rpc.Reading(ctx)
	roles, next, err := rpc.RolePage(w, v, rpc.ListingOf(v, "roles", req.GetSearch()), "", req.GetSearch(), req.Pagination)
	return &permissionsv1.ListRolesResponse{Roles: roles, Pagination: next, Token: s.TokenOf(v.State)}, cmp.Or(err, w.Err())
}

func roleNameOf(c *rpc.Call, req *permissionsv1.UpdateRoleRequest, id fsm.ID) string {
	if v, ok := c.VisibleProject(req.ProjectName); ok && req.Name == "" {
		if r, ok := v.Project.Role(id.String()); ok {
			return r.Name
		}
	}
	return cmp.Or(req.Name, req.Id)
}
