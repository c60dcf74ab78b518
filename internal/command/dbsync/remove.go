package dbsync

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner/plantext"
	"github.com/remit-io/remit/internal/relay"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/remote"
)

const maxListedDeletions = 20

type removeFlags struct {
	*endpoints
	confirm         cli.Confirmation
	keeps, deletes  bool
	acceptsRestored bool
	name            string
	wait            time.Duration
}

func (e *endpoints) newRemoveCommand() *cobra.Command {
	f := &removeFlags{endpoints: e, confirm: cli.Confirmation{Verb: "remove"}}
	cmd := &cobra.Command{
		Use:   "remove",
		Short: "Uninstall a mapping, and keep or delete its records",
		Long: `Uninstalls a mapping: stops delivery, drops the mapping's triggers and its own tables, and unregisters
it from remit. The SDKs' authorizers that rely on the mapping fail from then on, so change your
application first. Connect as the database user that installed the mapping.

With --keep, the mapping's grants and other records stay, as if they had been written through the API.
With --delete, all records that the mapping owns are deleted, and then its restrictions, such as stops
and closed resources, are lifted. Restrictions that an operator has placed stay.

If the database is gone, use --name instead of --database. If the command is interrupted, run it again.`,
		Example: `  remit sync remove --keep
  remit sync remove --delete --name billing --yes`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.keeps == f.deletes {
				return cli.Usagef("say what becomes of the mapping's records: pass either --keep or --delete")
			}
			if cmd.Flags().Changed("name") {
				asIs := func(conn grpc.ClientConnInterface) grpc.ClientConnInterface { return conn }
				return api.Dialled(e.Connection, asIs, f.removeByName)(cmd, args)
			}
			return e.withRemit(f.removeInstalled)(cmd, args)
		},
	}
	cmd.Flags().BoolVar(&f.keeps, "keep", false, "keep the mapping's records")
	cmd.Flags().BoolVar(&f.deletes, "delete", false, "delete the mapping's records")
	cmd.Flags().StringVar(&f.name, "name", "", "remove the mapping with this `name` from remit, without a database; pass an empty name if the mapping file has none")
	cmd.Flags().BoolVar(&f.acceptsRestored, "accept-restored-access", false,
		"with --keep, keep the records although no relay has repaired them since a restore")
	cmd.Flags().DurationVar(&f.wait, "wait", time.Minute, "with --keep, maximum time to wait for remit to catch up")
	f.confirm.AddFlag(cmd)
	e.AddReasonFlags(cmd)
	return cmd
}

func (f *removeFlags) removeByName(cmd *cobra.Command, conn grpc.ClientConnInterface, _ []string) error {
	removal, err := relay.NewRemoval(cmd.Context(), &remote.Project{Conn: conn, Name: f.Project}, f.name)
	if err != nil {
		return err
	}
	if err := f.review(cmd, removal, f.Project); err != nil {
		return err
	}
	return f.run(cmd, removal)
}

func (f *removeFlags) removeInstalled(cmd *cobra.Command, t *target) error {
	ctx := cmd.Context()
	if err := findProject(ctx, t.project); err != nil {
		return err
	}
	removal, err := relay.NewRemovalOf(ctx, t.project, t.tables)
	if err != nil {
		return err
	}
	if err := f.review(cmd, removal, t.project.Name); err != nil {
		return err
	}
	if f.keeps && removal.IsFeeding() { // or a pending revocation would be lost
		if err := f.drain(ctx, t.pool, f.wait, "removed"); err != nil {
			return err
		}
		if err := f.requireAllRestrictions(ctx, t.pool); err != nil {
			return err
		}
	}
	return f.run(cmd, removal)
}

// requireAllRestrictions fails while only authorizers keep somebody out, because they end with the mapping.
func (f *removeFlags) requireAllRestrictions(ctx context.Context, db *pgxpool.Pool) error {
	status, err := relay.ReadStatus(ctx, f.tables(db))
	if err != nil {
		return err
	}
	for _, row := range status.BadRows {
		if row.Holds {
			return &cli.Failure{
				Message: "remit lacks the restriction of a bad row, so nothing was removed: " + cli.Printable(row.String()),
				Hint:    "fix or delete that row, and try again",
			}
		}
	}
	return nil
}

func (f *removeFlags) review(cmd *cobra.Command, removal *relay.Removal, project string) error {
	if f.keeps && removal.IsUnrepaired() && !f.acceptsRestored {
		return &cli.Failure{
			Message: "no relay has repaired the mapping since a restore, so its records may allow revoked access: nothing was removed",
			Hint:    "let a relay repair it, use --delete, or add --accept-restored-access",
		}
	}
	deed := strings.TrimSpace("the mapping "+cli.Printable(removal.Name())) + " of project " + cli.Name(project)
	if f.keeps {
		deed += ", whose records then no longer follow the tables"
	} else {
		deletions, dependents, err := removal.Deletions(cmd.Context())
		if err != nil {
			return err
		}
		listed := slices.Concat(dependents, deletions) // nobody expects the first, and no row brings them back
		for _, d := range listed[:min(len(listed), maxListedDeletions)] {
			cmd.PrintErrln(cli.Printable(plantext.ChangeOf(d).String()))
		}
		deed += " with " + cli.Count(len(deletions), "record")
		if len(dependents) > 0 {
			deed += ", and " + cli.Count(len(dependents), "hand-made record") + " of their groups and roles"
		}
	}
	return f.confirm.Agree(cmd, "Remove "+deed+"?", "this removes "+deed)
}

func (f *removeFlags) run(cmd *cobra.Command, removal *relay.Removal) error {
	removal.Note = ledger.NewNote(cmd.Flag("for").Value.String(), cmd.Flag("reason").Value.String())
	deleted, err := removal.Run(cmd.Context(), f.deletes)
	if err != nil {
		return &cli.Failure{
			Message: fmt.Sprintf("the removal is unfinished, after deleting %s: %v", cli.Count(deleted, "record"), plain(err)),
			Hint:    "fix that, and run the command again; if the mapping's tables are gone by then, use --name",
			Cause:   err,
		}
	}
	line := "removed the mapping, and kept its records"
	if f.deletes {
		line = "removed the mapping, and deleted " + cli.Count(deleted, "record")
	}
	return f.say(cmd, map[string]int{"deleted": deleted}, line+": stop its relays")
}
