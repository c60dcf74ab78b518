package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cluster/disk"
	"github.com/remit-io/remit/cluster/gossip"
	"github.com/remit-io/remit/cluster/wire"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
)

const (
	// refusedPause is the wait after a cluster has refused the node. Somebody has to change something first.
	refusedPause = 10 * time.Second
	// attemptsInterval is how often the log repeats what comes of attempts to join.
	attemptsInterval = 10 * time.Minute
)

// errForms is why a node does not join by itself: it has agreed to form a cluster.
var errForms = errors.New("the node is forming a cluster with other nodes")

// JoinSeeds makes this node part of the cluster at Config.Seeds, as Join does, and tries again for as long as it
// takes. It returns at once if the node belonged to a cluster before, and when it has formed one.
//
// Form may run at the same time. A node that has agreed to form a cluster does not join another one, and the other
// way round: identity.mu is held while it decides. After a crash, JoinSeeds goes on until the node has its vote.
func (n *Node) JoinSeeds(ctx context.Context, add func(ctx context.Context, conn grpc.ClientConnInterface, node *clusterv1.AddMemberRequest) (done bool, err error), step func(string)) error {
	ask := func(ctx context.Context, conn grpc.ClientConnInterface, node *clusterv1.AddMemberRequest) (bool, error) {
		if err := n.requireNotRemoved(ctx); err != nil {
			return false, err
		}
		return add(ctx, conn, node)
	}
	return withReason(n.joiner.joinSeeds(ctx, ask, step))
}

// requireNotRemoved keeps a node that was taken in, and has no vote yet, from coming back after an operator has removed
// it. It waits until a member says whether that is so.
func (n *Node) requireNotRemoved(ctx context.Context) error {
	if takenIn, err := n.folder.Has(disk.CatchingUpFile); err != nil || !takenIn {
		return err
	}
	for {
		var members []uuid.UUID // the node's own log may know only those of long ago
		for _, member := range n.joiner.membersOf(*n.cluster.Load()) {
			members = append(members, member.ID)
		}
		switch removed, known := n.callers.askMembership(members); {
		case removed:
			return callerNotAMember.With(n.id)
		case known:
			return nil
		}
		if !sleep(ctx, minJoinPause) {
			return ctx.Err()
		}
	}
}

func (j *joiner) joinSeeds(ctx context.Context, add addFunc, step func(string)) error {
	if j.gossip == nil {
		return noGossip.With()
	}
	add = j.noting(add)
	j.leaveCluster() // if a crash ended the last attempt: the cluster may be gone by now
	for pause := minJoinPause; ; pause = min(2*pause, maxJoinPause) {
		if finished, err := j.isFinished(); finished || err != nil {
			return err
		}
		if j.agreement.Load() == nil {
			if seed := j.searchSeeds(ctx); seed != "" {
				err := j.join(ctx, seed, add, step)
				if err == nil {
					return j.folder.Remove(disk.CatchingUpFile)
				}
				if isRefusal(err) || final(err) {
					pause = refusedPause
				}
				if ctx.Err() == nil && !errors.Is(err, errForms) {
					why := wire.Reason(err)
					if status.Code(err) == codes.Unauthenticated {
						why = "--join-key must be a cluster key of that cluster: " + why
					}
					j.seeds.Store(&seedView{joins: "the cluster at --join has not accepted this node yet: " + why})
				}
			}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-j.ctx.Done():
			return j.Err()
		case <-time.After(pause):
		}
	}
}

// noting says that the node joins by itself, and notes in the data folder that it is taken in, before it takes part in
// anything.
func (j *joiner) noting(add addFunc) addFunc {
	noted := false
	return func(ctx context.Context, conn grpc.ClientConnInterface, node *clusterv1.AddMemberRequest) (bool, error) {
		node.ByItself = j.cfg.NodeName != "" // else it would take the place of any member without a name
		done, err := add(ctx, conn, node)
		if err == nil && !done && !noted {
			err = j.folder.WriteID(disk.CatchingUpFile, j.id)
			noted = err == nil
		}
		return done, err
	}
}

// isFinished reports whether the node is a member, and need not ask for a vote.
func (j *joiner) isFinished() (bool, error) {
	if !j.HasState() {
		return false, nil
	}
	catchesUp, err := j.folder.Has(disk.CatchingUpFile)
	if err != nil || !catchesUp {
		return true, err
	}
	servers, err := j.configuration()
	if err != nil {
		return false, err
	}
	if self, ok := find(servers, j.id); !ok || self.Suffrage != raft.Voter {
		return false, nil
	}
	return true, j.folder.Remove(disk.CatchingUpFile)
}

// A seedView is what a node that joins by itself has found at its seeds.
type seedView struct {
	joins   string   // about a cluster that is there; empty if there is none
	unknown []string // seeds whose names cannot be looked up
	silent  []string // seeds at which nobody answers
}

// against says why the node does not form a cluster of so many nodes now; empty if it may.
//
// A name that DNS does not know stands for no node, if it knows another one. If DNS does not answer, there may be a
// cluster. A node that would be a cluster of its own has nobody else to ask, so all that have an address must answer.
func (v *seedView) against(expect int) string {
	switch {
	case v == nil:
		return looksForNodes
	case v.joins != "":
		return v.joins
	case expect > 0 && len(v.unknown) == 0 && (expect > 1 || len(v.silent) == 0):
		return ""
	}
	why := "it has not found a cluster at --join yet, and is still looking"
	if len(v.unknown) > 0 {
		why += "; cannot resolve " + strings.Join(v.unknown, ", ")
	}
	if len(v.silent) > 0 {
		why += "; no response from " + strings.Join(v.silent, ", ")
	}
	return why
}

// atSeed is what is at one seed.
type atSeed struct {
	members []gossip.Node // of a cluster
	err     error         // why there are none
}

// searchSeeds looks for a cluster at all seeds, and returns a seed that leads to the one to join.
func (j *joiner) searchSeeds(ctx context.Context) string {
	j.foreign.Store(nil)
	found := make([]atSeed, len(j.cfg.Seeds))
	var looking sync.WaitGroup
	for i, seed := range j.cfg.Seeds {
		looking.Go(func() { found[i].members, found[i].err = j.atSeed(ctx, seed) })
	}
	looking.Wait()
	if ctx.Err() != nil {
		return ""
	}
	view, seed := j.judge(found)
	if last := j.seeds.Load(); seed == "" || last == nil || last.joins == "" { // else it says why the last attempt failed
		j.seeds.Store(view)
	}
	return seed
}

// atSeed returns the members of the cluster at a seed. Without an error and members, there is none.
func (j *joiner) atSeed(ctx context.Context, seed string) ([]gossip.Node, error) {
	resolved, err := gossip.Resolve(ctx, seed)
	if err != nil || !slices.ContainsFunc(resolved, func(address string) bool { return !j.gossip.IsItself(address) }) {
		return nil, err
	}
	members, err := j.clusterAt(ctx, seed)
	if errors.Is(err, errNoCluster) {
		return nil, nil
	}
	return members, err
}

// judge says what the node makes of its seeds, and which one leads to the cluster to join.
func (j *joiner) judge(found []atSeed) (view *seedView, seed string) {
	view = &seedView{}
	var unheardOf []string // by DNS
	logs := map[logID]bool{}
	for i, at := range found {
		name := j.cfg.Seeds[i]
		var lookup *net.DNSError
		switch {
		case errors.As(at.err, &lookup) && lookup.IsNotFound:
			unheardOf = append(unheardOf, name)
		case errors.As(at.err, &lookup):
			view.unknown = append(view.unknown, name)
		case isRefusal(at.err):
			view.joins = wire.Reason(at.err)
		case at.err != nil:
			view.silent = append(view.silent, name)
		case len(at.members) > 0:
			cluster := at.members[0].Cluster
			if own := j.required; own != uuid.Nil && own != cluster {
				view.joins = fmt.Sprintf("the nodes at %s belong to cluster %s, but this node belongs to cluster %s (--cluster-id)", name, cluster, own)
				continue
			}
			seed = cmp.Or(seed, name)
			logs[logID{cluster, at.members[0].Epoch}] = true
			view.joins = "it is joining cluster " + cluster.String()
		}
	}
	if len(unheardOf) == len(found) {
		view.unknown = unheardOf
	}
	if len(logs) > 1 {
		view.joins = "the nodes at --join belong to several clusters, or to one cluster before and after a recovery: " +
			"select one with --cluster-id, and stop any nodes from before a recovery"
		return view, ""
	}
	return view, seed
}
