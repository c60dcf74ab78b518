package leader

import (
	"context"
	"errors"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/wait"
	"github.com/remit-io/remit/server/seed"
)

// A restoreProgress is how far a restore is.
type restoreProgress struct {
	id             fsm.ID
	size, received uint64
	parsed         bool
}

// restores aborts those that nobody goes on with.
type restores struct{ *rpc.Writer }

// watch aborts restores that nobody goes on with, until the context ends: what has
// come of a backup takes memory on every node, and room in every snapshot. Only the
// leader does, and it counts from what it has seen itself.
func (rs restores) watch(ctx context.Context) {
	var last restoreProgress
	var since time.Time
	for wait.Sleep(ctx, RestoreInterval) {
		now, ok := rs.underWay(ctx)
		switch reading := now.received == now.size && !now.parsed; {
		case !ok:
			last = restoreProgress{}
		case now != last || reading:
			last, since = now, time.Now()
		case time.Since(since) >= RestoreIdle:
			rs.abort(ctx, now)
		}
	}
}

// underWay returns how far the restore is that is under way, if there is one and this
// node leads.
func (rs restores) underWay(ctx context.Context) (restoreProgress, bool) {
	state := rs.States.Store.State()
	id, size, received, ok := state.Restoring()
	if !ok {
		return restoreProgress{}, false
	}
	_, self, err := rs.States.Log.Leader(ctx)
	return restoreProgress{id, size, received, IsClosed(state.Parsed(id))}, self && err == nil
}

// Abort returns a commit that cannot succeed, which ends a restore: no backup has the sum 0.
func Abort(id fsm.ID) *fsm.CommitRestore { return &fsm.CommitRestore{ID: id, Epoch: seed.NewID()} }

// abort ends a restore that has stalled.
func (rs restores) abort(ctx context.Context, r restoreProgress) {
	epoch := rs.States.Store.State().Epoch
	err := rs.Propose(ctx, Abort(r.id))
	if rejected := (*fsm.Error)(nil); !errors.As(err, &rejected) {
		rs.Logger.Debug("cannot abort a stalled restore yet", "reason", err)
		return
	}
	if rs.States.Store.State().Epoch == epoch { // or it was committed just before
		rs.Logger.Warn("aborted a stalled restore and discarded the partial upload",
			"id", r.id, "received", r.received, "bytes", r.size, "idle", RestoreIdle)
	}
}

const (
	// RestoreIdle is how long a restore may stand still before the leader aborts it.
	RestoreIdle     = 10 * time.Minute
	RestoreInterval = 10 * time.Second
)

func IsClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
