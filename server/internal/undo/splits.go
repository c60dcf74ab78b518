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

// A split is one since the oldest selected entry. The history has no changes for its copies, so an undo of earlier entries misses them.
type split struct {
	id       fsm.ID   // of the new permission
	from     []fsm.ID // what that is a copy of, also through others
	revision uint64
	created  definition
}

// A leftCopy is the copy of a record, which lacks a restriction that the undo gives back to the original.
type leftCopy struct {
	original *unit
	copy     *unit // that would restrict it too, and stays
}

// laterSplits returns the splits whose new permission exists or can be undeleted.
func (p *Plan) laterSplits() (all []split) {
	q := fsm.NewHistoryQuery(p.Viewer.Organisation.ID).Unscoped(fsm.TypePermission)
	entries, _ := p.State.SearchAfter(q, p.State.Epoch, p.oldest-1, p.Budget)
	from := map[fsm.ID][]fsm.ID{}
	for stored := range entries {
		if !p.Budget.Spend(headerSteps) || stored.Organisation() != p.Viewer.Organisation.ID || stored.Header().Call != fsm.KindSplitPermission {
			continue
		}
		e := stored.Whole().Read()
		c := &e.Changes[0]
		like, _, _ := fsm.SplitFrom(&c.Content)
		from[c.ID] = append(slices.Clone(from[like]), like)
		if _, isKept := p.State.Deletion(p.Project, c.ID); isKept || p.exists(c.ID) || p.definitions[c.ID] {
			_, created, _ := transition(c)
			all = append(all, split{c.ID, from[c.ID], e.Revision, created.definition()})
		}
	}
	return all
}

// findCopies reports the copies that the undo leaves. Those of a permission that it deletes count only if that turns out to stay.
func (p *Plan) findCopies() {
	if !slices.ContainsFunc(p.all, p.mayHaveCopy) {
		return
	}
	p.copies = map[*unit][]leftCopy{}
	for _, s := range p.laterSplits() {
		var left []leftCopy
		for _, t := range p.all {
			if !p.Budget.Spend(1) || !p.mayHaveCopy(t) || t.Type != fsm.TypeRole && !slices.Contains(s.from, t.ID) {
				continue
			}
			if u := p.originalOf(t); u != nil && u.entries[len(u.entries)-1].Revision < s.revision {
				if c := p.copyOf(u, s); c != nil {
					left = append(left, leftCopy{u, c})
				}
			}
		}
		if u := p.definitionOf(fsm.Record{ID: s.id}); u != nil && u.have.exists() && !u.want.exists() {
			p.copies[u] = left
		} else {
			p.reportCopies(left)
		}
	}
}

// reportCopies adds a conflict for each copy, and holds back the access that it would have to limit. The original is still restricted.
func (p *Plan) reportCopies(all []leftCopy) {
	for _, c := range all {
		if p.addLimit(c.copy); c.original.stays { // which has a conflict of its own
			continue
		}
		e := c.original.entries[0]
		wasPartial := e.isPartial // nothing of the entry itself stays
		p.conflict(e, changedSince, c.copy.later, "%s can be undone only for the old permission of the split at revision %d: "+
			"make the same change for the new permission, or undo the split too", c.original.describe(), c.copy.later)
		e.isPartial = wasPartial
	}
}

func (p *Plan) mayHaveCopy(t *trail) bool {
	return t.head != nil && t.ID != (fsm.ID{}) &&
		(t.Type == fsm.TypeGrant && !p.isRole[t.ID] || t.Type == fsm.TypeResourceStop || t.Type == fsm.TypeRole || t.Type == fsm.TypePermission)
}

// originalOf returns the unit of a record, also if others have reverted its selected changes: they may have missed the copy.
func (p *Plan) originalOf(t *trail) *unit {
	if t.unit != nil {
		return t.unit
	}
	s := p.fold(t, t.head)
	if len(s.taken) == 0 {
		return nil
	}
	return &unit{trail: t, have: s.want, want: s.want, named: s.taken[0].trail, entries: s.taken[0].alone[:]}
}

// copyOf returns the unit that would restrict the new permission of a split as another one restricts the old, or nil if none is needed.
func (p *Plan) copyOf(u *unit, s split) *unit {
	c := &unit{trail: &trail{Record: u.Record}, want: u.want, named: u.named, entries: u.entries, stays: true, reason: changedSince, later: s.revision}
	if u.Type != fsm.TypeRole {
		c.ID = s.id
	}
	t, _ := p.find(c.Record)
	if t == nil {
		t = c.trail
	}
	c.have = p.planned(t)
	isChangedSince := u.last != nil && u.last.Revision > s.revision // so its value now is not the one that was copied
	var isWider bool
	switch u.Type {
	case fsm.TypeGrant:
		isWider = (u.want.until < u.have.until || isChangedSince) && u.want.until < c.have.until
	case fsm.TypeResourceStop:
		isWider = (u.gives() || isChangedSince) && c.gives()
	case fsm.TypeRole:
		want := u.want.definition()
		want.permissions = idSet(strings.Join(want.permissions.without(idSet(s.id.String())), " "))
		c.have, c.want, isWider = u.want, defined(want), u.want.exists() && p.keepsCopy(u, s)
	case fsm.TypePermission:
		have, want := s.created, u.want.definition()
		if permission, exists := p.Project.Permission(s.id.String()); c.have.exists() {
			have = c.have.definition()
		} else if exists {
			have = definition{sensitive: permission.Sensitive, reserved: permission.Reserved, requirements: requirementSetOf(p.Project.Requirements(permission))}
		}
		missing := requirementSetOf(want.requirements.without(s.created.requirements)).without(have.requirements)
		isWider = len(missing) > 0 || want.reserved && !s.created.reserved && !have.reserved || want.sensitive && !s.created.sensitive && !have.sensitive
		c.have, c.want = defined(definition{}), defined(definition{requirements: requirementSetOf(missing)})
	}
	if !isWider {
		return nil
	}
	return c
}

// keepsCopy reports whether a role loses a permission that it was given before a split, and keeps the copy.
func (p *Plan) keepsCopy(u *unit, s split) bool {
	has := func(id fsm.ID) bool { return strings.Contains(string(u.want.definition().permissions), id.String()) }
	own, _ := p.Project.OwnOf(u.ID)
	isLost := func(added *fsm.Permission) bool { return slices.Contains(s.from, added.ID) && !has(added.ID) }
	return (has(s.id) || !p.exists(s.id) && slices.Contains(own, s.id)) && // the permissions of a value omit what is deleted
		slices.ContainsFunc(p.roles[u.ID], func(e roleEdit) bool {
			return e.isSelected && e.Revision < s.revision && slices.ContainsFunc(e.Added, isLost)
		})
}
