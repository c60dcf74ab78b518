package deploy

import (
	"context"
	"fmt"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/policy"
	"github.com/remit-io/remit/internal/relay"
	"github.com/remit-io/remit/internal/relay/delivery"
	"github.com/remit-io/remit/internal/relay/fencing"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
)

// maxTried is how many changes of each part a dry run has. The effect of more can take as long as a call may.
const maxTried = 1000

// tryChanges asks a node for the effect of both parts together. That also shows whether it accepts the policy, and this key.
func (d *Deployer) tryChanges(ctx context.Context, p *Plan, purpose Purpose) error {
	var err error
	if len(p.mapped()) > 0 {
		err = d.tryBoth(ctx, p, purpose)
	}
	if p.effect == nil {
		if err != nil {
			p.effectNote = fmt.Sprintf("the effect on access omits the mapping's records, because their dry run has failed: %v", err)
		}
		changes := p.policy.Changes()
		err = d.findEffect(ctx, p, dryRun{changes: changes, sources: make([]*planner.Difference, len(changes)), asMapping: p.writerOfPolicy()})
	}
	if p.effect != nil && (len(p.revivedRoles) > 0 || p.mayChangeMappedRoles() || p.revivedByPeers() != "") {
		api.MarkUntried(p.effect, false)
	}
	if err == nil && p.narrowing != nil {
		err = d.validateNarrowing(ctx, p)
		if err != nil && !isInconclusive(err, purpose) {
			return fmt.Errorf("the old and the new policy cannot both hold while the mapping changes, so deploy one of the files at a time: %w", err)
		}
	}
	if isInconclusive(err, purpose) {
		p.effectNote = fmt.Sprintf("cannot show who gains and loses access: %v", err)
		return nil
	}
	return err
}

func (d *Deployer) validateNarrowing(ctx context.Context, p *Plan) error {
	if len(p.narrowing.Changes()) == 0 {
		return nil
	}
	_, err := d.project().Changes().Apply(ctx, d.requestFor(dryRun{changes: p.narrowing.Changes(), asMapping: p.writerOfPolicy()}))
	return err
}

// isInconclusive is true of an error that says nothing against the changes. The key of a review may be read-only.
func isInconclusive(err error, purpose Purpose) bool {
	return api.IsDenied(err) && purpose == DryRun || reason.Of(err) == "TIMED_OUT" || status.Code(err) == codes.DeadlineExceeded
}

// A dryRun has some changes of a plan.
type dryRun struct {
	changes []*changesv1.Change
	// sources has the mapped record of each change, or nil for a change of the policy.
	sources []*planner.Difference
	// asMapping is set if they can include a mapping's records.
	asMapping *string
}

func (r *dryRun) addRecords(differences []*planner.Difference) {
	changes, sources := planner.Changes(differences, nil)
	r.changes = append(r.changes, changes...)
	r.sources = append(r.sources, sources...)
}

// writerOfPolicy returns the mapping's name if the policy may change records that its relay has yet to give up.
func (p *Plan) writerOfPolicy() *string {
	deletesGroup := func(d *planner.Difference) bool { return d.Kind == planner.Group && d.Action == planner.Remove }
	if len(p.policy.TakenOver) > 0 || p.mapping.changesRecords() && slices.ContainsFunc(p.policy.Differences(), deletesGroup) {
		return new(p.mapping.name())
	}
	return nil
}

// leadingChanges is how many changes of a request precede those of its dry run.
const leadingChanges = 1

// requestFor has the first changes of a dry run. With mapped records, it has room for a whole sample beside the policy.
func (d *Deployer) requestFor(run dryRun) *changesv1.ApplyRequest {
	limit := maxTried
	if slices.ContainsFunc(run.sources, func(source *planner.Difference) bool { return source != nil }) {
		limit = 3 * maxTried
	}
	changes := slices.Concat([]*changesv1.Change{policy.AsDeployment(d.Files.Deployment)}, run.changes)
	n := min(len(changes), leadingChanges+limit)
	for !policy.FitsOneCall(changes[:n]) {
		n /= 2
	}
	return &changesv1.ApplyRequest{ProjectName: d.project().Name, Changes: changes[:n], DryRun: true, AsMapping: run.asMapping}
}

// findEffect sets the plan's effect to that of the first changes of a dry run, and notes how much of the plan those are.
func (d *Deployer) findEffect(ctx context.Context, p *Plan, run dryRun) error {
	request := d.requestFor(run)
	effect := &changesv1.Effect{}
	if len(run.changes) > 0 {
		tried, err := d.Connection.DryRun(ctx, d.project().Changes(), request)
		if err != nil || tried.GetEffect() == nil {
			return err
		}
		effect = tried.Effect
	}
	sent := max(len(request.Changes)-leadingChanges, 0)
	p.effect = effect
	p.coverage = coverageOf(run.sources[:sent], d.affectingAccess(p), len(p.policy.Changes()))
	if p.coverage.isPartial() {
		api.MarkUntried(p.effect, false)
	}
	return nil
}

// affectingAccess returns the mapped records that a complete dry run would have.
func (d *Deployer) affectingAccess(p *Plan) []*planner.Difference {
	return slices.DeleteFunc(d.sentByRelay(p), func(difference *planner.Difference) bool { return difference.Kind.IsName() })
}

// tryBoth finds the effect of the policy and of the mapping's records. A record that a node rejects does not hide that of the others.
func (d *Deployer) tryBoth(ctx context.Context, p *Plan, purpose Purpose) error {
	tried := d.affectingAccess(p)
	if len(tried) > maxTried {
		tried = sample(tried)
	}
	err := d.tryRecords(ctx, p, tried)
	if err == nil || api.IsDenied(err) || isInconclusive(err, purpose) {
		return err
	}
	accepted, listErr := d.withoutRejected(ctx, p, tried)
	if listErr != nil || len(accepted) == len(tried) {
		return err
	}
	return d.tryRecords(ctx, p, accepted)
}

func (d *Deployer) tryRecords(ctx context.Context, p *Plan, tried []*planner.Difference) error {
	run := p.dryRunOf(tried)
	lifting := liftsOf(p.mapping.name(), tried)
	if len(lifting.changes) == 0 {
		return d.findEffect(ctx, p, run)
	}
	lifting.changes = append(lifting.changes, run.changes...)
	lifting.sources = append(lifting.sources, run.sources...)
	if err := d.findEffect(ctx, p, lifting); err == nil {
		return nil
	}
	return d.findEffect(ctx, p, run) // a row may have lifted one meanwhile
}

// dryRunOf puts the policy between the mapping's revocations, which can name what it deletes, and its additions, which can name what it
// creates. It lifts no restriction.
func (p *Plan) dryRunOf(records []*planner.Difference) dryRun {
	var before, after, deleted []*planner.Difference
	for _, difference := range records {
		switch {
		case lifts(difference):
		case isDefinition(difference.Kind) && difference.Action == planner.Remove: // other records can name it until then
			deleted = append(deleted, difference)
		case difference.Restricts() && !difference.Kind.IsRestriction() && !isDefinition(difference.Kind):
			before = append(before, difference)
		default:
			after = append(after, difference)
		}
	}
	run := dryRun{asMapping: new(p.mapping.name())}
	run.addRecords(before)
	run.changes = append(run.changes, p.policy.Changes()...)
	run.sources = append(run.sources, make([]*planner.Difference, len(p.policy.Changes()))...)
	run.addRecords(relay.DefinitionsFirst(after))
	run.addRecords(deleted)
	return run
}

func lifts(d *planner.Difference) bool { return d.Kind.IsRestriction() && !d.Restricts() }

// liftsOf releases the claim on each of the mapping's restrictions before it lifts that, as a relay does.
func liftsOf(mappingName string, records []*planner.Difference) dryRun {
	run := dryRun{asMapping: &mappingName}
	for _, difference := range records {
		if lifts(difference) {
			release := delivery.SetCursor(delivery.ClaimName(difference.Record), fencing.CursorName(mappingName), "")
			run.changes = append(run.changes, release, difference.Change())
			run.sources = append(run.sources, difference, difference)
		}
	}
	return run
}
