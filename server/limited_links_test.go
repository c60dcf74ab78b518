package server

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/lines"
)

// In the wiki, anna and ben edit /space. Only anna has the pass on /page.
const limitedWiki = `{"create_permission": {"name": "read"}}, {"create_permission": {"name": "write"}}, {"create_permission": {"name": "pass"}},
	{"create_role": {"name": "viewer", "permissions": ["read"]}}, {"create_role": {"name": "editor", "permissions": ["read", "write"]}},
	{"grant": {"user_id": "anna", "roles": ["editor"], "resource_uri": "/space"}},
	{"grant": {"user_id": "ben", "roles": ["editor"], "resource_uri": "/space"}},
	{"grant": {"user_id": "anna", "permissions": ["pass"], "resource_uri": "/page"}}`

const (
	pageInSpace = `"resource_uri": "/page", "parent_uri": "/space"`
	forHolders  = pageInSpace + `, "holders_of": "pass"`
	upToViewer  = pageInSpace + `, "up_to": "viewer"`
	in2090      = `"until": "2090-01-01T00:00:00Z"`
)

func newLimitedWiki(api *apiClient) *tenantWorld {
	api.applyJSON(limitedWiki)
	return &tenantWorld{apiClient: api}
}

// wantAccess compares who has what on /page, such as "anna:read".
func (w *tenantWorld) wantAccess(want string) {
	w.t.Helper()
	var got []string
	for _, user := range []string{"anna", "ben"} {
		for _, permission := range []string{"read", "write"} {
			if w.allowed(user, "/page", permission) {
				got = append(got, user+":"+permission)
			}
		}
	}
	if strings.Join(got, " ") != want {
		w.t.Errorf("the access is %q, want %q", got, want)
	}
}

func TestPutAndDeleteLinks(t *testing.T) {
	t.Parallel()
	const everybody = "anna:read anna:write ben:read ben:write"
	bothProtocols(t, func(t *testing.T, api *apiClient) {
		w := newLimitedWiki(api)
		for _, step := range []struct{ call, request, response, access string }{
			{"PutLink", forHolders, `"changed":true`, "anna:read anna:write"},
			{"PutLink", forHolders, `"changed":false`, "anna:read anna:write"},
			{"PutLink", upToViewer, `"changed":true`, "anna:read anna:write ben:read"},
			{"LinkResource", pageInSpace, "LINK_LIMITED", "anna:read anna:write ben:read"},
			{"LinkResource", pageInSpace + `, "override_limits": true`, `"changed":true`, everybody},
			{"LinkResource", pageInSpace, `"changed":false`, everybody},
			{"LinkResource", `"resource_uri": "/page", "parent_uri": "/other", "previous_parent_uri": "/space"`, "LINK_LIMITED", everybody},
			{"UnlinkResource", pageInSpace + `, "keep_limited": true`, `"changed":true`, "anna:read anna:write ben:read"},
			{"DeleteLink", forHolders + `, "up_to": "viewer"`, `"changed":false`, "anna:read anna:write ben:read"},
			{"DeleteLink", forHolders, `"changed":true`, "anna:read ben:read"},
			{"PutLink", pageInSpace + `, "previous": {"parent_uri": "/space"}`, "LINK_NOT_FOUND", "anna:read ben:read"},
			{"PutLink", forHolders + `, "up_to": "viewer", "previous": {"parent_uri": "/space", "up_to": "viewer"}`, `"changed":true`, "anna:read"},
			{"PutLink", pageInSpace + `, "up_to": ""`, "INVALID_LINK", "anna:read"},
			{"PutLink", pageInSpace + `, "holders_of": " "`, "INVALID_LINK", "anna:read"},
			{"PutLink", pageInSpace + `, "previous": {"parent_uri": "/space", "up_to": ""}`, "INVALID_LINK", "anna:read"},
			{"DeleteLink", pageInSpace + `, "holders_of": ""`, "INVALID_LINK", "anna:read"},
			{"PutLink", pageInSpace + `, "up_to": "missing"`, "ROLE_NOT_FOUND", "anna:read"},
			{"PutLink", pageInSpace + `, "holders_of": "missing"`, "PERMISSION_NOT_FOUND", "anna:read"},
			{"Apply", `"dry_run": true, "changes": [{"put_link": {` + upToViewer + `}}]`, `"ben"`, "anna:read"},
			{"Apply", `"changes": [{"put_link": {` + upToViewer + `}, ` + in2090 + `}]`, `"until":"2090-`, "anna:read ben:read"},
			{"UnlinkResource", pageInSpace, `"changed":true`, ""},
			{"Apply", `"changes": [{"put_link": {` + forHolders + `}}, {"link_resource": {` + pageInSpace + `}}]`, "LINK_LIMITED", ""},
			{"PutLink", forHolders, `"changed":true`, "anna:read anna:write"},
			{"Apply", `"changes": [{"delete_link": {` + forHolders + `}}, {"link_resource": {` + pageInSpace + `}}]`, `"changed":true`, everybody},
		} {
			w.shows(w.ctx, "ChangesService/"+step.call, step.request, step.response)
			w.wantAccess(step.access)
		}
	})
}

func TestRetryOfPutLink(t *testing.T) {
	t.Parallel()
	w := newLimitedWiki(newNode(t).run().client(serviceName))
	retried := withKey(t.Context(), rpc.MetadataRequestID, strings.Repeat("ab", 16))
	request := `"changes": [{"put_link": {` + upToViewer + `}, ` + in2090 + `}]`
	w.shows(retried, "ChangesService/Apply", request, `"changed":true`, `"until":"2090-`)
	w.shows(retried, "ChangesService/Apply", request, "!changed", `"until":"2090-`)
}

func TestLimitedLinksInRESTBodies(t *testing.T) {
	t.Parallel()
	w := newLimitedWiki(newNode(t).run().client("REST"))
	post := func(path, fields string) string {
		body := strings.NewReader(`{"project_name": "` + project + `", ` + fields + `}`)
		return w.inLines("POST", "/changes-service/v1/"+path, body, "Content-Type", "application/json", "Accept", "application/json").Body.String()
	}
	for _, c := range [][3]string{
		{"resources/put-link", pageInSpace + `, "up_to": null`, "INVALID_LINK"},
		{"resources/put-link", pageInSpace + `, "holdersOf" : null, "up_to": "viewer"`, "INVALID_LINK"},
		{"changes", `"changes": [{"put_link": {` + pageInSpace + `, "upTo": null}}]`, "INVALID_LINK"},
		{"import", `"rows": [{"resource_uri": "/page", "limited_parent_uri": "/space", "up_to": null, ` + in2090 + `}]`, "INVALID_LINK"},
		{"resources/link", upToViewer, "INVALID_BODY"},
	} {
		if got := post(c[0], c[1]); !strings.Contains(got, c[2]) {
			t.Errorf("%s %s: %s", c[0], c[1], got)
		}
	}
	w.wantAccess("")
	if got := post("resources/put-link", upToViewer+`, "reason": "\"up_to\": null", `+in2090); !strings.Contains(got, "2090-01-01") {
		t.Errorf("a link with an expiry: %s", got)
	}
	post("resources/delete-link", upToViewer+`, "until": "2080-01-01T00:00:00Z"`)
	w.shows(w.ctx, "AccessService/ListLinks", `"resource_uri": "/page"`, `"upTo":"viewer","until":"2080-`)
}

func TestRequestParentsHaveNoLimits(t *testing.T) {
	t.Parallel()
	w := newLimitedWiki(newNode(t).run().client(serviceName))
	for _, limit := range []string{`"holders_of": "pass"`, `"up_to": "viewer"`, `"up_to": ""`, in2090} {
		parent, ben := `[{"parent_uri": "/space", `+limit+`}]`, `"principal_id": "ben", "permission": "write", `
		for _, c := range [][2]string{
			{"PermissionsService/Check", `"principal_id": "ben", "permissions": ["write"], "resource_uris": ["/page"], "parents": ` + parent},
			{"AccessService/BatchCheck", `"checks": [{` + ben + `"resource_uri": "/page", "parents": ` + parent + `}]`},
			{"AccessService/Filter", ben + `"resource_uris": ["/page"], "parents": ` + parent},
			{"AccessService/Explain", ben + `"resource_uri": "/page", "parents": ` + parent},
			{"AccessService/ListHolders", `"resource_uri": "/page", "parents": ` + parent},
			{"AccessService/GetListFilter", ben + `"resource_template": "/page/{id}", "parent_templates": ` + parent},
			{"AccessService/SetResourceTypes", `"resource_types": {"types": [{"name": "page", "path": "/page/{id}", "parents": ` + parent + `}]}`},
		} {
			w.shows(w.ctx, c[0], c[1], "INVALID_LINK", "PutLink")
		}
	}
}

func TestReadsKeepLimitedLinksApart(t *testing.T) {
	t.Parallel()
	bothProtocols(t, func(t *testing.T, api *apiClient) {
		w := newLimitedWiki(api)
		w.applyJSON(`{"put_link": {` + forHolders + `}}, {"put_link": {` + upToViewer + `}, ` + in2090 + `}, {"put_link": {` + pageInSpace + `}, ` + in2090 + `},
			{"link_resource": {"resource_uri": "/page", "parent_uri": "/plain"}}, {"put_link": {"resource_uri": "/p2", "parent_uri": "/space", "up_to": "viewer"}}`)
		w.shows(w.ctx, "AccessService/DescribeResources", `"resource_uris": ["/page"]`, `"parentUris":["/plain"]`, `"holdersOf":"pass"`, `"upTo":"viewer"`)
		w.shows(w.ctx, "AccessService/ListEndings", "", `"link":{"resourceUri":"/page","parentUri":"/space","upTo":"viewer","until":"2090-`)
		w.shows(w.ctx, "AccessService/Explain", `"principal_id": "ben", "permission": "read", "resource_uri": "/p2"`,
			`"links":[{"resourceUri":"/p2","parentUri":"/space","upTo":"viewer"}]`)
		for _, c := range []struct {
			uri            string
			children       bool
			plain, limited int
		}{{"/page", false, 1, 3}, {"/space", true, 0, 4}} {
			var plain, limited []string
			for cursor, pages := "", 0; (pages == 0 || cursor != "") && pages < 10; pages++ {
				page := do(api, accessv1.NewAccessServiceClient(api.conn).ListLinks, &accessv1.ListLinksRequest{
					ProjectName: project, ResourceUri: c.uri, Children: c.children, Pagination: &paginationv1.PaginationRequest{Limit: new(int32(1)), Cursor: &cursor},
				})
				for _, link := range page.Links {
					plain = append(plain, link.String())
				}
				for _, link := range page.LimitedLinks {
					limited = append(limited, link.String())
				}
				cursor = page.Pagination.GetNextCursor()
			}
			if len(plain) != c.plain || len(limited) != c.limited || len(slices.Compact(slices.Sorted(slices.Values(limited)))) != c.limited {
				t.Errorf("%s has the links %q and the limited links %q", c.uri, plain, limited)
			}
		}
	})
}

// Calls from before links had limits must not report what a limit blocks.
func TestOlderCallsRespectLimits(t *testing.T) {
	t.Parallel()
	w := newLimitedWiki(newNode(t).run().client(serviceName))
	w.applyJSON(`{"put_link": {` + forHolders + `, "up_to": "viewer"}}`)
	const inherited = `"resource_uri": "/page", "include_inherited": true`
	w.shows(w.ctx, "PermissionsService/GetUserPermissionsAndRolesOnResource", `"user_id": "ben", `+inherited, "!editor", "!read")
	w.shows(w.ctx, "PermissionsService/GetUserPermissionsAndRolesOnResource", `"user_id": "anna", `+inherited, `"read"`, "!write")
	w.applyJSON(`{"put_link": {"resource_uri": "/p2", "parent_uri": "/space", "up_to": "editor"}}`)
	w.shows(w.ctx, "PermissionsService/GetUserPermissionsAndRolesOnResource", `"user_id": "ben", "resource_uri": "/p2", "include_inherited": true`, "editor")
	w.shows(w.ctx, "AccessService/ListHeldPermissions", `"principal_id": "anna", "resource_uri": "/page"`, `["pass","read"]`)
	w.shows(w.ctx, "AccessService/ListHolders", `"resource_uri": "/page", "permission": "read"`, "anna", "!ben")
	w.shows(w.ctx, "AccessService/ListHolders", `"resource_uri": "/page"`, "anna", "!ben")
	w.shows(w.ctx, "AccessService/ListHolders", `"resource_uri": "/page", "role": "editor"`, "!ben")
	w.shows(w.ctx, "AccessService/ListResources", `"principal_id": "ben"`, "/space", "!/page")
}

func TestTypeErrorsOfLimitedLinks(t *testing.T) {
	t.Parallel()
	w := newLimitedWiki(newNode(t).run().client(serviceName))
	w.applyJSON(`{"put_link": {` + forHolders + `}}, {"put_link": {` + upToViewer + `}}`)
	w.applyJSON(`{"set_resource_types": {"resource_types": {"types": [{"name": "page", "path": "/page"}, {"name": "space", "path": "/space"}]},
		"enforced": false}}`)
	found := 0
	for cursor, pages := "", 0; (pages == 0 || cursor != "") && pages < 10; pages++ {
		page := do(w.apiClient, accessv1.NewAccessServiceClient(w.conn).ListStoredTypeErrors, &accessv1.ListStoredTypeErrorsRequest{
			ProjectName: project, Pagination: &paginationv1.PaginationRequest{Limit: new(int32(1)), Cursor: &cursor},
		})
		found, cursor = found+len(page.Errors), page.Pagination.GetNextCursor()
	}
	if found != 1 {
		t.Errorf("two links between the same resources have %d type errors, want 1", found)
	}
	w.applyJSON(`{"set_resource_types": {"enforced": true}}`)
	w.shows(w.ctx, "ChangesService/PutLink", pageInSpace+`, "up_to": "editor"`, "TYPE_MISMATCH")
	w.shows(w.ctx, "ChangesService/DeleteLink", upToViewer, `"changed":true`)
}

func TestLinksInAClusterOfThePreviousRelease(t *testing.T) {
	t.Parallel()
	w := newLimitedWiki(newNodeAt(t, fsm.MinLevel).run().client(serviceName))
	w.shows(w.ctx, "ChangesService/PutLink", upToViewer, "LEVEL_TOO_LOW")
	w.shows(w.ctx, "ChangesService/DeleteLink", pageInSpace, "LEVEL_TOO_LOW")
	w.wantAccess("")
	w.shows(w.ctx, "ChangesService/LinkResource", pageInSpace, `"changed":true`)
	w.shows(w.ctx, "ChangesService/UnlinkResource", pageInSpace+`, "keep_limited": true`, `"changed":true`)
	w.wantAccess("")
	w.undoAll(&changesv1.UndoRequest{ProjectName: project, Revisions: []uint64{w.store.State().Revision}})
	w.wantAccess("anna:read anna:write ben:read ben:write")
}

func TestHistoryOfLimitedLinks(t *testing.T) {
	t.Parallel()
	w := newLimitedWiki(newNode(t).run().client(serviceName))
	since := w.store.State().Revision
	for _, change := range []string{
		`{"link_resource": {` + pageInSpace + `}}`, `{"put_link": {` + forHolders + `, "up_to": "viewer", "previous": {"parent_uri": "/space"}}}`,
		`{"delete_link": {` + forHolders + `, "up_to": "viewer"}, ` + in2090 + `}`, `{"unlink_resource": {` + pageInSpace + `}}`,
	} {
		w.applyJSON(change)
	}
	limited := []string{"LINKED LIMITED_LINK pass viewer false", "UNLINKED LIMITED_LINK pass viewer true", "UPDATED LIMITED_LINK pass viewer true"}
	all := slices.Sorted(slices.Values(append([]string{"LINKED LINK   false", "UNLINKED LINK   false"}, limited...)))
	for _, c := range []struct {
		request *historyv1.ListEventsRequest
		want    []string
	}{
		{&historyv1.ListEventsRequest{ResourceUri: "/page"}, all}, {&historyv1.ListEventsRequest{ResourceUri: "/space"}, all},
		{&historyv1.ListEventsRequest{Role: "viewer"}, limited}, {&historyv1.ListEventsRequest{Permission: "pass"}, limited},
		{&historyv1.ListEventsRequest{Role: "editor"}, nil},
	} {
		c.request.ProjectName = project
		var got []string
		for _, event := range w.events(w.ctx, c.request) {
			for _, change := range event.Changes {
				if event.Revision <= since {
					continue
				}
				r := change.Record
				got = append(got, fmt.Sprintf("%s %s %s %s %t", change.Action, change.Type, r.HoldersOf.GetName(), r.UpTo.GetName(), r.Until != nil))
				if len(change.Permissions)+len(change.Roles) > 0 {
					t.Errorf("a link looks like a grant: %v", change)
				}
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, c.want) {
			t.Errorf("%v finds %q, want %q", c.request, got, c.want)
		}
	}
}

// A link that returns with its role has no event of its own.
func TestWatchFollowsALinkWhoseRoleIsUndeleted(t *testing.T) {
	t.Parallel()
	w := newLimitedWiki(newNode(t).run().client(serviceName))
	role := w.role("guest", "read")
	w.applyJSON(`{"put_link": {` + pageInSpace + `, "up_to": "guest"}}, {"link_resource": {"resource_uri": "/page", "parent_uri": "/plain"}}`)
	w.applyJSON(`{"delete_role": {"id": "guest"}}`)
	ctx, cancel := context.WithCancel(w.ctx)
	defer cancel()
	stream, _ := w.watch(ctx, &historyv1.WatchEventsRequest{ProjectName: project, ResourceUri: "/page"})
	for _, c := range []struct {
		changes []string
		want    string
	}{
		{[]string{`{"grant": {"user_id": "cleo", "roles": ["viewer"], "resource_uri": "/plain"}}`}, "/plain"},
		{[]string{`{"undelete": {"id": "` + role + `"}}`}, ""},
		{[]string{
			`{"grant": {"user_id": "cleo", "roles": ["viewer"], "resource_uri": "/space"}}`,
			`{"grant": {"user_id": "cleo", "roles": ["viewer"], "resource_uri": "/page"}}`,
		}, "/space"},
	} {
		for _, change := range c.changes {
			w.applyJSON(change)
		}
		if got, err := next(stream, 1); err != nil || got[0].Changes[0].ResourceUri != c.want {
			t.Fatalf("after %s, the watch has %v, %v", c.changes, got, err)
		}
	}
}

func TestExportAndImportOfLimitedLinks(t *testing.T) {
	t.Parallel()
	const exported = `{"resource":"/page","until":"2090-01-01T00:00:00Z","limited_parent":"/a"}
{"resource":"/page","limited_parent":"/b","holders_of":"pass"}
{"resource":"/page","until":"2090-01-01T00:00:00Z","limited_parent":"/b","holders_of":"pass","up_to":"viewer"}
`
	w := newLimitedWiki(newNode(t).run().client("REST"))
	for _, want := range []string{`"changed":3`, `"changed":0`} {
		if got := w.inLines("POST", importPath, strings.NewReader(exported)); !strings.Contains(got.Body.String(), want) {
			t.Fatalf("got %s, want %s", got.Body, want)
		}
	}
	if got := w.inLines("GET", "/changes-service/v1/export?links_only=true&project_name="+project, nil); got.Code != http.StatusOK || got.Body.String() != exported {
		t.Errorf("the export is %s", got.Body)
	}
	all := w.exportAll(&changesv1.ExportRequest{WithDefinitions: true, AcceptRestrictions: true}, 1)
	if len(all.Definitions.Links) > 0 || len(lines.LinkRows(all.Definitions)) != 3 || !all.GetUsesRequirements() {
		t.Errorf("page by page, the export is %v", all)
	}
	needed := w.exportAll(&changesv1.ExportRequest{ResourceUri: "/page", WithDefinitions: true, NeededOnly: true, AcceptRestrictions: true}, 100)
	if roles := needed.Definitions.Roles; len(roles) != 1 || roles[0].Name != "viewer" {
		t.Errorf("a subtree defines the roles %v, want the one that limits its link", roles)
	}
	for line, reason := range map[string]string{
		`{"resource":"/p","limited_parent":"/a"}`:                                     "INVALID_ROW",
		`{"resource":"/p","limited_parent":"/a","until":"never"}`:                     "INVALID_ROW",
		`{"resource":"/p","parent":"/a","up_to":"viewer"}`:                            "INVALID_ROW",
		`{"resource":"/p","parent":"/a","up_to":""}`:                                  "INVALID_ROW",
		`{"resource":"/p","limited_parent":"/a","up_to":"viewer","principal":"anna"}`: "INVALID_ROW",
		`{"resource":"/p","parent":"/a","up_to":null}`:                                "INVALID_LINK",
		`{"resource":"/p","limited_parent":"/a","up_to":null,"holders_of":"pass"}`:    "INVALID_LINK",
		`{"resource":"/p","limited_parent":"/a","up_to":"","holders_of":"pass"}`:      "INVALID_LINK",
	} {
		wantLineError(t, line, w.inLines("POST", importPath, strings.NewReader(line)), reason, "1")
	}
	w.shows(w.ctx, "AccessService/ListLinks", `"resource_uri": "/p"`, "!/a")
}

func TestLimitsOfOtherTenantsAreRedacted(t *testing.T) {
	t.Parallel()
	w := newTenantWorld(t, project)
	w.setUpIn(project, "", `{"putLink": {"resourceUri": "/ws/10/inbox", "parentUri": "/ws/1/docs", "upTo": "secret-role@/ws/10"}},
		{"linkResource": {"resourceUri": "/ws/1/shared", "parentUri": "/ws/10/page"}},
		{"putLink": {"resourceUri": "/ws/10/page", "parentUri": "/ws/10/secret", "upTo": "viewer"}}`)
	for _, c := range [][]string{
		{"AccessService/ListLinks", `"resourceUri": "/ws/1/docs", "children": true`, `"limitedLinks"`, `"upTo"`},
		{"HistoryService/ListEvents", `"resourceUri": "/ws/1/docs"`, "LIMITED_LINK", `"upTo"`},
		{"AccessService/Explain", `"principalId": "dora", "permission": "write", "resourceUri": "/ws/1/shared"`, `"denial"`},
	} {
		w.shows(w.key, c[0], c[1], append(c[2:], "!secret", "!blockingLink")...)
		w.shows(w.ctx, c[0], c[1], "secret")
	}
	w.shows(w.ctx, "HistoryService/ListTenantEvents", `"tenant": "/ws/1", "resourceUri": "/ws/1/docs"`, "LIMITED_LINK", `"upTo":{}`, "!secret")
	w.shows(w.ctx, "HistoryService/ListTenantEvents", `"tenant": "/ws/10", "role": "secret-role@/ws/10"`, "LIMITED_LINK")
	w.shows(w.key, "ChangesService/PutLink", `"resourceUri": "/ws/1/a", "parentUri": "/ws/1/docs", "upTo": "secret-role@/ws/10"`, "ROLE_NOT_FOUND")
	w.shows(w.key, "ChangesService/PutLink", `"resourceUri": "/ws/1/a", "parentUri": "/ws/1/docs", "upTo": "reviewer@/ws/1"`, `"changed":true`)
	w.shows(w.key, "ChangesService/Undo", fmt.Sprintf(`"revisions": [%d]`, w.store.State().Revision), `"undone"`, "!conflicts")
	w.shows(w.key, "ChangesService/UnlinkResource", `"resourceUri": "/ws/10/inbox", "parentUri": "/ws/1/docs"`, `"changed":true`)
}

// An older client copies the stored grants when it closes a resource, and would not see the limit.
func TestStoredGrantsBehindLimitsNeedAClientThatAcceptsThem(t *testing.T) {
	t.Parallel()
	w := newLimitedWiki(newNode(t).ready().client("local"))
	w.applyJSON(`{"put_link": {` + upToViewer + `}}`)
	for accepts, want := range map[bool]int{false: 0, true: 1} {
		holders := do(w.apiClient, accessv1.NewAccessServiceClient(w.conn).ListResources, &accessv1.ListResourcesRequest{
			ProjectName: project, PrincipalId: "ben", Below: "/page", Stored: true, AcceptLimitedLinks: &accepts,
		}).Holders
		if len(holders) != 1 || len(holders[0].Sources) != want {
			t.Errorf("with accept_limited_links %t: got %v, want one holder with %d sources", accepts, holders, want)
		}
	}
}
