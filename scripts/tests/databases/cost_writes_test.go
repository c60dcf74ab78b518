package databases

import (
	"fmt"
	"testing"
)

// mappedWrites change the rows from $1 to $2. Together they leave the tables as they were.
var mappedWrites = []struct{ name, statement string }{
	{"insert a member", `INSERT INTO members SELECT i, 2 + i % 199, i, 'viewer' FROM generate_series($1::int, $2::int) i`},
	{"change a member's role", `UPDATE members SET role = 'editor' WHERE id BETWEEN $1 AND $2`},
	{"change an unmapped column", `UPDATE members SET note = 'seen' WHERE id BETWEEN $1 AND $2`},
	{"delete a member", `DELETE FROM members WHERE id BETWEEN $1 AND $2`},
	{"insert into a join table", `INSERT INTO page_shares SELECT i, 1 + i % 1000, i FROM generate_series($1::int, $2::int) i`},
	{"change the user in a join table", `UPDATE page_shares SET user_id = user_id + 1 WHERE id BETWEEN $1 AND $2`},
	{"delete from a join table", `DELETE FROM page_shares WHERE id BETWEEN $1 AND $2`},
	{"insert into a lookup", `INSERT INTO users SELECT generate_series($1::int, $2::int)`},
	{"delete from a lookup", `DELETE FROM users WHERE id BETWEEN $1 AND $2`},
}

// measureWrites measures the application's own backend. It neither plans its statements nor waits for the disk, so the triggers
// weigh more than they do in production.
func measureWrites(t *testing.T) {
	both := newContenders(t, memoryDir, withoutNoise...)
	both.load(routineApplication(t, costRows), noRepairs)
	both.stopRelays()
	printCostHeading("CPU of single-row transactions, in µs")
	both.compareWrites(100, 1)
	printCostHeading("CPU of transactions of 2,000 rows, in µs per row")
	both.compareWrites(1, 2000)
}

func (both contenders) compareWrites(transactions, rowsEach int) {
	var conns []meteredConn
	for _, c := range both {
		conn := c.connect()
		conn.exec(`SET plan_cache_mode = force_generic_plan; SET enable_seqscan = off`)
		conns = append(conns, conn)
	}
	rows := float64(transactions * rowsEach)
	cpu := make([]pairedSamples, len(mappedWrites))
	wal := make([]pairedSamples, len(mappedWrites))
	for range 15 {
		for i, write := range mappedWrites {
			for side, c := range both {
				walBefore := c.walBytes()
				cpu[i].add(side, conns[side].write(write.statement, transactions, rowsEach)/rows)
				wal[i].add(side, (c.walBytes()-walBefore)/rows)
			}
		}
		both.exec(`TRUNCATE remit_sync.mapping_markers`) // a relay would keep it small
		both.exec(`VACUUM members, page_shares, users`)
	}
	for i, write := range mappedWrites {
		cpu[i].printMedian(fmt.Sprintf("%s (%.0f and %.0f bytes of WAL)", write.name, wal[i].quantile(0, 0.5), wal[i].quantile(1, 0.5)))
	}
}

// write returns the CPU time of all transactions in microseconds.
func (m meteredConn) write(statement string, transactions, rowsEach int) float64 {
	const unusedID = 1_000_000
	before := m.micros()
	for i := range transactions {
		first := unusedID + i*rowsEach
		if changed := m.exec(statement, first, first+rowsEach-1); changed != rowsEach {
			m.t.Fatalf("%s: changed %d rows, want %d", statement, changed, rowsEach)
		}
	}
	return m.micros() - before
}
