package server

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// filterRules adds requirements and stops on resources to the naive model. Each permission has a model of its own.
type filterRules struct {
	models   map[string]*accessModel
	requires map[string][]*permissionsv1.Requirement
	stops    []*accessv1.StopOnResourceRequest
	limits   map[modelLink][]modelLimits // of the links that have any
}

// TestRandomListFiltersWithRules_Long is TestRandomListFilters_Long with requirements and stops on resources.
func TestRandomListFiltersWithRules_Long(t *testing.T) {
	testsize.Slow(t)
	projects, seen := testsize.Of[uint64](400, 10_000), map[string]int{}
	for seed := uint64(0); seed < projects && !t.Failed(); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			h := newLinkHistory(t, rand.New(rand.NewPCG(seed, 58)), seen)
			rules := h.drawFilterRules()
			defer func() {
				if t.Failed() {
					t.Logf("requires %v\nstops %v\nfirst %+v\nsecond %+v", rules.requires, rules.stops, rules.models["first"], rules.models["second"])
				}
			}()
			unstopped := filterRules{models: rules.models, requires: rules.requires}
			for range 25 {
				h.compareFilter(func(q randomQuestion, uri string) bool {
					may := rules.may(q, uri)
					if may && len(rules.requires["read"]) > 0 {
						seen["met requirements"]++
					} else if !may && unstopped.may(q, uri) {
						seen["stopped"]++
					} else if !may && h.m.may(q, uri) {
						seen["unmet requirements"]++
					}
					return may
				})
			}
		})
	}
	if t.Log(seen); min(seen["met requirements"], seen["stopped"], seen["unmet requirements"]) < seen["false"]/100 || seen["3 edges"] == 0 {
		t.Errorf("the projects say little: %v", seen)
	}
}

func (h *linkHistory) drawFilterRules() *filterRules {
	rules := &filterRules{models: map[string]*accessModel{"read": h.m}, requires: map[string][]*permissionsv1.Requirement{}}
	var changes []*changesv1.Change
	names := []string{"read", "first", "second"}
	for _, name := range names[1:] {
		m := *h.m
		m.grants, m.conditions, m.isIndirect = map[[3]string]bool{}, 1+h.r.IntN(len(conditionSets)-1), false
		rules.models[name] = &m
		changes = append(changes, changeWith(&permissionsv1.CreatePermissionRequest{Name: name}),
			changeWith(&permissionsv1.CreateRoleRequest{Name: name + "-role", Permissions: []string{name}}),
			changeWith(&accessv1.SetRoleConditionsRequest{Role: name + "-role", Conditions: conditionSets[m.conditions].texts}))
	}
	for i, name := range names {
		for range 8 {
			who := h.pick("anna", "anna", "ben", "agent:x", "group:a", "group:b", "everyone", "everyone")
			uri := h.pick(h.pick(linkable...), drawLink(h.r)[0], h.pick("/", "/*", "/a", "/b", "/c", "/*/a", "/a/*"))
			grant := &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{ResourceUri: uri, Permissions: []string{name}}
			if grant.Everyone = who == "everyone"; !grant.Everyone {
				grant.UserId = who
			}
			what := "read"
			if i > 0 && h.r.IntN(4) == 0 {
				what, grant.Permissions, grant.Roles = "reader", nil, []string{name + "-role"}
			}
			rules.models[name].grants[[3]string{who, uri, what}], changes = true, append(changes, changeWith(grant))
		}
		for _, required := range names[i+1:] {
			if h.r.IntN(2) == 0 {
				r := &permissionsv1.Requirement{Permission: required, On: h.pick("", "", "", "/*", "/*", "/*", "/*/*", "/*/*", "/a", "/a/*", "/*/a", "/*/*/*", "/")}
				if h.r.IntN(2) == 0 {
					r = h.withAlternatives(r, names[i+1:])
				}
				rules.requires[name] = append(rules.requires[name], r)
				changes = append(changes, changeWith(&accessv1.UpdatePermissionRulesRequest{Permission: name, AddRequirements: []*permissionsv1.Requirement{r}}))
			}
		}
	}
	for range h.r.IntN(6) {
		stop := &accessv1.StopOnResourceRequest{PrincipalId: h.pick("anna", "anna", "ben", "agent:x", ""), ResourceUri: h.pick(drawLink(h.r)[0], drawLink(h.r)[1])}
		stop.Everyone, stop.Permissions = stop.PrincipalId == "", strings.Fields(h.pick("", "", "read", "first", "second", "read second"))
		rules.stops, changes = append(rules.stops, stop), append(changes, changeWith(stop))
	}
	h.apply(changes...)
	return rules
}

// withAlternatives draws up to two more alternatives, and sometimes drops the first.
func (h *linkHistory) withAlternatives(first *permissionsv1.Requirement, permissions []string) *permissionsv1.Requirement {
	all := []*permissionsv1.Alternative{{Permission: first.Permission, On: first.On}}
	if h.r.IntN(2) == 0 {
		all = append(all, &permissionsv1.Alternative{Permission: h.pick(permissions...), On: h.pick("", "", "/*", "/a/*")})
	}
	if len(all) == 1 || h.r.IntN(2) == 0 {
		all = append(all, &permissionsv1.Alternative{Conditions: conditionSets[1+h.r.IntN(len(conditionSets)-1)].texts})
	}
	return &permissionsv1.Requirement{Any: all[h.r.IntN(4)/3:]}
}

func (r *filterRules) may(q randomQuestion, uri string) bool {
	actor := randomQuestion{who: q.actor, actsFor: q.who, values: q.values, parents: q.parents}
	return r.has(q, "read", uri) && (q.actor == "" || r.has(actor, "read", uri))
}

func (r *filterRules) has(q randomQuestion, permission, uri string) bool {
	isStopped := func(uri string) bool {
		return slices.ContainsFunc(r.stops, func(s *accessv1.StopOnResourceRequest) bool {
			return (s.Everyone || s.PrincipalId == q.who) && reaches(s.ResourceUri, uri) && (len(s.Permissions) == 0 || slices.Contains(s.Permissions, permission))
		})
	}
	pruned := func(links []modelLink) []modelLink {
		return slices.DeleteFunc(slices.Clone(links), func(l modelLink) bool { return isStopped(l[1]) })
	}
	m, own := *r.models[permission], q
	m.links = slices.DeleteFunc(pruned(m.links), func(l modelLink) bool { return !r.admits(q, permission, l) })
	own.parents = pruned(q.parents)
	if permission != "read" { // grants to everyone meet a group's requirements
		m.groups = maps.Clone(m.groups)
		m.groups[[2]string{q.who, "everyone"}] = true
	}
	isMet := func(a *permissionsv1.Alternative) bool {
		for _, set := range conditionSets[1:] {
			if slices.Equal(set.texts, a.Conditions) {
				return set.met(q.values["amount"], q.values["region"], cmp.Or(q.actsFor, q.who))
			}
		}
		if a.On == "" {
			return a.Permission != "" && r.has(q, a.Permission, uri)
		}
		segments := 1 + strings.Count(strings.TrimSuffix(a.On, "/"), "/")
		return reaches(a.On, uri) && r.has(q, a.Permission, cmp.Or(strings.Join(strings.Split(uri, "/")[:segments], "/"), "/"))
	}
	return !isStopped(uri) && m.has(own, uri, false) && !slices.ContainsFunc(r.requires[permission], func(required *permissionsv1.Requirement) bool {
		return !isMet(&permissionsv1.Alternative{Permission: required.Permission, On: required.On}) && !slices.ContainsFunc(required.Any, isMet)
	})
}
