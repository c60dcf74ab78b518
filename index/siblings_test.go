package index

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func walkAll(x *Index, uris []string) (found []string, steps int) {
	spend := func(more int) bool {
		steps += more
		return true
	}
	x.WalkEach("ada", len(uris), func(i int) string { return uris[i] }, spend, func(i int, pattern, value string) bool {
		found = append(found, fmt.Sprintln(i, pattern, value))
		return true
	})
	return found, steps
}

func TestWalkEachAgreesWithAScan(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	segments := []string{"a", "a-", "a!", "!", "b"} // some sort before the wildcard, or before a slash
	path := func(depth, wildcardsPerMille int) (uri string) {
		for range depth {
			segment := segments[r.IntN(len(segments))]
			if r.IntN(1000) < wildcardsPerMille {
				segment = Wildcard
			}
			uri += "/" + segment
		}
		return uri
	}
	for round := range 300 {
		b := Index{}.Build()
		for i := range 30 { // which moves the grants to the tree
			b.Put("ada", fmt.Sprintf("/z/%080d", i), "v")
		}
		for i := range 60 {
			b.Put("ada", path(1+r.IntN(4), round%3*20), fmt.Sprint(i))
		}
		if round%4 == 0 {
			b.Put("ada", "/", "root")
		}
		x := b.Index()
		var uris, want []string
		for range 8 {
			parent := path(r.IntN(6), 20)
			uris = append(uris, parent+path(1, 100), parent+path(1, 100), parent+path(1+r.IntN(2), 0), "/")
		}
		for i, uri := range uris {
			for pattern, value := range x.Held("ada", "") {
				if Covers(pattern, uri) {
					want = append(want, fmt.Sprintln(i, pattern, value))
				}
			}
		}
		if got, _ := walkAll(&x, uris); !slices.Equal(got, want) {
			t.Fatalf("%q: got %q, want %q", uris, got, want)
		}
	}
}

// linkedFolders returns an index in which ada has grants on 40 folders, and six of those.
func linkedFolders() (x Index, uris []string) {
	r, b := rand.New(rand.NewPCG(1, 2)), Index{}.Build()
	for range 40 {
		uris = append(uris, fmt.Sprintf("/ws/%036x/folder/%018x%018x", 1, r.Uint64(), r.Uint64()))
		b.Put("ada", uris[len(uris)-1], "v")
	}
	return b.Index(), uris[:6]
}

func TestSiblingsTakeOneLookupEach(t *testing.T) {
	x, uris := linkedFolders()
	_, first := walkAll(&x, uris[:1])
	found, all := walkAll(&x, uris)
	if each := (all - first) / (len(uris) - 1); len(found) != len(uris) || each >= 2*placeSteps {
		t.Errorf("found %q in %d steps for each sibling", found, each)
	}
}

func BenchmarkSiblings(b *testing.B) {
	x, uris := linkedFolders()
	spend := func(int) bool { return true }
	b.Run("together", func(b *testing.B) {
		for b.Loop() {
			x.WalkEach("ada", len(uris), func(i int) string { return uris[i] }, spend, func(int, string, string) bool { return true })
		}
	})
	b.Run("one by one", func(b *testing.B) {
		for b.Loop() {
			for _, uri := range uris {
				x.Walk("ada", uri, spend)(func(string, string) bool { return true })
			}
		}
	})
}
