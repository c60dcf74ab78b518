package zanzibar

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/charmap"

	"github.com/remit-io/remit/fsm"
)

const docModel = `model
  schema 1.1
type user
type team
  relations
    define member: [user]
type doc
  relations
    define viewer: [user, user with until, team#member]
condition until(current_time: timestamp, end: timestamp) {
  current_time < end
}
`

// outcome says what a store comes to, without its permissions and roles, or what is wrong with it.
func outcome(main File, model *File) string {
	store, err := Read(main, model)
	var rights *Rights
	if err == nil {
		rights, err = store.Translate(now)
	}
	if err != nil {
		return "error: " + err.Error()
	}
	rights.Permissions, rights.Roles = nil, nil
	return strings.TrimSpace(write(rights) + strings.Join(rights.Notes, "\n"))
}

func withDocModel(text string) string { return outcome(File{"store", text}, &File{"model", docModel}) }

// matches compares line by line. A wanted line that ends with … is a prefix.
func matches(got, want string) bool {
	lines, wanted := strings.Split(got, "\n"), strings.Split(want, "\n")
	for i, line := range wanted {
		if start, isPrefix := strings.CutSuffix(line, "…"); len(lines) != len(wanted) || lines[i] != line && (!isPrefix || !strings.HasPrefix(lines[i], start)) {
			return false
		}
	}
	return true
}

const (
	csvHeader = "user_type,user_id,relation,object_type,object_id\n"
	annaJSON  = `{"user": "user:anna", "relation": "viewer", "object": "doc:1"}`
	annaCSV   = "user,anna,viewer,doc,1\n"
	anna      = "user:anna doc.viewer /doc/1"
	benFields = `"user": "user:ben", "relation": "viewer", "object": "doc:2"`
	until2099 = `{"name": "until", "context": {"end": "2099-01-01T00:00:00Z"}}`
	ben       = "user:ben doc.viewer /doc/2 until 2099-01-01"
)

func TestIDs(t *testing.T) {
	t.Parallel()
	for _, id := range []string{"anna@example.com", "auth0|123", "a.b=c+d_e-f", "@@", "zoë", "山田", "a'b", "{a}", "a&b;c", `a\b`} {
		want := fmt.Sprintf("group:team:%[1]s: user:%[1]s\ngroup:team:%[1]s doc.viewer /doc/%[1]s\ngroup:team:%[1]s team.member /team/%[1]s", id)
		quoted := strings.ReplaceAll(id, `\`, `\\`)
		inJSON := fmt.Sprintf(`[{"user": "user:%[1]s", "relation": "member", "object": "team:%[1]s"},
			{"user": "team:%[1]s#member", "relation": "viewer", "object": "doc:%[1]s"}]`, quoted)
		for _, text := range []string{
			inJSON, "tuples: " + inJSON,
			csvHeader + fmt.Sprintf("user,%[1]s,member,team,%[1]s\nteam,%[1]s#member,viewer,doc,%[1]s\n", id),
			fmt.Sprintf("team:%[1]s#member@user:%[1]s\ndoc:%[1]s#viewer@team:%[1]s#member\n", id),
			fmt.Sprintf("team:%[1]s member user:%[1]s\ndoc:%[1]s viewer team:%[1]s#member\n", id),
		} {
			if got := withDocModel(text); got != want || !IsStore([]byte(text)) {
				t.Errorf("%s\nis a store: %t, and comes to\n%s", text, IsStore([]byte(text)), got)
			}
		}
	}
}

// An id that is too long for a group's name, or has invisible characters, still gives a valid name of its own.
func TestGroupNamesAreValid(t *testing.T) {
	t.Parallel()
	names := map[string]bool{}
	for _, id := range []string{strings.Repeat("é", 500) + "a", strings.Repeat("é", 500) + "b", "a\u200bb", "a\u202eb", "ab"} {
		name := groupName(subject{object{"team", id}, "member"})
		if err := fsm.ValidateGroup(name, fsm.MaxLevel); err != nil || names[name] {
			t.Errorf("%q: %v", name, err)
		}
		names[name] = true
	}
}

func TestTupleFiles(t *testing.T) {
	t.Parallel()
	const (
		benJSON = "{" + benFields + `, "condition": ` + until2099 + "}"
		both    = anna + "\n" + ben
		page    = "tuples:\n    - key:\n        user: user:anna\n        relation: viewer\n        object: doc:1\n        condition: null\n" +
			"      timestamp: 2026-01-01T00:00:00.123456Z\n    - key:\n        user: user:ben\n        relation: viewer\n        object: doc:2\n" +
			"        condition:\n            name: until\n            context:\n                end: \"2099-01-01T00:00:00Z\"\n"
		guest      = "- &guest {user: 'user:ben', relation: viewer, object: 'doc:2', condition: " + until2099 + "}\n"
		conditions = "user_type,user_id,relation,object_type,object_id,condition_name,condition_context\n"
		benIs      = "store:2: doc:2#viewer@user:ben: "
	)
	second := func(fields string) string { return annaJSON + "\n{" + benFields + ", " + fields + "}" }
	for name, test := range map[string]struct{ text, want string }{
		"read as YAML":               {page + "continuation_token: \"\"\n", both},
		"read as YAML, by older fga": {page + "continuationtoken: \"\"\n", both},
		"read as YAML, incomplete":   {page + "continuation_token: abc\n", "error: store:16: this is only the first page of tuples…"},
		"read as CSV": {
			"user_type,user_id,user_relation,relation,object_type,object_id,condition_name,condition_context\nuser,anna,,viewer,doc,1,,\n" +
				`user,ben,,viewer,doc,2,until,"{""end"":""2099-01-01T00:00:00Z""}"` + "\n\n", both,
		},
		"no tuples":             {"[]\n", ""},
		"an empty page":         {`{"continuation_token": "", "tuples": []}`, ""},
		"pages":                 {`{"tuples": [` + annaJSON + `], "continuation_token": "a"} {"tuples": [` + benJSON + `], "continuation_token": ""}`, both},
		"pages without the end": {`{"tuples": [], "continuation_token": ""} {"tuples": [], "continuationToken": "a"}`, "error: store:1: this is only the first page…"},
		"two lists":             {"[" + annaJSON + "]\n[" + benJSON + "]", both},
		"text after a list":     {"[" + annaJSON + "]\n]", "error: store:2: expected JSON tuples…"},
		"flow style":            {"[{user: 'user:anna', relation: viewer, object: 'doc:1'}]", anna},
		"the condition first":   {"-\n  condition: " + until2099 + "\n  user: user:ben\n  relation: viewer\n  object: doc:2\n", ben},
		"UTF-16":                {"\xff\xfe" + strings.Join(strings.Split(annaJSON, ""), "\x00") + "\x00", anna},
		"CSV (Macintosh)":       {strings.ReplaceAll(csvHeader+annaCSV, "\n", "\r"), anna},
		"a comment on a Mac":    {"// all\rdoc:1#viewer@user:anna\r", anna},
		"concatenated files":    {"\ufeff[]\r\n\ufeff[" + annaJSON + "]\r\n", anna},
		"empty rows":            {csvHeader + ",,,,\n \t\n" + annaCSV + ",,\n", anna},
		"spaces and capitals":   {strings.ToUpper(csvHeader) + "user , anna\u00a0,viewer ,doc,1 \n", anna},
		"semicolons": {
			strings.ReplaceAll(csvHeader+annaCSV, ",", ";"),
			"error: store:1: the column user_type is missing: the first line must name the columns, separated by commas",
		},
		"Latin-1": {csvHeader + "user,zo\xeb,viewer,doc,1\n", "error: store: line 2 is not valid UTF-8"},

		"a merge key":        {guest + "- {<<: *guest, user: 'user:cy'}", ben + "\nuser:cy doc.viewer /doc/2 until 2099-01-01"},
		"a list of merges":   {guest + "- {<<: [{object: 'doc:3'}, *guest]}", ben + "\nuser:ben doc.viewer /doc/3 until 2099-01-01"},
		"a merge overridden": {guest + "- {condition: null, <<: *guest, object: 'doc:3'}", ben + "\nuser:ben doc.viewer /doc/3"},
		"aliases in a context": {
			"x: [&t '2099-01-01T00:00:00Z', &c {end: *t}]\ntuples:\n- {" + benFields + ", condition: {name: until, context: {<<: *c}}}",
			ben + "\nstore:1: ignored: x",
		},
		"a merge of text":     {guest + "- {<<: guest}", "error: store:2: the merge key << needs a mapping…"},
		"two merge keys":      {guest + "- {<<: *guest, <<: *guest}", "error: store:2: duplicate merge key <<…"},
		"an alias of itself":  {"tuples: &a [*a]", "error: store:1: the alias *a is inside its own anchor"},
		"a second document":   {guest + "---\n" + guest, "error: store:2: a second YAML document starts here…"},
		"an empty document":   {"---\n" + guest + "---\n", ben},
		"tuples twice":        {"tuples: []\ntuples: []", `error: store:2: duplicate key "tuples"…`},
		"tuples as a mapping": {"tuples: " + annaJSON, "error: store:1: tuples must be a list"},
		"one of tuple_files":  {"tuple_files: a.csv", "error: store:1: tuple_files must be a list"},
		"relationships":       {"relationships:\n- doc:1#viewer@user:anna", "error: store:2: relationships must be a string"},
		"a misspelled key":    {"tuples: []\ntuple_fiel: a.csv", "store:2: ignored: tuple_fiel"},
		"a store in JSON":     {`{"tuples": [` + annaJSON + `], "tuple_file": "none.csv"}`, "error: store:1: cannot read none.csv…"},

		"a misspelled condition": {second(`"conditon": ` + until2099), anna + "\n" + benIs + `unknown key "conditon"…`},
		"an expiry of its own":   {second(`"expires_at": "2020-01-01"`), anna + "\n" + benIs + `unknown key "expires_at"…`},
		"a misspelled context":   {second(`"condition": {"name": "until", "contxt": {}}`), anna + "\n" + benIs + "invalid condition…"},
		"a condition as text":    {second(`"condition": "until"`), anna + "\n" + benIs + "invalid condition…"},
		"a condition twice":      {second(`"condition": ` + until2099 + `, "condition": null`), anna + "\n" + benIs + `it has the key "condition" twice`},
		"a condition beside key": {`{"key": {` + benFields + `}, "Condition": ` + until2099 + "}", ben},
		"a comment":              {second(`"condition": ` + until2099 + `, "_comment": "guest"`), both + "\nstore:2: ignored: _comment"},
		"the year 1": {
			second(`"condition": {"name": "until", "context": {"end": "0001-01-01T00:00:00Z"}}`), anna + "\nexpired tuples skipped: 1",
		},
		"a missing dash": {
			"tuples:\n- user: user:cy\n  user: user:ben\n  relation: viewer\n  object: doc:2\n- " + annaJSON, anna + "\n" + benIs + `it has the key "user" twice`,
		},
		"no tuple first":    {"[7,\n{\"user\": 1},\n" + annaJSON + "]", anna + "\nstore:1: invalid tuple: a tuple needs…\nstore:2: #@1: a tuple needs…"},
		"a space in an id":  {csvHeader + "user,b n,viewer,doc,2\n" + annaCSV, anna + "\nstore:2: doc:2#viewer@user:b n: invalid user \"user:b n\"…"},
		"an unclosed quote": {csvHeader + "\"user,ben,viewer,doc,2\n" + annaCSV, "error: store:2: a quote is unmatched…"},
		"two stray quotes": {
			csvHeader + "user,\"ben,viewer,doc,2\n" + annaCSV + "user,cy\",viewer,doc,2\n", "error: store:2: a quoted value continues into line 3…",
		},
		"stray quotes in comments": {
			strings.TrimSpace(csvHeader) + ",comment\nuser,ben,viewer,doc,2,\"\nuser,cy,viewer,doc,2,\"\n", "error: store:2: a quoted value continues…",
		},
		"an id on two lines": {csvHeader + "user,\"b\nen\",viewer,doc,2\n", "error: store:2: the user_id continues on the next line…"},
		"a short line":       {csvHeader + "user,ben\r\n\r\n" + annaCSV, anna + "\nstore:2: user,ben: the header has 5 columns, but this line has 2"},
		"a column twice":     {"relation," + csvHeader, "error: store:1: duplicate column relation"},
		"an unknown column":  {"expiry," + csvHeader + "2020,user,ben,viewer,doc,2\n," + annaCSV, anna + "\n" + benIs + `unknown column "expiry"…`},
		"a context on two lines": {
			conditions + "user,ben,viewer,doc,2,until,\"{\"\"end\"\":\n\"\"2099-01-01T00:00:00Z\"\"}\"\nuser\n", ben + "\nstore:4: user: the header has…",
		},
		"a context alone":    {conditions + `user,ben,viewer,doc,2,,"{""end"":1}"`, benIs + "it has a condition_context, but no condition_name"},
		"a bad relationship": {"doc:1#viewer\ndoc:1#viewer@user:anna", anna + "\nstore:1: doc:1#viewer: expected a relationship…"},
		"a line cut off":     {"doc:1#viewer@user:anna[", "store:1: doc:1#viewer@user:anna[: expected a relationship…"},
		"a bad expiration":   {"doc:1#viewer@user:anna[expiration:tomorrow]", "store:1: doc:1#viewer@user:anna[expiration:tomorrow]: expected…"},
		"two caveats":        {`doc:1#viewer@user:anna[ip][until:{"end":"2099-01-01T00:00:00Z"}]`, "store:1: doc:1#viewer@user:anna[ip]…"},
	} {
		if got := withDocModel(test.text); !matches(got, test.want) {
			t.Errorf("%s:\n%s\nwant:\n%s", name, got, test.want)
		}
	}
}

func TestExportsThatStopEarly(t *testing.T) {
	t.Parallel()
	list := func(n int) string { return strings.Repeat("- "+annaJSON+"\n", n) }
	for _, test := range []struct{ text, flag string }{
		{"tuples:\n" + list(100), "--max-tuples"},
		{"tuples:\n" + list(500) + "tests: [{name: Tests, check: []}]", "--max-tuples"},
		{"tuples:\n" + list(101), ""},
		{"tuples:\n" + list(100) + "continuation_token: ''", ""},
		{"tuples:\n" + list(1000) + "continuation_token: ''", "--max-pages"},
		{list(1000), "--max-pages"},
		{csvHeader + strings.Repeat(annaCSV, 1000), "--max-pages"},
		{strings.Repeat(annaJSON, 1000), "--max-pages"},
		{strings.Repeat(annaJSON, 100), ""},
	} {
		_, note, _ := strings.Cut(withDocModel(test.text), "may be incomplete")
		if !strings.Contains(note, test.flag) || test.flag == "" && note != "" {
			t.Errorf("%.30q with %d bytes: %q, want %q", test.text, len(test.text), note, test.flag)
		}
	}
}

func TestAssertionsWithAliases(t *testing.T) {
	t.Parallel()
	store, err := Read(File{"store", `tuples: [{user: &u "user:a@b.c", relation: viewer, object: "doc:a@b"}]
tests:
  - check:
      - &check {user: *u, object: "doc:a@b", context: null, assertions: {viewer: True}}
      - {<<: *check, user: "user:ben", assertions: {viewer: no}}
      - {<<: *check, context: {a: 1}}
assertions: {assertTrue: ["doc:a@b#viewer@user:a@b.c"], assertCaveated: ["doc:1#viewer@user:a"]}
`}, &File{"model", docModel})
	if err != nil {
		t.Fatal(err)
	}
	rights, err := store.Translate(now)
	const want = "[{user:a@b.c doc.viewer /doc/a@b true store:4 map[]} {user:ben doc.viewer /doc/a@b false store:5 map[]} " +
		"{user:a@b.c doc.viewer /doc/a@b true store:4 map[a:1]} {user:a@b.c doc.viewer /doc/a@b true store:7 map[]}]"
	if err != nil || fmt.Sprint(rights.Questions) != want || rights.Unasked != 1 {
		t.Errorf("%v: %+v", err, rights)
	}
}

func TestNamedFiles(t *testing.T) {
	t.Parallel()
	const (
		core    = "module core\ntype user\ntype doc # documents\n"
		sharing = "# shares\nmodule sharing\n\nextend type doc\n  relations\n    define viewer: [user, user with until]\n\n" + until
		list    = "schema: '1.2'\ncontents:\n  - more/sharing.fga\n  - core.fga\n"
		tuples  = "\ntuples: [{" + benFields + ", condition: " + until2099 + "}]"
	)
	for name, test := range map[string]struct{ file, text, want string }{
		"modules":             {"", "", ben},
		"an unknown type":     {"m/core.fga", "module core\ntype user\n", "error: m/more/sharing.fga:4: the type doc is extended, but no module defines it"},
		"a relation twice":    {"m/core.fga", core + " relations\n  define viewer: [user]", "error: m/more/sharing.fga:6: doc has the relation viewer twice"},
		"a condition twice":   {"m/core.fga", core + until, "error: m/core.fga:4: the condition until is defined twice"},
		"no module":           {"m/core.fga", docModel, "error: m/core.fga:1: this is not a module…"},
		"a module outside":    {"m/fga.mod", list + "  - ..%2Fanna.csv", "error: m/fga.mod:5: invalid contents item ..%2Fanna.csv: expected a .fga file…"},
		"a directory":         {"m/fga.mod", list + "  - directory.fga", "error: m/fga.mod:5: cannot read directory.fga: it is not a regular file"},
		"too many modules":    {"m/fga.mod", list + strings.Repeat("  - core.fga\n", maxModules), "error: m/fga.mod:1: contents must list between 1 and 1000…"},
		"a large module":      {"m/core.fga", strings.Repeat(" ", maxModelBytes+1), "error: m/fga.mod:4: cannot read core.fga: it is larger than 1 MiB"},
		"large modules":       {"m/fga.mod", list + strings.Repeat("  - large.fga\n", 16), "error: m/fga.mod:20: the modules exceed 16 MiB in total"},
		"a syntax error":      {"m/core.fga", core + "typo team", "error: m/core.fga:4: invalid model: …"},
		"a store of itself":   {"store", "model_file: store", "error: store:1: store refers to another store, not to a model"},
		"all kinds of tuples": {"store", "model_file: m/fga.mod\ntuple_file: anna.csv\ntuple_files: [cy.yaml]" + tuples, anna + "\n" + ben + "\nuser:cy…"},
		"fga model get": {
			"m/fga.mod", "# Model ID: 01H\nmodel\n  schema 1.2\n\ntype user # module: core, file: core.fga\n\ntype doc # module: core, file: core.fga\n" +
				"  relations\n    define viewer: [user with until] # extended by: module: sharing, file: more/sharing.fga\n\n" +
				strings.TrimSpace(until) + " # module: sharing, file: more/sharing.fga\n", ben,
		},
	} {
		dir := t.TempDir()
		files := map[string]string{
			"store": "model_file: ./m/fga.mod" + tuples, "m/fga.mod": list, "m/core.fga": core, "m/more/sharing.fga": sharing,
			"m/large.fga": strings.Repeat(" ", maxModelBytes),
			"anna.csv":    "\ufeff" + csvHeader + annaCSV, "cy.yaml": "tuples: [{key: {user: 'user:cy', relation: viewer, object: 'doc:1'}}]",
		}
		if test.file != "" {
			files[test.file] = test.text
		}
		if err := errors.Join(os.MkdirAll(filepath.Join(dir, "m", "more"), 0o700), os.Mkdir(filepath.Join(dir, "m", "directory.fga"), 0o700)); err != nil {
			t.Fatal(err)
		}
		for name, text := range files {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		got := outcome(File{filepath.Join(dir, "store"), files["store"]}, nil)
		if got = filepath.ToSlash(strings.ReplaceAll(got, dir+string(filepath.Separator), "")); !matches(got, test.want) {
			t.Errorf("%s:\n%s\nwant:\n%s", name, got, test.want)
		}
	}
}

const until = "condition until(current_time: timestamp, end: timestamp) {\n  current_time < end\n}\n"

// Input that no store has is rejected with little memory. The test is not parallel, since it measures allocations.
func TestHostileInput(t *testing.T) {
	const size = 4 << 20
	// The race detector makes sync.Pool drop items, so regexp allocates buffers that it otherwise reuses.
	build, _ := debug.ReadBuildInfo()
	race := slices.Contains(build.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
	bomb := "tuples: []\na0: &a0 [x, x]\n"
	for i := range 60 {
		bomb += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}
	for name, test := range map[string]struct{ text, want string }{
		"a wide line":       {csvHeader + strings.Repeat(",", size), "more than 32768 values"},
		"a wide header":     {csvHeader[:len(csvHeader)-1] + strings.Repeat(",", size), "more than 32768 values"},
		"many words":        {"doc:1#viewer@user:anna\n" + strings.Repeat("a ", size/2), "expected a relationship"},
		"an alias bomb":     {bomb, "the aliases expand to more than"},
		"dense YAML":        {"tuples: [" + strings.Repeat("a,", size/2) + "]", "too many lines and values"},
		"deep YAML":         {"tuples: " + strings.Repeat("[", 1000), "invalid YAML"},
		"deep JSON":         {annaJSON + strings.Repeat("[", size), "invalid JSON"},
		"many keys":         {annaJSON + "{" + strings.Repeat(`"a":1,`, size/6), "more than 10000 keys"},
		"a model of commas": {"model\n  schema 1.1\n" + strings.Repeat(",", size), "the model is larger than 1 MiB"},
		"a deep model":      {"model\n  schema 1.1\ntype a\n  relations\n    define b: " + strings.Repeat("(", 500_000), "nested too deeply"},
		"a deep JSON model": {`{"type_definitions": [{"relations": {"a": ` + strings.Repeat(`{"union": {"child": [`, 1000), "invalid YAML"},
		"a long definition": {"definition a { relation b: " + strings.Repeat("a|", size/2), "more than 10000 parts"},
	} {
		model := &File{"model", docModel}
		if found := kindOf(test.text); found == modelText || found == modelJSON || found == schemaText {
			model = nil
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		got := outcome(File{"store", test.text}, model)
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; !strings.Contains(got, test.want) || len(got) > 500 || used > 4*size && !race {
			t.Errorf("%s: %d MiB: %.600s", name, used>>20, got)
		}
	}
}

// The test is not parallel, since it changes the limit.
func TestSlowModelIsRejected(t *testing.T) {
	defer func(limit time.Duration) { maxParseTime = limit }(maxParseTime)
	maxParseTime = time.Millisecond
	if got := outcome(File{"store", docModel + strings.Repeat("\n", 500) + "type late"}, nil); !strings.Contains(got, "takes more than 1ms to parse") {
		t.Error(got)
	}
}

// The encoding applies to the store and to the files that it names.
func TestNamedEncoding(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "more.csv"), []byte(csvHeader+"user,R\xfbta,viewer,doc,1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	main := File{filepath.Join(dir, "store"), "tuple_file: more.csv\ntuples: [{user: 'user:J\xe2nis', relation: viewer, object: 'doc:1'}]"}
	store, err := ReadIn(charmap.Windows1257, main, &File{"model", docModel + "# J\xe2nis"})
	if err != nil {
		t.Fatal(err)
	}
	rights, err := store.Translate(now)
	if err != nil || !strings.HasSuffix(write(rights), "user:Jānis doc.viewer /doc/1\nuser:Rūta doc.viewer /doc/1\n") {
		t.Errorf("%v: %+v", err, rights)
	}
}

func TestOnlyTheFirstMisfitsAreKept(t *testing.T) {
	t.Parallel()
	store, err := Read(File{"store", "doc:1#viewer@user:anna[until]\n" + strings.Repeat("x\n", maxMisfits+5)}, &File{"model", docModel})
	if err != nil {
		t.Fatal(err)
	}
	rights, err := store.Translate(now)
	if err != nil || len(rights.Misfits) != maxMisfits || rights.MoreMisfits != 6 || rights.LeftOut != maxMisfits+6 {
		t.Fatal(err, len(rights.Misfits), rights.MoreMisfits, rights.LeftOut)
	}
}

func TestAnIDTooLongForAResourceIsLeftOut(t *testing.T) {
	t.Parallel()
	store, err := Read(File{"store", "doc:" + strings.Repeat("/", 1024) + "#viewer@user:anna"}, &File{"model", docModel})
	if err != nil {
		t.Fatal(err)
	}
	if rights, err := store.Translate(now); err != nil || len(rights.Misfits) != 1 || rights.LeftOut != 1 {
		t.Errorf("%v: %+v", err, rights)
	}
}

func TestModelsAsSaved(t *testing.T) {
	t.Parallel()
	onAMac := strings.ReplaceAll("# ours\n"+docModel, "\n", "\r")
	if !IsStore([]byte(onAMac)) {
		t.Errorf("%q is not recognised", onAMac)
	}
	for model, want := range map[string]string{
		onAMac: anna,
		strings.Replace(docModel, "type doc\n", "type doc # ours\r", 1): anna,
		strings.Replace(docModel, "type doc", "type\u00a0doc", 1): "error: model:7: invalid model: token recognition error at: '\u00a0'; " +
			`the line is "type\u00a0doc"`,
	} {
		if got := outcome(File{"store", annaJSON}, &File{"model", model}); got != want {
			t.Errorf("%q:\n%s\nwant:\n%s", model, got, want)
		}
	}
}
