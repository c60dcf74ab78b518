package databases

import (
	"strings"
	"time"
)

const (
	expiringTables = `
		CREATE TABLE members (ws int, id int PRIMARY KEY);
		CREATE TABLE bans (id serial PRIMARY KEY, ws int, user_id int, expires timestamptz DEFAULT '2101-06-01');
		INSERT INTO members VALUES (1, 1);
		INSERT INTO bans (ws, user_id) VALUES (1, 1), (1, 2)`
	expiringMapping = `
tenant: /ws/{ws}
tables:
  members: [grant: {to: "user:{id}", role: viewer, on: ./root}]
  bans: [stop: {who: "user:{user_id}", on: ., until: "{expires}"}]
`
	annaStopped, benStopped = "stop user:1 /ws/1", "stop user:2 /ws/1"
)

func (s *deployRig) requireTrue(query string) {
	s.t.Helper()
	if s.value(query) != "true" {
		s.t.Fatalf("want true: %s", query)
	}
}

// testExpiry has a row with several restrictions, of which another row yields one too.
func (s *deployRig) testExpiry() {
	s.exec(expiringTables + `;
		CREATE TABLE locks (ws int PRIMARY KEY, users int[], stops_expire timestamptz, close_expires timestamp);
		INSERT INTO locks VALUES (1, '{2,3,4}', '2101-06-01', '2101-06-01')`)
	s.install(expiringMapping + `
  locks:
    - stop: {who: "user:{users}", on: ., until: "{stops_expire}"}
    - close: {on: ./archive, until: "{close_expires}"}`)
	relay := s.relay(noRepairs)
	others := []string{annaViews, benStopped, "stop user:3 /ws/1", "stop user:4 /ws/1", "close /ws/1/archive"}
	s.has(append(others, annaStopped)...)
	s.requestGets("denied", "user:1", "/ws/1/root")
	s.isFresh("/ws/1", "fresh")

	s.exec(`UPDATE bans SET expires = now() + interval '1 s' WHERE user_id = 1`)
	s.gets(others...)
	s.requireTrue(`SELECT expires <= now() FROM bans WHERE user_id = 1`)
	s.has(others...)
	s.requestGets("allowed", "user:1", "/ws/1/root")
	s.awaitMetrics(relay, "mapping_drift_total 0")

	// A sweep that meets an expired row must not take it for drift.
	must(s.t, relay.Stop())
	relay = s.relay(frequentRepairs)
	s.exec(`UPDATE locks SET stops_expire = now() + interval '1 s', close_expires = now() AT TIME ZONE 'UTC' + interval '2 s'`)
	s.gets(annaViews, benStopped)
	s.requireTrue(`SELECT close_expires <= now() AT TIME ZONE 'UTC' FROM locks`)
	s.hasNoDrift(relay)
}

// stopBeforeExpiry leaves the bans expired, but in force. On a busy machine, that can take several attempts.
func (s *deployRig) stopBeforeExpiry() {
	for delay, isInTime := time.Second, false; !isInTime; delay *= 2 {
		relay := s.relay(noRepairs)
		s.exec(`UPDATE bans SET expires = now() + make_interval(secs => $1)`, delay.Seconds())
		s.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
		must(s.t, relay.Stop())
		isInTime = s.value(`SELECT min(expires) > now() FROM bans`) == "true"
	}
	s.awaitValue("true", `SELECT max(expires) < now() FROM bans`)
}

func (s *deployRig) testExpiryWithoutRelay() {
	s.exec(expiringTables)
	s.deploy(standardPolicy, expiringMapping)
	s.stopBeforeExpiry()
	s.isNow(annaViews, annaStopped, benStopped)
	s.requestGets("denied", "user:1", "/ws/1/root")

	// The timer of an extended ban is due all the same.
	s.exec(`UPDATE bans SET expires = '2101-06-01' WHERE user_id = 2`)
	before := s.prints("", "history --principal user:2")
	relay := s.relay(frequentRepairs)
	s.gets(annaViews, benStopped)
	s.hasNoDrift(relay)
	s.prints("Expiry of a restriction", "history --principal user:1")
	if after := s.prints("", "history --principal user:2"); strings.Count(after, "\n") != strings.Count(before, "\n") {
		s.t.Errorf("an extended ban was interrupted: %s", after)
	}
}

func (s *deployRig) testExpiryInDeployment() {
	s.exec(expiringTables + `; INSERT INTO bans (ws, user_id, expires) VALUES (1, 3, '2001-06-01')`)
	permanent := strings.Replace(expiringMapping, `, until: "{expires}"`, "", 1)
	s.deploy(standardPolicy, permanent)
	s.isNow(annaViews, annaStopped, benStopped, "stop user:3 /ws/1")
	relay := s.relay(noRepairs)

	// The deployment sets the timers of rows that do not change again.
	s.exec(`UPDATE bans SET expires = now() + interval '3 s' WHERE user_id = 1`)
	s.deploy(standardPolicy, expiringMapping, "--yes")
	s.gets(annaViews, benStopped)

	// Until the next one is released, the old rule is in force.
	s.prepare(relay, permanent)
	must(s.t, relay.Resume())
	s.exec(`UPDATE bans SET expires = now() + interval '1 s' WHERE user_id = 2`)
	s.gets(annaViews)
	s.requireTrue(`SELECT content ? 'transition' FROM remit_sync.mapping_file`)
	s.deploy(standardPolicy, permanent, "--yes")
	s.isNow(annaViews, annaStopped, benStopped, "stop user:3 /ws/1")
	s.awaitMetrics(relay, "mapping_drift_total 0")
}

func (s *deployRig) testInvalidExpiry() {
	s.exec(expiringTables + `; ALTER TABLE bans ALTER expires DROP DEFAULT, ALTER expires TYPE text USING 'soon'`)
	s.install(expiringMapping)
	s.relay(noRepairs)
	s.has(annaViews, annaStopped, benStopped)
	s.awaitStatus(false, "does not expire")

	// No restriction is missing, so the bad row holds nobody.
	s.exec(`INSERT INTO members VALUES (1, 2)`)
	s.has(annaViews, annaStopped, benStopped, "grant user:2 /ws/1/root viewer")
	s.requestGets("denied", "user:1", "/ws/1/root")

	s.exec(`UPDATE bans SET expires = CASE user_id WHEN 1 THEN '2001-06-01' END`)
	s.has(annaViews, benStopped, "grant user:2 /ws/1/root viewer")
	s.awaitStatus(true, "0 bad rows")
}
