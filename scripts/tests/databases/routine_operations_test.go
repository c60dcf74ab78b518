package databases

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// routineOperations are the source of the tables in docs/operations/database-maintenance.md.
func routineOperations() []routineOperation {
	return slices.Concat(maintenanceOperations, withoutRelay(maintenanceOperations), []routineOperation{
		{name: "init-beside-open-write", run: (*routineRig).initBesideOpenWrite},
		{name: "idle-transaction", run: (*routineRig).idleTransaction},
		{name: "prepared-transaction", run: (*routineRig).preparedTransaction},
		{name: "pg-repack-remit", run: func(r *routineRig) { r.repack("remit_sync") }},
		{name: "int-to-bigint", run: migration(`ALTER TABLE page_shares ALTER id TYPE bigint`), promise: servesWithMaxStaleness},
		{name: "retype-using", run: (*routineRig).retypeUsing, promise: servesWithMaxStaleness},

		{name: "relay-restart", run: (*routineRig).restartRelay},
		{name: "relay-stop-one-of-two", run: func(r *routineRig) { r.replaceRelay(r.stopRelay) }},
		{name: "relay-kill-one-of-two", run: func(r *routineRig) { r.replaceRelay(r.running.Kill) }},
		{name: "relay-down-minute", run: (*routineRig).stopRelayForMinute},
		{name: "relay-down-tenant-writes", run: (*routineRig).restartRelayWithTenantWrites},
		{name: "leader-transfer", run: (*routineRig).transferLeadership},
		{name: "leader-kill", run: (*routineRig).killLeader},
		{name: "postgres-restart", run: func(r *routineRig) { r.restartPostgres(fastShutdown) }, disconnects: true},
		{name: "postgres-crash", run: func(r *routineRig) { r.restartPostgres(immediateShutdown) }, disconnects: true},
		{name: "read-replica", run: (*routineRig).readFromStandby},
		{name: "logical-subscriber", run: (*routineRig).feedSubscriber},

		{name: "add-rule", run: (*routineRig).addRule},
		{name: "add-table", run: (*routineRig).addTable},
		{name: "add-table-before-grant", run: (*routineRig).addTableBeforeGrant},
		{name: "remove-table", run: (*routineRig).removeTable},
		{name: "narrow-rule", run: (*routineRig).narrowRule},
		{name: "replace-role", run: (*routineRig).replaceRole},
		{name: "rename-table", run: (*routineRig).renameTable},
		{name: "rename-expand-contract", run: (*routineRig).replaceColumn},
		{name: "mapping-in-migration", run: (*routineRig).migrateMapping, promise: onlyFailsClosed},
		{name: "switchover", run: (*routineRig).switchOver, disconnects: true},
		{name: "failover-async", run: (*routineRig).failOverWithLoss, promise: resumesSoon, disconnects: true},
		{name: "old-clone", run: (*routineRig).meetOldClone, promise: onlyFailsClosed, disconnects: true},
		{name: "upgrade-dump", run: (*routineRig).moveByDump, promise: resumesSoon, disconnects: true},
		{name: "upgrade-logical", run: (*routineRig).moveAllTables, promise: resumesSoon, disconnects: true},
		{name: "switch-to-clone", run: (*routineRig).moveToClone, promise: resumesSoon, disconnects: true},
		{name: "upgrade-in-place", run: (*routineRig).upgradeInPlace, promise: resumesSoon, disconnects: true},
		{name: "upgrade-logical-own-tables", run: (*routineRig).moveOwnTables, promise: onlyFailsClosed, disconnects: true},

		// These come last, so that the moves need not copy their rows.
		{name: "bulk-insert-lookup", run: migration(`INSERT INTO users (active) SELECT true FROM generate_series(1, 10 * :unit)`)},
		{name: "bulk-insert-tenant-lookup", run: migration(`INSERT INTO pages (workspace_id) SELECT 1 FROM generate_series(1, 10 * :unit)`)},
		{name: "bulk-insert-join", run: (*routineRig).shareWidely},
		{name: "bulk-delete-join", run: (*routineRig).unshareWidely},
		{name: "bulk-role-change", run: (*routineRig).demoteEditors, promise: servesAllButEditors},
		{name: "delete-tenant", run: (*routineRig).deleteMostOfTenant, promise: servesWithMaxStaleness},
	})
}

// maintenanceOperations change no mapped value, and can be repeated.
var maintenanceOperations = []routineOperation{
	{name: "nothing", run: (*routineRig).serve},
	{name: "init-unchanged", run: func(r *routineRig) { r.initialize(r.mapping) }},
	{name: "add-column", run: migration(`ALTER TABLE members ADD plan_:serial text NOT NULL DEFAULT 'free'`)},
	{name: "create-index-concurrently", run: migration(`CREATE INDEX CONCURRENTLY ON members (workspace_id)`)},
	{name: "reindex", run: migration(`REINDEX TABLE CONCURRENTLY members`, `REINDEX TABLE page_shares`)},
	{name: "add-foreign-key", run: migration(
		`ALTER TABLE members ADD CONSTRAINT fk_:serial FOREIGN KEY (user_id) REFERENCES users NOT VALID`,
		`ALTER TABLE members VALIDATE CONSTRAINT fk_:serial`)},
	{name: "add-trigger", run: migration(
		`CREATE TRIGGER other_:serial BEFORE UPDATE ON members FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()`)},
	{name: "backfill-unmapped", run: migration(`UPDATE members SET note = 'filled :serial'`, `VACUUM (FREEZE, ANALYZE) members`)},
	{name: "pg-dump", run: func(r *routineRig) { r.tool("pg_dump", "--no-sync", "-f", "/dev/null", r.url) }},
	{name: "new-partition", run: migration(
		`CREATE TABLE doc_shares_:serial PARTITION OF doc_shares FOR VALUES FROM (:serial * 10000000) TO ((:serial + 1) * 10000000)`)},
	{name: "add-enum-value", run: migration(`ALTER TYPE member_role ADD VALUE 'billing_:serial'`)},
	{name: "set-not-null", run: migration(
		`ALTER TABLE page_shares ALTER user_id SET NOT NULL`,
		`ALTER TABLE page_shares ALTER user_id DROP NOT NULL`)},
	{name: "add-column-volatile", run: migration(`ALTER TABLE members ADD public_id_:serial uuid DEFAULT gen_random_uuid()`)},
	{name: "vacuum-full", run: migration(`VACUUM FULL members`)},
	{name: "cluster", run: migration(`CLUSTER members USING members_pkey`)},
	{name: "pg-repack", run: func(r *routineRig) { r.repack("public") }},
}

// withoutRelay is the stricter test: a needless rescan cannot hide in an authorizer's wait.
func withoutRelay(operations []routineOperation) (all []routineOperation) {
	for _, o := range operations {
		run := func(r *routineRig) {
			r.stopRelay()
			o.run(r)
			r.serve()
			r.startRelay()
		}
		all = append(all, routineOperation{name: o.name + "-without-relay", run: run})
	}
	return all
}

// migration runs statements, with requests between them.
func migration(statements ...string) func(*routineRig) {
	return func(r *routineRig) {
		r.serial++
		values := strings.NewReplacer(":serial", strconv.Itoa(r.serial), ":unit", strconv.Itoa(r.unit))
		for i, statement := range statements {
			if i > 0 {
				r.serve()
			}
			r.migrate(values.Replace(statement))
		}
	}
}

// repack compares the tables' files, because pg_repack only warns of a table that it skips.
func (r *routineRig) repack(schema string) {
	const tables = ` FROM pg_class WHERE relkind = 'r' AND relnamespace = $1::text::regnamespace`
	if _, err := r.db.Exec(`CREATE EXTENSION pg_repack`); err != nil {
		r.t.Fatalf("install pg_repack, such as Debian's postgresql-15-repack: %v", err)
	}
	files := r.value(`SELECT array_agg(relfilenode)::text`+tables, schema)
	r.tool("pg_repack", "-h", r.endpoint, "-p", "5432", "-U", "postgres", "-d", r.name, "--no-kill-backend", "--schema", schema)
	skipped := r.value(`SELECT concat(string_agg(relname, ', '))`+tables+` AND relfilenode = ANY ($2::text::oid[])`, schema, files)
	if skipped != "" {
		r.t.Errorf("pg_repack has skipped %s", skipped)
	}
	r.exec(`DROP EXTENSION pg_repack`)
}

func (r *routineRig) initBesideOpenWrite() {
	tx := r.begin(`INSERT INTO doc_shares (workspace_id, doc_id, user_id) VALUES (3, 1, 1)`)
	if _, err := r.sync("init --mapping " + r.file(r.mapping)); err != nil {
		r.traffic.note("init gives up")
	}
	must(r.t, tx.Commit())
}

func (r *routineRig) idleTransaction() {
	tx := r.begin(`SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT pg_current_xact_id()`)
	r.awaitTraffic(map[event]int{{ownSQL, correct}: 150})
	must(r.t, tx.Rollback())
}

const selectMembers = `SELECT user_id, 'read', '/ws/' || workspace_id || '/root' FROM members`

func (r *routineRig) preparedTransaction() {
	r.migrate(`BEGIN; UPDATE members SET suspended = true WHERE id = 1; UPDATE users SET active = false WHERE id = 2; PREPARE TRANSACTION 'x'`)
	r.serve()
	r.revokes(selectMembers+` WHERE id IN (1, 2)`, func() { r.migrate(`COMMIT PREPARED 'x'`) })
}

// retypeUsing moves a member to another tenant, which fires no trigger.
func (r *routineRig) retypeUsing() {
	r.revokes(selectMembers+` WHERE id = 3`, func() {
		r.migrate(`ALTER TABLE members ALTER workspace_id TYPE bigint USING workspace_id + (id = 3)::int`)
	})
}

const popularPage = 8_000_000

func (r *routineRig) shareWidely() {
	r.migrate(fmt.Sprintf(`INSERT INTO pages VALUES (%d, 1) ON CONFLICT DO NOTHING`, popularPage))
	r.migrate(fmt.Sprintf(`INSERT INTO page_shares SELECT %[1]d + i, %[1]d, i FROM generate_series(1, %[2]d) i ON CONFLICT DO NOTHING`,
		popularPage, r.unit/2))
}

func (r *routineRig) unshareWidely() {
	r.shareWidely()
	r.settle()
	shares := fmt.Sprint(` FROM page_shares WHERE page_id = `, popularPage)
	r.revokes(`SELECT id - page_id, 'read', '/ws/1/page/' || page_id`+shares, func() { r.migrate(`DELETE` + shares) })
}

func (r *routineRig) demoteEditors() {
	const where = ` WHERE workspace_id = 1 AND role = 'editor'`
	r.revokes(`SELECT user_id, 'write', '/ws/1/root' FROM members`+where, func() { r.migrate(`UPDATE members SET role = 'viewer'` + where) })
}

func (r *routineRig) deleteMostOfTenant() {
	where := fmt.Sprint(` WHERE workspace_id = 1 AND id < `, otherTenantUser)
	r.revokes(selectMembers+where, func() {
		r.migrate(fmt.Sprintf(`
			DELETE FROM page_shares WHERE page_id IN (SELECT id FROM pages %[1]s);
			DELETE FROM pages %[1]s;
			DELETE FROM doc_shares %[1]s;
			DELETE FROM members %[1]s`, where))
	})
}
