package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"sync"
	"sync/atomic"

	"github.com/google/uuid"

	"github.com/remit-io/remit/cluster/disk"
)

// An identity is the cluster that a node belongs to, as its data folder says.
type identity struct {
	node     *raftNode
	folder   *disk.Folder
	storage  *disk.Storage
	required uuid.UUID // the one cluster that it may belong to; zero for any

	mu        sync.Mutex                // held while the node comes to belong to a cluster
	cluster   atomic.Pointer[uuid.UUID] // nil before the cluster is known
	epoch     atomic.Pointer[uuid.UUID] // of the cluster's log; stored before cluster
	agreement atomic.Pointer[agreement] // nil, or to the cluster that is being formed
	joining   atomic.Bool               // it asked a cluster to take it in, which has not said yes
}

// ClusterID is the id of the cluster; false if the node belongs to none.
func (i *identity) ClusterID() ([16]byte, bool) {
	if id := i.cluster.Load(); id != nil {
		return *id, true
	}
	return [16]byte{}, false
}

// logEpoch is drawn when the cluster is formed and replaced when the cluster is recovered, so
// that nodes from before a recovery are known. It is zero before that, and in
// a cluster from before there were epochs.
func (i *identity) logEpoch() uuid.UUID {
	if epoch := i.epoch.Load(); epoch != nil {
		return *epoch
	}
	return uuid.Nil
}

// agreement is what binds a node without state to a cluster that is being formed: it
// will be part of that one and of no other.
type agreement struct {
	Cluster uuid.UUID   `json:"cluster_id"`
	Epoch   uuid.UUID   `json:"epoch"`
	Nodes   []uuid.UUID `json:"node_ids"` // all of its voters, ascending; the first bootstraps it
	Sum     uint32      `json:"checksum"` // zero from the release before
}

// sum is the checksum of an agreement.
func (b *agreement) sum() uint32 {
	castagnoli := crc32.MakeTable(crc32.Castagnoli)
	sum := crc32.Update(crc32.Checksum(b.Cluster[:], castagnoli), castagnoli, b.Epoch[:])
	for _, node := range b.Nodes {
		sum = crc32.Update(sum, castagnoli, node[:])
	}
	return sum
}

// agree makes an agreement durable. The lock is held.
func (i *identity) agree(b *agreement) error {
	b.Sum = b.sum()
	content, err := json.MarshalIndent(b, "", "  ")
	if err != nil {
		return err
	}
	if err := i.folder.Write(disk.FormationFile, append(content, '\n')); err != nil {
		return err
	}
	i.agreement.Store(b)
	return i.belong(b.Cluster, b.Epoch)
}

// belong makes the node part of a cluster, durably.
func (i *identity) belong(cluster, epoch uuid.UUID) error {
	if err := i.storage.SetIdentity(disk.Identity{Node: i.node.id, Cluster: cluster, Epoch: epoch}); err != nil {
		return err
	}
	i.epoch.Store(&epoch)
	i.cluster.Store(&cluster)
	return nil
}

// load reads which cluster the folder belongs to.
func (i *identity) load() error {
	hasState, err := i.storage.HasState()
	if err != nil {
		return err
	}
	if !hasState {
		return i.loadFormation()
	}
	identity, err := i.storage.Identity(i.node.id)
	if err != nil {
		return err
	}
	i.epoch.Store(&identity.Epoch)
	i.cluster.Store(&identity.Cluster)
	return nil
}

// loadFormation reads what binds a node without state to a cluster, one that is being
// formed or one that it was told to join. A crash may have come between the files:
// the agreement comes first, the cluster id last.
func (i *identity) loadFormation() error {
	content, err := i.folder.Read(disk.FormationFile)
	switch {
	case err == nil:
		var b agreement
		if err := json.Unmarshal(content, &b); err != nil || b.Cluster == uuid.Nil || len(b.Nodes) == 0 || b.Sum != 0 && b.Sum != b.sum() {
			return fmt.Errorf("%s does not list the nodes that form the cluster: this node has no data yet, so delete the directory %s", i.folder.File(disk.FormationFile), i.folder.Path())
		}
		i.agreement.Store(&b)
		return i.belong(b.Cluster, b.Epoch)
	case !errors.Is(err, os.ErrNotExist):
		return err
	}
	joining, err := i.folder.Has(disk.JoiningFile)
	if err != nil {
		return err
	}
	i.joining.Store(joining)
	cluster, err := i.folder.ReadID(disk.ClusterIDFile)
	if errors.Is(err, os.ErrNotExist) {
		i.joining.Store(false) // a crash came before it belonged to the cluster, or after
		return i.folder.Remove(disk.JoiningFile)
	}
	if err != nil {
		return err
	}
	epoch, err := i.folder.ReadID(disk.EpochFile)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	i.epoch.Store(&epoch)
	i.cluster.Store(&cluster)
	return nil
}
