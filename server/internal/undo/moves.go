package undo

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// A Move takes a resource from one path to another.
type Move struct{ From, To string }

// A move is one that the undo takes back, or makes again. Its inverse only carries what it carried. So anything that was granted, revoked,
// closed or opened at either end since would be left behind, or come back, or fall on the wrong resource.
type move struct {
	Move            // as the entry made it
	revision uint64 // of the entry that is to be undone
	order    int64  // among the moves of that entry
	isExact  bool   // below level 17, the paths are inferred
	blocked  uint64 // the revision of such a change, if there is one
}

// An undoer is an entry that is to be undone, and whether it has reversed an earlier entry or made its changes again.
type undoer struct {
	revision uint64
	reverses bool
}

// movesIn returns the moves of an entry, as the undoer made them.
func (r *Request) movesIn(stored fsm.StoredEntry, e *fsm.Entry, by undoer) (moves []*move) {
	if e.Call == fsm.KindMoveResource && len(e.Causes) == 0 { // from below level 17
		e, _ = r.read(stored)
	}
	for i, cause := range e.Causes {
		if cause.Kind != fsm.ResourceMoved || !r.concerns(&cause) {
			continue
		}
		named := withNames(e, cause)
		m := &move{Move: Move{named.From, named.To}, revision: by.revision, order: int64(e.Revision)<<16 + int64(i), isExact: cause.From != ""}
		if by.reverses {
			m.From, m.To, m.order = m.To, m.From, -m.order
		}
		if m.From != "" {
			moves = append(moves, m)
		}
	}
	return moves
}

// movesBehind returns the moves of the entries at some revisions, as their undoers made them, and those of what these have undone.
func (r *Request) movesBehind(undoneBy map[uint64][]undoer) (moves []*move) {
	if len(undoneBy) == 0 {
		return nil
	}
	newest := slices.Max(slices.Collect(maps.Keys(undoneBy)))
	for stored := range r.State.HistoryBefore(r.State.Epoch, newest+1, 0) {
		epoch, revision := stored.Place()
		if len(undoneBy) == 0 || epoch != r.State.Epoch || !r.Budget.Spend(entrySteps) {
			break
		}
		undoers, ok := undoneBy[revision]
		if !ok {
			continue
		}
		delete(undoneBy, revision)
		header, seen := stored.Header(), map[undoer]bool{}
		for _, by := range undoers {
			if seen[by] || !r.Budget.Spend(headerSteps+len(header.Causes)+len(header.Undoes)) {
				continue
			}
			seen[by], moves = true, append(moves, r.movesIn(stored, header, by)...)
			for _, earlier := range header.Undoes {
				undoneBy[earlier] = append(undoneBy[earlier], undoer{by.revision, !by.reverses})
			}
		}
	}
	return moves
}

// inverseMoves returns the moves that the inverses of some steps amount to.
func (t *timeline) inverseMoves(steps []Step) (inverse []Move) {
	revisions := map[uint64]bool{}
	for _, s := range steps {
		revisions[s.Revision] = !t.undone[s.Revision]
	}
	latestFirst := func(a, b *move) int {
		return cmp.Or(cmp.Compare(b.revision, a.revision), cmp.Compare(b.order, a.order))
	}
	for _, m := range slices.SortedFunc(slices.Values(t.moves), latestFirst) {
		if revisions[m.revision] && m.isExact && m.blocked == 0 {
			inverse = append(inverse, Move{m.To, m.From})
		}
	}
	return slices.Compact(inverse) // a large move has several entries
}

// dropBlockedMoves returns the steps without those of blocked moves, and a conflict for each of these moves. The entry of a blocked move
// stays, and so it is a later change for the earlier steps.
func (r *Request) dropBlockedMoves(later *timeline, steps []Step) ([]Step, []*changesv1.Conflict) {
	if len(later.moves) == 0 {
		return steps, nil
	}
	byPath, byRevision, crossing := map[string][]*move{}, map[uint64][]*move{}, map[string][]*move{}
	for _, m := range later.moves {
		byPath[m.From], byPath[m.To] = append(byPath[m.From], m), append(byPath[m.To], m)
		byRevision[m.revision] = append(byRevision[m.revision], m)
		for _, ends := range []Move{m.Move, {m.To, m.From}} {
			for above := range pathsUp(ends.From) {
				if r.Budget.Spend(1) && !isWithin(ends.To, above) {
					crossing[above] = append(crossing[above], m)
				}
			}
		}
	}
	for i := range slices.Backward(later.entries) {
		e := &later.entries[i]
		e.own = e.own && !slices.ContainsFunc(byRevision[e.revision], func(m *move) bool { return m.blocked != 0 })
		if later.undone[e.revision] {
			continue
		}
		if e.own && !e.redoes {
			r.blockByRestored(later, e)
			continue
		}
		if entry, ok := r.read(e.stored); ok {
			r.block(entry, later.revertedBy(r, entry), byPath, crossing)
		} else {
			return nil, nil
		}
	}
	r.disownUndos(later)
	var conflicts []*changesv1.Conflict
	reported := map[*move]bool{}
	return slices.DeleteFunc(slices.Clone(steps), func(s Step) bool {
		for _, m := range byRevision[s.Revision] {
			if !r.Budget.Spend(1) || m.blocked == 0 || !isWithin(s.Change.ResourceUri, m.From) && !isWithin(s.Change.ResourceUri, m.To) {
				continue
			}
			if !reported[m] && !later.undone[m.revision] { // one that is undone already is not to be moved back once more
				reported[m], conflicts = true, append(conflicts, r.moveConflict(m))
			}
			return true
		}
		return false
	}), conflicts
}

// disownUndos makes the undos of blocked moves later changes like these, so that they cancel out.
func (r *Request) disownUndos(later *timeline) {
	disowned := map[uint64]bool{}
	for i := range later.entries {
		switch e := &later.entries[i]; {
		case !e.own && later.own[e.revision] && later.undone[e.revision],
			e.own && e.undoesAny(disowned) && !r.Selects(e.stored.Header()):
			e.own, disowned[e.revision] = false, true
		}
	}
}

// block marks the moves at whose paths a later entry has changed something, and those into or out of a resource that it closed or opened.
func (r *Request) block(e *fsm.Entry, reverted reversals, byPath, crossing map[string][]*move) {
	if e.Call == fsm.KindEndAccess || slices.ContainsFunc(e.Causes, func(c fsm.Cause) bool { return c.Kind == fsm.PrincipalRenamed }) {
		return // the steps follow these
	}
	var reverts uint64 // the revision that the current change reverts, if that is known
	block := func(moves []*move) {
		for _, m := range moves {
			// An undo of changes that came after the move leaves things as the move did.
			cancels := len(e.Undoes) > 0 && max(e.Undoes[0], reverts) > m.revision
			if r.Budget.Spend(1) && m.blocked == 0 && m.revision < e.Revision && !cancels {
				m.blocked = e.Revision
			}
		}
	}
	for c := range r.changesOf(e.Changes) {
		switch reverts = reverted.take(c); c.Type {
		case fsm.TypeResource:
			block(crossing[c.Grant.URI])
		case fsm.TypeLink:
			for path := range pathsUp(c.Parent) {
				block(byPath[path])
			}
		case fsm.TypeGrant, fsm.TypeDisplayName:
		default:
			continue
		}
		for path := range pathsUp(c.Grant.URI) {
			block(byPath[path])
		}
	}
	reverts = 0
	// A move or removal above the emptied source changes nothing there, but the grants have no place to go back to.
	for _, cause := range e.Causes {
		if cause.Kind != fsm.ResourceMoved && cause.Kind != fsm.ResourceRemoved || !r.concerns(&cause) {
			continue
		}
		for _, end := range []string{cause.From, cause.To} {
			for path, moves := range byPath {
				if r.Budget.Spend(1) && end != "" && (isWithin(path, end) || isWithin(end, path)) {
					block(moves)
				}
			}
		}
	}
}

// blockByRestored marks the moves that an earlier undo of the same entries has followed, to restore an item that they did not carry.
// Their inverses would leave it behind.
func (r *Request) blockByRestored(later *timeline, e *timelineEntry) {
	if len(e.undoes) == 0 || !r.Budget.Spend(len(later.moves)) {
		return
	}
	byTarget, revisions := map[string][]*move{}, slices.Clone(e.undoes)
	for _, m := range later.moves {
		if m.blocked == 0 && e.undoes[0] < m.revision && m.revision < e.revision && !later.undone[m.revision] {
			byTarget[m.To], revisions = append(byTarget[m.To], m), append(revisions, m.revision)
		}
	}
	if header := e.stored.Header(); len(byTarget) == 0 || r.Selects(header) || r.IsEarlierPart(header) {
		return
	}
	restored := r.restoredBelow(later.changesAt(r, e.revision), byTarget)
	slices.Sort(revisions)
	for _, revision := range slices.Compact(revisions) {
		if len(restored) == 0 {
			return
		}
		for _, c := range later.itemChanges(r, revision) {
			delete(restored, c.item) // it was restored in place, or carried
		}
	}
	for it := range restored {
		for path := range pathsUp(it.on) {
			for _, m := range byTarget[path] {
				m.blocked = e.revision
			}
			delete(byTarget, path)
		}
	}
}

// restoredBelow returns the items that some changes bring into existence at the targets of moves.
func (r *Request) restoredBelow(changes []fsm.Change, byTarget map[string][]*move) map[item]bool {
	restored := map[item]bool{}
	for c := range r.changesOf(changes) {
		isAtTarget := false
		for path := range pathsUp(c.Grant.URI) {
			isAtTarget = isAtTarget || byTarget[path] != nil
		}
		before, after := transition(c)
		for it := range itemsOf(c) {
			if !after.exists {
				delete(restored, it)
			} else if isAtTarget && !before.exists {
				restored[it] = true
			}
		}
	}
	return restored
}

// pathsUp yields a path and those above it, without the root.
func pathsUp(path string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for len(path) > 1 && yield(path) {
			path = path[:strings.LastIndexByte(path, '/')]
		}
	}
}

func (r *Request) moveConflict(m *move) *changesv1.Conflict {
	what := "a move"
	if r.MaySee(m.From) && r.MaySee(m.To) {
		what = "the move between " + strconv.Quote(m.From) + " and " + strconv.Quote(m.To)
	}
	return conflict(m.revision, MovedSince, m.blocked,
		"%s cannot be undone because grants, links, display names or closed resources there were changed at revision %d: move the resource back instead",
		what, m.blocked)
}
