package setup

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
)

const (
	settingsFile = "remit.env"
	clientFile   = "client.env"
	caFile       = authorityName + ".pem"
	caKeyFile    = authorityName + "-key.pem"
	// keysFile has the lines that a step of the gossip key's rotation changes in the settings on each machine.
	keysFile  = "gossip.env"
	stateFile = "rotation.json"
)

// A directory is the output of remit setup or remit cert, with the files that were added since.
//
// A step of a rotation first records itself and its new secrets in stateFile, then replaces the other files, and then records that it is
// complete. The other files follow from that record, so repeating an interrupted step completes it.
type directory struct {
	path     string
	nodeDirs []string // the subdirectories with a node's settings
	state    rotations
}

// rotations is the content of stateFile.
type rotations struct {
	CA     caRotation  `json:"ca"`
	Gossip keyRotation `json:"gossip"`
}

func addDirectoryFlag(cmd *cobra.Command, path *string) {
	cmd.Flags().StringVar(path, "dir", "cluster", "`directory` that remit setup or remit cert wrote")
	cli.MarkDirectory(cmd, "dir")
}

func openDirectory(path string) (*directory, error) {
	if path == "" {
		return nil, cli.Usagef("--dir must not be empty")
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, &cli.Failure{Message: err.Error(), Hint: "specify the directory that remit setup created with --dir", Cause: err}
	}
	d := &directory{path: path}
	for _, entry := range entries {
		_, err := os.Stat(d.file(entry.Name(), settingsFile))
		if errors.Is(err, fs.ErrPermission) {
			return nil, err // skipping a node would leave it with retired keys
		}
		if err == nil {
			d.nodeDirs = append(d.nodeDirs, d.file(entry.Name()))
		}
	}
	text, err := os.ReadFile(d.file(stateFile))
	if errors.Is(err, fs.ErrNotExist) {
		return d, nil
	}
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &d.state); err != nil {
		return nil, fmt.Errorf("%s is damaged: %w: restore it from a copy of the directory", cli.Name(d.file(stateFile)), err)
	}
	return d, nil
}

func (d *directory) file(names ...string) string {
	return filepath.Join(d.path, filepath.Join(names...))
}

// commit records the state, and then replaces the files.
func (d *directory) commit(files update) error {
	text, err := json.MarshalIndent(d.state, "", "  ")
	if err != nil {
		return err
	}
	var all update
	all.addSecret(d.file(stateFile), append(text, '\n'))
	return append(all, files...).apply()
}
