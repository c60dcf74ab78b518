package project

import (
	"github.com/remit-io/remit/fsm/internal/base"
)

// FirstWithheld returns the first of some permissions and roles that tenants cannot hand out. That is a reserved permission, or a role that
// has one other than through a tenant-grantable role. A deleted role counts with what it had, because an undo can restore it.
func (p View) FirstWithheld(numbers []number) (_ number, isWithheld bool) {
	visited := map[number]bool{} // which are all harmless, or the search would have ended
	for _, n := range numbers {
		if p.reachesReserved([]number{n}, visited) {
			return n, true
		}
	}
	return 0, false
}

// reachesReserved also reports true if there are too many roles to tell.
func (p View) reachesReserved(pending []number, visited map[number]bool) bool {
	if p.FirstReserved(pending, false) != nil {
		return true
	}
	for len(pending) > 0 {
		n := pending[0]
		pending = pending[1:]
		own, includes := p.partsOfWithholdable(n)
		if visited[n] || len(own)+len(includes) == 0 {
			continue
		}
		visited[n] = true
		if len(visited) > base.MaxVisitedRoles || p.FirstReserved(own, false) != nil {
			return true
		}
		pending = append(pending, includes...)
	}
	return false
}

// partsOfWithholdable returns what a role has or had when it was deleted, unless it is tenant-grantable.
func (p View) partsOfWithholdable(n number) (own, includes []number) {
	if role, exists := p.roles.ByNumber(n); exists && !role.TenantGrantable {
		return role.own, role.includes
	}
	if d := p.deletions.Of(n); d != nil && d.Role != nil && !d.Role.TenantGrantable {
		return d.Role.Own, d.Role.Includes
	}
	return nil, nil
}
