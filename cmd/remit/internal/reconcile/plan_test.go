package reconcile

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"testing"
)

var modelResources = []string{"/ws", "/ws/1", "/ws/1/a", "/ws/2", "/ws/2/a", "/ws/3/a", "/common"}

// drawSide returns data for one user, anna, with the roles r0 to r2.
func drawSide(random *rand.Rand) side {
	s, roles := newSide(), random.Perm(3)
	some := func(values ...string) set {
		return slices.DeleteFunc(values, func(string) bool { return random.IntN(2) == 0 })
	}
	var defined []string
	for _, n := range roles[:1+random.IntN(3)] {
		name := fmt.Sprint("r", n, "@/ws")
		s.roles[name] = &Definition{Permissions: some("p", "q"), Includes: setOf(some(slices.Clone(defined)...)), Conditions: some("x", "y")}
		defined = append(defined, name)
	}
	maybe := func(oneIn int, r Record) {
		if random.IntN(oneIn) == 0 {
			s.records[r] = never
		}
	}
	maybe(6, Record{Kind: Stopped, Principal: "anna"})
	maybe(2, Record{Kind: Membership, Group: "group:all", Principal: "anna"})
	for _, uri := range modelResources {
		maybe(4, Record{Kind: Closed, Resource: uri})
		maybe(3, Record{Kind: Grant, Resource: uri, Role: defined[random.IntN(len(defined))], Principal: []string{"anna", "group:all"}[random.IntN(2)]})
		maybe(4, link(uri, modelResources[random.IntN(len(modelResources))]))
		if h := hierarchyOf(s.records); slices.ContainsFunc(h[uri], func(parent string) bool { return reaches(h, parent)[uri] }) {
			delete(s.records, link(uri, h[uri][0]))
		}
	}
	return s
}

func reaches(h hierarchy, uri string) map[string]bool {
	seen := map[string]bool{}
	h.topDown(uri, seen, func(string) {})
	return seen
}

// allowed returns each resource, permission and set of met conditions with which anna has access.
func allowed(s side) map[[3]string]bool {
	all, h := map[[3]string]bool{}, hierarchyOf(s.records)
	var give func(uri, role string, met set)
	give = func(uri, role string, met set) {
		if r := s.roles[role]; r != nil && len(r.Conditions.minus(met)) == 0 {
			for _, permission := range r.Permissions {
				all[[3]string{uri, permission, fmt.Sprint(met)}] = true
			}
			for _, included := range r.Includes {
				give(uri, included, met)
			}
		}
	}
	var inherit func(uri, from string)
	inherit = func(uri, from string) {
		for r := range s.records {
			if r.Kind == Grant && r.Resource == from && (r.Principal == "anna" || s.records[Record{Kind: Membership, Group: r.Principal, Principal: "anna"}] > 0) {
				for _, met := range []set{{}, {"x"}, {"y"}, {"x", "y"}} {
					give(uri, r.Role, met)
				}
			}
		}
		if s.records[Record{Kind: Closed, Resource: from}] == 0 && from != "/" {
			for _, parent := range append(h[from], path.Dir(from)) {
				inherit(uri, parent)
			}
		}
	}
	for _, uri := range modelResources {
		if s.records[Record{Kind: Stopped, Principal: "anna"}] == 0 {
			inherit(uri, uri)
		}
	}
	return all
}

// Half of the plans skip a tenant.
func TestPlanAllowsNothingExtra(t *testing.T) {
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		state, after, f := drawSide(random), drawSide(random), newFailures("/ws/*")
		either := allowed(state)
		maps.Copy(either, allowed(after))
		if seed%2 == 1 {
			f.add("/ws/1/a", errors.New("invalid"))
		}
		for _, s := range slices.Concat(newPlan(state, after, 0, f).order()) {
			for _, d := range s {
				if d.Kind == Role && d.Action == Remove {
					delete(state.roles, d.Role)
				} else if d.Kind == Role {
					state.roles[d.Role] = d.Definition
				} else if state.records[d.Record] = d.Until; d.Until == 0 {
					delete(state.records, d.Record)
				}
			}
			for access := range allowed(state) {
				if !either[access] {
					t.Fatalf("seed %d: after %s %s, anna has %v, which neither side allows", seed, s[0].Action, s[0], access)
				}
			}
		}
		if seed%2 == 0 && len(newPlan(state, after, 0, f).Differences) > 0 {
			t.Fatalf("seed %d: differences remain", seed)
		}
	}
}

func TestTenantOf(t *testing.T) {
	for path, want := range map[string]string{
		"/ws/1": "/ws/1", "/ws/1//\x01": "/ws/1", "ws/1/a": "/ws/1", "/ws/1/*": "/ws/1",
		"": shared, "/ws": shared, "/ws/": shared, "/ws//a": shared, "/ws/*/a": shared, "/other/1": shared,
	} {
		if got := Tenants("/ws/*").of(path); got != want {
			t.Errorf("the tenant of %q is %q, want %q", path, got, want)
		}
	}
}

func TestPlanWarnsOfNewPatterns(t *testing.T) {
	stored := side{roles: map[string]*Definition{"old": {Conditions: set{"a = *"}}}}
	desired := side{roles: map[string]*Definition{"old": {Conditions: set{"a = *", "b = 1..5"}}, "new": {Conditions: set{"c = x", "ip = 10.0.0.0/8"}}}}
	if got := newPlan(stored, desired, 0, newFailures("")).Warnings; len(got) != 2 {
		t.Errorf("got %q, want warnings about b and ip", got)
	}
}
