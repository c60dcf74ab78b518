package project_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/basetest"
	. "github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/fsm/internal/project"
)

// A naiveRoles is a second implementation of roles in roles, which flattens by recursion. Deleted records stay in it, marked as such.
type naiveRoles struct {
	own, includes map[ID][]ID
	isLive        map[ID]bool
	isKept        map[ID]bool // it can be undeleted
}

func (n *naiveRoles) flatten(role ID) map[ID]bool {
	all := map[ID]bool{}
	if !n.isLive[role] {
		return all
	}
	for _, id := range n.own[role] {
		if n.isLive[id] {
			all[id] = true
		}
	}
	for _, included := range n.includes[role] {
		maps.Copy(all, n.flatten(included))
	}
	return all
}

func (n *naiveRoles) reaches(roles []ID, wanted ID) bool {
	return slices.ContainsFunc(roles, func(id ID) bool { return id == wanted || n.isLive[id] && n.reaches(n.includes[id], wanted) })
}

// update reports whether the role can have these permissions and roles, and gives them to it.
func (n *naiveRoles) update(role ID, permissions, includes []ID) bool {
	if n.reaches(includes, role) {
		return false
	}
	deleted := func(ids []ID) []ID {
		return slices.DeleteFunc(slices.Clone(ids), func(id ID) bool { return n.isLive[id] })
	}
	own := slices.DeleteFunc(slices.Clone(permissions), func(id ID) bool {
		return !slices.Contains(n.own[role], id) && slices.ContainsFunc(includes, func(included ID) bool { return n.flatten(included)[id] })
	})
	n.own[role], n.includes[role] = append(own, deleted(n.own[role])...), append(deleted(n.includes[role]), includes...)
	return true
}

// A roleHistory plays random changes of roles on a machine and on naiveRoles. Each role is granted to the principal of its name.
type roleHistory struct {
	*Machine
	r                  *rand.Rand
	model              naiveRoles
	permissions, roles []ID
}

func (h *roleHistory) live(ids []ID, oneOf int) []ID {
	return slices.DeleteFunc(slices.Clone(ids), func(id ID) bool { return !h.model.isLive[id] || h.r.IntN(oneOf) > 0 })
}

func roleHistoryName(id ID) string { return fmt.Sprintf("n%x", id[:3]) }

func (h *roleHistory) add(kind byte) {
	id := ID{kind, byte(len(h.permissions)), byte(len(h.roles))}
	name := roleHistoryName(id)
	if h.model.isLive[id] = true; kind == 'p' {
		h.permissions = append(h.permissions, id)
		h.Must(&fsm.PutPermission{Scope: h.Scope, ID: id, Name: name})
		return
	}
	h.roles = append(h.roles, id)
	h.Must(&fsm.PutRole{Scope: h.Scope, ID: id, Name: name})
	h.Must(&fsm.PutGrant{Scope: h.Scope, Principal: name, URI: "/", Roles: []ID{id}})
}

func (h *roleHistory) step() {
	model, role, permission := &h.model, Pick(h.r, h.roles), Pick(h.r, h.permissions)
	expect := func(body fsm.Body, succeeds bool) bool {
		if r := h.Apply(body)[0]; (r.Err == nil) != succeeds {
			h.T.Fatalf("%T%+v comes to %v", body, body, r.Err)
		}
		return succeeds
	}
	switch n := h.r.IntN(40); {
	case n == 0:
		h.Must(&fsm.Sweep{Scope: h.Scope, Limit: 1 + h.r.IntN(30), All: true})
		clear(model.isKept)
		h.add('p')
		h.add('r')
	case n < 3:
		h.Must(&fsm.Sweep{Scope: h.Scope, Limit: 1 + h.r.IntN(30)})
	case n == 3:
		h.Restart()
	case n < 7 && model.isLive[permission]:
		h.Must(&fsm.DeletePermission{Scope: h.Scope, ID: permission})
		model.isLive[permission], model.isKept[permission] = false, true
	case n < 12 && !model.isLive[permission]:
		model.isLive[permission] = expect(&fsm.UndeletePermission{Scope: h.Scope, ID: permission, Name: roleHistoryName(permission)}, model.isKept[permission])
	case !model.isLive[role]:
		model.isLive[role] = expect(
			&fsm.UndeleteRole{Scope: h.Scope, ID: role, Name: roleHistoryName(role)}, model.isKept[role] && !model.reaches(model.includes[role], role),
		)
	case n < 17:
		h.Must(&fsm.DeleteRole{Scope: h.Scope, ID: role})
		model.isLive[role], model.isKept[role] = false, true
	default:
		permissions, includes := h.live(h.permissions, 5), h.live(h.roles, 4)
		expect(
			&fsm.UpdateRole{Scope: h.Scope, ID: role, Permissions: permissions, Includes: &project.IncludedRoles{Roles: includes}},
			model.update(role, permissions, includes),
		)
	}
}

// compare returns how many of the permissions came from included roles.
func (h *roleHistory) compare() (inherited int) {
	p := h.Project()
	for _, id := range h.roles {
		want := h.model.flatten(id)
		if role, ok := project.ViewOf(p).RoleTable().ByID(id); ok {
			got := map[ID]bool{}
			for _, permission := range p.RolePermissions(role) {
				got[permission.ID] = true
			}
			if inherited += len(p.InheritedPermissions(role)); !maps.Equal(got, want) {
				h.T.Fatalf("role %s has %v, want %v", role.Name, got, want)
			}
		}
		for _, permission := range h.permissions {
			if got := allows(h.Machine, roleHistoryName(id), "/a", roleHistoryName(permission)); got != want[permission] {
				h.T.Fatalf("the check of %s through %s is %t", roleHistoryName(permission), roleHistoryName(id), got)
			}
		}
	}
	if got, want := project.ViewOf(p).Flattened(), project.ViewOf(p).FlattenedFromScratch(); !reflect.DeepEqual(got, want) {
		h.T.Fatalf("the flattened lists are %v, and from scratch %v", got, want)
	}
	return inherited
}

// TestRolesAgreeWithNaiveFlattening upgrades each history from level 17 halfway. Then other roles bring the project so close to
// MaxComposedRoles that it gains and loses its flattened lists.
func TestRolesAgreeWithNaiveFlattening(t *testing.T) {
	inherited := map[string]int{}
	for seed := range basetest.Sized[uint64](12, 2000) {
		h := &roleHistory{
			Machine: NewMachineAt(t, base.LevelOfScopes-1), r: rand.New(rand.NewPCG(seed, 7)),
			model: naiveRoles{map[ID][]ID{}, map[ID][]ID{}, map[ID]bool{}, map[ID]bool{}},
		}
		for range 7 {
			h.add('p')
			h.add('r')
		}
		for step := range 120 {
			switch step {
			case 50:
				h.Must(&fsm.RaiseLevel{Level: base.LevelOfScopes})
			case 70:
				h.Must(&fsm.PutRole{Scope: h.Scope, ID: ViewerID, Name: "viewer"})
				putCustomRoles(h.Machine, base.MaxComposedRoles-viewOf(h.Machine).ComposedRoles().Len(), ViewerID)
			}
			h.step()
			inherited[fmt.Sprintf("level %d, flattened: %t", h.State().Level, viewOf(h.Machine).HasFewComposed())] += h.compare()
		}
	}
	for _, mode := range []string{"level 17, flattened: true", "level 18, flattened: true", "level 18, flattened: false"} {
		if inherited[mode] < 200 {
			t.Errorf("too few inherited permissions were compared: %v", inherited)
		}
	}
}
