package role_test

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

func TestPermissionRules(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Stage(t, "permission create plan --reserved", "permission create visible", "permission create view --description Views",
		"grant anna --permission view --on /ws/1")
	clitest.Says(t, cli.ExitOK, []string{"permission", "update", "view", "--add-requirement", "plan on /ws/*", "--dry-run"}, "would change permission view\n")
	clitest.Prints(t, "allowed\n", "check", "anna", "view", "--on", "/ws/1")

	clitest.Says(t, cli.ExitOK, []string{"permission", "update", "view", "--add-requirement", "plan on /ws/*/", "--add-requirement", "visible"},
		"Description:  Views\n", "Requires:     plan on /ws/*\n              visible\n")
	clitest.Mentions(t, cli.ExitDenied, "denied", "check anna view --on /ws/1")
	clitest.Prints(t, `
NAME     DESCRIPTION  RESERVED  REQUIRES
plan     -            yes       -
view     Views        -         plan on /ws/*, visible
visible  -            -         -
`, "permission", "list")

	// One transaction has all flags, so a failure changes nothing.
	clitest.Mentions(t, cli.ExitError, `permission "nothing" does not exist`, "permission update view --rename see --add-requirement nothing")
	clitest.Mentions(t, cli.ExitError, `permission "nothing" does not exist`, "permission create edit --add-requirement nothing")
	clitest.Mentions(t, cli.ExitError, "does not exist", "permission get edit")
	clitest.Says(t, cli.ExitOK, strings.Fields("permission update view --rename see --remove-requirement visible --reserved"),
		"Name:         see\nDescription:  Views\n", "Reserved:     yes\nRequires:     plan on /ws/*\n",
		"note: this lifts a restriction: view will no longer require visible\n")
	clitest.Mentions(t, cli.ExitOK, "Requires:     plan on /ws/*\n", "permission create see --replace")
	clitest.Mentions(t, cli.ExitOK, "note: this lifts a restriction: tenants", "permission update see --reserved=false")
	if got := clitest.Field(t, "permission create edit --add-requirement see", "name"); got != "edit" {
		t.Errorf("the JSON has the name %q", got)
	}

	f.Edits = func(response any) error {
		if applied, ok := response.(*changesv1.ApplyResponse); ok && len(applied.Results) > 0 {
			applied.Results[0].Result = &changesv1.Result_UpdatePermissionRules{UpdatePermissionRules: &accessv1.UpdatePermissionRulesResponse{Warnings: []string{"look"}}}
		}
		return nil
	}
	clitest.Says(t, cli.ExitOK, strings.Fields("permission update edit --reserved"), "warning: look\n", "Reserved:     yes\n")
}

func TestPermissionRulesMistakes(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Stage(t, "permission create a", "permission create b --add-requirement a")
	for _, wrong := range []string{"", "a on ", "a on", "a,b", "a on ws", "a /ws/*", " on /ws/*"} {
		clitest.Says(t, cli.ExitError, []string{"permission", "update", "b", "--add-requirement", wrong}, "remit: --add-requirement ")
	}
	clitest.Fails(t, `remit: permission "b" has no requirement "a on /ws/*": it requires a`+"\n", "permission", "update", "b", "--remove-requirement", "a on /ws/*")
	clitest.Mentions(t, cli.ExitError, "is in both", "permission update b --add-requirement a --remove-requirement a")
	clitest.Mentions(t, cli.ExitError, "hint: remit permission list shows the requirements", "permission update a --add-requirement b")
}

func TestPermissionInUse(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Stage(t, "permission create a", "permission create b --add-requirement a", "stop anna --on /ws/1 --permission b")
	clitest.Mentions(t, cli.ExitError, "hint: remit permission get b shows its requirements", "permission delete a")
	clitest.Mentions(t, cli.ExitError, "hint: remit stop --list --on / --permission b lists them", "permission delete b")
	clitest.Lists(t, 1, "stop --list --on / --permission b")
}
