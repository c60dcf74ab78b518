package rpc

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/grpc"

	"github.com/remit-io/remit/server/internal/adminauth"
	"github.com/remit-io/remit/server/internal/codec"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/wait"
)

// An authorizedStream is a call whose requests come after the interceptor, so each is
// authorized as it comes.
type authorizedStream struct {
	grpc.ServerStream
	pipeline *Pipeline
	call     *Call
	ctx      context.Context
	memory   memoryShare // of its request
	end      func()
	isMany   bool // it is a call with many requests
	begun    bool // the first of them has come
}

// maxQuiet is how long a call with many requests waits for the next one.
const maxQuiet = time.Minute

// maxReflections bounds the reflection streams at a time: each may wait for a request,
// or for its responses to be read, as long as it likes.
const maxReflections = 16

// authorized is StreamInterceptor for a method that needs a key.
func (p *Pipeline) authorized(ctx context.Context, stream grpc.ServerStream, info *grpc.StreamServerInfo) (*authorizedStream, error) {
	op := p.Operations.Of(info.FullMethod)
	if err := p.Peers.requireSoundState(op); err != nil {
		return nil, err
	}
	c, err := p.Authenticator.authenticateFor(ctx, op)
	if err != nil {
		return nil, err
	}
	c.Method, c.Op = info.FullMethod, op
	if err := p.checkLevelFor(op); err != nil {
		return nil, err
	}
	if err := cmp.Or(c.nameOrganisation(ctx), c.checkHold(ctx)); err != nil {
		return nil, err
	}
	authorized := &authorizedStream{ServerStream: stream, pipeline: p, call: c, ctx: WithCall(ctx, c)}
	if adminauth.Method(c.Method) == adminauth.Reflection {
		select {
		case p.Reflections <- struct{}{}:
			authorized.end = func() { <-p.Reflections }
			return authorized, nil
		default:
			return nil, problem.ReflectionBusy.With(maxReflections)
		}
	}
	// A handler that receives many requests may do something before the first, unless it makes other calls of them.
	if op == undeclared || info.IsClientStream && op.Runs != InParts {
		return nil, adminauth.NotAllowed.With(c.Method)
	}
	if authorized.isMany = info.IsClientStream; authorized.isMany {
		authorized.end, err = p.Calls.importing(c)
		return authorized, err
	}
	authorized.memory, err = p.Calls.take(ctx, c, MaxRequestBytes)
	authorized.end = authorized.memory.release
	return authorized, err
}

// Context carries the call.
func (s *authorizedStream) Context() context.Context { return s.ctx }

// RecvMsg receives a request, or an error that says why the caller may not make it.
func (s *authorizedStream) RecvMsg(m any) error {
	if s.isMany {
		return s.receiveNext(m)
	}
	if err := s.ServerStream.RecvMsg(m); err != nil {
		return err
	}
	s.memory.shrink(sizeOf(m) + callOverhead)
	return s.authorize(m, true)
}

// receiveNext receives one of many requests, each of which is authorized by the caller's current admin permissions.
func (s *authorizedStream) receiveNext(m any) error {
	receive := func() error { return codec.Receive(s.ServerStream.RecvMsg, m, MaxRequestBytes) } // which ends with the call
	if err := wait.Within(maxQuiet, problem.ImportQuiet.With, receive); err != nil {
		return err
	}
	now, err := s.call.At(s.pipeline.States.Store.State())
	if err != nil {
		return err
	}
	*s.call = *now // which lasts: it must not keep the state that it began with
	isFirst := !s.begun
	s.begun = true
	return s.authorize(m, isFirst)
}

// authorize says whether the caller may make a request, which may count as a call.
func (s *authorizedStream) authorize(m any, counts bool) error {
	s.call.Request = m
	s.call.nameProject()
	if counts {
		if err := s.pipeline.rates.take(s.ctx, s.call); err != nil {
			return err
		}
	}
	requires, err := s.call.Authorize()
	s.call.Requires = requires
	return err
}
