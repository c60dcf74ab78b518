package fsm

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/history"
)

// digestOfRecords tells states of one log apart as Digest does, but for their idempotency records. A log only appends to its history and
// trims it, so the size and start of that stand for its entries, which would take most of the time.
func digestOfRecords(s *State) [32]byte {
	records := *s
	records.requests, records.history = idempotencyRecords{}, history.Log{}
	var newest uint64 // of the entries that are more than no-ops
	for stored := range s.HistoryBefore(Epoch{}, 0, 0) {
		if e := stored.Read(); len(e.Changes)+hiddenCount(e) > 0 {
			newest = e.Revision
			break
		}
	}
	return sha256.Sum256(fmt.Append(nil, records.Digest(), s.history.Start(), newest))
}

// describe writes a change down with all that it says. Of ids it has the first byte.
func describe(c Change) string {
	text := fmt.Sprintf("%s %s", c.Action, c.Type)
	for _, id := range []ID{c.Organisation, c.Project, c.ID} {
		text += fmt.Sprintf(" %d", id[0])
	}
	for _, s := range []string{c.Name, c.Grant.Principal, c.Grant.URI, permissionNames(c.Grant.Permissions), roleNames(c.Grant.Roles)} {
		if s != "" {
			text += " " + s
		}
	}
	for _, p := range c.Added {
		text += " +" + p.Name
	}
	for _, p := range c.Removed {
		text += " -" + p.Name
	}
	return text
}

func TestChanges(t *testing.T) {
	_, backup := backupOf(t, MaxLevel)
	id, sum := ID{90}, sha256.Sum256(backup)
	chunk := &RestoreChunk{id, 0, backup}
	root, production := own(), own("project", "production")
	m := newFixtureWithKeys(t)
	late := byCluster(&UpdateOrganisation{m.scope.Organisation, "new"})
	late.Envelope.Time = 2
	for _, c := range []struct {
		command any // or a body of the cluster's own
		changes string
	}{
		{&PutPermission{m.scope, newID, "doc.print", "", nil}, "created permission 1 2 99 doc.print"},
		{&PutPermission{m.scope, ID{98}, "doc.print", "", nil}, ""},
		{&PutPermission{m.scope, ID{98}, "doc.print", "Print", nil}, "updated permission 1 2 99 doc.print"},
		{&UpdatePermission{m.scope, newID, "", "Print", nil}, ""},
		{&UpdatePermission{m.scope, newID, "print", "Print", nil}, "updated permission 1 2 99 print"},
		{&PutRole{m.scope, ID{98}, "printer", "", []ID{newID, readID}, nil, nil}, "created role 1 2 98 printer +doc.read +print"},
		{&PutRole{m.scope, ID{97}, "printer", "", []ID{readID, newID}, nil, nil}, ""},
		{&PutRole{m.scope, ID{97}, "printer", "", []ID{readID, writeID}, nil, nil}, "updated role 1 2 98 printer +doc.write -print"},
		{&UpdateRole{m.scope, ID{98}, "", "", []ID{readID, writeID}, nil, nil}, ""},
		{&UpdateRole{m.scope, ID{98}, "", "x", []ID{readID, writeID}, nil, nil}, "updated role 1 2 98 printer"},
		{&UpdateRole{m.scope, ID{98}, "p", "x", nil, nil, nil}, "updated role 1 2 98 p -doc.read -doc.write"},

		{&PutGrant{m.scope, "u", "/a/", []ID{readID, newID}, []ID{{98}}}, "granted grant 1 2 0 u /a doc.read print p"},
		{&PutGrant{m.scope, "u", "/a", []ID{writeID, readID, writeID}, []ID{{98}}}, "granted grant 1 2 0 u /a doc.write"},
		{&PutGrant{m.scope, "u", "/a", []ID{writeID}, nil}, ""},
		{&Revoke{m.scope, "u", "/a", []ID{shareID, writeID}, []ID{viewerID, {98}}}, "revoked grant 1 2 0 u /a doc.write p"},
		{&Revoke{m.scope, "u", "/a", []ID{writeID}, nil}, ""},
		{&Revoke{m.scope, "nobody", "/a", []ID{writeID}, nil}, ""},
		{&DeletePermission{m.scope, newID}, "deleted permission 1 2 99 print"},
		{&DeletePermission{m.scope, newID}, ""},
		{&DeleteRole{m.scope, ID{98}}, "deleted role 1 2 98 p"},
		{&DeleteRole{m.scope, ID{98}}, ""},
		{&Sweep{m.scope, 1000, true}, ""},

		{newKey(builtInScope, ID{70}, ID{}), "created key 1 5 70 key 70"},
		{newKey(m.scope, ID{71}, roleViewer), "created key 1 2 71 key 71; granted grant 1 5 0 " + KeyPrincipal(ID{71}) + " " + root + " viewer"},
		{&InvalidateKey{builtInScope, ID{70}}, "invalidated key 1 5 70 key 70"},
		{&InvalidateKey{builtInScope, ID{70}}, ""},
		{&PutGrant{builtInScope, "u", production, []ID{permissionID("role.get")}, nil}, "granted grant 1 5 0 u " + production + " role.get"},
		{&DeleteProject{m.scope}, "deleted project 1 2 2 production"},
		{&SweepKeys{1000}, "swept grant 1 5 0 " + KeyPrincipal(deletedKey) + "; swept grant 1 5 0 " + KeyPrincipal(ID{71})},
		{&SweepKeys{1000}, ""},
		{&CreateProject{m.scope, "production"}, "created project 1 2 2 production"},

		{byCluster(&UpdateOrganisation{m.scope.Organisation, BootstrapOrganisation}), ""},
		{late, "updated organisation 1 0 1 new"},
		{late, ""},
		{&SetQuotas{acmeScope.Organisation, Quotas{}}, ""},
		{&SetQuotas{acmeScope.Organisation, Quotas{Keys: 5}}, "updated organisation 50 0 50 acme"},
		{&SetRateLimits{Limits: DefaultRateLimits}, "updated cluster 0 0 9"},
		{&SetRateLimits{Organisation: acmeScope.Organisation}, ""},
		{&SetRateLimits{Organisation: acmeScope.Organisation, Limits: RateLimits{Bulk: 1}}, "updated organisation 50 0 50 acme"},
		{&SetRateLimits{Key: rootID}, ""},
		{&SetRateLimits{Key: rootID, Limits: RateLimits{Bulk: 1}}, "updated key 1 5 3 root"},
		{&DeleteOrganisation{acmeScope.Organisation}, "deleted organisation 50 0 50 acme"},
		{&CreateOrganisation{ID{80}, "new", ID{81}, ID{82}, "default", ID{83}, "k", hashOf(ID{83})},
			"created organisation 80 0 80 new; created project 80 82 82 default; created key 80 81 83 k; " +
				"granted grant 80 81 0 " + KeyPrincipal(ID{83}) + " " + ManagementURI(ID{80}) + " owner"},
		{&RaiseLevel{MaxLevel}, ""},
		{&Checkpoint{}, ""},

		{&BeginRestore{id, 5}, "created backup 0 0 90"},
		{&BeginRestore{id, 5}, ""},
		{&CommitRestore{id, sum, newEpoch, 0, false}, "deleted backup 0 0 90"}, // too early
		{&BeginRestore{id, uint64(len(backup))}, "created backup 0 0 90"},
		{chunk, "updated backup 0 0 90"},
		{chunk, ""},
		{&CommitRestore{id, [32]byte{}, newEpoch, 0, false}, "deleted backup 0 0 90"}, // which has another sum
		{&CommitRestore{id, sum, newEpoch, 0, false}, ""},
		{&BeginRestore{id, uint64(len(backup))}, "created backup 0 0 90"},
		{chunk, "updated backup 0 0 90"},
		{&CommitRestore{id, sum, newEpoch, 0, false}, "restored backup 0 0 90"},
	} {
		command, ok := c.command.(*Command)
		if !ok {
			command = byCluster(c.command.(Body))
		}
		before := digestOfRecords(m.store.State())
		var got []string
		for _, change := range m.play(command)[0].Changes {
			got = append(got, describe(change))
		}
		if strings.Join(got, "; ") != c.changes {
			t.Errorf("%T%+v:\ngot  %s\nwant %s", command.Body, command.Body, strings.Join(got, "; "), c.changes)
		}
		if isChanged := digestOfRecords(m.store.State()) != before; isChanged != (c.changes != "") {
			t.Errorf("%T%+v changed the state: %v", command.Body, command.Body, isChanged)
		}
	}

	m = newMachineAt(t, 1)
	if got := m.must(&RaiseLevel{2}).Changes; len(got) != 1 || describe(got[0]) != "updated cluster 0 0 9" {
		t.Errorf("a higher level comes to %+v", got)
	}
	// A project that has all the keys that it can have forgets an old one.
	keys := m.putKeys(m.scope, MaxProjectKeys)
	m.must(&InvalidateKey{m.scope, keys[0]})
	got := m.must(newKey(m.scope, ID{70}, ID{})).Changes
	if len(got) != 2 || got[0].Action != Deleted || got[0].ID != keys[0] || got[1].Action != Created {
		t.Errorf("one key too many comes to %+v", got)
	}
}

// TestSweepsAreChanges: what a deletion left behind is seen in lists until it is swept.
func TestSweepsAreChanges(t *testing.T) {
	m := newFixtureWithKeys(t)
	uri := own("project", "production")
	m.grantMany("u", base.MaxRemovedAtOnce+200, func(i int) string { return fmt.Sprint(uri, "/", i) })
	if got := m.must(&DeleteProject{m.scope}).Changes; len(got) != 1 {
		t.Errorf("the deletion has %d changes", len(got))
	}
	for m.store.State().IsSweeping(builtInScope) {
		before := content(t, m.store.State())
		got := m.must(&Sweep{builtInScope, 150, false}).Changes
		if want := "swept grant 1 5 0 " + uri; len(got) != 1 || describe(got[0]) != want || bytes.Equal(before, content(t, m.store.State())) {
			t.Errorf("a sweep has the changes %+v, want %s", got, want)
		}
	}
	if got := m.must(&Sweep{builtInScope, 150, false}).Changes; len(got) > 0 {
		t.Errorf("a sweep of nothing has the changes %+v", got)
	}
}
