package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/scripts/framework/harness"
)

const (
	backupDir   = "/var/backups/remit"
	backupClaim = `{"metadata": {"name": "backups"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}`
	// recoveryPods are three voters and two read replicas.
	recoveryPods = 5
)

// A recovery follows "Recover from lost quorum" in docs/operations/kubernetes.md. The survivor, remit-1, has missed a revocation that is
// in the backup.
type recovery struct {
	*stage
	chartValues []string
	privateKey  []byte
	client      *load
}

func (s *stage) loseQuorum(ctx context.Context, values ...string) error {
	r := &recovery{stage: s, chartValues: values}
	for _, step := range []func(context.Context) error{
		r.installWithBackup, r.grant, r.revokeWithoutSurvivor, r.loseVolumes,
		r.inspect, r.recoverSurvivor, r.requireHeld, r.repeatRevocations, r.requireRecovered,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	s.result("%d nodes are back, and were held until the lost revocation was repeated", recoveryPods)
	return nil
}

func (r *recovery) installWithBackup(ctx context.Context) error {
	keyFile := filepath.Join(r.dir, "backup.key")
	publicKey, err := harness.Run(harness.Command(ctx, nil, filepath.Join(r.image.Root, "usr/bin/remit"), "backup", "keygen", keyFile))
	if err != nil {
		return err
	}
	if r.privateKey, err = os.ReadFile(keyFile); err != nil {
		return err
	}
	backup := "backup.volume.persistentVolumeClaim.claimName=backups,backup.publicKeys[0]=" + strings.TrimSpace(publicKey)
	if err := r.upgrade(ctx, append(r.chartValues, backup, "readReplicas=2")...); err != nil {
		return err
	}
	if err := r.api.send(ctx, http.MethodPost, corePath(namespace, "persistentvolumeclaims"), backupClaim); err != nil {
		return err
	}
	if err := r.set(ctx, "readReplicas=auto"); err != nil {
		return err
	}
	return r.complete(ctx, recoveryPods)
}

func (r *recovery) grant(ctx context.Context) (err error) {
	if r.client, err = r.connect(ctx); err != nil {
		return err
	}
	if err := r.client.Grant(ctx, "ann", "/revoked"); err != nil {
		return err
	}
	return r.until(ctx, "the survivor has the grant", func() error { return r.client.checkLocally(ctx, r.nodes()[1], "/revoked") })
}

func (r *recovery) revokeWithoutSurvivor(ctx context.Context) error {
	nodes := r.nodes()
	if err := nodes[1].network.disconnect(); err != nil {
		return err
	}
	client, err := r.client.dialPod(nodes[0])
	if err != nil {
		return err
	}
	defer client.Close()
	if err := r.until(ctx, "the grant is revoked", func() error { return client.Revoke(ctx, "ann", "/revoked") }); err != nil {
		return err
	}
	members, err := client.Members(ctx)
	if err != nil {
		return err
	}
	var applied uint64
	for _, member := range members {
		applied = max(applied, member.GetAppliedRevision())
	}
	if err := client.Grant(ctx, "ann", "/lost"); err != nil {
		return err
	}
	return r.until(ctx, "the backup has the revocation", func() error { return requireBackedUp(ctx, nodes[0], applied) })
}

func requireBackedUp(ctx context.Context, p *pod, revision uint64) error {
	text, err := p.remit(ctx, "backup", "list", backupDir, "-o", "json")
	if err != nil {
		return err
	}
	var listed struct {
		Ranges []struct {
			Last uint64 `json:"last_revision"`
		}
	}
	if err := json.Unmarshal([]byte(text), &listed); err != nil {
		return err
	}
	for _, period := range listed.Ranges {
		if period.Last >= revision {
			return nil
		}
	}
	return fmt.Errorf("revision %d is not in %s", revision, text)
}

func (r *recovery) loseVolumes(ctx context.Context) error {
	old := r.addresses()
	if err := r.remove(ctx, "persistentvolumeclaims/data-remit-0", "persistentvolumeclaims/data-remit-2", "pods/remit-0", "pods/remit-2"); err != nil {
		return err
	}
	return r.until(ctx, "two voters have empty volumes, and no node is ready", func() error {
		replaced := 0
		for _, p := range r.nodes() {
			if p.ready() {
				return fmt.Errorf("%s is ready", p.name)
			}
			if p.address != old[p.name] {
				replaced++
			}
		}
		if replaced != 2 {
			return fmt.Errorf("%d pods are new", replaced)
		}
		return nil
	})
}

func (r *recovery) remove(ctx context.Context, resources ...string) error {
	for _, resource := range resources {
		if err := r.api.send(ctx, http.MethodDelete, corePath(namespace, resource), ""); err != nil {
			return err
		}
	}
	return nil
}

func (r *recovery) inspect(ctx context.Context) error {
	if err := r.set(ctx, "recovery.enabled=true"); err != nil {
		return err
	}
	if err := r.api.awaitStopped(ctx, namespace); err != nil {
		return err
	}
	return r.until(ctx, "the volumes are inspected", func() error {
		return cmp.Or(
			r.requireLogged("remit-inspect-0-*", "to recover from"),
			r.requireLogged("remit-inspect-1-*", "up to term"),
			r.requireLogged("remit-inspect-1-*", "but the backup has"))
	})
}

func (r *recovery) requireLogged(pattern, want string) error {
	logs, _ := filepath.Glob(r.logFile(pattern))
	for _, log := range logs {
		text, _ := os.ReadFile(log)
		if strings.Contains(string(text), want) {
			return nil
		}
	}
	return fmt.Errorf("no pod %s has logged %q", pattern, want)
}

func (r *recovery) recoverSurvivor(ctx context.Context) error {
	if r.set(ctx, "recovery.from=remit-0") == nil {
		return errors.New("the cluster was recovered from an empty volume")
	}
	if err := r.set(ctx, "recovery.from=remit-1"); err != nil {
		return err
	}
	if err := r.remove(ctx, "persistentvolumeclaims/data-remit-0", "persistentvolumeclaims/data-remit-2"); err != nil {
		return err
	}
	if err := r.set(ctx, "recovery.enabled=false,recovery.from="); err != nil {
		return err
	}
	return r.complete(ctx, recoveryPods)
}

func (r *recovery) requireHeld(ctx context.Context) error {
	for _, p := range r.nodes() {
		if err := r.client.checkLocally(ctx, p, "/revoked"); status.Code(err) != codes.Unavailable {
			return errors.Join(fmt.Errorf("%s is not held", p.name), err)
		}
	}
	return nil
}

// repeatRevocations uses a pod in place of the operator's machine, because it has the backup's volume.
func (r *recovery) repeatRevocations(ctx context.Context) error {
	p := r.nodes()[0]
	if err := os.WriteFile(filepath.Join(p.volumeDir(volume{Name: "tmp"}), "backup.key"), r.privateKey, 0o640); err != nil {
		return err
	}
	if _, err := p.remit(ctx, "release"); err == nil {
		return errors.New("the cluster was released before the lost revocation was repeated")
	}
	if _, err := p.remit(ctx, "recover", "revocations", "--from", backupDir, "--private-key", "/tmp/backup.key", "--yes"); err != nil {
		return err
	}
	_, err := p.remit(ctx, "release")
	return err
}

func (r *recovery) requireRecovered(ctx context.Context) error {
	for _, p := range r.nodes() {
		if err := r.until(ctx, p.name+" serves checks", func() error { return r.client.checkLocally(ctx, p, "/always") }); err != nil {
			return err
		}
		for _, uri := range []string{"/revoked", "/lost"} {
			if err := r.client.checkLocally(ctx, p, uri); err == nil || !strings.Contains(err.Error(), "was denied") {
				return errors.Join(fmt.Errorf("%s does not deny %s", p.name, uri), err)
			}
		}
	}
	return nil
}
