package databases

import (
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestDeployPlans(t *testing.T) {
	t.Parallel()
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	for name, test := range map[string]func(*deployRig){
		"rejected records":    (*deployRig).testRejectedRecords,
		"many bad rows":       (*deployRig).testManyBadRows,
		"distant cycles":      (*deployRig).testDistantCycles,
		"cycle in the sample": (*deployRig).testCycleInSample,
		"reversed link":       (*deployRig).testReversedLink,
		"widest gain":         (*deployRig).testWidestGain,
		"count of bad rows":   (*deployRig).testCountOfBadRows,
		"gain among losses":   (*deployRig).testGainAmongLosses,
		"missing restriction": (*deployRig).testMissingRestriction,
		"why with a row":      (*deployRig).testWhyWithRow,
	} {
		t.Run(name, func(t *testing.T) {
			s := newDeployRig(t, pg)
			s.env = append(s.env, "REMIT_TIMEOUT=1m") // so that a summary reads all pages on a busy machine
			s.exec(`
				CREATE TABLE members (id int PRIMARY KEY, ws int NOT NULL, role text NOT NULL, accepted bool NOT NULL DEFAULT true);
				CREATE TABLE roles (id int PRIMARY KEY, ws int NOT NULL, includes int, condition text);
				CREATE TABLE shares (id int PRIMARY KEY, ws int NOT NULL, role int NOT NULL, folder text NOT NULL);
				CREATE TABLE teams (id int PRIMARY KEY, ws int NOT NULL, parent int);
				CREATE TABLE team_members (id int PRIMARY KEY, ws int NOT NULL, team int NOT NULL);
				CREATE TABLE folders (id int PRIMARY KEY, ws int NOT NULL, parent int, private bool NOT NULL DEFAULT false);
				CREATE TABLE bans (user_id int PRIMARY KEY, ws int NOT NULL, permission text);
				INSERT INTO members VALUES (1, 1, 'viewer')`)
			test(s)
		})
	}
}

const (
	folderPolicy = standardPolicy + `
enforce_types: true
types:
  root: /ws/{ws:int}/root
  folder: {path: "/ws/{ws:int}/folder/{id:int}", parents: ["/ws/{ws}/folder/{parent:int}"]}
`
	folderMapping = baseMapping + `
  roles:
    - role: {name: "custom{id}@.", permissions: [read], includes: ["custom{includes}@."], conditions: ["{condition}"], optional: true}
  shares: [grant: {to: "user:{id}", role: "custom{role}@.", on: "./folder/{folder}"}]
  teams:
    - group: {name: "group:{id}@."}
    - member: {who: "group:{id}@.", of: "group:{parent}@."}
  team_members: [member: {who: "user:{id}", of: "group:{team}@."}]
  folders:
    - link: {from: "./folder/{id}", to: "./folder/{parent}"}
    - close: {on: "./folder/{id}", if: private, safe_in_lists: true}
  bans: [stop: {who: "user:{user_id}"}]
`
)

// badRowsOf returns the bad rows of remit sync status or diff, without their messages.
func (s *deployRig) badRowsOf(line string) (rows []string) {
	s.t.Helper()
	out, err := s.command(s.t.Context(), line+" -o json").Output()
	if _, hasRun := errors.AsType[*exec.ExitError](err); !hasRun {
		must(s.t, err)
	}
	type listing struct {
		BadRows []struct{ Table, Key, Record string } `json:"bad_rows"`
	}
	var report struct {
		listing
		Mapping listing
	}
	must(s.t, json.Unmarshal(out, &report))
	for _, row := range slices.Concat(report.BadRows, report.Mapping.BadRows) {
		rows = append(rows, fmt.Sprintf("row %s of %s: %s", row.Key, row.Table, row.Record))
	}
	slices.Sort(rows)
	return rows
}

// The plan and the relay skip the same records, for whatever reason remit rejects them.
func (s *deployRig) testRejectedRecords() {
	s.deploy(folderPolicy, baseMapping)
	s.exec(`
		INSERT INTO roles VALUES (1, 1, 2), (2, 1, NULL);
		INSERT INTO shares VALUES (10, 1, 1, '1'), (11, 2, 44, '1'), (12, 1, 1, 'abc');
		INSERT INTO teams VALUES (1, 1, 2), (2, 1, 1);
		INSERT INTO team_members VALUES (20, 1, 1), (21, 1, 77);
		INSERT INTO folders VALUES (1, 1, 2, false), (2, 1, 1, false), (3, 1, 1, true);
		INSERT INTO bans VALUES (1, 1)`)
	bad := []string{
		`row ["11"] of shares: grant role custom44@/ws/2 to user:11 on /ws/2/folder/1`,
		`row ["12"] of shares: grant role custom1@/ws/1 to user:12 on /ws/1/folder/abc`,
		`row ["2"] of folders: link /ws/1/folder/2 to /ws/1/folder/1`,
		`row ["1"] of teams: membership group:1@/ws/1 in group:2@/ws/1`,
		`row ["21"] of team_members: membership user:21 in group:77@/ws/1`,
	}
	slices.Sort(bad)
	line := "deploy --dry-run --dir " + s.directory(folderPolicy, folderMapping)
	plan := s.prints("would change project", line)
	s.contains(plan, bad...)
	s.contains(plan, "user:10 gains read on /ws/1/folder/1", "user:1 loses read on /ws/1/root",
		"+ stopped principal user:1\n", "+ closed resource /ws/1/folder/3\n", "+ link /ws/1/folder/3 to /ws/1/folder/1\n",
		"+ membership user:20 in group:1@/ws/1\n", "+ role custom1@/ws/1: ", "+ group:1@/ws/1\n")
	if strings.Contains(plan, "+ link /ws/1/folder/2") || strings.Contains(plan, "user:12 gains") {
		s.t.Errorf("it has a rejected record: %s", plan)
	}
	diff := "sync diff --mapping " + s.file(folderMapping)
	if got := s.badRowsOf(diff); !slices.Equal(got, bad) {
		s.t.Errorf("remit sync diff skips %q", got)
	}
	s.fails("only a key with the admin role editor", diff, s.projectKey("viewer"))

	s.deploy(folderPolicy, folderMapping)
	s.relay()
	s.eventually(func() error {
		if got := s.badRowsOf("sync status"); !slices.Equal(got, bad) {
			return fmt.Errorf("the relay skips %q", got)
		}
		return nil
	})
	s.fails("no differences", "sync diff")
}

// More bad rows than a dry run has changes precede the good one.
func (s *deployRig) testManyBadRows() {
	s.deploy(folderPolicy, baseMapping)
	s.exec(`
		INSERT INTO roles VALUES (1, 1);
		INSERT INTO shares SELECT i, 1, i, '1' FROM generate_series(10000, 14999) i;
		INSERT INTO shares VALUES (8, 1, 1, 'abc'), (9, 1, 1, '1')`)
	line := "deploy --dry-run --dir " + s.directory(folderPolicy, folderMapping)
	plan := s.prints("would change project", line)
	s.contains(plan, "\n  1 principal gains access\n", "user:9 gains read on /ws/1/folder/1", "and 4999 more like it", `row ["8"] of shares`)
	if lines := strings.Count(plan, "\n"); lines > 30 {
		s.t.Errorf("it has %d lines: %s", lines, plan)
	}
	if got := strings.Count(s.prints("", line+" --details"), "] of shares: grant"); got != 5001 {
		s.t.Errorf("--details names %d rows", got)
	}
}

// Other records would put the halves of each cycle into different calls.
func (s *deployRig) testDistantCycles() {
	s.deploy(folderPolicy, baseMapping)
	s.exec(`
		INSERT INTO roles VALUES (1, 1);
		INSERT INTO shares SELECT i, 1, 1, i FROM generate_series(1000, 1899) i;
		INSERT INTO folders SELECT i, 1, 1 FROM generate_series(101, 301) i;
		INSERT INTO folders VALUES (100, 1, 999), (999, 1, 100);
		INSERT INTO teams VALUES (1, 1, 3), (2, 1, NULL), (3, 1, 1);
		INSERT INTO team_members SELECT i, 1, 2 FROM generate_series(1, 1100) i`)
	bad := []string{
		`row ["1"] of teams: membership group:1@/ws/1 in group:3@/ws/1`,
		`row ["999"] of folders: link /ws/1/folder/999 to /ws/1/folder/100`,
	}
	plan := s.prints("principals gain access", "deploy --dry-run --dir "+s.directory(folderPolicy, folderMapping))
	s.contains(plan, bad...)
	if got := s.badRowsOf("sync diff --mapping " + s.file(folderMapping)); !slices.Equal(got, bad) {
		s.t.Errorf("remit sync diff skips %q", got)
	}
}

// The links need two calls. The sample has both halves of the cycle, because their resources are the widest.
func (s *deployRig) testCycleInSample() {
	s.deploy(standardPolicy, baseMapping)
	s.exec(`
		CREATE TABLE links (child text PRIMARY KEY, ws int NOT NULL, parent text NOT NULL);
		INSERT INTO links SELECT 'm' || i, 1, 'top' FROM generate_series(1, 5000) i;
		CREATE TABLE areas (child text PRIMARY KEY, ws int NOT NULL, parent text NOT NULL);
		INSERT INTO areas VALUES ('a', 1, 'z'), ('z', 1, 'a');
		INSERT INTO shares VALUES (9, 1, 1, '1')`)
	mapping := baseMapping + `
  links: [link: {from: "./folder/{child}", to: "./folder/{parent}"}]
  areas: [link: {from: "./{child}", to: "./{parent}"}]
  shares: [grant: {to: "user:{id}", role: viewer, on: "./doc/{folder}"}]
`
	plan := s.prints("user:9 gains read on /ws/1/doc/1", "deploy --dry-run --dir "+s.directory(standardPolicy, mapping))
	s.contains(plan, `row ["z"] of areas: link /ws/1/z to /ws/1/a`, "of 5002 mapped records\n")
}

// The sample has a link, but not the removal without which it forms a cycle. Its row is not bad.
func (s *deployRig) testReversedLink() {
	s.exec(`
		INSERT INTO folders SELECT i, 1, 1 FROM generate_series(1000, 2199) i;
		INSERT INTO folders VALUES (9, 1, 8);
		CREATE TABLE moved (id int PRIMARY KEY, ws int NOT NULL, parent int);
		INSERT INTO moved VALUES (8, 1, 9);
		INSERT INTO shares VALUES (9, 1, 1, '1')`)
	const link = `: [link: {from: "./folder/{id}", to: "./folder/{parent}"}]` + "\n"
	s.deploy(standardPolicy, baseMapping+"  folders"+link)
	mapping := baseMapping + "  moved" + link + `  shares: [grant: {to: "user:{id}", role: viewer, on: "./doc/{folder}"}]`
	plan := s.prints("user:9 gains read on /ws/1/doc/1", "deploy --dry-run --dir "+s.directory(standardPolicy, mapping))
	s.contains(plan, "+ link /ws/1/folder/8 to /ws/1/folder/9\n")
	if strings.Contains(plan, "bad rows") {
		s.t.Errorf("it has a bad row: %s", plan)
	}
}

func (s *deployRig) testWidestGain() {
	s.deploy(standardPolicy, baseMapping)
	s.exec(`
		INSERT INTO shares SELECT i, 1, 1, i FROM generate_series(1000, 2499) i;
		CREATE TABLE admins (name text PRIMARY KEY, ws int NOT NULL);
		INSERT INTO admins VALUES ('zed', 1);
		INSERT INTO folders VALUES (7, 1)`)
	mapping := baseMapping + `
  shares: [grant: {to: "user:{id}", role: editor, on: "./doc/{folder}"}]
  admins: [grant: {to: "user:{name}", role: editor, on: .}]
`
	const record = "+ 1501 grants of role editor, such as user:zed on /ws/1\n"
	const gain = "at least 1000 principals gain read, write on at least 1000 resources (such as user:zed on /ws/1)\n"
	plan := s.prints(record, "deploy --dry-run --dir "+s.directory(standardPolicy, mapping))
	s.contains(plan, gain, "the dry run has tried only 1000 of 1501 mapped records\n")
	if strings.Contains(plan, "every difference") {
		s.t.Errorf("it claims to be complete: %s", plan)
	}
	s.fails(record, "sync diff --mapping "+s.file(mapping))

	mapping += `  folders: [grant: {everyone: true, role: viewer, on: "./folder/{id}/public"}]`
	plan = s.prints("everyone gains read on /ws/1/folder/7/public", "deploy --dry-run --dir "+s.directory(standardPolicy, mapping))
	s.contains(plan, "at least 999 principals gain write", "the dry run has tried only 1000 of 1502 mapped records\n")
}

// The first row has two records with an unknown role, and the second has one more that only a node rejects.
func (s *deployRig) testCountOfBadRows() {
	s.deploy(folderPolicy, baseMapping)
	s.exec(`INSERT INTO shares VALUES (1, 1, 1, '1'), (2, 1, 1, 'abc')`)
	mapping := baseMapping + `
  shares:
    - grant: {to: "user:{id}", role: "a{role}", on: ./root}
    - grant: {to: "user:{id}", role: "b{role}", on: ./root}
    - grant: {to: "user:{id}", role: viewer, on: "./folder/{folder}"}
`
	out, _ := s.command(s.t.Context(), "sync diff -o json --mapping "+s.file(mapping)).Output() // it fails, because there are differences
	var preview struct {
		Bad     int
		BadRows []any `json:"bad_rows"`
	}
	must(s.t, json.Unmarshal(out, &preview))
	if preview.Bad != 2 || len(preview.BadRows) != 5 {
		s.t.Errorf("want 2 bad rows with 5 faults: %s", out)
	}
}

func (s *deployRig) testGainAmongLosses() {
	s.exec(`
		INSERT INTO members SELECT i, i % 30, 'viewer', false FROM generate_series(1000, 2499) i;
		INSERT INTO roles VALUES (1, 1);
		INSERT INTO shares VALUES (9, 1, 1, '1')`)
	s.deploy(folderPolicy, baseMapping)
	mapping := strings.Replace(folderMapping, "./root}", "./root, if: accepted}", 1)
	records := []string{"- 1500 grants of role viewer, such as user:1000 on /ws/10/root\n", "+ grant role custom1@/ws/1 to user:9 on /ws/1/folder/1\n"}
	plan := s.prints("user:9 gains read on /ws/1/folder/1", "deploy --dry-run --dir "+s.directory(folderPolicy, mapping))
	s.contains(plan, records...)
	s.contains(s.run(false, "would apply 1502 changes", "sync diff --mapping "+s.file(mapping)), records...)
	s.fails("user:2499", "sync diff --details --mapping "+s.file(mapping))
}

// A row that holds requests needs a confirmation, however many harmless ones precede it.
func (s *deployRig) testMissingRestriction() {
	s.deploy(standardPolicy, baseMapping)
	s.exec(`
		INSERT INTO team_members SELECT i, 1, i FROM generate_series(1, 200) i;
		INSERT INTO bans VALUES (1, 1, 'missing')`)
	mapping := baseMapping + `
  team_members: [grant: {to: "user:{id}", role: "r{team}", on: ./team}]
  bans: [stop: {who: "user:{user_id}", on: ., permission: "{permission}"}]
`
	plan := s.prints("and needs --yes", "deploy --dry-run --dir "+s.directory(standardPolicy, mapping))
	s.contains(plan, `requests fail for those whom a bad row should restrict, such as row ["1"] of bans`)
}

func (s *deployRig) testWhyWithRow() {
	s.exec(`
		INSERT INTO roles VALUES (1, 1, NULL, NULL), (2, 1, NULL, 'amount < 5');
		INSERT INTO shares VALUES (7, 1, 1, '3'), (8, 1, 2, '3'), (9, 1, 1, '3');
		INSERT INTO folders VALUES (6, 1, NULL, true);
		INSERT INTO bans VALUES (9, 1)`)
	s.deploy(folderPolicy, folderMapping)
	s.prints("", "grant group:sso --role viewer --on /ws/1/folder/50")
	const share = `on /ws/1/folder/3` + "\n" + `  from row ["7"] of shares`
	const parent = "link /ws/1/folder/5 to /ws/1/folder/3\n  from the request\n"
	for check, want := range map[string][]string{
		"user:7 read /ws/1/folder/5":                         {"denied\n", "add --row parent=..."},
		"user:7 read /ws/1/folder/5 --row parent=3":          {"allowed\n", share, parent},
		"user:7 read /ws/1/folder/5 --parent /ws/1/folder/3": {"allowed\n", share, parent},
		"user:7 read /ws/1/folder/6 --row parent=3":          {"denied\n", "closed resource /ws/1/folder/6\n", `["6"] of folders`},
		"user:8 read /ws/1/folder/3 --value amount=1":        {"allowed\n", `["8"] of shares`},
		"user:8 read /ws/1/folder/3 --value amount=9":        {"denied\n", `["2"] of roles`},
		"user:9 read /ws/1/folder/3":                         {"denied\n", "stopped principal user:9\n", `["9"] of bans`},
		"user:7 read /ws/1/folder/3 --as user:9":             {"denied\n", `["9"] of bans`},
		"user:2 read /ws/1/folder/50 --group sso":            {"allowed\n", "membership user:2 in group:sso\n  from the request\n"},
		"--everyone read /ws/1/folder/3 --row parent=":       {"denied\n"},
	} {
		s.contains(s.prints("", "sync why "+check), want...)
	}

	// The sentence is the node's, and a NULL settles the row.
	type explanation struct {
		Cause     struct{ Code, Message string }
		DependsOn string `json:"depends_on"`
	}
	var traced, explained explanation
	const check = "user:7 read %s/ws/1/folder/5 --row parent="
	out, _ := s.command(s.t.Context(), "check --explain -o json "+fmt.Sprintf(check, "--on ")).Output() // it fails, because it is denied
	must(s.t, json.Unmarshal(out, &explained))
	must(s.t, json.Unmarshal([]byte(s.prints("", "sync why -o json "+fmt.Sprintf(check, ""))), &traced))
	if traced != explained || traced.Cause.Message == "" {
		s.t.Errorf("got %+v, want %+v", traced, explained)
	}
	s.prints("denied\n  "+explained.Cause.Message+"\n", "sync why "+fmt.Sprintf(check, ""))
	s.fails("add a permission and a resource", "sync why user:7 --row parent=3")
}
