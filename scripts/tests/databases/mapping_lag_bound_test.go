package databases

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	sdk "github.com/remit-io/remit/clients/remit"
)

const (
	// shortMaxLag is the lowest bound that a project can have.
	shortMaxLag = 5 * time.Second
	// pastShortMaxLag is when the nodes have certainly rejected checks, if nothing keeps them from it.
	pastShortMaxLag = shortMaxLag + 3*time.Second

	checkOfBen = "check user:2 read --on /ws/1 --consistent"
	staleText  = "no relay has made progress"
)

func isStaleError(err error) bool {
	e, isOfSDK := errors.AsType[*sdk.Error](err)
	return isOfSDK && e.Reason == sdk.MappingStale
}

// newBoundedRig has the members 1 and 2, and the short bound.
func newBoundedRig(t *testing.T, pg *postgresServer) (*mappingRig, syncRelay) {
	s := newMappingRig(t, pg, startRemit(t).node)
	s.exec(`CREATE TABLE members (id int PRIMARY KEY, ws int NOT NULL, role text NOT NULL DEFAULT 'viewer');
		INSERT INTO members VALUES (1, 1), (2, 1)`)
	s.install("tenant: /ws/{ws}\ntables:\n  members: [grant: {to: \"user:{id}\", role: \"{role}\", on: .}]\n")
	s.fails("has no mapping", "sync max-lag 5s")
	relay := s.relay()
	s.has("grant user:1 /ws/1 viewer", "grant user:2 /ws/1 viewer")
	s.prints("5s", "sync max-lag 5s")
	must(t, relay.Stop()) // whose next report would be due only as under the default bound
	relay = s.relay()
	s.awaitLog(relay, "the relay is running")
	return s, relay
}

func (s *mappingRig) awaitOutput(want, line string) {
	s.t.Helper()
	s.eventually(func() error {
		out, _ := s.command(s.t.Context(), line).CombinedOutput()
		if !strings.Contains(string(out), want) {
			return fmt.Errorf("remit %s: want %q, got %s", line, want, out)
		}
		return nil
	})
}

// outlastsBound needs real time, because it shows that something does not happen. A busy machine can stall the relay, so it waits again.
func (s *mappingRig) outlastsBound() {
	s.t.Helper()
	time.Sleep(pastShortMaxLag)
	s.awaitOutput("allowed", checkOfBen)
}

func TestMappingLagBound(t *testing.T) {
	t.Parallel()
	pg := newPostgres(t, memoryDir(t), "fsync=off")

	t.Run("a dead relay", func(t *testing.T) {
		t.Parallel()
		s, relay := newBoundedRig(t, pg)
		relay.Kill()
		s.exec(`DELETE FROM members WHERE id = 1`)
		s.awaitOutput(staleText, checkOfBen)
		s.fails("--allow-stale", "who read --on /ws/1")
		s.prints("stale: ", "sync list")
		s.fails(staleText, "sync status --check")

		for _, line := range []string{checkOfBen, checkOfBen + " --explain", "who read --on /ws/1", "where user:2 read", "sync why user:2 read /ws/1"} {
			s.prints("", line+" --allow-stale")
		}
		s.fails("only an owner", checkOfBen+" --allow-stale", s.projectKey("editor"))
		s.prints("", "stop user:3")

		s.prints("1h0m0s", "sync max-lag 1h")
		s.prints("allowed", checkOfBen)
		s.prints("", "sync max-lag 5s")
		s.awaitOutput(staleText, checkOfBen)

		s.relay()
		s.awaitOutput("allowed", checkOfBen)
		s.fails("denied", "check user:1 read --on /ws/1 --consistent --allow-stale")
	})

	t.Run("a locked table and a bad row", func(t *testing.T) {
		t.Parallel()
		s, relay := newBoundedRig(t, pg)
		s.exec(`INSERT INTO members VALUES (3, 1, '')`)
		s.awaitStatus(false, "bad row")
		must(t, relay.Stop())
		s.exec(`DELETE FROM members WHERE id = 1`)
		lock := s.begin(`LOCK members`)
		s.relay()
		s.outlastsBound()
		must(t, lock.Rollback())
	})

	t.Run("the only table is broken", func(t *testing.T) {
		t.Parallel()
		s, _ := newBoundedRig(t, pg)
		s.exec(`ALTER TABLE members DROP role`)
		s.awaitOutput(staleText, checkOfBen)
		s.exec(`ALTER TABLE members ADD role text NOT NULL DEFAULT 'viewer'`)
		s.awaitOutput("allowed", checkOfBen)
	})

	t.Run("an empty table is unreadable for a while", func(t *testing.T) {
		t.Parallel()
		s, relay := newBoundedRig(t, pg)
		s.exec(`DELETE FROM members`)
		s.has()
		must(t, relay.Stop())
		user := s.name + "_relay"
		s.exec(fmt.Sprintf(`CREATE USER %[1]s; GRANT USAGE ON SCHEMA remit_sync TO %[1]s; GRANT SELECT ON members TO %[1]s;
			GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA remit_sync TO %[1]s`, user))
		s.awaitLog(s.at("//postgres:", "//"+user+":").relay("--repair-interval 1s"), "the relay is running")
		s.exec(`REVOKE SELECT ON members FROM ` + user)
		s.awaitOutput(staleText, checkOfBen)
		s.exec(`GRANT SELECT ON members TO ` + user)
		s.awaitOutput("denied", checkOfBen)
	})

	t.Run("a handover", func(t *testing.T) {
		t.Parallel()
		s, relay := newBoundedRig(t, pg)
		s.prints("handed over", "sync handover")
		relay.Kill()
		s.outlastsBound()
		s.prints("cancelled", "sync handover --cancel")
		s.awaitOutput(staleText, checkOfBen)
	})

	t.Run("a relay that cannot deliver", func(t *testing.T) {
		t.Parallel()
		s, _ := newBoundedRig(t, pg)
		restore := s.dump()
		s.exec(`DELETE FROM members WHERE id = 1`)
		s.has("grant user:2 /ws/1 viewer")
		restore()
		s.awaitOutput(staleText, checkOfBen)
		s.prints("confirmed", "sync confirm --yes")
		s.awaitOutput("allowed", checkOfBen)
	})
}
