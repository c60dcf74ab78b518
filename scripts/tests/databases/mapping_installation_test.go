package databases

import (
	"strings"
	"testing"
)

func TestMappingInstallation(t *testing.T) {
	t.Parallel()
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	for name, test := range map[string]func(*mappingRig){
		"withheld access":  (*mappingRig).testInstallationWithWithheldAccess,
		"authorizers_wait": (*mappingRig).testChangeOfAuthorizersWait,
		"loaded":           (*mappingRig).testChangeOfLoadedMapping,
		"unfitting copy":   (*mappingRig).testCopyWithUnfittingMapping,
		"format 2":         (*mappingRig).testUpgradeFromFormat2,
		"remove format 2":  (*mappingRig).testRemovalOfFormat2,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newMappingRig(t, pg, startRemit(t).node))
		})
	}
}

// aliasObjects counts what only format 2 has.
const aliasObjects = `SELECT num_nonnulls(to_regclass('remit_sync.mapping_aliases'), to_regproc('remit_sync.mapping_with_aliases'))`

func (s *mappingRig) loadMembers() syncRelay {
	s.exec(membersTable + `INSERT INTO members VALUES (1, 1)`)
	s.install(membersMapping)
	r := s.relay(noRepairs)
	s.has(annaViews)
	return r
}

func (s *mappingRig) testInstallationWithWithheldAccess() {
	must(s.t, s.loadMembers().Stop())
	s.exec(`INSERT INTO remit_sync.mapping_withheld (id, until, record, content) SELECT id, 0, record, '' FROM remit_sync.mapping_ledger`)
	const advice = "repeat the lost changes, or run remit sync confirm"
	otherRules := strings.Replace(membersMapping, "viewer", "editor", 1)
	s.fails("run remit deploy", "sync init --mapping "+s.file(otherRules))
	s.rejects(s.prints("", "sync schema --mapping "+s.file(otherRules)), advice)
	s.install(membersMapping)
	s.install(membersMapping + "authorizers_wait: false")

	s.exec(`UPDATE remit_sync.mapping_withheld SET confirmed = true`)
	s.replace(otherRules)
}

func (s *mappingRig) testChangeOfLoadedMapping() {
	s.exec(membersTable + `INSERT INTO members VALUES (1, 1)`)
	s.install(editorsMapping)
	s.install(membersMapping) // no relay has loaded the first one
	s.relay(noRepairs)
	s.has(annaViews)
	s.recordLoads()

	installed := s.value(installationQuery)
	s.fails("run remit deploy", "sync init --mapping "+s.file(editorsMapping))
	must(s.t, firstDifference(s.value(installationQuery), installed))
	s.isFresh("/ws/1", "fresh")
	s.install(membersMapping)
	s.keeps(annaViews)
	s.expectNoLoad()

	s.prints("deployed", "deploy --dir "+s.directory(standardPolicy, editorsMapping))
	s.has(annaEdits)
	s.fails("run remit deploy", "sync init --mapping "+s.file(membersMapping))
	s.install(editorsMapping)
	s.keeps(annaEdits)
}

// testCopyWithUnfittingMapping migrates a restored database before its confirmation, without which nothing can be deployed.
func (s *mappingRig) testCopyWithUnfittingMapping() {
	relay := s.loadMembers()
	restore := s.dump()
	s.exec(`INSERT INTO members VALUES (2, 2)`)
	s.has(annaViews, benViews)
	must(s.t, relay.Stop())
	restore()
	s.exec(`ALTER TABLE members ADD tenant int; UPDATE members SET tenant = ws; ALTER TABLE members DROP ws`)
	fitting := strings.Replace(membersMapping, "{ws}", "{tenant}", 1)

	s.fails("run remit sync confirm", "deploy --yes --dir "+s.directory(standardPolicy, fitting))
	s.fails("the SQL of remit sync schema", "sync confirm --yes")
	s.replace(fitting)
	s.prints("confirmed", "sync confirm --yes")
	s.relay(noRepairs)
	s.has(annaViews)
}

func (s *mappingRig) testChangeOfAuthorizersWait() {
	s.loadMembers()
	s.recordLoads()
	notAwaited := membersMapping + "authorizers_wait: false"
	s.prints("not the installed mapping", "sync diff --mapping "+s.file(notAwaited))
	s.install(notAwaited)
	s.prints(`"installed": true`, "sync diff -o json --mapping "+s.file(notAwaited))
	s.keeps(annaViews)

	s.prints("no rule has changed", "deploy --yes --dir "+s.directory(standardPolicy, membersMapping))
	s.prints(`"installed": true`, "sync diff -o json --mapping "+s.file(membersMapping))
	s.keeps(annaViews)
	s.expectNoLoad()
}

func (s *mappingRig) testUpgradeFromFormat2() {
	s.restoreGolden("36f62952", 2)
	s.grantDocumentedPrivileges()
	init := "sync init --mapping " + goldenApplication + "mapping.yaml"
	s.exec(`INSERT INTO remit_sync.mapping_relays SELECT leader, now() + '1 h', '', false FROM remit_sync.mapping_state`)
	s.fails("upgrade the relays first", init)
	s.exec(`DELETE FROM remit_sync.mapping_relays`)

	// The upgrade waits for no request, and the open transaction of one can go on.
	s.exec(`DELETE FROM members WHERE ws = 1`)
	request := s.begin(`SELECT * FROM remit_sync.freshness('/ws/1')`)
	s.keepsInstallation(func() { s.prints("is ready", init) })
	_, err := request.Exec(`SELECT * FROM remit_sync.freshness('/ws/1')`)
	must(s.t, err)
	must(s.t, request.Rollback())
	s.awaitValue("0", aliasObjects)
	s.isFresh("/ws/1", "revoking")
	s.isFresh("/ws/2", "fresh")
	s.rejects(readGolden(s.t, "testdata/mapping_of_36f62952/install.sql"), "a newer release has installed this mapping")
	s.rejects(readGolden(s.t, "testdata/mapping_of_cef604d2/install.sql"), "remit: this SQL is for format 1")

	s.at("//postgres:", "//"+s.relayUser()+":").relay(noRepairs)
	s.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
	s.expectNoLoad()
}

func (s *mappingRig) testRemovalOfFormat2() {
	s.restoreGolden("36f62952", 2)
	s.exec(`DROP FUNCTION record_load CASCADE`)
	s.relay(noRepairs)
	s.prints("kept its records", "sync remove --keep --yes --accept-restored-access")
	s.awaitValue("true", `SELECT to_regnamespace('remit_sync') IS NULL`)
}
