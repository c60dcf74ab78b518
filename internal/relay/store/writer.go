package store

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/google/uuid"

	"github.com/remit-io/remit/internal/relay/fencing"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/schedule"
)

// A Writer makes the writes of one term. Each is a compare-and-set, and fails with fencing.ErrStale once another term has begun.
type Writer struct {
	db     *Database
	term   string
	round  int64
	cursor string // the latest that it has acknowledged
	// started is the start time of the server on which the term has begun.
	started time.Time

	owesSummary bool
}

// BeginTerm makes a relay the leader, unless the state has changed since it was read. It stores the state's progress and baseline.
func (d *Database) BeginTerm(ctx context.Context, s *State, relayName string) (*Writer, error) {
	writer := &Writer{db: d, term: rand.Text(), round: s.round + 1, cursor: s.Acknowledged.Value, started: s.started}
	s.Progress.MaxFormat = currentFormat
	w := new(statement)
	w.add(`UPDATE mapping_state
		SET term = ?, leader = ?, round = round + 1, progress = ?
		WHERE`+w.isUnchanged(s)+`AND`+durably, writer.term, relayName, asJSON(s.Progress))
	w.add(`INSERT INTO mapping_terms SELECT ?, ? WHERE`+guarded, writer.round, writer.term)
	w.add(`INSERT INTO mapping_relays
		SELECT ?, clock_timestamp(), '', false WHERE`+guarded+`
		ON CONFLICT (name) DO UPDATE SET seen_at = excluded.seen_at`, relayName)
	w.storeBaseline(s.Fingerprint)
	if err := d.write(ctx, w); err != nil {
		return nil, err
	}
	return writer, nil
}

// baselineColumns are those of mapping_file that the SQL function mapping_baseline returns.
const baselineColumns = "facts, own_files, context, xmins, schemas, classes, attributes, triggers, parents, enums, timeline, identities"

func (s *statement) storeBaseline(current schedule.Fingerprint) {
	values := s.bind(`(SELECT `+baselineColumns+` FROM jsonb_populate_record(NULL::mapping_file, ?))`, string(current.Baseline))
	s.add(`UPDATE mapping_file
		SET (` + baselineColumns + `) = ` + values + `
		WHERE ((` + baselineColumns + `) = ` + values + `) IS NOT TRUE AND` + guarded)
}

// Term returns the term's random ID.
func (w *Writer) Term() string { return w.term }

// Round returns the number of the latest committed round.
func (w *Writer) Round() int64 { return w.round }

// An Outcome is what a round commits before it sends anything.
type Outcome struct {
	Progress *schedule.Progress
	// Markers are those that it has taken, each with its fate.
	Markers []*schedule.Marker
	// Changed are the rows whose entries in the ledger are replaced.
	Changed []*ledger.Row
	Dirty   []*ledger.Dirty
	// NewDefinitions get a marker for each row that needs one of them.
	NewDefinitions []uuid.UUID
	// UrgentRows are those whose revocations leave the load lane.
	UrgentRows []uuid.UUID
	// Released are the records that are no longer withheld.
	Released []uuid.UUID
	// Retries is how many due records leave the rejected lane at most.
	Retries int
	// Since is a time after which the changes of the dirty records were committed, or zero if none is known.
	Since time.Time
}

// IsEmpty reports whether it has nothing but progress and retries.
func (o *Outcome) IsEmpty() bool {
	return len(o.Markers)+len(o.Changed)+len(o.Dirty)+len(o.NewDefinitions)+len(o.Released) == 0
}

// Leftovers are what earlier rounds have left to deliver.
type Leftovers struct{ HasDirty, HasRetries bool }

// Verify fails where Commit would, but writes nothing. While a delivery has more to follow, it skips the search for dirty records.
func (w *Writer) Verify(ctx context.Context) (left Leftovers, err error) {
	s := new(statement)
	sql := `
		SELECT EXISTS (SELECT FROM mapping_state WHERE` + w.isCurrent(s) + `),
			` + s.bind(`?::boolean`, w.owesSummary) + ` OR EXISTS (SELECT FROM mapping_dirty WHERE narrow IN (true, false)),
			EXISTS (SELECT FROM mapping_dirty WHERE` + inLane(ledger.RejectedLane) + `AND retry_at <= now())`
	var isCurrent bool
	err = w.db.query(ctx, into(&isCurrent, &left.HasDirty, &left.HasRetries), sql, s.args...)
	if err == nil && !isCurrent {
		return left, fencing.ErrStale
	}
	return left, err
}

// isCurrent returns the condition that neither the state nor the catalog has changed since the term's latest write.
func (w *Writer) isCurrent(s *statement) string {
	return w.isInRound(s) + s.bind(`AND cursor = ? AND NOT jsonb_exists(progress, 'copied') AND (SELECT mapping_is_unchanged()) `, w.cursor)
}

// isInRound returns the condition that no other round has been committed.
func (w *Writer) isInRound(s *statement) string {
	return s.bind(` term = ? AND round = ? AND`, w.term, w.round) + s.isSameServer(w.started)
}

// Commit writes an outcome atomically. It also fails if the catalog has changed, because the snapshot may then have seen a table as empty
// that was truncated or rewritten later.
func (w *Writer) Commit(ctx context.Context, o *Outcome) error {
	// An insert costs a quarter less than an upsert. In a first load, a record that is new to the ledger is dirty only if the application
	// has just deleted another row that yielded it.
	if load := o.Progress.Load; load != nil && load.IsFirst {
		err := w.commit(ctx, o, func(d *ledger.Dirty) bool { return d.IsNew && d.Cause.Lane == ledger.LoadLane })
		if code(err) != uniqueViolation {
			return err
		}
	}
	return w.commit(ctx, o, func(*ledger.Dirty) bool { return false })
}

func (w *Writer) commit(ctx context.Context, o *Outcome, isInserted func(*ledger.Dirty) bool) error {
	var inserted, upserted []*ledger.Dirty
	for _, d := range o.Dirty {
		if isInserted(d) {
			inserted = append(inserted, d)
		} else {
			upserted = append(upserted, d)
		}
	}
	s := new(statement)
	s.add(`UPDATE mapping_state
		SET round = round + 1, progress = ?`+s.widenSummary(o)+`
		WHERE`+w.isCurrent(s)+`AND`+durably, asJSON(o.Progress))
	s.settleMarkers(o.Markers)
	s.insertResendMarkers(o.NewDefinitions)
	s.replaceEntries(o.Changed)
	s.insertDirty(inserted, w.round+1, o.Since, "")
	s.upsertDirty(upserted, w.round+1, o.Since)
	s.expediteRevocations(o.UrgentRows, upserted)
	s.retryRejected(o.Retries, upserted, o.Progress.IsDeploying())
	s.deleteWithheld(o.Released)
	if err := w.db.write(ctx, s); err != nil {
		return err
	}
	w.round++
	return nil
}

// Acknowledge records remit's cursor, the records that it has, and what is left of the others. If that is lost, they are delivered again.
// While more is to follow, it leaves the summary alone, which would have to step over all records that are delivered but not yet vacuumed.
func (w *Writer) Acknowledge(ctx context.Context, cursor fencing.Cursor, delivered, left []*ledger.Dirty, hasMore bool) error {
	s := new(statement)
	var summary string
	if !hasMore {
		summary = s.narrowSummary(delivered)
	}
	s.add(`UPDATE mapping_state
		SET cursor = ?, token = ?`+summary+`
		WHERE`+w.isInRound(s)+`AND`+lazily, cursor.Value, cursor.Token)
	s.deleteDirty(delivered)
	s.updateDirty(left)
	if err := w.db.write(ctx, s); err != nil {
		return err
	}
	w.cursor = cursor.Value
	w.owesSummary = hasMore
	return nil
}

// RetryStuck makes some stuck additions pending until their next rejection. They keep their rounds, so that they also count for the
// requests that are already waiting.
func (w *Writer) RetryStuck(ctx context.Context, records []uuid.UUID) error {
	s := new(statement)
	s.add(`UPDATE mapping_state SET dirty_floor = 0 WHERE` + w.isInRound(s) + `AND` + lazily)
	s.add(`UPDATE mapping_dirty
		SET lane = ?, attempts = 1, created_at = clock_timestamp()
		WHERE id = ANY (?::uuid[]) AND`+guarded, ledger.BulkLane, uuids(records))
	return w.db.write(ctx, s)
}

// OwesSummary reports whether the latest Acknowledge has left the summary to another one.
func (w *Writer) OwesSummary() bool { return w.owesSummary }
