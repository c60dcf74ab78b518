package preview_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/base"
	. "github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/fsm/internal/journal"
	"github.com/remit-io/remit/fsm/internal/preview"
	"github.com/remit-io/remit/fsm/internal/project"
)

// randomGroupCommand returns a change of a small project with nested groups, in which half of all grants and memberships expire. It may fail.
func randomGroupCommand(r *rand.Rand, scope base.Scope) *fsm.Command {
	group := func() string { return fmt.Sprint("group:", r.IntN(4)) }
	person := func() string { return fmt.Sprint("u", r.IntN(12)) }
	holder := func() string { return Pick(r, []string{group(), group(), group(), person(), base.Everyone}) }
	uri := func(segments ...string) (uri string) {
		for range 1 + r.IntN(3) {
			uri += "/" + Pick(r, segments)
		}
		return uri
	}
	var body fsm.Body
	switch n := r.IntN(40); {
	case n < 16:
		body = &fsm.PutGrant{Scope: scope, Principal: holder(), URI: uri("a", "b", "c", "*"), Roles: []ID{{byte(3 + r.IntN(2))}}}
	case n < 28:
		body = &fsm.AddMembers{Scope: scope, Group: group(), Members: []string{Pick(r, []string{person(), person(), person(), person(), group()})}}
	case n < 32:
		body = &fsm.Revoke{Scope: scope, Principal: holder(), URI: uri("a", "b"), Roles: []ID{{3}, {4}}}
	case n < 34:
		body = &fsm.RemoveMembers{Scope: scope, Group: group(), Members: []string{Pick(r, []string{person(), group()})}}
	case n < 36:
		return ByCluster(&fsm.CloseResource{Scope: scope, URI: uri("a", "b"), Opened: r.IntN(2) == 0})
	case n < 37:
		return ByCluster(&fsm.Stop{Scope: scope, Principal: person(), Started: r.IntN(3) > 0})
	default:
		return ByCluster(&fsm.UpdateRole{Scope: scope, ID: ID{4}, Permissions: []ID{{byte(1 + r.IntN(2))}}})
	}
	c := ByCluster(body)
	if r.IntN(2) != 0 {
		c.Envelope.Until = int64(1000 + r.IntN(12))
	}
	return c
}

// An effect compares only some grants, and shares the result among principals that are alike. That must come to the same as comparing all
// grants of each principal on its own.
func TestSharedImpactsAgainstThePlainComparison(t *testing.T) {
	impacts, classes := 0, 0
	for seed := range uint64(6) {
		r, m := rand.New(rand.NewPCG(seed, 5)), NewMachine(t)
		m.Apply(&fsm.PutPermission{Scope: m.Scope, ID: ID{1}, Name: "read"}, &fsm.PutPermission{Scope: m.Scope, ID: ID{2}, Name: "write"},
			&fsm.PutRole{Scope: m.Scope, ID: ID{3}, Name: "reader", Permissions: []ID{{1}}},
			&fsm.PutRole{Scope: m.Scope, ID: ID{4}, Name: "writer", Permissions: []ID{{1}, {2}}})
		everybody := []string{base.Everyone}
		for i := range 12 {
			if everybody = append(everybody, fmt.Sprint("u", i)); i < 4 {
				everybody = append(everybody, fmt.Sprint("group:", i))
				m.Must(&fsm.PutGroup{Scope: m.Scope, Name: fmt.Sprint("group:", i)})
			}
		}
		slices.Sort(everybody)
		for step := range 80 {
			before := m.Project()
			var changes []journal.Change
			for range 1 + r.IntN(3) {
				changes = append(changes, m.Play(randomGroupCommand(r, m.Scope))[0].Changes...)
			}
			var got, want []preview.Difference
			seen := map[int]bool{}
			for impact := range preview.EffectOf(before, m.Project(), changes).WithExpiries().Impacts("") {
				got, seen[impact.Class] = slices.AppendSeq(got, impact.Differences()), true
				impacts++
			}
			classes += len(seen)
			for _, principal := range everybody {
				plain := preview.EffectOf(before, m.Project(), changes).WithExpiries()
				if preview.CompareAllOf(plain, principal) {
					want = slices.AppendSeq(want, plain.Differences(""))
				}
			}
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("history %d, step %d:\n got %v\nwant %v", seed, step, got, want)
			}
		}
	}
	if classes < 200 || impacts < classes+100 {
		t.Errorf("%d impacts in %d classes say little", impacts, classes)
	}
}

// If a role has more holders than a budget can compare, the effect says so, and has exact differences of some.
func TestEffectOfAWidelyGrantedRole(t *testing.T) {
	m := NewMachine(t)
	bodies := []fsm.Body{&fsm.PutPermission{Scope: m.Scope, ID: ID{1}, Name: "read"}, &fsm.PutRole{Scope: m.Scope, ID: ID{3}, Name: "reader", Permissions: []ID{{1}}}}
	const holders = 1000
	for i := range holders {
		bodies = append(bodies, &fsm.PutGrant{Scope: m.Scope, Principal: fmt.Sprint("u", i), URI: fmt.Sprint("/", i), Roles: []ID{{3}}})
	}
	m.Apply(bodies...)
	before := m.Project()
	changes := m.Must(&fsm.UpdateRole{Scope: m.Scope, ID: ID{3}, Permissions: []ID{}}).Changes
	for steps, isPartial := range map[int]bool{preview.EffectSteps: false, 10 * holders: true} {
		budget := project.NewBudget(steps, func() (int, error) { return 0, errors.New("used up") })
		e := preview.EffectWithin(before.WithBudget(budget), m.Project().WithBudget(budget), changes, steps)
		all := slices.Collect(e.Differences(""))
		if e.IsPartial() != isPartial || isPartial == (len(all) == holders) || len(all) < holders/10 {
			t.Errorf("with %d steps: %d differences, partial: %t", steps, len(all), e.IsPartial())
		}
	}
}
