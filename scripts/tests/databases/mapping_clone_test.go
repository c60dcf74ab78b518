package databases

import (
	"sync"
	"testing"

	sdk "github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

const copyAdvice = "is a copy of the one that project"

// A cloneCase is one way in which a clone can differ from its source.
type cloneCase struct {
	cloneOptions
	hidesTimeline bool
	// hasHigherIDs is about its transaction IDs. Otherwise, they are lower.
	hasHigherIDs bool
	// lacksTriggers stands for a replication tool that the mapping's triggers do not recognize.
	lacksTriggers bool
	// isOfFormat2 has the tables and the function freshness of the level 33 release.
	isOfFormat2 bool
	// hasPooler hides the switch from the relay, whose connections stay open.
	hasPooler     bool
	restartsRelay bool
}

// A cloneRig has a relay, a clone, and an address that can be switched to it.
type cloneRig struct {
	*mappingRig
	cloneCase
	clone    clone
	endpoint string
}

// TestMappingClone switches to clones that logical replication has kept current.
func TestMappingClone(t *testing.T) {
	t.Parallel()
	sameTimeline := cloneOptions{keepsTimeline: true}
	var all sync.WaitGroup // they mostly wait, so more run at once than -parallel allows
	defer all.Wait()
	running := make(chan struct{}, 4)
	planned := (*cloneRig).testPlanned
	unplanned := (*cloneRig).testUnplanned
	for _, c := range []struct {
		name string
		test func(*cloneRig)
		cloneCase
		isNightly bool
	}{
		{"planned with a hidden timeline", planned, cloneCase{hidesTimeline: true}, false},
		{"planned with a later timeline", planned, cloneCase{}, true},
		{"planned with higher IDs", planned, cloneCase{cloneOptions: sameTimeline, hasHigherIDs: true, restartsRelay: true}, true},
		{"planned in format 2", planned, cloneCase{hidesTimeline: true, hasHigherIDs: true, isOfFormat2: true}, true},
		{"unplanned with higher IDs", unplanned, cloneCase{hidesTimeline: true, hasHigherIDs: true}, false},
		{"unplanned by another tool", unplanned, cloneCase{cloneOptions: sameTimeline, lacksTriggers: true, hasPooler: true}, false},
		{"unplanned with a later timeline", unplanned, cloneCase{}, true},
		{"unplanned in format 2", unplanned, cloneCase{hidesTimeline: true, isOfFormat2: true, hasPooler: true}, true},
		{"only markers", (*cloneRig).testOnlyMarkers, cloneCase{cloneOptions: sameTimeline}, false},
		{"only markers in format 2", (*cloneRig).testOnlyMarkers, cloneCase{cloneOptions: sameTimeline, isOfFormat2: true}, true},
		{"only mapped tables", (*cloneRig).testOnlyMappedTables, cloneCase{cloneOptions: cloneOptions{true, "TABLE members"}}, true},
		{"the source", (*cloneRig).testSource, cloneCase{}, true},
	} {
		if c.isNightly && testsize.Of(0, 1) == 0 {
			continue
		}
		running <- struct{}{}
		all.Go(func() {
			defer func() { <-running }()
			t.Run(c.name, func(t *testing.T) { c.test(newCloneRig(t, c.cloneCase)) })
		})
	}
}

// newCloneRig has the members 7, 8 and 9 in tenant 7. No relay has run since the clone was made.
func newCloneRig(t *testing.T, c cloneCase) *cloneRig {
	r := &cloneRig{mappingRig: newMappingRig(t, newPostgres(t, memoryDir(t), cloneSettings...), startRemit(t).node), cloneCase: c}
	r.endpoint = r.useEndpoint()
	if c.hidesTimeline { // a missing privilege would not apply to the superuser
		r.exec(`ALTER FUNCTION pg_walfile_name RENAME TO hidden`)
	}
	if c.isOfFormat2 {
		r.restoreGolden("36f62952", 2)
		r.exec(`DELETE FROM members WHERE role = 'auditor'`)
	} else {
		r.workspace()
	}
	r.exec(`INSERT INTO members (ws, user_id, role) SELECT 7, generate_series(7, 9), 'viewer'`)
	relay := r.relay("--repair-interval 1h")
	r.hasMembers("7", "8", "9")
	must(t, relay.Stop())
	if !c.isOfFormat2 {
		r.recordLoads()
	}
	r.clone = r.newClone(c.cloneOptions)
	if c.lacksTriggers {
		execute(t, r.clone.database, `CREATE OR REPLACE FUNCTION remit_sync.mapping_skip_if_subscribed() RETURNS trigger
			LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'; DROP TRIGGER note_copy ON remit_sync.mapping_state`)
	}
	if c.hasHigherIDs {
		useTransactionIDs(t, r.clone.database, 1000)
	} else {
		useTransactionIDs(t, r.db, 1000)
	}
	return r
}

// hasMembers compares tenant 7 as soon as the database says that remit has caught up.
func (r *cloneRig) hasMembers(users ...string) {
	r.t.Helper()
	r.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
	r.requireMembers(users...)
}

func (r *cloneRig) requireMembers(users ...string) {
	r.t.Helper()
	stored, _ := r.stored()
	var want []string
	for _, user := range users {
		want = append(want, "grant user:"+user+" /ws/7/root viewer")
	}
	for f := range stored {
		if f.on == "/ws/7/root" {
			delete(stored, f)
		}
	}
	must(r.t, r.compare(append(want, stored.lines()...)))
}

func (r *cloneRig) removeMember(user string) { r.exec(`DELETE FROM members WHERE user_id = ` + user) }

func (r *cloneRig) switchToClone() {
	r.detachClone(r.clone)
	r.replacePrimary(r.endpoint, r.clone.postgresServer)
}

// requireRejected is for a clone to which no relay has connected.
func (r *cloneRig) requireRejected() {
	r.t.Helper()
	if !r.isOfFormat2 {
		r.isFresh("/ws/3", "revoking")
		r.decides(sdk.RelayBehind, r.authorizer(r.client(sdk.Config{}), 9, hasty), issue{1, 7, "a"})
	}
	r.fails("run remit sync confirm", "sync status --check", "REMIT_KEY=")
}

func (r *cloneRig) startRelay() syncRelay {
	if !r.hasPooler {
		return r.relay("--repair-interval 1h")
	}
	behindEndpoint := &syncRig{t: r.t, pg: &postgresServer{dir: r.endpoint}}
	return r.at(r.endpoint, behindEndpoint.startPgBouncer()).relay("--repair-interval 1h")
}

// testPlanned has the clone take along a revocation from after the handover.
func (r *cloneRig) testPlanned() {
	relay := r.startRelay()
	r.removeMember("7")
	r.prints("handed over", "sync handover")
	r.removeMember("8")
	if r.restartsRelay {
		must(r.t, relay.Stop())
	}
	r.switchToClone()
	if r.restartsRelay {
		r.startRelay()
	}
	r.hasMembers("9")
	r.removeMember("9")
	r.hasMembers()
	r.awaitStatus(true, "0 pending")
	r.expectNoLoad()
}

// testUnplanned switches in the middle of a term, in which the relay has left nothing that the clone lacks.
func (r *cloneRig) testUnplanned() {
	relay := r.startRelay()
	r.removeMember("7")
	r.hasMembers("8", "9")
	must(r.t, relay.Pause())
	r.switchToClone()
	r.removeMember("8")
	r.requireRejected()
	useTransactionIDs(r.t, r.db, 2000) // past the floor
	r.requireRejected()

	must(r.t, relay.Resume())
	r.awaitLog(relay, copyAdvice)
	r.isFresh("/ws/3", "revoking")
	r.fails(copyAdvice, "sync")
	r.fails(copyAdvice, "sync handover")
	r.requireMembers("8", "9")
	r.prints("remove 1 grant", "sync confirm --yes")
	r.hasMembers("9")
	r.removeMember("9")
	r.hasMembers()
	r.awaitStatus(true, "0 pending")
}

// testOnlyMarkers has no relay between the clone and the switch, so the state is not replicated. The marker is in the clone's future.
func (r *cloneRig) testOnlyMarkers() {
	r.removeMember("7")
	r.switchToClone()
	r.requireRejected()
	r.prints("remove 1 grant", "sync confirm --yes")
	r.relay("--repair-interval 1h")
	r.hasMembers("8", "9")
}

// testOnlyMappedTables leaves remit's tables as they were cloned. The clone's own triggers then record the replicated changes.
func (r *cloneRig) testOnlyMappedTables() {
	relay := r.relay("--repair-interval 1h")
	r.removeMember("7")
	r.prints("handed over", "sync handover")
	r.removeMember("8")
	must(r.t, relay.Stop())
	r.switchToClone()
	r.isFresh("/ws/7", "revoking")
	r.fails("a later state of this one", "sync")
	r.prints("remove 1 grant", "sync confirm --yes")
	r.relay("--repair-interval 1h")
	r.hasMembers("9")
}

// testSource does to a source that was handed over what changes its rows' places and transaction IDs, or its timeline.
func (r *cloneRig) testSource() {
	const rewrite = `ALTER TABLE remit_sync.mapping_state ALTER leader TYPE text USING leader || '';
		ALTER TABLE remit_sync.mapping_terms ALTER term TYPE text USING term || ''` // which, like pg_repack, gives each row a new xmin
	isSource := func() {
		r.t.Helper()
		r.fails("the mapping has been handed over", "sync status --check")
		r.awaitValue("false", `SELECT pending FROM remit_sync.freshness('/ws/3')`)
	}
	r.relay("--repair-interval 1h")
	r.removeMember("7")
	r.prints("handed over", "sync handover")
	r.removeMember("8")
	for _, maintenance := range []string{`VACUUM FREEZE`, `VACUUM FULL`} {
		r.exec(maintenance + ` remit_sync.mapping_state, remit_sync.mapping_terms`)
		isSource()
	}
	r.eventually(func() error { // it can deadlock with the relay
		_, err := r.db.Exec(rewrite)
		return err
	})
	isSource()
	r.pg.crash(r.t)
	r.pg.start(r.t)
	r.db = open(r.t, "pgx", r.url)
	isSource()
	r.replacePrimary(r.endpoint, promotedBackup(r.t, r.pg))
	isSource()
	r.requireMembers("8", "9")

	r.prints("cancelled", "sync handover --cancel")
	r.hasMembers("9")
	r.expectNoLoad()
}

// A deployment gets its transaction ID at its first DDL, and updates the state after the relay has stored a later floor.
func TestEarlyWriterOfTheStateIsNoCopy(t *testing.T) {
	t.Parallel()
	s := newMappingRig(t, newPostgres(t, memoryDir(t), "fsync=off"), startRemit(t).node)
	s.exec(`CREATE TABLE members (id int PRIMARY KEY)`)
	s.install(`tables: {members: [grant: {to: "user:{id}", role: viewer, on: /docs}]}`)
	relay := s.relay()
	s.has()

	deployment := s.begin(`SELECT pg_current_xact_id()`)
	s.exec(`INSERT INTO members VALUES (1)`)
	s.has("grant user:1 /docs viewer")
	relay.Kill()
	_, err := deployment.Exec(`UPDATE remit_sync.mapping_state SET term = 'replaced'`)
	must(t, err)
	must(t, deployment.Commit())
	s.awaitValue("true", `SELECT xmin::text::bigint < xid_floor FROM remit_sync.mapping_state`)
	s.isFresh("/", "fresh")

	s.exec(`DELETE FROM members`)
	s.relay()
	s.has()
}
