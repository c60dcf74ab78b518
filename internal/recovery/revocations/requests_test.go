package revocations_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	"github.com/remit-io/remit/server/node"
)

// planned returns the removals of a dry run in order of their descriptions.
func planned(t *testing.T, flags string) string {
	t.Helper()
	var out struct {
		Removals []struct{ Description, Problem string }
		Gaps     []string
	}
	clitest.Decode(t, "recover revocations --dry-run "+flags, &out)
	all := out.Gaps
	for _, r := range out.Removals {
		all = append(all, r.Description+r.Problem)
	}
	slices.Sort(all)
	return strings.Join(all, "; ")
}

func TestRemovalsAfterAMistake(t *testing.T) {
	t.Parallel()
	const (
		before = "grant cleo --role viewer --on /a; grant cleo --role viewer --on /a/b; grant cleo --role viewer --on /ab;" +
			"grant --everyone --role viewer --on /a/c; resource link /a/d --to /e; resource link /a/f --to /e --holders-of write"
		deleteRole, removeA, removeTenant = "role delete viewer --yes", "resource remove /a --yes", "resource remove /ws/1 --yes"
		cleo                              = "remove grant of role viewer to cleo on "
		membership                        = "remove membership of anna in group:eng@/ws/1"
		end                               = "2097-01-01T00:00:00Z"
	)
	for name, c := range map[string]struct{ mistake, later, want string }{
		"principal":               {deleteRole, "principal remove cleo --yes", cleo + "/a; " + cleo + "/a/b; " + cleo + "/ab"},
		"principal on a resource": {removeTenant, "principal remove anna --on /ws/1 --yes", membership},
		"all below":               {removeA, "revoke cleo --on /a --below --yes; revoke anna --on / --below --yes", cleo + "/a; " + cleo + "/a/b"},
		"all below, partly found": {"resource remove /a/b --yes", "revoke cleo --on /a --below --yes", cleo + "/a; " + cleo + "/a/b"},
		"all on":                  {deleteRole, "revoke cleo --on /a --yes; revoke --everyone --on /a/c --yes", cleo + "/a; remove grant of role viewer to everyone on /a/c"},
		"scheduled": {removeA, "revoke cleo --role viewer --on /a; revoke cleo --role viewer --on /a --at " + end +
			"; revoke cleo --on /a --below --yes --at " + end, cleo + "/a; shorten grant of role viewer to cleo on /a/b until " + end},
		"granted again": {removeA, "revoke cleo --on /a --below --yes; revoke cleo --role viewer --on /a; grant cleo --role viewer --on /a", cleo + "/a/b"},
		"resource":      {deleteRole, "resource remove /a/b --yes", cleo + "/a/b"},
		"link":          {removeA, "resource unlink /a/d --from /e --yes", "remove link from /a/d to /e"},
		"limited link":  {removeA, "resource unlink /a/f --from /e --yes", "remove link from /a/f to /e for holders of write"},
		"member":        {"principal remove anna --yes", "group remove eng@/ws/1 anna --yes", membership},
		"group": {removeTenant, "group delete eng@/ws/1 --yes",
			"remove grant of role viewer to group:eng@/ws/1 on /ws/1; remove group:eng@/ws/1; " + membership},
		"restriction":    {"resource close /a --yes", "resource close /a --yes", "close /a"},
		"moved away":     {"resource move /a/b /x --yes", "revoke cleo --on /a/b --yes", cleo + "/a/b"},
		"is the mistake": {"revoke cleo --on /a --below --yes", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i := newIncident(t, before)
			stage(t, c.mistake)
			except := " --except " + clitest.LastRevision(t)
			stage(t, c.later)
			audit := clitest.Saved(t, "audit", i.settle())
			stage(t, "snapshot save "+i.snapshot+".later; snapshot restore --yes "+i.snapshot)
			if got := planned(t, except); got != c.want {
				t.Errorf("from the history: got %q, want %q", got, c.want)
			}
			// By default, each recovery in this process would lower the memory limit of the next.
			stage(t, "recover snapshot "+i.snapshot+" --memory-limit 2048 --data-dir "+i.data)
			clitest.StartEmptyNode(t, func(c *node.Config) { c.DataDir = i.data })
			for _, source := range []string{audit, "--from " + i.snapshot + ".later"} {
				if got := planned(t, source+except); got != c.want {
					t.Errorf("with %s: got %q, want %q", source, got, c.want)
				}
			}
			says(t, cli.ExitOK, "--yes "+audit+except)
			says(t, cli.ExitOK, "--yes "+audit+except, "nothing to repeat")
		})
	}
}

func TestRemovalsInAProjectWithoutScopes(t *testing.T) {
	t.Parallel()
	snapshot := t.TempDir() + "/snapshot"
	clitest.StartEmptyNode(t)
	stage(t, "permission create read; role create admin@/org/1 --permission read; group create eng@/org/1; group add eng@/org/1 anna ben")
	stage(t, "grant cleo --permission read --on /org/1; snapshot save "+snapshot)
	stage(t, "resource remove /org/1 --yes; principal remove anna --on /org/1 --yes; snapshot restore --yes "+snapshot)
	if got, want := planned(t, ""), "remove grant of permission read to cleo on /org/1"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestKeyRemovalsAfterAMistake(t *testing.T) {
	t.Parallel()
	i := newIncident(t, "")
	leaked, leakedSecret := clitest.CreateKey(t, "key create leaked --admin-role editor")
	demoted, secret := clitest.CreateKey(t, "key create demoted --admin-role editor")
	stage(t, "snapshot save --replace "+i.snapshot+"; key invalidate "+leaked)
	first := clitest.LastRevision(t)
	stage(t, "admin revoke --role editor --on / key:"+demoted)
	mistakes := first + "-" + clitest.LastRevision(t)
	stage(t, "key invalidate "+leaked+"; admin revoke --on / --below --yes key:"+demoted+"; snapshot restore --yes "+i.snapshot)
	says(t, cli.ExitOK, "--yes --except "+mistakes, "remove grant of role editor to key:"+demoted, "repeated 1 of 1")
	clitest.Mentions(t, cli.ExitError, "not valid", "whoami --key "+leakedSecret)
	clitest.Mentions(t, cli.ExitError, "Permission denied", "permission create x --key "+secret)
}

// The release 36f62952 wrote both snapshots with --max-level 32, whose history has no requested removals. The first has the tenants of
// clitest.StartTenants, and cleo as a viewer of /a. The second follows these commands, of which the first is the mistake:
//
//	role delete viewer; principal remove cleo; revoke ben --on /ws/1 --below; revoke dora --on / --below
func TestOffboardingInHistoryOfLevel32(t *testing.T) {
	t.Parallel()
	const mistake = "21"
	clitest.StartEmptyNode(t)
	stage(t, "snapshot restore --yes testdata/level32/before.remit")
	expectAccess(t, "anna read /ws/1; cleo read /a; ben read /ws/1/doc")
	says(t, cli.ExitOK, "--yes --from testdata/level32/after.remit --except "+mistake)
	expectAccess(t, "anna read /ws/1; !cleo read /a; !ben read /ws/1/doc")
}

func TestUndoKeepsALaterRevocationOfAll(t *testing.T) {
	t.Parallel()
	clitest.StartTenants(t)
	rows := "principal,resource,role\ndora,/a,viewer\neve,/a,viewer\neve,/a/1,viewer\ncleo,/ab,viewer\n"
	for n := range 1001 { // more than one call takes
		rows += fmt.Sprintf("cleo,/a/%04d,viewer\n", n)
	}
	for _, mistake := range []string{"role delete viewer --yes", "resource remove /a --yes"} {
		stage(t, "import --yes "+clitest.Saved(t, "rows.csv", rows)+";"+mistake)
		revision := clitest.LastRevision(t)
		stage(t, "revoke cleo --on /a --below --yes; revoke eve --on /a --yes; undo --yes --skip-conflicts "+revision)
		expectAccess(t, "dora read /a; !cleo read /a/0000; !cleo read /a/1000; cleo read /ab; !eve read /a; eve read /a/1")
	}
}

func TestSourceOfANewerLevel(t *testing.T) {
	t.Parallel()
	i := newIncident(t, "")
	stage(t, "snapshot restore --yes "+i.snapshot)
	content, err := os.ReadFile(i.snapshot)
	if err != nil {
		t.Fatal(err)
	}
	newer := strings.Replace(string(content), "\x00\x00\x00", "\x00\x00\x01", 1) // the level is the header's first number
	says(t, cli.ExitError, "--from "+clitest.Saved(t, "newer", newer), "a newer version of remit wrote it", "upgrade this CLI")
}

func TestDryRunRecordsNoRequest(t *testing.T) {
	t.Parallel()
	clitest.StartTenants(t)
	stage(t, "grant cleo --role viewer --on /a; role delete viewer --yes")
	mistake := clitest.LastRevision(t)
	stage(t, "revoke cleo --on / --below --dry-run; principal remove cleo --dry-run; undo --yes "+mistake)
	expectAccess(t, "cleo read /a")
}

func TestRevocationOfOneGrantKeepsItsCall(t *testing.T) {
	t.Parallel()
	clitest.StartTenants(t)
	stage(t, "grant cleo --role viewer --on /a; revoke cleo --on /a --yes")
	var history struct {
		Events []struct{ Call, Operation string }
	}
	clitest.Decode(t, "history --limit 1", &history)
	if got := history.Events[0]; got.Call != "RevokeUserPermissionsAndRolesOnResource" || got.Operation != "" {
		t.Errorf("got %+v", got)
	}
	stage(t, "undo --yes "+clitest.LastRevision(t))
	expectAccess(t, "cleo read /a")
}
