package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/remit-io/remit/cluster/wire"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
)

const (
	// MaxCommandSize is the largest command Apply takes, in bytes.
	MaxCommandSize = 1 << 20

	// maxApplyingBytes bounds the commands that are under way at a time. Those that
	// come together are one commit, which must not take as long as one that hangs.
	maxApplyingBytes = 8 << 20

	// enqueueTimeout is how long a command waits for room among those that are under way.
	enqueueTimeout = 2 * time.Second
)

// Apply replicates a command, on the leader, and waits until it is durable and applied here.
// It returns the answer of the state machine and the log index of the command. Do not change
// the command afterwards.
//
// The reason of its error is NotApplied, OutcomeUnknown, DiskLow or COMMAND_TOO_LARGE.
func (n *Node) Apply(ctx context.Context, command []byte) (result any, revision uint64, err error) {
	wait, err := n.Submit(ctx, command)
	if err != nil {
		return nil, 0, err
	}
	return wait()
}

// Submit is Apply in two steps, so that one caller's commands can share a commit. They enter the log in the order of the calls, but
// a later one can be applied although an earlier one was not. If Submit fails, the command is never applied.
func (n *Node) Submit(ctx context.Context, command []byte) (wait func() (result any, revision uint64, err error), err error) {
	if len(command) > MaxCommandSize {
		return nil, commandTooLarge.With(len(command), MaxCommandSize)
	}
	if err := cmp.Or(ctx.Err(), n.Err()); err != nil {
		return nil, because(errNotApplied, err)
	}
	if _, leads := n.leaderTerm(); !leads {
		return nil, errNotLeader
	}
	if err := n.space.refusal(); err != nil {
		return nil, err
	}
	size := int64(len(command))
	if err := n.takeTurn(ctx, size); err != nil {
		return nil, err
	}
	start := time.Now()
	p, err := n.proposals.submit(ctx, command, func() { n.applying.Release(size) })
	if err != nil {
		return nil, because(errNotApplied, err)
	}
	return func() (any, uint64, error) {
		future, entered, err := n.proposals.await(ctx, p)
		switch {
		case err != nil && !entered:
			return nil, 0, because(errNotApplied, err)
		case err != nil:
			return nil, 0, applyError(err)
		}
		if n.cfg.OnCommit != nil {
			n.cfg.OnCommit(time.Since(start))
		}
		return future.Response(), future.Index(), nil
	}, nil
}

// takeTurn waits until a command of so many bytes may enter the log.
func (n *Node) takeTurn(ctx context.Context, size int64) error {
	if n.applying.TryAcquire(size) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, enqueueTimeout)
	defer cancel()
	if n.applying.Acquire(ctx, size) != nil {
		return errBusy
	}
	return nil
}

// applyError says what an error from Raft means for the command. Only the errors
// that Raft gives before it touches its log are certain; ErrRaftShutdown is not
// among them, since Raft gives it for committed commands too.
func applyError(err error) error {
	switch {
	case errors.Is(err, raft.ErrNotLeader):
		return errNotLeader
	case errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return because(errNotApplied, err)
	}
	return because(errOutcomeUnknown, err)
}

// Propose replicates a command of this node, through the leader if this node does not lead. It
// returns the log index of the command once the leader has applied it. After an error nobody
// knows whether the command was applied, so it must be one that may be applied twice.
func (n *Node) Propose(ctx context.Context, command []byte) (revision uint64, err error) {
	if _, leads := n.leaderTerm(); leads {
		_, revision, err = n.Apply(ctx, command)
		return revision, err
	}
	leader, ok := n.otherLeader()
	if !ok {
		return 0, fmt.Errorf("%w, and no leader is known", errNotLeader)
	}
	answer, err := n.nodeClient(leader).Propose(ctx, &nodev1.ProposeRequest{Command: command})
	if err != nil {
		return 0, fmt.Errorf("the leader, node %s: %s", leader, wire.Reason(err))
	}
	return answer.GetRevision(), nil
}

// Propose replicates a member's own command, on the leader.
func (s nodeService) Propose(ctx context.Context, request *nodev1.ProposeRequest) (*nodev1.ProposeResponse, error) {
	caller, err := callerOf(ctx)
	if err != nil {
		return nil, err
	}
	if !slices.Contains(s.node.members(), caller) {
		return nil, callerNotAMember.With(caller)
	}
	_, revision, err := s.node.Apply(ctx, request.GetCommand())
	if err != nil {
		return nil, err
	}
	if isRoutine := s.node.cfg.IsRoutine; isRoutine == nil || !isRoutine(request.GetCommand()) {
		s.node.log.Warn("replicated a command proposed by another member", "member", caller, "revision", revision)
	}
	return &nodev1.ProposeResponse{Revision: revision}, nil
}
