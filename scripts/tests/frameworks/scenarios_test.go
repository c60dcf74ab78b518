package frameworks

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// The users. Page 1 is private and page 2 is public, both in the first tenant.
const (
	anonymous = ""
	member    = "1"
	outsider  = "2" // a member of the second tenant
	leaver    = "3" // whom scenarios add to the first tenant, and remove again
)

const (
	guardedRoute = "/ws/1/guarded/1"
	rowRoute     = "/ws/1/pages/1"
	listRoute    = "/ws/1/pages"
)

var checkingRoutes = []string{guardedRoute, rowRoute, listRoute}

func TestFrameworks(t *testing.T) {
	pattern := os.Getenv("REMIT_TEST_FRAMEWORKS")
	if pattern == "" {
		t.Skip("run make test-frameworks")
	}
	applications := selectApplications(t, pattern)
	r := startRig(t)
	servers := r.startServers(t, applications)

	t.Run("decisions", func(t *testing.T) { inTurn(t, servers, testDecisions) })
	t.Run("anonymous", func(t *testing.T) { inTurn(t, servers, testAnonymous) })
	t.Run("jobs", func(t *testing.T) { inTurn(t, servers, testJobs) })
	t.Run("cost", func(t *testing.T) { r.testCost(t, servers) })
	t.Run("burst", func(t *testing.T) { inTurn(t, servers, testBurst) })
	t.Run("revoked", func(t *testing.T) { r.testRevoked(t, servers) })
	t.Run("relay-down", func(t *testing.T) { r.testRelayDown(t, servers) })
	t.Run("no-mapping", func(t *testing.T) {
		r.setMaxLag(t, "1h")
		r.relay.Kill() // now, so that the shortest lag bound passes while the servers start
		defer r.startRelay(t)
		withoutMapping := r.startServers(t, applications, "NO_MAPPING=1")
		inTurn(t, withoutMapping, r.testNoMapping)
		r.testLagBound(t, servers, withoutMapping)
	})
	t.Run("remit-down", func(t *testing.T) { r.testRemitDown(t, servers) })
}

func inTurn(t *testing.T, servers []server, test func(*testing.T, server)) {
	for _, s := range servers {
		t.Run(s.name, func(t *testing.T) { test(t, s) })
	}
}

// atOnce lets the servers share a wait.
func atOnce(t *testing.T, servers []server, try func(server) error) {
	t.Helper()
	expect(t, concurrently(len(servers), func(i int) error {
		if err := try(servers[i]); err != nil {
			return fmt.Errorf("%s: %w", servers[i].name, err)
		}
		return nil
	})...)
}

func concurrently(count int, try func(i int) error) []error {
	errs := make([]error, count)
	var group sync.WaitGroup
	for i := range count {
		group.Go(func() { errs[i] = try(i) })
	}
	group.Wait()
	return errs
}

func testDecisions(t *testing.T, s server) {
	expect(t,
		s.get(member, guardedRoute).is(200),
		s.get(member, rowRoute).is(200),
		s.get(member, "/ws/1/hidden/1").is(200),
		s.get(member, listRoute).has("[1,2]"),
		s.get(member, "/ws/2/pages").has("[]"),
		s.get(outsider, guardedRoute).is(403),
		s.get(outsider, rowRoute).is(403),
		s.get(outsider, "/ws/1/hidden/1").is(404),
		s.get(outsider, listRoute).has("[2]"),
		s.get(outsider, "/ws/2/pages").has("[3]"),
		s.get(member, "/ws/1/guarded/seven").is(400),
	)
}

func testAnonymous(t *testing.T, s server) {
	signIn := []int{401, 302, 303, 307}
	expect(t,
		s.get(anonymous, "/ws/1/guarded/2").is(signIn...),
		s.get(anonymous, "/ws/1/pages/2").is(signIn...),
		s.get(anonymous, "/ws/1/hidden/2").is(signIn...),
		s.get(anonymous, listRoute).is(signIn...),
		s.get(anonymous, "/ws/1/public/1").is(signIn...),
		s.get(anonymous, "/ws/1/public/2").is(200),
		s.get(member, "/ws/1/public/1").is(200),
		s.get(outsider, "/ws/1/public/1").is(403),
	)
}

func testJobs(t *testing.T, s server) {
	expect(t,
		s.get(anonymous, "/jobs/"+member+"/1/1").has("true"),
		s.get(anonymous, "/jobs/"+outsider+"/1/1").has("false"),
	)
}

// testCost counts the calls of all servers together, because each count takes a second.
func (r *rig) testCost(t *testing.T, servers []server) {
	r.awaitDelivery(t)
	before := r.calls(t)
	for _, route := range checkingRoutes {
		for _, s := range servers {
			queriesBefore := r.freshnessQueries(t)
			expect(t, s.get(member, route).is(200))
			if queries := r.freshnessQueries(t) - queriesBefore; queries != 1 {
				t.Errorf("%s: %s makes %d freshness queries, want 1", s.name, route, queries)
			}
		}
		after := r.calls(t)
		filters := after.filters - before.filters
		checks := after.checks - before.checks
		isCheap := checks == len(servers) && filters == 0
		if route == listRoute {
			isCheap = filters == len(servers) && checks <= len(servers) // a page also checks its rows
		}
		if !isCheap {
			t.Errorf("%s: %d applications make %d calls for checks and %d for filters: select one with APPS", route, len(servers), checks, filters)
		}
		before = after
	}
}

// testBurst deadlocks if a request that holds a connection waits for another one.
func testBurst(t *testing.T, s server) {
	for _, route := range []string{rowRoute, guardedRoute} {
		expect(t, cmp.Or(concurrently(50, func(int) error { return s.get(member, route).is(200) })...))
	}
}

func (r *rig) addLeaver(t *testing.T, servers []server) {
	r.exec(t, "INSERT INTO members VALUES (1, "+leaver+", 'viewer')")
	r.awaitDelivery(t)
	atOnce(t, servers, func(s server) error { return s.get(leaver, guardedRoute).is(200) })
}

func (r *rig) removeLeaver(t *testing.T) { r.exec(t, "DELETE FROM members WHERE user_id = "+leaver) }

func (r *rig) testRevoked(t *testing.T, servers []server) {
	for round := range 9 {
		route := checkingRoutes[round%len(checkingRoutes)]
		r.addLeaver(t, servers)
		r.removeLeaver(t)
		atOnce(t, servers, func(s server) error {
			got := s.get(leaver, route)
			if route == listRoute && got.status == 200 {
				return got.has("[2]")
			}
			return got.is(403, 503) // on a busy machine, the relay can take longer than a request waits
		})
	}
}

func (r *rig) testRelayDown(t *testing.T, servers []server) {
	r.addLeaver(t, servers)
	r.relay.Kill()
	r.removeLeaver(t)
	atOnce(t, servers, func(s server) error {
		return cmp.Or(concurrently(len(checkingRoutes), func(i int) error { return s.get(leaver, checkingRoutes[i]).is(503) })...)
	})
	atOnce(t, servers, func(s server) error {
		return cmp.Or(s.get(member, guardedRoute).is(200), s.get(member, rowRoute).is(200), s.get(member, listRoute).has("[1,2]"))
	})
	r.startRelay(t)
	atOnce(t, servers, func(s server) error { return s.get(leaver, guardedRoute).is(403) })
}

func (r *rig) testNoMapping(t *testing.T, s server) {
	reports := func() int { return strings.Count(s.output(), "mapping") }
	reportsBefore := reports()
	queriesBefore := r.freshnessQueries(t)
	expect(t,
		s.get(member, guardedRoute).is(200),
		s.get(member, rowRoute).is(200),
		s.get(member, listRoute).has("[1,2]"),
		s.get(outsider, guardedRoute).is(403),
	)
	if queries := r.freshnessQueries(t) - queriesBefore; queries != 0 {
		t.Errorf("it has made %d freshness queries", queries)
	}
	eventually(t, func() error {
		if reports() == reportsBefore {
			return fmt.Errorf("%s has not logged that the project has a mapping", s.name)
		}
		return nil
	})
}

func (r *rig) setMaxLag(t *testing.T, bound string) {
	_, err := harness.Run(r.remit("sync", "max-lag", bound))
	must(t, err)
}

// testLagBound needs a relay that is down.
func (r *rig) testLagBound(t *testing.T, servers, withoutMapping []server) {
	r.setMaxLag(t, "5s")
	eventually(t, func() error { return withoutMapping[0].get(member, guardedRoute).is(503) })
	atOnce(t, withoutMapping, func(s server) error {
		return cmp.Or(s.get(member, guardedRoute).is(503), s.get(member, rowRoute).is(503), s.get(member, listRoute).is(503))
	})
	atOnce(t, servers, func(s server) error {
		return cmp.Or(s.get(member, guardedRoute).is(200), s.get(member, rowRoute).is(200), s.get(member, listRoute).has("[1,2]"))
	})
	r.setMaxLag(t, "1h")
	atOnce(t, withoutMapping, func(s server) error { return s.get(member, guardedRoute).is(200) })
}

// quick leaves room for a busy machine. It is less than the five seconds that confirm an outage, and the ten of a call's deadline.
const quick = 4 * time.Second

func (r *rig) testRemitDown(t *testing.T, servers []server) {
	r.node.Kill()
	atOnce(t, servers, func(s server) error { return s.get(member, guardedRoute).is(503) }) // this confirms the outage
	inTurn(t, servers, func(t *testing.T, s server) {
		expect(t, cmp.Or(concurrently(32, func(i int) error {
			if i%8 == 7 {
				return s.get(anonymous, "/health").isQuickly(quick, 200)
			}
			return s.get(member, checkingRoutes[i%len(checkingRoutes)]).isQuickly(quick, 503)
		})...))
	})
	r.startNode(t)
	inTurn(t, servers, func(t *testing.T, s server) {
		eventually(t, func() error { return s.get(member, guardedRoute).is(200) })
		eventually(t, func() error { return s.get(member, listRoute).has("[1,2]") })
	})
}
