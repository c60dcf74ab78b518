package deploy

import (
	"context"
	"errors"
	"fmt"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/relay/store"
)

// A released transition cannot be taken back, and no other can start from it. If it cannot finish either, only a load replaces it.

// whyStuck returns nothing unless no relay can finish the installed transition. All requests fail during a load, so a problem that
// passes, or that needs only a privilege or a confirmation, does not count.
func (d *Deployer) whyStuck(ctx context.Context, state *store.State) (string, error) {
	if state == nil || !state.Frontier().IsSwitching() {
		return "", nil
	}
	withheld, err := d.withheldProblem(ctx)
	if err != nil || withheld != "" {
		return "", err
	}
	if state.Progress.TransitionProblem != "" {
		return state.Progress.TransitionProblem, nil
	}
	return d.Database.TransitionMisfit(ctx, state)
}

// finishSwitch waits for a released transition. If that is stuck, it leaves it to the plan.
func (d *Deployer) finishSwitch(ctx context.Context, digest string) (isFinished bool, _ error) {
	d.Say("finishing an interrupted deployment")
	_, cause := d.awaitState(ctx, digest, isSwitched)
	if cause == nil || errors.Is(cause, errOutdated) {
		return cause == nil, cause
	}
	failure := &cli.Failure{
		Message: fmt.Sprintf("cannot finish an interrupted deployment: %v", cause),
		Hint:    "fix that, and run remit deploy again",
		Cause:   cause,
	}
	state, err := d.Database.ReadState(ctx)
	if err != nil {
		return false, failure
	}
	why, err := d.whyStuck(ctx, state)
	if err != nil || why == "" {
		return false, failure
	}
	return false, nil
}
