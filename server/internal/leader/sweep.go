package leader

import (
	"context"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/rpc"
)

const (
	SweepInterval = time.Second
	SweepLimit    = 500 // of one command: some milliseconds of everyone's time
	SweepTurn     = 8   // commands before it is another project's turn
)

// Sweeper removes what deletes left behind.
type Sweeper struct{ *rpc.Writer }

// run removes what deletes left behind, step by step. Only the leader's
// commands go through; on the other nodes the first rejection ends a round.
func (s Sweeper) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.Swept:
		case <-time.After(SweepInterval):
		}
		for s.SweepAll(ctx) {
		}
	}
}

// SweepAll gives each project that needs it a turn, and the keys, and reports
// whether there is more to do. In turns, since whoever goes on deleting would
// otherwise have the sweeper to himself.
func (s Sweeper) SweepAll(ctx context.Context) (more bool) {
	for scope := range s.States.Store.State().Keeping() {
		hasRoom := func(state *fsm.State) bool { return !s.Memory.NeedsRoom(state, scope) }
		unfinished, err := s.sweepSteps(ctx, &fsm.Sweep{Scope: scope, Limit: SweepLimit, All: true}, hasRoom)
		if err != nil {
			return false
		}
		more = more || unfinished
	}
	state := s.States.Store.State()
	for scope := range state.Sweeping() {
		unfinished, err := s.sweepSteps(ctx, &fsm.Sweep{Scope: scope, Limit: SweepLimit}, func(state *fsm.State) bool { return !state.IsSweeping(scope) })
		if err != nil {
			return false
		}
		more = more || unfinished
	}
	if state.SweepingKeys() {
		unfinished, err := s.sweepSteps(ctx, &fsm.SweepKeys{Limit: SweepLimit}, func(state *fsm.State) bool { return !state.SweepingKeys() })
		if err != nil {
			return false
		}
		more = more || unfinished
	}
	return more
}

// sweepSteps takes one turn.
func (s Sweeper) sweepSteps(ctx context.Context, step fsm.Body, done func(*fsm.State) bool) (unfinished bool, err error) {
	for range SweepTurn {
		if done(s.States.Store.State()) {
			return false, nil
		}
		if err := s.Propose(ctx, step); err != nil {
			s.Logger.Debug("the sweep is delayed", "reason", err)
			return true, err
		}
	}
	return !done(s.States.Store.State()), nil
}
