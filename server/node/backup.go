package node

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/remit-io/remit/fsm"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
)

// backupLate is the age from which a backup makes its nodes unhealthy.
const backupLate = time.Minute

// A Backup copies the cluster's log and snapshots to other storage. The node knows nothing of that storage.
type Backup interface {
	// Run works until the context ends, which is after the node's last write and before its log closes.
	Run(ctx context.Context, source BackupSource)
	// Status returns the progress without blocking, also before Run. The node keeps its log from that revision on, up to
	// Config.BackupBuffer.
	Status() *clusterv1.BackupStatus
}

// A BackupSource is what a Backup reads from its node.
type BackupSource interface {
	// State returns the node's newest state.
	State() *fsm.State
	// Leading returns the newest state if the node is the leader, and nil otherwise. It waits a few seconds for an election.
	Leading(ctx context.Context) (*fsm.State, error)
	// LogID identifies the log within its cluster. Revisions never repeat within one log.
	LogID() fsm.ID
	// Command returns the command of a revision up to one that Leading returned, or nil if that log entry is no command. It fails
	// with cluster.ErrCompacted if the log no longer has the entry.
	Command(revision uint64) ([]byte, error)
	// LeaderBackup asks the leader for the progress of its backup, which is nil if it has none.
	LeaderBackup(ctx context.Context) (*clusterv1.BackupStatus, error)
}

// An UrgentSource is a BackupSource that knows which writes should not wait for the next upload. That of a node is one.
type UrgentSource interface {
	BackupSource
	// Urgent gets a value after a stop, a key invalidation or a write that waits for all nodes.
	Urgent() <-chan struct{}
}

// A skippedSpan has the indexes between the revision of a loaded snapshot and the next entry that was applied. They are no commands,
// which the log cannot show if the snapshot has replaced them, as after a recovery.
type skippedSpan struct{ after, before uint64 }

// A spanTracker is a state machine that notes that span.
type spanTracker struct {
	stateMachine
	skipped  *atomic.Pointer[skippedSpan]
	isLoaded bool
}

// Restore reads a snapshot.
func (t *spanTracker) Restore(r io.ReadCloser) error {
	err := t.stateMachine.Restore(r)
	t.isLoaded = err == nil
	return err
}

// ApplyBatch applies entries of the log.
func (t *spanTracker) ApplyBatch(logs []*raft.Log) []any {
	if t.isLoaded && len(logs) > 0 {
		t.isLoaded = false
		t.skipped.Store(&skippedSpan{t.Revision(), logs[0].Index})
	}
	return t.stateMachine.ApplyBatch(logs)
}

type backupSource struct{ n *Node }

func (s backupSource) State() *fsm.State { return s.n.store.State() }

func (s backupSource) Leading(ctx context.Context) (*fsm.State, error) {
	if _, self, _ := s.n.cluster.Leader(ctx); !self {
		return nil, nil
	}
	state := s.n.store.State()
	if why, _ := s.n.cluster.Difference(); why != "" {
		return nil, fmt.Errorf("the leader's state may be wrong: %s", why)
	}
	if !s.n.cluster.Figures().Leads || state.Cluster == (fsm.ID{}) {
		return nil, nil
	}
	return state, nil
}

func (s backupSource) Urgent() <-chan struct{} { return s.n.urgent }

func (s backupSource) LogID() fsm.ID { return s.n.cluster.LogID() }

func (s backupSource) Command(revision uint64) ([]byte, error) {
	if span := s.n.skipped.Load(); span != nil && span.after < revision && revision < span.before {
		return nil, nil
	}
	return s.n.cluster.Command(revision)
}

func (s backupSource) LeaderBackup(ctx context.Context) (*clusterv1.BackupStatus, error) {
	return s.n.cluster.LeaderBackup(ctx)
}

// backupStatus returns nil without a backup.
func (n *Node) backupStatus() *clusterv1.BackupStatus {
	if n.cfg.Backup == nil {
		return nil
	}
	return n.cfg.Backup.Status()
}

// backupProblem says that a backup is late, or returns "".
func backupProblem(status *clusterv1.BackupStatus) string {
	if age := time.Duration(status.GetAgeMs()) * time.Millisecond; age >= backupLate {
		return fmt.Sprintf("the backup lacks the writes of the last %s", age.Round(time.Second))
	}
	return ""
}
