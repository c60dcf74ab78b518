package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"
)

// rotateGossipKey follows "Rotate the gossip key" in docs/operations/kubernetes.md while applications call. In each of its
// rollouts, every pod gets a new address, and the read replica has to be admitted again.
func rotateGossipKey(ctx context.Context, s *stage) error {
	const pods = 4
	if err := s.upgrade(ctx, "readReplicas=1"); err != nil {
		return err
	}
	if err := s.complete(ctx, pods); err != nil {
		return err
	}
	secret, err := s.values("Secret", "remit", false)
	if err != nil {
		return err
	}
	random := make([]byte, 32)
	rand.Read(random)
	oldKey := secret["gossip-key"]
	newKey := base64.StdEncoding.EncodeToString(random)

	_, err = s.underLoad(ctx, func() error {
		if err := s.replaceBy(ctx, func() error { return s.addGossipSecret(ctx, oldKey) }); err != nil {
			return err
		}
		for _, keys := range []string{oldKey + "," + newKey, newKey + "," + oldKey, newKey} {
			if err := s.replaceBy(ctx, func() error { return s.changeGossipSecret(ctx, keys) }); err != nil {
				return err
			}
			if err := s.requireGossipKeys(keys); err != nil {
				return err
			}
		}
		return nil
	})
	return cmp.Or(err, s.undisturbed())
}

func (s *stage) addGossipSecret(ctx context.Context, keys string) error {
	secret := fmt.Sprintf(`{"metadata": {"name": "remit-gossip"}, "stringData": {"gossip-key": %q}}`, keys)
	if err := s.api.send(ctx, http.MethodPost, corePath(namespace, "secrets"), secret); err != nil {
		return err
	}
	return s.set(ctx, "gossipKeySecret=remit-gossip")
}

// changeGossipSecret does what kubectl patch secret and kubectl rollout restart do.
func (s *stage) changeGossipSecret(ctx context.Context, keys string) error {
	patch := fmt.Sprintf(`{"stringData": {"gossip-key": %q}}`, keys)
	if err := s.api.send(ctx, http.MethodPatch, corePath(namespace, "secrets/remit-gossip"), patch); err != nil {
		return err
	}
	restart := fmt.Sprintf(`{"spec": {"template": {"metadata": {"annotations": {"kubectl.kubernetes.io/restartedAt": %q}}}}}`,
		time.Now().Format(time.RFC3339))
	if err := s.api.send(ctx, http.MethodPatch, setPath(namespace), restart); err != nil {
		return err
	}
	return s.api.send(ctx, http.MethodPatch, setPath(namespace)+"-read", restart)
}

// requireGossipKeys fails unless all nodes have exactly these keys, both for gossip and to admit replicas.
func (s *stage) requireGossipKeys(want string) error {
	for _, p := range s.nodes() {
		pid, container := p.containers[0].running()
		variables := environment{}
		for _, variable := range container.Env {
			name, value, _ := strings.Cut(variable, "=")
			variables[name] = value
		}
		for _, name := range []string{"REMIT_GOSSIP_KEY_FILE", "REMIT_REPLICA_KEY_FILE"} {
			got, err := os.ReadFile(fmt.Sprintf("/proc/%d/root%s", pid, variables[name]))
			if err != nil {
				return err
			}
			if string(got) != want {
				return fmt.Errorf("%s of %s has %q, want %q", name, p.name, got, want)
			}
		}
	}
	return nil
}
