package rpc

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"time"

	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/ratelimit"
	"github.com/remit-io/remit/server/signin"
)

// metadataPerson is who has shown a token to the node that forwards a call. Only that node has verified it.
const metadataPerson = "remit-person-bin"

// loggedRejections is how many rejected tokens of an organisation the log has in a minute. Anybody can send them.
const loggedRejections = 60

// People finds out who shows a token.
type People struct {
	Verifier *signin.Verifier // nil if nobody can sign in
	logger   *slog.Logger
	logged   ratelimit.Limiter
	started  time.Time
}

func CallOfPerson(shown *fsm.Person, state *fsm.State) (*Call, error) {
	caller, err := state.Admit(shown, time.Now().UnixMilli())
	if err != nil {
		return nil, err
	}
	return &Call{State: state, Caller: caller, Op: undeclared}, nil
}

// known returns the call of somebody whose token was verified before, or nil.
func (p *People) known(secret string, state *fsm.State) *Call {
	if p.Verifier == nil || !signin.IsToken(secret) {
		return nil
	}
	shown, ok := p.Verifier.Known(secret)
	if !ok {
		return nil
	}
	c, _ := CallOfPerson(shown, state)
	return c
}

// takes reports whether a secret is to be verified as a token. Without providers, it is a wrong key as ever.
func (p *People) takes(secret string, state *fsm.State) bool {
	for range state.ProvidersNamed("") {
		return p.Verifier != nil && signin.IsToken(secret)
	}
	return false
}

// verify returns the call of who shows a token. A rejection is a *signin.Refusal, which callers must not hear.
func (p *People) verify(ctx context.Context, token string, state *fsm.State) (*Call, error) {
	shown, err := p.Verifier.Verify(ctx, state, token)
	if err != nil {
		return nil, err
	}
	c, err := CallOfPerson(shown, state)
	if err == nil && c.Caller.Person().GroupsUnknown {
		p.log(ctx, shown.Organisation, "a token omits its groups", "person", shown.Principal)
	}
	return c, err
}

// reject tells the operator why a token is rejected, and returns what its caller hears.
func (p *People) reject(ctx context.Context, err error) error {
	rejection, ok := errors.AsType[*signin.Refusal](err)
	if !ok {
		return err
	}
	var provider fsm.Provider
	if rejection.Provider != nil {
		provider = *rejection.Provider
	}
	p.log(ctx, provider.Organisation, "token rejected", "provider", provider.Name, "cause", rejection.Cause)
	if rejection.AddressDenied {
		return problem.ProviderAddressDenied.With()
	}
	if rejection.Unreachable {
		return problem.ProviderUnreachable.With()
	}
	return fsm.ErrTokenInvalid()
}

func (p *People) log(ctx context.Context, organisation fsm.ID, message string, values ...any) {
	if p.logged.Take(organisation, ratelimit.Management, loggedRejections, time.Since(p.started)).Wait == 0 {
		p.logger.Warn(message, append(values, "organisation", organisation, "address", peerOf(ctx))...)
	}
}

// whoCalls returns what another node needs to know who calls, and how fresh the response has to be.
func whoCalls(ctx context.Context, c *Call) metadata.MD {
	md := metadata.MD{}
	for _, name := range []string{
		MetadataAuthorization, MetadataOrganisation, metadataConsistency, metadataToken, metadataFreshMapping, metadataAllowStale,
	} {
		md.Append(name, metadata.ValueFromIncomingContext(ctx, name)...)
	}
	if shown := c.Caller.ShownPerson(); shown != nil {
		text, _ := json.Marshal(shown) // texts and numbers
		md.Set(metadataPerson, string(text))
		md.Delete(MetadataAuthorization)
	}
	return md
}

// forwardedPerson returns who another node says has signed in, or nil. From clients, that means nothing.
func forwardedPerson(ctx context.Context) (*fsm.Person, error) {
	if !isForwarded(ctx) {
		return nil, nil
	}
	text, err := single(ctx, metadataPerson)
	if err != nil || text == "" {
		return nil, err
	}
	shown := new(fsm.Person)
	if json.Unmarshal([]byte(text), shown) != nil {
		return nil, problem.HeaderMalformed.With(metadataPerson)
	}
	return shown, nil
}

// NameSelf makes a check by a person that names nobody a check about that person.
func (c *Call) NameSelf(q CheckRequest) {
	switch acting := q.GetActing(); {
	case c.Caller.Person() == nil:
	case acting != nil && acting.PrincipalId == "" && !acting.Everyone:
		acting.PrincipalId = c.Caller.Principal()
	case acting == nil && q.GetPrincipalId() == "":
		message := q.(proto.Message).ProtoReflect()
		message.Set(message.Descriptor().Fields().ByName("principal_id"), protoreflect.ValueOfString(c.Caller.Principal()))
	}
}

// namePrincipals fills in the principal of a request that is about everyone, or about the person who calls.
func (c *Call) namePrincipals() error {
	if c.Op.Prepare != nil {
		return c.Op.Prepare(c)
	}
	err := NameEveryone(c.Request)
	if q, ok := c.Request.(CheckRequest); ok && err == nil {
		c.NameSelf(q)
	}
	return err
}

// RequireGroups fails if a subject is the caller, whose token leaves the groups out. What is no yes may be wrong then.
func (c *Call) RequireGroups(principal string) error {
	if person := c.Caller.Person(); person != nil && person.GroupsUnknown && principal == person.Principal {
		return problem.GroupsUnknown.With(principal)
	}
	return nil
}
