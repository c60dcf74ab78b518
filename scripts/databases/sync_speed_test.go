package databases

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/remit-io/remit/scripts/harness"
)

func TestSyncSpeed(t *testing.T) {
	rows := setting(t, "REMIT_TEST_BACKLOG", 0)
	if rows == 0 {
		t.Skip("run make bench-sync")
	}
	dir, err := os.MkdirTemp("/var/tmp", "remit-sync") // on disk, which /tmp may not be
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	must(t, os.Chmod(dir, 0o777))
	b := &syncBenchmark{syncRig: newSyncRig(t, newPostgres(t, dir), startSyncCluster(t, dir)...)}
	b.relay()
	b.relay()
	b.createGroups(syncBenchmarkTenants)
	b.latency("latency")
	b.backlog("backlog", rows, false)
	b.backlog("backlog, each row with another on_behalf_of", max(rows/50, 1), true)

	b.settles(b.insert("/a", syncUnknownRole), "rejected")
	b.exec(`INSERT INTO remit_outbox (ordering_key, request) SELECT '/a', $1 FROM generate_series(1, $2)`, syncRequest(syncUnknownRole), 2*rows)
	b.awaitValue("true", `SELECT parked FROM remit_outbox ORDER BY id DESC LIMIT 1`)
	b.latency(fmt.Sprintf("latency beside %d blocked rows", 2*rows))
}

const syncBenchmarkTenants = 1000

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

func (b *syncBenchmark) latency(name string) {
	times := make([]time.Duration, 200)
	for i := range times {
		time.Sleep(rand.N(20 * time.Millisecond)) // out of step with the polls
		key, request := b.next()
		id := b.value(syncInsert, key, request)
		committed := time.Now()
		must(b.t, harness.Until(b.t.Context(), harness.Timeout, time.Millisecond, "not delivered", func() (bool, error) {
			return b.value(`SELECT state FROM remit_outbox_status WHERE id = $1`, id) == "delivered", nil
		}))
		times[i] = time.Since(committed).Round(time.Millisecond)
	}
	slices.Sort(times)
	fmt.Printf("%s: median %s, p99 %s\n", name, times[len(times)/2], times[len(times)*99/100-1])
}

func (b *syncBenchmark) backlog(name string, rows int, attributed bool) {
	keys, requests := make([]string, rows), make([]string, rows)
	for i := range rows {
		if keys[i], requests[i] = b.next(); attributed {
			requests[i] = syncWith(requests[i], "on_behalf_of", syncUUID("user", i))
		}
	}
	b.exec(`INSERT INTO remit_outbox (ordering_key, request) SELECT k, r::jsonb FROM unnest($1::text[], $2::text[]) u (k, r)`, keys, requests)
	committed := time.Now()
	b.drained()
	fmt.Printf("%s: %d rows at %.0f rows/s\n", name, rows, float64(rows)/time.Since(committed).Seconds())
}
