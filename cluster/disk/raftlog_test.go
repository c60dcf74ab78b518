package disk

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
)

// Raft panics if it gets an error for its term. The node must fail with the cause instead.
func TestFailedTermWriteEndsTheGoroutine(t *testing.T) {
	var failure error
	s := openTestStorage(t, t.TempDir(), Config{Hooks: Hooks{NoSync: true}, OnFailure: func(err error) { failure = err }})
	if err := s.Log.bolt.Close(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		t.Errorf("the write returned %v", s.Log.ForRaft().SetUint64(keyCurrentTerm, 2))
	}()
	if <-ended; failure == nil {
		t.Error("the failure was not reported")
	}
}

// Raft falls back to any older snapshot that is listed, and then panics at the entries that have been compacted (hashicorp/raft#85).
func TestOnlyTheNewestSnapshotIsListed(t *testing.T) {
	s := openTestStorage(t, t.TempDir(), Config{Hooks: Hooks{NoSync: true}})
	if err := errors.Join(createSnapshot(t, s, 1).Close(), createSnapshot(t, s, 2).Close()); err != nil {
		t.Fatal(err)
	}
	listed, err := s.Snapshots.List()
	if err != nil || len(listed) != 1 || listed[0].Index != 2 {
		t.Fatalf("%d snapshots are listed, want only the one at 2: %v", len(listed), err)
	}
	if err := os.WriteFile(filepath.Join(s.Snapshots.path, listed[0].ID, metaFile), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if listed, err = s.Snapshots.List(); err == nil {
		t.Errorf("the newest snapshot is corrupt, and %d are listed", len(listed))
	}
}

// Raft looks for the snapshot's last entry in the log when it matches a request (hashicorp/raft#86).
func TestCompactionKeepsTheSnapshotsLastEntry(t *testing.T) {
	s := openTestStorage(t, t.TempDir(), Config{Hooks: Hooks{NoSync: true}})
	entries := []*raft.Log{{Index: 1, Term: 1}, {Index: 2, Term: 1}, {Index: 3, Term: 1}}
	if err := errors.Join(s.Log.StoreLogs(entries), createSnapshot(t, s, 2).Close(), s.Log.DeleteRange(1, 2)); err != nil {
		t.Fatal(err)
	}
	if first, err := s.Log.FirstIndex(); err != nil || first != 2 {
		t.Errorf("the log starts at %d, want 2: %v", first, err)
	}
}
