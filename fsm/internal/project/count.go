package project

import (
	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
)

// Totals are counts over all organisations of the cluster.
type Totals struct{ Organisations, Projects, Principals, Grants, Keys int64 }

// Principals returns the number of principals with grants, summed over the projects.
func (o *Organisation) Principals() (n int64) {
	for p := range o.Projects("") {
		n += int64(p.grants.Holders())
	}
	return n
}

// Counts returns how many permissions and roles the project has, and how many principals have grants in it.
func (p *Project) Counts() (permissions, roles, principals int) {
	if principals = p.grants.Holders(); p.grants.Has(base.Everyone) {
		principals--
	}
	return p.permissions.names.Len(), p.roles.names.Len(), principals
}

// RoleGrants counts the grants that have the role. The count is incomplete if the budget runs out.
func (p *Project) RoleGrants(r *Role) (grants int) {
	scope := p.ScopeOf(r.Name)
	if scope == "" {
		return p.countGrants(eval.Target(r.number))
	}
	rules := p.evaluator(&AnyCondition)
	for g := range p.grantsWithin(scope) {
		if rules.Gives(packed.Set(g.Value), eval.Target(r.number)) {
			grants++
		}
	}
	return grants
}

// PermissionGrants counts the grants that have the permission, directly or through a role.
func (p *Project) PermissionGrants(permission *Permission) int {
	return p.countGrants(permission.target())
}

// countGrants counts the grants that give a target, ignoring conditions.
func (p *Project) countGrants(target eval.Target) (grants int) {
	rules := p.evaluator(&AnyCondition)
	for value := range p.grants.Values() {
		if !p.budget.Spend(len(value)) { // a number takes a byte or two, and Gives takes another step for each
			break
		}
		if rules.Gives(packed.Set(value), target) {
			grants++
		}
	}
	return grants
}
