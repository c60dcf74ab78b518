package definitions

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cmd/remit/cli"
)

// Test runs the tests of a policy file, without a node.
func Test(cmd *cobra.Command, path string) error {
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
}
