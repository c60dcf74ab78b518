package deploy

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/store"
)

// Rows can name a role or a permission that the policy lacks. Such a grant is revived, and reaches remit, as soon as the policy defines
// that name, even under the old mapping.

// findRevived returns the installed mapping's grants of the definitions that the policy adds.
func (d *Deployer) findRevived(ctx context.Context, p *Plan, policy []*planner.Difference) (all []*planner.Difference, _ error) {
	var added []planner.Record
	for _, difference := range policy {
		if difference.Action == planner.Add && (difference.Kind == planner.Role || difference.Kind == planner.Permission) {
			added = append(added, difference.Record)
		}
	}
	if len(added) == 0 || p.mapping == nil || p.mapping.state == nil {
		return nil, nil
	}
	grants, err := d.Database.GrantsOf(ctx, added)
	if err != nil {
		return nil, err
	}
	now := planner.ExpiryAt(time.Now())
	for _, r := range slices.SortedFunc(maps.Keys(grants), planner.Record.Compare) {
		if grants[r] > now {
			all = append(all, &planner.Difference{Action: planner.Add, Record: r, Value: planner.Value{Until: grants[r]}})
		}
	}
	return all, nil
}

// grantedDefinitions returns the roles and permissions that some grants name.
func grantedDefinitions(grants []*planner.Difference) map[planner.Record]bool {
	isGranted := map[planner.Record]bool{}
	for _, grant := range grants {
		definition := planner.Record{Kind: planner.Permission, Name: grant.Name}
		if grant.IsRole {
			definition.Kind = planner.Role
		}
		isGranted[definition] = true
	}
	return isGranted
}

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
