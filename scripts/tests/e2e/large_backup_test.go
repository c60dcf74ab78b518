package e2e

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	encoding "encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/remit-io/remit/fsm"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// inflate writes a backup with one more project, of many permissions with a name and a description of some length. That is the cheapest
// data to write and to load. It comes before the backup's own projects, which then lie at the end of the file.
func inflate(t *testing.T, from, to string, permissions, nameBytes, descriptionBytes int) {
	t.Helper()
	const headerBytes, organisationKind, projectKind, permissionKind, trailerKind = 44, 3, 4, 5, 0xff
	small, err := os.ReadFile(from)
	noError(t, err)
	file, err := os.Create(to)
	noError(t, err)
	sum, records := crc32.New(crc32.MakeTable(crc32.Castagnoli)), uint64(0)
	out := bufio.NewWriterSize(io.MultiWriter(file, sum), 1<<20)
	write := func(kind byte, data []byte) {
		records++
		_, _ = out.Write(encoding.AppendUvarint(append(out.AvailableBuffer(), kind), uint64(len(data)))) // Flush reports errors
		_, _ = out.Write(data)
	}
	var buffer bytes.Buffer
	encoder := msgpack.NewEncoder(&buffer)
	encode := func(kind byte, record any) {
		buffer.Reset()
		if err := encoder.Encode(record); err != nil {
			t.Fatal(err)
		}
		write(kind, buffer.Bytes())
	}
	_, _ = out.Write(small[:headerBytes])
	for rest := small[headerBytes:]; rest[0] != trailerKind; {
		size, n := encoding.Uvarint(rest[1:])
		kind := rest[0]
		write(kind, rest[1+n:][:size])
		if rest = rest[1+n+int(size):]; kind != organisationKind {
			continue
		}
		encode(projectKind, map[string]any{"id": fsm.ID{0xba}, "name": "ballast", "numbers": permissions})
		permission := struct {
			ID          fsm.ID `msgpack:"id"`
			Name        string `msgpack:"name"`
			Description string `msgpack:"description"`
			Number      uint32 `msgpack:"number"`
		}{Description: strings.Repeat("d", descriptionBytes)}
		padding := strings.Repeat("n", nameBytes-8)
		for i := range uint32(permissions) {
			encoding.BigEndian.PutUint32(permission.ID[:], i+1)
			permission.Name, permission.Number = fmt.Sprintf("p%07d%s", i, padding), 2*i
			encode(permissionKind, &permission)
		}
	}
	noError(t, out.Flush())
	encode(trailerKind, &struct {
		Records  uint64 `msgpack:"records"`
		Checksum uint32 `msgpack:"checksum"`
	}{records, sum.Sum32()})
	noError(t, out.Flush())
	noError(t, file.Close())
}

// smallBackup starts a cluster of one node in which anna may read /docs, and saves it.
func smallBackup(t *testing.T, flags ...string) (n *fleetNode, file string) {
	t.Helper()
	f := newFleet(t, 1, flags...)
	f.form(inOrder(1))
	n, file = f.nodes[0], filepath.Join(t.TempDir(), "small")
	n.must("permission", "create", "read")
	n.must("grant", "anna", "--permission", "read", "--on", "/docs")
	n.must("snapshot", "save", file)
	return n, file
}

// A new cluster starts from a backup, a second node joins it, and it can be saved again. With REMIT_NIGHTLY=5 or more, the backup is
// larger than 4 GiB: that takes about 11 GB of memory, and 13 GB in the temporary directory.
func TestClusterFromBackup(t *testing.T) {
	const most = 3_250_000
	permissions := min(testsize.Of(2000, most/5), most)
	if os.Getenv("REMIT_NIGHTLY") == "" {
		t.Parallel()
	}
	old, small := smallBackup(t)
	dir := t.TempDir()
	file := filepath.Join(dir, "backup")
	inflate(t, small, file, permissions, fsm.MaxNameBytes, fsm.MaxDescriptionBytes)
	isLarge := func(file string) {
		t.Helper()
		info, err := os.Stat(file)
		noError(t, err)
		if t.Logf("%s has %d bytes", filepath.Base(file), info.Size()); permissions == most && info.Size() <= fsm.MaxBackupBytes {
			t.Fatal("that is not more than 4 GiB")
		}
		noError(t, os.Remove(file))
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Minute)
	defer cancel()
	env := []string{"GOGC=10"} // two nodes have to fit in memory
	run := func(more []string, args ...string) string {
		t.Helper()
		cmd, began := harness.Command(ctx, append(more, env...), builtBinary(t), args...), time.Now()
		out, err := harness.Run(cmd)
		noError(t, err)
		usage := cmd.ProcessState.SysUsage().(*syscall.Rusage)
		t.Logf("%s: %s, %s of CPU, max RSS %d", args[:2], time.Since(began), cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime(), usage.Maxrss)
		return strings.TrimSpace(out)
	}
	old.kill()

	// The first node has its id from a certificate.
	first, second := &harness.Node{Name: "first"}, &harness.Node{Name: "second"}
	run(nil, "cert", "ca", "--dir", dir)
	for _, n := range []*harness.Node{first, second} {
		n.Binary, n.Data, n.Env = builtBinary(t), filepath.Join(dir, n.Name), append([]string{noDrain}, env...)
		noError(t, n.Certify(ctx, n.Binary, dir, n.Name, "127.0.0.1"))
	}
	key := run(nil, "recover", "snapshot", file, "--data-dir", first.Data, "--tls-cert", filepath.Join(dir, "first.pem"))
	isLarge(file)
	patiently := func(what string, try func() error) {
		t.Helper()
		began := time.Now()
		noError(t, harness.Retry(ctx, 30*time.Minute, 50*time.Millisecond, what, try))
		t.Logf("%s: %s", what, time.Since(began))
	}
	start := func(n *harness.Node) {
		noError(t, n.Reserve())
		noError(t, n.Launch(ctx))
		t.Cleanup(n.Kill)
		noError(t, n.AwaitServing(ctx))
		n.Key = key
	}
	isReady := func(n *harness.Node) func() error {
		return func() error {
			_, err := harness.Request(ctx, n.Web, "GET", n.URL("/readyz"), "", "")
			if !n.Running() {
				t.Fatalf("node %s has exited: %v", n.Name, err)
			}
			return err
		}
	}
	start(first)
	patiently("the first node is ready", isReady(first))
	run(first.ClientEnv(), "release", "--accept-restored-access")
	start(second)
	patiently("the second node joins", func() error {
		_, err := second.CLI(ctx, "join", first.Gossip, "--timeout", "30m")
		return err
	})
	patiently("the second node is ready", isReady(second))

	run(second.ClientEnv(), "grant", "bob", "--permission", "read", "--on", "/new")
	last := fmt.Sprintf("p%07d%s", permissions-1, strings.Repeat("n", fsm.MaxNameBytes-8))
	for _, n := range []*harness.Node{first, second} {
		n.Key = rootKey // of the backup
		for question, allowed := range map[string]bool{"anna read --on /docs/1": true, "bob read --on /new": true, "anna read --on /new": false} {
			if out, _ := n.CLI(ctx, strings.Fields("check --consistent "+question)...); strings.HasPrefix(out, "allowed") != allowed || out == "" {
				t.Errorf("%s at node %s: %q", question, n.Name, out)
			}
		}
		run(n.ClientEnv(), "permission", "get", last, "--project", "ballast")
		t.Logf("node %s took at most %d MiB", n.Name, n.Memory("VmHWM")>>20)
	}
	run(second.ClientEnv(), "leave", "second", "--force")
	second.Kill()
	run(first.ClientEnv(), "snapshot", "save", file+".again")
	isLarge(file + ".again")
}

// Neither kind of restore runs out of memory on a backup whose data takes several times its size.
func TestRestoresStayWithinMemoryLimit(t *testing.T) {
	n, small := smallBackup(t, "--memory-limit", "128")
	file, data := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "data")
	inflate(t, small, file, 400_000, 8, 0)

	_, err := runRemit(t, nil, "recover", "snapshot", file, "--data-dir", data, "--memory-limit", "64")
	if _, left := os.Stat(data); err == nil || !strings.Contains(err.Error(), "does not fit in 64 MiB") || left == nil {
		t.Errorf("an offline restore: %v; the directory: %v", err, left)
	}

	var peak atomic.Int64 // without the binary and the log, which are mapped files
	go func() {
		for harness.Sleep(t.Context(), 5*time.Millisecond) == nil {
			peak.Store(max(peak.Load(), n.Memory("RssAnon")))
		}
	}()
	// The CLI would announce the size of the data, and be rejected at once.
	content, err := os.ReadFile(file)
	noError(t, err)
	client, sum := clusterv1.NewClusterServiceClient(n.connection(rootKey)), sha256.Sum256(content)
	begun, err := client.BeginRestore(t.Context(), &clusterv1.BeginRestoreRequest{Size: uint64(len(content))})
	noError(t, err)
	for at := 0; at < len(content); at += fsm.MaxChunkBytes {
		chunk := &clusterv1.RestoreChunkRequest{RestoreId: begun.RestoreId, Offset: uint64(at), Data: content[at:min(at+fsm.MaxChunkBytes, len(content))]}
		eventually(t, "a chunk arrives", func() bool {
			_, err := client.RestoreChunk(t.Context(), chunk)
			return err == nil
		})
	}
	eventually(t, "the backup is read", func() bool {
		_, err = client.CommitRestore(t.Context(), &clusterv1.CommitRestoreRequest{RestoreId: begun.RestoreId, Sha256: sum[:]})
		return !reason.BackupBeingRead.Caused(err)
	})
	if err == nil || !strings.Contains(err.Error(), "stopped loading the backup") {
		t.Errorf("an online restore: %v", err)
	}
	t.Logf("the node took at most %d MiB", peak.Load()>>20)
	n.must("check", "anna", "read", "--on", "/docs")
}
