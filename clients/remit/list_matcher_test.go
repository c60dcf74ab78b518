package remit

import (
	"math/rand/v2"
	"testing"
)

func TestMatcherAgreesWithCovers(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	paths := func(count, minDepth int, names ...string) (all []string) {
		for range count {
			path := ""
			for range minDepth + random.IntN(4) {
				path += "/" + names[random.IntN(len(names))]
			}
			all = append(all, "/"+path[min(1, len(path)):])
		}
		return all
	}
	covered := 0
	for range 500 {
		var list List
		list.Resources = paths(random.IntN(5), 0, "a", "b", "ab", "*")
		list.Closed = paths(random.IntN(4), 1, "a", "b")
		matches := list.Matcher()
		for _, resource := range append(paths(20, 0, "a", "b", "ab"), "", "a", "/a/", "/*", "/a//b") {
			want := list.Covers(resource)
			if matches(resource) != want {
				t.Fatalf("%+v: got %t for %q", list, !want, resource)
			}
			if want {
				covered++
			}
		}
	}
	if covered < 1000 {
		t.Errorf("only %d resources were covered", covered)
	}
}
