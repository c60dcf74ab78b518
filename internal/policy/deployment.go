package policy

import (
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// A Target is the project to which a policy is deployed.
type Target struct {
	Cmd        *cobra.Command
	Connection *api.Connection
	Node       grpc.ClientConnInterface
	// Name is that of the deployment. Earlier is what its earlier versions have declared, and Peers are the project's other deployments.
	Name    string
	Earlier Declarations
	Peers   Deployments
	// Beside is what the deployment declares or uses beside its policy.
	Beside []Declaration
	// Mapping is the name of the one that is deployed with the policy, if any. The policy can take over the records that it gives up.
	Mapping *string
	// MappingRemoves reports whether the mapping's part of the deployment removes a record, or lifts it.
	MappingRemoves func(planner.Record) bool
	// Reviewed is set if the same deployment has been planned before. The new plan then prints no warnings, and deletes no other definitions.
	Reviewed *Deployment
}

// A Deployment makes a project match a policy file. Unlike remit apply, it removes only what an earlier one has declared.
type Deployment struct {
	// Declares is what to record afterwards.
	Declares Declarations
	// Others describes where the project will still differ from the file.
	Others []string
	// Adopted describes what exists already, and is declared for the first time. The first deployment lists only restrictions.
	Adopted []string
	// Unrestorable describes what it replaces although no earlier deployment has declared it.
	Unrestorable []string
	// HandAdded describes the permissions and includes that it removes from roles, although no earlier deployment has declared them.
	HandAdded []string
	// TakenOver are the file's records that the stored patterns of Target.Mapping still match. Nobody but the relay can change them yet.
	TakenOver []planner.Record
	// BeforeDeletion can be set to reject a deletion of definitions that does not fit into the first call of Apply.
	BeforeDeletion func() error

	target Target
	file   *file
	looker looker
	plan   *plan
	claims claims
}

// PlanDeployment changes nothing.
func (p *Policy) PlanDeployment(t Target) (*Deployment, error) {
	f := p.file
	l, dangling, err := readProject(t.Connection, t.Cmd, t.Node, f, true, t.Peers)
	if err != nil {
		return nil, err
	}
	d := &Deployment{target: t, file: f, looker: l}
	desired, lists := f.records(time.Now())
	d.Declares = declarationsOf(desired)
	d.declareOthers(desired)
	if err := d.requireOwnDefinitions(); err != nil {
		return nil, err
	}
	if err := d.findTakenOver(desired); err != nil {
		return nil, err
	}
	if err := d.lookAtDropped(); err != nil {
		return nil, err
	}
	pruning := newPlan(f, l.project, true, time.Now())
	stored := l.withDefinitions()
	stored.Records = maps.Clone(stored.Records)
	adopts := t.Earlier == nil && t.Reviewed == nil
	if d.claims, err = l.readClaims(stored, desired, t.Earlier, adopts); err != nil {
		return nil, err
	}
	isRemoved, err := d.removals(stored)
	if err != nil {
		return nil, err
	}
	types, err := d.planTypes()
	if err != nil {
		return nil, err
	}
	d.leaveOperatorsRestrictions(stored)
	d.keepOthersConditions(stored, desired)
	d.keepOthersLimits(stored, desired)
	d.addAdopted(stored)

	comparison := planner.Comparison{Stored: stored, Desired: desired, Boundary: func(r planner.Record) bool {
		return isRemoved[r] || declares(desired, r)
	}}
	if err := requireEffectiveLimits(t.Connection, comparison); err != nil {
		return nil, err
	}
	omitInherited(&comparison, textsOf(f.roles))
	d.plan = d.newPlan(comparison, types, lists)
	if err := d.requireSameAsPeers(); err != nil {
		return nil, err
	}
	d.addOthers(pruning, isRemoved)
	d.addHandAdded()
	d.addLostLimits()
	if t.Reviewed == nil {
		slices.Concat(dangling, f.warnings(t.Cmd.Context(), t.Connection, t.Node, l.project, false)).warn(t.Cmd, f.path)
	}
	if err := l.checkTypes(t.Cmd, f, d.plan); err != nil {
		return nil, err
	}
	if t.Reviewed == nil {
		l.warnOfStoredMisfits(t.Cmd, d.plan)
	}
	return d, nil
}

func (d *Deployment) newPlan(c planner.Comparison, types typesPlan, lists map[planner.Record]int) *plan {
	p := &plan{project: d.target.Connection.Project, token: d.looker.token, types: types, comparison: c, lines: types.lines()}
	p.compare(lists)
	p.comparison.UsesRequirements = !FitsOneCall(p.changes) && d.looker.usesRequirements(d.file)
	return p
}

// findTakenOver fails if the file declares a record of a mapping that is not deployed with it.
func (d *Deployment) findTakenOver(desired planner.State) error {
	var foreign []planner.Record
	for _, r := range d.looker.mapped.among(desired) {
		owner, _ := d.looker.mapped.ownerOf(r)
		if d.target.Mapping != nil && owner == *d.target.Mapping {
			d.TakenOver = append(d.TakenOver, r)
		} else {
			foreign = append(foreign, r)
		}
	}
	return d.looker.mapped.reject(foreign)
}

// dropped returns the records that an earlier deployment has declared, and this one does not.
func (d *Deployment) dropped() (all []planner.Record) {
	for earlier := range d.target.Earlier {
		if earlier.Part == "" && !d.Declares[earlier] {
			all = append(all, earlier.Record)
		}
	}
	slices.SortFunc(all, planner.Record.Compare)
	return all
}

// lookAtDropped also reads the types, which the file may have dropped too.
func (d *Deployment) lookAtDropped() error {
	if err := d.looker.lookAtTypes(resourceTypes{isDeclared: true}); err != nil {
		return err
	}
	if dropped := d.dropped(); len(dropped) > 0 {
		return d.looker.look(fileWith(dropped), false)
	}
	return nil
}

// removals returns the dropped records that can go. A definition that must stay is still declared, so that a later deployment deletes it.
func (d *Deployment) removals(stored planner.State) (map[planner.Record]bool, error) {
	isRemoved := map[planner.Record]bool{}
	var definitions []planner.Record
	for _, r := range d.dropped() {
		switch {
		case !stored.Has(r) && !r.Kind.IsName():
		case !r.Kind.IsRestriction() && d.looker.mapped.has(r): // a mapping has taken it over
		case d.file.elsewhere.takesOver(r):
		case d.target.Peers.has(Declaration{Record: r}):
			d.Others = append(d.Others, subject(r)+", which the deployment "+cli.Name(d.target.Peers.Owner(Declaration{Record: r}))+" declares too")
		case r.Kind == planner.Permission || r.Kind == planner.Role || r.Kind == planner.Group:
			if err := d.requireUnused(r); err != nil {
				return nil, err
			}
			definitions = append(definitions, r)
		case isClaimable(r) && !d.claims[r].isOurs():
			d.Others = append(d.Others, subject(r)+", which somebody else has placed too")
		default:
			isRemoved[r] = true
		}
	}
	for _, r := range definitions {
		isRemoved[r] = true
	}
	return isRemoved, d.keepNeeded(definitions, stored, isRemoved)
}

// addOthers adds what remit apply --prune would remove too, and the rules that even that would keep.
func (d *Deployment) addOthers(pruning *plan, isRemoved map[planner.Record]bool) {
	desired := d.plan.comparison.Desired
	surplus := map[planner.Record]bool{}
	for _, difference := range pruning.differences {
		r := difference.Record
		surplus[r] = !desired.Has(r) && (!r.Kind.IsName() || desired.Label(r).Text == "")
	}
	for _, r := range d.file.omittedRules(d.looker.project) {
		surplus[r] = true
	}
	for r, isSurplus := range surplus {
		_, isDecided := isRemoved[r]
		if isSurplus && !isDecided && !d.target.Earlier[Declaration{Record: r}] {
			d.Others = append(d.Others, subject(r))
		}
	}
	for group := range d.looker.strays {
		if r := (planner.Record{Kind: planner.Group, Name: group}); !d.target.Earlier[Declaration{Record: r}] {
			d.Others = append(d.Others, subject(r)+", whose members get what the file grants to that name")
		}
	}
	wasDeclared := func(r planner.Record) bool { return d.target.Earlier[Declaration{Record: r}] }
	d.Others = append(d.Others, mapped(d.file.omissions(d.looker.project, true, wasDeclared), omission.String)...)
	slices.Sort(d.Others)
}

// Lines describes the changes.
func (d *Deployment) Lines() []string { return d.plan.lines }

// Changes returns them as one transaction.
func (d *Deployment) Changes() []*changesv1.Change { return d.plan.changes }

// Differences returns the records that change, with each role's update split into its halves.
func (d *Deployment) Differences() []*planner.Difference {
	return d.plan.comparison.SplitRoles(d.plan.differences)
}

// FinalRole returns a role as it will be, or nil if it has not read that one.
func (d *Deployment) FinalRole(name string) *planner.Definition {
	return d.plan.comparison.FinalRole(name)
}

// Removes reports whether it deletes a record, or lifts it.
func (d *Deployment) Removes(r planner.Record) bool {
	c := d.plan.comparison
	if r.Kind.IsName() {
		return c.Boundary(r) && c.Desired.Label(r).Text == ""
	}
	return c.Boundary(r) && !c.Desired.Has(r)
}

// Narrowing returns the part that precedes a change of the mapping. It takes away what the file does not give, and creates the definitions
// that the new mapping may name. A dropped definition stays until the mapping has replaced its grants, unless it ends early. Such a
// role is emptied, and such a permission is deleted with its stops.
// A new definition that the old mapping could grant must give nothing yet, so such a role is empty, and such a permission comes later.
// A permission is reserved early if the new mapping's roles could otherwise get it, and never released before the old ones are gone.
func (d *Deployment) Narrowing(endsEarly, isRevivable map[planner.Record]bool, mayList func(permission string) bool) *Deployment {
	whole := d.plan
	desired := planner.NewState()
	isChanged := map[planner.Record]bool{}
	isPostponed := func(permission string) bool {
		return isRevivable[planner.Record{Kind: planner.Permission, Name: permission}]
	}
	isUnlistable := func(permission string) bool {
		reserved := planner.Record{Kind: planner.Reserved, Name: permission}
		return isPostponed(permission) || whole.comparison.Stored.Has(reserved) && d.Removes(reserved)
	}
	for _, difference := range d.Differences() {
		r, value := difference.Record, difference.Value
		isDefinition := r.Kind == planner.Permission || r.Kind == planner.Role || r.Kind == planner.Group
		_, isTakenOver := slices.BinarySearchFunc(d.TakenOver, r, planner.Record.Compare)
		switch {
		case isTakenOver:
			continue
		case r.Kind == planner.Role && difference.Action == planner.Remove && endsEarly[r]:
			value = emptied(difference.StoredDefinition)
		case (r.Kind == planner.Permission || r.Kind == planner.StoppedOn) && endsEarly[planner.Record{Kind: planner.Permission, Name: r.Name}]:
		case r.Kind == planner.Role && isRevivable[r]:
			value = emptied(difference.Definition)
		case r.Kind == planner.Role && difference.Action == planner.Add:
			role := *difference.Definition
			role.Permissions = slices.DeleteFunc(slices.Clone(role.Permissions), isUnlistable)
			value.Definition = &role
		case (r.Kind == planner.Permission || r.Kind == planner.Requirement || r.Kind == planner.StoppedOn) && isPostponed(r.Name):
			continue
		case isDefinition && difference.Action == planner.Add:
		case isDefinition && difference.Action == planner.Remove && r.Kind != planner.Group:
			continue
		case r.Kind == planner.Reserved: // which only limits what roles may have
			if !difference.Restricts() || isPostponed(r.Name) || !mayList(r.Name) {
				continue
			}
		case !difference.Restricts():
			continue
		}
		isChanged[r] = true
		if value.Until > 0 {
			desired.Records[r] = value
		}
	}
	types := whole.types
	types.desired.enforced = types.staysEnforced() || types.isByDefault
	comparison := planner.Comparison{Stored: whole.comparison.Stored, Desired: desired, Boundary: func(r planner.Record) bool { return isChanged[r] }}
	part := *d
	part.plan = d.newPlan(comparison, types, nil)
	return &part
}

func emptied(role *planner.Definition) planner.Value {
	empty := *role
	empty.Permissions, empty.Includes = nil, nil
	return planner.Value{Until: planner.Never, Definition: &empty}
}

// AsDeployment returns the change after which a transaction counts as a deployment's.
func AsDeployment(name string) *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_UpdateDeployment{UpdateDeployment: &changesv1.UpdateDeploymentRequest{Name: name}}}
}

// Apply makes the changes. Each transaction includes the guard, and fails if that does.
func (d *Deployment) Apply(guard *changesv1.Change) error {
	first := []*changesv1.Change{guard, AsDeployment(d.target.Name)}
	d.plan.reserve = len(first) + min(len(d.claims), maxChanges/2)
	m := &maker{cmd: d.target.Cmd, client: d.looker.changes, plan: d.plan, beforeDeletion: d.BeforeDeletion}
	m.surround = func(part []*changesv1.Change) []*changesv1.Change {
		return slices.Concat(first, d.claims.around(part))
	}
	if len(d.plan.changes) == 0 {
		return nil
	}
	return m.apply()
}
