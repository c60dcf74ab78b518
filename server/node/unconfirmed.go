package node

import (
	"context"
	"errors"
	"iter"
	"sync"

	"github.com/remit-io/remit/cluster"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/wait"
)

var errLeaderFound = errors.New("the node has found a leader")

// A tailReplay is the result of replaying the tail of the log. Callers without a valid key can ask for it, so each tail is replayed only
// once, even if that fails.
type tailReplay struct {
	tail  cluster.Tail
	done  chan struct{}
	state *fsm.State // valid once done is closed; nil after a failure
}

// unconfirmedLog gives a node that has restarted without a quorum the state that its own log leads to.
type unconfirmedLog struct {
	node *Node

	mu     sync.Mutex
	replay *tailReplay // the newest; nil if there is none
}

// state returns the state at the end of the node's log. It returns nil if the node knows a leader, or if the context ends first.
func (u *unconfirmedLog) state(ctx context.Context) *fsm.State {
	base := u.node.store.State()
	tail, ok := u.node.cluster.LeaderlessTail()
	if !ok {
		return nil
	}
	replay, isNew := u.replayOf(tail)
	if isNew {
		u.run(replay, base)
	}
	select {
	case <-replay.done:
		return replay.state
	case <-ctx.Done():
		return nil
	}
}

// replayOf returns the replay of a tail. If it is new, the caller has to run it.
func (u *unconfirmedLog) replayOf(tail cluster.Tail) (replay *tailReplay, isNew bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.replay != nil && u.replay.tail == tail {
		return u.replay, false
	}
	u.replay = &tailReplay{tail: tail, done: make(chan struct{})}
	return u.replay, true
}

func (u *unconfirmedLog) run(replay *tailReplay, base *fsm.State) {
	defer close(replay.done)
	state, err := base.Replay(u.entries(replay.tail))
	if errors.Is(err, errLeaderFound) || !u.isCurrent(replay.tail) || u.node.store.State() != base {
		u.forget()
		return
	}
	u.node.warnIf(err, "cannot read the cluster keys from the Raft log, so remit members needs a quorum")
	replay.state = state
}

// entries reads a tail. It stops when a leader appears, because the node then applies the same entries and needs the memory for that.
func (u *unconfirmedLog) entries(tail cluster.Tail) iter.Seq2[fsm.LogEntry, error] {
	return func(yield func(fsm.LogEntry, error) bool) {
		for index := tail.First; index <= tail.Last; index++ {
			if !u.isCurrent(tail) {
				yield(fsm.LogEntry{}, errLeaderFound)
				return
			}
			command, err := u.node.cluster.Command(index)
			if !yield(fsm.LogEntry{Index: index, Command: command}, err) {
				return
			}
		}
	}
}

func (u *unconfirmedLog) isCurrent(tail cluster.Tail) bool {
	current, ok := u.node.cluster.LeaderlessTail()
	return ok && current == tail
}

func (u *unconfirmedLog) forget() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.replay = nil
}

// releaseWhenConfirmed frees the replayed state once the node has caught up with a leader. No call asks for it after that.
func (u *unconfirmedLog) releaseWhenConfirmed(ctx context.Context) {
	for u.node.server.Load().Age() < 0 {
		if !wait.Sleep(ctx, retryInterval) {
			return
		}
	}
	u.forget()
}
