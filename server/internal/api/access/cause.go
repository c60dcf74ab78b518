package access

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

// The codes of a cause. They are part of the API.
const (
	causeNoSuchPermission  = "NO_SUCH_PERMISSION"
	causeUnknownPrincipal  = "UNKNOWN_PRINCIPAL"
	causeStopped           = "STOPPED"
	causeDeactivated       = "DEACTIVATED"
	causeStoppedOnResource = "STOPPED_ON_RESOURCE"
	causeClosed            = "CLOSED"
	causeConditionNotMet   = "CONDITION_NOT_MET"
	causeRequirementNotMet = "REQUIREMENT_NOT_MET"
	causeGrantExpired      = "GRANT_EXPIRED"
	causeGrantRevoked      = "GRANT_REVOKED"
	causeMembershipExpired = "MEMBERSHIP_EXPIRED"
	causeLeftGroup         = "LEFT_GROUP"
	causeGroupDeleted      = "GROUP_DELETED"
	causeRoleChanged       = "ROLE_CHANGED"
	causeRoleDeleted       = "ROLE_DELETED"
	causePermissionDeleted = "PERMISSION_DELETED"
	causeResourceMoved     = "RESOURCE_MOVED"
	causeResourceRemoved   = "RESOURCE_REMOVED"
	causePrincipalRenamed  = "PRINCIPAL_RENAMED"
	causePrincipalRemoved  = "PRINCIPAL_REMOVED"
	causeUnlinked          = "UNLINKED"
	causeLinkExpired       = "LINK_EXPIRED"
	causePassMissing       = "PASS_MISSING"
	causeRoleLimit         = "ROLE_LIMIT"
	causeNotGranted        = "NOT_GRANTED"
)

// A finding is a cause before its sentence is complete. The clause can follow "but", as it does for a requirement.
type finding struct {
	code   string
	clause string
	facts  *accessv1.CauseFacts
	remedy string
	advice string
}

// A diagnosis picks the cause of one denial from all that an explanation has found. It spends no budget, which the search of the history
// may have used up.
type diagnosis struct {
	*explanation
	call    *rpc.Call
	project *fsm.Project
	names   namer
	isActor bool
	// continues says that its clauses follow the words about a requirement.
	continues bool
}

// addCauses sets the cause of a denial, and of the denial of each unmet requirement.
func addCauses(c *rpc.Call, v convert.View, e *explanation, isActor bool) {
	if e.response.Denial == nil {
		return
	}
	d := diagnosis{explanation: e, call: c, project: v.Project, names: newNamer(c, v.Project), isActor: isActor}
	for _, term := range e.unmet {
		of := d.about(term)
		term.response.Denial.Cause = of.cause(of.find())
	}
	f := d.find()
	d.noteUnmetRequirements(&f)
	e.response.Denial.Cause = d.cause(f)
}

// about returns the diagnosis of a required permission.
func (d diagnosis) about(term *explanation) diagnosis {
	d.explanation = term
	return d
}

func (d diagnosis) cause(f finding) *accessv1.DenialCause {
	f.facts.PrincipalId, f.facts.Everyone = convert.Named(d.who.Principal)
	f.facts.Actor = d.isActor
	return &accessv1.DenialCause{
		Code:          f.code,
		Message:       f.clause + ".",
		PublicMessage: publicMessage(f, d.isRequired),
		Facts:         f.facts,
		Remedy:        f.remedy,
		Advice:        f.advice,
	}
}

func (d diagnosis) newFinding(code string) finding {
	return finding{code: code, facts: &accessv1.CauseFacts{Permission: d.permission, ResourceUri: d.uri}}
}

// find prefers what is specific to this principal. A conditional grant to everyone fails in most denials, so it comes late.
func (d diagnosis) find() finding {
	denial := d.response.Denial
	switch denial.Reason {
	case accessv1.DenialReason_NO_SUCH_PERMISSION:
		return d.noSuchPermission()
	case accessv1.DenialReason_STOPPED:
		return d.stopped()
	case accessv1.DenialReason_STOPPED_ON_RESOURCE:
		return d.stoppedOnResource()
	case accessv1.DenialReason_REQUIREMENT_NOT_MET:
		return d.requirementNotMet()
	}
	if f, found := d.lost(); found {
		return f
	}
	switch {
	case denial.BlockingLink != nil:
		return d.linkLimited()
	case d.ownUnmet != nil:
		return d.conditionNotMet(d.ownUnmet)
	case denial.ClosedOff != nil || denial.ClosedParent != nil:
		return d.closed()
	case d.anyUnmet != nil:
		return d.publicConditionNotMet(d.anyUnmet)
	case d.isUnknown && !d.isRequired:
		return d.unknownPrincipal()
	}
	return d.notGranted()
}

func (d diagnosis) noSuchPermission() finding {
	f := d.newFinding(causeNoSuchPermission)
	f.clause = "Project " + d.project.Name + " has no permission " + quoted(d.permission)
	f.advice = didYouMean(d.permission, d.response.Denial.SimilarPermissions)
	return f
}

func (d diagnosis) unknownPrincipal() finding {
	f := d.newFinding(causeUnknownPrincipal)
	f.clause = d.opening("project ") + d.project.Name + " has no record of " + d.subjectByID()
	f.advice = didYouMean(d.who.Principal, d.response.Denial.SimilarPrincipals)
	if f.advice == "" {
		d.suggestGrant(&f)
	}
	return f
}

func (d diagnosis) stopped() finding {
	principal := d.who.Principal
	if !d.project.HasStop(principal) && d.names.seesProject { // a tenant must not learn who a provider's users are
		f := d.newFinding(causeDeactivated)
		f.facts.Event = d.response.Denial.Revoked
		f.clause = d.subject() + " is deactivated by the identity provider"
		f.advice = "Reactivate the user there."
		return f
	}
	f := d.newFinding(causeStopped)
	f.facts.Event = d.response.Denial.Revoked
	f.clause = d.subject() + " is stopped in the whole project"
	d.suggestStart(&f, principal, "", "")
	return f
}

func (d diagnosis) stoppedOnResource() finding {
	f, stop := d.newFinding(causeStoppedOnResource), d.response.Denial.Stop
	if stop == nil {
		f.clause = d.subject() + " is stopped on a linked resource whose grants you cannot read"
		return f
	}
	f.facts.Stop = stop
	f.facts.On = stop.ResourceUri
	f.facts.Event = d.response.Denial.Revoked
	f.clause = d.subject() + " is stopped on " + d.names.resource(stop.ResourceUri)
	if stop.Everyone {
		f.clause = d.opening("everyone is stopped on ") + d.names.resource(stop.ResourceUri)
	}
	limitedTo := ""
	if len(stop.Permissions) > 0 {
		limitedTo = d.permission
		f.clause += " for " + limitedTo
	}
	d.suggestStart(&f, convert.PrincipalOf(stop), stop.ResourceUri, limitedTo)
	return f
}

func (d diagnosis) closed() finding {
	f, denial := d.newFinding(causeClosed), d.response.Denial
	closed, blocked := d.response.ClosedResource, denial.ClosedOff
	if blocked == nil {
		closed, blocked = denial.ClosedParent.ResourceUri, denial.ClosedParent.Source
	}
	f.facts.On = closed
	f.facts.Holder = d.holderOf(blocked)
	if len(blocked.Roles) > 0 {
		f.facts.Role = blocked.Roles[0].Name
	}
	if change := onlyChange(denial.Revoked); change.GetType() == historyv1.RecordType_RESOURCE && change.ResourceUri == closed {
		f.facts.Event = denial.Revoked
	}
	if mapping := d.claimant(fsm.ClaimName("", closed, "")); mapping != nil {
		f.facts.Mapping = d.names.mapping(mapping)
	}
	f.clause = d.names.resource(closed) + " is closed, which blocks " + d.grant(f.facts.Holder, f.facts.Role, blocked.ResourceUri)
	d.suggestGrant(&f)
	return f
}

// holderOf returns who has the grant of a source, or nothing for everyone.
func (d diagnosis) holderOf(source *accessv1.Source) string {
	switch {
	case source.Everyone:
		return ""
	case len(source.Groups) > 0:
		return source.Groups[len(source.Groups)-1]
	}
	return d.who.Principal
}

// conditionNotMet has no remedy, since another grant would go around the condition.
func (d diagnosis) conditionNotMet(unmet *accessv1.UnmetCondition) finding {
	f := d.newFinding(causeConditionNotMet)
	f.facts.Condition = unmet
	f.facts.Role = unmet.Role.GetName()
	f.facts.On = unmet.ResourceUri
	role := "role " + quoted(f.facts.Role) + " on " + d.names.resource(unmet.ResourceUri)
	f.clause = d.opening(role) + " applies only if " + unmet.Condition + ", and " + unmet.GetFailure()
	return f
}

func (d diagnosis) publicConditionNotMet(unmet *accessv1.UnmetCondition) finding {
	f := d.conditionNotMet(unmet)
	if !d.isRequired && d.who.Principal != fsm.Everyone {
		f.clause = d.notGranted().clause + ": everyone's role " + quoted(f.facts.Role) + " applies only if " + unmet.Condition + ", and " + unmet.GetFailure()
		f.advice = didYouMean(d.who.Principal, d.response.Denial.SimilarPrincipals)
	}
	return f
}

func (d diagnosis) notGranted() finding {
	f := d.newFinding(causeNotGranted)
	others := d.grantedToOthersOn
	if ends := d.response.Denial.ChainEnds; len(others) == 0 && len(ends) == 1 && !d.isRequired {
		others = []string{ends[0].ResourceUri}
	}
	if len(others) > 0 {
		f.facts.On = others[0]
	}
	where := d.names.resource(d.uri)
	switch {
	case len(others) == 0:
	case !d.isRequired:
		where += " or its " + d.names.kindOf(f.facts.On) + " " + d.names.resource(f.facts.On)
	default:
		where = strings.Join(convert.All(others, d.names.resource), " or ")
		if d.hasOneAncestor { // of several, only people know which is meant, and a farther one opens more
			f.facts.ResourceUri = f.facts.On
		}
	}
	f.clause = d.subject() + " does not have " + d.permission + " on " + where
	d.suggestGrant(&f)
	return f
}

// requirementNotMet explains the first unmet requirement by the cause of its own denial.
func (d diagnosis) requirementNotMet() finding {
	i := slices.IndexFunc(d.response.Requirements, func(r *accessv1.RequirementResult) bool { return !r.Met })
	if i < 0 { // the evaluator has found one, so only an exhausted budget leads here
		f := d.newFinding(causeRequirementNotMet)
		f.clause = "A requirement of " + d.permission + " is not met"
		return f
	}
	unmet := d.response.Requirements[i]
	d.continues = true
	f := d.nearestAlternative(unmet)
	if f.code == causeNotGranted {
		f.code = causeRequirementNotMet
	}
	if f.facts.Event == nil && f.code == causeRequirementNotMet {
		f.facts.Event = d.response.Denial.Revoked // which has added the requirement
	}
	if len(unmet.Alternatives) > 0 && f.remedy == remedyGrant { // it would go around the other alternatives
		f.remedy = ""
	}
	f.facts.RequiredBy = unmet.RequiredBy
	f.clause = unmet.RequiredBy + " requires " + unmet.Permission + ", but " + f.clause
	return f
}

// nearestAlternative prefers a permission with a specific obstacle, then any permission, and then a condition.
func (d diagnosis) nearestAlternative(unmet *accessv1.RequirementResult) finding {
	var explained []finding
	for _, alternative := range alternativesOf(unmet) {
		for _, term := range d.unmet {
			if term.response.Denial == alternative.Denial {
				explained = append(explained, d.about(term).find())
			}
		}
	}
	if i := slices.IndexFunc(explained, func(f finding) bool { return f.code != causeNotGranted }); i >= 0 {
		return explained[i]
	}
	if len(explained) > 0 {
		return withFailedCondition(explained[0], unmet)
	}
	f, first := d.newFinding(causeRequirementNotMet), alternativesOf(unmet)[0]
	f.facts.Permission = unmet.Permission
	switch conditions := unmet.Denial.GetUnmetConditions(); {
	case len(conditions) > 0:
		f.code = causeConditionNotMet
		f.facts.Condition = conditions[0]
		f.clause = conditions[0].GetFailure()
	case first.ResourceUri == "":
		f.clause = "no path on or above " + d.names.resource(d.uri) + " matches " + quoted(first.On)
	default: // the caller may not see why
		f.clause = d.subject() + " does not meet that"
	}
	return f
}

// withFailedCondition adds why the requirement applies at all, such as that the issue is confidential.
func withFailedCondition(f finding, unmet *accessv1.RequirementResult) finding {
	for _, alternative := range unmet.Alternatives {
		if failed := alternative.Denial.GetUnmetConditions(); len(alternative.Conditions) > 0 && len(failed) > 0 {
			f.facts.Condition = failed[0]
			f.clause = failed[0].GetFailure() + ", and " + f.clause
			break
		}
	}
	return f
}

func alternativesOf(r *accessv1.RequirementResult) []*accessv1.RequirementResult {
	if len(r.Alternatives) > 0 {
		return r.Alternatives
	}
	return []*accessv1.RequirementResult{r}
}
