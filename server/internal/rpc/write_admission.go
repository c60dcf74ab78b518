package rpc

import (
	"context"
	"errors"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/internal/codec"
	"github.com/remit-io/remit/server/internal/problem"
)

// authorizeSteps is what it takes to authorize one permission or role that a write names,
// twice, for a key with many admin permissions.
const authorizeSteps = 64

// largeWrites is how many writes that name much may be under way for each turn. More would
// keep the cores busy in bursts, and are hardly faster.
const largeWrites = 4

// admitWrite lets a write that names much wait for its place, and for the turns in which
// it is authorized. Those end with ReleaseTurn, before the write goes into the log; the place
// is kept until done.
func (p *Pipeline) admitWrite(ctx context.Context, c *Call) (done func(), err error) {
	names := c.Op.Weight(c.Request).Names
	if names*authorizeSteps <= freeSteps {
		return func() {}, nil
	}
	if err := p.LargeWrites.Take(ctx, c.Caller.Organisation.ID, false); err != nil {
		return nil, &AttemptError{NotApplied: true, exhausted: ctx.Err() == nil, Cause: err}
	}
	w := p.Reader.Work(ctx, c)
	done = func() {
		w.Done()
		p.LargeWrites.Give()
	}
	if !w.Spend(min(names, 2*fsm.MaxCallRights) * authorizeSteps) {
		done()
		return nil, &AttemptError{NotApplied: true, exhausted: ctx.Err() == nil, Cause: w.Err()}
	}
	c.turn = w
	return done, nil
}

// bulkChanges is how many changes make a write a bulk write.
const bulkChanges = 1000

// admitBulk runs one bulk write of an organisation at a time. All writes wait for those ahead of them in the log, and a concurrent bulk
// write would also invalidate the dry run that apply reuses. Call it before reading the state.
func (p *Pipeline) admitBulk(ctx context.Context, c *Call) (done func(), err error) {
	if r, _ := c.Request.(*changesv1.ApplyRequest); len(r.GetChanges()) < bulkChanges || r.GetDryRun() {
		return func() {}, nil
	}
	return p.takeBulkSlot(ctx, c)
}

// decodingTurn keeps a large transaction from being decoded during its organisation's bulk write, which would take a second core.
func (p *Pipeline) decodingTurn(ctx context.Context, c *Call, request any) codec.Turn {
	if _, ok := request.(*changesv1.ApplyRequest); !ok {
		return nil
	}
	return func() func() {
		done, _ := p.takeBulkSlot(ctx, c) // a cancelled call fails at its next step
		return done
	}
}

func (p *Pipeline) takeBulkSlot(ctx context.Context, c *Call) (done func(), err error) {
	slot := p.Calls.Of(BudgetOf{ID: c.Caller.Organisation.ID, Bulk: true}, 1)
	if err = slot.Acquire(ctx, 1); errors.Is(err, context.DeadlineExceeded) {
		err = problem.CallTimedOut.With()
	}
	if err != nil {
		return func() {}, &AttemptError{NotApplied: true, Cause: err}
	}
	return func() { slot.Release(1) }, nil
}

// namesIn counts what has to be authorized for a write.
func namesIn(request any) (names int) {
	if r, ok := request.(interface{ GetPermissions() []string }); ok {
		names += len(r.GetPermissions())
	}
	if r, ok := request.(interface{ GetRoles() []string }); ok {
		names += len(r.GetRoles())
	}
	if r, ok := request.(interface{ GetMembers() []string }); ok {
		names += len(r.GetMembers())
	}
	return names
}

// ReleaseTurn gives back the turn in which a write was authorized, if it took one.
func (c *Call) ReleaseTurn() {
	if c.turn != nil {
		c.turn.Done()
	}
}
