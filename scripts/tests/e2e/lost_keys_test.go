package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// as runs a command with a key.
func (p *process) as(key string, args ...string) (stdout string, err error) {
	p.t.Helper()
	return runRemit(p.t, []string{"REMIT_ADDR=" + p.GRPC, "REMIT_KEY=" + key}, args...)
}

// mustAs runs a command that has to succeed, and returns its output.
func (p *process) mustAs(key string, args ...string) string {
	p.t.Helper()
	out, err := p.as(key, args...)
	if err != nil {
		p.t.Fatal(err)
	}
	return strings.TrimSpace(out)
}

// keyID returns the id of a key.
func (p *process) keyID(key string) string {
	p.t.Helper()
	_, id, _ := strings.Cut(p.mustAs(key, "whoami", "-o", "json"), `"principal": "key:`)
	id, _, _ = strings.Cut(id, `"`)
	return id
}

// newOperator creates a cluster key like the root key.
func (p *process) newOperator(key, name string) (secret string) {
	p.t.Helper()
	return p.mustAs(key, "key", "create", name, "--project", "remit", "--admin-role", "owner", "--cluster")
}

func wantRefused(t *testing.T, what string, err error, words string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), words) {
		t.Errorf("%s: %v, want %q", what, err, words)
	}
}

// TestLastKeyThatWorks makes a second cluster key whose secret gets lost. The first one
// then cannot end itself, and can be ended with one that works.
func TestLastKeyThatWorks(t *testing.T) {
	t.Parallel()
	node := serve(t.TempDir()).start(t).ready()
	node.newOperator(rootKey, "lost")
	root := node.keyID(rootKey)
	_, err := node.as(rootKey, "key", "invalidate", root, "--project", "remit")
	wantRefused(t, "the last key that works ends itself", err, "use another cluster key")
	next := node.newOperator(rootKey, "next")
	node.mustAs(next, "key", "invalidate", root, "--project", "remit")
	_, err = node.as(rootKey, "whoami")
	wantRefused(t, "the key that was ended", err, "not valid")
	node.mustAs(next, "members")
}

// TestRestoreFromBeforeRotation restores a backup whose only cluster key was replaced
// since. That key stays invalid, and the key that restores goes on working.
func TestRestoreFromBeforeRotation(t *testing.T) {
	t.Parallel()
	node := serve(t.TempDir()).start(t).ready()
	backup := filepath.Join(t.TempDir(), "backup")
	node.mustAs(rootKey, "snapshot", "save", backup)
	next := node.newOperator(rootKey, "next")
	root, id := node.keyID(rootKey), node.keyID(next)
	node.mustAs(next, "key", "invalidate", root, "--project", "remit")

	_, err := node.as(next, "snapshot", "restore", backup)
	wantRefused(t, "a restore that is not confirmed", err, "Your key is not one of them. It is added")
	temporary := t.TempDir()
	if _, err := runRemit(t, []string{"REMIT_ADDR=" + node.GRPC, "REMIT_KEY=" + next, "TMPDIR=" + temporary}, "snapshot", "restore", backup, "--yes"); err != nil {
		t.Fatal(err)
	}
	if left, err := os.ReadDir(temporary); err != nil || len(left) > 0 {
		t.Errorf("the command left %v, %v", left, err)
	}
	if got := node.keyID(next); got != id {
		t.Errorf("the key has the id %s, and had %s", got, id)
	}
	_, err = node.as(rootKey, "whoami")
	wantRefused(t, "the old key during the hold", err, "not valid")
	node.mustAs(next, "recover", "revocations", "--yes")
	node.mustAs(next, "release")
	_, err = node.as(rootKey, "whoami")
	wantRefused(t, "the old key after the release", err, "not valid")
	// The new key can do all that the old one could.
	node.newOperator(next, "another")
}

// TestRecoverKey gets back in where nobody has a key: through the data folder of a node
// that follows, and of nodes that do not run.
func TestRecoverKey(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 3)
	f.form(inOrder(3))
	recoverAt := func(n *fleetNode) (secret string) {
		t.Helper()
		out, err := runRemit(t, nil, "recover", "key", "--data-dir", n.data)
		if err != nil {
			t.Fatal(err)
		}
		return strings.TrimSpace(out)
	}
	works := func(secret string) {
		t.Helper()
		for _, n := range f.nodes {
			eventually(t, "the new key works at "+n.name, func() bool {
				_, err := n.as(secret, "members")
				return err == nil
			})
			eventually(t, "the request is removed", func() bool {
				left, err := filepath.Glob(filepath.Join(n.data, "*operator-key-*"))
				return err == nil && len(left) == 0
			})
		}
	}
	follower := f.other(f.leader(f.nodes[0]))
	_, organisation, _ := strings.Cut(follower.mustAs(rootKey, "organisation", "get", "-o", "json"), `"id": "`)
	organisation, _, _ = strings.Cut(organisation, `"`)
	follower.mustAs(rootKey, "organisation", "quotas", organisation, "--keys", "1")
	first := recoverAt(follower)
	works(first)
	follower.awaitLog("created a cluster key")
	if said := follower.stderr.String(); strings.Contains(said, first) {
		t.Errorf("the node's log: %s", said)
	}
	follower.mustAs(first, "organisation", "quotas", organisation, "--keys", "100")
	follower.mustAs(first, "key", "invalidate", follower.keyID(rootKey), "--project", "remit")

	f.end()
	second := recoverAt(f.nodes[1])
	for _, n := range f.nodes {
		f.start(n)
	}
	for _, n := range f.nodes {
		n.ready()
	}
	works(second)
	f.nodes[0].newOperator(second, "next")
	if report := f.nodes[2].mustAs(second, "verify"); !strings.Contains(report, "all nodes agree") {
		t.Errorf("verify says %s", report)
	}

	_, err := runRemit(t, nil, "recover", "key", "--data-dir", t.TempDir())
	wantRefused(t, "a folder without a node", err, "check that its disk is mounted")
}

// TestWrongDisk starts a node whose data is not where it was: on an empty folder, as
// where a disk is not mounted, and on the data of another cluster.
func TestWrongDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	folder, disk := filepath.Join(dir, "data"), filepath.Join(dir, "disk")
	end := func(p *process) {
		t.Helper()
		p.signal(syscall.SIGTERM)
		p.exits()
	}
	move := func(from, to string) {
		t.Helper()
		if err := errors.Join(os.RemoveAll(to), os.Rename(from, to)); err != nil {
			t.Fatal(err)
		}
	}
	first := serve(folder).start(t).ready()
	_, id, _ := strings.Cut(first.stdout.String(), "with the ID ")
	id, _, _ = strings.Cut(id, ".")
	end(first)
	move(folder, disk)

	empty := serve(folder, "--cluster-id", id).start(t).serves()
	if code, why := empty.get("/readyz"); code != 503 || !strings.Contains(why, "belongs to cluster "+id) || !strings.Contains(why, "check that its disk is mounted") {
		t.Errorf("a node on an empty folder: %d %s", code, why)
	}
	empty.awaitLog(`level=WARN msg="the data directory is empty`)
	_, err := empty.as(rootKey, "whoami")
	wantRefused(t, "a call to a node on an empty folder", err, "check that its disk is mounted")
	end(empty)
	move(disk, folder)
	end(serve(folder, "--cluster-id", id).start(t).ready())

	// Without --cluster-id, the node waits too. It starts over only once the file that it names is deleted, and says so.
	move(folder, disk)
	waiting := serve(folder).start(t).serves()
	code, why := waiting.get("/readyz")
	_, record, isNamed := strings.Cut(strings.TrimSuffix(why, " and restart\n"), "instead, delete ")
	if code != 503 || !isNamed || !strings.Contains(why, "check that its disk is mounted") {
		t.Fatalf("a node with its first settings on an empty folder: %d %s", code, why)
	}
	end(waiting)
	noError(t, os.Remove(record))
	over := serve(folder).start(t).ready()
	over.awaitLog("a new, empty cluster was started")
	end(over)
	wrong := serve(folder, "--cluster-id", id).start(t)
	if code := wrong.exits(); code != 2 || !strings.Contains(wrong.stderr.String(), "check that the right disk is mounted") {
		t.Errorf("a node on the data of another cluster: %d %s", code, wrong.stderr.String())
	}
}

// Three nodes keep their first settings, and restart with none of their disks mounted.
func TestAllDisksUnmounted(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 3)
	f.form(inOrder(3))
	for _, n := range f.nodes { // which it does after it has written its record
		eventually(t, "the node greets as a member", func() bool { return strings.Contains(n.stdout.String(), "This node is ready") })
	}
	for _, n := range f.nodes {
		n.kill()
		noError(t, os.Rename(n.data, n.data+"-disk"))
	}
	for _, n := range f.nodes {
		f.start(n).serves()
	}
	for _, n := range f.nodes {
		if code, why := n.get("/readyz"); code != 503 || !strings.Contains(why, "although it has held a cluster") {
			t.Errorf("%s: %d %s", n.name, code, why)
		}
	}

	for _, n := range f.nodes {
		n.kill()
		noError(t, errors.Join(os.RemoveAll(n.data), os.Rename(n.data+"-disk", n.data)))
	}
	f.form(inOrder(3))
}
