package ingress

import (
	"container/list"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// minIdle is how long a client over HTTP must have been idle to give way to another one.
	minIdle = 2 * time.Minute
	// sweepEvery is how often idle clients are looked for, and warnEvery how often the log says that there are too many.
	sweepEvery, warnEvery = time.Second, time.Minute
)

// Places are those of all listeners of a node together.
type Places struct {
	// All is how many connections may stand. Strangers give way to keep to it: the other files that the process may open
	// are for the node itself.
	All int
	// Clients is how many of these may be of callers with keys. For one more, idle ones are closed, or else the newest of
	// the organisation that has most.
	Clients int
	// KeylessCalls is how many calls without a key, such as health watches, may be under way on connections of one
	// organisation, beside some on each. A proxy may send those of many clients on one connection.
	KeylessCalls int
	Logger       *slog.Logger

	mu            sync.Mutex
	strangers     []*group            // of all listeners
	organisations map[[16]byte]*group // that have connections
	all, clients  int
	swept, warned time.Time
}

// A group is connections of strangers that have come equally far with one listener, or of one organisation.
type group struct {
	conns list.List // of *conn, the oldest first

	// Of strangers:
	most int           // connections
	time time.Duration // that each has at least

	// Of an organisation:
	organisation [16]byte
	calls        atomic.Int64 // without a key that count against KeylessCalls
}

func (g *group) isClient() bool { return g != nil && g.most == 0 }

// isYoung reports whether even the oldest has not had its time.
func (g *group) isYoung() bool {
	return g.conns.Len() > 0 && time.Since(g.conns.Front().Value.(*conn).accepted) < g.time
}

// addStrangers makes a group of strangers.
func (p *Places) addStrangers(most int, time time.Duration) *group {
	p.mu.Lock()
	defer p.mu.Unlock()
	g := &group{most: max(most, 1), time: time}
	p.strangers = append(p.strangers, g)
	return g
}

// mustWait reports whether the next connection would close one that has not had its time.
func (p *Places) mustWait(next ...*group) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, g := range next {
		if g.conns.Len() >= g.most && g.isYoung() {
			return true
		}
	}
	return p.all >= p.All && p.mostStrangers().isYoung()
}

// mostStrangers is the group that gives way if there are too many connections in all.
func (p *Places) mostStrangers() *group { return slices.MaxFunc(p.strangers, bySize) }

func bySize(a, b *group) int { return a.conns.Len() - b.conns.Len() }

// move puts a connection into a group of strangers, as its newest.
func (p *Places) move(c *conn, to *group) {
	p.join(c, func() *group { return to })
}

// know puts a connection into the group of its organisation, where it stays.
func (p *Places) know(c *conn, organisation [16]byte) {
	p.join(c, func() *group {
		g := p.organisations[organisation]
		if g == nil {
			if p.organisations == nil {
				p.organisations = map[[16]byte]*group{}
			}
			g = &group{organisation: organisation}
			p.organisations[organisation] = g
		}
		p.clients++
		c.listener.clients++
		c.calls.belongTo(g)
		return g
	})
}

// join puts a connection into another group, and closes those that have to go for it.
func (p *Places) join(c *conn, find func() *group) {
	p.mu.Lock()
	if c.closed || c.group.isClient() {
		p.mu.Unlock()
		return
	}
	p.leave(c)
	c.group = find()
	c.place = c.group.conns.PushBack(c)
	p.all++
	closing := p.surplus(c.group)
	p.mu.Unlock()
	for _, other := range closing {
		_ = other.Close()
	}
}

// leave takes a connection out of its group.
func (p *Places) leave(c *conn) {
	if c.place == nil {
		return
	}
	c.group.conns.Remove(c.place)
	c.place = nil
	p.all--
	if !c.group.isClient() {
		return
	}
	p.clients--
	c.listener.clients--
	if c.group.conns.Len() == 0 {
		delete(p.organisations, c.group.organisation)
	}
}

// forget takes a connection out for good.
func (p *Places) forget(c *conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.leave(c)
	c.closed = true
}

// surplus returns the connections that there is no room for after one came into a group.
func (p *Places) surplus(came *group) []*conn {
	switch {
	case came.isClient():
		return p.surplusClients()
	case came.conns.Len() > came.most:
		return []*conn{came.conns.Front().Value.(*conn)}
	case p.all > p.All:
		return []*conn{p.mostStrangers().conns.Front().Value.(*conn)}
	}
	return nil
}

// surplusClients chooses clients that are idle, and otherwise the newest of the organisation that has most: clients that
// are at work stay connected, and one that is refused tries again less and less often, or at another node.
func (p *Places) surplusClients() (closing []*conn) {
	if p.clients <= p.Clients {
		return nil
	}
	if time.Since(p.swept) >= sweepEvery {
		p.swept = time.Now()
		if closing = p.idleClients(); len(closing) > 0 {
			return closing
		}
	}
	if time.Since(p.warned) > warnEvery {
		p.warned = time.Now()
		p.Logger.Warn("rejecting new clients: this node has reached the connection limit that its memory and open file limit allow", "connections", p.Clients)
	}
	largest := slices.MaxFunc(slices.Collect(maps.Values(p.organisations)), bySize)
	return []*conn{largest.conns.Back().Value.(*conn)}
}

func (p *Places) idleClients() (all []*conn) {
	for _, g := range p.organisations {
		for e := g.conns.Front(); e != nil; e = e.Next() {
			if c := e.Value.(*conn); c.isIdle() {
				all = append(all, c)
			}
		}
	}
	return all
}
