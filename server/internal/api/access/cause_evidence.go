package access

import (
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

// maxExaminedGrants limits the search for an ancestor on which others have the permission.
const maxExaminedGrants = 1000

// addEvidence reads what a diagnosis needs from the state, beyond the denial's own fields.
func (e *explanation) addEvidence(c *rpc.Call, v convert.View, why fsm.Denial) {
	if len(why.Unmet) > 0 && e.who.Principal != fsm.Everyone {
		own := e.who
		own.WithoutEveryone = true
		for _, unmet := range v.Project.WithoutRequirements().WhyDeniedWithin(e.uri, own, e.uri, e.wanted, 1, 0).Unmet {
			e.ownUnmet = unmetMessage(e.who, unmet.Condition, convert.RoleRecord(unmet.Role), unmet.URI)
		}
	}
	e.grantedToOthersOn = ancestorWithGrant(v.Project, e.uri, e.who.Parents, e.wanted)
	// A caller who sees only a part of the project must not learn whether the rest knows a name.
	seesAll := c.MaySee("principal.list") && !c.IsConfined()
	e.isUnknown = why.HoldsNothing && seesAll && !hasRecord(v.Project, e.who.Principal) && !isProvisioned(c, e.who.Principal)
}

// ancestorWithGrant returns the nearest linked ancestor on which somebody was granted the permission. Of a resource's many parents, that is
// the one whose members people ask about.
func ancestorWithGrant(p *fsm.Project, uri string, parents *fsm.RequestLinks, wanted *fsm.Permission) string {
	examined := 0
	for _, ancestor := range p.Ancestors(uri, parents) {
		for g := range p.GranteesNear(ancestor, false, false, wanted, fsm.Grantee{}) {
			if g.Grant.Pattern == ancestor && p.StoredGrant(g.Principal, ancestor, wanted).HoldsAnything() {
				return ancestor
			}
			examined++
			if examined > maxExaminedGrants {
				return ""
			}
		}
	}
	return ""
}

// hasRecord reports whether the project knows a principal that has no grants.
func hasRecord(p *fsm.Project, principal string) bool {
	_, isGroup := p.Group(principal)
	if isGroup || principal == fsm.Everyone || p.PrincipalName(principal) != "" {
		return true
	}
	for range p.GroupsOf(principal, "") {
		return true
	}
	for range p.ResourceStopsOf(principal, "/", "") {
		return true
	}
	for range p.Grants(principal, "") { // of an empty role
		return true
	}
	return false
}

func isProvisioned(c *rpc.Call, principal string) bool {
	return slices.ContainsFunc(c.Caller.Organisation.Providers(), func(provider *fsm.Provider) bool {
		user, exists := provider.PushedAs(principal)
		return exists && provider.Principal(user) == principal
	})
}

// isAbsentFromHistory reports whether a complete search finds no change of a principal.
func isAbsentFromHistory(w *rpc.Work, v convert.View, principal string) bool {
	history := grantsInHistory(w, v, []string{principal})
	for range history.changes() {
		return false
	}
	return !history.isCut && w.Err() == nil
}
