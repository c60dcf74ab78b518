package changes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/ratelimit"
	"github.com/remit-io/remit/server/internal/rpc"
)

// What one call changes together at most.
const (
	MaxChanges     = 10_000
	maxChangeNames = 20_000 // permissions, roles and members in them
	// Each change of the resource types copies them twice into the history entry, which every node encodes before it knows the size.
	maxTypeChanges = 10
	// Each of these reads the history, with a budget of its own.
	maxAccessConditions = 10
)

// UseOperations lets transactions reach the handlers of all services.
func (s *Service) UseOperations(all rpc.Operations) {
	s.ByField = map[protoreflect.Name]*rpc.Operation{}
	for _, op := range all {
		if op.Change != nil {
			s.ByField[op.Change.Field] = op
		}
	}
}

// Apply makes changes together. Each goes the way of a call of its own: authorize, run, write. But all write together.
func (s *Service) Apply(ctx context.Context, req *changesv1.ApplyRequest) (*changesv1.ApplyResponse, error) {
	c := rpc.CallOf(ctx)
	revokesAll := req.RevokeAll != nil
	if len(req.Changes) > 0 || !revokesAll {
		if err := s.checkSize(req); err != nil {
			return nil, err
		}
	}
	if hasExpiry(req) {
		c.Now = s.clock.Now(ctx)
	}
	if req.GetListRejections() {
		return s.listRejections(ctx, c, req)
	}
	t, err := s.dryRunAll(ctx, c, req)
	if err == nil && revokesAll {
		err = s.addRevokeAll(ctx, c, t, req)
	}
	if err != nil {
		return nil, err
	}
	if req.DryRun {
		if err := t.requireNoRemains(sync.OnceValue(t.dryRun.Next), "", len(req.Changes)); err != nil {
			return nil, err
		}
		effect, err := s.effect(ctx, c, t, req.Pagination)
		return &changesv1.ApplyResponse{Effect: effect, Token: s.States.TokenOf(c.State)}, err
	}
	resp, err := s.commit(ctx, c, t)
	if err != nil {
		return nil, err
	}
	s.reportExpiries(c, req, resp.Results)
	if revokesAll {
		resp.Results = resp.Results[:min(len(resp.Results), len(req.Changes))]
		resp.MoreToRevoke = new(t.parts[len(t.parts)-1].result.More)
	}
	return resp, t.requireNoRemains(s.States.Store.State, resp.Token, len(req.Changes))
}

func hasExpiry(req *changesv1.ApplyRequest) bool {
	if req.RevokeAll != nil && req.RevokeAll.Until != nil {
		return true
	}
	return slices.ContainsFunc(req.Changes, func(change *changesv1.Change) bool { return change != nil && change.Until != nil })
}

// replayApply answers changes that were made before: one as if it had come alone. Of several, nothing but that is known.
func (s *Service) replayApply(c *rpc.Call, req *changesv1.ApplyRequest, id fsm.ID, token string) (*changesv1.ApplyResponse, error) {
	resp := &changesv1.ApplyResponse{Token: token}
	if req.RevokeAll != nil { // whether it had finished is not remembered, and a client would otherwise stop halfway
		resp.MoreToRevoke = new(true)
	}
	if len(req.Changes) != 1 {
		return resp, s.requireNoRemainsAgain(c, req, token)
	}
	name, request := ChangeOf(req.Changes[0])
	if request == nil || name == "require" {
		return resp, nil // another request has this id, or there is no result
	}
	op := s.ByField[name]
	alone := callFor(c, op, namedIn(req.ProjectName, request))
	response, err := op.Replay(alone, id, token)
	if err == nil && op.Removes != nil {
		err = alone.RequireComplete(c.State, response, token)
	}
	if err != nil {
		return nil, err
	}
	resp.Results = []*changesv1.Result{resultOf(name, response)}
	s.reportExpiries(c, req, resp.Results)
	if invalidated := resp.Results[0].GetInvalidateKey(); invalidated != nil && req.Changes[0].Until != nil {
		invalidated.Until = keyExpiry(c, req.ProjectName, req.Changes[0].GetInvalidateKey())
	}
	return resp, nil
}

// prepareApply names everyone in each change.
func prepareApply(c *rpc.Call) error {
	req := c.Request.(*changesv1.ApplyRequest)
	return cmp.Or(nameEveryone(req.Changes), rpc.NameEveryone(req.RevokeAll))
}

func nameEveryone(changes []*changesv1.Change) error {
	for i, change := range changes {
		if _, request := ChangeOf(change); request != nil {
			if err := rpc.NameEveryone(request); err != nil {
				return inChange(i+1, len(changes), err)
			}
		}
	}
	return nil
}

// patternsOfApply returns the resources of the grants that the changes name.
func patternsOfApply(req *changesv1.ApplyRequest) (patterns []*string) {
	for _, change := range req.Changes {
		if g := change.GetGrant(); g != nil {
			patterns = append(patterns, &g.ResourceUri)
		} else if g := change.GetRevoke(); g != nil {
			patterns = append(patterns, &g.ResourceUri)
		} else if g := cmp.Or(change.GetRequire().GetGrantExists(), change.GetRequire().GetGrantMissing()); g != nil {
			patterns = append(patterns, &g.ResourceUri)
		}
	}
	if req.RevokeAll != nil {
		patterns = append(patterns, &req.RevokeAll.ResourceUri)
	}
	return patterns
}

func classOfApply(request any) ratelimit.Class {
	changes := request.(*changesv1.ApplyRequest).Changes
	isConditionalEdit := len(changes) == 2 && changes[0].GetRequire().GetUnchangedSince() != ""
	if len(changes) > 1 && !isConditionalEdit {
		return ratelimit.Bulk
	}
	return ratelimit.Management
}

// weighApply adds up the changes. A dry run may take as long as the largest transaction.
func (s *Service) weighApply(request any) rpc.Weight {
	req := request.(*changesv1.ApplyRequest)
	all := rpc.Weight{Names: len(req.Changes), Changes: min(len(req.Changes), MaxChanges), IsLarge: req.DryRun}
	if req.DryRun {
		all.Changes = MaxChanges
	}
	for _, change := range req.Changes {
		if name, part := ChangeOf(change); s.ByField[name] != nil {
			one := s.ByField[name].Weight(part)
			all.Names, all.Permissions = all.Names+one.Names, all.Permissions+one.Permissions
		}
	}
	return all
}

// dryRunAll makes a dry run of the changes, one after the other. If one fails, all do.
func (s *Service) dryRunAll(ctx context.Context, c *rpc.Call, req *changesv1.ApplyRequest) (*transaction, error) {
	if err := s.liftQuotas(ctx, c); err != nil {
		return nil, err
	}
	t, err := s.beginDryRun(c, req, s.Most)
	if err != nil {
		return nil, err
	}
	first := 0
	if t.grants != nil {
		first = len(t.grants.Grants)
	}
	for i := first; i < len(req.Changes); i++ {
		if err := s.dryRunPart(ctx, c, t, req, i); err != nil {
			return nil, inChange(i+1, len(req.Changes), err)
		}
		yieldAfter(i)
	}
	return t, s.requireUnchanged(ctx, c, t)
}

// dryRunPart adds one change of the call to the transaction.
func (s *Service) dryRunPart(ctx context.Context, c *rpc.Call, t *transaction, req *changesv1.ApplyRequest, place int) error {
	p, err := s.part(c, t, req, place)
	if err == nil {
		_, err = p.run(ctx)
	}
	if !errors.Is(err, errDryRun) {
		return err
	}
	t.parts = append(t.parts, p)
	return nil
}

// liftQuotas lifts the default quotas that the organisation has outgrown. The next attempt sees a state without them.
func (s *Service) liftQuotas(ctx context.Context, c *rpc.Call) error {
	if _, ended, err := s.LiftOutgrownQuotas(ctx, c.Caller.Organisation.ID); err != nil {
		return &rpc.AttemptError{NotApplied: true, Cause: err}
	} else if ended {
		return rpc.NotApplied("the organisation's default quotas were just lifted")
	}
	return nil
}

// beginDryRun returns an empty transaction that may take some time, or one with its grants if those can be one command.
func (s *Service) beginDryRun(c *rpc.Call, req *changesv1.ApplyRequest, most time.Duration) (*transaction, error) {
	dryRun, err := c.State.Try()
	if err == nil {
		err = recognizeRelay(c, req, dryRun)
	}
	if err != nil {
		return nil, err
	}
	if t := dryRunGrants(c, req, dryRun); t != nil && t.took > most {
		return nil, problem.ChangesTooSlow.With(t.took.Round(time.Millisecond))
	} else if t != nil {
		t.most = most
		return t, nil
	}
	if len(req.Changes) > 1 {
		dryRun.Expect(len(req.Changes))
	}
	return &transaction{state: c.State, dryRun: dryRun, most: most}, nil
}

// yieldAfter lets checks go first during many small steps. Yielding after each would cost as much as some of them.
func yieldAfter(step int) {
	const stepsAtOnce = 4
	if step%stepsAtOnce == stepsAtOnce-1 {
		runtime.Gosched()
	}
}

// commit writes the changes of a dry run.
func (s *Service) commit(ctx context.Context, c *rpc.Call, t *transaction) (*changesv1.ApplyResponse, error) {
	result, token, err := s.Write(ctx, c, t.body(c))
	if err != nil {
		return nil, err
	}
	t.applied(result, token)
	return s.respond(ctx, c, t, token)
}

// respond runs the handlers of an applied transaction again.
func (s *Service) respond(ctx context.Context, c *rpc.Call, t *transaction, token string) (*changesv1.ApplyResponse, error) {
	resp := &changesv1.ApplyResponse{Results: make([]*changesv1.Result, len(t.parts)), Token: token}
	for i, p := range t.parts {
		if p.call.Op == nil { // revoke_all, or a step of an undo that no call can make
			continue
		}
		response, err := p.run(ctx)
		if err != nil {
			return nil, err
		}
		resp.Results[i] = resultOf(p.call.Op.Change.Field, response)
	}
	if t.grants != nil {
		resp.Results = append(s.grantResults(c, t.grants, token), resp.Results...)
	}
	return withoutLarge(resp), nil
}

// withoutLarge leaves results out that are too large for a response.
func withoutLarge(resp *changesv1.ApplyResponse) *changesv1.ApplyResponse {
	if proto.Size(resp) > convert.MaxPageBytes {
		resp.Results = nil
	}
	return resp
}

// checkSize validates the limits that do not depend on the state.
func (s *Service) checkSize(req *changesv1.ApplyRequest) error {
	n := len(req.Changes)
	if n == 0 || n > MaxChanges {
		return problem.ChangesNotNamed.With(n, MaxChanges)
	}
	if names := s.weighApply(req).Names; names > maxChangeNames+n {
		return problem.TooManyNamed.With(names-n, "permissions, roles and members", maxChangeNames)
	}
	typeChanges, accessConditions := 0, 0
	for _, change := range req.Changes {
		if change.GetSetResourceTypes() != nil {
			typeChanges++
		}
		if change.GetRequire().GetAccessUnchanged() != nil {
			accessConditions++
		}
	}
	if typeChanges > maxTypeChanges {
		return problem.TooManyNamed.With(typeChanges, "changes of the resource types", maxTypeChanges)
	}
	if accessConditions > maxAccessConditions {
		return problem.TooManyNamed.With(accessConditions, "preconditions on access", maxAccessConditions)
	}
	return nil
}

// part makes one change of the call a call of its own, after those before it.
func (s *Service) part(c *rpc.Call, t *transaction, req *changesv1.ApplyRequest, place int) (*part, error) {
	change := req.Changes[place]
	name, request := ChangeOf(change)
	if request == nil {
		return nil, problem.ChangeEmpty.With()
	}
	op := s.ByField[name]
	if request = namedIn(req.ProjectName, request); name == "require" {
		op = &rpc.Operation{Change: &rpc.ChangeSpec{Field: name, Run: s.require(c, t, change.GetRequire())}}
		op.Method, request = readOf(req.ProjectName, change.GetRequire())
	}
	if op.Change.Alone && len(req.Changes) > 1 {
		return nil, problem.ChangeAlone.With()
	}
	if reason, person, operation := rpc.ReasonOf(request); reason+person+operation != "" {
		return nil, problem.ReasonOfChange.With()
	}
	caller, err := c.CallerAt(t.state)
	if err != nil {
		return nil, err
	}
	origin := *c.Origin
	origin.Seed = origin.Seed.Part(place)
	p := &part{transaction: t}
	p.call = &rpc.Call{State: t.state, Caller: caller, Request: request, NamesProject: true, PermsKey: c.PermsKey, Method: op.Method, Op: op, Origin: &origin, Part: p}
	if p.call.Until, err = convert.ParseExpiry(change.Until, c.Now); err != nil {
		return nil, err
	}
	if sinceOf(change.GetRequire()) == "" { // which tells nothing
		p.call.Requires, err = p.call.Authorize()
	}
	return p, err
}

// ChangeOf returns the request of a change, and the name of its field. Results have fields of the same names.
func ChangeOf(change *changesv1.Change) (protoreflect.Name, proto.Message) {
	// An import or a relay sends these by the thousand, and a call looks at each several times. Reflection would take a tenth of its time.
	switch {
	case change.GetGrant() != nil:
		return "grant", change.GetGrant()
	case change.GetRevoke() != nil:
		return "revoke", change.GetRevoke()
	case change.GetLinkResource() != nil:
		return "link_resource", change.GetLinkResource()
	case change.GetUnlinkResource() != nil:
		return "unlink_resource", change.GetUnlinkResource()
	}
	message := change.ProtoReflect()
	field := message.WhichOneof(message.Descriptor().Oneofs().ByName("change"))
	if field == nil {
		return "", nil
	}
	return field.Name(), message.Get(field).Message().Interface()
}

// namedIn returns the request of a change as it would come alone: it names the project of the call, unless it has one. What the
// caller sent stays as it is, so that it is known if it comes again.
func namedIn(project string, request proto.Message) proto.Message {
	request = proto.Clone(request)
	message := request.ProtoReflect()
	if field := message.Descriptor().Fields().ByName("project_name"); field != nil && !message.Has(field) {
		message.Set(field, protoreflect.ValueOfString(project))
	}
	rpc.UnixLines(message)
	return request
}

// resultOf is the result of the change in the field of this name. Conditions have none.
func resultOf(name protoreflect.Name, response proto.Message) *changesv1.Result {
	result := &changesv1.Result{}
	if response == nil {
		return result
	}
	message := result.ProtoReflect()
	message.Set(message.Descriptor().Fields().ByName(name), protoreflect.ValueOfMessage(response.ProtoReflect()))
	return result
}

// inChange says which of several changes an error is about.
func inChange(number, of int, err error) error {
	if of == 1 {
		return err
	}
	return numbered(fsm.PartNumber, number, err)
}

// numbered adds a number to the message and the metadata of an error, unless the outcome is open.
func numbered(name string, number int, err error) error {
	if open := (*rpc.AttemptError)(nil); errors.As(err, &open) {
		return err
	}
	failed := rpc.StatusOf(err)
	metadata := reason.Metadata(failed)
	if metadata == nil {
		metadata = map[string]string{}
	}
	metadata[name] = fmt.Sprint(number)
	return reason.Error(status.Code(failed), reason.Of(failed), fmt.Sprintf("%s %d: %s", name, number, rpc.MessageOf(failed)), metadata)
}
