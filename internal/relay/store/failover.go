package store

import (
	"context"
	"time"

	"github.com/google/uuid"

	"github.com/remit-io/remit/internal/relay/fencing"
	"github.com/remit-io/remit/internal/relay/ledger"
)

// A Recovery makes a promoted standby account for the rounds that it has lost.
type Recovery struct {
	// Cursor is remit's.
	Cursor   fencing.Cursor
	Dirty    []*ledger.Dirty
	Withheld []ledger.Withheld
}

// Recover stores a recovery with the state's progress, unless the state has changed since it was read. The markers stay, because a standby
// has its primary's transaction IDs. So does the baseline, whose timeline keeps requests waiting until the next term begins.
func (d *Database) Recover(ctx context.Context, s *State, r Recovery) error {
	w := new(statement)
	w.add(`UPDATE mapping_state
		SET term = '', round = greatest(round + 1, ?), cursor = ?, token = ?, progress = ?`+w.widenSummary(&Outcome{Dirty: r.Dirty})+`
		WHERE`+w.isUnchanged(s)+`AND`+durably, r.Cursor.Position().Round, r.Cursor.Value, r.Cursor.Token, asJSON(s.Progress))
	w.upsertDirty(r.Dirty, s.round+1, time.Time{})
	w.add(`INSERT INTO mapping_withheld (id, record, until, content)
		SELECT unnest(?), unnest(?), unnest(?), unnest(?) WHERE`+guarded+`
		ON CONFLICT (id) DO UPDATE SET until = excluded.until, content = excluded.content, confirmed = false`,
		ids(r.Withheld, func(w ledger.Withheld) uuid.UUID { return w.Record.ID() }),
		texts(r.Withheld, func(w ledger.Withheld) string { return w.Record.Text() }),
		numbers(r.Withheld, func(w ledger.Withheld) int64 { return int64(w.Limit.Until) }),
		texts(r.Withheld, func(w ledger.Withheld) string { return w.Limit.Content }))
	w.add(`DELETE FROM mapping_relays WHERE diverged AND` + guarded) // the other relays could not tell this from a copy
	return d.write(ctx, w)
}

func (s *statement) isUnchanged(state *State) string {
	return s.bind(` term = ? AND round = ? AND cursor = ? `, state.term, state.round, state.Acknowledged.Value) + `AND` + s.isSameServer(state.started)
}

// ReadWithheld returns all withheld records by ID.
func (d *Database) ReadWithheld(ctx context.Context) (map[uuid.UUID]ledger.Withheld, error) {
	all := map[uuid.UUID]ledger.Withheld{}
	var id uuid.UUID
	var w ledger.Withheld
	read := each(func() { all[id] = w }, &id, &w.Record, &w.Limit.Until, &w.Limit.Content, &w.IsConfirmed)
	return all, d.query(ctx, read, `SELECT id, record, until, content, confirmed FROM mapping_withheld`)
}

// WithheldCounts are for the status.
type WithheldCounts struct {
	Unconfirmed, Confirmed int64
	// Examples are some of the unconfirmed ones.
	Examples []string
}

// CountWithheld returns up to limit examples.
func (d *Database) CountWithheld(ctx context.Context, limit int) (c WithheldCounts, err error) {
	var examples []string
	err = d.query(ctx, into(&c.Unconfirmed, &c.Confirmed, &examples), `
		SELECT count(*) FILTER (WHERE NOT confirmed), count(*) FILTER (WHERE confirmed),
			ARRAY(SELECT record FROM mapping_withheld WHERE NOT confirmed ORDER BY id LIMIT $1)
		FROM mapping_withheld`, limit)
	for _, text := range examples {
		record, err := ledger.ParseRecord(text)
		if err != nil {
			return c, err
		}
		c.Examples = append(c.Examples, record.String())
	}
	return c, err
}

// ConfirmWithheld ends the term, so that the next one delivers some withheld records.
func (d *Database) ConfirmWithheld(ctx context.Context, reviewed *State, records []uuid.UUID) error {
	w := new(statement)
	w.add(`UPDATE mapping_state SET term = '' WHERE`+isReviewed, reviewed.Fingerprint.File)
	w.add(`UPDATE mapping_withheld SET confirmed = true WHERE id = ANY (?::uuid[]) AND`+guarded, uuids(records))
	return d.write(ctx, w)
}

func (s *statement) deleteWithheld(records []uuid.UUID) {
	if len(records) > 0 {
		s.add(`DELETE FROM mapping_withheld WHERE id = ANY (?::uuid[]) AND`+guarded, uuids(records))
	}
}
