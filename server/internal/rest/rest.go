// Package rest serves the permissions, organisation and history services as
// JSON over HTTP: it finds the gRPC method that a method and path stand for, makes
// the request message from path, query and body, and writes the answer. It
// decides nothing else.
//
// The routes are matched here and not by grpc-gateway, whose mux would need
// bending at every turn to be as strict as the service promises to be: no
// unescaping mode of its suits both a principal with an escaped slash and a
// resource URI, and it ignores unknown query parameters, empty bodies and what
// follows a body's JSON value. What is left of its work is a table of routes
// for each service and one call of the JSON codec each way.
package rest

import (
	"context"
	"net/http"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/server/internal/httpapi"
	"github.com/remit-io/remit/server/internal/local"
)

// Handler serves /permissions-service/v1, /organisation-service/v1, /history-service/v1, /usage-service/v1,
// /access-service/v1, /changes-service/v1, /identity-service/v1 and /cluster-service/v1 by calls of these services on conn. Every other path is answered as an
// unknown one.
//
// It must be given paths as they came: an http.ServeMux in front of it would
// redirect resource URIs whose leading slash is doubled.
func Handler(conn grpc.ClientConnInterface, options httpapi.Options) http.Handler {
	return newRouter(options, slices.Concat(permissionsRoutes(conn), organisationRoutes(conn), historyRoutes(conn), usageRoutes(conn), accessRoutes(conn), changesRoutes(conn), mappingsRoutes(conn), identityRoutes(conn), clusterRoutes(conn)))
}

// A method fills a request message, calls one gRPC method with it and answers
// the response message.
type method func(ctx context.Context, fill func(proto.Message) error, opts ...grpc.CallOption) (proto.Message, error)

// unary makes a method of a generated client's function.
func unary[Q, A proto.Message](call func(context.Context, Q, ...grpc.CallOption) (A, error)) method {
	return func(ctx context.Context, fill func(proto.Message) error, opts ...grpc.CallOption) (proto.Message, error) {
		var none Q
		request := none.ProtoReflect().New().Interface().(Q)
		if err := fill(request); err != nil {
			return nil, err
		}
		return call(ctx, request, opts...)
	}
}

// ofEveryone is unary for a path that stands for everyone. Where paths have the name of a principal, any word can be one.
func ofEveryone[Q, A proto.Message](call func(context.Context, Q, ...grpc.CallOption) (A, error)) method {
	return unary(func(ctx context.Context, request Q, opts ...grpc.CallOption) (A, error) {
		r := request.ProtoReflect()
		r.Set(r.Descriptor().Fields().ByName("everyone"), protoreflect.ValueOfBool(true))
		return call(ctx, request, opts...)
	})
}

// ServeHTTP answers one request.
func (rt router) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	rt.options.NameNode(w)
	if r.URL.Path == openAPIPath && (r.Method == http.MethodGet || r.Method == http.MethodHead) {
		write(w, http.StatusOK, openAPI)
		return
	}
	route, variables, err := rt.find(w, r)
	if err != nil {
		writeError(w, err)
		return
	}
	inLines, takesLines := route.lines[r.Method]
	switch {
	case takesLines && wantsLines(r):
		rt.serveLines(w, r, inLines)
		return
	case takesLines && r.Method == http.MethodPost && r.URL.RawQuery != "": // which only lines have: others have all in the body
		writeError(w, linesUndeclared.With(httpapi.Excerpt(r.Header.Get("Content-Type"))))
		return
	}
	if r.URL.Path == signInPath || r.URL.Path == membersPath && r.ContentLength == 0 { // which read no body
		rt.options.Admit = nil
	}
	call, err := rt.options.Begin(w, r)
	if err != nil {
		writeError(w, err)
		return
	}
	answer, err := route.methods[r.Method](call.Context, func(m proto.Message) error { return fill(m, r, variables, call) }, call.Header(), local.NoCopy)
	call.WriteHeaders()
	if err != nil {
		writeError(w, err)
		return
	}
	writeMessage(w, answer, call)
}
