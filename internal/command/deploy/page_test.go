package deploy_test

import (
	"os"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

// TestPolicyFilesPage deploys the first file of that guide, and then the project's export. TestPage in internal/policy has the rest.
func TestPolicyFilesPage(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	page, err := os.ReadFile("../../../docs/guides/policy-files.md")
	if err != nil {
		t.Fatal(err)
	}
	blockAfter := func(start string) string {
		_, rest, _ := strings.Cut(string(page), start)
		block, _, _ := strings.Cut(rest, "```")
		return block
	}
	got := clitest.Succeeds(t, command(t, "", "policy.yaml", blockAfter("```yaml\n"))...).Stdout
	if want := blockAfter("$ remit deploy\n"); got != want {
		t.Errorf("remit deploy prints:\n%s\nthe page has:\n%s", got, want)
	}
	exported := clitest.Succeeds(t, "export", "--format", "yaml").Stdout
	deploys(t, exported, "--dry-run", cli.ExitOK, "matches the files")
}
