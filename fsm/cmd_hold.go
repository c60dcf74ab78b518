package fsm

import "github.com/remit-io/remit/fsm/internal/base"

// HoldCluster puts the cluster on hold, so that no node serves decisions. The hold belongs to the cluster and not to its data: a restore
// keeps it, and ignores that of the backup. No other command depends on it. From level 33 on.
type HoldCluster struct{}

// ReleaseCluster ends the hold. From level 33 on.
type ReleaseCluster struct{}

// IsHeld reports whether the cluster is on hold.
func (s *State) IsHeld() bool { return s.heldSince != 0 }

// HeldSince returns when the hold began, in Unix milliseconds, or 0 if there is none.
func (s *State) HeldSince() int64 { return s.heldSince }

// WithHold returns the state on hold, for a recovery, which has no log to write to. The time is in Unix milliseconds.
func (s *State) WithHold(time int64) (*State, error) {
	if err := s.requireLevel(base.LevelOfHolds); err != nil {
		return nil, err
	}
	held := *s
	held.beginHold(time)
	return &held, nil
}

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
		b.changed(Change{Action: Stopped, Type: TypeCluster, ID: b.state.Cluster})
	}
	return Result{}
}

func (c *ReleaseCluster) apply(b *batch) Result {
	if err := base.FirstOf(b.requireOperator(), b.requireLevel(base.LevelOfHolds)); err != nil {
		return failed(err)
	}
	if b.state.IsHeld() {
		b.state.heldSince = 0
		b.changed(Change{Action: Started, Type: TypeCluster, ID: b.state.Cluster})
	}
	return Result{}
}
