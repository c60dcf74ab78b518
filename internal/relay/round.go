package relay

import (
	"context"
	"time"

	"github.com/google/uuid"

	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay/fencing"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/schedule"
	"github.com/remit-io/remit/internal/relay/store"
)

// maxIdle is how long the cursor stands still. An older physical copy of the database is therefore behind it.
const maxIdle = 30 * time.Second

// triggerInterval is the pause between two searches for partitions that lack a trigger. A new partition also begins a term, and so a search.
const triggerInterval = time.Minute

// urgentTriggerInterval replaces it while a trigger misses the changes of a virtual column.
const urgentTriggerInterval = time.Second

// step runs a round, if one is due.
func (t *term) step(ctx context.Context) error {
	hasMarkers, err := t.config.Database.AwaitMarkers(ctx, t.backlog, t.config.PollInterval, t.pacer.DueAt(t.progress.IsRepairing()))
	if err != nil {
		return err
	}
	now := time.Now()
	round := t.pacer.Next(now, schedule.Demand{HasMarkers: hasMarkers, IsRepairing: t.progress.IsRepairing()})
	if round == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, store.QueryTimeout)
	defer cancel()
	if err := t.runRound(ctx, round); err != nil {
		return err
	}
	if err := t.reportProgress(ctx); err != nil {
		return err
	}
	if t.mapping.Previous() != nil && !t.progress.IsDeploying() { // the next term has only the new version
		return fencing.ErrStale
	}
	t.pacer.Finish(round, time.Now(), t.progress.IsRepairing())
	if round.Kind == schedule.Brief {
		return nil
	}
	t.log.loadProgress(round)
	if t.writer.OwesSummary() && !round.HasMore() {
		if err := t.writer.Acknowledge(ctx, t.sender.Cursor(), nil, nil, false); err != nil {
			return err
		}
	}
	if err := t.updateTriggers(ctx, now); err != nil {
		return err
	}
	return t.checkCursor(ctx, now)
}

// runRound evaluates some rows in one snapshot, commits the ledger with the dirty records, and only then delivers some of these. Meanwhile,
// it delivers what an earlier round has postponed: see pipeline.go.
func (t *term) runRound(ctx context.Context, round *schedule.Round) error {
	if err := t.release(ctx, round); err != nil {
		return err
	}
	if err := t.deliverBeforeAudit(ctx, round); err != nil {
		return err
	}
	observed, err := t.observe(ctx, round)
	if err != nil {
		return err
	}
	var e *evaluation
	var seen view
	earlier, err := t.planPostponedDuring(ctx, round, func() error {
		return t.config.Database.InSnapshot(ctx, func(snapshot *store.Snapshot) error {
			seen = view{visibility: snapshot.Visibility, now: snapshot.Now}
			e = newEvaluation(t, round, snapshot)
			return e.run(ctx, t.withholding.WithUnchecked(observed, round.Budget))
		})
	})
	if err != nil {
		return err
	}
	if err := t.auditor.addFindings(ctx, observed, e.tallies, seen.now); err != nil {
		return err
	}
	if err := t.ruleOutRestore(ctx, observed, e.tallies); err != nil {
		return err
	}
	if err := t.auditor.finishIfDone(ctx); err != nil {
		return err
	}
	released := t.releaseWithheld(round, e.tallies, seen)
	outcome := e.finish()
	outcome.Released = released
	t.auditor.noteDirty(outcome.Dirty)
	round.NoteYield(e.yield(outcome))
	var isIdle bool
	err = t.deliverDuring(ctx, round, earlier, outcome.Dirty, func() (err error) {
		isIdle, err = t.commit(ctx, outcome, seen)
		return err
	})
	if err != nil {
		return err
	}
	latest := newPickBasis(t, round, seen, outcome)
	t.postponeBulk(round, latest)
	if isIdle {
		return nil
	}
	return t.deliver(ctx, round, latest)
}

// deliver picks and sends records on the basis of the latest commit.
func (t *term) deliver(ctx context.Context, round *schedule.Round, latest *pickBasis) error {
	chosen, err := t.deliverer.picker.pick(ctx, round, latest)
	if err != nil {
		return err
	}
	own, err := t.deliverer.plan(ctx, chosen)
	if err != nil {
		return err
	}
	t.deliverer.start(ctx, own)
	return t.complete(ctx, round, own)
}

// complete sends the rest of a started transfer, and acknowledges its records.
func (t *term) complete(ctx context.Context, round *schedule.Round, started *transfer) error {
	err := t.deliverer.finish(ctx, round, started)
	if err != nil || len(started.records) == 0 {
		return err
	}
	t.noteDelivered(round, started.records)
	return t.acknowledge(ctx, round, started.records)
}

// observe returns the next page of an audit.
func (t *term) observe(ctx context.Context, round *schedule.Round) (ledger.Observed, error) {
	if err := t.registrar.follow(ctx, round); err != nil {
		return nil, err
	}
	t.progress.StartRepairIfDue(round, t.sources, t.config.RepairInterval)
	t.auditor.requestIfDue(round)
	return t.auditor.nextPage(ctx, round, t.progress.AuditPriority(round, t.sources))
}

// ruleOutRestore ends the term if what looks like drift comes from a restore, which an audit can read before a delivery notices it.
func (t *term) ruleOutRestore(ctx context.Context, observed ledger.Observed, tallies ledger.Tallies) error {
	for id := range observed {
		if tally := tallies[id]; tally != nil && tally.Finding != nil && tally.Finding.Cause.IsDrift {
			return t.sender.Verify(ctx)
		}
	}
	return nil
}

// A view is what a round still needs of its snapshot once that is closed.
type view struct {
	visibility schedule.Visibility
	now        planner.Expiry
}

func (v view) time() time.Time { return time.UnixMilli(int64(v.now)).UTC() }

func (t *term) releaseWithheld(round *schedule.Round, tallies ledger.Tallies, seen view) []uuid.UUID {
	hasCaughtUp := !t.backlog.MayHaveMarkersIn(seen.visibility) && !t.progress.IsScanning()
	released := t.withholding.Release(tallies, hasCaughtUp)
	if hasCaughtUp && t.withholding.HasUnchecked() {
		round.NoteMore()
	}
	return released
}

// commit writes nothing if the round has found nothing. isIdle then means that nothing is left to deliver either.
func (t *term) commit(ctx context.Context, outcome *store.Outcome, seen view) (isIdle bool, err error) {
	now := time.Now()
	outcome.Since = t.progress.EvaluatedUntil
	outcome.Progress = t.progress
	outcome.Retries = t.pacer.Tick(now)
	t.progress.Floor = t.backlog.Floor()
	t.progress.Open = t.backlog.Open()
	t.progress.UpdateHeldSince(now)
	t.watermark.Advance(t.progress, t.backlog, seen.visibility, seen.time())

	mustWrite := !outcome.IsEmpty() || t.checkpoint.IsDue(t.progress, now)
	if !mustWrite {
		left, err := t.writer.Verify(ctx)
		if err != nil {
			return false, err
		}
		isIdle = !left.HasDirty
		mustWrite = left.HasRetries && outcome.Retries > 0
	}
	if mustWrite {
		if err := t.writer.Commit(ctx, outcome); err != nil {
			return false, err
		}
		t.memory.journal.NoteRound(t.writer.Round(), t.writer.Term(), now)
		t.checkpoint.NoteStored(t.progress, now)
	}
	t.memory.evaluatedUntil = t.progress.EvaluatedUntil
	t.log.badRows(outcome.Changed)
	drift := t.log.drift(outcome.Dirty)
	t.config.OnDrift(drift)
	return isIdle, nil
}

// updateTriggers ends the term if it has changed one, so that the next baseline has that.
func (t *term) updateTriggers(ctx context.Context, now time.Time) error {
	if now.Before(t.triggersDueAt) {
		return nil
	}
	t.triggersDueAt = now.Add(triggerInterval)
	if t.hasUnwatchedColumns {
		t.triggersDueAt = now.Add(urgentTriggerInterval)
	}
	hasChanged, err := t.config.Database.UpdateTriggers(ctx)
	if hasChanged {
		return fencing.ErrStale
	}
	return err
}

// acknowledge deletes the settled dirty records, and stores what is pending of the others.
func (t *term) acknowledge(ctx context.Context, round *schedule.Round, records []*ledger.Dirty) error {
	var settled, remaining []*ledger.Dirty
	for _, d := range records {
		if d.Pending.IsZero() {
			settled = append(settled, d)
			continue
		}
		d.Tenant, _ = ledger.TenantsOf(t.mapping, d.Record) // it may have become dirty under a mapping with other tenants
		remaining = append(remaining, d)
	}
	t.auditor.noteDelivered(records) // also those that remain, of which one half may have been sent
	t.log.countLoaded(settled)
	t.config.OnDelivered(len(settled))
	hasMore := round.HasMore() || round.Kind == schedule.Brief && t.pacer.IsBusy()
	definitions, others := ledger.SplitDefinitions(settled)
	mayRetry := !t.progress.IsDeploying() // see retryRejected in package store
	if len(definitions) == 0 || !mayRetry {
		return t.writer.Acknowledge(ctx, t.sender.Cursor(), settled, remaining, hasMore)
	}
	// A role or group stays dirty until the records that were rejected without it are pending again, so that requests see no gap.
	if err := t.writer.Acknowledge(ctx, t.sender.Cursor(), others, remaining, true); err != nil {
		return err
	}
	if err := t.retryDependents(ctx, round, definitions); err != nil {
		return err
	}
	return t.writer.Acknowledge(ctx, t.sender.Cursor(), definitions, nil, hasMore)
}

// retryDependents has the next round send the stuck additions that need some delivered roles or groups.
func (t *term) retryDependents(ctx context.Context, round *schedule.Round, definitions []*ledger.Dirty) error {
	stuck, err := t.config.Database.StuckDependents(ctx, definitions)
	if err != nil || len(stuck) == 0 {
		return err
	}
	round.NoteMore()
	return t.writer.RetryStuck(ctx, stuck)
}

// checkCursor lets a relay with nothing to send notice a restore of remit.
func (t *term) checkCursor(ctx context.Context, now time.Time) error {
	switch idle := now.Sub(t.sender.SentAt()); {
	case idle >= maxIdle:
		return t.fence(ctx)
	case idle >= schedule.Tick && !t.pacer.IsBusy():
		return t.sender.Verify(ctx)
	default:
		return nil
	}
}
