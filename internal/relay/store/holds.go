package store

import (
	"context"
	"fmt"

	"github.com/remit-io/remit/internal/relay/delivery"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/schedule"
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

const (
	// isUndelivered is about a dirty record. $1 are those that are being sent.
	isUndelivered = ` narrow AND id NOT IN (SELECT unnest($1::uuid[])) `
	// lacksRestriction is about an entry of the ledger.
	lacksRestriction = ` error IS NOT NULL AND holds `
)

// MissingRevocations reads the three lists of tenants. It ignores the records that are being sent, and counts only the markers that a
// snapshot has. If that is nil, it counts none.
func (d *Database) MissingRevocations(ctx context.Context, sending []*ledger.Dirty, markersIn *schedule.Visibility) (delivery.MissingRevocations, error) {
	args := []any{idsOf(sending)}
	undelivered := tenantsIn("mapping_dirty", isUndelivered)
	badRows := tenantsIn("mapping_ledger", lacksRestriction)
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

// NarrowToStuckUsers moves what is stuck for single users out of the lists of tenants. It does nothing if there are too many.
//
// A revocation that is being retried has left the rejected lane, so it holds its tenant again until a round has picked it.
func (d *Database) NarrowToStuckUsers(ctx context.Context, sending []*ledger.Dirty, m *delivery.MissingRevocations) error {
	if len(m.Undelivered)+len(m.BadRows) == 0 {
		return nil
	}
	const namesUser = ` content <> '' AND NOT starts_with(content, 'group:') `
	awaitsRetry := inLane(ledger.RejectedLane) + `AND attempts > 1 AND mapping_user(record) <> '' `
	var stuck []ledger.UserInTenant
	var linked []string
	var user ledger.UserInTenant
	var hasLinks bool
	read := each(func() {
		stuck = append(stuck, user)
		if hasLinks {
			linked = append(linked, user.Tenant)
		}
	}, &user.Name, &user.Tenant, &hasLinks)
	err := d.query(ctx, read, `
		SELECT principal, tenant, tenant <> '' AND (
			EXISTS (SELECT FROM mapping_links WHERE tenant = s.tenant OFFSET 0) OR EXISTS (SELECT FROM mapping_links WHERE parent = s.tenant OFFSET 0))
		FROM (
			SELECT mapping_user(record), tenant FROM mapping_dirty WHERE narrow AND`+awaitsRetry+`
			UNION ALL
			SELECT content, tenant FROM mapping_ledger WHERE`+lacksRestriction+`AND`+namesUser+`
			LIMIT $1) s (principal, tenant)`, maxTenants)
	if err != nil || len(stuck) == 0 || len(stuck) == maxTenants {
		return err
	}
	undelivered := tenantsIn("mapping_dirty", isUndelivered+`AND NOT (`+awaitsRetry+`)`)
	badRows := tenantsIn("mapping_ledger", lacksRestriction+`AND NOT (`+namesUser+`)`)
	err = d.query(ctx, into(&m.Undelivered, &m.BadRows), `SELECT `+undelivered+`, `+badRows, idsOf(sending))
	m.StuckWithLinks = linked
	m.Stuck = stuck
	return err
}

// LinkedTenants returns some tenants, and all that mapped links connect them with: in either direction, and through any others.
//
// The ledger does not tell which tenants have a parent outside the tenants. If any may, a link from there into a tenant connects them all.
func (d *Database) LinkedTenants(ctx context.Context, tenants []string, mayHaveGlobalParents bool) (linked []string, err error) {
	if len(tenants) == 0 {
		return nil, nil
	}
	err = d.query(ctx, into(&linked), `
		WITH RECURSIVE linked (name) AS (
			SELECT unnest($1::text[]) COLLATE "C"
			UNION
			SELECT '' WHERE $3 AND EXISTS (SELECT FROM mapping_links WHERE tenant = '' OFFSET 0)
			UNION
			SELECT l.* FROM linked, LATERAL (
				SELECT parent FROM mapping_links WHERE tenant = name
				UNION ALL
				SELECT tenant FROM mapping_links WHERE parent = name
				OFFSET 0) l)
		SELECT ARRAY(TABLE linked LIMIT $2)`, tenants, maxTenants, mayHaveGlobalParents)
	return linked, err
}
