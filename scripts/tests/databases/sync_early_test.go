package databases

import (
	"fmt"
	"strings"

	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

func syncRoles(verb, principal, uri string, roles ...string) string {
	return fmt.Sprintf(`{%q: {"user_id": %q, "resource_uri": %q, "roles": ["%s"]}}`, verb, principal, uri, strings.Join(roles, `", "`))
}

func syncRole(name string) string {
	return fmt.Sprintf(`{"create_role": {"name": %q, "permissions": ["document.read"]}}`, name)
}

// warns waits for a row's state, and requires a warning with each text, or none.
func (s *syncRig) warns(id, state string, want ...string) {
	s.t.Helper()
	s.settles(id, state)
	got := s.value(`SELECT coalesce(warning, '') FROM remit_outbox_status WHERE id = $1`, id)
	for _, text := range want {
		if !strings.Contains(got, text) {
			s.t.Errorf("row %s: want a warning with %q, got %q", id, text, got)
		}
	}
	if len(want) == 0 && got != "" {
		s.t.Errorf("row %s: want no warning, got %q", id, got)
	}
}

func (s *syncRig) testLabels() {
	s.relay()
	name := func(uri, name string) string {
		return `{"set_display_name": {"resource_uri": "` + uri + `", "display_name": "` + name + `"}}`
	}
	s.warns(s.insert("/a", name("/a/1", `Quality\u00adassurance\n\u0007`), name("/a/2", strings.Repeat("語", 5000)), name("/a/3", `\u202e`),
		`{"create_group": {"name": "group:qa", "description": "\u0007`+strings.Repeat("x", 5000)+`"}}`), "delivered")
	s.prints("/a/2", "resource find 語語語")
	s.warns(s.insert("/a", name("no path", "x"), syncOnce("anna", "/a")), "delivered", "change 1: the display name was not set")

	request := syncWith(syncWith(syncRequest(syncOnce("ben", "/a")), "reason", "ticket\u202e"+strings.Repeat("é", 300)), "operation", strings.Repeat("x", 300))
	s.warns(s.value(syncInsert, "/a", syncWith(request, "on_behalf_of", "an\u00adna")), "delivered", `"an\u00adna"`)
	s.prints("ticketéé", "history --limit 1 -o json")
	s.warns(s.value(syncInsert, "/a", `{"on_behalf_of": 9007199254740993, "changes": [
		{"close_resource": {"resource_uri": "/a/1", "reason": "private"}}, {"set_display_name": {"resource_uri": "/a/1", "display_name": 2027}}]}`), "delivered")
	s.prints("private", "history --for 9007199254740993")
	s.settles(s.insert("/a", syncAccess("grant", "an\u00adna", "/a")), "rejected")
	s.holds("anna /a", "ben /a")
}

func (s *syncRig) testGone() {
	r := s.relay()
	s.deliver("/a", syncRole("viewer"), syncOnce("anna", "/a"), syncRoles("grant", "anna", "/a", "viewer"), syncOnce("ben", "/a"))
	for change, want := range map[string][]string{
		syncRoles("revoke", "anna", "/a", "deleted", "viewer", "veiwer"):                                {`role "deleted" does not exist`, `role "veiwer"`},
		`{"revoke": {"user_id": "anna", "resource_uri": "/a", "permissions": ["x", "document.read"]}}`:  {`permission "x"`},
		`{"remove_members": {"name": "group:gone", "members": ["anna"]}}`:                               {`group "group:gone"`},
		`{"link_resource": {"resource_uri": "/a/1", "parent_uri": "/b", "previous_parent_uri": "/c"}}`:  {`link to "/c"`},
		`{"delete_role": {"id": "edtior"}}`:                                                             {`change 1: role "edtior"`},
		`{"delete_permission": {"name": "x"}}`:                                                          {`permission "x"`},
		`{"delete_group": {"name": "group:gone"}}`:                                                      {`group "group:gone"`},
		`{"stop_principal": {"principal_id": "key:0f8fad5b-d9cb-469f-a165-70867728950e"}}`:              {`does not exist`},
		syncRole("old") + `, {"delete_role": {"id": "old"}}, ` + syncAccess("revoke", "nobody", "/a"):   nil,
		`{"create_group": {"name": "group:old"}}, {"delete_group": {"name": "group:old"}}`:              nil,
		`{"unlink_resource": {"resource_uri": "/a/2", "parent_uri": "/b"}}`:                             nil,
		`{"remove_resource": {"resource_uri": "/c"}}, {"remove_principal": {"principal_id": "nobody"}}`: nil,
	} {
		s.warns(s.insert("/a", change), "delivered", want...)
	}
	s.holds("ben /a", "/a/1 /b")
	s.warns(s.insert("/a", `{"set_role_conditions": {"role": "viewer", "conditions": ["ip not in 10.0.0.0/8"]}}`), "delivered", "literal text")
	s.awaitMetrics(r, "warnings_total 9")
	s.prints(`has a warning: change 1: role "edtior"`, "sync status --check")
}

// block inserts a row that is rejected until unblock.
func (s *syncRig) block(key string, changes ...string) (unblock func()) {
	s.t.Helper()
	role := "late" + s.value(`SELECT count(*) FROM remit_outbox`)
	id := s.insert(key, append(changes, syncRoles("grant", "eve", key, role), syncRoles("revoke", "eve", key, role))...)
	s.settles(id, "rejected ROLE_NOT_FOUND")
	return func() {
		s.t.Helper()
		last := s.value(`SELECT max(id) FROM remit_outbox WHERE ordering_key = $1`, key)
		s.deliver("/", syncRole(role))
		s.prints("queued 1 row", "sync retry "+id)
		s.settles(last, "delivered")
	}
}

// testEarly covers what the randomized test does not: invalid changes, large removals, tokens and expiries.
func (s *syncRig) testEarly() {
	var many []string
	for i := range 2500 {
		many = append(many, syncAccess("grant", "admin", fmt.Sprint("/a/", i)))
	}
	s.relay()
	s.deliver("/a", many...)
	s.deliver("/a", `{"create_group": {"name": "group:all"}}, {"add_members": {"name": "group:all", "members": ["anna", "ben", "carl"]}}`,
		syncOnce("anna", "/a"), syncOnce("guest", "/a"), syncOnce("dora", "/a/doc"))
	unblock := s.block("/a", syncAccess("revoke", "anna", "/a"))
	if s.checkWithToken("anna", "/a") == nil {
		s.t.Error("the rejected row's revocation is not in effect")
	}
	s.insert("/a", many...)
	s.insert("/a", `{"remove_resource": {"resource_uri": "/a/doc"}}`, syncWith(syncAccess("revoke", "guest", "/a"), "until", "2099-01-01T00:00:00Z"))
	s.warns(s.insert("/a", `{"remove_principal": {"principal_id": "admin"}}`, `{"remove_members": {"name": "group:all", "members": ["anna"]}}`), "blocked")
	s.holds("ben group:all", "carl group:all", "guest /a 2099-01-01T00:00:00Z", "dora /a/doc")
	unblock()
	s.holds("ben group:all", "carl group:all", "guest /a 2099-01-01T00:00:00Z")

	invalid := s.insert("/a", `{"grnat": {}}`, syncAccess("revoke", "guest", "no path"), syncWith(syncAccess("revoke", "guest", "/a"), "note", "x"),
		`{"remove_members": {"name": "group:all", "members": ["ben", "", "carl"], "reason": "left"}}`)
	s.warns(invalid, "rejected INVALID_OUTBOX_ROW", "change 1 could not", "change 2 could not", "change 4 could not")
	s.holds()
	s.prints("warning: change 1 could not", "sync skip --yes "+invalid)

	s.deliver("/a", syncOnce("42", "/a"), syncOnce("7", "/a"))
	s.warns(s.insert("/a", `{"revoke": {"user_id": 42, "resource_uri": "/a", "permissions": "document.read"}}`), "rejected INVALID_OUTBOX_ROW change 1")
	s.warns(s.insert("/a", `{"remove_principal": {"principal_id": "7", "resource_uri": "/b"}}`, syncRoles("revoke", "7", "/a", "veiwer")),
		"blocked", "change 1 could not", `role "veiwer"`)
	s.holds("7 /a")
}

// testMasks: what later rows have revoked, or have failed to revoke, does not reject an earlier one.
func (s *syncRig) testMasks() {
	s.relay()
	s.deliver("/a", `{"create_group": {"name": "group:all"}}`)
	unblock := s.block("/a")
	var members []string
	for i := range 21 {
		members = append(members, fmt.Sprintf(`"%d-0"`, i))
	}
	s.insert("/a", `{"add_members": {"name": "group:all", "members": ["anna", `+strings.Join(members, ",")+`]}}`, syncOnce("ben", "/a"))
	for i := range 21 {
		s.insert("/a", syncMembers("remove_members", fmt.Sprint(i, "-")))
	}
	typo := s.insert("/a", strings.Replace(syncAccess("revoke", "ben", "/a"), `"user_id"`, `"project_name": "typo", "user_id"`, 1))
	s.warns(typo, "blocked", "could not be applied early")
	s.exec(`UPDATE remit_outbox SET request = $1 WHERE id = $2`, syncRequest(syncAccess("revoke", "carl", "/a")), typo)
	unblock()
	s.holds("anna group:all", "ben /a")
}

// testManyGone counts batches, including aborted ones.
func (s *syncRig) testManyGone() {
	gone := syncRoles("revoke", "anna", "/a", "gone")
	s.insert("/a", syncOnce("anna", "/a"))
	s.insert("/a", strings.Repeat(gone+",", 500)+syncAccess("revoke", "anna", "/a"))
	s.exec(`INSERT INTO remit_outbox (ordering_key, request) SELECT '/a', $1 FROM generate_series(1, 200)`, syncRequest(gone))
	s.insert("/a", syncRole("gone"), syncRoles("grant", "anna", "/a", "gone"))
	last := s.insert("/a", gone)
	s.relay()
	s.warns(last, "delivered")
	s.holds()
	s.awaitValue("true", `SELECT count(warning) = 201 AND max(batch) < 40 FROM remit_outbox`)
}

func (s *syncRig) testEarlyBesideRenames() {
	s.relay()
	s.deliver("/a", syncOnce("anna", "/a/old"), syncOnce("ben", "/a/old"), syncOnce("carl", "/a/old"))
	unblock := s.block("/a")
	s.insert("/a", `{"move_resource": {"resource_uri": "/a/old", "new_resource_uri": "/a/new"}}`)
	s.warns(s.insert("/a", syncAccess("revoke", "anna", "/a/new")), "blocked")
	ambiguous := s.insert("/a", syncAccess("revoke", "ben", "/a/old"))
	s.warns(ambiguous, "blocked", "may have taken more access away")
	s.holds("carl /a/old")
	unblock()
	s.warns(ambiguous, "delivered", "run remit sync reconcile")
	s.holds("carl /a/new")

	s.block("/a")
	path := "/a/new"
	for i := range 120 {
		s.insert("/a", fmt.Sprintf(`{"move_resource": {"resource_uri": %q, "new_resource_uri": "/a/%d"}}`, path, i))
		path = fmt.Sprint("/a/", i)
	}
	s.warns(s.insert("/a", syncAccess("revoke", "carl", path)), "blocked", "too many queued moves")
	s.holds()
}

// testEarlyPreconditions: a precondition sees a grant that was revoked early under an earlier path or name.
func (s *syncRig) testEarlyPreconditions() {
	s.relay()
	s.deliver("/a", syncRole("old"), syncRoles("grant", "anna", "/a/old", "old"), syncRoles("grant", "ben", "/a/old", "old"))
	s.block("/a")
	s.insert("/a", `{"move_resource": {"resource_uri": "/a/old", "new_resource_uri": "/a/new"}}`)
	s.insert("/a", `{"update_role": {"id": "old", "name": "new", "permissions": ["document.read"]}}`)
	const condition = `{"require": {%q: {"principal_id": %q, "resource_uri": "/a/new", "roles": ["new"]}}}`
	s.insert("/a", fmt.Sprintf(condition, "grant_exists", "anna"), syncRoles("revoke", "anna", "/a/new", "new"))
	id := s.insert("/a", fmt.Sprintf(condition, "grant_missing", "ben"), syncRoles("revoke", "ben", "/a/new", "new"), syncAccess("grant", "eve", "/a"))
	s.settles(id, "blocked")
	s.holds()
	s.prints("deleted", "sync skip --yes 2")
	s.settles(id, "rejected CONDITION_NOT_MET")
	s.holds()
}

// testEarlyUnchangedSince: a row's own revocation does not count as a change since its token, but another writer's does.
func (s *syncRig) testEarlyUnchangedSince() {
	s.relay()
	s.deliver("/a", syncOnce("anna", "/a/1"), syncOnce("ben", "/a/1"))
	unchanged := fmt.Sprintf(`{"require": {"unchanged_since": %q}}`, s.value(`SELECT token FROM remit_outbox`))
	unblock := s.block("/a")
	s.settles(s.insert("/a", unchanged, syncAccess("revoke", "anna", "/a/1"), syncAccess("grant", "anna", "/a/2")), "blocked")
	unblock()
	s.holds("anna /a/2", "ben /a/1")

	s.block("/a")
	id := s.insert("/a", unchanged, syncAccess("revoke", "ben", "/a/1"), syncAccess("grant", "ben", "/a/2"))
	s.settles(id, "blocked")
	s.deliver("/b", syncOnce("ben", "/b"))
	s.prints("deleted", "sync skip --yes "+s.value(`SELECT id FROM remit_outbox WHERE error IS NOT NULL`))
	s.settles(id, "rejected CHANGED_SINCE")
}

func (s *syncRig) testEarlyAfterRestore() {
	s.relay()
	s.deliver("/a", syncOnce("anna", "/a"))
	restore := s.backUp()
	s.block("/a", syncAccess("revoke", "anna", "/a"))
	restore()
	s.holds("anna /a")
	s.prints("queued 0 rows", "sync reset")
	s.awaitValue("true", `SELECT bool_and(parked) FROM remit_outbox WHERE delivered_at IS NULL`)
	s.holds()
}

// testFairness counts batches: a tenant's row waits for a few of another's, however many those are and whatever they need.
func (s *syncRig) testFairness() {
	s.exec(`INSERT INTO remit_outbox (ordering_key, request) SELECT '/a', $1::jsonb || jsonb_build_object('on_behalf_of', n::text) FROM generate_series(1, 1000) n`,
		syncRequest(syncAccess("grant", "anna", "/a")))
	s.exec(`INSERT INTO remit_outbox (ordering_key, request) SELECT '/b', replace($1, 'gone', n::text)::jsonb FROM generate_series(1, 1000) n`,
		syncRequest(syncRoles("revoke", "anna", "/b", "gone")))
	s.exec(`INSERT INTO remit_outbox (ordering_key, request) SELECT '/c/' || n, $1 FROM generate_series(1, 150) n`, syncRequest(syncAccess("revoke", "anna", "/c")))
	ben, carl := s.insert("/y", syncOnce("ben", "/y")), s.insert("/z", syncOnce("carl", "/z"))
	r := s.relay()
	s.settles(ben, "delivered")
	s.settles(carl, "delivered")
	must(s.t, r.Stop())
	s.awaitValue("true", `SELECT count(DISTINCT token) < 10 FROM remit_outbox WHERE batch < (SELECT batch FROM remit_outbox WHERE id = $1)`, carl)

	page, err := historyv1.NewHistoryServiceClient(s.node).ListEvents(s.t.Context(), &historyv1.ListEventsRequest{ProjectName: s.node.Project, PrincipalId: "ben"})
	must(s.t, err)
	s.prints("", fmt.Sprint("undo --yes ", page.Events[0].Revision))
	s.holds("anna /a", "carl /z")
}
