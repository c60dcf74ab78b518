package deploy_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

const (
	platform = `
owns: [permissions, roles, groups, /org]
permissions: {org.read: , org.manage: }
roles: {member: [org.read], admin: [org.read, org.manage]}
groups: {"group:staff": [anna]}
grants: {/org/acme: {anna: admin}}
types: {org: "/org/{org}", team: "/team/{id:int}"}
request_values: {mfa: bool}
enforce_types: false
`
	billing = `
owns: [/org]
permissions: {invoice.pay: }
roles: {accountant: {permissions: [invoice.pay], includes: [member]}}
grants: {/org/acme: {ben: accountant, "group:staff": accountant}}
types: {invoice: "/org/{org}/invoice/{id:int}"}
`
)

func replaced(text, from, to string) string { return strings.Replace(text, from, to, 1) }

func teamDeploys(t *testing.T, team, policy, flags string, code int, texts ...string) {
	t.Helper()
	clitest.Says(t, code, command(t, flags, "policy.yaml", policy, "remit.yaml", "deployment: "+team), texts...)
}

func says(t *testing.T, line string, code int, texts ...string) {
	t.Helper()
	clitest.Says(t, code, strings.Fields(line), texts...)
}

func exported(t *testing.T) string {
	t.Helper()
	return clitest.Succeeds(t, "export", "--format", "yaml").Stdout
}

func startTeams(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	teamDeploys(t, "platform", platform, "", cli.ExitOK, "deployed")
	teamDeploys(t, "billing", billing, "", cli.ExitOK, "deployed")
}

func TestTeamsShareAProject(t *testing.T) {
	startTeams(t)
	teamDeploys(t, "platform", platform, "--check", cli.ExitOK, "matches the files")
	teamDeploys(t, "billing", billing, "--check", cli.ExitOK, "matches the files")
	says(t, "check ben org.read --on /org/acme/invoice/7", cli.ExitOK)
	says(t, "type list", cli.ExitOK, "invoice", "team")
	says(t, "deployment list", cli.ExitOK, "billing", "platform", "root")
	says(t, "deployment show billing", cli.ExitOK, "accountant", "role member (platform)", "group group:staff (platform)")
	says(t, "deployment show platform -o json", cli.ExitOK, `"used_by"`, `"deployment": "billing"`)
	says(t, "deployment show nobody", cli.ExitError, "no deployment")
	says(t, "role list", cli.ExitOK, "DEPLOYMENT", "billing")
	says(t, "role get accountant", cli.ExitOK, "Deployment", "billing")
	says(t, "unmanaged --check", cli.ExitOK)

	teamDeploys(t, "platform", replaced(platform, "member: [org.read]", "member: []"), "", cli.ExitOK)
	says(t, "check ben org.read --on /org/acme", cli.ExitDenied)
	says(t, "check ben invoice.pay --on /org/acme", cli.ExitOK)
}

func TestNoTeamChangesAnothers(t *testing.T) {
	startTeams(t)
	const typed = "owns: [/team]\ngrants: {/team/1: {carl: member}}\nroles: {checked: {permissions: [org.read], if: [mfa = true]}}\n"
	teamDeploys(t, "support", typed, "", cli.ExitOK)
	before := exported(t)
	for _, c := range []struct{ team, policy, says string }{
		{"billing", replaced(billing, "roles: {", "roles: {admin: [invoice.pay], "), "role admin belongs to the deployment platform"},
		{"billing", replaced(billing, "permissions: {", "permissions: {org.read: , "), "permission org.read belongs to the deployment platform"},
		{"billing", billing + `groups: {"group:staff": [ben]}`, "group:staff belongs to the deployment platform"},
		{"billing", replaced(billing, "types: {", `types: {org: "/org/{org}", `), "type org belongs to the deployment platform"},
		{"billing", replaced(billing, "types: {", `types: {company: "/org/{org}", `), "do not go with the other types"},
		{"billing", billing + "request_values: {mfa: text}", "platform declares request value mfa too"},
		{"billing", replaced(billing, "ben:", "anna: {role: admin, until: 2099-01-01}, ben:"), "too, but differently"},
		{"billing", billing + "enforce_types: true", "could fail the checks of the deployment platform"},
		{"platform", replaced(platform, "member: [org.read], ", ""), "role member, which the deployment billing still uses"},
		{"platform", replaced(platform, `groups: {"group:staff": [anna]}`, ""), "which the deployment billing still uses"},
		{"platform", replaced(platform, `, team: "/team/{id:int}"`, ""), "of the deployment support would no longer fit"},
		{"platform", replaced(platform, "request_values: {mfa: bool}", ""), "role checked of the deployment support would no longer fit"},
	} {
		teamDeploys(t, c.team, c.policy, "--yes --accept-data-loss", cli.ExitError, "nothing was changed", c.says)
	}
	says(t, "deployment retire platform --yes", cli.ExitError, "still uses")
	clitest.Prints(t, before, "export", "--format", "yaml")
}

func TestApplyLeavesDeployments(t *testing.T) {
	startTeams(t)
	before := exported(t)
	apply := func(verb, policy string, code int, texts ...string) {
		t.Helper()
		args := command(t, "", "other.yaml", policy)
		clitest.Says(t, code, append(strings.Fields(verb), "-f", args[2]+"/other.yaml"), texts...)
	}
	for _, policy := range []string{
		"roles: {admin: [org.read]}", "roles: {member: [org.read, org.manage]}", "permissions: {org.read: {requires: [org.manage]}}",
		`types: {team: "/team/{id:uuid}"}`, "owns: [/org]\ngrants: {/org/acme: {anna: {role: admin, until: 2099-01-01}}}",
	} {
		apply("apply --yes", policy, cli.ExitError, "which the deployment platform declares")
		apply("diff", policy, cli.ExitDenied, "use remit deploy")
	}
	apply("apply --yes --prune", "owns: [permissions, roles, groups, /]\ntypes: {}\nlinks: {}", cli.ExitOK, "nothing to change")
	apply("apply --yes --prune", before, cli.ExitOK, "nothing to change")
	clitest.Prints(t, before, "export", "--format", "yaml")
	apply("apply", `types: {env: "/env/{name}"}`, cli.ExitOK, "+ type env")
	says(t, "type list", cli.ExitOK, "env", "invoice", "team")
}

func TestSharedRecordsGoWithTheLastTeam(t *testing.T) {
	startTeams(t)
	shared := func(policy string) string {
		return replaced(policy, "/org/acme: {", "/org/acme: {carl: member, dora: member, ") + "stops: [{principal: dora, on: /org/acme}]\n"
	}
	teamDeploys(t, "platform", shared(platform), "", cli.ExitOK)
	teamDeploys(t, "billing", shared(billing), "", cli.ExitOK)
	teamDeploys(t, "platform", platform, "--check", cli.ExitDenied, "carl: role member on /org/acme, which the deployment billing declares too")
	teamDeploys(t, "platform", platform, "", cli.ExitOK)
	teamDeploys(t, "platform", platform, "--check", cli.ExitOK)
	says(t, "check carl org.read --on /org/acme", cli.ExitOK)
	says(t, "check dora org.read --on /org/acme", cli.ExitDenied)
	teamDeploys(t, "billing", billing, "", cli.ExitOK)
	says(t, "check carl org.read --on /org/acme", cli.ExitDenied)
	if after := exported(t); strings.Contains(after, "dora") {
		t.Errorf("the shared stop or grant is left:\n%s", after)
	}
}

func TestEnforcementLastsWhileATeamWantsIt(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	const enforce = "enforce_types: true\n"
	teamDeploys(t, "platform", replaced(platform, "enforce_types: false\n", enforce), "", cli.ExitOK)
	teamDeploys(t, "billing", billing+enforce, "", cli.ExitOK)
	teamDeploys(t, "platform", platform, "", cli.ExitOK)
	says(t, "type list", cli.ExitOK, "The types are enforced")
	teamDeploys(t, "billing", billing, "", cli.ExitOK)
	says(t, "type list", cli.ExitOK, "The types are enforced")
	teamDeploys(t, "billing", billing+"enforce_types: false", "", cli.ExitOK)
	says(t, "type list", cli.ExitOK, "not enforced")
}

func TestHandOver(t *testing.T) {
	startTeams(t)
	says(t, "grant carl --role admin --on /team/1", cli.ExitOK)
	before := exported(t)
	says(t, "deployment release platform", cli.ExitError, "nothing to release")
	says(t, "deployment release platform --role admin --role accountant", cli.ExitError, "does not declare role accountant")
	says(t, "deployment release platform --mapping", cli.ExitError, "has no mapping")
	says(t, "deployment release platform --role admin --type team", cli.ExitOK, "released role admin", "released type team")
	teamDeploys(t, "billing", billing, "", cli.ExitOK, "nothing to deploy")

	taken := replaced(replaced(billing, "roles: {", "roles: {admin: [org.read, org.manage], "), "types: {", `types: {team: "/team/{id:int}", `)
	teamDeploys(t, "billing", taken, "", cli.ExitOK, "belongs to the files from now on")
	teamDeploys(t, "platform", platform, "", cli.ExitError, "belongs to the deployment billing")
	given := replaced(replaced(platform, ", admin: [org.read, org.manage]", ""), `, team: "/team/{id:int}"`, "")
	teamDeploys(t, "platform", given, "", cli.ExitOK)
	teamDeploys(t, "platform", given, "--check", cli.ExitOK)
	says(t, "role get admin", cli.ExitOK, "billing")
	clitest.Prints(t, before, "export", "--format", "yaml")
}

func TestRetire(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	teamDeploys(t, "platform", platform, "", cli.ExitOK)
	alone := exported(t)
	teamDeploys(t, "billing", billing, "", cli.ExitOK)
	says(t, "grant carl --role accountant --on /org/acme", cli.ExitOK)
	says(t, "deployment retire nobody --yes", cli.ExitError, "no deployment")
	says(t, "deployment retire billing --dry-run", cli.ExitOK, "- role accountant", "would retire")
	says(t, "deployment retire billing --yes", cli.ExitError, "carl", "--accept-data-loss")
	says(t, "deployment retire billing --accept-data-loss", cli.ExitError, "--yes")
	says(t, "deployment retire billing --yes --accept-data-loss", cli.ExitOK, "retired deployment billing")
	says(t, "deployment show billing", cli.ExitError, "no deployment")
	clitest.Prints(t, alone, "export", "--format", "yaml")

	says(t, "deployment retire platform --keep --yes", cli.ExitOK, "kept")
	teamDeploys(t, "core", platform, "", cli.ExitOK, "nothing to deploy")
	says(t, "role get admin", cli.ExitOK, "core")
	clitest.Prints(t, alone, "export", "--format", "yaml")
}

func TestRoleIsWhatTheFileSays(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Stage(t, "permission create read", "permission create edit", "role create viewer --permission read --permission edit")
	deploys(t, base, "--check", cli.ExitDenied, "added by hand", "role viewer: permission edit")
	deploys(t, base, "", cli.ExitError, "added to roles by hand", "--yes")
	deploys(t, base, "--yes", cli.ExitOK, "deployed")
	says(t, "check anna edit --on /a", cli.ExitDenied)

	says(t, "role update viewer --add-permission edit", cli.ExitError, `the deployment "default" declares the role "viewer"`)
	says(t, "role update viewer --rename reader", cli.ExitError, "remit deployment release")
	says(t, "permission create view --like read", cli.ExitError, "remit deployment release")
	says(t, "role update viewer --remove-permission read --yes", cli.ExitOK)
	says(t, "check anna read --on /a", cli.ExitDenied)
	deploys(t, base, "--check", cli.ExitDenied, "~ role viewer")
	deploys(t, base, "", cli.ExitOK, "deployed")
	says(t, "check anna read --on /a", cli.ExitOK)

	clitest.Stage(t, "grant ben --role viewer --on /b", "deployment release default --role viewer", "role update viewer --rename reader")
	deploys(t, strings.ReplaceAll(base, "viewer", "reader"), "", cli.ExitOK)
	says(t, "check ben read --on /b", cli.ExitOK)
	says(t, "check anna read --on /a", cli.ExitOK)
	says(t, "role get reader", cli.ExitOK, "default")
}

func TestDeclaredRequirementsStay(t *testing.T) {
	start(t)
	const required = "(owner is principal and mfa = true) or read"
	deploys(t, with("edit: Edit", "edit: {requires: ['"+required+"', {permission: read, on: /a/*}]}"), "", cli.ExitOK)
	clitest.Says(t, cli.ExitError, []string{"permission", "update", "edit", "--remove-requirement", required, "--yes"}, "must keep requiring")
	says(t, "permission update edit --add-requirement read --yes", cli.ExitOK)
	says(t, "permission update edit --remove-requirement read --yes", cli.ExitOK)
}

func TestRestrictionsOfTheFileCannotBeLifted(t *testing.T) {
	conditional := with("viewer: [read]", "viewer: {permissions: [read], if: [mfa = true]}")
	restricted := replaced(conditional, "edit: Edit", "edit: {description: Edit, requires: [read]}")
	const addCondition, addRequirement = "role update viewer --add-if mfa=true", "permission update edit --add-requirement read"
	for name, c := range map[string]struct {
		before      func(t *testing.T)
		isOperators bool
	}{
		"placed by the file": {func(*testing.T) {}, false},
		"placed by hand":     {func(t *testing.T) { clitest.Stage(t, addCondition, addRequirement) }, true},
		"placed by hand, and released": {func(t *testing.T) {
			clitest.Stage(t, addCondition, addRequirement)
			deploys(t, restricted, "", cli.ExitOK)
			clitest.Stage(t, "deployment release default --role viewer --permission edit")
		}, true},
		"released": {func(t *testing.T) {
			deploys(t, restricted, "", cli.ExitOK)
			clitest.Stage(t, "deployment release default --role viewer --permission edit")
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			start(t)
			c.before(t)
			deploys(t, restricted, "", cli.ExitOK)
			deploys(t, restricted, "--check", cli.ExitOK)
			deploys(t, restricted, "", cli.ExitOK)
			says(t, "role update viewer --remove-if mfa=true --yes", cli.ExitError, "must keep the condition")
			says(t, "permission update edit --remove-requirement read --yes", cli.ExitError, "must keep requiring")
			deploys(t, base, "", cli.ExitOK)
			if c.isOperators {
				deploys(t, base, "--check", cli.ExitDenied, "role viewer: if mfa", "edit requires read")
				clitest.Stage(t, "role update viewer --remove-if mfa=true --yes", "permission update edit --remove-requirement read --yes")
			}
			deploys(t, base, "--check", cli.ExitOK)
		})
	}
}

func TestKeptRoleStaysRestricted(t *testing.T) {
	start(t)
	deploys(t, with("viewer: [read]", "viewer: {permissions: [read], if: [mfa = true]}"), "", cli.ExitOK)
	deploys(t, with("viewer: [read]", "guest: [read]"), "", cli.ExitOK, "the file still uses it")
	says(t, "role update viewer --remove-if mfa=true --yes", cli.ExitError, "must keep the condition")
}

func TestDroppedGrantGoesAfterARename(t *testing.T) {
	startTeams(t)
	teamDeploys(t, "support", "owns: [/team]\ngrants: {/team/1: {carl: admin}}", "--for sam", cli.ExitOK)
	says(t, "deployment list", cli.ExitOK, "root for sam")
	clitest.Stage(t, "deployment release platform --role admin", "role update admin --rename owner")
	teamDeploys(t, "platform", strings.ReplaceAll(platform, "admin", "owner"), "", cli.ExitOK, "nothing to deploy")
	teamDeploys(t, "support", "permissions: {ticket.read: }", "--yes", cli.ExitOK)
	says(t, "check carl org.read --on /team/1", cli.ExitDenied)
}

func TestHandMadePermissionIsSplitOnlyOnceReleased(t *testing.T) {
	start(t)
	clitest.Stage(t, "permission create print")
	deploys(t, with("viewer: [read]", "viewer: [read, print]"), "", cli.ExitOK)
	says(t, "permission create shred --like print", cli.ExitError, "remit deployment release")
	says(t, "permission update print --rename shred", cli.ExitError, "remit deployment release")
	clitest.Stage(t, "deployment release default --permission print", "permission create copy --like print")
	deploys(t, with("viewer: [read]", "viewer: [read, print, copy]"), "", cli.ExitOK, "nothing to deploy")
	says(t, "permission create shred --like print", cli.ExitError, "remit deployment release")
}

func TestManyTeamsDeployAtOnce(t *testing.T) {
	start(t)
	var teams sync.WaitGroup
	const count = 8
	for i := range count {
		policy := fmt.Sprintf("roles: {role%d: [read]}\ntypes: {type%[1]d: /path%[1]d}\nenforce_types: false", i)
		teams.Go(func() { teamDeploys(t, fmt.Sprint("team", i), policy, "", cli.ExitOK, "deployed") })
	}
	teams.Wait()
	clitest.Lists(t, count, "type list")
}

func TestForgottenNameIsNoticedDespiteASharedGrant(t *testing.T) {
	startTeams(t)
	const shared = "owns: [/team]\ngrants: {/team/1: {carl: member}}\n"
	deploys(t, shared+"permissions: {ticket.read: }", "", cli.ExitOK)
	deploys(t, shared+"permissions: {page.read: }", "", cli.ExitError, "needs its own name")
}

func TestRequestValueOfAnotherTeamsRequirementStays(t *testing.T) {
	startTeams(t)
	teamDeploys(t, "billing", replaced(billing, "invoice.pay: ", "invoice.pay: {requires: [(mfa = true)]}"), "", cli.ExitOK)
	teamDeploys(t, "platform", replaced(platform, "request_values: {mfa: bool}", ""), "", cli.ExitError, "of the deployment billing would no longer fit")
}

func TestTestsMeetTheDeployedVersionOfADependency(t *testing.T) {
	startTeams(t)
	const tests = "tests: [ben may not org.manage on /org/acme]"
	deploy := command(t, "--check", "policy.yaml", billing+tests, "platform.yaml", platform, "remit.yaml", "{deployment: billing, depends_on: [platform.yaml]}")
	clitest.Says(t, cli.ExitOK, deploy, "1 assertion passed")
	teamDeploys(t, "platform", platform+"# a comment", "", cli.ExitOK)
	clitest.Says(t, cli.ExitOK, deploy, "another version")
	teamDeploys(t, "platform", replaced(platform, "member: [org.read]", "member: [org.read, org.manage]"), "", cli.ExitOK)
	clitest.Says(t, cli.ExitError, deploy, "another version", "1 of 1 assertion")
}

func TestOperatorsExpiryOutlastsAPeer(t *testing.T) {
	startTeams(t)
	const expiring = "anna: {role: admin, until: 2099-01-01T00:00:00Z}"
	clitest.Stage(t, "revoke anna --role admin --on /org/acme --at 2099-01-01T00:00:00Z")
	teamDeploys(t, "platform", replaced(platform, "anna: admin", expiring), "", cli.ExitOK)
	teamDeploys(t, "billing", replaced(billing, "ben:", expiring+", ben:"), "", cli.ExitOK)
	teamDeploys(t, "platform", replaced(platform, "anna: admin", expiring), "", cli.ExitOK)
	teamDeploys(t, "billing", billing, "", cli.ExitOK)
	teamDeploys(t, "platform", platform, "", cli.ExitOK, "nothing to deploy", "until 2099-01-01")
}
