package main

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/cmd/remit/cli"
)

func TestKeyOfOneTenant(t *testing.T) {
	t.Parallel()
	startNode(t)
	expectIn := func(code int, command, want string) {
		t.Helper()
		got := remit(t, strings.Fields(command)...)
		if text := got.stdout + got.stderr; got.code != code || !strings.Contains(text, want) || strings.Contains(text, "other-user") {
			t.Errorf("remit %s: want exit code %d and %q, got %+v", command, code, want, got)
		}
	}
	stage(t, "grant anna --role viewer --on /ws/1", "grant other-user --role viewer --on /ws/2")
	expectIn(cli.ExitOK, "key create acme --scope /ws/1 --dry-run", "would create project key acme for project production, with the admin role editor on /ws/1")
	_, editor := createKey(t, "key create acme --scope /ws/1")
	_, viewer := createKey(t, "key create reports --scope /ws/1/ --admin-role viewer --until 8h")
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

	_, projectOwner := createKey(t, "key create owner --admin-role owner")
	expectIn(cli.ExitError, "key create no --scope /ws/1 --key "+projectOwner, "--scope requires an organisation key")
	expectIn(cli.ExitError, "key create no --scope /", "a scope must be below the root")
	expectIn(cli.ExitError, "key create no --scope /ws/1 --actor agent:1", "--actor cannot be combined with --scope")
	expectIn(cli.ExitError, "key create no --scope /ws/1 --admin-role boss", "expected owner, editor, viewer or auditor")

	// Whoever cannot grant the admin permissions leaves no valid key behind.
	id, creator := createKey(t, "admin key create creator --admin-role viewer")
	stage(t, "admin grant key:"+id+" --permission apiKeys.create --permission apiKeys.invalidate --on /")
	expectIn(cli.ExitError, "key create halfway --scope /ws/3 --key "+creator, "so it was invalidated")
	expectIn(cli.ExitOK, "key list --search halfway", "invalidated")
}
