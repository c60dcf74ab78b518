package project

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/index"
)

// A member can have access that no entry of its groups shows: through a pass, by meeting a requirement, or around one of its stops. To
// search each member's whole access for that would cost the members times the linked resources. So a list with Below notes the gaps, which
// are the grants from which such access can come, and searches only what inherits from them.

// gaps has the resources of such grants, by their principal.
type gaps map[string][]string

// A gapSurvey collects the gaps of one list.
type gapSurvey struct {
	*holderPage
	gaps     gaps
	bytes    int64
	limits   []number // the result of limitingRoles
	seen     map[index.Grant]bool
	suffices map[string]bool // by the value of a grant
}

// newGapSurvey returns nil for a list that searches all access of each member.
func (l *holderPage) newGapSurvey() *gapSurvey {
	if !l.Below || l.Subject.Actor != "" {
		return nil
	}
	return &gapSurvey{holderPage: l, gaps: gaps{}, seen: map[index.Grant]bool{}, suffices: map[string]bool{}}
}

// limitingRoles returns those that limit the links near the list. Finding them reads all links of the subtree, so a list without grants
// does not.
func (s *gapSurvey) limitingRoles() []number {
	if s.limits != nil {
		return s.limits
	}
	roles := []number{}
	for _, link := range s.limitedLinks() {
		if role, hasRole := link.Limits.Role(); hasRole {
			roles = append(roles, role)
		}
	}
	slices.Sort(roles)
	s.limits = slices.Compact(roles)
	return s.limits
}

func (s *gapSurvey) add(g index.Grant) {
	if !s.seen[g] {
		s.seen[g] = true
		s.gaps[g.Principal] = append(s.gaps[g.Principal], eval.Plain(g.Pattern))
		s.bytes += int64(64 + len(g.Principal) + len(g.Pattern))
	}
}

// noteGrant takes a grant of the list's permission.
func (s *gapSurvey) noteGrant(g index.Grant) {
	if s == nil || !s.hasRequirements() {
		return
	}
	value, _ := s.project.grantsOf(g.Principal).Get(g.Principal, g.Pattern)
	suffices, isKnown := s.suffices[value]
	if !isKnown {
		suffices = s.sufficesAlone(g)
		s.suffices[value] = suffices
	}
	if !suffices {
		s.add(g)
	}
}

// notePass takes a grant that may give a pass.
func (s *gapSurvey) notePass(g index.Grant, pass *Permission) {
	if s != nil && s.project.budget.Spend(HoldingSteps) && s.project.givesOn(&AnyCondition, g.Principal, g.Pattern, pass) {
		s.add(g)
	}
}

// sufficesAlone reports whether a grant needs no other to meet the requirements, wherever it gives the list's permission.
func (s *gapSurvey) sufficesAlone(g index.Grant) bool {
	p := s.project
	if s.Wanted == nil {
		given := p.permissionsIn(&noCondition, []Source{{Grant: p.Grant(g.Principal, g.Pattern)}})
		return slices.ContainsFunc(given, func(permission *Permission) bool {
			return p.Terms(permission) == nil && s.givesAlongWith(g, permission)
		})
	}
	for _, clause := range s.clauses {
		isMet := slices.ContainsFunc(clause, func(t Term) bool {
			return t.On == "" && !t.Never && !t.hasConditions() && s.givesAlongWith(g, t.Permission)
		})
		if !isMet {
			return false
		}
	}
	return true
}

// givesAlongWith reports whether a grant gives a permission without conditions, by every route on which it gives that of the list.
func (s *gapSurvey) givesAlongWith(g index.Grant, permission *Permission) bool {
	p := s.project
	rules := p.evaluator(&noCondition)
	isBlockedBy := func(role number) bool {
		return rules.PassesOn(role, s.Wanted.target()) && !rules.PassesOn(role, permission.target())
	}
	limits := s.limitingRoles()
	return p.budget.Spend(HoldingSteps+len(limits)) && p.stopsNaming(permission.number) == 0 &&
		p.givesOn(&noCondition, g.Principal, g.Pattern, permission) && !slices.ContainsFunc(limits, isBlockedBy)
}

// narrowToGaps limits the linked resources that a search for a principal's further access examines. It returns false if there is none.
func (l *holderPage) narrowToGaps(access *Intersection, principal string) bool {
	all, p := l.candidates().gaps, l.project.whole()
	if all == nil || slices.Contains(l.users, principal) {
		return true
	}
	var from []string
	if len(all) > 0 {
		from = slices.Clone(all[base.Everyone])
		for holder := range p.holdersIn(Subject{Principal: principal, Parents: l.Subject.Parents, WithoutEveryone: true}, l.URI).names {
			from = append(from, all[holder]...)
		}
	}
	for stop := range p.ResourceStopsOf(principal, "/", "") {
		from = append(from, stop.URI)
	}
	if !p.budget.Spend(len(from)) || len(from) == 0 {
		return false
	}
	// Stops and passes also count below a closed resource.
	search := heirSearch{descent: descent{project: p.AllOpen(), uri: l.URI, requested: l.Subject.Parents, most: maxLookedPerPage}}
	access.Survey.found = search.inheritingFrom(from)
	return true
}

// inheritingFrom returns the linked resources in the subtree that are on or below some resources, or inherit from there. It returns nil if
// they are too many.
func (s *heirSearch) inheritingFrom(uris []string) *descendants {
	if slices.ContainsFunc(uris, func(uri string) bool { return index.Covers(uri, s.uri) }) {
		return nil
	}
	uris = append(uris, s.requested.children()...)
	found, ok := s.project.graph(nil).Descendants(uris, s.goesOn)
	if ok {
		found, ok = s.withLinkedBelow(slices.Concat(found, uris))
	}
	if !ok {
		return nil
	}
	return &descendants{eval.SortPaths(append(found, s.uri), s.project.budget), s.bytes}
}
