package databases

import (
	"context"
	"fmt"
	"strings"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// routinePolicy has the role reader for an operation that replaces viewer with it.
const routinePolicy = standardPolicy + "  reader: [read]\n"

func (r *routineRig) tryDeploy(mapping string) (string, error) {
	ctx, cancel := context.WithTimeout(r.t.Context(), 2*r.limit) // it reads the rows for its plan too
	defer cancel()
	return harness.Run(r.as("owner").command(ctx, "deploy --max-deletions 10000000 --dir "+r.directory(routinePolicy, mapping)))
}

// deploy has no --yes, so it fails if the plan announces that requests would.
func (r *routineRig) deploy(mapping string) {
	r.t.Helper()
	r.mapping = mapping
	_, err := r.tryDeploy(mapping)
	must(r.t, err)
}

func (r *routineRig) mappingWith(old, replacement string) string {
	if !strings.Contains(r.mapping, old) {
		r.t.Fatalf("the mapping lacks %s", old)
	}
	return strings.Replace(r.mapping, old, replacement, 1)
}

func (r *routineRig) addRule() {
	const rule = `    - grant: {to: "user:{user_id}", role: viewer, on: "./preview/{doc_id}", if: workspace_id = 1 and doc_id < 1000}`
	r.deploy(r.mappingWith("  doc_shares:\n", "  doc_shares:\n"+rule+"\n"))
}

// createTable returns a mapping that includes the new table.
func (r *routineRig) createTable(name string) string {
	r.migrate(`CREATE TABLE ` + name + ` (id int PRIMARY KEY, workspace_id int NOT NULL)`)
	return r.mapping + fmt.Sprintf(`  %[1]s: [grant: {to: "user:{id}", role: viewer, on: ./%[1]s}]`+"\n", name)
}

func (r *routineRig) addTable() {
	mapping := r.createTable("guests")
	r.migrate(`GRANT SELECT ON guests TO relay`)
	r.deploy(mapping)
}

func (r *routineRig) addTableBeforeGrant() {
	mapping := r.createTable("auditors")
	if out, err := r.tryDeploy(mapping); err == nil || !strings.Contains(err.Error(), "GRANT SELECT ON public.auditors TO relay") {
		r.t.Fatalf("want an error with the missing privilege, got %v: %s", err, out)
	}
	r.serve()
	r.migrate(`GRANT SELECT ON auditors TO relay`)
	r.deploy(mapping)
	r.traffic.note("asks for the GRANT")
}

// removeTable maps a table with rows, and rolls that back.
func (r *routineRig) removeTable() {
	previous := r.mapping
	mapping := r.createTable("visitors")
	r.migrate(fmt.Sprintf(`INSERT INTO visitors SELECT i, 1 + i %% 200 FROM generate_series(1, %d) i; GRANT SELECT ON visitors TO relay`, r.unit/4))
	r.deploy(mapping)
	r.revokes(`SELECT id, 'read', '/ws/' || workspace_id || '/visitors' FROM visitors`, func() { r.deploy(previous) })
	r.migrate(`DROP TABLE visitors`)
}

func (r *routineRig) narrowRule() {
	const shares = `SELECT s.id, 'read', '/ws/' || workspace_id || '/page/' || page_id FROM page_shares s JOIN pages p ON p.id = page_id`
	r.revokes(fmt.Sprint(shares, ` WHERE s.id <= `, reservedRows), func() {
		r.deploy(r.mappingWith(`"./page/{page_id}"}`, fmt.Sprintf(`"./page/{page_id}", if: id > %d}`, reservedRows)))
	})
}

// replaceRole changes every record of a table, including those of the bystanders.
func (r *routineRig) replaceRole() {
	r.deploy(r.mappingWith(`role: viewer, on: "./doc/`, `role: reader, on: "./doc/`))
}

// renameTable renames a table with its key, of which the bystanders have rows. The test's own SQL does not use it.
func (r *routineRig) renameTable() {
	previous := r.mapping
	mapping := r.createTable("readers")
	r.migrate(fmt.Sprintf(`
		INSERT INTO readers SELECT i, 1 + i %% 200 FROM generate_series(1, %d) i;
		INSERT INTO readers VALUES (%d, 2), (%d, 1);
		GRANT SELECT ON readers TO relay`, r.unit/4, otherTenantUser, sameTenantUser))
	r.deploy(mapping)
	r.migrate(`ALTER TABLE readers RENAME TO subscribers; ALTER TABLE subscribers RENAME id TO user_id`)
	r.revokes(`SELECT user_id, 'read', '/ws/' || workspace_id || '/readers' FROM subscribers WHERE user_id < 100`, func() {
		r.migrate(`DELETE FROM subscribers WHERE user_id < 100`)
	})
	r.serve()
	r.deploy(previous + `  subscribers: [grant: {to: "user:{user_id}", role: viewer, on: ./readers}]` + "\n")
}

func (r *routineRig) replaceColumn() {
	r.migrate(`ALTER TABLE page_shares ADD grantee_id int`)
	r.migrate(`UPDATE page_shares SET grantee_id = user_id`)
	r.deploy(r.mappingWith(`{user_id}", role: viewer, on: "./page`, `{grantee_id}", role: viewer, on: "./page`))
	r.migrate(`ALTER TABLE page_shares DROP user_id`)
}

// migrateMapping shows what deploy saves. It tries again, because the migration gives up on a lock rather than block the application.
func (r *routineRig) migrateMapping() {
	r.mapping = r.createTable("interns")
	r.migrate(`GRANT SELECT ON interns TO relay`)
	migration := r.as("owner").migration(r.file(r.mapping))
	r.eventually(func() error {
		_, err := r.owner.Exec(migration)
		return err
	})
}
