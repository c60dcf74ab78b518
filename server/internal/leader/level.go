package leader

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/wait"
)

const (
	levelInterval = time.Second
	// levelTimeout bounds one look at all members and the command after it.
	levelTimeout = 10 * time.Second
)

// Levels raises the level of formats and semantics.
type Levels struct {
	*rpc.Writer
	cluster rpc.Cluster
	Highest uint32 // that this node supports and does not hold back
	// Membership is held while a node is taken in or the level raised.
	Membership sync.Mutex
}

// Raise raises the level of formats and semantics step by step for as long
// as every node supports the next one, until the context ends. Only the leader
// does.
func (l *Levels) Raise(ctx context.Context) {
	waits, warned := "", false
	for range wait.Every(ctx, levelInterval) {
		if level := l.States.Store.State().Level; level > l.Highest && !warned {
			l.Logger.Warn("--max-level is below the cluster's level, which cannot be lowered: it only keeps the level from rising further",
				"max_level", l.Highest, "cluster_level", level)
			warned = true
		}
		reason, err := l.RaiseOnce(ctx)
		if err != nil {
			reason = err.Error()
		}
		if reason != waits && reason != "" {
			l.Logger.Info("cannot raise the level yet", "reason", reason)
		}
		waits = reason
	}
}

// RaiseOnce raises the level by one, if there is one to raise to. It returns why
// the nodes do not allow that.
func (l *Levels) RaiseOnce(ctx context.Context) (reason string, err error) {
	state := l.States.Store.State()
	if state.Revision == 0 || state.Level >= l.Highest {
		return "", nil
	}
	ctx, cancel := context.WithTimeout(ctx, levelTimeout)
	defer cancel()
	if _, self, err := l.States.Log.Leader(ctx); err != nil || !self {
		return "", nil
	}
	l.Membership.Lock()
	defer l.Membership.Unlock()
	state = l.States.Store.State()
	next := state.Level + 1
	members, err := l.cluster.Members(ctx)
	if err != nil {
		return "", err
	}
	for _, m := range members {
		switch {
		case !m.Reached:
			return fmt.Sprintf("cannot ask node %q (%s) whether it supports level %d", m.Name, m.Id, next), nil
		case m.SupportedLevel < next:
			return fmt.Sprintf("node %q (%s) only supports up to level %d: upgrade it", m.Name, m.Id, m.SupportedLevel), nil
		case m.MaxLevel != nil && m.GetMaxLevel() < next:
			return fmt.Sprintf("node %q (%s) has --max-level %d: to finalize the upgrade, restart it without that setting", m.Name, m.Id, m.GetMaxLevel()), nil
		}
	}
	l.LevelMu.Lock()
	defer l.LevelMu.Unlock()
	if err := l.Propose(ctx, &fsm.RaiseLevel{Level: next}); err != nil {
		return "", err
	}
	for command := range l.States.Store.State().OutgrownQuotas() {
		if err := l.Propose(ctx, command); err != nil {
			return "", err
		}
	}
	l.Logger.Info("level raised: every node supports it", "level", next)
	return "", nil
}

// levelOfDisposable is the first at which every node that could lead removes disposable replicas.
const levelOfDisposable = 31

// AdmitReplica locks Membership for a disposable replica, unless that is too old or too small.
func (l *Levels) AdmitReplica(id string, level uint32, memory uint64) (unlock func(), err error) {
	l.Membership.Lock()
	switch state, room := l.States.Store.State(), rpc.MaxStateBytes(memory); {
	case state.Revision == 0:
		err = errors.New("the cluster is not initialised yet")
	case state.Level < levelOfDisposable:
		err = problem.ClusterTooOld.With(levelOfDisposable, state.Level)
	case level < state.Level:
		err = problem.NodeTooOld.With(state.Level, id, level)
	case room > 0 && state.Bytes() > room: // it would also stop writes, which the smallest member limits
		err = problem.NodeTooSmall.With(id, memory>>20, room>>20, state.Bytes()>>20+1)
	default:
		return l.Membership.Unlock, nil
	}
	l.Membership.Unlock()
	return nil, err
}
