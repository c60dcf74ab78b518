package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

var reviewer1, reviewer2 = ID{31}, ID{32}

// newTenants adds two tenants to the fixture. Each has a role and a group, in which anna is.
func newTenants(t testing.TB) *machine {
	m := newFixture(t)
	for scope, role := range map[string]ID{"/ws/1": reviewer1, "/ws/10": reviewer2} {
		group := "group:eng@" + scope
		m.must(&PutScopedRole{m.scope, role, "reviewer@" + scope, "", []ID{shareID}, &IncludedRoles{Roles: []ID{viewerID}}, nil})
		m.must(&PutScopedGroup{m.scope, group, ""})
		m.must(&AddMembers{m.scope, group, []string{"anna", "ben"}})
		m.must(&PutGrant{m.scope, group, scope + "/docs", nil, []ID{role}})
		m.must(&PutGrant{m.scope, "anna", scope, []ID{writeID}, nil})
	}
	return m
}

func TestScopeRules(t *testing.T) {
	m := newTenants(t)
	m.must(&PutGroup{m.scope, "group:staff", ""})
	m.must(&PutGroup{m.scope, "group:sub@/ws/1/team", ""})
	m.must(&PutGrant{m.scope, "carl", "/ws/1/drafts/7", nil, []ID{reviewer1}})
	with := func(id ID) *IncludedRoles { return &IncludedRoles{Roles: []ID{id}} }
	for _, c := range []struct {
		body Body
		want *base.Problem // nil if it succeeds
	}{
		{&PutGrant{m.scope, "carl", "/ws/1", nil, []ID{reviewer1}}, nil},
		{&PutGrant{m.scope, Everyone, "/ws/1/*/x", nil, []ID{reviewer1}}, nil},
		{&PutGrant{m.scope, "carl", "/ws/10", nil, []ID{reviewer1}}, base.GrantOutsideScope},
		{&PutGrant{m.scope, "carl", "/ws", nil, []ID{viewerID, reviewer1}}, base.GrantOutsideScope},
		{&PutGrant{m.scope, "carl", "/ws/*", nil, []ID{reviewer1}}, base.GrantOutsideScope},
		{&PutGrant{m.scope, "group:eng@/ws/1", "/ws/10", []ID{readID}, nil}, base.GrantOutsideScope},
		{&PutGrant{m.scope, "group:future@/ws/1", "/ws/10", []ID{readID}, nil}, base.GrantOutsideScope},
		{&PutGrant{m.scope, "user@/ws/1", "/ws/10", []ID{readID}, nil}, nil},
		{&ChangeGrants{m.scope, []SharedRights{{Roles: []ID{reviewer1}}}, []GrantChange{{"a", "/ws/1", 0}, {"a", "/ws/2", 0}}}, base.GrantOutsideScope},

		{&PutRole{m.scope, ID{40}, "lead@/ws/1/team", "", nil, with(reviewer1), nil}, nil},
		{&PutRole{m.scope, ID{41}, "lead@/ws", "", nil, with(reviewer1), nil}, base.IncludeOutsideScope},
		{&PutRole{m.scope, ID{41}, "lead", "", nil, with(reviewer1), nil}, base.IncludeOutsideScope},
		{&UpdateRole{m.scope, reviewer2, "", "", nil, with(reviewer1), nil}, base.IncludeOutsideScope},
		{&UpdateRole{m.scope, ID{40}, "head@/ws/1/team", "", nil, nil, nil}, nil},
		{&UpdateRole{m.scope, ID{40}, "head@/ws/1", "", nil, nil, nil}, base.ScopeImmutable},
		{&UpdateRole{m.scope, ID{40}, "head", "", nil, nil, nil}, base.ScopeImmutable},
		{&UpdateRole{m.scope, editorID, "editor@/ws/1", "", nil, nil, nil}, base.ScopeImmutable},

		{&AddMembers{m.scope, "group:eng@/ws/1", []string{"group:staff"}}, nil},
		{&AddMembers{m.scope, "group:sub@/ws/1/team", []string{"group:eng@/ws/1"}}, nil},
		{&AddMembers{m.scope, "group:eng@/ws/10", []string{"group:eng@/ws/1"}}, base.MemberOutsideScope},
		{&AddMembers{m.scope, "group:eng@/ws/10", []string{"group:unknown@/ws/1"}}, base.MemberOutsideScope},
		{&AddMembers{m.scope, "group:staff", []string{"group:eng@/ws/10"}}, base.MemberOutsideScope},

		{&PutRole{m.scope, ID{41}, "lead@/ws/1/", "", nil, nil, nil}, base.ScopedNameWrong},
		{&PutRole{m.scope, ID{41}, "lead@/ws/*", "", nil, nil, nil}, base.ScopedNameWrong},
		{&PutGroup{m.scope, "group:all@/", ""}, base.ScopedNameWrong},
		{&PutGroup{m.scope, "group:@/ws/1", ""}, base.ScopedNameWrong},
		{&PutRole{m.scope, ID{42}, "group:", "", nil, nil, nil}, nil},
		{&PutScopedGroup{m.scope, "group:plain", ""}, base.ScopedNameWrong},
		{&PutGroup{m.scope, "group:dev/ops@/ws/1", ""}, base.ScopedNameWrong},
		{&PutGroup{m.scope, "group:/eng/backend", ""}, nil},

		{&MoveResource{m.scope, "/ws/1", "/ws/2"}, base.ScopeMoved},
		{&MoveResource{m.scope, "/ws", "/archive"}, base.ScopeMoved},
		{&MoveResource{m.scope, "/ws/1/docs", "/ws/10/more"}, base.GrantOutsideScope},
		{&MoveResource{m.scope, "/ws/1/drafts", "/ws/10/more"}, base.GrantOutsideScope},
		{&MoveResource{m.scope, "/ws/1/drafts", "/ws/1/docs/drafts"}, nil},
		{&MoveResource{m.scope, "/project/456", "/ws/1/project"}, nil},
		{&RemovePrincipalFrom{m.scope, "anna", "/"}, base.RemovedFromRoot},
		{&RemovePrincipalFrom{m.scope, "group:staff", "/ws/1"}, base.NoPerson},
	} {
		if c.want == nil {
			m.mustBy(byCluster(c.body))
		} else {
			m.refuses(byCluster(c.body), because(c.want))
		}
	}
}

// A move that needs several commands must not stop halfway.
func TestMoveLooksAheadForScopes(t *testing.T) {
	m := newTenants(t)
	bulk := &ChangeGrants{Scope: m.scope, Rights: []SharedRights{{Permissions: []ID{readID}}}}
	for i := range base.MaxRemovedAtOnce {
		bulk.Grants = append(bulk.Grants, GrantChange{"carl", fmt.Sprintf("/ws/1/big/%04d", i), 0})
	}
	m.must(bulk)
	m.must(&PutGrant{m.scope, "carl", "/ws/1/big/last", nil, []ID{reviewer1}})
	if _, err := m.store.State().Try(byCluster(&MoveResource{m.scope, "/ws/1/big", "/ws/10/big"})); !because(base.GrantOutsideScope).Is(err) {
		t.Errorf("the first part comes to %v", err)
	}
}

// Programs for earlier releases may use names that look scoped.
func TestScopesAreOptIn(t *testing.T) {
	for name, c := range map[string]struct {
		legacy  func(Scope) Body
		blocked bool
	}{
		"a role":                          {func(s Scope) Body { return &PutRole{s, ID{40}, "admin@/org/1", "", nil, nil, nil} }, true},
		"a group":                         {func(s Scope) Body { return &PutGroup{s, "group:a@/org/1", ""} }, true},
		"a grant outside the name's path": {func(s Scope) Body { return &PutGrant{s, "group:a@/org/1", "/x", []ID{readID}, nil} }, true},
		"a grant inside it":               {func(s Scope) Body { return &PutGrant{s, "group:a@/org/1", "/org/1/x", []ID{readID}, nil} }, false},
		"a group that is a path":          {func(s Scope) Body { return &PutGroup{s, "group:/eng/backend", ""} }, false},
	} {
		t.Run(name, func(t *testing.T) {
			m := newFixture(t)
			m.must(c.legacy(m.scope))
			if p := m.project(); p.UsesScopes() || p.ScopeOf("admin@/org/1") != "" {
				t.Fatal("the project uses scopes already")
			}
			m.refuses(byCluster(&PutScopedRole{m.scope, ID{41}, "r@/ws/1", "", []ID{newID}, nil, nil}), because(map[bool]*base.Problem{
				true: base.ScopedNameTaken, false: base.PermissionNotFound,
			}[c.blocked]))
			if r := m.apply(&PutScopedGroup{m.scope, "group:g@/ws/1", ""})[0]; (r.Err != nil) != c.blocked {
				t.Errorf("the first scoped group comes to %v", r.Err)
			}
			if m.restart(); m.project().UsesScopes() == c.blocked {
				t.Errorf("UsesScopes is %v", c.blocked)
			}
		})
	}
}

func TestListsByScope(t *testing.T) {
	m := newTenants(t)
	for i, name := range []string{"a@/ws/1/x", "z@/ws/1", "a@/ws/1-b", "zebra", "a@/ws"} {
		m.must(&PutRole{m.scope, ID{40, byte(i)}, name, "", nil, nil, nil})
	}
	for _, c := range [][3]string{
		{"", "", "editor viewer zebra"},
		{"", "editor", "viewer zebra"},
		{"", "a@/ws", ""},
		{"/", "", "a@/ws reviewer@/ws/1 z@/ws/1 a@/ws/1/x a@/ws/1-b reviewer@/ws/10"},
		{"/ws/1", "", "reviewer@/ws/1 z@/ws/1 a@/ws/1/x"},
		{"/ws/1", "z@/ws/1", "a@/ws/1/x"},
		{"/ws/1", "editor", "reviewer@/ws/1 z@/ws/1 a@/ws/1/x"},
		{"/ws/1", "a@/ws/1/x", ""},
		{"/ws/2", "", ""},
	} {
		var got []string
		for role := range m.project().RolesIn(c[0], c[1]) {
			got = append(got, role.Name)
		}
		if strings.Join(got, " ") != c[2] {
			t.Errorf("in %q after %q are %q, want %s", c[0], c[1], got, c[2])
		}
	}
	var keys []string
	project.ViewOf(m.project()).GroupRecords().Ascend("", func(key string, _ *Group) bool {
		keys = append(keys, key)
		return true
	})
	if !slices.ContainsFunc(keys, func(key string) bool { return !IsGroup(key) }) {
		t.Errorf("no group is stored under the key of a scope: %q", keys)
	}
	for _, key := range keys {
		if g, ok := m.project().Group(key); ok && g.Name != key {
			t.Errorf("its key finds %s", g.Name)
		}
	}
}

func TestRemovePrincipalFrom(t *testing.T) {
	m := newTenants(t)
	m.must(&PutGroup{m.scope, "group:staff", ""})
	m.must(&AddMembers{m.scope, "group:staff", []string{"anna"}})
	for _, uri := range []string{"/ws", "/ws/*", "/ws/1-b", "/ws/1/*/x"} {
		m.must(&PutGrant{m.scope, "anna", uri, []ID{readID}, nil})
	}
	r := m.must(&RemovePrincipalFrom{m.scope, "anna", "/ws/1/"})
	var left []string
	for g := range m.project().Grants("anna", "") {
		left = append(left, g.URI)
	}
	left = slices.AppendSeq(left, m.project().GroupsOf("anna", ""))
	if want := "/ws /ws/* /ws/1-b /ws/10 group:eng@/ws/10 group:staff"; strings.Join(left, " ") != want || r.Removed != 3 || r.More {
		t.Errorf("%d are removed, and %q left, want %s", r.Removed, left, want)
	}
}

// A large tenant goes in commands of bounded size, and takes nothing else along.
func TestRemoveLargeTenant(t *testing.T) {
	m := newTenants(t)
	m.must(&RemoveResource{m.scope, "/ws/1", false})
	want := rows(m.project())
	var bodies []Body
	for i := range 1200 {
		group, description := fmt.Sprint("group:", i, "@/ws/1/team"), strings.Repeat("d", MaxDescriptionBytes)
		bodies = append(bodies, &PutGroup{m.scope, group, description}, &AddMembers{m.scope, "group:0@/ws/1/team", []string{fmt.Sprint("u", i)}},
			&PutRole{m.scope, ID{40, byte(i), byte(i >> 8)}, fmt.Sprint(i, "@/ws/1"), description, []ID{readID}, nil, nil},
			&PutGrant{m.scope, group, "/ws/1/team", []ID{readID}, nil})
	}
	m.apply(bodies...)
	changes := 0
	for more := true; more; {
		r := m.must(&RemoveResource{m.scope, "/ws/1", false})
		if len(r.Changes) == 0 || len(r.Changes) > base.MaxRemovedAtOnce {
			t.Fatalf("a command made %d changes", len(r.Changes))
		}
		more, changes = r.More, changes+len(r.Changes)
		m.restart()
	}
	if got := rows(m.project()); !slices.Equal(got, want) || changes != len(bodies) {
		t.Errorf("after %d changes, there is\n%s", changes, strings.Join(got, "\n"))
	}
	if err := checkUsage(m.store.State()); err != nil {
		t.Error(err)
	}
}

func TestGroupsHaveNoLimitFromLevel18(t *testing.T) {
	m := newMachineAt(t, base.LevelOfScopes-1)
	var bodies []Body
	for i := range MaxGroups {
		bodies = append(bodies, &PutGroup{m.scope, fmt.Sprint("group:", i), ""})
	}
	m.apply(bodies...)
	oneMore := &PutGroup{m.scope, "group:more", ""}
	if r := m.apply(oneMore)[0]; !because(base.TooManyGroups).Is(r.Err) {
		t.Errorf("at level 17, it comes to %v", r.Err)
	}
	m.must(&PutGroup{m.scope, "group:0", "an existing one can change"})
	m.must(&RaiseLevel{base.LevelOfScopes})
	m.must(oneMore)
}

// A name that only resembles a scoped one does not block the opt-in, so its role or group must stay editable afterwards.
func TestOptInKeepsSimilarNamesEditable(t *testing.T) {
	m := newFixture(t)
	m.must(&PutRole{m.scope, ID{40}, "admin@/org/*", "", nil, nil, nil})
	m.must(&PutGroup{m.scope, "group:all@/", ""})
	m.must(&PutScopedGroup{m.scope, "group:eng@/ws/1", ""})
	m.mustBy(byCluster(&PutRole{m.scope, ID{41}, "admin@/org/*", "", []ID{readID}, nil, nil}))
	m.mustBy(byCluster(&UpdateRole{m.scope, ID{40}, "admin@/org/*", "Described", nil, nil, nil}))
	m.mustBy(byCluster(&PutGroup{m.scope, "group:all@/", "Described"}))
	m.refuses(byCluster(&UpdateRole{m.scope, ID{40}, "owner@/org/*", "", nil, nil, nil}), because(base.ScopedNameWrong))
	m.refuses(byCluster(&PutScopedGroup{m.scope, "group:all@/", ""}), because(base.ScopedNameWrong))
}

func TestSubtreesAreOutermost(t *testing.T) {
	m := newTenants(t)
	m.must(newKey(m.scope, teamKey, ID{}))
	for _, uri := range []string{"/ws/1", "/ws/1-b", "/ws/1/x", "/ws/*/docs"} {
		m.allowTeam("role.list", own("project", "production", "resource")+uri)
	}
	caller, _ := m.store.State().Caller(hashOf(teamKey))
	if got, want := caller.Subtrees(m.project(), "role.list"), []string{"/ws/*/docs", "/ws/1", "/ws/1-b"}; !slices.Equal(got, want) {
		t.Errorf("the subtrees are %q, want %q", got, want)
	}
}
