package policy

import (
	"cmp"
	"context"
	"errors"
	"os"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// Diff shows what a policy file would change, and saves that as a plan unless out is empty.
func Diff(cmd *cobra.Command, c *api.Connection, path, out string, prune bool) error {
	source, _ := os.Stat(path)
	if target, err := os.Stat(out); err == nil && target.Mode().IsRegular() && os.SameFile(source, target) {
		return cli.Usagef("--out %s would overwrite the policy file: choose another name for the plan", cli.ShellWord(out))
	}
	f, err := readFile(cmd, path)
	if err != nil {
		return err
	}
	return dialled(c, func(cmd *cobra.Command, node grpc.ClientConnInterface, _ []string) error {
		p, err := makePlan(c, cmd, node, f, planOptions{prune: prune, acceptsRepeats: true})
		if err != nil {
			return err
		}
		if out != "" {
			if err := cmp.Or(p.rejection, p.requireOneCall()); err != nil {
				return err
			}
		}
		result := p.show(cmd, c, node)
		if out != "" && (result == nil || errors.Is(result, cli.ErrDiffers)) {
			if err := p.write(out); err != nil {
				return err
			}
		}
		return result
	})(cmd, nil)
}

// show prints a plan, and who would gain and lose access. It fails if there is something to change.
func (p *plan) show(cmd *cobra.Command, c *api.Connection, node grpc.ClientConnInterface) error {
	if c.Output == cli.AsJSON {
		if err := p.writeJSON(cmd.OutOrStdout()); err != nil || len(p.changes) == 0 {
			return err
		}
		return cli.ErrDiffers
	}
	if err := p.print(cmd); err != nil || len(p.changes) == 0 {
		return err
	}
	if p.rejection != nil {
		cmd.PrintErrln("note: a deployment declares some of this, so remit apply rejects the file: use remit deploy, whose --dry-run shows the effect")
		return cli.ErrDiffers
	}
	effect, err := p.try(cmd.Context(), c, node)
	switch {
	case api.IsDenied(err): // the keys of reviews may read only
		cmd.PrintErrf("note: cannot show who gains and loses access, because this key is not allowed to dry-run the changes: %v\n", err)
	case status.Code(cause(err)) == codes.Unavailable, status.Code(cause(err)) == codes.DeadlineExceeded:
		cmd.PrintErrf("note: the preview of who gains and loses access timed out: %v\n", err)
	case err != nil:
		return err
	default:
		api.WarnOfUndoSize(cmd, effect.GetTooLargeToUndo())
		if err := cli.WriteLines(cmd, api.EffectLines(effect, c.Details)); err != nil {
			return err
		}
	}
	return cli.ErrDiffers
}

// print prints the changes for people.
func (p *plan) print(cmd *cobra.Command) error {
	if len(p.changes) == 0 && p.isSaved { // the project may have changed since
		return cli.WriteLines(cmd, []string{"the plan for project " + cli.Name(p.project) + " is empty: nothing to change"})
	}
	if len(p.changes) == 0 && p.keepsRules {
		return cli.WriteLines(cmd, []string{"nothing to change, but project " + cli.Name(p.project) + " keeps requirements or reservations that the file omits"})
	}
	if len(p.changes) == 0 {
		return cli.WriteLines(cmd, []string{"project " + cli.Name(p.project) + " matches the file: nothing to change"})
	}
	return cli.WriteLines(cmd, p.lines)
}

// maxTried is how many changes are tried: to say who gains and loses access by all of them can take as long as a call may.
const maxTried = 1000

// try tries the first changes without making them.
func (p *plan) try(ctx context.Context, c *api.Connection, node grpc.ClientConnInterface) (*changesv1.Effect, error) {
	first := firstCall(p.changes)
	first = first[:min(len(first), maxTried)]
	tried, err := c.DryRun(ctx, changesv1.NewChangesServiceClient(node), &changesv1.ApplyRequest{ProjectName: p.project, Changes: first})
	if err == nil && len(first) < len(p.changes) && tried.GetEffect() != nil {
		api.MarkUntried(tried.Effect, !p.takesAway())
	}
	return tried.GetEffect(), err
}
