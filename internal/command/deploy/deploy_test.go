package deploy_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

func TestMain(m *testing.M) { clitest.Main(m) }

const base = `
owns: [permissions, roles, /a]
permissions: {read: Read, edit: Edit}
roles: {viewer: [read]}
grants: {/a: {anna: viewer}}
`

func with(from, to string) string { return strings.Replace(base, from, to, 1) }

// command returns remit deploy for a directory with some files, as names and contents.
func command(t *testing.T, flags string, files ...string) []string {
	dir := t.TempDir()
	for i := 0; i < len(files); i += 2 {
		if err := os.WriteFile(filepath.Join(dir, files[i]), []byte(files[i+1]), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return append([]string{"deploy", "--dir", dir}, strings.Fields(flags)...)
}

func deploys(t *testing.T, policy, flags string, code int, texts ...string) string {
	t.Helper()
	return clitest.Says(t, code, command(t, flags, "policy.yaml", policy), texts...)
}

func start(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	deploys(t, base, "", cli.ExitOK, "deployed to project")
}

func TestRollback(t *testing.T) {
	start(t)
	before := clitest.Succeeds(t, "export", "--format", "yaml").Stdout
	next := `
owns: [permissions, roles, groups, /a, /b]
permissions: {read: {requires: [visible]}, edit: {sensitive: true}, visible: {reserved: true}}
roles: {viewer: {permissions: [read, edit], if: [mfa = true]}, auditor: [read]}
groups: {"group:staff": [ben]}
grants: {/a: {anna: {role: viewer, until: 2099-01-31}}, /b: {"group:staff": auditor}}
stops: [{principal: carl, on: /b}]
closed: [/b/secret]
types: {a: /a, b: /b, secret: /b/secret}
request_values: {mfa: bool}
enforce_types: true
`
	deploys(t, next, "--check", cli.ExitDenied, "+ role auditor")
	deploys(t, next, "", cli.ExitOK, "deployed")
	deploys(t, next, "--check", cli.ExitOK, "matches the files")
	deploys(t, base, "", cli.ExitOK, "deployed")
	deploys(t, base, "--check", cli.ExitOK)
	clitest.Prints(t, before, "export", "--format", "yaml")
}

func TestOperatorsChangesStay(t *testing.T) {
	for name, c := range map[string]struct{ command, kept string }{
		"grant":       {"grant ben --role viewer --on /a", "ben"},
		"expiry":      {"revoke anna --role viewer --on /a --at 2099-02-01T00:00:00Z", "until 2099-02-01"},
		"sensitive":   {"permission update edit --sensitive", "permission edit: sensitive"},
		"requirement": {"permission update edit --add-requirement read", "edit requires read"},
		"condition":   {"role update viewer --add-if mfa=true", "role viewer: if mfa"},
	} {
		t.Run(name, func(t *testing.T) {
			start(t)
			clitest.Stage(t, c.command)
			before := clitest.Succeeds(t, "export", "--format", "yaml").Stdout
			deploys(t, base, "--check", cli.ExitDenied, "kept, although", c.kept)
			deploys(t, with("viewer: [read]", "viewer: [read], guest: [read]"), "", cli.ExitOK, "deployed")
			deploys(t, base, "", cli.ExitOK, "deployed")
			clitest.Prints(t, before, "export", "--format", "yaml")
		})
	}
}

func TestOperatorsTypesStay(t *testing.T) {
	start(t)
	clitest.Stage(t, "apply -f "+clitest.Saved(t, "types.yaml", "{owns: [], types: {a: /a}, enforce_types: false}"))
	deploys(t, base+"types: {a: {path: /a, subpaths: true}}", "", cli.ExitError, "no rollback restores, such as type a")
	deploys(t, base+"types: {b: /b}", "", cli.ExitOK, "add it to them):\n  type a")
	deploys(t, base+"types: {a: /a}", "", cli.ExitOK, "- type b", "a rollback removes it:\n  type a")
	clitest.Stage(t, "type enforce")
	deploys(t, base+"types: {}", "", cli.ExitOK, "nothing to deploy", "an operator enforces them")
	deploys(t, base, "", cli.ExitOK, "nothing to deploy", "an operator enforces them")
}

func TestFirstTypesAreEnforced(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	const typed = base + "types: {a: '/a/{id:int}'}\n"
	deploys(t, typed, "", cli.ExitOK, "~ enforce types: true")
	says(t, "check anna read --on /a/007", cli.ExitError, "fits no resource type")
	deploys(t, typed, "--check", cli.ExitOK, "matches the files")
	deploys(t, typed+"request_values: {mfa: bool}", "", cli.ExitOK, "deployed")
	says(t, "type list", cli.ExitOK, "The types are enforced")

	deploys(t, base, "", cli.ExitOK, "- type a")
	deploys(t, typed, "", cli.ExitError, "must say whether to enforce")
	deploys(t, typed+"enforce_types: true", "", cli.ExitOK, "~ enforce types: true")
	deploys(t, typed, "--check", cli.ExitOK, "matches the files")
	deploys(t, typed+"enforce_types: false", "", cli.ExitOK, "~ enforce types: false")
	deploys(t, typed, "--check", cli.ExitOK, "matches the files")
}

func TestStoppedPermissionKeepsItsRequirement(t *testing.T) {
	start(t)
	deploys(t, with("edit: Edit", "edit: Edit, b: B, a: {requires: [b]}"), "", cli.ExitOK)
	clitest.Stage(t, "stop anna --on /a --permission a --yes")
	deploys(t, base, "", cli.ExitOK, "permission a, because a stop on /a names it", "permission b, because a requires it")
	clitest.Stage(t, "start anna --on /a --permission a")
	deploys(t, base, "", cli.ExitOK, "- permission a", "- permission b")
	deploys(t, base, "--check", cli.ExitOK)
}

func TestUnrestorable(t *testing.T) {
	start(t)
	deploys(t, with("viewer: [read]", "viewer: [read], guest: [read]"), "", cli.ExitOK)
	clitest.Stage(t, "grant ben --role guest --on /b")
	deploys(t, base, "--dry-run", cli.ExitOK, "needs --accept-data-loss")
	var report struct {
		Unrestorable []string
		Deployed     bool
	}
	out := deploys(t, base, "--yes -o json", cli.ExitError, "nothing was changed")
	if err := json.Unmarshal([]byte(out), &report); err != nil || len(report.Unrestorable) != 1 || report.Deployed {
		t.Errorf("got %s, %v", out, err)
	}
	clitest.ExpectAccess(t, "ben read /b")
	deploys(t, base, "--accept-data-loss", cli.ExitOK, "deployed")
	clitest.ExpectAccess(t, "!ben read /b")
}

func TestOperatorsLimitsAreUnrestorable(t *testing.T) {
	start(t)
	clitest.Stage(t, "revoke anna --role viewer --on /a --at 2099-02-01T00:00:00Z", "permission update edit --sensitive")
	deploys(t, with(", edit: Edit", ""), "", cli.ExitError, "no rollback restores, such as permission edit: sensitive")
	deploys(t, with("anna: viewer", "ben: viewer"), "", cli.ExitError, "no rollback restores", "until 2099-02-01")
	deploys(t, with("anna: viewer", "anna: {role: viewer, until: 2099-01-15}"), "", cli.ExitError, "no rollback restores", "until 2099-02-01")
}

func TestAdoption(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Stage(t, "stop ben --on /a --yes")
	deploys(t, base+"stops: [{principal: ben, on: /a}]", "", cli.ExitOK, "a rollback removes it:\n  stop ben on /a")
	clitest.Stage(t, "role create ops --permission edit")
	deploys(t, with("viewer: [read]", "viewer: [read], ops: [edit]"), "", cli.ExitOK, "a rollback removes it:\n  role ops")
}

func TestStrayGroup(t *testing.T) {
	start(t)
	policy := strings.Replace(with("anna:", `"group:x":`), "roles,", "roles, groups,", 1)
	deploys(t, policy, "", cli.ExitOK)
	clitest.Stage(t, "group create group:x")
	deploys(t, policy, "--check", cli.ExitDenied, "whose members get what the file grants")
}

func TestApplicationsShareProject(t *testing.T) {
	start(t)
	const other = `{owns: [/b], permissions: {pay: Pay}, grants: {/b: {ben: [{permission: pay}]}}}`
	deploys(t, other, "", cli.ExitError, "replaces all that the previous deployment has declared")
	clitest.Stage(t, "apply -f "+clitest.Saved(t, "billing.yaml", other))
	deploys(t, base, "", cli.ExitOK, "nothing to deploy")
	clitest.ExpectAccess(t, "anna read /a; ben pay /b")
}

func TestConcurrentDeployments(t *testing.T) {
	start(t)
	roles := []string{"one", "two", "three"}
	policyWith := func(role string) string { return with("viewer: [read]", "viewer: [read], "+role+": [edit]") }
	var all sync.WaitGroup
	for _, role := range roles {
		all.Go(func() { deploys(t, policyWith(role), "", cli.ExitOK, "deployed") })
	}
	all.Wait()
	matches := 0
	for _, role := range roles {
		if clitest.Remit(t, command(t, "--check", "policy.yaml", policyWith(role))...).Code == cli.ExitOK {
			matches++
		}
	}
	if matches != 1 {
		t.Errorf("the project matches %d of the files", matches)
	}
}

func TestProjectFile(t *testing.T) {
	start(t)
	for _, c := range []struct {
		files []string
		code  int
		want  string
	}{
		{[]string{"rules.yaml", base, "remit.yaml", "\ufeffpolicy: rules.yaml\r\n"}, cli.ExitOK, "matches the files"},
		{[]string{"policy.yml", base, "remit.yaml", "# nothing yet\n"}, cli.ExitOK, "matches the files"},
		{[]string{"policy.yaml", base, "policy.yml", base}, cli.ExitError, "could be the policy"},
		{nil, cli.ExitError, "there is no policy.yaml"},
		{[]string{"remit.yaml", "policy: gone.yaml"}, cli.ExitError, "gone.yaml"},
		{[]string{"remit.yaml", "\npolcy: a.yaml"}, cli.ExitError, "field polcy not found\n"},
		{[]string{"remit.yaml", "generate: [{package: a}]"}, cli.ExitError, "needs the field file"},
		{[]string{"policy.yaml", base + "types: {a: /a}\nenforce_types: true", "remit.yaml", "generate: [{file: types.ts}]"}, cli.ExitDenied, "generated code that does not match"},
		{[]string{"policy.yaml", base, "mapping.yaml", "# later\n"}, cli.ExitError, "the mapping is empty"},
		{[]string{"policy.yaml", base, "mapping.yaml", "tables:\n  t: [grant: {to: a, role: viewr, on: /t}]"}, cli.ExitError, `line 2: role "viewr"`},
		{[]string{"policy.yaml", base, "mapping.yaml", "tables: {t: [close: {on: '/t/{id}'}]}"}, cli.ExitError, "needs a PostgreSQL URL"},
	} {
		clitest.Says(t, c.code, command(t, "--check", c.files...), c.want)
	}
}

func TestRollbackAfterTheRenameOfAStoppedPermission(t *testing.T) {
	start(t)
	stopping := base + "stops: [{principal: anna, on: /a, permissions: [edit]}]"
	deploys(t, stopping, "", cli.ExitOK)
	clitest.Stage(t, "deployment release default --permission edit", "permission update edit --rename change")
	deploys(t, stopping, "", cli.ExitOK, "deployed")
	says(t, "stop --list --on /a", cli.ExitOK, "edit")
}

func TestDeploymentLeavesWhatOthersTakeOver(t *testing.T) {
	start(t)
	deploys(t, base+"closed: [/a/secret]\ngroups: {staff: [ben]}", "", cli.ExitOK)
	before := exported(t)
	handedOver := base + "managed_elsewhere: [closed, {group: staff}]"
	deploys(t, handedOver, "", cli.ExitOK, "nothing to deploy")
	deploys(t, handedOver, "--check", cli.ExitOK)
	clitest.Prints(t, before, "export", "--format", "yaml")
}

func TestAdoptedGrantCanBeRenewed(t *testing.T) {
	start(t)
	clitest.Stage(t, "grant ben --role viewer --on /a --until 2098-01-01T00:00:00Z")
	until := func(year string) string {
		return with("anna: viewer", "anna: viewer, ben: {role: viewer, until: "+year+"-01-01T00:00:00Z}")
	}
	deploys(t, until("2098"), "", cli.ExitOK, "belongs to the files from now on")
	deploys(t, until("2099"), "", cli.ExitOK, "deployed")
	deploys(t, until("2099"), "--check", cli.ExitOK)
}
