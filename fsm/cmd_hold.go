package fsm

import "github.com/remit-io/remit/fsm/internal/base"

// HoldCluster puts the cluster on hold, so that no node serves decisions. The hold belongs to the cluster and not to its data: a restore
// keeps it, and ignores that of the backup. From level 33 on.
type HoldCluster struct{}

// ReleaseCluster ends the hold. From level 33 on. From level 34, it fails while a restore is unrepaired.
type ReleaseCluster struct {
	// WaivesRepair accepts the access that a restore has brought back. From level 34 on.
	WaivesRepair bool `msgpack:"waives_repair,omitempty"`
}

// IsHeld reports whether the cluster is on hold.
func (s *State) IsHeld() bool { return s.heldSince != 0 }

// HeldSince returns when the hold began, in Unix milliseconds, or 0 if there is none.
func (s *State) HeldSince() int64 { return s.heldSince }

// beginHold reports whether the hold is new.
func (s *State) beginHold(time int64) bool {
	if s.IsHeld() {
		return false
	}
	s.heldSince = max(time, 1) // a wrong clock must not cancel the hold
	return true
}

func (c *HoldCluster) apply(b *batch) Result {
	if err := base.FirstOf(b.requireOperator(), b.requireLevel(base.LevelOfHolds)); err != nil {
		return failed(err)
	}
	if b.state.beginHold(b.time) {
		b.changed(b.holdChange())
	}
	return Result{}
}

func (b *batch) holdChange() Change {
	return Change{Action: Stopped, Type: TypeCluster, ID: b.state.Cluster}
}

func (c *ReleaseCluster) apply(b *batch) Result {
	if err := base.FirstOf(b.requireOperator(), b.requireLevel(base.LevelOfHolds)); err != nil {
		return failed(err)
	}
	if !b.state.IsHeld() {
		return Result{}
	}
	released := Change{Action: Started, Type: TypeCluster, ID: b.state.Cluster}
	if err := b.requireRepaired(); err != nil {
		if !c.WaivesRepair {
			return failed(err)
		}
		released.Name = ReleasedUnrepaired
	}
	b.waiveRepair() // also of organisations that were deleted meanwhile
	b.state.heldSince = 0
	b.changed(released)
	return Result{}
}
