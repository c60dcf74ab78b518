package membership

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

var testScopes = []string{"", "/a", "/a/b", "/a/b/c", "/a-b", "/b"}

// TestSetAgreesWithPlainList grows and shrinks two members across Few, in batches of any size, and compares every version at the end.
func TestSetAgreesWithPlainList(t *testing.T) {
	indexed, plain := 0, 0
	for seed := range uint64(testsize.Of(12, 2000)) {
		r := rand.New(rand.NewPCG(seed, 28))
		versions, models := []Set{{}}, []map[membership]bool{{}}
		for round := range 12 {
			b, model := versions[round].Build(), maps.Clone(models[round])
			scopes, adds := testScopes[:1+r.IntN(2)*5], r.IntN(3) > 0
			for range r.IntN(2)*r.IntN(200) + 1 {
				m := membership{fmt.Sprint("user", r.IntN(2)), fmt.Sprint("group:", r.IntN(50))}
				if scope := scopes[r.IntN(len(scopes))]; scope != "" {
					m.group = index.ScopedName(fmt.Sprint("group:", r.IntN(2)), scope)
				}
				if model[m] = adds != (r.IntN(10) == 0); model[m] {
					b.Put(m.member, m.group, "")
				} else {
					b.Delete(m.member, m.group)
				}
			}
			versions, models = append(versions, b.Set()), append(models, model)
		}
		for i, built := range versions {
			var l Loader
			for m := range built.Grants(index.Grant{}) {
				l.Add(m.Principal, m.Pattern, "")
			}
			for _, s := range []Set{built, l.Set()} {
				var want []string
				for m, isMember := range models[i] {
					if isMember && m.member == "user0" {
						want = append(want, m.group)
					}
				}
				slices.Sort(want)
				if err := compare(&s, "user0", want); err != nil {
					t.Fatalf("seed %d, version %d: %v", seed, i, err)
				}
				if s.ByScope("user0") != nil {
					indexed++
				} else if len(want) > Few {
					plain++
				}
			}
		}
	}
	if indexed == 0 || plain == 0 {
		t.Errorf("%d members of many groups were indexed, and %d were not", indexed, plain)
	}
}

func compare(s *Set, member string, all []string) error {
	where := func(keep func(scope string) bool) []string {
		return slices.DeleteFunc(slices.Clone(all), func(group string) bool { return !keep(scopeOf(group)) })
	}
	groups := s.ByScope(member)
	if want := len(all) > Few && len(where(func(scope string) bool { return scope != "" })) > 0; (groups != nil) != want {
		return fmt.Errorf("%q are indexed: %t", all, !want)
	}
	for _, uri := range testScopes {
		if got, want := slices.Collect(s.In(member, uri)), where(func(scope string) bool { return scope == uri }); !slices.Equal(got, want) {
			return fmt.Errorf("in %q: got %q, want %q", uri, got, want)
		}
		if groups == nil || uri == "" {
			continue
		}
		var path, subtree Area
		path.AddPath(s, uri+"/*")
		subtree.AddSubtree(s, uri)
		isAbove := func(scope string) bool { return scope == "" || index.Covers(scope, uri) }
		for area, want := range map[*Area][]string{
			&path: where(isAbove), &subtree: where(func(scope string) bool { return isAbove(scope) || index.Covers(uri, scope) }),
		} {
			if got, _ := groups.Append(nil, area); !slices.Equal(got, want) || groups.Len() != len(all) {
				return fmt.Errorf("in %v: got %q of %d, want %q", area, got, groups.Len(), want)
			}
		}
	}
	return nil
}
