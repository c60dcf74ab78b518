package project_test

import (
	"iter"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/base"
	. "github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/fsm/internal/project"
)

// A subtree has what it needs, from any place on. One that is too large for a survey has more, but nothing that is scoped beside it.
func TestSubtreeRecords(t *testing.T) {
	m := NewMachine(t)
	role := func(id byte, name string, permission byte, includes ...ID) {
		m.Must(&fsm.PutScopedRole{Scope: m.Scope, ID: ID{id}, Name: name, Permissions: []ID{{permission}}, Includes: &project.IncludedRoles{Roles: includes}})
	}
	for i, name := range []string{"read", "write", "unused"} {
		m.Must(&fsm.PutPermission{Scope: m.Scope, ID: ID{byte(1 + i)}, Name: name})
	}
	m.Must(&fsm.PutRole{Scope: m.Scope, ID: ID{10}, Name: "viewer", Permissions: []ID{{1}}})
	m.Must(&fsm.PutRole{Scope: m.Scope, ID: ID{11}, Name: "unused", Permissions: []ID{{3}}})
	role(12, "regional@/ws", 2)
	role(13, "unused@/ws", 3)
	role(14, "own@/ws/1", 2, ID{10})
	role(15, "inner@/ws/1/a", 2)
	role(16, "other@/ws/10", 3)
	for _, name := range []string{"group:support", "group:night", "group:unused", "group:team@/ws/1", "group:team@/ws/10"} {
		m.Must(&fsm.PutGroup{Scope: m.Scope, Name: name})
	}
	m.Must(&fsm.AddMembers{Scope: m.Scope, Group: "group:support", Members: []string{"group:night"}})
	m.Must(&fsm.PutGrant{Scope: m.Scope, Principal: "group:support", URI: "/ws/1/a", Roles: []ID{{12}}})
	m.Must(&fsm.PutGrant{Scope: m.Scope, Principal: "zoe", URI: "/ws/1", Roles: []ID{{14}}})
	m.Must(&fsm.PutGrant{Scope: m.Scope, Principal: "ben", URI: "/ws/10", Roles: []ID{{16}}})
	p := m.Project()
	for most, want := range map[int]string{
		project.MaxSurveyed: "group:support zoe; read write; viewer regional@/ws own@/ws/1 inner@/ws/1/a; group:night group:support group:team@/ws/1",
		3: "ben group:support zoe; read unused write; unused viewer regional@/ws unused@/ws own@/ws/1 inner@/ws/1/a; " +
			"group:night group:support group:unused group:team@/ws/1",
	} {
		s := project.ViewOf(p).SubtreeWithin("/ws/1", most)
		got := strings.Join([]string{
			inPagesOfOne(p, s.Principals, func(name string) string { return name }), inPagesOfOne(p, s.Permissions, func(x *project.Permission) string { return x.Name }),
			inPagesOfOne(p, s.Roles, func(r *project.Role) string { return r.Name }), inPagesOfOne(p, s.Groups, func(g *project.Group) string { return g.Name }),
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
func inPagesOfOne[T any](p *project.Project, list func(*project.Project, string) iter.Seq[T], name func(T) string) string {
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
