package databases

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	identityv1 "github.com/remit-io/remit/proto/identity/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/server/signin/signintest"
)

// redirectedApplication has the tables and the mapping for makeRedirects, and what the level 33 release has stored afterwards.
const redirectedApplication = "testdata/redirects_of_36f62952/"

const privateIssuers = "REMIT_PRIVATE_ISSUERS=127.0.0.1/32"

// makeRedirects needs the node and the binary of the level 33 release. It leaves that release's relay running.
func (s *mappingRig) makeRedirects() syncRelay {
	s.prints("", "permission create billing")
	s.prints("", "login configure corp --cli-client-id app --issuer "+signintest.New(s.t).URL)
	key := regexp.MustCompile(`remit_\S+`).FindString(s.prints("", "login scim corp"))
	push := func(id, name string) string {
		provider := s.node.Client
		provider.Key = key
		request := &identityv1.PushEntryRequest{Kind: identityv1.EntryKind_USER, Id: id, Entry: &identityv1.Entry{Name: name}}
		response, err := identityv1.NewIdentityServiceClient(&provider).PushEntry(s.t.Context(), request)
		must(s.t, err)
		return response.Id
	}
	cara := push("", "cara")
	dora := push("", "dora")

	s.exec(readGolden(s.t, redirectedApplication+"tables.sql"))
	s.install(readGolden(s.t, redirectedApplication+"mapping.yaml"))
	relay := s.relay(noRepairs)
	s.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
	s.prints("", "role update viewer --rename reader")
	s.prints("", "permission create publish --like write --yes")
	s.prints("", "permission update billing --rename invoices")
	s.prints("", "resource move /ws/2 /ws/9 --yes")
	s.prints("", "resource move /ws/3 /ws/8 --yes")
	push(cara, "carla")
	push(dora, "doris")
	s.keeps(redirectedRecords...)
	return relay
}

var redirectedRecords = slices.Concat(recordsOfUpdatedRows, []string{
	"stop corp/emil /ws/2",
	"grant corp/ben /ws/1 reader",
	"grant corp/finn /ws/8 editor", "stop corp/finn /ws/3", "stop corp/finn /ws/8",
	"grant corp/doris /ws/1 editor", "stop corp/dora /ws/1", "stop corp/doris /ws/1",
	"grant corp/gina /ws/1/wiki write", "grant corp/gina /ws/1/wiki publish",
	"grant corp/hugo /ws/1/wiki write", "grant corp/hugo /ws/1/wiki publish", "stop corp/hugo /ws/1/wiki write", "stop corp/hugo /ws/1/wiki publish",
	"role write role:2@/ws/1", "role publish role:2@/ws/1",
	"role read role:3@/ws/1", "role write role:3@/ws/1", "role publish role:3@/ws/1",
})

// updateSomeRows corrects one row for each kind of redirect.
const updateSomeRows = `
	UPDATE members SET role = 'reader' WHERE name = 'anna';
	UPDATE members SET ws = 9 WHERE name = 'emil';
	UPDATE members SET name = 'carla' WHERE name = 'cara';
	UPDATE roles SET permissions = '{write, publish}' WHERE id = 1`

var recordsOfUpdatedRows = []string{
	"grant corp/anna /ws/1 reader",
	"grant corp/emil /ws/9 editor", "stop corp/emil /ws/9",
	"grant corp/carla /ws/1 editor",
	"role write role:1@/ws/1", "role publish role:1@/ws/1",
}

// reviewRedirects runs the current binary, and returns the rules, and each row with the kinds of its consequences.
func (s *mappingRig) reviewRedirects() (findings []string) {
	s.t.Helper()
	command := s.using(currentBinary(s.t)).command(s.t.Context(), "sync redirects -o json")
	out, failure := harness.Run(command)
	var review struct {
		Rules []struct{ Table, Rule, Name, Lacks string }
		Rows  []struct {
			Table, Key               string
			Revoked, Added, Detached []string
		}
	}
	if err := json.Unmarshal([]byte(out), &review); err != nil {
		s.t.Fatalf("%v: %v", err, failure)
	}
	for _, r := range review.Rules {
		findings = append(findings, fmt.Sprintf("%s %s: %s lacks %s", r.Table, r.Rule, r.Name, r.Lacks))
	}
	for _, r := range review.Rows {
		findings = append(findings, fmt.Sprintf("%s %s: -%d +%d detaches %d", r.Table, r.Key, len(r.Revoked), len(r.Added), len(r.Detached)))
	}
	if code := command.ProcessState.ExitCode(); code != min(len(findings), 1) {
		s.t.Fatalf("got the exit code %d with the findings %q", code, findings)
	}
	return findings
}

func (s *mappingRig) expectReview(want ...string) {
	s.t.Helper()
	got := s.reviewRedirects()
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		s.t.Fatalf("got the findings\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

var (
	findingsOfUpdatedRows = []string{
		`members ["1"]: -1 +0 detaches 0`,
		`members ["3"]: -1 +1 detaches 0`, `members ["3"]: -0 +0 detaches 1`,
		`members ["5"]: -1 +1 detaches 0`,
		`roles ["1"]: -1 +0 detaches 0`,
	}
	otherFindings = []string{
		"writers grant: write lacks publish", "writers stop: write lacks publish",
		`members ["2"]: -1 +0 detaches 0`,
		`members ["4"]: -1 +1 detaches 0`, `members ["4"]: -0 +0 detaches 1`,
		`members ["6"]: -1 +1 detaches 0`, `members ["6"]: -0 +0 detaches 1`,
		`roles ["2"]: -1 +0 detaches 0`,
	}
)

// followSomeAdvice updates only some of the rows that the review names.
func (s *mappingRig) followSomeAdvice() {
	s.t.Helper()
	s.expectReview(slices.Concat(findingsOfUpdatedRows, otherFindings)...)
	s.using(currentBinary(s.t)).fails(`row ["2"] of members yields grant role viewer to corp/ben on /ws/1
  would be revoked: grant role reader to corp/ben on /ws/1`, "sync redirects")
	s.exec(updateSomeRows)
	s.expectReview(otherFindings...)
}

// migrate starts the current relay after followSomeAdvice, and expects exactly what the review has announced.
func (s *mappingRig) migrate() {
	current := s.using(currentBinary(s.t))
	relay := current.relay(noRepairs)
	s.awaitNoRedirects()
	if log := relay.Stderr.String(); strings.Contains(log, "cannot deliver") {
		s.t.Errorf("the migration has ended a term: %s", log)
	}
	detached := []string{"stop corp/finn /ws/8", "stop corp/doris /ws/1", "stop corp/hugo /ws/1/wiki publish"}
	s.gets(slices.Concat(recordsOfUpdatedRows, detached, []string{
		"grant corp/finn /ws/3 editor", "stop corp/finn /ws/3",
		"grant corp/dora /ws/1 editor", "stop corp/dora /ws/1",
		"grant corp/gina /ws/1/wiki write",
		"grant corp/hugo /ws/1/wiki write", "stop corp/hugo /ws/1/wiki write",
		"role write role:2@/ws/1",
		"role read role:3@/ws/1", "role write role:3@/ws/1", "role publish role:3@/ws/1",
	})...)
	for _, user := range []string{"ben", "finn", "doris", "gina"} {
		current.prints("Migration of redirects", "history --principal corp/"+user)
	}
	if history := current.prints("", "history --principal corp/anna"); strings.Contains(history, "Migration of redirects") {
		s.t.Errorf("the migration has touched the record of an updated row: %s", history)
	}

	s.exec(`DELETE FROM members; DELETE FROM writers; DELETE FROM roles`)
	s.has(detached...)
	current.prints("", "start corp/finn --on /ws/8")
	current.prints("", "start corp/doris --on /ws/1")
	current.prints("", "start corp/hugo --on /ws/1/wiki --permission publish")
	s.keeps()
}

func (s *mappingRig) awaitNoRedirects() {
	s.t.Helper()
	s.eventually(func() error {
		out, err := harness.Run(s.using(currentBinary(s.t)).command(s.t.Context(), "sync redirects"))
		if err == nil && !strings.Contains(out, "has no redirects") {
			return fmt.Errorf("redirects remain: %s", out)
		}
		return err
	})
}

// upgradeNode restarts it with the current binary.
func (s *mappingRig) upgradeNode() {
	must(s.t, s.node.Stop())
	s.node.Binary = currentBinary(s.t)
	must(s.t, s.node.StartReady(s.t.Context(), "--dev"))
	s.env = append(s.env[:2:2], "REMIT_ADDR="+s.node.GRPC)
}

// TestWriteRedirectsGolden has written the golden files in redirectedApplication, which never change.
func TestWriteRedirectsGolden(t *testing.T) {
	if os.Getenv("REMIT_TEST_WRITE_GOLDEN") != "36f62952" {
		t.Skip("only the release 36f62952 makes redirects")
	}
	s := newMappingRig(t, newPostgres(t, memoryDir(t), "fsync=off"), startBinary(t, releasedBinary(t), privateIssuers).node)
	must(t, s.makeRedirects().Stop())
	s.writeGolden(redirectedApplication, redirectedApplication, "mapping_aliases")
}

// TestRedirectsGolden migrates what the level 33 release has left. Unlike TestReleasedRedirects, it needs no earlier binary.
func TestRedirectsGolden(t *testing.T) {
	t.Parallel()
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	restore := func(t *testing.T) *mappingRig {
		t.Parallel()
		s := newMappingRig(t, pg, startRemit(t).node)
		s.restoreFrom(redirectedApplication, readGolden(t, redirectedApplication+"tables.sql"), 2)
		s.followSomeAdvice()
		return s
	}
	t.Run("format 2", func(t *testing.T) {
		s := restore(t)
		s.migrate()
		s.awaitValue("0", `SELECT count(*) FROM recorded_loads WHERE progress -> 'load' IS NOT NULL`)
	})
	t.Run("format 3", func(t *testing.T) {
		s := restore(t)
		s.isFresh("/ws/7", "fresh")
		s.install(readGolden(t, redirectedApplication+"mapping.yaml"))
		s.isFresh("/ws/7", "revoking")
		s.migrate()
	})
	t.Run("renamed exception", func(t *testing.T) {
		s := restore(t)
		file := readGolden(t, redirectedApplication+"mapping.yaml")
		s.replace(strings.Replace(file, `, "invoice*"`, "", 1))
		s.expectReview(append(slices.Clone(otherFindings), "roles role: billing lacks invoices")...)
		relay := s.relay(noRepairs)
		s.awaitLog(relay, "add it to except")
		relay.Kill()
		must(t, s.compare(redirectedRecords))
		s.replace(file + "project: " + s.node.Project) // which is another file, so that a load has to migrate
		s.migrate()
	})
}

// TestReleasedRedirects upgrades the node and the relay of the level 33 release, in either order, while the mapping has redirects.
func TestReleasedRedirects(t *testing.T) {
	released := releasedBinary(t)
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	start := func(t *testing.T) (*mappingRig, syncRelay) {
		t.Parallel()
		s := newMappingRig(t, pg, startBinary(t, released, privateIssuers).node)
		return s, s.makeRedirects()
	}
	t.Run("relay first", func(t *testing.T) {
		s, relay := start(t)
		s.followSomeAdvice()
		s.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
		must(t, relay.Stop())
		s.migrate()
	})
	t.Run("node first", func(t *testing.T) {
		s, relay := start(t)
		must(t, relay.Stop())
		s.upgradeNode()
		s.using(released).fails("upgrade its relay", "sync")
		must(t, s.compare(redirectedRecords))
		s.followSomeAdvice()
		s.migrate()
	})
	t.Run("all advice", func(t *testing.T) {
		s, relay := start(t)
		s.exec(updateSomeRows + `;
			UPDATE members SET role = 'reader' WHERE name = 'ben';
			UPDATE members SET ws = 8 WHERE name = 'finn';
			UPDATE members SET name = 'doris' WHERE name = 'dora';
			UPDATE roles SET permissions = '{write, publish}' WHERE id = 2`)
		s.install(strings.Replace(readGolden(t, redirectedApplication+"mapping.yaml"), "  writers:\n", `  writers:
    - grant: {to: "corp/{name}", permission: publish, on: ./wiki}
    - stop: {who: "corp/{name}", permission: publish, on: ./wiki, if: muted}
`, 1))
		atOldNames := []string{"stop corp/emil /ws/2", "stop corp/finn /ws/3", "stop corp/dora /ws/1"}
		want := slices.DeleteFunc(slices.Clone(redirectedRecords), func(r string) bool { return slices.Contains(atOldNames, r) })
		s.has(want...)
		s.expectReview()

		must(t, relay.Stop())
		s.upgradeNode()
		s.relay(noRepairs)
		s.awaitNoRedirects()
		s.keeps(want...)
		s.exec(`DELETE FROM members; DELETE FROM writers; DELETE FROM roles`)
		s.has()
	})
}
