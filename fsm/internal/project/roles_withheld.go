package project

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
)

// FirstWithheld returns the first of some permissions and roles that tenants cannot hand out. That is a reserved permission, or a role that
// has one other than through a tenant-grantable role. A deleted role counts with what it had, because an undo can restore it.
func (p View) FirstWithheld(numbers []number) (_ number, isWithheld bool) {
	visited := map[number]bool{} // which are all harmless, or the search would have ended
	for _, n := range numbers {
		parts := []number{n}
		if d := p.deletions.Of(n); d != nil && d.Role != nil && !d.Role.TenantGrantable {
			parts = slices.Concat(d.Role.Own, d.Role.Includes)
		}
		if p.reachesReserved(parts, visited) {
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
		role, isRole := p.roles.ByNumber(n)
		if !isRole || role.TenantGrantable || visited[n] {
			continue
		}
		visited[n] = true
		if len(visited) > base.MaxVisitedRoles || p.FirstReserved(role.own, false) != nil {
			return true
		}
		pending = append(pending, role.includes...)
	}
	return false
}
