package relay

import (
	"context"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// An item is a dirty record, with the value that the ledger has for it. Delivering it is idempotent, so what remit stores need not be known.
type item struct {
	ID     uuid.UUID
	Record record
	mapping.Value
	cause
	// Narrow means that remit may allow more than the value does, and Widen that it may differ otherwise.
	Narrow bool
	Widen  bool
	// IsGraded means that both can be true, as for a role or an expiry.
	IsGraded bool
	Deletes  bool
	Origin   uuid.UUID
	Rank     int
	Tenant   string
	Parent   string
	Attempts int
	Error    string

	// narrowing and widening are the two halves of its delivery.
	narrowing, widening *planner.Difference
	// claimed are the changes for a restriction.
	claimed []*changesv1.Change
	// isHeld means that only the first half may be sent.
	isHeld bool
}

// rankOf puts roles and groups before what names them, and their deletions after it.
func rankOf(r record, v mapping.Value) int {
	switch {
	case !r.isDefinition():
		return 1
	case v.Until > 0:
		return 0
	}
	return 2
}

func idsOf(items []*item) column { return ids(items, func(it *item) uuid.UUID { return it.ID }) }

// queued selects the columns that say where items stand in the queue, from the arguments of queuedArgs.
const queued = `SELECT unnest(?) AS id, unnest(?) AS lane, unnest(?) AS narrow, unnest(?) AS widen, unnest(?) AS tenant`

func queuedArgs(items []*item, more ...any) []any {
	return append([]any{
		idsOf(items), numbers(items, func(it *item) int64 { return int64(it.Lane) }), flags(items, func(it *item) bool { return it.Narrow }),
		flags(items, func(it *item) bool { return it.Widen }), texts(items, func(it *item) string { return it.Tenant }),
	}, more...)
}

func (r *round) writeDirty(w *statement) {
	if all := r.dirty; len(all) > 0 {
		w.add(`INSERT INTO mapping_dirty AS d (id, lane, narrow, widen, tenant, origin, until, rank, graded, deletes, record, content, author, reason, parent, round)
			`+queued+`, unnest(?), unnest(?), unnest(?), unnest(?), unnest(?), unnest(?), unnest(?), unnest(?), unnest(?), nullif(unnest(?), ''), ? WHERE`+guarded+`
			ON CONFLICT (id) DO UPDATE SET until = excluded.until, content = excluded.content, rank = excluded.rank, deletes = excluded.deletes,
				narrow = excluded.narrow OR excluded.graded AND d.narrow, widen = excluded.widen OR excluded.graded AND d.widen, graded = excluded.graded,
				lane = least(d.lane, excluded.lane), origin = coalesce(excluded.origin, d.origin), tenant = excluded.tenant, parent = excluded.parent,
				author = excluded.author, reason = excluded.reason, attempts = 0, error = NULL, created_at = excluded.created_at
			WHERE excluded.origin IS NOT NULL OR excluded.deletes > d.deletes OR excluded.narrow > d.narrow OR excluded.widen > d.widen`,
			queuedArgs(all,
				ids(all, func(it *item) uuid.UUID { return it.Origin }),
				numbers(all, func(it *item) int64 { return int64(it.Until) }),
				numbers(all, func(it *item) int64 { return int64(it.Rank) }),
				flags(all, func(it *item) bool { return it.IsGraded }),
				flags(all, func(it *item) bool { return it.Deletes }),
				texts(all, func(it *item) string { return it.Record.text() }),
				texts(all, func(it *item) string { return it.Content }),
				texts(all, func(it *item) string { return it.Author }),
				texts(all, func(it *item) string { return it.Reason }),
				texts(all, func(it *item) string { return it.Parent }), r.state.round+1)...)
	}
	// One statement must not change a row twice.
	const notAbove = ` AND id NOT IN (SELECT unnest(?::uuid[])) AND` + guarded
	var marked []uuid.UUID
	if r.state.Load != nil {
		for _, v := range r.visits {
			if len(v.markers) > 0 && !v.resend {
				marked = append(marked, v.origin)
			}
		}
	}
	if len(marked) > 0 { // a row that changes does not wait for the load, which may have dropped its records from the ledger already
		w.add(`UPDATE mapping_dirty SET lane = 0 WHERE lane = 2 AND narrow AND origin = ANY (?::uuid[])`+notAbove, array(marked), idsOf(r.dirty))
	}
	if now := time.Now(); now.After(r.retry) {
		limit := r.budget
		if r.isRejecting { // each rejection takes a call
			limit = minBudget / 4
		}
		r.retry, r.isRejecting = now.Add(tick), false
		w.add(`UPDATE mapping_dirty SET lane = 1 WHERE ctid = ANY (ARRAY(
			SELECT ctid FROM mapping_dirty WHERE lane = 3 AND retry_at <= now() ORDER BY retry_at LIMIT ?))`+notAbove, limit, idsOf(r.dirty))
	}
}

// take reads the next records of each lane, except those of held tenants. Tenants take turns in the bulk lane.
func (r *round) take(ctx context.Context, narrow bool, held holds) (all []*item, err error) {
	limits, after := []int{2 * roundMarkers, r.budget, r.budget}, []string{"", r.nextTenant[narrow], ""}
	if r.state.Load != nil {
		limits[loadLane] = 0
	}
	if r.isBrief {
		limits = limits[:bulkLane]
	}
	var it item
	from, before := held.gaps()
	counts := map[lane]int{}
	err = r.query(ctx, each(func() {
		if all, counts[it.Lane] = append(all, new(it)), counts[it.Lane]+1; it.Lane == bulkLane {
			r.nextTenant[narrow] = successor(it.Tenant)
		}
	}, &it.ID, &it.Record, &it.Until, &it.Content, &it.Lane, &it.Author, &it.Reason, &it.Narrow, &it.Widen, &it.Rank, &it.Tenant, &it.Parent, &it.Attempts), `
		SELECT id, record, until, content, lane, author, reason, narrow, widen, rank, tenant, coalesce(parent, ''), attempts
		FROM unnest($2::int[], $3::text[]) WITH ORDINALITY q (most, start, number), LATERAL (
			SELECT d.* FROM unnest($4::text[], $5::text[]) gap (low, high), LATERAL (
				SELECT * FROM mapping_dirty WHERE narrow = $1 AND lane = number - 1 AND tenant >= low AND tenant >= start AND tenant < high
				ORDER BY tenant, rank LIMIT most) d
			LIMIT most) d`, narrow, limits, after[:len(limits)], from, before)
	if r.isBrief {
		return all, err
	}
	if counts[bulkLane] < limits[bulkLane] {
		if r.nextTenant[narrow] = ""; err == nil && counts[bulkLane] == 0 && after[bulkLane] != "" {
			return r.take(ctx, narrow, held)
		}
	}
	for l := range rejectedLane {
		r.isBulk = r.isBulk || after[l] != "" || counts[l] > 0 && counts[l] == limits[l]
	}
	r.isLoad = r.isLoad || counts[loadLane] > 0
	return all, err
}

// acknowledge records what remit has applied or rejected. If that is lost, the records are delivered again.
func (t *term) acknowledge(ctx context.Context, items []*item) error {
	var done []*item
	left := slices.DeleteFunc(slices.Clone(items), func(it *item) bool { return !it.Narrow && !it.Widen })
	for _, it := range items {
		if t.audit != nil {
			t.audit.touched[it.ID] = true
		}
		if it.Tenant, _ = t.tenantsOf(it.Record); it.Narrow || it.Widen {
			continue
		}
		if done = append(done, it); it.Lane == loadLane {
			t.delivered++
		}
	}
	s, w := t.state, new(statement)
	w.add(`UPDATE mapping_state SET cursor = ?, token = ? WHERE term = ? AND round = ? AND`+lazily, s.cursor, s.token, s.term, s.round)
	if len(done) > 0 {
		w.add(`DELETE FROM mapping_dirty WHERE id = ANY (?::uuid[]) AND`+guarded, idsOf(done))
	}
	if len(left) > 0 {
		w.add(`UPDATE mapping_dirty d SET narrow = n.narrow, widen = n.widen, lane = n.lane, tenant = n.tenant, attempts = n.attempts,
				error = coalesce(nullif(n.error, ''), d.error), retry_at = now() + least(n.attempts - 1, 10) * interval '500 ms'
			FROM (`+queued+`, unnest(?) AS attempts, unnest(?) AS error) n WHERE d.id = n.id AND`+guarded,
			queuedArgs(left, numbers(left, func(it *item) int64 { return int64(it.Attempts) }), texts(left, func(it *item) string { return it.Error }))...)
	}
	t.OnDelivered(len(done))
	return t.write(ctx, w)
}
