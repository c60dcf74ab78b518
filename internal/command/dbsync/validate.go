package dbsync

import (
	"errors"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/policy"
	"github.com/remit-io/remit/internal/relay/store"
)

func (e *endpoints) newValidateCommand() *cobra.Command {
	var paths []string
	cmd := &cobra.Command{
		Use:   "validate",
		Short: "Check a mapping against the tables and the policy",
		Long: `Validates a mapping against the database schema. It changes nothing and needs no node, so you can run it
in CI, after your migrations. For each table, it also shows whose requests wait while a change to that
table is pending.

It fails if the mapping reads a table or column that does not exist or has the wrong type, or if a rule
cannot work for any row, such as one that stops a group. It lists any privileges that are missing to
install the mapping.

It also fails if a rule can give more access than its rows say: if a restriction misses another spelling
of a user or row, as in a case-insensitive citext column, or if a list can include a closed or stopped row
at the moment it is created. A rule that is already deployed in this database only causes a warning.

With --policy, it also fails if the mapping names an undefined role or permission, has a path that fits
no resource type, or owns records that a policy file owns.`,
		Example: `  remit sync validate --mapping mapping.yaml
  remit sync validate --mapping mapping.yaml --policy policy.yaml`,
		Args: cli.ExactArgs(),
		RunE: e.withDatabase(func(cmd *cobra.Command, db *pgxpool.Pool, _ []string) error {
			var policies []*policy.Policy
			if len(paths) > 0 {
				files, err := policy.ReadPolicies(cmd, paths)
				if err != nil {
					return err
				}
				policies = files
			}
			waits, err := e.validate(cmd, db, policies)
			if err != nil {
				return err
			}
			printWaits(cmd, waits)
			return e.say(cmd, map[string]any{"waits": waits}, "the mapping is valid")
		}),
	}
	addMappingFlag(cmd, "the mapping `file` to check")
	cmd.Flags().StringArrayVar(&paths, "policy", nil, "policy `file` to validate the mapping against; can be repeated")
	return cmd
}

func (e *endpoints) validate(cmd *cobra.Command, db *pgxpool.Pool, policies []*policy.Policy) ([]mapping.Wait, error) {
	m, in, err := e.bindFile(cmd, db)
	if err != nil {
		return nil, err
	}
	if len(policies) > 0 {
		if err := m.CheckPolicies(policies); err != nil {
			return nil, inMapping(cmd, err)
		}
	}
	rulesErr := e.admit(cmd, db, in, store.Search{Depth: store.AllRows, Policies: policies}, mapping.Broken)
	warnings, installErr := e.tables(db).Preflight(cmd.Context(), in)
	printWarnings(cmd, warnings)
	return in.Waits, inMapping(cmd, errors.Join(rulesErr, installErr))
}

func printWaits(cmd *cobra.Command, waits []mapping.Wait) {
	cmd.PrintErrln("who waits for a change that may revoke access:")
	for _, w := range waits {
		table := w.Table
		if w.LookedUpBy != "" {
			table += ", as looked up by " + w.LookedUpBy
		}
		cmd.PrintErrf("  %s: %s\n", cli.Printable(table), w.Who)
	}
}

// prepare is the validation of init, schema and diff. It only warns of a rule that gives nothing, because the file's other rules do work.
func (e *endpoints) prepare(cmd *cobra.Command, db *pgxpool.Pool) (*mapping.Mapping, *store.Installation, error) {
	m, in, err := e.bindFile(cmd, db)
	if err != nil {
		return nil, nil, err
	}
	if err := e.admit(cmd, db, in, store.Search{Depth: store.SomeRows}, mapping.Unsafe); err != nil {
		return nil, nil, inMapping(cmd, err)
	}
	return m, in, nil
}

// bindFile reads the mapping file, requires it to fit the tables, and prints the warnings about those.
func (e *endpoints) bindFile(cmd *cobra.Command, db *pgxpool.Pool) (*mapping.Mapping, *store.Installation, error) {
	m, err := readMapping(cmd)
	if err != nil {
		return nil, nil, err
	}
	if err := e.tables(db).CheckSearchPaths(cmd.Context(), m, e.parsedURL.SearchPaths()); err != nil {
		return nil, nil, inMapping(cmd, err)
	}
	in, err := e.tables(db).Prepare(cmd.Context(), m)
	if err != nil {
		return nil, nil, inMapping(cmd, err)
	}
	printWarnings(cmd, in.Warnings)
	return m, in, nil
}

func printWarnings(cmd *cobra.Command, warnings []string) {
	for _, warning := range warnings {
		cmd.PrintErrln("warning:", cli.Printable(warning))
	}
}
