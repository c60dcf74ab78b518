package databases

import (
	"fmt"
	"strings"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

func (r *routineRig) addRule() {
	const rule = `    - grant: {to: "user:{user_id}", role: viewer, on: "./preview/{doc_id}", if: workspace_id = 1 and doc_id < 1000}`
	r.deployWith("  doc_shares:\n", "  doc_shares:\n"+rule+"\n")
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
	r.deploy(r.createTable("auditors"))
	r.serve()
	r.awaitProblem("auditors")
	r.migrate(`GRANT SELECT ON auditors TO relay`)
	r.traffic.note("needs the GRANT")
}

func (r *routineRig) awaitProblem(want string) {
	must(r.t, harness.Until(r.t.Context(), r.limit, time.Second, "the status does not mention "+want, func() (bool, error) {
		return strings.Contains(r.problems(), want), nil
	}))
}

func (r *routineRig) narrowRule() {
	const shares = `SELECT s.id, 'read', '/ws/' || workspace_id || '/page/' || page_id FROM page_shares s JOIN pages p ON p.id = page_id`
	r.revokes(fmt.Sprint(shares, ` WHERE s.id <= `, reservedRows), func() {
		r.deployWith(`"./page/{page_id}"}`, fmt.Sprintf(`"./page/{page_id}", if: id > %d}`, reservedRows))
	})
	r.settleAsOperator()
}

func (r *routineRig) replaceColumn() {
	r.migrate(`ALTER TABLE page_shares ADD grantee_id int`)
	r.migrate(`UPDATE page_shares SET grantee_id = user_id`)
	r.deployWith(`{user_id}", role: viewer, on: "./page`, `{grantee_id}", role: viewer, on: "./page`)
	r.settleAsOperator()
	r.migrate(`ALTER TABLE page_shares DROP user_id`)
}
