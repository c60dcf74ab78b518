package reconcile

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"testing"

	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
	"github.com/remit-io/remit/fsm"
)

var modelResources = []string{"/ws", "/ws/1", "/ws/1/a", "/ws/2", "/ws/2/a", "/ws/3/a", "/common"}

func link(child, parent string) planner.Record {
	return planner.Record{Kind: planner.Link, Resource: child, Name: parent}
}

func role(name string) planner.Record { return planner.Record{Kind: planner.Role, Name: name} }

// drawSide returns data for one user, anna, with the roles r0 to r2.
func drawSide(random *rand.Rand) planner.State {
	s, roles := planner.NewState(), random.Perm(3)
	some := func(values ...string) planner.Set {
		return slices.DeleteFunc(values, func(string) bool { return random.IntN(2) == 0 })
	}
	var defined []string
	for _, n := range roles[:1+random.IntN(3)] {
		name := fmt.Sprint("r", n, "@/ws")
		s.Put(role(name), &planner.Definition{Permissions: some("p", "q"), Includes: planner.SetOf(some(slices.Clone(defined)...)), Conditions: some("x", "y")})
		defined = append(defined, name)
	}
	maybe := func(oneIn int, r planner.Record) {
		if random.IntN(oneIn) == 0 {
			s.Put(r, nil)
		}
	}
	maybe(6, planner.Record{Kind: planner.Stopped, Principal: "anna"})
	maybe(2, planner.Record{Kind: planner.Membership, Name: "group:all", Principal: "anna"})
	var graph planner.Graph
	for _, uri := range modelResources {
		maybe(4, planner.Record{Kind: planner.Closed, Resource: uri})
		who := []string{"anna", "group:all"}[random.IntN(2)]
		maybe(3, planner.Record{Kind: planner.Grant, IsRole: true, Resource: uri, Name: defined[random.IntN(len(defined))], Principal: who})
		if parent := modelResources[random.IntN(len(modelResources))]; random.IntN(4) == 0 {
			if _, err := graph.Add(uri, parent); err == nil {
				s.Put(link(uri, parent), nil)
			}
		}
	}
	return s
}

// allowed returns each resource, permission and set of met conditions with which anna has access.
func allowed(s planner.State) map[[3]string]bool {
	all, h := map[[3]string]bool{}, map[string][]string{}
	for r := range s.Records {
		if r.Kind == planner.Link {
			h[r.Resource] = append(h[r.Resource], r.Name)
		}
	}
	var give func(uri, role string, met planner.Set)
	give = func(uri, role string, met planner.Set) {
		if r := s.Role(role); r != nil && len(r.Conditions.Minus(met)) == 0 {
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
		for r := range s.Records {
			isHers := r.Principal == "anna" || s.Has(planner.Record{Kind: planner.Membership, Name: r.Principal, Principal: "anna"})
			if r.Kind == planner.Grant && r.Resource == from && isHers {
				for _, met := range []planner.Set{{}, {"x"}, {"y"}, {"x", "y"}} {
					give(uri, r.Name, met)
				}
			}
		}
		if !s.Has(planner.Record{Kind: planner.Closed, Resource: from}) && from != "/" {
			for _, parent := range append(h[from], path.Dir(from)) {
				inherit(uri, parent)
			}
		}
	}
	for _, uri := range modelResources {
		if !s.Has(planner.Record{Kind: planner.Stopped, Principal: "anna"}) {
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
		for _, d := range slices.Concat(newPlan(state, after, "/", f, new(enforcedTypes)).order()) {
			if state.Records[d.Record] = d.Value; d.Until == 0 {
				delete(state.Records, d.Record)
			}
			for access := range allowed(state) {
				if !either[access] {
					t.Fatalf("seed %d: after %s %s, anna has %v, which neither side allows", seed, d.Action, syncing.Describe(d), access)
				}
			}
		}
		if seed%2 == 0 && len(newPlan(state, after, "/", f, new(enforcedTypes)).Differences) > 0 {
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
	stored, desired := planner.NewState(), planner.NewState()
	stored.Put(role("old"), &planner.Definition{Conditions: planner.Set{"a = *"}})
	desired.Put(role("old"), &planner.Definition{Conditions: planner.Set{"a = *", "b = 1..5"}})
	desired.Put(role("new"), &planner.Definition{Conditions: planner.Set{"c = x", "ip = 10.0.0.0/8"}})
	if got := newPlan(stored, desired, "/", newFailures(""), new(enforcedTypes)).Warnings; len(got) != 2 {
		t.Errorf("got %q, want warnings about b and ip", got)
	}
}

func TestDifferencesAsJSON(t *testing.T) {
	stored, desired := planner.NewState(), planner.NewState()
	public := planner.Record{Kind: planner.Grant, Principal: fsm.Everyone, Resource: "/a", Name: "read"}
	stored.Put(public, nil)
	stored.Put(planner.Record{Kind: planner.Membership, Principal: "anna", Name: "group:a"}, nil)
	desired.Add(public, planner.Value{Until: 1000})
	desired.Put(link("/a", "/b"), nil)
	desired.Put(role("r@/a"), &planner.Definition{Permissions: planner.Set{"read"}})
	desired.Names["/a"] = planner.Label{Text: "A"}
	const want = `[{"action":"shorten","kind":"grant","everyone":true,"resource":"/a","permission":"read","until":"1970-01-01T00:00:01Z"},` +
		`{"action":"remove","kind":"membership","group":"group:a","principal":"anna"},` +
		`{"action":"add","kind":"display_name","resource":"/a","display_name":"A"},{"action":"add","kind":"link","resource":"/a","parent":"/b"},` +
		`{"action":"add","kind":"role","role":"r@/a","definition":{"permissions":["read"]}}]`
	if got, err := json.Marshal(newPlan(stored, desired, "/", newFailures(""), new(enforcedTypes)).Differences); string(got) != want {
		t.Errorf("got %s, %v", got, err)
	}
	if got, err := json.Marshal(syncing.Differences(nil)); string(got) != "[]" {
		t.Errorf("without differences: %s, %v", got, err)
	}
}
