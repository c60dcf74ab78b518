package access

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/sources"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/lookalike"
)

// maxHeld is how many resources a denial names.
const maxHeld = 10

// detailLines list all that the node has found, for the principal and then for its actor.
func (e *explainer) detailLines() []string {
	principal, acting := &e.asked.subject, e.answer.GetActor()
	if acting == nil && e.answer.GetAllowed() && e.names[principal.principal] == "" {
		return sourceLines(e.c, e.answer)
	}
	lines := e.subjectLines(e.label(principal), principal, e.answer)
	if acting == nil {
		return lines
	}
	actor := &subject{principal: string(e.asked.Actor)}
	label := e.label(actor)
	if actor.principal == "" { // only a denial names it
		label = "the key's actor"
		actor.principal = acting.GetDenial().GetCause().GetFacts().GetPrincipalId()
	}
	return append(lines, e.subjectLines(label, actor, acting)...)
}

func (e *explainer) subjectLines(label string, who *subject, answer *accessv1.ExplainResponse) []string {
	d := answer.GetDenial()
	if d == nil {
		return append([]string{label + " is allowed:"}, sourceLines(e.c, answer)...)
	}
	var lines []string
	if e.answer.GetDenial() != nil && answer != e.answer { // the principal's cause has come first
		lines = causeLines(d.GetCause())
	}
	lines = append(lines, e.factLines(who, e.request.GetPermission(), e.request.GetResourceUri(), d)...)
	if closed := answer.GetClosedResource(); closed != "" {
		lines = append(lines, cli.Name(e.c.Shown(closed))+" is closed")
	}
	if d.GetReason() != accessv1.DenialReason_STOPPED { // which would deny every requirement
		lines = append(lines, e.requirementLines(who, answer)...)
	}
	if len(lines) == 0 {
		return nil
	}
	return append([]string{label + " is denied:"}, indented(lines)...)
}

func indented(lines []string) []string {
	return cli.Map(lines, func(line string) string { return "  " + line })
}

// factLines list the fields of a denial.
func (e *explainer) factLines(who *subject, permission, uri string, d *accessv1.Denial) (lines []string) {
	c := e.c
	if similar := d.GetSimilarPermissions(); len(similar) > 0 {
		lines = append(lines, "similar permissions: "+strings.Join(similar, ", "))
	}
	if similar := d.GetSimilarPrincipals(); len(similar) > 0 {
		lines = append(lines, "similar principals with grants: "+strings.Join(setApart(similar, who.principal), ", "))
	}
	lines = append(lines, e.heldLines(who, permission, d)...)
	if below := d.GetSearchedBelow(); below != "" {
		lines = append(lines, "only the grants on and below "+cli.Name(c.Shown(below))+" were searched")
	}
	if stop := d.GetStop(); stop != nil {
		stopped := &subject{principal: stop.GetPrincipalId(), everyone: stop.GetEveryone()}
		lines = append(lines, fmt.Sprintf("%s is stopped %s", stopped, sources.StopExtent(stop)))
	}
	if d.GetBlocked() != nil {
		lines = append(lines, sources.Describe(c, d.GetBlocked())+" would allow it")
	}
	for _, unmet := range d.GetUnmetConditions() {
		lines = append(lines, e.conditionLine(unmet))
	}
	lines = append(lines, e.blockingLinkLines(who, permission, d.GetBlockingLink())...)
	lines = append(lines, e.chainLines(who, uri, cli.Name(permission), d)...)
	if d.GetClosedOff() != nil {
		lines = append(lines, "a closed resource blocks "+sources.Describe(c, d.GetClosedOff()))
	}
	if closed := d.GetClosedParent(); closed != nil {
		lines = append(lines, cli.Name(c.Shown(closed.GetResourceUri()))+" is closed, which blocks "+sources.Describe(c, closed.GetSource()))
	}
	if event := d.GetRevoked(); event != nil && event.GetRevision() != d.GetCause().GetFacts().GetEvent().GetRevision() {
		lines = append(lines, "access was lost "+when(event))
	}
	if len(d.GetRoles()) > 0 {
		lines = append(lines, "roles with this permission: "+cli.NameList(cli.Names(d.GetRoles())))
	}
	return lines
}

// setApart spells out where some names differ from one that looks the same.
func setApart(names []string, from string) []string {
	return cli.Map(names, func(name string) string {
		if lookalike.Are(name, from) {
			return cli.Apart(name, from)
		}
		return cli.Name(name)
	})
}

// heldLines say where else the subject has the permission.
func (e *explainer) heldLines(who *subject, permission string, d *accessv1.Denial) []string {
	held := cli.Map(d.GetHeldOn(), e.c.Shown)
	if len(held) == 0 {
		return nil
	}
	line := fmt.Sprintf("%s has %s on %s", who, cli.Name(permission), cli.NameList(held))
	more := "and possibly elsewhere: " + e.c.Command("where", who.names(permission), who.flags()...)
	if limits := heldOnly(d); limits != "" {
		line += ", but only " + limits
		more = "and possibly elsewhere" // which remit where would not list
	}
	if len(held) < maxHeld {
		return []string{line}
	}
	return []string{line, more}
}

// heldOnly says what else a request needs on the other resources of a denial, if anything.
func heldOnly(d *accessv1.Denial) string {
	var limits []string
	if d.GetHeldConditionally() {
		limits = append(limits, "through a role with conditions")
	}
	if d.UnmetRequirement != nil {
		limits = append(limits, "in requests that meet the requirement "+cli.Name(d.GetUnmetRequirement()))
	}
	return strings.Join(limits, ", and ")
}

func (e *explainer) conditionLine(unmet *accessv1.UnmetCondition) string {
	line := cli.Printable(unmet.GetCondition()) + " is not met"
	if role := unmet.GetRole().GetName(); role != "" {
		line = fmt.Sprintf("role %s on %s requires %s", cli.Name(role), cli.Name(e.c.Shown(unmet.GetResourceUri())), cli.Printable(unmet.GetCondition()))
	}
	if unmet.Failure == nil {
		return line
	}
	return line + ": " + cli.Printable(unmet.GetFailure())
}

// required names a requirement or an alternative, as "b on /ws/1".
func required(r *accessv1.RequirementResult) string {
	text := cli.Printable(r.GetPermission())
	if r.GetOn() != "" && r.GetResourceUri() != "" {
		text += " on " + cli.Name(r.GetResourceUri())
	}
	return text
}

func requires(r *accessv1.RequirementResult) string {
	return r.GetRequiredBy() + " requires " + required(r)
}

// metLines name the requirements of an allowed check, each with an alternative or a grant that meets it.
func metLines(c *api.Connection, answer *accessv1.ExplainResponse) []string {
	return cli.Map(answer.GetRequirements(), func(r *accessv1.RequirementResult) string {
		line, through := requires(r)+": met", " by "
		if i := slices.IndexFunc(r.GetAlternatives(), (*accessv1.RequirementResult).GetMet); i >= 0 {
			r = r.Alternatives[i]
			line, through = line+" by "+required(r), ", granted as "
		}
		if len(r.GetSources()) == 0 { // it takes none, or the caller cannot read the grants there
			return line
		}
		return line + through + sources.Describe(c, r.GetSources()[0])
	})
}

// requirementLines say whether each requirement of a denied check is met, and explain those that are not.
func (e *explainer) requirementLines(who *subject, answer *accessv1.ExplainResponse) (lines []string) {
	for _, r := range answer.GetRequirements() {
		if r.GetMet() {
			lines = append(lines, requires(r)+": met")
			continue
		}
		lines = append(lines, requires(r)+": not met")
		if len(r.GetAlternatives()) == 0 {
			lines = append(lines, indented(e.unmetLines(who, r))...)
		}
		for _, one := range r.GetAlternatives() {
			name := required(one)
			if one.GetRequiredBy() != r.GetRequiredBy() {
				name = requires(one)
			}
			lines = append(lines, "  "+name+": not met")
			lines = append(lines, indented(indented(e.unmetLines(who, one)))...)
		}
	}
	return lines
}

func (e *explainer) unmetLines(who *subject, r *accessv1.RequirementResult) []string {
	switch {
	case r.GetResourceUri() == "":
		return []string{fmt.Sprintf("it is checked on %s, which matches no path on or above the resource", cli.Name(r.GetOn()))}
	case r.GetDenial() == nil:
		return []string{"you are not allowed to see why"}
	}
	facts, cause := e.factLines(who, r.GetPermission(), r.GetResourceUri(), r.GetDenial()), r.GetDenial().GetCause()
	if cause.GetFacts().GetCondition() != nil { // which is among the facts
		return facts
	}
	return append(causeLines(cause), facts...)
}
