package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// deletionAt returns the number of what was deleted at a revision.
func (m *machine) deletionAt(revision uint64) number {
	m.t.Helper()
	for _, d := range project.ViewOf(m.project()).KeptDeletions().all() {
		if d.Revision == revision {
			return d.Number
		}
	}
	m.t.Fatalf("the deletion at revision %d is not kept", revision)
	return 0
}

// fillHistory makes changes until the history has dropped what was before.
func (m *machine) fillHistory() {
	m.t.Helper()
	m.must(&SetHistoryLimits{HistoryLimits{Bytes: minHistoryBytes}})
	for until := m.store.State().Revision; m.store.State().history.Start().Revision < until; {
		m.growHistory(1)
	}
}

// growHistory adds so many entries of about 2 KiB.
func (m *machine) growHistory(entries int) {
	m.t.Helper()
	m.mustAll(entries, func(i int) Body {
		return &UpdatePermission{m.scope, shareID, "", fmt.Sprintf("%0*d", MaxDescriptionBytes, m.index+uint64(i)), nil}
	})
}

// TestDeletionsAreKept: whoever had a deleted role or permission has it again once the record is back,
// whatever was granted, revoked or updated meanwhile. When the history has dropped the deletion, a sweep
// removes the rest of it.
func TestDeletionsAreKept(t *testing.T) {
	m := newFixture(t)
	role, _ := m.project().Role("editor")
	permission, _ := m.project().Permission("doc.read")
	m.must(&PutGrant{m.scope, "usr_9", "/kept", []ID{readID}, []ID{editorID}})
	viewer, _ := m.project().Role("viewer")
	m.must(&DeleteRole{m.scope, editorID})
	roleDeleted := m.store.State().Revision
	m.must(&DeletePermission{m.scope, readID})
	permissionDeleted := m.store.State().Revision
	m.must(&PutGrant{m.scope, "usr_9", "/kept", []ID{shareID}, nil})
	m.must(&Revoke{m.scope, "usr_9", "/kept", []ID{shareID}, nil})
	m.must(&UpdateRole{m.scope, viewer.ID, "", "Looks", []ID{shareID}, nil})
	m.must(&Sweep{m.scope, 1000, false})
	m.restart()
	if m.allows("usr_9", "/kept", "doc.read") || m.allows("usr_9", "/kept", "doc.write") || slices.Contains(slices.Collect(m.project().Principals("")), "usr_9") {
		t.Error("usr_9 still has what was deleted")
	}
	if m.deletionAt(roleDeleted) != project.NumberOf(role) || m.deletionAt(permissionDeleted) != project.NumberOf(permission) {
		t.Error("the deletions have other numbers")
	}

	project := *m.project()
	project.permissions, project.roles = project.ViewOf(&project).PermissionTable().copy(), project.ViewOf(&project).RoleTable().copy()
	project.putPermission(permission)
	project.roles.put(role)
	if a := project.Grant("usr_9", "/kept"); permissionNames(a.Permissions) != "doc.read" || roleNames(a.Roles) != "editor" {
		t.Errorf("once the records are back, usr_9 has %q and %q", permissionNames(a.Permissions), roleNames(a.Roles))
	}
	updated, _ := project.Role("viewer")
	if got := permissionNames(project.RolePermissions(updated)); got != "doc.read doc.share" {
		t.Errorf("once the records are back, the viewer has %q", got)
	}

	m.fillHistory()
	if !m.store.State().IsSweeping(m.scope) {
		t.Fatal("the history has dropped the deletions, and nothing is swept")
	}
	for m.store.State().IsSweeping(m.scope) {
		m.must(&Sweep{m.scope, 10, false})
	}
	if n := m.deletedNumbers(); n > 0 || project.ViewOf(m.project()).KeptDeletions() != nil {
		t.Errorf("%d deleted numbers are left", n)
	}
}

// TestKeptDeletionsAreBounded_Long: below level 18, a project keeps its newest deletions. So nobody can fill grants with
// deleted permissions.
func TestKeptDeletionsAreBounded_Long(t *testing.T) {
	m := newMachineAt(t, base.LevelOfScopes-1)
	for i := range base.MaxDeletions + 10 {
		id := ID{7, byte(i >> 8), byte(i)}
		m.must(&PutPermission{m.scope, id, fmt.Sprint("p", i), "", nil})
		m.must(&PutGrant{m.scope, "u", "/a", []ID{id}, nil})
		m.must(&DeletePermission{m.scope, id})
	}
	if !m.store.State().IsSweeping(m.scope) {
		t.Error("the oldest deletions are not swept")
	}
	m.must(&PutGrant{m.scope, "u", "/a", m.putPermissions(1), nil})
	if n := m.deletedNumbers(); n != base.MaxDeletions {
		t.Errorf("%d deleted numbers are kept, want %d", n, base.MaxDeletions)
	}
}
