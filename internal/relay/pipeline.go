package relay

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/schedule"
)

// During a bulk change, rounds overlap. After its commit, a round delivers only the small lane. The next one with bulk work picks the other
// records while it evaluates its own rows, and sends them while it commits:
//
//	rows of this round:      evaluate | commit |
//	records of the previous: pick     | send   | acknowledge
//
// Records are never picked during a commit, and always on the basis of the latest one. So a postponed delivery is like a second delivery at
// the end of the previous round.

// postponeBulk follows a round's commit.
func (t *term) postponeBulk(round *schedule.Round, latest *pickBasis) {
	if t.postponed != nil { // an older basis would miss the markers in the snapshot of this brief round
		t.postponed = latest
		return
	}
	dirty := latest.outcome.Dirty
	isDefinition := func(d *ledger.Dirty) bool { return d.Record.IsDefinition() }
	// Small records can need a role or group, and a transition's steps must not be held by what is postponed.
	isNeededNow := slices.ContainsFunc(dirty, isDefinition) || t.progress.IsDeploying()
	if t.mayOverlap && round.HasMore() && slices.ContainsFunc(dirty, isBulk) && !isNeededNow {
		round.PostponeBulk()
		t.postponed = latest
	}
}

// noteDelivered lets rounds overlap once the term has delivered bulk records. Otherwise, the first round of each term would count as
// progress for the lag bound, even if all deliveries failed. A load has its own pace, and any of its rounds can audit.
func (t *term) noteDelivered(round *schedule.Round, records []*ledger.Dirty) {
	if round.DeliversBulk() && slices.ContainsFunc(records, isBulk) {
		t.mayOverlap = !round.HasLoad() && !t.progress.MayHaveUnknownAccess()
	}
}

// deliverBeforeAudit keeps an audit from taking the postponed records for differences.
func (t *term) deliverBeforeAudit(ctx context.Context, round *schedule.Round) error {
	basis := t.postponed
	if basis == nil || round.Kind != schedule.Repair {
		return nil
	}
	t.postponed = nil
	return t.deliver(ctx, round, basis)
}

// planPostponedDuring evaluates a round. It returns the transfer that an earlier one has postponed, unless none is due.
//
// The plan must precede releaseWithheld. That releases a record which this round has deleted, but which the transfer would still add.
func (t *term) planPostponedDuring(ctx context.Context, round *schedule.Round, evaluate func() error) (*transfer, error) {
	if t.postponed == nil || !round.DeliversBulk() {
		return nil, evaluate()
	}
	basis := t.postponed
	t.postponed = nil
	fork := *round
	var chosen *choice
	var steps errgroup.Group
	steps.Go(evaluate)
	steps.Go(func() (err error) {
		chosen, err = t.deliverer.picker.pick(ctx, &fork, basis)
		return err
	})
	if err := steps.Wait(); err != nil {
		return nil, err
	}
	round.Join(&fork)
	return t.deliverer.plan(ctx, chosen)
}

// deliverDuring commits a round that makes some records dirty, and delivers an earlier transfer, which can be nil.
func (t *term) deliverDuring(ctx context.Context, round *schedule.Round, earlier *transfer, dirty []*ledger.Dirty, commit func() error) error {
	if earlier == nil {
		return commit()
	}
	t.deliverer.start(ctx, earlier)
	if earlier.hasAny(dirty) { // it must finish first, or its acknowledgement would delete the newer change
		if err := t.complete(ctx, round, earlier); err != nil {
			return err
		}
		return commit()
	}
	if err := commit(); err != nil {
		earlier.first.done.Wait() // no call outlives its term
		return err
	}
	return t.complete(ctx, round, earlier)
}
