package main

import (
	"flag"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite testdata/fsm.txt")

func TestIncompatible(t *testing.T) {
	const released = `
type T struct { A int; embedded }
type embedded struct{ B string }
func (T) Value(n int) *T { return nil }
type I interface{ M() }
const C = 1
func F(all ...T) map[string][]I { return nil }`
	read := func(public, internal string) map[string]string {
		dir := writeModule(t, map[string]string{"p/p.go": "package p\n" + public, "p/internal/q/q.go": "package q\n" + internal})
		api, err := readGoAPI(t.Context(), dir, []string{module + "/p"})
		if err != nil {
			t.Fatal(err)
		}
		return api
	}
	const aliases = `import "` + module + `/p/internal/q"
type ( T = q.T; I = q.I )
const C = q.C
func F(all ...T) map[string][]I { return q.F(all...) }`
	before := read(released, "")
	for _, c := range []struct{ old, new, want string }{
		{"n int", "renamed int", ""},
		{"A int;", "A, New int;", ""},
		{"A int;", "", "p.T.A: removed"},
		{"B string", "B bool", "p.T.B: changed from string to bool"},
		{"A int;", "A int; list []int;", "p.T (comparable): removed"},
		{"(T) Value", "(*T) Value", "p.T.Value: removed"},
		{"M()", "M(); N()", "p.I.N: added"},
		{"M()", "M(int)", "p.I.M: changed from func() () to func(int) ()"},
		{"C = 1", "C = 2", "p.C: changed from const untyped int = 1 to const untyped int = 2"},
	} {
		changed := strings.Replace(released, c.old, c.new, 1)
		for how, now := range map[string]map[string]string{"in place": read(changed, ""), "behind aliases": read(aliases, changed)} {
			if got := strings.Join(incompatible(before, now), "\n"); got != c.want {
				t.Errorf("%q for %q, %s: got %q, want %q", c.new, c.old, how, got, c.want)
			}
		}
	}
	variadic := strings.Replace(released, "...T", "[]T", 1)
	if got := incompatible(before, read(variadic, "")); len(got) != 1 || !strings.HasPrefix(got[0], "p.F: changed") {
		t.Errorf("a slice for a variadic parameter: got %q", got)
	}
}

// An alias publishes every exported field and method of its type, and the types that those name. This test keeps that from happening by
// accident: nothing that changes a published state may be in the list.
func TestFSMPublishesOnlyWhatIsListed(t *testing.T) {
	const file = "testdata/fsm.txt"
	api, err := readGoAPI(t.Context(), "../../..", []string{module + "/fsm"})
	if err != nil {
		t.Fatal(err)
	}
	var members []string
	for _, name := range slices.Sorted(maps.Keys(api)) {
		if strings.HasPrefix(name, "fsm/internal/") || strings.HasPrefix(name, "fsm.") && strings.Count(name, ".") == 2 {
			members = append(members, strings.TrimSuffix(name, " (on a pointer)"))
		}
	}
	members = slices.Compact(members)
	if *update {
		if err := os.WriteFile(file, []byte(strings.Join(members, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	listed, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range members {
		if !slices.Contains(strings.Split(string(listed), "\n"), name) {
			t.Errorf("%s has become public API: make it a function or a method of View or a draft, or else run this test with -update", name)
		}
	}
	if len(members) < strings.Count(string(listed), "\n") {
		t.Errorf("%s lists members that are gone: run this test with -update", file)
	}
}
