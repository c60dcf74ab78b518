package delivery

import (
	"cmp"
	"slices"

	"github.com/remit-io/remit/internal/relay/ledger"
)

// A unit is what one author has changed in one tenant. If it stays whole, as one transaction, replacing a role does not interrupt access.
// That is best effort: it is split by a hold, a rejection, its size, or another whole unit that can affect its tenant.
type unit struct {
	unitKey
	revocations, additions []Half
}

type unitKey struct {
	tenant string
	cause  ledger.Cause
}

func (u *unit) add(h Half) {
	if h.Revokes {
		u.revocations = append(u.revocations, h)
	} else {
		u.additions = append(u.additions, h)
	}
}

func (u *unit) hasBoth() bool { return len(u.revocations) > 0 && len(u.additions) > 0 }

func (u *unit) addsShared() bool {
	return slices.ContainsFunc(u.additions, func(h Half) bool {
		_, isPersonal := h.Item.OnlyUser()
		return !isPersonal && h.Item.Tenant != ledger.NoAccessEffect
	})
}

// order groups what is left to send into transactions, in four phases: revocations, whole units, swaps and additions. A unit that has both
// stays whole only if its additions cannot reach anybody whose revocation is in another whole unit or in a swap. All other units are split
// between the first and the last phase.
func (b *Batch) order(maxWeight int) [][]Half {
	isPatient := b.rejections < patientRejections
	halves := b.halves()
	var swapped []*unit
	if isPatient {
		swapped, halves = swaps(halves)
	}
	hasSwap := map[string]bool{} // by tenant
	for _, u := range swapped {
		hasSwap[u.tenant] = true
	}

	var first, whole, last [][]Half
	hasWhole := map[string]bool{}
	isLinked := b.linksTenants()
	for _, u := range b.units(halves) {
		affected := u.tenant
		if isLinked {
			affected = ledger.AnyTenant
		}
		reachesOthers := overlaps(hasWhole, affected) || overlaps(hasSwap, affected) && u.addsShared()
		if u.hasBoth() && isPatient && !reachesOthers {
			whole = append(whole, slices.Concat(u.revocations, u.additions))
			hasWhole[affected] = true
		} else {
			first = append(first, u.revocations)
			last = append(last, u.additions)
		}
	}
	// The phases are not combined, so that a rejected addition does not fail a pure revocation.
	return slices.Concat(combine(first, maxWeight), combine(whole, maxWeight), pack(swapped, maxWeight), combine(last, maxWeight))
}

func overlaps(tenants map[string]bool, tenant string) bool {
	if tenant == ledger.AnyTenant {
		return len(tenants) > 0
	}
	return tenants[tenant] || tenants[ledger.AnyTenant]
}

// linksTenants reports whether a change in one tenant can affect another. A dirty link can also be from an earlier mapping.
func (b *Batch) linksTenants() bool {
	return b.mapping.LinksTenants || slices.ContainsFunc(b.Items, func(it *Item) bool { return it.Parent != "" })
}

// halves returns those that may be sent.
func (b *Batch) halves() (all []Half) {
	for _, it := range b.Items {
		if it.wasRejectedInRound() {
			continue
		}
		if it.Pending.Revokes {
			all = append(all, Half{Item: it, Revokes: true})
		}
		if it.Pending.Adds && !it.additionWaits {
			all = append(all, Half{Item: it})
		}
	}
	return all
}

// units groups halves, with the most urgent lane first.
func (b *Batch) units(halves []Half) (all []*unit) {
	byKey := map[unitKey]*unit{}
	for _, h := range halves {
		key := unitKey{b.unitTenant(h.Item), h.Item.Cause}
		u := byKey[key]
		if u == nil {
			u = &unit{unitKey: key}
			byKey[key] = u
			all = append(all, u)
		}
		u.add(h)
	}
	slices.SortStableFunc(all, func(x, y *unit) int { return cmp.Compare(x.cause.Lane, y.cause.Lane) })
	return all
}

func (b *Batch) unitTenant(it *Item) string {
	switch {
	case it.Cause.Lane == ledger.LoadLane || it.Cause.Note.Reason == ledger.DriftReason: // these need no revision for each tenant
		return ledger.AnyTenant
	case it.Cause.Note.Reason == ledger.DeploymentReason && b.mapping.LinksTenants: // as in the order of its steps, so the unit stays whole
		return ledger.AnyTenant
	case it.Tenant == ledger.NoAccessEffect: // a display name goes with the other changes of its resource
		return cmp.Or(b.mapping.TenantOf(it.Record.Record), ledger.NoAccessEffect)
	default:
		return it.Tenant
	}
}

// combine joins neighbouring small transactions without a note, as far as they fit into one. A node copies less of its state then.
func combine(groups [][]Half, maxWeight int) (all [][]Half) {
	room := 0 // in the last of all
	for _, group := range groups {
		if len(group) == 0 {
			continue
		}
		weight := weightOf(group)
		switch {
		case group[0].Item.Cause != ledger.Cause{Lane: ledger.SmallLane}:
			all = append(all, group)
			room = 0
		case weight <= room:
			all[len(all)-1] = append(all[len(all)-1], group...)
			room -= weight
		default:
			all = append(all, group)
			room = maxWeight - weight
		}
	}
	return all
}
