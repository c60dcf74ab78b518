package network

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"
)

// A Message is one write to a connection.
type Message struct {
	From, To netip.Addr
	Data     []byte
}

// Hold holds back the messages that pick chooses as they arrive, until Release or Heal. What follows one on its connection waits
// behind it, and other connections go on. pick must not call the network.
func (n *Network) Hold(pick func(Message) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pick = pick
}

// Release ends Hold, and returns how many messages were held. They arrive one after the other within the latency: the oldest
// first, or shuffled.
func (n *Network) Release(shuffled bool) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.release(shuffled)
}

func (n *Network) release(shuffled bool) int {
	held := slices.DeleteFunc(n.held, func(c *conn) bool { return len(c.incoming) == 0 }) // lost with their connections
	n.pick, n.held = nil, nil
	if shuffled {
		rand.New(rand.NewPCG(n.seed, n.trace)).Shuffle(len(held), func(i, j int) { held[i], held[j] = held[j], held[i] })
	}
	for i, c := range held {
		c.incoming[0].held = false
		c.incoming[0].arrives = time.Now().Add(n.latency * time.Duration(i+1) / time.Duration(len(held)))
		c.plan()
	}
	return len(held)
}

// holds reports whether the first incoming segment, which has arrived, is held back. It decides that once for each.
func (c *conn) holds() bool {
	n, first := c.network, &c.incoming[0]
	if !first.offered && first.err == nil && n.pick != nil && n.pick(Message{c.remote.Addr(), c.local.Addr(), first.data}) {
		first.held, n.held = true, append(n.held, c)
	}
	first.offered = true
	return first.held
}
