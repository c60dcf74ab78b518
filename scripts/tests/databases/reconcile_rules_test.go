package databases

import "strings"

func (r *reconciled) testRules() {
	for _, line := range []string{"permission create plan --reserved", "permission create write", "stop ben --on /ws/1", "stop ben --on /ws/2"} {
		r.run(0, strings.Fields(line)...)
	}
	r.exec(`CREATE TABLE stops (principal text, everyone bool, resource text, permission text);
		INSERT INTO stops VALUES ('anna', NULL, '/ws/1/a/', NULL), (NULL, true, '/ws/1', 'write'), ('carl', false, '/ws/3', NULL);
		INSERT INTO grants VALUES ('anna', '/ws/1', 'viewer'), ('ben', '/ws/1', 'viewer');
		INSERT INTO grants (everyone, resource, permission) VALUES (true, '/ws/1', 'plan')`)
	grants, stops := []string{"--grants", "TABLE grants"}, []string{"--resource-stops", "TABLE stops"}
	r.says(r.reconcile(0, "/ws/1", grants...), "add 3 grants", "not compared: stops on resources")
	r.check(1, "ben read /ws/1")
	r.says(r.reconcile(2, "/ws/1", append(stops, "--max-deletions", "0")...), "start access on resources (1 stop)")
	r.says(r.reconcile(0, "/ws/1", stops...), "stop access on resources (2 stops); start access on resources (1 stop)", "everyone on /ws/1 for write")
	r.says(r.reconcile(0, "/ws/1", append(stops, "--dry-run")...), "no differences")
	r.check(0, "ben read /ws/1")
	r.check(1, "anna read /ws/1/a")
	r.says(r.reconcile(1, "/ws", append(stops, "--dry-run", "-o", "json")...), `"kind": "resource_stop"`, `"resource": "/ws/2"`)

	// A query lifts no stop that its columns cannot express.
	for query, column := range map[string]string{
		`SELECT principal, resource FROM stops WHERE principal IS NOT NULL`:             "everyone",
		`SELECT principal, resource, permission FROM stops WHERE principal IS NOT NULL`: "everyone",
		`SELECT principal, everyone, resource FROM stops WHERE permission IS NULL`:      "permission",
		`SELECT everyone, resource, permission FROM stops WHERE everyone`:               "principal",
	} {
		r.says(r.reconcile(0, "/ws/1", "--resource-stops", query), "no differences", "stops that need the column "+column)
	}

	// Lifting the stop of all permissions keeps a limited one.
	r.exec(`UPDATE stops SET permission = 'read' WHERE principal = 'anna'`)
	r.reconcile(0, "/ws/1", stops...)
	r.check(1, "anna read /ws/1/a")
	r.says(r.reconcile(0, "/ws/1", append(stops, "--dry-run")...), "no differences")
	for query, want := range map[string]string{
		`SELECT 'group:a' AS principal, '/ws/1' AS resource`: "stop its members", `SELECT NULL AS principal, '/ws/1' AS resource`: "exactly one of",
		`SELECT true AS everyone, '/ws/1' AS resource, 'wirte' AS permission`: "does not exist", `SELECT true AS everyone, '/ws/1/*' AS resource`: "row 1",
	} {
		r.says(r.reconcile(2, "/ws/1", "--resource-stops", query), "nothing was changed", want)
	}
	r.says(r.reconcile(2, "/ws/1", "--roles", `SELECT 'a@/ws/1' AS role, 'plan' AS permissions`), "nothing was changed", "plan is reserved")

	r.says(r.reconcile(0, "/ws/1", "--reserved", "plan", "--grants", `SELECT principal, resource, role, permission, until FROM grants WHERE principal IS NOT NULL`),
		"no differences", "need the column everyone")

	// Another tenant's row mentions the plan, and without any, the flag does.
	r.exec(`UPDATE grants SET resource = '/ws/2' WHERE everyone`)
	r.says(r.reconcile(1, "/ws/1", append(grants, "--dry-run")...), "remove 1 grant")
	r.exec(`DELETE FROM grants WHERE everyone`)
	r.says(r.reconcile(0, "/ws/1", grants...), "no differences", "grants of the reserved permission plan (see --reserved)")
	r.says(r.reconcile(2, "/ws/1", append(grants, "--reserved", "paln")...), "does not exist")
	r.says(r.reconcile(0, "/ws/1", append(grants, "--reserved", "plan")...), "remove 1 grant")
}
