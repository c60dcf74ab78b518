package deploy_test

import (
	"crypto/rand"
	"slices"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// TestOvertakenByManyTeams leaves the lock as another deployment would, each time that this one is about to take it.
func TestOvertakenByManyTeams(t *testing.T) {
	t.Parallel()
	const heartbeat = "deployment.heartbeat"
	proxy := clitest.StartProxy(t)
	teams := 12
	proxy.Rejects = func(request any) error {
		r, isApply := request.(*changesv1.ApplyRequest)
		if !isApply || teams == 0 {
			return nil
		}
		if i := slices.IndexFunc(r.Changes, func(c *changesv1.Change) bool { return c.GetSetCursor().GetName() == heartbeat }); i >= 0 {
			teams--
			beat := &changesv1.SetCursorRequest{Name: heartbeat, ExpectedValue: r.Changes[i].GetSetCursor().ExpectedValue, Value: rand.Text()}
			proxy.Apply(&changesv1.Change{Change: &changesv1.Change_SetCursor{SetCursor: beat}})
		}
		return nil
	}
	deploys(t, base, "", cli.ExitOK, "another deployment has come first", "deployed to project")
}
