package changes

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/undo"
)

// Undo makes the inverse of earlier changes, the latest first. Each inverse is authorized as if the caller made it by itself.
func (s *Service) Undo(ctx context.Context, req *changesv1.UndoRequest) (*changesv1.UndoResponse, error) {
	c, v := rpc.InProject(ctx)
	w := s.reader.Work(ctx, c)
	defer w.Done()
	found, err := toUndo(c, w, v, req)
	if err != nil {
		return nil, err
	}
	w.Done()
	plan, err := s.rebase(ctx, c, v, &found, req.Operation)
	if err != nil {
		return nil, err
	}
	resp := &changesv1.UndoResponse{
		NextCursor: found.next, NextRevision: found.nextRevision, OtherProjects: found.otherProjects, Token: s.States.TokenOf(c.State),
	}
	if req.DryRun && req.SkipEffect && req.Cursor != "" { // a dry run would need the earlier parts
		resp.Conflicts = plan.Conflicts
		return resp, nil
	}
	u, t, err := s.dryRunInverses(ctx, req.ProjectName, plan, nil)
	if err == nil && len(u.stuck) > 0 {
		u, t, err = s.dryRunInverses(ctx, req.ProjectName, plan, u.stuck)
	}
	if err != nil {
		return nil, err
	}
	if t != nil {
		// An inverse that names all that a role has would undo what others change meanwhile.
		if len(u.roles)+len(u.conditions)+len(u.records) > 0 && c.State.HasOperations() {
			t.unchanged = &fsm.Require{Scope: v.Scope(), Unchanged: &fsm.Since{Epoch: c.State.Epoch, Revision: c.State.Revision}}
		}
		// Only a part reserves room for steps that are split.
		if n := len(u.changes); n > MaxChanges || n == MaxChanges && t.unchanged != nil {
			return nil, problem.UndoTooLarge.With(MaxChanges)
		}
	}
	if resp.Conflicts = u.conflicts; len(u.conflicts) > 0 && !req.SkipConflicts && !req.DryRun {
		first := u.conflicts[0]
		return nil, problem.UndoConflicts.With(len(u.conflicts), first.Revision, first.Message)
	}
	if t == nil || len(t.parts) == 0 && t.grants == nil {
		c.Idle = !req.DryRun
		return resp, nil
	}
	record, hasChanges := u.record(&found, c.State.Revision), len(t.dryRun.Changes()) > 0
	switch {
	case !req.DryRun:
		if c.State.CanRecordUndo() {
			c.Undo = record
		}
		made, err := s.commit(ctx, c, t)
		if err != nil {
			return nil, err
		}
		resp.Token = made.Token
	case !req.SkipEffect:
		for _, m := range plan.Moves {
			t.implied, t.more = append(t.implied, &fsm.MoveResource{Scope: v.Scope(), From: m.From, To: m.To}), found.next != ""
		}
		if resp.Effect, err = s.effect(ctx, c, t, req.Pagination); err != nil {
			return nil, err
		}
		resp.Effect.More = resp.Effect.More || resp.NextCursor != ""
	}
	if hasChanges { // otherwise, all of it was undone before
		resp.Undone = slices.DeleteFunc(found.events, func(e *historyv1.Event) bool {
			_, undone := slices.BinarySearch(record.Revisions, e.Revision)
			return !undone
		})
	}
	return resp, nil
}

// dryRunInverses turns a plan into changes, and makes a dry run if there are any. stuck are the groups that an earlier one failed to delete.
func (s *Service) dryRunInverses(ctx context.Context, project string, plan undo.Plan, stuck map[string]bool) (*undoing, *transaction, error) {
	c, v := rpc.InProject(ctx)
	u := &undoing{
		now: v, time: c.Now, roles: map[string]*permissionsv1.UpdateRoleRequest{}, conditions: map[string][]string{}, records: map[string]*historyv1.Record{},
		back: map[string]bool{}, groups: map[*changesv1.Change]bool{}, taken: map[string]uint64{}, conflicts: slices.Clone(plan.Conflicts),
		merged: map[int][]uint64{}, stuck: map[string]bool{},
	}
	maps.Copy(u.stuck, stuck)
	for _, step := range plan.Steps {
		u.add(step.Revision, step.Change)
	}
	for _, l := range plan.Relinks {
		u.addRelink(l)
	}
	if len(u.changes) == 0 {
		return u, nil, nil
	}
	t, err := s.dryRunAll(ctx, c, &changesv1.ApplyRequest{ProjectName: project, Changes: u.changes}, u)
	return u, t, err
}

// rebase returns the steps as they are to be undone after all that has happened since, and the conflicts.
func (s *Service) rebase(ctx context.Context, c *rpc.Call, v convert.View, found *toBeUndone, name string) (undo.Plan, error) {
	if slices.ContainsFunc(found.steps, func(s undo.Step) bool { return s.Change.Record.GetUntil() != nil || s.Change.Before.GetUntil() != nil }) {
		reached, known := s.clock.Await(ctx)
		if !known {
			return undo.Plan{}, rpc.NotApplied("too few voters reported their time, so it is unknown which access would have expired by now")
		}
		c.Now = time.UnixMilli(reached)
	}
	var sender fsm.Envelope
	c.Caller.Sign(&sender)
	w := s.reader.Work(ctx, c)
	defer w.Done()
	isEarlierPart := func(e *fsm.Entry) bool { return name != "" && e.Operation == name && e.Key == sender.Key }
	request := &undo.Request{
		State: c.State, Organisation: c.Caller.Organisation, Project: v.Project, Oldest: found.oldest, Now: c.Now.UnixMilli(), Budget: w.Budget,
		Selects: func(e *fsm.Entry) bool {
			// Below level 17, only their operation tells the earlier parts of this undo.
			return found.has(e) || !c.State.CanRecordUndo() && isEarlierPart(e)
		},
		IsEarlierPart: isEarlierPart,
		Selection: func() *fsm.HistoryQuery {
			if !c.State.CanRecordUndo() {
				return found.query(v).Everything()
			}
			return found.query(v)
		},
		MaySee: func(uri string) bool { return c.MayAskAbout(v.Project.Name, uri) },
	}
	plan := request.Rebase(found.steps)
	plan.Conflicts = append(found.conflicts, plan.Conflicts...)
	return plan, w.Err()
}

// record returns what the history is to say of the undo, after the dry run of its changes at a revision.
func (u *undoing) record(found *toBeUndone, revision uint64) *fsm.Undo {
	r := &fsm.Undo{Checked: revision}
	partial := map[uint64]bool{found.nextRevision: true}
	for _, conflict := range u.conflicts {
		partial[conflict.Revision] = partial[conflict.Revision] || conflict.Reason != undo.HistoryIncomplete
	}
	undone := slices.Clone(u.of)
	for place, revisions := range u.merged {
		if u.of[place] != 0 {
			undone = append(undone, revisions...)
		}
	}
	slices.Sort(undone)
	for _, revision := range slices.Compact(undone) {
		if revision == 0 {
			continue
		}
		if r.Revisions = append(r.Revisions, revision); partial[revision] {
			r.Partial = append(r.Partial, revision)
		}
	}
	if found.next != "" {
		r.Hold = found.oldest
	}
	return r
}

// leaveOut notes what is undone already, and so changes nothing.
func (u *undoing) leaveOut(many *bulkGrants, result *fsm.Result) {
	for i, place := range many.places {
		if len(result.Parts[i].Changes) == 0 {
			u.of[place] = 0
		}
	}
}

// replayUndo answers a repeated request that undid a part.
func replayUndo(c *rpc.Call, req *changesv1.UndoRequest, _ fsm.ID, token string) (*changesv1.UndoResponse, error) {
	resp := &changesv1.UndoResponse{Token: token}
	if !req.InParts {
		return resp, nil
	}
	v, err := c.Project(req.ProjectName)
	if err != nil {
		return nil, err
	}
	w := &rpc.Work{Budget: fsm.NewBudget(rpc.MaxSteps, func() (int, error) { return 0, problem.ReadTooExpensive.With() })}
	found, err := toUndo(c, w, v, req)
	resp.NextCursor, resp.NextRevision = found.next, found.nextRevision
	return resp, err
}

// isConflict reports whether an error says that a change cannot be undone as things are now, and not that the caller may not make it,
// or that all of it is too much.
func isConflict(err error) bool {
	if open := (*rpc.AttemptError)(nil); errors.As(err, &open) {
		return false
	}
	failed := rpc.StatusOf(err)
	switch status.Code(failed) {
	case codes.NotFound, codes.FailedPrecondition, codes.AlreadyExists, codes.InvalidArgument:
		return reason.Of(failed) != "REQUEST_TOO_LARGE"
	}
	return false
}
