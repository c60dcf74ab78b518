package node

import (
	"context"
	"crypto/sha256"
	"io"
	"log/slog"
	"runtime"
	"runtime/metrics"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"

	"github.com/remit-io/remit/cluster"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/seed"
)

// RestoreConfig says how to start a new cluster from a backup.
type RestoreConfig struct {
	// DataDir must not hold a node. It is created if it does not exist.
	DataDir string
	// NodeID is that of the node's certificate; random if zero.
	NodeID uuid.UUID
	// RootKey is the secret of a cluster key that the new cluster has. It is added unless the backup has it.
	RootKey      string
	NoRateLimits bool
	// MaxLevel is the level of the new cluster, which must not be below the backup's; fsm.MaxLevel if zero.
	MaxLevel uint32
	// MemoryLimit is how many bytes of memory the process may use; 0 for no limit. With too few, Restore fails with fsm.ErrNoRoom.
	MemoryLimit uint64
	Logger      *slog.Logger
	// NoHold lets the cluster serve checks before the lost revocations have been repeated.
	NoHold bool
}

// Restore prepares the data directory of the first node of a new cluster from a backup of any size, and returns its state. It reads the
// backup once, and writes it only after its checksum is verified. If it fails, it leaves nothing behind.
func Restore(ctx context.Context, backup io.Reader, cfg RestoreConfig) (state *fsm.State, err error) {
	return restore(ctx, func() (*fsm.State, error) { return ReadBackup(ctx, backup, cfg.MemoryLimit) }, cfg)
}

// RestoreState is Restore for a backup that the caller reads. It calls load once it knows that the data directory can be used.
func RestoreState(ctx context.Context, load func() (*fsm.State, error), cfg RestoreConfig) (*fsm.State, error) {
	return restore(ctx, func() (*fsm.State, error) {
		state, err := load()
		if err == nil && !hasRoom(cfg.MemoryLimit, 0) {
			return nil, fsm.ErrNoRoom
		}
		return state, err
	}, cfg)
}

func restore(ctx context.Context, load func() (*fsm.State, error), cfg RestoreConfig) (state *fsm.State, err error) {
	id := seed.NewID()
	err = cluster.Create(ctx, cluster.CreateConfig{
		DataDir: cfg.DataDir, NodeID: cfg.NodeID, ClusterID: uuid.UUID(id), Logger: cfg.Logger,
		Content: func() (raft.FSMSnapshot, uint64, error) {
			read, err := load()
			if err != nil {
				return nil, 0, err
			}
			state, err = read.StartCluster(fsm.NewCluster{
				Cluster: id, FirstEpoch: seed.NewID(), Epoch: seed.NewID(), Key: seed.NewID(), KeyHash: sha256.Sum256([]byte(cfg.RootKey)),
				NoRateLimits: cfg.NoRateLimits, Time: time.Now().UnixMilli(), Level: cfg.MaxLevel, Hold: !cfg.NoHold,
			})
			if err != nil {
				return nil, 0, err
			}
			return snapshot{state}, state.Revision, nil
		},
	})
	if err != nil {
		return nil, err
	}
	return state, nil
}

// ReadBackup reads a snapshot as Restore does. It returns when the context ends, even if a read of a pipe blocks.
func ReadBackup(ctx context.Context, backup io.Reader, memoryLimit uint64) (*fsm.State, error) {
	type result struct {
		state *fsm.State
		err   error
	}
	done := make(chan result, 1)
	go func() {
		state, err := fsm.ReadSnapshotWithin(backup, func(pending uint64) bool { return ctx.Err() == nil && hasRoom(memoryLimit, pending) })
		done <- result{state, err}
	}()
	select {
	case r := <-done:
		if ctx.Err() == nil {
			return r.state, r.err
		}
	case <-ctx.Done():
	}
	return nil, context.Cause(ctx)
}

// hasRoom reports whether the live heap takes less than three quarters of a memory limit, and leaves room for pending bytes that are
// about to be allocated. A limit of 0 stands for none. If the heap is near the limit with its garbage, it waits for a collection: the caller
// could allocate faster than a concurrent one finds out what is live.
func hasRoom(limit, pending uint64) bool {
	if limit == 0 {
		return true
	}
	heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}}
	fits := func() bool {
		metrics.Read(heap)
		live := heap[0].Value.Uint64()
		return live < limit/4*3 && live+pending < limit/10*9
	}
	if fits() && heap[1].Value.Uint64() < min(limit/5*4, limit-pending) {
		return true
	}
	runtime.GC()
	return fits()
}
