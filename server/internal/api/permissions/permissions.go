package permissions

import (
	"cmp"
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

// withFields copies a permission or role into a response. The published API repeats their fields in each response instead of nesting them.
func withFields[R proto.Message](record proto.Message, response R) R {
	to := response.ProtoReflect()
	for field, value := range record.ProtoReflect().Range {
		if same := to.Descriptor().Fields().ByName(field.Name()); same != nil { // only the responses to reads have the deployment
			to.Set(same, value)
		}
	}
	return response
}

// CreatePermission creates a permission, or describes an existing one anew.
func (s *Service) CreatePermission(ctx context.Context, req *permissionsv1.CreatePermissionRequest) (*permissionsv1.CreatePermissionResponse, error) {
	c, v := rpc.InProject(ctx)
	if existing, err := s.existingPermission(c, v, req); existing != nil || err != nil {
		return existing, err
	}
	result, token, err := s.Write(ctx, c, &fsm.PutPermission{Scope: v.Scope(), ID: c.Origin.Seed.ID("permission"), Name: req.Name, Description: req.Description, Sensitive: req.Sensitive})
	if err != nil {
		return nil, err
	}
	return withFields(v.PermissionMessage(result.Permission), &permissionsv1.CreatePermissionResponse{Token: token}), nil
}

func replayCreatePermission(c *rpc.Call, req *permissionsv1.CreatePermissionRequest, id fsm.ID, token string) (*permissionsv1.CreatePermissionResponse, error) {
	return &permissionsv1.CreatePermissionResponse{
		Id: id.String(), OrganisationId: c.Caller.Organisation.ID.String(), Name: req.Name, Description: req.Description, ProjectName: req.ProjectName,
		Sensitive: convert.OnlyTrue(req.GetSensitive()), Token: token,
	}, nil
}

// GetPermission returns a permission.
func (s *Service) GetPermission(ctx context.Context, req *permissionsv1.GetPermissionRequest) (*permissionsv1.GetPermissionResponse, error) {
	c, v := rpc.InProject(ctx)
	permission, err := v.FindPermission(req.Name)
	if err != nil {
		return nil, err
	}
	resp := withFields(v.PermissionMessage(permission), &permissionsv1.GetPermissionResponse{Token: s.TokenOf(v.State)})
	if req.CountGrants {
		resp.Grants, resp.MoreGrants, err = s.CountGrants(ctx, c, v, "", func(p *fsm.Project) int { return p.PermissionGrants(permission) })
	}
	return resp, err
}

// UpdatePermission replaces the description, and renames if a new name is given.
func (s *Service) UpdatePermission(ctx context.Context, req *permissionsv1.UpdatePermissionRequest) (*permissionsv1.UpdatePermissionResponse, error) {
	c, v := rpc.InProject(ctx)
	permission, err := v.FindPermission(req.Name)
	if err != nil {
		return nil, err
	}
	result, token, err := s.Write(ctx, c, &fsm.UpdatePermission{Scope: v.Scope(), ID: permission.ID, Name: req.NewName, Description: req.Description, Sensitive: req.Sensitive})
	if err != nil {
		return nil, err
	}
	return withFields(v.PermissionMessage(result.Permission), &permissionsv1.UpdatePermissionResponse{Token: token}), nil
}

func replayUpdatePermission(c *rpc.Call, req *permissionsv1.UpdatePermissionRequest, id fsm.ID, token string) (*permissionsv1.UpdatePermissionResponse, error) {
	resp := &permissionsv1.UpdatePermissionResponse{
		Id: id.String(), OrganisationId: c.Caller.Organisation.ID.String(), Name: req.NewName, Description: req.Description, ProjectName: req.ProjectName,
		Sensitive: convert.OnlyTrue(req.GetSensitive()), Token: token,
	}
	if v, ok := c.VisibleProject(req.ProjectName); ok {
		if p, ok := v.Project.Permission(id.String()); ok { // has what the request left as it was
			if resp.Name = cmp.Or(resp.Name, p.Name); req.Sensitive == nil {
				resp.Sensitive = convert.OnlyTrue(p.Sensitive)
			}
		}
	}
	resp.Name = cmp.Or(resp.Name, req.Name)
	return resp, nil
}

// DeletePermission deletes a permission, and revokes it wherever it was granted. One that does not
// exist is no error.
func (s *Service) DeletePermission(ctx context.Context, req *permissionsv1.DeletePermissionRequest) (*permissionsv1.DeletePermissionResponse, error) {
	c, v := rpc.InProject(ctx)
	var id fsm.ID
	if permission, ok := v.Project.Permission(req.Name); ok {
		id = permission.ID
	} else if split := v.Project.UnfinishedSplit(); split != nil && split.Name == req.Name {
		id = split.ID // which cancels it
	} else if _, isID := fsm.ParseID(req.Name); !isID {
		if err := fsm.ValidatePermissionName(req.Name); err != nil {
			return nil, err
		}
	}
	// Also what does not exist, for the log to remember that: a repetition of the call
	// must not delete what was created since.
	_, token, err := s.Write(ctx, c, &fsm.DeletePermission{Scope: v.Scope(), ID: id})
	return &permissionsv1.DeletePermissionResponse{Token: token}, err
}

// ListPermissions returns a page of the permissions, by name.
func (s *Service) ListPermissions(ctx context.Context, req *permissionsv1.ListPermissionsRequest) (*permissionsv1.ListPermissionsResponse, error) {
	c, v, w := rpc.Reading(ctx)
	match, isUsable := w.Search(req.GetSearch()), c.UsablePermissions()
	taken, next, err := rpc.Page(w, rpc.ListingOf(v, "permissions", req.GetSearch()), req.Pagination, rpc.Source[*fsm.Permission]{
		After: v.Project.Permissions,
		Place: convert.PermissionName,
		Keep:  func(p *fsm.Permission) bool { return match(p.Name) && isUsable(p.Name) },
		Weigh: v.WeighPermission,
	})
	resp := &permissionsv1.ListPermissionsResponse{Permissions: convert.All(taken, v.PermissionMessage), Pagination: next, Token: s.TokenOf(v.State)}
	if split := v.Project.UnfinishedSplit(); split != nil && isUsable(split.Name) && isUsable(split.Like.Name) {
		resp.UnfinishedSplit = &permissionsv1.UnfinishedSplit{Name: split.Name, Like: split.Like.Name}
	}
	return resp, err
}
