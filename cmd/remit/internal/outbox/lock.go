package outbox

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

var errLocked = errors.New("another process holds the lock")

const (
	// lockKey is "remi" and the table, so that outboxes in several schemas are independent.
	lockKey = `x'72656d69'::int, 'remit_outbox'::regclass::oid::int`
	// beginLock lets PostgreSQL release the lock of a process that hangs or is cut off.
	beginLock = `BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL idle_in_transaction_session_timeout = '5s'`
	heartbeat = time.Second
)

// lock takes the advisory lock. Its own transaction holds it, which also works through a connection pooler.
func (d *Database) lock(ctx context.Context, wait bool) (unlock func(), err error) {
	limited, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	tx, err := d.pool.BeginTx(limited, pgx.TxOptions{BeginQuery: beginLock})
	if err != nil {
		return nil, explain(err)
	}
	locked := true
	if wait {
		_, err = tx.Exec(ctx, `SELECT pg_advisory_xact_lock(`+lockKey+`)`)
	} else {
		err = tx.QueryRow(limited, `SELECT pg_try_advisory_xact_lock(`+lockKey+`)`).Scan(&locked)
	}
	if err != nil || !locked {
		_ = tx.Rollback(limited) // if it fails, the connection is closed
		if err == nil {
			return nil, errLocked
		}
		return nil, explain(err)
	}
	var holder sync.WaitGroup
	done := make(chan struct{})
	holder.Go(func() { hold(ctx, tx, done) })
	return func() { close(done); holder.Wait() }, nil
}

// hold keeps a transaction alive until done is closed. A lost lock needs no handling: the next compare-and-set fails if it matters.
func hold(ctx context.Context, tx pgx.Tx, done <-chan struct{}) {
	try := func(call func(context.Context) error) {
		limited, cancel := context.WithTimeout(ctx, queryTimeout)
		defer cancel()
		_ = call(limited)
	}
	for {
		select {
		case <-done:
			try(tx.Rollback)
			return
		case <-time.After(heartbeat):
			try(tx.Conn().Ping)
		}
	}
}
