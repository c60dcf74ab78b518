package fsm

import (
	"slices"
	"testing"
)

var goldenPass, goldenLimit, goldenDeletedLimit = goldenID(0xa7), goldenID(0xa8), goldenID(0xa9)

// goldenStepsOfLimitedLinks leave a link with each limit, one that only expires, and one whose role is deleted. They follow
// goldenStepsOfNodeEvents.
func goldenStepsOfLimitedLinks() []goldenStep {
	s := goldenScope
	until := func(time int64, body Body) Body { return &Transaction{Parts: []*Command{expiring(time, body)}} }
	const later = 1_900_000_000_000
	return []goldenStep{
		{&PutPermission{s, goldenPass, "page.pass", "", nil}, ""},
		{&PutRole{s, goldenLimit, "page viewer", "", []ID{goldenPass}, nil, nil}, ""},
		{&PutRole{s, goldenDeletedLimit, "page guest", "", nil, nil, nil}, ""},
		{&PutLink{Scope: s, URI: "/wiki/1", Parent: "/wiki/büro", Pass: goldenPass}, ""},
		{&PutLink{Scope: s, URI: "/wiki/1", Parent: "/wiki/büro", Pass: goldenPass}, ""},
		{&PutLink{Scope: s, URI: "/wiki/1", Parent: "/wiki/büro", Role: goldenDeletedLimit}, ""},
		{until(later, &PutLink{Scope: s, URI: "/wiki/2", Parent: "/wiki/1", Role: goldenLimit}), ""},
		{&PutLink{
			Scope: s, URI: "/wiki/2", Parent: "/wiki/büro", Pass: goldenPass, Role: goldenLimit,
			Previous: &PreviousLink{Parent: "/wiki/1", Role: goldenLimit},
		}, ""},
		{&LinkResource{s, "/wiki/3", "/wiki/1", nil, false}, ""},
		{until(later+1, &DeleteLink{Scope: s, URI: "/wiki/3", Parent: "/wiki/1"}), ""},
		{&LinkResource{s, "/wiki/3", "/wiki/2", new("/wiki/1"), false}, "LINK_LIMITED"},
		{&PutLink{Scope: s, URI: "/wiki/4", Parent: "/wiki/1", Role: goldenLimit}, ""},
		{&PutLink{Scope: s, URI: "/wiki/4", Parent: "/wiki/1", Pass: goldenPass}, ""},
		{&DeleteLink{Scope: s, URI: "/wiki/4", Parent: "/wiki/1", Role: goldenLimit}, ""},
		{&UnlinkResource{s, "/wiki/4", "/wiki/1"}, ""},
		{&PutLink{Scope: s, URI: "/wiki/büro", Parent: "/wiki/2", Pass: goldenPass}, "LINK_CYCLE"},
		{&DeletePermission{s, goldenPass}, "PERMISSION_IN_USE"},
		{&DeleteRole{s, goldenDeletedLimit}, ""},
	}
}

func goldenStateOfLimitedLinks(t testing.TB) *State {
	return stateAfterSteps(t, goldenStateOfNodeEvents(t), goldenStepsOfLimitedLinks(), 0xc4)
}

func TestGoldenDeltasOfLimitedLinks(t *testing.T) {
	m := newLimitsFixture(t)
	m.must(m.limited("/page/1", "/space", shareID, ID{}))
	m.must(m.limited("/space", "/team", ID{}, viewerID))
	before := m.store.State()
	whole, _ := before.WholeDelta(m.project()).Encode(nil)
	m.link("/page/1", "/space")
	m.must(m.limited("/space", "/team", shareID, editorID))
	m.must(&DeleteLink{Scope: m.scope, URI: "/space", Parent: "/team", Role: viewerID})
	d, err := m.store.State().DeltaSince(m.scope.Organisation, m.project(), Since{Epoch: before.Epoch, Revision: before.Revision}, nil)
	if err != nil {
		t.Fatal(err)
	}
	changes, _ := d.Encode(nil)
	r, err := replicaOf(golden(t, "replica_whole_of_limited_links", whole), golden(t, "replica_changes_of_limited_links", changes))
	if err != nil {
		t.Fatal(err)
	}
	if got, want := replicaRows(r), checkedRows(m.project()); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
