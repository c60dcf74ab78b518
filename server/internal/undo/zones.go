package undo

import (
	"fmt"
	"slices"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// A selectedMove has all selected entries that moved one path to another. Its inverse carries back only what they carried. So a later
// change at either end would be left behind, or fall on the wrong resource, and the move stays.
type selectedMove struct {
	Move
	entries    []*entry // the oldest first
	isPending  bool     // others have not brought all its records back
	blockedBy  uint64
	undoneBy   uint64 // like blockedBy, for an undo of selected entries, such as an earlier part
	meetsStops bool
	isHeld     bool // its inverse leaves a stop that the caller may not lift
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

// around returns the moves at whose ends a record is, and for a closed resource or a stop, those that entered or left it.
func (z zones) around(r fsm.Record) (moves []*selectedMove) {
	if len(z) == 0 {
		return nil
	}
	for _, path := range slices.AppendSeq(slices.Collect(pathsUp(r.On)), pathsUp(r.Who)) {
		moves = append(moves, z[zone{path: path}]...)
	}
	for _, m := range z[zone{r.On, true}] {
		if (r.Type == fsm.TypeResource || r.Type == fsm.TypeResourceStop) && isWithin(m.From, r.On) != isWithin(m.To, r.On) {
			moves = append(moves, m)
		}
	}
	return moves
}

// checkMoves notes what the story of a record means for the selected moves.
func (p *Plan) checkMoves(t *trail, s story) {
	for _, m := range p.zones.around(t.Record) {
		m.meetsStops = m.meetsStops || t.Type == fsm.TypeResourceStop
		for _, v := range s.changes {
			switch {
			case !p.Budget.Spend(1+len(v.Undoes)/16) || v.Revision <= m.entries[0].Revision:
			case v.restores() && !slices.ContainsFunc(v.Undoes, func(revision uint64) bool { return !p.selected[revision] }):
				m.undoneBy = max(m.undoneBy, v.Revision)
			default:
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

// blockMoves takes the entries of the moves that conflict out of the selection. A move also conflicts if a later entry has moved or removed a
// resource at or near its ends.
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
	var pending []*selectedMove
	for key, moves := range p.zones {
		for _, m := range moves {
			if key == (zone{path: m.From}) && m.isPending {
				pending, m.isHeld = append(pending, m), p.leavesForeignStop(m.Move)
			}
		}
	}
	// An earlier part may have followed a blocked move. It looks like a later change only until that move has left the selection.
	isAnyBlocked := slices.ContainsFunc(pending, func(m *selectedMove) bool { return m.blockedBy != 0 || m.isHeld })
	for _, m := range pending {
		if !isAnyBlocked {
			m.blockedBy = m.undoneBy
		}
		if m.blockedBy != 0 || m.isHeld {
			p.block(m)
		}
	}
}

// leavesForeignStop reports whether undoing a move takes the resource out from under a stop that the caller may not lift.
func (p *Plan) leavesForeignStop(m Move) bool {
	for stop := range p.Project.ResourceStopsAbove(m.To + "/") {
		on := stop.URI
		if stop.Principal == fsm.Everyone {
			on = "/"
		}
		if p.Budget.Spend(1) && !isWithin(m.From, stop.URI) && !p.Holds("principal.assignment.create", on) {
			return true
		}
	}
	return false
}

// block gives the entries of a move their conflict.
func (p *Plan) block(m *selectedMove) {
	conflict := &changesv1.Conflict{Revision: m.entries[0].Revision, Reason: movedSince, LaterRevision: m.blockedBy, Message: "a move"}
	if p.maySee(m.From) && p.maySee(m.To) {
		conflict.Message = fmt.Sprintf("the move between %q and %q", m.From, m.To)
	}
	what := "grants, links, display names or closed resources"
	if m.meetsStops {
		what = "grants, links, display names, closed resources or stops"
	}
	if m.blockedBy == 0 {
		conflict.Reason = notUndoable
		conflict.Message += " cannot be undone because the resource would leave a stop that you are not allowed to lift"
	} else {
		conflict.Message += fmt.Sprintf(" cannot be undone because %s there were changed at revision %d: move the resource back instead", what, m.blockedBy)
	}
	for i, e := range m.entries { // one conflict stands for all, and 1 for an entry that has its own
		if i > 0 || m.blockedBy == 1 {
			conflict = &changesv1.Conflict{}
		}
		if other := p.blocked[e.Revision]; other == nil || other.Message < conflict.Message {
			p.blocked[e.Revision] = conflict
		}
	}
}
