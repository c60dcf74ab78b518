package gossip

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

const fingerprintBytes = 4

// fingerprints identifies the keys in logs without revealing them, the primary key first.
func (c Config) fingerprints() string {
	if len(c.Key) == 0 {
		return "none"
	}
	all := []string{fingerprint(c.Key)}
	for _, key := range c.SecondaryKeys {
		all = append(all, fingerprint(key))
	}
	return strings.Join(all, ",")
}

func fingerprint(key []byte) string {
	sum := sha256.Sum256(key)
	return hex.EncodeToString(sum[:fingerprintBytes])
}
