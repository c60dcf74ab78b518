package network

import (
	"net"
	"net/netip"
	"sync"
	"syscall"
)

// A listener takes connections.
type listener struct {
	owner   *Process
	address netip.AddrPort
	waiting []*conn
	closed  bool
	changed *sync.Cond
}

// Listen takes connections at an address of the process's machine.
func (p *Process) Listen(address string) (net.Listener, error) {
	n := p.network
	n.mu.Lock()
	defer n.mu.Unlock()
	at, err := p.own(address)
	if err != nil {
		return nil, err
	}
	if n.listeners[at] != nil {
		return nil, syscall.EADDRINUSE
	}
	l := &listener{owner: p, address: at, changed: sync.NewCond(&n.mu)}
	n.listeners[at], p.sockets = l, append(p.sockets, l)
	return l, nil
}

func (l *listener) Accept() (net.Conn, error) {
	l.changed.L.Lock()
	defer l.changed.L.Unlock()
	for len(l.waiting) == 0 {
		if l.closed {
			return nil, net.ErrClosed
		}
		l.changed.Wait()
	}
	c := l.waiting[0]
	l.waiting = l.waiting[1:]
	return c, nil
}

func (l *listener) Close() error {
	l.changed.L.Lock()
	defer l.changed.L.Unlock()
	if l.closed {
		return nil
	}
	for _, c := range l.waiting {
		c.send(segment{err: syscall.ECONNRESET})
		c.end(net.ErrClosed)
	}
	l.waiting, l.closed = nil, true
	delete(l.owner.network.listeners, l.address)
	l.changed.Broadcast()
	return nil
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.address) }
