package databases

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// TestSyncGuide runs the guide's SQL with the privileges that the guide grants.
func TestSyncGuide(t *testing.T) {
	guide, err := os.ReadFile("../../../docs/guides/database-sync.md")
	must(t, err)
	quote := func(pattern string) string {
		match := regexp.MustCompile(pattern).FindSubmatch(guide)
		if match == nil {
			t.Fatalf("nothing in the guide matches %s", pattern)
		}
		return string(match[1])
	}
	source, node := postgresSource(startPostgres(t).address["host"].(string)), startRemit(t).node
	r := &reconciled{t, open(t, "pgx", source), node, append(node.ClientEnv(), "REMIT_PROJECT=guide", "REMIT_DATABASE="+source)}
	for _, line := range []string{"project create guide", "permission create read", "role create viewer --permission read", quote(`/app remit (sync init .*)`)} {
		r.run(0, strings.Fields(line)...)
	}
	r.exec(`CREATE USER app; CREATE USER relay;
		CREATE TABLE shares AS SELECT 'anna' AS user_id, '/ws/1/a' AS path, 'viewer' AS role, NULL::date AS expires_at;
		GRANT SELECT ON shares TO relay;` + quote(`((?:GRANT .*\n)+)`))
	key, err := harness.Command(t.Context(), r.env, node.Binary, strings.Fields(quote(`\$\(remit (key create .*?)\)`))...).Output()
	must(t, err)
	r.env = append(r.env, "REMIT_KEY="+strings.TrimSpace(string(key)), "REMIT_DATABASE="+source+" dbname=postgres user=relay")

	app := open(t, "pgx", source+" dbname=postgres user=app")
	var id, state, token string
	must(t, app.QueryRow(quote(`(INSERT INTO remit_outbox [^;]*)`)).Scan(&id))
	r.start("sync")
	r.await("EXISTS (TABLE remit_outbox_tokens)")
	must(t, app.QueryRow(quote(`(SELECT state, .*)`), id).Scan(&state, &token, new(any), new(any)))
	r.says(state, "delivered")
	must(t, app.QueryRow(quote(`(SELECT token .*)`)).Scan(&token))

	grants := quote(`--grants '(.*)'`)
	r.says(r.reconcile(0, "/", "--grants", grants), "add 1 grant")
	r.says(r.reconcile(0, "/ws/1", "--grants", grants), "no differences")
	r.exec(`INSERT INTO shares VALUES (NULL, '/ws/10', 'viewer')`) // another tenant's invalid row, which the query returns
	r.says(r.reconcile(0, "/ws/1", "--grants", grants), "ignored 1 row")
	r.says(r.reconcile(2, "/ws/1", "--grants", "grants.sql"), "put @ before")

	r.exec(`ALTER TABLE shares ENABLE ROW LEVEL SECURITY`)
	r.says(r.reconcile(2, "/ws/1", "--grants", grants), "BYPASSRLS")
	r.exec(`ALTER USER relay BYPASSRLS`)
	r.says(r.reconcile(0, "/ws/1", "--grants", grants), "no differences")
}
