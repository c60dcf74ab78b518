// Package tenantrestore resets one tenant to its state in a backup.
//
// It reads the tenant from both sides as an export, decides which of the source's records may return, and leaves the comparison and the
// order of the changes to the planner. The changes are ordinary transactions, so a node authorizes, previews and undoes them like any others.
package tenantrestore

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/backup/backupsource"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/plantext"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// Options are the flags of remit restore.
type Options struct {
	On                              cli.Resource
	From, Organisation, FromProject string
	Backup                          backupsource.Source
	DryRun, Readmit, Reopen, Hold   bool
	Confirm                         cli.Confirmation
}

// Run restores the tenant.
func Run(cmd *cobra.Command, c *api.Connection, o *Options) error {
	on, err := parseTenant(string(o.On))
	if err != nil {
		return err
	}
	if o.From == "" {
		return cli.Usagef("--from is required: specify the URL or directory of a backup, or a snapshot file")
	}
	return api.Dialled(c, changesv1.NewChangesServiceClient, api.OfProject(c, func(cmd *cobra.Command, client changesv1.ChangesServiceClient, _ []string) error {
		return (&restore{Options: o, cmd: cmd, c: c, changes: client, tenant: on}).run()
	}))(cmd, nil)
}

func parseTenant(text string) (tenant, error) {
	pattern, err := index.ParsePattern(text)
	switch {
	case err != nil:
		return "", cli.Usagef("--on %s: %v", cli.ShellWord(text), err)
	case pattern == "/":
		return "", cli.Usagef("--on /: specify one tenant, such as /ws/1; to restore the whole cluster, use remit snapshot restore")
	case strings.Contains(pattern+"/", "/"+index.Wildcard+"/"):
		return "", cli.Usagef("--on %s: a tenant's path has no wildcards: restore each tenant separately", cli.ShellWord(text))
	}
	return tenant(pattern), nil
}

// A restore is one run of the command.
type restore struct {
	*Options
	cmd     *cobra.Command
	c       *api.Connection
	changes changesv1.ChangesServiceClient
	tenant  tenant
}

func (r *restore) run() error {
	if r.c.Project == api.AdminProject || r.FromProject == api.AdminProject {
		return &cli.Failure{Message: "the project " + api.AdminProject + " holds admin permissions, and has no tenants", Hint: "choose another with --project"}
	}
	from, err := r.openSource()
	if err != nil {
		return err
	}
	p, err := r.plan(from)
	if err == nil {
		err = r.preview(p)
	}
	if err != nil {
		return err
	}
	isJSON := r.c.Output == cli.AsJSON
	if !isJSON {
		if err := cli.WriteLines(r.cmd, p.lines(r.c.Details)); err != nil {
			return err
		}
	}
	if !r.DryRun {
		err = r.execute(p)
	} else if r.needsReadmit(p) {
		r.cmd.PrintErrf("note: without --readmit, this restore fails, because no principal has anything in %s now\n", cli.Name(string(r.tenant)))
	}
	if isJSON { // also after an error, since it says how far the restore got
		if failed := p.writeJSON(r.cmd.OutOrStdout()); err == nil {
			err = failed
		}
	}
	return err
}

func (r *restore) needsReadmit(p *plan) bool {
	return p.isAbandoned && !r.Readmit && len(p.Readmissions) > 0
}

// execute asks for confirmation, and applies the plan.
func (r *restore) execute(p *plan) error {
	name := cli.Name(string(r.tenant))
	if r.needsReadmit(p) {
		return &cli.Failure{
			Message: fmt.Sprintf("nothing changed: no principal has anything in %s now, so nobody could use the restored tenant", name),
			Hint:    "--readmit lets the listed principals back in",
		}
	}
	if len(p.steps) == 0 && !r.Hold {
		return nil
	}
	changes := cli.Count(len(p.steps), "change")
	if err := r.Confirm.Agree(r.cmd, fmt.Sprintf("Restore %s with %s?", name, changes), fmt.Sprintf("this restores %s with %s", name, changes)); err != nil {
		return err
	}
	if r.Hold {
		release, err := r.hold(p)
		if err != nil {
			return failure("nothing was restored: cannot stop everyone on "+name+": ", err, "")
		}
		defer r.cmd.PrintErrln(release)
	}
	known := len(p.LeftOut)
	err := r.apply(p)
	if r.c.Output == cli.AsJSON {
		return err
	}
	lines := plantext.Section("also left out", cli.Map(p.LeftOut[known:], omission.String))
	if err == nil {
		lines = append(lines, fmt.Sprintf("restored %s: %s", name, cli.Count(p.Applied, "change")))
	}
	if err == nil && p.Applied > 0 {
		lines = append(lines, "to undo: "+r.undoCommand(p.Revision))
	}
	if failed := cli.WriteLines(r.cmd, lines); err == nil {
		err = failed
	}
	return err
}

// hold stops everyone on the tenant, and says how to release it. That is an undo, which lifts no other stop, and conflicts if somebody has
// placed the same one meanwhile.
func (r *restore) hold(p *plan) (release string, _ error) {
	stop := &planner.Difference{Action: planner.Stop, Record: planner.Record{Kind: planner.StoppedOn, Principal: fsm.Everyone, Resource: p.Tenant}}
	if p.desired.Has(stop.Record) {
		return "--hold has added no stop, because everyone is stopped on " + cli.Name(p.Tenant) + " anyway; if an earlier run did that, use its command", nil
	}
	applied, err := r.changes.Apply(r.cmd.Context(), &changesv1.ApplyRequest{ProjectName: r.c.Project, Changes: []*changesv1.Change{stop.Change()}})
	if err != nil {
		return "", err
	}
	at, err := api.ParsePosition(applied.Token)
	p.HoldRevision = at.Revision
	return "everyone is stopped on " + cli.Name(p.Tenant) + "; to release it: " + r.undoCommand(at.Revision), err
}
