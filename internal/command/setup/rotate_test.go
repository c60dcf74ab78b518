package setup_test

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/cluster/wire"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

// handKey is a gossip key that only the machines have.
const handKey = "AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE="

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func run(t *testing.T, lines ...string) {
	t.Helper()
	for _, line := range lines {
		clitest.Succeeds(t, strings.Fields(line)...)
	}
}

// rejects runs a command that must fail, and change nothing.
func rejects(t *testing.T, line string, texts ...string) {
	t.Helper()
	before := readTree(t)
	got := clitest.Remit(t, strings.Fields(line)...)
	isMissing := func(text string) bool { return !strings.Contains(got.Stderr, text) }
	if got.Code == cli.ExitOK || slices.ContainsFunc(texts, isMissing) {
		t.Errorf("remit %s: %+v, want a failure with %q", line, got, texts)
	}
	if !maps.Equal(before, readTree(t)) {
		t.Errorf("remit %s has changed files", line)
	}
}

func readTree(t *testing.T) map[string]string {
	files := map[string]string{}
	noError(t, filepath.WalkDir(".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files[path] = readText(t, path)
		}
		return err
	}))
	return files
}

func writeText(t *testing.T, path, text string) {
	t.Helper()
	noError(t, os.WriteFile(path, []byte(text), 0o600))
}

func setting(t *testing.T, path, name string) string {
	t.Helper()
	match := regexp.MustCompile(`(?m)^(?:export )?` + name + `="?([^"\s]*)`).FindStringSubmatch(readText(t, path))
	if match == nil {
		t.Fatalf("%s has no %s", path, name)
	}
	return match[1]
}

// setUpGrownCluster has a node that was added later, and one that remit cert node has renewed with another host.
func setUpGrownCluster(t *testing.T) {
	inFolder(t)
	run(t, "setup 10.0.0.1 10.0.0.2 --host remit.example.com", "cert node --dir cluster --name node4 --host 10.0.0.4")
	id, err := wire.NodeIDIn("cluster/node1/node1.pem")
	noError(t, err)
	run(t, "cert node --dir cluster --name node1-next --host 10.0.1.1 --id "+id.String(), "cert client --dir cluster --name ci")
}

var grownHosts = map[string]string{
	"cluster/node1/node1": "10.0.1.1", "cluster/node1-next": "10.0.1.1",
	"cluster/node2/node2": "remit.example.com", "cluster/node4": "10.0.0.4",
}

// loadNodes loads each certificate as a node does, and returns the node IDs.
func loadNodes(t *testing.T, ca string) map[string]string {
	t.Helper()
	ids := map[string]string{}
	for stem := range grownHosts {
		id, err := (&wire.TLS{CertFile: stem + ".pem", KeyFile: stem + "-key.pem", CAFile: ca}).NodeID()
		noError(t, err)
		ids[stem] = id.String()
	}
	return ids
}

func TestRenewAndRotateKeepNodes(t *testing.T) {
	setUpGrownCluster(t)
	noError(t, os.Chmod("cluster/node2/node2-key.pem", 0o640))
	ids := loadNodes(t, "cluster/ca.pem")
	rotation := []string{
		"rotate ca add", "rotate ca add", "rotate ca use", "cert renew", "rotate ca use", "rotate ca retire", "rotate ca retire",
	}
	for _, lines := range [][]string{{"cert renew"}, {"cert renew"}, rotation, rotation, {"rotate for-recovery"}} {
		before := readTree(t)
		for _, line := range lines {
			writeText(t, "previous-ca.pem", readText(t, "cluster/ca.pem"))
			run(t, line)
			// Nodes that are one step apart accept each other.
			for _, ca := range []string{"previous-ca.pem", "cluster/ca.pem", "cluster/node2/ca.pem"} {
				if got := loadNodes(t, ca); !maps.Equal(got, ids) {
					t.Fatalf("after %s, the IDs are %v, want %v", line, got, ids)
				}
			}
		}
		for stem, host := range grownHosts {
			noError(t, readCertificate(t, stem+".pem").VerifyHostname(host))
			if readText(t, stem+"-key.pem") == before[stem+"-key.pem"] {
				t.Errorf("after %v, %s has the same key", lines, stem)
			}
		}
		ca := readCertificate(t, "cluster/ca.pem") // fails unless there is exactly one
		if isNew := readText(t, "cluster/ca.pem") != before["cluster/ca.pem"]; isNew != (len(lines) > 1) {
			t.Errorf("after %v, the CA is new: %t", lines, isNew)
		}
		if !readCertificate(t, "cluster/node1/ca.pem").Equal(ca) {
			t.Errorf("after %v, node1 has another CA", lines)
		}
	}
	modes := map[string]fs.FileMode{"node2/node2-key.pem": 0o640, "node1/node1-key.pem": 0o600, "rotation.json": 0o600, "gossip.env": 0o600}
	for name, want := range modes {
		if info, err := os.Stat("cluster/" + name); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s: %v, %v, want mode %s", name, info, err, want)
		}
	}
}

func TestRenewOneNode(t *testing.T) {
	setUpGrownCluster(t)
	other := readText(t, "cluster/node2/node2.pem")
	clitest.Prints(t, "wrote cluster/node4.pem and cluster/node4-key.pem, valid until "+inDays(30)+": copy both to the node at 10.0.1.4\n",
		"cert", "renew", "node4", "--host", "10.0.1.4", "--days", "30")
	if readText(t, "cluster/node2/node2.pem") != other {
		t.Error("another node was renewed")
	}
	run(t, "cert renew node4 --days 9000")
	if end := readCertificate(t, "cluster/node4.pem").NotAfter; !end.Equal(readCertificate(t, "cluster/ca.pem").NotAfter) {
		t.Errorf("the certificate does not expire with its CA, but on %s", end)
	}
	rejects(t, "cert renew node9", "no certificate of node9, only of node1")
	rejects(t, "cert renew --host a", "exactly one NODE")
	rejects(t, "cert renew --days 0", "--days 0")
	rejects(t, "cert renew --dir missing", "with --dir")
	writeText(t, "cluster/node4.pem", "")
	rejects(t, "cert renew", "cluster/node4.pem contains no PEM certificate")
}

func TestStepsOutOfOrder(t *testing.T) {
	for secret, flags := range map[string]string{"ca": "", "gossip-key": " --current cluster/node1/remit.env"} {
		setUpGrownCluster(t)
		command := "rotate " + secret
		rejects(t, command+" finish", "expected add, use or retire")
		rejects(t, command+" retire", "start one with remit "+command+" add --dir cluster")
		run(t, command+" add"+flags)
		rejects(t, command+" retire", "remit "+command+" use --dir cluster")
		run(t, command+" use")
		rejects(t, command+" add"+flags, "remit "+command+" retire --dir cluster")
		run(t, command+" retire")
		rejects(t, command+" use", "remit "+command+" add --dir cluster")
	}
}

// A step can be interrupted after it has recorded itself, with any of its other files replaced.
func TestInterruptedStepIsCompleted(t *testing.T) {
	setUpGrownCluster(t)
	ids := loadNodes(t, "cluster/ca.pem")
	run(t, "rotate ca add")
	before := readTree(t)
	run(t, "rotate ca use")
	after := readTree(t)
	for missed := range before {
		if before[missed] == after[missed] || missed == "cluster/rotation.json" {
			continue
		}
		writeText(t, missed, before[missed])
		writeText(t, "cluster/rotation.json", strings.Replace(after["cluster/rotation.json"], `"use"`, `"use", "incomplete": true`, 1))
		for _, line := range []string{"rotate ca retire", "cert renew", "rotate for-recovery"} {
			rejects(t, line, "complete it with remit rotate ca use")
		}
		run(t, "rotate ca use")
		loadNodes(t, "cluster/ca.pem")
	}
	run(t, "rotate ca retire")
	if got := loadNodes(t, "cluster/ca.pem"); !maps.Equal(got, ids) {
		t.Errorf("the IDs are %v, want %v", got, ids)
	}
}

func TestGossipKeyRotation(t *testing.T) {
	setUpGrownCluster(t)
	const edited = "# ours\r\nREMIT_GOSSIP_KEY=\"%s\" # quoted\r\nREMIT_REPLICA_KEY=%s\r\nAWS_REGION=eu-west-1\r\n"
	writeText(t, "cluster/node2/remit.env", fmt.Sprintf(edited, "outdated", "outdated"))
	rejects(t, "rotate gossip-key add", "--current is required")
	writeText(t, "machine.env", "")
	rejects(t, "rotate gossip-key add --current machine.env", "--current has no REMIT_GOSSIP_KEY")
	writeText(t, "machine.env", "REMIT_GOSSIP_KEY=short\n")
	rejects(t, "rotate gossip-key add --current machine.env", "key 1 of REMIT_GOSSIP_KEY is invalid")
	writeText(t, "machine.env", "REMIT_GOSSIP_KEY="+handKey+"\nREMIT_REPLICA_KEY_FILE=key\n")
	rejects(t, "rotate gossip-key add --current machine.env", "sets REMIT_REPLICA_KEY_FILE")

	oldGossip, oldReplica := handKey, "replica-key-of-the-machines"
	writeText(t, "machine.env", "REMIT_GOSSIP_KEY="+oldGossip+"\nREMIT_REPLICA_KEY="+oldReplica+"\n")
	for range 2 {
		run(t, "rotate gossip-key add --current machine.env")
		_, newGossip, _ := strings.Cut(setting(t, "cluster/gossip.env", "REMIT_GOSSIP_KEY"), ",")
		_, newReplica, _ := strings.Cut(setting(t, "cluster/gossip.env", "REMIT_REPLICA_KEY"), ",")
		if newGossip == oldGossip || newReplica == oldReplica {
			t.Fatal("the keys are not new")
		}
		for _, step := range []struct{ args, gossip, replica string }{
			{"add --current machine.env", oldGossip + "," + newGossip, oldReplica + "," + newReplica},
			{"use", newGossip + "," + oldGossip, newReplica + "," + oldReplica},
			{"retire", newGossip, newReplica},
		} {
			for range 2 {
				run(t, "rotate gossip-key "+step.args)
				writeText(t, "machine.env", readText(t, "cluster/gossip.env"))
				if got, want := readText(t, "cluster/node2/remit.env"), fmt.Sprintf(edited, step.gossip, step.replica); got != want {
					t.Fatalf("after %s, the settings are %q, want %q", step.args, got, want)
				}
			}
		}
		for path, text := range readTree(t) {
			if strings.Contains(text, oldGossip) || strings.Contains(text, oldReplica) {
				t.Errorf("%s has a retired key", path)
			}
		}
		oldGossip, oldReplica = newGossip, newReplica
	}
	writeText(t, "machine.env", "REMIT_GOSSIP_KEY="+handKey+"\n")
	rejects(t, "rotate gossip-key add --current machine.env", "has a retired key")
}

func TestRecoveryHasNewKeys(t *testing.T) {
	setUpGrownCluster(t)
	const replicaKey = "replica-key-of-the-lost-cluster"
	writeText(t, "cluster/node2/remit.env", readText(t, "cluster/node2/remit.env")+"REMIT_REPLICA_KEY="+replicaKey+"\n")
	gossipKey := setting(t, "cluster/node1/remit.env", "REMIT_GOSSIP_KEY")
	run(t, "rotate gossip-key add --current cluster/node2/remit.env")
	noError(t, os.Rename("cluster", "moved"))
	run(t, "rotate for-recovery --dir moved")
	for path, text := range readTree(t) {
		if strings.Contains(text, gossipKey) || strings.Contains(text, replicaKey) {
			t.Errorf("%s has a key of the lost cluster", path)
		}
	}
	for _, name := range []string{"REMIT_GOSSIP_KEY", "REMIT_REPLICA_KEY"} {
		if key := setting(t, "moved/node1/remit.env", name); len(key) != len(handKey) || key != setting(t, "moved/node2/remit.env", name) {
			t.Errorf("%s of node1 is %q", name, key)
		}
	}
	ca, err := filepath.Abs("moved/ca.pem")
	noError(t, err)
	if got := setting(t, "moved/client.env", "REMIT_TLS_CA"); got != ca {
		t.Errorf("client.env trusts %s, want %s", got, ca)
	}
}

// Whoever rotates the CA by hand has to change the file that their CLI trusts, in one of these ways.
func TestRecoveryRetiresTheOldKeys(t *testing.T) {
	setUpGrownCluster(t)
	writeText(t, "machine.env", readText(t, "cluster/node1/remit.env"))
	run(t, "rotate for-recovery")
	rejects(t, "rotate gossip-key add --current machine.env", "has a retired key")
}

func TestRecoveryDetectsRetiredCA(t *testing.T) {
	for name, change := range map[string]func(t *testing.T){
		"replaced": func(t *testing.T) { writeText(t, "cluster/ca.pem", readText(t, "certs/ca.pem")) },
		"appended": func(t *testing.T) {
			writeText(t, "cluster/ca.pem", readText(t, "cluster/ca.pem")+readText(t, "certs/ca.pem"))
		},
		"settings": func(t *testing.T) { writeText(t, "cluster/client.env", "export REMIT_TLS_CA='certs/ca.pem'\n") },
		"variable": func(t *testing.T) { clitest.Setenv(t, "REMIT_TLS_CA", "certs/ca.pem") },
	} {
		t.Run(name, func(t *testing.T) {
			setUpGrownCluster(t)
			run(t, "cert ca")
			change(t)
			rejects(t, "rotate for-recovery", "current CA certificate in cluster/ca.pem, and its key in cluster/ca-key.pem")

			writeText(t, "cluster/ca.pem", readText(t, "certs/ca.pem"))
			writeText(t, "cluster/ca-key.pem", readText(t, "certs/ca-key.pem"))
			run(t, "rotate for-recovery")
			loadNodes(t, "certs/ca.pem")
			if readText(t, "cluster/node1/ca.pem") != readText(t, "certs/ca.pem") {
				t.Error("node1 still trusts the retired CA")
			}
		})
	}
}
