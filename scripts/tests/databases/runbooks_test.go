package databases

import (
	"cmp"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/remit-io/remit/scripts/framework/seaweedfs"
)

// A scenario is an incident, and the runbook for it.
type scenario struct {
	name     string
	steps    []runbookStep
	incident func(*drill)
	// minVoters is the smallest cluster that can have the incident.
	minVoters int
}

func readScenarios(t *testing.T) (allDisks, survivor, earlierTime, tenant scenario) {
	lostDisks := readRunbook(t, "disaster-recovery", "Lose all disks")
	lostQuorum := readRunbook(t, "disaster-recovery", "Recover from a survivor")
	lostQuorum = slices.Concat(lostQuorum[:len(lostQuorum)-1], lostDisks[1:]) // as its last step says
	allDisks = scenario{"all-disks", lostDisks, (*drill).loseAllDisks, 1}
	survivor = scenario{"survivor", lostQuorum, (*drill).loseQuorum, 3}
	earlierTime = scenario{"earlier-time", readRunbook(t, "disaster-recovery", "Restore an earlier time"), (*drill).damageCluster, 1}
	tenant = scenario{"tenant", readRunbook(t, "restore-tenant", "Tenants with a mapping"), (*drill).damageTenant, 1}
	return allDisks, survivor, earlierTime, tenant
}

// drillSeed skips the test outside of its make target.
func drillSeed(t *testing.T) uint64 {
	if !seaweedfs.Installed() {
		t.Skip("run make test-runbooks")
	}
	seed, _ := strconv.ParseUint(os.Getenv("REMIT_TEST_SEED"), 10, 64)
	seed = cmp.Or(seed, rand.Uint64N(1e6))
	t.Logf("SEED=%d", seed)
	return seed
}

// TestRunbooks follows each runbook on a cluster like a production one, after random revocations, offboardings, stops and freezes.
func TestRunbooks(t *testing.T) {
	seed := drillSeed(t)
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	s3, err := seaweedfs.Start(t.Context(), t.TempDir(), "")
	must(t, err)
	t.Cleanup(s3.Close)
	allDisks, survivor, earlierTime, tenant := readScenarios(t)
	run := func(s scenario, test func(*drill)) {
		t.Run(s.name, func(t *testing.T) {
			d := newFullDrill(t, pg, s3, s.name, seed)
			test(d)
			d.verifyRecovered()
		})
	}

	run(allDisks, func(d *drill) {
		retired := d.rotateSecrets()
		allDisks.incident(d)
		d.prepareNewMachines()
		untilServing, rest := allDisks.steps[:2], allDisks.steps[2:]
		d.follow(untilServing)
		d.verifyRelayWaits()
		if out := d.follow(rest); !printedOwnerKey.MatchString(out) {
			d.t.Error("the second organisation has got no key in place of its lost one")
		}
		d.awaitAllowed(d.members(), d.member(lateMember))
		d.verifyRetired(retired)
	})
	run(survivor, func(d *drill) {
		survivor.incident(d)
		if out := d.follow(survivor.steps); !strings.Contains(out, "gives this access back") {
			d.t.Error("the recovery did not say who regains access")
		}
	})
	run(earlierTime, func(d *drill) {
		earlierTime.incident(d)
		d.follow(earlierTime.steps)
		d.awaitAllowed(d.members(), access{d.mapped, "anna", "/ws/1/wiki"}) // through the deleted role
	})
	run(tenant, func(d *drill) {
		tenant.incident(d)
		d.follow(tenant.steps)
		d.awaitAllowed(d.members(), d.member(deletedMember))
	})
}
