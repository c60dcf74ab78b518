package store

import (
	"context"
	"crypto/rand"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/relay/fencing"
)

// Interrupt begins a term without a relay, whichever round the leader has reached. With a source, that term is a handover, which keeps
// relays from beginning another. Without one, it cancels a handover. It keeps the baseline, because it schedules no rescans.
func (d *Database) Interrupt(ctx context.Context, s *State, source *fencing.Identity) (fencing.Position, error) {
	p := fencing.Position{Term: rand.Text()}
	addition := map[string]any{}
	if source != nil {
		addition["handover"] = fencing.Handover{Term: p.Term, Source: *source}
	}
	err := d.query(ctx, into(&p.Round), `
		WITH state AS (
			UPDATE mapping_state
			SET term = $1, leader = '', round = round + 1, progress = (progress - 'handover') || $2::jsonb
			WHERE term = $3 AND pg_postmaster_start_time() = $4 AND`+durably+`
			RETURNING round, term)
		INSERT INTO mapping_terms TABLE state RETURNING first_round`, p.Term, asJSON(addition), s.term, timestamp(s.started))
	if err == nil && p.Round == 0 {
		err = fencing.ErrStale
	}
	return p, err
}

// StoreInventory completes the handover that a term has begun. It also records what tells the source from a clone.
func (d *Database) StoreInventory(ctx context.Context, term string, inventory fencing.Inventory) error {
	w := new(statement)
	w.add(`UPDATE mapping_state
		SET progress = jsonb_set(progress, '{handover}', (progress -> 'handover') || jsonb_build_object(
			'inventory', ?::jsonb,
			'seal', (SELECT `+termSeal+` FROM mapping_terms WHERE term = mapping_state.term),
			'published', EXISTS (SELECT FROM pg_publication_tables WHERE schemaname = ? AND tablename = 'mapping_state')))
		WHERE term = ? AND`+durably, asJSON(inventory), d.schema, term)
	return d.write(ctx, w)
}

// ReadInventory reads the whole ledger, but only one row of each mapped table.
func (d *Database) ReadInventory(ctx context.Context, m *mapping.Mapping) (in fencing.Inventory, err error) {
	var tables []string
	for _, source := range m.Tables {
		for _, table := range source.Reads() {
			schema, name := m.Qualify(table)
			tables = append(tables, pgx.Identifier{schema, name}.Sanitize())
		}
	}
	slices.Sort(tables)
	var nonEmpty []string
	for _, table := range slices.Compact(tables) {
		nonEmpty = append(nonEmpty, `(SELECT `+mapping.Literal(table)+` FROM `+table+` LIMIT 1)`)
	}
	err = d.query(ctx, into(&in.Entries, &in.Tables), `
		SELECT (SELECT count(*) FROM mapping_ledger) + (SELECT count(*) FROM mapping_dirty) + (SELECT count(*) FROM mapping_withheld),
			array_remove(`+arraySQL(nonEmpty...)+`, NULL)`)
	return in, err
}

// AcceptTimeline lets a source that was handed over serve requests after a failover that has lost no round, although no term begins on it.
func (d *Database) AcceptTimeline(ctx context.Context, s *State) error {
	w := new(statement)
	isUnchanged := w.isUnchanged(s)
	timeline := w.bind(`?`, string(s.Fingerprint.Timeline))
	return d.query(ctx, into(), `
		UPDATE mapping_file SET timeline = `+timeline+`
		WHERE timeline <> `+timeline+` AND EXISTS (SELECT FROM mapping_state WHERE`+isUnchanged+`)`, w.args...)
}

// IsSubscriber reports whether logical replication writes the mapping's state.
func (d *Database) IsSubscriber(ctx context.Context) (is bool, err error) {
	err = d.query(ctx, into(&is), `SELECT EXISTS (SELECT FROM pg_subscription_rel WHERE srrelid = 'mapping_state'::regclass)`)
	return is, err
}

// Adopt makes a copy the database that feeds the project, unless the state has changed since it was read. It stores the state's progress,
// and takes the current catalog for the baseline.
//
// The markers' transaction IDs can be in this server's future. So they all get the ID 1, which precedes every snapshot, even that of a
// request that is already waiting. Those in the relay's own queues get new IDs too, because replication does not advance the sequence.
func (d *Database) Adopt(ctx context.Context, s *State) error {
	w := new(statement)
	w.add(`UPDATE mapping_state SET progress = ? WHERE`+w.isUnchanged(s)+`AND progress -> 'handover' IS NOT NULL AND`+durably, asJSON(s.Progress))
	w.storeBaseline(s.Fingerprint)
	w.add(`UPDATE mapping_markers SET xid = least(xid, 1), id = DEFAULT WHERE` + guarded)
	w.add(`DELETE FROM mapping_relays WHERE` + guarded)
	return d.write(ctx, w)
}
