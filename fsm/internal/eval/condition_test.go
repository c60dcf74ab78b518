package eval

import (
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"
)

// TestCompareDecimals compares with exact fractions.
func TestCompareDecimals(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 15))
	number := func() string {
		var text strings.Builder
		for range 1 + r.IntN(3) {
			text.WriteByte("0012"[r.IntN(4)])
		}
		if r.IntN(2) == 0 {
			text.WriteString([]string{".0", ".5", ".50", ".05", ".000001"}[r.IntN(5)])
		}
		return []string{"", "-"}[r.IntN(2)] + text.String()
	}
	for range 50_000 {
		a, b := number(), number()
		x, _ := new(big.Rat).SetString(a)
		y, _ := new(big.Rat).SetString(b)
		if got, want := compareDecimals(a, b), x.Cmp(y); !IsNumber(a) || got != want {
			t.Fatalf("%s and %s: %d, want %d", a, b, got, want)
		}
	}
	for _, text := range []string{"", "-", ".5", "5.", "1e3", "+1", " 1", "1 ", "0x1", "1.2.3", "--1", "١", "NaN", "1_000"} {
		if IsNumber(text) {
			t.Errorf("%q is a number", text)
		}
	}
}
func TestImplies(t *testing.T) {
	amount := func(o Operator, operands ...string) []Condition {
		return []Condition{{Name: "amount", Operator: o, Operands: operands}}
	}
	for _, c := range []struct {
		conditions, others []Condition
		want               bool
	}{
		{inEU, nil, true},
		{amount(Less, "5"), amount(AtMost, "5"), true},
		{amount(AtLeast, "6"), amount(Greater, "5"), true},
		{amount(NotIn, "1", "2"), amount(NotEqual, "1"), true},
		{amount(Equal, "2"), amount(NotEqual, "1"), true},
		{nil, inEU, false},
		{amount(Equal, "eu"), inEU, false},
		{amount(AtMost, "5"), amount(AtMost, "10"), true},
		{amount(AtMost, "10"), amount(AtMost, "5"), false},
		{amount(AtMost, "5"), amount(AtLeast, "1"), false},
		{amount(AtMost, "5"), amount(Equal, "5"), false},
		{amount(In, "1", "5"), amount(AtMost, "5"), true},
		{amount(In, "1", "6"), amount(AtMost, "5"), false},
		{append(amount(AtMost, "5"), inEU...), inEU, true},
		{inEU, append(amount(AtMost, "5"), inEU...), false},
	} {
		if got := Implies(c.conditions, c.others); got != c.want {
			t.Errorf("%q implies %q: got %t", c.conditions, c.others, got)
		}
	}
}

// TestImpliesIsSound searches all pairs of conditions for a request that contradicts Implies.
func TestImpliesIsSound(t *testing.T) {
	var all []Condition
	for _, name := range []string{"a", "b"} {
		for _, o := range []Operator{Equal, NotEqual, Less, AtMost, Greater, AtLeast} {
			all = append(all, Condition{Name: name, Operator: o, Other: "a"}, Condition{Name: name, Operator: o, Other: "b"})
			for _, operand := range []string{"1", "1.0", "2"} {
				all = append(all, Condition{Name: name, Operator: o, Operands: []string{operand}})
			}
		}
		all = append(all, Condition{Name: name, Operator: Equal, IsPrincipal: true}, Condition{Name: name, Operator: NotEqual, IsPrincipal: true},
			Condition{Name: name, Operator: In, Operands: []string{"1", "2"}}, Condition{Name: name, Operator: NotIn, Operands: []string{"1", "2"}})
	}
	texts := []string{"0", "1", "1.0", "1.5", "2", "3", "anna"}
	var requests []map[string]string
	for _, a := range texts {
		requests = append(requests, map[string]string{"a": a}, map[string]string{"b": a})
		for _, b := range texts {
			requests = append(requests, map[string]string{"a": a, "b": b})
		}
	}
	for _, c := range all {
		for _, other := range all {
			if !Implies([]Condition{c}, []Condition{other}) {
				if c.Equal(other) {
					t.Errorf("%q does not imply itself", c)
				}
				continue
			}
			for _, values := range requests {
				for _, principal := range []string{"", "anna", "1"} {
					if c.IsMetBy(values, principal) && !other.IsMetBy(values, principal) {
						t.Fatalf("%q does not imply %q for %q with %v", c, other, principal, values)
					}
				}
			}
		}
	}
}
