package fsm

import (
	"bytes"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

func TestHoldNeedsAClusterKeyAndItsLevel(t *testing.T) {
	old := newMachineAt(t, base.LevelOfHolds-1)
	for _, body := range []Body{&HoldCluster{}, &ReleaseCluster{}} {
		newFixtureWithKeys(t).refuses(by(emptyKey, body), because(base.OperatorRequired))
		old.refuses(byCluster(body), because(base.LevelTooLow, 33, 32))
	}
}

func TestHoldKeepsItsFirstTime(t *testing.T) {
	m := newMachine(t)
	for i, step := range []struct {
		body        Body
		time, since int64
		changes     int
	}{
		{&HoldCluster{}, 5, 5, 1}, {&HoldCluster{}, 6, 5, 0}, {&ReleaseCluster{}, 7, 0, 1}, {&ReleaseCluster{}, 8, 0, 0}, {&HoldCluster{}, 0, 1, 1},
	} {
		r := m.mustBy(&Command{Envelope{Time: step.time}, step.body})
		m.restart()
		if since := m.store.State().HeldSince(); since != step.since || len(r.Changes) != step.changes {
			t.Errorf("step %d: held since %d, with the changes %v", i, since, r.Changes)
		}
	}
}

func TestHoldSurvivesRestoresAndNeverComesFromABackup(t *testing.T) {
	m := newFixtureWithKeys(t)
	before := m.store.State()
	m.must(&HoldCluster{})
	held := m.store.State() // as in a node's own snapshot
	if held.Backup().IsHeld() {
		t.Error("a backup has the hold")
	}
	m.restore(before)
	if !m.store.State().IsHeld() {
		t.Error("a restore has ended the hold")
	}
	other := newFixtureWithKeys(t)
	other.restore(held)
	if other.store.State().IsHeld() {
		t.Error("a restore has brought a hold")
	}
	for _, hold := range []bool{false, true} {
		started, err := held.StartCluster(NewCluster{Cluster: ID{1}, FirstEpoch: ID{2}, Epoch: ID{3}, Key: ID{0xee}, KeyHash: [32]byte{5}, Hold: hold})
		if err != nil || started.IsHeld() != hold {
			t.Errorf("a new cluster does not follow Hold = %t: %v", hold, err)
		}
	}
}

// goldenLogOfHolds ends the log of level 33. Each repeated command changes nothing.
func goldenLogOfHolds() (log []*Command) {
	for i, body := range []Body{&HoldCluster{}, &HoldCluster{}, &ReleaseCluster{}, &ReleaseCluster{}} {
		c := goldenRequest(0, body)
		c.Envelope.Request = ID{0x33, 0xd0, byte(i)}
		c.Envelope.Time = 1_800_900_000_000
		log = append(log, c)
	}
	return log
}

func TestGoldenHold(t *testing.T) {
	m := newMachineAt(t, base.LevelOfHolds)
	m.mustBy(&Command{Envelope{Time: 1_800_900_000_000}, &HoldCluster{}})
	read, err := ReadSnapshot(bytes.NewReader(golden(t, "hold_of_level_33", snapshotOf(t, m.store.State()))))
	if err != nil || read.HeldSince() != 1_800_900_000_000 || read.Digest() != m.store.State().Digest() {
		t.Fatalf("the snapshot has lost its hold: %v", err)
	}
}
