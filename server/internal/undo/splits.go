package undo

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
)

// isSplit reports whether the unit reverts a split, whose copies of stops go with the permission.
func (u *unit) isSplit() bool {
	return slices.ContainsFunc(u.entries, func(e *entry) bool { return e.Call == fsm.KindSplitPermission })
}

// reportCopies adds a conflict where the undo takes a permission away, but not the copy that a later split has made. The history has no
// change for that copy. The unit is written all the same, since it takes access away.
func (p *Plan) reportCopies() {
	if !slices.ContainsFunc(p.units, (*unit).mayLeaveCopy) {
		return
	}
	q := fsm.NewHistoryQuery(p.Viewer.Organisation.ID).Unscoped(fsm.TypePermission)
	entries, _ := p.State.SearchAfter(q, p.State.Epoch, p.oldest-1, p.Budget)
	from := map[fsm.ID][]fsm.ID{} // what each new permission is a copy of, also through others
	for stored := range entries {
		if !p.Budget.Spend(headerSteps) || stored.Organisation() != p.Viewer.Organisation.ID || stored.Header().Call != fsm.KindSplitPermission {
			continue
		}
		e := stored.Whole().Read()
		c := &e.Changes[0]
		like, _, _ := fsm.SplitFrom(&c.Content)
		from[c.ID] = append(slices.Clone(from[like]), like)
		copied, exists := p.Project.Permission(c.ID.String())
		if !exists || p.selected[e.Revision] {
			continue
		}
		for _, first := range p.units {
			for _, u := range first.all() {
				leaves := func(old fsm.ID) bool { return p.leavesCopy(u, old, copied) }
				if p.Budget.Spend(1) && !first.stays && u.mayLeaveCopy() && u.entries[len(u.entries)-1].Revision < e.Revision && slices.ContainsFunc(from[c.ID], leaves) {
					wasPartial := u.entries[0].isPartial // nothing of the entry itself stays
					p.conflict(u.entries[0], changedSince, e.Revision,
						"%s can be undone only for the old permission of the split at revision %d: change it for the new one too", u.describe(), e.Revision)
					u.entries[0].isPartial = wasPartial
				}
			}
		}
	}
}

// mayLeaveCopy reports whether the unit revokes, narrows a role or restores a stop.
func (u *unit) mayLeaveCopy() bool {
	return u.phase != marking && (u.Type == fsm.TypeGrant && u.want.until < u.have.until || u.Type == fsm.TypeResourceStop && u.gives() ||
		u.Type == fsm.TypeRole && u.have.exists() && u.want.exists() || u.Type == fsm.TypePermission && u.have.exists() && u.want.exists())
}

// leavesCopy reports whether such a unit restricts the old permission of a split, and not the new one.
func (p *Plan) leavesCopy(u *unit, old fsm.ID, copied *fsm.Permission) bool {
	if u.Type == fsm.TypeRole {
		has := func(v value, id fsm.ID) bool {
			return strings.Contains(string(v.definition().permissions), id.String())
		}
		return has(u.have, old) && !has(u.want, old) && has(u.want, copied.ID)
	}
	if u.ID != old {
		return false
	}
	if u.Type == fsm.TypePermission {
		return len(requirementSetOf(u.want.definition().requirements.without(u.have.definition().requirements)).without(
			requirementSetOf(p.Project.Requirements(copied)))) > 0
	}
	record := u.Record
	record.ID = copied.ID
	t, _ := p.find(record)
	if t == nil {
		t = &trail{Record: record}
	}
	if u.Type == fsm.TypeResourceStop {
		return !p.planned(t).exists()
	}
	return p.planned(t).until > u.want.until
}
