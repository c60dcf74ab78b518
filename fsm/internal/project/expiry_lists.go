package project

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/packed"
)

// An Ending is something that expires: a permission or role of a grant, a membership, a link, or a key.
type Ending struct {
	Time       int64 // in Unix milliseconds
	Principal  string
	URI        string      // of the grant
	Permission *Permission // of the grant, unless it is a role
	Role       *Role
	Group      string // of the membership
	Link       Link   // its Child is empty for anything else
	Key        *Key
	Place      string // its position in the list, for pagination
}

// Endings yields what expires in the project by a time, the earliest first, starting after a Place. It omits deleted records.
func (p *Project) Endings(after string, by int64) iter.Seq[Ending] {
	return func(yield func(Ending) bool) {
		if p.expiries == nil {
			return
		}
		p.expiries.queue.Ascend(after, func(place string) bool {
			if timeOf(place) > by || !p.budget.Spend(expirySteps) {
				return false
			}
			found, ok := p.resolveExpiry(ExpiryName(place[timeBytes:]))
			found.Time, found.Place = timeOf(place), place
			return place == after || !ok || yield(found)
		})
	}
}

// expirySteps is the cost of resolving an expiry.
const expirySteps = 6

func (p *Project) resolveExpiry(name ExpiryName) (e Ending, ok bool) {
	switch name[0] {
	case GrantTag:
		var n number
		e.Principal, e.URI, n = name.Grant()
		if n.IsRole() {
			e.Role, ok = p.roles.ByNumber(n)
		} else {
			e.Permission, ok = p.permissions.ByNumber(n)
		}
		return e, ok && !p.isDeletedGroup(e.Principal)
	case LinkTag:
		e.Link = name.Link()
		return e, !p.isHidden(e.Link.Limits)
	case MembershipTag:
		e.Principal, e.Group = name.Membership()
		return e, !p.isDeletedGroup(e.Principal) && !p.isDeletedGroup(e.Group)
	}
	e.Key = base.Must(p.keys.Get(name.KeyPlace()))
	e.Principal = KeyPrincipal(e.Key.ID)
	return e, true
}

// RoleEnd returns when a principal's role on exactly this canonical URI expires, in Unix milliseconds, or 0 if it does not.
func (p *Project) RoleEnd(principal, uri string, r *Role) int64 {
	return p.expiries.Of(GrantExpiry(principal, uri, r.number))
}

// PermissionEnd is RoleEnd for a permission.
func (p *Project) PermissionEnd(principal, uri string, x *Permission) int64 {
	return p.expiries.Of(GrantExpiry(principal, uri, x.number))
}

// MembershipEnd returns when a membership expires, or 0 if it does not expire.
func (p *Project) MembershipEnd(member, group string) int64 {
	return p.expiries.Of(MembershipExpiry(member, group))
}

// GrantEnd returns the earliest expiry of a grant's permissions and roles, or 0 if none of them expires.
func (p *Project) GrantEnd(g Grant) (first int64) {
	for _, expiry := range p.expiriesOf(g) {
		first = earlier(first, expiry)
	}
	return first
}

// expiriesOf returns the expiries of a grant's permissions and roles.
func (p *Project) expiriesOf(g Grant) (all []int64) {
	if !p.HasEnds() {
		return nil
	}
	for _, x := range g.Permissions {
		all = append(all, p.PermissionEnd(g.Principal, g.URI, x))
	}
	for _, r := range g.Roles {
		all = append(all, p.RoleEnd(g.Principal, g.URI, r))
	}
	return all
}

// earlier returns the earlier of two expiries. 0 stands for no expiry.
func earlier(a, b int64) int64 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// IsLater reports whether until is later than an existing expiry. 0, for no expiry, is later than any time.
func IsLater(until, expiry int64) bool { return expiry != 0 && (until == 0 || until > expiry) }

// SourceEnd returns when a principal's access through a source expires, or 0 if it does not. That is when the last permission or role of
// the grant expires, or the first membership or link in the chains.
func (p *Project) SourceEnd(principal string, by Source) (expiry int64) {
	if !p.HasEnds() {
		return 0
	}
	if all := p.expiriesOf(by.Grant); len(all) > 0 && slices.Min(all) > 0 {
		expiry = slices.Max(all)
	}
	for _, group := range by.Groups {
		expiry = earlier(expiry, p.MembershipEnd(principal, group))
		principal = group
	}
	for _, link := range by.Links {
		expiry = earlier(expiry, p.LinkEnd(link))
	}
	return expiry
}

// HasEnds reports whether anything in the project expires.
func (p *Project) HasEnds() bool { return p.expiries.First() != 0 }

// SplitExpiring passes each permission or role of a grant that expires to a function, and returns the value without them.
func (p View) SplitExpiring(principal, pattern, value string, each func(value string, until int64)) (permanent string) {
	var expiring []number
	for n, until := range p.expiries.OfGrant(principal, pattern) {
		expiring = append(expiring, n)
		each(string(packed.Make([]number{n})), until)
	}
	if len(expiring) == 0 {
		return value
	}
	p.budget.Spend(len(expiring))
	slices.Sort(expiring)
	return string(packed.Make(packed.Without(packed.Set(value).Numbers(), expiring)))
}
