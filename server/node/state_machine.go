package node

import (
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"github.com/remit-io/remit/cluster"
	"github.com/remit-io/remit/fsm"
)

// A stateMachine lets Raft write to a store. Raft calls it from one goroutine.
type stateMachine struct{ *fsm.Store }

var (
	_ cluster.FSM      = stateMachine{}
	_ raft.BatchingFSM = stateMachine{}
)

// ApplyBatch applies entries of the log. The results have type *fsm.Result, or are nil for entries that are no commands.
func (m stateMachine) ApplyBatch(logs []*raft.Log) []any {
	entries, results := make([]fsm.LogEntry, len(logs)), make([]any, len(logs))
	for i, log := range logs {
		entries[i].Index = log.Index
		if log.Type == raft.LogCommand {
			if entries[i].Command = log.Data; log.Data == nil {
				entries[i].Command = []byte{} // a command that is damaged, and no other entry: the store halts
			}
		}
	}
	for i, result := range m.Store.ApplyBatch(entries) {
		if result != nil {
			results[i] = result
		}
	}
	return results
}

// Apply applies one entry.
func (m stateMachine) Apply(log *raft.Log) any { return m.ApplyBatch([]*raft.Log{log})[0] }

// Snapshot returns the newest state. This costs nothing, since a state never changes.
func (m stateMachine) Snapshot() (raft.FSMSnapshot, error) { return snapshot{m.State()}, nil }

// Restore reads a snapshot.
func (m stateMachine) Restore(r io.ReadCloser) error {
	defer r.Close()
	return m.Store.Restore(r)
}

// VerifiesSnapshots tells the cluster that Restore checks the snapshot's own checksum.
func (stateMachine) VerifiesSnapshots() {}

// A recovering state machine takes snapshots in a new epoch, and at a level that this release serves.
type recovering struct {
	stateMachine
	epoch fsm.Epoch
	time  time.Time
	hold  bool
}

// Snapshot returns the newest state in the new epoch.
func (r recovering) Snapshot() (raft.FSMSnapshot, error) {
	state, err := r.recovered()
	return snapshot{state}, err
}

func (r recovering) recovered() (*fsm.State, error) {
	return r.State().AfterRecovery(r.epoch, r.time.UnixMilli(), r.hold)
}

type snapshot struct{ state *fsm.State }

// Persist writes the snapshot.
func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if err := s.state.WriteSnapshot(sink); err != nil {
		sink.Cancel()
		return fmt.Errorf("write the snapshot of revision %d: %w", s.state.Revision, err)
	}
	return sink.Close()
}

// Release implements raft.FSMSnapshot.
func (snapshot) Release() {}
