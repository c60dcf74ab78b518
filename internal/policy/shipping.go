package policy

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
)

// This file runs a policy's tests before a deployment. The plan reports what does not fit the types, so they only ask their questions.

// TestBeforeShipping fails if a test does. Tests that need what only the project has are left to TestWithProject.
func (p *Policy) TestBeforeShipping(cmd *cobra.Command) error {
	if len(p.file.tests) == 0 {
		return nil
	}
	all := p.set.combined(p.file)
	p.awaitsProject = p.set.openTypes != nil || all.lacksRowTypes() || !all.testReferences().areNone()
	if p.awaitsProject {
		return nil
	}
	result, err := p.set.run(cmd, p.file)
	if err != nil {
		return err
	}
	// A grant can be to a group that exists nowhere, so that alone is no reason to need a node.
	p.awaitsProject = result.failed > 0 && len(all.undefinedGroups()) > 0
	if p.awaitsProject {
		return nil
	}
	return result.report(cmd)
}

// TestWithProject runs the tests that TestBeforeShipping has left. What the files lack is as it will be after the deployment. It repeats them
// if another version of a dependency is deployed, because that one decides the checks.
func (p *Policy) TestWithProject(d *Deployment) error {
	if len(p.file.tests) == 0 {
		return nil
	}
	t := d.target
	s := &fileSet{files: mapped(p.set.files, shallowCopy)}
	var outdated []string
	for _, dependency := range s.files[1:] {
		if dependency.omitDeployedOtherwise(t.Peers) {
			outdated = append(outdated, dependency.path)
		}
	}
	if !p.awaitsProject && len(outdated) == 0 {
		return nil
	}
	if len(outdated) > 0 {
		t.Cmd.PrintErrf("another version of %s is deployed, so the tests use the project's definitions\n", cli.NameList(outdated))
	}
	borrowed, err := borrow(newLooker(t.Cmd.Context(), t.Node, t.Connection.Project), s.combined(s.files[0]), d.Removes)
	if err != nil {
		return fmt.Errorf("cannot read the definitions that the tests of %s need: %w", cli.Name(p.Path), err)
	}
	borrowed.path = "project " + t.Connection.Project
	s.files = append(s.files, borrowed)
	borrowed.types.own = s.missingTypes(d.plan.types.desired.schema)
	if err := s.combineTypes(t.Cmd); err != nil {
		return err
	}
	if err := s.requireTestable(t.Cmd, s.files[:1]); err != nil {
		return err
	}
	result, err := s.run(t.Cmd, s.files[0])
	if err != nil {
		return err
	}
	if err := result.report(t.Cmd); err != nil {
		return cli.AddHint(err, "the tests see the project's definitions, but not its grants: add those under given, "+
			"or list the team that declares them under depends_on in remit.yaml")
	}
	return nil
}

// omitDeployedOtherwise takes out the definitions that a deployment has from another text, and reports whether there were any.
func (f *file) omitDeployedOtherwise(deployed Deployments) bool {
	if slices.ContainsFunc(deployed, func(d Deployed) bool { return d.Version.GetPolicyDigest() == f.digest }) {
		return false
	}
	isDeployed := func(kind planner.Kind, name string) bool {
		return deployed.has(Declaration{Record: planner.Record{Kind: kind, Name: name}})
	}
	before := len(f.permissions) + len(f.roles) + len(f.groups)
	f.groups = slices.DeleteFunc(slices.Clone(f.groups), func(g group) bool { return isDeployed(planner.Group, g.text) })
	f.permissions = slices.DeleteFunc(slices.Clone(f.permissions), func(p permission) bool { return isDeployed(planner.Permission, p.text) })
	f.roles = slices.DeleteFunc(slices.Clone(f.roles), func(r role) bool { return isDeployed(planner.Role, r.text) })
	return len(f.permissions)+len(f.roles)+len(f.groups) < before
}

func shallowCopy(f *file) *file { return new(*f) }

// missingTypes returns the types and request values of a schema that no file declares.
func (s *fileSet) missingTypes(schema *fsm.Schema) fsm.TypeDeclarations {
	missing := fsm.TypeDeclarations{RequestValues: map[string]fsm.ColumnKind{}}
	for _, t := range schema.Types() {
		if !slices.ContainsFunc(s.files, func(f *file) bool { return f.types.declares(t.Name) }) {
			missing.Types = append(missing.Types, t.Declaration)
		}
	}
	for _, v := range schema.RequestValues() {
		if !slices.ContainsFunc(s.files, func(f *file) bool { return f.types.own.RequestValues[v.Name] != "" }) {
			missing.RequestValues[v.Name] = v.Kind
		}
	}
	return missing
}

// A testResult is that of one file.
type testResult struct {
	path          string
	asked, failed int
	// first are the failures that people see.
	first []surprise
}

func (s *fileSet) run(cmd *cobra.Command, tested *file) (testResult, error) {
	result := testResult{path: tested.path}
	if err := s.validate(cmd); err != nil {
		return result, err
	}
	all := s.combined(tested)
	var wrong mistakes
	result.asked, result.failed, wrong = all.ask(s.whole, s.madeAt)
	if err := wrong.failure(cmd, tested.path); err != nil || result.failed == 0 {
		return result, err
	}
	for found := range all.surprises(s.whole, s.madeAt) {
		result.first = append(result.first, found)
		if len(result.first) == maxShown {
			break
		}
	}
	return result, nil
}

// report leaves the standard output to the plan.
func (r testResult) report(cmd *cobra.Command) error {
	if r.failed == 0 {
		cmd.PrintErrf("%s: %s passed\n", cli.Printable(r.path), cli.Count(r.asked, "assertion"))
		return nil
	}
	for _, found := range r.first {
		for _, line := range found.lines(r.path) {
			cmd.PrintErrln(line)
		}
	}
	if more := r.failed - len(r.first); more > 0 {
		cmd.PrintErrf("… and %d more\n", more)
	}
	return &cli.Failure{
		Message: fmt.Sprintf("nothing was changed: %d of %s in %s failed", r.failed, cli.Count(r.asked, "assertion"), cli.Name(r.path)),
		Hint:    "correct the policy, or its tests",
	}
}
