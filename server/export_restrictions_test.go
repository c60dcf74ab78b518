package server

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	identityv1 "github.com/remit-io/remit/proto/identity/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// exportAll returns all pages of an export as one.
func (api *apiClient) exportAll(req *changesv1.ExportRequest, limit int32) *changesv1.ExportResponse {
	api.t.Helper()
	req.ProjectName, req.Pagination = project, &paginationv1.PaginationRequest{Limit: &limit}
	all := &changesv1.ExportResponse{}
	for {
		page, err := changesv1.NewChangesServiceClient(api.conn).Export(api.ctx, req)
		if err != nil {
			api.t.Fatal(err)
		}
		if proto.Merge(all, page); page.Pagination.GetNextCursor() == "" {
			return all
		}
		req.Pagination.Cursor = &page.Pagination.NextCursor
	}
}

func (api *apiClient) exportError(req *changesv1.ExportRequest) error {
	req.ProjectName = project
	_, err := changesv1.NewChangesServiceClient(api.conn).Export(api.ctx, req)
	return err
}

// The first page names what an export leaves out. The pages are the same as without restrictions, for callers that do not know them.
func TestExportNamesDroppedRestrictions(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		small(api)
		api.grant("agent", "/agents", nil, []string{"reader"})
		api.apply(changeWith(&changesv1.CloseResourceRequest{ResourceUri: "/project/1"}), changeWith(&accessv1.StopPrincipalRequest{PrincipalId: "agent"}),
			changeWith(&accessv1.SetRoleConditionsRequest{Role: "editor", Conditions: []string{"amount <= 500"}}))
		closed, stopped, conditional := []string{"/project/1"}, []string{"agent"}, []string{"editor"}
		for _, c := range []struct {
			below           string
			withDefinitions bool
			want            *changesv1.Restrictions
		}{
			{"", false, &changesv1.Restrictions{ClosedResources: closed, StoppedPrincipals: stopped, ConditionalRoles: conditional}},
			{"/project/1", false, &changesv1.Restrictions{ClosedResources: closed, ConditionalRoles: conditional}},
			{"/project/1/a", false, &changesv1.Restrictions{ClosedResources: closed, ConditionalRoles: conditional}},
			{"/project/1/a", true, &changesv1.Restrictions{ClosedResources: closed}},
			{"/agents", false, &changesv1.Restrictions{StoppedPrincipals: stopped, ConditionalRoles: conditional}},
			{"", true, &changesv1.Restrictions{StoppedPrincipals: stopped}},
			{"/project", true, nil}, {"/project/1", true, nil},
		} {
			// The pages are merged, so what a later one repeated would be there twice.
			req := &changesv1.ExportRequest{ResourceUri: c.below, WithDefinitions: c.withDefinitions}
			if got := api.exportAll(req, 1).Restrictions; !proto.Equal(got, c.want) {
				t.Errorf("%v has %v, want %v", req, got, c.want)
			}
		}
		first, err := changesv1.NewChangesServiceClient(api.conn).Export(api.ctx,
			&changesv1.ExportRequest{ProjectName: project, Pagination: &paginationv1.PaginationRequest{Limit: new(int32(2))}})
		if err != nil || len(first.Rows) != 2 {
			t.Errorf("a first page of 2 is %v, %v", first, err)
		}
		if got := api.exportAll(&changesv1.ExportRequest{GrantsOnly: true}, 100); got.Restrictions != nil {
			t.Errorf("grants_only has %v", got.Restrictions)
		}
		want := &changesv1.Restrictions{ClosedResources: []string{"/project/1"}, StoppedPrincipals: []string{"agent"}, ConditionalRoles: []string{"editor"}}
		for _, limit := range []int32{1, 2, 100} {
			if got := api.exportAll(&changesv1.ExportRequest{AcceptRestrictions: true}, limit); !proto.Equal(got.Restrictions, want) || len(got.Rows) != 5 {
				t.Errorf("in pages of %d, it has %v", limit, got)
			}
		}
	})
}

func TestExportNamesHundredOfEachKind(t *testing.T) {
	api := newNodeForLines(t)
	changes := []*changesv1.Change{changeWith(&accessv1.StopPrincipalRequest{PrincipalId: "ben"})}
	for i := range 101 {
		changes = append(changes, changeWith(&changesv1.CloseResourceRequest{ResourceUri: fmt.Sprint("/closed/", i)}))
	}
	api.apply(changes...)
	for accept, want := range map[bool]int{false: 100, true: 101} {
		got := api.exportAll(&changesv1.ExportRequest{AcceptRestrictions: accept}, 50).Restrictions
		if len(got.GetClosedResources()) != want || len(got.GetStoppedPrincipals()) != 1 {
			t.Errorf("accepted %t: %v", accept, got)
		}
	}
}

func TestExportLinesRejectDroppedRestrictions(t *testing.T) {
	api := newNodeForLines(t)
	api.apply(changeWith(&changesv1.CloseResourceRequest{ResourceUri: "/project/1"}))
	const path = "/changes-service/v1/export?project_name=" + project
	if w := api.inLines("GET", path, nil); w.Code == http.StatusOK || !strings.Contains(w.Body.String(), "RESTRICTIONS_NOT_EXPORTED") {
		t.Errorf("status %d: %s", w.Code, w.Body)
	}
	if w := api.inLines("GET", path+"&accept_restrictions=true", nil); w.Code != http.StatusOK || strings.Count(w.Body.String(), "\n") != 5 {
		t.Errorf("accepted: status %d: %s", w.Code, w.Body)
	}
}

// grants_only has the stored grants of a resource, for a key that may read that resource and no other.
func TestExportGrantsOnly(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		small(api)
		api.apply(changeWith(&changesv1.CloseResourceRequest{ResourceUri: "/project/1"}), changeWith(&accessv1.StopPrincipalRequest{PrincipalId: "ben"}))
		team := api.keyHolding(project, api.uri(""), "principal.list")
		api.give(team, api.uri("/project/"+project+"/resource/project/1"), "principal.assignment.get")
		for _, limit := range []int32{1, 2, 100} {
			var got []string
			for _, row := range api.as(team).exportAll(&changesv1.ExportRequest{ResourceUri: "/project/1", GrantsOnly: true}, limit).Rows {
				got = append(got, row.PrincipalId+" "+row.ResourceUri)
			}
			if want := []string{"anna /project/1", "anna /project/1/a", "ben /project/1/a"}; !slices.Equal(got, want) {
				t.Errorf("in pages of %d, it has %q", limit, got)
			}
		}
		for _, req := range []*changesv1.ExportRequest{{GrantsOnly: true}, {ResourceUri: "/project", GrantsOnly: true}, {ResourceUri: "/project/1"}} {
			if err := api.as(team).exportError(req); status.Code(err) != codes.PermissionDenied {
				t.Errorf("%v: %v", req, err)
			}
		}
		wantReason(t, api.as(team).exportError(&changesv1.ExportRequest{ResourceUri: "/project/1", GrantsOnly: true, WithDefinitions: true}), "FIELDS_EXCLUSIVE")
	})
}

// A stored list has each grant that applies once, whatever the size of the pages, and whether or not it allows anything now.
func TestListStoredResources(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		small(api)
		api.role("empty")
		api.apply(changeWith(&accessv1.CreateGroupRequest{Name: "group:team"}), changeWith(&accessv1.AddGroupMembersRequest{Name: "group:team", Members: []string{"anna"}}),
			grantOf("group:team", "/", "empty"), grantOf("group:team", "/*/1/closed", "editor"), grantOf("anna", "/project/2", "editor"),
			changeWith(&permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{Everyone: true, ResourceUri: "/*/1/public", Roles: []string{"reader"}}),
			changeWith(&changesv1.CloseResourceRequest{ResourceUri: "/project/1/closed"}), changeWith(&accessv1.StopPrincipalRequest{PrincipalId: "anna"}))
		want := []string{"/project/1 by /project/1 []", "/project/1/a by /project/1/a []", "/project/1 by / [group:team]", "/project/1/public by /*/1/public []"}
		client := accessv1.NewAccessServiceClient(api.conn)
		req := &accessv1.ListResourcesRequest{ProjectName: project, PrincipalId: "anna", Below: "/project/1", Stored: true}
		for _, limit := range []int32{1, 3, 100} {
			var got []string
			for req.Pagination = (&paginationv1.PaginationRequest{Limit: &limit}); req.Pagination.Cursor == nil || *req.Pagination.Cursor != ""; {
				page, err := client.ListResources(api.ctx, req)
				if err != nil {
					t.Fatal(err)
				}
				if !page.GetStored() || len(page.ResourceUris) > 0 {
					t.Errorf("a page is %v", page)
				}
				for _, h := range page.Holders {
					got = append(got, fmt.Sprint(h.ResourceUri, " by ", h.Sources[0].ResourceUri, " ", h.Sources[0].Groups))
				}
				req.Pagination.Cursor = new(page.Pagination.GetNextCursor())
			}
			if !slices.Equal(got, want) {
				t.Errorf("in pages of %d, it has %q", limit, got)
			}
		}
		req.Pagination, req.Permission = nil, "document.read"
		_, err := client.ListResources(api.ctx, req)
		wantReason(t, err, "FIELDS_EXCLUSIVE")
	})
}

// Every organisation with SCIM has deactivated users. They are so in all its projects, and must not break a nightly export.
func TestExportWithDeactivatedUser(t *testing.T) {
	t.Parallel()
	s := newStory(t, fsm.MaxLevel)
	s.tell("provision u; grant corp/u /x")
	do(s.scim, s.PushEntry, &identityv1.PushEntryRequest{Kind: identityv1.EntryKind_USER, Id: s.users["u"], Entry: &identityv1.Entry{Name: "u", Deactivated: true}})
	for _, accept := range []bool{false, true} {
		got := s.exportAll(&changesv1.ExportRequest{AcceptRestrictions: accept}, 10)
		if len(got.Rows) != 1 || !slices.Equal(got.Restrictions.GetDeactivatedPrincipals(), []string{"corp/u"}) {
			t.Errorf("accepted %t: the export has %v", accept, got)
		}
	}
}
