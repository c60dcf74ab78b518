package main

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/google/uuid"
	"google.golang.org/grpc/metadata"

	"github.com/remit-io/remit/cmd/remit/cli"
	identityv1 "github.com/remit-io/remit/proto/identity/v1"
)

// A corpDirectory provisions users and groups of the identity provider corp.
type corpDirectory struct {
	t      *testing.T
	ctx    context.Context
	client identityv1.IdentityServiceClient
}

// startWithRestrictions is startNode with a conditional role, an empty role and the identity provider corp.
func startWithRestrictions(t *testing.T) corpDirectory {
	conn := startNode(t).conn
	stage(t, "permission create pay", "role create small --permission pay --if amount<=500", "role create empty",
		"login configure corp --cli-client-id app --issuer https://id.invalid") // which is never called
	key := strings.TrimSpace(says(t, cli.ExitOK, []string{"login", "scim", "corp"}))
	return corpDirectory{t, metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+key), identityv1.NewIdentityServiceClient(conn)}
}

func (d corpDirectory) push(kind identityv1.EntryKind, entry *identityv1.Entry, members ...string) (id string) {
	d.t.Helper()
	pushed, err := d.client.PushEntry(d.ctx, &identityv1.PushEntryRequest{Kind: kind, Entry: entry, AddMembers: members})
	if err != nil {
		d.t.Fatal(err)
	}
	return pushed.Id
}

func (d corpDirectory) deactivated(name string) {
	d.push(identityv1.EntryKind_USER, &identityv1.Entry{Name: name, Deactivated: true})
}

// A replace leaves exactly the file, and its drift check sees every stored grant, also those that allow nothing now.
func TestReplaceReadsStoredGrants(t *testing.T) {
	t.Parallel()
	startWithRestrictions(t).deactivated("dora")
	const file = "principal,role,permission,resource,group,until\nanna,viewer,,/w,,\n"
	stage(t, "grant anna --role viewer --on /w", "stop agent:x --yes", "resource close /w/hr --yes", "grant zoe --role small --on /*/a", "grant zoe --role small --on /w-old")
	const folder = " /project/production/resource/w"
	team := narrowKey(t, "principal.list /", "role.list /", "permission.list /", "principal.assignment.get"+folder, "principal.assignment.delete"+folder)
	replace := []string{"import", saved(t, "w.csv", "principal,role,resource\nanna,viewer,/w\n"), "--replace-below", "/w"}
	for grant, line := range map[string]string{
		"ben --role small --on /w":            "ben: role small on /w",
		"--everyone --role small --on /w/*/p": "everyone: role small on /w/*/p",
		"emil --role empty --on /w/hr":        "emil: role empty on /w/hr",
		"agent:x --role editor --on /w":       "agent:x: role editor on /w",
		"corp/dora --role editor --on /w":     "corp/dora: role editor on /w",
		"anna --role editor --on /w/covered":  "anna: role editor on /w/covered",
	} {
		stage(t, "grant "+grant)
		says(t, cli.ExitDenied, append(replace, "--dry-run", "--exit-code"), "1 grant would be revoked\n  "+line+"\n")
		says(t, cli.ExitDenied, append(replace, "--dry-run", "--exit-code", "-o", "json"))
		says(t, cli.ExitOK, append(replace, team), "1 change")
		if got := remit(t, "export", "--on", "/w").stdout; got != file {
			t.Errorf("after %s, the replace leaves\n%s", grant, got)
		}
	}
	says(t, cli.ExitOK, append(replace, "--dry-run", "--exit-code"), "nothing would change")
	says(t, cli.ExitOK, []string{"grants", "zoe"}, "/*/a", "/w-old")
	more := []string{"import", saved(t, "more.csv", file+"agent:x,editor,,/w,,\n"), "--replace-below", "/w"}
	says(t, cli.ExitDenied, append(more, "--dry-run", "--exit-code"), "1 grant would be added\n  agent:x: role editor on /w\n")
	says(t, cli.ExitOK, more, "1 change")
	says(t, cli.ExitOK, append(more, "--dry-run", "--exit-code"), "nothing would change")
}

// Rows that have expired since the file was written are left out. In a file that only adds, a past day is still a mistake.
func TestImportLeavesOutExpiredRows(t *testing.T) {
	t.Parallel()
	startNode(t)
	stage(t, "grant ben --role viewer --on /w")
	const rows = "principal,role,resource,until\nanna,viewer,/w,\nben,viewer,/w,%[1]s\ncarl,deleted since,/w,%[1]s\n"
	const note = "note: skipped 2 expired rows: lines 3-4\n"
	typed, exported := saved(t, "a.csv", fmt.Sprintf(rows, "2020-01-05")), saved(t, "b.csv", fmt.Sprintf(rows, "2020-01-05T10:00:00.5Z"))
	says(t, cli.ExitError, []string{"import", typed}, "the expiry 2020-01-05 is in the past")
	expect(t, outcome{stdout: "imported 1 row: 1 change; skipped 2\n", stderr: note}, "import", exported)
	says(t, cli.ExitDenied, []string{"import", typed, "--replace-below", "/w", "--dry-run", "--exit-code"}, note, "ben loses document.read on /w")
	says(t, cli.ExitOK, []string{"import", typed, "--replace-below", "/w", "-o", "json"}, note, `"expired": 2`, `"changed": 1`)
	says(t, cli.ExitOK, []string{"import", exported, "--replace-below", "/w", "--dry-run", "--exit-code"}, "nothing would change")
}

// --keep copies what is stored, with its conditions and expiry, and nothing that did not apply before.
func TestKeepCopiesStoredGrants(t *testing.T) {
	t.Parallel()
	startWithRestrictions(t).deactivated("dora")
	const early, late = "2100-01-01T00:00:00Z", "2100-02-01T00:00:00Z"
	stage(t, "grant anna --role small --role empty --on /w", "grant agent:x --role editor --on /w", "stop agent:x --yes", "grant corp/dora --role viewer --on /w",
		"resource close /w/pay/board --yes", "grant anna --role editor --on /*/pay/board",
		"group create inner", "group add engineering group:inner", "group add engineering ben --until "+early, "group add inner ben --until "+late,
		"grant group:engineering --role small --on /w", "grant --everyone --role small --on /v")
	const folder = " /project/production/resource/w"
	team := narrowKey(t, "principal.assignment.list /principal/ben", "role.get /", "principal.assignment.create"+folder, "principal.assignment.delete"+folder)
	expect(t, outcome{stdout: trim(`
closed /w/team: only grants on it or below it apply
ben keeps role small if 'amount <= 500' on /w/team until 2100-02-01T05:30:00+05:30
`)}, "resource", "close", "/w/team", "--keep", "ben", "--yes", team)
	expect(t, outcome{stdout: trim(`
closed /w/pay: only grants on it or below it apply
anna keeps role empty, role small if 'amount <= 500' on /w/pay
agent:x keeps role editor on /w/pay
corp/dora keeps role viewer on /w/pay
`)}, "resource", "close", "/w/pay", "--keep", "anna,agent:x,corp/dora", "--yes")
	says(t, cli.ExitOK, strings.Fields("resource close /v/a --keep carl --yes"), "carl keeps role small if 'amount <= 500' on /v/a\n")
	for check, code := range map[string]int{
		"anna pay --on /w/pay --value amount=500": cli.ExitOK, "anna pay --on /w/pay --value amount=501": cli.ExitDenied,
		"anna document.read --on /w/pay/board": cli.ExitDenied, "agent:x document.read --on /w/pay": cli.ExitDenied,
	} {
		says(t, code, strings.Fields("check "+check))
	}
}

// A removal says which access it cannot end.
func TestRemovalSaysWhatRemains(t *testing.T) {
	t.Parallel()
	corp := startWithRestrictions(t)
	corp.push(identityv1.EntryKind_GROUP, &identityv1.Entry{Name: "finance"}, corp.push(identityv1.EntryKind_USER, &identityv1.Entry{Name: "dora"}))
	stage(t, "grant group:corp/finance --role small --on /a", "grant group:corp/finance --role editor --on /b", "group add engineering corp/dora",
		"admin grant corp/dora --permission role.list --on /", "grant --everyone --role viewer --on /public")
	const stays = "warning: corp/dora stays in group:corp/finance, which is managed by the identity provider corp, " +
		"and keeps role small if 'amount <= 500' on /a and 1 more grant\n"
	for _, flag := range []string{"--dry-run", "--output=table", "--output=json"} {
		got := remit(t, "principal", "remove", "corp/dora", "--yes", flag)
		for _, want := range []string{stays, "remove or deactivate corp/dora in corp", "corp/dora also has admin permissions"} {
			if got.code != cli.ExitOK || !strings.Contains(got.stderr, want) || strings.Contains(got.stderr, "engineering") {
				t.Errorf("%s: %+v, want %s", flag, got, want)
			}
		}
	}
	if out := says(t, cli.ExitOK, strings.Fields("principal remove corp/dora --yes"), stays); strings.Contains(out, "Check the name") {
		t.Errorf("it says %s", out)
	}
	says(t, cli.ExitOK, strings.Fields("principal remove anna --yes"), "note: anna keeps what is granted to everyone, such as role viewer on /public\n")
}

// Every format, from a node and from a backup, has a restriction or names it.
func TestExportNamesDroppedRestrictions(t *testing.T) {
	t.Parallel()
	corp := startWithRestrictions(t)
	corp.deactivated("dora")
	corp.deactivated("without-access")
	backup := saved(t, "backup", "")
	stage(t, "grant anna --role small --on /w/hr/pay", "grant corp/dora --role viewer --on /w/hr/pay", "grant group:engineering --role viewer --on /w/hr/pay",
		"group add engineering agent:x", "stop agent:x --yes", "stop agent:without-access --yes", "grant ben --role viewer --on /open",
		"resource close /w/hr --yes", "resource close /w/hr/pay/a --yes", "resource close /w/hr/pay/b --yes", "snapshot save "+backup+" --replace")
	for _, from := range [][]string{{"export"}, {"export", "--backup", backup}} {
		for _, format := range []string{"csv", "jsonl", "yaml"} {
			got := remit(t, append(from, "--format", format, "--on", "/w/hr/pay/")...)
			want := []string{"/w/hr/pay is inside the closed resource /w/hr", "agent:x is stopped", "corp/dora is deactivated"}
			if format != "yaml" {
				want = append(want, "/w/hr/pay/a is closed", "/w/hr/pay/b is closed", "role small has conditions")
			}
			for _, text := range want {
				if !strings.Contains(got.stderr, "note: "+text) || format == "yaml" && !strings.Contains(got.stdout, "\n# "+text) {
					t.Errorf("%q as %s does not say %q: %+v", from, format, text, got)
				}
			}
			notes := len(want)
			if len(from) > 1 {
				notes++ // about the names in a backup
			}
			if got.code != cli.ExitOK || strings.Count(got.stderr, "\n") != notes {
				t.Errorf("%q as %s: %+v", from, format, got)
			}
		}
		prints(t, "principal,role,permission,resource,group,until\nben,viewer,,/open,,\n", append(from, "--on", "/open")...)
	}
	says(t, cli.ExitOK, []string{"diff", "--prune", "-f", saved(t, "all.yaml", remit(t, "export", "--format", "yaml").stdout)})
}

// A backup cannot know what became of provisioned users and groups, and its export says so if it names one.
func TestExportOfBackupNotesProvisionedNames(t *testing.T) {
	t.Parallel()
	corp := startWithRestrictions(t)
	corp.push(identityv1.EntryKind_GROUP, &identityv1.Entry{Name: "finance"}, corp.push(identityv1.EntryKind_USER, &identityv1.Entry{Name: "dora"}))
	backup := saved(t, "backup", "")
	stage(t, "grant corp/dora --role viewer --on /user", "grant group:corp/finance --role viewer --on /group", "grant ben --role viewer --on /local",
		"group add engineering corp/dora", "grant group:engineering --role viewer --on /member", "snapshot save "+backup+" --replace")
	for _, c := range []struct{ format, on, named string }{
		{"csv", "/user", "corp/dora"}, {"jsonl", "/group", "group:corp/finance"}, {"yaml", "/user", "corp/dora"}, {"yaml", "/member", "corp/dora"},
		{"csv", "/member", ""}, {"csv", "/local", ""}, {"yaml", "/local", ""},
	} {
		got := remit(t, "export", "--backup", backup, "--format", c.format, "--on", c.on)
		want := "such as " + c.named + ", are exported under their names at the time of the backup. Later renames, deactivations and deletions are not reflected"
		if got.code != cli.ExitOK || c.named == "" && got.stderr != "" || c.named != "" && !strings.Contains(got.stderr, want) {
			t.Errorf("%v: %+v", c, got)
		}
	}
	if got := remit(t, "export", "--on", "/user"); got.code != cli.ExitOK || got.stderr != "" {
		t.Errorf("from a node: %+v", got)
	}
	corp.push(identityv1.EntryKind_USER, &identityv1.Entry{Name: "newcomer"}) // who may join finance after the backup
	stage(t, "stop corp/newcomer --yes", "snapshot save "+backup+" --replace")
	says(t, cli.ExitOK, []string{"export", "--backup", backup, "--on", "/group"}, "corp/newcomer is stopped")
}

// The export of a project without closed resources says so, and diff sees one that is closed later.
func TestExportSaysNothingIsClosed(t *testing.T) {
	t.Parallel()
	startNode(t)
	file := saved(t, "all.yaml", remit(t, "export", "--format", "yaml").stdout)
	stage(t, "resource close /shared/hr --yes")
	if got := remit(t, "diff", "--prune", "-f", file); !strings.Contains(got.stdout, "- closed /shared/hr") {
		t.Errorf("%+v", got)
	}
}

// longRows returns a table in which each row is new, and takes about 2 KiB of history.
func longRows(rows int) string {
	var table strings.Builder
	table.WriteString("principal,role,resource\n")
	for range rows {
		fmt.Fprintf(&table, "anna,editor,/ws/%s/%s\n", uuid.New(), strings.Repeat("x", 2000))
	}
	return table.String()
}

// An import that the history has no room for says so first, to any key. Its advice makes room.
func TestImportTooLargeToUndo_Long(t *testing.T) {
	startNode(t)
	stage(t, "history limits --max-size 1MiB --yes")
	team := narrowKey(t, "role.list /", "role.get /", "principal.assignment.create /project/production/resource/ws")
	const warning, hint = "warning: this import is too large to undo: its changes take up to 1.", "remit history limits --max-size 2MiB\n"
	file := saved(t, "large.csv", longRows(600))
	says(t, cli.ExitOK, []string{"import", file, "--dry-run"}, warning, "the cluster keeps 1.0 MiB", hint)
	says(t, cli.ExitOK, []string{"import", file, team, "-o", "json"}, warning, hint, `"changed": 600`)
	stage(t, "history limits --max-size 2MiB")
	if got := remit(t, "import", file, "--dry-run"); got.code != cli.ExitOK || strings.Contains(got.stderr, "too large") {
		t.Errorf("with a higher limit: %+v", got)
	}
}
