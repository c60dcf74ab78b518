package access_test

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/cmd/remit/internal/clitest"
)

func TestExplainNamesClosedParent(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	clitest.Stage(t, "grant anna --role viewer --on /f")
	clitest.Says(t, 0, strings.Fields("resource close /f/1 --yes"), "closed /f/1")
	clitest.Says(t, 1, strings.Fields("check anna document.read --on /d/7 --parent /f/1/a --explain"),
		"/f/1 is closed, which blocks role viewer on /f via /d/7 -> /f/1/a")
}
