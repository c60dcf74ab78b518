package databases

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

var allQueries = slices.Concat(reconcileQueries, []string{
	"--roles", "TABLE roles", "--closed", "TABLE closed", "--groups", "TABLE groups", "--display-names", "TABLE names",
})

func (r *reconciled) createAllTables() {
	r.run(0, "permission", "create", "write")
	r.exec(`CREATE TABLE roles (role text, permissions text[], includes text, conditions text[], description text);
		CREATE TABLE closed (resource text); CREATE TABLE groups ("group" text); CREATE TABLE names (resource text, display_name text)`)
}

func (r *reconciled) reconcileAll(code int, on string, flags ...string) string {
	r.t.Helper()
	return r.reconcile(code, on, slices.Concat(allQueries, flags)...)
}

func (r *reconciled) check(code int, line string) {
	r.t.Helper()
	r.run(code, strings.Fields("check "+strings.Replace(line, " /", " --on /", 1))...)
}

func (r *reconciled) testKinds() {
	r.createAllTables()
	r.exec(`INSERT INTO roles VALUES ('a@/ws/1', '{read,write,NULL}', 'b@/ws/1', NULL, E'a\x01'), ('b@/ws/1', NULL, 'viewer', NULL, NULL),
			('old@/ws/1', '{write}', NULL, '{"amount<=5 and region = eu"}', NULL);
		INSERT INTO grants VALUES ('anna', '/ws/1', 'a@/ws/1'), ('group:eng@/ws/1', '/ws/1', 'old@/ws/1');
		INSERT INTO memberships VALUES ('group:eng@/ws/1', 'ben'); INSERT INTO groups VALUES ('group:empty@/ws/1');
		INSERT INTO closed VALUES ('/ws/1/secret/');
		INSERT INTO names VALUES ('/ws/1', E'A\nB'), ('/ws/1/a', repeat('é', 2000)), ('/ws/1/b', ''), ('/ws/1/c', NULL), ('/ws/1//', 'x')`)
	r.says(r.reconcileAll(0, "/ws/1"), "close 1 resource; add 2 grants, 2 groups, 1 membership, 3 roles, 2 display names", "ignored 1 display name")
	r.exec(`DELETE FROM names WHERE display_name = 'x'`)
	r.says(r.reconcileAll(0, "/ws/1", "--dry-run"), "no differences on /ws/1")
	r.check(0, "anna write /ws/1/a")
	r.check(1, "anna read /ws/1/secret")
	r.check(1, "ben write /ws/1")
	r.says(r.reconcileTables(0, "/ws/1"), "no differences in the queried data", "not compared: closed resources, display names, groups, scoped roles")
	r.says(r.reconcile(0, "/ws/1", "--roles", "SELECT role, permissions, includes FROM roles"), "no differences", "conditions of scoped roles")
	r.says(r.reconcile(2, "/ws/1", "--closed", "TABLE closed LIMIT 0", "--max-deletions", "0"), "open 1 resource")
	r.says(r.reconcile(2, "/ws/1", "--roles", "SELECT role, permissions, includes, NULL AS conditions FROM roles", "--max-deletions", "0"), "widen 1 role")
	r.says(r.reconcile(2, "/ws/1", "--roles", "TABLE roles LIMIT 2", "--grants", "TABLE grants"), "--roles does not return it")

	// The two roles also swap which one includes the other.
	r.exec(`TRUNCATE roles, closed, memberships, groups; DELETE FROM grants WHERE principal <> 'anna'; UPDATE names SET display_name = 'C' WHERE resource = '/ws/1';
		INSERT INTO roles VALUES ('a@/ws/1', '{read}', NULL, NULL, NULL), ('b@/ws/1', NULL, 'a@/ws/1', '{"amount <= 5"}', NULL)`)
	output := r.reconcileAll(0, "/ws/1")
	r.says(output, "narrow 2 roles; remove 1 grant, 2 groups, 1 membership, 1 role; widen 2 roles; open 1 resource; update 1 display name", "- write")
	r.says(r.reconcileAll(0, "/ws/1", "--dry-run"), "no differences on /ws/1")
	r.check(1, "anna write /ws/1/a")
	r.check(0, "anna read /ws/1/secret")
	r.run(0, append(strings.Fields(regexp.MustCompile(`undo \d+`).FindString(output)), "--yes")...)
	r.check(0, "anna write /ws/1/a")
	r.check(1, "anna read /ws/1/secret")
}

func (r *reconciled) testStops() {
	r.run(0, "login", "configure", "staff", "--issuer", r.node.URL("/staff"), "--client-id", "remit") // nobody signs in
	r.run(0, "stop", "staff/carl")
	r.run(0, "stop", "ben")
	r.run(0, "grant", "anna", "--role", "viewer", "--on", "/ws/1")
	const stops = "SELECT 'anna' AS principal"
	r.says(r.reconcile(2, "/ws/1", "--stops", stops), "--stops needs --on /")
	r.says(r.reconcile(2, "/", "--stops", stops, "--max-deletions", "0"), "start 1 principal")
	r.says(r.reconcile(0, "/", "--stops", stops), "stop 1 principal; start 1 principal", "not compared: grants, stops of API keys and identity")
	r.check(1, "anna read /ws/1")
	r.says(r.reconcile(0, "/", "--stops", stops), "no differences")
}

func (r *reconciled) testTenants() {
	r.createAllTables()
	r.exec(`INSERT INTO grants SELECT 'anna', '/ws/' || n, 'viewer' FROM generate_series(1, 8) n;
		INSERT INTO grants VALUES ('ben', '/ws/2', 'boss'), ('ben', '/ws/3//a', 'viewer'), ('support', '/ws', 'viewer');
		INSERT INTO links VALUES ('/ws/4/a', '/ws/4/b'), ('/ws/4/b', '/ws/4/a');
		INSERT INTO roles VALUES ('a@/ws/5', '{read}', NULL, '{"a = 1 or b = 2"}'), ('a@/ws/6', '{read}', 'a@/ws/6', NULL);
		INSERT INTO closed VALUES ('/ws/2/secret')`)
	r.says(r.reconcileAll(2, "/"), "nothing was changed", "--tenants")
	tenants := []string{"--tenants", "/ws/*"}
	r.says(r.reconcileAll(2, "/", append(tenants, "--dry-run", "-o", "json")...), `"tenant": "/ws/2"`)

	// Only remit can reject this cycle, since the other half is outside --on.
	r.run(0, "resource", "link", "/other", "--to", "/ws/7/a")
	r.exec(`INSERT INTO links VALUES ('/ws/7/a', '/other')`)
	r.says(r.reconcileAll(2, "/ws", tenants...), "applied 2 changes", `/ws/2: role "boss" does not exist`, "/ws/3: --grants, row", "/ws/4: the link would create a cycle",
		`/ws/5: role a@/ws/5: `, "/ws/6: role a@/ws/6 would include itself", "/ws/7: cannot add the link", "outside the tenants: withheld 1 change")
	anna := func(tenant string) exportedLine {
		return exportedLine{Principal: "anna", Role: "viewer", Resource: tenant}
	}
	loaded := []exportedLine{anna("/ws/1"), anna("/ws/8"), {Resource: "/other", Parent: "/ws/7/a"}}
	r.stores(loaded...)

	// A row that cannot be read deletes nothing, and one without a tenant stops everything.
	r.exec(`UPDATE grants SET resource = 'ws/1' WHERE resource = '/ws/1'`)
	r.says(r.reconcileAll(2, "/ws", tenants...), "no changes on /ws", "/ws/1: --grants")
	r.exec(`UPDATE grants SET resource = NULL WHERE resource = '/ws/8'`)
	r.says(r.reconcileAll(2, "/ws", tenants...), "nothing was changed", "resource is NULL")
	r.stores(loaded...)
}

// A quota applies to the whole organisation, so this test has its own node.
func (r *reconciled) testQuota() {
	var me struct{ Organisation struct{ ID string } }
	must(r.t, json.Unmarshal([]byte(r.run(0, "whoami", "-o", "json")), &me))
	r.run(0, "organisation", "quotas", me.Organisation.ID, "--grants", "1100")
	r.exec(`INSERT INTO grants SELECT n, '/ws/2', 'viewer' FROM generate_series(1, 1200) n;
		INSERT INTO grants VALUES ('anna', '/ws/1', 'viewer'), ('anna', '/ws/3', 'viewer')`)
	r.says(r.reconcileTables(2, "/", "--tenants", "/ws/*", "--closed", "SELECT '/ws/2/secret' AS resource"), "/ws/2: cannot add the grant", "quota")
	r.check(0, "anna read /ws/1")
	r.check(0, "anna read /ws/3")
	r.check(1, "1 read /ws/2/secret")
}
