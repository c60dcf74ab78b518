package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"

	"github.com/remit-io/remit/proto/reason"
)

// Transfer makes another voter the leader, on the leader, and returns its id once it
// leads. An empty id chooses the voter that has caught up most. A node whose disk is
// low is given no leadership.
func (n *Node) Transfer(ctx context.Context, id string) (leader string, err error) {
	leader, err = n.changes.transfer(ctx, id)
	return leader, withReason(err)
}

func (c *memberChanges) transfer(ctx context.Context, id string) (string, error) {
	var target uuid.UUID
	if id != "" {
		var err error
		if target, err = uuid.Parse(id); err != nil {
			return "", invalidNodeID.With(id)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	servers, end, err := c.begin(ctx)
	if err != nil {
		return "", err
	}
	defer end()
	if target == c.id {
		return id, nil
	}
	leader, err := c.handOverTo(ctx, servers, target)
	if err != nil {
		return "", err
	}
	return leader.String(), nil
}

// StepDown hands leadership over if this node has it, so that the cluster need not wait until
// the leader is missed. Call it before Close. It fails if nobody can take over.
func (n *Node) StepDown(ctx context.Context) error { return withReason(n.changes.stepDown(ctx)) }

func (c *memberChanges) stepDown(ctx context.Context) error {
	if _, leads := c.leaderTerm(); !leads || c.Err() != nil || c.IsSoleVoter() {
		return nil
	}
	_, err := c.transfer(ctx, "")
	if reason.NotApplied.Is(err) {
		return nil
	}
	return err
}

// handOverTo hands leadership to a voter, or to the best one if the target is zero, and waits
// until another node leads.
func (c *memberChanges) handOverTo(ctx context.Context, servers []raft.Server, target uuid.UUID) (uuid.UUID, error) {
	best, err := c.successor(ctx, servers, target)
	if err != nil {
		return uuid.Nil, err
	}
	c.log.Info("transferring leadership", "to", best)
	if err = c.await(ctx, func() error { return c.tryHandover(best) }); err != nil {
		c.missed[best] = time.Now()
	}
	if errors.Is(err, raft.ErrNotLeader) {
		return uuid.Nil, errNotLeader
	}
	if err != nil {
		return uuid.Nil, fmt.Errorf("failed to transfer leadership to node %s: %w", best, err)
	}
	for {
		changed := c.leaders.changed()
		if leader, ok := c.otherLeader(); ok && (leader == best || target == uuid.Nil) {
			return leader, nil
		} else if ok {
			return uuid.Nil, fmt.Errorf("leadership was transferred, but node %s was elected instead of node %s", leader, target)
		}
		if _, leads := c.leaderTerm(); leads {
			return uuid.Nil, fmt.Errorf("node %s was not elected, so this node remains the leader", best)
		}
		if !c.awaitChange(ctx, changed) || c.Err() != nil {
			return uuid.Nil, fmt.Errorf("leadership was transferred, but no leader has been elected yet: %w", context.Cause(ctx))
		}
	}
}

// tryHandover has Raft hand leadership to a voter, and returns when it has tried.
func (c *memberChanges) tryHandover(to uuid.UUID) error {
	c.handovers.Add(1)
	time.AfterFunc(c.handoverTime(), func() { c.handovers.Add(-1) })
	return c.raft.LeadershipTransferToServer(raft.ServerID(to.String()), raft.ServerAddress(to.String())).Error()
}

// requireSuccessor returns an error if no other voter could lead, on the leader.
func (c *memberChanges) requireSuccessor(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	servers, end, err := c.begin(ctx)
	if err != nil {
		return err
	}
	defer end()
	_, err = c.successor(ctx, servers, uuid.Nil)
	return err
}

// successor chooses the voter to lead next.
func (c *memberChanges) successor(ctx context.Context, servers []raft.Server, target uuid.UUID) (uuid.UUID, error) {
	var others []uuid.UUID
	for _, id := range voterIDs(servers) {
		if id != c.id && (target == uuid.Nil || id == target) {
			others = append(others, id)
		}
	}
	if len(others) == 0 {
		if target != uuid.Nil {
			return uuid.Nil, notAVoter.With(target)
		}
		return uuid.Nil, onlyVoter.With()
	}
	var best uuid.UUID
	var newest uint64
	low, behind, bad := 0, 0, 0
	_, answers := c.followers(ctx, others, 1)
	for _, id := range others {
		is := answers[id]
		switch {
		case is == nil:
		case is.GetWrongState():
			bad++
		case is.GetLowDisk():
			low++
		case !c.follows(id, is), time.Since(c.missed[id]) < c.handoverTime():
			// Raft waits for such a one, and takes no writes meanwhile. If it still waits since the last
			// time, and this node then loses the lead, it would not take any until the node starts again (v1.7.3).
			behind++
		case is.GetLastIndex() >= newest:
			best, newest = id, is.GetLastIndex()
		}
	}
	if best == uuid.Nil && target != uuid.Nil {
		why := "cannot be reached"
		switch {
		case low > 0:
			why = "is low on disk space: " + shortage(answers[target].GetFreeDiskBytes(), answers[target].GetEnoughDiskBytes())
		case time.Since(c.missed[target]) < c.handoverTime():
			why = "failed to take over a moment ago: try again in " + c.handoverTime().String()
		case behind > 0:
			why = "has not caught up"
		case bad > 0:
			why = "has diverged from the other nodes"
		}
		return uuid.Nil, cannotLead.With(target, why)
	}
	if best == uuid.Nil {
		return uuid.Nil, noSuccessor.With(len(others), len(others)-len(answers), low, behind, bad)
	}
	return best, nil
}
