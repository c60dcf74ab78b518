package policy

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
)

// Test runs the tests of policy files, without a node. Each can refer to the others.
func Test(cmd *cobra.Command, paths ...string) error {
	s, err := readSet(cmd, paths)
	if err != nil {
		return err
	}
	return s.test(cmd, s.files)
}

// Test runs the tests of the policy, but not those of its dependencies, without a node.
func (p *Policy) Test(cmd *cobra.Command) error {
	if err := p.set.requireComplete(cmd); err != nil {
		return cli.AddHint(err, DependencyHint)
	}
	return p.set.test(cmd, []*file{p.file})
}

// DependencyHint follows an error that can be about another team's definition.
const DependencyHint = "to refer to another team's definitions or types, list its directory under depends_on in remit.yaml"

func (s *fileSet) test(cmd *cobra.Command, tested []*file) error {
	if err := s.requireTestable(cmd, tested); err != nil {
		return err
	}
	asked, failed := 0, 0
	for _, f := range tested {
		misfits, warnings := s.misfitsOf(f)
		slices.Concat(f.openDoubts(&project{}), warnings).warn(cmd, f.path)
		all := s.combined(f)
		askedHere, failedHere, wrong := all.ask(s.whole, s.madeAt)
		if err := append(wrong, misfits...).failure(cmd, f.path); err != nil {
			if len(misfits) > 0 && s.enforcement() == nil {
				return cli.AddHint(err, "types are enforced by default: correct the file or the types, or set enforce_types: false")
			}
			return err
		}
		asked += askedHere
		failed += failedHere
		if failedHere == 0 {
			continue
		}
		for found := range all.surprises(s.whole, s.madeAt) {
			if err := cli.WriteLines(cmd, found.lines(f.path)); err != nil {
				return err
			}
		}
	}
	switch {
	case asked == 0:
		cmd.PrintErrf("%s has no tests: add assertions under tests, such as: %s\n", cli.Name(tested[0].path), sentenceForm)
		return nil
	case failed > 0:
		cmd.PrintErrf("%d of %s failed\n", failed, cli.Count(asked, "assertion"))
		return cli.ErrDiffers
	}
	return cli.WriteLines(cmd, []string{cli.Count(asked, "assertion") + " passed"})
}

// requireTestable prepares the rows of the tests, and the model.
func (s *fileSet) requireTestable(cmd *cobra.Command, tested []*file) error {
	if err := s.requireDistinct(cmd); err != nil {
		return err
	}
	if err := s.requireComplete(cmd); err != nil {
		return err
	}
	for _, f := range tested {
		if err := append(f.bindRows(), f.doubtfulRestrictions(&project{})...).failure(cmd, f.path); err != nil {
			return err
		}
	}
	return s.validate(cmd) // which costs more than all before
}

// misfitsOf validates a file against the types of all.
func (s *fileSet) misfitsOf(f *file) (wrong, warnings mistakes) {
	typed := *f
	typed.types.enforced = new(s.enforcesTypes())
	wrong, warnings = typed.ownMisfits()
	if !s.mustFitTypes(f) {
		return nil, append(wrong, warnings...)
	}
	return wrong, warnings
}

// lines describes a failed assertion.
func (s surprise) lines(path string) []string {
	line := fmt.Sprintf("%s: %s: %s", where(path, s.at), s.question, s.why)
	return append([]string{line}, mapped(s.reasons, func(reason string) string { return "  " + reason })...)
}
