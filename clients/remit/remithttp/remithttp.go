// Package remithttp provides net/http middleware that authorizes requests with remit.
//
//	authorization := &remithttp.Authorization{Client: client, Database: remit.SQL(db), Subject: signedIn}
//	mux.Handle("GET /documents/{id}", authorization.Require("document.read", "/documents/{id}")(showDocument))
//	mux.Handle("GET /documents", authorization.Handle(listDocuments))
//
// A handler runs only if the check passes. Otherwise the response is 401 if there is no subject, 403 if the
// check is denied, 400 if the resource is invalid, and 503 on any other error, which is logged with
// [log/slog]. Your own functions can choose a 4xx status with a [StatusError].
package remithttp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/clients/remit/internal/route"
)

// A Guard creates middleware that checks with a client. It does not wait for a mapping's relay, so prefer an [Authorization].
type Guard struct {
	Client *remit.Client
	// Subject identifies the sender of a request. For an unauthenticated request, it returns the zero
	// Subject, or [remit.Everyone] for public pages.
	Subject func(*http.Request) (remit.Subject, error)
	// Refuse writes the response to a rejected request. By default, the body is the status text.
	Refuse func(w http.ResponseWriter, r *http.Request, status int)
	// Parents, if set, looks up the parents of the resource in your database. Never take them from the
	// request: see [remit.Link]. For a resource that does not exist, return none or a [StatusError].
	Parents func(ctx context.Context, resource string) ([]remit.Link, error)
}

// A StatusError rejects a request with an HTTP status from 400 to 499. Return it, wrapped or not, from a
// function that looks up the subject, resource or parents: StatusError(http.StatusNotFound) for a missing row.
type StatusError int

func (e StatusError) Error() string { return fmt.Sprintf("%d %s", int(e), http.StatusText(int(e))) }

var statuses = map[codes.Code]int{
	codes.Unauthenticated:  http.StatusUnauthorized,
	codes.PermissionDenied: http.StatusForbidden,
	codes.InvalidArgument:  http.StatusBadRequest,
	codes.Unavailable:      http.StatusServiceUnavailable,
}

// Require allows requests whose subject has a permission on a resource. The resource is a template: {id}
// inserts the path value of that name as one segment, and {path...} inserts a value that can span several.
// Require panics if the template is invalid.
func (g Guard) Require(permission, resource string) func(http.Handler) http.Handler {
	return g.RequireFunc(permission, filler(resource))
}

// filler returns a function that inserts the path values of a request into a template.
func filler(resource string) func(*http.Request) (string, error) {
	template := route.Parse(resource)
	return func(r *http.Request) (string, error) {
		return template.Fill(func(name string) (string, error) {
			value := r.PathValue(name)
			if value == "" && !strings.Contains(r.Pattern, "{"+name) { // a mistake in the program, and not of its caller
				return "", fmt.Errorf("the route %q has no parameter {%s} for the template %s", r.Pattern, name, resource)
			}
			return value, nil
		})
	}
}

// RequireFunc is like Require, but calls a function to compute the resource, for example with
// [remit.Resource].
func (g Guard) RequireFunc(permission string, resource func(*http.Request) (string, error)) func(http.Handler) http.Handler {
	if g.Client == nil || g.Subject == nil {
		panic("remit: a Guard requires a Client and a Subject")
	}
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var own int
			code := route.Judge(r.Context(), g.Client,
				func() (remit.Subject, error) { return g.Subject(r) }, permission, func() (string, error) { return resource(r) }, g.Parents,
				func(err error) bool {
					if status, _ := errors.AsType[StatusError](err); status >= 400 && status <= 499 {
						own = int(status)
					}
					return own != 0
				})
			switch status := cmp.Or(own, statuses[code]); {
			case code == codes.OK:
				next.ServeHTTP(w, r)
			case g.Refuse != nil:
				g.Refuse(w, r, status)
			default:
				http.Error(w, http.StatusText(status), status)
			}
		})
	}
}
