package project

import (
	"iter"
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/index"
)

// candidates are the principals that a HolderList examines. They never change, so the pages of a list can share them.
type candidates struct {
	sorted  []string
	isLarge bool // so many that all principals of the project are examined instead
	gaps    gaps // nil if they are unknown
	bytes   int64
}

// maxCandidateSteps limits the search for candidates to about a third of a read's budget.
const maxCandidateSteps = 3_000_000

// Bytes returns about how much memory the candidates take, or 0 if there are none yet.
func (l *HolderList) Bytes() int64 {
	if l.found == nil {
		return 0
	}
	return 100 + l.found.bytes
}

// Result returns the candidates, for Reuse.
func (l *HolderList) Result() any { return l.found }

// Reuse adopts the Result of an identical list.
func (l *HolderList) Reuse(result any) { l.found = result.(*candidates) }

func (l *holderPage) candidates() *candidates {
	if l.found == nil {
		l.found = l.findCandidates()
	}
	return l.found
}

// candidatesAfter yields a superset of the principals that have an entry, in order, starting after the given one.
func (l *holderPage) candidatesAfter(after string) iter.Seq[string] {
	p, found := l.project, following(l.candidates().sorted, after, func(name string) string { return name })
	if !l.found.isLarge {
		return found
	}
	all := []iter.Seq[string]{found, p.AllPrincipals(after), p.memberships().Principals(after), p.resourceStops.orEmpty().index.Principals(after)}
	for _, provider := range p.providers.all() {
		all = append(all, provider.memberships.Principals(after))
	}
	return mergedOnce(all)
}

// findCandidates takes the grantees of the permission. Where everyone is among them, the grantees of the next clause are candidates too, and
// so on. Of the remaining clauses it takes only groups, which may be partial. The passes of links count as a last clause.
func (l *holderPage) findCandidates() *candidates {
	p, all, start := l.project, map[string]bool{}, l.project.budget.Used()
	named := slices.DeleteFunc(slices.Clone(l.users), func(user string) bool { return IsGroup(user) || (&Subject{Principal: user}).validate() != nil })
	hasRoom := func() bool { return p.budget.Used()-start+SortSteps*len(all) < maxCandidateSteps && p.budget.Spend(1) }
	expanded, needsUsers := map[string]bool{}, true
	survey := l.newGapSurvey()
	for i, clause := range append(l.placedClauses(), nil) {
		toEveryone, grantees := slices.ContainsFunc(clause, placedTerm.hasConditions), l.granteesOfAny(clause, needsUsers)
		if clause == nil {
			toEveryone, grantees = true, l.granteesOfPasses
		}
		for t, g := range grantees {
			if !hasRoom() {
				return &candidates{sorted: named, isLarge: true}
			}
			if clause == nil {
				survey.notePass(g, t.Permission)
			}
			if !needsUsers && !IsGroup(g.Principal) || g.Principal == "" || !p.budget.Spend(HoldingSteps) || !p.givesOn(&AnyCondition, g.Principal, g.Pattern, t.Permission) {
				continue
			}
			if i == 0 {
				survey.noteGrant(g)
			}
			all[g.Principal], toEveryone = true, toEveryone || g.Principal == base.Everyone
			if !needsUsers || !IsGroup(g.Principal) || expanded[g.Principal] || !l.Expand && !l.Below && l.isComplete(l.coverOf(g.Principal, l.URI)) {
				continue
			}
			expanded[g.Principal] = true
			for m := range p.AllMembers(g.Principal, Membership{}) {
				if all[m.Member] = true; !hasRoom() {
					return &candidates{sorted: named, isLarge: true}
				}
			}
		}
		needsUsers = needsUsers && toEveryone
	}
	for principal := range l.stoppedWithEntries(needsUsers) {
		if all[principal] = true; !hasRoom() {
			return &candidates{sorted: named, isLarge: true}
		}
	}
	for _, user := range named {
		all[user] = true
	}
	p.budget.Spend(SortSteps * len(all))
	found := &candidates{sorted: slices.Sorted(maps.Keys(all))}
	if survey != nil {
		found.gaps = survey.gaps
		found.bytes = survey.bytes
	}
	for _, name := range found.sorted {
		found.bytes += int64(16 + len(name))
	}
	return found
}

// stoppedWithEntries yields the principals that may need entries of their own although their group, or everyone, has one: a stop can leave
// them access that is conditional, or that begins further down.
func (l *holderPage) stoppedWithEntries(toEveryone bool) iter.Seq[string] {
	p := l.project
	switch {
	case p.resourceStops == nil:
		return none
	case toEveryone && l.Below && p.followsLinks(l.Subject.Parents):
		places := slices.Concat(l.checkedPlaces(l.URI), p.whole().AllOpen().inheritedFrom(l.URI, true, l.Subject.Parents))
		return base.Mapped(p.stopsAround(l.URI, places), func(stop ResourceStop) string { return stop.Principal })
	case l.Subject.OnConditions || slices.ContainsFunc(l.clauses, func(c Clause) bool { return len(c) > 1 }):
		return base.Mapped(p.stopsAround(l.URI, l.checkedPlaces(l.URI)), func(stop ResourceStop) string { return stop.Principal })
	}
	return none
}

// granteesOfAny is granteesOf for each term of a clause.
func (l *holderPage) granteesOfAny(clause []placedTerm, withUsers bool) iter.Seq2[Term, index.Grant] {
	return func(yield func(Term, index.Grant) bool) {
		for _, t := range clause {
			if !t.hasConditions() && base.Any(l.granteesOf(t.Term, t.at, withUsers), func(g index.Grant) bool { return !yield(t.Term, g) }) {
				return
			}
		}
	}
}

// granteesOf yields the grants that may meet a term on a resource or pattern, and some empty ones for work that found nothing. Without
// withUsers, it may skip those of users.
func (l *holderPage) granteesOf(t Term, at string, withUsers bool) iter.Seq[index.Grant] {
	p, uri := l.project, eval.Plain(at)
	below := l.Below && (t.On == "" || uri != at)
	if !withUsers && !below {
		patterns := base.Chained(p.patternsAbove(uri), slices.Values(p.inheritedPatterns(uri, l.Subject.Parents)))
		return base.FlatMapped(patterns, func(pattern string) iter.Seq[index.Grant] {
			groups := base.While(p.grants.On(pattern, base.GroupPrefix), IsGroup)
			return base.Mapped(groups, func(group string) index.Grant { return index.Grant{Principal: group, Pattern: pattern} })
		})
	}
	near := base.Mapped(p.GranteesNear(uri, below, false, t.Permission, Grantee{}), func(g Grantee) index.Grant {
		if index.Covers(g.Grant.Pattern, uri) || below && eval.Overlaps(g.Grant.Pattern, uri) {
			return g.Grant
		}
		return index.Grant{}
	})
	heirs := Heirs(uri, l.Subject.Parents, t.Permission)
	// With below, near has the grants that pass from one part of the subtree to another.
	inheritance := Inheritance{URI: uri, Requested: l.Subject.Parents, Below: below, FromOutside: below, Heirs: heirs}
	inherited := p.InheritedGrantees(inheritance, Grantee{})
	if closed := p.ClosedAbove(uri); t.Permission == nil && closed != "" && l.hasRequirements() { // which can be checked above it
		near = base.Chained(near, l.inheritedAbove(closed))
	}
	return base.Chained(near, base.Mapped(inherited, func(g Grantee) index.Grant { return g.Grant }))
}

// inheritedAbove yields the grants that the resources above one inherit through links.
func (l *holderPage) inheritedAbove(uri string) iter.Seq[index.Grant] {
	return func(yield func(index.Grant) bool) {
		for above := eval.Parent(uri); above != "/"; above = eval.Parent(above) {
			for g := range l.project.InheritedGrantees(Inheritance{URI: above, Requested: l.Subject.Parents}, Grantee{}) {
				if !yield(g.Grant) {
					return
				}
			}
		}
	}
}
