package ledger

import "github.com/remit-io/remit/fsm"

// A Holder is a user within a tenant.
type Holder struct{ User, Tenant string }

// Overlaps reports whether they are the same user, in the same tenant or outside the tenants.
func (h Holder) Overlaps(other Holder) bool {
	return h.User == other.User && (h.Tenant == other.Tenant || h.Tenant == AnyTenant || other.Tenant == AnyTenant)
}

// Holder returns the only user whom the record affects. A shared record, such as a link or a grant to a group, has none.
func (d *Dirty) Holder() (_ Holder, isPersonal bool) {
	user := d.Record.Principal
	if user == "" || user == fsm.Everyone || fsm.IsGroup(user) || d.Record.Kind.IsName() {
		return Holder{}, false
	}
	return Holder{User: user, Tenant: d.Tenant}, true
}

// HoldersOf returns the distinct holders of those records that meet a condition.
func HoldersOf(records []*Dirty, isWanted func(*Dirty) bool) (all []Holder) {
	seen := map[Holder]bool{}
	for _, d := range records {
		holder, isPersonal := d.Holder()
		if isPersonal && !seen[holder] && isWanted(d) {
			seen[holder] = true
			all = append(all, holder)
		}
	}
	return all
}
