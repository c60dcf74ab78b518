package access

import (
	"cmp"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// The remedies of a cause. They are part of the API.
const (
	remedyGrant     = "GRANT"
	remedyStart     = "START"
	remedyChangeRow = "CHANGE_ROW"
)

// suggestGrant proposes a grant, unless it would be rejected or would defeat a rule.
func (d diagnosis) suggestGrant(f *finding) {
	scope := d.project.ScopeOfPrincipal(d.who.Principal)
	switch {
	case scope != "" && !index.Covers(scope, d.uri):
		f.advice = d.subject() + " can be granted access only on " + d.names.resource(scope) + " and below it."
	case d.ownUnmet != nil: // a grant would go around the condition
	case d.mayLackParent():
		f.advice = "If the resource inherits " + d.permission + " from a parent, send that parent with the check."
	case d.project.HasMappings() && !d.hasLostHandMade(f): // a grant would be rejected, or outlive the principal's rows
		f.remedy = remedyChangeRow
	case d.wanted.Reserved && d.isRequiredOnPath:
		f.advice = d.permission + " is reserved, so a tenant cannot grant it."
	case d.wanted.Reserved && (d.isRequired || d.call.IsConfined()):
		f.advice = d.permission + " is reserved: a direct grant could bypass its rule."
	case d.isRequired && d.hasParents && f.facts.ResourceUri == d.uri: // a grant there would go around a parent's restriction
	default:
		f.remedy = remedyGrant
	}
}

// hasLostHandMade reports whether a finding is about a grant or membership that no mapping owns.
func (d diagnosis) hasLostHandMade(f *finding) bool {
	switch f.code {
	case causeGrantExpired, causeGrantRevoked:
		return !isMappedGrant(d.project, fsm.Grant{Principal: cmp.Or(f.facts.Holder, fsm.Everyone), URI: f.facts.On})
	case causeMembershipExpired, causeLeftGroup:
		return !isMappedMembership(d.project, f.facts.Holder, f.facts.Group)
	}
	return false
}

// noteUnmetRequirements says that a grant is not all that is missing. It withdraws the remedy unless grants can meet the requirements too.
func (d diagnosis) noteUnmetRequirements(f *finding) {
	if f.remedy != remedyGrant || f.facts.RequiredBy != "" {
		return
	}
	for _, r := range d.response.Requirements {
		if r.Met {
			continue
		}
		f.advice = "A grant alone would not help: " + r.RequiredBy + " also requires " + r.Permission + "."
		if r.Denial.GetCause().GetRemedy() != remedyGrant {
			f.remedy = ""
			return
		}
	}
}

// mayLackParent reports whether a requirement looks like a gate whose parent was left out: the principal meets it elsewhere, and nobody
// does through the parents that were sent. For a resource with a type, the response lists what the request has omitted.
func (d diagnosis) mayLackParent() bool {
	denial := d.response.Denial
	if d.project.Schema().TypeOf(d.uri) != nil {
		return false
	}
	takesParents := d.isRequired && !d.isRequiredOnPath && denial.ClosedOff == nil && d.response.ClosedResource != d.uri
	return takesParents && denial.Reason == accessv1.DenialReason_HELD_ELSEWHERE && len(d.grantedToOthersOn) == 0 && !d.loss.isDecisive
}

// suggestStart proposes to lift a stop, unless a mapping would keep it or the caller is a tenant who cannot. Without a URI, it is a stop in
// the whole project, and without a permission one of all.
func (d diagnosis) suggestStart(f *finding, principal, uri, permission string) {
	mapping := d.claimant(fsm.ClaimName(principal, uri, permission))
	if mapping == nil {
		isOutside := d.call.IsConfined() && (uri == "" || !d.call.Caller.ReadsGrantsOn(d.project, uri))
		isProjects := d.project.Cursor(fsm.OtherPlacerName(principal, uri, permission)) != fsm.PlacedByTenant
		if isOutside || isProjects && d.call.Caller.IsConfined() {
			f.advice = "Only the project's administrators can lift this stop."
		} else {
			f.remedy = remedyStart
		}
		return
	}
	f.remedy = remedyChangeRow
	f.facts.Mapping = d.names.mapping(mapping)
	if f.facts.Mapping == "" {
		f.clause += ", by a row of the project's mapping"
	} else {
		f.clause += ", by a row of the mapping " + quoted(f.facts.Mapping)
	}
}

// claimant returns the mapping that has placed a restriction, or nil.
func (d diagnosis) claimant(claim string) *fsm.Mapping {
	return d.project.Mapping(d.project.Cursor(claim))
}
