package access

import (
	"regexp"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

// maxExaminedGrants limits the search for an ancestor on which others have the permission.
const maxExaminedGrants = 1000

// maxNamedAncestors keeps a cause short.
const maxNamedAncestors = 3

// addEvidence reads what a diagnosis needs from the state, beyond the denial's own fields.
func (e *explanation) addEvidence(c *rpc.Call, v convert.View, why fsm.Denial) {
	e.anyUnmet = nearestUnmet(e.who, why.Unmet)
	if len(why.Unmet) > 0 && e.who.Principal != fsm.Everyone {
		own := e.who
		own.WithoutEveryone = true
		e.ownUnmet = nearestUnmet(e.who, v.Project.WithoutRequirements().WhyDeniedWithin(e.uri, own, e.uri, e.wanted, maxNear, 0).Unmet)
	}
	ancestors, t := v.Project.Ancestors(e.uri, e.who.Parents), v.Project.Schema().TypeOf(e.uri)
	e.hasParents = len(ancestors) > 0 || e.response.GetRedacted() || t != nil && len(t.Edges) > 0
	e.hasOneAncestor = len(ancestors) == 1 && !e.response.GetRedacted()
	e.grantedToOthersOn = withGrants(v.Project, e.uri, ancestors, e.wanted)
	// A caller who sees only a part of the project must not learn whether the rest knows a name.
	seesAll := c.MaySee("principal.list") && !c.IsConfined()
	isVouchedFor := e.isRequired || len(e.who.Groups) > 0
	if why.HoldsNothing && seesAll && !isVouchedFor {
		e.isUnknown = !hasRecord(v.Project, e.who.Principal) && !isProvisioned(c, e.who.Principal)
	}
}

// nearestUnmet picks a condition of the role that the request comes closest to. A wrong value is further off than a missing one, and being
// somebody else is further still.
func nearestUnmet(who fsm.Subject, all []fsm.UnmetCondition) *accessv1.UnmetCondition {
	if len(all) == 0 {
		return nil
	}
	const missing, wrong, somebodyElse = 1, maxNear, maxNear * maxNear
	type grant struct {
		role *fsm.Role
		uri  string
	}
	distances := map[grant]int{}
	for _, unmet := range all {
		distance := missing
		if _, isSent := who.Values[unmet.Name]; unmet.IsPrincipal {
			distance = somebodyElse
		} else if isSent {
			distance = wrong
		}
		distances[grant{unmet.Role, unmet.URI}] += distance
	}
	nearest := slices.MinFunc(all, func(a, b fsm.UnmetCondition) int {
		return distances[grant{a.Role, a.URI}] - distances[grant{b.Role, b.URI}]
	})
	return unmetMessage(who, nearest.Condition, convert.RoleRecord(nearest.Role), nearest.URI)
}

// withOtherLetters omits the names that differ from one only in their digits. Nearly every numeric ID has such neighbours, who are other people.
func withOtherLetters(names []string, name string) []string {
	letters := digits.ReplaceAllString(name, "")
	return slices.DeleteFunc(names, func(other string) bool { return digits.ReplaceAllString(other, "") == letters })
}

var digits = regexp.MustCompile(`[0-9]+`)

// withGrants returns the nearest few ancestors on which somebody was granted the permission. Of a resource's many parents, those are the ones
// whose members people ask about.
func withGrants(p *fsm.Project, uri string, ancestors []string, wanted *fsm.Permission) (found []string) {
	examined := 0
	for _, ancestor := range ancestors {
		for g := range p.GranteesNear(ancestor, false, false, wanted, fsm.Grantee{}) {
			pattern := g.Grant.Pattern
			isOnlyInherited := index.Covers(pattern, ancestor) && !index.Covers(pattern, uri)
			if isOnlyInherited && p.StoredGrant(g.Principal, pattern, wanted).HoldsAnything() {
				found = append(found, ancestor)
				break
			}
			examined++
			if examined > maxExaminedGrants {
				return found
			}
		}
		if len(found) == maxNamedAncestors {
			break
		}
	}
	return found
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
