package deploy_test

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/relay/delivery"
	"github.com/remit-io/remit/internal/testing/clitest"
	"github.com/remit-io/remit/server/node"
)

// startUpgraded returns the export of the policy before the one that a level 33 node had. cursors.json is what remit deploy stored for that.
func startUpgraded(t *testing.T) (previous string) {
	t.Parallel()
	dataDir := t.TempDir()
	old := clitest.StartEmptyNode(t, func(c *node.Config) {
		c.DataDir = dataDir
		c.MaxLevel = fsm.MinLevel
	})
	clitest.Stage(t, "apply -f "+clitest.Saved(t, "base.yaml", base))
	previous = exported(t)
	clitest.Stage(t, "apply --yes -f testdata/level33/policy.yaml")
	text, err := os.ReadFile("testdata/level33/cursors.json")
	if err != nil {
		t.Fatal(err)
	}
	var cursors map[string]string
	if err := json.Unmarshal(text, &cursors); err != nil {
		t.Fatal(err)
	}
	for name, value := range cursors {
		old.Apply(delivery.SetCursor(name, "", value))
	}
	says(t, "deploy --check --dir testdata/level33", cli.ExitOK, "matches the files")
	deploys(t, base, "", cli.ExitError, "nothing was changed", "level 34", "previous release")

	if err := old.Close(); err != nil {
		t.Fatal(err)
	}
	clitest.StartEmptyNode(t, func(c *node.Config) { c.DataDir = dataDir })
	clitest.Eventually(t, "would change", "deploy", "--dry-run", "--dir", command(t, "", "policy.yaml", base)[2])
	return previous
}

func TestRollbackAcrossTheUpgrade(t *testing.T) {
	previous := startUpgraded(t)
	says(t, "deployment list", cli.ExitOK, "default", "from an earlier release")
	deploys(t, base, "", cli.ExitOK, "deployed")
	clitest.Prints(t, previous, "export", "--format", "yaml")
}

func TestAnotherTeamDeploysFirstAfterTheUpgrade(t *testing.T) {
	previous := startUpgraded(t)
	teamDeploys(t, "audit", "roles: {auditor: [read]}", "", cli.ExitError, "belongs to the deployment default")
	teamDeploys(t, "audit", "roles: {inspector: [read]}", "", cli.ExitOK)
	says(t, "role update auditor --add-permission edit", cli.ExitError, "declares")
	says(t, "deploy --dir testdata/level33", cli.ExitOK, "nothing to deploy")
	says(t, "permission update read --remove-requirement visible --yes", cli.ExitError, "must keep requiring")
	says(t, "deployment retire audit --yes", cli.ExitOK)
	deploys(t, base, "", cli.ExitOK, "deployed")
	clitest.Prints(t, previous, "export", "--format", "yaml")
}
