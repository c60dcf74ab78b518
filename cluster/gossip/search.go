package gossip

import (
	"bytes"
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"
)

const (
	// A node that misses others searches for them, at first soon, then less often.
	searchSoon  = 250 * time.Millisecond
	searchLater = 4 * time.Second
	// lookInterval is how often a node looks whether it misses others.
	lookInterval = time.Second
	// aloneTime is how long a node sees no other before it says so.
	aloneTime = 5 * time.Second
	// pruneInterval is how often the address book is compared with the members.
	pruneInterval = 30 * time.Second
	// otherKeyTime is how long a node with another gossip key counts as there: it calls again
	// before that.
	otherKeyTime = 5 * searchLater
)

// Searched is closed when all addresses known at the start have been tried once.
func (g *Gossip) Searched() <-chan struct{} { return g.searched }

// search goes on calling nodes that should be there and are not.
func (g *Gossip) search(ctx context.Context) {
	pause, began, prune := searchSoon, time.Now(), time.Now().Add(pruneInterval)
	next := pause
	timer := time.NewTimer(0)
	defer timer.Stop()
	for first := true; ; first = false {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		if missing := g.missing(); missing || first {
			g.callAll(ctx)
			next, pause = pause, min(2*pause, searchLater)
			if missing && len(g.cfg.Seeds) > 0 && len(g.Nodes()) == 0 && time.Since(began) > aloneTime && g.quiet.Allow("alone") {
				g.log.Warn("no other node was found", "seeds", strings.Join(g.cfg.Seeds, ","))
			}
		} else {
			next, pause = lookInterval, searchSoon
		}
		if ctx.Err() != nil {
			return // not all were tried
		}
		g.finish()
		if time.Now().After(prune) {
			g.prune()
			prune = time.Now().Add(pruneInterval)
		}
		timer.Reset(next)
	}
}

// missing reports whether the node sees fewer others than it should, or runs somewhere else, too: then both go on calling
// each other, and know.
func (g *Gossip) missing() bool {
	g.mu.Lock()
	own := g.conflicts[g.cfg.ID.String()]
	g.mu.Unlock()
	if time.Since(own.last) < conflictTimeout {
		return true
	}
	nodes, book := g.Nodes(), g.cfg.Addresses.All()
	if len(nodes) == 0 {
		return len(g.cfg.Seeds) > 0 || len(book) > 0
	}
	if members := g.cfg.Members(); len(members) > 0 {
		return slices.ContainsFunc(members, func(id uuid.UUID) bool { return id != g.cfg.ID && !g.sees(id) })
	}
	return len(nodes)+1 < g.cfg.Self().Expect || slices.ContainsFunc(book, func(a Address) bool { return !g.sees(a.ID) })
}

func (g *Gossip) sees(id uuid.UUID) bool {
	_, there := g.Find(id)
	return there
}

// callAll calls the seeds, and the last known addresses of nodes that are not there.
func (g *Gossip) callAll(ctx context.Context) {
	addresses := append(g.moved(), g.cfg.Seeds...)
	for _, a := range g.cfg.Addresses.All() {
		if !g.sees(a.ID) && a.GossipAddr != "" {
			addresses = append(addresses, a.GossipAddr)
		}
	}
	slices.Sort(addresses)
	var calls sync.WaitGroup
	for _, address := range slices.Compact(addresses) {
		calls.Go(func() {
			if err := g.Call(ctx, address); err != nil {
				g.log.Debug("no node was reached", "gossip_addr", address, "error", err)
				g.warnOfKeys(err.Error())
			}
		})
	}
	calls.Wait()
}

// moved returns the new addresses of nodes whose old ones are dead.
func (g *Gossip) moved() (addresses []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for name, c := range g.conflicts {
		id, err := uuid.Parse(name)
		if _, there := g.nodes[id]; err == nil && !there && time.Since(c.last) < conflictTimeout {
			addresses = append(addresses, c.other)
		}
	}
	return addresses
}

// Call exchanges what is known with the node that gossips at an address. The name in it is
// looked up each time. The error is an OtherClusterError if that is why the node was refused.
func (g *Gossip) Call(ctx context.Context, address string) error {
	if address == g.Address() {
		return nil
	}
	here := g.here.Load()
	if here == nil {
		return errNowhere
	}
	resolved, err := Resolve(ctx, address)
	if err != nil {
		return err
	}
	resolved = slices.DeleteFunc(resolved, func(a string) bool { return slices.Contains(here.own, a) })
	if len(resolved) == 0 {
		return nil // the node itself
	}
	_, err = here.list.Join(resolved)
	return g.explain(err)
}

// IsItself reports whether an address of Resolve is where this node gossips.
func (g *Gossip) IsItself(address string) bool {
	here := g.here.Load()
	return address == g.Address() || here != nil && slices.Contains(here.own, address)
}

// Resolve returns the IP addresses of host:port.
func Resolve(ctx context.Context, address string) ([]string, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, connectionTimeout)
	defer cancel()
	ips, err := net.DefaultResolver.LookupIPAddr(ctx, host)
	if err != nil {
		return nil, err
	}
	if len(ips) == 0 {
		return nil, errors.New("the name resolves to no address")
	}
	resolved := make([]string, len(ips))
	for i, ip := range ips {
		resolved[i] = net.JoinHostPort(ip.String(), port)
	}
	return resolved, nil
}

// prune takes nodes out of the address book that are neither members nor there.
func (g *Gossip) prune() {
	members := g.cfg.Members()
	if len(members) == 0 {
		return
	}
	for _, a := range g.cfg.Addresses.All() {
		if !g.sees(a.ID) && !slices.Contains(members, a.ID) {
			g.cfg.Addresses.Remove(a.ID)
		}
	}
}

// What memberlist says in words alone is read below, and nowhere else.

// explain returns an error of memberlist's as one that says what has happened.
func (g *Gossip) explain(err error) error {
	var list interface{ WrappedErrors() []error }
	if errors.As(err, &list) { // one for each address, which memberlist words over several lines
		var words []string
		for _, one := range list.WrappedErrors() {
			words = append(words, one.Error())
		}
		err = errors.New(strings.Join(words, "; "))
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if err != nil && g.refused != nil && strings.Contains(err.Error(), g.refused.Error()) {
		return g.refused
	}
	return err
}

// MeetsOtherKeys reports whether there are nodes with another gossip key, or with none where this one has a key.
func (g *Gossip) MeetsOtherKeys() bool {
	return g != nil && time.Since(time.Unix(0, g.otherKey.Load())) < otherKeyTime
}

// warnOfKeys warns of nodes with other gossip keys, if that is what the words are about.
func (g *Gossip) warnOfKeys(words string) bool {
	differ := slices.ContainsFunc([]string{"remote state is encrypted", "remote state is not encrypted", "decrypt"}, func(part string) bool {
		return strings.Contains(strings.ToLower(words), part)
	})
	if differ {
		g.otherKey.Store(time.Now().UnixNano())
	}
	if differ && g.quiet.Allow("keys") {
		g.log.Warn("cannot decrypt gossip: the nodes have different gossip keys, or one has none", "component", "gossip", "error", words,
			"fingerprints", g.cfg.fingerprints(), "hint", "the first --gossip-key of each node must be among the keys of all others")
	}
	return differ
}

// memberlistLog takes memberlist's log lines. Nearly all of them say that some node is not
// there or belongs to another cluster, which the node says better itself.
type memberlistLog struct{ events }

func (l memberlistLog) Write(b []byte) (int, error) {
	line := string(bytes.TrimSpace(b))
	level, text, found := strings.Cut(line, "] memberlist: ")
	if !found {
		level, text = "", line
	}
	l.update(func() {
		if level != "[ERR" || !l.warnOfKeys(text) {
			l.log.Debug(text, "component", "gossip")
		}
	})
	return len(b), nil
}
