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
	var err error // ends the round
	turn := func(step fsm.Body, done func(*fsm.State) bool) {
		for steps := 0; err == nil && !done(s.States.Store.State()); steps++ {
			if steps == SweepTurn {
				more = true
				return
			}
			err = s.Propose(ctx, step)
		}
	}
	for scope := range s.States.Store.State().Keeping() {
		turn(&fsm.Sweep{Scope: scope, Limit: SweepLimit, All: true}, func(state *fsm.State) bool { return !s.Memory.NeedsRoom(state, scope) })
	}
	for scope := range s.States.Store.State().Sweeping() {
		turn(&fsm.Sweep{Scope: scope, Limit: SweepLimit}, func(state *fsm.State) bool { return !state.IsSweeping(scope) })
	}
	turn(&fsm.SweepKeys{Limit: SweepLimit}, func(state *fsm.State) bool { return !state.SweepingKeys() })
	if err != nil {
		s.Logger.Debug("the sweep is delayed", "reason", err)
	}
	return more && err == nil
}
