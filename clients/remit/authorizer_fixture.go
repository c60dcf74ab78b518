package remit

import (
	"context"
	"log/slog"

	"google.golang.org/grpc/codes"
)

// connectionSQL names what would keep the freshness query from running on a connection.
const connectionSQL = `SELECT CASE WHEN pg_is_in_recovery() AND NOT $1 THEN 'standby' ELSE current_setting('transaction_isolation') END`

// readFixture reads the mapped rows, in place of the freshness query.
func (a *Authorizer) readFixture(ctx context.Context) error {
	if a.db.isNoMapping {
		return invalidArgument("INVALID_SETTING", unexpectedMapping)
	}
	if a.rows != "" || a.rowsErr != nil {
		return a.rowsErr
	}
	rows, err := a.readRows(ctx)
	a.rows = rows
	if a.isOfAuthorization { // Prepare drops it, and another query would only say that the transaction is aborted
		a.rowsErr = err
	}
	return err
}

func (a *Authorizer) readRows(ctx context.Context) (string, error) {
	db := a.databaseFor(ctx)
	ctx = context.WithoutCancel(ctx) // a driver closes the connection of a query that times out, as it could in shadow mode
	if err := a.validateConnection(ctx, db); err != nil {
		return "", err
	}
	return a.client.fixture.Read(func(sql string) (string, error) { return db.text(ctx, sql) })
}

// validateConnection rejects what would fail with a relay. For [NewAuthorizer], it only warns, so that existing tests still pass.
func (a *Authorizer) validateConnection(ctx context.Context, db Database) error {
	state, err := db.text(ctx, connectionSQL, a.config.AllowStandby)
	if err != nil {
		return explainSQLite(ctx, db, err)
	}
	var problem string
	switch {
	case state == "standby":
		problem = "the database is a standby: use the primary, or set AllowStandby"
	case state != "read committed" && db.begin == nil:
		problem = "this transaction is " + state + ", and not READ COMMITTED: pass the pool, and make the first check before the transaction"
	default:
		return nil
	}
	message := "with a relay, the freshness query would fail, because " + problem
	if a.isOfAuthorization && a.client.shadow == nil {
		return &Error{Code: codes.Unavailable, Reason: FreshnessUnknown, Message: message}
	}
	if a.client.connectionWarnings.isDue() {
		slog.WarnContext(ctx, "remit: "+message)
	}
	return nil
}

func explainSQLite(ctx context.Context, db Database, queryErr error) error {
	version, err := db.text(ctx, "SELECT sqlite_version()")
	if err != nil {
		return queryErr
	}
	return invalidArgument("INVALID_SETTING", "the fixture of a mapping needs PostgreSQL, but the database is SQLite %s: "+
		"run these tests on PostgreSQL, or use remittest.New with remit.NoMapping(), and grant access in each test", version)
}
