package databases

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// TestMappingCost measures what a mapping costs the database, beside an earlier release. The two take turns, so that a busy machine
// slows both alike.
func TestMappingCost(t *testing.T) {
	if os.Getenv("REMIT_TEST_AGAINST") == "" {
		t.Skip("run make bench-sync")
	}
	t.Run("freshness", measureFreshness)
	t.Run("load", measureFirstLoad)
	t.Run("idle", measureIdleRelay)
	t.Run("denial", measureCommitToDenial)
	t.Run("backlog", measureBacklog)
	t.Run("bulk", measureBulkUpdate)
	t.Run("writes", measureWrites)
	t.Run("rescan", measureRescan)
	t.Run("reorder", measureReorder)
}

// A contender is the SQL and the relay of one version, with a PostgreSQL server and a node of its own.
type contender struct {
	*mappingBenchmark
	running syncRelay
}

// contenders are the release and the current version, in that order.
type contenders [2]*contender

// withoutNoise keeps the disk and background work out of CPU times.
var withoutNoise = []string{"fsync=off", "autovacuum=off"}

func newContenders(t *testing.T, dir func(*testing.T) string, settings ...string) (both contenders) {
	for i := range both {
		rig := newMappingRig(t, newPostgres(t, dir(t), settings...), startRemit(t).node)
		both[i] = &contender{mappingBenchmark: &mappingBenchmark{mappingRig: rig}}
	}
	both[0].node.Binary = os.Getenv("REMIT_TEST_AGAINST")
	return both
}

// installMeasured installs the contender's own SQL. With REMIT_TEST_SAME_SQL, both get that of the release, so that only the relays differ.
func (c *contender) installMeasured(mapping string) {
	if os.Getenv("REMIT_TEST_SAME_SQL") != "" {
		own := c.node.Binary
		c.node.Binary = os.Getenv("REMIT_TEST_AGAINST")
		defer func() { c.node.Binary = own }()
	}
	c.install(mapping)
}

// load leaves the relays running.
func (both contenders) load(a application, relayFlags ...string) {
	for _, c := range both {
		c.exec(a.schema)
		c.installMeasured(a.mapping)
		c.running = c.relay(relayFlags...)
	}
	for _, c := range both {
		c.catchUp()
		c.exec(`VACUUM ANALYZE`)
	}
}

func (both contenders) exec(statement string, args ...any) {
	for _, c := range both {
		c.exec(statement, args...)
	}
}

func (both contenders) stopRelays() {
	for _, c := range both {
		c.catchUp()
		must(c.t, c.running.Stop())
	}
}

// costRows is the size of the application where that matters little.
const costRows = 6000

// routineApplication has a table that names its user and tenant, a join table without a tenant, and a partitioned table.
func routineApplication(t *testing.T, rows int) application {
	schema, err := os.ReadFile("testdata/routine/schema.sql")
	must(t, err)
	mapping, err := os.ReadFile("testdata/routine/mapping.yaml")
	must(t, err)
	return application{schema: strings.ReplaceAll(string(schema), ":n", strconv.Itoa(rows/6)), mapping: string(mapping)}
}

// A meteredConn is a connection whose backend's CPU time can be read.
type meteredConn struct {
	t    *testing.T
	conn *pgx.Conn
}

func (c *contender) connect() meteredConn {
	conn, err := pgx.Connect(c.t.Context(), c.url)
	must(c.t, err)
	c.t.Cleanup(func() { _ = conn.PgConn().Conn().Close() })
	return meteredConn{c.t, conn}
}

func (m meteredConn) exec(statement string, args ...any) (rows int) {
	tag, err := m.conn.Exec(m.t.Context(), statement, args...)
	must(m.t, err)
	return int(tag.RowsAffected())
}

// micros returns the backend's CPU time so far. The kernel's count lags while a process runs, so it waits until the backend sleeps.
func (m meteredConn) micros() float64 {
	pid := int(m.conn.PgConn().PID())
	must(m.t, harness.Until(m.t.Context(), harness.Timeout, 100*time.Microsecond, "the backend is busy", func() (bool, error) {
		fields, err := processStat(pid)
		return err == nil && fields[0] == "S", err
	}))
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/schedstat", pid))
	must(m.t, err)
	return parseNumber(m.t, strings.Fields(string(text))[0]) / 1000
}

// cpu returns the CPU time of the server and its children, including those that have exited.
func (p *postgresServer) cpu(t *testing.T) (total time.Duration) {
	const tick = 10 * time.Millisecond
	children, err := database{DB: p.db}.keys(`SELECT pid FROM pg_stat_activity`, nil)
	must(t, err)
	for _, pid := range append(children, p.Cmd.Process.Pid) {
		fields, err := processStat(pid)
		if err != nil {
			continue // it has exited, and so counts for the server, which comes last
		}
		for _, ticks := range fields[11:15] { // utime, stime, cutime, cstime
			total += time.Duration(parseNumber(t, ticks)) * tick
		}
	}
	return total
}

// processStat returns the fields after the name of the process.
func processStat(pid int) ([]string, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	_, fields, _ := strings.Cut(string(text), ") ")
	return strings.Fields(fields), err
}

func parseNumber(t *testing.T, text string) float64 {
	n, err := strconv.ParseFloat(text, 64)
	must(t, err)
	return n
}

func (c *contender) walBytes() float64 {
	return parseNumber(c.t, c.value(`SELECT (pg_current_wal_insert_lsn() - '0/0')::text`))
}

// pairedSamples has the measurements of each contender.
type pairedSamples [2][]float64

func (s *pairedSamples) add(side int, value float64) { s[side] = append(s[side], value) }

func (s *pairedSamples) quantile(side int, q float64) float64 {
	sorted := slices.Sorted(slices.Values(s[side]))
	return sorted[int(q*float64(len(sorted)))]
}

func printCostHeading(title string) {
	fmt.Printf("\n%-76s %9s %9s %6s\n", title, "release", "current", "ratio")
}

func (s *pairedSamples) printQuantile(label string, q float64) {
	release := s.quantile(0, q)
	current := s.quantile(1, q)
	fmt.Printf("  %-74s %9.1f %9.1f %6.2f\n", label, release, current, current/release)
}

func (s *pairedSamples) printMedian(label string) { s.printQuantile(label, 0.5) }
