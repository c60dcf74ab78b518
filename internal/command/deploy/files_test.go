package deploy_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

// A tree has the contents of files by their paths. One that starts with an arrow is a symbolic link.
type tree map[string]string

// write returns a new directory with the files of several trees, of which later ones win.
func write(t *testing.T, trees ...tree) string {
	t.Helper()
	dir := t.TempDir()
	for _, files := range trees {
		for name, content := range files {
			path := filepath.Join(dir, name)
			err := os.MkdirAll(filepath.Dir(path), 0o700)
			if target, isLink := strings.CutPrefix(content, "-> "); err == nil && isLink {
				err = os.Symlink(target, path)
			} else if err == nil {
				err = os.WriteFile(path, []byte(content), 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	return dir
}

func inDirectory(dir, command string) []string { return append(strings.Fields(command), "--dir", dir) }

func TestMissingFiles(t *testing.T) {
	start(t)
	const mapping = "tables: {t: [close: {on: '/t/{id}'}]}"
	for _, c := range []struct {
		files tree
		want  string
	}{
		{tree{"remit.yml": "mapping: tables.yaml", "tables.yaml": mapping}, "tables.yaml needs a PostgreSQL URL"},
		{tree{"remit.yml": "", "remit.yaml": ""}, "could be the project file"},
		{tree{"remit.yaml": "mapping: gone.yaml"}, "gone.yaml: no such file"},
		{tree{"remit.yaml": "mapping:"}, "line 1: mapping has no value: name the file, or write mapping: none"},
		{tree{"remit.yaml": `mapping: ""`}, "mapping has no value"},
		{tree{"remit.yaml": "policy: policy.yaml\ndeployment: ~"}, "line 2: deployment has no value"},
		{tree{"remit.yaml": "deployment: Billing"}, `invalid deployment "Billing"`},
		{tree{"remit.yaml": "depends_on:\n-"}, "depends_on has an empty entry"},
		{tree{"remit.yaml": "depends_on: other"}, "depends_on: [../platform]"},
		{tree{"remit.yaml": "policy: policy.yaml\n---\nmapping: tables.yaml"}, "cannot use"},
		{tree{"remit.yaml": "-> gone"}, "remit.yaml: no such file"},
		{tree{"mapping.yaml": "-> gone"}, "mapping.yaml: no such file"},
		{tree{"remit": "-> gone"}, "cannot look for the mapping"},
		{tree{"mappings.yml": mapping}, "mappings.yml looks like the mapping"},
		{tree{"remit/mapping.yaml.txt": mapping}, "looks like the mapping"},
		{tree{".remit.yaml": ""}, ".remit.yaml looks like the project file"},
		{tree{"remit/remit.yaml": ""}, "looks like the project file"},
	} {
		clitest.Says(t, cli.ExitError, inDirectory(write(t, tree{"policy.yaml": base}, c.files), "deploy"), c.want)
	}
	for _, files := range []tree{
		{"remit.yaml": "mapping: none", "mappings.yaml": "unrelated"},
		{"remit.yaml": "---\n", ".remit.yaml": "unrelated"},
		{"remit": "a binary", "mapping.json": "unrelated"},
	} {
		clitest.Says(t, cli.ExitOK, inDirectory(write(t, tree{"policy.yaml": base}, files), "deploy"), "matches the files")
	}
	dir := write(t, tree{"policy.yaml": base})
	for _, command := range []string{"deploy", "test"} {
		clitest.Says(t, cli.ExitError, inDirectory(filepath.Join(dir, "gone"), command), "there is no directory")
		clitest.Says(t, cli.ExitError, inDirectory("", command), "there is no directory")
		clitest.Says(t, cli.ExitError, inDirectory(filepath.Join(dir, "policy.yaml"), command), "is not a directory")
	}
}

func TestFailingTestChangesNothing(t *testing.T) {
	start(t)
	const tests = "tests: [anna may read on /a, anna may not edit on /a]"
	wider := with("viewer: [read]", "viewer: [read, edit]")
	for _, flags := range []string{"", "--yes", "--dry-run", "--check"} {
		deploys(t, wider+tests, flags, cli.ExitError, "policy.yaml:6:30: anna may not edit on /a: anna has it through role viewer", "1 of 2 assertions")
	}
	clitest.ExpectAccess(t, "!anna edit /a")
	deploys(t, wider+"tests: [anna may not eddit on /a]", "", cli.ExitError, "no permission eddit: did you mean edit?")
	deploys(t, with(", edit: Edit", "")+tests, "", cli.ExitError, "no permission edit")

	if out := deploys(t, base+tests, "-o json", cli.ExitOK, "2 assertions passed"); !json.Valid([]byte(out)) {
		t.Errorf("invalid JSON: %s", out)
	}
	if out := clitest.Succeeds(t, command(t, "", "policy.yaml", base)...); out.Stderr != "" {
		t.Errorf("a file without tests printed %q", out.Stderr)
	}
}

func TestTestsSeeStoredDefinitions(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	deploys(t, with("viewer: [read]", "viewer: [read, edit]"), "", cli.ExitOK)
	clitest.Stage(t, "apply -f "+clitest.Saved(t, "other.yaml", `
permissions: {pay: {requires: [audit]}, audit: }
roles: {payer: {permissions: [pay], includes: [viewer]}, auditor: {permissions: [audit], if: [mfa = true]}}
groups: {staff: [group:finance], finance: [carl]}`))
	policy := with("anna: viewer", "anna: payer, ben: [payer, auditor], group:staff: viewer")
	for test, want := range map[string]string{
		"anna may not pay on /a":                            "",
		"anna may not edit on /a":                           "", // which payer inherits until this deployment
		"ben may not pay on /a":                             "",
		"{who: ben, may: pay, on: /a, values: {mfa: true}}": "",
		"{exactly: [anna, ben, carl], may: read, on: /a}":   "",
		"anna may not read on /a":                           "has it through role payer (includes viewer)",
		"anna may pay on /a":                                "pay requires audit",
	} {
		code := cli.ExitOK
		if want != "" {
			code = cli.ExitError
		}
		deploys(t, policy+"tests:\n- "+test, "--dry-run", code, want)
	}
	deploys(t, with("anna:", "group:staff:")+"tests: [carl may read on /a]", "--dry-run", cli.ExitOK, "1 assertion passed")
	deploys(t, with("anna:", "group:gone:")+"tests: [carl may read on /a]", "--dry-run", cli.ExitError, "1 of 1 assertion")
}

const (
	platformPolicy = `
owns: [/org/1]
permissions: {org.read: , org.admin: {requires: [org.read]}}
roles: {member: [org.read]}
groups: {staff: [anna]}
grants: {/org/1: {group:staff: member}}
types:
  org: {path: "/org/{org:int}", permissions: [org.read]}
  team: {path: "/org/{org:int}/team/{id:int}", values: {plan: "{plan:text}"}}
request_values: {mfa: bool}
`
	billingPolicy = `
owns: [/org/1/invoice]
permissions: {invoice.pay: {requires: [org.read]}}
roles: {payer: {permissions: [invoice.pay], includes: [member], if: [mfa = true]}}
grants: {/org/1/invoice: {group:staff: payer}}
types:
  invoice:
    path: /org/{org:int}/invoice/{id:int}
    parents: ["/org/{org}/team/{team:int}"]
    links: [team]
    permissions: [invoice.pay, org.read]
tests:
  - {exactly: [anna], may: invoice.pay, on: {type: invoice, row: {org: 1, id: 2, team: 3}}, values: {mfa: true}}
  - {who: anna, may not: org.admin, on: {type: org, row: {org: 1}}}
`
)

// teams has billing, which depends on platform.
var teams = tree{
	"platform/remit.yaml":  "{deployment: platform, mapping: not-checked-out.yaml}",
	"platform/policy.yaml": platformPolicy + "tests: [anna may not org.read on /org/1]",
	"billing/remit.yaml":   "{deployment: billing, depends_on: [../platform]}",
	"billing/policy.yaml":  billingPolicy,
}

func TestDependencies(t *testing.T) {
	t.Parallel()
	dependsOn := func(list string) string { return "{deployment: billing, depends_on: [" + list + "]}" }
	platformWith := func(from, to string) string { return strings.Replace(platformPolicy, from, to, 1) }
	const passed = "2 assertions passed"
	for name, c := range map[string]struct {
		files tree
		code  int
		want  []string
	}{
		"directory":    {nil, cli.ExitOK, []string{passed}},
		"file":         {tree{"billing/remit.yaml": dependsOn("../a.yaml"), "a.yaml": platformPolicy}, cli.ExitOK, []string{passed}},
		"in all forms": {tree{"billing/remit.yaml": dependsOn("../platform/policy.yaml, ../platform/remit.yaml, ../link, ."), "link": "-> platform"}, cli.ExitOK, []string{passed}},
		"indirect": {tree{
			"billing/remit.yaml": dependsOn("../shop/policy.yaml"),
			"shop/remit.yaml":    "{deployment: shop, depends_on: [../platform]}",
			"shop/policy.yaml":   "{types: {}, request_values: {mfa: bool}}",
		}, cli.ExitOK, []string{passed}},
		"mutual": {tree{
			"platform/remit.yaml":  "depends_on: [../billing]",
			"platform/policy.yaml": platformWith("member: [org.read]", "member: [org.read], owner: {includes: [payer]}"),
		}, cli.ExitOK, []string{passed}},
		"failing": {
			tree{"platform/policy.yaml": platformWith("[anna]", "[anna, ben]")}, cli.ExitDenied, []string{"billing/policy.yaml:13:5:", "extra: ben"},
		},
		"unlisted":  {tree{"billing/remit.yaml": ""}, cli.ExitError, []string{"billing/policy.yaml:10:12:", `there is no type "team"`, "depends_on"}},
		"missing":   {tree{"billing/remit.yaml": dependsOn("../gone")}, cli.ExitError, []string{"billing/remit.yaml depends on", "gone: there is no such"}},
		"no policy": {tree{"billing/remit.yaml": dependsOn("..")}, cli.ExitError, []string{"depends on", "there is no policy.yaml"}},
		"same name": {tree{"platform/remit.yaml": "deployment: billing"}, cli.ExitError, []string{"belong to the deployment billing"}},
		"other project": {
			tree{"platform/policy.yaml": platformPolicy + "project: a", "billing/policy.yaml": billingPolicy + "project: b"},
			cli.ExitError, []string{"only within one project"},
		},
		"same role": {
			tree{"platform/policy.yaml": platformWith("roles: {", "roles: {payer: [], ")},
			cli.ExitError, []string{"billing/policy.yaml:4:9: role payer is also defined in", "platform/policy.yaml:4:9"},
		},
		"same type": {
			tree{"platform/policy.yaml": platformWith("types:", "types:\n  invoice: /invoice")},
			cli.ExitError, []string{"billing/policy.yaml:7:3: type invoice is also defined in", "platform/policy.yaml:8:3"},
		},
		"other kind of value": {
			tree{"billing/policy.yaml": billingPolicy + "request_values: {mfa: text}"}, cli.ExitError, []string{"mfa is text here, but bool in"},
		},
		"mistake in a dependency": {
			tree{"platform/policy.yaml": platformWith("member: [org.read]", "member: [org.raed]")},
			cli.ExitError, []string{"platform/policy.yaml:4:18: the policy has no permission org.raed"},
		},
		"roles include each other": {
			tree{"platform/policy.yaml": platformWith("member: [org.read]", "member: {includes: [payer]}")},
			cli.ExitError, []string{"do not fit together", "include each other"},
		},
		"same records": {tree{
			"platform/policy.yaml": platformPolicy + "closed: [/org/1/invoice/9]\nlinks: {/org/1/invoice/8: /org/1/team/1}\nstops: [{principal: x, on: /org/1/invoice}]",
			"billing/policy.yaml":  billingPolicy + "closed: [/org/1/invoice/9]\nlinks: {/org/1/invoice/8: /org/1/team/1}\nstops: [{principal: x, on: /org/1/invoice}]",
		}, cli.ExitOK, []string{passed}},
		"no types of its own": {
			tree{"billing/policy.yaml": "tests: [anna may org.read on /org/1/invoice/2]"}, cli.ExitError, []string{"enforced by default"},
		},
		"no types of its own, and none enforced": {
			tree{"billing/policy.yaml": "tests: [anna may org.read on /org/1/invoice/2]\nenforce_types: false"},
			cli.ExitOK, []string{"warning:", "1 assertion passed"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			clitest.Says(t, c.code, inDirectory(filepath.Join(write(t, teams, c.files), "billing"), "test"), c.want...)
		})
	}
}

func TestSeveralFiles(t *testing.T) {
	t.Parallel()
	dir := write(t, teams)
	both := []string{"-f", filepath.Join(dir, "billing/policy.yaml"), "-f", filepath.Join(dir, "platform/policy.yaml")}
	clitest.Says(t, cli.ExitDenied, append([]string{"test"}, both...), "platform/policy.yaml:11:9:", "1 of 3 assertions failed")
	clitest.Says(t, cli.ExitError, append([]string{"test", "--dir", dir}, both...), "cannot be combined")
	clitest.Says(t, cli.ExitOK, append([]string{"generate", filepath.Join(dir, "types.ts")}, both...), "with 3 types")
}

func TestMappingUsesDependencies(t *testing.T) {
	t.Parallel()
	for rule, want := range map[string]string{
		`{to: "user:{id}", role: member, on: "/org/{org}/team/{team}"}`: "needs a PostgreSQL URL",
		`{to: "user:{id}", role: guest, on: "/org/{org}/team/{team}"}`:  `role "guest" is not in the policy`,
		`{to: "user:{id}", role: member, on: "/org/{org}/desk/{desk}"}`: "fits no resource type",
		`{to: "group:{id}", role: member, on: "/org/{org}"}`:            "would delete a grant of",
	} {
		dir := write(t, teams, tree{"billing/mapping.yaml": "tables: {t: [grant: " + rule + "]}"})
		clitest.Says(t, cli.ExitError, inDirectory(filepath.Join(dir, "billing"), "deploy"), want)
	}
}

func TestDeployOneTeam(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	dir := write(t, teams, tree{"platform/remit.yaml": "deployment: platform", "platform/policy.yaml": platformPolicy})
	clitest.Says(t, cli.ExitError, inDirectory(filepath.Join(dir, "billing"), "deploy"), "has no role member")
	clitest.Says(t, cli.ExitOK, inDirectory(filepath.Join(dir, "platform"), "deploy"), "deployed")

	alone := tree{"remit.yaml": "deployment: billing", "policy.yaml": billingPolicy}
	failing := tree{"policy.yaml": strings.Replace(billingPolicy, "exactly: [anna]", "exactly: []", 1)}
	clitest.Says(t, cli.ExitError, inDirectory(write(t, alone, failing), "deploy"), "extra: anna", "1 of 2 assertions", "not its grants")
	mistyped := tree{"policy.yaml": strings.Replace(billingPolicy, "type: org,", "type: orga,", 1)}
	clitest.Says(t, cli.ExitError, inDirectory(write(t, alone, mistyped), "deploy"), `there is no type "orga"`)
	clitest.Says(t, cli.ExitOK, inDirectory(write(t, alone), "deploy"), "2 assertions passed", "+ type invoice", "deployed")
	for _, team := range []string{"billing", "platform"} {
		clitest.Says(t, cli.ExitOK, inDirectory(filepath.Join(dir, team), "deploy --check"), "matches the files")
	}
}
