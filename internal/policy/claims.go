package policy

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// A deployment lifts a stop, or opens a resource, only if it has the claim on that, as a relay does. If an operator places the same one,
// remit deletes the claim, or notes the other placer.

// deploymentClaim is the value of such a claim.
const deploymentClaim = "deployment"

type claim struct{ holder, otherPlacer string }

func (c claim) isOurs() bool { return c == claim{holder: deploymentClaim} }

func (c claim) isOnlyMapped() bool {
	return strings.HasPrefix(c.holder, fsm.MappingCursor("")) && c.otherPlacer == ""
}

// claims are those of the restrictions that a deployment or an earlier one declares.
type claims map[planner.Record]claim

func isClaimable(r planner.Record) bool {
	return r.Kind == planner.StoppedOn || r.Kind == planner.Closed
}

func claimName(r planner.Record) string { return fsm.ClaimName(r.Principal, r.Resource, r.Name) }

// readClaims also takes the desired restrictions that only a mapping has placed out of the stored state, so that they outlive its rule.
func (l looker) readClaims(stored, desired planner.State, earlier Declarations, adopts bool) (claims, error) {
	all := claims{}
	expectedHolders := map[planner.Record]string{}
	for d := range earlier.Union(declarationsOf(desired)) {
		r := d.Record
		if !isClaimable(r) {
			continue
		}
		_, mayBeMapped := l.mapped.ownerOf(r)
		staysAsItIs := desired.Has(r) && !adopts && !mayBeMapped
		switch {
		case desired.Has(r) && !stored.Has(r): // the rename of its permission can have left a claim behind
			expectedHolders[r] = ""
		case !stored.Has(r) || staysAsItIs:
			all[r] = claim{}
		case adopts:
			expectedHolders[r] = ""
		default:
			expectedHolders[r] = deploymentClaim
		}
	}
	found, err := l.findClaims(expectedHolders)
	for r, c := range found {
		all[r] = c
		if desired.Has(r) && c.isOnlyMapped() {
			delete(stored.Records, r)
		}
	}
	return all, err
}

func setClaim(r planner.Record, from, to string) *changesv1.Change {
	request := &changesv1.SetCursorRequest{Name: claimName(r), ExpectedValue: from, Value: to}
	return &changesv1.Change{Change: &changesv1.Change_SetCursor{SetCursor: request}}
}

// around adds the changes of claims to those of a transaction. Claiming first would tell remit that somebody else was there.
func (all claims) around(changes []*changesv1.Change) (with []*changesv1.Change) {
	for _, change := range changes {
		placed, lifted := restrictionsIn(change)
		for _, r := range lifted {
			with = append(with, setClaim(r, deploymentClaim, ""))
		}
		with = append(with, change)
		for _, r := range placed {
			if all[r].holder == "" {
				with = append(with, setClaim(r, "", deploymentClaim))
			}
		}
	}
	return with
}

func restrictionsIn(change *changesv1.Change) (placed, lifted []planner.Record) {
	switch c := change.Change.(type) {
	case *changesv1.Change_CloseResource:
		placed = []planner.Record{closedMark(c.CloseResource.ResourceUri)}
	case *changesv1.Change_OpenResource:
		lifted = []planner.Record{closedMark(c.OpenResource.ResourceUri)}
	case *changesv1.Change_StopOnResource:
		stop := c.StopOnResource
		placed = slices.Collect(planner.Stops(cli.HolderOf(stop), stop.ResourceUri, stop.Permissions))
	case *changesv1.Change_StartOnResource:
		start := c.StartOnResource
		lifted = slices.Collect(planner.Stops(cli.HolderOf(start), start.ResourceUri, start.Permissions))
	}
	return placed, lifted
}

// Adopt claims the file's restrictions that existed before the first deployment. It precedes the deployment's record, because a repetition
// is not the first one any more.
func (d *Deployment) Adopt(guard *changesv1.Change) error {
	if d.target.Earlier != nil {
		return nil
	}
	var changes []*changesv1.Change
	for r, c := range d.claims {
		if c.holder == "" && d.plan.comparison.Stored.Has(r) {
			changes = append(changes, setClaim(r, "", deploymentClaim))
		}
	}
	for part := range slices.Chunk(changes, maxChanges) {
		request := &changesv1.ApplyRequest{ProjectName: d.plan.project, Changes: slices.Concat([]*changesv1.Change{guard}, part)}
		if _, err := d.looker.changes.Apply(d.looker.ctx, request); err != nil {
			return err
		}
	}
	return nil
}
