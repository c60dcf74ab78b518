package databases

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/server/signin/signintest"
)

// These are the steps of TestMappingWriters that change the version or replace data.

const (
	exceedsLimit = "would delete or narrow"
	// removeFiller revokes a grant in every version.
	removeFiller  = `DELETE FROM members WHERE user_id = 1000`
	restoreFiller = `INSERT INTO members (ws, user_id, role) VALUES (1, 1000, 'viewer') ON CONFLICT DO NOTHING`
)

func (r *writersRun) writeWithoutRelay() {
	must(r.t, r.running.Stop())
	r.writeRows(r.random, 10)
	r.checkAll()
	r.startRelay()
}

// switchTo begins a time in which either version may be served.
func (r *writersRun) switchTo(v writersVersion) {
	r.others = append(r.others, r.current)
	r.current = v
	r.doubtYielded()
}

// runDeployment confirms the loss of data only if the command asks for that. It leaves the model alone, so rows can change meanwhile.
func (r *writersRun) runDeployment(v writersVersion, hasTraffic bool) (acceptsLoss bool) {
	line := "deploy --yes --dir " + r.directory(v.policy, v.mapping)
	out, succeeded := r.try(line)
	acceptsLoss = !succeeded && strings.Contains(out, "--accept-data-loss")
	if acceptsLoss {
		out, succeeded = r.try(line + " --accept-data-loss")
	}
	// A row that was to adopt a hand-made record can go meanwhile. Nobody has confirmed that deletion, so the next deployment asks.
	if !succeeded && hasTraffic && strings.Contains(out, "exists already") && strings.Contains(out, "the deployment has left") {
		return r.runDeployment(v, true) || acceptsLoss
	}
	if !succeeded {
		r.t.Fatalf("the deployment has failed: %s", out)
	}
	return acceptsLoss
}

func (r *writersRun) noteDeployment(acceptsLoss bool) {
	r.log = append(r.log, fmt.Sprintf("deployed, accepting losses: %t%s", acceptsLoss, strings.TrimSuffix(r.current.mapping, labelRules)))
	r.deployed = r.current
	if acceptsLoss {
		r.hand.doubt(r.current.owns)
	}
}

func (r *writersRun) deployTo(v writersVersion) {
	r.switchTo(v)
	r.noteDeployment(r.runDeployment(v, false))
}

func (r *writersRun) deployUnderTraffic(v writersVersion) {
	r.switchTo(v)
	var acceptsLoss bool
	r.underTraffic(func() { acceptsLoss = r.runDeployment(v, true) })
	r.noteDeployment(acceptsLoss)
	r.settleWithStatus()
}

func (r *writersRun) rollBack() {
	previous := r.current
	r.deployUnderTraffic(r.anotherVersion())
	r.byHand(handWrites["grant"](r))
	r.deployUnderTraffic(previous)
}

// awaitLoad returns when the load has completed, or awaits its confirmation.
func (r *writersRun) awaitLoad() (hasCompleted bool) {
	r.checkAll()
	r.eventually(func() error {
		hasCompleted = r.value(`SELECT pending FROM remit_sync.freshness()`) == "false"
		if hasCompleted {
			return nil
		}
		if status := r.prints("", "sync status"); !strings.Contains(status, exceedsLimit) {
			return fmt.Errorf("the load does not end: %s", status)
		}
		return nil
	})
	return hasCompleted
}

func (r *writersRun) migrateTo(v writersVersion) {
	r.switchTo(v.withPolicyOf(r.current))
	r.log = append(r.log, "migrating to"+strings.TrimSuffix(v.mapping, labelRules))
	r.replace(v.mapping)
	if !r.awaitLoad() {
		r.checkAll()
		r.do("sync confirm --yes")
		r.hand.doubt(r.current.owns)
	}
	r.settleWithStatus()
}

func (r *writersRun) migrate() { r.migrateTo(r.anotherVersion()) }

// withWikiRule returns a version that also owns the users' grants of viewer on the wikis, and yields none.
func (v writersVersion) withWikiRule() writersVersion {
	v.mapping += "\n  mistakes:\n    - grant: {to: \"user:{user_id}\", role: viewer, on: ./wiki}"
	shapes := map[fact]bool{wikiGrant(1, 1).shape(): true}
	for shape := range v.shapes {
		shapes[shape] = true
	}
	v.shapes = shapes
	return v
}

func wikiGrant(user, ws int) fact {
	return fact{"grant", fmt.Sprint("user:", user), fmt.Sprintf("/ws/%d/wiki", ws), "viewer"}
}

// migrateOverHandMade leaves two hand-made grants to the confirmation, of which one is revoked by hand before.
func (r *writersRun) migrateOverHandMade() {
	previous := r.current
	r.byHand(granting(wikiGrant(1, 1)))
	r.byHand(granting(wikiGrant(2, 1)))
	r.migrateTo(previous.withWikiRule())
	r.byHand(revoking(wikiGrant(1, 1)))
	r.byHand(granting(wikiGrant(1, 1)))
	r.deleteHandMade()
	r.migrateTo(previous)
}

// makeSmallMistake takes back a load that has completed.
func (r *writersRun) makeSmallMistake() {
	previous := r.current
	r.byHand(granting(wikiGrant(3, 2)))
	r.migrateTo(previous.withWikiRule())
	r.migrateTo(previous)
	r.byHand(granting(wikiGrant(4, 2)))
}

// misplaced moves the grants of all members, which exceeds the limit on deletions.
func misplaced(mapping string) string { return strings.Replace(mapping, "on: ./root", "on: ./wiki", 1) }

// makeLargeMistake takes back a load that awaits its confirmation. That has no effect, so the model does not learn of it.
func (r *writersRun) makeLargeMistake() {
	role := r.membersRole()
	r.byHand(granting(fact{"grant", "user:5", "/ws/3/wiki", role}))
	mistake := misplaced(r.current.mapping)
	r.isRejected("run remit deploy", "sync init --mapping "+r.file(mistake))
	r.log = append(r.log, "migrating to a mapping that moves the grants of all members")
	r.replace(mistake)
	if r.awaitLoad() {
		r.t.Fatal("a load has moved the grants of all members without a confirmation")
	}
	r.byHand(granting(fact{"grant", "user:6", "/ws/3/wiki", role}))
	r.writeRows(r.random, 3)
	r.do("sync init --mapping " + r.file(r.current.mapping))
	if !r.awaitLoad() {
		r.t.Fatal("the previous mapping awaits a confirmation")
	}
	r.settleWithStatus()
}

// failOver loses some commits that remit already has. What they have revoked must stay withheld until the confirmation.
func (r *writersRun) failOver() {
	r.writeSQL(restoreFiller)
	r.settle()
	standby := promotedBackup(r.t, r.pg)
	r.writeRows(r.random, 4)
	r.writeSQL(removeFiller)
	r.settle()
	lostPrimary := r.pg
	r.replacePrimary(r.endpoint, standby)
	must(r.t, os.RemoveAll(lostPrimary.dir))
	r.doubtYielded()
	r.checkAll()

	r.awaitStatus(false, "withheld")
	mistake := misplaced(r.current.mapping)
	r.isRejected("withheld", "deploy --yes --accept-data-loss --dir "+r.directory(r.current.policy, mistake))
	r.rejects(r.migration(r.file(mistake)), "withheld")
	r.awaitValue("false", `SELECT revoking FROM remit_sync.freshness()`)
	r.checkAs("user:1000", "/ws/1", nil)
	r.checkAll()
	r.do("sync confirm --yes")
	r.hand.doubt(r.current.owns)
}

func (r *writersRun) handOver() {
	r.do("sync handover")
	r.writeRows(r.random, 3)
	r.do("sync handover --cancel")
}

// removeMapping deploys it again. That first load adopts the restrictions that the rows yield.
func (r *writersRun) removeMapping() {
	how := oneOf(r.random, "--keep", "--delete")
	if strings.Contains(r.current.mapping, `name: "team:`) { // a new mapping cannot take over a kept role that has no scope
		how = "--delete"
	}
	r.do("sync remove --yes " + how)
	must(r.t, r.running.Stop())
	r.hand.doubt(r.yielded.contains)
	if how == "--delete" {
		r.hand.doubt(r.current.owns)
		stored, _ := r.storedWithPolicy()
		must(r.t, r.hand.compare(stored, nil, r.current.policyFacts))
	}
	r.deployTo(r.current)
	r.startRelay()
	r.settleWithStatus()
}

func (r *writersRun) saveSnapshot() (file string) {
	file = filepath.Join(r.t.TempDir(), "snapshot")
	r.do("snapshot save " + file)
	r.snapshots = append(r.snapshots, file)
	return file
}

// restoreRemit leaves those hand-made records certain that have existed both at the time of the snapshot and now.
func (r *writersRun) restoreRemit(snapshot string, earlier handMadeRecords) {
	r.do("snapshot restore --hold=false --yes " + snapshot)
	later := r.hand
	r.hand = handMadeRecords{earlier.certain, unionOf(earlier.uncertain, later.certain, later.uncertain)}
	r.hand.doubt(func(f fact) bool { return !later.certain.contains(f) })
	r.checkAll()
}

// restoreAndRecover repairs a restore without a hold, so that checks continue meanwhile.
func (r *writersRun) restoreAndRecover() {
	snapshot := r.saveSnapshot()
	earlier := r.hand.clone()
	r.byHand(handWrites[oneOf(r.random, "revoke", "stop", "principal remove")](r))
	r.writeRows(r.random, 6)
	r.settle()
	r.restoreRemit(snapshot, earlier)
	r.do("sync status --wait 1m")
	r.do("recover revocations --yes")
	r.settleWithStatus()
}

func (r *writersRun) restoreRemitAcrossDeployment() {
	snapshot := r.saveSnapshot()
	earlier := r.hand.clone()
	previous := r.current
	r.deployTo(r.anotherVersion())
	r.writeRows(r.random, 4)
	r.settle()
	r.restoreRemit(snapshot, earlier)
	// A restore keeps all stops, including one that only the later policy has declared.
	frozen := fact{"stop", "", "/public", "write"}
	if r.current.policyFacts.contains(frozen) && !previous.policyFacts.contains(frozen) {
		r.do("start --everyone --on /public --permission write")
	}
	r.resolveMismatch(previous, r.current)
}

// resolveMismatch deploys either of the versions that the two sides have after a restore.
func (r *writersRun) resolveMismatch(versions ...writersVersion) {
	r.awaitStatus(false, "remit deploy")
	r.writeRows(r.random, 3)
	r.checkAll()
	r.deployTo(oneOf(r.random, versions...))
	r.settleWithStatus()
}

func (r *writersRun) restoreDatabase(crossesDeployment bool) {
	restore := r.dump()
	previous := r.current
	if crossesDeployment {
		r.deployTo(r.anotherVersion())
	}
	r.writeRows(r.random, 4)
	r.writeSQL(restoreFiller + ";" + removeFiller)
	r.settle()
	r.log = append(r.log, "restoring the database")
	restore()
	r.doubtYielded()
	r.checkAll()
	r.awaitStatus(false, "remit sync confirm")
	r.do("sync confirm --yes")
	r.hand.doubt(previous.owns)
	r.hand.doubt(r.current.owns)
	if crossesDeployment {
		r.resolveMismatch(previous, r.current)
	}
	r.settleWithStatus()
}

// restoreTenant takes any earlier snapshot, which usually has another version.
func (r *writersRun) restoreTenant() {
	tenant := r.tenant()
	isInTenant := func(f fact) bool { return strings.HasPrefix(f.on, tenant) || strings.HasSuffix(f.name, "@"+tenant) }
	r.byHand(handWrite{
		line:      fmt.Sprintf("restore --on %s --from %s --readmit --reopen --yes", tenant, oneOf(r.random, r.snapshots...)),
		mayAdd:    func(f fact) bool { return isInTenant(f) && r.everHandMade.contains(f) },
		mayRemove: isInTenant,
		outcome:   mustSucceed,
	})
}

// undo tries a revision of the relay, and then any that has changed no definition.
func (r *writersRun) undo() {
	r.writeSQL(restoreFiller)
	r.settle()
	r.writeSQL(removeFiller)
	r.settle()
	isRevocationOfFiller := func(c *historyv1.Change) bool { return c.PrincipalId == "user:1000" }
	r.isRejected("mapping", fmt.Sprint("undo --yes ", r.events(isRevocationOfFiller)[0].Revision))

	r.byHand(handWrites["grant"](r))
	events := r.events(func(c *historyv1.Change) bool { return strings.HasPrefix(c.ResourceUri, "/ws/") })
	for _, event := range slices.Concat(events[:1], []*historyv1.Event{oneOf(r.random, events...)}) {
		r.byHand(handWrite{
			line:      fmt.Sprint("undo --yes --skip-conflicts ", event.Revision),
			mayAdd:    r.everHandMade.contains,
			mayRemove: r.everHandMade.contains,
			outcome:   mayFail,
		})
	}
}

// renameDefinitions is rejected if a rule could name the role or permission, and is otherwise reverted.
func (r *writersRun) renameDefinitions() {
	r.do("deployment release default --role editor --permission read")
	for _, c := range []struct{ change, revert, rule string }{
		{"role update editor --rename author", "role update author --rename editor", `role: editor|role: "\{role\}"`},
		{"permission update read --rename view", "permission update view --rename read", `\{rights\}`},
		{"permission create view --like read --yes", "permission delete view --yes", `\{rights\}`},
	} {
		if regexp.MustCompile(c.rule).MatchString(r.current.mapping) {
			r.isRejected("mapping", c.change)
			continue
		}
		r.byHand(handWrite{line: c.change + " --dry-run", outcome: mustSucceed}) // which waits until the patterns have narrowed
		r.do(c.change)
		r.do(c.revert)
	}
	r.do("permission create spare")
	r.do("permission delete spare --yes")
	r.deployTo(r.current) // which declares both again
}

// membersRole returns the role that the mapping grants to an ordinary member.
func (r *writersRun) membersRole() (role string) {
	r.writeSQL(restoreFiller)
	r.settle()
	for f := range r.yielded {
		if f.kind == "grant" && f.who == "user:1000" {
			role = f.name
		}
	}
	return role
}

// deleteGrantedRole takes mapped grants with it. An undo must not bring back those whose rows are deleted meanwhile.
func (r *writersRun) deleteGrantedRole() {
	role := r.membersRole()
	r.do("role delete --yes " + role)
	r.hand.doubt(func(f fact) bool { return f.name == role })
	deletion := r.events(func(*historyv1.Change) bool { return true })[0]
	r.writeSQL(removeFiller)
	r.isRejected("mapping", fmt.Sprint("undo --yes ", deletion.Revision))
	r.checkAll()
	r.deployTo(r.current)
	r.awaitValue("0", `SELECT count(*) FROM remit_sync.mapping_dirty`)
}

// changeSettings runs the commands that write to a project, but must change none of these records.
func (r *writersRun) changeSettings() {
	r.do("history limits --max-age 90d --yes")
	r.do("sync max-lag 1h")
	r.do("login configure corp --cli-client-id app --issuer " + signintest.New(r.t).URL)
	r.do("login scim corp")
	r.do("login delete corp --yes")
	r.do("apply --yes -f " + r.file(`{types: {page: "/page/{id}"}, enforce_types: false}`))
	r.do("type enforce --force")
	r.do("type report")
	r.do("apply --yes --prune -f " + r.file("owns: [permissions]\ntypes: {}"))

	dir := r.t.TempDir()
	must(r.t, os.WriteFile(filepath.Join(dir, "remit.yaml"), []byte("deployment: billing"), 0o600))
	must(r.t, os.WriteFile(filepath.Join(dir, "policy.yaml"), []byte("permissions: {pay: Pay}"), 0o600))
	r.do("deploy --dir " + dir)
	r.do("deployment retire billing --yes")
}
