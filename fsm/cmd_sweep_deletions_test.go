package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// sweepAll returns how many commands it takes to finish what there is to sweep.
func (m *machine) sweepAll(limit int) (commands int) {
	m.t.Helper()
	for ; m.store.State().IsSweeping(m.scope); commands++ {
		m.must(&Sweep{m.scope, limit, false})
	}
	return commands
}

func TestAllDeletionsOfATenantAreKept(t *testing.T) {
	const roles = 2*base.MaxDeletions + 500
	m := newFixture(t)
	name := func(i int) string { return fmt.Sprintf("r%d@/ws/1", i) }
	m.mustAll(roles, func(i int) Body { return &PutScopedRole{m.scope, nthID('r', i), name(i), "", nil, including(viewerID)} })
	before := rows(m.project())
	for m.must(&RemoveResource{m.scope, "/ws/1"}).More {
	}
	usage := m.organisation().Usage()
	if m.restart(); m.sweepAll(500) > 0 || project.ViewOf(m.project()).KeptDeletions().Len() != roles || m.organisation().Usage() != usage {
		t.Fatalf("%d deletions are kept; usage %+v, before the restart %+v", project.ViewOf(m.project()).KeptDeletions().Len(), m.organisation().Usage(), usage)
	}
	if scope, kept := m.project().ScopeOfDeleted(nthID('r', 0)); scope != "/ws/1" || !kept {
		t.Errorf("the scope of the first deleted role is %q, %t", scope, kept)
	}
	m.mustAll(roles, func(i int) Body { return &UndeleteRole{m.scope, nthID('r', i), name(i), ""} })
	if !slices.Equal(rows(m.project()), before) || project.ViewOf(m.project()).KeptDeletions() != nil {
		t.Error("the roles did not come back as they were")
	}
}

// Together, these deletions are larger than a record of a snapshot can be.
func TestLargeDeletionsFitIntoSnapshots(t *testing.T) {
	m := newFixture(t)
	conditions := slices.Repeat([]string{"region = " + strings.Repeat("x", 4000)}, MaxConditions)
	const roles = maxRecordBytes/(4000*MaxConditions) + 1
	m.mustAll(3*roles, func(i int) Body {
		id := nthID('r', i/3)
		return []Body{&PutRole{m.scope, id, "large", "", nil, nil}, &SetConditions{m.scope, id, conditions}, &DeleteRole{m.scope, id}}[i%3]
	})
	if m.restart(); project.ViewOf(m.project()).KeptDeletions().Len() != roles {
		t.Errorf("%d deletions are kept, want %d", project.ViewOf(m.project()).KeptDeletions().Len(), roles)
	}
}

func TestScopedRolesAreSweptWithinTheirScope(t *testing.T) {
	m := newFixture(t)
	m.mustAll(2000, func(i int) Body {
		return &PutGrant{m.scope, fmt.Sprint("u", i), fmt.Sprint("/ws/1", []string{"0", "-b", ".c"}[i%3]), nil, []ID{viewerID}}
	})
	gone, other, kept := ID{30}, ID{31}, ID{32}
	m.must(&PutScopedRole{m.scope, gone, "gone@/ws/1", "", []ID{readID}, nil})
	m.must(&PutScopedRole{m.scope, other, "gone@/ws/2", "", []ID{readID}, nil})
	m.must(&PutScopedRole{m.scope, kept, "kept@/ws/1/a", "", nil, including(gone)})
	for _, uri := range []string{"/ws/1", "/ws/1/*", "/ws/1/a", "/ws/1/a/b", "/ws/1/z"} {
		m.must(&PutGrant{m.scope, "anna", uri, nil, []ID{gone}})
		m.must(&PutGrant{m.scope, "ben", uri, []ID{writeID}, []ID{gone}})
	}
	m.must(&PutGrant{m.scope, "anna", "/ws/2/a", nil, []ID{other}})
	m.must(&DeleteRole{m.scope, gone})
	m.must(&DeleteRole{m.scope, other})
	m.fillHistory()
	digest, commands := digestOfRecords(m.store.State().Backup()), 0
	for ; m.store.State().IsSweeping(m.scope); commands++ {
		if m.must(&Sweep{m.scope, 4, false}); commands%3 == 0 {
			m.restart()
		}
		if first, _ := base.Take(m.project().Principals(""), 1); first[0] == "anna" {
			t.Fatal("anna holds something by a deleted role")
		}
	}
	if commands < 5 || commands > 12 {
		t.Errorf("the sweep took %d commands for 11 grants", commands)
	}
	if n := m.deletedNumbers(); n > 0 || project.ViewOf(m.project()).KeptDeletions() != nil || digestOfRecords(m.store.State().Backup()) != digest {
		t.Errorf("%d deleted numbers are left, or the sweep changed something else", n)
	}
}

// The history drops deletions one by one, and each would otherwise start a sweep of all grants.
func TestSweepsOfUnscopedRolesAreShared(t *testing.T) {
	const deletions, grants, limit = 100, 500, 100
	m := newFixture(t)
	m.must(&SetHistoryLimits{HistoryLimits{Bytes: minHistoryBytes}})
	m.mustAll(deletions, func(i int) Body { return &PutRole{m.scope, nthID('r', i), fmt.Sprint("r", i), "", nil, nil} })
	m.mustAll(grants, func(i int) Body {
		return &PutGrant{m.scope, fmt.Sprint("u", i), "/a", []ID{readID}, []ID{nthID('r', i%deletions)}}
	})
	sweeps := 0
	for i := 0; i < deletions || project.ViewOf(m.project()).KeptDeletions() != nil; i++ {
		m.must(&DeleteRole{m.scope, nthID('r', i)})
		if m.growHistory(32); m.sweepAll(limit) > 0 { // a chunk of the history
			sweeps++
		}
	}
	if n := m.deletedNumbers(); sweeps > deletions/7 || n > 0 {
		t.Errorf("%d deletions took %d sweeps, and left %d numbers", deletions, sweeps, n)
	}
}

func TestOneSweepServesManyDeletions(t *testing.T) {
	const deletions = 2*base.MaxDeletions + 500
	m := newFixture(t)
	m.mustAll(2*deletions, func(i int) Body {
		return []Body{&PutRole{m.scope, nthID('r', i/2), "r", "", nil, nil}, &DeleteRole{m.scope, nthID('r', i/2)}}[i%2]
	})
	m.fillHistory()
	for _, want := range []int{deletions - base.MaxDeletions, deletions - 2*base.MaxDeletions, 0} {
		if m.must(&Sweep{m.scope, 1, false}); project.ViewOf(m.project()).KeptDeletions().Len() != want || m.project().sweep.Again {
			t.Fatalf("%d deletions are kept, want %d; the sweep is %+v", project.ViewOf(m.project()).KeptDeletions().Len(), want, m.project().sweep)
		}
	}
}

// Nobody can fill a role or a grant with deleted permissions.
func TestDeletedNumbersInOnePlaceAreBounded(t *testing.T) {
	m := newFixture(t)
	ids := m.putPermissions(3 * base.MaxDeletions / 2)
	for part := range slices.Chunk(ids, base.MaxDeletions/2) {
		m.must(&PutGrant{m.scope, "u", "/a", part, nil})
		m.must(&UpdateRole{m.scope, viewerID, "", "", part, nil})
		m.mustAll(len(part), func(i int) Body { return &DeletePermission{m.scope, part[i]} })
	}
	m.must(&PutGrant{m.scope, "u", "/a", []ID{readID}, nil})
	m.must(&UpdateRole{m.scope, viewerID, "", "", nil, nil})
	m.must(&UndeletePermission{m.scope, ids[0], "oldest", "", false})
	m.must(&UndeletePermission{m.scope, ids[len(ids)-1], "newest", "", false})
	if n := m.deletedNumbers(); n != 2*(base.MaxDeletions-1) || m.holds("u", "/a") != "doc.read newest; " {
		t.Errorf("%d deleted numbers are kept, and u holds %q", n, m.holds("u", "/a"))
	}
}

func TestUndeletedRoleKeepsItsScope(t *testing.T) {
	m := newFixture(t)
	plain, scoped := ID{30}, ID{31}
	m.must(&PutRole{m.scope, plain, "old@/ws/1", "", []ID{readID}, nil})
	m.must(&PutGrant{m.scope, "anna", "/ws/2", nil, []ID{plain}})
	m.must(&DeleteRole{m.scope, plain})
	m.must(&PutScopedRole{m.scope, scoped, "new@/ws/1", "", []ID{readID}, nil})
	m.must(&PutGrant{m.scope, "ben", "/ws/1/a", []ID{writeID}, []ID{scoped}})
	m.must(&PutGrant{m.scope, "ben", "/ws/1/b", nil, []ID{scoped}})
	m.must(&DeleteRole{m.scope, scoped})
	m.restart()
	for name, id := range map[string]ID{"old@/ws/1": plain, "new": scoped, "new@/ws/2": scoped} {
		m.refuses(byCluster(&UndeleteRole{m.scope, id, name, ""}), because(base.ScopeOfDeleted, name))
	}
	m.must(&MoveResource{m.scope, "/ws/1/a", "/ws/2/a"})
	m.must(&MoveResource{m.scope, "/ws/1/b", "/ws/1/c"})
	m.must(&UndeleteRole{m.scope, scoped, "new@/ws/1", ""})
	if outside, inside := m.holds("ben", "/ws/2/a"), m.holds("ben", "/ws/1/c"); outside != "doc.write; " || inside != "; new@/ws/1" {
		t.Errorf("after the moves, ben holds %q outside the scope, and %q inside", outside, inside)
	}
}

func TestManyDeletedGroups(t *testing.T) {
	for _, level := range []uint32{base.LevelOfScopes - 1, base.LevelOfScopes} {
		m := newMachineAt(t, level)
		var members []string
		for i := range MaxCallMembers {
			members = append(members, fmt.Sprint("u", i))
		}
		for _, group := range []string{"group:b", "group:c", "group:a"} {
			m.must(&PutGroup{m.scope, group, ""})
			m.must(&AddMembers{m.scope, group, members})
			m.must(&AddMembers{m.scope, group, []string{"zoe"}})
			m.must(&DeleteGroup{m.scope, group, false})
		}
		m.restart()
		if got := slices.Collect(m.project().deletedGroups()); !slices.Equal(got, []string{"group:a", "group:c", "group:b"}) || m.project().IsMember("zoe", "group:c") {
			t.Errorf("at level %d, the deleted groups are %q", level, got)
		}
		if m.sweepAll(2); m.project().groups.memberships.Len() > 0 || project.ViewOf(m.project()).IsDeletedGroup("group:c") {
			t.Errorf("at level %d, the sweep left something", level)
		}
	}
}
