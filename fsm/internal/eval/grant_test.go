package eval

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/packed"
)

// evaluatorOf returns an evaluator for a project with these permissions and roles.
func evaluatorOf(existing map[packed.Number]Role, values map[string]string, ignoreConditions bool) *Evaluator {
	return &Evaluator{Values: values, IgnoreConditions: ignoreConditions, Lookup: func(n packed.Number) (Role, bool) {
		role, ok := existing[n]
		return role, ok
	}}
}

var inEU = []Condition{{Name: "region", Operator: Equal, Operands: []string{"eu"}}}

var notInEU = []Condition{{Name: "region", Operator: NotEqual, Operands: []string{"eu"}}}

func TestItemGives(t *testing.T) {
	const read, write, deletedPermission = 0, 2, 4
	const reader, euReader, emptied, deletedRole = 1, 3, 5, 7
	existing := map[packed.Number]Role{
		read: {}, write: {},
		reader:   {Permissions: []packed.Number{read}},
		euReader: {Permissions: []packed.Number{read}, Conditions: inEU},
		emptied:  {Permissions: []packed.Number{deletedPermission}},
	}
	for _, c := range []struct {
		item   packed.Number
		target Target
		region string
		ignore bool
		want   bool
	}{
		{item: read, target: read, want: true},
		{item: read, target: write},
		{item: read, target: Any, want: true},
		{item: deletedPermission, target: Any},
		{item: reader, target: read, want: true},
		{item: reader, target: write},
		{item: reader, target: reader, want: true},
		{item: reader, target: Any, want: true},
		{item: emptied, target: Any},
		{item: deletedRole, target: read},
		{item: deletedRole, target: Any},
		{item: euReader, target: read, region: "eu", want: true},
		{item: euReader, target: read, region: "us"},
		{item: euReader, target: read, region: "us", ignore: true, want: true},
		{item: euReader, target: euReader, region: "us"},
		{item: euReader, target: Any, region: "us"},
	} {
		if got := evaluatorOf(existing, map[string]string{"region": c.region}, c.ignore).ItemGives(c.item, c.target); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

// TestOptimisedForms compares Gives, Mark, MayGive and Expand with ItemGives, on random projects and grants.
func TestOptimisedForms(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	// Roles 128 apart share a slot in the cache of MayGive.
	roles, permissions := []packed.Number{1, 3, 5, 129, 131, 257}, []packed.Number{0, 2, 4, 6, 128, 300}
	some := func(all []packed.Number, outOf5 int) []packed.Number {
		return slices.DeleteFunc(slices.Clone(all), func(packed.Number) bool { return r.IntN(5) >= outOf5 })
	}
	for range 300 {
		existing, asked := map[packed.Number]Role{}, some(permissions, 4)
		for _, n := range asked {
			existing[n] = Role{}
		}
		for _, n := range some(roles, 4) {
			includes := slices.DeleteFunc(some(roles, 2), func(other packed.Number) bool { return other >= n })
			existing[n] = Role{some(permissions, 1), includes, [][]Condition{nil, inEU, notInEU}[r.IntN(3)]}
		}
		e := evaluatorOf(existing, map[string]string{"region": []string{"eu", "us"}[r.IntN(2)]}, r.IntN(4) == 0)
		unconditional, filters := evaluatorOf(existing, nil, true), map[packed.Number]func(string) bool{}
		for n := range existing {
			filters[n] = e.MayGive(n)
		}
		for range 10 {
			grant := packed.Make(some(slices.Concat(roles, permissions), 1))
			plain := func(e *Evaluator, n packed.Number) bool {
				return slices.ContainsFunc(grant.Numbers(), func(item packed.Number) bool { return e.ItemGives(item, Target(n)) })
			}
			compare := func(form string, n packed.Number, got, want bool) {
				if got != want {
					t.Fatalf("%s of %v for %d is %t, in %v with %+v", form, grant.Numbers(), n, got, existing, *e)
				}
			}
			for n, filter := range filters {
				compare("MayGive", n, filter(string(grant)), plain(unconditional, n))
				compare("Gives", n, e.Gives(grant, Target(n)), plain(e, n))
			}
			var want []Wanted
			for place, n := range slices.Concat(some(asked, 3), some(asked, 1)) { // a request can name a permission twice
				want = append(want, Wanted{n, place})
			}
			slices.SortFunc(want, Wanted.Compare)
			held := make([]bool, len(want))
			count := e.Mark(grant, want, held)
			for _, w := range want {
				compare("Mark", w.Number, held[w.Place], plain(e, w.Number))
				hasIt := func(role Role) bool { return role.Has(w.Number) }
				compare("Expand", w.Number, slices.ContainsFunc(slices.Collect(e.Expand(grant)), hasIt), plain(e, w.Number))
				isMet := func(role Role) bool { return hasIt(role) && e.meets(role.Conditions) }
				compare("Expand on any condition", w.Number, slices.ContainsFunc(slices.Collect(unconditional.Expand(grant)), isMet), plain(e, w.Number))
				if held[w.Place] {
					count--
				}
			}
			if again := e.Mark(grant, want, held); count != 0 || again != 0 {
				t.Fatalf("Mark of %v counts %d too many, and %d the second time", grant.Numbers(), count, again)
			}
		}
	}
}

// TestConditionalDiamonds has 2^30 chains of includes to one permission.
func TestConditionalDiamonds(t *testing.T) {
	for _, distinct := range []packed.Number{4, 1000} {
		existing := map[packed.Number]Role{0: {}, 125: {Permissions: []packed.Number{0}}}
		for n := packed.Number(1); n < 125; n += 2 {
			condition := Condition{Name: "a", Operator: NotEqual, Operands: []string{fmt.Sprint(n % distinct)}}
			existing[n] = Role{Includes: []packed.Number{n/4*4 + 5, n/4*4 + 7}, Conditions: []Condition{condition}}
		}
		e := evaluatorOf(existing, map[string]string{"a": "x"}, false)
		e.Budget = NewBudget(1_000_000, func() (int, error) { return 0, errors.New("too much work") })
		if !e.ItemGives(1, 0) || e.Budget.Used() > 500 {
			t.Errorf("a check fails, or takes %d steps", e.Budget.Used())
		}
		if ways := slices.Collect(e.Ways(1, 10)); e.Budget.Err() != nil {
			t.Errorf("an explanation fails after %d ways", len(ways))
		}
		if all := slices.Collect(e.Expand(packed.Make([]packed.Number{1}))); (e.Budget.Err() == nil) != (distinct == 4) || len(all) > 10_000 {
			t.Errorf("conditions modulo %d: %d ways, %v", distinct, len(all), e.Budget.Err())
		}
	}
}
