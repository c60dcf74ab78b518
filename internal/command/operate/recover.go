//go:build !windows

package operate

import (
	"fmt"
	"log/slog"
	"os"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cluster"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/backup/backupsource"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/server/node"
)

func NewRecoverCommand() *cobra.Command {
	var (
		dataDir string
		dryRun  bool
		hold    bool
		output  cli.Format
		source  backupsource.Source
	)
	confirm := cli.Confirmation{Verb: "recover"}
	cmd := &cobra.Command{
		Use:   "recover",
		Short: "Recover the cluster from one node after quorum is lost",
		Long: `Makes one node the only member of its cluster. Use this only if a majority of the voters is
permanently lost, so that the cluster cannot accept writes or repair itself.

1. Stop all remaining nodes.
2. Run this command with --dry-run on each of them, which changes nothing. Choose the node with the
   highest term and, if there is a tie, the highest index.
3. Run this command on that node, and start the node. The cluster is on hold: run remit recover
   revocations, and then remit release.
4. Delete the data directories of all other nodes, start them, and add them with remit join.

If the node had a --backup-url, the command warns when the backup has a higher revision. With
--private-key, it also lists who regains access.

Changes that only the lost nodes had are gone, so repeat their revocations with remit recover
revocations. Until then, API keys other than cluster keys can only take access away. Earlier revision
tokens become invalid. The command asks for confirmation; use --yes in scripts.`,
		Example: `  remit recover --data-dir /var/lib/remit --dry-run
  remit recover --data-dir /var/lib/remit
  remit recover --data-dir /var/lib/remit --yes`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if dataDir == "" {
				return cli.Usagef("--data-dir is required: specify the node's data directory")
			}
			if _, err := os.Stat(dataDir); err != nil {
				return &cli.Failure{Message: fmt.Sprintf("there is no data directory to recover from: %v", err), Cause: err}
			}
			compareSurvivor(cmd, dataDir, &source)
			if dryRun {
				return lookAtSurvivor(cmd, dataDir, output)
			}
			const deed = ", dropping the other nodes and any changes that only they have"
			if err := confirm.Agree(cmd, "Make the node in "+cli.Name(dataDir)+" the only member of its cluster"+deed+"?",
				"this makes the node in "+cli.Name(dataDir)+" the only member of its cluster"+deed); err != nil {
				return err
			}
			state, err := recoverNode(cmd, dataDir, hold)
			if err != nil {
				return err
			}
			printLostTime(cmd, state, state.IsHeld())
			if output == cli.AsJSON {
				return cli.WriteIndented(cmd.OutOrStdout(), struct {
					DataDir   string `json:"data_dir"`
					ClusterID string `json:"cluster_id"`
					Epoch     string `json:"epoch"`
					Revision  uint64 `json:"revision"`
				}{dataDir, state.Cluster.String(), state.Epoch.String(), state.Revision})
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "Restart this node with its previous flags. Delete the data directories of all other nodes.\nThen start them, and add each with remit join THIS_NODE:GOSSIP_PORT --addr NEW_NODE:GRPC_PORT.\n")
			return cli.Printf(cmd, "recovered cluster %s at revision %d, in epoch %s: the node in %s is its only member\n",
				state.Cluster, state.Revision, state.Epoch, cli.Name(dataDir))
		},
	}
	cmd.Flags().StringVar(&dataDir, "data-dir", "", "data `directory` of the node")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show the position of this node's log, without changing anything")
	addHoldFlag(cmd, &hold)
	confirm.AddFlag(cmd)
	source.AddPrivateKeyFlag(cmd)
	cli.AddOutputFlag(cmd, &output)
	cli.MarkDirectory(cmd, "data-dir")
	cmd.AddCommand(newRecoverKeyCommand(&output))
	return cmd
}

// lookAtSurvivor shows how far the log in a data folder goes.
func lookAtSurvivor(cmd *cobra.Command, dataDir string, output cli.Format) error {
	s, err := cluster.Inspect(dataDir)
	if err != nil {
		return err
	}
	if output == cli.AsJSON {
		return cli.WriteIndented(cmd.OutOrStdout(), struct {
			DataDir       string `json:"data_dir"`
			NodeID        string `json:"node_id"`
			ClusterID     string `json:"cluster_id"`
			LastTerm      uint64 `json:"last_term"`
			LastIndex     uint64 `json:"last_index"`
			SnapshotIndex uint64 `json:"snapshot_index"`
			WrongState    string `json:"wrong_state,omitempty"`
		}{dataDir, s.NodeID.String(), s.ClusterID.String(), s.LastTerm, s.LastIndex, s.SnapshotIndex, s.WrongState})
	}
	return cli.WriteFields(cmd.OutOrStdout(),
		cli.Line("Node", s.NodeID.String()),
		cli.Line("Cluster", s.ClusterID.String()),
		cli.Line("Log", fmt.Sprintf("up to term %d, index %d", s.LastTerm, s.LastIndex)),
		cli.Line("Snapshot", fmt.Sprintf("at index %d", s.SnapshotIndex)),
		cli.Optional("Use another node", s.WrongState))
}

// recoverNode makes the node of a data folder the only member, and returns its state.
func recoverNode(cmd *cobra.Command, dataDir string, hold bool) (*fsm.State, error) {
	logger := slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	halt := func(err error) {
		cmd.PrintErrf("remit: cannot recover from this data directory: %v\n", err)
		os.Exit(cli.ExitError)
	}
	return node.Recover(node.RecoverConfig{DataDir: dataDir, Logger: logger, Halt: halt, NoHold: !hold})
}
