// Package outbox delivers the rows of a transactional outbox in PostgreSQL to remit, exactly once and in order.
//
// A batch takes three steps, each a compare-and-set:
//
//  1. The database records the batch as in flight, with a new value of a cursor in remit for each of its transactions.
//  2. remit applies each transaction's changes and advances the cursor, atomically.
//  3. The database marks the rows as delivered.
//
// Whoever finds a batch in flight can abort it, by advancing the cursor to another value. The cursor then tells how many of the
// transactions were applied, and a delayed request can never apply more. Locks and timeouts only keep processes from aborting each
// other's batches.
package outbox

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	// queryTimeout ends a query on a connection that has silently broken.
	queryTimeout = 30 * time.Second
	// minConnections is one for a lock, one for deliveries and two for stats.
	minConnections = 4
	// maxConnectionAge makes connections follow an address that has moved to another server.
	maxConnectionAge = 30 * time.Second
)

// A Database has the outbox tables. It keeps no state in a connection, so that it works through a connection pooler.
type Database struct {
	pool       *pgxpool.Pool
	schema     string // of the tables; may be empty
	searchPath string // of the URL; may be empty
	layout     atomic.Pointer[Layout]
}

// Options say how to open a database.
type Options struct {
	// Schema has the tables. If it is empty, they are in the search path.
	Schema string
	// Writable rejects connections to a standby.
	Writable bool
	// Admit is optional. It can reject each new connection.
	Admit func(context.Context, *pgx.Conn) error
}

// ambiguousURL matches if a part of the password could be taken for the host or the database, which connection errors name.
var ambiguousURL = regexp.MustCompile(`(?s)^postgres(ql)?://[^/?#]*:.*[/?#@].*@`)

// isForeignURL reports a scheme such as jdbc:postgresql. pgx would read that URL as keywords, and connect to the default database.
func isForeignURL(url string) bool {
	scheme, _, isURL := strings.Cut(url, "://")
	return isURL && scheme != "postgres" && scheme != "postgresql" && !strings.Contains(scheme, "=")
}

// Open does not connect yet. Its error never contains the URL, which is a secret.
func Open(ctx context.Context, url string, options Options) (*Database, error) {
	config, err := pgxpool.ParseConfig(url)
	if err != nil || ambiguousURL.MatchString(url) || isForeignURL(url) { // pgx redacts a malformed URL only as well as it can
		return nil, errors.New("invalid database URL: expected postgres://USER:PASSWORD@HOST:PORT/DATABASE, " +
			"with special characters percent-encoded, valid options and readable certificate files")
	}
	if err := ValidateSchema(options.Schema); err != nil {
		return nil, err
	}
	conn := config.ConnConfig
	d := &Database{schema: options.Schema, searchPath: conn.RuntimeParams["search_path"]}
	delete(conn.RuntimeParams, "search_path") // PgBouncer rejects it
	config.MaxConns, config.MaxConnLifetime = max(config.MaxConns, minConnections), min(config.MaxConnLifetime, maxConnectionAge)
	if conn.ConnectTimeout == 0 {
		conn.ConnectTimeout = 10 * time.Second
	}
	if options.Writable && conn.ValidateConnect == nil {
		conn.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	}
	// A statement is parsed within its transaction, and no plan made for an empty table is reused for a backlog.
	conn.DefaultQueryExecMode = pgx.QueryExecModeExec
	conn.RuntimeParams["client_encoding"] = "UTF8"
	if conn.RuntimeParams["application_name"] == "" {
		conn.RuntimeParams["application_name"] = "remit sync"
	}
	config.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		if err := acceptAnyBytes(ctx, conn); err != nil || options.Admit == nil {
			return err
		}
		return options.Admit(ctx, conn)
	}
	d.pool, err = pgxpool.NewWithConfig(ctx, config)
	return d, err
}

// acceptAnyBytes turns validation off in a SQL_ASCII database. One row with invalid UTF-8 would otherwise fail every query that reads it.
func acceptAnyBytes(ctx context.Context, conn *pgx.Conn) (err error) {
	if conn.PgConn().ParameterStatus("server_encoding") == "SQL_ASCII" {
		_, err = conn.Exec(ctx, `SET client_encoding = 'SQL_ASCII'`) // PgBouncer tracks this setting for each client
	}
	return err
}

// Pool returns the connections, for a mapping to share.
func (d *Database) Pool() *pgxpool.Pool { return d.pool }

// Close closes the connections.
func (d *Database) Close() { d.pool.Close() }

// settings are PostgreSQL parameters for one transaction.
type settings map[string]string

// indexScans is for statements on the queue, which changes so fast that the planner's statistics are always wrong.
var indexScans = settings{
	"enable_seqscan": "off", "enable_bitmapscan": "off", "enable_sort": "off", "enable_hashjoin": "off", "enable_mergejoin": "off", "jit": "off",
}

// begin overrides the database's default. Serializable statements of the relay would make the application's transactions abort.
const begin = `BEGIN ISOLATION LEVEL READ COMMITTED`

// configure queues a statement that applies settings, and makes the tables' names resolve.
func (d *Database) configure(b *pgx.Batch, s settings) {
	all := settings{"bytea_output": "hex"} // pgx cannot read the older format
	maps.Copy(all, s)
	if d.schema != "" {
		all["search_path"] = pgx.Identifier{d.schema}.Sanitize()
	} else if d.searchPath != "" {
		all["search_path"] = d.searchPath
	}
	names, values := slices.Collect(maps.Keys(all)), make([]string, len(all))
	for i, name := range names {
		values[i] = all[name]
	}
	b.Queue(`SELECT set_config(name, value, true) FROM unnest($1::text[], $2::text[]) s (name, value)`, names, values)
}

// run runs a statement in a transaction of its own. That takes one round trip, so a process that hangs holds no lock.
func (d *Database) run(ctx context.Context, s settings, read func(pgx.Rows) error, sql string, args ...any) error {
	var b pgx.Batch
	b.Queue(begin)
	d.configure(&b, s)
	b.Queue(sql, args...).Query(read)
	b.Queue(`COMMIT`)
	return d.explain(d.pool.SendBatch(ctx, &b).Close())
}

// query runs a short statement on the queue.
func (d *Database) query(ctx context.Context, read func(pgx.Rows) error, sql string, args ...any) error {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	return d.run(ctx, indexScans, read, sql, args...)
}

// exec is query for a statement of which only the number of rows matters.
func (d *Database) exec(ctx context.Context, sql string, args ...any) (affected int64, err error) {
	err = d.query(ctx, count(&affected), sql, args...)
	return affected, err
}

// into reads a result of at most one row.
func into(values ...any) func(pgx.Rows) error { return each(func() error { return nil }, values...) }

// each scans each row into the values, and calls a function.
func each(call func() error, values ...any) func(pgx.Rows) error {
	return func(rows pgx.Rows) error {
		_, err := pgx.ForEachRow(rows, values, call)
		return err
	}
}

func count(affected *int64) func(pgx.Rows) error {
	return func(rows pgx.Rows) error {
		rows.Close()
		*affected = rows.CommandTag().RowsAffected()
		return rows.Err()
	}
}

func ignore(rows pgx.Rows) error { return count(new(int64))(rows) }

func isDenied(err error) bool {
	const insufficientPrivilege = "42501"
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && e.Code == insufficientPrivilege
}

// explain words an error, and drops the connections if their server has become a standby.
func (d *Database) explain(err error) error {
	const undefinedTable, readOnly, lockTimeout = "42P01", "25006", "55P03"
	e, isServer := errors.AsType[*pgconn.PgError](err)
	switch {
	case err == nil:
		return nil
	case isServer && e.Code == undefinedTable:
		return fmt.Errorf("database: %w: create the outbox tables with remit sync init, or name their schema with --database-schema", err)
	case isServer && e.Code == lockTimeout:
		return fmt.Errorf("database: %w: another transaction is using the outbox, so try again when it has ended", err)
	case isServer && e.Code == readOnly:
		d.pool.Reset()
	}
	return fmt.Errorf("database: %w", err)
}
