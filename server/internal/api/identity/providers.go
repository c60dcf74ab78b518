package identity

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"slices"

	"github.com/remit-io/remit/fsm"
	identityv1 "github.com/remit-io/remit/proto/identity/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/signin"
)

// ConfigureProvider adds a provider, or replaces its settings.
func (s *Service) ConfigureProvider(ctx context.Context, req *identityv1.ConfigureProviderRequest) (*identityv1.ConfigureProviderResponse, error) {
	c, p := rpc.CallOf(ctx), cmp.Or(req.Provider, &identityv1.Provider{})
	if err := s.validateIssuer(c, p); err != nil {
		return nil, err
	}
	key, ok := fsm.ParseID(p.ScimKeyId)
	if !ok && p.ScimKeyId != "" {
		return nil, problem.KeyIDWrong.With(p.ScimKeyId)
	}
	if signin.AdmitsAnybody(p.Issuer, p.RequiredClaims, key != fsm.ID{}) {
		return nil, problem.IssuerPublic.With(p.Issuer)
	}
	_, token, err := s.Write(ctx, c, &fsm.PutProvider{
		Organisation: c.Caller.Organisation.ID, KeepSecret: p.ClientSecret == nil, SamePeople: req.SamePeople,
		Settings: fsm.ProviderSettings{
			Name: p.Name, Issuer: p.Issuer, Audiences: p.Audiences, Scopes: p.Scopes,
			ClientID: p.ClientId, ClientSecret: p.GetClientSecret(), CLIClientID: p.CliClientId, CLIClientSecret: p.CliClientSecret,
			SubjectClaim: cmp.Or(p.SubjectClaim, "sub"), NameClaim: p.NameClaim, GroupsClaim: p.GroupsClaim, RequiredClaims: p.RequiredClaims,
			SCIMKey: key, UsersByExternalID: p.UsersByExternalId, GroupsByExternalID: p.GroupsByExternalId,
		},
	})
	return &identityv1.ConfigureProviderResponse{Token: token}, err
}

// validateIssuer fails for an issuer at which nobody could sign in.
func (s *Service) validateIssuer(c *rpc.Call, p *identityv1.Provider) error {
	u, err := url.Parse(p.Issuer)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "" || u.User != nil || u.RawQuery+u.Fragment != "" {
		return problem.IssuerWrong.With(p.Issuer)
	}
	// Other nodes may allow a stored issuer, so an owner must still be able to restrict its provider.
	stored, exists := c.State.FindProvider(c.Caller.Organisation.ID, p.Name)
	if s.people.Verifier == nil || exists && stored.Issuer == p.Issuer {
		return nil
	}
	if err := s.people.Verifier.CheckIssuer(u); err != nil {
		return problem.IssuerDenied.With(p.Issuer, err.Error())
	}
	return nil
}

// ListProviders returns all providers of the caller's organisation.
func (s *Service) ListProviders(ctx context.Context, _ *identityv1.ListProvidersRequest) (*identityv1.ListProvidersResponse, error) {
	c := rpc.CallOf(ctx)
	resp := &identityv1.ListProvidersResponse{Token: s.TokenOf(c.State)}
	for _, p := range c.Caller.Organisation.Providers() {
		m := &identityv1.Provider{
			Name: p.Name, Issuer: p.Issuer, Audiences: p.Audiences, Scopes: p.Scopes,
			ClientId: p.ClientID, HasClientSecret: p.ClientSecret != "", CliClientId: p.CLIClientID, CliClientSecret: p.CLIClientSecret,
			SubjectClaim: p.SubjectClaim, NameClaim: p.NameClaim, GroupsClaim: p.GroupsClaim, RequiredClaims: p.RequiredClaims,
			UsersByExternalId: p.UsersByExternalID, GroupsByExternalId: p.GroupsByExternalID, Users: int32(p.Count(false)), Groups: int32(p.Count(true)),
		}
		if p.SCIMKey != (fsm.ID{}) {
			m.ScimKeyId = p.SCIMKey.String()
		}
		resp.Providers = append(resp.Providers, m)
	}
	return resp, nil
}

// DeleteProvider deletes a provider, or some of what its people and groups have.
func (s *Service) DeleteProvider(ctx context.Context, req *identityv1.DeleteProviderRequest) (*identityv1.DeleteProviderResponse, error) {
	c := rpc.CallOf(ctx)
	result, token, err := s.Write(ctx, c, &fsm.DeleteProvider{Organisation: c.Caller.Organisation.ID, Name: req.Name})
	return &identityv1.DeleteProviderResponse{More: result.More, Token: token}, err
}

func replayDeleteProvider(_ *rpc.Call, _ *identityv1.DeleteProviderRequest, id fsm.ID, token string) (*identityv1.DeleteProviderResponse, error) {
	return &identityv1.DeleteProviderResponse{More: fsm.RemovalOf(id).More, Token: token}, nil
}

// TryToken says who a token stands for, or why it is rejected. Of the tokens of other organisations, it says nothing.
func (s *Service) TryToken(ctx context.Context, req *identityv1.TryTokenRequest) (*identityv1.TryTokenResponse, error) {
	c := rpc.CallOf(ctx)
	if s.people.Verifier == nil {
		return &identityv1.TryTokenResponse{Cause: "sign-in is not enabled on this node"}, nil
	}
	shown, err := s.people.Verifier.Verify(ctx, ownProviders{c.State, c.Caller.Organisation.ID}, req.Jwt)
	if rejection, ok := errors.AsType[*signin.Refusal](err); ok {
		return &identityv1.TryTokenResponse{Cause: rejection.Cause}, nil
	} else if err != nil {
		return nil, err
	}
	resp := &identityv1.TryTokenResponse{PrincipalId: shown.Principal, Name: shown.Name, Until: convert.Until(shown.Until)}
	as, err := rpc.CallOfPerson(shown, c.State)
	if err != nil {
		resp.Cause = err.Error()
		return resp, nil
	}
	resp.PrincipalId, resp.Groups, resp.GroupsUnknown = as.Caller.Principal(), slices.Collect(as.Caller.Groups()), as.Caller.Person().GroupsUnknown
	return resp, nil
}

// ownProviders hides the providers of other organisations.
type ownProviders struct {
	*fsm.State
	organisation fsm.ID
}

func (o ownProviders) ProviderOf(issuer, audience string) (*fsm.Provider, bool) {
	if p, ok := o.State.ProviderOf(issuer, audience); ok && p.Organisation == o.organisation {
		return p, true
	}
	return nil, false
}

func (o ownProviders) FindProvider(organisation fsm.ID, name string) (*fsm.Provider, bool) {
	if organisation != o.organisation {
		return nil, false
	}
	return o.State.FindProvider(organisation, name)
}

// GetSignIn tells anybody where people sign in.
func (s *Service) GetSignIn(_ context.Context, req *identityv1.GetSignInRequest) (*identityv1.GetSignInResponse, error) {
	if err := s.Fresh.Started(); err != nil {
		return nil, err
	}
	p, err := signInAt(s.Store.State(), req.OrganisationId, req.Name)
	if err != nil {
		return nil, err
	}
	resp := &identityv1.GetSignInResponse{
		Name: p.Name, OrganisationId: p.Organisation.String(), Issuer: p.Issuer, Scopes: p.Scopes, Console: p.ClientID != "",
		ClientId: p.CLIClientID, ClientSecret: p.CLIClientSecret,
	}
	if p.CLIClientID == "" && p.ClientSecret == "" { // a client with a secret is of no use to others
		resp.ClientId = p.ClientID
	}
	return resp, nil
}

// signInAt finds the one provider that somebody means.
func signInAt(state *fsm.State, organisation, name string) (found *fsm.Provider, err error) {
	all := state.ProvidersNamed(name)
	if organisation != "" {
		id, _ := fsm.ParseID(organisation)
		o, ok := state.Organisation(id)
		if !ok {
			return nil, problem.ProviderNotFound.With(name)
		}
		all = slices.Values(o.Providers())
	}
	for p := range all {
		switch {
		case name != "" && p.Name != name:
		case found != nil:
			return nil, problem.ProviderAmbiguous.With()
		default:
			found = p
		}
	}
	if found == nil {
		return nil, problem.ProviderNotFound.With(name)
	}
	return found, nil
}
