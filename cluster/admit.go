package cluster

import (
	"cmp"
	"context"
	"crypto/hmac"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	grpcpeer "google.golang.org/grpc/peer"

	"github.com/remit-io/remit/cluster/gossip"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
	"github.com/remit-io/remit/proto/reason"
)

const (
	// disposableMark and a timeout follow the ID in the Raft address of a disposable replica. Nothing dials that address.
	disposableMark = "?disposable="
	// maxDisposable keeps a runaway autoscaler from overloading the leader and gossip.
	maxDisposable = 128
)

// timeoutOf returns for how long a disposable replica may be unreachable, or 0 for any other member.
func timeoutOf(server raft.Server) time.Duration {
	_, text, isMarked := strings.Cut(string(server.Address), disposableMark)
	if !isMarked || server.Suffrage == raft.Voter {
		return 0
	}
	timeout, _ := time.ParseDuration(text)
	return timeout
}

func isDisposable(server raft.Server) bool { return timeoutOf(server) > 0 }

func permanentOf(servers []raft.Server) []raft.Server {
	return slices.DeleteFunc(slices.Clone(servers), isDisposable)
}

func disposableOf(servers []raft.Server) []raft.Server {
	return slices.DeleteFunc(slices.Clone(servers), func(s raft.Server) bool { return !isDisposable(s) })
}

// Admit makes the caller a disposable replica.
func (s nodeService) Admit(ctx context.Context, request *nodev1.AdmitRequest) (*nodev1.AdmitResponse, error) {
	n, is := s.node, request.GetStatus()
	caller, err := callerOf(ctx)
	if err := cmp.Or(err, n.running()); err != nil {
		return nil, err
	}
	if leader, ok := n.otherLeader(); ok {
		return &nodev1.AdmitResponse{LeaderId: leader.String()}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	if err := n.requireLeader(ctx); err != nil {
		return nil, err
	}
	switch difference, _ := n.mismatch.Difference(); {
	case !slices.ContainsFunc(n.cfg.ReplicaKeys, func(key string) bool { return key != "" && hmac.Equal([]byte(key), []byte(request.GetKey())) }):
		return nil, wrongReplicaKey.With(n.cfg.NodeName)
	case difference != "":
		return nil, refused.With(difference)
	case request.GetTimeoutNs() <= 0 || is.GetStalenessBound().GetBoundNs() <= 0:
		return nil, refused.With("a disposable replica needs a timeout and a staleness bound")
	}
	if n.cfg.Admit != nil {
		done, err := n.cfg.Admit(caller.String(), cmp.Or(is.GetLevelHold().GetSupportedLevel(), is.GetSupportedLevel()), is.GetMemoryLimitBytes())
		if err != nil {
			return nil, err
		}
		defer done()
	}
	if from, ok := grpcpeer.FromContext(ctx); ok {
		ctx = withRequester(ctx, &nodev1.Requester{Address: from.Addr.String()})
	}
	return &nodev1.AdmitResponse{}, n.changes.admit(ctx, caller, request)
}

func (c *memberChanges) admit(ctx context.Context, id uuid.UUID, request *nodev1.AdmitRequest) error {
	servers, end, err := c.begin(ctx)
	if err != nil {
		return err
	}
	defer end()
	if err := c.bounds.update(ctx, func(boundsByNode) {}); err != nil {
		return err
	}
	server, isMember := find(servers, id)
	is, record, others := request.GetStatus(), c.bounds.committed.Load(), disposableOf(servers)
	switch lease := record.GetBounds()[id.String()]; {
	case isMember && !isDisposable(server):
		return permanentMember.With(id)
	case request.GetNew() && lease != nil && lease.GetDeclaredNs() != is.GetStalenessBound().GetDeclaredNs():
		// The earlier holder of its certificate may still serve, and this one would confirm stops in its place.
		if isMember {
			err = c.change(ctx, c.removeServer, MemberChange{Action: Removed, ID: id, Detail: "a disposable replica that is being replaced"})
		}
		return cmp.Or(err, reason.NotApplied.With("an earlier replica with this ID may serve until its staleness bound has passed"))
	case isMember:
		return nil
	case !request.GetNew() && slices.Contains(record.GetBanned(), id.String()):
		return replicaBanned.With(id)
	case len(others) >= maxDisposable:
		return refused.With(fmt.Sprintf("the cluster already has the maximum of %d disposable replicas", maxDisposable))
	}

	c.addresses.Put(gossip.Address{ID: id, Name: is.GetName(), RaftAddr: is.GetRaftAddress(), GossipAddr: is.GetGossipAddress()})
	// One that returns may not know this leader, and can only ask about it as a member.
	if now, err := c.statusOf(ctx, id, grpc.WaitForReady(true)); err != nil && !callerUnknown.Caused(err) {
		return fmt.Errorf("add node %s at %s: %w", id, is.GetRaftAddress(), err)
	} else if now.GetLeaving() {
		return reason.NotApplied.With(fmt.Sprintf("node %s is leaving the cluster", id))
	}
	if _, err := c.replace(ctx, others, id, is, &clusterv1.AddMemberRequest{ByItself: is.GetName() != ""}); err != nil {
		return err
	}
	if err := cmp.Or(c.bounds.ban(ctx, id, false), c.bounds.grant(ctx, id, is.GetStalenessBound())); err != nil {
		return err
	}
	mark := raft.ServerAddress(disposableMark + time.Duration(request.GetTimeoutNs()).String())
	added := MemberChange{Action: Added, ID: id, Name: is.GetName(), Detail: "as a disposable replica, with the replica key"}
	if err := c.change(ctx, func(id raft.ServerID, address raft.ServerAddress, previous uint64, timeout time.Duration) raft.IndexFuture {
		return c.raft.AddNonvoter(id, address+mark, previous, timeout)
	}, added); err != nil {
		return err
	}
	c.log.Info("disposable replica added", "member", id, "name", is.GetName())
	_ = c.bounds.grant(ctx, id, is.GetStalenessBound()) // it expires during a slow change, and is then unknown until a read index

	_ = c.bounds.sync(ctx) // so that a recovery right after this knows that the replica's evidence is missing
	return nil
}
