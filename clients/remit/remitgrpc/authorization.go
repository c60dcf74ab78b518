package remitgrpc

import (
	"context"
	"errors"
	"runtime"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/clients/remit/internal/route"
)

// An Authorization gives each call a [remit.Authorizer], which its rule and its handler share. Handlers get it from
// [Authorizer], and return its errors, which become statuses. Client, Database and Subject are required.
type Authorization struct {
	Client *remit.Client
	// Database is [remit.SQL] or [remit.Pgx] with your pool, or [remit.NoMapping].
	Database remit.Database
	// Subject identifies the caller. For an anonymous one, it returns the zero Subject. [Authorizer] calls it again, so it
	// should only read what your authentication has stored.
	Subject func(context.Context) (remit.Subject, error)
	// Rules maps full method names, such as "/documents.v1.Documents/Get", to their rules. A method without one is denied.
	Rules map[string]Rule
	// Tenant is a template such as /ws/{workspace_id}, to which lists are limited. A request without its fields has no tenant.
	Tenant string
	// TenantFunc replaces Tenant, for a tenant that is not in the request message.
	TenantFunc func(context.Context) (string, error)
	// Values returns the request values, for conditions.
	Values func(context.Context) (map[string]string, error)
	// Parents looks up the parents of a rule's resource in your database. Never take them from the request: see
	// [remit.Link]. For a resource that does not exist, return none or a NotFound status.
	Parents func(ctx context.Context, resource string) ([]remit.Link, error)
	// HideDenials reports every denial as NotFound instead of PermissionDenied.
	HideDenials bool
	// Config has the settings of all authorizers.
	Config remit.AuthorizerConfig
	// NoFailFast makes checks retry until their deadline during an outage.
	NoFailFast bool
}

// InHandler is the rule of a method whose handler checks rows or filters lists. It only requires a subject.
func InHandler() Rule { return Rule{isInHandler: true} }

// HideDenials makes an [Authorization] report the method's denials as NotFound.
func (r Rule) HideDenials() Rule {
	r.options.HideDenials = true
	return r
}

// AllowAnonymous makes an [Authorization] check anonymous callers as everyone. Their denial is still Unauthenticated.
func (r Rule) AllowAnonymous() Rule {
	r.options.AllowAnonymous = true
	return r
}

// Expected gives an [Authorization] the decision of your previous system, like [remit.Expected]. The request is nil
// when a stream with a fixed resource begins.
func (r Rule) Expected(decide func(ctx context.Context, request any) bool) Rule {
	r.expected = decide
	return r
}

// ServerOptions returns the interceptors, for [grpc.NewServer]. It panics if a setting is invalid.
func (z *Authorization) ServerOptions() []grpc.ServerOption {
	if err := z.core().Validate(); err != nil {
		panic(err)
	}
	if z.Subject == nil {
		panic("remit: the Authorization has no Subject: set it to a function that returns the caller")
	}
	if z.Tenant != "" {
		route.Parse(z.Tenant)
	}
	return []grpc.ServerOption{grpc.ChainUnaryInterceptor(z.unary), grpc.ChainStreamInterceptor(z.stream)}
}

// Job returns the authorizer for one run of a background job. The tenant is a path such as /ws/1, or empty.
func (z *Authorization) Job(who remit.Subject, tenant string) *remit.Authorizer {
	return z.core().Job(who, tenant)
}

// Authorizer returns that of the context's user. In a stream, each received message gets a new one, so call it after
// receiving. It panics if the server has no [Authorization].
func Authorizer(ctx context.Context) *remit.Authorizer {
	c, ok := ctx.Value(callKey{}).(*call)
	if !ok {
		panic("remit: the call has no authorizer: pass the ServerOptions of an Authorization to grpc.NewServer")
	}
	return c.request(ctx).Authorizer
}

func (z *Authorization) core() remit.Authorization {
	return remit.Authorization{Client: z.Client, Database: z.Database, Config: z.Config, NoFailFast: z.NoFailFast}
}

func (z *Authorization) describe(ctx context.Context, request any) (tenant string, values map[string]string, err error) {
	tenant, err = z.tenantOf(ctx, request)
	if err == nil && z.Values != nil {
		values, err = z.Values(ctx)
	}
	return tenant, values, err
}

func (z *Authorization) tenantOf(ctx context.Context, request any) (string, error) {
	if z.TenantFunc != nil {
		return z.TenantFunc(ctx)
	}
	return route.Tenant(z.Tenant, func(name string) (string, error) {
		value, err := field(request, name)
		if err != nil {
			return "", errors.Join(route.ErrNoParameter, err)
		}
		return value, nil
	})
}

func (z *Authorization) unary(ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	ctx, c, err := z.begin(ctx, info.FullMethod)
	if err != nil {
		return nil, err
	}
	if request == nil && c.rule.needsRequest() { // admit would take it for the beginning of a stream, and skip the rule
		return nil, status.Error(codes.InvalidArgument, messages[codes.InvalidArgument])
	}
	if err := c.admit(ctx, request); err != nil {
		return nil, err
	}
	response, err := handler(ctx, request)
	return response, c.translate(ctx, err)
}

func (z *Authorization) stream(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	ctx, c, err := z.begin(stream.Context(), info.FullMethod)
	if err != nil {
		return err
	}
	if err := c.admit(ctx, nil); err != nil {
		return err
	}
	guarded := &guardedStream{
		ServerStream: streamWithContext{stream, ctx},
		judge:        func(request any) error { return c.admit(ctx, request) },
		hasPassed:    !c.rule.needsRequest(),
	}
	err = handler(server, guarded)
	if _, refused := guarded.state(); refused != nil { // whatever the handler has made of it
		return refused
	}
	return c.translate(ctx, err)
}

type streamWithContext struct {
	grpc.ServerStream
	ctx context.Context
}

func (s streamWithContext) Context() context.Context { return s.ctx }

func (r Rule) needsRequest() bool { return r.resource != nil && !r.isFixed }

type callKey struct{}

// A call is one unary call or stream.
type call struct {
	owner  *Authorization
	rule   Rule
	latest atomic.Pointer[message]
}

// A message is a request of a call, or nil when a stream begins. Its caller is identified lazily, which a public method may not need.
type message struct {
	request any
	current route.Current
}

func (c *call) request(ctx context.Context) route.Request {
	z := c.owner
	m := c.latest.Load()
	return m.current.Request(z.core(), route.Identity{
		Subject:        func() (remit.Subject, error) { return z.Subject(ctx) },
		Describe:       func() (string, map[string]string, error) { return z.describe(ctx, m.request) },
		AllowAnonymous: c.rule.options.AllowAnonymous,
	})
}

func (z *Authorization) begin(ctx context.Context, method string) (context.Context, *call, error) {
	rule := z.Rules[method]
	if rule.resource == nil && !rule.isPublic && !rule.isInHandler {
		return nil, nil, status.Errorf(codes.PermissionDenied, "the server has no rule for %s", method)
	}
	c := &call{owner: z, rule: rule}
	return context.WithValue(ctx, callKey{}, c), c, nil
}

// admit gives a request its own authorizer, because a stream can outlast a revocation, and applies the rule. The request is
// nil when a stream begins.
func (c *call) admit(ctx context.Context, request any) error {
	rule := c.rule
	c.latest.Store(&message{request: request})
	if rule.isPublic {
		return nil
	}
	growStack()
	r := c.request(ctx)
	if err := r.RequireCaller(rule.options); err != nil {
		return c.translate(ctx, err)
	}
	if request == nil && !rule.isFixed {
		return nil
	}
	if rule.resource != nil {
		guard := route.Guard{Options: rule.options, Permission: rule.permission, Parents: c.owner.Parents}
		guard.Resource = func() (string, error) { return rule.resource(ctx, request) }
		if rule.expected != nil {
			guard.Expected = func() bool { return rule.expected(ctx, request) }
		}
		if err := r.Require(ctx, guard); err != nil {
			return c.translate(ctx, err)
		}
	}
	r.Authorizer.Prepare(ctx)
	return nil
}

// growStack makes room for the query and the call while there are few frames to copy. gRPC starts a goroutine for each call,
// whose stack would otherwise double several times from deep inside them.
//
//go:noinline
func growStack() {
	var room [10 << 10]byte
	runtime.KeepAlive(&room)
}

// translate leaves the handler's other errors as they are.
func (c *call) translate(ctx context.Context, err error) error {
	if !route.IsOutcome(err) {
		return err
	}
	if own := rejectionOf(err); own != nil {
		return own
	}
	code := c.request(ctx).Code(ctx, err, c.owner.HideDenials || c.rule.options.HideDenials)
	return status.Error(code, messages[code])
}
