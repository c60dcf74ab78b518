package revocations

import (
	"slices"

	"github.com/remit-io/remit/fsm"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/server/events"
)

// maskedRecords are the revocations of excepted entries, by the hash of each record. A later revocation of the same record found nothing, so
// it has no event. Below level 33, the stored history has only that hash.
type maskedRecords map[uint64]*fsm.Change

func (m maskedRecords) add(e *fsm.Entry) {
	for _, c := range e.Changes {
		if c.Action != fsm.Revoked && c.Action != fsm.Unlinked {
			continue
		}
		for r := range c.Records() {
			one := c
			if c.Type != fsm.TypeLink { // whose role and permission are the limits of one record
				one.Grant.Roles = slices.DeleteFunc(slices.Clone(c.Grant.Roles), func(x *fsm.Role) bool { return x.ID != r.ID })
				isOther := func(x *fsm.Permission) bool { return x.ID != r.ID }
				one.Grant.Permissions = slices.DeleteFunc(slices.Clone(c.Grant.Permissions), isOther)
			}
			m[r.Hash(c.Project)] = &one
		}
	}
}

// removedAgain returns the revocations that a later entry would have made.
func (m maskedRecords) removedAgain(e *fsm.Entry) (all []*historyv1.Change) {
	for i := 0; i < len(e.Changes) && len(m) > 0; i++ { // once a record is back, a no-op can be a repeated grant
		for r := range e.Changes[i].Records() {
			delete(m, r.Hash(e.Changes[i].Project))
		}
	}
	for hash := range e.NoOps() {
		if c := m[hash]; c != nil {
			all = append(all, events.ChangeMessage(c, nil))
		}
	}
	return append(all, m.unlinkedAgain(e)...)
}

// unlinkedAgain returns the links with limits that a later removal of all links to their parent would have taken.
func (m maskedRecords) unlinkedAgain(e *fsm.Entry) (all []*historyv1.Change) {
	if e.Call != fsm.KindUnlinkResource && e.Call != fsm.KindTransaction {
		return nil
	}
	noOps := slices.Sorted(e.NoOps())
	if len(noOps) == 0 {
		return nil
	}
	for _, c := range m {
		if !c.IsLimitedLink() {
			continue
		}
		between := fsm.Record{Type: fsm.TypeLink, Who: c.Parent, On: c.Grant.URI, ID: fsm.AnyLimits}
		if _, found := slices.BinarySearch(noOps, between.Hash(c.Project)); found {
			all = append(all, events.ChangeMessage(c, nil))
		}
	}
	return all
}

// emptyRemovals returns requests for the removals of principals and resources that have no change in an entry from below level 33.
func emptyRemovals(state *fsm.State, e *fsm.Entry) (all []*historyv1.Change) {
	o, exists := state.Organisation(e.Organisation)
	if !exists {
		return nil
	}
	for _, cause := range e.Causes {
		isMove := cause.Kind == fsm.ResourceMoved || cause.Kind == fsm.PrincipalRenamed
		if p, exists := o.ProjectByID(cause.Project); exists && cause.Count == 0 && !isMove {
			all = append(all, events.ChangeMessage(&fsm.Change{Action: fsm.Requested, Type: fsm.TypeGrant, ProjectName: p.Name}, &cause))
		}
	}
	return all
}
