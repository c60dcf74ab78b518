package databases

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// TestMappingBulk measures large changes with the application of TestMappingSpeed, each beside its baseline. Every contender has its own
// PostgreSQL server and three nodes. They take turns, because the speed of a shared machine drifts.
func TestMappingBulk(t *testing.T) {
	records := setting(t, "REMIT_TEST_RECORDS", 0)
	if records == 0 || os.Getenv("REMIT_TEST_AGAINST") == "" {
		t.Skip("run make bench-sync")
	}
	both := [2]bulkRig{newBulkRig(t, records, os.Getenv("REMIT_TEST_AGAINST")), newBulkRig(t, records, "")}
	var loads, updates, deletions pairedCosts
	var denials pairedSamples
	for side, b := range both {
		loads.add(side, b.load())
	}
	files := t.TempDir()
	both[1].export(files)
	var imported bulkCost
	t.Run("import", func(t *testing.T) { imported = newBulkRig(t, 0, "").importFrom(files) })
	for turn := range setting(t, "REMIT_TEST_PASSES", 3) {
		order := []int{turn % 2, 1 - turn%2}
		for _, side := range order {
			cost, times := both[side].update([]string{"editor", "viewer"}[turn%2])
			updates.add(side, cost)
			denials[side] = append(denials[side], times...)
		}
		for _, side := range order {
			deletions.add(side, both[side].deleteSpace())
		}
	}
	loads.print(fmt.Sprintf("A first load of %d records", records), records)
	fmt.Printf("  remit import of the same records takes %.1f s, and the current load %.2f times as long\n",
		imported.elapsed.Seconds(), loads[1][0].elapsed.Seconds()/imported.elapsed.Seconds())
	updates.print(fmt.Sprintf("An update of %d rows in one tenant", records/10), records/10)
	denials.printMedian("commit to denial in other tenants meanwhile, median in ms")
	denials.printQuantile("the same, p99", 0.99)
	pages := spacePages(records / 10)
	deletions.print(fmt.Sprintf("Deleting a space of %d linked pages", pages), pages)
}

// A bulkRig has the tables of TestMappingSpeed, and the mapping's SQL, relay and nodes of one version.
type bulkRig struct {
	*contender
	nodes harness.Cluster[*harness.Node]
}

var bulkSettings = []string{"shared_buffers=1GB", "max_wal_size=8GB"}

// newBulkRig uses bin/remit unless it gets a binary.
func newBulkRig(t *testing.T, records int, binary string) bulkRig {
	dir := diskDir(t)
	nodes := startSyncCluster(t, dir, func(n *harness.Node) {
		if binary != "" {
			n.Binary = binary
		}
	})
	rig := newMappingRig(t, newPostgres(t, dir, bulkSettings...), nodes...)
	b := bulkRig{contender: &contender{mappingBenchmark: &mappingBenchmark{mappingRig: rig, tenth: records / 10}}, nodes: nodes}
	b.exec(fmt.Sprintf(benchmarkTables, b.tenth))
	return b
}

// A bulkCost has the elapsed time, the CPU time of each part, and the bytes of WAL.
type bulkCost struct {
	elapsed, database, relay, nodes time.Duration
	wal                             float64
}

func (b bulkRig) measure(work func()) bulkCost {
	read := func() (c bulkCost) {
		c.database = b.pg.cpu(b.t)
		c.wal = b.walBytes()
		if b.running.Process != nil {
			c.relay = b.running.CPU()
		}
		for _, n := range b.nodes {
			c.nodes += n.CPU()
		}
		return c
	}
	before := read()
	began := time.Now()
	work()
	elapsed := time.Since(began)
	after := read()
	cost := bulkCost{
		elapsed:  elapsed,
		database: after.database - before.database,
		relay:    after.relay - before.relay,
		nodes:    after.nodes - before.nodes,
		wal:      after.wal - before.wal,
	}
	b.t.Logf("%+v", cost)
	return cost
}

func (b bulkRig) load() bulkCost {
	b.install(benchmarkMapping)
	return b.measure(func() {
		b.running = b.relay(noRepairs)
		b.catchUp()
	})
}

// exportedTables are the flags that export each table of records.
var exportedTables = map[string][]string{"grants.csv": nil, "links.csv": {"--links"}}

func (b bulkRig) export(dir string) {
	for name, flags := range exportedTables {
		table, err := b.command(b.t.Context(), "export "+strings.Join(flags, " ")).Output()
		must(b.t, err)
		must(b.t, os.WriteFile(filepath.Join(dir, name), table, 0o600))
	}
}

func (b bulkRig) importFrom(dir string) bulkCost {
	return b.measure(func() {
		for name := range exportedTables {
			if out, err := b.command(b.t.Context(), "import "+filepath.Join(dir, name)).CombinedOutput(); err != nil {
				b.t.Fatalf("import %s: %v: %.2000s", name, err, out)
			}
		}
	})
}

// update changes the role of a tenth of the records, and removes members of other tenants until that is delivered. It also returns how
// many milliseconds each removal has taken.
func (b bulkRig) update(role string) (cost bulkCost, denials []float64) {
	const remove = `DELETE FROM members WHERE id = id($1) RETURNING user_id, '/ws/' || ws || '/root'`
	b.exec(`VACUUM ANALYZE`)
	b.exec(`UPDATE shares SET role = $1 WHERE ws = id(100)`, role)
	cost = b.measure(func() {
		for len(denials)%10 > 0 || b.isPending() {
			b.removed++
			denials = append(denials, 1000*b.untilDenied(remove, 1000+b.removed).Seconds())
		}
	})
	b.t.Logf("%d denials, median %.0f ms", len(denials), slices.Sorted(slices.Values(denials))[len(denials)/2])
	return cost, denials
}

func spacePages(tenth int) int { return tenth * 9 / 10 }

// deleteSpace adds a tree of pages to the largest tenant, and deletes it in one transaction. It measures from that commit until another
// member of the tenant no longer has to wait.
func (b bulkRig) deleteSpace() bulkCost {
	const mustWait = `SELECT revoking FROM remit_sync.freshness('/ws/' || id(0), 'user:' || id(100), '',
		jsonb_build_object('snapshot', pg_current_snapshot(), 'own', true)::text)`
	pages := spacePages(b.tenth)
	b.exec(`INSERT INTO folders SELECT id(-n), id(0), CASE WHEN n > 1 THEN id(-(n + 8) / 10) END, false FROM generate_series(1, $1::int) n`, pages)
	b.catchUp()
	b.exec(`VACUUM ANALYZE`)
	b.exec(`DELETE FROM folders WHERE id IN (SELECT id(-n) FROM generate_series(1, $1::int) n)`, pages)
	if b.value(mustWait) != "true" {
		b.t.Fatal("the deletion does not concern the other member")
	}
	return b.measure(func() {
		must(b.t, harness.Until(b.t.Context(), 20*time.Minute, 50*time.Millisecond, "the member still waits", func() (bool, error) {
			return b.value(mustWait) == "false", nil
		}))
	})
}

// pairedCosts has the measurements of each contender.
type pairedCosts [2][]bulkCost

func (p *pairedCosts) add(side int, cost bulkCost) { p[side] = append(p[side], cost) }

// print shows the medians.
func (p *pairedCosts) print(title string, rows int) {
	printCostHeading(title)
	line := func(label string, value func(bulkCost) float64) {
		var samples pairedSamples
		for side, costs := range p {
			for _, cost := range costs {
				samples.add(side, value(cost))
			}
		}
		samples.printMedian(label)
	}
	line("seconds until it is delivered", func(c bulkCost) float64 { return c.elapsed.Seconds() })
	line("CPU seconds of the database", func(c bulkCost) float64 { return c.database.Seconds() })
	line("CPU seconds of the relay", func(c bulkCost) float64 { return c.relay.Seconds() })
	line("CPU seconds of the nodes", func(c bulkCost) float64 { return c.nodes.Seconds() })
	line("bytes of WAL for each", func(c bulkCost) float64 { return c.wal / float64(rows) })
}
