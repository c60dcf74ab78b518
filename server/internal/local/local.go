// Package local calls gRPC handlers within the process, without encoding their messages.
package local

import (
	"context"
	"reflect"
	"slices"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/server/internal/problem"
)

// A Local is a gRPC connection that never leaves the process: a call to it runs
// the registered handler behind the interceptor, as one from the network would.
// Translators from other protocols call the API through it.
type Local struct {
	interceptor       grpc.UnaryServerInterceptor
	methods           map[string]localMethod
	streamInterceptor grpc.StreamServerInterceptor
	streams           map[string]localStreamMethod
}

type localMethod struct {
	service any
	handler grpc.MethodHandler
}

type localStreamMethod struct {
	service any
	handler grpc.StreamHandler
}

var (
	_ grpc.ClientConnInterface = (*Local)(nil)
	_ grpc.ServiceRegistrar    = (*Local)(nil)
)

// NewLocal returns a connection without services. Register them before its
// first use.
func NewLocal(interceptor grpc.UnaryServerInterceptor) *Local {
	return &Local{interceptor: interceptor, methods: map[string]localMethod{}, streams: map[string]localStreamMethod{}}
}

// WithStreams makes calls possible that have many requests. Their interceptor stands before each of them.
func (l *Local) WithStreams(interceptor grpc.StreamServerInterceptor) *Local {
	l.streamInterceptor = interceptor
	return l
}

// RegisterService adds a service, as to a gRPC server.
func (l *Local) RegisterService(desc *grpc.ServiceDesc, service any) {
	for _, m := range desc.Methods {
		l.methods["/"+desc.ServiceName+"/"+m.MethodName] = localMethod{service, m.Handler}
	}
	for _, m := range desc.Streams {
		if m.ClientStreams && !m.ServerStreams && l.streamInterceptor != nil {
			l.streams["/"+desc.ServiceName+"/"+m.StreamName] = localStreamMethod{service, m.Handler}
		}
	}
}

// NoCopy is the option of a caller that gives its request away, and changes neither the header nor anything that the fields of the
// response point to.
var NoCopy grpc.CallOption = noCopy{}

type noCopy struct{ grpc.EmptyCallOption }

// Invoke makes a unary call. Of the options it knows grpc.Header, grpc.Trailer and NoCopy.
func (l *Local) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	stream := &CallStream{method: method, noCopy: slices.Contains(opts, NoCopy)}
	resp, err := l.handle(Incoming(ctx), stream, func(v any) error {
		stream.pass(v, args)
		return nil
	})
	for _, o := range opts {
		switch o := o.(type) {
		case grpc.HeaderCallOption:
			*o.HeaderAddr = stream.header
		case grpc.TrailerCallOption:
			*o.TrailerAddr = stream.trailer
		}
	}
	if err != nil {
		return status.Convert(err).Err()
	}
	stream.pass(reply, resp)
	return nil
}

// Handle runs the handler of a call that has come in.
func (l *Local) Handle(ctx context.Context, method string, decode func(any) error) (resp any, header, trailer metadata.MD, err error) {
	stream := &CallStream{method: method}
	resp, err = l.handle(ctx, stream, decode)
	return resp, stream.header, stream.trailer, err
}

func (l *Local) handle(ctx context.Context, stream *CallStream, decode func(any) error) (any, error) {
	m, ok := l.methods[stream.method]
	if !ok {
		return nil, problem.MethodNotFound.With(stream.method)
	}
	return m.handler(m.service, grpc.NewContextWithServerTransportStream(ctx, stream), decode, l.interceptor)
}

// CallStream collects the header and trailer that a handler sets.
type CallStream struct {
	method          string
	noCopy          bool
	mu              sync.Mutex
	header, trailer metadata.MD
}

// pass fills an empty message. By default it makes a deep copy: either side may keep or change its message.
func (s *CallStream) pass(to, from any) {
	if source := reflect.ValueOf(from); s.noCopy && source.Type() == reflect.TypeOf(to) && !source.IsNil() {
		reflect.ValueOf(to).Elem().Set(source.Elem())
		return
	}
	proto.Merge(to.(proto.Message), from.(proto.Message))
}

// Method is the full name of the method called.
func (s *CallStream) Method() string { return s.method }

// SetHeader adds to the response's header.
func (s *CallStream) SetHeader(md metadata.MD) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.noCopy && s.header == nil {
		s.header = md
	} else {
		s.header = metadata.Join(s.header, md)
	}
	return nil
}

// SendHeader is SetHeader: nothing is sent before the response.
func (s *CallStream) SendHeader(md metadata.MD) error { return s.SetHeader(md) }

// SetTrailer adds to the response's trailer.
func (s *CallStream) SetTrailer(md metadata.MD) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.trailer = metadata.Join(s.trailer, md)
	return nil
}
