package project

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/index"
)

// fromAny continues with a grant's holding in a list for any permission. Where nothing takes effect at the top of the holding, or at a stop
// in it, some of its permissions may further down. So it searches there for each.
func (s search) fromAny(h Holding, here, after position) bool {
	effective, ok := s.At(h.URI)
	roots := s.StoppedIn(h.URI)
	if !ok {
		roots = slices.Insert(roots, 0, eval.Plain(h.URI))
	}
	var permissions []*Permission
	if roots = slices.DeleteFunc(roots, s.rest.WithRestrictionsOf(Subject{Principal: h.Principal}, nil).IsBlocked); len(roots) > 0 {
		permissions = s.first.permissionsIn(&s.factors[0].who, h.By)
	}
	for _, root := range roots {
		for _, wanted := range permissions {
			if path, within, ok := branch(root+"\t"+wanted.Name, here, after); ok && !s.searchFor(wanted, root, h.URI, path, within) {
				return false
			}
		}
	}
	if !ok {
		return s.yield(here, nil)
	}
	return s.yield(here, &effective)
}

// searchFor yields the places within a resource and a pattern on which one permission takes effect.
func (s search) searchFor(wanted *Permission, root, pattern string, path, after position) bool {
	x := s.first.Intersection(s.factors[0].who, root, wanted)
	guard, ok := x.guard()
	if ok {
		guard, ok = index.Meet(guard, pattern)
	}
	return !ok || search{x, func(at position, found *Holding) bool {
		if found != nil {
			*found, _ = s.At(found.URI) // with the sources of all permissions
		}
		return s.yield(at, found)
	}}.through(0, Holding{URI: guard}, path, after)
}

// permissionsIn returns the permissions that some sources give a subject, sorted by name.
func (p *Project) permissionsIn(who *Subject, sources []Source) []*Permission {
	var all []number
	for _, by := range sources {
		for _, permission := range by.Permissions {
			all = append(all, permission.number)
		}
		for _, role := range by.Roles {
			p.evaluator(who).AnyRole(role.rule(), func(r eval.Role) bool {
				all = append(all, r.Permissions...)
				return !p.budget.Spend(ResolveSteps * len(r.Permissions))
			})
		}
	}
	slices.Sort(all)
	return p.permissions.Existing(slices.Compact(all))
}
