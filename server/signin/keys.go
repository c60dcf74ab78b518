package signin

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/remit-io/remit/fsm"
)

const (
	// Smaller RSA keys can be broken, and larger ones cost too much for what any stranger can send.
	minRSABits, maxRSABits = 2048, 4096
	maxKeys                = 100 // of an issuer
	// maxTries is how many keys are tried for a token that does not say which is its own.
	maxTries = 4
)

// A key is one with which an issuer signs.
type key struct {
	id         string
	public     crypto.PublicKey
	algorithms []jose.SignatureAlgorithm
	flaw       string // why it has no algorithms
}

// parseKey returns false for what is no public key for signatures. An issuer may publish such keys beside those that count.
func parseKey(text json.RawMessage) (key, bool) {
	var jwk jose.JSONWebKey
	if jwk.UnmarshalJSON(withoutCertificates(text)) != nil || jwk.Use != "" && jwk.Use != "sig" {
		return key{}, false
	}
	k := key{id: jwk.KeyID, public: jwk.Key}
	switch public := jwk.Key.(type) {
	case *rsa.PublicKey:
		if bits := public.N.BitLen(); bits < minRSABits || bits > maxRSABits {
			return key{id: k.id, flaw: fmt.Sprintf("has %d bits; expected %d to %d", bits, minRSABits, maxRSABits)}, true
		}
		k.algorithms = []jose.SignatureAlgorithm{jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512}
	case *ecdsa.PublicKey:
		byBits := map[int]jose.SignatureAlgorithm{256: jose.ES256, 384: jose.ES384, 521: jose.ES512}
		k.algorithms = []jose.SignatureAlgorithm{byBits[public.Params().BitSize]}
	case ed25519.PublicKey:
		k.algorithms = []jose.SignatureAlgorithm{jose.EdDSA}
	default:
		return key{}, false
	}
	if jwk.Algorithm != "" {
		k.algorithms = slices.DeleteFunc(k.algorithms, func(a jose.SignatureAlgorithm) bool { return string(a) != jwk.Algorithm })
	}
	return k, true
}

// withoutCertificates removes the X.509 members of a JWK. Verification does not use them, and the library would reject the key for a
// flaw in them, such as a negative serial number.
func withoutCertificates(jwk json.RawMessage) json.RawMessage {
	var members map[string]json.RawMessage
	if json.Unmarshal(jwk, &members) != nil {
		return jwk
	}
	maps.DeleteFunc(members, func(name string, _ json.RawMessage) bool { return strings.HasPrefix(name, "x5") })
	jwk, _ = json.Marshal(members) // each was valid JSON
	return jwk
}

// verifySignature returns for how long it can be believed that the key is not withdrawn.
func (v *Verifier) verifySignature(ctx context.Context, p *fsm.Provider, t *jwt) (recheck time.Time, _ *Refusal) {
	unreachable := func(err error) *Refusal {
		return &Refusal{Provider: p, Unreachable: true, AddressDenied: IsAddressDenied(err), Cause: "cannot fetch the provider's signing keys: " + err.Error()}
	}
	began := v.now()
	pub, err := v.published(ctx, p.Issuer)
	if err != nil {
		return recheck, unreachable(err)
	}
	wrong := t.verify(pub.keys)
	if wrong != nil && pub.fetched.Before(began) { // the issuer may have a new key
		newer, err := v.publishedAnew(ctx, p.Issuer)
		if err != nil && !slices.ContainsFunc(pub.keys, func(k key) bool { return k.id == t.header.KeyID }) {
			return recheck, unreachable(err)
		}
		if err == nil && newer != pub {
			pub, wrong = newer, t.verify(newer.keys)
		}
	}
	if wrong != nil {
		return recheck, refuse(p, "%s", wrong)
	}
	if recheck = pub.fetched.Add(refreshAfter); recheck.Before(began) { // newer keys are on their way, or the issuer is down
		recheck = began.Add(fetchPause)
	}
	return recheck, nil
}

// verify takes only the issuer's keys, and never one that the token brings or points to.
func (t *jwt) verify(keys []key) error {
	id, algorithm := t.header.KeyID, jose.SignatureAlgorithm(t.header.Algorithm)
	var unfit *key
	tries := 0
	for i, k := range keys {
		switch {
		case id != "" && id != k.id:
		case !slices.Contains(k.algorithms, algorithm):
			unfit = &keys[i]
		case tries < maxTries:
			tries++
			if _, err := t.signed.Verify(k.public); err == nil {
				return nil
			}
		}
	}
	switch {
	case tries > 0:
		return fmt.Errorf("the token's signature does not match the issuer's key %s", quote(id))
	case unfit == nil:
		return fmt.Errorf("the issuer has no signing key %s", quote(id))
	case unfit.flaw != "":
		return fmt.Errorf("the issuer's key %s %s", quote(unfit.id), unfit.flaw)
	}
	return fmt.Errorf("the issuer's key %s does not support the token's algorithm %s", quote(unfit.id), algorithm)
}
