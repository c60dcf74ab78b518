package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

const trackerTypes = `{"requestValues": {"ip": "ip", "unused": "bool"}, "types": [
	{"name": "workspace", "path": "/ws/{id:int}"},
	{"name": "project", "path": "/ws/{workspace_id:int}/project/{id:int}"},
	{"name": "team", "path": "/ws/{workspace_id:int}/team/{id:int}", "links": ["project"]},
	{"name": "issue", "path": "/ws/{workspace_id:int}/issue/{id:int}", "parents": [{"parentUri": "/ws/{workspace_id}/team/{team_id:int}"}],
	 "values": {"confidential": "{confidential:bool}", "reporter": "user:{reporter_id:int}"}}]}`

const (
	mismatch  = "TYPE_MISMATCH"
	fits      = "!" + mismatch
	danaReads = `"principalId": "dana", "permission": "read", `
)

// newTracker has data that fits the types, and one record of each kind that does not.
func newTracker(t *testing.T) *tenantWorld {
	w := &tenantWorld{apiClient: newNode(t).ready().client(serviceName)}
	w.setUpIn(project, "", `{"createPermission": {"name": "read"}}, {"createPermission": {"name": "export"}},
		{"createRole": {"name": "member", "permissions": ["read"]}}, {"setRoleConditions": {"role": "member", "conditions": ["confidential = false"]}},
		{"createRole": {"name": "office", "permissions": ["read"]}}, {"setRoleConditions": {"role": "office", "conditions": ["ip within 10.0.0.0/8"]}},
		{"grant": {"userId": "dana", "resourceUri": "/ws/1/team/3", "roles": ["member"]}},
		{"grant": {"userId": "omar", "resourceUri": "/ws/1", "roles": ["office"]}},
		{"linkResource": {"resourceUri": "/ws/1/team/5", "parentUri": "/ws/1/project/9"}},
		{"setPrincipalName": {"principalId": "dana", "displayName": "Dana\nWhite"}},

		{"updatePermissionRules": {"permission": "export", "addRequirements": [{"permission": "read", "on": "/wss/*"}]}},
		{"createRole": {"name": "typo", "permissions": ["read"]}}, {"setRoleConditions": {"role": "typo", "conditions": ["confidental = false"]}},
		{"createScopedRole": {"scope": "/wss/1", "name": "old", "permissions": ["read"]}}, {"createScopedGroup": {"scope": "/wss/1", "name": "group:old"}},
		{"closeResource": {"resourceUri": "/wss/1/closed"}}, {"stopOnResource": {"everyone": true, "resourceUri": "/wss/1/frozen"}},
		{"linkResource": {"resourceUri": "/ws/1/team/6", "parentUri": "/old/1"}}, {"setDisplayName": {"resourceUri": "/wss/1", "displayName": "Old"}},
		{"grant": {"userId": "anna", "resourceUri": "/wss/1", "permissions": ["read"]}}, {"grant": {"userId": "anna", "resourceUri": "/wss/2", "permissions": ["read"]}},
		{"grant": {"userId": "ben", "resourceUri": "/ws/undefined", "permissions": ["read"]}}`)
	w.setUp("AccessService/SetResourceTypes", `"enforced": false, "resourceTypes": `+trackerTypes)
	return w
}

func (w *tenantWorld) enforce(isEnforced bool) {
	w.setUp("AccessService/SetResourceTypes", fmt.Sprint(`"enforced": `, isEnforced))
}

func (w *tenantWorld) mustUndo() {
	w.t.Helper()
	w.setUp("ChangesService/Undo", fmt.Sprintf(`"revisions": [%d]`, w.store.State().Revision))
}

func TestAnswersNameTheRowsThatTheyDependOn(t *testing.T) {
	w := newTracker(t)
	const who, below = "AccessService/ListHolders", `"permission": "read", "resourceUri": "/ws/1", "includeBelow": true`
	w.shows(w.ctx, who, below, `"rowTypes":["issue"]`)
	w.shows(w.ctx, who, below+`, "includeConditional": true`, "dana", "!rowTypes")
	w.setUpIn(project, "", `{"createPermission": {"name": "visible"}},
		{"updatePermissionRules": {"permission": "read", "addRequirements": [{"permission": "visible"}]}}`)
	w.shows(w.ctx, who, below+`, "includeConditional": true`, `"rowTypes":["issue"]`)
	w.shows(w.ctx, "AccessService/StopOnResource", `"everyone": true, "resourceUri": "/ws/1/team/3"`, "moreRemaining")
	w.shows(w.ctx, "AccessService/StopOnResource", `"everyone": true, "resourceUri": "/ws/1"`, "changed", "!moreRemaining")
}

func TestMistakesAreReportedAndThenRejected(t *testing.T) {
	t.Parallel()
	const grant = `{"grant": {"userId": "eve", "resourceUri": "%s", "permissions": ["read"]}}`
	mistakes := [][3]string{
		{"PermissionsService/Check", `"principalId": "dana", "permissions": ["read"], "resourceUris": ["/ws/1", "/ws/1/teams/3/"]`, `mean "/ws/1/team/3"`},
		{"PermissionsService/Check", `"principalId": "dana", "permissions": ["read"], "resourceUris": ["/ws/1/issue/7"], "values": {"confidential": "False"}`, "true or false"},
		{"AccessService/BatchCheck", `"checks": [{` + danaReads + `"resourceUri": "/ws/1/team/3", "values": {"confidential": "false"}}, {` + danaReads + `"resourceUri": "/ws/x"}]`, `[{"allowed":true},{"error"`},
		{"AccessService/Filter", danaReads + `"resourceUris": ["/ws/1/issue/7", "/ws/1/issue/8"], "parents": [{"resourceUri": "/ws/1/issue/8", "parentUri": "/ws/2/team/3"}]`, "the same workspace_id"},
		{"AccessService/ListHeldPermissions", `"principalId": "dana", "resourceUri": "/ws/1/issue/7/x"`, "subpaths"},
		{"AccessService/GetListFilter", danaReads + `"resourceTemplate": "/ws/{w:int}/issues/{id:int}"`, `mean "/ws/*/issue/*"`},
		{"AccessService/GetListFilter", danaReads + `"resourceTemplate": "/ws/{w:int}/issue/{id:int}", "parentTemplates": [{"parentUri": "/ws/{w}/project/{p}"}]`, "a parent of type team"},
		{"PermissionsService/GrantUserPermissionsAndRolesOnResource", `"userId": "eve", "resourceUri": "/wss/*", "permissions": ["read"]`, `mean "/ws/*"`},
		{"ChangesService/Apply", `"changes": [` + fmt.Sprintf(grant+","+grant, "/ws/2", "/ws/null") + `]`, "change:2"},
		{"ChangesService/Apply", `"changes": [{"createPermission": {"name": "new"}}, ` + fmt.Sprintf(grant, "/ws/null") + `]`, "change:2"},
		{"ChangesService/ApplySequence", `"transactions": [{"changes": [` + fmt.Sprintf(grant, "/ws/nil") + `, {"setCursor": {"name": "sync", "value": "1"}}]}]`, "transaction:1"},
		{"ChangesService/Import", `"rows": [{"principalId": "eve", "resourceUri": "/ws/1/x", "permissions": ["read"]}]`, "row:1"},
		{"ChangesService/LinkResource", `"resourceUri": "/ws/1/team/3", "parentUri": "/ws/1/team/4"`, "add team to its links"},
		{"ChangesService/MoveResource", `"resourceUri": "/ws/3", "newResourceUri": "/wss/3"`, `mean "/ws/3"`},
		{"ChangesService/SetDisplayName", `"resourceUri": "/wss/4", "displayName": "Four"`, `mean "/ws/4"`},
		{"ChangesService/CloseResource", `"resourceUri": "/ws/1/teams/3"`, `mean "/ws/1/team/3"`},
		{"AccessService/StopOnResource", `"principalId": "dana", "resourceUri": "/wss/5"`, `mean "/ws/5"`},
		{"AccessService/CreateScopedRole", `"scope": "/wss/6", "name": "new"`, `mean "/ws/6"`},
		{"AccessService/CreateScopedGroup", `"scope": "/wss/6", "name": "group:new"`, `mean "/ws/6"`},
		{"AccessService/SetRoleConditions", `"role": "office", "conditions": ["reporter is principal", "confidential = no"]`, `never "no"`},
		{"AccessService/UpdatePermissionRules", `"permission": "export", "addRequirements": [{"permission": "read", "on": "/w/*/team"}]`, "/w/*/team"},
	}
	reporting, enforcing := newTracker(t), newTracker(t)
	enforcing.enforce(true)
	changes := enforcing.changes()
	for _, c := range mistakes {
		reporting.setUp(c[0], c[1])
		enforcing.shows(enforcing.ctx, c[0], c[1], mismatch, c[2])
	}
	if enforcing.changes() != changes {
		t.Error("a rejected write has changed something")
	}
	reporting.setUp("ChangesService/Apply", `"dryRun": true, "changes": [`+fmt.Sprintf(grant, "/wss/9")+`]`)
	count := fmt.Sprintf(`"count":"%d"`, len(mistakes))
	reporting.shows(reporting.ctx, "UsageService/GetTypeErrors", "", count+`,"groups":[{"example":{"kind":"WRONG_PATH"`, `"call":"Filter"`, "WRONG_CONDITION")
	enforcing.shows(enforcing.ctx, "UsageService/GetTypeErrors", "", fmt.Sprintf(`%s,"rejected":"%d"`, count, len(mistakes)))

	reporting.enforce(true)
	reporting.shows(reporting.ctx, "UsageService/GetTypeErrors", "", count)
	reporting.setUp("AccessService/SetResourceTypes", `"resourceTypes": {"types": [{"name": "a", "path": "/a"}]}`)
	reporting.shows(reporting.ctx, "UsageService/GetTypeErrors", "", `!"count"`)
	reporting.setUp("ReplicaService/ReportUse", `"typeErrors": [{"resourceUri": "/b", "count": 7}, {"resourceUri": "/a", "count": 100}, {"resourceUri": "b", "count": 1}]`)
	reporting.shows(reporting.ctx, "UsageService/GetTypeErrors", "", `"count":"7"`, `"call":"ReportUse"`)
}

func TestOversizedValuesAreNotKeptAsExamples(t *testing.T) {
	t.Parallel()
	w := newTracker(t)
	question := danaReads + `"resourceUri": "/ws/1", "values": {"ip": "` + strings.Repeat("x", fsm.MaxValueBytes+1) + `"}`
	w.shows(w.ctx, "AccessService/BatchCheck", `"checks": [{`+question+`}]`, `"error"`)
	w.shows(w.ctx, "UsageService/GetTypeErrors", "", "!xxx")
}

// With wildcards for their columns, these templates match several types.
func TestListFiltersFitTypesWithSimilarPaths(t *testing.T) {
	t.Parallel()
	w := newTracker(t)
	w.setUp("AccessService/SetResourceTypes", `"enforced": true, "resourceTypes": {"types": [
		{"name": "draft", "path": "/issue/new"}, {"name": "epic", "path": "/issue/E-{id:int}"}, {"name": "imported", "path": "/issue/{id:uuid}"},
		{"name": "issue", "path": "/issue/{id:int}", "parents": [{"parentUri": "/team/{team_id:int}"}]},
		{"name": "task", "path": "/issue/T-{id}", "links": ["team"]}, {"name": "everybody", "path": "/team/all"}, {"name": "team", "path": "/team/{id:int}"}]}`)
	for template, want := range map[string]string{"/issue/{id:int}": `"filter"`, "/issue/T-{id}": `"filter"`, "/issue/E-{id:int}": mismatch} {
		w.shows(w.ctx, "AccessService/GetListFilter", danaReads+`"resourceTemplate": "`+template+`", "parentTemplates": [{"parentUri": "/team/{t:int}"}]`, want)
	}
}

// Whatever takes access away is accepted on a path that does not fit, and so is its undo.
func TestRevocationsAndUndosIgnoreTypes(t *testing.T) {
	t.Parallel()
	const revoke = `{"revoke": {"userId": "anna", "resourceUri": "%s", "permissions": ["read"]}}`
	w := newTracker(t)
	w.enforce(true)
	before := w.rightsNow()
	for _, changes := range []string{
		fmt.Sprintf(revoke, "/wss/1"), fmt.Sprintf(revoke+","+revoke, "/wss/1", "/wss/2"),
		`{"removePrincipal": {"principalId": "anna"}}`, `{"removePrincipalFromResource": {"principalId": "anna", "resourceUri": "/wss/1"}}`,
		`{"removeResource": {"resourceUri": "/wss/1", "removeStops": true}}`, `{"moveResource": {"resourceUri": "/wss/2", "newResourceUri": "/ws/2"}}`,
		`{"unlinkResource": {"resourceUri": "/ws/1/team/6", "parentUri": "/old/1"}}`, `{"setDisplayName": {"resourceUri": "/wss/1"}}`,
		`{"closeResource": {"resourceUri": "/wss/2"}}`, `{"stopOnResource": {"principalId": "anna", "resourceUri": "/old"}}`,
		`{"openResource": {"resourceUri": "/wss/1/closed"}}`, `{"startOnResource": {"everyone": true, "resourceUri": "/wss/1/frozen"}}`,
		`{"createScopedRole": {"scope": "/wss/1", "name": "old"}}`, `{"deleteRole": {"id": "typo"}}`,
		`{"setRoleConditions": {"role": "typo", "conditions": ["confidential = false"]}}`,
		`{"updatePermissionRules": {"permission": "export", "removeRequirements": [{"permission": "read", "on": "/wss/*"}]}}`,
	} {
		w.setUpIn(project, "", changes)
		if w.mustUndo(); w.rightsNow() != before {
			t.Fatalf("the undo of %s has led to\n%s\nwant\n%s", changes, w.rightsNow(), before)
		}
	}
	w.shows(w.ctx, "UsageService/GetTypeErrors", "", `!"count"`)
	w.shows(w.ctx, "AccessService/ListHolders", `"resourceUri": "/wss/2", "stored": true`, "anna", `"typeError"`, fits)
}

func TestTypesChangeAndAreUndone(t *testing.T) {
	t.Parallel()
	w := newTracker(t)
	const get, set, doc = "AccessService/GetResourceTypes", "AccessService/SetResourceTypes", `"resourceTypes": {"types": [{"name": "doc", "path": "/doc/{id}"}]}`
	w.enforce(true)
	w.setUpIn(project, "", `{"setResourceTypes": {`+doc+`}}, {"grant": {"userId": "eve", "resourceUri": "/doc/1", "permissions": ["read"]}}`)
	replaced := w.store.State().Revision
	w.shows(w.ctx, get, "", `"name":"doc"`, `"enforced":true`, "!issue")
	w.shows(w.ctx, set, doc, `"changed":false`)
	w.shows(w.ctx, set, `"resourceTypes": {"types": [{"name": "doc", "path": "/doc/{id:long}"}]}`, "INVALID_RESOURCE_TYPE", "type:doc")
	w.setUp(set, `"resourceTypes": {}`)
	removed := w.store.State().Revision
	w.shows(w.ctx, get, "", "!doc", "!enforced")
	w.shows(w.ctx, set, `"enforced": true`, "NO_RESOURCE_TYPES")
	w.shows(w.ctx, "ChangesService/Undo", fmt.Sprintf(`"revisions": [%d], "dryRun": true`, replaced), "CHANGED")
	w.setUp("ChangesService/Undo", fmt.Sprintf(`"revisions": [%d]`, removed))
	w.shows(w.ctx, get, "", `"name":"doc"`, `"enforced":true`)
	w.shows(w.ctx, "ChangesService/Export", `"withDefinitions": true, "withRules": true, "pagination": {"limit": 100}`, `"name":"doc"`, `"enforced":true`, "DanaWhite")
	w.shows(w.ctx, "ChangesService/Export", `"withDefinitions": true, "withRules": true, "resourceUri": "/ws/1", "pagination": {"limit": 100}`, "!resourceTypes", "!DanaWhite")
	switches := strings.Repeat(`{"setResourceTypes": {"enforced": false}}, {"setResourceTypes": {"enforced": true}}, `, 5)
	w.shows(w.ctx, "ChangesService/Apply", `"changes": [`+switches+`{"setResourceTypes": {}}]`, "REQUEST_TOO_LARGE")
	w.setUpIn(project, "", strings.TrimSuffix(switches, ", "))
	w.shows(w.ctx, set, `"projectName": "remit", `+doc, "BUILT_IN_PROJECT")
}

func TestFirstTypes(t *testing.T) {
	t.Parallel()
	const get, set = "AccessService/GetResourceTypes", "AccessService/SetResourceTypes"
	const page = `"resourceTypes": {"types": [{"name": "page", "path": "/page/{id:int}"}]}`
	const doc = `"resourceTypes": {"types": [{"name": "doc", "path": "/doc/{id:int}"}]}`
	w := &tenantWorld{apiClient: newNode(t).ready().client(serviceName)}
	w.setUp(set, page)
	w.shows(w.ctx, get, "", `"enforced":true`)

	w.setUpIn(project, "", `{"createPermission": {"name": "read"}}, {"grant": {"everyone": true, "resourceUri": "/", "permissions": ["read"]}}`)
	w.setUp(set, `"resourceTypes": {}`)
	w.shows(w.ctx, set, page, "ENFORCEMENT_UNSTATED")
	w.shows(w.ctx, "ChangesService/Apply", `"changes": [{"setResourceTypes": {`+page+`}}]`, "ENFORCEMENT_UNSTATED")
	w.setUp(set, `"enforced": false, `+page)
	w.setUp(set, doc)
	w.shows(w.ctx, get, "", `"name":"doc"`, "!enforced")
}

func TestExportPagesHaveTypesAndNamesOnce(t *testing.T) {
	t.Parallel()
	w := newTracker(t)
	w.setUp("ChangesService/Import", `"rows": [{"principalId": "anna", "displayName": "Anna"}, {"principalId": "~zoe", "displayName": "Zoe"}]`)
	request := &changesv1.ExportRequest{ProjectName: project, WithDefinitions: true, WithRules: true, AcceptRestrictions: true}
	whole, paged := w.exportAll(proto.CloneOf(request), 1000), w.exportAll(request, 1)
	wantEqual(t, paged.Definitions, whole.Definitions)
	if d := paged.Definitions; len(d.PrincipalNames) != 3 || len(d.DisplayNames) != 1 || len(d.ResourceTypes.GetResourceTypes().GetTypes()) != 4 {
		t.Errorf("got %v", d)
	}
}

func TestStoredTypeErrors(t *testing.T) {
	t.Parallel()
	w := newTracker(t)
	list := func(req *accessv1.ListStoredTypeErrorsRequest, limit int32) (all []string) {
		req.ProjectName, req.Pagination = project, &paginationv1.PaginationRequest{Limit: &limit}
		for {
			page := do(w.apiClient, accessv1.NewAccessServiceClient(w.conn).ListStoredTypeErrors, req)
			for _, e := range page.Errors {
				all = append(all, fmt.Sprint(e.RecordType, " ", e.Name, " ", e.Error.ResourceUri, e.Error.Condition))
			}
			if req.Pagination.Cursor = new(page.Pagination.NextCursor); page.Pagination.NextCursor == "" {
				return all
			}
		}
	}
	for _, limit := range []int32{1, 100} {
		wantStrings(t, "errors", list(&accessv1.ListStoredTypeErrorsRequest{}, limit),
			"PERMISSION export /wss/*", "ROLE typo confidental = false", "ROLE old@/wss/1 /wss/1", "GROUP group:old@/wss/1 /wss/1", "RESOURCE  /wss/1/closed",
			"RESOURCE_STOP  /wss/1/frozen", "LINK  /old/1", "DISPLAY_NAME  /wss/1", "GRANT anna /wss/1", "GRANT anna /wss/2", "GRANT ben /ws/undefined")
	}
	anything := &accessv1.ResourceTypes{Types: []*accessv1.ResourceType{{Name: "any", Path: "/{x}", Subpaths: true, Links: []string{"any"}}}}
	wantStrings(t, "with other types", list(&accessv1.ListStoredTypeErrorsRequest{ResourceTypes: anything}, 2),
		"ROLE member confidential = false", "ROLE office ip within 10.0.0.0/8", "ROLE typo confidental = false")
	wantStrings(t, "without types", list(&accessv1.ListStoredTypeErrorsRequest{ResourceTypes: &accessv1.ResourceTypes{}}, 2))
}

func TestDenialsNameWhatWasOmitted(t *testing.T) {
	t.Parallel()
	w := newTracker(t)
	const (
		explain, issue = "AccessService/Explain", `"resourceUri": "/ws/1/issue/7"`
		row            = issue + `, "values": {"confidential": "false", "reporter": "user:1"}, "parents": [{"parentUri": "/ws/1/team/%d"}]`
		all            = `"omitted":{"type":"issue","parents":[{"parentUri":"/ws/{workspace_id}/team/{team_id:int}"}],"values":["confidential","reporter"]`
	)
	w.shows(w.ctx, explain, danaReads+`"resourceUri": "/ws/1/issues/7"`, `"typeError":{"kind":"WRONG_PATH"`)
	w.enforce(true)
	w.setUp("AccessService/StopOnResource", `"principalId": "sam", "resourceUri": "/ws/1"`)
	for _, c := range [][]string{
		{"PermissionsService/Check", `"principalId": "dana", "permissions": ["read"], "resourceUris": ["/ws/1/issue/7"]`, all + "}"},
		{explain, danaReads + issue, all + "}", "!chainEnds"},
		{explain, danaReads + fmt.Sprintf(row, 3), `"allowed":true`, "!omitted"},
		{explain, danaReads + fmt.Sprintf(row, 4), "!omitted", `"chainEnds":[{"resourceUri":"/ws/1/team/4","type":"team","links":[{"resourceUri":"/ws/1/issue/7"`},
		{explain, danaReads + fmt.Sprintf(row, 5), `"chainEnds":[{"resourceUri":"/ws/1/project/9","type":"project"`, `!"type":"team"`},
		{explain, danaReads + issue + `, "parents": [{"parentUri": "/ws/1/team/3"}]`, `"omitted":{"type":"issue","values":[`, "!chainEnds"},
		{explain, `"principalId": "omar", "permission": "read", ` + fmt.Sprintf(row, 4), `"omitted":{"type":"issue","requestValues":["ip"]}`, "chainEnds"},
		{explain, `"principalId": "sam", "permission": "read", ` + issue, "STOPPED_ON_RESOURCE", "!omitted"},
		{explain, `"principalId": "dana", "permission": "raed", ` + issue, "NO_SUCH_PERMISSION", "!omitted"},
		{explain, danaReads + `"resourceUri": "/ws/1/issues/7"`, mismatch},
		{"AccessService/ListHolders", `"permission": "read", ` + issue, all + `,"requestValues":["ip"]}`, "!dana"},
		{"AccessService/ListHolders", `"permission": "read", ` + fmt.Sprintf(row, 3), `"omitted":{"type":"issue","requestValues":["ip"]}`, "dana"},
	} {
		w.shows(w.ctx, c[0], c[1], c[2:]...)
	}
}

func TestPrincipalNames(t *testing.T) {
	t.Parallel()
	w := newTracker(t)
	const describe, dana = "AccessService/DescribePrincipals", `{"principalId":"dana","displayName":"DanaWhite"}`
	w.shows(w.ctx, "AccessService/Search", `"search": "WHITE"`, `"namedPrincipals":[`+dana+`]`)
	w.shows(w.ctx, "AccessService/Search", `"search": "dan"`, `"principals":["dana"]`, `"namedPrincipals":[`+dana+`]`)
	w.shows(w.ctx, "ChangesService/SetPrincipalName", `"principalId": "group:eng", "displayName": "Engineers"`, "INVALID_NAME")
	w.shows(w.ctx, describe, `"principalIds": []`, "INVALID_BATCH_SIZE")

	tenant, principal := w.newKey()
	w.makeTenantAdmin(principal)
	w.administer(principal, "/principal", []string{"principal.assignment.list"})
	w.shows(tenant, "AccessService/Search", `"search": "white"`, "!dana")
	w.shows(tenant, "ChangesService/RemovePrincipal", `"principalId": "dana"`, `"removed":1`)
	w.shows(w.ctx, describe, `"principalIds": ["omar", "dana"]`, `"principals":[`+dana+`]`)

	w.setUp("ChangesService/RemovePrincipal", `"principalId": "dana"`)
	w.shows(w.ctx, "AccessService/Search", `"search": "white"`, "!dana")
	w.mustUndo()
	w.shows(w.ctx, describe, `"principalIds": ["dana"]`, dana)
}

// BenchmarkTypedCheck sends the same checks over gRPC, in turns, to a project that enforces 50 types and to one without types. It reports
// the ratio of the median times.
func BenchmarkTypedCheck(b *testing.B) {
	const workspace, id = "/ws/123e4567-e89b-12d3-a456-426614174000", "/9f0e4567-e89b-12d3-a456-426614174000"
	types := &accessv1.ResourceTypes{RequestValues: map[string]string{"ip": "ip"}}
	for i := range 50 {
		types.Types = append(types.Types, &accessv1.ResourceType{
			Name: fmt.Sprint("t", i), Path: fmt.Sprintf("/ws/{workspace_id:uuid}/t%d/{id:uuid}", i),
			Parents: []*permissionsv1.Link{{ParentUri: "/ws/{workspace_id}/t0/{team_id:uuid}"}},
			Values:  map[string]string{"confidential": "{confidential:bool}", "reporter": "user:{reporter_id:int}"},
		})
	}
	var clients [2]*apiClient
	for i := range clients {
		clients[i] = newNode(b).ready().client(serviceName)
		clients[i].sample()
		clients[i].grant("dana", workspace+"/t0"+id, []string{"read"}, nil)
	}
	clients[1].respond(&accessv1.SetResourceTypesRequest{ProjectName: project, ResourceTypes: types, Enforced: new(true)})
	bare := &permissionsv1.CheckPermissionRequest{ProjectName: project, PrincipalId: "dana", Permissions: []string{"read"}, ResourceUris: []string{workspace + "/t7" + id}}
	row := proto.CloneOf(bare)
	row.Parents, row.Values = []*permissionsv1.Link{{ParentUri: workspace + "/t0" + id}}, map[string]string{"confidential": "false", "reporter": "user:5", "ip": "10.1.2.3"}
	question := &accessv1.Question{PrincipalId: "dana", Permission: "read", ResourceUri: row.ResourceUris[0], Parents: row.Parents, Values: row.Values}
	batch := &accessv1.BatchCheckRequest{ProjectName: project, Checks: slices.Repeat([]*accessv1.Question{question}, 100)}
	for _, c := range []struct {
		name string
		call func(api *apiClient) bool
	}{
		{"allowed", func(api *apiClient) bool { return do(api, api.Check, row).Passed }},
		{"denied-with-omissions", func(api *apiClient) bool { return !do(api, api.Check, bare).Passed }},
		{"batch-of-100", func(api *apiClient) bool {
			return do(api, accessv1.NewAccessServiceClient(api.conn).BatchCheck, batch).Results[99].Allowed
		}},
	} {
		b.Run(c.name, func(b *testing.B) {
			var took [2][]time.Duration
			for b.Loop() {
				for i, api := range clients {
					start := time.Now()
					if !c.call(api) {
						b.Fatal("the decision is wrong")
					}
					took[i] = append(took[i], time.Since(start))
				}
			}
			median := func(i int) float64 { return float64(slices.Sorted(slices.Values(took[i]))[len(took[i])/2]) }
			b.ReportMetric(median(0), "untyped-ns")
			b.ReportMetric(median(1)/median(0), "typed/untyped")
		})
	}
}
