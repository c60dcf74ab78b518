package access_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

// gatedPolicy has issues that inherit from their team, and whose checks also send a gate. Nobody has issue.audit's requirement.
const gatedPolicy = `
owns: [permissions, roles, /ws]
permissions:
  issue.read: {requires: [project.enter]}
  issue.share: {requires: [project.enter, {if: confidential = false}]}
  issue.audit: {requires: [auditor]}
  project.enter: {reserved: true}
  auditor: {reserved: true}
  team.read: {}
roles: {member: [issue.read, issue.share, issue.audit]}
everyone: {/ws/*/gate: {permission: project.enter}}
grants: {/ws/1/team/1: {dana: member}}
`

const gatedTypes = `
enforce_types: false
types:
  team: /ws/{ws:int}/team/{id:int}
  gate: /ws/{ws:int}/gate/{id:int}
  issue:
    path: /ws/{ws:int}/issue/{id:int}
    parents: ["/ws/{ws}/team/{team:int}", "/ws/{ws}/gate/{project:int}"]
    values: {confidential: "{confidential:bool}"}
`

func writePolicy(t *testing.T, policy string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "policy.yaml")
	if err := os.WriteFile(file, []byte(policy), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestOmittedParentsAreNoProof(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Succeeds(t, "apply", "--yes", "-f", writePolicy(t, gatedPolicy))
	clitest.Stage(t, "grant nina --permission team.read --on /ws/1/team/1", "group create eng", "group add eng ben",
		"grant group:eng --role member --on /ws/1/team/2", "grant ben --role member --on /ws/1/team/2",
		"resource link /ws/1/board --to /ws/1/team/2", "resource link /ws/1/board --to /ws/1/team/1")
	const withoutGate = " --on /ws/1/issue/8 --parent /ws/1/team/3 --details"
	const inOtherTeam = withoutGate + " --parent /ws/1/gate/0"
	for _, test := range []struct {
		name, command string
		exit          int
		want          string
	}{
		{
			"held behind a gate", "check dana issue.read" + withoutGate, cli.ExitDenied,
			"dana has issue.read on /ws/1/team/1, but only in requests that meet the requirement project.enter\n",
		},
		{
			"held behind a gate and a condition", "check dana issue.share" + withoutGate, cli.ExitDenied,
			"but only through a role with conditions, and in requests that meet the requirement project.enter\n",
		},
		{"the reason", "check dana issue.read -o json" + withoutGate, cli.ExitDenied, `"unmet_requirement": "project.enter"`},
		{"held behind a gate that is open", "check dana issue.read" + inOtherTeam, cli.ExitDenied, "dana has issue.read on /ws/1/team/1\n"},
		{"not granted", "check nina issue.read" + inOtherTeam, cli.ExitDenied, "nina is denied:\n    roles with"},
		{"no parent has the requirement", "check dana issue.audit" + inOtherTeam, cli.ExitDenied, "dana is denied:\n    roles with"},
		{"a list", "where dana issue.read", cli.ExitOK, "or below it, unless a request's parents meet a requirement."},
		{"a list of all permissions", "where dana", cli.ExitOK, "note: the list omits grants whose requirements only the parents of a request can meet"},
		{"a list through a link", "where dana issue.read --below /ws/1/board -o json", cli.ExitOK, `"depends_on_parents": true`},
		{"a list without a grant", "where nina issue.read", cli.ExitOK, "nina does not have issue.read on / or below it."},
		{"a list that no parent can change", "where dana issue.audit", cli.ExitOK, "dana does not have issue.audit on / or below it."},
		{"what a revocation leaves", "revoke ben --role member --on /ws/1/team/2", cli.ExitOK, "ben still has role member on /ws/1/team/2 through group:eng"},
		{"what a stop leaves", "stop dana --on /ws/1/team/2 --permission issue.read --yes", cli.ExitOK, "/ws/1/board"},
	} {
		t.Log(test.name)
		clitest.Mentions(t, test.exit, test.want, test.command)
	}
}

func TestOpeningAGateWarnsOfPublicGrants(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Stage(t, "permission create enter --reserved", "permission create read", "permission update read --add-requirement enter",
		"grant --everyone --permission read --on /ws/1/team/1")
	clitest.Says(t, cli.ExitOK, strings.Fields("grant --everyone --permission enter --on /ws/*/gate"),
		"everyone is already granted read on /ws/1/team/1", "in requests with a parent in /ws/*/gate")
}

func TestPreviewsWithRequestParents(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Succeeds(t, "apply", "--yes", "-f", writePolicy(t, gatedPolicy+gatedTypes))
	const others = "others may be affected through the parents sent with a request"
	for _, test := range []struct {
		command []string
		want    string
	}{
		{
			[]string{"permission", "update", "issue.read", "--add-requirement", "auditor"},
			"some principals may lose access\n  dana loses issue.read on /ws/1/team/1, but only in requests that meet the requirement project.enter\n",
		},
		{
			[]string{"permission", "update", "issue.share", "--remove-requirement", "if confidential = false"},
			"dana gains issue.share on /ws/1/team/1, and previously had it if confidential = false, but only in requests that meet the requirement project.enter\n",
		},
		{strings.Fields("resource close /ws/1/issue/7"), others},
		{strings.Fields("stop dana --on /ws/1/issue/7"), others},
		{strings.Fields("stop nina --on /ws/1/team/1"), "nobody gains or loses access"},
		{strings.Fields("resource close /ws/1/team/2"), "nobody gains or loses access"},
	} {
		clitest.Says(t, cli.ExitOK, append(test.command, "--dry-run"), test.want)
	}
}
