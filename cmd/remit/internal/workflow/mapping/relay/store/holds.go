package store

import (
	"context"
	"fmt"

	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/delivery"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/ledger"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/schedule"
)

// maxTenants is one more than can be held one by one, so a list that is cut off holds all tenants.
const maxTenants = delivery.MaxHeld + 1

// tenantsIn returns an expression for the distinct tenants of some rows. It takes one index lookup for each, and stops at AnyTenant.
func tenantsIn(table, condition string) string {
	return fmt.Sprintf(`ARRAY(
		WITH RECURSIVE found (name) AS (
			(SELECT tenant FROM %[1]s WHERE %[2]s ORDER BY tenant LIMIT 1)
			UNION ALL
			SELECT tenant
			FROM found, LATERAL (SELECT tenant FROM %[1]s WHERE %[2]s AND tenant > name ORDER BY tenant LIMIT 1) next
			WHERE name <> '')
		TABLE found LIMIT %[3]d)`, table, condition, maxTenants)
}

// MissingRevocations reads the three lists of its result. It ignores the records that are being sent, and counts only the markers that a
// snapshot has. If that is nil, it counts none.
func (d *Database) MissingRevocations(ctx context.Context, sending []*ledger.Dirty, markersIn *schedule.Visibility) (delivery.MissingRevocations, error) {
	args := []any{idsOf(sending)}
	undelivered := tenantsIn("mapping_dirty", `narrow AND id NOT IN (SELECT unnest($1::uuid[]))`) // narrow is Pending.Revokes
	badRows := tenantsIn("mapping_ledger", `error IS NOT NULL AND holds`)                         // holds is LacksRestriction
	unevaluated := `'{}'::text[]`
	if markersIn != nil {
		// "xid + 0" selects the index by tenant.
		unevaluated = tenantsIn("mapping_markers", `revokes AND xid + 0 < $2 AND xid <> ALL ($3::bigint[])`)
		args = append(args, markersIn.NextXID, bigints(markersIn.Running))
	}
	var m delivery.MissingRevocations
	err := d.query(ctx, into(&m.Undelivered, &m.BadRows, &m.Unevaluated), `SELECT `+undelivered+`, `+badRows+`, `+unevaluated, args...)
	return m, err
}

// LinkedTenants returns some tenants, and all that mapped links connect them with: in either direction, and through any others.
func (d *Database) LinkedTenants(ctx context.Context, tenants []string) (linked []string, err error) {
	if len(tenants) == 0 {
		return nil, nil
	}
	err = d.query(ctx, into(&linked), `
		WITH RECURSIVE linked (name) AS (
			SELECT unnest($1::text[]) COLLATE "C"
			UNION
			SELECT l.* FROM linked, LATERAL (
				SELECT parent FROM mapping_links WHERE tenant = name
				UNION ALL
				SELECT tenant FROM mapping_links WHERE parent = name
				OFFSET 0) l)
		SELECT ARRAY(TABLE linked LIMIT $2)`, tenants, maxTenants)
	return linked, err
}
