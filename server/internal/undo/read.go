package undo

import (
	"slices"

	"github.com/remit-io/remit/fsm"
)

// A pass is what one reading of the history has found.
type pass struct {
	entries map[uint64]*entry
	// The later links of a resource whose links are selected matter, and so do the uses of what the selection created, which are named
	// without their types. Both have the revision of the last such change.
	children        map[string]uint64
	created         map[fsm.Record]uint64
	definitions     map[fsm.ID]bool   // whether a selected role or permission existed before
	deleted, lifted map[fsm.ID]uint64 // when it was deleted, and when a role that still has it has lost a condition since
	isRole          map[fsm.ID]bool
	lastInexact     uint64 // the last selected entry that may have taken grants of deleted roles along without recording it
	zones           zones
	behind          map[uint64][]Move   // caches movesBehind
	under           map[string][]*trail // by the ends of the moves that stand
	removals        map[owner][]*entry  // the oldest first
	roles           map[fsm.ID][]roleEdit
	hasGrown        bool     // a record's reach
	timeline        []func() // builds the versions, once all changes of their records are known
}

// search returns the entries that a query finds from the earliest one on, and their size.
func (p *Plan) search(q *recordQuery) (related []*entry, bytes int) {
	for ; q.records < len(p.all) && !q.FindsEverything(); q.records++ {
		q.addWithOwners(p.all[q.records].Record)
	}
	if p.ScanAll {
		q.Everything()
	}
	entries, _ := p.State.SearchAfter(q.HistoryQuery, p.State.Epoch, p.earliest-1, p.Budget)
	for stored := range entries {
		if p.Budget.Spend(1) && stored.Organisation() == p.Viewer.Organisation.ID && p.Budget.Spend(headerSteps) {
			e := &entry{Entry: header(stored), stored: stored}
			if e.isSelected = p.selected[e.Revision] && p.blocked[e.Revision] == nil; len(e.Causes) > 0 || p.selected[e.Revision] {
				e.stored = stored.Whole()
			}
			related, bytes = append(related, e), bytes+e.stored.Bytes()
		}
	}
	return related, bytes
}

// read gives each trail its versions, and adds to the query what else they depend on.
func (p *Plan) read(related []*entry, q *recordQuery) error {
	p.pass = pass{
		entries: map[uint64]*entry{}, children: map[string]uint64{}, created: map[fsm.Record]uint64{}, definitions: map[fsm.ID]bool{},
		isRole: map[fsm.ID]bool{}, zones: zones{}, behind: map[uint64][]Move{}, under: map[string][]*trail{}, removals: map[owner][]*entry{},
		roles: map[fsm.ID][]roleEdit{}, deleted: map[fsm.ID]uint64{}, lifted: map[fsm.ID]uint64{},
	}
	for _, e := range related {
		p.entries[e.Revision] = e
		q.Undos(e.Revision)
	}
	reverted := map[*entry]bool{} // an undo does not count if some of it is undone itself, or is to be
	for _, e := range slices.Backward(related) {
		for _, revision := range e.Undoes {
			partly := e.undoesPartly(revision)
			if undone := p.entries[revision]; undone != nil && p.isOfProject(e) {
				undone.listedAt = max(undone.listedAt, e.Revision)
				stands := !e.isSelected && e.undoneAt == 0
				if undone.wasUndone, reverted[undone] = undone.wasUndone || !partly, reverted[undone] || stands; stands && !partly && !reverted[e] {
					undone.undoneAt = e.Revision
				}
			}
		}
		for _, m := range p.followed(e) {
			p.under[m.From], p.under[m.To] = nil, nil
		}
	}
	for _, t := range p.all {
		*t = trail{Record: t.Record, reach: t.reach}
		p.index(t)
	}
	for _, e := range related {
		if p.readEntry(e); p.Budget.Err() != nil {
			return p.Budget.Err()
		} else if err := p.Reserve(len(p.all)); err != nil {
			return err
		}
	}
	for id, edits := range p.roles {
		p.completeRole(id, edits)
	}
	p.replay()
	for z := range p.zones {
		if z.isAbove { // only whether it is closed matters
			q.add(fsm.Record{Type: fsm.TypeResource, On: z.path})
		} else {
			q.Within(z.path).CausesNear(z.path)
		}
	}
	for id := range p.deleted {
		if scope, _ := p.Project.ScopeOfDeleted(id); scope != "" {
			q.Within(scope)
		} else {
			q.Unscoped(fsm.TypeRole).Scoped(fsm.TypeRole)
		}
	}
	for used := range p.created {
		if used.On != "" {
			q.Members(used.On).Principal(used.On)
		} else {
			q.Uses(used.ID)
		}
	}
	return nil
}

func (p *Plan) isOfProject(undo *entry) bool {
	return undo.UndoesIn == p.Project.ID || undo.UndoesIn == fsm.ID{} && undo.stored.Mentions(string(p.Project.ID[:]))
}

func (p *Plan) replay() {
	for _, step := range p.timeline {
		if p.Budget.Spend(1) {
			step()
		}
	}
	p.timeline = nil
}

// readEntry adds an entry to the timeline.
func (p *Plan) readEntry(e *entry) {
	all := e.stored.Read()
	shows, moves := p.Viewer.Shows(all, p.Key != ""), p.followed(e)
	if p.selected[e.Revision] {
		p.readSelected(e, all, shows)
	}
	stands := e.undoneAt == 0 && !e.isSelected
	if stands && !e.isUndo() {
		p.noteRemovals(e, all)
		p.timeline = append(p.timeline, func() { p.pushNoOps(e) })
	}
	for c, cause := range all.Edits() {
		before, after, ok := transition(c)
		if !p.Budget.Spend(changeSteps) || !ok || c.Project != p.Project.ID {
			continue
		}
		if stands && c.Type == fsm.TypeRole && c.Action == fsm.Updated && before.hasConditionBeyond(after) {
			p.noteLifted(e, c.ID)
		}
		var by *move
		if i := slices.IndexFunc(moves, func(m *move) bool { return cause == &all.Causes[m.cause] }); i >= 0 {
			by, moves = moves[i], moves[i:]
			p.follow(by)
		}
		for r := range c.Records() {
			t := p.relevant(r, c, e, by)
			if t == nil {
				continue
			}
			v := &version{entry: e, trail: t, before: before, after: after, isFinal: e.isSelected && e.isPartial && !(isUndoable(c) && shows(c))}
			if t.add(v); r.Type == fsm.TypeRole {
				p.roles[r.ID] = append(p.roles[r.ID], roleEdit{v, *c})
			}
			if e.listedAt != 0 {
				e.changed = append(e.changed, t)
			}
			if e.isSelected {
				p.noteSelected(v, c)
			} else if by != nil && by.isAt(r, by.From) && !after.exists() {
				by.carried = append(by.carried, t)
			}
			v.isPassive = by != nil || e.Call == fsm.KindEndAccess
			p.timeline = append(p.timeline, v.replay(p))
		}
	}
	for _, m := range moves { // a rename may have changed nothing in this project
		p.follow(m)
	}
	if stands && e.isUndo() {
		p.timeline = append(p.timeline, func() { p.pushIdle(e) })
	}
}

// readSelected finds what of a selected entry can never be undone, or not by this caller.
func (p *Plan) readSelected(e *entry, all *fsm.Entry, shows func(*fsm.Change) bool) {
	isHidden := false
	for c := range all.Edits() {
		switch {
		case c.Project != p.Project.ID:
			if e.Call == fsm.KindTransaction && !slices.Contains(p.OtherProjects, c.ProjectName) && shows(c) {
				p.OtherProjects = append(p.OtherProjects, c.ProjectName)
			}
		case !shows(c):
			isHidden = true
		case !isUndoable(c) && c.Type.IsOfProvider():
			p.conflict(e, notUndoable, 0, "the change to %s cannot be undone here, because it belongs to an identity provider", c.Name)
		case !isUndoable(c):
			p.conflict(e, notUndoable, 0, "the change to %s cannot be undone", c.Name)
		}
		e.isEvent = e.isEvent || c.Project == p.Project.ID && shows(c)
		if c.Project == p.Project.ID && !e.IsExact && !e.isUndo() && (len(all.Causes) > 0 || c.KeepsGroup()) {
			p.lastInexact = e.Revision
		}
	}
	if e.isEmpty = len(all.Changes) == 0; isHidden && !e.isEvent && p.Key != "" && p.Key != p.Viewer.ID().String() {
		e.isSelected = false // a conflict would tell whose entry it is
	} else if isHidden {
		p.conflict(e, notVisible, 0, "it contains changes that you are not allowed to see: undo it with a key that can see them")
	}
	if c := p.blocked[e.Revision]; c != nil && c.Reason != "" && e.undoneAt == 0 {
		p.Conflicts = append(p.Conflicts, c)
	} else if e.isSelected {
		p.addZones(e)
	}
}

func (p *Plan) noteSelected(v *version, c *fsm.Change) {
	switch r := v.trail.Record; r.Type {
	case fsm.TypeGrant:
		p.isRole[r.ID] = slices.ContainsFunc(c.Grant.Roles, func(role *fsm.Role) bool { return role.ID == r.ID })
	case fsm.TypeLink:
		p.children[r.On] = v.Revision
	case fsm.TypeRole, fsm.TypePermission, fsm.TypeGroup:
		if _, known := p.definitions[r.ID]; !known {
			p.definitions[r.ID] = v.before.exists()
		}
		if r.Type != fsm.TypeGroup && !v.after.exists() {
			p.deleted[r.ID] = v.Revision
		}
		if !v.before.exists() {
			p.created[fsm.Record{On: r.On, ID: r.ID}] = v.Revision
		}
	}
}

// noteLifted notes that a role has lost a condition, which limited the deleted permissions and roles that it keeps for their return.
func (p *Plan) noteLifted(e *entry, role fsm.ID) {
	for _, id := range slices.Concat(p.Project.OwnOf(role)) {
		if deleted := p.deleted[id]; p.Budget.Spend(1) && deleted != 0 && (!e.isUndo() || e.Undoes[0] < deleted) {
			p.lifted[id] = e.Revision
		}
	}
}

// uses returns the roles, permissions and groups that a grant, a membership or the change of a role may name, without their types.
func uses(r fsm.Record, c *fsm.Change) (all []fsm.Record) {
	if r.Type == fsm.TypeGrant || r.Type == fsm.TypeMembership {
		return []fsm.Record{{ID: r.ID}, {On: r.Who}, {On: r.On}}
	}
	for _, id := range idsOf(c.Added, c.Included) {
		all = append(all, fsm.Record{ID: id})
	}
	return all
}

// relevant returns the trail of a record that a change is about, or nil if that does not matter. by is the move that made the change.
func (p *Plan) relevant(r fsm.Record, c *fsm.Change, e *entry, by *move) *trail {
	matters := func(r fsm.Record) (is bool) {
		if r.Type == fsm.TypeLink && p.children[r.On] != 0 {
			is, p.children[r.On] = true, e.Revision
		}
		for _, used := range uses(r, c) {
			if p.created[used] != 0 {
				is, p.created[used] = true, e.Revision
			}
		}
		t, _ := p.find(r)
		return is || t != nil && t.since <= e.Revision || len(p.zones.around(r)) > 0
	}
	far := reach{e.Revision, positionOf(e.Revision, 0), never}
	if other, ok := by.otherEnd(r); ok && (matters(r) || matters(other)) { // both ends matter, or neither
		p.track(other, far)
	} else if !e.isSelected && !matters(r) {
		return nil
	}
	return p.track(r, far)
}
