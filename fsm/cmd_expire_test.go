package fsm

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/codec"
	"github.com/remit-io/remit/fsm/internal/project"
)

// machineWithExpiries returns a fixture in which something of every kind expires at 100 or later.
func machineWithExpiries(t testing.TB) *machine {
	m := newFixtureWithKeys(t)
	for _, name := range []string{"group:a", "group:b"} {
		m.must(&PutGroup{m.scope, name, ""})
	}
	for _, c := range []*Command{
		expiring(100, &PutGrant{m.scope, "u", "/a", []ID{readID}, []ID{editorID}}),
		expiring(110, &PutGrant{m.scope, "u", "/a", []ID{shareID}, nil}),
		expiring(120, &PutGrant{m.scope, "group:a", "/a", nil, []ID{viewerID}}),
		expiring(130, &AddMembers{m.scope, "group:a", []string{"u", "group:b"}}),
		expiring(140, newKey(m.scope, ID{90}, roleViewer)),
		expiring(150, newKey(builtInScope, ID{91}, ID{})),
		expiring(160, &PutGrant{builtInScope, "u", own("project", "production"), nil, []ID{roleViewer}}),
		expiring(170, &PutGrant{builtInScope, KeyPrincipal(appKey), own(), nil, []ID{roleViewer}}),
	} {
		m.mustBy(c)
	}
	return m
}

// TestDeletionsRemoveExpiries: what is deleted leaves no expiries behind, once it is swept.
func TestDeletionsRemoveExpiries(t *testing.T) {
	const (
		grants  = "u doc.read on /a 100, u editor on /a 100, u doc.share on /a 110, group:a viewer on /a 120, group:b in group:a 130, u in group:a 130, key 90 140"
		builtIn = "key 91 150, u viewer on /organisation/01000000-0000-0000-0000-000000000000/project/production 160, " +
			"key:2c000000-0000-0000-0000-000000000000 viewer on /organisation/01000000-0000-0000-0000-000000000000 170"
	)
	without := func(all string, gone ...string) string {
		return strings.Join(slices.DeleteFunc(strings.Split(all, ", "), func(s string) bool {
			return slices.ContainsFunc(gone, func(part string) bool { return strings.Contains(s, part) })
		}), ", ")
	}
	all := grants + ", " + builtIn
	for name, c := range map[string]struct {
		bodies []Body
		left   string
	}{
		"nothing":                     {nil, all},
		"a permission":                {[]Body{&DeletePermission{productionScope, readID}}, without(all, "doc.read")},
		"a role":                      {[]Body{&DeleteRole{productionScope, editorID}}, without(all, "editor")},
		"all of a grant":              {[]Body{&DeleteRole{productionScope, viewerID}}, without(all, "viewer on /a")},
		"a group":                     {[]Body{&DeleteGroup{productionScope, "group:a", false}}, without(all, "group:a")},
		"a member that is a group":    {[]Body{&DeleteGroup{productionScope, "group:b", false}}, without(all, "group:b")},
		"a group and its role":        {[]Body{&DeleteGroup{productionScope, "group:a", false}, &DeleteRole{productionScope, viewerID}}, without(all, "group:a")},
		"a project":                   {[]Body{&DeleteProject{productionScope}}, without(builtIn, "production", "key:2c")},
		"a project, and one after it": {[]Body{&DeleteProject{productionScope}, &CreateProject{Scope{Organisation: ID{1}, Project: ID{84}}, "production"}}, without(builtIn, "production", "key:2c")},
		"a key":                       {[]Body{&InvalidateKey{productionScope, ID{90}}}, without(all, "key 90")},
		"a key that has rights":       {[]Body{&InvalidateKey{productionScope, appKey}}, without(all, "key:2c")},
	} {
		for _, batch := range []int{1, 100} {
			for _, restarts := range []bool{false, true} {
				m := machineWithExpiries(t)
				if got := expiriesIn(m.store.State()); got != all {
					t.Fatalf("first it ends\n%s, want\n%s", got, all)
				}
				for bodies := range slices.Chunk(c.bodies, batch) {
					for _, r := range m.apply(bodies...) {
						if r.Err != nil {
							t.Fatalf("%s: %v", name, r.Err)
						}
					}
					m.checkExpiries()
				}
				if restarts {
					m.restart()
				}
				digest := m.store.State().Digest()
				if _, ok := m.organisation().ProjectByID(m.scope.Project); ok {
					for range 3 {
						m.must(&Sweep{m.scope, 1000, true})
					}
				}
				if name != "a project" && name != "a project, and one after it" && (m.store.State().Digest() != digest) {
					t.Errorf("%s: a sweep changed the digest", name)
				}
				for m.store.State().SweepingKeys() {
					m.must(&SweepKeys{1000})
				}
				if got := expiriesIn(m.store.State()); got != c.left {
					t.Errorf("%s: it ends\n%s, want\n%s", name, got, c.left)
				}
				if n := m.store.State().CountEndings(project.MaxExpiry, 1000); n != strings.Count(c.left, ",")+1 {
					t.Errorf("%s: there are %d ends, want %s", name, n, c.left)
				}
				m.checkExpiries()
			}
		}
	}
	m := machineWithExpiries(t)
	m.mustBy(expiring(90, newKey(acmeScope, newID, ID{})))
	m.mustBy(expiring(90, newKey(acmeBuiltIn, ID{98}, ID{})))
	m.must(&DeleteOrganisation{acmeScope.Organisation})
	if got := expiriesIn(m.store.State()); got != all || m.store.State().FirstEnd() != 100 {
		t.Errorf("without an organisation it ends\n%s, want\n%s", got, all)
	}
	m.checkExpiries()
	m.apply(&CreateOrganisation{ID{80}, "brief", ID{81}, ID{82}, "default", ID{83}, "k", hashOf(ID{83})},
		&DeleteOrganisation{ID{80}}, &CreateProject{Scope{Organisation: ID{1}, Project: ID{84}}, "brief"}, &DeleteProject{Scope{Organisation: ID{1}, Project: ID{84}}})
	m.checkExpiries()
}

// TestDeletedRolesExpire: a deleted role that could come back expires in time.
func TestDeletedRolesExpire(t *testing.T) {
	for _, swept := range []bool{false, true} {
		m := machineWithExpiries(t)
		m.must(&DeleteRole{m.scope, editorID})
		m.must(&Sweep{m.scope, 1000, swept})
		if got := m.project().HeldBy("u")[editorID]; got == swept {
			t.Errorf("swept %v: the role could come back: %v", swept, got)
		}
		m.restart()
		if changes := m.must(&EndAccess{m.scope, 100}).Changes; len(changes) != 1 || describe(changes[0]) != "revoked grant 1 2 0 u /a doc.read" {
			t.Errorf("the changes are %+v", changes)
		}
		if m.project().HeldBy("u")[editorID] || m.store.State().FirstEnd() != 110 {
			t.Error("the role could come back after its end")
		}
		m.checkExpiries()
	}
	// A grant that changes forgets what was deleted for good, with its expiry.
	m := machineWithExpiries(t)
	m.must(&DeleteRole{m.scope, editorID})
	m.must(&Sweep{m.scope, 1, true})
	m.must(&PutGrant{m.scope, "u", "/a", []ID{writeID}, nil})
	m.checkExpiries()
	m.must(&Revoke{m.scope, "group:a", "/a", nil, []ID{viewerID}})
	m.checkExpiries()
}

// TestManyExpiries: what expires together is removed in steps.
func TestManyExpiries(t *testing.T) {
	const all = 2*base.MaxExpiredAtOnce + 500
	m := newFixture(t)
	m.must(&PutGroup{m.scope, "group:a", ""})
	var commands []*Command
	for i := range all / 5 { // each has two grants, a role in one of them too, a membership, and a key
		commands = append(commands,
			expiring(50, &PutGrant{m.scope, fmt.Sprint("u", i), "/a", []ID{readID}, []ID{editorID}}), expiring(50, &PutGrant{m.scope, fmt.Sprint("u", i), "/b", []ID{readID}, nil}),
			expiring(50, &AddMembers{m.scope, "group:a", []string{fmt.Sprint("u", i)}}),
			expiring(50, &CreateKey{m.scope, ID{90, byte(i), byte(i >> 8)}, "k", [32]byte{90, byte(i), byte(i >> 8)}, ID{}, false, "", false}))
	}
	for _, r := range m.play(commands...) {
		if r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	for left := all; left > 0; {
		if got := m.store.State().CountEndings(50, all+1); got != left || m.store.State().CountEndings(50, 10) != 10 || m.store.State().CountEndings(49, 10) != 0 {
			t.Fatalf("%d are left, want %d", got, left)
		}
		if scopes := slices.Collect(m.store.State().EndingBy(50)); !slices.Equal(scopes, []Scope{m.scope}) || slices.Collect(m.store.State().EndingBy(49)) != nil {
			t.Errorf("something ends in %v", scopes)
		}
		m.must(&EndAccess{m.scope, 70})
		left = max(0, left-base.MaxExpiredAtOnce)
	}
	if r := m.must(&EndAccess{m.scope, 70}); r.Changes != nil || m.store.State().FirstEnd() != 0 || m.organisation().Usage().Keys != 1 {
		t.Errorf("something is left: %+v", r.Changes)
	}
	m.checkExpiries()
}

// describeExpiries writes a change down with its expiries.
func describeExpiries(c Change) string {
	text := describe(c)
	if c.Before.Until != 0 || c.Action == Updated {
		text += fmt.Sprint(" ", c.Before.Until, " →")
	}
	return fmt.Sprint(text, " ", c.Until)
}

// TestHistoryOfExpiries: the history says who set an expiry, what it was before, and that the cluster removed it.
func TestHistoryOfExpiries(t *testing.T) {
	m := newFixtureWithKeys(t)
	m.must(&PutPermission{m.scope, newID, "payroll", "", new(true)})
	m.must(&PutGroup{m.scope, "group:a", ""})
	grant, revoke := &PutGrant{m.scope, "u", "/a", []ID{readID, newID}, []ID{viewerID}}, &Revoke{m.scope, "u", "/a", []ID{readID, shareID}, []ID{viewerID}}
	key := "key 1 2 90 key 90"
	for _, c := range []struct {
		command *Command
		changes string
	}{
		{expiringBy(rootID, 50, grant), "granted grant 1 2 0 u /a doc.read payroll viewer 50!"},
		{expiringBy(rootID, 50, grant), ""},
		{expiringBy(rootID, 40, grant), ""},
		{expiringBy(rootID, 60, revoke), ""},
		{expiringBy(rootID, 40, revoke), "updated grant 1 2 0 u /a doc.read viewer 50 → 40"},
		{expiringBy(rootID, 60, grant), "updated grant 1 2 0 u /a doc.read viewer 40 → 60; updated grant 1 2 0 u /a payroll 50 → 60!"},
		{by(rootID, &PutGrant{m.scope, "u", "/a", []ID{readID, shareID, readID}, nil}), "granted grant 1 2 0 u /a doc.share 0; updated grant 1 2 0 u /a doc.read 60 → 0"},
		{by(rootID, revoke), "revoked grant 1 2 0 u /a doc.read doc.share 0; revoked grant 1 2 0 u /a viewer 60"},
		{byCluster(&EndAccess{m.scope, 60}), "revoked grant 1 2 0 u /a payroll 60"},
		{byCluster(&EndAccess{m.scope, 60}), ""},
		{expiringBy(rootID, 50, &AddMembers{m.scope, "group:a", []string{"u"}}), "granted membership 1 2 0 group:a u 50"},
		{expiringBy(rootID, 40, &AddMembers{m.scope, "group:a", []string{"u"}}), ""},
		{expiringBy(rootID, 60, &AddMembers{m.scope, "group:a", []string{"v", "u"}}), "granted membership 1 2 0 group:a v 60; updated membership 1 2 0 group:a u 50 → 60"},
		{expiringBy(rootID, 50, &RemoveMembers{m.scope, "group:a", []string{"u", "w"}}), "updated membership 1 2 0 group:a u 60 → 50"},
		{byCluster(&EndAccess{m.scope, 50}), "revoked membership 1 2 0 group:a u 50"},
		{by(rootID, &RemoveMembers{m.scope, "group:a", []string{"v"}}), "revoked membership 1 2 0 group:a v 60"},
		{expiringBy(rootID, 50, newKey(m.scope, ID{90}, ID{})), "created " + key + " 50"},
		{expiringBy(rootID, 40, &InvalidateKey{m.scope, ID{90}}), "updated " + key + " 50 → 40"},
		{expiringBy(rootID, 40, &InvalidateKey{m.scope, ID{90}}), ""},
		{byCluster(&EndAccess{m.scope, 40}), "invalidated " + key + " 40"},
	} {
		before, digest := len(m.entries()), digestOfRecords(m.store.State())
		m.mustBy(c.command)
		var got []string
		for _, e := range m.entries()[before:] {
			if e.Key != c.command.Envelope.Key {
				t.Errorf("%T is said to be of %s", c.command.Body, e.Key)
			}
			for _, change := range e.Changes {
				text := describeExpiries(change)
				if change.Escalation {
					text += "!"
				}
				got = append(got, text)
			}
		}
		if strings.Join(got, "; ") != c.changes {
			t.Errorf("%T%+v until %d:\ngot  %s\nwant %s", c.command.Body, c.command.Body, c.command.Envelope.Until, strings.Join(got, "; "), c.changes)
		}
		if isChanged := digestOfRecords(m.store.State()) != digest; isChanged != (c.changes != "") {
			t.Errorf("%T%+v until %d changed the state: %v", c.command.Body, c.command.Body, c.command.Envelope.Until, isChanged)
		}
		m.checkExpiries()
	}
}

// TestRestoreOfExpiries: a restore does not bring back what has expired since the backup.
func TestRestoreOfExpiries(t *testing.T) {
	source := machineWithExpiries(t)
	source.mustBy(expiring(100, newKey(acmeScope, newID, ID{})))
	for i := range base.MaxExpiredAtOnce + 200 {
		source.mustBy(expiring(105, &PutGrant{source.scope, fmt.Sprint("many ", i), "/", []ID{readID}, nil}))
	}
	backup := snapshotOf(t, source.store.State())
	for _, c := range []struct {
		time, first int64
		left        int // that expire, of MaxExpiredAtOnce + 211
	}{{0, 100, base.MaxExpiredAtOnce + 211}, {-7, 100, base.MaxExpiredAtOnce + 211}, {99, 100, base.MaxExpiredAtOnce + 211}, {100, 105, base.MaxExpiredAtOnce + 208}, {105, 110, 8}, {145, 150, 3}, {1 << 60, 0, 0}} {
		m := newFixtureWithKeys(t)
		for _, command := range restoreOf(rootID, backup, MaxChunkBytes) {
			if commit, ok := command.Body.(*CommitRestore); ok {
				commit.Time, commit.SHA256 = c.time, sha256.Sum256(backup)
				changes := m.mustBy(command).Changes
				if len(changes) != 1 || changes[0].Action != Restored {
					t.Errorf("at %d the changes are %+v", c.time, changes)
				}
				continue
			}
			m.mustBy(command)
		}
		if got := m.store.State().CountEndings(project.MaxExpiry, 10_000); got != c.left || m.store.State().FirstEnd() != c.first {
			t.Errorf("restored at %d, there are %d ends, and the first is at %d; want %d and %d", c.time, got, m.store.State().FirstEnd(), c.left, c.first)
		}
		if got := m.allows("many 7", "/", "doc.read"); got != (c.time < 105) {
			t.Errorf("restored at %d, what ended at 105 is held: %v", c.time, got)
		}
		if got := m.finds(ID{90}); got != (c.time < 140) {
			t.Errorf("restored at %d, the key that ended at 140 is valid: %v", c.time, got)
		}
		m.checkExpiries()
	}
}

// TestCraftedExpiries: expiries that no command can have led to are rejected.
func TestCraftedExpiries(t *testing.T) {
	valid := func(key int64) []rawRecord {
		return []rawRecord{
			raw(t, codec.RecordCluster, &clusterRecord{Cluster: ID{1}}), raw(t, codec.RecordKey, &keyRecord{ID: ID{4}, Name: "k", Organisation: ID{2}, Project: "p", ProjectID: ID{3}, Until: key}),
			raw(t, codec.RecordOrganisation, &project.OrganisationRecord{ID: ID{2}, Name: "o"}),
			raw(t, codec.RecordProject, &project.ProjectRecord{ID: ID{6}, Name: BuiltInProject}),
			raw(t, codec.RecordProject, &project.ProjectRecord{ID: ID{3}, Name: "p", NextNumber: 8}),
			raw(t, codec.RecordPermission, &project.PermissionRecord{ID: ID{5}, Name: "a", Number: 0}),
			raw(t, codec.RecordGroup, &project.GroupRecord{Name: "group:a"}),
		}
	}
	grant := func(expiries ...project.ExpiryRecord) rawRecord {
		return raw(t, codec.RecordGrant, &project.GrantRecord{Principal: "u", URI: "/a", Rights: []byte("\x00\x03"), Ends: expiries})
	}
	member := func(until int64) rawRecord {
		return raw(t, codec.RecordMembership, &project.MembershipRecord{Member: "u", Group: "group:a", Until: until})
	}
	for name, c := range map[string]struct {
		key    int64
		record rawRecord
		wrong  string
	}{
		"all well":              {50, grant(project.ExpiryRecord{Number: 0, Until: 50}, project.ExpiryRecord{Number: 3, Until: 40}), ""},
		"a membership":          {project.MaxExpiry, member(50), ""},
		"a key too late":        {project.MaxExpiry + 1, member(0), "invalid expiry time 253402300800000"},
		"a key too early":       {-1, member(0), "invalid expiry time -1"},
		"a membership too late": {0, member(project.MaxExpiry + 1), "invalid expiry time 253402300800000"},
		"a grant too early":     {0, grant(project.ExpiryRecord{Number: 0, Until: -1}), "invalid expiry time -1"},
		"no end":                {0, grant(project.ExpiryRecord{Number: 0, Until: 0}), "number 0 in"},
		"twice":                 {0, grant(project.ExpiryRecord{Number: 3, Until: 50}, project.ExpiryRecord{Number: 3, Until: 50}), "number 3 in"},
		"out of order":          {0, grant(project.ExpiryRecord{Number: 3, Until: 50}, project.ExpiryRecord{Number: 0, Until: 50}), "number 0 in"},
		"not granted":           {0, grant(project.ExpiryRecord{Number: 1, Until: 50}), "number 1 in"},
	} {
		records := append(valid(c.key), c.record)
		_, err := ReadSnapshot(bytes.NewReader(craftAt(t, MaxLevel, records...)))
		if (err != nil) != (c.wrong != "") || err != nil && !strings.Contains(err.Error(), c.wrong) {
			t.Errorf("%s: %v, want %q", name, err, c.wrong)
		}
		if _, err := ReadSnapshot(bytes.NewReader(craftAt(t, base.LevelOfExpiry-1, records...))); err == nil {
			t.Errorf("%s: it is read below level %d", name, base.LevelOfExpiry)
		}
	}
}

// Projects share one step in the order of the command, and a project that is gone is skipped.
func TestExpiryInSeveralProjects(t *testing.T) {
	m := newMachine(t)
	var projects []ID
	var commands []*Command
	for i, grants := range []int{1, base.MaxExpiredAtOnce, 1} {
		scope := Scope{Organisation: m.scope.Organisation, Project: ID{0x70, byte(i)}}
		projects = append(projects, scope.Project)
		m.apply(&CreateProject{scope, fmt.Sprint("p", i)}, &PutPermission{scope, ID{0x71, byte(i)}, "read", "", nil})
		for j := range grants {
			commands = append(commands, expiring(100, &PutGrant{scope, fmt.Sprint("u", j), "/a", []ID{{0x71, byte(i)}}, nil}))
		}
	}
	m.play(commands...)
	expire := &EndAccessInProjects{m.scope.Organisation, append([]ID{{0x72}}, projects...), 100}
	for _, want := range []int{base.MaxExpiredAtOnce, 2, 0} {
		if changes := m.must(expire).Changes; len(changes) != want {
			t.Errorf("%d grants expired, want %d", len(changes), want)
		}
	}
	m.checkExpiries()
	if early := newMachineAt(t, base.LevelOfScopes-1); early.apply(expire)[0].Err == nil {
		t.Error("the command was applied below its level")
	}
}
