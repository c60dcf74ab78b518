package api_test

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// A dry run creates nothing, says what it would create, and fails like the command.
func TestDryRunOfWhatIsNew(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Stage(t, "permission create a", "role create editor --permission a", "group create team")
	ci, _ := clitest.CreateKey(t, "key create ci")
	history := clitest.Remit(t, "history")
	const nobody = "nobody gains or loses access\n"
	for command, says := range map[string]string{
		"permission create b":                              "would create permission b\n" + nobody,
		"permission create a --replace --description All":  "would create or replace permission a\n" + nobody,
		"permission update a --rename b":                   "would rename permission a to b\n" + nobody,
		"permission update a --description All":            "would change permission a\n" + nobody,
		"role create reader --permission a":                "would create role reader\n" + nobody,
		"role create editor --replace":                     "would create or replace role editor\n" + nobody + "  role editor loses a\n",
		"role update editor --rename writer":               "would rename role editor to writer\n" + nobody,
		"group create crew":                                "would create group:crew\n" + nobody,
		"group create crew anna ben":                       "would create group:crew with 2 members\n" + nobody,
		"key create bot --admin-role editor":               "would create project key bot for project production, with the admin role editor\n",
		"admin key create ops --cluster":                   "would create cluster key ops\n",
		"key invalidate " + ci:                             "would invalidate key " + ci + "\n",
		"key invalidate " + ci + " --at 2099-01-01T00:00Z": "would invalidate key " + ci + " at 2099-01-01T05:30:00+05:30\n",
	} {
		f.Requests = nil
		clitest.Prints(t, says, append(strings.Fields(command), "--dry-run")...)
		if r := clitest.Last[*changesv1.ApplyRequest](t, f); !r.DryRun {
			t.Errorf("%s --dry-run sends %v", command, r)
		}
		if got := clitest.Remit(t, append(strings.Fields(command), "--dry-run", "-o", "json")...); got.Code != cli.ExitOK || !strings.Contains(got.Stdout, `"results": [`) || got.Stderr != "" {
			t.Errorf("%s --dry-run -o json: %+v", command, got)
		}
	}
	if clitest.Remit(t, "history") != history {
		t.Error("a dry run changed something")
	}
	for _, command := range []string{"permission create a", "role create editor", "group create team", "permission update none --rename b"} {
		if tried, made := clitest.Remit(t, append(strings.Fields(command), "--dry-run")...), clitest.Remit(t, strings.Fields(command)...); tried != made || made.Code != cli.ExitError {
			t.Errorf("%s fails with %+v, and its dry run with %+v", command, made, tried)
		}
	}
	clitest.Fails(t, "remit: unknown flag: --dry-run: dry runs are available only for changes to permissions, roles, groups, grants and keys\n"+
		"hint: run remit project create --help for usage\n", "project", "create", "staging", "--dry-run")
}

// One call tries all members, as far as it has room for them. Then the answer says that there may be more.
func TestDryRunOfMany_Long(t *testing.T) {
	testsize.Slow(t)
	f := clitest.StartProxy(t)
	clitest.Stage(t, "permission create a", "group create team usr_0 usr_1", "grant group:team --permission a --on /a")
	for _, c := range []struct {
		members, tried int
		says           map[string]string
	}{
		{2500, 2500, map[string]string{"add": "2498 principals gain access\n", "remove": "2 principals lose access\n"}},
		{12_500, 10_000, map[string]string{"add": "at least 9998 principals gain access\n", "remove": "at least 2 principals lose access\n"}},
	} {
		for _, command := range []string{"add", "remove"} {
			args := []string{"group", command, "team", "--dry-run"}
			for i := range c.members {
				args = append(args, fmt.Sprint("usr_", i))
			}
			if got := clitest.Remit(t, args...); got.Code != cli.ExitOK || !strings.HasPrefix(got.Stdout, c.says[command]) {
				t.Errorf("%s of %d members: %+v", command, c.members, got)
			}
			tried := 0
			for _, change := range clitest.Last[*changesv1.ApplyRequest](t, f).Changes {
				tried += len(change.GetAddMembers().GetMembers()) + len(change.GetRemoveMembers().GetMembers())
			}
			if tried != c.tried {
				t.Errorf("of %d members, it tried %d", c.members, tried)
			}
		}
	}
	clitest.Respond(f, nil, &changesv1.ApplyResponse{Effect: &changesv1.Effect{More: true}})
	clitest.Prints(t, "nobody is known to gain or lose access, but the preview is incomplete\n", "group", "add", "team", "anna", "--dry-run")
}

// Who replaces a role can take access from as many as who updates it.
func TestReplacedRoleAsks(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	const full = "role create editor --permission a --replace"
	clitest.Stage(t, "permission create a", full, "grant anna --role editor --on /a", "grant ben --role editor --on /b")
	clitest.Prints(t, "would create or replace role editor\n2 principals lose access\n  role editor loses a\n  anna loses a on /a\n  ben loses a on /b\n",
		"role", "create", "editor", "--replace", "--dry-run")
	if got := clitest.Last[*changesv1.ApplyRequest](t, f).GetPagination(); got.GetLimit() != 1000 {
		t.Errorf("it asked for the page %v", got)
	}
	if got := clitest.Remit(t, "role", "create", "editor", "--replace", "--yes"); got.Code != cli.ExitOK || got.Stderr != "removed from role editor: a\n" {
		t.Errorf("%+v", got)
	}
	clitest.Stage(t, full)
	if got := clitest.Remit(t, "role", "create", "editor", "--replace"); !strings.HasPrefix(got.Stderr, "confirmation skipped (no terminal): 2 principals lose access\n") {
		t.Errorf("%+v", got)
	}

	// Admin permissions are shown without the organisation.
	key, _ := clitest.CreateKey(t, "key create x")
	clitest.Stage(t, "admin grant key:"+key+" --permission role.get --on /project/staging")
	clitest.Says(t, cli.ExitOK, strings.Fields("admin revoke key:"+key+" --permission role.get --on /project/staging --dry-run"),
		"  key:"+key+" loses role.get on /project/staging\n")
}

// Which of several changes failed says nothing to who typed one command.
func TestDryRunFails(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	about := map[string]string{"change": "2", "permission": "principal.list", "resource": "/organisation/org"}
	for _, test := range []struct {
		err  error
		says string
	}{
		{reason.Error(codes.InvalidArgument, "INVALID_PRINCIPAL", "change 2: it has no name", about), "remit: it has no name\n"},
		{reason.Error(codes.PermissionDenied, "PERMISSION_MISSING", "Permission denied", about), "remit: Permission denied\n" +
			"hint: remit whoami shows your key's admin permissions; an owner can grant it: remit admin grant key:<id> --permission principal.list --on /\n" +
			"hint: --dry-run requires principal.list to show whose access changes; the command itself may not require it\n"},
	} {
		f.Rejects = clitest.Rejecting[*changesv1.ApplyRequest](test.err)
		clitest.Fails(t, test.says, "group", "create", "team", "anna", "--dry-run")
	}
}

// A preview names inherited access of moved resources and changed expiries, and says if it timed out.
func TestPreviewOfMovesAndExpiries(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Stage(t, "permission create read", "group create team anna", "grant group:team --permission read --on /a",
		"grant --everyone --permission read --on /public", "grant anna --permission read --on /hr/pay")
	clitest.Prints(t, "everyone gains access\n  everyone gains read on /public/pay (moved from /hr/pay)\n"+
		"  not counted: for anything that stays at the old path, or is already at the new one\n    anna loses read on /hr/pay\n",
		"resource", "move", "/hr/pay", "/public/pay", "--dry-run")
	clitest.Prints(t, "nobody gains or loses access now, access expires earlier for 1 principal\n  anna keeps read on /a until "+end+" (before: without expiry)\n",
		"group", "remove", "team", "anna", "--at", end, "--dry-run")

	f.Edits = func(response any) error {
		if preview, ok := response.(*changesv1.ApplyResponse); ok && preview.Effect != nil {
			preview.Effect = &changesv1.Effect{More: true, TimedOut: true}
		}
		return nil
	}
	if got := clitest.Remit(t, "group", "remove", "team", "anna", "--dry-run"); !strings.Contains(got.Stdout, "the preview timed out: try a longer --timeout") {
		t.Errorf("%+v", got)
	}
	if got := clitest.Remit(t, "group", "remove", "team", "anna"); !strings.Contains(got.Stderr, "an unknown number of principals lose access") {
		t.Errorf("%+v", got)
	}
}

// The ends of these tests, as a user in India sees them.
const end, endOfDay = "2097-01-05T17:00:00+05:30", "2097-01-06T00:00:00+05:30"
