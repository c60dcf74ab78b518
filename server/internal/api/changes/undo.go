package changes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/events"
	"github.com/remit-io/remit/server/internal/adminauth"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/tokens"
	"github.com/remit-io/remit/server/internal/undo"
)

// PartChanges is how many records a part of an undo restores, if not all of them are grants. So each is quick, also on a busy node.
const PartChanges = 2000

// maxPartDivisor limits how much smaller the parts become on a node that is too slow for them.
const maxPartDivisor = 64

// isTooSlow tells problem.ChangesTooSlow from the others with its reason.
func isTooSlow(err error) bool {
	return problem.ChangesTooSlow.Is(err) && reason.Metadata(err)["took"] != ""
}

// An undoCall is a validated request. Its cursor has no position in the undo, since a plan is always for what remains.
type undoCall struct {
	*changesv1.UndoRequest
	key       string // as the planner takes it
	list      rpc.Listing
	previewed bool   // a dry run has returned its first part
	listed    int    // how many conflicts the caller has got
	listedOf  uint64 // the revision of the plan that has them
}

func parseUndo(c *rpc.Call, v convert.View, req *changesv1.UndoRequest) (*undoCall, error) {
	if len(req.Revisions) > MaxChanges {
		return nil, problem.TooManyNamed.With(len(req.Revisions), "revisions", MaxChanges)
	}
	if len(req.Revisions) == 0 == (req.Key == "") || (req.Key == "") != (req.Since == nil) {
		return nil, problem.UndoNotNamed.With()
	}
	u := &undoCall{UndoRequest: proto.CloneOf(req), key: req.Key}
	u.Revisions = slices.Compact(slices.Sorted(slices.Values(req.Revisions)))
	// Without it, the caller would see no event of any key, and be told that there is nothing to undo.
	if project := fsm.ManagementURI(c.Caller.Organisation.ID, "project", v.Project.Name); req.Key != "" && !c.Caller.Holds("audit.get", project) {
		own := []string{c.Caller.ID().String(), c.Caller.Name(), c.Caller.Principal()}
		if !v.Project.UsesScopes() || !slices.Contains(own, req.Key) || c.Viewer().SeesNothing() {
			return nil, fsm.Denied("audit.get", project)
		}
		u.key = own[0] // with scopes, callers know their own changes. Another tenant's key can have the same name
	}
	asked, _ := proto.MarshalOptions{Deterministic: true}.Marshal(&changesv1.UndoRequest{Revisions: u.Revisions, Key: req.Key, Since: req.Since})
	u.list = rpc.Listing{Call: "undo", Organisation: c.Caller.Organisation.ID, Project: v.Project.ID, About: string(asked)}
	place, err := u.list.ParseCursor(c.State, req.Cursor)
	_, _ = fmt.Sscan(place, &u.previewed, &u.listed, &u.listedOf) // the first call has no cursor
	return u, err
}

func (u *undoCall) cursor(state *fsm.State) string {
	return u.list.Cursor(state, fmt.Sprintln(u.previewed, u.listed, u.listedOf))
}

// Undo gives the records that earlier changes have touched their values from before. Each step is authorized as if the caller made it alone.
func (s *Service) Undo(ctx context.Context, req *changesv1.UndoRequest) (*changesv1.UndoResponse, error) {
	c, v := rpc.InProject(ctx)
	u, err := parseUndo(c, v, req)
	if err == nil {
		err = s.liftQuotas(ctx, c)
	}
	if err != nil {
		return nil, err
	}
	job, resp := s.undoJob(ctx, c, u), &changesv1.UndoResponse{Token: s.States.TokenOf(c.State)}
	if !job.lock(ctx, req.InParts) {
		if !req.InParts || ctx.Err() != nil {
			return nil, &rpc.AttemptError{NotApplied: true, Cause: problem.CallTimedOut.With()}
		}
		resp.NextCursor, resp.NextRevision = u.cursor(c.State), c.State.Revision // the next call waits again
		return resp, nil
	}
	defer job.unlock()
	if job.panicked != "" {
		s.undoJobs.drop(job)
		panic(job.panicked) // which the call logs and reports
	} else if err = job.err; err == nil {
		err = s.undoPart(ctx, c, u, job, resp)
	}
	if job.hasParts && req.InParts && isTooSlow(err) && job.divisor < maxPartDivisor {
		job.divisor, err = 4*job.divisor, nil // the next call tries a smaller part
		resp.NextCursor, resp.NextRevision = u.cursor(c.State), c.State.Revision
	}
	open, isOpen := errors.AsType[*rpc.AttemptError](err)
	mayBeUsed := job.err == nil && (err == nil && req.DryRun || isOpen && open.NotApplied) // by the undo itself, or by the next attempt
	if resp.NextCursor == "" && !(mayBeUsed && job.isLarge) {
		s.undoJobs.drop(job)
	}
	if errors.Is(err, undo.ErrStale) {
		return nil, &rpc.AttemptError{NotApplied: true, Cause: err}
	}
	return resp, err
}

// undoRequest describes an undo for the planner. If failure returns an error afterwards, what the planner found does not count.
func (s *Service) undoRequest(ctx context.Context, c *rpc.Call, u *undoCall, w *rpc.Work) (_ *undo.Request, failure func() error) {
	project, _ := c.Caller.Organisation.ProjectByID(u.list.Project)
	var unknown error
	return &undo.Request{
		Revisions: u.Revisions, Key: u.key, Since: max(u.Since.AsTime().UnixMilli(), 0), ScanAll: s.UndoScansAll,
		State: c.State, Project: project, Viewer: c.Viewer(), Budget: w.Budget,
		Holds: func(permission, uri string) bool {
			return c.Caller.Holds(permission, adminauth.OnResource(c.Caller.Organisation.ID, project.Name, uri))
		},
		IsAdmin: c.Caller.Holds("role.update", fsm.ManagementURI(c.Caller.Organisation.ID, "role")),
		Now: sync.OnceValue(func() int64 {
			reached, known := s.clock.Await(ctx)
			if c.Now = time.UnixMilli(reached); !known {
				unknown = rpc.NotApplied("too few voters reported their time, so it is unknown which access would have expired by now")
			}
			return reached
		}),
	}, func() error { return cmp.Or(unknown, w.Err()) }
}

// undoPart previews or writes the next part of a plan, and lists as many of its conflicts as fit.
func (s *Service) undoPart(ctx context.Context, c *rpc.Call, u *undoCall, job *undoJob, resp *changesv1.UndoResponse) error {
	plan, w := job.plan, s.reader.LongWork(ctx, c)
	defer w.Done()
	request, failure := s.undoRequest(ctx, c, u, w)
	var t *transaction
	part, err := &undo.Part{}, error(nil)
	if !u.DryRun || !u.previewed {
		part, err = plan.Part(request, s.partSize(request, u.InParts, job.divisor), func(steps []undo.Step) (impossible map[int]string, err error) {
			if w.Pause(); len(steps) > MaxChanges {
				return nil, problem.UndoTooLarge.With(MaxChanges)
			}
			t, impossible, err = s.dryRunSteps(ctx, c, u.ProjectName, steps, s.Most)
			return impossible, err
		})
	}
	job.hasParts = job.hasParts || part != nil && part.NextRevision != 0
	if errors.Is(err, undo.ErrStale) || failure() != nil {
		job.err = undo.ErrStale // dropping the job does not reach the calls that already wait for it
	}
	if w.Done(); err != nil || failure() != nil {
		return cmp.Or(failure(), err)
	}
	if n := len(plan.Conflicts); n > 0 && !u.SkipConflicts && !u.DryRun {
		return problem.UndoConflicts.With(n, plan.Conflicts[0].Revision, plan.Conflicts[0].Message)
	}
	if len(part.Undo.Revisions) == 0 {
		if c.Idle = !u.DryRun; c.Idle {
			plan.Written(part, 0)
		}
	} else if err := s.finishPart(ctx, c, u, plan, part, t, resp); err != nil {
		return err
	}
	if plan.Warning != "" {
		resp.Warning = new(plan.Warning)
	}
	if u.listedOf != plan.Revision {
		u.listed, u.listedOf = 0, 0
	}
	for bytes := 0; u.listed < len(plan.Conflicts) && (bytes < convert.MaxPageBytes/3 || !u.InParts); u.listed++ {
		resp.Conflicts, bytes, u.listedOf = append(resp.Conflicts, plan.Conflicts[u.listed]), bytes+proto.Size(plan.Conflicts[u.listed]), plan.Revision
	}
	if resp.OtherProjects, u.previewed = plan.OtherProjects, u.DryRun; part.NextRevision != 0 || u.listed < len(plan.Conflicts) {
		resp.NextCursor, resp.NextRevision = u.cursor(c.State), cmp.Or(part.NextRevision, plan.Revision)
	}
	return nil
}

// finishPart writes a part after its dry run t, or previews it.
func (s *Service) finishPart(
	ctx context.Context, c *rpc.Call, u *undoCall, plan *undo.Plan, part *undo.Part, t *transaction, resp *changesv1.UndoResponse,
) (err error) {
	scope := fsm.Scope{Organisation: u.list.Organisation, Project: u.list.Project}
	isDefinition := func(c fsm.Change) bool {
		return c.Type == fsm.TypeRole || c.Type == fsm.TypePermission || c.Type == fsm.TypeGroup || c.Type == fsm.TypeResourceTypes
	}
	resp.Result = resultOfUndo(plan, t.dryRun.Changes())
	resp.MappingWarning = keptWarning(t.dryRun)
	switch {
	case !u.DryRun:
		// Apply looks for races by principal and resource, which does not cover definitions. A transaction also needs one part.
		if t.grants == nil && (len(t.parts) == 0 || slices.ContainsFunc(t.dryRun.Changes(), isDefinition)) {
			t.unchanged = &fsm.Require{Scope: scope, Unchanged: &fsm.Since{Epoch: c.State.Epoch, Revision: c.State.Revision}}
		}
		if len(t.parts) == MaxChanges && t.unchanged != nil {
			return problem.UndoTooLarge.With(MaxChanges)
		}
		c.Undo = &part.Undo
		made, err := s.commit(ctx, c, t)
		if err != nil {
			return err
		}
		token, _ := tokens.Parse(made.Token)
		resp.Token = made.Token
		plan.Written(part, token.Revision)
	case !u.SkipEffect:
		for _, m := range part.Moves {
			t.implied = append(t.implied, &fsm.MoveResource{Scope: scope, From: m.From, To: m.To})
		}
		t.more = part.NextRevision != 0
		if resp.Effect, err = s.effect(ctx, c, t, u.Pagination); err != nil {
			return err
		}
	}
	filter, bytes := &events.Filter{Project: plan.Project.Name, Key: u.key}, 0
	for _, stored := range part.Events {
		_, revision := stored.Place()
		event := cmp.Or(plan.Viewer.StoredEvent(stored, filter), &historyv1.Event{Revision: revision}) // if it only has hidden changes
		if resp.Undone, bytes = append(resp.Undone, event), bytes+proto.Size(event); bytes > convert.MaxPageBytes/2 {
			filter.MaxChanges = 1
		}
	}
	return nil
}

// resultOfUndo returns what the caller may see of a part's changes, or nil if they do not fit beside its events and conflicts.
func resultOfUndo(plan *undo.Plan, changes []fsm.Change) *historyv1.Event {
	const maxChanges = 1000
	if len(changes) > maxChanges {
		return nil
	}
	e := &fsm.Entry{Organisation: plan.Viewer.Organisation.ID, Changes: slices.Clone(changes)}
	for i, c := range e.Changes {
		if c.Project == plan.Project.ID {
			e.Changes[i].ProjectName = plan.Project.Name
		}
	}
	result := &historyv1.Event{Changes: plan.Viewer.Event(e, &events.Filter{Project: plan.Project.Name}).GetChanges()}
	if proto.Size(result) > convert.MaxPageBytes/8 {
		return nil
	}
	return result
}

// changeFields has the fields of a Change by their requests.
var changeFields = sync.OnceValue(func() map[protoreflect.FullName]protoreflect.FieldDescriptor {
	all, fields := map[protoreflect.FullName]protoreflect.FieldDescriptor{}, new(changesv1.Change).ProtoReflect().Descriptor().Oneofs().ByName("change").Fields()
	for i := range fields.Len() {
		all[fields.Get(i).Message().FullName()] = fields.Get(i)
	}
	return all
})

// dryRunSteps is dryRunAll for the steps of an undo, and implements undo.DryRun.
func (s *Service) dryRunSteps(ctx context.Context, c *rpc.Call, project string, steps []undo.Step, most time.Duration) (*transaction, map[int]string, error) {
	req, impossible := &changesv1.ApplyRequest{ProjectName: project}, map[int]string{}
	for _, step := range steps {
		change := &changesv1.Change{}
		if req.Changes = append(req.Changes, change); step.Request != nil {
			change.ProtoReflect().Set(changeFields()[proto.MessageName(step.Request)], protoreflect.ValueOfMessage(step.Request.ProtoReflect()))
		}
		change.Until = expiryText(convert.Until(step.Until))
	}
	t, err := s.beginDryRun(c, req, most)
	for i := 0; err == nil && t.grants == nil && i < len(steps); i++ {
		p := &part{transaction: t, call: &rpc.Call{Caller: c.Caller, Origin: c.Origin, Until: steps[i].Until}}
		if steps[i].Request != nil {
			p, err = s.part(c, t, req, i)
		}
		if err == nil && steps[i].Body != nil {
			p.call.Op = nil
			_, _, err = p.Write(p.call, steps[i].Body)
		} else if err == nil {
			p.call.Undoes = true
			_, err = p.run(ctx)
		}
		if yieldAfter(i); errors.Is(err, errDryRun) {
			t.parts, err = append(t.parts, p), nil
		} else if isImpossible(err, req.Changes[i]) {
			impossible[i], err = rpc.MessageOf(rpc.StatusOf(err)), nil
		}
	}
	return t, impossible, err
}

// isImpossible reports whether an error says that a change cannot be made as things are now, and not that the caller may not make it, or
// that all of them are too much.
func isImpossible(err error, change *changesv1.Change) bool {
	if _, isOpen := errors.AsType[*rpc.AttemptError](err); isOpen {
		return false
	}
	failed := rpc.StatusOf(err)
	isLink := change.GetLinkResource() != nil || change.GetPutLink() != nil
	return slices.Contains([]codes.Code{codes.NotFound, codes.FailedPrecondition, codes.AlreadyExists, codes.InvalidArgument}, status.Code(failed)) &&
		reason.Of(failed) != "REQUEST_TOO_LARGE" || isLink && reason.Of(failed) == "LIMIT_REACHED" ||
		reason.Of(failed) == "RESERVED_GRANT" || reason.Of(failed) == "PROJECT_RESTRICTION" // the plan finds only some of these itself
}

// replayUndo answers a repeated request that undid a part. It has a cursor unless the history says that nothing remained.
func replayUndo(c *rpc.Call, req *changesv1.UndoRequest, _ fsm.ID, token string) (*changesv1.UndoResponse, error) {
	resp := &changesv1.UndoResponse{Token: token}
	if !req.InParts {
		return resp, nil
	}
	v, err := c.Project(req.ProjectName)
	if err != nil {
		return nil, err
	}
	u, err := parseUndo(c, v, req)
	written, _ := tokens.Parse(token)
	resp.NextRevision = written.Revision
	for stored := range c.State.HistoryBefore(c.State.Epoch, written.Revision+1, 0) {
		if e := stored.Header(); e.Revision == written.Revision && len(e.Undoes) > 0 {
			resp.NextRevision = slices.Max(append(e.UndoesPartly, 0))
		}
		break
	}
	if err == nil && resp.NextRevision != 0 {
		u.previewed = false
		resp.NextCursor = u.cursor(c.State)
	}
	return resp, err
}
