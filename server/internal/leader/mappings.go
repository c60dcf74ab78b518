package leader

import (
	"context"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/wait"
)

// lagInterval is how often the leader compares the mappings with their lag bounds.
const lagInterval = time.Second

// lagBounds marks a mapping as stale once no relay has made progress for its lag bound.
type lagBounds struct {
	*rpc.Writer
	clock *rpc.Clock
}

func (l lagBounds) watch(ctx context.Context) {
	for wait.Sleep(ctx, lagInterval) {
		_, leads, err := l.States.Log.Leader(ctx)
		if err == nil && leads {
			l.markStale(ctx)
		}
	}
}

func (l lagBounds) markStale(ctx context.Context) {
	now, known := l.clock.Reached()
	if !known {
		return
	}
	for scope, m := range l.States.Store.State().Mappings() {
		if m.Lag.IsStale() || !m.Lag.IsExceededAt(now) {
			continue
		}
		if err := l.Propose(ctx, &fsm.MarkMappingStale{Scope: scope, Cursor: m.Cursor, Time: now}); err != nil {
			l.Logger.Debug("cannot mark a mapping as stale yet", "reason", err)
			continue
		}
		l.logIfStale(scope, m.Cursor)
	}
}

// logIfStale reads the new state, because a relay's report can have overtaken the command.
func (l lagBounds) logIfStale(scope fsm.Scope, cursor string) {
	o, exists := l.States.Store.State().Organisation(scope.Organisation)
	if !exists {
		return
	}
	p, exists := o.ProjectByID(scope.Project)
	if !exists {
		return
	}
	if m := p.Mapping(cursor); m != nil && m.Lag.IsStale() {
		l.Logger.Error("no relay has made progress within a mapping's lag bound, so its project's checks fail: run remit sync status",
			"organisation", o.ID, "project", p.Name, "mapping", m.Name(), "max_lag", rpc.MaxLagOf(m))
	}
}
