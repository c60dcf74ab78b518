//go:build !windows

package operate_test

import (
	"context"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/remit-io/remit/cluster/clustertest"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	"github.com/remit-io/remit/scripts/framework/testsize"
	"github.com/remit-io/remit/server/node"
)

const checkAnna = "check anna read --on /a"

// stageOffboarding returns a snapshot from before anna was removed.
func stageOffboarding(t *testing.T) (snapshot string) {
	snapshot = filepath.Join(t.TempDir(), "snapshot")
	clitest.Stage(t, "permission create read", "grant anna --permission read --on /a", "snapshot save "+snapshot, "principal remove anna --yes")
	return snapshot
}

func expectHeld(t *testing.T, nodes ...*clitest.Node) {
	t.Helper()
	for _, n := range nodes {
		clitest.Mentions(t, cli.ExitError, "the cluster is on hold", checkAnna+" --addr "+n.GRPCAddr())
	}
}

func inDirectory(dir string) func(*node.Config) { return func(c *node.Config) { c.DataDir = dir } }

func shutDown(t *testing.T, n *clitest.Node) {
	t.Helper()
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
}

// joinReplica returns a replica that is ready. Commands continue to go to the voter.
func joinReplica(t *testing.T, voter *clitest.Node, name string, options ...func(*node.Config)) *clitest.Node {
	gossip := clitest.Field(t, "status", "node.gossip_address")
	n := clitest.StartEmptyNode(t, append(options, clitest.WithGossip, func(c *node.Config) {
		c.NodeName = name
		c.Expect = 0
		c.Replica = true
	})...)
	clitest.Stage(t, "join "+gossip)
	if err := n.Form(t.Context()); err != nil {
		t.Fatal(err)
	}
	clustertest.WaitFor(t, "the replica", func() bool { return clitest.Remit(t, "permission", "list").Code == cli.ExitOK })
	clitest.Setenv(t, "REMIT_ADDR", voter.GRPCAddr())
	return n
}

func TestHoldCoversRunningAndJoiningNodes_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	voter := clitest.StartEmptyNode(t, clitest.WithGossip)
	snapshot := stageOffboarding(t)
	running := joinReplica(t, voter, "running")
	clitest.Stage(t, "snapshot restore --dry-run "+snapshot)
	clitest.ExpectAccess(t, "!anna read /a")

	clitest.Mentions(t, cli.ExitOK, "The cluster is on hold", "snapshot restore --yes "+snapshot)
	expectHeld(t, voter)
	clitest.Eventually(t, "until you run", "status", "--addr", running.GRPCAddr())
	expectHeld(t, running)
	joined := joinReplica(t, voter, "joined")
	expectHeld(t, joined)
	clitest.Mentions(t, cli.ExitOK, "The cluster is on hold", "snapshot restore --hold=false --yes "+snapshot)
	expectHeld(t, running, joined, voter)
	clitest.Mentions(t, cli.ExitOK, "already on hold", "hold --addr "+running.GRPCAddr())
	clitest.Mentions(t, cli.ExitOK, "and then remit release", "status --exit-code")
	clitest.Mentions(t, cli.ExitOK, "held_since", "status -o json")
	clitest.Says(t, cli.ExitOK, []string{"members"}, "healthy; the cluster is on hold")

	clitest.Stage(t, "grants anna --on /a", "verify")
	clitest.Mentions(t, cli.ExitOK, "more access may remain", "revoke anna --on /a --below --yes")
	clitest.Mentions(t, cli.ExitOK, "released the cluster", "release --accept-restored-access")
	for _, n := range []*clitest.Node{running, joined, voter} {
		clitest.Setenv(t, "REMIT_ADDR", n.GRPCAddr())
		clustertest.WaitFor(t, "the release", func() bool { return clitest.Remit(t, strings.Fields(checkAnna)...).Code != cli.ExitError })
		clitest.ExpectAccess(t, "!anna read /a")
	}
	clitest.Mentions(t, cli.ExitOK, "was not on hold", "release")
}

// A follower forwards the calls of a cluster key in another organisation.
func TestRepairThroughAReplica_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	voter := clitest.StartEmptyNode(t, clitest.WithGossip)
	theirs := " --project default --key " + clitest.Field(t, "organisation create second", "api_key.key")
	clitest.Stage(t, "permission create read"+theirs, "grant anna --permission read --on /a"+theirs)
	snapshot := stageOffboarding(t)
	clitest.Stage(t, "principal remove anna --yes"+theirs, "grant anna --permission read --on /a")
	replica := joinReplica(t, voter, "replica")
	clitest.Setenv(t, "REMIT_ADDR", replica.GRPCAddr())
	clitest.Stage(t, "snapshot restore --yes "+snapshot, "recover revocations --yes", "release")
	clitest.Mentions(t, cli.ExitDenied, "denied", checkAnna+theirs)
	clitest.ExpectAccess(t, "anna read /a")
}

func TestHoldWaitsOutANodeThatIsCutOff_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	voter := clitest.StartEmptyNode(t, clitest.WithGossip)
	stageOffboarding(t)
	network := &partition{}
	replica := joinReplica(t, voter, "far", network.withBound(2*time.Second))
	network.except.Store(new(replica.GRPCAddr()))
	clitest.Mentions(t, cli.ExitOK, "unreachable for 2s", "hold")
	clitest.Mentions(t, cli.ExitError, "remit:", checkAnna+" --addr "+replica.GRPCAddr())
}

func TestRestoreAtLevel33NeedsAConfirmedHold_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	voter := clitest.StartEmptyNode(t, clitest.WithGossip, func(c *node.Config) {
		c.StalenessBound = 3 * time.Second
		c.MaxLevel = 33
	})
	snapshot := stageOffboarding(t)
	network := &partition{}
	replica := joinReplica(t, voter, "far", network.withBound(time.Hour))
	id := clitest.Field(t, "status --addr "+replica.GRPCAddr(), "node.id")
	epoch := clitest.Field(t, "status", "epoch")
	network.except.Store(new(replica.GRPCAddr()))
	clitest.Says(t, cli.ExitError, []string{"snapshot", "restore", "--yes", snapshot}, id, "stay on hold", "was not restored")
	clitest.Says(t, cli.ExitOK, []string{"status"}, epoch, "on hold")
}

func TestHoldAcrossRestartsAndRecoveries_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	n := clitest.StartEmptyNode(t, inDirectory(dir))
	stageOffboarding(t)
	restartAfter := func(commands ...string) {
		shutDown(t, n)
		clitest.Stage(t, commands...)
		n = clitest.StartEmptyNode(t, inDirectory(dir))
	}
	_, owner := clitest.CreateKey(t, "key create owner --project remit --admin-role owner")
	clitest.Mentions(t, cli.ExitError, "HoldCluster requires a cluster key", "hold --key "+owner)
	clitest.Stage(t, "hold --reason incident")
	clitest.Mentions(t, cli.ExitError, "ReleaseCluster requires a cluster key", "release --key "+owner)
	clitest.Says(t, cli.ExitOK, []string{"history"}, "put the cluster on hold", "incident")
	restartAfter()
	expectHeld(t, n)
	restartAfter("recover --hold=false --yes --data-dir " + dir)
	expectHeld(t, n)
	clitest.Stage(t, "release --accept-restored-access")
	restartAfter("recover --yes --data-dir " + dir)
	expectHeld(t, n)
	clitest.Mentions(t, cli.ExitError, "have not been repeated", "release")
	clitest.Stage(t, "release --accept-restored-access")
	restartAfter()
	clitest.ExpectAccess(t, "!anna read /a")
}

func TestHoldNeverComesFromABackup_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	backup := clitest.NewBackup(t)
	clitest.StartEmptyNode(t, backup.Attach)
	clitest.Stage(t, "hold")
	backup.Start(t) // so its snapshot has a hold, and its log another
	snapshot := stageOffboarding(t)
	clitest.Stage(t, "release", "hold")
	clitest.AwaitBackup(t)
	clitest.Stage(t, "backup verify "+backup.Dir)
	startFrom := func(source string) *clitest.Node {
		dir := t.TempDir()
		clitest.Stage(t, "recover snapshot "+source+" --data-dir "+dir)
		return clitest.StartEmptyNode(t, inDirectory(dir))
	}

	expectHeld(t, startFrom(snapshot))
	clitest.Stage(t, "recover revocations --yes --from "+backup.Dir, "release")
	clitest.ExpectAccess(t, "!anna read /a")

	startFrom(backup.Dir + " --hold=false")
	clitest.ExpectAccess(t, "!anna read /a")
	clitest.Stage(t, "snapshot restore --hold=false --yes "+snapshot)
	clitest.ExpectAccess(t, "anna read /a")
}

func TestRepairsDuringAHoldStillWarn_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Stage(t, "permission create read", "grant --everyone --permission read --on /handbook", "hold")
	clitest.Mentions(t, cli.ExitOK, "/handbook", "grant anna --permission read --on /Handbook")
	clitest.Mentions(t, cli.ExitOK, "makes /payroll public too", "resource link /payroll --to /handbook")
}

// A partition is the network of one node. Once except is set, only connections to that address of the node work.
type partition struct{ except atomic.Pointer[string] }

func (p *partition) withBound(bound time.Duration) func(*node.Config) {
	return func(c *node.Config) {
		c.Network = p
		c.StalenessBound = bound
	}
}

func (p *partition) ListenPacket(address string) (net.PacketConn, error) {
	return net.ListenPacket("udp", address)
}

func (p *partition) Listen(address string) (net.Listener, error) {
	listener, err := net.Listen("tcp", address)
	return partitionedListener{listener, p}, err
}

func (p *partition) Dial(ctx context.Context, address string, _ time.Duration) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	return partitionedConn{conn, p}, err
}

type partitionedListener struct {
	net.Listener
	partition *partition
}

func (l partitionedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return partitionedConn{conn, l.partition}, err
}

type partitionedConn struct {
	net.Conn
	partition *partition
}

func (c partitionedConn) Read(to []byte) (int, error) {
	n, err := c.Conn.Read(to)
	if except := c.partition.except.Load(); except != nil && *except != c.LocalAddr().String() {
		return 0, net.ErrClosed
	}
	return n, err
}
