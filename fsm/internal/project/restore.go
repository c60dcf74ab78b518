package project

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// RolesOnConditions returns the roles with conditions, and then those that include one at any depth.
func (p View) RolesOnConditions() []number {
	all, seen := slices.Collect(p.conditional.All()), map[number]bool{}
	for i := 0; i < len(all); i++ {
		for n := range p.includersOf(all[i]) {
			if !seen[n] && !p.conditional.Has(n) {
				all, seen[n] = append(all, n), true
			}
		}
	}
	return all
}

// BypassesConditions reports whether a role has a new way to a permission that its version in another state has only on the conditions of
// included roles.
func (p View) BypassesConditions(role *Role, old *Project, was *Role) bool {
	added := &Role{own: role.own}
	for _, included := range p.IncludedRoles(role) {
		if same, ok := SameRecord(old.roles, included); !ok || !slices.Contains(was.includes, same.number) {
			added.includes = append(added.includes, included.number)
		}
	}
	given, _ := p.Flatten(added)
	had, _ := ViewOf(old).Flatten(was)
	return slices.ContainsFunc(old.permissions.Existing(packed.Without(had, ViewOf(old).FlattenUnconditional(was))), func(x *Permission) bool {
		same, ok := SameRecord(p.permissions, x)
		return ok && p.isAmong(same, given)
	})
}

// SameRecord finds a permission or role of another state by its ID, or else by its name.
func SameRecord[T CatalogueRecord](c catalogue[T], other T) (T, bool) {
	id, name, _ := other.identity()
	if same, ok := c.ByID(id); ok {
		return same, true
	}
	return c.ByName(name)
}

// ExpiryOfSame looks up a record that expires in a project of another state. It returns its expiry here, or 0, and whether the project has
// the record.
func (p View) ExpiryOfSame(other *Project, e Ending) (until int64, ok bool) {
	var n number
	switch {
	case e.Key != nil:
		key, ok := p.keys.Get(e.Key.place())
		if !ok || key.Invalidated {
			return 0, false
		}
		return key.Until, true
	case e.Link.Child != "":
		link, ok := p.SameLink(other, e.Link)
		return p.LinkEnd(link), ok
	case e.Group != "":
		return p.MembershipEnd(e.Principal, e.Group), p.IsMember(e.Principal, e.Group)
	case e.Role != nil:
		role, ok := SameRecord(p.roles, e.Role)
		if !ok {
			return 0, false
		}
		n = role.number
	default:
		permission, ok := SameRecord(p.permissions, e.Permission)
		if !ok {
			return 0, false
		}
		n = permission.number
	}
	value, _ := p.grantsOf(e.Principal).Get(e.Principal, e.URI)
	return p.expiries.Of(GrantExpiry(e.Principal, e.URI, n)), slices.Contains(packed.Set(value).Numbers(), n)
}

// SameLink looks up a link of a project in another state, which can number its permissions and roles differently.
func (p *Project) SameLink(other *Project, link Link) (_ Link, exists bool) {
	pass, role := other.LimitsOf(link)
	hasPass, hasRole := true, true
	if pass != nil {
		pass, hasPass = SameRecord(p.permissions, pass)
	}
	if role != nil {
		role, hasRole = SameRecord(p.roles, role)
	}
	link.Limits = LimitsWith(pass, role)
	return link, hasPass && hasRole && p.HasLink(link)
}

// DescribeEnding describes what expires, without the principal, or without the child of a link.
func DescribeEnding(e Ending) string {
	switch {
	case e.Key != nil:
		return "key " + e.Key.Name
	case e.Link.Child != "":
		return "link to " + e.Link.Parent
	case e.Group != "":
		return "membership of " + e.Group
	case e.Role != nil:
		return "role " + e.Role.Name + " on " + e.URI
	}
	return "permission " + e.Permission.Name + " on " + e.URI
}

// SameStops yields the stops on resources of a project in another state, with the numbers that their permissions have here. A stop loses
// the permissions that this project lacks, which come with it. It may be empty then: it never widens to all.
func (p View) SameStops(other *Project) iter.Seq2[StoredStop, []*Permission] {
	return func(yield func(StoredStop, []*Permission) bool) {
		for s := range base.Mapped(ViewOf(other).ResourceStopIndex().Grants(index.Grant{}), storedStop) {
			var numbers []number
			var lost []*Permission
			for _, permission := range other.permissions.Existing(s.Permissions.Numbers()) {
				if same, ok := SameRecord(p.permissions, permission); ok {
					numbers = append(numbers, same.number)
				} else {
					lost = append(lost, permission)
				}
			}
			if s.Permissions = packed.Make(numbers); !yield(s, lost) {
				return
			}
		}
	}
}

// LostRequirements returns the requirements that a permission of another state has, and its counterpart here does not.
func (p View) LostRequirements(permission *Permission, old *Project, was *Permission) []RequiredPermission {
	return slices.DeleteFunc(old.Requirements(was), func(r RequiredPermission) bool {
		var here []Alternative // without those whose permission does not exist here
		for _, a := range r.Alternatives() {
			if a.Conditions != nil {
				here = append(here, a)
			} else if same, ok := SameRecord(p.permissions, base.Must(old.permissions.ByID(a.ID))); ok {
				here = append(here, Alternative{ID: same.ID, On: a.On})
			}
		}
		resolved, _, _ := p.resolveRequirement(here)
		return resolved.followsFrom(p.requirements.directOf(permission.number))
	})
}
