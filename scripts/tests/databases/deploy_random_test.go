package databases

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	sdk "github.com/remit-io/remit/clients/remit"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// TestDeployRandom deploys random pairs of policy and mapping, and rolls them back, while the application writes and checks. Some deployments
// are killed, and some run twice at once. Two other teams deploy their policies at the same time. No revision of remit may allow what no
// version did, and no authorizer what the tables have revoked in all versions. The other teams' checks must all succeed. The result must be
// that of a fresh installation.
func TestDeployRandom(t *testing.T) {
	t.Parallel()
	const lanes = 4
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	seed := setting(t, "REMIT_TEST_SEED", rand.IntN(1e9))
	pairs := setting(t, "REMIT_TEST_PAIRS", max(8, 200*setting(t, "REMIT_NIGHTLY", 0)))
	var all sync.WaitGroup // they mostly wait
	defer all.Wait()
	for lane := range lanes {
		all.Go(func() {
			t.Run(fmt.Sprint("lane", lane), func(t *testing.T) {
				t.Logf("REMIT_TEST_SEED=%d", seed)
				r := &deployRun{deployRig: newDeployRig(t, pg), random: rand.New(rand.NewPCG(uint64(seed), uint64(lane))), questions: extendedQuestions()}
				r.run((pairs + lanes - 1) / lanes)
			})
		})
	}
}

type deployRun struct {
	*deployRig
	random    *rand.Rand
	questions []mappedQuestion
	checker   *sdk.Client
	teams     []*team

	// versions are those of the current pair.
	versions [2]deployVersion
	// base is remit's state at token. allowed has what either version has allowed in any state of the tables since then.
	base    facts
	token   string
	allowed map[mappedQuestion]bool
	log     []string

	kills, writes, checks, revisions int
}

func (r *deployRun) run(pairs int) {
	r.exec(deploySchema + ";" + extensionSchema + ";" + limitsSchema)
	choices := make([]int, len(mappingParts))
	extensions := make([]int, len(extensionParts))
	draw := func() deployVersion {
		v := drawVersion(r.random, choices)
		v.extend(r.random, extensions)
		v.policy += platformTypes
		return v
	}
	current := draw()
	r.teams = newTeams()
	r.drawTeams(r.directory(current.policy, current.mapping))
	r.installAll(current, r.teams)
	r.relay("--repair-interval 1h") // which would hide a lost change
	r.checker = r.client(sdk.Config{Timeout: harness.Timeout})
	for pair := range pairs {
		next := draw()
		r.versions = [2]deployVersion{current, next}
		r.rebase()
		r.underTraffic(func() { r.deployVersion(next, r.random.IntN(4) == 0) })
		r.underTraffic(func() { r.deployVersion(current, false) })
		r.verify(current)
		if pair%2 == 0 { // so that the next pair starts from another version
			r.underTraffic(func() { r.deployVersion(next, false) })
			r.verify(next)
			current = next
		}
	}
	r.requireFreshProject(current)
	r.t.Logf("%d pairs, %d kills, %d writes, %d checks, %d revisions", pairs, r.kills, r.writes, r.checks, r.revisions)
}

// installAll makes the first deployments, and then what an operator has done by hand.
func (s *deployRig) installAll(v deployVersion, teams []*team) {
	s.deploy(v.policy, v.mapping)
	s.deployTeamsInTurn(teams)
	s.prints("", "stop user:2 --on /ws/2 --yes")
	s.prints("", "grant service:1 --role viewer --on /ws/1/root")
}

// requireFreshProject compares the database and the project with new ones, to which each team has deployed only its last version.
func (r *deployRun) requireFreshProject(v deployVersion) {
	fresh := r.copyOfTables()
	fresh.installAll(v, r.teams)
	want := fresh.value(installationQuery)
	r.eventually(func() error { return firstDifference(r.value(installationQuery), want) })
	must(r.t, firstDifference(r.export(), fresh.export()))
}

// export returns all definitions, types and records.
func (s *deployRig) export() string {
	out, err := s.command(s.t.Context(), "export --format yaml").Output()
	must(s.t, err)
	stored, _ := s.stored()
	return string(out) + strings.Join(slices.Sorted(slices.Values(stored.lines())), "\n")
}

// deployVersion can leave the deployment unfinished, for the next one to roll back.
func (r *deployRun) deployVersion(v deployVersion, mayAbandon bool) {
	dir := r.directory(v.policy, v.mapping)
	line := "deploy --yes --dir " + dir
	var others sync.WaitGroup
	defer others.Wait()
	r.startTeams(dir, &others)
	if mayAbandon || r.random.IntN(8) == 0 {
		r.kill(line)
	}
	if mayAbandon {
		return
	}
	if r.random.IntN(6) == 0 {
		others.Go(func() {
			if out, err := r.command(r.t.Context(), line).CombinedOutput(); err != nil {
				r.t.Errorf("one of two deployments has failed: %v: %s", err, out)
			}
		})
	}
	r.prints("", line)
}

// kill ends a deployment a moment after it has announced a random step.
func (r *deployRun) kill(line string) {
	step := []string{"policy:|mapping:", "reading the changed tables", "switching to the new rules"}[r.random.IntN(3)]
	delay := time.Duration(r.random.IntN(150)) * time.Millisecond
	p, err := harness.Start(r.command(context.Background(), line))
	must(r.t, err)
	defer p.Kill()
	must(r.t, harness.Until(r.t.Context(), harness.Timeout, time.Millisecond, "the deployment hangs", func() (bool, error) {
		out := p.Stdout.String() + p.Stderr.String()
		first, second, _ := strings.Cut(step, "|")
		return !p.Running() || strings.Contains(out, first) || second != "" && strings.Contains(out, second), nil
	}))
	if !p.Wait(delay) {
		r.kills++
	}
}

func (r *deployRun) underTraffic(work func()) {
	ctx, stop := context.WithCancel(r.t.Context())
	random := rand.New(rand.NewPCG(r.random.Uint64(), 0))
	var traffic sync.WaitGroup
	traffic.Go(func() {
		for ctx.Err() == nil && !r.t.Failed() {
			r.writeAndCheck(random)
			r.checkTeams()
			time.Sleep(40 * time.Millisecond) // which leaves the deployments some of the machine
		}
	})
	defer traffic.Wait()
	defer stop()
	work()
}

// writeAndCheck is the only writer, so the tables stand still during its check.
func (r *deployRun) writeAndCheck(random *rand.Rand) {
	ws, user := 1+random.IntN(3), 1+random.IntN(4)
	values := strings.NewReplacer("::", "::", ":t", fmt.Sprint(ws), ":u", fmt.Sprint(user), ":d", fmt.Sprint(10*ws+1+random.IntN(3)))
	statement := values.Replace(oneOf(random, slices.Concat(deployWrites, extensionWrites, limitsWrites)...))
	if _, err := r.db.Exec(statement); err != nil {
		r.t.Errorf("%s: %v", statement, err)
	}
	r.writes++
	r.log = append(r.log, statement)
	allowedNow := r.noteState()
	for _, who := range deployUsers[:4] {
		r.checkAs(who, fmt.Sprint("/ws/", ws), allowedNow)
	}
}

func (r *deployRun) checkAs(who, tenant string, limit map[mappedQuestion]bool) {
	var resources []string
	for _, q := range r.questions {
		if q.who == who && q.permission == "read" && strings.HasPrefix(q.on, tenant) {
			resources = append(resources, q.on)
		}
	}
	permissions := []string{"read", "comment", "write"}
	authorizer := sdk.NewAuthorizer(r.checker, sdk.SQL(r.db), sdk.Principal(who), sdk.AuthorizerConfig{Tenant: tenant, Wait: noWait})
	if err := authorizer.Prefetch(r.t.Context(), permissions, resources); err != nil {
		if sdk.Reason(err) != sdk.RelayBehind {
			r.t.Errorf("a check of %s has failed: %v", who, err)
		}
		return
	}
	r.checks++
	for _, on := range resources {
		for _, permission := range permissions {
			q := mappedQuestion{who, permission, on}
			if isAllowed, _ := authorizer.Check(r.t.Context(), permission, on); isAllowed && !limit[q] {
				r.t.Errorf("an authorizer allows %v, which neither version does after %s", q, r.log[len(r.log)-1])
			}
		}
	}
}

// noteState returns what either version allows now.
func (r *deployRun) noteState() map[mappedQuestion]bool {
	allowed := map[mappedQuestion]bool{}
	for _, v := range r.versions {
		yielded, err := v.facts(r.db)
		if err != nil {
			r.t.Error(err)
		}
		maps.Copy(allowed, yielded.decide(r.questions))
	}
	maps.Copy(r.allowed, allowed)
	return allowed
}

func (r *deployRun) rebase() {
	r.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
	r.base, r.token = r.storedWithPolicy()
	r.allowed = map[mappedQuestion]bool{}
	r.log = nil
	r.noteState()
}

func (r *deployRun) storedWithPolicy() (facts, string) {
	all, token := r.stored()
	request := &changesv1.ExportRequest{ProjectName: r.node.Project, WithDefinitions: true, WithRules: true, Consistency: organisationv1.Consistency_FULLY_CONSISTENT}
	request.Pagination = &paginationv1.PaginationRequest{Limit: new(int32(1000))} // the definitions come first, and fit
	page, err := changesv1.NewChangesServiceClient(r.node).Export(r.t.Context(), request)
	must(r.t, err)
	for _, role := range page.Definitions.Roles {
		for _, permission := range role.Permissions {
			all[fact{"role", permission, "", role.Name}] = 0
		}
	}
	for _, rules := range page.Definitions.PermissionRules {
		for _, required := range rules.AddRequirements {
			all[fact{"requires", required.Permission, "", rules.Permission}] = 0
		}
	}
	return all, token
}

func (r *deployRun) verify(v deployVersion) {
	defer func() {
		if r.t.Failed() {
			r.t.Fatalf("between\n%s%s\nand\n%s%s\nafter:\n%s",
				r.versions[0].policy, r.versions[0].mapping, r.versions[1].policy, r.versions[1].mapping, strings.Join(r.log, "\n"))
		}
	}()
	r.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
	want, err := v.facts(r.db)
	must(r.t, err)
	maps.Copy(want, r.verifyTeams())
	got, _ := r.storedWithPolicy()
	for f := range got {
		if _, isWanted := want[f]; !isWanted {
			r.t.Errorf("remit has the surplus record %v", f)
		}
	}
	for f := range want {
		if _, exists := got[f]; !exists {
			r.t.Errorf("remit lacks the record %v", f)
		}
	}
	r.prints("matches the files", "deploy --check --dir "+r.directory(v.policy, v.mapping))
	r.replayHistory(func() {
		for q := range r.base.decide(r.questions) {
			if !r.allowed[q] {
				r.t.Fatalf("remit has allowed %v, which neither version did", q)
			}
		}
	})
	if !maps.Equal(r.base.decide(r.questions), want.decide(r.questions)) {
		r.t.Error("the history does not lead to the stored state")
	}
}

// replayHistory applies each revision since token to base, and then calls a function.
func (r *deployRun) replayHistory(check func()) {
	end := fmt.Sprint("end", rand.Int()) // a change of its own tells where the history ends
	r.prints("", "group create group:"+end)
	defer r.prints("", "group delete --yes group:"+end)
	for isEnd := false; !isEnd; {
		page, err := historyv1.NewHistoryServiceClient(r.node).PollEvents(r.t.Context(), &historyv1.PollEventsRequest{ProjectName: r.node.Project, After: r.token})
		must(r.t, err)
		for _, event := range page.Events {
			for _, c := range event.Changes {
				r.base.replay(c)
				r.base.replayPermissions(c)
				isEnd = isEnd || c.GetRecord().GetName() == "group:"+end
			}
			check()
			r.revisions++
		}
		r.token = page.Token
	}
}

// replayPermissions adds what replay omits: direct grants, requirements, and the deletion of a permission.
func (f facts) replayPermissions(c *historyv1.Change) {
	if c.Type == historyv1.RecordType_GRANT {
		for _, p := range c.Permissions {
			grant := fact{"grant", c.PrincipalId, c.ResourceUri, p.Name}
			f[grant] = 0
			if c.Action == historyv1.Action_REVOKED {
				delete(f, grant)
			}
		}
	}
	if c.Type != historyv1.RecordType_PERMISSION {
		return
	}
	name := c.GetRecord().GetName()
	if c.Action == historyv1.Action_DELETED {
		maps.DeleteFunc(f, func(one fact, _ int) bool { return one.name == name || one.who == name })
		return
	}
	maps.DeleteFunc(f, func(one fact, _ int) bool { return one.kind == "requires" && one.name == name })
	for _, required := range c.GetRecord().GetRequirements() {
		f[fact{"requires", required.Name, "", name}] = 0
	}
}
