package relay

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/google/uuid"
)

const (
	// A transaction with up to smallMarkers is taken whole, as is a lookup that affects so many rows.
	smallMarkers = 250
	// roundMarkers bounds those of all small transactions in a round.
	roundMarkers = 3000
	// largeAtOnce is how many large transactions share a round's budget.
	largeAtOnce = 4
	// resendQueue is the transaction ID of the markers that a new role or group causes. Those of sources are below it.
	resendQueue = -1
)

// A marker says that a row, or the rows that look up a value, must be evaluated again.
type marker struct {
	XID     int64
	ID      int64
	Source  string
	Lookup  string
	Key     string
	Resend  bool
	Revokes bool
	// Probe is the ledger's ID of the value. Queue is where the marker moves to.
	Probe uuid.UUID
	Queue int64
	cause
	// expands means that each row that has looked up the value gets a marker of its own.
	expands bool
}

func (r *round) readMarkers(ctx context.Context, with, transactions string, perTransaction int, args ...any) (all []*marker, err error) {
	var m marker
	err = r.read(ctx, each(func() { all = append(all, new(m)) }, &m.XID, &m.ID, &m.Source, &m.Lookup, &m.Key, &m.Resend, &m.Revokes, &m.Author, &m.Reason), with+`
		SELECT m.xid, id, source, lookup, key, resend, revokes, coalesce(author, ''), coalesce(reason, '')
		FROM (`+transactions+`) t (xid), LATERAL (SELECT * FROM mapping_markers WHERE xid = t.xid ORDER BY xid, id LIMIT $1) m LIMIT $2`,
		append([]any{perTransaction, roundMarkers}, args...)...)
	return all, err
}

func (t *term) smallOpen() []int64 {
	return slices.DeleteFunc(slices.Clone(t.state.Open), func(xid int64) bool { return slices.Contains(t.large, xid) })
}

func (t *term) hasMarkers(ctx context.Context) (found bool, err error) {
	// Naming only finished transactions avoids reading the markers of a large one that is still running.
	err = t.query(ctx, into(&found), `
		SELECT (SELECT xid FROM mapping_markers WHERE xid >= $1 ORDER BY xid, id LIMIT 1) IS NOT NULL
			OR EXISTS (SELECT FROM unnest($2::bigint[]) xid WHERE pg_visible_in_snapshot(xid::text::xid8, pg_current_snapshot()))`,
		t.state.Floor, t.smallOpen())
	return found, err
}

// takeSmall takes the small transactions of the snapshot whole, and notes the large ones.
func (r *round) takeSmall(ctx context.Context) error {
	err := r.read(ctx, into(&r.nextXID, &r.running, &r.now), `
		SELECT pg_snapshot_xmax(s)::text::bigint, ARRAY(SELECT pg_snapshot_xip(s)::text::bigint), (extract(epoch FROM now()) * 1000)::bigint
		FROM pg_current_snapshot() s`)
	if err != nil {
		return err
	}
	s := r.state
	finished := slices.DeleteFunc(r.smallOpen(), func(xid int64) bool { return slices.Contains(r.running, xid) })
	all, err := r.readMarkers(ctx, `
		WITH RECURSIVE later (xid) AS (
			SELECT $4::bigint - 1
			UNION ALL SELECT m.xid FROM later, LATERAL (SELECT xid FROM mapping_markers WHERE xid > later.xid AND xid < $5 ORDER BY xid, id LIMIT 1) m)`,
		`SELECT unnest($3::bigint[]) UNION ALL SELECT xid FROM later WHERE xid >= $4`, smallMarkers+1, finished, s.Floor, r.nextXID)
	unread := r.nextXID
	if len(all) == roundMarkers { // the last transaction may be incomplete
		unread, r.isBulk = all[len(all)-1].XID, true
	}
	byTransaction := map[int64][]*marker{}
	for _, m := range all {
		byTransaction[m.XID] = append(byTransaction[m.XID], m)
	}
	delete(byTransaction, unread)
	for _, xid := range slices.Sorted(maps.Keys(byTransaction)) {
		if len(byTransaction[xid]) > smallMarkers {
			r.queue(xid)
		} else {
			r.markers = append(r.markers, byTransaction[xid]...)
		}
	}
	s.Floor = max(s.Floor, unread)
	s.Open = slices.DeleteFunc(finished, func(xid int64) bool { return xid < unread })
	return err
}

// queue notes that a transaction has markers for later rounds.
func (t *term) queue(xid int64) {
	if !slices.Contains(t.large, xid) {
		t.large = append(t.large, xid)
	}
}

// takeLarge takes a part of some large transactions.
func (r *round) takeLarge(ctx context.Context) error {
	next := slices.Clone(r.large)
	for _, s := range r.sources {
		next = slices.DeleteFunc(next, func(xid int64) bool { return xid == s.queue && s.isSuspended() })
	}
	if next = next[:min(len(next), largeAtOnce)]; len(next) == 0 {
		return nil
	}
	share, counts := min(r.budget, roundMarkers)/len(next), map[int64]int{}
	all, err := r.readMarkers(ctx, "", `SELECT unnest($3::bigint[])`, share, next)
	r.large = slices.DeleteFunc(r.large, func(xid int64) bool { return slices.Contains(next, xid) })
	for _, m := range all {
		m.Lane = bulkLane
		if counts[m.XID]++; counts[m.XID] == share {
			r.queue(m.XID)
		}
	}
	r.markers, r.isBulk = append(r.markers, all...), true
	return err
}

// followMarkers finds the rows that the markers stand for.
func (r *round) followMarkers(ctx context.Context) error {
	slices.SortFunc(r.markers, func(a, b *marker) int { return cmp.Compare(a.ID, b.ID) }) // the latest change of a row names its author
	var lookups []*marker
	var probes []uuid.UUID
	for _, m := range r.markers {
		switch s := r.sources[m.Source]; {
		case m.Key == "":
			if s != nil {
				r.rescan(m.Source, bulkLane, m.Revokes)
			}
		case m.Lookup == "":
			r.visit(m.Source, m.Key, m.cause).mark(m)
		default:
			m.Probe = probeID(m.Source, m.Lookup, m.Key)
			lookups, probes = append(lookups, m), append(probes, m.Probe)
		}
	}
	if len(lookups) == 0 {
		return nil
	}
	var n, total int
	var key string
	keys := make([][]string, len(lookups))
	err := r.read(ctx, each(func() { keys[n], total = append(keys[n], key), total+1 }, &n, &key), `
		SELECT n - 1, key FROM unnest($1::uuid[]) WITH ORDINALITY p (id, n), LATERAL (SELECT key FROM mapping_ledger WHERE id = p.id LIMIT $2) l LIMIT $3`,
		array(probes), smallMarkers+1, roundMarkers)
	for i, m := range lookups {
		if len(keys[i]) > smallMarkers || total == roundMarkers && i >= n {
			m.Queue, m.expands, r.isBulk = m.XID, true, true
			continue
		}
		for _, key := range keys[i] {
			r.visit(m.Source, key, m.cause).mark(m)
		}
	}
	return err
}

// settleMarkers notes which transactions still have markers after this round.
func (r *round) settleMarkers() {
	for _, m := range r.markers {
		if m.Queue != 0 {
			r.queue(m.Queue)
		}
	}
	if len(r.created) > 0 {
		r.queue(resendQueue)
		r.isBulk = true
	}
	s := r.state
	r.hasBacklog = len(s.Open)+len(r.large) > 0 || s.Floor < r.nextXID
	s.Open = slices.DeleteFunc(slices.Concat(s.Open, r.running, r.large), func(xid int64) bool { return xid >= s.Floor })
	slices.Sort(s.Open)
	s.Open = slices.Compact(s.Open)
}

func (r *round) writeMarkers(w *statement) {
	var done, moved, expanded []*marker
	for _, m := range r.markers {
		switch {
		case m.expands:
			done, expanded = append(done, m), append(expanded, m)
		case m.Queue != 0:
			moved = append(moved, m)
		default:
			done = append(done, m)
		}
	}
	const named = ` unnest(?, ?, ?, ?) n (xid, id, queue, probe) `
	name := func(all []*marker) []any {
		return []any{
			numbers(all, func(m *marker) int64 { return m.XID }), numbers(all, func(m *marker) int64 { return m.ID }),
			numbers(all, func(m *marker) int64 { return m.Queue }), ids(all, func(m *marker) uuid.UUID { return m.Probe }),
		}
	}
	const matches = ` WHERE m.xid = n.xid AND m.id = n.id AND` + guarded
	if len(done) > 0 {
		w.add(`DELETE FROM mapping_markers WHERE ctid = ANY (ARRAY(
			SELECT (SELECT ctid FROM mapping_markers m WHERE m.xid = n.xid AND m.id = n.id) FROM`+named+`)) AND`+guarded, name(done)...)
	}
	if len(moved) > 0 {
		w.add(`UPDATE mapping_markers m SET xid = n.queue FROM`+named+matches, name(moved)...)
	}
	if len(expanded) > 0 {
		w.add(`INSERT INTO mapping_markers (xid, created_at, revokes, source, key, tenant, author, reason)
			SELECT n.queue, m.created_at, m.revokes, l.source, l.key, coalesce(nullif(m.tenant, ''), l.tenant), m.author, m.reason
			FROM`+named+`, mapping_markers m, LATERAL (SELECT * FROM mapping_ledger WHERE id = n.probe OFFSET 0) l`+matches, name(expanded)...)
	}
	// remit deletes the grants and members of a role or group with it, so they must be sent again when it returns.
	if len(r.created) > 0 {
		w.add(`INSERT INTO mapping_markers (xid, revokes, resend, source, key, tenant)
			SELECT ?, false, true, source, key, tenant FROM unnest(?::uuid[]) n (id),
				LATERAL (SELECT * FROM mapping_ledger WHERE needs @> ARRAY[n.id] OFFSET 0) l WHERE`+guarded, resendQueue, array(r.created))
	}
}
