package outbox

import (
	"context"
	"errors"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// Status counts the rows that have not been delivered.
type Status struct {
	Pending  int64 `json:"pending"`
	Blocked  int64 `json:"blocked"`
	Rejected int64 `json:"rejected"`
	// LagSeconds is the age of the oldest pending row.
	LagSeconds float64 `json:"lag_seconds"`
	// RejectedRows are the first 100.
	RejectedRows []Rejected `json:"rejected_rows"`
}

// Rejected is a row with its error.
type Rejected struct {
	ID          int64  `json:"id"`
	OrderingKey string `json:"ordering_key"`
	Reason      string `json:"error_reason"`
	Error       string `json:"error"`
}

// Status reads the status of the outbox.
func (d *Database) Status(ctx context.Context) (s Status, err error) {
	var undelivered int64
	err = d.indexed(ctx, into(&s.Pending, &s.LagSeconds, &undelivered, &s.Rejected, &s.RejectedRows), `
		SELECT count(*), coalesce(extract(epoch FROM clock_timestamp() - min(created_at)), 0)::float8,
			(SELECT count(*)`+queued+`) + (SELECT count(*) FROM remit_outbox WHERE parked),
			(SELECT count(*) FROM remit_outbox WHERE error IS NOT NULL),
			(SELECT coalesce(json_agg(r), '[]') FROM (
				SELECT id, ordering_key, error_reason, error FROM remit_outbox WHERE error IS NOT NULL ORDER BY id + 0 LIMIT 100) r)`+
		deliverable)
	s.Blocked = undelivered - s.Pending - s.Rejected
	return s, err
}

// Retry queues a rejected row again, or all of them if id is nil.
func (d *Database) Retry(ctx context.Context, id *int64) (rows int64, err error) {
	return d.unblock(ctx, `UPDATE remit_outbox SET error_reason = NULL, error = NULL WHERE error IS NOT NULL AND ($1::bigint IS NULL OR id = $1)`, id)
}

// Skip deletes a rejected row.
func (d *Database) Skip(ctx context.Context, id int64) (rows int64, err error) {
	return d.unblock(ctx, `DELETE FROM remit_outbox WHERE error IS NOT NULL AND id = $1`, id)
}

func (d *Database) unblock(ctx context.Context, sql string, id any) (rows int64, err error) {
	if rows, err = d.exec(ctx, sql, id); err != nil {
		return 0, err
	}
	return rows, d.unpark(ctx)
}

// Reset accepts remit's position after either side was restored. It queues the retained rows of later batches again.
func (o *Outbox) Reset(ctx context.Context) (requeued int64, diverged bool, err error) {
	unlock, err := o.lock(ctx, true)
	if err != nil {
		return 0, false, err
	}
	defer unlock()
	if err := o.Verify(ctx); !errors.Is(err, ErrDiverged) {
		return 0, false, err
	}
	s := &Session{outbox: o}
	if s.state, err = o.state(ctx); err != nil {
		return 0, true, err
	}
	cursor, err := o.cursor(ctx, s.name)
	if err != nil {
		return 0, true, err
	}
	// Until the last step the sides still differ, so an interrupted reset can be run again. Days of rows can take longer than queryTimeout.
	tag, err := o.pool.Exec(ctx, `UPDATE remit_outbox SET progress = 0, batch = NULL, token = NULL, delivered_at = NULL WHERE batch > $1 AND `+durably,
		batchNumber(cursor.Value))
	if err != nil {
		return 0, true, explain(err)
	}
	value := cursorValue(max(batchNumber(s.value), batchNumber(cursor.Value)) + 1)
	_, err = o.Remit.SetCursor(ctx, &changesv1.SetCursorRequest{ProjectName: o.Project, Name: s.name, ExpectedValue: cursor.Value, Value: value})
	if err == nil {
		err = (&Session{outbox: o, state: state{name: s.name, value: value}}).publish(ctx)
	}
	if err == nil {
		err = s.swap(ctx, `UPDATE remit_outbox_state SET cursor_value = $2, in_flight = NULL WHERE cursor_value = $1`, value)
	}
	return tag.RowsAffected(), true, err
}
