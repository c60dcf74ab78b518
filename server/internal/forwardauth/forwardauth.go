// Package forwardauth serves the authorization requests of reverse proxies: nginx auth_request, Traefik forwardAuth, Caddy forward_auth
// and Envoy's HTTP ext_authz. It finds the route and the user of the original request, and makes an ordinary check with the proxy's key.
//
// Most headers of these requests come from the proxy's client, and most proxies send a denial to that client unchanged. So the package
// reads only the headers that it names, and a response has nothing but a status and what the application needs.
package forwardauth

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"runtime"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/httpapi"
	"github.com/remit-io/remit/server/internal/ratelimit"
	"github.com/remit-io/remit/server/internal/routes"
	"github.com/remit-io/remit/server/signin"
)

const (
	// base is followed by the dialect and the application. The proxy's configuration sets both, so a client can choose neither.
	base = "/forward-auth/v1/"
	// keyHeader holds the proxy's API key, because Authorization holds the user's token.
	keyHeader       = "Remit-Proxy-Key"
	principalHeader = "Remit-Principal"
)

// Config connects the endpoint to a node.
type Config struct {
	Conn    grpc.ClientConnInterface
	Options httpapi.Options
	// Routes is nil if the node has no route table.
	Routes   *routes.File
	State    func() *fsm.State
	Verifier *signin.Verifier
	// Ended receives the outcome of every request.
	Ended  func(*Outcome)
	Logger *slog.Logger
}

type handler struct {
	Config
	permissions permissionsv1.PermissionsServiceClient
	access      accessv1.AccessServiceClient
	verifying   slots
	warnings    ratelimit.Limiter
	started     time.Time
	next        http.Handler
}

// Handler serves the paths below /forward-auth/v1/, and passes all others to next.
func Handler(cfg Config, next http.Handler) http.Handler {
	return &handler{
		Config: cfg, next: next, started: time.Now(), verifying: make(slots, max(runtime.GOMAXPROCS(0)/2, 1)),
		permissions: permissionsv1.NewPermissionsServiceClient(cfg.Conn), access: accessv1.NewAccessServiceClient(cfg.Conn),
	}
}

// ServeHTTP works on the raw request target: with Envoy it ends in the client's path, which must not be decoded or cleaned.
func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	rest, ours := strings.CutPrefix(r.RequestURI, base)
	if !ours {
		h.next.ServeHTTP(w, r)
		return
	}
	var at endpoint
	at.dialect, at.application, _ = strings.Cut(rest, "/")
	if end := strings.IndexAny(at.application, "/?"); end >= 0 {
		at.application, at.suffix = at.application[:end], at.application[end:]
	}
	if at.dialect == explainEndpoint {
		h.explain(w, r, at.application)
		return
	}
	o := &Outcome{Application: strings.Clone(httpapi.Excerpt(at.application)), Address: addressOf(r)}
	o.Result, o.Cause = h.authorize(w, r, at, o)
	o.Cause = httpapi.Shorten(o.Cause, maxLoggedBytes)
	h.report(o)
	respond(w, o, at.dialect != nginx)
}

// An endpoint is the part of the request target after base: DIALECT/APPLICATION, and a suffix.
type endpoint struct{ dialect, application, suffix string }

// authorize decides a request, and records in o what it learns on the way.
func (h *handler) authorize(w http.ResponseWriter, r *http.Request, at endpoint, o *Outcome) (result Result, cause string) {
	keys := r.Header.Values(keyHeader)
	authorization := ""
	if len(keys) == 1 && keys[0] != "" {
		authorization = "Bearer " + keys[0]
	}
	call, caller, err := h.authenticate(w, r.WithContext(context.WithValue(r.Context(), outcomeKey{}, o)), authorization)
	if err != nil && authorization == "" {
		return InvalidProxyKey, "set the header " + keyHeader + " to one API key in the proxy's configuration"
	}
	if err != nil {
		return failure(err)
	}
	o.Caller = &caller
	app, err := h.application(at.application, caller)
	if err != nil {
		return Misconfigured, err.Error()
	}
	original, err := readOriginal(r, at)
	o.describe(original)
	if errors.Is(err, errMisconfigured) {
		return Misconfigured, err.Error()
	}
	if err == nil {
		err = requireUnambiguous(r.Header, app)
	}
	if err != nil {
		return Ambiguous, err.Error()
	}

	announced, isPreflight := preflight(original, r.Header, app)
	if isPreflight {
		original.method = announced
	}
	route, resource, err := app.Match(original.method, original.host, original.target)
	if route != nil {
		o.Route, o.Project, o.Permission, o.Resource = route.Pattern, route.Project, route.Permission, resource
	}
	switch {
	case err != nil:
		return mismatch(err), err.Error()
	case route.Public || isPreflight:
		return Public, ""
	}

	u, result, cause := h.user(r, app, caller.Organisation.ID)
	if result != "" && (result != NoCredentials || !route.Anonymous) {
		return result, cause
	}
	o.Principal, o.GroupsUnknown = u.principal, u.groupsUnknown
	var header metadata.MD
	response, err := h.permissions.Check(call.Context, &permissionsv1.CheckPermissionRequest{
		ProjectName: route.Project, PrincipalId: u.principal, Everyone: result == NoCredentials, Groups: u.groups,
		Permissions: []string{route.Permission}, ResourceUris: []string{resource}, Consistency: consistencyOf(app),
	}, grpc.Header(&header))
	if err != nil {
		o.retryAfter = header.Get("retry-after")
		return failure(err)
	}
	o.Checked = true
	switch {
	case response.Passed:
		return Allowed, ""
	case result == NoCredentials: // signing in may help
		return result, cause
	}
	return Denied, ""
}

var notAKey = reason.New(codes.Unauthenticated, "API_KEY_INVALID", "this endpoint requires an API key, not a user's token")

// authenticate admits a request with an API key. Of the request's own headers, only the trace context reaches the call.
func (h *handler) authenticate(w http.ResponseWriter, r *http.Request, authorization string) (*httpapi.Call, fsm.Caller, error) {
	own := &http.Request{RemoteAddr: r.RemoteAddr, Header: http.Header{
		"Authorization": {authorization}, "Traceparent": r.Header["Traceparent"], "Tracestate": r.Header["Tracestate"],
	}}
	call, err := h.Options.Begin(w, own.WithContext(r.Context()))
	if err != nil {
		return nil, fsm.Caller{}, err
	}
	_, secret, _ := strings.Cut(authorization, " ")
	caller, ok := h.State().Caller(sha256.Sum256([]byte(secret)))
	if !ok {
		return nil, caller, notAKey.With()
	}
	return call, caller, nil
}

// application returns the routes that a caller may use under a name.
func (h *handler) application(name string, caller fsm.Caller) (*routes.Application, error) {
	if h.Routes == nil {
		return nil, errors.New("this node has no route table: start it with --forward-auth-routes")
	}
	app := h.Routes.Table()[name]
	if app == nil || app.Organisation != (fsm.ID{}) && app.Organisation != caller.Organisation.ID {
		return nil, fmt.Errorf("the route table has no application %q for this key's organisation: check the URL and the key", httpapi.Excerpt(name))
	}
	return app, nil
}

func consistencyOf(app *routes.Application) permissionsv1.Consistency {
	if app.FullyConsistent {
		return permissionsv1.Consistency_FULLY_CONSISTENT
	}
	return permissionsv1.Consistency_MINIMIZE_LATENCY
}

// mismatch classifies an error of Application.Match.
func mismatch(err error) Result {
	if errors.Is(err, routes.ErrNoRoute) {
		return NoRoute
	}
	return Ambiguous
}

// failure classifies the error of a call that the proxy's key made. It is never 401 or 403: those would blame the user.
func failure(err error) (result Result, cause string) {
	err = reason.Ensure(err)
	cause = reason.Of(err) + ": " + status.Convert(err).Message()
	if reason.Of(err) == "TYPE_MISMATCH" { // any user can send such a URL
		return Denied, cause
	}
	if reason.Of(err) == "MAPPING_STALE" { // whose code would blame the proxy's configuration
		return Unavailable, cause
	}
	switch status.Code(err) {
	case codes.Unauthenticated:
		return InvalidProxyKey, cause
	case codes.ResourceExhausted:
		return RateLimited, cause
	case codes.PermissionDenied, codes.NotFound, codes.InvalidArgument, codes.FailedPrecondition:
		return Misconfigured, cause
	}
	return Unavailable, cause
}
