package group_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

func TestGroup(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Prints(t, `
Name:         group:eng
Description:  Builds
Members:      anna
              ben
`, "group", "create", "eng", "anna", "ben", "--description", "Builds")
	clitest.Fails(t, `
remit: group:eng already exists
hint: remit group add group:eng MEMBER adds members; --replace replaces its description
`, "group", "create", "group:eng")
	clitest.Prints(t, "Name:         group:eng\nDescription:  Makes\n", "group", "create", "eng", "--replace", "--description", "Makes")
	clitest.Stage(t, "group create night")
	clitest.Prints(t, "added 1 member to group:eng\n", "group", "add", "eng", "anna", "group:night")
	clitest.Prints(t, "group:eng already has all of these members: nothing changed\n", "group", "add", "eng", "anna")
	clitest.Prints(t, "removed 2 members from group:eng\n", "group", "remove", "eng", "ben", "group:night")
	clitest.Prints(t, "group:eng has none of these members: nothing changed\n", "group", "remove", "eng", "ben")
	clitest.Prints(t, "Name:         group:eng\nDescription:  Makes\nMembers:      anna\n", "group", "get", "eng")
	clitest.Prints(t, "MEMBER  GROUP\nanna    group:eng\n", "group", "members", "eng", "--nested")
	if got := clitest.Last[*accessv1.ListGroupMembersRequest](t, f); !got.Recursive || got.Name != "group:eng" {
		t.Errorf("sent %v", got)
	}
	clitest.Prints(t, "GROUP      DESCRIPTION\ngroup:eng  Makes\n", "group", "list", "--member", "anna")
	if got := clitest.Remit(t, "group", "list", "--member", "ben"); got.Stderr != "ben is not in any group.\n" {
		t.Errorf("printed %+v", got)
	}
	clitest.Fails(t, "remit: not confirmed, so nothing changed: this deletes group:eng and its grants\nhint: --yes deletes without asking\n", "group", "delete", "eng")
	clitest.Prints(t, "deleted group:eng\n", "group", "delete", "eng", "--yes")
	clitest.Prints(t, "group:eng did not exist; any grants to that name were removed\n", "group", "delete", "eng", "--yes")
	clitest.Fails(t, "remit: group \"group:eng\" does not exist in project \"production\": create it first\nhint: remit group list shows the existing ones\n", "group", "get", "eng")
}

func TestManyMembers(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	members := make([]string, 2500)
	for i := range members {
		members[i] = fmt.Sprint("usr_", i)
	}
	sizes, fails := []int{}, 0
	f.Rejects = func(request any) error {
		r, ok := request.(interface{ GetMembers() []string })
		if !ok {
			return nil
		}
		sizes = append(sizes, len(r.GetMembers()))
		if len(sizes) == fails {
			return status.Error(codes.Unavailable, "there is no leader")
		}
		return nil
	}
	for _, c := range []struct {
		command, says string
	}{
		{"create", "Name:  "},
		{"remove", "removed 2500 members from group:all\n"},
		{"add", "added 2500 members to group:all\n"},
	} {
		sizes = nil
		began := time.Now()
		got := clitest.Remit(t, append([]string{"group", c.command, "all"}, members...)...)
		// The node retries a write that takes longer than this, and the response to a retry has no count.
		if time.Since(began) > 1500*time.Millisecond {
			got.Stdout = strings.Replace(got.Stdout, " them ", " 2500 members ", 1)
		}
		if got.Code != cli.ExitOK || !strings.HasPrefix(got.Stdout, c.says) {
			t.Errorf("%s: %d, %.100s%.200s", c.command, got.Code, got.Stdout, got.Stderr)
		}
		if !slices.Equal(sizes, []int{1000, 1000, 500}) {
			t.Errorf("%s: calls with %v members", c.command, sizes)
		}
	}
	sizes, fails = nil, 3
	got := clitest.Remit(t, append([]string{"group", "remove", "all"}, members...)...)
	const want = "remit: there is no leader\n" +
		"hint: removed 2000 of 2500 members before the error: run the same command again to continue\n"
	if got.Stderr != want {
		t.Errorf("printed %s", got.Stderr)
	}
	sizes, fails = nil, 2
	got = clitest.Remit(t, append([]string{"group", "create", "new"}, members...)...)
	const rest = "hint: added 1000 of 2500 members before the error: remit group add new MEMBER adds the others\n"
	if !strings.HasSuffix(got.Stderr, rest) {
		t.Errorf("printed %s", got.Stderr)
	}
	clitest.Lists(t, 500, "group members all --limit 1000")
	if r := clitest.Last[*accessv1.RemoveGroupMembersRequest](t, f); len(r.Members) != 500 {
		t.Errorf("sent %d", len(r.Members))
	}
}

func TestGroupTooLargeToUndo_Long(t *testing.T) {
	testsize.Slow(t)
	clitest.StartNode(t)
	var table strings.Builder
	table.WriteString("principal,group\n")
	for i := range 12_000 {
		group := "group:huge"
		if i < 5000 {
			group = "group:large"
		}
		fmt.Fprintf(&table, "%s%s,%s\n", uuid.New(), strings.Repeat("x", 200), group)
	}
	clitest.Stage(t, "group create huge", "group create large", "import "+clitest.Saved(t, "members.csv", table.String()))
	expect := func(command, warning string) {
		t.Helper()
		got := clitest.Remit(t, strings.Fields(command)...)
		if got.Code != cli.ExitOK || !strings.Contains(got.Stderr, warning) || warning == "" && strings.Contains(got.Stderr, "too large") {
			t.Errorf("%s: exit code %d: %s", command, got.Code, got.Stderr)
		}
	}
	expect("group delete huge --dry-run", "warning: deleting group:huge is too large to undo")
	expect("group delete large --dry-run", "")
	clitest.Stage(t, "history limits --max-size 1MiB --yes")
	expect("group delete large --dry-run", "warning: this change is too large to undo")
}

func TestScopedGroupCommands(t *testing.T) {
	t.Parallel()
	clitest.StartTenants(t)
	const ops = "Name:         group:ops@/ws/1\nScope:        /ws/1\nDescription:  -\nMembers:      ben\n"
	clitest.Replay(t,
		clitest.Transcript{"group create ops ben --scope /ws/1 --dry-run", 0, "would create group:ops@/ws/1 with 1 member\nnobody gains or loses access\n"},
		clitest.Transcript{"group create ops ben --scope /ws/1", 0, ops},
		clitest.Transcript{"group create ops --scope /ws/1", 2, "remit: group:ops@/ws/1 already exists\nhint: remit group add ops@/ws/1 MEMBER adds members; <any>\n"},
		clitest.Transcript{"group get ops --scope /ws/1", 0, ops},
		clitest.Transcript{"group get group:ops@/ws/1", 0, ops},
		clitest.Transcript{"group add ops Anna --scope /ws/1", 0, "added 1 member to group:ops@/ws/1\nwarning: principal Anna is new, and looks like anna\n"},
		clitest.Transcript{"group remove ops Anna --scope /ws/1", 0, "removed 1 member from group:ops@/ws/1\n"},
		clitest.Transcript{"group members ops --scope /ws/1", 0, "MEMBER  GROUP\nben     group:ops@/ws/1\n"},
		clitest.Transcript{"group list", 0, "No unscoped groups.\nnote: scoped groups are not listed: remit group list --scope / lists them\n"},
		clitest.Transcript{"group list --scope /ws/1", 0, "GROUP            DESCRIPTION\ngroup:eng@/ws/1  -\ngroup:ops@/ws/1  -\n"},
		clitest.Transcript{"group list --member anna", 0, "GROUP            DESCRIPTION\ngroup:eng@/ws/1  -\ngroup:eng@/ws/2  -\n"},
		clitest.Transcript{"group list --member anna --scope /ws/2", 0, "GROUP            DESCRIPTION\ngroup:eng@/ws/2  -\n"},
		clitest.Transcript{"group delete ops --scope /ws/1 --yes", 0, "deleted group:ops@/ws/1\n"},
	)
	if scope := clitest.Field(t, "group create ops --scope /ws/2", "group.scope"); scope != "/ws/2" {
		t.Errorf("the scope is %s", scope)
	}
}

// The command was once called groups, which is also the name of a command below remit login.
func TestGroupsSuggestsGroup(t *testing.T) {
	t.Parallel()
	clitest.Says(t, cli.ExitError, []string{"groups"}, `did you mean "group"?`)
}
