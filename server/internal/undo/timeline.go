package undo

import (
	"cmp"
	"slices"

	"github.com/remit-io/remit/fsm"
)

// A timeline is the project's history from the oldest entry of the undo on, as far as it can matter to the steps.
type timeline struct {
	entries []timelineEntry // the oldest first
	own     map[uint64]bool // the revisions of those that are own
	undone  map[uint64]bool // the entries that are completely undone, and were not redone since
	// deleting are the entries of the undo in which a provider, or its user or group, lost grants because it was being deleted.
	deleting map[uint64]bool
	moves    []*move      // that the undo takes back
	caused   []*fsm.Entry // the headers that have causes, the oldest first
}

type timelineEntry struct {
	stored   fsm.StoredEntry
	revision uint64
	redoes   bool // it undoes an undo that is no part of this one
	// own says that the entry is no later change: it is to be undone, or it has undone or redone only such entries.
	own    bool
	undoes []uint64
}

func (e *timelineEntry) undoesAny(revisions map[uint64]bool) bool {
	return slices.ContainsFunc(e.undoes, func(revision uint64) bool { return revisions[revision] })
}

func (r *Request) readTimeline(steps []Step) *timeline {
	t := &timeline{own: map[uint64]bool{}, undone: map[uint64]bool{}, deleting: map[uint64]bool{}}
	builtIn, _ := r.Organisation.Project(fsm.BuiltInProject) // which has what providers do
	project, providers := string(r.Project.ID[:]), string(builtIn.ID[:])
	undos, redone := []*fsm.Entry(nil), map[uint64][]undoer{}
	unselected := map[uint64]bool{} // undos
	for stored := range r.related(steps) {
		if !r.Budget.Spend(entrySteps) {
			break
		}
		if stored.Organisation() != r.Organisation.ID || !stored.Mentions(project) && !stored.Mentions(providers) {
			continue
		}
		r.Budget.Spend(headerSteps)
		header := stored.Header()
		e := timelineEntry{stored: stored, revision: header.Revision, own: r.Selects(header), undoes: header.Undoes}
		if e.own && (header.Call == fsm.KindDeletePushed || header.Call == fsm.KindDeleteProvider) {
			entry, _ := r.read(stored)
			t.deleting[e.revision] = !slices.ContainsFunc(entry.Changes, func(c fsm.Change) bool { return c.Action == fsm.Deleted })
		}
		if e.own {
			t.moves = append(t.moves, r.movesIn(stored, header, undoer{revision: e.revision})...)
			for _, revision := range header.Undoes {
				redone[revision] = append(redone[revision], undoer{e.revision, true})
			}
		}
		if len(e.undoes) > 0 {
			undos = append(undos, header)
			if !e.own {
				unselected[e.revision] = true
				e.redoes = slices.ContainsFunc(header.Undoes, func(revision uint64) bool { return unselected[revision] })
			}
			e.own = e.own || !slices.ContainsFunc(header.Undoes, func(revision uint64) bool { return !t.own[revision] })
		}
		if e.own {
			t.own[e.revision] = true
		}
		if len(header.Causes) > 0 {
			t.caused = append(t.caused, header)
		}
		t.entries = append(t.entries, e)
	}
	t.findUndone(r, undos)
	t.moves = append(t.moves, r.movesBehind(redone)...)
	return t
}

// findUndone finds the entries that some undos, the oldest first, leave undone.
func (t *timeline) findUndone(r *Request, undos []*fsm.Entry) {
	partial := partialUndos{map[uint64][]uint64{}, map[uint64]map[itemChange]bool{}}
	for _, e := range slices.Backward(undos) {
		if t.undone[e.Revision] {
			continue
		}
		redone := t.findRedone(r, e, partial)
		for _, revision := range e.Undoes {
			if _, partly := slices.BinarySearch(e.UndoesPartly, revision); partly || redone[revision] {
				partial.of[revision] = append(partial.of[revision], e.Revision)
			} else {
				t.undone[revision] = true
			}
		}
	}
}

// findRedone returns the revisions that stand again because some redos have reverted a part of their undo. Only the changes tell which
// they are, and their items may have moved in between.
func (t *timeline) findRedone(r *Request, undo *fsm.Entry, partial partialUndos) map[uint64]bool {
	redone := map[uint64]bool{}
	for _, redo := range partial.of[undo.Revision] {
		made := t.standingChanges(r, redo, partial)
		if len(made) == 0 || !r.Budget.Spend(len(undo.Undoes)) {
			continue
		}
		moves := t.relocationsBefore(r, redo)
		for _, revision := range undo.Undoes {
			redone[revision] = redone[revision] || slices.ContainsFunc(t.itemChanges(r, revision), func(c itemChange) bool {
				return made[c] || moves.count > 0 && made[itemChange{moves.follow(r, c.item, revision), c.action}]
			})
		}
	}
	return redone
}

// partialUndos are the undos that skipped some changes of an entry, or that were partly reverted themselves.
type partialUndos struct {
	of       map[uint64][]uint64            // by the revision of that entry
	standing map[uint64]map[itemChange]bool // caches standingChanges
}

// standingChanges returns the changes of an entry that its partial undos have left in effect.
func (t *timeline) standingChanges(r *Request, revision uint64, partial partialUndos) map[itemChange]bool {
	if standing, ok := partial.standing[revision]; ok {
		return standing
	}
	standing, reverted := map[itemChange]bool{}, map[item]bool{}
	for _, undo := range partial.of[revision] {
		changes := t.standingChanges(r, undo, partial)
		if !r.Budget.Spend(1 + len(changes)) {
			return nil
		}
		for c := range changes {
			reverted[c.item] = true
		}
	}
	for _, c := range t.itemChanges(r, revision) {
		if !reverted[c.item] {
			standing[c] = true
		}
	}
	partial.standing[revision] = standing
	return standing
}

type itemChange struct {
	item
	action fsm.Action
}

// at returns the entry at a revision, or nil.
func (t *timeline) at(revision uint64) *timelineEntry {
	i, found := slices.BinarySearchFunc(t.entries, revision, func(e timelineEntry, revision uint64) int { return cmp.Compare(e.revision, revision) })
	if !found {
		return nil
	}
	return &t.entries[i]
}

// changesAt returns the changes of the entry at a revision, if the timeline has it.
func (t *timeline) changesAt(r *Request, revision uint64) []fsm.Change {
	e := t.at(revision)
	if e == nil || r.Budget.Err() != nil {
		return nil
	}
	entry, _ := r.read(e.stored.Whole())
	return entry.Changes
}

// itemChanges returns what the entry at a revision did, if the timeline has it.
func (t *timeline) itemChanges(r *Request, revision uint64) (all []itemChange) {
	for c := range r.changesOf(t.changesAt(r, revision)) {
		for it := range itemsOf(c) {
			all = append(all, itemChange{it, c.Action})
		}
	}
	return all
}
