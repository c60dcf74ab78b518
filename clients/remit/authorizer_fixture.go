package remit

import (
	"context"

	"google.golang.org/grpc/codes"
)

// connectionSQL names what would keep the freshness query from running on a connection.
const connectionSQL = `SELECT CASE WHEN pg_is_in_recovery() AND NOT $1 THEN 'standby' ELSE current_setting('transaction_isolation') END`

// alteredSQL names a mapped table that this transaction has altered or truncated. LOCK TABLE alone writes no catalog row.
const alteredSQL = `SELECT min(c.oid::regclass::text)
FROM pg_locks l
JOIN pg_class c ON c.oid = l.relation
WHERE l.pid = pg_backend_pid()
	AND l.mode IN ('AccessExclusiveLock', 'ShareRowExclusiveLock')
	AND coalesce(pg_partition_root(c.oid), c.oid::regclass) IN (
		SELECT to_regclass(format('%I.%I', value ->> 'Schema', value ->> 'Name')) FROM json_each($1::text::json -> 'Catalog'))
	AND 0 >= ANY (
		SELECT age(c.xmin)
		UNION ALL SELECT age(xmin) FROM pg_attribute WHERE attrelid = c.oid)`

// readFixture reads the mapped rows, in place of the freshness query.
func (a *Authorizer) readFixture(ctx context.Context) error {
	if a.db.isNoMapping {
		return invalidArgument("INVALID_SETTING", unexpectedMapping)
	}
	if a.rows != "" || a.failure != nil { // after a failure, another query would only say that the transaction is aborted
		return a.failure
	}
	db := a.databaseFor(ctx)
	ctx = context.WithoutCancel(ctx) // a driver closes the connection of a query that times out, as it could in shadow mode
	if err := a.validateConnection(ctx, db); err != nil {
		return err
	}
	rows, err := a.client.fixture.Read(func(sql string) (string, error) { return db.text(ctx, sql) })
	if err != nil {
		return err
	}
	if err := a.validateTables(ctx, db); err != nil {
		return err
	}
	a.rows = rows
	return nil
}

func (a *Authorizer) validateConnection(ctx context.Context, db Database) error {
	state, err := db.text(ctx, connectionSQL, a.config.AllowStandby)
	switch {
	case err != nil:
		return explainSQLite(ctx, db, err)
	case state == "standby":
		return unusableConnection("the database is a standby: use the primary, or set AllowStandby")
	case state != "read committed" && db.begin == nil:
		return unusableConnection("this transaction is " + state + ", and not READ COMMITTED: " +
			"pass the pool, and make the first check before the transaction")
	}
	return nil
}

func (a *Authorizer) validateTables(ctx context.Context, db Database) error {
	if db.begin != nil { // a pool's connection is in no transaction
		return nil
	}
	table, err := db.text(ctx, alteredSQL, a.client.fixture.Catalog())
	if err != nil || table == "" {
		return err
	}
	return unusableConnection("this transaction has altered or truncated the mapped table " + table + ": commit that first")
}

// unusableConnection is the error for a connection that the fixture can read, but a relay's authorizer could not.
func unusableConnection(problem string) error {
	message := "with a relay, the freshness query would fail, because " + problem
	return &Error{Code: codes.Unavailable, Reason: FreshnessUnknown, Message: message}
}

func explainSQLite(ctx context.Context, db Database, queryErr error) error {
	version, err := db.text(ctx, "SELECT sqlite_version()")
	if err != nil {
		return queryErr
	}
	return invalidArgument("INVALID_SETTING", "the fixture of a mapping needs PostgreSQL, but the database is SQLite %s: "+
		"run these tests on PostgreSQL, or use remittest.New with remit.NoMapping(), and grant access in each test", version)
}
