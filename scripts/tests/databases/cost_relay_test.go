package databases

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// measureIdleRelay watches both relays during the same minute, which is the default interval between searches for drift.
func measureIdleRelay(t *testing.T) {
	const window = time.Minute
	counters := []struct {
		label string
		read  func(*contender) float64
	}{
		{"bytes of WAL", (*contender).walBytes},
		{"transactions", func(c *contender) float64 {
			return parseNumber(t, c.value(`SELECT xact_commit + xact_rollback FROM pg_stat_database WHERE datname = current_database()`))
		}},
		{"transactions that write", func(c *contender) float64 {
			return parseNumber(t, c.value(`SELECT pg_snapshot_xmax(pg_current_snapshot())::text`))
		}},
		{"CPU of PostgreSQL, in ms", func(c *contender) float64 { return float64(c.pg.cpu(t).Milliseconds()) }},
		{"CPU of the relay, in ms", func(c *contender) float64 { return float64(c.running.CPU().Milliseconds()) }},
	}
	both := newContenders(t, memoryDir, withoutNoise...)
	both.load(routineApplication(t, costRows))
	time.Sleep(3 * time.Second) // so that the first search for drift is inside the window, and the statistics of the load are not
	before := make([][2]float64, len(counters))
	for i, counter := range counters {
		for side, c := range both {
			before[i][side] = counter.read(c)
		}
	}
	time.Sleep(window)
	printCostHeading("An idle relay with default flags, per second")
	for i, counter := range counters {
		var rates pairedSamples
		for side, c := range both {
			rates.add(side, (counter.read(c)-before[i][side])/window.Seconds())
		}
		rates.printMedian(counter.label)
	}
	for _, c := range both {
		c.awaitStatus(true, "0 bad rows") // a relay that has failed would be cheap too
	}
}

// measureCommitToDenial keeps PostgreSQL on disk, so that each commit of the relay counts.
func measureCommitToDenial(t *testing.T) {
	both := newContenders(t, diskDir)
	both.load(routineApplication(t, costRows))
	printCostHeading("Commit to denial, in ms")
	both.compareDenials("in quick succession", 300, 0)
	both.compareDenials("after a quiet second", 25, time.Second)
}

func (both contenders) compareDenials(label string, count int, quiet time.Duration) {
	const remove = `DELETE FROM members WHERE id = $1 RETURNING user_id, '/ws/' || workspace_id || '/root'`
	var times pairedSamples
	for range count {
		time.Sleep(quiet)
		for side, c := range both {
			c.removed++
			times.add(side, 1000*c.untilDenied(remove, c.removed).Seconds())
		}
	}
	times.printMedian(fmt.Sprintf("%d revocations %s, median", count, label))
	times.printQuantile("the same, p90", 0.9)
}

// The pages form a tree by materialized paths: a root, and sections of 250 pages.
const (
	treeRows   = 30_000
	treeTables = `
		CREATE TABLE page (id int PRIMARY KEY, ws int, path text UNIQUE);
		CREATE TABLE share (id int PRIMARY KEY, page_id int, user_id int);
		INSERT INTO page VALUES (0, 1, '0001');
		INSERT INTO page
			SELECT i + 1, 1, concat('0001', to_char(i / 250, 'FM0000'), to_char(nullif(i %% 250, 0), 'FM0000'))
			FROM generate_series(0, %[1]d - 1) i;
		INSERT INTO share SELECT i, i, i %% 5000 FROM generate_series(1, %[1]d) i;
		ANALYZE`
)

func measureRescan(t *testing.T) {
	const mapping = `{tables: {share: {with: {p: page.id = page_id},
		rules: [grant: {to: "user:{user_id}", role: viewer, on: "/ws/{p.ws}/page/{page_id}"}]}}}`
	compareRereading(t, "A rescan after retyping the key", mapping, `ALTER TABLE share ALTER id TYPE %s`, "bigint", "int", "bigint")
}

func measureReorder(t *testing.T) {
	const mapping = `{tables: {page: {with: {parent: "page.path = left(path, -4)"},
		rules: [link: {from: "/page/{id}", to: "/page/{parent.id}"}]}}}`
	compareRereading(t, "A reordered tree", mapping, `UPDATE page SET path = '%s' || substr(path, 5)`, "0002", "0003", "0004")
}

// compareRereading measures the relay's work after a statement that changes no access. It runs the statement once for each value.
func compareRereading(t *testing.T, title, mapping, statement string, values ...string) {
	both := newContenders(t, memoryDir, withoutNoise...)
	both.load(application{schema: fmt.Sprintf(treeTables, treeRows), mapping: mapping}, noRepairs)
	both.compareCatchUp(title, treeRows, statement, values)
}

// tenthOfRecords sizes the application of TestMappingSpeed for a paired run.
const tenthOfRecords = 4000

func benchmarkApplication() application {
	return application{schema: fmt.Sprintf(benchmarkTables, tenthOfRecords), mapping: benchmarkMapping}
}

// measureBacklog commits single-row transactions while no relay runs. Every fourth deletes a member.
func measureBacklog(t *testing.T) {
	const (
		transactions = 12_000
		statement    = `DO $$ BEGIN FOR n IN 1..%d LOOP
			IF mod(n, 4) = 0 THEN
				DELETE FROM members WHERE id = id(%%s + n / 4);
			ELSE
				INSERT INTO members VALUES (gen_random_uuid(), id(mod(n / 4, 100)), gen_random_uuid(), 'viewer', false);
			END IF;
			COMMIT;
		END LOOP; END $$`
	)
	both := newContenders(t, memoryDir, withoutNoise...)
	both.load(benchmarkApplication(), noRepairs)
	both.compareCatchUp("A backlog of small transactions", transactions, fmt.Sprintf(statement, transactions), []string{"0", "4000", "8000"})
}

// compareCatchUp runs a statement with each value, and measures how a relay catches up with the rows that it has changed.
func (both contenders) compareCatchUp(title string, rows int, statement string, values []string) {
	both.stopRelays()
	perRow := func(d time.Duration) float64 { return float64(d.Microseconds()) / float64(rows) }
	var total, inPostgres, elapsed pairedSamples
	for _, value := range values {
		for side, c := range both {
			c.exec(`VACUUM ANALYZE`)
			c.exec(fmt.Sprintf(statement, value))
			if !c.isPending() {
				c.t.Fatal("the statement has left the relay nothing to do")
			}
			before := c.pg.cpu(c.t)
			began := time.Now()
			relay := c.relay(noRepairs)
			c.catchUp()
			c.awaitMarkersTaken(250 * time.Millisecond)
			elapsed.add(side, perRow(time.Since(began)))
			used := c.pg.cpu(c.t) - before
			inPostgres.add(side, perRow(used))
			total.add(side, perRow(used+relay.CPU()))
			must(c.t, relay.Stop())
		}
	}
	printCostHeading(fmt.Sprintf("%s, in µs for each of %d rows", title, rows))
	total.printMedian("CPU of PostgreSQL and the relay")
	inPostgres.printMedian("CPU of PostgreSQL")
	elapsed.printMedian("elapsed time")
}

// measureBulkUpdate changes the role of many shares in one tenant, and removes members of the others until that is delivered.
func measureBulkUpdate(t *testing.T) {
	const remove = `DELETE FROM members WHERE id = id($1) RETURNING user_id, '/ws/' || ws || '/root'`
	both := newContenders(t, diskDir)
	both.load(benchmarkApplication(), noRepairs)
	var denials, elapsed pairedSamples
	for _, role := range slices.Repeat([]string{"editor", "viewer"}, 5) {
		for side, c := range both {
			c.exec(`UPDATE shares SET role = $1 WHERE ws = id(100)`, role)
			began := time.Now()
			for n := 1; n%5 > 0 || c.isPending(); n++ {
				c.removed++
				denials.add(side, 1000*c.untilDenied(remove, 1000+c.removed).Seconds())
			}
			elapsed.add(side, 1000*time.Since(began).Seconds())
		}
	}
	printCostHeading(fmt.Sprintf("An update of %d rows in one tenant, in ms", tenthOfRecords))
	elapsed.printMedian("elapsed time")
	denials.printMedian("commit to denial in other tenants meanwhile, median")
	denials.printQuantile("the same, p90", 0.9)
}

func (c *contender) awaitMarkersTaken(poll time.Duration) {
	must(c.t, harness.Until(c.t.Context(), harness.Timeout, poll, "markers remain", func() (bool, error) {
		return c.value(`SELECT EXISTS (SELECT FROM remit_sync.mapping_markers)`) == "false", nil
	}))
}

// measureFirstLoad loads 200,000 records with UUID names. The versions take turns at going first.
func measureFirstLoad(t *testing.T) {
	var seconds, database, relay, node pairedSamples
	for turn := range setting(t, "REMIT_TEST_PASSES", 3) {
		t.Run(fmt.Sprint(turn), func(t *testing.T) {
			both := newContenders(t, diskDir, "shared_buffers=1GB", "max_wal_size=8GB")
			for _, side := range []int{turn % 2, 1 - turn%2} {
				c := both[side]
				c.exec(fmt.Sprintf(benchmarkTables, 20_000))
				c.installMeasured(benchmarkMapping)
				before := c.pg.cpu(t)
				began := time.Now()
				c.running = c.relay(noRepairs)
				c.catchUp()
				seconds.add(side, time.Since(began).Seconds())
				database.add(side, (c.pg.cpu(t) - before).Seconds())
				relay.add(side, c.running.CPU().Seconds())
				node.add(side, c.node.CPU().Seconds())
				must(t, c.running.Stop())
			}
		})
	}
	printCostHeading("A first load of 200,000 records, in seconds")
	seconds.printMedian("until it is delivered")
	database.printMedian("CPU of the database")
	relay.printMedian("CPU of the relay")
	node.printMedian("CPU of the node")
}
