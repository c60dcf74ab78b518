package databases

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	historyv1 "github.com/remit-io/remit/proto/history/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

func TestSyncSpeed(t *testing.T) {
	rows := setting(t, "REMIT_TEST_BACKLOG", 0)
	if rows == 0 {
		t.Skip("run make bench-sync")
	}
	for _, order := range []syncOrder{perKey, global} {
		t.Run(string(order), func(t *testing.T) { benchmarkSync(t, order, rows) })
	}
}

func benchmarkSync(t *testing.T, order syncOrder, rows int) {
	dir, err := os.MkdirTemp("/var/tmp", "remit-sync") // on disk, which /tmp may not be
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	must(t, os.Chmod(dir, 0o777))
	b := &syncBenchmark{syncRig: newSyncRig(t, newPostgres(t, dir), order, startSyncCluster(t, dir)...)}
	b.relay()
	b.relay()
	b.createGroups(syncBenchmarkTenants)
	b.latency("latency", func(n int) bool { return n < 200 }, b.next)
	b.backlog("backlog", rows, false)
	if order == global {
		b.backlog("backlog, each row with another author", max(rows/50, 1), true)
	} else {
		b.backlog("backlog, each row with another author", rows, true)
		b.besideBacklog(rows)
	}

	b.settles(b.insert("/a", syncUnknownRole), "rejected")
	b.exec(`INSERT INTO remit_outbox (ordering_key, request) SELECT '/a', $1 FROM generate_series(1, $2)`, syncRequest(syncUnknownRole), 2*rows)
	b.awaitValue("true", `SELECT parked FROM remit_outbox ORDER BY id DESC LIMIT 1`)
	b.latency(fmt.Sprintf("latency beside %d blocked rows", 2*rows), func(n int) bool { return n < 200 }, b.next)
	if order == perKey {
		b.latency("revocations behind those rows", func(n int) bool { return n < 200 }, b.revocations("/a", 200))
	}
}

const syncBenchmarkTenants = 100

type syncBenchmark struct {
	*syncRig
	rows int
}

// next returns a row. Every fourth one removes what an earlier one has added.
func (b *syncBenchmark) next() (key, request string) {
	if b.rows++; b.rows%4 == 0 {
		f := newSyncFact(b.rows/2-1, syncBenchmarkTenants)
		return f.tenant, syncRequest(f.remove)
	}
	f := newSyncFact(b.rows, syncBenchmarkTenants)
	return f.tenant, syncRequest(f.add)
}

// revocations grants access to some users, and returns the rows that revoke it.
func (b *syncBenchmark) revocations(key string, users int) func() (key, request string) {
	var grants []string
	for i := range users {
		grants = append(grants, syncAccess("grant", syncUUID("leaver", i), key))
	}
	b.deliver("/", grants...)
	return func() (string, string) {
		users--
		return key, syncWith(syncRequest(syncAccess("revoke", syncUUID("leaver", users), key)), "on_behalf_of", "admin")
	}
}

// latency measures the time from a commit until the row is no longer pending.
func (b *syncBenchmark) latency(name string, goesOn func(n int) bool, next func() (key, request string)) {
	var times []time.Duration
	for goesOn(len(times)) {
		time.Sleep(rand.N(20 * time.Millisecond)) // out of step with the polls
		key, request := next()
		id := b.value(syncInsert, key, request)
		committed := time.Now()
		must(b.t, harness.Until(b.t.Context(), harness.Timeout, 2*time.Millisecond, "still pending", func() (bool, error) {
			return b.value(`SELECT state FROM remit_outbox_status WHERE id = $1`, id) != "pending", nil
		}))
		times = append(times, time.Since(committed).Round(time.Millisecond))
	}
	if slices.Sort(times); len(times) > 0 {
		fmt.Printf("%s: %d rows, median %s, p99 %s, max %s\n", name, len(times), times[len(times)/2], times[len(times)*99/100], times[len(times)-1])
	}
}

func (b *syncBenchmark) insertAll(keys, requests []string) (last string) {
	return b.value(`WITH inserted AS (
		INSERT INTO remit_outbox (ordering_key, request) SELECT k, r::jsonb FROM unnest($1::text[], $2::text[]) u (k, r) RETURNING id
	) SELECT max(id) FROM inserted`, keys, requests)
}

func (b *syncBenchmark) backlog(name string, rows int, attributed bool) {
	keys, requests, first := make([]string, rows), make([]string, rows), b.rows
	for i := range rows {
		if keys[i], requests[i] = b.next(); attributed {
			requests[i] = syncWith(requests[i], "on_behalf_of", syncUUID("author", i))
		}
	}
	last := b.insertAll(keys, requests)
	committed := time.Now()
	b.settles(last, "delivered")
	b.drained()
	fmt.Printf("%s: %d rows at %.0f rows/s\n", name, rows, float64(rows)/time.Since(committed).Seconds())
	for i := 0; attributed && i < rows; i += max(rows/100, 1) + 1 {
		events, err := historyv1.NewHistoryServiceClient(b.node).ListEvents(b.t.Context(), &historyv1.ListEventsRequest{
			ProjectName: b.node.Project, OnBehalfOf: syncUUID("author", i), Consistency: organisationv1.Consistency_FULLY_CONSISTENT,
		})
		if must(b.t, err); (first+i+1)%4 != 0 && (len(events.Events) != 1 || len(events.Events[0].Changes) != 1) { // a removal may find nothing
			b.t.Fatalf("want one change by the author of row %d, got %v", i, events)
		}
	}
}

// besideBacklog measures one tenant's revocations while another has a backlog.
func (b *syncBenchmark) besideBacklog(rows int) {
	const most = 2000
	next, keys, requests := b.revocations("/small", most), make([]string, rows), make([]string, rows)
	for i := range rows {
		keys[i], requests[i] = "/large", syncWith(syncRequest(syncAccess("grant", syncUUID("member", i), "/large")), "on_behalf_of", syncUUID("inviter", i))
	}
	last, committed := b.insertAll(keys, requests), time.Now()
	b.latency("revocations beside another tenant's backlog", func(n int) bool {
		return n < most && b.value(`SELECT state FROM remit_outbox_status WHERE id = $1`, last) == "pending"
	}, next)
	b.drained()
	fmt.Printf("that backlog, each row with another author: %d rows at %.0f rows/s\n", rows, float64(rows)/time.Since(committed).Seconds())
}
