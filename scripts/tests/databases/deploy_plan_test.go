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
		"gain among losses":   (*deployRig).testGainAmongLosses,
		"missing restriction": (*deployRig).testMissingRestriction,
		"why with a row":      (*deployRig).testWhyWithRow,
	} {
		t.Run(name, func(t *testing.T) {
			s := newDeployRig(t, pg)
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
