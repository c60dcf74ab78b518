package history

import (
	"context"
	"slices"
	"time"

	"github.com/remit-io/remit/fsm"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/tokens"
)

// AwaitChange says whether answers about a project may have changed, and waits for that.
func (s *Service) AwaitChange(ctx context.Context, req *historyv1.AwaitChangeRequest) (*historyv1.AwaitChangeResponse, error) {
	c := rpc.CallOf(ctx)
	since, ok := tokens.Parse(req.After)
	if !ok && req.After != "" {
		return nil, problem.TokenMalformed.With(req.After)
	}
	// Who may not wait still gets its response, and asks again later.
	if done, err := s.Caches.Take(c.Caller); err == nil {
		since = s.awaitChange(ctx, c, req, since)
		done()
	}
	// Only the newest state can say that nothing has changed: this node may be cut off.
	state, err := s.ReadNewest(ctx)
	if err != nil {
		return nil, err
	}
	changed, err := s.hasChanged(ctx, c, state, req.ProjectName, since)
	if err != nil {
		return nil, err
	}
	return &historyv1.AwaitChangeResponse{Changed: changed || since.Revision > state.Revision, Token: s.TokenOf(state)}, nil
}

// awaitChange waits until this node knows of a change, or the time is over. It returns up to where nothing has changed.
func (s *Service) awaitChange(ctx context.Context, c *rpc.Call, req *historyv1.AwaitChangeRequest, since tokens.Token) tokens.Token {
	timeout := min(time.Duration(req.WaitMs)*time.Millisecond, pollTime)
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)-rpc.ResponseMargin)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for ctx.Err() == nil && s.ready() == nil {
		state := s.Store.State()
		if changed, err := s.hasChanged(ctx, c, state, req.ProjectName, since); changed || err != nil {
			break
		}
		quiet := state.Revision > since.Revision
		since.Revision = max(since.Revision, state.Revision)
		s.awaitAfter(ctx, since.Revision, quiet)
	}
	return since
}

// hasChanged reports whether a state may answer otherwise about a project than that of a token. If that takes long to find out, it may.
func (s *Service) hasChanged(ctx context.Context, c *rpc.Call, state *fsm.State, project string, since tokens.Token) (bool, error) {
	now, err := c.At(state)
	if err != nil {
		return false, err
	}
	*c = *now // which lasts: it must not keep the state that it began with
	v, err := c.Project(project)
	if err != nil {
		return false, err
	}
	if state.IsHeld() { // a cache would keep its decisions after an UNAVAILABLE
		return true, nil
	}
	for m := range v.Project.Mappings() {
		if m.Lag.StaleSince > since.Revision { // which is not in the history
			return true, nil
		}
	}
	entries, complete := state.HistoryAfter(since.Epoch, since.Revision)
	if since.Cluster != state.Cluster || since.Epoch != state.Epoch || !complete {
		return true, nil
	}
	w := s.Work(ctx, c)
	defer w.Done()
	for entry := range entries {
		isOwn, steps := entry.Organisation() == c.Caller.Organisation.ID, rpc.OtherEntrySteps
		if isOwn {
			steps = rpc.ReadEntrySteps + entry.Bytes()/rpc.EntryStepBytes
		}
		if !w.Spend(steps) || w.Used() > rpc.TurnSteps || isOwn && slices.ContainsFunc(entry.Read().Changes, func(change fsm.Change) bool {
			isName := change.Type == fsm.TypeDisplayName || change.Type == fsm.TypePrincipalName
			return change.ProjectName == project && !isName || change.ProjectName == fsm.BuiltInProject
		}) {
			return true, nil
		}
	}
	return false, nil
}
