// Package relay makes remit follow the tables of a mapping. ../DESIGN.md has the steps and their invariants.
package relay

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// DefaultSchema is separate from the application's, because migration tools propose to drop the tables that they do not know.
const DefaultSchema = "remit_sync"

// queryTimeout ends a query on a connection that has silently broken.
const queryTimeout = 2 * time.Minute

const undefinedTable, readOnly, lockTimeout = "42P01", "25006", "55P03"

// A Database has the tables of one mapping. It keeps no state in a connection, so that it works through a connection pooler.
type Database struct {
	pool   *pgxpool.Pool
	schema string
	// settings is a statement that makes the tables' names resolve. They change so fast that the planner's statistics are always wrong.
	settings string
}

// NewDatabase does not connect yet. The name of the schema must be valid.
func NewDatabase(pool *pgxpool.Pool, schema string) *Database {
	path := strings.ReplaceAll(pgx.Identifier{schema}.Sanitize(), "'", "''")
	settings := `SELECT set_config('search_path', '` + path + `, pg_temp', true), set_config('max_parallel_workers_per_gather', '0', true)`
	for _, name := range []string{"enable_seqscan", "enable_bitmapscan", "enable_sort", "enable_hashjoin", "enable_mergejoin", "jit", "row_security"} {
		settings += `, set_config('` + name + `', 'off', true)`
	}
	return &Database{pool, schema, settings}
}

// IsInstalled reports whether the database has a mapping, and needs no privileges.
func (d *Database) IsInstalled(ctx context.Context) (found bool, err error) {
	err = d.query(ctx, into(&found), `
		SELECT EXISTS (SELECT FROM pg_class c JOIN pg_namespace s ON s.oid = c.relnamespace WHERE s.nspname = $1 AND c.relname = 'mapping_file')`, d.schema)
	return found, err
}

// begin overrides the database's default. Serializable statements of the relay would make the application's transactions abort.
const begin = `BEGIN ISOLATION LEVEL READ COMMITTED`

// query runs a statement in a transaction of its own. That takes one round trip, so a process that hangs holds no lock.
func (d *Database) query(ctx context.Context, read func(pgx.Rows) error, sql string, args ...any) error {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	return d.explain(d.pool.AcquireFunc(ctx, func(conn *pgxpool.Conn) error {
		return execute(ctx, conn.Conn(), []string{begin, d.settings}, []string{`COMMIT`}, read, sql, args)
	}))
}

// snapshot runs several reads.
func (d *Database) snapshot(ctx context.Context, settings string, read func(pgx.Tx) error) error {
	// The timeout releases the locks of a process that hangs, for which a migration would wait.
	const begin = `BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET LOCAL idle_in_transaction_session_timeout = '5s'; `
	tx, err := d.pool.BeginTx(ctx, pgx.TxOptions{BeginQuery: begin + settings})
	if err != nil {
		return d.explain(err)
	}
	defer func() { _ = tx.Rollback(ctx) }() // it has written nothing
	return read(tx)
}

// into reads a result of at most one row.
func into(values ...any) func(pgx.Rows) error { return each(func() {}, values...) }

// each scans each row into the values, and calls a function.
func each(call func(), values ...any) func(pgx.Rows) error {
	for i, value := range values {
		if id, ok := value.(*uuid.UUID); ok { // as an sql.Scanner, it would be formatted and parsed
			values[i] = (*[16]byte)(id)
		}
	}
	return func(rows pgx.Rows) error {
		_, err := pgx.ForEachRow(rows, values, func() error { call(); return nil })
		return err
	}
}

func code(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

// explain words an error, and drops the connections if their server has become a standby.
func (d *Database) explain(err error) error {
	switch {
	case err == nil:
		return nil
	case code(err) == undefinedTable:
		return fmt.Errorf("database: %w: run remit sync init --mapping, and grant this user USAGE on the schema %s", err, d.schema)
	case code(err) == readOnly:
		d.pool.Reset()
	}
	return fmt.Errorf("database: %w", err)
}

// hash returns an ID for texts, whose length an index could not take. Users choose them, so it must resist collisions.
func hash(texts ...string) uuid.UUID {
	sum := sha256.Sum256([]byte(strings.Join(texts, "\x00")))
	return uuid.UUID(sum[:16])
}

func asJSON(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err) // it has only numbers, strings and containers
	}
	return string(text)
}

// storable returns a message that a text column accepts.
func storable(message string) string {
	const maxMessage = 1000
	return strings.ReplaceAll(strings.ToValidUTF8(message[:min(len(message), maxMessage)], ""), "\x00", "")
}
