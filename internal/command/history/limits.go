package history

import (
	"cmp"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/eventtext"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
)

func newHistoryLimitsCommand(c *api.Connection) *cobra.Command {
	var (
		bytes   cli.Size
		age     maxAge
		confirm = cli.Confirmation{Verb: "drop"}
	)
	cmd := &cobra.Command{
		Use:   "limits",
		Short: "Show or change history retention",
		Long: `Shows how much history the cluster retains. The limits are shared by all organisations, and each
flag changes one of them. When the history reaches a limit, the oldest changes are dropped.

"Lasts" estimates for how long a change is retained, from the average write rate of up to 7 days,
and names the limit that applies first. If the rate of the last day or hour leads to less than half
or more than twice that, as after an import, the command shows that estimate too.

If a new limit would drop changes immediately, the command asks for confirmation; use --yes in
scripts.

Requires a cluster key.`,
		Example: `  remit history limits
  remit history limits --max-size 1GiB --max-age 90d
  remit history limits --max-size 0 --max-age none`,
		Args: cli.ExactArgs(),
	}
	c.AddReasonFlags(cmd)
	flags := cmd.Flags()
	flags.Var(&bytes, "max-size", "maximum memory per node, such as 256MiB (at least 1MiB); 0 restores the default of "+cli.ByteSize(eventtext.DefaultHistorySize))
	flags.Var(&age, "max-age", "maximum age of a change, such as 90d (at least 1d), or none for no limit")
	confirm.AddFlag(cmd)
	cmd.RunE = c.RunCluster(api.RestartOnConflict(func(cmd *cobra.Command, client clusterv1.ClusterServiceClient, _ []string) error {
		present, err := client.GetHistoryLimits(cmd.Context(), &clusterv1.GetHistoryLimitsRequest{})
		if err != nil {
			return err
		}
		if !flags.Changed("max-size") && !flags.Changed("max-age") {
			return c.Print(cmd, present, func() error {
				return cli.WriteFields(cmd.OutOrStdout(), slices.Concat(limitFields(present.GetLimits()), []cli.Field{
					cli.Line("Size", cli.ByteSize(uint64(present.GetBytes()))),
					cli.Line("Oldest change", cli.Instant(present.GetOldest())),
				}, forecastFields(present.GetForecast()))...)
			})
		}
		limits := present.GetLimits() // the call replaces both
		if flags.Changed("max-size") {
			limits.MaxBytes = int64(bytes)
		}
		if flags.Changed("max-age") {
			limits.MaxAge = nil
			if age != 0 {
				limits.MaxAge = durationpb.New(time.Duration(age))
			}
		}
		if dropsHistory(limits, present) {
			if err := confirm.Agree(cmd, "This drops the oldest changes from the history. It cannot be undone.", "this drops the oldest changes from the history"); err != nil {
				return err
			}
		}
		updated, err := client.UpdateHistoryLimits(cmd.Context(), &clusterv1.UpdateHistoryLimitsRequest{Limits: limits, UnchangedSince: present.GetToken()})
		if err != nil {
			return err
		}
		return c.Print(cmd, updated, func() error { return cli.WriteFields(cmd.OutOrStdout(), limitFields(updated.GetLimits())...) })
	}))
	return cmd
}

func limitFields(l *clusterv1.HistoryLimits) []cli.Field {
	return []cli.Field{
		cli.Line("Max size", cli.ByteSize(uint64(l.GetMaxBytes()))),
		cli.Line("Max age", eventtext.AgeLimit(l.GetMaxAge().AsDuration())),
	}
}

// dropsHistory reports whether the history has something that is beyond the limits.
func dropsHistory(l *clusterv1.HistoryLimits, present *clusterv1.GetHistoryLimitsResponse) bool {
	tooOld := l.GetMaxAge() != nil && present.GetOldest() != nil && time.Since(present.GetOldest().AsTime()) > l.GetMaxAge().AsDuration()
	return tooOld || present.GetBytes() > cmp.Or(l.GetMaxBytes(), eventtext.DefaultHistorySize)
}
