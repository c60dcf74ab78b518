package main

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/zitadel/oidc/v3/example/server/storage"
	"github.com/zitadel/oidc/v3/pkg/oidc"
	"github.com/zitadel/oidc/v3/pkg/op"
)

// store is the example's storage, with other clients and with groups.
type store struct {
	*storage.Storage
	users   *users
	clients map[string]client

	mu     sync.Mutex
	issued map[string][]string // refresh tokens by user
}

func newStore(users *users, redirects []string, lifetime time.Duration) *store {
	console, cli := storage.WebClient("console", "console-secret"), storage.NativeClient("cli")
	return &store{
		Storage: storage.NewStorageWithClients(users, map[string]*storage.Client{"console": console, "cli": cli}),
		users:   users,
		issued:  map[string][]string{},
		clients: map[string]client{
			"console": {console, redirects, lifetime},
			"cli":     {cli, []string{"http://{127.0.0.1,localhost}:*", "http://{127.0.0.1,localhost}:*/**"}, lifetime},
		},
	}
}

func (s *store) GetClientByClientID(_ context.Context, id string) (op.Client, error) {
	c, ok := s.clients[id]
	if !ok {
		return nil, errors.New("no such client")
	}
	return c, nil
}

func (s *store) SetUserinfoFromRequest(ctx context.Context, info *oidc.UserInfo, request op.IDTokenRequest, scopes []string) error {
	user, _ := s.users.find(request.GetSubject())
	info.AppendClaims("groups", append([]string{}, user.Groups...))
	return s.Storage.SetUserinfoFromRequest(ctx, info, request, scopes)
}

func (s *store) TokenRequestByRefreshToken(ctx context.Context, token string) (op.RefreshTokenRequest, error) {
	request, err := s.Storage.TokenRequestByRefreshToken(ctx, token)
	if err != nil {
		return nil, err
	}
	if _, ok := s.users.find(request.GetSubject()); !ok {
		return nil, errors.New("the user is disabled")
	}
	return request, nil
}

func (s *store) CreateAccessAndRefreshTokens(ctx context.Context, request op.TokenRequest, current string) (string, string, time.Time, error) {
	// The example forgets the client of a device, and would then refuse its refresh token.
	if device, ok := request.(*op.DeviceAuthorizationState); ok {
		request = &storage.AuthRequest{ApplicationID: device.ClientID, UserID: device.Subject, Scopes: device.Scopes}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	access, refresh, expiry, err := s.Storage.CreateAccessAndRefreshTokens(ctx, request, current)
	if err == nil {
		s.issued[request.GetSubject()] = append(s.issued[request.GetSubject()], refresh)
	}
	return access, refresh, expiry, err
}

func (s *store) countRefreshTokens(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	issued := s.issued[r.PathValue("name")]
	valid := 0
	for _, token := range issued {
		if _, err := s.Storage.TokenRequestByRefreshToken(r.Context(), token); err == nil {
			valid++
		}
	}
	_ = json.NewEncoder(w).Encode(map[string]int{"issued": len(issued), "valid": valid}) // fails if the client has gone
}

type client struct {
	*storage.Client
	redirects []string
	lifetime  time.Duration
}

func (c client) RedirectURIs() []string               { return nil }
func (c client) RedirectURIGlobs() []string           { return c.redirects }
func (c client) PostLogoutRedirectURIGlobs() []string { return nil }
func (c client) IDTokenLifetime() time.Duration       { return c.lifetime }
func (c client) IDTokenUserinfoClaimsAssertion() bool { return true }

func (c client) GrantTypes() []oidc.GrantType {
	grants := []oidc.GrantType{oidc.GrantTypeCode, oidc.GrantTypeRefreshToken}
	if c.ApplicationType() == op.ApplicationTypeNative {
		grants = append(grants, oidc.GrantTypeDeviceCode)
	}
	return grants
}
