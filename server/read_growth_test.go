package server

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/server/seed"
)

// The permissions and the role of withWorkspaces.
var readID, editID, shareID, passID, payID, editorID = fsm.ID{1}, fsm.ID{2}, fsm.ID{3}, fsm.ID{4}, fsm.ID{5}, fsm.ID{6}

// withWorkspaces returns a project whose first tenant, /ws/0, has so many members and linked folders. The others have 20. All members are
// in a group that can edit the root folder. Each tenant has a guest with one document, a public resource, links with a pass, and stops.
func withWorkspaces(t *testing.T, tenants, size int) *apiClient {
	n := newNode(t).ready()
	scope, load := n.scope(), &bulkLoad{node: n}
	for id, name := range map[fsm.ID]string{readID: "read", editID: "edit", shareID: "share", passID: "pass"} {
		load.add(&fsm.PutPermission{Scope: scope, ID: id, Name: name}, 0)
	}
	load.add(&fsm.PutRole{Scope: scope, ID: editorID, Name: "editor", Permissions: []fsm.ID{readID, editID, shareID}}, 0)
	for tenant := range tenants {
		ws := fmt.Sprint("/ws/", tenant)
		staff, folder := "group:staff@"+ws, func(i int) string { return fmt.Sprint(ws, "/folder/", i) }
		load.add(&fsm.PutScopedGroup{Scope: scope, Name: staff}, 0)
		load.add(&fsm.PutGrant{Scope: scope, Principal: staff, URI: folder(0), Roles: []fsm.ID{editorID}}, 0)
		load.add(&fsm.PutGrant{Scope: scope, Principal: fmt.Sprint("guest", tenant), URI: ws + "/doc", Permissions: []fsm.ID{readID}}, 0)
		load.add(&fsm.PutGrant{Scope: scope, Principal: fsm.Everyone, URI: ws + "/public", Permissions: []fsm.ID{readID}}, 0)
		for i := 1; i < size; i++ {
			user := tenantUser(tenant, i)
			load.add(&fsm.AddMembers{Scope: scope, Group: staff, Members: []string{user}}, everyFifthExpires(i))
			load.add(&fsm.SetPrincipalName{Scope: scope, Principal: user, Name: fmt.Sprint("Dana ", i)}, 0)
			load.add(&fsm.PutGrant{Scope: scope, Principal: user, URI: fmt.Sprint(ws, "/note/", i), Permissions: []fsm.ID{editID}}, 0)
			link := &fsm.PutLink{Scope: scope, URI: folder(i), Parent: folder(i / 10 * 10)}
			switch i % 10 {
			case 0:
				link.Parent = folder(0)
			case 8:
				load.add(&fsm.StopOnResource{Scope: scope, Principal: user, URI: folder(i)}, 0)
			case 9:
				link.Pass = passID
				load.add(&fsm.PutGrant{Scope: scope, Principal: user, URI: folder(i), Permissions: []fsm.ID{passID}}, 0)
			}
			load.add(link, 0)
		}
		load.add(&fsm.Stop{Scope: scope, Principal: tenantUser(tenant, 1)}, 0)
		size = 20
	}
	load.apply()
	api := n.localClient()
	w := &tenantWorld{apiClient: api}
	w.setUpIn(project, "", `{"updatePermissionRules": {"permission": "share", "addRequirements": [{"permission": "edit"}]}}`)
	return api
}

// keyOfFirstTenant returns the API with a key that may manage only /ws/0.
func (api *apiClient) keyOfFirstTenant() *apiClient {
	w := &scopedTenants{apiClient: api}
	return api.as(w.keyOf(0))
}

// stepsOfAllPages returns the steps of a call, with all its pages if it has any.
func (api *apiClient) stepsOfAllPages(req proto.Message) int64 {
	api.t.Helper()
	req = proto.CloneOf(req)
	page := &paginationv1.PaginationRequest{Limit: new(int32(100))}
	if field := req.ProtoReflect().Descriptor().Fields().ByName("pagination"); field != nil {
		proto.Merge(req.ProtoReflect().Mutable(field).Message().Interface(), page)
		page = req.ProtoReflect().Get(field).Message().Interface().(*paginationv1.PaginationRequest)
	}
	return api.stepsOf(func() {
		for {
			resp, isPaged := api.respond(req).(interface {
				GetPagination() *paginationv1.PaginationResponse
			})
			if !isPaged || resp.GetPagination().GetNextCursor() == "" {
				return
			}
			page.Cursor = new(resp.GetPagination().GetNextCursor())
		}
	})
}

func whoBelowFirstTenant(permission string) *accessv1.ListHoldersRequest {
	return &accessv1.ListHoldersRequest{
		ProjectName: project, Permission: permission, ResourceUri: "/ws/0", IncludeBelow: true, AcceptStops: true, AcceptClosedResources: true,
	}
}

// wantGrowth fails for a call whose steps grow by more than a factor from one project to another.
func wantGrowth(t *testing.T, small, large *apiClient, factor float64, calls map[string]proto.Message) {
	t.Helper()
	for name, req := range calls {
		before, after := small.stepsOfAllPages(req), large.stepsOfAllPages(req)
		t.Logf("%s: %d and %d steps", name, before, after)
		if before == 0 || float64(after) > factor*float64(before) {
			t.Errorf("%s: %d steps in the small project, and %d in the large one", name, before, after)
		}
	}
}

func TestReadsIgnoreOtherTenants(t *testing.T) {
	small, large := withWorkspaces(t, 40, 20), withWorkspaces(t, 400, 20)
	calls := map[string]proto.Message{
		"who":   whoBelowFirstTenant("read"),
		"where": &accessv1.ListResourcesRequest{ProjectName: project, PrincipalId: "guest0", Permission: "read", Below: "/ws/0"},
		"a list filter": &accessv1.GetListFilterRequest{
			ProjectName: project, PrincipalId: "guest0", Permission: "read", Below: "/ws/0", ResourceTemplate: "/ws/0/folder/{id}",
		},
		"the history of a user": &historyv1.ListEventsRequest{ProjectName: project, PrincipalId: "guest0"},
	}
	wantGrowth(t, small, large, 1.2, calls)
	calls["an export"] = &changesv1.ExportRequest{ProjectName: project, ResourceUri: "/ws/0", AcceptRestrictions: true, WithRules: true}
	calls["a watch"] = &historyv1.PollEventsRequest{ProjectName: project, ResourceUri: "/ws/0/doc", FromOldest: true}
	wantGrowth(t, small.keyOfFirstTenant(), large.keyOfFirstTenant(), 1.2, calls)
}

// Everyone has too many grants to read them all. The one that a link brings in from another tenant still counts.
func TestGrantsOfOtherTenantsPassThroughLinks(t *testing.T) {
	api := withWorkspaces(t, 100, 20)
	api.log.put(t, &fsm.LinkResource{Scope: api.scope(), URI: "/ws/0/folder/5", Parent: "/ws/7/shared"})
	api.log.put(t, &fsm.LinkResource{Scope: api.scope(), URI: "/ws/7/shared", Parent: "/ws/70/public/page"})
	where := api.respond(&accessv1.ListResourcesRequest{ProjectName: project, PrincipalId: "guest0", Permission: "read", Below: "/ws/0"})
	want := []string{"/ws/0/doc", "/ws/0/public", "/ws/0/folder/5"}
	if got := where.(*accessv1.ListResourcesResponse).ResourceUris; !slices.Equal(got, want) {
		t.Errorf("where: %q", got)
	}
	filter := api.respond(&accessv1.GetListFilterRequest{
		ProjectName: project, PrincipalId: "guest0", Permission: "read", Below: "/ws/0", ResourceTemplate: "/ws/0/folder/{id}",
	})
	if got := fmt.Sprint(filter.(*accessv1.GetListFilterResponse).Filter); !strings.Contains(got, `"5"`) {
		t.Errorf("the filter is %s", got)
	}
}

func TestReadsGrowWithTheirAnswers(t *testing.T) {
	small, large := withWorkspaces(t, 2, 150), withWorkspaces(t, 2, 1500)
	// A page of holders repeats the search for its first principal's resources, up to a limit. Quadratic growth would be 100.
	wantGrowth(t, small, large, 20, map[string]proto.Message{
		"who":                    whoBelowFirstTenant("read"),
		"who, with requirements": whoBelowFirstTenant("share"),
		"who, of any permission": whoBelowFirstTenant(""),
	})
	wantGrowth(t, small, large, 12, map[string]proto.Message{
		"people": &accessv1.ListPeopleRequest{ProjectName: project, ResourceUri: "/ws/0"},
	})
	wantGrowth(t, small, large, 1.2, map[string]proto.Message{
		"the history of a document": &historyv1.ListEventsRequest{ProjectName: project, ResourceUri: "/ws/0/doc"},
	})
}

// A tenant's key skips the linked resources that cannot inherit a permission. What it is told, and what that costs, does not depend on the
// grants that it may not read.
func TestRarePermissionForATenantsKey(t *testing.T) {
	const folders = 500
	api := withWorkspaces(t, 2, folders)
	key, rare := api.keyOfFirstTenant(), seed.NewID()
	api.log.put(t, &fsm.PutPermission{Scope: api.scope(), ID: rare, Name: "purge"})
	list := func() (steps int64, resp *accessv1.ListHoldersResponse) {
		steps = api.stepsOf(func() { resp = key.respond(whoBelowFirstTenant("purge")).(*accessv1.ListHoldersResponse) })
		if len(resp.Holders) > 0 || resp.Pagination.GetNextCursor() != "" || steps > 20*folders {
			t.Errorf("%v in %d steps", resp, steps)
		}
		return steps, resp
	}
	if _, resp := list(); resp.GetRedacted() {
		t.Error("the list is redacted without a link to another tenant")
	}
	api.log.put(t, &fsm.LinkResource{Scope: api.scope(), URI: "/ws/0/folder/5", Parent: "/ws/1/folder/5"})
	before, resp := list()
	if !resp.GetRedacted() {
		t.Error("the list is not redacted")
	}
	api.log.put(t, &fsm.PutGrant{Scope: api.scope(), Principal: "secret", URI: "/ws/1/folder/0", Permissions: []fsm.ID{rare}})
	if after, resp := list(); after != before || !resp.GetRedacted() {
		t.Errorf("%d steps with a hidden grant, and %d without; %v", after, before, resp)
	}
}

// A key for one project finds its escalations by the index, and pays nothing for those of another.
func TestEscalationsOfOneProject(t *testing.T) {
	api := withWorkspaces(t, 20, 20)
	api.project("other")
	o, _ := api.store.State().Organisation(api.init.Organisation)
	other, _ := o.Project("other")
	escalate := func(scope fsm.Scope, principal string) {
		api.log.put(t, &fsm.PutPermission{Scope: scope, ID: payID, Name: "pay", Sensitive: new(true)})
		api.log.put(t, &fsm.PutGrant{Scope: scope, Principal: principal, URI: "/ws/0", Permissions: []fsm.ID{payID}})
	}
	escalate(api.scope(), "ada")
	keys := map[string]caller{
		"an auditor": api.keyHolding(project, api.uri("/project/"+project), "audit.get"),
		"a viewer":   api.key(project, fsm.RoleViewer),
	}
	costs := func() map[string]int64 {
		all := map[string]int64{}
		for name, key := range keys {
			var found []*historyv1.Event
			all[name] = api.stepsOf(func() {
				found = api.events(key.ctx, &historyv1.ListEventsRequest{ProjectName: project, Escalations: true})
			})
			if len(found) != 1 || found[0].Changes[0].PrincipalId != "ada" || all[name] > 1000 {
				t.Errorf("%s finds %v in %d steps", name, found, all[name])
			}
		}
		return all
	}
	before := costs()
	for i := range 20 {
		escalate(fsm.Scope{Organisation: o.ID, Project: other.ID}, fmt.Sprint("user", i))
	}
	for name, steps := range costs() {
		if steps != before[name] {
			t.Errorf("%s pays %d steps with escalations in another project, and %d without", name, steps, before[name])
		}
	}
}

// Each page of people is that of the newest state, whatever has changed since the previous one.
func TestLaterPagesOfPeopleAreCurrent(t *testing.T) {
	api, r := withWorkspaces(t, 2, 4), rand.New(rand.NewPCG(1, 2))
	scope, w := api.scope(), &scopedTenants{apiClient: api}
	pick := func(all ...string) string { return all[r.IntN(len(all))] }
	user := func() string { return fmt.Sprint("user", r.IntN(25)) }
	group := func() string {
		return pick("group:a", "group:b", "group:staff@/ws/0", "group:c@/ws", "group:staff@/ws/1")
	}
	holder := func() string { return pick(user(), user(), user(), group()) }
	place := func() string { return pick("/ws", "/ws/0", "/ws/0/a", "/ws/1") }
	role, rights := fsm.ID{0x77}, api.uri("/principal")
	limited := w.keyOf(0)
	changes := []func(){
		func() { w.try(&fsm.PutGrant{Scope: scope, Principal: holder(), URI: place(), Roles: []fsm.ID{role}}) },
		func() { w.try(&fsm.Revoke{Scope: scope, Principal: holder(), URI: place(), Roles: []fsm.ID{role}}) },
		func() { w.try(&fsm.AddMembers{Scope: scope, Group: group(), Members: []string{holder()}}) },
		func() { w.try(&fsm.RemoveMembers{Scope: scope, Group: group(), Members: []string{holder()}}) },
	}
	rareChanges := []func(){
		func() { w.try(&fsm.PutRole{Scope: scope, ID: seed.NewID(), Name: "unused"}) },
		func() { w.try(&fsm.DeleteGroup{Scope: scope, Name: group()}) },
		func() { w.try(&fsm.RemovePrincipal{Scope: scope, Principal: user()}) },
		func() { api.give(limited, rights, "principal.assignment.list") },
		func() { api.take(limited, rights, "principal.assignment.list") },
		func() {
			w.try(&fsm.DeleteRole{Scope: scope, ID: role})
			role = seed.NewID()
		},
	}
	people := func(caller *apiClient, limit int32, cursor *string) *accessv1.ListPeopleResponse {
		page := &paginationv1.PaginationRequest{Limit: &limit, Cursor: cursor}
		req := &accessv1.ListPeopleRequest{ProjectName: project, ResourceUri: "/ws/0", Pagination: page}
		return caller.respond(req).(*accessv1.ListPeopleResponse)
	}
	for round := range 400 {
		if round%20 == 0 {
			w.try(&fsm.PutRole{Scope: scope, ID: role, Name: "member", Permissions: []fsm.ID{readID}})
			w.try(&fsm.PutGroup{Scope: scope, Name: pick("group:a", "group:b")})
			w.try(&fsm.PutScopedGroup{Scope: scope, Name: pick("group:staff@/ws/0", "group:c@/ws")})
		} else if round%20 == 18 {
			rareChanges[r.IntN(len(rareChanges))]()
		} else {
			changes[r.IntN(len(changes))]()
		}
		for _, caller := range []*apiClient{api, api.as(limited)} {
			want, first := people(caller, 100, nil), people(caller, 1, nil)
			got := people(caller, 100, &first.Pagination.NextCursor)
			got.People = slices.Concat(first.People, got.People)
			if !proto.Equal(got, want) {
				t.Fatalf("round %d: got %v, want %v", round, got, want)
			}
		}
	}
}

// A list of people keeps its cheap scans while something, such as a provider's push, outdates each census at once.
func TestPagesOfPeopleInAChangingTenant(t *testing.T) {
	const members, pageSize = 5000, 20
	api := withWorkspaces(t, 1, 2)
	w := &scopedTenants{apiClient: api}
	for first := 0; first < members; first += 100 {
		var names []string
		for i := range 100 {
			names = append(names, fmt.Sprint("member", first+i))
		}
		w.try(&fsm.AddMembers{Scope: api.scope(), Group: "group:staff@/ws/0", Members: names})
	}
	page := &paginationv1.PaginationRequest{Limit: new(int32(pageSize))}
	var steps []int64
	for range 4 {
		w.try(&fsm.PutRole{Scope: api.scope(), ID: seed.NewID(), Name: fmt.Sprint("unused", len(steps))})
		req := &accessv1.ListPeopleRequest{ProjectName: project, ResourceUri: "/ws/0", Pagination: page}
		var resp *accessv1.ListPeopleResponse
		steps = append(steps, api.stepsOf(func() { resp = api.respond(req).(*accessv1.ListPeopleResponse) }))
		page.Cursor = &resp.Pagination.NextCursor
	}
	withCensus := steps[1]
	if slices.Max(steps[2:]) > withCensus/2 {
		t.Errorf("the pages took %v steps: expected only the second to take a census", steps)
	}
}
