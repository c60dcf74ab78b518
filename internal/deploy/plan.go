package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/policy"
	"github.com/remit-io/remit/internal/relay"
	"github.com/remit-io/remit/internal/relay/dburl"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/store"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// A Deployer has the files, and the two sides that are to match them.
type Deployer struct {
	Cmd        *cobra.Command
	Connection *api.Connection
	Node       grpc.ClientConnInterface
	Files      *Files
	// Database is nil if only the policy is to be deployed.
	Database *store.Database
	// SearchPaths are those of the database's URL.
	SearchPaths []dburl.SearchPath
	// Relay delivers the mapping's records while no other does.
	Relay StandIn
	// Retires deletes the deployment's record at the end. The files must be empty.
	Retires bool
	// Say gets a line for each step that can take a while.
	Say func(line string)
}

func (d *Deployer) project() *remote.Project {
	return &remote.Project{Conn: d.Node, Name: d.Connection.Project}
}

// A Purpose says how much a plan must find out.
type Purpose int

const (
	// Check only compares definitions, and reads no mapped row.
	Check Purpose = iota
	// DryRun also finds the effect on access.
	DryRun
	// Execution also requires the privileges for each step.
	Execution
)

// A Plan is all that a deployment would do.
type Plan struct {
	project string
	// earlier is what the deployment has declared so far, and peers are the project's other deployments.
	earlier record
	peers   policy.Deployments
	// beside is what it declares or uses beside its policy.
	beside []policy.Declaration
	policy *policy.Deployment
	// mapping is nil without a database.
	mapping *mappingPlan
	// narrowing is the part of the policy that precedes a change of the mapping's records, or nil.
	narrowing *policy.Deployment
	// usedDefinitions are the roles and permissions that something names once the mapping's records have changed.
	usedDefinitions map[planner.Record]bool
	// isReviving means that the installed mapping could grant what the policy adds. revived and revivedRoles are the grants and the mapped
	// roles that do so now.
	isReviving   bool
	revived      []*planner.Difference
	revivedRoles []string
	// handedOver are the records that the policy removes, and that the mapping then adds.
	handedOver []*planner.Difference
	// rejected are the mapped records that a relay will skip.
	rejected relay.Rejections
	// effect is nil if the node cannot tell. effectNote then says why.
	effect     *changesv1.Effect
	effectNote string
	// coverage says how much of the plan the effect is of.
	coverage coverage
	// others are the differences that it leaves.
	others []string
	// Unrestorable describes the deletions that deploying the previous files would not undo.
	Unrestorable []string
}

// HasChanges reports whether the project or the database would change.
func (p *Plan) HasChanges() bool { return len(p.policy.Changes()) > 0 || p.mapping.hasChanges() }

// Differs also counts the differences that a deployment leaves.
func (p *Plan) Differs() bool { return p.HasChanges() || len(p.others) > 0 }

// mapped returns the records that the mapping's part changes.
func (p *Plan) mapped() []*planner.Difference {
	if p.mapping == nil || p.mapping.preview == nil {
		return p.revived
	}
	isPreviewed := func(d *planner.Difference) bool { return p.mapping.preview.Covers(d.Record) }
	return slices.Concat(p.mapping.preview.Differences, p.handedOver, slices.DeleteFunc(slices.Clone(p.revived), isPreviewed))
}

// HandAdded describes what roles lose, although no deployment has given it to them.
func (p *Plan) HandAdded() []string { return p.policy.HandAdded }

// Deletions counts the records that it deletes or narrows, and the restrictions that it lifts.
func (p *Plan) Deletions() (n int) {
	for _, d := range slices.Concat(p.policy.Differences(), p.mapped()) {
		if mapping.IsDeletion(d) || d.Action == planner.Lift {
			n++
		}
	}
	return n
}

// Disruptions says whose requests fail or are denied meanwhile, although both versions would allow them.
func (p *Plan) Disruptions() []string {
	if p.mapping == nil {
		return nil
	}
	return append(p.mapping.disruptions(), p.heldByBadRows()...)
}

// MayTakeAccess reports whether anybody may lose some.
func (p *Plan) MayTakeAccess() bool {
	if p.effect != nil && !p.effect.GetMore() && !p.effect.GetRedacted() {
		return api.Loses(p.effect)
	}
	return slices.ContainsFunc(slices.Concat(p.policy.Differences(), p.mapped()), (*planner.Difference).Restricts)
}

// Plan changes nothing.
func (d *Deployer) Plan(ctx context.Context, purpose Purpose) (_ *Plan, err error) {
	p := &Plan{project: d.project().Name, rejected: relay.Rejections{}}
	if p.earlier, p.peers, err = d.readRecords(ctx); err != nil {
		return nil, err
	}
	if err := d.declareMapping(ctx, p); err != nil {
		return nil, err
	}
	if d.Database != nil {
		if p.mapping, err = d.planMapping(ctx, p.peers, purpose); err != nil {
			return nil, err
		}
	}
	if p.mapping.hasChanges() && purpose != Check {
		if err := d.requireNothingWithheld(ctx, p.mapping); err != nil {
			return nil, fmt.Errorf("nothing was changed: %w", err)
		}
		if err := d.requirePrivileges(ctx, p.mapping, purpose == DryRun); err != nil {
			return nil, err
		}
		if err := d.previewMapping(ctx, p.mapping); err != nil {
			return nil, err
		}
	}
	if p.policy, err = d.planPolicy(p); err != nil {
		return nil, err
	}
	if err := d.Files.Policy.TestWithProject(p.policy); err != nil {
		return nil, err
	}
	p.handOverToMapping()
	p.omitDropped()
	p.others = slices.Concat(p.policy.Others, p.unconfirmedLines(), p.others)
	if purpose == Check || !p.HasChanges() {
		return p, nil
	}
	return p, d.addConsequences(ctx, p, purpose)
}

// addConsequences finds what follows from the changes of both files together.
func (d *Deployer) addConsequences(ctx context.Context, p *Plan, purpose Purpose) (err error) {
	if err := d.findRevived(ctx, p); err != nil {
		return err
	}
	if err := d.requireUnreservedIncludes(ctx, p); err != nil {
		return err
	}
	if err := d.takePrecautions(ctx, p.mapping, p.policy); err != nil {
		return err
	}
	if err := d.findUnrestorable(ctx, p); err != nil {
		return err
	}
	if p.mapping.changesRecords() {
		if p.narrowing, err = p.narrowingOf(p.policy); err != nil {
			return err
		}
	}
	d.findRejected(ctx, p)
	return d.tryChanges(ctx, p, purpose)
}

// gives reports whether a change can give access by itself.
func gives(d *planner.Difference) bool {
	isNewDefinition := isDefinition(d.Kind) && d.Action == planner.Add
	return !d.Restricts() && !d.Kind.IsName() && d.Action != planner.Update && !isNewDefinition
}

// MayBeOfAnotherApplication is true if it removes all that the previous deployment has declared, and declares something else.
func (p *Plan) MayBeOfAnotherApplication() bool {
	return p.Deletions() > 0 && p.earlier.IsUnrelatedTo(p.policy.Declares)
}

// planPolicy compares the policy with the project as it is now. Once the plan has its policy, that limits what may be deleted.
func (d *Deployer) planPolicy(p *Plan) (*policy.Deployment, error) {
	isRemoved := map[planner.Record]bool{}
	for _, difference := range p.mapped() {
		removes := difference.Action == planner.Start || difference.Action == planner.Remove
		isRemoved[difference.Record] = removes && p.policy == nil
	}
	target := policy.Target{
		Cmd:            d.Cmd,
		Connection:     d.Connection,
		Node:           d.Node,
		Name:           d.Files.Deployment,
		Earlier:        p.earlier.Removable(),
		Peers:          p.peers,
		Beside:         p.beside,
		MappingRemoves: func(r planner.Record) bool { return isRemoved[r] },
		Reviewed:       p.policy,
	}
	if p.mapping != nil {
		target.Mapping = new(p.mapping.name())
	}
	return d.Files.Policy.PlanDeployment(target)
}
