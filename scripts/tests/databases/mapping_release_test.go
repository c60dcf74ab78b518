package databases

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// TestReleasedMapping mixes the nodes, relays and schemas of the previous release with the current ones, on that release's test applications.
// As in TestMappingRandom, remit must equal the tables after each step, and never allow what no committed state did.
func TestReleasedMapping(t *testing.T) {
	binary := releasedBinary(t)
	applications := filepath.Join(os.Getenv("REMIT_TEST_RELEASE_SOURCES"), "scripts/tests/databases/testdata/mappings")
	seed := setting(t, "REMIT_TEST_SEED", rand.IntN(1e9))
	pg := newPostgres(t, memoryDir(t), "fsync=off", "deadlock_timeout=50ms")
	for scenario, test := range map[string]func(*releaseRun){
		"current relay":  (*releaseRun).testCurrentRelay,
		"released node":  (*releaseRun).testCurrentRelay,
		"upgrade":        (*releaseRun).testUpgradedSchema,
		"released relay": (*releaseRun).testReleasedRelay,
		"released SQL":   (*releaseRun).testReleasedSQL,
		"both relays":    (*releaseRun).testBothRelays,
	} {
		for _, name := range []string{"workspace", "cms", "tracker"} {
			t.Run(scenario+"/"+name, func(t *testing.T) {
				t.Parallel()
				t.Logf("REMIT_TEST_SEED=%d", seed)
				node := currentBinary(t)
				if scenario == "released node" {
					node = binary
				}
				run := &mappingRun{
					mappingRig: newMappingRig(t, pg, startBinary(t, node).node),
					app:        readApplicationIn(t, applications, name),
					random:     rand.New(rand.NewPCG(uint64(seed), 0)),
				}
				test(&releaseRun{mappingRun: run, released: binary, current: currentBinary(t)})
				run.expectNoLoad()
			})
		}
	}
}

type releaseRun struct {
	*mappingRun
	released, current string // the binaries
}

func (r *releaseRun) testCurrentRelay() {
	r.installAndLoad(r.released)
	r.leaveBacklog(r.released)
	r.follow(r.current)
	r.repairsNothing(r.current)
}

func (r *releaseRun) testUpgradedSchema() {
	r.installAndLoad(r.released)
	r.leaveBacklog(r.released)
	r.exec(`DELETE FROM remit_sync.mapping_relays`) // the killed relay would count as running for ten more seconds
	r.keepsInstallation(func() { r.installWith(r.current) })
	r.follow(r.current)
}

// testReleasedRelay rolls the relay back, which works until the current release has upgraded the tables.
func (r *releaseRun) testReleasedRelay() {
	r.installAndLoad(r.released)
	r.leaveBacklog(r.current)
	r.follow(r.released)
	r.repairsNothing(r.released)
	r.installWith(r.current)
	r.using(r.released).fails("upgrade remit", "sync status")
	r.follow(r.current)
}

// testReleasedSQL tries the release's migration on the current schema.
func (r *releaseRun) testReleasedSQL() {
	r.installAndLoad(r.released) // the current release would reject some of its rules as new ones
	r.exec(`DELETE FROM remit_sync.mapping_relays`)
	r.installWith(r.current)
	migration, err := harness.Run(r.using(r.released).command(r.t.Context(), "sync schema --mapping "+r.file(r.app.mapping)))
	must(r.t, err)
	r.change()
	r.keepsInstallation(func() { r.rejects(migration, "a newer release has installed this mapping") })
	r.follow(r.current)
	r.keepsInstallation(func() { r.installWith(r.current) })
	r.follow(r.current)
}

// testBothRelays makes each relay take over from the other. The tables can be upgraded only while the current one delivers.
func (r *releaseRun) testBothRelays() {
	r.installAndLoad(r.released)
	r.relays[0] = r.startRelay(r.released, noRepairs)
	r.relays[1] = r.startRelay(r.current, noRepairs)
	for _, relay := range r.relays {
		r.awaitLog(relay, "the relay is running")
	}
	r.change()
	r.verify()
	r.failOver()
	r.failOver()
	if r.leader() != &r.relays[0] {
		r.failOver()
	}
	r.using(r.current).fails("upgrade the relays first", "sync init --mapping "+r.file(r.app.mapping))
	must(r.t, r.relays[0].Stop())
	r.change()
	r.verify()
	r.installWith(r.current)
	r.change()
	r.verify()
}

func (r *releaseRun) installWith(binary string) {
	r.t.Helper()
	r.using(binary).prints("is ready", "sync init --mapping "+r.file(r.app.mapping))
}

// noRepairs keeps a repair from hiding a lost change.
const noRepairs = "--repair-interval 1h"

// startRelay connects as a user that cannot alter tables.
func (r *releaseRun) startRelay(binary, flags string) syncRelay {
	r.t.Helper()
	return r.using(binary).at("//postgres:", "//"+r.relayUser()+":").relay(flags)
}

func (r *releaseRun) installAndLoad(binary string) {
	r.exec(r.app.schema)
	r.rebase()
	r.write(20, nil)
	r.installWith(binary)
	r.grantDocumentedPrivileges()
	r.recordLoads()
	r.follow(binary)
	r.expectLoad()
}

// follow runs a relay until it has delivered what is pending, and some more changes.
func (r *releaseRun) follow(binary string) {
	relay := r.startRelay(binary, noRepairs)
	r.verify()
	r.change()
	r.verify()
	must(r.t, relay.Stop())
}

// change commits random transactions until the expected records have changed.
func (r *releaseRun) change() {
	before := r.expected().lines()
	r.eventually(func() error {
		r.write(3, nil)
		if slices.Equal(before, r.expected().lines()) {
			return errors.New("the transactions have changed no record")
		}
		return nil
	})
}

// leaveBacklog kills a relay between committing a round and sending it, which leaves dirty records. Later changes leave markers.
func (r *releaseRun) leaveBacklog(binary string) {
	r.change()
	r.exec(`
		CREATE FUNCTION delay_commit() RETURNS trigger LANGUAGE plpgsql SET lock_timeout = 0
		AS 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END';
		CREATE CONSTRAINT TRIGGER delay_commit AFTER INSERT OR UPDATE OF round, narrow, widen ON remit_sync.mapping_dirty
		INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION delay_commit()`)
	gate := r.begin(`SELECT pg_advisory_xact_lock(1)`)
	relay := r.startRelay(binary, noRepairs)
	r.awaitValue("true", `SELECT EXISTS (SELECT FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory')`)
	relay.Kill()
	must(r.t, gate.Rollback())
	r.exec(`DROP FUNCTION delay_commit CASCADE`) // waits for the commit
	r.change()
	for _, table := range []string{"mapping_dirty", "mapping_markers"} {
		if r.value(`SELECT count(*) FROM remit_sync.`+table) == "0" {
			r.t.Fatalf("the backlog has nothing in %s", table)
		}
	}
}

// repairsNothing has a relay evaluate every row again. It must arrive at the ledger that the other release has written.
func (r *releaseRun) repairsNothing(binary string) {
	before := r.value(ledgerQuery)
	started := r.value(`SELECT now()::text`)
	relay := r.startRelay(binary, "--repair-interval 1s")
	r.awaitValue("true", `
		SELECT (repair_began > $1::timestamptz AND repair_ended >= repair_began) IS TRUE
		FROM remit_sync.mapping_state, jsonb_to_record(progress) p (repair_began timestamptz, repair_ended timestamptz)`, started)
	r.verify()
	must(r.t, relay.Stop())
	if after := r.value(ledgerQuery); after != before {
		r.t.Errorf("a repair has changed the ledger from\n%.2000s\nto\n%.2000s", before, after)
	}
}

// failOver pauses the delivering relay until the other one has delivered a change.
func (r *releaseRun) failOver() {
	leader := r.leader()
	r.write(3, func() { must(r.t, leader.Pause()) })
	r.change()
	r.verify()
	if r.leader() == leader {
		r.t.Fatal("the other relay has not taken over")
	}
	r.write(3, func() { must(r.t, leader.Resume()) })
	r.verify()
}
