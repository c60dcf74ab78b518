package project_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/base"
	. "github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/fsm/internal/journal"
	"github.com/remit-io/remit/fsm/internal/project"
)

func including(roles ...ID) *project.IncludedRoles { return &project.IncludedRoles{Roles: roles} }

// putCustomRoles creates roles that include a standard role.
func putCustomRoles(m *Machine, n int, standard ID) {
	m.T.Helper()
	mustAll(m, n, func(i int) fsm.Body {
		return &fsm.PutRole{Scope: m.Scope, ID: nthID('k', i), Name: fmt.Sprint("custom ", i), Includes: including(standard)}
	})
}

// standardRoleChanges are the commands whose cost must not depend on how many roles include the viewer.
func standardRoleChanges(scope base.Scope) map[string][]fsm.Body {
	return map[string][]fsm.Body{
		"edit":                {&fsm.UpdateRole{Scope: scope, ID: ViewerID, Permissions: []ID{ReadID, WriteID}}},
		"delete and undelete": {&fsm.DeleteRole{Scope: scope, ID: ViewerID}, &fsm.UndeleteRole{Scope: scope, ID: ViewerID, Name: "viewer"}},
		"create a custom":     {&fsm.PutRole{Scope: scope, ID: NewID, Name: "new", Permissions: []ID{ShareID}, Includes: including(ViewerID)}},
		"edit a custom":       {&fsm.UpdateRole{Scope: scope, ID: nthID('k', 0), Permissions: []ID{ShareID}, Includes: including(EditorID)}},
	}
}

// try runs commands on a copy of the state.
func try(m *Machine, bodies []fsm.Body) {
	var commands []*fsm.Command
	for _, body := range bodies {
		commands = append(commands, ByCluster(body))
	}
	trial, err := m.State().Try(commands...)
	if err != nil {
		m.T.Fatal(err)
	}
	trial.Next()
}

func TestRoleChangesDoNotVisitIncluders(t *testing.T) {
	small, large := NewFixture(t), NewFixture(t)
	putCustomRoles(small, 300, ViewerID)
	putCustomRoles(large, 10_000, ViewerID)
	for name, bodies := range standardRoleChanges(small.Scope) {
		few, many := testing.AllocsPerRun(3, func() { try(small, bodies) }), testing.AllocsPerRun(3, func() { try(large, bodies) })
		if many > 2*few {
			t.Errorf("%s: %v allocations among 300 roles, and %v among 10,000", name, few, many)
		}
	}
	large.Must(&fsm.PutGrant{Scope: large.Scope, Principal: "zoe", URI: "/", Roles: []ID{nthID('k', 9999)}})
	large.Must(&fsm.UpdateRole{Scope: large.Scope, ID: ViewerID, Includes: including(EditorID)})
	p, uris, permissions := large.Project(), []string{"/a"}, []string{"doc.read", "doc.write"}
	if allocations := testing.AllocsPerRun(100, func() {
		if d, err := p.Check("zoe", uris, permissions); err != nil || !d.Passed {
			t.Fatalf("the check comes to %+v, %v", d, err)
		}
	}); allocations > 0 {
		t.Errorf("a check through included roles allocates %v times", allocations)
	}
	if large.Must(&fsm.SetConditions{Scope: large.Scope, Role: ViewerID, Conditions: []string{"amount <= 5"}}); allows(large, "zoe", uris[0], "doc.read") {
		t.Error("the conditions of an included role do not count")
	}
}

// BenchmarkIncludedRole changes and checks a standard role that many roles include.
func BenchmarkIncludedRole(b *testing.B) {
	for _, includers := range []int{base.MaxComposedRoles - 1, 300_000} {
		m := NewFixture(b)
		putCustomRoles(m, includers, ViewerID)
		m.Must(&fsm.PutGrant{Scope: m.Scope, Principal: "zoe", URI: "/", Roles: []ID{nthID('k', includers/2)}})
		for name, bodies := range standardRoleChanges(m.Scope) {
			b.Run(fmt.Sprint(includers, "/", name), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					try(m, bodies)
				}
			})
		}
		b.Run(fmt.Sprint(includers, "/check"), func(b *testing.B) {
			b.ReportAllocs()
			p, uris, permissions := m.Project(), []string{"/a"}, []string{"doc.read"}
			for b.Loop() {
				if d, _ := p.Check("zoe", uris, permissions); !d.Passed {
					b.Fatal("denied")
				}
			}
		})
	}
}

// A role that is as large as it can be does not block the roles that it includes.
func TestRoleOutgrowsItsLimit(t *testing.T) {
	m := NewFixture(t)
	many := putPermissions(m, 2*base.MaxRolePermissions)
	own, more := many[:base.MaxRolePermissions-1], many[base.MaxRolePermissions:]
	m.Must(&fsm.PutRole{Scope: m.Scope, ID: NewID, Name: "custom", Permissions: own, Includes: including(ViewerID)})
	m.Must(&fsm.PutGrant{Scope: m.Scope, Principal: "zoe", URI: "/", Roles: []ID{NewID}})
	refuses(
		m, &fsm.UpdateRole{Scope: m.Scope, ID: NewID, Permissions: own, Includes: including(EditorID)},
		because(base.RoleTooLarge, "custom", base.MaxRolePermissions+1),
	)

	m.Must(&fsm.UpdateRole{Scope: m.Scope, ID: ViewerID, Permissions: more})
	if !allows(m, "zoe", "/", more[0].String()) || allows(m, "zoe", "/", "doc.read") {
		t.Error("the custom role does not follow the viewer")
	}
	m.Must(&fsm.UpdateRole{Scope: m.Scope, ID: NewID, Description: "Described", Permissions: own})
	refuses(m, &fsm.UpdateRole{Scope: m.Scope, ID: NewID, Permissions: append(slices.Clone(own), ShareID)}, because(base.RoleTooLarge, 2*base.MaxRolePermissions))
	m.Must(&fsm.DeleteRole{Scope: m.Scope, ID: NewID})
	if r := m.Must(&fsm.UndeleteRole{Scope: m.Scope, ID: NewID, Name: "custom"}); len(r.Granted) != 2*base.MaxRolePermissions-1 {
		t.Errorf("the role comes back with %d permissions", len(r.Granted))
	}

	m.Must(&fsm.UpdateRole{Scope: m.Scope, ID: EditorID, Permissions: []ID{ReadID, WriteID, ShareID}})
	m.Must(&fsm.PutRole{Scope: m.Scope, ID: ID{30}, Name: "outer", Includes: including(EditorID)})
	m.Must(&fsm.UpdateRole{Scope: m.Scope, ID: NewID, Permissions: own[1:], Includes: including(ViewerID)})
	m.Must(&fsm.DeleteRole{Scope: m.Scope, ID: ViewerID})
	m.Must(&fsm.UpdateRole{Scope: m.Scope, ID: NewID, Permissions: own[3:], Includes: including(ID{30})})
	m.Must(&fsm.UpdateRole{Scope: m.Scope, ID: EditorID, Permissions: append(slices.Clone(many[:3]), ReadID, WriteID, ShareID)})
	m.Must(&fsm.UndeleteRole{Scope: m.Scope, ID: ViewerID, Name: "viewer"})
	p := viewOf(m)
	custom := project.NumberOf(base.Must(p.RoleTable().ByID(NewID)))
	if p.Flattened()[custom] != nil || !allows(m, "zoe", "/", "doc.share") || !allows(m, "zoe", "/", more[0].String()) {
		t.Error("a role that is too large to flatten is flattened, or lacks a permission")
	}
}

// Roles can be nested from the top down without any command seeing how deep that gets. Checks still decide correctly, or not at all.
func TestDeeplyNestedRoles(t *testing.T) {
	const layers = 2 * base.MaxComposedRoles // of two roles, which both include both of the next
	m := NewFixture(t)
	mustAll(m, 2*layers, func(i int) fsm.Body {
		return &fsm.PutRole{Scope: m.Scope, ID: nthID('n', i), Name: fmt.Sprint("nested ", i)}
	})
	mustAll(m, 2*layers-2, func(i int) fsm.Body {
		return &fsm.UpdateRole{Scope: m.Scope, ID: nthID('n', i), Includes: including(nthID('n', i/2*2+2), nthID('n', i/2*2+3))}
	})
	top, bottom := nthID('n', 0), nthID('n', 2*layers-1)
	m.Must(&fsm.UpdateRole{Scope: m.Scope, ID: bottom, Includes: including(ViewerID)})
	m.Must(&fsm.PutPermission{Scope: m.Scope, ID: ReadID, Name: "doc.read", Sensitive: new(true)})
	if r := m.Must(&fsm.PutGrant{Scope: m.Scope, Principal: "zoe", URI: "/", Roles: []ID{top}}); !r.Changes[0].Escalation {
		t.Error("granting the top role is not an escalation")
	}
	m.Restart()
	if !allows(m, "zoe", "/", "doc.read") || allows(m, "zoe", "/", "doc.write") {
		t.Error("the top role does not give exactly what the viewer has")
	}
	tooMuch := errors.New("too much")
	for steps, want := range map[int]error{layers: tooMuch, 10 * layers: nil} {
		budget := project.NewBudget(steps, func() (int, error) { return 0, tooMuch })
		if _, err := m.Project().CheckWithin(budget, project.Subject{Principal: "zoe"}, []string{"/"}, []string{"doc.write"}, nil); !errors.Is(err, want) {
			t.Errorf("with %d steps, the check comes to %v, want %v", steps, err, want)
		}
	}
	for _, body := range []fsm.Body{
		&fsm.UpdateRole{Scope: m.Scope, ID: top, Description: "Described"},
		&fsm.SetConditions{Scope: m.Scope, Role: top, Conditions: []string{"amount <= 5"}},
		&fsm.PutRole{Scope: m.Scope, ID: NewID, Name: "above", Includes: including(top)},
		&fsm.UpdateRole{Scope: m.Scope, ID: ViewerID, Includes: including(top)}, // a cycle that is too long to see
	} {
		refuses(m, body, because(base.TooManyNestedRoles, base.MaxComposedRoles))
	}
	m.Must(&fsm.UpdateRole{Scope: m.Scope, ID: ViewerID, Permissions: []ID{WriteID}})
	m.Must(&fsm.UpdateRole{Scope: m.Scope, ID: top, Includes: including(EditorID)})
}

// Many grants of one role follow its includes once to find a sensitive permission, and again after any change of the catalogue.
func TestEscalationsFollowIncludesOnce(t *testing.T) {
	const roles = base.MaxIncludedRoles * base.MaxIncludedRoles
	m := NewFixture(t)
	mustAll(m, roles, func(i int) fsm.Body { // each includes the next ones, as in a heap
		var included []ID
		n := roles - 1 - i
		for child := n*base.MaxIncludedRoles + 1; child <= (n+1)*base.MaxIncludedRoles && child < roles; child++ {
			included = append(included, nthID('n', child))
		}
		return &fsm.PutRole{Scope: m.Scope, ID: nthID('n', n), Name: fmt.Sprint("nested ", n), Includes: including(included...)}
	})
	top, leaf := nthID('n', 0), nthID('n', roles-1)
	bulk := &fsm.ChangeGrants{Scope: m.Scope, Rights: []fsm.SharedRights{{Roles: []ID{top}}}}
	for i := range 200 {
		bulk.Grants = append(bulk.Grants, fsm.GrantChange{Principal: fmt.Sprintf("u%03d", i), URI: "/", Rights: 0})
	}
	allocations := func() float64 { return testing.AllocsPerRun(2, func() { try(m, []fsm.Body{bulk}) }) }
	without := allocations()
	m.Must(&fsm.PutPermission{Scope: m.Scope, ID: ShareID, Name: "doc.share", Sensitive: new(true)})
	if with := allocations(); with > without+float64(len(bulk.Grants)) {
		t.Errorf("%v allocations without a sensitive permission, and %v with one", without, with)
	}

	var got []bool
	for _, r := range m.Apply( // in one batch
		&fsm.PutGrant{Scope: m.Scope, Principal: "a", URI: "/", Roles: []ID{top}},
		&fsm.UpdateRole{Scope: m.Scope, ID: leaf, Permissions: []ID{ShareID}},
		&fsm.PutGrant{Scope: m.Scope, Principal: "b", URI: "/", Roles: []ID{top}},
		&fsm.DeletePermission{Scope: m.Scope, ID: ShareID},
		&fsm.PutPermission{Scope: m.Scope, ID: ReadID, Name: "doc.read", Sensitive: new(true)},
		&fsm.PutGrant{Scope: m.Scope, Principal: "c", URI: "/", Roles: []ID{top}},
	) {
		if r.Changes[0].Type == journal.TypeGrant {
			got = append(got, r.Changes[0].Escalation)
		}
	}
	if !slices.Equal(got, []bool{false, true, false}) {
		t.Errorf("the grants are escalations: %v", got)
	}
}

// Thousands of different deep roles in one command cost a bounded walk. Beyond it, grants are marked as escalations to be safe.
func TestEscalationsOfManyDeepRoles(t *testing.T) {
	const depth, roles = base.MaxComposedRoles - 1, 1000
	m := NewFixture(t)
	m.Must(&fsm.PutPermission{Scope: m.Scope, ID: NewID, Name: "payroll.read", Sensitive: new(true)})
	deepest := ViewerID
	mustAll(m, depth, func(i int) fsm.Body {
		included := including(deepest)
		deepest = nthID('d', i)
		return &fsm.PutRole{Scope: m.Scope, ID: deepest, Name: fmt.Sprint("deep ", i), Includes: included}
	})
	putCustomRoles(m, roles, deepest)
	bulk := &fsm.ChangeGrants{Scope: m.Scope}
	for i := range roles {
		bulk.Rights = append(bulk.Rights, fsm.SharedRights{Roles: []ID{nthID('k', i)}})
		bulk.Grants = append(bulk.Grants, fsm.GrantChange{Principal: fmt.Sprintf("u%04d", i), URI: "/a", Rights: i})
	}
	results := m.Apply(bulk, &fsm.PutGrant{Scope: m.Scope, Principal: "zoe", URI: "/a", Roles: []ID{nthID('k', roles-1)}})
	exact := slices.IndexFunc(results[0].Changes, func(c journal.Change) bool { return c.Escalation })
	if want := base.MaxVisitedRoles/(depth+2) + 1; exact != want {
		t.Errorf("%d grants are marked exactly, want %d", exact, want)
	}
	if results[1].Changes[0].Escalation {
		t.Error("the next command of the batch has no budget of its own")
	}
}
