package databases

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	sdk "github.com/remit-io/remit/clients/remit"
)

func TestMappingIdentity(t *testing.T) {
	t.Parallel()
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	for name, test := range map[string]func(*mappingRig){
		"vectors": (*mappingRig).testIdentityVectors, "remedies": (*mappingRig).testIdentityRemedies, "types": (*mappingRig).testIdentityTypes,
	} {
		t.Run(name, func(t *testing.T) { test(newMappingRig(t, pg, startRemit(t).node)) })
	}
}

// An identityVector is an entry of the file that the other SDKs test too. clients/DESIGN.md describes its fields.
type identityVector struct{ Column, Stored, Let, Kind, Value, Path, Mapped, Warning string }

func (v identityVector) verifyGoSDK(t *testing.T) {
	rowType := sdk.NewResourceType(sdk.TypeDeclaration[string, fmt.Stringer]{
		Name:    "v",
		Table:   sdk.Table{Resource: "/v/{id:" + v.Kind + "}"},
		Columns: func(id string) map[string]any { return map[string]any{"id": id} },
	})
	if path, err := rowType.Path(v.Value); path != v.Path || (err != nil) != (v.Path == "") {
		t.Errorf("%+v: the type has the path %q, %v", v, path, err)
	}
	if path := sdk.Resource("v", v.Value); v.Path != "" && v.Kind != "text" && path != v.Path {
		t.Errorf("%+v: Resource returns %q", v, path)
	}
}

// warningsAbout returns the warnings in a command's output that name a table.
func warningsAbout(output, table string) string {
	return strings.Join(regexp.MustCompile(`(?m)^warning: .*\b`+table+`\b.*`).FindAllString(output, -1), "\n")
}

// testIdentityVectors gives each vector a table. Its value is the tenant, whose path the triggers write in SQL and the relay in Go.
func (s *mappingRig) testIdentityVectors() {
	text, err := os.ReadFile("../../../clients/testdata/identities.json")
	must(s.t, err)
	var vectors []identityVector
	must(s.t, json.Unmarshal(text, &vectors))
	s.exec(`CREATE EXTENSION citext`)
	tables := []string{"tables:"}
	for i, v := range vectors {
		v.verifyGoSDK(s.t)
		s.exec(fmt.Sprintf(`CREATE TABLE t%d (n int PRIMARY KEY, v %s)`, i, v.Column))
		placeholder, let := v.inMapping()
		tables = append(tables, fmt.Sprintf(`  t%d: {tenant: "/v/%s", %s rules: [grant: {to: anna, role: viewer, on: ./t%[1]d}]}`, i, placeholder, let))
	}
	s.install(strings.Join(tables, "\n"))
	granted := facts{}
	for i, v := range vectors {
		table := fmt.Sprint("t", i)
		s.exec(`INSERT INTO `+table+` VALUES (1, $1::text::`+v.Column+`)`, v.Stored)
		path := cmp.Or(v.Mapped, v.Path)
		if path == "" {
			continue
		}
		granted[fact{kind: "grant", who: "anna", name: "viewer", on: path + "/" + table}] = 0
		if tenant := s.value(`SELECT tenant FROM remit_sync.mapping_markers WHERE source = $1`, table); v.Let == "" && tenant != path {
			s.t.Errorf("%+v: the trigger has written the tenant %q", v, tenant)
		}
	}
	s.relay()
	s.gets(granted.lines()...)
	if stored, _ := s.stored(); !maps.Equal(stored, granted) { // lines does not keep spaces
		s.t.Errorf("remit has %#v, want %#v", stored, granted)
	}
	s.warnsOfDifferences(vectors)
}

func (v identityVector) inMapping() (placeholder, let string) {
	if v.Let == "" {
		return "{v}", ""
	}
	return "{x}", `let: {x: "` + v.Let + `"},`
}

// warnsOfDifferences expects a warning for exactly the vectors in which the mapping and the SDKs differ.
func (s *mappingRig) warnsOfDifferences(vectors []identityVector) {
	tables := []string{"tables:"}
	types := []string{identityPolicy + "enforce_types: false\ntypes:"}
	for i, v := range vectors {
		placeholder, let := v.inMapping()
		tables = append(tables, fmt.Sprintf(`  t%d: {%s rules: [grant: {to: anna, role: viewer, on: "/t%[1]d/%[3]s"}]}`, i, let, placeholder))
		types = append(types, fmt.Sprintf(`  t%d: "/t%[1]d/{id:%s}"`, i, v.Kind))
	}
	output := s.prints("is valid", "sync validate --mapping "+s.file(strings.Join(tables, "\n"))+" --policy "+s.file(strings.Join(types, "\n")))
	for i, v := range vectors {
		if got := warningsAbout(output, fmt.Sprint("t", i)); (got == "") != (v.Mapped == "") || !strings.Contains(got, v.Warning) {
			s.t.Errorf("%+v: got the warnings %q", v, got)
		}
	}
}

const (
	identityPolicy = "permissions: {read: , write: }\nroles: {viewer: [read], editor: [read, write]}\n"
	withoutNode    = "REMIT_KEY="
)

// reports returns the output of validate, init and status.
func (s *mappingRig) reports(mapping string, env ...string) []string {
	s.t.Helper()
	file := s.file(mapping)
	return []string{
		s.prints("is valid", "sync validate --mapping "+file, env...),
		s.prints("is ready", "sync init --mapping "+file, env...),
		s.prints("mapping: ", "sync status", env...),
	}
}

// allWarn expects a warning about a table in each output, or none if want is empty.
func (s *mappingRig) allWarn(outputs []string, table, want string) {
	s.t.Helper()
	for _, output := range outputs {
		if got := warningsAbout(output, table); (got == "") != (want == "") || !strings.Contains(got, want) {
			s.t.Fatalf("%s: want the warning %q, got:\n%s", table, want, output)
		}
	}
}

// testIdentityRemedies has a member and a ban that differ in their spelling. It does what the errors say, after which they must be equal.
func (s *mappingRig) testIdentityRemedies() {
	const id = "0b9e7d3c-1a2b-4c5d-8e9f-a0b1c2d3e4f5"
	const inUser, inPath = `"%s:{v}", on: /a`, `anna, on: "/%s/{v}"`
	cases := []struct{ name, target, memberType, member, banType, ban, warning string }{
		{"caseless", inUser, "citext", "anna", "citext", "Anna", "is citext"},
		{"nested", inUser, "text", "anna", "work_email", "Anna", "is citext"},
		{"collated", inUser, "text COLLATE ci", "anna", "text COLLATE ci", "Anna", "nondeterministic"},
		{"padded", inUser, "char(6)", "anna", "code", "anna", "character(8)"},
		{"scaled", inUser, "int", "7", "numeric", "7.00", "is numeric"},
		{"zeros", inUser, "int", "7", "text", "007", "leading zeros"},
		{"uuid", inUser, "uuid", id, "text", "{" + id + "}", "a UUID"},
		{"uppercase", inUser, "text", id, "text", strings.ToUpper(id), "UUIDs in lowercase"},
		{"caseless_path", inPath, "citext", "acme", "citext", "ACME", "is citext"},
		{"padded_path", inPath, "text", "acme", "char(8)", "acme", "character(8)"},
		{"scaled_path", inPath, "text", "7.5", "numeric", "7.50", "is numeric"},
		{"uuid_path", inPath, "uuid", id, "text", strings.ToUpper(id), "a UUID"},
	}
	if s.value(`SELECT count(*) FROM pg_collation WHERE collprovider = 'i'`) == "0" {
		s.t.Skip("this build of PostgreSQL has no ICU")
	}
	s.exec(`CREATE EXTENSION citext; CREATE DOMAIN email AS citext; CREATE DOMAIN work_email AS email; CREATE DOMAIN code AS char(8);
		CREATE COLLATION ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false)`)
	tables := map[string]string{}
	add := func(table, columnType, value, rule string) {
		s.exec(fmt.Sprintf(`CREATE TABLE %s (n int PRIMARY KEY, v %s); INSERT INTO %[1]s VALUES (1, '%[3]s')`, table, columnType, value))
		tables[table] = "rules: [" + rule + "]"
	}
	var want []string
	for _, c := range cases {
		target := fmt.Sprintf(c.target, c.name)
		add(c.name+"_members", c.memberType, c.member, "grant: {role: viewer, to: "+target+"}")
		add(c.name+"_bans", c.banType, c.ban, "stop: {who: "+target+"}")
		record := strings.NewReplacer(`"`, "", ", on:", "", "{v}", c.member).Replace(target)
		want = append(want, "grant "+record+" viewer", "stop "+record)
	}
	// Under citext, this constraint allows any case.
	s.exec(`ALTER TABLE caseless_bans ADD CHECK (v = lower(v::text)::citext)`)
	var rejection string
	for _, command := range []string{"init", "schema", "validate"} {
		rejection = s.run(false, "cannot use", "sync "+command+" --mapping "+s.file(mappingOf(tables)), withoutNode)
		for _, c := range cases {
			if !regexp.MustCompile(`(?m)^  line \d+: (\{v\} of )?` + c.name + `_bans\b.*` + regexp.QuoteMeta(c.warning)).MatchString(rejection) {
				s.t.Fatalf("%s does not reject %s with %q:\n%s", command, c.name, c.warning, rejection)
			}
		}
	}
	s.followRemedies(rejection, tables)
	// This ban is folded now, but its members are plain text. That needs no row, so the constraint is the next remedy.
	rejection = s.run(false, "nested_members is not known to be", "sync validate --mapping "+s.file(mappingOf(tables)), withoutNode)
	s.exec(regexp.MustCompile(`ALTER TABLE .*`).FindString(rejection))
	outputs := s.reports(mappingOf(tables), withoutNode)
	for table := range tables {
		s.allWarn(outputs, table, "")
	}
	s.relay()
	s.gets(want...)
}

func mappingOf(tables map[string]string) string {
	lines := []string{"tables:"}
	for _, name := range slices.Sorted(maps.Keys(tables)) {
		lines = append(lines, "  "+name+": {"+tables[name]+"}")
	}
	return strings.Join(lines, "\n")
}

func (s *mappingRig) followRemedies(output string, tables map[string]string) {
	const subject = `(?m)^(?:warning:| ) line \d+: (?:\{v\} of )?(\w+)`
	for _, m := range regexp.MustCompile(subject+`[^;\n]* add (let: \{.*\}) and write (\{\w+\})`).FindAllStringSubmatch(output, -1) {
		table, let, placeholder := m[1], m[2], m[3]
		tables[table] = let + ", " + strings.ReplaceAll(tables[table], "{v}", placeholder)
	}
	for _, m := range regexp.MustCompile(subject+`.* run (ALTER TABLE [^;\n]*)`).FindAllStringSubmatch(output, -1) {
		table, statement := m[1], m[2]
		if !strings.Contains(statement, "USING") { // which converts the values itself
			s.exec(`UPDATE ` + table + ` SET v = lower(v::text)`)
		}
		s.exec(statement)
	}
}

// testIdentityTypes covers where the commands get the resource types from.
func (s *mappingRig) testIdentityTypes() {
	const mapping = `tables: {pages: [grant: {to: anna, role: viewer, on: "/page/{slug}"}]}`
	const unescaped = "page.slug is not escaped"
	declare := func(segment string) {
		s.prints("", "apply --yes -f "+s.file(identityPolicy+"enforce_types: false\n"+`types: {page: "/page/`+segment+`"}`))
	}
	awaitStatus := func(want bool) {
		s.eventually(func() error {
			if output := s.prints("", "sync status", withoutNode); strings.Contains(output, unescaped) != want {
				return fmt.Errorf("want the warning to be %t, got: %s", want, output)
			}
			return nil
		})
	}
	s.exec(`CREATE TABLE pages (slug text PRIMARY KEY); INSERT INTO pages VALUES ('plans')`)
	declare("{slug}")
	s.allWarn(s.reports(mapping), "pages", unescaped)
	s.allWarn(s.reports(mapping, withoutNode), "pages", "")
	s.exec(`INSERT INTO pages VALUES ('10% cuts')`)
	s.allWarn(s.reports(mapping, withoutNode), "pages", `unknown (a row yields "10% cuts")`)

	migration := s.begin(`LOCK TABLE pages`)
	s.prints("could not verify", "sync status", withoutNode)
	must(s.t, migration.Rollback())

	s.relay()
	s.has("grant anna /page/plans viewer", "grant anna /page/10%25 cuts viewer")
	awaitStatus(true)
	s.prints(unescaped, "sync status --check -o json", withoutNode)
	s.allWarn(s.reports(mapping, withoutNode), "pages", unescaped)
	declare("{slug:escaped}")
	s.allWarn(s.reports(mapping), "pages", "")
	awaitStatus(false)
	s.allWarn(s.reports(mapping, withoutNode), "pages", "")

	s.exec(`CREATE TABLE codes AS SELECT n, (CASE n WHEN 100001 THEN 'a' ELSE 'ab' END)::char(2) AS code FROM generate_series(1, 100001) n;
		ALTER TABLE codes ADD PRIMARY KEY (n)`)
	s.prints(`a row yields "a "`, "sync validate --mapping "+s.file(`tables: {codes: [group: {name: "group:{code}"}]}`))

	// What the relay has recorded says nothing about another mapping.
	s.prints("are unknown", "sync validate --mapping "+s.file(strings.Replace(mapping, "/page/", "/doc/", 1)), withoutNode)
	s.node.Kill()
	s.allWarn(s.reports(mapping), "pages", "")
}
