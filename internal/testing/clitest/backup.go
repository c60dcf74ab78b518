package clitest

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/remit-io/remit/cluster/clustertest"
	"github.com/remit-io/remit/internal/backup"
	"github.com/remit-io/remit/internal/backup/objectstore"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/server/node"
)

// A LateBackup is a continuous backup to a directory, which takes its snapshot when the test has set the stage.
type LateBackup struct {
	node.Backup
	Dir     string
	config  backup.Config
	started chan struct{}
}

// NewBackup also sets the private key in the environment.
func NewBackup(t *testing.T) *LateBackup {
	keyFile, dir := filepath.Join(t.TempDir(), "backup.key"), t.TempDir()
	keys, err := backup.ParsePublicKeys(Field(t, "backup keygen "+keyFile, "public_key"))
	store, openErr := objectstore.Open(dir)
	if err := errors.Join(err, openErr); err != nil {
		t.Fatal(err)
	}
	Setenv(t, "REMIT_BACKUP_PRIVATE_KEY_FILE", keyFile)
	config := backup.Config{Store: store, Keys: keys, Interval: 60 * time.Millisecond}
	return &LateBackup{backup.NewUploader(config), dir, config, make(chan struct{})}
}

// Successor returns a backup to the same directory, for another node.
func (b *LateBackup) Successor() *LateBackup {
	return &LateBackup{backup.NewUploader(b.config), b.Dir, b.config, make(chan struct{})}
}

// Attach is an option of StartEmptyNode.
func (b *LateBackup) Attach(config *node.Config) {
	config.Backup, config.BackupBuffer = b, backup.DefaultBuffer
}

// Run implements node.Backup.
func (b *LateBackup) Run(ctx context.Context, source node.BackupSource) {
	select {
	case <-b.started:
		b.Backup.Run(ctx, source)
	case <-ctx.Done():
	}
}

// Start waits for the first snapshot.
func (b *LateBackup) Start(t *testing.T) {
	close(b.started)
	clustertest.WaitFor(t, "the first snapshot", func() bool {
		found, _ := filepath.Glob(filepath.Join(b.Dir, "*", "*", "snapshots", "*.age"))
		return len(found) > 0
	})
}

// AwaitBackup waits until the backup has all writes.
func AwaitBackup(t *testing.T) { Eventually(t, "up to date at revision", "status") }

// ExpectAccess takes checks such as "anna read /ws/1", separated by semicolons. One that begins with ! must be denied.
func ExpectAccess(t *testing.T, checks string, flags ...string) {
	t.Helper()
	for check := range strings.SplitSeq(checks, ";") {
		text, isDenied := strings.CutPrefix(strings.TrimSpace(check), "!")
		words := strings.Fields(text)
		args := append([]string{"check", words[0], words[1], "--on", words[2]}, flags...)
		if got := Remit(t, args...); got.Code == cli.ExitError || (got.Code != cli.ExitOK) != isDenied {
			t.Errorf("%s: %+v", check, got)
		}
	}
}
