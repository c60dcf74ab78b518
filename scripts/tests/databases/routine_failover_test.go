package databases

import (
	"os"
	"time"
)

// Users whom only these operations change. Each is a member of tenant 3.
const (
	lostJoiner = 9_100_001 + iota
	lostLeaver
	lostSuspended
	lateLeaver
)

func (r *routineRig) addMember(user int) {
	r.migrate(withUser(`INSERT INTO users SELECT :user ON CONFLICT DO NOTHING; INSERT INTO members VALUES (:user, 3, :user, 'viewer')`, user))
}

func (r *routineRig) removeMember(user int) {
	r.migrate(withUser(`DELETE FROM members WHERE id = :user`, user))
}

func memberCheck(user int, truth string) routineCheck {
	return routineCheck{user, "read", "/ws/3/root", truth}
}

func (r *routineRig) requireAccess(want bool, users ...int) {
	r.t.Helper()
	for _, user := range users {
		if got := r.traffic.remitAllows(memberCheck(user, "")); got != want {
			r.t.Errorf("remit allows user:%d: got %t, want %t", user, got, want)
		}
	}
}

// newDetachedStandby lacks all later commits.
func (r *routineRig) newDetachedStandby() *postgresServer {
	standby := r.newStandby()
	execute(r.t, standby.db, `ALTER SYSTEM SET primary_conninfo = ''`)
	execute(r.t, standby.db, `SELECT pg_reload_conf()`)
	r.awaitTrue(standby.db, `NOT EXISTS (SELECT FROM pg_stat_wal_receiver)`)
	return standby
}

// failOverWithLoss promotes a standby that lacks a grant, a revocation and a stop which the relay has delivered, and ordinary traffic.
func (r *routineRig) failOverWithLoss() {
	r.addMember(lostLeaver)
	r.addMember(lostSuspended)
	r.settle()
	standby := r.newDetachedStandby()
	r.addMember(lostJoiner)
	r.removeMember(lostLeaver)
	r.migrate(withUser(`UPDATE members SET suspended = true WHERE id = :user`, lostSuspended))
	r.awaitEveryRevocation()
	r.settle()
	r.traffic.keepChecking(revokedUsers, []routineCheck{memberCheck(lostJoiner, isMember)}, hasty)
	r.makePrimary(standby)
	r.settle()

	r.requireAccess(false, lostJoiner, lostLeaver, lostSuspended)
	r.as("owner").fails("remit sync confirm", "sync status --check")
	r.mustSync("confirm --yes")
	r.mustSync("status --wait " + r.limit.String())
	r.requireAccess(true, lostLeaver, lostSuspended)
	r.requireAccess(false, lostJoiner)
}

func (r *routineRig) mustSync(line string) {
	r.t.Helper()
	_, err := r.sync(line)
	must(r.t, err)
}

// meetOldClone gives the relay's address to a promoted clone that is more than a minute old, and then returns it. That needs real time.
func (r *routineRig) meetOldClone() {
	r.addMember(lateLeaver)
	r.settle()
	clone := r.newDetachedStandby()
	r.removeMember(lateLeaver)
	r.settle()
	for began := time.Now(); time.Since(began) < time.Minute; {
		r.serve()
	}
	execute(r.t, clone.db, `SELECT pg_promote()`)
	point := func(from, to *postgresServer) {
		must(r.t, os.Remove(r.endpoint))
		must(r.t, os.Symlink(to.dir, r.endpoint))
		execute(r.t, from.db, `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = $1`, r.name)
		r.dropIdleConnections()
	}
	r.traffic.writing.Lock()
	defer r.traffic.writing.Unlock()
	r.settle()
	point(r.pg, clone)
	r.awaitTrue(r.db, `SELECT bool_or(diverged) FROM remit_sync.mapping_relays`)
	r.awaitTraffic(map[event]int{{otherTenant, failed}: 1})
	r.requireAccess(false, lateLeaver)
	point(clone, r.pg)
	r.discard(clone)
}

// move is the documented procedure, with a relay that keeps running. The copy must take along a revocation from after the handover.
func (r *routineRig) move(replacePrimary func()) {
	r.addMember(lateLeaver)
	r.mustSync("handover")
	r.removeMember(lateLeaver)
	r.traffic.keepChecking(revokedUsers, []routineCheck{memberCheck(lateLeaver, isMember)}, hasty)
	func() {
		r.traffic.writing.Lock()
		defer r.traffic.writing.Unlock()
		replacePrimary()
	}()
	r.settle()
	r.requireAccess(false, lateLeaver)
	r.mustSync("status --check")
}

// moveByDump has a target with lower transaction IDs than the markers.
func (r *routineRig) moveByDump() {
	r.exec(`DO $$ BEGIN FOR i IN 1..20000 LOOP PERFORM pg_current_xact_id(); COMMIT; END LOOP; END $$`)
	r.move(func() {
		pg := r.newCopy()
		const areInFuture = `SELECT min(xid) > pg_current_xact_id()::text::bigint + 10000 FROM remit_sync.mapping_markers`
		if r.valueIn(r.connect(pg.dir, "postgres"), areInFuture) != "true" {
			r.t.Error("the target's transaction IDs are not lower")
		}
		r.cutOver(pg)
	})
}

func (r *routineRig) moveAllTables() {
	subscriber := r.newSubscriber("ALL TABLES")
	r.move(func() {
		r.unsubscribe(subscriber)
		r.cutOver(subscriber)
	})
}

// upgradeInPlace runs pg_upgrade, which also accepts the same major version.
func (r *routineRig) upgradeInPlace() {
	r.move(func() {
		pg := newPostgres(r.t, memoryDir(r.t), routineSettings...)
		pg.End(fastShutdown, r.limit)
		r.pg.End(fastShutdown, r.limit)
		const script = `bin=$(dirname "$(realpath "$(command -v initdb)")") && cd "$2" && "$bin/pg_upgrade" -b "$bin" -d "$1/data" -D data -U postgres`
		r.tool("sh", "-c", script, "sh", r.pg.dir, pg.dir)
		pg.start(r.t)
		execute(r.t, r.connect(pg.dir, "postgres"), `ANALYZE`)
		r.makePrimary(pg)
	})
}
