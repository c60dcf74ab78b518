package operate_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/remit-io/remit/cluster/clustertest"
	"github.com/remit-io/remit/internal/backup"
	"github.com/remit-io/remit/internal/backup/objectstore"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	"github.com/remit-io/remit/scripts/framework/testsize"
	"github.com/remit-io/remit/server/node"
)

// A backupDir is a directory with a continuous backup. The commands of the test have its private key.
type backupDir struct {
	objectstore.Store
	t      *testing.T
	keys   backup.PublicKeys
	isDown atomic.Bool
}

func newBackupDir(t *testing.T) *backupDir {
	keyFile := filepath.Join(t.TempDir(), "backup.key")
	keys, err := backup.ParsePublicKeys(clitest.Field(t, "backup keygen "+keyFile, "public_key"))
	store, openErr := objectstore.Open(t.TempDir())
	if err := errors.Join(err, openErr); err != nil {
		t.Fatal(err)
	}
	clitest.Setenv(t, "REMIT_BACKUP_PRIVATE_KEY_FILE", keyFile)
	return &backupDir{Store: store, t: t, keys: keys}
}

func (d *backupDir) Put(ctx context.Context, key string, content io.Reader) error {
	if d.isDown.Load() {
		return errors.New("the disk is full")
	}
	return d.Store.Put(ctx, key, content)
}

func (d *backupDir) attach(config *node.Config) {
	config.Backup = backup.NewUploader(backup.Config{Store: d, Keys: d.keys, DataDir: config.DataDir, Interval: 60 * time.Millisecond})
	config.BackupBuffer = backup.DefaultBuffer
}

func (d *backupDir) await() { clitest.Eventually(d.t, "up to date at revision", "status") }

func (d *backupDir) objects(kind string) []string {
	paths, _ := filepath.Glob(filepath.Join(d.String(), "*", "*", kind, "*.age"))
	return paths
}

// compactEagerly makes a node drop all of its log that nothing needs.
func compactEagerly(config *node.Config) {
	config.SnapshotThreshold, config.SnapshotInterval, config.TrailingLogs, config.SnapshotBytes = 1, 10*time.Millisecond, 1, 4<<10
}

// writeAndCompact writes about 30 KB, and waits until the node has compacted the log after that.
func writeAndCompact(t *testing.T, n *clitest.Node) {
	for i := range 30 {
		n.GrantMany(fmt.Sprint("user:", i), "read", "/ws/%d", 5)
	}
	for range 2 { // the second snapshot follows the first one's compaction
		n.GrantMany(fmt.Sprint(time.Now().UnixNano()), "read", "/ws/%d", 1)
		clustertest.WaitFor(t, "a snapshot", func() bool {
			return clitest.Field(t, "status", "node.snapshot_index") == clitest.Field(t, "status", "node.last_index")
		})
	}
}

func TestRestoreAnyMoment(t *testing.T) {
	t.Parallel()
	dir := newBackupDir(t)
	clitest.StartEmptyNode(t, dir.attach)
	dir.await()
	clitest.Stage(t, "permission create read", "grant anna --permission read --on /a")
	granted, at := clitest.Field(t, "status", "node.applied_revision"), time.Now()
	clustertest.WaitFor(t, "the next millisecond", func() bool { return time.Since(at) > time.Millisecond })
	clitest.Stage(t, "revoke anna --permission read --on /a")
	clitest.Mentions(t, cli.ExitOK, "the backup is valid, and matches the cluster at revision", "backup verify "+dir.String())

	for _, moment := range []string{granted, at.UTC().Format("2006-01-02 15:04:05.000"), at.In(time.FixedZone("", 3600)).Format(time.RFC3339Nano)} {
		file := filepath.Join(t.TempDir(), "then.snapshot")
		clitest.Says(t, cli.ExitOK, []string{"backup", "extract", dir.String(), file, "--at", moment}, "saved revision "+granted)
		clitest.Mentions(t, cli.ExitOK, "anna,,read,/a", "export --backup "+file)
	}
	clitest.Mentions(t, cli.ExitOK, "restored revision "+granted+" of ",
		fmt.Sprintf("recover snapshot file://%s --at %s --data-dir %s", dir, granted, filepath.Join(t.TempDir(), "new")))

	clitest.Mentions(t, cli.ExitOK, "source: revision "+granted+" of ", fmt.Sprintf("snapshot restore %s --at %s --dry-run", dir, granted))
	clitest.Mentions(t, cli.ExitOK, "restored the backup as of ", fmt.Sprintf("snapshot restore %s --at %s --hold=false --yes", dir, granted))
	clitest.Prints(t, "allowed\n", "check", "anna", "read", "--on", "/a")
	var verified struct {
		Valid        bool
		Ranges, Gaps []struct{ Epoch string }
	}
	clitest.Decode(t, "backup verify "+dir.String(), &verified)
	if !verified.Valid || len(verified.Gaps) != 0 || len(verified.Ranges) != 2 || verified.Ranges[1].Epoch != clitest.Field(t, "status", "epoch") {
		t.Errorf("after a restore: %+v", verified)
	}
}

func TestBackupCommandsReject(t *testing.T) {
	t.Parallel()
	dir, empty := newBackupDir(t), t.TempDir()
	clitest.StartEmptyNode(t, dir.attach)
	dir.await()
	file, otherKey, data := filepath.Join(empty, "file"), filepath.Join(t.TempDir(), "other.key"), filepath.Join(t.TempDir(), "data")
	clitest.Stage(t, "snapshot save "+file, "backup keygen "+otherKey)
	publicKey, object := clitest.Field(t, "backup keygen "+otherKey+"2", "public_key"), dir.objects("snapshots")[0]
	extract := "backup extract " + dir.String() + " " + filepath.Join(empty, "out")
	for _, c := range []struct{ command, want string }{
		{extract + " --at 1h", "is too early"},
		{extract + " --at 99999", "is too late"},
		{extract + " --at 2200-01-01", "that is in the future"},
		{extract + " --at 0", "revisions begin with 1"},
		{extract + " --at yesterday", "must be a time such as"},
		{extract + " --epoch 7", "must be a UUID"},
		{extract + " --private-key " + otherKey, "it was not encrypted to this private key"},
		{extract + " --private-key AGE-SECRET-KEY-1ABC", "not the key itself"},
		{extract + " --private-key " + publicKey, "is a public key"},
		{"snapshot inspect s3://bucket/remit", "remit backup extract URL FILE"},
		{"snapshot inspect " + dir.String(), "remit backup extract URL FILE"},
		{"export --backup s3://bucket/remit", "remit backup extract URL FILE"},
		{"snapshot inspect " + object, "is encrypted with age"},
		{"recover snapshot " + object + " --data-dir " + data, "is encrypted with age"},
		{"snapshot save s3://bucket/remit", "not to a URL"},
		{"backup list " + file, "is a file"},
		{"backup list " + empty, "it contains no continuous backup"},
		{"backup list " + filepath.Join(empty, "none"), "no such file or directory"},
		{"backup list gs://bucket", "unsupported scheme"},
		{"backup keygen " + otherKey, "already exists"},
		{"snapshot restore " + file + " --at 1h --yes", "is a single snapshot"},
		{"recover snapshot " + dir.String() + " --at 1h --data-dir " + data, "is too early"},
		{"serve --dev --backup-url " + empty, "requires --backup-public-key"},
		{"serve --dev --backup-public-key age1", "requires --backup-url"},
		{"serve --dev --backup-url " + empty + " --backup-public-key age1", "not an age public key"},
		{"serve --dev --backup-url " + empty + " --backup-public-key age1 --backup-retention 6m", "is shorter than"},
		{"serve --dev --backup-url " + empty + " --backup-public-key backup.key", "not a file"},
		{"serve --dev --data-dir " + data + " --backup-url " + data + "/backup --backup-public-key " + publicKey, "is in the data directory"},
		{"serve --dev --backup-retention 14", "such as 6h or 14d"},
	} {
		clitest.Mentions(t, cli.ExitError, c.want, c.command)
	}
	if left, _ := os.ReadDir(empty); len(left) != 1 {
		t.Errorf("failed commands have left files: %v", left)
	}
	clitest.Mentions(t, cli.ExitDenied, "has no snapshot of the current epoch", "backup verify --wait 0s "+empty)
}

func TestVerifyReportsDamage(t *testing.T) {
	t.Parallel()
	dir := newBackupDir(t)
	n := clitest.StartEmptyNode(t, dir.attach)
	dir.await()
	clitest.Stage(t, "permission create read")
	dir.await()
	clitest.Mentions(t, cli.ExitOK, "it was not compared with a cluster", "backup verify --offline "+dir.String())
	if err := os.Truncate(dir.objects("log")[0], 300); err != nil {
		t.Fatal(err)
	}
	clitest.Mentions(t, cli.ExitDenied, "it is truncated or altered", "backup verify "+dir.String())
	if err := errors.Join(n.Close(), os.Remove(dir.objects("log")[0])); err != nil { // a running leader would replace the object
		t.Fatal(err)
	}
	clitest.Mentions(t, cli.ExitOK, "objects are missing", "backup list "+dir.String())
	clitest.Mentions(t, cli.ExitError, "is missing, so nothing later can be restored", "backup extract "+dir.String()+" -")
}

func TestStorageOutage_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for buffer, wantsGap := range map[uint64]bool{backup.DefaultBuffer: false, 8 << 10: true} {
		t.Run(fmt.Sprint(buffer), func(t *testing.T) {
			dir := newBackupDir(t)
			n := clitest.StartEmptyNode(t, dir.attach, compactEagerly, func(config *node.Config) { config.BackupBuffer = buffer })
			clitest.Stage(t, "permission create read")
			dir.await()
			dir.isDown.Store(true)
			writeAndCompact(t, n)
			clitest.Eventually(t, "the disk is full", "status")
			if clitest.Field(t, "status", "node.backup.age_ms") == "0" {
				t.Error("the backup has no age")
			}
			dir.isDown.Store(false)
			clitest.Mentions(t, cli.ExitOK, "the backup is valid", "backup verify "+dir.String())
			if listed := clitest.Succeeds(t, "backup", "list", dir.String()).Stdout; strings.Contains(listed, "gap: ") != wantsGap {
				t.Errorf("the list is\n%s", listed)
			}
			if wantsGap {
				clitest.Eventually(t, "has a gap before", "status")
			}
		})
	}
}

func TestNewLeaderContinuesTheBackup_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	dir := newBackupDir(t)
	first := clitest.StartEmptyNode(t, clitest.WithGossip, dir.attach, compactEagerly)
	seed := clitest.Field(t, "status", "node.gossip_address")
	second := clitest.StartEmptyNode(t, clitest.WithGossip, dir.attach, compactEagerly, func(config *node.Config) {
		config.NodeName, config.Expect, config.Seeds, config.JoinKey = "b", 0, []string{seed}, clitest.RootKey
	})
	clitest.Eventually(t, "Members:    2 voting", "status")
	first.Apply(clitest.CreatePermission("read"))
	clitest.Eventually(t, "read", "permission", "list")
	dir.await() // on the follower
	dir.isDown.Store(true)
	writeAndCompact(t, second)
	clitest.Eventually(t, "the disk is full", "status")
	clitest.Eventually(t, "b is the leader", "transfer-leadership", "b")
	dir.isDown.Store(false)
	clitest.Mentions(t, cli.ExitOK, "the backup is valid", "backup verify "+dir.String())
	if snapshots := dir.objects("snapshots"); len(snapshots) != 1 {
		t.Errorf("the backup has started again: %v", snapshots)
	}
}

func TestMembersShowDifferentBackupSettings_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for want, attach := range map[string]func(*testing.T) func(*node.Config){
		"has no --backup-url": func(*testing.T) func(*node.Config) { return func(*node.Config) {} },
		"is not the leader's": func(t *testing.T) func(*node.Config) { return newBackupDir(t).attach },
	} {
		t.Run(want, func(t *testing.T) {
			clitest.StartEmptyNode(t, clitest.WithGossip, newBackupDir(t).attach)
			first, seed := clitest.Field(t, "status", "node.grpc_address"), clitest.Field(t, "status", "node.gossip_address")
			clitest.StartEmptyNode(t, clitest.WithGossip, attach(t), func(config *node.Config) {
				config.NodeName, config.Expect, config.Seeds, config.JoinKey = "b", 0, []string{seed}, clitest.RootKey
			})
			clitest.Eventually(t, want, "members")
			clitest.Eventually(t, `remit members shows: "b"`, "status", "--addr", first)
		})
	}
}

func TestRecoveredClusterOffersTheEarlierBackup(t *testing.T) {
	t.Parallel()
	dir := newBackupDir(t)
	lost := clitest.StartEmptyNode(t, dir.attach)
	dir.await()
	epoch := clitest.Field(t, "status", "epoch")
	var listed struct {
		Ranges []struct {
			Time string `json:"first_time"`
		}
	}
	clitest.Decode(t, "backup list "+dir.String(), &listed)
	if err := lost.Close(); err != nil {
		t.Fatal(err)
	}
	clitest.StartEmptyNode(t, dir.attach)
	dir.await()
	restore := fmt.Sprintf("snapshot restore %s --dry-run --at %s", dir, listed.Ranges[0].Time)
	clitest.Mentions(t, cli.ExitError, "another cluster has it:\n  epoch "+epoch, restore)
	clitest.Mentions(t, cli.ExitOK, "dry run", restore+" --epoch "+epoch)
}

func TestRecoveryWarnsOnlyOfLaterTimelines(t *testing.T) {
	t.Parallel()
	dir := newBackupDir(t)
	runCluster := func() (epoch string) {
		n := clitest.StartEmptyNode(t, dir.attach)
		dir.await()
		epoch = clitest.Field(t, "status", "epoch")
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		return epoch
	}
	earlier := runCluster()
	later := runCluster()
	preview := []string{"recover", "snapshot", dir.String(), "--dry-run"}
	clitest.Says(t, cli.ExitError, preview, "your newest data is in the one that ends latest")
	clitest.Says(t, cli.ExitOK, append(preview, "--epoch", earlier), "warning: other timelines were written after", "  epoch "+later, "with its --epoch")
	got := clitest.Succeeds(t, append(preview, "--epoch", later)...)
	if strings.Contains(got.Stderr, "warning") || !strings.Contains(got.Stderr, "ended before the oldest snapshot of this one") {
		t.Errorf("the newest epoch: %+v", got)
	}
}

func TestRecoveryLeavesNoGap_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	dir, data := newBackupDir(t), t.TempDir()
	for i := range 3 { // the second start leaves entries that are no commands at the end of the log
		n := clitest.StartEmptyNode(t, dir.attach, func(config *node.Config) { config.DataDir = data })
		dir.await()
		if i != 1 {
			clitest.Stage(t, fmt.Sprint("permission create p", i))
			dir.await()
		}
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		if i == 1 {
			clitest.Stage(t, "recover --yes --data-dir "+data)
		}
	}
	var listed struct{ Ranges, Gaps []any }
	if clitest.Decode(t, "backup list "+dir.String(), &listed); len(listed.Ranges) != 2 || len(listed.Gaps) != 0 {
		t.Errorf("want two timelines without a gap: %+v", listed)
	}
}

func TestRecoverFromSurvivorBehindTheBackup(t *testing.T) {
	t.Parallel()
	dir, data, survivor := newBackupDir(t), t.TempDir(), filepath.Join(t.TempDir(), "survivor")
	run := func(dataDir string, commands ...string) (epoch string) {
		n := clitest.StartEmptyNode(t, func(c *node.Config) { c.DataDir = dataDir }, dir.attach)
		clitest.Stage(t, commands...)
		dir.await()
		epoch = clitest.Field(t, "status", "epoch")
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		return epoch
	}
	first := run(data, "permission create read", "grant anna --permission read --on /a")
	if err := os.CopyFS(survivor, os.DirFS(data)); err != nil {
		t.Fatal(err)
	}
	run(data, "revoke anna --permission read --on /a")
	if got := clitest.Remit(t, "recover", "--dry-run", "--data-dir", data); got.Stderr != "" {
		t.Errorf("a node that has everything: %+v", got)
	}
	clitest.Mentions(t, cli.ExitOK, "--epoch "+first, "recover --yes --data-dir "+survivor)
	second := run(survivor, "permission create write")

	prune := "backup prune " + dir.String() + " "
	clitest.Mentions(t, cli.ExitOK, "has 2 timelines", "backup list "+dir.String())
	clitest.Mentions(t, cli.ExitOK, second+" is in the one that began last", "backup extract "+dir.String()+" "+filepath.Join(t.TempDir(), "out"))
	clitest.Mentions(t, cli.ExitError, "has the newest data", prune+second+" --yes")
	clitest.Mentions(t, cli.ExitError, "--yes", prune+first)
	clitest.Mentions(t, cli.ExitOK, "deleted the timeline", prune+first+" --yes")
	clitest.Mentions(t, cli.ExitError, "has no epoch", prune+first+" --yes")
	clitest.Mentions(t, cli.ExitError, "the only timeline", prune+second+" --yes")
	clitest.Mentions(t, cli.ExitOK, "the backup is valid", "backup verify --offline "+dir.String())
	clitest.Mentions(t, cli.ExitOK, "cannot compare this node with the backup", "recover --yes --data-dir "+data)
}
