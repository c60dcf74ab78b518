package server

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/rpc"
)

func (api *apiClient) mappings() mappingsv1.MappingsServiceClient {
	return mappingsv1.NewMappingsServiceClient(api.conn)
}

// registerMapping adds the mapping app, which owns all below /ws.
func (api *apiClient) registerMapping() {
	api.t.Helper()
	api.apply(changeWith(&changesv1.SetCursorRequest{Name: "mapping-app", Value: "1"}))
	do(api, api.mappings().SetMapping, &mappingsv1.SetMappingRequest{
		ProjectName: project, Name: "app", Digest: "d1", Owned: "[a-z ]+\n[a-z]+\n[^\n]*\n/ws/[^\n]*\n[^\n]*",
	})
}

// A mappedWorld is a project with a mapping. Its changes are JSON.
type mappedWorld struct{ *apiClient }

func newMappedWorld(api *apiClient) mappedWorld {
	w := mappedWorld{api}
	w.change(`{"createPermission": {"name": "read"}}, {"createRole": {"name": "viewer", "permissions": ["read"]}}`)
	w.registerMapping()
	return w
}

func (w mappedWorld) request(changes string) *changesv1.ApplyRequest {
	w.t.Helper()
	request := new(changesv1.ApplyRequest)
	if err := protojson.Unmarshal(fmt.Appendf(nil, `{"projectName": %q, "changes": [%s]}`, project, changes), request); err != nil {
		w.t.Fatal(err)
	}
	return request
}

func (w mappedWorld) changes() changesv1.ChangesServiceClient {
	return changesv1.NewChangesServiceClient(w.conn)
}

func (w mappedWorld) change(changes string) *changesv1.ApplyResponse {
	w.t.Helper()
	return do(w.apiClient, w.changes().Apply, w.request(changes))
}

// deliver makes changes as the relay.
func (w mappedWorld) deliver(changes string) *changesv1.ApplyResponse {
	w.t.Helper()
	return w.change(changes + `, {"setCursor": {"name": "mapping-app", "expectedValue": "1", "value": "1"}}`)
}

func claimJSON(claim, from, to string) string {
	return fmt.Sprintf(`{"setCursor": {"name": %q, "expectedValue": %q, "value": %q}}`, claim, from, to)
}

func viewerJSON(user, uri string) string {
	return fmt.Sprintf(`{"grant": {"userId": %q, "resourceUri": %q, "roles": ["viewer"]}}`, user, uri)
}

func (w mappedWorld) undo(revision uint64, dryRun bool) *changesv1.UndoResponse {
	w.t.Helper()
	return do(w.apiClient, w.changes().Undo, &changesv1.UndoRequest{ProjectName: project, Revisions: []uint64{revision}, DryRun: dryRun})
}

func (w mappedWorld) revision() uint64 { return w.store.State().Revision }

func reasonOfWarning(response interface{ GetMappingWarning() string }) string {
	why, _, _ := strings.Cut(response.GetMappingWarning(), ":")
	return why
}

func TestMappingWarnings(t *testing.T) {
	everyFollower(t, func(t *testing.T, _ *follower, api *apiClient) {
		w := newMappedWorld(api)
		expect := func(what string, response interface{ GetMappingWarning() string }, want string) {
			t.Helper()
			if got := reasonOfWarning(response); got != want {
				t.Errorf("%s: got the warning %q, want %q", what, response.GetMappingWarning(), want)
			}
		}
		const stop = `{"stopPrincipal": {"principalId": "anna"}}`
		expect("a delivery", w.deliver(viewerJSON("anna", "/ws/1")+","+claimJSON(fsm.ClaimName("anna", "", ""), "", "mapping-app")+","+stop), "")
		for _, c := range []struct {
			changes, want string
			isOverruled   bool
		}{
			{viewerJSON("ben", "/other"), "", false},
			{viewerJSON("carl", "/other") + "," + viewerJSON("ben", "/ws/1"), "MAPPED_RECORDS", true},
			{`{"startPrincipal": {"principalId": "anna"}}`, "MAPPED_RESTRICTION", true},
			{stop, "", false},
			{`{"startPrincipal": {"principalId": "anna"}}`, "MAPPED_RESTRICTION", true},
			{`{"moveResource": {"resourceUri": "/ws/1", "newResourceUri": "/ws/2"}}`, "MAPPED_RECORDS_FOLLOW", false},
		} {
			request := w.request(c.changes)
			request.DryRun = true
			tried := do(api, w.changes().Apply, request)
			expect("a dry run of "+c.changes, tried, c.want)
			if tried.Effect.GetMapped() != c.isOverruled {
				t.Errorf("%s: the effect is %v", c.changes, tried.Effect)
			}
			expect(c.changes, w.change(c.changes), c.want)
		}
		expect("a single call", do(api, accessv1.NewAccessServiceClient(api.conn).StartPrincipal,
			&accessv1.StartPrincipalRequest{ProjectName: project, PrincipalId: "anna"}), "MAPPED_RESTRICTION")
		expect("a grant", do(api, permissionsv1.NewPermissionsServiceClient(api.conn).GrantUserPermissionsAndRolesOnResource,
			grantRequest(project, "dora", "/ws/3", nil, "viewer")), "MAPPED_RECORDS")
		queued := w.request(viewerJSON("dora", "/ws/6") + `, {"setCursor": {"name": "queue", "value": "1"}}`)
		sequence := do(api, w.changes().ApplySequence, &changesv1.ApplySequenceRequest{
			ProjectName: project, Transactions: []*changesv1.ApplyRequest{{Changes: queued.Changes}},
		})
		expect("a sequence", sequence.Responses[0], "MAPPED_RECORDS")
		delivered := w.deliver(viewerJSON("eve", "/ws/4"))
		events := api.events(api.ctx, &historyv1.ListEventsRequest{ProjectName: project, Token: delivered.Token})
		if !events[0].GetMapped() || events[1].GetMapped() {
			t.Errorf("want only the delivery to be mapped: %v", events[:2])
		}
		expect("the dry run of an undo", w.undo(events[0].Revision, true), "MAPPED_RECORDS")
		expect("an undo", w.undo(events[0].Revision, false), "MAPPED_RECORDS")
		if api.isREST { // whose import takes lines
			return
		}
		imported, err := api.importRows(api.ctx, 10, &changesv1.ImportRequest{}, []*changesv1.Row{granted("fay", "/ws/5", "viewer")})
		if err != nil {
			t.Fatal(err)
		}
		expect("an import", imported, "MAPPED_RECORDS")
	})
}

func TestUndoBesideAMapping(t *testing.T) {
	for _, c := range []struct{ principal, uri, permission, place, lift, request string }{
		{"anna", "", "", "stopPrincipal", "startPrincipal", `"principalId": "anna"`},
		{"", "/ws/1", "", "closeResource", "openResource", `"resourceUri": "/ws/1"`},
		{"anna", "/ws/1", "", "stopOnResource", "startOnResource", `"principalId": "anna", "resourceUri": "/ws/1"`},
		{"anna", "/ws/1", "read", "stopOnResource", "startOnResource", `"principalId": "anna", "resourceUri": "/ws/1", "permissions": ["read"]`},
	} {
		w := newMappedWorld(newNode(t).ready().client(serviceName))
		claim := fsm.ClaimName(c.principal, c.uri, c.permission)
		place, lift := fmt.Sprintf(`{%q: {%s}}`, c.place, c.request), fmt.Sprintf(`{%q: {%s}}`, c.lift, c.request)
		expect := func(after, other string) {
			t.Helper()
			p := w.view().Project
			if got := p.Cursor(fsm.OtherPlacerName(c.principal, c.uri, c.permission)); got != other || p.Cursor(claim) == "" || w.allowed("anna", "/ws/1", "read") {
				t.Errorf("%s, after %s: the other placer is %q, and the claim %q", place, after, got, p.Cursor(claim))
			}
		}
		w.change(viewerJSON("anna", "/"))
		w.deliver(claimJSON(claim, "", "mapping-app") + "," + place)
		w.change(place)
		w.undo(w.revision(), false)
		expect("undoing the operator's", "")
		w.undo(w.revision(), false)
		expect("undoing that undo", "operator")
		w.change(lift)
		w.undo(w.revision(), false)
		expect("undoing a withdrawal", "operator")
		w.deliver(claimJSON(claim, "mapping-app", "") + "," + lift)
		if w.allowed("anna", "/ws/1", "read") {
			t.Errorf("%s has ended with the row", place)
		}
	}
}

func TestListMappings(t *testing.T) {
	w := newTenantWorld(t, project)
	w.registerMapping()
	list := func(ctx context.Context, tenant string) (*mappingsv1.ListMappingsResponse, error) {
		return w.mappings().ListMappings(ctx, &mappingsv1.ListMappingsRequest{ProjectName: project, Tenant: tenant})
	}
	const others = `"relay": "secret", "problems": ["secret"], "pending": 9, "lagSeconds": 9, "bad": 2,
		"tenants": [{"tenant": "/ws/10", "bad": 1, "pending": 9, "lagSeconds": 9}, {"bad": 1}%s],
		"badRows": [{"tenant": "/ws/10", "table": "secret"}, {"table": "secret"}%s]`
	for _, c := range []struct {
		report     string
		all, owned mappingsv1.MappingState
		rows       int
	}{
		{``, mappingsv1.MappingState_NOT_REPORTING, mappingsv1.MappingState_NOT_REPORTING, 0},
		{`"relay": "secret"`, mappingsv1.MappingState_FOLLOWING, mappingsv1.MappingState_FOLLOWING, 0},
		{`"activity": "secret"`, mappingsv1.MappingState_CATCHING_UP, mappingsv1.MappingState_CATCHING_UP, 0},
		{fmt.Sprintf(others, "", ""), mappingsv1.MappingState_NEEDS_ATTENTION, mappingsv1.MappingState_FOLLOWING, 0},
		{fmt.Sprintf(others, `, {"tenant": "/ws/1", "bad": 1}`, `, {"tenant": "/ws/1", "table": "members"}`),
			mappingsv1.MappingState_NEEDS_ATTENTION, mappingsv1.MappingState_NEEDS_ATTENTION, 1},
	} {
		w.setUp("MappingsService/SetMapping", `"name": "app", "report": {`+c.report+`}`)
		all, err := list(w.ctx, "")
		if err != nil || all.Mappings[0].State != c.all {
			t.Fatalf("%s: got %v, %v", c.report, all, err)
		}
		owned, err := list(w.key, ownTenant)
		if err != nil || owned.Mappings[0].State != c.owned || len(owned.Mappings[0].Report.GetBadRows()) != c.rows {
			t.Fatalf("%s: the tenant gets %v, %v", c.report, owned, err)
		}
		report := owned.Mappings[0].Report
		if text := report.String(); strings.Contains(text, "secret") || strings.Contains(text, otherTenant) || report.GetPending() != 0 || report.GetLagSeconds() != 0 {
			t.Errorf("the tenant learns %s", text)
		}
	}
	_, err := list(w.ctx, "/ws/*")
	wantCode(t, err, codes.InvalidArgument)
}

func (w mappedWorld) follow(after string, afterRedirect uint64) *mappingsv1.FollowMappingResponse {
	w.t.Helper()
	return do(w.apiClient, w.mappings().FollowMapping,
		&mappingsv1.FollowMappingRequest{ProjectName: project, Name: "app", After: after, AfterRedirect: afterRedirect})
}

func TestFollowMapping(t *testing.T) {
	w := newMappedWorld(newNode(t).ready().client(serviceName))
	start := w.follow("", 0)
	if start.Owned == "" || start.Digest != "d1" || len(start.Changes) > 0 {
		t.Errorf("it starts with %v", start)
	}
	w.deliver(viewerJSON("anna", "/ws/1"))
	w.change(`{"stopOnResource": {"everyone": true, "resourceUri": "/ws/1"}}`)
	w.change(`{"moveResource": {"resourceUri": "/ws/1", "newResourceUri": "/ws/2"}}`)
	next := w.follow(start.Position, 0)
	var got []string
	for _, c := range next.Changes {
		got = append(got, fmt.Sprint(c.Type, " ", c.PrincipalId, c.ResourceUri, " ", c.Everyone, " ", c.Exists))
	}
	want := "RESOURCE_STOP /ws/1 true true; RESOURCE_STOP /ws/2 true true; GRANT anna/ws/2 false true; RESOURCE_STOP /ws/1 true false"
	if strings.Join(got, "; ") != want || len(next.Redirects) != 1 || next.Incomplete || next.MoreChanges {
		t.Errorf("got %q in %v", got, next)
	}
	if idle := w.follow(next.Position, 1); len(idle.Changes)+len(idle.Redirects) > 0 {
		t.Errorf("it repeats %v", idle)
	}

	for part := range 3 {
		var grants []string
		for i := range 300 {
			grants = append(grants, viewerJSON(fmt.Sprint("u", i), fmt.Sprint("/ws/p", part)))
		}
		w.change(strings.Join(grants, ","))
	}
	first := w.follow(next.Position, 1)
	second := w.follow(first.Position, 1)
	if len(first.Changes) != 600 || !first.MoreChanges || len(second.Changes) != 300 || second.MoreChanges {
		t.Errorf("the pages have %d and %d changes", len(first.Changes), len(second.Changes))
	}

	w.change(`{"deleteRole": {"id": "viewer"}}`)
	elsewhere := newMappedWorld(newNode(t).ready().client(serviceName)).follow("", 0).Position
	for _, position := range []string{second.Position, elsewhere, "invalid"} {
		if resp := w.follow(position, 1); !resp.Incomplete || w.follow(resp.Position, 1).Incomplete {
			t.Errorf("after %s: got %v, want one gap", position, resp)
		}
	}
}

func TestMeanings(t *testing.T) {
	w := newMappedWorld(newNode(t).ready().client(serviceName))
	for _, c := range []struct{ change, want string }{
		{`{"updateRole": {"id": "viewer", "name": "reader"}}`, "viewer[reader]"},
		{`{"updateRole": {"id": "reader", "name": "guest"}}`, "reader[guest] viewer[guest]"},
		{`{"createRole": {"name": "viewer"}}`, "reader[guest]"},
		{`{"deleteRole": {"id": "guest"}}`, "guest[] reader[]"},
		{`{"createRole": {"name": "guest"}}, {"createRole": {"name": "reader"}}`, "new:guest new:reader [1 2]"},
		{"split", "read[read list] new:guest new:reader [1 2]"},
		{`{"updatePermission": {"name": "list", "newName": "browse"}}`, "list[browse] read[read browse] new:guest new:reader [1 2]"},
	} {
		if c.change == "split" {
			do(w.apiClient, accessv1.NewAccessServiceClient(w.conn).SplitPermission,
				&accessv1.SplitPermissionRequest{ProjectName: project, Permission: "read", NewName: "list"})
		} else {
			w.change(c.change)
		}
		resp := w.follow("", 0)
		var got []string
		for _, m := range resp.Meanings {
			if m.Unrelated {
				got = append(got, "new:"+m.Name)
			} else {
				got = append(got, m.Name+fmt.Sprint(m.CurrentNames))
			}
		}
		if len(resp.ObsoleteRedirects) > 0 {
			got = append(got, fmt.Sprint(resp.ObsoleteRedirects))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("after %s: got %q, want %s", c.change, got, c.want)
		}
	}
}

func TestFollowMappingHasCurrentNames(t *testing.T) {
	w := newMappedWorld(newNode(t).ready().client(serviceName))
	start := w.follow("", 0)
	w.change(viewerJSON("anna", "/ws/1"))
	w.change(`{"updateRole": {"id": "viewer", "name": "reader", "permissions": ["read"]}}`)
	if grant := w.follow(start.Position, 0).Changes[0]; grant.Name != "reader" {
		t.Errorf("got %v", grant)
	}
}

func TestUndoReturnsRestrictionsToTheirMapping(t *testing.T) {
	const stop = `{"stopOnResource": {"principalId": %q, "resourceUri": "/ws/1"}}`
	for _, lift := range []string{
		`{"moveResource": {"resourceUri": "/ws/1", "newResourceUri": "/ws/2"}}`,
		`{"removeResource": {"resourceUri": "/ws/1", "removeStops": true}}`,
	} {
		w := newMappedWorld(newNode(t).ready().client(serviceName))
		w.deliver(claimJSON(fsm.ClaimName("", "/ws/1", ""), "", "mapping-app") + `, {"closeResource": {"resourceUri": "/ws/1"}}`)
		for _, user := range []string{"mapped", "both"} {
			w.deliver(claimJSON(fsm.ClaimName(user, "/ws/1", ""), "", "mapping-app") + "," + fmt.Sprintf(stop, user))
		}
		w.change(fmt.Sprintf(stop+","+stop, "both", "manual"))
		w.change(lift)
		w.undo(w.revision(), false)
		p := w.view().Project
		for user, want := range map[string]bool{"": true, "mapped": true, "both": false, "manual": false} {
			exists := p.ResourceStop(user, "/ws/1").All || user == "" && p.IsClosed("/ws/1")
			if got := p.IsOnlyMapped(fsm.MappedRecord{Principal: user, Resource: "/ws/1"}); got != want || !exists {
				t.Errorf("after undoing %s, the restriction of %q exists: %t, and ends with its row: %t", lift, user, exists, got)
			}
		}
	}
}

func TestRetriedLiftKeepsItsWarning(t *testing.T) {
	w := newMappedWorld(newNode(t).ready().client(serviceName))
	w.deliver(claimJSON(fsm.ClaimName("anna", "/ws/1", "read"), "", "mapping-app") +
		`, {"stopOnResource": {"principalId": "anna", "resourceUri": "/ws/1", "permissions": ["read"]}}`)
	ctx := metadata.AppendToOutgoingContext(w.ctx, rpc.MetadataRequestID, strings.Repeat("a", 32))
	request := &accessv1.StartOnResourceRequest{ProjectName: project, PrincipalId: "anna", ResourceUri: "/ws/1"}
	for attempt := range 2 {
		resp, err := accessv1.NewAccessServiceClient(w.conn).StartOnResource(ctx, request)
		if err != nil || reasonOfWarning(resp) != "MAPPED_RESTRICTION" {
			t.Errorf("attempt %d: got %v, %v", attempt, resp, err)
		}
	}
}
