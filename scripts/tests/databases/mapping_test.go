package databases

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	sdk "github.com/remit-io/remit/clients/remit"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

func TestMapping(t *testing.T) {
	t.Parallel()
	pg := newPostgres(t, memoryDir(t), "fsync=off", "max_connections=300")
	var all sync.WaitGroup // they mostly wait, so more run at once than -parallel allows
	defer all.Wait()
	running := make(chan struct{}, 5)
	for name, test := range map[string]func(*mappingRig){
		"changes": (*mappingRig).testChanges, "authors": (*mappingRig).testAuthors, "freshness": (*mappingRig).testFreshness,
		"private by link": (*mappingRig).testPrivateByLink, "private by condition": (*mappingRig).testPrivateByCondition,
		"private by close": (*mappingRig).testPrivateByClose, "impossible rules": (*mappingRig).testImpossibleRules, "unlikely rules": (*mappingRig).testUnlikelyRules,
		"bad rows": (*mappingRig).testBadRows, "identifiers": (*mappingRig).testIdentifiers, "conditions": (*mappingRig).testConditions,
		"ownership": (*mappingRig).testOwnership,
		"deletions": (*mappingRig).testDeletions, "wrong sides": (*mappingRig).testWrongSides,
		"drift": (*mappingRig).testDrift, "migrations": (*mappingRig).testMigrations, "locks": (*mappingRig).testLocks,
		"validation": (*mappingRig).testValidation, "guide": (*mappingRig).testGuide, "pooler": (*mappingRig).testPooler,
		"other features": (*mappingRig).testOtherFeatures, "renamed role": (*mappingRig).testRenamedRole, "busy repair": (*mappingRig).testBusyRepair,
		"dates": (*mappingRig).testDates, "batch": (*mappingRig).testBatch,
		"empty tables": (*mappingRig).testEmptyTables, "trigger without always": (*mappingRig).testTriggerWithoutAlways,
		"invalid notes": (*mappingRig).testInvalidNotes, "preflight": (*mappingRig).testPreflight,
		"unreadable labels": (*mappingRig).testUnreadableLabels, "lasting divergence": (*mappingRig).testLastingDivergence,
		"authorizer": (*mappingRig).testAuthorizer, "connections": (*mappingRig).testConnections, "later writes": (*mappingRig).testLaterWrites,
		"stuck stop": (*mappingRig).testStuckStop, "restored": (*mappingRig).testRestored, "shadow": (*mappingRig).testShadow,
		"bad restrictions": (*mappingRig).testBadRestrictions, "bulk swap": (*mappingRig).testBulkSwap, "later partitions": (*mappingRig).testLaterPartitions,
		"renamed label": (*mappingRig).testRenamedLabel, "repacked markers": (*mappingRig).testRepackedMarkers, "age": (*mappingRig).testAge,
		"unreferenced import": (*mappingRig).testUnreferencedImport, "locked partition": (*mappingRig).testLockedPartition,
		"rewrites": (*mappingRig).testRewrites, "unsaved": (*mappingRig).testUnsaved, "stale statistics": (*mappingRig).testStaleStatistics,
		"status after restore": (*mappingRig).testStatusAfterRestore, "handover": (*mappingRig).testHandover,
		"removal with a bad row":  (*mappingRig).testRemovalWithABadRow,
		"restored groups":         (*mappingRig).testRestoredGroups,
		"moved grants":            (*mappingRig).testMovedGrants,
		"late roles":              (*mappingRig).testLateRoles,
		"shifted records":         (*mappingRig).testShiftedRecords,
		"bulk additions wait":     (*mappingRig).testBulkAdditionsWait,
		"late groups":             (*mappingRig).testLateGroups,
		"configuration":           (*mappingRig).testConfiguration,
		"framework URLs":          (*mappingRig).testFrameworkURLs,
		"schema in the URL":       (*mappingRig).testSchemaInURL,
		"rate limits":             (*mappingRig).testRateLimits,
		"serializable":            (*mappingRig).testSerializable,
		"recreated group":         (*mappingRig).testRecreatedGroup,
		"encoding":                (*mappingRig).testEncoding,
		"leftover outboxes":       (*mappingRig).testLeftoverOutboxes,
		"unreadable outbox":       (*mappingRig).testUnreadableOutbox,
		"only an outbox":          (*mappingRig).testOnlyAnOutbox,
		"swapped columns":         (*mappingRig).testSwappedColumns,
		"load meets dirty record": (*mappingRig).testLoadMeetsDirtyRecord,
		"report":                  (*mappingRig).testReport, "removal": (*mappingRig).testRemoval,
	} {
		running <- struct{}{}
		all.Go(func() {
			defer func() { <-running }()
			t.Run(name, func(t *testing.T) { test(newMappingRig(t, pg, startRemit(t).node)) })
		})
	}
}

const (
	annaViews = "grant user:1 /ws/1/root viewer"
	benViews  = "grant user:2 /ws/2/root viewer"
)

// twoTenants starts a relay for the workspace application, with a member in each of two tenants.
func (s *mappingRig) twoTenants(flags ...string) syncRelay {
	s.t.Helper()
	s.workspace()
	s.exec(`INSERT INTO members VALUES (1, 1, 'viewer'), (2, 2, 'viewer')`)
	r := s.relay(flags...)
	s.has(annaViews, benViews)
	return r
}

func (s *mappingRig) testChanges() {
	s.twoTenants()
	s.exec(`CREATE PUBLICATION everything FOR ALL TABLES`)
	s.exec(`TRUNCATE members; COPY teams FROM PROGRAM 'echo 1,7' (FORMAT csv); INSERT INTO team_members VALUES (1, 7, 1);
		INSERT INTO shares (ws, folder_id, team_id, until) VALUES (1, 5, 7, '2101-06-01'), (1, 5, 7, '2102-06-01')`)
	s.has("group group:7@/ws/1", "member user:1 group:7@/ws/1", "grant group:7@/ws/1 /ws/1/folder/5 viewer 2102")
	s.exec(`DELETE FROM shares_1 WHERE until > '2102-01-01'`)
	s.has("group group:7@/ws/1", "member user:1 group:7@/ws/1", "grant group:7@/ws/1 /ws/1/folder/5 viewer 2101")
	s.exec(`DELETE FROM teams`)
	s.has()
	s.exec(`CREATE TABLE shares_4 (LIKE shares); INSERT INTO shares_4 VALUES (4, 1, 5, 1, NULL, 9); INSERT INTO roles VALUES (4, 9, '{read}');
		ALTER TABLE shares ATTACH PARTITION shares_4 FOR VALUES IN (4)`)
	s.has("grant user:1 /ws/4/folder/5 role:9@/ws/4", "role read role:9@/ws/4")
	s.exec(`SET LOCAL session_replication_role = replica; DELETE FROM roles`)
	s.has()
	s.exec(`INSERT INTO roles VALUES (4, 9, '{write}')`)
	s.has("grant user:1 /ws/4/folder/5 role:9@/ws/4", "role write role:9@/ws/4")
	s.exec(`DROP TABLE shares_4`)
	s.has("role write role:9@/ws/4")
	s.awaitStatus(true, "0 pending, 0 bad rows")
	s.prints("no differences", "sync diff")
}

func (s *mappingRig) testAuthors() {
	must(s.t, s.twoTenants().Stop())
	s.exec(`SET LOCAL remit.on_behalf_of = 'anna'; SET LOCAL remit.reason = 'ticket 7'; UPDATE members SET role = 'editor' WHERE ws = 1`)
	s.exec(`SET LOCAL remit.on_behalf_of = 'ben'; INSERT INTO members VALUES (1, 3, 'viewer')`)
	s.relay()
	s.has("grant user:1 /ws/1/root editor", "grant user:3 /ws/1/root viewer", benViews)
	for author, want := range map[string]string{"anna": "2 ticket 7", "ben": "1 "} {
		page, err := historyv1.NewHistoryServiceClient(s.node).ListEvents(s.t.Context(), &historyv1.ListEventsRequest{ProjectName: s.node.Project, OnBehalfOf: author})
		if must(s.t, err); len(page.Events) != 1 || fmt.Sprint(len(page.Events[0].Changes), " ", page.Events[0].Reason) != want {
			s.t.Errorf("want one event of %s with %q, got %v", author, want, page.Events)
		}
	}
}

func (s *mappingRig) testFreshness() {
	must(s.t, s.twoTenants().Stop())
	request := s.node.CheckRequest("user:1", "/ws/1/root")
	request.Permissions, request.Token = []string{"read"}, s.value(`SELECT token FROM remit_sync.freshness('/ws/1')`)
	must(s.t, s.node.Check(s.t.Context(), request))
	for _, step := range [][3]string{
		{`UPDATE members SET seen = 1`, "fresh", "fresh"},
		{`INSERT INTO folders VALUES (1, 1)`, "adding", "fresh"},
		{`UPDATE folders SET name = 'Plans'`, "adding", "fresh"},
		{`UPDATE folders SET private = true`, "revoking", "fresh"},
		{`TRUNCATE shares_2`, "revoking", "revoking"},
	} {
		s.exec(step[0])
		s.isFresh("/ws/1", step[1])
		s.isFresh("/ws/2/root", step[2])
	}
	s.rejects(`SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT remit_sync.freshness()`, "could miss a change")
	s.rejects(`SELECT remit_sync.freshness('1')`, "invalid tenant")
	s.awaitStatus(false, "no relay is following")
}

func (s *mappingRig) rejects(sql, want string) {
	s.t.Helper()
	if _, err := s.db.Exec(sql); err == nil || !strings.Contains(err.Error(), want) {
		s.t.Fatalf("%s: want %q, got %v", sql, want, err)
	}
}

func (s *mappingRig) testBadRows() {
	s.exec(`CREATE TABLE members (ws int, id int PRIMARY KEY, role text, level text DEFAULT '1'); CREATE TABLE bans (ws int, id int PRIMARY KEY, who int, what text);
		INSERT INTO members VALUES (1, 1, 'viewer'), (1, 3, 'viewer'), (1, 4, 'viewer'); INSERT INTO bans VALUES (1, 1, 9, 'write')`)
	s.install(`{tenant: "/ws/{ws}", tables: {
		members: [grant: {to: "user:{id}", role: "{role}", on: ./root, if: "level::int > 0"}], bans: [stop: {who: "user:{who}", on: ., permission: "{what}"}]}}`)
	r := s.relay()
	const banned = "stop user:9 /ws/1 write"
	s.has(annaViews, "grant user:3 /ws/1/root viewer", "grant user:4 /ws/1/root viewer", banned)
	s.exec(`INSERT INTO bans VALUES (NULL, 2, 9, 'write')`)
	s.awaitStatus(false, "ws is NULL\n") // which holds no tenant
	s.exec(`DELETE FROM bans WHERE id = 2; UPDATE members SET role = 'auditor' WHERE id = 3; UPDATE members SET level = 'high' WHERE id = 4`)
	s.has(annaViews, banned)
	s.awaitStatus(false, `row ["3"] of members: grant role auditor`)
	s.awaitStatus(false, `row ["4"] of members: ERROR: invalid input syntax for type integer: "high"`)
	// These take several rounds, from their markers and then in a rescan.
	s.exec(`INSERT INTO members SELECT 3, generate_series(100, 499), 'viewer', 'none'`)
	s.awaitRounds()
	s.awaitStatus(false, "402 bad rows")
	s.exec(`VACUUM FULL members`)
	s.awaitRounds()
	s.has(annaViews, banned)
	s.prints("", "role create auditor --permission read")
	s.gets(annaViews, "grant user:3 /ws/1/root auditor", banned)

	s.exec(`UPDATE bans SET who = 5, what = NULL; DELETE FROM members WHERE id > 1; INSERT INTO members VALUES (1, 5, 'viewer'), (2, 2, 'viewer')`)
	s.keeps(annaViews, benViews, banned)
	s.awaitStatus(false, "what is NULL (holds back new access)")
	s.exec(`UPDATE bans SET who = 5, what = 'export'`)
	s.awaitStatus(false, "export")
	s.keeps(annaViews, benViews) // only the access of user 5 waits for that stop
	s.awaitMetrics(r, `mapping_rows{state="holding"} 1`)
	s.isFresh("/ws/1", "revoking")
	s.isFresh("/ws/2", "fresh")
	s.prints("", "permission create export")
	s.has(annaViews, benViews, "grant user:5 /ws/1/root viewer", "stop user:5 /ws/1 export")
	s.awaitStatus(true, "0 bad rows")
}

func (s *mappingRig) testIdentifiers() {
	s.exec(`CREATE TABLE shares (id serial PRIMARY KEY, ws text, who text, role text, doc text, place text)`)
	s.install(`{tenant: "/ws/{ws}", tables: {shares: [grant: {to: "{who}", role: "{role}", on: {first: ["./doc/{doc}", "./files/{place:path}"]}}]}}`)
	s.exec(`INSERT INTO shares (ws, who, role, doc, place) VALUES
		('1/doc', 'a@example.com', 'viewer', '*', NULL), ('1', 'b', 'viewer', NULL, 'x/y'), ('1', NULL, 'viewer', '1', NULL),
		('1', 'group:all', 'viewer', '1', NULL), ('1', 'c', 'own@/ws/2', '1', NULL), ('1', 'c', 'viewer', '', 'x'), ('1', 'c', 'viewer', '..', NULL),
		('1', 'c', 'viewer', NULL, '../../2'), ((SELECT string_agg(md5(n::text), '') FROM generate_series(1, 500) n), 'c', 'viewer', '1', NULL)`)
	r := s.relay()
	s.has("grant a@example.com /ws/1%2Fdoc/doc/%2A viewer", "grant b /ws/1/files/x/y viewer")
	s.awaitStatus(false, "6 bad rows")
	must(s.t, r.Stop())
	s.exec(`DELETE FROM shares WHERE id = 1`)
	s.isFresh("/ws/1%2Fdoc", "revoking")
	s.isFresh("/ws/1", "fresh")
}

func (s *mappingRig) testConditions() {
	s.exec(`CREATE TABLE roles (ws int PRIMARY KEY, most text); INSERT INTO roles VALUES (1, '5')`)
	s.install(`{tenant: "/ws/{ws}", tables: {roles: [role: {name: buyer@., includes: viewer, permissions: [read, write], conditions: "amount <= {most}"}]}}`)
	r := s.relay("--repair-interval 1s")
	s.has("role viewer buyer@/ws/1", "role read buyer@/ws/1", "role write buyer@/ws/1", "role amount <= 5 buyer@/ws/1")
	s.awaitRepair()
	s.awaitMetrics(r, "mapping_drift_total 0")
	s.prints("no differences", "sync diff")
	s.exec(`UPDATE roles SET most = NULL`)
	s.keeps()
	s.exec(`UPDATE roles SET most = '7'`)
	s.has("role viewer buyer@/ws/1", "role read buyer@/ws/1", "role write buyer@/ws/1", "role amount <= 7 buyer@/ws/1")
}

// awaitRounds waits until nothing is pending, for work that takes many rounds. Only each round has a time limit.
func (s *mappingRig) awaitRounds() {
	s.t.Helper()
	for range 1000 {
		round := s.value(`SELECT round FROM remit_sync.mapping_state`)
		if s.value(`SELECT pending FROM remit_sync.freshness()`) == "false" {
			return
		}
		s.awaitValue("true", `SELECT round > $1 OR NOT pending FROM remit_sync.mapping_state, remit_sync.freshness()`, round)
	}
	s.t.Fatal("still pending after 1,000 rounds")
}

// awaitRepair waits for a whole search for drift. The relay first pauses for ten times as long as its previous search took, which on a
// busy machine is more than a minute, so that pause does not count against the time limit.
func (s *mappingRig) awaitRepair() {
	s.t.Helper()
	const search = ` FROM remit_sync.mapping_state, jsonb_to_record(progress) AS search(repair_began timestamptz, repair_ended timestamptz)`
	since := s.value(`SELECT now()::text`)
	s.awaitValue("true", `SELECT repair_began <= repair_ended OR repair_began >= $1`+search, since)

	var pauseMillis int64
	row := s.db.QueryRow(`SELECT greatest(0, 10000 * extract(epoch FROM repair_ended - repair_began))::bigint` + search)
	must(s.t, row.Scan(&pauseMillis))
	limit := time.Duration(pauseMillis)*time.Millisecond + harness.Timeout
	must(s.t, harness.Until(s.t.Context(), limit, 100*time.Millisecond, "no search for drift has begun", func() (bool, error) {
		return s.value(`SELECT repair_began >= $1`+search, since) == "true", nil
	}))
	s.awaitValue("true", `SELECT repair_began <= repair_ended`+search)
}

func (s *mappingRig) testOwnership() {
	a := readApplication(s.t, "workspace")
	s.exec(a.schema + `INSERT INTO members VALUES (1, 1, 'viewer', true), (2, 2, 'viewer', false)`)
	for _, line := range []string{
		"grant --everyone --role viewer --on /ws", "grant user:8 --role viewer --on /ws/*/root", "grant support --role viewer --on /ws/1/root",
		"grant user:9 --role editor --on /ws/1/root", "stop user:1 --on /ws/1", "stop user:2 --on /ws/2",
	} {
		s.prints("", line)
	}
	s.fails("remove 1 grant; add 2 grants\n", "sync diff --mapping "+s.file(a.mapping))
	s.install(a.mapping)
	s.relay("--repair-interval 1s")
	s.confirmHandMade()
	want := []string{"grant /ws viewer", "grant user:8 /ws/*/root viewer", "grant support /ws/1/root viewer", "stop user:2 /ws/2", annaViews, benViews}
	s.gets(append(want, "stop user:1 /ws/1")...)
	s.exec(`UPDATE members SET suspended = NOT suspended`) // the load has adopted the first stop, but the second is the operator's
	s.has(want...)
	s.exec(`UPDATE members SET suspended = false`)
	s.keeps(want...)
	s.exec(`UPDATE members SET suspended = true WHERE ws = 1`)
	want = append(want, "stop user:1 /ws/1")
	s.has(want...)
	s.prints("", "stop user:1 --on /ws/1") // this time, the operator comes second
	s.exec(`UPDATE members SET suspended = false`)
	s.awaitRepair()
	s.has(want...)

	// A wrong mapping yields the operator's stops, and its correction must not lift them.
	wrong := strings.Replace(a.mapping, "if: suspended", "if: not suspended", 1)
	s.prints("will not lift", "sync diff --mapping "+s.file(wrong))
	for _, mapping := range []string{wrong, a.mapping, wrong + "adopt: true"} {
		s.replace(mapping)
		s.has(want...)
	}
	s.fails("another name", "sync init --mapping "+s.file(a.mapping+"name: other"))

	s.replace(a.mapping + `owns: [grant: {on: ./root}]`)
	s.confirmHandMade()
	s.gets(want[0], want[1], annaViews, benViews)
	s.exec(`INSERT INTO shares (ws, folder_id, user_id) VALUES (1, 1, 1)`)
	s.awaitStatus(false, "owns does not cover")
}

func (s *mappingRig) testDeletions() {
	r := s.twoTenants("--max-deletions 1")
	right := readApplication(s.t, "workspace").mapping
	wrong := strings.Replace(right, "on: ./root", "on: ./top", 1)
	s.fails("remove 2 grants; add 2 grants", "sync diff --mapping "+s.file(wrong))
	s.replace(wrong)
	s.awaitStatus(false, "would delete or narrow 2 records")
	s.awaitMetrics(r, "mapping_blocked 1")
	s.keeps(annaViews, benViews)
	s.install(right)
	s.has(annaViews, benViews)
	s.replace(wrong)
	s.awaitStatus(false, "would delete or narrow 2 records")
	s.exec(`DELETE FROM members WHERE ws = 2`)
	s.keeps(annaViews)
	s.fails("--yes", "sync confirm")
	s.prints("confirmed", "sync confirm --yes")
	s.has("grant user:1 /ws/1/top viewer")
	s.prints("nothing awaits", "sync confirm")
	s.replace(`tables: {teams: [group: {name: "group:{id}"}]}`)
	s.has()
	s.awaitValue("teams", `SELECT string_agg(DISTINCT tgrelid::regclass::text, ' ') FROM pg_trigger WHERE starts_with(tgname, 'remit_sync')`)
}

func (s *mappingRig) testWrongSides() {
	must(s.t, s.twoTenants().Stop())
	s.prints("", "project create staging")
	s.fails(`not "staging"`, "sync --project staging")
	other := newMappingRig(s.t, s.pg, startRemit(s.t).node)
	other.workspace()
	s.fails("has followed another database", "sync", other.env[0])
	s.fails(`has no role "viewer"`, "sync --project staging", other.env[0])
	other.fails("has none of this database's deliveries", "sync", s.env[0])
	must(s.t, other.compare(nil))
	s.relay()
	s.has(annaViews, benViews)
}

func (s *mappingRig) testDrift() {
	r := s.twoTenants("--repair-interval 1s")
	s.asRelay("revoke", fact{"grant", "user:1", "/ws/1/root", "viewer"})
	s.asRelay("grant", fact{"grant", "user:2", "/ws/1/root", "editor"})
	s.gets(annaViews, benViews)
	s.exec(`DELETE FROM members WHERE ws = 2; DELETE FROM remit_sync.mapping_markers`)
	s.gets(annaViews)
	s.awaitMetrics(r, "mapping_drift_total 3")
}

func (s *mappingRig) testOtherFeatures() {
	s.twoTenants(noRepairs)
	s.exec(`INSERT INTO folders VALUES (1, 1)`)
	const link = "link /ws/1/folder/1 /ws/1/root"
	s.has(annaViews, benViews, link)
	s.prints("/ws/1/root", "check user:1 read --on /ws/1/folder/1 --explain")
	s.prints("user:1", "who read --on /ws/1/folder/1")
	s.prints("/ws/1/root", "where user:1 read")

	s.exec(`SET LOCAL remit.on_behalf_of = 'anna'; UPDATE members SET suspended = true WHERE ws = 1`)
	want := []string{annaViews, benViews, link, "stop user:1 /ws/1"}
	s.has(want...)
	for change, table := range map[string]string{
		"revoke user:2 --role viewer --on /ws/2/root":      "members",
		"grant user:3 --role viewer --on /ws/2/root":       "members",
		"resource unlink /ws/1/folder/1 --from /ws/1/root": "folders",
	} {
		s.fails(table, change+" --dry-run")
		s.fails(table, change)
	}
	s.fails("row", "start user:1 --on /ws/1")
	s.prints(`"mapped": true`, "people /ws/1 -o json")
	page, err := historyv1.NewHistoryServiceClient(s.node).ListEvents(s.t.Context(), &historyv1.ListEventsRequest{ProjectName: s.node.Project, OnBehalfOf: "anna"})
	must(s.t, err)
	s.fails("mapping", fmt.Sprint("undo --yes ", page.Events[0].Revision))
	must(s.t, s.compare(want))

	// Each placer of a restriction lifts only its own.
	s.prints("", "stop user:1 --on /ws/1")
	s.fails("row", "start user:1 --on /ws/1")
	must(s.t, s.compare(want))
	s.prints(`of members`, "sync why user:1 read /ws/1/root")
	s.exec(`UPDATE members SET suspended = false`)
	s.has(want[:3]...)
}

// testBatch has enough grants for a node to log them as one command.
func (s *mappingRig) testBatch() {
	r, ctx := s.twoTenants(), s.t.Context()
	client, err := sdk.New(sdk.Config{Addresses: []string{s.node.GRPC}, Key: s.node.Key, Project: s.node.Project, LocalReplica: true})
	must(s.t, err)
	defer client.Close()
	_, before := s.stored()
	must(s.t, client.WaitForReplica(ctx, before))
	s.exec(`INSERT INTO members SELECT 1, generate_series(11, 50), 'viewer'`)
	s.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
	must(s.t, r.Stop())
	_, after := s.stored()
	must(s.t, client.WaitForReplica(ctx, after))
	if allowed, err := client.Check(ctx, sdk.Principal("user:50"), "read", "/ws/1/root"); !allowed {
		s.t.Errorf("the replica lacks the batch: %v", err)
	}
	for event, err := range client.Watch(ctx, sdk.WatchFilter{}, before) {
		if must(s.t, err); len(event.Changes) != 40 {
			s.t.Errorf("got the event %v", event)
		}
		s.fails("mapping", fmt.Sprint("undo --yes ", event.Revision))
		break
	}
}

// testRenamedRole renames roles while remit has no record of the mapping, and so does not reject that.
func (s *mappingRig) testRenamedRole() {
	const mapping = `{tenant: "/ws/{ws}", tables: {members: [grant: {to: "user:{id}", role: viewer, on: ./root}]}}`
	s.exec(`CREATE TABLE members (ws int, id int PRIMARY KEY); INSERT INTO members VALUES (1, 1), (2, 2)`)
	s.install(mapping)
	r := s.relay()
	rename := func(from, to string) {
		must(s.t, r.Stop())
		_, err := mappingsv1.NewMappingsServiceClient(s.node).DeleteMapping(s.t.Context(), &mappingsv1.DeleteMappingRequest{ProjectName: s.node.Project})
		must(s.t, err)
		s.prints("", "role update "+from+" --rename "+to)
		r = s.relay("--repair-interval 1h")
	}
	s.has(annaViews, benViews)
	rename("viewer", "reader")
	s.exec(`DELETE FROM members WHERE ws = 2`)
	s.awaitStatus(false, "holds back new access")
	s.isFresh("/ws/2", "revoking")
	s.replace(strings.Replace(mapping, "viewer", "reader", 1))
	s.confirmHandMade() // no stored pattern has ever matched the renamed grant
	s.gets("grant user:1 /ws/1/root reader")

	s.prints("", "role create plan-1 --permission read")
	s.replace(strings.Replace(mapping, "viewer", `"plan-{ws}"`, 1))
	s.exec(`INSERT INTO members SELECT 2, generate_series(2, 150)`) // whose role has never existed
	s.has("grant user:1 /ws/1/root plan-1")
	rename("plan-1", "basic")
	s.exec(`DELETE FROM members`)
	s.awaitStatus(false, `renamed to "basic"`)
	s.isFresh("/ws/1", "revoking")
	rename("basic", "plan-1")
	s.has()
}

// testBusyRepair has drift on an export's last page, while rows keep stopping and starting a principal.
func (s *mappingRig) testBusyRepair() {
	s.exec(`CREATE TABLE users (id int PRIMARY KEY, banned boolean NOT NULL); INSERT INTO users SELECT generate_series(1, 3000), false`)
	s.install(`tables: {users: [grant: {to: "user:{id}", role: viewer, on: /a}, stop: {who: "user:{id}", if: banned}]}`)
	r := s.relay("--repair-interval 1s")
	s.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
	s.asRelay("grant", fact{"grant", "user:zoe", "/a", "viewer"})
	request := s.node.CheckRequest("user:zoe", "/a")
	request.Permissions = []string{"read"}
	// A repair takes about 100 rounds, and each of these writes at least one. So their number bounds the wait at any speed.
	const maxWrites = 3000
	for writes := 0; ; writes++ {
		s.exec(fmt.Sprint(`UPDATE users SET banned = NOT banned WHERE id = `, 1+writes%50))
		s.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
		resp, err := s.node.Permissions().Check(s.t.Context(), request)
		if must(s.t, err); !resp.GetPassed() {
			s.t.Logf("repaired after %d writes", writes)
			break
		} else if writes == maxWrites {
			s.t.Fatalf("not repaired after %d writes", writes)
		}
	}
	must(s.t, r.Stop())
	s.exec(`UPDATE remit_sync.mapping_state SET progress = progress - 'repair_ended' || jsonb_build_object('repair_began', now() - interval '1 day')`)
	s.awaitStatus(false, "has not ended")
}

func (s *mappingRig) testMigrations() {
	s.db.SetMaxOpenConns(1) // whose cached plans then have the old types
	s.twoTenants()
	s.exec(`ALTER TABLE members ALTER user_id TYPE text, ALTER role TYPE varchar(20), DROP seen`)
	s.has(annaViews, benViews)
	s.exec(`UPDATE members SET user_id = 'b' WHERE ws = 2`)
	const renamed = "grant user:b /ws/2/root viewer"
	s.has(annaViews, renamed)

	s.exec(`ALTER TABLE members DROP role, ADD kind text NOT NULL DEFAULT 'viewer'; DELETE FROM members WHERE ws = 2; INSERT INTO folders VALUES (1, 1), (2, 1)`)
	s.awaitStatus(false, `members has no column "role"`)
	mapping := readApplication(s.t, "workspace").mapping
	s.fails(`line 4: {role}: table members has no column "role"`, "sync validate --mapping "+s.file(mapping))
	const link = "link /ws/1/folder/1 /ws/1/root"
	s.keeps(annaViews, renamed, link)
	s.isFresh("/ws/2", "revoking")
	s.exec(s.prints("DO", "sync schema --mapping "+s.file(strings.Replace(mapping, "{role}", "{kind}", 1))))
	s.has(annaViews, link, "link /ws/2/folder/1 /ws/2/root")

	s.exec(`ALTER TABLE members DROP ws; INSERT INTO members (user_id) VALUES ('c'); DROP TABLE roles; DELETE FROM folders`)
	s.gets(annaViews)
	s.awaitStatus(false, `table "roles" does not exist`)
}

func (s *mappingRig) testDates() {
	const mapping = `tables: {shifts: [grant: {to: "user:{who}", role: viewer, on: "/ws/{who}/root"}]}`
	s.exec(`CREATE TABLE shifts (at int PRIMARY KEY, who int); INSERT INTO shifts VALUES (1, 1), (2, 2)`)
	s.install(mapping)
	s.relay()
	s.has(annaViews, benViews)
	s.exec(`ALTER TABLE shifts ALTER at TYPE timestamptz USING to_timestamp(at)`)
	s.awaitStatus(false, "its trigger cannot record")
	s.install(mapping)
	s.has(annaViews, benViews)
	s.exec(`SET LOCAL TimeZone = 'Asia/Tokyo'; SET LOCAL DateStyle = German; DELETE FROM shifts WHERE who = 2`)
	s.has(annaViews)
}

// testStaleStatistics has a bulk change after a vacuum has found no markers. To the planner, every index then seems as good as any other.
func (s *mappingRig) testStaleStatistics() {
	const rows = 600
	must(s.t, s.twoTenants().Stop())
	s.exec(fmt.Sprintf(`ALTER TABLE remit_sync.mapping_markers SET (autovacuum_enabled = off);
		UPDATE pg_class SET reltuples = 0, relpages = 100 WHERE relname = 'mapping_markers';
		INSERT INTO members SELECT 3, generate_series(1, %d), 'viewer'`, rows))
	r := s.relay()
	s.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
	must(s.t, r.Stop())
	s.awaitValue("true", `SELECT n_tup_del >= $1 FROM pg_stat_user_tables WHERE relname = 'mapping_markers'`, rows)
	if read := s.value(`SELECT idx_tup_fetch / $1 FROM pg_stat_user_tables WHERE relname = 'mapping_markers'`, rows); len(read) > len("99") {
		s.t.Errorf("each marker was read %s times", read)
	}
}

func (s *mappingRig) testLocks() {
	must(s.t, s.twoTenants().Stop())
	s.exec(`INSERT INTO folders VALUES (1, 1); DELETE FROM members WHERE ws = 2`)
	migration := s.begin(`LOCK TABLE folders`)
	s.relay()
	s.keeps(annaViews)
	must(s.t, migration.Commit())
	s.has(annaViews, "link /ws/1/folder/1 /ws/1/root")
}

func (s *mappingRig) testValidation() {
	s.exec(`CREATE EXTENSION citext; CREATE TABLE t (id int PRIMARY KEY, email citext, n numeric, ok boolean, at date, tags text[]);
		CREATE TABLE keyless (id boolean); CREATE VIEW v AS TABLE t; CREATE UNLOGGED TABLE u (id int PRIMARY KEY)`)
	const rules = `rules: [close: {on: "/a/{id}"}]`
	for table, want := range map[string]string{
		`keyless: [close: {on: /a, if: id}]`:                              "no unique key",
		`v: {` + rules + `}`:                                              "can change without a trigger",
		`u: {` + rules + `}`:                                              "can change without a trigger",
		`t: {with: {o: t.n = 1}, ` + rules + `}`:                          "cannot be looked up",
		`t: {with: {o: t.id = n}, ` + rules + `}`:                         "add a cast",
		`t: [close: {on: "/a/{ok}"}]`:                                     "has the type bool",
		`t: {let: {x: "coalesce(tags)"}, rules: [close: {on: "/a/{x}"}]}`: "is an array",
		`t: {each: {x: n}, ` + rules + `}`:                                "expected an array or JSON",
		`t: [member: {who: a, of: "group:a", until: at}]`:                 "a column in braces",
		`t: [member: {who: a, of: "group:a", until: "{id}"}]`:             "convert it to a time",
		`t: [close: {on: /a, if: id}]`:                                    "expected a boolean",
		`t: [close: {on: /a, if: id = 'x'}]`:                              "invalid input syntax",
		`t: [close: {on: /a, if: at < 'today'}]`:                          "reads the clock",
		`t: [close: {on: /a, if: id in (select 1)}]`:                      "can only read columns",
		`t: [close: {on: /a, if: email = 'a@b.example'}]`:                 "does not compare like text",
	} {
		s.fails(want, "sync init --mapping "+s.file("tables: {"+table+"}"))
	}
	s.awaitValue("true", `SELECT to_regnamespace('remit_sync') IS NULL`)
	s.prints(`also applies if "ok" is NULL`, "sync validate --mapping "+s.file(`tables: {t: [close: {on: /a, if: ok}]}`))
	s.fails("spells a principal", "sync validate --mapping "+s.file(`tables: {t: [stop: {who: "{id}"}, member: {who: "user:{id}", of: "group:a"}]}`))
	validate := "sync validate --mapping " + s.file(`tables: {t: [grant: {to: "user:{id}", role: viewer, on: "/ws/{id}/root"}]}`) + " --policy "
	const policy = "permissions: {read: }\nroles: {viewer: [read]}\n"
	s.prints("is valid", validate+s.file(policy+"owns: [permissions, roles, {exactly: /ws}]\neveryone: {/ws: viewer}"))
	s.fails(`role "viewer" is not in the policy`, validate+s.file("permissions: {read: }"))
	s.prints("is valid", validate+s.file(policy+"owns: /ws/1")) // --prune keeps mapped records
	s.fails("the mapping would delete a grant", validate+s.file(policy+"owns: /ws/1\ngrants: {/ws/1/root: {'user:1': viewer}}"))
	s.fails("fits no resource type", validate+s.file(policy+`types: {doc: {path: "/doc/{id:int}"}}`))
}

// testGuide runs the guide's examples without a superuser, and with the privileges that the relay's page grants.
func (s *mappingRig) testGuide() {
	block := func(page, start string) string {
		content, err := os.ReadFile("../../../docs/" + page)
		must(s.t, err)
		_, rest, _ := strings.Cut(string(content), "\n"+start)
		text, _, found := strings.Cut(rest, "```")
		if !found {
			s.t.Fatalf("no example in %s starts with %s", page, start)
		}
		return start + text
	}
	s.exec(`CREATE USER owner; CREATE USER app; CREATE USER relay; GRANT CREATE ON DATABASE ` + s.name + ` TO owner; GRANT ALL ON SCHEMA public TO owner;
		SET LOCAL ROLE owner; ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO app; ALTER DEFAULT PRIVILEGES GRANT ALL ON FUNCTIONS TO app;
		CREATE TABLE members (id int PRIMARY KEY, workspace_id int, user_id int, role text, suspended boolean NOT NULL);
		CREATE TABLE folders (id int PRIMARY KEY, workspace_id int, parent_id int, private boolean);
		CREATE TABLE assignees (id int PRIMARY KEY, workspace_id int, member_id int, issue_id int)`)
	s.at("//postgres:", "//owner:").prints("is ready", "sync init --mapping "+s.file(block("guides/mapping.md", "tenant:")))
	const asApp = `SET LOCAL ROLE app;`
	grants := block("operations/relay.md", "GRANT")
	s.exec(`SET LOCAL ROLE owner;` + grants + asApp + `INSERT INTO members VALUES (7, 1, 1, 'viewer', false); INSERT INTO assignees VALUES (1, 1, 7, 3)`)
	key, err := s.command(s.t.Context(), "key create relay --admin-role editor").Output()
	must(s.t, err)
	relay := s.at("//postgres:", "//relay:")
	relay.env = append(relay.env, "REMIT_KEY="+strings.TrimSpace(string(key)))
	relay.relay()
	s.has(annaViews, "grant user:1 /ws/1/issue/3 editor")
	s.exec(asApp + block("reference/mapping.md", "SELECT token"))
	s.rejects(asApp+`DELETE FROM remit_sync.mapping_markers`, "permission denied")
	s.rejects(asApp+`CREATE TEMP TABLE own (id int); CREATE TRIGGER own AFTER INSERT ON own EXECUTE FUNCTION `+
		s.value(`SELECT tgfoid::regprocedure::text FROM pg_trigger WHERE tgname = 'remit_sync'`), "permission denied")
	s.exec(block("guides/mapping.md", "BEGIN"))
	want := []string{annaViews, "grant user:1 /ws/1/issue/3 editor", "stop user:1 /ws/1"}
	s.has(want...)
	s.exec(`ALTER TABLE members ENABLE ROW LEVEL SECURITY`)
	relay.awaitStatus(false, "BYPASSRLS")
	s.keeps(want...)
	s.exec(`ALTER USER relay BYPASSRLS; DELETE FROM members`)
	s.has()
	relay.awaitStatus(true, "is delivering")
}

func (s *mappingRig) testPooler() {
	pooled := &mappingRig{s.at(s.pg.dir, s.startPgBouncer()+"&search_path=other"), s.name} // which PgBouncer would reject
	pooled.workspace()
	pooled.relay()
	pooled.relay()
	s.exec(`INSERT INTO members VALUES (1, 1, 'viewer'), (2, 2, 'viewer')`)
	s.has(annaViews, benViews)
	s.exec(`DELETE FROM members WHERE ws = 2`)
	s.has(annaViews)
	pooled.awaitStatus(true, "mapping: 0 pending")
}

// TestMappingFailover promotes a standby that has every commit, and then returns to a physical backup.
func TestMappingFailover(t *testing.T) {
	t.Parallel()
	old, endpoint := newPostgres(t, memoryDir(t), "fsync=off"), filepath.Join(memoryDir(t), "writer")
	s := newMappingRig(t, old, startRemit(t).node)
	must(t, os.Symlink(old.dir, endpoint))
	s.syncRig = s.at(old.dir, endpoint)
	s.twoTenants()
	dir := memoryDir(t)
	_, err := harness.Run(postgres("exec", "pg_basebackup", "-h", old.dir, "-p", "5432", "-U", "postgres", "-D", dir+"/data", "-R", "--checkpoint=fast", "--no-sync"))
	must(t, err)
	standby := newPostgres(t, dir, "fsync=off")
	s.awaitValue("streaming", `SELECT state FROM pg_stat_replication WHERE application_name <> 'pg_basebackup'`)
	switchOver := func(from, to *postgresServer) {
		from.End(syscall.SIGINT, harness.Timeout)
		to.start(t)
		must(t, os.Remove(endpoint))
		must(t, os.Symlink(to.dir, endpoint))
		s.db = open(t, "pgx", s.url)
	}
	switchOver(old, standby)
	s.rejects(`SELECT remit_sync.freshness()`, "could miss a change")
	s.decides(sdk.FreshnessUnknown, s.authorizer(s.client(sdk.Config{}), 1, sdk.AuthorizerConfig{}), issue{1, 1, "a"})
	s.exec(`SELECT pg_promote()`)
	s.exec(`DELETE FROM members WHERE ws = 2`)
	s.has(annaViews)

	switchOver(standby, old)
	s.awaitStatus(false, "a later state of this one")
	s.awaitValue("true", `SELECT bool_or(diverged) IS TRUE FROM remit_sync.mapping_relays`) // the status can tell before the relay does
	s.isFresh("/ws/2", "revoking")
	must(t, s.compare([]string{annaViews}))
	s.prints("add 1 grant", "sync confirm --yes")
	s.has(annaViews, benViews)
}
