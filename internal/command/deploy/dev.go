//go:build !windows

package deploy

import (
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/deploy"
	"github.com/remit-io/remit/internal/dev"
)

// NewDevCommand returns remit dev.
func NewDevCommand(generate deploy.Generator) *cobra.Command {
	o := dev.Options{Generate: generate}
	cmd := &cobra.Command{
		Use:   "dev [-- COMMAND...]",
		Short: "Run remit next to your application, and apply its files when you save them",
		Long: `Runs a development node on localhost, and applies policy.yaml to it. If you have a mapping.yaml, it also
installs that mapping and runs the relay, which syncs your PostgreSQL tables to remit. To use other file
names, set them in remit.yaml. The node keeps its data in .remit, or in --data-dir.

The node listens only on 127.0.0.1, and can run beside other nodes. REST, the console and metrics use
--port, and gRPC uses the next port. Raft always takes a free port, and there is no gossip port. With
--port 0, or if the default ports are taken, the node chooses free ports for REST and gRPC too.

COMMAND starts your application, with REMIT_ADDR, REMIT_URL, REMIT_KEY and REMIT_PROJECT in its
environment. The node and the application stop together, and the exit code is the application's. To use
the CLI in another terminal, run source .remit/env. If a rule of the mapping is unsafe or cannot work,
the command fails without starting the application. If only tables or columns are missing, it starts the
application, which may run the migrations.

When you save a file, the command applies it and regenerates the code that remit.yaml lists. If the file
has an error, or a test of the policy fails, the last valid version stays in effect. So it does if the
mapping or remit.yaml disappears. To remove the mapping's records, put mapping: none into remit.yaml.
After a migration, or after you recreate the database or restore a dump, you do not need to run anything.

The command also applies and watches the policies that remit.yaml lists under depends_on, each as its own
deployment. It does not need those teams' mappings or databases.

A mapping uses the database in --database, or else DATABASE_URL from the environment, .env.local or
.env. To protect production, the command asks before it first uses a database, and asks again if another
cluster has synced from it. It never uses a database on which another relay is running, and it ignores
all REMIT_ variables, including REMIT_DATABASE.`,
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
	flags.StringVar(&o.DataDir, "data-dir", "", "`directory` for the node's data, its key and the list of databases that you approved (default .remit in --dir)")
	cli.MarkDirectory(cmd, "data-dir")
	flags.IntVar(&o.Port, "port", dev.DefaultPort, "`port` for REST and the console; gRPC uses the next one; free ports are chosen if it is 0, or if the default is taken")
	flags.BoolVar(&o.Consent.Yes, "yes", false, "use a database for the first time without asking, unless another cluster has synced from it")
	flags.BoolVar(&o.Consent.TakesOver, "take-over", false, "use a database that another cluster has synced from, such as a physical copy of production, without asking")
	return cmd
}
