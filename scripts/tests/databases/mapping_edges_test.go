package databases

import (
	"fmt"
	"regexp"
	"strings"

	sdk "github.com/remit-io/remit/clients/remit"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

const (
	membersTable   = `CREATE TABLE members (ws int NOT NULL, id int PRIMARY KEY);`
	membersMapping = "tenant: /ws/{ws}\ntables: {members: [grant: {to: 'user:{id}', role: viewer, on: ./root}]}\n"
)

// testEmptyTables has what pg_dump --schema-only leaves, and follows the advice of the error.
func (s *mappingRig) testEmptyTables() {
	const advice = "run remit sync init --mapping FILE, and then remit sync confirm"
	r := s.twoTenants()
	for _, table := range []string{"mapping_state", "mapping_file"} {
		s.rejects(`DELETE FROM remit_sync.`+table+`; SELECT remit_sync.freshness('/ws/1')`, advice)
	}
	s.rejects(`SELECT remit_sync.freshness(horizon => '{}')`, "invalid horizon")
	must(s.t, r.Stop())
	s.exec(`SET LOCAL search_path = remit_sync; TRUNCATE mapping_state, mapping_file, mapping_terms, mapping_relays, mapping_ledger`)
	s.exec(`DELETE FROM members WHERE ws = 1`)
	s.decides(sdk.FreshnessUnknown, s.authorizer(s.client(sdk.Config{}), 1, sdk.AuthorizerConfig{AllowStale: true}), issue{1, 1, "a"})
	s.fails(advice, "sync status --check")
	r = s.relay()
	s.awaitLog(r, advice)
	s.awaitMetrics(r, "up 0")

	s.install(readApplication(s.t, "workspace").mapping)
	s.isFresh("/ws/2", "revoking")
	s.awaitStatus(false, "has followed another database")
	s.prints("remove 1 grant", "sync confirm --yes")
	s.has(benViews)

	// A partial copy can have the ledger without the state.
	must(s.t, r.Stop())
	s.exec(`TRUNCATE remit_sync.mapping_state; DELETE FROM members`)
	s.install(readApplication(s.t, "workspace").mapping)
	s.prints("remove 1 grant", "sync confirm --yes")
	s.relay("--repair-interval 1h")
	s.has()
}

// testRestoredGroups has a load bring back more groups than a round takes. No member may be sent before its group, and so be rejected.
func (s *mappingRig) testRestoredGroups() {
	s.exec(`CREATE TABLE teams (ws int PRIMARY KEY); CREATE TABLE members (ws int PRIMARY KEY);
		INSERT INTO teams SELECT generate_series(1, 600); INSERT INTO members TABLE teams`)
	var all []string
	for ws := 1; ws <= 600; ws++ {
		all = append(all, fmt.Sprintf("group group:all@/ws/%d", ws), fmt.Sprintf("member user:1 group:all@/ws/%d", ws))
	}
	s.install(`{tenant: "/ws/{ws}", tables: {teams: [group: {name: "group:all@."}], members: [member: {who: "user:1", of: "group:all@."}]}}`)
	r := s.relay(noRepairs)
	s.awaitRounds()
	s.has(all...)
	restore := s.dump()
	s.exec(`DELETE FROM members; DELETE FROM teams`)
	s.has()

	restore()
	s.awaitStatus(false, "remit sync confirm")
	s.prints("confirmed", "sync confirm --yes")
	s.has(all...)
	if strings.Contains(r.Stderr.String(), "remit rejects a record") {
		s.t.Error("remit has rejected a member")
	}
}

// testLateGroups has a first load find each group several rounds after its member.
func (s *mappingRig) testLateGroups() {
	const teams = 4000
	s.exec(fmt.Sprintf(`CREATE TABLE teams (id int PRIMARY KEY, ws int NOT NULL, led int NOT NULL);
		INSERT INTO teams SELECT id, 1, %[1]d + 1 - id FROM generate_series(1, %[1]d) id`, teams))
	var all []string
	for id := 1; id <= teams; id++ {
		all = append(all, fmt.Sprintf("group group:t%d@/ws/1", id), fmt.Sprintf("member user:%d group:t%d@/ws/1", id, teams+1-id))
	}
	s.install(`{tenant: "/ws/{ws}", tables: {teams: [group: {name: "group:t{id}@."}, member: {who: "user:{id}", of: "group:t{led}@."}]}}`)
	r := s.relay(noRepairs)
	s.awaitRounds()
	s.has(all...)
	if strings.Contains(r.Stderr.String(), "remit rejects a record") {
		s.t.Error("remit has rejected a member")
	}
}

// testLateRoles has a bad row of another tenant hold a global role, so that remit rejects a role that includes it, and a grant of that.
func (s *mappingRig) testLateRoles() {
	s.exec(`CREATE TABLE bans (ws int NOT NULL, name text NOT NULL, meta text); CREATE TABLE bases (id int PRIMARY KEY);
		CREATE TABLE roles (ws int PRIMARY KEY); CREATE TABLE members (ws int PRIMARY KEY, role text NOT NULL)`)
	s.install(`
tenant: /ws/{ws}
tables:
  bans: {key: ws, rules: [stop: {who: "user:{name}", on: ., if: "meta::jsonb ->> 'lifted' is null"}]}
  bases: {tenant: null, rules: [role: {name: "base:{id}", permissions: read}]}
  roles: [role: {name: "own@.", permissions: write, includes: "base:1"}]
  members: [grant: {to: "user:1", role: "{role}@.", on: ./root}]`)
	s.relay(noRepairs)
	s.has()
	s.exec(`INSERT INTO bans VALUES (9, 'anna', '{}'), (9, 'ben', 'not JSON')`)
	s.awaitStatus(false, "holds back new access")
	s.exec(`INSERT INTO bases VALUES (1); INSERT INTO roles VALUES (1), (2); INSERT INTO members VALUES (1, 'own'), (2, 'unknown')`)
	s.awaitValue("4", `SELECT count(*) FROM remit_sync.mapping_dirty WHERE attempts > 1`)
	// Their regular retries must not be what delivers them. The relay can be about to store another attempt.
	s.exec(`CREATE FUNCTION postpone() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.retry_at = 'infinity'; RETURN NEW; END $$;
		CREATE TRIGGER postpone BEFORE UPDATE ON remit_sync.mapping_dirty FOR EACH ROW EXECUTE FUNCTION postpone()`)
	s.awaitValue("4", `SELECT count(*) FROM remit_sync.mapping_dirty WHERE lane = 3 AND retry_at = 'infinity'`)
	// A poll would rarely hit the moment in which a role is settled, and what needs it is still stuck.
	s.exec(`CREATE FUNCTION forbid_gap() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			ASSERT NOT EXISTS (
				SELECT FROM remit_sync.mapping_dirty JOIN remit_sync.mapping_ledger USING (id) WHERE attempts > 1 AND OLD.id = ANY (needs));
			RETURN OLD;
		END $$;
		CREATE TRIGGER forbid_gap BEFORE DELETE ON remit_sync.mapping_dirty FOR EACH ROW EXECUTE FUNCTION forbid_gap()`)

	s.exec(`DELETE FROM bans`)
	s.has("role read base:1", "role write own@/ws/1", "role base:1 own@/ws/1", "role write own@/ws/2", "role base:1 own@/ws/2",
		"grant user:1 /ws/1/root own@/ws/1")
	s.awaitStatus(false, `"unknown@/ws/2" does not exist`)
}

// testMovedGrants has a role return while other rows take over its grants: in the same round, and before the old rows' turn has come.
func (s *mappingRig) testMovedGrants() {
	const (
		createRole = `INSERT INTO roles VALUES (1, 9, '{read}');`
		moveShares = `UPDATE shares SET id = -id WHERE user_id <= 100;`
	)
	s.workspace()
	s.relay(noRepairs)
	s.exec(createRole)
	all := []string{"role read role:9@/ws/1"}
	s.has(all...)
	share := func(first, last int) {
		s.exec(`INSERT INTO shares (ws, folder_id, user_id, role_id) SELECT 1, 5, generate_series($1::int, $2::int), 9`, first, last)
		for user := first; user <= last; user++ {
			all = append(all, fmt.Sprintf("grant user:%d /ws/1/folder/5 role:9@/ws/1", user))
		}
		s.has(all...)
		s.exec(`DELETE FROM roles`)
		s.has()
	}

	share(1, 100)
	s.exec(createRole + moveShares)
	s.has(all...)

	share(101, 4000)
	s.exec(createRole)
	s.awaitValue("true", `SELECT EXISTS (SELECT FROM remit_sync.mapping_ledger WHERE source = 'roles')`)
	s.exec(`UPDATE shares SET id = -id WHERE user_id % 40 = 0`)
	s.has(all...)
}

// testLastingDivergence has a relay that rejects its database, and then fails for another reason.
func (s *mappingRig) testLastingDivergence() {
	s.twoTenants()
	s.exec(`UPDATE remit_sync.mapping_state SET term = '', progress = progress || '{"server": "1"}'`)
	s.awaitStatus(false, "is a copy")
	s.awaitValue("true", `SELECT bool_or(diverged) IS TRUE FROM remit_sync.mapping_relays`) // the status can tell before the relay does
	s.exec(`ALTER TABLE remit_sync.mapping_terms RENAME TO hidden`)
	s.awaitStatus(false, `"mapping_terms" does not exist`)
	s.isFresh("/ws/1", "revoking")
	s.exec(`ALTER TABLE remit_sync.hidden RENAME TO mapping_terms`)
	s.prints("confirmed", "sync confirm --yes")
	s.has(annaViews, benViews)
}

func (s *mappingRig) testTriggerWithoutAlways() {
	r := s.twoTenants("--repair-interval 1h")
	s.exec(`ALTER TABLE members DISABLE TRIGGER ALL; ALTER TABLE members ENABLE TRIGGER ALL;
		ALTER TABLE shares_1 DISABLE TRIGGER ALL; ALTER TABLE shares_1 ENABLE TRIGGER ALL`)
	const repair = "ALTER TABLE public.members ENABLE ALWAYS TRIGGER remit_sync"
	s.awaitLog(r, repair)
	s.awaitStatus(false, repair)
	s.awaitMetrics(r, "mapping_blocked 2")
	s.has(annaViews, benViews)

	// Either repair also catches up with what the trigger has missed.
	s.exec(`SET LOCAL session_replication_role = replica; DELETE FROM members WHERE ws = 1; INSERT INTO shares (ws, folder_id, user_id) VALUES (1, 5, 3)`)
	s.exec(repair)
	s.has(benViews)
	s.install(readApplication(s.t, "workspace").mapping)
	s.has(benViews, "grant user:3 /ws/1/folder/5 viewer")
	s.awaitMetrics(r, "mapping_blocked 0")
}

func (s *mappingRig) testInvalidNotes() {
	// The options of a connection can have bytes that no statement can.
	notes := []string{"Dana%09Berg", "Dana%0D%0ABerg", "Dana%E2%80%8B", "%E2%80%AEDana", "%01", "Dana%FFBerg", strings.Repeat("%C3%A4", 300)}
	s.exec(membersTable)
	s.exec(`INSERT INTO members SELECT 1, generate_series(0, $1::int)`, len(notes)-1)
	s.install(membersMapping)
	s.relay("--repair-interval 1h")
	s.awaitRounds()
	for id, note := range notes {
		db := open(s.t, "pgx", s.url+"&remit.on_behalf_of="+note+"&remit.reason="+note)
		execute(s.t, db, `DELETE FROM members WHERE id = $1`, id)
	}
	s.has()
	request := &historyv1.ListEventsRequest{ProjectName: s.node.Project, OnBehalfOf: `"Dana\tBerg"`}
	page, err := historyv1.NewHistoryServiceClient(s.node).ListEvents(s.t.Context(), request)
	must(s.t, err)
	if len(page.Events) != 1 || page.Events[0].Reason != "Dana\tBerg" {
		s.t.Errorf("want one event of the escaped author, got %v", page.Events)
	}
}

// testPreflight requires validate to fail exactly while init does, and follows its advice.
func (s *mappingRig) testPreflight() {
	s.exec(`CREATE USER migrator; CREATE USER reader;
		CREATE TABLE members (ws int NOT NULL, id int PRIMARY KEY) PARTITION BY RANGE (id);
		CREATE TABLE members_1 PARTITION OF members DEFAULT;
		GRANT SELECT ON members TO migrator, reader`)
	file := " --mapping " + s.file(membersMapping)
	migrator := s.at("//postgres:", "//migrator:")
	reader := s.at("//postgres:", "//reader:")
	reader.prints("warning: the user reader lacks privileges to install the mapping: it must own the table public.members ", "sync validate"+file)

	s.exec(`ALTER TABLE members OWNER TO migrator; ALTER TABLE members_1 OWNER TO migrator`)
	advice := regexp.MustCompile(`run ((GRANT|CREATE|ALTER) .*? migrator)`)
	for _, step := range []struct{ breaks, want, repair string }{
		{`SELECT`, "run CREATE SCHEMA remit_sync AUTHORIZATION migrator", ""},
		{`ALTER SCHEMA remit_sync OWNER TO postgres`, "run GRANT USAGE, CREATE ON SCHEMA", ""},
		{`REVOKE TRIGGER ON members FROM migrator`, "run GRANT TRIGGER ON public.members", ""},
		{`REVOKE ALL ON members FROM migrator; GRANT SELECT, TRIGGER ON members TO migrator`, "run GRANT UPDATE ON public.members", ""},
		{`REVOKE USAGE ON LANGUAGE plpgsql FROM PUBLIC`, "run GRANT USAGE ON LANGUAGE", ""},
		{`ALTER TABLE members OWNER TO postgres; GRANT ALL ON members TO migrator`, "must own the table public.members ", `ALTER TABLE members OWNER TO migrator`},
		{`ALTER TABLE members_1 OWNER TO postgres`, "must own the table public.members_1", `ALTER TABLE members_1 OWNER TO migrator`},
		{
			`CREATE TRIGGER remit_sync BEFORE UPDATE ON members_1 FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()`,
			"already has a trigger", `DROP TRIGGER remit_sync ON members_1`,
		},
	} {
		s.exec(step.breaks)
		migrator.fails("database: ", "sync init"+file)
		out := migrator.run(false, step.want, "sync validate"+file)
		if step.repair == "" {
			step.repair = advice.FindStringSubmatch(out)[1]
		}
		s.exec(step.repair)
		migrator.prints("is valid", "sync validate"+file)
	}
	migrator.prints("is ready", "sync init"+file)
	reader.prints("do that as migrator", "sync validate"+file)
	s.exec(`ALTER FUNCTION remit_sync.mapping_answer OWNER TO postgres`)
	migrator.fails("database: ", "sync init"+file)
	out := reader.run(false, "mapping_answer", "sync validate"+file)
	s.exec(advice.FindStringSubmatch(out)[1])
	migrator.prints("is ready", "sync init"+file)

	const rule = "[grant: {to: 'user:{id}', role: viewer, on: /a}]"
	for mapping, want := range map[string]string{
		membersMapping + "name: other":                                  "another name",
		fmt.Sprintf("tables: {members: %[1]s, members_1: %[1]s}", rule): "both by itself and as a partition",
	} {
		s.fails(want, "sync validate --mapping "+s.file(mapping))
		s.fails("database: ", "sync init --mapping "+s.file(mapping))
	}
}

// testUnreadableLabels breaks what only a display name reads.
func (s *mappingRig) testUnreadableLabels() {
	s.exec(`CREATE TABLE members (ws int NOT NULL, id int PRIMARY KEY, banned boolean NOT NULL DEFAULT false);
		CREATE TABLE profiles (id int PRIMARY KEY, info text);
		INSERT INTO members VALUES (1, 1), (2, 2), (3, 3);
		INSERT INTO profiles VALUES (1, '{"name": "Anna"}'), (4, '{"name": "Dana"}')`)
	s.install(`{tenant: "/ws/{ws}", tables: {members: {with: {p: profiles.id = id}, let: {name: "p.info::jsonb ->> 'name'"}, rules: [
		grant: {to: "user:{id}", role: viewer, on: ./root}, stop: {who: "user:{id}", on: ., if: banned}, principal_name: {of: "user:{id}", is: "{name}"}]}}}`)
	s.relay("--repair-interval 1h")
	const annasName, annasStop, danaViews = "name user:1 Anna", "stop user:1 /ws/1", "grant user:4 /ws/3/root viewer"
	s.has(annaViews, annasName, benViews, "grant user:3 /ws/3/root viewer")

	migration := s.begin(`LOCK TABLE profiles`)
	s.exec(`UPDATE members SET id = 4 WHERE id = 3`)
	s.has(annaViews, annasName, benViews, danaViews)
	must(s.t, migration.Commit())
	s.gets(annaViews, annasName, benViews, danaViews, "name user:4 Dana")

	s.exec(`UPDATE profiles SET info = '{'; UPDATE members SET banned = true WHERE id = 1; DELETE FROM members WHERE id = 4`)
	s.has(annasStop, annasName, benViews)
	s.awaitStatus(false, "1 bad row")
	s.exec(`UPDATE profiles SET info = '{"name": "Anna"}'`)
	s.has(annaViews, annasStop, annasName, benViews)

	s.exec(`ALTER TABLE profiles DROP info; DELETE FROM members WHERE id = 2; UPDATE members SET banned = false`)
	s.has(annaViews, annasName)
	s.awaitStatus(false, `profiles has no column "info"`)

	// Nor does a change without markers wait for the label.
	s.exec(`ALTER TABLE members DROP banned; ALTER TABLE members ADD banned boolean NOT NULL DEFAULT true`)
	s.has(annaViews, annasName, annasStop)
	s.exec(`TRUNCATE members; INSERT INTO members VALUES (3, 4, false)`)
	s.has(danaViews)
	s.exec(`ALTER TABLE profiles ADD info text DEFAULT '{"name": "Anna"}'`)
	s.has(danaViews, "name user:4 Anna")
}

// testSwappedColumns deletes a row while the trigger takes another column for its user.
func (s *mappingRig) testSwappedColumns() {
	const (
		grant = `GRANT SELECT (id, who, inviter) ON members TO PUBLIC`
		swap  = `ALTER TABLE members RENAME who TO aside; ALTER TABLE members RENAME inviter TO who; ALTER TABLE members RENAME aside TO inviter`
		own   = `SELECT revoking FROM remit_sync.freshness('/ws/1', 'user:1', '', json_build_object('snapshot', pg_current_snapshot()::text, 'own', true)::text)`
	)
	s.exec(`CREATE TABLE members (id int PRIMARY KEY, ws int, who int, inviter int); INSERT INTO members VALUES (1, 1, 1, 7), (2, 2, 2, 7)`)
	s.exec(grant)
	s.install(`{tenant: "/ws/{ws}", tables: {members: [grant: {to: "user:{who}", role: viewer, on: ./root}]}}`)
	r := s.relay(noRepairs)
	s.has(annaViews, benViews)
	must(s.t, r.Stop())
	for _, ordinary := range []string{grant, `ALTER TABLE members ALTER who SET NOT NULL, ALTER inviter SET DEFAULT 0, ADD note text`} {
		s.exec(ordinary)
		if s.value(own) != "false" {
			s.t.Errorf("%s fails a request", ordinary)
		}
		r = s.relay(noRepairs)
		s.awaitValue("true", `SELECT remit_sync.mapping_is_unchanged()`)
		must(s.t, r.Stop())
	}
	s.exec(swap + `; DELETE FROM members WHERE id = 1; UPDATE members SET inviter = 3;` + swap)
	if s.value(own) != "true" {
		s.t.Error("the deleted member does not wait")
	}
	s.relay(noRepairs)
	s.has("grant user:3 /ws/2/root viewer")
}

// testLoadMeetsDirtyRecord starts with the undelivered revocation of a record that another row still yields.
func (s *mappingRig) testLoadMeetsDirtyRecord() {
	s.workspace()
	s.exec(`INSERT INTO members VALUES (1, 1, 'viewer'); DELETE FROM remit_sync.mapping_markers`)
	s.exec(`INSERT INTO remit_sync.mapping_dirty (id, record, tenant, round, until, lane, rank, narrow, widen, graded, deletes, content, author, reason)
		VALUES (left(encode(sha256(convert_to($1, 'UTF8')), 'hex'), 32)::uuid, $1, '/ws/1', 0, 0, 2, 1, true, false, false, false, '', '', '')`,
		"role_grant\tuser:1\t/ws/1/root\tviewer")
	s.relay(noRepairs)
	s.has(annaViews)
}
