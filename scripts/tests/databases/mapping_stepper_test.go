package databases

import (
	"database/sql"
	"syscall"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// A relayStepper runs the relay of the application "portal" one round at a time, through PgBouncer.
//
// It changes a display name in the table ticks, which affects no access. A trigger makes the round that has read this change wait for
// an advisory lock at its commit.
type relayStepper struct {
	rig, pooled *syncRig
	relay       syncRelay
	// session has one connection, for the lock.
	session *sql.DB
}

func newRelayStepper(rig *syncRig) *relayStepper {
	rig.exec(`
		CREATE FUNCTION await_test() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END';
		CREATE CONSTRAINT TRIGGER await_test AFTER INSERT OR UPDATE ON remit_sync.mapping_ledger INITIALLY DEFERRED
		FOR EACH ROW WHEN (NEW.source = 'ticks') EXECUTE FUNCTION await_test()`)
	return &relayStepper{rig: rig, pooled: rig.at(rig.pg.dir, rig.startPgBouncer()), session: open(rig.t, "pgx", rig.url)}
}

// start leaves repairs off, because they would hide a lost change.
func (s *relayStepper) start() {
	if !s.relay.Running() {
		s.relay = s.pooled.relay("--repair-interval 1h")
	}
}

func (s *relayStepper) stop() { s.relay.End(syscall.SIGTERM, harness.Timeout) }

// hold returns when a round has read its rows, and waits at its commit.
func (s *relayStepper) hold() {
	s.lock()
	s.tick()
	s.start()
	s.awaitLockWait("advisory")
}

// step lets the held round commit, calls a function, lets the round deliver, and holds the next one.
func (s *relayStepper) step(beforeDelivery func()) {
	must(s.rig.t, s.relay.Pause())
	s.release()
	s.lock() // which waits for the commit
	beforeDelivery()
	s.tick()
	must(s.rig.t, s.relay.Resume())
	s.awaitLockWait("advisory")
}

func (s *relayStepper) lock() { execute(s.rig.t, s.session, `SELECT pg_advisory_lock(1)`) }

func (s *relayStepper) release() { execute(s.rig.t, s.session, `SELECT pg_advisory_unlock(1)`) }

func (s *relayStepper) tick() { execute(s.rig.t, s.session, `UPDATE ticks SET count = count + 1`) }

func (s *relayStepper) awaitLockWait(lockType string) {
	const query = `SELECT EXISTS (
		SELECT FROM pg_locks JOIN pg_database d ON d.oid = database WHERE datname = current_database() AND locktype = $1 AND NOT granted)`
	err := harness.Until(s.rig.t.Context(), harness.Timeout, 5*time.Millisecond, "no round waits for the lock", func() (waits bool, err error) {
		err = s.session.QueryRow(query, lockType).Scan(&waits)
		return waits, err
	})
	must(s.rig.t, err)
}
