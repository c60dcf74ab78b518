package index

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// testUUID returns a random UUID, the same for each seed.
func testUUID(seed int) string {
	r := rand.New(rand.NewPCG(uint64(seed), 36))
	s := fmt.Sprintf("%016x%016x", r.Uint64(), r.Uint64())
	return s[:8] + "-" + s[8:12] + "-" + s[12:16] + "-" + s[16:20] + "-" + s[20:]
}

var uuidForm = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

// TestUUID tries every byte at every offset of a UUID.
func TestUUID(t *testing.T) {
	for at := range uuidText {
		for b := range 256 {
			text := []byte(testUUID(at))
			text[at] = byte(b)
			s := string(text)
			if got, want := isUUID(s), uuidForm.MatchString(s); got != want {
				t.Fatalf("isUUID(%q) = %v", s, got)
			}
			var again [uuidText]byte
			if unpackUUID(&again, string(appendPacked(nil, s))); isUUID(s) && string(again[:]) != s {
				t.Fatalf("%q is unpacked as %q", s, again)
			}
		}
	}
}

// TestCompactSizes pins what an entry without a value takes after another.
func TestCompactSizes(t *testing.T) {
	a, b := testUUID(1), testUUID(2)
	for _, c := range []struct {
		previous, key string
		want          int
	}{
		{"", "", 3},
		{"", "/a", 6},
		{"/documents/1", "/documents/2", 5},
		{"", a, 20},
		{"", strings.ToUpper(a), 40},
		{"", "/ws/" + a + "/doc/" + b, 48},
		{"/ws/" + a + "/doc/x", "/ws/" + a + "/doc/" + b, 20},
		{a[:3] + "x", a, 20},
		{a[:30] + "x", a, 10},
	} {
		if got := len(compact{}.appendEntry(nil, c.previous, c.key, "")); got != c.want {
			t.Errorf("%q takes %d bytes after %q, want %d", c.key, got, c.previous, c.want)
		}
	}
}

// FuzzCompactPage toggles keys in a page, and compares it with a map. The keys are separated by commas.
func FuzzCompactPage(f *testing.F) {
	a, b := testUUID(1), testUUID(2)
	f.Add("b,a,ab,,abc,ab,b,a")
	f.Add(strings.Join([]string{a + b, a, a[:35], a[:28] + b, a + "-", a[:18] + "0", a[:19] + "g", a, "\xff" + a, a[:35], a + b}, ","))
	f.Add(strings.Repeat("x", 600) + a + "," + strings.Repeat("x", 300) + "," + strings.Repeat("x", 601) + "," + strings.Repeat("x", 300))
	f.Fuzz(func(t *testing.T, keys string) {
		p, want := page(""), map[string]string{}
		for key := range strings.SplitSeq(keys, ",") {
			if got, want := countUUIDs(key), len(uuidForm.FindAllString(key, -1)); got != want {
				t.Fatalf("%q has %d UUIDs, want %d", key, got, want)
			}
			_, had := want[key]
			with, added := compact{}.with(p, key, key)
			without, removed := compact{}.without(p, key)
			if added == had || removed != had {
				t.Fatalf("%q is added: %v, removed: %v, and was there: %v", key, added, removed, had)
			}
			if p, want[key] = with, key; had {
				p = without
				delete(want, key)
			}
			got, values := decoded[compact](t, p)
			if !slices.Equal(got, slices.Sorted(maps.Keys(want))) || !slices.Equal(got, values) {
				t.Fatalf("after %q, the page has the keys %q and the values %q", key, got, values)
			}
		}
	})
}

// TestCompactCursorAhead jumps forward by all distances, among keys on both sides of keySpace.
func TestCompactCursorAhead(t *testing.T) {
	r := rand.New(rand.NewPCG(6, 6))
	x, e := tree[compact]{}, new(Edit)
	keys := make([]string, 5000)
	for i := range keys {
		keys[i] = fmt.Sprint(testUUID(i%40), strings.Repeat("/k", i%4*100), "/", testUUID(i)[:r.IntN(uuidText+1)], i)
		x.put(e, keys[i], "")
	}
	slices.Sort(keys)
	for range 200 {
		var c compactCursor
		c.seek(&x, "")
		for i := 0; i < len(keys); {
			if c.atEnd || c.key() != keys[i] {
				t.Fatalf("the cursor is at %q, want %q", c.key(), keys[i])
			}
			near := keys[min(i+1+r.IntN(1<<r.IntN(11)), len(keys)-1)]
			to := max(near[:len(near)-r.IntN(uuidText)], keys[i]+"\x00")
			c.ahead(&x, to)
			i, _ = slices.BinarySearch(keys, to)
		}
		if !c.atEnd {
			t.Fatalf("the cursor is at %q, behind the last key", c.key())
		}
	}
}

func TestCompactCursorSkipsAsItAdvances(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 7))
	wanted := Wanted(func(value string) bool { return value == "wanted" })
	for round := range 60 {
		x, e := tree[compact]{}, new(Edit)
		for i := range round * 30 {
			key := fmt.Sprint(testUUID(i%7), strings.Repeat("/k", i%4*100*(round%2)), "/", testUUID(i)[:r.IntN(uuidText+1)], i)
			value := []string{"a", "b"}[r.IntN(2)]
			if r.IntN(1+round) == 0 {
				value = []string{"wanted", ""}[r.IntN(2)]
			}
			x.put(e, key, value)
		}
		var got, want compactCursor
		got.seek(&x, "")
		for want.seek(&x, ""); !want.atEnd; {
			for i := 0; i < maxSkipped && !want.atEnd && !wanted.stopsAt(want.value); i++ {
				want.advance()
			}
			if ok := got.skip(wanted); ok == want.atEnd || ok && (got.key() != want.key() || got.value != want.value) {
				t.Fatalf("round %d: skip stops at %q (%t), want %q (%t)", round, got.key(), ok, want.key(), !want.atEnd)
			} else if ok {
				got.advance()
				want.advance()
			}
		}
	}
}

func BenchmarkRareValue(b *testing.B) {
	for name, id := range map[string]func(int) string{"short": func(i int) string { return fmt.Sprintf("%06d", i) }, "uuid": testUUID} {
		r, builder := rand.New(rand.NewPCG(1, 2)), Index{}.Build()
		for i := range 100_000 {
			builder.Put("usr_"+id(i/10), "/workspace/"+id(r.IntN(100))+"/document/"+id(r.IntN(1_000_000)), "a")
		}
		x := builder.Index()
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				for range x.ByPattern("/", true, func(value string) bool { return value == "b" }, Grant{}) {
				}
			}
		})
	}
}
