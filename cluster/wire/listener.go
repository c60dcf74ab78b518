// Package wire connects the nodes of a cluster: one listener for all connections between
// nodes, the handshake that each begins with, TLS below it, and the connections for calls to
// other nodes. DESIGN.md says what it promises. It knows nothing of Raft.
package wire

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/google/uuid"

	"github.com/remit-io/remit/cluster/limit"
)

const (
	// handshakeTimeout bounds the handshake of a connection, which takes milliseconds
	// between nodes that are well.
	handshakeTimeout = 2 * time.Second
	// maxHandshakes bounds the connections coming in that are still in their handshake, and
	// maxHandshakeBytes what came in on all of them. A node's takes some KiB, TLS would take 300.
	maxHandshakes     = 256
	maxHandshakeBytes = 4 << 20
	// connectTimeout is how long a node may take to answer at all. One whose network was lost
	// is found within that time after its return; the system asks again after a second or more.
	connectTimeout = 750 * time.Millisecond
	// maxUnacknowledged is how long what was sent over a connection may go unacknowledged by the other
	// machine. Without it the system sends again after ever longer times, and a node whose
	// network was lost for a while gets nothing for as long again.
	maxUnacknowledged = 2 * time.Second
	// maxUnacknowledgedSlow is the same while a snapshot is sent: a node that writes it to a slow
	// disk may take nothing for a while.
	maxUnacknowledgedSlow = 30 * time.Second
	// acceptPause is the wait after a failed accept, such as too many open files.
	acceptPause = 50 * time.Millisecond
)

// errTooMany is why a connection ends whose handshake others have pushed out.
var errTooMany = errors.New("too many handshakes are in progress or have sent too much data, and this was the oldest")

// Config is what the listener knows of its node.
type Config struct {
	Self    uuid.UUID
	Cluster func() *uuid.UUID                  // nil before the cluster is known
	Epoch   func() uuid.UUID                   // of the cluster's log
	Joining func() bool                        // asked to be taken in, and not taken in yet
	Address func(id uuid.UUID) (string, error) // of another node

	TLS      *TLS // nil for connections without
	Insecure bool // lets connections without TLS leave the machine

	Network Network // on which it calls others; nil for that of the machine

	TimeoutMultiplier int // scales the timeouts for connecting, handshakes and unacknowledged data; 0 counts as 1
}

func (c *Config) scaled(timeout time.Duration) time.Duration {
	return timeout * time.Duration(max(c.TimeoutMultiplier, 1))
}

// A Listener takes all connections between nodes. After its handshake it gives each to whoever
// serves its kind. When it closes, it closes all connections that it gave out, since Raft's
// transport leaves those open that wait for a request.
type Listener struct {
	tcp  net.Listener
	log  *slog.Logger
	node Config

	kinds  map[Kind]*kindListener
	quiet  *limit.Rate // about the connections refused, for each reason
	closed chan struct{}
	wg     sync.WaitGroup

	handshakes limit.Connections // coming in and not admitted yet

	mu    sync.Mutex
	conns map[*nodeConn]struct{} // nil when closed
}

// A nodeConn is a connection that the listener closes with itself.
type nodeConn struct {
	net.Conn
	listener *Listener
	unproven bool // it came in and has not ended its handshake
}

func (c *nodeConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.unproven {
		c.listener.handshakes.Received(c.Conn, n)
	}
	return n, err
}

func (c *nodeConn) Close() error {
	c.listener.mu.Lock()
	delete(c.listener.conns, c)
	c.listener.mu.Unlock()
	return c.Conn.Close()
}

// A callerConn is an incoming connection after its handshake. Its remote address says which
// node calls.
type callerConn struct {
	net.Conn
	caller uuid.UUID
}

// RemoteAddr is a callerAddr.
func (c callerConn) RemoteAddr() net.Addr { return callerAddr{c.Conn.RemoteAddr(), c.caller} }

// callerAddr is the address of a node and its id, which with TLS is the one in its
// certificate.
type callerAddr struct {
	net.Addr
	id uuid.UUID
}

// Listen takes connections between nodes from now on.
func Listen(tcp net.Listener, log *slog.Logger, node Config) *Listener {
	return listen(tcp, log, node, &limit.Rate{Every: time.Second, Burst: 10})
}

// Caller returns the node that a connection comes from, by its remote address.
func Caller(address net.Addr) (uuid.UUID, bool) {
	a, ok := address.(callerAddr)
	return a.id, ok
}

func listen(tcp net.Listener, log *slog.Logger, node Config, quiet *limit.Rate) *Listener {
	l := &Listener{
		tcp:    tcp,
		log:    log,
		node:   node,
		kinds:  make(map[Kind]*kindListener),
		quiet:  quiet,
		closed: make(chan struct{}),
		conns:  make(map[*nodeConn]struct{}),

		// Clients may take three fifths of what the process can have open. A tenth for these, and
		// a twentieth for gossip, leave a quarter to Raft, files and calls to other nodes.
		handshakes: limit.Connections{Most: min(maxHandshakes, limit.OpenFiles()/10), MostBytes: maxHandshakeBytes},
	}
	for _, kind := range []Kind{Raft, NodeService, API} {
		l.kinds[kind] = &kindListener{Listener: l, conns: make(chan net.Conn), ended: make(chan struct{})}
	}
	l.wg.Go(l.acceptAll)
	return l
}

// track makes the connection one that Close closes.
func (l *Listener) track(conn net.Conn) (*nodeConn, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conns == nil {
		_ = conn.Close()
		return nil, net.ErrClosed
	}
	c := &nodeConn{Conn: conn, listener: l}
	l.conns[c] = struct{}{}
	return c, nil
}

func (l *Listener) acceptAll() {
	for {
		l.handshakes.Wait()
		conn, err := l.tcp.Accept()
		if err != nil {
			select {
			case <-l.closed:
				return
			case <-time.After(acceptPause):
			}
			if !errors.Is(err, net.ErrClosed) {
				l.warn("cannot accept a node connection", "accept", "error", err)
			}
			continue
		}
		tracked, err := l.track(conn)
		if err != nil {
			return
		}
		tracked.unproven = true
		l.handshakes.Add(tracked.Conn)
		l.wg.Go(func() {
			conn, kind, err := l.admit(tracked)
			tracked.unproven = false
			if !l.handshakes.Remove(tracked.Conn) {
				err = errTooMany
			}
			if err != nil {
				_ = tracked.Close()
				if errors.Is(err, notTakenIn) { // the leader calls a new member before that hears of it
					l.log.Debug("node connection rejected", "error", err)
					return
				}
				l.warn("node connection rejected", refusalOf(err), "from", tracked.RemoteAddr().String(), "error", err)
				return
			}
			l.kinds[kind].hand(conn)
		})
	}
}

// warn logs an event that anybody can cause as often as they like.
func (l *Listener) warn(message, event string, args ...any) {
	l.quiet.Log(l.log, slog.LevelWarn, event, message, args...)
}

// refusalOf names the kind of an error. There are few kinds, while the words of an error may
// come from the caller.
func refusalOf(err error) string {
	var v verdict
	var timeout net.Error
	switch {
	case errors.Is(err, errTooMany):
		return "crowded"
	case errors.As(err, &v):
		return v.String()
	case errors.As(err, &timeout) && timeout.Timeout():
		return "timeout"
	case errors.Is(err, errNotANode):
		return "not a node"
	case errors.Is(err, errSpeaksTLS):
		return "speaks TLS"
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET):
		return "broken off"
	case errors.Is(err, errWrongVersion):
		return "version"
	}
	return "TLS"
}

// admit runs the handshake of the node that is called. The connection that it returns is
// encrypted if the node has TLS.
func (l *Listener) admit(conn net.Conn) (net.Conn, Kind, error) {
	if err := conn.SetDeadline(time.Now().Add(l.node.scaled(handshakeTimeout))); err != nil {
		return nil, 0, err
	}
	conn, certified, err := l.answerTLS(conn)
	if err != nil {
		return nil, 0, err
	}
	h, err := readHello(conn)
	switch {
	case errors.Is(err, errWrongVersion):
		return nil, 0, errors.Join(err, writeReply(conn, wrongVersion))
	case errors.Is(err, errSpeaksTLS):
		return nil, 0, errors.Join(err, writeReply(conn, withoutTLS))
	case err != nil:
		return nil, 0, err
	}
	v := l.judge(h)
	if l.node.TLS != nil && h.caller != certified {
		v = wrongCertificate
	}
	if err := writeReply(conn, v); err != nil {
		return nil, 0, err
	}
	if v == wrongCertificate {
		return nil, 0, fmt.Errorf("node %s identified itself as node %s: %w", certified, h.caller, v)
	}
	if v != accepted {
		return nil, 0, fmt.Errorf("node %s of cluster %s called node %s for kind %d; this is node %s: %w", h.caller, h.cluster, h.target, h.kind, l.node.Self, v)
	}
	return callerConn{conn, h.caller}, h.kind, conn.SetDeadline(time.Time{})
}

// answerTLS runs the called node's side of the TLS handshake, if the node has TLS,
// and returns the id in the caller's certificate.
func (l *Listener) answerTLS(conn net.Conn) (net.Conn, uuid.UUID, error) {
	if l.node.TLS == nil {
		return conn, uuid.Nil, nil
	}
	certificates, err := l.node.TLS.current()
	if err != nil {
		return nil, uuid.Nil, err
	}
	encrypted := tls.Server(conn, certificates.answering())
	err = encrypted.Handshake()
	var plain tls.RecordHeaderError
	if errors.As(err, &plain) && string(plain.RecordHeader[:len(handshakeMagic)]) == handshakeMagic {
		return nil, uuid.Nil, errors.Join(errors.New("the caller is a node without TLS"), writeReply(conn, needsTLS))
	}
	if err != nil {
		return nil, uuid.Nil, fmt.Errorf("TLS: %w", brokenOff(err))
	}
	id, err := certifiedNode(encrypted.ConnectionState().PeerCertificates[0])
	return encrypted, id, err
}

func (l *Listener) judge(h hello) verdict {
	cluster := l.node.Cluster()
	switch {
	case l.kinds[h.kind] == nil:
		return wrongKind
	// A node without a cluster is asked to be part of one.
	case cluster == nil && h.kind != NodeService:
		return noCluster
	case cluster != nil && h.cluster != *cluster:
		return wrongCluster
	case cluster != nil && h.epoch != l.node.Epoch():
		return wrongEpoch
	// Before the caller is looked at: it may be this node itself, at the address that another had.
	case h.target != l.node.Self:
		return wrongTarget
	case h.caller == l.node.Self:
		return sameNode
	// It may have been a voter before it lost its data, whose votes would count.
	case h.kind == Raft && l.node.Joining():
		return notTakenIn
	}
	return accepted
}

// Accepting returns the listener for connections of a kind.
func (l *Listener) Accepting(kind Kind) net.Listener { return l.kinds[kind] }

// Addr is the address listened on.
func (l *Listener) Addr() net.Addr { return l.tcp.Addr() }

// Close closes the listener and all its connections, and waits for its goroutines.
func (l *Listener) Close() error {
	l.mu.Lock()
	conns := l.conns
	l.conns = nil
	l.mu.Unlock()
	if conns == nil {
		return nil
	}
	close(l.closed)
	err := l.tcp.Close()
	for conn := range conns {
		_ = conn.Conn.Close()
	}
	l.wg.Wait()
	return err
}

// A kindListener is the listener for connections of one kind.
type kindListener struct {
	*Listener
	conns chan net.Conn
	ended chan struct{} // closed with this kind alone
	once  sync.Once
}

// hand gives a connection to whoever accepts this kind.
func (k *kindListener) hand(conn net.Conn) {
	select {
	case k.conns <- conn:
	case <-k.ended:
		_ = conn.Close()
	case <-k.Listener.closed:
	}
}

// Accept returns the next connection of the kind.
func (k *kindListener) Accept() (net.Conn, error) {
	select {
	case conn := <-k.conns:
		return conn, nil
	case <-k.ended:
	case <-k.Listener.closed:
	}
	return nil, net.ErrClosed
}

// Close refuses connections of this kind from now on.
func (k *kindListener) Close() error {
	k.once.Do(func() { close(k.ended) })
	return nil
}
