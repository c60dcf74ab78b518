package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cluster/wire"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
	"github.com/remit-io/remit/proto/reason"
)

// errLeaderMoved is what a leader answers that handed leadership over because it is
// itself to be removed or demoted.
var errLeaderMoved = fmt.Errorf("%w any more: it transferred leadership because it is about to lose its vote", errNotLeader)

// Remove takes a node out of the cluster, and waits until that is committed. The leader does
// it. If the leader is to go itself, it first hands leadership over. Any other node can only
// have itself removed; for others its error has the reason NotApplied.
//
// A removal that would lose the quorum is refused unless it is forced. The last voter always
// stays. It is no error if the node is no member.
func (n *Node) Remove(ctx context.Context, id string, force bool) error {
	return withReason(n.changes.askForRemoval(ctx, &nodev1.RemoveRequest{Id: id, Force: force}))
}

// Demote takes a voter's vote, by the same rules as Remove. The node stays a member. It votes
// again after Promote, or after Add if the node asks again.
func (n *Node) Demote(ctx context.Context, id string, force bool) error {
	return withReason(n.changes.askForRemoval(ctx, &nodev1.RemoveRequest{Id: id, Force: force, VoteOnly: true}))
}

// askForRemoval asks the leader. If the node asks for itself, it goes on until a leader has
// done it or refused it. To ask twice does no harm.
func (c *memberChanges) askForRemoval(ctx context.Context, request *nodev1.RemoveRequest) error {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	request.Requester = c.requesterOf(ctx)
	for {
		changed := c.leaders.changed()
		err := c.tryRemoval(ctx, request)
		again := reason.NotApplied.Is(err) || reason.OutcomeUnknown.Is(err)
		if !again || request.GetId() != c.ID() || !c.awaitChange(ctx, changed) || c.Err() != nil {
			return err
		}
	}
}

// tryRemoval asks the leader once. If the node knows no leader, it asks every other member: a
// node that is removed already hears of no leader. If asking again may help, the reason of the
// error is NotApplied.
func (c *memberChanges) tryRemoval(ctx context.Context, request *nodev1.RemoveRequest) error {
	if _, leads := c.leaderTerm(); leads {
		return c.remove(ctx, request)
	}
	if request.GetId() != c.ID() { // nodes do not take orders from each other about third ones
		return errNotLeader
	}
	var asked []uuid.UUID
	if leader, ok := c.otherLeader(); ok {
		asked = append(asked, leader)
	} else if servers, err := c.configuration(); err == nil {
		asked = slices.DeleteFunc(voterIDs(servers), func(id uuid.UUID) bool { return id == c.id })
	}
	err := fmt.Errorf("%w: no leader is known", errNotLeader)
	for _, id := range asked {
		_, answer := c.nodeClient(id).Remove(ctx, request)
		switch {
		case answer == nil:
			return nil
		case isRefusal(answer):
			return asRefusal(answer)
		case status.Code(answer) != codes.Unavailable:
			return fmt.Errorf("node %s: %w", id, answer)
		}
		err = fmt.Errorf("%w: %s", errNotLeader, wire.Reason(answer))
	}
	return err
}

// remove removes a member, or takes its vote, on the leader.
func (c *memberChanges) remove(ctx context.Context, request *nodev1.RemoveRequest) error {
	id, err := uuid.Parse(request.GetId())
	if err != nil {
		return invalidNodeID.With(request.GetId())
	}
	servers, end, err := c.begin(ctx)
	if err != nil {
		return err
	}
	defer end()
	server, isMember := find(servers, id)
	// One that is no member may have been reaped while the operator waited for it.
	if (isDisposable(server) || !isMember && c.admits) && !request.GetMayReturn() && !request.GetVoteOnly() && !request.GetShutDown() {
		if err := c.bounds.ban(ctx, id, true); err != nil {
			return err
		}
	}
	switch {
	case request.GetShutDown() && isMember:
		return fmt.Errorf("node %s is still a member", id)
	case request.GetShutDown():
		return c.bounds.release(ctx, id, request.GetHandedOverProcess())
	case !isMember:
		c.addresses.Remove(id)
		return nil
	case server.Suffrage != raft.Voter && request.GetVoteOnly():
		return nil
	case server.Suffrage == raft.Voter:
		if err := c.checkQuorum(ctx, id, voterIDs(servers), request.GetForce()); err != nil {
			return err
		}
	}
	if id == c.id {
		if _, err := c.handOverTo(ctx, servers, uuid.Nil); err != nil {
			return fmt.Errorf("transfer leadership first: %w", err)
		}
		return errLeaderMoved
	}
	if request.GetVoteOnly() {
		if err := c.change(ctx, c.demoteVoter, MemberChange{Action: Demoted, ID: id, Detail: removalDetail(request)}); err != nil {
			return err
		}
		c.log.Info("member demoted to nonvoter", "member", id, "forced", request.GetForce())
		return nil
	}
	if err := c.change(ctx, c.removeServer, MemberChange{Action: Removed, ID: id, Detail: removalDetail(request)}); err != nil {
		return err
	}
	c.addresses.Remove(id)
	c.log.Info("member removed", "member", id, "forced", request.GetForce())
	return nil
}

func (c *memberChanges) demoteVoter(id raft.ServerID, _ raft.ServerAddress, previous uint64, timeout time.Duration) raft.IndexFuture {
	return c.raft.DemoteVoter(id, previous, timeout)
}

func (c *memberChanges) removeServer(id raft.ServerID, _ raft.ServerAddress, previous uint64, timeout time.Duration) raft.IndexFuture {
	return c.raft.RemoveServer(id, previous, timeout)
}

// checkQuorum refuses to lose a voter if the voters that follow this leader now would be no
// majority of the rest.
func (c *memberChanges) checkQuorum(ctx context.Context, id uuid.UUID, voters []uuid.UUID, force bool) error {
	rest := slices.DeleteFunc(slices.Clone(voters), func(v uuid.UUID) bool { return v == id })
	if len(rest) == 0 {
		return lastVoter.With(id)
	}
	if force {
		return nil
	}
	need := len(rest)/2 + 1
	following, _ := c.followers(ctx, rest, need)
	if err := ctx.Err(); err != nil { // then their silence says nothing
		return err
	}
	if following < need {
		return quorumAtRisk.With(id, len(rest), need, following)
	}
	return nil
}

// mayLeave refuses what the leader would refuse as well, before clients turn away from this node for nothing. It only sees
// which voters answer: the leader has the last word.
func (c *memberChanges) mayLeave(ctx context.Context, force bool) error {
	servers, err := c.configuration()
	if server, isMember := find(servers, c.id); err != nil || !isMember || server.Suffrage != raft.Voter {
		return nil
	}
	rest := slices.DeleteFunc(voterIDs(servers), func(id uuid.UUID) bool { return id == c.id })
	if len(rest) == 0 {
		return lastVoter.With(c.id)
	}
	if force {
		return nil
	}
	need := len(rest)/2 + 1
	if there := len(c.statuses(ctx, rest)); there < need && ctx.Err() == nil {
		return quorumAtRisk.With(c.id, len(rest), need, there)
	}
	return nil
}

// Remove removes the member that asks for it. Only operators remove other nodes, over the API.
func (s nodeService) Remove(ctx context.Context, request *nodev1.RemoveRequest) (*nodev1.RemoveResponse, error) {
	if err := s.node.running(); err != nil {
		return nil, err
	}
	caller, err := callerOf(ctx)
	if err != nil {
		return nil, err
	}
	if request.GetId() != caller.String() {
		return nil, notForOthers.With(fmt.Sprintf("node %s asked to remove node %q, but a node may only remove itself", caller, request.GetId()))
	}
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	if err := s.node.changes.remove(withRequester(ctx, request.GetRequester()), request); err != nil {
		return nil, err
	}
	return &nodev1.RemoveResponse{}, nil
}

// replace removes the member that a joining node was before it lost its data, and returns
// its id. Without that the old one would count as a voter for ever. It removes one member
// at most, never one that answers, and none that the quorum needs.
func (c *memberChanges) replace(ctx context.Context, servers []raft.Server, id uuid.UUID, is *nodev1.StatusResponse, node *clusterv1.AddMemberRequest) (uuid.UUID, error) {
	server, isMember := find(servers, id)
	isWipedVoter := server.Suffrage == raft.Voter && (node.GetNew() || is.GetLastIndex() == 0)
	if isMember && (isWipedVoter || c.isWiped(id, is)) {
		return id, c.replaceSameID(ctx, servers, id, is)
	}
	c.learnAbsent(ctx, servers)
	old, found := c.previousMember(servers, id, is, node.GetByItself())
	if !found {
		return uuid.Nil, nil
	}
	if _, err := c.statusOf(ctx, old); err == nil || callerNotAMember.Caused(err) || ctx.Err() != nil {
		return uuid.Nil, ctx.Err()
	}
	err := c.removeLost(ctx, servers, old)
	if isRefusal(err) { // the node asks again: once it is taken in, nobody would
		return uuid.Nil, reason.NotApplied.With(fmt.Sprintf("member %s, which this node replaces, "+
			"cannot be removed until more voters are following the leader", old))
	}
	if err != nil {
		return uuid.Nil, err
	}
	c.addresses.Remove(old)
	return old, nil
}

// isWiped reports whether a member has an empty log, although an earlier process of it has been admitted.
func (c *memberChanges) isWiped(id uuid.UUID, is *nodev1.StatusResponse) bool {
	admitted := c.bounds.committed.Load().GetBounds()[id.String()].GetDeclaredNs()
	return is.GetLastIndex() == 0 && admitted != 0 && admitted < is.GetStalenessBound().GetDeclaredNs()
}

// replaceSameID removes a member that begins anew under its id, which stands in its
// certificate. It may have forgotten a vote and entries that count towards majorities, so it
// comes in as a new member does. The removal also records that its counts are lost.
func (c *memberChanges) replaceSameID(ctx context.Context, servers []raft.Server, id uuid.UUID, is *nodev1.StatusResponse) error {
	if is.GetLastIndex() > 0 {
		return nodeIDInUse.With(id, is.GetRaftAddress())
	}
	if err := c.removeLost(ctx, servers, id); err != nil {
		return fmt.Errorf("node %s has lost its data and cannot replace its old membership now: %w", id, err)
	}
	return nil
}

// previousMember finds the member that a node was before, under another id. It had the same
// name and one of the same addresses. One of them is not enough: host names are copied
// with disks, and addresses are given to other machines. But machines whose nodes join by
// themselves get new addresses, and nobody is there who could remove the old member.
func (c *memberChanges) previousMember(servers []raft.Server, id uuid.UUID, is *nodev1.StatusResponse, byItself bool) (old uuid.UUID, found bool) {
	for _, member := range memberIDs(servers) {
		known, ok := c.lastSeen(member)
		sameAddress := known.RaftAddr == is.GetRaftAddress() || known.GossipAddr != "" && known.GossipAddr == is.GetGossipAddress()
		if !ok || member == id || member == c.id || known.Name != is.GetName() || !sameAddress && !byItself {
			continue
		}
		if found {
			return uuid.Nil, false // it cannot be told which
		}
		old, found = member, true
	}
	return old, found
}

// removeLost removes a member whose data is lost, by the rules of every removal.
func (c *memberChanges) removeLost(ctx context.Context, servers []raft.Server, id uuid.UUID) error {
	if server, _ := find(servers, id); server.Suffrage == raft.Voter {
		if err := c.checkQuorum(ctx, id, voterIDs(servers), false); err != nil {
			return err
		}
	}
	if err := c.change(ctx, c.removeServer, MemberChange{Action: Removed, ID: id, Detail: "it lost its data, and is rejoining"}); err != nil {
		return err
	}
	c.log.Warn("removing a member that lost its data, because its node is rejoining", "member", id)
	return nil
}
