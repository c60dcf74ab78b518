package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"
	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc"

	"github.com/remit-io/remit/cluster/disk"
	"github.com/remit-io/remit/cluster/gossip"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
	"github.com/remit-io/remit/proto/reason"
)

// memberChanges changes who is a member, who votes and who leads. The leader alone does so, one
// change after the other.
type memberChanges struct {
	*peers
	cfg     *Config
	storage *disk.Storage
	gossip  *gossip.Gossip
	bounds  *boundsRegister
	fsm     FSM
	admits  bool          // disposable replicas
	lock    chan struct{} // full during one look at the members, and the change that follows

	applying *semaphore.Weighted // the node's; a leadership transfer takes all of it to pause writes
	network  network
	// missed says when a voter last failed to take leadership over.
	missed map[uuid.UUID]time.Time
}

// begin waits until no other change of members is under way, and returns the members. The next
// change waits until end. Only the leader changes members.
func (c *memberChanges) begin(ctx context.Context) (servers []raft.Server, end func(), err error) {
	select {
	case c.lock <- struct{}{}:
	case <-ctx.Done():
		return nil, nil, fmt.Errorf("another membership change is in progress: %w", ctx.Err())
	}
	end = func() { <-c.lock }
	if err = c.requireLeader(ctx); err == nil {
		servers, err = c.configuration()
	}
	if err != nil {
		end()
		return nil, nil, err
	}
	return servers, end, nil
}

func (c *memberChanges) add(ctx context.Context, node *clusterv1.AddMemberRequest) (member *clusterv1.Member, replaced uuid.UUID, err error) {
	id, err := uuid.Parse(node.GetId())
	if err != nil {
		return nil, uuid.Nil, invalidNodeID.With(node.GetId())
	}
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	servers, end, err := c.begin(ctx)
	if err != nil {
		return nil, uuid.Nil, err
	}
	defer end()
	if id != c.id && node.GetRaftAddress() != "" {
		known, _ := c.addresses.Get(id)
		known.ID, known.RaftAddr = id, node.GetRaftAddress()
		c.addresses.Put(known)
	}
	server, isMember := find(servers, id)
	if isDisposable(server) {
		return nil, uuid.Nil, disposableMember.With(id)
	}
	// An earlier call may have failed, before the address was known.
	is, err := c.statusOf(ctx, id, grpc.WaitForReady(true))
	if err != nil {
		// A member that nobody reaches counts for the quorum all the same.
		return nil, uuid.Nil, fmt.Errorf("add node %s at %s: %w", id, node.GetRaftAddress(), err)
	}
	if is.GetLeaving() { // the request may have been delayed past the node's removal; it retries if the leave fails
		return nil, uuid.Nil, reason.NotApplied.With(fmt.Sprintf("node %s is leaving the cluster", id))
	}
	replaced, err = c.replace(ctx, permanentOf(servers), id, is, node)
	if err != nil {
		return nil, uuid.Nil, err
	}
	switch {
	case !isMember || replaced == id:
		added := MemberChange{Action: Added, ID: id, Name: is.GetName(), Detail: additionDetail(node)}
		if err := c.change(ctx, c.raft.AddNonvoter, added); err != nil {
			return nil, uuid.Nil, err
		}
		// So that the bound is known even if the node fails before its first read index. Until it is recorded, it counts as unknown.
		_ = c.bounds.grant(ctx, id, is.GetStalenessBound())
		c.log.Info("node added as a nonvoter", "member", id, "replica", node.GetReplica())
		server = raft.Server{ID: raft.ServerID(id.String()), Suffrage: raft.Nonvoter}
	case server.Suffrage != raft.Voter && !node.GetReplica() && c.hasCaughtUp(is):
		if err := c.change(ctx, c.addVoter, MemberChange{Action: Promoted, ID: id, Name: is.GetName()}); err != nil {
			return nil, uuid.Nil, err
		}
		server.Suffrage = raft.Voter
	}
	return c.member(ctx, server), replaced, nil
}

// hasCaughtUp reports whether a node has all that the leader has, except for a few entries.
func (c *memberChanges) hasCaughtUp(is *nodev1.StatusResponse) bool {
	return is.GetLastIndex() > 0 && is.GetLastIndex()+maxNewVoterLag >= c.raft.CommitIndex() &&
		is.GetAppliedRevision()+maxNewVoterLag >= c.fsm.Revision()
}

// follows reports whether a voter hears this leader, and has all that the leader has or can
// get it from the log in a moment. A voter that lost its data, or loads a snapshot, answers
// too, but adds to no majority.
func (c *memberChanges) follows(id uuid.UUID, is *nodev1.StatusResponse) bool {
	if id == c.id {
		return true
	}
	first, err := c.storage.Log.FirstIndex()
	last := is.GetLastIndex()
	return err == nil && is.GetLeaderId() == c.ID() && last > 0 && last+1 >= first && last+maxFollowerLag >= c.raft.CommitIndex()
}

// followers asks voters for their status, and returns how many follow this leader. If enough
// answer and too few follow, it waits a moment: voters hear of a new leader one by one.
func (c *memberChanges) followers(ctx context.Context, voters []uuid.UUID, need int) (following int, answers map[uuid.UUID]*nodev1.StatusResponse) {
	for deadline := time.Now().Add(followTimeout); ; {
		answers, following = c.statuses(ctx, voters), 0
		for id, is := range answers {
			if c.follows(id, is) {
				following++
			}
		}
		if following >= need || len(answers) < need || time.Now().After(deadline) || !sleep(ctx, followPause) {
			return following, answers
		}
	}
}

func (c *memberChanges) promote(ctx context.Context, id string) error {
	target, err := uuid.Parse(id)
	if err != nil {
		return invalidNodeID.With(id)
	}
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	servers, end, err := c.begin(ctx)
	if err != nil {
		return err
	}
	defer end()
	server, isMember := find(servers, target)
	if !isMember {
		return notAMember.With(id)
	}
	if server.Suffrage == raft.Voter {
		return nil
	}
	if isDisposable(server) {
		return disposableMember.With(id)
	}
	is, err := c.statusOf(ctx, target)
	switch {
	case err != nil:
		return fmt.Errorf("promote node %s: %w", id, err)
	case is.GetReplica():
		return isReplica.With(id)
	case !c.hasCaughtUp(is):
		return notCaughtUp.With(id, is.GetLastIndex(), is.GetAppliedRevision(), c.raft.LastIndex(), c.fsm.Revision())
	}
	return c.change(ctx, c.addVoter, MemberChange{Action: Promoted, ID: target, Name: is.GetName()})
}

func (c *memberChanges) addVoter(id raft.ServerID, address raft.ServerAddress, previous uint64, timeout time.Duration) raft.IndexFuture {
	c.log.Info("member promoted to voter", "member", string(id))
	return c.raft.AddVoter(id, address, previous, timeout)
}

// A configurationFunc asks Raft for one change of the configuration.
type configurationFunc func(id raft.ServerID, address raft.ServerAddress, previous uint64, timeout time.Duration) raft.IndexFuture

// change changes the configuration on the leader, waits until that is committed, and reports it. If the
// log takes the change only after the end of the context, it is not made any more, since the
// next change has begun by then.
func (c *memberChanges) change(ctx context.Context, f configurationFunc, what MemberChange) error {
	if err := c.bounds.sync(ctx); err != nil {
		return err
	}
	deadline, ok := ctx.Deadline()
	left := time.Until(deadline)
	if !ok || left <= 0 {
		return fmt.Errorf("change membership: %w", context.DeadlineExceeded)
	}
	err := c.await(ctx, func() error {
		// Addresses are no part of the configuration.
		return f(raft.ServerID(what.ID.String()), raft.ServerAddress(what.ID.String()), 0, left).Error()
	})
	if !errors.Is(err, raft.ErrNotLeader) { // after any other error, the change may be in the log
		what.IsUnconfirmed = err != nil
		c.report(ctx, what)
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader):
		return errNotLeader
	case errors.Is(err, raft.ErrLeadershipLost):
		return fmt.Errorf("%w: this node is no longer the leader", errUnconfirmed)
	case ctx.Err() != nil:
		return fmt.Errorf("%w in time", errUnconfirmed)
	}
	return fmt.Errorf("change membership: %w", err)
}
