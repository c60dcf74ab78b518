package ledger

import (
	"slices"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
)

// maxLinked bounds the installed file and the progress, which store the list.
const maxLinked = 500

// Linked are the tenants, sorted, between which other writers have links, such as a policy or the API's callers. A grant in one can give
// access in another, and the ledger knows nothing of that. AnyTenant alone stands for all.
type Linked []string

// With adds the ends of a record that no relay of the mapping has written, if that is a link out of its tenant.
func (l Linked) With(m *mapping.Mapping, r planner.Record) Linked {
	if r.Kind != planner.Link {
		return l
	}
	child := m.TenantAt(r.Resource)
	parent := m.TenantAt(r.Name)
	switch {
	case child == parent || l.Has(child) && l.Has(parent):
		return l
	case parent == AnyTenant && !m.LinksTenants: // a global record affects all tenants anyway, and no mapped link leads on into one
		return l
	}
	return l.Union(Linked{child, parent})
}

// Union returns the tenants of both. A resource outside the tenants can pass access on to any of them.
func (l Linked) Union(other Linked) Linked {
	all := planner.SetOf(l, other)
	if all.Has(AnyTenant) || len(all) > maxLinked {
		return Linked{AnyTenant}
	}
	return Linked(all)
}

// Has reports whether a tenant is among them.
func (l Linked) Has(tenant string) bool {
	return slices.Equal(l, Linked{AnyTenant}) || planner.Set(l).Has(tenant)
}
