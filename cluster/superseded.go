package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/google/uuid"

	"github.com/remit-io/remit/cluster/disk"
	"github.com/remit-io/remit/cluster/gossip"
)

// findSuccessor returns the cluster that has taken the place of a disposable replica's own: the nodes at its seeds have another log,
// and none of its voters is left. A recovery from a survivor keeps the cluster's ID, and one from a backup does not. Call searchSeeds first.
func (n *Node) findSuccessor(ctx context.Context) (successor uuid.UUID, found bool) {
	if _, hasLeader := n.otherLeader(); hasLeader || !n.HasState() {
		return uuid.Nil, false
	}
	var seeds []string
	for _, seed := range n.cfg.Seeds {
		resolved, _ := gossip.Resolve(ctx, seed) // one that does not resolve shows nothing
		seeds = append(seeds, resolved...)
	}
	foreign := uuid.Nil
	if id := n.joiner.foreign.Load(); id != nil {
		foreign = *id
	}
	servers, _ := n.configuration()
	successor = successorOf(logID{*n.cluster.Load(), n.logEpoch()}, voterIDs(servers), seeds, n.gossip.Nodes(), foreign)
	return successor, successor != uuid.Nil
}

// successorOf returns the cluster that has replaced a log, or zero. seen are the nodes in gossip, which rejects those of other
// clusters, and foreign is the cluster for which it has just rejected a seed, if any.
func successorOf(own logID, voters []uuid.UUID, seeds []string, seen []gossip.Node, foreign uuid.UUID) uuid.UUID {
	successor := foreign
	for _, node := range seen {
		if !node.HasState {
			continue
		}
		hasOwnLog := logID{node.Cluster, node.Epoch} == own
		if hasOwnLog && slices.Contains(voters, node.ID) {
			return uuid.Nil
		}
		if !hasOwnLog && slices.Contains(seeds, node.GossipAddr) {
			successor = node.Cluster
		}
	}
	return successor
}

// supersede ends a disposable replica's part in its old cluster.
func (n *Node) supersede(successor uuid.UUID) {
	n.leaving.Store(true) // nobody is left to withdraw from
	remedy := "Restart or replace it"
	if !n.mayJoin(successor) {
		remedy = "If --join is correct, set the new ID as --cluster-id, and restart it"
	}
	err := fmt.Errorf("this disposable replica predates a recovery: the nodes at --join have another history, of cluster %s. "+
		"%s: it then moves its data to %s, and joins as a new replica", successor, remedy, n.folder.File(disk.SetAsideFolder))
	err = errors.Join(err, n.folder.MarkSuperseded(successor))
	n.superseded.Store(&err)
}

// mayJoin reports whether Config.ClusterID allows a cluster.
func (n *Node) mayJoin(cluster uuid.UUID) bool {
	return n.cfg.ClusterID == uuid.Nil || n.cfg.ClusterID == cluster
}

// Superseded returns an error if StayJoined has ended because the cluster was recovered without this replica. The process should exit.
func (n *Node) Superseded() error {
	if err := n.superseded.Load(); err != nil {
		return *err
	}
	return nil
}

// setAsideIfSuperseded lets such a replica start as a new one.
func (n *Node) setAsideIfSuperseded() error {
	if !n.cfg.Disposable {
		return nil
	}
	successor, err := n.folder.ReadID(disk.SupersededFile)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if !n.mayJoin(successor) {
		return nil // its own voters may be back, and otherwise it exits again
	}
	if err := n.folder.SetAside(); err != nil {
		return fmt.Errorf("set aside the data from before the recovery: %w", err)
	}
	n.cfg.Logger.Warn("starting as a new replica, because the cluster was recovered", "old_data", n.folder.File(disk.SetAsideFolder))
	return nil
}
