// Package dbsync has the commands of remit sync.
package dbsync

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/cli/profiling"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/relay/dburl"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/store"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/proto/reason"
)

// endpoints are the two sides, as the flags name them.
type endpoints struct {
	*api.Connection
	url, mappingSchema string
	// parsedURL is set by withDatabase.
	parsedURL *dburl.URL
	// outboxSchema is the value of --database-schema.
	outboxSchema string
}

// NewCommand returns remit sync.
func NewCommand(c *api.Connection) *cobra.Command {
	e := &endpoints{Connection: c}
	r := &relayFlags{endpoints: e}
	cmd := cli.CommandGroup(&cobra.Command{
		Use:   "sync",
		Short: "Keep remit in sync with a PostgreSQL database",
		Long: `Runs the relay, which reads committed changes from your PostgreSQL database and writes them to remit. It
runs until you stop it, and retries through outages of either side. Run two relays for high
availability. You need no relay if your application writes through the API, and in development remit dev
runs one for you.

A mapping is a file that describes how the rows of your tables become grants, memberships and other
records. Install it with remit deploy, and then start the relay. The relay follows every change to those
tables, and repairs drift between them and remit.

The database URL can also be read from the file that REMIT_DATABASE_FILE names.`,
		Example: `  remit sync --database postgres://relay@localhost/app --metrics-addr 127.0.0.1:7605
  remit sync status --database postgres://relay@localhost/app`,
	}, e.newSchemaCommand(), e.newInitCommand(), e.newStatusCommand(), e.newValidateCommand(), e.newDiffCommand(), e.newConfirmCommand(),
		e.newHandoverCommand(), e.newListCommand(), e.newMaxLagCommand(), e.newRemoveCommand(), e.newFixtureCommand(), e.newRedirectsCommand())
	cmd.RunE = e.withRemit(r.run)
	c.AddFlags(cmd)
	cmd.PersistentFlags().StringVar(&e.url, "database", "", "PostgreSQL `URL`; prefer the environment variable, because other users of this machine can see flags")
	cmd.PersistentFlags().StringVar(&e.mappingSchema, "mapping-schema", "", "`name` of the schema for a mapping's own tables, if not "+store.DefaultSchema)
	cli.OfferEnv(cmd.PersistentFlags(), "database", "mapping-schema")
	e.addOutboxFlags(cmd)
	cmd.Flags().DurationVar(&r.repairInterval, "repair-interval", time.Minute, "minimum time between two comparisons of the mapped tables with remit, which repair drift")
	cmd.Flags().UintVar(&r.maxDeletions, "max-deletions", 100, "wait for confirmation if a new or changed mapping would delete more than this `number` of records")
	cmd.Flags().DurationVar(&r.pollInterval, "poll-interval", 20*time.Millisecond, "how often to poll the database for changes")
	cmd.Flags().StringVar(&r.metricsAddr, "metrics-addr", "", "serve Prometheus metrics at /metrics on this `address`, such as 127.0.0.1:7605")
	profiling.AddFlag(cmd.Flags(), &r.pprofAddr) // REMIT_PPROF_ADDR is the node's: a relay beside it would fail on that port
	for _, member := range append(cmd.Commands(), cmd) {
		member.Args = cobra.MatchAll(rejectURL, member.Args)
	}
	cmd.AddCommand(e.newWhyCommand()) // whose arguments can look like a URL
	return cmd
}

// rejectURL keeps a misplaced URL out of the error about an unexpected argument.
func rejectURL(_ *cobra.Command, args []string) error {
	if strings.ContainsAny(strings.Join(args, ""), ":=@") {
		return cli.Usagef("unexpected argument: pass the database URL in REMIT_DATABASE or --database")
	}
	return nil
}

func isRelay(cmd *cobra.Command) bool { return cmd.HasSubCommands() }

type runE = func(*cobra.Command, []string) error

func (e *endpoints) withDatabase(run func(*cobra.Command, *pgxpool.Pool, []string) error) runE {
	return func(cmd *cobra.Command, args []string) error {
		if e.url == "" {
			return cli.Usagef("a PostgreSQL URL is required: set REMIT_DATABASE or --database; with remit dev, run source .remit/env")
		}
		if err := store.ValidateSchema(e.mappingSchema); err != nil {
			return cli.Usagef("--mapping-schema: %v", err)
		}
		url, err := dburl.Parse(e.url)
		if err != nil {
			return cli.Usagef("%v", err)
		}
		e.parsedURL = url
		db, err := store.OpenPool(cmd.Context(), url, store.PoolOptions{Writable: isRelay(cmd)})
		if err != nil {
			return cli.Usagef("%v", err)
		}
		defer db.Close()
		return run(cmd, db, args)
	}
}

// A target is a database, and the project that it feeds.
type target struct {
	pool    *pgxpool.Pool
	tables  *store.Database
	project *remote.Project
}

// withRemit makes no call yet, so the project can lack its name until findProject.
func (e *endpoints) withRemit(run func(*cobra.Command, *target) error) runE {
	return e.withDatabase(func(cmd *cobra.Command, db *pgxpool.Pool, _ []string) error {
		if cmd.Flag("project").Changed && e.Project == "" {
			return cli.Usagef("--project must not be empty")
		}
		var options []grpc.DialOption
		if isRelay(cmd) {
			options = append(options, grpc.WithChainUnaryInterceptor(withoutWaiting))
		}
		client, err := e.WithFailover(options...)
		if err != nil {
			return err
		}
		defer client.Close()
		project := &remote.Project{Conn: statusConn{client.Conn()}, Name: e.Project}
		return plain(run(cmd, &target{pool: db, tables: e.tables(db), project: project}))
	})
}

// withoutWaiting is a client interceptor that keeps the SDK from retrying while a group is being deleted. Other records can go meanwhile.
func withoutWaiting(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	const groupBeingDeleted = "GROUP_BEING_DELETED"
	err := invoke(ctx, method, req, reply, conn, options...)
	if reason.Of(err) == groupBeingDeleted {
		return reason.Error(codes.FailedPrecondition, groupBeingDeleted, status.Convert(err).Message(), reason.Metadata(err))
	}
	return err
}

// A statusConn turns the SDK's errors back into gRPC statuses, as the rest of the CLI has them.
type statusConn struct{ grpc.ClientConnInterface }

func (c statusConn) Invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	err := c.ClientConnInterface.Invoke(ctx, method, request, response, options...)
	if e, ok := errors.AsType[*remit.Error](err); ok {
		return reason.Error(e.Code, e.Reason, e.Message, e.Metadata)
	}
	return err
}

// findProject selects the same default as other commands.
func findProject(ctx context.Context, project *remote.Project) error {
	if project.Name != "" {
		return nil
	}
	me, err := organisationv1.NewOrganisationServiceClient(project.Conn).WhoAmI(ctx, &organisationv1.WhoAmIRequest{})
	project.Name = me.GetProjectName()
	if project.Name == api.AdminProject {
		project.Name = api.DefaultProject
	}
	return err
}

// plain words an error of remit without gRPC's prefix.
func plain(err error) error {
	s, isStatus := status.FromError(err)
	if _, isWorded := errors.AsType[*cli.Failure](err); err == nil || !isStatus || isWorded {
		return err
	}
	failure := &cli.Failure{Message: cmp.Or(s.Message(), s.Code().String()), Cause: err}
	if s.Code() == codes.PermissionDenied {
		failure.Hint = "remit sync needs a key that can read and change the grants of the whole project: remit key create relay --admin-role editor"
	}
	return failure
}

// say prints a value as JSON, or else lines.
func (e *endpoints) say(cmd *cobra.Command, value any, lines ...string) error {
	if e.Output == cli.AsJSON {
		return cli.WriteIndented(cmd.OutOrStdout(), value)
	}
	return cli.WriteLines(cmd, lines)
}
