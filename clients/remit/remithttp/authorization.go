package remithttp

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/clients/remit/internal/route"
)

// An Authorization gives each request a [remit.Authorizer], which its guards, row checks and lists share. Client,
// Database and Subject are required, and its methods panic if a setting is invalid.
type Authorization struct {
	Client *remit.Client
	// Database is [remit.SQL] or [remit.Pgx] with your pool, or [remit.NoMapping].
	Database remit.Database
	// Subject identifies the sender of a request. For an anonymous one, it returns the zero Subject. Each guard, Handle and
	// [Authorizer] call it again, so it should only read what your authentication has stored.
	Subject func(*http.Request) (remit.Subject, error)
	// Tenant is a template such as /ws/{ws}, to which lists are limited. A route without its parameters has no tenant.
	Tenant string
	// TenantFunc replaces Tenant, for a tenant that is not in the URL.
	TenantFunc func(*http.Request) (string, error)
	// Values returns the request values, for conditions.
	Values func(*http.Request) (map[string]string, error)
	// Parents looks up the parents of a guard's resource in your database. Never take them from the request: see
	// [remit.Link]. For a resource that does not exist, return none or a [StatusError].
	Parents func(ctx context.Context, resource string) ([]remit.Link, error)
	// HideDenials responds to every denial with 404 instead of 403.
	HideDenials bool
	// Refuse writes the response to a rejected request, such as a redirect for 401. By default, the body is the status text.
	Refuse func(w http.ResponseWriter, r *http.Request, status int)
	// Config has the settings of all authorizers.
	Config remit.AuthorizerConfig
	// NoFailFast makes checks retry until their deadline during an outage.
	NoFailFast bool
}

// An Option configures one route. Those of a guard also apply to [Authorization.Handle] behind it.
type Option func(*options)

type options struct {
	route.Options
	expected func(*http.Request) bool
}

// HideDenials responds to a denial with 404 instead of 403.
func HideDenials() Option { return func(o *options) { o.HideDenials = true } }

// AllowAnonymous checks anonymous users as everyone. Their denial is still 401.
func AllowAnonymous() Option { return func(o *options) { o.AllowAnonymous = true } }

// Expected gives a guard the decision of your previous system, like [remit.Expected].
func Expected(decide func(*http.Request) bool) Option {
	return func(o *options) { o.expected = decide }
}

// Require returns middleware that allows requests whose subject has a permission on a resource. The resource is a
// template: {id} inserts the path value of that name as one segment, and {path...} inserts a value that can span
// several. Require panics if the template is invalid.
func (z *Authorization) Require(permission, resource string, options ...Option) func(http.Handler) http.Handler {
	return z.RequireFunc(permission, filler(resource), options...)
}

// RequireFunc is like Require, but calls a function to compute the resource, for example with [remit.Resource].
func (z *Authorization) RequireFunc(permission string, resource func(*http.Request) (string, error), options ...Option) func(http.Handler) http.Handler {
	o := z.configure(options)
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r, s := z.enter(r, o)
			guard := route.Guard{Options: o.Options, Permission: permission, Parents: z.Parents}
			guard.Resource = func() (string, error) { return resource(r) }
			if o.expected != nil {
				guard.Expected = func() bool { return o.expected(r) }
			}
			if err := s.Require(r.Context(), guard); err != nil {
				z.refuse(w, r, s.statusOf(r.Context(), err))
				return
			}
			next.ServeHTTP(w, r)
		})
	}
}

// Handle adapts a handler that checks rows or filters lists. It should return its authorizer's errors before it writes,
// so that they become responses. A [StatusError] becomes that status, and any other error is logged, and becomes 500.
//
// Without [AllowAnonymous], the handler runs only if the request has a subject. The freshness query is made before it
// starts, so it can make its checks inside a transaction.
func (z *Authorization) Handle(handler func(http.ResponseWriter, *http.Request, *remit.Authorizer) error, options ...Option) http.Handler {
	o := z.configure(options)
	if o.expected != nil {
		panic("remit: Expected is an option of guards: in a handler, pass remit.Expected to the check")
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r, s := z.enter(r, o)
		if err := s.RequireCaller(s.Options); err != nil {
			z.refuse(w, r, s.statusOf(r.Context(), err))
			return
		}
		s.Authorizer.Prepare(r.Context())
		if err := handler(w, r, s.Authorizer); err != nil {
			z.refuse(w, r, s.statusOf(r.Context(), err))
		}
	})
}

// Job returns the authorizer for one run of a background job. The tenant is a path such as /ws/1, or empty.
func (z *Authorization) Job(who remit.Subject, tenant string) *remit.Authorizer {
	return z.core().Job(who, tenant)
}

// Authorizer returns that of the context's user, in a request which has passed a guard or [Authorization.Handle]. It panics
// for any other.
func Authorizer(ctx context.Context) *remit.Authorizer {
	s, ok := ctx.Value(stateKey{}).(state)
	if !ok {
		panic("remit: the request has no authorizer: wrap its handler with Require or Handle of an Authorization")
	}
	s.identify(s.latest.WithContext(ctx))
	return s.Authorizer
}

func (z *Authorization) core() remit.Authorization {
	return remit.Authorization{Client: z.Client, Database: z.Database, Config: z.Config, NoFailFast: z.NoFailFast}
}

// configure validates the settings while the routes are built, so that a mistake stops the application from starting.
func (z *Authorization) configure(all []Option) (o options) {
	if err := z.core().Validate(); err != nil {
		panic(err)
	}
	if z.Subject == nil {
		panic("remit: the Authorization has no Subject: set it to a function that returns the signed-in user")
	}
	if z.Tenant != "" {
		route.Parse(z.Tenant)
	}
	o.HideDenials = z.HideDenials
	for _, set := range all {
		set(&o)
	}
	return o
}

type stateKey struct{}

// state is what a request has from the guards so far.
type state struct {
	route.Request
	route.Options
	owner   *Authorization
	tenant  string
	current *route.Current
	latest  *http.Request // as the last guard has seen it
}

// enter gives a request its authorizer, unless an earlier guard has done so for the same user. One outside the router has not
// seen the tenant.
func (z *Authorization) enter(r *http.Request, o options) (*http.Request, state) {
	s, _ := r.Context().Value(stateKey{}).(state)
	if s.owner != z {
		s = state{}
	}
	s.HideDenials = s.HideDenials || o.HideDenials
	s.AllowAnonymous = s.AllowAnonymous || o.AllowAnonymous
	s.owner = z
	s.identify(r)
	return r.WithContext(context.WithValue(r.Context(), stateKey{}, s)), s
}

// identify finds the request's user and tenant, and keeps the authorizer if they are the same as before.
func (s *state) identify(r *http.Request) {
	z := s.owner
	tenant, tenantErr := z.tenantOf(r)
	tenant = cmp.Or(tenant, s.tenant) // an inner router drops the outer one's parameters
	if s.current == nil || s.tenant != tenant || tenantErr != nil {
		s.current = &route.Current{}
	}
	s.tenant = tenant
	s.latest = r
	s.Request = s.current.Request(z.core(), route.Identity{
		Subject: func() (remit.Subject, error) { return z.Subject(r) },
		Describe: func() (_ string, values map[string]string, err error) {
			if z.Values != nil {
				values, err = z.Values(r)
			}
			return tenant, values, errors.Join(err, tenantErr)
		},
		AllowAnonymous: s.AllowAnonymous,
	})
}

func (z *Authorization) tenantOf(r *http.Request) (string, error) {
	if z.TenantFunc != nil {
		return z.TenantFunc(r)
	}
	return route.Tenant(z.Tenant, func(name string) (string, error) {
		if !hasParameter(r, name) {
			return "", route.ErrNoParameter
		}
		return r.PathValue(name), nil
	})
}

func (s state) statusOf(ctx context.Context, err error) int {
	if own, _ := errors.AsType[StatusError](err); own >= 400 && own <= 499 {
		return int(own)
	}
	if !route.IsOutcome(err) {
		slog.ErrorContext(ctx, "the handler failed", "error", err)
		return http.StatusInternalServerError
	}
	code := s.Code(ctx, err, s.HideDenials)
	if code == codes.NotFound {
		return http.StatusNotFound
	}
	return statuses[code]
}

func (z *Authorization) refuse(w http.ResponseWriter, r *http.Request, status int) {
	if z.Refuse != nil {
		z.Refuse(w, r, status)
		return
	}
	http.Error(w, http.StatusText(status), status)
}

// hasParameter also works with routers that set path values, but no pattern.
func hasParameter(r *http.Request, name string) bool {
	return r.PathValue(name) != "" || strings.Contains(r.Pattern, "{"+name+"}") || strings.Contains(r.Pattern, "{"+name+"...}")
}
