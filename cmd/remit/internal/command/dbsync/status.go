package dbsync

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/outbox"
)

func (e *endpoints) newStatusCommand() *cobra.Command {
	var check bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show undelivered rows, and whether a relay is delivering",
		Long: `Counts the pending, blocked and rejected rows, lists the first 100 rejected ones with their errors and the
latest warnings, and shows whether a relay is delivering. It needs only the database.

With --check, the exit code is 1 if no relay is delivering, a row is rejected or has been pending for 30
seconds, row-level security may hide rows, or default privileges let a role insert them. It is 2 on error.`,
		Example: `  remit sync status
  remit sync status --check -o json`,
		Args: cli.ExactArgs(),
		RunE: e.withDatabase(func(cmd *cobra.Command, db *outbox.Database, _ []string) error {
			h, err := db.Health(cmd.Context())
			if err != nil {
				return err
			}
			if err := e.say(cmd, h, describeHealth(h)...); err != nil || !check || len(h.Problems) == 0 {
				return err
			}
			return cli.ErrUnhealthy
		}),
	}
	cmd.Flags().BoolVar(&check, "check", false, "exit with 1 if there is a problem")
	return cmd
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
	for _, r := range h.Relays {
		if r.IsUp() {
			lines = append(lines, "relay "+cli.Printable(r.Name)+" is delivering")
		} else if h.Delivering && r.Error != "" {
			lines = append(lines, "relay "+cli.Printable(r.Name)+" has failed: "+cli.Printable(r.Error))
		}
	}
	for _, problem := range h.Problems {
		lines = append(lines, "problem: "+cli.Printable(problem))
	}
	return lines
}
