//go:build !windows

package deploy

import (
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/deploy"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/dev"
)

// NewDevCommand returns remit dev.
func NewDevCommand(generate deploy.Generator) *cobra.Command {
	o := dev.Options{Generate: generate}
	cmd := &cobra.Command{
		Use:   "dev [-- COMMAND...]",
		Short: "Run a node and the relay for development, and follow the files",
		Long: `Runs a node on the loopback, with policy.yaml and mapping.yaml or the files that remit.yaml names. The
mapping is optional. COMMAND is your application, which gets REMIT_ADDR, REMIT_URL, REMIT_KEY and
REMIT_PROJECT. Both end together, with its exit code. The node keeps its data in .remit, or in --data-dir.

Saving a file applies it, and generates the code that remit.yaml lists. After an error, the last good state
stays in force. Migrations, a recreated database and a restored dump need no further command.

The database is that of --database, or else of DATABASE_URL in the environment, .env.local or .env. The
command asks once before it uses a server and database, and again if another cluster has followed its mapping.
It never uses one on which another relay is running. It ignores all REMIT_ variables, including REMIT_DATABASE.`,
		Example: `  remit dev -- npm run dev
  remit dev -- python manage.py runserver
  remit dev --yes --port 0 -- npm test`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 && cmd.ArgsLenAtDash() != 0 {
				return cli.Usagef("unexpected argument: put -- before the application's command, as in remit dev -- npm run dev")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			const maxPort = 1<<16 - 2
			if o.Port < 0 || o.Port > maxPort {
				return cli.Usagef("invalid --port %d: expected 1 to %d, or 0 for any", o.Port, maxPort)
			}
			o.Application = args
			if cli.IsTerminal(cmd.InOrStdin()) {
				o.Consent.Ask = func(question string) bool { return new(cli.Confirmation).Agree(cmd, question, "") == nil }
			}
			return dev.Run(cmd, o)
		},
	}
	addDirFlag(cmd, &o.Dir)
	flags := cmd.Flags()
	// No flag has a variable. REMIT_DATABASE, for example, names production in a shell that has deployed.
	flags.StringVar(&o.DatabaseURL, "database", "", "PostgreSQL `URL`; prefer DATABASE_URL, because other users of this machine can see flags")
	flags.StringVar(&o.DataDir, "data-dir", "", "`directory` for the node's data, its key and the agreed databases (default .remit in --dir)")
	cli.MarkDirectory(cmd, "data-dir")
	flags.IntVar(&o.Port, "port", dev.DefaultPort, "`port` for REST and the console, followed by that for gRPC; free ones are used if it is 0, or if the default is taken")
	flags.BoolVar(&o.Consent.Yes, "yes", false, "use a database for the first time without asking, unless another cluster has followed it")
	flags.BoolVar(&o.Consent.TakesOver, "take-over", false, "use a database that another cluster has followed, such as a physical copy of production, without asking")
	return cmd
}
