package databases

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	sdk "github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// testExchange takes a role from half of a large tenant, and gives it to the other half. A request with an actor needs two users, so one
// of each half must never have it together.
func (s *deployRig) testExchange() {
	s.exec(`DELETE FROM members; INSERT INTO members SELECT i, 1, 'editor', i % 2 = 0 FROM generate_series(1, 1200) i`)
	only := func(condition string) string {
		return strings.Replace(baseMapping, "./root}", "./root, if: "+condition+"}", 1)
	}
	s.deploy(standardPolicy, only("accepted"))
	r := &deployRun{deployRig: s}
	r.base, r.token = s.stored()
	s.contains(s.deploy(standardPolicy, only("not accepted"), "--yes"), "in /ws/1, too many records change")
	r.replayHistory(func() {
		hasHalf := map[bool]bool{}
		for f := range r.base {
			hasHalf[strings.ContainsAny(f.who[len(f.who)-1:], "02468")] = true
		}
		if len(hasHalf) == 2 {
			s.t.Fatal("users of both halves have the role")
		}
	})
	if len(r.base) != 600 || r.revisions < 2 {
		s.t.Errorf("got %d grants in %d revisions", len(r.base), r.revisions)
	}
}

func (s *deployRig) testFurtherRenames() {
	s.deploy(standardPolicy, baseMapping+sharesRule)
	s.relay("--repair-interval 1h")
	s.exec(`ALTER TABLE shares RENAME TO readers; CREATE VIEW shares AS TABLE readers; DELETE FROM shares WHERE id = 5`)
	s.gets(append([]string{"grant user:4 /ws/1/doc/6 viewer"}, memberGrants...)...)
	s.exec(`ALTER TABLE readers RENAME TO guests; DELETE FROM guests`)
	s.gets(memberGrants...)
	s.exec(`DROP VIEW shares; ALTER TABLE guests RENAME TO shares; INSERT INTO shares VALUES (5, 1, 3), (6, 1, 4)`)
	s.gets(allGrants...)
}

// testShiftedNames gives one mapped column the name of another, which must not make the rules read it twice.
func (s *deployRig) testShiftedNames() {
	s.exec(`ALTER TABLE shares ADD successor int NOT NULL DEFAULT 9`)
	s.deploy(standardPolicy, baseMapping+strings.Replace(sharesRule, "}]", `}, display_name: {of: "./doc/{id}", is: "{successor}"}]`, 1))
	s.exec(`ALTER TABLE shares RENAME user_id TO predecessor; ALTER TABLE shares RENAME successor TO user_id`)
	s.relay()
	s.awaitStatus(false, `shares has no column "successor"`)
}

// testUnwatchedLookup replaces a broken rule by one that no longer watches a table, and has that table revoke before any scan.
func (s *deployRig) testUnwatchedLookup() {
	s.exec(`CREATE TABLE seats (user_id int PRIMARY KEY); INSERT INTO seats VALUES (3), (4); ALTER TABLE shares ADD open bool DEFAULT true`)
	old := baseMapping + `  shares: {with: {s: seats.user_id = user_id}, rules: [grant: {to: "user:{s.user_id}", role: viewer, on: "./doc/{id}", if: open}]}`
	s.deploy(standardPolicy, old)
	relay := s.relay()
	s.exec(`ALTER TABLE shares DROP open`)
	s.awaitValue("true", `SELECT remit_sync.mapping_is_unchanged()`)
	s.prepare(relay, baseMapping+strings.Replace(sharesRule, `{id}"}`, `{id}", if: id = 6}`, 1))
	s.exec(`DELETE FROM seats WHERE user_id = 3`)
	s.requestGets(sdk.RelayBehind, "user:3", "/ws/1/doc/5")
	s.requestGets("allowed", "user:1", "/ws/1/root")
	must(s.t, relay.Resume())
	s.gets(append([]string{"grant user:4 /ws/1/doc/6 viewer"}, memberGrants...)...)

	// The way back reads the table again, and returns only afterwards.
	s.exec(`ALTER TABLE shares ADD open bool DEFAULT true`)
	s.awaitValue("true", `SELECT remit_sync.mapping_is_unchanged() AND progress -> 'scans' IS NULL FROM remit_sync.mapping_state`)
	s.exec(`DELETE FROM seats; INSERT INTO seats VALUES (3)`)
	s.contains(s.deploy(standardPolicy, old, "--yes"), "has left shares unwatched")
	s.isNow(append([]string{"grant user:3 /ws/1/doc/5 viewer"}, memberGrants...)...)
}

// testRevertedMigration drops what only the new version of an interrupted deployment reads.
func (s *deployRig) testRevertedMigration() {
	s.deploy(standardPolicy, baseMapping)
	relay := s.relay()
	s.awaitValue("true", `SELECT leader NOT LIKE 'deploy/%' FROM remit_sync.mapping_state`)
	s.prepare(relay, strings.Replace(baseMapping, "./root}", "./root, if: accepted}", 1)+bansRule)
	must(s.t, relay.Resume())
	s.awaitValue("true", `SELECT progress #> '{deployment, file}' IS NOT NULL FROM remit_sync.mapping_state`)
	s.exec(`DROP TABLE bans; ALTER TABLE members DROP accepted; INSERT INTO members VALUES (3, 1, 'viewer')`)
	grants := append([]string{"grant user:3 /ws/1/root viewer"}, memberGrants...)
	s.has(grants...)
	s.requestGets("allowed", "user:2", "/ws/2/root")
	s.awaitStatus(false, "the new rules of members no longer fit")
	s.deploy(standardPolicy, baseMapping)
	s.isNow(grants...)
	s.requireFreshInstallation(baseMapping)
}

// testConfirmation restores the database to a moment at which the switch was complete, but the old version was still installed.
func (s *deployRig) testConfirmation() {
	s.deploy(standardPolicy, baseMapping+sharesRule)
	relay := s.relay()
	s.awaitValue("true", `SELECT leader NOT LIKE 'deploy/%' FROM remit_sync.mapping_state`)
	s.prepare(relay, baseMapping)
	must(s.t, relay.Resume())
	s.awaitValue("true", `SELECT progress #> '{deployment, file}' IS NOT NULL AND progress -> 'scans' IS NULL FROM remit_sync.mapping_state`)
	s.exec(`UPDATE remit_sync.mapping_state SET term = 'released', progress = jsonb_set(progress, '{deployment, frontier}', '"0"')`)
	s.gets(memberGrants...)
	must(s.t, relay.Stop())
	s.dump()()
	s.prints("", "sync confirm --yes")
	s.relay()
	s.has(memberGrants...)
}

// testRevived has rows that name a role before the policy does.
func (s *deployRig) testRevived() {
	withAdmin := standardPolicy + "  admin: [read, write]\n"
	s.exec(`INSERT INTO members VALUES (3, 1, 'admin', false)`)
	s.deploy(withAdmin, baseMapping)
	s.deploy(standardPolicy, baseMapping)
	s.contains(s.deploy(withAdmin, baseMapping), "user:3 gains read on /ws/1/root")
	s.isNow(append([]string{"grant user:3 /ws/1/root admin"}, memberGrants...)...)

	// Neither the old policy nor the new mapping gives user:3 anything, not even while the installation waits for a lock.
	s.exec(`DELETE FROM members WHERE id = 3`)
	s.deploy(standardPolicy, baseMapping)
	s.relay()
	writer := s.begin(`INSERT INTO members VALUES (4, 1, 'viewer', false)`)
	rekeyed := `{tenant: "/ws/{ws}", tables: {members: {key: [ws, id], rules: [grant: {to: "user:{id}", role: "{role}", on: ./root, if: accepted}]}}}`
	deployment := s.startDeployment(withAdmin, rekeyed, "waiting for a transaction")
	s.exec(`INSERT INTO members VALUES (3, 1, 'admin', false)`)
	s.gets(append([]string{"grant user:3 /ws/1/root admin"}, memberGrants...)...)
	s.requestGets("denied", "user:3", "/ws/1/root")
	must(s.t, writer.Rollback())
	s.exitsWith(0, deployment)
	s.isNow("grant user:1 /ws/1/root viewer")
	s.prints("write", "role get admin")
}

// testRevivedPermission has a tenant's own role that names one before the policy does.
func (s *deployRig) testRevivedPermission() {
	s.exec(`CREATE TABLE roles (ws int PRIMARY KEY, permissions text[] NOT NULL); INSERT INTO roles VALUES (1, '{read,export}')`)
	withRoles := baseMapping + `  roles: [role: {name: custom@., permissions: "{permissions}"}]` + "\n"
	withExport := strings.Replace(standardPolicy, "write: Write", "write: Write, export: Export", 1)
	s.deploy(standardPolicy, withRoles)
	stopping := withRoles + strings.Replace(bansRule, "on: .", "on: ., permission: export", 1)
	s.fails("a restriction needs the new permission export", "deploy --dir "+s.directory(withExport, stopping))
	s.contains(s.deploy(withExport, withRoles+sharesRule), "rows already put what the policy adds into custom@/ws/1")
	s.prints("export", "role get custom@/ws/1")
}

// startDeployment returns once it has printed a text.
func (s *deployRig) startDeployment(policy, mapping, text string) *harness.Process {
	p, err := harness.Start(s.command(context.Background(), "deploy --yes --dir "+s.directory(policy, mapping)))
	must(s.t, err)
	s.t.Cleanup(func() { p.Kill() })
	s.awaitLog(syncRelay{Process: p}, text)
	return p
}

func (s *deployRig) exitsWith(code int, p *harness.Process) {
	s.t.Helper()
	if !p.Wait(time.Minute) || p.Cmd.ProcessState.ExitCode() != code {
		s.t.Fatalf("want the exit code %d, got %v: %s", code, p.Cmd.ProcessState, p.Stderr.String())
	}
}

// testLateGrant uses a role after the plan for its deletion was made.
func (s *deployRig) testLateGrant() {
	s.deploy(standardPolicy+"  guest: [read]\n", baseMapping)
	writer := s.begin(`DELETE FROM shares`)
	deployment := s.startDeployment(standardPolicy, baseMapping+sharesRule, "waiting for a transaction")
	s.prints("", "grant service:1 --role guest --on /ws/1/root")
	must(s.t, writer.Rollback())
	s.exitsWith(2, deployment)
	s.contains(deployment.Stderr.String(), "no rollback restores, such as grant role guest to service:1")
	s.requestGets("allowed", "service:1", "/ws/1/root")
}

func (s *deployRig) testDroppedMapping() {
	s.deploy(standardPolicy, baseMapping)
	withoutMapping := func(viewer string) string {
		dir := s.directory(strings.Replace(standardPolicy, "viewer: [read]", "viewer: "+viewer, 1), "")
		must(s.t, os.Remove(filepath.Join(dir, "mapping.yaml")))
		return "deploy --dir " + dir
	}
	for _, viewer := range []string{"[]", "[read, write]", "[]\n  admin: [read]"} {
		s.fails("has the mapping, but no file for it", withoutMapping(viewer))
	}
	s.prints("", "deployment release default --mapping")
	s.prints("only remit sync remove retires", withoutMapping("[]"))
}

// testMaintenance holds the lock of VACUUM and CREATE INDEX CONCURRENTLY on a table whose rules stay.
func (s *deployRig) testMaintenance() {
	s.deploy(standardPolicy, baseMapping)
	maintenance := s.begin(`LOCK TABLE members IN SHARE UPDATE EXCLUSIVE MODE`)
	s.deploy(standardPolicy, baseMapping+sharesRule)
	s.isNow(allGrants...)
	must(s.t, maintenance.Rollback())
}

func TestDeployAfterUpgradeOfFormat(t *testing.T) {
	t.Parallel()
	s := newDeployRig(t, newPostgres(t, memoryDir(t), "fsync=off"))
	s.restoreGolden("cef604d2", 1)
	installed := readGolden(t, goldenApplication+"mapping.yaml")
	s.exec(`CREATE TABLE visitors (id int PRIMARY KEY, ws int NOT NULL); INSERT INTO visitors VALUES (77, 1)`)
	mapping := strings.Replace(installed, "\ntables:\n", "\ntables:\n"+`  visitors: [grant: {to: "visitor:{id}", role: viewer, on: ./root}]`+"\n", 1)
	s.fails("run remit sync init --mapping FILE", "deploy --dir "+s.directory(standardPolicy, mapping))
	s.install(installed)
	s.relay()
	s.contains(s.deploy(standardPolicy, mapping), "+ table visitors")
	s.requestGets("allowed", "visitor:77", "/ws/1/root")
	s.expectNoLoad()
}
