package serve_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/remit-io/remit/cluster/clustertest"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	"github.com/remit-io/remit/server/seed"
)

func TestServeRefuses(t *testing.T) {
	t.Parallel()
	const hint = "\nhint: run remit serve --help for usage\n"
	dataDir := t.TempDir()
	for _, test := range []struct{ args, want string }{
		{"", "remit: --data-dir is required: specify a directory, or use --dev to try remit with temporary data" + hint},
		{"--data-dir D --bootstrap-expect 3", "remit: --bootstrap-expect 3 requires --join with the gossip address of at least one other node" + hint},
		{"--data-dir D --bootstrap-expect 3 --join 127.0.0.1", "remit: invalid --join \"127.0.0.1\": expected HOST:PORT, the gossip address of another node" + hint},
		{"--data-dir D --bootstrap-expect 3 --join 127.0.0.1:7603 --replica", "remit: --replica cannot be combined with --bootstrap-expect, because a new cluster has only voters: omit --bootstrap-expect, and run remit join" + hint},
		{"--dev --bootstrap-expect 3", "remit: --dev starts a single-node cluster and cannot be combined with --bootstrap-expect 3" + hint},
		{"--data-dir D --join-key K", "remit: --join-key requires --join with the gossip address of at least one node in the cluster" + hint},
		{"--data-dir D --join 127.0.0.1:7603 --join-key ü", "remit: invalid --join-key: a key contains only printable ASCII characters, without spaces" + hint},
		{"--dev --join-key K", "remit: --dev starts a single-node cluster and cannot be combined with --join-key" + hint},
		{"--dev --tls-cert a.pem --tls-key b.pem", "remit: --tls-cert, --tls-key and --tls-ca must be used together" + hint},
		{"--dev --gossip-key short", "remit: invalid --gossip-key: expected 32 bytes in base64; generate one with openssl rand -base64 32" + hint},
		{"--dev --staleness-bound 1s", "remit: --staleness-bound 1s: must be at least 2s" + hint},
		{"--dev --max-level 0", fmt.Sprintf(`remit: --max-level "0": expected a level of at least %d and at most %d, usually the one that remit status shows`, fsm.MinLevel, fsm.MaxLevel) + hint},
		{"--dev --max-level 260", fmt.Sprintf(`remit: --max-level "260": expected a level of at least %d and at most %d, usually the one that remit status shows`, fsm.MinLevel, fsm.MaxLevel) + hint},
		{"--dev --raft-multiplier 0", "remit: --raft-multiplier 0: must be from 1 to 10" + hint},
		{"--dev --raft-multiplier 11", "remit: --raft-multiplier 11: must be from 1 to 10" + hint},
		{"--dev --hung-store-timeout 1ms", "remit: --hung-store-timeout 1ms: must be at least 1s" + hint},
		{"--dev --min-free-disk 0", "remit: --min-free-disk 0: must be at least 1" + hint},
		{"--dev --memory-limit 4", "remit: --memory-limit 4: must be at least 64 (MiB)" + hint},
		{"--dev --snapshot-size 0", "remit: --snapshot-size 0: must be at least 1" + hint},
		{"--data-dir D --bootstrap-expect -1", "remit: --bootstrap-expect -1: a new cluster has 1 to 9 voters, ideally 3 or 5; add more nodes as replicas" + hint},
		{"--data-dir D --bootstrap-expect one", "remit: --bootstrap-expect \"one\": must be an integer" + hint},
		{"--dev --bootstrap-project Production", "remit: --bootstrap-project: invalid project name \"Production\": expected 1 to 63 lower-case letters, digits and hyphens, not starting with a hyphen (such as production)" + hint},
		{"--dev --bootstrap-project -x", "remit: --bootstrap-project: invalid project name \"-x\": expected 1 to 63 lower-case letters, digits and hyphens, not starting with a hyphen (such as production)" + hint},
		{"--dev --bootstrap-project remit", "remit: --bootstrap-project: the project name \"remit\" is reserved: choose another" + hint},
		{"--dev --bootstrap-project=", "remit: --bootstrap-project: invalid project name \"\": expected 1 to 63 lower-case letters, digits and hyphens, not starting with a hyphen (such as production)" + hint},
		{"--dev --root-key short", "remit: the root key has 5 characters, but needs at least 32 random ones (openssl rand -hex 32)" + hint},
		{"--dev --root-key 0123456789012345678901234567890ü", "remit: the root key must contain only printable ASCII characters without spaces, because it is sent in a header" + hint},
		{"--dev --tls-ca-key k.pem", "remit: --tls-ca-key requires --tls-ca, the certificate of the same CA" + hint},
		{"--dev --tls-ca a.pem --tls-ca-key k.pem --tls-cert n.pem", "remit: --tls-ca-key makes the node issue its own certificate, so it cannot be combined with --tls-cert and --tls-key" + hint},
		{"--dev --tls-hosts a", "remit: --tls-hosts applies only to a certificate that the node issues itself, with --tls-ca and --tls-ca-key: create a new certificate with remit cert node --host, or omit --tls-hosts" + hint},
		{"--dev --tls-ca a.pem --tls-ca-key k.pem --tls-hosts a,b:1", "remit: --tls-hosts: invalid host \"b:1\": expected a host name or IP address, without a port" + hint},
		{"--dev --http-addr 0.0.0.0:0", "remit: --http-addr \"0.0.0.0:0\" is reachable from other machines without encryption: encrypt it with --tls-cert, --tls-key and --tls-ca; or listen on 127.0.0.1, or allow it with --insecure" + hint},
		{"--dev --grpc-addr :7601", "remit: --grpc-addr \":7601\" is reachable from other machines without encryption: encrypt it with --tls-cert, --tls-key and --tls-ca; or listen on 127.0.0.1, or allow it with --insecure" + hint},
		{"--dev --raft-addr 192.0.2.1:0", "remit: --raft-addr \"192.0.2.1:0\" is reachable from other machines without encryption: encrypt it with --tls-cert, --tls-key and --tls-ca; or listen on 127.0.0.1, or allow it with --insecure" + hint},
		{"--dev --gossip-addr node.example.com:0", "remit: --gossip-addr \"node.example.com:0\" is reachable from other machines without encryption: encrypt it with --gossip-key; or listen on 127.0.0.1, or allow it with --insecure" + hint},
		{"--dev --http-addr nowhere --grpc-addr nowhere", "remit: invalid --http-addr \"nowhere\": expected HOST:PORT" + hint},
		{"--dev --http-addr ::1:7600", "remit: invalid --http-addr \"::1:7600\": expected HOST:PORT: an IPv6 address needs brackets, as in [::1]:7601" + hint},
		{"--data-dir D --join ::1:7603", "remit: invalid --join \"::1:7603\": expected HOST:PORT, the gossip address of another node: an IPv6 address needs brackets, as in [::1]:7601" + hint},
		{"--dev --http-addr 127.0.0.1:7601", "remit: --http-addr and --grpc-addr are both 127.0.0.1:7601: use different ports" + hint},
		{"--dev --raft-addr 127.0.0.1:7600", "remit: --http-addr and --raft-addr are both 127.0.0.1:7600: use different ports" + hint},
		{"--dev --insecure --http-addr 10.0.0.300:7600", "remit: --http-addr \"10.0.0.300:7600\": \"10.0.0.300\" is not an IP address or host name" + hint},
		{"--dev --grpc-addr 127.0.0.1:99999", "remit: --grpc-addr \"127.0.0.1:99999\": \"99999\" is not a port: expected a number from 0 to 65535" + hint},
		{"--dev --advertise-addr 10.0.0.1:7602", "remit: invalid --advertise-addr \"10.0.0.1:7602\": expected an IP address or host name, without a port" + hint},
		{"--data-dir D --drain -1s", "remit: --drain -1s: must be at least 0s" + hint},
		{"--dev --log-level loud", "remit: invalid --log-level \"loud\": expected debug, info, warn or error" + hint},
		{"--dev --otlp-endpoint localhost:4317", "remit: --otlp-endpoint \"localhost:4317\" is not a valid collector URL: expected one such as http://localhost:4317" + hint},
		{"--dev --otlp-endpoint http://u:secret@localhost:4317", "remit: --otlp-endpoint must not contain a username or password: set the collector's credentials in OTEL_EXPORTER_OTLP_HEADERS" + hint},
		{"--dev --otlp-endpoint http://127.0.0.1:99999", "remit: --otlp-endpoint \"http://127.0.0.1:99999\" is not a valid collector URL: expected one such as http://localhost:4317" + hint},
		{"--dev --snapshot-threshold 0", "remit: --snapshot-threshold 0: must be at least 1" + hint},
		{"--dev --trailing-logs -1", "remit: --trailing-logs \"-1\": must be a non-negative integer" + hint},
		{"--dev --trailing-logs 0", "remit: --trailing-logs 0: must be at least 1" + hint},
		{"--dev --snapshot-interval 1ms", "remit: --snapshot-interval 1ms: must be at least 5ms" + hint},
		{"--dev more", "remit: unexpected argument \"more\"" + hint},
	} {
		clitest.Fails(t, test.want, append([]string{"serve"}, strings.Fields(strings.ReplaceAll(test.args, "D", dataDir))...)...)
	}
	if made, err := os.ReadDir(dataDir); err != nil || len(made) > 0 {
		t.Errorf("the data folder holds %v, %v", made, err)
	}
}

// The root key comes by the environment, as every flag can.
func TestServeRefusesShortRootKeyFromEnvironment(t *testing.T) {
	t.Parallel()
	clitest.Setenv(t, "REMIT_ROOT_KEY", "0123456789012345678901234567890")
	clitest.Fails(t, "remit: the root key has 31 characters, but needs at least 32 random ones (openssl rand -hex 32)\nhint: run remit serve --help for usage\n", "serve", "--dev")
}

func TestServePortInUse(t *testing.T) {
	// Not parallel: it sets TMPDIR of the process.
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	addr := taken.Addr().String()
	for _, flag := range []string{"http-addr", "grpc-addr", "raft-addr", "gossip-addr"} {
		addrs := map[string]string{"metrics-addr": "127.0.0.1:0", "http-addr": "127.0.0.1:0", "grpc-addr": "127.0.0.1:0", "raft-addr": "127.0.0.1:0", "gossip-addr": "127.0.0.1:0", flag: addr}
		temp := t.TempDir()
		t.Setenv("TMPDIR", temp)
		got := clitest.Remit(t, "serve", "--dev", "--log-level", "error", "--http-addr", addrs["http-addr"], "--grpc-addr", addrs["grpc-addr"], "--raft-addr", addrs["raft-addr"], "--gossip-addr", addrs["gossip-addr"], "--metrics-addr", addrs["metrics-addr"])
		if got.Code != cli.ExitError || got.Stdout != "" || strings.Count(got.Stderr, "\n") != 2 ||
			!strings.Contains(got.Stderr, addr+": bind: address already in use\n") ||
			!strings.Contains(got.Stderr, "\nhint: another process is using this port: stop it, or choose another port with --http-addr, --grpc-addr, --raft-addr or --gossip-addr\n") {
			t.Errorf("--%s: %+v", flag, got)
		}
		if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
			t.Errorf("--%s: the temporary folder still holds %v, %v", flag, left, err)
		}
	}
}

// The root key of temporary data is shown, even where stdout takes nothing.
func TestServeKeepsTheRootKey(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var stderr clustertest.Log
	code := clitest.Run(ctx, t, []string{"serve", "--dev", "--log-level", "error",
		"--http-addr", "127.0.0.1:0", "--grpc-addr", "127.0.0.1:0", "--raft-addr", "127.0.0.1:0", "--gossip-addr", "127.0.0.1:0"},
		strings.NewReader(""), clitest.BrokenPipe(cancel), &stderr)
	_, key, shown := strings.Cut(stderr.String(), "remit: cannot write to stdout: broken pipe\nRoot key, shown this once: "+seed.KeyPrefix)
	if code != cli.ExitOK || !shown || len(strings.TrimSpace(key)) < 32 {
		t.Errorf("exit code %d: %s", code, stderr.String())
	}
}

// The banner tells which key to use, and that is none that was ignored.
func TestServeBannerNamesTheKeyInUse(t *testing.T) {
	t.Parallel()
	const first, second = "first-key-0123456789012345678901", "second-key-012345678901234567890"
	dataDir := t.TempDir()
	banner := func(rootKey string) string {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		clitest.Setenv(t, "REMIT_ROOT_KEY", rootKey)
		var stdout bytes.Buffer
		var stderr clustertest.Log
		args := []string{"serve", "--dev", "--data-dir", dataDir, "--log-level", "error",
			"--http-addr", "127.0.0.1:0", "--grpc-addr", "127.0.0.1:0", "--raft-addr", "127.0.0.1:0", "--gossip-addr", "127.0.0.1:0"}
		if code := clitest.Run(ctx, t, args, strings.NewReader(""), io.MultiWriter(&stdout, clitest.BrokenPipe(cancel)), &stderr); code != cli.ExitOK {
			t.Fatalf("exit code %d: %s", code, stderr.String())
		}
		return stdout.String()
	}
	for _, test := range []struct{ rootKey, want string }{
		{first, "export REMIT_KEY=$REMIT_ROOT_KEY REMIT_ADDR=127.0.0.1:"},
		{first, "export REMIT_KEY=$REMIT_ROOT_KEY REMIT_ADDR=127.0.0.1:"},
		{second, "export REMIT_KEY=<the root key that this data directory was created with> REMIT_ADDR=127.0.0.1:"},
		{"", "export REMIT_KEY=<the root key that this data directory was created with> REMIT_ADDR=127.0.0.1:"},
	} {
		if got := banner(test.rootKey); !strings.Contains(got, test.want) {
			t.Errorf("with the root key %q: %s", test.rootKey, got)
		}
	}
}

// The first project has the name that was chosen, and the banner says so.
func TestServeBootstrapProject(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	clitest.Setenv(t, "REMIT_ROOT_KEY", "root-key-0123456789012345678901234")
	clitest.Setenv(t, "REMIT_BOOTSTRAP_PROJECT", "staging")
	var listed clitest.Outcome
	var stdout bytes.Buffer
	asks := clitest.BrokenPipe(func() {
		_, addr, _ := strings.Cut(stdout.String(), ", gRPC ")
		addr, _, _ = strings.Cut(addr, ",")
		listed = clitest.RemitContext(ctx, t, "project", "list", "--addr", addr, "--key", clitest.Getenv(t, "REMIT_ROOT_KEY"), "-o", "json")
		cancel()
	})
	var stderr clustertest.Log
	args := []string{"serve", "--dev", "--log-level", "error", "--http-addr", "127.0.0.1:0", "--grpc-addr", "127.0.0.1:0", "--raft-addr", "127.0.0.1:0", "--gossip-addr", "127.0.0.1:0"}
	if code := clitest.Run(ctx, t, args, strings.NewReader(""), io.MultiWriter(&stdout, asks), &stderr); code != cli.ExitOK {
		t.Fatalf("exit code %d: %s", code, stderr.String())
	}
	if !strings.Contains(listed.Stdout, `"name": "staging"`) || strings.Contains(listed.Stdout, `"name": "production"`) {
		t.Errorf("projects: %+v", listed)
	}
	if !strings.Contains(stdout.String(), " REMIT_PROJECT=staging\n") {
		t.Errorf("banner: %s", stdout.String())
	}
}

func TestServeUnusableDataFolder(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	readOnly := filepath.Join(t.TempDir(), "read-only")
	if err := os.Mkdir(readOnly, 0o500); err != nil {
		t.Fatal(err)
	}
	for dataDir, want := range map[string]string{
		file:                             "remit: create data directory: " + file + " is not a directory\n",
		filepath.Join(file, "below"):     "not a directory\n",
		readOnly:                         "permission denied\n",
		"/proc/remit":                    "remit: create data directory: mkdir /proc/remit: no such file or directory\n",
		filepath.Join(readOnly, "below"): "permission denied\n",
	} {
		if strings.HasPrefix(dataDir, readOnly) && os.Geteuid() == 0 {
			continue // root may write there
		}
		got := clitest.Remit(t, "serve", "--data-dir", dataDir, "--bootstrap-expect", "1", "--http-addr", "127.0.0.1:0", "--grpc-addr", "127.0.0.1:0", "--raft-addr", "127.0.0.1:0", "--gossip-addr", "127.0.0.1:0")
		if got.Code != cli.ExitError || got.Stdout != "" || !strings.Contains(got.Stderr, want) {
			t.Errorf("%s: %+v", dataDir, got)
		}
	}
}
