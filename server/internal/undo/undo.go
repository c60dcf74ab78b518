// Package undo plans an undo. It folds the selected changes into one earlier value for each record, follows the records through later
// moves and renames, and finds the later decisions that conflict. It only reads: its caller dry-runs and writes the steps.
package undo

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/events"
)

// These are the reasons of conflicts.
const (
	changedSince, removedSince, movedSince, inUse = "CHANGED_SINCE", "REMOVED_SINCE", "MOVED_SINCE", "IN_USE"
	notVisible, notUndoable, historyIncomplete    = "NOT_VISIBLE", "NOT_UNDOABLE", "HISTORY_INCOMPLETE"
)

// What planning costs, in steps of the budget: an entry's header, a change that is read, and a record that is tracked.
const headerSteps, changeSteps, recordSteps = 4, 3, 8

// A Request describes an undo: of some revisions with their operations, or of what a key did since a time.
type Request struct {
	Revisions []uint64 // in order
	Key       string   // its name or id, or a person
	Since     int64

	State   *fsm.State
	Project *fsm.Project
	Viewer  *events.Viewer
	Holds   func(permission, uri string) bool // whether the caller has an admin permission on a resource
	IsAdmin bool                              // whether it may edit all roles
	Now     func() int64                      // a time that has come, in Unix milliseconds; called only if something expires
	Budget  *fsm.Budget
	Reserve func(records int) error // is told how many records the plan has so far
	ScanAll bool                    // reads the history without its index, for tests
}

// A Plan has what an undo writes, in order, and its conflicts. It is not safe for concurrent use.
type Plan struct {
	Request
	Conflicts     []*changesv1.Conflict
	OtherProjects []string
	Warning       string // that less access may return than was lost
	Revision      uint64 // at which it was made

	selected map[uint64]bool
	oldest   uint64 // the first revision that is selected. The history before it does not matter
	// blocked are the selected entries whose moves cannot be undone. They stay, and so they are later changes for the others.
	blocked map[uint64]*changesv1.Conflict
	trails  map[uint64]*trail // by the hash of the record, or the next free number
	all     []*trail          // in the order in which they were found
	// between has the trails of links by the hash of anyLinkBetween.
	between map[uint64][]*trail
	pass
	limits
	rules
	listed           map[string]bool
	units            []*unit // the first done of them are written
	restored         []*unit // that have nothing to write, because others have done it
	done             int
	checked, written uint64 // the revision up to which it knows the history, and that of its last part
}

// An entry is one of the history, with what the plan knows of it.
type entry struct {
	*fsm.Entry // only the header
	stored     fsm.StoredEntry
	alone      [1]*entry // itself, for the units that revert nothing else
	isSelected bool
	// isEvent says that a selected entry has changes that the caller sees in the project, and isEmpty that it has none anywhere.
	isEvent, isEmpty bool
	isUndone         bool   // completely, by an undo that stands
	isReverted       bool   // at least in part
	firstUndo        uint64 // the revision of the first undo that lists it, whether or not that stands
	isVoid           bool   // it was undone below level 24, where the undo has no versions of the records that it left as they were
	moves            []Move // that a selected entry made
	isTaken          bool   // it has a change that is in effect
	isPartial        bool   // some of it stays
	end              int    // how many units are written once the last that reverts it is
	// isOtherPart says that the caller sees a selected entry, which is a part of an operation that lies in other projects.
	isOtherPart bool
	undoneIn    []fsm.ID // the projects in which it is completely undone
}

func (e *entry) isUndo() bool { return len(e.Undoes) > 0 }

func (e *entry) hasMoves() bool { return len(e.moves) > 0 }

// stands reports whether an entry is neither undone nor about to be.
func (e *entry) stands() bool { return !e.isSelected && !e.isUndone }

func newestFirst(a, b *entry) int { return cmp.Compare(b.Revision, a.Revision) }

// Plan plans the undo. Verify must follow.
//
// Each pass over the history can lead to more: to the later changes of its records, to the undos of those, and to where a move has taken
// them. So an undo for one tenant reads nothing of the others.
func (r *Request) Plan() (*Plan, error) {
	p := &Plan{Request: *r, Revision: r.State.Revision, checked: r.State.Revision, blocked: map[uint64]*changesv1.Conflict{}, trails: map[uint64]*trail{}}
	p.between = map[uint64][]*trail{}
	q := newRecordQuery(r.Viewer.Organisation.ID, r.Project)
	incomplete := p.selectEntries(q.HistoryQuery)
	for read, blocked := -1, 0; r.Budget.Err() == nil; {
		related, bytes := p.search(q)
		if bytes != read || p.hasGrown || len(p.blocked) > blocked {
			read, blocked = bytes, len(p.blocked)
			p.Conflicts, p.listed, p.limits = slices.Clone(incomplete), map[string]bool{}, limits{byName: map[string]*unit{}}
			if err := p.read(related, q); err != nil {
				return nil, err
			}
		} else if p.resolve(); len(p.blocked) == blocked {
			defer p.settle()
			return p, cmp.Or(r.Budget.Err(), p.requireEvents())
		}
	}
	return nil, r.Budget.Err()
}

// conflict notes that a part of an entry stays. The items of one grant share a conflict.
func (p *Plan) conflict(e *entry, reason string, later uint64, format string, values ...any) {
	c := &changesv1.Conflict{Revision: e.Revision, Reason: reason, LaterRevision: later, Message: fmt.Sprintf(format, values...)}
	if key := fmt.Sprint(c.Revision, c.Message); !p.listed[key] {
		p.listed[key], p.Conflicts = true, append(p.Conflicts, c)
	}
	e.isPartial = true
}

func (p *Plan) maySee(uri string) bool { return p.Holds("principal.assignment.get", cmp.Or(uri, "/")) }

// mayCancel reports whether the caller may mark a decision about a record as undone, with nothing to write. That lets earlier changes be undone.
func (p *Plan) mayCancel(e *entry, r fsm.Record) bool {
	path := cmp.Or((&trail{Record: r}).path(), "/")
	if p.isOfProduct(r) {
		path = "/"
	}
	return e.Key == p.Viewer.ID() || p.Holds("principal.assignment.delete", path) && (r.Type == fsm.TypeGrant || r.Type == "" || p.IsAdmin ||
		r.Type == fsm.TypeLink || r.Type == fsm.TypeDisplayName || r.Type == fsm.TypeResourceStop)
}

// isOfProduct reports whether a record is one that a tenant's key cannot change: a stop of everyone, or a grant of a reserved permission.
func (p *Plan) isOfProduct(r fsm.Record) bool {
	if r.Type != fsm.TypeGrant || p.isRole[r.ID] {
		return r.Type == fsm.TypeResourceStop && r.Who == fsm.Everyone
	}
	permission, exists := p.Project.Permission(r.ID.String())
	return exists && permission.Reserved
}

// lacksOnRoot returns the admin permission that the caller lacks on the whole project to write such a record, or "".
func (p *Plan) lacksOnRoot(u *unit) string {
	needed := "principal.assignment.delete"
	if u.gives() == (u.Type == fsm.TypeGrant) {
		needed = "principal.assignment.create"
	}
	if !p.isOfProduct(u.Record) || p.Holds(needed, "/") {
		return ""
	}
	return needed
}
