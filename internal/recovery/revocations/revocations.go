// Package revocations repeats the removals of access that a recovery or a restore has lost.
//
// It reads the lost events from any of their sources, keeps the last decision about each record, and takes away what the cluster gives beyond
// that. It never gives access, so a run can be interrupted and repeated anywhere.
package revocations

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/backup"
	"github.com/remit-io/remit/internal/backup/backupsource"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner/plantext"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

// Options are the arguments and flags of remit recover revocations.
type Options struct {
	AuditLogs   []string
	From, Epoch string
	Backup      backupsource.Source
	After       uint64
	Except      Revisions
	// Include has the epochs of other clusters in the backup whose removals were lost too.
	Include []string
	DryRun  bool
	Confirm cli.Confirmation
}

// A repair is one run of the command.
type repair struct {
	*Options
	report
	cmd  *cobra.Command
	c    *api.Connection
	me   *organisationv1.WhoAmIResponse
	loss *loss
	// organisations are those that the run repairs, the caller's own first. coversAll means that the cluster has no others.
	organisations []*organisationv1.Organisation
	coversAll     bool
	// needsRepair means that a release waits for this loss.
	needsRepair bool
	// reachesBase means that the backup or an audit log goes on at least to the last change that was not lost.
	reachesBase bool
	recent      recentGrants
}

// A report is the command's output.
type report struct {
	LostEpoch string `json:"epoch"`
	LostAfter uint64 `json:"after_revision"`
	// KnownUntil is the time of the last change of that epoch that the sources have.
	KnownUntil time.Time               `json:"known_until,omitzero"`
	Removals   plantext.List[*removal] `json:"removals"`
	Gaps       plantext.List[string]   `json:"gaps"`
	Notes      plantext.List[string]   `json:"notes"`
	// Repaired has the IDs of the organisations for which the run has confirmed the repair.
	Repaired  plantext.List[string]   `json:"repaired_organisations"`
	NewOwners plantext.List[newOwner] `json:"new_owner_keys"`
}

// Run repeats the lost removals.
func Run(cmd *cobra.Command, c *api.Connection, o *Options) (err error) {
	r := &repair{Options: o, cmd: cmd, c: c, recent: newRecentGrants()}
	r.me, err = organisationv1.NewOrganisationServiceClient(c.Node()).WhoAmI(cmd.Context(), &organisationv1.WhoAmIRequest{
		Pagination: api.Page(1), Consistency: organisationv1.Consistency_FULLY_CONSISTENT,
	})
	for _, step := range []func() error{r.findLoss, r.findOrganisations, r.readSources, r.Except.requireUsed, r.plan} {
		if err == nil {
			err = step()
		}
	}
	if err != nil {
		return err
	}
	err = r.say(r.lines()...)
	if err == nil && !o.DryRun {
		err = r.execute()
	}
	if c.Output == cli.AsJSON { // also after an error, since it says how far the run got
		err = cmp.Or(err, cli.WriteIndented(cmd.OutOrStdout(), r.report))
	}
	return err
}

func (r *repair) findLoss() error {
	here, err := api.ParsePosition(r.me.Token)
	if err != nil {
		return err
	}
	epoch, isID := fsm.ParseID(r.Epoch)
	ancestors, base := api.Ancestors(r.me), fsm.Ancestor{Epoch: epoch, Revision: r.After}
	lineage := r.me.GetLineage().GetAncestors()
	i := slices.IndexFunc(ancestors, func(a fsm.Ancestor) bool { return r.Epoch == "" || a.Epoch == epoch })
	if r.Epoch == "" { // a backup can be from the middle of an earlier repair
		i = max(i, slices.IndexFunc(lineage, (*organisationv1.Ancestor).GetNeedsRepair))
	}
	r.needsRepair = i >= 0 && lineage[i].NeedsRepair && r.After == 0
	switch {
	case r.Epoch != "" && (!isID || epoch == here.Epoch):
		return cli.Usagef("invalid --epoch %s: expected the ID of an earlier epoch, from remit backup list or the audit log", cli.ShellWord(r.Epoch))
	case r.Epoch == "" && r.After != 0:
		return cli.Usagef("--after requires --epoch")
	case r.After != 0: // without a time, no other epoch counts as lost
		if slices.ContainsFunc(lineage, (*organisationv1.Ancestor).GetNeedsRepair) {
			r.Notes = append(r.Notes, "a run with --after does not count for remit release")
		}
	case i < 0:
		return &cli.Failure{
			Message: "the cluster has no record of such a recovery or restore",
			Hint:    "if an earlier release made one, name the state that it restored with --epoch and --after",
		}
	default:
		base = ancestors[i]
		if r.needsRepair && slices.ContainsFunc(lineage[i+1:], (*organisationv1.Ancestor).GetNeedsRepair) {
			r.Notes = append(r.Notes, "the recovery before this one is unrepaired too, so run this command once more")
		} else if !r.needsRepair && i+1 < len(ancestors) {
			r.Notes = append(r.Notes, "unless you have done so, also repair the recovery before this one, with --epoch "+ancestors[i+1].Epoch.String())
		}
	}
	r.loss, r.LostEpoch, r.LostAfter = newLoss(base, here, r.Except), base.Epoch.String(), base.Revision
	return nil
}

func (r *repair) removals(wanted func(*removal) bool) []*removal {
	return slices.DeleteFunc(slices.Clone(r.Removals), func(one *removal) bool { return !wanted(one) })
}

const leftToRelay = "left to the relay, because a mapping owns these records: they end with their rows"

func (r *repair) lines() []string {
	lines := []string{fmt.Sprintf("lost: the changes after revision %d of epoch %s", r.LostAfter, r.LostEpoch)}
	if !r.KnownUntil.IsZero() {
		lines = append(lines, "the sources end at "+backup.FormatTime(r.KnownUntil)+", so repeat any later revocations yourself")
	} else {
		lines = append(lines, "the sources have none of them")
	}
	pending := r.removals((*removal).isPending)
	if len(pending) == 0 {
		lines = append(lines, "nothing to repeat")
	}
	return slices.Concat(lines, plantext.Section(cli.Count(len(pending), "removal"), cli.Map(pending, (*removal).String)),
		section("cannot be repeated", r.Removals, (*removal).hasProblem), section(leftToRelay, r.Removals, (*removal).isMapped),
		plantext.Section("gaps in the source", r.Gaps), plantext.Section("notes", r.Notes))
}

// section lists the wanted ones of some removals.
func section(title string, all []*removal, wanted func(*removal) bool) []string {
	var lines []string
	for _, one := range all {
		if wanted(one) {
			lines = append(lines, one.String())
		}
	}
	return plantext.Section(title, lines)
}

func (r *repair) execute() error {
	pending := r.removals((*removal).isPending)
	count := cli.Count(len(pending), "removal")
	if len(pending) > 0 {
		if err := r.Confirm.Agree(r.cmd, "Repeat "+count+"?", "this repeats "+count); err != nil {
			return err
		}
	}
	err := r.apply()
	done := fmt.Sprintf("repeated %d of %s", len(r.removals(func(one *removal) bool { return one.IsRepeated })), count)
	if err != nil {
		return cli.Hinted(err, done+": run the command again to continue")
	}
	var lines []string
	if len(pending) > 0 {
		lines = slices.Concat(section("rejected", pending, (*removal).hasProblem), section(leftToRelay, pending, (*removal).isMapped), []string{done})
	}
	if len(r.Repaired) > 0 {
		lines = append(lines, "recorded the repair of "+cli.Count(len(r.Repaired), "organisation")+" for remit release")
	}
	if err := r.say(lines...); err != nil {
		return err
	}
	if left := len(r.removals((*removal).hasProblem)); left > 0 {
		return &cli.Failure{
			Message: "access may remain: " + cli.Count(left, "removal") + " could not be repeated",
			Hint:    "handle each as listed; --except then leaves its revision out",
		}
	} else if len(r.Gaps) > 0 {
		return &cli.Failure{Message: "access may remain: " + r.Gaps[0], Hint: "add the backup or further audit logs, or use another node's audit log instead"}
	}
	return nil
}
