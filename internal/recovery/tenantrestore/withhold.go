package tenantrestore

import (
	"maps"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/planner"
)

// withhold applies the rule of a restore: it gives back what went with a removed or moved resource, to those who are still there and have
// lost nothing else. All other access that has ended since stays ended, unless --readmit or --reopen asks for it.
func (b *builder) withhold(trail *stopTrail) {
	b.findPresent()
	then := b.sourceAccess()
	lost := b.readLosses()
	if !b.Reopen {
		b.keepClosed(trail)
		b.keepNarrowed(lost)
		b.keepRemoved(lost)
	}
	b.admit(lost, b.replacements())
	b.keepSubstitutes(then)
}

// sourceAccess returns that of the desired state before anything is withheld.
func (b *builder) sourceAccess() *access {
	state := planner.State{Records: maps.Clone(b.desired.Records)}
	maps.DeleteFunc(state.Records, func(r planner.Record, _ planner.Value) bool { return r.Kind == planner.Closed })
	for r := range b.from.Records {
		if r.Kind == planner.Closed { // the source's own, which include a mapping's
			state.Put(r, nil)
		}
	}
	return newAccess(state, b.currentRole)
}

// desiredAccess returns that of the desired state as it is so far.
func (b *builder) desiredAccess() *access {
	state := planner.State{Records: maps.Clone(b.desired.Records)}
	b.addClosedByMapping(state)
	return newAccess(state, b.currentRole)
}

func (b *builder) addClosedByMapping(state planner.State) {
	for r := range b.hidden {
		if r.Kind == planner.Closed {
			state.Put(r, nil)
		}
	}
}

// replacements returns the access that principals have now through their own grants, and through the groups that they have joined since.
//
// It leaves out what a mistake can have given to many at once: links, public grants, the grants of their earlier groups, wider roles and
// opened resources. Otherwise, to revert that mistake would give a demoted member her old role.
func (b *builder) replacements() *access {
	state := planner.NewState()
	for r, v := range b.now.Records {
		isOwnGrant := r.Kind == planner.Grant && r.Principal != fsm.Everyone
		if isOwnGrant || r.Kind == planner.Membership && !b.desired.Has(r) {
			state.Add(r, v)
		}
	}
	for r, v := range b.desired.Records {
		if r.Kind == planner.Closed {
			state.Add(r, v)
		}
	}
	b.addClosedByMapping(state)
	return newAccess(state, b.finalRole)
}
