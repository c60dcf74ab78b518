package eval

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/packed"
)

// fewRoles is how many included roles a walk visits without allocating.
const fewRoles = 64

// anyIncluded reports whether a test holds for one of these roles, or for one that they include at any depth. It tests each existing role
// once, nearest first, however many paths lead to it. It skips a role whose conditions are not met, and does not follow its includes.
func (e *Evaluator) anyIncluded(roles []packed.Number, test func(Role) bool) bool {
	var space [fewRoles]packed.Number
	var isQueued map[packed.Number]bool // once the queue is too long to search
	queue := append(space[:0], roles...)
	for i := 0; i < len(queue); i++ {
		role, exists := e.Lookup(queue[i])
		if !e.Budget.Spend(1 + len(role.Includes)) {
			return false
		}
		if role.Conditions != nil && (!e.Budget.Spend(len(role.Conditions)) || !e.meets(role.Conditions)) {
			continue
		}
		if exists && test(role) {
			return true
		}
		for _, n := range role.Includes {
			if isQueued == nil && len(queue) > fewRoles {
				isQueued = make(map[packed.Number]bool, 2*len(queue))
				for _, queued := range queue {
					isQueued[queued] = true
				}
			}
			switch {
			case isQueued == nil && !slices.Contains(queue, n):
				queue = append(queue, n)
			case isQueued != nil && !isQueued[n]:
				queue, isQueued[n] = append(queue, n), true
			}
		}
	}
	return false
}

// AnyRole reports whether a test holds for a role, or for one that it includes at any depth.
func (e *Evaluator) AnyRole(role Role, test func(Role) bool) bool {
	return test(role) || len(role.Includes) > 0 && e.anyIncluded(role.Includes, test)
}

// IncludesConditional reports whether a role includes one with conditions, at any depth.
func (e Evaluator) IncludesConditional(role Role) bool {
	e.IgnoreConditions = true
	return len(role.Includes) > 0 && e.anyIncluded(role.Includes, func(r Role) bool { return r.Conditions != nil })
}

// Has reports whether a role has a permission, itself or through an included role, whatever its own conditions are.
func (e *Evaluator) Has(role Role, permission packed.Number) bool {
	return role.Has(permission) || len(role.Includes) > 0 && e.anyIncluded(role.Includes, func(r Role) bool { return r.Has(permission) })
}

// Flatten returns the permissions of a role and of the roles that it includes, in ascending order. Some may be deleted. Do not change the
// result.
func (e *Evaluator) Flatten(role Role) []packed.Number {
	if len(role.Includes) == 0 {
		return role.Permissions
	}
	all, distinct := slices.Clone(role.Permissions), len(role.Permissions)
	e.anyIncluded(role.Includes, func(r Role) bool {
		if all = append(all, r.Permissions...); len(all) > 2*distinct+1024 { // many roles can repeat the same permissions
			slices.Sort(all)
			all = slices.Compact(all)
			distinct = len(all)
		}
		return !e.Budget.Spend(len(r.Permissions))
	})
	slices.Sort(all)
	return slices.Compact(all)
}
