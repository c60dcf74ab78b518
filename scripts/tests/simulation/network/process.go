package network

import (
	"context"
	"io"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

// A Process has sockets on a machine. It is a wire.Network.
type Process struct {
	network *Network
	machine netip.Addr
	killed  bool
	dialled uint16      // how many connections
	sockets []io.Closer // on which it listens
}

// Start begins a process on a machine, which has power from now on.
func (n *Network) Start(machine netip.Addr) *Process {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.off, machine)
	return &Process{network: n, machine: machine}
}

// Kill takes the process off the network for good. Its machine tells the other ends of its connections.
func (p *Process) Kill() { p.end(false) }

// PowerOff is Kill without a word: the machine answers nothing until its next process starts, and what it has sent last
// gets lost.
func (p *Process) PowerOff() { p.end(true) }

func (p *Process) end(silently bool) {
	n := p.network
	n.mu.Lock()
	p.killed, n.off[p.machine] = true, silently
	for _, c := range slices.Clone(n.conns) {
		switch {
		case c.owner != p:
		case silently:
			c.vanish(net.ErrClosed)
		default:
			c.send(segment{err: syscall.ECONNRESET})
			c.end(net.ErrClosed)
		}
	}
	n.mu.Unlock()
	for _, socket := range p.sockets {
		socket.Close()
	}
}

// dialAgain is how long TCP waits for an answer until it asks again.
const dialAgain = time.Second

// Dial opens a connection. It breaks if what was sent goes unacknowledged for the time of silence, unless that is 0.
func (p *Process) Dial(ctx context.Context, address string, silence time.Duration) (net.Conn, error) {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	for wait := p.roundTrip(to.Addr()); ; wait = dialAgain {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: ctx.Err()}
		}
		if c, err := p.connect(to, silence); err != nil {
			return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: err}
		} else if c != nil {
			return c, nil
		}
	}
}

func (p *Process) roundTrip(to netip.Addr) time.Duration {
	n := p.network
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.resend(n.link(p.machine, to)) + n.resend(n.link(to, p.machine))
}

// connect returns neither a connection nor an error if the other machine does not answer.
func (p *Process) connect(to netip.AddrPort, silence time.Duration) (*conn, error) {
	n := p.network
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.listeners[to]
	switch {
	case p.killed:
		return nil, syscall.ENETDOWN
	case !n.answers(to.Addr(), p.machine):
		return nil, nil
	case l == nil:
		return nil, syscall.ECONNREFUSED
	}
	p.dialled++
	from := netip.AddrPortFrom(p.machine, 1<<15|p.dialled)
	caller, called := newConn(p, from, to), newConn(l.owner, to, from)
	caller.peer, called.peer, caller.silence = called, caller, silence
	l.waiting = append(l.waiting, called)
	l.changed.Signal()
	return caller, nil
}

// own reads an address at which the process wants to listen.
func (p *Process) own(address string) (netip.AddrPort, error) {
	at, err := netip.ParseAddrPort(address)
	if err == nil && (at.Addr() != p.machine || p.killed) {
		err = syscall.EADDRNOTAVAIL
	}
	return at, err
}
