package access_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	identityv1 "github.com/remit-io/remit/proto/identity/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

func TestRemovePrincipalFromResource(t *testing.T) {
	t.Parallel()
	p := clitest.StartTenants(t)
	clitest.Stage(t, "group create support anna")
	p.Apply(clitest.GrantRole("anna", "reviewer@/ws/1", "/ws/1/doc"), clitest.GrantRole("anna", "viewer", "/ws/10"), clitest.GrantRole("anna", "viewer", "/ws"),
		clitest.GrantRole("anna", "viewer", "/ws/*/doc"), clitest.GrantRole("group:support", "viewer", "/ws/1/x"))
	clitest.Stage(t, "grant --everyone --role viewer --on /ws/1/public")
	const (
		warnings = "warning: anna still has role viewer on /ws\nwarning: anna still has role viewer on /ws/*/doc\n" +
			"warning: anna still has role viewer on /ws/1/x through group:support\n"
		remaining = warnings + "note: anna keeps what is granted to everyone, such as role viewer on /ws/1/public\n"
	)
	before := clitest.Remit(t, "export").Stdout
	clitest.Replay(t,
		clitest.Transcript{"principal remove anna --on /ws/1 --dry-run", 0, "1 principal loses access\n  anna loses write on /ws/1/doc\n" + remaining},
		clitest.Transcript{"principal remove anna --on /ws/1", 2, "  anna loses write on /ws/1/doc\nremit: not confirmed, <any>\nhint: --yes removes without asking\n"},
		clitest.Transcript{"principal remove anna --on= --yes", 2, "remit: --on \"\": must not be empty: specify a resource\nhint: <any>\n"},
		clitest.Transcript{"principal remove anna --on /ws/1 --yes", 0, "removed 2 grants and memberships of anna on /ws/1 and below it\n" + remaining +
			"some access remains for anna on /ws/1\n"},
		clitest.Transcript{"group list --member anna", 0, "GROUP            DESCRIPTION\ngroup:eng@/ws/2  -\ngroup:support    -\n"},
	)
	clitest.Lists(t, 3, "grants anna")
	clitest.Stage(t, "undo "+clitest.LastRevision(t)+" --yes")
	if after := clitest.Remit(t, "export").Stdout; after != before {
		t.Errorf("after the undo:\n%s\nwant\n%s", after, before)
	}
	clitest.Replay(t,
		clitest.Transcript{"principal remove anna --on /ws/1 --yes -o json", 0, "{\n  \"removed\": 2,\n  \"more\": false,\n  \"token\": \"<token>\"\n}\n" + warnings},
		clitest.Transcript{"principal remove Ben --on /ws/2 --yes", 0,
			"there are no grants or memberships of Ben on /ws/2 and below it: nothing changed. Check the name and the path.\n" +
				"hint: Ben looks like ben: did you mean that?\nno access remains for Ben on /ws/2\n"})
	for i := range shownKept {
		p.Apply(clitest.GrantRole("group:support", "viewer", fmt.Sprint("/ws/1/", i)))
	}
	clitest.Says(t, cli.ExitOK, strings.Fields("principal remove anna --on /ws/1 --yes"), "anna has more access than is listed\n")
}

func TestRemoveTenant(t *testing.T) {
	t.Parallel()
	p := clitest.StartTenants(t)
	clitest.Stage(t, "resource close /ws/1/a --yes", "resource close /ws/1/b --yes")
	p.Apply(clitest.ScopedRole("lead", "/ws/1/team"), clitest.ScopedGroup("group:idle", "/ws/3"))
	const closed = "2 closed resources there stay closed: remit resource closed --on /ws/1 lists them\n"
	clitest.Says(t, cli.ExitOK, strings.Fields("resource remove /ws/1 --dry-run"),
		"would delete 2 scoped roles: reviewer@/ws/1, lead@/ws/1/team\nwould delete 1 scoped group: group:eng@/ws/1\n"+closed+"2 principals lose access\n")
	clitest.Says(t, cli.ExitOK, strings.Fields("resource remove /ws/3 --dry-run -o json"), "note: this would delete 1 scoped group: group:idle@/ws/3\n")
	clitest.Says(t, cli.ExitError, strings.Fields("resource remove /ws/1"), "  deletes 1 scoped group: group:eng@/ws/1\n  "+closed,
		"nothing changed: this deletes 2 roles and 1 group, and takes effect immediately: 2 principals lose access\n")
	for _, c := range []clitest.Transcript{
		{"resource remove /ws/1 --yes", 0, "removed 2 grants on /ws/1 and below it\ndeleted 2 roles and 1 group scoped there\n" + closed},
		{"resource remove /ws/3 --yes", 0, "deleted 1 group scoped on /ws/3 and below it\n"},
	} {
		before := tenantState(t)
		clitest.Replay(t, c)
		clitest.Lists(t, 1, "role list --scope /ws/2")
		clitest.Stage(t, "undo "+clitest.LastRevision(t)+" --yes")
		if after := tenantState(t); after != before {
			t.Errorf("after the undo of %s:\n%s\nwant\n%s", c.Command, after, before)
		}
	}
}

// tenantState is all grants, memberships, scoped roles and scoped groups.
func tenantState(t *testing.T) (all string) {
	t.Helper()
	for _, command := range []string{"export", "role list --scope / --limit 10000", "group list --scope / --limit 10000"} {
		all += clitest.Remit(t, strings.Fields(command)...).Stdout
	}
	return all
}

// The batches of a removal are one operation, also those that remove no grant.
func TestRemoveLargeTenant_Long(t *testing.T) {
	testsize.Slow(t)
	p := clitest.StartTenants(t)
	p.GrantMany("anna", "read", "/ws/1/doc/%d", 1100)
	var changes []*changesv1.Change
	for i := range 1100 {
		changes = append(changes, clitest.AddMember("group:eng@/ws/1", fmt.Sprint("usr_", i)))
	}
	for i := range 150 {
		changes = append(changes, clitest.ScopedRole(fmt.Sprint("role-", i), "/ws/1"))
	}
	p.Apply(changes...)
	before := tenantState(t)
	for command, want := range map[string]string{
		"principal remove anna --on /ws/1 --yes": "removed 1101 grants and memberships of anna on /ws/1 and below it\nno access remains for anna on /ws/1\n",
		"resource remove /ws/1 --yes -o json":    "{\n  \"removed\": 1102,\n  \"more\": false,\n  \"token\": \"<token>\",\n  \"deleted_roles\": 151,\n  \"deleted_groups\": 1\n}\n",
	} {
		p.Requests = nil
		clitest.Replay(t, clitest.Transcript{command, 0, want})
		if calls := len(clitest.Recorded[*changesv1.ApplyRequest](p)); calls < 2 {
			t.Errorf("%s took %d calls", command, calls)
		}
		clitest.Stage(t, "undo "+clitest.LastRevision(t)+" --yes")
		if tenantState(t) != before {
			t.Errorf("one undo does not revert %s", command)
		}
	}
}

func TestMoveIsRejectedBeforeAnythingMoves(t *testing.T) {
	p := clitest.StartTenants(t)
	p.GrantMany("anna", "read", "/ws/1/doc/%03d", 600) // more than one batch
	p.Apply(clitest.GrantRole("ben", "reviewer@/ws/1", "/ws/1/doc/z"))
	clitest.Stage(t, "revoke ben --role reviewer@/ws/1 --on /ws/1/doc")
	before := clitest.Remit(t, "export").Stdout
	for _, flag := range []string{"--yes", "--dry-run", ""} {
		clitest.Replay(t,
			clitest.Transcript{"resource move /ws/1 /ws/9 " + flag, 2, "remit: cannot move '/ws/1', because roles or groups have their scope <any>\n" +
				"hint: remit role list --scope /ws/1 and remit group list --scope /ws/1 show what is scoped there\n"},
			clitest.Transcript{"resource move /ws/1/doc /ws/2/new " + flag, 2, "remit: \"reviewer@/ws/1\" can be used only on or below its scope '/ws/1', not on '/ws/2/new/z'\n" +
				"hint: nothing was moved: revoke the grants of scoped roles and groups on /ws/1/doc and below it, then run the same command again\n"})
	}
	if clitest.Remit(t, "export").Stdout != before {
		t.Error("a rejected move has moved grants")
	}
	clitest.Replay(t, clitest.Transcript{"resource move /ws/1/doc /ws/1/new --yes", 0, "moved 601 grants on /ws/1/doc and below it\n"})
}

func TestRemovalSays_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := clitest.StartEmptyNode(t)
	n.Apply(clitest.CreatePermission("b"))
	for _, c := range []struct {
		grants        int
		command, says string
	}{
		{0, "principal remove anna", "anna has no grants or memberships: nothing changed. Check the name.\n"},
		{1, "principal remove anna", "removed 1 grant or membership of anna\n"},
		{2, "principal remove anna", "removed 2 grants and memberships of anna\n"},
		{1002, "principal remove anna", "removed 1002 grants and memberships of anna\n"}, // in two calls
		{0, "resource move /a /b", "there are no grants on /a or below it: nothing changed. Check the path.\n"},
		{1, "resource move /a /b", "moved 1 grant on /a and below it\n"},
	} {
		n.GrantMany("anna", "b", "/a/%d", c.grants)
		clitest.Mentions(t, cli.ExitOK, c.says, c.command+" --yes")
	}
	clitest.Fails(t, "  anna loses b on /b/0\nremit: not confirmed, so nothing changed: this takes effect immediately: 1 principal loses access\n"+
		"hint: --yes removes without asking\n", "principal", "remove", "anna")
	clitest.Says(t, cli.ExitError, []string{"resource", "move", "/b", "/c"}, "  anna loses b on /b/0\n", "\nhint: --yes moves without asking\n")
	n.GrantMany("anna", "b", "/a/%d", 1001)
	clitest.Says(t, cli.ExitOK, strings.Fields("principal remove anna --yes -o json"), `"removed": 1002`)
}

// Who leaves a project may be in others, too.
func TestRemovalNamesOtherProjects(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	clitest.Stage(t, "project create staging", "permission create a --project staging", "grant anna --permission a --on /x --project staging",
		"group create team ben --project staging", "principal name dora Dora --project staging", "group add engineering anna ben carl dora")
	for principal, says := range map[string]string{
		"anna": "warning: anna has 1 grant in project staging\nhint: remit principal remove anna --project staging\nsome access remains for anna\n",
		"ben":  "warning: ben has 1 membership in project staging\nhint: remit principal remove ben --project staging\nsome access remains for ben\n",
		"carl": "no access remains for carl\n",
		"dora": "note: dora has a display name in project staging\nhint: remit principal remove dora --project staging\nno access remains for dora\n",
	} {
		clitest.Expect(t, clitest.Outcome{cli.ExitOK, "removed 1 grant or membership of " + principal + "\n", says}, "principal", "remove", principal, "--yes")
	}
	clitest.Mentions(t, cli.ExitOK, "warning: anna has 1 grant in project staging\n", "principal remove anna --yes -o json")
	if got := clitest.Remit(t, "principal", "remove", "dora", "--yes", "-o", "json"); got.Stderr != "" {
		t.Errorf("a script reads %+v", got)
	}
}

// A removal says which access it cannot end.
func TestRemovalSaysWhatRemains(t *testing.T) {
	t.Parallel()
	corp := clitest.StartWithRestrictions(t)
	corp.Push(identityv1.EntryKind_GROUP, &identityv1.Entry{Name: "finance"}, corp.Push(identityv1.EntryKind_USER, &identityv1.Entry{Name: "dora"}))
	clitest.Stage(t, "grant group:corp/finance --role small --on /a", "grant group:corp/finance --role editor --on /b", "group add engineering corp/dora",
		"admin grant corp/dora --permission role.list --on /", "grant --everyone --role viewer --on /public")
	const stays = "warning: corp/dora stays in group:corp/finance, which is managed by the identity provider corp, " +
		"and keeps role small if \"amount <= 500\" on /a and 1 more grant in project production\n"
	for _, flag := range []string{"--dry-run", "--output=table", "--output=json"} {
		got := clitest.Remit(t, "principal", "remove", "corp/dora", "--yes", flag)
		for _, want := range []string{stays, "remove or deactivate corp/dora in the identity provider", "corp/dora has the admin permission role.list"} {
			if got.Code != cli.ExitOK || !strings.Contains(got.Stderr, want) || strings.Contains(got.Stderr, "engineering") {
				t.Errorf("%s: %+v, want %s", flag, got, want)
			}
		}
	}
	if out := clitest.Says(t, cli.ExitOK, strings.Fields("principal remove corp/dora --yes"), stays); strings.Contains(out, "Check the name") {
		t.Errorf("it says %s", out)
	}
	clitest.Says(t, cli.ExitOK, strings.Fields("principal remove anna --yes"), "note: anna keeps what is granted to everyone in project production, such as role viewer on /public\n")
}
