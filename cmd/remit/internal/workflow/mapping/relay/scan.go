package relay

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"
)

// A scan evaluates all rows of a source, a page in each round: those in the table, and then those in the ledger, which may be gone. In that
// order, a record that has moved to another row never disappears.
type scan struct {
	After    string    `json:"after,omitempty"`
	InLedger bool      `json:"in_ledger,omitempty"`
	Origin   uuid.UUID `json:"origin,omitzero"`
	Lane     lane      `json:"lane"`
	// Holds means that it may find a revocation for which there is no marker.
	Holds bool `json:"holds,omitempty"`
	// IsSweep means that it expects to find nothing. IsFirst means that the ledger was empty.
	IsSweep bool `json:"sweep,omitempty"`
	IsFirst bool `json:"first,omitempty"`
}

// rescan starts a source's scan, or starts it over.
func (t *term) rescan(name string, l lane, holds bool) {
	if old := t.state.Scans[name]; old != nil {
		l, holds = max(l, old.Lane), holds || old.Holds
	}
	t.state.Scans[name] = &scan{Lane: l, Holds: holds}
}

// scheduleScans starts what a changed mapping or catalog calls for.
func (t *term) scheduleScans() {
	s := t.state
	was, is := s.Fingerprint, s.fingerprint
	if s.Fingerprint = is; was.File != is.File {
		next := &load{IsFirst: s.Sources == nil}
		if s.Load != nil && was.File == "" { // as after a confirmation
			next.Confirmed = s.Load.Confirmed
		}
		s.Adopts = s.file.Adopt || s.cursor == "" || s.Adopts && s.Load != nil
		names := slices.Sorted(maps.Keys(t.sources))
		for _, name := range slices.Concat(s.Sources, names) {
			s.Scans[name] = &scan{Lane: loadLane, IsFirst: next.IsFirst}
		}
		s.Sources, s.Load = names, next
		return
	}
	for _, table := range t.mapping.Tables {
		bound := t.sources[table.Name].Source
		for _, name := range t.tablesOf(table) {
			before := was.Tables[name]
			if now, exists := is.Tables[name]; before != now {
				// While only a column is missing, the triggers still say which tenants have changed.
				t.rescan(table.Name, bulkLane, table.AffectsAccess() && (bound != nil || !exists || before.Rows != now.Rows))
			}
		}
	}
}

// noteHold updates whether all new access must wait.
func (t *term) noteHold() {
	s := t.state
	holds := s.Load != nil || s.IsRestored
	for _, scan := range s.Scans {
		holds = holds || scan.Holds
	}
	if !holds {
		s.HeldSince = time.Time{}
	} else if s.HeldSince.IsZero() {
		s.HeldSince = time.Now()
	}
}

// scanOrder has sweeps last. Roles and groups come first, because a new one sends its grants again.
func (r *round) scanOrder() (all []string) {
	var stages [3][]string
	for _, name := range slices.Sorted(maps.Keys(r.state.Scans)) {
		switch s, isSweep := r.sources[name], r.state.Scans[name].IsSweep; {
		case s != nil && s.isSuspended(), isSweep && !r.mayRepair:
		case isSweep:
			stages[2] = append(stages[2], name)
		case s != nil && s.Defines:
			stages[0] = append(stages[0], name)
		default:
			stages[1] = append(stages[1], name)
		}
	}
	return slices.Concat(stages[:]...)
}

// continueScans visits the next rows. The new positions count only for the sources that can then be evaluated.
func (r *round) continueScans(ctx context.Context) error {
	left := r.budget
	for _, name := range r.scanOrder() {
		if left == 0 {
			break
		}
		next := new(*r.state.Scans[name])
		why := cause{Lane: next.Lane, Reason: "Rescan of " + name, isDrift: next.IsSweep}
		if next.Lane == loadLane {
			why.Reason, r.isLoad = loadReason, true
		}
		r.isBulk = r.isBulk || !next.IsSweep
		if s := r.sources[name]; s != nil {
			left = min(left, s.page)
		}
		for next != nil && left > 0 && !r.skipped[name] {
			keys, err := r.nextKeys(ctx, name, next, left)
			if err != nil {
				return err
			}
			for _, key := range keys {
				r.visit(name, key, why)
			}
			if l := r.state.Load; l != nil && !next.InLedger {
				l.Rows += int64(len(keys))
			}
			if left -= len(keys); left > 0 && (next.InLedger || next.IsFirst) {
				next = nil
			} else if left > 0 {
				next.InLedger = true
			}
		}
		r.scanned[name] = next
	}
	return nil
}

// nextKeys advances a scan. A source that the mapping no longer has is only in the ledger.
func (r *round) nextKeys(ctx context.Context, name string, at *scan, limit int) (keys []string, err error) {
	if at.InLedger {
		var key string
		err = r.read(ctx, each(func() { keys = append(keys, key) }, &at.Origin, &key), `
			SELECT DISTINCT ON (origin) origin, key FROM mapping_ledger WHERE source = $1 AND origin > $2 ORDER BY origin LIMIT $3`, name, at.Origin, limit)
		return keys, err
	}
	err = r.readSource(ctx, name, func(s *source) (err error) {
		if keys, err = s.Keys(ctx, r.tx, at.After, limit); len(keys) > 0 {
			at.After = keys[len(keys)-1]
		}
		return err
	})
	return keys, err
}

func (r *round) settleScans() {
	maps.Copy(r.state.Scans, r.scanned)
	maps.DeleteFunc(r.state.Scans, func(_ string, s *scan) bool { return s == nil })
}
