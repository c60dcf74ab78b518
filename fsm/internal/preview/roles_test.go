package preview_test

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/base"
	. "github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/fsm/internal/preview"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

func anyRole(*fsm.Role) bool { return true }

func describeRoles(all []fsm.RoleDifference) (texts []string) {
	for _, d := range all {
		who := fmt.Sprint(d.Count, map[bool]string{true: " scoped", false: " unscoped"}[d.AreScoped])
		if d.Role != nil {
			who = d.Role.Name
		}
		one := describe(fsm.Difference{Principal: who, Permission: d.Permission, Gained: d.Gained, URI: "/", Conditions: d.Conditions, Otherwise: d.Otherwise})
		texts = append(texts, one...)
	}
	return texts
}

func isMet(conditions []fsm.Condition, values map[string]string) bool {
	return !slices.ContainsFunc(conditions, func(c fsm.Condition) bool { return !c.IsMetBy(values) })
}

// roleGives is the definition of a role, by recursion over the stored records.
func roleGives(p *fsm.Project, role *fsm.Role, permission *fsm.Permission, values map[string]string) bool {
	return isMet(role.Conditions(), values) && (role.HasOwn(permission) ||
		slices.ContainsFunc(p.IncludedRoles(role), func(included *fsm.Role) bool { return roleGives(p, included, permission, values) }))
}

// The conditions are such that no two together cover a third, which neither a summary nor an effect would notice.
var (
	roleConditions = []string{"amount <= 1", "amount <= 2", "region = eu"}
	roleValues     = []map[string]string{
		{}, {"amount": "1"}, {"amount": "2"}, {"region": "eu"}, {"amount": "1", "region": "eu"}, {"amount": "2", "region": "eu"},
	}
)

// randomRoleCommand changes one of 4 standard and 8 custom roles. It can fail, such as for a cycle.
func randomRoleCommand(r *rand.Rand, scope fsm.Scope, n int) fsm.Body {
	id, name := ID{1, byte(n)}, fmt.Sprint("r", n)
	if n >= 4 {
		name += fmt.Sprint("@/ws/", n%2)
	}
	switch k := r.IntN(12); {
	case k < 3:
		c := &fsm.SetConditions{Scope: scope, Role: id}
		for range r.IntN(3) {
			c.Conditions = append(c.Conditions, Pick(r, roleConditions))
		}
		return c
	case k < 4:
		return &fsm.DeleteRole{Scope: scope, ID: id}
	case k < 6:
		return &fsm.UndeleteRole{Scope: scope, ID: id, Name: name}
	}
	c := &fsm.UpdateRole{Scope: scope, ID: id, Includes: &fsm.IncludedRoles{}}
	for range r.IntN(3) {
		c.Permissions = append(c.Permissions, ID{byte(1 + r.IntN(3))})
	}
	for range r.IntN(3) {
		c.Includes.Roles = append(c.Includes.Roles, ID{1, byte(Pick(r, []int{r.IntN(4), r.IntN(4), max(n-2, 0)}))})
	}
	return c
}

// For each request, a summary accounts for exactly the roles that give a permission on one side only, and the direction allows for them.
func TestRoleDifferencesAgreeWithModel(t *testing.T) {
	seen := map[string]int{}
	for seed := range testsize.Of[uint64](25, 5000) {
		r, m := rand.New(rand.NewPCG(seed, 8)), NewMachine(t)
		for i := range 3 {
			m.Must(&fsm.PutPermission{Scope: m.Scope, ID: ID{byte(1 + i)}, Name: fmt.Sprint("p", i)})
		}
		for n := range 12 {
			if n < 4 {
				m.Must(&fsm.PutRole{Scope: m.Scope, ID: ID{1, byte(n)}, Name: fmt.Sprint("r", n)})
			} else {
				m.Must(&fsm.PutScopedRole{Scope: m.Scope, ID: ID{1, byte(n)}, Name: fmt.Sprint("r", n, "@/ws/", n%2)})
			}
		}
		for step := range 60 {
			was, before := m.Organisation(), m.Project()
			var changes []fsm.Change
			for range 1 + r.IntN(3) {
				changes = append(changes, m.Apply(randomRoleCommand(r, m.Scope, r.IntN(Pick(r, []int{4, 12}))))[0].Changes...)
			}
			all, isComplete := fsm.RoleDifferences(before, m.Project(), changes, anyRole)
			directions := []fsm.Direction{
				fsm.DirectionOf(was, m.Organisation(), changes, nil), fsm.DirectionOf(was, m.Organisation(), changes, budgetOf(r.IntN(100))),
			}
			if err := checkRoleDifferences(before, m.Project(), all, directions, seen); err != nil || !isComplete {
				t.Fatalf("history %d, step %d: %v; complete: %t\n%q", seed, step, err, isComplete, describeRoles(all))
			}
			seen[directionWords(directions[0])]++
		}
	}
	for _, name := range []string{"counted", "named", "other conditions", "adds", "removes", "both", "none"} {
		if seen[name] < 10 {
			t.Errorf("few histories had the case %q: %v", name, seen)
		}
	}
}

func checkRoleDifferences(before, after *fsm.Project, all []fsm.RoleDifference, directions []fsm.Direction, seen map[string]int) error {
	named := map[ID]bool{}
	for _, d := range all {
		if seen[map[bool]string{true: "named", false: "counted"}[d.Role != nil]]++; d.Role != nil {
			named[d.Role.ID] = true
		}
		if d.Otherwise != nil {
			seen["other conditions"]++
		}
	}
	for _, sides := range [][2]*fsm.Project{{before, after}, {after, before}} {
		this, other, gained := sides[0], sides[1], sides[0] == after
		if before == after {
			break
		}
		for permission := range this.Permissions("") {
			rows := slices.DeleteFunc(slices.Clone(all), func(d fsm.RoleDifference) bool { return d.Permission.ID != permission.ID || d.Gained != gained })
			// A role counts for the weakest requests for which it gives the permission, if it does not give it there on the other side.
			want, got := map[string]int{}, map[string]int{}
			for role := range this.Roles("") {
				twin, exists := other.Role(role.ID.String())
				for i, values := range roleValues {
					if !roleGives(this, role, permission, values) || exists && roleGives(other, twin, permission, values) {
						continue
					}
					if slices.ContainsFunc(directions, func(d fsm.Direction) bool { return gained && !d.MayAdd || !gained && !d.MayRemove }) {
						return fmt.Errorf("%s differs in %s, gained: %t, against the directions %+v", role.Name, permission.Name, gained, directions)
					}
					isWeakest := !slices.ContainsFunc(weakerValues[i], func(j int) bool { return roleGives(this, role, permission, roleValues[j]) })
					if who := "counted"; exists && isWeakest {
						if named[role.ID] {
							who = role.Name
						}
						want[fmt.Sprint(who, values)]++
					}
				}
			}
			for _, d := range rows {
				who := "counted"
				if d.Role != nil {
					who = d.Role.Name
				}
				weakest := slices.IndexFunc([]int{0, 2, 3, 1, 5, 4}, func(i int) bool { return isMet(d.Conditions, roleValues[i]) })
				got[fmt.Sprint(who, roleValues[[]int{0, 2, 3, 1, 5, 4}[weakest]])] += d.Count
			}
			if !maps.Equal(got, want) {
				return fmt.Errorf("%s, gained: %t: got %v, want %v", permission.Name, gained, got, want)
			}
		}
	}
	return nil
}

// weakerValues has, for each of roleValues, those that meet only some of the conditions that it meets.
var weakerValues = [][]int{{}, {0, 2}, {0}, {0}, {0, 1, 2, 3, 5}, {0, 2, 3}}

var (
	readID, shareID, editID      = ID{1}, ID{2}, ID{3}
	memberID, adminID, supportID = ID{11}, ID{12}, ID{13}
)

// withTenants has a standard role that members hold, in turn directly and through a group, and that one custom role per tenant includes. One
// principal has the role support.
func withTenants(t testing.TB, tenants, members int) *Machine {
	m := NewMachine(t)
	s, standard := m.Scope, &fsm.IncludedRoles{Roles: []ID{memberID}}
	all := []fsm.Body{
		&fsm.PutPermission{Scope: s, ID: readID, Name: "read"}, &fsm.PutPermission{Scope: s, ID: shareID, Name: "share"},
		&fsm.PutPermission{Scope: s, ID: editID, Name: "edit"}, &fsm.PutRole{Scope: s, ID: memberID, Name: "member", Permissions: []ID{readID}},
		&fsm.PutRole{Scope: s, ID: adminID, Name: "admin", Permissions: []ID{editID}, Includes: standard},
		&fsm.PutRole{Scope: s, ID: supportID, Name: "support", Permissions: []ID{readID}},
		&fsm.PutGrant{Scope: s, Principal: "zoe", URI: "/", Roles: []ID{supportID}},
	}
	for tenant := range tenants {
		ws, custom := fmt.Sprint("/ws/", tenant), ID{20, byte(tenant), byte(tenant >> 8), byte(tenant >> 16)}
		team := "group:team@" + ws
		all = append(all, &fsm.PutScopedRole{Scope: s, ID: custom, Name: "custom@" + ws, Permissions: []ID{editID}, Includes: standard},
			&fsm.PutScopedGroup{Scope: s, Name: team}, &fsm.AddMembers{Scope: s, Group: team, Members: []string{fmt.Sprint("t", tenant)}},
			&fsm.PutGrant{Scope: s, Principal: team, URI: ws, Roles: []ID{custom}})
		for i := range members {
			all = append(all, &fsm.PutGrant{Scope: s, Principal: fmt.Sprint("u", tenant, "-", i), URI: ws, Roles: []ID{memberID}})
		}
	}
	m.Must(all...)
	return m
}

// tried returns both versions of the project, with one budget that only counts.
func tried(t testing.TB, m *Machine, bodies ...fsm.Body) (before, after *fsm.Project, changes []fsm.Change, used func() int) {
	trial, err := m.State().Try(slices.Collect(base.Mapped(slices.Values(bodies), ByCluster))...)
	if err != nil {
		t.Fatal(err)
	}
	budget := budgetOf(math.MaxInt32)
	after = base.Must(base.Must(trial.Next().Organisation(m.Scope.Organisation)).Project("production"))
	return m.Project().WithBudget(budget), after.WithBudget(budget), trial.Changes(), func() int { return math.MaxInt32 - budget.Left() }
}

func TestRoleDifferences(t *testing.T) {
	m := withTenants(t, 30, 0)
	first, second := ID{20}, ID{20, 1}
	m.Must(&fsm.SetConditions{Scope: m.Scope, Role: first, Conditions: []string{"amount <= 5"}},
		&fsm.UpdateRole{Scope: m.Scope, ID: second, Permissions: []ID{shareID}},
		&fsm.PutScopedRole{Scope: m.Scope, ID: ID{21}, Name: "lead@/ws/1", Includes: &fsm.IncludedRoles{Roles: []ID{second}}})
	share := &fsm.UpdateRole{Scope: m.Scope, ID: memberID, Permissions: []ID{readID, shareID}}
	for _, test := range []struct {
		body   fsm.Body
		hidden string
		want   []string
	}{
		{share, "", []string{"member +share /", "admin +share /", "28 scoped +share /", "1 scoped +share / if [amount <= 5]"}},
		{share, "custom@/ws/0", []string{"member +share /", "admin +share /", "28 scoped +share /"}},
		{&fsm.UpdateRole{Scope: m.Scope, ID: second}, "", []string{"custom@/ws/1 -share /", "lead@/ws/1 -share /"}},
		{&fsm.DeleteRole{Scope: m.Scope, ID: second}, "", []string{"lead@/ws/1 -read /", "lead@/ws/1 -share /"}},
		{&fsm.PutRole{Scope: m.Scope, ID: ID{22}, Name: "new", Permissions: []ID{readID}}, "", nil},
		{&fsm.SetConditions{Scope: m.Scope, Role: first, Conditions: []string{"amount <= 9"}}, "", []string{
			"custom@/ws/0 +edit / if [amount <= 9] otherwise [amount <= 5]", "custom@/ws/0 +read / if [amount <= 9] otherwise [amount <= 5]",
		}},
	} {
		before, after, changes, _ := tried(t, m, test.body)
		all, isComplete := fsm.RoleDifferences(before, after, changes, func(r *fsm.Role) bool { return r.Name != test.hidden })
		if got := describeRoles(all); !slices.Equal(got, test.want) || isComplete != (test.hidden == "") {
			t.Errorf("%+v: got %q, complete: %t; want %q", test.body, got, isComplete, test.want)
		}
	}

	before, after, changes, _ := tried(t, m, share)
	for steps := 0; ; steps += 7 { // wherever the budget ends, the summary says nothing false
		budget := budgetOf(steps)
		all, isComplete := fsm.RoleDifferences(before.WithBudget(budget), after.WithBudget(budget), changes, anyRole)
		count := 0
		for _, d := range all {
			if count += d.Count; !d.Gained || d.Permission.ID != shareID {
				t.Fatalf("with %d steps: %q", steps, describeRoles(all))
			}
		}
		if count > 31 || isComplete && count < 31 {
			t.Fatalf("with %d steps: %q, complete: %t", steps, describeRoles(all), isComplete)
		} else if isComplete {
			break
		}
	}
}

func TestRoleDifferencesAreBounded(t *testing.T) {
	m := withTenants(t, 0, 0)
	var permissions []ID
	for i := range 600 {
		permissions = append(permissions, ID{30, byte(i), byte(i >> 8)})
		m.Must(&fsm.PutPermission{Scope: m.Scope, ID: permissions[i], Name: fmt.Sprint("p", i)})
		if i < 70 {
			m.Must(&fsm.PutRole{Scope: m.Scope, ID: ID{31, byte(i)}, Name: fmt.Sprint("r", i), Includes: &fsm.IncludedRoles{Roles: []ID{memberID}}})
		}
	}
	before, after, changes, _ := tried(t, m, &fsm.UpdateRole{Scope: m.Scope, ID: memberID})
	if all, isComplete := fsm.RoleDifferences(before, after, changes, anyRole); len(all) != 51 || all[50].Count != 22 || !isComplete {
		t.Errorf("72 roles: %q, complete: %t", describeRoles(all), isComplete)
	}
	before, after, changes, _ = tried(t, m, &fsm.UpdateRole{Scope: m.Scope, ID: memberID, Permissions: permissions})
	if all, isComplete := fsm.RoleDifferences(before, after, changes, anyRole); len(all) != 1000 || all[0].Gained || all[500].Gained || isComplete {
		t.Errorf("600 permissions: %d differences, complete: %t", len(all), isComplete)
	}
}

// A summary costs a few steps for each role that includes the edited one, and none for grants. A search that cannot finish takes a sample of
// the same size in any project, and one for a role that few hold costs little more than a step per grant.
func TestWorkForAStandardRole(t *testing.T) {
	const steps = 40_000 // in place of the budget of a read
	type work struct{ summary, sample, found, rare int }
	measure := func(tenants, members int) (w work) {
		m := withTenants(t, tenants, members)
		before, after, changes, used := tried(t, m, &fsm.UpdateRole{Scope: m.Scope, ID: memberID, Permissions: []ID{readID, shareID}})
		all, isComplete := fsm.RoleDifferences(before, after, changes, anyRole)
		if w.summary = used(); !isComplete || len(all) != 3 || all[2].Count != tenants {
			t.Fatalf("%q, complete: %t", describeRoles(all), isComplete)
		}
		e := preview.EffectWithSample(before, after, changes, steps, steps/20)
		for d := range e.Differences("") {
			if !d.Gained || d.Permission.ID != shareID {
				t.Fatalf("%q is false", describe(d))
			} else if !fsm.IsGroup(d.Principal) {
				w.found++
			}
		}
		if w.sample = used() - w.summary; !e.IsPartial() || w.found < 10 {
			t.Errorf("%d tenants: found %d principals, partial: %t", tenants, w.found, e.IsPartial())
		}

		before, after, changes, used = tried(t, m, &fsm.UpdateRole{Scope: m.Scope, ID: supportID})
		e = preview.EffectWithSample(before, after, changes, steps, steps/20)
		if got := describe(slices.Collect(e.Differences(""))...); !slices.Equal(got, []string{"zoe -read /"}) || e.IsPartial() {
			t.Errorf("%d tenants: %q, partial: %t", tenants, got, e.IsPartial())
		}
		if w.rare = used(); w.rare > tenants*(1+members)+300 {
			t.Errorf("%d tenants: %d steps for a role that one principal holds", tenants, w.rare)
		}
		return w
	}
	small, dense, large := measure(200, 5), measure(200, 50), measure(2000, 5)
	t.Logf("small %+v, dense %+v, large %+v", small, dense, large)
	if dense.summary != small.summary || large.summary-small.summary > 12*(2000-200) {
		t.Errorf("steps of the summary: %d, %d with ten times the grants, %d with ten times the tenants", small.summary, dense.summary, large.summary)
	}
	// Looking for few includers costs the same from 1,000 on.
	if most := max(dense.sample, large.sample); most > steps/2 || most > small.sample+8*1000 {
		t.Errorf("steps of the sample: %d, %d with ten times the grants, %d with ten times the tenants", small.sample, dense.sample, large.sample)
	}
}
