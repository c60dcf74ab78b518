package databases

import (
	"fmt"
	"strings"
	"testing"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// A filePair is a version of an application's files.
type filePair struct{ policy, mapping string }

// In the first version, all members read. In the second, viewers also write, but only accepted members are viewers. So user:2 never writes.
var (
	allRead       = filePair{standardPolicy, strings.Replace(baseMapping, `"{role}"`, "viewer", 1)}
	acceptedWrite = filePair{
		strings.Replace(standardPolicy, "viewer: [read]", "viewer: [read, write]", 1),
		strings.Replace(allRead.mapping, "./root}", "./root, if: accepted}", 1),
	}
)

// resolveRestore deploys a version after a restore has mixed the two. No revision may have the wider half of both.
func (s *deployRig) resolveRestore(v filePair) {
	line := "deploy --dir " + s.directory(v.policy, v.mapping)
	s.fails("would change project", line+" --check")
	r := &deployRun{deployRig: s}
	r.base, r.token = r.storedWithPolicy()
	s.prints("deployed", line)
	r.replayHistory(func() {
		_, isViewer := r.base[fact{"grant", "user:2", "/ws/2/root", "viewer"}]
		_, viewersWrite := r.base[fact{"role", "write", "", "viewer"}]
		if isViewer && viewersWrite {
			s.t.Fatal("user:2 could write in between")
		}
	})
	if v == allRead {
		s.isNow("grant user:1 /ws/1/root viewer", "grant user:2 /ws/2/root viewer")
	} else {
		s.isNow("grant user:1 /ws/1/root viewer")
	}
	s.requestGets("allowed", "user:1", "/ws/1/root")
	s.prints("matches the files", line+" --check")
}

// testRestoredRemit has no relay, so the deployment is the first to meet each restore.
func (s *deployRig) testRestoredRemit() {
	s.deploy(allRead.policy, allRead.mapping)
	restore := s.backUp()
	s.deploy(acceptedWrite.policy, acceptedWrite.mapping)
	restore()
	s.resolveRestore(acceptedWrite)
	restore()
	s.resolveRestore(allRead)
}

// testRestoredRemitWithRelay restores the wider policy, and deploys once a relay has reported that.
func (s *deployRig) testRestoredRemitWithRelay() {
	s.deploy(acceptedWrite.policy, acceptedWrite.mapping)
	s.relay()
	restore := s.backUp()
	s.deploy(allRead.policy, allRead.mapping)
	for _, v := range []filePair{allRead, acceptedWrite} {
		restore()
		s.awaitStatus(false, "remit deploy")
		s.resolveRestore(v)
	}
}

func (s *deployRig) testRestoredDatabase() {
	s.deploy(allRead.policy, allRead.mapping)
	restore := s.dump()
	s.deploy(acceptedWrite.policy, acceptedWrite.mapping)
	for _, v := range []filePair{acceptedWrite, allRead} {
		restore()
		s.fails("run remit sync confirm", "deploy --dir "+s.directory(v.policy, v.mapping))
		s.prints("confirmed", "sync confirm --yes")
		s.resolveRestore(v)
	}
}

// testMigratedMapping has a migration install the version that is then deployed. That must count as deployed, although nothing changes.
func (s *deployRig) testMigratedMapping() {
	s.deploy(standardPolicy, baseMapping)
	relay := s.relay()
	s.replace(baseMapping + sharesRule)
	s.has(allGrants...)
	line := "deploy --dir " + s.directory(standardPolicy, baseMapping+sharesRule)
	s.prints("matches the files", line+" --check")
	s.prints("matches the files", line)
	must(s.t, relay.Stop())
	installed := s.value(`SELECT digest FROM remit_sync.mapping_file`)
	if deployed := s.deployedDigest(); deployed != installed {
		s.t.Errorf("the deployed digest is %q, but the installed one is %q", deployed, installed)
	}
}

func (s *deployRig) deployedDigest() string {
	request := &changesv1.GetCursorRequest{ProjectName: s.node.Project, Name: "deployment.mapping"}
	cursor, err := changesv1.NewChangesServiceClient(s.node).GetCursor(s.t.Context(), request)
	must(s.t, err)
	return cursor.Value
}

// testGrantChangesHands moves a grant from the mapping to the policy, and back.
func (s *deployRig) testGrantChangesHands() {
	const moved = "grant user:1 /help viewer"
	withHelp := strings.Replace(baseMapping, "./root}", `./root}, grant: {to: "user:{id}", role: viewer, on: /help}`, 1)
	declaring := strings.Replace(standardPolicy, "roles]", "roles, {exactly: /help}]", 1) + "grants: {/help: {'user:1': viewer}}\n"
	mapped := append([]string{moved, "grant user:2 /help viewer"}, memberGrants...)
	s.deploy(standardPolicy, withHelp)
	s.relay("--repair-interval 1h")

	s.contains(s.deploy(declaring, baseMapping), "access that it replaces pauses")
	s.isNow(append([]string{moved}, memberGrants...)...)
	s.keeps(append([]string{moved}, memberGrants...)...)
	s.prints("matches the files", "deploy --check --dir "+s.directory(declaring, baseMapping))

	if out := s.deploy(standardPolicy, withHelp); strings.Contains(out, "loses") || !strings.Contains(out, "user:2 gains read on /help") {
		s.t.Errorf("want only the gain of user:2: %s", out)
	}
	s.isNow(mapped...)
	s.prints("matches the files", "deploy --check --dir "+s.directory(standardPolicy, withHelp))
	s.exec(`DELETE FROM members`)
	s.has()
}

// testDroppedGroup drops a group of the policy together with the rule for its members.
func (s *deployRig) testDroppedGroup() {
	withGroup := standardPolicy + "groups: {staff: {}}\n"
	s.deploy(withGroup, baseMapping+`  shares: [member: {who: "user:{user_id}", of: "group:staff"}]`)
	s.relay()
	pruning := strings.Replace(standardPolicy, "roles]", "roles, groups]", 1)
	s.prints("nothing to change", "apply --prune --yes -f "+s.file(pruning))
	s.prints("user:3", "group members staff")

	s.deploy(standardPolicy, baseMapping)
	s.isNow(memberGrants...)
}

// testGroupOfMapping prunes a hand-made group that a mapping needs. Its other members must not stay unnoticed.
func (s *deployRig) testGroupOfMapping() {
	s.deploy(standardPolicy, baseMapping)
	s.prints("staff", "group create staff")
	s.deploy(standardPolicy, baseMapping+`  shares: [member: {who: "user:{user_id}", of: "group:staff"}]`)
	pruning := s.file("owns: groups")
	s.prints("--prune keeps group:staff", "apply --prune --yes -f "+pruning)
	s.prints("added", "group add staff robot")
	s.fails("robot in group:staff, because a mapping has members", "diff --prune -f "+pruning)
}

// testPolicyBesideMapping applies files that own the mapping's resources.
func (s *deployRig) testPolicyBesideMapping() {
	s.exec(`INSERT INTO bans VALUES (1, 9)`)
	s.deploy(standardPolicy, allRead.mapping+bansRule)
	mapped := []string{"grant user:1 /ws/1/root viewer", "grant user:2 /ws/2/root viewer", "stop user:9 /ws/1"}
	s.prints("", "grant service:1 --role viewer --on /ws/1/root")
	s.prints("", "stop user:8 --on /ws/1 --yes")
	owning := strings.Replace(standardPolicy, "roles]", "roles, /ws]", 1) + "stops: []\n"

	beside := s.file(owning + "grants: {/ws/1/root: {'user:1': editor}}")
	s.prints("3 changes", "apply --prune --yes -f "+beside)
	s.isNow(append(mapped, "grant user:1 /ws/1/root editor")...)
	s.prints("nothing to change", "diff --prune -f "+beside)

	const rejection = "nothing was changed: the file declares"
	added := s.file(owning + "grants: {/ws/1/root: {'user:7': viewer, 'service:2': viewer}}")
	s.fails(rejection+" user:7", "apply --yes -f "+added)
	s.fails(rejection+" user:7", "diff -f "+added)
	repeated := s.file(owning + "grants: {/ws/2/root: {'user:2': viewer}}")
	s.fails(rejection+" user:2", "apply --yes -f "+repeated)
	s.prints("remit apply rejects it", "diff -f "+repeated)
	s.isNow(append(mapped, "grant user:1 /ws/1/root editor")...)
}

// testHandMadeInLoad has the first deployment meet hand-made records, and a later one those that a migration has left.
func (s *deployRig) testHandMadeInLoad() {
	s.prints("", "grant user:9 --role viewer --on /ws/1/root")
	line := "deploy --dir " + s.directory(standardPolicy, baseMapping)
	s.fails("no rollback restores, such as grant role viewer to user:9", line)
	s.prints("deployed", line+" --accept-data-loss")
	s.isNow(memberGrants...)
	s.relay()
	s.awaitStatus(true, "0 pending")

	s.prints("", "grant user:9 --role viewer --on /ws/1/doc/9")
	s.replace(baseMapping + sharesRule)
	s.awaitStatus(false, "remit sync confirm")
	line = "deploy --dir " + s.directory(standardPolicy+"  guest: [read]\n", baseMapping+sharesRule+bansRule)
	s.contains(s.prints("deployed", line), "1 hand-made record", "which remit sync confirm deletes")
	s.fails("which remit sync confirm deletes", line+" --check")
	s.isNow(append([]string{"grant user:9 /ws/1/doc/9 viewer"}, allGrants...)...)
	s.confirmHandMade()
	s.gets(allGrants...)
	s.prints("matches the files", line+" --check")
}

// testLateHandMade makes a record by hand after the plan of a load, which therefore must neither delete nor hide it.
func (s *deployRig) testLateHandMade() {
	writer := s.begin(`UPDATE members SET accepted = true`)
	deployment := s.startDeployment(standardPolicy, baseMapping, "waiting for a transaction")
	s.prints("", "grant user:9 --role viewer --on /ws/1/root")
	must(s.t, writer.Rollback())
	s.exitsWith(2, deployment)
	s.contains(deployment.Stderr.String(), "has left 1 hand-made record", "remit sync confirm")
	s.isNow(append([]string{"grant user:9 /ws/1/root viewer"}, memberGrants...)...)
}

func (s *deployRig) testUnregistrable() {
	withGuest := standardPolicy + "  guest: [read]\n"
	large := baseMapping + "  shares:\n"
	for i := range 50 {
		large += fmt.Sprintf("    - grant: {to: \"user:{user_id}\", role: viewer, on: ./%d%s}\n", i, strings.Repeat("/a-long-name-of-a-section", 30))
	}
	s.fails("remit stores at most 32768", "deploy --dir "+s.directory(withGuest, large))
	s.fails("does not exist", "role get guest")
	s.awaitValue("0", `SELECT count(*) FROM pg_namespace WHERE nspname = 'remit_sync'`)
}

// TestDeployWhileWithheld replaces the role of a member whose removal a failover has lost.
func TestDeployWhileWithheld(t *testing.T) {
	t.Parallel()
	s := newDeployRig(t, newPostgres(t, memoryDir(t), "fsync=off"))
	endpoint := s.useEndpoint()
	s.exec(`CREATE TABLE members (id int PRIMARY KEY, ws int NOT NULL); INSERT INTO members VALUES (1, 1)`)
	s.deploy(allRead.policy, allRead.mapping)
	s.relay("--repair-interval 1h")
	s.exec(`INSERT INTO members VALUES (2, 1)`)
	s.has("grant user:1 /ws/1/root viewer", "grant user:2 /ws/1/root viewer")
	standby := promotedBackup(t, s.pg)
	s.exec(`DELETE FROM members WHERE id = 2`)
	s.has("grant user:1 /ws/1/root viewer")
	s.replacePrimary(endpoint, standby)
	s.awaitStatus(false, "withheld")

	withReader := standardPolicy + "  reader: [read]\n"
	line := "deploy --yes --dir " + s.directory(withReader, strings.Replace(allRead.mapping, "viewer", "reader", 1))
	s.fails("nothing was changed: a failover has lost 1 revocation", line)
	s.fails("does not exist", "role get reader")
	s.contains(s.deploy(withReader, allRead.mapping), "+ role reader")
	s.keeps("grant user:1 /ws/1/root viewer")

	s.exec(`DELETE FROM members WHERE id = 2`)
	s.awaitStatus(true, "0 pending")
	s.prints("deployed", line)
	s.isNow("grant user:1 /ws/1/root reader")
}
