package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"
)

// AwaitsFirst says what a new cluster waits for until it has its first command. It is empty as soon as there is one, and
// on a node that does not have the log from its beginning.
func (n *Node) AwaitsFirst() string {
	if !n.HasState() || !n.hasNoCommand() {
		return ""
	}
	text, err := n.Coordinator()
	if err != nil {
		return ""
	}
	const begin = "the cluster has not started yet: "
	coordinator, _ := uuid.Parse(text)
	_, leader := n.raft.LeaderWithID()
	known, _ := n.addresses.Get(coordinator)
	known.ID = coordinator
	_, seen := n.gossip.Find(coordinator)
	switch {
	case coordinator == n.id && n.storage.Space.Low():
		return fmt.Sprintf("%sthis node must write the first entry, but its disk space is low: in %s, %s", begin, n.cfg.DataDir, shortage(n.storage.Space.Free(), n.storage.Space.Enough()))
	case leader == "":
		return begin + "there is no leader, which requires a majority of the nodes: start the others, and check that they can reach each other's --raft-addr"
	case coordinator == n.id:
		return begin + "this node is about to write the first entry"
	case seen:
		return fmt.Sprintf("%snode %s must write the first entry; if this persists, see that node's log", begin, known)
	}
	return fmt.Sprintf("%snode %s must write the first entry, but is unreachable: start it; "+
		"if it is permanently lost, delete the data directories of all nodes, which hold no data yet, and restart them",
		begin, known)
}

// hasNoCommand reports whether the log is empty, or has been there from its beginning without a command.
func (n *Node) hasNoCommand() bool {
	first, err := n.storage.Log.FirstIndex()
	if err != nil || first > 1 || n.storage.Snapshots.Newest().Index > 0 {
		return false
	}
	for i, last := max(first, 1), n.raft.LastIndex(); i <= last; i++ {
		var entry raft.Log
		if err := n.storage.Log.GetLog(i, &entry); err != nil || entry.Type == raft.LogCommand {
			return false
		}
	}
	return true
}

// Coordinator is the id of the node that bootstrapped the cluster, as long as its
// voters are those it began with.
func (n *Node) Coordinator() (string, error) {
	voters, err := n.voters()
	if err != nil {
		return "", err
	}
	if len(voters) == 0 {
		return "", errors.New("the node does not know the voters yet")
	}
	first := slices.MinFunc(voters, func(a, b raft.Server) int { return cmp.Compare(a.ID, b.ID) })
	return string(first.ID), nil
}
