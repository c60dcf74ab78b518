package rpc

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/remit-io/remit/server/internal/adminauth"
	"github.com/remit-io/remit/server/internal/local"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/tokens"
)

// An response is what a call came to, and where.
type response struct {
	resp   any
	call   *Call       // as it was authorized on this node; nil if it was not
	header metadata.MD // of the leader's response, if that is whose it is
}

// settled reports whether what the call came to stands in the log.
func (a response) settled() bool { return a.call != nil && a.call.settled }

// serve takes a call through the pipeline:
//
//	authenticate  who calls                     authenticator.Authenticate
//	limit         its rate, memory and work     rates.take, callMemory.take, Reader.Work
//	choose        the state that it sees        States.Choose; for a write, the newest of the leader
//	authorize     whether the caller may do it  adminauth.Call.Authorize
//	run           the handler                   the service of the method
//	write         what it changes               Writer.Write
//	respond       with the token of the state   headerOf
//
// lead takes a write to the leader, where decide makes the steps from choose on.
func (p *Pipeline) serve(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (response, error) {
	op := p.Operations.Of(info.FullMethod)
	if op.Public {
		resp, err := handler(ctx, req)
		return response{resp: resp}, err
	}
	c, err := p.authenticate(ctx, info.FullMethod, op, req)
	if err != nil {
		return response{}, err
	}
	if err := cmp.Or(p.rates.take(ctx, c), c.nameOrigin(ctx)); err != nil {
		return response{call: c}, err
	}
	switch {
	case op == undeclared:
		return response{call: c}, adminauth.NotAllowed.With(c.Method)
	case c.isUnconfirmed:
		resp, err := p.run(ctx, c, handler)
		return response{resp: resp}, err // without a revision token, because that revision may never be committed
	case op.Runs != AnyNode:
		a, err := p.lead(ctx, c, handler)
		if err == nil && op.Finish != nil {
			err = op.Finish(ctx, c, a.resp)
		} else if written, hasToken := a.resp.(interface{ GetToken() string }); err == nil && hasToken {
			err = p.everywhere(ctx, c, written.GetToken())
		} else if token := committedToken(err); token != "" {
			err = cmp.Or(p.everywhere(ctx, c, token), err)
		}
		return a, err
	}
	state, consistency, err := p.States.Choose(ctx, req)
	if err != nil {
		return response{call: c}, err
	}
	// The state first and then the caller's authority at it: an admin permission that was given
	// before counts, and one that was revoked does not.
	if c, err = c.At(state); err != nil {
		return response{}, err
	}
	c.Consistency = consistency
	resp, err := p.run(ctx, c, handler)
	if elsewhere, ok := errors.AsType[*keptElsewhere](err); ok {
		return p.askKeeper(ctx, c, elsewhere.node)
	}
	return response{resp: resp, call: c}, err
}

// authenticate finds out who calls, unless that is known since before the message was read.
func (p *Pipeline) authenticate(ctx context.Context, method string, op *Operation, req any) (*Call, error) {
	if err := p.Peers.requireSoundState(op); err != nil {
		return nil, err
	}
	c, admitted := ctx.Value(admittedKey{}).(*Call)
	if !admitted {
		var err error
		if c, err = p.Authenticator.authenticateFor(ctx, op); err != nil {
			return nil, err
		}
	}
	c.Method, c.Op, c.Request = method, op, req
	if err := p.checkLevelFor(op); err != nil {
		return nil, err
	}
	if err := c.nameOrganisation(ctx); err != nil {
		return nil, err
	}
	c.nameProject()
	return c, cmp.Or(c.readWildcards(ctx), c.namePrincipals())
}

// run runs the call's handler, if the caller may make the call.
func (p *Pipeline) run(ctx context.Context, c *Call, handler grpc.UnaryHandler) (resp any, err error) {
	defer p.Boundary.rescue(c.Method, &err)
	if err := p.Peers.requireSoundState(c.Op); err != nil { // since the call came, or another node forwarded it
		return nil, err
	}
	if err := c.checkHold(ctx); err != nil {
		return nil, err
	}
	if c.Requires, err = p.authorize(ctx, c); err != nil {
		return nil, err
	}
	if err := c.resolveProject(); err != nil {
		return nil, err
	}
	if err := c.checkLagBound(ctx); err != nil {
		return nil, err
	}
	if c.Op.Needs == ProjectWork {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		c.work = p.Reader.Work(ctx, c)
		defer c.work.Done()
		c.project = c.project.WithBudget(c.work.Budget)
	}
	return handler(WithCall(ctx, c), c.Request)
}

// Interceptor stands before every handler: it authenticates the caller, and
// authorizes the call at the one point where that happens. What the leader has to
// do is forwarded to it.
func (p *Pipeline) Interceptor(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	a, err := p.serve(ctx, req, info, handler)
	return a.resp, err
}

// LocalInterceptor is Interceptor for a Local: it says as metadata what state and
// node the response came from, for translators to protocols with headers. gRPC
// clients read the response's token.
func (p *Pipeline) LocalInterceptor(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (_ any, err error) {
	ctx, exchange := p.Boundary.begin(ctx, info.FullMethod)
	defer exchange.end(&err)
	a, err := p.serve(ctx, req, info, handler)
	if headerErr := grpc.SetHeader(ctx, p.headerOf(a)); err == nil {
		err = headerErr
	}
	if err == nil && a.call != nil {
		var release func()
		if release, err = p.Calls.holdResponse(a.call, a.resp, translated); release != nil {
			context.AfterFunc(ctx, release)
		}
	}
	return a.resp, err
}

// StreamInterceptor is Interceptor for streams, which the node that is asked
// answers itself.
func (p *Pipeline) StreamInterceptor(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) (err error) {
	ctx, exchange := p.Boundary.begin(stream.Context(), info.FullMethod)
	defer exchange.end(&err)
	if op := p.Operations.Of(info.FullMethod); op.Public || op.PublicAlone && p.Peers.Cluster != nil && !p.Peers.Cluster.HasState() {
		end, ok := ConnectionOf(ctx).Begin()
		defer end()
		if !ok {
			return problem.KeylessBusy.With()
		}
		return untilOld(ctx, func(ctx context.Context) error {
			return handler(srv, publicStream{stream, p.Boundary, info.FullMethod, ctx})
		})
	}
	if srv == nil { // nothing is registered by this name, which is told those with a key
		if _, err := p.Authenticator.Authenticate(ctx); err != nil {
			return err
		}
		return handler(srv, stream)
	}
	authorized, err := p.authorized(ctx, stream, info)
	if err != nil {
		return err
	}
	defer authorized.end()
	return p.Peers.explainLostQuorum(ctx, authorized.call, authorized.call.Op, handler(srv, authorized))
}

// LocalStreamInterceptor is to StreamInterceptor what LocalInterceptor is to Interceptor.
func (p *Pipeline) LocalStreamInterceptor(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	err := p.StreamInterceptor(srv, namingStream{stream, p}, info, handler)
	if err != nil {
		_ = stream.SetHeader(p.headerOf(response{})) // a Local takes it
	}
	return err
}

// A namingStream says as metadata where its response comes from.
type namingStream struct {
	grpc.ServerStream
	pipeline *Pipeline
}

// SendMsg sends the response.
func (s namingStream) SendMsg(m any) error {
	if err := s.SetHeader(s.pipeline.headerOf(response{resp: m})); err != nil {
		return err
	}
	return s.ServerStream.SendMsg(m)
}

// UnknownMethod answers calls of methods that there are not.
func UnknownMethod(_ any, stream grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(stream)
	return problem.MethodNotFound.With(method)
}

// A tokenHeader is the header of all responses with one revision token.
type tokenHeader struct {
	token string
	md    metadata.MD
}

// headerOf describes what is known of where a response came from. Calls share the result, so nobody may change it.
func (p *Pipeline) headerOf(a response) metadata.MD {
	if a.header != nil {
		return a.header
	}
	text := ""
	if r, ok := a.resp.(interface{ GetToken() string }); ok {
		text = r.GetToken()
	}
	if text == "" && a.call != nil {
		if text = a.call.token; text == "" {
			text = p.States.TokenOf(a.call.State)
		}
	}
	if last := p.lastHeader.Load(); last != nil && last.token == text {
		return last.md
	}
	md := metadata.MD{}
	if p.Peers.self != "" {
		md.Set(metadataNode, p.Peers.self)
	}
	if t, ok := tokens.Parse(text); ok {
		md.Set(metadataToken, text)
		md.Set(metadataRevision, strconv.FormatUint(t.Revision, 10))
	}
	p.lastHeader.Store(&tokenHeader{text, md})
	return md
}

// Admit authenticates an in-process call and reserves memory for its body, before the body
// is read. The memory is held until the request is over. It returns how
// the call waits for its turn to have a large message translated.
func (p *Pipeline) Admit(request context.Context, bytes int64) (turn func(ctx context.Context) (done func(), err error), err error) {
	ctx, began := local.Incoming(request), time.Now()
	var share memoryShare
	c, err := p.Authenticator.Authenticate(ctx)
	if err == nil {
		share, err = p.Calls.take(ctx, c, bytes)
	}
	if err != nil { // else its call begins when the message is there
		_, exchange := p.Boundary.begin(ctx, "")
		if exchange.began = began; c != nil {
			exchange.caller = &c.Caller
		}
		exchange.end(&err)
		return nil, err
	}
	// The call is authenticated again when its body is there. Keeping c would let a slow client pin a state.
	local.AfterRequest(request, share.release)
	return p.Reader.translating(c), nil
}
