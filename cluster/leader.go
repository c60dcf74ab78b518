package cluster

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
)

const (
	// leaderWait is how long a call waits for a leader where its context sets no earlier end.
	leaderWait = 5 * time.Second
	// leaderRetry is the wait before a leader that was just known is tried again, if
	// nothing is heard of another one before.
	leaderRetry = 100 * time.Millisecond
)

// leaderWatch tells those who wait when the leader may have changed.
type leaderWatch struct {
	mu sync.Mutex
	ch chan struct{}
}

// changed returns a channel that closes at the next change. Call it before you look who leads,
// so that you miss no change.
func (w *leaderWatch) changed() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ch == nil {
		w.ch = make(chan struct{})
	}
	return w.ch
}

func (w *leaderWatch) notify() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ch != nil {
		close(w.ch)
		w.ch = nil
	}
}

// watchLeader passes on what Raft observes until the node ends. Raft drops an
// observation while others wait to be taken, and those are enough to look again.
func (r *raftNode) watchLeader() {
	observed := make(chan raft.Observation, 8)
	observer := raft.NewObserver(observed, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.RaftState, raft.LeaderObservation:
			return true
		}
		return false
	})
	r.raft.RegisterObserver(observer)
	go func() {
		defer r.raft.DeregisterObserver(observer)
		var said raft.ServerID
		for {
			select {
			case <-observed:
				r.leaders.notify()
				said = r.sayLeader(said)
			case <-r.ctx.Done():
				return
			}
		}
	}()
}

// sayLeader logs who leads now, if that has changed.
func (r *raftNode) sayLeader(said raft.ServerID) raft.ServerID {
	_, leader := r.raft.LeaderWithID()
	switch {
	case leader == said:
		return leader
	case leader == "":
		r.log.Warn("this node knows of no leader")
	case leader == r.serverID():
		r.log.Info("this node is now the leader", "term", r.raft.CurrentTerm())
	default:
		id, _ := uuid.Parse(string(leader))
		known, _ := r.addresses.Get(id)
		r.log.Info("another node is now the leader", "leader", known.Name, "leader_id", string(leader), "term", r.raft.CurrentTerm())
	}
	if leader != "" {
		r.leaderChanges.Add(1)
	}
	return leader
}

// leaderTerm returns the current term, and whether the node leads in it. Raft stops leading
// before it takes a newer term. So if the term is the same before and after, it is the term of
// the leader. A node whose state is wrong does not lead: it steps down a moment later.
func (r *raftNode) leaderTerm() (uint64, bool) {
	term := r.raft.CurrentTerm()
	leads := r.raft.State() == raft.Leader
	return term, leads && r.raft.CurrentTerm() == term && r.heardTerm.Load() <= term && !r.mismatch.Wrong()
}

// heardOfTerm notes that another node leads in a term. A leader of an earlier one then stops acting as such, even if a stalled disk keeps
// Raft from stepping down.
func (r *raftNode) heardOfTerm(term uint64) {
	for known := r.heardTerm.Load(); known < term; known = r.heardTerm.Load() {
		if r.heardTerm.CompareAndSwap(known, term) {
			r.leaders.notify()
		}
	}
}

// otherLeader is the node that Raft follows; false if it knows none, or itself.
func (r *raftNode) otherLeader() (uuid.UUID, bool) {
	_, leader := r.raft.LeaderWithID()
	id, err := uuid.Parse(string(leader))
	return id, err == nil && id != r.id
}

// termBarrier remembers the newest term in which the node led and had applied all
// that was committed before it. A new leader knows what earlier terms committed
// only when an entry of its own term is committed.
type termBarrier struct {
	applied atomic.Uint64

	mu      sync.Mutex
	current *barrierRun // under way, if any
}

type barrierRun struct {
	term uint64
	done chan struct{}
	err  error
}

// barrier waits until all that was committed before this term is applied here. All
// who wait in one term share one log entry.
func (r *raftNode) barrier(ctx context.Context, term uint64) error {
	b := &r.barriers
	if b.applied.Load() == term {
		return nil
	}
	b.mu.Lock()
	run := b.current
	if run == nil || run.term != term {
		run = &barrierRun{term: term, done: make(chan struct{})}
		b.current = run
		go r.runBarrier(run)
	}
	b.mu.Unlock()
	select {
	case <-run.done:
		return run.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (r *raftNode) runBarrier(run *barrierRun) {
	ctx, cancel := context.WithTimeout(r.ctx, roundTimeout)
	defer cancel()
	run.err = r.await(ctx, func() error { return r.raft.Barrier(roundTimeout).Error() })
	b := &r.barriers
	b.mu.Lock()
	defer b.mu.Unlock()
	if run.err == nil && run.term > b.applied.Load() {
		b.applied.Store(run.term)
	}
	if b.current == run {
		b.current = nil
	}
	close(run.done)
}

// Leader returns a connection to the API of the leader. On the leader itself it returns self
// and no connection, as soon as the node has applied all that earlier leaders committed. If no
// leader is known, it waits for one, five seconds at most.
//
// The reason of its error is NotApplied or NodeRemoved.
func (n *Node) Leader(ctx context.Context) (conn grpc.ClientConnInterface, self bool, err error) {
	if n.cannotCall() == nil { // each write asks, and nearly none has to wait
		if term, leads := n.leaderTerm(); leads && n.barriers.applied.Load() == term {
			return nil, true, nil
		} else if id, ok := n.otherLeader(); ok && !leads {
			return n.apiConn(id), false, nil
		}
	}
	ctx, cancel := context.WithTimeout(ctx, leaderWait)
	defer cancel()
	var cause error
	for {
		if err := n.cannotCall(); err != nil {
			return nil, false, err
		}
		changed := n.leaders.changed()
		if term, leads := n.leaderTerm(); leads {
			if cause = n.barrier(ctx, term); cause == nil {
				return nil, true, nil
			}
		} else if id, ok := n.otherLeader(); ok {
			return n.apiConn(id), false, nil
		} else {
			cause = errors.New("no leader is known")
		}
		if !n.awaitChange(ctx, changed) {
			return nil, false, because(errNotLeader, cause)
		}
	}
}

// awaitChange waits until it makes sense to look again who leads. It returns false if the
// context has ended.
func (r *raftNode) awaitChange(ctx context.Context, changed <-chan struct{}) bool {
	select {
	case <-changed:
	case <-time.After(leaderRetry):
	case <-ctx.Done():
		return false
	case <-r.ctx.Done():
	}
	return true
}

// requireLeader returns an error unless this node leads, and knows all that earlier leaders
// committed: the members too.
func (r *raftNode) requireLeader(ctx context.Context) error {
	if err := r.Err(); err != nil {
		return because(errNotLeader, err)
	}
	term, leads := r.leaderTerm()
	if !leads {
		return errNotLeader
	}
	if err := r.barrier(ctx, term); err != nil {
		return because(errNotLeader, err)
	}
	return nil
}
