package changes

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/server/events"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/undo"
)

// An undoSelection says which entries of the history a request names.
type undoSelection struct {
	revisions  []uint64 // in order
	operations []undoneOperation
	key        string // its name or id, or a person
	since      int64
}

// An undoneOperation is what changes belong to that were made with one key.
type undoneOperation struct {
	key  fsm.ID
	name string
}

// has needs only the header of the entry.
func (s *undoSelection) has(e *fsm.Entry) bool {
	if s.key != "" {
		return e.Time >= s.since && (s.key == cmp.Or(e.Person, e.KeyName) || s.key == e.Key.String())
	}
	_, named := slices.BinarySearch(s.revisions, e.Revision)
	return named || slices.Contains(s.operations, undoneOperation{e.Key, e.Operation})
}

// query returns a query that finds the selected entries.
func (s *undoSelection) query(v convert.View) *fsm.HistoryQuery {
	q := fsm.NewHistoryQuery(v.Organisation)
	if s.key != "" {
		return q.Caller(s.key)
	}
	for _, revision := range s.revisions {
		q.Revision(revision)
	}
	for _, operation := range s.operations {
		q.Operation(operation.name)
	}
	return q
}

// toBeUndone is what one call undoes, the latest first.
type toBeUndone struct {
	undoSelection
	events []*historyv1.Event
	steps  []undo.Step
	// emptyRemovals are the revisions that removed a principal who had nothing left. They have no event, but conflict unless selected.
	emptyRemovals []uint64
	// conflicts are about selected changes that are gone from the history, or hidden from the caller.
	conflicts     []*changesv1.Conflict
	otherProjects []string
	oldest        uint64 // the revision of the oldest selected entry, in any part
	next          string // the cursor for the rest
	nextRevision  uint64 // at which the rest begins
	// inParts says that there may be a rest.
	inParts bool
	// slow says that not all changes are grants, which are one command.
	slow bool
	// These are used up by the steps.
	changes, names, roles, bytes int
	// splits is how many changes more there can be: moves and merges can give each role or permission of a grant its own inverse.
	splits int
	// whole says that an inverse names all that something has. Then there is one change more: the condition that nobody changes it.
	whole bool
}

// PartChanges is how many changes a call makes that undoes a part, if not all of them are grants. So each is quick, also on a busy node.
const PartChanges = 2000

// partBytes limits the principals and paths of a part, so that it fits into a command even if they do not compress.
const partBytes = fsm.MaxCommandBytes * 7 / 8

// commandBytes is about what a command takes in a transaction, without its paths and names.
const commandBytes = 400

// most is how many changes one call makes.
func (f *toBeUndone) most() int {
	if f.inParts && f.slow {
		return PartChanges
	}
	return MaxChanges
}

// maxUndoneRoles is how many changes of roles one call undoes: each inverse names all that the role has.
const maxUndoneRoles = 1000

// add adds a step, unless that is more than one call can undo.
func (f *toBeUndone) add(s undo.Step) bool {
	c := s.Change
	f.changes++
	f.names += len(c.Permissions) + len(c.Roles)
	f.bytes += len(c.PrincipalId) + len(c.ResourceUri)
	if c.Type == historyv1.RecordType_LINK || c.Type == historyv1.RecordType_DISPLAY_NAME {
		// Each is a command of its own, which repeats its paths in the admin permissions that it requires.
		f.bytes += commandBytes + len(c.ResourceUri) + 2*len(c.Record.GetParentUri()) + max(len(c.Record.GetName()), len(c.Before.GetName()))
	}
	f.slow = f.slow || c.Type != historyv1.RecordType_GRANT
	if !f.whole && c.Type != historyv1.RecordType_GRANT && c.Type != historyv1.RecordType_MEMBERSHIP {
		f.whole = true
		f.changes++
	}
	if c.Type == historyv1.RecordType_ROLE {
		f.changes++ // some take two
		f.roles++
	}
	if c.Type == historyv1.RecordType_GRANT {
		f.splits += max(len(c.Permissions)+len(c.Roles)-1, 0)
	}
	isPartFull := f.bytes > partBytes || f.changes+f.splits > MaxChanges
	if f.changes > f.most() || f.names > maxChangeNames || f.roles > maxUndoneRoles || f.inParts && isPartFull {
		return false
	}
	f.steps = append(f.steps, s)
	return true
}

func (f *toBeUndone) conflict(revision uint64, reason, message string) {
	f.conflicts = append(f.conflicts, &changesv1.Conflict{Revision: revision, Reason: reason, Message: message})
}

// An undoCursor says at which revision to go on, how many of its steps are left, and which revision is the last to be undone.
type undoCursor struct {
	revision uint64
	left     int
	oldest   uint64 // 0 before the first part, and in cursors of earlier releases
}

func parseUndoCursor(c *rpc.Call, list rpc.Listing, cursor string) (at undoCursor, err error) {
	place, err := list.ParseCursor(c.State, cursor)
	if err != nil || place == "" {
		return undoCursor{revision: math.MaxUint64 - 1, left: math.MaxInt}, err
	}
	if n, err := fmt.Sscan(place, &at.revision, &at.left, &at.oldest); n < 2 {
		return at, err
	}
	return at, nil
}

// selectToUndo validates what a request names.
func selectToUndo(c *rpc.Call, w *rpc.Work, v convert.View, req *changesv1.UndoRequest) (s undoSelection, err error) {
	if len(req.Revisions) > MaxChanges {
		return s, problem.TooManyNamed.With(len(req.Revisions), "revisions", MaxChanges)
	}
	s.revisions, s.key = slices.Compact(slices.Sorted(slices.Values(req.Revisions))), req.Key
	if len(s.revisions) == 0 == (req.Key == "") || (req.Key == "") != (req.Since == nil) {
		return s, problem.UndoNotNamed.With()
	}
	if req.Key == "" {
		s.operations = operationsOf(c, w, s.revisions)
		return s, nil
	}
	// Without it, the caller would see no event of any key, and be told that there is nothing to undo.
	if project := fsm.ManagementURI(c.Caller.Organisation.ID, "project", v.Project.Name); !c.Caller.Holds("audit.get", project) {
		own := []string{c.Caller.ID().String(), c.Caller.Name(), c.Caller.Principal()}
		if !v.Project.UsesScopes() || !slices.Contains(own, req.Key) || c.Viewer().SeesNothing() {
			return s, fsm.Denied("audit.get", project)
		}
		s.key = own[0] // with scopes, callers know their own changes. Another tenant's key can have the same name
	}
	s.since = req.Since.AsTime().UnixMilli()
	return s, nil
}

// toUndo finds what a request names, as much as one call can undo. Nothing but the history decides what that is. So a call that comes
// again gets the same cursor.
func toUndo(c *rpc.Call, w *rpc.Work, v convert.View, req *changesv1.UndoRequest) (found toBeUndone, err error) {
	if found.undoSelection, err = selectToUndo(c, w, v, req); err != nil {
		return found, err
	}
	asked, err := proto.MarshalOptions{Deterministic: true}.Marshal(&changesv1.UndoRequest{Revisions: found.revisions, Key: req.Key, Since: req.Since})
	if err != nil {
		return found, err
	}
	list := rpc.Listing{Call: "undo", Organisation: c.Caller.Organisation.ID, Project: v.Project.ID, About: string(asked)}
	at, err := parseUndoCursor(c, list, req.Cursor)
	if err != nil {
		return found, err
	}
	found.inParts, found.slow = req.InParts, !c.State.CanChangeGrants(v.Project)
	from, end := at.revision, at.oldest
	if len(found.revisions) > 0 && len(found.operations) == 0 {
		from, end = min(from, found.revisions[len(found.revisions)-1]), found.revisions[0]
	}
	viewer, left := c.Viewer(), 0
	for stored := range c.State.SearchBefore(found.query(v), c.State.Epoch, from+1, found.since, w.Budget) {
		epoch, revision := stored.Place()
		isEarlierEpoch := epoch != c.State.Epoch
		if isEarlierEpoch && (req.Key == "" || req.Cursor != "") || revision < end && !isEarlierEpoch || !w.Spend(2+len(found.operations)/8) {
			break
		}
		if !viewer.Sees(stored.Organisation()) || !found.has(stored.Header()) {
			continue
		}
		if isEarlierEpoch {
			if stored.Mentions(string(v.Project.ID[:])) {
				found.conflict(revision, undo.HistoryIncomplete, "changes that the key made before the last restore or recovery cannot be undone: "+
					"review them in the history, and revoke what remains")
				break
			}
			continue
		}
		if found.oldest = revision; found.nextRevision != 0 { // the part is full, and only the end is looked for
			continue
		}
		if req.Key == "" && seesEmptyRemoval(c, w, v, stored.Header()) {
			found.emptyRemovals = append(found.emptyRemovals, revision)
		}
		steps := found.stepsOf(w, v, viewer, stored)
		if revision == at.revision {
			steps = steps[:min(at.left, len(steps))]
		}
		for left = len(steps); left > 0 && found.add(undo.Step{Revision: revision, Change: steps[left-1]}); {
			left--
		}
		if left > 0 && left < len(steps) && undo.IsLinkMove(steps[left-1], steps[left]) { // both halves go into the next part
			found.steps, left = found.steps[:len(found.steps)-1], left+1
		}
		if left > 0 {
			if !req.InParts {
				return found, problem.UndoTooLarge.With(MaxChanges)
			}
			if found.nextRevision = revision; at.oldest != 0 {
				found.oldest = at.oldest
				break
			}
		}
	}
	if found.nextRevision != 0 {
		found.next = list.Cursor(c.State, fmt.Sprint(found.nextRevision, " ", left, " ", found.oldest))
	}
	if err := w.Err(); err != nil {
		return found, err
	}
	return found, requireHistory(c, &found, v, at)
}

// seesEmptyRemoval reports whether an entry removed a principal who had nothing left, where the caller may see who has access.
func seesEmptyRemoval(c *rpc.Call, w *rpc.Work, v convert.View, e *fsm.Entry) bool {
	return w.Spend(len(e.Causes)) && slices.ContainsFunc(e.Causes, func(cause fsm.Cause) bool {
		return (cause.Kind == fsm.PrincipalRemoved || cause.Kind == fsm.PrincipalRemovedFrom) && cause.Count == 0 &&
			cause.Project == v.Project.ID && c.MayAskAbout(v.Project.Name, cmp.Or(cause.To, "/"))
	})
}

// stepsOf returns the changes of a selected entry that the caller sees in the project, and notes what else it has.
func (f *toBeUndone) stepsOf(w *rpc.Work, v convert.View, viewer *events.Viewer, stored fsm.StoredEntry) []*historyv1.Change {
	if !w.Spend(rpc.ReadEntrySteps + stored.Bytes()/rpc.EntryStepBytes) {
		return nil
	}
	entry, here := stored.Read(), 0
	for i := range entry.Changes {
		if entry.Changes[i].Project == v.Project.ID {
			here++
		}
	}
	if here < len(entry.Changes) && entry.Call == fsm.KindTransaction {
		for _, change := range viewer.Event(entry, &events.Filter{}).GetChanges() {
			if name := change.ProjectName; name != v.Project.Name && !slices.Contains(f.otherProjects, name) {
				f.otherProjects = append(f.otherProjects, name)
			}
		}
	}
	event := viewer.Event(entry, &events.Filter{Project: v.Project.Name, Key: f.key})
	if len(event.GetChanges()) < here && (event != nil || f.key == "" || f.key == viewer.ID().String()) {
		f.conflict(entry.Revision, undo.NotVisible, "it contains changes that you are not allowed to see: undo it with a key that can see them")
	}
	if event == nil {
		return nil
	}
	f.events = append(f.events, event)
	steps := events.Steps(event, stored, fsm.MaxCallRights)
	if len(event.Changes) < here {
		return withoutHalfMoves(steps, entry, v.Project.ID)
	}
	return steps
}

// withoutHalfMoves drops the changes of a resource's links if the caller sees only one half of its move, as the owner of one parent does.
func withoutHalfMoves(steps []*historyv1.Change, e *fsm.Entry, project fsm.ID) []*historyv1.Change {
	visible, halved := map[fsm.Link]bool{}, map[string]bool{}
	for _, c := range steps {
		visible[fsm.Link{Child: c.ResourceUri, Parent: c.Record.GetParentUri()}] = true
	}
	sees := func(c *fsm.Change) bool { return visible[fsm.Link{Child: c.Grant.URI, Parent: c.Parent}] }
	for i := 1; i < len(e.Changes); i++ {
		a, b := &e.Changes[i-1], &e.Changes[i]
		if a.Action == fsm.Unlinked && b.Action == fsm.Linked && b.Project == project && a.Grant.URI == b.Grant.URI && sees(a) != sees(b) {
			halved[a.Grant.URI] = true
		}
	}
	return slices.DeleteFunc(steps, func(c *historyv1.Change) bool { return c.Type == historyv1.RecordType_LINK && halved[c.ResourceUri] })
}

// requireHistory fails if a named event was not found, and adds a conflict if the history has dropped a part of what is to be undone.
func requireHistory(c *rpc.Call, f *toBeUndone, v convert.View, at undoCursor) error {
	epoch, start := c.State.HistoryStart()
	if epoch == c.State.Epoch && at.oldest != 0 && start >= at.oldest {
		if f.oldest = max(f.oldest, start+1); f.next == "" {
			f.conflict(at.oldest, undo.HistoryIncomplete, fmt.Sprintf("the changes in revisions %d to %d are no longer in the history, "+
				"so they were not undone: revoke them manually, or restore a backup", at.oldest, min(start, at.revision)))
		}
		return nil
	}
	seen := map[uint64]bool{}
	for _, e := range f.events {
		seen[e.Revision] = true
	}
	for _, revision := range f.emptyRemovals {
		seen[revision] = true
	}
	isFirst := at.left == math.MaxInt
	for _, revision := range f.revisions {
		if !seen[revision] && (revision <= at.revision || isFirst) && revision >= f.nextRevision || isFirst && revision < f.oldest {
			return problem.EventNotFound.With(revision)
		}
	}
	if !isFirst {
		return nil
	}
	if slices.ContainsFunc(f.operations, func(o undoneOperation) bool { return c.State.IsTruncated(o.key, o.name) }) {
		f.conflict(f.oldest, undo.HistoryIncomplete, fmt.Sprintf("this operation's changes before revision %d are no longer in the history, "+
			"so they cannot be undone: revoke them manually, or restore a backup", f.oldest))
	}
	if first := rpc.HistoryStart(c.State); f.key != "" && first != nil && first.AsTime().UnixMilli() > f.since && !isKeyNewer(c, v, f.key, first.AsTime()) {
		f.conflict(start, undo.HistoryIncomplete, fmt.Sprintf("the history starts at %s, so the key's earlier changes are unknown and cannot be undone",
			first.AsTime().Format(time.RFC3339)))
	}
	return nil
}

// isKeyNewer reports whether all keys with a name or id that can act on the project were created at a time or later.
func isKeyNewer(c *rpc.Call, v convert.View, nameOrID string, than time.Time) (newer bool) {
	builtIn, _ := c.Caller.Organisation.Project(fsm.BuiltInProject)
	for _, p := range []*fsm.Project{v.Project, builtIn} {
		for key := range p.Keys("") {
			if key.Name != nameOrID && key.ID.String() != nameOrID {
				continue
			}
			if newer = key.Created >= than.UnixMilli(); !newer {
				return false
			}
		}
	}
	return newer
}

// operationsOf returns the operations that events belong to.
func operationsOf(c *rpc.Call, w *rpc.Work, revisions []uint64) (all []undoneOperation) {
	for _, revision := range revisions {
		for stored := range c.State.HistoryBefore(c.State.Epoch, revision+1, 0) {
			if _, found := stored.Place(); found == revision && w.Spend(1) {
				if key, name := stored.Operation(); name != "" && !slices.Contains(all, undoneOperation{key, name}) {
					all = append(all, undoneOperation{key, name})
				}
			}
			break // it would be the first
		}
	}
	return all
}
