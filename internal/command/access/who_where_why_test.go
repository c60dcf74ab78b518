package access_test

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/remit-io/remit/cluster/clustertest"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// stageEditor creates the permission read, and the role editor with it.
func stageEditor(t *testing.T) {
	t.Helper()
	clitest.Stage(t, "permission create read", "role create editor --permission read")
}

func TestWho(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	stageEditor(t)
	if got := clitest.Remit(t, "who", "--on", "/a"); got.Stderr != "Nobody has any permission on /a. Use --below to include the resources below it.\n" {
		t.Errorf("printed %+v", got)
	}
	clitest.Stage(t, "grant anna --role editor --permission read --on /project", "grant anna --role editor --on /")
	const role = "reader on /board through group:directors" // a name that looks like a grant
	clitest.Says(t, cli.ExitOK, []string{"role", "create", role, "--permission", "read"})
	clitest.Says(t, cli.ExitOK, []string{"grant", "Anna\u00a0Berg", "--role", role, "--on", "/project/1/x"})
	clitest.Prints(t, `
PRINCIPAL            RESOURCE      THROUGH
anna                 /project/1    role editor on /; role editor, read on /project
$'Anna\xc2\xa0Berg'  /project/1/x  role 'reader on /board through group:directors' on /project/1/x
`, "who", "read", "--on", "/project/1", "--below")
	clitest.Fails(t, "remit: --on is required: specify a resource\nhint: run remit who --help for usage\n", "who", "read")
	clitest.Fails(t, "remit: unexpected argument \"write\"\nhint: run remit who --help for usage\n", "who", "read", "write", "--on", "/")
}

// TestWhoBeginsAgain: a list that ends too early begins again, unless its beginning was printed before.
func TestWhoBeginsAgain(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	stageEditor(t)
	members := []string{"group", "create", "all"}
	for i := range 150 {
		members = append(members, fmt.Sprint("usr_", i))
	}
	clitest.Says(t, cli.ExitOK, members)
	clitest.Stage(t, "grant group:all --role editor --on /a")
	expires := 2 // how often the node does not keep the list until its second page
	f.Rejects = func(request any) error {
		if r, ok := request.(*accessv1.ListHoldersRequest); ok && r.GetPagination().GetCursor() != "" {
			if expires--; expires >= 0 {
				return reason.ListExpired.With()
			}
		}
		return nil
	}
	clitest.Lists(t, 150, "who read --on /a --limit 1000")
	if expires >= 0 {
		t.Error("the list has not expired twice")
	}

	const failure = "remit: this list has expired: start again without a cursor, and request each page soon after the previous one\n" +
		"hint: run the command again without --cursor; a higher --limit prints more rows at a time\n"
	expires = 1
	clitest.Fails(t, failure, "who", "read", "--on", "/a", "--cursor", "x")
	expires = 100
	clitest.Fails(t, failure, "who", "read", "--on", "/a", "--limit", "1000")
}

func TestWhere(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Stage(t, "permission create read", "role create reader --permission read", "role create editor --role reader",
		"group create a anna", "group create b group:a", "grant group:b --role reader --on /project/1", "grant anna --role editor --on /project/*/drafts",
		"grant anna --role reader --on /other")
	clitest.Prints(t, `
RESOURCE           THROUGH
/project/*/drafts  role editor (includes reader) on /project/*/drafts
/project/1         role reader on /project/1 through group:a, group:b
`, "where", "anna", "read", "--below", "/project")
	if got := clitest.Remit(t, "where", "ben", "read"); got.Stderr != "ben does not have read on / or below it.\n" {
		t.Errorf("printed %+v", got)
	}
}

const addDetails = "  for the full explanation, add --details\n"

func TestExplain(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	stageEditor(t)
	const when = " YYYY-MM-DDThh:mm:ssZ with key root for boss: new\n"
	clitest.Stage(t, "permission create other", "grant anna --role editor --permission read --on /project --for boss --reason new",
		"grant ben --permission read --on /a", "grant ben --permission read --on /b",
		"grant carl --permission read --permission other --on /project", "revoke carl --permission read --on /project --for boss --reason new")
	allow := func(who string) string {
		return "  to grant it: remit grant " + who + " --permission read --on /project/1\n" + addDetails
	}
	for _, c := range []struct{ who, permission, want string }{
		{"anna", "read", "allowed\n  by role editor, read on /project, granted" + when},
		{"anna", "reads", "denied\n  Project production has no permission reads.\n  Did you mean read?\n" + addDetails},
		{"usr 1", "read", "denied\n  Project production has no record of \"usr 1\".\n" + allow("'usr 1'")},
		{"Anna", "read", "denied\n  Project production has no record of Anna.\n  Did you mean anna?\n" + addDetails},
		{"ben", "read", "denied\n  ben does not have read on /project/1.\n" + allow("ben")},
		{"carl", "read", "denied\n  The grant of read on /project to carl was revoked.\n  changed" + when + allow("carl")},
	} {
		want := clitest.Outcome{Code: cli.ExitDenied, Stdout: c.want}
		if strings.HasPrefix(c.want, "allowed") {
			want.Code = cli.ExitOK
		}
		clitest.Expect(t, want, "check", c.who, c.permission, "--on", "/project/1", "--explain")
	}
	clitest.Mentions(t, cli.ExitDenied, "\n  ben is denied:\n    ben has read on /a, /b\n    roles with this permission: editor\n", "check ben read --on /project/1 --details")
	clitest.Stage(t, "revoke carl --permission other --on /project")
	if got := clitest.Remit(t, "check", "carl", "read", "--on", "/project/1"); got.Stderr != "" {
		t.Errorf("a check doubts the name of somebody who had grants: %s", got.Stderr)
	}
	clitest.Fails(t, "remit: --explain takes exactly one permission and one resource\nhint: run remit check --help for usage\n", "check", "anna", "read", "write", "--on", "/", "--explain")
}

// A denial names the change that took the permission away.
func TestExplainLostAccess_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	clitest.StartEmptyNode(t)
	setUp := func(project string, commands ...string) {
		clitest.Stage(t, "project create "+project)
		for _, command := range append([]string{"permission create read", "role create old --permission read", "group create a ben", "group create eng anna group:a"}, commands...) {
			clitest.Stage(t, command+" --project "+project)
		}
	}
	explain := func(project, who string) []string {
		return []string{"check", who, "read", "--on", "/a/1", "--explain", "--project", project}
	}
	const toGroup = "grant group:eng --role old --on /a"
	for i, c := range []struct{ who, grant, change, want string }{
		{"anna", "grant anna --role reader --on /a", "role create reader --replace --yes", "anna had read through role reader, which no longer gives it"},
		{"anna", "grant anna --role direct --on /a", "role update direct --remove-permission read --yes", "anna had read through role direct, which no longer gives it"},
		{"anna", "grant anna --role reader --on /a", "role delete reader --yes", "anna had read through role reader, which was deleted"},
		{"anna", toGroup, "group delete eng --yes", "anna had read through group:eng, which was deleted"},
		{"anna", toGroup, "group remove eng anna --yes", "anna is no longer in group:eng, which gives read"},
		{"ben", toGroup, "group remove eng group:a --yes", "ben's group group:a is no longer in group:eng, which gives read"},
		{"anna", toGroup, "revoke group:eng --role old --on /a", "The grant of role old on /a to group:eng was revoked"},
	} {
		project := fmt.Sprint("changed", i)
		setUp(project, "role create reader --role old", "role create direct --permission read", c.grant, c.change+" --reason tidy")
		if got := clitest.Remit(t, explain(project, c.who)...).Stdout; !regexp.MustCompile("\n  " + c.want + "\\.\n  changed \\S+Z with key root: tidy\n").MatchString(got) {
			t.Errorf("printed %s, want %s", got, c.want)
		}
	}

	expiries := []struct{ who, grant, change, want string }{
		{"anna", "grant anna --role old --on /a", "revoke anna --role old --on /a", "The grant of role old on /a to anna expired at"},
		{"anna", toGroup, "revoke group:eng --role old --on /a", "The grant of role old on /a to group:eng expired at"},
		{"anna", toGroup, "group remove eng anna --yes", "The membership of anna in group:eng expired at"},
		{"ben", toGroup, "group remove eng group:a --yes", "The membership of ben's group group:a in group:eng expired at"},
	}
	for i, c := range expiries {
		project := fmt.Sprint("expired", i)
		setUp(project, c.grant)
		for limit := range clustertest.Limits(time.Second) { // the expiry must not have passed when the node gets it
			if clitest.Remit(t, strings.Fields(c.change+" --project "+project+" --at "+time.Now().Add(limit).Format(time.RFC3339Nano))...).Code == cli.ExitOK {
				break
			}
		}
	}
	for i, c := range expiries {
		clitest.Eventually(t, "\n  "+c.want+" 20", explain(fmt.Sprint("expired", i), c.who)...)
	}
}

func TestFilter(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Stage(t, "permission create read", "grant anna --permission read --on /a")
	var stdout, stderr bytes.Buffer
	code := clitest.Run(t.Context(), t, []string{"filter", "anna", "read"}, strings.NewReader(strings.Repeat("/a\n/b\n\n", 1000)), &stdout, &stderr)
	if got := clitest.Remit(t, "filter", "anna", "read"); got.Stderr != "No resources were read from standard input.\n" {
		t.Errorf("without input it printed %+v", got)
	}
	if code != 0 || stdout.String() != strings.Repeat("/a\n", 1000) {
		t.Errorf("printed %d bytes, and %.200q", stdout.Len(), stderr.String())
	}
	if sent := clitest.Last[*accessv1.FilterRequest](t, f); len(sent.ResourceUris) != 1000 || sent.Permission != "read" || sent.PrincipalId != "anna" {
		t.Errorf("sent %d resources", len(sent.ResourceUris))
	}
}
