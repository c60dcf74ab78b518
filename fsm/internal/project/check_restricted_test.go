package project_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/remit-io/remit/fsm"
	. "github.com/remit-io/remit/fsm/internal/fsmtest"
)

// A tracker is a project of an issue tracker, before and after issue.read got two requirements: issue.visible, which everyone has unless
// the issue is confidential, and plan.active on the tenant, which everyone has in each tenant.
type tracker struct {
	// Each has a version without stops, and one with a suspended member in each tenant.
	plain, restricted [2]*fsm.Project
	// These have only the rule for confidential issues: by roles that everyone has, and as alternatives.
	byRoles, direct *fsm.Project
	requests        map[string][]trackerRequest // by how the principal has issue.read
}

type trackerRequest struct {
	who fsm.Subject
	uri string
}

func newTracker(t testing.TB, tenants int) *tracker {
	m, r := NewMachine(t), rand.New(rand.NewPCG(1, 2))
	uuid := func() string {
		return fmt.Sprintf("%08x-%04x-4%03x-8%03x-%012x", r.Uint32(), r.IntN(1<<16), r.IntN(1<<12), r.IntN(1<<12), r.Uint64N(1<<48))
	}
	read, visible, plan, member, public := ID{0xa1}, ID{0xa2}, ID{0xa3}, ID{0xa4}, ID{0xa5}
	all := []fsm.Body{
		&fsm.PutPermission{Scope: m.Scope, ID: read, Name: "issue.read"},
		&fsm.PutPermission{Scope: m.Scope, ID: visible, Name: "issue.visible"},
		&fsm.PutPermission{Scope: m.Scope, ID: plan, Name: "plan.active"},
		&fsm.PutRole{Scope: m.Scope, ID: member, Name: "member", Permissions: []ID{read}},
		&fsm.PutRole{Scope: m.Scope, ID: public, Name: "public", Permissions: []ID{visible}},
		&fsm.SetConditions{Scope: m.Scope, Role: public, Conditions: []string{"confidential = false"}},
		&fsm.PutGrant{Scope: m.Scope, Principal: fsm.Everyone, URI: "/ws/*", Roles: []ID{public}},
	}
	var stops []fsm.Body
	k, values := &tracker{requests: map[string][]trackerRequest{}}, map[string]string{"confidential": "false"}
	for range tenants {
		tenant, group, direct, inGroup, linked := "/ws/"+uuid(), "group:"+uuid(), uuid(), uuid(), uuid()
		team, issue := tenant+"/team/"+uuid(), tenant+"/issue/"+uuid()
		all = append(all,
			&fsm.PutGrant{Scope: m.Scope, Principal: fsm.Everyone, URI: tenant, Permissions: []ID{plan}},
			&fsm.PutGrant{Scope: m.Scope, Principal: direct, URI: tenant, Roles: []ID{member}},
			&fsm.PutGrant{Scope: m.Scope, Principal: linked, URI: team, Roles: []ID{member}},
			&fsm.PutGroup{Scope: m.Scope, Name: group}, &fsm.AddMembers{Scope: m.Scope, Group: group, Members: []string{inGroup}},
			&fsm.PutGrant{Scope: m.Scope, Principal: group, URI: tenant, Roles: []ID{member}},
		)
		stops = append(stops, &fsm.StopOnResource{Scope: m.Scope, Principal: uuid(), URI: tenant})
		admin := uuid()
		all = append(all, &fsm.PutGrant{Scope: m.Scope, Principal: admin, URI: tenant, Permissions: []ID{read, visible}})
		for name, who := range map[string]string{"reporter": direct, "admin": admin} {
			values := map[string]string{"confidential": "true", "reporter": direct}
			k.requests[name] = append(k.requests[name], trackerRequest{fsm.Subject{Principal: who, Values: values}, issue})
		}
		parents, _ := fsm.ParseRequestLinks([]fsm.Link{{Child: issue, Parent: team}})
		for name, who := range map[string]fsm.Subject{"direct": {Principal: direct}, "group": {Principal: inGroup}, "parent": {Principal: linked, Parents: parents}} {
			who.Values = values
			k.requests[name] = append(k.requests[name], trackerRequest{who, issue})
		}
	}
	required := []fsm.RequiredPermission{{ID: visible}, {ID: plan, On: "/ws/*"}}
	stops = append(stops, &fsm.StopOnResource{Scope: m.Scope, Principal: fsm.Everyone, URI: k.requests["direct"][0].uri, Permissions: []ID{plan}})
	m.Must(all...)
	reporter := &fsm.PutRole{Scope: m.Scope, ID: ID{0xa6}, Name: "reporter", Permissions: []ID{visible}}
	m.Must(reporter, &fsm.SetConditions{Scope: m.Scope, Role: reporter.ID, Conditions: []string{"reporter is principal"}},
		&fsm.PutGrant{Scope: m.Scope, Principal: fsm.Everyone, URI: "/ws/*", Roles: []ID{reporter.ID}})
	with := func(r ...fsm.RequiredPermission) *fsm.Project {
		m.Must(&fsm.UpdateRules{Scope: m.Scope, Permission: read, Add: r})
		defer m.Must(&fsm.UpdateRules{Scope: m.Scope, Permission: read, Remove: r})
		return m.Project()
	}
	k.byRoles = with(required[0])
	m.Must(&fsm.Revoke{Scope: m.Scope, Principal: fsm.Everyone, URI: "/ws/*", Roles: []ID{reporter.ID}})
	k.direct = with(fsm.AnyOf(
		fsm.Alternative{Conditions: []string{"confidential = false"}}, fsm.Alternative{Conditions: []string{"reporter is principal"}}, fsm.Alternative{ID: visible}))
	k.plain[0], k.restricted[0] = m.Project(), with(required...)
	m.Must(stops...)
	k.plain[1], k.restricted[1] = m.Project(), with(required...)
	return k
}

func (q *trackerRequest) check(t testing.TB, p *fsm.Project) {
	uris, permissions := [1]string{q.uri}, [1]string{"issue.read"}
	if d, err := p.CheckUsing(q.who, uris[:], permissions[:], nil); err != nil || !d.Passed {
		t.Fatalf("%+v: %+v, %v", *q, d, err)
	}
}

func TestRestrictedCheckDoesNotAllocate(t *testing.T) {
	k := newTracker(t, 200)
	for name, requests := range k.requests {
		all := append(k.plain[:], k.direct)
		if name != "reporter" {
			all = append(all, k.restricted[:]...)
		}
		for _, p := range all {
			if n := testing.AllocsPerRun(100, func() { requests[0].check(t, p) }); n != 0 {
				t.Errorf("%s, with requirements %t and %d stops: %v allocations", name, p.HasRequirements(), p.ResourceStopCount(), n)
			}
		}
	}
}

// BenchmarkCheckRequirements reports the median ratio of a check with two requirements to the same check without, in alternating turns.
func BenchmarkCheckRequirements(b *testing.B) {
	k := newTracker(b, 10_000)
	for _, name := range []string{"direct", "group", "parent"} {
		for i, suffix := range []string{"", "-stops"} {
			b.Run(name+suffix, func(b *testing.B) {
				compareChecks(b, k.requests[name], k.plain[i], k.restricted[i], "x-without")
			})
		}
	}
}

// BenchmarkCheckAlternatives does the same for alternatives, and the same rule as conditional roles that are granted to everyone.
func BenchmarkCheckAlternatives(b *testing.B) {
	k := newTracker(b, 10_000)
	for _, name := range []string{"direct", "group", "parent", "reporter", "admin"} {
		b.Run(name, func(b *testing.B) { compareChecks(b, k.requests[name], k.byRoles, k.direct, "x-roles") })
	}
}

func compareChecks(b *testing.B, requests []trackerRequest, baseline, compared *fsm.Project, unit string) {
	const turn = 250
	at := 0
	run := func(p *fsm.Project) time.Duration {
		start := time.Now()
		for range turn {
			requests[at%len(requests)].check(b, p)
			at++
		}
		return time.Since(start)
	}
	var ratios []float64
	b.ReportAllocs()
	for at < b.N {
		without, with := run(baseline), run(compared)
		with += run(compared)
		without += run(baseline)
		ratios = append(ratios, float64(with)/float64(without))
	}
	slices.Sort(ratios)
	b.ReportMetric(ratios[len(ratios)/2], unit)
}
