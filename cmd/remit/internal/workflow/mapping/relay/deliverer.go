package relay

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/delivery"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/fencing"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/ledger"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/remote"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/schedule"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/store"
)

// A deliverer makes remit match the dirty records, a batch in each round. Package delivery explains its rules.
type deliverer struct {
	db       *store.Database
	writer   *store.Writer
	project  *remote.Project
	sender   *remote.Sender
	mapping  *mapping.Mapping
	progress *schedule.Progress
	backlog  *schedule.Backlog
	pacer    *schedule.Pacer
	logger   *slog.Logger

	callWeight             *int
	revocations, additions delivery.Queue
}

func newDeliverer(t *term, callWeight *int) *deliverer {
	return &deliverer{
		db:          t.config.Database,
		writer:      t.writer,
		project:     t.config.Project,
		sender:      t.sender,
		mapping:     t.mapping,
		progress:    t.progress,
		backlog:     t.backlog,
		pacer:       t.pacer,
		logger:      t.config.Logger,
		callWeight:  callWeight,
		revocations: delivery.Queue{Revokes: true},
	}
}

// deliver sends the next revocations, and the next additions of the tenants that have no other revocation outstanding.
func (d *deliverer) deliver(ctx context.Context, round *schedule.Round, seen view) (*delivery.Batch, error) {
	revocations, err := d.take(ctx, round, &d.revocations, delivery.Holds{})
	if err != nil {
		return nil, err
	}
	holds, err := d.findHolds(ctx, seen, revocations)
	if err != nil {
		return nil, err
	}
	additions, err := d.take(ctx, round, &d.additions, holds)
	if err != nil {
		return nil, err
	}
	batch := delivery.NewBatch(d.mapping, slices.Concat(revocations, additions), seen.now)
	batch.Hold(holds) // a record that was taken for its revocation can have an addition too
	if err := d.planRoles(ctx, batch); err != nil {
		return nil, err
	}
	if err := d.planClaims(ctx, batch); err != nil {
		return nil, err
	}
	return batch, d.send(ctx, round, batch)
}

// take reads the next records of a queue, except those of held tenants.
func (d *deliverer) take(ctx context.Context, round *schedule.Round, queue *delivery.Queue, holds delivery.Holds) ([]*ledger.Dirty, error) {
	limits := delivery.LimitsFor(round, d.progress.Load != nil)
	for {
		records, err := d.db.ReadDirty(ctx, queue, limits, holds.Free())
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
func (d *deliverer) findHolds(ctx context.Context, seen view, sending []*ledger.Dirty) (delivery.Holds, error) {
	if d.progress.HasUntrackedRevocations() {
		return delivery.MissingRevocations{Untracked: true}.Holds(), nil
	}
	var markersIn *schedule.Visibility // nil saves the search for markers
	if d.backlog.MayHaveMarkersIn(seen.visibility) {
		markersIn = &seen.visibility
	}
	missing, err := d.db.MissingRevocations(ctx, sending, markersIn)
	if err != nil {
		return delivery.Holds{}, err
	}
	return d.withLinked(ctx, missing.Holds())
}

// withLinked spreads holds along the links between tenants, in both directions. If the child's tenant lacks a revocation, a new grant in the
// parent's would reach it. If the parent's lacks one, a new link in the child's would pass the revoked access on.
func (d *deliverer) withLinked(ctx context.Context, holds delivery.Holds) (delivery.Holds, error) {
	linked, err := d.db.LinkedTenants(ctx, holds.Named())
	return holds.With(linked), err
}

func (d *deliverer) planRoles(ctx context.Context, batch *delivery.Batch) error {
	var items []*delivery.Item
	var names []string
	for _, it := range batch.Items {
		if it.Record.Kind == planner.Role {
			items = append(items, it)
			names = append(names, it.Record.Name)
		}
	}
	if len(items) == 0 {
		return nil
	}
	current, err := d.project.Roles(ctx, names)
	if err != nil {
		return err
	}
	for _, it := range items {
		it.PlanRole(current[it.Record.Name])
	}
	return nil
}

func (d *deliverer) planClaims(ctx context.Context, batch *delivery.Batch) error {
	for _, it := range batch.Items {
		if !it.Record.Kind.IsRestriction() {
			continue
		}
		claimant, err := d.project.Claimant(ctx, it.Record.Record, d.sender.Cursor().Token)
		if err != nil {
			return err
		}
		claim := delivery.Claim{Current: claimant, Own: fencing.CursorName(d.mapping.Name), Adopts: d.progress.AdoptsIn(it.Cause.Lane)}
		if follows := it.PlanClaim(claim); !follows {
			d.logger.Warn("not lifting a restriction, because the mapping has not placed it, or somebody else has too", "record", it.Record.String())
		}
	}
	return nil
}

// send makes calls until nothing of the batch is left to send, or until it yields to the next round.
func (d *deliverer) send(ctx context.Context, round *schedule.Round, batch *delivery.Batch) (err error) {
	began := time.Now()
	var latest remote.Result
	for {
		call := batch.NextCall(*d.callWeight)
		if len(call) == 0 {
			break
		}
		if batch.ShouldYield(time.Since(began)) {
			round.NoteMore()
			break
		}
		latest, err = d.sendCall(ctx, call)
		if err != nil {
			return err
		}
		if latest.Rejection == nil {
			continue
		}
		if err := d.handleRejection(ctx, round, batch, call, latest.Rejection); err != nil {
			return err
		}
	}
	if latest.Rejection != nil { // moving the cursor keeps a delayed duplicate of that call from being applied
		return d.sender.Advance(ctx, d.writer.Round())
	}
	return nil
}

func (d *deliverer) sendCall(ctx context.Context, call delivery.Call) (remote.Result, error) {
	began := time.Now()
	result, err := d.sender.Send(ctx, d.writer.Round(), call.Requests())
	*d.callWeight = call.NextWeight(*d.callWeight, time.Since(began))
	call.Finish(result.Applied)
	return result, err
}
