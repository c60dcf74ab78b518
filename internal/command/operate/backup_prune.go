package operate

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	continuous "github.com/remit-io/remit/internal/backup"
	"github.com/remit-io/remit/internal/backup/backupsource"
	"github.com/remit-io/remit/internal/cli"
)

func newBackupPruneCommand() *cobra.Command {
	var output cli.Format
	confirm := cli.Confirmation{Verb: "delete"}
	cmd := &cobra.Command{
		Use:   "prune URL EPOCH",
		Short: "Delete the backup of a replaced or copied cluster",
		Long: `Deletes one timeline from a continuous backup, such as that of a cluster that you have replaced. EPOCH
is any epoch of that timeline, as remit backup list shows it, and the timeline's other epochs are
deleted too. First check that remit status shows none of them for a cluster that you still use. The last
timeline at a URL is never deleted, nor is a cluster's latest timeline if it has the newest data there.

The command needs s3:DeleteObject, but no private key and no node. It lists the periods that it
deletes, and asks for confirmation; use --yes in scripts.`,
		Example: `  remit backup prune s3://bucket/remit 6f1f4b0e-3c1a-4a65-9d2c-0c7f0f6f2d11
  remit backup prune /mnt/backup/remit 6f1f4b0e-3c1a-4a65-9d2c-0c7f0f6f2d11 --yes`,
		Args: cli.ExactArgs("URL", "EPOCH"),
		RunE: func(cmd *cobra.Command, args []string) error {
			store, timelines, err := backupsource.Open(cmd, args[0])
			if err != nil {
				return err
			}
			epoch, _ := fsm.ParseID(args[1])
			i := slices.IndexFunc(timelines, func(t *continuous.Timeline) bool { return t.HasEpoch(epoch) })
			if i < 0 {
				return &cli.Failure{Message: "the backup has no epoch " + cli.Name(args[1]), Hint: "choose one from remit backup list"}
			} else if continuous.CountRestorable(timelines) == 1 {
				return &cli.Failure{Message: "nothing was deleted: this is the only timeline", Hint: "to keep less of it, lower the nodes' --backup-retention"}
			}
			ranges, _, err := timelines[i].Ranges(cmd.Context())
			if err != nil {
				return unreadableBackup(store, err)
			}
			for _, r := range ranges {
				cmd.PrintErrf("epoch %s of cluster %s, %s to %s\n", r.Epoch, r.Cluster, r.First, r.Last)
			}
			isSuperseded := slices.ContainsFunc(timelines[i+1:], func(t *continuous.Timeline) bool { return t.Cluster == timelines[i].Cluster })
			if !isSuperseded && len(ranges) > 0 {
				end := ranges[len(ranges)-1].Last.Time
				isOutlived, err := hasPointAfter(cmd.Context(), timelines, end)
				if err != nil {
					return unreadableBackup(store, err)
				}
				if !isOutlived {
					return &cli.Failure{
						Message: "nothing was deleted: this timeline has the newest data in the backup, and its cluster may still be running",
						Hint:    "if it belongs to a copy, shut that down, and try again after the next write to the cluster that you keep",
					}
				}
				cmd.PrintErrln("This is the latest timeline of its cluster. Delete it only if that cluster no longer runs.")
			}
			if err := confirm.Agree(cmd, "Delete these restore points?", "this deletes these restore points"); err != nil {
				return err
			}
			if err := timelines[i].Delete(cmd.Context()); err != nil {
				return &cli.Failure{Message: fmt.Sprintf("the timeline was not completely deleted: %v", err), Hint: "run the command again", Cause: err}
			}
			if output == cli.AsJSON {
				deleted := newBackupContents()
				deleted.add(ranges, nil)
				return cli.WriteIndented(cmd.OutOrStdout(), deleted)
			}
			return cli.Printf(cmd, "deleted the timeline of epoch %s\n", epoch)
		},
	}
	confirm.AddFlag(cmd)
	cli.AddOutputFlag(cmd, &output)
	return cmd
}

// hasPointAfter reports whether any timeline can be restored to a later time.
func hasPointAfter(ctx context.Context, timelines []*continuous.Timeline, at time.Time) (bool, error) {
	for _, timeline := range timelines {
		ranges, _, err := timeline.Ranges(ctx)
		if err != nil {
			return false, err
		}
		if slices.ContainsFunc(ranges, func(r continuous.Range) bool { return r.Last.Time.After(at) }) {
			return true, nil
		}
	}
	return false, nil
}
