package preview

import (
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// A Move is the move of a resource, with canonical URIs.
type Move struct{ From, To string }

// includes reports whether another move is a part of this one.
func (m Move) includes(other Move) bool {
	return index.Covers(m.From, other.From) && Rebase(other.From, m.From, m.To) == other.To
}

// Rebase returns the path of a pattern after a resource has moved.
func Rebase(pattern, from, to string) string {
	if !index.Covers(from, pattern) {
		return pattern
	}
	return to + strings.TrimPrefix(pattern, from)
}

// Moves are moves in the order in which they are applied.
type Moves []Move

// destination returns where a resource is after the moves.
func (all Moves) destination(uri string) string {
	for _, m := range all {
		uri = Rebase(uri, m.From, m.To)
	}
	return uri
}

// origin returns where a resource was before the moves.
func (all Moves) origin(uri string) string {
	for _, m := range slices.Backward(all) {
		uri = Rebase(uri, m.To, m.From)
	}
	return uri
}

// Effects yields how the moves change access to each moved resource. If they are unfinished, the remaining grants count as moved.
func (all Moves) Effects(before, after *Project, unfinished bool) iter.Seq[*Effect] {
	return func(yield func(*Effect) bool) {
		var compared Moves
		var shared int // the IDs that earlier effects have used
		for i, step := range all {
			if !project.ViewOf(before).Budget().Spend(len(all)) {
				return
			}
			from := all[:i].origin(step.From)
			m := Move{from, all.destination(from)}
			if m.From == m.To || slices.ContainsFunc(compared, func(wider Move) bool { return wider.includes(m) }) {
				continue
			}
			compared = append(compared, m)
			e := effectOfMove(before, after, m, unfinished)
			e.shared.lastID = shared
			e.rewrite = func(found []Difference) (kept []Difference) {
				for _, d := range found {
					// A part that another move takes elsewhere is compared there.
					if d.PreviousURI = Rebase(d.URI, m.To, m.From); project.ViewOf(before).Budget().Spend(len(all)) && all.destination(d.PreviousURI) == d.URI {
						kept = append(kept, d)
					}
				}
				return kept
			}
			if !yield(e) {
				return
			}
			shared = e.shared.lastID
		}
	}
}

// effectOfMove compares one resource before with another afterwards, under the path of the second.
func effectOfMove(before, after *Project, m Move, unfinished bool) *Effect {
	e := newEffect(before, after)
	e.all = true
	e.before.narrowTo(m.From, m.To)
	if e.after.narrowTo(m.To, m.To); unfinished {
		e.after.pending = m.From
	}
	for _, sides := range [][2]*Project{{e.before.places, e.after.places}, {e.after.places, e.before.places}} {
		for uri := range sides[0].ClosedBelow(m.To, "") {
			if !sides[1].IsClosed(uri) {
				e.closed = e.closed.Add(uri)
			}
		}
	}
	found := newSearch(e)
	for _, s := range []*side{&e.before, &e.after} {
		found.addInherited(s, s.within, s.as, func(string) bool { return true })
		for g := range project.Metered(s.project.Project, 1, s.project.GranteesNear(s.within, true, false, nil, project.Grantee{})) {
			if _, counts := s.report(g.Grant.Pattern); counts {
				found.holders[g.Principal] = true
			}
		}
	}
	if e.hasRequirements() || e.hasStops() || e.hasLinkLimits {
		found.found = map[string]bool{m.From: true, m.To: true}
		found.useRules(e.hasRequirements(), true)
		found.finishWithRules(true, false)
	} else {
		e.principals = found.principals()
	}
	return e
}

// narrowTo limits the side to one resource, which it reports under another path.
func (s *side) narrowTo(uri, as string) {
	var moved *eval.Closed
	for closed := range s.project.ClosedBelow(uri, "") {
		moved = moved.Add(Rebase(closed, uri, as))
	}
	s.within, s.as, s.places = uri, as, project.OnlyClosed(moved, s.project.Budget())
}

// report returns the pattern under which the side compares a grant. ok is false if the grant does not apply to the side's resource.
func (s *side) report(pattern string) (_ string, ok bool) {
	if s.within == "" {
		return pattern, true
	}
	if s.pending != "" {
		pattern = Rebase(pattern, s.pending, s.within)
	}
	there, ok := s.project.Narrow(pattern, s.within)
	return Rebase(there, s.within, s.as), ok
}
