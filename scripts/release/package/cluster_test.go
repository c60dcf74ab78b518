package linuxpackage

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// healthyOrMixed matches a row of remit members that has no problem but that of a cluster with mixed versions.
var healthyOrMixed = regexp.MustCompile(`(?m)  (healthy|((runs version|supports level) [^;\n]*(; )?)+)$`)

// testUpgradeOfCluster replaces the package on three nodes, one after the other, while clients call them.
func testUpgradeOfCluster(t *testing.T, remit, after string) {
	t.Parallel()
	before := earlier(t, after)

	cluster := filepath.Join(t.TempDir(), "cluster")
	authority := filepath.Join(cluster, "ca.pem")
	command(t, remit, "setup", "--dir", cluster, "10.0.0.1", "10.0.0.2", "10.0.0.3")
	client, err := os.ReadFile(filepath.Join(cluster, "client.env"))
	if err != nil {
		t.Fatal(err)
	}
	_, rootKey, _ := strings.Cut(strings.TrimSpace(string(client)), "REMIT_KEY=")
	var nodes []*machine
	for i := 1; i <= 3; i++ {
		name, address := fmt.Sprintf("node%d", i), fmt.Sprintf("10.0.0.%d", i)
		m := newMachine(t, name, address)
		nodes = append(nodes, m)
		m.copy(before, "/root")
		m.copy(after, "/root")
		m.run("dpkg --install /root/" + filepath.Base(before))
		files, err := os.ReadDir(filepath.Join(cluster, name))
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			m.copy(filepath.Join(cluster, name, file.Name()), "/etc/remit")
		}
		if before != after { // an earlier release does not know the root key's hash
			m.run("sed -i 's/^REMIT_ROOT_KEY_HASH=.*/REMIT_ROOT_KEY=" + rootKey + "/' /etc/remit/remit.env")
		}
		m.run("chgrp remit /etc/remit/* && chmod 640 /etc/remit/* && systemctl enable --now remit")
	}
	healthy := func() (string, error) {
		cmd := exec.Command(remit, "members", "--exit-code", "--tls-ca", authority, "--key", rootKey, "--addr", "10.0.0.1:7601,10.0.0.2:7601")
		members, err := cmd.CombinedOutput()
		if err == nil && strings.Count(string(members), "healthy") < len(nodes) {
			err = errors.New("there are not three yet")
		}
		return string(members), err
	}
	await(t, "all three nodes are healthy", healthy)

	l := startLoad(t, authority, rootKey, nodes)
	for _, m := range nodes {
		l.await(50)
		process := m.run("systemctl show remit --property MainPID")
		m.run("dpkg --install /root/" + filepath.Base(after) + " </dev/null")
		if m.run("systemctl show remit --property MainPID") == process {
			t.Errorf("%s: the upgrade left the old program running", m.name)
		}
		m.want("systemctl is-active remit-relay", "inactive")
		await(t, "all nodes are healthy, apart from their versions", func() (string, error) {
			members, err := healthy()
			if len(healthyOrMixed.FindAllString(members, -1)) == len(nodes) {
				err = nil
			}
			return members, err
		})
	}
	await(t, "all nodes are healthy again", healthy)
	l.await(50)
	l.stop()
	t.Logf("%d calls while three nodes were upgraded", l.calls.Load())
}

// earlier makes a package of the program of REMIT_TEST_EARLIER, if there is one.
func earlier(t *testing.T, other string) string {
	t.Helper()
	binary := os.Getenv("REMIT_TEST_EARLIER")
	if binary == "" {
		return other
	}
	p := program(t, binary, "0.0.1")
	path := filepath.Join(t.TempDir(), "remit_0.0.1_amd64.deb")
	if err := p.write("deb", path); err != nil {
		t.Fatal(err)
	}
	return path
}
