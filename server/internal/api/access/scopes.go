package access

import (
	"cmp"
	"context"
	"iter"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

// CreateScopedRole creates a role with a scope, or replaces what an existing one holds.
func (s *Service) CreateScopedRole(ctx context.Context, req *accessv1.CreateScopedRoleRequest) (*accessv1.CreateScopedRoleResponse, error) {
	c, v := rpc.InProject(ctx)
	name, err := fsm.ScopedName(req.Name, req.Scope)
	if err != nil {
		return nil, err
	}
	permissions, includes, err := v.RoleContent(req)
	if err != nil {
		return nil, err
	}
	result, token, err := s.Write(ctx, c, &fsm.PutScopedRole{
		Scope: v.Scope(), ID: c.Origin.Seed.ID("role"), Name: name, Description: req.Description, Permissions: permissions, Includes: includes,
	})
	if err != nil {
		return nil, err
	}
	role := v.WrittenRole(result)
	role.Scope = scopeIn(name)
	return &accessv1.CreateScopedRoleResponse{Role: role, Token: token}, nil
}

func replayCreateScopedRole(c *rpc.Call, req *accessv1.CreateScopedRoleRequest, id fsm.ID, token string) (*accessv1.CreateScopedRoleResponse, error) {
	name, err := fsm.ScopedName(req.Name, req.Scope)
	role := c.ReplayedRole(req, id, name)
	role.Scope = scopeIn(name)
	return &accessv1.CreateScopedRoleResponse{Role: role, Token: token}, err
}

// scopeIn returns the scope of a name that was just created. The state of the call cannot tell: this may be the project's first scope.
func scopeIn(name string) *string {
	_, scope := index.SplitScopedName(name)
	return &scope
}

// CreateScopedGroup creates a group with a scope, or replaces the description of an existing one.
func (s *Service) CreateScopedGroup(ctx context.Context, req *accessv1.CreateScopedGroupRequest) (*accessv1.CreateScopedGroupResponse, error) {
	c, v := rpc.InProject(ctx)
	resp, err := replayCreateScopedGroup(c, req, fsm.ID{}, "")
	if err != nil {
		return nil, err
	}
	_, resp.Token, err = s.Write(ctx, c, &fsm.PutScopedGroup{Scope: v.Scope(), Name: resp.Group.Name, Description: req.Description})
	return resp, err
}

func replayCreateScopedGroup(_ *rpc.Call, req *accessv1.CreateScopedGroupRequest, _ fsm.ID, token string) (*accessv1.CreateScopedGroupResponse, error) {
	name, err := fsm.ScopedName(req.Name, req.Scope)
	return &accessv1.CreateScopedGroupResponse{Group: &accessv1.Group{Name: name, Description: req.Description, Scope: scopeIn(name)}, Token: token}, err
}

// listedScope validates the scope of a list, which can be the root.
func listedScope(text string) (string, error) {
	if text == "/" {
		return text, nil
	}
	return fsm.ParseScope(text)
}

// ListScopedRoles returns a page of the roles whose scope is on or below a resource.
func (s *Service) ListScopedRoles(ctx context.Context, req *accessv1.ListScopedRolesRequest) (*accessv1.ListScopedRolesResponse, error) {
	_, v, w := rpc.Reading(ctx)
	scope, err := listedScope(req.Scope)
	if err != nil {
		return nil, err
	}
	roles, next, err := rpc.RolePage(w, v, rpc.ListingOf(v, "scoped roles", scope+"\n"+req.GetSearch()), scope, req.GetSearch(), req.Pagination)
	return &accessv1.ListScopedRolesResponse{Roles: roles, Pagination: next, Token: s.TokenOf(v.State)}, cmp.Or(err, w.Err())
}

// ListScopedGroups returns a page of the groups whose scope is on or below a resource, or of those that a principal is in directly.
func (s *Service) ListScopedGroups(ctx context.Context, req *accessv1.ListScopedGroupsRequest) (*accessv1.ListScopedGroupsResponse, error) {
	_, v := rpc.InProject(ctx)
	scope, err := listedScope(req.Scope)
	if err != nil {
		return nil, err
	}
	page, err := s.groupPage(ctx, rpc.ListingOf(v, "scoped groups", scope+"\n"+req.Member), scope, req)
	return &accessv1.ListScopedGroupsResponse{Groups: page.GetGroups(), Pagination: page.GetPagination(), Token: page.GetToken()}, err
}

// groupsOf yields the groups of a member whose scope is on or below a resource, or all of them if that is empty.
func groupsOf(v convert.View, member, scope, after string) iter.Seq[*fsm.Group] {
	return func(yield func(*fsm.Group) bool) {
		names := v.Project.GroupsOf(member, after)
		if scope != "" && scope != "/" {
			names = v.Project.GroupsNear(member, scope)
		}
		for name := range names {
			if own := v.Project.ScopeOf(name); name <= after || scope != "" && (own == "" || !index.Covers(scope, own)) {
				continue
			}
			if g, ok := v.Project.Group(name); ok && !yield(g) {
				return
			}
		}
	}
}
