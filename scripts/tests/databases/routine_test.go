package databases

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestRoutine does a database administrator's routine work while an application serves requests. No operation may allow revoked access,
// and most may not fail a user whom they do not concern. The operations share one database, so they always run in the same order.
func TestRoutine(t *testing.T) {
	rows := setting(t, "REMIT_TEST_ROUTINE_ROWS", 0)
	if rows == 0 {
		t.Skip("run make test-routine")
	}
	if rows < 6000 {
		t.Fatalf("invalid ROWS %d: expected at least 6000", rows)
	}
	operations := chooseOperations(t, strings.Fields(os.Getenv("REMIT_TEST_OPERATIONS")))
	began := time.Now()
	r := newRoutineRig(t, rows)
	fmt.Printf("Loaded %d rows in %.0f s.\n%s\n", rows, time.Since(began).Seconds(), routineLegend)
	fmt.Printf(routineRow, "operation", "other", "same", "editors", "bounded", "plain", "revoked", "wait", "write", "time", "notes")
	for _, o := range operations {
		r.perform(o)
	}
}

const (
	routineRow    = "%-40s %8s %8s %8s %8s %8s %8s %5s %5s %5s  %s\n"
	routineLegend = `
Requests that failed or were wrongly denied, out of all:
  other    a bystander in tenant 2, which nothing changes
  same     a bystander in tenant 1, where the bulk changes and the revocations are
  editors  the users in tenant 1 whom bulk changes include
  bounded  all of those, with a MaxStaleness of 60 s
  plain    both bystanders without an authorizer, unless no relay has delivered for the whole lag bound
Requests that were wrongly allowed, out of all:
  revoked  users who have just lost access
Seconds: the slowest request of a bystander, the slowest write, and the whole operation.
`
)

// A routineOperation is something that an administrator, a migration or a failure does.
type routineOperation struct {
	name    string
	run     func(*routineRig)
	promise routinePromise
	// disconnects is set if the application's own SQL can fail too.
	disconnects bool
}

// A routinePromise says who is served during an operation.
type routinePromise int

const (
	servesBystanders    routinePromise = iota
	servesAllButEditors                // whose own rows change
	servesWithMaxStaleness
	resumesSoon // within maxOutage of a new primary
	onlyFailsClosed
)

const maxOutage = 5 * time.Second

func chooseOperations(t *testing.T, names []string) []routineOperation {
	var known []string
	var chosen []routineOperation
	for _, o := range routineOperations() {
		known = append(known, o.name)
		if len(names) == 0 || slices.Contains(names, o.name) {
			chosen = append(chosen, o)
		}
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			t.Fatalf("unknown operation %q: expected some of %s", name, strings.Join(known, " "))
		}
	}
	return chosen
}

func (r *routineRig) perform(o routineOperation) {
	r.traffic = startTraffic(r, o.promise)
	defer r.report(o, time.Now()) // also if the operation ends the test
	defer r.traffic.stop()
	r.awaitTraffic(map[event]int{{otherTenant, attempted}: 1, {sameTenant, attempted}: 1, {revokedUsers, attempted}: 1})
	o.run(r)
	r.settle()
	r.awaitEveryRevocation()
}

func (r *routineRig) report(o routineOperation, began time.Time) {
	seen := r.traffic.tally
	hurt := func(who party) int { return seen.count(event{who, failed}) + seen.count(event{who, wronglyDenied}) }
	outOfAll := func(n int, who party) string { return fmt.Sprintf("%d/%d", n, seen.count(event{who, attempted})) }
	seconds := func(d time.Duration) string { return fmt.Sprintf("%.1f", d.Seconds()) }
	if o.promise == resumesSoon {
		r.requireShortOutage(o)
	}
	if n := seen.count(event{plainChecks, beyondBound}); n > 0 {
		r.traffic.note(fmt.Sprintf("%d plain checks were beyond the lag bound", n))
	}
	cells := []any{o.name}
	for _, who := range []party{otherTenant, sameTenant, editors, boundedUsers, plainChecks} {
		cells = append(cells, outOfAll(hurt(who), who))
	}
	cells = append(cells,
		outOfAll(seen.count(event{revokedUsers, wronglyAllowed}), revokedUsers),
		seconds(max(seen.slowest[otherTenant], seen.slowest[sameTenant])),
		seconds(seen.slowest[ownSQL]),
		seconds(time.Since(began)),
		strings.Join(r.traffic.notes, "; "))
	fmt.Printf(routineRow, cells...)

	for _, e := range o.forbiddenEvents() {
		if n := seen.count(e); n > 0 {
			r.t.Errorf("%s: %s: %d %s, such as: %s", o.name, e.who, n, e.what, seen.examples[e])
		}
	}
}

func (r *routineRig) requireShortOutage(o routineOperation) {
	var outage time.Duration
	for _, who := range []party{otherTenant, sameTenant, editors} {
		outage = max(outage, r.traffic.tally.latest[event{who, failed}].Sub(r.traffic.backAt))
	}
	r.traffic.note(fmt.Sprintf("requests failed for %.1f s", outage.Seconds()))
	if outage > maxOutage {
		r.t.Errorf("%s: bystanders failed for %s after the database was back, want at most %s", o.name, outage, maxOutage)
	}
}

func (o routineOperation) forbiddenEvents() (all []event) {
	forbid := func(what verdict, parties ...party) {
		for _, who := range parties {
			all = append(all, event{who, what})
		}
	}
	forbid(wronglyAllowed, otherTenant, sameTenant, editors, boundedUsers, plainChecks, revokedUsers)
	forbid(failed, plainChecks)
	forbid(wronglyDenied, plainChecks)
	switch o.promise {
	case servesBystanders:
		forbid(failed, otherTenant, sameTenant, editors)
		forbid(wronglyDenied, otherTenant, sameTenant, editors)
	case servesAllButEditors:
		forbid(failed, otherTenant, sameTenant)
		forbid(wronglyDenied, otherTenant, sameTenant, editors)
	case resumesSoon:
		forbid(wronglyDenied, otherTenant, sameTenant, editors)
	case servesWithMaxStaleness:
		forbid(failed, boundedUsers)
		forbid(wronglyDenied, otherTenant, sameTenant, editors, boundedUsers)
	}
	if !o.disconnects {
		forbid(failed, ownSQL)
	}
	return all
}
