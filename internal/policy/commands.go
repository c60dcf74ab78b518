package policy

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
)

// What files may have at most.
const (
	maxFile = 16 << 20
	maxPlan = 64 << 20
)

// readFile reads a file, validates it as far as that is possible without a node, and selects the project that it names.
func readFile(cmd *cobra.Command, path string) (*file, error) {
	f, err := parseFile(cmd, path)
	if err == nil && !f.references().areMany() {
		err = newModel(f, time.Now()).failure(cmd, f.path)
	}
	if err != nil {
		return nil, err
	}
	return f, choose(cmd, path, f.project.text)
}

// parseFile reads a file whose form is right.
func parseFile(cmd *cobra.Command, path string) (*file, error) { return parseWith(cmd, path, read) }

func parseWith(cmd *cobra.Command, path string, read func(string, []byte) (*file, mistakes)) (*file, error) {
	if path == "" {
		return nil, cli.Usagef("-f is required: specify a policy file")
	}
	text, err := cli.ReadTextFile(cmd, path, maxFile)
	if err != nil {
		return nil, err
	}
	if path == "-" {
		path = "input"
	}
	if isPlan(text) {
		return nil, &cli.Failure{Message: cli.Name(path) + " is a plan, not a policy file", Hint: "omit -f to apply it"}
	}
	f, wrong := read(path, []byte(text))
	if len(wrong) > 0 {
		if what, advice := otherKind(text); what != "" {
			return nil, &cli.Failure{Message: fmt.Sprintf("%s is %s, not a policy file", cli.Name(path), what), Hint: advice + policyShape}
		}
		return nil, wrong.failure(cmd, path)
	}
	f.digest = fmt.Sprintf("%x", sha256.Sum256([]byte(text)))
	return f, nil
}

// choose makes a command about the project that a file names, unless somebody has said another one.
func choose(cmd *cobra.Command, path, project string) error {
	flag := cmd.Flag("project")
	switch {
	case project == "" || flag.Changed && flag.Value.String() == project:
		return nil
	case flag.Changed:
		return cli.Usagef("%s is for project %s, but --project (REMIT_PROJECT) is %s", cli.Name(path), cli.Name(project), cli.Name(flag.Value.String()))
	}
	return cmd.Flags().Set("project", project)
}

// dialled is a command's RunE with the connection itself: these commands call several services.
func dialled(c *api.Connection, call api.Call[grpc.ClientConnInterface]) func(*cobra.Command, []string) error {
	return api.Dialled(c, func(node grpc.ClientConnInterface) grpc.ClientConnInterface { return node }, api.OfProject(c, call))
}

// readProject reads what a file is about, and fails if the file does not fit that. It returns the warnings about the grants that it has dropped.
func readProject(c *api.Connection, cmd *cobra.Command, node grpc.ClientConnInterface, f *file, prune bool, deployed Deployments) (looker, mistakes, error) {
	if c.Project == api.AdminProject {
		return looker{}, nil, &cli.Failure{Message: "a policy file cannot define the project " + api.AdminProject, Hint: "remit admin --help shows how to manage keys and their admin permissions"}
	}
	var wrong mistakes
	ctx, outside := cmd.Context(), f.references()
	for _, g := range slices.Concat(outside.groups, mapped(f.groups, func(g group) name { return g.name })) {
		provider, err := c.ProviderOf(ctx, g.text)
		if err != nil {
			return looker{}, nil, err
		}
		if provider != "" {
			wrong.add(g.at, "%s is managed by the identity provider %s: a policy file can grant to it, but cannot define it or add it to a group", cli.Name(g.text), provider)
		}
	}
	if err := wrong.failure(cmd, f.path); err != nil {
		return looker{}, nil, err
	}
	l := newLooker(ctx, node, c.Project)
	l.deployed = deployed
	if err := l.lookAndCheck(cmd, f, prune); err != nil {
		return looker{}, nil, err
	}
	if err := l.lookAtTypes(f.types); err != nil {
		return looker{}, nil, err
	}
	if err := l.lookAtMappings(node, f, prune); err != nil {
		return looker{}, nil, err
	}
	if prune && f.ownsPermissions {
		if err := l.lookAtPasses(f); err != nil {
			return looker{}, nil, err
		}
	}
	if err := l.omitTenantsRestrictions(f); err != nil {
		return looker{}, nil, err
	}
	now := l.project
	dangling := f.dropDangling(now)
	if err := f.resolve("project "+cli.Name(c.Project), now).failure(cmd, f.path); err != nil {
		return looker{}, nil, err
	}
	if err := f.doubtfulRestrictions(now).failure(cmd, f.path); err != nil {
		return looker{}, nil, err
	}
	if err := f.reservedInScopes(now).failure(cmd, f.path); err != nil {
		return looker{}, nil, err
	}
	if outside.areMany() {
		if err := newModel(f, time.Now()).failure(cmd, f.path); err != nil {
			return looker{}, nil, err
		}
	}
	return l, dangling, nil
}

// planOptions say how a file is compared with its project.
type planOptions struct {
	prune bool
	// acceptsRepeats accepts the mapped records that the project has already. It also leaves it to the caller to heed plan.rejection.
	acceptsRepeats bool
}

// makePlan compares a file with its project.
func makePlan(c *api.Connection, cmd *cobra.Command, node grpc.ClientConnInterface, f *file, o planOptions) (*plan, error) {
	prune := o.prune
	deployed, err := ReadDeployments(cmd.Context(), node, c.Project)
	if err != nil && !isUnreadable(err) { // a node still protects the definitions
		return nil, err
	}
	l, dangling, err := readProject(c, cmd, node, f, prune, deployed)
	if err != nil {
		return nil, err
	}
	ctx, now := cmd.Context(), l.project
	if err := f.rejectOmissions(cmd, now, prune); err != nil {
		return nil, err
	}
	slices.Concat(dangling, f.harmlessOmissions(now, prune), l.cutOffRequired(f), f.warnings(ctx, c, node, now, prune)).warn(cmd, f.path)
	p := newPlan(f, now, prune, time.Now())
	p.project = c.Project
	p.keepsRules = prune && len(f.omittedRules(now)) > 0
	repeats, err := p.requireUnmapped(&now.mapped, o.acceptsRepeats)
	if err != nil {
		return nil, err
	}
	p.rejection = cmp.Or(p.requireUndeclared(deployed), requireEffectiveLimits(c, p.comparison))
	if p.rejection != nil && !o.acceptsRepeats {
		return nil, p.rejection
	}
	slices.Concat(repeats, now.mapped.warnings()).warn(cmd, f.path)
	if err := l.checkTypes(cmd, f, p); err != nil {
		return nil, err
	}
	l.warnOfStoredMisfits(cmd, p)
	p.comparison.UsesRequirements = !FitsOneCall(p.changes) && l.usesRequirements(f) // one call needs no order
	if !FitsOneCall(p.strays) {                                                      // an interruption would lose grants that the file cannot give again
		return nil, &cli.Failure{
			Message: fmt.Sprintf("the file owns but does not define %s, which is too much to delete in one request",
				cli.NameList(f.strayGroups(now))),
			Hint: "define each under groups: {} keeps its members, and [] removes them",
		}
	}
	if c.Output == cli.AsJSON {
		return p, nil
	}
	notes, err := l.includerNotes(f, p)
	for _, note := range notes {
		cmd.PrintErrln("note: " + note)
	}
	return p, err
}

// lookAndCheck reads what a file is about, and fails if the scopes of the project rule the file out.
func (l looker) lookAndCheck(cmd *cobra.Command, f *file, prune bool) error {
	looked := l.look(f, prune)
	if looked != nil && !api.IsDenied(looked) { // a denial may be about a name from another scope
		return looked
	}
	wrong, err := l.scopeMistakes(f)
	if len(wrong) == 0 && err == nil && looked == nil {
		wrong = l.scopeConflicts(f)
	}
	if err == nil {
		err = cmp.Or(wrong.failure(cmd, f.path), looked)
	}
	if err != nil {
		return err
	}
	return l.lookAround(f)
}
