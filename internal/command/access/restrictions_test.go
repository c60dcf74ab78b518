package access_test

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

// startRestricted is StartTenants in which read requires visible, which everyone has on what is not secret, and write requires a plan.
func startRestricted(t *testing.T) {
	t.Helper()
	clitest.StartTenants(t)
	clitest.Stage(t, "permission create visible --reserved", "permission create plan --reserved", "role create open --permission visible --if secret=no",
		"grant --everyone --role open --on /ws", "permission update read --add-requirement visible")
	clitest.Succeeds(t, "permission", "update", "write", "--add-requirement", "plan on /ws/*")
}

func TestExplainRestrictions(t *testing.T) {
	t.Parallel()
	startRestricted(t)
	clitest.Stage(t, "stop anna --on /ws/2 --reason unpaid", "stop --everyone --on /ws/2/doc --permission read --permission write", "grant ben --permission write --on /x")
	clitest.Replay(t, []clitest.Transcript{
		{"check anna read --on /ws/1/doc --value secret=no --explain", 0, `
allowed
  by role viewer on /ws/1 through group:eng@/ws/1, granted <any>
  read requires visible: met by role open if 'secret = no' on /ws for everyone
`},
		{"check anna read --on /ws/1/doc --value secret=yes --details", 1, `
denied
  read requires visible, but role open on /ws applies only if secret = no, and secret is yes.
  anna is denied:
    role viewer on /ws/1 through group:eng@/ws/1 would allow it
    access was lost <any>
    read requires visible: not met
      role open on /ws requires secret = no: secret is yes
      roles with this permission: open
`},
		{"check anna read --on /ws/2/new --explain", 1, `
denied
  anna is stopped on /ws/2.
  changed <any>: unpaid
  to lift the stop: remit start anna --on /ws/2
  for the full explanation, add --details
`},
		{"check ben read --on /ws/2/doc --value secret=no --explain", 1, `
denied
  Everyone is stopped on /ws/2/doc for read.
  changed <any>
  to lift the stop: remit start --everyone --on /ws/2/doc --permission read
  for the full explanation, add --details
`},
	}...)
	clitest.Says(t, cli.ExitDenied, strings.Fields("check ben read --on /ws/2/doc --value secret=no --details"),
		"\n    everyone is stopped on /ws/2/doc for read, write\n", "role reviewer@/ws/2 (includes viewer) on /ws/2/doc would allow it\n")
	clitest.Says(t, cli.ExitDenied, strings.Fields("check ben write --on /ws/1/doc --explain"),
		"\n  write requires plan, but ben does not have plan on /ws/1.\n", "\n  plan is reserved, so a tenant cannot grant it.\n")
	clitest.Mentions(t, cli.ExitDenied, "but no path on or above /x matches /ws/*.", "check ben write --on /x --explain")
	clitest.Says(t, cli.ExitDenied, strings.Fields("check anna write --on /ws/1 --details"), "A grant alone would not help: write also requires plan.", "write requires plan on /ws/1: not met")
	clitest.Succeeds(t, "role", "create", "office", "--permission", "plan", "--if", "ip within 10.0.0.0/8")
	clitest.Stage(t, "grant ben --role office --on /ws/1")
	clitest.Mentions(t, cli.ExitDenied, "ip is 10.1.2.3:80, which is not an IP address", "check ben write --on /ws/1/doc --value ip=10.1.2.3:80 --explain")
}

func TestListsWithRestrictions(t *testing.T) {
	t.Parallel()
	startRestricted(t)
	clitest.Stage(t, "stop anna --on /ws/1/doc", "grant carl --permission read --on /ws/1", "grant group:sso --permission write --on /ws/2")
	clitest.Says(t, cli.ExitOK, strings.Fields("who read --on /ws/1 --below --groups"), "anna on /ws/1/doc", "read if 'secret = no' on /ws/1")
	const script = "who read --on /ws/1 --below --groups --value secret=no -o json"
	clitest.Mentions(t, cli.ExitError, "hint: add --stop-exceptions", script+" --exceptions")
	clitest.Says(t, cli.ExitOK, strings.Fields(script+" --stop-exceptions"), `"principal_id": "anna"`, `"resource_uri": "/ws/1/doc"`)
	clitest.Mentions(t, cli.ExitOK, "note: the list is incomplete: members of group:sso may", "who write --on /ws/2")
	clitest.Mentions(t, cli.ExitOK, `"incomplete": true`, "who write --on /ws/2 -o json")
	clitest.Mentions(t, cli.ExitOK, "/ws/1     /ws/1/doc  role viewer", "where anna read --below /ws/1 --value secret=no")
	clitest.Mentions(t, cli.ExitError, "is closed or stopped", "where anna read --below /ws/1 --value secret=no -o json")
}

func TestCommandsMentionStops(t *testing.T) {
	t.Parallel()
	clitest.StartTenants(t)
	clitest.Stage(t, "stop ben --on /ws/1", "stop --everyone --on /ws/1/a --permission write", "grant carl --role viewer --on /ws/1/b")
	for _, step := range [][]string{
		{"resource show /ws/1/a/x", "Stopped:   ben on /ws/1\n           everyone on /ws/1/a for write\n"},
		{"resource show /ws/1 -o json", `"principal_id": "ben"`},
		{"grants ben", "note: ben is stopped on /ws/1\n"},
		{"grants carl --on /ws/1/a", "note: everyone is stopped on /ws/1/a for write\n"},
		{"principal remove ben --on /ws/1 --yes", "note: ben stays stopped on /ws/1\n"},
		{"resource move /ws/1/a /ws/1/c --dry-run", "would move the stop of everyone on /ws/1/a for write\n"},
		{"resource remove /ws/1/a --yes", "the stop of everyone on /ws/1/a for write stays; --remove-stops lifts it\n"},
		{"resource remove /ws/1 --yes", "2 stops there stay: remit stop --list --on /ws/1 lists them"},
	} {
		clitest.Mentions(t, cli.ExitOK, step[1], step[0])
	}
	clitest.Replay(t, []clitest.Transcript{
		{"resource move /ws/1/a /ws/1/c --yes", 0, "there are no grants on /ws/1/a or below it\nmoved the stop of everyone on /ws/1/a for write\n"},
		{"resource remove /ws/1 --remove-stops --yes", 0, "lifted 2 stops on /ws/1 and below it\n"},
	}...)
	clitest.Lists(t, 0, "stop --list --on /")
}

func TestMoveOutFromUnderAStop(t *testing.T) {
	t.Parallel()
	clitest.StartTenants(t)
	clitest.Stage(t, "grant carl --permission read --on /ws/1/a", "grant carl --permission read --on /ws/1/b", "stop carl --on /ws/1")
	for _, flags := range []string{"--yes", "--yes -o json", "--dry-run"} {
		clitest.Mentions(t, cli.ExitError, "out from under the stop of carl on /ws/1", "resource move /ws/1/a /ws/3/a "+flags)
	}
	clitest.ExpectAccess(t, "!carl read /ws/3/a")

	clitest.Stage(t, "resource move /ws/1/a /ws/3/a --yes --leave-stops")
	clitest.Stage(t, "stop carl --on /ws/4", "resource move /ws/1/b /ws/4/b --yes")
	clitest.ExpectAccess(t, "carl read /ws/3/a; !carl read /ws/4/b")
}

func TestWarningsAboutRequirements(t *testing.T) {
	t.Parallel()
	startRestricted(t)
	clitest.Stage(t, "permission create member", "permission create share --add-requirement member --add-requirement read",
		"role create mixed --permission plan --permission share")
	for flags, want := range map[string]string{
		"--permission plan": "", "--role open": "", "--permission member": "note: everyone will meet the requirement of member",
		"--permission read": "public", "--role mixed": "public", "--permission plan --permission share": "public",
	} {
		got := clitest.Succeeds(t, strings.Fields("grant --everyone --dry-run --on /ws/9 "+flags)...).Stderr
		if !strings.Contains(got, want) || want == "" && got != "" || want != "public" && strings.Contains(got, "public") {
			t.Errorf("%s: %s", flags, got)
		}
	}
	const cut = "warning: closing /ws/1/doc also cuts off grants of visible above it: without a grant of that there, read will be denied\n"
	if got := clitest.Succeeds(t, strings.Fields("resource close /ws/1/doc --keep anna --yes")...).Stderr; !strings.Contains(got, cut) || strings.Contains(got, "plan") {
		t.Error(got)
	}
	if got := clitest.Succeeds(t, strings.Fields("resource close /ws/2 --dry-run")...).Stderr; strings.Contains(got, "plan") || strings.Contains(got, "cuts off grants of member") ||
		!strings.Contains(got, "may also cut off member, if requests supply it through a parent") {
		t.Error(got)
	}
	clitest.Stage(t, "grant --everyone --permission plan --on /ws")
	clitest.Mentions(t, cli.ExitOK, "cuts off grants of plan above it", "resource close /ws/2 --dry-run")
}

func TestMismatchesOfRestrictions(t *testing.T) {
	t.Parallel()
	startRestricted(t)
	clitest.Stage(t, "stop anna --on /ws/2")
	clitest.Remit(t, strings.Fields("check anna read --on /ws/2 --expected allowed")...)
	clitest.Remit(t, strings.Fields("check ben write --on /ws/1/doc --expected allowed")...)
	clitest.Says(t, cli.ExitDenied, []string{"mismatches"}, "a stop applies on /ws/2", "a requirement is not met on /ws/1/doc")
}

// A gate whose parent was left out is not met by a grant on the resource, which no stop on the gate would block.
func TestExplainSuggestsNoBypass(t *testing.T) {
	t.Parallel()
	clitest.StartTenants(t)
	clitest.Stage(t, "permission create enter", "permission update read --add-requirement enter")
	explain := strings.Fields("check anna read --on /ws/1/doc --explain")
	clitest.Says(t, cli.ExitDenied, explain, "to grant it: remit grant anna --permission enter --on /ws/1/doc")
	for _, step := range [][]string{
		{"enter is reserved: a direct grant could bypass its rule", "permission update enter --reserved"},
		{"send that parent with the check", "grant --everyone --permission enter --on /ws/*/gate"},
		{"send that parent with the check", "permission update enter --reserved=false"},
	} {
		clitest.Stage(t, step[1])
		if got := clitest.Remit(t, explain...).Stdout; !strings.Contains(got, step[0]) || strings.Contains(got, "remit grant") {
			t.Errorf("after %s: %s", step[1], got)
		}
	}
}

func TestPublicThroughRequirements(t *testing.T) {
	t.Parallel()
	startRestricted(t)
	clitest.Stage(t, "grant --everyone --permission plan --on /ws/1", "grant --everyone --permission write --on /ws/2/wiki",
		"permission create see", "permission create edit --add-requirement see")
	clitest.Prints(t, "linked /ws/1/a to /ws/1/b\n", strings.Fields("resource link /ws/1/a --to /ws/1/b")...)
	clitest.Mentions(t, cli.ExitOK, "everyone gains a required permission\n", "grant --everyone --permission plan --on /ws/3 --dry-run")
	clitest.Says(t, cli.ExitOK, strings.Fields("grant --everyone --permission plan --on /ws/2 --dry-run"), "everyone gains access\n",
		"warning: everyone is already granted write on /ws/2/wiki, so meeting its requirement makes that public")
	clitest.Mentions(t, cli.ExitOK, "already granted write on /ws/2/wiki,", "grant --everyone --permission plan --on /ws/* --dry-run")
	clitest.Mentions(t, cli.ExitOK, "everyone gains a required permission\n", "grant --everyone --permission plan --on /ws/*/gate --dry-run")
	clitest.Mentions(t, cli.ExitOK, "Anonymous users will also pass a direct check of see", "grant --everyone --permission see --on /ws/1/c")
	clitest.Mentions(t, cli.ExitOK, "Anonymous users will also pass a direct check of see", "resource link /ws/1/d --to /ws/1/c")
	clitest.Stage(t, "grant --everyone --permission write --on /ws/1/b")
	clitest.Mentions(t, cli.ExitOK, "/ws/1/b is public, so this link makes /ws/1/e public too", "resource link /ws/1/e --to /ws/1/b")
}
