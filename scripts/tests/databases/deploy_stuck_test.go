package databases

import (
	"strings"
	"testing"
)

// TestDeployReplacesStuckDeployment breaks a deployment that was interrupted after its release, so that no relay can finish it.
func TestDeployReplacesStuckDeployment(t *testing.T) {
	t.Parallel()
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	onlyAccepted := strings.Replace(editorsMapping, "./root", "./root, if: accepted", 1)
	for name, c := range map[string]struct {
		damage, mapping string
		want            []string
	}{
		"dropped column":   {`ALTER TABLE members DROP accepted`, membersMapping, []string{annaViews, carlByHand}},
		"disabled trigger": {`ALTER TABLE members DISABLE TRIGGER USER`, onlyAccepted, []string{annaEdits}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newDeployRig(t, pg)
			s.exec(twoMembers + `ALTER TABLE members ADD accepted bool NOT NULL DEFAULT true; INSERT INTO members VALUES (1, 3, false)`)
			s.interruptAfterRelease(membersMapping, onlyAccepted)
			line := "deploy --dir " + s.directory(standardPolicy, c.mapping)
			if plan := s.prints("interrupted deployment", line+" --dry-run"); strings.Contains(plan, "cannot finish") {
				t.Fatalf("a deployment that can finish is replaced by a load: %s", plan)
			}

			s.exec(c.damage + `; DELETE FROM members WHERE id = 2`)
			s.contains(s.prints("needs --yes", line+" --dry-run"), "all requests of authorizers fail", "cannot finish")
			s.fails("run remit deploy", "sync init --mapping "+s.file(c.mapping))
			s.prints("deployed", line+" --yes")
			s.isNow(c.want...)
			s.requireFreshInstallation(c.mapping)
		})
	}
}

// TestDeployReplacesRejectedDeployment has a second mapping take the records that an interrupted deployment was about to own.
func TestDeployReplacesRejectedDeployment(t *testing.T) {
	t.Parallel()
	s := newDeployRig(t, newPostgres(t, memoryDir(t), "fsync=off"))
	s.exec(twoMembers)
	s.interruptAfterRelease(membersMapping, strings.Replace(membersMapping, "user:", "guest:", 1))
	s.exec(`CREATE DATABASE guests_` + s.name)
	second := s.at("@/", "@/guests_").separately()
	second.exec(`CREATE TABLE guests (ws int NOT NULL, id int PRIMARY KEY); INSERT INTO guests VALUES (1, 7)`)
	second.prints("is ready", "sync init --mapping "+s.file(guestsMapping+notAwaited))
	second.relay(noRepairs)
	const guestViews = "grant guest:7 /ws/1/root viewer"
	s.gets(annaViews, benViews, guestViews)

	s.contains(s.deploy(standardPolicy, membersMapping, "--yes"), "cannot finish: remit rejects the mapping's new patterns")
	s.isNow(annaViews, benViews, guestViews)
}

// interruptAfterRelease leaves no relay running, and all steps of the switch ahead.
func (s *deployRig) interruptAfterRelease(from, to string) {
	s.deploy(standardPolicy, from)
	relay := s.relay(noRepairs)
	s.awaitValue("true", `SELECT leader NOT LIKE 'deploy/%' FROM remit_sync.mapping_state`)
	s.prepare(relay, to)
	must(s.t, relay.Resume())
	s.awaitValue("true", `SELECT progress #> '{deployment, file}' IS NOT NULL AND progress -> 'scans' IS NULL FROM remit_sync.mapping_state`)
	must(s.t, relay.Stop())
	s.exec(`UPDATE remit_sync.mapping_state SET term = 'released', progress = jsonb_set(progress, '{deployment, frontier}', '"0"')`)
}
