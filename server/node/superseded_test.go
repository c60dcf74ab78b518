package node

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remit-io/remit/cluster/disk"
)

func TestReplicaFromBeforeARecovery_Long(t *testing.T) {
	t.Parallel()
	for name, recoverFrom := range map[string]func(voter *member, backup []byte) error{
		"survivor": func(voter *member, _ []byte) error {
			_, err := Recover(voter.cfg.DataDir, voter.cfg.Logger, voter.cfg.Halt)
			return err
		},
		"backup": func(voter *member, backup []byte) error {
			voter.cfg.DataDir += "-restored"
			_, err := Restore(voter.t.Context(), bytes.NewReader(backup), RestoreConfig{DataDir: voter.cfg.DataDir, RootKey: rootKey})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			voter := startScalable(t, 0)
			replica := voter.addDisposable("replica")
			oldCluster, oldID := [16]byte(voter.ClusterID()), replica.cluster.ID()
			oldVoter := voter.cluster.ID()
			backup, err := voter.saveSnapshot()
			if err != nil {
				t.Fatal(err)
			}
			voter.cfg.GossipAddr = voter.cluster.GossipAddr()
			voter.close()
			if err := recoverFrom(voter, backup); err != nil {
				t.Fatal(err)
			}
			voter.open(0)
			select {
			case err := <-replica.Failed():
				if !strings.Contains(err.Error(), "predates a recovery") {
					t.Fatal(err)
				}
			case <-time.After(patience):
				t.Fatalf("the replica goes on: %v", replica.Ready())
			}
			replica.close()

			if name == "backup" {
				replica.cfg.ClusterID = oldCluster
				if _, err := Open(t.Context(), replica.cfg); err == nil || !strings.Contains(err.Error(), "set the new ID") {
					t.Fatalf("with the old cluster's ID, got %v", err)
				}
			}
			replica.cfg.ClusterID = [16]byte(voter.ClusterID())
			replica.open(0)
			replica.ready()
			if got := voter.typeErrors(nil); name == "survivor" && !slices.Contains(got.MissingNodes, oldID) {
				t.Errorf("the survivor does not miss the old replica: %v", got)
			}

			old := newMember(t, "old", 0, nil)
			old.cfg.DataDir = filepath.Join(replica.cfg.DataDir, disk.SetAsideFolder)
			if _, err := Recover(old.cfg.DataDir, old.cfg.Logger, old.cfg.Halt); err != nil {
				t.Fatal(err)
			}
			old.open(0)
			old.ready()
			if got := old.typeErrors(nil); !slices.Equal(got.MissingNodes, []string{oldVoter}) {
				t.Errorf("a cluster that was recovered from the replica does not miss the voter: %v", got)
			}
		})
	}
}
