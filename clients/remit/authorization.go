package remit

import (
	"cmp"
	"context"
	"errors"
	"maps"

	"github.com/remit-io/remit/clients/remit/internal/outcome"
)

// ErrUnauthenticated is the error of an [Authorization]'s authorizer for a request without a subject.
var ErrUnauthenticated = errors.New("authentication required")

// An Authorization creates the authorizers of an application. Servers use the Authorization of remithttp or remitgrpc,
// which build on this one. Use it directly in a worker, or to support another framework.
//
// Unlike those of [NewAuthorizer], its authorizers fail fast in an outage, and wait for a connection of the pool only
// as long as for the relay.
type Authorization struct {
	Client *Client
	// Database is required: [SQL] or [Pgx] with your pool, or [NoMapping].
	Database Database
	// Config has the settings of all authorizers.
	Config AuthorizerConfig
	// NoFailFast makes every check retry until its deadline, even with [Config.FailFastAfter].
	NoFailFast bool
}

// A Caller is what an authorizer needs to know about a request.
type Caller struct {
	// Subject is the zero value for an anonymous request.
	Subject Subject
	// Tenant replaces [AuthorizerConfig.Tenant], unless it is empty.
	Tenant string
	// Values are added to [AuthorizerConfig.Values].
	Values map[string]string
}

// Validate returns an error for a missing or invalid setting.
func (z Authorization) Validate() error {
	if z.Client == nil {
		return invalidArgument("INVALID_SETTING", "the Authorization has no Client: create one with remit.New")
	}
	if z.Database.queryRow == nil && !z.Database.isNoMapping {
		return invalidArgument("INVALID_SETTING", "the Authorization has no Database: "+
			"pass your pool to remit.SQL or remit.Pgx, or use remit.NoMapping() if the application writes to remit directly")
	}
	return z.Config.validate()
}

// Job returns the authorizer for one run of a background job. The tenant is a path such as /ws/1, or empty.
func (z Authorization) Job(who Subject, tenant string) *Authorizer {
	return z.Request(func() (Caller, error) { return Caller{Subject: who, Tenant: tenant}, nil })
}

// Request returns the authorizer of a request. If identify fails, so does every use of the authorizer, with that error.
// It panics if the settings are invalid.
func (z Authorization) Request(identify func() (Caller, error)) *Authorizer {
	if err := z.Validate(); err != nil {
		panic(err)
	}
	caller, err := identify()
	if err == nil && caller.Subject.Principal == "" && !caller.Subject.Everyone {
		err = ErrUnauthenticated
	}
	config := z.Config
	config.Tenant = cmp.Or(caller.Tenant, config.Tenant)
	config.Values = map[string]string{}
	maps.Copy(config.Values, z.Config.Values)
	maps.Copy(config.Values, caller.Values)

	a := NewAuthorizer(z.Client, z.Database, caller.Subject, config)
	a.isOfAuthorization = true
	a.failsFast = !z.NoFailFast
	a.unusable = err
	return a
}

// mark lets middleware recognize an error that it should turn into a response. Those of a page's query stay the application's.
func (a *Authorizer) mark(err error) error {
	if err == nil || !a.isOfAuthorization {
		return err
	}
	isOwn := Reason(err) != "" || errors.Is(err, ErrAccessDenied) || errors.Is(err, a.unusable)
	if !isOwn {
		return err
	}
	return outcome.Error{Err: err}
}

// authorizerKey is the context key of the authorizer that makes a call.
type authorizerKey struct{}

func callingAuthorizer(ctx context.Context) *Authorizer {
	a, _ := ctx.Value(authorizerKey{}).(*Authorizer)
	return a
}
