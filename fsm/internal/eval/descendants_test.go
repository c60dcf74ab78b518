package eval

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSortPaths(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, n := range []int{0, 1, 31, 32, 64, 5000} {
		var paths []string
		for range n {
			paths = append(paths, fmt.Sprint("/ws/", r.IntN(3), "/a-long-segment/", r.IntN(1+n/4))[:20+r.IntN(3)]+fmt.Sprint(r.IntN(20)))
		}
		if want := slices.Compact(slices.Sorted(slices.Values(paths))); !slices.Equal(SortPaths(paths, nil), want) {
			t.Errorf("%d paths are not sorted", n)
		}
	}
}

func TestDescendantsAreTheInverseOfAncestors(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	folder := func(n int) string { return fmt.Sprint("/f/", n) }
	var g Graph
	var links []Link
	for n := 1; n < 2000; n++ {
		links = append(links, Link{Child: folder(n), Parent: folder(r.IntN(n))}, Link{Child: folder(n), Parent: folder(r.IntN(n)) + "/below"})
		if n%50 == 0 {
			g.Closed = g.Closed.Add(folder(n))
		}
	}
	g.Stored = g.Stored.Change(nil, links)
	const granted = "/f/7"
	var want []string
	for child := range g.Stored.ChildrenBelow("/", "") {
		if slices.ContainsFunc(g.Ancestors(nil, child)[1:], func(a Ancestor) bool { return g.Closed.Applies(granted, a.URI) }) {
			want = append(want, child)
		}
	}
	got, ok := g.Descendants([]string{granted}, func(int) bool { return true })
	if slices.Sort(got); !ok || len(want) < 100 || !slices.Equal(got, want) {
		t.Errorf("got %d descendants, want %d", len(got), len(want))
	}
}
