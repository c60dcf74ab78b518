package fsm

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

// randomGroupCommand returns a change of a small project with nested groups, in which half of all grants and memberships expire. It may fail.
func randomGroupCommand(r *rand.Rand, scope Scope) *Command {
	group := func() string { return fmt.Sprint("group:", r.IntN(4)) }
	person := func() string { return fmt.Sprint("u", r.IntN(12)) }
	holder := func() string { return pick(r, []string{group(), group(), group(), person(), Everyone}) }
	uri := func(segments ...string) (uri string) {
		for range 1 + r.IntN(3) {
			uri += "/" + pick(r, segments)
		}
		return uri
	}
	var body Body
	switch n := r.IntN(40); {
	case n < 16:
		body = &PutGrant{scope, holder(), uri("a", "b", "c", "*"), nil, []ID{{byte(3 + r.IntN(2))}}}
	case n < 28:
		body = &AddMembers{scope, group(), []string{pick(r, []string{person(), person(), person(), person(), group()})}}
	case n < 32:
		body = &Revoke{scope, holder(), uri("a", "b"), nil, []ID{{3}, {4}}}
	case n < 34:
		body = &RemoveMembers{scope, group(), []string{pick(r, []string{person(), group()})}}
	case n < 36:
		return byCluster(&CloseResource{scope, uri("a", "b"), r.IntN(2) == 0})
	case n < 37:
		return byCluster(&Stop{scope, person(), r.IntN(3) > 0})
	default:
		return byCluster(&UpdateRole{scope, ID{4}, "", "", []ID{{byte(1 + r.IntN(2))}}, nil})
	}
	if r.IntN(2) == 0 {
		return byCluster(body)
	}
	return expiring(int64(1000+r.IntN(12)), body)
}

// An effect compares only some grants, and shares the result among principals that are alike. That must come to the same as comparing all
// grants of each principal on its own.
func TestSharedImpactsAgainstThePlainComparison(t *testing.T) {
	impacts, classes := 0, 0
	for seed := range uint64(6) {
		r, m := rand.New(rand.NewPCG(seed, 5)), newMachine(t)
		m.apply(&PutPermission{m.scope, ID{1}, "read", "", nil}, &PutPermission{m.scope, ID{2}, "write", "", nil},
			&PutRole{m.scope, ID{3}, "reader", "", []ID{{1}}, nil}, &PutRole{m.scope, ID{4}, "writer", "", []ID{{1}, {2}}, nil})
		everybody := []string{Everyone}
		for i := range 12 {
			if everybody = append(everybody, fmt.Sprint("u", i)); i < 4 {
				everybody = append(everybody, fmt.Sprint("group:", i))
				m.must(&PutGroup{m.scope, fmt.Sprint("group:", i), ""})
			}
		}
		slices.Sort(everybody)
		for step := range 80 {
			before := m.project()
			var changes []Change
			for range 1 + r.IntN(3) {
				changes = append(changes, m.play(randomGroupCommand(r, m.scope))[0].Changes...)
			}
			var got, want []Difference
			seen := map[int]bool{}
			for impact := range EffectOf(before, m.project(), changes).WithExpiries().Impacts("") {
				got, seen[impact.Class] = slices.AppendSeq(got, impact.Differences()), true
				impacts++
			}
			classes += len(seen)
			for _, principal := range everybody {
				plain := EffectOf(before, m.project(), changes).WithExpiries()
				if slices.Contains(plain.principals, principal) {
					plain.principals, plain.places, plain.region = []string{principal}, nil, "/"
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
	m := newMachine(t)
	bodies := []Body{&PutPermission{m.scope, ID{1}, "read", "", nil}, &PutRole{m.scope, ID{3}, "reader", "", []ID{{1}}, nil}}
	const holders = 1000
	for i := range holders {
		bodies = append(bodies, &PutGrant{m.scope, fmt.Sprint("u", i), fmt.Sprint("/", i), nil, []ID{{3}}})
	}
	m.apply(bodies...)
	before := m.project()
	changes := m.must(&UpdateRole{m.scope, ID{3}, "", "", []ID{}, nil}).Changes
	for steps, isPartial := range map[int]bool{effectSteps: false, 10 * holders: true} {
		budget := NewBudget(steps, func() (int, error) { return 0, errors.New("used up") })
		e := effectWithin(before.WithBudget(budget), m.project().WithBudget(budget), changes, steps)
		all := slices.Collect(e.Differences(""))
		if e.IsPartial() != isPartial || isPartial == (len(all) == holders) || len(all) < holders/10 {
			t.Errorf("with %d steps: %d differences, partial: %t", steps, len(all), e.IsPartial())
		}
	}
}
