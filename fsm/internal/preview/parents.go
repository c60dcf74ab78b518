package preview

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/project"
)

// Two sides that agree by stored data can differ for a request whose parents meet some terms. If any such request is allowed on this side
// and denied on the other, it lacks the other side's grant or one of its clauses. It stays that way when it meets all other terms too. So
// it is enough to compare one request for the grant, and one for each of those clauses.

// An assumption is the terms that the parents of a request meet.
type assumption func(term) bool

func noParents(term) bool { return false }

// A standing is what stored data gives one side on a place: the grants of a permission, and the clauses that it requires.
type standing struct {
	granted []way
	clauses []storedClause
}

// isSame reports whether no request can tell two standings apart.
func (s standing) isSame(other standing) bool {
	return slices.Equal(s.granted, other.granted) && slices.EqualFunc(s.clauses, other.clauses, func(a, b storedClause) bool {
		return slices.Equal(a.ways, b.ways) && slices.EqualFunc(a.terms, b.terms, term.isSame)
	})
}

// A storedClause has the ways in which stored data meets a clause on one place.
type storedClause struct {
	terms []term
	ways  []way
}

// canFail reports whether stored data leaves a clause unmet for some values, or after some time.
func (c storedClause) canFail() bool {
	return !slices.ContainsFunc(c.ways, func(one way) bool { return one.limit == 0 && one.until == noExpiry })
}

// storedClauses evaluates some terms on a place.
func (a *access) storedClauses(terms []term, place string) (all []storedClause) {
	var clause storedClause
	for _, t := range terms {
		clause.terms = append(clause.terms, t)
		clause.ways = append(clause.ways, a.met(t, place)...)
		if !t.or {
			all = append(all, clause)
			clause = storedClause{}
		}
	}
	return all
}

// assuming returns the ways in which a side has a permission under an assumption.
func (e *Effect) assuming(isMet assumption, s standing) []way {
	ways := s.granted
	for _, clause := range s.clauses {
		if !slices.ContainsFunc(clause.terms, isMet) {
			ways = e.together(ways, clause.ways)
		}
	}
	return ways
}

// parentSearch returns the search for what the parents of a request can meet on this side.
func (s *side) parentSearch() *project.ParentSearch {
	if s.parents == nil {
		s.parents = project.NewParentSearch(s.project.Project)
	}
	return s.parents
}

// compareWithParents records what only this side has on a place, in a request whose parents meet a requirement.
func (w *walk) compareWithParents(place string, this, other standing) {
	canMeet := func(t term) bool { return w.this.parentSearch().CanMeet(t.Term, place) }
	if !slices.ContainsFunc(w.terms, canMeet) {
		return
	}
	for _, lacking := range slices.Concat([]storedClause{{}}, other.clauses) {
		isMet := func(t term) bool { return canMeet(t) && !slices.ContainsFunc(lacking.terms, t.takesSameGrant) }
		ways := w.assuming(isMet, this)
		otherWays := w.assuming(isMet, other)
		differs := false
		for _, one := range ways {
			f := w.findingOf(place, one, otherWays)
			f.unmet = w.assumedFor(one, isMet, this.clauses)
			if f.unmet != nil && f.otherUntil < f.until {
				differs = true
				w.report(f, one)
			}
		}
		if differs {
			return
		}
	}
}

// assumedFor returns the first required permission that a way has only by an assumption, or nil.
func (e *Effect) assumedFor(one way, isMet assumption, clauses []storedClause) *Permission {
	for _, clause := range clauses {
		i := slices.IndexFunc(clause.terms, isMet)
		if i >= 0 && e.lasting(clause.ways, one.limit) < one.until {
			return clause.terms[i].Permission
		}
	}
	return nil
}

// takesSameGrant reports whether a request that meets one term by a grant meets the other too.
func (t term) takesSameGrant(other term) bool {
	return t.permission == other.permission && t.On == other.On && t.Never == other.Never
}
