package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/mapped"
	"github.com/remit-io/remit/fsm/internal/project"
)

// usersInTests are those of the table members, such as corp/anna and u1.
const usersInTests = "(?:user\ncorp/a[^/]+|user\nu[^/]+|table\nmembers)"

var patternsInTests = strings.Join([]string{
	"grant\n" + usersInTests + "\n(?:/ws/[^/]+)\n(?:role:editor|permission:doc\\.share|\x00)",
	"grant\n(?:group\ngroup:reviewers)\n(?:/ws/[^/]+)\n(?:role:editor|\x00)",
	"membership\n" + usersInTests + "\n(?:.*)\n(?:group:team[^/]+|group:staff|group:crew@/ws/[^/]+)",
	"group\n(?:user\n.*)\n(?:.*)\n(?:group:team[^/]+)",
	"role\n(?:user\n.*)\n(?:.*)\n(?:custom@/ws/[^/]+)",
	"role_part\nuser\n\n\n(?:\x00|permission:doc\\.write)",
	"link\n(?:user\n.*)\n(?:/doc/[^/]+)\n(?:/folder/[^/]+)",
	"display name\n(?:user\n.*)\n(?:/named/[^/]+)\n(?:.*)",
	"principal name\n" + usersInTests + "\n(?:.*)\n(?:.*)",
}, "|")

var customID, goneRoleID, gonePermissionID = ID{0x61}, ID{0x62}, ID{0x63}

// newWritersFixture has a mapped record of each kind, each under a path of its own, and some records that are not mapped.
func newWritersFixture(t *testing.T, level uint32) *machine {
	m := newFixtureWithKeysAt(t, level)
	s := m.scope
	m.must(m.provider("corp", withSCIM))
	m.mustBy(by(emptyKey, m.push(1, "anna")))
	m.must(&PutRole{s, goneRoleID, "gone", "", nil, nil, nil})
	m.must(&DeleteRole{s, goneRoleID})
	m.must(&PutPermission{s, gonePermissionID, "gone", "", nil})
	m.must(&DeletePermission{s, gonePermissionID})
	m.must(&PutScopedGroup{s, "group:crew@/ws/4", ""})
	for _, group := range []string{"group:staff", "group:reviewers", "group:other"} {
		m.must(&PutGroup{s, group, ""})
	}
	m.register(patternsInTests)
	m.deliver(
		&PutGrant{s, "corp/anna", "/ws/1", nil, []ID{editorID}}, &PutGrant{s, "group:reviewers", "/ws/2", nil, []ID{editorID}},
		&PutGroup{s, "group:team1", ""}, &AddMembers{s, "group:staff", []string{"corp/anna"}}, &AddMembers{s, "group:crew@/ws/4", []string{"u1"}},
		&PutScopedRole{s, customID, "custom@/ws/3", "", []ID{writeID}, nil, nil}, &LinkResource{s, "/doc/1", "/folder/1", nil, false},
		&SetDisplayName{s, "/named/1", "One"}, &SetPrincipalName{s, "corp/anna", "Anna"},
	)
	m.acts("m+", stopOf("u9"))
	m.acts("m+", closed("/closed/1"))
	m.acts("m+", MappedRecord{Kind: mapped.ResourceStop, Principal: "u1", Resource: "/stopped/1"})
	m.must(&PutGrant{s, "corp/anna", "/ws/1", nil, []ID{viewerID}})
	m.must(&PutGrant{s, "corp/anna", "/wiki", nil, []ID{editorID}})
	m.must(&AddMembers{s, "group:other", []string{"corp/anna"}})
	m.must(&SetDisplayName{s, "/plain/1", "Plain"})
	return m
}

func transactionOf(bodies ...Body) *Transaction {
	c := new(Transaction)
	for _, body := range bodies {
		c.Parts = append(c.Parts, &Command{Body: body})
	}
	return c
}

// mappedWrites are rejected in newWritersFixture.
func mappedWrites(s Scope) []Body {
	editor := []ID{editorID}
	bulk := func(isRevoked bool) Body {
		return &ChangeGrants{s, []SharedRights{{Roles: editor, Revoked: isRevoked}}, []GrantChange{{"corp/anna", "/wiki/2", 0}, {"u2", "/ws/2/", 0}}}
	}
	return []Body{
		&PutGrant{s, "u2", "/ws/1", nil, editor}, &PutGrant{s, "u2", "/ws/1", []ID{shareID}, []ID{viewerID}},
		&PutGrant{s, "corp/anna", "/ws/1", nil, editor}, // which would change nothing
		&Revoke{s, "corp/anna", "/ws/1", nil, editor},
		&Revoke{s, "u2", "/ws/1", nil, editor}, // which the relay may be about to grant
		bulk(false), bulk(true), transactionOf(&PutGrant{s, "ben", "/a", nil, editor}, &PutGrant{s, "u2", "/ws/1", nil, editor}),
		&RevokeAll{s, "corp/anna", "/ws/1", false}, &RevokeAll{s, "corp/anna", "/", true}, &RevokeAll{s, "u2", "/ws/1", false},
		&ChangeDeletedGrant{s, "u2", "/ws/1", goneRoleID, false},

		&AddMembers{s, "group:staff", []string{"ben", "u2"}}, &RemoveMembers{s, "group:staff", []string{"corp/anna"}},
		&RemoveMembers{s, "group:staff", []string{"u2"}},
		&PutGroup{s, "group:team2", ""}, &PutGroup{s, "group:team1", "described"}, &DeleteGroup{s, "group:team1", false},
		&DeleteGroup{s, "group:team2", false}, &DeleteGroup{s, "group:staff", false}, &DeleteGroup{s, "group:reviewers", false},

		&LinkResource{s, "/doc/2", "/folder/1", nil, false}, &LinkResource{s, "/doc/1", "/elsewhere", new("/folder/1"), false},
		&UnlinkResource{s, "/doc/1", "/folder/1"}, &UnlinkResource{s, "/doc/2", "/folder/1"},
		&SetDisplayName{s, "/named/1", ""}, &SetDisplayName{s, "/named/2", "Two"},
		&SetPrincipalName{s, "corp/anna", ""}, &SetPrincipalName{s, "u2", "Uma"},

		&PutScopedRole{s, newID, "custom@/ws/5", "", nil, nil, nil}, &UpdateRole{s, customID, "", "", nil, nil, nil}, &DeleteRole{s, customID},
		&SetConditions{s, customID, nil}, &ChangeDeletedInRole{s, customID, []ID{gonePermissionID}, nil},

		&UpdateRole{s, editorID, "writer", "", nil, nil, nil}, &UpdatePermission{s, shareID, "doc.send", "", nil},
		&UpdatePermission{s, writeID, "doc.edit", "", nil}, &SplitPermission{Scope: s, ID: newID, Name: "doc.send", Like: shareID},
		transactionOf(&DeleteRole{s, editorID}, &UpdateRole{s, viewerID, "editor", "", nil, nil, nil}),
		transactionOf(&DeleteRole{s, editorID}, &UndeleteRole{s, editorID, "editor", ""}),
		transactionOf(&DeletePermission{s, shareID}, &UpdatePermission{s, readID, "doc.share", "", nil}),
		transactionOf(&DeletePermission{s, shareID}, &UndeletePermission{Scope: s, ID: shareID, Name: "doc.share"}),

		&RemoveResource{s, "/ws/1", false}, &RemoveResource{s, "/ws/3", false}, &RemoveResource{s, "/ws/4", false},
		&RemoveResource{s, "/doc", false}, &RemoveResource{s, "/folder", false}, &RemoveResource{s, "/named", false},
		&RemoveResource{s, "/stopped", true},
		&MoveResource{s, "/ws/1", "/elsewhere"}, &MoveResource{s, "/wiki", "/ws/9"}, &MoveResource{s, "/named", "/elsewhere"},
		&MoveResource{s, "/plain/1", "/named/2"}, &MoveResource{s, "/closed", "/elsewhere"}, &MoveResource{s, "/stopped", "/elsewhere"},

		&Stop{s, "u9", true}, &CloseResource{s, "/closed/1", true}, &StopOnResource{s, "u1", "/stopped/1", nil, true, false},
	}
}

func isMappedRecordError(err error) bool {
	rejected, isOfState := err.(*Error)
	return isOfState && rejected != nil && rejected.Reason() == MappedRecordReason
}

func TestOnlyTheRelayChangesMappedRecords(t *testing.T) {
	m := newWritersFixture(t, MaxLevel)
	before := content(t, m.store.State())
	for _, body := range mappedWrites(m.scope) {
		_, tried := m.store.State().Try(byCluster(body))
		fork := m.fork()
		applied := fork.apply(body)[0].Err
		if !isMappedRecordError(tried) || !isMappedRecordError(applied) {
			t.Errorf("%T%+v: the dry run comes to %v, and apply to %v", body, body, tried, applied)
		}
		if !slices.Equal(before, content(t, fork.store.State())) {
			t.Errorf("%T%+v has changed the state", body, body)
		}
		fork.must(&DeleteMapping{m.scope, "mapping"})
		fork.must(body)
	}
	const want = `the grant of role "editor" to "u2" on /ws/1 belongs to the mapping: change the rows of table members instead, ` +
		"or use remit stop to deny access at once"
	if got := m.apply(mappedWrites(m.scope)[0])[0].Err.Error(); got != want {
		t.Errorf("got the message %q", got)
	}
}

func TestLeaderRejectsMappedWritesAtLevel33(t *testing.T) {
	m := newWritersFixture(t, base.LevelOfMappings)
	s := m.scope
	for _, body := range append(mappedWrites(s), &RemovePrincipal{s, "corp/anna"}, &RemovePrincipalFrom{s, "corp/anna", "/ws"}) {
		if _, err := m.store.State().Try(byCluster(body)); !isMappedRecordError(err) {
			t.Errorf("%T%+v: the dry run comes to %v", body, body, err)
		}
		if err := m.fork().apply(body)[0].Err; isMappedRecordError(err) {
			t.Errorf("%T%+v: apply has changed: %v", body, body, err)
		}
	}
	for _, c := range []*Command{
		byCluster(&UpdateRole{s, viewerID, "reader", "", nil, nil, nil}), byCluster(&UpdatePermission{s, readID, "doc.view", "", nil}),
		byCluster(&SplitPermission{Scope: s, ID: newID, Name: "doc.list", Like: readID}), by(emptyKey, m.push(1, "anne")),
	} {
		if _, err := m.store.State().Try(c); !because(base.LevelTooLow).Is(err) {
			t.Errorf("%T would leave a redirect, but comes to %v", c.Body, err)
		}
	}
	if _, err := m.store.State().Try(byCluster(&RemovePrincipal{s, "usr_1"})); err != nil {
		t.Errorf("an offboarding without mapped records: %v", err)
	}
}

func TestWhatNoMappingOwnsChangesAsBefore(t *testing.T) {
	m := newWritersFixture(t, MaxLevel)
	s := m.scope
	for _, body := range []Body{
		&PutGrant{s, "ben", "/ws/1", nil, []ID{editorID}}, &PutGrant{s, "u2", "/ws/1/doc", nil, []ID{editorID}},
		&Revoke{s, "corp/anna", "/ws/1", nil, []ID{viewerID}}, &RevokeAll{s, "corp/anna", "/wiki", true},
		transactionOf(&Revoke{s, "u2", "/ws/1", nil, []ID{viewerID}}, &RevokeAll{s, "u2", "/ws/1", false}),
		&AddMembers{s, "group:staff", []string{"ben"}}, &DeleteGroup{s, "group:other", false},
		&UpdateRole{s, editorID, "", "Described", nil, nil, nil}, &DeleteRole{s, editorID}, &DeletePermission{s, shareID},
		&UpdateRole{s, viewerID, "reader", "", nil, nil, nil}, &UpdatePermission{s, readID, "doc.view", "", nil},
		&SplitPermission{Scope: s, ID: newID, Name: "doc.list", Like: readID},
		&UndeleteRole{s, goneRoleID, "gone", ""}, &UndeletePermission{Scope: s, ID: gonePermissionID, Name: "gone"},
		&MoveResource{s, "/wiki", "/elsewhere"}, &RemoveResource{s, "/ws/9", true}, &RemoveResource{s, "/stopped", false},
		&Stop{s, "corp/anna", false}, &CloseResource{s, "/ws/1", false}, &DeleteProject{s},
	} {
		fork := m.fork()
		fork.must(body)
		if _, isDeletion := body.(*DeleteProject); !isDeletion && fork.redirects() != "" {
			t.Errorf("%T has left %s", body, fork.redirects())
		}
	}
}

func TestMappedGrantsDoNotReturnAfterTheirRule(t *testing.T) {
	m := newWritersFixture(t, MaxLevel)
	s := m.scope
	m.must(&DeleteRole{s, editorID})
	m.must(&DeletePermission{s, shareID})
	m.must(&SetMapping{Scope: s, Cursor: "mapping", Digest: "2"})
	for _, body := range []Body{&UndeleteRole{s, editorID, "editor", ""}, &UndeletePermission{Scope: s, ID: shareID, Name: "doc.share"}} {
		if err := m.fork().apply(body)[0].Err; !isMappedRecordError(err) {
			t.Errorf("%T: got %v", body, err)
		}
	}
	m.must(&UndeleteRole{s, goneRoleID, "gone", ""})
}

func TestMappedGrantsDoNotReturnFromBeforeTheUpgrade(t *testing.T) {
	m := newWritersFixture(t, base.LevelOfMappings)
	m.must(&DeleteRole{m.scope, editorID})
	m.must(&SetMapping{Scope: m.scope, Cursor: "mapping", Digest: "2"})
	m.must(&RaiseLevel{MaxLevel})
	if err := m.fork().apply(&UndeleteRole{m.scope, editorID, "editor", ""})[0].Err; !isMappedRecordError(err) {
		t.Errorf("got %v", err)
	}
}

func TestRevokeAllAfterSeveralUnmappedRevocations(t *testing.T) {
	m := newWritersFixture(t, MaxLevel)
	s := m.scope
	m.must(&PutGrant{s, "u2", "/ws/1", nil, []ID{viewerID}})
	m.must(&PutGrant{s, "u2", "/ws/1/x", nil, []ID{viewerID}})
	bulk := &ChangeGrants{
		Scope:  s,
		Rights: []SharedRights{{Roles: []ID{viewerID}, Revoked: true}},
		Grants: []GrantChange{{Principal: "u2", URI: "/ws/1"}, {Principal: "u2", URI: "/ws/1/x"}},
	}
	m.must(transactionOf(bulk, &RevokeAll{Scope: s, Principal: "u2", URI: "/ws/1", Below: true}))
	if left := m.recordsOf("u2"); left != m.recordsOf("nobody") {
		t.Errorf("u2 still has %s", left)
	}
}

func TestRelayDeletesItsGroupWithAnotherMappingsGrant(t *testing.T) {
	m := newWritersFixture(t, MaxLevel)
	s := m.scope
	m.must(&PutGrant{s, "group:team1", "/shared", nil, []ID{viewerID}})
	m.must(&SetCursor{s, "mapping-other", "", "1"})
	m.must(&SetMapping{Scope: s, Cursor: "mapping-other", Digest: "1", Owned: "grant\n(?:group\n.+)\n(?:/shared)\n(?:.*)"})
	m.deliver(&DeleteGroup{Scope: s, Name: "group:team1"})
	if left := m.recordsOf("group:team1"); left != m.recordsOf("nobody") {
		t.Errorf("the group still has %s", left)
	}
}

func TestMappedGrantsExpire(t *testing.T) {
	m := newWritersFixture(t, MaxLevel)
	delivery := transactionOf(&PutGrant{m.scope, "u2", "/ws/1", nil, []ID{editorID}}, &SetCursor{m.scope, "mapping", "1", "1"})
	delivery.Parts[0].Envelope.Until = 5000
	m.must(delivery)
	m.mustBy(&Command{Envelope{Time: 6000}, &EndAccess{m.scope, 6000}})
	if got := m.holds("u2", "/ws/1"); got != "; " {
		t.Errorf("it still has %q", got)
	}
}

func TestRelayLeavesAnotherMappingAlone(t *testing.T) {
	m := newWritersFixture(t, MaxLevel)
	s := m.scope
	m.must(&SetCursor{s, "mapping-b", "", "1"})
	m.must(&SetMapping{Scope: s, Cursor: "mapping-b", Digest: "1"})
	delivery := transactionOf(&PutGrant{s, "u2", "/ws/1", nil, []ID{editorID}}, &SetCursor{s, "mapping-b", "1", "1"})
	m.refuses(byCluster(delivery), because(base.MappedRecord))
	m.must(&SetMapping{Scope: s, Cursor: "mapping-b", Digest: "1", Owned: patternsInTests})
	m.must(delivery) // as level 33 has accepted such an overlap
}

func TestHandMadeRecordsCanOnlyBeRemoved(t *testing.T) {
	m := newWritersFixture(t, MaxLevel)
	s := m.scope
	m.must(&SetMapping{Scope: s, Cursor: "mapping", AddedHandMade: []MappedRecord{
		{Kind: mapped.Grant, Principal: "corp/anna", Resource: "/ws/1", Name: "editor", IsRole: true}, membershipRecord("corp/anna", "group:staff"),
	}})
	shortened := &Command{Envelope{Time: 1, Until: 5000}, &Revoke{s, "corp/anna", "/ws/1", nil, []ID{editorID}}}
	m.mustBy(shortened)
	m.refuses(byCluster(&PutGrant{s, "corp/anna", "/ws/1", nil, []ID{editorID}}), because(base.MappedRecord))
	m.refuses(byCluster(&AddMembers{s, "group:staff", []string{"corp/anna"}}), because(base.MappedRecord))
	m.refuses(byCluster(&MoveResource{s, "/ws/1", "/ws/9"}), because(base.MappedRecord))
	for _, body := range []Body{
		&Revoke{s, "corp/anna", "/ws/1", nil, []ID{editorID}}, &RemoveResource{s, "/ws/1", false}, &MoveResource{s, "/ws/1", "/elsewhere"},
		&RemovePrincipal{s, "corp/anna"},
	} {
		fork := m.fork()
		fork.must(body)
		if got := fork.holds("corp/anna", "/ws/1"); strings.Contains(got, "editor") {
			t.Errorf("%T has left %q", body, got)
		}
	}
	m.must(&DeleteGroup{s, "group:staff", false})
}

func TestLimitsOfMappedLinks(t *testing.T) {
	m := newFixtureWithKeysAt(t, MaxLevel)
	s := m.scope
	m.must(&PutRole{s, goneRoleID, "gone", "", nil, nil, nil})
	m.must(&PutLink{Scope: s, URI: "/doc/1", Parent: "/folder/1", Role: goneRoleID})
	m.must(&DeleteRole{s, goneRoleID})
	m.must(&PutLink{Scope: s, URI: "/doc/2", Parent: "/folder/1", Pass: readID, Role: viewerID})
	m.must(&PutLink{Scope: s, URI: "/doc/2", Parent: "/folder/1"})
	m.fork().must(&UndeleteRole{s, goneRoleID, "gone", ""})
	m.register("link\n(?:user\n.*)\n(?:/doc/[^/]+)\n(?:/folder/[^/]+)|role_part\nuser\n\n\n(?:role:editor|permission:doc\\.share)")
	handMade := MappedRecord{Kind: mapped.Link, Resource: "/doc/2", Name: "/folder/1", HoldersOf: "doc.read", UpTo: "viewer"}
	m.must(&SetMapping{Scope: s, Cursor: "mapping", AddedHandMade: []MappedRecord{handMade}})

	renamesOfHandMade := []Body{&UpdateRole{s, viewerID, "reader", "", nil, nil, nil}, &UpdatePermission{s, readID, "doc.view", "", nil}}
	renamesOfRules := []Body{&UpdateRole{s, editorID, "writer", "", nil, nil, nil}, &UpdatePermission{s, shareID, "doc.send", "", nil}}
	for _, body := range slices.Concat(renamesOfHandMade, renamesOfRules) {
		m.refuses(byCluster(body), because(base.MappedName))
	}
	for _, body := range []Body{
		&PutLink{Scope: s, URI: "/doc/3", Parent: "/folder/1", Role: viewerID},
		&DeleteLink{Scope: s, URI: "/doc/2", Parent: "/folder/1"},
		&UnlinkResource{s, "/doc/2", "/folder/1"},
		&UndeleteRole{s, goneRoleID, "gone", ""},
	} {
		m.refuses(byCluster(body), because(base.MappedRecord))
	}

	m.must(&DeleteLink{Scope: s, URI: "/doc/2", Parent: "/folder/1", Pass: readID, Role: viewerID})
	m.must(&SetMapping{Scope: s, Cursor: "mapping", DroppedHandMade: []MappedRecord{handMade}})
	for _, body := range renamesOfHandMade {
		m.must(body)
	}
}

func (m *machine) recordsOf(principal string) string {
	return strings.Join(slices.Sorted(base.Mapped(RecordsOfPrincipal(m.project(), principal, ""), inWords)), "; ")
}

func TestOffboardingSkipsMappedRecords(t *testing.T) {
	m := newWritersFixture(t, MaxLevel)
	s := m.scope
	const many = base.MaxRemovedAtOnce + 10
	var delivered []Body
	for i := range many {
		delivered = append(delivered, &PutGrant{s, "u2", fmt.Sprint("/ws/a", i), nil, []ID{editorID}})
	}
	m.deliver(delivered...)
	m.mustAll(many, func(i int) Body { return &PutGrant{s, "u2", fmt.Sprint("/ws/b", i), nil, []ID{viewerID}} })
	for _, removal := range []Body{&RemovePrincipal{s, "u2"}, &RemovePrincipalFrom{s, "u2", "/ws"}} {
		fork := m.fork()
		first := fork.must(removal)
		second := fork.must(removal)
		remains := RemainsOf(fork.project(), "", RecordsOfPrincipal(fork.project(), "u2", ""))
		if !first.More || second.More || first.Removed+second.Removed != many || remains.count != many {
			t.Errorf("%T removes %d and %d, and leaves %d", removal, first.Removed, second.Removed, remains.count)
		}
	}

	m.must(&RemovePrincipal{s, "corp/anna"})
	const want = `the display name of "corp/anna"; the grant of role "editor" to "corp/anna" on /ws/1; the membership of "corp/anna" in "group:staff"`
	if got := m.recordsOf("corp/anna"); got != want {
		t.Errorf("got %s", got)
	}
}

// The first part of each has no mapped record.
func TestDryRunLooksAheadOfALargeChange(t *testing.T) {
	m := newWritersFixture(t, MaxLevel)
	s := m.scope
	m.must(&RemoveResource{s, "/wiki", false})
	m.deliver(&SetDisplayName{s, "/named/z", "Last"}, &PutGrant{s, "u2", "/ws/z", nil, []ID{editorID}})
	m.mustAll(base.MaxRemovedAtOnce+1, func(i int) Body { return &PutGrant{s, "u2", fmt.Sprint("/named/a/", i), nil, []ID{viewerID}} })
	for _, body := range []Body{&MoveResource{s, "/named", "/elsewhere"}, &RemoveResource{s, "/named", false}, &RevokeAll{s, "u2", "/", true}} {
		if _, err := m.store.State().Try(byCluster(body)); !isMappedRecordError(err) {
			t.Errorf("%T: %v", body, err)
		}
	}
}

func TestProviderRenamesAUserWithMappedRecords(t *testing.T) {
	m := newWritersFixture(t, MaxLevel)
	m.acts("m+", annaStoppedOn)
	m.mustBy(by(emptyKey, m.push(1, "anne")))
	const want = `the grant of role "editor" to "corp/anne" on /wiki; the grant of role "viewer" to "corp/anne" on /ws/1; ` +
		`the membership of "corp/anne" in "group:other"`
	if got := m.recordsOf("corp/anne"); got != want || m.recordsOf("corp/anna") != "" || m.redirects() != "" {
		t.Errorf("the new name has %s, and the former one %s", got, m.recordsOf("corp/anna"))
	}
	expect := func(r MappedRecord, want string) {
		t.Helper()
		if got := placersIn(m.store.State(), r); got != want {
			t.Errorf("%v: got %q, want %q", r, got, want)
		}
	}
	expect(annaStopped, "provider")
	expect(annaStoppedOn, "mapping")
	expect(MappedRecord{Kind: mapped.ResourceStop, Principal: "corp/anne", Resource: "/ws/1"}, "operator")
	m.mustBy(by(emptyKey, m.push(1, "anna")))
	expect(annaStopped, "none")
	expect(stopOf("corp/anne"), "provider")
}

func TestProviderMovesNothingIntoAMapping(t *testing.T) {
	m := newWritersFixture(t, MaxLevel)
	s := m.scope
	m.mustBy(by(emptyKey, m.push(2, "ben")))
	m.must(&PutGrant{s, "corp/ben", "/ws/1", nil, []ID{editorID, viewerID}})
	m.must(&AddMembers{s, "group:staff", []string{"corp/ben"}})
	m.must(&SetPrincipalName{s, "corp/ben", "Ben"})
	m.mustBy(by(emptyKey, m.push(2, "abe")))
	if got := m.recordsOf("corp/abe"); got != `the grant of role "viewer" to "corp/abe" on /ws/1` {
		t.Errorf("got %s", got)
	}
}

// A restore gives a user her former name back, together with the stops of both names.
func TestRestoreAcrossARename(t *testing.T) {
	m := newWritersFixture(t, MaxLevel)
	backup := m.store.State().Backup()
	m.mustBy(by(emptyKey, m.push(1, "anne")))
	stopped := m.fork()
	stopped.acts("m+", stopOf("corp/anne"))
	if got := placersIn(stopped.store.State().AfterRestore(backup, 0), annaStopped); got != "operator" {
		t.Errorf("no row yields the stop under the former name, but it has the placers %q", got)
	}

	restored := new(*m.store.State().AfterRestore(backup, 0))
	restored.Revision = m.index
	m.store = newStore(t)
	m.store.publish(restored)
	m.mustBy(by(emptyKey, m.push(1, "anne")))
	if m.project().HasStop("corp/anne") {
		t.Error("repeating the rename has stopped the user")
	}
}

// allMapped lists the mapped records of a project, without using what the commands use to find them.
func allMapped(p *Project) (all []string) {
	add := func(r MappedRecord, value any) {
		if WriterOf(p, r) != nil {
			all = append(all, fmt.Sprint(r, value))
		}
	}
	view := project.ViewOf(p)
	for _, principal := range randomPrincipals {
		for _, uri := range randomResources {
			for _, r := range MappedRecordsOf(&Change{Type: TypeGrant, Grant: p.Grant(principal, uri)}) {
				add(r, nil)
			}
		}
		for group := range p.GroupsOf(principal, "") {
			add(membershipRecord(principal, group), nil)
		}
		add(stopOf(principal), nil)
		add(principalNameRecord(principal), p.PrincipalName(principal))
	}
	for _, uri := range randomResources {
		add(closed(uri), nil)
		add(displayNameRecord(NamedResource{URI: uri}), p.DisplayName(uri))
	}
	for s := range view.StopsIn("/") {
		for _, r := range view.RestrictionsIn(s) {
			add(r, nil)
		}
	}
	for link := range p.LinksTo("/", Link{}) {
		add(linkRecord(project.ViewOf(p), link), nil)
	}
	for group := range p.Groups("") {
		add(groupRecord(group.Name), group.Description)
	}
	for role := range p.Roles("") {
		add(roleRecord(role.Name), role.Description)
	}
	return all
}

var (
	randomPrincipals = []string{"corp/anna", "u1", "u9", "ben", "group:reviewers", "group:other"}
	randomGroups     = []string{"group:staff", "group:reviewers", "group:other", "group:team1", "group:crew@/ws/4"}
	randomResources  = []string{
		"/ws", "/ws/1", "/ws/2", "/ws/3", "/ws/4", "/wiki", "/wiki/1", "/doc", "/doc/1", "/folder/1", "/named", "/named/1", "/plain", "/plain/1",
		"/closed", "/closed/1", "/stopped", "/stopped/1",
	}
)

func randomWrite(r *rand.Rand, s Scope) Body {
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	who := pick(randomPrincipals...)
	group := pick(randomGroups...)
	uri := pick(randomResources...)
	other := pick(randomResources...)
	role := []ID{editorID, viewerID, customID}[r.IntN(3)]
	flag := r.IntN(2) == 0
	all := []Body{
		&PutGrant{s, who, uri, nil, []ID{role}}, &Revoke{s, who, uri, nil, []ID{role}}, &RevokeAll{s, who, uri, flag},
		&ChangeGrants{s, []SharedRights{{Roles: []ID{role}, Revoked: flag}}, []GrantChange{{who, uri, 0}, {who, other, 0}}},
		&AddMembers{s, group, []string{who}}, &RemoveMembers{s, group, []string{who}}, &PutGroup{s, group, pick("", "a")}, &DeleteGroup{s, group, flag},
		&LinkResource{s, uri, other, nil, false}, &UnlinkResource{s, uri, other},
		&SetDisplayName{s, uri, pick("", "a")}, &SetPrincipalName{s, who, pick("", "a")},
		&UpdateRole{s, role, pick("", "editor", "viewer", "reader"), pick("", "a"), nil, nil, nil},
		&RemovePrincipal{s, who}, &RemovePrincipalFrom{s, who, uri}, &RemoveResource{s, uri, flag}, &MoveResource{s, uri, other},
		&Stop{s, who, flag}, &CloseResource{s, uri, flag}, &StopOnResource{s, who, uri, nil, flag, false},
	}
	return all[r.IntN(len(all))]
}

func TestRandomWritesLeaveMappedRecords(t *testing.T) {
	t.Parallel()
	fixture := newWritersFixture(t, MaxLevel)
	want := allMapped(fixture.project())
	for seed := range uint64(40) {
		m := fixture.fork()
		r := rand.New(rand.NewPCG(seed, 1))
		for range 100 {
			body := randomWrite(r, m.scope)
			if second := randomWrite(r, m.scope); r.IntN(4) == 0 && canBePart(body) && canBePart(second) {
				body = transactionOf(body, second)
			}
			_, tried := m.store.State().Try(byCluster(body))
			applied := m.apply(body)[0].Err
			if got := allMapped(m.project()); !slices.Equal(got, want) || (tried == nil) != (applied == nil) {
				t.Fatalf("seed %d: %T%+v comes to %v, its dry run to %v, and leaves\n%q, want\n%q", seed, body, body, applied, tried, got, want)
			}
		}
	}
}

// BenchmarkUnmappedImport compares the apply of imported grants without a mapping and under 30 rules. The grants have the rules' role,
// kind of principal and tenants, so that only the end of their path tells them apart.
func BenchmarkUnmappedImport(b *testing.B) {
	const rules, tenants, batches, grantsInBatch = 30, 1000, 10, 5000
	var patterns []string
	for i := range rules {
		patterns = append(patterns, fmt.Sprintf("grant\n(?:user\nuser:[^/]+|table\nt%d)\n(?:/ws/[^/*]+/kind%d/[^/*]+)\n(?:role:[^/]+|\x00)", i, i))
	}
	r := rand.New(rand.NewPCG(1, 1))
	uuid := func(n uint64) string {
		return fmt.Sprintf("%08x-4b1d-4c2e-9f3a-%012x", uint32(n*0x9e3779b9), n&(1<<48-1))
	}
	var commands []*Command
	for range batches {
		c := &ChangeGrants{Scope: productionScope, Rights: []SharedRights{{Roles: []ID{editorID}}}}
		for range grantsInBatch {
			c.Grants = append(c.Grants, GrantChange{"user:" + uuid(r.Uint64()), "/ws/" + uuid(r.Uint64N(tenants)) + "/wiki/" + uuid(r.Uint64()), 0})
		}
		slices.SortFunc(c.Grants, func(x, y GrantChange) int { return strings.Compare(x.Principal, y.Principal) })
		commands = append(commands, byCluster(c))
	}
	for _, name := range []string{"unmapped", "mapped"} {
		b.Run(name, func(b *testing.B) {
			fixture := newFixture(b)
			if name == "mapped" {
				fixture.register(strings.Join(patterns, "|"))
			}
			start := fixture.fork()
			var log []LogEntry
			for _, c := range commands {
				log = append(log, fixture.log(c))
			}
			for b.Loop() {
				store := start.fork().store
				for _, entry := range log {
					if err := store.Apply(entry).Err; err != nil {
						b.Fatal(err)
					}
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*batches*grantsInBatch), "ns/grant")
		})
	}
}
