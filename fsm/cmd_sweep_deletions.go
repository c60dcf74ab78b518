package fsm

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/index"
)

// To release a deletion is to stop keeping it, so that a sweep removes its number. The number of a scoped role can only be on or below its
// scope. Any other can be anywhere, and takes a sweep of the whole project.

// hasDropped reports whether the history does not have a deletion of this epoch any more.
func (s *State) hasDropped(d *deletion) bool {
	start := s.history.Start()
	return start.Epoch == s.Epoch && d.Revision <= start.Revision // otherwise the history begins before this epoch
}

// isReleaseDue reports whether unscoped deletions that the history has dropped are to be released now. From levelOfScopes on, they wait
// until they are half of all. So a steady stream of deletions costs one sweep each time that the whole history is replaced.
func (s *State) isReleaseDue(p *Project) bool {
	if p.deletions == nil {
		return false
	}
	place := 0
	if s.Level >= levelOfScopes && !p.sweep.isStarting() {
		place = (p.deletions.unscoped.Len() - 1) / 2
	}
	_, d, ok := p.deletions.unscoped.GetAt(place)
	return ok && s.hasDropped(d)
}

// hasDeletionsToRelease reports whether a Sweep command would release any.
func (s *State) hasDeletionsToRelease(p *Project) bool {
	return p.deletions != nil && (p.deletions.epoch != s.Epoch || s.isReleaseDue(p) || s.nextScoped(p, false) != nil)
}

// grantsPerDeletion is how many grants IsWorthSweeping accepts to sweep for one deletion.
const grantsPerDeletion = 10_000

// IsWorthSweeping reports whether releasing all of a project's deletions early is a cheap way to make room. It is not if the project is
// large and they are few, or if it has tenants, who would all lose their undo.
func (s *State) IsWorthSweeping(scope Scope) bool {
	p := s.projectIn(scope)
	return !p.UsesScopes() && p.deletions.len()*grantsPerDeletion >= p.grants.Len()
}

// releaseOtherEpoch releases the deletions of before a restore.
func (b *batch) releaseOtherEpoch(d *projectDraft) {
	if d.deletions != nil && d.deletions.epoch != b.state.Epoch {
		d.deletions = nil
		b.startSweep(d)
	}
}

// release releases the oldest unscoped deletions, at most so many, and returns how many. Unless all is set, it stops at the first that the
// history still has.
func (b *batch) release(d *projectDraft, most int, all bool) (count int) {
	for ; count < most && d.deletions != nil; count++ {
		_, oldest, ok := d.deletions.unscoped.Min()
		if !ok || !all && !b.state.hasDropped(oldest) {
			break
		}
		d.forgetDeletion(oldest)
	}
	if count > 0 {
		b.startSweep(d)
	}
	return count
}

func (b *batch) startSweep(d *projectDraft) {
	if b.state.Level < levelOfScopes || !d.sweep.isStarting() {
		d.sweep.start()
	}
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

// nextScoped returns the oldest deletion of a scoped role if the history has dropped it, or if all is set. Otherwise it returns nil.
func (s *State) nextScoped(p *Project, all bool) *deletion {
	if p.deletions == nil {
		return nil
	}
	if _, oldest, ok := p.deletions.scoped.Min(); ok && (all || s.hasDropped(oldest)) {
		return oldest
	}
	return nil
}

// sweepScopes releases deleted scoped roles and sweeps their scopes, one scope after the other. So there is no backlog but the deletions.
func (b *batch) sweepScopes(d *projectDraft, budget int, all bool) {
	for budget > 0 {
		var s scopeSweep
		if d.sweep.Scoped != nil {
			s = *d.sweep.Scoped
		} else if s = b.releaseScoped(d, budget, all); len(s.Roles) == 0 {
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
func (b *batch) releaseScoped(d *projectDraft, most int, all bool) (s scopeSweep) {
	for len(s.Roles) < most {
		next := b.state.nextScoped(&d.Project, all)
		if next == nil || s.Scope != "" && next.scope() != s.Scope {
			break
		}
		s.Scope, s.URI, s.Roles = next.scope(), next.scope(), append(s.Roles, next.Number)
		d.forgetDeletion(next)
	}
	return s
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
