package dbsync

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/relay/store"
)

// The previous release could also deliver an outbox. This file keeps its rows from being lost silently.

// outboxInterval is how often a relay looks for outboxes.
const outboxInterval = 10 * time.Second

// addOutboxFlags accepts the settings of a relay that has served both an outbox and a mapping. A package upgrade restarts it with them,
// and an unknown flag would stop the mapping's revocations.
func (e *endpoints) addOutboxFlags(cmd *cobra.Command) {
	const advice = "it applied only to an outbox, so remove it"
	cmd.PersistentFlags().StringVar(&e.outboxSchema, "database-schema", "", "")
	cli.OfferEnv(cmd.PersistentFlags(), "database-schema")
	cmd.Flags().Duration("retention", 0, "")
	_ = cmd.PersistentFlags().MarkDeprecated("database-schema", advice) // it fails only if the flag does not exist
	_ = cmd.Flags().MarkDeprecated("retention", advice)
}

var errSelectsOutbox = cli.Usagef("--database-schema, REMIT_DATABASE_SCHEMA or the URL's search_path selects an outbox, " +
	`which this release does not deliver: follow "Replace the outbox and reconcile" in the changelog, and then remove that setting`)

// rejectOutboxRelay stops a relay whose settings select only an outbox. The database's mapping may feed another project, whose requests
// would fail if this relay tried to follow it.
func (e *endpoints) rejectOutboxRelay(ctx context.Context, pool *pgxpool.Pool) error {
	if e.mappingSchema != "" {
		return nil
	}
	if e.outboxSchema != "" {
		return errSelectsOutbox
	}
	isSelected, err := store.SearchPathHasOutbox(ctx, pool, e.parsedURL)
	if isSelected {
		return errSelectsOutbox
	}
	return err
}

var errNotInstalled = errors.New("the database has no mapping")

// requireMapping also reports the outboxes if it fails, since the database may have been meant to have only those.
func (e *endpoints) requireMapping(ctx context.Context, pool *pgxpool.Pool) error {
	isInstalled, err := e.tables(pool).IsInstalled(ctx)
	if err != nil || isInstalled {
		return err
	}
	outboxes, err := store.FindOutboxes(ctx, pool)
	if err != nil {
		return err
	}
	message := errNotInstalled.Error()
	for _, line := range describeOutboxes(outboxes) {
		message += "\n  " + line
	}
	return &cli.Failure{
		Message: message,
		Hint:    "install a mapping with remit deploy; if its tables are in another schema than " + store.DefaultSchema + ", use --mapping-schema",
		Cause:   errNotInstalled,
	}
}

func describeOutboxes(outboxes []store.Outbox) (lines []string) {
	for _, o := range outboxes {
		if o.IsDrained() {
			lines = append(lines, "warning: "+cli.Printable(o.Advice()))
		} else {
			lines = append(lines, "problem: "+cli.Printable(o.Advice()))
		}
	}
	return lines
}

func countUndrained(outboxes []store.Outbox) (n int) {
	for _, o := range outboxes {
		if !o.IsDrained() {
			n++
		}
	}
	return n
}

// watchOutboxes runs beside the relay until the context ends, and logs each change. While the database is down, the gauge keeps its value.
func watchOutboxes(ctx context.Context, pool *pgxpool.Pool, logger *slog.Logger, undrained prometheus.Gauge) {
	var logged []store.Outbox
	for {
		outboxes, err := store.FindOutboxes(ctx, pool)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			logger.Warn("cannot tell whether the database has an outbox with undelivered rows", "error", err)
		} else {
			undrained.Set(float64(countUndrained(outboxes)))
			logOutboxes(logger, outboxes, logged)
			logged = outboxes
		}
		if cli.Sleep(ctx, outboxInterval) != nil {
			return
		}
	}
}

func logOutboxes(logger *slog.Logger, outboxes, logged []store.Outbox) {
	for _, o := range outboxes {
		switch {
		case slices.Contains(logged, o):
		case o.IsDrained():
			logger.Warn(o.Advice())
		default:
			logger.Error(o.Advice())
		}
	}
}
