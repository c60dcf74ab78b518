package rpc

import (
	"context"
	"log/slog"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/remit-io/remit/fsm"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/wait"
)

const (
	memoryInterval = 10 * time.Second
	// reserved is what a node needs beside its state and the garbage of changing it.
	reserved = 100 << 20
)

// MaxStateBytes is how many bytes a state may take on a node with this much memory: half of
// what is not reserved, or three eighths of a small memory. A node starts with such a state, changes
// it and writes snapshots within its memory. A follower that loads a snapshot beside its old
// state takes up to 1.4 times as much. If the system ends it for that, it starts again with the
// new snapshot alone. With a limit of 0, which is not known, there is no mark.
func MaxStateBytes(limit uint64) int64 {
	return int64(max(limit/8*3, (max(limit, reserved)-reserved)/2))
}

// A memoryWatch knows the memory of the cluster's nodes. The one with the least decides
// how large the state may become, since all of them hold it.
type memoryWatch struct {
	states        *States
	cluster       Cluster
	logger        *slog.Logger
	toleranceLost bool // one more failure stops writes, as was said last

	limits map[string]uint64 // by the member's id, as it said last
	Least  atomic.Uint64     // of them, and this node's own until they are known; 0 if none is known
	full   bool              // at the last look
}

// update takes the members' limits. Members that do not answer keep theirs.
func (w *memoryWatch) update(members []*clusterv1.Member) {
	limits, least := make(map[string]uint64, len(members)), uint64(0)
	for _, m := range members {
		limit := m.MemoryLimitBytes
		if !m.Reached {
			limit = w.limits[m.Id]
		}
		limits[m.Id] = limit
		if limit > 0 && (least == 0 || limit < least) {
			least = limit
		}
	}
	w.limits = limits
	w.Least.Store(least)
}

// Mark is how many bytes the state may take; 0 for any number.
func (w *memoryWatch) Mark() int64 { return MaxStateBytes(w.Least.Load()) }

// watch looks at the memory of all members, until the context ends. Only the
// leader does, since it alone authorizes by it.
func (w *memoryWatch) watch(ctx context.Context) {
	for range wait.Every(ctx, memoryInterval) {
		if err := w.Check(ctx); err != nil {
			w.logger.Debug("the members' memory limits are not known yet", "reason", err)
		}
	}
}

func (w *memoryWatch) Check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, memoryInterval)
	defer cancel()
	if _, self, err := w.states.Log.Leader(ctx); err != nil || !self {
		return err
	}
	members, err := w.cluster.Members(ctx)
	if err != nil {
		return err
	}
	w.logFaultTolerance(members)
	w.update(members)
	size, mark := w.states.Store.State().Bytes(), w.Mark()
	switch full := mark > 0 && size > mark; {
	case full && !w.full:
		w.logger.Warn("the cluster is full: rejecting writes that add data", "state_bytes", size, "at_most", mark)
		w.full = true
	case !full && w.full:
		w.logger.Warn("the cluster is no longer full", "state_bytes", size, "at_most", mark)
		w.full = false
	}
	return nil
}

// mayGrow rejects a command that makes a state grow that takes too much memory. An organisation
// that has taken most of it leaves some more to others. It is checked here and never in apply,
// where all nodes have to come to the same.
func (w *memoryWatch) mayGrow(c *Call, command fsm.Body, growth int64) error {
	mark := w.Mark()
	if mark == 0 || growth <= 0 {
		return nil
	}
	state, own := w.states.Store.State(), c.Caller.Organisation.Usage().Bytes
	size := state.Bytes()
	switch {
	case size <= roomFor(command, own, mark):
		return nil
	case hasMost(own, mark) && hasOthers(state, c.Caller.Organisation.ID):
		return problem.OrganisationFull.With(c.Caller.Organisation.ID, own>>20, mark>>20)
	}
	return problem.ClusterFull.With(size>>20, mark>>20)
}

// hasMost reports whether an organisation has taken so much of the memory that it has to leave some to others.
func hasMost(own, mark int64) bool { return own > mark/4*3 }

// roomFor returns the size of the state up to which a command may add data, if its organisation has so many bytes. Each reserve is above
// what less urgent commands can fill. Together they stay below the quarter that MayRestore allows.
func roomFor(command fsm.Body, own, mark int64) int64 {
	forOthers, forRestrictions, forKeys := mark/8, mark/16, mark/32
	if onlyRestricts(command) && own <= mark+forRestrictions {
		return mark + forOthers + forRestrictions // even if the others have filled their share
	}
	room := mark
	if !hasMost(own, mark) {
		room += forOthers
	}
	switch command.(type) {
	case *fsm.CreateKey, *fsm.CreateBackupKey:
		room += forRestrictions + forKeys // so that a key can be replaced whenever it has to be
	}
	return room
}

// onlyRestricts reports whether a command does nothing but take access away, and record a relay's progress. Stops and closed resources
// take memory, and have to get through to a full cluster as revocations do.
func onlyRestricts(command fsm.Body) bool {
	switch c := command.(type) {
	case *fsm.Stop:
		return !c.Started
	case *fsm.StopOnResource:
		return !c.Started
	case *fsm.CloseResource:
		return !c.Opened
	case *fsm.ChangeGrants:
		return !slices.ContainsFunc(c.Rights, func(r fsm.SharedRights) bool { return !r.Revoked })
	case *fsm.Push:
		deactivates := c.Fields != nil && c.Fields.Deactivated
		return deactivates && !c.IsNew && len(c.Join) == 0
	case *fsm.UpdateDeployment:
		return len(c.Added) == 0
	case *fsm.Transaction:
		return !slices.ContainsFunc(c.Parts, func(part *fsm.Command) bool { return !onlyRestricts(part.Body) })
	case *fsm.Revoke, *fsm.RevokeAll, *fsm.RemoveMembers, *fsm.UnlinkResource, *fsm.DeleteLink, *fsm.RemovePrincipal, *fsm.RemovePrincipalFrom,
		*fsm.RemoveResource, *fsm.DeleteGroup, *fsm.DeleteRole, *fsm.DeletePushed, *fsm.InvalidateKey, *fsm.Require, *fsm.SetCursor:
		return true
	}
	return false
}

// NeedsRoom reports whether a project is to give up the deleted permissions and roles that it keeps for an undo. It is once its organisation,
// or the cluster, has used nine tenths of what it may, or half if that is worth a sweep.
func (w *memoryWatch) NeedsRoom(state *fsm.State, scope fsm.Scope) bool {
	o, ok := state.Organisation(scope.Organisation)
	if !ok || !state.IsKeeping(scope) {
		return false
	}
	used, quotas, mark := o.Usage(), o.Quotas(), w.Mark()
	leavesLess := func(parts int64) bool { // than one of so many
		isAbove := func(used, limit int64) bool { return limit > 0 && used > limit-limit/parts }
		return isAbove(used.Grants, quotas.Grants) || isAbove(used.Bytes, quotas.Bytes) || isAbove(state.Bytes(), mark)
	}
	return leavesLess(10) || leavesLess(2) && state.IsWorthSweeping(scope)
}

// RoomForVersions is how much memory the old versions may take that lists come from: what two states leave of three
// quarters, since a node may have to load a second one. There is always room for some hundred writes, or lists of several
// pages would end with the next write.
func RoomForVersions(limit uint64, state int64) int64 {
	if limit == 0 {
		return math.MaxInt64
	}
	return max(int64(limit/4*3)-2*state, int64(limit/64))
}

// hasOthers reports whether the cluster has other organisations.
func hasOthers(state *fsm.State, than fsm.ID) bool {
	for o := range state.Organisations(fsm.ID{}) {
		if o.ID != than {
			return true
		}
	}
	return false
}

// MayRestore rejects a backup that does not fit. Until its commit all nodes hold it
// beside the state, and snapshots have both; then its own state takes their place.
func (w *memoryWatch) MayRestore(size, stateBytes uint64) error {
	now, mark := uint64(w.states.Store.State().Backup().Bytes()), uint64(w.Mark())
	switch {
	case mark == 0:
		return nil
	case max(size, stateBytes) > mark+mark/4: // small organisations, new keys and writes that came together may have led beyond it
		return problem.BackupTooLarge.With(max(size, stateBytes)>>20, mark>>20)
	case now+size > mark:
		return problem.NoRoomForBackup.With(size>>20, now>>20, mark>>20)
	}
	return w.MayParse(size, stateBytes)
}

// MayParse rejects a backup unless the nodes can hold its bytes, its parsed data and the current data at once, as they do just before
// the commit. The rest of their memory is for the garbage collector and for calls.
func (w *memoryWatch) MayParse(size, stateBytes uint64) error {
	now, room := uint64(w.states.Store.State().Backup().Bytes()), w.Least.Load()/4*3
	switch mark := uint64(w.Mark()); {
	case mark == 0:
		return nil
	case stateBytes > mark+mark/4:
		return problem.BackupTooLarge.With(stateBytes>>20, mark>>20)
	case now+size+stateBytes > room:
		return problem.NoRoomForBackup.With((size+stateBytes)>>20, now>>20, room>>20)
	}
	return nil
}
