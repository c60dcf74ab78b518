package databases

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"

	sdk "github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/scripts/framework/harness"
)

func TestDeploy(t *testing.T) {
	t.Parallel()
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	var all sync.WaitGroup // they mostly wait
	defer all.Wait()
	slots := make(chan bool, 4)
	for name, test := range map[string]func(*deployRig){
		"first and unchanged":       (*deployRig).testFirstDeployment,
		"plan":                      (*deployRig).testPlan,
		"privileges":                (*deployRig).testPrivileges,
		"hand-made":                 (*deployRig).testHandMade,
		"interrupted":               (*deployRig).testInterrupted,
		"replaced role":             (*deployRig).testReplacedRole,
		"changed key":               (*deployRig).testChangedKey,
		"renames":                   (*deployRig).testRenames,
		"broken rules":              (*deployRig).testBrokenRules,
		"triggers":                  (*deployRig).testLostTriggers,
		"restriction changes hands": (*deployRig).testRestrictionChangesHands,
		"exchange":                  (*deployRig).testExchange,
		"further renames":           (*deployRig).testFurtherRenames,
		"shifted names":             (*deployRig).testShiftedNames,
		"unwatched lookup":          (*deployRig).testUnwatchedLookup,
		"reverted migration":        (*deployRig).testRevertedMigration,
		"confirmation":              (*deployRig).testConfirmation,
		"revived":                   (*deployRig).testRevived,
		"revived permission":        (*deployRig).testRevivedPermission,
		"late grant":                (*deployRig).testLateGrant,
		"dropped mapping":           (*deployRig).testDroppedMapping,
		"maintenance":               (*deployRig).testMaintenance,
		"restored remit":            (*deployRig).testRestoredRemit,
		"restored remit with relay": (*deployRig).testRestoredRemitWithRelay,
		"restored database":         (*deployRig).testRestoredDatabase,
		"migrated mapping":          (*deployRig).testMigratedMapping,
		"grant changes hands":       (*deployRig).testGrantChangesHands,
		"dropped group":             (*deployRig).testDroppedGroup,
		"group of a mapping":        (*deployRig).testGroupOfMapping,
		"policy beside mapping":     (*deployRig).testPolicyBesideMapping,
		"hand-made in load":         (*deployRig).testHandMadeInLoad,
		"late hand-made":            (*deployRig).testLateHandMade,
		"unregistrable":             (*deployRig).testUnregistrable,
	} {
		all.Go(func() {
			slots <- true
			defer func() { <-slots }()
			t.Run(name, func(t *testing.T) {
				s := newDeployRig(t, pg)
				s.exec(`
					CREATE TABLE members (id int PRIMARY KEY, ws int NOT NULL, role text NOT NULL, accepted bool NOT NULL DEFAULT true);
					CREATE TABLE shares (id int PRIMARY KEY, ws int NOT NULL, user_id int NOT NULL);
					CREATE TABLE bans (ws int, user_id int, PRIMARY KEY (ws, user_id));
					INSERT INTO members VALUES (1, 1, 'viewer', true), (2, 2, 'editor', false);
					INSERT INTO shares VALUES (5, 1, 3), (6, 1, 4)`)
				test(s)
			})
		})
	}
}

const (
	baseMapping = `
tenant: /ws/{ws}
tables:
  members: [grant: {to: "user:{id}", role: "{role}", on: ./root}]
`
	sharesRule = `  shares: [grant: {to: "user:{user_id}", role: viewer, on: "./doc/{id}"}]` + "\n"
	bansRule   = `  bans: [stop: {who: "user:{user_id}", on: .}]` + "\n"
)

var (
	memberGrants = []string{"grant user:1 /ws/1/root viewer", "grant user:2 /ws/2/root editor"}
	allGrants    = append([]string{"grant user:3 /ws/1/doc/5 viewer", "grant user:4 /ws/1/doc/6 viewer"}, memberGrants...)
)

// isNow compares remit without waiting.
func (s *deployRig) isNow(want ...string) {
	s.t.Helper()
	must(s.t, s.compare(want))
}

func (s *deployRig) contains(text string, parts ...string) {
	s.t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			s.t.Errorf("want %q in: %s", part, text)
		}
	}
}

// request returns allowed, denied or the reason of a failure. It does not wait for the relay.
func (s *deployRig) request(who, on string) string {
	config := sdk.AuthorizerConfig{Tenant: mappedTenant(on), Wait: noWait}
	isAllowed, err := sdk.NewAuthorizer(s.client(sdk.Config{}), sdk.SQL(s.db), sdk.Principal(who), config).Check(s.t.Context(), "read", on)
	if err != nil {
		return sdk.Reason(err)
	}
	return map[bool]string{true: "allowed", false: "denied"}[isAllowed]
}

func (s *deployRig) requestGets(want, who, on string) {
	s.t.Helper()
	if got := s.request(who, on); got != want {
		s.t.Errorf("%s on %s: got %s, want %s", who, on, got, want)
	}
}

func (s *deployRig) testFirstDeployment() {
	line := " --dir " + s.directory(standardPolicy, baseMapping)
	s.fails("+ install the mapping of 1 table", "deploy --check"+line)
	s.contains(s.prints("deployed to project", "deploy"+line), "no relay was running")
	s.isNow(memberGrants...)

	// Without changes, neither command waits for a writer, or for a transaction that has used an authorizer.
	s.exec(`INSERT INTO members VALUES (7, 1, 'viewer')`)
	tx := s.begin(`UPDATE members SET accepted = true; SELECT FROM remit_sync.freshness('/ws/1', 'user:7'); TABLE remit_sync.mapping_links`)
	s.prints("matches the files", "deploy"+line)
	s.prints("matches the files", "deploy --check"+line)
	s.install(baseMapping)
	must(s.t, tx.Rollback())

	// A rule that is not installed is noticed even while its table is empty.
	s.fails("+ table bans", "deploy --check --dir "+s.directory(standardPolicy, baseMapping+bansRule))
	s.fails("this file is not the installed mapping", "sync diff --mapping "+s.file(baseMapping+bansRule))
	s.fails("a relay feeds project", "sync fixture --project "+s.node.Project+" --mapping "+s.file(baseMapping))
	s.fails("this database has none", "deploy"+line, "REMIT_DATABASE="+strings.Replace(s.url, s.name, "postgres", 1))
}

func (s *deployRig) testPlan() {
	s.deploy(standardPolicy, baseMapping+bansRule)
	s.exec(`INSERT INTO bans VALUES (1, 1)`)
	s.relay()
	s.has(append(memberGrants, "stop user:1 /ws/1")...)
	policy := strings.Replace(standardPolicy, "write: Write", "write: {requires: [{if: mfa = true}]}", 1)
	line := " --dir " + s.directory(policy, strings.Replace(baseMapping, "./root}", "./root, if: accepted}", 1)+sharesRule)
	s.contains(s.prints("would change project", "deploy --dry-run"+line),
		"+ permission write requires", "~ table members", "+ table shares", "- table bans",
		"user:2 loses read on /ws/2/root", "user:3 gains read on /ws/1/doc/5", "user:1 gains read on /ws/1", "send the value mfa")
	out, err := s.command(s.t.Context(), "deploy --dry-run -o json"+line).Output()
	must(s.t, err)
	var report struct {
		Records  []any
		Deployed bool
	}
	if err := json.Unmarshal(out, &report); err != nil || len(report.Records) != 4 || report.Deployed {
		s.t.Errorf("got %s, %v", out, err)
	}
	s.fails("more than --max-deletions 1", "deploy --max-deletions 1"+line)
	s.keeps(append(memberGrants, "stop user:1 /ws/1")...)

	s.prints("deployed", "deploy"+line)
	s.isNow("grant user:1 /ws/1/root viewer", "grant user:3 /ws/1/doc/5 viewer", "grant user:4 /ws/1/doc/6 viewer")
}

func (s *deployRig) testPrivileges() {
	s.deploy(standardPolicy, baseMapping)
	s.grantDocumentedPrivileges()
	s.at("//postgres:", "//"+s.relayUser()+":").relay("--repair-interval 1h")
	s.awaitValue(s.relayUser(), `SELECT coalesce(progress ->> 'user', '') FROM remit_sync.mapping_state`)
	s.exec(`REVOKE SELECT ON shares FROM ` + s.relayUser())
	line := "deploy --dir " + s.directory(standardPolicy+"  guest: [read]\n", baseMapping+sharesRule)
	grant := "GRANT SELECT ON public.shares TO " + s.relayUser()
	s.fails(grant, line)
	s.exec(grant)
	s.at("//postgres:", "//"+s.relayUser()+":").fails("deploy as the owner", line)
	s.at("//postgres:", "//"+s.relayUser()+":").prints("+ role guest", line+" --dry-run")
	key, err := s.command(s.t.Context(), "key create reviews --admin-role viewer").Output()
	must(s.t, err)
	readOnly := "REMIT_KEY=" + strings.TrimSpace(string(key))
	s.prints("+ table shares", line+" --dry-run", readOnly)
	s.fails("missing required permission", line, readOnly)
	s.fails("does not exist", "role get guest")
	s.requestGets("allowed", "user:1", "/ws/1/root")

	// A change that no trigger has seen stays unnoticed, which shows that nothing reads the unchanged table.
	s.exec(`UPDATE members SET role = 'editor'; DELETE FROM remit_sync.mapping_markers WHERE xid = pg_current_xact_id()::text::bigint`)
	if out := s.prints("deployed", line); strings.Contains(out, "user:1") {
		s.t.Errorf("the plan has read an unchanged table: %s", out)
	}
	s.isNow(allGrants...)
}

func (s *deployRig) testHandMade() {
	s.deploy(standardPolicy, baseMapping)
	s.relay()
	s.prints("", "grant user:3 --role viewer --on /ws/1/doc/5")
	s.prints("", "grant user:9 --role viewer --on /ws/1/doc/9")
	s.prints("", "grant service:1 --role viewer --on /ws/1/doc/9")
	line := "deploy --yes --dir " + s.directory(standardPolicy, baseMapping+sharesRule)
	s.fails("deletes 1 record that no rollback restores, such as grant role viewer to user:9", line)
	s.contains(s.prints("deployed", line+" --accept-data-loss"), "a rollback removes it:\n  grant role viewer to user:3")
	s.isNow(append(allGrants, "grant service:1 /ws/1/doc/9 viewer")...)
	if history := s.prints("", "history --principal user:3"); strings.Contains(history, "revoked") {
		s.t.Errorf("a grant that a row yields was interrupted: %s", history)
	}
}

// prepare leaves a deployment with its transition installed, but not released. The relay stays paused.
func (s *deployRig) prepare(relay syncRelay, mapping string) {
	must(s.t, relay.Pause())
	s.exec(`UPDATE remit_sync.mapping_relays SET seen_at = clock_timestamp() + interval '1 s'`) // which keeps the deployment from standing in
	p, err := harness.Start(s.command(context.Background(), "deploy --yes --dir "+s.directory(standardPolicy, mapping)))
	must(s.t, err)
	defer p.Kill()
	s.awaitValue("true", `SELECT content ? 'transition' FROM remit_sync.mapping_file`)
}

func (s *deployRig) testInterrupted() {
	s.deploy(standardPolicy, baseMapping+sharesRule)
	relay := s.relay()
	s.awaitValue("true", `SELECT leader NOT LIKE 'deploy/%' FROM remit_sync.mapping_state`)
	s.prepare(relay, baseMapping+bansRule)

	// The table that is no longer mapped is still watched, and nobody else waits.
	s.exec(`DELETE FROM shares WHERE id = 5`)
	s.requestGets(sdk.RelayBehind, "user:3", "/ws/1/doc/5")
	s.requestGets("allowed", "user:4", "/ws/1/doc/6")
	s.requestGets("allowed", "user:2", "/ws/2/root")
	must(s.t, relay.Resume())
	s.exec(`INSERT INTO shares VALUES (7, 1, 3)`)
	grants := append([]string{"grant user:3 /ws/1/doc/7 viewer", "grant user:4 /ws/1/doc/6 viewer"}, memberGrants...)
	s.gets(grants...)
	s.prints("is unfinished", "sync status")
	s.fails("interrupted deployment", "deploy --check --dir "+s.directory(standardPolicy, baseMapping+sharesRule))

	s.deploy(standardPolicy, baseMapping+sharesRule)
	s.isNow(grants...)
	s.requireFreshInstallation(baseMapping + sharesRule)
}

// testReplacedRole changes both files, and the grants of more users than a round takes. None of them may be denied at any revision.
func (s *deployRig) testReplacedRole() {
	s.exec(`INSERT INTO members SELECT i, 1, 'viewer' FROM generate_series(1000, 1700) i`)
	files := func(role string) (string, string) {
		return standardPolicy + "  " + role + ": [read]\n", strings.Replace(baseMapping, `"{role}"`, role, 1)
	}
	s.deploy(files("guest"))
	s.relay()
	r := &deployRun{deployRig: s}
	base, token := r.storedWithPolicy()
	policy, mapping := files("reader")
	if out := s.deploy(policy, mapping, "--yes"); strings.Contains(out, "during the deployment") {
		s.t.Errorf("the plan announces a disruption: %s", out)
	}
	s.fails("does not exist", "role get guest")
	r.base, r.token = base, token
	r.replayHistory(func() {
		for user := 1000; user <= 1700; user++ {
			served := func(role string) bool {
				_, hasGrant := base[fact{"grant", fmt.Sprint("user:", user), "/ws/1/root", role}]
				_, hasRead := base[fact{"role", "read", "", role}]
				return hasGrant && hasRead
			}
			if !served("guest") && !served("reader") {
				s.t.Fatalf("user:%d was denied in between", user)
			}
		}
	})
}

func (s *deployRig) testChangedKey() {
	s.deploy(standardPolicy, baseMapping+sharesRule)
	rekeyed := baseMapping + `  shares: {key: [ws, user_id], rules: [grant: {to: "user:{user_id}", role: editor, on: "./doc/{id}"}]}`
	line := "deploy --dir " + s.directory(standardPolicy, rekeyed)
	s.fails("all requests of authorizers fail until all mapped rows have been read, because the key", line)
	s.prints("deployed", line+" --yes")
	s.isNow(append([]string{"grant user:3 /ws/1/doc/5 editor", "grant user:4 /ws/1/doc/6 editor"}, memberGrants...)...)
}

func (s *deployRig) testRenames() {
	s.exec(`INSERT INTO bans VALUES (2, 9); INSERT INTO shares VALUES (7, 1, 7)`)
	s.deploy(standardPolicy, baseMapping+sharesRule+bansRule)
	s.recordLoads()
	s.exec(`
		ALTER TABLE shares RENAME TO readers;
		ALTER TABLE readers RENAME id TO doc;
		ALTER TABLE readers RENAME ws TO workspace;
		ALTER TABLE bans RENAME user_id TO banned;
		CREATE SCHEMA moderation;
		ALTER TABLE bans SET SCHEMA moderation;
		DELETE FROM readers WHERE doc = 7;
		INSERT INTO moderation.bans VALUES (1, 4)`)
	s.requestGets(sdk.RelayBehind, "user:7", "/ws/1/doc/7")
	s.requestGets(sdk.RelayBehind, "user:4", "/ws/1/doc/6")
	s.requestGets("allowed", "user:3", "/ws/1/doc/5")
	s.relay()
	want := append([]string{"stop user:9 /ws/2", "stop user:4 /ws/1"}, allGrants...)
	s.has(want...)
	s.exec(`ALTER TABLE readers RENAME doc TO document`)
	s.keeps(want...)
	s.prints("the column id of public.shares has been renamed to document", "sync status --check")
	s.fails("the table public.shares has been renamed to public.readers", "deploy --dir "+s.directory(standardPolicy, baseMapping+sharesRule+bansRule))

	_, token := s.stored()
	renamed := baseMapping + `
  readers: {tenant: "/ws/{workspace}", rules: [grant: {to: "user:{user_id}", role: viewer, on: "./doc/{document}"}]}
  moderation.bans: [stop: {who: "user:{banned}", on: .}]`
	s.contains(s.deploy(standardPolicy, renamed), "~ table shares, now readers")
	r := &deployRun{deployRig: s, base: facts{}, token: token}
	r.replayHistory(func() {})
	if r.revisions > 1 {
		s.t.Errorf("a deployment of new names has changed records: %v", r.base.lines())
	}
	s.expectNoLoad()
	s.exec(`DROP TABLE recorded_loads; DROP FUNCTION record_load CASCADE; DELETE FROM readers WHERE document = 5; DELETE FROM moderation.bans`)
	s.has(append([]string{"grant user:4 /ws/1/doc/6 viewer"}, memberGrants...)...)
	s.requireFreshInstallation(renamed)
}

// testBrokenRules deploys after a migration that has dropped what the installed rules read.
func (s *deployRig) testBrokenRules() {
	s.exec(`INSERT INTO bans VALUES (2, 2)`)
	s.deploy(standardPolicy, baseMapping+sharesRule+bansRule)
	s.relay()
	s.exec(`ALTER TABLE members DROP role; DROP TABLE shares; DROP TABLE bans`)
	mapping := strings.Replace(baseMapping, `"{role}"`, "viewer", 1)
	s.contains(s.deploy(standardPolicy, mapping, "--yes"), "the installed rules of members no longer fit", "- table shares")
	s.isNow("grant user:1 /ws/1/root viewer", "grant user:2 /ws/2/root viewer")
	s.requestGets("allowed", "user:2", "/ws/2/root")
	if history := s.prints("", "history --principal user:1"); strings.Contains(history, "revoked") {
		s.t.Errorf("a grant that both versions yield was interrupted: %s", history)
	}
	s.requireFreshInstallation(mapping)
}

func (s *deployRig) testLostTriggers() {
	s.deploy(standardPolicy, baseMapping+sharesRule)
	s.exec(`DROP TABLE shares; CREATE TABLE shares (id int PRIMARY KEY, ws int NOT NULL, user_id int NOT NULL); INSERT INTO shares VALUES (5, 1, 3)`)
	s.fails("restore the triggers", "deploy --check --dir "+s.directory(standardPolicy, baseMapping+sharesRule))
	s.deploy(standardPolicy, baseMapping+sharesRule, "--yes")
	s.isNow(append([]string{"grant user:3 /ws/1/doc/5 viewer"}, memberGrants...)...)
}

// testRestrictionChangesHands moves a stop from the mapping to the policy, and has an operator join the policy's in a project with a mapping.
func (s *deployRig) testRestrictionChangesHands() {
	s.exec(`INSERT INTO bans VALUES (9, 1)`)
	s.deploy(standardPolicy, baseMapping+bansRule)
	s.relay()
	r := &deployRun{deployRig: s}
	r.base, r.token = s.stored()
	policy := strings.Replace(standardPolicy, "roles]", "roles, {exactly: /ws/9}]", 1)
	stops := "stops: [{principal: 'user:1', on: /ws/9}, {principal: 'user:2', on: /ws/9}, {principal: 'user:3', on: /ws/9}]\n"
	s.deploy(policy+stops, baseMapping)
	r.replayHistory(func() {
		if _, isStopped := r.base[fact{"stop", "user:1", "/ws/9", ""}]; !isStopped {
			s.t.Fatal("the stop was lifted in between")
		}
	})
	s.prints("", "stop user:2 --on /ws/9 --yes")
	s.contains(s.deploy(policy, baseMapping), "stop user:2 on /ws/9, which somebody else has placed too")
	s.isNow(append([]string{"stop user:1 /ws/9", "stop user:2 /ws/9"}, memberGrants...)...)
}
