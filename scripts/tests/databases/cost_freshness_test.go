package databases

import (
	"context"
	"database/sql"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	sdk "github.com/remit-io/remit/clients/remit"
)

// measureFreshness measures the query of user 1 in tenant 2, whom none of the changes concern.
func measureFreshness(t *testing.T) {
	t.Run("tables", func(t *testing.T) {
		both := newContenders(t, memoryDir, withoutNoise...)
		both.load(with25Tables(routineApplication(t, costRows)), noRepairs)
		both.stopRelays()
		both.compareFreshness("25 tables")
	})
	t.Run("partitions", func(t *testing.T) {
		a := with25Tables(routineApplication(t, costRows))
		for id := 10_000_000; id < 10_000_200; id++ {
			a.schema += fmt.Sprintf("CREATE TABLE p%[1]d PARTITION OF doc_shares FOR VALUES FROM (%[1]d) TO (%[1]d + 1);", id)
		}
		both := newContenders(t, memoryDir, withoutNoise...)
		both.load(a, noRepairs)
		both.stopRelays()
		both.compareFreshness("25 tables and 200 partitions")
	})
	t.Run("pending", measureFreshnessWithBacklog)
	t.Run("snapshot", measureFreshnessUnderSnapshot)
}

func with25Tables(a application) application {
	for i := range 20 {
		a.schema += fmt.Sprintf("CREATE TABLE t%d (id int PRIMARY KEY, workspace_id int, user_id int);", i)
		a.mapping += fmt.Sprintf(`  t%[1]d: [grant: {to: "user:{user_id}", role: viewer, on: "./t%[1]d/{id}"}]`+"\n", i)
	}
	return a
}

func measureFreshnessWithBacklog(t *testing.T) {
	const others = ` FROM generate_series(101, 100100) i`
	both := newContenders(t, memoryDir, withoutNoise...)
	both.load(routineApplication(t, costRows), noRepairs)
	both.stopRelays()
	for _, backlog := range []struct{ name, statement string }{
		{"in another tenant", `INSERT INTO members (workspace_id, user_id, role) SELECT 3, i, 'viewer'` + others},
		{"for others in the tenant", `INSERT INTO members (workspace_id, user_id, role) SELECT 2, i, 'viewer'` + others},
		{"in a lookup", `INSERT INTO pages (workspace_id) SELECT 3` + others},
		{"in a join table", `INSERT INTO page_shares (page_id, user_id) SELECT 1, i` + others},
		{"that revoke in a join table", `DELETE FROM page_shares WHERE page_id = 1 AND user_id > 100`},
	} {
		both.exec(backlog.statement)
		both.compareFreshness("100,000 pending " + backlog.name)
		both.exec(`DELETE FROM remit_sync.mapping_markers`) // delivering them would take minutes
		both.exec(`VACUUM remit_sync.mapping_markers`)
	}
}

// measureFreshnessUnderSnapshot gives each change a round of its own, because rounds leave the dead rows. Quick polls only save time.
func measureFreshnessUnderSnapshot(t *testing.T) {
	const change = `UPDATE members SET role = CASE role WHEN 'viewer' THEN 'editor' ELSE 'viewer' END::member_role WHERE id = $1`
	both := newContenders(t, memoryDir, withoutNoise...)
	both.load(routineApplication(t, costRows), noRepairs, "--poll-interval 5ms")
	for _, c := range both {
		c.connect().exec(`BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1`)
	}
	for i := range 3000 {
		both.exec(change, 2+i%900)
		for _, c := range both {
			c.awaitMarkersTaken(5 * time.Millisecond)
		}
	}
	both.stopRelays()
	both.compareFreshness("3,000 changes under an open snapshot")
}

type measuredQuery struct {
	text string
	mode pgx.QueryExecMode
	args []any
}

var (
	keySelect = measuredQuery{text: `SELECT * FROM members WHERE id = 5`, mode: pgx.QueryExecModeSimpleProtocol}
	plainCall = measuredQuery{
		text: `SELECT to_json(f)::text FROM remit_sync.freshness('/ws/2', 'user:1', '', '') f`,
		mode: pgx.QueryExecModeSimpleProtocol,
	}
)

// A queryRecorder keeps the queries that an authorizer sends.
type queryRecorder struct {
	db      *sql.DB
	queries []measuredQuery
}

func (r *queryRecorder) QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row {
	r.queries = append(r.queries, measuredQuery{query, pgx.QueryExecModeExec, args})
	return r.db.QueryRowContext(ctx, query, args...)
}

// authorizerQuery returns the first query of a check, and whether that check fails. A query that makes it fail may have stopped early.
func (c *contender) authorizerQuery() (_ measuredQuery, isHeld bool) {
	recorder := &queryRecorder{db: c.db}
	a := sdk.NewAuthorizer(c.client(sdk.Config{}), sdk.SQL(recorder), sdk.Principal("user:1"), hasty)
	_, err := a.Check(c.t.Context(), "read", "/ws/2/root")
	isHeld = sdk.Reason(err) == sdk.RelayBehind
	if !isHeld {
		must(c.t, err)
	}
	return recorder.queries[0], isHeld
}

// compareFreshness prints CPU times in units of an unprepared select by primary key. Both versions get the query of the current SDK.
func (both contenders) compareFreshness(situation string) {
	_, releaseHolds := both[0].authorizerQuery()
	unprepared, currentHolds := both[1].authorizerQuery()
	prepared := unprepared
	prepared.mode = pgx.QueryExecModeCacheStatement
	printCostHeading("Freshness in key selects: " + situation)
	both.compareQuery("plain call", plainCall)
	both.compareQuery("authorizer", unprepared)
	both.compareQuery("authorizer, prepared", prepared)
	if releaseHolds || currentHolds {
		fmt.Printf("  %-74s %9t %9t\n", "the check fails", releaseHolds, currentHolds)
	}
}

func (both contenders) compareQuery(label string, query measuredQuery) {
	var conns []meteredConn
	for _, c := range both {
		conn := c.connect()
		conn.batch(query) // fills the backend's caches
		conns = append(conns, conn)
	}
	var ratios, micros pairedSamples
	for range 9 {
		for side, conn := range conns {
			unit := conn.batch(keySelect)
			cost := conn.batch(query)
			ratios.add(side, cost/unit)
			micros.add(side, cost)
		}
	}
	ratios.printMedian(fmt.Sprintf("%s (%.0f and %.0f µs)", label, micros.quantile(0, 0.5), micros.quantile(1, 0.5)))
}

// batch repeats a query, and returns its mean CPU time in microseconds. A slow query needs fewer repetitions.
func (m meteredConn) batch(query measuredQuery) float64 {
	const maxSize = 60
	deadline := time.Now().Add(150 * time.Millisecond)
	args := append([]any{query.mode}, query.args...)
	before := m.micros()
	size := 0
	for ; size < maxSize && time.Now().Before(deadline); size++ {
		m.exec(query.text, args...)
	}
	return (m.micros() - before) / float64(size)
}
