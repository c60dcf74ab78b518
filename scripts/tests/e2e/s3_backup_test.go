package e2e

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/remit-io/remit/cluster/clustertest"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/seaweedfs"
)

// An s3Backup is a continuous backup in a real S3 server.
type s3Backup struct {
	*seaweedfs.Server
	url, privateKey, publicKey string
}

func newS3Backup(t *testing.T) *s3Backup {
	if !seaweedfs.Installed() {
		t.Skip(seaweedfs.ErrMissing)
	}
	server, err := seaweedfs.Start(t.Context(), t.TempDir(), "")
	noError(t, err)
	t.Cleanup(server.Close)
	b := &s3Backup{Server: server, url: server.URL("remit"), privateKey: filepath.Join(t.TempDir(), "backup.key")}
	b.publicKey, err = runRemit(t, nil, "backup", "keygen", b.privateKey)
	noError(t, err)
	return b
}

// newFleet makes nodes that back up to the server.
func (b *s3Backup) newFleet(t *testing.T, count int) *fleet {
	f := newFleet(t, count, "--backup-url", b.url, "--backup-public-key", strings.TrimSpace(b.publicKey))
	for _, n := range f.nodes {
		n.env = b.Env()
	}
	return f
}

// remit runs a command with the private key, and with credentials that can only read.
func (b *s3Backup) remit(t *testing.T, args ...string) (string, error) {
	return runRemit(t, append(b.Env(), "AWS_ACCESS_KEY_ID="+seaweedfs.ReadOnlyKey, "REMIT_BACKUP_PRIVATE_KEY_FILE="+b.privateKey,
		"REMIT_KEY="+rootKey, "REMIT_ROOT_KEY="+rootKey), args...)
}

// objects returns the keys of a cluster's snapshots or log segments, the oldest first.
func (b *s3Backup) objects(t *testing.T, cluster, kind string) []string {
	t.Helper()
	keys, err := b.Keys(t.Context(), "remit/"+cluster)
	if !errors.Is(err, os.ErrNotExist) {
		noError(t, err)
	}
	return slices.DeleteFunc(keys, func(key string) bool { return path.Base(path.Dir(key)) != kind })
}

// revisionsOf returns an object's last revision and, for a segment, the one before its first.
func revisionsOf(key string) (after, last uint64) {
	fields := strings.Split(path.Base(key), "_")
	last, _ = strconv.ParseUint(fields[0], 10, 64)
	after, _ = strconv.ParseUint(fields[2], 10, 64)
	return after, last
}

// irreplaceable leaves out the segments that overlap with another, as they can after a failed upload.
func irreplaceable(segments []string) []string {
	return slices.DeleteFunc(slices.Clone(segments), func(key string) bool {
		after, last := revisionsOf(key)
		return slices.ContainsFunc(segments, func(other string) bool {
			otherAfter, otherLast := revisionsOf(other)
			return other != key && otherAfter < last && after < otherLast
		})
	})
}

// awaitUpload waits until the bucket has every write that a node has applied by now.
func (b *s3Backup) awaitUpload(t *testing.T, n *fleetNode) {
	t.Helper()
	status := statusAt(t, n)
	noError(t, harness.Until(t.Context(), patience, 100*time.Millisecond, "the backup is behind", func() (bool, error) {
		keys := append(b.objects(t, status.ClusterId, "snapshots"), b.objects(t, status.ClusterId, "log")...)
		return slices.ContainsFunc(keys, func(key string) bool { _, last := revisionsOf(key); return last >= status.Node.AppliedRevision }), nil
	}))
}

// wantInvalid runs remit backup verify, which has to report a problem.
func (b *s3Backup) wantInvalid(t *testing.T, problem string, flags ...string) {
	t.Helper()
	out, err := b.remit(t, append([]string{"backup", "verify", b.url}, flags...)...)
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 1 || !strings.Contains(out, problem) {
		t.Errorf("verify: got %v, want exit code 1 and %q:\n%s", err, problem, out)
	}
}

func statusAt(t *testing.T, n *fleetNode) *clusterv1.GetStatusResponse {
	t.Helper()
	status, err := n.As(rootKey).Cluster().GetStatus(t.Context(), &clusterv1.GetStatusRequest{})
	noError(t, err)
	return status
}

func TestBackupToS3(t *testing.T) {
	b := newS3Backup(t)
	f := b.newFleet(t, 3)
	f.form(inOrder(3))
	var through atomic.Pointer[fleetNode]
	through.Store(f.nodes[0])
	writers := startWriters(t, 2, func(int) *fleetNode { return through.Load() })
	cluster := statusAt(t, f.nodes[0]).ClusterId
	keepsUp := func() {
		t.Helper()
		writers.awaitMore(20)
		b.awaitUpload(t, through.Load())
	}
	killLeader := func() {
		t.Helper()
		leader := f.leader(through.Load())
		through.Store(f.other(leader))
		writers.awaitMore(2) // no writer uses the leader any more
		leader.kill()
		writers.awaitMore(20)
		f.start(leader).ready()
	}
	keepsUp()
	keepsUp()

	t.Log("the leader changes")
	killLeader()
	keepsUp()

	t.Log("the storage is down, and the leader changes meanwhile")
	b.Kill()
	eventually(t, "remit status shows the failure", func() bool {
		out, _ := f.other(f.leader(through.Load())).remit("status")
		return strings.Contains(out, "failing: ") && strings.Contains(out, "connection refused")
	})
	killLeader()
	noError(t, b.Restart(t.Context()))
	keepsUp()

	t.Log("the storage hangs")
	noError(t, b.Pause())
	eventually(t, "an upload is overdue", func() bool { return statusAt(t, f.leader(through.Load())).Node.Backup.AgeMs > 4000 })
	writers.awaitMore(20)
	noError(t, b.Resume())
	keepsUp()

	out, err := b.remit(t, "backup", "verify", b.url, "--addr", through.Load().GRPC, "-o", "json")
	var verified struct {
		Ranges, Gaps []any
		Digest       string
	}
	if err = errors.Join(err, json.Unmarshal([]byte(out), &verified)); err != nil || len(verified.Ranges) != 1 || len(verified.Gaps) > 0 ||
		verified.Digest == "" {
		t.Fatalf("verify: got %v, want one range that matches the cluster:\n%s", err, out)
	}

	t.Log("all disks are lost")
	acknowledged, since := writers.acknowledged(), time.Now()
	b.awaitUpload(t, f.leader(through.Load()))
	clustertest.Within(t, "acknowledged writes are in the bucket", time.Since(since), 10*time.Second)
	writers.awaitMore(5)
	writers.stop()
	f.nodes.Kill()
	noError(t, os.RemoveAll(f.dir))
	noError(t, b.Restart(t.Context())) // so that no upload in flight completes later

	t.Run("damage", func(t *testing.T) { testDamagedBucket(t, b, cluster) })

	f = b.newFleet(t, 1)
	n := f.nodes[0]
	_, err = b.remit(t, "recover", "snapshot", b.url, "--data-dir", n.data)
	noError(t, err)
	f.form(inOrder(1))
	_, err = b.remit(t, "recover", "revocations", "--from", b.url, "--yes", "--addr", n.GRPC)
	noError(t, err)
	n.must("release")
	writers.checkBetween(n.client(), acknowledged, writers.begun())

	t.Log("the new cluster has its own backup, and only it can tell that the newest object is missing")
	b.awaitUpload(t, n)
	n.must("grant", "anna", "--permission", writtenPermission, "--on", "/new")
	_, err = b.remit(t, "backup", "verify", b.url, "--addr", n.GRPC)
	noError(t, err)
	b.awaitUpload(t, n)
	segments := b.objects(t, statusAt(t, n).ClusterId, "log")
	noError(t, b.Remove(t.Context(), segments[len(segments)-1]))
	b.wantInvalid(t, "problem: ", "--addr", n.GRPC, "--wait", "1ms")
}

// testDamagedBucket damages the backup of a cluster that is gone, and repairs it after each case.
func testDamagedBucket(t *testing.T, b *s3Backup, cluster string) {
	snapshots, segments := b.objects(t, cluster, "snapshots"), irreplaceable(b.objects(t, cluster, "log"))
	if len(snapshots) != 1 || len(segments) < 2 {
		t.Fatalf("got %q and %q, want one snapshot and several segments", snapshots, segments)
	}
	snapshot, segment, other := snapshots[0], segments[0], segments[len(segments)-1]
	original := map[string][]byte{}
	for _, key := range []string{snapshot, segment, other} {
		content, err := b.Read(t.Context(), key)
		noError(t, err)
		original[key] = content
	}
	truncated := func(key string) []byte { return original[key][:len(original[key])-1] }
	altered := func(key string) []byte {
		content := slices.Clone(original[key])
		content[len(content)-20] ^= 1
		return content
	}
	type objects = map[string][]byte // nil deletes
	for _, c := range []struct {
		name    string
		damage  objects
		problem string
	}{
		{"truncated snapshot", objects{snapshot: truncated(snapshot)}, path.Base(snapshot) + ": it is truncated or altered"},
		{"altered snapshot", objects{snapshot: altered(snapshot)}, path.Base(snapshot) + ": it is truncated or altered"},
		{"deleted snapshot", objects{snapshot: nil}, "cannot"},
		{"truncated segment", objects{segment: truncated(segment)}, path.Base(segment) + ": it is truncated or altered"},
		{"empty segment", objects{segment: {}}, path.Base(segment) + ": it is truncated or altered"},
		{"altered later segment", objects{other: altered(other)}, path.Base(other) + ": it is truncated or altered"},
		{"swapped segments", objects{segment: original[other], other: original[segment]}, path.Base(segment) + ": it was stored as"},
		{"deleted segment", objects{segment: nil}, "missing"},
	} {
		t.Run(c.name, func(t *testing.T) {
			for key, content := range c.damage {
				defer func() { noError(t, b.Write(t.Context(), key, original[key])) }()
				if content == nil {
					noError(t, b.Remove(t.Context(), key))
				} else {
					noError(t, b.Write(t.Context(), key, content))
				}
			}
			b.wantInvalid(t, c.problem, "--offline")
			dir := t.TempDir()
			if _, err := b.remit(t, "recover", "snapshot", b.url, "--data-dir", dir); err == nil || !strings.Contains(err.Error(), c.problem) {
				t.Errorf("recover: got %v, want %q", err, c.problem)
			}
			if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
				t.Errorf("recover has left %v, %v", files, err)
			}
		})
	}
}
