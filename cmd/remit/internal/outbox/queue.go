package outbox

import (
	"context"
	"math"
	"time"

	"github.com/jackc/pgx/v5"
)

// Rows are delivered a page at a time. One query reads several.
const pageRows, queryPages, queryBytes = 1000, 8, 8 << 20

// upkeepRows is how many rows one statement parks, unparks or prunes. Pruning must outpace delivery.
const upkeepRows = (queryPages + 2) * pageRows

// Conditions on the row o. "id + 0" rules out the primary key, which also has all delivered rows, and "OFFSET 0" a join.
const (
	queued         = ` FROM remit_outbox o WHERE delivered_at IS NULL AND NOT parked `
	behindRejected = ` EXISTS (SELECT FROM remit_outbox WHERE error IS NOT NULL AND ordering_key = o.ordering_key AND id + 0 <= o.id OFFSET 0) `
	behindParked   = ` EXISTS (SELECT FROM remit_outbox WHERE parked AND ordering_key = o.ordering_key AND id + 0 <= o.id OFFSET 0) `
	// IDs do not commit in order, so there is no high-water mark.
	deliverable = queued + `AND NOT` + behindRejected + `AND NOT` + behindParked
)

// indexed runs a statement with index scans only. A queue changes so fast that the planner's statistics are always wrong.
func (d *Database) indexed(ctx context.Context, read func(pgx.Rows) error, sql string, args ...any) error {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	var b pgx.Batch // one implicit transaction
	b.Queue(`SELECT set_config(name, 'off', true) FROM unnest('{enable_seqscan,enable_bitmapscan,enable_sort,jit}'::text[]) name`)
	b.Queue(sql, args...).Query(read)
	return explain(d.pool.SendBatch(ctx, &b).Close())
}

// into reads a result of one row.
func into(values ...any) func(pgx.Rows) error {
	return func(rows pgx.Rows) error {
		_, err := pgx.ForEachRow(rows, values, func() error { return nil })
		return err
	}
}

// pageQuery selects the deliverable rows after an ID, in order. A row that was inserted after another's commit has a higher ID, and every
// snapshot that has it has the other, too.
const pageQuery = `
	SELECT id, ordering_key, request::text, progress, batch IS NOT NULL, created_at, now() FROM (
		SELECT id + 0 AS id, ordering_key, request, progress, batch, created_at, sum(bytes) OVER (ORDER BY id + 0 ROWS UNBOUNDED PRECEDING) AS total` +
	deliverable + `AND id + 0 > $1 ORDER BY 1 LIMIT $2
	) page WHERE total <= $3 ORDER BY id`

func scanRow(from pgx.CollectableRow) (*row, error) {
	var (
		r            row
		text         []byte
		created, now time.Time
	)
	err := from.Scan(&r.id, &r.key, &text, &r.progress, &r.inParts, &created, &now)
	r.invalid = r.parse(text, created, now)
	return &r, err
}

// readPages sends the first deliverable rows of one snapshot, and closes the channel, which needs room for queryPages.
func (d *Database) readPages(ctx context.Context, pages chan<- []*row) error {
	defer close(pages)
	return d.indexed(ctx, func(rows pgx.Rows) error {
		var page []*row
		for rows.Next() {
			r, err := scanRow(rows)
			if err != nil {
				return err
			}
			if page = append(page, r); len(page) == pageRows {
				pages <- page
				page = nil
			}
		}
		if len(page) > 0 {
			pages <- page
		}
		return rows.Err()
	}, pageQuery, int64(math.MinInt64), queryPages*pageRows, queryBytes)
}

// change updates or deletes some of the selected rows, and reports whether there may be more.
func (d *Database) change(ctx context.Context, statement, selection string, args ...any) (more bool, err error) {
	err = d.indexed(ctx, into(&more), `
		WITH changed AS (`+statement+` WHERE id = ANY(ARRAY(`+selection+` LIMIT $1 FOR UPDATE OF o SKIP LOCKED)) RETURNING 1)
		SELECT count(*) = $1 FROM changed`, append([]any{upkeepRows}, args...)...)
	return more, err
}

// park takes blocked rows out of the index that polls read. It needs no lock: a parked row blocks later ones itself, so order is kept.
func (d *Database) park(ctx context.Context) (more bool, err error) {
	return d.change(ctx, `UPDATE remit_outbox SET parked = true`,
		`SELECT id`+queued+`AND EXISTS (SELECT FROM remit_outbox WHERE error IS NOT NULL) AND`+behindRejected)
}

// unpark queues the rows that are no longer blocked. Of a key that is still blocked, it reads only the first row.
func (d *Database) unpark(ctx context.Context) (err error) {
	const parked, first = `SELECT ordering_key, id FROM remit_outbox WHERE parked`, ` ORDER BY ordering_key, id + 0 LIMIT 1`
	for more := true; more && err == nil; {
		more, err = d.change(ctx, `UPDATE remit_outbox SET parked = false`, `
			SELECT id FROM remit_outbox o WHERE parked AND ordering_key = ANY(ARRAY(
				WITH RECURSIVE heads AS (
					(`+parked+first+`) UNION ALL SELECT n.* FROM heads, LATERAL (`+parked+` AND ordering_key > heads.ordering_key`+first+`) n
				) SELECT ordering_key FROM heads o WHERE NOT`+behindRejected+`
			)) AND NOT`+behindRejected+`ORDER BY ordering_key, id + 0`)
	}
	return err
}

func (d *Database) prune(ctx context.Context, retention time.Duration) (more bool, err error) {
	return d.change(ctx, `DELETE FROM remit_outbox`, `SELECT id FROM remit_outbox o WHERE delivered_at < now() - $2::interval ORDER BY delivered_at`, retention)
}
