package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

// entries returns the history, the oldest entry first.
func (m *machine) entries() []*Entry {
	var all []*Entry
	for e := range m.store.State().HistoryBefore(Epoch{}, 0, 0) {
		all = append(all, e.Read())
	}
	slices.Reverse(all)
	return all
}

func TestEntries(t *testing.T) {
	m := newFixtureWithKeys(t)
	before := len(m.entries())
	grant := &PutGrant{m.scope, "u", "/a", []ID{readID}, nil}
	c := by(rootID, grant)
	c.Envelope.Request, c.Envelope.Peer, c.Envelope.Reason, c.Envelope.OnBehalfOf = ID{77}, "192.0.2.7:50123", "ticket 5", "zoë"
	if _, err := m.store.State().Try(c); err != nil {
		t.Fatal(err)
	}
	m.play(c, c, // sent again
		redundant(by(rootID, grant)),                     // changes nothing
		by(rootID, &DeletePermission{acmeScope, readID}), // fails
		byCluster(&DeletePermission{m.scope, writeID}), byCluster(&Sweep{m.scope, 1000, true}))
	all := m.entries()[before:]
	if len(all) != 2 {
		t.Fatalf("%d entries are new, want 2", len(all))
	}
	e, changes := *all[0], all[0].Changes
	e.Changes = nil
	want := Entry{
		Epoch: m.store.State().Epoch, Revision: m.index - 5, Time: 1, Organisation: m.scope.Organisation, Call: KindGrant, Key: rootID, KeyName: "root",
		Peer: "192.0.2.7:50123", Reason: "ticket 5", OnBehalfOf: "zoë",
	}
	if got := describe(changes[0]); fmt.Sprint(e) != fmt.Sprint(want) || got != "granted grant 1 2 0 u /a doc.read" {
		t.Errorf("%+v %s, want %+v", e, got, want)
	}
	if got := describe(all[1].Changes[0]); got != "deleted permission 1 2 11 doc.write" || all[1].Key != (ID{}) {
		t.Errorf("%+v: %s", all[1], got)
	}
}

func TestEscalations(t *testing.T) {
	m := newFixture(t)
	builtIn := Scope{Organisation: m.scope.Organisation, Project: remitID}
	other := ID{98}
	for _, c := range []struct {
		body        Body
		escalations string
	}{
		{&PutPermission{m.scope, newID, "payroll", "", new(true)}, "false"},
		{&PutPermission{m.scope, newID, "payroll", "Salaries", nil}, "false"}, // and stays sensitive
		{&PutGrant{m.scope, "u", "/a", []ID{newID, readID}, nil}, "true"},
		{&PutGrant{m.scope, "u", "/b", []ID{readID}, []ID{editorID}}, "false"},
		{&Revoke{m.scope, "u", "/a", []ID{newID}, nil}, "false"},
		{&PutRole{m.scope, other, "accountant", "", []ID{newID}, nil, nil}, "false"}, // nobody has it
		{&PutGrant{m.scope, "u", "/a", nil, []ID{viewerID, other}}, "true"},
		{&UpdateRole{m.scope, editorID, "", "", []ID{readID, newID}, nil, nil}, "true"},
		{&UpdateRole{m.scope, editorID, "", "", []ID{readID}, nil, nil}, "false"},
		{&UpdatePermission{m.scope, newID, "wages", "", nil}, "true"}, // now another one can have its name
		{&UpdatePermission{m.scope, newID, "", "", new(false)}, "true"},
		{&PutGrant{m.scope, "v", "/a", []ID{newID}, nil}, "false"},
		{&PutPermission{m.scope, newID, "wages", "", new(true)}, "false"},
		{&DeletePermission{m.scope, newID}, "true"},
		{&PutGrant{builtIn, "u", ManagementURI(builtIn.Organisation), nil, []ID{builtInRoleID(RoleViewer)}}, "true"},
		{newKey(builtIn, ID{70}, builtInRoleID(RoleAuditor)), "false true"},
		{&CreateKey{builtIn, ID{71}, "operator", hashOf(ID{71}), ID{}, true, "", false}, "true"},
	} {
		var got []string
		for _, change := range m.must(c.body).Changes {
			got = append(got, fmt.Sprint(change.Escalation))
		}
		if strings.Join(got, " ") != c.escalations {
			t.Errorf("%T %+v: %v, want %s", c.body, c.body, got, c.escalations)
		}
	}
	for i := range MaxSensitivePermissions {
		m.must(&PutPermission{m.scope, ID{97, byte(i)}, fmt.Sprint("s", i), "", new(true)})
	}
	m.refuses(byCluster(&UpdatePermission{m.scope, readID, "", "", new(true)}), because(base.TooManySensitive, "production", MaxSensitivePermissions))
}

// TestBeforeHistory: below level 5 nothing is recorded, and what the level adds does not exist.
func TestBeforeHistory(t *testing.T) {
	m := newMachineAt(t, 4)
	auditor := builtInRoleID(RoleAuditor)
	builtIn := Scope{Organisation: m.scope.Organisation, Project: remitID}
	m.refuses(byCluster(&PutPermission{m.scope, newID, "p", "", new(true)}), because(base.LevelTooLow, 5, 4))
	m.refuses(byCluster(&SetHistoryLimits{}), because(base.LevelTooLow, 5, 4))
	m.refuses(byCluster(newKey(builtIn, ID{70}, auditor)), because(base.RoleNotFound, auditor))
	m.refuses(byCluster(&PutGrant{builtIn, "u", ManagementURI(builtIn.Organisation), nil, []ID{auditor}}), because(base.RoleNotFound, auditor))
	if n := len(m.entries()); n != 0 {
		t.Errorf("%d entries", n)
	}
	m.must(&RaiseLevel{5})
	m.must(newKey(builtIn, ID{70}, auditor))
	if _, complete := m.store.State().HistoryAfter(m.store.State().Epoch, 2); complete {
		t.Error("the history says that it has the changes of lower levels")
	}
	if n := len(m.entries()); n != 2 {
		t.Errorf("%d entries, want 2", n)
	}
}

func TestHistoryLimits(t *testing.T) {
	m := newMachine(t)
	m.refuses(byCluster(&SetHistoryLimits{HistoryLimits{Bytes: 1000}}), because(base.HistoryLimitWrong, "1000 bytes", "1048576 bytes"))
	m.refuses(byCluster(&SetHistoryLimits{HistoryLimits{Age: 300_000}}), because(base.HistoryLimitWrong, "5 minutes", "24 hours"))
	m.must(&SetHistoryLimits{HistoryLimits{Bytes: minHistoryBytes, Age: minHistoryAge}})
	description := strings.Repeat("x", MaxDescriptionBytes-10)
	for i := range 2000 {
		m.must(&PutPermission{m.scope, newID, "p", fmt.Sprint(description, i), nil})
	}
	if n := m.store.State().history.Bytes(); n > minHistoryBytes || n < minHistoryBytes*9/10 {
		t.Errorf("the history takes %d bytes", n)
	}
	later := byCluster(&PutPermission{m.scope, newID, "p", "later", nil})
	for i := range 40 {
		later.Envelope.Time = 3 * minHistoryAge
		later.Body = &PutPermission{m.scope, newID, "p", fmt.Sprint("later", i), nil}
		m.play(later)
	}
	if n := len(m.entries()); n != 40 {
		t.Errorf("%d entries are younger than a day, want 40", n)
	}
}

// TestHistoryOutlivesRestores: a cluster keeps its history when a backup replaces its data, and a new
// cluster takes over that of the backup.
func TestHistoryOutlivesRestores(t *testing.T) {
	m := newFixtureWithKeys(t)
	data := snapshotOf(t, m.store.State().Backup())
	saved := len(m.entries())
	m.must(&PutPermission{m.scope, newID, "later", "", nil})
	fresh := &machine{t: t, store: newStore(t), scope: m.scope}
	fresh.must(&Init{ID{89}, ID{88}, [32]byte{7}, MaxLevel, nil, *machineInit(m.scope)})
	for name, to := range map[string]*machine{"the same cluster": m, "a new cluster": fresh} {
		before := len(to.entries())
		if to == fresh {
			before += saved
		}
		for _, c := range restoreOf(rootID, data, 1000) {
			if r := to.play(c)[0]; r.Err != nil {
				t.Fatal(r.Err)
			}
		}
		all := to.entries()
		last := all[len(all)-1]
		if len(all) != before+2 || last.Changes[0].Action != Restored || last.Epoch != to.store.State().Epoch || last.Revision != to.index {
			t.Errorf("%s: %d entries, want %d; the last is %+v", name, len(all), before+2, last)
		}
		to.restart()
		if n := len(to.entries()); n != len(all) {
			t.Errorf("%s: a snapshot keeps %d of %d entries", name, n, len(all))
		}
	}
}
