package databases

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// TestMappingRandom runs concurrent transactions and migrations in short phases, most with a fault. After each, remit must equal the
// application's own query, and each of its revisions must have allowed only what a committed state of that phase did. After each
// commit, authorizers ask for the access that it has revoked. The application "portal" plays a mappingScenario in each phase instead.
func TestMappingRandom(t *testing.T) {
	t.Parallel()
	pg := newPostgres(t, memoryDir(t), "fsync=off", "deadlock_timeout=50ms")
	seed, phases := setting(t, "REMIT_TEST_SEED", rand.IntN(1e9)), setting(t, "REMIT_TEST_PHASES", max(20, 150*setting(t, "REMIT_NIGHTLY", 0)))
	var all sync.WaitGroup // they mostly wait
	defer all.Wait()
	for _, name := range []string{"workspace", "cms", "tracker", "forum", "library"} {
		all.Go(func() {
			t.Run(name, func(t *testing.T) {
				newMappingRun(t, pg, name, seed).run(phases)
			})
		})
	}
	t.Run("portal", func(t *testing.T) {
		count := setting(t, "REMIT_TEST_PHASES", max(18, 500*setting(t, "REMIT_NIGHTLY", 0)))
		runScenarios(newMappingRun(t, pg, "portal", seed), count)
	})
}

func newMappingRun(t *testing.T, pg *postgresServer, application string, seed int) *mappingRun {
	t.Logf("REMIT_TEST_SEED=%d", seed)
	r := &mappingRun{
		mappingRig: newMappingRig(t, pg, startRemit(t).node),
		app:        readApplication(t, application),
		random:     rand.New(rand.NewPCG(uint64(seed), 0)),
	}
	r.node.Binary = cmp.Or(os.Getenv("REMIT_TEST_RELAY"), r.node.Binary)
	return r
}

type mappingRun struct {
	*mappingRig
	app    application
	random *rand.Rand
	relays [2]syncRelay
	// base is remit's state at token. allowed has what any committed state since then allows.
	base    facts
	token   string
	allowed map[mappedQuestion]bool
	states  []committedState
	log     []string
	// requests is nil until the mapping is installed.
	requests *mappedRequests
	// A migration excludes other transactions, or the query for a commit could wait for its lock.
	migrating          sync.RWMutex
	committing         sync.Mutex
	commits, revisions int
}

func (r *mappingRun) setUp() {
	r.exec(r.app.schema)
	if r.app.policy != "" {
		r.prints("", "apply --yes -f "+r.file(r.app.policy))
	}
	r.rebase()
	r.write(20, nil)
	r.install(r.app.mapping)
	r.plantInFunction()
	r.requests = newMappedRequests(r)
}

func (r *mappingRun) report() {
	r.t.Logf("%d transactions, %d revisions, requests: %v", r.commits, r.revisions, r.requests.outcomes)
}

func (r *mappingRun) run(phases int) {
	r.setUp()
	defer r.report()
	r.restart("1h")
	faults := []func(){r.migrate, r.kill, r.bulk, r.pause, r.migrate, r.restoreRemit, r.bulk, r.drift, r.migrate, r.restoreDatabase}
	for i := range phases {
		r.verify()
		r.write(3, nil)
		r.verify()
		faults[i%len(faults)]()
	}
	r.verify()
}

// restart starts both relays. Repairs are off unless a phase needs them, because they would hide a lost change.
func (r *mappingRun) restart(repairInterval string) {
	for i, relay := range r.relays {
		if relay.Process != nil {
			relay.End(syscall.SIGTERM, harness.Timeout)
		}
		r.relays[i] = r.relay("--repair-interval", repairInterval)
	}
	for _, relay := range r.relays {
		r.awaitLog(relay, "the relay is running")
	}
}

func (r *mappingRun) draw(statements []string) string {
	var values []string
	for i, name := range []string{":t", ":u", ":a", ":b", ":c"} {
		values = append(values, name, fmt.Sprint(1+r.random.IntN(3+min(i/2, 1))))
	}
	return strings.NewReplacer(append([]string{"::", "::"}, values...)...).Replace(statements[r.random.IntN(len(statements))])
}

// write runs some transactions in each of three connections, and something else meanwhile.
func (r *mappingRun) write(each int, meanwhile func()) {
	var writers sync.WaitGroup
	defer writers.Wait()
	for author := range 3 {
		transactions := make([]string, each)
		for i := range transactions {
			transactions[i] = fmt.Sprintf("SET LOCAL remit.on_behalf_of = %d", author)
			for range 1 + r.random.IntN(3) {
				transactions[i] += "; " + r.draw(r.app.writes)
			}
		}
		writers.Go(func() {
			for _, sql := range transactions {
				r.commit(r.migrating.RLocker(), sql)
			}
		})
	}
	if meanwhile != nil {
		time.Sleep(rand.N(60 * time.Millisecond))
		meanwhile()
	}
}

func (r *mappingRun) commit(lock sync.Locker, sql string) {
	revoked := r.transact(lock, sql)
	if r.requests != nil {
		r.requests.askFor(revoked)
	}
}

func (r *mappingRun) transact(lock sync.Locker, sql string) (revoked []mappedQuestion) {
	lock.Lock()
	defer lock.Unlock()
	tx, err := r.db.Begin()
	if err == nil {
		defer func() { _ = tx.Rollback() }()
		_, err = tx.Exec(sql)
	}
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.SchemaName != "remit_sync" && slices.Contains([]string{"23", "40"}, e.Code[:2]) {
		return nil // a constraint of the application, or a deadlock
	}
	time.Sleep(rand.N(20 * time.Millisecond)) // so that transactions commit in another order than they began
	r.committing.Lock()
	defer r.committing.Unlock()
	if err == nil {
		err = tx.Commit()
	}
	if err != nil {
		r.t.Errorf("%s: %v", sql, err)
	}
	return r.noteCommit(sql)
}

// noteCommit adds the tables' state to the model. No other transaction may commit meanwhile.
func (r *mappingRun) noteCommit(sql string) (revoked []mappedQuestion) {
	r.commits++
	r.log = append(r.log, sql)
	before := r.states[len(r.states)-1]
	after := r.noteState()
	for q := range before.allowed {
		if !after.allowed[q] {
			revoked = append(revoked, q)
		}
	}
	return revoked
}

func (r *mappingRun) noteState() committedState {
	state := committedState{by: time.Now()}
	state.facts = r.expected().withoutOtherUsers()
	state.allowed = state.facts.allowed()
	r.states = append(r.states, state)
	maps.Copy(r.allowed, state.allowed)
	return state
}

// committed returns the states of this phase, including that of a transaction that is just committing.
func (r *mappingRun) committed() []committedState {
	r.committing.Lock()
	defer r.committing.Unlock()
	return r.states
}

func (r *mappingRun) expected() facts {
	all := facts{}
	rows, err := r.db.Query(r.app.expected)
	for err == nil && rows.Next() {
		var f fact
		var year int
		err = rows.Scan(&f.kind, &f.who, &f.on, &f.name, &year)
		all[f] = year
	}
	if err != nil || rows.Err() != nil {
		r.t.Errorf("the query for the expected records has failed: %v", err)
	}
	return all
}

func (r *mappingRun) rebase() {
	r.base, r.token = r.stored()
	r.allowed, r.log = r.base.allowed(), nil
	r.states = nil
	r.noteState()
	if r.requests != nil {
		r.requests.endAll()
	}
}

const dirtyRecords = `
	SELECT coalesce(string_agg(format('%s: lane %s, %s attempts, %s', record, lane, attempts, error), E'\n'), 'none')
	FROM remit_sync.mapping_dirty`

func (r *mappingRun) verify() {
	defer func() {
		if r.t.Failed() {
			r.t.Logf("dirty records:\n%s", r.value(dirtyRecords))
			r.t.Fatalf("after these transactions:\n%s", strings.Join(r.log, "\n"))
		}
	}()
	r.has(r.expected().lines()...)
	// A change of its own tells where the history ends.
	end := fmt.Sprint("end", rand.Int())
	must(r.t, r.node.CreatePermissions(r.t.Context(), end))
	for isEnd := false; !isEnd; {
		page, err := historyv1.NewHistoryServiceClient(r.node).PollEvents(r.t.Context(), &historyv1.PollEventsRequest{ProjectName: r.node.Project, After: r.token})
		must(r.t, err)
		for _, event := range page.Events {
			for _, c := range event.Changes {
				r.base.replay(c)
				isEnd = isEnd || c.GetRecord().GetName() == end
			}
			for q := range r.base.allowed() {
				if !r.allowed[q] {
					r.t.Fatalf("remit allows %v, which no committed state did, after %.2000s", q, event.String())
				}
			}
			r.revisions++
		}
		r.token = page.Token
	}
	if !maps.Equal(r.base.allowed(), r.expected().allowed()) {
		r.t.Fatalf("the history does not lead to the stored state: %v", r.base.lines())
	}
	if !r.t.Failed() { // the report needs the log
		r.rebase()
	}
}

func (r *mappingRun) migrate() {
	r.write(3, func() { r.commit(&r.migrating, r.draw(r.app.migrations)) })
}

func (r *mappingRun) bulk() {
	r.write(1, func() { r.commit(r.migrating.RLocker(), r.draw(r.app.bulk)) })
}

func (r *mappingRun) leader() *syncRelay {
	if strings.Contains(r.value(`SELECT leader FROM remit_sync.mapping_state`), fmt.Sprintf("/%d/", r.relays[0].Cmd.Process.Pid)) {
		return &r.relays[0]
	}
	return &r.relays[1]
}

func (r *mappingRun) kill() {
	leader := r.leader()
	r.write(6, leader.Kill)
	*leader = r.relay("--repair-interval 1h")
}

func (r *mappingRun) pause() {
	leader := r.leader()
	r.write(6, func() { must(r.t, leader.Pause()) })
	r.verify()
	r.write(3, func() { must(r.t, leader.Resume()) })
}

// unnoticed changes remit while no relay runs, and takes the result as given.
func (r *mappingRun) unnoticed(change func()) {
	for _, relay := range r.relays {
		must(r.t, relay.Pause())
	}
	change()
	r.rebase()
	for _, relay := range r.relays {
		must(r.t, relay.Resume())
	}
}

func (r *mappingRun) restoreRemit() {
	restore := r.backUp()
	r.write(6, nil)
	r.verify()
	r.unnoticed(restore)
	r.write(2, nil)
	r.awaitValue(r.token[:44], `SELECT left(token, 44) FROM remit_sync.freshness()`) // until then, checks with its token fail
}

func (r *mappingRun) drift() {
	for f := range r.base {
		if f.kind == "grant" && strings.HasPrefix(f.who, "user:") {
			r.asRelay("revoke", f)
			r.asRelay("grant", fact{"grant", "user:99", f.on, f.name})
			break
		}
	}
	r.restart("1s")
	r.gets(r.expected().lines()...)
	r.restart("1h")
}

func (r *mappingRun) restoreDatabase() {
	restore := r.dump()
	r.write(6, nil)
	r.verify()
	restore()
	r.awaitStatus(false, "remit sync confirm")
	must(r.t, r.compare(r.base.lines()))
	r.rebase()
	r.prints("confirmed", "sync confirm --yes")
}
