package databases

import (
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// cloneSettings let a server publish its tables. The short retry interval only lets replication start sooner.
var cloneSettings = []string{"fsync=off", "wal_level=logical", "wal_retrieve_retry_interval=200ms"}

// A clone is a physical copy of the primary that logical replication keeps current, as in a blue/green deployment. It has the same system
// identifier and object IDs, and counts its own transaction IDs.
type clone struct {
	*postgresServer
	// database is the rig's.
	database *sql.DB
}

// cloneOptions have a zero value that replicates all tables to a clone on the next timeline.
type cloneOptions struct {
	keepsTimeline bool
	// tables are those of the publication, as in CREATE PUBLICATION.
	tables string
}

// newClone works while the primary is being written to. That needs the cloneSettings.
func (s *mappingRig) newClone(options cloneOptions) clone {
	t := s.t
	t.Helper()
	if options.tables == "" {
		options.tables = "ALL TABLES"
	}
	s.exec(`CREATE PUBLICATION clone FOR ` + options.tables)
	s.exec(`SELECT pg_create_logical_replication_slot('clone', 'pgoutput')`)
	dir := memoryDir(t)
	_, err := harness.Run(postgres("exec", "pg_basebackup", "-d", postgresSource(s.pg.dir), "-D", dir+"/data", "--checkpoint=fast", "--no-sync", "--no-manifest"))
	must(t, err)
	if !options.keepsTimeline {
		must(t, os.WriteFile(filepath.Join(dir, "data", "standby.signal"), nil, 0o644))
	}
	settings := slices.DeleteFunc(slices.Clone(s.pg.args), func(arg string) bool { return !strings.Contains(arg, "=") })
	c := clone{newPostgres(t, dir, settings...), open(t, "pgx", postgresSource(dir)+" dbname="+s.name)}
	execute(t, c.db, `SELECT pg_promote() WHERE pg_is_in_recovery()`)
	execute(t, c.database, `DROP PUBLICATION clone`)
	execute(t, c.database, fmt.Sprintf(`CREATE SUBSCRIPTION clone CONNECTION '%s dbname=%s' PUBLICATION clone
		WITH (create_slot = false, copy_data = false, enabled = false)`, postgresSource(s.pg.dir), s.name))
	// The slot is older than the backup, which has the changes up to the end of its recovery.
	execute(t, c.database, `SELECT pg_replication_origin_advance('pg_' || oid, pg_last_wal_replay_lsn()) FROM pg_subscription`)
	execute(t, c.database, `ALTER SUBSCRIPTION clone ENABLE`)
	return c
}

// awaitClone waits until a clone has all commits up to now.
func (s *mappingRig) awaitClone(c clone) {
	s.t.Helper()
	position := s.value(`SELECT pg_current_wal_insert_lsn()::text`) // which includes asynchronous commits
	s.eventually(func() error {
		var hasAll bool
		s.exec(`SELECT pg_logical_emit_message(true, 'flush', '')`)
		err := c.database.QueryRow(`SELECT bool_and(latest_end_lsn >= $1::text::pg_lsn) IS TRUE FROM pg_stat_subscription`, position).Scan(&hasAll)
		if err == nil && !hasAll {
			err = fmt.Errorf("the clone is behind:\n%s", strings.TrimSpace(c.Stderr.String()))
		}
		return err
	})
}

// detachClone lets a clone catch up, and drops its subscription. Like logical replication, it leaves the sequences behind.
func (s *mappingRig) detachClone(c clone) {
	s.t.Helper()
	s.awaitClone(c)
	execute(s.t, c.database, `DROP SUBSCRIPTION clone`)
}

// useTransactionIDs commits some transactions that replication leaves out.
func useTransactionIDs(t *testing.T, db *sql.DB, count int) {
	t.Helper()
	execute(t, db, fmt.Sprintf(`DO $$ BEGIN FOR i IN 1..%d LOOP PERFORM pg_current_xact_id(); COMMIT; END LOOP; END $$`, count))
}

// moveToClone is the documented procedure for a blue/green switch. The clone has lower transaction IDs, and the primary's timeline.
func (r *routineRig) moveToClone() {
	c := r.newClone(cloneOptions{keepsTimeline: true})
	useTransactionIDs(r.t, r.db, 20000)
	r.move(func() {
		r.detachClone(c)
		r.cutOver(c.postgresServer)
	})
}
