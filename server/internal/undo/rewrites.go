package undo

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
)

// rewrites returns a second write for each role that is restored before the undeletion of a permission or role that it has to lose. Below
// level 32, nothing removes a deleted one from a role, so it would return there. Reordering is not enough: the undeletion can need the role's name.
//
// It is called once the order of all definitions is known, and keeps both writes in one part.
func (p *Plan) rewrites() (again []*unit) {
	undeleted, deleted := map[string]int{}, map[string]bool{} // by id; the former has the index of the unit
	for i, first := range p.units {
		for _, u := range first.all() {
			if u.Type != fsm.TypeRole && u.Type != fsm.TypePermission || u.have.exists() == u.want.exists() {
				continue
			} else if u.gives() {
				undeleted[u.ID.String()] = i
			} else {
				deleted[u.ID.String()] = true
			}
		}
	}
	if len(undeleted) == 0 || p.State.CanChangeDeletedInRole() {
		return nil
	}
	var earlier []int
	for i, first := range p.units {
		for _, u := range first.all() {
			if u.Type != fsm.TypeRole || !u.want.exists() {
				continue
			}
			had := u.have
			if !had.exists() {
				had = u.last.before
			}
			if !slices.ContainsFunc(had.parts().ids(), func(id string) bool { return undeleted[id] > i && !strings.Contains(string(u.want.parts()), id) }) {
				continue
			}
			have, want := u.want.definition(), u.want.definition()
			have.permissions, have.roles = have.permissions+" "+had.definition().permissions, have.roles+" "+had.definition().roles
			want = want.withDormant(func(id fsm.ID) bool { return deleted[id.String()] })
			u.isRewritten, earlier = true, append(earlier, i)
			again = append(again, &unit{trail: u.trail, have: defined(have), want: defined(want), named: u.named, entries: u.entries, phase: defining, after: u})
		}
	}
	if len(again) > 0 {
		for _, u := range slices.Concat(p.units[earlier[0]+1:], again) {
			u.isTied = len(p.units)-earlier[0]+len(again) <= maxTied
		}
	}
	return again
}
