package access_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/testing/clitest"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

func TestExplainNamesClosedParent(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	clitest.Stage(t, "grant anna --role viewer --on /f")
	clitest.Says(t, 0, strings.Fields("resource close /f/1 --yes"), "closed /f/1")
	clitest.Says(t, 1, strings.Fields("check anna document.read --on /d/7 --parent /f/1/a --details"),
		"/f/1 is closed, which blocks role viewer on /f via /d/7 -> /f/1/a")
}

// A denial does not search the tenants of a consultant with too many teams, so it must not claim that the permission is held nowhere.
func TestExplainSaysWhereItHasSearched(t *testing.T) {
	t.Parallel()
	n := clitest.StartNode(t)
	for batch := range 11 {
		var changes []*changesv1.Change
		for i := range 100 {
			tenant := fmt.Sprint("/ws/", batch*100+i)
			changes = append(changes, clitest.ScopedGroup("group:team", tenant), clitest.AddMember("group:team@"+tenant, "anna"))
		}
		n.Apply(changes...)
	}
	clitest.Stage(t, "grant group:team@/ws/1 --role viewer --on /ws/1")
	clitest.Says(t, 1, strings.Fields("check anna document.read --on /ws/2/doc --details"), "only the grants on and below /ws/2 were searched")
}
