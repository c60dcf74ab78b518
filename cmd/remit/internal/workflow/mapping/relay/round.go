package relay

import (
	"context"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping"
)

// A lane is the priority of a dirty record.
type lane int

const (
	smallLane lane = iota
	bulkLane
	loadLane
	rejectedLane
)

const loadReason = "Load of the mapping"

// A cause is why a row is evaluated. The history records its author and reason.
type cause struct {
	Lane    lane
	Author  string
	Reason  string
	isDrift bool
}

// A round evaluates some rows in one snapshot, commits the ledger, and delivers some dirty records.
type round struct {
	*term
	tx       pgx.Tx
	settings string // those that apply in tx
	// The snapshot has the transactions before nextXID that are not running.
	nextXID int64
	running []int64
	now     planner.Expiry

	markers []*marker
	visits  map[uuid.UUID]*visit
	scanned map[string]*scan
	// skipped are the sources that could not be read.
	skipped map[string]bool
	// observed is what the audit has found in remit.
	observed map[record]mapping.Value
	// changed, dirty and created are the outcome: rows, records, and the roles and groups among these that are new.
	changed []*visit
	dirty   []*item
	created []uuid.UUID

	// isBulk means that the next round probably has more to do. hasBacklog means that the snapshot may have more markers.
	isBulk, isLoad, hasBacklog, mayRepair bool
	// isBrief means that it takes only small transactions.
	isBrief bool
}

// A visit is the evaluation of one row.
type visit struct {
	cause
	origin        uuid.UUID
	source, key   string
	markers       []*marker
	resend        bool
	row           *mapping.Row // nil if it does not exist
	before, after map[uuid.UUID]entry
}

func (v *visit) mark(m *marker) {
	if v.markers, v.resend = append(v.markers, m), v.resend || m.Resend; m.Lane <= v.Lane && !m.Resend {
		v.cause = m.cause
	}
}

func (t *term) newRound(hasMarkers bool) *round {
	// Repairs give way to bulk work, but only a load stops them.
	mayRepair := !t.isBusy && time.Now().After(t.rested) || t.delivered == 0 && time.Since(t.rested) > 4*tick
	isBrief := hasMarkers && !t.wasBrief && (t.isBusy || mayRepair && t.isRepairing())
	return &round{
		term: t, visits: map[uuid.UUID]*visit{}, scanned: map[string]*scan{}, skipped: map[string]bool{}, observed: map[record]mapping.Value{},
		isBrief: isBrief, mayRepair: mayRepair && !isBrief,
	}
}

func (r *round) visit(source, key string, why cause) *visit {
	origin := hash(source, key)
	if r.visits[origin] == nil {
		r.visits[origin] = &visit{cause: why, origin: origin, source: source, key: key}
	}
	return r.visits[origin]
}

func inOrder(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (r *round) unlessBrief(step func(context.Context) error) func(context.Context) error {
	if r.isBrief {
		return func(context.Context) error { return nil }
	}
	return step
}

func (r *round) run(ctx context.Context) error {
	return inOrder(ctx, r.releaseLoad, r.unlessBrief(r.continueAudit), r.compute, r.commit, r.deliver)
}

func (r *round) compute(ctx context.Context) error {
	r.settings = r.ownSettings()
	return r.snapshot(ctx, r.settings, func(tx pgx.Tx) error {
		r.tx = tx
		return r.explain(inOrder(ctx,
			r.takeSmall, r.unlessBrief(r.takeLarge), r.followMarkers, r.unlessBrief(r.continueScans), r.evaluate, r.compareRows, r.compareRecords))
	})
}

func (r *round) ownSettings() string {
	return "SET LOCAL lock_timeout TO DEFAULT;" + r.Database.settings
}

func (r *round) use(ctx context.Context, settings string) (err error) {
	if r.settings != settings {
		r.settings = settings
		_, err = r.tx.Exec(ctx, settings)
	}
	return err
}

// read queries the relay's own tables in the snapshot.
func (r *round) read(ctx context.Context, read func(pgx.Rows) error, sql string, args ...any) error {
	if err := r.use(ctx, r.ownSettings()); err != nil {
		return err
	}
	return execute(ctx, r.tx.Conn(), nil, nil, read, sql, args)
}

// readSource queries the application's tables. If one is locked or broken, it suspends the source, and the round continues without it.
func (r *round) readSource(ctx context.Context, name string, read func(*source) error) error {
	s, began := r.sources[name], time.Now()
	if s == nil || r.skipped[name] || s.isSuspended() {
		r.skipped[name] = s != nil
		return nil
	}
	if err := r.use(ctx, mapping.Settings+"; SET LOCAL lock_timeout = '10ms'; SET LOCAL statement_timeout = '20s'"); err != nil {
		return err
	}
	err := read(s)
	if err == nil || r.tx.Conn().IsClosed() {
		return err
	}
	if r.skipped[name], s.suspendedUntil = true, time.Now().Add(tick/5+5*time.Since(began)); code(err) != lockTimeout { // a long lock shows as lag
		r.complain(name, err)
	}
	return nil
}

func (r *round) evaluate(ctx context.Context) error {
	keys, visits := map[string][]string{}, map[string][]*visit{}
	for name := range r.scanned { // even an empty table must be readable
		keys[name] = nil
	}
	for _, v := range r.visits {
		keys[v.source], visits[v.source] = append(keys[v.source], v.key), append(visits[v.source], v)
	}
	for name, keys := range keys {
		var rows map[string]*mapping.Row
		n := len(keys)
		err := r.readSource(ctx, name, func(s *source) (err error) {
			if rows, n, err = s.Evaluate(ctx, r.tx, keys); err == nil {
				delete(r.state.Problems, name)
				if s.page = min(2*s.page, maxBudget); n < len(keys) {
					s.page, r.isBulk = n, true
				}
			}
			return err
		})
		if err != nil {
			return err
		}
		if r.skipped[name] {
			n = 0
		}
		if n < len(keys) || r.skipped[name] {
			delete(r.scanned, name)
		}
		for i, v := range visits[name] {
			if i < n {
				v.row = rows[v.key]
			} else {
				r.postpone(v)
			}
		}
	}
	return nil
}

// postpone leaves a row to a later round.
func (r *round) postpone(v *visit) {
	delete(r.visits, v.origin)
	for _, m := range v.markers {
		m.Queue, m.expands = r.sources[v.source].queue, m.Lookup != ""
	}
}

// commit writes the outcome atomically. It fails if the catalog has changed, because the snapshot may then have seen a table as empty that
// was truncated or rewritten later.
func (r *round) commit(ctx context.Context) error {
	s, w := r.state, new(statement)
	r.settleMarkers()
	r.settleScans()
	r.settleAudit()
	r.noteHold()
	w.add(`UPDATE mapping_state SET round = round + 1, progress = ? WHERE term = ? AND round = ? AND cursor = ?
		AND (SELECT mapping_fingerprint()) = ?::jsonb AND`+durably, asJSON(s.progress), s.term, s.round, s.cursor, asJSON(s.Fingerprint))
	r.writeMarkers(w)
	r.writeLedger(w)
	r.writeDirty(w)
	if err := r.write(ctx, w); err != nil {
		return err
	}
	s.round++
	r.report()
	return nil
}

// maxLogged bounds the examples that a round logs of each problem.
const maxLogged = 3

// report logs the new bad rows, and the drift.
func (r *round) report() {
	bad, drift := 0, 0
	for _, v := range r.changed {
		if e := v.after[v.origin]; e.Error != "" && e != v.before[v.origin] {
			if bad++; bad <= maxLogged {
				r.Logger.Error("a bad row gives no access until it is corrected", "table", v.source, "key", v.key, "error", e.Error)
			}
		}
	}
	for _, it := range r.dirty {
		if it.isDrift {
			if drift++; drift <= maxLogged {
				r.Logger.Warn("repairing a record that differs from the tables", "record", it.Record.String(), "found_by", it.Reason)
			}
		}
	}
	r.OnDrift(drift)
}
