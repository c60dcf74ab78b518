package deploy_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// TestGrantJustBeforeTheDeletion grants a dropped role after the deployment's last look at the project.
func TestGrantJustBeforeTheDeletion(t *testing.T) {
	// withRoles has so many that narrowing them takes several calls, and the deletion is not in the first.
	withRoles := func(roles, permissions int, more string) string {
		var names []string
		for i := range permissions {
			names = append(names, fmt.Sprint("p", i))
		}
		var text strings.Builder
		fmt.Fprintf(&text, "permissions: {read: , %s: }\nroles:\n%s", strings.Join(names, ": , "), more)
		for i := range roles {
			fmt.Fprintf(&text, "  role%d: [%s]\n", i, strings.Join(names, ", "))
		}
		return text.String()
	}
	deletesRole := func(r *changesv1.ApplyRequest) bool {
		return slices.ContainsFunc(r.Changes, func(c *changesv1.Change) bool { return c.GetDeleteRole() != nil })
	}
	anyChange := func(r *changesv1.ApplyRequest) bool {
		return slices.ContainsFunc(r.Changes, func(c *changesv1.Change) bool { return c.GetCreateRole() != nil })
	}
	for name, c := range map[string]struct {
		roles int
		// precedes selects the call before which the grant is made.
		precedes func(*changesv1.ApplyRequest) bool
	}{
		"one call":              {1, deletesRole},
		"before the first call": {250, anyChange},
		"before the later call": {250, deletesRole},
	} {
		t.Run(name, func(t *testing.T) {
			if c.roles > 1 {
				testsize.Slow(t)
			}
			t.Parallel()
			proxy := clitest.StartProxy(t)
			deploys(t, withRoles(c.roles, 101, "  guest: [read]\n"), "", cli.ExitOK)
			isGranted := false
			proxy.Rejects = func(request any) error {
				if r, ok := request.(*changesv1.ApplyRequest); ok && !r.DryRun && !isGranted && c.precedes(r) {
					isGranted = true
					proxy.Apply(clitest.GrantRole("anna", "guest", "/a"))
				}
				return nil
			}
			deploys(t, withRoles(c.roles, 100, ""), "--yes", cli.ExitError, "no rollback restores, such as grant role guest to anna")
			clitest.ExpectAccess(t, "anna read /a")
		})
	}
}

// The third call relies on the look at the project that preceded the second.
func TestGrantBeforeAFurtherCallOfDeletions(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	proxy := clitest.StartProxy(t)
	const permissions = "permissions: {read: }\n"
	var roles strings.Builder
	for i := range 10_001 { // which is more than one call takes
		fmt.Fprintf(&roles, "  role%d: [read]\n", i)
	}
	deploys(t, permissions+"roles:\n"+roles.String(), "", cli.ExitOK)
	calls := 0
	proxy.Rejects = func(request any) error {
		r, isApply := request.(*changesv1.ApplyRequest)
		if !isApply || r.DryRun {
			return nil
		}
		role := r.Changes[len(r.Changes)-1].GetDeleteRole()
		if role == nil {
			return nil
		}
		calls++
		if calls == 3 {
			proxy.Apply(clitest.GrantRole("anna", role.Id, "/a"))
		}
		return nil
	}
	deploys(t, permissions, "--yes", cli.ExitError, "no rollback restores, such as grant role")
	clitest.ExpectAccess(t, "anna read /a")
}
