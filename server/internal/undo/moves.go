package undo

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// A Move takes a resource from one path to another.
type Move struct{ From, To string }

// A move is one command of a later move of a resource, or of a rename of a principal. The records follow it.
type move struct {
	*entry
	Move
	cause int // its index in the entry
}

// ends returns the source and the target of a record that is at either end of a move, which may be nil. Links never move.
func (m *move) ends(r fsm.Record) (source, target fsm.Record, ok bool) {
	if source, target = r, r; m == nil || r.Type == fsm.TypeLink {
		return r, r, false
	}
	for _, end := range []string{m.From, m.To} {
		if isRename := m.Causes[m.cause].Kind == fsm.PrincipalRenamed; isRename && r.Who == end {
			source.Who, target.Who = m.From, m.To
			return source, target, true
		} else if !isRename && isWithin(r.On, end) {
			source.On, target.On = m.From+r.On[len(end):], m.To+r.On[len(end):]
			return source, target, true
		}
	}
	return r, r, false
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

// followed returns the moves and renames of an entry, if it stands.
func (p *Plan) followed(e *entry) (moves []*move) {
	for i, c := range e.Causes {
		if (c.Kind == fsm.PrincipalRenamed || c.Kind == fsm.ResourceMoved) && p.concerns(c) && e.stands() && e.Revision <= p.Revision {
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
	if t.sources < before && len(p.under) > 0 {
		t.sources, p.hasGrown = before, true
	}
}

// finish has the last command of a move take along the records that it has not changed, because they do not exist.
func (p *Plan) finish(moves []*move) {
	for _, m := range moves {
		at := positionOf(m.Revision, m.cause)
		for _, t := range p.under[m.To] {
			if source, target, ok := m.ends(t.Record); p.Budget.Spend(1) && ok && target == t.Record && at < t.sources {
				p.trackSources(p.track(source, m.entry), at)
			}
		}
		for _, t := range p.under[m.From] {
			source, target, ok := m.ends(t.Record)
			if p.Budget.Spend(1) && ok && source == t.Record && !m.Causes[m.cause].More && t.head != nil && t.head.entry != nil {
				// Below level 24, the history omits the grants of a deleted role that a move carries, and so what they replaced.
				t.isUnknown = t.isUnknown || t.Type == fsm.TypeGrant && t.current().until > m.Time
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

// A selectedMove has all selected entries that moved one path to another. Its inverse carries back only what they carried. So a later
// change at either end would be left behind, or fall on the wrong resource, and the move stays.
type selectedMove struct {
	Move
	entries   []*entry // the oldest first
	isPending bool     // its undo has something to write
	blockedBy uint64
}

// zones have the selected moves by the paths of their ends, and by those above them.
type zones map[zone][]*selectedMove

type zone struct {
	path    string
	isAbove bool
}

func (p *Plan) addZones(e *entry) {
	e.moves = p.movesBehind(e.Entry)
	for _, ends := range e.moves {
		all := p.zones[zone{path: ends.From}]
		if n := len(all) - 1; n >= 0 && all[n].Move == ends && e.Operation != "" && all[n].entries[0].Operation == e.Operation {
			all[n].entries = append(all[n].entries, e)
			continue
		}
		m := &selectedMove{Move: ends, entries: []*entry{e}}
		for _, end := range []string{ends.From, ends.To} {
			for path := range pathsUp(end) {
				p.zones[zone{path, path != end}] = append(p.zones[zone{path, path != end}], m)
			}
		}
	}
}

// movesBehind returns the moves of an entry. Those of an undo are the inverses of the moves that it has reverted.
func (p *Plan) movesBehind(h *fsm.Entry) []Move {
	moves, known := p.behind[h.Revision]
	if known {
		return moves
	}
	for _, c := range h.Causes {
		if c.Kind == fsm.ResourceMoved && p.concerns(c) {
			moves = append(moves, Move{c.From, c.To})
		}
	}
	for _, revision := range slices.Backward(h.Undoes) {
		if reverted := p.headerAt(revision); reverted != nil && revision < h.Revision {
			for _, m := range slices.Backward(p.movesBehind(reverted)) {
				if p.Budget.Spend(len(moves)) && !slices.Contains(moves, Move{m.To, m.From}) {
					moves = append(moves, Move{m.To, m.From})
				}
			}
		}
	}
	p.behind[h.Revision] = moves
	return moves
}

// around returns the moves at whose ends a record is, and for a closed resource, those that entered or left it.
func (z zones) around(r fsm.Record) (moves []*selectedMove) {
	if len(z) == 0 {
		return nil
	}
	for _, path := range slices.AppendSeq(slices.Collect(pathsUp(r.On)), pathsUp(r.Who)) {
		moves = append(moves, z[zone{path: path}]...)
	}
	for _, m := range z[zone{r.On, true}] {
		if r.Type == fsm.TypeResource && isWithin(m.From, r.On) != isWithin(m.To, r.On) {
			moves = append(moves, m)
		}
	}
	return moves
}

// checkMoves notes what the story of a record means for the selected moves.
func (p *Plan) checkMoves(t *trail, s story) {
	for _, m := range p.zones.around(t.Record) {
		for _, v := range s.changes {
			if p.Budget.Spend(1) && v.Revision > m.entries[0].Revision {
				m.blockedBy = max(m.blockedBy, v.Revision)
			}
		}
		if t.isTarget {
			m.blockedBy = max(m.blockedBy, p.unnoticedUndo(t, m))
		}
	}
	for _, v := range s.taken {
		for _, m := range p.zones.around(v.trail.Record) {
			if !p.Budget.Spend(1) || !slices.Contains(m.entries, v.entry) {
				continue
			}
			if m.isPending = m.isPending || t.unit != nil || p.live(v.before) != p.planned(v.trail); len(s.blockers) > 0 {
				m.blockedBy = max(m.blockedBy, s.blockers[0].Revision)
			} else if t.unit != nil && t.unit.stays {
				m.blockedBy = max(m.blockedBy, t.unit.later, 1)
			}
		}
	}
}

// unnoticedUndo returns the revision of an undo that may have reverted what a move brought to a record, or 0. That changes no value if
// the move has found one that lasts longer.
func (p *Plan) unnoticedUndo(t *trail, m *selectedMove) (later uint64) {
	moved := m.entries[0].Revision
	for v := t.head; v != nil && v.entry != nil && v.Revision >= moved && p.Budget.Spend(1+len(v.Undoes)/16); v = v.prev {
		if slices.Contains(m.entries, v.entry) {
			return 0
		} else if v.stands() && slices.ContainsFunc(v.Undoes, func(revision uint64) bool { return revision < moved && !p.selected[revision] }) {
			later = v.Revision
		}
	}
	return later
}

// blockMoves takes the entries of the moves that conflict out of the selection. A move also conflicts if
// a later entry has moved or removed a resource at or near its ends.
func (p *Plan) blockMoves() {
	for _, t := range p.all {
		if len(p.zones) > 0 {
			p.checkMoves(t, p.fold(t, t.head))
		}
	}
	for o, removals := range p.removals {
		for _, m := range append(p.zones.around(fsm.Record{On: o.on}), p.zones[zone{o.on, true}]...) {
			if last := removals[len(removals)-1].Revision; p.Budget.Spend(1) && o.who == "" && o.on != "" && last > m.entries[0].Revision {
				m.blockedBy = max(m.blockedBy, last)
			}
		}
	}
	for key, moves := range p.zones {
		for _, m := range moves {
			if key != (zone{path: m.From}) || m.blockedBy == 0 || !m.isPending {
				continue
			}
			conflict := &changesv1.Conflict{Revision: m.entries[0].Revision, Reason: movedSince, LaterRevision: m.blockedBy, Message: "a move"}
			if p.maySee(m.From) && p.maySee(m.To) {
				conflict.Message = fmt.Sprintf("the move between %q and %q", m.From, m.To)
			}
			conflict.Message += fmt.Sprintf(" cannot be undone because grants, links, display names or closed resources there were changed "+
				"at revision %d: move the resource back instead", m.blockedBy)
			for i, e := range m.entries { // one conflict stands for all, and 1 for an entry that has its own
				if i > 0 || m.blockedBy == 1 {
					conflict = &changesv1.Conflict{}
				}
				if other := p.blocked[e.Revision]; other == nil || other.Message < conflict.Message {
					p.blocked[e.Revision] = conflict
				}
			}
		}
	}
}
