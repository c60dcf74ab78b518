package databases

import (
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// A syncFact is a grant, membership or link.
type syncFact struct{ tenant, add, remove, record string }

func syncUUID(kind string, n int) string {
	b := sha256.Sum256(fmt.Append(nil, kind, n))
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:16])
}

func newSyncFact(n, tenants int) syncFact {
	tenant, user := "/ws/"+syncUUID("tenant", n%tenants), syncUUID("user", n)
	folder, group := tenant+"/folder/"+syncUUID("folder", n), "group:"+syncUUID("group", n%tenants)
	switch n % 3 {
	case 0:
		return syncFact{tenant, syncAccess("grant", user, folder), syncAccess("revoke", user, folder), user + " " + folder}
	case 1:
		rest := fmt.Sprintf(`_members": {"name": %q, "members": [%q]}}`, group, user)
		return syncFact{tenant, `{"add` + rest, `{"remove` + rest, user + " " + group}
	}
	rest := fmt.Sprintf(`_resource": {"resource_uri": %q, "parent_uri": "%s/root"}}`, folder, tenant)
	return syncFact{tenant, `{"link` + rest, `{"unlink` + rest, folder + " " + tenant + "/root"}
}

func (s *syncRig) createGroups(tenants int) {
	var changes []string
	for i := range tenants {
		changes = append(changes, fmt.Sprintf(`{"create_group": {"name": "group:%s"}}`, syncUUID("group", i)))
	}
	s.deliver("/", changes...)
}

const syncFacts, syncTenants = 60, 10

// toggle adds or removes a fact. The row also moves a grant from the fact's old version to its new one, so remit rejects it if it is
// repeated or reordered, or follows a lost row.
func (s *syncRig) toggle(ctx context.Context, n int) error {
	tx, err := s.db.Begin()
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }()
	var version int
	if err := tx.QueryRow(`UPDATE facts SET version = version + 1 WHERE id = $1 RETURNING version`, n).Scan(&version); err != nil {
		return err
	}
	f, marker, old := newSyncFact(n, syncTenants), fmt.Sprint("fact", n), fmt.Sprint("/version/", version-1)
	request := syncRequest(fmt.Sprintf(`{"require": {"grant_exists": {"principal_id": %q, "resource_uri": %q}}}`, marker, old),
		syncAccess("revoke", marker, old), syncOnce(marker, fmt.Sprint("/version/", version)), []string{f.remove, f.add}[version%2])
	if _, err := tx.Exec(syncInsert, f.tenant, syncWith(request, "on_behalf_of", fmt.Sprint("user", rand.N(3)))); err != nil {
		return err
	}
	if err := harness.Sleep(ctx, rand.N(50*time.Millisecond)); err != nil || rand.N(10) == 0 { // IDs commit out of order, or never
		return err
	}
	return tx.Commit()
}

func TestSyncThroughCrashes(t *testing.T) {
	t.Parallel()
	t.Run(string(perKey), func(t *testing.T) { testCrashes(t, perKey) })
	if testsize.Of(0, 1) > 0 {
		t.Run(string(global), func(t *testing.T) { testCrashes(t, global) })
	}
}

func testCrashes(t *testing.T, order syncOrder) {
	kills := testsize.Of(2, 5)
	dir := memoryDir(t)
	// With asynchronous commits, a crash loses the latest transactions, which remit must then not have either.
	pg, nodes := newPostgres(t, dir, "fsync=off", "synchronous_commit=off"), startSyncCluster(t, dir)
	s := newSyncRig(t, pg, order, nodes...)
	relays := []syncRelay{s.relay(), s.relay()}
	s.exec(`CREATE TABLE facts (id int PRIMARY KEY, version int)`)
	for n := range syncFacts {
		s.exec(`INSERT INTO facts VALUES ($1, 0)`, n)
		s.insert("/", syncOnce(fmt.Sprint("fact", n), "/version/0"))
	}
	s.createGroups(syncTenants)

	var budget atomic.Int64 // of transactions, so that a slow restart does not make the next one slower
	var writers sync.WaitGroup
	defer writers.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for range 20 {
		writers.Go(func() {
			for harness.Sleep(ctx, rand.N(100*time.Millisecond)) == nil {
				if budget.Add(-1) >= 0 {
					_ = s.toggle(ctx, rand.N(syncFacts)) // the table tells whether it has committed
				}
			}
		})
	}
	control := s.separately()
	for round := range kills {
		t.Logf("round %d of %d", round+1, kills)
		control.awaitBatch(relays, &budget)
		for _, r := range relays {
			r.Kill()
		}
		relays = []syncRelay{s.relay(), s.relay()}

		leader, err := nodes.Leader(ctx, s.node.Client)
		must(t, err)
		control.awaitBatch(relays, &budget)
		leader.Kill()
		must(t, nodes.Start(context.Background()))

		control.awaitBatch(relays, &budget)
		pg.crash(t)
		pg.start(t)
		control = s.separately()
	}
	control.awaitBatch(relays, &budget)
	stop()
	writers.Wait()
	control.deliver("/", syncOnce("last", "/version"))
	control.drained()
	versions, err := database{DB: control.db}.keys(`SELECT version FROM facts ORDER BY id`, nil)
	must(t, err)
	want := []string{"last /version"}
	for n, version := range versions {
		if want = append(want, fmt.Sprintf("fact%d /version/%d", n, version)); version%2 == 1 {
			want = append(want, newSyncFact(n, syncTenants).record)
		}
	}
	s.holds(want...)
	t.Log(control.value(`SELECT format('%s rows in %s batches; %s batches aborted', count(*), count(DISTINCT batch), max(batch) - count(DISTINCT batch)) FROM remit_outbox`))
}

// separately returns the rig with a new connection, which no crash has broken.
func (s *syncRig) separately() *syncRig {
	other := *s
	other.db = open(s.t, "pgx", s.url)
	return &other
}

// awaitBatch waits until the relays have caught up and another batch is in flight.
func (s *syncRig) awaitBatch(relays []syncRelay, budget *atomic.Int64) {
	s.t.Helper()
	s.drained()
	must(s.t, harness.Until(s.t.Context(), harness.Timeout, time.Millisecond, "no batch is in flight", func() (bool, error) {
		budget.Store(100)
		return s.value(`SELECT `+s.inFlight()+` FROM remit_outbox_state`) == "true", nil
	}))
	if slices.ContainsFunc(relays, func(r syncRelay) bool { return !r.Running() }) {
		s.t.Fatal("a relay has exited")
	}
}
