package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/basetest"
	"github.com/remit-io/remit/fsm/internal/codec"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// goldenFiles returns the bytes of the golden files whose names match.
func goldenFiles(f *testing.F, pattern string) (all [][]byte) {
	f.Helper()
	paths, err := filepath.Glob(filepath.Join("testdata", "golden", pattern))
	if err != nil || len(paths) == 0 {
		f.Fatalf("no golden files %q: %v", pattern, err)
	}
	for _, path := range paths {
		all = append(all, basetest.ReadDump(f, path))
	}
	return all
}

// FuzzCommand_Long: no bytes make a node panic or allocate without limit. A command that decodes can be
// encoded and decoded again without a difference. The state that it leads to survives a snapshot.
func FuzzCommand_Long(f *testing.F) {
	testsize.Slow(f)
	for _, data := range goldenFiles(f, "[0-9]*.hex") {
		f.Add(data[:len(data)-checksumBytes])
	}
	fixture := newFixtureWithKeys(f)
	bodies := []Body{
		&PutPermission{fixture.scope, newID, "doc.print", "", nil},
		&UpdatePermission{fixture.scope, readID, "doc.open", "", nil},
		&DeletePermission{fixture.scope, readID},
		&PutRole{fixture.scope, newID, "printer", "", []ID{readID}, nil, nil},
		&UpdateRole{fixture.scope, editorID, "", "", nil, nil, nil},
		&DeleteRole{fixture.scope, editorID},
		&PutGrant{fixture.scope, "usr_1", "/project/456", []ID{readID}, []ID{editorID}},
		&Revoke{fixture.scope, "usr_1", "/project/456", []ID{shareID}, []ID{editorID}},
		&Sweep{fixture.scope, -1, true},
		&PutGrant{builtInScope, KeyPrincipal(emptyKey), own("project", "production"), []ID{permissionID("role.get")}, []ID{roleViewer}},
		&Revoke{builtInScope, KeyPrincipal(rootID), own(), nil, []ID{roleOwner}},
		&Sweep{builtInScope, 1, false},
		&CreateOrganisation{newID, "new", ID{90}, ID{91}, "default", ID{92}, "first", [32]byte{92}},
		&UpdateOrganisation{acmeScope.Organisation, "renamed"},
		&DeleteOrganisation{acmeScope.Organisation},
		&CreateProject{Scope{Organisation: fixture.scope.Organisation, Project: newID}, "staging"},
		&DeleteProject{fixture.scope},
		newKey(builtInScope, newID, roleOwner),
		&CreateKey{acmeBuiltIn, newID, "k", hashOf(invalidKey), ID{}, true, "", false},
		&InvalidateKey{builtInScope, editorKey},
		&SweepKeys{2},
		&RaiseLevel{2},
		&Checkpoint{},
		&BeginRestore{backupID, 3},
		&RestoreChunk{backupID, 0, []byte("abc")},
		&EndAccess{builtInScope, 70},
		fixture.requiring(writeID, readID), fixture.reserving(shareID), fixture.stopOn("usr_1", "/project", readID), fixture.startOn(Everyone, "/project"),
		&Transaction{Parts: []*Command{
			part(fixture.stopOn("usr_1", "/project/456")), part(&MoveResource{fixture.scope, "/project", "/p"}), part(&RemoveResource{fixture.scope, "/p", true}),
		}},
		&Transaction{},
		&Transaction{Parts: []*Command{
			part(&PutPermission{fixture.scope, newID, "doc.print", "", nil}), part(&PutGrant{fixture.scope, "usr_1", "/", []ID{newID}, nil}),
			part(&DeletePermission{fixture.scope, readID}), part(&DeletePermission{fixture.scope, newID}), part(&InvalidateKey{builtInScope, editorKey}),
		}},
	}
	_, backup := backupOf(f, 1)
	for _, c := range restoreOf(rootID, backup, MaxChunkBytes) {
		bodies = append(bodies, c.Body)
	}
	for _, body := range bodies {
		for _, c := range []*Command{byCluster(body), by(rootID, body, [2]string{"role.get", own("role", "x")}), by(appKey, body)} {
			data, err := c.Encode()
			if err != nil {
				f.Fatal(err)
			}
			f.Add(data[:len(data)-checksumBytes])
		}
	}
	for _, data := range hostile() {
		if len(data) < 1000 { // large inputs make fuzzing slow
			f.Add(append([]byte{commandFormat, byte(KindGrant)}, data...))
		}
	}
	// One of the states needs sweeps.
	fixture.must(&PutRole{fixture.scope, ID{30}, "dead", "", nil, nil, nil})
	fixture.must(&PutGrant{fixture.scope, "usr_9", "/", nil, []ID{{30}}})
	alive := fixture.store.State()
	fixture.must(&DeleteRole{fixture.scope, ID{30}})
	short := fixture.store.State().history
	fixture.grantMany("u", base.MaxRemovedAtOnce+2, func(i int) string { return ManagementURI(builtInScope.Organisation, "project", "beta", fmt.Sprint(i)) })
	granted := *fixture.store.State()
	granted.history = short // a thousand entries that are alike would take most of the time of each input
	fixture.store.publish(&granted)
	fixture.must(&CreateProject{Scope{Organisation: builtInScope.Organisation, Project: ID{61}}, "beta"})
	fixture.must(&DeleteProject{Scope{Organisation: builtInScope.Organisation, Project: ID{61}}})
	fixture.must(&SweepKeys{2})
	sweeping := fixture.store.State()
	commands := restoreOf(rootID, backup, MaxChunkBytes)
	var arriving *State
	for _, c := range commands[:len(commands)-1] {
		fixture.mustBy(sent(rootID, ID{0xaa, byte(fixture.index)}, 7, c.Body))
		if arriving == nil {
			arriving = fixture.store.State()
		}
	}
	restoring := fixture.store.State()
	_, _ = restoring.upload.parser.wait() // another store may stop its parser
	old := *alive
	old.Level, old.requests, old.sum = 1, idempotencyRecords{}, 0
	old.recount(alive.Level)
	states := []*State{{}, &old, alive, sweeping, arriving, restoring}
	var snapshots, records [][]byte
	for _, state := range states {
		snapshots, records = append(snapshots, whole(f, state)), append(records, content(f, state))
	}

	f.Fuzz(func(t *testing.T, data []byte) {
		if len(data) > MaxCommandBytes {
			return
		}
		if c, err := DecodeCommand(data); err == nil {
			t.Logf("a checksum by chance: %+v", c)
		}
		data = seal(data) // otherwise nearly all data would be refused
		var c *Command
		var err error
		if n := allocated(func() { c, err = DecodeCommand(data) }); n > 128<<20 {
			t.Errorf("%d bytes allocated for %d", n, len(data))
		}
		if err != nil {
			return
		}
		again, err := c.Encode()
		if err != nil {
			var refused *Error
			if !errors.As(err, &refused) { // the command can become too large
				t.Fatal(err)
			}
			return
		}
		if second, err := DecodeCommand(again); err != nil || !reflect.DeepEqual(c, second) {
			t.Fatalf("%+v comes back as %+v, %v", c, second, err)
		}
		if canBePart(c.Body) && len(data) < 64<<10 {
			next := &Command{Envelope{Requires: c.Envelope.Requires, Until: c.Envelope.Until}, c.Body}
			checkTransaction(t, alive, transaction(c.Envelope.Key, part(&PutGroup{fixture.scope, "group:new", ""}), next))
		}
		for i, state := range states {
			_, refusal := state.Try(c)
			store := newStore(t)
			store.publish(state)
			next := state.Revision + 1
			logs := []LogEntry{{Index: next, Command: data}, {Index: next + 1, Command: again}}
			results := store.ApplyBatch(logs)
			first, second := *results[0], *results[1]
			_, commits := c.Body.(*CommitRestore) // which may fail in the log only
			if (refusal == nil) != (first.Err == nil) && !commits {
				t.Errorf("asked before: %v, applied: %v", refusal, first.Err)
			}
			if _, kept := store.State().Remembered(c.Envelope.Key, c.Envelope.Request); kept && (!second.Repeated || !reflect.DeepEqual(second.Err, base.WithMessage(base.StoredError(first.Err, state.Level)))) {
				t.Errorf("the repetition came to %+v, after %+v", second, first)
			}
			if !bytes.Equal(whole(t, state), snapshots[i]) {
				t.Error("the command changed the state before it")
			}
			if err := checkUsage(store.State()); err != nil {
				t.Error(err)
			}
			after := whole(t, store.State())
			if first.Err != nil && !bytes.Equal(content(t, store.State()), records[i]) {
				t.Errorf("refused with %v, and yet something changed", first.Err)
			}
			back, err := ReadSnapshot(bytes.NewReader(after))
			if err != nil {
				t.Fatalf("the state after it cannot be read: %v", err)
			}
			if back.Digest() != store.State().Digest() || !bytes.Equal(whole(t, back), after) {
				t.Error("a snapshot changed the state")
			}
		}
	})
}

// FuzzSnapshot: no bytes make the reader panic or allocate without limit. A state that can be read
// can be written and read again without a difference. Each input is also tried with the right
// checksum, or nearly all would fail early.
func FuzzSnapshot(f *testing.F) {
	for _, data := range goldenFiles(f, "snapshot*.hex") {
		f.Add(data)
	}
	f.Add(whole(f, &State{}))
	f.Add(whole(f, newFixtureWithKeys(f).store.State()))
	restricted := newFixture(f) // much smaller than the golden snapshot with rules
	restricted.apply(restricted.requiring(writeID, readID), restricted.reserving(shareID), restricted.stopOn("usr_1", "/a"), restricted.stopOn(Everyone, "/a", readID))
	f.Add(whole(f, restricted.store.State()))
	for _, data := range hostile() {
		if len(data) < 1000 {
			f.Add(craft(f, rawRecord{codec.RecordProject, []byte(data)}))
		}
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, data := range [][]byte{data, withTrailer(t, data)} {
			var state *State
			var err error
			if n := allocated(func() { state, err = ReadSnapshot(bytes.NewReader(data)) }); n > 64<<20+64*uint64(len(data)) {
				t.Errorf("%d bytes allocated for %d", n, len(data))
			}
			if err != nil {
				continue
			}
			written := whole(t, state)
			again, err := ReadSnapshot(bytes.NewReader(written))
			if err != nil {
				t.Fatalf("the state that was read writes what cannot be read: %v", err)
			}
			if again.Digest() != state.Digest() || !bytes.Equal(whole(t, again), written) {
				t.Error("a snapshot changed the state")
			}
			if err := checkUsage(state); err != nil {
				t.Error(err)
			}
			for o := range state.organisations.From("") {
				for p := range o.Projects("") {
					p.Check("u", []string{"/a"}, []string{"document.open"})
				}
				o.Holds("u", "role.get", ManagementURI(o.ID))
			}
			// Every state can be swept.
			b := newBatch(state)
			for scope := range state.Sweeping() {
				b.apply(byCluster(&Sweep{scope, 100, true}), 0)
			}
			b.apply(byCluster(&SweepKeys{100}), 0)
			swept := whole(t, b.finish(state.Revision))
			if _, err := ReadSnapshot(bytes.NewReader(swept)); err != nil {
				t.Fatalf("a sweep left what cannot be read: %v", err)
			}
		}
	})
}

// withTrailer replaces everything after the last valid record by the right trailer.
func withTrailer(t *testing.T, data []byte) []byte {
	in := newSnapshotReader(bytes.NewReader(data))
	if err := in.header(&State{}); err != nil {
		return data
	}
	var records []rawRecord
	for {
		kind, record, err := in.record()
		if err != nil || kind == codec.RecordTrailer {
			return craft(t, records...)
		}
		records = append(records, rawRecord{kind, bytes.Clone(record)})
	}
}
