package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

func TestMembershipsCountPerScope(t *testing.T) {
	m := newFixture(t)
	members := []string{"anna", "group:support"}
	bodies := []Body{&PutGroup{m.scope, "group:support", ""}, &PutGroup{m.scope, "group:more", ""}}
	for _, name := range []string{"group:more@/ws/1", "group:more@/ws/1/a", "group:more@/ws/2"} {
		bodies = append(bodies, &PutScopedGroup{m.scope, name, ""})
	}
	for i := range MaxMemberships {
		scoped, unscoped := fmt.Sprint("group:", i, "@/ws/1"), fmt.Sprint("group:", i)
		bodies = append(bodies, &PutScopedGroup{m.scope, scoped, ""}, &AddMembers{m.scope, scoped, members},
			&PutGroup{m.scope, unscoped, ""}, &AddMembers{m.scope, unscoped, members[:1]})
	}
	for _, r := range m.apply(bodies...) {
		if r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	for _, member := range members {
		m.refuses(byCluster(&AddMembers{m.scope, "group:more@/ws/1", []string{member}}), because(base.TooManyMembershipsInScope, member, "/ws/1"))
	}
	m.refuses(byCluster(&AddMembers{m.scope, "group:more", members[:1]}), because(base.TooManyUnscopedMemberships, "anna"))
	m.must(&AddMembers{m.scope, "group:more@/ws/1/a", members})
	m.must(&AddMembers{m.scope, "group:more@/ws/2", members})

	// A group that is in many others takes members, and still finds a cycle.
	m.must(&AddMembers{m.scope, "group:support", []string{"bob", "group:more"}})
	m.refuses(byCluster(&AddMembers{m.scope, "group:more", []string{"group:support"}}), because(base.GroupInItself))
	m.must(&AddMembers{m.scope, "group:more@/ws/1", []string{"group:0@/ws/1"}})
	m.refuses(byCluster(&AddMembers{m.scope, "group:0@/ws/1", []string{"group:more@/ws/1"}}), because(base.GroupInItself))

	if r := m.must(&RemovePrincipalFrom{m.scope, "anna", "/ws/2"}); r.Removed != 1 || r.More {
		t.Errorf("the removal from one tenant comes to %+v", r)
	}
	removed := 0
	for more := true; more; {
		r := m.must(&RemovePrincipal{m.scope, "anna"})
		removed, more = removed+r.Removed, r.More
	}
	if left := slices.Collect(m.project().GroupsOf("anna", "")); removed != 2*MaxMemberships+1 || len(left) > 0 {
		t.Errorf("%d memberships were removed, and %d are left", removed, len(left))
	}
}

func TestNestingCountsPerScope(t *testing.T) {
	m := newFixture(t)
	inner := "anna"
	for _, scope := range []string{"/ws", "/ws/1"} {
		for i := range MaxGroupDepth {
			group := fmt.Sprint("group:", i, "@", scope)
			m.must(&PutScopedGroup{m.scope, group, ""})
			m.must(&AddMembers{m.scope, group, []string{inner}})
			inner = group
		}
	}
	m.must(&PutScopedGroup{m.scope, "group:more@/ws/1", ""})
	m.refuses(byCluster(&AddMembers{m.scope, "group:more@/ws/1", []string{inner}}), because(base.GroupTooDeep, MaxGroupDepth+1))
	m.must(&PutGrant{m.scope, inner, "/ws/1", []ID{readID}, nil})
	if !m.mayRead("anna", "/ws/1/doc") {
		t.Error("the outermost group gives nothing")
	}
}

// TestLinksBelowManyAncestors: the commands of a batch share the search of a parent's ancestors, which must not hide a cycle.
func TestLinksBelowManyAncestors(t *testing.T) {
	m := newFixture(t)
	var bodies []Body
	link := func(child, parent string) { bodies = append(bodies, &LinkResource{m.scope, child, parent, nil, false}) }
	for i := range 40 {
		link("/folders/shared", fmt.Sprint("/teams/", i))
	}
	link("/docs/1", "/folders/shared")
	link("/docs/2", "/folders/shared")
	link("/teams/7", "/org")
	link("/docs/3", "/folders/shared")
	valid := len(bodies)
	for _, child := range []string{"/teams/7", "/teams", "/org", "/folders", "/folders/shared"} {
		link(child, "/folders/shared")
	}
	for i, r := range m.apply(bodies...) {
		if i < valid && r.Err != nil || i >= valid && !because(base.LinkCycle).Is(r.Err) {
			t.Errorf("%+v: %v", bodies[i], r.Err)
		}
	}
}
