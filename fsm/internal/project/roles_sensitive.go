package project

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
)

// Escalates reports whether one of these permissions and roles gives a sensitive permission or an admin permission.
func (p View) Escalates(numbers []number) bool {
	if p.IsBuiltIn() {
		return len(numbers) > 0
	}
	return len(p.sensitive) > 0 && slices.ContainsFunc(numbers, func(n number) bool {
		is, _ := p.GivesSensitive(n)
		return is
	})
}

// GivesSensitive is Escalates for one permission or role. It also returns how many roles it has visited.
func (p View) GivesSensitive(n number) (is bool, visited int) {
	if !n.IsRole() {
		return among(p.sensitive)(n), 0
	}
	role, ok := p.roles.ByNumber(n)
	if !ok {
		return false, 0
	}
	found, isComplete := p.anyRole(role, func(r eval.Role) bool {
		visited++
		return intersect(p.sensitive, r.Permissions)
	})
	return found || !isComplete, visited // an unvisited role may have it
}

// intersect reports whether two sets that are in ascending order have a number in common.
func intersect(a, b []number) bool {
	if len(a) > len(b) {
		a, b = b, a
	}
	return slices.ContainsFunc(a, among(b))
}

// Widens reports whether the new version of a role gives a sensitive permission that the old one did not, or on fewer conditions.
func (p View) Widens(old, role *Role) bool {
	if len(p.sensitive) == 0 {
		return false
	}
	given, _ := p.Flatten(role) // which was validated
	if !DropsCondition(old.content().Conditions, role.content().Conditions) {
		had, _ := p.Flatten(old)                                   // if that is incomplete, too much counts as new
		if given = packed.Without(given, had); p.HasConditions() { // a new way can bypass the conditions of an included role
			added, _ := p.Flatten(&Role{own: role.own, includes: packed.Without(role.includes, old.includes)})
			given = union(given, packed.Without(added, p.FlattenUnconditional(old)))
		}
	}
	return p.Escalates(given)
}
