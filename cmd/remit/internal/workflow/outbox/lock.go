package outbox

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	// lockKey is "remi" and the table, so that outboxes in several schemas are independent.
	lockKey = `x'72656d69'::int, 'remit_outbox'::regclass::oid::int`
	// unlocked is true unless a process has paused the relays. It keeps that from happening until its statement ends.
	unlocked = ` pg_try_advisory_xact_lock_shared(` + lockKey + `) `

	keepAlive = time.Second
	// poolTimeout is how long a second connection may take before the pool counts as having only one.
	poolTimeout = 3 * time.Second
)

// pauseRelays takes the advisory lock in a transaction of its own, which also works through a connection pooler. If that leaves no
// connection for the work, it does without: a relay that interferes then makes the next compare-and-set fail.
func (d *Database) pauseRelays(ctx context.Context) (resume func(), isPaused bool, err error) {
	tx, err := d.pool.BeginTx(ctx, pgx.TxOptions{BeginQuery: begin})
	if err != nil {
		return nil, false, d.explain(err)
	}
	var holder sync.WaitGroup
	done, b := make(chan struct{}), new(pgx.Batch)
	d.configure(b, settings{"idle_in_transaction_session_timeout": "5s"}) // releases the lock of a process that hangs or is cut off
	b.Queue(`SELECT pg_advisory_xact_lock(` + lockKey + `)`)
	err = d.explain(tx.SendBatch(ctx, b).Close())
	holder.Go(func() { hold(ctx, tx, done) })
	resume = func() { close(done); holder.Wait() }
	if err == nil {
		limited, cancel := context.WithTimeout(ctx, poolTimeout)
		defer cancel()
		if err = d.query(limited, ignore, `SELECT`); err == nil {
			return resume, true, nil
		}
		if errors.Is(limited.Err(), context.DeadlineExceeded) {
			err = ctx.Err()
		}
	}
	resume()
	return func() {}, false, err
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
		case <-time.After(keepAlive):
			try(tx.Conn().Ping)
		}
	}
}
