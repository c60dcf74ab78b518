package databases

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

func TestMappingUnsafeRules(t *testing.T) {
	t.Parallel()
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	for name, test := range map[string]func(*deployRig){
		"new": (*deployRig).testNewUnsafeRules, "deployed": (*deployRig).testDeployedUnsafeRules,
		"statement": (*deployRig).testListStatement, "released": (*deployRig).testReleasedUnsafeRules,
		"unwatchable columns": (*deployRig).testUnwatchableColumns, "arrays": (*deployRig).testCaselessArrays,
		"removed": (*deployRig).testRemovedUnsafeRules,
	} {
		t.Run(name, func(t *testing.T) { test(newDeployRig(t, pg)) })
	}
}

const (
	banTables = `CREATE EXTENSION citext; CREATE TABLE members (email text PRIMARY KEY); CREATE TABLE bans (email text PRIMARY KEY);
		CREATE TABLE pages (id int PRIMARY KEY, private boolean NOT NULL); INSERT INTO members VALUES ('anna')`
	bansAsCitext = `ALTER TABLE bans ALTER email TYPE citext`
	plainBans    = "tables:\n" + `  members: [grant: {to: "user:{email}", role: viewer, on: /a}]` + "\n" + `  bans: [stop: {who: "user:{email}"}]` + "\n"
	foldedBans   = "tables:\n" + `  members: {let: {name: "lower(email::text)"}, rules: [grant: {to: "user:{name}", role: viewer, on: /a}]}` + "\n" +
		`  bans: {let: {name: "lower(email::text)"}, rules: [stop: {who: "user:{name}"}]}` + "\n"
	privatePages = `  pages: [close: {on: "/a/{id}", if: private}]` + "\n"
	wasDeployed  = "accepted only because it has been deployed"
)

// rejectsEverywhere tries each command that installs or previews a mapping.
func (s *deployRig) rejectsEverywhere(want, mapping string) {
	s.t.Helper()
	for _, command := range []string{"validate", "schema", "init", "diff"} {
		s.fails(want, "sync "+command+" --mapping "+s.file(mapping))
	}
	for _, flag := range []string{"--dry-run", "--yes"} {
		s.fails(want, "deploy "+flag+" --dir "+s.directory(standardPolicy, mapping))
	}
}

// inFixture answers the queries of remit sync fixture as an SDK does, and expects a text in the first other reply.
func (s *deployRig) inFixture(want, mapping string) {
	s.t.Helper()
	empty := newDeployRig(s.t, s.pg)
	cmd := empty.command(s.t.Context(), "sync fixture --project "+empty.node.Project+" --mapping "+s.file(mapping))
	input, err := cmd.StdinPipe()
	must(s.t, err)
	output, err := cmd.StdoutPipe()
	must(s.t, err)
	must(s.t, cmd.Start())
	replies := json.NewDecoder(output)
	for {
		var reply map[string]string
		must(s.t, replies.Decode(&reply))
		if reply["sql"] == "" {
			if !strings.Contains(fmt.Sprintf("%q", reply), want) {
				s.t.Errorf("the fixture replies %q, want %s", reply, want)
			}
			break
		}
		_, err := fmt.Fprintln(input, s.value(reply["sql"]))
		must(s.t, err)
	}
	must(s.t, input.Close())
	must(s.t, cmd.Wait())
}

// copyOfSchema returns a new node and a new database without any row.
func (s *deployRig) copyOfSchema() *deployRig {
	s.t.Helper()
	fresh := newDeployRig(s.t, s.pg)
	dump := filepath.Join(memoryDir(s.t), "dump.sql")
	s.postgresTool("pg_dump", "--no-sync", "--schema-only", "-f", dump, s.url)
	s.postgresTool("psql", "-Xq1", "-v", "ON_ERROR_STOP=1", "-f", dump, fresh.url)
	return fresh
}

func (s *deployRig) testNewUnsafeRules() {
	s.exec(banTables + ";" + bansAsCitext)
	s.rejectsEverywhere("bans.email is citext", plainBans)
	s.rejectsEverywhere("the close rule of pages comes too late", foldedBans+privatePages)
	s.awaitValue("true", `SELECT to_regnamespace('remit_sync') IS NULL`)
	s.inFixture("bans.email is citext", plainBans)

	stated := safeInLists(foldedBans + privatePages)
	s.deploy(standardPolicy, strings.Replace(stated, "stop: {safe_in_lists: true, ", "stop: {", 1))
	s.prints("in which no rule has changed", "deploy --dir "+s.directory(standardPolicy, stated))
	s.prints("", "deploy --check --dir "+s.directory(standardPolicy, stated))
	s.rejectsEverywhere("the close rule of pages comes too late", foldedBans+privatePages)
}

// testDeployedUnsafeRules has a rule that a migration makes unsafe.
func (s *deployRig) testDeployedUnsafeRules() {
	s.exec(banTables)
	withoutBans, _, _ := strings.Cut(plainBans, "  bans")
	s.deploy(standardPolicy, withoutBans)
	restoreFirst := s.dump()
	s.deploy(standardPolicy, plainBans, "--yes")
	s.exec(bansAsCitext)
	s.deploy(standardPolicy, plainBans, "--yes")
	relay := s.relay()
	s.prints("unsafe: bans.email is citext", "sync status --wait 2m")
	s.fails("unsafe: bans.email is citext", "sync status --check")
	s.fails("unsafe: bans.email is citext", "sync status --wait 2m --check")
	s.eventually(func() error { return findLine(s.prints("", "sync list -o json"), "unsafe", "bans.email is citext") })
	relay.Kill()

	s.prints(wasDeployed, "sync validate --mapping "+s.file(plainBans+`  pages: [grant: {to: ben, role: viewer, on: "/a/{id}"}]`))
	s.fails("bans.email is citext", "sync validate --mapping "+s.file(strings.Replace(plainBans, `{email}"}]`, `{email}", on: /a}]`, 1)))
	foldedMembers, _, _ := strings.Cut(foldedBans, "  bans")
	s.fails("misses the normalized names", "deploy --yes --dir "+s.directory(standardPolicy, foldedMembers+`  bans: [stop: {who: "user:{email}"}]`))

	s.inFixture(`"token"`, plainBans+`  pages: [grant: {to: ben, role: viewer, on: "/a/{id}"}]`)

	s.deploy(standardPolicy, foldedBans, "--yes")
	s.prints(wasDeployed, "sync schema --mapping "+s.file(plainBans), withoutNode)
	s.fails("bans.email is citext", "sync validate --mapping "+s.file(plainBans+`  pages: [grant: {to: ben, role: viewer, on: "/a/{id}"}]`))
	s.copyOfSchema().prints(wasDeployed, "sync init --mapping "+s.file(plainBans), withoutNode)
	s.deploy(standardPolicy, plainBans, "--yes")
	s.deploy(standardPolicy, foldedBans, "--yes")

	// Only the project knows what was deployed after the backup.
	restoreFirst()
	s.exec(`CREATE EXTENSION IF NOT EXISTS citext;` + bansAsCitext)
	s.fails("bans.email is citext", "sync validate --mapping "+s.file(plainBans), withoutNode)
	s.prints(wasDeployed, "sync validate --mapping "+s.file(plainBans))
}

// testRemovedUnsafeRules reinstalls a removed mapping and its predecessor, which only the project still knows.
func (s *deployRig) testRemovedUnsafeRules() {
	const withPages = plainBans + `  pages: [grant: {to: ben, role: viewer, on: "/a/{id}"}]`
	s.exec(banTables)
	s.deploy(standardPolicy, plainBans)
	s.exec(bansAsCitext)
	s.deploy(standardPolicy, plainBans, "--yes")
	s.deploy(standardPolicy, withPages, "--yes")
	relay := s.relay()
	s.prints("", "sync remove --keep --yes")
	relay.Kill()
	s.fails("bans.email is citext", "sync validate --mapping "+s.file(withPages), withoutNode)
	s.prints(wasDeployed, "sync validate --mapping "+s.file(plainBans))
	s.deploy(standardPolicy, withPages, "--yes")

	forCarl := strings.Replace(withPages, "ben", "carl", 1)
	s.deploy(standardPolicy, forCarl, "--yes")
	s.exec(`DROP SCHEMA remit_sync CASCADE`)
	s.prints("", "sync remove --keep --yes --name=")
	s.prints(wasDeployed, "sync init --mapping "+s.file(forCarl))
}

// testListStatement adds the statement to the rules that a release has installed, and takes that back.
func (s *deployRig) testListStatement() {
	released := readGolden(s.t, goldenApplication+"mapping.yaml")
	s.restoreGolden("36f62952", 2)
	s.relay()
	digest := s.value(`SELECT digest FROM remit_sync.mapping_file`)
	s.prints("unsafe: the close rule of folders", "sync status")
	s.install(safeInLists(released))
	if status := s.prints("", "sync status"); strings.Contains(status, "unsafe") {
		s.t.Error(status)
	}
	s.prints(wasDeployed, "sync init --mapping "+s.file(released), withoutNode)
	s.awaitValue(digest, `SELECT digest FROM remit_sync.mapping_file`)
	s.expectNoLoad()
}

// testReleasedUnsafeRules copies the schema of each release, which has no history.
func (s *deployRig) testReleasedUnsafeRules() {
	released := readGolden(s.t, goldenApplication+"mapping.yaml")
	for _, release := range []string{"cef604d2", "36f62952"} {
		source := newDeployRig(s.t, s.pg)
		source.exec(readGolden(s.t, goldenApplication+"tables.sql"))
		source.exec(readGolden(s.t, "testdata/mapping_of_"+release+"/install.sql"))
		fresh := source.copyOfSchema()
		fresh.fails("too late for lists", "sync init --mapping "+s.file(strings.Replace(released, "if: private", "if: locked", 1)))
		fresh.prints(wasDeployed, "sync init --mapping "+s.file(released))
	}
}

func (s *deployRig) testUnwatchableColumns() {
	s.exec(`CREATE TYPE level AS ENUM ('low'); CREATE TYPE levels AS RANGE (subtype = level); CREATE TYPE pair AS (a int, b int);
		CREATE DOMAIN login AS regrole;
		CREATE TABLE t (id int PRIMARY KEY, login login, logins regrole[], pair pair, pairs pair[], levels levels, level level, ids int4range)`)
	validate := func(table string) string { return "sync validate --mapping " + s.file("tables: {t: {"+table+"}}") }
	const grant = `grant: {to: "user:{x}", role: viewer, on: /a}`
	for _, column := range []string{"login", "logins", "pair", "pairs", "levels"} {
		s.fails("reads t."+column+" (", validate(`let: {x: "md5(`+column+`::text)"}, rules: [`+grant+`]`))
	}
	s.fails("reads t.login (", validate(`with: {o: "t.id = length(login::text)"}, let: {x: o.id}, rules: [`+grant+`]`))
	s.prints("", validate(`let: {x: "concat(level, ids)"}, rules: [`+grant+`, display_name: {of: "/a/{id}", is: "{login}"}]`))
}

func (s *deployRig) testCaselessArrays() {
	s.exec(`CREATE EXTENSION citext; CREATE DOMAIN email AS citext; CREATE DOMAIN work_email AS email; CREATE DOMAIN emails AS work_email[];
		CREATE DOMAIN login AS text; CREATE TABLE t (id int PRIMARY KEY, a email[], b work_email[], c emails, logins login[])`)
	validate := func(column string) string {
		return "sync validate --mapping " + s.file(`tables: {t: [stop: {who: "user:{`+column+`}"}]}`)
	}
	for _, column := range []string{"a", "b", "c"} {
		s.fails("t."+column+" is citext", validate(column))
	}
	s.prints("is valid", validate("logins"))
	if s.value(`SELECT count(*) FROM pg_collation WHERE collprovider = 'i'`) == "0" {
		s.t.Skip("this build of PostgreSQL has no ICU")
	}
	s.exec(`CREATE COLLATION ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
		CREATE DOMAIN nickname AS text COLLATE ci; ALTER TABLE t ADD d text[] COLLATE ci, ADD e nickname[]`)
	for _, column := range []string{"d", "e"} {
		s.fails("t."+column+" has a nondeterministic collation", validate(column))
	}
}
