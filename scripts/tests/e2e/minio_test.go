package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/remit-io/remit/scripts/framework/freeport"
	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/seaweedfs"
)

func TestRecoveryFromMinIO(t *testing.T) {
	binary := os.Getenv("REMIT_TEST_MINIO")
	if binary == "" {
		t.Skip("run make test-backup")
	}
	addr, err := freeport.Addr()
	noError(t, err)
	data, privateKey := t.TempDir(), filepath.Join(t.TempDir(), "backup.key")
	noError(t, os.Mkdir(filepath.Join(data, "backups"), 0o700)) // the bucket
	cmd := exec.Command(binary, "server", "--quiet", "--address", addr, data)
	cmd.Env = []string{"HOME=" + t.TempDir(), "MINIO_ROOT_USER=remit", "MINIO_ROOT_PASSWORD=for-this-test", "MINIO_BROWSER=off", "MINIO_UPDATE=off"}
	server, err := harness.Start(cmd)
	noError(t, err)
	t.Cleanup(server.Kill)

	url := "s3://backups/remit?endpoint=http://" + addr
	publicKey, err := runRemit(t, nil, "backup", "keygen", privateKey)
	noError(t, err)
	env := append(seaweedfs.IsolatedEnv(), "AWS_ACCESS_KEY_ID=remit", "AWS_SECRET_ACCESS_KEY=for-this-test")
	f := newFleet(t, 1, "--backup-url", url, "--backup-public-key", strings.TrimSpace(publicKey))
	n := f.nodes[0]
	n.env = env
	f.form(inOrder(1))
	env = append(env, "REMIT_BACKUP_PRIVATE_KEY_FILE="+privateKey, "REMIT_KEY="+rootKey, "REMIT_ROOT_KEY="+rootKey)
	isComplete := func() bool {
		_, err := runRemit(t, env, "backup", "verify", url, "--addr", n.GRPC)
		return err == nil
	}
	eventually(t, "the first snapshot is uploaded", isComplete)
	n.must("permission", "create", "read")
	n.must("grant", "anna", "--permission", "read", "--on", "/a")
	eventually(t, "the log is uploaded", isComplete)
	f.nodes.Kill()

	f = newFleet(t, 1)
	_, err = runRemit(t, env, "recover", "snapshot", url, "--data-dir", f.nodes[0].data)
	noError(t, err)
	f.form(inOrder(1))
	_, err = runRemit(t, env, "recover", "revocations", "--from", url, "--yes", "--addr", f.nodes[0].GRPC)
	noError(t, err)
	f.nodes[0].must("release")
	f.nodes[0].must("check", "anna", "read", "--on", "/a")
}
