package relay

import (
	"context"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/remit-io/remit/cmd/remit/internal/planner"
)

// maxHeld is how many tenants are held one by one. With more, all are.
const maxHeld = 1000

// holds are the tenants that can get no new access, because remit may lack one of their revocations. The empty one stands for all.
type holds planner.Set

// covers reports whether a tenant is held. Global records can give access in any tenant, so they are held if one is.
func (h holds) covers(tenant string) bool {
	return len(h) > 0 && tenant != labels && (tenant == "" || h[0] == "" || planner.Set(h).Has(tenant))
}

func successor(tenant string) string { return tenant + "\x01" }

// gaps returns the ranges of the tenants that are not held.
func (h holds) gaps() (from, before []string) {
	switch {
	case len(h) == 0:
		from = []string{""}
	case h[0] == "":
		from = []string{labels}
	default:
		from, before = []string{successor("")}, slices.Clone(h)
		for _, tenant := range h {
			from = append(from, successor(tenant))
		}
	}
	return from, append(before, successor(labels))
}

// distinctTenants selects the tenants of some rows with one index lookup for each.
func distinctTenants(rows string) string {
	return fmt.Sprintf(`(WITH RECURSIVE found (name) AS (
		(SELECT tenant FROM %[1]s ORDER BY tenant LIMIT 1)
		UNION ALL SELECT tenant FROM found, LATERAL (SELECT tenant FROM %[1]s AND tenant > name ORDER BY tenant LIMIT 1) n WHERE name <> ''
	) TABLE found LIMIT %d)`, rows, maxHeld+1)
}

// findHolds returns the tenants that will still lack a revocation after those that are about to be sent.
func (r *round) findHolds(ctx context.Context, sending []*item) (holds, error) {
	if !r.state.HeldSince.IsZero() {
		return holds{""}, nil
	}
	var ids []uuid.UUID
	for _, it := range sending {
		if it.Error == "" {
			ids = append(ids, it.ID)
		}
	}
	args := []any{maxHeld + 1, array(ids)}
	direct := distinctTenants(`mapping_dirty WHERE narrow AND id NOT IN (SELECT unnest($2::uuid[]))`) +
		` UNION ALL ` + distinctTenants(`mapping_ledger WHERE error IS NOT NULL AND holds`)
	if r.hasBacklog { // later transactions do not count, since the ledger has nothing of them
		direct += ` UNION ALL ` + distinctTenants(`mapping_markers WHERE revokes AND xid + 0 < $3 AND xid <> ALL ($4::bigint[])`)
		args = append(args, r.nextXID, r.running)
	}
	var held []string
	err := r.query(ctx, into(&held), `SELECT ARRAY(`+direct+` LIMIT $1)`, args...)
	if err == nil && len(held) > 0 && !slices.Contains(held, "") {
		// A link passes on new grants of its parent, and a new link passes on old ones. So a hold spreads both ways.
		err = r.query(ctx, into(&held), `
			WITH RECURSIVE held (name) AS (
				SELECT unnest($2::text[]) COLLATE "C"
				UNION SELECT l.* FROM held, LATERAL (
					SELECT parent FROM mapping_links WHERE tenant = name UNION ALL SELECT tenant FROM mapping_links WHERE parent = name OFFSET 0) l
			) SELECT ARRAY(TABLE held LIMIT $1) || CASE WHEN cardinality($2) = $1 THEN ARRAY[''] END`, maxHeld+1, held)
	}
	if len(held) > maxHeld {
		return holds{""}, err
	}
	return holds(planner.SetOf(held)), err
}
