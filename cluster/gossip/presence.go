package gossip

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	// lookUpInterval is how often a node looks whether its name leads elsewhere, and lookUpSoon how often while
	// it has no address at all.
	lookUpInterval = 5 * time.Second
	lookUpSoon     = time.Second
)

// errNowhere is why a node calls no other.
var errNowhere = errors.New("gossip has not started yet: the node's own name does not resolve in DNS")

// A presence is the node at one address. memberlist cannot change the address that it tells others, so it
// begins anew when the node's name leads to another one.
type presence struct {
	list    *memberlist.Memberlist
	address net.IP   // that the node's name led to; nil if it has none
	own     []string // IP addresses and ports at which the node would call itself
	end     context.CancelFunc
	running sync.WaitGroup
}

// Start makes the node find others. If its name is not known yet, that begins as soon as it is.
func (g *Gossip) Start() error {
	if g == nil {
		return nil
	}
	if len(g.cfg.Key) > 0 {
		g.log.Info("gossip keys loaded", "fingerprints", g.cfg.fingerprints())
	}
	address, err := g.lookUp(nil)
	if err == nil {
		err = g.appear(address)
	}
	if _, unknown := errors.AsType[*net.DNSError](err); err != nil && !unknown {
		return err
	}
	g.following.Go(g.followName)
	return nil
}

// followName keeps the node where its name leads.
func (g *Gossip) followName() {
	for {
		here, pause := g.here.Load(), lookUpInterval
		if here == nil {
			pause = lookUpSoon
		} else if here.address == nil || net.ParseIP(g.cfg.AdvertiseAddr) != nil {
			return // it has no name
		}
		select {
		case <-g.ctx.Done():
			return
		case <-time.After(pause):
		}
		address, err := g.lookUp(here)
		if here != nil {
			if err != nil || address.Equal(here.address) {
				continue // a name that is unknown for a while says nothing new
			}
			g.quiet.Log(g.log, slog.LevelInfo, "moves", "the node's name resolves to a new address; notifying other nodes",
				"name", g.cfg.AdvertiseAddr, "address", address.String(), "old_address", here.address.String())
			g.disappear(here, true)
		}
		if err == nil && g.ctx.Err() == nil {
			err = g.appear(address)
		}
		if err != nil && g.ctx.Err() == nil {
			g.quiet.Log(g.log, slog.LevelWarn, "nowhere", "other nodes cannot discover this node yet; retrying", "error", err)
		}
	}
}

// lookUp returns the IP address to which the node's name leads; nil if it has none. If there are several, the
// node stays where it is.
func (g *Gossip) lookUp(here *presence) (net.IP, error) {
	if g.cfg.AdvertiseAddr == "" {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(g.ctx, connectionTimeout)
	defer cancel()
	found, err := g.cfg.LookUp(ctx, g.cfg.AdvertiseAddr)
	if err == nil && len(found) == 0 {
		err = &net.DNSError{Err: "no addresses found", Name: g.cfg.AdvertiseAddr}
	}
	if err != nil {
		return nil, fmt.Errorf("resolve the advertised address: %w", err)
	}
	at := -1
	if here != nil {
		at = slices.IndexFunc(found, func(a net.IPAddr) bool { return a.IP.Equal(here.address) })
	}
	if at < 0 {
		at = slices.IndexFunc(found, func(a net.IPAddr) bool { return a.IP.To4() != nil })
	}
	return found[max(at, 0)].IP, nil
}

// appear lets others find the node at an IP address; nil is the one that it listens on.
func (g *Gossip) appear(address net.IP) error {
	ctx, end := context.WithCancel(g.ctx)
	here := &presence{address: address, end: end}
	g.mu.Lock()
	g.hears = here
	clear(g.nodes) // memberlist tells of all that are there
	g.notify()
	g.mu.Unlock()
	c, err := g.memberlistConfig(ctx, here)
	if err == nil {
		here.list, err = memberlist.Create(c)
	}
	if err != nil {
		end()
		if c != nil {
			_ = c.Transport.Shutdown()
		}
		return fmt.Errorf("gossip on %s: %w", g.cfg.Addr, err)
	}
	g.here.Store(here)
	here.running.Go(func() { g.announce(ctx, here.list) })
	here.running.Go(func() { g.search(ctx) })
	return nil
}

// disappear ends what appear began.
func (g *Gossip) disappear(here *presence, tell bool) {
	g.here.Store(nil)
	here.end()
	here.running.Wait()
	if tell {
		if err := here.list.Leave(leaveTimeout); err != nil {
			g.log.Debug("could not notify other nodes of the shutdown; they will detect it", "error", err)
		}
	}
	if err := here.list.Shutdown(); err != nil {
		g.log.Warn("failed to stop gossip", "error", err)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.hears = nil
}
