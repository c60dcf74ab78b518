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
// Records are never picked during a commit, and always on the basis of the latest one. So the holds are those that a delivery at the end of
// the previous round would have had.

// postponeBulk follows a round's commit.
func (t *term) postponeBulk(round *schedule.Round, latest *pickBasis) {
	if round.HasMore() && slices.ContainsFunc(latest.outcome.Dirty, isBulk) {
		round.PostponeBulk()
		t.postponed = latest
	} else if t.postponed != nil { // a brief round has come between
		t.postponed = latest
	}
}

// planPostponedDuring evaluates a round. It returns the transfer that an earlier one has postponed, unless none is due.
//
// The plan precedes the round's other steps. Those can release a withheld record, of which the transfer has the earlier value.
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
	if earlier.hasAny(dirty) { // after the commit, its acknowledgement would delete the newer change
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
