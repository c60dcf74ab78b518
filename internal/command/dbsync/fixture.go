package dbsync

import (
	"cmp"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/mapping/fixture"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/store"
)

func (e *endpoints) newFixtureCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "fixture",
		Short: "Sync a test's rows to remit (used by the SDKs' test fixtures)",
		Long: `The test fixtures of the SDKs run this command instead of a relay, so you do not normally run it
yourself. It does not connect to a database. Instead, it prints a line of JSON with a query in "sql".
The fixture runs that query, and writes the result to standard input as one line.

The command replies to each line with one of three things: a new query to use from then on, an "error",
or a revision "token" at which the project matches the rows. It deletes only records that it has added.

It registers the mapping in the project. As with a relay, any other write to a mapped record is rejected.`,
		Example: `  remit sync fixture --mapping mapping.yaml --project test
  remit sync fixture --mapping mapping.yaml --project test --addr 127.0.0.1:7701`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			m, err := readMapping(cmd)
			if err != nil {
				return err
			}
			if e.Project == "" {
				return cli.Usagef("--project must name a project for tests")
			}
			client, err := e.WithFailover()
			if err != nil {
				return err
			}
			defer client.Close()
			f := fixture.Fixture{
				Project: &remote.Project{Conn: statusConn{client.Conn()}, Name: e.Project}, Mapping: m,
				Schema: cmp.Or(e.mappingSchema, store.DefaultSchema),
				Warn:   func(message string) { cmd.PrintErrln("remit: warning: this gives no access:", cli.Printable(message)) },
			}
			return f.Serve(cmd.Context(), cmd.InOrStdin(), cmd.OutOrStdout())
		},
	}
	addMappingFlag(cmd, "the mapping `file`")
	return cmd
}
