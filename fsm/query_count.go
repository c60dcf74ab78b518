package fsm

import (
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
)

// Principals returns how many principals hold something, counted in each project.
func (o *Organisation) Principals() (n int64) {
	for p := range o.Projects("") {
		n += int64(p.grants.Holders())
	}
	return n
}

// Counts returns how many permissions and roles the project has, and how many principals have grants in it.
func (p *Project) Counts() (permissions, roles, principals int) {
	if principals = p.grants.Holders(); p.grants.Has(Everyone) {
		principals--
	}
	return p.permissions.names.len(), p.roles.names.len(), principals
}

// Totals say how much the cluster has, in all organisations together.
type Totals struct{ Organisations, Projects, Principals, Grants, Keys int64 }

// Totals counts them. It takes a step for each project.
func (s *State) Totals() (t Totals) {
	for o := range s.Organisations(ID{}) {
		t.Organisations++
		u := o.Usage()
		t.Projects, t.Grants, t.Keys = t.Projects+u.Projects, t.Grants+u.Grants, t.Keys+u.Keys
		t.Principals += o.Principals()
	}
	return t
}

// RoleGrants counts the grants that have the role. If the budget ends early, so does the
// count.
func (p *Project) RoleGrants(r *Role) (grants int) {
	scope := p.ScopeOf(r.Name)
	if scope == "" {
		return p.countGrants(eval.Target(r.number))
	}
	rules := p.evaluator(&anyCondition)
	for g := range p.grantsWithin(scope) {
		if rules.Gives(packed.Set(g.Value), eval.Target(r.number)) {
			grants++
		}
	}
	return grants
}

// HasConditions reports whether any role has conditions.
func (p *Project) HasConditions() bool { return p.conditional.len() > 0 }

// PermissionGrants counts the grants that have the permission, directly or through a role.
func (p *Project) PermissionGrants(permission *Permission) int {
	return p.countGrants(permission.target())
}

// countGrants counts the grants that give a target, on any condition.
func (p *Project) countGrants(target eval.Target) (grants int) {
	rules := p.evaluator(&anyCondition)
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
