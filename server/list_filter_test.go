package server

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
)

const (
	docTemplate = `"resourceTemplate": "/w/{ws:int}/doc/{id:int}"`
	docsTable   = docTemplate + `, "parentTemplates": [{"parentUri": "/w/{ws}/folder/{folder:int}"}]`
)

func inFolder(id int) string {
	return fmt.Sprintf(`%s, "below": "/w/1", "fixedColumns": {"folder": "%d"}`, docsTable, id)
}

// wantFilter wants exactly this filter, or an error that begins so.
func (w *tenantWorld) wantFilter(principal, table, want string) {
	w.t.Helper()
	response, err := w.send(w.ctx, "AccessService/GetListFilter", fmt.Sprintf(`"principalId": %q, "permission": "write", %s`, principal, table))
	if err != nil {
		if got := reason.Of(err) + ": " + reason.Metadata(err)["problem"]; !strings.HasPrefix(got, want) {
			w.t.Errorf("%s: got %s (%v), want %s", table, got, err, want)
		}
		return
	}
	var got string
	if r := response.(*accessv1.GetListFilterResponse); r.TooLarge && r.Filter == nil {
		got = "too large among " + filterText(r.Candidates)
	} else {
		got = filterText(r.Filter)
	}
	if got != want {
		w.t.Errorf("%s, %s:\ngot  %s\nwant %s", principal, table, got, want)
	}
}

func TestListFilters(t *testing.T) {
	t.Parallel()
	w := newTenantWorld(t, project)
	w.setUpIn(project, "", `{"linkResource": {"resourceUri": "/w/1/folder/3", "parentUri": "/w/1/folder/2"}}, {"closeResource": {"resourceUri": "/w/2/doc/9"}},
		{"linkResource": {"resourceUri": "/w/2/reply/1", "parentUri": "/w/2/doc/5"}}`)
	const uuid = "0f8fad5b-d9cb-469f-a165-70867728950e"
	for i, c := range []struct{ grants, table, want string }{
		{"", docsTable, "NEVER"},
		{"/w/1/doc/7 /w/1/doc/008 /w/1/doc/x /w/1/doc/9223372036854775808 /w/1/doc/6/part", docsTable, "(ws IN 1 AND id IN 7)"},
		{"/w/1/doc/7 /w/1/folder/2", docsTable, "(ws IN 1 AND (id IN 7 OR folder IN 2,3) AND id NOT_NULL)"},
		{"/w/1 /w/1/folder/2", docsTable, "(ws IN 1 AND id NOT_NULL)"},
		{"/w/2/folder/4 /w/2/folder/5", docsTable, "(ws IN 2 AND folder IN 4,5 AND id NOT_IN 9)"},
		{"/", docsTable + `, "below": "/w/2"`, "(ws IN 2 AND id NOT_IN 9)"},
		{"/w/1/doc/1 /w/2/doc/2 /w/3/doc/3 /w/4/doc/4 /w/5/doc/5", docsTable, "ws,id IN 1,1,2,2,3,3,4,4,5,5"},
		{"/w/2 /w/1/folder/2", `"resourceTemplate": "{path}"`, "(path UNDER /w/1/folder/2,/w/1/folder/3 OR (path UNDER /w/2 AND path NOT_UNDER /w/2/doc/9))"},
		{"/d/" + uuid + " /d/" + strings.ToUpper(uuid), `"resourceTemplate": "/d/{t.id:uuid}"`, "t.id IN " + uuid},
		{"/d/a%2Fb /d/a%2fb /d/5%25 /d/5%", `"resourceTemplate": "/d/{id:escaped}"`, "id IN 5%,a/b"},
		{"/{d}/doc-1.txt /{d}/doc-2", `"resourceTemplate": "/{{d}}/doc-{id}.txt"`, "id IN 1"},
		{"/d", `"resourceTemplate": "/d/{id}"`, "(id NOT_IN ,.,.. AND id SEGMENT)"},
		// A reply without a comment still reaches its document's folder if a stored link leads to the document.
		{"/w/2/folder/4 /w/2/folder/5", `"resourceTemplate": "/w/2/reply/{id:int}", "parentTemplates": [{"parentUri": "/w/2/comment/{c:int}"},
			{"resourceUri": "/w/2/comment/{c}", "parentUri": "/w/2/doc/{d:int}"}, {"resourceUri": "/w/2/doc/{d}", "parentUri": "/w/2/folder/{f:int}"}]`,
			"(f IN 4,5 AND ((d NOT_IN 9 AND c NOT_NULL) OR (d IN 5 AND id IN 1)) AND id NOT_NULL)"},

		{"/w/1/doc/7 /w/1/folder/2", inFolder(3), "(folder IN 3 AND ws IN 1 AND id NOT_NULL)"},
		{"/w/1/doc/7 /w/1/folder/2", inFolder(4), "(folder IN 4 AND ws IN 1 AND id IN 7)"},
		{"/w/1/folder/2", inFolder(4), "NEVER"},
		{"/w/2/folder/4", docsTable + `, "fixedColumns": {"folder": "4"}`, "(folder IN 4 AND ws IN 2 AND id NOT_IN 9)"},
		{"/", docsTable + `, "below": "/w/1", "fixedColumns": {"ws": "2"}`, "NEVER"},
		{"/d/a%2Fb", `"resourceTemplate": "/d/{id:escaped}", "fixedColumns": {"id": "a/b"}`, "id IN a/b"},
		{"/w/1/folder/2", docsTable + `, "below": "/w/1", "maxValues": 3`, "(ws IN 1 AND folder IN 2,3 AND id NOT_NULL)"},
		{"/w/1/folder/2", docsTable + `, "below": "/w/1", "maxValues": 2`, "too large among (ws IN 1 AND id NOT_NULL)"},

		{"", docsTable + `, "maxValues": -1`, "INVALID_MAX_VALUES"},
		{"", docsTable + `, "fixedColumns": {"title": "a"}`, "INVALID_FIXED_COLUMN: no template has this column: fix one of folder, id, ws,"},
		{"", docsTable + `, "fixedColumns": {"folder": "03"}`, "INVALID_FIXED_COLUMN: expected a 64-bit integer"},
		{"", docsTable + `, "fixedColumns": {"folder": ""}`, "INVALID_FIXED_COLUMN: expected a 64-bit integer"},
		{"", `"resourceTemplate": "/d/{id}", "fixedColumns": {"id": "a/b"}`, "INVALID_FIXED_COLUMN: with this value"},
		{"", `"resourceTemplate": "/d/{id}", "fixedColumns": {"id": "*"}`, "INVALID_FIXED_COLUMN: with this value"},
		{"", `"resourceTemplate": "{p:path}", "fixedColumns": {"p": "/a"}`, "INVALID_FIXED_COLUMN: a path column"},
		{"", `"resourceTemplate": ""`, "INVALID_TEMPLATE: expected a path"},
		{"", `"resourceTemplate": "/d/7"`, "INVALID_TEMPLATE: no template has a column"},
		{"", `"resourceTemplate": "/d/*/{id}"`, `INVALID_TEMPLATE: the segment "*"`},
		{"", `"resourceTemplate": "/d/{a}-{b}"`, `INVALID_TEMPLATE: "{a}-{b}" must have at most one`},
		{"", `"resourceTemplate": "/d/{id; --}"`, "INVALID_TEMPLATE: invalid column name"},
		{"", `"resourceTemplate": "/d/{id:float}"`, "INVALID_TEMPLATE: unknown type"},
		{"", `"resourceTemplate": "/d/{id:decimal}"`, "INVALID_TEMPLATE: the decimal column"},
		{"", `"resourceTemplate": "/{id:int}/{id:uuid}"`, "INVALID_TEMPLATE: the column id already has"},
		{"", docsTable + `, "below": "/other/1"`, "INVALID_TEMPLATE: it matches nothing"},
		{"", docsTable + `, "valueTemplates": {"a": "author_id"}`, "INVALID_TEMPLATE: it has no {column}"},
		{"", docsTable + `, "valueTemplates": {"a": "{a}"}, "values": {"a": "1"}`, "INVALID_TEMPLATE: the request also has"},
		{"", docTemplate + `, "parentTemplates": [{"resourceUri": "/x/{a}", "parentUri": "/y/{b}"}]`, "INVALID_TEMPLATE: a link must start"},
	} {
		principal := fmt.Sprint("user:", i)
		for uri := range strings.FieldsSeq(c.grants) {
			w.grant(principal, uri, []string{"write"}, nil)
		}
		w.wantFilter(principal, c.table, c.want)
	}
}

func TestConditionsInListFilters(t *testing.T) {
	t.Parallel()
	w := newTenantWorld(t, project)
	w.role("limited", "write")
	w.grant("user:7", "/d", nil, []string{"limited"})
	const table = `"resourceTemplate": "/d", "values": {"limit": "2.5", "me": "user:7"},
		"valueTemplates": {"n": "{n:int}", "price": "{price:decimal}", "author": "user:{author:int}", "editor": "user:{editor:int}", "state": "{state}"}`
	for condition, want := range map[string]string{
		"author is principal": "author IN 7", "author is not principal": "author NOT_IN 7", "me is principal": "ALWAYS", `author = "$principal"`: "NEVER",
		"author != anna": "author NOT_NULL", "author not in user:1, user:02": "author NOT_IN 1", "unknown != x": "NEVER", "state is not $unknown": "NEVER",
		"n < 2.5": "n LESS 3", "n <= 2.5": "n AT_MOST 2", "n > -2.5": "n GREATER -3", "n >= -2.5": "n AT_LEAST -2", "limit < $n": "n GREATER 2",
		"n < 99999999999999999999": "n NOT_NULL", "n > 99999999999999999999": "NEVER", "n >= -99999999999999999999": "n NOT_NULL", "n <= 010": "n AT_MOST 10",
		"price <= $limit": "price AT_MOST 2.5", "price <= $me": "NEVER", "price > $n": "price,n GREATER", "author is not $editor": "author,editor NOT_EQUAL",
		"price = 1.5": "CONDITION_NOT_TRANSLATABLE", "state <= 5": "CONDITION_NOT_TRANSLATABLE", "author is $state": "CONDITION_NOT_TRANSLATABLE",
	} {
		w.setUp("AccessService/SetRoleConditions", fmt.Sprintf(`"role": "limited", "conditions": [%q]`, condition))
		w.wantFilter("user:7", table, want)
		w.wantFilter("user:7", strings.Replace(table, "/d", "/other", 1), "NEVER")
	}
}

func TestListFilterOfATenantsKey(t *testing.T) {
	t.Parallel()
	w := newSharedWorld(t)
	const request = `"principalId": "dora", "permission": "write", "below": "/ws/1", "resourceTemplate": "/ws/{ws}/doc/{id}", "parentTemplates": `
	w.shows(w.key, "AccessService/GetListFilter", request+`[{"parentUri": "/ws/{ws}/{folder}"}]`, `["shared"]`, "!secret")
	w.shows(w.key, "AccessService/GetListFilter", request+`[{"parentUri": "/ws/{other}/{folder}"}]`, "PermissionDenied", "!secret")

	// Through links, a scoped group reaches resources outside its scope.
	w.setUpIn(project, "", `{"linkResource": {"resourceUri": "/ws/10/lent", "parentUri": "/ws/1/docs"}},
		{"linkResource": {"resourceUri": "/ws/10/secret-plan", "parentUri": "/ws/10/lent"}}`)
	const ofGroup = `"principalId": "group:eng@/ws/1", "permission": "read", "resourceTemplate": "{path}"`
	w.shows(w.key, "AccessService/GetListFilter", ofGroup, "PermissionDenied", "!secret")
	w.shows(w.key, "AccessService/GetListFilter", ofGroup+`, "below": "/ws/1"`, "UNDER", "!secret")
	w.shows(w.key, "AccessService/ListResources", `"principalId": "group:eng@/ws/1", "permission": "read", "acceptClosedResources": true`, `"/ws/1"`, "!secret")
}

// filterProject has a user with grants on some documents, and one whose single grant reaches linked folders, ten in each.
func filterProject(t testing.TB, grants, folders int) (call func(principal string) (*accessv1.GetListFilterResponse, error)) {
	api := newNode(t).ready().client("local")
	read, _ := fsm.ParseID(api.permission("read"))
	scope, load := api.scope(), &bulkLoad{node: api.node}
	uri := func(kind string, n int) string {
		return fmt.Sprintf("/ws/0f8fad5b-d9cb-469f-a165-70867728950e/%s/%08x-d9cb-469f-a165-%012x", kind, uint32(n)*2654435761, n)
	}
	for i := range grants {
		load.add(&fsm.PutGrant{Scope: scope, Principal: "grants", URI: uri("doc", i), Permissions: []fsm.ID{read}}, 0)
	}
	load.add(&fsm.PutGrant{Scope: scope, Principal: "links", URI: uri("folder", 0), Permissions: []fsm.ID{read}}, 0)
	for i := range folders {
		load.add(&fsm.LinkResource{Scope: scope, URI: uri("folder", i+1), Parent: uri("folder", i/10)}, 0)
	}
	load.apply()
	return func(principal string) (*accessv1.GetListFilterResponse, error) {
		ctx, cancel := context.WithCancel(api.ctx)
		defer cancel() // which releases the memory of the response
		return accessv1.NewAccessServiceClient(api.conn).GetListFilter(ctx, &accessv1.GetListFilterRequest{
			ProjectName: project, PrincipalId: principal, Permission: "read", ResourceTemplate: "/ws/{ws:uuid}/doc/{id:uuid}",
			ParentTemplates: []*permissionsv1.Link{{ParentUri: "/ws/{ws}/folder/{folder:uuid}"}},
		})
	}
}

func TestListFilterHasASizeLimit(t *testing.T) {
	t.Parallel()
	w := newTenantWorld(t, project)
	var changes []string
	for i := range 300 {
		changes = append(changes, fmt.Sprintf(`{"createRole": {"name": "r%d", "permissions": ["write"]}}, {"setRoleConditions": {"role": "r%[1]d", "conditions": ["n = %[1]d"]}},
			{"grant": {"userId": "many", "resourceUri": "/d/%[1]d", "roles": ["r%[1]d"]}}`, i))
	}
	w.setUpIn(project, "", strings.Join(changes, ", "))
	w.wantFilter("many", `"resourceTemplate": "/d/{id}", "valueTemplates": {"n": "{n}"}`, "FILTER_TOO_LARGE")
	w.wantFilter("many", `"resourceTemplate": "/d/{id}", "values": {"n": "5"}`, "id IN 5")
	w.wantFilter("many", `"resourceTemplate": "/d/{id}", "valueTemplates": {"n": "{n}"}, "fixedColumns": {"n": "5"}`, "(n IN 5 AND id IN 5)")
	w.wantFilter("many", `"resourceTemplate": "/d/{id:int}", "valueTemplates": {"n": "{n}"}, "maxValues": 1000`, "too large among id NOT_NULL")
}

func BenchmarkListFilter(b *testing.B) {
	call := filterProject(b, 20_000, 100_000)
	for _, principal := range []string{"grants", "links"} {
		b.Run(principal, func(b *testing.B) {
			for b.Loop() {
				if _, err := call(principal); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
