package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/google/uuid"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cluster/disk"
	"github.com/remit-io/remit/cluster/wire"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
	"github.com/remit-io/remit/proto/reason"
)

// leaveTimeout bounds the leaving of a node.
const leaveTimeout = 30 * time.Second

// Left is closed when the node has left its cluster. The process should end.
func (n *Node) Left() <-chan struct{} { return n.left }

// Leave makes a node leave the cluster and end. An empty id means this node. It calls step
// with what is under way.
//
// The reason of its error is NodeUnreachable if the node does not answer, and QUORUM_AT_RISK
// if the cluster would lose its quorum and force is not set.
func (n *Node) Leave(ctx context.Context, id string, force bool, step func(string)) (err error) {
	defer func() { err = withReason(err) }()
	if id == "" || id == n.ID() {
		return n.leave(ctx, force, step)
	}
	target, err := uuid.Parse(id)
	if err != nil {
		return invalidNodeID.With(id)
	}
	stream, err := n.nodeClient(target).Leave(ctx, &nodev1.LeaveRequest{Force: force, Requester: n.changes.requesterOf(ctx)})
	if err != nil {
		return fmt.Errorf("node %s: %w", id, unreachable(err))
	}
	began := false
	for {
		answer, err := stream.Recv()
		switch {
		case err == nil:
			began = true
			step(answer.GetStep())
			continue
		case errors.Is(err, io.EOF):
			return nil
		case isRefusal(err):
			return asRefusal(err)
		case !began && status.Code(err) == codes.Unavailable:
			return fmt.Errorf("node %s: %w", id, unreachable(err))
		case began && n.awaitRemoved(ctx, target):
			return nil // it ended before it could say so
		}
		return fmt.Errorf("node %s did not leave: %s", id, wire.Reason(err))
	}
}

// awaitRemoved waits until this node hears that another one is no member any more.
func (n *Node) awaitRemoved(ctx context.Context, id uuid.UUID) bool {
	ctx, cancel := context.WithTimeout(ctx, leaderWait)
	defer cancel()
	for {
		changed := n.leaders.changed()
		if servers, err := n.configuration(); err == nil {
			if _, isMember := find(servers, id); !isMember {
				return true
			}
		}
		if !n.awaitChange(ctx, changed) || n.Err() != nil {
			return false
		}
	}
}

// leave makes this node leave. It goes on if the caller is gone: a node that has left by half
// would be a member that answers nobody.
func (n *Node) leave(ctx context.Context, force bool, step func(string)) (err error) {
	if !n.leaving.CompareAndSwap(false, true) {
		return leaveUnderWay.With(n.id)
	}
	defer func() {
		if err != nil {
			n.leaving.Store(false)
		}
	}()
	if !n.HasState() {
		return withoutCluster.With(n.id)
	}
	if err := n.changes.mayLeave(ctx, force); err != nil {
		return fmt.Errorf("leave the cluster: %w", err)
	}
	if n.cfg.OnLeave != nil {
		step("no longer accepting new clients")
		n.cfg.OnLeave(true)
		defer func() {
			if err != nil {
				n.cfg.OnLeave(false)
				step("the node remains a member and is accepting clients again")
			}
		}()
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTimeout)
	defer cancel()
	n.announceHandover(ctx)
	if _, leads := n.leaderTerm(); leads {
		step("transferring leadership before removing the node")
	} else {
		step("asking the leader to remove the node")
	}
	if err := n.Remove(ctx, n.ID(), force); err != nil {
		return fmt.Errorf("leave the cluster: %w", err)
	}
	if err := n.folder.WriteID(disk.LeftFile, n.id); err != nil {
		return fmt.Errorf("the node was removed from the cluster, but cannot record that in its data directory; "+
			"delete the directory before restarting the node: %w", err)
	}
	n.log.Info("the node has left its cluster")
	step("the node was removed from the cluster and is shutting down")
	close(n.left)
	return nil
}

// Leave makes the node leave.
func (s nodeService) Leave(request *nodev1.LeaveRequest, stream grpc.ServerStreamingServer[nodev1.LeaveResponse]) error {
	if !s.node.HasState() { // it lost its data: the node that was a member is away for good
		return reason.NodeRemoved.With("it no longer belongs to a cluster")
	}
	ctx := withRequester(stream.Context(), request.GetRequester())
	return s.node.leave(ctx, request.GetForce(), func(step string) {
		_ = stream.Send(&nodev1.LeaveResponse{Step: step}) // whoever asked may be gone
	})
}
