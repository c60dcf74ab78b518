package project

import (
	"cmp"
	"math/bits"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/index"
)

// A Term is one of the things that a permission takes besides a grant of it: a requirement, an alternative, or a requirement of either. A
// subject meets it if a grant gives it Permission on the resource that At returns, and no stop blocks that.
//
// A term with Conditions depends only on the request. No grant meets it: Never is set, and Permission is RequiredBy. So code that
// overlooks the conditions denies.
type Term struct {
	Permission, RequiredBy *Permission
	// On is the term's own pattern, or else that of the term that requires it. It is empty for the same resource.
	On string
	// Never says that no resource matches: the pattern is longer than that of the term that requires it.
	Never bool

	conditions *conditionList
}

// A Clause is met if one of its terms is.
type Clause []Term

// Conditions returns those that a request has to meet, or nil for a term that takes a grant.
func (t Term) Conditions() []Condition {
	all, _ := ConditionsOfTerm(t)
	return ConditionsOf(all)
}

// ConditionsOfTerm returns the conditions of a term for the evaluator, and a text that identifies them.
func ConditionsOfTerm(t Term) (all []eval.Condition, text string) {
	if t.conditions == nil {
		return nil, ""
	}
	return t.conditions.all, t.conditions.text
}

func (t Term) hasConditions() bool { return t.conditions != nil }

func (c *conditionList) isMetBy(who *Subject) bool {
	return who.OnConditions || eval.AllMet(c.all, who.Values, who.user())
}

// Meets reports whether a subject meets one term for the canonical URI, whatever the term requires in turn. See Subject.Required.
func (p *Project) Meets(who Subject, uri string, t Term) bool {
	if t.conditions != nil {
		return t.conditions.isMetBy(&who)
	}
	if t.Permission != nil {
		p = p.WithoutRequirements()
	}
	at, ok := t.At(uri)
	return ok && p.Allows(who, at, t.Permission)
}

func (c Clause) isMet(p *Project, who Subject, uri string) bool {
	return slices.ContainsFunc(c, func(t Term) bool { return p.Meets(who, uri, t) })
}

// Terms returns the terms of all Clauses, each once, the nearest first.
func (p *Project) Terms(wanted *Permission) (all []Term) {
	if wanted == nil || p.requirements.of(wanted.number) == nil {
		return nil
	}
	for _, t := range p.requirements.of(wanted.number).terms {
		by := base.Must(p.permissions.ByNumber(t.requiredBy))
		if t.conditions != nil {
			all = append(all, Term{Permission: by, RequiredBy: by, Never: true, conditions: t.conditions})
		} else {
			all = append(all, Term{Permission: base.Must(p.permissions.ByNumber(t.permission)), RequiredBy: by, On: t.on, Never: t.never})
		}
	}
	return all
}

// Clauses returns all that a permission requires, directly or through others, in conjunctive normal form. Without alternatives, each
// clause has one term. A nil permission and a role have none.
func (p *Project) Clauses(wanted *Permission) (all []Clause) {
	terms := p.Terms(wanted)
	if terms == nil {
		return nil
	}
	for _, set := range p.requirements.of(wanted.number).clauses {
		var c Clause
		for ; set != 0; set &= set - 1 {
			c = append(c, terms[set.first()])
		}
		all = append(all, c)
	}
	return all
}

// At returns where the term is checked for a canonical URI, or for all that a pattern matches. ok is false if no path there matches.
func (t Term) At(uri string) (at string, ok bool) {
	at, ok = pathMatching(t.On, uri)
	return at, ok && !t.Never
}

// pathMatching returns the path on or above the URI that has the length of a pattern, if it matches.
func pathMatching(pattern, uri string) (at string, ok bool) {
	if pattern == "" {
		return uri, true
	}
	if pattern == "/" || !index.Covers(pattern, uri) {
		return "/", pattern == "/"
	}
	for end, left := 1, strings.Count(pattern, "/"); end < len(uri); end++ {
		if uri[end] == '/' {
			if left--; left == 0 {
				return uri[:end], true
			}
		}
	}
	return uri, true
}

// depthOf returns the number of segments of a canonical pattern.
func depthOf(pattern string) int { return strings.Count(strings.TrimSuffix(pattern, "/"), "/") }

type termWalk struct {
	on    string
	depth int // of on
	never bool
	want  []eval.Wanted // with the places of terms
}

// A rule has the requirements of one permission. All but direct are derived.
type rule struct {
	direct  []requirement // sorted
	terms   []term        // nearest first
	clauses []termSet

	// For checks, the clauses of a single permission are grouped by pattern, so that each group takes one walk. choices are the rest.
	walks       []termWalk
	choices     []termSet
	conditional termSet
}

type term struct {
	alternative
	never      bool
	requiredBy number
}

// A termSet has a bit for each term of a rule.
type termSet uint32

func (s termSet) first() int { return bits.TrailingZeros32(uint32(s)) }

// inner returns the term for an alternative of one of this term's requirements.
func (t term) inner(a alternative) term {
	if a.conditions != nil {
		return term{alternative: a, requiredBy: t.permission}
	}
	a.on = cmp.Or(a.on, t.on)
	return term{a, t.never || t.on != "" && depthOf(a.on) > depthOf(t.on), t.permission}
}

func (t term) isSame(other term) bool {
	return t.permission == other.permission && t.never == other.never && t.compare(other.alternative) == 0
}

func (r *requirements) ofTerm(t term) []requirement {
	if t.conditions != nil {
		return nil
	}
	return r.directOf(t.permission)
}

// derive computes the terms and clauses of a permission. It fails if there are too many, or if the permission is among them.
func (r *requirements) derive(permission number, name func(number) string) *Error {
	next := &rule{direct: r.directOf(permission)}
	if next.direct == nil {
		return nil
	}
	all := []term{{alternative: alternative{permission: permission}}}
	for i := 0; i < len(all); i++ {
		for _, required := range r.ofTerm(all[i]) {
			for _, a := range required {
				switch t := all[i].inner(a); {
				case a.conditions == nil && a.permission == permission:
					return base.RequirementCycle.With(name(permission), name(t.requiredBy))
				case slices.ContainsFunc(all, t.isSame):
				case len(all) > base.MaxRequirements:
					return base.TooManyRequirements.With(name(permission), base.MaxRequirements)
				default:
					all = append(all, t)
				}
			}
		}
	}
	own, bytes := slices.Concat(next.direct...), 0
	for _, a := range own {
		bytes += len(a.conditions.String())
	}
	if len(own) > base.MaxRequirements {
		return base.TooManyRequirements.With(name(permission), base.MaxRequirements)
	} else if bytes > base.MaxRequiredConditionBytes {
		return base.RequiredConditionsTooLong.With(name(permission), base.MaxRequiredConditionBytes)
	}
	next.terms = all[1:]
	form := normalForm{requirements: r, terms: next.terms}
	clauses := form.below(all[0])
	if form.isTooLarge {
		return base.TooManyClauses.With(name(permission), base.MaxClauses)
	}
	for _, c := range clauses {
		next.addClause(c)
	}
	r.rules.Set(permission, next)
	return nil
}

// addClause adds a clause, unless a subset of it makes it redundant. Subsets sort first.
func (r *rule) addClause(c termSet) {
	if slices.ContainsFunc(r.clauses, func(other termSet) bool { return other&c == other }) {
		return
	}
	r.clauses = append(r.clauses, c)
	t := r.terms[c.first()]
	if c&(c-1) != 0 || t.conditions != nil {
		for r.choices = append(r.choices, c); c != 0; c &= c - 1 {
			if r.terms[c.first()].conditions != nil {
				r.conditional |= 1 << c.first()
			}
		}
		return
	}
	i := slices.IndexFunc(r.walks, func(w termWalk) bool { return w.on == t.on && w.never == t.never })
	if i < 0 {
		i, r.walks = len(r.walks), append(r.walks, termWalk{on: t.on, depth: depthOf(t.on), never: t.never})
	}
	w := &r.walks[i]
	w.want = append(w.want, eval.Wanted{Number: t.permission, Place: c.first()})
	slices.SortFunc(w.want, eval.Wanted.Compare)
}

// A normalForm multiplies out alternatives that have requirements of their own: if a requires b, "a or c" is "a or c" and "b or c".
type normalForm struct {
	*requirements
	terms      []term
	known      [base.MaxRequirements][]termSet // the results of with
	isTooLarge bool
}

// with returns the clauses of a term and all that it requires.
func (f *normalForm) with(t term) []termSet {
	i := slices.IndexFunc(f.terms, t.isSame)
	if f.known[i] == nil {
		f.known[i] = []termSet{1 << i} // ends a cycle in a damaged snapshot, which derive rejects for a permission on it
		f.known[i] = append(f.below(t), 1<<i)
	}
	return f.known[i]
}

// below returns the clauses of all that a term requires, sorted.
func (f *normalForm) below(t term) (all []termSet) {
	for _, required := range f.ofTerm(t) {
		product := []termSet{0}
		for _, a := range required {
			these := f.with(t.inner(a))
			if f.isTooLarge = f.isTooLarge || len(product)*len(these) > base.MaxClauses; f.isTooLarge {
				return nil
			}
			var next []termSet
			for _, left := range product {
				for _, right := range these {
					next = append(next, left|right)
				}
			}
			product = next
		}
		all = append(all, product...)
	}
	slices.Sort(all)
	all = slices.Compact(all)
	f.isTooLarge = f.isTooLarge || len(all) > base.MaxClauses
	return all
}
