package changes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/adminauth"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

// bulkGrants are the changes of one call, if all of them grant or revoke, as one command. So an import takes a tenth of the time.
type bulkGrants struct {
	*fsm.ChangeGrants
	project  *fsm.Project
	result   *fsm.Result // once it is applied
	requires []fsm.Requirement
	places   []int // which change of the call each is, since the command has them in another order
}

// MaxShared is how many different things one command grants and revokes, whenever they expire. If each change is another one, there is
// nothing to share.
const MaxShared = 256

// minSequenceBatch is from how many grants on a step of a sequence saves more than compressing them costs.
const minSequenceBatch = 32

// sharedRights are what several changes grant or revoke, with its places in the command: one for each expiry.
type sharedRights struct {
	fsm.SharedRights
	places map[string]int // by how the request writes the expiry
}

// A grantOrRevoke is what the requests to grant and to revoke have in common.
type grantOrRevoke interface {
	proto.Message
	GetProjectName() string
	GetUserId() string
	GetEveryone() bool
	GetResourceUri() string
	GetPermissions() []string
	GetRoles() []string
	GetReason() string
	GetOnBehalfOf() string
}

// dryRunGrants makes a dry run of changes as one command. It returns nil if they cannot be one, and also if one of them fails: its own dry run says
// which one, and why. The cursor that ends a step of a sequence is left to become a part.
func dryRunGrants(c *rpc.Call, req *changesv1.ApplyRequest, empty *fsm.Trial) *transaction {
	if last := len(req.Changes) - 1; last >= minSequenceBatch && setsCursor(req.Changes[last]) &&
		c.Method == changesv1.ChangesService_ApplySequence_FullMethodName {
		req = &changesv1.ApplyRequest{ProjectName: req.ProjectName, Changes: req.Changes[:last]}
	}
	many := bulkGrantsOf(c, req)
	if many == nil {
		return nil
	}
	dryRun := empty.Fresh()
	command := &fsm.Command{Envelope: fsm.Envelope{Peer: c.Origin.Peer, Time: time.Now().UnixMilli(), Requires: many.requires}, Body: many.ChangeGrants}
	c.Caller.Sign(&command.Envelope)
	started := time.Now()
	if _, err := dryRun.Add(command); err != nil {
		return nil
	}
	return &transaction{state: c.State, dryRun: dryRun, grants: many, took: time.Since(started)}
}

// bulkGrantsOf returns the changes of a request as one command, or nil.
func bulkGrantsOf(c *rpc.Call, req *changesv1.ApplyRequest) *bulkGrants {
	if len(req.Changes) < 2 || slices.ContainsFunc(req.Changes, setsCursor) {
		return nil
	}
	name := req.ProjectName
	_, first := ChangeOf(req.Changes[0])
	if g, ok := first.(grantOrRevoke); ok {
		name = cmp.Or(g.GetProjectName(), name)
	}
	v, err := c.Project(name)
	if err != nil || !c.State.CanChangeGrants(v.Project) {
		return nil
	}
	many := &bulkGrants{ChangeGrants: &fsm.ChangeGrants{Scope: v.Scope()}, project: v.Project, places: make([]int, len(req.Changes))}
	known, grants := map[rightsKey]*sharedRights{}, make([]fsm.GrantChange, len(req.Changes))
	for i, change := range req.Changes {
		_, request := ChangeOf(change)
		g, ok := request.(grantOrRevoke)
		if !ok || cmp.Or(g.GetProjectName(), req.ProjectName) != name || g.GetReason()+g.GetOnBehalfOf() != "" {
			return nil
		}
		uri, err := index.ParsePattern(g.GetResourceUri())
		if err != nil || change.Until != nil && *change.Until == "" { // which is invalid, and not the same as none
			return nil
		}
		if v.Project.EnforcesTypes() && change.GetRevoke() == nil && v.Project.Schema().CheckPath(uri) != nil {
			return nil
		}
		key := sharedKey(change, g)
		shared := known[key]
		if shared == nil {
			if len(known) == MaxShared {
				return nil
			}
			var requires []fsm.Requirement
			if shared, requires, err = sharedRightsOf(c, v, change, g); err != nil {
				return nil
			}
			known[key], many.requires = shared, append(many.requires, requires...)
		}
		place, ok := shared.places[change.GetUntil()]
		if !ok {
			rights := shared.SharedRights
			if rights.Until, err = convert.ParseExpiry(change.Until, c.Now); err != nil {
				return nil
			}
			place = len(many.Rights)
			shared.places[change.GetUntil()], many.Rights = place, append(many.Rights, rights)
		}
		many.places[i], grants[i] = i, fsm.GrantChange{Principal: g.GetUserId(), URI: uri, Rights: place}
	}
	slices.SortFunc(many.places, func(a, b int) int {
		x, y := &grants[a], &grants[b]
		return cmp.Or(strings.Compare(x.Principal, y.Principal), strings.Compare(x.URI, y.URI), a-b)
	})
	many.Grants = make([]fsm.GrantChange, len(grants))
	for i, place := range many.places {
		many.Grants[i] = grants[place]
	}
	return many
}

// sharedKey is the same for changes that grant or revoke the same, whenever it expires.
func sharedKey(change *changesv1.Change, g grantOrRevoke) rightsKey {
	key, permissions, roles := rightsKey{revoked: change.GetRevoke() != nil, everyone: g.GetEveryone()}, g.GetPermissions(), g.GetRoles()
	switch {
	case len(permissions) == 0 && len(roles) == 1:
		key.role = roles[0]
	case len(permissions) == 1 && len(roles) == 0:
		key.permission = permissions[0]
	default:
		key.several = fmt.Sprintf("%q %q", permissions, roles)
	}
	return key
}

type rightsKey struct {
	role, permission, several string
	revoked, everyone         bool
}

// sharedRightsOf returns what a change grants or revokes, and which admin permissions it takes to do that on any resource. Who has them only on some
// resources needs them for each: then the changes are not one command.
func sharedRightsOf(c *rpc.Call, v convert.View, change *changesv1.Change, g grantOrRevoke) (shared *sharedRights, requires []fsm.Requirement, err error) {
	shared = &sharedRights{places: map[string]int{}}
	method := permissionsv1.PermissionsService_RevokeUserPermissionsAndRolesOnResource_FullMethodName
	var everywhere proto.Message = &permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{ProjectName: v.Project.Name, ResourceUri: "/"}
	if shared.Revoked = change.GetRevoke() != nil; !shared.Revoked {
		method = permissionsv1.PermissionsService_GrantUserPermissionsAndRolesOnResource_FullMethodName
		everywhere = &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
			ProjectName: v.Project.Name, ResourceUri: "/", Permissions: g.GetPermissions(), Roles: g.GetRoles(), Everyone: g.GetEveryone(),
		}
	}
	if requires, err = (adminauth.Call{Caller: c.Caller, Method: method, Request: everywhere}).Authorize(); err != nil {
		return nil, nil, err
	}
	shared.Permissions, shared.Roles, err = v.IDs(g.GetPermissions(), g.GetRoles())
	return shared, requires, err
}

// grantResults says what came of each change, and counts them.
func (s *Service) grantResults(c *rpc.Call, many *bulkGrants, token string) []*changesv1.Result {
	results := make([]*changesv1.Result, len(many.Grants))
	now, maySee := time.Now(), c.MayAskAbout(many.project.Name, "/")
	for i, place := range many.places {
		g, changes := &many.Grants[i], many.result.Parts[i].Changes
		changed := proto.Bool(len(changes) > 0)
		if !maySee {
			changed = c.Changed(many.project.Name, g.URI, changes)
		}
		shared := &many.Rights[g.Rights]
		if shared.Revoked {
			if len(changes) > 0 {
				s.usage.Revoke(c.Caller.Organisation.ID, now)
			}
			results[place] = &changesv1.Result{Result: &changesv1.Result_Revoke{
				Revoke: &permissionsv1.RevokeUserPermissionsAndRolesOnResourceResponse{Changed: changed, Token: token},
			}}
			continue
		}
		if len(changes) > 0 {
			s.usage.Grant(c.Caller.Organisation.ID, now)
		}
		results[place] = &changesv1.Result{Result: &changesv1.Result_Grant{
			Grant: &permissionsv1.GrantUserPermissionsAndRolesOnResourceResponse{Changed: changed, Token: token},
		}}
	}
	return results
}
