package databases

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// goldenMapping has an application, and the SQL and the ledger that the release wrote for it in format 1. Its files never change.
const goldenMapping = "testdata/mapping_of_cef604d2/"

// ledgerQuery returns the columns of format 1, except for the wording of errors.
const ledgerQuery = `
	SELECT coalesce(string_agg(line || E'\n', '' ORDER BY line COLLATE "C"), '')
	FROM remit_sync.mapping_ledger, concat(jsonb_build_array(
		source, key, record, content, until, tenant, parent, origin, id, needs, error IS NOT NULL, holds)) line`

// TestMappingGolden runs the relay on the released schema, and upgrades that. Unlike TestReleasedMapping, it needs no earlier binary.
func TestMappingGolden(t *testing.T) {
	t.Parallel()
	read := func(name string) string {
		content, err := os.ReadFile(goldenMapping + name)
		must(t, err)
		return string(content)
	}
	s := newMappingRig(t, newPostgres(t, memoryDir(t), "fsync=off"), startRemit(t).node)
	s.exec(read("tables.sql"))
	s.exec(read("install.sql"))
	s.grantDocumentedPrivileges()
	s.recordLoads()
	limited := s.at("//postgres:", "//"+s.relayUser()+":")
	relay := limited.relay()
	s.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
	s.awaitStatus(true, "an earlier release has installed the mapping")
	must(t, relay.Stop())
	s.expectLoad()
	if ledger := s.value(ledgerQuery); ledger != read("ledger.jsonl") {
		t.Fatalf("the ledger differs from %sledger.jsonl:\n%s", goldenMapping, ledger)
	}

	s.exec(`DELETE FROM members WHERE ws = 1; DELETE FROM teams; DELETE FROM roles; DELETE FROM folders; DELETE FROM shares`)
	s.keepsInstallation(func() { s.install(read("mapping.yaml")) })
	s.exec(`VACUUM FULL members`)
	s.isFresh("/ws/1", "revoking")
	s.isFresh("/ws/2", "fresh")
	s.rejects(read("install.sql"), "remit: this SQL is for format 1")
	limited.relay()
	s.has("grant user:2 /ws/2/root viewer")
	s.expectNoLoad()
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
		) lines (line)`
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
