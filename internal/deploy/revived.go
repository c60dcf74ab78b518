package deploy

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/policy"
	"github.com/remit-io/remit/internal/relay/store"
)

// Rows can name a role or a permission that the policy lacks. Their records are revived, and reach remit, as soon as the policy defines
// that name, even under the old mapping.

// addedDefinitions returns the roles and permissions that the policy adds.
func addedDefinitions(planned *policy.Deployment) (added []planner.Record) {
	for _, d := range planned.Differences() {
		if d.Action == planner.Add && (d.Kind == planner.Role || d.Kind == planner.Permission) {
			added = append(added, d.Record)
		}
	}
	return added
}

// revivable returns those of them that the old rules could grant. The rules decide and not the rows, because those change meanwhile.
func (p *Plan) revivable(planned *policy.Deployment) (map[planner.Record]bool, error) {
	if p.mapping == nil || p.mapping.state == nil {
		return nil, nil
	}
	old, err := p.mapping.state.MappingInForce()
	if err != nil {
		return nil, err
	}
	isRevivable := map[planner.Record]bool{}
	for _, definition := range addedDefinitions(planned) {
		if old.MayGrant(definition) {
			isRevivable[definition] = true
		}
	}
	return isRevivable, nil
}

// narrowingOf returns the part of a policy that precedes the switch. It fails if a restriction needs a permission that must come later.
func (p *Plan) narrowingOf(planned *policy.Deployment) (*policy.Deployment, error) {
	isRevivable, err := p.revivable(planned)
	if err != nil {
		return nil, err
	}
	endsEarly, err := p.endingEarly()
	if err != nil {
		return nil, err
	}
	for r := range endsEarly {
		if !planned.Removes(r) { // as after a stop has named it
			return nil, errOutdated
		}
	}
	narrowing := planned.Narrowing(endsEarly, isRevivable, p.mapping.target.Mapping().MayList)
	var required []string
	for _, d := range narrowing.Differences() {
		if d.Action == planner.Restrict && d.Kind == planner.Requirement {
			required = append(required, d.RequiredNames()...)
		}
	}
	for r := range isRevivable {
		if r.Kind == planner.Permission && (slices.Contains(required, r.Name) || p.mapping.target.Mapping().MayStop(r.Name)) {
			return nil, &cli.Failure{
				Message: "nothing was changed: a restriction needs the new permission " + cli.Name(r.Name) + ", which rows could grant under the old mapping",
				Hint:    "deploy a policy that defines it with the installed mapping first, and then the rest",
			}
		}
	}
	return narrowing, nil
}

// findRevived adds the records that rows yield for the new definitions now.
func (d *Deployer) findRevived(ctx context.Context, p *Plan) error {
	isRevivable, err := p.revivable(p.policy)
	if err != nil || len(isRevivable) == 0 {
		return err
	}
	p.isReviving = true
	named, err := d.Database.RecordsNaming(ctx, slices.Collect(maps.Keys(isRevivable)))
	if err != nil {
		return err
	}
	now := planner.ExpiryAt(time.Now())
	for _, r := range slices.SortedFunc(maps.Keys(named), planner.Record.Compare) {
		switch {
		case r.Kind == planner.Role:
			p.revivedRoles = append(p.revivedRoles, r.Name)
		case named[r] > now:
			p.revived = append(p.revived, &planner.Difference{Action: planner.Add, Record: r, Value: planner.Value{Until: named[r]}})
		}
	}
	return nil
}

func (p *Plan) hasRevived() bool { return len(p.revived)+len(p.revivedRoles) > 0 }

// awaitAudit returns the round by which a relay has found all that remit lacks. One that was down may not know that a deleted role has
// taken grants along.
func (r *run) awaitAudit(ctx context.Context, digest string) (round int64, _ error) {
	if err := r.Database.RequestAudit(ctx, digest); err != nil {
		return 0, outdatedIfStale(err)
	}
	state, err := r.awaitState(ctx, digest, func(s *store.State) (bool, error) { return !s.Progress.NeedsAudit, nil })
	if err != nil {
		return 0, err
	}
	return state.Committed().Round, nil
}
