package eval

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"github.com/remit-io/remit/index"
)

func TestClosed(t *testing.T) {
	before := (*Closed)(nil).Add("/a/b/c/d").Add("/x").Add("/a/b")
	closed := before.Clone().Remove("/x")
	if !before.Has("/x") || closed.Has("/x") || closed.Clone().Remove("/a/b").Remove("/a/b/c/d") != nil {
		t.Fatalf("%q became %q", slices.Collect(before.Below("/", "")), slices.Collect(closed.Below("/", "")))
	}
	for _, c := range []struct {
		pattern, uri, above, narrowed string
		applies, stops                bool
	}{
		{pattern: "/", uri: "/", narrowed: "/", applies: true},
		{pattern: "/a", uri: "/a/bb", narrowed: "/a/bb", applies: true, stops: true},
		{pattern: "/a", uri: "/x"},
		{pattern: "/a", uri: "/a/b", above: "/a/b", stops: true},
		{pattern: "/a/*", uri: "/a/b", above: "/a/b", stops: true},
		{pattern: "/a", uri: "/a/b/c/d", above: "/a/b/c/d"}, // /a/b has stopped it already
		{pattern: "/a/b", uri: "/a/b", above: "/a/b", narrowed: "/a/b", applies: true},
		{pattern: "/a/b/*", uri: "/a/b/c", above: "/a/b", narrowed: "/a/b/c", applies: true, stops: true},
		{pattern: "/a/b", uri: "/a/b/c/d/e", above: "/a/b/c/d"},
		{pattern: "/*/c", uri: "/a", narrowed: "/a/c", stops: true},
		{pattern: "/*/b", uri: "/a", stops: true},
	} {
		narrowed, ok := closed.Narrow(c.pattern, c.uri)
		if !ok {
			narrowed = ""
		}
		above, applies, stops := closed.Above(c.uri), closed.Applies(c.pattern, c.uri), closed.Stops(c.pattern, c.uri)
		if above != c.above || narrowed != c.narrowed || applies != c.applies || stops != c.stops {
			t.Errorf("%+v: above %q, narrowed %q, applies %t, stops %t", c, above, narrowed, applies, stops)
		}
	}
}

// Below and Stopping skip a lot, and yield what a look at each closed resource finds, also from any place on. The segments sort on both
// sides of the slash and of the wildcard.
func TestClosedListsAgainstThePlainRule(t *testing.T) {
	random, segments := rand.New(rand.NewPCG(1, 2)), []string{"a", "a-b", "a0", "$", "b", "*"}
	path := func(choices int) (uri string) {
		for range 1 + random.IntN(4) {
			uri += "/" + segments[random.IntN(choices)]
		}
		return uri
	}
	stopping := 0
	for range 200 {
		var closed *Closed
		var all []string
		for range 1 + random.IntN(60) {
			all = append(all, path(5))
			closed = closed.Add(all[len(all)-1])
		}
		slices.Sort(all)
		all = slices.Compact(all)
		for i := range 40 {
			pattern, after := path(6), []string{"", "", path(5), all[random.IntN(len(all))]}[i%4]
			if i < 4 {
				pattern = "/"
			}
			want := slices.DeleteFunc(slices.Clone(all), func(uri string) bool { return uri <= after || !closed.Stops(pattern, uri) })
			if got := slices.Collect(closed.Stopping(pattern, after, nil)); !slices.Equal(got, want) {
				t.Fatalf("of %q, after %q, %s is stopped by %q, want %q", all, after, pattern, got, want)
			}
			stopping += len(want)
			uri := Plain(pattern)
			want = slices.DeleteFunc(slices.Clone(all), func(other string) bool { return other <= after || !index.Covers(uri, other) })
			if got := slices.Collect(closed.Below(uri, after)); !slices.Equal(got, want) {
				t.Fatalf("of %q, after %q, %q are below %s, want %q", all, after, got, uri, want)
			}
		}
	}
	if stopping < 1000 {
		t.Errorf("only %d closed resources stopped a grant", stopping)
	}
}

func closedFolders(tenants int) (closed *Closed) {
	for i := range 2 * tenants {
		closed = closed.Add(fmt.Sprintf("/ws/%d/folder/%036d", i/2, i))
	}
	return closed
}

func TestCostAmongManyClosedResources(t *testing.T) {
	closed := closedFolders(20_000)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	next := closed.Clone().Add("/ws/1/private")
	runtime.ReadMemStats(&after)
	if bytes := after.TotalAlloc - before.TotalAlloc; bytes > 16<<10 || closed.Has("/ws/1/private") || !next.Has("/ws/1/private") {
		t.Errorf("closing one more allocated %d bytes, and it is in the old set: %t", bytes, closed.Has("/ws/1/private"))
	}
	for pattern, want := range map[string]int{"/ws/1": 2, "/ws/1/*/*": 2, "/*/1/folder": 2, "/ws/1/doc": 0, "/*/x": 0} {
		budget := NewBudget(50, func() (int, error) { return 0, fmt.Errorf("more than 50 steps") })
		if got := slices.Collect(closed.Stopping(pattern, "", budget)); len(got) != want || budget.Err() != nil {
			t.Errorf("%s is stopped by %q, want %d: %v", pattern, got, want, budget.Err())
		}
	}
}

// BenchmarkAbove is what closed resources add to a check. One in four of the resources is in a closed folder.
func BenchmarkAbove(b *testing.B) {
	for _, tenants := range []int{2, 100, 100_000} {
		b.Run(fmt.Sprint(2*tenants), func(b *testing.B) {
			closed, uris := closedFolders(tenants), make([]string, 1<<14)
			for i := range uris {
				tenant := rand.IntN(tenants)
				uris[i] = fmt.Sprintf("/ws/%d/folder/%036d/doc/1", tenant, 2*tenant+rand.IntN(8))
			}
			for i := 0; b.Loop(); i++ {
				closed.Above(uris[i%len(uris)])
			}
		})
	}
}
