package impact_test

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/recovery/impact"
	"github.com/remit-io/remit/internal/testing/clitest"
)

var ids = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

// runPrinted runs a printed pipeline of commands, whose words a real shell splits. It returns all output of the last one.
func runPrinted(t *testing.T, pipeline string) (stdout, stderr string) {
	t.Helper()
	for command := range strings.SplitSeq(pipeline, " | ") {
		words, err := exec.CommandContext(t.Context(), "bash", "-c", `remit() { printf '%s\0' "$@"; }; `+command).Output()
		if err != nil {
			t.Fatalf("%s: %v", command, err)
		}
		args := strings.Split(strings.TrimSuffix(string(words), "\x00"), "\x00")
		var out, diagnostics bytes.Buffer
		if code := clitest.Run(t.Context(), t, args, strings.NewReader(stdout), &out, &diagnostics); code != cli.ExitOK {
			t.Fatalf("%s: exit code %d: %s", command, code, &diagnostics)
		}
		stdout, stderr = out.String(), diagnostics.String()
	}
	return stdout, stderr
}

// The printed commands bring back what was destroyed: the same restore would then destroy the same again.
func TestPrintedCommandsReplaceTheLosses(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("needs bash")
	}
	clitest.StartEmptyNode(t)
	clitest.Setenv(t, "CLIENT_SECRET", "s3cret")
	clitest.Stage(t, "login configure old --issuer https://old.invalid --client-id console --audience shop")
	backup := save(t)

	clitest.Succeeds(t, "key", "create", "--admin-role", "editor", "--until", "2097-01-01T00:00:00Z", "--", "-Anna's $HOME app")
	clitest.Stage(t, "key create tenant --scope /ws/1", "key create agent --actor agent:invoices", "admin key create nightly --backup",
		"admin key create ops --cluster --admin-role owner", "admin key create reader --admin-role viewer",
		"project create staging", "permission create read --project staging", "grant anna --permission read --on /a --project staging",
		"key create ci --project staging", "key create retired", "key invalidate retired", "organisation create acme",
		"login configure corp --issuer https://id.invalid --client-id console --client-secret-env CLIENT_SECRET --require hd=example.com",
		"login scim corp --users-by external-id", "login configure old --audience= --groups-claim groups")
	narrow, _ := clitest.CreateKey(t, "key create narrow --scope /ws/2")
	clitest.Stage(t, "admin revoke key:"+narrow+" --permission role.get --on /role",
		"admin grant key:"+narrow+" --permission usage.get --on / --until 2097-01-01T00:00:00Z")
	newer := save(t)

	preview := func() string { return clitest.Remit(t, "snapshot", "restore", backup, "--dry-run").Stderr }
	before := preview()
	expectTexts(t, before, "organisation acme\n", "project staging of organisation default\n",
		"in project production of organisation default: project key, admin role editor on /ws/1\n",
		"remit key create tenant --project production --admin-role editor --scope /ws/1\n",
		"remit key create narrow --project production\n",
		": backup key\n", ": cluster key, admin role owner\n", ": SCIM key of provider corp\n", "bound to agent:invoices",
		"provider old of organisation default: goes back", "1 grant, 1 permission in project staging")
	if strings.Contains(before, "retired") || strings.Contains(before, "s3cret") || strings.Contains(before, "key root (") {
		t.Error(before)
	}

	var result impact.Report
	clitest.Decode(t, "snapshot restore --yes --hold=false "+backup, &result)
	keys := map[string]string{"default": clitest.RootKey}
	for _, loss := range result.Destroyed {
		if loss.Kind == impact.LostKey && loss.Organisation == "acme" { // its new organisation has come with one
			continue
		}
		clitest.Setenv(t, "REMIT_KEY", keys["default"])
		if key, ok := keys[loss.Organisation]; ok {
			clitest.Setenv(t, "REMIT_KEY", key)
		}
		created := ""
		for _, command := range loss.Commands {
			stdout, stderr := runPrinted(t, strings.NewReplacer("NEW_ID", created, "newer.remit", cli.ShellWord(newer)).Replace(command))
			if created == "" {
				created = ids.FindString(stderr)
			}
			if loss.Kind == impact.LostOrganisation {
				keys[loss.Name] = strings.TrimSpace(stdout)
			}
		}
	}
	clitest.Setenv(t, "REMIT_KEY", clitest.RootKey)
	losses := func(text string) string {
		_, text, _ = strings.Cut(text, "destroys the following")
		return strings.Join(slices.Sorted(strings.SplitSeq(ids.ReplaceAllString(text, "ID"), "\n")), "\n")
	}
	if after := preview(); losses(after) != losses(before) {
		t.Errorf("before:\n%s\nafter:\n%s", before, after)
	}
}

func TestRotatedKeys(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	billing, _ := clitest.CreateKey(t, "key create billing")
	overlapping, _ := clitest.CreateKey(t, "key create shop")
	clitest.Stage(t, "key create mail-2026")
	backup := stateNow(t)
	clitest.Stage(t, "key invalidate billing", "key invalidate mail-2026")
	invalidated := stateNow(t)
	clitest.Stage(t, "key create billing", "key create shop", "key create mail-2027")

	expectTexts(t, textOf(impact.Compare(impact.States{Current: stateNow(t), Backup: backup, After: invalidated})),
		"Its service has no working key: it has replaced key "+billing+", which stays invalid.\n      remit key create billing ",
		overlapping+", still works.\n      remit key create shop ",
		"such as mail-2026, its service has no working key.\n      remit key create mail-2027 ")
	expectTexts(t, textOf(compare(t, backup)), "no working key once the revocations are repeated: it has replaced key "+billing)
}

func TestKeptAndStoppedKeys(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	paused, _ := clitest.CreateKey(t, "key create paused")
	clitest.Stage(t, "stop key:"+paused)
	backup := stateNow(t)
	kept, _ := clitest.CreateKey(t, "admin key create successor --admin-role owner")
	after := stateNow(t)
	clitest.Stage(t, "start key:"+paused)
	report := impact.Compare(impact.States{Current: stateNow(t), Backup: backup, After: after})
	expectTexts(t, textOf(report), "would have no owner key:\n  key successor ("+kept+") of organisation default",
		"remit start key:"+paused+" --project production")
	if len(report.Destroyed) != 1 || len(report.KeptKeys) != 1 {
		t.Error(textOf(report))
	}
}

func TestLostMappingDeploymentAndRecords(t *testing.T) {
	t.Parallel()
	n := clitest.StartEmptyNode(t)
	clitest.Stage(t, "resource close /c --yes")
	backup := stateNow(t)
	policy := clitest.Saved(t, "policy.yaml", "permissions:\n  read: Read\nroles:\n  viewer:\n    permissions: [read]\n")
	clitest.Stage(t, "deploy --yes --dir "+filepath.Dir(policy), "group create team", "group add team anna ben", "resource link /b --to /a",
		"grant anna --role viewer --on /a", "resource name /a Archive", "resource open /c --yes")
	n.RegisterMapping()
	expectTexts(t, textOf(compare(t, backup)), "  deployment ", "remit deploy --project production", "  mapping ",
		"1 grant, 2 memberships, 1 link, 1 group, 1 role, 1 permission, 1 display name, "+
			"1 opening of a closed resource in project production")
}

// A recovery compares its snapshot with the continuous backup. The key that it is given is not lost.
func TestRecoveryNamesLostKeys(t *testing.T) {
	t.Parallel()
	continuous := clitest.NewBackup(t)
	clitest.StartEmptyNode(t, continuous.Attach)
	continuous.Start(t)
	backup := save(t)
	_, secret := clitest.CreateKey(t, "admin key create ops --cluster")
	clitest.Stage(t, "key create billing", "resource close /c --yes")
	clitest.AwaitBackup(t)
	clitest.Setenv(t, "REMIT_ROOT_KEY", secret)
	command := "recover snapshot " + backup + " --dry-run --backup-url " + continuous.Dir
	clitest.Mentions(t, cli.ExitOK, "remit key create billing --project production", command)
	var result struct {
		Regained struct{ Totals map[string]int }
		impact.Report
	}
	clitest.Decode(t, command, &result)
	if len(result.Destroyed) != 1 || len(result.Returning) != 1 || result.Regained.Totals["closed_resource"] != 1 {
		t.Errorf("%+v", result)
	}
}
