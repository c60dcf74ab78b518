package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay/ledger"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
)

// Only a relay can change what its stored patterns match. This file has the records that a deployment takes from one writer to another.

// isRelays reports whether a record was one of those when the plan was made.
func (p *mappingPlan) isRelays(r planner.Record) bool {
	return p.registration.Has(r) && !p.isUnconfirmed(r)
}

// isUnconfirmed reports whether an earlier load has left a hand-made record for remit sync confirm.
func (p *mappingPlan) isUnconfirmed(r planner.Record) bool {
	return p.registration.HandMade[ledger.Record{Record: r}]
}

// handMade returns the changes of records that the new mapping owns, and that neither a relay nor the policy has written.
func (p *Plan) handMade() []*planner.Difference {
	if p.mapping == nil || p.mapping.preview == nil {
		return nil
	}
	isOfPolicy := func(d *planner.Difference) bool { return p.policy.Removes(d.Record) }
	return slices.DeleteFunc(slices.Clone(p.mapping.preview.HandMade), isOfPolicy)
}

// deleteHandMade precedes the time at which the new version owns those records. A relay would leave them until remit sync confirm.
func (r *run) deleteHandMade(ctx context.Context) error {
	all := r.plan.handMade()
	for _, d := range r.plan.mapping.preview.HandMade {
		if d.Kind == planner.Role && d.Action == planner.Remove && r.plan.policy.Removes(d.Record) { // the policy would delete it too late
			all = append(all, d)
		}
	}
	if len(all) == 0 {
		return nil
	}
	isInUse := r.plan.mapping.groupsInUse()
	all = slices.DeleteFunc(all, func(d *planner.Difference) bool { return isInUse[d.Record] })
	slices.SortStableFunc(all, func(a, b *planner.Difference) int { return rank(a) - rank(b) })
	deletions := slices.IndexFunc(all, func(d *planner.Difference) bool { return isDefinition(d.Kind) && d.Action == planner.Remove })
	if deletions < 0 {
		return r.applyInBatches(ctx, all)
	}
	if err := r.applyInBatches(ctx, all[:deletions]); err != nil {
		return err
	}
	token, err := r.requireReviewedMappedLosses(ctx, r.plan)
	if err != nil {
		return err
	}
	return r.applyInBatches(ctx, all[deletions:], api.UnchangedSince(token))
}

// applyInBatches fails with errOutdated if a condition does not hold.
func (r *run) applyInBatches(ctx context.Context, all []*planner.Difference, conditions ...*changesv1.Change) error {
	const batch = 250 // other writes wait for each
	for some := range slices.Chunk(changesOf(all), batch) {
		request := &changesv1.ApplyRequest{ProjectName: r.project().Name, Reason: ledger.DeploymentReason}
		request.Changes = slices.Concat([]*changesv1.Change{r.lock.guard()}, conditions, some)
		_, err := r.project().Changes().Apply(ctx, request)
		if reason.Of(err) == "CHANGED_SINCE" {
			return errOutdated
		}
		if err != nil {
			return outdatedIfMoved(err)
		}
	}
	return nil
}

// groupsInUse returns those that have mapped members or grants, so that only a relay can delete them.
func (p *mappingPlan) groupsInUse() map[planner.Record]bool {
	isInUse := map[planner.Record]bool{}
	for r := range p.preview.Stored().Records {
		if !p.isRelays(r) {
			continue
		}
		for _, definition := range definitionsOf(r) {
			isInUse[definition] = definition.Kind == planner.Group
		}
	}
	return isInUse
}

// keptUnconfirmed returns the hand-made records that an earlier load has left, and that the plan does not delete.
func (p *Plan) keptUnconfirmed() map[planner.Record]bool {
	isKept := map[planner.Record]bool{}
	for r := range p.mapping.registration.HandMade {
		isKept[r.Record] = !p.policy.Removes(r.Record)
	}
	for _, d := range p.handMade() {
		isKept[d.Record] = false
	}
	return isKept
}

// unconfirmedLines describes them as a difference that stays.
func (p *Plan) unconfirmedLines() []string {
	if p.mapping == nil {
		return nil
	}
	var kept []planner.Record
	for r, isKept := range p.keptUnconfirmed() {
		if isKept {
			kept = append(kept, r)
		}
	}
	if len(kept) == 0 {
		return nil
	}
	return []string{describeUnconfirmed(kept) + ", which remit sync confirm deletes"}
}

func describeUnconfirmed(all []planner.Record) string {
	example := describe(slices.MinFunc(all, planner.Record.Compare))
	return fmt.Sprintf("%s that the mapping owns but no row yields, such as %s", cli.Count(len(all), "hand-made record"), example)
}

// requireNoNewUnconfirmed fails if a load has found hand-made records that the plan has not shown.
func (r *run) requireNoNewUnconfirmed(ctx context.Context) error {
	found, err := r.newUnconfirmed(ctx)
	if err != nil || len(found) == 0 {
		return err
	}
	if _, err := r.awaitAudit(ctx, r.plan.mapping.target.Digest); err != nil { // which drops the deleted ones from the list
		return err
	}
	found, err = r.newUnconfirmed(ctx)
	if err != nil || len(found) == 0 {
		return err
	}
	return &cli.Failure{
		Message: "the new version is in force, but the deployment has left " + describeUnconfirmed(found),
		Hint:    "run remit sync confirm, which shows what it deletes",
	}
}

func (r *run) newUnconfirmed(ctx context.Context) (found []planner.Record, _ error) {
	registration, err := r.project().ReadRegistration(ctx, r.plan.mapping.name())
	if err != nil {
		return nil, err
	}
	isKept := r.plan.keptUnconfirmed()
	for record := range registration.HandMade {
		if !isKept[record.Record] {
			found = append(found, record.Record)
		}
	}
	return found, nil
}

// handOverToMapping adds the records that the policy removes, and that rows then yield again. The preview has compared them with the
// project before that removal, and found no difference. A definition stays, because the policy deletes those last.
func (p *Plan) handOverToMapping() {
	if p.mapping == nil || p.mapping.preview == nil {
		return
	}
	preview := p.mapping.preview
	for _, r := range preview.Adopted {
		if p.policy.Removes(r) && !isDefinition(r.Kind) {
			p.handedOver = append(p.handedOver, &planner.Difference{Action: planner.Add, Record: r, Value: preview.Stored().Records[r]})
		}
	}
	preview.Adopted = slices.DeleteFunc(preview.Adopted, p.policy.Removes)
}

// awaitTakeover returns once the stored patterns match none of the policy's records. A relay narrows them after an audit that finds no
// record outside the installed ones, so an audit that finds some needs another.
func (r *run) awaitTakeover(ctx context.Context) error {
	const maxAudits = 5
	takenOver := r.plan.policy.TakenOver
	if len(takenOver) == 0 {
		return nil
	}
	r.Say("waiting until the relay has given up the records that the policy declares")
	p := r.plan.mapping
	digest := p.digestInForce()
	for audits := 0; ; audits++ {
		registration, err := r.project().ReadRegistration(ctx, p.name())
		if err != nil {
			return err
		}
		i := slices.IndexFunc(takenOver, registration.Has)
		if i < 0 {
			return nil
		}
		if audits == maxAudits {
			return fmt.Errorf("the mapping still owns the %s, which the policy declares: remit sync status shows what the relay waits for", describe(takenOver[i]))
		}
		if _, err := r.awaitAudit(ctx, digest); err != nil {
			return err
		}
		if err := r.awaitRevocations(ctx, digest); err != nil {
			return err
		}
	}
}

// rank puts changed roles and groups before the records that name them, and deleted ones after those.
func rank(d *planner.Difference) int {
	switch {
	case !isDefinition(d.Kind):
		return 1
	case d.Action == planner.Remove:
		return 2
	default:
		return 0
	}
}

func changesOf(differences []*planner.Difference) []*changesv1.Change {
	changes, _ := planner.Changes(differences, nil)
	return changes
}
