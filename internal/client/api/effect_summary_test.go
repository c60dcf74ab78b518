package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// grantMembers gives user:0 and the following ones the role member, in 30 tenants.
func grantMembers(n *clitest.Node, count int) {
	var grants []*changesv1.Change
	for i := range count {
		grants = append(grants, clitest.GrantRole(fmt.Sprint("user:", i), "member", fmt.Sprint("/ws/", i%30)))
	}
	n.Apply(grants...)
}

func TestRoleEditIsAFewLines(t *testing.T) {
	t.Parallel()
	n := clitest.StartNode(t)
	clitest.Stage(t, "permission create read", "permission create pin", "permission create share", "role create member --permission read",
		"group create staff", "grant group:staff --role member --on /ws/1", "role create a --scope /ws/1 --role member")
	for i := range 8 {
		clitest.Stage(t, fmt.Sprintf("role create r%d --role member", i))
	}
	grantMembers(n, 1200)
	effect := clitest.Trim(`
1200 principals gain access
  role member, role r0, role r1, 6 other roles and 1 custom role gain pin, share
  1200 principals and 1 group gain pin, share on 30 resources (such as group:staff on /ws/1)
  … --details lists every difference
`)
	update := strings.Fields("role update member --add-permission pin --add-permission share --dry-run")
	clitest.Prints(t, "would change role member\n"+effect, update...)
	file := clitest.Saved(t, "policy.yaml", "roles:\n  member: [read, pin, share]\n")
	const change = "~ role member: + pin, + share\n"
	for _, command := range [][]string{{"diff", "-f", file}, {"apply", "-f", file, "--dry-run"}} {
		if got := clitest.Remit(t, command...); got.Stdout != change+effect {
			t.Errorf("%s: %+v", command, got)
		}
	}

	const differences = 2 * 1201
	for _, command := range [][]string{update, {"diff", "-f", file}, {"deploy", "--dry-run", "--dir", strings.TrimSuffix(file, "policy.yaml")}} {
		got := clitest.Remit(t, append(command, "--details")...)
		if listed := strings.Count(got.Stdout, " on /ws/"); listed != differences || !strings.Contains(got.Stdout, "  role r7 gains pin, share\n") {
			t.Errorf("%s lists %d differences: %.500s%s", command, listed, got.Stdout, got.Stderr)
		}
	}
	for flags, want := range map[string]int{"": 1000, " --details": differences} {
		var tried struct{ Effect struct{ Differences []any } }
		clitest.Decode(t, strings.Join(update, " ")+flags, &tried)
		if got := len(tried.Effect.Differences); got != want {
			t.Errorf("the JSON with%q has %d differences, want %d", flags, got, want)
		}
	}

	clitest.Succeeds(t, "apply", "-f", file)
	undo := []string{"undo", clitest.LastRevision(t), "--dry-run"}
	clitest.Says(t, cli.ExitOK, undo, "\n  1200 principals and 1 group lose pin, share on 30 resources")
	clitest.Says(t, cli.ExitOK, append(undo, "--details"), "\n  user:999 loses share on /ws/9\n")
}

// Differences come in the order of their principals, so these gains follow a page of losses.
func TestSummaryShowsEachGain(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Stage(t, "permission create read", "permission create admin", "role create member --permission read")
	grantMembers(f.Node, 1200)
	file := clitest.Saved(t, "policy.yaml", `
owns: [/]
roles: {member: []}
grants:
  /a/b: {x1: {permission: read}, x2: {permission: read}, x3: {permission: read}, x4: {permission: read}}
  /a: {y: {permission: read}}
  /: {zoe: {permission: admin}}
`)
	clitest.Says(t, cli.ExitDenied, []string{"diff", "-f", file}, `
6 principals gain access, 1200 principals lose access
  role member loses read
  zoe gains admin on /
  5 principals gain read on 2 resources (such as y on /a)
  1200 principals lose read on 30 resources (such as user:0 on /ws/0)
`)

	f.Edits = func(response any) error {
		if tried, ok := response.(*changesv1.ApplyResponse); ok && tried.GetEffect().GetPagination().GetNextCursor() == "" {
			tried.Effect.TimedOut = true
		}
		return nil
	}
	clitest.Says(t, cli.ExitDenied, []string{"diff", "-f", file}, "\n  at least 1000 principals lose read on at least 30 resources",
		"\n  … this covers only the first 1000 differences, and omits 6 principals with new access: --details lists every difference\n")
}
