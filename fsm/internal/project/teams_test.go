package project_test

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/base"
	. "github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

func uuidOf(kind string, i int) string {
	sum := sha256.Sum256(fmt.Append(nil, kind, i))
	return fsm.ID(sum[:16]).String()
}

// A consulting project has tenants with a team each, which may view its tenant.
type consulting struct {
	*Machine
	tenants []string
}

// The principals of a consulting project. Those with "few" are in the teams of the first ten tenants, and the others in all.
var (
	fewDirectly, manyDirectly = uuidOf("user", 0), uuidOf("user", 1)
	fewByGroup, manyByGroup   = uuidOf("user", 2), uuidOf("user", 3)
)

func teamOf(tenant string) string { return "group:" + uuidOf(tenant, 0) + "@" + tenant }

func newConsulting(t testing.TB, tenants int) *consulting {
	c := &consulting{Machine: NewFixture(t)}
	var all []fsm.Body
	for group, member := range map[string]string{"group:few": fewByGroup, "group:support": manyByGroup} {
		all = append(all, &fsm.PutGroup{Scope: c.Scope, Name: group}, &fsm.AddMembers{Scope: c.Scope, Group: group, Members: []string{member}})
	}
	for i := range tenants {
		tenant, members := "/ws/"+uuidOf("tenant", i), []string{manyDirectly, "group:support"}
		if c.tenants = append(c.tenants, tenant); i < 10 {
			members = append(members, fewDirectly, "group:few")
		}
		all = append(all, &fsm.PutScopedGroup{Scope: c.Scope, Name: teamOf(tenant)},
			&fsm.AddMembers{Scope: c.Scope, Group: teamOf(tenant), Members: members},
			&fsm.PutGrant{Scope: c.Scope, Principal: teamOf(tenant), URI: tenant, Roles: []ID{ViewerID}})
	}
	c.Must(all...)
	return c
}

// addRules links a folder in each of the first ten tenants to another tenant, and adds a requirement and stops.
func (c *consulting) addRules() {
	c.Must(&fsm.UpdateRules{Scope: c.Scope, Permission: ReadID, Add: []fsm.RequiredPermission{{ID: ShareID, On: "/ws/*"}}},
		&fsm.PutRole{Scope: c.Scope, ID: ViewerID, Name: "viewer", Permissions: []ID{ReadID, ShareID}})
	for i, tenant := range c.tenants[:10] {
		c.Must(&fsm.LinkResource{Scope: c.Scope, URI: tenant + "/docs", Parent: c.tenants[(i+1)%10] + "/shared"},
			&fsm.StopOnResource{Scope: c.Scope, Principal: fsm.Everyone, URI: tenant + "/archive"})
	}
}

func (c *consulting) steps(read func(p *fsm.Project)) int {
	budget := fsm.NewBudget(math.MaxInt32, func() (int, error) { return 0, errors.New("the budget is used up") })
	read(c.Project().WithBudget(budget))
	return math.MaxInt32 - budget.Left()
}

// TestCostOfTeamsInManyTenants compares the work for a member of every tenant's team with that for a member of ten.
func TestCostOfTeamsInManyTenants(t *testing.T) {
	c := newConsulting(t, testsize.Of(1200, 100_000))
	read := base.Must(c.Project().Permission("doc.read"))
	check := func(permission string, change func(who *fsm.Subject, tenant string)) func(*fsm.Project, fsm.Subject, string) any {
		return func(p *fsm.Project, who fsm.Subject, tenant string) any {
			change(&who, tenant)
			d, err := p.CheckUsing(who, []string{tenant + "/docs/1"}, []string{permission}, nil)
			return []any{d, err}
		}
	}
	plain := func(*fsm.Subject, string) {}
	reads := map[string]func(p *fsm.Project, who fsm.Subject, tenant string) any{
		"allowed":  check("doc.read", plain),
		"denied":   check("doc.write", plain),
		"as actor": check("doc.read", func(who *fsm.Subject, _ string) { who.Principal, who.Actor = fewDirectly, who.Principal }),
		"with a parent": check("doc.write", func(who *fsm.Subject, tenant string) {
			who.Parents, _ = fsm.ParseRequestLinks([]fsm.Link{{Child: tenant + "/docs/1", Parent: c.tenants[0] + "/folder"}})
		}),
		"batch": func(p *fsm.Project, who fsm.Subject, tenant string) any {
			d, err := p.CheckUsing(who, []string{tenant + "/a", c.tenants[0], tenant + "/archive/1", "/other"}, []string{"doc.read", "doc.write"}, nil)
			return []any{d, err}
		},
		"explain": func(p *fsm.Project, who fsm.Subject, tenant string) any {
			var granted []string
			for by := range p.Giving(who, tenant+"/docs/1", nil) {
				granted = append(granted, by.Principal)
			}
			return []any{granted, p.WhyDenied(who, tenant+"/docs/1", base.Must(p.Permission("doc.write")), 1, 3).Reason}
		},
		"where": func(p *fsm.Project, who fsm.Subject, tenant string) any {
			var held []string
			for _, h := range p.Intersection(who, tenant, base.Must(p.Permission("doc.read"))).After("") {
				if h != nil {
					held = append(held, h.URI)
				}
			}
			return held
		},
		"stored grants": func(p *fsm.Project, who fsm.Subject, tenant string) any {
			var held []string
			for by := range p.StoredGrantsOf(who.Principal, tenant, index.Grant{}) {
				if index.Covers(tenant, by.URI) {
					held = append(held, by.URI)
				}
			}
			_, isLinkedTo := p.StoredHoldersIn(who.Principal, tenant)[teamOf(c.tenants[(slices.Index(c.tenants, tenant)+1)%10])]
			return []any{held, isLinkedTo || p.LinkCount() == 0}
		},
		"list filter": func(p *fsm.Project, who fsm.Subject, tenant string) any {
			term := p.WithoutRequirements().WithRestrictionsOf(who, read)
			classes, err := term.Reach(who, []string{tenant}, read, func([][]fsm.Condition) int { return 0 })
			return []any{slices.Contains(slices.Concat(classes...), tenant), err}
		},
	}
	for _, variant := range []string{"plain", "with rules", "from a snapshot"} {
		for name, one := range reads {
			for _, pair := range [][2]string{{fewDirectly, manyDirectly}, {fewByGroup, manyByGroup}} {
				var steps [2]int
				var results [2]string
				for i, principal := range pair {
					steps[i] = c.steps(func(p *fsm.Project) {
						for _, tenant := range c.tenants[:10] {
							results[i] += fmt.Sprint(one(p, fsm.Subject{Principal: principal}, tenant))
						}
					})
				}
				if steps[1] > 2*steps[0] || results[0] != results[1] {
					t.Errorf("%s, %s, %s: %d steps with ten teams, %d with all:\n%.500s\n%.500s", variant, name, pair[0], steps[0], steps[1], results[0], results[1])
				}
			}
		}
		if variant == "plain" {
			c.addRules()
		} else {
			c.Restart()
		}
	}
}

// TestCostOfTenantWithConsultants: what concerns one tenant costs the same however many others its members are in.
func TestCostOfTenantWithConsultants(t *testing.T) {
	costs := func(c *consulting) map[string]int {
		tenant, before := c.tenants[0], c.Project()
		own := func(p *fsm.Project) *fsm.Project {
			return p.WithMembersOf(func(group string) bool {
				return project.ViewOf(p).Budget().Spend(1) && strings.HasSuffix(group, tenant)
			})
		}
		who := func(p *fsm.Project) {
			list := fsm.HolderList{Subject: fsm.Subject{Principal: fsm.Everyone}, URI: tenant, Wanted: base.Must(p.Permission("doc.read")), Below: true, Expand: true}
			for range list.After(p, "") {
			}
		}
		all := map[string]int{"who": c.steps(who), "who, for a tenant's key": c.steps(func(p *fsm.Project) { who(own(p)) })}
		changes := c.Must(&fsm.PutGrant{Scope: c.Scope, Principal: teamOf(tenant), URI: tenant + "/docs", Permissions: []ID{WriteID}}).Changes
		all["preview"] = c.steps(func(p *fsm.Project) {
			gains := base.Mapped(fsm.EffectOf(before.WithBudget((*fsm.Budget)(project.ViewOf(p).Budget())), p, changes).Differences(""), func(d fsm.Difference) string { return d.Principal })
			if got := slices.Collect(gains); !slices.Contains(got, manyDirectly) || !slices.Contains(got, manyByGroup) {
				t.Errorf("only %q gain access", got)
			}
		})
		return all
	}
	for _, withRules := range []bool{false, true} {
		small, large := newConsulting(t, 100), newConsulting(t, testsize.Of(600, 100_000))
		if withRules {
			small.addRules()
			large.addRules()
		}
		want := costs(small)
		for name, steps := range costs(large) {
			if steps > want[name]*3/2 {
				t.Errorf("%s, rules %t: %d steps with 100 tenants, %d with %d", name, withRules, want[name], steps, len(large.tenants))
			}
		}
	}
}

func TestDenialSaysWhereItHasSearched(t *testing.T) {
	c := newConsulting(t, 1200)
	write := base.Must(c.Project().Permission("doc.write"))
	for who, want := range map[string]string{fewDirectly: "", manyDirectly: c.tenants[0]} {
		if d := c.Project().WhyDenied(fsm.Subject{Principal: who}, c.tenants[0]+"/docs/1", write, 1, 3); d.SearchedBelow != want {
			t.Errorf("%s: searched below %q, want %q", who, d.SearchedBelow, want)
		}
	}
}

func TestBatchAcrossAllTenants(t *testing.T) {
	c := newConsulting(t, 300)
	c.Must(&fsm.RemoveMembers{Scope: c.Scope, Group: teamOf(c.tenants[200]), Members: []string{manyDirectly}},
		&fsm.DeleteGroup{Scope: c.Scope, Name: teamOf(c.tenants[250])})
	uris := slices.Clone(c.tenants)
	for i := range 200 { // more than it has teams, so that the check reads them all in the end
		uris = slices.Insert(uris, 0, fmt.Sprint("/ws/", i))
	}
	d, err := c.Project().Check(manyDirectly, uris, []string{"doc.read"})
	if err != nil || len(d.Missing) != 202 || d.Missing[200].URI != c.tenants[200] || d.Missing[201].URI != c.tenants[250] {
		t.Errorf("%d are missing: %v", len(d.Missing), err)
	}
}

func TestReplicaFindsTeamsByScope(t *testing.T) {
	c := newConsulting(t, 200)
	var replica *fsm.Replica
	u := replica.Update()
	last, err := c.State().WholeDelta(c.Project()).Encode(u.Add)
	if err = errors.Join(err, u.Add(last)); err == nil {
		replica, err = u.Finish()
	}
	if err != nil {
		t.Fatal(err)
	}
	budget := fsm.NewBudget(100, func() (int, error) { return 0, errors.New("it reads the teams of other tenants") })
	if d, err := replica.Check(budget, fsm.Subject{Principal: manyByGroup}, c.tenants[7:8], []string{"doc.read"}, nil); !d.Passed {
		t.Errorf("got %+v, %v", d, err)
	}
}

// TestCheckWithManyParentsAndTeams: the work is the sum of the two, not their product.
func TestCheckWithManyParentsAndTeams(t *testing.T) {
	c := newConsulting(t, 300)
	var links []fsm.Body
	for _, tenant := range c.tenants {
		links = append(links, &fsm.LinkResource{Scope: c.Scope, URI: "/shared", Parent: tenant + "/folder"})
	}
	c.Must(links...)
	steps := c.steps(func(p *fsm.Project) {
		d, err := p.Check(manyDirectly, []string{"/shared/1"}, []string{"doc.read", "doc.write"})
		if err != nil || len(d.Missing) != 1 || !slices.Equal(d.Missing[0].Permissions, []string{"doc.write"}) {
			t.Errorf("got %+v, %v", d, err)
		}
	})
	if steps > 150*len(c.tenants) {
		t.Errorf("%d steps for %d parents", steps, len(c.tenants))
	}
}

// TestWhoWithManyParentsAndTeams: a member of every parent's team is examined once, and not for each of them.
func TestWhoWithManyParentsAndTeams(t *testing.T) {
	c := newConsulting(t, 200)
	var links []fsm.Body
	for _, tenant := range c.tenants {
		links = append(links, &fsm.LinkResource{Scope: c.Scope, URI: "/shared", Parent: tenant + "/folder"})
	}
	c.Must(links...)
	listed := 0
	steps := c.steps(func(p *fsm.Project) {
		holdings := p.Holdings(fsm.Subject{}, "/shared", base.Must(p.Permission("doc.read")))
		for g := range p.InheritedGrantees(fsm.Inheritance{URI: "/shared", Expands: func(index.Grant) bool { return true }}, fsm.Grantee{}) {
			if g.Principal != manyDirectly {
				continue
			}
			if _, ok := holdings.OfGrantee(g); ok {
				listed++
			}
		}
	})
	if n := len(c.tenants); listed != 1 || steps > 8*n*n {
		t.Errorf("it is listed %d times, in %d steps", listed, steps)
	}
}

// BenchmarkTeamsInManyTenants reports the time of a check for a principal with teams in ten tenants and in 10,000, and their ratio. Each is
// checked in all of its tenants in turn, so the second also pays for cache misses.
func BenchmarkTeamsInManyTenants(b *testing.B) {
	c := newConsulting(b, 10_000)
	uris := make([][]string, len(c.tenants))
	for i, tenant := range c.tenants {
		uris[i] = []string{tenant + "/docs/" + uuidOf("document", i)}
	}
	for _, rules := range []string{"plain", "rules"} {
		if rules != "plain" {
			c.addRules()
		}
		for _, route := range [][3]string{{"direct", fewDirectly, manyDirectly}, {"group", fewByGroup, manyByGroup}} {
			for _, result := range [][2]string{{"allowed", "doc.read"}, {"denied", "doc.write"}} {
				b.Run(rules+"/"+route[0]+"/"+result[0], func(b *testing.B) {
					const checks = 1000
					p, permissions := c.Project(), result[1:]
					var times [2][]time.Duration
					for round := 0; b.Loop(); round++ {
						for side, tenants := range [...]int{10, len(uris)} {
							start := time.Now()
							for i := range checks {
								if d, _ := p.Check(route[1+side], uris[(round*checks+i)%tenants], permissions); d.Passed != (result[0] == "allowed") {
									b.Fatalf("got %+v", d)
								}
							}
							times[side] = append(times[side], time.Since(start))
						}
					}
					median := func(all []time.Duration) float64 {
						return float64(slices.Sorted(slices.Values(all))[len(all)/2]) / checks
					}
					b.ReportMetric(median(times[0]), "ns/ten")
					b.ReportMetric(median(times[1]), "ns/10k")
					b.ReportMetric(median(times[1])/median(times[0]), "ratio")
				})
			}
		}
	}
}
