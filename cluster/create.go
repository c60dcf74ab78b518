package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"

	"github.com/remit-io/remit/cluster/disk"
)

// CreateConfig describes a new cluster of one node that starts with data.
type CreateConfig struct {
	// DataDir must not hold a node. It is created if it does not exist.
	DataDir string
	// NodeID is that of the node's certificate; random if zero.
	NodeID    uuid.UUID
	ClusterID uuid.UUID
	// Content returns the first snapshot and its index, which is at least 1. It is called once the directory is known to be usable.
	Content func() (snapshot raft.FSMSnapshot, index uint64, err error)
	// Logger receives log lines; nil discards them.
	Logger *slog.Logger
}

// firstTerm is that of a cluster's first election.
const firstTerm = 2

// Create prepares a data directory whose node is the only member of a new cluster, as Recover leaves one: with a snapshot and an empty
// log. If it fails, or the context ends, it removes what it has written. After a crash, no node opens the directory until Create has
// been run again.
func Create(ctx context.Context, cfg CreateConfig) (err error) {
	folder, err := disk.ClaimFolder(cfg.DataDir)
	if err != nil {
		return err
	}
	if err = createIn(ctx, folder.Folder, cfg); err == nil {
		return folder.Complete()
	}
	return errors.Join(err, folder.Discard())
}

func createIn(ctx context.Context, folder *disk.Folder, cfg CreateConfig) (err error) {
	snapshot, index, err := cfg.Content()
	if err != nil {
		return err
	}
	defer snapshot.Release()
	n := newOfflineNode(ctx, cfg.DataDir)
	n.folder = folder
	defer func() {
		if n.cancel(errClosed); n.storage != nil {
			err = errors.Join(err, n.storage.Close())
		}
	}()
	if n.id, err = folder.NodeID(cfg.NodeID, ""); err != nil {
		return err
	}
	n.logTo(cfg.Logger)
	if err := n.openStorage(options{}); err != nil {
		return err
	}
	return n.storage.Read(func() error {
		if err := cmp.Or(n.belong(cfg.ClusterID, uuid.New()), n.storage.SetTerm(firstTerm)); err != nil {
			return err
		}
		_, transport := raft.NewInmemTransport(raft.ServerAddress(n.serverID()))
		sink, err := n.storage.Snapshots.Create(raft.SnapshotVersionMax, index, firstTerm, newConfiguration(n.id), 1, transport)
		if err != nil {
			return fmt.Errorf("create the first snapshot: %w", err)
		}
		if err := snapshot.Persist(sink); err != nil {
			return err
		}
		return sink.Close() // as Raft does: Persist need not
	})
}
