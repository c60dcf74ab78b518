// Package delivery decides what the relay sends to remit, and in which order. It does no I/O.
//
// One rule governs it: remit must never allow what no committed state of the tables allowed. Suppose that a transaction suspends Anna and
// makes her an editor. If the grant arrived before the stop, she could edit in between. So an addition never goes out before a revocation
// that can affect the same user in the same tenant. Within a round, the order of the transactions ensures that (order.go). If the revocation
// is not part of the round, the addition is held: it stays dirty, and each later round decides again (holds.go). A hold never delays a
// revocation, so a held user whose role is replaced has neither role until the hold ends.
//
// Any missing revocation holds its tenant, which is quick to find out. A user's own additions are then exempt if no missing revocation
// concerns that user. Shared ones, such as links, can reach anybody, and stay held.
//
// The rule has two exceptions:
//   - A user whose revocation is stuck holds no shared additions. If Anna's removal from a group is rejected, a new grant to that group
//     still goes out and reaches her. Her authorizers fail meanwhile.
//   - Drift, such as a change that a trigger has missed, holds nothing until a repair has found it.
//
// An addition can also wait one round for another reason, which overtaken.go explains.
//
// ledger.Effect defines the two terms. In particular, placing a stop is a revocation, and lifting one is an addition.
package delivery

import (
	"slices"

	"github.com/google/uuid"

	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay/ledger"
)

// MaxHeld is how many tenants are held one by one. With more, all are, which bounds the queries of a round.
const MaxHeld = 1000

// MissingRevocations says where remit may still lack a revocation once it has those that the round is sending. Each list has tenants,
// which can include ledger.AnyTenant.
type MissingRevocations struct {
	// Untracked means that one can be missing anywhere: during a load, after a restore of remit, and during a rescan as after TRUNCATE.
	Untracked bool
	// Unevaluated have a marker that may revoke, which the round's snapshot has but the ledger does not reflect. It is part of a large
	// transaction, did not fit into the round, or its table cannot be read. Later transactions do not count, because the ledger has none of
	// their additions either.
	Unevaluated []string
	// BadRows have a row that may have to place a restriction, but is invalid. One whose tenant column is NULL is in no tenant, and holds none.
	BadRows []string
	// Undelivered have a dirty revocation that did not fit into the round, or that remit has rejected.
	Undelivered []string
	// Stuck are single users with a bad row or a rejected revocation, which the lists above then omit. That can last for days, in which
	// their own requests fail. So it holds only their own additions, and not those that they share with others.
	Stuck []ledger.UserInTenant
	// StuckWithLinks have such a user and are linked with another tenant. They stay held, because a new link would take the access to where
	// that user's requests do not wait.
	StuckWithLinks []string
}

// Holds returns the tenants that are held for their own sake. The caller adds those that are linked with them.
func (m MissingRevocations) Holds() Holds {
	if m.Untracked {
		return HoldAll()
	}
	return Holds{Stuck: m.Stuck}.With(slices.Concat(m.Unevaluated, m.BadRows, m.Undelivered, m.StuckWithLinks))
}

// Holds say which additions must wait. The zero value holds none.
type Holds struct {
	// Stuck are those of MissingRevocations, and Overtaken are those of LaterChanges.
	Stuck     []ledger.UserInTenant
	Overtaken map[uuid.UUID]bool

	all     bool
	tenants planner.Set // empty if all are held
	exempt  map[uuid.UUID]bool
}

// HoldAll holds all tenants.
func HoldAll() Holds { return Holds{all: true} }

// With also holds some more tenants.
func (h Holds) With(more []string) Holds {
	h.tenants = planner.SetOf(h.tenants, more)
	if h.all || h.tenants.Has(ledger.AnyTenant) || len(h.tenants) > MaxHeld {
		h.all = true
		h.tenants = nil
	}
	return h
}

// Across also holds the tenants that other writers have linked with a held one, and a user who is stuck in one of them in all tenants.
func (h Holds) Across(linked ledger.Linked) Holds {
	h.Stuck = slices.Clone(h.Stuck)
	for i, user := range h.Stuck {
		if linked.Has(user.Tenant) {
			h.Stuck[i].Tenant = ledger.AnyTenant
		}
	}
	if slices.ContainsFunc(h.tenants, linked.Has) {
		return h.With(linked)
	}
	return h
}

// Exempt takes the records of some users out of the hold of their tenant. It leaves those that need a dirty role or group, because that is
// held, and remit would reject them without it.
func (h *Holds) Exempt(records []*ledger.Dirty, free []ledger.UserInTenant, isDirty map[uuid.UUID]bool) {
	isFree := make(map[ledger.UserInTenant]bool, len(free))
	for _, user := range free {
		isFree[user] = true
	}
	h.exempt = map[uuid.UUID]bool{}
	for _, d := range records {
		user, _ := d.OnlyUser()
		lacksDefinition := slices.ContainsFunc(d.Record.Needs(d.Value), func(id uuid.UUID) bool { return isDirty[id] })
		if isFree[user] && !lacksDefinition {
			h.exempt[d.ID] = true
		}
	}
}

// MustWait reports whether the addition of a record must wait.
func (h Holds) MustWait(d *ledger.Dirty) bool {
	user, isPersonal := d.OnlyUser()
	switch {
	case h.Overtaken[d.ID]:
		return true
	case isPersonal && slices.ContainsFunc(h.Stuck, user.Overlaps):
		return true
	case isPersonal && h.exempt[d.ID]:
		return false
	default:
		return h.Covers(d.Tenant)
	}
}

// HasTenants reports whether any tenant is held.
func (h Holds) HasTenants() bool { return h.all || len(h.tenants) > 0 }

// Named returns the tenants that are held one by one. It is empty if none or all are held.
func (h Holds) Named() []string { return h.tenants }

// Covers reports whether a tenant is held.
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
