package databases

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

func TestSync(t *testing.T) {
	t.Parallel()
	pg := newPostgres(t, memoryDir(t), "fsync=off", "autovacuum=off", "max_connections=300", "bytea_output=escape")
	var all sync.WaitGroup // they mostly wait, so more run at once than -parallel allows
	running := make(chan struct{}, 6)
	run := func(tests map[string]func(*syncRig), orders ...syncOrder) {
		for name, test := range tests {
			for _, order := range orders {
				running <- struct{}{}
				all.Go(func() {
					defer func() { <-running }()
					t.Run(string(order)+"/"+name, func(t *testing.T) { test(newSyncRig(t, pg, order, startRemit(t).node)) })
				})
			}
		}
	}
	run(map[string]func(*syncRig){
		"order": (*syncRig).testOrder, "rejected": (*syncRig).testRejected, "gone": (*syncRig).testGone,
		"killed": (*syncRig).testKilled, "stops": (*syncRig).testStopsOnResources, "types": (*syncRig).testTypes,
		"paused": (*syncRig).testPaused, "restore": (*syncRig).testRestore, "released": (*syncRig).testReleasedRelay,
	}, global, perKey)
	// These mostly take the same paths in both orders, so only a nightly run tests both.
	run(map[string]func(*syncRig){
		"expiry": (*syncRig).testExpiry, "history": (*syncRig).testHistory, "pruning": (*syncRig).testPruning, "labels": (*syncRig).testLabels,
		"limits": (*syncRig).testRateLimits, "configuration": (*syncRig).testConfiguration, "large": (*syncRig).testLargeRows,
		"group": (*syncRig).testRecreatedGroup, "epoch": (*syncRig).testNewEpoch, "database-restore": (*syncRig).testDatabaseRestore,
		"status": (*syncRig).testStatus, "cut-off": (*syncRig).testResetCutOff, "rls": (*syncRig).testRowLevelSecurity,
		"serializable": (*syncRig).testSerializable, "snapshot": (*syncRig).testOldSnapshot, "sql-ascii": (*syncRig).testSQLASCII,
		"pgbouncer": (*syncRig).testPgBouncer, "many-gone": (*syncRig).testManyGone, "malformed": (*syncRig).testMalformed,
		"blocked": (*syncRig).testManyBlocked, "removal": (*syncRig).testRemovals,
	}, []syncOrder{perKey, global}[:min(testsize.Of(1, 2), 2)]...)
	run(map[string]func(*syncRig){
		"early": (*syncRig).testEarly, "early-renames": (*syncRig).testEarlyBesideRenames, "early-since": (*syncRig).testEarlyUnchangedSince,
		"early-restore": (*syncRig).testEarlyAfterRestore, "fairness": (*syncRig).testFairness, "masks": (*syncRig).testMasks,
		"early-preconditions": (*syncRig).testEarlyPreconditions, "early-stops": (*syncRig).testEarlyStops,
	}, perKey)
	run(map[string]func(*syncRig){"privileges": (*syncRig).testDefaultPrivileges, "upgrade": (*syncRig).testUpgrade}, global)
	all.Wait()
}

func (s *syncRig) testOrder() {
	r := s.relay()
	late := s.begin(syncInsert, "/a", syncRequest(syncOnce("late", "/a")))
	must(s.t, s.begin(syncInsert, "/a", syncRequest(syncOnce("never", "/a"))).Rollback())
	s.deliver("/a", syncOnce("early", "/a"))
	s.holds("early /a")
	must(s.t, late.Commit())
	s.deliver("/a", syncAccess("revoke", "early", "/a"))
	s.holds("late /a")
	s.awaitValue(s.value(`SELECT token FROM remit_outbox_status WHERE id = 4`), `SELECT token FROM remit_outbox_tokens`)
	must(s.t, s.checkWithToken("late", "/a"))
	must(s.t, r.Stop())

	// A precondition does not cover the other rows of a backlog.
	unchanged := fmt.Sprintf(`{"require": {"unchanged_since": %q}}`, s.value(`SELECT token FROM remit_outbox WHERE id = 3`))
	s.insert("/b", unchanged, syncOnce("ben", "/b"))
	s.insert("/a", syncOnce("early", "/a"))
	s.relay()
	s.drained()
	s.settles(s.insert("/b", unchanged, syncAccess("revoke", "ben", "/b")), "rejected CHANGED_SINCE")
}

const syncUnknownRole = `{"grant": {"user_id": "eve", "resource_uri": "/a", "roles": ["editor"]}}`

func (s *syncRig) testRejected() {
	s.insert("/a", syncOnce("anna", "/a"))
	s.insert("/a", syncAccess("grant", "ben", "/a"), syncUnknownRole)
	s.insert("/a", syncAccess("revoke", "anna", "/a"))
	s.insert("/b", syncUnknownRole)
	s.insert("/b", syncOnce("bob", "/b"))
	s.exec(`UPDATE remit_outbox SET created_at = now() - interval '1 hour'`)
	s.prints("5 pending, 0 blocked, 0 rejected; the oldest pending row has waited 1h0m", "sync status")
	r := s.relay()
	s.deliver("/c", syncOnce("carl", "/c"))
	s.settles("2", "rejected ROLE_NOT_FOUND change 2: ")
	s.settles("3", "blocked ROLE_NOT_FOUND")
	s.holds(map[syncOrder][]string{global: {"anna /a", "carl /c"}, perKey: {"carl /c"}}[s.order]...)
	s.settles("5", "blocked")
	s.prints("0 pending, 2 blocked, 2 rejected\nrow 2 blocks /a: change 2: ", "sync status")
	s.prints(`"error_reason": "ROLE_NOT_FOUND"`, "sync status -o json")
	s.awaitMetrics(r, "up 1", "delivered_rows_total 2", "lag_seconds 0", `rows{state="pending"} 0`, `rows{state="blocked"} 2`, `rows{state="rejected"} 2`)

	s.fails("no rejected row 3", "sync skip 3 --yes")
	s.fails("no rejected row 1", "sync retry 1")
	s.fails("invalid row", "sync retry first")
	s.prints("queued 2 rows", "sync retry")
	s.settles("4", "rejected")
	s.awaitValue("4", `SELECT count(*) FROM remit_outbox WHERE parked`)
	s.prints("deleted row 4", "sync skip 4 --yes")
	s.settles("5", "delivered")
	s.prints("", "role create editor --permission document.read")
	s.prints("queued 1 row", "sync retry 2")
	s.settles("3", "delivered")
	s.holds("ben /a", "eve /a", "bob /b", "carl /c")
}

func (s *syncRig) testMalformed() {
	const invalid = "rejected INVALID_OUTBOX_ROW"
	valid := syncRequest(syncOnce("anna", "/a"))
	want := map[string]string{}
	for request, state := range map[string]string{
		`null`: invalid, `[]`: invalid, `{}`: invalid, syncRequest(`null`): invalid, syncRequest(`{"grnat": {}}`): invalid,
		syncRequest(`{"set_cursor": {"name": "x"}}`):   invalid,
		syncWith(valid, "project_name", "other"):       invalid,
		syncWith(valid, strings.Repeat("ü", 3000), ""): invalid,
		syncRequest(`{}`): "rejected",
		syncRequest(`{"create_key": {"name": "x"}}`):                              "rejected",
		syncRequest(syncOnce("anna", "no path")):                                  "rejected",
		syncRequest(strings.Repeat(`{"grant": {}},`, 10_000) + `{}`):              "rejected",
		syncRequest(syncWith(syncAccess("grant", "anna", "/a"), "until", "soon")): "rejected INVALID_END",
	} {
		want[s.value(syncInsert, fmt.Sprint(len(want)), request)] = state
		want[s.insert("/ok", syncOnce("ben", "/ok"), syncAccess("revoke", "ben", "/ok"))] = "delivered"
	}
	s.relay()
	for id, state := range want {
		s.settles(id, state)
	}
	s.holds()
	s.exec(`UPDATE remit_outbox SET request = $1 WHERE id = 1`, valid)
	s.prints("queued", "sync retry 1")
	s.settles("1", "delivered")
	s.holds("anna /a")
}

// testLargeRows exceeds the bytes of a page, and the names of a transaction.
func (s *syncRig) testLargeRows() {
	if _, err := s.db.Exec(syncInsert, "/a", syncRequest(syncOnce(strings.Repeat("x", 1<<19), "/a"))); err == nil {
		s.t.Error("a row over 1 MiB was inserted")
	}
	s.insert("/a", `{"create_group": {"name": "group:all"}}`)
	for i := range 70 {
		s.insert("/a", syncMembers("remove_members", strings.Repeat("x", min(i/30, 1)*240)))
	}
	s.relay()
	s.drained()
}

// syncMembers adds or removes 1,000 members.
func syncMembers(verb, prefix string) string {
	members := make([]string, 1000)
	for i := range members {
		members[i] = fmt.Sprintf(`"%s%d"`, prefix, i)
	}
	return fmt.Sprintf(`{%q: {"name": "group:all", "members": [%s]}}`, verb, strings.Join(members, ","))
}

// testRecreatedGroup: remit deletes a large group in the background, so no transaction can also create it again.
func (s *syncRig) testRecreatedGroup() {
	const create, remove = `{"create_group": {"name": "group:all"}}`, `{"delete_group": {"name": "group:all"}}`
	fill := syncMembers("add_members", "a") + "," + syncMembers("add_members", "b")
	s.insert("/a", create, fill)
	s.insert("/a", remove)
	s.insert("/a", create, fill)
	s.relay("--timeout 3s")
	s.drained()
	s.settles(s.insert("/a", remove, create), "rejected GROUP_BEING_DELETED")
}

func (s *syncRig) testExpiry() {
	until := func(verb, principal, end string) string {
		return syncWith(syncAccess(verb, principal, "/a"), "until", end)
	}
	s.insert("/a", until("grant", "expired", "30m"), until("grant", "guest", "3h"), syncOnce("leaver", "/a"), syncOnce("owner", "/a"))
	s.insert("/a", until("revoke", "leaver", "30m"), until("grant", "owner", "30m"))
	created := time.Now().Add(-time.Hour).Truncate(time.Second).UTC()
	s.exec(`UPDATE remit_outbox SET created_at = $1`, created)
	s.relay()
	s.drained()
	s.deliver("/a", until("grant", "past", "2020-01-01"))
	s.holds("owner /a", "guest /a "+created.Add(3*time.Hour).Format(time.RFC3339))
}

func (s *syncRig) testHistory() {
	for i, author := range []string{"anna", "anna", "ben"} {
		s.exec(syncInsert, "/a", syncWith(syncWith(syncRequest(syncOnce(fmt.Sprint("user", i), "/a")), "on_behalf_of", author), "reason", "ticket-"+author))
	}
	s.relay()
	s.drained()
	for author, users := range map[string][]string{"anna": {"user0", "user1"}, "ben": {"user2"}} {
		event := s.prints("ticket-"+author, "history --limit 1 --for "+author)
		for _, user := range []string{"user0", "user1", "user2"} {
			if strings.Contains(event, user) != slices.Contains(users, user) {
				s.t.Errorf("want only %s in the event: %s", users, event)
			}
		}
	}
}

func (s *syncRig) testPruning() {
	s.relay("--retention 1h")
	s.deliver("/a", syncOnce("anna", "/a"))
	s.insert("/b", syncUnknownRole)
	s.deliver("/c", syncOnce("carl", "/c"))
	s.exec(`UPDATE remit_outbox SET created_at = '2020-01-01', delivered_at = delivered_at - interval '2 hours' / id`)
	s.awaitValue("{2,3}", `SELECT array_agg(id ORDER BY id)::text FROM remit_outbox`)
	must(s.t, s.checkWithToken("anna", "/a"))
}

func (s *syncRig) projectKey(role string) (variable string) {
	s.t.Helper()
	key, err := harness.Run(s.command(s.t.Context(), "key create "+role+" --admin-role "+role))
	must(s.t, err)
	return "REMIT_KEY=" + strings.TrimSpace(key)
}

// testRateLimits sends three minutes' worth of bulk calls with a project key of a new organisation.
func (s *syncRig) testRateLimits() {
	_, owner, err := s.node.CreateOrganisation(s.t.Context(), "acme")
	must(s.t, err)
	must(s.t, owner.CreatePermissions(s.t.Context(), harness.Permission))
	s.env = append(s.env, "REMIT_KEY="+owner.Key, "REMIT_PROJECT="+owner.Project)
	s.env = append(s.env[:len(s.env)-2], s.projectKey("editor"))
	for i := range 300 {
		s.exec(syncInsert, "/a", syncWith(syncRequest(syncOnce(fmt.Sprint(i), "/a")), "reason", fmt.Sprint(i)))
	}
	s.relay()
	s.drained()
	must(s.t, owner.Check(s.t.Context(), owner.CheckRequest("299", "/a")))
}

func (s *syncRig) testConfiguration() {
	file := filepath.Join(s.t.TempDir(), "url")
	must(s.t, os.WriteFile(file, []byte(s.url+"\n"), 0o600))
	s.prints("0 pending", "sync status", "REMIT_DATABASE=", "REMIT_DATABASE_FILE="+file)
	s.prints("REMIT_DATABASE", "sync --help")
	s.insert("/a", syncOnce("anna", "/a"))
	s.exec(s.prints("CREATE TABLE", "sync schema"))
	url := func(from, to string) string { return "REMIT_DATABASE=" + strings.Replace(s.url, from, to, 1) }
	for _, c := range [][]string{
		{"URL is required", "sync", "REMIT_DATABASE="},
		{"unexpected argument", "sync " + s.url},
		{"unexpected argument", "sync retry " + s.url},
		{"unknown flag", "sync --databse=" + s.url},
		{"invalid database URL", "sync", url("5432", "x")},
		{"invalid database URL", "sync", url(syncPassword, "1/"+syncPassword)},
		{"does not exist", "sync", url("@/postgres", "@/other")},
		{"does not exist", "sync -o json", url("//postgres", "//other")},
		{"failed to connect", "sync status", url("5432", "5433")},
		{"remit sync init", "sync", url(s.schema, "public")},
		{"other", "sync --project other"},
		{"at least 1m", "sync --retention 1s"},
		{"at least 1ms", "sync --poll-interval 0"},
		{"key", "sync", "REMIT_KEY=" + harness.NewKey()},
		{"needs a key that can", "sync", s.projectKey("viewer")},
	} {
		s.fails(c[0], c[1], c[2:]...)
	}
	s.awaitMetrics(s.relay("--database", strings.Replace(s.url, "5432", "5433", 1)), "up 0")
	s.relay()
	s.drained()
}

// testManyBlocked: polls read neither blocked nor delivered rows, even if the statistics say that all rows are pending.
func (s *syncRig) testManyBlocked() {
	const rows = 12_000
	s.insert("/a", syncUnknownRole)
	s.exec(`INSERT INTO remit_outbox (ordering_key, request) SELECT '/a', $1 FROM generate_series(1, $2)`, syncRequest(syncAccess("grant", "anna", "/a")), rows)
	s.exec(`ANALYZE remit_outbox`)
	r := s.relay()
	readSoFar := func() string {
		must(s.t, r.Stop()) // backends report their statistics as they exit
		s.awaitValue("0", `SELECT count(*) FROM pg_stat_activity WHERE application_name = $1`, r.metrics)
		return s.value(`SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables WHERE relid = 'remit_outbox'::regclass`)
	}
	readsLittle := func() {
		before := readSoFar()
		r = s.relay()
		s.deliver("/b", syncAccess("grant", "ben", "/b"))
		if after := readSoFar(); s.value(`SELECT $1::bigint - $2::bigint < $3`, after, before, rows) != "true" {
			s.t.Errorf("for one delivery, the count of rows read rose from %s to %s", before, after)
		}
	}
	// On a busy machine, the whole backlog takes longer than one wait. Only a relay that makes no progress is wrong.
	awaitBacklog := func(condition string) {
		for id := 1001; id <= rows+1; id += 1000 {
			s.awaitValue("true", `SELECT `+condition+` FROM remit_outbox WHERE id = $1`, id)
		}
	}
	awaitBacklog("parked")
	readsLittle()

	r = s.relay()
	s.deliver("/b", syncAccess("revoke", "ben", "/b"))
	s.exec(`DELETE FROM remit_outbox WHERE id = 1`)
	last := s.insert("/a", syncAccess("revoke", "anna", "/a")) // which must not overtake the parked rows
	awaitBacklog("delivered_at IS NOT NULL")
	s.settles(last, "delivered")
	s.holds()
	readsLittle()
}
