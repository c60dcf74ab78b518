package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"
	"google.golang.org/grpc"

	"github.com/remit-io/remit/proto/reason"
)

const (
	// catchUpPause is the interval at which the target of a leadership transfer is asked for its last index.
	catchUpPause = 2 * time.Millisecond
	// handoverPause is how long a voter that failed to take over is not chosen again: until a request that was stuck has timed out.
	handoverPause = transportTimeout + time.Second
)

// Transfer makes another voter the leader, on the leader, and returns its id once it
// leads. An empty id chooses the voter that has caught up most. A node whose disk is
// low is given no leadership.
func (n *Node) Transfer(ctx context.Context, id string) (leader string, err error) {
	leader, err = n.changes.transfer(ctx, id)
	isMoved := err == nil && leader != n.ID()
	if isMoved && n.changes.requesterOf(ctx) != nil {
		n.changes.report(ctx, MemberChange{Action: MadeLeader, ID: uuid.MustParse(leader)})
	}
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
		return c.ID(), nil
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
	c.shareBounds(ctx)
	c.log.Info("transferring leadership", "to", best)
	if err = c.tryHandover(ctx, best); errors.Is(err, errNotLeader) {
		return uuid.Nil, err
	} else if err != nil {
		c.missed[best] = time.Now()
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

// shareBounds stores the record of the bounds on a voter that was just promoted. Unless a majority has it, the next leader forgets all
// bounds, and cannot match this node's handover of evidence with its gap. That is safe, so the transfer keeps most of its time.
func (c *memberChanges) shareBounds(ctx context.Context) {
	timeout := roundTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/4)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_ = c.bounds.sync(ctx)
}

// tryHandover pauses writes, waits until a voter has the whole log, and tells it to campaign. It returns once this node has stopped leading.
// Raft's own transfer does the same, but one that fails can make the node reject writes until it is restarted (hashicorp/raft#696).
func (c *memberChanges) tryHandover(ctx context.Context, to uuid.UUID) error {
	term, leads := c.leaderTerm()
	if !leads {
		return errNotLeader
	}
	if err := c.applying.Acquire(ctx, maxApplyingBytes); err != nil {
		return fmt.Errorf("writes in progress did not finish: %w", err)
	}
	defer c.applying.Release(maxApplyingBytes)

	timeout := c.scaled(electionTimeout)
	catchingUp, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("it did not catch up within %s", timeout))
	defer cancel()
	for {
		is, err := c.statusOf(catchingUp, to)
		if err == nil && is.GetLastIndex() == c.raft.LastIndex() {
			break
		}
		if !sleep(catchingUp, catchUpPause) {
			return context.Cause(catchingUp)
		}
	}

	campaigning, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if now, leads := c.leaderTerm(); !leads || now != term {
		return errNotLeader
	}
	if err := c.await(campaigning, func() error { return c.network.tellToCampaign(c.header(), to) }); err != nil {
		return err
	}
	for {
		changed := c.leaders.changed()
		if now, leads := c.leaderTerm(); !leads || now != term {
			return nil
		}
		if !c.awaitChange(campaigning, changed) || c.Err() != nil {
			return fmt.Errorf("it was not elected in time: %w", cmp.Or(c.Err(), campaigning.Err()))
		}
	}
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
	others := slices.DeleteFunc(voterIDs(servers), func(id uuid.UUID) bool { return id == c.id || target != uuid.Nil && id != target })
	if len(others) == 0 {
		if target != uuid.Nil {
			return uuid.Nil, notAVoter.With(target)
		}
		return uuid.Nil, onlyVoter.With()
	}
	if target != uuid.Nil { // if it has just restarted, the connection to it may still be backing off
		_, _ = c.statusOf(ctx, target, grpc.WaitForReady(true))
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
		case !c.follows(id, is), time.Since(c.missed[id]) < handoverPause:
			behind++ // writes would pause while this node waits for it
		case is.GetLastIndex() >= newest:
			best, newest = id, is.GetLastIndex()
		}
	}
	if best == uuid.Nil && target != uuid.Nil {
		why := "cannot be reached"
		switch {
		case low > 0:
			why = "is low on disk space: " + shortage(answers[target].GetFreeDiskBytes(), answers[target].GetEnoughDiskBytes())
		case time.Since(c.missed[target]) < handoverPause:
			why = "failed to take over a moment ago: try again in " + handoverPause.String()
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
