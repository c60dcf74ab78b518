package gossip

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/memberlist"
)

// events takes what memberlist tells of other nodes, and says what it may believe.
type events struct {
	*Gossip
	here *presence // that memberlist serves
}

// An OtherClusterError is why a node of another cluster is refused.
type OtherClusterError struct {
	Node Node
	Own  uuid.UUID // this node's cluster
}

func (e *OtherClusterError) Error() string {
	return fmt.Sprintf("node %s at %s belongs to cluster %s, but this node belongs to cluster %s", e.Node, e.Node.GossipAddr, e.Node.Cluster, e.Own)
}

// update notes news of other nodes. News come even after the end, when nothing may be
// written any more.
func (e events) update(news func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.here == e.hears {
		news()
	}
}

// notify tells who waits that nodes have changed. The lock is held.
func (g *Gossip) notify() {
	close(g.changed)
	g.changed = make(chan struct{})
}

// NodeMeta is what the node says of itself.
func (e events) NodeMeta(int) []byte { return e.cfg.Self().encode() }

// NotifyJoin hears of a node that is there.
func (e events) NotifyJoin(node *memberlist.Node) {
	e.NotifyUpdate(node)
	if n, err := decode(node); err == nil && n.ID != e.cfg.ID {
		e.update(func() { e.report("node found", "peer", n.Name, "peer_id", n.ID.String(), "raft_addr", n.RaftAddr) })
	}
}

// NotifyUpdate hears of a node that says something else of itself.
func (e events) NotifyUpdate(node *memberlist.Node) {
	n, err := decode(node)
	if err != nil || n.ID == e.cfg.ID {
		return
	}
	e.update(func() {
		e.nodes[n.ID] = n
		e.notify()
		if own := e.cfg.Cluster(); own == nil || n.Cluster == *own {
			e.cfg.Addresses.Put(n.Address)
		}
	})
}

// NotifyLeave hears of a node that is gone.
func (e events) NotifyLeave(node *memberlist.Node) {
	id, err := uuid.Parse(node.Name)
	if err != nil {
		return
	}
	e.update(func() {
		if n, known := e.nodes[id]; known {
			if !e.OfAnotherCluster(n) && slices.Contains(e.cfg.Members(), id) {
				// It may have joined without announcing its cluster yet. The Raft address from its join request is newer than gossip's.
				if saved, _ := e.cfg.Addresses.Get(id); saved.Name == "" {
					n.RaftAddr = cmp.Or(saved.RaftAddr, n.RaftAddr)
					e.cfg.Addresses.Put(n.Address)
				}
			}
			delete(e.nodes, id)
			e.notify()
			e.report("node is gone", "peer", n.Name, "peer_id", n.ID.String())
		}
	})
}

// report logs that a node came or went, unless that goes on and on.
func (g *Gossip) report(event string, args ...any) {
	g.news.Log(g.log, slog.LevelInfo, event, event, args...)
}

// NotifyAlive refuses nodes of another cluster, wherever they were heard of.
func (e events) NotifyAlive(node *memberlist.Node) error {
	n, err := decode(node)
	if err != nil || n.ID == e.cfg.ID {
		return err
	}
	// memberlist tells of no change of a node that is refused, nor of one back. It tells of all others: what is heard here
	// can be old news, such as that a node belongs to no cluster yet.
	e.update(func() {
		if known, ok := e.nodes[n.ID]; ok && known.Cluster != n.Cluster && (e.OfAnotherCluster(known) || e.OfAnotherCluster(n)) {
			known.Cluster = n.Cluster
			e.nodes[n.ID] = known
			e.notify()
		}
		if err = e.refuse(n); err == nil {
			err = e.remember(n.ID)
		}
	})
	return err
}

// NotifyMerge refuses the first exchange with a node of another cluster. Such a node knows
// none of this one's.
func (e events) NotifyMerge(nodes []*memberlist.Node) error {
	own := e.cfg.Cluster()
	var refused error
	for _, node := range nodes {
		n, err := decode(node)
		if err != nil {
			return err
		}
		if own != nil && n.Cluster == *own {
			return nil
		}
		if node.State == memberlist.StateAlive && refused == nil {
			e.update(func() { refused = e.refuse(n) })
		}
	}
	return refused
}

// refuse returns an error if the node belongs to another cluster than this one. The lock is
// held.
func (g *Gossip) refuse(n Node) error {
	if !g.OfAnotherCluster(n) {
		return nil
	}
	err := &OtherClusterError{n, *g.cfg.Cluster()}
	g.refused = err
	if g.quiet.Allow("other cluster " + n.Cluster.String()) {
		g.log.Warn("rejected a node from another cluster: clusters cannot be merged", "error", err)
	}
	return err
}

// remember notes that a node was heard of, unless it is one too many. memberlist keeps what it
// hears of a node for minutes after the node's end. The lock is held.
func (g *Gossip) remember(id uuid.UUID) error {
	if _, known := g.heardOf[id]; !known && len(g.heardOf) >= maxNodes {
		maps.DeleteFunc(g.heardOf, func(_ uuid.UUID, last time.Time) bool { return time.Since(last) > forgetAfter })
		if len(g.heardOf) >= maxNodes {
			return fmt.Errorf("cannot track node %s: the limit of %d known nodes is reached", id, maxNodes)
		}
	}
	g.heardOf[id] = time.Now()
	return nil
}

// A conflict is a node that is said to be at two addresses, since when and when last.
type conflict struct {
	since, last time.Time
	other       string // the address that is not believed as long as the known one answers
}

// NotifyConflict hears of a node at another address than the one it is known at. If the node
// has moved, that ends as soon as the old address is known to be dead. If it does not end,
// something answers at both addresses.
func (e events) NotifyConflict(existing, other *memberlist.Node) {
	e.update(func() {
		now := time.Now()
		maps.DeleteFunc(e.conflicts, func(_ string, c conflict) bool { return now.Sub(c.last) > conflictTimeout })
		c, known := e.conflicts[existing.Name]
		if !known {
			c.since = now
		}
		c.last, c.other = now, other.Address()
		e.conflicts[existing.Name] = c
		addresses := []any{"peer_id", existing.Name, "address", existing.Address(), "other_address", other.Address()}
		switch {
		case now.Sub(c.since) <= conflictTimeout:
			if e.quiet.Allow("moved " + existing.Name) {
				e.log.Info("a node was seen at a different address", addresses...)
			}
		case e.quiet.Allow("copied " + existing.Name):
			e.log.Warn("two nodes are running with the same ID: one has a copy of the other's data directory or certificate; stop one of them", addresses...)
		}
	})
}

// Copy returns where another node runs with this one's id; empty if there is none. One that has moved counts only
// if it is still there after some seconds.
func (g *Gossip) Copy() string {
	if g == nil {
		return ""
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	c := g.conflicts[g.cfg.ID.String()]
	if c.last.Sub(c.since) <= conflictTimeout || time.Since(c.last) > conflictTimeout {
		return ""
	}
	return c.other
}

// memberlist could carry other messages and state, of which nodes have none.

func (events) NotifyMsg([]byte)                {}
func (events) GetBroadcasts(int, int) [][]byte { return nil }
func (events) LocalState(bool) []byte          { return nil }
func (events) MergeRemoteState([]byte, bool)   {}
