// Package store has all of the relay's SQL: it installs a mapping's tables and triggers, and reads and writes them.
package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/remit-io/remit/internal/relay/ledger"
)

// DefaultSchema is separate from the application's, because migration tools propose to drop the tables that they do not know.
const DefaultSchema = "remit_sync"

// QueryTimeout ends a query on a connection that has silently broken.
const QueryTimeout = 2 * time.Minute

// PostgreSQL's error codes.
const (
	uniqueViolation       = "23505"
	readOnly              = "25006"
	serializationFailure  = "40001"
	deadlock              = "40P01"
	insufficientPrivilege = "42501"
	undefinedTable        = "42P01"
	lockTimeout           = "55P03"
	// mappingIsLoaded is remit's own.
	mappingIsLoaded = "RM001"
)

// A Database has the tables of one mapping. Behind a connection pooler, it keeps no state in a connection.
type Database struct {
	pool   *pgxpool.Pool
	schema string
	// settings is a statement that makes the tables' names resolve, and forces index scans. The tables change so fast that the planner's
	// statistics are always wrong.
	settings string
	// isDirect means that the latest poll has met no pooler.
	isDirect atomic.Bool
}

// New does not connect yet. The name of the schema must be valid.
func New(pool *pgxpool.Pool, schema string) *Database {
	path := strings.ReplaceAll(pgx.Identifier{schema}.Sanitize(), "'", "''")
	settings := `SELECT set_config('search_path', '` + path + `, pg_temp', true), set_config('max_parallel_workers_per_gather', '0', true)`
	settings += `, set_config('plan_cache_mode', 'force_generic_plan', true)`
	for _, name := range []string{"enable_seqscan", "enable_bitmapscan", "enable_sort", "enable_hashjoin", "enable_mergejoin", "jit", "row_security"} {
		settings += `, set_config('` + name + `', 'off', true)`
	}
	return &Database{pool: pool, schema: schema, settings: settings}
}

// IsInstalled reports whether the database has a mapping, and needs no privileges.
func (d *Database) IsInstalled(ctx context.Context) (found bool, err error) {
	err = d.query(ctx, into(&found), `
		SELECT EXISTS (
			SELECT FROM pg_class c
			JOIN pg_namespace s ON s.oid = c.relnamespace
			WHERE s.nspname = $1 AND c.relname = 'mapping_file')`, d.schema)
	return found, err
}

// begin overrides the database's default. Serializable statements of the relay would make the application's transactions abort.
const begin = `BEGIN ISOLATION LEVEL READ COMMITTED`

// query runs a statement in a transaction of its own. That takes one round trip, so a process that hangs holds no lock.
func (d *Database) query(ctx context.Context, read func(pgx.Rows) error, sql string, args ...any) error {
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	err := d.pool.AcquireFunc(ctx, func(conn *pgxpool.Conn) error {
		return d.execute(ctx, conn.Conn(), exchange{before: []string{begin, d.settings}, sql: sql, args: args, read: read, after: []string{`COMMIT`}})
	})
	return d.explain(err)
}

// into reads a result of at most one row.
func into(values ...any) func(pgx.Rows) error { return each(func() {}, values...) }

// each scans each row into the values, and calls a function.
func each(call func(), values ...any) func(pgx.Rows) error {
	for i, value := range values {
		switch value := value.(type) {
		case *uuid.UUID: // as an sql.Scanner, it would be formatted and parsed
			values[i] = (*[16]byte)(value)
		case *ledger.Record:
			values[i] = &recordScanner{value}
		}
	}
	return func(rows pgx.Rows) error {
		_, err := pgx.ForEachRow(rows, values, func() error {
			call()
			return nil
		})
		return err
	}
}

type recordScanner struct{ record *ledger.Record }

// ScanText implements pgtype.TextScanner. NULL is the zero record.
func (s *recordScanner) ScanText(value pgtype.Text) (err error) {
	*s.record, err = ledger.ParseRecord(value.String)
	return err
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
		return fmt.Errorf("database: %w: no mapping is installed, or it has been removed; otherwise check --database, "+
			"and grant this user USAGE on the schema %s. To install one, run remit deploy", err, d.schema)
	case code(err) == readOnly:
		d.pool.Reset()
	}
	return fmt.Errorf("database: %w", err)
}

func asJSON(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err) // it has only numbers, strings and containers
	}
	return string(text)
}
