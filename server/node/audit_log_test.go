package node

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/remit-io/remit/cluster/clustertest"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server"
	"github.com/remit-io/remit/server/auditlog"
	"github.com/remit-io/remit/server/internal/tokens"
)

// The audit log has each change once, whenever the node restarts.
func TestAuditLog(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.jsonl")
	target, err := auditlog.ParseTarget(path)
	if err != nil {
		t.Fatal(err)
	}
	cfg := testConfig(t, t.TempDir())
	cfg.AuditLog, cfg.RootKey = target, rootKey
	names := []string{"document.read", "document.write"}
	for _, name := range names {
		n := openNode(t, cfg)
		if err := createPermission(t, n, rootKey, name); err != nil {
			t.Fatal(err)
		}
		clustertest.WaitFor(t, "the line is there", func() bool {
			text, _ := os.ReadFile(path)
			return strings.Contains(string(text), name)
		})
		closeNode(t, n)
	}
	cfg.AuditLog, _ = auditlog.ParseTarget(filepath.Join(t.TempDir(), "missing", "audit.jsonl"))
	n := openNode(t, cfg)
	clustertest.WaitFor(t, "the node says that it writes nothing", func() bool { return strings.Contains(n.describe().Problem, "no such file") })
	closeNode(t, n)
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range append(names, `"action":"created","type":"cluster"`) {
		if found := strings.Count(string(text), name); found != 1 {
			t.Errorf("%s is there %d times:\n%s", name, found, text)
		}
	}
}

// A record has the epoch in which its change was made, whichever node or cluster writes it, and whenever. So deduplication drops no change.
func TestAuditLogEpochs(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	m := newMember(t, "a", 1, nil)
	epochs := map[string]string{} // by the permission that was created in it
	var files []string
	// start opens the node with an audit log. A new file gets the whole history.
	start := func(path string) {
		var err error
		m.cfg.AuditLog, err = auditlog.ParseTarget(path)
		must(err)
		files = append(files, path)
		m.open(0)
		m.ready()
	}
	create := func(name string) {
		must(m.call(func(ctx context.Context, conn *grpc.ClientConn) error {
			_, err := permissionsv1.NewPermissionsServiceClient(conn).CreatePermission(ctx,
				&permissionsv1.CreatePermissionRequest{ProjectName: project, Name: name})
			return err
		}))
		epochs[name] = m.store.State().Epoch.String()
		m.until("the audit log has "+name, func() bool {
			text, _ := os.ReadFile(files[len(files)-1])
			return bytes.Contains(text, []byte(`"name":"`+name+`"`))
		})
	}
	path, logger := filepath.Join(t.TempDir(), "audit.jsonl"), slog.New(slog.DiscardHandler)

	start(path)
	create("first")
	backup, err := m.saveSnapshot()
	must(err)
	create("reverted")
	must(m.restoreSnapshot(backup))
	create("after.restore")
	m.close()

	_, err = Recover(RecoverConfig{DataDir: m.cfg.DataDir, Logger: logger, Halt: m.cfg.Halt, NoHold: true})
	must(err)
	start(path)
	create("after.recovery")
	m.close()

	m.cfg.DataDir = filepath.Join(t.TempDir(), "new")
	_, err = Restore(t.Context(), bytes.NewReader(backup), RestoreConfig{DataDir: m.cfg.DataDir, RootKey: rootKey, NoHold: true, Logger: logger})
	must(err)
	start(path)
	create("in.new.cluster")
	m.close()
	start(path + ".other")
	create("in.new.file")
	m.close()

	type key struct {
		Epoch            string
		Revision, Change uint64
	}
	type content struct{ Time, Action, Type, ID, Name string }
	kept := map[key]content{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(err)
		for line := range bytes.Lines(text) {
			var record struct {
				key
				content
			}
			must(json.Unmarshal(line, &record))
			if other, seen := kept[record.key]; seen && other != record.content {
				t.Errorf("%+v identifies both %+v and %+v", record.key, other, record.content)
			}
			if want, ours := epochs[record.Name]; ours && record.Epoch != want {
				t.Errorf("want epoch %s in %s", want, line)
			}
			kept[record.key] = record.content
		}
	}
}

// After a recovery, the audit log is ahead of the cluster. That is not an error, and neither is waiting to join.
func TestAuditLogAfterRecovery(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(t.TempDir(), "audit.jsonl")
	target, err := auditlog.ParseTarget(path)
	must(err)
	m := newMember(t, "a", 1, nil)
	m.cfg.AuditLog = target
	m.open(0)
	m.ready()
	backup, err := m.saveSnapshot()
	must(err)
	must(m.call(func(ctx context.Context, conn *grpc.ClientConn) error {
		_, err := permissionsv1.NewPermissionsServiceClient(conn).CreatePermission(ctx,
			&permissionsv1.CreatePermissionRequest{ProjectName: project, Name: "lost"})
		return err
	}))
	m.until("the audit log has the change", func() bool {
		text, _ := os.ReadFile(path)
		return bytes.Contains(text, []byte(`"name":"lost"`))
	})
	lost := m.store.State()
	m.close()

	cfg := testConfig(t, t.TempDir())
	cfg.Expect = 0
	waiting := openNode(t, cfg)
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	token := tokens.New(lost.Cluster, lost.Epoch, lost.Revision).String()
	_, _, err = server.AuditSource{Server: waiting.server.Load()}.NextEvents(ctx, token)
	if ctx.Err() == nil {
		t.Errorf("a node without a cluster did not wait: %v", err)
	}
	closeNode(t, waiting)

	var log clustertest.Log
	cfg = testConfig(t, filepath.Join(t.TempDir(), "new"))
	_, err = Restore(t.Context(), bytes.NewReader(backup), RestoreConfig{DataDir: cfg.DataDir, RootKey: rootKey, NoHold: true, Logger: slog.New(slog.DiscardHandler)})
	must(err)
	cfg.AuditLog, cfg.Logger = target, log.Logger()
	recovered := openNode(t, cfg)
	log.Take(t, "the node explains the gap", "a recovery lost changes that the audit log already has")
	closeNode(t, recovered)
}
