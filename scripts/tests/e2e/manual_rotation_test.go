package e2e

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/machines"
)

const tlsPage = "../../../docs/operations/tls.md"

// startSite starts three nodes with the files of remit setup.
func startSite(t *testing.T) *machines.Site {
	site, err := machines.SetUp(t.Context(), builtBinary(t), t.TempDir(), 3)
	noError(t, err)
	for i := range 3 {
		n := &harness.Node{Binary: site.Binary, Data: filepath.Join(site.Dir, fmt.Sprint("data", i)), Client: harness.NewClient(rootKey)}
		n.Flags = []string{"--drain", "0s", "--no-rate-limits"}
		noError(t, n.Reserve())
		noError(t, site.Add(n))
		t.Cleanup(n.Kill)
	}
	noError(t, site.Nodes.Form(t.Context()))
	noError(t, site.Nodes[0].CreatePermissions(t.Context(), harness.Permission))
	return site
}

// The manual's commands renew the certificates twice and rotate the CA twice, while the CLI writes on a new connection each time.
func TestManualRotatesCertificates(t *testing.T) {
	t.Parallel()
	site := startSite(t)
	var writes atomic.Int64
	environments := [][]string{site.Nodes[0].ClientEnv(), site.Nodes[1].ClientEnv(), site.Nodes[2].ClientEnv()}
	stop := background(t, harness.Load{Pause: 100 * time.Millisecond}, func(_ context.Context, _, i int) error {
		user := fmt.Sprint("user", i)
		_, err := runRemit(t, environments[i%3], "grant", user, "--permission", harness.Permission, "--on", "/", "--timeout", "1m")
		writes.Add(1)
		return err
	})
	awaitWriteAtEachNode := func() {
		before := writes.Load()
		eventually(t, "the CLI writes", func() bool { return writes.Load() > before+3 })
	}

	for _, heading := range []string{"Renew a certificate", "Rotate the CA", "Renew a certificate", "Rotate the CA"} {
		previous, err := site.Certificate(site.Nodes[0])
		noError(t, err)
		noError(t, site.Follow(t.Context(), tlsPage, heading, awaitWriteAtEachNode))
		for _, n := range site.Nodes {
			current, err := site.Certificate(n)
			noError(t, err)
			conn, err := tls.Dial("tcp", n.HTTP, n.TLS)
			noError(t, err)
			shown := conn.ConnectionState().PeerCertificates[0]
			noError(t, conn.Close())
			if !shown.Equal(current.Leaf) || bytes.Equal(shown.Raw, previous.Leaf.Raw) {
				t.Errorf("after %q, %s has no new certificate", heading, n.Name)
			}
			accepted, err := machines.Accepts(n, previous)
			noError(t, err)
			if want := heading != "Rotate the CA"; accepted != want {
				t.Errorf("after %q, %s accepts the previous certificate: %t", heading, n.Name, accepted)
			}
		}
	}
	stop()
	// Connections between nodes have stayed open so far. A restart opens new ones.
	noError(t, site.Restart(t.Context(), site.Nodes[2]))
}

// The manual's commands rotate the gossip key twice, and keep a setting that only a machine has.
func TestManualRotatesGossipKey(t *testing.T) {
	t.Parallel()
	site := startSite(t)
	noError(t, site.Run(t.Context(), `ssh root@10.0.0.2 'printf AWS_REGION=eu-west-1 >>/etc/remit/remit.env'`))
	for range 2 {
		previous, err := site.Setting(site.Nodes[0], "REMIT_GOSSIP_KEY")
		noError(t, err)
		noError(t, site.Follow(t.Context(), tlsPage, "Rotate the gossip key", func() {}))
		for _, n := range site.Nodes {
			key, err := site.Setting(n, "REMIT_GOSSIP_KEY")
			noError(t, err)
			if strings.Contains(key, previous) || strings.Contains(key, ",") {
				t.Errorf("%s has the keys %s after %s", n.Name, key, previous)
			}
			if strings.Contains(n.Stderr.String(), "cannot decrypt gossip") {
				t.Errorf("%s could not decrypt gossip", n.Name)
			}
		}
	}
	if region, err := site.Setting(site.Nodes[1], "AWS_REGION"); region != "eu-west-1" || err != nil {
		t.Errorf("the machine's own setting is %q: %v", region, err)
	}
}
