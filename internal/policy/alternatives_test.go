package policy_test

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
)

const withAlternatives = `
owns: [permissions, /ws]
permissions:
  read:
    requires:
      - any:
          - if: |
              confidential = false
              status != "on hold"
          - {if: reporter is principal}
          - audit
  audit: {requires: [{if: mfa = true}]}
grants:
  /ws/1: {anna: [{permission: read}], ben: [{permission: read}, {permission: audit}]}
`

func TestAlternativesWorkWithOtherFeatures(t *testing.T) {
	t.Parallel()
	const rule = `(confidential = false and status != "on hold") or (reporter is principal) or audit`
	n := clitest.StartEmptyNode(t)
	says := func(code int, command string, texts ...string) string {
		t.Helper()
		return clitest.Says(t, code, strings.Fields(command), texts...)
	}
	says(0, "apply -f "+clitest.Saved(t, "a.yaml", withAlternatives), "+ permission read requires "+rule)
	says(1, "check anna read --on /ws/1 --value confidential=true --details", rule+": not met", "confidential is true", "no value for reporter", "audit: not met")
	says(1, "check ben read --on /ws/1 --details", "audit requires (mfa = true): not met")
	says(0, "check ben read --on /ws/1 --explain --value mfa=true", "met by audit")
	if who := says(0, "who read --on /ws/1 --value reporter=anna", "anna"); strings.Contains(who, "ben") {
		t.Errorf("ben is listed: %s", who)
	}
	says(cli.ExitError, "permission delete audit --yes", `"read" requires it`)
	exported := says(0, "export --format yaml", `{if: "mfa = true"}`)
	isUnchanged := func() { t.Helper(); says(0, "diff --prune -f "+clitest.Saved(t, "export.yaml", exported)) }
	isUnchanged()

	// An older client writes back the only field that it knows, and an older file may not mention requirements.
	read := []*permissionsv1.Requirement{{Permission: rule}}
	n.Apply(&changesv1.Change{Change: &changesv1.Change_UpdatePermissionRules{
		UpdatePermissionRules: &accessv1.UpdatePermissionRulesRequest{Permission: "read", RemoveRequirements: read, AddRequirements: read},
	}})
	const old = "owns: [permissions]\npermissions: {read: }\n"
	says(2, "apply --prune --yes -f "+clitest.Saved(t, "old.yaml", old), "permission audit, because another permission requires it")
	says(0, "apply --prune --yes -f "+clitest.Saved(t, "old.yaml", old+"managed_elsewhere: {permission: audit}"))
	isUnchanged()

	says(1, "diff -f "+clitest.Saved(t, "b.yaml", strings.Replace(withAlternatives, "- audit", "", 1)), "at least as strict", "ben loses")
	says(0, "apply --yes -f "+clitest.Saved(t, "c.yaml", strings.Replace(withAlternatives, `status != "on hold"`, "", 1)), "lifts a restriction")
	says(0, "undo --yes "+clitest.LastRevision(t))
	isUnchanged()
	says(0, "permission create copy --like read")
	says(0, "permission get copy", rule)
}

func TestInvalidAlternatives(t *testing.T) {
	t.Parallel()
	for written, want := range map[string]string{
		"{any: []}": "found none", "{if: }": "found none", "{any: [{any: [a]}]}": "cannot be nested", "{if: a = 1, permission: b}": "only one of",
		"{if: a = 1, on: /ws}": "only to a permission", "{if: 'a != x, y'}": "use a list", "{if: a = 1 or b}": "for alternatives",
		"{any: [{if: a = 1}, p]}": "require itself",
	} {
		clitest.Says(t, cli.ExitError, []string{"test", "-f", clitest.Saved(t, "a.yaml", "permissions: {p: {requires: ["+written+"]}}")}, want)
	}
}

func TestAmbiguousConditionThroughTheAPI(t *testing.T) {
	t.Parallel()
	n, texts := clitest.StartNode(t), []string{"status != archived, deleted"}
	tried, err := changesv1.NewChangesServiceClient(n.Conn).Apply(n.Ctx, &changesv1.ApplyRequest{ProjectName: "production", DryRun: true, Changes: []*changesv1.Change{
		{Change: &changesv1.Change_SetRoleConditions{SetRoleConditions: &accessv1.SetRoleConditionsRequest{Role: "viewer", Conditions: texts}}},
	}})
	if reason.Of(err) != "AMBIGUOUS_CONDITION" {
		t.Errorf("a dry run: got %v, %v", tried, err)
	}
	access := accessv1.NewAccessServiceClient(n.Conn)
	if _, err := access.ParseConditions(n.Ctx, &accessv1.ParseConditionsRequest{ProjectName: "production", Conditions: texts}); reason.Of(err) != "AMBIGUOUS_CONDITION" {
		t.Errorf("ParseConditions: got %v", err)
	}
	for _, r := range []*permissionsv1.Requirement{
		{Conditions: texts}, {Any: []*permissionsv1.Alternative{{}}}, {Permission: "other", Conditions: []string{"a = 1"}}, {On: "/a", Conditions: []string{"a = 1"}},
	} {
		request := &accessv1.UpdatePermissionRulesRequest{ProjectName: "production", Permission: "document.read", AddRequirements: []*permissionsv1.Requirement{r}}
		if _, err := access.UpdatePermissionRules(n.Ctx, request); reason.Of(err) != "INVALID_REQUIREMENT" {
			t.Errorf("%v: got %v", r, err)
		}
	}
}
