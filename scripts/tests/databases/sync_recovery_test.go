package databases

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
)

func (s *syncRig) awaitLockWait(r syncRelay) {
	s.t.Helper()
	s.awaitValue("1", `SELECT count(*) FROM pg_stat_activity WHERE application_name = $1 AND wait_event_type = 'Lock'`, r.metrics)
}

// killAfterApply starts a relay, and kills it when remit has applied a row's first batch but the database has not recorded that.
func (s *syncRig) killAfterApply(id string) {
	s.t.Helper()
	lock, r := s.begin(`SELECT FROM remit_outbox WHERE id = $1 FOR UPDATE`, id), s.relay()
	s.awaitLockWait(r)
	r.Kill()
	s.awaitValue("0", `SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE application_name = $1`, r.metrics)
	must(s.t, lock.Rollback())
	s.awaitValue("true", `SELECT `+s.inFlight()+` FROM remit_outbox_state`)
}

func (s *syncRig) testKilled() {
	s.killAfterApply(s.insert("/a", syncOnce("anna", "/a")))
	s.holds("anna /a")
	s.relay()
	s.drained()
	must(s.t, s.checkWithToken("anna", "/a"))
}

func (s *syncRig) testRemovals() {
	var grants, moved []string
	for i := range 2500 {
		grants, moved = append(grants, syncAccess("grant", "anna", fmt.Sprint("/a/", i))), append(moved, fmt.Sprint("anna /b/", i))
	}
	const remove = `{"remove_resource": {"resource_uri": "/a"}}`
	for i, c := range []struct {
		changes string
		killed  bool
		want    []string
	}{
		{remove, false, nil},
		{remove, true, nil},
		{syncOnce("anna", "/c") + `, {"remove_principal": {"principal_id": "anna"}}`, false, nil},
		{`{"remove_principal_from_resource": {"principal_id": "anna", "resource_uri": "/a"}}`, false, nil},
		{syncOnce("ben", "/c") + `, {"move_resource": {"resource_uri": "/a", "new_resource_uri": "/b"}}`, true, append(moved, "ben /c", "anna /b/new")},
	} {
		r := s.relay()
		s.deliver("/a", grants...)
		must(s.t, r.Stop())
		id := s.value(syncInsert, "/a", syncWith(syncRequest(c.changes, syncAccess("grant", "anna", "/a/new")), "on_behalf_of", fmt.Sprint(i)))
		if c.killed {
			s.killAfterApply(id)
		}
		r = s.relay()
		s.drained()
		must(s.t, r.Stop())
		s.holds(append(c.want, "anna /a/new")...)
		operations := regexp.MustCompile(`"operation": ?"[^"]*"`).FindAllString(s.prints("", fmt.Sprint("history -o json --for ", i)), -1)
		if len(operations) < 3 || len(slices.Compact(slices.Clone(operations))) != 1 {
			s.t.Errorf("the parts of %s are not one operation: %s", c.changes, operations)
		}
	}
}

// testPaused stops a relay just before it sends a grant, and resumes it once that grant has been revoked.
func (s *syncRig) testPaused() {
	first := s.relay()
	s.deliver("/a", syncOnce("anna", "/a"))
	lock := s.begin(`SELECT FROM remit_outbox_state FOR UPDATE`)
	s.insert("/a", syncOnce("eve", "/a"))
	s.awaitLockWait(first)
	must(s.t, first.Pause())
	must(s.t, lock.Rollback())
	second := s.relay()
	s.deliver("/a", syncAccess("revoke", "eve", "/a"))
	must(s.t, second.Stop())
	must(s.t, first.Resume())
	s.deliver("/a", syncOnce("ben", "/a"))
	s.holds("anna /a", "ben /a")
	s.awaitMetrics(first, "up 1", "delivered_rows_total 2")
}

func (s *syncRig) backUp() (restore func()) {
	file := filepath.Join(s.t.TempDir(), "backup")
	s.prints("", "snapshot save "+file)
	return func() { s.prints("", "snapshot restore --yes "+file) }
}

func (s *syncRig) testRestore() {
	r := s.relay()
	s.deliver("/a", syncOnce("anna", "/a"), syncOnce("eve", "/b"))
	s.prints("nothing changed", "sync reset")
	restore := s.backUp()
	s.deliver("/b", syncAccess("revoke", "eve", "/b"))
	restore()
	s.insert("/b", syncOnce("ben", "/b"))
	s.awaitMetrics(r, "up 0", `rows{state="pending"} 1`)
	s.fails("remit sync reset", "sync")
	s.holds("anna /a", "eve /b")
	s.prints("queued 1 row", "sync reset")
	must(s.t, s.checkWithToken("anna", "/a"))
	s.drained()
	s.holds("anna /a", "ben /b")
}

// testNewEpoch: a restore that loses no row still invalidates all tokens.
func (s *syncRig) testNewEpoch() {
	s.relay()
	s.deliver("/a", syncOnce("anna", "/a"))
	s.backUp()()
	s.deliver("/b", syncOnce("ben", "/b"))
	s.eventually(func() error { return s.checkWithToken("anna", "/a") })
}

func (s *syncRig) testDatabaseRestore() {
	r := s.relay()
	s.deliver("/a", syncOnce("anna", "/a"))
	backup := s.value(`SELECT cursor_value FROM remit_outbox_state`)
	s.deliver("/a", syncOnce("lost", "/a"))
	s.exec(`WITH lost AS (DELETE FROM remit_outbox WHERE id = 2) UPDATE remit_outbox_state SET cursor_value = $1`, backup)
	s.insert("/a", syncOnce("ben", "/a"))
	s.awaitMetrics(r, "up 0", `rows{state="pending"} 1`)
	s.prints("queued 0 rows", "sync reset")
	s.drained()
	s.holds("anna /a", "lost /a", "ben /a")
}
