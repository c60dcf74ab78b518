package server

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"

	"github.com/remit-io/remit/fsm"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
	"github.com/remit-io/remit/server/internal/api/cluster"
	"github.com/remit-io/remit/server/internal/codec"
	"github.com/remit-io/remit/server/internal/leader"
	"github.com/remit-io/remit/server/internal/local"
	"github.com/remit-io/remit/server/internal/rpc"
)

type (
	// A Config is what a server stands on. Log, Store and Logger are required.
	Config = rpc.Config
	// A Log replicates commands.
	Log = rpc.Log
	// A Store holds the states that commands lead to.
	Store = rpc.Store
	// A Cluster is the nodes around this one.
	Cluster = rpc.Cluster
	// An Observer hears of all calls.
	Observer = rpc.Observer
	// A Tracer makes a span of each call.
	Tracer = rpc.Tracer
	// An EndedCall is what an Observer hears.
	EndedCall = rpc.EndedCall
	// A Decision is the result of one check in a call.
	Decision = rpc.Decision
	// A Local calls the handlers within the process.
	Local = local.Local
	// A LocalStream is the client's side of a stream of a Local.
	LocalStream = local.LocalStream
	// Packed is a gzip decompressor that leaves the work to the Codec, which bounds it.
	Packed = codec.Packed
)

const (
	// MaxRequestBytes limits the message of a call.
	MaxRequestBytes = rpc.MaxRequestBytes
	// DefaultStalenessBound is how old the state of a default read may be.
	DefaultStalenessBound = rpc.DefaultStalenessBound
	// RestoreIdle is how long a restore may stand still before the leader aborts it.
	RestoreIdle = leader.RestoreIdle
)

// NewLocal returns a Local whose calls go through an interceptor.
func NewLocal(interceptor grpc.UnaryServerInterceptor) *Local { return local.NewLocal(interceptor) }

// Codec reads and writes the messages of clients.
func Codec() encoding.CodecV2 { return codec.Codec() }

// UnknownMethod answers calls of methods that do not exist.
func UnknownMethod(srv any, stream grpc.ServerStream) error { return rpc.UnknownMethod(srv, stream) }

// IsLocal reports whether the caller is on this machine.
func IsLocal(ctx context.Context) bool { return rpc.IsLocal(ctx) }

// RequesterOf describes the call that a context belongs to, for the history. It returns nil outside of an authenticated call.
func RequesterOf(ctx context.Context) *nodev1.Requester { return rpc.RequesterOf(ctx) }

// AskWithKey asks with a cluster key to be added to a cluster, for a node that joins by itself.
func AskWithKey(key string, tell func(step string)) cluster.AddFunc {
	return cluster.AskWithKey(key, tell)
}

// DescribeLifted returns the restrictions that a restore from one state to another lifts.
func DescribeLifted(before, after *fsm.State) *clusterv1.LiftedRestrictions {
	return cluster.DescribeLifted(before, after)
}

// RequireOperator fails unless a call for the metrics comes with a cluster key.
func (s *Server) RequireOperator(ctx context.Context) error {
	return s.pipeline.RequireOperator(ctx)
}

// NodeStreamInterceptor is StreamInterceptor for connections between nodes.
func (s *Server) NodeStreamInterceptor(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	return s.pipeline.NodeStreamInterceptor(srv, stream, info, handler)
}

// NodeInterceptor is Interceptor for connections between nodes. A call that
// another node has forwarded is authenticated and authorized as if it came here
// first, and it is not forwarded again: if this node does not lead, the response says
// that the call certainly did nothing. What another node asks of its own accord
// goes the way of every call.
func (s *Server) NodeInterceptor(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	return s.pipeline.NodeInterceptor(ctx, req, info, handler)
}

// Interceptor stands before every handler: it authenticates the caller, and
// authorizes the call at the one point where that happens. What the leader has to
// do is forwarded to it.
func (s *Server) Interceptor(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	return s.pipeline.Interceptor(ctx, req, info, handler)
}

// LocalInterceptor is Interceptor for a Local: it says as metadata what state and
// node the response came from, for translators to protocols with headers. gRPC
// clients read the response's token.
func (s *Server) LocalInterceptor(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	return s.pipeline.LocalInterceptor(ctx, req, info, handler)
}

// StreamInterceptor is Interceptor for streams, which the node that is asked
// answers itself.
func (s *Server) StreamInterceptor(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	return s.pipeline.StreamInterceptor(srv, stream, info, handler)
}

// LocalStreamInterceptor is to StreamInterceptor what LocalInterceptor is to Interceptor.
func (s *Server) LocalStreamInterceptor(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	return s.pipeline.LocalStreamInterceptor(srv, stream, info, handler)
}

// Admit authenticates an in-process call and reserves memory for its body, before the body
// is read. The memory is held until the request's context is done. It returns how
// the call waits for its turn to have a large message translated.
func (s *Server) Admit(request context.Context, bytes int64) (turn func(ctx context.Context) (done func(), err error), err error) {
	return s.pipeline.Admit(request, bytes)
}
