package fsm

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/remit-io/remit/fsm/internal/base"
)

// A NewCluster is what a cluster that starts from a backup does not take from it.
type NewCluster struct {
	Cluster ID
	// FirstEpoch is that of the cluster's creation, and Epoch the one that the restore begins.
	FirstEpoch, Epoch Epoch
	// Key and KeyHash are of a cluster key that is added, unless the backup has one with that hash.
	Key          ID
	KeyHash      [32]byte
	NoRateLimits bool
	Time         int64  // in Unix milliseconds
	Level        uint32 // not below the backup's; MaxLevel if zero
	Hold         bool   // whether the cluster starts on hold
}

// StartCluster returns the first state of a new cluster, with the content of this backup. It is what creating a cluster
// and restoring the backup through its log leads to, but the backup's bytes are never part of a state. It also takes over the
// backup's history limits and rate limits.
func (s *State) StartCluster(c NewCluster) (*State, error) {
	if !s.hasValidOperator() {
		return nil, base.BackupNoOperator.With()
	}
	first := &State{Cluster: c.Cluster, Epoch: c.FirstEpoch, Level: cmp.Or(c.Level, MaxLevel)}
	if first.Level < s.Level || first.Level > MaxLevel {
		return nil, fmt.Errorf("cannot start a cluster at level %d: expected a level from %d, which the backup requires, to %d", first.Level, s.Level, MaxLevel)
	}
	hasRateLimits := !c.NoRateLimits && first.Level >= base.LevelOfRateLimits
	getsDefaults := hasRateLimits && s.Level < base.LevelOfRateLimits
	if first.historyLimits = s.historyLimits; getsDefaults {
		first.rateLimits = DefaultRateLimits
	} else if hasRateLimits {
		first.rateLimits = s.rateLimits
	}
	own := func(body Body) *Command { return &Command{Envelope{Time: c.Time}, body} }
	b := newBatch(first)
	b.byCluster, b.time, b.revision = true, c.Time, 1
	if first.Level >= base.LevelOfHistory {
		b.beginHistory(0)
	}
	b.record(own(&Init{}), []Change{{Action: Created, Type: TypeCluster, ID: c.Cluster}})
	b.revision++
	changes := []Change{{Action: Restored, Type: TypeBackup, ID: c.Epoch}}
	if c.Hold {
		if err := b.requireLevel(base.LevelOfHolds); err != nil {
			return nil, err
		}
		b.state.beginHold(c.Time)
		changes = append(changes, b.holdChange())
	}
	b.restore(s, c.Epoch, c.Time, c.KeyHash)
	b.record(own(&CommitRestore{}), changes)
	state := b.finish(b.revision)

	var commands []Body
	if getsDefaults {
		for _, free := range state.freeOperators() {
			commands = append(commands, free)
		}
	}
	if key, _, valid := state.Key(c.KeyHash); valid && !state.IsOperator(key.ID) {
		return nil, errors.New("the root key is a key in the backup, but not a cluster key")
	} else if !valid {
		create, _ := state.NewOperator(c.Key, "restored", c.KeyHash) // the backup has an operator
		if room, needed := state.RoomForOperator(create); needed {
			commands = append(commands, room)
		}
		commands = append(commands, create)
	}
	b = newBatch(state)
	revision := state.Revision
	for _, body := range commands {
		revision++
		if r := b.apply(own(body), revision); r.Err != nil {
			return nil, r.Err
		}
	}
	return b.finish(revision), nil
}
