package databases

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	sdk "github.com/remit-io/remit/clients/remit"
)

// A scenarioRun plays scenarios in a random order, each with random values and on the rows that random transactions have left.
type scenarioRun struct {
	*mappingRun
	stepper *relayStepper

	// These describe the current scenario. user and tenant are its :a and :t.
	scenario     mappingScenario
	values       *strings.Replacer
	user, tenant string
}

func runScenarios(run *mappingRun, count int) {
	selected, err := regexp.Compile(os.Getenv("REMIT_TEST_SCENARIOS"))
	must(run.t, err)
	scenarios := slices.DeleteFunc(mappingScenarios(), func(s mappingScenario) bool { return !selected.MatchString(s.name) })
	if len(scenarios) == 0 {
		run.t.Fatalf("no scenario matches %q", selected)
	}
	run.setUp()
	defer run.report()
	r := &scenarioRun{mappingRun: run, stepper: newRelayStepper(run.syncRig)}
	r.stepper.start()
	r.verify()
	order := r.random.Perm(len(scenarios))
	for i := range count {
		r.play(scenarios[order[i%len(order)]], i)
	}
}

func (r *scenarioRun) play(s mappingScenario, number int) {
	defer func() {
		if r.t.Failed() {
			r.t.Logf("in scenario %d: %s", number+1, s.name)
		}
	}()
	r.scenario = s
	r.drawValues(number)
	r.write(1, nil)
	if s.given != "" {
		r.apply(isolateUser + s.given)
	}
	r.verify()
	s.play(r)
	r.verify()
	if s.cleanUp != "" {
		r.apply(s.cleanUp)
	}
}

func (r *scenarioRun) drawValues(number int) {
	tenants, users := r.random.Perm(3), r.random.Perm(4)
	r.values = strings.NewReplacer(
		":t", fmt.Sprint(1+tenants[0]), ":u", fmt.Sprint(1+tenants[1]), ":v", fmt.Sprint(1+tenants[2]),
		":a", fmt.Sprint(1+users[0]), ":b", fmt.Sprint(1+users[1]),
		":c", fmt.Sprint(1+r.random.IntN(4)),
		":n", fmt.Sprint(10+number))
	r.user = "user:" + r.values.Replace(":a")
	r.tenant = "/ws/" + r.values.Replace(":t")
}

// apply commits a transaction of the scenario.
func (r *scenarioRun) apply(sql string) {
	switch sql {
	case anyWrites:
		r.write(1, nil)
	case anyBulkChange:
		r.commit(&r.migrating, r.draw(r.app.writes)+"; "+r.draw(r.app.bulk)+"; "+r.draw(r.app.writes))
	case anyMigration:
		r.commit(&r.migrating, r.draw(r.app.migrations))
	case anyUserWrites:
		r.apply(r.someOf(userWrites))
	case anyTenantWrites:
		r.apply(r.someOf(tenantWrites))
	default:
		sql = r.values.Replace(sql)
		r.exec(sql)
		r.noteCommit(sql)
	}
}

// someOf draws a transaction of one to four statements.
func (r *scenarioRun) someOf(statements []string) (sql string) {
	for range 1 + r.random.IntN(4) {
		sql += statements[r.random.IntN(len(statements))] + "; "
	}
	return sql
}

// whileStopped commits all changes while no relay runs. The first requests use a transaction that was open before them.
func (r *scenarioRun) whileStopped() {
	r.stepper.stop()
	tx := r.begin("SELECT")
	defer func() { _ = tx.Rollback() }()
	// From now on, the transaction needs no new lock, which would make it refresh its cache of the catalog.
	r.requests.askAsBystander(r.requests.begin(r.request(byCheck, r.user, r.tenant), sdk.SQL(tx)))
	for _, sql := range r.scenario.changes {
		r.apply(sql)
	}
	r.beginRequests(sdk.SQL(tx))
	r.expectServedIfStale()
	r.stepper.hold()
	r.finishRounds()
}

// betweenRounds commits each change while the round that has read the previous one is held at its commit.
func (r *scenarioRun) betweenRounds() {
	r.overtakeRounds()
	r.finishRounds()
}

// neverAtRest is betweenRounds for a row that keeps changing. Its grant must arrive all the same.
func (r *scenarioRun) neverAtRest() {
	r.overtakeRounds()
	r.expectDelivered()
	r.stepper.release()
}

func (r *scenarioRun) overtakeRounds() {
	r.stepper.hold()
	for i, sql := range r.scenario.changes {
		if i > 0 {
			r.stepper.step(func() {})
			r.continueRequests()
		}
		r.apply(sql)
		r.beginRequests(r.requests.pooled)
	}
}

// overlapping commits the first change only after the relay has delivered the second.
func (r *scenarioRun) overlapping() {
	sql := r.values.Replace(r.scenario.changes[0])
	slow := r.begin(sql)
	r.apply(r.scenario.changes[1])
	r.verify()
	r.stepper.hold()
	must(r.t, slow.Commit())
	r.noteCommit(sql)
	r.beginRequests(r.requests.pooled)
	r.finishRounds()
}

// afterDelivery lets the relay deliver the first change, and then plays the others like whileStopped.
func (r *scenarioRun) afterDelivery() {
	r.apply(r.scenario.changes[0])
	r.verify()
	r.scenario.changes = r.scenario.changes[1:]
	r.whileStopped()
}

// withinSnapshot commits the second change after a round has taken its snapshot, but before it reads the tables. The first must change
// a lookup, so that the round reads the ledger in between.
func (r *scenarioRun) withinSnapshot() {
	ledger := r.begin("LOCK remit_sync.mapping_ledger")
	r.apply(r.scenario.changes[0])
	r.stepper.awaitLockWait("relation")
	r.apply(r.scenario.changes[1])
	must(r.t, ledger.Rollback())
	r.stepper.hold()
	r.finishRounds()
}

// finishRounds makes requests around the next rounds, and then lets the relay run.
func (r *scenarioRun) finishRounds() {
	defer r.stepper.release()
	if r.scenario.locked != "" {
		table := r.begin("LOCK " + r.scenario.locked)
		defer func() { _ = table.Rollback() }()
	}
	for range 2 {
		beforeDelivery := r.continueRequests
		if r.random.IntN(2) == 0 {
			beforeDelivery = func() { r.beginRequests(r.requests.direct) }
		}
		r.stepper.step(beforeDelivery)
		r.continueRequests()
	}
	if r.scenario.delivers != "" {
		r.expectDelivered()
	}
}

// request asks about all documents of a tenant.
func (r *scenarioRun) request(kind requestKind, user, tenant string) mappedRequest {
	q := mappedRequest{kind: kind, who: sdk.Principal(user), since: len(r.states) - 1}
	for doc := range 6 {
		q.resources = append(q.resources, fmt.Sprint(tenant, "/doc/", 1+doc))
	}
	return q
}

// beginRequests asks in several ways for the scenario's user, and for another user in each tenant.
func (r *scenarioRun) beginRequests(db sdk.Database) {
	acting := r.request(byCheck, "user:100", r.tenant)
	acting.who.Actor = r.user
	stale := r.request(byCheck, r.user, r.tenant)
	stale.isStale = true
	stale.since = max(0, stale.since-r.random.IntN(2))
	variants := []mappedRequest{acting, stale, r.request(byList, r.user, r.tenant), r.request(byToken, r.user, r.tenant)}
	all := []mappedRequest{r.request(byCheck, r.user, r.tenant), variants[r.random.IntN(len(variants))]}
	for tenant := range 3 {
		user := mappedUsers[r.random.IntN(5)]
		kind := []requestKind{byCheck, byCheck, byList}[r.random.IntN(3)]
		all = append(all, r.request(kind, user, fmt.Sprint("/ws/", 1+tenant)))
	}
	for _, q := range all {
		r.ask(r.requests.begin(q, db))
	}
}

// continueRequests uses the earlier authorizers again, some of them in another tenant.
func (r *scenarioRun) continueRequests() {
	for _, q := range r.requests.begun() {
		r.ask(q)
		if q.kind == byCheck && q.who.Principal == r.user && q.tenant() != r.tenant {
			q.resources = r.request(byCheck, r.user, r.tenant).resources
			r.ask(q)
		}
	}
}

func (r *scenarioRun) ask(q mappedRequest) {
	if r.isBystander(q) {
		r.requests.askAsBystander(q)
	} else {
		r.requests.ask(q)
	}
}

func (r *scenarioRun) isBystander(q mappedRequest) bool {
	switch r.scenario.concerns {
	case concernsNobody:
		return q.kind != byToken // which covers the crowd too
	case concernsUser:
		return q.who.Principal != r.user && q.who.Actor != r.user
	case concernsTenant:
		return !widest(r.states).inherits(q.tenant(), r.tenant)
	default:
		return false
	}
}

// expectServedIfStale requires that a generous bound serves even the user whom the changes concern.
func (r *scenarioRun) expectServedIfStale() {
	q := r.request(byCheck, r.user, r.tenant)
	q.since = 0
	q.authorizer = sdk.NewAuthorizer(r.requests.client, r.requests.pooled, q.who, sdk.AuthorizerConfig{Wait: noWait, MaxStaleness: time.Hour})
	if r.requests.ask(q) == nil {
		r.t.Errorf("a request within MaxStaleness is not served: %v", q)
	}
}

func (r *scenarioRun) expectDelivered() {
	want := r.values.Replace(r.scenario.delivers)
	stored, _ := r.stored()
	if !slices.Contains(stored.lines(), want) {
		r.t.Errorf("new access is held: %s", want)
	}
}
