package undo

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
)

// A unit gives one record its earlier value. It is written atomically.
type unit struct {
	*trail              // where the record is by now; it has no type if the unit only marks entries as undone
	have, want value    // now, and before the selected changes
	seen       *version // the head of the trail when the plan was made
	named      *trail   // where the newest selected change found it, which the caller may see
	entries    []*entry // that it reverts, the newest first
	created    uint64   // the revision of the oldest of them that has created the record
	older      []*entry // those beyond maxUnitEntries
	with       []*unit  // that are written together with it
	phase      phase
	isDead     bool // it is a grant whose role or permission is deleted when it is written
	isReplaced bool // it is a group, and its name has had another one since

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
	defining
	revokingRestored // below level 24, a grant can be revoked only once its role is back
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

// keep leaves a unit's record as it is. Without a message, another conflict says why.
func (p *Plan) keep(first *unit, reason string, later uint64, format string, values ...any) {
	if format != "" {
		what := describe(first.named.Record, cmp.Or(first.want.definition().name, first.have.definition().name))
		p.conflict(first.entries[0], reason, later, "%s "+format, append([]any{what}, values...)...)
	}
	for _, u := range first.all() {
		for _, e := range slices.Concat(u.entries, u.older) {
			e.isPartial = true
		}
		u.stays, u.reason, u.later = true, reason, later
		p.addLimit(u)
	}
}

// keepFor leaves a unit's record as it is because of later versions. A removal says most.
func (p *Plan) keepFor(u *unit, later ...*version) {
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
	byOthers := map[*trail][]*version{} // of links
	for _, t := range p.all {
		if p.pushRemovals(t, p.Revision+1); t.head == nil || !p.Budget.Spend(recordSteps) {
			continue
		}
		if p.selected[t.head.reverted] { // by an earlier attempt
			t.rewoundTo = t.head.reverted
		}
		w, want := p.decide(t.head, p.stored(t))
		if len(w.taken) > 0 {
			t.unit = p.fold(t, w, want)
		}
		if len(p.zones) > 0 {
			p.checkMoves(t, w, want)
		}
		if t.Type == fsm.TypeLink && len(w.standing) > 0 {
			byOthers[t] = slices.DeleteFunc(w.standing, func(v *version) bool { return v.removal != "" })
		}
	}
	if p.hasGrown || p.blockMoves() {
		return
	}
	p.joinLinks(byOthers)
	if len(p.created) > 0 {
		users := slices.DeleteFunc(slices.Clone(p.all), func(t *trail) bool { return t.head == nil })
		slices.SortStableFunc(users, func(a, b *trail) int { return cmp.Compare(a.changedAt(), b.changedAt()) })
		for _, t := range users {
			p.keepUsedBy(t)
		}
	}
	p.units = nil
	for _, t := range p.all {
		if u := t.unit; u != nil && !u.stays && u.phase == 0 && p.schedule(u) {
			p.units = append(p.units, u)
		}
	}
	slices.SortStableFunc(p.units, func(a, b *unit) int {
		return cmp.Or(cmp.Compare(a.phase, b.phase), a.rank()-b.rank(), newestFirst(a.entries[0], b.entries[0]))
	})
	for _, u := range p.units {
		p.isHeldBack(u)
	}
	for _, t := range p.all {
		if t.unit != nil && t.unit.stays {
			p.keepMovesOf(t.unit)
		}
	}
	p.blockMoves()
	p.markIdle()
}

// decide walks back from a version with a value, and returns the value from before the selected changes. If those since the last decision
// of others lead to the same, that decision has reverted the earlier ones, and is not in the way.
func (p *Plan) decide(head *version, have value) (*walk, value) {
	w, latest := &walk{Plan: p}, walk{Plan: p, stops: true}
	want := p.live(w.rewind(head).after)
	if len(w.blockers) > 0 && have != want && !(want.exists() && slices.ContainsFunc(w.blockers, (*version).createsGroup)) &&
		p.live(latest.rewind(head).after) == want && len(latest.taken) > 0 {
		w.blockers = nil
	}
	return w, want
}

func (v *version) createsGroup() bool {
	return v.trail != nil && v.trail.Type == fsm.TypeGroup && !v.before.exists() && v.after.exists()
}

// fold returns the unit that takes a record back to a value, or nil if it has that.
func (p *Plan) fold(t *trail, w *walk, want value) *unit {
	u := &unit{trail: t, have: p.stored(t), want: want, seen: t.head, named: w.taken[0].trail}
	isNewGroup := func(v *version) bool { return want.exists() && v.createsGroup() }
	taken, blockers, another := w.taken, w.blockers, slices.IndexFunc(w.blockers, isNewGroup)
	for _, v := range taken {
		v.isTaken, u.isReplaced = true, u.isReplaced || another >= 0 || isNewGroup(v) && !v.isUndo()
		if !v.before.exists() {
			u.created = v.Revision
		}
	}
	if slices.ContainsFunc(blockers, func(v *version) bool { return v.carried != nil }) {
		p.readFrom(t, 0) // what a move has carried onto it may have been undone
	}
	if len(blockers) == 0 || u.have == want && w.takesLatest() {
		t.rewoundTo = taken[len(taken)-1].Revision
	}
	if len(blockers) == 0 && !want.exists() {
		u.have = p.overdueOrStored(t)
	}
	u.entries = slices.Compact(slices.SortedFunc(slices.Values(mapped(taken, func(v *version) *entry { return v.entry })), newestFirst))
	switch isBack := u.have == want && !u.isReplaced; {
	case slices.ContainsFunc(taken, func(v *version) bool { return v.isFinal }):
		p.keep(u, changedSince, 0, "")
	case t.isUnknown:
		p.keep(u, historyIncomplete, 0, "was moved while its role or permission was deleted, which was not recorded then: revoke it manually")
	case len(blockers) > 0 && !slices.ContainsFunc(taken, func(v *version) bool { return v.undoneAt == 0 }):
		return nil // an earlier undo has skipped it
	case another >= 0:
		p.keep(u, changedSince, blockers[another].Revision, "was created again at revision %d", blockers[another].Revision)
	case isBack:
		// It is worth recording if the selected changes cancel out or have expired, so that they do not conflict with earlier ones.
		isIdle := len(taken) > 1 || len(blockers) == 0
		for _, e := range u.entries {
			e.isIdle, e.isDenied = e.isIdle || isIdle && (!taken[0].isUndo() || t.head.carried != nil), e.isDenied || !p.mayCancel(e, t.Record)
		}
		return nil
	case len(blockers) > 0:
		p.keepFor(u, blockers...)
	case t.Type != fsm.TypeGrant && u.gives() && p.lifted[t.ID] != 0:
		p.keep(u, changedSince, p.lifted[t.ID], "would return to a role that has lost a condition at revision %d: select that revision too", p.lifted[t.ID])
	case t.On != u.named.On && !p.maySee(t.On):
		p.keep(u, notVisible, 0, "was moved to a resource that you are not allowed to see")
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

// keepUsedBy keeps the roles, permissions and groups that the undo would delete, but that a record has come to use.
func (p *Plan) keepUsedBy(t *trail) {
	after, later := p.stored(t), t.changedAt()
	if t.unit != nil && !t.unit.stays {
		after = t.unit.want
	}
	named := uses(t.Record, &fsm.Change{})
	for _, text := range (after.definition().permissions + " " + after.definition().roles).ids() {
		id, _ := fsm.ParseID(text)
		named = append(named, fsm.Record{ID: id})
	}
	isNewSince := func(u *unit, revision uint64) bool {
		before := p.live(valueBefore(t.head, min(revision, cmp.Or(t.rewoundTo, never))))
		return after.until > before.until || t.Type == fsm.TypeRole && !strings.Contains(string(before.definition().permissions+before.definition().roles), u.ID.String())
	}
	for _, used := range slices.DeleteFunc(named, func(used fsm.Record) bool { return p.created[used] == 0 }) {
		switch u := p.definitionOf(used); {
		case u == nil || !u.have.exists() || u.want.exists() && !u.isReplaced || !isNewSince(u, u.created):
		case u.isReplaced && !isNewSince(u, u.entries[len(u.entries)-1].Revision): // the earlier group had it too
		case u.Type != fsm.TypeGroup:
			p.keep(u, inUse, later, "has been in use since revision %d: delete it explicitly to remove that access too", later)
			p.keepUsedBy(u.trail)
		case t.Type == fsm.TypeMembership || u.isReplaced: // the name of a group keeps its grants, which the members of another must not get
			p.keep(u, changedSince, later, "has been in use since revision %d: remove its members and grants first", later)
		}
	}
}

const parentsChanged = "cannot be restored, because the resource's parents were changed since: link it explicitly instead"

// joinLinks makes one unit of all changes to the parents of a resource that gets one back, so that a move is undone as a whole.
func (p *Plan) joinLinks(byOthers map[*trail][]*version) {
	byChild := map[string][]*trail{}
	for _, t := range p.all {
		if t.Type == fsm.TypeLink {
			byChild[t.On] = append(byChild[t.On], t)
		}
	}
	for _, t := range p.all {
		u := t.unit
		if t.Type != fsm.TypeLink || u == nil || !u.gives() || byChild[t.On] == nil {
			continue
		}
		var stuck *unit
		var linked, unlinked uint64 // the revisions at which others have changed its parents
		oldest := uint64(never)     // at which it lost one that it gets back
		for _, sibling := range byChild[t.On] {
			if other := sibling.unit; other != nil && other.gives() {
				oldest = min(oldest, other.entries[len(other.entries)-1].Revision)
			} else if v := sibling.head; len(u.entries[0].moves) > 0 && v != nil && v.restored != nil && v.after.until > v.before.until && p.isAttempt(v) {
				oldest = min(oldest, v.reverted) // an earlier attempt has given it back alone, because the move stayed. So it has to stay again
			}
		}
		for _, sibling := range byChild[t.On] {
			since := slices.DeleteFunc(byOthers[sibling], func(v *version) bool { return v.Revision < oldest })
			if n := len(since); n > 0 && since[0].after != since[n-1].before && since[0].after.exists() {
				linked = since[0].Revision
			} else if n > 0 && since[0].after != since[n-1].before {
				unlinked = since[0].Revision
			}
			if other := sibling.unit; other != nil && other.stays {
				stuck = other
			} else if other != nil && other != u && other.have != other.want {
				u.with, other.phase = append(u.with, other), linking
			}
		}
		delete(byChild, t.On)
		if stuck != nil && (u.stays || stuck.entries[0] == u.entries[0]) {
			p.keep(u, stuck.reason, stuck.later, "")
		} else if isMove := slices.ContainsFunc(u.with, func(other *unit) bool { return !other.gives() }); stuck != nil || unlinked != 0 || linked != 0 && !isMove {
			p.keep(u, changedSince, max(linked, unlinked), parentsChanged)
		}
	}
}

// phases has, by type, the phase of a unit that takes its record away and that of one that gives it.
var phases = map[fsm.RecordType][2]phase{
	fsm.TypeResource: {lifting, restricting}, fsm.TypePrincipal: {lifting, restricting}, fsm.TypeKey: {invalidating, invalidating},
	fsm.TypeRole: {defining, defining}, fsm.TypePermission: {defining, defining}, fsm.TypeGroup: {defining, defining},
	fsm.TypeGrant: {revoking, granting}, fsm.TypeMembership: {revoking, joining}, fsm.TypeLink: {revoking, linking}, fsm.TypeDisplayName: {naming, naming},
}

// schedule gives a unit its phase. It returns false if there is nothing to write.
func (p *Plan) schedule(u *unit) bool {
	for _, e := range u.entries {
		e.isIdle, e.isDenied = e.isIdle || u.have == u.want || len(u.entries) > maxUnitEntries, e.isDenied || u.have == u.want && !p.mayCancel(e, u.Record)
	}
	n := min(len(u.entries), maxUnitEntries)
	if u.entries, u.older, u.phase = u.entries[:n], u.entries[n:], phases[u.Type][0]; u.gives() {
		u.phase = phases[u.Type][1]
	}
	if u.phase == defining && u.ID != (fsm.ID{}) && u.gives() && p.lastInexact >= u.last.Revision && !slices.ContainsFunc(u.last.Causes, func(c fsm.Cause) bool {
		return c.Kind == fsm.ResourceRemoved && isWithin(p.Project.ScopeOf(u.last.before.definition().name), c.From)
	}) {
		p.conflict(p.entries[p.lastInexact], historyIncomplete, 0, "it may have removed or moved grants of the deleted %s, which was not "+
			"recorded then: check who has it", describe(u.Record, u.want.definition().name))
	}
	if u.Type != fsm.TypeGrant || u.have == u.want {
		return u.have != u.want
	}
	_, isKept := p.State.Deletion(p.Project, u.ID)
	exists := p.exists(u.ID)
	existsLater := exists
	if _, isSelected := p.definitions[u.ID]; isSelected { // the search takes longer
		if definition := p.definitionOf(fsm.Record{ID: u.ID}); definition != nil {
			existsLater = definition.want.exists()
		}
	}
	if u.isDead = u.gives() && !existsLater || !u.gives() && !exists; u.isDead && !u.gives() && !p.State.HasExactHistory() {
		u.phase, u.isDead = revokingRestored, false
		return existsLater
	}
	return exists || isKept
}

// rank orders definitions: what others name comes first, and is deleted last.
func (u *unit) rank() int {
	rank := slices.Index([]fsm.RecordType{fsm.TypePermission, fsm.TypeGroup, fsm.TypeRole}, u.Type)
	if rank >= 0 && !u.want.exists() {
		return 5 - rank
	}
	return rank
}

// markIdle adds units for the other selected entries, such as no-ops, which would conflict with the undo of earlier ones otherwise. If that
// is all, and none of them is worth it, there is nothing to undo.
func (p *Plan) markIdle() {
	hasWork, isWritten, idle := len(p.units) > 0, map[*entry]bool{}, []*entry(nil)
	for _, u := range p.units {
		for _, e := range u.allEntries() {
			isWritten[e] = true
		}
	}
	for _, e := range slices.SortedFunc(maps.Values(p.entries), newestFirst) {
		hasMore := len(e.Causes) > 0 || len(slices.Collect(e.NoOps())) > 0 // than its changes
		if e.isSelected && (hasMore && !e.isUndo() || !e.isTaken) && !p.mayCancel(e, p.subjectOf(e).Record) {
			e.isPartial = true
		}
		isNoOp := e.undoneAt == 0 && e.Call != fsm.KindEndAccess && (e.isEvent || e.isEmpty)
		if e.isSelected && !isWritten[e] && !e.isPartial && !e.isDenied && (e.isTaken || isNoOp) {
			e.isSilent = !e.isEvent || e.wasUndone || !e.isIdle && (e.isTaken || e.isUndo())
			idle, hasWork = append(idle, e), hasWork || !e.isSilent && p.State.HasExactHistory()
		}
	}
	for entries := range slices.Chunk(idle, maxUnitEntries) {
		p.units = append(p.units, &unit{trail: &trail{}, entries: entries, phase: marking})
	}
	if !hasWork {
		p.units = nil
	}
}
