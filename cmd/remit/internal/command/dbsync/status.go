package dbsync

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/outbox"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
)

func (e *endpoints) newStatusCommand() *cobra.Command {
	var check bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show undelivered rows, and whether a relay is delivering",
		Long: `Counts the pending, blocked and rejected rows, lists the first 100 rejected ones with their errors and the
latest warnings, and shows whether a relay is delivering. It needs only the database.

With --check, the exit code is 1 if no relay is delivering, a row is rejected or has been pending for 30
seconds, row-level security may hide rows, or default privileges let a role insert them. It is 2 on error.

For a mapping, it lists the first 100 bad rows. These, a suspended table, a trigger without ALWAYS, and a
load that awaits its confirmation also fail --check.`,
		Example: `  remit sync status
  remit sync status --check -o json`,
		Args: cli.ExactArgs(),
		RunE: e.withDatabase(func(cmd *cobra.Command, db *outbox.Database, _ []string) error {
			u, err := e.usageOf(cmd.Context(), db)
			err = cmp.Or(err, u.require())
			var s struct {
				*outbox.Health
				Mapping *relay.Status `json:"mapping,omitempty"`
			}
			var lines, problems []string
			if err == nil && u.outbox {
				if s.Health, err = db.Health(cmd.Context()); err == nil {
					lines, problems = describeHealth(s.Health), s.Problems
				}
			}
			if err == nil && u.mapping {
				if s.Mapping, err = e.mappingStatus(cmd.Context(), db); err == nil {
					lines, problems = append(lines, describeMapping(s.Mapping)...), append(problems, s.Mapping.Problems...)
				}
			}
			if err != nil {
				return err
			}
			if err := e.say(cmd, s, lines...); err != nil || !check || len(problems) == 0 {
				return err
			}
			return cli.ErrUnhealthy
		}),
	}
	cmd.Flags().BoolVar(&check, "check", false, "exit with 1 if there is a problem")
	return cmd
}

func (e *endpoints) mappingStatus(ctx context.Context, db *outbox.Database) (*relay.Status, error) {
	status, err := relay.ReadStatus(ctx, e.tables(db))
	if err != nil {
		return nil, err
	}
	if m, err := e.tables(db).Installed(ctx); err != nil {
		status.Warnings = append(status.Warnings, "could not read the installed mapping: "+err.Error())
	} else {
		status.Warnings = append(status.Warnings, e.identityWarnings(ctx, db, m, nil, quickSearch)...)
	}
	return status, nil
}

func describeHealth(h *outbox.Health) []string {
	const warningsShown = 10
	lines := []string{fmt.Sprintf("%d pending, %d blocked, %d rejected", h.Pending, h.Blocked, h.Rejected)}
	if h.Pending > 0 {
		lines[0] += fmt.Sprintf("; the oldest pending row has waited %s", time.Duration(h.LagSeconds*1000)*time.Millisecond)
	}
	for _, r := range h.RejectedRows {
		lines = append(lines, fmt.Sprintf("row %d blocks %s: %s", r.ID, cli.Name(r.OrderingKey), cli.Printable(r.Error)))
	}
	for _, w := range h.Warnings[:min(len(h.Warnings), warningsShown)] {
		lines = append(lines, fmt.Sprintf("row %d of %s has a warning: %s", w.ID, cli.Name(w.OrderingKey), cli.Printable(w.Warning)))
	}
	if len(h.Warnings) > warningsShown {
		lines = append(lines, "more rows have warnings: see the column warning of remit_outbox_status")
	}
	if h.Cursor != "" {
		lines = append(lines, fmt.Sprintf("%s has %s order", cli.Printable(h.Cursor), h.Order))
	}
	return append(lines, describeRelays(h.Relays, h.Delivering, h.Problems)...)
}

func describeMapping(s *relay.Status) []string {
	lines := []string{fmt.Sprintf("mapping: %d pending, %s", s.Pending, cli.Count(int(s.Bad), "bad row"))}
	if s.Pending > 0 {
		lines[0] += fmt.Sprintf("; the oldest change has waited %s", time.Duration(s.LagSeconds*1000)*time.Millisecond)
	}
	if s.Activity != "" {
		lines = append(lines, s.Activity)
	}
	for _, warning := range s.Warnings {
		lines = append(lines, "warning: "+cli.Printable(warning))
	}
	return slices.Concat(lines, describeBadRows(s.BadRows, int(s.Bad)), describeRelays(s.Relays, s.Delivering, s.Problems))
}

func describeRelays(relays []syncing.Heartbeat, isDelivering bool, problems []string) (lines []string) {
	for _, r := range relays {
		if r.IsUp() {
			lines = append(lines, "relay "+cli.Printable(r.Name)+" is delivering")
		} else if isDelivering && r.Error != "" {
			lines = append(lines, "relay "+cli.Printable(r.Name)+" has failed: "+cli.Printable(r.Error))
		}
	}
	for _, problem := range problems {
		lines = append(lines, "problem: "+cli.Printable(problem))
	}
	return lines
}
