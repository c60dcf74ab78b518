package impact_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/recovery/impact"
	"github.com/remit-io/remit/internal/testing/clitest"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
)

// many is more than a flat list has of one kind. The name zoe sorts after all of them.
const many = 250

func user(i int) string { return fmt.Sprintf("user%03d", i) }

func forEachUser(change func(principal string) *changesv1.Change) (all []*changesv1.Change) {
	for i := range many {
		all = append(all, change(user(i)))
	}
	return all
}

// startCompany starts a node on which many users are viewers and members of a group, and zoe is an admin.
func startCompany(t *testing.T) *clitest.Node {
	n := clitest.StartEmptyNode(t)
	clitest.Stage(t, "permission create read", "role create viewer --permission read", "role create admin --permission read",
		"group create staff", "grant zoe --role admin --on /z")
	n.Apply(forEachUser(func(principal string) *changesv1.Change { return clitest.GrantRole(principal, "viewer", "/a") })...)
	n.Apply(forEachUser(func(principal string) *changesv1.Change { return clitest.AddMember("group:staff", principal) })...)
	return n
}

func revokeViewer(principal string) *changesv1.Change {
	return clitest.RevokeRole(principal, "viewer", "/a")
}

// Whatever the mistake was, the offboarding is listed apart from it, and the printed revisions leave out just the mistake.
func TestMistakeDoesNotHideOffboarding(t *testing.T) {
	t.Parallel()
	const offboard = "revoke zoe --role admin --on /z --reason left"
	for name, mistake := range map[string]func(*testing.T, *clitest.Node){
		"transaction": func(t *testing.T, n *clitest.Node) {
			n.Apply(forEachUser(revokeViewer)...)
			clitest.Stage(t, offboard)
		},
		"deleted role":  func(t *testing.T, _ *clitest.Node) { clitest.Stage(t, offboard, "role delete viewer --yes") },
		"deleted group": func(t *testing.T, _ *clitest.Node) { clitest.Stage(t, "group delete staff --yes", offboard) },
		"import": func(t *testing.T, _ *clitest.Node) {
			file := clitest.Saved(t, "rows.csv", "principal,role,resource\nnew,viewer,/a\n")
			clitest.Stage(t, "import "+file+" --replace-below /a --yes", offboard)
		},
		"script": func(t *testing.T, n *clitest.Node) {
			for i := range many {
				n.Apply(revokeViewer(user(i)))
				if i == 50 {
					clitest.Stage(t, "grant new --role viewer --on /new")
				}
				if i == 100 { // with the script's key and call
					n.Apply(clitest.RevokeRole("zoe", "admin", "/z"))
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := startCompany(t)
			backup := save(t)
			mistake(t, n)
			text := clitest.Remit(t, "snapshot", "restore", backup, "--dry-run").Stderr
			expectTexts(t, text, "by key root", "(1):\n      zoe (role admin on /z) in project production of organisation default\n")
			if lines := strings.Count(text, "\n"); lines > 40 {
				t.Errorf("%d lines:\n%s", lines, text)
			}

			var result struct {
				Epoch     string
				Lifted    struct{ Totals map[string]int }
				Returning []impact.Group
			}
			clitest.Decode(t, "snapshot restore --yes "+backup, &result)
			total := result.Lifted.Totals["grant"] + result.Lifted.Totals["membership"]
			if len(result.Returning) < 2 || result.Epoch == "" || total != many+1 {
				t.Fatalf("%+v", result)
			}
			except := strings.Join(cli.Map(result.Returning[1:], func(g impact.Group) string { return g.Revisions }), ",")
			if ranges := strings.Count(except, ",") + 1; ranges > len(result.Returning) {
				t.Errorf("only the offboarding should interrupt a range: %s", except)
			}
			var repair struct {
				Removals []struct{ Description string }
			}
			clitest.Decode(t, "recover revocations --dry-run --except "+except, &repair)
			if len(repair.Removals) != 1 || !strings.Contains(repair.Removals[0].Description, "zoe") {
				t.Errorf("with --except %s: %+v", except, repair)
			}
		})
	}
}

// An offboarding that finds nothing left to remove is listed too.
func TestOffboardingAfterTheMistake(t *testing.T) {
	t.Parallel()
	n := startCompany(t)
	backup := stateNow(t)
	n.Apply(forEachUser(revokeViewer)...)
	clitest.Stage(t, "principal remove user200 --yes --reason left", "revoke user201 --role viewer --on /a --reason demoted")
	expectTexts(t, textOf(compare(t, backup)), `reason "left"`, "user200 (role viewer on /a)", "user200 (in group:staff)",
		`reason "demoted"`, "user201 (role viewer on /a)", "revoked grants return (250)")
}

// Each kind of record is attributed to the command that took it away.
func TestEachKindFindsItsChange(t *testing.T) {
	t.Parallel()
	const until = " 2097-01-01T00:00:00Z"
	clitest.StartEmptyNode(t)
	clitest.Stage(t, "permission create read", "permission create pay", "permission create old", "permission create paid",
		"role create inner --permission pay", "role create outer --role inner", "role create plain --permission read",
		"group create team", "group add team ben", "grant group:team --permission read --on /t", "resource link /b --to /a",
		"grant anna --role plain --on /a", "grant cleo --permission old --on /a", "grant dora --permission read --on /a",
		"grant emil --permission read --on /a", "key create leaked --admin-role editor", "project create gone",
		"key create inside --project gone --admin-role viewer",
		"login configure corp --issuer https://id.invalid --client-id console",
		"role update plain --rename renamed")
	expiring, _ := clitest.CreateKey(t, "key create expiring")
	clitest.Stage(t, "admin grant key:"+expiring+" --role viewer --on /project/gone")
	backup := stateNow(t)
	changes := []struct{ command, want string }{
		{"role update inner --remove-permission pay --yes", "inner, outer"},
		{"group remove team ben --at" + until + " --yes", "ben"},
		{"revoke anna --role renamed --on /a --at" + until, "anna"},
		{"role update renamed --rename plain --add-if n<5 --yes", "renamed"},
		{"permission update pay --reserved --yes", "pay"},
		{"permission update read --add-requirement paid --yes", "read"},
		{"permission delete old --yes", "cleo"},
		{"resource unlink /b --from /a --yes", "/b"},
		{"resource close /c --yes", "/c"},
		{"stop dora", "dora"},
		{"stop emil --on /a --yes", "emil"},
		{"principal remove emil --yes", "emil"},
		{"key invalidate leaked", "leaked, key"},
		{"key invalidate expiring --at" + until, "key"},
		{"project delete gone --yes", "gone, inside, key, key"},
		{"login configure corp --audience shop", "corp"},
	}
	for i, change := range changes {
		clitest.Stage(t, fmt.Sprint(change.command, " --reason ", i))
	}
	report := compare(t, backup)
	got := map[string][]string{}
	for _, g := range report.Returning {
		for _, r := range g.Records {
			name, _, _ := strings.Cut(r.Name, ":")
			got[g.Reason] = append(got[g.Reason], name)
		}
	}
	for i, change := range changes {
		if names := strings.Join(got[fmt.Sprint(i)], ", "); names != change.want {
			t.Errorf("%s: got %q, want %q", change.command, names, change.want)
		}
	}
	if len(report.Returning) != len(changes) {
		t.Error(textOf(report))
	}
}

// A node lists only the first restrictions of each kind.
func TestManyRestrictionsDoNotHideOne(t *testing.T) {
	t.Parallel()
	n := startCompany(t)
	backup := stateNow(t)
	rows := "principal,stopped_on\n"
	for i := range many {
		rows += user(i) + ",/a\n"
	}
	clitest.Stage(t, "import "+clitest.Saved(t, "stops.csv", rows)+" --yes")
	for _, change := range []func(string) *changesv1.Change{closeHome, stop, expireViewer} {
		n.Apply(forEachUser(change)...)
	}
	clitest.Stage(t, "resource close /z --yes", "stop zoe --on /z --yes", "stop zoe",
		"revoke zoe --role admin --on /z --at 2098-01-01T00:00:00Z")
	text := textOf(compare(t, backup))
	for _, kind := range []string{"closed resources are opened", "stopped principals are resumed", "stops on resources are lifted"} {
		expectTexts(t, text, kind+" (250):", kind+" (1):")
	}
	expectTexts(t, text, "extended (250):", "extended (1):\n      zoe (role admin on /z)", "      /z in project", "      zoe in project")
}

func TestHistoryTooShort(t *testing.T) {
	t.Parallel()
	n := startCompany(t)
	n.GrantMany("robot", "read", "/r/%d", many)
	backup := stateNow(t)
	n.Apply(forEachUser(revokeViewer)...)
	clitest.Stage(t, "principal remove robot --yes", "principal remove zoe --yes", "history limits --max-size 1MiB --yes")
	clitest.Stage(t, "role create editor --permission read", "import "+clitest.Saved(t, "rows.csv", clitest.LongRows(1000)))
	clitest.Stage(t, "group remove staff user200")
	text := textOf(compare(t, backup))
	expectTexts(t, text, "user200 (in group:staff)", "does not show:\n    revoked grants return (1):\n      zoe (role admin on /z)",
		"does not show, for robot:\n    revoked grants return (250)", "does not show (role viewer on /a):\n    revoked grants return (250)")
}

// The result has what was restricted between the comparison and the restore.
func TestConfirmAddsLateRestrictions(t *testing.T) {
	t.Parallel()
	startCompany(t)
	backup := stateNow(t)
	clitest.Stage(t, "resource close /early --yes", "principal remove zoe --yes")
	report := compare(t, backup)
	clitest.Stage(t, "resource close /late --yes")
	response := &clusterv1.LiftedRestrictions{Totals: map[string]int32{string(fsm.RestrictionClosedResource): 2}}
	response.Restrictions = slices.DeleteFunc(compare(t, backup).Lifted.Restrictions, func(r *clusterv1.LiftedRestriction) bool {
		return r.Kind != string(fsm.RestrictionClosedResource)
	})
	report.Confirm(response)
	expectTexts(t, textOf(report), "did not see:\n    closed resources are opened (1):\n      /late ", "/early", "zoe")
	if len(report.Lifted.Restrictions) != 3 {
		t.Error(report.Lifted)
	}
}

func closeHome(principal string) *changesv1.Change {
	request := &changesv1.CloseResourceRequest{ResourceUri: "/home/" + principal}
	return &changesv1.Change{Change: &changesv1.Change_CloseResource{CloseResource: request}}
}

func stop(principal string) *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_StopPrincipal{StopPrincipal: &accessv1.StopPrincipalRequest{PrincipalId: principal}}}
}

func expireViewer(principal string) *changesv1.Change {
	change := revokeViewer(principal)
	change.Until = new(time.Date(2097, 1, 1, 0, 0, 0, 0, time.UTC).Format(time.RFC3339))
	return change
}

func TestLinksReturnByTheirLimits(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Stage(t, "permission create pass", "role create viewer --permission pass", "role create guest --permission pass",
		"resource link /a --to /p", "resource link /b --to /p --holders-of pass --up-to viewer", "resource link /c --to /p --up-to guest",
		"resource link /kept --to /p --up-to viewer", "resource link /d --to /p --up-to viewer")
	backup := save(t)
	clitest.Stage(t, "resource link /a --to /p --from /p --holders-of pass --yes --reason restricted",
		"resource unlink /b --from /p --yes --reason unshared", "role delete guest --yes --reason retired",
		"resource unlink /d --from /p --at 2097-01-01 --yes --reason shortened")
	text := clitest.Remit(t, "snapshot", "restore", backup, "--dry-run").Stderr
	expectTexts(t, text, "/a (to /p)", "/b (to /p for holders of pass up to role viewer)", "/c (to /p up to role guest)",
		"restricted", "unshared", "retired", "/d (link to /p)", "shortened", "links lose their limits", "/a (link to /p)")
	if strings.Contains(text, "the history does not show") {
		t.Errorf("a record is not attributed to its change:\n%s", text)
	}
	if strings.Contains(text, "/kept") {
		t.Errorf("a link that both states have is listed:\n%s", text)
	}
}
