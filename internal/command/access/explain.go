package access

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/checkflags"
	"github.com/remit-io/remit/internal/client/namecheck"
	"github.com/remit-io/remit/internal/client/sources"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/server/lookalike"
)

// maxHeld is how many resources a denial names.
const maxHeld = 10

// explainCheck says whether a principal has a permission on a resource, and why.
func explainCheck(c *api.Connection, cmd *cobra.Command, asked *question, request *accessv1.ExplainRequest) error {
	request.ProjectName = c.Project
	answer, err := c.Access().Explain(cmd.Context(), request)
	if err != nil {
		return err
	}
	namecheck.WarnOfMisfit(cmd, answer.GetTypeError().GetMessage())
	lines := []string{word(answer.GetAllowed())}
	if c.Output != cli.AsJSON {
		e := &explainer{
			c: c, cmd: cmd, row: &asked.Row, uri: request.GetResourceUri(), permission: request.GetPermission(),
			missing: asked.Row.Missing(c, cmd, request.GetResourceUri(), answer.GetOmitted()),
			names:   c.PeekAtPrincipalNames(cmd.Context(), asked.principal, string(asked.Actor)),
		}
		if lines = append(lines, e.reasonLines(asked, request, answer)...); len(e.missing.OfRow) > 0 { // an unmet condition names a request value
			lines = append(lines, "this "+e.missing.String())
		}
	}
	if answer.GetRedacted() || answer.GetActor().GetRedacted() {
		lines = append(lines, "this explanation omits "+api.Unreadable)
	}
	err = c.Say(cmd, answer, "%s", strings.Join(lines, "\n  "))
	if err == nil && !answer.GetAllowed() {
		return cli.ErrDenied
	}
	return err
}

// An explainer puts an explanation into words.
type explainer struct {
	c               *api.Connection
	cmd             *cobra.Command
	uri, permission string // of the check; a requirement can have others
	row             *checkflags.Row
	missing         *checkflags.Dependencies
	names           map[string]string // of principals
}

// label names a subject with its display name.
func (e *explainer) label(who *subject) string { return withName(who.String(), e.names[who.principal]) }

// reasonLines say why. If somebody acts for the subject, they say whose right is missing.
func (e *explainer) reasonLines(asked *question, request *accessv1.ExplainRequest, answer *accessv1.ExplainResponse) (lines []string) {
	c, acting := e.c, answer.GetActor()
	if acting == nil || answer.GetDenial().GetReason() == accessv1.DenialReason_NO_SUCH_PERMISSION {
		if e.names[asked.principal] != "" {
			lines = []string{e.label(&asked.subject) + " is " + word(answer.GetAllowed()) + ":"}
		}
		if answer.GetDenial() == nil {
			return append(lines, sourceLines(c, answer)...)
		}
		return append(lines, e.denialLines(&asked.subject, request, answer)...)
	}
	actor := &subject{principal: string(asked.Actor)}
	principal, agent := e.label(&asked.subject), e.label(actor)
	if actor.principal == "" {
		agent, actor.principal = "the key's actor", "ACTOR" // the response does not name it
	}
	switch mayNot, actorMayNot := answer.GetDenial() != nil, acting.GetDenial() != nil; {
	case mayNot && actorMayNot:
		lines := append([]string{principal + " is denied:"}, e.denialLines(&asked.subject, request, answer)...)
		return append(append(lines, agent+" is denied:"), e.denialLines(actor, request, acting)...)
	case mayNot:
		return append([]string{agent + " is allowed, but " + principal + " is denied:"}, e.denialLines(&asked.subject, request, answer)...)
	case actorMayNot:
		return append([]string{principal + " is allowed, but " + agent + " is denied:"}, e.denialLines(actor, request, acting)...)
	}
	lines = append([]string{principal + " is allowed:"}, sourceLines(c, answer)...)
	return append(append(lines, agent+" is allowed:"), sourceLines(c, acting)...)
}

func sourceLines(c *api.Connection, answer *accessv1.ExplainResponse) (lines []string) {
	for _, s := range answer.GetSources() {
		lines = append(lines, "by "+sources.Describe(c, s))
		if s.GetGranted() != nil {
			lines[len(lines)-1] += ", granted " + when(s.GetGranted())
		}
	}
	if answer.GetMoreSources() {
		lines = append(lines, "and more")
	}
	return append(lines, metLines(c, answer)...)
}

// when says when something happened, by whom and why, as far as that is known.
func when(event *historyv1.Event) string {
	text := cli.Instant(event.GetTime())
	if event.GetPerson() != "" {
		text += " by " + cli.Person(event.GetPerson(), event.GetKeyName())
	} else if key := cmp.Or(event.GetKeyName(), event.GetKeyId()); key != "" {
		text += " with key " + cli.Name(key)
	}
	if event.GetOnBehalfOf() != "" {
		text += " for " + cli.Name(event.GetOnBehalfOf())
	}
	if event.GetReason() != "" {
		text += ": " + cli.Printable(event.GetReason())
	}
	return text
}

// denialLines say why a subject is denied.
func (e *explainer) denialLines(who *subject, asked *accessv1.ExplainRequest, answer *accessv1.ExplainResponse) (lines []string) {
	switch d := answer.GetDenial(); d.GetReason() {
	case accessv1.DenialReason_STOPPED, accessv1.DenialReason_STOPPED_ON_RESOURCE: // which would deny the requirements, too
		return e.grantLines(who, asked, answer, "")
	case accessv1.DenialReason_REQUIREMENT_NOT_MET:
		if d.GetBlocked() != nil {
			lines = []string{sources.Describe(e.c, d.GetBlocked()) + " would allow it"}
		}
		return append(lines, e.unmetLines(who, asked, answer)...)
	}
	if unmet := e.unmetLines(who, asked, answer); len(unmet) > 0 {
		return append(e.grantLines(who, asked, answer, "to grant it"), unmet...)
	}
	return e.grantLines(who, asked, answer, "to allow it")
}

// grantLines say why no grant gives a subject one permission, apart from its requirements. The remedy introduces the command that grants it.
// Without one, no grant is suggested.
func (e *explainer) grantLines(who *subject, asked *accessv1.ExplainRequest, answer *accessv1.ExplainResponse, remedy string) (lines []string) {
	ctx, c, d := e.cmd.Context(), e.c, answer.GetDenial()
	principal, permission := who.String(), cli.Name(asked.GetPermission())
	var similar []string
	for _, other := range d.GetSimilarPrincipals() {
		if lookalike.Are(other, who.principal) {
			principal = cli.Apart(who.principal, other)
			similar = append(similar, cli.Apart(other, who.principal))
		} else {
			similar = append(similar, cli.Name(other))
		}
	}
	// A tenant's key is told nothing about other tenants, so the explanation must not deny grants there.
	inProject, anywhere := "in project "+c.Project, "on any resource"
	if tenants := c.Tenants(ctx); len(tenants) > 0 {
		inProject, anywhere = "on the resources that you can see", "on any resource that you can see"
	}
	switch d.GetReason() {
	case accessv1.DenialReason_NO_SUCH_PERMISSION:
		lines = append(lines, fmt.Sprintf("project %s has no permission %s", c.Project, permission))
		if len(d.GetSimilarPermissions()) > 0 {
			lines = append(lines, "similar permissions: "+strings.Join(d.GetSimilarPermissions(), ", "))
		}
	case accessv1.DenialReason_HOLDS_NOTHING:
		lines = append(lines, fmt.Sprintf("%s has no grants %s", principal, inProject))
		if d.GetRevoked() == nil && e.names[who.principal] == "" {
			lines[0] += ": check the name"
		}
		if who.everyone {
			lines[0] = "nothing is granted to everyone " + inProject
		} else if asked.GetPermission() == e.permission { // not again for each requirement
			if hint := mistakenForID(c, e.cmd, who.principal); hint != "" {
				return append(lines, hint)
			}
		}
		if d.GetRevoked() == nil && len(similar) > 0 {
			return append(lines, "similar principals with grants: "+strings.Join(similar, ", "))
		}
	case accessv1.DenialReason_HELD_ELSEWHERE:
		held := cli.Map(d.GetHeldOn(), c.Shown)
		lines = append(lines, fmt.Sprintf("%s has %s on %s", principal, permission, cli.NameList(held)))
		if limits := heldOnly(d); limits != "" { // which remit where would not list
			lines[0] += ", but only " + limits
			if len(held) == maxHeld {
				lines = append(lines, "and possibly elsewhere")
			}
		} else if len(held) == maxHeld {
			lines = append(lines, "and possibly elsewhere: "+c.Command("where", who.names(asked.GetPermission()), who.flags()...))
		}
	case accessv1.DenialReason_STOPPED:
		lines = append(lines, principal+" is stopped, so none of its grants apply")
		if d.GetRevoked() != nil {
			lines = append(lines, "stopped "+when(d.GetRevoked()))
		}
		lines = append(lines, "to resume it: "+c.Command("start", who.names()))
		lines = append(lines, mappedStopLines(answer)...)
		if d.GetRevoked() == nil && strings.Contains(principal, "/") {
			lines = append(lines, "if an identity provider deactivated this user, reactivate the user there")
		}
		return lines
	case accessv1.DenialReason_STOPPED_ON_RESOURCE:
		return stopLines(c, who, asked, answer)
	case accessv1.DenialReason_CONDITION_NOT_MET: // which the next lines say
	default:
		line := fmt.Sprintf("%s has other permissions, but does not have %s %s", principal, permission, anywhere)
		if below := d.GetSearchedBelow(); below != "" {
			line = fmt.Sprintf("%s does not have %s on or below %s", principal, permission, c.Shown(below))
		}
		lines = append(lines, line)
	}
	for _, unmet := range d.GetUnmetConditions() {
		lines = append(lines, e.needs(unmet, asked))
	}
	lines = append(lines, e.chainLines(who, asked.GetResourceUri(), permission, d)...)
	if closed := answer.GetClosedResource(); closed != "" {
		lines = append(lines, cli.Name(c.Shown(closed))+" is closed")
		if d.GetClosedOff() != nil {
			lines[len(lines)-1] += ": " + sources.Describe(c, d.GetClosedOff()) + " does not apply there"
		}
	} else if d.GetClosedOff() != nil { // further up, where a requirement is checked
		lines = append(lines, "a closed resource blocks "+sources.Describe(c, d.GetClosedOff()))
	}
	if closed := d.GetClosedParent(); closed != nil {
		lines = append(lines, cli.Name(c.Shown(closed.GetResourceUri()))+" is closed, which blocks "+sources.Describe(c, closed.GetSource()))
	}
	if event := d.GetRevoked(); event != nil {
		deed := "revoked"
		for _, change := range event.GetChanges() {
			deed = howLost(event, change, who.principal)
		}
		lines = append(lines, deed+" "+when(event))
	}
	switch d.GetReason() {
	case accessv1.DenialReason_NO_SUCH_PERMISSION, accessv1.DenialReason_CONDITION_NOT_MET: // another grant would go around the condition
		return lines
	}
	if remedy == "" || len(e.missing.OfRow) > 0 { // the access may exist already
		return lines
	}
	if scope := c.ScopeOfGroup(ctx, who.principal); scope != "" && !api.IsBelow(asked.GetResourceUri(), scope) {
		return append(lines, fmt.Sprintf("%s can be granted access only on %s and below it", principal, cli.Name(scope)))
	}
	if len(d.GetRoles()) > 0 {
		lines = append(lines, "roles with this permission: "+cli.NameList(cli.Names(d.GetRoles())))
	}
	if answer.GetHasMapping() { // a grant would be rejected, or outlive the principal's rows
		lines = append(lines, remedy+": add or change a row in the tables that the project's mapping follows")
		if !who.everyone {
			lines = append(lines, "to see the rows that "+principal+" has: "+c.Command("sync why", who.names()))
		}
		return append(lines, "if the rows are right, remit sync status shows why remit lacks them")
	}
	return append(lines, remedy+": "+c.Command("grant", who.names(),
		who.flags("--permission", asked.GetPermission(), "--on", c.Shown(asked.GetResourceUri()))...))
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

// needs says which value of the question does not meet a condition.
func (e *explainer) needs(unmet *accessv1.UnmetCondition, asked *accessv1.ExplainRequest) string {
	text := fmt.Sprintf("role %s on %s requires %s, but ", cli.Name(unmet.GetRole().GetName()), cli.Name(e.c.Shown(unmet.GetResourceUri())), cli.Printable(unmet.GetCondition()))
	if unmet.GetRole().GetName() == "" { // of a requirement
		text = ""
	}
	condition, _ := fsm.ParseCondition(unmet.GetCondition()) // a newer node can have others
	names := []string{unmet.GetName()}
	if condition.Other != "" {
		names = append(names, condition.Other)
	}
	var facts []string
	for _, name := range names {
		value, ok := asked.GetValues()[name]
		switch column := e.row.ColumnOf(e.uri, name); {
		case ok:
		case e.row.IsNull(column):
			return text + column + " is NULL"
		case slices.Contains(e.missing.OfRow, name): // the last line has the flag
			return text + name + " is missing"
		default:
			return text + fmt.Sprintf("%s is missing: add --value %[1]s=...", name)
		}
		fact := name + " is " + cli.Name(value)
		if condition.ComparesNumbers() && !fsm.IsNumber(value) {
			return text + fact + ", which is not a number (such as 300 or 12.50)"
		}
		if condition.ComparesAddresses() && !fsm.IsAddress(value) {
			return text + fact + ", which is not an IP address (such as 10.1.2.3, without a port)"
		}
		facts = append(facts, fact)
	}
	if condition.IsPrincipal && (asked.GetEveryone() || asked.GetActing().GetEveryone()) {
		return text + "an anonymous request has no principal"
	}
	return text + strings.Join(facts, " and ")
}

// howLost says how a change took a permission from a principal. The time follows.
func howLost(event *historyv1.Event, c *historyv1.Change, principal string) string {
	name, deleted := cli.Name(c.GetRecord().GetName()), c.GetAction() == historyv1.Action_DELETED
	isOther := c.GetEveryone() || c.GetPrincipalId() != "" && c.GetPrincipalId() != principal // a group
	hasEnded := api.HasEnded(event, c)
	switch c.GetType() {
	case historyv1.RecordType_RESOURCE:
		return "closed"
	case historyv1.RecordType_LINK:
		return cli.Name(c.GetResourceUri()) + " unlinked from " + cli.Name(c.GetRecord().GetParentUri())
	case historyv1.RecordType_MEMBERSHIP, historyv1.RecordType_PROVIDER_MEMBERSHIP:
		if hasEnded && isOther {
			return "the membership of " + cli.Name(c.GetPrincipalId()) + " in " + name + " expired"
		}
		if hasEnded {
			return "the membership in " + name + " expired"
		}
		if isOther {
			return cli.Name(c.GetPrincipalId()) + " removed from " + name
		}
		return "removed from " + name
	case historyv1.RecordType_GROUP, historyv1.RecordType_PROVIDER_GROUP:
		return "was in " + name + ", deleted"
	case historyv1.RecordType_PERMISSION:
		if !deleted {
			return "the requirements of " + name + " changed"
		}
		return "had an earlier permission " + name + ", deleted"
	case historyv1.RecordType_ROLE:
		if deleted {
			return "had role " + name + ", deleted"
		}
		lost := cli.Names(c.GetRemovedPermissions())
		for _, role := range cli.Names(c.GetRemovedRoles()) {
			lost = append(lost, "role "+cli.Name(role))
		}
		if len(lost) == 0 {
			return "the conditions of role " + name + " changed"
		}
		return "role " + name + " lost " + strings.Join(lost, ", ")
	}
	switch {
	case hasEnded && isOther:
		return "the grant of " + cli.Principal(c, cli.Name) + " expired"
	case hasEnded:
		return "the grant expired"
	case isOther:
		return "revoked from " + cli.Principal(c, cli.Name)
	}
	return "revoked"
}
