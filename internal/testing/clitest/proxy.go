package clitest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/proto/registry"
)

// A Proxy stands in front of a real node, and records the calls. A test that needs what one healthy node of this release cannot do,
// such as a lost response or an unreachable member, scripts that with the hooks.
type Proxy struct {
	*Node
	Addr string

	Mu        sync.Mutex
	Requests  []any
	Responses []any
	Metadata  metadata.MD // of the last request

	Fail     error                       // is the result of every call
	Rejects  func(request any) error     // fails a call before the node gets it
	Edits    func(response any) error    // changes a response of the node, or loses it
	Scripted map[string]scriptedResponse // by the name of the response message
}

// A scriptedResponse handles a call in place of the node.
type scriptedResponse func(ctx context.Context, request any) ([]proto.Message, error)

// StartProxy is StartEmptyNode, but the commands call the node through a proxy.
func StartProxy(t *testing.T, options ...grpc.ServerOption) *Proxy {
	t.Helper()
	return StartProxyFor(t, StartEmptyNode(t), options...)
}

func StartProxyFor(t *testing.T, n *Node, options ...grpc.ServerOption) *Proxy {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &Proxy{Node: n, Addr: listener.Addr().String(), Scripted: map[string]scriptedResponse{}}
	server := grpc.NewServer(append(options, grpc.UnknownServiceHandler(p.handle), grpc.WaitForHandlers(true))...)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	Setenv(t, "REMIT_ADDR", p.Addr)
	return p
}

// handle passes on one call. All calls of the API have one request.
func (p *Proxy) handle(_ any, stream grpc.ServerStream) error {
	ctx := stream.Context()
	method, _ := grpc.Method(ctx)
	found, err := registry.Files.FindDescriptorByName(protoreflect.FullName(strings.ReplaceAll(method[1:], "/", ".")))
	if err != nil {
		return status.Error(codes.Unimplemented, "unknown method")
	}
	described := found.(protoreflect.MethodDescriptor)
	request := newMessage(described.Input())
	if err := stream.RecvMsg(request); err != nil {
		return err
	}
	headers, _ := metadata.FromIncomingContext(ctx)
	script, err := p.admit(request, headers, string(described.Output().FullName()))
	if err != nil {
		return err
	}
	if script != nil {
		responses, err := script(ctx, request)
		for _, response := range responses {
			if err := stream.SendMsg(response); err != nil {
				return err
			}
		}
		return err
	}
	call, err := p.Conn.NewStream(metadata.NewOutgoingContext(ctx, headers), &grpc.StreamDesc{ServerStreams: true}, method)
	if err != nil {
		return err
	}
	_, _ = call.SendMsg(request), call.CloseSend() // RecvMsg returns why they failed
	for {
		response := newMessage(described.Output())
		if err := call.RecvMsg(response); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if err := p.pass(response); err != nil {
			return err
		}
		if err := stream.SendMsg(response); err != nil {
			return err
		}
	}
}

func newMessage(described protoreflect.MessageDescriptor) proto.Message {
	kind, err := registry.Types.FindMessageByName(described.FullName())
	if err != nil { // such as a health check
		kind, _ = protoregistry.GlobalTypes.FindMessageByName(described.FullName()) // generated with its service
	}
	return kind.New().Interface()
}

// admit records a request, and applies the hooks.
func (p *Proxy) admit(request any, headers metadata.MD, response string) (scriptedResponse, error) {
	if who, ok := request.(*organisationv1.WhoAmIRequest); ok && who.GetPagination().GetLimit() == 1 {
		return nil, nil // a command that names no project: TestProjectOfTheKey is about that
	}
	p.Mu.Lock()
	defer p.Mu.Unlock()
	p.Requests, p.Metadata = append(p.Requests, request), headers
	if p.Fail == nil && p.Rejects != nil {
		return p.Scripted[response], p.Rejects(request)
	}
	return p.Scripted[response], p.Fail
}

func (p *Proxy) pass(response any) error {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	p.Responses = append(p.Responses, response)
	if p.Edits == nil {
		return nil
	}
	return p.Edits(response)
}

// Script lets a function handle the calls whose responses are of type R.
func Script[R proto.Message](p *Proxy, handle func(ctx context.Context, request any) ([]R, error)) {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	p.Scripted[string(proto.MessageName(*new(R)))] = func(ctx context.Context, request any) (all []proto.Message, err error) {
		responses, err := handle(ctx, request)
		for _, response := range responses {
			all = append(all, response)
		}
		return all, err
	}
}

// Respond scripts the responses of a call, and the error with which it ends.
func Respond[R proto.Message](p *Proxy, end error, responses ...R) {
	Script(p, func(context.Context, any) ([]R, error) { return responses, end })
}

// Hang leaves the calls whose responses are of type R without one. The channel says that one has arrived.
func Hang[R proto.Message](p *Proxy) <-chan struct{} {
	arrived := make(chan struct{}, 1)
	Script(p, func(ctx context.Context, _ any) ([]R, error) {
		select {
		case arrived <- struct{}{}:
		default:
		}
		<-ctx.Done()
		return nil, ctx.Err()
	})
	return arrived
}

// Rejecting is a hook that fails the requests of type T.
func Rejecting[T any](err error) func(any) error {
	return func(request any) error {
		if _, ok := request.(T); ok {
			return err
		}
		return nil
	}
}

// Recorded returns the requests and responses of type T, the oldest first.
func Recorded[T any](p *Proxy) (found []T) {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	for _, message := range slices.Concat(p.Requests, p.Responses) {
		if message, ok := message.(T); ok {
			found = append(found, message)
		}
	}
	return found
}

// Last returns the newest request or response of type T.
func Last[T any](t *testing.T, p *Proxy) T {
	t.Helper()
	found := Recorded[T](p)
	if len(found) == 0 {
		t.Fatalf("no %T came", *new(T))
	}
	return found[len(found)-1]
}

// Missing is the error of a key that lacks a permission.
func Missing(permission, resource string) error {
	return reason.Error(codes.PermissionDenied, "PERMISSION_MISSING",
		fmt.Sprintf("Permission denied: missing required permission '%s' on resource '%s'", permission, resource),
		map[string]string{"permission": permission, "resource": resource})
}

// ServeHealth answers health checks, and returns where. It refuses keys: they would go to anybody who has the address.
func ServeHealth(t *testing.T, status *health.Server, options ...grpc.ServerOption) (addr string) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer(append(options, grpc.UnaryInterceptor(func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		if len(metadata.ValueFromIncomingContext(ctx, "authorization")) > 0 {
			t.Error("a key was sent")
		}
		return next(ctx, request)
	}))...)
	healthpb.RegisterHealthServer(server, status)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	return listener.Addr().String()
}
