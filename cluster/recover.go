package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"

	"github.com/remit-io/remit/cluster/disk"
)

// RecoverConfig says which node recovers its cluster. DataDir and FSM are required.
type RecoverConfig struct {
	// DataDir is the data folder of the survivor, which must not run.
	DataDir string
	// FSM is given all that the folder holds, and then asked for the snapshot that the
	// cluster goes on with.
	FSM raft.FSM
	// Logger receives log lines; nil discards them.
	Logger *slog.Logger
	// OnRecovered can write further files, before those of root are given to the directory's owner. It may be nil.
	OnRecovered func()
}

// recoverStep is a point of Recover at which a crash leaves the folder different.
type recoverStep string

const (
	stepMarked     recoverStep = "marked"
	stepNewEpoch   recoverStep = "new epoch"
	stepNewHistory recoverStep = "new history"
)

// A Survivor is what a data folder holds of its cluster.
type Survivor struct {
	NodeID, ClusterID uuid.UUID
	// LastTerm and LastIndex are of the newest entry. Of two survivors the one with
	// the higher term has more, and at the same term the one with the higher index.
	LastTerm, LastIndex uint64
	SnapshotIndex       uint64
	// WrongState says that other members held another state; empty if none did.
	WrongState string
}

// Inspect returns what the data folder of a node that does not run would bring into a
// recovery. It opens the folder as a node does, and changes nothing of what it holds.
func Inspect(dataDir string) (s Survivor, err error) {
	err = withSurvivor(RecoverConfig{DataDir: dataDir}, func(n *Node) error {
		index, term, err := n.storage.LastEntry()
		if err != nil {
			return err
		}
		s = Survivor{NodeID: n.id, LastTerm: term, LastIndex: index, SnapshotIndex: n.storage.Snapshots.Newest().Index}
		s.ClusterID, _ = n.ClusterID()
		s.WrongState, _ = n.Difference()
		return nil
	})
	return s, err
}

// Recover makes a cluster that has lost its majority for good one of this node alone,
// with all that the node's log and snapshots hold, and without what only the lost
// nodes held. It works on the data folder of a node that does not run. The other nodes
// of the old cluster are refused from then on, since the log has a new epoch; their
// data folders are to be removed before they join again.
//
// A crash in between leaves a folder that does not open until Recover has been run
// again: the marker goes first and is taken away last. The new epoch comes before
// Raft's new configuration, so no folder lets its node lead alone and still speak to the
// others.
func Recover(cfg RecoverConfig) error {
	return recoverFolder(cfg, func(recoverStep) error { return nil })
}

func recoverFolder(cfg RecoverConfig, step func(recoverStep) error) error {
	if cfg.FSM == nil {
		return errors.New("recover: a state machine is required")
	}
	return withSurvivor(cfg, func(n *Node) error {
		err := n.recoverAlone(cfg.FSM, step)
		if err == nil && cfg.OnRecovered != nil {
			cfg.OnRecovered()
		}
		return err
	})
}

// newOfflineNode returns a node for working on a data directory, without Raft or connections.
func newOfflineNode(ctx context.Context, dataDir string) *Node {
	n := &Node{raftNode: &raftNode{}, cfg: Config{DataDir: dataDir}, failed: make(chan struct{})}
	n.cfg.setStorageDefaults()
	n.ctx, n.cancel = context.WithCancelCause(ctx)
	return n
}

// logTo sets the loggers of an offline node, once its ID is known. A nil logger discards the lines.
func (n *Node) logTo(log *slog.Logger) {
	n.log = cmp.Or(log, slog.New(slog.DiscardHandler)).With("node_id", n.id.String())
	n.raftLog = newRaftLogger(n.log)
}

// withSurvivor opens a data directory as an offline node for the duration of use.
func withSurvivor(cfg RecoverConfig, use func(*Node) error) (err error) {
	n := newOfflineNode(context.Background(), cfg.DataDir)
	defer func() {
		n.cancel(errClosed)
		if err = errors.Join(err, n.release()); err != nil {
			err = fmt.Errorf("recover: %w", err)
		}
	}()
	if err := n.openToRecover(cfg.Logger); err != nil {
		return err
	}
	return use(n)
}

func (n *Node) recoverAlone(fsm raft.FSM, step func(recoverStep) error) error {
	if err := n.folder.WriteID(disk.RecoveringFile, n.id); err != nil {
		return err
	}
	if err := step(stepMarked); err != nil {
		return err
	}
	if err := n.storage.SetEpoch(uuid.New()); err != nil {
		return err
	}
	if err := step(stepNewEpoch); err != nil {
		return err
	}
	if err := n.storage.Read(func() error { return n.startHistory(fsm) }); err != nil {
		return err
	}
	if err := step(stepNewHistory); err != nil {
		return err
	}
	if err := n.recordLostMembers(); err != nil {
		return err
	}
	// Where the others were says nothing of where those will be that join again.
	if err := n.folder.Remove(disk.AddressesFile, disk.FormationFile, disk.MismatchFile, disk.SupersededFile, disk.DisposableFile); err != nil {
		return err
	}
	if err := n.folder.Remove(disk.RecoveringFile); err != nil {
		return err
	}
	n.log.Info("cluster recovered: this node is its only member", "cluster_id", n.cluster.Load().String(), "last_index", n.storage.Snapshots.Newest().Index)
	return nil
}

// openToRecover opens what the folder holds and refuses a folder that holds nothing.
func (n *Node) openToRecover(log *slog.Logger) (err error) {
	path := n.cfg.DataDir
	if path == "" {
		return errors.New("a data directory is required")
	}
	if _, err := os.Stat(path); err != nil {
		return fmt.Errorf("data directory %s: %w", path, err)
	}
	if n.folder, err = disk.OpenFolder(path); err != nil {
		return err
	}
	if n.id, err = n.folder.ReadID(disk.NodeIDFile); err != nil {
		return fmt.Errorf("data directory %s contains no node to recover from: %w", path, err)
	}
	n.logTo(log)
	if err := n.openMismatch(); err != nil { // which is logged
		return err
	}
	if err := n.openStorage(options{}); err != nil {
		return err
	}
	hasState, err := n.storage.HasState()
	if err == nil && !hasState {
		err = errors.New("it contains no Raft log, so there is nothing to recover from")
	}
	if err != nil {
		return fmt.Errorf("data directory %s: %w", path, err)
	}
	return nil
}

// startHistory makes what the folder holds a snapshot whose configuration names this
// node alone, and drops the log. What the log holds beyond the last entry known to be
// committed counts as committed: it may have been acknowledged.
func (n *Node) startHistory(fsm raft.FSM) error {
	last, term, err := n.storage.LastEntry()
	if err != nil {
		return err
	}
	if err := n.storage.Log.DeleteRange(last+1, math.MaxUint64); err != nil { // entries that conflict with the snapshot
		return err
	}
	// Snapshots with the same index are ordered by the time in their names, and the clock may have been set back.
	if last == n.storage.Snapshots.Newest().Index {
		if err := n.storage.Log.StoreLog(&raft.Log{Index: last + 1, Term: term, Type: raft.LogNoop}); err != nil {
			return err
		}
	}
	_, transport := raft.NewInmemTransport(raft.ServerAddress(n.serverID()))
	return raft.RecoverCluster(n.raftConfig(), fsm, n.storage.Log, n.storage.Log, n.storage.Snapshots, transport, newConfiguration(n.id))
}
