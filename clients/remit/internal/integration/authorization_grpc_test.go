package integration

import (
	"context"
	"net"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/clients/remit/remitgrpc"
)

// requireInHandler checks the page in Token, if there is one. Rules check the page in ProjectName.
func requireInHandler(ctx context.Context, r *request) error {
	if r.Token == "" {
		return nil
	}
	return remitgrpc.Authorizer(ctx).Require(ctx, "read", "/ws/1/page/"+r.Token)
}

func unaryMethod(name string) grpc.MethodDesc {
	handle := func(ctx context.Context, r any) (any, error) { return r, requireInHandler(ctx, r.(*request)) }
	return grpc.MethodDesc{MethodName: name, Handler: func(_ any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
		r := new(request)
		if err := decode(r); err != nil {
			return nil, err
		}
		return intercept(ctx, r, &grpc.UnaryServerInfo{FullMethod: "/Test/" + name}, handle)
	}}
}

func echo(_ any, stream grpc.ServerStream) error {
	for {
		r := new(request)
		if err := stream.RecvMsg(r); err != nil {
			return err
		}
		if err := requireInHandler(stream.Context(), r); err != nil {
			return err
		}
		if err := stream.SendMsg(r); err != nil {
			return err
		}
	}
}

// servePages has a unary method and a stream for each rule.
func servePages(t *testing.T, client *remit.Client) *grpc.ClientConn {
	guard := remitgrpc.Require("read", "/ws/1/page/{project_name}")
	z := &remitgrpc.Authorization{Client: client, Database: remit.NoMapping(), Rules: map[string]remitgrpc.Rule{}}
	z.Subject = func(ctx context.Context) (remit.Subject, error) {
		users := metadata.ValueFromIncomingContext(ctx, "user")
		if len(users) == 0 {
			t.Error("Subject was called without the header that it relies on")
			return remit.Subject{}, nil
		}
		return remit.Principal(users[0]), nil
	}
	service := grpc.ServiceDesc{ServiceName: "Test"}
	for name, rule := range map[string]remitgrpc.Rule{
		"Guard": guard, "Hidden": guard.HideDenials(), "Anonymous": guard.AllowAnonymous(),
		"Handler": remitgrpc.InHandler(), "Public": remitgrpc.Public(), "Unknown": {},
	} {
		z.Rules["/Test/"+name] = rule
		z.Rules["/Test/Echo"+name] = rule
		service.Methods = append(service.Methods, unaryMethod(name))
		service.Streams = append(service.Streams, grpc.StreamDesc{StreamName: "Echo" + name, ClientStreams: true, ServerStreams: true, Handler: echo})
	}
	return serveGRPC(t, z, &service)
}

func serveGRPC(t *testing.T, z *remitgrpc.Authorization, service *grpc.ServiceDesc, later ...grpc.ServerOption) *grpc.ClientConn {
	server := grpc.NewServer(append(z.ServerOptions(), later...)...)
	server.RegisterService(service, nil)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	conn, err := grpc.NewClient(listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// openEcho returns a function that sends one message on a stream, and receives its echo.
func openEcho(ctx context.Context, t *testing.T, conn *grpc.ClientConn, name string) func(*request) codes.Code {
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, "/Test/Echo"+name)
	if err != nil {
		t.Fatal(err)
	}
	return func(r *request) codes.Code {
		_ = stream.SendMsg(r) // RecvMsg has the status
		return status.Code(stream.RecvMsg(new(request)))
	}
}

func TestGRPCAuthorizationStatuses(t *testing.T) {
	conn := servePages(t, pagesClient(t))
	for _, test := range []struct {
		method, user, inRule, inHandler string
		want                            codes.Code
	}{
		{"Guard", "anna", "1", "1", codes.OK},
		{"Guard", "ben", "1", "", codes.PermissionDenied},
		{"Guard", "ben", "2", "1", codes.PermissionDenied},
		{"Guard", "", "2", "", codes.Unauthenticated},
		{"Guard", "anna", "a/b", "", codes.InvalidArgument},
		{"Hidden", "ben", "1", "", codes.NotFound},
		{"Hidden", "ben", "2", "1", codes.NotFound},
		{"Anonymous", "", "2", "2", codes.OK},
		{"Anonymous", "", "1", "", codes.Unauthenticated},
		{"Handler", "anna", "", "1", codes.OK},
		{"Handler", "ben", "", "1", codes.PermissionDenied},
		{"Handler", "", "", "", codes.Unauthenticated},
		{"Public", "", "", "", codes.OK},
		{"Public", "", "", "2", codes.Unauthenticated},
		{"Unknown", "anna", "1", "", codes.PermissionDenied},
	} {
		ctx := metadata.AppendToOutgoingContext(t.Context(), "user", test.user)
		r := &request{ProjectName: test.inRule, Token: test.inHandler}
		unary := status.Code(conn.Invoke(ctx, "/Test/"+test.method, r, new(request)))
		streamed := openEcho(ctx, t, conn, test.method)(r)
		if unary != test.want || streamed != test.want {
			t.Errorf("%+v: got %v, and %v in a stream", test, unary, streamed)
		}
	}
}

func TestStreamDoesNotOutlastARevocation(t *testing.T) {
	for _, method := range []string{"Guard", "Handler"} {
		client := pagesClient(t)
		send := openEcho(metadata.AppendToOutgoingContext(t.Context(), "user", "anna"), t, servePages(t, client), method)
		r := &request{ProjectName: "1", Token: "1"}
		before := send(r)
		if _, err := client.RemovePrincipal(t.Context(), "anna"); err != nil {
			t.Fatal(err)
		}
		if after := send(r); before != codes.OK || after != codes.PermissionDenied {
			t.Errorf("%s: got %v, and then %v", method, before, after)
		}
	}
}

// A health check carries no credentials, and must not depend on the session store.
func TestPublicMethodDoesNotIdentifyItsCaller(t *testing.T) {
	conn := servePages(t, pagesClient(t))
	unary := status.Code(conn.Invoke(t.Context(), "/Test/Public", new(request), new(request)))
	streamed := openEcho(t.Context(), t, conn, "Public")(new(request))
	if unary != codes.OK || streamed != codes.OK {
		t.Errorf("got %v, and %v in a stream", unary, streamed)
	}
}

func TestCallFollowsItsCurrentUser(t *testing.T) {
	type actsAsKey struct{}
	z := &remitgrpc.Authorization{Client: pagesClient(t), Database: remit.NoMapping()}
	z.Rules = map[string]remitgrpc.Rule{"/Test/Get": remitgrpc.Require("read", "/ws/1/page/1")}
	z.Subject = func(ctx context.Context) (remit.Subject, error) {
		if user, ok := ctx.Value(actsAsKey{}).(string); ok {
			return remit.Principal(user), nil
		}
		return remit.Principal("anna"), nil
	}
	impersonate := func(ctx context.Context, r any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		return next(context.WithValue(ctx, actsAsKey{}, metadata.ValueFromIncomingContext(ctx, "as")[0]), r)
	}
	service := &grpc.ServiceDesc{ServiceName: "Test", Methods: []grpc.MethodDesc{unaryMethod("Get")}}
	conn := serveGRPC(t, z, service, grpc.ChainUnaryInterceptor(impersonate))
	for user, want := range map[string]codes.Code{"anna": codes.OK, "ben": codes.PermissionDenied} {
		ctx := metadata.AppendToOutgoingContext(t.Context(), "as", user)
		err := conn.Invoke(ctx, "/Test/Get", &request{Token: "1"}, new(request))
		if status.Code(err) != want {
			t.Errorf("as %s: got %v, want %v", user, err, want)
		}
	}
}
