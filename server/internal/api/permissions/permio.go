package permissions

import (
	"context"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	permiov1 "github.com/remit-io/remit/proto/permio/permissions/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/adminauth"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
)

// This file has what the SDKs of perms.io expect beyond remit's own service. Other callers are unaffected: see rpc.Call.FromPermio.

// PermioOperations declares the methods that only the permio package has.
func (s *Service) PermioOperations() rpc.Operations {
	return rpc.Operations{
		"BatchCheck": {Pairs: rpc.PairsOf(func(r *permiov1.BatchCheckRequest) int { return len(r.ResourceUris) * len(r.Permissions) })},
	}
}

// BatchCheck is Check with a result for each resource.
func (s *Service) BatchCheck(ctx context.Context, req *permiov1.BatchCheckRequest) (*permiov1.BatchCheckResponse, error) {
	checked, err := s.Check(ctx, &permissionsv1.CheckPermissionRequest{
		ProjectName: req.ProjectName, PrincipalId: req.PrincipalId, ResourceUris: req.ResourceUris, Permissions: req.Permissions,
	})
	if err != nil {
		return nil, err
	}
	missing := map[string][]string{}
	for _, m := range checked.MissingPermissions {
		missing[m.ResourceUri] = m.MissingPermissions
	}
	resp := &permiov1.BatchCheckResponse{Token: checked.Token}
	for _, uri := range req.ResourceUris {
		resp.Results = append(resp.Results, &permiov1.BatchCheckResult{ResourceUri: uri, Allowed: len(missing[uri]) == 0, MissingPermissions: missing[uri]})
	}
	return resp, nil
}

// existingPermission answers an SDK's request to create a permission that exists, if it has no description: that leaves the
// permission unchanged. It returns nil for any other request.
func (s *Service) existingPermission(c *rpc.Call, v convert.View, req *permissionsv1.CreatePermissionRequest) (*permissionsv1.CreatePermissionResponse, error) {
	if !c.FromPermio() || req.Description != "" || req.Sensitive != nil {
		return nil, nil
	}
	permission, exists := v.Project.Permission(req.Name)
	if !exists || permission.Name != req.Name {
		return nil, nil
	}
	if !c.MaySee("permission.get", "permission", req.Name) {
		return nil, fsm.Denied("permission.get", fsm.ManagementURI(v.Organisation, "permission", req.Name))
	}
	c.Idle = true
	return withFields(v.PermissionMessage(permission), &permissionsv1.CreatePermissionResponse{Token: s.TokenOf(c.State)}), nil
}

// keepOmitted completes an SDK's request to create a role that exists: an empty description or list of permissions keeps the current one.
// If that leaves nothing to change, it also returns the role. After an error, the request is the original.
func keepOmitted(c *rpc.Call, v convert.View, req *permissionsv1.CreateRoleRequest) (_ *permissionsv1.CreateRoleRequest, unchanged *fsm.Role, _ error) {
	if !c.FromPermio() || req.Description != "" && len(req.Permissions) > 0 {
		return req, nil, nil
	}
	role, exists := v.Project.RoleNamed(req.Name)
	if !exists {
		return req, nil, nil
	}
	if !c.Caller.ReadsRole(v.Project, role) { // the response shows what is kept
		if scope := v.Project.ScopeOf(role.Name); scope != "" {
			return req, nil, fsm.Denied("role.get", adminauth.OnResource(v.Organisation, v.Project.Name, scope))
		}
		return req, nil, fsm.Denied("role.get", fsm.ManagementURI(v.Organisation, "role", req.Name))
	}
	complete := proto.CloneOf(req)
	if req.Description == "" {
		complete.Description = role.Description
	}
	if len(req.Permissions) == 0 {
		complete.Permissions = convert.All(v.Project.RolePermissions(role), convert.PermissionName)
		if complete.Description == role.Description && req.IncludedRoles == nil && req.TenantGrantable == nil {
			unchanged = role
		}
	}
	return complete, unchanged, nil
}

// asInvalid returns the error of resolving permissions and roles. The SDKs expect INVALID_ARGUMENT for one that does not exist.
func asInvalid(c *rpc.Call, err error) error {
	switch {
	case !c.FromPermio():
	case problem.PermissionNotFound.Is(err):
		return problem.PermissionUnknown.Worded(rpc.MessageOf(err), reason.Metadata(err))
	case problem.RoleNotFound.Is(err):
		return problem.RoleUnknown.Worded(rpc.MessageOf(err), reason.Metadata(err))
	}
	return err
}

// requireGroup rejects an SDK's grant to a group that does not exist, unless the caller may not know which groups do.
func requireGroup(c *rpc.Call, v convert.View, principal string) error {
	if !c.FromPermio() || !fsm.IsGroup(principal) || principal == fsm.Everyone || v.Project.IsProvisioned(principal) {
		return nil
	}
	if _, exists := v.Project.Group(principal); !exists && c.Caller.ReadsGroup(v.Project, principal) {
		return problem.GroupNotFound.With(principal, v.Project.Name)
	}
	return nil
}

// withoutUnknown returns the permissions and roles to revoke. For an SDK, those that do not exist are ignored.
func withoutUnknown(c *rpc.Call, v convert.View, req *permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest) (permissions, roles []string) {
	if !c.FromPermio() || max(len(req.Permissions), len(req.Roles)) > fsm.MaxCallRights {
		return req.Permissions, req.Roles
	}
	permissions = slices.DeleteFunc(slices.Clone(req.Permissions), func(name string) bool {
		_, exists := v.Project.Permission(name)
		return !exists
	})
	roles = slices.DeleteFunc(slices.Clone(req.Roles), func(name string) bool {
		_, exists := v.Role(name)
		return !exists
	})
	return permissions, roles
}

// revokeNothing answers a revocation that names nothing that exists.
func (s *Service) revokeNothing(c *rpc.Call, req *permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest) (*permissionsv1.RevokeUserPermissionsAndRolesOnResourceResponse, error) {
	if _, err := parseGrant(req.UserId, req.ResourceUri); err != nil {
		return nil, err
	}
	c.Idle = true
	return &permissionsv1.RevokeUserPermissionsAndRolesOnResourceResponse{
		Changed: c.Changed(req.ProjectName, req.ResourceUri, nil), Token: s.TokenOf(c.State),
	}, nil
}
