package databases

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
)

// TestMappingGeneratedColumns has columns whose values change without a trigger seeing them. No relay in it repairs anything.
func TestMappingGeneratedColumns(t *testing.T) {
	t.Parallel()
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	if pg.majorVersion(t) < 18 {
		t.Skip("virtual columns need PostgreSQL 18: run make test-sync-versions")
	}
	var all sync.WaitGroup // they mostly wait
	defer all.Wait()
	slots := make(chan bool, 4)
	for name, test := range map[string]func(*deployRig){
		"from the start":  (*deployRig).testVirtualFromTheStart,
		"by migration":    (*deployRig).testVirtualByMigration,
		"by rename":       (*deployRig).testVirtualByRename,
		"in a deployment": (*deployRig).testVirtualInDeployment,
		"in a busy table": (*deployRig).testVirtualInBusyTable,
		"in keys":         (*deployRig).testVirtualKeys,
		"in a label":      (*deployRig).testVirtualLabel,
		"in format 2":     (*deployRig).testVirtualInFormat2,
		"new expressions": (*deployRig).testNewExpressions,
	} {
		slots <- true
		all.Go(func() {
			defer func() { <-slots }()
			t.Run(name, func(t *testing.T) { test(newDeployRig(t, pg)) })
		})
	}
}

// Each of these is a table with one row, in a tenant of its own. Its column v is computed from n, which goes from 1 to 2.
var generatedUses = []struct {
	table, column, rules string
	// before and after are its records. They have user:1 lose something in the tenant.
	tenant, before, after string
}{
	{
		"conditions", "boolean GENERATED ALWAYS AS (n = 1)", `[grant: {to: "user:{id}", role: viewer, on: ./a, if: v}]`,
		"1", "grant user:1 /ws/1/a viewer", "",
	},
	{
		"users", "int GENERATED ALWAYS AS (n)", `[grant: {to: "user:{v}", role: viewer, on: ./b}]`,
		"2", "grant user:1 /ws/2/b viewer", "grant user:2 /ws/2/b viewer",
	},
	{
		"tenants", "int GENERATED ALWAYS AS (n * 100)", `{tenant: "/ws/{v}", rules: [grant: {to: "user:{id}", role: viewer, on: ./c}]}`,
		"100", "grant user:1 /ws/100/c viewer", "grant user:1 /ws/200/c viewer",
	},
	{
		"expiries", "date GENERATED ALWAYS AS (make_date(2200 - n, 6, 1))", `[grant: {to: "user:{id}", role: viewer, on: ./d, until: "{v}"}]`,
		"4", "grant user:1 /ws/4/d viewer 2199", "grant user:1 /ws/4/d viewer 2198",
	},
	{
		"lists", "int[] GENERATED ALWAYS AS (ARRAY[n])", `{each: {x: v}, rules: [grant: {to: "user:{x}", role: viewer, on: ./e}]}`,
		"5", "grant user:1 /ws/5/e viewer", "grant user:2 /ws/5/e viewer",
	},
	{
		"lets", "int GENERATED ALWAYS AS (n)", `{let: {x: v + 1}, rules: [grant: {to: "user:{id}", role: viewer, on: "./f/{x}"}]}`,
		"6", "grant user:1 /ws/6/f/2 viewer", "grant user:1 /ws/6/f/3 viewer",
	},
	{
		"probes", "int GENERATED ALWAYS AS (n)", `{with: {u: users.id = v}, rules: [grant: {to: "user:{u.id}", role: viewer, on: ./g}]}`,
		"7", "grant user:1 /ws/7/g viewer", "",
	},
	{
		"lookups", "int GENERATED ALWAYS AS (1)", `{with: {c: conditions.id = id}, rules: [grant: {to: "user:{id}", role: viewer, on: ./h, if: c.v}]}`,
		"8", "grant user:1 /ws/8/h viewer", "",
	},
	{
		"bans", "int GENERATED ALWAYS AS (3 - n)", `[stop: {who: "user:{v}", on: .}]`,
		"9", "stop user:2 /ws/9", "stop user:1 /ws/9",
	},
}

// installGeneratedUses takes STORED or VIRTUAL, and returns the records before the updates.
func (s *deployRig) installGeneratedUses(kind string) (records []string) {
	mapping := "tenant: /ws/{ws}\ntables:\n"
	for _, u := range generatedUses {
		s.exec(fmt.Sprintf(`CREATE TABLE %[1]s (id int PRIMARY KEY, ws int NOT NULL, n int NOT NULL, v %[2]s %[3]s); INSERT INTO %[1]s VALUES (1, %[4]s, 1)`,
			u.table, u.column, kind, u.tenant))
		mapping += "  " + u.table + ": " + u.rules + "\n"
		records = append(records, u.before)
	}
	s.changeByMigration(s.file(mapping))
	return records
}

// updateGeneratedUses stops the relay, so that only the triggers can make a request wait.
func (s *deployRig) updateGeneratedUses(r syncRelay) {
	must(s.t, r.Stop())
	var records []string
	for _, u := range generatedUses {
		if u.table != "lookups" { // which depends on the row of conditions
			s.exec(`UPDATE ` + u.table + ` SET n = 2`)
		}
		s.mustWait(true, "/ws/"+u.tenant, "user:1")
		s.mustWait(false, "/ws/50", "user:50")
		if u.after != "" {
			records = append(records, u.after)
		}
	}
	s.relay(noRepairs)
	s.has(records...)
}

func (s *deployRig) testVirtualFromTheStart() {
	records := s.installGeneratedUses("VIRTUAL")
	r := s.relay(noRepairs)
	s.has(records...)
	s.updateGeneratedUses(r)
}

func (s *deployRig) testVirtualByMigration() {
	records := s.installGeneratedUses("STORED")
	r := s.relay(noRepairs)
	s.has(records...)
	for _, u := range generatedUses {
		s.exec(`ALTER TABLE ` + u.table + ` DROP v, ADD v ` + u.column + ` VIRTUAL`)
	}
	s.has(records...)
	s.awaitStatus(true, "")
	s.updateGeneratedUses(r)
}

const (
	leaversTable = `
		CREATE TABLE members (id int PRIMARY KEY, ws int NOT NULL, left_at date, active boolean NOT NULL DEFAULT true);
		INSERT INTO members VALUES (1, 1), (2, 2);`
	leaversMapping  = `{tenant: "/ws/{ws}", tables: {members: [grant: {to: "user:{id}", role: viewer, on: ./root, if: active}]}}`
	computedActive  = ` boolean GENERATED ALWAYS AS (left_at IS NULL) `
	annaLeaves      = `UPDATE members SET left_at = '2020-01-01' WHERE id = 1`
	triggerArgument = `SELECT tgnargs FROM pg_trigger WHERE tgrelid = 'members'::regclass AND tgname = 'remit_sync'`
)

func (s *deployRig) followLeavers() syncRelay {
	s.exec(leaversTable)
	s.install(leaversMapping)
	r := s.relay(noRepairs)
	s.has(annaViews, benViews)
	return r
}

// The relay's user owns no table, and the row changes before that relay starts.
func (s *deployRig) testVirtualByRename() {
	must(s.t, s.followLeavers().Stop())
	s.grantDocumentedPrivileges()
	s.exec(`ALTER TABLE members ADD computed` + computedActive + `; ALTER TABLE members RENAME active TO former; ALTER TABLE members RENAME computed TO active`)
	s.exec(annaLeaves)
	s.mustWait(true, "/ws/1", "user:1")
	s.at("//postgres:", "//"+s.relayUser()+":").relay(noRepairs)
	s.has(benViews)

	s.exec(`ALTER TABLE members RENAME active TO is_active`)
	s.has(benViews)
	s.exec(`UPDATE members SET left_at = CASE id WHEN 2 THEN date '2020-01-01' END`)
	s.has(annaViews)

	s.exec(`ALTER TABLE members RENAME former TO active`)
	s.awaitValue("0", triggerArgument)
	s.has(annaViews, benViews)
}

func (s *deployRig) testVirtualInDeployment() {
	s.followLeavers()
	s.recordLoads()
	s.exec(`ALTER TABLE members ADD "isn't gone"` + computedActive)
	computed := strings.Replace(leaversMapping, "if: active", `if: "\"isn't gone\""`, 1)
	s.deploy(standardPolicy, computed)
	s.exec(annaLeaves)
	s.has(benViews)
	s.deploy(standardPolicy, leaversMapping)
	s.has(annaViews, benViews)
	s.awaitValue("0", triggerArgument)
	s.expectNoLoad()
}

// An open transaction keeps the relay from changing the trigger.
func (s *deployRig) testVirtualInBusyTable() {
	must(s.t, s.followLeavers().Stop())
	s.exec(`ALTER TABLE members DROP active, ADD active` + computedActive)
	writer := s.begin(annaLeaves)
	s.relay(noRepairs)
	s.awaitStatus(false, "members.active has become a virtual generated column")
	s.mustWait(true, "/ws/1", "user:1")
	s.mustWait(false, "/ws/1", "user:3")
	must(s.t, writer.Commit())
	s.has(benViews)
	s.awaitStatus(true, "")
}

func (s *deployRig) testVirtualKeys() {
	s.exec(`
		CREATE TABLE members (ws int NOT NULL, n int NOT NULL, id int GENERATED ALWAYS AS (n) STORED NOT NULL, copy int GENERATED ALWAYS AS (n));
		CREATE TABLE guests (ws int NOT NULL, id int PRIMARY KEY);
		INSERT INTO members VALUES (1, 1); INSERT INTO guests VALUES (2, 2)`)
	mapping := func(fields string) string {
		const rules = `[grant: {to: "user:{id}", role: viewer, on: ./root}]`
		return `{tenant: "/ws/{ws}", tables: {guests: ` + rules + `, members: {` + fields + `, rules: ` + rules + `}}}`
	}
	s.fails("cannot be in a key: make it a STORED column", "sync init --mapping "+s.file(mapping("key: copy")))
	s.fails("cannot be looked up: make it a STORED column", "sync init --mapping "+s.file(mapping("with: {m: members.copy = n}")))
	s.prints("key: [ws]", "sync validate --mapping "+s.file(`{tenant: "/ws/{ws}", tables: {members: [grant: {to: "user:{copy}", role: viewer, on: .}]}}`))

	s.install(mapping("key: id"))
	s.relay(noRepairs)
	s.has(annaViews, benViews)
	s.exec(`ALTER TABLE members DROP id, ADD id int GENERATED ALWAYS AS (n) NOT NULL`)
	s.awaitValue("1", triggerArgument)
	s.awaitValue("true", `SELECT remit_sync.mapping_is_unchanged()`)
	s.awaitStatus(false, "id is a virtual generated column")
	s.exec(`DELETE FROM members`)
	s.mustWait(true, "/ws/1", "user:1")
	s.mustWait(false, "/ws/2", "user:2")
	s.exec(`ALTER TABLE members DROP id, ADD id int GENERATED ALWAYS AS (n) STORED NOT NULL`)
	s.has(benViews)
}

func (s *deployRig) testVirtualLabel() {
	s.exec(leaversTable + `ALTER TABLE members ADD nick text DEFAULT 'a', ADD name text GENERATED ALWAYS AS (upper(nick)); DELETE FROM members WHERE id = 2`)
	s.install(strings.Replace(leaversMapping, "}]", `}, principal_name: {of: "user:{id}", is: "{name}"}]`, 1))
	r := s.relay(noRepairs)
	s.has(annaViews, "name user:1 A")
	must(s.t, r.Stop())
	s.exec(`UPDATE members SET nick = 'b'`)
	s.mustWait(false, "/ws/1", "user:1")
	s.relay(noRepairs)
	s.gets(annaViews, "name user:1 B")
}

// A relay of the release has seen the migration, so the baseline has the virtual column already.
func (s *deployRig) testVirtualInFormat2() {
	records := s.restoreGolden("36f62952", 2)
	s.exec(`ALTER TABLE shares DROP until, ADD days int, ADD until timestamptz GENERATED ALWAYS AS (to_timestamp(days * 86400.0::float8))`)
	s.exec(`SET LOCAL search_path = remit_sync; UPDATE mapping_file
		SET (facts, xmins, classes, attributes, identities) = (
			SELECT facts, xmins, classes, attributes, identities FROM jsonb_populate_record(NULL::mapping_file, mapping_baseline()))`)
	s.exec(`UPDATE shares SET days = 1`)
	s.relay(noRepairs)
	s.awaitStatus(false, "shares.until has become a virtual generated column")
	s.mustWait(true, "/ws/1", "user:1")
	s.mustWait(false, "/ws/2", "user:2")
	s.deploy(standardPolicy, readGolden(s.t, goldenApplication+"mapping.yaml"), "--yes")
	s.has(slices.DeleteFunc(records, func(r string) bool { return strings.HasPrefix(r, "grant group:") })...)
}

func (s *deployRig) testNewExpressions() {
	s.exec(`
		CREATE TABLE members (id int PRIMARY KEY, ws int NOT NULL, note text,
			stored boolean GENERATED ALWAYS AS (id > 0) STORED, active boolean GENERATED ALWAYS AS (note IS NULL)) PARTITION BY RANGE (id);
		CREATE TABLE low PARTITION OF members FOR VALUES FROM (1) TO (2);
		INSERT INTO members VALUES (1, 1)`)
	s.install(strings.Replace(leaversMapping, "if: active", "if: active and stored", 1))
	r := s.relay(noRepairs)
	s.has(annaViews)
	s.exec(`CREATE TABLE high PARTITION OF members FOR VALUES FROM (2) TO (3); INSERT INTO members VALUES (2, 2)`)
	s.has(annaViews, benViews)
	for _, step := range []struct {
		statement string
		want      []string
	}{
		{`UPDATE high SET note = 'gone'`, []string{annaViews}},
		{`ALTER TABLE members ALTER active SET EXPRESSION AS (note IS NOT NULL)`, []string{benViews}},
		{`ALTER TABLE high ALTER active SET EXPRESSION AS (false)`, []string{benViews}}, // a query of members uses its own
		{`ALTER TABLE members ALTER stored SET EXPRESSION AS (id > 2)`, nil},
		{`ALTER TABLE high ALTER stored SET EXPRESSION AS (true)`, []string{benViews}},
		{`ALTER TABLE members ALTER stored DROP EXPRESSION; UPDATE members SET stored = false`, nil},
	} {
		must(s.t, r.Stop())
		s.exec(step.statement)
		if count := s.value(`SELECT count(*) FROM members WHERE active AND stored`); count != fmt.Sprint(len(step.want)) {
			s.t.Fatalf("%s: the table has %s members", step.statement, count)
		}
		r = s.relay(noRepairs)
		s.awaitLog(r, "the relay is running")
		s.has(step.want...)
	}
}
