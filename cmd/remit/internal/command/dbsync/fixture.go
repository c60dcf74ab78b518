package dbsync

import (
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/fixture"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/remote"
)

func (e *endpoints) newFixtureCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "fixture",
		Short: "Follow the rows that a test sees, for an SDK's fixture",
		Long: `The test fixtures of the SDKs run this command instead of a relay. It connects to no database. It prints
a line of JSON with a query in "sql", and reads that query's result as one line from standard input.

It replies to each line with another query to use from then on, an "error", or the revision "token" at
which the project has what the rows yield. It deletes only records that it has added.`,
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
				Warn: func(message string) { cmd.PrintErrln("remit: warning: this gives no access:", cli.Printable(message)) },
			}
			return f.Serve(cmd.Context(), cmd.InOrStdin(), cmd.OutOrStdout())
		},
	}
	addMappingFlag(cmd, "the mapping `file`")
	return cmd
}
