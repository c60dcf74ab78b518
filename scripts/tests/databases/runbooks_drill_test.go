package databases

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/machines"
	"github.com/remit-io/remit/scripts/framework/seaweedfs"
)

// A drill is a cluster with replicas, a backup, two organisations and a mapping, whose users lose their access one by one.
type drill struct {
	*mappingRig
	dir    string
	random *rand.Rand
	nodes  harness.Cluster[*harness.Node] // the voters
	// The replicas keep running when the voters are lost. A small drill has no disposable one, and no site.
	replicas   harness.Cluster[*harness.Node]
	disposable *harness.Node
	site       *machines.Site
	storage    backupStorage

	// mapped and unmapped belong to the first organisation, and foreign to the second.
	mapped, unmapped, foreign *drillProject
	mappingRelay              syncRelay
	relayKey                  string

	// maxPause is the longest time between two removals.
	maxPause time.Duration
	removals []*drillRemoval
	// sourcesAreCut means that neither the backup nor the collected audit log is sure to get further changes.
	sourcesAreCut bool
	// hasLostRows means that the mistake has deleted rows in the database.
	hasLostRows bool
	retiredKeys []retiredKey

	operator operator
	leaks    leaks
}

type backupStorage struct {
	url           string
	env           []string
	pause, resume func() error
}

// newFullDrill has three voters and both kinds of replica, with the files of remit setup and a backup in S3.
func newFullDrill(t *testing.T, pg *postgresServer, s3 *seaweedfs.Server, name string, seed uint64) *drill {
	d := &drill{dir: t.TempDir(), random: rand.New(rand.NewPCG(seed, uint64(len(name)))), maxPause: 500 * time.Millisecond}
	d.storage = backupStorage{url: s3.URL(name), env: s3.Env()}
	d.storage.pause = func() error { // a process that is only paused would later store the uploads that wait in its sockets
		s3.Kill()
		return nil
	}
	d.storage.resume = func() error { return s3.Restart(context.Background()) } // the server outlives this test
	d.setUpSite(t)
	d.startVoters(t, pg, 3)
	d.env = append(d.env, "REMIT_TLS_CA="+d.node.CA, "REMIT_TLS_CERT="+d.site.File(d.node, "node1.pem"))
	d.addReplica("permanent", "REMIT_REPLICA=true")
	d.disposable = d.addReplica("disposable", "REMIT_DISPOSABLE=true")
	d.disposable.Seeds = []string{d.node.Gossip}
	d.populate()
	return d
}

// newSmallDrill is quicker: it has one replica, no TLS, and a backup in a directory.
func newSmallDrill(t *testing.T, pg *postgresServer, voters int, seed uint64) *drill {
	d := &drill{dir: memoryDir(t), random: rand.New(rand.NewPCG(seed, 0)), maxPause: time.Millisecond}
	mounted := filepath.Join(d.dir, "backup")
	must(t, os.Mkdir(mounted, 0o700))
	d.storage = backupStorage{
		url:    mounted,
		pause:  func() error { return os.Rename(mounted, mounted+"-away") },
		resume: func() error { return os.Rename(mounted+"-away", mounted) },
	}
	const stalenessBound = "REMIT_STALENESS_BOUND=4s"
	d.startVoters(t, pg, voters, stalenessBound)
	d.addReplica("permanent", "REMIT_REPLICA=true", stalenessBound)
	d.populate()
	return d
}

func (d *drill) startVoters(t *testing.T, pg *postgresServer, count int, env ...string) {
	privateKey := filepath.Join(d.dir, "backup.key")
	publicKey, err := harness.Exec(t.Context(), "", currentBinary(t), "backup", "keygen", privateKey)
	must(t, err)
	rootKey := harness.NewKey()
	for i := range count {
		n := d.newNode(t, fmt.Sprint("node", i+1), rootKey, slices.Concat(d.storage.env, env))
		n.Flags = []string{"--backup-url", d.storage.url, "--backup-public-key", publicKey, "--audit-log", auditLogOf(n)}
		d.nodes = append(d.nodes, n)
	}
	must(t, d.nodes.Form(t.Context()))
	d.mappingRig = newMappingRig(t, pg, d.nodes...)
	d.env = slices.Concat(d.env, d.storage.env, []string{"REMIT_BACKUP_PRIVATE_KEY_FILE=" + privateKey})
	d.operator.words = map[string]string{
		"s3://bucket/remit": d.storage.url, "/var/lib/remit": d.node.Data, "audit.jsonl": filepath.Join(d.dir, "audit.jsonl"),
		"node1:7603": d.node.Gossip,
	}
}

func (d *drill) newNode(t *testing.T, name, rootKey string, env []string) *harness.Node {
	n := &harness.Node{Binary: currentBinary(t), Name: name, Data: filepath.Join(d.dir, name), Env: env, Client: harness.NewClient(rootKey)}
	must(t, n.Reserve())
	if d.site != nil {
		must(t, d.site.Add(n))
	}
	t.Cleanup(n.Kill)
	return n
}

func (d *drill) addReplica(name string, env ...string) *harness.Node {
	n := d.newNode(d.t, name, d.node.Key, env)
	d.replicas = append(d.replicas, n)
	return n
}

func auditLogOf(n *harness.Node) string { return n.Data + ".jsonl" }

func (d *drill) members() harness.Cluster[*harness.Node] { return slices.Concat(d.nodes, d.replicas) }

// lastVoter is up for as long as the cluster has a quorum.
func (d *drill) lastVoter() *harness.Node { return d.nodes[len(d.nodes)-1] }

func (d *drill) awaitBackup() {
	d.t.Helper()
	d.eventually(func() error {
		out, err := harness.Run(d.command(d.t.Context(), "status --addr "+d.lastVoter().GRPC))
		if err == nil && !strings.Contains(out, "up to date at revision") {
			return fmt.Errorf("the backup is behind: %s", out)
		}
		return err
	})
}

// startRelay gives it a key of the project, which a recovery cannot vouch for.
func (d *drill) startRelay() {
	withKey := *d.syncRig
	withKey.env = append(slices.Clone(d.env), d.relayKey)
	d.mappingRelay = withKey.relay()
}

func (d *drill) awaitRelay() {
	d.t.Helper()
	d.prints("", "sync status --wait 1m")
}
