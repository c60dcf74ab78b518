package cluster

// A Tail is the part of a node's log after its newest snapshot and after what it has applied. Equal tails have the same entries.
type Tail struct {
	First, Last uint64 // indexes; First is greater if the tail is empty
	Term        uint64 // of the last entry
}

// LeaderlessTail returns the entries that wait for a leader to confirm them. Raft does not store its commit index, so after a restart
// these are all entries since the snapshot. It returns false if the node knows a leader, which can replace them at any time.
func (n *Node) LeaderlessTail() (Tail, bool) {
	if _, leader := n.raft.LeaderWithID(); leader != "" {
		return Tail{}, false
	}
	last, term, err := n.storage.LastEntry()
	if err != nil {
		return Tail{}, false
	}
	applied := max(n.cfg.FSM.Revision(), n.storage.Snapshots.Newest().Index)
	return Tail{First: applied + 1, Last: last, Term: term}, true
}
