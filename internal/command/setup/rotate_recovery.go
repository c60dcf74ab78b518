package setup

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
)

func newRotateForRecoveryCommand() *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use:   "for-recovery",
		Short: "Give the nodes new keys and certificates, for a cluster that has lost all disks",
		Long: `Prepares the directory of remit setup for a new cluster that starts from a backup. It replaces the
gossip key, and the replica key if there is one, in a single step, and renews all certificates. So no
key that was retired on the old machines returns, and old nodes cannot gossip with the new ones.

The CA stays, because clients trust it. The command fails if the directory, client.env or
REMIT_TLS_CA shows that the CA was replaced elsewhere.

Do not copy the result to a running cluster, because its nodes do not accept the new gossip key.`,
		Example: `  remit rotate for-recovery
  remit rotate for-recovery --dir /secure/cluster`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			d, err := openDirectory(dir)
			if err != nil {
				return err
			}
			return d.rotateForRecovery(cmd)
		},
	}
	addDirectoryFlag(cmd, &dir)
	return cmd
}

func (d *directory) rotateForRecovery(cmd *cobra.Command) error {
	a, err := d.readSigner(cmd)
	if err != nil {
		return err
	}
	if !d.state.CA.isUnderWay() {
		if err := d.checkClientCA(a, cli.Getenv(cmd.Context(), caVariable), "your environment"); err != nil {
			return err
		}
	}
	var files update
	out := &strings.Builder{}
	if err := d.updateClientSettings(cmd, a, &files); err != nil {
		return err
	}
	if err := d.copyToNodes(a, &files); err != nil {
		return err
	}
	if err := d.renewAll(a, &files, out); err != nil {
		return err
	}

	keys := map[string]keyChange{gossipVariable: {New: newKey()}}
	for _, dir := range d.nodeDirs {
		text, err := os.ReadFile(filepath.Join(dir, settingsFile))
		if err != nil {
			return err
		}
		for _, variable := range keyVariables {
			d.state.Gossip.retire(splitKeys(envFile(text).get(variable)))
		}
		if envFile(text).get(replicaVariable) != "" {
			keys[replicaVariable] = keyChange{New: newKey()}
		}
		fmt.Fprintf(out, "wrote new keys to %s: copy all files of that directory to /etc/remit\n", cli.Name(filepath.Join(dir, settingsFile)))
	}
	d.state.Gossip.Keys = keys
	if err := d.commitKeys(stepRetire, files); err != nil {
		return err
	}
	fmt.Fprintf(out, "wrote %s: put its lines in the settings of every other node and replica\n", cli.Name(d.file(keysFile)))
	if d.state.CA.isUnderWay() {
		fmt.Fprintf(out, "the old CA is still trusted, because its rotation is unfinished: continue it with %s\n",
			d.stepCommand(caCommand, d.state.CA.next()))
	}
	return cli.Printf(cmd, "%s", out)
}
