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

	"github.com/remit-io/remit/clients/remit/internal/route"
)

// A Rule specifies what a method requires. The zero Rule denies every call.
type Rule struct {
	isPublic   bool
	permission string
	resource   func(ctx context.Context, request any) (string, error)
	isFixed    bool // the resource needs no request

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
	switch value := value.(type) {
	case string:
		return value, nil
	case int32, int64, uint32, uint64:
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

// A guardedStream checks each request as the handler receives it. The handler cannot send until the first check has passed.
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
