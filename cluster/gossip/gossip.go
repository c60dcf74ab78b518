// Package gossip finds the other nodes of a cluster, and tells them where this one is. What
// it says is a hint and never more: no vote and no member depends on it. DESIGN.md says what
// it promises.
package gossip

import (
	"cmp"
	"context"
	"log"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/memberlist"

	"github.com/remit-io/remit/cluster/limit"
	"github.com/remit-io/remit/cluster/wire"
)

const (
	// A dead node is found after a probe, and the time that it has to contradict: three to five
	// seconds.
	probeInterval           = time.Second
	probeTimeout            = 300 * time.Millisecond
	suspicion               = 2 // times the probe interval
	gossipInterval          = 200 * time.Millisecond
	exchangeInterval        = 5 * time.Second // of all that is known, with one other node
	gossipToTheDead         = 15 * time.Second
	connectionTimeout       = 2 * time.Second
	leaveTimeout            = time.Second
	announceTimeout         = 500 * time.Millisecond
	announceSoon            = 100 * time.Millisecond // after a change of what the node says of itself, until the next look
	announceLater           = time.Second            // the same, if it stays as it is
	forgetAfter             = 15 * time.Minute       // longer than memberlist takes to go through maxNodes
	conflictTimeout         = 15 * time.Second       // longer than it takes to find that an old address is dead
	logInterval, logsAtMost = time.Second, maxNodes  // of lines about nodes that come and go
)

// A Config says how a node gossips.
type Config struct {
	ID uuid.UUID
	// Addr is the host:port to listen on, over UDP and TCP. Port 0 takes a free one.
	Addr string
	// AdvertiseAddr is the host by which others reach the node, if it is not that of Addr.
	AdvertiseAddr string
	// AdvertisePort is the port at which others reach the node, if it is not that of Addr.
	AdvertisePort int
	// Key encrypts what is sent: 16, 24 or 32 bytes that all nodes accept. Without a key the
	// node gossips with this machine alone, unless Insecure is set.
	Key      []byte
	Insecure bool
	// SecondaryKeys only decrypt, so that nodes can change Key one at a time.
	SecondaryKeys [][]byte
	// Seeds are addresses of other nodes, to find the cluster by.
	Seeds []string
	// Addresses is the node's address book.
	Addresses *AddressBook
	Logger    *slog.Logger

	// Self returns what the node says of itself now. ID and GossipAddr are filled in.
	Self func() Node
	// Cluster returns the node's cluster; nil if it belongs to none.
	Cluster func() *uuid.UUID
	// Members returns the members of the cluster; none if they are not known.
	Members func() []uuid.UUID

	// Network stands in for the sockets of the machine, unless it is nil.
	Network wire.Network
	// LookUp lets tests answer instead of DNS.
	LookUp func(ctx context.Context, host string) ([]net.IPAddr, error)
	// Hidden lets tests hide a node from this one.
	Hidden func(other uuid.UUID) bool
	// Silent lets tests end the node without a word to others, as if it were killed.
	Silent bool
}

// Gossip is a node's view of the others. A nil one sees nobody.
type Gossip struct {
	cfg   Config
	log   *slog.Logger
	quiet limit.Rate // of lines about what goes on and on
	news  limit.Rate // of lines about nodes that come and go: without a key anybody can make them up

	ctx       context.Context
	cancel    context.CancelFunc
	here      atomic.Pointer[presence] // nil while others cannot find the node
	port      int                      // that the node listens on, once it does
	following sync.WaitGroup
	searched  chan struct{} // closed when all addresses known at the start have been tried once
	finish    func()        // closes it
	closeOnce sync.Once
	otherKey  atomic.Int64 // when a node with another gossip key was met last

	mu        sync.Mutex
	address   string                  // as others are told
	hears     *presence               // what others hear and see of the node now: news of earlier ones are old
	nodes     map[uuid.UUID]Node      // others that are there
	heardOf   map[uuid.UUID]time.Time // others, also those that are gone: when last
	conflicts map[string]conflict     // others that are said to be at two addresses
	changed   chan struct{}           // closed at the next change of nodes
	refused   *OtherClusterError      // the last one
}

// New returns a Gossip that is to be started.
func New(ctx context.Context, cfg Config) *Gossip {
	g := &Gossip{
		cfg: cfg, log: cfg.Logger, news: limit.Rate{Every: logInterval, Burst: logsAtMost}, searched: make(chan struct{}),
		nodes: map[uuid.UUID]Node{}, heardOf: map[uuid.UUID]time.Time{}, conflicts: map[string]conflict{}, changed: make(chan struct{}),
	}
	if g.cfg.LookUp == nil {
		g.cfg.LookUp = net.DefaultResolver.LookupIPAddr
	}
	g.finish = sync.OnceFunc(func() { close(g.searched) })
	g.ctx, g.cancel = context.WithCancel(ctx)
	return g
}

func (g *Gossip) memberlistConfig(ctx context.Context, here *presence) (*memberlist.Config, error) {
	bind, err := net.ResolveTCPAddr("tcp", g.cfg.Addr)
	if err != nil {
		return nil, err
	}
	keyring, err := memberlist.NewKeyring(g.cfg.SecondaryKeys, g.cfg.Key) // an empty one turns encryption off
	if err != nil {
		return nil, err
	}
	bind.Port = cmp.Or(bind.Port, g.port)
	events := events{g, here}
	logger := log.New(memberlistLog{events}, "", 0)
	transport, err := newTransport(ctx, g.cfg.Network, bind, len(g.cfg.Key) > 0, g.cfg.Insecure, logger)
	if err != nil {
		return nil, err
	}
	port := transport.GetAutoBindPort()
	advertisedPort := cmp.Or(g.cfg.AdvertisePort, port)
	advertise, host := bind.IP, bind.IP.String()
	if here.address != nil {
		advertise, host = here.address, g.cfg.AdvertiseAddr
	}
	g.port = port
	g.mu.Lock()
	g.address = net.JoinHostPort(host, strconv.Itoa(advertisedPort))
	g.mu.Unlock()
	here.own = []string{net.JoinHostPort(advertise.String(), strconv.Itoa(advertisedPort)), net.JoinHostPort(bind.IP.String(), strconv.Itoa(port))}

	c := memberlist.DefaultLANConfig()
	c.Name = g.cfg.ID.String()
	c.Transport = transport
	c.AdvertiseAddr, c.AdvertisePort = advertise.String(), advertisedPort
	c.BindAddr, c.BindPort = bind.IP.String(), port
	c.TCPTimeout = connectionTimeout
	c.ProbeInterval, c.ProbeTimeout = probeInterval, probeTimeout
	c.SuspicionMult = suspicion
	c.GossipInterval, c.PushPullInterval = gossipInterval, exchangeInterval
	c.GossipToTheDeadTime = gossipToTheDead
	c.DeadNodeReclaimTime = time.Nanosecond // a node that died may come back at once at another address
	c.EnableCompression = false
	c.Keyring = keyring
	c.Delegate, c.Events, c.Alive, c.Merge, c.Conflict = events, events, events, events, events
	c.Logger = logger
	return c, nil
}

// Close tells other nodes that this one ends, and ends gossip.
func (g *Gossip) Close() {
	if g == nil {
		return
	}
	g.cancel()
	g.closeOnce.Do(func() {
		g.following.Wait()
		if here := g.here.Load(); here != nil {
			g.disappear(here, !g.cfg.Silent)
		}
	})
}

// announce tells other nodes when what this one says of itself has changed.
func (g *Gossip) announce(ctx context.Context, list *memberlist.Memberlist) {
	said, pause := string(list.LocalNode().Meta), announceSoon
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		pause = min(pause*5/4, announceLater)
		if now := string(g.cfg.Self().encode()); now != said {
			said, pause = now, announceSoon
			if err := list.UpdateNode(announceTimeout); err != nil {
				g.log.Debug("the node's metadata update is delayed", "error", err)
			}
		}
	}
}

// Address is where other nodes gossip with this one; empty if it stays alone.
func (g *Gossip) Address() string {
	if g == nil {
		return ""
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.address
}

// All returns the other nodes that are there, also those of another cluster, by id. The
// channel is closed when they change.
func (g *Gossip) All() ([]Node, <-chan struct{}) {
	if g == nil {
		return nil, nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	all := make([]Node, 0, len(g.nodes))
	for _, node := range g.nodes {
		if g.cfg.Hidden == nil || !g.cfg.Hidden(node.ID) {
			all = append(all, node)
		}
	}
	slices.SortFunc(all, func(a, b Node) int { return slices.Compare(a.ID[:], b.ID[:]) })
	return all, g.changed
}

// Nodes returns the other nodes that are there and belong to this node's cluster or to none,
// by id.
func (g *Gossip) Nodes() []Node {
	all, _ := g.All()
	return slices.DeleteFunc(all, g.OfAnotherCluster)
}

// Find returns one of Nodes.
func (g *Gossip) Find(id uuid.UUID) (Node, bool) {
	if g == nil {
		return Node{}, false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	node, ok := g.nodes[id]
	return node, ok && !g.OfAnotherCluster(node)
}

// OfAnotherCluster reports whether a node belongs to another cluster than this one.
func (g *Gossip) OfAnotherCluster(node Node) bool {
	own := g.cfg.Cluster()
	return own != nil && node.Cluster != uuid.Nil && node.Cluster != *own
}
