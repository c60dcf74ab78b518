package fsm

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/codec"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

var (
	backupID = ID{0xba}
	newEpoch = ID{0xee}
)

// restoreOf returns the commands that restore a backup, in chunks of this size.
func restoreOf(key ID, backup []byte, size int) []*Command {
	commands := []*Command{by(key, &BeginRestore{backupID, uint64(len(backup))})}
	offset := uint64(0)
	for chunk := range slices.Chunk(backup, size) {
		commands = append(commands, by(key, &RestoreChunk{backupID, offset, chunk}))
		offset += uint64(len(chunk))
	}
	return append(commands, by(key, &CommitRestore{backupID, sha256.Sum256(backup), newEpoch, 0, false}))
}

// backupOf returns a backup of another cluster, with other content than the fixture.
func backupOf(t testing.TB, level uint32) (*State, []byte) {
	t.Helper()
	source := newMachineAt(t, level)
	source.must(&PutPermission{source.scope, newID, "doc.print", "", nil})
	source.must(&PutGrant{source.scope, "usr_7", "/printers", []ID{newID}, nil})
	source.must(&CreateProject{Scope{Organisation: source.scope.Organisation, Project: ID{61}}, "beta"})
	source.grantMany("u", base.MaxRemovedAtOnce+2, func(i int) string { return ManagementURI(source.scope.Organisation, "project", "beta", fmt.Sprint(i)) })
	source.must(&DeleteProject{Scope{Organisation: source.scope.Organisation, Project: ID{61}}}) // something to sweep
	if level >= base.LevelOfClusters {
		source.mustBy(sent(rootID, ID{0xf1}, 1, &PutPermission{source.scope, readID, "doc.read", "", nil}))
		source.mustBy(by(rootID, &BeginRestore{ID{0xf2}, 10}))
	}
	state := *source.store.State()
	state.Cluster, state.Epoch, state.Secret = ID{0xc0}, ID{0xe0}, [32]byte{0x50}
	return &state, snapshotOf(t, &state)
}

func TestRestoreOfBackup_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for level := uint32(1); level <= MaxLevel; level++ {
		backup, data := backupOf(t, level)
		for _, size := range []int{1000, 8 << 10, MaxChunkBytes} {
			for _, batch := range []int{1, 3, 1000} {
				m := newFixtureWithKeys(t)
				m.mustBy(sent(rootID, ID{0xaa}, 1, &PutPermission{m.scope, ID{70}, "doc.sign", "", nil}))
				before := m.store.State()
				commands := restoreOf(rootID, data, size)
				var results []Result
				for chunk := range slices.Chunk(commands, batch) {
					results = append(results, m.play(chunk...)...)
					if batch == 3 {
						m.restart()
					}
				}
				received := uint64(0)
				for i, r := range results {
					if r.Err != nil {
						t.Fatalf("%T: %v", commands[i].Body, r.Err)
					}
					if c, ok := commands[i].Body.(*RestoreChunk); ok {
						if received += uint64(len(c.Data)); r.Received != received {
							t.Errorf("%d bytes are received, want %d", r.Received, received)
						}
					}
				}
				s := m.store.State()
				if s.Cluster != before.Cluster || s.Level != MaxLevel || s.Epoch != newEpoch || s.Revision != m.index || s.Secret != backup.Secret {
					t.Errorf("restored to cluster %s, level %d, epoch %s, revision %d", s.Cluster, s.Level, s.Epoch, s.Revision)
				}
				want := *backup.Backup()
				want.Cluster, want.Level, want.Epoch = s.Cluster, s.Level, s.Epoch
				want.ancestors = []Ancestor{{backup.Cluster, backup.Epoch, backup.Revision, backup.LastChanged(), nil}}
				if !bytes.Equal(content(t, s), content(t, &want)) || !slices.Equal(slices.Collect(s.Sweeping()), slices.Collect(want.Sweeping())) {
					t.Error("the content is not the backup's")
				}
				if _, _, _, ok := s.Restoring(); ok {
					t.Error("the backup is still being restored")
				}
				if _, ok := s.Remembered(rootID, ID{0xaa}); !ok {
					t.Error("the cluster's own requests are forgotten")
				}
				if _, ok := s.Remembered(rootID, ID{0xf1}); ok {
					t.Error("the backup's requests are remembered")
				}
				if !m.allows("usr_7", "/printers/3", "doc.print") || m.allows("usr_1", "/project/456", "doc.read") {
					t.Error("checks are not the backup's")
				}
				// The cluster works as before.
				for i := 0; m.store.State().IsSweeping(builtInScope); i++ {
					if m.must(&Sweep{builtInScope, 1000, false}); i > 10 {
						t.Fatal("the sweep does not end")
					}
				}
				m.restart()
				if again := m.play(commands[len(commands)-1])[0]; again.Err == nil || again.Err.Code != CodeFailedPrecondition {
					t.Errorf("another commit came to %+v", again)
				}
			}
		}
	}
}

// TestRestoreKeepsStops: whoever was stopped after the backup stays so, even the backup's last cluster key.
func TestRestoreKeepsStops(t *testing.T) {
	play := func(batch int) *State {
		m := newFixtureWithKeys(t)
		data := snapshotOf(t, m.store.State())
		second := ID{0x77}
		all := []*Command{
			by(rootID, &Stop{Scope: m.scope, Principal: "agent:late"}),
			by(rootID, &CreateKey{Scope: builtInScope, ID: second, Name: "second", Hash: [32]byte{0x77}, Role: builtInRoleID(RoleOwner), Operator: true}),
			by(second, &Stop{Scope: builtInScope, Principal: KeyPrincipal(rootID)}),
		}
		all = append(all, restoreOf(second, data, MaxChunkBytes)...)
		for chunk := range slices.Chunk(all, batch) {
			for i, r := range m.play(chunk...) {
				if r.Err != nil {
					t.Fatalf("%T: %v", chunk[i].Body, r.Err)
				}
			}
		}
		if !m.project().IsStopped("agent:late") {
			t.Error("the agent goes on")
		}
		o, _ := m.store.State().Organisation(builtInScope.Organisation)
		if p, _ := o.Project(BuiltInProject); !p.IsStopped(KeyPrincipal(rootID)) || !m.store.State().IsOperator(second) {
			t.Error("the current cluster key has not replaced the stopped one")
		}
		return m.store.State()
	}
	if one, all := play(1), play(100); one.Digest() != all.Digest() {
		t.Error("another batch makes another state")
	}
}

// TestRestoreInOneBatch: commands before the commit act on the old state, and those after it on the
// new one.
func TestRestoreInOneBatch(t *testing.T) {
	_, data := backupOf(t, MaxLevel)
	commands := restoreOf(rootID, data, MaxChunkBytes)
	play := func(batch int) *State {
		m := newFixtureWithKeys(t)
		before := by(rootID, &PutPermission{m.scope, ID{70}, "doc.before", "", nil})
		behind := by(rootID, &PutPermission{m.scope, ID{71}, "doc.behind", "", nil})
		all := append(append([]*Command{before}, commands...), behind, by(appKey, &PutPermission{m.scope, ID{72}, "doc.gone", "", nil}), byCluster(&Checkpoint{}))
		for chunk := range slices.Chunk(all, batch) {
			m.play(chunk...)
		}
		p := m.project()
		_, first := p.Permission("doc.before")
		_, second := p.Permission("doc.behind")
		_, third := p.Permission("doc.gone") // of a key that the backup does not have
		if first || !second || third {
			t.Errorf("in batches of %d: before %v, behind %v, of a key that is gone %v", batch, first, second, third)
		}
		if s, err := checkpointBy(m, m.index); err != nil || s.Digest() != m.store.State().Digest() {
			t.Errorf("the checkpoint behind it: %v", err)
		}
		return m.store.State()
	}
	one, all := play(1), play(100)
	if one.Digest() != all.Digest() || !bytes.Equal(snapshotOf(t, one), snapshotOf(t, all)) {
		t.Error("another batch makes another state")
	}
}

func TestChunks(t *testing.T) {
	m := newFixtureWithKeys(t)
	root := func(body Body) *Command { return by(rootID, body) }
	chunk := func(offset uint64, data string) *Command {
		return root(&RestoreChunk{backupID, offset, []byte(data)})
	}
	m.refuses(root(&BeginRestore{ID{}, 10}), because(base.BackupIDNotNamed))
	m.refuses(root(&BeginRestore{backupID, 0}), because(base.BackupSizeWrong, 0, 4294967296))
	m.refuses(root(&BeginRestore{backupID, MaxBackupBytes + 1}), because(base.BackupSizeWrong, 4294967297))
	m.refuses(chunk(0, "x"), because(base.RestoreEnded))
	m.refuses(root(&CommitRestore{backupID, [32]byte{}, newEpoch, 0, false}), because(base.RestoreEnded))
	for _, body := range []Body{&BeginRestore{backupID, 10}, &RestoreChunk{backupID, 0, []byte("x")}, &CommitRestore{backupID, [32]byte{}, newEpoch, 0, false}} {
		m.refuses(by(editorKey, body), because(base.OperatorRequired))
	}
	m.mustBy(root(&BeginRestore{backupID, 10}))
	received := func(want uint64, c *Command) {
		t.Helper()
		if r := m.mustBy(c); r.Received != want {
			t.Errorf("%d bytes are received, want %d", r.Received, want)
		}
		m.restart()
		if id, size, n, ok := m.store.State().Restoring(); !ok || id != backupID || size != 10 || n != want {
			t.Errorf("%s has %d of %d bytes, %v", id, n, size, ok)
		}
	}
	stays := func(c *Command, want refusal) {
		t.Helper()
		before := m.store.State()
		if r := m.play(c)[0]; !want.Is(r.Err) || before.upload != m.store.State().upload {
			t.Errorf("%+v came to %+v", c.Body, r)
		}
	}
	received(4, chunk(0, "abcd"))
	received(4, chunk(0, "abcd")) // sent again, because the response was lost
	received(4, chunk(2, "cd"))
	stays(chunk(5, "f"), because(base.ChunkOutOfOrder, 5, 4))
	stays(chunk(3, "de"), because(base.ChunkOutOfOrder, 3, 4))
	stays(chunk(4, ""), because(base.ChunkSizeWrong, 0, MaxChunkBytes))
	stays(chunk(4, strings.Repeat("x", MaxChunkBytes+1)), because(base.ChunkSizeWrong, MaxChunkBytes+1))
	stays(chunk(4, "efghijk"), because(base.ChunkBeyondBackup, 7, 4, 10))
	stays(chunk(1<<64-1, "xy"), because(base.ChunkBeyondBackup, 2, 10))
	stays(root(&RestoreChunk{ID{1}, 4, []byte("e")}), because(base.RestoreEnded, ID{1}))
	stays(root(&CommitRestore{ID{1}, [32]byte{}, newEpoch, 0, false}), because(base.RestoreEnded, ID{1}))
	stays(root(&CommitRestore{backupID, [32]byte{}, ID{}, 0, false}), because(base.EpochNotNew))
	stays(root(&CommitRestore{backupID, [32]byte{}, m.store.State().Epoch, 0, false}), because(base.EpochNotNew))
	received(10, chunk(4, "efghij"))
	received(10, chunk(4, "efghij"))
	repeated := sent(rootID, ID{0xaa}, 1, &RestoreChunk{backupID, 4, []byte("efghij")})
	m.mustBy(repeated)
	if r := m.mustBy(repeated); !r.Repeated || r.Received != 10 {
		t.Errorf("a chunk under its request id again came to %+v", r)
	}
	m.mustBy(root(&BeginRestore{ID{1}, 3}))
	if id, size, n, _ := m.store.State().Restoring(); id != (ID{1}) || size != 3 || n != 0 {
		t.Errorf("begun again, %s has %d of %d bytes", id, n, size)
	}
}

// TestEarlyCommit: a client that commits too early is rejected before the log. In the log, such a
// commit ends the restore: the cluster uses it for restores that nobody continues.
func TestEarlyCommit(t *testing.T) {
	for arrived := range 2 {
		m := newFixtureWithKeys(t)
		m.mustBy(by(rootID, &BeginRestore{backupID, 10}))
		if arrived > 0 {
			m.mustBy(by(rootID, &RestoreChunk{backupID, 0, []byte("a")}))
		}
		before := m.store.State()
		want := because(base.BackupIncomplete, arrived, 10)
		commit := &CommitRestore{ID: backupID, Epoch: newEpoch}
		if _, err := before.Try(by(rootID, commit)); !want.Is(err) {
			t.Errorf("an operator's comes to %v before the log, want %v", err, want)
		}
		if before.upload == nil {
			t.Error("to ask changed something")
		}
		if r := m.play(byCluster(commit))[0]; !want.Is(r.Err) {
			t.Errorf("the cluster's came to %+v, want %v", r, want)
		}
		if _, _, _, ok := m.store.State().Restoring(); ok {
			t.Error("the backup is still being restored")
		}
		if !bytes.Equal(content(t, m.store.State()), content(t, before)) {
			t.Error("something else changed")
		}
		m.refuses(by(rootID, &RestoreChunk{backupID, uint64(arrived), []byte("b")}), because(base.RestoreEnded))
	}
}

// TestCommitFails: a backup that cannot be restored is dropped, and nothing else changes.
func TestCommitFails(t *testing.T) {
	_, good := backupOf(t, MaxLevel)
	ofLevel := func(level uint32, good []byte) []byte {
		data := bytes.Clone(good)
		data[len(snapshotMagic)+4] = byte(level)
		return withTrailer(t, data)
	}
	nobody, _ := backupOf(t, 1)
	nobody.operators = nil
	ended := newFixtureWithKeys(t).store.State()
	ended.operators = []ID{invalidKey}
	for name, c := range map[string]struct {
		data []byte
		sum  func([]byte) [32]byte
		want refusal
	}{
		"another sum":           {good, func([]byte) [32]byte { return [32]byte{1} }, because(base.BackupSumWrong)},
		"damaged":               {append(bytes.Clone(good), 1), nil, because(base.BackupDamaged)},
		"no snapshot":           {[]byte("hello"), nil, because(base.BackupDamaged)},
		"a level to come":       {ofLevel(MaxLevel+1, good), nil, because(base.LevelTooLowOfBackup, MaxLevel+1, MaxLevel)},
		"without an operator":   {snapshotOf(t, nobody), nil, because(base.BackupNoOperator)},
		"an operator who ended": {snapshotOf(t, ended), nil, because(base.BackupNoOperator)},
		"of nothing":            {snapshotOf(t, &State{}), nil, because(base.BackupNoOperator)},
	} {
		m := newFixtureWithKeys(t)
		before := m.store.State()
		commands := restoreOf(rootID, c.data, MaxChunkBytes)
		commit := commands[len(commands)-1]
		if c.sum != nil {
			commit.Body.(*CommitRestore).SHA256 = c.sum(c.data)
		}
		for _, c := range commands[:len(commands)-1] {
			m.mustBy(c)
		}
		if _, err := m.store.State().Try(commit, byCluster(&PutPermission{Scope: m.scope})); err == nil {
			t.Errorf("%s: a later part of the change fails, and the change does not", name)
		}
		if _, err := m.store.State().Try(commit); err != nil {
			t.Errorf("%s: it is refused before the log, where it would not end: %v", name, err)
		}
		if r := m.play(commit)[0]; !c.want.Is(r.Err) {
			t.Errorf("%s: it came to %+v", name, r)
		}
		if _, _, _, ok := m.store.State().Restoring(); ok {
			t.Errorf("%s: it is still being restored", name)
		}
		if !bytes.Equal(content(t, m.store.State()), content(t, before)) {
			t.Errorf("%s: something changed", name)
		}
	}
}

// TestParsing: a complete backup is parsed in the background. The parser stops when the backup is
// not needed any more.
func TestParsing(t *testing.T) {
	_, data := backupOf(t, MaxLevel)
	m := newFixtureWithKeys(t)
	goroutines := runtime.NumGoroutine()
	commands := restoreOf(rootID, data, MaxChunkBytes)
	last := len(commands) - 1
	if _, err := m.store.State().Try(commands[last]); err == nil {
		t.Error("a commit before anything is not refused")
	}
	m.play(commands[0])
	if m.store.State().Parsed(backupID) != nil {
		t.Error("a backup is parsed of which nothing is there")
	}
	m.play(commands[:last]...)
	parse := m.store.State().upload.parser
	<-m.store.State().Parsed(backupID)
	if parse.sum != sha256.Sum256(data) || m.store.State().Parsed(ID{1}) != nil {
		t.Error("it is said to be parsed and is not, or another is")
	}
	m.must(&Sweep{m.scope, 1, true})
	if m.store.State().upload.parser != parse || parse.abandoned.Load() {
		t.Error("the next command began anew")
	}
	// A node that loads a snapshot with the upload parses it again.
	if err := m.store.Restore(bytes.NewReader(snapshotOf(t, m.store.State()))); err != nil {
		t.Fatal(err)
	}
	again := m.store.State().upload.parser
	if again == parse || !parse.abandoned.Load() {
		t.Error("the old parse is not given up")
	}
	<-again.done
	if again.err != nil || again.sum != sha256.Sum256(data) {
		t.Errorf("parsed again, it came to %v", again.err)
	}
	m.play(commands[:last]...)
	m.must(&BeginRestore{ID{1}, 5})
	until(t, "nothing is parsed any more", func() bool { return runtime.NumGoroutine() <= goroutines })

	given := &backupParser{done: make(chan struct{}), chunks: func() [][]byte { return [][]byte{data} }}
	given.abandoned.Store(true)
	if state, err := given.wait(); !errors.Is(err, errAbandoned) || state != nil {
		t.Errorf("a parse that was given up came to %v", given.err)
	}
	if _, err := (&chunkReader{given, [][]byte{data}}).Read(make([]byte, 10)); err != errAbandoned {
		t.Errorf("it is read on: %v", err)
	}
}

// TestSameLogSameRestore_Long applies one log, with good and bad restores between other writes, in
// batches of several sizes and through snapshots.
func TestSameLogSameRestore_Long(t *testing.T) {
	testsize.Slow(t)
	_, backup := backupOf(t, MaxLevel)
	for seed := range uint64(6) {
		r := rand.New(rand.NewPCG(seed, 3))
		source := newFixtureWithKeys(t)
		start := source.store.State()
		var logs []LogEntry
		for i := range 12 {
			data := backup
			if r.IntN(3) == 0 {
				data = data[:r.IntN(len(data)-1)+1]
			}
			for _, c := range restoreOf(rootID, data, 2000+r.IntN(MaxChunkBytes)) {
				if commit, ok := c.Body.(*CommitRestore); ok {
					commit.Epoch = ID{0xee, byte(i)}
					if r.IntN(4) == 0 {
						commit.SHA256[3]++
					}
				}
				if _, ok := c.Body.(*RestoreChunk); ok && r.IntN(8) == 0 {
					continue // the commit comes too early
				}
				c.Envelope.Content = r.Uint64()
				for range 1 + r.IntN(5)/4 { // seldom twice
					logs = append(logs, source.log(c))
				}
				logs = append(logs, source.log(by(rootID, &PutPermission{source.scope, ID(randomID(r)), fmt.Sprint("doc.", r.IntN(9)), "", nil})))
				if r.IntN(8) == 0 {
					logs = append(logs, source.log(&Command{Body: &Checkpoint{}}))
				}
				if r.IntN(9) == 0 {
					break
				}
			}
		}
		play := func(batch int, snapshots bool) *State {
			m := newMachine(t)
			m.store.publish(start)
			for chunk := range slices.Chunk(logs, batch) {
				m.store.ApplyBatch(chunk)
				if snapshots && chunk[0].Index%3 == 0 {
					m.restart()
				}
			}
			return m.store.State()
		}
		want := play(1, false)
		if want.Epoch == start.Epoch {
			t.Fatalf("seed %d: nothing was restored", seed)
		}
		for _, batch := range []int{1, 2, 7, len(logs)} {
			if got := play(batch, batch < 10); got.Digest() != want.Digest() || !bytes.Equal(snapshotOf(t, got), snapshotOf(t, want)) {
				t.Errorf("seed %d: batches of %d give another state", seed, batch)
			}
		}
	}
}

func TestCraftedRestores(t *testing.T) {
	cluster := raw(t, codec.RecordCluster, &clusterRecord{Cluster: ID{1}})
	begun := raw(t, codec.RecordUpload, &uploadRecord{backupID, 10})
	chunk := func(n int) rawRecord { return raw(t, codec.RecordChunk, &chunkRecord{make([]byte, n)}) }
	for name, c := range map[string]struct {
		level   uint32
		records []rawRecord
		wrong   string
	}{
		"all well":           {2, []rawRecord{cluster, begun, chunk(4), chunk(6)}, ""},
		"at level 1":         {1, []rawRecord{cluster, begun}, "level 1"},
		"twice":              {2, []rawRecord{cluster, begun, begun}, "duplicate"},
		"without an id":      {2, []rawRecord{cluster, raw(t, codec.RecordUpload, &uploadRecord{ID{}, 10})}, "10 bytes"},
		"of nothing":         {2, []rawRecord{cluster, raw(t, codec.RecordUpload, &uploadRecord{backupID, 0})}, "0 bytes"},
		"too large":          {2, []rawRecord{cluster, raw(t, codec.RecordUpload, &uploadRecord{backupID, MaxBackupBytes + 1})}, "4294967297 bytes"},
		"a chunk before it":  {2, []rawRecord{cluster, chunk(1), begun}, "precedes its restore"},
		"an empty chunk":     {2, []rawRecord{cluster, begun, chunk(0)}, "0 bytes at offset 0"},
		"a chunk beyond it":  {2, []rawRecord{cluster, begun, chunk(4), chunk(7)}, "7 bytes at offset 4 of 10"},
		"too large a chunk":  {2, []rawRecord{cluster, raw(t, codec.RecordUpload, &uploadRecord{backupID, 1 << 30}), chunk(MaxChunkBytes + 1)}, "524289 bytes"},
		"a chunk of nothing": {2, []rawRecord{cluster, chunk(1)}, "precedes its restore"},
	} {
		state, err := ReadSnapshot(bytes.NewReader(craftAt(t, c.level, c.records...)))
		switch {
		case c.wrong == "" && (err != nil || state.upload.received != 10):
			t.Errorf("%s: %+v, %v", name, state, err)
		case c.wrong != "" && (err == nil || !strings.Contains(err.Error(), c.wrong) || strings.Contains(err.Error(), "%!")):
			t.Errorf("%s: %v, want %q", name, err, c.wrong)
		}
	}
}
