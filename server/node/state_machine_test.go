package node

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/seed"
)

var errFull = errors.New("no space left on device")

// A sink implements raft.SnapshotSink.
type sink struct {
	bytes.Buffer
	room              int
	closed, cancelled bool
}

func (s *sink) Write(p []byte) (int, error) {
	if s.Len()+len(p) > s.room {
		return 0, errFull
	}
	return s.Buffer.Write(p)
}
func (s *sink) ID() string    { return "snapshot" }
func (s *sink) Close() error  { s.closed = true; return nil }
func (s *sink) Cancel() error { s.cancelled = true; return nil }

// A snapshot that does not fit on the disk is given up. Another one restores the state, also in a new epoch.
func TestSnapshots(t *testing.T) {
	halt := func(err error) { t.Error(err) }
	machine := stateMachine{fsm.NewStore(halt)}
	recovered := recovering{stateMachine: machine, epoch: seed.NewID()}
	if _, err := recovered.Snapshot(); err == nil {
		t.Error("an empty node was recovered")
	}
	create := &fsm.Command{Body: &fsm.Init{
		Cluster: seed.NewID(), Epoch: seed.NewID(), Level: 1,
		CreateOrganisation: fsm.CreateOrganisation{
			Organisation: seed.NewID(), Name: "acme", BuiltIn: seed.NewID(), Project: seed.NewID(), ProjectName: "production",
			Key: seed.NewID(), KeyName: "root",
		},
	}}
	data, err := create.Encode()
	if err != nil {
		t.Fatal(err)
	}
	logs := []*raft.Log{{Index: 1, Type: raft.LogConfiguration, Data: []byte("members")}, {Index: 2, Type: raft.LogCommand, Data: data}}
	if results := machine.ApplyBatch(logs); results[0] != nil || results[1].(*fsm.Result).Err != nil {
		t.Fatalf("the log came to %+v", results)
	}
	for name, take := range map[string]func() (raft.FSMSnapshot, error){"now": machine.Snapshot, "recovered": recovered.Snapshot} {
		snapshot, err := take()
		if err != nil {
			t.Fatal(err)
		}
		full := &sink{room: 100}
		if err := snapshot.Persist(full); !errors.Is(err, errFull) || !full.cancelled || full.closed {
			t.Errorf("%s, on a full disk: %v, cancelled %v, closed %v", name, err, full.cancelled, full.closed)
		}
		written := &sink{room: 1 << 20}
		if err := snapshot.Persist(written); err != nil || written.cancelled || !written.closed {
			t.Fatalf("%s: %v, cancelled %v, closed %v", name, err, written.cancelled, written.closed)
		}
		snapshot.Release()
		other := stateMachine{fsm.NewStore(halt)}
		if err := other.Restore(io.NopCloser(written)); err != nil {
			t.Fatal(err)
		}
		want := machine.State().Epoch
		if name == "recovered" {
			want = recovered.epoch
		}
		if got := other.State(); got.Revision != 2 || got.Epoch != want {
			t.Errorf("%s: restored to revision %d in epoch %v, want %v", name, got.Revision, got.Epoch, want)
		}
	}
}
