package fsm

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/index"
)

// projectOf returns the project of newFixture after more commands.
func projectOf(t testing.TB, bodies func(scope Scope, apply func(...Body))) *Project {
	m := newFixture(t)
	b := newBatch(m.store.State())
	b.state.Level = MaxLevel
	bodies(m.scope, func(all ...Body) {
		for _, body := range all {
			if r := b.apply(&Command{Body: body}, 0); r.Err != nil {
				t.Fatal(r.Err)
			}
		}
	})
	return base.Must(base.Must(b.finish(m.store.State().Revision + 1).Organisation(m.scope.Organisation)).Project("production"))
}

func numbered(kind string, i int) string { return fmt.Sprintf("%s:%04d", kind, i) }

func allNumbered(kind string, n int) (all []string) {
	for i := range n {
		all = append(all, numbered(kind, i))
	}
	return all
}

// TestHoldingsOfManyGroups_Long: who holds what where does not depend on the way in which it is worked out, with groups in groups,
// and many that give the same.
func TestHoldingsOfManyGroups_Long(t *testing.T) {
	for seed := range uint64(10) {
		r := rand.New(rand.NewPCG(seed, 7))
		uri := func() string {
			return pick(r, []string{"/", "/*", "/a", "/b", "/a/b", "/b/*", "/*/c", "/a/b/c"})
		}
		groups, people := allNumbered("group", 5+r.IntN(60)), allNumbered("person", 4)
		p := projectOf(t, func(scope Scope, apply func(...Body)) {
			for i, group := range groups {
				apply(&PutGroup{scope, group, ""})
				for range r.IntN(3) {
					apply(&PutGrant{scope, group, uri(), pick(r, [][]ID{{readID}, {writeID}, nil}), []ID{pick(r, []ID{viewerID, editorID})}})
				}
				if i > 0 && i%8 > 0 && r.IntN(2) == 0 { // less than MaxGroupDepth
					apply(&AddMembers{scope, group, []string{groups[i-1], groups[i-1-r.IntN(i%8)]}})
				}
				if members := slices.DeleteFunc(slices.Clone(people), func(string) bool { return r.IntN(3) == 0 }); len(members) > 0 {
					apply(&AddMembers{scope, group, members})
				}
			}
			apply(&PutGrant{scope, people[0], uri(), []ID{readID}, nil}, &DeleteGroup{scope, pick(r, groups), false})
			if r.IntN(3) == 0 {
				apply(&DeleteRole{scope, viewerID})
			}
		})
		compareChecks(t, p, r, people, groups)
		for _, wanted := range []*Permission{nil, base.Must(p.Permission("doc.read")), base.Must(p.Permission("doc.write"))} {
			for _, parent := range []string{"/", "/a", "/a/b"} { // these compare
				holdersOf(p, Subject{WithoutEveryone: true}, parent, true, wanted)
				for _, person := range people {
					placesOf(p, Subject{Principal: person}, parent, wanted)
					placesOf(p, Subject{Principal: person, WithoutGroups: true}, parent, wanted)
					placesOf(p, Subject{Principal: person, Groups: []string{pick(r, groups), "group:unknown", pick(r, groups)}}, parent, wanted)
				}
			}
		}
	}
}

// compareChecks asks a Checker much, and one that knows nothing yet the same.
func compareChecks(t *testing.T, p *Project, r *rand.Rand, people, groups []string) {
	checker := p.Checker()
	for range 40 {
		who := Subject{Principal: pick(r, people)}
		if r.IntN(2) == 0 {
			who.Groups = groups[r.IntN(len(groups)):]
		}
		for range 5 {
			uris := []string{pick(r, []string{"/", "/a", "/b/x", "/c/c"}), pick(r, []string{"/a/b/c/d", "/a/c", "/b"})}
			permissions := []string{pick(r, []string{"doc.read", "doc.share", "none"}), "doc.write", "doc.read"}[:1+r.IntN(3)]
			type answer struct {
				Decision
				err  error
				used [][2]string
			}
			ask := func(checker *Checker) (a answer) {
				a.Decision, a.err = checker.Check(who, uris, permissions, func(holder, uri string) { a.used = append(a.used, [2]string{holder, uri}) })
				return a
			}
			var want answer
			for _, uri := range uris {
				one := p.Checker()
				d, err := one.Check(who, []string{uri}, permissions, func(holder, uri string) { want.used = append(want.used, [2]string{holder, uri}) })
				want.Missing, want.err = append(want.Missing, d.Missing...), err
			}
			want.Passed = len(want.Missing) == 0
			if got := ask(checker); !reflect.DeepEqual(got, want) {
				t.Fatalf("%+v %v on %v: %+v, want %+v", who, permissions, uris, got, want)
			}
		}
	}
}

// TestCostOfAccess_Long: with ten times as much of something, it takes about ten times the steps to say who has a permission,
// and where.
func TestCostOfAccess_Long(t *testing.T) {
	people := allNumbered("person", 5)
	same, own := func(int) string { return "/shared" }, func(i int) string { return fmt.Sprint("/team/", i) }
	// withGroups has groups with the same members, which give them something.
	withGroups := func(n int, uri func(int) string, members ...string) func(Scope, func(...Body)) {
		return func(scope Scope, apply func(...Body)) {
			for i, group := range allNumbered("group", n) {
				apply(&PutGroup{scope, group, ""}, &AddMembers{scope, group, members}, &PutGrant{scope, group, uri(i), nil, []ID{viewerID}})
			}
		}
	}
	for name, build := range map[string]func(n int) func(Scope, func(...Body)){
		"groups that give the same":      func(n int) func(Scope, func(...Body)) { return withGroups(n, same, people...) },
		"groups that give something own": func(n int) func(Scope, func(...Body)) { return withGroups(n, own, people...) },
		"groups above a group": func(n int) func(Scope, func(...Body)) {
			return func(scope Scope, apply func(...Body)) {
				apply(&PutGroup{scope, "group:team", ""}, &AddMembers{scope, "group:team", people})
				withGroups(n, own, "group:team")(scope, apply)
			}
		},
		"groups in a group": func(n int) func(Scope, func(...Body)) {
			return func(scope Scope, apply func(...Body)) {
				withGroups(n, same, people...)(scope, apply)
				apply(&PutGroup{scope, "group:all", ""}, &AddMembers{scope, "group:all", allNumbered("group", n)}, &PutGrant{scope, "group:all", "/shared", nil, []ID{viewerID}})
			}
		},
		"grants to one": func(n int) func(Scope, func(...Body)) {
			return func(scope Scope, apply func(...Body)) {
				for i := range n {
					apply(&PutGrant{scope, people[0], own(i), nil, []ID{viewerID}}, &PutGrant{scope, people[0], own(i) + "/a", nil, []ID{viewerID}})
				}
			}
		},
		"grants with wildcards": func(n int) func(Scope, func(...Body)) {
			return func(scope Scope, apply func(...Body)) {
				for i := range n {
					apply(&PutGrant{scope, people[0], fmt.Sprint("/*/", i), nil, []ID{viewerID}}, &PutGrant{scope, people[0], fmt.Sprint("/a/", i), nil, []ID{viewerID}})
				}
			}
		},
		"roles that give the same": func(n int) func(Scope, func(...Body)) {
			return func(scope Scope, apply func(...Body)) {
				var roles []ID
				for i := range n {
					roles = append(roles, ID{100, byte(i), byte(i >> 8)})
					apply(&PutRole{scope, roles[i], numbered("role", i), "", []ID{readID}, nil})
				}
				for i := range 10 {
					apply(&PutGrant{scope, people[0], own(i), nil, roles})
				}
			}
		},
		"people": func(n int) func(Scope, func(...Body)) { return withGroups(20, same, allNumbered("person", n)...) },
	} {
		t.Run(name, func(t *testing.T) {
			var steps [2]map[string]int
			for i, n := range []int{100, 1000} {
				const all = 1 << 50
				p := projectOf(t, build(n))
				wanted := base.Must(p.Permission("doc.read"))
				steps[i] = map[string]int{}
				count := func(what string, ask func(p *Project)) {
					budget := NewBudget(all, nil)
					ask(p.WithBudget(budget))
					steps[i][what] = all - budget.Left()
				}
				count("where", func(p *Project) { eachPlace(p, Subject{Principal: people[0]}, "/", wanted) })
				count("where for named groups", func(p *Project) {
					eachPlace(p, Subject{Principal: "stranger", Groups: allNumbered("group", n)}, "/", wanted)
				})
				count("who", func(p *Project) { eachHolder(p, "/shared", false, wanted) })
				count("who below", func(p *Project) { eachHolder(p, "/", true, wanted) })
				count("why", func(p *Project) {
					for range p.Giving(Subject{Principal: people[0]}, "/shared", wanted) {
					}
				})
				count("so many checks", func(p *Project) {
					checker := p.Checker()
					for i := range n {
						_, _ = checker.Check(Subject{Principal: people[0]}, []string{own(i)}, []string{"doc.read"}, nil)
						_, _ = checker.Check(Subject{Principal: people[0]}, []string{own(i)}, []string{"doc.write"}, nil)
					}
				})
				count("members", func(p *Project) {
					for range p.AllMembers("group:all", Membership{}) {
					}
				})
			}
			for what, few := range steps[0] {
				if many := steps[1][what]; many > 15*few+10_000 {
					t.Errorf("%s takes %d steps with 100, and %d with 1,000", what, few, many)
				}
				t.Logf("%s takes %d steps with 100, and %d with 1,000", what, few, steps[1][what])
			}
		})
	}
}

// eachHolder and eachPlace ask as the server does.
func eachHolder(p *Project, uri string, below bool, wanted *Permission) {
	list := p.Holdings(Subject{}, uri, wanted)
	for g := range p.GranteesNear(uri, below, true, wanted, Grantee{}) {
		if !g.Again && !IsGroup(g.Principal) {
			list.Of(g.Principal, g.Grant)
		}
	}
}

func eachPlace(p *Project, who Subject, below string, wanted *Permission) {
	list := p.Holdings(who, below, wanted)
	for grant := range p.GrantsOf(who, below, wanted, index.Grant{}) {
		list.Of(who.Principal, grant)
	}
}
