package operate_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
	"github.com/remit-io/remit/server/seed"
)

func TestSnapshotSave(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	folder := t.TempDir()
	path := filepath.Join(folder, "backup")
	got, whole := clitest.Remit(t, "snapshot", "save", path), savedBytes(f)
	size := cli.ByteSize(uint64(len(whole)))
	saved := fmt.Sprintf("saved revision <number> to %s: %s, SHA-256 %x\n", path, size, sha256.Sum256(whole))
	if got.Code != cli.ExitOK || !clitest.Matches(got.Stdout, saved) || got.Stderr != "received "+size+"\n" {
		t.Errorf("%+v, want %s", got, saved)
	}
	content, err := os.ReadFile(path)
	if err != nil || !bytes.Equal(content, whole) {
		t.Errorf("the file is another: %v", err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
	clitest.Fails(t, "remit: "+path+" already exists: nothing was saved\nhint: use --replace to overwrite it\n", "snapshot", "save", path)
	clitest.Fails(t, "remit: "+folder+" is a directory\nhint: specify a file in it\n", "snapshot", "save", folder, "--replace")

	missing := filepath.Join(folder, "missing", "backup")
	if got := clitest.Remit(t, "snapshot", "save", missing); got.Code != cli.ExitError ||
		!strings.HasPrefix(got.Stderr, "remit: "+missing+" was not saved: ") || !strings.HasSuffix(got.Stderr, "create the directory first\n") {
		t.Errorf("%+v", got)
	}

	// What is cut off or damaged takes nothing's place and stays nowhere.
	for _, broken := range [][]byte{whole[:len(whole)-1], append(bytes.Clone(whole[:200]), whole[201:]...), nil} {
		sendSnapshot(f, broken, nil)
		got := clitest.Remit(t, "snapshot", "save", path, "--replace")
		if got.Code != cli.ExitError || !strings.Contains(got.Stderr, "cannot be restored") {
			t.Errorf("%+v", got)
		}
	}
	sendSnapshot(f, whole, status.Error(codes.Unavailable, "this node ends"))
	clitest.Expect(t, clitest.Outcome{cli.ExitError, "", "remit: this node ends\n"}, "snapshot", "save", path, "--replace")
	sendSnapshot(f, sampleSnapshot(t), nil)
	left, err := os.ReadDir(folder)
	if err != nil || len(left) != 1 {
		t.Errorf("left %v, %v", left, err)
	}
	if after, err := os.ReadFile(path); err != nil || !bytes.Equal(content, after) {
		t.Errorf("the file changed: %v", err)
	}
	if got := clitest.Remit(t, "snapshot", "save", path, "--replace", "-o", "json"); got.Code != cli.ExitOK || !strings.Contains(got.Stdout, `"revision": 40,`) {
		t.Errorf("%+v", got)
	}
}

// A halfRead takes some bytes, and then nothing.
type halfRead struct{ left int }

func (p *halfRead) Write(b []byte) (int, error) {
	if p.left -= len(b); p.left < 0 {
		return 0, syscall.EPIPE
	}
	return len(b), nil
}

func TestSnapshotInPipes(t *testing.T) {
	// Not parallel: it sets TMPDIR of the process.
	f := clitest.StartProxy(t)
	t.Setenv("TMPDIR", t.TempDir())
	got, whole := clitest.Remit(t, "snapshot", "save", "-"), savedBytes(f)
	size := cli.ByteSize(uint64(len(whole)))
	words := fmt.Sprintf("received %s\nsaved revision <number> to standard output: %s, SHA-256 %x\n", size, size, sha256.Sum256(whole))
	if got.Code != cli.ExitOK || got.Stdout != string(whole) || !clitest.Matches(got.Stderr, words) {
		t.Errorf("exit code %d, %d bytes, %s", got.Code, len(got.Stdout), got.Stderr)
	}
	if got := clitest.Remit(t, "snapshot", "save", "-", "-o", "json"); got.Stdout != string(savedBytes(f)) || !regexp.MustCompile(`"revision": \d+,`).MatchString(got.Stderr) {
		t.Errorf("%+v", got)
	}

	pipe := func(content []byte, out io.Writer, args ...string) (code int, stderr string) {
		var errs bytes.Buffer
		code = clitest.Run(t.Context(), t, args, bytes.NewReader(content), out, &errs)
		return code, errs.String()
	}
	if code, said := pipe(nil, &halfRead{100}, "snapshot", "save", "-"); code != cli.ExitError || !strings.Contains(said, "the snapshot was not completely written to standard output: broken pipe") {
		t.Errorf("a reader that ends: %d, %s", code, said)
	}

	var out bytes.Buffer
	if code, said := pipe(whole, &out, "snapshot", "inspect", "-"); code != cli.ExitOK || !strings.Contains(out.String(), "File:           -\n") || said != "" {
		t.Errorf("inspect: %d, %s%s", code, out.String(), said)
	}
	if code, said := pipe(whole, &out, "snapshot", "restore", "-", "--yes"); code != cli.ExitOK ||
		!bytes.Equal(restoredBytes(f), whole) || !strings.Contains(out.String(), "\nrestored standard input at ") {
		t.Errorf("restore: %d, %s%s", code, said, out.String())
	}
	for _, command := range []string{"inspect", "restore"} {
		if code, said := pipe(whole[:300], &out, "snapshot", command, "-"); code != cli.ExitError || !strings.Contains(said, "remit: standard input cannot be restored: ") {
			t.Errorf("%s: %d, %s", command, code, said)
		}
	}

	// Nobody gets a part of what is damaged.
	sendSnapshot(f, whole[:300], nil)
	if got := clitest.Remit(t, "snapshot", "save", "-"); got.Code != cli.ExitError || got.Stdout != "" {
		t.Errorf("%+v", got)
	}
	if left, err := os.ReadDir(os.Getenv("TMPDIR")); err != nil || len(left) > 0 {
		t.Errorf("left %v, %v", left, err)
	}

	t.Setenv("TMPDIR", "/nowhere")
	for _, command := range []string{"save", "inspect", "restore"} {
		if got := clitest.Remit(t, "snapshot", command, "-"); got.Code != cli.ExitError || !strings.Contains(got.Stderr, "set TMPDIR to use another one") {
			t.Errorf("%s without a temporary folder: %+v", command, got)
		}
	}
}

// A file that somebody else made while the snapshot came is his, unless it is to be
// replaced.
func TestSnapshotSaveMeanwhile(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	folder := t.TempDir()
	path := filepath.Join(folder, "backup")
	f.Rejects = func(any) error { return os.WriteFile(path, []byte("his"), 0o600) }
	clitest.Expect(t, clitest.Outcome{cli.ExitError, "", "received <any>B\nremit: " + path + " already exists: nothing was saved\nhint: use --replace to overwrite it\n"}, "snapshot", "save", path)
	savedBytes(f)
	if content, err := os.ReadFile(path); err != nil || string(content) != "his" {
		t.Errorf("his file holds %d bytes, %v", len(content), err)
	}
	if got := clitest.Remit(t, "snapshot", "save", path, "--replace"); got.Code != cli.ExitOK {
		t.Errorf("%+v", got)
	}
	if content, err := os.ReadFile(path); err != nil || !bytes.Equal(content, savedBytes(f)) {
		t.Errorf("it is not replaced: %d bytes, %v", len(content), err)
	}
	if left, err := os.ReadDir(folder); err != nil || len(left) != 1 {
		t.Errorf("left %v, %v", left, err)
	}
}

func TestSnapshotInspect(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "backup")
	content := sampleSnapshot(t)
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	state, err := fsm.ReadSnapshot(bytes.NewReader(content))
	if err != nil {
		t.Fatal(err)
	}
	digest := state.Digest()
	clitest.Prints(t, fmt.Sprintf(clitest.Trim(`
File:           %s
Size:           %s (%d bytes)
SHA-256:        %x
Level:          %d
Cluster:        01000000-0000-0000-0000-000000000001
Epoch:          02000000-0000-0000-0000-000000000002
Revision:       40
Organisations:  1
Projects:       2
Keys:           1
Permissions:    %d
Roles:          4
Grants:         2
Links:          0
Digest:         %x
Cluster keys:   root (06000000-0000-0000-0000-000000000006) of organisation default
`), path, cli.ByteSize(uint64(len(content))), len(content), sha256.Sum256(content), state.Level, 30+len(collect(fsm.ManagementPermissions())), digest), "snapshot", "inspect", path)
	if got := clitest.Remit(t, "snapshot", "inspect", path, "-o", "json"); got.Code != cli.ExitOK || !strings.Contains(got.Stdout, `"grants": 2,`) {
		t.Errorf("%+v", got)
	}
	if err := os.WriteFile(path, content[:100], 0o600); err != nil {
		t.Fatal(err)
	}
	if got := clitest.Remit(t, "snapshot", "inspect", path); got.Code != cli.ExitError || !strings.Contains(got.Stderr, "hint: the file is damaged, incomplete or not a snapshot") {
		t.Errorf("%+v", got)
	}
	if got := clitest.Remit(t, "snapshot", "inspect", path+"x"); got.Code != cli.ExitError || !strings.Contains(got.Stderr, "cannot read the snapshot") {
		t.Errorf("%+v", got)
	}
}

// A flipped bit is damage, wherever it is; what is whole and not understood, a later
// version wrote.
func TestSnapshotDamage_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	path := filepath.Join(t.TempDir(), "backup")
	content := sampleSnapshot(t)
	check := func(content []byte, want string) {
		t.Helper()
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		if got := clitest.Remit(t, "snapshot", "inspect", path); got.Code != cli.ExitError || !strings.Contains(got.Stderr, want) {
			t.Errorf("%+v, want %q", got, want)
		}
	}
	for at := range content {
		// Some bytes of the records, and all of the header and the trailer.
		if at > 100 && at < len(content)-50 && at%97 != 0 {
			continue
		}
		damaged := bytes.Clone(content)
		damaged[at] ^= 0x40
		check(damaged, "hint: the file is damaged, incomplete or not a snapshot")
	}
	later := ofLaterVersion(content)
	check(later, "a newer version of remit wrote it\nhint: upgrade this CLI")
	check(later[:len(later)-1], "hint: the file is damaged")
	check(later[:40], "hint: the file is damaged")
}

// ofLaterVersion is a whole snapshot, of a level that this version does not know.
func ofLaterVersion(content []byte) []byte {
	later := bytes.Clone(content)
	later[len("remit-snapshot\n")+1] = 0x40
	sum := crc32.Checksum(later[:len(later)-trailerSize], crc32.MakeTable(crc32.Castagnoli))
	binary.BigEndian.PutUint32(later[len(later)-4:], sum) // the trailer ends with it
	return later
}

// A backup with a program that is older than the nodes is whole, and kept. Without its checksum, it is
// not.
func TestSnapshotSaveOfLaterVersion(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	later := ofLaterVersion(sampleSnapshot(t))
	sendSnapshot(f, later, nil)
	folder := t.TempDir()
	path := filepath.Join(folder, "backup")
	size, sum := cli.ByteSize(uint64(len(later))), sha256.Sum256(later)
	warning := "received " + size + "\nwarning: the nodes run a newer version of remit than this binary (" + cli.ReadBuild().Version +
		"), which cannot read their snapshot. Its checksum is correct. To restore it, use the nodes' version.\n"
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, fmt.Sprintf("saved %s: %s, SHA-256 %x\n", path, size, sum), warning}, "snapshot", "save", path)
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, fmt.Sprintf("{\n  \"file\": %q,\n  \"size\": %d,\n  \"sha256\": \"%x\"\n}\n", path, len(later), sum), warning},
		"snapshot", "save", path, "--replace", "-o", "json")
	if content, err := os.ReadFile(path); err != nil || !bytes.Equal(content, later) {
		t.Errorf("the file is another: %v", err)
	}
	later[100] ^= 1
	if got := clitest.Remit(t, "snapshot", "save", path+"2"); got.Code != cli.ExitError || !strings.Contains(got.Stderr, "the file is corrupt") {
		t.Errorf("%+v", got)
	}
	if left, err := os.ReadDir(folder); err != nil || len(left) != 1 {
		t.Errorf("left %v, %v", left, err)
	}
}

// trailerSize is how many bytes end a snapshot: the kind and length of the record,
// and the record.
const trailerSize = 2 + 1 + 8 + 9 + 9 + 5

func collect(all func(func(string, string) bool)) (names []string) {
	for name := range all {
		names = append(names, name)
	}
	return names
}

func TestSnapshotRestore(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	sample := sampleSnapshot(t)
	path := filepath.Join(t.TempDir(), "backup")
	if err := os.WriteFile(path, sample, 0o600); err != nil {
		t.Fatal(err)
	}
	const keys = `The snapshot has these cluster keys:
  root (06000000-0000-0000-0000-000000000006) of organisation default
Your key is one of them.
Other keys that are not in the snapshot stop working.
The restore puts the cluster on hold: all nodes reject checks until you run remit release.
`
	clitest.Fails(t, fmt.Sprintf(keys+`remit: not confirmed, so nothing changed: this replaces all of the cluster's data with %s (revision 40 of cluster 01000000-0000-0000-0000-000000000001, 1 organisations, 1 keys)
hint: --yes restores without asking
`, path), "snapshot", "restore", path)
	if !onlyPreviewed(f) {
		t.Errorf("sent %v", f.Requests)
	}
	size := cli.ByteSize(uint64(len(sample)))
	const hold = "Earlier revision tokens are no longer valid.\n" +
		"The cluster is on hold: no node serves checks until you run remit recover revocations, and then remit release.\n"
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, "restored " + path + " at revision <number>, in epoch <id>\n", keys + "sent " + size + " of " + size + "\nthe nodes are replacing their data\n" + hold},
		"snapshot", "restore", path, "--yes")
	clitest.Lists(t, 30, "permission list")

	// An answer that is lost makes the command ask again, and nothing come twice.
	lost := map[string]bool{}
	f.Edits = func(response any) error {
		switch response.(type) {
		case *clusterv1.RestoreChunkResponse, *clusterv1.CommitRestoreResponse:
			if kind := fmt.Sprintf("%T", response); !lost[kind] {
				lost[kind] = true
				return status.Error(codes.Unavailable, "the outcome of the write is unknown")
			}
		}
		return nil
	}
	clitest.Stage(t, "permission create later")
	got := clitest.Remit(t, "snapshot", "restore", path, "--yes", "-o", "json")
	if got.Code != cli.ExitOK || !strings.Contains(got.Stdout, `"epoch": "`+clitest.Field(t, "status", "epoch")+`"`) || !strings.Contains(got.Stderr, "waiting: the outcome of the write is unknown") {
		t.Errorf("%+v", got)
	}
	clitest.Lists(t, 30, "permission list")

	// What cannot be restored is not sent.
	sent := len(f.Requests)
	if err := os.WriteFile(path, sample[:300], 0o600); err != nil {
		t.Fatal(err)
	}
	if got := clitest.Remit(t, "snapshot", "restore", path, "--yes"); got.Code != cli.ExitError || len(f.Requests) != sent {
		t.Errorf("%+v", got)
	}
}

// sampleSnapshot is a snapshot of a small cluster.
func sampleSnapshot(t *testing.T) []byte {
	t.Helper()
	store := fsm.NewStore(func(err error) { t.Error(err) })
	id := func(n byte) fsm.ID { return fsm.ID{n, 15: n} }
	put := func(index uint64, body fsm.Body) {
		t.Helper()
		data, err := (&fsm.Command{Envelope: fsm.Envelope{Request: seed.NewID()}, Body: body}).Encode()
		if err != nil {
			t.Fatal(err)
		}
		if r := store.Apply(fsm.LogEntry{Index: index, Command: data}); r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	put(3, &fsm.Init{Cluster: id(1), Epoch: id(2), CreateOrganisation: fsm.CreateOrganisation{
		Organisation: id(3), Name: "default", BuiltIn: id(4), Project: id(5), ProjectName: "production", Key: id(6), KeyName: "root", KeyHash: sha256.Sum256([]byte(clitest.RootKey)),
	}})
	scope := fsm.Scope{Organisation: id(3), Project: id(5)}
	for i := range byte(30) {
		put(uint64(4+i), &fsm.PutPermission{Scope: scope, ID: id(100 + i), Name: fmt.Sprint("p", i), Description: "one of many, to fill more than one piece"})
	}
	put(40, &fsm.PutGrant{Scope: scope, Principal: "anna", URI: "/a", Permissions: []fsm.ID{id(100)}})
	var b bytes.Buffer
	if err := store.State().WriteSnapshot(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// savedBytes returns the snapshot that the node has sent since the last call of it.
func savedBytes(f *clitest.Proxy) (snapshot []byte) {
	for _, part := range clitest.Recorded[*clusterv1.SaveSnapshotResponse](f) {
		snapshot = append(snapshot, part.GetData()...)
	}
	f.Responses = nil
	return snapshot
}

// restoredBytes returns the snapshot that commands have sent since the last call of it.
func restoredBytes(f *clitest.Proxy) (snapshot []byte) {
	for _, chunk := range clitest.Recorded[*clusterv1.RestoreChunkRequest](f) {
		snapshot = append(snapshot[:chunk.GetOffset()], chunk.GetData()...)
	}
	f.Requests = nil
	return snapshot
}

// sendSnapshot scripts the snapshot that the node sends, in parts, and how the call ends.
func sendSnapshot(f *clitest.Proxy, snapshot []byte, end error) {
	var parts []*clusterv1.SaveSnapshotResponse
	for part := range slices.Chunk(snapshot, 500) {
		parts = append(parts, &clusterv1.SaveSnapshotResponse{Data: part})
	}
	clitest.Respond(f, end, parts...)
}
