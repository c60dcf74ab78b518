package access

import (
	"context"
	"iter"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permiov1 "github.com/remit-io/remit/proto/permio/permissions/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/tokens"
)

// prefixGroup replaces the name in a request by the group's principal, which admin permissions and handlers expect.
func prefixGroup(c *rpc.Call) error {
	message := c.Request.(proto.Message).ProtoReflect()
	name := message.Descriptor().Fields().ByName("name")
	message.Set(name, protoreflect.ValueOfString(fsm.GroupPrefix+message.Get(name).String()))
	return nil
}

// shortName is the name of a group without its prefix.
func shortName(group string) string { return strings.TrimPrefix(group, fsm.GroupPrefix) }

func permioGroup(c *rpc.Call, project string, g *fsm.Group, token string) *permiov1.Group {
	return &permiov1.Group{
		Id: g.Name, OrganisationId: c.Caller.Organisation.ID.String(), ProjectName: project,
		Name: shortName(g.Name), Description: g.Description, PrincipalId: g.Name, Token: token,
	}
}

// CreateGroup creates a group that does not exist yet.
func (p *Permio) CreateGroup(ctx context.Context, req *permiov1.CreateGroupRequest) (*permiov1.Group, error) {
	_, v := rpc.InProject(ctx)
	if _, exists := v.Project.Group(req.Name); exists {
		return nil, problem.GroupExists.With(req.Name, v.Project.Name)
	}
	return p.putGroup(ctx, req)
}

// UpdateGroup replaces the description of a group that exists.
func (p *Permio) UpdateGroup(ctx context.Context, req *permiov1.UpdateGroupRequest) (*permiov1.Group, error) {
	_, v := rpc.InProject(ctx)
	if _, err := findGroup(v, req.Name); err != nil {
		return nil, err
	}
	return p.putGroup(ctx, req)
}

// A groupRequest creates or updates a group.
type groupRequest interface {
	proto.Message
	GetProjectName() string
	GetName() string
	GetDescription() string
}

func (p *Permio) putGroup(ctx context.Context, req groupRequest) (*permiov1.Group, error) {
	put, err := p.service.CreateGroup(ctx, &accessv1.CreateGroupRequest{Name: req.GetName(), Description: req.GetDescription()})
	if err != nil {
		return nil, err
	}
	return replayPutGroup(rpc.CallOf(ctx), req, fsm.ID{}, put.Token)
}

func replayPutGroup(c *rpc.Call, req groupRequest, _ fsm.ID, token string) (*permiov1.Group, error) {
	return permioGroup(c, req.GetProjectName(), &fsm.Group{Name: req.GetName(), Description: req.GetDescription()}, token), nil
}

// GetGroup returns a group.
func (p *Permio) GetGroup(ctx context.Context, req *permiov1.GetGroupRequest) (*permiov1.Group, error) {
	c, v := rpc.InProject(ctx)
	g, err := findGroup(v, req.Name)
	if err != nil {
		return nil, err
	}
	return permioGroup(c, v.Project.Name, g, p.service.TokenOf(v.State)), nil
}

// DeleteGroup deletes a group with its memberships and grants.
func (p *Permio) DeleteGroup(ctx context.Context, req *permiov1.DeleteGroupRequest) (*permiov1.DeleteGroupResponse, error) {
	deleted, err := p.service.DeleteGroup(ctx, &accessv1.DeleteGroupRequest{Name: req.Name})
	return &permiov1.DeleteGroupResponse{Token: deleted.GetToken()}, err
}

// ListGroups returns a page of the project's unscoped groups, by name.
func (p *Permio) ListGroups(ctx context.Context, req *permiov1.ListGroupsRequest) (*permiov1.ListGroupsResponse, error) {
	c, v, w := rpc.Reading(ctx)
	unscoped := func(after string) iter.Seq[*fsm.Group] { return v.Project.GroupsIn("", after) }
	groups, next, err := pageOfGroups(w, v, rpc.ListingOf(v, "permio groups", req.GetSearch()), req.Pagination, unscoped, req.GetSearch())
	return &permiov1.ListGroupsResponse{Groups: groups, Pagination: next, Token: p.service.TokenOf(c.State)}, err
}

// ListGroupsForPrincipal returns a page of the groups of which a principal is a direct member, by name.
func (p *Permio) ListGroupsForPrincipal(ctx context.Context, req *permiov1.ListGroupsForPrincipalRequest) (*permiov1.ListGroupsForPrincipalResponse, error) {
	c, v, w := rpc.Reading(ctx)
	if err := fsm.ValidatePrincipal(req.PrincipalId, fsm.MaxLevel); err != nil {
		return nil, err
	}
	after := func(place string) iter.Seq[*fsm.Group] { return groupsOf(v, req.PrincipalId, "", place) }
	groups, next, err := pageOfGroups(w, v, rpc.ListingOf(v, "permio memberships", req.PrincipalId), req.Pagination, after, "")
	return &permiov1.ListGroupsForPrincipalResponse{Groups: groups, Pagination: next, Token: p.service.TokenOf(c.State)}, err
}

func pageOfGroups(
	w *rpc.Work, v convert.View, list rpc.Listing, page *paginationv1.PaginationRequest, after func(string) iter.Seq[*fsm.Group], search string,
) (groups []*permiov1.Group, next *paginationv1.PaginationResponse, err error) {
	match := w.Search(search)
	taken, next, err := rpc.Page(w, list, page, rpc.Source[*fsm.Group]{
		After: after,
		Place: convert.GroupName,
		Keep:  func(g *fsm.Group) bool { return match(shortName(g.Name)) },
		Weigh: func(g *fsm.Group) int { return convert.FieldBytes + 3*len(g.Name) + len(g.Description) },
	})
	return convert.All(taken, func(g *fsm.Group) *permiov1.Group { return permioGroup(w.Call, v.Project.Name, g, "") }), next, err
}

// ListGroupMembers returns a page of the direct members of a group.
func (p *Permio) ListGroupMembers(ctx context.Context, req *permiov1.ListGroupMembersRequest) (*permiov1.ListGroupMembersResponse, error) {
	_, v, w := rpc.Reading(ctx)
	if _, err := findGroup(v, req.Name); err != nil {
		return nil, err
	}
	members := rpc.Names(func(place string) iter.Seq[string] { return v.Project.Members(req.Name, place) }, nil)
	taken, next, err := rpc.Page(w, rpc.ListingOf(v, "permio members", req.Name), req.Pagination, members)
	messages := convert.All(taken, func(member string) *permiov1.GroupMember { return &permiov1.GroupMember{PrincipalId: member} })
	return &permiov1.ListGroupMembersResponse{Members: messages, Pagination: next, Token: p.service.TokenOf(v.State)}, err
}

// AddGroupMembers adds principals other than groups to a group.
func (p *Permio) AddGroupMembers(ctx context.Context, req *permiov1.AddGroupMembersRequest) (*permiov1.AddGroupMembersResponse, error) {
	c, v := rpc.InProject(ctx)
	if i := slices.IndexFunc(req.PrincipalIds, fsm.IsGroup); i >= 0 {
		return nil, problem.GroupNested.With(req.PrincipalIds[i])
	}
	result, token, err := p.service.Write(ctx, c, &fsm.AddMembers{Scope: v.Scope(), Group: req.Name, Members: req.PrincipalIds})
	added, existing := splitMembers(req.PrincipalIds, result.Changes, fsm.Granted)
	return &permiov1.AddGroupMembersResponse{AddedPrincipalIds: added, ExistingPrincipalIds: existing, Token: token}, err
}

func replayAddMembers(c *rpc.Call, req *permiov1.AddGroupMembersRequest, _ fsm.ID, token string) (*permiov1.AddGroupMembersResponse, error) {
	added, existing := splitReplayed(c.State, token, req.PrincipalIds, fsm.Granted)
	return &permiov1.AddGroupMembersResponse{AddedPrincipalIds: added, ExistingPrincipalIds: existing, Token: token}, nil
}

// RemoveGroupMembers removes principals from a group.
func (p *Permio) RemoveGroupMembers(ctx context.Context, req *permiov1.RemoveGroupMembersRequest) (*permiov1.RemoveGroupMembersResponse, error) {
	c, v := rpc.InProject(ctx)
	result, token, err := p.service.Write(ctx, c, &fsm.RemoveMembers{Scope: v.Scope(), Group: req.Name, Members: req.PrincipalIds})
	removed, others := splitMembers(req.PrincipalIds, result.Changes, fsm.Revoked)
	return &permiov1.RemoveGroupMembersResponse{RemovedPrincipalIds: removed, NotMemberPrincipalIds: others, Token: token}, err
}

func replayRemoveMembers(c *rpc.Call, req *permiov1.RemoveGroupMembersRequest, _ fsm.ID, token string) (*permiov1.RemoveGroupMembersResponse, error) {
	removed, others := splitReplayed(c.State, token, req.PrincipalIds, fsm.Revoked)
	return &permiov1.RemoveGroupMembersResponse{RemovedPrincipalIds: removed, NotMemberPrincipalIds: others, Token: token}, nil
}

func weighMembers(request any) rpc.Weight {
	return rpc.Weight{Names: len(request.(interface{ GetPrincipalIds() []string }).GetPrincipalIds())}
}

// splitMembers separates the principals that have a change with the action from the others. It keeps their order, and drops repetitions.
func splitMembers(principals []string, changes []fsm.Change, action fsm.Action) (changed, others []string) {
	isChanged, seen := map[string]bool{}, map[string]bool{}
	for i := range changes {
		isChanged[changes[i].Grant.Principal] = changes[i].Action == action
	}
	for _, principal := range principals {
		switch {
		case seen[principal]:
		case isChanged[principal]:
			changed = append(changed, principal)
		default:
			others = append(others, principal)
		}
		seen[principal] = true
	}
	return changed, others
}

// splitReplayed is splitMembers for the write with a revision token. It returns nothing if the history no longer reaches back to that.
func splitReplayed(state *fsm.State, token string, principals []string, action fsm.Action) (changed, others []string) {
	t, _ := tokens.Parse(token)
	entries, known := state.HistoryAfter(t.Epoch, t.Revision-1)
	if !known {
		return nil, nil
	}
	for stored := range entries {
		if entry := stored.Read(); entry.Revision == t.Revision {
			return splitMembers(principals, entry.Changes, action)
		}
		break
	}
	return splitMembers(principals, nil, action)
}
