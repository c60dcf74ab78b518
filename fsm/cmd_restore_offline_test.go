package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/basetest"
	"github.com/remit-io/remit/fsm/internal/project"
)

// goldenSnapshots returns the states of all levels, by the name of their file.
func goldenSnapshots(t *testing.T) map[string]*State {
	t.Helper()
	files, err := filepath.Glob("testdata/golden/snapshot*.hex")
	if err != nil || len(files) < 16 {
		t.Fatalf("%d snapshots, %v", len(files), err)
	}
	all := map[string]*State{}
	for _, file := range files {
		if all[filepath.Base(file)], err = ReadSnapshot(bytes.NewReader(basetest.ReadDump(t, file))); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

// A cluster that starts from a backup of any level has what a restore through the log gives it, and a cluster key.
func TestStartCluster(t *testing.T) {
	for name, backup := range goldenSnapshots(t) {
		c := NewCluster{Cluster: ID{0xe1}, FirstEpoch: ID{0xe2}, Epoch: ID{0xe3}, Key: ID{0xe4}, KeyHash: [32]byte{0xe5}, Time: 1}
		started, err := backup.StartCluster(c)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		s, err := ReadSnapshot(bytes.NewReader(snapshotOf(t, started)))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		limits := backup.rateLimits
		if backup.Level < base.LevelOfRateLimits {
			limits = DefaultRateLimits
		}
		if s.historyLimits != backup.historyLimits {
			t.Errorf("%s: the history limits are %v, want %v", name, s.historyLimits, backup.historyLimits)
		}
		if s.Cluster != c.Cluster || s.Epoch != c.Epoch || s.Level != MaxLevel || s.rateLimits != limits || s.Bytes() != started.Bytes() {
			t.Errorf("%s: cluster %s in epoch %s at level %d, with %v and %d bytes", name, s.Cluster, s.Epoch, s.Level, s.rateLimits, s.Bytes())
		}
		key, o, ok := s.Key(c.KeyHash)
		if !ok || !s.IsOperator(key.ID) || !o.IsOwner(key) {
			t.Fatalf("%s: the added key is %+v", name, key)
		}

		m := newMachine(t)
		m.must(&SetRateLimits{Limits: DefaultRateLimits})
		current := *m.store.State()
		current.Revision = 1 // as in a new cluster, since mappings are stale from the revision of the restore
		restored := current.AfterRestore(backup, c.Time)
		for was := range restored.Organisations(ID{}) {
			for p := range was.Projects("") {
				if is := s.projectIn(Scope{Organisation: was.ID, Project: p.ID}); !p.IsBuiltIn() && !bytes.Equal(projectRecords(p), projectRecords(is)) {
					t.Errorf("%s: project %s differs from that of a restore", name, p.Name)
				}
			}
		}
		epochs := map[Epoch]int{}
		for e := range s.HistoryBefore(Epoch{}, 0, 0) {
			epochs[e.Read().Epoch]++
		}
		for e := range backup.HistoryBefore(Epoch{}, 0, 0) {
			epochs[e.Read().Epoch]--
		}
		if epochs[backup.Epoch] != 0 || epochs[c.FirstEpoch] != 1 || epochs[c.Epoch] < 2 {
			t.Errorf("%s: beyond the backup's, the history has these entries by epoch: %v", name, epochs)
		}

		c.Cluster, c.FirstEpoch, c.Epoch, c.Key = ID{0xf1}, ID{0xf2}, ID{0xf3}, ID{0xf4}
		if again, err := s.StartCluster(c); err != nil || len(again.operators) != len(s.operators) {
			t.Errorf("%s: a key that the backup has is added again, or %v", name, err)
		}
	}
}

func TestStartClusterAtLevel(t *testing.T) {
	for level := uint32(1); level <= MaxLevel; level++ {
		backup := newFixtureAt(t, level).store.State()
		c := NewCluster{Cluster: ID{0xe1}, FirstEpoch: ID{0xe2}, Epoch: ID{0xe3}, Key: ID{0xe4}, KeyHash: [32]byte{0xe5}, Time: 1, Level: level}
		started, err := backup.StartCluster(c)
		if err != nil {
			t.Fatalf("level %d: %v", level, err)
		}
		if s, err := ReadSnapshot(bytes.NewReader(snapshotOf(t, started))); err != nil || s.Level != level || s.Digest() != started.Digest() {
			t.Errorf("level %d: the snapshot differs, or %v", level, err)
		}
		for _, c.Level = range []uint32{level - 1, MaxLevel + 1} {
			if _, err := backup.StartCluster(c); c.Level != 0 && err == nil {
				t.Errorf("a backup of level %d starts a cluster at level %d", level, c.Level)
			}
		}
	}
}

// projectRecords returns what a snapshot has of a project.
func projectRecords(p *Project) []byte {
	o := project.EditOrganisation(&Organisation{})
	o.AddProject(p)
	s := &State{Level: MaxLevel}
	s.organisations = s.organisations.Copy()
	s.organisations.Set("", &o.Organisation)
	var b bytes.Buffer
	_ = s.WriteSnapshot(&b) // a buffer takes everything
	return b.Bytes()
}

// The index of a project's grants is built at once, so the loader asks for its memory beforehand.
func TestRoomForIndex(t *testing.T) {
	m := newFixture(t)
	for part := range 4 {
		many := &ChangeGrants{Scope: m.scope, Rights: []SharedRights{{Permissions: []ID{newID}}}}
		for i := range 500 {
			many.Grants = append(many.Grants, GrantChange{Principal: fmt.Sprint("u", part), URI: fmt.Sprintf("/%01000d", i)})
		}
		m.apply(&PutPermission{Scope: m.scope, ID: newID, Name: "written"})
		m.must(many)
	}
	data, most := snapshotOf(t, m.store.State()), uint64(0)
	_, err := ReadSnapshotWithin(bytes.NewReader(data), func(pending uint64) bool { most = max(most, pending); return true })
	if err != nil || most < 2000*1000 {
		t.Errorf("it asks for %d bytes, and ends with %v", most, err)
	}
	if _, err := ReadSnapshotWithin(bytes.NewReader(data), func(pending uint64) bool { return pending < most }); !errors.Is(err, ErrNoRoom) {
		t.Errorf("without room, it ends with %v", err)
	}
}

// A node without room stops parsing, and aborts the restore without parsing again. If it has to apply the commit, it gets the same state as
// a node with room.
func TestParsingWithoutRoom(t *testing.T) {
	large := newFixtureWithKeys(t)
	var permissions []Body
	for i := range 2 * unguardedBytes / MaxDescriptionBytes {
		permissions = append(permissions, &PutPermission{
			Scope: large.scope, ID: ID{0xd0, byte(i), byte(i >> 8)}, Name: fmt.Sprint("p", i), Description: strings.Repeat("d", MaxDescriptionBytes),
		})
	}
	large.apply(permissions...)
	commands := restoreOf(rootID, snapshotOf(t, large.store.State().Backup()), MaxChunkBytes)
	upload, commit := commands[:len(commands)-1], commands[len(commands)-1]
	uploaded := func(room bool) *machine {
		m, asked := newFixtureWithKeys(t), &atomic.Bool{}
		m.store.LimitParsing(func(uint64) bool { asked.Store(true); return room })
		m.play(upload...)
		<-m.store.State().Parsed(backupID)
		if bytes, fits := m.store.State().ParsedBytes(backupID); !asked.Load() || fits != room || room && bytes != large.store.State().Bytes() {
			t.Fatalf("with room %t, the backup takes %d bytes and fits: %t", room, bytes, fits)
		}
		return m
	}

	aborted := uploaded(false)
	parser := aborted.store.State().upload.parser
	if r := aborted.apply(&CommitRestore{ID: backupID, Epoch: ID{0xe3}})[0]; r.Err == nil || aborted.store.State().upload != nil || parser.stateAgain != nil {
		t.Errorf("an abort leads to %v, and parses the backup: %t", r.Err, parser.stateAgain != nil)
	}
	with, without := uploaded(true), uploaded(false)
	with.mustBy(commit)
	without.mustBy(commit)
	if !bytes.Equal(snapshotOf(t, with.store.State()), snapshotOf(t, without.store.State())) {
		t.Error("the state depends on the node's memory")
	}
}
