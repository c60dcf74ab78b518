package project_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/base"
	. "github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/fsm/internal/project"
)

// Changes in a row have a few lookups each. None of them goes through all names, or many changes together would take too long.
func TestNamesAreCachedLate(t *testing.T) {
	m := NewFixture(t)
	roles := viewOf(m).RoleTable()
	for i := range 3 * project.LookupsBefore {
		if role, ok := roles.ByName("viewer"); !ok || role.ID != ViewerID {
			t.Fatal("the role is not found")
		}
		if _, ok := roles.ByName(fmt.Sprint("no-", i)); ok {
			t.Fatal("a role is found that does not exist")
		}
		if cached := roles.HasCachedNames(); cached != (2*i+2 > project.LookupsBefore) {
			t.Fatalf("after %d lookups, cached: %t", 2*i+2, cached)
		}
	}
}

// TestNumbersRunOut: numbers are never reused, even when a project has used all of them.
func TestNumbersRunOut(t *testing.T) {
	m := NewFixture(t)
	viewOf(m).SetNextNumber(1<<31 - 2)
	m.Must(&fsm.PutPermission{Scope: m.Scope, ID: ID{30}, Name: "last.but.one"})
	m.Must(&fsm.PutRole{Scope: m.Scope, ID: ID{31}, Name: "last", Permissions: []ID{{30}}})
	m.Must(&fsm.PutGrant{Scope: m.Scope, Principal: "u", URI: "/a", Roles: []ID{{31}}})
	before := content(t, m.State())
	for _, body := range []fsm.Body{&fsm.PutPermission{Scope: m.Scope, ID: ID{32}, Name: "one.more"}, &fsm.PutRole{Scope: m.Scope, ID: ID{33}, Name: "one more"}} {
		if r := m.Apply(body)[0]; r.Err == nil || r.Err.Code != base.CodeResourceExhausted {
			t.Errorf("%T came to %+v", body, r)
		}
	}
	if !bytes.Equal(before, content(t, m.State())) {
		t.Error("the refused commands changed the state")
	}
	m.Restart()
	if !allows(m, "u", "/a", "last.but.one") || allows(m, "u", "/a", "doc.read") {
		t.Error("the last numbers do not work")
	}
}

// TestManyNames: names are found with and without the cache, and never under an old name.
func TestManyNames(t *testing.T) {
	m := NewMachine(t)
	look := func(n int) {
		t.Helper()
		for _, i := range []int{0, 1, n / 2, n - 1} {
			name := fmt.Sprint("p", i)
			if p, ok := m.Project().Permission(name); !ok || p.Name != name {
				t.Fatalf("of %d permissions, %q finds %+v", n, name, p)
			}
		}
		for _, name := range []string{fmt.Sprint("p", n), "p", ""} {
			if p, ok := m.Project().Permission(name); ok {
				t.Fatalf("of %d permissions, %q finds %+v", n, name, p)
			}
		}
	}
	put := func(from, to int) {
		var bodies []fsm.Body
		for i := from; i < to; i++ {
			bodies = append(bodies, &fsm.PutPermission{Scope: m.Scope, ID: ID{1, byte(i >> 8), byte(i)}, Name: fmt.Sprint("p", i)})
		}
		m.Apply(bodies...)
	}
	put(0, 3)
	look(3)
	put(3, project.MaxCachedNames)
	look(project.MaxCachedNames)
	put(project.MaxCachedNames, project.MaxCachedNames+1)
	look(project.MaxCachedNames + 1)
	m.Must(&fsm.DeletePermission{Scope: m.Scope, ID: ID{1, project.MaxCachedNames >> 8, project.MaxCachedNames & 0xff}})
	look(project.MaxCachedNames)
	m.Must(&fsm.UpdatePermission{Scope: m.Scope, ID: ID{1, 0, 7}, Name: "renamed"})
	if _, ok := m.Project().Permission("p7"); ok {
		t.Error("a name finds what had it before")
	}
	if p, ok := m.Project().Permission("renamed"); !ok || p.Name != "renamed" {
		t.Errorf("the new name finds %+v", p)
	}
	m.Restart()
	look(project.MaxCachedNames)
}

// TestCataloguePages: lists of permissions and roles may start after any name.
func TestCataloguePages(t *testing.T) {
	m := NewFixture(t)
	names := func(after string) (all []string) {
		for p := range m.Project().Permissions(after) {
			all = append(all, p.Name)
		}
		for r := range m.Project().Roles(after) {
			all = append(all, r.Name)
		}
		return all
	}
	for after, want := range map[string]string{
		"":          "doc.read doc.share doc.write editor viewer",
		"doc.read":  "doc.share doc.write editor viewer",
		"doc.reaf":  "doc.share doc.write editor viewer",
		"doc.write": "editor viewer",
		"editor":    "viewer",
		"z":         "",
	} {
		if got := strings.Join(names(after), " "); got != want {
			t.Errorf("behind %q there is %q, want %q", after, got, want)
		}
	}
	if p, ok := m.Project().Role(EditorID.String()); !ok || p.Name != "editor" {
		t.Errorf("by id: %+v", p)
	}
	if _, ok := m.Project().Role(NewID.String()); ok {
		t.Error("an unknown id is found")
	}
	if _, ok := new(project.Project).Permission("doc.read"); ok {
		t.Error("an empty project has a permission")
	}
}
