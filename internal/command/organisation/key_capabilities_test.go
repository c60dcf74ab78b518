package organisation_test

import (
	"path/filepath"
	"regexp"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

// expectKey fails unless a list has a key with this state and these capabilities.
func expectKey(t *testing.T, list []string, name, state, canDo string) {
	t.Helper()
	got := clitest.Succeeds(t, list...).Stdout
	if !regexp.MustCompile(`(?m)^` + name + ` .* ` + state + ` .*  ` + regexp.QuoteMeta(canDo) + `$`).MatchString(got) {
		t.Errorf("want %s, %s, %s in\n%s", name, state, canDo, got)
	}
}

func TestKeyCapabilities(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	list := []string{"key", "list"}
	granter, granterSecret := clitest.CreateKey(t, "key create granter")
	resting, _ := clitest.CreateKey(t, "key create resting --admin-role editor")
	tenant, tenantSecret := clitest.CreateKey(t, "key create acme --scope /ws/1")
	clitest.Stage(t, "key create brief --until 2s", "key create bot --actor agent:1", "stop agent:1 --yes", "stop key:"+resting+" --yes",
		"project create other", "admin grant key:"+granter+" --role owner --on /project/other",
		"admin grant key:"+granter+" --permission principal.assignment.create --permission role.get --on /",
		"admin grant key:"+tenant+" --permission apiKeys.list --on /project/production", "admin key create nightly --backup")

	const ofGranter = "principal.assignment.create, role.get"
	expectKey(t, list, "granter", "valid", ofGranter)
	clitest.Says(t, cli.ExitOK, []string{"whoami", "--key", granterSecret}, "Can do:        "+ofGranter+"\n")
	expectKey(t, list, "resting", "stopped", "editor")
	expectKey(t, list, "bot", "stopped", "checks only")
	const ofTenant = "tenant's key: editor on resource /ws/1; permission.get on /permission; apiKeys.list on /project/production; role.get on /role"
	expectKey(t, list, "acme", "valid", ofTenant)
	expectKey(t, []string{"admin", "key", "list"}, "nightly", "valid", "snapshots only")

	byTenant := []string{"key", "list", "--key", tenantSecret}
	expectKey(t, byTenant, "acme", "valid", ofTenant)
	expectKey(t, byTenant, "granter", "valid", "hidden from you")

	clitest.Eventually(t, "expired", "key", "list", "--search", "brief")
	expectKey(t, list, "brief", "expired", "nothing")

	snapshot := filepath.Join(t.TempDir(), "snapshot")
	clitest.Stage(t, "snapshot save "+snapshot, "admin revoke key:"+granter+" --permission role.get --on /", "snapshot restore --yes "+snapshot)
	expectKey(t, list, "granter", "unverified", ofGranter)
	clitest.Stage(t, "key invalidate "+granter)
	expectKey(t, list, "granter", "invalidated", "nothing")
}
