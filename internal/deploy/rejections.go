package deploy

import (
	"context"
	"maps"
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
	err := d.validate(ctx, p, d.sentByRelay(p))
	if err != nil && !api.IsDenied(err) { // the note on the effect says that
		p.mapping.warnings = append(p.mapping.warnings, relay.UnvalidatedWarning(err))
	}
}

// validate adds those of some accepted differences that a relay will skip to the bad rows. It does so even with an error.
func (d *Deployer) validate(ctx context.Context, p *Plan, some []*planner.Difference) error {
	// Grants can be most of a policy, and no mapped record depends on one.
	changes := slices.DeleteFunc(slices.Clone(p.policy.Changes()), func(c *changesv1.Change) bool { return c.GetGrant() != nil })
	validator := relay.Validator{
		Project: d.project(),
		Mapping: p.mapping.name(),
		Policy:  slices.Concat([]*changesv1.Change{policy.AsDeployment(d.Files.Deployment)}, changes),
	}
	rejected, err := validator.Validate(ctx, some)
	maps.Copy(p.rejected, rejected)
	if p.mapping.preview != nil {
		p.mapping.preview.NoteRejected(rejected)
	}
	return err
}

// withoutRejected returns the records of a failed dry run that a node accepts together.
//
// Only the validator makes a record a bad row, because it also sends the removals that a sample lacks. Without those, a node can reject what
// a relay will deliver, such as a link that reverses another. Such a record is just not tried.
func (d *Deployer) withoutRejected(ctx context.Context, p *Plan, tried []*planner.Difference) ([]*planner.Difference, error) {
	isRemoval := func(difference *planner.Difference) bool { return difference.Action == planner.Remove }
	removals := slices.DeleteFunc(d.sentByRelay(p), func(difference *planner.Difference) bool { return !isRemoval(difference) })
	_ = d.validate(ctx, p, slices.Concat(removals, slices.DeleteFunc(slices.Clone(tried), isRemoval))) // the next call finds what it has missed
	tried = slices.DeleteFunc(slices.Clone(tried), p.rejected.Has)

	run := p.dryRunOf(tried)
	request := d.requestFor(run)
	request.ListRejections = new(true)
	resp, err := d.project().Changes().Apply(ctx, request)
	if err != nil {
		return nil, err
	}
	skipped := relay.Rejections{}
	for _, r := range resp.GetRejections() {
		if i := int(r.GetChange()) - 1 - leadingChanges; i >= 0 {
			skipped[run.sources[i]] = r.GetMessage()
		}
	}
	return slices.DeleteFunc(tried, skipped.Has), nil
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
