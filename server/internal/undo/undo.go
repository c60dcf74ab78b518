// Package undo rebases the changes that are to be undone onto what happened later. It follows them through moves and renames, drops
// those that later changes have reverted already, and reports those that later changes contradict. It only reads the history.
package undo

import (
	"fmt"
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// These are the reasons of conflicts.
const (
	ChangedSince      = "CHANGED_SINCE"
	RemovedSince      = "REMOVED_SINCE"
	MovedSince        = "MOVED_SINCE"
	InUse             = "IN_USE"
	NotVisible        = "NOT_VISIBLE"
	NotUndoable       = "NOT_UNDOABLE"
	HistoryIncomplete = "HISTORY_INCOMPLETE"
)

// What the history costs, in steps of the budget: each entry, one whose header is read, and each change that is read.
const entrySteps, headerSteps, changeSteps = 1, 4, 3

// A Step is one change that is to be undone.
type Step struct {
	Revision uint64
	Change   *historyv1.Change
}

// A Request describes an undo, of which one call may make only a part.
type Request struct {
	State        *fsm.State
	Organisation *fsm.Organisation
	Project      *fsm.Project
	// Selects reports whether an entry belongs to the undo, in any part. It gets only the header.
	Selects func(*fsm.Entry) bool
	// IsEarlierPart reports whether an earlier call of this undo made an entry. It gets only the header.
	IsEarlierPart func(*fsm.Entry) bool
	// Selection returns a new query that finds these entries. If it is nil, all later entries are read.
	Selection func() *fsm.HistoryQuery
	// Oldest is the revision of the oldest such entry.
	Oldest uint64
	// Now is a time that has come, in Unix milliseconds.
	Now int64
	// MaySee reports whether the caller may learn of a path that a grant has moved to.
	MaySee func(uri string) bool
	Budget *fsm.Budget
}

// A Plan is what an undo is to do now.
type Plan struct {
	Steps     []Step   // the latest first
	Relinks   []Relink // the inverses of the changes of links, which are not among the steps
	Conflicts []*changesv1.Conflict
	// Moves are what the inverses of the steps amount to, in order. They change what the resources inherit, which a preview has to show.
	Moves []Move
}

// Rebase returns the plan for some steps, the latest first. It is incomplete if the budget has run out.
func (r *Request) Rebase(steps []Step) (plan Plan) {
	if len(steps) == 0 {
		return plan
	}
	later := r.readTimeline(steps)
	if r.Budget.Err() != nil {
		return Plan{}
	}
	steps, plan.Conflicts = r.dropBlockedMoves(later, steps)
	plan.Moves = later.inverseMoves(steps)
	ofSteps, onlyGrants := map[uint64]bool{}, true // their entries, and those that undid or redid them
	for _, step := range steps {
		ofSteps[step.Revision], onlyGrants = true, onlyGrants && step.Change.Action == historyv1.Action_GRANTED
	}
	if onlyGrants && !slices.ContainsFunc(later.entries, func(e timelineEntry) bool { return !e.own || e.undoesAny(ofSteps) }) {
		plan.Steps = steps // there is nothing to follow, and tracking would take a third of the time to undo an import
		return plan
	}
	items, created := trackItems(steps, later), trackCreations(steps, later)
	for _, e := range later.entries {
		undoesSteps := e.undoesAny(ofSteps)
		if ofSteps[e.revision] = ofSteps[e.revision] || undoesSteps; e.own && !undoesSteps && (len(e.undoes) == 0 || !items.hasSuspended) {
			continue
		}
		entry, ok := r.read(e.stored)
		if !ok {
			return Plan{}
		}
		if e.own {
			items.resume(r, entry)
			continue
		}
		items.attribute(r, entry, later)
		items.follow(r, entry, later.undone[entry.Revision])
		items.mergeRestored(r, entry, later)
		created.findUses(r, entry, items)
	}
	if r.Budget.Err() != nil {
		return Plan{}
	}
	items.shortenings = items.findShortenings()
	after := map[item]bool{}
	results := items.resolveAll(r, steps, after)
	items.spareOccupants(r, steps, after, results)
	items.restoreMerged(r, steps, after, results)
	for i, step := range steps {
		results[i].steps = append(items.remainder(r, i, step), results[i].steps...)
	}
	r.keepDeleted(later, steps, results)
	created.resolve(r, steps, after, results)
	plan.Relinks = items.resolveLinks(r, steps, results)
	for _, result := range results {
		plan.Steps, plan.Conflicts = append(plan.Steps, result.steps...), append(plan.Conflicts, result.conflicts...)
	}
	return plan
}

// A result is what remains of one step.
type result struct {
	steps     []Step
	conflicts []*changesv1.Conflict
}

func conflict(revision uint64, reason string, later uint64, format string, values ...any) *changesv1.Conflict {
	return &changesv1.Conflict{Revision: revision, Reason: reason, LaterRevision: later, Message: fmt.Sprintf(format, values...)}
}

func (r *Request) read(stored fsm.StoredEntry) (*fsm.Entry, bool) {
	e := stored.Read()
	return e, r.Budget.Spend(headerSteps + changeSteps*len(e.Changes))
}

// changesOf yields the changes that are in the project, and with the deletion of a group, the revocation of all that it had.
func (r *Request) changesOf(changes []fsm.Change) iter.Seq[*fsm.Change] {
	return func(yield func(*fsm.Change) bool) {
		for i := range changes {
			c := &changes[i]
			if c.Project != r.Project.ID {
				continue
			}
			if c.KeepsGroup() {
				for had := range c.KeptChanges() {
					if !r.Budget.Spend(changeSteps) || !yield(&had) {
						return
					}
				}
			}
			if !yield(c) {
				return
			}
		}
	}
}
