package fsm

import (
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

func goldenLogOfExactRoles() (log []*Command) {
	s, permission, inner, outer := goldenScope, ID{0x32, 1}, ID{0x32, 2}, ID{0x32, 3}
	for _, body := range []Body{
		&ChangeDeletedInRole{s, outer, nil, nil}, &RaiseLevel{base.LevelOfExactRoles}, &PutPermission{Scope: s, ID: permission, Name: "dormant.read"},
		&PutRole{s, inner, "dormant inner", "", nil, nil, nil}, &PutRole{s, outer, "dormant outer", "", []ID{permission}, nil, nil},
		&DeletePermission{s, permission}, &DeleteRole{s, inner}, &ChangeDeletedInRole{s, outer, []ID{inner}, []ID{permission}},
	} {
		log = append(log, byCluster(body))
	}
	return log
}

func goldenStateOfExactRoles(t testing.TB) *State {
	m := machineWithClaims(t)
	m.play(goldenLogOfAlternatives()...)
	for i, c := range goldenLogOfExactRoles() {
		if err := m.play(c)[0].Err; (err != nil) != (i == 0) {
			t.Fatalf("command %d, a %T: %v", i, c.Body, err)
		}
	}
	return m.store.State()
}

func TestChangeDeletedInRole(t *testing.T) {
	for name, c := range map[string]struct{ add, remove, want []ID }{
		"add":             {[]ID{viewerID, shareID, shareID}, nil, []ID{readID, writeID, shareID, viewerID}},
		"remove":          {nil, []ID{shareID, writeID}, []ID{readID}},
		"one that exists": {[]ID{editorID}, []ID{readID}, []ID{readID, writeID}},
		"an unknown one":  {[]ID{newID}, []ID{newID}, []ID{readID, writeID}},
	} {
		t.Run(name, func(t *testing.T) {
			m := newFixture(t)
			m.apply(&DeletePermission{m.scope, writeID}, &DeletePermission{m.scope, shareID}, &DeleteRole{m.scope, viewerID})
			if r := m.must(&ChangeDeletedInRole{m.scope, editorID, c.add, c.remove}); len(r.Changes) > 0 {
				t.Errorf("got visible changes %v, want none", r.Changes)
			}
			digest := m.store.State().Digest()
			if m.restart(); m.store.State().Digest() != digest {
				t.Error("the snapshot has another digest")
			}
			if got := slices.Concat(m.project().OwnOf(editorID)); !slices.Equal(got, c.want) {
				t.Errorf("the role has %v, want %v", got, c.want)
			}
		})
	}
}

func TestChangeDeletedInRoleIsRejected(t *testing.T) {
	m := newFixtureAt(t, base.LevelOfExactRoles-1)
	m.refuses(byCluster(&ChangeDeletedInRole{m.scope, editorID, nil, nil}), because(base.LevelTooLow, 32, 31))

	m = newReservedFixture(t)
	m.must(&PutRole{m.scope, newID, "lead@/team", "", nil, nil, nil})
	m.must(&DeletePermission{m.scope, writeID})
	m.refuses(byCluster(&ChangeDeletedInRole{m.scope, newID, []ID{writeID}, nil}), because(base.ReservedInRole, "lead@/team", writeID))
	m.must(&DeleteRole{m.scope, newID})
	m.refuses(byCluster(&ChangeDeletedInRole{m.scope, newID, nil, nil}), because(base.RoleNotFound, newID))
	m.refuses(byCluster(&ChangeDeletedInRole{m.scope, editorID, []ID{newID}, nil}), because(base.IncludeOutsideScope, newID, "/team", "editor"))
	if err := m.play(by(teamKey, &ChangeDeletedInRole{m.scope, editorID, nil, []ID{newID}}))[0].Err; err == nil || err.Code != CodePermissionDenied {
		t.Errorf("a tenant's key edits a shared role: got %v, want a denial", err)
	}
}
