package base

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// Each version of each container keeps agreeing with a plain map, whatever happens to its copies.
func TestContainersAgreeWithMap(t *testing.T) {
	type version struct {
		want     map[uint32]string
		byString OrderedMap[string]
		byNumber NumberMap[uint32, string]
		strings  OrderedSet
		numbers  NumberSet[uint32]
	}
	const keys = 300
	text := func(n uint32) string { return fmt.Sprintf("%03d", n) }
	random, versions := rand.New(rand.NewPCG(1, 2)), []version{{want: map[uint32]string{}}}
	for range 60 {
		v := versions[random.IntN(len(versions))]
		v = version{maps.Clone(v.want), v.byString.Copy(), v.byNumber.Copy(), v.strings.Copy(), v.numbers.Copy()}
		density := random.IntN(4)
		for range random.IntN(8 * keys) {
			n, value, isIn := random.Uint32N(keys), "ab"[random.IntN(3):], random.IntN(3) < density
			old, existed := v.want[n]
			v.strings.Set(text(n), isIn)
			if v.numbers.Set(n, isIn); isIn {
				if v.want[n] = value; v.byString.Set(text(n), value) != existed || v.byNumber.Set(n, value) != existed {
					t.Fatalf("setting %d: want replaced = %t", n, existed)
				}
				continue
			}
			delete(v.want, n)
			v.byNumber.Delete(n)
			if got, ok := v.byString.Delete(text(n)); got != old || ok != existed {
				t.Fatalf("deleting %d: got %q, %t", n, got, ok)
			}
		}
		versions = append(versions, v)
	}
	for i, v := range versions {
		sorted := slices.Sorted(maps.Keys(v.want))
		var texts []string
		var values []string
		for at, n := range sorted {
			texts, values = append(texts, text(n)), append(values, v.want[n])
			if got, ok := v.byNumber.At(at); !ok || got != v.want[n] || v.byString.KeyAt(at) != text(n) {
				t.Fatalf("version %d differs at position %d", i, at)
			}
		}
		if !maps.Equal(maps.Collect(v.byNumber.All), v.want) || !slices.Equal(slices.Collect(v.byString.From("")), values) ||
			!slices.Equal(slices.Collect(v.strings.From("")), texts) || !slices.Equal(slices.Collect(v.numbers.All()), sorted) ||
			v.strings.IsEmpty() != (len(sorted) == 0) || v.byString.KeyAt(-1)+v.byString.KeyAt(len(sorted)) != "" {
			t.Fatalf("version %d differs from %v", i, v.want)
		}
		for n := range uint32(keys) {
			want, exists := v.want[n]
			a, hasString := v.byString.Get(text(n))
			b, hasNumber := v.byNumber.Get(n)
			if a != want || b != want || slices.Contains([]bool{hasString, hasNumber, v.strings.Has(text(n)), v.numbers.Has(n)}, !exists) {
				t.Fatalf("version %d differs for key %d", i, n)
			}
		}
	}
}

func TestPointersAreStoredAsTheyAre(t *testing.T) {
	m, p := OrderedMap[*int]{}.Copy(), new(7)
	m.Set("nil", nil)
	if n := testing.AllocsPerRun(10, func() { m.Set("a", p) }); n != 0 {
		t.Errorf("replacing a pointer takes %v allocations", n)
	}
	for key, want := range map[string]*int{"a": p, "nil": nil, "missing": nil} {
		if got, ok := m.Get(key); got != want || ok != (key != "missing") {
			t.Errorf("%s: got %v, %t", key, got, ok)
		}
	}
}

// The garbage collector would follow an integer that is stored as a pointer.
func TestIntegerValuesAreRejected(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("an integer was stored")
		}
	}()
	OrderedMap[int]{}.Copy().Set("a", 7)
}
