// Package network is a network in memory, for a bubble of testing/synctest. It has connections that behave as TCP's
// do, and packets. Each link draws its delays and losses from a generator of its own, so what goes over one link does
// not shift the choices of another.
package network

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"
)

// A Network connects machines. Its methods may be called from any goroutine.
type Network struct {
	seed    uint64
	latency time.Duration

	mu        sync.Mutex // of the network and all that is on it; never held during a wait
	links     map[[2]netip.Addr]*link
	listeners map[netip.AddrPort]*listener
	ports     map[netip.AddrPort]*port
	off       map[netip.Addr]bool // machines without power
	conns     []*conn             // that are open, the oldest first
	pick      func(Message) bool  // which messages to hold back; nil for none
	held      []*conn             // whose first incoming segment is held back, the oldest first
	messages  int
	trace     uint64
}

// New returns a network on which a message takes between the latency and twice as long.
func New(seed uint64, latency time.Duration) *Network {
	return &Network{
		seed: seed, latency: latency,
		links: map[[2]netip.Addr]*link{}, listeners: map[netip.AddrPort]*listener{}, ports: map[netip.AddrPort]*port{}, off: map[netip.Addr]bool{},
	}
}

// A link leads from one machine to another, and not back.
type link struct {
	id     uint64
	random *rand.Rand
	cut    bool
	slow   time.Duration // the most that a message takes beside the latency
	loss   float64       // the share of messages that get lost
}

// resendTime is how long TCP waits at least until it sends again what got lost.
const resendTime = 200 * time.Millisecond

func (n *Network) link(from, to netip.Addr) *link {
	key := [2]netip.Addr{from, to}
	if n.links[key] == nil {
		var id uint64
		for _, b := range append(from.AsSlice(), to.AsSlice()...) {
			id = id<<8 | uint64(b)
		}
		n.links[key] = &link{id: id, random: rand.New(rand.NewPCG(n.seed, id))}
	}
	return n.links[key]
}

// send draws how long a message takes over a link, and whether it gets lost.
func (n *Network) send(l *link) (takes time.Duration, lost bool) {
	const prime = 1099511628211 // of FNV
	n.messages++
	n.trace = ((n.trace^l.id)*prime ^ uint64(time.Now().UnixNano())) * prime
	return n.latency + time.Duration(l.random.Int64N(int64(n.latency+l.slow)+1)), l.random.Float64() < l.loss
}

// resend draws how long a message takes that is sent until it arrives.
func (n *Network) resend(l *link) time.Duration {
	takes, lost := n.send(l)
	if lost {
		takes += resendTime
	}
	return takes
}

// answers reports whether a machine hears another one, and is heard by it.
func (n *Network) answers(to, from netip.Addr) bool {
	return !n.off[to] && !n.link(from, to).cut && !n.link(to, from).cut
}

// Cut lets nothing pass from one machine to another. The way back stays as it is.
func (n *Network) Cut(from, to netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.link(from, to).cut = true
	for _, c := range n.conns {
		if len(c.peer.incoming) > 0 {
			c.watchSilence()
		}
	}
}

// Spoil makes messages from one machine to another take up to so much longer, and a share of them get lost.
func (n *Network) Spoil(from, to netip.Addr, slow time.Duration, loss float64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.link(from, to)
	l.slow, l.loss = slow, loss
}

// Heal takes back every Cut, Spoil and Hold. What connections have held back arrives when they send it again, each at its
// own time: so old messages meet new ones.
func (n *Network) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.release(false)
	for _, c := range n.conns {
		if c.in.cut && len(c.incoming) > 0 {
			c.incoming[0].arrives = time.Now().Add(n.latency + time.Duration(c.in.random.Int64N(int64(2*resendTime))))
			c.wake()
		}
	}
	for _, l := range n.links {
		l.cut, l.slow, l.loss = false, 0, 0
	}
}

// Break resets all connections between two machines, as a firewall may. What is on its way gets lost.
func (n *Network) Break(a, b netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range slices.Clone(n.conns) {
		if ends := [2]netip.Addr{c.local.Addr(), c.remote.Addr()}; ends == [2]netip.Addr{a, b} || ends == [2]netip.Addr{b, a} {
			c.end(syscall.ECONNRESET)
		}
	}
}

// Trace returns how many messages were sent, and a sum of when and where. Two runs with the same sum went the same way.
func (n *Network) Trace() (messages int, sum uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.messages, n.trace
}
