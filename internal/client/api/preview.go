package api

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
)

// A Preview says what a change would come to before it is made: who gains, and who loses access.
type Preview struct {
	// Deed is what the change does beside that, such as "create role editor". A dry run says it first.
	Deed string
	// Whole is whether the deed says all that there is to say to people.
	Whole bool
	// Warned is whether the command has already said that it is too large to undo.
	Warned bool
	// Lifts is whether the change lifts a restriction. Then Agree also asks about access that is gained.
	Lifts bool
	// OnlyAdds is whether the command knows that none of its changes takes access away. It speaks for those that a node did not preview.
	OnlyAdds bool
	// MeetsRequirement is whether all that everyone gains is a permission that others require, which makes nothing public.
	MeetsRequirement bool
	dryRun           bool
	effect           *changesv1.Effect // nil if nobody knows, for example because the key may not see it
}

// AddFlag gives a command the flag --dry-run.
func (p *Preview) AddFlag(cmd *cobra.Command) {
	usage := "show who would gain or lose access, without changing anything"
	if p.Whole {
		usage = "show what would happen, without changing anything"
	}
	cmd.Flags().BoolVar(&p.dryRun, "dry-run", false, usage)
	if !p.Whole {
		cli.AddDetailsFlag(cmd)
	}
}

// IsDryRun reports whether --dry-run is given.
func (p *Preview) IsDryRun() bool { return p.dryRun }

// Only tries changes if --dry-run asks for that, shows the effect, and then the command is done. Otherwise, it does nothing.
func (p *Preview) Only(c *Connection, cmd *cobra.Command, changes ...*changesv1.Change) (done bool, err error) {
	if !p.dryRun || len(changes) == 0 {
		return false, nil
	}
	return p.Try(c, cmd, changes...)
}

// Try tries changes, the first of them if one call cannot have them all: then the effect says that there is more. With --dry-run, it shows
// the effect, and that is all: the command is done.
func (p *Preview) Try(c *Connection, cmd *cobra.Command, changes ...*changesv1.Change) (done bool, err error) {
	if c.Output == cli.AsJSON && !p.dryRun { // for scripts, which ask for it if they want it
		return false, nil
	}
	ctx := cmd.Context()
	if !p.dryRun {
		short, cancel := Aside(ctx)
		defer cancel()
		ctx = short
	}
	first := firstCall(changes)
	request := &changesv1.ApplyRequest{ProjectName: c.Project, Changes: first, DryRun: true}
	client := changesv1.NewChangesServiceClient(c.node)
	var tried *changesv1.ApplyResponse
	if p.dryRun || c.Details {
		tried, err = c.DryRun(ctx, client, request)
	} else { // one page, because every write waits for this
		tried, err = client.Apply(ctx, request)
	}
	if len(first) < len(changes) && tried.GetEffect() != nil {
		MarkUntried(tried.Effect, p.OnlyAdds)
	}
	if !p.Warned {
		WarnOfUndoSize(cmd, tried.GetEffect().GetTooLargeToUndo())
	}
	if !p.dryRun {
		if p.effect = tried.GetEffect(); reason.Of(err) == "TIMED_OUT" {
			p.effect = &changesv1.Effect{More: true, TimedOut: true, OnlyAdds: &p.OnlyAdds}
		}
		return false, nil
	}
	if err != nil {
		if missing := reason.Metadata(err)["permission"]; missing == "principal.list" || missing == "principal.assignment.list" {
			err = ExplainLook(err, "--dry-run requires "+missing+" to show whose access changes; the command itself may not require it")
		}
		return true, err
	}
	defer c.NoteLinked(cmd, tried.GetEffect())
	return true, c.Print(cmd, tried, func() error {
		var lines []string
		if p.Deed != "" {
			lines = []string{"would " + p.Deed}
		}
		if !p.Whole {
			effect := EffectLines(tried.GetEffect(), c.Details)
			if p.MeetsRequirement {
				effect[0] = strings.Replace(effect[0], "everyone gains access", "everyone gains a required permission", 1)
			}
			lines = append(lines, effect...)
		}
		return cli.WriteLines(cmd, lines)
	})
}

// Confirm is Try, followed by Agree unless the command is done.
func (p *Preview) Confirm(c *Connection, cmd *cobra.Command, confirm *cli.Confirmation, changes ...*changesv1.Change) (done bool, err error) {
	if done, err = p.Try(c, cmd, changes...); done || err != nil {
		return done, err
	}
	return false, p.Agree(cmd, confirm)
}

// IsUnknown reports whether nobody could say who gains and who loses access.
func (p *Preview) IsUnknown() bool { return p.effect == nil }

// IsTooLargeToUndo reports whether the change is known to be more than the history can keep.
func (p *Preview) IsTooLargeToUndo() bool {
	large := p.effect.GetTooLargeToUndo()
	return large != nil && (len(large.Groups) > 0 || !large.Incomplete)
}

// Loss says how many principals lose access, or else which groups. It returns nothing if nobody does. An incomplete preview shows that only
// if the node says that the change only adds access.
func (p *Preview) Loss() string {
	e := p.effect
	known := cmp.Or(groupWords(e, false, "lose"), unmetWords(e, false, "lose"))
	switch {
	case e.GetLosing() > 0:
		return EffectWords(&changesv1.Effect{Losing: e.GetLosing(), EveryoneLoses: e.GetEveryoneLoses(), More: e.GetMore()})
	case e.GetOnlyAdds() || p.OnlyAdds:
		return known
	case e.GetTimedOut():
		return unknownLoss + " (the preview timed out)"
	case known == "" && e.GetRedacted():
		return unknownLoss + " (the preview is redacted)"
	case known == "" && e.GetMore():
		return unknownLoss + " (the preview is incomplete)"
	}
	return known
}

// Agree asks at a terminal if somebody loses access. Without one, it says so: scripts are older than the question.
func (p *Preview) Agree(cmd *cobra.Command, confirm *cli.Confirmation) error {
	loss := p.Loss()
	if p.Lifts && (p.effect.GetMore() || len(EffectLines(p.effect, false)) > 1) {
		loss = EffectWords(p.effect)
	}
	switch {
	case loss == "" || confirm.Yes:
		return nil
	case cli.IsTerminal(cmd.InOrStdin()):
		for _, line := range EffectLines(p.effect, cli.WantsDetails(cmd))[1:] { // the question has the first
			cmd.PrintErrln(line)
		}
		return confirm.Agree(cmd, "With this change, "+loss+".", "with this change, "+loss)
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "confirmation skipped (no terminal): %s\n", loss)
	return nil
}
