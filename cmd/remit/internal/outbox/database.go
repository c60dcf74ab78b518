// Package outbox delivers the rows of a transactional outbox in PostgreSQL to remit, exactly once and in order.
//
// A batch takes three steps, each a compare-and-set:
//
//  1. The database records the batch as in flight, with a new value for a cursor in remit.
//  2. remit applies the batch's changes and advances the cursor, atomically.
//  3. The database marks the rows as delivered.
//
// Whoever finds a batch in flight tries to abort it, by advancing the cursor to another value. Only one of the two can succeed, so the
// cursor tells whether the batch was applied, and a delayed request can never apply it later. None of this depends on the advisory
// lock, which only keeps relays from aborting each other's batches.
package outbox

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Schema creates the tables. It can be run again.
//
//go:embed schema.sql
var Schema string

const (
	// queryTimeout ends a query on a connection that has silently broken.
	queryTimeout = 30 * time.Second
	// minConnections is one for the lock, one for a snapshot, one for deliveries and one for stats.
	minConnections = 4
)

// A Database has the outbox tables in its search path.
type Database struct{ pool *pgxpool.Pool }

// ambiguousURL matches if a part of the password could be taken for the host or the database, which connection errors name.
var ambiguousURL = regexp.MustCompile(`(?s)^postgres(ql)?://[^/?#]*:.*[/?#@].*@`)

// isForeignURL reports a scheme such as jdbc:postgresql. pgx would read that URL as keywords, and connect to the default database.
func isForeignURL(url string) bool {
	scheme, _, isURL := strings.Cut(url, "://")
	return isURL && scheme != "postgres" && scheme != "postgresql" && !strings.Contains(scheme, "=")
}

// Open does not connect yet. Its error never contains the URL, which is a secret.
func Open(ctx context.Context, url string) (*Database, error) {
	config, err := pgxpool.ParseConfig(url)
	if err != nil || ambiguousURL.MatchString(url) || isForeignURL(url) { // pgx redacts a malformed URL only as well as it can
		return nil, errors.New("invalid database URL: expected postgres://USER:PASSWORD@HOST:PORT/DATABASE, " +
			"with special characters percent-encoded, valid options and readable certificate files")
	}
	config.MaxConns = max(config.MaxConns, minConnections)
	if config.ConnConfig.ConnectTimeout == 0 {
		config.ConnConfig.ConnectTimeout = 10 * time.Second
	}
	// Unnamed statements pass through connection poolers, and no plan made for an empty table is reused for a backlog.
	config.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe
	config.ConnConfig.RuntimeParams["client_encoding"] = "UTF8"
	if config.ConnConfig.RuntimeParams["application_name"] == "" {
		config.ConnConfig.RuntimeParams["application_name"] = "remit sync"
	}
	pool, err := pgxpool.NewWithConfig(ctx, config)
	return &Database{pool}, err
}

// Close closes the connections.
func (d *Database) Close() { d.pool.Close() }

// Init creates the tables, unless they exist.
func (d *Database) Init(ctx context.Context) error {
	_, err := d.exec(ctx, Schema)
	return err
}

// Snapshot begins a read-only transaction in which all queries see the same data.
func (d *Database) Snapshot(ctx context.Context) (pgx.Tx, error) {
	tx, err := d.pool.BeginTx(ctx, pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly})
	return tx, explain(err)
}

func (d *Database) exec(ctx context.Context, sql string, args ...any) (affected int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	tag, err := d.pool.Exec(ctx, sql, args...)
	return tag.RowsAffected(), explain(err)
}

// scan runs a query for one row.
func (d *Database) scan(ctx context.Context, sql string, into ...any) error {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	return explain(d.pool.QueryRow(ctx, sql).Scan(into...))
}

func explain(err error) error {
	const undefinedTable = "42P01"
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.Code == undefinedTable {
		return fmt.Errorf("database: %w: create the outbox tables with remit sync init, or set search_path in the URL", err)
	}
	if err != nil {
		return fmt.Errorf("database: %w", err)
	}
	return nil
}
