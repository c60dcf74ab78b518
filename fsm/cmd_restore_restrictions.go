package fsm

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/journal"
	"github.com/remit-io/remit/fsm/internal/project"
)

// A restore replaces all data, but keeps stops, deactivations and invalidations: whoever made them does not expect to repeat them.

// restore replaces the state by a backup, at a time in Unix milliseconds. trusted is the hash of the key of whoever restores it.
func (b *batch) restore(backup *State, epoch Epoch, time int64, trusted [32]byte) {
	before := b.finish(b.revision) // with the changes of this batch
	b.replace(backup, epoch)
	b.expireAllDue(time)
	if b.state.Level < base.LevelOfKeptRestrictions {
		b.keepStopsByID(before)
		return
	}
	for was, restored := range matchOrganisations(before, backup) {
		b.keepStops(was, restored)
		b.keepDeactivations(was, restored)
	}
	if !b.state.TracksRepairs() {
		return
	}
	b.keepKeyRestrictions(before)
	b.changes, b.hidden = nil, journal.Hidden{} // the history shows a restore as one change
	restored := b.finish(b.revision)
	b.restart(*restored)
	b.beginRepair(func(k *Key) bool { return k.Hash == trusted || before.vouchesFor(restored, k) })
}

// AfterRestore returns the state that a restore of a backup would lead to, at a time in Unix milliseconds.
func (s *State) AfterRestore(backup *State, time int64) *State {
	b := newBatch(s)
	b.byCluster, b.revision = true, s.Revision+1
	epoch := s.Epoch
	epoch[0]++ // any other one
	b.restore(backup, epoch, time, [32]byte{})
	return b.finish(b.revision)
}

// matchOrganisations yields the organisations of one state with their counterparts in another: the one with the same id or, as in the
// backup of another cluster, the only unmatched one with the same name.
func matchOrganisations(before, after *State) iter.Seq2[*Organisation, *Organisation] {
	return func(yield func(was, restored *Organisation) bool) {
		named := map[string][]*Organisation{}
		for o := range after.Organisations(ID{}) {
			if _, ok := before.Organisation(o.ID); !ok {
				named[o.Name] = append(named[o.Name], o)
			}
		}
		for was := range before.Organisations(ID{}) {
			restored, ok := after.Organisation(was.ID)
			if same := named[was.Name]; !ok && len(same) == 1 {
				restored, ok = same[0], true
			}
			if ok && !yield(was, restored) {
				return
			}
		}
	}
}

// restoredNames returns the names that a principal has in a restored organisation: its own and, for a provisioned user, earlier ones.
func restoredNames(was, restored *Organisation, principal string) []string {
	names := []string{principal}
	from, to := project.ProviderOf(was, principal), project.ProviderOf(restored, principal)
	if from == nil || to == nil {
		return names
	}
	if user, ok := from.PushedAs(principal); ok && from.Principal(user) == principal {
		for _, e := range project.MatchUser(to, user) {
			if names = append(names, to.Principal(e)); e.Becoming != nil { // some of its grants have moved there
				names = append(names, to.Principal(&Pushed{PushedFields: *e.Becoming}))
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// keepStops stops whoever was stopped in an organisation, in the restored project of the same name.
func (b *batch) keepStops(was, restored *Organisation) {
	for p := range was.Projects("") {
		same, ok := restored.Project(p.Name)
		if !ok {
			continue
		}
		for principal := range p.Stopped("") {
			for _, name := range restoredNames(was, restored, principal) {
				b.keepStop(Scope{Organisation: restored.ID, Project: same.ID}, name)
			}
		}
		if p.ResourceStopCount() > 0 {
			_, draft, _ := b.project(Scope{Organisation: restored.ID, Project: same.ID}) // which the backup has
			draft.MergeResourceStops(func(yield func(project.StoredStop) bool) {
				restoredStops(was, restored, p, same)(func(s project.StoredStop, _ []*Permission) bool { return yield(s) })
			})
		}
		if b.state.Level >= base.LevelOfClaims && project.ViewOf(p).StopCount()+p.ResourceStopCount() > 0 {
			_, draft, _ := b.project(Scope{Organisation: restored.ID, Project: same.ID})
			hasTenantPlacers := project.ViewOf(p).HasTenantPlacers() || draft.HasTenantPlacers()
			if b.stopsLeavers(p) || b.stopsLeavers(same) || hasTenantPlacers {
				draft.KeepPlacers(p, same, b.state.Level, func(principal string) []string { return restoredNames(was, restored, principal) })
			} else {
				draft.KeepClaims(p)
			}
		}
	}
}

// restoredStops is View.SameStops for each of the names that a principal has in a restored organisation.
func restoredStops(was, restored *Organisation, old, p *Project) iter.Seq2[project.StoredStop, []*Permission] {
	return func(yield func(project.StoredStop, []*Permission) bool) {
		for s, lost := range project.ViewOf(p).SameStops(old) {
			for _, s.Principal = range restoredNames(was, restored, s.Principal) {
				if !yield(s, lost) {
					return
				}
			}
		}
	}
}

// keepStopsByID is keepStops below LevelOfKeptRestrictions.
func (b *batch) keepStopsByID(before *State) {
	for o := range before.Organisations(ID{}) {
		for was := range o.Projects("") {
			for principal := range was.Stopped("") {
				b.keepStop(Scope{Organisation: o.ID, Project: was.ID}, principal)
			}
		}
	}
}

// keepStop stops a principal, unless it is the last key that runs the cluster or owns an organisation.
func (b *batch) keepStop(scope Scope, principal string) {
	o, p, err := b.project(scope)
	if err != nil || p.IsStopped(principal) {
		return
	}
	if id, isKey := project.KeyOfPrincipal(principal); isKey {
		if key, ok := b.validKey(id); ok && key.ProjectID == p.ID && key.Organisation == o.ID && b.requireOtherKey(o, key) != nil {
			return
		}
	}
	b.countingOwner(o, p, principal, ManagementURI(o.ID), func() { p.SetStopped(principal, true) })
}

// keepDeactivations deactivates the users who were deactivated in an organisation. Their provider will not send that again.
func (b *batch) keepDeactivations(was, restored *Organisation) {
	for _, from := range project.ProvidersOf(was) {
		o, _ := b.organisationDraft(restored.ID) // which the backup has
		to := project.ProvidersOf(&o.Organisation).Named(from.Name)
		if next := project.WithDeactivationsOf(to, from); next != to {
			o.ReplaceProvider(to, next)
		}
	}
}
