package impact

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
)

// maxExamples is how many records stand for those that are too many to list.
const maxExamples = 3

// headings has the kinds of records, in the order in which they are printed.
var headings = []struct {
	kind fsm.RestrictionKind
	text string
}{
	{fsm.RestrictionStop, "stopped principals are resumed"},
	{fsm.RestrictionInvalidatedKey, "invalidated or deleted keys work again"},
	{fsm.RestrictionDeactivatedUser, "users deactivated by SCIM are active again"},
	{fsm.RestrictionDeletedUser, "users deleted by SCIM are active again"},
	{fsm.RestrictionProvider, "deleted or reconfigured identity providers accept tokens as before"},
	{fsm.RestrictionDeletedProject, "deleted projects are restored, with their grants"},
	{fsm.RestrictionClosedResource, "closed resources are opened"},
	{fsm.RestrictionRoleConditions, "roles lose conditions"},
	{fsm.RestrictionRequirement, "permissions lose requirements"},
	{fsm.RestrictionReserved, "permissions are no longer reserved"},
	{fsm.RestrictionResourceStop, "stops on resources are lifted"},
	{fsm.RestrictionLinkLimit, "links lose their limits"},
	{fsm.RestrictionExpiry, "expiries are removed or extended"},
	{kindGrant, "revoked grants return"},
	{kindMembership, "removed members return"},
	{kindLink, "removed links return"},
	{kindRolePermission, "roles regain permissions"},
}

// Lines returns the report as text, which is empty without findings. The subject, such as "The restore", begins its titles.
func (r *Report) Lines(subject string) []string {
	return slices.Concat(r.returningLines(subject), r.destroyedLines(subject), r.lostRecordLines(subject), r.keptKeyLines())
}

func (r *Report) returningLines(subject string) []string {
	if len(r.Returning) == 0 {
		return nil
	}
	lines := []string{subject + " gives this access back, grouped by the change that took it away:"}
	for _, g := range r.Returning {
		lines = append(lines, "  "+r.title(g)+":")
		for _, heading := range headings {
			lines = append(lines, r.kindLines(g, heading.kind, heading.text)...)
		}
	}
	lines = append(lines, "To take it away again, use remit recover revocations.")
	if slices.ContainsFunc(r.Returning, func(g *Group) bool { return g.Revisions != "" }) {
		lines = append(lines, "If one of these changes was a mistake, pass its revisions in --except.")
	}
	return lines
}

// title says which change a group is. It ends with the revisions, which can be many.
func (r *Report) title(g *Group) string {
	if g.Revisions == "" {
		return g.About
	}
	title := g.Call
	if g.Calls > 1 {
		title += " (" + cli.Count(g.Calls, "call") + ")"
	}
	switch {
	case g.Person != "":
		title += " by " + cli.Name(g.Person)
	case g.KeyID != "":
		title += " by key " + cli.Name(cmp.Or(g.KeyName, g.KeyID))
	default:
		title += " by the cluster"
	}
	if g.OnBehalfOf != "" {
		title += " for " + cli.Name(g.OnBehalfOf)
	}
	if first, last := g.FirstTime.Format(time.RFC3339), g.LastTime.Format(time.RFC3339); first == last {
		title += " at " + first
	} else {
		title += " from " + first + " to " + last
	}
	if g.Reason != "" {
		title += fmt.Sprintf(", reason %q", g.Reason)
	}
	if g.Operation != "" && g.Calls > 1 {
		title += ", operation " + cli.Name(g.Operation)
	}
	if g.Epoch != r.epoch {
		title += ", in epoch " + g.Epoch
	}
	if g.Calls > 1 {
		return title + ", revisions " + g.Revisions
	}
	return title + ", revision " + g.Revisions
}

func (r *Report) kindLines(g *Group, kind fsm.RestrictionKind, heading string) []string {
	total := g.Totals[kind]
	if total == 0 {
		return nil
	}
	lines := []string{fmt.Sprintf("    %s (%d):", heading, total)}
	isLarge := total > g.limit && !g.listsFirst
	shown := 0
	for _, record := range g.Records {
		if record.Kind == kind && (!isLarge || shown < maxExamples) {
			lines = append(lines, "      "+r.recordLine(record))
			shown++
		}
	}
	if shown < total {
		lines = append(lines, fmt.Sprintf("      and %d more", total-shown))
	}
	return lines
}

func (r *Report) recordLine(record Record) string {
	line := cli.Name(record.Name)
	if record.Detail != "" {
		line += " (" + cli.Printable(record.Detail) + ")"
	}
	at := Location{Organisation: r.organisationName(record.OrganisationID), Project: record.Project}
	if record.Kind == fsm.RestrictionDeletedProject {
		at.Project = ""
	}
	return line + at.phrase()
}

func (l Location) phrase() string {
	phrase := " of organisation " + cli.Name(l.Organisation)
	if l.Project != "" {
		return " in project " + l.Project + phrase
	}
	return phrase
}

func (r *Report) destroyedLines(subject string) []string {
	if len(r.Destroyed) == 0 {
		return nil
	}
	lines := []string{subject + " destroys the following:"}
	needsSnapshot := false
	for _, loss := range r.Destroyed {
		lines = append(lines, "  "+loss.line())
		for _, note := range loss.Notes {
			lines = append(lines, "    "+note)
		}
		for _, command := range loss.Commands {
			lines = append(lines, "      "+command)
			needsSnapshot = needsSnapshot || strings.Contains(command, newerSnapshot)
		}
	}
	lines = append(lines, "To replace one, run its commands on the restored cluster, with an owner key of its organisation.")
	if needsSnapshot {
		lines = append(lines, newerSnapshot+" is a snapshot of the newer data. Create it with remit snapshot save before a restore, "+
			"or with remit backup extract.")
	}
	return lines
}

func (l Loss) line() string {
	line := string(l.Kind)
	if l.Name != "" { // a project's only mapping or deployment needs none
		line += " " + cli.Name(l.Name)
	}
	if l.Kind == LostKey {
		line += " (" + l.ID + ")"
	}
	switch l.Kind {
	case LostOrganisation:
	case LostProject:
		line += Location{Organisation: l.Organisation}.phrase()
	default:
		line += l.phrase()
	}
	if l.Detail != "" {
		line += ": " + cli.Printable(l.Detail)
	}
	return line
}

func (r *Report) lostRecordLines(subject string) []string {
	if len(r.LostRecords) == 0 {
		return nil
	}
	lines := []string{subject + " loses these newer records:"}
	for _, loss := range r.LostRecords {
		var counts []string
		for _, noun := range lossNouns {
			switch n := loss.Counts[noun.key]; {
			case n == 1:
				counts = append(counts, "1 "+noun.one)
			case n > 1:
				counts = append(counts, fmt.Sprint(n, " ", noun.many))
			}
		}
		lines = append(lines, "  "+strings.Join(counts, ", ")+loss.phrase())
	}
	return lines
}

func (r *Report) keptKeyLines() []string {
	if len(r.KeptKeys) == 0 {
		return nil
	}
	lines := []string{"These keys are kept although the backup lacks them, because their organisation would have no owner key:"}
	for _, key := range r.KeptKeys {
		lines = append(lines, "  "+key.line())
	}
	return lines
}
