package setup_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/remit-io/remit/cluster/wire"
	"github.com/remit-io/remit/internal/testing/clitest"
)

func TestSetup(t *testing.T) {
	inFolder(t)
	clitest.Prints(t, `
wrote cluster/node1: copy its files to /etc/remit on 10.0.0.1
wrote cluster/node2: copy its files to /etc/remit on node2.example.com
wrote cluster/node3: copy its files to /etc/remit on fd00::3
wrote cluster/client.env, which contains the root key: it gives full access
wrote cluster/ca-key.pem: anyone who has it can add nodes
next, once the nodes are running: . cluster/client.env && remit members
`, "setup", "10.0.0.1", "node2.example.com", "[fd00::3]", "--host", "remit.example.com")

	settings := readText(t, "cluster/node3/remit.env")
	secret := func(name, pattern string) string {
		match := regexp.MustCompile("\n" + name + "=(" + pattern + ")\n").FindStringSubmatch(settings)
		if match == nil {
			t.Fatalf("no %s in:\n%s", name, settings)
		}
		return match[1]
	}
	rootKeyHash, gossipKey := secret("REMIT_ROOT_KEY_HASH", "[0-9a-f]{64}"), secret("REMIT_GOSSIP_KEY", "[A-Za-z0-9+/]{43}=")
	got := regexp.MustCompile(`(?m)^(#.*)?\n`).ReplaceAllString(settings, "")
	if want := `REMIT_NODE_NAME=node3
REMIT_HTTP_ADDR=[fd00::3]:7600
REMIT_GRPC_ADDR=[fd00::3]:7601
REMIT_RAFT_ADDR=[fd00::3]:7602
REMIT_GOSSIP_ADDR=[fd00::3]:7603
REMIT_TLS_CERT=/etc/remit/node3.pem
REMIT_TLS_KEY=/etc/remit/node3-key.pem
REMIT_TLS_CA=/etc/remit/ca.pem
REMIT_JOIN=10.0.0.1:7603,node2.example.com:7603,[fd00::3]:7603
REMIT_GOSSIP_KEY=` + gossipKey + `
REMIT_AUDIT_LOG=/var/log/remit/audit.jsonl
REMIT_BOOTSTRAP_EXPECT=3
REMIT_ROOT_KEY_HASH=` + rootKeyHash + "\n"; got != want {
		t.Errorf("settings:\n%s\nwant:\n%s", got, want)
	}
	for _, same := range []string{"\nREMIT_ROOT_KEY_HASH=" + rootKeyHash + "\n", "\nREMIT_GOSSIP_KEY=" + gossipKey + "\n"} {
		if other := readText(t, "cluster/node1/remit.env"); !strings.Contains(other, same) {
			t.Errorf("node1 has another secret than node3:\n%s", other)
		}
	}
	folder, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	_, rootKey, _ := strings.Cut(strings.TrimSpace(readText(t, "cluster/client.env")), "REMIT_KEY=")
	if len(rootKey) != 64 || fmt.Sprintf("%x", sha256.Sum256([]byte(rootKey))) != rootKeyHash || strings.Contains(settings, rootKey) {
		t.Errorf("the root key is %q, and the settings are:\n%s", rootKey, settings)
	}
	client := "export REMIT_ADDR='10.0.0.1:7601,node2.example.com:7601,[fd00::3]:7601'\n" +
		"export REMIT_TLS_CA=" + folder + "/cluster/ca.pem\nexport REMIT_KEY=" + rootKey + "\n"
	if got := readText(t, "cluster/client.env"); got != client {
		t.Errorf("client.env:\n%s\nwant:\n%s", got, client)
	}

	ids := map[string]bool{}
	for name, host := range map[string]string{"node1": "10.0.0.1", "node2": "node2.example.com", "node3": "fd00::3"} {
		files := &wire.TLS{CertFile: "cluster/" + name + "/" + name + ".pem", KeyFile: "cluster/" + name + "/" + name + "-key.pem", CAFile: "cluster/" + name + "/ca.pem"}
		id, err := files.NodeID()
		if err != nil {
			t.Fatal(err)
		}
		ids[id.String()] = true
		for _, host := range []string{host, "remit.example.com"} {
			if err := readCertificate(t, files.CertFile).VerifyHostname(host); err != nil {
				t.Error(err)
			}
		}
	}
	if len(ids) != 3 {
		t.Errorf("ids of nodes: %v", ids)
	}
	for _, file := range []string{"ca-key.pem", "client.env", "node1/remit.env", "node1/node1-key.pem"} {
		if info, err := os.Stat(filepath.Join("cluster", file)); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v", file, info, err)
		}
	}
}

func TestSetupErrors(t *testing.T) {
	inFolder(t)
	const hint = "\nhint: run remit setup --help for usage\n"
	clitest.Fails(t, "remit: HOST is required"+hint, "setup")
	clitest.Fails(t, "remit: HOST 10.0.0.1 is listed twice: each node needs its own address"+hint, "setup", "10.0.0.1", "10.0.0.1")
	clitest.Fails(t, `remit: invalid host "10.0.0.1:7601": expected a host name or IP address, without a port`+hint, "setup", "10.0.0.1:7601")
	clitest.Fails(t, `remit: --host: invalid host "a b": expected a host name or IP address, without a port`+hint, "setup", "10.0.0.1", "--host", "a b")
	clitest.Fails(t, "remit: --dir must not be empty"+hint, "setup", "10.0.0.1", "--dir=")

	if err := os.Mkdir("cluster", 0o700); err != nil {
		t.Fatal(err)
	}
	clitest.Fails(t, `
remit: cluster already exists and was not overwritten
hint: use another --dir; to add a node to a cluster, see remit cert node and remit join
`, "setup", "10.0.0.1")
	if files, err := os.ReadDir("cluster"); len(files) > 0 || err != nil {
		t.Errorf("cluster was changed: %v, %v", files, err)
	}
}

func readText(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}
