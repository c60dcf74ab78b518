package cluster

import (
	"errors"

	"github.com/google/uuid"

	"github.com/remit-io/remit/cluster/gossip"
)

// newGossip returns nil for a node that stays alone.
func (n *Node) newGossip(opts options) *gossip.Gossip {
	if n.cfg.GossipAddr == "" {
		return nil
	}
	cfg := gossip.Config{
		ID: n.id, Addr: n.cfg.GossipAddr, AdvertiseAddr: n.cfg.AdvertiseAddr, AdvertisePort: n.cfg.AdvertiseGossipPort,
		Key: n.cfg.GossipKey, SecondaryKeys: n.cfg.SecondaryGossipKeys, Insecure: n.cfg.Insecure,
		Seeds: n.cfg.Seeds, Addresses: n.addresses, Logger: n.log,
		Self: n.describeToOthers, Cluster: n.cluster.Load, Members: n.members, Network: n.cfg.Network, Silent: opts.silent,
	}
	if opts.hidden != nil {
		cfg.Hidden = func(other uuid.UUID) bool { return opts.hidden(n.id, other) }
	}
	return gossip.New(n.ctx, cfg)
}

// describeToOthers is what the node says of itself by gossip.
func (n *Node) describeToOthers() gossip.Node {
	self := gossip.Node{Address: gossip.Address{ID: n.id, Name: n.cfg.NodeName, RaftAddr: n.raftAdvertised()}, HasState: n.HasState()}
	if cluster := n.cluster.Load(); cluster != nil {
		self.Cluster, self.Epoch = *cluster, n.logEpoch()
	}
	if self.HasState {
		return self
	}
	if self.Expect = n.cfg.Expect; n.formation.aside.Load() {
		self.Expect = 0
	} else if f := n.formation.wanted.Load(); f != nil {
		self.Expect = f.Expect
	}
	if b := n.agreement.Load(); b != nil {
		self.Coordinator = b.Nodes[0]
	}
	return self
}

// GossipAddr is where other nodes gossip with this one; empty if it stays alone.
func (n *Node) GossipAddr() string { return n.gossip.Address() }

// addressOf returns where a node listens for other nodes. Raft's configuration does not say:
// there a node's address is its id, so that a node may move without a change of members.
func (n *Node) addressOf(id uuid.UUID) (string, error) {
	if node, ok := n.gossip.Find(id); ok {
		return node.RaftAddr, nil
	}
	if address, ok := n.addresses.Get(id); ok {
		return address.RaftAddr, nil
	}
	return "", errors.New("its address is unknown: gossip has not discovered it yet")
}
