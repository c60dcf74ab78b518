package rpc

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"maps"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	nodev1 "github.com/remit-io/remit/proto/node/v1"
	"github.com/remit-io/remit/proto/registry"
	"github.com/remit-io/remit/server/internal/adminauth"
	"github.com/remit-io/remit/server/internal/mux"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/seed"
)

// Metadata that nodes say to each other. It is honoured on connections between
// nodes alone; elsewhere it is not even read.
const (
	metadataForwarded = "remit-forwarded" // the call was forwarded: do not forward it again
	metadataPeer      = "remit-peer"      // the caller's address, as the first node saw it
	metadataSeed      = "remit-seed"      // what the call draws from
	metadataResolved  = "remit-resolved"  // the wildcards of a perms key are resolved; without it, a leader of the previous release does that again
	metadataOutcome   = "remit-outcome"   // trailer of each response: what became of the call
)

// What the leader says of a call that was forwarded to it. Where it says nothing,
// the response is not its own but the connection's.
const (
	outcomeAnswered   = "answered"
	outcomeRefused    = "refused" // by the state, as it is now: nothing of it is in the log
	outcomeNotApplied = "not-applied"
	outcomeUnknown    = "unknown"
	outcomeExhausted  = "exhausted"
)

// maxForwardedResponse bounds what another node answers, in bytes.
const maxForwardedResponse = mux.MaxAnswerBytes

// forward forwards a call to the leader, with the credential it came with.
func (p *Pipeline) forward(ctx context.Context, conn grpc.ClientConnInterface, c *Call) (response, error) {
	reply, err := NewReply(c.Method)
	if err != nil {
		return response{call: c}, err
	}
	// Nothing of the caller's own metadata goes on, but what is named here.
	md := metadata.Join(whoCalls(ctx, c), metadata.Pairs(
		metadataForwarded, "1",
		metadataPeer, c.Origin.Peer,
		metadataSeed, hex.EncodeToString(c.Origin.Seed[:]),
		MetadataRequestID, hex.EncodeToString(c.Origin.Request[:]),
	))
	if c.PermsKey {
		md.Set(metadataResolved, "1")
	}
	if p.Boundary.tracer != nil {
		p.Boundary.tracer.Carry(ctx, md)
	}
	var (
		header, trailer metadata.MD
		reached         peer.Peer
	)
	if c.Op.Runs == AsWrite && c.reserved == nil && !c.Op.Weight(c.Request).IsLarge {
		conn = p.Relay.Over(conn)
	}
	err = conn.Invoke(metadata.NewOutgoingContext(ctx, md), c.Method, c.Request, reply,
		grpc.Header(&header), grpc.Trailer(&trailer), grpc.Peer(&reached), grpc.MaxCallRecvMsgSize(maxForwardedResponse))
	a := response{call: c, header: responseHeader(header)}
	outcome := ""
	if said := trailer.Get(metadataOutcome); len(said) == 1 {
		outcome = said[0]
	}
	switch {
	case err == nil:
		a.resp = reply
		return a, nil
	case outcome == outcomeAnswered:
		c.settled = true
		return a, err
	case outcome == outcomeRefused:
		return a, err
	case outcome == "" && status.Code(err) == codes.Unimplemented:
		return a, problem.LeaderOlder.With(c.Method)
	case outcome == outcomeExhausted:
		return a, &AttemptError{NotApplied: true, exhausted: true, Cause: err}
	case outcome == outcomeNotApplied, outcome == "" && reached.Addr == nil: // no connection was there to send it over
		return a, &AttemptError{NotApplied: true, Cause: err}
	default:
		return a, &AttemptError{Cause: err}
	}
}

// responseHeader is what the caller is told of another node's header; nil if there
// is nothing.
func responseHeader(header metadata.MD) metadata.MD {
	maps.DeleteFunc(header, func(name string, _ []string) bool {
		return name != metadataNode && name != metadataToken && name != metadataRevision
	})
	if len(header) == 0 {
		return nil
	}
	return header
}

// NewReply returns an empty message of the kind that the method answers.
func NewReply(method string) (proto.Message, error) {
	name := protoreflect.FullName(strings.ReplaceAll(strings.TrimPrefix(method, "/"), "/", "."))
	found, err := registry.Files.FindDescriptorByName(name)
	if err != nil {
		return nil, err
	}
	kind, err := registry.Types.FindMessageByName(found.(protoreflect.MethodDescriptor).Output().FullName())
	if err != nil {
		return nil, err
	}
	return kind.New().Interface(), nil
}

// requireMember returns an error if the call comes from a node that is no member, such as
// one that was removed.
func (p *Pipeline) requireMember(ctx context.Context, method string) error {
	if p.Peers.Cluster == nil || p.Operations.Of(method).FromNonMembers {
		return nil
	}
	return p.Peers.Cluster.RequireMember(ctx)
}

// NodeStreamInterceptor is StreamInterceptor for connections between nodes.
func (p *Pipeline) NodeStreamInterceptor(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	if err := p.requireMember(stream.Context(), info.FullMethod); err != nil {
		return StatusOf(err)
	}
	if info.FullMethod == nodev1.RelayService_Relay_FullMethodName { // each of its calls is authorized by itself
		return handler(srv, stream)
	}
	return p.StreamInterceptor(srv, stream, info, handler)
}

// NodeInterceptor is Interceptor for connections between nodes. A call that
// another node has forwarded is authenticated and authorized as if it came here
// first, and it is not forwarded again: if this node does not lead, the response says
// that the call certainly did nothing. What another node asks of its own accord
// goes the way of every call.
func (p *Pipeline) NodeInterceptor(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (_ any, err error) {
	ctx, exchange := p.Boundary.begin(ctx, info.FullMethod)
	defer exchange.end(&err)
	exchange.forwarded = true
	if err := p.requireMember(ctx, info.FullMethod); err != nil {
		_ = grpc.SetTrailer(ctx, metadata.Pairs(metadataOutcome, outcomeNotApplied)) // fails where no call came in
		return nil, err
	}
	if len(metadata.ValueFromIncomingContext(ctx, metadataForwarded)) == 0 {
		return p.Interceptor(ctx, req, info, handler)
	}
	a, err := p.serveForwarded(ctx, req, info, handler)
	outcome := outcomeAnswered
	if err != nil && !a.settled() {
		outcome = outcomeRefused
	}
	if u, ok := errors.AsType[*AttemptError](err); ok {
		outcome = outcomeUnknown
		switch {
		case u.exhausted:
			outcome = outcomeExhausted
		case u.NotApplied:
			outcome = outcomeNotApplied
		}
	}
	if headerErr := errors.Join(grpc.SetHeader(ctx, p.headerOf(a)), grpc.SetTrailer(ctx, metadata.Pairs(metadataOutcome, outcome))); err == nil && headerErr != nil {
		err = cmp.Or(ctx.Err(), headerErr) // headers cannot be set if the caller has gone
	}
	return a.resp, err
}

func (p *Pipeline) serveForwarded(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (_ response, err error) {
	op := p.Operations.Of(info.FullMethod)
	if op.Runs == AnyNode {
		return response{}, adminauth.NotAllowed.With(info.FullMethod)
	}
	o, err := forwardedOrigin(ctx)
	if err != nil {
		return response{}, err
	}
	_, self, err := p.States.Log.Leader(ctx)
	if err != nil {
		return response{}, &AttemptError{NotApplied: true, Cause: err}
	}
	if !self {
		return response{}, NotApplied("node %s is no longer the leader", p.Peers.self)
	}
	if err := p.checkLevelFor(op); err != nil { // the first node retries, because this one is about to raise the level or to step down
		return response{}, &AttemptError{NotApplied: true, Cause: err}
	}
	c, err := p.Authenticator.authenticateForwarded(ctx)
	if err != nil {
		return response{}, err
	}
	c.Method, c.Op, c.Request, c.Origin = info.FullMethod, op, req, o
	if err := c.nameOrganisation(ctx); err != nil {
		return response{}, err
	}
	return p.decide(ctx, c, handler)
}

// forwardedOrigin reads what the first node fixed.
func forwardedOrigin(ctx context.Context) (*origin, error) {
	request, err := requestID(ctx)
	if err != nil {
		return nil, err
	}
	text, err := single(ctx, metadataSeed)
	if err != nil {
		return nil, err
	}
	drawn, err := hex.DecodeString(text)
	if err != nil || len(drawn) != len(seed.Seed{}) {
		return nil, problem.HeaderMalformed.With(metadataSeed)
	}
	from, err := single(ctx, metadataPeer)
	return &origin{request, seed.Seed(drawn), from}, err
}
