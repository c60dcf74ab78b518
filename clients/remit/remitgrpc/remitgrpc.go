// Package remitgrpc provides gRPC server interceptors that authorize calls with remit.
//
//	authorization := &remitgrpc.Authorization{Client: client, Database: remit.Pgx(pool), Subject: signedIn, Rules: map[string]remitgrpc.Rule{
//		pb.Documents_Get_FullMethodName:      remitgrpc.Require("document.read", "/documents/{id}"),
//		pb.Documents_List_FullMethodName:     remitgrpc.InHandler(),
//		healthpb.Health_Check_FullMethodName: remitgrpc.Public(),
//	}}
//	server := grpc.NewServer(authorization.ServerOptions()...)
//
// A method without a rule is denied. A call fails with Unauthenticated if there is no subject,
// PermissionDenied if the check is denied, InvalidArgument if the resource is invalid, and Unavailable on any
// other error, which is logged with [log/slog]. If one of your own functions returns a status error with the
// code NotFound, InvalidArgument, FailedPrecondition, PermissionDenied or Unauthenticated, the call fails with it.
package remitgrpc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/clients/remit/internal/route"
)

// A Guard provides interceptors that check with a client. They do not wait for a mapping's relay, so prefer an [Authorization].
type Guard struct {
	Client *remit.Client
	// Subject identifies the caller. For an unauthenticated caller, it returns the zero Subject or
	// [remit.Everyone].
	Subject func(context.Context) (remit.Subject, error)
	// Rules maps full method names, such as "/documents.v1.Documents/Get", to their rules.
	Rules map[string]Rule
	// Parents, if set, looks up the parents of the resource in your database. Never take them from the
	// request: see [remit.Link]. For a resource that does not exist, return none or a NotFound status.
	Parents func(ctx context.Context, resource string) ([]remit.Link, error)
}

// A Rule specifies what a method requires. The zero Rule denies every call.
type Rule struct {
	isPublic   bool
	permission string
	resource   func(ctx context.Context, request any) (string, error)
	isFixed    bool // the resource needs no request

	// Only an Authorization reads these.
	isInHandler bool
	options     route.Options
	expected    func(ctx context.Context, request any) bool
}

// Public allows every call, without requiring a subject.
func Public() Rule { return Rule{isPublic: true} }

// Require allows calls whose subject has a permission on a resource. The resource is a template: {id} and
// {document.id} insert a request field as one segment, and {path...} inserts a field that can span several.
// Require panics if the template is invalid.
func Require(permission, resource string) Rule {
	template := route.Parse(resource)
	return Rule{permission: permission, isFixed: !template.HasParameters(), resource: func(_ context.Context, request any) (string, error) {
		return template.Fill(func(name string) (string, error) { return field(request, name) })
	}}
}

// RequireFunc is like Require, but calls a function to compute the resource, for example with
// [remit.Resource].
func RequireFunc[Request any](permission string, resource func(context.Context, Request) (string, error)) Rule {
	return Rule{permission: permission, resource: func(ctx context.Context, request any) (string, error) {
		typed, ok := request.(Request)
		if !ok {
			return "", fmt.Errorf("the rule expects %T, but the request is %T", typed, request)
		}
		return resource(ctx, typed)
	}}
}

// field returns a text or a whole number of a request.
func field(request any, path string) (string, error) {
	var value any
	if message, ok := request.(proto.Message); ok {
		value = message.ProtoReflect()
	}
	for name := range strings.SplitSeq(path, ".") {
		message, _ := value.(protoreflect.Message)
		if value = nil; message != nil {
			if field := message.Descriptor().Fields().ByName(protoreflect.Name(name)); field != nil {
				value = message.Get(field).Interface()
			}
		}
	}
	switch value.(type) {
	case string, int32, int64, uint32, uint64:
		return fmt.Sprint(value), nil
	}
	return "", fmt.Errorf("%T has no string or integer field %s", request, path)
}

var messages = map[codes.Code]string{
	codes.Unauthenticated:  "authentication required",
	codes.PermissionDenied: "permission denied",
	codes.NotFound:         "not found",
	codes.InvalidArgument:  "the request does not specify a valid resource",
	codes.Unavailable:      "the permission check is temporarily unavailable",
}

// notYet stands for the request of a stream that has just begun.
type notYet struct{}

// judge judges a request. With notYet, it judges what it can.
func (g Guard) judge(ctx context.Context, method string, request any) error {
	rule := g.Rules[method]
	switch {
	case rule.isPublic:
		return nil
	case rule.resource == nil:
		return status.Errorf(codes.PermissionDenied, "the server has no rule for %s", method)
	}
	resource := func() (string, error) { return rule.resource(ctx, request) }
	if _, isEarly := request.(notYet); isEarly && !rule.isFixed {
		resource = nil
	}
	var own error
	code := route.Judge(ctx, g.Client, func() (remit.Subject, error) { return g.Subject(ctx) }, rule.permission, resource, g.Parents,
		func(err error) bool {
			own = rejectionOf(err)
			return own != nil
		})
	return cmp.Or(own, status.Error(code, messages[code]))
}

// rejectionOf returns the status in an error if it is about the request. Others may describe internal failures.
func rejectionOf(err error) error {
	var carrier interface{ GRPCStatus() *status.Status }
	if errors.As(err, &carrier) {
		switch s := carrier.GRPCStatus(); s.Code() {
		case codes.NotFound, codes.InvalidArgument, codes.FailedPrecondition, codes.PermissionDenied, codes.Unauthenticated:
			return s.Err()
		}
	}
	return nil
}

// Unary is a [grpc.UnaryServerInterceptor].
func (g Guard) Unary(ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	if err := g.judge(ctx, info.FullMethod, request); err != nil {
		return nil, err
	}
	return handler(ctx, request)
}

// Stream is a [grpc.StreamServerInterceptor]. If the resource depends on the request, each request is checked
// as the handler receives it, and the handler cannot send until the first check has passed. Messages that it
// sends after that are not checked again.
func (g Guard) Stream(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	if err := g.judge(stream.Context(), info.FullMethod, notYet{}); err != nil {
		return err
	}
	if rule := g.Rules[info.FullMethod]; rule.isPublic || rule.isFixed {
		return handler(server, stream)
	}
	guarded := &guardedStream{ServerStream: stream, judge: func(request any) error { return g.judge(stream.Context(), info.FullMethod, request) }}
	err := handler(server, guarded)
	if _, refused := guarded.state(); refused != nil { // whatever the handler has made of it
		return refused
	}
	return err
}

type guardedStream struct {
	grpc.ServerStream
	judge func(request any) error

	mu        sync.Mutex
	hasPassed bool
	refused   error // for good
}

func (s *guardedStream) state() (hasPassed bool, refused error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.hasPassed, s.refused
}

func (s *guardedStream) RecvMsg(request any) error {
	if _, refused := s.state(); refused != nil {
		return refused
	}
	if err := s.ServerStream.RecvMsg(request); err != nil {
		return err
	}
	err := s.judge(request)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hasPassed, s.refused = err == nil, err
	return err
}

func (s *guardedStream) SendMsg(answer any) error {
	if hasPassed, _ := s.state(); !hasPassed {
		return status.Error(codes.PermissionDenied, messages[codes.PermissionDenied])
	}
	return s.ServerStream.SendMsg(answer)
}
