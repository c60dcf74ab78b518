package dbsync

import (
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/remit-io/remit/cmd/remit/cli"
	"github.com/remit-io/remit/cmd/remit/internal/outbox"
)

// say prints a value as JSON, or else lines.
func (e *endpoints) say(cmd *cobra.Command, value any, lines ...string) error {
	if e.Output == cli.AsJSON {
		return cli.WriteIndented(cmd.OutOrStdout(), value)
	}
	return cli.WriteLines(cmd, lines)
}

func newSchemaCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "schema",
		Short: "Print the SQL that creates the outbox tables",
		Long:  `Prints the SQL that remit sync init runs, so that you can add it to your own migrations.`,
		Example: `  remit sync schema
  remit sync schema > remit_outbox.sql`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := io.WriteString(cmd.OutOrStdout(), outbox.Schema)
			return err
		},
	}
}

func (e *endpoints) newInitCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "init",
		Short: "Create the outbox tables",
		Long:  `Creates the outbox tables in the first schema of the search path, unless they exist.`,
		Example: `  remit sync init
  remit sync init --database postgres://app@localhost/app`,
		Args: cli.ExactArgs(),
		RunE: e.withDatabase(func(cmd *cobra.Command, db *outbox.Database, _ []string) error {
			if err := db.Init(cmd.Context()); err != nil {
				return err
			}
			return e.say(cmd, struct{}{}, "the outbox tables are ready")
		}),
	}
}

func (e *endpoints) newStatusCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show undelivered rows",
		Long:  `Counts the pending, blocked and rejected rows, and lists the first 100 rejected ones with their errors.`,
		Example: `  remit sync status
  remit sync status -o json`,
		Args: cli.ExactArgs(),
		RunE: e.withDatabase(func(cmd *cobra.Command, db *outbox.Database, _ []string) error {
			s, err := db.Status(cmd.Context())
			if err != nil {
				return err
			}
			lines := []string{fmt.Sprintf("%d pending, %d blocked, %d rejected", s.Pending, s.Blocked, s.Rejected)}
			if s.Pending > 0 {
				lines[0] += fmt.Sprintf("; the oldest pending row has waited %s", time.Duration(s.LagSeconds*1000)*time.Millisecond)
			}
			for _, r := range s.RejectedRows {
				lines = append(lines, fmt.Sprintf("row %d blocks %s: %s", r.ID, cli.Name(r.OrderingKey), cli.Printable(r.Error)))
			}
			return e.say(cmd, s, lines...)
		}),
	}
}

func rowID(text string) (int64, error) {
	id, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, cli.Usagef("invalid row %q: expected an ID that remit sync status lists", text)
	}
	return id, nil
}

func notRejected(id int64) error {
	return &cli.Failure{Message: fmt.Sprintf("there is no rejected row %d", id), Hint: "list the rejected rows with: remit sync status"}
}

func (e *endpoints) newRetryCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "retry [ROW]",
		Short: "Queue rejected rows again",
		Long:  `Queues one rejected row again, or all of them. First fix the cause in remit, or update the row's request.`,
		Example: `  remit sync retry 1042
  remit sync retry`,
		Args: cli.AtMostOneArg,
		RunE: e.withDatabase(func(cmd *cobra.Command, db *outbox.Database, args []string) error {
			var only *int64
			if len(args) > 0 {
				id, err := rowID(args[0])
				if only = &id; err != nil {
					return err
				}
			}
			rows, err := db.Retry(cmd.Context(), only)
			switch {
			case err != nil:
				return err
			case rows == 0 && only != nil:
				return notRejected(*only)
			}
			return e.say(cmd, map[string]any{"queued": rows}, "queued "+cli.Count(int(rows), "row")+" again")
		}),
	}
}

func (e *endpoints) newSkipCommand() *cobra.Command {
	var confirm cli.Confirmation
	cmd := &cobra.Command{
		Use:   "skip ROW",
		Short: "Delete a rejected row",
		Long: `Deletes a rejected row, which unblocks the later rows with its ordering key. remit then lacks the row's
changes, including any revocations, so run remit sync reconcile afterwards.`,
		Example: `  remit sync skip 1042
  remit sync skip 1042 --yes`,
		Args: cli.ExactArgs("ROW"),
		RunE: e.withDatabase(func(cmd *cobra.Command, db *outbox.Database, args []string) error {
			id, err := rowID(args[0])
			if err == nil {
				err = confirm.Ask(cmd, fmt.Sprint("row ", id))
			}
			if err != nil {
				return err
			}
			switch rows, err := db.Skip(cmd.Context(), id); {
			case err != nil:
				return err
			case rows == 0:
				return notRejected(id)
			}
			return e.say(cmd, map[string]any{"deleted": id}, fmt.Sprint("deleted row ", id))
		}),
	}
	confirm.AddFlag(cmd)
	return cmd
}

func (e *endpoints) newResetCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "reset",
		Short: "Resume delivery after a restore",
		Long: `Relays stop if remit or the database is restored from a backup. This command lets them continue, and
queues the rows that remit has lost again, as far as they are retained. Run remit sync reconcile afterwards.`,
		Example: `  remit sync reset
  remit sync reset --project staging`,
		Args: cli.ExactArgs(),
		RunE: e.withRemit(func(cmd *cobra.Command, o *outbox.Outbox, conn grpc.ClientConnInterface) error {
			if err := findProject(cmd.Context(), o, conn); err != nil {
				return err
			}
			rows, diverged, err := o.Reset(cmd.Context())
			if err != nil {
				return err
			}
			line := "remit and the database are at the same batch: nothing changed"
			if diverged {
				line = "reset the position, and queued " + cli.Count(int(rows), "row") + " again: run remit sync reconcile to fix what else differs"
			}
			return e.say(cmd, map[string]any{"changed": diverged, "queued": rows}, line)
		}),
	}
}
