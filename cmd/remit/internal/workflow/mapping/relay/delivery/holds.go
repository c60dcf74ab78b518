// Package delivery decides what the relay sends to remit, and in which order. It does no I/O.
//
// One rule governs it: remit must never allow what no committed state of the tables allowed. Suppose that a transaction suspends Anna and
// makes her an editor. If the grant arrived before the stop, she could edit in between. So an addition never goes out before a revocation
// that can affect the same tenant. Within a round, the order of the transactions ensures that (order.go). If the revocation is not part of
// the round, the addition is held: it stays dirty, and each later round decides again (holds.go). A hold never delays a revocation,
// so a user whose role is replaced in a held tenant has neither role until the hold ends.
//
// The rule does not cover drift, such as a grant that somebody has made by hand. That holds nothing until a repair has found it.
//
// ledger.Effect defines the two terms. In particular, placing a stop is a revocation, and lifting one is an addition.
package delivery

import (
	"slices"

	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/ledger"
)

// MaxHeld is how many tenants are held one by one. With more, all are, which bounds the queries of a round.
const MaxHeld = 1000

// MissingRevocations says where remit may still lack a revocation once it has those that the round is sending. These are all the reasons
// for a hold. Each list has tenants, which can include ledger.AnyTenant.
type MissingRevocations struct {
	// Untracked means that one can be missing anywhere: during a load, after a restore of remit, and during a rescan as after TRUNCATE.
	Untracked bool
	// Unevaluated have a marker that may revoke, which the round's snapshot has but the ledger does not reflect. It is part of a large
	// transaction, or its table cannot be read. Later transactions do not count, because the ledger has none of their additions either.
	Unevaluated []string
	// BadRows have a row that may have to place a restriction, but is invalid. One whose tenant column is NULL is in no tenant, and holds none.
	BadRows []string
	// Undelivered have a dirty revocation that did not fit into the round, or that remit has rejected.
	Undelivered []string
}

// Holds returns the tenants that are held for their own sake. The caller adds those that are linked with them.
func (m MissingRevocations) Holds() Holds {
	if m.Untracked {
		return Holds{all: true}
	}
	return Holds{}.With(slices.Concat(m.Unevaluated, m.BadRows, m.Undelivered))
}

// Holds are the tenants whose additions must wait. The zero value holds none.
type Holds struct {
	all     bool
	tenants planner.Set // empty if all are held
}

// With also holds some more tenants.
func (h Holds) With(more []string) Holds {
	tenants := planner.SetOf(h.tenants, more)
	if h.all || tenants.Has(ledger.AnyTenant) || len(tenants) > MaxHeld {
		return Holds{all: true}
	}
	return Holds{tenants: tenants}
}

// Named returns the tenants that are held one by one. It is empty if none or all are held.
func (h Holds) Named() []string { return h.tenants }

// Covers reports whether an addition in a tenant must wait.
func (h Holds) Covers(tenant string) bool {
	switch {
	case tenant == ledger.NoAccessEffect: // a display name gives no access
		return false
	case h.all:
		return true
	case tenant == ledger.AnyTenant: // a global record can give access in the held tenants too
		return len(h.tenants) > 0
	default:
		return h.tenants.Has(tenant)
	}
}

// A Range has the tenants from From up to, but not including, Before.
type Range struct{ From, Before string }

// Free returns exactly the tenants that Covers does not, as ranges. An index scan thereby skips held records, however many there are.
// It relies on AnyTenant sorting before all paths, and NoAccessEffect after them.
func (h Holds) Free() (ranges []Range) {
	end := successor(ledger.NoAccessEffect)
	if h.all {
		return []Range{{ledger.NoAccessEffect, end}}
	}
	if len(h.tenants) == 0 {
		return []Range{{ledger.AnyTenant, end}}
	}
	from := successor(ledger.AnyTenant)
	for _, held := range h.tenants {
		ranges = append(ranges, Range{from, held})
		from = successor(held)
	}
	return append(ranges, Range{from, end})
}

// successor returns the next text in byte order that PostgreSQL can store.
func successor(tenant string) string { return tenant + "\x01" }
