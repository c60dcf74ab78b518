package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/delta"
)

// goldenDeltas returns a project, a delta of it, and the project after that. Together they have every kind of record.
func goldenDeltas(t testing.TB) (whole, changes []byte, after *Project) {
	m := newFixtureAt(t, 21)
	for _, body := range []Body{
		newKey(builtInScope, emptyKey, ID{}), m.provider("corp", withSCIM),
		&PutGroup{m.scope, "group:a", ""}, &AddMembers{m.scope, "group:a", []string{"usr_1"}}, &LinkResource{m.scope, "/a", "/project/456", nil, false},
		&CloseResource{Scope: m.scope, URI: "/a/b"}, &Stop{m.scope, "usr_2", false},
		&SetConditions{Scope: m.scope, Role: viewerID, Conditions: []string{"amount <= 5", "region in eu, us"}},
	} {
		m.must(body)
	}
	anna := m.push(1, "anna")
	anna.Fields.Deactivated = true
	m.mustBy(by(emptyKey, anna))
	m.mustBy(by(emptyKey, m.push(100, "staff", ID{1})))
	before := m.store.State()
	whole, _ = before.WholeDelta(m.project()).Encode(nil)
	for _, body := range []Body{
		&PutPermission{m.scope, newID, "new", "", nil}, &DeleteRole{Scope: m.scope, ID: editorID}, &DeleteGroup{Scope: m.scope, Name: "group:a"},
		&PutGrant{m.scope, Everyone, "/*", []ID{newID}, nil}, &UnlinkResource{m.scope, "/a", "/project/456"}, &Stop{m.scope, "usr_2", true},
	} {
		m.must(body)
	}
	m.mustBy(by(emptyKey, m.push(1, "anne")))
	d, err := m.store.State().DeltaSince(m.scope.Organisation, m.project(), Since{Epoch: before.Epoch, Revision: before.Revision}, nil)
	if err != nil {
		t.Fatal(err)
	}
	changes, _ = d.Encode(nil)
	return whole, changes, m.project()
}

// replicaOf applies deltas of one chunk each.
func replicaOf(deltas ...[]byte) (r *Replica, err error) {
	for i := 0; i < len(deltas) && err == nil; i++ {
		u := r.Update()
		if err = u.Add(deltas[i]); err == nil {
			r, err = u.Finish()
		}
	}
	return r, err
}

func TestGoldenDeltas(t *testing.T) {
	whole, changes, p := goldenDeltas(t)
	r, err := replicaOf(golden(t, "replica_whole", whole), golden(t, "replica_changes", changes))
	if err != nil {
		t.Fatal(err)
	}
	if got, want := replicaRows(r), checkedRows(p); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	kinds := map[delta.Kind]bool{}
	err = delta.Read(slices.Concat(whole, changes), func(kind delta.Kind, _ *delta.Fields) error { kinds[kind] = true; return nil })
	if err != nil || len(kinds) != int(delta.Deactivated) {
		t.Errorf("the files have only the kinds %v: %v", kinds, err)
	}
}

// undeletingDeltas returns a project, and a delta that undeletes a permission and a scoped role, which have lost a grant meanwhile.
func undeletingDeltas(t testing.TB, others int) (whole, changes []byte, after *Project, steps int) {
	m := newFixtureAt(t, 24)
	m.must(&PutScopedRole{m.scope, newID, "own@/a", "", []ID{readID}, nil, nil})
	m.must(&PutScopedRole{m.scope, ID{98}, "outer@/a/b", "", nil, &IncludedRoles{Roles: []ID{newID}}, nil})
	m.mustAll(2, func(i int) Body { return &PutGrant{m.scope, fmt.Sprint("usr_", i), "/a/b", []ID{shareID}, []ID{newID}} })
	m.mustAll(others, func(i int) Body { return &PutGrant{m.scope, "usr_1", fmt.Sprint("/b/", i), []ID{readID}, nil} })
	before := m.store.State()
	whole, _ = before.WholeDelta(m.project()).Encode(nil)
	m.must(&DeleteRole{m.scope, newID})
	m.must(&ChangeDeletedGrant{m.scope, "usr_1", "/a/b", newID, true})
	m.must(&UndeleteRole{m.scope, newID, "own@/a", ""})
	if others == 0 {
		m.must(&DeletePermission{m.scope, writeID})
		m.must(&UndeletePermission{m.scope, writeID, "doc.write", "", false, nil})
	}
	budget := NewBudget(1<<20, nil)
	d, err := m.store.State().DeltaSince(m.scope.Organisation, m.project(), Since{Epoch: before.Epoch, Revision: before.Revision}, budget)
	if err != nil {
		t.Fatal(err)
	}
	changes, _ = d.Encode(nil)
	return whole, changes, m.project(), 1<<20 - budget.Left()
}

func TestGoldenDeltasOfLevel24(t *testing.T) {
	whole, changes, p, _ := undeletingDeltas(t, 0)
	r, err := replicaOf(golden(t, "replica_whole_of_level_24", whole), golden(t, "replica_changes_of_level_24", changes))
	if err != nil {
		t.Fatal(err)
	}
	if got, want := replicaRows(r), checkedRows(p); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestUndeletingAScopedRoleReadsOnlyItsScope(t *testing.T) {
	_, _, _, small := undeletingDeltas(t, 1)
	if _, _, _, large := undeletingDeltas(t, 1000); large != small {
		t.Errorf("%d steps with 1,000 grants outside the scope, and %d with one", large, small)
	}
}

func TestGoldenDeltasOfLevel25(t *testing.T) {
	m := newFixtureAt(t, 25)
	onTenant := &UpdateRules{Scope: m.scope, Permission: shareID, Add: []RequiredPermission{{ID: writeID, On: "/project/*"}}}
	for _, body := range []Body{m.requiring(writeID, readID), m.stopOn("usr_1", "/project/456/a"), m.stopOn(Everyone, "/project/7", writeID, shareID)} {
		m.must(body)
	}
	before := m.store.State()
	whole, _ := before.WholeDelta(m.project()).Encode(nil)
	for _, body := range []Body{onTenant, m.startOn(Everyone, "/project/7", shareID), &MoveResource{m.scope, "/project/456", "/project/8"}} {
		m.must(body)
	}
	d, err := m.store.State().DeltaSince(m.scope.Organisation, m.project(), Since{Epoch: before.Epoch, Revision: before.Revision}, nil)
	if err != nil {
		t.Fatal(err)
	}
	changes, _ := d.Encode(nil)
	r, err := replicaOf(golden(t, "replica_whole_of_level_25", whole), golden(t, "replica_changes_of_level_25", changes))
	if err != nil {
		t.Fatal(err)
	}
	if got, want := replicaRows(r), checkedRows(m.project()); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
