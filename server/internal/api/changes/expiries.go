package changes

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

// reportExpiries sets until in the results of the grants, revocations and memberships that had an expiry. It reads the state after the
// whole transaction, because the requested expiry need not be the one in force: a grant never shortens access, a revocation never
// extends it, and a later change can do either.
func (s *Service) reportExpiries(c *rpc.Call, req *changesv1.ApplyRequest, results []*changesv1.Result) {
	if !hasExpiry(req) {
		return
	}
	organisation, ok := s.States.Store.State().Organisation(c.Caller.Organisation.ID)
	if !ok {
		return
	}
	for i, change := range req.Changes[:min(len(req.Changes), len(results))] {
		_, request := ChangeOf(change)
		named, hasProject := request.(interface{ GetProjectName() string })
		if change.Until == nil || !hasProject {
			continue
		}
		p, ok := organisation.Project(cmp.Or(named.GetProjectName(), req.ProjectName))
		if !ok {
			continue
		}
		switch result := results[i].GetResult().(type) {
		case *changesv1.Result_Grant:
			result.Grant.Until = grantExpiry(c, p, change.GetGrant())
		case *changesv1.Result_Revoke:
			result.Revoke.Until = grantExpiry(c, p, change.GetRevoke())
		case *changesv1.Result_AddMembers:
			result.AddMembers.Until = membershipExpiry(p, change.GetAddMembers().GetName(), change.GetAddMembers().GetMembers())
		case *changesv1.Result_RemoveMembers:
			result.RemoveMembers.Until = membershipExpiry(p, change.GetRemoveMembers().GetName(), change.GetRemoveMembers().GetMembers())
		}
	}
}

// grantExpiry returns when the principal loses the last of the permissions and roles that a request names. It tells nothing to a caller who
// may not read that grant.
func grantExpiry(c *rpc.Call, p *fsm.Project, named grantOrRevoke) *timestamppb.Timestamp {
	uri, err := index.ParsePattern(named.GetResourceUri())
	if err != nil || !c.MayAskAbout(p.Name, uri) {
		return nil
	}
	held := p.Grant(named.GetUserId(), uri)
	var expiries []int64
	for _, name := range named.GetPermissions() {
		permission, ok := p.Permission(name)
		if ok && slices.ContainsFunc(held.Permissions, func(other *fsm.Permission) bool { return other.ID == permission.ID }) {
			expiries = append(expiries, p.PermissionEnd(held.Principal, uri, permission))
		}
	}
	for _, name := range named.GetRoles() {
		role, ok := c.View(p).Role(name)
		if ok && slices.ContainsFunc(held.Roles, func(other *fsm.Role) bool { return other.ID == role.ID }) {
			expiries = append(expiries, p.RoleEnd(held.Principal, uri, role))
		}
	}
	return latest(expiries)
}

// membershipExpiry returns when the last of some principals leaves a group.
func membershipExpiry(p *fsm.Project, group string, principals []string) *timestamppb.Timestamp {
	var expiries []int64
	for _, principal := range principals {
		if p.IsMember(principal, group) {
			expiries = append(expiries, p.MembershipEnd(principal, group))
		}
	}
	return latest(expiries)
}

// latest returns nil if there are no expiries, or if one of them is 0, which stands for permanent access.
func latest(expiries []int64) *timestamppb.Timestamp {
	if len(expiries) == 0 || slices.Contains(expiries, 0) {
		return nil
	}
	return convert.Until(slices.Max(expiries))
}

// keyExpiry returns when a key expires, for the retry of its scheduled invalidation.
func keyExpiry(c *rpc.Call, project string, req *organisationv1.InvalidateAPIKeyRequest) *timestamppb.Timestamp {
	id, isID := fsm.ParseID(req.GetId())
	p, exists := c.Caller.Organisation.Project(cmp.Or(req.GetProjectName(), project))
	if !isID || !exists {
		return nil
	}
	key, exists := c.State.KeyOf(c.Caller.Organisation, fsm.KeyPrincipal(id))
	if !exists || key.ProjectID != p.ID || key.Invalidated {
		return nil
	}
	return convert.Until(key.Until)
}
