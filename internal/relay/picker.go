package relay

import (
	"context"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/relay/delivery"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/schedule"
	"github.com/remit-io/remit/internal/relay/store"
)

// These pace the search for older additions in held tenants.
const (
	searchPause   = schedule.Tick / 2
	minSearchPage = 100
)

// A picker chooses the dirty records that a round sends. delivery/holds.go explains its rules.
type picker struct {
	db       *store.Database
	mapping  *mapping.Mapping
	progress *schedule.Progress
	backlog  *schedule.Backlog

	revocations, additions delivery.Queue
	// heldAfter is where the search for additions in held tenants continues.
	heldAfter string
	// searchAt is when it does. It pauses after it has found none.
	searchAt time.Time
	recent   delivery.RecentAdditions
}

func newPicker(t *term) *picker {
	return &picker{
		db:          t.config.Database,
		mapping:     t.mapping,
		progress:    t.progress,
		backlog:     t.backlog,
		revocations: delivery.Queue{Revokes: true},
	}
}

// pick returns the next revocations, and the next additions that no other revocation holds. A record that is picked for its revocation can
// have a held addition too.
func (p *picker) pick(ctx context.Context, round *schedule.Round, seen view, outcome *store.Outcome) ([]*ledger.Dirty, delivery.Holds, error) {
	var holds delivery.Holds
	records, err := p.takeRevocations(ctx, round)
	if err != nil {
		return nil, holds, err
	}
	if round.Kind == schedule.Brief && !slices.ContainsFunc(outcome.Dirty, isAddition) && !slices.ContainsFunc(records, isAddition) {
		return records, delivery.HoldAll(), nil // earlier additions can wait for the next round, which follows at once
	}
	holds, err = p.findHolds(ctx, seen, records)
	if err != nil {
		return nil, holds, err
	}
	additions, err := p.take(ctx, round, &p.additions, holds)
	if err != nil {
		return nil, holds, err
	}
	records = union(records, additions)

	if holds.HasTenants() && !p.progress.MayHaveUnknownAccess() {
		records, err = p.exemptUsers(ctx, round, seen, outcome, records, &holds)
		if err != nil {
			return nil, holds, err
		}
	}
	if slices.ContainsFunc(outcome.Dirty, isAddition) && slices.ContainsFunc(records, isAddition) {
		later, err := p.db.LaterChanges(ctx, seen.visibility)
		if err != nil {
			return nil, holds, err
		}
		holds.Overtaken = later.Overtaken(outcome.Changed)
		if len(holds.Overtaken) > 0 {
			round.NoteMore()
		}
	}
	p.recent.Update(outcome.Dirty, holds, round.Began)
	return slices.DeleteFunc(records, func(d *ledger.Dirty) bool { return !d.Pending.Revokes && holds.MustWait(d) }), holds, nil
}

func isAddition(d *ledger.Dirty) bool { return d.Pending.Adds }

func isBulk(d *ledger.Dirty) bool { return d.Cause.Lane == ledger.BulkLane }

// isSlowBulk includes restrictions, because each takes a call for its claim.
func isSlowBulk(d *ledger.Dirty) bool {
	return isBulk(d) && (isAddition(d) || d.Record.Kind.IsRestriction())
}

func union(lists ...[]*ledger.Dirty) []*ledger.Dirty {
	seen := map[uuid.UUID]bool{}
	return slices.DeleteFunc(slices.Concat(lists...), func(d *ledger.Dirty) bool {
		isRepeated := seen[d.ID]
		seen[d.ID] = true
		return isRepeated
	})
}

// besides returns those of more that a list of distinct records lacks.
func besides(records, more []*ledger.Dirty) []*ledger.Dirty {
	return union(records, more)[len(records):]
}

// takeRevocations includes the other records of each user in a bulk change, so that they can be swapped atomically.
func (p *picker) takeRevocations(ctx context.Context, round *schedule.Round) ([]*ledger.Dirty, error) {
	revocations, err := p.take(ctx, round, &p.revocations, delivery.Holds{})
	if err != nil {
		return nil, err
	}
	inBulk := ledger.UsersOf(revocations, isBulk)
	others, err := p.db.ReadDirtyOf(ctx, inBulk)
	return union(revocations, others), err
}

// take reads the next records of a queue, except those of held tenants and stuck users.
func (p *picker) take(ctx context.Context, round *schedule.Round, queue *delivery.Queue, holds delivery.Holds) ([]*ledger.Dirty, error) {
	limits := delivery.LimitsFor(round, p.progress.Load != nil)
	if !queue.Revokes {
		limits[ledger.BulkLane] = min(limits[ledger.BulkLane], round.AdditionBudget())
	}
	for {
		records, err := p.db.ReadDirty(ctx, queue, limits, holds)
		if err != nil {
			return nil, err
		}
		if readAgain := queue.Advance(round, limits, records); !readAgain {
			return records, nil
		}
	}
}

// findHolds returns the tenants that may still lack a revocation after those that are about to be sent. If remit then rejects one of
// these, retryLater holds its tenant too.
//
// It runs after the round's commit, which has deleted the evaluated markers and added the dirty records. The snapshot is closed by then, so
// its transaction IDs select the markers that it had.
func (p *picker) findHolds(ctx context.Context, seen view, sending []*ledger.Dirty) (delivery.Holds, error) {
	if p.progress.HasUntrackedRevocations() {
		return delivery.MissingRevocations{Untracked: true}.Holds(), nil
	}
	var markersIn *schedule.Visibility // nil saves the search for markers
	if p.backlog.MayHaveMarkersIn(seen.visibility) {
		markersIn = &seen.visibility
	}
	missing, err := p.db.MissingRevocations(ctx, sending, markersIn)
	if err == nil {
		err = p.db.NarrowToStuckUsers(ctx, sending, &missing)
	}
	if err != nil {
		return delivery.Holds{}, err
	}
	holds, err := p.withLinked(ctx, missing.Holds())
	if err == nil && len(p.progress.Linked) > 0 && !lacksRevocations(p.progress.Linked, holds, sending) {
		p.progress.Linked = nil
	}
	return holds, err
}

// lacksRevocations includes those that are being sent, because remit can reject them.
func lacksRevocations(linked ledger.Linked, holds delivery.Holds, sending []*ledger.Dirty) bool {
	isStuck := func(user ledger.UserInTenant) bool { return user.Tenant == ledger.AnyTenant || linked.Has(user.Tenant) }
	revokes := func(d *ledger.Dirty) bool { return d.Pending.Revokes }
	return slices.ContainsFunc(linked, holds.Covers) || slices.ContainsFunc(holds.Stuck, isStuck) || slices.ContainsFunc(sending, revokes)
}

// linkedByOthers returns the tenants that are known to have links of other writers. The relay looks for those only when the rules change.
func (p *picker) linkedByOthers() ledger.Linked {
	isReleased := p.progress.Deployment != nil && p.progress.Deployment.Frontier != ledger.Unreleased
	if !isReleased || p.mapping.Transition == nil {
		return p.progress.Linked
	}
	return p.progress.Linked.Union(p.mapping.Transition.Linked)
}

// withLinked spreads holds along the links between tenants, in both directions. If the child's tenant lacks a revocation, a new grant in the
// parent's would reach it. If the parent's lacks one, a new link in the child's would pass the revoked access on.
func (p *picker) withLinked(ctx context.Context, holds delivery.Holds) (delivery.Holds, error) {
	holds, err := p.withMappedLinks(ctx, holds)
	if err != nil {
		return holds, err
	}
	wider := holds.Across(p.linkedByOthers())
	if len(wider.Named()) == len(holds.Named()) {
		return wider, nil
	}
	return p.withMappedLinks(ctx, wider)
}

func (p *picker) withMappedLinks(ctx context.Context, holds delivery.Holds) (delivery.Holds, error) {
	linked, err := p.db.LinkedTenants(ctx, holds.Named(), p.mapping.MayHaveGlobalParents())
	return holds.With(linked), err
}

// exemptUsers adds the additions of users in held tenants to the records, and exempts those whom no missing revocation concerns. It asks
// about the round's own additions, the recent ones, and a page of older ones. During a backlog, it asks only about that page: all users
// are waiting then, and the backlog's end releases their additions more cheaply.
func (p *picker) exemptUsers(
	ctx context.Context, round *schedule.Round, seen view, outcome *store.Outcome, records []*ledger.Dirty, holds *delivery.Holds,
) ([]*ledger.Dirty, error) {
	var unpicked []*ledger.Dirty
	if !round.HasBacklog() {
		unpicked = besides(records, slices.Concat(outcome.Dirty, p.recent.Records()))
	}
	own, err := p.db.ReadDirtyOf(ctx, p.heldUsers(unpicked, *holds))
	if err != nil {
		return nil, err
	}
	records = union(records, own)
	older, err := p.searchOlderAdditions(ctx, round)
	if err != nil {
		return nil, err
	}
	older = besides(records, older)
	records = append(records, older...)
	if err := p.exempt(ctx, seen, records, holds); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(older, func(d *ledger.Dirty) bool { return !holds.MustWait(d) }) {
		p.searchAt = time.Time{}
		round.NoteMore()
	}
	return records, nil
}

// heldUsers returns those who can be exempt. A request does not follow other writers' links, so it tells nothing about their tenants.
func (p *picker) heldUsers(records []*ledger.Dirty, holds delivery.Holds) []ledger.UserInTenant {
	linked := p.linkedByOthers()
	return ledger.UsersOf(records, func(d *ledger.Dirty) bool { return d.Pending.Adds && holds.Covers(d.Tenant) && !linked.Has(d.Tenant) })
}

// searchOlderAdditions returns the next page of personal additions, if the search is due.
func (p *picker) searchOlderAdditions(ctx context.Context, round *schedule.Round) (older []*ledger.Dirty, err error) {
	if round.Kind == schedule.Brief || round.Began.Before(p.searchAt) {
		return nil, nil
	}
	p.searchAt = round.Began.Add(searchPause)
	older, p.heldAfter, err = p.db.NextAdditions(ctx, p.heldAfter, max(round.AdditionBudget(), minSearchPage))
	return older, err
}

// exempt counts the revocations among the records as delivered, so the round must send all of those.
func (p *picker) exempt(ctx context.Context, seen view, records []*ledger.Dirty, holds *delivery.Holds) error {
	free, err := p.db.Unheld(ctx, p.heldUsers(records, *holds), records, seen.visibility)
	if err != nil || len(free) == 0 {
		return err
	}
	var needed []uuid.UUID
	for _, d := range records {
		needed = append(needed, d.Record.Needs(d.Value)...)
	}
	isDirty, err := p.db.WhichAreDirty(ctx, needed)
	holds.Exempt(records, free, isDirty)
	return err
}
