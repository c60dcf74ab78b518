package databases

import (
	"crypto/tls"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/machines"
)

const (
	operationsPages = "../../../docs/operations/"
	// drillMachines are three voters, the permanent replica, and last the disposable one.
	drillMachines = 5
)

// retiredSecrets are what the first node had before the rotations.
type retiredSecrets struct {
	gossipKey, replicaKey string
	certificate           tls.Certificate
}

// setUpSite runs remit setup, and edits its directory as an operator does for a disposable replica.
func (d *drill) setUpSite(t *testing.T) {
	binary, err := filepath.Abs("../../../bin/remit")
	must(t, err)
	d.site, err = machines.SetUp(t.Context(), binary, d.dir, drillMachines)
	must(t, err)
	must(t, d.site.Run(t.Context(), fmt.Sprintf(`
		for settings in cluster/node*/remit.env; do echo REMIT_REPLICA_KEY=%s >>$settings; done
		cd cluster/node%d
		rm node*.pem
		cp ../ca-key.pem .
		sed -i '/^REMIT_TLS_CERT=/d; s#^REMIT_TLS_KEY=.*#REMIT_TLS_CA_KEY=/etc/remit/ca-key.pem#' remit.env`, harness.NewKey(), drillMachines)))
}

// rotateSecrets rotates the CA, the gossip key and the replica key as the manual says.
func (d *drill) rotateSecrets() (retired retiredSecrets) {
	var err error
	retired.gossipKey = d.setting(d.node, "REMIT_GOSSIP_KEY")
	retired.replicaKey = d.setting(d.node, "REMIT_REPLICA_KEY")
	retired.certificate, err = d.site.Certificate(d.node)
	must(d.t, err)
	for _, heading := range []string{"Rotate the CA", "Rotate the gossip key"} {
		must(d.t, d.site.Follow(d.t.Context(), operationsPages+"tls.md", heading, func() {}))
	}
	d.awaitBackup()
	return retired
}

func (d *drill) setting(n *harness.Node, name string) string {
	value, err := d.site.Setting(n, name)
	must(d.t, err)
	return value
}

// prepareNewMachines does what "Lose all disks" says before its first step. The replicas get their files too.
func (d *drill) prepareNewMachines() {
	blocks, err := machines.Blocks(operationsPages+"disaster-recovery.md", "Lose all disks")
	must(d.t, err)
	if !strings.HasPrefix(blocks[0], "remit rotate ") {
		d.t.Fatalf("the runbook does not start with new secrets, but with:\n%s", blocks[0])
	}
	must(d.t, d.site.Run(d.t.Context(), blocks[0]))
	for _, n := range d.site.Nodes {
		must(d.t, d.site.Install(n))
	}
}

// verifyRetired shows that the recovered cluster accepts none of the retired secrets.
func (d *drill) verifyRetired(retired retiredSecrets) {
	current, err := d.site.Certificate(d.node)
	must(d.t, err)
	for _, n := range d.site.Nodes {
		acceptsRetired, err := machines.Accepts(n, retired.certificate)
		must(d.t, err)
		acceptsCurrent, err := machines.Accepts(n, current)
		must(d.t, err)
		if acceptsRetired || !acceptsCurrent {
			d.t.Errorf("%s accepts the retired CA: %t, and the current one: %t", n.Name, acceptsRetired, acceptsCurrent)
		}
		if strings.Contains(d.setting(n, "REMIT_REPLICA_KEY"), retired.replicaKey) {
			d.t.Errorf("%s has the retired replica key", n.Name)
		}
	}

	// This replica would join, were it not for its gossip key.
	outdated := &harness.Node{Binary: d.node.Binary, Name: "outdated", Data: d.dir + "/outdated", Seeds: []string{d.nodes[2].Gossip}}
	outdated.Env = []string{
		"REMIT_DISPOSABLE=true", "REMIT_GOSSIP_KEY=" + retired.gossipKey, "REMIT_REPLICA_KEY=" + d.setting(d.node, "REMIT_REPLICA_KEY"),
		"REMIT_TLS_CA=" + d.site.Cluster("ca.pem"), "REMIT_TLS_CA_KEY=" + d.site.Cluster("ca-key.pem"),
	}
	must(d.t, outdated.Launch(d.t.Context()))
	defer outdated.Kill()
	d.eventually(func() error {
		if !strings.Contains(outdated.Stderr.String(), "cannot decrypt gossip") {
			return fmt.Errorf("a node with the retired gossip key was not rejected:\n%s", outdated.Stderr.String())
		}
		return nil
	})
	if members := d.prints("", "members"); strings.Contains(members, outdated.Name) {
		d.t.Errorf("a node with the retired gossip key has joined:\n%s", members)
	}
}
