package preview_test

import (
	"fmt"
	"os"
	"testing"

	"github.com/remit-io/remit/fsm"
	. "github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/fsm/internal/preview"
	"github.com/remit-io/remit/fsm/internal/project"
)

// BenchmarkEffect takes a permission out of a role that 100,000 principals have, most of them through groups or with other grants.
func BenchmarkEffect(b *testing.B) {
	m := NewMachine(b)
	m.Must(&fsm.PutPermission{Scope: m.Scope, ID: ID{1}, Name: "doc.read"})
	m.Must(&fsm.PutPermission{Scope: m.Scope, ID: ID{2}, Name: "doc.write"})
	m.Must(&fsm.PutRole{Scope: m.Scope, ID: ID{3}, Name: "editor", Permissions: []ID{{1}, {2}}})
	m.Must(&fsm.PutRole{Scope: m.Scope, ID: ID{4}, Name: "reader", Permissions: []ID{{1}}})
	var bodies []fsm.Body
	for i := range 100_000 {
		user := fmt.Sprint("user-", i)
		bodies = append(bodies, &fsm.PutGrant{Scope: m.Scope, Principal: user, URI: fmt.Sprint("/folder/", i%1000), Roles: []ID{{3}}})
		for j := range 3 {
			bodies = append(bodies, &fsm.PutGrant{Scope: m.Scope, Principal: user, URI: fmt.Sprint("/folder/", i%1000, "/document/", j), Roles: []ID{{4}}})
		}
	}
	m.Apply(bodies...)
	state := m.State()
	trial, err := state.Try(ByCluster(&fsm.UpdateRole{Scope: m.Scope, ID: ID{3}, Permissions: []ID{{1}}}))
	if err != nil {
		b.Fatal(err)
	}
	changes := trial.Changes()
	next := trial.Next()
	o, _ := next.Organisation(m.Scope.Organisation)
	after, _ := o.Project("production")
	for b.Loop() {
		n, steps := 0, 0
		budget := project.NewBudget(0, func() (int, error) { steps += 1000; return 1000, nil })
		for range preview.EffectOf(m.Project().WithBudget(budget), after.WithBudget(budget), changes).Differences("") {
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
	m := NewMachine(t)
	m.Must(&fsm.PutPermission{Scope: m.Scope, ID: ID{1}, Name: "doc.read"})
	for i := range 5 {
		m.Must(&fsm.PutGrant{Scope: m.Scope, Principal: "anna", URI: fmt.Sprint("/a/", i), Permissions: []ID{{1}}})
	}
	m.Must(&fsm.PutGrant{Scope: m.Scope, Principal: "anna", URI: "/b", Permissions: []ID{{1}}})
	before := m.Project()
	changes := m.Apply(&fsm.Revoke{Scope: m.Scope, Principal: "anna", URI: "/b", Permissions: []ID{{1}}})[0].Changes
	found := false
	for steps := range 200 {
		budget := project.NewBudget(steps, func() (int, error) { return 0, os.ErrDeadlineExceeded })
		for d := range preview.EffectOf(before.WithBudget(budget), m.Project().WithBudget(budget), changes).Differences("") {
			if found = true; d.URI != "/b" || d.Gained {
				t.Fatalf("with %d steps: %+v", steps, d)
			}
		}
	}
	if !found {
		t.Error("no budget is enough")
	}
}
