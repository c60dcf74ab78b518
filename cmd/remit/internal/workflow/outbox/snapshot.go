package outbox

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"
)

// A Snapshot is a read-only transaction in which all queries see the same data.
type Snapshot struct {
	pgx.Tx
	pending []int64 // the IDs of its deliverable rows, in order
}

// Snapshot begins a transaction with the search path of the URL, for the user's queries.
func (d *Database) Snapshot(ctx context.Context) (*Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	tx, err := d.pool.BeginTx(ctx, pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly})
	if err != nil {
		return nil, d.explain(err)
	}
	s, b := &Snapshot{Tx: tx}, new(pgx.Batch)
	b.Queue(`SAVEPOINT settings`)
	d.configure(b, indexScans)
	b.Queue(`SELECT ARRAY(SELECT id` + deliverable + `ORDER BY id + 0)`).Query(into(&s.pending))
	b.Queue(`ROLLBACK TO settings`)
	if d.searchPath != "" {
		b.Queue(`SELECT set_config('search_path', $1, true)`, d.searchPath)
	}
	if err := tx.SendBatch(ctx, b).Close(); err != nil {
		_ = tx.Rollback(ctx)
		return nil, d.explain(err)
	}
	return s, nil
}

// Drain delivers exactly the rows that a snapshot had, so that remit can be compared with it. Take the snapshot within the session, and
// end it first, so that one connection is enough.
func (s *Session) Drain(ctx context.Context, snapshot *Snapshot) error {
	for ids := snapshot.pending; len(ids) > 0; {
		page := ids[:min(len(ids), globalPageRows)]
		rows, err := s.outbox.readRows(ctx, `SELECT o.*, 0 AS place`+deliverable+`AND id + 0 = ANY($1::bigint[]) ORDER BY id + 0`, page)
		if err != nil {
			return err
		}
		done := len(page)
		if len(rows) > 0 {
			done = slices.Index(page, rows[len(rows)-1].id) + 1
		}
		ids = ids[done:]
		if err := s.deliver(ctx, rows); err != nil {
			return err
		}
	}
	return nil
}
