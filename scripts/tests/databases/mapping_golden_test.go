package databases

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// goldenApplication has the tables and the mapping from which each release has written its golden files.
const goldenApplication = "testdata/mapping_of_cef604d2/"

// rejectedRow names an unknown role, so that its record stays dirty.
const rejectedRow = `INSERT INTO members VALUES (2, 3, 'auditor', false, NULL)`

// ledgerQuery returns the columns of format 1, except for the wording of errors.
const ledgerQuery = `
	SELECT coalesce(string_agg(line || E'\n', '' ORDER BY line COLLATE "C"), '')
	FROM remit_sync.mapping_ledger, concat(jsonb_build_array(
		source, key, record, content, until, tenant, parent, origin, id, needs, error IS NOT NULL, holds)) line`

// TestWriteMappingGolden adds the golden files of a release, which never change afterwards.
func TestWriteMappingGolden(t *testing.T) {
	release := os.Getenv("REMIT_TEST_WRITE_GOLDEN")
	if release == "" {
		t.Skip("REMIT_TEST_WRITE_GOLDEN names the commit of REMIT_TEST_RELEASE_BINARY")
	}
	dir := "testdata/mapping_of_" + release + "/"
	must(t, os.MkdirAll(dir, 0o755))
	s := newMappingRig(t, newPostgres(t, memoryDir(t), "fsync=off"), startBinary(t, releasedBinary(t)).node)
	s.exec(readGolden(t, goldenApplication+"tables.sql"))
	s.install(safeInLists(readGolden(t, goldenApplication+"mapping.yaml")))
	relay := s.relay(noRepairs)
	s.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
	must(t, os.WriteFile(dir+"ledger.jsonl", []byte(s.value(ledgerQuery)), 0o644))
	s.exec(rejectedRow)
	s.awaitValue("true", `SELECT bool_or(attempts > 1) IS TRUE FROM remit_sync.mapping_dirty`)
	must(t, relay.Stop())
	s.writeGolden(dir, goldenApplication)
}

// writeGolden saves both sides for restoreFrom. No relay may be running.
func (s *mappingRig) writeGolden(dir, application string, moreTables ...string) {
	write := func(name, content string) { must(s.t, os.WriteFile(dir+name, []byte(content), 0o644)) }
	install, err := s.command(s.t.Context(), "sync schema --mapping "+application+"mapping.yaml").Output()
	must(s.t, err)
	write("install.sql", string(install))
	var rows string
	for _, table := range append([]string{"mapping_state", "mapping_terms", "mapping_ledger", "mapping_dirty"}, moreTables...) {
		rows += s.dumpRows("remit_sync." + table)
	}
	write("rows.sql", rows)
	stored, _ := s.stored()
	write("records.txt", strings.Join(stored.lines(), "\n")+"\n")
	s.prints("", "snapshot save "+dir+"remit.snapshot")
}

// dumpRows returns the statements that give a table its current rows. Unlike pg_dump's, they run in every version of PostgreSQL.
func (s *mappingRig) dumpRows(table string) string {
	columns := s.value(`
		SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute
		WHERE attrelid = $1::regclass AND attnum > 0 AND NOT attisdropped AND attgenerated = ''`, table)
	rows := s.value(`SELECT coalesce(string_agg(to_jsonb(t)::text, E',\n' ORDER BY t::text), '') FROM ` + table + ` t`)
	return fmt.Sprintf("DELETE FROM %[1]s;\nINSERT INTO %[1]s (%[2]s)\nSELECT %[2]s\nFROM jsonb_populate_recordset(NULL::%[1]s, $rows$[\n%[3]s\n]$rows$);\n",
		table, columns, rows)
}

func readGolden(t *testing.T, path string) string {
	content, err := os.ReadFile(path)
	must(t, err)
	return string(content)
}

func (s *mappingRig) restoreGolden(release string, format int) (records []string) {
	return s.restoreFrom("testdata/mapping_of_"+release+"/", readGolden(s.t, goldenApplication+"tables.sql")+rejectedRow, format)
}

// restoreFrom restores both sides as a release has left them, and returns remit's records. The rows of the mapping's state name the server,
// its transaction IDs, its catalog and remit's epoch. Those are replaced, or the relay would rightly take this for a copy, and load it.
func (s *mappingRig) restoreFrom(dir, tables string, format int) (records []string) {
	t := s.t
	s.prints("", "snapshot restore --hold=false --yes "+dir+"remit.snapshot")
	s.exec(tables)
	s.exec(readGolden(t, dir+"install.sql"))
	s.exec(readGolden(t, dir+"rows.sql"))
	fingerprint := `mapping_fingerprint()`
	if format > 1 {
		const baseline = "facts, own_files, context, xmins, schemas, classes, attributes, triggers, parents, enums, timeline, identities"
		s.exec(`SET LOCAL search_path = remit_sync; UPDATE mapping_file
			SET (` + baseline + `) = (SELECT ` + baseline + ` FROM jsonb_populate_record(NULL::mapping_file, mapping_baseline()))`)
		fingerprint = `progress -> 'fingerprint' || jsonb_build_object('database', mapping_fingerprint() -> 'database')`
	}
	_, token := s.stored()
	s.exec(`SET LOCAL search_path = remit_sync; UPDATE mapping_state
		SET token = '` + token + `', progress = progress - '{open, followed_until}'::text[] || jsonb_build_object(
			'floor', 1, 'server', (pg_control_system()).system_identifier::text, 'fingerprint', ` + fingerprint + `)`)
	records = strings.Split(strings.TrimSpace(readGolden(t, dir+"records.txt")), "\n")
	must(t, s.compare(records))
	s.recordLoads()
	return records
}

// TestMappingGolden continues from what each release has stored in the database and in remit. Unlike TestReleasedMapping, it needs no
// earlier binary.
func TestMappingGolden(t *testing.T) {
	t.Parallel()
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	for release, format := range map[string]int{"cef604d2": 1, "36f62952": 2} {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			s := newMappingRig(t, pg, startRemit(t).node)
			records := s.restoreGolden(release, format)
			s.grantDocumentedPrivileges()
			limited := s.at("//postgres:", "//"+s.relayUser()+":")
			s.exec(`DELETE FROM members WHERE ws = 1`) // the release's trigger records it
			if format == 1 {
				s.upgradeGolden(limited)
			}
			limited.relay("--repair-interval 1s")
			s.has(slices.DeleteFunc(slices.Clone(records), func(r string) bool { return slices.Contains(annaRecords, r) })...)
			s.awaitStatus(false, `row ["2","3"] of members: grant role auditor`)

			s.exec(`INSERT INTO members VALUES (1, 1, 'editor', true, 'Anna'); DELETE FROM members WHERE role = 'auditor'`)
			s.awaitRepair()
			s.has(records...)
			if ledger := s.value(ledgerQuery); ledger != readGolden(t, "testdata/mapping_of_"+release+"/ledger.jsonl") {
				t.Fatalf("the ledger differs from ledger.jsonl:\n%s", ledger)
			}

			s.exec(`DELETE FROM members WHERE ws = 1; DELETE FROM teams; DELETE FROM roles; DELETE FROM folders; DELETE FROM shares`)
			s.has(benViews)
			s.expectNoLoad()
		})
	}
}

// safeInLists makes the golden mapping fit for a database that has never had it.
func safeInLists(mapping string) string {
	return strings.NewReplacer("close: {", "close: {safe_in_lists: true, ", "stop: {", "stop: {safe_in_lists: true, ").Replace(mapping)
}

// annaRecords are those of her row in members.
var annaRecords = []string{"grant user:1 /ws/1/root editor", "stop user:1 /ws/1", "name user:1 Anna"}

// upgradeGolden takes tables with a pending revocation from format 1 to the current one.
func (s *mappingRig) upgradeGolden(asRelay *syncRig) {
	const advice = "run remit sync init --mapping FILE"
	asRelay.fails(advice, "sync")
	asRelay.fails(advice, "sync status")
	s.keepsInstallation(func() { s.install(readGolden(s.t, goldenApplication+"mapping.yaml")) })
	s.awaitValue("0", aliasObjects)
	s.exec(`VACUUM FULL members`)
	s.isFresh("/ws/1", "revoking")
	s.isFresh("/ws/2", "fresh")
	s.rejects(readGolden(s.t, "testdata/mapping_of_cef604d2/install.sql"), "remit: this SQL is for format 1")
}

func (s *mappingRig) relayUser() string { return "relay_" + s.name }

// grantDocumentedPrivileges creates the two users of the released guide.
func (s *mappingRig) grantDocumentedPrivileges() {
	s.exec(fmt.Sprintf(`
		CREATE USER %[1]s;
		CREATE USER %[2]s;
		GRANT USAGE ON SCHEMA remit_sync TO %[1]s, %[2]s;
		GRANT EXECUTE ON FUNCTION remit_sync.freshness TO %[1]s;
		GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA remit_sync TO %[2]s;
		GRANT SELECT ON ALL TABLES IN SCHEMA public TO %[2]s`, "app_"+s.name, s.relayUser()))
}

// keepsInstallation fails if a migration changes the ledger, the backlog or the privileges on an existing object. No relay may be running.
func (s *mappingRig) keepsInstallation(migrate func()) {
	s.t.Helper()
	const contents = `
		SELECT string_agg(line, E'\n') FROM (
			SELECT concat_ws(' ', 'marker', xid, id, source, key, revokes) FROM remit_sync.mapping_markers
			UNION ALL SELECT concat_ws(' ', 'dirty record', id, narrow, widen) FROM remit_sync.mapping_dirty
			UNION ALL SELECT concat_ws(' ', 'schema', nspacl) FROM pg_namespace WHERE nspname = 'remit_sync'
			UNION ALL SELECT concat_ws(' ', 'table', relname, relacl) FROM pg_class
				WHERE relnamespace = 'remit_sync'::regnamespace AND relacl IS NOT NULL
			UNION ALL SELECT concat_ws(' ', 'function', proname, proacl) FROM pg_proc WHERE pronamespace = 'remit_sync'::regnamespace
		) lines (line)
		WHERE line NOT LIKE '%aliases%' -- which format 3 drops
	`
	ledger := s.value(ledgerQuery)
	before := strings.Split(s.value(contents), "\n")
	migrate()
	after := strings.Split(s.value(contents), "\n")
	for _, line := range before {
		if !slices.Contains(after, line) {
			s.t.Fatalf("the migration has changed or removed this: %s", line)
		}
	}
	if s.value(ledgerQuery) != ledger {
		s.t.Fatal("the migration has changed the ledger")
	}
	asApplication := s.begin(`SET LOCAL ROLE app_` + s.name + `; SELECT * FROM remit_sync.freshness()`)
	must(s.t, asApplication.Rollback())
}

// recordLoads notes each load, and each rescan that holds all tenants. Polling could miss a short one.
func (s *mappingRig) recordLoads() {
	s.exec(`
		CREATE TABLE recorded_loads (progress jsonb);
		CREATE FUNCTION record_load() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
		AS 'BEGIN INSERT INTO public.recorded_loads VALUES (NEW.progress); RETURN NULL; END';
		CREATE TRIGGER record_load AFTER INSERT OR UPDATE ON remit_sync.mapping_state
		FOR EACH ROW WHEN (NEW.progress ?| '{load, held_since}') EXECUTE FUNCTION record_load()`)
}

// expectLoad shows that recordLoads works, and forgets the loads so far.
func (s *mappingRig) expectLoad() {
	s.t.Helper()
	if s.value(`SELECT count(*) FROM recorded_loads`) == "0" {
		s.t.Fatal("the first load was not recorded, so a second one would go unnoticed")
	}
	s.exec(`DELETE FROM recorded_loads`)
}

func (s *mappingRig) expectNoLoad() {
	s.t.Helper()
	if progress := s.value(`SELECT coalesce(min(progress::text), '') FROM recorded_loads`); progress != "" {
		s.t.Errorf("a relay has loaded or rescanned the tables: %s", progress)
	}
}
