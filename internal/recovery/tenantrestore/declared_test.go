package tenantrestore_test

import (
	"path/filepath"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

func TestRestoreLeavesDeclaredRoles(t *testing.T) {
	t.Parallel()
	clitest.StartTenants(t)
	deploy := func(roles string) {
		policy := clitest.Saved(t, "policy.yaml", "owns: [{exactly: /ws/1}]\nscopes: {/ws/1: {roles: {"+roles+"}}}")
		clitest.Succeeds(t, "deploy", "--yes", "--dir", filepath.Dir(policy))
	}
	deploy("auditor: [read, write]")
	stage(t, "grant carl --role auditor@/ws/1 --on /ws/1")
	restore := save(t)
	deploy("auditor: {includes: [guest@/ws/1]}, guest: [read]")
	stage(t, "revoke carl --role auditor@/ws/1 --on /ws/1 --yes")
	says(t, cli.ExitOK, restore+" --yes --readmit", "stays as it is, because the deployment default declares it")
	expectAccess(t, "carl read /ws/1; !carl write /ws/1")
}
