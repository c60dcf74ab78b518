package project

import (
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
)

// A role stores its own permissions and the roles that it includes, and the evaluator follows those. So changing a role does not change
// the roles that include it.

// roleIndexes are derived from the roles of a project. Snapshots omit them.
type roleIndexes struct {
	composed    base.NumberSet[number] // the roles that include others
	conditional base.NumberSet[number] // the roles with conditions
	inclusions  base.NumberSet[uint64] // see inclusion; the included role may be deleted
	userValues  base.OrderedSet        // see userValue
	// flattened has all permissions of each composed role, so that checks need not follow includes. It is nil if the project has more
	// than MaxComposedRoles of them, and so is a list of more than maxFlattened, or of a role that includes one with conditions.
	// Each change makes a new map.
	flattened map[number][]number
}

// maxFlattened leaves room for the deleted permissions of the largest role that can be written.
const maxFlattened = base.MaxRolePermissions + base.MaxDeletions

// inclusion returns a key that sorts by the included role.
func inclusion(included, includer number) uint64 { return uint64(included)<<32 | uint64(includer) }

// userValue returns the key of a value that a role compares with the principal. It sorts by the value's name.
func userValue(name string, role number) string { return fmt.Sprintf("%s %d", name, role) }

func (x roleIndexes) copy() roleIndexes {
	return roleIndexes{x.composed.Copy(), x.conditional.Copy(), x.inclusions.Copy(), x.userValues.Copy(), x.flattened}
}

// indexRole indexes the new version of a role in place of the old one. Either is empty if there is none.
func (x *roleIndexes) indexRole(n number, old, role *Role) {
	for _, included := range packed.Without(old.includes, role.includes) {
		x.inclusions.Set(inclusion(included, n), false)
	}
	for _, included := range role.includes {
		x.inclusions.Set(inclusion(included, n), true)
	}
	for i, c := range slices.Concat(old.conditions, role.conditions) {
		if c.IsPrincipal {
			x.userValues.Set(userValue(c.Name, n), i >= len(old.conditions))
		}
	}
	x.composed.Set(n, len(role.includes) > 0)
	x.conditional.Set(n, len(role.conditions) > 0)
}

// includersOf yields the roles that include a role directly, in ascending order.
func (x *roleIndexes) includersOf(n number) iter.Seq[number] {
	return func(yield func(number) bool) {
		for key := range x.inclusions.From(inclusion(n, 0)) {
			if number(key>>32) != n || !yield(number(key)) {
				return
			}
		}
	}
}

// Includers yields the roles that directly include the one with this number.
func (p View) Includers(n number) iter.Seq[*Role] {
	return base.Mapped(p.includersOf(n), func(includer number) *Role { return base.Must(p.roles.ByNumber(includer)) })
}

// Including returns a role that includes the one with this number, or nil.
func (p View) Including(n number) *Role {
	for includer := range p.includersOf(n) {
		return base.Must(p.roles.ByNumber(includer))
	}
	return nil
}

// storeRole adds a role, or replaces the one with the same ID.
func (p *Project) storeRole(r *Role) {
	if len(r.includes) == 0 {
		r.includes = nil // as in a state from a snapshot
	}
	if s := p.split(); s != nil {
		r.own = s.in(r.own)
	}
	old, ok := p.roles.ByNumber(r.number)
	if !ok {
		old = &Role{}
	}
	p.roles.put(r)
	p.indexRole(r.number, old, r)
	p.reflatten(r.number)
}

// reflatten updates the flattened lists after a role has changed.
func (p *Project) reflatten(changed number) {
	if p.flattened == nil || !p.hasFewComposed() {
		p.flattenAll()
		return
	}
	includers := p.allIncluders(changed)
	if _, ok := p.flattened[changed]; !ok && !p.composed.Has(changed) && len(includers) == 0 {
		return
	}
	p.flattened = maps.Clone(p.flattened)
	delete(p.flattened, changed)
	for _, r := range includers {
		delete(p.flattened, r.number)
	}
	p.resolve(changed)
	for _, r := range includers {
		p.resolve(r.number)
	}
}

func (p *Project) hasFewComposed() bool {
	return p.composed.Len() > 0 && p.composed.Len() <= base.MaxComposedRoles
}

func (p *Project) flattenAll() {
	if p.flattened = nil; p.hasFewComposed() {
		p.flattened = make(map[number][]number, p.composed.Len())
		for n := range p.composed.All() {
			p.resolve(n)
		}
	}
}

// resolve returns all permissions of a role, unless it can have no flattened list, and adds the lists that are missing for it.
func (p *Project) resolve(n number) (all []number, ok bool) {
	if all, isKnown := p.flattened[n]; isKnown {
		return all, all != nil
	}
	role, exists := p.roles.ByNumber(n)
	if !exists {
		return nil, true
	}
	if all = role.own; len(role.includes) == 0 {
		return all, true
	}
	for _, included := range role.includes {
		more, ok := p.resolve(included)
		if all = union(all, more); !ok || p.conditional.Has(included) || len(all) > maxFlattened {
			all = nil
			break
		}
	}
	p.flattened[n] = slices.Clone(all) // without the spare capacity of the union
	return all, all != nil
}

// allIncluders returns the roles that include a role at any depth. The project must have few composed roles. Below LevelOfScopes, the order
// decides which role an error names.
func (p *Project) allIncluders(n number) (all []*Role) {
	if !hasAny(p.includersOf(n)) {
		return nil
	}
	found := map[number]bool{n: true}
	isFound := func(n number) bool { return found[n] }
	for before := -1; before < len(all); { // until no more include one of them
		before = len(all)
		for other := range p.composed.All() {
			if role := base.Must(p.roles.ByNumber(other)); !found[other] && slices.ContainsFunc(role.includes, isFound) {
				found[other], all = true, append(all, role)
			}
		}
	}
	return all
}

// finishRoles completes the indexes of a project whose roles come from a snapshot. It fails if the includes form a cycle.
func (p *Project) finishRoles() error {
	waiting := map[number]int{} // for how many of the composed roles that it includes
	var ready []number
	for n := range p.composed.All() {
		for includer := range p.includersOf(n) {
			waiting[includer]++
		}
	}
	for n := range p.composed.All() {
		if waiting[n] == 0 {
			ready = append(ready, n)
		}
	}
	for ; len(ready) > 0 && len(waiting) > 0; ready = ready[1:] {
		for includer := range p.includersOf(ready[0]) {
			if waiting[includer]--; waiting[includer] == 0 {
				delete(waiting, includer)
				ready = append(ready, includer)
			}
		}
	}
	if len(waiting) > 0 {
		role := base.Must(p.roles.ByNumber(slices.Min(slices.Collect(maps.Keys(waiting)))))
		return fmt.Errorf("role %q includes itself, or a role that does", role.Name)
	}
	p.flattenAll()
	return nil
}

// rule returns what the evaluator needs to know of the role.
func (r *Role) rule() eval.Role {
	return eval.Role{Permissions: r.own, Includes: r.includes, Conditions: r.conditions}
}

// RoleHas reports whether a role has a permission, whatever its conditions are.
func (p *Project) RoleHas(r *Role, wanted *Permission) bool {
	return p.evaluator(&AnyCondition).ItemGives(r.number, wanted.target())
}

// roleHas reports whether a role has a permission, itself or through an included role.
func (p *Project) roleHas(r *Role, permission number) bool {
	return p.evaluator(&AnyCondition).Has(r.rule(), permission)
}

// roleNumbers returns the permissions of a role and of those that it includes, in ascending order. Some may be deleted.
func (p *Project) roleNumbers(r *Role) []number { return p.evaluator(&AnyCondition).Flatten(r.rule()) }

// unconditionalNumbers is roleNumbers without the permissions that depend on the conditions of an included role.
func (p *Project) unconditionalNumbers(r *Role) []number {
	return p.evaluator(&noCondition).Flatten(r.rule())
}

// IncludesConditional reports whether a role includes one with conditions, at any depth.
func (p *Project) IncludesConditional(r *Role) bool {
	return p.HasConditions() && p.evaluator(&AnyCondition).IncludesConditional(r.rule())
}

// ConditionalPermissions returns the permissions that a role has only on the conditions of included roles, sorted by name.
func (p *Project) ConditionalPermissions(r *Role) []*Permission {
	if !p.IncludesConditional(r) {
		return nil
	}
	all := packed.Without(p.roleNumbers(r), p.unconditionalNumbers(r))
	p.budget.Spend(ResolveSteps * len(all))
	return p.permissions.Existing(all)
}

// Size returns the approximate number of the role's own permissions: deleted ones may count for a while. See also Project.RoleSize.
func (r *Role) Size() int { return len(r.own) }

// RoleSize returns the approximate number of a role's permissions, counting included roles: deleted ones may count for a while.
func (p *Project) RoleSize(r *Role) int { return len(p.roleNumbers(r)) }

// HasOwn reports whether a permission is one of the role's own, which it has whatever roles it includes.
func (r *Role) HasOwn(permission *Permission) bool { return r.rule().Has(permission.number) }

// IncludedRoles returns the roles that a role includes, sorted by name.
func (p *Project) IncludedRoles(r *Role) []*Role { return p.roles.Existing(r.includes) }

// InheritedPermissions returns those of RolePermissions that a role has from included roles alone, sorted by name.
func (p *Project) InheritedPermissions(r *Role) []*Permission {
	return p.permissions.Existing(packed.Without(p.unconditionalNumbers(r), r.own))
}

// maxInside limits the result of RolesInside.
const maxInside = 10

// RolesInside returns the roles through which a role has a permission: one that it includes, one in that, and so on. It
// returns nil if the permission is its own.
func (p *Project) RolesInside(r *Role, wanted *Permission) (all []*Role) {
	for len(all) < maxInside && p.budget.Spend(1+ResolveSteps*len(r.includes)) && !r.HasOwn(wanted) {
		included := p.IncludedRoles(r)
		i := slices.IndexFunc(included, func(r *Role) bool { return p.roleHas(r, wanted.number) })
		if i < 0 {
			break
		}
		r = included[i]
		all = append(all, r)
	}
	return all
}
