package project

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/history"
	"github.com/remit-io/remit/index"
)

// A sweep removes the numbers of deleted permissions and roles from roles, grants and links. It works
// in steps of limited size, one command each, so that a large deletion does not delay other writes.
// Reads ignore deleted numbers and need not wait for it.
type sweep struct {
	Active bool   `msgpack:"active"`
	Again  bool   `msgpack:"again"`           // start again at the end, for what was deleted meanwhile
	Roles  bool   `msgpack:"roles"`           // all roles are done
	Stops  bool   `msgpack:"stops,omitempty"` // the stops on resources come first, and are not done. From LevelOfSplits on
	Role   number `msgpack:"role"`            // the next one, if not
	Links  bool   `msgpack:"links,omitempty"` // the grants are done too, and the links are not. From LevelOfLimitedLinks on
	// The last stop or grant that is done, or the child and the parent of the last links.
	Principal string `msgpack:"principal"`
	URI       string `msgpack:"uri"`
	// Scoped runs beside the sweep of the whole project. From level 18 on.
	Scoped *scopeSweep `msgpack:"scoped,omitempty"`
}

func (s *sweep) isRunning() bool { return s.Active || s.Scoped != nil }

// isStarting reports whether the sweep of the whole project is active, but has not looked at anything yet.
func (s *sweep) isStarting() bool { return s.Active && !s.Roles && s.Role == 0 }

// To release a deletion is to stop keeping it, so that a sweep removes its number. The number of a scoped role can only be on or below its
// scope. Any other can be anywhere, and takes a sweep of the whole project.

// A scopeSweep removes the numbers of released roles from the roles and grants on and below their scope. It never changes: each command
// makes a new one.
type scopeSweep struct {
	Scope string   `msgpack:"scope"`
	Roles []number `msgpack:"roles"`           // that other roles may still include
	Links bool     `msgpack:"links,omitempty"` // as in sweep
	// The last grant that is done, or the child and the parent of the last links.
	Principal string `msgpack:"principal"`
	URI       string `msgpack:"uri"`
}

// A Horizon says how far back the history reaches. A project keeps a deletion for as long as the history has it.
type Horizon struct {
	Level uint32
	Epoch base.Epoch
	Start history.Position // the history has everything after it
}

// Sweep does one step of garbage collection in a project. With all, it also releases the deletions that the history still has.
func (h Horizon) Sweep(d *Draft, budget int, all bool) {
	h.releaseOtherEpoch(d)
	if all || h.isReleaseDue(d.Project) {
		if h.release(d, base.MaxDeletions, all) == base.MaxDeletions && h.Level >= base.LevelOfScopes {
			return // one sweep will cover the rest too
		}
	}
	h.sweepScopes(d, budget, all)
	if d.hasDeletedGroups() {
		d.sweepGroups(budget)
	}
	if !d.sweep.Active {
		return
	}
	if d.sweep.Stops {
		d.sweepStops(budget)
		return
	}
	if !d.sweep.Roles {
		budget = d.sweepRoles(budget)
	}
	if d.sweep.Roles && !d.sweep.Links && budget > 0 {
		budget = d.sweepGrants(budget)
	}
	if d.sweep.Links && budget > 0 {
		d.sweep.Principal, d.sweep.URI, budget = d.sweepLinks("/", d.sweep.Principal, d.sweep.URI, budget)
		if budget > 0 {
			d.sweep = sweep{Active: d.sweep.Again, Scoped: d.sweep.Scoped}
		}
	}
}

// IsSweepDue reports whether Sweep has work to do.
func (h Horizon) IsSweepDue(p *Project) bool {
	hasDeletionsToRelease := p.deletions != nil && (p.deletions.epoch != h.Epoch || h.isReleaseDue(p) || h.nextScoped(p, false) != nil)
	return p.sweep.isRunning() || p.hasDeletedGroups() || hasDeletionsToRelease
}

// NeedsSweep reports whether a project needs Sweep commands now or later.
func NeedsSweep(o *Organisation, p *Project) bool {
	return p.sweep.isRunning() || p.deletions != nil || p.hasDeletedGroups() || p.IsBuiltIn() && len(o.deletedProjects) > 0
}

// hasDropped reports whether the history has dropped a deletion of this epoch.
func (h Horizon) hasDropped(d *Deletion) bool {
	return h.Start.Epoch == h.Epoch && d.Revision <= h.Start.Revision // otherwise the history begins before this epoch
}

// isReleaseDue reports whether unscoped deletions that the history has dropped are to be released now. From LevelOfScopes on, they wait
// until they are half of all. So a steady stream of deletions costs one sweep each time that the whole history is replaced.
func (h Horizon) isReleaseDue(p *Project) bool {
	if p.deletions == nil {
		return false
	}
	place := 0
	if h.Level >= base.LevelOfScopes && !p.sweep.isStarting() {
		place = (p.deletions.unscoped.Len() - 1) / 2
	}
	d, ok := p.deletions.unscoped.At(place)
	return ok && h.hasDropped(d)
}

// releaseOtherEpoch releases the deletions from before a restore.
func (h Horizon) releaseOtherEpoch(d *Draft) {
	if d.deletions != nil && d.deletions.epoch != h.Epoch {
		d.deletions = nil
		h.startSweep(d)
	}
}

// release releases the oldest unscoped deletions, at most so many, and returns how many. Unless all is set, it stops at the first that the
// history still has.
func (h Horizon) release(d *Draft, most int, all bool) (count int) {
	for ; count < most && d.deletions != nil; count++ {
		oldest, ok := d.deletions.unscoped.At(0)
		if !ok || !all && !h.hasDropped(oldest) {
			break
		}
		d.forgetDeletion(oldest)
	}
	if count > 0 {
		h.startSweep(d)
	}
	return count
}

// startSweep starts a sweep of the whole project, or makes the running one start again at its end.
func (h Horizon) startSweep(d *Draft) {
	if !d.sweep.Active {
		d.sweep.Active = true
	} else if h.Level < base.LevelOfScopes || !d.sweep.isStarting() {
		d.sweep.Again = true
	}
}

// nextScoped returns the oldest deletion of a scoped role if the history has dropped it, or if all is set. Otherwise it returns nil.
func (h Horizon) nextScoped(p *Project, all bool) *Deletion {
	if p.deletions == nil {
		return nil
	}
	if oldest, ok := p.deletions.scoped.At(0); ok && (all || h.hasDropped(oldest)) {
		return oldest
	}
	return nil
}

// sweepScopes releases deleted scoped roles and sweeps their scopes, one scope after the other. So there is no backlog but the deletions.
func (h Horizon) sweepScopes(d *Draft, budget int, all bool) {
	for budget > 0 {
		var s scopeSweep
		if d.sweep.Scoped != nil {
			s = *d.sweep.Scoped
		} else if s = h.releaseScoped(d, budget, all); len(s.Roles) == 0 {
			return
		}
		if budget = d.sweepScope(&s, budget); budget > 0 {
			d.sweep.Scoped = nil
		} else {
			d.sweep.Scoped = &s
		}
	}
}

// releaseScoped releases the oldest deleted roles as long as they have the same scope, at most so many, and returns their sweep.
func (h Horizon) releaseScoped(d *Draft, most int, all bool) (s scopeSweep) {
	for len(s.Roles) < most {
		next := h.nextScoped(d.Project, all)
		if next == nil || s.Scope != "" && next.Scope() != s.Scope {
			break
		}
		s.Scope, s.URI, s.Roles = next.Scope(), next.Scope(), append(s.Roles, next.Number)
		d.forgetDeletion(next)
	}
	return s
}

// KeepDeletion keeps the number of a deleted permission or role, so that an undo can restore it.
func (h Horizon) KeepDeletion(d *Draft, one *Deletion) {
	if h.Level < base.LevelOfHistory {
		h.startSweep(d)
		return
	}
	if h.releaseOtherEpoch(d); h.Level < base.LevelOfScopes && d.deletions.Len() == base.MaxDeletions {
		if h.release(d, base.MaxDeletions, false) == 0 {
			h.release(d, 1, true)
		}
	}
	d.editDeletions(h.Epoch).add(one)
}

// Discard has a sweep remove a number that is neither in the catalogue nor kept. Stops on resources may have it.
func (h Horizon) Discard(d *Draft, n number) {
	if d.stopsNaming(n) > 0 {
		d.sweep = sweep{Active: true, Stops: true, Scoped: d.sweep.Scoped} // from the start, so it covers what a running one had left
	} else {
		h.startSweep(d)
	}
}

func (d *Draft) sweepStops(budget int) {
	var found []StoredStop
	for g := range d.ResourceStopIndex().Grants(index.Grant{Principal: d.sweep.Principal, Pattern: d.sweep.URI}) {
		stop := storedStop(g)
		if d.AsStored(stop.Stop) != stop.Stop {
			found = append(found, stop)
		}
		if d.sweep.Principal, d.sweep.URI, budget = g.Principal, g.Pattern, budget-1-stop.Permissions.Len(); budget <= 0 {
			break
		}
	}
	if d.updateStops(found); budget > 0 {
		d.sweep.Stops, d.sweep.Principal, d.sweep.URI = false, "", ""
	}
}

// sweepRoles sweeps the next roles, and returns the rest of the budget.
func (d *Draft) sweepRoles(budget int) int {
	var found []*Role
	d.roles.numbers.Ascend(d.sweep.Role, func(n number, r *Role) bool {
		found = append(found, r)
		budget -= 1 + len(r.own)
		return budget > 0
	})
	isDeletedForGood := d.IsDeletedForGood()
	for _, role := range found {
		d.sweep.Role = role.number + 1
		if swept := role.swept(isDeletedForGood); swept != role {
			d.StoreRole(swept)
		}
	}
	d.sweep.Roles = budget > 0
	return budget
}

// sweepGrants sweeps the next grants, and returns the rest of the budget. If there is any, the links are next.
func (d *Draft) sweepGrants(budget int) int {
	x, last := d.Builder.Index(), index.Grant{Principal: d.sweep.Principal, Pattern: d.sweep.URI}
	last, budget = d.removeDeleted(x.Grants(last), last, budget)
	d.sweep.Principal, d.sweep.URI = last.Principal, last.Pattern
	if budget > 0 {
		d.sweep.Links, d.sweep.Principal, d.sweep.URI = true, "", ""
	}
	return budget
}

// sweepLinks removes the links on and below a resource whose role was deleted for good, starting after those between two resources. It
// returns the last such pair that is done, and the rest of the budget. If there is any, all are done.
func (d *Draft) sweepLinks(uri, child, parent string, budget int) (lastChild, lastParent string, left int) {
	var found []Link
	isDeletedForGood := d.IsDeletedForGood()
	after := Link{Child: child, Parent: parent}
	for link := range d.links.LimitedFrom(uri, after) {
		if link.Child == after.Child && link.Parent == after.Parent {
			continue
		}
		if budget <= 0 && (link.Child != child || link.Parent != parent) {
			break
		}
		child, parent = link.Child, link.Parent
		budget--
		if role, ok := link.Limits.Role(); ok && isDeletedForGood(role) {
			found = append(found, link)
		}
	}
	if len(found) > 0 {
		d.RemoveLinks(found)
	}
	return child, parent, budget
}

// sweepScope advances a sweep, and returns the rest of the budget. If there is any, the sweep is done.
func (d *Draft) sweepScope(s *scopeSweep, budget int) int {
	isDeletedForGood := d.IsDeletedForGood()
	for ; len(s.Roles) > 0 && budget > 0; budget-- {
		if role := d.Including(s.Roles[0]); role != nil && isDeletedForGood(s.Roles[0]) {
			d.StoreRole(role.swept(isDeletedForGood))
			budget -= len(role.own) + len(role.includes)
		} else {
			s.Roles = s.Roles[1:]
		}
	}
	if budget <= 0 {
		return budget
	}
	if !s.Links {
		last := index.Grant{Principal: s.Principal, Pattern: s.URI}
		last, budget = d.removeDeleted(withinAfter(d.Builder.Index(), s.Scope, last), last, budget)
		s.Principal, s.URI = last.Principal, last.Pattern
		if budget <= 0 {
			return budget
		}
		s.Links, s.Principal, s.URI = true, "", ""
	}
	s.Principal, s.URI, budget = d.sweepLinks(s.Scope, s.Principal, s.URI, budget)
	return budget
}

// removeDeleted removes what was deleted for good from grants, as far as the budget goes. It returns the last grant that is done, and the
// rest of the budget.
func (d *Draft) removeDeleted(grants iter.Seq[index.Grant], last index.Grant, budget int) (index.Grant, int) {
	var changes []Share
	isDeletedForGood := d.IsDeletedForGood()
	for g := range grants {
		all := NumbersIn(g)
		last, budget = g, budget-1-len(all)
		if slices.ContainsFunc(all, isDeletedForGood) {
			changes = append(changes, Share{g, slices.DeleteFunc(all, isDeletedForGood)})
		}
		if budget <= 0 {
			break
		}
	}
	for _, c := range changes {
		d.SetItems(c.Principal, c.Pattern, c.Numbers)
	}
	return last, budget
}
