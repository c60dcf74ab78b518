package preview

import (
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// With requirements, stops on resources or limited links, a grant alone does not tell where a principal has access. An effect then reads
// the grants around the changes (zone.go), finds the places where a difference can start (walk.go), and evaluates both sides at each of
// them (access.go).

// rules is the state of such an effect.
type rules struct {
	zone *zone // nil if the whole project is compared
	// hasTerms says that an affected permission has requirements. isRerouted says that links, closed resources or paths have changed.
	hasTerms, isRerouted bool
	// reroutesPasses says that the changes can alter what reaches the places through a link with a pass, other than by a grant above it.
	reroutesPasses bool
	// changedChildren, if set, are those of all links that can pass on something else now.
	changedChildren []string
	// touched has the permissions whose requirements differ, and those that were found to be granted differently.
	touched    map[number]bool
	isCompared bool             // whether touched is complete
	samePublic map[number]bool  // whether the grants of a permission to everyone are the same on both sides
	stops      map[string]limit // interns the values of stops
}

// A term is a project.Term with the number of its permission. A list has the terms of one clause after the other.
type term struct {
	project.Term
	permission number
	conditions string // identifies them
	or         bool   // the next term is an alternative
}

func (t term) isSame(other term) bool {
	return t.permission == other.permission && t.On == other.On && t.Never == other.Never && t.conditions == other.conditions && t.or == other.or
}

func (t term) takesGrant() bool { return t.conditions == "" }

// stopped takes the place of the permission in the entry of a grantList that stands for a stop. It is the number of a role.
const stopped number = 1

// WithUnmet makes Differences also yield what changes where stored data does not meet a requirement, but the parents or groups of a request
// can. Each has an UnmetRequirement.
func (e *Effect) WithUnmet() *Effect {
	e.withUnmet = true
	return e
}

func (e *Effect) sides() [2]*side { return [...]*side{&e.before, &e.after} }

func (e *Effect) hasRequirements() bool {
	return e.before.project.HasRequirements() || e.after.project.HasRequirements()
}

func (e *Effect) hasStops() bool {
	return e.before.project.ResourceStopCount() > 0 || e.after.project.ResourceStopCount() > 0
}

// termsOf returns all that a permission requires on one side.
func (s *side) termsOf(n number) []term {
	if !s.project.HasRequirements() {
		return nil
	}
	if s.terms == nil {
		s.terms = map[number][]term{}
	}
	return cached(s.terms, n, func() (all []term) {
		permission, _ := s.project.PermissionTable().ByNumber(n)
		for _, clause := range s.project.Clauses(permission) {
			for i, t := range clause {
				_, conditions := project.ConditionsOfTerm(t)
				all = append(all, term{t, project.NumberOf(t.Permission), conditions, i < len(clause)-1})
			}
		}
		s.project.Budget().Spend(project.ResolveSteps * (1 + len(all)))
		return all
	})
}

// withDependents returns a permission and those that require it on one side, or nothing if it does not exist there.
func (s *side) withDependents(n number) (all []number) {
	if permission, ok := s.project.PermissionTable().ByNumber(n); ok && s.project.Budget().Err() == nil {
		for _, p := range append(s.project.Dependents(permission), permission) {
			all = append(all, project.NumberOf(p))
		}
	}
	return all
}

// dependingOn returns those of some permissions, and of their dependents, that have requirements on one side.
func (e *Effect) dependingOn(permissions map[number]bool) map[number]bool {
	found := map[number]bool{}
	for n := range permissions {
		for _, s := range e.sides() {
			for _, dependent := range s.withDependents(n) {
				if len(s.termsOf(dependent)) > 0 {
					found[dependent] = true
				}
			}
		}
	}
	return found
}

// addReruled notes a changed permission, and its dependents, if they require something else now. It reports whether any does.
func (s *effectSearch) addReruled(id ID) (found bool) {
	for _, side := range s.sides() {
		permission, ok := side.project.PermissionTable().ByID(id)
		if !ok || !s.hasRequirements() {
			continue
		}
		for _, n := range side.withDependents(project.NumberOf(permission)) {
			if !s.isNew(n) && !slices.EqualFunc(s.before.termsOf(n), s.after.termsOf(n), term.isSame) {
				s.reruled[n], s.concerned[n], found = true, true, true
			}
		}
	}
	return found
}

// concernTerms adds to the affected permissions those that require them, and all that these require. It reports whether there are any.
func (e *Effect) concernTerms() bool {
	if e.all || !e.hasRequirements() {
		return e.hasRequirements()
	}
	dependents := e.dependingOn(e.concerned)
	for n := range dependents {
		e.concerned[n] = true
		for _, t := range slices.Concat(e.before.termsOf(n), e.after.termsOf(n)) {
			e.concerned[t.permission] = true
		}
	}
	return len(dependents) > 0
}

// useRules makes the effect take requirements, stops and the limits of links into account.
func (s *effectSearch) useRules(hasTerms, isRerouted bool) {
	s.rules = &rules{hasTerms: hasTerms, isRerouted: isRerouted, touched: maps.Clone(s.reruled), samePublic: map[number]bool{}, stops: map[string]limit{}}
	for _, side := range s.sides() { // the grants to everyone are kept apart, since a group has them for requirements only
		side.above = side.project.AboveIn(&project.Subject{WithoutEveryone: true})
	}
}

// finishWithRules sets the places and the principals of an effect with rules.
func (s *effectSearch) finishWithRules(isDeep, descends bool) {
	s.findZone(isDeep, descends)
	s.rules.reroutesPasses = (isDeep || s.rules.isRerouted || s.changesLimits) && s.hasPassLinks()
	if s.holders[base.Everyone] {
		s.addUnlikeEveryone(isDeep || s.rules.reroutesPasses)
	}
	s.Effect.principals = s.principals()
}

// addUnlikeEveryone adds the principals for which a change to everyone's grants or stops can have another result than for everyone.
func (s *effectSearch) addUnlikeEveryone(withGrantees bool) {
	for stop := range s.entriesNear(s.before.project.ResourceStopIndex()) {
		if !s.hasRoom(0) {
			return
		}
		s.holders[stop.Principal] = true
	}
	if !withGrantees {
		return
	}
	for g := range s.entriesNear(s.before.project.GrantIndex()) {
		if !s.hasRoom(0) {
			return
		}
		if !s.holders[g.Principal] && s.givesAffected(g) {
			s.holders[g.Principal] = true
		}
	}
}

// givesAffected reports whether a grant from before the changes gives an affected permission on either side.
func (e *Effect) givesAffected(g index.Grant) bool {
	value, _ := e.before.project.GrantIndex().Get(g.Principal, g.Pattern)
	return e.before.project.Budget().Spend(project.HoldingSteps) && len(e.given(&e.before, value))+len(e.given(&e.after, value)) > 0
}

// givesReruled reports whether the value of a grant gave a permission whose requirements have changed.
func (s *effectSearch) givesReruled(value string) bool {
	return len(s.reruled) > 0 && len(s.gives(&s.before, packed.Set(value), func(n number) bool { return s.reruled[n] })) > 0
}

// appendStops appends the stops of a principal that concern the places of the effect.
func (e *Effect) appendStops(all []granted, s *side, principal string) []granted {
	if stops := s.project.ResourceStopIndex(); stops.Has(principal) {
		for uri, value := range e.grantsToCompare(s, stops, principal) {
			interned := cached(e.rules.stops, value, func() limit { return limit(len(e.rules.stops)) })
			all = append(all, granted{limited{stopped, interned}, rebased(uri, s.pending, s.within), noExpiry})
		}
	}
	return all
}

// DependsOnGroups reports whether a group without stored members has only part of what an affected permission takes. A request can send it
// together with other groups, so principals that the effect does not name may gain or lose access. It is cheaper after Impacts has run.
func (e *Effect) DependsOnGroups() bool {
	if e.rules == nil || !e.rules.hasTerms && !e.rules.reroutesPasses {
		return false
	}
	if !e.rules.isCompared {
		for range e.Impacts("") {
		}
	}
	affected := slices.Sorted(maps.Keys(e.dependingOn(e.rules.touched)))
	if len(affected) == 0 && !e.rules.reroutesPasses {
		return false
	}
	seen, budget := map[string]bool{base.Everyone: true}, e.before.project.Budget()
	grantees := base.Mapped(e.entriesNear(e.before.project.GrantIndex()), func(g index.Grant) string { return g.Principal })
	return base.Any(base.Chained(slices.Values(e.principals), grantees), func(group string) bool {
		if !project.IsGroup(group) || seen[group] {
			return false
		}
		seen[group] = true
		return budget.Spend(project.MembershipSteps) && (e.hasPart(&e.before, group, affected) || e.hasPart(&e.after, group, affected)) && budget.Err() == nil
	})
}

// hasPart reports whether a group has no stored members, and is granted one of some permissions, or a term of it, where it lacks that
// permission. It also reports a group that has only one half of what a link with a pass takes.
func (e *Effect) hasPart(s *side, group string, permissions []number) bool {
	for range s.project.Members(group, "") {
		return false
	}
	a := e.accessOf(s, group, e.have(s, group))
	if e.rules.reroutesPasses && e.hasPartOfRoute(a) {
		return true
	}
	for _, n := range permissions {
		terms := s.termsOf(n)
		if !s.project.Budget().Spend(project.ResolveSteps) || !slices.ContainsFunc(terms, term.takesGrant) {
			continue
		}
		for _, t := range slices.Concat([]term{{permission: n}}, terms) {
			for _, g := range a.own.of(t.permission) {
				place, ok := e.placeOfPart(g.pattern, t)
				if !ok && !t.Never && s.project.LinkIndex() != nil { // the resource where the term is checked may inherit the grant
					return true
				} else if !ok {
					continue
				}
				// A term that the group meets on fewer conditions than it has the permission can complete the grant of another group.
				lacks := func(within string) bool {
					within, _ = index.Meet(place, within)
					ways := a.meeting(a.granted(n, within, false), terms, within)
					return len(ways) == 0 || t.permission != n && e.lasting(ways, g.limit) == 0
				}
				// A term with a pattern is also met in the closed resources below.
				if lacks(place) || t.On != "" && base.Any(base.Where(s.project.LeftOut(place), e.isRelevant), lacks) {
					return true
				}
			}
		}
	}
	return false
}

// placeOfPart returns where a grant on a pattern meets a term, as near to the changes as a pattern can say. ok is false if it never does.
func (e *Effect) placeOfPart(pattern string, t term) (place string, ok bool) {
	if t.Never {
		return "", false
	}
	if t.On != "" {
		if pattern, ok = index.Meet(pattern, t.On); !ok {
			return "", false
		}
		if at, _ := t.At(pattern); at != pattern {
			return "", false
		}
	}
	if z := e.rules.zone; z != nil && eval.Overlaps(pattern, z.region) {
		pattern = index.Narrow(pattern, z.region)
	}
	return pattern, true
}
