package server

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/proto/reason"
)

// shows makes a call, and wants its response or error to have some texts, and not those that start with "!".
func (w *tenantWorld) shows(ctx context.Context, method, request string, texts ...string) {
	w.t.Helper()
	response, err := w.send(ctx, method, request)
	got := strings.Join(strings.Fields(protojson.Format(response)), "")
	if err != nil {
		got = fmt.Sprint(reason.Of(err), " ", err, reason.Metadata(err))
	}
	for _, text := range texts {
		if text, isAbsent := strings.CutPrefix(text, "!"); strings.Contains(got, text) == isAbsent {
			w.t.Errorf("%s %s: %q is present: %t, in %s", method, request, text, isAbsent, got)
		}
	}
}

// newSharedWorld shares a folder of the first tenant into one of the other.
func newSharedWorld(t *testing.T) *tenantWorld {
	w := newTenantWorld(t, project)
	w.setUpIn(project, "", `{"linkResource": {"resourceUri": "/ws/1/shared", "parentUri": "/ws/10/inbox"}},
		{"linkResource": {"resourceUri": "/ws/10/inbox", "parentUri": "/ws/10/secret"}},
		{"setDisplayName": {"resourceUri": "/ws/1/shared", "displayName": "Salaries"}},
		{"setDisplayName": {"resourceUri": "/ws/10/inbox", "displayName": "secret salaries"}}`)
	return w
}

func TestSourcesInOtherTenantsAreRedacted(t *testing.T) {
	t.Parallel()
	w := newSharedWorld(t)
	const redacted, dora = `"redacted":true`, `"principalId": "dora", `
	for _, c := range [][]string{
		{"AccessService/Explain", dora + `"permission": "write", "resourceUri": "/ws/1/shared/a"`, redacted, `"allowed":true`},
		{"AccessService/ListHolders", `"resourceUri": "/ws/1/shared", "expandGroups": true`, redacted, "anna", "!dora"},
		{"AccessService/ListHolders", `"resourceUri": "/ws/1", "includeBelow": true, "acceptClosedResources": true, "permission": "write"`, redacted},
		{"AccessService/ListHolders", `"resourceUri": "/ws/1", "includeBelow": true, "acceptClosedResources": true, "stored": true`, redacted},
		{"AccessService/ListResources", dora + `"permission": "write", "below": "/ws/1", "includeSources": true`, redacted, `["/ws/1/shared"]`},
		{"AccessService/ListResources", dora + `"below": "/ws/1", "stored": true`, redacted, `"/ws/1/shared"`},
		{"ChangesService/Apply", `"dryRun": true, "changes": [{"unlinkResource": {"resourceUri": "/ws/1/shared", "parentUri": "/ws/10/inbox"}}]`, redacted, "!dora"},
		{"ChangesService/Apply", `"dryRun": true, "changes": [{"closeResource": {"resourceUri": "/ws/1/shared/a"}}]`, redacted, "!dora"},
		{"ChangesService/Apply", `"dryRun": true, "changes": [{"moveResource": {"resourceUri": "/ws/1/a", "newResourceUri": "/ws/1/shared/a"}}]`, redacted, "!dora"},
		{"PermissionsService/ListPrincipalsWithAccess", `"resourceUri": "/ws/1/shared"`, "group:eng@/ws/1"},
		{"PermissionsService/GetUserPermissionsAndRolesOnResource", `"userId": "group:secret-team@/ws/10", "resourceUri": "/ws/1/shared", "includeInherited": true`},
		{"AccessService/Search", `"search": "salar"`, "Salaries"},
		{"AccessService/DescribeResources", `"resourceUris": ["/ws/1/shared/", "/ws/10/inbox"]`, `"Salaries","parentUris":["/ws/10/inbox"]`},
	} {
		hidden := "secret"
		if strings.Contains(c[1], hidden) {
			hidden = "/ws/10/secret"
		}
		w.shows(w.key, c[0], c[1], append(c[2:], "!"+hidden)...)
		w.shows(w.ctx, c[0], c[1], hidden, "!"+redacted)
	}
	w.shows(w.ctx, "AccessService/Search", `"search": "salar@/ws/1"`, "Salaries", "!secret")
	w.shows(w.key, "PermissionsService/ListAccess", dora+`"permission": "write", "underUri": "/ws/1"`, `"/ws/1/shared"`)
}

func TestChainsAndCyclesThroughOtherTenantsAreRedacted(t *testing.T) {
	t.Parallel()
	w := newSharedWorld(t)
	w.setUpIn(project, "", `{"linkResource": {"resourceUri": "/ws/10/secret", "parentUri": "/ws/10/outbox"}},
		{"linkResource": {"resourceUri": "/ws/10/outbox", "parentUri": "/ws/1/docs"}}`)
	w.shows(w.key, "AccessService/Explain", `"principalId": "anna", "permission": "write", "resourceUri": "/ws/1/shared"`,
		`"/ws/10/inbox"},{},{},{"resourceUri":"/ws/10/outbox"`, "!secret")
	const cycle = `"resourceUri": "/ws/1/docs", "parentUri": "/ws/1/shared"`
	w.shows(w.key, "ChangesService/LinkResource", cycle, "LINK_CYCLE", "/ws/1/shared -> (hidden)", "!/ws/10")
	w.shows(w.ctx, "ChangesService/LinkResource", cycle, "/ws/1/docs -> /ws/1/shared -> /ws/10/inbox -> /ws/10/secret -> /ws/10/outbox -> /ws/1/docs")
	w.shows(w.key, "ChangesService/UnlinkResource", `"resourceUri": "/ws/10/outbox", "parentUri": "/ws/1/docs"`, `"changed":true`)
	w.shows(w.key, "ChangesService/UnlinkResource", `"resourceUri": "/ws/1/shared", "parentUri": "/ws/10/inbox"`, `"changed":true`)
	w.shows(w.key, "ChangesService/UnlinkResource", `"resourceUri": "/ws/10/inbox", "parentUri": "/ws/10/secret"`, "PermissionDenied")
}

func TestParentsInRequests(t *testing.T) {
	t.Parallel()
	w := newSharedWorld(t)
	const dora, shared = `"principalId": "dora", "permission": "write", `, `"parents": [{"parentUri": "/ws/1/shared/"}]`
	for _, c := range [][]string{
		{"Filter", dora + `"resourceUris": ["/doc/1", "/ws/1/closed", "/doc/2"], ` + shared, `["/doc/1","/doc/2"]`},
		{"BatchCheck", `"checks": [{` + dora + `"resourceUri": "/doc/1", ` + shared + `}, {` + dora + `"resourceUri": "/doc/1"}, {` +
			dora + `"resourceUri": "/doc/1", "parents": [{}]}]`, `[{"allowed":true},{},{"error"`, "INVALID_LINK"},
		{"ListHeldPermissions", `"principalId": "dora", "resourceUri": "/doc/1", ` + shared, `["write"]`},
		{"ListHolders", `"resourceUri": "/doc/1", "role": "viewer", ` + shared, `"group:eng@/ws/10"`, "!secret"},
		{"ListHolders", `"resourceUri": "/doc/1", "stored": true, "expandGroups": true, ` + shared, `"dora"`, `"parentUri":"/ws/10/secret"`},
		{"ListResources", dora + shared, "INVALID_LINK", "has no resource"},
		{"Explain", dora + `"resourceUri": "/doc/1", "parents": [{"parentUri": "/ws/*"}]`, "wildcard"},
		{"Explain", dora + `"resourceUri": "/doc/1", "parents": [{"parentUri": "/"}]`, "INVALID_LINK"},
		{"Filter", dora + `"resourceUris": [` + strings.Repeat(`"/a", `, 999) + `"/a"], "parents": [` + strings.Repeat(`{"parentUri": "/b"}, `, 20) +
			`{"parentUri": "/b"}]`, "more than 20000 parents"},
	} {
		w.shows(w.ctx, "AccessService/"+c[0], c[1], c[2:]...)
	}
	w.shows(w.ctx, "ChangesService/LinkResource", `"resourceUri": "/ws/1/closed", "parentUri": "/ws/1/docs"`, `"closed":true`)
	w.shows(w.ctx, "ChangesService/RemoveResource", `"resourceUri": "/ws/10/inbox"`, `"removedLinks":2`, `"removedDisplayNames":1`)
}

// A principal in many groups takes other paths through checks and lists.
func TestLinksWithManyGroupsAndPages(t *testing.T) {
	t.Parallel()
	api := newNode(t).ready().client("local")
	api.permission("read")
	var changes []*changesv1.Change
	var groups, want []string
	for i := range 300 {
		child := fmt.Sprintf("/f/%03d", i+2)
		changes = append(changes, changeWith(&changesv1.LinkResourceRequest{ResourceUri: child, ParentUri: fmt.Sprintf("/f/%03d", i)}))
		if groups = append(groups, fmt.Sprint("group:", i)); i%2 == 0 {
			want = append(want, child)
		}
	}
	api.apply(changes...)
	api.grant("group:299", "/f/000", []string{"read"}, nil)
	access := accessv1.NewAccessServiceClient(api.conn)
	wantStrings(t, "filtered", do(api, access.Filter, &accessv1.FilterRequest{
		ProjectName: project, PrincipalId: "anna", Groups: groups, Permission: "read", ResourceUris: []string{"/f/301", "/f/300", "/f/003", "/f/002/a"},
	}).ResourceUris, "/f/300", "/f/002/a")
	var got []string
	for cursor := ""; got == nil || cursor != ""; {
		page := do(api, access.ListResources, &accessv1.ListResourcesRequest{
			ProjectName: project, PrincipalId: "anna", Groups: groups, Permission: "read", Pagination: &paginationv1.PaginationRequest{Cursor: &cursor},
		})
		got, cursor = append(got, page.ResourceUris...), page.Pagination.NextCursor
	}
	wantStrings(t, "listed", got, append([]string{"/f/000"}, want...)...)
	why := do(api, access.Explain, &accessv1.ExplainRequest{ProjectName: project, PrincipalId: "group:299", Permission: "read", ResourceUri: "/f/300"})
	if source := why.Sources[0]; len(source.Links) != 100 || !source.GetMoreLinks() {
		t.Errorf("a chain of 150 links is explained with %d, truncated: %t", len(source.Links), source.GetMoreLinks())
	}
}

func TestPreviewsHideConditionsAndExpiriesOfOtherTenants(t *testing.T) {
	t.Parallel()
	w := newSharedWorld(t)
	w.setUpIn(project, "", `{"grant": {"userId": "eve", "resourceUri": "/ws/10/inbox", "roles": ["secret-role@/ws/10"]}},
		{"grant": {"userId": "eve", "resourceUri": "/ws/10/inbox", "permissions": ["read"]}, "until": "30d"},
		{"grant": {"userId": "eve", "resourceUri": "/ws/1/a/b", "permissions": ["read"]}}`)
	for _, changes := range []string{
		`{"grant": {"userId": "eve", "resourceUri": "/ws/1/shared", "permissions": ["read", "write"]}}`,
		`{"grant": {"userId": "eve", "resourceUri": "/ws/1/shared", "permissions": ["read"]}},
			{"unlinkResource": {"resourceUri": "/ws/1/shared", "parentUri": "/ws/10/inbox"}}`,
		`{"moveResource": {"resourceUri": "/ws/1/a", "newResourceUri": "/ws/1/shared/a"}}`,
	} {
		request := `"dryRun": true, "changes": [` + changes + `]`
		w.shows(w.key, "ChangesService/Apply", request, `"redacted":true`, "!secret", "!Until")
		w.shows(w.ctx, "ChangesService/Apply", request, "secret<=1", "Until")
	}
}
