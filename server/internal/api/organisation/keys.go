package organisation

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
)

func keyMessage(k *fsm.Key) *organisationv1.APIKey {
	return &organisationv1.APIKey{
		Id: k.ID.String(), Name: k.Name, CreatedAt: convert.Timestamp(k.Created), Invalidated: k.Invalidated, ProjectName: k.Project, Until: convert.Until(k.Until),
		ActorId: k.Actor, Backup: convert.OnlyTrue(k.Backup), Confined: convert.OnlyTrue(k.IsConfined()),
	}
}

// newKeyMessage is keyMessage for the one response that has the secret.
func newKeyMessage(k *fsm.Key, secret string) *organisationv1.APIKey {
	key := keyMessage(k)
	key.Key = secret
	return key
}

// CreateAPIKey creates a key of a project. Its secret is in this response and
// nowhere else.
func (s *Service) CreateAPIKey(ctx context.Context, req *organisationv1.CreateAPIKeyRequest) (*organisationv1.CreateAPIKeyResponse, error) {
	c, v := rpc.InProject(ctx)
	secret, hash, err := drawSecret(c, req.Format)
	if err != nil {
		return nil, err
	}
	roleName, err := roleOf(req)
	if err != nil {
		return nil, err
	}
	command := &fsm.CreateKey{Scope: v.Scope(), ID: c.Origin.Seed.ID("key"), Name: req.Name, Hash: hash, Operator: req.Operator}
	command.Confinable = v.State.ConfinesTenants()
	if roleName != "" {
		builtIn, err := c.Project(fsm.BuiltInProject)
		if err != nil {
			return nil, err
		}
		role, err := builtIn.FindRole(roleName)
		if err != nil {
			return nil, err
		}
		command.Role = role.ID
	}
	result, token, err := s.Write(ctx, c, command)
	if err != nil {
		return nil, err
	}
	key := newKeyMessage(result.Key, secret)
	key.Operator, key.Access = req.Operator, accessOfNew(c, req)
	return &organisationv1.CreateAPIKeyResponse{ApiKey: key, Token: token}, nil
}

func replayCreateAPIKey(c *rpc.Call, req *organisationv1.CreateAPIKeyRequest, id fsm.ID, token string) (*organisationv1.CreateAPIKeyResponse, error) {
	key, err := keyAgain(c, id)
	if err != nil {
		return nil, err
	}
	key.Operator, key.Access = req.Operator, accessOfNew(c, req)
	return &organisationv1.CreateAPIKeyResponse{ApiKey: key, Token: token}, nil
}

// CreateActorKey creates a key that is bound to somebody who acts for others.
func (s *Service) CreateActorKey(ctx context.Context, req *organisationv1.CreateActorKeyRequest) (*organisationv1.CreateActorKeyResponse, error) {
	c, v := rpc.InProject(ctx)
	if req.ActorId == "" {
		return nil, problem.ActorNotNamed.With()
	}
	secret, hash, err := drawSecret(c, req.Format)
	if err != nil {
		return nil, err
	}
	result, token, err := s.Write(ctx, c, &fsm.CreateKey{
		Scope: v.Scope(), ID: c.Origin.Seed.ID("key"), Name: req.Name, Hash: hash, Actor: req.ActorId, Confinable: v.State.ConfinesTenants(),
	})
	if err != nil {
		return nil, err
	}
	return &organisationv1.CreateActorKeyResponse{ApiKey: newKeyMessage(result.Key, secret), Token: token}, nil
}

func replayCreateActorKey(c *rpc.Call, _ *organisationv1.CreateActorKeyRequest, id fsm.ID, token string) (*organisationv1.CreateActorKeyResponse, error) {
	key, err := keyAgain(c, id)
	return &organisationv1.CreateActorKeyResponse{ApiKey: key, Token: token}, err
}

// CreateBackupKey creates a key that can take snapshots, but not restore them.
func (s *Service) CreateBackupKey(ctx context.Context, req *organisationv1.CreateBackupKeyRequest) (*organisationv1.CreateBackupKeyResponse, error) {
	c, v := rpc.InProject(ctx)
	secret, hash := c.Origin.Seed.Secret()
	result, token, err := s.Write(ctx, c, &fsm.CreateBackupKey{Scope: v.Scope(), ID: c.Origin.Seed.ID("key"), Name: req.Name, Hash: hash})
	if err != nil {
		return nil, err
	}
	return &organisationv1.CreateBackupKeyResponse{ApiKey: newKeyMessage(result.Key, secret), Token: token}, nil
}

func replayCreateBackupKey(c *rpc.Call, _ *organisationv1.CreateBackupKeyRequest, id fsm.ID, token string) (*organisationv1.CreateBackupKeyResponse, error) {
	key, err := keyAgain(c, id)
	return &organisationv1.CreateBackupKeyResponse{ApiKey: key, Token: token}, err
}

// ListAPIKeys returns a page of a project's keys, by name, the invalidated ones
// too.
func (s *Service) ListAPIKeys(ctx context.Context, req *organisationv1.ListAPIKeysRequest) (*organisationv1.ListAPIKeysResponse, error) {
	c, v, w := rpc.Reading(ctx)
	filter, err := keyFilterOf(w, v, req)
	if err != nil {
		return nil, err
	}
	taken, next, err := rpc.Page(w, rpc.ListingOf(v, "keys", req.GetSearch()), req.Pagination, rpc.Source[*fsm.Key]{
		After: filter.candidates,
		Place: placeOfKey,
		Keep:  filter.matches,
		Weigh: func(k *fsm.Key) int { return convert.FieldBytes + len(k.Name) },
	})
	resp := &organisationv1.ListAPIKeysResponse{Pagination: next, Token: s.TokenOf(v.State)}
	for _, k := range taken {
		key := keyMessage(k)
		key.Operator = v.State.IsOperator(k.ID)
		key.Capabilities = capabilitiesOf(w, k)
		if names := fsm.UnconfinedIn(c.Caller.Organisation, k); len(names) > 0 {
			key.Unconfined = &organisationv1.Unconfined{ProjectNames: names}
		}
		if principal := fsm.KeyPrincipal(k.ID); showsAccess(c) && !k.Invalidated && c.MaySee("principal.assignment.list", "principal", principal) {
			key.Access = accessOf(w, principal).Enum()
		}
		resp.ApiKeys = append(resp.ApiKeys, key)
	}
	return resp, cmp.Or(err, w.Err())
}

// InvalidateAPIKey invalidates a key at once. One that was invalidated before is no
// error.
func (s *Service) InvalidateAPIKey(ctx context.Context, req *organisationv1.InvalidateAPIKeyRequest) (*organisationv1.InvalidateAPIKeyResponse, error) {
	c, v := rpc.InProject(ctx)
	id, ok := fsm.ParseID(req.Id)
	if !ok {
		return nil, problem.KeyIDWrong.With(req.Id)
	}
	result, token, err := s.Write(ctx, c, &fsm.InvalidateKey{Scope: v.Scope(), ID: id})
	if err != nil {
		return nil, err
	}
	resp := &organisationv1.InvalidateAPIKeyResponse{Token: token}
	if c.Until != 0 && !result.Key.Invalidated {
		resp.Until = convert.Until(result.Key.Until) // which may be earlier than what was asked for
	}
	return resp, nil
}

// WhoAmI tells a caller about its own key and a page of what it was granted.
func (s *Service) WhoAmI(ctx context.Context, req *organisationv1.WhoAmIRequest) (*organisationv1.WhoAmIResponse, error) {
	c := rpc.CallOf(ctx)
	builtIn, err := c.Project(fsm.BuiltInProject)
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return nil, err
	}
	w := s.Work(ctx, c)
	defer w.Done()
	builtIn.Project = builtIn.Project.WithBudget(w.Budget)
	taken, next, err := rpc.Page(w, rpc.ListingOf(builtIn, "whoami", c.Caller.Principal()), req.Pagination, rpc.Source[fsm.Grant]{
		After: func(uri string) iter.Seq[fsm.Grant] {
			return builtIn.Project.AllGrants(c.Caller.Principal(), "/", uri)
		},
		Place: func(a fsm.Grant) string { return a.URI },
		Keep:  fsm.Grant.HoldsAnything,
		Weigh: func(a fsm.Grant) int {
			return convert.FieldBytes + len(a.URI) + convert.WeighPermissions(a.Permissions)
		},
	})
	if err != nil {
		return nil, err
	}
	key := keyMessage(c.Caller.Key())
	key.Operator = c.State.IsOperator(c.Caller.ID())
	resp := &organisationv1.WhoAmIResponse{
		ApiKey: key, Principal: c.Caller.Principal(), Organisation: organisationMessage(c.Caller.Organisation), ProjectName: c.Caller.Project(), Operator: key.Operator,
		Pagination: next, Token: s.TokenOf(c.State), HistoryMaxBytes: new(c.State.HistoryLimits().Bytes),
	}
	if ancestors := c.State.Ancestors(); len(ancestors) > 0 {
		resp.Lineage = &organisationv1.Lineage{Ancestors: convert.All(ancestors, func(a fsm.Ancestor) *organisationv1.Ancestor {
			return &organisationv1.Ancestor{
				ClusterId: a.Cluster.String(), Epoch: a.Epoch.String(), Revision: a.Revision, Time: convert.Timestamp(a.Time),
				NeedsRepair: needsRepair(c, a),
			}
		})}
	}
	if person := c.Caller.Person(); person != nil {
		provider, _, _ := strings.Cut(person.Principal, "/")
		resp.ApiKey = &organisationv1.APIKey{Id: key.Id, Name: key.Name}
		resp.Person = &organisationv1.Person{
			Provider: provider, Name: person.Name, Groups: slices.Collect(c.Caller.Groups()), GroupsUnknown: person.GroupsUnknown, Until: convert.Until(person.Until),
		}
		resp.Person.GroupAssignments, resp.Person.MoreGroupAssignments = groupAssignments(c, builtIn.Project)
	}
	if resp.Person == nil && !c.Caller.IsGuest() {
		key.Capabilities = capabilitiesOf(w, c.Caller.Key())
	}
	rights := map[string]bool{}
	for _, holder := range c.Caller.Holders() {
		for a := range builtIn.Project.AllGrants(holder, "/", "") {
			for _, p := range a.Permissions {
				rights[p.Name] = true
			}
			for _, r := range a.Roles {
				for _, p := range builtIn.Project.RolePermissions(r) {
					rights[p.Name] = true
				}
			}
		}
	}
	resp.Rights = slices.Sorted(maps.Keys(rights))
	for _, a := range taken {
		resp.Assignments = append(resp.Assignments, assignmentMessage(builtIn.Project, a))
	}
	return resp, w.Err()
}

// maxGroupAssignments is how many admin grants of a user's groups WhoAmI returns.
const maxGroupAssignments = 1000

// groupAssignments returns the admin grants that the caller has through its groups.
func groupAssignments(c *rpc.Call, builtIn *fsm.Project) (all []*organisationv1.Assignment, more bool) {
	for _, holder := range c.Caller.Holders() {
		if holder == c.Caller.Principal() {
			continue
		}
		for g := range builtIn.AllGrants(holder, "/", "") {
			if !g.HoldsAnything() {
				continue
			}
			if len(all) == maxGroupAssignments {
				return all, true
			}
			all = append(all, assignmentMessage(builtIn, g))
		}
	}
	return all, false
}

// keyAgain tells the secret of a key only to the call that created it, in whichever attempt: the same seed drew it.
func keyAgain(c *rpc.Call, id fsm.ID) (*organisationv1.APIKey, error) {
	secret, k, _, ok := drawnKey(c)
	if !ok || k.ID != id {
		return nil, problem.SecretShownOnce.With("key", id)
	}
	return newKeyMessage(k, secret), nil
}

// needsRepair tells only a cluster key about other organisations.
func needsRepair(c *rpc.Call, lost fsm.Ancestor) bool {
	if !c.Caller.IsOperator() || c.Caller.IsGuest() {
		return lost.NeedsRepair(c.Caller.Organisation.ID)
	}
	return slices.ContainsFunc(lost.Unrepaired, func(id fsm.ID) bool {
		_, exists := c.State.Organisation(id)
		return exists
	})
}
