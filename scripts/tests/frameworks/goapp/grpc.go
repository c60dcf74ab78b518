package main

import (
	"cmp"
	"context"
	"log"
	"net"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/clients/remit/remitgrpc"
	"github.com/remit-io/remit/scripts/tests/frameworks/goapp/types"
)

// A pageRequest borrows a message, so that the service needs no generated code. Owner is the workspace, and ResourceName the page's ID.
type pageRequest = errdetails.ResourceInfo

// A grpcServer uses gRPC and pgx.
type grpcServer struct {
	pool          *pgxpool.Pool
	authorization *remitgrpc.Authorization
	byHand        byHand
}

func grpcApplication(client *remit.Client) (http.Handler, error) {
	config, err := pgxpool.ParseConfig(os.Getenv("DATABASE_URL"))
	if err != nil {
		return nil, err
	}
	config.MaxConns = poolSize
	pool, err := pgxpool.NewWithConfig(context.Background(), config)
	if err != nil {
		return nil, err
	}
	guard := remitgrpc.Require("page.read", "/ws/{owner}/page/{resource_name}")
	z := &remitgrpc.Authorization{
		Client:   client,
		Database: unlessNoMapping(remit.Pgx(pool)),
		Subject:  func(ctx context.Context) (remit.Subject, error) { return subjectOf(header(ctx, "user")), nil },
		Tenant:   "/ws/{owner}",
		Rules: map[string]remitgrpc.Rule{
			"/Pages/Guarded": guard,
			"/Pages/Hidden":  guard.HideDenials(),
			"/Pages/Public":  guard.AllowAnonymous(),
			"/Pages/Show":    remitgrpc.InHandler(),
			"/Pages/List":    remitgrpc.InHandler(),
			"/Pages/Checked": remitgrpc.InHandler(),
			"/Pages/Job":     remitgrpc.Public(),
			"/Pages/Health":  remitgrpc.Public(),
		},
	}
	hand, err := newByHand(func(ctx context.Context, query string, args ...any) scanner {
		return pool.QueryRow(ctx, query, args...)
	})
	if err != nil {
		return nil, err
	}
	s := grpcServer{pool: pool, authorization: z, byHand: hand}
	empty := func(context.Context, *pageRequest) (string, error) { return "", nil }
	server := grpc.NewServer(z.ServerOptions()...)
	server.RegisterService(&grpc.ServiceDesc{
		ServiceName: "Pages",
		Methods: []grpc.MethodDesc{
			unary("Guarded", s.show), unary("Show", s.showInTransaction), unary("Public", empty), unary("Job", s.job), unary("Health", s.health),
			unary("Checked", s.show), unintercepted("ShowByHand", s.showByHand), unintercepted("ListByHand", s.listByHand),
		},
		Streams: []grpc.StreamDesc{streaming("Hidden", empty), streaming("List", s.list)},
	}, nil)

	listener, err := net.Listen("tcp", cmp.Or(os.Getenv("GRPC_ADDRESS"), "127.0.0.1:0"))
	if err != nil {
		return nil, err
	}
	go func() { log.Fatal(server.Serve(listener)) }()
	return httpFront(listener.Addr().String())
}

func header(ctx context.Context, name string) string {
	values := metadata.ValueFromIncomingContext(ctx, name)
	if len(values) == 0 {
		return ""
	}
	return values[0]
}

// A method returns the body of the HTTP response.
type method func(context.Context, *pageRequest) (string, error)

func unary(name string, m method) grpc.MethodDesc {
	handle := func(ctx context.Context, request any) (any, error) {
		body, err := m(ctx, request.(*pageRequest))
		return wrapperspb.String(body), err
	}
	return grpc.MethodDesc{MethodName: name, Handler: func(_ any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
		request := new(pageRequest)
		if err := decode(request); err != nil {
			return nil, err
		}
		return intercept(ctx, request, &grpc.UnaryServerInfo{FullMethod: "/Pages/" + name}, handle)
	}}
}

// unintercepted bypasses the authorization, so that the benchmark's baseline pays nothing for it.
func unintercepted(name string, m method) grpc.MethodDesc {
	handle := func(_ any, ctx context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
		request := new(pageRequest)
		if err := decode(request); err != nil {
			return nil, err
		}
		body, err := m(ctx, request)
		return wrapperspb.String(body), err
	}
	return grpc.MethodDesc{MethodName: name, Handler: handle}
}

func streaming(name string, m method) grpc.StreamDesc {
	return grpc.StreamDesc{StreamName: name, ServerStreams: true, Handler: func(_ any, stream grpc.ServerStream) error {
		request := new(pageRequest)
		if err := stream.RecvMsg(request); err != nil {
			return err
		}
		body, err := m(stream.Context(), request)
		if err != nil {
			return err
		}
		return stream.SendMsg(wrapperspb.String(body))
	}}
}

func (s grpcServer) load(ctx context.Context, r *pageRequest) (p page, err error) {
	err = s.pool.QueryRow(ctx, pageQuery, r.Owner, r.ResourceName).Scan(&p.workspaceID, &p.id)
	return p, err
}

func (s grpcServer) show(ctx context.Context, r *pageRequest) (string, error) {
	p, err := s.load(ctx, r)
	if err != nil {
		return "", err
	}
	return "", pages.For(remitgrpc.Authorizer(ctx)).Require(ctx, types.PageRead, p)
}

func (s grpcServer) showInTransaction(ctx context.Context, r *pageRequest) (string, error) {
	return "", pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		var p page
		if err := tx.QueryRow(ctx, pageQuery, r.Owner, r.ResourceName).Scan(&p.workspaceID, &p.id); err != nil {
			return err
		}
		time.Sleep(transactionTime)
		return pages.For(remitgrpc.Authorizer(ctx)).Require(ctx, types.PageRead, p)
	})
}

func (s grpcServer) list(ctx context.Context, _ *pageRequest) (ids string, _ error) {
	filter, err := pages.For(remitgrpc.Authorizer(ctx)).ListFilter(ctx, types.PageRead)
	if err != nil {
		return "", err
	}
	where, args, err := filter.Postgres("$1")
	if err != nil {
		return "", err
	}
	err = s.pool.QueryRow(ctx, "SELECT coalesce(json_agg(id ORDER BY id), '[]')::text FROM pages WHERE "+where, args...).Scan(&ids)
	return ids, err
}

func (s grpcServer) job(ctx context.Context, r *pageRequest) (string, error) {
	p, err := s.load(ctx, r)
	if err != nil {
		return "", err
	}
	a := s.authorization.Job(subjectOf(header(ctx, "job-user")), remit.Resource("ws", r.Owner))
	isAllowed, err := pages.For(a).Check(ctx, types.PageRead, p)
	return strconv.FormatBool(isAllowed), err
}

func (s grpcServer) showByHand(ctx context.Context, r *pageRequest) (string, error) {
	p, err := s.load(ctx, r)
	if err != nil {
		return "", err
	}
	return "", s.byHand.require(ctx, header(ctx, "user"), p)
}

func (s grpcServer) listByHand(ctx context.Context, r *pageRequest) (string, error) {
	return s.byHand.list(ctx, header(ctx, "user"), r.Owner)
}

func (s grpcServer) health(ctx context.Context, _ *pageRequest) (string, error) {
	_, err := s.pool.Exec(ctx, "SELECT 1")
	return "", err
}
