package preview

import (
	"github.com/remit-io/remit/fsm/internal/journal"
	"github.com/remit-io/remit/fsm/internal/project"
)

// An effect depends on the limited links that its zone inherits through: on the grants and stops of their passes, as on those of required
// permissions, and on the definitions of their roles.

// addLimits sets the passes and the limiting roles.
func (r *ruleDependencies) addLimits() {
	if !r.hasLinkLimits {
		return
	}
	seen := map[number]bool{}
	for link := range r.limitedLinks() {
		if pass, ok := link.Limits.Pass(); ok {
			r.usedPasses[pass] = true
		}
		role, ok := link.Limits.Role()
		if !ok || seen[role] {
			continue
		}
		seen[role] = true
		for _, s := range r.sides() {
			if found, exists := s.project.RoleTable().ByNumber(role); exists {
				r.addLimitingRole(s, found)
			}
		}
	}
	r.hasLimitedLinks = len(r.usedPasses)+len(seen) > 0
}

// addLimitingRole adds a role and those that it includes. An inclusion that only one side has is among the reviewed changes.
func (r *ruleDependencies) addLimitingRole(s *side, role *Role) {
	key := sideRole{s, role.ID}
	if r.limitingRoles[key] || !r.budget.Spend(project.ResolveSteps) {
		return
	}
	r.limitingRoles[key] = true
	for _, included := range s.project.IncludedRoles(role) {
		r.addLimitingRole(s, included)
	}
}

type sideRole struct {
	*side
	id ID
}

// changesLimitingRole reports whether a later change of a role can alter what a link of the zone passes on.
func (r *ruleDependencies) changesLimitingRole(c *Change) bool {
	if !r.limitingRoles[sideRole{&r.before, c.ID}] && !r.limitingRoles[sideRole{&r.after, c.ID}] {
		return false
	}
	isEdited := len(c.Added)+len(c.Removed)+len(c.Included)+len(c.Excluded) > 0 || c.Conditions != c.Before.Conditions
	return isEdited || c.Action == journal.Created
}
