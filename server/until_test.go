package server

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/api/changes"
	"github.com/remit-io/remit/server/internal/rpc"
)

// changeUntil is a change with an end, if there is one.
func changeUntil(until string, req proto.Message) *changesv1.Change {
	change := changeWith(req)
	if until != "" {
		change.Until = &until
	}
	return change
}

// TestUntilForms: an end is a day, a time, or how long it lasts.
func TestUntilForms(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		api.sample()
		grant := func(until string) (time.Time, error) {
			answer, err := api.tryToApply(changeUntil(until, grantRequest(project, "ben until "+strings.TrimSpace(until)+".", "/b", []string{"read"})))
			if err != nil {
				return time.Time{}, err
			}
			return answer.Results[0].GetGrant().Until.AsTime(), nil
		}
		for text, want := range map[string]string{
			"2031-01-05":                "2031-01-06T00:00:00Z",
			"2031-01-05T17:00":          "2031-01-05T17:00:00Z",
			"2031-01-05 17:00+01:00":    "2031-01-05T16:00:00Z",
			"2031-01-05T17:00:09-08:00": "2031-01-06T01:00:09Z",
		} {
			if got, err := grant(text); err != nil || got.Format(time.RFC3339) != want {
				t.Errorf("%q ends at %v, %v, want %s", text, got, err, want)
			}
		}
		for text, want := range map[string]time.Duration{"90m": 90 * time.Minute, "8h": 8 * time.Hour, "14d": 14 * 24 * time.Hour, "1w1d": 8 * 24 * time.Hour} {
			before := time.Now().Truncate(time.Millisecond)
			if got, err := grant(text); err != nil || got.Before(before.Add(want)) || got.After(time.Now().Add(want)) {
				t.Errorf("%q ends at %v, %v", text, got, err)
			}
		}
		for _, text := range []string{"tomorrow", "05/01/2031", "2031-02-30", "8", "-8h", "0h", " ", "2020-01-01", "1970-01-01T00:00Z", "2031-01-05T17:00:00+99:00", "∞", "10000000h"} {
			before := api.store.State()
			_, err := grant(text)
			wantReason(t, err, "INVALID_END")
			if !sameContent(before, api.store.State()) {
				t.Errorf("%q was refused and changed something", text)
			}
		}
	})
}

func TestResponsesHaveTheExpiryInForce(t *testing.T) {
	const early, asked, late, permanent = "2031-01-01T00:00:00Z", "2032-01-01T00:00:00Z", "2033-01-01T00:00:00Z", ""
	api := newNode(t).run().client(serviceName)
	api.sample()
	api.apply(changeWith(&accessv1.CreateGroupRequest{Name: "group:oncall"}))
	grant := func(until, who string, permissions ...string) *changesv1.Change {
		return changeUntil(until, grantRequest(project, who, "/prod/", permissions))
	}
	revoke := func(until, who string) *changesv1.Change {
		return changeUntil(until, &permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{UserId: who, ResourceUri: "/prod", Permissions: []string{"read"}})
	}
	add := func(until string, who ...string) *changesv1.Change {
		return changeUntil(until, &accessv1.AddGroupMembersRequest{Name: "group:oncall", Members: who})
	}
	remove := func(until string, who ...string) *changesv1.Change {
		return changeUntil(until, &accessv1.RemoveGroupMembersRequest{Name: "group:oncall", Members: who})
	}
	type list = []*changesv1.Change
	for i, test := range []struct {
		name            string
		before, changes list
		want            string // in the first result
	}{
		{"a new grant", nil, list{grant(asked, "a", "read")}, asked},
		{"over permanent access", list{grant(permanent, "b", "read")}, list{grant(asked, "b", "read")}, permanent},
		{"over a later expiry", list{grant(late, "c", "read")}, list{grant(asked, "c", "read")}, late},
		{"over an earlier expiry", list{grant(early, "d", "read")}, list{grant(asked, "d", "read")}, asked},
		{"one of two lasts longer", list{grant(late, "e", "read")}, list{grant(asked, "e", "read", "write")}, late},
		{"beside another permission", list{grant(permanent, "f", "write")}, list{grant(asked, "f", "read")}, asked},
		{"a later change makes it permanent", nil, list{grant(asked, "g", "read"), grant(permanent, "g", "read")}, permanent},
		{"a later change shortens it", nil, list{grant(asked, "h", "read"), add(asked, "h"), revoke(early, "h")}, early},
		{"a scheduled revocation", list{grant(permanent, "i", "read")}, list{revoke(asked, "i")}, asked},
		{"a revocation after the expiry", list{grant(early, "j", "read")}, list{revoke(asked, "j")}, early},
		{"a revocation of nothing", nil, list{revoke(asked, "k")}, ""},
		{"a new member", nil, list{add(asked, "l")}, asked},
		{"a permanent member", list{add(permanent, "m")}, list{add(asked, "m", "n")}, permanent},
		{"a removal after the expiry", list{add(early, "o")}, list{remove(asked, "o", "nobody")}, early},
	} {
		if test.before != nil {
			api.apply(test.before...)
		}
		attempts := []string{"first attempt", "retry"}
		if len(test.changes) > 1 { // whose retry has no results
			attempts = attempts[:1]
		}
		for _, attempt := range attempts {
			ctx := withKey(t.Context(), rpc.MetadataRequestID, fmt.Sprintf("%032x", i+1))
			applied, err := changesv1.NewChangesServiceClient(api.conn).Apply(ctx, &changesv1.ApplyRequest{ProjectName: project, Changes: test.changes})
			if err != nil {
				t.Fatalf("%s, %s: %v", test.name, attempt, err)
			}
			r, got := applied.Results[0], ""
			if until := cmp.Or(r.GetGrant().GetUntil(), r.GetRevoke().GetUntil(), r.GetAddMembers().GetUntil(), r.GetRemoveMembers().GetUntil()); until != nil {
				got = until.AsTime().Format(time.RFC3339)
			}
			if got != test.want {
				t.Errorf("%s, %s: until is %q, want %q", test.name, attempt, got, test.want)
			}
		}
	}
}

// TestWhatCanEnd tries an end with each kind of change.
func TestWhatCanEnd(t *testing.T) {
	w := newWorld(newNode(t).run().localClient())
	w.apply(changeWith(&accessv1.CreateGroupRequest{Name: "group:team"}))
	ends := map[protoreflect.Name]proto.Message{
		"grant":             grantRequest(project, "ben", "/b", []string{"read"}),
		"revoke":            revokeRequest(project, "anna", "/a", []string{"read"}),
		"add_members":       &accessv1.AddGroupMembersRequest{Name: "group:team", Members: []string{"ben"}},
		"remove_members":    &accessv1.RemoveGroupMembersRequest{Name: "group:team", Members: []string{"ben"}},
		"create_key":        &organisationv1.CreateAPIKeyRequest{OrganisationId: w.org(), Name: "new"},
		"invalidate_key":    invalidateRequest(w.org(), project, w.fill.Replace("{ci}")),
		"create_actor_key":  &organisationv1.CreateActorKeyRequest{ActorId: "agent:a", Name: "acts"},
		"create_backup_key": &organisationv1.CreateBackupKeyRequest{Name: "backup"},
		"put_link":          &changesv1.PutLinkRequest{ResourceUri: "/f/1", ParentUri: "/f/3"},
		"delete_link":       &changesv1.DeleteLinkRequest{ResourceUri: "/f/1", ParentUri: "/f/3"},
	}
	deleted := w.permission("deleted")
	w.apply(changeWith(&permissionsv1.DeletePermissionRequest{Name: "deleted"}))
	others := map[protoreflect.Name]proto.Message{}
	for _, req := range []proto.Message{
		&permissionsv1.CreatePermissionRequest{Name: "new"}, &permissionsv1.UpdatePermissionRequest{Name: "read"}, &permissionsv1.DeletePermissionRequest{Name: "read"},
		&permissionsv1.CreateRoleRequest{Name: "new"}, &permissionsv1.UpdateRoleRequest{Id: "viewer"}, &permissionsv1.DeleteRoleRequest{Id: "viewer"},
		&accessv1.CreateGroupRequest{Name: "group:new"}, &accessv1.DeleteGroupRequest{Name: "group:team"},
		&changesv1.RemovePrincipalRequest{PrincipalId: "anna"}, &changesv1.RemoveResourceRequest{ResourceUri: "/a"},
		&changesv1.MoveResourceRequest{ResourceUri: "/a", NewResourceUri: "/b"}, &changesv1.UndeleteRequest{Id: deleted},
		&changesv1.CloseResourceRequest{ResourceUri: "/a"}, &changesv1.OpenResourceRequest{ResourceUri: "/a"},
		&changesv1.LinkResourceRequest{ResourceUri: "/f/1", ParentUri: "/f/2"}, &changesv1.UnlinkResourceRequest{ResourceUri: "/f/1", ParentUri: "/f/2"},
		&changesv1.SetDisplayNameRequest{ResourceUri: "/f/1", DisplayName: "Salaries"},
		&changesv1.SetPrincipalNameRequest{PrincipalId: "anna", DisplayName: "Anna"},
		&accessv1.SetResourceTypesRequest{
			ResourceTypes: &accessv1.ResourceTypes{Types: []*accessv1.ResourceType{{Name: "bill", Path: "/bills/{id}"}}}, Enforced: new(false),
		},
		&changesv1.SetCursorRequest{Name: "outbox", Value: "1"},
		&changesv1.UpdateDeploymentRequest{Name: "billing"},
		&accessv1.CreateScopedRoleRequest{Name: "new", Scope: "/a"}, &accessv1.CreateScopedGroupRequest{Name: "group:new", Scope: "/a"},
		&changesv1.RemovePrincipalFromResourceRequest{PrincipalId: "anna", ResourceUri: "/a"},
		&accessv1.SetRoleConditionsRequest{Role: "viewer", Always: true}, &accessv1.StopPrincipalRequest{PrincipalId: "anna"}, &accessv1.StartPrincipalRequest{PrincipalId: "anna"},
		&accessv1.StopOnResourceRequest{PrincipalId: "anna", ResourceUri: "/a"}, &accessv1.StartOnResourceRequest{PrincipalId: "anna", ResourceUri: "/a"},
		&accessv1.UpdatePermissionRulesRequest{Permission: "read", Reserved: new(true)},
		reviewOf("/a").GetSignReview(),
	} {
		name, _ := changes.ChangeOf(changeWith(req))
		others[name] = req
	}
	for _, f := range changeFields() {
		if req := ends[f.Name()]; req != nil {
			answer := answerIn(w.apply(changeUntil("2031-01-05", req)).Results[0])
			if key, ok := answer.(interface{ GetApiKey() *organisationv1.APIKey }); ok {
				answer = key.GetApiKey()
			}
			until, ok := answer.(interface{ GetUntil() *timestamppb.Timestamp })
			if f.Name() != "delete_link" && (!ok || until.GetUntil().AsTime().Year() != 2031) { // whose response has no expiry
				t.Errorf("%s is answered as %v", f.Name(), answer)
			}
			continue
		}
		if others[f.Name()] == nil {
			t.Fatalf("no example has %s", f.Name())
		}
		_, err := w.tryToApply(changeUntil("2031-01-05", others[f.Name()]))
		wantReason(t, err, "INVALID_END")
	}
}

// TestWhichEndCounts: a grant never shortens what somebody has, and a revoke never makes it longer.
func TestWhichEndCounts(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		api.sample()
		grant, revoke := grantRequest(project, "ben", "/b", []string{"read"}), revokeRequest(project, "ben", "/b", []string{"read"})
		for i, c := range []struct {
			until string
			req   proto.Message
			want  string // none if it does not end
		}{
			{"2031-01-05T12:00", grant, "2031-01-05T12:00:00Z"},
			{"2031-01-03T12:00", grant, "2031-01-05T12:00:00Z"},
			{"2031-01-07T12:00", grant, "2031-01-07T12:00:00Z"},
			{"2031-01-09T12:00", revoke, "2031-01-07T12:00:00Z"},
			{"2031-01-06T12:00", revoke, "2031-01-06T12:00:00Z"},
			{"", grant, "none"},
			{"2031-01-07T12:00", grant, "none"},
			{"2031-01-06T12:00", revoke, "2031-01-06T12:00:00Z"},
		} {
			api.apply(changeUntil(c.until, c.req))
			got := "none"
			if end := api.held("ben", "/b", false).Until["read"]; end != nil {
				got = end.AsTime().Format(time.RFC3339)
			}
			if got != c.want {
				t.Errorf("step %d: it ends at %s, want %s", i, got, c.want)
			}
		}
	})
}

// rest makes a call as a program would write it, and returns the status and the object that comes back.
func (n *node) rest(method, target, body string) (int, map[string]any) {
	n.t.Helper()
	r := httptest.NewRequestWithContext(n.t.Context(), method, target, strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer "+rootKey)
	w := httptest.NewRecorder()
	newRESTConn(n).handler.ServeHTTP(w, r)
	answer := map[string]any{}
	if err := json.Unmarshal(w.Body.Bytes(), &answer); err != nil {
		n.t.Fatalf("%s %s: %d %s", method, target, w.Code, w.Body)
	}
	return w.Code, answer
}

// TestUntilOverREST: each call that can give or take access has a field until, which behaves as any other.
func TestUntilOverREST(t *testing.T) {
	n := newNode(t).run()
	api := n.client("REST")
	api.sample()
	api.apply(changeWith(&accessv1.CreateGroupRequest{Name: "group:team"}))
	const assign, revoke = "/permissions-service/v1/permissions/assign", "/permissions-service/v1/permissions/revoke"
	const members = "/access-service/v1/groups/group:team/members"
	const grant = `"project_name":"production","user_id":"ben","resource_uri":"/b","permissions":["read"]`
	keys := "/organisation-service/v1/organisation/" + api.org() + "/api-key"

	for _, c := range []struct{ method, target, body string }{
		{"POST", assign, `{"until":"2031-01-05",` + grant + `}`},
		{"POST", assign, `{` + grant + `,"until":"2031-01-05"}`},
		{"POST", assign, ` { "user_id" : "ben" , "until" : "2031-01-05" , "project_name":"production", "resource_uri":"/b", "roles":["viewer"] , "reason":"\"until\":\"x\"" } `},
		{"POST", assign, `{"\u0075ntil":"2031-01-05",` + grant + `}`},
		{"POST", assign, `{"userId":"ben","until":"2031-01-05","projectName":"production","resourceUri":"/b","roles":["viewer"]}`},
		{"POST", revoke, `{` + grant + `,"until":"2031-01-05"}`},
		{"POST", members, `{"project_name":"production","members":["ben"],"until":"2031-01-05"}`},
		{"POST", members + "/remove", `{"project_name":"production","members":["ben"],"until":"2031-01-05"}`},
		{"DELETE", members + "?project_name=production&members=ben&until=2031-01-05", ""},
		{"DELETE", members + "?project_name=production&members=ben&until=2031-01-06T01:00+01:00", ""},
		{"POST", keys, `{"project_name":"production","name":"new","until":"2031-01-05"}`},
		{"DELETE", keys + "/" + api.key(project, "").id.String() + "?project_name=production&until=2031-01-05", ""},
	} {
		status, answer := n.rest(c.method, c.target, c.body)
		until := answer["until"]
		if key, ok := answer["api_key"].(map[string]any); ok {
			until = key["until"]
		}
		if status != http.StatusOK || until != "2031-01-06T00:00:00Z" || answer["token"] == "" || answer["results"] != nil {
			t.Errorf("%s %s %s: %d %v", c.method, c.target, c.body, status, answer)
		}
	}
	if text := n.log.last(t); text.Envelope.Until == 0 {
		t.Error("the last command has no end")
	}

	// Without an end, it is the call that it was: null and an empty text are none, as for other fields.
	for _, body := range []string{`{` + grant + `}`, `{"until":null,` + grant + `}`, `{"reason":"until 2031",` + grant + `}`} {
		status, answer := n.rest("POST", assign, body)
		if _, has := answer["until"]; status != http.StatusOK || has || n.log.last(t).Envelope.Until != 0 {
			t.Errorf("%s: %d %v", body, status, answer)
		}
	}

	for _, c := range []struct{ method, target, body, reason, says string }{
		{"POST", assign, `{"until":"",` + grant + `}`, "INVALID_END", ""},
		{"DELETE", members + "?project_name=production&members=ben&until=", "", "INVALID_END", ""},
		{"POST", assign, `{"until":"tomorrow",` + grant + `}`, "INVALID_END", "tomorrow"},
		{"POST", assign, `{"until":8,` + grant + `}`, "INVALID_BODY", "until"},
		{"POST", assign, `{"until":["8h"],` + grant + `}`, "INVALID_BODY", "until"},
		{"POST", assign, `{"until":{"a":"until"},` + grant + `}`, "INVALID_BODY", "until"},
		{"POST", assign, `{"until":"8h",` + grant + `,"until":"9h"}`, "INVALID_BODY", "until"},
		{"POST", assign, `{"until":"8h",` + grant + `,}`, "INVALID_BODY", ""},
		{"POST", assign, `{"untill":"8h",` + grant + `}`, "INVALID_BODY", "until"},
		{"POST", assign + "?until=8h", `{` + grant + `}`, "UNKNOWN_PARAMETER", "until"},
		{"DELETE", members + "?project_name=production&members=ben&until=8h&until=9h", "", "INVALID_PARAMETER", "until"},
		{"DELETE", members + "?project_name=production&members=ben&untill=8h", "", "UNKNOWN_PARAMETER", "on_behalf_of, until"},
		{"DELETE", members + "?project_name=production&members=ben&until=%FF", "", "INVALID_PARAMETER", "until"},
	} {
		before := n.store.State()
		status, answer := n.rest(c.method, c.target, c.body)
		failure, _ := answer["error"].(map[string]any)
		if status != http.StatusBadRequest || failure["reason"] != c.reason || !strings.Contains(fmt.Sprint(failure["message"]), c.says) {
			t.Errorf("%s %s %s: %d %v", c.method, c.target, c.body, status, answer)
		}
		if !sameContent(before, n.store.State()) {
			t.Errorf("%s %s: it was refused and changed something", c.method, c.target)
		}
	}
}

// TestEndings lists what ends, and looks for the ends in all answers that show what ends.
func TestEndings(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		api.sample()
		access := accessv1.NewAccessServiceClient(api.conn)
		api.apply(
			changeWith(&accessv1.CreateGroupRequest{Name: "group:team"}),
			changeUntil("2031-01-03T12:00", grantRequest(project, "ben", "/b", []string{"read"}, "viewer")),
			changeUntil("2031-01-05T12:00", &accessv1.AddGroupMembersRequest{Name: "group:team", Members: []string{"carl"}}),
			changeWith(grantRequest(project, "group:team", "/team", nil, "viewer")),
			changeWith(grantRequest(project, "dora", "/b", []string{"read"})),
		)
		key := api.apply(changeUntil("2031-01-04T12:00", &organisationv1.CreateAPIKeyRequest{OrganisationId: api.org(), Name: "ci"})).Results[0].GetCreateKey().ApiKey

		list := func(req *accessv1.ListEndingsRequest) (all []string, next string) {
			t.Helper()
			req.ProjectName = project
			answer, err := access.ListEndings(api.ctx, req)
			if err != nil {
				t.Fatal(err)
			}
			for _, e := range answer.Endings {
				all = append(all, strings.Join(strings.Fields(strings.Join([]string{
					e.Until.AsTime().Format(time.DateOnly), strings.ReplaceAll(e.PrincipalId, key.Id, "ID"), e.ResourceUri, e.Permission.GetName(), e.Role.GetName(), e.Group, e.KeyName,
				}, " ")), " "))
			}
			return all, answer.Pagination.GetNextCursor()
		}
		want := []string{"2031-01-03 ben /b read", "2031-01-03 ben /b viewer", "2031-01-04 key:ID ci", "2031-01-05 carl group:team"}
		all, _ := list(&accessv1.ListEndingsRequest{})
		wantStrings(t, "what ends", all, want...)
		soon, _ := list(&accessv1.ListEndingsRequest{Within: "2031-01-04"})
		wantStrings(t, "what ends soon", soon, want[:3]...)
		none, _ := list(&accessv1.ListEndingsRequest{Within: "7d"})
		wantStrings(t, "what ends this week", none)
		_, err := access.ListEndings(api.ctx, &accessv1.ListEndingsRequest{ProjectName: project, Within: "soon"})
		wantReason(t, err, "INVALID_END")
		var paged []string
		for cursor, more := "", true; more; more = cursor != "" {
			page := &paginationv1.PaginationRequest{Limit: proto.Int32(1)}
			if cursor != "" {
				page.Cursor = &cursor
			}
			var some []string
			some, cursor = list(&accessv1.ListEndingsRequest{Pagination: page})
			paged = append(paged, some...)
		}
		wantStrings(t, "page by page", paged, want...)
		_, err = access.ListEndings(api.key(project, fsm.RoleViewer).ctx, &accessv1.ListEndingsRequest{ProjectName: project})
		if err != nil {
			t.Errorf("a viewer: %v", err)
		}
		_, err = access.ListEndings(api.keyHolding(project, api.uri(""), "principal.list", "principal.assignment.list").ctx, &accessv1.ListEndingsRequest{ProjectName: project})
		wantReason(t, err, "PERMISSION_MISSING", "apiKeys.list")

		// Everywhere else.
		at := func(day int) string { return fmt.Sprintf("2031-01-%02dT12:00:00Z", day) }
		check := func(what string, got *timestamppb.Timestamp, want string) {
			t.Helper()
			if text := got.AsTime().Format(time.RFC3339); got == nil && want != "" || got != nil && text != want {
				t.Errorf("%s ends at %v, want %q", what, got, want)
			}
		}
		held := do(api, api.GetAllAssignmentsForPrincipal, &permissionsv1.GetAllAssignmentsForPrincipalRequest{ProjectName: project, PrincipalId: "ben"}).Assignments[0]
		check("a permission", held.Permissions[0].Until, at(3))
		check("a role", held.Roles[0].Until, at(3))
		below := api.held("ben", "/b/c", true)
		check("an inherited permission", below.InheritedPermissions[0].Permission.Until, at(3))
		check("an inherited role", below.InheritedRoles[0].Role.Until, at(3))
		inRole := do(api, api.GetRole, &permissionsv1.GetRoleRequest{ProjectName: project, Id: "viewer"})
		check("a role by itself", inRole.Permissions[0].Until, "")

		for who, want := range map[string]string{"ben": at(3), "carl": at(5), "dora": ""} {
			uri := map[string]string{"carl": "/team"}[who]
			if uri == "" {
				uri = "/b"
			}
			why, err := access.Explain(api.ctx, &accessv1.ExplainRequest{ProjectName: project, PrincipalId: who, Permission: "read", ResourceUri: uri})
			if err != nil {
				t.Fatal(err)
			}
			check("why "+who, why.Sources[0].Until, want)
			where, err := access.ListResources(api.ctx, &accessv1.ListResourcesRequest{ProjectName: project, PrincipalId: who, Permission: "read", IncludeSources: true})
			if err != nil {
				t.Fatal(err)
			}
			check("where "+who, where.Holders[0].Sources[0].Until, want)
			holders, err := access.ListHolders(api.ctx, &accessv1.ListHoldersRequest{ProjectName: project, Permission: "read", ResourceUri: uri, ExpandGroups: true})
			if err != nil {
				t.Fatal(err)
			}
			i := slices.IndexFunc(holders.Holders, func(h *accessv1.Holder) bool { return h.PrincipalId == who })
			check("who, "+who, holders.Holders[i].Sources[0].Until, want)
		}
		described, err := access.DescribeGrants(api.ctx, &accessv1.DescribeGrantsRequest{ProjectName: project, Grants: []*accessv1.GrantName{
			{PrincipalId: "ben", ResourceUri: "/b"}, {PrincipalId: "carl", Group: "group:team"}, {PrincipalId: "dora", ResourceUri: "/b"},
		}})
		if err != nil {
			t.Fatal(err)
		}
		for i, want := range []string{at(3), at(5), ""} {
			check(fmt.Sprint("description ", i), described.Grants[i].Until, want)
		}
		in, err := access.ListGroupMembers(api.ctx, &accessv1.ListGroupMembersRequest{ProjectName: project, Name: "group:team"})
		if err != nil {
			t.Fatal(err)
		}
		check("a member", in.Members[0].Until, at(5))
		of, err := access.ListGroups(api.ctx, &accessv1.ListGroupsRequest{ProjectName: project, Member: "carl"})
		if err != nil {
			t.Fatal(err)
		}
		check("a group of a member", of.Groups[0].Until, at(5))
		for _, k := range do(api, api.ListAPIKeys, &organisationv1.ListAPIKeysRequest{OrganisationId: api.org(), ProjectName: project}).ApiKeys {
			if k.Id == key.Id {
				check("a key", k.Until, at(4))
			}
		}
		check("the key itself", do(api.as(api.caller(key)), api.WhoAmI, &organisationv1.WhoAmIRequest{}).ApiKey.Until, at(4))
		for _, e := range api.events(api.ctx, &historyv1.ListEventsRequest{ProjectName: project, PrincipalId: "ben"}) {
			for _, change := range e.Changes {
				if change.PrincipalId == "ben" {
					check("an event", change.Record.GetUntil(), at(3))
				}
			}
		}
	})
}
