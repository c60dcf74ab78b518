package databases

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// at returns the rig with another address for the commands that it runs.
func (s *syncRig) at(from, to string) *syncRig {
	other := *s
	other.url = strings.Replace(s.url, from, to, 1)
	other.env = append([]string{"REMIT_DATABASE=" + other.url}, s.env[1:]...)
	return &other
}

// as creates a user with the relay's privileges, and returns the rig whose commands connect as that user.
func (s *syncRig) as(user string) *syncRig {
	s.exec(fmt.Sprintf(`CREATE USER %[1]s; GRANT USAGE ON SCHEMA %[2]s TO %[1]s; GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA %[2]s TO %[1]s`, user, s.schema))
	return s.at("//postgres:", "//"+user+":")
}

func (s *syncRig) dropTables() {
	s.exec(`DROP TABLE remit_outbox, remit_outbox_state, remit_outbox_tokens CASCADE`)
}

func (s *syncRig) awaitStatus(isHealthy bool, want string) {
	s.t.Helper()
	s.eventually(func() error {
		command := s.command(s.t.Context(), "sync status --check")
		out, _ := command.CombinedOutput()
		if code := command.ProcessState.ExitCode(); code != map[bool]int{true: 0, false: 1}[isHealthy] || !strings.Contains(string(out), want) {
			return fmt.Errorf("want %q, got exit code %d: %s", want, code, out)
		}
		return nil
	})
}

func (s *syncRig) testStatus() {
	s.prints("problem: no relay is delivering", "sync status")
	s.fails("needs a key that can", "sync", s.projectKey("viewer"))
	r := s.relay()
	s.awaitStatus(true, "is delivering")
	id := s.insert("/a", syncUnknownRole)
	s.awaitStatus(false, "problem: rejected rows")
	s.prints("deleted", "sync skip --yes "+id)
	s.awaitStatus(true, "is delivering")

	restore := s.backUp()
	s.deliver("/a", syncOnce("anna", "/a"))
	restore()
	s.awaitStatus(false, "run remit sync reset")
	s.prints("queued 1 row", "sync reset")
	s.awaitStatus(true, "0 pending")
	must(s.t, r.Stop())
	s.fails("no relay is delivering", "sync status --check")

	r = s.relay()
	s.awaitStatus(true, "is delivering")
	r.Kill()
	s.exec(`UPDATE remit_outbox_state SET relays = (SELECT jsonb_object_agg(key, '{"at": 0}'::jsonb) FROM jsonb_each(relays))`)
	s.fails("was last seen", "sync status --check")
}

func (s *syncRig) testResetCutOff() {
	s.relay()
	s.deliver("/a", syncOnce("anna", "/a"), syncOnce("ben", "/a"), syncOnce("carl", "/b"))
	restore := s.backUp()
	s.deliver("/a", syncAccess("revoke", "anna", "/a"))
	s.deliver("/a", `{"remove_resource": {"resource_uri": "/a"}}`)
	s.deliver("/b", syncAccess("revoke", "carl", "/b"))
	restore()
	s.prints("remove_resource /a", "sync reset --dry-run")
	s.prints("queue 1 row again\n2 rows left out", "sync reset --dry-run --before "+s.value(`SELECT to_json(created_at) #>> '{}' FROM remit_outbox WHERE id = 3`))
	s.fails("invalid --before", "sync reset --before yesterday")
	s.fails("row 1 would not be queued", "sync reset --except 1")
	s.holds("anna /a", "ben /a", "carl /b")
	s.prints("revoke carl /b", "sync reset --before 3")
	s.drained()
	s.holds("ben /a", "carl /b")

	restore()
	s.prints("queued 2 rows", "sync reset --except 3")
	s.drained()
	s.holds("ben /a")
}

func (s *syncRig) testDefaultPrivileges() {
	anon := "anon_" + s.schema
	s.exec(fmt.Sprintf(`CREATE ROLE %[1]s; ALTER DEFAULT PRIVILEGES IN SCHEMA %[2]s GRANT ALL ON TABLES TO %[1]s, PUBLIC;
		ALTER DEFAULT PRIVILEGES IN SCHEMA %[2]s GRANT ALL ON SEQUENCES TO %[1]s`, anon, s.schema))
	const open = `SELECT count(*) FROM pg_class c, aclexplode(relacl) a WHERE relnamespace = current_schema::regnamespace AND grantee <> relowner`
	s.dropTables()
	s.prints("default privileges for PUBLIC, "+anon, "sync init")
	s.awaitValue("0", open)
	s.dropTables()
	s.exec(s.prints("", "sync schema --order per-key"))
	s.awaitValue("0", open)

	s.createReleasedTables()
	s.prints("let PUBLIC, "+anon+" insert", "sync init")
	s.awaitValue("true", `SELECT has_table_privilege($1, 'remit_outbox', 'INSERT')`, anon)
	r := s.relay()
	s.awaitStatus(false, anon)
	s.awaitLog(r, anon)
	s.exec(`REVOKE ALL ON remit_outbox FROM PUBLIC, ` + anon)
	s.awaitStatus(true, "")
}

func (s *syncRig) awaitLog(r syncRelay, want string) {
	s.t.Helper()
	s.eventually(func() error {
		if log := r.Stderr.String(); !strings.Contains(log, want) {
			return fmt.Errorf("want %q in the log: %s", want, log)
		}
		return nil
	})
}

func (s *syncRig) testRowLevelSecurity() {
	user := "relay_" + s.schema
	limited := s.as(user)
	r := limited.relay()
	s.awaitMetrics(r, "up 1")
	s.exec(`ALTER TABLE remit_outbox ENABLE ROW LEVEL SECURITY; CREATE POLICY some_rows ON remit_outbox USING (ordering_key = '/b')`)
	id := s.insert("/a", syncOnce("anna", "/a"))
	s.awaitMetrics(r, "up 0")
	limited.awaitStatus(false, "row-level security may hide rows of remit_outbox")
	s.awaitStatus(false, "row-level security") // as the owner, who sees all rows
	limited.fails("row-level security", "sync reconcile --on /a --links TABLE/**/links")
	s.exec(`CREATE POLICY relay ON remit_outbox TO ` + user + ` USING (true)`)
	s.settles(id, "delivered")
	s.awaitMetrics(r, "up 1")
}

// testSerializable: the application has read a token that the relay then updates.
func (s *syncRig) testSerializable() {
	user := "relay_" + s.schema
	limited := s.as(user)
	s.exec(`ALTER USER ` + user + ` SET default_transaction_isolation = serializable; ALTER USER ` + user + ` SET DateStyle = German`)
	id := s.insert("/a", syncOnce("anna", "/a"))
	app := s.begin(`SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; SELECT token FROM remit_outbox_tokens`)
	limited.relay()
	s.settles(id, "delivered")
	_, err := app.Exec(syncInsert, "/a", syncRequest(syncAccess("revoke", "anna", "/a")))
	must(s.t, err)
	must(s.t, app.Commit())
}

// testOldSnapshot: idle polls skip the index entries of delivered rows, which PostgreSQL has to keep.
func (s *syncRig) testOldSnapshot() {
	const rows = 5000
	s.exec(`INSERT INTO remit_outbox (ordering_key, request) SELECT '/a', $1 FROM generate_series(1, $2)`, syncRequest(syncAccess("grant", "anna", "/a")), rows)
	dump := s.begin(`SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT FROM remit_outbox`)
	defer func() { _ = dump.Rollback() }()
	s.exec(`UPDATE remit_outbox SET delivered_at = now()`)
	s.relay("--poll-interval 1ms")
	const statistics = `FROM pg_stat_user_indexes WHERE indexrelid = 'remit_outbox_pending'::regclass`
	s.awaitValue("true", `SELECT idx_scan > 500 `+statistics)
	if perScan, _ := strconv.Atoi(s.value(`SELECT idx_tup_read / idx_scan ` + statistics)); perScan > rows/4 {
		s.t.Errorf("a poll reads %d index entries on average", perScan)
	}
}

func (s *syncRig) createReleasedTables() {
	schema, err := os.ReadFile("testdata/outbox_of_f84dd6ac.sql")
	must(s.t, err)
	s.dropTables()
	s.exec(string(schema))
}

// testUpgrade takes the tables of an earlier release to per-key order while a relay runs.
func (s *syncRig) testUpgrade() {
	s.createReleasedTables()
	r := s.relay()
	s.deliver("/a", syncOnce("anna", "/a"), syncRoles("revoke", "anna", "/a", "gone"))
	s.awaitMetrics(r, "warnings_total 1")
	s.awaitLog(r, "holds back the later revocations")
	s.awaitStatus(false, "run remit sync init")
	unblock := s.block("/a")
	s.insert("/a", syncAccess("revoke", "anna", "/a"))
	s.awaitValue("2", `SELECT count(*) FROM remit_outbox WHERE parked`)

	s.prints("warning: the outbox has global order", "sync init")
	s.holds("anna /a")
	for _, line := range []string{"sync init --order per-key", "sync init --order per-key", "sync init"} {
		if out := s.prints("ready", line); strings.Contains(out, "warning") {
			s.t.Errorf("%s: %s", line, out)
		}
	}
	if _, err := s.db.Exec(`UPDATE remit_outbox SET parked = true, early_token = NULL`); err == nil {
		s.t.Error("a relay in global order can still park a row whose revocations were not applied")
	}
	s.fails("cannot return", "sync init --order global")
	s.fails("invalid --order", "sync init --order tenant")
	s.settles("3", "blocked")
	s.holds()
	unblock()
	s.awaitStatus(true, "has per-key order")
}

// testReleasedRelay: it shares the work in global order, and does not start in per-key order.
func (s *syncRig) testReleasedRelay() {
	binary := os.Getenv("REMIT_TEST_EARLIER")
	if binary == "" {
		s.t.Skip("run make test-sync-versions")
	}
	released := *s
	released.node = &harness.Node{Binary: binary, Client: s.node.Client}
	if s.order == perKey {
		released.fails(`"in_flight" does not exist`, "sync")
		return
	}
	released.killAfterApply(s.insert("/a", syncOnce("anna", "/a")))
	r := s.relay()
	s.drained()
	must(s.t, r.Stop())
	s.killAfterApply(s.insert("/a", syncOnce("ben", "/a"), syncAccess("revoke", "anna", "/a")))
	released.relay()
	s.drained()
	s.relay()
	for i := range 200 {
		s.exec(syncInsert, "/a", syncWith(syncRequest(syncOnce("carl", "/a"), syncAccess("revoke", "carl", "/a")), "reason", fmt.Sprint(i)))
	}
	s.drained()
	s.holds("ben /a")
}

func (s *syncRig) testSQLASCII() {
	s.exec(`CREATE DATABASE ` + s.schema + ` ENCODING 'SQL_ASCII' TEMPLATE template0`)
	s = s.at("@/postgres", "@/"+s.schema)
	s.db = open(s.t, "pgx", s.url+"&client_encoding=SQL_ASCII")
	s.prints("ready", "sync init --order "+string(s.order)+" --database-schema "+s.schema)
	s.relay()
	s.deliver("/ü", syncOnce("zoë", "/a"), `{"set_display_name": {"resource_uri": "/a", "display_name": "Caf`+"\xe9"+`"}}`)
	s.warns(s.insert("/ü", syncRoles("revoke", "zoë", "/a", "rédacteur\u2028")), "delivered", "dacteur")
	s.settles(s.insert("/\xe9", `{"grant": {"user_id": "zo`+"\xeb"+`", "resource_uri": "/a", "permissions": ["document.read"]}}`), "rejected")
	s.deliver("/ü", syncOnce("ben", "/a"))
	s.holds("zoë /a", "ben /a")
}

// startPgBouncer uses transaction mode with one server connection, and returns the directory of its socket.
func (s *syncRig) startPgBouncer() string {
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		if program, err = exec.LookPath("/usr/sbin/pgbouncer"); err != nil {
			s.t.Fatal("pgbouncer is missing: install it")
		}
	}
	dir := memoryDir(s.t)
	config := filepath.Join(dir, "pgbouncer.ini")
	must(s.t, os.WriteFile(config, fmt.Appendf(nil, "[databases]\n* = host=%s user=postgres\n[pgbouncer]\nunix_socket_dir = %s\n"+
		"listen_port = 5432\nauth_type = any\npool_mode = transaction\ndefault_pool_size = 1\n", s.pg.dir, dir), 0o644))
	serve(s.t, postgres("exec", program, config), syscall.SIGKILL, "postgres", postgresSource(dir))
	return dir
}

func (s *syncRig) testPgBouncer() {
	byPath := s.at(s.pg.dir, s.startPgBouncer())
	bySetting := byPath.at("&search_path="+s.schema, "")
	bySetting.env = append(bySetting.env, "REMIT_DATABASE_SCHEMA="+s.schema)

	s.dropTables()
	bySetting.prints("ready", "sync init --order "+string(s.order))
	byPath.relay()
	bySetting.relay()
	s.deliver("/a", syncOnce("anna", "/a"))
	s.block("/b")()
	bySetting.awaitStatus(true, "is delivering")
	s.exec(`CREATE TABLE links AS SELECT '/a/1' AS resource, '/a/root' AS parent`)
	byPath.prints("applied 1 change", "sync reconcile --on /a --links TABLE/**/links")
	s.holds("anna /a", "/a/1 /a/root")
}

// TestSyncFailover promotes a standby. The old primary comes back as a standby, at the address that the relay is still given.
func TestSyncFailover(t *testing.T) {
	t.Parallel()
	old, endpoint := newPostgres(t, memoryDir(t), "fsync=off"), filepath.Join(memoryDir(t), "writer")
	s := newSyncRig(t, old, perKey, startRemit(t).node)
	must(t, os.Symlink(old.dir, endpoint)) // like a DNS name, it affects only new connections
	r := s.at(old.dir, endpoint).relay()
	s.deliver("/a", syncOnce("anna", "/a"))

	dir := memoryDir(t)
	_, err := harness.Run(postgres("exec", "pg_basebackup", "-h", old.dir, "-p", "5432", "-U", "postgres", "-D", dir+"/data", "-R", "--checkpoint=fast", "--no-sync"))
	must(t, err)
	standby := newPostgres(t, dir, "fsync=off")
	s.deliver("/a", syncOnce("ben", "/a"))
	promoted := s.at(old.dir, standby.dir).separately()
	promoted.settles("2", "delivered")

	old.End(syscall.SIGINT, harness.Timeout)
	promoted.awaitValue("true", `SELECT NOT pg_is_in_recovery() OR pg_promote()`)
	must(t, os.WriteFile(filepath.Join(old.dir, "data", "standby.signal"), nil, 0o644))
	old.start(t)
	s.awaitLog(r, "read only")
	id := promoted.insert("/a", syncAccess("revoke", "anna", "/a"))
	must(t, os.Remove(endpoint))
	must(t, os.Symlink(standby.dir, endpoint))
	promoted.settles(id, "delivered")
	s.holds("ben /a")
}
