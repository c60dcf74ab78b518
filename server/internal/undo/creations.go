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
	seen     map[item]bool // of the uses
	// granted has the later grants of a restored role or permission, as opposed to those that came back with it. It is nil for a new one.
	granted map[item]bool
	revoked map[item]value // the restored grants that were revoked or shortened since, as they were
	kept    bool           // because it is in use
}

// A use is a later grant of a created role or permission. The zero item stands for a role that has it.
type use struct {
	item
	revision uint64
	exists   bool // now; if not, the undo may give it back
}

func trackCreations(steps []Step, later *timeline) creations {
	all := creations{}
	for i, s := range steps {
		if c := s.Change; c.Action == historyv1.Action_CREATED && (c.Type == historyv1.RecordType_ROLE || c.Type == historyv1.RecordType_PERMISSION) {
			all[idOf(c.Id)] = &creation{step: i, revision: s.Revision, seen: map[item]bool{}}
			if e := later.at(s.Revision); e != nil && len(e.undoes) > 0 {
				all[idOf(c.Id)].granted, all[idOf(c.Id)].revoked = map[item]bool{}, map[item]value{}
			}
		}
	}
	return all
}

// findUses notes the uses in a later entry. The undo changes no more items than it tracks, so one use more is a conflict for sure.
func (all creations) findUses(r *Request, e *fsm.Entry, items *trackers) {
	if len(all) == 0 {
		return
	}
	add := func(id fsm.ID, it item, exists func() bool) {
		c := all[id]
		if c == nil || c.revision >= e.Revision || len(c.uses) > items.count || !r.Budget.Spend(headerSteps) || c.seen[it] {
			return
		}
		if now := exists(); now || len(items.byItem[it]) > 0 {
			c.uses, c.seen[it] = append(c.uses, use{it, e.Revision, now}), true
		}
	}
	for i := range e.Changes {
		c := &e.Changes[i]
		if c.Project != r.Project.ID {
			continue
		}
		if c.Type == fsm.TypeGrant {
			for it := range itemsOf(c) {
				if isUse := all[it.granted].noteGrant(it, e, i); c.Action != fsm.Revoked && (isUse || len(items.byItem[it]) > 0) {
					add(it.granted, it, func() bool { return r.stored(it).exists })
				}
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

// noteGrant reports whether a later grant is a use. Moving, renaming or shortening a grant that was restored with its role is not,
// and neither is undoing its revocation.
func (c *creation) noteGrant(it item, e *fsm.Entry, i int) bool {
	if c == nil || c.granted == nil {
		return true
	}
	before, after := transition(&e.Changes[i])
	if before.outlasts(after) && e.Revision > c.revision && !c.revoked[it].exists {
		c.revoked[it] = before
	}
	if before.outlasts(after) || len(e.Undoes) > 0 && !after.outlasts(c.revoked[it]) {
		return c.granted[it]
	}
	source, cause := it, e.CauseOf(i)
	switch {
	case cause == nil || cause.From == "":
	case cause.Kind == fsm.PrincipalRenamed:
		source.principal = cause.From
	case cause.Kind == fsm.ResourceMoved:
		source.on = cause.From + strings.TrimPrefix(it.on, cause.To)
	}
	if source == it || c.granted[source] {
		c.granted[it] = true
	}
	return c.granted[it]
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
func (all creations) resolve(r *Request, steps []Step, after map[item]bool, results []result) {
	var keep func(id fsm.ID, later uint64)
	keep = func(id fsm.ID, later uint64) {
		c := all[id]
		if c == nil || c.kept {
			return
		}
		c.kept = true
		change := steps[c.step].Change
		results[c.step] = result{conflicts: []*changesv1.Conflict{conflict(c.revision, InUse, later,
			"%s %q has been in use since revision %d: delete it explicitly to remove that access too",
			strings.ToLower(change.Type.String()), change.Record.GetName(), later)}}
		for _, part := range r.partsOf(id) {
			keep(part, later)
		}
	}
	remains := func(u use) bool {
		exists, isChanged := after[u.item]
		return exists || !isChanged && u.exists
	}
	for _, step := range steps {
		id := idOf(step.Change.Id)
		if c := all[id]; c != nil {
			if i := slices.IndexFunc(c.uses, remains); i >= 0 {
				keep(id, c.uses[i].revision)
			}
		}
	}
}
