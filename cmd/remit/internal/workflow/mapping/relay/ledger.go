package relay

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
)

// An entry of the ledger is a record, a value that was looked up, or an error. Only a record has an expiry. An error has the ID of its row.
type entry struct {
	Record record
	mapping.Value
	Tenant string
	Parent string
	Error  string
	Holds  bool
}

// ofRows selects the entries of the rows in the two arrays before it.
const ofRows = ` r (source, origin), LATERAL (SELECT ctid, * FROM mapping_ledger WHERE source = r.source AND origin = r.origin OFFSET 0) l`

func rowsOf(all []*visit) []any {
	return []any{texts(all, func(v *visit) string { return v.source }), ids(all, func(v *visit) uuid.UUID { return v.origin })}
}

// compareRows finds the rows that yield something else than the ledger says.
func (r *round) compareRows(ctx context.Context) error {
	if len(r.visits) == 0 {
		return nil
	}
	visits := slices.Collect(maps.Values(r.visits))
	var origin, id uuid.UUID
	var e entry
	err := r.read(ctx, each(func() {
		v := r.visits[origin]
		if v.before == nil {
			v.before = map[uuid.UUID]entry{}
		}
		v.before[id] = e
	}, &origin, &id, &e.Record, &e.Until, &e.Content, &e.Tenant, &e.Parent, &e.Error, &e.Holds),
		`SELECT l.origin, id, record, until, content, tenant, coalesce(parent, ''), coalesce(error, ''), holds
		FROM unnest($1::text[], $2::uuid[])`+ofRows, rowsOf(visits)...)
	for _, v := range r.visits {
		if v.after = r.entriesOf(v); v.resend || !maps.Equal(v.before, v.after) {
			r.changed = append(r.changed, v)
		}
	}
	return err
}

func (r *round) entriesOf(v *visit) map[uuid.UUID]entry {
	if v.row == nil {
		return nil
	}
	all := map[uuid.UUID]entry{}
	if v.row.Err != nil {
		before := map[planner.Record]mapping.Value{}
		for id, e := range v.before {
			if e.Until > 0 {
				before[e.Record.Record] = e.Value
			} else if v.row.Probes == nil { // its query has failed, and a change of what it had looked up may fix that
				all[id] = e
			}
		}
		v.row.FailClosed(before)
		all[v.origin] = entry{Value: mapping.Value{Content: v.row.Stops}, Tenant: v.row.Tenant, Error: storable(v.row.Err.Error()), Holds: v.row.Holds}
	}
	for key, value := range v.row.Records {
		e := entry{Record: record{key}, Value: value}
		e.Tenant, e.Parent = r.tenantsOf(e.Record)
		all[e.Record.id()] = e
	}
	var probe entry
	if r.sources[v.source].HasTenant() { // or else the lookup can move the row to any tenant
		probe.Tenant = v.row.Tenant
	}
	for p := range v.row.Probes {
		all[probeID(v.source, p.Lookup, p.Key)] = probe
	}
	return all
}

// A tally is what all rows yield for one record, before and after the round.
type tally struct {
	record
	before, after mapping.Value
	by            *visit // the most urgent of the rows that have changed it
	resend        bool
	// isDirty and isClaimed are read only for what the audit has observed.
	isDirty, isClaimed bool
}

// compareRecords finds the records that become dirty. A record exists while any row yields it.
func (r *round) compareRecords(ctx context.Context) error {
	tallies := make(map[uuid.UUID]*tally, len(r.changed)+len(r.observed))
	of := func(id uuid.UUID, key record) *tally {
		if tallies[id] == nil {
			tallies[id] = &tally{record: key}
		}
		return tallies[id]
	}
	var replaced []uuid.UUID
	for _, v := range r.changed {
		if len(v.before) > 0 {
			replaced = append(replaced, v.origin)
		}
		for _, entries := range []map[uuid.UUID]entry{v.before, v.after} {
			for id, e := range entries {
				if e.Until > 0 {
					of(id, e.Record).add(v, v.before[id].Value, v.after[id].Value)
				}
			}
		}
	}
	for key := range r.observed {
		of(key.id(), key)
	}
	if len(tallies) == 0 {
		return nil
	}
	if err := r.addOtherRows(ctx, tallies, replaced); err != nil {
		return err
	}
	if err := r.inspectObserved(ctx, tallies); err != nil {
		return err
	}
	for id, t := range tallies {
		r.markDirty(id, t)
	}
	return nil
}

func (t *tally) add(v *visit, before, after mapping.Value) {
	t.before, t.after = t.before.Merge(t.Kind, before), t.after.Merge(t.Kind, after)
	t.resend = t.resend || v.resend && after.Until > 0 && len(t.needs(after)) > 0
	if (before != after || v.resend) && (t.by == nil || v.Lane < t.by.Lane) {
		t.by = v
	}
}

// addOtherRows adds what the unchanged rows yield. Of a record without content, only the latest expiry matters, however many rows have it.
func (r *round) addOtherRows(ctx context.Context, tallies map[uuid.UUID]*tally, replaced []uuid.UUID) error {
	var plain, withContent []uuid.UUID
	for id, t := range tallies {
		if t.Kind == planner.Role || t.Kind.IsName() {
			withContent = append(withContent, id)
		} else {
			plain = append(plain, id)
		}
	}
	const others = ` until, content FROM mapping_ledger WHERE id = r.id AND origin NOT IN (SELECT unnest($3::uuid[])) `
	var id uuid.UUID
	var v mapping.Value
	return r.read(ctx, each(func() {
		t := tallies[id]
		t.before, t.after = t.before.Merge(t.Kind, v), t.after.Merge(t.Kind, v)
	}, &id, &v.Until, &v.Content), `
		SELECT * FROM unnest($1::uuid[]) r (id), LATERAL (SELECT`+others+`ORDER BY until DESC LIMIT 1) l
		UNION ALL SELECT * FROM unnest($2::uuid[]) r (id), LATERAL (SELECT DISTINCT`+others+`) l`, array(plain), array(withContent), array(replaced))
}

func (r *round) markDirty(id uuid.UUID, t *tally) {
	it := &item{ID: id, Record: t.record, Value: t.after, Widen: t.resend}
	it.IsGraded = t.after.Until > 0 && (t.Kind == planner.Role || t.after.Until != planner.Never)
	differs := func(from mapping.Value) {
		narrow, widen := t.direction(from, t.after)
		it.Narrow, it.Widen = it.Narrow || narrow, it.Widen || widen
		if t.isDefinition() && from.Until == 0 && t.after.Until > 0 {
			r.created = append(r.created, id)
		}
	}
	if stored, why, isSuspect := r.suspect(id, t); isSuspect {
		it.cause = why
		it.Deletes = t.after.Until < stored.Until || t.Kind == planner.Role && slices.ContainsFunc(t.roleHalves(stored, t.after), syncing.IsDeletion)
		differs(stored)
	}
	if t.by != nil && (t.before != t.after || t.resend) {
		it.cause, it.Origin = t.by.cause, t.by.origin
		it.isDrift = it.isDrift && !r.isBulk && len(r.large) == 0 // or else the row may have a marker
		differs(t.before)
	}
	if it.Tenant, it.Parent = r.tenantsOf(t.record); it.Narrow || it.Widen {
		it.Rank, r.dirty = rankOf(t.record, t.after), append(r.dirty, it)
	}
}

func (r *round) writeLedger(w *statement) {
	type row struct {
		*visit
		id uuid.UUID
		e  *entry
	}
	var rows []row
	var replaced []*visit
	for _, v := range r.changed {
		if len(v.before) > 0 {
			replaced = append(replaced, v)
		}
		for id, e := range v.after {
			rows = append(rows, row{v, id, &e})
		}
	}
	if len(replaced) > 0 {
		w.add(`DELETE FROM mapping_ledger WHERE ctid = ANY (ARRAY(SELECT l.ctid FROM unnest(?, ?)`+ofRows+`)) AND`+guarded, rowsOf(replaced)...)
	}
	if len(rows) == 0 {
		return
	}
	w.add(`INSERT INTO mapping_ledger (origin, source, key, id, until, content, tenant, holds, record, parent, error, needs)
		SELECT unnest(?), unnest(?), unnest(?), unnest(?), unnest(?), unnest(?), unnest(?), unnest(?),
			nullif(unnest(?), ''), nullif(unnest(?), ''), nullif(unnest(?), ''), nullif(unnest(?), '{}')::uuid[] WHERE`+guarded,
		ids(rows, func(r row) uuid.UUID { return r.origin }),
		texts(rows, func(r row) string { return r.source }),
		texts(rows, func(r row) string { return r.key }),
		ids(rows, func(r row) uuid.UUID { return r.id }),
		numbers(rows, func(r row) int64 { return int64(r.e.Until) }),
		texts(rows, func(r row) string { return r.e.Content }),
		texts(rows, func(r row) string { return r.e.Tenant }),
		flags(rows, func(r row) bool { return r.e.Holds }),
		texts(rows, func(r row) string { return r.e.Record.text() }),
		texts(rows, func(r row) string { return r.e.Parent }),
		texts(rows, func(r row) string { return r.e.Error }),
		texts(rows, func(r row) string { return "{" + strings.Join(r.e.Record.needs(r.e.Value).Strings(), ",") + "}" }))
}
