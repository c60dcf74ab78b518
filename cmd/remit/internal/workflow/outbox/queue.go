package outbox

import (
	"context"
	"strconv"
	"time"
)

const (
	// globalPageRows is how many rows a relay reads at once in global order, where they mostly form one transaction.
	globalPageRows = 1000
	// fairPageRows is the same in per-key order, and keyPageRows for one key. Each row can be a transaction, and a new row waits for up
	// to two pages.
	fairPageRows, keyPageRows = 400, 64
	// upkeepRows is how many rows one statement parks, unparks or prunes. Pruning must outpace delivery.
	upkeepRows = 2 * globalPageRows
)

// Conditions on the row o. "id + 0" rules out the primary key, which also has all delivered rows, and "OFFSET 0" a join.
const (
	queued         = ` FROM remit_outbox o WHERE delivered_at IS NULL AND NOT parked `
	behindRejected = ` EXISTS (SELECT FROM remit_outbox WHERE error IS NOT NULL AND ordering_key = o.ordering_key AND id + 0 <= o.id OFFSET 0) `
	behindParked   = ` EXISTS (SELECT FROM remit_outbox WHERE parked AND ordering_key = o.ordering_key AND id + 0 <= o.id OFFSET 0) `
	blocked        = ` (` + behindRejected + `OR` + behindParked + `) `
	// IDs do not commit in order, so there is no high-water mark. But a row that was inserted after another's commit has a higher ID,
	// and every snapshot that has it has the other, too.
	deliverable = queued + `AND NOT` + behindRejected + `AND NOT` + behindParked
)

// actionable selects the rows for which a relay has work.
func (l *Layout) actionable() string {
	if l.PerKey {
		return queued
	}
	return deliverable
}

// readRows reads the rows that a query selects, as far as they fit into a batch. The query must be sorted by its column place, and by ID.
func (d *Database) readRows(ctx context.Context, selection string, args ...any) (rows []*row, err error) {
	early := `false, '', NULL::bytea`
	if d.layout.Load().PerKey {
		early = blocked + `, coalesce(early_token, ''), early`
	}
	var (
		r            row
		text         []byte
		created, now int64 // timestamps as text would depend on DateStyle
	)
	err = d.query(ctx, each(func() error {
		parsed := r
		parsed.invalid = parsed.parse(text, time.UnixMicro(created), time.UnixMicro(now))
		rows = append(rows, &parsed)
		return nil
	}, &r.id, &r.key, &text, &r.progress, &r.inParts, &created, &now, &r.isBlocked, &r.earlyToken, &r.early), `
		SELECT id, ordering_key, request::text, progress, batch IS NOT NULL,
			(extract(epoch FROM created_at) * 1e6)::bigint, (extract(epoch FROM now()) * 1e6)::bigint, `+early+`
		FROM (SELECT *, sum(bytes) OVER (ORDER BY place, id ROWS UNBOUNDED PRECEDING) AS total FROM (`+selection+`) selected) o
		WHERE total <= `+strconv.Itoa(batchBytes)+` ORDER BY place, id`, args...)
	return rows, err
}

// readInOrder reads the first deliverable rows.
func (d *Database) readInOrder(ctx context.Context) ([]*row, error) {
	return d.readRows(ctx, `SELECT o.*, 0 AS place`+deliverable+`ORDER BY id + 0 LIMIT $1`, globalPageRows)
}

// readFairly reads equally many rows of each ordering key, in round-robin order after a key. It omits some keys.
func (d *Database) readFairly(ctx context.Context, after string, except []string) ([]*row, error) {
	// Only the index by key has this order. With "ordering_key =", the planner could instead search all pending rows for a rare key.
	const byKey, nextKey = ` ORDER BY ordering_key, id + 0 LIMIT `, `SELECT ordering_key` + queued
	return d.readRows(ctx, `
		WITH RECURSIVE later (key) AS (
			(`+nextKey+`AND ordering_key > $1`+byKey+`1)
			UNION ALL SELECT n.* FROM later, LATERAL (`+nextKey+`AND ordering_key > key`+byKey+`1) n
		), earlier (key) AS (
			(`+nextKey+`AND ordering_key <= $1`+byKey+`1)
			UNION ALL SELECT n.* FROM earlier, LATERAL (`+nextKey+`AND ordering_key > key AND ordering_key <= $1`+byKey+`1) n
		), keys AS (
			SELECT key, row_number() OVER () AS place FROM (TABLE later UNION ALL TABLE earlier) k
			WHERE key <> ALL(coalesce($2::text[], '{}')) LIMIT $3::bigint
		)
		SELECT r.*, place FROM keys, LATERAL (
			SELECT o.*`+queued+`AND ordering_key >= key AND ordering_key <= key`+byKey+`(SELECT least($3::bigint / count(*), $4) FROM keys)
		) r`, after, except, fairPageRows, keyPageRows)
}

// hasWork reports whether a row with an ID above the floor needs a relay.
func (d *Database) hasWork(ctx context.Context, floor int64) (found bool, err error) {
	err = d.query(ctx, into(&found), `SELECT true`+d.layout.Load().actionable()+`AND id + 0 > $1 ORDER BY id + 0 LIMIT 1`, floor)
	return found, err
}

// nextFloor returns an ID at or below which no row is likely to need a relay. While an old snapshot is open, the index of pending rows
// keeps the entries of delivered ones, and polls start above the floor to skip them. It affects only how soon a relay notices a row.
func (d *Database) nextFloor(ctx context.Context, floor int64) (int64, error) {
	// A transaction that may still commit a lower ID holds a lock on the table.
	err := d.query(ctx, into(&floor), `
		SELECT least(
			(SELECT id - 1`+d.layout.Load().actionable()+`ORDER BY id + 0 LIMIT 1),
			CASE WHEN last <= $1 THEN last WHEN EXISTS (
				SELECT FROM pg_locks WHERE relation = 'remit_outbox'::regclass AND mode = 'RowExclusiveLock'
			) THEN $1 ELSE last END)
		FROM (SELECT coalesce(max(id), 0) AS last FROM remit_outbox) l`, floor)
	return floor, err
}

// change updates or deletes some of the selected rows, and reports whether there may be more.
func (d *Database) change(ctx context.Context, statement, selection string, args ...any) (more bool, err error) {
	err = d.query(ctx, into(&more), `
		WITH changed AS (`+statement+` WHERE id = ANY(ARRAY(`+selection+` LIMIT $1 FOR UPDATE OF o SKIP LOCKED)) RETURNING 1)
		SELECT count(*) = $1 FROM changed`, append([]any{upkeepRows}, args...)...)
	return more, err
}

// park takes blocked rows out of the index that polls read. It needs no lock: a parked row blocks later ones itself, so order is kept.
// In per-key order, it leaves the rows whose revocations have not been applied yet.
func (d *Database) park(ctx context.Context) (more bool, err error) {
	selection := `SELECT id` + queued + `AND EXISTS (SELECT FROM remit_outbox WHERE error IS NOT NULL) AND` + behindRejected
	if d.layout.Load().PerKey {
		selection += `AND early_token IS NOT NULL`
	}
	return d.change(ctx, `UPDATE remit_outbox SET parked = true`, selection)
}

// unpark queues the rows that are no longer blocked. Of a key that is still blocked, it reads only the first row.
func (d *Database) unpark(ctx context.Context) (more bool, err error) {
	const parked, first = `SELECT ordering_key, id FROM remit_outbox WHERE parked`, ` ORDER BY ordering_key, id + 0 LIMIT 1`
	return d.change(ctx, `UPDATE remit_outbox SET parked = false`, `
		SELECT id FROM remit_outbox o WHERE parked AND ordering_key = ANY(ARRAY(
			WITH RECURSIVE heads AS (
				(`+parked+first+`) UNION ALL SELECT n.* FROM heads, LATERAL (`+parked+` AND ordering_key > heads.ordering_key`+first+`) n
			) SELECT ordering_key FROM heads o WHERE NOT`+behindRejected+`
		)) AND NOT`+behindRejected+`ORDER BY ordering_key, id + 0`)
}

func (d *Database) unparkAll(ctx context.Context) (err error) {
	for more := true; more && err == nil; {
		more, err = d.unpark(ctx)
	}
	return err
}

func (d *Database) prune(ctx context.Context, retention time.Duration) (more bool, err error) {
	return d.change(ctx, `DELETE FROM remit_outbox`,
		`SELECT id FROM remit_outbox o WHERE delivered_at < now() - make_interval(secs => $2) ORDER BY delivered_at`, retention.Seconds())
}
