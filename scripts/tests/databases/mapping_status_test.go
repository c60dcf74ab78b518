package databases

import (
	"strings"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// testStatusAfterRestore pauses the relay, whose heartbeat then stays healthy for a moment, like that of one that has not looked yet.
func (s *mappingRig) testStatusAfterRestore() {
	r := s.twoTenants(noRepairs)
	s.exec(`INSERT INTO members SELECT 3, generate_series(1, 2000), 'viewer'`)
	s.prints("0 pending", "sync status --wait 1m")
	restore := s.backUp()
	s.exec(`DELETE FROM members WHERE ws <> 2`)
	s.prints("0 pending", "sync status --wait 1m")
	must(s.t, r.Pause())
	restore()
	s.fails("remit has been restored", "sync status --check")
	s.fails(`"timed_out": true`, "sync status --wait 200ms -o json")
	s.fails("--wait needs an API key", "sync status --wait 1m", "REMIT_KEY=")
	s.fails("invalid --wait 0s", "sync status --wait 0")

	must(s.t, r.Resume())
	s.prints("0 pending", "sync status --wait 1m")
	if stored, _ := s.stored(); len(stored) != 1 {
		s.t.Errorf("after the wait, remit has %d records, want 1", len(stored))
	}

	s.awaitMetrics(r, "mapping_drift_total 0") // the restore explains the repairs

	const wrongKey = "REMIT_KEY=remit-unknown-key-0123456789abcdefghij"
	s.prints("warning: could not ask the node", "sync status --check", wrongKey)
	s.fails("the API key is not valid", "sync status --wait 1h", wrongKey)
	checkingKey, err := harness.Run(s.command(s.t.Context(), "key create app"))
	must(s.t, err)
	s.fails("Permission denied", "sync status --wait 1h", "REMIT_KEY="+strings.TrimSpace(checkingKey))
}
