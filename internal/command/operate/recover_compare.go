//go:build !windows

package operate

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cluster"
	"github.com/remit-io/remit/fsm"
	continuous "github.com/remit-io/remit/internal/backup"
	"github.com/remit-io/remit/internal/backup/backupsource"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/cli/nodeconfig"
	"github.com/remit-io/remit/internal/recovery/impact"
)

// A recovery is compared with the continuous backup before it happens. A comparison that fails is only a warning.

// listingTimeout and comparisonTimeout are how long storage that is down, or slow, can delay a recovery.
const listingTimeout, comparisonTimeout = 20 * time.Second, 2 * time.Minute

// compareWithin runs a comparison with a deadline, and warns if it fails.
func compareWithin(cmd *cobra.Command, compare func() error) {
	defer cmd.SetContext(cmd.Context())
	ctx, cancel := context.WithTimeout(cmd.Context(), comparisonTimeout)
	defer cancel()
	cmd.SetContext(ctx)
	if err := compare(); err != nil {
		cmd.PrintErrf("warning: cannot tell who regains access: %v\n", err)
	}
}

// compareSurvivor warns if the continuous backup has writes that the survivor lacks.
func compareSurvivor(cmd *cobra.Command, dataDir string, source *backupsource.Source) {
	local, err := continuous.ReadLocalState(dataDir)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	survivor, unreadable := cluster.Inspect(dataDir)
	if unreadable != nil { // the recovery reports that
		return
	}
	var newest continuous.Range
	if err == nil {
		ctx, cancel := context.WithTimeout(cmd.Context(), listingTimeout)
		defer cancel()
		newest, err = local.Newest(ctx, fsm.ID(survivor.ClusterID))
	}
	if err != nil {
		cmd.PrintErrf("warning: cannot compare this node with the backup: %v\nCheck that the backup has no revision above %d.\n", err, survivor.LastIndex)
	}
	if err != nil || newest.Last.Revision <= survivor.LastIndex {
		return
	}
	cmd.PrintErrf("warning: this node ends at revision %d, but the backup has %s. Recovering from the node loses the revocations in between.\n"+
		"To keep them, start a new cluster from the backup in %s instead, with --epoch %s\n",
		survivor.LastIndex, newest.Last, cli.ShellWord(local.URL), newest.Epoch)
	compareWithin(cmd, func() error {
		line, err := source.OpenTimeline(cmd, local.URL, newest.Epoch)
		var state *fsm.State
		if err == nil {
			state, err = line.StateAt(cmd.Context(), survivor.LastIndex)
		}
		if err == nil {
			_, err = printRegained(cmd, line, state, "", nodeconfig.LimitMemory(0, slog.New(slog.DiscardHandler)))
		}
		return err
	})
}

// compareRestored says who regains access and what is destroyed if a cluster starts from a state. The location may be empty.
func (r *restoring) compareRestored(cmd *cobra.Command, location string, state *fsm.State) (regained *impact.Report) {
	if location != "" {
		compareWithin(cmd, func() error {
			line, err := r.source.OpenTimeline(cmd, location, state.Epoch)
			if err == nil {
				regained, err = printRegained(cmd, line, state, r.node.RootKey, r.node.MemoryLimit)
			}
			return err
		})
	}
	printLostTime(cmd, state, r.hold)
	return regained
}

// printRegained compares a state with the newest of its timeline. addedKey is the secret of the key that the recovery adds, if any.
func printRegained(
	cmd *cobra.Command, line *backupsource.Timeline, state *fsm.State, addedKey string, memoryLimit uint64,
) (*impact.Report, error) {
	if line.IsCut {
		cmd.PrintErrf("warning: the backup has writes after %s, but cannot restore them, because an object is missing\n", line.Newest)
	}
	if line.HasOthers {
		printOtherTimelines(cmd, line)
	}
	if line.Newest.Revision <= state.Revision {
		return nil, nil
	}
	if memoryLimit > 0 && uint64(state.Bytes()+state.HistoryBytes()) > memoryLimit/4 { // running out would end the recovery
		return nil, errors.New("the backup's newest state may not fit in memory beside this one: run a dry run on a larger machine")
	}
	newest, err := line.StateAt(cmd.Context(), line.Newest.Revision)
	if err != nil {
		return nil, err
	}
	after := state.AfterRestore(state, time.Now().UnixMilli()) // without what has expired
	report := impact.Compare(impact.States{Current: newest, Backup: state, After: after, AddedKey: sha256.Sum256([]byte(addedKey))})
	printImpact(cmd, fmt.Sprintf("Compared with %s in the backup, the recovery", line.Newest), report)
	return report, nil
}

// printOtherTimelines says whether the timelines that are not compared suggest that the wrong epoch was chosen.
func printOtherTimelines(cmd *cobra.Command, line *backupsource.Timeline) {
	rivals, err := line.Rivals(cmd.Context())
	if err != nil {
		cmd.PrintErrf("warning: cannot list the backup's other timelines, which may have later revocations: %v\n", err)
		return
	}
	if len(rivals) == 0 {
		cmd.PrintErrln("note: the backup's other timelines ended before the oldest snapshot of this one. " +
			"They matter only if an earlier recovery lost revocations that you have not repeated.")
		return
	}
	cmd.PrintErrln("warning: other timelines were written after this one began, and this recovery ignores their changes, including revocations:")
	for _, rival := range rivals {
		name := "epoch " + rival.Epoch.String()
		if rival.Epoch == (fsm.ID{}) {
			name = "a timeline without its snapshots"
		}
		cmd.PrintErrf("  %s of cluster %s, up to %s\n", name, rival.Cluster, rival.Last)
	}
	cmd.PrintErrln("If one of them is the cluster that you lost, run remit recover snapshot with its --epoch and an empty data directory instead.")
}

func printLostTime(cmd *cobra.Command, state *fsm.State, isHeld bool) {
	since := fmt.Sprint("revision ", state.Revision)
	if changed := state.LastChanged(); changed != 0 {
		since = continuous.Point{Revision: state.Revision, Time: time.UnixMilli(changed)}.String()
	}
	cmd.PrintErrf("Any writes after %s are lost, including revocations and stops.\n", since)
	if isHeld {
		cmd.PrintErrln("The cluster starts on hold. Repeat those with remit recover revocations, and then run remit release.")
		return
	}
	cmd.PrintErrln("With --hold=false, the access that they revoked is allowed at once. To repeat them, see remit recover revocations --help")
}
