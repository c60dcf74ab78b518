package tenantrestore

import (
	"cmp"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
)

// An access tells what one set of the tenant's records gives, so that a restore can tell a lower role from a higher one. It knows neither
// the members of shared groups nor the grants outside the tenant, so it errs towards "not given". It ignores stops and requirements, which
// apply to every grant alike.
type access struct {
	state planner.State
	roles planner.Roles

	grantsAt  map[place][]planner.Record
	grantsOf  map[string][]planner.Record // by principal
	grantsOn  map[string][]planner.Record // by resource or pattern
	wildcards map[string][]planner.Record // the grants on patterns, by principal
	groups    map[string][]planner.Record // the memberships, by member
	links     map[string][]planner.Record // by child
	rights    map[string][]right          // by role, once they have been needed
}

// A place is a principal on a resource.
type place struct{ principal, resource string }

// A right is a permission, with the conditions of the roles through which it is granted.
type right struct {
	permission string
	conditions planner.Set
}

// newAccess indexes a state. The roles that it lacks come from others.
func newAccess(state planner.State, others planner.Roles) *access {
	a := &access{
		state: state, roles: func(name string) *planner.Definition {
			if own := state.Role(name); own != nil {
				return own
			}
			return others(name)
		},
		grantsAt: map[place][]planner.Record{}, grantsOf: map[string][]planner.Record{}, grantsOn: map[string][]planner.Record{},
		wildcards: map[string][]planner.Record{}, groups: map[string][]planner.Record{}, links: map[string][]planner.Record{},
		rights: map[string][]right{},
	}
	for r := range state.Records {
		switch r.Kind {
		case planner.Grant:
			at := place{r.Principal, r.Resource}
			a.grantsAt[at] = append(a.grantsAt[at], r)
			a.grantsOf[r.Principal] = append(a.grantsOf[r.Principal], r)
			a.grantsOn[r.Resource] = append(a.grantsOn[r.Resource], r)
			if strings.Contains(r.Resource, index.Wildcard) {
				a.wildcards[r.Principal] = append(a.wildcards[r.Principal], r)
			}
		case planner.Membership:
			a.groups[r.Principal] = append(a.groups[r.Principal], r)
		case planner.Link:
			a.links[r.Resource] = append(a.links[r.Resource], r)
		}
	}
	return a
}

func closedResource(uri string) planner.Record {
	return planner.Record{Kind: planner.Closed, Resource: uri}
}

// rightsOf returns those of a grant.
func (a *access) rightsOf(grant planner.Record) []right {
	if !grant.IsRole {
		return []right{{permission: grant.Name}}
	}
	if known, isKnown := a.rights[grant.Name]; isKnown {
		return known
	}
	a.rights[grant.Name] = nil // which ends a cycle between the roles of two states
	role := cmp.Or(a.roles(grant.Name), &planner.Definition{})
	var all []right
	isListed := map[string]bool{}
	add := func(r right) {
		r.conditions = planner.SetOf(r.conditions, role.Conditions)
		key := r.permission + "\n" + strings.Join(r.conditions, "\n")
		if !isListed[key] {
			isListed[key] = true
			all = append(all, r)
		}
	}
	for _, permission := range role.Permissions {
		add(right{permission: permission})
	}
	for _, included := range role.Includes {
		for _, r := range a.rightsOf(planner.Record{IsRole: true, Name: included}) {
			add(r)
		}
	}
	a.rights[grant.Name] = all
	return all
}

// holders returns a principal and its groups, with the time until which it is in each.
func (a *access) holders(principal string) map[string]planner.Expiry {
	all := map[string]planner.Expiry{}
	var visit func(holder string, until planner.Expiry)
	visit = func(holder string, until planner.Expiry) {
		if until <= all[holder] {
			return
		}
		all[holder] = until
		for _, membership := range a.groups[holder] {
			visit(membership.Name, min(until, a.state.Records[membership].Until))
		}
	}
	visit(principal, planner.Never)
	return all
}

// ancestors returns a resource, and all that it inherits everything from, for good.
func (a *access) ancestors(resource string) []string {
	return a.ancestorsThrough(resource, func(link planner.Record) bool {
		return !link.HasLimits() && a.state.Records[link].Until == planner.Never
	})
}

// possibleAncestors also follows the links that have limits or expire.
func (a *access) possibleAncestors(resource string) []string {
	return a.ancestorsThrough(resource, func(planner.Record) bool { return true })
}

func (a *access) ancestorsThrough(resource string, follows func(link planner.Record) bool) []string {
	return planner.PostOrder([]string{resource}, func(uri string) (above []string) {
		if a.state.Has(closedResource(uri)) {
			return nil
		}
		for _, link := range a.links[uri] {
			if follows(link) {
				above = append(above, link.Name)
			}
		}
		if i := strings.LastIndexByte(uri, '/'); i > 0 {
			above = append(above, uri[:i])
		}
		return above
	})
}

// matches reports whether a grant on a pattern reaches a resource by its path.
func (a *access) matches(pattern, resource string) bool {
	for uri := resource; uri != ""; uri = uri[:strings.LastIndexByte(uri, '/')] {
		if a.state.Has(closedResource(uri)) && !api.IsBelow(pattern, uri) {
			return false
		}
	}
	return index.Covers(pattern, resource)
}

// givesUntil returns the time until which a principal has all of some rights on a resource, or 0 if it lacks one or there are none.
func (a *access) givesUntil(principal, resource string, rights []right) planner.Expiry {
	if len(rights) == 0 {
		return 0
	}
	holders := a.holders(principal)
	holders[fsm.Everyone] = planner.Never
	ancestors := a.ancestors(resource)
	var reaching []planner.Record
	for holder := range holders {
		for _, uri := range ancestors {
			reaching = append(reaching, a.grantsAt[place{holder, uri}]...)
		}
		for _, grant := range a.wildcards[holder] {
			if a.matches(grant.Resource, resource) {
				reaching = append(reaching, grant)
			}
		}
	}
	until := planner.Never
	for _, wanted := range rights {
		implies := func(held right) bool {
			return held.permission == wanted.permission && len(held.conditions.Minus(wanted.conditions)) == 0
		}
		var latest planner.Expiry
		for _, grant := range reaching {
			if slices.ContainsFunc(a.rightsOf(grant), implies) {
				latest = max(latest, min(holders[grant.Principal], a.state.Records[grant].Until))
			}
		}
		until = min(until, latest)
	}
	return until
}

// coversUntil returns the time until which this access gives all that a grant or a membership gives in another, or 0.
func (a *access) coversUntil(r planner.Record, in *access) planner.Expiry {
	if r.Kind == planner.Grant {
		return a.givesUntil(r.Principal, r.Resource, in.rightsOf(r))
	}
	until, hasGrants := planner.Never, false
	for group := range in.holders(r.Name) {
		for _, grant := range in.grantsOf[group] {
			hasGrants = true
			until = min(until, a.givesUntil(r.Principal, grant.Resource, in.rightsOf(grant)))
			if until == 0 {
				return 0
			}
		}
	}
	if !hasGrants {
		return 0
	}
	return until
}

// coversLink reports whether all who would inherit access through a link have that access without it.
func (a *access) coversLink(link planner.Record, t tenant) bool {
	inherited := a.ancestors(link.Resource)
	for _, uri := range a.possibleAncestors(link.Name) {
		if slices.Contains(inherited, uri) {
			continue
		}
		if !t.has(uri) {
			return false
		}
		grants := slices.Clone(a.grantsOn[uri])
		for _, patterns := range a.wildcards {
			for _, grant := range patterns {
				if a.matches(grant.Resource, uri) {
					grants = append(grants, grant)
				}
			}
		}
		for _, grant := range grants {
			if a.givesUntil(grant.Principal, link.Resource, a.rightsOf(grant)) < a.state.Records[grant].Until {
				return false
			}
		}
	}
	return true
}
