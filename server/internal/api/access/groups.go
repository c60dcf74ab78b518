package access

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"strings"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
)

// CreateGroup creates a group, or describes an existing one anew.
func (s *Service) CreateGroup(ctx context.Context, req *accessv1.CreateGroupRequest) (*accessv1.CreateGroupResponse, error) {
	c, v := rpc.InProject(ctx)
	_, token, err := s.Write(ctx, c, &fsm.PutGroup{Scope: v.Scope(), Name: req.Name, Description: req.Description})
	return &accessv1.CreateGroupResponse{Group: &accessv1.Group{Name: req.Name, Description: req.Description, Scope: v.ScopeOf(req.Name)}, Token: token}, err
}

func replayCreateGroup(c *rpc.Call, req *accessv1.CreateGroupRequest, _ fsm.ID, token string) (*accessv1.CreateGroupResponse, error) {
	group := &accessv1.Group{Name: req.Name, Description: req.Description}
	if v, ok := c.VisibleProject(req.ProjectName); ok {
		group.Scope = v.ScopeOf(req.Name)
	}
	return &accessv1.CreateGroupResponse{Group: group, Token: token}, nil
}

// DeleteGroup deletes a group, with its memberships and grants. One that does not exist is no error.
func (s *Service) DeleteGroup(ctx context.Context, req *accessv1.DeleteGroupRequest) (*accessv1.DeleteGroupResponse, error) {
	c, v := rpc.InProject(ctx)
	_, token, err := s.Write(ctx, c, &fsm.DeleteGroup{Scope: v.Scope(), Name: req.Name, Created: c.Undoes})
	return &accessv1.DeleteGroupResponse{Token: token}, err
}

// AddGroupMembers adds members to a group.
func (s *Service) AddGroupMembers(ctx context.Context, req *accessv1.AddGroupMembersRequest) (*accessv1.AddGroupMembersResponse, error) {
	c, v := rpc.InProject(ctx)
	result, token, err := s.Write(ctx, c, &fsm.AddMembers{Scope: v.Scope(), Group: req.Name, Members: req.Members})
	return &accessv1.AddGroupMembersResponse{Added: new(int32(len(result.Changes))), Token: token}, err
}

// RemoveGroupMembers removes members from a group.
func (s *Service) RemoveGroupMembers(ctx context.Context, req *accessv1.RemoveGroupMembersRequest) (*accessv1.RemoveGroupMembersResponse, error) {
	c, v := rpc.InProject(ctx)
	if err := notJoined(req.Members, func(name string) bool { return v.Project.IsMember(name, req.Name) }); err != nil {
		return nil, err
	}
	result, token, err := s.Write(ctx, c, &fsm.RemoveMembers{Scope: v.Scope(), Group: req.Name, Members: req.Members})
	return &accessv1.RemoveGroupMembersResponse{Removed: new(int32(len(result.Changes))), Token: token}, err
}

// notJoined fails if nobody has one of the names, such as anna,ben or ["anna"], but it lists names that somebody has.
// Names may have commas and brackets, so nothing is taken apart.
func notJoined(names []string, isKnown func(string) bool) error {
	for _, name := range names {
		if !strings.ContainsAny(name, ",;|[") || isKnown(name) {
			continue
		}
		for _, part := range strings.FieldsFunc(name, func(r rune) bool { return strings.ContainsRune(",;|[]\"", r) }) {
			if part = strings.TrimSpace(part); isKnown(part) {
				return problem.NamesJoined.With(name, part)
			}
		}
	}
	return nil
}

// subjectOfRequest returns who a request is about, with the groups that the caller names.
func subjectOfRequest(v convert.View, c *rpc.Call, q rpc.CheckRequest, groups []string) (fsm.Subject, error) {
	who, err := c.Subject(q, groups)
	if err != nil {
		return who, err
	}
	if err := cmp.Or(who.Validate(), c.RequireGroups(who.Principal)); err != nil {
		return who, err
	}
	return who, notJoined(groups, func(name string) bool {
		if !c.Caller.KnowsScope(v.Project, v.Project.ScopeOfPrincipal(name)) {
			return false
		}
		for range v.Project.Grants(name, "") {
			return true // a directory may have the group
		}
		_, exists := v.Project.Group(name)
		return exists
	})
}

// findGroup finds a group by name.
func findGroup(v convert.View, name string) (*fsm.Group, error) {
	if err := fsm.ValidateGroup(name, fsm.MaxLevel); err != nil {
		return nil, err
	}
	g, ok := v.Project.Group(name)
	if !ok {
		return nil, problem.GroupNotFound.With(name, v.Project.Name)
	}
	return g, nil
}

func groupMessage(v convert.View, g *fsm.Group) *accessv1.Group {
	return &accessv1.Group{Name: g.Name, Description: g.Description, Scope: v.ScopeOf(g.Name)}
}

// GetGroup returns a group.
func (s *Service) GetGroup(ctx context.Context, req *accessv1.GetGroupRequest) (*accessv1.GetGroupResponse, error) {
	_, v := rpc.InProject(ctx)
	g, err := findGroup(v, req.Name)
	if err != nil {
		return nil, err
	}
	return &accessv1.GetGroupResponse{Group: groupMessage(v, g), Token: s.TokenOf(v.State)}, nil
}

// ListGroups returns a page of the unscoped groups, or of all that a principal is in directly, by name.
func (s *Service) ListGroups(ctx context.Context, req *accessv1.ListGroupsRequest) (*accessv1.ListGroupsResponse, error) {
	_, v := rpc.InProject(ctx)
	return s.groupPage(ctx, rpc.ListingOf(v, "groups", req.Member), "", req)
}

type groupsRequest interface {
	rpc.PagedRequest
	GetMember() string
}

func (s *Service) groupPage(ctx context.Context, list rpc.Listing, scope string, req groupsRequest) (*accessv1.ListGroupsResponse, error) {
	c, v := rpc.InProject(ctx)
	member := req.GetMember()
	if member != "" {
		if err := fsm.ValidatePrincipal(member, fsm.MaxLevel); err != nil {
			return nil, err
		}
	}
	var listed convert.View // as of the revision of the list
	groups, next, token, err := rpc.VersionPage(ctx, s.versions, c, v, list, req, func(v convert.View) (rpc.Source[*fsm.Group], error) {
		listed = v
		from := rpc.Source[*fsm.Group]{
			After: func(place string) iter.Seq[*fsm.Group] { return v.Project.GroupsIn(scope, place) },
			Place: convert.GroupName,
			Weigh: func(g *fsm.Group) int { return len(g.Name) + len(g.Description) },
		}
		if member != "" {
			from.After = func(place string) iter.Seq[*fsm.Group] { return groupsOf(v, member, scope, place) }
		}
		return from, nil
	})
	resp := &accessv1.ListGroupsResponse{Pagination: next, Token: token}
	for _, g := range groups {
		message := groupMessage(listed, g)
		if member != "" {
			message.Until = convert.Until(listed.Project.MembershipEnd(member, g.Name))
		}
		resp.Groups = append(resp.Groups, message)
	}
	return resp, err
}

// ListGroupMembers returns a page of the members of a group.
func (s *Service) ListGroupMembers(ctx context.Context, req *accessv1.ListGroupMembersRequest) (*accessv1.ListGroupMembersResponse, error) {
	c, v := rpc.InProject(ctx)
	if _, err := findGroup(v, req.Name); err != nil {
		return nil, err
	}
	list := rpc.ListingOf(v, "members", fmt.Sprintf("%s\n%t", req.Name, req.Recursive))
	var listed convert.View // as of the revision of the list
	members, next, token, err := rpc.VersionPage(ctx, s.versions, c, v, list, req, func(v convert.View) (rpc.Source[fsm.Membership], error) {
		if listed = v; req.Recursive {
			v.Project = c.Confine(v.Project)
		}
		return rpc.Source[fsm.Membership]{
			After: func(place string) iter.Seq[fsm.Membership] {
				group, member, _ := strings.Cut(place, "\n")
				if req.Recursive {
					return v.Project.AllMembers(req.Name, fsm.Membership{Member: member, Group: group})
				}
				return rpc.Map(v.Project.Members(req.Name, member), func(m string) fsm.Membership { return fsm.Membership{Member: m, Group: req.Name} })
			},
			Place: func(m fsm.Membership) string { return m.Group + "\n" + m.Member },
			Keep:  func(m fsm.Membership) bool { return !m.Again },
			Weigh: func(m fsm.Membership) int { return len(m.Group) + len(m.Member) },
		}, nil
	})
	resp := &accessv1.ListGroupMembersResponse{Pagination: next, Token: token}
	for _, m := range members {
		resp.Members = append(resp.Members, &accessv1.Membership{PrincipalId: m.Member, Group: m.Group, Until: convert.Until(listed.Project.MembershipEnd(m.Member, m.Group))})
	}
	return resp, err
}
