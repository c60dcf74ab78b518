package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cluster"
	"github.com/remit-io/remit/cluster/mismatch"
	"github.com/remit-io/remit/fsm"
)

// This file is what the cluster asks the node about its state, which it does not know itself.

var errStarting = errors.New("the node is starting")

// describe is what the cluster's status says of the state.
func (n *Node) describe() cluster.Description {
	s := n.server.Load()
	if s == nil {
		return cluster.Description{NotReady: "it is starting", Age: -1}
	}
	state := n.store.State()
	d := cluster.Description{Level: state.Level, Age: s.Age(), StateBytes: uint64(state.Bytes()), Backup: n.backupStatus()}
	if err := n.ready(true); err != nil {
		d.NotReady = status.Convert(err).Message()
	}
	if audit := n.audit.Load(); audit != nil && audit.Err() != nil {
		d.Problem = fmt.Sprintf("its audit log is stalled: %v", audit.Err())
	}
	if n.decisions != nil && n.decisions.Err() != nil && d.Problem == "" {
		d.Problem = fmt.Sprintf("its decision log is stalled: %v", n.decisions.Err())
	}
	d.Problem = cmp.Or(d.Problem, backupProblem(d.Backup))
	return d
}

// digest returns the digest of the state at a checkpoint.
func (n *Node) digest(ctx context.Context, revision uint64) ([]byte, error) {
	s := n.server.Load()
	if s == nil {
		return nil, errStarting
	}
	return s.Digest(ctx, revision)
}

// await waits until the newest state has a revision: from then on, no call sees an older one.
func (n *Node) await(ctx context.Context, revision uint64) error {
	_, err := n.store.Wait(ctx, revision)
	return err
}

// sums returns the sums to compare with other nodes. One is that of a revision, or of the newest
// state if that is older. The other is that of the last revision before at which every node
// keeps one. The epoch needs no comparison: at one revision all nodes have the same.
func (n *Node) sums(revision uint64) (sums []mismatch.Sum) {
	revision = min(revision, n.store.Revision())
	for _, at := range []uint64{revision, revision - revision%fsm.SumInterval} {
		if value, ok := n.store.SumAt(at); ok {
			sums = append(sums, mismatch.Sum{Revision: at, Value: value})
		}
	}
	return sums
}

// applyNoop writes a command that changes nothing.
func (n *Node) applyNoop(ctx context.Context) error {
	s := n.server.Load()
	if s == nil {
		return errStarting
	}
	return s.Touch(ctx)
}

// onLeave turns clients away before the node leaves its cluster. Until they have noticed, it is a member: others
// take no writes from one that is removed.
func (n *Node) onLeave(leaving bool) {
	if leaving {
		n.turnAway()
		n.drain.wait()
		n.flushEvents() // only a member can commit them
	} else {
		n.comeBack()
	}
}

func (n *Node) admit(id string, level uint32, memory uint64) (done func(), err error) {
	s := n.server.Load()
	if s == nil {
		return nil, errStarting
	}
	return s.AdmitReplica(id, level, memory)
}
