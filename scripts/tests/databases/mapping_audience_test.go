package databases

import (
	"fmt"
	"testing"

	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// ownFreshness is about the user $2 in the tenant $1, as an authorizer asks.
const ownFreshness = ` remit_sync.freshness($1, $2, '', jsonb_build_object('snapshot', pg_current_snapshot(), 'own', true, 'staleness', true)::text) `

func (s *mappingRig) mustWait(want bool, tenant, user string) {
	s.t.Helper()
	if got := s.value(`SELECT revoking FROM`+ownFreshness, tenant, user); got != fmt.Sprint(want) {
		s.t.Fatalf("%q in %s: revoking is %s", user, tenant, got)
	}
}

func (s *mappingRig) testBadRestrictions() {
	s.exec(membersTable + `CREATE TABLE users (id int PRIMARY KEY, name text, disabled text); CREATE TABLE bans (ws int PRIMARY KEY, user_id int);
		CREATE TABLE folders (ws int PRIMARY KEY); CREATE TABLE guests (ws int, name text PRIMARY KEY)`)
	const mapping = `{tenant: "/ws/{ws}", tables: {
		guests: [grant: {to: "user:{name}", role: viewer, on: ./root}],
		members: [grant: {to: "user:{id}", role: viewer, on: ./root}],
		folders: [link: {from: ./folder, to: ./root}],
		users: {tenant: null, rules: [stop: {who: "user:{name}", if: "disabled::boolean"}]},
		bans: {with: {u: users.id = user_id}, rules: [stop: {who: "user:{u.name}", on: .}]}}}`
	s.prints("bans: the row's tenant\n  users, as looked up by bans: the user that the row names", "sync validate --mapping "+s.file(mapping))
	s.install(mapping)
	s.relay()
	s.has()
	s.exec(`INSERT INTO users VALUES (7, NULL, 't'), (8, U&'a\200Bb', 't'), (9, '9', 'perhaps'); INSERT INTO bans VALUES (1, 7), (2, NULL), (3, 404);
		INSERT INTO members VALUES (1, 1), (2, 2), (3, 3), (1, 9); INSERT INTO folders VALUES (1), (3)`)
	want := []string{annaViews, benViews, "link /ws/1/folder /ws/1/root"}
	s.keeps(want...)
	s.awaitStatus(false, "6 bad rows")
	s.mustWait(false, "/ws/1", "user:1")
	s.mustWait(false, "/ws/2", "user:2")
	s.mustWait(true, "/ws/3", "user:3")
	s.mustWait(true, "/ws/1", "user:9")
	s.mustWait(true, "/ws/1", "user:a\u200bb")
	s.exec(`DELETE FROM users; DELETE FROM bans`)
	s.has(append(want, "grant user:3 /ws/3/root viewer", "grant user:9 /ws/1/root viewer", "link /ws/3/folder /ws/3/root")...)
}

// testBulkSwap requires each revision to leave every member with exactly one role.
func (s *mappingRig) testBulkSwap() {
	const members = 1200
	s.exec(`CREATE TABLE members (id serial PRIMARY KEY, ws int, user_id int, role text)`)
	fill := fmt.Sprintf(`INSERT INTO members (ws, user_id, role) SELECT 1, generate_series(%d, 1, -1), 'viewer'`, members)
	s.exec(fill)
	s.install(`{tenant: "/ws/{ws}", tables: {members: [grant: {to: "user:{user_id}", role: "{role}", on: ./root}]}}`)
	s.relay()
	s.awaitRounds()
	for _, change := range []string{`UPDATE members SET role = 'editor'`, `DELETE FROM members;` + fill} {
		state, token := s.stored()
		s.exec(change)
		s.awaitRounds()
		for changes := 0; changes < 2*members; {
			page, err := historyv1.NewHistoryServiceClient(s.node).PollEvents(s.t.Context(), &historyv1.PollEventsRequest{ProjectName: s.node.Project, After: token})
			must(s.t, err)
			for _, event := range page.Events {
				for _, c := range event.Changes {
					state.replay(c)
					changes++
				}
				users := map[string]bool{}
				for f := range state {
					users[f.who] = true
				}
				if len(state) != members || len(users) != members {
					s.t.Fatalf("%s: a revision has %d grants for %d users", change, len(state), len(users))
				}
			}
			token = page.Token
		}
	}
	s.exec(`UPDATE members SET role = 'unknown'`)
	s.gets()
}

func (s *mappingRig) testLaterPartitions() {
	const triggers = `SELECT count(*) FROM pg_trigger WHERE tgrelid = 'shares_4'::regclass AND starts_with(tgname, 'remit_sync')`
	r := s.twoTenants()
	s.exec(`CREATE TABLE shares_4 PARTITION OF shares FOR VALUES IN (4)`)
	s.awaitValue("2", triggers)
	s.exec(`INSERT INTO shares (ws, folder_id, user_id) VALUES (4, 5, 3)`)
	s.has(annaViews, benViews, "grant user:3 /ws/4/folder/5 viewer")
	must(s.t, r.Stop())
	s.exec(`VACUUM FULL shares`)
	s.isFresh("/ws/4", "fresh")
	s.exec(`ALTER TABLE shares DETACH PARTITION shares_4`)
	s.mustWait(true, "/ws/4", "user:3")
	s.mustWait(false, "/ws/4", "user:1")
	s.relay()
	s.has(annaViews, benViews)
	s.awaitValue("0", triggers)
}

// testRewrites has mapped columns that were added later, whose rows in the catalog even a harmless rewrite updates.
func (s *mappingRig) testRewrites() {
	s.exec(`CREATE TABLE wide (id int PRIMARY KEY, note text); INSERT INTO wide VALUES (1);
		ALTER TABLE wide ADD ws int DEFAULT 1; ALTER TABLE wide ALTER ws DROP DEFAULT;
		CREATE TABLE narrow (id int PRIMARY KEY); INSERT INTO narrow VALUES (2);
		ALTER TABLE narrow ADD ws int DEFAULT 2`)
	s.install(fmt.Sprintf(`{tenant: "/ws/{ws}", tables: {wide: %[1]s, narrow: %[1]s}}`, `[grant: {to: "user:{id}", role: viewer, on: ./root}]`))
	r := s.relay()
	s.has(annaViews, benViews)
	must(s.t, r.Stop())
	for table, n := range map[string]string{"wide": "1", "narrow": "2"} {
		s.exec(`ALTER TABLE ` + table + ` ALTER ws SET NOT NULL`)
		s.exec(`VACUUM FULL ` + table)
		s.mustWait(false, "/ws/"+n, "user:"+n)
		s.exec(`ALTER TABLE ` + table + ` ALTER ws TYPE int USING 3`)
		s.mustWait(true, "/ws/"+n, "user:"+n)
	}
}

// TestMappingUnloggedCrash empties a table without any trigger, and leaves a catalog that looks as it does after a harmless rewrite.
func TestMappingUnloggedCrash(t *testing.T) {
	t.Parallel()
	s := newMappingRig(t, newPostgres(t, memoryDir(t), "fsync=off"), startRemit(t).node)
	s.db.SetMaxIdleConns(0)
	s.exec(`CREATE TABLE members (ws int, id int PRIMARY KEY, note text); INSERT INTO members VALUES (1, 1)`)
	s.install(`{tenant: "/ws/{ws}", tables: {members: [grant: {to: "user:{id}", role: viewer, on: ./root}]}}`)
	r := s.relay(noRepairs)
	s.has(annaViews)
	earlierReset := s.value(`SELECT stats_reset::text FROM pg_stat_archiver`)
	s.exec(`SELECT pg_stat_reset_shared('archiver')`)
	// Before PostgreSQL 15, a separate process resets the statistics, a little later.
	s.awaitValue("true", `SELECT stats_reset > '`+earlierReset+`' FROM pg_stat_archiver`)
	must(t, r.Stop())
	s.exec(`VACUUM FULL members`)
	s.mustWait(false, "/ws/1", "user:1")

	r = s.relay(noRepairs)
	s.awaitValue("true", `SELECT remit_sync.mapping_is_unchanged()`)
	must(t, r.Stop())
	s.exec(`ALTER TABLE members SET UNLOGGED`)
	s.exec(`ALTER TABLE members SET LOGGED`)
	s.mustWait(false, "/ws/1", "user:1")

	s.exec(`ALTER TABLE members SET UNLOGGED`)
	s.pg.crash(t)
	s.pg.start(t)
	s.exec(`ALTER TABLE members SET LOGGED`)
	s.mustWait(true, "/ws/1", "user:1")
	s.relay(noRepairs)
	s.has()
}

func (s *mappingRig) testRenamedLabel() {
	s.exec(`CREATE TYPE cause AS ENUM ('spam'); CREATE TABLE bans (id int, cause cause, PRIMARY KEY (id, cause))`)
	s.install(`tables: {bans: [stop: {who: "user:{id}"}]}`)
	r := s.relay(noRepairs)
	s.has()
	must(s.t, r.Stop())
	s.exec(`ALTER TYPE cause ADD VALUE 'frod'`)
	s.exec(`INSERT INTO bans VALUES (1, 'frod'); ALTER TYPE cause RENAME VALUE 'frod' TO 'fraud'`)
	s.relay(noRepairs)
	s.has("stop user:1")
}

// testRepackedMarkers has a request wait for a rewrite that, like the last step of pg_repack, hides rows from its snapshot.
func (s *mappingRig) testRepackedMarkers() {
	must(s.t, s.twoTenants().Stop())
	s.exec(`DELETE FROM members WHERE ws = 1`)
	rewrite := s.begin(`ALTER TABLE remit_sync.mapping_markers ALTER key TYPE text USING key || ''`)
	var isRevoking bool
	done := make(chan error, 1)
	go func() {
		done <- s.db.QueryRow(`SELECT revoking FROM`+ownFreshness, "/ws/1", "user:1").Scan(&isRevoking)
	}()
	s.awaitValue("true", `SELECT EXISTS (SELECT FROM pg_locks WHERE relation = 'remit_sync.mapping_markers'::regclass AND NOT granted)`)
	must(s.t, rewrite.Commit())
	must(s.t, <-done)
	if !isRevoking {
		s.t.Error("the request has missed a marker")
	}
	s.mustWait(false, "/ws/2", "user:2")
}

// testAge follows a revocation from its marker to a rejected record, and DDL to its rescan. Neither may ever seem younger than it is.
func (s *mappingRig) testAge() {
	must(s.t, s.tracker().Stop())
	s.exec(`INSERT INTO bans VALUES (1, 2, 'unknown'); ALTER TABLE members DISABLE TRIGGER remit_sync`)
	committed := s.value(`SELECT clock_timestamp()::text`)
	requireAge := func() {
		s.t.Helper()
		const isOldEnough = `SELECT ((horizon::jsonb ->> 'stale_seconds')::float >= extract(epoch FROM now() - $3::timestamptz)) IS TRUE FROM`
		for _, user := range []string{"user:1", "user:2"} {
			if s.value(isOldEnough+ownFreshness, "/ws/1", user, committed) != "true" {
				s.t.Fatalf("%s: got %s", user, s.value(`SELECT horizon FROM`+ownFreshness, "/ws/1", user))
			}
		}
	}
	requireAge()
	s.relay(noRepairs)
	s.awaitStatus(false, "holds back")
	requireAge()
}

// testUnreferencedImport has more markers than a request follows, in a table that a restriction looks up.
func (s *mappingRig) testUnreferencedImport() {
	s.exec(`CREATE TABLE folders (id int PRIMARY KEY, private boolean); CREATE TABLE docs (ws int PRIMARY KEY, folder_id int);
		INSERT INTO docs VALUES (1, 5001), (2, 5002)`)
	s.install(`{tenant: "/ws/{ws}", tables: {docs: {with: {f: folders.id = folder_id}, rules: [close: {on: ./doc, if: f.private is true}]}}}`)
	r := s.relay()
	s.has()
	must(s.t, r.Stop())
	s.exec(`INSERT INTO folders SELECT generate_series(1, 5001), true; INSERT INTO docs VALUES (3, 7)`)
	for tenant, want := range map[string]bool{"/ws/1": true, "/ws/2": false, "/ws/3": true, "/ws/4": false, "/": true} {
		s.mustWait(want, tenant, "user:1")
	}
}

func (s *mappingRig) testLockedPartition() {
	must(s.t, s.twoTenants().Stop())
	s.exec(`CREATE TABLE shares_4 PARTITION OF shares FOR VALUES IN (4); DELETE FROM members WHERE ws = 2`)
	migration := s.begin(`LOCK TABLE shares_4`)
	s.relay()
	s.gets(annaViews)
	s.mustWait(false, "/ws/1", "user:1")
	must(s.t, migration.Commit())
	s.has(annaViews)
}
