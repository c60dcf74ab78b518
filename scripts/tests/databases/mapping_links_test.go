package databases

import (
	"strings"
	"sync"
	"testing"

	sdk "github.com/remit-io/remit/clients/remit"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/proto/reason"
)

// TestMappingLimitedLinks has the cases that the application "library" of TestMappingRandom lacks.
func TestMappingLimitedLinks(t *testing.T) {
	t.Parallel()
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	var all sync.WaitGroup // they mostly wait
	defer all.Wait()
	running := make(chan struct{}, 4)
	for name, test := range map[string]func(*deployRig){
		"restricting":  (*deployRig).testRestrictingAPage,
		"unknown role": (*deployRig).testUnknownLimit,
		"expiry":       (*deployRig).testExpiringLink,
		"why":          (*deployRig).testWhyWithLimits,
		"writers":      (*deployRig).testWritersOfLimitedLinks,
		"hand-made":    (*deployRig).testHandMadeLimitedLink,
		"deployments":  (*deployRig).testDeployingLimits,
		"mapped role":  (*deployRig).testMappedRoleAsLimit,
	} {
		running <- struct{}{}
		all.Go(func() {
			defer func() { <-running }()
			t.Run(name, func(t *testing.T) {
				s := newDeployRig(t, pg)
				s.exec(limitedTables)
				s.prints("", "permission create pass")
				test(s)
			})
		})
	}
}

const (
	limitedTables = `
		CREATE TABLE members (ws int, id int, PRIMARY KEY (ws, id));
		CREATE TABLE pages (ws int NOT NULL, id int PRIMARY KEY, restricted boolean NOT NULL);
		CREATE TABLE readers (ws int NOT NULL, page_id int, user_id int, PRIMARY KEY (page_id, user_id));
		CREATE TABLE shares (ws int NOT NULL, id int PRIMARY KEY, role text, expires timestamptz);
		INSERT INTO members VALUES (1, 1), (1, 2);
		INSERT INTO pages VALUES (1, 1, false);
		INSERT INTO readers VALUES (1, 1, 1)`
	plainLinksMapping = `
tenant: /ws/{ws}
tables:
  members: [grant: {to: "user:{id}", role: editor, on: ./root}]
  pages: [link: {from: "./page/{id}", to: ./root}]
`
	limitedMapping = `
tenant: /ws/{ws}
tables:
  members: [grant: {to: "user:{id}", role: editor, on: ./root}]
  pages:
    - link: {from: "./page/{id}", to: ./root, if: not restricted}
    - link: {from: "./page/{id}", to: ./root, holders_of: pass, if: restricted}
  readers: [grant: {to: "user:{user_id}", permission: pass, on: "./page/{page_id}"}]
  shares: [link: {from: "./share/{id}", to: ./root, up_to: "{role}", until: "{expires}"}]
`
	openPage       = "link /ws/1/page/1 /ws/1/root"
	restrictedPage = "link/pass /ws/1/page/1 /ws/1/root"
)

func withEditors(records ...string) []string {
	return append(records, "grant user:1 /ws/1/root editor", "grant user:2 /ws/1/root editor")
}

func withReader(records ...string) []string {
	return withEditors(append(records, "grant user:1 /ws/1/page/1 pass")...)
}

func (s *deployRig) loadLimitedMapping() syncRelay {
	s.install(limitedMapping)
	relay := s.relay(noRepairs)
	s.has(withReader(openPage)...)
	return relay
}

func (s *deployRig) testRestrictingAPage() {
	must(s.t, s.loadLimitedMapping().Stop())
	s.exec(`UPDATE pages SET restricted = true`)
	s.isFresh("/ws/1", "revoking")
	s.isFresh("/ws/2", "fresh")
	s.isDecided(sdk.RelayBehind, "user:2", "read", "/ws/1/page/1")
	s.fails("/ws/1/page/1 to /ws/1/root for holders of pass", "sync diff")
	s.fails(`"limited_link"`, "sync diff -o json")

	_, before := s.stored()
	relay := s.relay("--repair-interval 1s")
	s.has(withReader(restrictedPage)...)
	s.isDecided("true", "user:1", "read", "/ws/1/page/1")
	s.isDecided("false", "user:2", "read", "/ws/1/page/1")
	request := &historyv1.PollEventsRequest{ProjectName: s.node.Project, After: before}
	history, err := historyv1.NewHistoryServiceClient(s.node).PollEvents(s.t.Context(), request)
	must(s.t, err)
	if len(history.Events) != 1 || len(history.Events[0].Changes) != 2 {
		s.t.Errorf("want one event that replaces the link, got %v", history.Events)
	}

	s.awaitRepair()
	s.keeps(withReader(restrictedPage)...)
	s.awaitMetrics(relay, "mapping_drift_total 0")
}

func (s *deployRig) testUnknownLimit() {
	const shared = "link viewer /ws/1/share/1 /ws/1/root"
	s.loadLimitedMapping()
	s.exec(`INSERT INTO shares VALUES (1, 1, 'viewer'), (1, 2, 'editor'), (1, 3, NULL), (1, 4, ''), (1, 5, ' '), (1, 6, 'gone')`)
	s.gets(withReader(openPage, shared, "link editor /ws/1/share/2 /ws/1/root")...)
	s.exec(`UPDATE shares SET role = 'commenter' WHERE id = 2`)
	s.keeps(withReader(openPage, shared)...)
	s.awaitStatus(false, "commenter")
	s.fails(`role "commenter" does not exist`, "sync diff")
	s.requestGets("allowed", "user:1", "/ws/1/share/1")

	// A link that remit never had must not hold its tenant when it goes.
	s.exec(`DELETE FROM shares WHERE id > 2; INSERT INTO pages VALUES (1, 2, false)`)
	s.gets(withReader(openPage, shared, "link /ws/1/page/2 /ws/1/root")...)
	s.prints("", "role create commenter --permission read")
	s.gets(withReader(openPage, shared, "link /ws/1/page/2 /ws/1/root", "link commenter /ws/1/share/2 /ws/1/root")...)
	s.awaitStatus(true, "0 pending")
}

func (s *deployRig) testExpiringLink() {
	const shared = "link viewer /ws/1/share/1 /ws/1/root"
	s.loadLimitedMapping()
	s.exec(`INSERT INTO shares VALUES (1, 1, 'viewer')`)
	for _, year := range []string{"2102", "2101", "2103"} {
		s.exec(`UPDATE shares SET expires = $1`, year+"-06-01Z")
		s.has(withReader(openPage, shared+" "+year)...)
	}
	s.exec(`UPDATE shares SET expires = NULL`)
	s.has(withReader(openPage, shared)...)
	s.isDecided("true", "user:1", "read", "/ws/1/share/1")
	s.isDecided("false", "user:1", "write", "/ws/1/share/1")
	s.exec(`UPDATE shares SET expires = now() + interval '1 s'`)
	s.gets(withReader(openPage)...)
	s.awaitStatus(true, "0 pending")
}

func (s *deployRig) testWhyWithLimits() {
	const (
		page  = "link /ws/1/page/1 to /ws/1/root for holders of pass\n  from row [\"1\"] of pages\n"
		share = "link /ws/1/share/7 to /ws/1/root up to role viewer\n  from row [\"7\"] of shares\n"
		pass  = "grant permission pass to user:1 on /ws/1/page/1\n  from row [\"1\",\"1\"] of readers\n"
	)
	s.loadLimitedMapping()
	s.exec(`UPDATE pages SET restricted = true; INSERT INTO shares VALUES (1, 7, 'viewer')`)
	s.has(withReader(restrictedPage, "link viewer /ws/1/share/7 /ws/1/root")...)
	s.prints(page+pass, "sync why user:1 read /ws/1/page/1")
	s.prints(page, "sync why user:2 read /ws/1/page/1")
	s.prints(share, "sync why user:2 read /ws/1/share/7")
	s.prints(share, "sync why user:2 write /ws/1/share/7")

	// Here, the link blocks only a required permission.
	s.prints("", "permission create print")
	s.prints("", "permission update print --add-requirement read --yes")
	s.prints("", "grant user:2 --permission print --on /ws/1")
	s.prints(page, "sync why user:2 print /ws/1/page/1")
}

func (s *deployRig) putLink(child string, pass *string, role string) error {
	_, err := changesv1.NewChangesServiceClient(s.node).PutLink(s.t.Context(), &changesv1.PutLinkRequest{
		ProjectName: s.node.Project, ResourceUri: child, ParentUri: "/ws/1/root", HoldersOf: pass, UpTo: &role,
	})
	return err
}

func (s *deployRig) testWritersOfLimitedLinks() {
	s.prints("", "role create commenter --permission read")
	s.prints("", "permission create key")
	s.install(strings.Replace(limitedMapping, "holders_of: pass", "holders_of: key", 1))
	s.relay(noRepairs)
	s.has(withReader(openPage)...)
	s.fails("pages", "resource link /ws/1/page/2 --to /ws/1/root")
	if err := s.putLink("/ws/1/page/2", nil, "editor"); reason.Of(err) != sdk.MappedRecord {
		s.t.Errorf("a limited link beside mapped ones: got %v", err)
	}
	s.fails("mapping", "role update commenter --rename annotator")
	s.fails("mapping", "permission update key --rename badge")
	s.prints("", "permission update write --rename edit")
}

func (s *deployRig) testHandMadeLimitedLink() {
	const byHand = "link/pass viewer /ws/1/page/1 /ws/1/root"
	must(s.t, s.putLink("/ws/1/page/1", new("pass"), "viewer"))
	must(s.t, s.putLink("/ws/1/page/2", nil, "editor"))
	s.install(plainLinksMapping)
	s.relay("--repair-interval 1s")
	s.has(withEditors(openPage, byHand, "link editor /ws/1/page/2 /ws/1/root")...)
	s.awaitStatus(false, "remit sync confirm")
	s.fails("for holders of pass up to role viewer", "sync diff")

	// Under another name, the link would no longer be the listed one.
	s.fails("mapping", "role update viewer --rename reader")
	s.fails("mapping", "permission update pass --rename badge")
	s.prints("", "resource unlink /ws/1/page/2 --from /ws/1/root")
	s.awaitRepair()
	s.keeps(withEditors(openPage, byHand)...)
	s.prints("remove 1 link", "sync confirm --yes")
	s.gets(withEditors(openPage)...)
}

// testDeployingLimits adds the pass together with the rules that name it, and drops both again.
func (s *deployRig) testDeployingLimits() {
	withPass := strings.Replace(standardPolicy, "write: Write", "write: Write, pass: Pass", 1)
	s.exec(`UPDATE pages SET restricted = true`)
	s.deploy(standardPolicy, plainLinksMapping, "--accept-data-loss")
	s.relay(noRepairs)
	s.has(withEditors(openPage)...)
	s.fails(`permission "pass" is not in the policy`, "deploy --dir "+s.directory(standardPolicy, limitedMapping))

	s.contains(s.deploy(withPass, limitedMapping, "--dry-run"), "for holders of pass", "user:2 loses")
	s.deploy(withPass, limitedMapping)
	s.has(withReader(restrictedPage)...)
	s.deploy(standardPolicy, plainLinksMapping)
	s.has(withEditors(openPage)...)
}

// testMappedRoleAsLimit has links that do not look their role up, so that no marker of theirs tells when it returns.
func (s *deployRig) testMappedRoleAsLimit() {
	const role, link = "role read custom@/ws/1", "link custom@/ws/1 /ws/1/share/1 /ws/1/root"
	s.exec(`CREATE TABLE roles (ws int PRIMARY KEY); INSERT INTO roles VALUES (1); INSERT INTO shares VALUES (1, 1, 'custom')`)
	s.install(`
tenant: /ws/{ws}
tables:
  roles: [role: {name: "custom@.", permissions: [read]}]
  shares: [link: {from: "./share/{id}", to: ./root, up_to: "{role}@."}]`)
	s.relay(noRepairs)
	s.has(role, link)
	s.exec(`DELETE FROM roles`)
	s.has()
	s.exec(`INSERT INTO roles VALUES (1)`)
	s.has(role, link)
}

func TestMappingLimitsNeedTheLevel(t *testing.T) {
	t.Parallel()
	testLimitsAreRejected(t, startRemit(t, "REMIT_MAX_LEVEL=33"), "needs cluster feature level 34")
}

func testLimitsAreRejected(t *testing.T, old remit, want string) {
	s := &deployRig{newMappingRig(t, newPostgres(t, memoryDir(t), "fsync=off"), old.node)}
	s.exec(limitedTables)
	policy := strings.Replace(standardPolicy, "write: Write", "write: Write, pass: Pass", 1)
	s.using(currentBinary(t)).fails(want, "deploy --dir "+s.directory(policy, limitedMapping))
}

// TestReleasedMappingWithLimits requires the previous release to fail on limits, as a node and as a relay.
func TestReleasedMappingWithLimits(t *testing.T) {
	released := releasedBinary(t)
	t.Run("node", func(t *testing.T) {
		testLimitsAreRejected(t, startBinary(t, released), "needs a cluster at feature level 34")
	})
	t.Run("relay", func(t *testing.T) {
		s := newDeployRig(t, newPostgres(t, memoryDir(t), "fsync=off"))
		s.exec(limitedTables + `; UPDATE pages SET restricted = true`)
		s.prints("", "permission create pass")
		s.install(limitedMapping)
		s.awaitLog(s.using(released).relay(), "upgrade remit")
		must(t, s.compare(nil))
	})
}
