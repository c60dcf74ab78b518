package server

import (
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// allStoredHolders reads a list of stored grants in pages of one, so that each row is also a cursor.
func allStoredHolders(t *testing.T, read func(*paginationv1.PaginationRequest) *accessv1.ListHoldersResponse) (rows []string) {
	t.Helper()
	for page := (&paginationv1.PaginationRequest{Limit: proto.Int32(1)}); ; {
		resp := read(page)
		if !resp.GetStored() {
			t.Error("the response does not say that it has stored grants")
		}
		for _, h := range resp.GetHolders() {
			row := fmt.Sprintf("%s %s %v", h.PrincipalId, say(h.Sources), h.Sources[0].Groups)
			if h.Sources[0].Everyone {
				row += " everyone"
			}
			if h.Stopped {
				row += " stopped"
			}
			rows = append(rows, row)
		}
		next := resp.GetPagination().GetNextCursor()
		if next == "" {
			slices.Sort(rows)
			return rows
		}
		page.Cursor = &next
	}
}

func TestStoredHolders(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		access := accessv1.NewAccessServiceClient(api.conn)
		api.permission("read")
		api.role("reader", "read")
		api.role("empty")
		api.role("limited", "read")
		do(api, access.SetRoleConditions, &accessv1.SetRoleConditionsRequest{ProjectName: project, Role: "limited", Conditions: []string{"amount <= 5"}})
		for _, group := range [][]string{{"group:inner", "anna"}, {"group:outer", "group:inner", "anna"}} {
			do(api, access.CreateGroup, &accessv1.CreateGroupRequest{ProjectName: project, Name: group[0]})
			do(api, access.AddGroupMembers, &accessv1.AddGroupMembersRequest{ProjectName: project, Name: group[0], Members: group[1:]})
		}
		api.grant("anna", "/w", nil, []string{"empty", "limited"})
		api.grant("anna", "/other", []string{"read"}, nil)
		api.grant("ben", "/*/a/b", nil, []string{"reader"})
		api.grant("carl", "/w/shut", nil, []string{"empty"})
		api.grant("group:outer", "/w/a", nil, []string{"empty"})
		do(api, api.GrantUserPermissionsAndRolesOnResource, &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
			ProjectName: project, Everyone: true, ResourceUri: "/w/public", Roles: []string{"empty"},
		})
		do(api, changesv1.NewChangesServiceClient(api.conn).CloseResource, &changesv1.CloseResourceRequest{ProjectName: project, ResourceUri: "/w/shut"})
		if _, err := api.stop(api.ctx, "anna"); err != nil {
			t.Fatal(err)
		}

		const own = "anna /w: empty limited [] stopped"
		for req, want := range map[*accessv1.ListHoldersRequest][]string{
			{ResourceUri: "/w/a"}:                     {own, "group:outer /w/a: empty []"},
			{ResourceUri: "/w/a", IncludeBelow: true}: {own, "ben /*/a/b: reader []", "group:outer /w/a: empty []"},
			{ResourceUri: "/w/a", ExpandGroups: true}: {
				"anna /w/a: empty [group:inner group:outer] stopped", "anna /w/a: empty [group:outer] stopped", own,
			},
			{ResourceUri: "/w/a", IncludeBelow: true, Permission: "read"}: {"anna /w: limited [] stopped", "ben /*/a/b: reader []"},
			{ResourceUri: "/w/public", Role: "empty"}:                     {" /w/public: empty [] everyone", "anna /w: empty [] stopped"},
			{ResourceUri: "/w/shut/x"}:                                    {"carl /w/shut: empty []"},
		} {
			req.ProjectName, req.Stored, req.AcceptClosedResources = project, true, true
			got := allStoredHolders(t, func(page *paginationv1.PaginationRequest) *accessv1.ListHoldersResponse {
				req.Pagination = page
				return do(api, access.ListHolders, req)
			})
			if !slices.Equal(got, want) {
				t.Errorf("%v:\n got %q\nwant %q", req, got, want)
			}
		}

		ofAnna := do(api, access.ListResources, &accessv1.ListResourcesRequest{
			ProjectName: project, PrincipalId: "anna", Below: "/w", Stored: true, AcceptClosedResources: true,
		})
		if !ofAnna.Holders[0].Stopped || !slices.Equal(ofAnna.ClosedResources, []string{"/w/shut"}) {
			t.Errorf("the grants of anna do not say what restricts them: %v", ofAnna)
		}

		_, err := access.ListHolders(api.ctx, &accessv1.ListHoldersRequest{
			ProjectName: project, ResourceUri: "/w", Permission: "read", Stored: true, ActorId: "agent:a",
		})
		wantReason(t, err, "FIELDS_EXCLUSIVE")
	})
}
