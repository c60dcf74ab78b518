package relay

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/ledger"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/schedule"
)

// selectRows selects the rows that markers stand for, and the next ones of the scans.
func (e *evaluation) selectRows(ctx context.Context) error {
	if err := e.takeMarkers(ctx); err != nil {
		return err
	}
	if err := e.followMarkers(ctx); err != nil {
		return err
	}
	return e.continueScans(ctx)
}

func (e *evaluation) selectRow(source, key string, cause ledger.Cause) *ledger.Row {
	id := ledger.RowID(source, key)
	row := e.rows[id]
	if row == nil {
		row = &ledger.Row{ID: id, Source: source, Key: key, Cause: cause}
		e.rows[id] = row
	}
	return row
}

func (e *evaluation) selectMarked(m *schedule.Marker, key string) {
	row := e.selectRow(m.Source, key, m.Cause)
	m.ApplyTo(row)
	e.markersOf[row] = append(e.markersOf[row], m)
}

// takeMarkers takes the small transactions whole, and a share of the large ones.
func (e *evaluation) takeMarkers(ctx context.Context) error {
	markers, err := e.snapshot.NewMarkers(ctx, e.backlog)
	if err != nil {
		return err
	}
	e.markers = e.backlog.TakeSmall(e.round, e.snapshot.Visibility, markers)
	share := e.backlog.NextShare(e.round, e.sources.SuspendedQueues(e.round.Began))
	if len(share.XIDs) == 0 {
		return nil
	}
	markers, err = e.snapshot.MarkersOf(ctx, share)
	if err != nil {
		return err
	}
	e.backlog.TakeShare(share, markers)
	e.markers = append(e.markers, markers...)
	e.round.NoteMore()
	if !e.format.TracksUsers() {
		return nil
	}
	markers, err = e.snapshot.LaterMarkersOfSameUsers(ctx, markers)
	e.markers = append(e.markers, markers...)
	return err
}

func (e *evaluation) followMarkers(ctx context.Context) error {
	slices.SortFunc(e.markers, func(a, b *schedule.Marker) int { return cmp.Compare(a.ID, b.ID) })
	var lookups []*schedule.Marker
	for _, m := range e.markers {
		switch {
		case m.Key == "":
			if source := e.sources[m.Source]; source != nil {
				e.progress.Rescan(m.Source, ledger.Effect{Revokes: m.MayRevoke, Adds: source.Table.AffectsAccess()})
			}
		case m.Lookup == "":
			e.selectMarked(m, m.Key)
		default:
			lookups = append(lookups, m)
		}
	}
	keysOf, err := e.snapshot.KeysThatLookedUp(ctx, lookups)
	if err != nil {
		return err
	}
	for _, m := range lookups {
		keys, fits := keysOf[m]
		if !fits { // its transaction becomes a large one
			e.backlog.Postpone(m, m.XID)
			e.round.NoteMore()
		}
		for _, key := range keys {
			e.selectMarked(m, key)
		}
	}
	return nil
}

// continueScans shares the round's budget among the scans, in their order.
func (e *evaluation) continueScans(ctx context.Context) (err error) {
	budget := e.round.Budget
	for _, name := range e.progress.ScanOrder(e.round, e.sources) {
		budget, err = e.continueScan(ctx, name, min(budget, e.sources.Page(name)))
		if err != nil || budget == 0 {
			return err
		}
	}
	return nil
}

// continueScan selects the next rows of a source, and returns what is left of the budget.
func (e *evaluation) continueScan(ctx context.Context, name string, budget int) (int, error) {
	scan := e.progress.Scans[name]
	cause := scan.Cause(name)
	reader := e.sources[name] // nil if the mapping no longer has it
	if reader != nil {
		reader = reader.ReaderFor(scan, e.round.Began)
	}
	if !scan.IsSweep {
		e.round.NoteMore()
	}
	if scan.Lane == ledger.LoadLane {
		e.round.NoteLoad()
	}
	for scan != nil && scan.Lane == cause.Lane && budget > 0 { // the repetition of a load's scan has another cause
		began := time.Now()
		keys, err := e.nextKeys(ctx, name, reader, scan, budget)
		if err != nil {
			return budget, e.suspendOrFail(reader, err, time.Since(began))
		}
		for _, key := range keys {
			e.selectRow(name, key, cause)
		}
		if e.progress.Load != nil && !scan.InLedger {
			e.progress.Load.Rows += int64(len(keys))
		}
		scan = scan.After(name, keys, budget)
		budget -= len(keys)
	}
	e.nextScans[name] = scan
	return budget, nil
}

func (e *evaluation) nextKeys(ctx context.Context, name string, source *schedule.Source, scan *schedule.Scan, limit int) ([]string, error) {
	if scan.InLedger {
		return e.snapshot.LedgerKeys(ctx, name, scan.AfterRow, limit)
	}
	if source == nil {
		return nil, nil
	}
	return e.snapshot.TableKeys(ctx, source.Bound, scan.AfterKey, limit)
}
