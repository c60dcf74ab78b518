package rpc

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/adminauth"
	"github.com/remit-io/remit/server/internal/codec"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/signin"
)

const (
	// maxUnknownKeys bounds the calls under way with a key that this node does not know,
	// and unknownKeyTimeout how long each waits for news of it.
	maxUnknownKeys    = 64
	unknownKeyTimeout = time.Second
	// longSecret is the length from which on a secret is tried as a token before it is hashed.
	longSecret = 1024
	// messageTimeout is how long the message of a call without a key may take.
	messageTimeout = 5 * time.Second
	// maxPublicName bounds the names that calls without a key ask for: a stream keeps its.
	maxPublicName = 256
)

var errMessageLate = status.Errorf(codes.DeadlineExceeded, "the request message was not received within %s", messageTimeout)

// errTooManyUnknownKeys is why one more such call does not wait.
var errTooManyUnknownKeys = fmt.Errorf("%d requests with keys unknown to this node are already in progress", maxUnknownKeys)

// A Connection is what a call came over. Its listener keeps those without a valid key within
// bounds (server/ingress).
type Connection interface {
	// Known says that a valid key of the organisation was shown.
	Known(organisation [16]byte)
	// Begin begins a call without a valid key, unless too many are under way. end says that
	// it has ended.
	Begin() (end func(), ok bool)
	// Receive waits until the message of such a call may come, or it is too late. done says
	// that it is there.
	Receive(late <-chan time.Time) (done func(), ok bool)
	// Answered says that one was answered.
	Answered()
	// Ends is when streams that never end by themselves should end, so that their clients go on over a new connection;
	// zero if they need not.
	Ends() time.Time
	// AfterClose runs f once the connection is closed, unless stop is called first.
	AfterClose(f func()) (stop func() bool)
}

// unlimited is a connection that has no bounds: within the process, or from another node.
type unlimited struct{}

func (unlimited) Known([16]byte) {}

func (unlimited) Answered() {}

func (unlimited) Ends() time.Time { return time.Time{} }

func (unlimited) AfterClose(func()) (stop func() bool) { return func() bool { return true } }

// Begin lets every call in.
func (unlimited) Begin() (end func(), ok bool) { return func() {}, true }

// Receive lets every message come.
func (unlimited) Receive(<-chan time.Time) (done func(), ok bool) { return func() {}, true }

func ConnectionOf(ctx context.Context) Connection {
	if p, ok := peer.FromContext(ctx); ok {
		if c, ok := p.Addr.(Connection); ok {
			return c
		}
	}
	return unlimited{}
}

// authenticator finds out who calls.
type authenticator struct {
	*States
	*Peers
	People      *People
	UnknownKeys chan struct{}                    // holds one for each call with an unknown key
	Unconfirmed func(context.Context) *fsm.State // see Config
}

// Authenticate finds out who calls. UNAUTHENTICATED ends a client's attempts, so no key is
// called invalid by a state that may be older than the key.
func (cs *authenticator) Authenticate(ctx context.Context) (*Call, error) {
	if shown, err := forwardedPerson(ctx); shown != nil || err != nil {
		return cs.authenticateForwarded(ctx)
	}
	known := func(c *Call) (*Call, error) {
		isFrom(ctx, &c.Caller)
		ConnectionOf(ctx).Known(c.Caller.Organisation.ID)
		return c, cs.requireState(true)
	}
	secret, err := secretOf(ctx)
	state := cs.Store.State()
	if c := cs.People.known(secret, state); c != nil { // first, since the hash of a long token takes longer than a check
		return known(c)
	}
	if err == nil && (len(secret) < longSecret || !cs.People.takes(secret, state)) {
		if c, err := callWithKey(secret, state); err == nil {
			return known(c)
		}
	}
	end, ok := ConnectionOf(ctx).Begin()
	defer end()
	switch why := cmp.Or(cs.requireState(IsLocal(ctx)), cs.stateMismatch()); {
	case why != nil:
		return nil, why
	case err != nil:
		return nil, err
	case !ok:
		return nil, problem.KeylessBusy.With()
	}
	if cs.People.takes(secret, state) {
		c, err := cs.People.verify(ctx, secret, state)
		if err == nil {
			return known(c)
		}
		if rejection, ok := errors.AsType[*signin.Refusal](err); ok && rejection.Unreachable {
			return nil, cs.People.reject(ctx, err)
		}
	}
	// Another node may have created the key a moment ago, or the provider, or the user.
	newest, err := cs.newestForUnknownKey(ctx)
	if err != nil {
		return nil, problem.KeyUnconfirmed.With(strings.TrimSuffix(MessageOf(err), "; retry"))
	}
	c, err := callWithKey(secret, newest)
	if err != nil && cs.People.takes(secret, newest) {
		if c, err = cs.People.verify(ctx, secret, newest); err != nil {
			return nil, cs.People.reject(ctx, err)
		}
	}
	return c, err
}

// hashOf is what keys are looked up by. So the time of a look-up says nothing about the secrets of others.
func hashOf(secret string) [32]byte {
	var space [128]byte // enough for a key, without an allocation
	return sha256.Sum256(append(space[:0], secret...))
}

// authenticateForwarded is Authenticate for a call that another node has forwarded.
func (cs *authenticator) authenticateForwarded(ctx context.Context) (*Call, error) {
	shown, err := forwardedPerson(ctx)
	at := func(state *fsm.State) (*Call, error) { return CallOfPerson(shown, state) }
	if shown == nil && err == nil {
		var secret string
		secret, err = secretOf(ctx)
		at = func(state *fsm.State) (*Call, error) { return callWithKey(secret, state) }
	}
	if err != nil {
		return nil, err
	}
	if c, err := at(cs.Store.State()); err == nil {
		return c, nil
	}
	newest, err := cs.Newest(ctx)
	if err != nil {
		return nil, &AttemptError{NotApplied: true, Cause: err}
	}
	c, err := at(newest)
	if err != nil {
		if why := cs.stateMismatch(); why != nil { // the key may be one that this node lacks
			return nil, &AttemptError{NotApplied: true, Cause: why}
		}
	}
	return c, err
}

// newestForUnknownKey returns a state with all that was acknowledged before. Some
// callers at a time may ask for it, and wait for a while.
func (cs *authenticator) newestForUnknownKey(ctx context.Context) (*fsm.State, error) {
	select {
	case cs.UnknownKeys <- struct{}{}:
		defer func() { <-cs.UnknownKeys }()
	default:
		return nil, errTooManyUnknownKeys
	}
	ctx, cancel := context.WithTimeout(ctx, unknownKeyTimeout)
	defer cancel()
	return cs.Newest(ctx)
}

// admitting registers services whose handlers find out who calls before they read the
// message: callers without a key must not decide how much a node reads. Only a method's own handler
// runs before that; interceptors run after it.
type admitting struct {
	grpc.ServiceRegistrar
	pipeline *Pipeline
}

type admittedKey struct{}

// RegisterService adds a service.
func (a admitting) RegisterService(desc *grpc.ServiceDesc, service any) {
	own := *desc
	own.Methods = slices.Clone(desc.Methods)
	for i, m := range desc.Methods {
		method := "/" + desc.ServiceName + "/" + m.MethodName
		if a.pipeline.Operations.Of(method).Public {
			own.Methods[i].Handler = a.keyless(method, m.Handler)
		} else {
			own.Methods[i].Handler = a.keyed(method, m.Handler)
		}
	}
	a.ServiceRegistrar.RegisterService(&own, service)
}

// keyed reads a message once the caller is known and his organisation has memory for it.
func (a admitting) keyed(method string, handle grpc.MethodHandler) grpc.MethodHandler {
	op := a.pipeline.Operations.Of(method)
	return func(service any, ctx context.Context, decode func(any) error, interceptor grpc.UnaryServerInterceptor) (resp any, err error) {
		ctx, exchange := a.pipeline.Boundary.begin(ctx, method)
		defer exchange.end(&err)
		c, err := a.pipeline.Authenticator.authenticateFor(ctx, op)
		if err != nil {
			return nil, err
		}
		share, err := a.pipeline.Calls.take(ctx, c, MaxRequestBytes)
		if err != nil {
			return nil, err
		}
		defer share.release()
		message, err := handle(service, context.WithValue(ctx, admittedKey{}, c), func(request any) error {
			err := codec.ReceiveAdmitted(decode, request, MaxRequestBytes, func(bytes int) (func(), error) {
				return a.pipeline.admitLarge(ctx, c, op, &share, bytes)
			})
			exchange.began = time.Now() // a client that sends slowly does not make the call slow
			share.shrink(sizeOf(request) + callOverhead)
			return err
		}, interceptor)
		if err != nil {
			return nil, err
		}
		release, err := a.pipeline.Calls.holdResponse(c, message, encoded)
		if release == nil {
			return message, err
		}
		data, err := a.pipeline.encode(ctx, c, message.(proto.Message))
		if err != nil {
			release()
			return nil, err
		}
		stop := ConnectionOf(ctx).AfterClose(release) // gRPC drops unsent responses without freeing their buffers
		return &codec.Held{Data: data, Release: func() { stop(); release() }}, nil
	}
}

// admitLarge waits for the turn in which a large message is decoded. Without one, decoding would take the core that is left for cheap calls.
func (p *Pipeline) admitLarge(ctx context.Context, c *Call, op *Operation, share *memoryShare, bytes int) (done func(), err error) {
	share.shrink(int64(bytes) + callOverhead) // or a few waiting calls would block the key's checks
	c.large = true
	if op.Bulk && bytes >= bulkBytes {
		if err := p.Calls.admitBulk(ctx, c, share); err != nil {
			return nil, err
		}
	}
	return p.Reader.translating(c)(ctx)
}

func (p *Pipeline) encode(ctx context.Context, c *Call, message proto.Message) ([]byte, error) {
	done, err := p.Reader.translating(c)(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	return proto.Marshal(message)
}

// keyless bounds a call without a key.
func (a admitting) keyless(method string, handle grpc.MethodHandler) grpc.MethodHandler {
	return func(service any, ctx context.Context, decode func(any) error, interceptor grpc.UnaryServerInterceptor) (_ any, err error) {
		ctx, exchange := a.pipeline.Boundary.begin(ctx, method)
		defer exchange.end(&err)
		connection := ConnectionOf(ctx)
		end, ok := connection.Begin()
		defer end()
		if !ok {
			return nil, problem.KeylessBusy.With()
		}
		resp, err := handle(service, ctx, func(request any) error {
			return a.pipeline.Boundary.inTime(connection, method, func() error { return codec.Receive(decode, request, codec.FewBytes) })
		}, interceptor)
		if err == nil {
			connection.Answered()
		}
		return resp, err
	}
}

// inTime receives the message of a call without a key. If it does not come, that ends the call, and not its connection: a
// proxy may send the calls of many clients on it.
func (b *boundary) inTime(from Connection, method string, receive func() error) error {
	late := time.NewTimer(messageTimeout)
	defer late.Stop()
	done, ok := from.Receive(late.C)
	if !ok {
		return errMessageLate
	}
	received := make(chan error, 1)
	go func() { // which ends with the call
		defer done()
		var err error
		defer func() { received <- err }()
		defer b.rescue(method, &err)
		err = receive()
	}()
	select {
	case err := <-received:
		return err
	case <-late.C:
		return errMessageLate
	}
}

// A publicStream bounds what a stream without a key may ask.
type publicStream struct {
	grpc.ServerStream
	boundary *boundary
	method   string
	ctx      context.Context
}

// Context ends before that of the connection, if that gets too old.
func (s publicStream) Context() context.Context { return s.ctx }

// errConnectionOld ends a stream on a connection that is to end.
var errConnectionOld = status.Error(codes.Unavailable, "this connection has reached its maximum age: retry on a new connection")

// untilOld runs a stream that never expires, such as a health watch, until its connection is too old.
func untilOld(ctx context.Context, stream func(context.Context) error) error {
	ends := ConnectionOf(ctx).Ends()
	if ends.IsZero() {
		return stream(ctx)
	}
	ctx, cancel := context.WithDeadlineCause(ctx, ends, errConnectionOld)
	defer cancel()
	err := stream(ctx)
	if context.Cause(ctx) == errConnectionOld {
		return errConnectionOld
	}
	return err
}

// RecvMsg receives one message.
func (s publicStream) RecvMsg(m any) error {
	if err := s.boundary.inTime(ConnectionOf(s.Context()), s.method, func() error { return s.ServerStream.RecvMsg(m) }); err != nil {
		return err
	}
	if r, ok := m.(interface{ GetService() string }); ok && len(r.GetService()) > maxPublicName {
		return problem.NameTooLong.With(r.GetService(), len(r.GetService()), maxPublicName)
	}
	return nil
}

// metricsMethod is the name of a call for the metrics, which is not in the API.
const metricsMethod = "metrics"

// RequireOperator fails unless a call for the metrics comes with a cluster key.
func (p *Pipeline) RequireOperator(ctx context.Context) (err error) {
	ctx, e := p.Boundary.begin(ctx, metricsMethod)
	defer e.end(&err)
	c, err := p.Authenticator.Authenticate(ctx)
	if err != nil {
		return err
	}
	c.Method = metricsMethod
	return c.authorization().Reaches(adminauth.InCluster)
}
