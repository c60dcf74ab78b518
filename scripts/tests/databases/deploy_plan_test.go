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
