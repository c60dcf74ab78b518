package databases

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	sdk "github.com/remit-io/remit/clients/remit"
)

// TestMappingOwnership runs without the periodic repair, unless a test shows that it deletes nothing.
func TestMappingOwnership(t *testing.T) {
	t.Parallel()
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	var all sync.WaitGroup // they mostly wait
	defer all.Wait()
	running := make(chan struct{}, 4)
	for name, test := range map[string]func(*deployRig){
		"hand-made records":   (*deployRig).testHandMadeRecords,
		"hand-made group":     (*deployRig).testHandMadeGroup,
		"hand-made and a row": (*deployRig).testHandMadeRecordWithRow,
		"large mistake":       (*deployRig).testLargeMistake,
		"removed mistake":     (*deployRig).testRemovedMistake,
		"small mistake":       (*deployRig).testSmallMistake,
		"mistaken adoption":   (*deployRig).testMistakenAdoption,
		"restored claims":     (*deployRig).testClaimsAfterRestores,
		"deployed take-back":  (*deployRig).testDeployedTakeBack,
		"narrowing":           (*deployRig).testNarrowing,
		"restored remit":      (*deployRig).testRemitRestoredAcrossDeployment,
		"restored migration":  (*deployRig).testRemitRestoredAcrossMigration,
		"restored database":   (*deployRig).testDatabaseRestoredAcrossDeployment,
		"renamed user":        (*deployRig).testRenamedUser,
		"second mapping":      (*deployRig).testSecondMapping,
		"rejected record":     (*deployRig).testRejectedRecord,
	} {
		running <- struct{}{}
		all.Go(func() {
			defer func() { <-running }()
			t.Run(name, func(t *testing.T) {
				test(&deployRig{newMappingRig(t, pg, startRemit(t, "REMIT_PRIVATE_ISSUERS=127.0.0.1/32").node)})
			})
		})
	}
}

const (
	twoMembers  = membersTable + `INSERT INTO members VALUES (1, 1), (2, 2);`
	grantToCarl = "grant user:3 --role viewer --on /ws/1/root"
	carlByHand  = "grant user:3 /ws/1/root viewer"
)

// isDecided asks an authorizer that does not wait. It expects "true", "false" or the reason of an error.
func (s *mappingRig) isDecided(want, who, permission, on string) {
	s.t.Helper()
	authorizer := sdk.NewAuthorizer(s.client(sdk.Config{}), sdk.SQL(s.db), sdk.Principal(who), sdk.AuthorizerConfig{Wait: noWait})
	if got := outcomeOf(authorizer.Check(s.t.Context(), permission, on)); got != want {
		s.t.Fatalf("%s, %s on %s: got %s, want %s", who, permission, on, got, want)
	}
}

// awaitAccepted repeats a command until the relay has narrowed the patterns that it meets.
func (s *mappingRig) awaitAccepted(line string) {
	s.t.Helper()
	s.eventually(func() error {
		if out, err := s.command(s.t.Context(), line).CombinedOutput(); err != nil {
			return fmt.Errorf("remit %s: %w: %s", line, err, out)
		}
		return nil
	})
}

func (s *deployRig) testHandMadeRecords() {
	const danaByHand = "grant user:4 /ws/1/root viewer"
	s.exec(twoMembers)
	s.prints("", grantToCarl)
	s.prints("", "grant user:4 --role viewer --on /ws/1/root")
	s.install(membersMapping)
	r := s.relay(noRepairs)
	s.has(annaViews, benViews, carlByHand, danaByHand)
	s.isDecided("true", "user:3", "read", "/ws/1/root")
	s.awaitStatus(false, "remit sync confirm")

	// Neither a repair nor another relay deletes them.
	must(s.t, r.Stop())
	r = s.relay("--repair-interval 1s")
	s.awaitRepair()
	s.keeps(annaViews, benViews, carlByHand, danaByHand)
	s.awaitMetrics(r, "mapping_drift_total 0")
	must(s.t, r.Stop())
	s.relay(noRepairs)

	const revoke = "revoke user:3 --role viewer --on /ws/1/root"
	s.prints("", revoke+" --at 2101-06-01")
	s.fails("members", grantToCarl)
	s.keeps(annaViews, benViews, carlByHand+" 2101", danaByHand)
	s.prints("", revoke)
	s.fails("members", grantToCarl)
	s.awaitStatus(false, "remit sync confirm")

	s.fails("--yes", "sync confirm")
	s.keeps(annaViews, benViews, danaByHand)
	s.prints("remove 1 grant", "sync confirm --yes")
	s.gets(annaViews, benViews)
	s.awaitStatus(true, "0 pending")
}

// testHandMadeRecordWithRow has the two ways in which the status recovers without a confirmation.
func (s *deployRig) testHandMadeRecordWithRow() {
	s.exec(twoMembers)
	s.prints("", grantToCarl)
	s.prints("", "grant user:4 --role viewer --on /ws/1/root")
	s.install(membersMapping)
	s.relay(noRepairs)
	s.has(annaViews, benViews, carlByHand, "grant user:4 /ws/1/root viewer")
	s.prints("", "revoke user:4 --role viewer --on /ws/1/root")

	s.exec(`INSERT INTO members VALUES (1, 3)`)
	s.has(annaViews, benViews, carlByHand)
	s.awaitStatus(true, "0 pending")
	s.fails("members", "revoke user:3 --role viewer --on /ws/1/root")
	s.exec(`DELETE FROM members WHERE id = 3`)
	s.has(annaViews, benViews)
}

const (
	ownsAllGrants = `owns: [grant: {to: "user:{any}"}]`
	grantOnDoc    = "grant user:%d --role viewer --on /ws/1/doc"
)

// withGrantsOnDoc returns the members' records, and those of some users by hand.
func withGrantsOnDoc(users ...int) []string {
	all := []string{annaViews, benViews}
	for _, user := range users {
		all = append(all, fmt.Sprintf("grant user:%d /ws/1/doc viewer", user))
	}
	return all
}

// testHandMadeGroup has a grant that no pattern matches, but that goes with the group.
func (s *deployRig) testHandMadeGroup() {
	s.exec(twoMembers)
	s.prints("", "group create group:old")
	s.prints("", "grant group:old --role viewer --on /secret")
	s.install(membersMapping + "\nowns: [group: {}]\n")
	s.relay(noRepairs)
	s.awaitStatus(false, "1 hand-made record")
	s.prints("/secret", "sync confirm --yes")
	s.gets(annaViews, benViews)
	s.awaitStatus(true, "0 pending")
}

// installMistake installs a mapping that owns two hand-made grants.
func (s *deployRig) installMistake(maxDeletions string) {
	s.exec(twoMembers)
	s.install(membersMapping)
	s.relay(noRepairs, "--max-deletions", maxDeletions)
	s.has(annaViews, benViews)
	s.prints("", fmt.Sprintf(grantOnDoc, 3))
	s.prints("", fmt.Sprintf(grantOnDoc, 4))
	s.replace(membersMapping + ownsAllGrants)
}

func (s *deployRig) testLargeMistake() {
	s.installMistake("1")
	s.awaitStatus(false, exceedsLimit)
	s.prints("", fmt.Sprintf(grantOnDoc, 5))
	s.fails("members", grantToCarl)

	s.install(membersMapping)
	s.has(withGrantsOnDoc(3, 4, 5)...)
	s.keeps(withGrantsOnDoc(3, 4, 5)...)
	s.awaitStatus(true, "0 pending")
	s.prints("nothing awaits", "sync confirm")
}

// testRemovedMistake tries to remove a mapping whose load awaits its confirmation.
func (s *deployRig) testRemovedMistake() {
	s.installMistake("1")
	s.awaitStatus(false, exceedsLimit)
	s.fails("load is unfinished", "sync remove --delete --yes")
	must(s.t, s.compare(withGrantsOnDoc(3, 4)))
}

func (s *deployRig) testSmallMistake() {
	s.installMistake("100")
	s.has(withGrantsOnDoc(3, 4)...)
	s.awaitStatus(false, "remit sync confirm")
	s.fails("mapping", fmt.Sprintf(grantOnDoc, 5))

	s.replace(membersMapping)
	s.awaitAccepted(fmt.Sprintf(grantOnDoc, 5))
	s.keeps(withGrantsOnDoc(3, 4, 5)...)
	s.awaitStatus(true, "0 pending")
	s.prints("nothing awaits", "sync confirm")
}

// testMistakenAdoption takes a rule back whose rows have yielded hand-made grants, before and after its load.
func (s *deployRig) testMistakenAdoption() {
	const withShares = `{tenant: "/ws/{ws}", tables: {
		members: [grant: {to: "user:{id}", role: viewer, on: ./root}], shares: [grant: {to: "user:{id}", role: viewer, on: ./doc}]}}`
	s.exec(twoMembers + `CREATE TABLE shares (ws int, id int PRIMARY KEY); INSERT INTO shares VALUES (1, 3), (1, 4), (1, 7)`)
	s.install(membersMapping)
	s.relay(noRepairs)
	s.has(annaViews, benViews)
	for user := 3; user <= 6; user++ {
		s.prints("", fmt.Sprintf(grantOnDoc, user))
	}
	s.prints("", fmt.Sprintf(grantOnDoc, 7)+" --until 24h") // which its row extends
	s.replace(withShares)
	s.has(withGrantsOnDoc(3, 4, 5, 6, 7)...)
	s.awaitStatus(false, "2 hand-made records")
	s.fails("shares", "revoke user:3 --role viewer --on /ws/1/doc")

	// A grant that gets its row after the load is the relay's, also if it had ended with an earlier one.
	s.exec(`DELETE FROM shares WHERE id = 4`)
	s.has(withGrantsOnDoc(3, 5, 6, 7)...)
	s.exec(`INSERT INTO shares VALUES (1, 4), (1, 5)`)
	s.has(withGrantsOnDoc(3, 4, 5, 6, 7)...)
	s.awaitStatus(false, "1 hand-made record")

	s.replace(membersMapping)
	s.awaitAccepted(fmt.Sprintf(grantOnDoc, 8))
	s.keeps(withGrantsOnDoc(3, 6, 8)...)
	s.awaitStatus(true, "0 pending")

	// Once nothing awaits a confirmation, the grants end with their rule too.
	s.replace(withShares)
	s.awaitStatus(false, "2 hand-made records")
	s.prints("confirmed", "sync confirm --yes")
	s.gets(withGrantsOnDoc(3, 4, 5, 7)...)
	s.replace(membersMapping)
	s.gets(annaViews, benViews)

	// Only the previous mapping takes a load back.
	s.awaitAccepted(fmt.Sprintf(grantOnDoc, 3))
	s.prints("", fmt.Sprintf(grantOnDoc, 6))
	s.replace(withShares)
	s.awaitStatus(false, "1 hand-made record")
	s.replace(strings.Replace(withShares, "./doc}", `./doc, if: "id <> 3"}`, 1))
	s.gets(withGrantsOnDoc(4, 5, 6, 7)...)
}

// testDeployedTakeBack requires the deletion that a plan has listed. The changed key makes that deployment a load.
func (s *deployRig) testDeployedTakeBack() {
	s.exec(twoMembers + `CREATE TABLE shares (ws int, id int PRIMARY KEY); INSERT INTO shares VALUES (1, 3)`)
	s.deploy(standardPolicy, membersMapping)
	s.relay(noRepairs)
	s.prints("", fmt.Sprintf(grantOnDoc, 3))
	s.prints("", fmt.Sprintf(grantOnDoc, 4))
	s.replace(`{tenant: "/ws/{ws}", tables: {
		members: {key: [id, ws], rules: [grant: {to: "user:{id}", role: viewer, on: ./root}]},
		shares: [grant: {to: "user:{id}", role: viewer, on: ./doc}]}}`)
	s.awaitStatus(false, "1 hand-made record")
	s.deploy(standardPolicy, membersMapping, "--yes", "--accept-data-loss")
	s.gets(withGrantsOnDoc(4)...)
}

var editorsMapping = strings.Replace(membersMapping, "viewer", "editor", 1)

const (
	annaEdits = "grant user:1 /ws/1/root editor"
	benEdits  = "grant user:2 /ws/2/root editor"
)

// testNarrowing requires that the old rule's records stay the mapping's for as long as any exists.
func (s *deployRig) testNarrowing() {
	const grantEditor = "grant user:3 --role editor --on /ws/1/root"
	s.exec(twoMembers)
	s.install(membersMapping)
	r := s.relay(noRepairs, "--max-deletions 1")
	s.has(annaViews, benViews)

	s.replace(editorsMapping)
	s.awaitStatus(false, exceedsLimit)
	s.fails("mapping", "revoke user:1 --role viewer --on /ws/1/root")
	s.prints("", grantEditor+" --dry-run")

	s.prints("confirmed", "sync confirm --yes")
	s.has(annaEdits, benEdits)
	s.fails("members", grantEditor)
	s.awaitAccepted(grantToCarl)

	must(s.t, r.Stop())
	s.relay("--repair-interval 1s")
	s.awaitRepair()
	s.keeps(annaEdits, benEdits, carlByHand)
}

// In the first version, all members read. In the second, viewers also write, and only user 1 is one. So user 2 never writes.
var (
	widerPolicy  = strings.Replace(standardPolicy, "viewer: [read]", "viewer: [read, write]", 1)
	staffMapping = strings.Replace(membersMapping, "./root", "./root, if: id = 1", 1)
)

func (s *deployRig) testRemitRestoredAcrossDeployment() {
	s.exec(twoMembers + `INSERT INTO members VALUES (1, 3)`)
	s.deploy(widerPolicy, editorsMapping)
	s.relay(noRepairs)
	restore := s.backUp()
	s.deploy(standardPolicy, membersMapping, "--yes")
	s.exec(`DELETE FROM members WHERE id = 3`)
	s.has(annaViews, benViews)

	// The installed rules would give viewer, which writes in the restored policy. The relay only revokes.
	restore()
	s.awaitStatus(false, "remit deploy")
	s.keeps()
	s.isDecided(sdk.RelayBehind, "user:1", "write", "/ws/1/root")
	s.fails("", "sync status --wait 200ms")

	s.deploy(standardPolicy, membersMapping, "--yes")
	s.has(annaViews, benViews)
	s.isDecided("true", "user:1", "read", "/ws/1/root")
	s.isDecided("false", "user:1", "write", "/ws/1/root")
	s.awaitStatus(true, "0 pending")
}

// testRemitRestoredAcrossMigration has no deployed version to compare with. The restored patterns cover the earlier rule's records.
func (s *deployRig) testRemitRestoredAcrossMigration() {
	s.exec(twoMembers)
	s.install(editorsMapping)
	s.relay(noRepairs)
	s.has(annaEdits, benEdits)
	restore := s.backUp()
	s.replace(membersMapping)
	s.exec(`DELETE FROM members WHERE id = 2`)
	s.has(annaViews)
	s.awaitAccepted("grant user:3 --role editor --on /ws/1/root --dry-run")

	restore()
	s.prints("0 pending", "sync status --wait 1m")
	must(s.t, s.compare([]string{annaViews}))
	s.fails("members", grantToCarl)
}

// testClaimsAfterRestores has an operator's stop hide that the mapping's own is missing.
func (s *deployRig) testClaimsAfterRestores() {
	const (
		stopAnna  = "stop user:1 --on /ws/1"
		startAnna = "start user:1 --on /ws/1"
		isStopped = "stop user:1 /ws/1"
		ban       = `INSERT INTO bans VALUES (1, 1)`
	)
	s.exec(twoMembers + `CREATE TABLE bans (ws int, id int PRIMARY KEY)`)
	s.install(`{adopt: true, tenant: "/ws/{ws}", tables: {
		members: [grant: {to: "user:{id}", role: viewer, on: ./root}], bans: [stop: {who: "user:{id}", on: .}]}}`)
	s.relay(noRepairs)
	s.prints("0 pending", "sync status --wait 1m")
	s.prints("", stopAnna)
	restoreRemit := s.backUp()
	s.exec(ban)
	s.prints("0 pending", "sync status --wait 1m")
	restoreRemit()
	s.prints("0 pending", "sync status --wait 1m")
	s.fails("bans", startAnna)

	s.prints("", stopAnna)
	restoreAndConfirm := func(restore func()) {
		s.exec(`DELETE FROM bans`)
		s.prints("0 pending", "sync status --wait 1m")
		restore()
		s.awaitStatus(false, "remit sync confirm")
		s.prints("confirmed", "sync confirm --yes")
		s.prints("0 pending", "sync status --wait 1m")
	}
	restoreAndConfirm(s.dump())
	s.fails("bans", startAnna)

	// The mapping has not adopted the operator's stop.
	s.prints("", stopAnna)
	restoreAndConfirm(s.dump())
	s.exec(`DELETE FROM bans`)
	s.prints("0 pending", "sync status --wait 1m")
	s.keeps(annaViews, benViews, isStopped)
}

func (s *deployRig) testDatabaseRestoredAcrossDeployment() {
	s.exec(twoMembers)
	s.deploy(standardPolicy, membersMapping)
	s.relay(noRepairs)
	restore := s.dump()
	s.deploy(widerPolicy, staffMapping, "--yes")
	s.has(annaViews)

	restore()
	s.awaitStatus(false, "remit sync confirm")
	s.prints("confirmed", "sync confirm --yes")
	s.awaitStatus(false, "remit deploy")
	s.isDecided(sdk.RelayBehind, "user:2", "write", "/ws/2/root")
	must(s.t, s.compare([]string{annaViews}))

	s.deploy(standardPolicy, membersMapping, "--yes")
	s.has(annaViews, benViews)
	s.isDecided("false", "user:2", "write", "/ws/2/root")
	s.awaitStatus(true, "0 pending")
}

// TestMappingWithheldThroughLoad has a load start while access is withheld, which would give it back under another role.
func TestMappingWithheldThroughLoad(t *testing.T) {
	t.Parallel()
	s := &deployRig{newMappingRig(t, newPostgres(t, memoryDir(t), "fsync=off"), startRemit(t).node)}
	endpoint := s.useEndpoint()
	s.exec(twoMembers)
	s.install(membersMapping)
	s.relay(noRepairs)
	s.exec(`INSERT INTO members VALUES (1, 3)`)
	s.has(annaViews, benViews, carlByHand)
	standby := promotedBackup(t, s.pg)
	s.exec(`DELETE FROM members WHERE id > 1`)
	s.has(annaViews)

	// The migration runs on the new primary before any relay has seen that.
	s.at(endpoint, standby.dir).separately().changeByMigration(s.file(editorsMapping))
	s.replacePrimary(endpoint, standby)
	s.awaitStatus(false, "withheld")
	s.keeps(annaViews)
	s.fails("withheld", "deploy --yes --dir "+s.directory(standardPolicy, staffMapping))
	s.keeps(annaViews)

	s.prints("confirmed", "sync confirm --yes")
	s.gets(annaEdits, benEdits, "grant user:3 /ws/1/root editor")
}

func TestMappingWithheldThroughTransition(t *testing.T) {
	t.Parallel()
	s := newDeployRig(t, newPostgres(t, memoryDir(t), "fsync=off"))
	endpoint := s.useEndpoint()
	s.exec(twoMembers)
	s.deploy(standardPolicy, membersMapping)
	relay := s.relay(noRepairs)
	s.awaitValue("true", `SELECT leader NOT LIKE 'deploy/%' FROM remit_sync.mapping_state`)
	s.prepare(relay, editorsMapping)
	must(t, relay.Resume())
	s.awaitValue("true", `SELECT progress #> '{deployment, file}' IS NOT NULL AND progress -> 'scans' IS NULL FROM remit_sync.mapping_state`)
	s.exec(`INSERT INTO members VALUES (1, 3)`)
	s.has(annaViews, benViews, carlByHand)
	standby := promotedBackup(t, s.pg)
	s.exec(`DELETE FROM members WHERE id = 2`)
	s.has(annaViews, carlByHand)
	s.replacePrimary(endpoint, standby)
	s.awaitStatus(false, "withheld")

	// This is the release by a deployment that was planned before the failover.
	s.exec(`UPDATE remit_sync.mapping_state SET term = 'released', progress = jsonb_set(progress, '{deployment, frontier}', '"0"')`)
	s.awaitStatus(false, "it waits while access is withheld")
	s.keeps(annaViews, carlByHand)
	s.exec(`DELETE FROM members WHERE id = 2`)
	s.gets(annaEdits, "grant user:3 /ws/1/root editor")
}

func (s *deployRig) testRenamedUser() {
	m := &commandMixer{mappingRig: s.mappingRig}
	m.addProvider()
	rename := func(name string) {
		_, err := m.invoke(m.scimKey, "PushEntry", fmt.Sprintf(`"kind": "USER", "id": %q, "entry": {"name": %q}`, m.people["u1"], name))
		must(s.t, err)
	}
	s.exec(`CREATE TABLE members (ws int PRIMARY KEY, name text NOT NULL, suspended boolean NOT NULL);
		INSERT INTO members VALUES (1, 'u1', false), (2, 'u1', true)`)
	s.install(`{tenant: "/ws/{ws}", tables: {members: [
		grant: {to: "corp/{name}", role: viewer, on: ./root}, stop: {who: "corp/{name}", on: ., if: suspended}]}}`)
	s.relay(noRepairs)
	s.has("grant corp/u1 /ws/1/root viewer", "grant corp/u1 /ws/2/root viewer", "stop corp/u1 /ws/2")
	s.prints("", "grant corp/u1 --role viewer --on /ws/2/wiki")

	rename("anna")
	s.eventually(func() error { return m.cli("sync diff") })
	s.isDecided("false", "corp/u1", "read", "/ws/1/root")
	s.isDecided("false", "corp/anna", "read", "/ws/1/root")
	s.isDecided("false", "corp/anna", "read", "/ws/2/wiki")

	// Her access returns with the rows. The copy of her suspension is an operator's, so it outlasts its row.
	s.exec(`UPDATE members SET name = 'anna', suspended = false`)
	s.has("grant corp/anna /ws/1/root viewer", "grant corp/anna /ws/2/root viewer", "grant corp/anna /ws/2/wiki viewer",
		"stop corp/anna /ws/2", "stop corp/u1")
	s.isDecided("true", "corp/anna", "read", "/ws/1/root")
	s.prints("", "start corp/anna --on /ws/2")
	s.isDecided("true", "corp/anna", "read", "/ws/2/wiki")
}

const (
	inOtherSchema = " --mapping-schema guests"
	guestsMapping = "name: guests\ntenant: /ws/{ws}\ntables: {guests: [grant: {to: 'guest:{id}', role: viewer, on: ./root}]}\n"
	notAwaited    = "authorizers_wait: false\n"
)

func (s *deployRig) testSecondMapping() {
	s.exec(twoMembers + `CREATE TABLE guests (ws int NOT NULL, id int PRIMARY KEY); INSERT INTO guests VALUES (1, 7)`)
	s.install(membersMapping)
	s.relay(noRepairs)
	s.has(annaViews, benViews)
	s.fails("authorizers_wait", "sync init --mapping "+s.file(guestsMapping)+inOtherSchema)

	s.prints("is ready", "sync init --mapping "+s.file(guestsMapping+notAwaited)+inOtherSchema)
	s.relay(noRepairs, inOtherSchema)
	s.gets(annaViews, benViews, "grant guest:7 /ws/1/root viewer")
	s.fails("guests", "revoke guest:7 --role viewer --on /ws/1/root")
	s.exec(`DELETE FROM guests`)
	s.gets(annaViews, benViews)
}

// testRejectedRecord installs in another database, and without a key, so only the node can reject the second mapping.
func (s *deployRig) testRejectedRecord() {
	s.exec(twoMembers)
	s.install(membersMapping)
	s.relay(noRepairs)
	s.has(annaViews, benViews)
	s.exec(`CREATE DATABASE guests_` + s.name)
	second := s.at("@/", "@/guests_").separately()
	second.exec(`CREATE TABLE guests (ws int NOT NULL, id int PRIMARY KEY); INSERT INTO guests VALUES (1, 7)`)

	overlapping := strings.Replace(guestsMapping, "guest:", "user:", 1) + notAwaited
	for _, c := range []struct{ mapping, want string }{{guestsMapping, "authorizers_wait"}, {overlapping, "the same grant"}} {
		second.prints("is ready", "sync init --mapping "+s.file(c.mapping), withoutNode)
		r := second.relay(noRepairs)
		second.awaitStatus(false, c.want)
		r.Kill()
		second.awaitValue("true", `SELECT revoking FROM remit_sync.freshness()`)
		s.keeps(annaViews, benViews)
	}

	second.prints("is ready", "sync init --mapping "+s.file(guestsMapping+notAwaited), withoutNode)
	second.relay(noRepairs)
	s.gets(annaViews, benViews, "grant guest:7 /ws/1/root viewer")
}
