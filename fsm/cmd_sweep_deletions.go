package fsm

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm/history"
	"github.com/remit-io/remit/index"
)

// To release a deletion is to stop keeping it, so that a sweep removes its number. The number of a scoped role can only be on or below its
// scope. Any other can be anywhere, and takes a sweep of the whole project.

// grantsPerDeletion is how many grants IsWorthSweeping accepts to sweep for one deletion.
const grantsPerDeletion = 10_000

// IsWorthSweeping reports whether releasing all of a project's deletions early is a cheap way to make room. It is not if the project is
// large and they are few, or if it has tenants, who would all lose their undo.
func (s *State) IsWorthSweeping(scope Scope) bool {
	p := s.projectIn(scope)
	return !p.UsesScopes() && p.deletions.len()*grantsPerDeletion >= p.grants.Len()
}

// A scopeSweep removes the numbers of released roles from the roles and grants on and below their scope. It never changes: each command
// makes a new one.
type scopeSweep struct {
	Scope string   `msgpack:"scope"`
	Roles []number `msgpack:"roles"` // that other roles may still include
	// The last grant that is done.
	Principal string `msgpack:"principal"`
	URI       string `msgpack:"uri"`
}

// sweepScope advances a sweep, and returns the rest of the budget. If there is any, the sweep is done.
func (d *projectDraft) sweepScope(s *scopeSweep, budget int) int {
	isDeletedForGood := d.isDeletedForGood()
	for ; len(s.Roles) > 0 && budget > 0; budget-- {
		if role := d.including(s.Roles[0]); role != nil && isDeletedForGood(s.Roles[0]) {
			d.storeRole(role.swept(isDeletedForGood))
			budget -= len(role.own) + len(role.includes)
		} else {
			s.Roles = s.Roles[1:]
		}
	}
	if budget <= 0 {
		return budget
	}
	last := index.Grant{Principal: s.Principal, Pattern: s.URI}
	last, budget = d.removeDeleted(withinAfter(d.builder.Index(), s.Scope, last), last, budget)
	s.Principal, s.URI = last.Principal, last.Pattern
	return budget
}

// withinAfter yields the grants on a resource and below it by pattern, starting after a grant whose pattern is among theirs.
func withinAfter(x index.Index, uri string, after index.Grant) iter.Seq[index.Grant] {
	return func(yield func(index.Grant) bool) {
		on := func(pattern, after string) bool {
			for principal := range x.On(pattern, after) {
				value, _ := x.Get(principal, pattern)
				if !yield(index.Grant{Principal: principal, Pattern: pattern, Value: value}) {
					return false
				}
			}
			return true
		}
		if !on(after.Pattern, after.Principal) {
			return
		}
		for pattern := range x.Patterns(max(after.Pattern, uri+"/")) {
			if !index.Covers(uri, pattern) || !on(pattern, "") {
				return
			}
		}
	}
}

// removeDeleted removes what was deleted for good from grants, as far as the budget goes. It returns the last grant that is done, and the
// rest of the budget.
func (d *projectDraft) removeDeleted(grants iter.Seq[index.Grant], last index.Grant, budget int) (index.Grant, int) {
	var changes []share
	isDeletedForGood := d.isDeletedForGood()
	for g := range grants {
		all := numbersIn(g)
		last, budget = g, budget-1-len(all)
		if slices.ContainsFunc(all, isDeletedForGood) {
			changes = append(changes, share{g, slices.DeleteFunc(all, isDeletedForGood)})
		}
		if budget <= 0 {
			break
		}
	}
	for _, c := range changes {
		d.setItems(c.Principal, c.Pattern, c.numbers)
	}
	return last, budget
}

// A horizon says how far back the history reaches. A project keeps a deletion for as long as the history has it.
type horizon struct {
	Level uint32
	Epoch Epoch
	Start history.Position // the history has everything after it
}

func (s *State) horizon() horizon { return horizon{s.Level, s.Epoch, s.history.Start()} }

// sweep does one step of garbage collection in a project. With all, it also releases the deletions that the history still has.
func (h horizon) sweep(d *projectDraft, budget int, all bool) {
	h.releaseOtherEpoch(d)
	if all || h.isReleaseDue(d.Project) {
		if h.release(d, maxDeletions, all) == maxDeletions && h.Level >= levelOfScopes {
			return // one sweep is to serve the rest too
		}
	}
	h.sweepScopes(d, budget, all)
	if d.hasDeletedGroups() {
		d.sweepGroups(budget)
	}
	if !d.sweep.Active {
		return
	}
	if !d.sweep.Roles {
		budget = d.sweepRoles(budget)
	}
	if d.sweep.Roles && budget > 0 {
		d.sweepGrants(budget)
	}
}

// isSweepDue reports whether sweep has work to do.
func (h horizon) isSweepDue(p *Project) bool {
	return p.sweep.isRunning() || p.hasDeletedGroups() || h.hasDeletionsToRelease(p)
}

// hasDropped reports whether the history does not have a deletion of this epoch any more.
func (h horizon) hasDropped(d *deletion) bool {
	return h.Start.Epoch == h.Epoch && d.Revision <= h.Start.Revision // otherwise the history begins before this epoch
}

// isReleaseDue reports whether unscoped deletions that the history has dropped are to be released now. From levelOfScopes on, they wait
// until they are half of all. So a steady stream of deletions costs one sweep each time that the whole history is replaced.
func (h horizon) isReleaseDue(p *Project) bool {
	if p.deletions == nil {
		return false
	}
	place := 0
	if h.Level >= levelOfScopes && !p.sweep.isStarting() {
		place = (p.deletions.unscoped.Len() - 1) / 2
	}
	_, d, ok := p.deletions.unscoped.GetAt(place)
	return ok && h.hasDropped(d)
}

// hasDeletionsToRelease reports whether a Sweep command would release any.
func (h horizon) hasDeletionsToRelease(p *Project) bool {
	return p.deletions != nil && (p.deletions.epoch != h.Epoch || h.isReleaseDue(p) || h.nextScoped(p, false) != nil)
}

// releaseOtherEpoch releases the deletions of before a restore.
func (h horizon) releaseOtherEpoch(d *projectDraft) {
	if d.deletions != nil && d.deletions.epoch != h.Epoch {
		d.deletions = nil
		h.startSweep(d)
	}
}

// release releases the oldest unscoped deletions, at most so many, and returns how many. Unless all is set, it stops at the first that the
// history still has.
func (h horizon) release(d *projectDraft, most int, all bool) (count int) {
	for ; count < most && d.deletions != nil; count++ {
		_, oldest, ok := d.deletions.unscoped.Min()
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

func (h horizon) startSweep(d *projectDraft) {
	if h.Level < levelOfScopes || !d.sweep.isStarting() {
		d.sweep.start()
	}
}

// nextScoped returns the oldest deletion of a scoped role if the history has dropped it, or if all is set. Otherwise it returns nil.
func (h horizon) nextScoped(p *Project, all bool) *deletion {
	if p.deletions == nil {
		return nil
	}
	if _, oldest, ok := p.deletions.scoped.Min(); ok && (all || h.hasDropped(oldest)) {
		return oldest
	}
	return nil
}

// sweepScopes releases deleted scoped roles and sweeps their scopes, one scope after the other. So there is no backlog but the deletions.
func (h horizon) sweepScopes(d *projectDraft, budget int, all bool) {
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
func (h horizon) releaseScoped(d *projectDraft, most int, all bool) (s scopeSweep) {
	for len(s.Roles) < most {
		next := h.nextScoped(d.Project, all)
		if next == nil || s.Scope != "" && next.scope() != s.Scope {
			break
		}
		s.Scope, s.URI, s.Roles = next.scope(), next.scope(), append(s.Roles, next.Number)
		d.forgetDeletion(next)
	}
	return s
}

// keepDeletion keeps the number of a deleted permission or role, so that an undo can restore it.
func (h horizon) keepDeletion(d *projectDraft, one *deletion) {
	if h.Level < levelOfHistory {
		d.sweep.start()
		return
	}
	if h.releaseOtherEpoch(d); h.Level < levelOfScopes && d.deletions.len() == maxDeletions {
		if h.release(d, maxDeletions, false) == 0 {
			h.release(d, 1, true)
		}
	}
	d.editDeletions(h.Epoch).add(one)
}
