package project

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
)

// A roleWalk follows includes for one step of a command. It ignores the flattened lists, and gives up after MaxComposedRoles roles that
// include others. Below LevelOfScopes, a project cannot have more, so it never gives up there.
type roleWalk struct {
	project  *Project
	composed int
}

func (w *roleWalk) lookup(n number) (eval.Role, bool) {
	role, ok := w.project.roles.ByNumber(n)
	if ok && len(role.includes) > 0 {
		w.composed++
	}
	if !ok || !w.isComplete() {
		return eval.Role{}, false
	}
	return role.rule(), true
}

func (w *roleWalk) isComplete() bool { return w.composed <= base.MaxComposedRoles }

// Flatten returns the permissions of a role and of those that it includes, for commands. If it includes too many, the result is incomplete.
func (p View) Flatten(r *Role) (all []number, isComplete bool) {
	walk := roleWalk{project: p.Project}
	all = (&eval.Evaluator{Lookup: walk.lookup, IgnoreConditions: true}).Flatten(r.rule())
	return all, walk.isComplete()
}

// FlattenUnconditional is Flatten without the permissions that depend on the conditions of an included role.
func (p View) FlattenUnconditional(r *Role) []number {
	walk := roleWalk{project: p.Project}
	return (&eval.Evaluator{Lookup: walk.lookup}).Flatten(r.rule())
}

// anyRole reports whether a test holds for a role or for one that it includes. If it includes too many, only some are tested.
func (p *Project) anyRole(r *Role, test func(eval.Role) bool) (holds, isComplete bool) {
	walk := roleWalk{project: p}
	holds = (&eval.Evaluator{Lookup: walk.lookup, IgnoreConditions: true}).AnyRole(r.rule(), test)
	return holds, walk.isComplete()
}

// includes reports whether a role is among these, or in one of them. If they include too many to tell, RequireNesting rejects them.
func (p *Project) includes(roles []number, wanted number) bool {
	found, _ := p.anyRole(&Role{includes: roles}, func(r eval.Role) bool { return slices.Contains(r.Includes, wanted) })
	return found
}

// RequireNesting fails if a role includes more roles than a command can follow.
func (p View) RequireNesting(r *Role) *Error {
	if _, isComplete := p.anyRole(r, func(eval.Role) bool { return false }); !isComplete {
		return base.TooManyNestedRoles.With(r.Name, base.MaxComposedRoles)
	}
	return nil
}

// swept returns the role without some of its own permissions and included roles.
func (r *Role) swept(isGone func(number) bool) *Role {
	if !slices.ContainsFunc(r.own, isGone) && !slices.ContainsFunc(r.includes, isGone) {
		return r
	}
	next := *r
	next.own, next.includes = slices.DeleteFunc(slices.Clone(r.own), isGone), slices.DeleteFunc(slices.Clone(r.includes), isGone)
	return &next
}

// requireFits fails if a role has too many permissions, counting included roles.
func (p View) requireFits(r *Role) *Error {
	all, _ := p.Flatten(r)
	if n := p.countExisting(all); n > base.MaxRolePermissions {
		return base.RoleTooLarge.With(r.Name, n, base.MaxRolePermissions)
	}
	return nil
}

// countExisting returns how many of the permissions exist. Up to MaxRolePermissions, it may count deleted ones too.
func (p *Project) countExisting(permissions []number) int {
	if len(permissions) <= base.MaxRolePermissions {
		return len(permissions)
	}
	return len(slices.DeleteFunc(slices.Clone(permissions), p.isDeleted))
}

// deletedButKept returns those of the permissions or roles that were deleted, and can be restored.
func (d *Draft) deletedButKept(numbers []number) []number {
	return d.withNewestDeleted(slices.DeleteFunc(slices.Clone(numbers), func(n number) bool { return d.deletions.Of(n) == nil }))
}

// among returns a function that reports whether a sorted list has a number.
func among(sorted []number) func(number) bool {
	return func(n number) bool {
		_, found := slices.BinarySearch(sorted, n)
		return found
	}
}

// union merges two sorted sets. The result is never nil, since snapshots distinguish nil from empty.
func union(a, b []number) []number {
	all := make([]number, 0, len(a)+len(b))
	for len(a) > 0 && len(b) > 0 {
		switch {
		case a[0] < b[0]:
			all, a = append(all, a[0]), a[1:]
		case a[0] > b[0]:
			all, b = append(all, b[0]), b[1:]
		default:
			all, a, b = append(all, a[0]), a[1:], b[1:]
		}
	}
	return append(append(all, a...), b...)
}

// withNumber returns a sorted list with a number, or without it.
func withNumber(all []number, n number, isIn bool) []number {
	place, was := slices.BinarySearch(all, n)
	switch {
	case isIn && !was:
		return slices.Insert(slices.Clone(all), place, n)
	case !isIn && was:
		return slices.Delete(slices.Clone(all), place, place+1)
	}
	return all
}

// IncludedRoles are the roles that a role includes.
type IncludedRoles struct {
	Roles []ID `msgpack:"roles"`
	// ListedAreDirect makes all listed permissions the role's own, even those that these roles have. From level 34 on.
	ListedAreDirect bool `msgpack:"listed_are_direct,omitempty"`
}

// Compose validates a role, and sets its permissions and included roles. The old role may be nil. redact gets the errors that name another role.
//
// A client that knows nothing of included roles sends all permissions that it was shown. So those that come from an
// included role do not become the role's own. If they come on conditions, a client that names the included roles can make them so.
func (d *Draft) Compose(role, old *Role, permissions []ID, includes *IncludedRoles, level uint32, redact func(*Error) *Error) *Error {
	if err := ValidateRole(role, level); err != nil {
		return err
	}
	if len(permissions) > base.MaxRolePermissions {
		return base.RoleTooLarge.With(role.Name, len(permissions), base.MaxRolePermissions)
	}
	numbers, err := NumbersOf(d.permissions, base.PermissionNotFound, permissions)
	if err != nil {
		return err
	}
	if old == nil {
		old = &Role{}
	}
	role.conditions = old.conditions // which SetConditions changes
	if role.includes = old.includes; includes != nil {
		if role.includes, err = d.included(old, includes.Roles, level); err != nil {
			return err
		}
	}
	if err := d.RequireNesting(role); err != nil {
		return err
	}
	inherited, _ := d.Flatten(&Role{includes: role.includes})
	ignored := inherited
	if includes != nil && includes.ListedAreDirect {
		if err := base.RequireLevel(level, base.LevelOfConditionalWrites); err != nil {
			return err
		}
		ignored = nil
	} else if includes != nil && d.HasConditions() {
		ignored = d.FlattenUnconditional(&Role{includes: role.includes})
	}
	slices.Sort(numbers)
	role.own = union(packed.Without(numbers, packed.Without(ignored, old.own)), d.deletedButKept(old.own))
	if err := d.RequireIncludersFit(role, level); err != nil {
		return redact(err)
	}
	// From LevelOfScopes on, a role can outgrow the limit through a role that it includes. It can still be edited then, but not grow.
	if n := d.countExisting(union(role.own, inherited)); n > base.MaxRolePermissions {
		if had, _ := d.Flatten(old); level < base.LevelOfScopes || n > d.countExisting(had) {
			return base.RoleTooLarge.With(role.Name, n, base.MaxRolePermissions)
		}
	}
	return d.RequireRoomForSplit(role.Name, role.own)
}

// included returns the numbers of the roles that a role is to include. The old role has no number if it is new.
func (d *Draft) included(old *Role, ids []ID, level uint32) ([]number, *Error) {
	if err := base.RequireLevel(level, base.LevelOfGroups); err != nil {
		return nil, err
	}
	numbers, err := NumbersOf(d.roles, base.RoleNotFound, ids)
	if err != nil {
		return nil, err
	}
	slices.Sort(numbers)
	numbers = slices.Compact(numbers)
	for _, n := range numbers {
		if role := base.Must(d.roles.ByNumber(n)); len(role.conditions) > 0 && level < base.LevelOfComparisons {
			return nil, base.ConditionNotIncluded.With(role.Name)
		}
	}
	switch {
	case len(numbers) > base.MaxIncludedRoles:
		return nil, base.TooManyIncluded.With(len(numbers), base.MaxIncludedRoles)
	case len(numbers) > 0 && len(old.includes) == 0 && !d.mayComposeMore(level):
		return nil, base.TooManyComposed.With(d.Name, base.MaxComposedRoles)
	case old.number != 0 && d.includes(numbers, old.number):
		return nil, base.RoleInItself.With(old.Name)
	}
	return union(numbers, d.deletedButKept(old.includes)), nil
}

// mayComposeMore reports whether one more role of the project can include others.
func (d *Draft) mayComposeMore(level uint32) bool {
	return level >= base.LevelOfScopes || d.composed.Len() < base.MaxComposedRoles
}

// RequireIncludersFit fails if the new version of a role would make one that includes it too large. From LevelOfScopes on, it does not
// look at them: there can be any number, and none may block the change.
func (d *Draft) RequireIncludersFit(role *Role, level uint32) *Error {
	if level >= base.LevelOfScopes || d.Including(role.number) == nil {
		return nil
	}
	next := ViewOf(new(d.own))
	next.roles, next.roleIndexes = next.roles.copy(), next.roleIndexes.copy()
	next.storeRole(new(*role))
	for _, includer := range next.allIncluders(role.number) {
		if err := next.requireFits(includer); err != nil {
			return err
		}
	}
	return nil
}
