package remit

import (
	"context"
	"database/sql"
	"errors"
	"reflect"
	"strings"
)

// A Database is a pool, connection or transaction on the primary PostgreSQL server, or on a standby with
// [AuthorizerConfig.AllowStandby]. [SQL] and [Pgx] return one. Without a mapping, use [NoMapping].
type Database struct {
	queryRow func(ctx context.Context, query string, args ...any) scanner
	// begin is nil unless it is a pool: a connection may be in the application's transaction.
	begin func(ctx context.Context, isReadOnly bool) (tx Database, rollback func(), err error)

	isNoMapping bool
}

type transactionKey struct{}

// WithTransaction makes an [Authorizer] run its queries for the returned context in your READ COMMITTED transaction or
// on your connection, so that it needs no second one of the pool.
func WithTransaction(ctx context.Context, tx Database) context.Context {
	return context.WithValue(ctx, transactionKey{}, tx)
}

func (a *Authorizer) databaseFor(ctx context.Context) Database {
	if tx, ok := ctx.Value(transactionKey{}).(Database); ok {
		return tx
	}
	return a.db
}

type scanner interface{ Scan(dest ...any) error }

// SQL adapts a *sql.DB, *sql.Conn or *sql.Tx.
func SQL(db interface {
	QueryRowContext(context.Context, string, ...any) *sql.Row
}) Database {
	d := Database{queryRow: func(ctx context.Context, query string, args ...any) scanner {
		return db.QueryRowContext(ctx, query, args...)
	}}
	if pool, ok := db.(interface {
		Stats() sql.DBStats
		BeginTx(context.Context, *sql.TxOptions) (*sql.Tx, error)
	}); ok {
		d.begin = func(ctx context.Context, isReadOnly bool) (Database, func(), error) {
			tx, err := pool.BeginTx(ctx, &sql.TxOptions{ReadOnly: isReadOnly})
			return SQL(tx), func() { _ = tx.Rollback() }, err
		}
	}
	return d
}

// Pgx adapts a *pgxpool.Pool, *pgx.Conn or pgx.Tx.
func Pgx[R scanner](db interface {
	QueryRow(context.Context, string, ...any) R
}) Database {
	d := Database{queryRow: func(ctx context.Context, query string, args ...any) scanner { return db.QueryRow(ctx, query, args...) }}
	// Without importing pgx, no interface can name the result of Begin.
	if pool := reflect.ValueOf(db); pool.MethodByName("AcquireAllIdle").IsValid() {
		d.begin = func(ctx context.Context, _ bool) (Database, func(), error) {
			results := pool.MethodByName("Begin").Call([]reflect.Value{reflect.ValueOf(ctx)})
			if err, ok := results[1].Interface().(error); ok {
				return Database{}, nil, err
			}
			tx := results[0].Interface().(interface {
				QueryRow(context.Context, string, ...any) R
				Rollback(context.Context) error
			})
			return Pgx(tx), func() { _ = tx.Rollback(ctx) }, nil
		}
	}
	return d
}

// text returns the only value of a query, which is empty for NULL.
func (d Database) text(ctx context.Context, query string, args ...any) (string, error) {
	if d.queryRow == nil {
		return "", errors.New("the Database is the zero value: use remit.SQL or remit.Pgx")
	}
	var result sql.NullString
	err := d.queryRow(ctx, query, args...).Scan(&result)
	return result.String, err
}

// readCommitted runs the freshness query again in a transaction of its own, if it returns NULL or a NULL scope to ask for that.
func (d Database) readCommitted(ctx context.Context, allowStandby bool, query string, args ...any) (string, error) {
	result, err := d.text(ctx, query, args...)
	hasAnswer := result != "" && !strings.Contains(result, `"scope":null`)
	if hasAnswer || err != nil {
		return result, err
	}
	if d.begin == nil {
		return "", errors.New("this transaction is not READ COMMITTED, or has altered a table: pass the pool, and call Refresh before the transaction")
	}
	// A standby rejects the BEGIN READ WRITE that lib/pq sends by default, but a proxy may route READ ONLY to a standby.
	tx, rollback, err := d.begin(ctx, allowStandby)
	if err != nil {
		return "", err
	}
	defer rollback()
	_, _ = tx.text(ctx, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED") // it has no rows, and a failure fails the query too
	return tx.text(ctx, query, args...)
}
