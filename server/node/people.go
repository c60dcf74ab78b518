package node

import (
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"os"
	"path/filepath"

	"github.com/remit-io/remit/server/signin"
)

// sessionKeyFile is in the data folder of a node without a gossip key.
const sessionKeyFile = "session-key"

// newVerifier returns what reads people's tokens. The node must hold its data folder.
func (n *Node) newVerifier() *signin.Verifier {
	key, err := sessionKey(n.cfg.GossipKey, n.cfg.DataDir)
	n.warnIf(err, "cannot save the session key, so users will have to sign in again after a restart") // no reason to deny all checks
	cfg := signin.Config{PrivateIssuers: n.cfg.PrivateIssuers, RootCAs: n.cfg.IssuerCAs, Proxy: n.cfg.IssuerProxy, SessionKey: key}
	for _, gossipKey := range n.cfg.SecondaryGossipKeys {
		secondary, err := deriveSessionKey(gossipKey)
		if err != nil {
			n.logger.Warn("cannot use a secondary gossip key for sessions, so some users will have to sign in again", "error", err)
			continue
		}
		cfg.SecondarySessionKeys = append(cfg.SecondarySessionKeys, secondary)
	}
	return signin.New(cfg)
}

// deriveSessionKey must give the same result in every release, or sessions fail during an upgrade.
func deriveSessionKey(gossipKey []byte) (key [32]byte, err error) {
	if len(gossipKey) == 0 {
		return key, errors.New("the gossip key is empty")
	}
	derived, err := hkdf.Key(sha256.New, gossipKey, nil, "remit sessions", len(key))
	copy(key[:], derived)
	return key, err
}

// sessionKey never comes from the replicated state: whoever has a backup could then be anybody. With an error, the key is still good
// for this process.
func sessionKey(gossipKey []byte, folder string) (key [32]byte, err error) {
	if len(gossipKey) > 0 {
		return deriveSessionKey(gossipKey)
	}
	path := filepath.Join(folder, sessionKeyFile)
	kept, err := os.ReadFile(path)
	if len(kept) == len(key) && [32]byte(kept) != key { // a crash may have left less, or zeros
		return [32]byte(kept), nil
	}
	rand.Read(key[:])
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return key, err
	}
	return key, os.WriteFile(path, key[:], 0o600)
}
