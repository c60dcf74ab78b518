package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
)

// caughtUp is how many revisions behind the leader a replica may be when it has
// joined: so few that it has them before anybody notices.
const caughtUp = 64

// asLeader describes the error of what the cluster did on the leader. Where this node
// does not lead any more, the next leader is to be asked, unless the change may have
// been made: a member that was removed is not found the next time.
func asLeader(err error) error {
	if certain := reason.NotApplied.Is(err); certain || reason.OutcomeUnknown.Is(err) {
		return &rpc.AttemptError{NotApplied: certain, Cause: err}
	}
	return err
}

// ListMembers returns every node of the cluster.
func (s *Service) ListMembers(ctx context.Context, _ *clusterv1.ListMembersRequest) (*clusterv1.ListMembersResponse, error) {
	members, err := s.cluster.Members(ctx)
	if err != nil {
		return nil, err
	}
	state := rpc.CallOf(ctx).State
	members = Assess(members)
	noteClusterHold(state, members...)
	return &clusterv1.ListMembersResponse{Members: members, ClusterId: state.Cluster.String(), HeldSince: heldSince(state)}, nil
}

// GetStatus returns what this node knows of itself and of the cluster.
func (s *Service) GetStatus(ctx context.Context, _ *clusterv1.GetStatusRequest) (*clusterv1.GetStatusResponse, error) {
	members, err := s.cluster.Members(ctx)
	if err != nil {
		return nil, err
	}
	state := rpc.CallOf(ctx).State
	resp := &clusterv1.GetStatusResponse{ClusterId: state.Cluster.String(), Epoch: state.Epoch.String(), HeldSince: heldSince(state)}
	resp.UnrepairedOrganisations = int32(len(state.Unrepaired()))
	for _, m := range Assess(members) {
		if m.Id == s.cluster.ID() {
			resp.Node = m
		}
		if m.Leader {
			resp.LeaderId = m.Id
		}
		if m.Suffrage == rpc.SuffrageVoter {
			resp.Voters++
		} else {
			resp.Nonvoters++
		}
	}
	if resp.Node == nil {
		return nil, problem.NodeRemoved.With(s.cluster.ID())
	}
	if outage := rpc.QuorumOf(members).Outage(); outage != "" {
		resp.Node.Problems = append(resp.Node.Problems, outage)
		resp.Node.Healthy = false
	}
	resp.Node.Notes = slices.Concat(resp.Node.Notes, otherHoldsNotes(resp.Node, members), otherBackupNotes(resp.Node, members))
	noteClusterHold(state, resp.Node)
	return resp, nil
}

// compareMembers orders members, voters first, each by name.
func compareMembers(a, b *clusterv1.Member) int {
	if rpc.IsVoter(a) != rpc.IsVoter(b) {
		if rpc.IsVoter(a) {
			return -1
		}
		return 1
	}
	return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.Id, b.Id))
}

// Assess adds to what the members say of themselves what only all of them together show, and
// sorts them: voters first, each by name.
func Assess(members []*clusterv1.Member) []*clusterv1.Member {
	var newest uint64
	var level uint32
	version := ""
	for _, m := range members {
		if m.Reached {
			newest, level = max(newest, m.AppliedRevision), max(level, m.SupportedLevel)
		}
		if m.Reached && (m.Leader || version == "") {
			version = m.Version
		}
	}
	members = slices.SortedFunc(slices.Values(members), compareMembers)
	voters := rpc.QuorumOf(members)
	for i, m := range members {
		m = proto.CloneOf(m)
		members[i] = m
		if m.Reached {
			m.Lag = newest - m.AppliedRevision
			if mark := rpc.MaxStateBytes(m.MemoryLimitBytes); mark > 0 && int64(m.StateBytes) > mark {
				m.Problems = append(m.Problems, fmt.Sprintf("its memory is full: the state uses %d MiB, but a node with %d MiB should hold at most %d MiB",
					m.StateBytes>>20, m.MemoryLimitBytes>>20, mark>>20))
			}
			if m.Version != version {
				m.Problems = append(m.Problems, fmt.Sprintf("runs version %s, while others run %s: upgrade the older nodes", m.Version, version))
			}
			if m.SupportedLevel < level {
				m.Problems = append(m.Problems, fmt.Sprintf("supports level %d, while others support level %d: upgrade this node", m.SupportedLevel, level))
			}
			m.Notes = slices.Concat(m.Notes, rpc.ClockNotes(m, members), holdNotes(m), backupNotes(m, members))
		} else if len(m.Problems) == 0 {
			m.Problems = []string{"unreachable"}
		}
		if slices.ContainsFunc(voters.Away, func(away *clusterv1.Member) bool { return away.Id == m.Id }) {
			m.Problems = append(m.Problems, voters.Problem(m))
		}
		m.Healthy = len(m.Problems) == 0
	}
	return members
}

// member finds the member that an operator names by its id or its name.
func (s *Service) member(ctx context.Context, node string) (*clusterv1.Member, error) {
	members, err := s.cluster.Members(ctx)
	if err != nil {
		return nil, err
	}
	var named []*clusterv1.Member
	for _, m := range members {
		if m.Id == node {
			return m, nil
		}
		if m.Name == node {
			named = append(named, m)
		}
	}
	switch {
	case node == "":
		return nil, problem.MemberNotNamed.With()
	case len(named) == 0:
		return nil, problem.MemberNotFound.With(node)
	case len(named) > 1:
		ids := convert.All(named, (*clusterv1.Member).GetId)
		return nil, problem.MemberAmbiguous.With(len(named), node, strings.Join(ids, " or "))
	}
	return named[0], nil
}

// AddMember takes a node into the cluster, on the leader.
func (s *Service) AddMember(ctx context.Context, req *clusterv1.AddMemberRequest) (*clusterv1.AddMemberResponse, error) {
	// No level is raised between the look at it and the entry of a node that
	// would not support it.
	s.levels.Membership.Lock()
	defer s.levels.Membership.Unlock()
	level := s.Store.State().Level
	if req.SupportedLevel < level {
		return nil, problem.NodeTooOld.With(level, req.Id, req.SupportedLevel)
	}
	m, replaced, err := s.cluster.Add(ctx, req)
	if err != nil {
		return nil, asLeader(err)
	}
	resp := &clusterv1.AddMemberResponse{Suffrage: rpc.SuffrageNonvoter, AppliedRevision: m.AppliedRevision, LeaderRevision: s.Store.State().Revision}
	resp.Done = req.Replica && m.AppliedRevision > 0 && m.AppliedRevision+caughtUp >= resp.LeaderRevision
	if rpc.IsVoter(m) {
		resp.Suffrage, resp.Done = rpc.SuffrageVoter, true
	}
	if replaced != "" {
		resp.Notes = append(resp.Notes, fmt.Sprintf("member %s was removed: it was this node before it lost its data", replaced))
	}
	if resp.Done {
		resp.Notes = append(resp.Notes, s.peers.VotersAway(ctx)...)
	}
	return resp, nil
}

// RemoveMember takes a node out of the cluster, on the leader.
func (s *Service) RemoveMember(ctx context.Context, req *clusterv1.RemoveMemberRequest) (*clusterv1.RemoveMemberResponse, error) {
	m, err := s.member(ctx, req.Node)
	// A disposable replica may have timed out meanwhile, and must not return.
	if _, isID := fsm.ParseID(req.Node); isID && problem.MemberNotFound.Is(err) {
		if err := s.cluster.Remove(ctx, req.Node, req.Force); err != nil {
			return nil, asLeader(err)
		}
	}
	if req.ShutDown && problem.MemberNotFound.Is(err) {
		return &clusterv1.RemoveMemberResponse{}, asLeader(s.releaseLease(ctx, req.Node))
	}
	if err != nil {
		return nil, err
	}
	if err := s.cluster.Remove(ctx, m.Id, req.Force); err != nil {
		return nil, asLeader(err)
	}
	s.Logger.Info("member removed", "id", m.Id, "name", m.Name, "forced", req.Force)
	if req.ShutDown {
		if err := s.releaseLease(ctx, m.Id); !problem.MemberNotFound.Is(err) {
			return &clusterv1.RemoveMemberResponse{}, asLeader(err)
		}
	}
	return &clusterv1.RemoveMemberResponse{}, nil
}

// releaseLease records an operator's word that a removed node is shut down, on the leader.
func (s *Service) releaseLease(ctx context.Context, id string) error {
	leases, err := s.cluster.Leases(ctx)
	if err != nil {
		return reason.NotApplied.With(rpc.MessageOf(err))
	}
	if !slices.ContainsFunc(leases, func(lease *nodev1.Lease) bool { return lease.NodeId == id && lease.Removed }) {
		return problem.MemberNotFound.With(id)
	}
	if err := s.cluster.ReleaseLease(ctx, id); err != nil {
		return err
	}
	s.Logger.Info("removed node confirmed as shut down", "id", id)
	return nil
}

// TransferLeadership makes another voter the leader, on the leader.
func (s *Service) TransferLeadership(ctx context.Context, req *clusterv1.TransferLeadershipRequest) (*clusterv1.TransferLeadershipResponse, error) {
	to := ""
	if req.Node != "" {
		m, err := s.member(ctx, req.Node)
		if err != nil {
			return nil, err
		}
		to = m.Id
	}
	id, err := s.cluster.Transfer(ctx, to)
	if err != nil {
		return nil, asLeader(err)
	}
	resp := &clusterv1.TransferLeadershipResponse{LeaderId: id}
	if m, err := s.member(ctx, id); err == nil {
		resp.LeaderName = m.Name
	}
	return resp, nil
}

// Promote makes a member a voter, on the leader.
func (s *Service) Promote(ctx context.Context, req *clusterv1.PromoteRequest) (*clusterv1.PromoteResponse, error) {
	m, err := s.member(ctx, req.Node)
	if err != nil {
		return nil, err
	}
	return &clusterv1.PromoteResponse{}, asLeader(s.cluster.Promote(ctx, m.Id))
}

// Demote takes a voter's vote, on the leader.
func (s *Service) Demote(ctx context.Context, req *clusterv1.DemoteRequest) (*clusterv1.DemoteResponse, error) {
	m, err := s.member(ctx, req.Node)
	if err != nil {
		return nil, err
	}
	return &clusterv1.DemoteResponse{}, asLeader(s.cluster.Demote(ctx, m.Id, req.Force))
}
