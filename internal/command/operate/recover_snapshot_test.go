//go:build !windows

package operate_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	"github.com/remit-io/remit/server/node"
)

func TestRecoverSnapshot(t *testing.T) {
	old := clitest.StartNode(t)
	dir := t.TempDir()
	file, data := filepath.Join(dir, "backup"), filepath.Join(dir, "new", "data")
	clitest.Stage(t, "grant anna --role editor --on /a", "snapshot save "+file)
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	rejects := func(want string, args ...string) {
		t.Helper()
		got := clitest.Remit(t, append([]string{"recover", "snapshot", "--data-dir", data}, args...)...)
		if _, err := os.Stat(filepath.Dir(data)); got.Stdout != "" || !strings.Contains(got.Stderr, want) || err == nil {
			t.Errorf("%q: got %+v, want %q and no directory: %v", args, got, want, err)
		}
	}
	flipped := []byte(strings.Replace(string(content), "anna", "anne", 1))
	for want, damaged := range map[string][]byte{"unexpected EOF": content[:len(content)-40], "the file is corrupt": flipped} {
		if err := os.WriteFile(file+".damaged", damaged, 0o600); err != nil {
			t.Fatal(err)
		}
		rejects(want, file+".damaged")
	}
	rejects("cannot read the snapshot", file+".missing")
	rejects("needs at least 32", file, "--root-key", "short")
	rejects("is not a PEM file", file, "--tls-cert", file)

	// What a crash has left is replaced, and no node starts on it.
	if err := os.MkdirAll(data, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"restoring", "node-id"} {
		if err := os.WriteFile(filepath.Join(data, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	restored := clitest.Remit(t, "recover", "snapshot", file, "--data-dir", data)
	key := strings.TrimSpace(restored.Stdout)
	if !strings.HasPrefix(key, "remit_") {
		t.Fatalf("got %+v", restored)
	}
	const keys = "The API keys in the backup can only take access away until the revocations are repeated.\n" +
		"Use this new cluster key until then.\nIts secret is shown only once:\n"
	if !strings.Contains(restored.Stderr, keys) {
		t.Errorf("the output does not say which key the secret belongs to: %s", restored.Stderr)
	}
	if again := clitest.Remit(t, "recover", "snapshot", file, "--data-dir", data); !strings.Contains(again.Stderr, "already contains a node") {
		t.Errorf("a second restore: %+v", again)
	}

	n := clitest.StartEmptyNode(t, func(c *node.Config) { c.DataDir, c.RootKey = data, key })
	if n.ClusterID() == old.ClusterID() || !n.HasKey(clitest.RootKey) {
		t.Errorf("cluster %s, which was %s, has the old key: %t", n.ClusterID(), old.ClusterID(), n.HasKey(clitest.RootKey))
	}
	clitest.Mentions(t, cli.ExitError, "on hold", "check anna document.read --on /a")
	clitest.Stage(t, "release --accept-restored-access")
	clitest.Stage(t, "check anna document.read --on /a", "grant bob --role editor --on /b", "check bob document.read --on /b", "members")
	if got := clitest.Remit(t, "history").Stdout; !strings.Contains(got, "restored a backup") || !strings.Contains(got, "granted role editor to anna on /a") {
		t.Errorf("the history is %s", got)
	}
}

func TestRestoreOfTooLargeSnapshot(t *testing.T) {
	clitest.StartEmptyNode(t)
	file := filepath.Join(t.TempDir(), "backup")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(file, fsm.MaxBackupBytes+1<<30); err != nil { // it takes no space
		t.Fatal(err)
	}
	clitest.Fails(t, "remit: "+file+" has 5.0 GiB, but a running cluster restores at most 4.0 GiB: nothing changed\n"+
		"hint: start a new cluster from it: remit recover snapshot FILE --data-dir DIRECTORY\n", "snapshot", "restore", file, "--yes")
}
