package fsm

import (
	"bytes"
	"reflect"
	"testing"
)

func TestGoldenAncestors(t *testing.T) {
	backup, err := ReadSnapshot(bytes.NewReader(goldenFile(t, "snapshot_of_level_3", nil)))
	if err != nil {
		t.Fatal(err)
	}
	start := func(from *State, level uint32) *State {
		n := byte(len(from.ancestors)) // for another ID
		s, err := from.StartCluster(NewCluster{Cluster: ID{1, n}, FirstEpoch: ID{2, n}, Epoch: ID{3, n}, Key: ID{4}, KeyHash: [32]byte{5}, Time: 6, Level: level})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	if got := start(backup, 30).Ancestors(); got != nil {
		t.Errorf("level 30 has the ancestors %v", got)
	}
	started := start(backup, 31)
	recovered, _ := started.InEpoch(ID{7})
	recovered, _ = recovered.InEpoch(ID{8}) // as after a crash
	var snapshot bytes.Buffer
	if err := recovered.WriteSnapshot(&snapshot); err != nil {
		t.Fatal(err)
	}
	read, err := ReadSnapshot(bytes.NewReader(golden(t, "ancestors_of_level_31", snapshot.Bytes())))
	want := []Ancestor{{started.Cluster, started.Epoch, started.Revision, 6, nil}, {backup.Cluster, backup.Epoch, backup.Revision, 0, nil}}
	if err != nil || !reflect.DeepEqual(read.Ancestors(), want) || read.Digest() != recovered.Digest() {
		t.Fatalf("got %v, want %v: %v", recovered.Ancestors(), want, err)
	}
	for range maxAncestors {
		read.Revision++
		read = start(read, 31)
	}
	if len(read.ancestors) != maxAncestors {
		t.Errorf("%d ancestors", len(read.ancestors))
	}
}
