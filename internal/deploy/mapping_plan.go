package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/policy"
	"github.com/remit-io/remit/internal/relay"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/store"
)

// A method is how a mapping comes into force.
type method int

const (
	unchanged method = iota
	// byReplacement is for a file whose sources all stay the same.
	byReplacement
	byTransition
	// byLoad reads all mapped rows, while all requests wait.
	byLoad
)

// A mappingPlan is the database's part of a plan.
type mappingPlan struct {
	method method
	// state is nil if nothing is installed.
	state  *store.State
	target *store.Installation
	// registration is remit's record of the mapping.
	registration *remote.Registration
	// deployed is the digest that remit has of the latest deployment. isMismatched means that a restore has left another one installed.
	deployed     string
	isMismatched bool
	// transition is set for the method byTransition, and whyLoad for byLoad.
	transition *store.Installation
	whyLoad    string
	// repair installs the current mapping again first, which restores its triggers.
	repair *store.Installation
	// preview is nil if no record can change, or only a check was asked for.
	preview  *relay.DeploymentPreview
	warnings []string
}

func (p *mappingPlan) name() string { return p.target.Mapping().Name }

func (p *mappingPlan) hasChanges() bool {
	return p != nil && (p.method != unchanged || p.repair != nil)
}

func (p *mappingPlan) changesRecords() bool {
	return p != nil && (p.method == byTransition || p.method == byLoad)
}

// digestInForce is that of the installed mapping once the new version is in force.
func (p *mappingPlan) digestInForce() string {
	if p.method == byTransition {
		return p.transition.Digest
	}
	return p.target.Digest
}

func (p *mappingPlan) changes() []mapping.SourceChange {
	if p.method != byTransition {
		return nil
	}
	return p.transition.Mapping().Changes()
}

func (d *Deployer) planMapping(ctx context.Context, peers policy.Deployments, purpose Purpose) (*mappingPlan, error) {
	m, err := d.Files.ParseMapping()
	if err != nil {
		return nil, err
	}
	policies, err := d.policiesFor(ctx, m, peers)
	if err != nil {
		return nil, err
	}
	if err := d.Database.CheckSearchPaths(ctx, m, d.SearchPaths); err != nil {
		return nil, inFile(d.Files.Mapping, err)
	}
	p := new(mappingPlan)
	if p.state, err = d.readState(ctx, m); err != nil {
		return nil, err
	}
	if p.target, err = d.Database.Prepare(ctx, m); err != nil {
		if p.state != nil {
			err = errors.Join(err, renameErrors(p.state))
		}
		return nil, inFile(d.Files.Mapping, err)
	}
	warnings, err := d.admitRules(ctx, p, policies, purpose)
	if err != nil {
		return nil, err
	}
	if err := d.readRecorded(ctx, p); err != nil {
		return nil, err
	}
	if err := d.chooseMethod(ctx, p); err != nil {
		return nil, err
	}
	if err := d.planRepair(ctx, p); err != nil {
		return nil, err
	}
	if p.method == unchanged {
		return p, nil
	}
	p.warnings = slices.Concat(p.warnings, p.target.Warnings, warnings)
	if err := d.project().RequireRegistrable(ctx, m); err != nil {
		return nil, d.blameMapping(err)
	}
	return p, d.blameMapping(relay.RequireFreeRoleNames(ctx, d.Database, d.project(), m))
}

// blameMapping names the file in an error that says why the project cannot have it.
func (d *Deployer) blameMapping(err error) error {
	if code := status.Code(err); code == codes.FailedPrecondition || code == codes.InvalidArgument {
		return inFile(d.Files.Mapping, errors.New(status.Convert(err).Message()))
	}
	return err
}

// readRecorded adds what remit knows of the mapping.
func (d *Deployer) readRecorded(ctx context.Context, p *mappingPlan) (err error) {
	if p.registration, err = d.project().ReadRegistration(ctx, p.name()); err != nil {
		return err
	}
	if p.deployed, err = d.project().DeployedDigest(ctx, p.name()); err != nil || p.state == nil {
		return err
	}
	p.isMismatched, err = d.isMismatched(ctx, p.state)
	return err
}

// requireNothingWithheld leaves a deployment that changes no rule alone.
func (d *Deployer) requireNothingWithheld(ctx context.Context, p *mappingPlan) error {
	if !p.changesRecords() || p.state == nil {
		return nil
	}
	problem, err := d.withheldProblem(ctx)
	if problem != "" {
		return errors.New(problem)
	}
	return err
}

func renameErrors(state *store.State) error {
	var all []error
	for _, rename := range relay.DescribeRenames(state.Fingerprint.Renames) {
		all = append(all, errors.New(rename))
	}
	return errors.Join(all...)
}

// readState returns nil if nothing is installed. It fails unless the database may feed the project.
func (d *Deployer) readState(ctx context.Context, m *mapping.Mapping) (*store.State, error) {
	if m.Project != "" && m.Project != d.project().Name {
		return nil, cli.Usagef("%s is for project %s, not %s: check --project", cli.Name(d.Files.Mapping), cli.Name(m.Project), cli.Name(d.project().Name))
	}
	isInstalled, err := d.Database.IsInstalled(ctx)
	if err != nil {
		return nil, err
	}
	if !isInstalled {
		cursor, err := d.project().Cursor(ctx, m.Name)
		if err == nil && cursor.Value != "" {
			err = &cli.Failure{
				Message: "project " + cli.Name(d.project().Name) + " follows a mapping, but this database has none",
				Hint:    "check --database and --project; to replace the database, run remit sync init --mapping FILE, and then remit sync confirm",
			}
		}
		return nil, err
	}
	state, err := d.Database.ReadState(ctx)
	if err != nil {
		return nil, err
	}
	if state.Progress.Handover != nil {
		return nil, errors.New("the mapping is being handed over: deploy once a relay has continued on the copy, or run remit sync handover --cancel")
	}
	return state, relay.VerifyPairing(ctx, d.Database, d.project(), state)
}

func (d *Deployer) chooseMethod(ctx context.Context, p *mappingPlan) error {
	whyStuck, err := d.whyStuck(ctx, p.state)
	if err != nil {
		return err
	}
	switch {
	case p.state == nil:
		p.method = byLoad
		return nil
	case p.isMismatched:
		p.method = byLoad
		return nil
	case p.state.IsLoading():
		p.method = byLoad
		p.whyLoad = "the load of the installed mapping is unfinished"
		return nil
	case whyStuck != "":
		p.method = byLoad
		p.whyLoad = "an interrupted deployment cannot finish: " + cli.Printable(whyStuck)
		return nil
	case p.state.Has(p.target) && len(p.state.Fingerprint.Renames) == 0:
		return nil
	}
	p.transition, err = d.Database.PrepareTransition(ctx, p.state, p.target, mapping.Precautions{})
	if needsLoad, isOne := errors.AsType[*mapping.NeedsLoad](err); isOne {
		p.method = byLoad
		p.whyLoad = needsLoad.Why
		return nil
	}
	if err != nil {
		return err
	}
	p.method = byTransition
	if len(p.changes()) == 0 {
		p.method = byReplacement
	}
	return nil
}

// planRepair leaves the triggers to a load or a transition if the installed mapping no longer fits the tables.
func (d *Deployer) planRepair(ctx context.Context, p *mappingPlan) error {
	if p.state == nil {
		return nil
	}
	problems, err := d.Database.TriggerProblems(ctx)
	if err != nil || p.method == byLoad {
		return err
	}
	lacksTrigger := len(problems) > 0 || p.method == unchanged && !p.state.Fingerprint.TracksAll()
	if !lacksTrigger {
		return nil
	}
	installed, err := p.state.Mapping()
	if err != nil {
		return err
	}
	in, err := d.Database.Prepare(ctx, installed)
	if err == nil && in.Digest == p.state.Fingerprint.File {
		p.repair = in
	}
	return nil
}

// requirePrivileges only warns of this user's own if nothing is to be changed, because a user for reviews may be read-only.
func (d *Deployer) requirePrivileges(ctx context.Context, p *mappingPlan, isDryRun bool) error {
	widest := p.target
	if p.method == byTransition {
		widest = p.transition
	}
	missing, err := d.Database.Preflight(ctx, widest)
	if err != nil {
		return inFile(d.Files.Mapping, err)
	}
	if len(missing) > 0 && !isDryRun {
		return &cli.Failure{Message: "nothing was changed:\n  " + strings.Join(missing, "\n  "), Hint: "deploy as the owner of the mapped tables"}
	}
	p.warnings = append(p.warnings, missing...)
	if p.state == nil || p.state.Progress.User == "" {
		return nil
	}
	grants, err := d.Database.MissingRelayPrivileges(ctx, p.target, p.state.Progress.User)
	if err != nil || len(grants) == 0 {
		return err
	}
	return &cli.Failure{
		Message: fmt.Sprintf("nothing was changed: the relay's database user %s cannot read all mapped tables", cli.Name(p.state.Progress.User)),
		Hint:    "run " + cli.Printable(strings.Join(grants, "; ")),
	}
}

func (d *Deployer) previewMapping(ctx context.Context, p *mappingPlan) (err error) {
	switch p.method {
	case byLoad:
		p.preview, err = relay.PreviewLoad(ctx, d.Database, d.project(), p.target.Mapping(), d.Files.Policy.State)
	case byTransition:
		p.preview, err = relay.PreviewTransition(ctx, d.Database, d.project(), p.transition.Mapping(), d.Files.Policy.State)
	case unchanged, byReplacement:
	}
	if err == nil && p.preview != nil {
		p.warnings = append(p.warnings, p.preview.Warnings...)
	}
	return err
}

// takePrecautions follows the preview.
func (d *Deployer) takePrecautions(ctx context.Context, p *mappingPlan, planned *policy.Deployment) (err error) {
	if p == nil || p.method != byTransition {
		return nil
	}
	precautions := p.preview.Precautions(planned.FinalRole)
	if precautions.HoldsBroken || len(precautions.NarrowsFirst) > 0 || len(precautions.Linked) > 0 {
		p.transition, err = d.Database.PrepareTransition(ctx, p.state, p.target, precautions)
	}
	return err
}

func (p *mappingPlan) precautions() mapping.Precautions {
	if p.method != byTransition {
		return mapping.Precautions{}
	}
	return p.transition.Mapping().Transition.Precautions
}

// lines describes what changes in the database.
func (p *mappingPlan) lines() (all []string) {
	if p.repair != nil {
		all = append(all, "~ restore the triggers, and read their tables again")
	}
	if p.isMismatched {
		all = append(all, "~ resolve a restore, which has left another mapping installed than the one that was deployed with the policy")
	}
	if p.state != nil && p.state.File.Transition != nil {
		all = append(all, "~ finish or replace an interrupted deployment")
	}
	switch {
	case p.method == byLoad && p.state == nil:
		all = append(all, "+ install the mapping of "+cli.Count(len(p.target.Mapping().Tables), "table"))
	case p.method == byLoad:
		all = append(all, "~ load the mapping of "+cli.Count(len(p.target.Mapping().Tables), "table"))
	case p.method == byReplacement && len(all) == 0:
		all = append(all, "~ install the file, in which no rule has changed")
	}
	for _, c := range p.changes() {
		switch {
		case c.IsSuccessor:
		case c.From == "":
			all = append(all, "+ table "+cli.Name(c.To))
		case c.To == "":
			all = append(all, "- table "+cli.Name(c.From))
		case c.From != c.To:
			all = append(all, "~ table "+cli.Name(c.From)+", now "+cli.Name(c.To))
		default:
			all = append(all, "~ table "+cli.Name(c.To))
		}
	}
	return all
}

// disruptions says whose requests fail, or are denied for a while, although both versions would allow them.
func (p *mappingPlan) disruptions() (all []string) {
	const untilRead = "users with records from that table wait until it has been read; everybody does if its rules restrict"
	isServing := p.state != nil && p.state.Acknowledged.Token != "" && !p.isMismatched
	if p.method == byLoad && isServing {
		all = append(all, "all requests of authorizers fail until all mapped rows have been read, because "+p.whyLoad)
	}
	if p.repair != nil {
		all = append(all, "a table has lost its trigger, so "+untilRead)
	}
	for _, c := range p.changes() {
		if c.IsBroken && p.precautions().HoldsBroken {
			all = append(all, "the installed rules of "+cli.Name(c.From)+" no longer fit the tables, so "+untilRead)
		}
	}
	if p.state != nil && p.state.Frontier() == ledger.Unreleased {
		for _, source := range p.state.File.Transition.BrokenSources() {
			all = append(all, "an interrupted deployment has left "+cli.Name(source)+" unwatched, so "+untilRead)
		}
	}
	if p.preview == nil {
		return all
	}
	if tenants := planner.SetOf(p.preview.Interrupted(), p.precautions().NarrowsFirst); len(tenants) > 0 {
		where := cli.NameList(tenants)
		if tenants[0] == ledger.AnyTenant {
			where = "all tenants"
		}
		all = append(all, "in "+where+", too many records change to replace them at once, so access that they replace pauses briefly")
	}
	return all
}
