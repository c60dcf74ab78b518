package relay

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/schedule"
	"github.com/remit-io/remit/internal/relay/store"
)

// An evaluation is the part of a round that runs in its snapshot. It selects rows, evaluates them, and compares them with the ledger.
type evaluation struct {
	round    *schedule.Round
	snapshot *store.Snapshot
	mapping  *mapping.Mapping
	progress *schedule.Progress
	backlog  *schedule.Backlog
	sources  schedule.Sources
	log      *reporter

	// markers are those that it has taken.
	markers []*schedule.Marker
	share   schedule.Share
	// hadResends means that rows may have been marked for a returned role or group when the round began.
	hadResends bool
	// rows are the selected ones, by ID. markersOf has the markers that stand for each, and results has what those that exist yield.
	rows      map[uuid.UUID]*ledger.Row
	markersOf map[*ledger.Row][]*schedule.Marker
	results   map[*ledger.Row]*mapping.Row
	// oldResults are those of the old rules in a deployment. nextFrontier follows its selected steps, which are those of stepRows.
	oldResults   map[*ledger.Row]ledger.Result
	stepRows     []*ledger.Row
	nextFrontier ledger.Frontier
	// nextScans are where the scans continue, by source, if their selected rows can all be evaluated.
	nextScans map[string]*schedule.Scan
	// omittedLabels are the sources of which it has evaluated rows without their labels.
	omittedLabels []string
	// lostRows are the sources with a marker whose key has become invalid, as when an enum's label is renamed. Only a scan finds its row.
	lostRows []*schedule.Source
	// changed are the rows that differ from the ledger. tallies has their records, and those that the audit has observed.
	changed []*ledger.Row
	tallies ledger.Tallies
}

func newEvaluation(t *term, round *schedule.Round, snapshot *store.Snapshot) *evaluation {
	return &evaluation{
		round:      round,
		snapshot:   snapshot,
		mapping:    t.mapping,
		progress:   t.progress,
		backlog:    t.backlog,
		sources:    t.sources,
		log:        t.log,
		hadResends: t.backlog.MayHaveResends(),
		rows:       map[uuid.UUID]*ledger.Row{},
		markersOf:  map[*ledger.Row][]*schedule.Marker{},
		results:    map[*ledger.Row]*mapping.Row{},
		oldResults: map[*ledger.Row]ledger.Result{},
		nextScans:  map[string]*schedule.Scan{},
	}
}

// run sets changed and tallies. It also advances the backlog and the scans, so the round must commit its outcome or end the term.
func (e *evaluation) run(ctx context.Context, observed ledger.Observed) (err error) {
	if err := e.selectRows(ctx); err != nil {
		return err
	}
	if err := e.evaluateRows(ctx); err != nil {
		return err
	}
	e.progress.AdvanceScans(e.nextScans)
	e.advanceFrontier()
	e.noteEvaluated()
	for _, name := range e.omittedLabels {
		e.progress.RescanForLabels(name)
	}
	for _, source := range e.lostRows {
		e.progress.Rescan(source.Table.Name, ledger.Effect{Revokes: source.Bound.Restricts(), Adds: source.Table.AffectsAccess()})
	}
	e.changed, err = e.changedRows(ctx)
	if err != nil {
		return err
	}
	e.tallies = ledger.NewTallies(e.changed, observed)
	return e.snapshot.AddUnchanged(ctx, e.tallies, e.changed)
}

// finish returns what to commit, once the tallies have the audit's findings.
func (e *evaluation) finish() *store.Outcome {
	definitions := e.tallies.NewDefinitions()
	if e.hadResends || len(definitions) > 0 {
		e.tallies.ResendTakenOver()
	}
	outcome := &store.Outcome{
		Markers:        e.markers,
		Changed:        e.changed,
		Dirty:          e.tallies.Dirty(e.mapping),
		NewDefinitions: definitions,
		UrgentRows:     e.urgentRows(),
	}
	affectsAccess := func(d *ledger.Dirty) bool { return isBulk(d) && d.Tenant != ledger.NoAccessEffect }
	if !slices.ContainsFunc(outcome.Dirty, affectsAccess) {
		e.backlog.SkipAhead(e.share)
	}
	if len(outcome.NewDefinitions) > 0 {
		e.backlog.Queue(schedule.ResendQueue)
		e.round.NoteMore()
	}
	return outcome
}

func (e *evaluation) yield(outcome *store.Outcome) schedule.Yield {
	hasBulkMarkers := slices.ContainsFunc(e.markers, func(m *schedule.Marker) bool { return m.Cause.Lane == ledger.BulkLane })
	hasBulkWork := hasBulkMarkers || len(e.nextScans) > 0 && e.round.HasMore()
	switch {
	case !hasBulkWork || slices.ContainsFunc(outcome.Dirty, isSlowBulk):
		return schedule.ChangedRecords
	case slices.ContainsFunc(outcome.Dirty, isBulk) || len(e.nextScans) > 0 && e.progress.HasUntrackedRevocations():
		return schedule.OnlyRevocations
	case len(e.nextScans) == 0 && len(e.rows) < len(e.markers)/10:
		return schedule.OnlyMarkers
	default:
		return schedule.OnlyRows
	}
}

func (e *evaluation) evaluateRows(ctx context.Context) error {
	bySource := map[string][]*ledger.Row{}
	for name := range e.nextScans { // a scan ends only if its source is readable, even if that is empty
		bySource[name] = nil
	}
	for _, row := range e.rows {
		bySource[row.Source] = append(bySource[row.Source], row)
	}
	for name, rows := range bySource {
		source := e.sources[name]
		if source == nil { // the mapping no longer has it, so its rows yield nothing
			continue
		}
		if err := e.evaluateSource(ctx, source, rows); err != nil {
			return err
		}
	}
	return nil
}

// evaluateSource postpones the rows that it cannot evaluate.
func (e *evaluation) evaluateSource(ctx context.Context, source *schedule.Source, rows []*ledger.Row) error {
	name := source.Table.Name
	evaluated, err := e.evaluateFirst(ctx, source, rows)
	if err != nil {
		return err
	}
	scan := e.progress.Scans[name]
	if !e.isSuspended(source) {
		e.log.clearProblem(name)
	} else if scan.MayOmitLabels() || slices.ContainsFunc(rows, e.isMarked) {
		evaluated, err = e.evaluateFirst(ctx, source.WithoutLabels, rows)
		if evaluated > 0 {
			e.omittedLabels = append(e.omittedLabels, name)
		}
	}
	if evaluated > 0 {
		source.NoteEvaluated(evaluated, len(rows))
	}
	if evaluated < len(rows) || e.isSuspended(source.ReaderFor(scan, e.round.Began)) {
		delete(e.nextScans, name)
	}
	e.postpone(rows[evaluated:], source.Queue)
	return err
}

// evaluateFirst evaluates the first of some rows, and returns how many.
func (e *evaluation) evaluateFirst(ctx context.Context, source *schedule.Source, rows []*ledger.Row) (int, error) {
	if e.isSuspended(source) {
		return 0, nil
	}
	keys := make([]string, len(rows))
	for i, row := range rows {
		keys[i] = row.Key
	}
	began := time.Now()
	results, evaluated, err := e.snapshot.Evaluate(ctx, source.Bound, keys)
	if err == nil {
		evaluated, err = e.evaluateOld(ctx, source, rows[:evaluated], keys[:evaluated])
	}
	if err != nil {
		return 0, e.suspendOrFail(source, err, time.Since(began))
	}
	source.NoteSuccess()
	if evaluated < len(rows) {
		e.round.NoteMore()
	}
	for _, row := range rows[:evaluated] {
		result, isListed := results[row.Key]
		e.results[row] = result
		if isListed && result == nil && e.isMarked(row) {
			e.lostRows = append(e.lostRows, source)
		}
	}
	return evaluated, nil
}

// isMarked is false for a row that only a scan has selected.
func (e *evaluation) isMarked(row *ledger.Row) bool { return len(e.markersOf[row]) > 0 }

// isSuspended uses the start of the round, so that a suspension never ends within it.
func (e *evaluation) isSuspended(source *schedule.Source) bool {
	return source.IsSuspended(e.round.Began)
}

// suspendOrFail lets the round continue without a source that is locked or broken. It returns any other error.
func (e *evaluation) suspendOrFail(source *schedule.Source, err error, took time.Duration) error {
	failure, isOfSource := errors.AsType[*store.SourceError](err)
	if !isOfSource {
		return err
	}
	source.Suspend(time.Now(), took)
	if !failure.IsLocked() { // a long lock shows as lag
		source.NoteFailure()
		e.log.sourceFailed(source.Table.Name, failure)
	}
	return nil
}

// postpone leaves some rows to a later round.
func (e *evaluation) postpone(rows []*ledger.Row, queue int64) {
	for _, row := range rows {
		delete(e.rows, row.ID)
		for _, m := range e.markersOf[row] {
			e.backlog.Postpone(m, queue)
		}
	}
}

// changedRows returns the rows that yield something else than the ledger says.
func (e *evaluation) changedRows(ctx context.Context) (changed []*ledger.Row, err error) {
	if err := e.snapshot.ReadEntries(ctx, e.rows); err != nil {
		return nil, err
	}
	mayHaveOtherCause := e.round.HasMore() || e.backlog.MayHaveMarkersIn(e.snapshot.Visibility)
	for _, row := range e.rows {
		if change, isChanging := e.mapping.ChangeOf(row.Source); isChanging {
			e.setVersions(row, change)
		} else if result := e.results[row]; result != nil {
			row.SetResult(e.mapping, result, e.sources[row.Source].HasTenant())
		}
		if mayHaveOtherCause { // a sweep can reach a row before its marker does
			row.Cause.IsDrift = false
		}
		if row.HasChanged() {
			changed = append(changed, row)
		}
	}
	return changed, nil
}

// urgentRows returns the rows that the application has changed during a load. If the load has read such a row first, its revocations are
// waiting in the load lane, and must leave it.
func (e *evaluation) urgentRows() (ids []uuid.UUID) {
	if e.progress.Load == nil {
		return nil
	}
	for id, row := range e.rows {
		if e.isMarked(row) && !row.Resend {
			ids = append(ids, id)
		}
	}
	return ids
}
