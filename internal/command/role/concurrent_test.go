package role_test

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// overtake makes a change between the next command's read and its write.
func overtake(f *clitest.Proxy, change *changesv1.Change) {
	f.Rejects = func(request any) error {
		if applied, ok := request.(*changesv1.ApplyRequest); ok && !applied.DryRun {
			f.Rejects = nil
			f.Apply(change)
		}
		return nil
	}
}

func putRole(name string, permissions ...string) *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_CreateRole{CreateRole: &permissionsv1.CreateRoleRequest{Name: name, Permissions: permissions}}}
}

func TestConcurrentEdits(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Stage(t, "permission create read", "permission create write", "permission create share", "role create editor --permission read --permission write")

	overtake(f, putRole("editor", "read"))
	got := clitest.Remit(t, "role", "update", "editor", "--add-permission", "share")
	hasBoth := strings.Contains(got.Stdout, "share") && !strings.Contains(got.Stdout, "write")
	if got.Code != cli.ExitOK || !hasBoth || !strings.Contains(got.Stderr, "starting over") {
		t.Errorf("while somebody removes write: %+v", got)
	}

	overtake(f, putRole("viewer", "read"))
	got = clitest.Remit(t, "role", "create", "viewer", "--permission", "write")
	if got.Code == cli.ExitOK || !strings.Contains(got.Stderr, `role "viewer" already exists`) {
		t.Errorf("while somebody creates the same role: %+v", got)
	}

	described := &permissionsv1.UpdatePermissionRequest{Name: "read", Description: "Theirs"}
	overtake(f, &changesv1.Change{Change: &changesv1.Change_UpdatePermission{UpdatePermission: described}})
	clitest.Mentions(t, cli.ExitOK, "Theirs", "permission update read --sensitive")
}

func TestListedPermissionOutlastsAnIncludedRole(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Stage(t, "permission create read", "role create reader --permission read",
		"role create created --role reader --permission read",
		"role create updated --role reader", "role update updated --add-permission read",
		"role create inherits --role reader", "role update inherits --description x",
		"role update reader --remove-permission read")
	for role, keeps := range map[string]bool{"created": true, "updated": true, "inherits": false} {
		var got struct{ Permissions []struct{ Name string } }
		clitest.Decode(t, "role get "+role, &got)
		if (len(got.Permissions) == 1) != keeps {
			t.Errorf("role %s has %v", role, got.Permissions)
		}
	}
}

func TestReplacingEverythingKeepsAnIncludedCondition(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Stage(t, "permission create refund", "role create refunder --permission refund --if amount<=500", "role create lead --role refunder",
		"grant anna --role lead --on /")
	clitest.Mentions(t, cli.ExitOK, "still depends on the conditions", "role update lead --description x --permission refund")
	clitest.Mentions(t, cli.ExitDenied, "denied", "check anna refund --on /a")
}
