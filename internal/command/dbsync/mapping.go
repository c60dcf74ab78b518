package dbsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/relay"
	"github.com/remit-io/remit/internal/relay/store"
)

func (e *endpoints) tables(db *pgxpool.Pool) *store.Database {
	return store.New(db, cmp.Or(e.mappingSchema, store.DefaultSchema))
}

func addMappingFlag(cmd *cobra.Command, usage string) {
	cmd.Flags().String("mapping", "", usage)
	_ = cmd.MarkFlagFilename("mapping", "yaml", "yml")
}

func hasMapping(cmd *cobra.Command) bool { return cmd.Flag("mapping").Changed }

func readMapping(cmd *cobra.Command) (*mapping.Mapping, error) {
	path := cmd.Flag("mapping").Value.String()
	if path == "" {
		return nil, cli.Usagef("--mapping must name a mapping file")
	}
	text, err := cli.ReadTextFile(cmd, path, mapping.MaxFileBytes)
	if err != nil {
		return nil, err
	}
	m, err := mapping.Parse(text)
	return m, inMapping(cmd, err)
}

// inMapping lists the errors of a mapping file.
func inMapping(cmd *cobra.Command, err error) error {
	if err == nil {
		return nil
	}
	message := "cannot use " + cli.Name(cmd.Flag("mapping").Value.String()) + ":"
	for line := range strings.SplitSeq(err.Error(), "\n") {
		message += "\n  " + cli.Printable(line)
	}
	return &cli.Failure{Message: message, Cause: err}
}

func (e *endpoints) printMappingSQL(cmd *cobra.Command, db *pgxpool.Pool, _ []string) error {
	_, in, err := e.prepare(cmd, db)
	if err == nil {
		_, err = fmt.Fprint(cmd.OutOrStdout(), in.MigrationSQL())
	}
	return err
}

func (e *endpoints) installMapping(cmd *cobra.Command, db *pgxpool.Pool, _ []string) error {
	m, in, err := e.prepare(cmd, db)
	if err == nil {
		err = e.tables(db).Install(cmd.Context(), in)
	}
	if errors.Is(err, store.ErrLoaded) {
		return &cli.Failure{
			Message: "nothing was changed: the database has loaded another version of this mapping",
			Hint:    "run remit deploy, which changes a mapping while requests are served; to upgrade remit's tables, pass the installed file",
			Cause:   err,
		}
	}
	if err != nil {
		return err
	}
	return e.say(cmd, struct{}{}, "the mapping of "+cli.Count(len(m.Tables), "table")+" is ready: remit sync loads and follows it")
}

func (e *endpoints) newDiffCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "diff",
		Short: "Show what a mapping would change",
		Long: `Compares the mapped tables with remit and lists the differences, without changing anything. Use it to
detect drift, or with --mapping to preview a new or changed mapping. Changes that the relay has not
delivered yet appear as differences. A record that remit would reject counts as a bad row instead.

The command also says if the file differs from the installed mapping, but does not fail for that alone.
To fail on it, use remit deploy --check.

The exit code is 0 if the tables and remit agree, 1 if there are differences or bad rows (rows that do
not form valid records), and 2 on error.`,
		Example: `  remit sync diff --mapping mapping.yaml
  remit sync diff -o json`,
		Args: cli.ExactArgs(),
		RunE: e.withRemit(func(cmd *cobra.Command, t *target) (err error) {
			var m *mapping.Mapping
			var in *store.Installation
			if hasMapping(cmd) {
				m, in, err = e.prepare(cmd, t.pool)
			} else {
				m, err = t.tables.Installed(cmd.Context())
			}
			if err == nil {
				err = findProject(cmd.Context(), t.project)
			}
			if err != nil {
				return err
			}
			p, err := relay.NewPreview(cmd.Context(), t.tables, t.project, m)
			if err != nil {
				return err
			}
			if in != nil {
				if p.IsInstalled, err = e.isInstalled(cmd.Context(), t.pool, in); err != nil {
					return err
				}
			}
			if err := e.printPreview(cmd, p, t.project.Name); err != nil || len(p.Differences)+p.Bad == 0 {
				return err
			}
			return cli.ErrDiffers
		}),
	}
	addMappingFlag(cmd, "the mapping `file`; by default, the mapping that is installed")
	cli.AddDetailsFlag(cmd)
	return cmd
}

// isInstalled reports whether the database has exactly this file.
func (e *endpoints) isInstalled(ctx context.Context, db *pgxpool.Pool, in *store.Installation) (*bool, error) {
	hasAny, err := e.tables(db).IsInstalled(ctx)
	if err != nil || !hasAny {
		return new(false), err
	}
	state, err := e.tables(db).ReadState(ctx)
	if errors.Is(err, store.ErrEmptyTables) {
		return new(false), nil
	}
	return new(err == nil && state.Has(in)), err
}

func (e *endpoints) printPreview(cmd *cobra.Command, p *relay.Preview, project string) error {
	details := cli.WantsDetails(cmd)
	if details && p.Bad > 0 {
		p.BadRows = p.AllBadRows()
	}
	lines := relay.BadRowLines(p.AllBadRows(), details)
	for _, warning := range p.Warnings {
		lines = append(lines, "warning: "+cli.Printable(warning))
	}
	if p.IsInstalled != nil && !*p.IsInstalled {
		lines = append(lines, "this file is not the installed mapping, so its rules are not in force: run remit deploy")
	}
	if n := len(p.Unclaimed); n > 0 {
		outcome := "the relay will not lift any of them"
		if p.Adopts {
			outcome = "the load adopts each, and lifts it when its row changes"
		}
		lines = append(lines, fmt.Sprintf("rows yield %s that somebody else has placed, such as %s: %s", cli.Count(n, "restriction"), p.Unclaimed[0], outcome))
	}
	if len(p.Differences) == 0 || e.Output == cli.AsJSON {
		return e.say(cmd, p, append(lines, fmt.Sprintf("no differences in project %s: read %s", project, cli.Count(p.Rows, "row")))...)
	}
	summary := fmt.Sprintf("would apply %s to project %s: %s", cli.Count(len(p.Differences), "change"), project, summarize(p.Differences))
	return errors.Join(printDifferences(cmd, p.Differences), cli.WriteLines(cmd, append(lines, summary)))
}

func describeBadRows(rows []store.BadRow, total int) (lines []string) {
	for _, row := range rows {
		lines = append(lines, cli.Printable(row.String()))
	}
	if total > len(rows) {
		lines = append(lines, fmt.Sprintf("and %d more bad rows", total-len(rows)))
	}
	return lines
}

func (e *endpoints) newConfirmCommand() *cobra.Command {
	confirm := cli.Confirmation{Verb: "confirm"}
	cmd := &cobra.Command{
		Use:   "confirm",
		Short: "Resume a mapping after reviewing a dry run",
		Long: `Shows the changes that a mapping's relays are holding back, and lets the relays apply them if you
confirm. Relays wait for this command in these cases:

  - The database has been restored or copied. The relays write nothing.
  - Loading a new or changed mapping would delete more records than the relay's --max-deletions.
  - A failover has lost a revocation that remit already has. The relays withhold that access.
  - The rules of a new or changed mapping match hand-made records that no row yields. The relays
    follow the tables, but do not delete those records.

It confirms one of these at a time, in this order.

Review the additions as well as the deletions, because a restored database brings back the access that
was revoked since its backup.`,
		Example: `  remit sync confirm
  remit sync confirm --yes`,
		Args: cli.ExactArgs(),
		RunE: e.withRemit(func(cmd *cobra.Command, t *target) error {
			if err := findProject(cmd.Context(), t.project); err != nil {
				return err
			}
			isReviewed := false
			err := relay.Confirm(cmd.Context(), t.tables, t.project, func(why string, p *relay.Preview) error {
				isReviewed = true
				cmd.PrintErrln("note:", cli.Printable(why))
				if err := e.printPreview(cmd, p, t.project.Name); err != nil {
					return err
				}
				return confirm.Agree(cmd, "Make project "+t.project.Name+" follow these tables?", "this makes project "+t.project.Name+" follow these tables")
			})
			switch {
			case err != nil || isReviewed && e.Output == cli.AsJSON:
				return err
			case isReviewed:
				return cli.WriteLines(cmd, []string{"confirmed: remit sync applies the changes"})
			}
			return e.say(cmd, struct{}{}, "nothing awaits a confirmation")
		}),
	}
	confirm.AddFlag(cmd)
	cli.AddDetailsFlag(cmd)
	return cmd
}
