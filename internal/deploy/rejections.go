package deploy

import (
	"context"
	"slices"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/policy"
	"github.com/remit-io/remit/internal/relay"
	"github.com/remit-io/remit/internal/relay/store"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// A rejected record is left out only of what a plan shows. The precautions still count it, because its row can heal during the deployment.

// findRejected finds the mapped records that a relay will skip.
func (d *Deployer) findRejected(ctx context.Context, p *Plan) {
	if len(p.mapped()) == 0 {
		return
	}
	// Grants can be most of a policy, and no mapped record depends on one.
	changes := slices.DeleteFunc(slices.Clone(p.policy.Changes()), func(c *changesv1.Change) bool { return c.GetGrant() != nil })
	validator := relay.Validator{
		Project: d.project(),
		Mapping: p.mapping.name(),
		Policy:  slices.Concat([]*changesv1.Change{policy.AsDeployment(d.Files.Deployment)}, changes),
	}
	var err error
	p.rejected, err = validator.Validate(ctx, d.sentByRelay(p))
	if err != nil && !api.IsDenied(err) { // the note on the effect says that
		p.mapping.warnings = append(p.mapping.warnings, relay.UnvalidatedWarning(err))
	}
	if p.mapping.preview != nil {
		p.mapping.preview.NoteRejected(p.rejected)
	}
}

// sentByRelay returns the accepted differences, except for those that the policy's changes have too.
func (d *Deployer) sentByRelay(p *Plan) []*planner.Difference {
	isHandedOver := map[*planner.Difference]bool{}
	for _, difference := range p.handedOver {
		isHandedOver[difference] = true
	}
	return slices.DeleteFunc(p.accepted(), func(difference *planner.Difference) bool {
		isRemovedTwice := p.policy.Removes(difference.Record) && !isHandedOver[difference]
		return d.Files.Policy.Has(difference.Record) || isRemovedTwice
	})
}

// accepted returns the differences of the mapping's part that will reach remit.
func (p *Plan) accepted() []*planner.Difference {
	return slices.DeleteFunc(slices.Clone(p.mapped()), p.rejected.Has)
}

// badRows includes the rejected records.
func (p *Plan) badRows() (all []store.BadRow) {
	if p.mapping != nil && p.mapping.preview != nil {
		all = p.mapping.preview.AllBadRows()
	}
	for _, d := range slices.Concat(p.handedOver, p.revived) {
		if p.rejected.Has(d) {
			all = append(all, relay.RejectedRow(d, p.rejected[d]))
		}
	}
	return all
}

// heldByBadRows is the disruption by a missing restriction, if any.
func (p *Plan) heldByBadRows() []string {
	for _, row := range p.badRows() {
		if row.Holds {
			return []string{"requests fail for those whom a bad row should restrict, such as " + cli.Printable(row.String())}
		}
	}
	return nil
}
