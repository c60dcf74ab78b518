package fsm

import (
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// What was deleted comes back wherever it was, in the same transaction too, and only once.
func TestUndelete(t *testing.T) {
	m := newFixture(t)
	m.must(&PutRole{m.scope, newID, "chief", "", nil, &IncludedRoles{Roles: []ID{editorID}}, nil})
	m.must(&PutGrant{m.scope, "usr_3", "/c", nil, []ID{newID}})
	m.must(&PutGrant{m.scope, "usr_4", "/d", []ID{writeID}, nil})
	editor, write := &UndeleteRole{m.scope, editorID, "editor", "Edits"}, &UndeletePermission{m.scope, writeID, "doc.write", "", true, nil}
	m.refuses(byCluster(editor), because(base.RoleExists, "editor"))
	all := func(want bool) {
		t.Helper()
		for _, c := range [][2]string{{"usr_1", "/project/456/x"}, {"usr_3", "/c"}, {"usr_4", "/d"}} {
			if got := m.allows(c[0], c[1], "doc.write"); got != want {
				t.Errorf("%s may write on %s: %v", c[0], c[1], got)
			}
		}
	}
	all(true)
	before := m.project()
	m.must(&DeletePermission{m.scope, writeID})
	m.must(&DeleteRole{m.scope, editorID})
	all(false)
	m.must(write)
	if m.allows("usr_3", "/c", "doc.write") || !m.allows("usr_4", "/d", "doc.write") {
		t.Error("the permission is not where it was, without the role")
	}
	m.must(editor)
	all(true)
	m.must(&DeletePermission{m.scope, writeID})
	m.must(&DeleteRole{m.scope, editorID})
	m.must(editor) // which has the deleted permission, too
	m.must(write)
	all(true)
	if d := project.ViewOf(m.project()).KeptDeletions(); d != nil {
		t.Errorf("%+v are still deleted", d)
	}
	m.refuses(byCluster(&UndeletePermission{m.scope, writeID, "again", "", false, nil}), because(base.DeletionNotKept, writeID))
	if got, want := m.project().RolePermissions(base.Must(m.project().Role("chief"))), before.RolePermissions(base.Must(before.Role("chief"))); permissionNames(got) != permissionNames(want) {
		t.Errorf("the role that includes it has %s, want %s", permissionNames(got), permissionNames(want))
	}
	if !base.Must(m.project().Permission("doc.write")).Sensitive {
		t.Error("the permission is not sensitive any more")
	}
}

// A role comes back with its conditions, also from a snapshot.
func TestUndeleteWithConditions(t *testing.T) {
	m := newFixture(t)
	m.must(&SetConditions{m.scope, editorID, []string{"amount <= 500", "region in eu, us"}})
	m.must(&DeleteRole{m.scope, editorID})
	m.restart()
	m.must(&UndeleteRole{m.scope, editorID, "editor", "Edits"})
	if got := project.ContentOf(base.Must(m.project().Role("editor"))).Conditions; got != "amount <= 500\nregion in eu, us" {
		t.Errorf("it comes back with the conditions %q", got)
	}
	if m.allows("usr_1", "/project/456/x", "doc.write") {
		t.Error("it counts for a question without values")
	}
}

// A permission cannot come back as a role, nor the other way round.
func TestUndeleteOfTheOtherKind(t *testing.T) {
	m := newFixture(t)
	m.must(&DeletePermission{m.scope, writeID})
	m.must(&DeleteRole{m.scope, editorID})
	m.refuses(byCluster(&UndeleteRole{m.scope, writeID, "writer", ""}), because(base.DeletionNotKept, writeID))
	m.refuses(byCluster(&UndeletePermission{m.scope, editorID, "doc.edit", "", false, nil}), because(base.DeletionNotKept, editorID))
}

// Whoever had something sensitive has it again. The history marks that.
func TestUndeleteEscalates(t *testing.T) {
	m := newFixture(t)
	yes := true
	m.must(&UpdatePermission{m.scope, writeID, "", "", &yes})
	m.must(&DeleteRole{m.scope, editorID})
	m.must(&DeleteRole{m.scope, viewerID})
	m.must(&DeletePermission{m.scope, writeID})
	for _, c := range []struct {
		body Body
		want bool
	}{
		{&UndeletePermission{m.scope, writeID, "doc.write", "", true, nil}, true}, {&UndeleteRole{m.scope, editorID, "editor", ""}, true},
		{&UndeleteRole{m.scope, viewerID, "viewer", ""}, false},
	} {
		if r := m.must(c.body); len(r.Changes) != 1 || r.Changes[0].Escalation != c.want {
			t.Errorf("%T%+v: %+v", c.body, c.body, r.Changes)
		}
	}
}

// The id of what was deleted may have been given out again since, to a request that came again very late.
func TestUndeleteOfATakenID(t *testing.T) {
	m := newFixture(t)
	m.must(&DeletePermission{m.scope, writeID})
	m.must(&PutPermission{m.scope, writeID, "other", "", nil})
	m.refuses(byCluster(&UndeletePermission{m.scope, writeID, "doc.write", "", false, nil}), because(base.DeletionNotKept))
	m.must(&DeleteRole{m.scope, viewerID})
	m.must(&PutRole{m.scope, viewerID, "other", "", nil, nil, nil})
	m.refuses(byCluster(&UndeleteRole{m.scope, viewerID, "viewer", ""}), because(base.DeletionNotKept))
}

// A role that comes back must not give without conditions what has got some since.
func TestUndeleteIntoConditions(t *testing.T) {
	m := newFixtureAt(t, base.LevelOfComparisons-1)
	m.must(&PutRole{m.scope, newID, "chief", "", nil, &IncludedRoles{Roles: []ID{editorID}}, nil})
	m.must(&PutGrant{m.scope, "usr_3", "/c", nil, []ID{newID}})
	m.must(&DeleteRole{m.scope, newID})
	m.must(&SetConditions{m.scope, editorID, []string{"amount <= 500"}})
	chief := &UndeleteRole{m.scope, newID, "chief", ""}
	m.refuses(byCluster(chief), because(base.ConditionNotIncluded, "editor"))
	m.must(&DeleteRole{m.scope, editorID})
	m.must(chief)
	m.refuses(byCluster(&UndeleteRole{m.scope, editorID, "editor", ""}), because(base.ConditionIncluded, "editor", "chief"))
	m.must(&RaiseLevel{base.LevelOfComparisons})
	m.must(&UndeleteRole{m.scope, editorID, "editor", ""})
	if m.allows("usr_3", "/c", "doc.write") {
		t.Error("it counts for a question without values")
	}
}
