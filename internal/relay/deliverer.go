package relay

import (
	"context"
	"log/slog"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay/delivery"
	"github.com/remit-io/remit/internal/relay/fencing"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/schedule"
	"github.com/remit-io/remit/internal/relay/store"
)

// A deliverer makes remit match the dirty records, a batch in each round. Package delivery explains its rules.
type deliverer struct {
	picker      *picker
	db          *store.Database
	registrar   *registrar
	writer      *store.Writer
	project     *remote.Project
	sender      *remote.Sender
	mapping     *mapping.Mapping
	progress    *schedule.Progress
	pacer       *schedule.Pacer
	logger      *slog.Logger
	auditor     *auditor
	withholding *ledger.Withholding
	journal     *fencing.Journal

	callWeight *int
}

func newDeliverer(t *term) *deliverer {
	return &deliverer{
		picker:      newPicker(t),
		db:          t.config.Database,
		registrar:   t.registrar,
		writer:      t.writer,
		project:     t.config.Project,
		sender:      t.sender,
		mapping:     t.mapping,
		progress:    t.progress,
		pacer:       t.pacer,
		logger:      t.config.Logger,
		auditor:     t.auditor,
		withholding: t.withholding,
		journal:     &t.memory.journal,
		callWeight:  &t.memory.callWeight,
	}
}

// plan turns the picker's choice into changes, and sends nothing yet. It also notes what the picker has found out about linked tenants.
func (d *deliverer) plan(ctx context.Context, c *choice) (*transfer, error) {
	if c.settlesLinked {
		d.progress.Linked = nil
	}
	batch := delivery.NewBatch(d.mapping, d.withoutUnreleased(c.records), c.basis.seen.now)
	batch.Hold(c.holds)
	if err := d.planRoles(ctx, batch); err != nil {
		return nil, err
	}
	batch.Withhold(d.withholding)
	if err := d.planClaims(ctx, batch); err != nil {
		return nil, err
	}
	return &transfer{choice: c, batch: batch}, nil
}

// withoutUnreleased returns the records that may be sent. During a load, one outside the stored patterns can still be somebody else's, so it
// goes back into the load's lane.
func (d *deliverer) withoutUnreleased(records []*ledger.Dirty) (sendable []*ledger.Dirty) {
	if d.progress.Load == nil {
		return records
	}
	for _, r := range records {
		if r.Record.Kind.IsRestriction() || d.registrar.record.Has(r.Record.Record) {
			sendable = append(sendable, r)
		} else {
			r.Cause.Lane = ledger.LoadLane
		}
	}
	return sendable
}

func (d *deliverer) planRoles(ctx context.Context, batch *delivery.Batch) error {
	var items []*delivery.Item
	var names []string
	var values []mapping.Value
	for _, it := range batch.Items {
		if it.Record.Kind == planner.Role && !it.Pending.IsZero() {
			items = append(items, it)
			names = append(names, it.Record.Name)
			values = append(values, it.Value)
		}
	}
	if len(items) == 0 {
		return nil
	}
	current, err := d.project.Roles(ctx, names)
	if err != nil {
		return err
	}
	resolver, err := newResolver(ctx, d.db, d.project, d.mapping, values)
	if err != nil {
		return err
	}
	for _, it := range items {
		resolved, omitted := resolver.Resolve(planner.Role, it.Value)
		it.PlanRole(current[it.Record.Name], resolved)
		if d.progress.Omitted.Forget(it.Record.Name, omitted) { // only an audit can tell whether other roles omit the same
			d.progress.RequestAudit()
		}
		d.auditor.noteOmitted(it.Record.Name, omitted)
	}
	return nil
}

func (d *deliverer) planClaims(ctx context.Context, batch *delivery.Batch) error {
	for _, it := range batch.Items {
		if !it.Record.Kind.IsRestriction() || it.Pending.IsZero() {
			continue
		}
		claimant, err := d.project.Claimant(ctx, it.Record.Record, d.sender.Cursor().Token)
		if err != nil {
			return err
		}
		reason := it.Cause.Note.Reason
		adopts := d.progress.AdoptsIn(it.Cause.Lane) && reason != ledger.DriftReason || d.mapping.Adopt && reason == ledger.DeploymentReason
		claim := delivery.Claim{Current: claimant, Own: fencing.CursorName(d.mapping.Name), Adopts: adopts}
		follows := it.PlanClaim(claim)
		mayBeLifted := reason == ledger.FailoverReason // by the lost rounds
		if !follows && !mayBeLifted {
			d.logger.Warn("not lifting a restriction, because the mapping has not placed it, or somebody else has too", "record", it.Record.String())
		}
	}
	return nil
}
