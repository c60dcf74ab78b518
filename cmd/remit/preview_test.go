package main

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cmd/remit/cli"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
)

// A dry run creates nothing, says what it would create, and fails like the command.
func TestDryRunOfWhatIsNew(t *testing.T) {
	f := startFake(t)
	stage(t, "permission create a", "role create editor --permission a", "group create team", "key create ci")
	f.effect = &changesv1.Effect{}
	const nobody = "nobody gains or loses access\n"
	for command, says := range map[string]string{
		"permission create b":                             "would create permission b\n" + nobody,
		"permission create a --replace --description All": "would create or replace permission a\n" + nobody,
		"permission update a --rename b":                  "would rename permission a to b\n" + nobody,
		"permission update a --description All":           "would change permission a\n" + nobody,
		"role create reader --permission a":               "would create role reader\n" + nobody,
		"role create editor --replace":                    "would create or replace role editor\n" + nobody,
		"role update editor --rename writer":              "would rename role editor to writer\n" + nobody,
		"group create crew":                               "would create group:crew\n" + nobody,
		"group create crew anna ben":                      "would create group:crew with 2 members\n" + nobody,
		"key create bot --admin-role editor":              "would create project key bot for project production, with the admin role editor\n",
		"admin key create ops --cluster":                  "would create cluster key ops\n",
		"key invalidate id-5":                             "would invalidate key id-5\n",
		"key invalidate id-5 --at 2099-01-01T00:00Z":      "would invalidate key id-5 at 2099-01-01T00:00:00Z\n",
	} {
		f.requests = nil
		prints(t, says, append(strings.Fields(command), "--dry-run")...)
		if r := last[*changesv1.ApplyRequest](t, f); !r.DryRun {
			t.Errorf("%s --dry-run sends %v", command, r)
		}
		if got := remit(t, append(strings.Fields(command), "--dry-run", "-o", "json")...); got.code != cli.ExitOK || !strings.Contains(got.stdout, `"results": []`) || got.stderr != "" {
			t.Errorf("%s --dry-run -o json: %+v", command, got)
		}
	}
	if len(f.permissions) != 1 || len(f.roles) != 1 || len(f.access.fakeGroups) != 1 || len(f.keys) != 1 || f.keys[0].GetInvalidated() {
		t.Error("a dry run changed something")
	}
	for _, command := range []string{"permission create a", "role create editor", "group create team", "permission update none --rename b"} {
		if tried, made := remit(t, append(strings.Fields(command), "--dry-run")...), remit(t, strings.Fields(command)...); tried != made || made.code != cli.ExitError {
			t.Errorf("%s fails with %+v, and its dry run with %+v", command, made, tried)
		}
	}
	fails(t, "remit: unknown flag: --dry-run: only changes of permissions, roles, groups, grants and keys can be tried\n"+
		"hint: remit project create --help shows how\n", "project", "create", "staging", "--dry-run")
}

// One call tries all members, as far as it has room for them. Then the answer says that there may be more.
func TestDryRunOfMany(t *testing.T) {
	f := startFake(t)
	stage(t, "group create team")
	for _, c := range []struct {
		members, tried int
		says           string
	}{{2500, 2500, "2 principals lose access\n"}, {12_500, 10_000, "at least 2 principals lose access\n"}} {
		for _, command := range []string{"add", "remove"} {
			f.effect = &changesv1.Effect{Losing: 2}
			args := []string{"group", command, "team", "--dry-run"}
			for i := range c.members {
				args = append(args, fmt.Sprint("usr_", i))
			}
			prints(t, c.says, args...)
			tried := 0
			for _, change := range last[*changesv1.ApplyRequest](t, f).Changes {
				tried += len(change.GetAddMembers().GetMembers()) + len(change.GetRemoveMembers().GetMembers())
			}
			if tried != c.tried {
				t.Errorf("of %d members, it tried %d", c.members, tried)
			}
		}
	}
	f.effect = &changesv1.Effect{More: true}
	prints(t, "nobody is known to gain or lose access, but not all could be looked at\n", "group", "add", "team", "anna", "--dry-run")
}

// Who replaces a role can take access from as many as who updates it.
func TestReplacedRoleAsks(t *testing.T) {
	f := startFake(t)
	stage(t, "permission create a", "role create editor --permission a")
	f.effect = &changesv1.Effect{Losing: 3, Differences: []*changesv1.Difference{
		{PrincipalId: "key:x", Permission: "a", ResourceUri: "/organisation/org/project/staging", ProjectName: "remit"},
	}}
	if got := remit(t, "role", "create", "editor", "--replace", "--yes"); got.code != cli.ExitOK || got.stderr != "removed from role editor: a\n" {
		t.Errorf("%+v", got)
	}
	if got := remit(t, "role", "create", "editor", "--replace"); !strings.HasPrefix(got.stderr, "nobody was asked, since there is no terminal: 3 principals lose access\n") {
		t.Errorf("%+v", got)
	}
	prints(t, "would create or replace role editor\n3 principals lose access\n  key:x loses a on /project/staging\n", "role", "create", "editor", "--replace", "--dry-run")
	if got := last[*changesv1.ApplyRequest](t, f).GetPagination(); got.GetLimit() != 100 {
		t.Errorf("it asked for the page %v", got)
	}
}

// Which of several changes failed says nothing to who typed one command. Older nodes cannot try changes.
func TestDryRunFails(t *testing.T) {
	f := startFake(t)
	about := map[string]string{"change": "2", "permission": "principal.list", "resource": "/organisation/org"}
	for _, test := range []struct {
		err  error
		says string
	}{
		{reason.Error(codes.InvalidArgument, "INVALID_PRINCIPAL", "change 2: it has no name", about), "remit: it has no name\n"},
		{reason.Error(codes.PermissionDenied, "PERMISSION_MISSING", "Permission denied", about), "remit: Permission denied\n" +
			"hint: remit whoami shows what your key may do; an owner can grant it: remit admin grant key:ID --permission principal.list --on /\n" +
			"hint: --dry-run needs principal.list to say whose access changes; the command itself may not\n"},
		{status.Error(codes.Unimplemented, "unknown"), "remit: nothing changed: the node does not know --dry-run yet\n" +
			"hint: the node at " + f.addr + " runs an older version: upgrade it\n"},
	} {
		f.refuses = func(request any) error {
			if _, ok := request.(*changesv1.ApplyRequest); ok {
				return test.err
			}
			return nil
		}
		fails(t, test.says, "group", "create", "team", "anna", "--dry-run")
	}
}

// A preview names inherited access of moved resources and changed expiries, and says if it timed out.
func TestPreviewOfMovesAndExpiries(t *testing.T) {
	f := startFake(t)
	stage(t, "group create team anna")
	previous, end := "/hr/pay", cli.Until(fakeTime)
	f.effect = &changesv1.Effect{Gaining: 1, EveryoneGains: true, MovedDifferences: []*changesv1.Difference{
		{Everyone: true, Gained: true, Permission: "read", ResourceUri: "/public/pay", PreviousResourceUri: &previous},
	}}
	prints(t, "everyone gains access\n  everyone gains read on /public/pay (moved from /hr/pay)\n", "resource", "move", "/hr/pay", "/public/pay", "--dry-run")
	f.effect = &changesv1.Effect{ExpiringEarlier: 1, ExpiryDifferences: []*changesv1.Difference{
		{PrincipalId: "anna", Permission: "read", ResourceUri: "/a", Until: fakeTime},
	}}
	prints(t, "nobody gains or loses access now, access expires earlier for 1 principal\n  anna keeps read on /a until "+end+" (before: without expiry)\n",
		"group", "remove", "team", "anna", "--at", "14d", "--dry-run")
	f.effect = &changesv1.Effect{More: true, TimedOut: true}
	if got := remit(t, "group", "remove", "team", "anna", "--dry-run"); !strings.Contains(got.stdout, "the preview timed out: try a longer --timeout") {
		t.Errorf("%+v", got)
	}
	if got := remit(t, "group", "remove", "team", "anna"); !strings.Contains(got.stderr, "an unknown number of principals lose access") {
		t.Errorf("%+v", got)
	}
}
