package relay

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/internal/relay/delivery"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/schedule"
)

// widenPause follows remit's rejection of new patterns, as when a quota is exhausted. Revocations go on meanwhile.
const widenPause = 2 * time.Second

// release lets a load or a transition write under its new rules, once remit has their patterns.
//
// Both wait while access is withheld. That is tied to records, and new rules could give the same access through other ones.
func (t *term) release(ctx context.Context, round *schedule.Round) error {
	switch {
	case round.Began.Before(t.widenAt):
		return nil
	case t.progress.MustCountDeletions() && !t.withholding.HasUnconfirmed():
		return t.releaseLoad(ctx)
	case t.progress.Load != nil:
		return nil
	case t.progress.IsSwitching():
		return t.releaseSteps(ctx)
	case !t.registrar.covers: // remit has rejected them when the term began
		_, err := t.widenOrReport(ctx, nil)
		return err
	default:
		return nil
	}
}

func (t *term) releaseSteps(ctx context.Context) (err error) {
	var problem string
	if t.withholding.HasUnconfirmed() {
		problem = "it waits while access is withheld after a failover: repeat the lost changes in the tables, or run remit sync confirm"
	} else if !t.registrar.covers {
		problem, err = t.widen(ctx, nil)
	}
	t.progress.TransitionProblem = problem
	return err
}

// widen returns a problem if remit rejects the patterns.
func (t *term) widen(ctx context.Context, handMade []ledger.Record) (problem string, err error) {
	err = t.registrar.widen(ctx, handMade)
	if !delivery.IsPermanent(err) {
		return "", err
	}
	t.widenAt = time.Now().Add(widenPause)
	return ledger.StorableMessage("remit rejects the mapping's new patterns: " + status.Convert(err).Message()), nil
}

func (t *term) widenOrReport(ctx context.Context, handMade []ledger.Record) (isWidened bool, _ error) {
	problem, err := t.widen(ctx, handMade)
	if problem != "" {
		t.log.setProblem(schedule.PatternsProblem, problem)
		return false, nil
	}
	t.log.clearProblem(schedule.PatternsProblem)
	return err == nil, err
}

// releaseLoad leaves hand-made records in place unless an operator has confirmed the load. A migration cannot ask, so it does not wait for that.
func (t *term) releaseLoad(ctx context.Context) error {
	load := t.progress.Load
	removals, err := t.sortRemovals(ctx)
	if err != nil {
		return err
	}
	if err := t.dropRemovals(ctx, removals[ledger.Dropped]); err != nil {
		return err
	}
	deletions, err := t.config.Database.CountLoadDeletions(ctx)
	if err != nil {
		return err
	}
	var spared []*ledger.Dirty
	if !load.IsConfirmed() {
		spared = removals[ledger.NeedsConfirmation]
	}
	var handMade []ledger.Record
	for _, d := range spared {
		handMade = append(handMade, d.Record)
	}
	cannotSpare := len(handMade) > 0 && !t.registrar.canList(handMade)
	if cannotSpare {
		load.RequireOperator()
	}
	if load.Exceeds(deletions, t.config.MaxDeletions) || cannotSpare {
		load.AwaitConfirmation(max(deletions, int64(len(handMade))))
		t.config.Logger.Error(loadProblem(load.Deletions))
		return nil
	}
	if isWidened, err := t.widenOrReport(ctx, handMade); !isWidened {
		return err
	}
	t.log.handMade(len(handMade))
	t.progress.Adopted = nil
	if len(handMade) > 0 {
		t.progress.Adopted = load.Adopted
		t.progress.PatternsBeforeLoad = t.progress.FormerPatterns
	}
	t.progress.Load = nil
	if t.registrar.mayNarrow() || t.progress.HandMade > len(handMade) { // a row may yield a listed one now
		t.progress.RequestAudit()
	}
	return t.dropRemovals(ctx, spared)
}

// sortRemovals returns those of a load that are not simply delivered.
func (t *term) sortRemovals(ctx context.Context) (map[ledger.Fate][]*ledger.Dirty, error) {
	var adopted ledger.Adopted
	if string(t.progress.PatternsBeforeLoad) == t.mapping.Patterns().String() {
		adopted = t.progress.Adopted
	}
	all := map[ledger.Fate][]*ledger.Dirty{}
	err := t.config.Database.EachRemoval(ctx, func(d *ledger.Dirty) {
		if fate := t.registrar.record.FateOf(d, t.mapping, adopted, t.progress.Load.FollowsAbandoned); fate != ledger.Delivered {
			all[fate] = append(all[fate], d)
		}
	})
	return all, err
}

func (t *term) dropRemovals(ctx context.Context, removals []*ledger.Dirty) error {
	const page = 10_000
	for some := range slices.Chunk(removals, page) {
		if err := t.writer.Acknowledge(ctx, t.sender.Cursor(), some, nil, true); err != nil {
			return err
		}
	}
	return nil
}
