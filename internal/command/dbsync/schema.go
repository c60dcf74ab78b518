package dbsync

import (
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
)

func (e *endpoints) newSchemaCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "schema",
		Short: "Print the SQL that installs a mapping",
		Long: `Prints the SQL that installs or replaces a mapping, for your migration tool. It needs a database that has
the mapped tables, and does not change it.

After a migration with a changed mapping, all requests of authorizers fail until the relay has read every
mapped row. remit deploy avoids that.`,
		Example: `  remit sync schema --mapping mapping.yaml > remit_mapping.sql
  remit sync schema --mapping mapping.yaml --mapping-schema billing_sync`,
		Args:    cli.ExactArgs(),
		PreRunE: requireMappingFlag,
		RunE:    e.withDatabase(e.printMappingSQL),
	}
	addMappingFlag(cmd, "the mapping `file` to install (required)")
	return cmd
}

func (e *endpoints) newInitCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Install a first mapping, or repair or upgrade the installed one",
		Long: `Installs a mapping in a database that has none: a trigger on each mapped table, and remit's own tables in
a separate schema. With the installed file, it restores the triggers, and upgrades the tables of an
earlier release. Run it as the owner of the mapped tables. It briefly blocks writes to them.

It does not change a mapping that a relay has loaded: use remit deploy for that. It does replace one
whose load is unfinished.`,
		Example: `  remit sync init --mapping mapping.yaml
  remit sync init --mapping mapping.yaml --database postgres://owner@localhost/app`,
		Args:    cli.ExactArgs(),
		PreRunE: requireMappingFlag,
		RunE:    e.withDatabase(e.installMapping),
	}
	addMappingFlag(cmd, "the mapping `file` to install (required)")
	return cmd
}

func requireMappingFlag(cmd *cobra.Command, _ []string) error {
	if hasMapping(cmd) {
		return nil
	}
	return cli.Usagef(`a mapping is required: pass --mapping FILE; if you have used an outbox, ` +
		`follow "Replace the outbox and reconcile" in the changelog`)
}
