package index

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestWithinEachAndAfterAgreeWithWithin(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	path := func() (uri string) {
		for range 1 + r.IntN(4) {
			uri += "/" + []string{"a", "a-", "a-b", "a0", "ab", "b"}[r.IntN(6)]
		}
		return uri
	}
	for round := range 60 {
		builder := Index{}.Build()
		for range round * 10 {
			builder.Put(path(), path(), "")
		}
		x, uris := builder.Index(), []string{"/"}[round%2:]
		for range 40 {
			uris = append(uris, path())
		}
		if round%3 > 0 {
			slices.Sort(uris)
		}
		var want, each, resumed []string
		for i, uri := range uris {
			var last Grant
			for pattern, principal := range x.Within(uri) {
				want = append(want, fmt.Sprintln(i, pattern, principal))
				for last.Pattern, last.Principal = range x.WithinAfter(uri, last) {
					resumed = append(resumed, fmt.Sprintln(i, last.Pattern, last.Principal))
					break
				}
			}
		}
		x.WithinEach(uris, func(i int, pattern, principal string) bool {
			each = append(each, fmt.Sprintln(i, pattern, principal))
			return true
		})
		if !slices.Equal(each, want) || !slices.Equal(resumed, want) {
			t.Fatalf("%v: got\n%v\nand\n%v\nwant\n%v", uris, each, resumed, want)
		}
	}
}
