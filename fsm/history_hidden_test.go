package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

func redundant(c *Command) *Command {
	c.Envelope.Redundant = true
	return c
}

// recorded applies a command that has to succeed, and returns its entry in the history, or an empty one, and that entry's size.
func (m *machine) recorded(c *Command) (*Entry, int) {
	m.t.Helper()
	m.mustBy(c)
	for stored := range m.store.State().HistoryBefore(Epoch{}, 0, 0) {
		if e := stored.Read(); e.Revision == m.index {
			return e, stored.Bytes()
		}
		break
	}
	return &Entry{}, 0
}

// Each command changes one record. When it is repeated, it is a no-op on the same record.
func TestNoOpsAreRecorded(t *testing.T) {
	s := newMachine(t).scope
	grant, revoke := &PutGrant{s, "u", "/a", []ID{readID}, nil}, &Revoke{s, "u", "/a", []ID{readID}, nil}
	join, leave := &AddMembers{s, "group:g", []string{"u"}}, &RemoveMembers{s, "group:g", []string{"u"}}
	expiring := func(until int64, body Body) *Command { return &Command{Envelope{Time: 1, Until: until}, body} }
	var commands []*Command
	for _, body := range []Body{
		&PutPermission{s, newID, "new", "", nil}, &UpdatePermission{s, newID, "", "New", nil}, &DeletePermission{s, newID},
		&PutRole{s, ID{98}, "new", "", nil, nil, nil}, &UpdateRole{s, ID{98}, "", "", []ID{readID}, nil, nil},
		&SetConditions{Scope: s, Role: ID{98}, Conditions: []string{"amount <= 5"}}, &DeleteRole{s, ID{98}},
		grant, revoke, &Revoke{s, "usr_1", "/project/456", []ID{shareID}, nil},
		&ChangeGrants{s, []SharedRights{{Roles: []ID{viewerID}}}, []GrantChange{{"u", "/b", 0}}},
		&ChangeGrants{s, []SharedRights{{Roles: []ID{viewerID}, Revoked: true}}, []GrantChange{{"u", "/b", 0}}},
		&PutGroup{s, "group:h", ""}, &DeleteGroup{s, "group:h", false}, &PutGroup{s, "group:g", ""}, join, leave,
		&LinkResource{s, "/a", "/b", nil, false}, &UnlinkResource{s, "/a", "/b"}, &SetDisplayName{s, "/a", "A"}, &SetDisplayName{s, "/a", ""},
		&CloseResource{Scope: s, URI: "/a"}, &CloseResource{Scope: s, URI: "/a", Opened: true}, &Stop{s, "u", false}, &Stop{s, "u", true},
	} {
		commands = append(commands, byCluster(body))
	}
	commands = append(commands, expiring(70, grant), expiring(60, revoke), expiring(80, grant), expiring(70, join), expiring(60, leave))
	for _, level := range []uint32{23, 24} {
		m := newFixtureAt(t, level)
		for i, c := range commands {
			change, _ := m.recorded(c)
			if len(change.Changes) != 1 || noOpCount(change) > 0 {
				t.Fatalf("level %d, command %d, a %T: %+v", level, i, c.Body, change)
			}
			var want []uint64
			if level == 24 {
				want = append(want, slices.Collect(change.Changes[0].Records())[0].Hash(s.Project))
			}
			if e, size := m.recorded(c); !slices.Equal(slices.Collect(e.NoOps()), want) || len(e.Changes) > 0 || level == 23 && size > 0 {
				t.Errorf("level %d, command %d, a %T again: %+v, want the no-ops %v", level, i, c.Body, e, want)
			}
			if e, size := m.recorded(redundant(new(*c))); size > 0 {
				t.Errorf("level %d, command %d, a redundant %T: %+v", level, i, c.Body, e)
			}
		}
	}
}

func TestPlainGrantCostsTheSameAtLevel24(t *testing.T) {
	cost := func(level uint32) (bytes int, allocations float64) {
		m := newFixtureAt(t, level)
		m.must(&DeleteRole{m.scope, viewerID})
		grant := by(rootID, &PutGrant{m.scope, "u", "/a", []ID{readID}, []ID{editorID}})
		before := m.store.State()
		allocations = testing.AllocsPerRun(20, func() {
			b := newBatch(before)
			b.record(grant, b.execute(grant).Changes)
		})
		_, bytes = m.recorded(grant)
		return bytes, allocations
	}
	bytes23, allocations23 := cost(23)
	if bytes, allocations := cost(24); bytes != bytes23 || allocations > allocations23 {
		t.Errorf("%d bytes and %v allocations, and at level 23 %d and %v", bytes, allocations, bytes23, allocations23)
	}
}

func TestEditsOfATransaction(t *testing.T) {
	m := newFixture(t)
	s := m.scope
	m.apply(&PutGrant{s, "u", "/a", []ID{readID}, []ID{viewerID}}, &PutGrant{s, "u", "/c", nil, []ID{viewerID}},
		&PutGrant{s, "v", "/d", nil, []ID{viewerID}}, &PutGrant{s, "group:g", "/e", nil, []ID{viewerID}}, &DeleteRole{s, viewerID})
	var parts []*Command
	var want []string
	for _, c := range []struct {
		body  Body
		edits []string
	}{
		{&ChangeDeletedGrant{s, "w", "/f", viewerID, false}, []string{"granted w /f deleted"}},
		{&MoveResource{s, "/nothing", "/b"}, nil},
		{&MoveResource{s, "/a", "/b"}, []string{
			"granted u /b deleted, by /a", "granted u /b, by /a", "revoked u /a deleted, by /a", "revoked u /a, by /a",
		}},
		{&RemoveResource{s, "/empty", false}, nil},
		{&RemoveResource{s, "/c", false}, []string{"revoked u /c deleted, by /c"}},
		{&PutGrant{s, "w", "/f", []ID{readID}, nil}, []string{"granted w /f"}},
		{&DeleteGroup{s, "group:g", false}, []string{"revoked group:g /e deleted", "deleted  "}},
		{&ChangeDeletedGrant{s, "w", "/f", viewerID, true}, []string{"revoked w /f deleted"}},
		{&RemovePrincipal{s, "v"}, []string{"revoked v /d deleted, by v"}},
	} {
		parts, want = append(parts, part(c.body)), append(want, c.edits...)
	}
	e, _ := m.recorded(transaction(rootID, parts...))
	var got []string
	for c, cause := range e.Edits() {
		text := fmt.Sprint(c.Action, " ", c.Grant.Principal, " ", c.Grant.URI)
		if len(c.Grant.Roles) > 0 {
			text += " deleted"
		}
		if cause != nil {
			text += ", by " + cause.From
		}
		got = append(got, text)
	}
	if !slices.Equal(got, want) || len(e.Causes) != 4 {
		t.Errorf("got  %q\nwant %q\nwith the causes %+v, want 4", got, want, e.Causes)
	}
}

func TestPreparedGrantsWithNoOps(t *testing.T) {
	held, fresh := GrantChange{"usr_1", "/project/456", 0}, GrantChange{"usr_3", "/b", 0}
	for _, rows := range [][]GrantChange{{held}, {held, fresh}, {held, fresh, fresh, {"usr_4", "/c", 0}}} {
		for _, isRedundant := range []bool{false, true} {
			leader, follower := newFixture(t), newFixture(t)
			c := by(rootID, &ChangeGrants{leader.scope, []SharedRights{{Roles: []ID{editorID}}}, rows})
			leader.prepare(c)
			c.Envelope.Redundant = isRedundant
			playOnBoth(t, leader, follower, c)
			if _, isUnused := leader.store.prepared.Load(leader.scope.Organisation); isUnused {
				t.Errorf("%d rows: the dry run was not reused", len(rows))
			}
			if all := leader.entries(); (noOpCount(all[len(all)-1]) > 0) != (len(rows) > 1 || !isRedundant) {
				t.Errorf("%d rows, redundant %t: %+v", len(rows), isRedundant, all[len(all)-1])
			}
		}
	}
}

// The entry has all no-ops that fit, and nearly as many bytes of hidden changes as a transaction may have, in rows that share nothing.
func TestLargestEntryFitsASnapshot(t *testing.T) {
	m := newFixture(t)
	ids := make([]ID, 1000)
	m.mustAll(len(ids), func(i int) Body {
		ids[i] = nthID('p', i)
		return &PutPermission{m.scope, ids[i], fmt.Sprint("p", i), "", nil}
	})
	m.must(&DeleteRole{m.scope, viewerID})
	var parts []*Command
	for i := range maxNoOps/len(ids) + 2 {
		parts = append(parts, part(&Revoke{m.scope, "u", fmt.Sprint("/", i), ids, nil}))
	}
	for i := range 1540 {
		parts = append(parts, part(&ChangeDeletedGrant{m.scope, "u", fmt.Sprint("/", i%10, i, strings.Repeat("x", 2000)), viewerID, false}))
	}
	if err := m.play(transaction(ID{}, parts...))[0].Err; !because(base.HistoryEntryTooLarge).Is(err) {
		t.Fatalf("too many hidden changes: %v", err)
	}
	e, size := m.recorded(transaction(ID{}, parts[:len(parts)-20]...))
	// With the smallest hidden changes, their places take more than here.
	const mostPlaces = 6 * maxEntryChanges
	if noOpCount(e) != maxNoOps || size < base.MaxEntryBytes || base.MaxEntryBytes+8*maxNoOps+mostPlaces > maxRecordBytes {
		t.Errorf("%d no-ops in %d bytes", noOpCount(e), size)
	}
	digest := m.store.State().Digest()
	if m.restart(); m.store.State().Digest() != digest {
		t.Error("the snapshot has another digest")
	}
}

func TestUndoRacesWithNoOps(t *testing.T) {
	s := newMachine(t).scope
	grant, revoke := &PutGrant{s, "u", "/a", nil, []ID{editorID}}, &Revoke{s, "u", "/a", nil, []ID{editorID}}
	deleted, dropViewer := &ChangeDeletedGrant{s, "u", "/a", editorID, false}, &ChangeDeletedInRole{s, editorID, nil, []ID{viewerID}}
	for name, c := range map[string]struct {
		meanwhile []Body
		undo      Body
		rejected  bool
	}{
		"the same record":          {[]Body{revoke}, grant, true},
		"in a transaction":         {[]Body{revoke}, &Transaction{[]*Command{part(&PutGroup{s, "group:g", ""}), part(grant)}}, true},
		"in bulk":                  {[]Body{revoke}, &ChangeGrants{s, []SharedRights{{Roles: []ID{editorID}}}, []GrantChange{{"u", "/a", 0}}}, true},
		"a role":                   {[]Body{&PutRole{s, viewerID, "viewer", "", []ID{readID}, nil, nil}}, &DeleteRole{s, viewerID}, true},
		"an empty removal":         {[]Body{&RemoveResource{s, "/a", false}}, grant, true},
		"a deleted role's grant":   {[]Body{revoke, &DeleteRole{s, editorID}}, deleted, true},
		"an undeletion":            {[]Body{&DeleteRole{s, viewerID}, &UndeleteRole{s, viewerID, "viewer", ""}}, dropViewer, true},
		"another definition":       {[]Body{&DeletePermission{s, shareID}}, dropViewer, false},
		"another role of a grant":  {[]Body{&Revoke{s, "u", "/a", nil, []ID{viewerID}}}, grant, false},
		"another principal's role": {[]Body{&Revoke{s, "v", "/a", nil, []ID{editorID}}}, grant, false},
	} {
		t.Run(name, func(t *testing.T) {
			together, apart := newFixture(t), newFixture(t)
			var log []*Command
			for _, body := range append(c.meanwhile, c.undo) {
				log = append(log, byCluster(body))
			}
			undo := log[len(log)-1]
			undo.Envelope.Undo = &Undo{Revisions: []uint64{1}, Checked: apart.index, Project: &s.Project}
			if apart.apply(c.meanwhile...); c.rejected {
				apart.refuses(undo, because(base.ChangedMeanwhile))
			} else {
				apart.mustBy(undo)
			}
			if together.play(log...); together.store.State().Digest() != apart.store.State().Digest() {
				t.Error("one batch leads to another state")
			}
		})
	}
}
