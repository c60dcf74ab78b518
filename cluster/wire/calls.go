package wire

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"
)

const (
	// keepaliveTime is how long a connection to a node is silent before the node is
	// asked whether it still lives, and keepaliveTimeout how long its answer may take.
	keepaliveTime    = 10 * time.Second
	keepaliveTimeout = 5 * time.Second
	// maxAnswerBytes is the largest message a node takes from another as an answer.
	maxAnswerBytes = 64 << 20
	// unusedFor is how long a connection to a node that is no member stays without a
	// call; longer than any call takes.
	unusedFor = time.Minute
	// unreachedFor is the same for one that does not reach the node; longer than
	// anybody waits for that.
	unreachedFor = 3 * time.Second
)

// redial is how soon a node that was not reached is tried again: a node that comes
// back must be found well within the time that a write is retried for.
var redial = grpc.ConnectParams{
	Backoff:           backoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: 200 * time.Millisecond},
	MinConnectTimeout: 2 * time.Second,
}

// askTwice lets questions be asked again. A node that went without a word leaves connections that look open, and its
// next process ends them at the first call.
const askTwice = `{"methodConfig": [{
	"name": [
		{"service": "node.v1.NodeService", "method": "Term"},
		{"service": "node.v1.NodeService", "method": "ReadIndex"},
		{"service": "node.v1.NodeService", "method": "Status"},
		{"service": "node.v1.NodeService", "method": "Digest"},
		{"service": "node.v1.NodeService", "method": "Sums"}
	],
	"retryPolicy": {
		"maxAttempts": 2, "initialBackoff": "0.001s", "maxBackoff": "0.001s", "backoffMultiplier": 1,
		"retryableStatusCodes": ["UNAVAILABLE"]
	}
}]}`

// Calls has the connections to other nodes: one for each node and kind, made when it is first
// needed. Connections to members stay, and are redialled while the member is away, so that a
// call finds it as soon as it is back. Others stay while they are used.
type Calls struct {
	dial   func(ctx context.Context, kind Kind, target uuid.UUID) (net.Conn, error)
	redial grpc.ConnectParams

	mu    sync.Mutex
	conns map[nodeKind]*outgoing // nil when closed
}

// outgoing is a connection to another node.
type outgoing struct {
	*grpc.ClientConn
	used time.Time // when it was last asked for
}

type nodeKind struct {
	node uuid.UUID
	kind Kind
}

// NewCalls returns connections that the listener's node opens.
func NewCalls(l *Listener) *Calls {
	params := redial
	params.MinConnectTimeout = l.node.scaled(params.MinConnectTimeout)
	return newCalls(l.Dial, params)
}

func newCalls(dial func(context.Context, Kind, uuid.UUID) (net.Conn, error), redial grpc.ConnectParams) *Calls {
	return &Calls{dial: dial, redial: redial, conns: make(map[nodeKind]*outgoing)}
}

// To returns the connection of a kind to a node; no call reaches the node before
// the handshake.
func (c *Calls) To(id uuid.UUID, kind Kind) grpc.ClientConnInterface {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.conns == nil {
		return failedConn{errors.New("the node is closed")}
	}
	key := nodeKind{id, kind}
	if conn := c.conns[key]; conn != nil {
		conn.used = time.Now()
		return conn.ClientConn
	}
	conn, err := grpc.NewClient("passthrough:///"+id.String(),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return c.dial(ctx, kind, id) }),
		// The listener's connections are encrypted, or not, below gRPC.
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDisableServiceConfig(),
		grpc.WithDefaultServiceConfig(askTwice),
		grpc.WithConnectParams(c.redial),
		grpc.WithIdleTimeout(0),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: keepaliveTime, Timeout: keepaliveTimeout, PermitWithoutStream: true}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxAnswerBytes)),
	)
	if err != nil {
		return failedConn{fmt.Errorf("call node %s: %w", id, err)}
	}
	c.conns[key] = &outgoing{conn, time.Now()}
	return conn
}

// Count is how many connections there are to a node.
func (c *Calls) Count(id uuid.UUID) (count int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key := range c.conns {
		if key.node == id {
			count++
		}
	}
	return count
}

// failedConn is the connection of a node that is closing: every call fails.
type failedConn struct{ err error }

func (c failedConn) Invoke(context.Context, string, any, any, ...grpc.CallOption) error {
	return status.Error(codes.Unavailable, c.err.Error())
}

// Reason returns what went wrong with a call to another node, for people. It leaves out what
// gRPC says around a failed connection.
func Reason(err error) string {
	message := status.Convert(err).Message()
	_, quoted, ok := strings.Cut(message, "connection error: desc = ")
	if !ok {
		return message
	}
	reason, err := strconv.Unquote(quoted)
	if err != nil {
		return message
	}
	return strings.TrimPrefix(reason, "transport: Error while dialing: ")
}

// ServerOptions are for a gRPC server that other nodes call over such connections.
func ServerOptions() []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: keepaliveTime / 2, PermitWithoutStream: true}),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: keepaliveTime, Timeout: keepaliveTimeout}),
		grpc.ConnectionTimeout(handshakeTimeout),
	}
}

// Prune closes connections to nodes that are no members, if nobody has used them for a while.
// Nodes are called before they become members, and a node that leaves reports until its end. A
// connection that does not reach its node would be redialled for ever.
func (c *Calls) Prune(members []uuid.UUID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, conn := range c.conns {
		if slices.Contains(members, key.node) {
			continue
		}
		keep := unusedFor
		if conn.GetState() != connectivity.Ready {
			keep = unreachedFor
		}
		if time.Since(conn.used) >= keep {
			_ = conn.Close()
			delete(c.conns, key)
		}
	}
}

func (c *Calls) Close() {
	c.mu.Lock()
	conns := c.conns
	c.conns = nil
	c.mu.Unlock()
	for _, conn := range conns {
		_ = conn.Close()
	}
}

func (c failedConn) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, status.Error(codes.Unavailable, c.err.Error())
}
