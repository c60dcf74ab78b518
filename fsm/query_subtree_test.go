package fsm

import (
	"iter"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

// A subtree has what it needs, from any place on. One that is too large for a survey has more, but nothing that is scoped beside it.
func TestSubtreeRecords(t *testing.T) {
	m := newMachine(t)
	role := func(id byte, name string, permission byte, includes ...ID) {
		m.must(&PutScopedRole{m.scope, ID{id}, name, "", []ID{{permission}}, &IncludedRoles{Roles: includes}})
	}
	for i, name := range []string{"read", "write", "unused"} {
		m.must(&PutPermission{m.scope, ID{byte(1 + i)}, name, "", nil})
	}
	m.must(&PutRole{m.scope, ID{10}, "viewer", "", []ID{{1}}, nil})
	m.must(&PutRole{m.scope, ID{11}, "unused", "", []ID{{3}}, nil})
	role(12, "regional@/ws", 2)
	role(13, "unused@/ws", 3)
	role(14, "own@/ws/1", 2, ID{10})
	role(15, "inner@/ws/1/a", 2)
	role(16, "other@/ws/10", 3)
	for _, name := range []string{"group:support", "group:night", "group:unused", "group:team@/ws/1", "group:team@/ws/10"} {
		m.must(&PutGroup{m.scope, name, ""})
	}
	m.must(&AddMembers{m.scope, "group:support", []string{"group:night"}})
	m.must(&PutGrant{m.scope, "group:support", "/ws/1/a", nil, []ID{{12}}})
	m.must(&PutGrant{m.scope, "zoe", "/ws/1", nil, []ID{{14}}})
	m.must(&PutGrant{m.scope, "ben", "/ws/10", nil, []ID{{16}}})
	p := m.project()
	for most, want := range map[int]string{
		maxSurveyed: "group:support zoe; read write; viewer regional@/ws own@/ws/1 inner@/ws/1/a; group:night group:support group:team@/ws/1",
		3: "ben group:support zoe; read unused write; unused viewer regional@/ws unused@/ws own@/ws/1 inner@/ws/1/a; " +
			"group:night group:support group:unused group:team@/ws/1",
	} {
		s := &Subtree{"/ws/1", p.survey("/ws/1", most)}
		got := strings.Join([]string{
			inPagesOfOne(p, s.Principals, func(name string) string { return name }), inPagesOfOne(p, s.Permissions, func(x *Permission) string { return x.Name }),
			inPagesOfOne(p, s.Roles, func(r *Role) string { return r.Name }), inPagesOfOne(p, s.Groups, func(g *Group) string { return g.Name }),
		}, "; ")
		if got != want {
			t.Errorf("with up to %d records:\n got %s\nwant %s", most, got, want)
		}
	}
	var giving []string
	for r := range p.RolesGiving("/ws/1/b", base.Must(p.Permission("write"))) {
		giving = append(giving, r.Name)
	}
	if !slices.Equal(giving, []string{"regional@/ws", "own@/ws/1"}) {
		t.Errorf("%q give write on /ws/1/b", giving)
	}
	for uri, want := range map[string]string{"/ws/1/b/c": "/ws/1", "/ws/1/a": "/ws/1/a", "/ws/2": "/ws", "/other": "", "/": ""} {
		if got := p.ScopeAbove(uri); got != want {
			t.Errorf("%s is in the scope %q, want %q", uri, got, want)
		}
	}
}

// inPagesOfOne reads a list in pages of one.
func inPagesOfOne[T any](p *Project, list func(*Project, string) iter.Seq[T], name func(T) string) string {
	var all []string
	for after := ""; len(all) < 100; {
		page, _ := base.Take(list(p, after), 1)
		if len(page) == 0 {
			break
		}
		after = name(page[0])
		all = append(all, after)
	}
	return strings.Join(all, " ")
}
