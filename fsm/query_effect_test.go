package fsm

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

func (m *rightsModel) clone() *rightsModel {
	c := newRightsModel()
	c.early = m.early
	maps.Copy(c.permissions, m.permissions)
	maps.Copy(c.expiries, m.expiries)
	maps.Copy(c.closed, m.closed)
	maps.Copy(c.stopped, m.stopped)
	for id, r := range m.roles {
		c.roles[id] = &roleModel{r.name, maps.Clone(r.permissions), maps.Clone(r.includes), r.conditions}
	}
	for key, rights := range m.grants {
		c.grants[key] = maps.Clone(rights)
	}
	for name, members := range m.groups {
		c.groups[name] = maps.Clone(members)
	}
	return c
}

// allows is answer for a permission by its id, which can be gone.
func (m *rightsModel) allows(who Subject, uri string, id ID) bool {
	name, ok := m.permissions[id]
	return ok && m.answer(who, uri, name)
}

// allModelValues are all that requests can say, and nothing.
func allModelValues() (all []map[string]string) {
	for _, amount := range append(modelValues["amount"], "") {
		for _, region := range append(modelValues["region"], "") {
			values := map[string]string{"amount": amount, "region": region}
			maps.DeleteFunc(values, func(_, value string) bool { return value == "" })
			all = append(all, values)
		}
	}
	return all
}

// TestEffectOfHistories_Long: what changes come to is the difference of all checks before and after them, by the model.
func TestEffectOfHistories_Long(t *testing.T) {
	t.Parallel()
	histories := testsize.Of[uint64](100, 2000)
	differences := 0
	for seed := range histories {
		n, err := runEffectHistory(t, seed)
		if err != nil {
			t.Fatalf("history %d: %v", seed, err)
		}
		differences += n
	}
	t.Logf("%d differences", differences)
	if differences < int(histories) {
		t.Errorf("%d histories have %d differences: they say little", histories, differences)
	}
}

func runEffectHistory(t testing.TB, seed uint64) (differences int, err error) {
	h := &projectHistory{r: rand.New(rand.NewPCG(seed, 77)), public: seed%2 == 1, acting: seed%4 == 2, scoped: seed%3 == 0}
	m := newMachine(t)
	h.scope = m.scope
	model := newRightsModel()
	play := func(operations []projectOperation) (changes []Change) {
		var bodies []Body
		for _, o := range operations {
			bodies = append(bodies, o.body)
		}
		for i, r := range m.apply(bodies...) {
			operations[i].apply(model)
			changes = append(changes, r.Changes...)
		}
		return changes
	}
	play(h.setUp())
	for range 25 {
		was, before := model.clone(), m.project()
		operations := make([]projectOperation, 1+h.r.IntN(4))
		for i := range operations {
			operations[i] = h.next(model)
		}
		changes := play(operations)
		n, err := checkEffect(h, was, model, before, m.project(), changes)
		if err != nil {
			return 0, fmt.Errorf("after %s, %w", wordsOf(operations), err)
		}
		differences += n
	}
	return differences, nil
}

// checkEffect compares the effect of changes with checks before and after them, by the model.
func checkEffect(h *projectHistory, was, model *rightsModel, before, after *Project, changes []Change) (differences int, err error) {
	var all []Difference
	witnesses := []map[string]string{nil}
	if h.acting {
		witnesses = allModelValues()
	}
	for d := range EffectOf(before, after, changes).Differences("") {
		all = append(all, d)
		witness := strings.ReplaceAll(d.URI, "*", "nobody-names-this")
		if !slices.ContainsFunc(witnesses, func(values map[string]string) bool {
			who := Subject{Principal: d.Principal, Values: values}
			had, has := was.allows(who, witness, d.Permission.ID), model.allows(who, witness, d.Permission.ID)
			return had != has && has == d.Gained && areMet(d.Conditions, values) && (d.Otherwise == nil || !areMet(d.Otherwise, values))
		}) {
			return 0, fmt.Errorf("the effect has %s, and the checks there are the same before and after", d)
		}
	}
	permissions := was.clone().merged(model)
	for range 20 {
		who, uri, _ := h.question(model)
		for id := range permissions {
			who := Subject{Principal: who.Principal, Values: who.Values}
			had, has := was.allows(who, uri, id), model.allows(who, uri, id)
			if had != has && !covers(all, who, uri, id, has) {
				return 0, fmt.Errorf("%+v has %v on %s: %v before and %v after; the effect has %v", who, model.permissions[id], uri, had, has, all)
			}
		}
	}
	return len(all), nil
}

// merged returns the permissions of both models.
func (m *rightsModel) merged(other *rightsModel) map[ID]string {
	maps.Copy(m.permissions, other.permissions)
	return m.permissions
}

func areMet(conditions []Condition, values map[string]string) bool {
	return !slices.ContainsFunc(conditions, func(c Condition) bool { return !c.IsMetBy(values) })
}

func covers(all []Difference, who Subject, uri string, permission ID, gained bool) bool {
	for _, d := range all {
		if (d.Principal == who.Principal || d.Principal == Everyone && !IsGroup(who.Principal)) && areMet(d.Conditions, who.Values) && d.Permission.ID == permission && d.Gained == gained && index.Covers(d.URI, uri) {
			return true
		}
	}
	return false
}

func wordsOf(operations []projectOperation) string {
	var all []string
	for _, o := range operations {
		all = append(all, fmt.Sprintf("%T%+v", o.body, o.body))
	}
	return strings.Join(all, ", ")
}

func (d Difference) String() string {
	return fmt.Sprintf("%s %s on %s: gained %v %v, otherwise %v", d.Principal, d.Permission.Name, d.URI, d.Gained, d.Conditions, d.Otherwise)
}

// BenchmarkEffect takes a permission out of a role that 100,000 principals have, most of them through groups or with other grants.
func BenchmarkEffect(b *testing.B) {
	m := newMachine(b)
	m.must(&PutPermission{m.scope, ID{1}, "doc.read", "", nil})
	m.must(&PutPermission{m.scope, ID{2}, "doc.write", "", nil})
	m.must(&PutRole{m.scope, ID{3}, "editor", "", []ID{{1}, {2}}, nil})
	m.must(&PutRole{m.scope, ID{4}, "reader", "", []ID{{1}}, nil})
	var bodies []Body
	for i := range 100_000 {
		user := fmt.Sprint("user-", i)
		bodies = append(bodies, &PutGrant{m.scope, user, fmt.Sprint("/folder/", i%1000), nil, []ID{{3}}})
		for j := range 3 {
			bodies = append(bodies, &PutGrant{m.scope, user, fmt.Sprint("/folder/", i%1000, "/document/", j), nil, []ID{{4}}})
		}
	}
	m.apply(bodies...)
	state := m.store.State()
	trial, err := state.Try(byCluster(&UpdateRole{m.scope, ID{3}, "", "", []ID{{1}}, nil}))
	if err != nil {
		b.Fatal(err)
	}
	changes := trial.Changes()
	next := trial.Next()
	o, _ := next.Organisation(m.scope.Organisation)
	after, _ := o.Project("production")
	for b.Loop() {
		n, steps := 0, 0
		budget := NewBudget(0, func() (int, error) { steps += 1000; return 1000, nil })
		for range EffectOf(m.project().WithBudget(budget), after.WithBudget(budget), changes).Differences("") {
			n++
		}
		if n != 100_000 {
			b.Fatal(n)
		}
		b.ReportMetric(float64(steps), "steps")
	}
}

// TestEffectCutShort: wherever the budget ends, an effect has only differences that the whole one has.
func TestEffectCutShort(t *testing.T) {
	m := newMachine(t)
	m.must(&PutPermission{m.scope, ID{1}, "doc.read", "", nil})
	for i := range 5 {
		m.must(&PutGrant{m.scope, "anna", fmt.Sprint("/a/", i), []ID{{1}}, nil})
	}
	m.must(&PutGrant{m.scope, "anna", "/b", []ID{{1}}, nil})
	before := m.project()
	changes := m.apply(&Revoke{m.scope, "anna", "/b", []ID{{1}}, nil})[0].Changes
	found := false
	for steps := range 200 {
		budget := NewBudget(steps, func() (int, error) { return 0, os.ErrDeadlineExceeded })
		for d := range EffectOf(before.WithBudget(budget), m.project().WithBudget(budget), changes).Differences("") {
			if found = true; d.URI != "/b" || d.Gained {
				t.Fatalf("with %d steps: %s", steps, d)
			}
		}
	}
	if !found {
		t.Error("no budget is enough")
	}
}
