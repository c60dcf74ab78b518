package fsm

import (
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/index"
)

// MovedDifferences yields who gains and who loses access to resources that moved, each with its path before the moves. EffectOf compares
// each path with itself, so it misses what a resource inherits from its old and its new parents. This compares the old path before with
// the new path afterwards. The moves must be valid, and in order. If they are unfinished, the grants that are left count as moved.
func MovedDifferences(before, after *Project, commands []*MoveResource, unfinished bool) iter.Seq2[string, Difference] {
	return func(yield func(string, Difference) bool) {
		for impact := range MovedImpacts(before, after, commands, unfinished) {
			for d := range impact.Differences() {
				previous := d.PreviousURI
				if d.PreviousURI = ""; !yield(previous, d) {
					return
				}
			}
		}
	}
}

// MovedImpacts is MovedDifferences by principal. A principal can come once for each move.
func MovedImpacts(before, after *Project, commands []*MoveResource, unfinished bool) iter.Seq[Impact] {
	all := make(moves, len(commands))
	for i, c := range commands {
		all[i] = c.move()
	}
	return all.impacts(before, after, unfinished)
}

// move returns the canonical URIs of a command that a dry run has validated.
func (c *MoveResource) move() (m move) {
	m.from, _ = index.ParseURI(c.From)
	m.to, _ = index.ParseURI(c.To)
	return m
}

// impacts yields how the moves change each principal's access to the moved resources.
func (all moves) impacts(before, after *Project, unfinished bool) iter.Seq[Impact] {
	return func(yield func(Impact) bool) {
		var compared moves
		var shared int // the ids that earlier effects have used
		for i, step := range all {
			if !before.budget.Spend(len(all)) {
				return
			}
			from := all[:i].origin(step.from)
			m := move{from, all.destination(from)}
			if m.from == m.to || slices.ContainsFunc(compared, func(wider move) bool { return wider.includes(m) }) {
				continue
			}
			compared = append(compared, m)
			e := effectOfMove(before, after, m, unfinished)
			e.shared.lastID = shared
			e.rewrite = func(found []Difference) (kept []Difference) {
				for _, d := range found {
					// A part that another move takes elsewhere is compared there.
					if d.PreviousURI = rebase(d.URI, m.to, m.from); before.budget.Spend(len(all)) && all.destination(d.PreviousURI) == d.URI {
						kept = append(kept, d)
					}
				}
				return kept
			}
			for impact := range e.Impacts("") {
				if !yield(impact) {
					return
				}
			}
			shared = e.shared.lastID
		}
	}
}

// A move has canonical URIs.
type move struct{ from, to string }

// includes reports whether another move is a part of this one.
func (m move) includes(other move) bool {
	return index.Covers(m.from, other.from) && rebase(other.from, m.from, m.to) == other.to
}

type moves []move

// destination returns where a resource is after the moves.
func (all moves) destination(uri string) string {
	for _, m := range all {
		uri = rebase(uri, m.from, m.to)
	}
	return uri
}

// origin returns where a resource was before the moves.
func (all moves) origin(uri string) string {
	for _, m := range slices.Backward(all) {
		uri = rebase(uri, m.to, m.from)
	}
	return uri
}

// rebase returns the path of a pattern after one resource has moved to another.
func rebase(pattern, from, to string) string {
	if !index.Covers(from, pattern) {
		return pattern
	}
	return to + strings.TrimPrefix(pattern, from)
}

// effectOfMove compares one resource before with another afterwards, under the path of the second.
func effectOfMove(before, after *Project, m move, unfinished bool) *Effect {
	e := newEffect(before, after)
	e.all = true
	e.before.narrowTo(m.from, m.to)
	if e.after.narrowTo(m.to, m.to); unfinished {
		e.after.pending = m.from
	}
	for _, sides := range [][2]*Project{{e.before.places, e.after.places}, {e.after.places, e.before.places}} {
		for uri := range sides[0].ClosedBelow(m.to, "") {
			if !sides[1].IsClosed(uri) {
				e.closed = e.closed.Add(uri)
			}
		}
	}
	found := newSearch(e)
	for _, s := range []*side{&e.before, &e.after} {
		found.addInherited(s, s.within, s.as, func(string) bool { return true })
		for g := range s.project.GranteesNear(s.within, true, false, nil, Grantee{}) {
			if !s.project.budget.Spend(1) {
				break
			}
			if _, counts := s.report(g.Grant.Pattern); counts {
				found.holders[g.Principal] = true
			}
		}
	}
	e.principals = found.principals()
	return e
}

// narrowTo limits the side to one resource, which it reports under another path.
func (s *side) narrowTo(uri, as string) {
	var moved *eval.Closed
	for closed := range s.project.ClosedBelow(uri, "") {
		moved = moved.Add(rebase(closed, uri, as))
	}
	s.within, s.as, s.places = uri, as, onlyClosed(moved, s.project.budget)
}

// report returns the pattern under which the side compares a grant. It is not ok if the grant does not count on the side's resource.
func (s *side) report(pattern string) (_ string, ok bool) {
	if s.within == "" {
		return pattern, true
	}
	if s.pending != "" {
		pattern = rebase(pattern, s.pending, s.within)
	}
	there, ok := s.project.Narrow(pattern, s.within)
	return rebase(there, s.within, s.as), ok
}
