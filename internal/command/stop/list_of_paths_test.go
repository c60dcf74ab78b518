package stop_test

import (
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

func TestRestrictionOfSeveralResourcesIsRejected(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	for _, command := range []string{"stop anna --on /a/x,/a/y --yes", "resource close /a/x,/a/y --yes"} {
		clitest.Mentions(t, cli.ExitError, "looks like several resources", command)
	}
	clitest.Stage(t, "stop anna --on /a/x,y --yes", "resource close /a/x,y --yes")
}
