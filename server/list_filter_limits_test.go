package server

import (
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

// modelLimits are those of one link in filterRules. A role is named after its permissions, as in "read-first".
type modelLimits struct {
	needsPass bool
	role      string
}

// TestRandomListFiltersWithLimits_Long is TestRandomListFiltersWithRules_Long with limited links.
func TestRandomListFiltersWithLimits_Long(t *testing.T) {
	testsize.Slow(t)
	projects, seen := testsize.Of[uint64](200, 5000), map[string]int{}
	for seed := uint64(0); seed < projects && !t.Failed(); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			h := newLinkHistory(t, rand.New(rand.NewPCG(seed, 59)), seen)
			h.apply(h.drawLinks(6)...)
			rules := h.drawFilterRules()
			unlimited := *rules
			h.drawLimits(rules)
			defer func() {
				if t.Failed() {
					t.Logf("limits %v\npasses %v\nrequires %v\nstops %v", rules.limits, rules.models["pass"].grants, rules.requires, rules.stops)
				}
			}()
			for range 25 {
				h.compareFilter(func(q randomQuestion, uri string) bool {
					may := rules.may(q, uri)
					if !may && unlimited.may(q, uri) {
						seen["blocked"]++
					}
					return may
				})
			}
		})
	}
	t.Log(seen)
	if seen["blocked"] < seen["true"]/100 || seen["3 edges"] == 0 {
		t.Errorf("the projects say little: %v", seen)
	}
}

// drawLinks makes up to so many valid links in the model, and returns them.
func (h *linkHistory) drawLinks(n int) (all []*changesv1.Change) {
	for i := 0; i < n || len(all) == 0; i++ {
		if change, rejected := h.m.link(drawLink(h.r), nil); rejected == "" {
			all = append(all, change)
		}
	}
	return all
}

// drawLimits replaces most links with one or two limited ones.
func (h *linkHistory) drawLimits(rules *filterRules) {
	roles := []string{"read-first-second", "read-first", "read-second", "first-second"}
	changes := []*changesv1.Change{changeWith(&permissionsv1.CreatePermissionRequest{Name: "pass"})}
	for _, role := range roles {
		changes = append(changes, changeWith(&permissionsv1.CreateRoleRequest{Name: role, Permissions: strings.Split(role, "-")}))
	}
	passes := *h.m
	passes.grants, passes.links = map[[3]string]bool{}, nil
	rules.models = maps.Clone(rules.models)
	rules.models["pass"] = &passes
	rules.limits = map[modelLink][]modelLimits{}
	for _, link := range h.m.links {
		count := h.r.IntN(3)
		if isWithin(link[0], link[1]) { // its path would bypass a limit
			count = 0
		}
		if count > 0 {
			changes = append(changes, changeWith(&changesv1.UnlinkResourceRequest{ResourceUri: link[0], ParentUri: link[1]}))
		}
		for range count {
			put, limits := &changesv1.PutLinkRequest{ResourceUri: link[0], ParentUri: link[1]}, modelLimits{needsPass: h.r.IntN(3) > 0}
			if limits.needsPass {
				put.HoldersOf = new("pass")
			}
			if !limits.needsPass || h.r.IntN(3) == 0 {
				limits.role = h.pick(roles...)
				put.UpTo = &limits.role
			}
			who, uri := h.pick("anna", "ben", "agent:x", "group:a", "group:b"), h.pick(link[0], link[0], link[1], "/*")
			passes.grants[[3]string{who, uri, "read"}] = true
			grant := &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{UserId: who, ResourceUri: uri, Permissions: []string{"pass"}}
			rules.limits[link] = append(rules.limits[link], limits)
			changes = append(changes, changeWith(put), changeWith(grant))
		}
	}
	h.apply(changes...)
}

// admits reports whether a stored link passes on a permission to the principal of a request.
func (r *filterRules) admits(q randomQuestion, permission string, link modelLink) bool {
	q.parents = nil
	return r.limits[link] == nil || slices.ContainsFunc(r.limits[link], func(l modelLimits) bool {
		isPassedOn := l.role == "" || slices.Contains(strings.Split(l.role, "-"), permission)
		return isPassedOn && (!l.needsPass || r.has(q, "pass", link[0]))
	})
}

// Everyone meets the requirement on every page but the restricted one. Neither the filter nor the work for it may grow with those pages.
func TestGuestsFilterHasOnlyHerPages(t *testing.T) {
	t.Parallel()
	w := newRequiringWorld(t, "")
	w.setUpIn(project, "", `{"createPermission": {"name": "pass"}},
		{"grant": {"everyone": true, "resourceUri": "/w/*/space", "permissions": ["needed"]}}`)
	const pages, perWrite = 20_000, 1000
	page := func(n int) string { return fmt.Sprint("/w/1/doc/", n) }
	for first := 1; first <= pages; first += perWrite {
		var links []*changesv1.Change
		for n := first; n < first+perWrite; n++ {
			link := &changesv1.PutLinkRequest{ResourceUri: page(n), ParentUri: page(n / 2)}
			if n == 1 {
				link.ParentUri = "/w/1/space/1"
			} else if n == 6002 {
				link.HoldersOf = new("pass")
			}
			links = append(links, changeWith(link))
		}
		w.apply(links...)
	}
	w.grantOnEach("guest", "write", page(6001)+" "+page(6002))
	for table, want := range map[[2]string]string{
		{"/w/{ws:int}/doc/{id:int}", ""}:                           "(ws IN 1 AND id IN 6001,12002,12003)",
		{"/w/{ws:int}/note/{id:int}", "/w/{ws:int}/doc/{doc:int}"}: "(ws IN 1 AND doc IN 12002,12003,6001 AND id NOT_NULL)",
	} {
		req := &accessv1.GetListFilterRequest{
			ProjectName: project, PrincipalId: "guest", Permission: "write", ResourceTemplate: table[0], Below: "/w/1", MaxValues: 20,
		}
		if table[1] != "" {
			req.ParentTemplates = []*permissionsv1.Link{{ParentUri: table[1]}}
		}
		resp := do(w.apiClient, accessv1.NewAccessServiceClient(w.conn).GetListFilter, req)
		if resp.TooLarge || filterText(resp.Filter) != want {
			t.Errorf("%s: got %v, want %s", table[0], resp, want)
		}
	}
}
