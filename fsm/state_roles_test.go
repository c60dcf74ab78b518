package fsm

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

func including(roles ...ID) *IncludedRoles { return &IncludedRoles{roles} }

func nthID(kind byte, i int) ID { return ID{kind, byte(i), byte(i >> 8), byte(i >> 16)} }

// mustAll applies commands that have to succeed, in one batch.
func (m *machine) mustAll(n int, body func(i int) Body) {
	m.t.Helper()
	bodies := make([]Body, n)
	for i := range bodies {
		bodies[i] = body(i)
	}
	for i, r := range m.apply(bodies...) {
		if r.Err != nil {
			m.t.Fatalf("%T %d: %v", bodies[i], i, r.Err)
		}
	}
}

// putCustomRoles creates roles that include a standard role.
func (m *machine) putCustomRoles(n int, standard ID) {
	m.t.Helper()
	m.mustAll(n, func(i int) Body {
		return &PutRole{m.scope, nthID('k', i), fmt.Sprint("custom ", i), "", nil, including(standard)}
	})
}

// standardRoleChanges are the commands whose cost must not depend on how many roles include the viewer.
func standardRoleChanges(scope Scope) map[string][]Body {
	return map[string][]Body{
		"edit":                {&UpdateRole{scope, viewerID, "", "", []ID{readID, writeID}, nil}},
		"delete and undelete": {&DeleteRole{scope, viewerID}, &UndeleteRole{scope, viewerID, "viewer", ""}},
		"create a custom":     {&PutRole{scope, newID, "new", "", []ID{shareID}, including(viewerID)}},
		"edit a custom":       {&UpdateRole{scope, nthID('k', 0), "", "", []ID{shareID}, including(editorID)}},
	}
}

// try runs commands on a copy of the state.
func (m *machine) try(bodies []Body) {
	var commands []*Command
	for _, body := range bodies {
		commands = append(commands, byCluster(body))
	}
	trial, err := m.store.State().Try(commands...)
	if err != nil {
		m.t.Fatal(err)
	}
	trial.Next()
}

func TestRoleChangesDoNotVisitIncluders(t *testing.T) {
	small, large := newFixture(t), newFixture(t)
	small.putCustomRoles(300, viewerID)
	large.putCustomRoles(10_000, viewerID)
	for name, bodies := range standardRoleChanges(small.scope) {
		few, many := testing.AllocsPerRun(3, func() { small.try(bodies) }), testing.AllocsPerRun(3, func() { large.try(bodies) })
		if many > 2*few {
			t.Errorf("%s: %v allocations among 300 roles, and %v among 10,000", name, few, many)
		}
	}
	large.must(&PutGrant{large.scope, "zoe", "/", nil, []ID{nthID('k', 9999)}})
	large.must(&UpdateRole{large.scope, viewerID, "", "", nil, including(editorID)})
	p, uris, permissions := large.project(), []string{"/a"}, []string{"doc.read", "doc.write"}
	if allocations := testing.AllocsPerRun(100, func() {
		if d, err := p.Check("zoe", uris, permissions); err != nil || !d.Passed {
			t.Fatalf("the check comes to %+v, %v", d, err)
		}
	}); allocations > 0 {
		t.Errorf("a check through included roles allocates %v times", allocations)
	}
	if large.must(&SetConditions{large.scope, viewerID, []string{"amount <= 5"}}); large.allows("zoe", uris[0], "doc.read") {
		t.Error("the conditions of an included role do not count")
	}
}

// BenchmarkIncludedRole changes and checks a standard role that many roles include.
func BenchmarkIncludedRole(b *testing.B) {
	for _, includers := range []int{MaxComposedRoles - 1, 300_000} {
		m := newFixture(b)
		m.putCustomRoles(includers, viewerID)
		m.must(&PutGrant{m.scope, "zoe", "/", nil, []ID{nthID('k', includers/2)}})
		for name, bodies := range standardRoleChanges(m.scope) {
			b.Run(fmt.Sprint(includers, "/", name), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					m.try(bodies)
				}
			})
		}
		b.Run(fmt.Sprint(includers, "/check"), func(b *testing.B) {
			b.ReportAllocs()
			p, uris, permissions := m.project(), []string{"/a"}, []string{"doc.read"}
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
	m := newFixture(t)
	many := m.putPermissions(2 * MaxRolePermissions)
	own, more := many[:MaxRolePermissions-1], many[MaxRolePermissions:]
	m.must(&PutRole{m.scope, newID, "custom", "", own, including(viewerID)})
	m.must(&PutGrant{m.scope, "zoe", "/", nil, []ID{newID}})
	m.refuses(byCluster(&UpdateRole{m.scope, newID, "", "", own, including(editorID)}), because(base.RoleTooLarge, "custom", MaxRolePermissions+1))

	m.must(&UpdateRole{m.scope, viewerID, "", "", more, nil})
	if !m.allows("zoe", "/", more[0].String()) || m.allows("zoe", "/", "doc.read") {
		t.Error("the custom role does not follow the viewer")
	}
	m.must(&UpdateRole{m.scope, newID, "", "Described", own, nil})
	m.refuses(byCluster(&UpdateRole{m.scope, newID, "", "", append(slices.Clone(own), shareID), nil}), because(base.RoleTooLarge, 2*MaxRolePermissions))
	m.must(&DeleteRole{m.scope, newID})
	if r := m.must(&UndeleteRole{m.scope, newID, "custom", ""}); len(r.Granted) != 2*MaxRolePermissions-1 {
		t.Errorf("the role comes back with %d permissions", len(r.Granted))
	}

	m.must(&UpdateRole{m.scope, editorID, "", "", []ID{readID, writeID, shareID}, nil})
	m.must(&PutRole{m.scope, ID{30}, "outer", "", nil, including(editorID)})
	m.must(&UpdateRole{m.scope, newID, "", "", own[1:], including(viewerID)})
	m.must(&DeleteRole{m.scope, viewerID})
	m.must(&UpdateRole{m.scope, newID, "", "", own[3:], including(ID{30})})
	m.must(&UpdateRole{m.scope, editorID, "", "", append(slices.Clone(many[:3]), readID, writeID, shareID), nil})
	m.must(&UndeleteRole{m.scope, viewerID, "viewer", ""})
	if p := m.project(); p.flattened[project.NumberOf(base.Must(project.ViewOf(p).RoleTable().ByID(newID)))] != nil || !m.allows("zoe", "/", "doc.share") || !m.allows("zoe", "/", more[0].String()) {
		t.Error("a role that is too large to flatten is flattened, or lacks a permission")
	}
}

// Roles can be nested from the top down without any command seeing how deep that gets. Checks still decide correctly, or not at all.
func TestDeeplyNestedRoles(t *testing.T) {
	const layers = 2 * MaxComposedRoles // of two roles, which both include both of the next
	m := newFixture(t)
	m.mustAll(2*layers, func(i int) Body { return &PutRole{m.scope, nthID('n', i), fmt.Sprint("nested ", i), "", nil, nil} })
	m.mustAll(2*layers-2, func(i int) Body {
		return &UpdateRole{m.scope, nthID('n', i), "", "", nil, including(nthID('n', i/2*2+2), nthID('n', i/2*2+3))}
	})
	top, bottom := nthID('n', 0), nthID('n', 2*layers-1)
	m.must(&UpdateRole{m.scope, bottom, "", "", nil, including(viewerID)})
	m.must(&PutPermission{m.scope, readID, "doc.read", "", new(true)})
	if r := m.must(&PutGrant{m.scope, "zoe", "/", nil, []ID{top}}); !r.Changes[0].Escalation {
		t.Error("granting the top role is not an escalation")
	}
	m.restart()
	if !m.allows("zoe", "/", "doc.read") || m.allows("zoe", "/", "doc.write") {
		t.Error("the top role does not give exactly what the viewer has")
	}
	tooMuch := errors.New("too much")
	for steps, want := range map[int]error{layers: tooMuch, 10 * layers: nil} {
		budget := NewBudget(steps, func() (int, error) { return 0, tooMuch })
		if _, err := m.project().CheckWithin(budget, Subject{Principal: "zoe"}, []string{"/"}, []string{"doc.write"}, nil); !errors.Is(err, want) {
			t.Errorf("with %d steps, the check comes to %v, want %v", steps, err, want)
		}
	}
	for _, body := range []Body{
		&UpdateRole{m.scope, top, "", "Described", nil, nil},
		&SetConditions{m.scope, top, []string{"amount <= 5"}},
		&PutRole{m.scope, newID, "above", "", nil, including(top)},
		&UpdateRole{m.scope, viewerID, "", "", nil, including(top)}, // a cycle that is too long to see
	} {
		m.refuses(byCluster(body), because(base.TooManyNestedRoles, MaxComposedRoles))
	}
	m.must(&UpdateRole{m.scope, viewerID, "", "", []ID{writeID}, nil})
	m.must(&UpdateRole{m.scope, top, "", "", nil, including(editorID)})
}

// Many grants of one role follow its includes once to find a sensitive permission, and again after any change of the catalogue.
func TestEscalationsFollowIncludesOnce(t *testing.T) {
	const roles = MaxIncludedRoles * MaxIncludedRoles
	m := newFixture(t)
	m.mustAll(roles, func(i int) Body { // each includes the next ones, as in a heap
		var included []ID
		n := roles - 1 - i
		for child := n*MaxIncludedRoles + 1; child <= (n+1)*MaxIncludedRoles && child < roles; child++ {
			included = append(included, nthID('n', child))
		}
		return &PutRole{m.scope, nthID('n', n), fmt.Sprint("nested ", n), "", nil, including(included...)}
	})
	top, leaf := nthID('n', 0), nthID('n', roles-1)
	bulk := &ChangeGrants{Scope: m.scope, Rights: []SharedRights{{Roles: []ID{top}}}}
	for i := range 200 {
		bulk.Grants = append(bulk.Grants, GrantChange{fmt.Sprintf("u%03d", i), "/", 0})
	}
	allocations := func() float64 { return testing.AllocsPerRun(2, func() { m.try([]Body{bulk}) }) }
	without := allocations()
	m.must(&PutPermission{m.scope, shareID, "doc.share", "", new(true)})
	if with := allocations(); with > without+float64(len(bulk.Grants)) {
		t.Errorf("%v allocations without a sensitive permission, and %v with one", without, with)
	}

	var got []bool
	for _, r := range m.apply( // in one batch
		&PutGrant{m.scope, "a", "/", nil, []ID{top}},
		&UpdateRole{m.scope, leaf, "", "", []ID{shareID}, nil},
		&PutGrant{m.scope, "b", "/", nil, []ID{top}},
		&DeletePermission{m.scope, shareID},
		&PutPermission{m.scope, readID, "doc.read", "", new(true)},
		&PutGrant{m.scope, "c", "/", nil, []ID{top}},
	) {
		if r.Changes[0].Type == TypeGrant {
			got = append(got, r.Changes[0].Escalation)
		}
	}
	if !slices.Equal(got, []bool{false, true, false}) {
		t.Errorf("the grants are escalations: %v", got)
	}
}

// Thousands of different deep roles in one command cost a bounded walk. Beyond it, grants are marked as escalations to be safe.
func TestEscalationsOfManyDeepRoles(t *testing.T) {
	const depth, roles = MaxComposedRoles - 1, 1000
	m := newFixture(t)
	m.must(&PutPermission{m.scope, newID, "payroll.read", "", new(true)})
	deepest := viewerID
	m.mustAll(depth, func(i int) Body {
		included := including(deepest)
		deepest = nthID('d', i)
		return &PutRole{m.scope, deepest, fmt.Sprint("deep ", i), "", nil, included}
	})
	m.putCustomRoles(roles, deepest)
	bulk := &ChangeGrants{Scope: m.scope}
	for i := range roles {
		bulk.Rights = append(bulk.Rights, SharedRights{Roles: []ID{nthID('k', i)}})
		bulk.Grants = append(bulk.Grants, GrantChange{fmt.Sprintf("u%04d", i), "/a", i})
	}
	results := m.apply(bulk, &PutGrant{m.scope, "zoe", "/a", nil, []ID{nthID('k', roles-1)}})
	exact := slices.IndexFunc(results[0].Changes, func(c Change) bool { return c.Escalation })
	if want := base.MaxVisitedRoles/(depth+2) + 1; exact != want {
		t.Errorf("%d grants are marked exactly, want %d", exact, want)
	}
	if results[1].Changes[0].Escalation {
		t.Error("the next command of the batch has no budget of its own")
	}
}
