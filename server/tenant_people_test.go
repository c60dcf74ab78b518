package server

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/server/seed"
)

const listPeople = "AccessService/ListPeople"

func (w *tenantWorld) people(ctx context.Context, search string, pageSize int32) (all []*accessv1.TenantPerson) {
	req := &accessv1.ListPeopleRequest{ResourceUri: ownTenant, Search: search, Pagination: &paginationv1.PaginationRequest{Limit: &pageSize}}
	for {
		page := sendAs[*accessv1.ListPeopleResponse](w, ctx, req)
		if all, req.Pagination.Cursor = append(all, page.People...), &page.Pagination.NextCursor; page.Pagination.GetNextCursor() == "" {
			return all
		}
	}
}

func TestPeopleForATenantsKey(t *testing.T) {
	w := newTenantWorld(t, project)
	w.setUpIn(project, ownTenant, `{"setPrincipalName": {"principalId": "anna", "displayName": "Zoë"}},
		{"grant": {"userId": "group:sent", "resourceUri": "{ws}", "roles": ["viewer"]}}`)
	const tenant = `"resourceUri": "/ws/1"`
	w.shows(w.ctx, listPeople, tenant, "Zoë", "secret-staffer", `"unresolvedGroups":["group:sent"]`, "!idden", "!dora", "!secret-team")
	w.shows(w.ctx, listPeople, tenant+`, "search": "ZOË"`, "anna", "!carl")
	w.shows(w.key, listPeople, tenant, "anna", "carl", `"namesHidden":true`, `"hiddenGroups":["group:sent","group:staff"]`, "!Zoë", "!secret")
	w.shows(w.key, listPeople, tenant+`, "search": "Zoë"`, "namesHidden", "!anna")
	w.shows(w.key, "AccessService/Search", `"tenant": "/ws/1", "search": "a"`, "anna", "!Zoë", "!secret", "!dora")
	w.shows(w.key, "AccessService/Search", `"tenant": "/ws/10", "search": "e"`, "!secret", "!/ws/10")

	w.setUpIn(project, ownTenant, `{"addMembers": {"name": "group:staff", "members": ["temp"]}, "until": "1h"}`)
	w.shows(w.ctx, listPeople, tenant+`, "search": "temp"`, "viewer", "until")
	w.setUpIn(project, ownTenant, `{"addMembers": {"name": "group:eng@{ws}", "members": ["temp"]}}`)
	w.shows(w.ctx, listPeople, tenant+`, "search": "temp"`, "viewer", "!until")
}

// Each history has more people than one scan keeps, so that pages end within groups.
func TestPeopleAgreeWithAModel(t *testing.T) {
	t.Parallel()
	for run := range uint64(8) {
		n, random := newNode(t).ready(), rand.New(rand.NewPCG(run, 0))
		scope, load, read := n.scope(), &bulkLoad{node: n}, seed.NewID()
		pick := func(all ...string) string { return all[random.IntN(len(all))] }
		user := func() string { return fmt.Sprint(pick("a", "user:"), random.IntN(1000)) }
		place := func() string { return pick("/ws", "/ws/*", "/ws/1", "/ws/1/a", "/ws/1/*/b", "/ws/10", "/ws/1-x") }
		groups := []string{"group:a@/ws/1", "group:b@/ws/1", "group:c@/ws/10", "group:d", "group:e", "group:f"}
		members, granted, suspended := map[string][]string{}, map[string]map[string]bool{}, map[string]bool{}
		grant := func(holder, uri string) {
			if load.add(&fsm.PutGrant{Scope: scope, Principal: holder, URI: uri, Permissions: []fsm.ID{read}}, 0); index.Covers(ownTenant, uri) {
				if granted[holder] == nil {
					granted[holder] = map[string]bool{}
				}
				granted[holder][uri] = true
			}
		}
		load.add(&fsm.PutPermission{Scope: scope, ID: read, Name: "read"}, 0)
		for i, group := range slices.Backward(groups) {
			if i < 3 {
				load.add(&fsm.PutScopedGroup{Scope: scope, Name: group}, 0)
			} else {
				load.add(&fsm.PutGroup{Scope: scope, Name: group}, 0)
				grant(group, place())
			}
			for range random.IntN(900) {
				members[group] = append(members[group], user())
			}
			if inner := 3 + random.IntN(6); inner > i && inner < len(groups) {
				members[group] = append(members[group], groups[inner])
			}
			load.add(&fsm.AddMembers{Scope: scope, Group: group, Members: slices.Compact(slices.Sorted(slices.Values(members[group])))}, 0)
		}
		grant(groups[0], ownTenant)
		for i := range 1500 {
			if who, uri := user(), pick("/ws", "/ws/1", "/ws/1/a", "/ws/10"); i%10 == 0 {
				load.add(&fsm.StopOnResource{Scope: scope, Principal: who, URI: uri}, 0)
				suspended[who] = suspended[who] || index.Covers(uri, ownTenant)
			}
			grant(user(), place())
		}
		load.apply()

		groupsOf := map[string][]string{}
		var visit func(who string, outer []string)
		visit = func(who string, outer []string) {
			if !fsm.IsGroup(who) {
				groupsOf[who] = append(groupsOf[who], outer...)
			}
			for _, member := range members[who] {
				visit(member, append(slices.Clip(outer), who))
			}
		}
		for _, holder := range append(slices.Collect(maps.Keys(granted)), groups[1]) {
			visit(holder, nil)
		}
		for search, pageSize := range map[string]int32{"": 100, "77": 3} {
			var got, want []string
			for _, who := range slices.Sorted(maps.Keys(groupsOf)) {
				in, grants := slices.Compact(slices.Sorted(slices.Values(groupsOf[who]))), len(granted[who])
				for _, group := range in {
					grants += len(granted[group])
				}
				if strings.Contains(who, search) {
					want = append(want, fmt.Sprint(who, in, grants, suspended[who]))
				}
			}
			w := &tenantWorld{apiClient: n.localClient()}
			for _, p := range w.people(w.ctx, search, pageSize) {
				var grants int32
				for _, a := range p.Access {
					grants += a.Resources
				}
				got = append(got, fmt.Sprint(p.PrincipalId, p.Groups, grants, p.Suspended))
			}
			for got, want = append(got, "end"), append(want, "end"); len(want) > 0; got, want = got[1:], want[1:] {
				if got[0] != want[0] {
					t.Fatalf("seed %d, search %q: got %s, want %s", run, search, got[0], want[0])
				}
			}
		}
	}
}

func TestTenantsByDisplayName(t *testing.T) {
	w := newTenantWorld(t, project)
	for uri, name := range map[string]string{"/ws": "All", "/ws/1": "Acme", "/ws/1-x": "Twin", "/ws/10": "Twin", "/ws/10/folder": "Acme", "/ws/2": "Acme Labs", "/ws/3/f": "Acme"} {
		w.setUpIn(project, uri, `{"setDisplayName": {"resourceUri": "{ws}", "displayName": "`+name+`"}}`)
	}
	for name, want := range map[string][2]string{" ACME": {"[/ws/1]", "[/ws/1]"}, "Twin": {"[/ws/1-x /ws/10]", "[]"}, "Plans": {"[]", "[]"}, "Acm": {"[]", "[]"}} {
		for i, ctx := range []context.Context{w.ctx, w.key} {
			var got []string
			for _, r := range sendAs[*accessv1.SearchResponse](w, ctx, &accessv1.SearchRequest{Search: name, TenantsOnly: true}).NamedResources {
				got = append(got, r.ResourceUri)
			}
			wantText(t, name, fmt.Sprint(got), want[i])
		}
	}
	// A whole name wins over the names that contain it, and a tenant's key finds no other tenant.
	for name, want := range map[string][2]string{"acme": {"[/ws/1]", "[/ws/1]"}, "Labs": {"[/ws/2]", "[]"}, "Acm": {"[/ws/1 /ws/2]", "[/ws/1]"}} {
		for i, ctx := range []context.Context{w.ctx, w.key} {
			found := sendAs[*accessv1.SearchResponse](w, ctx, &accessv1.SearchRequest{Search: name, TenantsOnly: true, PartialNames: true})
			var got []string
			for _, r := range found.NamedResources {
				got = append(got, r.ResourceUri)
			}
			wantText(t, name, fmt.Sprint(got), want[i])
		}
	}
}

// BenchmarkListPeople reads the first 100 people of a tenant, in three projects in turn. Everyone has a UUID, a name, a team and a grant,
// and a fifth expire.
func BenchmarkListPeople(b *testing.B) {
	pages, took := map[string]func() int{}, map[string]time.Duration{}
	for _, size := range []struct{ tenants, members int }{{100, 100}, {100_000, 100}, {100, 50_000}} {
		n := newNode(b).ready()
		scope, load, role, tenant := n.scope(), &bulkLoad{node: n}, seed.NewID(), ""
		load.add(&fsm.PutRole{Scope: scope, ID: role, Name: "member"}, 0)
		for left := size.tenants; left > 0; left-- {
			members := 3
			if tenant = "/ws/" + seed.NewID().String(); left == 1 {
				members = size.members
			}
			for i := range members {
				user, team := "user:"+seed.NewID().String(), fmt.Sprintf("group:%d@%s", i/50, tenant)
				if i%50 == 0 {
					load.add(&fsm.PutScopedGroup{Scope: scope, Name: team}, 0)
					load.add(&fsm.PutGrant{Scope: scope, Principal: team, URI: tenant + "/team/" + seed.NewID().String(), Roles: []fsm.ID{role}}, 0)
				}
				load.add(&fsm.SetPrincipalName{Scope: scope, Principal: user, Name: fmt.Sprint("Dana ", i)}, 0)
				load.add(&fsm.AddMembers{Scope: scope, Group: team, Members: []string{user}}, everyFifthExpires(i))
				load.add(&fsm.PutGrant{Scope: scope, Principal: user, URI: tenant, Roles: []fsm.ID{role}}, everyFifthExpires(i))
			}
		}
		load.apply()
		api := n.localClient()
		req := &accessv1.ListPeopleRequest{ProjectName: project, ResourceUri: tenant, Pagination: &paginationv1.PaginationRequest{Limit: new(int32(100))}}
		pages[fmt.Sprintf("ms/%d-tenants-%d-members", size.tenants, size.members)] = func() int { return len(api.respond(req).(*accessv1.ListPeopleResponse).People) }
	}
	for runtime.GC(); b.Loop(); {
		for unit, page := range pages {
			began := time.Now()
			if got := page(); got != 100 {
				b.Fatalf("got %d people", got)
			}
			took[unit] += time.Since(began)
		}
	}
	for unit, total := range took {
		b.ReportMetric(1000*total.Seconds()/float64(b.N), unit)
	}
}
