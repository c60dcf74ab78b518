package undo

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
)

// A unit gives one record its earlier value. It is written atomically.
type unit struct {
	*trail              // where the record is by now; it has no type if the unit only marks entries as undone
	have, want value    // now, and before the selected changes
	named      *trail   // where the newest selected change found it, which the caller may see
	entries    []*entry // that it reverts, the newest first
	created    uint64   // the revision of the oldest of them that has created the record
	with       []*unit  // that are written together with it
	older      []*unit  // that mark its entries beyond maxUnitEntries
	phase      phase
	isDead     bool // it is a grant whose role or permission is deleted when it is written
	isReplaced bool // it is a group, and its name has had another one since
	isTied     bool // no part should end before it
	// precedesDeletion says that it lifts a stop or requirement whose permission the undo deletes.
	precedesDeletion bool

	stays  bool // because of a conflict, with this reason and later revision
	reason string
	later  uint64
	newest uint64 // the newest revision that it or a later unit reverts
}

// A phase orders the units, so that an interrupted undo leaves less access.
type phase byte

const (
	restricting phase = iota + 1
	revoking
	invalidating
	ruling // requirements that can be restored neither first nor last
	defining
	linking
	granting
	joining
	naming
	lifting
	marking
)

// maxUnitEntries is how many entries one unit marks as undone. Other units mark the rest.
const maxUnitEntries = 1000

func (u *unit) gives() bool { return u.want.until > u.have.until }

func (u *unit) all() []*unit { return append([]*unit{u}, u.with...) }

func (u *unit) describe() string {
	return describe(u.named.Record, cmp.Or(u.want.definition().name, u.have.definition().name))
}

// keep leaves a unit's record as it is. Without a message, another conflict says why.
func (p *Plan) keep(first *unit, reason string, later uint64, format string, values ...any) {
	if format != "" {
		p.conflict(first.entries[0], reason, later, "%s "+format, append([]any{first.describe()}, values...)...)
	}
	for _, u := range first.all() {
		if u != first && u.phase == ruling {
			p.conflict(u.entries[0], reason, later, "%s can be restored only together with %s", u.describe(), first.describe())
		}
		for _, e := range u.entries {
			e.isPartial = true
		}
		for _, older := range u.older {
			p.keep(older, reason, later, "")
		}
		u.stays, u.reason, u.later = true, reason, later
		p.addLimit(u)
		p.reportCopies(p.copies[u])
	}
}

// keepFor leaves a unit's record as it is because of later versions. A removal says most.
func (p *Plan) keepFor(u *unit, later ...*version) {
	slices.Reverse(later)
	switch v := later[max(slices.IndexFunc(later, func(v *version) bool { return v.removal != "" }), 0)]; v.removal {
	case removedSince:
		p.keep(u, v.removal, v.Revision, "cannot be undone: its principal, group, resource, role or permission was removed at revision %d: "+
			"select that revision too, or change it manually", v.Revision)
	case movedSince:
		p.keep(u, v.removal, v.Revision, "cannot be restored, because a move changed one of these paths at revision %d: link the current paths instead", v.Revision)
	default:
		p.keep(u, changedSince, v.Revision, "was changed again at revision %d", v.Revision)
	}
}

// resolve turns the trails into units and conflicts.
func (p *Plan) resolve() {
	p.findPastRules()
	p.restored = nil
	for _, t := range p.all {
		if p.pushRemovals(t, p.Revision+1); t.head != nil && p.Budget.Spend(recordSteps) {
			t.unit = p.unitOf(t, p.fold(t, t.head))
		}
	}
	p.dropHiddenLinks()
	p.joinLinks()
	for p.keepUnmet() { // a permission that stays deleted can be required by others
	}
	for len(p.created) > 0 && p.keepUsed() { // a role that stays can use others
	}
	p.separateRemovals()
	p.units = nil
	for _, t := range p.all {
		if u := t.unit; u != nil && !u.stays && u.phase == 0 && p.schedule(u) {
			p.units = append(p.units, u)
		}
	}
	p.scheduleRules()
	slices.SortStableFunc(p.units, (*unit).compare)
	p.findCopies()
	for _, u := range p.units {
		p.isHeldBack(u)
	}
	p.blockMoves()
	p.markRest()
}

// unitOf returns the unit that takes a record back to its earlier value, or nil if others have done that.
func (p *Plan) unitOf(t *trail, s story) *unit {
	if len(s.taken) == 0 {
		return nil
	}
	slices.SortStableFunc(s.taken, func(a, b *version) int { return newestFirst(a.entry, b.entry) })
	u := &unit{trail: t, have: p.stored(t), want: s.want, named: s.taken[0].trail, entries: s.taken[0].alone[:], isReplaced: s.otherGroup != nil}
	for _, v := range s.taken {
		if v.isTaken = true; !v.before.exists() {
			u.created = v.Revision
		}
		if u.entries[len(u.entries)-1] != v.entry {
			u.entries = append(u.entries, v.entry)
		}
	}
	if len(s.blockers) == 0 && !s.want.exists() {
		u.have = p.overdueOrStored(t)
	}
	switch {
	case slices.ContainsFunc(s.taken, func(v *version) bool { return v.isFinal }):
		p.keep(u, changedSince, 0, "")
	case t.isUnknown:
		p.keep(u, historyIncomplete, 0, "was moved while its role or permission was deleted, which was not recorded then: revoke it manually")
	case u.isReplaced && !s.otherGroup.isSelected:
		p.keep(u, changedSince, s.otherGroup.Revision, "was created again at revision %d", s.otherGroup.Revision)
	case u.have == u.want && !u.isReplaced && (len(s.blockers) > 0 || s.isMerged && slices.ContainsFunc(u.entries, (*entry).hasMoves)):
		u.phase, p.restored = marking, append(p.restored, u)
		return nil
	case len(s.blockers) > 0:
		p.keepFor(u, s.blockers...)
	case u.have == u.want:
	case t.isDefinition() && u.gives() && p.lifted[t.ID] != 0:
		p.keep(u, changedSince, p.lifted[t.ID], "would return to a role that has lost a condition at revision %d: select that revision too", p.lifted[t.ID])
	case t.On != u.named.On && !p.maySee(t.On):
		p.keep(u, notVisible, 0, "was moved to a resource that you are not allowed to see")
	case p.lacksOnRoot(u) != "" && t.Type == fsm.TypeGrant:
		p.keep(u, notUndoable, 0, "has a reserved permission, so undoing it requires %s on the whole project", p.lacksOnRoot(u))
	case p.lacksOnRoot(u) != "":
		p.keep(u, notUndoable, 0, "can be undone only with %s on the whole project", p.lacksOnRoot(u))
	}
	return u
}

// definitionOf returns the unit of a role, permission or group that is named without its type, unless there is none or it stays.
func (p *Plan) definitionOf(used fsm.Record) *unit {
	for _, used.Type = range []fsm.RecordType{fsm.TypeRole, fsm.TypePermission, fsm.TypeGroup} {
		if t, _ := p.find(used); t != nil && t.unit != nil && !t.unit.stays {
			return t.unit
		}
	}
	return nil
}

// keepUsed keeps the roles, permissions and groups that the undo would delete, but that records have come to use. It reports whether
// there are any.
func (p *Plan) keepUsed() bool {
	since, restricts, isPass := map[*unit]uint64{}, map[*unit]bool{}, map[*unit]bool{}
	for _, t := range p.all {
		s := p.fold(t, t.head)
		if t.unit != nil && t.unit.stays {
			s.want, s.wanted = p.stored(t), slices.Concat(s.changes, s.taken)
		}
		for _, v := range s.wanted {
			for _, used := range v.newUses(s.want) {
				// The name of a group keeps its grants, but the members of another one must not get them.
				if u := p.definitionOf(used); u != nil && u.have.exists() && v.Revision >= u.created &&
					(u.isReplaced || !u.want.exists() && (u.Type != fsm.TypeGroup || t.Type == fsm.TypeMembership)) {
					since[u] = min(cmp.Or(since[u], never), v.Revision)
					restricts[u] = restricts[u] || t.Type == fsm.TypePermission || t.Type == fsm.TypeResourceStop
					isPass[u] = isPass[u] || t.Type == fsm.TypeLink && u.Type == fsm.TypePermission
				}
			}
		}
	}
	for _, t := range p.all {
		if later := since[t.unit]; later != 0 && t.Type == fsm.TypeGroup {
			p.keep(t.unit, changedSince, later, "has been in use since revision %d: remove its members and grants first", later)
		} else if later != 0 && restricts[t.unit] {
			p.keep(t.unit, inUse, later, "has been in use since revision %d: remove the requirements and stops that name it first", later)
		} else if later != 0 && isPass[t.unit] {
			p.keep(t.unit, inUse, later, "has been in use since revision %d: remove the links for its holders first", later)
		} else if later != 0 {
			p.keep(t.unit, inUse, later, "has been in use since revision %d: delete it explicitly to remove that access too", later)
		}
	}
	return len(since) > 0
}

// newUses returns the roles, permissions and groups that a version has begun to use, and that a later value still uses.
func (v *version) newUses(later value) (all []fsm.Record) {
	if later.exists() && v.after.until > v.before.until {
		all = uses(v.trail.Record, &fsm.Change{})
	}
	for _, text := range v.after.parts().without(v.before.parts()) {
		if id, _ := fsm.ParseID(text); strings.Contains(string(later.parts()), text) {
			all = append(all, fsm.Record{ID: id})
		}
	}
	return all
}

const parentsChanged = "cannot be restored, because the resource's parents were changed since: link it explicitly instead"

// joinLinks makes one unit of all changes to the parents of a resource that gets one back, so that a move is undone as a whole.
func (p *Plan) joinLinks() {
	byChild, given := map[string][]*trail{}, []*unit(nil)
	for _, t := range p.all {
		if t.Type == fsm.TypeLink {
			byChild[t.On] = append(byChild[t.On], t)
		}
		if t.Type == fsm.TypeLink && t.unit != nil && t.unit.gives() {
			given = append(given, t.unit)
		}
	}
	slices.SortFunc(given, (*unit).compare)
	for _, u := range given {
		if byChild[u.On] == nil {
			continue
		}
		var stuck *unit
		var linked, unlinked uint64 // the revisions at which others have changed its parents
		oldest := uint64(never)     // at which it lost one that it gets back
		regained := map[string]bool{}
		isRelinked := false // others have linked it to one of those, with other limits, which the restored link could go around
		for _, sibling := range byChild[u.On] {
			if other := sibling.unit; other != nil && other.gives() {
				oldest = min(oldest, other.entries[len(other.entries)-1].Revision)
				regained[other.Who] = true
			}
		}
		for _, sibling := range byChild[u.On] {
			since := slices.DeleteFunc(p.fold(sibling, sibling.head).changes, func(v *version) bool { return v.Revision < oldest || v.isNoOp() })
			if n := len(since) - 1; n >= 0 && since[n].after.until > since[0].before.until {
				linked = since[n].Revision
				isRelinked = isRelinked || regained[sibling.Who]
			} else if n >= 0 && since[n].after.until < since[0].before.until {
				unlinked = since[n].Revision
			}
			if other := sibling.unit; other != nil && other.stays {
				stuck = other
			} else if other != nil && other != u && other.have != other.want {
				u.with, other.phase = append(u.with, other), linking
			}
		}
		delete(byChild, u.On)
		isMove := slices.ContainsFunc(u.with, func(other *unit) bool { return !other.want.exists() })
		if stuck != nil && (u.stays || stuck.entries[0] == u.entries[0]) {
			p.keep(u, stuck.reason, stuck.later, "")
		} else if stuck != nil || isRelinked || unlinked != 0 || linked != 0 && !isMove {
			p.keep(u, changedSince, max(linked, unlinked), parentsChanged)
		}
	}
}

// phases has, by type, the phase of a unit that takes its record away and that of one that gives it.
var phases = map[fsm.RecordType][2]phase{
	fsm.TypeResource: {lifting, restricting}, fsm.TypePrincipal: {lifting, restricting}, fsm.TypeKey: {invalidating, invalidating},
	fsm.TypeRole: {defining, defining}, fsm.TypePermission: {defining, defining}, fsm.TypeGroup: {defining, defining},
	fsm.TypeGrant: {revoking, granting}, fsm.TypeMembership: {revoking, joining}, fsm.TypeLink: {revoking, linking}, fsm.TypeDisplayName: {naming, naming},
	fsm.TypeResourceStop: {lifting, restricting}, fsm.TypePrincipalName: {naming, naming}, fsm.TypeResourceTypes: {naming, naming},
}

// schedule gives a unit its phase. It returns false if there is nothing to write.
func (p *Plan) schedule(u *unit) bool {
	if u.phase = phases[u.Type][0]; u.gives() {
		u.phase = phases[u.Type][1]
	}
	for len(u.entries) > maxUnitEntries {
		n := (len(u.entries) - 1) / maxUnitEntries * maxUnitEntries
		u.older = append(u.older, &unit{trail: u.trail, have: u.want, want: u.want, named: u.named, entries: u.entries[n:]})
		p.mark(u.older[len(u.older)-1])
		u.entries = u.entries[:n]
	}
	if u.have == u.want {
		p.mark(u)
		return false
	}
	if u.phase == defining && u.ID != (fsm.ID{}) && u.gives() && p.lastInexact >= u.last.Revision && !slices.ContainsFunc(u.last.Causes, func(c fsm.Cause) bool {
		return c.Kind == fsm.ResourceRemoved && isWithin(p.Project.ScopeOf(u.last.before.definition().name), c.From)
	}) {
		const format = "may have removed or moved grants of the deleted %s, which was not recorded then: check who has it"
		if what := describe(u.Record, u.want.definition().name); p.lastInexactMove >= u.last.Revision {
			p.conflict(p.entries[p.lastInexactMove], historyIncomplete, 0, "it "+format, what)
		} else if p.Warning == "" {
			p.Warning = fmt.Sprintf("revision %d "+format+", and any other role or permission that returns", p.lastInexact, what)
		}
	}
	if u.Type == fsm.TypeLink {
		return p.scheduleLink(u)
	}
	if u.Type != fsm.TypeGrant {
		return true
	}
	_, isKept := p.State.Deletion(p.Project, u.ID)
	exists := p.exists(u.ID)
	u.isDead = (u.gives() && !p.existsLater(u.ID)) || (!u.gives() && !exists)
	return exists || isKept
}

// compare orders units as they are written. Of two links that would form a cycle, the first is restored.
func (u *unit) compare(other *unit) int {
	order := cmp.Or(cmp.Compare(u.phase, other.phase), u.rank()-other.rank(), newestFirst(u.entries[0], other.entries[0]))
	if order == 0 && u.phase != defining {
		return cmp.Or(cmp.Compare(u.On, other.On), cmp.Compare(u.Who, other.Who))
	}
	return order
}

// rank orders definitions: what others name comes first, and is deleted last. A permission is reserved once no scoped role lists it.
func (u *unit) rank() int {
	rank := slices.Index([]fsm.RecordType{fsm.TypePermission, fsm.TypeGroup, fsm.TypeRole}, u.Type)
	if rank >= 0 && !u.want.exists() {
		return 6 - rank
	} else if rank == 0 && u.have.exists() && u.want.definition().reserved && !u.have.definition().reserved {
		return 3
	}
	return rank
}

// mark adds a unit that has nothing to write, because its changes have cancelled out or expired. The history records it all the same, or
// they would conflict with the undo of earlier ones.
func (p *Plan) mark(u *unit) {
	isDenied := func(e *entry) bool { return u.Type != "" && !p.mayCancel(e, u.Record) }
	if u.phase = marking; !slices.ContainsFunc(u.entries, isDenied) {
		p.units = append(p.units, u)
	}
}

// markRest marks the selected entries that have no change in effect, such as no-ops, for the same reason.
func (p *Plan) markRest() {
	var rest []*entry
	for _, e := range slices.SortedFunc(maps.Values(p.entries), newestFirst) {
		hasMore := len(e.Causes) > 0 || len(slices.Collect(e.NoOps())) > 0 // than its changes
		if e.isSelected && (hasMore && !e.isUndo() || !e.isTaken) && !p.mayCancel(e, p.subjectOf(e).Record) {
			e.isPartial = true
		}
		if e.isSelected && (hasMore || e.isUndo()) && !e.isTaken && !e.isPartial && !e.isUndone && (e.isEvent || e.isEmpty) {
			rest = append(rest, e)
		}
	}
	for entries := range slices.Chunk(rest, maxUnitEntries) {
		p.mark(&unit{trail: &trail{}, entries: entries})
	}
}
