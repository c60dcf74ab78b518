package organisation_test

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

func TestKeyOfOneTenant(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	expectIn := func(code int, command, want string) {
		t.Helper()
		got := clitest.Remit(t, strings.Fields(command)...)
		if text := got.Stdout + got.Stderr; got.Code != code || !strings.Contains(text, want) || strings.Contains(text, "other-user") {
			t.Errorf("remit %s: want exit code %d and %q, got %+v", command, code, want, got)
		}
	}
	clitest.Stage(t, "grant anna --role viewer --on /ws/1", "grant other-user --role viewer --on /ws/2")
	expectIn(cli.ExitOK, "key create acme --scope /ws/1 --dry-run", "would create project key acme for project production, with the admin role editor on /ws/1")
	_, editor := clitest.CreateKey(t, "key create acme --scope /ws/1")
	_, viewer := clitest.CreateKey(t, "key create reports --scope /ws/1/ --admin-role viewer --until 8h")
	editor, viewer = " --key "+editor, " --key "+viewer

	expectIn(cli.ExitOK, "who --on /ws/1"+viewer, "anna") // before the project has any scoped role or group
	expectIn(cli.ExitError, "grant ben --role viewer --on /ws/1"+viewer, "principal.assignment.create")
	for _, c := range [][2]string{
		{"role create reviewer --scope /ws/1 --permission document.read", "reviewer@/ws/1"},
		{"group create eng --scope /ws/1", "eng@/ws/1"},
		{"group add eng@/ws/1 ben", "added 1 member"},
		{"grant group:eng@/ws/1 --role reviewer@/ws/1 --role editor --on /ws/1/docs --dry-run", "ben"},
		{"grant group:eng@/ws/1 --role reviewer@/ws/1 --role editor --on /ws/1/docs", "/ws/1/docs"},
		{"check ben document.read --on /ws/1/docs --explain", "eng@/ws/1"},
		{"where ben document.read --below /ws/1", "/ws/1/docs"},
		{"grants anna --on /ws/1", "viewer"},
		{"export --on /ws/1", "ben"},
		{"history", "reviewer@/ws/1"},
		{"permission list", "document.read"},
		{"role list", "viewer"},
		{"resource close /ws/1/docs --yes", "/ws/1/docs"},
		{"principal remove ben --on /ws/1 --yes", "ben"},
		{"role delete reviewer@/ws/1 --yes", "reviewer@/ws/1"},
		{"resource remove /ws/1/docs --yes", "/ws/1/docs"},
		{"undo --by acme --since 1h --yes", ""},
	} {
		expectIn(cli.ExitOK, c[0]+editor, c[1])
	}
	expectIn(cli.ExitError, "who --on /ws/2"+editor, "/project/production/resource/ws/2")

	_, projectOwner := clitest.CreateKey(t, "key create owner --admin-role owner")
	expectIn(cli.ExitError, "key create no --scope /ws/1 --key "+projectOwner, "--scope requires an organisation key")
	expectIn(cli.ExitError, "key create no --scope /", "a scope must be below the root")
	expectIn(cli.ExitError, "key create no --scope /ws/1 --actor agent:1", "--actor cannot be combined with --scope")
	expectIn(cli.ExitError, "key create no --scope /ws/1 --admin-role boss", "expected owner, editor, viewer or auditor")

	// Whoever cannot grant the admin permissions leaves no valid key behind.
	id, creator := clitest.CreateKey(t, "admin key create creator --admin-role viewer")
	clitest.Stage(t, "admin grant key:"+id+" --permission apiKeys.create --permission apiKeys.invalidate --on /")
	expectIn(cli.ExitError, "key create halfway --scope /ws/3 --key "+creator, "so it was invalidated")
	expectIn(cli.ExitOK, "key list --search halfway", "invalidated")
}

func TestAdminKeys(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, "<secret>\n", "created organisation key ops (<id>), with the admin role owner\nIts secret is shown only once:\n"},
		"admin", "key", "create", "ops", "--admin-role", "owner")
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, "<secret>\n", "created cluster key backup (<id>)\nIts secret is shown only once:\n"},
		"admin", "key", "create", "backup", "--cluster")
	clitest.Prints(t, `
NAME    KIND          STATE  CREATED               ID                                    CAN DO
backup  cluster       valid  YYYY-MM-DDThh:mm:ssZ  <id>  cluster operations
ops     organisation  valid  YYYY-MM-DDThh:mm:ssZ  <id>  owner
root    cluster       valid  YYYY-MM-DDThh:mm:ssZ  <id>  cluster operations; owner
`, "admin", "key", "list")
	id := clitest.Last[*organisationv1.CreateAPIKeyResponse](t, f).GetApiKey().GetId()
	clitest.Prints(t, "invalidated key "+id+"\n", "admin", "key", "invalidate", id)
	if got := clitest.Last[*organisationv1.InvalidateAPIKeyRequest](t, f); got.GetProjectName() != "remit" {
		t.Errorf("sent %v", got)
	}
}
