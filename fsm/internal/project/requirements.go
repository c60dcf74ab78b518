package project

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
)

// requirements has the requirements of a project's permissions. It is immutable, and nil if there are none. A required permission cannot be
// deleted, and a deleted one loses its own requirements, so there are no dead numbers.
type requirements struct {
	rules      base.NumberMap[number, *rule] // by the permission that requires
	requiredBy base.NumberSet[uint64]        // see inclusion
	userValues base.OrderedSet               // see userValue
	bytes      int64
}

// of returns the rule of a permission, or nil.
func (r *requirements) of(permission number) (found *rule) {
	if r != nil {
		found, _ = r.rules.Get(permission)
	}
	return found
}

func (r *requirements) directOf(permission number) []requirement {
	if found := r.of(permission); found != nil {
		return found.direct
	}
	return nil
}

// namedBy returns the permissions that one requires directly, also as alternatives.
func (r *requirements) namedBy(permission number) (all []number) {
	for _, a := range slices.Concat(r.directOf(permission)...) {
		if a.conditions == nil {
			all = append(all, a.permission)
		}
	}
	return all
}

// bytesOfRequirements is what the requirements of one permission count as in quotas. It is part of level 25.
func bytesOfRequirements(direct []requirement) (bytes int64) {
	const ruleBytes, requirementBytes = 3000, 50 // with the most terms
	for _, a := range slices.Concat(direct...) {
		if bytes += requirementBytes + TextBytes(a.on); a.conditions != nil {
			bytes += 2*TextBytes(a.conditions.text) + bytesOfConditions(a.conditions.all)
		}
	}
	return bytes + ruleBytes*int64(min(len(direct), 1))
}

func (r *requirements) size() int64 {
	if r == nil {
		return 0
	}
	return r.bytes
}

// copy returns requirements that set and derive can change.
func (r *requirements) copy() *requirements {
	if r == nil {
		return &requirements{rules: base.NumberMap[number, *rule]{}.Copy()}
	}
	return &requirements{r.rules.Copy(), r.requiredBy.Copy(), r.userValues.Copy(), r.bytes}
}

// orNil returns nil if there are none, so that checks skip them.
func (r *requirements) orNil() *requirements {
	if r == nil || r.rules.Len() == 0 {
		return nil
	}
	return r
}

// set replaces the sorted requirements of a permission. Call derive afterwards, for it and its dependents.
func (r *requirements) set(permission number, direct []requirement) {
	old := r.directOf(permission)
	for i, required := range slices.Concat(old, direct) {
		for _, a := range required {
			if a.conditions == nil {
				r.requiredBy.Set(inclusion(a.permission, permission), i >= len(old))
				continue
			}
			for _, c := range a.conditions.all {
				if c.IsPrincipal {
					r.userValues.Set(userValue(c.Name, permission), i >= len(old))
				}
			}
		}
	}
	if r.bytes += bytesOfRequirements(direct) - bytesOfRequirements(old); len(direct) == 0 {
		r.rules.Delete(permission)
	} else {
		r.rules.Set(permission, &rule{direct: direct})
	}
}

// requiring yields the permissions that require one directly, in ascending order.
func (r *requirements) requiring(permission number) iter.Seq[number] {
	return func(yield func(number) bool) {
		if r == nil {
			return
		}
		for key := range r.requiredBy.From(inclusion(permission, 0)) {
			if number(key>>32) != permission || !yield(number(key)) {
				return
			}
		}
	}
}

// withDependents returns a permission, and then all that require it, directly or through others.
func (r *requirements) withDependents(permission number) []number {
	all, seen := []number{permission}, map[number]bool{permission: true}
	for i := 0; i < len(all); i++ {
		for other := range r.requiring(all[i]) {
			if !seen[other] {
				all, seen[other] = append(all, other), true
			}
		}
	}
	return all
}

// deriveRequirements validates requirements that were set one by one, and gives them to the project.
func (p *Project) deriveRequirements(loaded *requirements) error {
	if p.requirements = loaded.orNil(); p.requirements == nil {
		return nil
	}
	var permissions []number // collected first, because derive changes the tree
	for n := range loaded.rules.All {
		permissions = append(permissions, n)
	}
	for _, n := range permissions {
		for _, required := range append(loaded.namedBy(n), n) {
			if _, exists := p.permissions.ByNumber(required); !exists {
				return base.PermissionNotFound.With(required)
			}
		}
		for i, direct := 1, loaded.directOf(n); i < len(direct); i++ {
			if direct[i-1].compare(direct[i]) >= 0 {
				return fmt.Errorf("misplaced requirement of permission %d", n)
			}
		}
		if err := loaded.derive(n, p.permissionName); err != nil {
			return err
		}
	}
	return nil
}

func (p *Project) permissionName(n number) string {
	if permission, ok := p.permissions.ByNumber(n); ok {
		return permission.Name
	}
	return ""
}

// HasRequirements reports whether any permission has requirements.
func (p *Project) HasRequirements() bool { return p.requirements != nil }

// Requirements returns the direct requirements of a permission, sorted by name and pattern. Conditions and alternatives come last.
func (p *Project) Requirements(permission *Permission) (all []RequiredPermission) {
	for _, r := range p.requirements.directOf(permission.number) {
		all = append(all, p.requiredPermission(r))
	}
	slices.SortFunc(all, func(a, b RequiredPermission) int {
		return cmp.Or(strings.Compare(a.Any, b.Any), strings.Compare(a.Name, b.Name), strings.Compare(a.On, b.On))
	})
	return all
}

// Dependents returns the permissions that require one, directly or through others, sorted by name.
func (p *Project) Dependents(permission *Permission) []*Permission {
	all := p.requirements.withDependents(permission.number)[1:]
	p.budget.Spend(ResolveSteps * len(all))
	return p.permissions.Existing(all)
}

// WithoutRequirements returns the project as it would be if no permission had requirements. Its queries evaluate single terms.
func (p *Project) WithoutRequirements() *Project {
	if p.requirements == nil {
		return p
	}
	read := *p
	read.requirements = nil
	return &read
}

// RequiredBy returns a permission that requires this one directly, or nil.
func (p View) RequiredBy(permission *Permission) *Permission {
	for n := range p.requirements.requiring(permission.number) {
		return base.Must(p.permissions.ByNumber(n))
	}
	return nil
}

// PermissionContent returns what the history records of a permission, with its requirements.
func (p View) PermissionContent(permission *Permission) Content {
	c := permission.content()
	var lines []string
	for _, r := range p.Requirements(permission) {
		lines = append(lines, cmp.Or(r.Any, r.ID.String()+" "+r.Name+" "+r.On))
	}
	c.Requirements = strings.Join(lines, "\n")
	return c
}

// A RequirementsChange is a validated change of one permission's requirements, which Draft.SetRequirements applies.
type RequirementsChange struct {
	next *requirements
	// Growth is in bytes. Visited is how many permissions were validated.
	Growth  int64
	Visited int
	// Lifts says that a requirement goes, or becomes looser.
	Lifts bool
}

// RequirementsAfter returns the direct requirements that a permission has once a change is stored.
func (p View) RequirementsAfter(permission *Permission, c RequirementsChange) (all []RequiredPermission) {
	for _, r := range c.next.directOf(permission.number) {
		all = append(all, p.requiredPermission(r))
	}
	return all
}

// ChangeRequirements validates removing and then adding requirements of a permission, which need not be stored yet.
func (p View) ChangeRequirements(permission *Permission, remove, add []RequiredPermission) (c RequirementsChange, err *Error) {
	if len(add) > base.MaxRequirements {
		return c, base.TooManyRequirements.With(permission.Name, base.MaxRequirements)
	}
	old := p.requirements.directOf(permission.number)
	direct := slices.Clone(old)
	for i, r := range slices.Concat(remove, add) {
		alternatives := r.Alternatives()
		if len(alternatives) > base.MaxRequirements {
			return c, base.TooManyRequirements.With(permission.Name, base.MaxRequirements)
		}
		one, missing, err := p.resolveRequirement(alternatives)
		switch isAdded := i >= len(remove); {
		case err != nil || missing != nil && isAdded:
			return c, base.FirstOf(err, missing)
		case missing == nil:
			if direct = slices.DeleteFunc(direct, func(other requirement) bool { return other.compare(one) == 0 }); isAdded {
				direct = append(direct, one)
			}
		}
	}
	slices.SortFunc(direct, requirement.compare)
	if slices.CompareFunc(direct, old, requirement.compare) == 0 {
		return RequirementsChange{next: p.requirements}, nil
	}
	next := p.requirements.copy()
	next.set(permission.number, direct)
	name := func(n number) string { return cmp.Or(p.permissionName(n), permission.Name) }
	affected := next.withDependents(permission.number)
	for _, n := range affected {
		if err := next.derive(n, name); err != nil {
			return c, err
		}
	}
	return RequirementsChange{next.orNil(), next.bytes - p.requirements.size(), len(affected), loosens(old, direct)}, nil
}

// SetRequirements applies a change that was validated against the draft.
func (d *Draft) SetRequirements(c RequirementsChange) { d.requirements = c.next }
