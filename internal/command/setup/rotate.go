package setup

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
)

// A step is a part of a rotation. All nodes must have one before any gets the next.
type step string

const (
	stepAdd    step = "add"    // nodes accept the new secret too
	stepUse    step = "use"    // nodes use the new secret, and still accept the old
	stepRetire step = "retire" // nodes accept only the new secret
)

var stepNames = []string{string(stepAdd), string(stepUse), string(stepRetire)}

// progress is how far the latest rotation of a secret has come. The zero value means that there was none.
type progress struct {
	Step       step `json:"step,omitempty"`
	Incomplete bool `json:"incomplete,omitempty"`
}

// next returns the step to run now.
func (p progress) next() step {
	switch {
	case p.Incomplete:
		return p.Step
	case p.Step == stepAdd:
		return stepUse
	case p.Step == stepUse:
		return stepRetire
	}
	return stepAdd
}

func (p progress) isUnderWay() bool { return p.Incomplete || p.next() != stepAdd }

// checkOrder accepts the next step, and a repetition of the last. secret is the name of the rotation's command.
func (d *directory) checkOrder(secret string, p progress, wanted step) error {
	next := d.stepCommand(secret, p.next())
	switch {
	case wanted == p.Step || wanted == p.next():
		return nil
	case p.Incomplete:
		return d.interrupted(secret, p)
	case p.isUnderWay():
		return &cli.Failure{
			Message: fmt.Sprintf("step %s is out of order: the last step was %s", wanted, p.Step),
			Hint:    "once all nodes have that step, run " + next,
		}
	}
	return &cli.Failure{Message: fmt.Sprintf("step %s is out of order: no rotation is in progress", wanted), Hint: "start one with " + next}
}

func (d *directory) interrupted(secret string, p progress) error {
	return &cli.Failure{
		Message: fmt.Sprintf("step %s of a rotation was interrupted", p.Step),
		Hint:    "complete it with " + d.stepCommand(secret, p.Step),
	}
}

func (d *directory) stepCommand(secret string, s step) string {
	flags := []string{"--dir", d.path}
	if secret == gossipCommand && s == stepAdd {
		flags = append(flags, "--current", "FILE")
	}
	return cli.Command("rotate", []string{secret, string(s)}, flags...)
}

// nextStep is the last line of a step's output.
func (d *directory) nextStep(secret string, p progress) string {
	if p.isUnderWay() {
		return "next, once that is done everywhere: " + d.stepCommand(secret, p.next()) + "\n"
	}
	return fmt.Sprintf("that completes the rotation: replace any copy of %s that you keep for a recovery\n", cli.Name(d.path))
}

func parseStep(arg string) (step, error) {
	if !slices.Contains(stepNames, arg) {
		return "", cli.Usagef("invalid STEP %q: expected add, use or retire", arg)
	}
	return step(arg), nil
}

// NewRotateCommand returns the commands that replace the secrets in the directory of remit setup.
func NewRotateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rotate",
		Short: "Replace the CA or the gossip key of a cluster",
		Long: `Replaces secrets in the directory that remit setup created, so that a recovery from that directory
does not bring back a retired one. The commands do not contact the nodes. They print what to copy to
them.

A rotation has three steps: add, use and retire. Finish each step on all nodes before you run the
next. You can repeat the last step, which also completes an interrupted one.`,
		Example: `  remit rotate ca add --dir cluster
  remit rotate for-recovery --dir cluster`,
	}
	return cli.CommandGroup(cmd, newRotateCACommand(), newRotateGossipKeyCommand(), newRotateForRecoveryCommand())
}
