package fsm

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// Going back in time brings back revoked access. From level 34, the state records what is still to be repaired:
//
//   - Each Ancestor lists the organisations whose lost removals have not been repeated. A backup has these lists, so a cluster that is lost
//     during a repair still needs it afterwards. While any list has an entry, the cluster is on hold.
//   - A key is Unverified if it may have been invalidated in the lost changes. It is so only while its organisation is listed.
//   - Each mapping is stale until its relay has repaired it. No release waits for that.

// These are the names of changes of the cluster in the history.
const (
	ReleasedUnrepaired = "unrepaired" // a release that has waived the repair
	RemovalsRepeated   = "repaired"   // the change has the ID of the organisation
)

// ConfirmRepair records that an organisation's lost removals have been repeated. From level 34 on.
type ConfirmRepair struct {
	Organisation ID `msgpack:"organisation"`
	// Epoch is the one in which they were repeated, and LostEpoch that of the Ancestor.
	Epoch     Epoch `msgpack:"epoch"`
	LostEpoch Epoch `msgpack:"lost_epoch"`
}

func (c *ConfirmRepair) within() Scope { return Scope{Organisation: c.Organisation} }

// TracksRepairs reports whether the cluster's level is high enough for that.
func (s *State) TracksRepairs() bool { return s.Level >= base.LevelOfRepairs }

// NeedsRepair reports whether an organisation has lost removals that have not been repeated.
func (s *State) NeedsRepair(organisation ID) bool {
	return slices.ContainsFunc(s.ancestors, func(a Ancestor) bool { return a.NeedsRepair(organisation) })
}

// Unrepaired returns the organisations that need a repair, in order of ID.
func (s *State) Unrepaired() []*Organisation {
	if !slices.ContainsFunc(s.ancestors, func(a Ancestor) bool { return len(a.Unrepaired) > 0 }) {
		return nil
	}
	return slices.Collect(base.Where(s.Organisations(ID{}), func(o *Organisation) bool { return s.NeedsRepair(o.ID) }))
}

// AfterRecovery returns the state with which a survivor continues in a new epoch. A recovery has no log to write to. The time is in Unix
// milliseconds.
func (s *State) AfterRecovery(epoch Epoch, time int64, hold bool) (*State, error) {
	state, err := s.WithMinLevel().InEpoch(epoch)
	if err != nil {
		return nil, err
	}
	if hold {
		state.beginHold(time)
	}
	if !state.TracksRepairs() {
		return state, nil
	}
	b := newBatch(state)
	b.byCluster, b.revision = true, state.Revision
	// The recovery creates no key, so its operator has only these.
	b.beginRepair(func(k *Key) bool { return state.IsOperator(k.ID) && !k.Unverified })
	return b.finish(state.Revision), nil
}

// beginRepair follows a step back in time. If the cluster is not on hold, its operator has accepted the access that returns.
func (b *batch) beginRepair(isVerified func(*Key) bool) {
	state := b.finish(b.revision)
	b.restart(*state)
	for scope, m := range state.Mappings() {
		b.setLag(scope, m, m.Lag.Restored(max(b.revision, 1)))
	}
	if !state.IsHeld() {
		b.waiveRepair()
		return
	}
	var all []ID
	for o := range state.Organisations(ID{}) {
		all = append(all, o.ID)
	}
	b.state.ancestors = slices.Clone(state.ancestors)
	b.state.ancestors[0].Unrepaired = all
	for k := range state.keys.hashes.From("") {
		b.setUnverified(k, !isVerified(k))
	}
}

func (b *batch) waiveRepair() {
	b.state.ancestors = slices.Clone(b.state.ancestors)
	for i := range b.state.ancestors {
		b.state.ancestors[i].Unrepaired = nil
	}
	for _, k := range slices.Collect(b.state.keys.hashes.From("")) {
		b.setUnverified(k, false)
	}
}

func (b *batch) setUnverified(k *Key, isUnverified bool) {
	if k.Unverified == isUnverified {
		return
	}
	o, p, err := b.project(Scope{Organisation: k.Organisation, Project: k.ProjectID})
	if err != nil { // its project is deleted
		return
	}
	next := *k
	next.Unverified = isUnverified
	b.replaceKey(o, p, k, &next)
}

func (c *ConfirmRepair) apply(b *batch) Result {
	err := base.FirstOf(b.requireLevel(base.LevelOfRepairs), b.requireAll(ManagementURI(c.Organisation), project.Ownership))
	if err != nil {
		return failed(err)
	}
	if c.Epoch != b.state.Epoch {
		return failed(base.RestoredAgain.With())
	}
	i := slices.IndexFunc(b.state.ancestors, func(a Ancestor) bool { return a.Epoch == c.LostEpoch && a.NeedsRepair(c.Organisation) })
	if i < 0 {
		return Result{}
	}
	b.state.ancestors = slices.Clone(b.state.ancestors)
	lost := &b.state.ancestors[i]
	lost.Unrepaired = slices.DeleteFunc(slices.Clone(lost.Unrepaired), func(id ID) bool { return id == c.Organisation })
	if !b.state.NeedsRepair(c.Organisation) {
		b.verifyKeysOf(c.Organisation)
	}
	b.changed(Change{Action: Updated, Type: TypeCluster, ID: c.Organisation, Content: Content{Name: RemovalsRepeated}})
	return Result{}
}

func (b *batch) verifyKeysOf(organisation ID) {
	state := b.finish(b.state.Revision) // with the keys as this batch has left them
	b.restart(*state)
	o, exists := state.Organisation(organisation)
	if !exists {
		return
	}
	for p := range o.Projects("") {
		for k := range p.Keys("") {
			b.setUnverified(k, false)
		}
	}
}

// requireRepaired fails if an organisation needs a repair, and names the first.
func (b *batch) requireRepaired() *Error {
	for _, lost := range b.state.ancestors {
		var left []*Organisation
		for _, id := range lost.Unrepaired {
			if o, exists := b.organisation(id); exists {
				left = append(left, o)
			}
		}
		if len(left) > 0 {
			return base.RepairPending.With(lost.Revision, lost.Epoch, left[0].Name, len(left))
		}
	}
	return nil
}
