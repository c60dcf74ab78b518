package signin

import (
	"crypto/cipher"
	"crypto/rand"
	"encoding/base64"
	"strings"

	"github.com/vmihailenco/msgpack/v5"
	"golang.org/x/crypto/chacha20poly1305"

	"github.com/remit-io/remit/fsm"
)

// sessionPrefix begins each session, and is the purpose for which it is sealed.
const sessionPrefix = "remit-session."

// newAEAD returns XChaCha20-Poly1305. Its nonces are long enough to be drawn, however much strangers make a node seal.
func newAEAD(key [32]byte) cipher.AEAD {
	if key == [32]byte{} {
		rand.Read(key[:])
	}
	aead, err := chacha20poly1305.NewX(key[:])
	if err != nil {
		panic(err) // only for a key of another size
	}
	return aead
}

// Seal returns a text, fit for cookies and URLs, that only nodes with the same key can read or make.
func (v *Verifier) Seal(purpose string, data []byte) string {
	nonce := make([]byte, v.aead.NonceSize(), v.aead.NonceSize()+len(data)+v.aead.Overhead())
	rand.Read(nonce)
	return base64.RawURLEncoding.EncodeToString(v.aead.Seal(nonce, nonce, data, []byte(purpose)))
}

// Open returns what was sealed for the same purpose, with the primary key or a secondary one.
func (v *Verifier) Open(purpose, text string) ([]byte, bool) {
	if data, ok := unseal(v.aead, purpose, text); ok {
		return data, true
	}
	for _, aead := range v.secondary {
		if data, ok := unseal(aead, purpose, text); ok {
			return data, true
		}
	}
	return nil, false
}

// SealedWithPrimary reports whether a text was sealed with the key that Seal uses.
func (v *Verifier) SealedWithPrimary(purpose, text string) bool {
	_, ok := unseal(v.aead, purpose, text)
	return ok
}

func unseal(aead cipher.AEAD, purpose, text string) ([]byte, bool) {
	sealed, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(sealed) < aead.NonceSize() {
		return nil, false
	}
	data, err := aead.Open(nil, sealed[:aead.NonceSize()], sealed[aead.NonceSize():], []byte(purpose))
	return data, err == nil
}

// Session returns a bearer token that Verify takes until p.Until, as long as the provider's settings stay.
func (v *Verifier) Session(p *fsm.Person) string {
	// Without what all groups begin with, the session fits where the provider's token did.
	provider, _, _ := strings.Cut(p.Principal, "/")
	prefix := (&fsm.ProviderSettings{Name: provider}).Group("")
	short := *p
	short.Groups = nil
	for _, group := range p.Groups {
		short.Groups = append(short.Groups, strings.TrimPrefix(group, prefix))
	}
	data, err := msgpack.Marshal(&short)
	if err != nil {
		panic(err) // it has only texts and numbers
	}
	return sessionPrefix + v.Seal(sessionPrefix, data)
}

func (v *Verifier) verifySession(providers Providers, token string) (*fsm.Person, *Refusal) {
	person := new(fsm.Person)
	data, ok := v.Open(sessionPrefix, strings.TrimPrefix(token, sessionPrefix))
	if !ok || msgpack.Unmarshal(data, person) != nil {
		return nil, refuse(nil, "the session was modified, or was issued by a node with a different gossip key: sign in again")
	}
	p, ok := providers.FindProvider(person.Organisation, person.Principal)
	switch {
	case !ok:
		return nil, refuse(nil, "the identity provider of %s no longer exists", quote(person.Principal))
	case p.Fingerprint != person.Fingerprint:
		return nil, refuse(p, "the provider's settings have changed since %s signed in: sign in again", quote(person.Principal))
	case v.now().UnixMilli() >= person.Until:
		return nil, refuse(p, "the session of %s has expired: sign in again", quote(person.Principal))
	}
	for i, name := range person.Groups {
		person.Groups[i] = p.Group(name)
	}
	return person, nil
}
