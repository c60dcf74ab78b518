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
	dormant         map[fsm.ID]bool   // in any role: the plan relies on their staying deleted
	isRole          map[fsm.ID]bool
	lastInexact     uint64 // the last selected entry that may have taken grants of deleted roles along without recording it
	lastInexactMove uint64 // the last of those that may have put them somewhere else
	zones           zones
	behind          map[uint64][]Move   // caches movesBehind
	under           map[string][]*trail // by the ends of the moves that stand
	removals        map[owner][]*entry  // the oldest first
	roles           map[fsm.ID][]roleEdit
	hasRevokedAll   bool // one of the removals is of grants only, so those are worth looking up
	hasGrown        bool // a record is tracked whose earlier changes the pass has skipped
}

// search returns the entries that a query finds from the oldest selected one on, and their size.
func (p *Plan) search(q *recordQuery) (related []*entry, bytes int) {
	for ; q.records < len(p.all) && !q.FindsEverything(); q.records++ {
		q.addWithOwners(p.all[q.records].Record)
	}
	if p.ScanAll {
		q.Everything()
	}
	entries, _ := p.State.SearchAfter(q.HistoryQuery, p.State.Epoch, p.oldest-1, p.Budget)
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
		roles: map[fsm.ID][]roleEdit{}, deleted: map[fsm.ID]uint64{}, lifted: map[fsm.ID]uint64{}, dormant: map[fsm.ID]bool{},
	}
	p.OtherProjects = nil
	for _, e := range related {
		p.entries[e.Revision], e.alone[0] = e, e
		q.Undos(e.Revision)
	}
	for _, e := range slices.Backward(related) {
		for _, revision := range e.Undoes {
			undone := p.entries[revision]
			if undone == nil {
				continue
			}
			undone.firstUndo = e.Revision
			if e.stands() && p.isOfProject(e) {
				_, partly := slices.BinarySearch(e.UndoesPartly, revision)
				undone.isUndone, undone.isReverted = undone.isUndone || !partly && !e.isReverted, true
				undone.isVoid = undone.isUndone && e.UndoesIn == fsm.ID{} && !undone.isUndo()
			}
		}
		p.noteUndoneIn(e)
		for _, m := range p.followed(e) {
			p.under[m.From], p.under[m.To] = nil, nil
		}
	}
	for _, t := range p.all {
		*t = trail{Record: t.Record, sources: t.sources}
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
	for _, t := range p.all {
		if t.last == nil {
			t.initial = p.stored(t)
		}
	}
	for z := range p.zones {
		if z.isAbove { // only its restrictions matter
			q.add(fsm.Record{Type: fsm.TypeResource, On: z.path})
			q.add(fsm.Record{Type: fsm.TypeResourceStop, On: z.path})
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

// noteUndoneIn marks the entries that an undo has reverted completely in its project, unless that undo was reverted later.
func (p *Plan) noteUndoneIn(undo *entry) {
	if slices.Contains(undo.undoneIn, undo.UndoesIn) {
		return
	}
	for _, revision := range undo.Undoes {
		_, partly := slices.BinarySearch(undo.UndoesPartly, revision)
		if undone := p.entries[revision]; undone != nil && !partly {
			undone.undoneIn = append(undone.undoneIn, undo.UndoesIn)
		}
	}
}

// noteOtherProject names the project of a change that this undo leaves. A single command is about one project, even if it changes the
// built-in one along with it.
func (p *Plan) noteOtherProject(e *entry, c *fsm.Change, isOtherPart bool) {
	e.isOtherPart = isOtherPart
	if e.Call != fsm.KindTransaction && !isOtherPart {
		return
	}
	if !slices.Contains(e.undoneIn, c.Project) && !slices.Contains(p.OtherProjects, c.ProjectName) {
		p.OtherProjects = append(p.OtherProjects, c.ProjectName)
	}
}

func (p *Plan) isOfProject(undo *entry) bool {
	return undo.UndoesIn == p.Project.ID || undo.UndoesIn == fsm.ID{} && undo.stored.Mentions(string(p.Project.ID[:]))
}

// readEntry adds an entry's decisions to the trails.
func (p *Plan) readEntry(e *entry) {
	all := e.stored.Read()
	shows, moves := p.Viewer.Shows(all, p.Key != ""), p.followed(e)
	if p.selected[e.Revision] {
		p.readSelected(e, all, shows)
	}
	if e.stands() && !e.isUndo() {
		p.noteRemovals(e, all)
	}
	if p.pushNoOps(e); len(moves) > 0 {
		defer p.pushNoOps(e) // the history does not say whether they came before the moves of a transaction
	}
	var by *move // that makes the changes
	for c, cause := range all.Edits() {
		before, after, ok := transition(c)
		if !p.Budget.Spend(changeSteps) || !ok || c.Project != p.Project.ID {
			continue
		}
		if i := slices.IndexFunc(moves, func(m *move) bool { return cause == &all.Causes[m.cause] }); i >= 0 {
			p.finish(moves[:i])
			by, moves = moves[i], moves[i:]
		} else if by != nil {
			p.finish(moves[:1])
			by, moves = nil, moves[1:]
		}
		if e.stands() && c.Type == fsm.TypeRole && c.Action == fsm.Updated && before.hasConditionBeyond(after) {
			p.noteLifted(e, c.ID)
		}
		for r := range c.Records() {
			source, target, isCarried := by.ends(r)
			if !e.isSelected && !p.matters(source, c, e) && !(isCarried && p.matters(target, c, e)) {
				continue
			}
			isFinal := e.isSelected && (p.isOfRelay(all) || e.isPartial && !(isUndoable(c) && shows(c)))
			v := &version{entry: e, trail: p.track(r, e), before: before, after: after, isFinal: isFinal}
			if v.trail.last == nil {
				v.trail.initial = before
			}
			if isCarried {
				p.carry(e, source, target)
			} else if by == nil && e.Call != fsm.KindEndAccess && (e.isSelected || !e.isVoid) { // neither a move nor an expiry is a decision
				p.push(v)
			}
			if v.trail.last = v; r.Type == fsm.TypeRole {
				p.roles[r.ID] = append(p.roles[r.ID], roleEdit{v, *c})
			}
			if e.isSelected {
				p.noteSelected(v, c)
			}
		}
	}
	p.finish(moves)
}

func (p *Plan) pushNoOps(e *entry) {
	for hash := range e.NoOps() {
		for _, t := range p.trailsOf(hash) {
			if t != forgotten && e.stands() {
				p.push(&version{entry: e, trail: t, found: t.current()})
			}
		}
	}
}

// isOfRelay reports whether a mapping that still exists has made an entry. Its patterns cannot tell that, since they may have narrowed.
func (p *Plan) isOfRelay(e *fsm.Entry) bool {
	return e.Mapping != "" && p.Project.Mapping(e.Mapping) != nil
}

// readSelected finds what of a selected entry can never be undone, or not by this caller.
func (p *Plan) readSelected(e *entry, all *fsm.Entry, shows func(*fsm.Change) bool) {
	isHidden := false
	isOtherPart := e.Operation != "" && !e.stored.Mentions(string(p.Project.ID[:]))
	for c := range all.Edits() {
		switch {
		case c.Project != p.Project.ID:
			if shows(c) {
				p.noteOtherProject(e, c, isOtherPart)
			}
		case !shows(c):
			isHidden = true
		case p.isOfRelay(all):
			p.conflict(e, notUndoable, 0, "it was made by the relay of %s, and follows a database row: change the row instead, or use remit stop",
				p.Project.Mapping(all.Mapping).Title())
		case c.Type == fsm.TypeReview && len(all.Changes) > 1: // the signature stays, and the removals can be undone
		case !isUndoable(c) && c.Type.IsOfProvider():
			p.conflict(e, notUndoable, 0, "the change to %s cannot be undone here, because it belongs to an identity provider", c.Name)
		case !isUndoable(c):
			p.conflict(e, notUndoable, 0, "the change to %s cannot be undone", c.Name)
		}
		e.isEvent = e.isEvent || c.Project == p.Project.ID && shows(c)
		if c.Project == p.Project.ID && !e.IsExact && !e.isUndo() && (len(all.Causes) > 0 || c.KeepsGroup()) {
			if p.lastInexact = e.Revision; slices.ContainsFunc(all.Causes, isMoveOrRename) {
				p.lastInexactMove = e.Revision
			}
		}
	}
	if e.isEmpty = len(all.Changes) == 0; isHidden && !e.isEvent && p.Key != "" && p.Key != p.Viewer.ID().String() {
		e.isSelected = false // a conflict would tell whose entry it is
	} else if isHidden {
		p.conflict(e, notVisible, 0, "it contains changes that you are not allowed to see: undo it with a key that can see them")
	}
	if c := p.blocked[e.Revision]; c != nil && c.Reason != "" && !e.isUndone {
		p.Conflicts = append(p.Conflicts, c)
	} else if e.isSelected {
		p.addZones(e)
	}
}

func (p *Plan) noteSelected(v *version, c *fsm.Change) {
	r := v.trail.Record
	for _, m := range p.zones.around(r) {
		if target := r; p.Budget.Spend(1) && r.Type != fsm.TypeLink && isWithin(r.On, m.From) && v.hasMoves() {
			target.On = m.To + r.On[len(m.From):]
			p.track(target, v.entry).isTarget = true
		}
	}
	switch r.Type {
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

// uses returns the roles, permissions and groups that a grant, a membership, a stop, a link or the change of a definition may name,
// without their types.
func uses(r fsm.Record, c *fsm.Change) (all []fsm.Record) {
	if r.Type == fsm.TypeGrant || r.Type == fsm.TypeMembership {
		return []fsm.Record{{ID: r.ID}, {On: r.Who}, {On: r.On}}
	}
	if r.Type == fsm.TypeResourceStop {
		return []fsm.Record{{ID: r.ID}}
	}
	if r.Type == fsm.TypeLink {
		return mapped(limitIDs(r), func(id fsm.ID) fsm.Record { return fsm.Record{ID: id} })
	}
	for _, id := range idsOf(c.Added, c.Included) {
		all = append(all, fsm.Record{ID: id})
	}
	for _, required := range c.ChangedRequirements() {
		all = append(all, fsm.Record{ID: required.ID})
	}
	return all
}

// matters reports whether the plan depends on an unselected change to a record.
func (p *Plan) matters(r fsm.Record, c *fsm.Change, e *entry) (is bool) {
	if r.Type == fsm.TypeLink && p.children[r.On] != 0 {
		is, p.children[r.On] = true, e.Revision
	}
	for _, used := range uses(r, c) {
		if p.created[used] != 0 {
			is, p.created[used] = true, e.Revision
		}
	}
	t, _ := p.find(r)
	return is || t != nil || len(p.zones.around(r)) > 0
}
