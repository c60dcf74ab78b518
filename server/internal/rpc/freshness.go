package rpc

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/wait"
)

const (
	freshnessInterval = 2 * time.Second       // of rounds, or half the bound if that is less
	retryInterval     = 20 * time.Millisecond // after a failed round
	HealthInterval    = 20 * time.Millisecond // of looking whether the node is ready
	ReadyInterval     = time.Second           // the same, while the state is not about to be too old
)

// freshness knows how old the node's state may be: the time at which the node
// sent the newest read-index request whose revision it has applied. Hearing
// heartbeats would not do, since they carry no commit index.
type freshness struct {
	Bound  time.Duration
	start  time.Time    // monotonic
	Newest atomic.Int64 // nanoseconds since start; 0 before the first round
	// compare compares the state with other nodes' before the end of the first round; nil
	// where there are none.
	compare func(context.Context)
}

// run makes rounds until the context ends, and tells of each.
func (f *freshness) run(ctx context.Context, log Log, store Store, tell func()) {
	for {
		interval := min(freshnessInterval, f.Bound/2)
		if err := f.Round(ctx, log, store); err != nil {
			interval = retryInterval
		}
		tell()
		if !wait.Sleep(ctx, interval) {
			return
		}
	}
}

func (f *freshness) Round(ctx context.Context, log Log, store Store) error {
	// Shorter than the bound: a round that hangs must not make the node stale.
	round, cancel := context.WithTimeout(ctx, f.Bound/4)
	defer cancel()
	sent := time.Since(f.start)
	revision, err := log.ReadIndex(round)
	if err != nil {
		return err
	}
	state, err := store.Wait(round, revision)
	if err != nil {
		return err
	}
	if state.Revision == 0 {
		return fmt.Errorf("the cluster is not initialised yet")
	}
	if f.compare != nil && f.Started() != nil {
		f.compare(ctx) // with its own time limit: what the round has left may be too little to notice a wrong state
	}
	f.Newest.Store(max(int64(sent), 1))
	return nil
}

// Started fails before the first round.
func (f *freshness) Started() error {
	if f.Newest.Load() == 0 {
		return problem.NodeStarting.With()
	}
	return nil
}

// check fails if the node is not ready for default reads.
func (f *freshness) check() error {
	if err := f.Started(); err != nil {
		return err
	}
	if left := f.Left(); left < 0 {
		return problem.StateTooOld.With((f.Bound - left).Round(time.Millisecond), f.Bound)
	}
	return nil
}

// Left returns in how much time the state will be too old, if there is no other round.
func (f *freshness) Left() time.Duration {
	return f.Bound - (time.Since(f.start) - time.Duration(f.Newest.Load()))
}

// Age is how old the state may be at most; -1 before the first round.
func (s *States) Age() time.Duration {
	newest := s.Fresh.Newest.Load()
	if newest == 0 {
		return -1
	}
	return time.Since(s.Fresh.start) - time.Duration(newest)
}
