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
		p.effect, err = d.tryBoth(ctx, p)
	}
	if p.effect == nil {
		if err != nil {
			p.effectNote = fmt.Sprintf("the effect on access omits the mapping's records, because their dry run has failed: %v", err)
		}
		p.effect, err = d.try(ctx, dryRun{changes: p.policy.Changes(), isPartial: len(p.mapped()) > 0, asMapping: p.writerOfPolicy()})
	}
	if p.effect != nil && (len(p.revivedRoles) > 0 || p.mayChangeMappedRoles() || p.revivedByPeers() != "") {
		api.MarkUntried(p.effect, false)
	}
	if err == nil && p.narrowing != nil {
		_, err = d.try(ctx, dryRun{changes: p.narrowing.Changes(), asMapping: p.writerOfPolicy(), isOnlyValidation: true})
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

// isInconclusive is true of an error that says nothing against the changes. The key of a review may be read-only.
func isInconclusive(err error, purpose Purpose) bool {
	return api.IsDenied(err) && purpose == DryRun || reason.Of(err) == "TIMED_OUT" || status.Code(err) == codes.DeadlineExceeded
}

// A dryRun has some changes of a plan.
type dryRun struct {
	changes []*changesv1.Change
	// isPartial says that the deployment has others beside them.
	isPartial bool
	// asMapping is set if they can include a mapping's records.
	asMapping *string
	// isOnlyValidation means that nobody reads its effect.
	isOnlyValidation bool
}

// writerOfPolicy returns the mapping's name if the policy may change records that its relay has yet to give up.
func (p *Plan) writerOfPolicy() *string {
	deletesGroup := func(d *planner.Difference) bool { return d.Kind == planner.Group && d.Action == planner.Remove }
	if len(p.policy.TakenOver) > 0 || p.mapping.changesRecords() && slices.ContainsFunc(p.policy.Differences(), deletesGroup) {
		return new(p.mapping.name())
	}
	return nil
}

// try returns the effect of the first changes.
func (d *Deployer) try(ctx context.Context, run dryRun) (*changesv1.Effect, error) {
	changes := run.changes
	if len(changes) == 0 {
		return &changesv1.Effect{More: run.isPartial}, nil
	}
	changes = slices.Concat([]*changesv1.Change{policy.AsDeployment(d.Files.Deployment)}, changes)
	n := min(len(changes), 3*maxTried)
	for !api.InOneCall(changes[:n]) || !policy.FitsOneCall(changes[:n]) {
		n /= 2
	}
	request := &changesv1.ApplyRequest{ProjectName: d.project().Name, Changes: changes[:n], DryRun: true, AsMapping: run.asMapping}
	if run.isOnlyValidation {
		_, err := d.project().Changes().Apply(ctx, request)
		return nil, err
	}
	tried, err := d.Connection.DryRun(ctx, d.project().Changes(), request)
	if tried.GetEffect() != nil && (run.isPartial || n < len(changes)) {
		api.MarkUntried(tried.Effect, false)
	}
	return tried.GetEffect(), err
}

// tryBoth puts the policy between the mapping's revocations, which can name what it deletes, and its additions, which can name what it creates.
func (d *Deployer) tryBoth(ctx context.Context, p *Plan) (*changesv1.Effect, error) {
	all := slices.DeleteFunc(d.sentByRelay(p), func(difference *planner.Difference) bool { return difference.Kind.IsName() })
	total := len(all)
	if total > maxTried {
		all = sample(all)
	}
	isPartial := len(all) < total
	var before, after, lifted, deleted []*planner.Difference
	for _, difference := range all {
		switch {
		case difference.Kind.IsRestriction() && !difference.Restricts():
			lifted = append(lifted, difference)
		case isDefinition(difference.Kind) && difference.Action == planner.Remove: // other records can name it until then
			deleted = append(deleted, difference)
		case difference.Restricts() && !difference.Kind.IsRestriction() && !isDefinition(difference.Kind):
			before = append(before, difference)
		default:
			after = append(after, difference)
		}
	}
	changes := slices.Concat(changesOf(before), p.policy.Changes(), changesOf(relay.DefinitionsFirst(after)), changesOf(deleted))
	name := p.mapping.name()
	effect, err := d.try(ctx, dryRun{changes: slices.Concat(liftsOf(name, lifted), changes), isPartial: isPartial, asMapping: &name})
	if err == nil || len(lifted) == 0 {
		return effect, err
	}
	return d.try(ctx, dryRun{changes: changes, isPartial: true, asMapping: &name}) // a row may have lifted one meanwhile
}

func changesOf(differences []*planner.Difference) []*changesv1.Change {
	changes, _ := planner.Changes(differences, nil)
	return changes
}

// liftsOf releases the claim on each of the mapping's restrictions before it lifts that, as a relay does.
func liftsOf(mappingName string, lifted []*planner.Difference) (all []*changesv1.Change) {
	for _, difference := range lifted {
		release := delivery.SetCursor(delivery.ClaimName(difference.Record), fencing.CursorName(mappingName), "")
		all = append(all, release, difference.Change())
	}
	return all
}
