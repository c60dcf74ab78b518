package policy

import (
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/planner"
)

// A Policy is what other owners of a project's data need to know of a policy file.
type Policy struct {
	planner.State
	Path string
	// Types are those that the file's records and its mapping must fit, or nil. They include those of the dependencies.
	Types *fsm.Schema
	// Dependencies are the files that were read with this one, in their order. They have no Types, no tests and no dependencies.
	Dependencies []*Policy

	file *file
	set  *fileSet
	// awaitsProject is whether the tests have yet to run, because they need what only the project has.
	awaitsProject bool
}

// ReadPolicy reads a file, and those to whose definitions it can refer. It needs no node, and prints the errors in the files.
func ReadPolicy(cmd *cobra.Command, path string, dependencies ...string) (*Policy, error) {
	s, err := readSet(cmd, slices.Concat([]string{path}, dependencies))
	if err != nil {
		return nil, err
	}
	p := newPolicy(s.files[0], s)
	for _, f := range s.files[1:] {
		f.tests = nil // which are their authors' to run
		p.Dependencies = append(p.Dependencies, newPolicy(f, &fileSet{files: []*file{f}}))
	}
	if s.mustFitTypes(p.file) {
		p.Types = p.file.types.schema
	}
	if p.file.lacksRowTypes() {
		return p, nil
	}
	return p, p.file.bindRows().failure(cmd, p.Path)
}

// ReadPolicies reads files of equal rank, whose types must be complete, and must bypass none of their links. The first with types has the
// Types of all.
func ReadPolicies(cmd *cobra.Command, paths []string) ([]*Policy, error) {
	p, err := ReadPolicy(cmd, paths[0], paths[1:]...)
	if err != nil {
		return nil, err
	}
	all := p.WithDependencies()
	typed := slices.IndexFunc(all, func(one *Policy) bool { return one.file.types.isDeclared })
	if typed >= 0 {
		p.Types = nil
		all[typed].Types = p.file.types.schema
	}
	if err := p.set.requireAllTypes(cmd); err != nil {
		return nil, err
	}
	return all, p.set.requireNoBypass(cmd)
}

func newPolicy(f *file, s *fileSet) *Policy {
	records, _ := f.records(time.Now())
	return &Policy{State: records, Path: f.path, file: f, set: s}
}

// mustFitTypes is false for a file without types, unless they are enforced: another team's types do not describe its resources.
func (s *fileSet) mustFitTypes(f *file) bool { return f.types.isDeclared || s.enforcesTypes() }

// WithDependencies returns the policy, and then its dependencies.
func (p *Policy) WithDependencies() []*Policy { return slices.Concat([]*Policy{p}, p.Dependencies) }

// Reserves reports whether the file or a dependency reserves a permission.
func (p *Policy) Reserves(permission string) bool {
	reserved := planner.Record{Kind: planner.Reserved, Name: permission}
	return slices.ContainsFunc(p.WithDependencies(), func(one *Policy) bool { return one.Has(reserved) })
}

// Validate fails for files that no project would accept, and prints their errors.
func (p *Policy) Validate(cmd *cobra.Command) error {
	if err := p.set.requireDistinct(cmd); err != nil {
		return err
	}
	if p.set.combined(p.file).references().areMany() {
		return nil
	}
	return p.set.validate(cmd)
}

// EmptyPolicy declares nothing.
func EmptyPolicy() *Policy {
	f := newFile("")
	return newPolicy(f, &fileSet{files: []*file{f}})
}

// Digest returns the SHA-256 of the file's text, in hexadecimal.
func (p *Policy) Digest() string { return p.file.digest }

// Project returns the one that the file names, or nothing.
func (p *Policy) Project() string { return p.file.project.text }

// Choose makes a command about that project, and fails if a flag names another.
func (p *Policy) Choose(cmd *cobra.Command) error { return choose(cmd, p.Path, p.Project()) }

// EnforcesTypes reports whether a new project with the file and its dependencies would enforce its types. An existing one can differ.
func (p *Policy) EnforcesTypes() bool { return p.set.enforcesTypes() }

// Enforcement returns what the file and its dependencies say with enforce_types, or nil.
func (p *Policy) Enforcement() *bool { return p.set.enforcement() }
