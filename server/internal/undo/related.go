package undo

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm"
)

// related yields the entries from the oldest of the undo on that can matter to some steps, the oldest first. A plain entry may lack the
// changes that cannot. So an undo for one tenant does not read what all others have done since.
func (r *Request) related(steps []Step) iter.Seq[fsm.StoredEntry] {
	if r.Selection == nil {
		return r.search(nil)
	}
	q := r.Selection()
	r.addSteps(q, steps)
	// Each entry that is found can lead to more: those that undo it, and what happened where it moved things.
	for {
		before := q.Len()
		caused, undos := map[uint64]bool{}, map[uint64]bool{} // later moves and removals, and their undos
		var found []fsm.StoredEntry
		for stored := range r.search(q) {
			if !r.Budget.Spend(headerSteps) {
				break
			}
			if stored.Organisation() != r.Organisation.ID {
				continue
			}
			header := stored.Header()
			if len(header.Causes) == 0 && (header.Call == fsm.KindMoveResource || header.Call == fsm.KindPush) {
				header, _ = r.read(stored) // which infers the cause of an entry from below level 17
			}
			// Whether a partial redo has repeated one of these depends on the moves and renames of items that no step names.
			redoesPartly := slices.ContainsFunc(header.UndoesPartly, func(revision uint64) bool { return undos[revision] })
			if redoesPartly || !r.addFollowing(q, header) || q.FindsEverything() {
				return r.search(nil)
			}
			if len(header.Causes)+len(header.Undoes) > 0 {
				caused[header.Revision] = len(header.Causes) > 0 && !r.Selects(header)
				undos[header.Revision] = slices.ContainsFunc(header.Undoes, func(revision uint64) bool { return caused[revision] })
				stored = stored.Whole()
			}
			found = append(found, stored)
		}
		if q.Len() == before || r.Budget.Err() != nil {
			return slices.Values(found)
		}
	}
}

func (r *Request) search(q *fsm.HistoryQuery) iter.Seq[fsm.StoredEntry] {
	entries, complete := r.State.SearchAfter(q, r.State.Epoch, r.Oldest-1, r.Budget)
	if !complete {
		panic("undo: the history lacks entries that were just found in it")
	}
	return entries
}

// addSteps adds the changes of the steps' items, what moves or removes them, and the uses of what the steps created.
func (r *Request) addSteps(q *fsm.HistoryQuery, steps []Step) {
	who, where := q.New().Unscoped(fsm.TypeResource), q.New().Unscoped(fsm.TypePrincipal, fsm.TypePushedUser)
	q.Both(who, where).Unscoped(fsm.TypeProvider)
	for _, step := range steps {
		if q.FindsEverything() {
			return
		}
		c := changeOf(step.Change)
		q.Undos(step.Revision)
		if name := c.Grant.Principal; name != "" {
			who.Principal(name)
			r.addName(q.CausesOf(name), name)
		}
		if uri := c.Grant.URI; uri != "" {
			where.On(uri)
			q.CausesNear(uri)
		}
		if c.Type == fsm.TypeLink {
			q.CausesNear(c.Parent)
		}
		if c.Type == fsm.TypeLink || c.Type == fsm.TypeDisplayName {
			who.Unscoped(c.Type)
			continue
		}
		if c.Type == fsm.TypeMembership {
			where.Members(c.Name)
		}
		if r.addName(q, c.Name); c.Type == fsm.TypeRole || c.Type == fsm.TypePermission {
			if q.Record(idOf(step.Change.Id)); c.Action == fsm.Created {
				q.Uses(idOf(step.Change.Id))
			}
		}
	}
}

// addName adds what can delete the group or the scoped role with a name.
func (r *Request) addName(q *fsm.HistoryQuery, name string) {
	if fsm.IsGroup(name) {
		q.Group(name)
	}
	if scope := r.Project.ScopeOf(name); scope != "" {
		q.CausesNear(scope)
	}
}

// addFollowing adds what matters once an entry does. It returns false if the header does not tell.
func (r *Request) addFollowing(q *fsm.HistoryQuery, e *fsm.Entry) bool {
	if len(e.Undoes) > 0 && r.Selects(e) { // the moves that it has reversed are in older entries
		return false
	}
	q.Undos(e.Revision)
	for _, cause := range e.Causes {
		for _, end := range []string{cause.From, cause.To} {
			switch {
			case !r.concerns(&cause):
			case end == "" && (cause.Kind == fsm.ResourceMoved || cause.Kind == fsm.PrincipalRenamed):
				return false
			case cause.Kind == fsm.ResourceMoved:
				if q.Near(end).CausesNear(end); r.Selects(e) {
					q.Unscoped(fsm.TypeGroup) // the index lacks the paths of a deleted group's grants
				}
			case cause.Kind == fsm.PrincipalRenamed:
				r.addName(q.Principal(end).CausesOf(end), end)
			}
		}
	}
	return true
}
