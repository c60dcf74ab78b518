package lookalike

import (
	"crypto/sha256"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"sort"
	"strings"
	"testing"
)

func sortedOf(names []string) Sorted {
	return func(after string) iter.Seq[string] {
		return slices.Values(names[sort.Search(len(names), func(i int) bool { return names[i] > after }):])
	}
}

// randomNames returns distinct names in order, of which many look alike.
func randomNames(count int) (names []string) {
	r, parts := rand.New(rand.NewPCG(1, 2)), []string{"a", "A", "\u0430", "e", "é", "\u0301", " ", "\u00a0", "\u200b", "ﬁ", "f", "i", "한"}
	for range count {
		var name strings.Builder
		for range 1 + r.IntN(4) {
			name.WriteString(parts[r.IntN(len(parts))])
		}
		names = append(names, name.String())
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func TestAlikeAgreesWithAScan(t *testing.T) {
	names := randomNames(400)
	for _, name := range append(randomNames(500), "x") {
		want := slices.DeleteFunc(slices.Clone(names), func(other string) bool { return other != name && !Are(other, name) })
		if got := slices.Collect(sortedOf(names).Alike(name, func(string) bool { return true })); !slices.Equal(got, want) {
			t.Fatalf("%+q: got %+q, want %+q", name, got, want)
		}
	}
}

func TestAlikeChildrenAgreeWithAScan(t *testing.T) {
	segments := randomNames(400)
	paths := []string{"/", "/w", "/ws", "/ws-a", "/ws0/a"}
	for i, segment := range segments {
		for _, below := range [][]string{{""}, {"/a", "/b/c"}, {"", "/a"}}[i%3] {
			paths = append(paths, "/ws/"+segment+below)
		}
	}
	slices.Sort(paths)
	for _, name := range append(randomNames(500), "x") {
		var want []string
		for _, segment := range segments {
			if segment == name || Are(segment, name) {
				want = append(want, "/ws/"+segment)
			}
		}
		if got := sortedOf(paths).AlikeChildren("/ws", name, func(string) bool { return true }); !slices.Equal(got, want) {
			t.Fatalf("%+q: got %+q, want %+q", name, got, want)
		}
	}
	if got := sortedOf(paths).AlikeChildren("/", "WS", func(string) bool { return true }); !slices.Equal(got, []string{"/ws"}) {
		t.Errorf("below the root: got %+q", got)
	}
}

func TestAlikeReadsFewNames(t *testing.T) {
	var names []string
	for i := range 20_000 {
		names = append(names, fmt.Sprintf("user:%.16x", sha256.Sum256(fmt.Append(nil, i))))
	}
	slices.Sort(names)
	read := 0
	got := slices.Collect(sortedOf(names).Alike(strings.ToUpper(names[777]), func(string) bool {
		read++
		return true
	}))
	if !slices.Equal(got, names[777:778]) || read > 70 {
		t.Errorf("found %q after %d names", got, read)
	}
}

func TestByBeginningYieldsEachNameOnce(t *testing.T) {
	names := randomNames(400)
	for _, text := range randomNames(100) {
		shared := func(name string) (size int) {
			for size < min(len(name), len(text)) && name[size] == text[size] {
				size++
			}
			return size
		}
		want := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return shared(name) == 0 })
		slices.SortStableFunc(want, func(a, b string) int { return shared(b) - shared(a) })
		if got := slices.Collect(sortedOf(names).ByBeginning(text, text)); !slices.Equal(got, want) {
			t.Fatalf("%+q: got %+q, want %+q", text, got, want)
		}
	}
}
