package network

import (
	"bytes"
	"errors"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"
)

// A port sends and takes packets. They may get lost, and overtake each other.
type port struct {
	network *Network
	address netip.AddrPort
	waiting []packet
	closed  bool
	changed *sync.Cond
}

type packet struct {
	from netip.AddrPort
	data []byte
}

// ListenPacket takes packets at an address of the process's machine.
func (p *Process) ListenPacket(address string) (net.PacketConn, error) {
	n := p.network
	n.mu.Lock()
	defer n.mu.Unlock()
	at, err := p.own(address)
	if err != nil {
		return nil, err
	}
	if n.ports[at] != nil {
		return nil, syscall.EADDRINUSE
	}
	opened := &port{network: n, address: at, changed: sync.NewCond(&n.mu)}
	n.ports[at], p.sockets = opened, append(p.sockets, opened)
	return opened, nil
}

func (p *port) WriteTo(b []byte, address net.Addr) (int, error) {
	n := p.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if p.closed {
		return 0, net.ErrClosed
	}
	to := address.(*net.UDPAddr).AddrPort()
	to = netip.AddrPortFrom(to.Addr().Unmap(), to.Port())
	l, sent := n.link(p.address.Addr(), to.Addr()), packet{p.address, bytes.Clone(b)}
	if takes, lost := n.send(l); !lost && !l.cut {
		time.AfterFunc(takes, func() {
			n.mu.Lock()
			defer n.mu.Unlock()
			if there := n.ports[to]; there != nil {
				there.waiting = append(there.waiting, sent)
				there.changed.Signal()
			}
		})
	}
	return len(b), nil
}

func (p *port) ReadFrom(b []byte) (int, net.Addr, error) {
	p.network.mu.Lock()
	defer p.network.mu.Unlock()
	for len(p.waiting) == 0 {
		if p.closed {
			return 0, nil, net.ErrClosed
		}
		p.changed.Wait()
	}
	first := p.waiting[0]
	p.waiting = p.waiting[1:]
	return copy(b, first.data), net.UDPAddrFromAddrPort(first.from), nil
}

func (p *port) Close() error {
	p.network.mu.Lock()
	defer p.network.mu.Unlock()
	if !p.closed {
		p.waiting, p.closed = nil, true
		delete(p.network.ports, p.address)
		p.changed.Broadcast()
	}
	return nil
}

func (p *port) LocalAddr() net.Addr { return net.UDPAddrFromAddrPort(p.address) }

// Gossip sets no deadlines for packets.
func (p *port) SetDeadline(time.Time) error      { return errors.ErrUnsupported }
func (p *port) SetReadDeadline(time.Time) error  { return errors.ErrUnsupported }
func (p *port) SetWriteDeadline(time.Time) error { return errors.ErrUnsupported }
