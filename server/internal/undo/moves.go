package undo

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
)

// A Move takes a resource from one path to another.
type Move struct{ From, To string }

// A move is one command of a later move of a resource, or of a rename of a principal. The records follow it.
type move struct {
	*entry
	Move
	cause int // its index in the entry
}

// ends returns the source and the target of a record that is at either end of a move, which may be nil.
func (m *move) ends(r fsm.Record) (source, target fsm.Record, ok bool) {
	if m == nil {
		return r, r, false
	}
	there := m.Causes[m.cause]
	if target, ok = there.Carry(r); ok {
		return r, target, true
	}
	source, ok = there.Inverse().Carry(r)
	return source, r, ok
}

// copiesOnto reports whether a rename may have copied a stop onto a target that has one, which changes nothing but is a decision. On a
// resource, that matters only if the target has versions. Otherwise the copy would give it one, which each pass moves to a longer path.
func (p *Plan) copiesOnto(m *move, target fsm.Record) bool {
	if m.Causes[m.cause].Kind != fsm.PrincipalRenamed {
		return false
	}
	if target.Type != fsm.TypeResourceStop {
		return target.Type == fsm.TypePrincipal
	}
	t, _ := p.find(target)
	return t != nil && t.hasVersions()
}

// header returns the header of an entry. One from below level 17 has no causes, so they are completed by a grant that it gave and took.
// The paths may be above the true ones, so such a move takes along only what it has changed.
func header(stored fsm.StoredEntry) *fsm.Entry {
	h := stored.Header()
	if len(h.Causes) > 0 || h.Call != fsm.KindMoveResource && h.Call != fsm.KindPush && h.Call != fsm.KindRemovePrincipal {
		return h
	}
	e := stored.Whole().Read()
	h.Causes = e.Causes
	for i := 1; i < len(e.Changes) && len(h.Causes) > 0 && h.Causes[0].From == ""; i++ {
		if c, given, taken := &h.Causes[0], &e.Changes[i-1], &e.Changes[i]; given.Action == fsm.Granted && taken.Action == fsm.Revoked {
			if c.From, c.To, c.More = taken.Grant.Principal, given.Grant.Principal, true; c.Kind == fsm.ResourceMoved {
				c.From, c.To = withoutCommonEnd(taken.Grant.URI, given.Grant.URI)
			}
		}
	}
	return h
}

func withoutCommonEnd(a, b string) (string, string) {
	if i, j := strings.LastIndexByte(a, '/'), strings.LastIndexByte(b, '/'); i > 0 && j > 0 && a[i:] == b[j:] {
		return withoutCommonEnd(a[:i], b[:j])
	}
	return a, b
}

func isMoveOrRename(c fsm.Cause) bool {
	return c.Kind == fsm.PrincipalRenamed || c.Kind == fsm.ResourceMoved
}

// followed returns the moves and renames of an entry, if it stands.
func (p *Plan) followed(e *entry) (moves []*move) {
	for i, c := range e.Causes {
		if isMoveOrRename(c) && p.concerns(c) && e.stands() && e.Revision <= p.Revision {
			moves = append(moves, &move{entry: e, Move: Move{c.From, c.To}, cause: i})
		}
	}
	return moves
}

// index notes a trail with the moves at whose ends it is.
func (p *Plan) index(t *trail) {
	if p.Budget.Spend(recordSteps) && len(p.under) > 0 {
		for _, source := range append(slices.Collect(pathsUp(t.On)), t.Who) {
			if all, isEnd := p.under[source]; isEnd {
				p.under[source] = append(all, t)
			}
		}
	}
}

// positionOf orders the moves of all entries.
func positionOf(revision uint64, cause int) uint64 { return revision<<20 + uint64(cause) }

// trackSources has the next pass read the records that moves before a position have put in a record's place. Without that bound, two
// moves into each other's subtrees would lead to ever longer paths.
func (p *Plan) trackSources(t *trail, before uint64) {
	if t.sources < before {
		t.sources, p.hasGrown = before, p.hasGrown || len(p.under) > 0
	}
}

// finish follows the records that some moves have not changed, because they did not exist. The last command of a move takes them along.
func (p *Plan) finish(moves []*move) {
	for _, m := range moves {
		at := positionOf(m.Revision, m.cause)
		for _, t := range p.under[m.To] {
			source, target, ok := m.ends(t.Record)
			if p.Budget.Spend(1) && ok && target == t.Record && (at < t.sources || p.copiesOnto(m, target)) {
				p.trackSources(p.track(source, m.entry), at)
			}
		}
		for _, t := range p.under[m.From] {
			source, target, ok := m.ends(t.Record)
			if p.Budget.Spend(1) && ok && source == t.Record && !m.Causes[m.cause].More && (t.hasVersions() || p.copiesOnto(m, target)) {
				// Below level 24, the history omits the grants of a deleted role that a move carries, and so what they replaced.
				t.isUnknown = t.isUnknown || !m.IsExact && t.Type == fsm.TypeGrant && t.current().until > m.Time
				p.carry(m.entry, source, target)
			}
		}
	}
}

// carry joins the versions at the source of a move with those at its target, once.
func (p *Plan) carry(e *entry, from, to fsm.Record) {
	if source, target := p.track(from, e), p.track(to, e); source.head == nil || source.head.entry != nil {
		p.pushRemovals(source, e.Revision+1)
		p.pushRemovals(target, e.Revision)
		target.head, source.head = &version{entry: e, trail: source, prev: target.head, other: source.head, isMove: true}, &version{}
		target.isUnknown, source.isUnknown = target.isUnknown || source.isUnknown, false
	}
}
