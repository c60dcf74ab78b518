package integration

import (
	"testing"
	"time"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/fsm"
)

func TestHoldEmptiesALocalReplica(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		app := c.replica(appKey)
		c.expect(app, "anna", "true from the replica")
		c.propose(rootKey, &fsm.HoldCluster{})
		time.Sleep(instant)
		c.expect(app, "anna", "NODE_ON_HOLD")
		c.expect(app, "anna", "NODE_ON_HOLD") // it has not loaded the project again
		c.write(revokeAnna)
		c.propose(rootKey, &fsm.ReleaseCluster{})
		c.await(app, "")
		c.expect(app, "anna", "false from the replica")
	})
}

func TestHoldEmptiesACache(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		app := c.client(appKey, remit.Config{CacheMaxAge: time.Hour})
		check := func() (bool, error) { return app.Check(c.Context(), remit.Principal("anna"), "read", "/docs/1") }
		for range 20 { // until it follows the changes, and has the decision
			must(check())
			time.Sleep(50 * time.Millisecond)
		}
		c.propose(rootKey, &fsm.HoldCluster{})
		time.Sleep(time.Second)
		c.expect(app, "anna", "NODE_ON_HOLD")
		c.propose(rootKey, &fsm.ReleaseCluster{})
		if !must(check()) {
			c.Error("anna is denied after the release")
		}
	})
}
