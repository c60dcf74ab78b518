package serve_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/cluster/clustertest"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	"github.com/remit-io/remit/server/seed"
)

var serveOnAnyPorts = []string{"serve", "--metrics-addr", "",
	"--http-addr", "127.0.0.1:0", "--grpc-addr", "127.0.0.1:0", "--raft-addr", "127.0.0.1:0", "--gossip-addr", "127.0.0.1:0"}

// serveOnce runs a node until it has printed its greeting, and has called the function with its gRPC address.
func serveOnce(t *testing.T, use func(addr string), flags ...string) clitest.Outcome {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var stdout bytes.Buffer
	var stderr clustertest.Log
	greeted := clitest.BrokenPipe(func() {
		_, addr, _ := strings.Cut(stdout.String(), ", gRPC ")
		addr, _, _ = strings.Cut(addr, ",")
		use(addr)
		cancel()
	})
	code := clitest.Run(ctx, t, slices.Concat(serveOnAnyPorts, flags), strings.NewReader(""), io.MultiWriter(&stdout, greeted), &stderr)
	return clitest.Outcome{Code: code, Stdout: stdout.String(), Stderr: stderr.String()}
}

func wantValidKey(t *testing.T, addr, key string) {
	t.Helper()
	if got := clitest.Remit(t, "members", "--addr", addr, "--key", key); got.Code != cli.ExitOK {
		t.Errorf("the root key does not work: %+v", got)
	}
}

// Without a terminal, a generated key goes only to a private file. If that fails, there is no cluster until a later start succeeds.
func TestRootKeyGoesToFile(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"--bootstrap-expect=1", "--dev"} {
		dataDir := t.TempDir()
		path := filepath.Join(dataDir, "root-key")
		if err := os.Mkdir(path, 0o700); err != nil {
			t.Fatal(err)
		}
		got := serveOnce(t, func(string) {}, mode, "--data-dir", dataDir)
		if got.Code != cli.ExitError || !strings.Contains(got.Stderr, "cannot write the generated root key to "+path) {
			t.Errorf("%s, with a directory in the file's place: %+v", mode, got)
		}
		if strings.Contains(got.Stdout+got.Stderr, seed.KeyPrefix) {
			t.Errorf("%s: the failure shows a key: %+v", mode, got)
		}
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}

		got = serveOnce(t, func(addr string) {
			key, err := os.ReadFile(path)
			if err != nil {
				t.Error(err)
			}
			wantValidKey(t, addr, strings.TrimSpace(string(key)))
		}, mode, "--data-dir", dataDir)
		if got.Code != cli.ExitOK || strings.Contains(got.Stdout+got.Stderr, seed.KeyPrefix) || !strings.Contains(got.Stderr, "path="+path) {
			t.Errorf("%s: %+v", mode, got)
		}
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: the file is %v, %v", mode, info, err)
		}
	}
}

func TestRootKeyByHash(t *testing.T) {
	t.Parallel()
	const key = "root-key-0123456789012345678901234"
	hash := fmt.Sprintf("%x", sha256.Sum256([]byte(key)))
	flags := []string{"--bootstrap-expect", "1", "--data-dir", t.TempDir(), "--root-key-hash"}
	got := serveOnce(t, func(addr string) { wantValidKey(t, addr, key) }, append(flags, hash)...)
	if got.Code != cli.ExitOK || strings.Contains(strings.ToLower(got.Stdout), "root key") {
		t.Errorf("%+v", got)
	}
	for want, more := range map[string][]string{
		"expected 64 hexadecimal digits": {hash[2:]},
		"the hash of an empty key":       {fmt.Sprintf("%x", sha256.Sum256(nil))},
		"cannot be combined":             {hash, "--root-key", key},
	} {
		if got := serveOnce(t, func(string) {}, append(flags, more...)...); got.Code != cli.ExitError || !strings.Contains(got.Stderr, want) {
			t.Errorf("%v: %+v", more, got)
		}
	}
}
