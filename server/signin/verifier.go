package signin

import (
	"context"
	"crypto/cipher"
	"crypto/x509"
	"fmt"
	"hash/maphash"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/remit-io/remit/fsm"
)

const (
	// MaxTokenBytes leaves 1 KiB of a request's headers for all the others.
	MaxTokenBytes = 15 << 10
	// These bound the memory for tokens that were verified, and for what issuers have published.
	maxKnownBytes  = 16 << 20
	maxIssuerBytes = 8 << 20
)

// Config says what a Verifier may fetch, and how it seals.
type Config struct {
	// PrivateIssuers are the private or loopback networks that the operator allows. Plain HTTP goes only to these.
	PrivateIssuers []netip.Prefix
	// RootCAs is nil for those of the machine.
	RootCAs *x509.CertPool
	// Proxy leads to all issuers outside PrivateIssuers; nil for none. The environment's proxy is never used.
	Proxy *url.URL
	// SessionKey seals sessions. If it is zero, the Verifier draws one that no other has.
	SessionKey [32]byte
	// SecondarySessionKeys only open sessions, during a rotation. A zero key opens none.
	SecondarySessionKeys [][32]byte
}

// A Verifier reads the tokens of identity providers, and sessions. Many goroutines can use it at a time.
type Verifier struct {
	client    *http.Client
	allowed   networks // Config.PrivateIssuers
	aead      cipher.AEAD
	secondary []cipher.AEAD // these only open
	now       func() time.Time

	seed  maphash.Seed
	known *cache[uint64, knownToken]

	mu      sync.Mutex // guards what issuers holds
	issuers *cache[string, *issuer]
	open    context.Context // ends with Close
	close   context.CancelFunc
	fetches sync.WaitGroup
}

// New returns a Verifier. It fetches nothing until a token needs it.
func New(cfg Config) *Verifier {
	v := &Verifier{
		client: newClient(cfg), allowed: cfg.PrivateIssuers, aead: newAEAD(cfg.SessionKey), now: time.Now, seed: maphash.MakeSeed(),
		known: newCache[uint64, knownToken](maxKnownBytes), issuers: newCache[string, *issuer](maxIssuerBytes),
	}
	for _, key := range cfg.SecondarySessionKeys {
		v.secondary = append(v.secondary, newAEAD(key))
	}
	v.open, v.close = context.WithCancel(context.Background())
	return v
}

// Close ends what is being fetched. Nothing is fetched after that.
func (v *Verifier) Close() {
	v.mu.Lock()
	v.close()
	v.mu.Unlock()
	v.fetches.Wait()
}

// HTTPClient is for URLs that tenants have named. It is bounded in time, size and redirects, and refuses private addresses.
func (v *Verifier) HTTPClient() *http.Client { return v.client }

// IsToken reports whether a secret has the form of a JWT or of a session.
func IsToken(secret string) bool {
	if !strings.HasPrefix(secret, "ey") && !strings.HasPrefix(secret, "ew") { // as a JSON object begins in base64
		return strings.HasPrefix(secret, sessionPrefix)
	}
	// The claims can be long, and each call comes here. No signature has 1 KiB.
	_, rest, _ := strings.Cut(secret, ".")
	return strings.Contains(rest[max(len(rest)-1024, 0):], ".")
}

// Verify returns who a JWT or a session stands for. The person is shared: only read it. Each error is a *Refusal.
func (v *Verifier) Verify(ctx context.Context, providers Providers, token string) (*fsm.Person, error) {
	var (
		person  *fsm.Person
		recheck time.Time
		refusal *Refusal
	)
	switch {
	case len(token) > MaxTokenBytes:
		refusal = refuse(nil, "the token is %d bytes; the limit is %d: configure the provider to include fewer groups", len(token), MaxTokenBytes)
	case strings.HasPrefix(token, sessionPrefix):
		person, refusal = v.verifySession(providers, token)
		recheck = v.now().Add(refreshAfter)
	default:
		person, recheck, refusal = v.verifyJWT(ctx, providers, token)
	}
	if refusal != nil {
		return nil, refusal
	}
	v.remember(token, person, recheck)
	return person, nil
}

func refuse(p *fsm.Provider, format string, args ...any) *Refusal {
	return &Refusal{Provider: p, Cause: fmt.Sprintf(format, args...)}
}
