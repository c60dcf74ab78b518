package definitions

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cmd/remit/cli"
)

// NewTestCommand returns the command that asks the questions of a file.
func NewTestCommand() *cobra.Command {
	var path string
	cmd := &cobra.Command{
		Use:        "test",
		SuggestFor: []string{"validate", "verify"},
		Short:      "Run the tests in a policy file, offline",
		Long: `Runs the checks in the tests section of a policy file, and reports each unexpected result with an
explanation. It needs no node or API key: it evaluates checks the same way a node does, using only
the contents of the file.

The exit code is 0 if all tests pass, 1 if a test fails, and 2 if the file is invalid.`,
		Example: `  remit test -f rights.yaml
  remit test --file rights.yaml`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			f, err := parseFile(cmd, path)
			if err != nil {
				return err
			}
			if err := f.resolve("the file", &project{}).failure(cmd, f.path); err != nil {
				return err
			}
			now := time.Now()
			m := newModel(f, now) // which costs more than all before
			if err := m.failure(cmd, f.path); err != nil {
				return err
			}
			append(f.openDoubts(&project{}), f.patternWarnings(&project{})...).warn(cmd, f.path)
			asked, failed, wrong := f.ask(m, now)
			if err := wrong.failure(cmd, f.path); err != nil {
				return err
			}
			switch {
			case asked == 0:
				cmd.PrintErrf("%s has no tests: add assertions under tests, such as: %s\n", cli.Name(f.path), sentenceForm)
				return nil
			case failed > 0:
				for s := range f.surprises(m, now) {
					if err := cli.WriteLines(cmd, []string{fmt.Sprintf("%s: %s: %s %s", where(f.path, s.at), s.question, cli.Holder(s.principal.text), s.why)}); err != nil {
						return err
					}
				}
				cmd.PrintErrf("%d of %s failed\n", failed, cli.Count(asked, "assertion"))
				return cli.ErrDiffers
			}
			return cli.WriteLines(cmd, []string{cli.Count(asked, "assertion") + " passed"})
		},
	}
	addFileFlag(cmd, &path)
	return cmd
}
