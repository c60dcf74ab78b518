package rpc

import (
	"cmp"
	"context"
	"sync/atomic"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/fairqueue"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/typecheck"
)

// What a read may do, in steps of some 50 ns.
const (
	freeSteps = 1 << 10    // before it needs a turn, so that cheap calls never wait
	TurnSteps = 1 << 13    // with one turn: about half a millisecond
	PageSteps = 1 << 20    // before a page ends that is not full: about 50 ms
	MaxSteps  = 10_000_000 // altogether
)

// freeCheckSteps replaces freeSteps for calls that count as checks, since a turn would slow a batch of 100 by a third. Other reads get
// fewer because free steps bypass the fair queue, so a burst of searches would delay other organisations.
const freeCheckSteps = 1 << 12

// Work is what one read does on this node. Its budget comes turn by turn.
type Work struct {
	*fsm.Budget
	Call    *Call
	caller  context.Context
	ctx     context.Context // which ends sooner, where the caller sets no deadline
	cancel  context.CancelFunc
	reader  *Reader
	Granted int // steps so far
	free    int // of those, the ones that needed no turn
	counted int // of the steps used, those that are in Reader.Steps
	hasTurn bool
	isLong  bool // only its context ends it
}

// Reader is what handlers read with: the states, and turns for reads that are expensive.
type Reader struct {
	*States
	Turns      *fairqueue.Queue
	Steps      atomic.Int64 // that all reads have used
	TypeErrors *typecheck.Recorder
}

// Work begins that of a call, which ends it with Done, and looks at Err before it
// answers.
func (r *Reader) Work(ctx context.Context, c *Call) *Work {
	free := freeSteps
	if c.Op != nil && c.Op.Pairs != nil {
		free = freeCheckSteps
	}
	w := &Work{Call: c, caller: ctx, ctx: ctx, cancel: func() {}, reader: r, Granted: free, free: free}
	w.Budget = fsm.NewBudget(free, w.more)
	return w
}

// LongWork is Work without a limit on its steps, for what a caller has to be able to finish at any size.
func (r *Reader) LongWork(ctx context.Context, c *Call) *Work {
	w := r.Work(ctx, c)
	w.isLong = true
	return w
}

// Pause gives the turn back. The work takes another one when it needs more steps.
func (w *Work) Pause() {
	if w.hasTurn {
		w.hasTurn = false
		w.reader.Turns.Give()
	}
}

// more waits for a turn, and for the next when that is used up.
func (w *Work) more() (steps int, err error) {
	if w.Granted >= MaxSteps && !w.isLong {
		return 0, problem.ReadTooExpensive.With()
	}
	if w.Granted == w.free && !w.isLong {
		w.limitTime()
	}
	err = w.reader.Turns.Take(w.ctx, w.Call.Caller.Organisation.ID, w.hasTurn)
	w.hasTurn = err == nil
	if err = cmp.Or(err, w.caller.Err(), w.ctx.Err()); err != nil {
		if w.caller.Err() == nil && w.ctx.Err() != nil {
			err = problem.ReadsBusy.With()
		}
		return 0, err
	}
	w.Granted += TurnSteps
	return TurnSteps, nil
}

// limitTime sets the default timeout, if the caller has none. Its context is no child of the caller's: the runtime keeps a stopped timer
// for a while, which would keep the request in memory.
func (w *Work) limitTime() {
	if _, ok := w.caller.Deadline(); ok {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), readTimeout)
	stop := context.AfterFunc(w.caller, cancel)
	w.ctx, w.cancel = ctx, func() { stop(); cancel() }
}

// CountGrants counts with a budget. If a read may not look at them all, there may be more
// than it found. Who may not list grants, or those in the scope of what is counted, is told nothing.
func (r *Reader) CountGrants(
	ctx context.Context, c *Call, v convert.View, scope string, count func(*fsm.Project) int,
) (grants *int64, more *bool, err error) {
	if !c.MaySee("principal.assignment.list") && (scope == "" || !c.Caller.HoldsWithin(v.Project, "principal.assignment.list", scope)) {
		return nil, nil, nil
	}
	w := r.Work(ctx, c)
	defer w.Done()
	found := int64(count(v.Project.WithBudget(w.Budget)))
	cut := w.Err() != nil && w.Granted >= MaxSteps
	if w.Err() != nil && !cut {
		return nil, nil, w.Err()
	}
	return &found, &cut, nil
}

// Used returns how many steps the read has taken.
func (w *Work) Used() int { return w.Granted - w.Left() }

// Done may be called again.
func (w *Work) Done() {
	w.cancel()
	w.reader.Steps.Add(int64(w.Used() - w.counted))
	w.counted = w.Used()
	w.Pause()
}

// translating returns how a call waits for the turn in which a large message is read or
// written. What a write came to has to be told, so it is never denied one.
func (r *Reader) translating(c *Call) func(ctx context.Context) (done func(), err error) {
	organisation := c.Caller.Organisation.ID // a call may wait for long, and must not keep the state that it began with
	return func(ctx context.Context) (func(), error) {
		return r.Turns.Give, r.Turns.Wait(ctx, organisation, false)
	}
}

// authorizeSteps is what it takes to authorize one permission or role that a write names,
// twice, for a key with many admin permissions.
const authorizeSteps = 64

// freeNames is how many names a write can have without waiting for a turn.
const freeNames = freeSteps / authorizeSteps

// largeWrites is how many writes that name much may be under way for each turn. More would
// keep the cores busy in bursts, and are hardly faster.
const largeWrites = 4

// admitWrite lets a write that names much wait for its place, and for the turns in which
// it is authorized. Those end with ReleaseTurn, before the write goes into the log; the place
// is kept until done.
func (p *Pipeline) admitWrite(ctx context.Context, c *Call) (done func(), err error) {
	names := c.Op.Weight(c.Request).Names
	if names <= freeNames {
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

// authorize authorizes a call. A large read waits for a turn first, because long paths are slow to match against many wildcard grants.
func (p *Pipeline) authorize(ctx context.Context, c *Call) ([]fsm.Requirement, error) {
	if c.large && c.Op.Runs == AnyNode {
		done, err := p.Reader.translating(c)(ctx)
		if err != nil {
			return nil, err
		}
		defer done()
	}
	return c.Authorize()
}
