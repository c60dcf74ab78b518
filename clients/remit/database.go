package remit

import (
	"context"
	"database/sql"
	"errors"
	"reflect"
)

// A Database is a pool, connection or transaction on the primary PostgreSQL server, or on a standby with
// [AuthorizerConfig.AllowStandby]. [SQL] and [Pgx] return one.
type Database struct {
	queryRow func(ctx context.Context, query string, args ...any) scanner
	// begin is nil unless it is a pool: a connection may be in the application's transaction.
	begin func(context.Context) (tx Database, rollback func(), err error)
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
		d.begin = func(ctx context.Context) (Database, func(), error) {
			tx, err := pool.BeginTx(ctx, nil)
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
		d.begin = func(ctx context.Context) (Database, func(), error) {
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

// readCommitted runs a query again in a transaction of its own, if it returns NULL to ask for that.
func (d Database) readCommitted(ctx context.Context, query string, args ...any) (string, error) {
	if result, err := d.text(ctx, query, args...); result != "" || err != nil {
		return result, err
	}
	if d.begin == nil {
		return "", errors.New("this transaction is not READ COMMITTED, or has altered a table: pass the pool, and call Refresh before the transaction")
	}
	tx, rollback, err := d.begin(ctx)
	if err != nil {
		return "", err
	}
	defer rollback()
	_, _ = tx.text(ctx, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED") // it has no rows, and a failure fails the query too
	return tx.text(ctx, query, args...)
}
