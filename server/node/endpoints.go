package node

import (
	"bytes"
	"context"
	"log"
	"log/slog"
	"math"
	"net"
	"net/http"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/tap"

	"github.com/remit-io/remit/server"
	"github.com/remit-io/remit/server/authzen"
	"github.com/remit-io/remit/server/ingress"
	"github.com/remit-io/remit/server/internal/console"
	"github.com/remit-io/remit/server/internal/httpapi"
	"github.com/remit-io/remit/server/internal/local"
	"github.com/remit-io/remit/server/internal/rest"
	"github.com/remit-io/remit/server/internal/scim"
)

const (
	// streamWorkers is how many goroutines are ready for gRPC calls. More calls at a time get
	// goroutines of their own.
	streamWorkers = 256
	// maxStreams limits the calls at a time on one connection, and maxHeaderBytes the headers of
	// each. The node reads both before it knows the caller's key.
	maxStreams     = 100
	maxHeaderBytes = 16 << 10
	// streamWindow is how much of a request arrives before the node reads it. Each waiting call
	// of a caller with a key can take that much memory.
	streamWindow = 64 << 10
	// connectionBytes is roughly the memory of a connection without calls.
	connectionBytes = 32 << 10
	// ownFiles is roughly how many files and connections a node needs for itself, where it may open many.
	ownFiles = 2000
	// maxKeylessCalls is how many calls without a key, such as health watches, one organisation may have beside its own.
	// Each may take as much memory as a connection, mostly for its headers.
	maxKeylessCalls = 1024
	// connectTimeout is how long a new connection may take until it speaks gRPC. A node that
	// closes waits for those that do not.
	connectTimeout = 3 * time.Second
	// maxIdle is how long a client's connection may stay open without a call. Load balancers keep idle connections for up
	// to 66 minutes, and must be the first to close them: a request that meets a closed connection fails.
	maxIdle = 2 * time.Hour
	// After clientSilence the node asks a client whether it is still there, and waits
	// clientTimeout for the answer. Otherwise half a request of a dead client would stay.
	clientSilence, clientTimeout = time.Minute, 20 * time.Second
	// minPing is how often a connection may ask whether the node is still there. Other nodes ask
	// every ten seconds.
	minPing = 5 * time.Second
)

// streamAge is how old a gRPC connection is, a tenth more or less, when streams on it end that would never end by
// themselves. gRPC has told the client by then to open a new connection, where the next stream comes: it does that at the
// greatest age, a tenth more or less, from the moment on when the client speaks gRPC.
func streamAge(maxAge time.Duration) time.Duration {
	if maxAge == 0 {
		return 0
	}
	return maxAge*5/4 + connectTimeout*10/9
}

// newClientServer answers gRPC clients.
func (n *Node) newClientServer(api *server.Server) *grpc.Server {
	var options []grpc.ServerOption
	if n.cfg.TLS != nil {
		options = append(options, grpc.Creds(credentials.NewTLS(n.cfg.TLS.ServerConfig())))
	}
	if len(n.cfg.TrustedProxies) > 0 { // handlers look who calls before any interceptor runs
		options = append(options, grpc.InTapHandle(func(ctx context.Context, call *tap.Info) (context.Context, error) {
			return n.behindProxy(ctx, call.Header.Get("x-forwarded-for")), nil
		}))
	}
	s := grpc.NewServer(append(options,
		grpc.ForceServerCodecV2(server.Codec()),
		//lint:ignore SA1019 What replaces it would count for the whole program, and would not know who calls.
		grpc.RPCDecompressor(server.Packed{}),
		grpc.UnaryInterceptor(api.Interceptor),
		grpc.StreamInterceptor(api.StreamInterceptor),
		grpc.MaxRecvMsgSize(server.MaxRequestBytes),
		// These goroutines keep their grown stacks. A check takes a sixth less of the processor
		// than with a new goroutine for each call.
		grpc.NumStreamWorkers(streamWorkers),
		grpc.MaxConcurrentStreams(maxStreams),
		grpc.StaticStreamWindowSize(streamWindow),
		grpc.StaticConnWindowSize(16*streamWindow),
		grpc.UnknownServiceHandler(server.UnknownMethod),
		grpc.MaxHeaderListSize(maxHeaderBytes),
		grpc.ConnectionTimeout(connectTimeout),
		// An old connection stands until its last call has ended, however long that takes.
		grpc.KeepaliveParams(keepalive.ServerParameters{
			MaxConnectionIdle: maxIdle, MaxConnectionAge: n.cfg.MaxConnectionAge, Time: clientSilence, Timeout: clientTimeout,
		}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: minPing, PermitWithoutStream: true}),
	)...)
	api.RegisterForClients(s)
	server.RegisterReflection(s)
	return s
}

// behindProxy makes the one for whom a trusted proxy calls the caller.
func (n *Node) behindProxy(ctx context.Context, forwardedFor []string) context.Context {
	p, ok := peer.FromContext(ctx)
	if !ok || len(forwardedFor) == 0 {
		return ctx
	}
	origin := *p
	origin.Addr = n.cfg.TrustedProxies.Origin(p.Addr.(ingress.Caller), forwardedFor)
	return peer.NewContext(ctx, &origin)
}

// newNodeServer answers the calls that other nodes pass on.
func newNodeServer(api *server.Server) *grpc.Server {
	s := grpc.NewServer(
		grpc.UnaryInterceptor(api.NodeInterceptor),
		grpc.StreamInterceptor(api.NodeStreamInterceptor),
		grpc.MaxRecvMsgSize(server.MaxRequestBytes),
		grpc.NumStreamWorkers(streamWorkers),
		grpc.ConnectionTimeout(connectTimeout),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: minPing, PermitWithoutStream: true}),
	)
	api.RegisterForNodes(s)
	return s
}

// httpHandler answers clients of REST, AuthZEN and SCIM, reverse proxies, and the console.
func (n *Node) httpHandler(api *server.Server) http.Handler {
	conn := server.NewLocal(api.LocalInterceptor).WithStreams(api.LocalStreamInterceptor)
	api.Register(conn)
	options := httpapi.Options{Admit: api.Admit, Node: n.cluster.ID()}
	calls := authzen.Handler(conn, options, n.cfg.ResourceTemplates, scim.Handler(conn, options, rest.Handler(conn, options)))
	return local.WithCleanup(n.withForwardAuth(conn, options, n.withSessions(console.Handler(calls))))
}

// newHTTPServer answers health checks, and calls once the node has opened.
func (n *Node) newHTTPServer() *http.Server {
	return &http.Server{
		Handler:           n.withHealth(&n.calls),
		MaxHeaderBytes:    maxHeaderBytes,
		ReadHeaderTimeout: 10 * time.Second,
		ReadTimeout:       time.Minute,
		IdleTimeout:       maxIdle,
		ConnState: func(conn net.Conn, state http.ConnState) {
			conn.RemoteAddr().(ingress.Caller).Idle(state == http.StateIdle)
		},

		ConnContext:                  withPeer,
		DisableGeneralOptionsHandler: true,
		ErrorLog:                     log.New(httpLog{n.logger}, "", 0),
	}
}

// withPeer puts the caller of an HTTP connection into its context, where gRPC would.
func withPeer(ctx context.Context, conn net.Conn) context.Context {
	return peer.NewContext(ctx, &peer.Peer{Addr: conn.RemoteAddr()})
}

// connectionLimits are those of the ports for clients together, and those of strangers at each. They depend on how many
// files the process may open, and on the memory of the node. Clients with keys get most of it.
func connectionLimits(files int, memoryLimit uint64) (*ingress.Places, ingress.Limits) {
	memory := math.MaxInt
	if memoryLimit > 0 {
		memory = int(memoryLimit / connectionBytes)
	}
	all := files - min(files*5/16, ownFiles)
	places := &ingress.Places{All: all, Clients: min(all-files/16, memory/4), KeylessCalls: min(maxKeylessCalls, memory/64)}
	return places, ingress.Limits{Strangers: min(files/16, memory/16), Keyless: min(files/32, memory/64)}
}

// httpLog takes the lines of net/http. Those that any caller can cause are for debugging.
type httpLog struct{ logger *slog.Logger }

func (l httpLog) Write(line []byte) (int, error) {
	level := slog.LevelWarn
	if bytes.Contains(line, []byte("TLS handshake error")) {
		level = slog.LevelDebug
	}
	l.logger.Log(context.Background(), level, string(bytes.TrimSpace(line)), "component", "http")
	return len(line), nil
}
