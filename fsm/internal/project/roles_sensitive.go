package project

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
)

// PutPermission adds a permission, or replaces the one with the same id.
func (p *Draft) PutPermission(permission *Permission) {
	p.permissions.put(permission)
	p.sensitive = withNumber(p.sensitive, permission.number, permission.Sensitive)
}

// escalates reports whether one of these permissions and roles gives a sensitive permission or a right
// of administration.
func (p *Project) escalates(numbers []number) bool {
	if p.IsBuiltIn() {
		return len(numbers) > 0
	}
	return len(p.sensitive) > 0 && slices.ContainsFunc(numbers, func(n number) bool {
		is, _ := p.givesSensitive(n)
		return is
	})
}

// givesSensitive is escalates for one permission or role. It also returns how many roles it has looked at.
func (p *Project) givesSensitive(n number) (is bool, visited int) {
	if !n.IsRole() {
		_, found := slices.BinarySearch(p.sensitive, n)
		return found, 0
	}
	role, ok := p.roles.ByNumber(n)
	if !ok {
		return false, 0
	}
	found, isComplete := p.anyRole(role, func(r eval.Role) bool {
		visited++
		return intersect(p.sensitive, r.Permissions)
	})
	return found || !isComplete, visited // one that was not looked at may have it
}

// intersect reports whether two sets that are in ascending order have a number in common.
func intersect(a, b []number) bool {
	if len(a) > len(b) {
		a, b = b, a
	}
	return slices.ContainsFunc(a, func(n number) bool {
		_, found := slices.BinarySearch(b, n)
		return found
	})
}

// Widens reports whether the new version of a role gives a sensitive permission that the old one did not, or on fewer conditions.
func (p View) Widens(old, role *Role) bool {
	if len(p.sensitive) == 0 {
		return false
	}
	given, _ := p.flatten(role) // which was validated
	if !DropsCondition(old.content().Conditions, role.content().Conditions) {
		had, _ := p.flatten(old)                                   // if that is incomplete, too much counts as new
		if given = packed.Without(given, had); p.HasConditions() { // a new way can bypass the conditions of an included role
			added, _ := p.flatten(&Role{own: role.own, includes: packed.Without(role.includes, old.includes)})
			given = union(given, packed.Without(added, p.flattenUnconditional(old)))
		}
	}
	return p.escalates(given)
}
