// Package seed draws the ids and secrets of what is created.
package seed

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"

	"github.com/remit-io/remit/fsm"
)

// KeyPrefix begins the secret of every key in remit's own format.
const KeyPrefix = "remit_"

// A Seed is what everything is drawn from that a call draws: the first node
// chooses it at random, and it is the same in every attempt, on whichever node.
// So an attempt whose answer was lost and the next one create the same record,
// with the same secret.
//
// Each draw is the HMAC-SHA-256 of what it is for, with the seed as the key. Its
// outputs tell nothing of each other, nor of the seed, so that the ids, which
// everybody may see, do not give away the secret; and they do not depend on how
// many others were drawn before. The seed itself is as secret as what it makes:
// nodes tell it to each other and to nobody else.
type Seed [32]byte

// New draws a seed.
func New() Seed {
	var s Seed
	rand.Read(s[:]) // never fails
	return s
}

func (s Seed) derive(what string) (b [32]byte) {
	mac := hmac.New(sha256.New, s[:])
	mac.Write([]byte(what))
	mac.Sum(b[:0])
	return b
}

// ID draws the id of a record.
func (s Seed) ID(record string) fsm.ID {
	b := s.derive("id of the " + record)
	return idOf(b[:])
}

// Secret draws the secret of the key that the call creates, and its hash.
func (s Seed) Secret() (secret string, hash [32]byte) { return secretOf(s.derive("secret")) }

// Part returns the seed of one of several changes that a call makes. The first one has the seed of the call.
func (s Seed) Part(place int) Seed {
	if place == 0 {
		return s
	}
	return s.derive(fmt.Sprint("part ", place))
}

// NewID draws an id.
func NewID() fsm.ID {
	random := New()
	return idOf(random[:])
}

// idOf makes a UUID of version 4.
func idOf(random []byte) fsm.ID {
	id := fsm.ID(random[:16])
	id[6], id[8] = id[6]&0x0f|0x40, id[8]&0x3f|0x80
	return id
}

// NewSecret draws the secret of a key, 256 bits, and hashes it as keys are kept.
func NewSecret() (secret string, hash [32]byte) { return secretOf(New()) }

func secretOf(random [32]byte) (secret string, hash [32]byte) {
	secret = KeyPrefix + base64.RawURLEncoding.EncodeToString(random[:])
	return secret, sha256.Sum256([]byte(secret))
}
