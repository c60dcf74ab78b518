package undo

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// creations are the roles and permissions that the steps created, by id. To undo that deletes them, with all grants that others made since.
type creations map[fsm.ID]*creation

type creation struct {
	step     int
	revision uint64
	uses     []use
	kept     bool // because it is in use
}

// A use is a later grant of a created role or permission that still exists. The zero item stands for a role that has it.
type use struct {
	item
	revision uint64
}

func trackCreations(steps []Step) creations {
	all := creations{}
	for i, s := range steps {
		if c := s.Change; c.Action == historyv1.Action_CREATED && (c.Type == historyv1.RecordType_ROLE || c.Type == historyv1.RecordType_PERMISSION) {
			all[idOf(c.Id)] = &creation{step: i, revision: s.Revision}
		}
	}
	return all
}

// findUses notes the uses in a later entry. The undo takes at most so many grants away itself: one use more is a conflict for sure.
func (all creations) findUses(r *Request, e *fsm.Entry, mostTaken int) {
	if len(all) == 0 {
		return
	}
	add := func(id fsm.ID, it item, exists func() bool) {
		if c := all[id]; c != nil && c.revision < e.Revision && len(c.uses) <= mostTaken && r.Budget.Spend(headerSteps) && exists() {
			c.uses = append(c.uses, use{it, e.Revision})
		}
	}
	for c := range r.changesOf(e.Changes) {
		if c.Type == fsm.TypeGrant && c.Action == fsm.Granted {
			for it := range itemsOf(c) {
				add(it.granted, it, func() bool { return r.isGranted(it) })
			}
		}
		for _, p := range c.Added {
			add(p.ID, item{}, func() bool { return slices.Contains(r.partsOf(c.ID), p.ID) })
		}
		for _, role := range c.Included {
			add(role.ID, item{}, func() bool { return slices.Contains(r.partsOf(c.ID), role.ID) })
		}
	}
}

func (r *Request) isGranted(it item) bool {
	g := r.Project.WithBudget(r.Budget).Grant(it.principal, it.on)
	return slices.ContainsFunc(g.Permissions, func(p *fsm.Permission) bool { return p.ID == it.granted }) ||
		slices.ContainsFunc(g.Roles, func(role *fsm.Role) bool { return role.ID == it.granted })
}

// partsOf returns the permissions and roles that a role has itself, if it exists.
func (r *Request) partsOf(role fsm.ID) []fsm.ID {
	if _, exists := r.Project.Role(role.String()); !exists {
		return nil
	}
	permissions, roles := r.Project.OwnOf(role)
	r.Budget.Spend(len(permissions) + len(roles))
	return append(permissions, roles...)
}

// resolve turns the creation of what is in use into a conflict, and that of the parts of such a role.
func (all creations) resolve(r *Request, steps []Step, taken map[item]bool, results []result) {
	var keep func(id fsm.ID, later uint64)
	keep = func(id fsm.ID, later uint64) {
		c := all[id]
		if c == nil || c.kept {
			return
		}
		c.kept = true
		change := steps[c.step].Change
		results[c.step] = result{conflicts: []*changesv1.Conflict{conflict(c.revision, InUse, later,
			"%s %q is in use since revision %d: delete it explicitly if that access is to go, too",
			strings.ToLower(change.Type.String()), change.Record.GetName(), later)}}
		for _, part := range r.partsOf(id) {
			keep(part, later)
		}
	}
	for _, step := range steps {
		id := idOf(step.Change.Id)
		if c := all[id]; c != nil {
			if i := slices.IndexFunc(c.uses, func(u use) bool { return !taken[u.item] }); i >= 0 {
				keep(id, c.uses[i].revision)
			}
		}
	}
}
