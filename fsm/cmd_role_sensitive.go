package fsm

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
)

// markSensitive marks a permission as sensitive or not, unless that should stay as it is.
func (b *batch) markSensitive(d *projectDraft, p *Permission, sensitive *bool) *Error {
	if sensitive == nil {
		return nil
	}
	if err := b.requireLevel(levelOfHistory); err != nil {
		return err
	}
	if *sensitive && !p.Sensitive && d.SensitiveCount() >= MaxSensitivePermissions {
		return tooManySensitive.with(d.Name, d.SensitiveCount())
	}
	p.Sensitive = *sensitive
	return nil
}

// putPermission adds a permission, or replaces the one with the same id.
func (p *Project) putPermission(permission *Permission) {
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
	role, ok := p.roles.byNumber(n)
	if !ok {
		return false, 0
	}
	found, isComplete := p.anyRole(role, func(r eval.Role) bool {
		visited++
		return intersect(p.sensitive, r.Permissions)
	})
	return found || !isComplete, visited // one that was not looked at may have it
}

// escalations remember, for one command, which roles that include others give a sensitive permission.
type escalations struct {
	catalogues catalogueVersion
	byRole     map[number]bool
	visited    int // roles, in all projects
}

// escalates is Project.escalates for many grants, which would otherwise follow the includes of the same roles again and again. From
// levelOfScopes on, once a command has visited maxVisitedRoles, every further role that includes others counts as an escalation.
func (b *batch) escalates(d *projectDraft, numbers []number) bool {
	if d.SensitiveCount() == 0 || d.ComposedRoles().len() == 0 {
		return d.escalates(numbers)
	}
	known := &b.escalations
	if known.catalogues != d.catalogueVersion() {
		*known = escalations{d.catalogueVersion(), map[number]bool{}, known.visited}
	}
	return slices.ContainsFunc(numbers, func(n number) bool {
		if !d.ComposedRoles().has(n) {
			return d.escalates([]number{n})
		}
		is, isKnown := known.byRole[n]
		if isKnown {
			return is
		}
		if known.visited >= maxVisitedRoles && b.state.Level >= levelOfScopes {
			return true
		}
		is, visited := d.givesSensitive(n)
		known.byRole[n], known.visited = is, known.visited+visited
		return is
	})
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

// widens reports whether the new version of a role gives a sensitive permission that the old one did not, or on fewer conditions.
func (p *Project) widens(old, role *Role) bool {
	if len(p.sensitive) == 0 {
		return false
	}
	given, _ := p.flatten(role) // which was validated
	if !dropsCondition(old.content().Conditions, role.content().Conditions) {
		had, _ := p.flatten(old)                                   // if that is incomplete, too much counts as new
		if given = packed.Without(given, had); p.HasConditions() { // a new way can bypass the conditions of an included role
			added, _ := p.flatten(&Role{own: role.own, includes: packed.Without(role.includes, old.includes)})
			given = union(given, packed.Without(added, p.flattenUnconditional(old)))
		}
	}
	return p.escalates(given)
}
