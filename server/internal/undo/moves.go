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
	cause      int      // its index in the entry
	carried    []*trail // those at its source that it has changed, and if it is the last command, all others
	isFollowed bool
}

// isAt reports whether a record is at one end of the move. Links never move.
func (m *move) isAt(r fsm.Record, end string) bool {
	return r.Type != fsm.TypeLink && (m.isRename() && r.Who == end || !m.isRename() && isWithin(r.On, end))
}

func (m *move) isRename() bool { return m.Causes[m.cause].Kind == fsm.PrincipalRenamed }

// otherEnd returns where a record goes that is at the source, and where one comes from that is at the target. The move may be nil.
func (m *move) otherEnd(r fsm.Record) (_ fsm.Record, ok bool) {
	if m == nil {
		return r, false
	}
	from, to := m.From, m.To
	if !m.isAt(r, from) {
		from, to = to, from
	}
	if ok = m.isAt(r, from); ok && m.isRename() {
		r.Who = to
	} else if ok {
		r.On = to + r.On[len(from):]
	}
	return r, ok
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
		if (c.Kind == fsm.PrincipalRenamed || c.Kind == fsm.ResourceMoved) && p.concerns(c) && e.undoneAt == 0 && !e.isSelected && e.Revision <= p.Revision {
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

// follow adds a move to the timeline, once. Its last command also takes along the records that do not exist.
func (p *Plan) follow(m *move) {
	if m.isFollowed {
		return
	}
	m.isFollowed, p.timeline = true, append(p.timeline, func() { p.relocate(m) })
	if m.Causes[m.cause].More {
		return
	}
	at := positionOf(m.Revision, m.cause)
	for _, end := range []string{m.To, m.From} {
		for _, t := range p.under[end] {
			other, ok := m.otherEnd(t.Record)
			if !p.Budget.Spend(1) || !ok || t.since > m.Revision {
				continue
			} else if end == m.To && at < t.until {
				p.track(other, reach{t.since, never, at})
			} else if end == m.From {
				if m.carried = append(m.carried, t); t.from <= at {
					p.track(other, reach{t.since, at + 1, never})
				}
			}
		}
	}
}

// relocate joins the trails at the source of a move with those at its target. What it found there is what the next change found, or else
// what is stored.
func (p *Plan) relocate(m *move) {
	done, valueOf := map[*trail]bool{}, func(t *trail) value {
		if t.copied != nil {
			return t.copied.before
		} else if t.pending != nil {
			return t.pending.before
		}
		return p.stored(t)
	}
	for _, source := range m.carried {
		r, _ := m.otherEnd(source.Record)
		target, _ := p.find(r)
		source.copied = nil
		carried := valueOf(source)
		if target == nil || done[source] || source.head == nil && !carried.exists() {
			source.head = nil
			continue
		}
		p.pushRemovals(source, m.Revision+1)
		p.pushRemovals(target, m.Revision)
		// Below level 24, the history omits the grants of a deleted role that a move carries, and so what they replaced.
		isLost := !m.IsExact && r.Type == fsm.TypeGrant && !carried.exists() && source.head.after.until > m.Time && !source.last.isPassive
		target.isUnknown, source.isUnknown, done[source] = target.isUnknown || source.isUnknown || isLost, false, true
		target.head = joined(m.entry, marked(source.head, carried), marked(target.head, valueOf(target)))
		target.copied, source.head, source.movedTo = nil, nil, append(source.movedTo, target)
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

// checkMoves notes what the walk through a record's versions means for the selected moves. After an interruption, it has to come to the
// same conclusion as before, so it also looks at the record as the first attempt found it.
func (p *Plan) checkMoves(t *trail, w *walk, want value) {
	p.checkMovesAt(t, w, p.stored(t) != want)
	head, have := t.head, value{}
	for ; head.prev != nil && p.isAttempt(head); head = head.prev {
		have = p.live(head.before)
	}
	if head != t.head {
		w, want = p.decide(head, have)
		p.checkMovesAt(t, w, have != want)
	}
}

func (p *Plan) checkMovesAt(t *trail, w *walk, differs bool) {
	for _, m := range p.zones.around(t.Record) {
		moved := m.entries[0].Revision
		for _, v := range slices.Concat(w.standing, w.undos) {
			isLater := v.removal == "" && v.Revision > moved && (v.before != v.after || len(w.taken) > 0)
			if p.Budget.Spend(1) && isLater && !slices.Contains(v.Undoes, moved) && (v.restored == nil || v.reverted < moved && !p.isAttempt(v)) {
				m.blockedBy = max(m.blockedBy, v.Revision)
			}
		}
	}
	for _, v := range w.taken {
		for _, m := range p.zones.around(v.trail.Record) {
			if p.Budget.Spend(1) && differs && len(v.moves) > 0 && v.undoneAt == 0 && slices.Contains(m.entries, v.entry) {
				if m.isPending = true; len(w.blockers) > 0 {
					m.blockedBy = max(m.blockedBy, w.blockers[0].Revision)
				}
			}
		}
	}
}

// isAttempt reports whether an undo has made a version that reverted only selected entries.
func (p *Plan) isAttempt(v *version) bool {
	return v.entry != nil && v.isUndo() && !p.selected[v.Revision] && p.Budget.Spend(len(v.Undoes)/16) &&
		!slices.ContainsFunc(v.Undoes, func(revision uint64) bool { return !p.selected[revision] })
}

// keepMovesOf notes that the moves cannot be undone which have changed the record of a unit that stays.
func (p *Plan) keepMovesOf(u *unit) {
	for _, m := range p.zones.around(u.Record) {
		if slices.ContainsFunc(u.entries, func(e *entry) bool { return e.undoneAt == 0 && slices.Contains(m.entries, e) }) {
			m.isPending, m.blockedBy = true, max(m.blockedBy, u.later, 1)
		}
	}
}

// blockMoves takes the entries of the moves that conflict out of the selection, and reports whether there are any. A move also conflicts
// if a later entry has moved or removed a resource at or near its ends.
func (p *Plan) blockMoves() (found bool) {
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
					p.blocked[e.Revision], found = conflict, true
				}
			}
		}
	}
	return found
}
