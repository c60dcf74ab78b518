package databases

import (
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// The short retry interval only lets replication start sooner.
var routineSettings = []string{
	"fsync=off", "wal_level=logical", "wal_keep_size=256MB", "max_prepared_transactions=2", "wal_retrieve_retry_interval=200ms",
}

func (r *routineRig) tool(args ...string) {
	r.t.Helper()
	_, err := harness.Run(postgres(append([]string{"exec"}, args...)...))
	must(r.t, err)
}

func (r *routineRig) createUsers(pg *postgresServer) {
	execute(r.t, pg.db, `CREATE USER owner; CREATE USER app; CREATE USER relay; ALTER DATABASE `+r.name+` OWNER TO owner`)
}

// discard frees a server's memory at once.
func (r *routineRig) discard(pg *postgresServer) {
	pg.End(immediateShutdown, r.limit)
	must(r.t, os.RemoveAll(pg.dir))
}

func (r *routineRig) awaitTrue(db *sql.DB, query string, args ...any) {
	r.t.Helper()
	must(r.t, harness.Until(r.t.Context(), r.limit, 200*time.Millisecond, "still false: "+query, func() (isTrue bool, err error) {
		err = db.QueryRow(`SELECT (`+query+`) IS TRUE`, args...).Scan(&isTrue)
		return isTrue, err
	}))
}

func (r *routineRig) walPosition() string { return r.value(`SELECT pg_current_wal_lsn()::text`) }

// makePrimary gives a server the address of the primary, which it discards.
func (r *routineRig) makePrimary(pg *postgresServer) {
	r.discard(r.pg)
	execute(r.t, pg.db, `SELECT pg_promote() WHERE pg_is_in_recovery()`)
	must(r.t, os.Remove(r.endpoint))
	must(r.t, os.Symlink(pg.dir, r.endpoint))
	r.pg = pg
	r.dropIdleConnections()
	r.traffic.backAt = time.Now()
}

func (r *routineRig) newStandby() *postgresServer {
	dir := memoryDir(r.t)
	r.tool("pg_basebackup", "-d", postgresSource(r.pg.dir), "-D", dir+"/data", "-R", "--checkpoint=fast", "--no-sync", "--no-manifest")
	standby := newPostgres(r.t, dir, routineSettings...)
	r.awaitTrue(standby.db, `pg_last_wal_replay_lsn() >= $1::pg_lsn`, r.walPosition())
	return standby
}

func (r *routineRig) readFromStandby() {
	standby := r.newStandby()
	pool := r.applicationPool(standby.dir)
	r.traffic.standby.Store(pool)
	for range 3 {
		r.awaitEveryRevocation()
	}
	r.restartRelay()
	r.traffic.standby.Store(nil)
	r.awaitTraffic(map[event]int{{otherTenant, attempted}: 1, {sameTenant, attempted}: 1, {editors, attempted}: 1, {revokedUsers, attempted}: 1})
	r.discard(standby)
}

func (r *routineRig) switchOver() {
	standby := r.newStandby()
	r.pg.End(fastShutdown, r.limit)
	r.makePrimary(standby)
	r.serve()
}

// newCopy restores a dump of the primary on a new server.
func (r *routineRig) newCopy(dumpFlags ...string) *postgresServer {
	pg := newPostgres(r.t, memoryDir(r.t), routineSettings...)
	execute(r.t, pg.db, `CREATE DATABASE `+r.name)
	r.createUsers(pg)
	file := filepath.Join(pg.dir, "dump.sql")
	r.tool(append([]string{"pg_dump", "--no-sync", "-f", file, "-d", r.url}, dumpFlags...)...)
	r.tool("psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-f", file, r.urlOf(pg.dir, "postgres"))
	return pg
}

// newSubscriber has the whole schema, and the rows of some tables.
func (r *routineRig) newSubscriber(tables string) *postgresServer {
	pg := r.newCopy("--schema-only")
	db := r.connect(pg.dir, "postgres")
	r.exec(`CREATE PUBLICATION routine FOR ` + tables)
	execute(r.t, db, fmt.Sprintf(`CREATE SUBSCRIPTION routine CONNECTION '%s' PUBLICATION routine WITH (disable_on_error)`,
		r.urlOf(r.pg.dir, "postgres")))
	r.awaitSubscriber(pg, `SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel`)
	return pg
}

// awaitSubscriber fails as soon as the subscriber cannot apply a change.
func (r *routineRig) awaitSubscriber(pg *postgresServer, query string, args ...any) {
	r.t.Helper()
	const hasFailed = `(SELECT NOT subenabled FROM pg_subscription)`
	db := r.connect(pg.dir, "postgres")
	r.awaitTrue(db, hasFailed+` OR (`+query+`)`, args...)
	if r.valueIn(db, hasFailed) == "true" {
		r.t.Fatalf("the subscription has failed:\n%s", &pg.Stderr)
	}
}

func (r *routineRig) valueIn(db *sql.DB, query string) (value string) {
	r.t.Helper()
	must(r.t, db.QueryRow(query).Scan(&value))
	return value
}

// unsubscribe first waits until the subscriber has applied everything.
func (r *routineRig) unsubscribe(pg *postgresServer) {
	r.awaitSubscriber(pg, `SELECT latest_end_lsn >= $1::text::pg_lsn FROM pg_stat_subscription WHERE relid IS NULL`, r.walPosition())
	execute(r.t, r.connect(pg.dir, "postgres"), `DROP SUBSCRIPTION routine`)
	r.exec(`DROP PUBLICATION routine`)
}

// whileQuiet runs a function while nothing is written or pending, and no relay runs. Requests go on.
func (r *routineRig) whileQuiet(run func()) {
	r.traffic.writing.Lock()
	defer r.traffic.writing.Unlock()
	r.settle()
	r.stopRelay()
	run()
	r.startRelay()
}

// feedSubscriber has the relay delete many markers, dirty records and ledger entries. A subscriber falls behind if it must scan a table
// for each of them, which its statistics show at any size.
func (r *routineRig) feedSubscriber() {
	const (
		digest     = `SELECT concat(count(*), ' entries with the checksum ', sum(hashtext(l::text))) FROM remit_sync.mapping_ledger l`
		statistics = ` FROM pg_stat_user_tables WHERE schemaname = 'remit_sync'`
	)
	subscriber := r.newSubscriber("ALL TABLES")
	db := r.connect(subscriber.dir, "postgres")
	r.unshareWidely()
	r.settle()
	r.whileQuiet(func() {
		began := time.Now()
		r.unsubscribe(subscriber)
		r.traffic.note(fmt.Sprintf("the subscriber was %.1f s behind", time.Since(began).Seconds()))
		if got, want := r.valueIn(db, digest), r.value(digest); got != want {
			r.t.Errorf("the subscriber's ledger has %s, want %s", got, want)
		}
	})
	r.awaitTrue(db, `SELECT n_tup_del >= $1`+statistics+` AND relname = 'mapping_markers'`, r.unit)
	scanned := r.valueIn(db, `SELECT concat(string_agg(relname, ', '))`+statistics+` AND n_tup_del > 100 AND seq_scan >= n_tup_del`)
	if scanned != "" {
		r.t.Errorf("the subscriber scans %s for each deleted row", scanned)
	}
	r.discard(subscriber)
}

// cutOver also copies the application's sequences, which logical replication leaves out.
func (r *routineRig) cutOver(pg *postgresServer) {
	db := r.connect(pg.dir, "postgres")
	execute(r.t, db, r.value(`
		SELECT string_agg(format('SELECT setval(%L, %s)', sequencename, last_value), ';') FROM pg_sequences WHERE schemaname = 'public'`))
	execute(r.t, db, `ANALYZE`)
	r.makePrimary(pg)
}

func (r *routineRig) moveOwnTables() {
	subscriber := r.newSubscriber("TABLES IN SCHEMA public")
	r.whileQuiet(func() {
		r.unsubscribe(subscriber)
		r.cutOver(subscriber)
	})
	r.serve()
	r.initialize(r.mapping)
	r.traffic.note("needs sync init")
	r.settleAsOperator()
}
