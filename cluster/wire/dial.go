package wire

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"time"

	"github.com/google/uuid"
)

// errPlaintext is why a connection to another machine is not opened.
var errPlaintext = errors.New("the node is on another machine, and the connection would be unencrypted: " +
	"give every node a certificate (--tls-cert, --tls-key, --tls-ca), or allow this with --insecure")

// Dial opens a connection of a kind to a node.
func (l *Listener) Dial(ctx context.Context, kind Kind, target uuid.UUID) (net.Conn, error) {
	return l.open(ctx, kind, target, l.node.scaled(maxUnacknowledged))
}

// DialSlow is dial for what a node may take half a minute to read, such as a snapshot that
// it writes to a slow disk.
func (l *Listener) DialSlow(ctx context.Context, kind Kind, target uuid.UUID) (net.Conn, error) {
	return l.open(ctx, kind, target, maxUnacknowledgedSlow)
}

func (l *Listener) open(ctx context.Context, kind Kind, target uuid.UUID, silence time.Duration) (net.Conn, error) {
	cluster := l.node.Cluster()
	if cluster == nil {
		return nil, fmt.Errorf("call node %s: this node belongs to no cluster yet", target)
	}
	address, err := l.node.Address(target)
	if err != nil {
		return nil, fmt.Errorf("call node %s: %w", target, err)
	}
	conn, err := l.connect(ctx, address, silence)
	if err != nil {
		return nil, fmt.Errorf("call node %s: %w", target, err)
	}
	tracked, err := l.track(conn)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, l.node.scaled(handshakeTimeout))
	defer cancel()
	open, err := l.greet(ctx, tracked, hello{kind: kind, cluster: *cluster, epoch: l.node.Epoch(), caller: l.node.Self, target: target})
	if err != nil {
		_ = tracked.Close()
		return nil, fmt.Errorf("call node %s at %s: %w", target, address, err)
	}
	return open, nil
}

// connect opens a connection to the first address of a host that answers. To look up its
// name may take longer than each of them may.
func (l *Listener) connect(ctx context.Context, address string, silence time.Duration) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	ips, err := net.DefaultResolver.LookupIPAddr(ctx, host)
	if err != nil {
		return nil, err
	}
	var conn net.Conn
	for _, ip := range ips {
		if conn, err = l.dial(ctx, net.JoinHostPort(ip.String(), port), silence); err == nil {
			return conn, nil
		}
	}
	return nil, err
}

// dial opens a connection to an IP address and port.
func (l *Listener) dial(ctx context.Context, address string, silence time.Duration) (net.Conn, error) {
	if network := l.node.Network; network != nil {
		if err := l.allow(address); err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, l.node.scaled(connectTimeout))
		defer cancel()
		return network.Dial(ctx, address, silence)
	}
	dialer := net.Dialer{Timeout: l.node.scaled(connectTimeout), Control: func(_, address string, conn syscall.RawConn) error {
		if err := l.allow(address); err != nil {
			return err
		}
		return limitUnacknowledged(conn, silence)
	}}
	return dialer.DialContext(ctx, "tcp", address)
}

// allow refuses to open a connection that would leave the machine unencrypted.
func (l *Listener) allow(address string) error {
	if l.node.TLS != nil || l.node.Insecure || IsLoopback(address) {
		return nil
	}
	return errPlaintext
}

// IsLoopback reports whether an IP address and port are this machine's own.
func IsLoopback(address string) bool {
	at, err := netip.ParseAddrPort(address)
	return err == nil && at.Addr().Unmap().IsLoopback()
}

// greet runs the handshake of the node that calls. The connection that it returns is encrypted
// if the node has TLS. The context must have a deadline.
func (l *Listener) greet(ctx context.Context, conn net.Conn, h hello) (net.Conn, error) {
	deadline, _ := ctx.Deadline()
	if err := conn.SetDeadline(deadline); err != nil {
		return nil, err
	}
	if l.node.TLS != nil {
		certificates, err := l.node.TLS.current()
		if err != nil {
			return nil, err
		}
		encrypted := tls.Client(conn, certificates.calling(h.target))
		if err := encrypted.HandshakeContext(ctx); err != nil {
			var plain tls.RecordHeaderError
			if errors.As(err, &plain) && string(plain.RecordHeader[:len(handshakeMagic)]) == handshakeMagic {
				return nil, fmt.Errorf("the node rejected the connection: %w", withoutTLS)
			}
			return nil, fmt.Errorf("TLS: %w", brokenOff(err))
		}
		conn = encrypted
	}
	if err := h.write(conn); err != nil {
		return nil, err
	}
	v, err := readReply(conn)
	// The called node judges the caller's certificate after the caller's part of the handshake.
	var op *net.OpError
	if errors.As(err, &op) && op.Op == "remote error" {
		return nil, fmt.Errorf("the node rejected this node's certificate: %w", op)
	}
	if err != nil {
		return nil, err
	}
	if v != accepted {
		return nil, fmt.Errorf("the node rejected the connection: %w", v)
	}
	return conn, conn.SetDeadline(time.Time{})
}
