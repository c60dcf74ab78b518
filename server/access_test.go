package server

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/tokens"
)

// small is a small company: anna edits project 1, ben reads one folder of it, carl reads drafts everywhere.
func small(api *apiClient) {
	api.permission("document.read")
	api.permission("document.write")
	api.role("editor", "document.read", "document.write")
	api.role("reader", "document.read")
	api.grant("anna", "/project/1", []string{"document.read"}, []string{"editor"})
	api.grant("anna", "/project/1/a", nil, []string{"reader"})
	api.grant("ben", "/project/1/a", []string{"document.read"}, nil)
	api.grant("carl", "/project/*/drafts", []string{"document.read"}, nil)
}

// say writes sources in a short form.
func say(sources []*accessv1.Source) string {
	var all []string
	for _, s := range sources {
		text := s.ResourceUri + ":"
		for _, named := range append(slices.Clone(s.Permissions), s.Roles...) {
			text += " " + named.Name
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

func TestExplain(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		small(api)
		client := accessv1.NewAccessServiceClient(api.conn)
		explain := func(principal, permission, uri string) *accessv1.ExplainResponse {
			t.Helper()
			answer, err := client.Explain(api.ctx, &accessv1.ExplainRequest{ProjectName: project, PrincipalId: principal, Permission: permission, ResourceUri: uri})
			if err != nil {
				t.Fatal(err)
			}
			return answer
		}
		answer := explain("anna", "document.read", "/project/1/a/b")
		if got, want := say(answer.Sources), "/project/1: document.read editor, /project/1/a: reader"; !answer.Allowed || got != want || answer.Denial != nil {
			t.Errorf("anna reads by %s, want %s", got, want)
		}
		for _, source := range answer.Sources {
			if source.Granted.GetKeyName() != "root" || source.Granted.GetTime() == nil || source.Granted.GetToken() == "" || len(source.Granted.Changes) != 1 {
				t.Errorf("it is not told who granted %s: %v", source.ResourceUri, source.Granted)
			}
		}
		for _, c := range []struct {
			principal, permission string
			want                  *accessv1.Denial
		}{
			{"anna", "document.raed", &accessv1.Denial{Reason: accessv1.DenialReason_NO_SUCH_PERMISSION, SimilarPermissions: []string{"document.read"}}},
			{"anna", "x", &accessv1.Denial{Reason: accessv1.DenialReason_NO_SUCH_PERMISSION}},
			{"nobody", "document.write", &accessv1.Denial{Reason: accessv1.DenialReason_HOLDS_NOTHING}},
			{"Ana", "document.write", &accessv1.Denial{Reason: accessv1.DenialReason_HOLDS_NOTHING, SimilarPrincipals: []string{"anna"}}},
			{"ana", "document.write", &accessv1.Denial{Reason: accessv1.DenialReason_HOLDS_NOTHING, SimilarPrincipals: []string{"anna"}}},
			{"anna", "document.write", &accessv1.Denial{Reason: accessv1.DenialReason_HELD_ELSEWHERE, HeldOn: []string{"/project/1"}}},
			{"carl", "document.write", &accessv1.Denial{Reason: accessv1.DenialReason_NOT_HELD}},
		} {
			answer := explain(c.principal, c.permission, "/project/2")
			if c.permission == "document.write" {
				for _, r := range answer.Denial.GetRoles() {
					c.want.Roles = append(c.want.Roles, &historyv1.NamedRecord{Id: r.Id, Name: "editor"})
				}
				if len(c.want.Roles) != 1 {
					t.Errorf("the roles %v would help", c.want.Roles)
				}
			}
			c.want.Cause = answer.Cause // TestCauses has those
			if answer.Allowed || !proto.Equal(answer.Denial, c.want) {
				t.Errorf("%s %s: %v, want %v", c.principal, c.permission, answer, c.want)
			}
		}
		api.revoke("ben", "/project/1/a", []string{"document.read"}, nil)
		denial := explain("ben", "document.read", "/project/1/a/b").Denial
		if changes := denial.GetRevoked().GetChanges(); len(changes) != 1 || changes[0].Action != historyv1.Action_REVOKED || denial.Revoked.KeyName != "root" {
			t.Errorf("it is not told that it was revoked: %v", denial)
		}
		if roles := denial.GetRoles(); len(roles) != 2 || roles[0].Name != "reader" {
			t.Errorf("the role with the fewest permissions is not first: %v", roles)
		}
		if denial := explain("ben", "document.read", "/project/1").Denial; denial.Revoked != nil {
			t.Errorf("there it was never granted: %v", denial)
		}
		for reason, request := range map[string]*accessv1.ExplainRequest{
			"INCOMPLETE_REQUEST":   {ProjectName: project, PrincipalId: "anna", ResourceUri: "/a"},
			"INVALID_NAME":         {ProjectName: project, PrincipalId: "anna", ResourceUri: "/a", Permission: strings.Repeat("x", 300)},
			"INVALID_RESOURCE_URI": {ProjectName: project, PrincipalId: "anna", Permission: "document.read", ResourceUri: "a"},
			"PROJECT_NOT_FOUND":    {ProjectName: "none", PrincipalId: "anna", Permission: "document.read", ResourceUri: "/a"},
		} {
			_, err := client.Explain(api.ctx, request)
			wantReason(t, err, reason)
		}
		_, err := client.Explain(api.keyWith("weak", project, ""), &accessv1.ExplainRequest{PrincipalId: "anna", Permission: "document.read", ResourceUri: "/a"})
		wantReason(t, err, "PERMISSION_MISSING")
	})
}

func TestListHolders(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		small(api)
		client := accessv1.NewAccessServiceClient(api.conn)
		who := func(permission, uri string, below bool) (all []string) {
			t.Helper()
			for next := ""; ; {
				answer, err := client.ListHolders(api.ctx, &accessv1.ListHoldersRequest{
					ProjectName: project, Permission: permission, ResourceUri: uri, IncludeBelow: below,
					Pagination: &paginationv1.PaginationRequest{Limit: proto.Int32(1), Cursor: &next},
				})
				if err != nil {
					t.Fatal(err)
				}
				for _, h := range answer.Holders {
					all = append(all, fmt.Sprintf("%s %s by %s", h.PrincipalId, h.ResourceUri, say(h.Sources)))
				}
				if next = answer.GetPagination().GetNextCursor(); next == "" {
					return all
				}
			}
		}
		wantStrings(t, "who writes", who("document.write", "/project/1/a", false), "anna /project/1/a by /project/1: editor")
		wantStrings(t, "who reads", who("document.read", "/project/1/a", false),
			"anna /project/1/a by /project/1: document.read editor, /project/1/a: reader", "ben /project/1/a by /project/1/a: document.read")
		wantStrings(t, "who reads below", who("document.read", "/project/1", true),
			"carl /project/1/drafts by /project/*/drafts: document.read", "anna /project/1 by /project/1: document.read editor", "ben /project/1/a by /project/1/a: document.read")
		wantStrings(t, "who has anything", who("", "/project/2/drafts", false), "carl /project/2/drafts by /project/*/drafts: document.read")
		api.role("empty")
		api.grant("eve", "/x", nil, []string{"empty"})
		api.grant("eve", "/x/y", []string{"document.read"}, nil)
		api.grant("eve", "/x/y/z", []string{"document.write"}, nil)
		wantStrings(t, "who has anything below", who("", "/x", true), "eve /x/y by /x/y: document.read", "eve /x/y/z by /x/y: document.read, /x/y/z: document.write")
		wantStrings(t, "who reads all", who("document.read", "/", false))
		withRole := do(api, client.ListHolders, &accessv1.ListHoldersRequest{ProjectName: project, Role: "reader", ResourceUri: "/", IncludeBelow: true})
		if h := withRole.Holders; len(h) != 1 || h[0].PrincipalId != "anna" || h[0].ResourceUri != "/project/1/a" || say(h[0].Sources) != "/project/1/a: reader" {
			t.Errorf("the role reader was granted to %v", h)
		}
		// Another grant, above, does not hide it.
		withRole = do(api, client.ListHolders, &accessv1.ListHoldersRequest{ProjectName: project, Role: "reader", ResourceUri: "/project/1/a"})
		if h := withRole.Holders; len(h) != 1 || say(h[0].Sources) != "/project/1/a: reader" {
			t.Errorf("on its resource, the role reader was granted to %v", h)
		}

		_, err := client.ListHolders(api.ctx, &accessv1.ListHoldersRequest{ProjectName: project, Permission: "none", ResourceUri: "/"})
		wantReason(t, err, "PERMISSION_NOT_FOUND")
		_, err = client.ListHolders(api.ctx, &accessv1.ListHoldersRequest{ProjectName: project, ResourceUri: "/project/*"})
		wantReason(t, err, "INVALID_RESOURCE_URI")
		_, err = client.ListHolders(api.keyWith("weak", project, ""), &accessv1.ListHoldersRequest{ResourceUri: "/"})
		wantReason(t, err, "PERMISSION_MISSING")
	})
}

func TestListResources(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		small(api)
		api.grant("carl", "/project/7/drafts/x", []string{"document.read"}, nil) // adds nothing
		client := accessv1.NewAccessServiceClient(api.conn)
		where := func(principal, permission, below string) []string {
			t.Helper()
			answer, err := client.ListResources(api.ctx, &accessv1.ListResourcesRequest{ProjectName: project, PrincipalId: principal, Permission: permission, Below: below})
			if err != nil {
				t.Fatal(err)
			}
			return answer.ResourceUris
		}
		wantStrings(t, "where anna reads", where("anna", "document.read", ""), "/project/1")
		wantStrings(t, "where anna reads below", where("anna", "document.read", "/project/1/b"), "/project/1/b")
		wantStrings(t, "where carl reads", where("carl", "document.read", ""), "/project/*/drafts")
		wantStrings(t, "where carl reads in a project", where("carl", "document.read", "/project/7"), "/project/7/drafts")
		wantStrings(t, "where carl writes", where("carl", "document.write", ""))

		// A grant between two pages hides nothing that the first one did not have.
		api.grant("dora", "/a-resource-by-its-name", []string{"document.read"}, nil)
		api.grant("dora", "/z", []string{"document.read"}, nil)
		page := &accessv1.ListResourcesRequest{ProjectName: project, PrincipalId: "dora", Permission: "document.read", Pagination: &paginationv1.PaginationRequest{Limit: proto.Int32(1)}}
		first, err := client.ListResources(api.ctx, page)
		if err != nil {
			t.Fatal(err)
		}
		api.grant("dora", "/", []string{"document.read"}, nil)
		page.Pagination.Cursor = &first.Pagination.NextCursor
		second, err := client.ListResources(api.ctx, page)
		if err != nil {
			t.Fatal(err)
		}
		wantStrings(t, "both pages", append(first.ResourceUris, second.ResourceUris...), "/a-resource-by-its-name", "/z")
		if cursor, _ := tokens.Decode(*page.Pagination.Cursor); bytes.Contains(cursor, []byte("resource")) {
			t.Errorf("the cursor tells where it is: %q", cursor)
		}

		wantStrings(t, "where anna has anything", where("anna", "", "/project"), "/project/1", "/project/1/a")
		_, err = client.ListResources(api.keyWith("weak", project, ""), &accessv1.ListResourcesRequest{PrincipalId: "anna", Permission: "document.read"})
		wantReason(t, err, "PERMISSION_MISSING")
	})
}

func TestListHeldPermissions(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		small(api)
		api.grant("group:writers", "/project/9", []string{"document.write"}, nil)
		client := accessv1.NewAccessServiceClient(api.conn)
		held := func(principal, uri string, groups ...string) []string {
			t.Helper()
			answer, err := client.ListHeldPermissions(api.ctx, &accessv1.ListHeldPermissionsRequest{ProjectName: project, PrincipalId: principal, ResourceUri: uri, Groups: groups})
			if err != nil {
				t.Fatal(err)
			}
			return answer.Permissions
		}
		wantStrings(t, "anna on her project", held("anna", "/project/1/b"), "document.read", "document.write")
		wantStrings(t, "anna elsewhere", held("anna", "/project/2"))
		wantStrings(t, "carl on drafts", held("carl", "/project/2/drafts/x"), "document.read")
		wantStrings(t, "carl as a writer", held("carl", "/project/9/drafts", "group:writers"), "document.read", "document.write")
		wantStrings(t, "nobody", held("nobody", "/project/1"))

		page := &accessv1.ListHeldPermissionsRequest{ProjectName: project, PrincipalId: "anna", ResourceUri: "/project/1", Pagination: &paginationv1.PaginationRequest{Limit: proto.Int32(1)}}
		first, err := client.ListHeldPermissions(api.ctx, page)
		if err != nil {
			t.Fatal(err)
		}
		page.Pagination.Cursor = &first.Pagination.NextCursor
		second, err := client.ListHeldPermissions(api.ctx, page)
		if err != nil {
			t.Fatal(err)
		}
		wantStrings(t, "both pages", append(first.Permissions, second.Permissions...), "document.read", "document.write")
		_, err = client.ListHeldPermissions(api.keyWith("weak", project, ""), &accessv1.ListHeldPermissionsRequest{PrincipalId: "anna", ResourceUri: "/project/1"})
		wantReason(t, err, "PERMISSION_MISSING")
	})
}

// TestManyGroupsThatGiveTheSame_Long: it takes a page or two to say who has a permission through a thousand groups, and where.
func TestManyGroupsThatGiveTheSame_Long(t *testing.T) {
	testsize.Slow(t)
	const groups, people = 1000, 20
	n := newNode(t).ready()
	n.log.put(t, &fsm.PutPermission{Scope: n.scope(), ID: fsm.ID{1}, Name: "read"})
	var members []string
	for i := range people {
		members = append(members, fmt.Sprint("person", i))
	}
	for i := range groups {
		name := fmt.Sprint("group:", i)
		n.log.put(t, &fsm.PutGroup{Scope: n.scope(), Name: name})
		n.log.put(t, &fsm.AddMembers{Scope: n.scope(), Group: name, Members: members})
		n.log.put(t, &fsm.PutGrant{Scope: n.scope(), Principal: name, URI: "/shared", Permissions: []fsm.ID{{1}}})
	}
	api := n.client(serviceName)
	client := accessv1.NewAccessServiceClient(api.conn)
	// all reads page after page, and returns how many rows and pages there are.
	all := func(page func(*paginationv1.PaginationRequest) ([]*accessv1.Holder, *paginationv1.PaginationResponse)) (rows, pages int) {
		for next := ""; pages == 0 || next != ""; pages++ {
			holders, end := page(&paginationv1.PaginationRequest{Limit: proto.Int32(rpc.MaxLongPage), Cursor: &next})
			for _, h := range holders {
				if len(h.Sources) != groups || h.MoreSources {
					t.Errorf("%s has it through %d groups", h.PrincipalId, len(h.Sources))
				}
			}
			rows, next = rows+len(holders), end.GetNextCursor()
		}
		return rows, pages
	}
	rows, pages := all(func(p *paginationv1.PaginationRequest) ([]*accessv1.Holder, *paginationv1.PaginationResponse) {
		answer := do(api, client.ListResources, &accessv1.ListResourcesRequest{ProjectName: project, PrincipalId: members[0], Permission: "read", IncludeSources: true, Pagination: p})
		return answer.Holders, answer.Pagination
	})
	if rows != 1 || pages != 1 {
		t.Errorf("%d resources on %d pages, want one on one", rows, pages)
	}
	rows, pages = all(func(p *paginationv1.PaginationRequest) ([]*accessv1.Holder, *paginationv1.PaginationResponse) {
		answer := do(api, client.ListHolders, &accessv1.ListHoldersRequest{ProjectName: project, ResourceUri: "/shared/a", Permission: "read", ExpandGroups: true, Pagination: p})
		return answer.Holders, answer.Pagination
	})
	if rows != people || pages > 2 {
		t.Errorf("%d principals on %d pages, want %d on two at most", rows, pages, people)
	}
}
