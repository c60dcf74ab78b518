package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cluster/disk"
	"github.com/remit-io/remit/cluster/gossip"
	"github.com/remit-io/remit/cluster/limit"
	"github.com/remit-io/remit/cluster/wire"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/proto/reason"
)

const (
	// findTimeout is how long a node looks for a cluster at the address it was given.
	findTimeout = 5 * time.Second
	// askTimeout bounds one request to be taken in. A node that has to wait asks again after minJoinPause, and then
	// less and less often.
	askTimeout = 15 * time.Second
	// joinTimeout is how long a node asks to be taken in where nobody says yes or no.
	joinTimeout  = time.Minute
	minJoinPause = 100 * time.Millisecond
	maxJoinPause = 2 * time.Second
)

var (
	// errNobody is why a node that asked nobody was not taken in.
	errNobody = errors.New("no node was found")
	// errNoCluster is why a node cannot join nodes that answer.
	errNoCluster = errors.New("the nodes at that address do not belong to a cluster yet: form one first")
)

// Join makes this node part of the cluster that gossips at the address, and returns
// when it is a member of it as it wants to be: a voter that has caught up, or a
// replica. Over conn, which leads to a member's API, add asks the cluster to take the
// node in, until it says that this is done; step is told what is under way.
//
// The node belongs to the cluster before it asks, durably, since the cluster's leader
// asks it how it is. But it takes no part in Raft before it has heard that it is taken
// in: if its id is that of a voter that has lost its data, the cluster refuses it, and
// until then its votes would count. If Join ends before that, the node belongs to no
// cluster again; afterwards joining the same cluster again goes on where it was.
func (n *Node) Join(ctx context.Context, address string, add func(ctx context.Context, conn grpc.ClientConnInterface, node *clusterv1.AddMemberRequest) (done bool, err error), step func(string)) error {
	if n.cfg.Disposable {
		return disposableMember.With(n.id)
	}
	return withReason(n.joiner.join(ctx, address, add, step))
}

// An addFunc asks the cluster at a connection to take a node in. It reports whether the node
// is what it wants to be.
type addFunc = func(ctx context.Context, conn grpc.ClientConnInterface, node *clusterv1.AddMemberRequest) (done bool, err error)

// joiner makes a node part of a cluster that is there.
type joiner struct {
	*peers
	*identity
	gossip *gossip.Gossip
	cfg    *Config
	busy   atomic.Bool
	quiet  limit.Rate               // of lines about attempts that end without success
	seeds  atomic.Pointer[seedView] // of a node that joins by itself
	left   <-chan struct{}

	foreign atomic.Pointer[uuid.UUID] // the other cluster for which gossip has last rejected an address
}

func (j *joiner) join(ctx context.Context, address string, add addFunc, step func(string)) error {
	if j.gossip == nil {
		return noGossip.With()
	}
	if host, port, err := net.SplitHostPort(address); err != nil || host == "" || port == "" {
		return invalidGossipAddress.With(address)
	}
	if !j.busy.CompareAndSwap(false, true) {
		return joinUnderWay.With()
	}
	defer j.busy.Store(false)
	members, err := j.findCluster(ctx, address)
	if err != nil {
		return err
	}
	cluster, epoch := members[0].Cluster, members[0].Epoch
	if err := j.enter(cluster, epoch); err != nil {
		return err
	}
	if j.seeds.Load() != nil && j.agreement.Load() != nil && !j.HasState() {
		return errForms // nobody told it to ask, and it would give up its place in the new cluster
	}
	names := make([]string, len(members))
	for i, m := range members {
		names[i] = m.String()
	}
	slices.Sort(names)
	step(fmt.Sprintf("found cluster %s with %s", cluster, strings.Join(names, ", ")))
	err = j.ask(ctx, cluster, add, step)
	if err != nil && j.leaveCluster() {
		j.quiet.Log(j.log, slog.LevelInfo, "not taken in", "the cluster did not accept the node, which remains without a cluster",
			"cluster_id", cluster.String(), "error", err)
	}
	return err
}

// findCluster returns the nodes that have state of the cluster at the address.
func (j *joiner) findCluster(ctx context.Context, address string) ([]gossip.Node, error) {
	ctx, cancel := context.WithTimeout(ctx, findTimeout)
	defer cancel()
	var last error
	for {
		members, err := j.clusterAt(ctx, address)
		if err == nil {
			return members, nil
		}
		if isRefusal(err) {
			return nil, err
		}
		if ctx.Err() == nil {
			last = err
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("join the cluster at %s: %w", address, cmp.Or(last, ctx.Err()))
		case <-j.ctx.Done():
			return nil, j.Err()
		case <-time.After(minJoinPause):
		}
	}
}

// A logID identifies a Raft log. Nodes from before a recovery have another epoch.
type logID struct{ cluster, epoch uuid.UUID }

func (j *joiner) clusterAt(ctx context.Context, address string) ([]gossip.Node, error) {
	if err := j.gossip.Call(ctx, address); err != nil {
		if other, ok := errors.AsType[*gossip.OtherClusterError](err); ok {
			j.foreign.Store(&other.Node.Cluster)
			return nil, otherCluster.With(other)
		}
		return nil, err
	}
	resolved, err := gossip.Resolve(ctx, address)
	if err != nil {
		return nil, err
	}
	logs := map[logID][]gossip.Node{}
	var there logID // that of the node at the very address
	for _, s := range j.gossip.Nodes() {
		if s.HasState {
			id := logID{s.Cluster, s.Epoch}
			logs[id] = append(logs[id], s)
			if slices.Contains(resolved, s.GossipAddr) {
				there = id
			}
		}
	}
	switch {
	case len(logs[there]) > 0:
		return logs[there], nil
	case len(logs) == 1:
		for _, members := range logs {
			return members, nil
		}
	case len(logs) > 1:
		return nil, ambiguousCluster.With(len(logs), address)
	}
	return nil, errNoCluster
}

// enter makes the node belong to the cluster, unless it belongs to another.
func (i *identity) enter(cluster, epoch uuid.UUID) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	own := i.cluster.Load()
	switch {
	case i.required != uuid.Nil && i.required != cluster:
		return otherCluster.With(fmt.Sprintf("this node belongs to cluster %s (--cluster-id) and cannot join cluster %s", i.required, cluster))
	case own != nil && *own != cluster:
		return otherCluster.With(fmt.Sprintf("this node belongs to cluster %s and cannot join cluster %s: check that --addr points to the new node. "+
			"Only a node with an empty data directory can join, and this one may hold the only copy of its cluster's data", own, cluster))
	case i.node.HasState() && i.logEpoch() != epoch:
		return clusterRecovered.With(cluster)
	case i.node.HasState():
		return nil
	}
	if own == nil {
		if err := i.folder.WriteID(disk.JoiningFile, cluster); err != nil {
			return fmt.Errorf("join cluster %s: %w", cluster, err)
		}
		i.joining.Store(true)
	}
	if err := i.belong(cluster, epoch); err != nil {
		return fmt.Errorf("join cluster %s: %w", cluster, err)
	}
	return nil
}

// markAdmitted lets the node take part in Raft.
func (i *identity) markAdmitted() error {
	if !i.joining.Load() {
		return nil
	}
	if err := i.folder.Remove(disk.JoiningFile); err != nil {
		return err
	}
	i.joining.Store(false)
	return nil
}

// leaveCluster makes a node that is not taken in belong to no cluster again, and reports
// whether it does.
func (i *identity) leaveCluster() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	if !i.joining.Load() {
		return false
	}
	if err := i.folder.Remove(disk.CatchingUpFile, disk.ClusterIDFile, disk.EpochFile, disk.JoiningFile); err != nil {
		i.node.log.Warn("cannot reset the node after a failed join: it remains bound to that cluster", "error", err)
		return false
	}
	i.cluster.Store(nil)
	i.joining.Store(false)
	return true
}

// ask asks members of the cluster, one after the other, to take the node in.
func (j *joiner) ask(ctx context.Context, cluster uuid.UUID, add addFunc, step func(string)) error {
	self := &clusterv1.AddMemberRequest{Id: j.ID(), RaftAddress: j.self().GetRaftAddress(), Replica: j.cfg.Replica, SupportedLevel: j.cfg.Level}
	pause, accepted, began := minJoinPause, false, time.Now()
	var last error
	said := map[uuid.UUID]string{}
	for turn := 0; ; turn++ {
		members := j.membersOf(cluster)
		if len(members) > 0 {
			member := members[turn%len(members)]
			asking, cancel := context.WithTimeout(ctx, askTimeout)
			self.New = j.joining.Load()
			done, err := add(asking, j.apiConn(member.ID), self)
			cancel()
			if err == nil {
				if err := j.markAdmitted(); err != nil {
					return fmt.Errorf("the cluster accepted the node, but the node cannot record that on disk: %w", err)
				}
			}
			switch {
			case done && err == nil:
				step("this node is a member of the cluster")
				return nil
			case final(err):
				return err
			case err == nil && !accepted:
				accepted, pause = true, minJoinPause
				step("accepted by the cluster; catching up with its log")
			case err != nil && ctx.Err() == nil:
				if reason := wire.Reason(err); said[member.ID] != reason {
					said[member.ID] = reason
					step(fmt.Sprintf("contacting node %s: %s; retrying", member.String(), reason))
				}
				last = err
			}
		}
		if !accepted && time.Since(began) > joinTimeout {
			return fmt.Errorf("no node of cluster %s accepted this node: %s", cluster, wire.Reason(cmp.Or(last, errNobody)))
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the node has not finished joining cluster %s, and will resume when you run remit join again: %w", cluster, cmp.Or(last, ctx.Err()))
		case <-j.ctx.Done():
			return j.Err()
		case <-j.left:
			return reason.NodeRemoved.With("it has left its cluster")
		case <-time.After(pause):
		}
		pause = min(2*pause, maxJoinPause)
	}
}

// membersOf returns the nodes that are there and have state of the cluster.
func (j *joiner) membersOf(cluster uuid.UUID) []gossip.Node {
	seen := j.gossip.Nodes()
	return slices.DeleteFunc(seen, func(s gossip.Node) bool { return !s.HasState || s.Cluster != cluster })
}

// final reports whether the cluster has refused the node, and would again.
func final(err error) bool {
	switch status.Code(err) {
	case codes.PermissionDenied, codes.Unauthenticated, codes.InvalidArgument, codes.FailedPrecondition, codes.AlreadyExists:
		return true
	}
	return false
}
