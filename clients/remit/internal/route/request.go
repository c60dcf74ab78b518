package route

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"

	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/clients/remit/internal/outcome"
	"github.com/remit-io/remit/index"
)

// ErrNoParameter says that a route or message has no parameter of some name.
var ErrNoParameter = errors.New("no such parameter")

// tenantTemplates has each [Template] by its text, which is a field of an authorization, and needed several times in a request.
var tenantTemplates sync.Map

// Tenant fills a template for tenants. The result is empty if there is no template, or if the route lacks its parameters.
func Tenant(template string, value func(parameter string) (string, error)) (string, error) {
	if template == "" {
		return "", nil
	}
	parsed, isParsed := tenantTemplates.Load(template)
	if !isParsed {
		parsed = Parse(template)
		tenantTemplates.Store(template, parsed)
	}
	tenant, err := parsed.(Template).Fill(value)
	if errors.Is(err, ErrNoParameter) {
		return "", nil
	}
	return tenant, err
}

// Options are what one route can choose.
type Options struct {
	HideDenials    bool
	AllowAnonymous bool
}

// A Request is what the guards and the handler of one request share.
type Request struct {
	Authorizer *remit.Authorizer

	unidentified error // why the application's functions could not describe the caller
	lacksSubject bool  // even if the authorizer checks as everyone instead
	isAnonymous  bool  // also if the application's subject is everyone
}

// newRequest identifies the caller.
func newRequest(z remit.Authorization, allowAnonymous bool, identify func() (remit.Caller, error)) Request {
	var r Request
	r.Authorizer = z.Request(func() (remit.Caller, error) {
		caller, err := identify()
		r.unidentified = err
		r.isAnonymous = err == nil && caller.Subject.Principal == ""
		r.lacksSubject = r.isAnonymous && !caller.Subject.Everyone
		if r.lacksSubject && allowAnonymous {
			caller.Subject = remit.Everyone()
		}
		return caller, err
	})
	return r
}

// A Guard is the check before a handler. Parents and Expected can be nil.
type Guard struct {
	Options
	Permission string
	Resource   func() (string, error)
	Parents    func(ctx context.Context, resource string) ([]remit.Link, error)
	Expected   func() bool
}

// RequireCaller is the part of a guard that needs no resource.
func (r Request) RequireCaller(o Options) error {
	if r.unidentified != nil {
		return outcome.Error{Err: r.unidentified}
	}
	if r.lacksSubject && !o.AllowAnonymous {
		return outcome.Error{Err: remit.ErrUnauthenticated}
	}
	return nil
}

// Require returns nil if the request passes a guard, and otherwise an error that [Request.Code] translates.
func (r Request) Require(ctx context.Context, g Guard) error {
	if err := r.RequireCaller(g.Options); err != nil {
		return err
	}
	if err := r.check(ctx, g); err != nil {
		return outcome.Error{Err: err}
	}
	return nil
}

func (r Request) check(ctx context.Context, g Guard) error {
	resource, err := g.Resource()
	if err != nil {
		return err
	}
	if _, err := index.ParseURI(resource); err != nil {
		return errNoResource
	}
	var options []remit.QuestionOption
	if g.Parents != nil {
		links, err := g.Parents(ctx, resource)
		if err != nil {
			return err
		}
		options = append(options, remit.Links(links...))
	}
	if g.Expected != nil {
		options = append(options, remit.Expected(g.Expected()))
	}
	return r.Authorizer.Require(ctx, g.Permission, resource, options...)
}

// IsOutcome reports whether an error comes from a guard, or from the authorizer of an authorization.
func IsOutcome(err error) bool {
	_, ok := errors.AsType[outcome.Error](err)
	return ok
}

// unfitInput has the reasons that any caller can provoke, as with a list for the tenant /ws/seven, but a wrong template too.
var unfitInput = []string{"INVALID_TEMPLATE", "INVALID_FIXED_COLUMN", "INVALID_TEXT"}

// Code translates an outcome, and logs it unless only the caller can be the cause.
func (r Request) Code(ctx context.Context, err error, hideDenials bool) codes.Code {
	isDenial := errors.Is(err, remit.ErrAccessDenied)
	switch {
	case errors.Is(err, remit.ErrUnauthenticated), isDenial && r.isAnonymous:
		return codes.Unauthenticated
	case isDenial && hideDenials:
		return codes.NotFound
	case isDenial:
		return codes.PermissionDenied
	case errors.Is(err, errNoResource), remit.Reason(err) == "INVALID_RESOURCE_URI", remit.Reason(err) == remit.TypeMismatch:
		return codes.InvalidArgument
	case slices.Contains(unfitInput, remit.Reason(err)):
		slog.WarnContext(ctx, "request rejected because its check or list is invalid", "error", err)
		return codes.InvalidArgument
	}
	if ctx.Err() != context.Canceled { // a caller that has gone is no failure
		slog.ErrorContext(ctx, "request rejected because the permission check failed", "error", err)
	}
	return codes.Unavailable
}
