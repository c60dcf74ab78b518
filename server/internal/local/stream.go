package local

import (
	"context"
	"io"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/server/internal/codec"
	"github.com/remit-io/remit/server/internal/problem"
)

// NewStream begins a call that has many requests and one response. Other streams are for clients of gRPC. Of the options it knows
// grpc.Header.
func (l *Local) NewStream(ctx context.Context, _ *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	m, ok := l.streams[method]
	if !ok {
		return nil, problem.MethodNotFound.With(method)
	}
	s := &LocalStream{CallStream: CallStream{method: method}, ctx: ctx, opts: opts, requests: make(chan proto.Message), closed: make(chan struct{}), ended: make(chan struct{})}
	handling, cancel := context.WithCancel(Incoming(ctx))
	go func() {
		defer close(s.ended)
		defer cancel()
		s.err = l.streamInterceptor(m.service, &localHandling{s, handling}, &grpc.StreamServerInfo{FullMethod: method, IsClientStream: true}, m.handler)
	}()
	return s, nil
}

// A LocalStream is a call with many requests and one response, as its caller has it.
type LocalStream struct {
	CallStream
	ctx      context.Context
	opts     []grpc.CallOption
	requests chan proto.Message
	closing  sync.Once
	why      error         // why no more requests come; io.EOF if those were all
	closed   chan struct{} // closed once that is known
	response proto.Message
	err      error
	ended    chan struct{} // closed once there are a response and an error
}

// SendMsg hands a request over. The handler may keep it.
func (s *LocalStream) SendMsg(m any) error {
	select {
	case s.requests <- m.(proto.Message):
		return nil
	case <-s.ended:
		return io.EOF // as gRPC does it: the error comes with the response
	}
}

// CloseSend says that those were all requests.
func (s *LocalStream) CloseSend() error { return s.CloseWithError(io.EOF) }

// CloseWithError makes the handler receive an error in place of the next request. So it can say how far it came.
func (s *LocalStream) CloseWithError(err error) error {
	s.closing.Do(func() {
		s.why = err
		close(s.closed)
	})
	return nil
}

// RecvMsg waits for the response.
func (s *LocalStream) RecvMsg(m any) error {
	<-s.ended
	for _, o := range s.opts {
		if o, ok := o.(grpc.HeaderCallOption); ok {
			*o.HeaderAddr = s.header
		}
	}
	if s.err != nil {
		return s.err
	}
	proto.Merge(m.(proto.Message), s.response)
	return nil
}

// Header returns what the handler has set, once there is a response.
func (s *LocalStream) Header() (metadata.MD, error) {
	<-s.ended
	return s.header, nil
}

// Trailer returns nothing: there is none.
func (s *LocalStream) Trailer() metadata.MD { return nil }

// Context is that of the caller.
func (s *LocalStream) Context() context.Context { return s.ctx }

// localHandling is a LocalStream as its handler has it.
type localHandling struct {
	call *LocalStream
	ctx  context.Context
}

func (h *localHandling) Context() context.Context { return h.ctx }

func (h *localHandling) SetHeader(md metadata.MD) error { return h.call.SetHeader(md) }

func (h *localHandling) SendHeader(md metadata.MD) error { return h.call.SetHeader(md) }

func (h *localHandling) SetTrailer(metadata.MD) {}

func (h *localHandling) SendMsg(m any) error {
	h.call.response = m.(proto.Message)
	return nil
}

func (h *localHandling) RecvMsg(m any) error {
	if r, ok := m.(*codec.Received); ok { // nothing can be wrong with it here
		m = r.Message
	}
	select {
	case request := <-h.call.requests:
		proto.Merge(m.(proto.Message), request)
		return nil
	case <-h.call.closed:
		return h.call.why
	case <-h.ctx.Done():
		return h.ctx.Err()
	}
}
