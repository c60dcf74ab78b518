package changes

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
)

const maxTransactions = 1000

// transactionNumber is the metadata that names the transaction which has failed.
const transactionNumber = "transaction"

// ApplySequence dry-runs each transaction after the previous one, and replicates them without waiting for each.
func (s *Service) ApplySequence(ctx context.Context, req *changesv1.ApplySequenceRequest) (*changesv1.ApplySequenceResponse, error) {
	c, all := rpc.CallOf(ctx), allChanges(req)
	if err := cmp.Or(validateSequence(req), s.checkSize(all)); err != nil {
		return nil, err
	}
	if hasExpiry(all) {
		c.Now = s.clock.Now(ctx)
	}
	sequence, done := s.Sequence(c)
	defer done()
	var (
		accepted []*transaction
		rejected error
		took     time.Duration
	)
	for i, one := range req.Transactions {
		t, err := s.addStep(ctx, sequence, req.ProjectName, one, s.Most-took)
		if rejected = err; err != nil {
			break
		}
		accepted, took = append(accepted, t), took+t.took
		if t.leavesRemains() {
			break // this one is committed and then fails, so no later one may follow
		}
		yieldAfter(i)
	}
	written, err := sequence.Write(ctx)
	if open, ok := errors.AsType[*rpc.AttemptError](rejected); ok && len(written) > 0 {
		open.NotApplied = false
	}
	if failed, ok := errors.AsType[*fsm.Error](err); ok && accepted[len(written)].grants != nil && failed.Metadata()[fsm.PartNumber] != "" {
		// A batch does not say which change has failed, which consumers need to know. Another dry run does.
		sequence.Refresh()
		if _, _, err = s.dryRunStep(ctx, sequence, req.ProjectName, req.Transactions[len(written)]); err == nil {
			err = &rpc.AttemptError{Cause: errors.New("the project has changed since the transaction was validated")}
		}
		if open, ok := errors.AsType[*rpc.AttemptError](err); ok {
			open.NotApplied = len(written) == 0
		}
	}
	resp := new(changesv1.ApplySequenceResponse)
	for i, w := range written {
		accepted[i].applied(w.Result, w.Token)
		response, err := s.respond(ctx, c, accepted[i], w.Token)
		if err != nil {
			return nil, err
		}
		step := &changesv1.ApplyRequest{ProjectName: req.ProjectName, Changes: req.Transactions[i].Changes}
		s.reportExpiries(c, step, response.Results)
		resp.Responses, resp.Token = append(resp.Responses, response), w.Token
	}
	if err := cmp.Or(err, rejected); err != nil {
		return nil, numbered(transactionNumber, len(written)+1, err)
	}
	last := len(written) - 1
	if err := accepted[last].requireNoRemains(s.States.Store.State, resp.Token, len(req.Transactions[last].Changes)); err != nil {
		return nil, numbered(transactionNumber, len(written), err)
	}
	if len(written) < len(req.Transactions) { // a relay has just removed what was to remain
		return nil, &rpc.AttemptError{Cause: errors.New("the project has changed since the transactions were validated")}
	}
	if proto.Size(resp) > convert.MaxPageBytes {
		for _, response := range resp.Responses {
			response.Results = nil
		}
	}
	return resp, nil
}

// addStep adds a transaction whose dry run succeeds within the time that is left.
func (s *Service) addStep(ctx context.Context, sequence *rpc.Sequence, project string, one *changesv1.ApplyRequest, left time.Duration) (*transaction, error) {
	step, t, err := s.dryRunStep(ctx, sequence, project, one)
	switch {
	case err != nil:
		return nil, err
	case t.took > left:
		return nil, problem.ChangesTooSlow.With((s.Most - left + t.took).Round(time.Millisecond))
	}
	return t, sequence.Add(ctx, step, t.body(step))
}

func (s *Service) dryRunStep(ctx context.Context, sequence *rpc.Sequence, project string, one *changesv1.ApplyRequest) (*rpc.Call, *transaction, error) {
	// The request stays as it was sent, for another attempt.
	req := &changesv1.ApplyRequest{ProjectName: project, Changes: one.Changes, Reason: one.Reason, OnBehalfOf: one.OnBehalfOf, Operation: one.Operation}
	step, err := sequence.Step(req)
	if err != nil {
		return nil, nil, err
	}
	t, err := s.dryRunAll(ctx, step, req)
	return step, t, err
}

// prepareSequence names everyone in each change.
func prepareSequence(c *rpc.Call) error {
	for i, one := range c.Request.(*changesv1.ApplySequenceRequest).Transactions {
		if err := nameEveryone(one.GetChanges()); err != nil {
			return numbered(transactionNumber, i+1, err)
		}
	}
	return nil
}

// validateSequence requires the chain of cursor values by which a transaction fails unless the previous one was applied.
func validateSequence(req *changesv1.ApplySequenceRequest) error {
	if n := len(req.Transactions); n == 0 || n > maxTransactions {
		return problem.TransactionsNotNamed.With(n, maxTransactions)
	}
	var previous *changesv1.SetCursorRequest
	seen := map[string]bool{}
	for i, one := range req.Transactions {
		cursor := onlyCursor(one)
		seen[cursor.GetExpectedValue()] = true
		switch {
		case cursor == nil || seen[cursor.Value] || cmp.Or(cursor.ProjectName, req.ProjectName) != req.ProjectName,
			previous != nil && (cursor.Name != previous.Name || cursor.ExpectedValue != previous.Value):
			return numbered(transactionNumber, i+1, problem.SequenceBroken.With())
		case one.ProjectName != "" || one.DryRun || one.Pagination != nil || one.Everywhere || one.RevokeAll != nil || one.AsMapping != nil:
			return numbered(transactionNumber, i+1, problem.SequenceFields.With())
		}
		previous = cursor
	}
	return nil
}

// onlyCursor returns nil unless a transaction sets exactly one cursor that is not a claim.
func onlyCursor(req *changesv1.ApplyRequest) *changesv1.SetCursorRequest {
	changes := req.GetChanges()
	advances := func(c *changesv1.Change) bool { return setsCursor(c) && !fsm.IsClaim(c.GetSetCursor().Name) }
	i := slices.IndexFunc(changes, advances)
	if i < 0 || slices.ContainsFunc(changes[i+1:], advances) {
		return nil
	}
	return changes[i].GetSetCursor()
}

// allChanges returns one transaction with the changes of a sequence, which has its limits and its cost.
func allChanges(req *changesv1.ApplySequenceRequest) *changesv1.ApplyRequest {
	all := new(changesv1.ApplyRequest)
	for _, one := range req.Transactions {
		all.Changes = append(all.Changes, one.GetChanges()...)
	}
	return all
}

// ofAllChanges adapts a declaration of Apply to ApplySequence.
func ofAllChanges[T any](ofApply func(request any) T) func(request any) T {
	return func(request any) T { return ofApply(allChanges(request.(*changesv1.ApplySequenceRequest))) }
}
