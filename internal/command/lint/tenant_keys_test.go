package lint_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/testing/clitest"
	"github.com/remit-io/remit/server/node"
)

func TestListsUnconfinedTenantKeys(t *testing.T) {
	clitest.StartEmptyNode(t, func(config *node.Config) { config.MaxLevel = fsm.MinLevel })
	clitest.Stage(t, "key create checkout", "key create backend --admin-role editor")
	created := clitest.Succeeds(t, "key", "create", "acme", "--scope", "/ws/1")
	if !strings.Contains(created.Stderr, "is not confined") {
		t.Errorf("creating it does not tell: %s", created.Stderr)
	}
	if got := findings(t, "tenant-keys"); len(got) != 1 || !strings.HasPrefix(got[0], "production: key acme (") {
		t.Errorf("found %q, want only acme", got)
	}
}

func TestDoesNotListConfinedKeys(t *testing.T) {
	clitest.StartEmptyNode(t)
	clitest.Stage(t, "key create acme --scope /ws/1")
	if got := findings(t, "tenant-keys"); !slices.Equal(got, nil) {
		t.Errorf("found %q", got)
	}
}
