package project_test

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/base"
	. "github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/fsm/internal/project"
)

// sweepAll returns how many commands it takes to finish what there is to sweep.
func sweepAll(m *Machine, limit int) (commands int) {
	m.T.Helper()
	for ; m.State().IsSweeping(m.Scope); commands++ {
		m.Must(&fsm.Sweep{Scope: m.Scope, Limit: limit})
	}
	return commands
}

func digestOf(o *project.Organisation) [32]byte {
	d := base.Digest{Hash: sha256.New()}
	project.DigestOrganisation(d, o, base.MaxLevel)
	return [32]byte(d.Hash.Sum(nil))
}

func TestAllDeletionsOfATenantAreKept(t *testing.T) {
	const roles = 2*base.MaxDeletions + 500
	m := NewFixture(t)
	name := func(i int) string { return fmt.Sprintf("r%d@/ws/1", i) }
	mustAll(m, roles, func(i int) fsm.Body {
		return &fsm.PutScopedRole{Scope: m.Scope, ID: nthID('r', i), Name: name(i), Includes: including(ViewerID)}
	})
	before := digestOf(m.Organisation())
	for m.Must(&fsm.RemoveResource{Scope: m.Scope, URI: "/ws/1"}).More {
	}
	usage := m.Organisation().Usage()
	if m.Restart(); sweepAll(m, 500) > 0 || viewOf(m).KeptDeletions().Len() != roles || m.Organisation().Usage() != usage {
		t.Fatalf("%d deletions are kept; usage %+v, before the restart %+v", viewOf(m).KeptDeletions().Len(), m.Organisation().Usage(), usage)
	}
	if scope, kept := m.Project().ScopeOfDeleted(nthID('r', 0)); scope != "/ws/1" || !kept {
		t.Errorf("the scope of the first deleted role is %q, %t", scope, kept)
	}
	mustAll(m, roles, func(i int) fsm.Body { return &fsm.UndeleteRole{Scope: m.Scope, ID: nthID('r', i), Name: name(i)} })
	if digestOf(m.Organisation()) != before || viewOf(m).KeptDeletions() != nil {
		t.Error("the roles did not come back as they were")
	}
}

// Together, these deletions are larger than a record of a snapshot can be.
func TestLargeDeletionsFitIntoSnapshots(t *testing.T) {
	m := NewFixture(t)
	conditions := slices.Repeat([]string{"region = " + strings.Repeat("x", 4000)}, project.MaxConditions)
	const maxRecordBytes = 4 << 20
	const roles = maxRecordBytes/(4000*project.MaxConditions) + 1
	mustAll(m, 3*roles, func(i int) fsm.Body {
		id := nthID('r', i/3)
		return []fsm.Body{
			&fsm.PutRole{Scope: m.Scope, ID: id, Name: "large"}, &fsm.SetConditions{Scope: m.Scope, Role: id, Conditions: conditions},
			&fsm.DeleteRole{Scope: m.Scope, ID: id},
		}[i%3]
	})
	if m.Restart(); viewOf(m).KeptDeletions().Len() != roles {
		t.Errorf("%d deletions are kept, want %d", viewOf(m).KeptDeletions().Len(), roles)
	}
}

func TestScopedRolesAreSweptWithinTheirScope(t *testing.T) {
	m := NewFixture(t)
	mustAll(m, 2000, func(i int) fsm.Body {
		return &fsm.PutGrant{Scope: m.Scope, Principal: fmt.Sprint("u", i), URI: fmt.Sprint("/ws/1", []string{"0", "-b", ".c"}[i%3]), Roles: []ID{ViewerID}}
	})
	gone, other, kept := ID{30}, ID{31}, ID{32}
	m.Must(&fsm.PutScopedRole{Scope: m.Scope, ID: gone, Name: "gone@/ws/1", Permissions: []ID{ReadID}})
	m.Must(&fsm.PutScopedRole{Scope: m.Scope, ID: other, Name: "gone@/ws/2", Permissions: []ID{ReadID}})
	m.Must(&fsm.PutScopedRole{Scope: m.Scope, ID: kept, Name: "kept@/ws/1/a", Includes: including(gone)})
	for _, uri := range []string{"/ws/1", "/ws/1/*", "/ws/1/a", "/ws/1/a/b", "/ws/1/z"} {
		m.Must(&fsm.PutGrant{Scope: m.Scope, Principal: "anna", URI: uri, Roles: []ID{gone}})
		m.Must(&fsm.PutGrant{Scope: m.Scope, Principal: "ben", URI: uri, Permissions: []ID{WriteID}, Roles: []ID{gone}})
	}
	m.Must(&fsm.PutGrant{Scope: m.Scope, Principal: "anna", URI: "/ws/2/a", Roles: []ID{other}})
	m.Must(&fsm.DeleteRole{Scope: m.Scope, ID: gone})
	m.Must(&fsm.DeleteRole{Scope: m.Scope, ID: other})
	fillHistory(m)
	digest, commands := m.State().Backup().Digest(), 0
	for ; m.State().IsSweeping(m.Scope); commands++ {
		if m.Must(&fsm.Sweep{Scope: m.Scope, Limit: 4}); commands%3 == 0 {
			m.Restart()
		}
		if first, _ := base.Take(m.Project().Principals(""), 1); first[0] == "anna" {
			t.Fatal("anna holds something by a deleted role")
		}
	}
	if commands < 5 || commands > 12 {
		t.Errorf("the sweep took %d commands for 11 grants", commands)
	}
	if n := deletedNumbers(m); n > 0 || viewOf(m).KeptDeletions() != nil || m.State().Backup().Digest() != digest {
		t.Errorf("%d deleted numbers are left, or the sweep changed something else", n)
	}
}

// The history drops deletions one by one, and each would otherwise start a sweep of all grants.
func TestSweepsOfUnscopedRolesAreShared(t *testing.T) {
	const deletions, grants, limit = 100, 500, 100
	m := NewFixture(t)
	m.Must(&fsm.SetHistoryLimits{Limits: project.HistoryLimits{Bytes: minHistoryBytes}})
	mustAll(m, deletions, func(i int) fsm.Body { return &fsm.PutRole{Scope: m.Scope, ID: nthID('r', i), Name: fmt.Sprint("r", i)} })
	mustAll(m, grants, func(i int) fsm.Body {
		return &fsm.PutGrant{Scope: m.Scope, Principal: fmt.Sprint("u", i), URI: "/a", Permissions: []ID{ReadID}, Roles: []ID{nthID('r', i%deletions)}}
	})
	sweeps := 0
	for i := 0; i < deletions || viewOf(m).KeptDeletions() != nil; i++ {
		m.Must(&fsm.DeleteRole{Scope: m.Scope, ID: nthID('r', i)})
		if growHistory(m, 32); sweepAll(m, limit) > 0 { // a chunk of the history
			sweeps++
		}
	}
	if n := deletedNumbers(m); sweeps > deletions/7 || n > 0 {
		t.Errorf("%d deletions took %d sweeps, and left %d numbers", deletions, sweeps, n)
	}
}

func TestOneSweepServesManyDeletions(t *testing.T) {
	const deletions = 2*base.MaxDeletions + 500
	m := NewFixture(t)
	mustAll(m, 2*deletions, func(i int) fsm.Body {
		return []fsm.Body{&fsm.PutRole{Scope: m.Scope, ID: nthID('r', i/2), Name: "r"}, &fsm.DeleteRole{Scope: m.Scope, ID: nthID('r', i/2)}}[i%2]
	})
	fillHistory(m)
	for _, want := range []int{deletions - base.MaxDeletions, deletions - 2*base.MaxDeletions, 0} {
		if m.Must(&fsm.Sweep{Scope: m.Scope, Limit: 1}); viewOf(m).KeptDeletions().Len() != want || viewOf(m).SweepState().Again {
			t.Fatalf("%d deletions are kept, want %d; the sweep is %+v", viewOf(m).KeptDeletions().Len(), want, viewOf(m).SweepState())
		}
	}
}

// Nobody can fill a role or a grant with deleted permissions.
func TestDeletedNumbersInOnePlaceAreBounded(t *testing.T) {
	m := NewFixture(t)
	ids := putPermissions(m, 3*base.MaxDeletions/2)
	for part := range slices.Chunk(ids, base.MaxDeletions/2) {
		m.Must(&fsm.PutGrant{Scope: m.Scope, Principal: "u", URI: "/a", Permissions: part})
		m.Must(&fsm.UpdateRole{Scope: m.Scope, ID: ViewerID, Permissions: part})
		mustAll(m, len(part), func(i int) fsm.Body { return &fsm.DeletePermission{Scope: m.Scope, ID: part[i]} })
	}
	m.Must(&fsm.PutGrant{Scope: m.Scope, Principal: "u", URI: "/a", Permissions: []ID{ReadID}})
	m.Must(&fsm.UpdateRole{Scope: m.Scope, ID: ViewerID})
	m.Must(&fsm.UndeletePermission{Scope: m.Scope, ID: ids[0], Name: "oldest"})
	m.Must(&fsm.UndeletePermission{Scope: m.Scope, ID: ids[len(ids)-1], Name: "newest"})
	if n := deletedNumbers(m); n != 2*(base.MaxDeletions-1) || holds(m, "u", "/a") != "doc.read newest; " {
		t.Errorf("%d deleted numbers are kept, and u holds %q", n, holds(m, "u", "/a"))
	}
}

func TestUndeletedRoleKeepsItsScope(t *testing.T) {
	m := NewFixture(t)
	plain, scoped := ID{30}, ID{31}
	m.Must(&fsm.PutRole{Scope: m.Scope, ID: plain, Name: "old@/ws/1", Permissions: []ID{ReadID}})
	m.Must(&fsm.PutGrant{Scope: m.Scope, Principal: "anna", URI: "/ws/2", Roles: []ID{plain}})
	m.Must(&fsm.DeleteRole{Scope: m.Scope, ID: plain})
	m.Must(&fsm.PutScopedRole{Scope: m.Scope, ID: scoped, Name: "new@/ws/1", Permissions: []ID{ReadID}})
	m.Must(&fsm.PutGrant{Scope: m.Scope, Principal: "ben", URI: "/ws/1/a", Permissions: []ID{WriteID}, Roles: []ID{scoped}})
	m.Must(&fsm.PutGrant{Scope: m.Scope, Principal: "ben", URI: "/ws/1/b", Roles: []ID{scoped}})
	m.Must(&fsm.DeleteRole{Scope: m.Scope, ID: scoped})
	m.Restart()
	for name, id := range map[string]ID{"old@/ws/1": plain, "new": scoped, "new@/ws/2": scoped} {
		refuses(m, &fsm.UndeleteRole{Scope: m.Scope, ID: id, Name: name}, because(base.ScopeOfDeleted, name))
	}
	m.Must(&fsm.MoveResource{Scope: m.Scope, From: "/ws/1/a", To: "/ws/2/a"})
	m.Must(&fsm.MoveResource{Scope: m.Scope, From: "/ws/1/b", To: "/ws/1/c"})
	m.Must(&fsm.UndeleteRole{Scope: m.Scope, ID: scoped, Name: "new@/ws/1"})
	if outside, inside := holds(m, "ben", "/ws/2/a"), holds(m, "ben", "/ws/1/c"); outside != "doc.write; " || inside != "; new@/ws/1" {
		t.Errorf("after the moves, ben holds %q outside the scope, and %q inside", outside, inside)
	}
}

func TestManyDeletedGroups(t *testing.T) {
	for _, level := range []uint32{base.LevelOfScopes - 1, base.LevelOfScopes} {
		m := NewMachineAt(t, level)
		var members []string
		for i := range base.MaxCallMembers {
			members = append(members, fmt.Sprint("u", i))
		}
		for _, group := range []string{"group:b", "group:c", "group:a"} {
			m.Must(&fsm.PutGroup{Scope: m.Scope, Name: group})
			m.Must(&fsm.AddMembers{Scope: m.Scope, Group: group, Members: members})
			m.Must(&fsm.AddMembers{Scope: m.Scope, Group: group, Members: []string{"zoe"}})
			m.Must(&fsm.DeleteGroup{Scope: m.Scope, Name: group})
		}
		m.Restart()
		if got := viewOf(m).DeletedGroups(); !slices.Equal(got, []string{"group:a", "group:c", "group:b"}) || m.Project().IsMember("zoe", "group:c") {
			t.Errorf("at level %d, the deleted groups are %q", level, got)
		}
		if sweepAll(m, 2); viewOf(m).Memberships().Len() > 0 || viewOf(m).IsDeletedGroup("group:c") {
			t.Errorf("at level %d, the sweep left something", level)
		}
	}
}
