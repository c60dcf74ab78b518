package project

import (
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/index"
)

// An Intersection lists where a subject has a permission within a subtree, if that takes more than one grant: one for each of its clauses, and
// the same again for an actor.
//
// Each factor holds on a set of patterns, its Holdings. The result consists of the patterns in which one holding of each factor meets, and
// each is verified like a check. It applies on and below its pattern, except in closed resources and where StoppedIn says.
type Intersection struct {
	// Survey is work that the pages of a list can share.
	Survey *Descendants

	first   *Project // for the subject's own grants of the permission, which are the sources
	rest    *Project // for the other factors, of which nothing is hidden
	uri     string
	factors []factor
}

// A factor is one thing that a subject needs.
type factor struct {
	who Subject
	Clause
	isActor, isRequired bool
}

// Intersection returns the Intersection for the canonical URI and everything below it. A nil permission matches any, as in Holdings.
func (p *Project) Intersection(who Subject, uri string, wanted *Permission) *Intersection {
	x := &Intersection{first: p, rest: p.whole(), uri: uri}
	if wanted != nil {
		x.first, x.rest = x.first.WithoutRequirements(), x.rest.WithoutRequirements()
	}
	principal, actor := who.Apart()
	// Lists of holders leave out grants to everyone, and show conditional grants with their conditions. Neither applies to the actor.
	actor.WithoutEveryone, actor.OnConditions = false, false
	clauses := p.Clauses(wanted)
	for i, who := range []Subject{principal, actor} {
		if i == 1 && who.Principal == "" {
			break
		}
		x.factors = append(x.factors, factor{who, Clause{{Permission: wanted}}, i == 1, false})
		for _, c := range clauses {
			x.factors = append(x.factors, factor{who.Required(), c, i == 1, true})
		}
	}
	p.budget.Spend(PrincipalSteps + ResolveSteps*len(x.factors))
	x.Survey = &Descendants{Subject: principal, URI: uri, Wanted: wanted}
	return x
}

// At returns the holding on exactly this resource or pattern, if the subject has the permission there.
func (x *Intersection) At(place string) (h Holding, ok bool) {
	h = Holding{Principal: x.factors[0].who.Principal, URI: place}
	if h.By, h.More = x.factors[0].sources(x.first, place); len(h.By) == 0 {
		return h, false
	}
	return h, x.complete(&h)
}

// sources returns the grants that meet a factor for a place.
func (f *factor) sources(p *Project, place string) (all []Source, more bool) {
	for _, t := range f.Clause {
		at, ok := t.At(place)
		if !ok {
			continue
		}
		for by, err := range p.Giving(f.who, at, t.Permission) {
			if more = more || err != nil; err == nil {
				all = append(all, by)
			}
		}
	}
	return all, more
}

// complete adds the sources of the other factors to a holding of the first, and reports whether each is met.
func (x *Intersection) complete(h *Holding) bool {
	for _, f := range x.factors[1:] {
		var met [][]Condition
		for _, t := range f.Clause {
			if t.conditions != nil && t.conditions.isMetBy(&f.who) {
				met = append(met, t.Conditions())
			}
		}
		if met != nil && !f.who.OnConditions {
			continue
		}
		sources, _ := f.sources(x.rest, h.URI)
		switch {
		case len(sources)+len(met) == 0:
			return false
		case f.isActor:
			h.ActorBy = append(h.ActorBy, sources...)
		default:
			if h.RequiredBy = append(h.RequiredBy, sources...); f.who.OnConditions {
				if granted := alternatives(sources); granted != nil || len(sources) == 0 {
					x.rest.budget.Spend(conditionSteps * len(h.Conditions) * (len(met) + len(granted)))
					h.Conditions = combined(h.Conditions, append(met, granted...))
				}
			}
		}
	}
	return true
}

// alternatives returns the lists of conditions on any of which some sources give their permission, or nil if one needs none.
func alternatives(sources []Source) (all [][]Condition) {
	for _, by := range sources {
		if len(by.Permissions) > 0 {
			return nil
		}
		for _, role := range by.Roles {
			ways := by.Ways[role]
			if ways == nil {
				ways = []Way{{Conditions: role.Conditions()}}
			}
			for _, way := range ways {
				if len(way.Conditions) == 0 {
					return nil
				}
				if len(all) < maxWays && !slices.ContainsFunc(all, func(other []Condition) bool { return slices.EqualFunc(other, way.Conditions, isSameCondition) }) {
					all = append(all, way.Conditions)
				}
			}
		}
	}
	return all
}

func isSameCondition(a, b Condition) bool { return a.rule().Equal(*b.rule()) }

// combined returns up to maxWays alternatives that each meet one of a and one of b. None has all conditions of another. nil needs
// no conditions.
func combined(a, b [][]Condition) (all [][]Condition) {
	if a == nil || b == nil {
		return slices.Concat(a, b)
	}
	beyond := func(these, others []Condition) []Condition {
		return slices.DeleteFunc(slices.Clone(these), func(c Condition) bool {
			return slices.ContainsFunc(others, func(other Condition) bool { return isSameCondition(c, other) })
		})
	}
	for _, first := range a {
		for _, second := range b {
			both := slices.Concat(first, beyond(second, first))
			if !slices.ContainsFunc(all, func(other []Condition) bool { return len(beyond(other, both)) == 0 }) {
				all = append(slices.DeleteFunc(all, func(other []Condition) bool { return len(beyond(both, other)) == 0 }), both)
				all = all[:min(len(all), maxWays)]
			}
		}
	}
	return all
}

// A position is a path in the tree of the search: the grantee of one holding for each factor that had to narrow the place.
type position []Grantee

func (path position) String() string {
	var fields []string
	for _, g := range path {
		fields = append(fields, g.Grant.Principal, g.Grant.Pattern, g.InheritedOn)
	}
	return strings.Join(fields, "\n")
}

func parsePosition(text string) (path position) {
	for f := range slices.Chunk(strings.Split(text, "\n"), 3) {
		if len(f) == 3 {
			path = append(path, Grantee{Grant: index.Grant{Principal: f[0], Pattern: f[1]}, InheritedOn: f[2]})
		}
	}
	return path
}

// After yields the steps of the search after a place, which is empty at the beginning. Each has a place at which a page can end, and a
// holding or nil. The same holding can come more than once.
func (x *Intersection) After(place string) iter.Seq2[string, *Holding] {
	return func(yield func(string, *Holding) bool) {
		if guard, ok := x.guard(); ok {
			s := search{x, func(at position, h *Holding) bool { return yield(at.String(), h) }}
			s.through(0, Holding{URI: guard}, nil, parsePosition(place))
		}
	}
}

// guard returns the pattern that the patterns of all terms without an alternative have in common.
func (x *Intersection) guard() (pattern string, ok bool) {
	pattern, ok = "/", true
	for _, f := range x.factors {
		if t := f.Clause[0]; ok && len(f.Clause) == 1 && t.conditions == nil {
			pattern, ok = t.narrow(pattern)
		}
	}
	return pattern, ok
}

// narrow returns the part of a pattern for which a grant can meet the term.
func (t Term) narrow(pattern string) (_ string, ok bool) {
	if t.On == "" || t.Never {
		return pattern, !t.Never
	}
	return index.Meet(pattern, t.On)
}

// branch returns the position of a named branch of the search, and where to resume within it. ok is false if an earlier page had all of it.
// Branches must come in order of name.
func branch(name string, path, after position) (here, within position, ok bool) {
	if len(after) > 0 && name == after[0].InheritedOn {
		within = after[1:]
	}
	return append(slices.Clip(path), Grantee{InheritedOn: name}), within, len(after) == 0 || name > after[0].InheritedOn || len(within) > 0
}

type search struct {
	*Intersection
	yield func(position, *Holding) bool
}

// through narrows a place to each holding of one factor in turn, resumes after a position, and reports whether to continue. For the first
// factor, outer has only the pattern that all terms match.
func (s search) through(i int, outer Holding, path, after position) bool {
	f := s.factors[i]
	if len(f.Clause) == 1 && f.Clause[0].conditions == nil {
		return s.throughTerm(i, f.Clause[0], outer, path, after)
	}
	// A list with conditional access gets here although the factor can be met. One branch stands for all alternatives that do not
	// narrow the place, or their numbers would multiply from factor to factor.
	if here, within, ok := branch("", path, after); ok && f.who.OnConditions && f.isMet(s.rest, f.who, outer.URI) && !s.from(i+1, outer, here, within) {
		return false
	}
	for n, t := range f.Clause {
		if here, within, ok := branch(string(rune('a'+n)), path, after); ok && !s.throughTerm(i, t, outer, here, within) {
			return false
		}
	}
	return true
}

func (s search) throughTerm(i int, t Term, outer Holding, path, after position) bool {
	f, p, descendants := s.factors[i], s.first, s.Survey
	whole, matches := outer.URI, false
	if outer.URI, matches = t.narrow(whole); !matches {
		return true
	}
	if i > 0 {
		at, _ := t.At(outer.URI)
		if t.On != "" && eval.Plain(at) == at && !f.who.OnConditions && len(f.Clause) == 1 { // one resource, which was tested
			return true
		}
		p, descendants = s.rest, &Descendants{Subject: f.who, URI: eval.Plain(at), Wanted: t.Permission}
	}
	isAny := i == 0 && t.Permission == nil && s.first.IsRestricted(nil)
	if isAny { // what is restricted depends on the permission
		p = p.WithoutRequirements().WithoutResourceStops().WithoutLimits()
	}
	holdings := p.Holdings(f.who, descendants.URI, t.Permission)
	visit := func(g Grantee, after position) bool {
		g.Principal = f.who.Principal
		here := append(slices.Clip(path), g)
		h, ok := holdings.OfGrantee(g)
		if ok = ok && (t.On == "" || depthOf(h.URI) <= depthOf(t.On)); ok {
			h, ok = s.meet(i, outer, h)
		}
		if !ok || len(f.Clause) > 1 && h.URI == whole {
			return s.yield(here, nil)
		}
		if isAny {
			return s.fromAny(h, here, after)
		}
		return s.from(i+1, h, here, after)
	}
	var last Grantee
	if len(after) > 0 {
		if last = after[0]; len(after) > 1 && !visit(last, after[1:]) {
			return false
		}
	}
	for g := range descendants.Grantees(p, last) {
		if !visit(g, nil) {
			return false
		}
	}
	return true
}

// meet narrows a place to a holding of one factor. The result has the sources of the first factor, which must still count there.
func (s search) meet(i int, outer, inner Holding) (h Holding, ok bool) {
	if h = outer; i == 0 {
		h = inner
		h.GrantedOn = inner.URI
	}
	h.URI, ok = index.Meet(outer.URI, inner.URI)
	return h, ok && eval.Counts(h.GrantedOn, s.rest.ClosedAbove(h.URI))
}

// from continues with a place that the factors before one have narrowed.
func (s search) from(i int, h Holding, here, after position) bool {
	for ; i < len(s.factors); i++ {
		if f := s.factors[i]; !f.covers(s.rest, h.URI) {
			return s.through(i, h, here, after) && s.yield(here, nil)
		}
	}
	found := h
	if h.URI != h.GrantedOn { // a narrower place can have more sources, or be under a stop
		h.By, h.More = s.factors[0].sources(s.first, h.URI)
	}
	if len(h.By) == 0 || !s.complete(&h) {
		return s.yield(here, nil)
	}
	return s.belowStops(found, here, after) && s.yield(here, &h)
}

// belowStops searches again where a stop ends one alternative of a holding, since another can begin further down.
func (s search) belowStops(h Holding, path, after position) bool {
	if s.rest.resourceStops == nil || !s.hasChoices() {
		return true
	}
	ends := s.stoppedIn(h.URI, func(f *factor, _ Term, uri string) bool { return len(f.Clause) > 1 && s.ends(f, h.URI, uri) })
	for _, uri := range ends {
		isNested := false // the search from the outer one gets there
		for above := eval.Parent(uri); above != "/" && !isNested; above = eval.Parent(above) {
			_, isNested = slices.BinarySearch(ends, above)
		}
		narrowed, applies := s.meet(1, h, Holding{URI: uri})
		if here, within, ok := branch(uri, path, after); ok && applies && !isNested && !s.from(1, narrowed, here, within) {
			return false
		}
	}
	return true
}

func (x *Intersection) hasChoices() bool {
	return slices.ContainsFunc(x.factors, func(f factor) bool { return len(f.Clause) > 1 })
}

// ends reports whether a factor with alternatives may not hold on a stopped resource within a pattern.
func (x *Intersection) ends(f *factor, pattern, stopped string) bool {
	return !index.Covers(stopped, pattern) && !f.covers(x.rest, stopped)
}

// covers reports whether a factor holds for a place so that no grant further down adds to it. A conditional one leaves room for others.
func (f factor) covers(p *Project, place string) bool {
	if f.who.OnConditions {
		f.who.OnConditions, f.who.Values = false, nil
	}
	return f.isMet(p, f.who, place)
}

// StoppedIn returns the resources on and below which a holding on a pattern does not apply because of a stop, in order. What remains there,
// through other alternatives or other permissions, has holdings of its own. So clients can treat them as closed resources.
func (x *Intersection) StoppedIn(pattern string) []string {
	return x.stoppedIn(pattern, func(f *factor, t Term, uri string) bool {
		if len(f.Clause) == 1 {
			return true
		}
		place, _ := index.Meet(pattern, uri)
		return x.ends(f, pattern, uri) && x.rest.WithoutResourceStops().Meets(f.who, place, t)
	})
}

// stoppedIn returns the resources within a pattern that have a stop of a term that matters there.
func (x *Intersection) stoppedIn(pattern string, matters func(f *factor, t Term, uri string) bool) (all []string) {
	p := x.rest
	for _, own := range x.factors {
		if p.resourceStops == nil || own.isRequired {
			continue
		}
		for uri, stop := range p.barrierOf(own.who.Principal, eval.Any).Within(eval.Plain(pattern), p.budget) {
			denies := func(f factor) bool {
				return f.isActor == own.isActor && slices.ContainsFunc(f.Clause, func(t Term) bool {
					return !t.Never && stop.Denies(t.Permission.target()) && (t.On == "" || depthOf(uri) <= depthOf(t.On)) && matters(&f, t, uri)
				})
			}
			if eval.Overlaps(pattern, uri) && (slices.ContainsFunc(x.factors, denies) || own.Clause[0].Permission == nil && !p.Allows(own.who, uri, nil)) {
				all = append(all, uri)
			}
		}
	}
	return eval.SortPaths(all, p.budget)
}

// LeftOutAfter is Project.LeftOutAfter together with StoppedIn.
func (x *Intersection) LeftOutAfter(pattern, after string) iter.Seq[string] {
	stopped := slices.Collect(following(x.StoppedIn(pattern), after, func(uri string) string { return uri }))
	return merged(x.rest.LeftOutAfter(pattern, after), stopped)
}
