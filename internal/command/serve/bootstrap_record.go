package serve

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strings"

	"github.com/remit-io/remit/cluster/disk"
	"github.com/remit-io/remit/cluster/fileutil"
	"github.com/remit-io/remit/internal/cli"
)

// A data directory whose disk is not mounted looks like a new one, so only something on another disk can tell them apart. That is the
// bootstrap record: a file in the user's state directory that says that the data directory at some path has held a cluster. While it
// exists, the node ignores --bootstrap-expect. It does not name the cluster, so it needs no change after a recovery or a join.

// bootstrapRecordOf returns the path of a data directory's record. It does not resolve symbolic links, which may be on the missing disk.
func bootstrapRecordOf(dataDir string) (string, error) {
	dataDir, err := filepath.Abs(dataDir)
	if err != nil {
		return "", err
	}
	state, err := stateDirectory()
	if err != nil {
		return "", err
	}
	hash := sha256.Sum256([]byte(dataDir))
	path := filepath.Join(state, "remit", fmt.Sprintf("bootstrapped-%x", hash[:8]))
	if strings.HasPrefix(path, dataDir+string(filepath.Separator)) {
		return "", fmt.Errorf("%s is inside the data directory", state)
	}
	return path, nil
}

// stateDirectory follows the XDG Base Directory Specification.
func stateDirectory() (string, error) {
	if directory := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(directory) {
		return directory, nil
	}
	home := os.Getenv("HOME")
	if home == "" { // service managers do not always set it
		account, err := user.Current()
		if err != nil {
			return "", fmt.Errorf("find the home directory: %w", err)
		}
		home = account.HomeDir
	}
	if !filepath.IsAbs(home) {
		return "", errors.New("the user has no home directory")
	}
	return filepath.Join(home, ".local", "state"), nil
}

// bootstrapOnlyOnce withdraws the permission to bootstrap if the data directory has held a cluster. Otherwise it has the record written
// as soon as there is one. Development data is meant to be thrown away, so it gets no record.
//
// A missing record proves nothing where none can be written, so a node without a cluster then does not start.
func (o *serveOptions) bootstrapOnlyOnce() error {
	if o.node.Expect == 0 || o.dev {
		return nil
	}
	path, err := bootstrapRecordOf(o.node.DataDir)
	if err == nil {
		_, err = os.Stat(path)
	}
	if err == nil {
		o.node.Expect = 0
		o.node.BootstrapRecord = path
		return nil
	}
	o.node.OnMember = o.writeBootstrapRecord
	if _, err := disk.ClusterOf(o.node.DataDir); err == nil {
		return nil
	}
	if err := probeBootstrapRecord(o.node.DataDir); err != nil {
		return &cli.Failure{
			Message: fmt.Sprintf("data directory %s contains no cluster, and this node cannot record whether it has had one: %v", o.node.DataDir, err),
			Hint: "if the node had data, mount its disk. " +
				"For a new cluster, set XDG_STATE_HOME to a writable directory outside the data directory, preferably on another disk",
			Cause: err,
		}
	}
	return nil
}

// probeBootstrapRecord fails unless a file can be written beside the record. The record itself would block the bootstrap after a restart.
func probeBootstrapRecord(dataDir string) error {
	path, err := bootstrapRecordOf(dataDir)
	if err != nil {
		return err
	}
	probe := path + ".probe"
	if err := writeRecord(probe, dataDir); err != nil {
		return err
	}
	return os.Remove(probe)
}

// writeBootstrapRecord records that the data directory holds a cluster. A failure does not stop the node, which has a cluster to serve.
func (o *serveOptions) writeBootstrapRecord() {
	path, err := bootstrapRecordOf(o.node.DataDir)
	if err == nil {
		err = writeRecord(path, o.node.DataDir)
	}
	if err != nil {
		o.node.Logger.Warn("cannot record that this node has a cluster: "+
			"set XDG_STATE_HOME to a writable directory on another disk, or set --cluster-id", "reason", err)
	}
}

func writeRecord(path, dataDir string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	text := fmt.Sprintf("The data directory %s has held a remit cluster. Delete this file to allow a new, empty cluster there.\n", dataDir)
	return fileutil.WriteFile(path, []byte(text), fileutil.Options{})
}
