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

// A picker chooses the dirty records that a round sends. delivery/holds.go explains its rules. It shares no mutable state with the term, so
// it can run beside an evaluation.
type picker struct {
	db      *store.Database
	mapping *mapping.Mapping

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
		revocations: delivery.Queue{Revokes: true},
	}
}

// A pickBasis is what the picker knows of the latest committed round.
type pickBasis struct {
	seen    view
	outcome *store.Outcome
	// mayHaveMarkers means that its snapshot can have markers that no round has evaluated.
	mayHaveMarkers bool
	// hasBacklog means that it has left small transactions.
	hasBacklog bool
	// These are those of the progress.
	isLoading, mayHaveUnknownAccess, hasUntrackedRevocations bool
	linked                                                   ledger.Linked
	// linkedByOthers adds those of a released transition. The relay looks for other writers' links only when the rules change.
	linkedByOthers ledger.Linked
}

// newPickBasis follows the round's commit.
func newPickBasis(t *term, round *schedule.Round, seen view, outcome *store.Outcome) *pickBasis {
	basis := &pickBasis{
		seen:                    seen,
		outcome:                 outcome,
		mayHaveMarkers:          t.backlog.MayHaveMarkersIn(seen.visibility),
		hasBacklog:              round.HasBacklog(),
		isLoading:               t.progress.Load != nil,
		mayHaveUnknownAccess:    t.progress.MayHaveUnknownAccess(),
		hasUntrackedRevocations: t.progress.HasUntrackedRevocations(),
		linked:                  t.progress.Linked,
		linkedByOthers:          t.progress.Linked,
	}
	isReleased := t.progress.Deployment != nil && t.progress.Deployment.Frontier != ledger.Unreleased
	if isReleased && t.mapping.Transition != nil {
		basis.linkedByOthers = basis.linked.Union(t.mapping.Transition.Linked)
	}
	return basis
}

// A choice has the records that the picker has chosen. One that is chosen for its revocation can have a held addition too.
type choice struct {
	basis   *pickBasis
	records []*ledger.Dirty
	holds   delivery.Holds
	// settlesLinked means that no revocation is missing any more in the linked tenants of the progress.
	settlesLinked bool
}

// pick returns the next revocations, and the next additions that no other revocation holds.
func (p *picker) pick(ctx context.Context, round *schedule.Round, basis *pickBasis) (_ *choice, err error) {
	c := &choice{basis: basis}
	c.records, err = p.takeRevocations(ctx, round, basis)
	if err != nil {
		return nil, err
	}
	due := basis.outcome.Dirty
	if !round.DeliversBulk() {
		due = slices.DeleteFunc(slices.Clone(due), isBulk)
	}
	if !round.DeliversBulk() && !slices.ContainsFunc(due, isAddition) && !slices.ContainsFunc(c.records, isAddition) {
		c.holds = delivery.HoldAll() // earlier additions can wait for the next round, which follows at once
		return c, nil
	}
	if err := p.findHolds(ctx, c); err != nil {
		return nil, err
	}
	additions, err := p.take(ctx, round, basis, &p.additions, c.holds)
	if err != nil {
		return nil, err
	}
	c.records = union(c.records, additions)

	if c.holds.HasTenants() && !basis.mayHaveUnknownAccess {
		if err := p.exemptUsers(ctx, round, due, c); err != nil {
			return nil, err
		}
	}
	if slices.ContainsFunc(basis.outcome.Dirty, isAddition) && slices.ContainsFunc(c.records, isAddition) {
		later, err := p.db.LaterChanges(ctx, basis.seen.visibility)
		if err != nil {
			return nil, err
		}
		c.holds.Overtaken = later.Overtaken(basis.outcome.Changed)
		if len(c.holds.Overtaken) > 0 {
			round.NoteMore()
		}
	}
	p.recent.Update(basis.outcome.Dirty, c.holds, round.Began)
	c.records = slices.DeleteFunc(c.records, func(d *ledger.Dirty) bool { return !d.Pending.Revokes && c.holds.MustWait(d) })
	return c, nil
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
func (p *picker) takeRevocations(ctx context.Context, round *schedule.Round, basis *pickBasis) ([]*ledger.Dirty, error) {
	revocations, err := p.take(ctx, round, basis, &p.revocations, delivery.Holds{})
	if err != nil {
		return nil, err
	}
	inBulk := ledger.UsersOf(revocations, isBulk)
	others, err := p.db.ReadDirtyOf(ctx, inBulk)
	return union(revocations, others), err
}

// take reads the next records of a queue, except those of held tenants and stuck users.
func (p *picker) take(
	ctx context.Context, round *schedule.Round, basis *pickBasis, queue *delivery.Queue, holds delivery.Holds,
) ([]*ledger.Dirty, error) {
	limits := delivery.LimitsFor(round, basis.isLoading)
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

// findHolds holds the tenants that may still lack a revocation after the chosen ones. If remit then rejects one of these, retryLater holds
// its tenant too.
//
// It runs after the commit of the basis, which has deleted the evaluated markers and added the dirty records. The snapshot is closed by then, so
// its transaction IDs select the markers that it had.
func (p *picker) findHolds(ctx context.Context, c *choice) error {
	if c.basis.hasUntrackedRevocations {
		c.holds = delivery.MissingRevocations{Untracked: true}.Holds()
		return nil
	}
	var markersIn *schedule.Visibility // nil saves the search for markers
	if c.basis.mayHaveMarkers {
		markersIn = &c.basis.seen.visibility
	}
	missing, err := p.db.MissingRevocations(ctx, c.records, markersIn)
	if err == nil {
		err = p.db.NarrowToStuckUsers(ctx, c.records, &missing)
	}
	if err != nil {
		return err
	}
	c.holds, err = p.withLinked(ctx, missing.Holds(), c.basis.linkedByOthers)
	c.settlesLinked = len(c.basis.linked) > 0 && !lacksRevocations(c.basis.linked, c.holds, c.records)
	return err
}

// lacksRevocations includes those that are being sent, because remit can reject them.
func lacksRevocations(linked ledger.Linked, holds delivery.Holds, sending []*ledger.Dirty) bool {
	isStuck := func(user ledger.UserInTenant) bool { return user.Tenant == ledger.AnyTenant || linked.Has(user.Tenant) }
	revokes := func(d *ledger.Dirty) bool { return d.Pending.Revokes }
	return slices.ContainsFunc(linked, holds.Covers) || slices.ContainsFunc(holds.Stuck, isStuck) || slices.ContainsFunc(sending, revokes)
}

// withLinked spreads holds along the links between tenants, in both directions. If the child's tenant lacks a revocation, a new grant in the
// parent's would reach it. If the parent's lacks one, a new link in the child's would pass the revoked access on.
func (p *picker) withLinked(ctx context.Context, holds delivery.Holds, linkedByOthers ledger.Linked) (delivery.Holds, error) {
	holds, err := p.withMappedLinks(ctx, holds)
	if err != nil {
		return holds, err
	}
	wider := holds.Across(linkedByOthers)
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
func (p *picker) exemptUsers(ctx context.Context, round *schedule.Round, due []*ledger.Dirty, c *choice) error {
	var unpicked []*ledger.Dirty
	if !c.basis.hasBacklog {
		unpicked = besides(c.records, slices.Concat(due, p.recent.Records()))
	}
	own, err := p.db.ReadDirtyOf(ctx, c.heldUsers(unpicked))
	if err != nil {
		return err
	}
	c.records = union(c.records, own)
	older, err := p.searchOlderAdditions(ctx, round)
	if err != nil {
		return err
	}
	older = besides(c.records, older)
	c.records = append(c.records, older...)
	if err := p.exempt(ctx, c); err != nil {
		return err
	}
	if slices.ContainsFunc(older, func(d *ledger.Dirty) bool { return !c.holds.MustWait(d) }) {
		p.searchAt = time.Time{}
		round.NoteMore()
	}
	return nil
}

// heldUsers returns those who can be exempt. A request does not follow other writers' links, so it tells nothing about their tenants.
func (c *choice) heldUsers(records []*ledger.Dirty) []ledger.UserInTenant {
	linked := c.basis.linkedByOthers
	return ledger.UsersOf(records, func(d *ledger.Dirty) bool { return d.Pending.Adds && c.holds.Covers(d.Tenant) && !linked.Has(d.Tenant) })
}

// searchOlderAdditions returns the next page of personal additions, if the search is due.
func (p *picker) searchOlderAdditions(ctx context.Context, round *schedule.Round) (older []*ledger.Dirty, err error) {
	if !round.DeliversBulk() || round.Began.Before(p.searchAt) {
		return nil, nil
	}
	p.searchAt = round.Began.Add(searchPause)
	older, p.heldAfter, err = p.db.NextAdditions(ctx, p.heldAfter, max(round.AdditionBudget(), minSearchPage))
	return older, err
}

// exempt counts the revocations among the records as delivered, so the round must send all of those.
func (p *picker) exempt(ctx context.Context, c *choice) error {
	free, err := p.db.Unheld(ctx, c.heldUsers(c.records), c.records, c.basis.seen.visibility)
	if err != nil || len(free) == 0 {
		return err
	}
	var needed []uuid.UUID
	for _, d := range c.records {
		needed = append(needed, d.Record.Needs(d.Value)...)
	}
	isDirty, err := p.db.WhichAreDirty(ctx, needed)
	c.holds.Exempt(c.records, free, isDirty)
	return err
}
