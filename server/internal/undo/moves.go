package undo

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// A move is one that the undo takes back, or makes again. Its inverse only carries what it carried. So anything that was granted, revoked,
// closed or opened at either end since would be left behind, or come back, or fall on the wrong resource.
type move struct {
	revision uint64 // of the entry that is to be undone
	from, to string
	blocked  uint64 // the revision of such a change, if there is one
}

// movesIn returns the moves of an entry, for the entry at a revision that is to be undone.
func (r *Request) movesIn(stored fsm.StoredEntry, e *fsm.Entry, revision uint64) (moves []*move) {
	if e.Call == fsm.KindMoveResource && len(e.Causes) == 0 { // from below level 17
		e, _ = r.read(stored)
	}
	for _, cause := range e.Causes {
		if cause.Kind != fsm.ResourceMoved || !r.concerns(&cause) {
			continue
		}
		if cause = withNames(e, cause); cause.From != "" {
			moves = append(moves, &move{revision: revision, from: cause.From, to: cause.To})
		}
	}
	return moves
}

// movesBehind returns the moves in entries that were undone or redone by those that are to be undone. These are the values of the map.
func (r *Request) movesBehind(undoneBy map[uint64][]uint64) (moves []*move) {
	if len(undoneBy) == 0 {
		return nil
	}
	newest := slices.Max(slices.Collect(maps.Keys(undoneBy)))
	for stored := range r.State.HistoryBefore(r.State.Epoch, newest+1, 0) {
		epoch, revision := stored.Place()
		if len(undoneBy) == 0 || epoch != r.State.Epoch || !r.Budget.Spend(entrySteps) {
			break
		}
		undoing, ok := undoneBy[revision]
		if !ok {
			continue
		}
		delete(undoneBy, revision)
		header := stored.Header()
		for _, by := range slices.Compact(slices.Sorted(slices.Values(undoing))) {
			if !r.Budget.Spend(headerSteps + len(header.Causes) + len(header.Undoes)) {
				return nil
			}
			moves = append(moves, r.movesIn(stored, header, by)...)
			for _, earlier := range header.Undoes {
				undoneBy[earlier] = append(undoneBy[earlier], by)
			}
		}
	}
	return moves
}

// dropBlockedMoves returns the steps without those of blocked moves, and a conflict for each of these moves. The entry of a blocked move
// stays, and so it is a later change for the earlier steps.
func (r *Request) dropBlockedMoves(later *timeline, steps []Step) ([]Step, []*changesv1.Conflict) {
	if len(later.moves) == 0 {
		return steps, nil
	}
	byPath, byRevision := map[string][]*move{}, map[uint64][]*move{}
	for _, m := range later.moves {
		byPath[m.from], byPath[m.to] = append(byPath[m.from], m), append(byPath[m.to], m)
		byRevision[m.revision] = append(byRevision[m.revision], m)
	}
	for i := range slices.Backward(later.entries) {
		e := &later.entries[i]
		e.own = e.own && !slices.ContainsFunc(byRevision[e.revision], func(m *move) bool { return m.blocked != 0 })
		if e.own || later.undone[e.revision] {
			continue
		}
		if entry, ok := r.read(e.stored); ok {
			r.block(entry, byPath)
		} else {
			return nil, nil
		}
	}
	var conflicts []*changesv1.Conflict
	reported := map[*move]bool{}
	return slices.DeleteFunc(slices.Clone(steps), func(s Step) bool {
		for _, m := range byRevision[s.Revision] {
			if !r.Budget.Spend(1) || m.blocked == 0 || !isWithin(s.Change.ResourceUri, m.from) && !isWithin(s.Change.ResourceUri, m.to) {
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

// block marks the moves at whose paths a later entry has changed something.
func (r *Request) block(e *fsm.Entry, byPath map[string][]*move) {
	if e.Call == fsm.KindEndAccess || slices.ContainsFunc(e.Causes, func(c fsm.Cause) bool { return c.Kind == fsm.PrincipalRenamed }) {
		return // the steps follow these
	}
	blockAt := func(path string) {
		for _, m := range byPath[path] {
			// An undo of changes that came after the move leaves things as the move did.
			cancels := len(e.Undoes) > 0 && e.Undoes[0] > m.revision
			if r.Budget.Spend(1) && m.blocked == 0 && m.revision < e.Revision && !cancels {
				m.blocked = e.Revision
			}
		}
	}
	blockAbove := func(path string) {
		for ; strings.HasPrefix(path, "/"); path = path[:strings.LastIndexByte(path, '/')] {
			blockAt(path)
		}
	}
	for c := range r.changesOf(e.Changes) {
		if c.Type == fsm.TypeGrant || c.Type == fsm.TypeResource {
			blockAbove(c.Grant.URI)
		}
	}
	// A move or removal above the emptied source changes nothing there, but the grants have no place to go back to.
	for _, cause := range e.Causes {
		if cause.Kind != fsm.ResourceMoved && cause.Kind != fsm.ResourceRemoved || !r.concerns(&cause) {
			continue
		}
		for _, end := range []string{cause.From, cause.To} {
			blockAbove(end)
			for path := range byPath {
				if r.Budget.Spend(1) && end != "" && isWithin(path, end) {
					blockAt(path)
				}
			}
		}
	}
}

func (r *Request) moveConflict(m *move) *changesv1.Conflict {
	what := "a move"
	if r.MaySee(m.from) && r.MaySee(m.to) {
		what = "the move between " + strconv.Quote(m.from) + " and " + strconv.Quote(m.to)
	}
	return conflict(m.revision, MovedSince, m.blocked,
		"%s cannot be undone, since grants or closed resources there were changed at revision %d: move the resource back instead", what, m.blocked)
}
