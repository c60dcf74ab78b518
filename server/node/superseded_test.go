package node

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remit-io/remit/cluster/disk"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// awaitFailure waits until a node asks to exit, and closes it.
func (m *member) awaitFailure(message string) {
	m.t.Helper()
	select {
	case err := <-m.Failed():
		if !strings.Contains(err.Error(), message) {
			m.t.Fatal(err)
		}
	case <-time.After(patience):
		m.t.Fatalf("the node goes on: %v", m.Ready())
	}
	m.close()
}

func TestReplicaFromBeforeARecovery_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for name, recoverFrom := range map[string]func(voter *member, backup []byte) error{
		"survivor": func(voter *member, _ []byte) error {
			_, err := Recover(RecoverConfig{DataDir: voter.cfg.DataDir, Logger: voter.cfg.Logger, Halt: voter.cfg.Halt, NoHold: true})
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
			voter := startScalable(t)
			replica := voter.addDisposable("replica")
			oldCluster, oldID := [16]byte(voter.ClusterID()), replica.cluster.ID()
			oldVoter := voter.cluster.ID()
			backup, err := voter.saveSnapshot()
			if err != nil {
				t.Fatal(err)
			}
			voter.close()
			if err := recoverFrom(voter, backup); err != nil {
				t.Fatal(err)
			}
			voter.open(0)
			replica.awaitFailure("predates a recovery")

			if name == "backup" {
				// With the old cluster's ID, it keeps its data, and looks for its own voters again.
				replica.cfg.ClusterID = oldCluster
				replica.open(0)
				if id := replica.cluster.ID(); id != oldID {
					t.Fatalf("the replica has started as the new node %s", id)
				}
				replica.awaitFailure("set the new ID")
			}
			replica.cfg.ClusterID = [16]byte(voter.ClusterID())
			replica.open(0)
			replica.ready()
			if got := voter.typeErrors(nil); name == "survivor" && !slices.Contains(got.MissingNodes, oldID) {
				t.Errorf("the survivor does not miss the old replica: %v", got)
			}

			old := newMember(t, "old", 0, nil)
			old.cfg.DataDir = filepath.Join(replica.cfg.DataDir, disk.SetAsideFolder)
			if _, err := Recover(RecoverConfig{DataDir: old.cfg.DataDir, Logger: old.cfg.Logger, Halt: old.cfg.Halt, NoHold: true}); err != nil {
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
