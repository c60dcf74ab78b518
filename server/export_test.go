package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// export returns all rows in a short form, in pages of a size.
func (api *apiClient) export(below string, limit int32) (rows []string) {
	api.t.Helper()
	req := &changesv1.ExportRequest{ProjectName: project, ResourceUri: below, Pagination: &paginationv1.PaginationRequest{Limit: &limit}}
	for {
		answer, err := changesv1.NewChangesServiceClient(api.conn).Export(api.ctx, req)
		if err != nil {
			api.t.Fatal(err)
		}
		for _, r := range answer.Rows {
			who := r.PrincipalId
			if r.Everyone {
				who += "(everyone)"
			}
			text := strings.Join(slices.Concat([]string{who, r.ResourceUri + r.Group}, r.Permissions, r.Roles), " ")
			if r.Until != nil {
				text += " until " + r.Until.AsTime().Format(time.DateOnly)
			}
			rows = append(rows, text)
		}
		if answer.Pagination.GetNextCursor() == "" {
			return rows
		}
		req.Pagination.Cursor = proto.String(answer.Pagination.NextCursor)
	}
}

// An export has every grant and membership once, whatever the size of its pages.
func TestExport(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		small(api)
		change := grantOf("anna", "/project/1/a", "editor")
		change.Until = proto.String("2090-01-05")
		api.apply(change, grantOf("group:team", "/team", "reader"),
			changeWith(&accessv1.CreateGroupRequest{Name: "group:team"}), changeWith(&accessv1.CreateGroupRequest{Name: "group:all"}),
			changeWith(&accessv1.AddGroupMembersRequest{Name: "group:team", Members: []string{"anna", "ben"}}),
			changeWith(&permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{Everyone: true, ResourceUri: "/public", Roles: []string{"reader"}}),
			changeUntil("2090-01-05", &accessv1.AddGroupMembersRequest{Name: "group:all", Members: []string{"ben", "group:team"}}),
		)
		all := []string{
			"(everyone) /public reader", "anna /project/1 document.read editor", "anna /project/1/a reader", "anna /project/1/a editor until 2090-01-06", "ben /project/1/a document.read",
			"carl /project/*/drafts document.read", "group:team /team reader",
			"ben group:all until 2090-01-06", "group:team group:all until 2090-01-06", "anna group:team", "ben group:team",
		}
		for _, limit := range []int32{1, 2, 3, 7, 100} {
			if got := api.export("", limit); !slices.Equal(got, all) {
				t.Errorf("in pages of %d, it has\n%s\nwant\n%s", limit, strings.Join(got, "\n"), strings.Join(all, "\n"))
			}
		}
		if got := api.export("/project/1", 2); !slices.Equal(got, all[1:5]) {
			t.Errorf("below a resource, it has %q", got)
		}
		_, err := changesv1.NewChangesServiceClient(api.conn).Export(api.ctx, &changesv1.ExportRequest{ProjectName: project, ResourceUri: "a"})
		wantReason(t, err, "INVALID_RESOURCE_URI")
	})
}

// With its definitions, a project can be made again elsewhere. They come once, whatever the size of the pages.
func TestExportWithDefinitions(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		small(api)
		defined := &changesv1.Definitions{
			Permissions: []*permissionsv1.CreatePermissionRequest{
				{Name: "document.read"}, {Name: "document.write"}, {Name: "salary.read", Description: "See salaries", Sensitive: proto.Bool(true)},
			},
			Roles: []*permissionsv1.CreateRoleRequest{
				{Name: "chief", Description: "All", Permissions: []string{"salary.read"}, IncludedRoles: &permissionsv1.IncludedRoles{Roles: []string{"editor"}}},
				{Name: "editor", Permissions: []string{"document.read", "document.write"}, IncludedRoles: &permissionsv1.IncludedRoles{}},
				{Name: "reader", Permissions: []string{"document.read"}, IncludedRoles: &permissionsv1.IncludedRoles{}},
			},
			ConditionalRoles: []*changesv1.ConditionalRole{{
				Role: &permissionsv1.CreateRoleRequest{Name: "payer", IncludedRoles: &permissionsv1.IncludedRoles{}}, Conditions: []string{"amount >= 0", "amount <= 500"},
			}},
			Groups:          []*accessv1.CreateGroupRequest{{Name: "group:team", Description: "Us"}},
			ClosedResources: []string{"/project/1/a", "/project/1/a/b", "/project/1/a/b-c"},
		}
		api.apply(
			changeWith(defined.Permissions[2]), changeWith(defined.Roles[0]), changeWith(defined.Groups[0]),
			changeWith(&accessv1.AddGroupMembersRequest{Name: "group:team", Members: []string{"anna"}}),
			changeWith(&changesv1.CloseResourceRequest{ResourceUri: "/elsewhere"}), changeWith(defined.ConditionalRoles[0].Role),
			changeWith(&accessv1.SetRoleConditionsRequest{Role: "payer", Conditions: defined.ConditionalRoles[0].Conditions}),
		)
		for _, uri := range defined.ClosedResources {
			api.apply(changeWith(&changesv1.CloseResourceRequest{ResourceUri: uri}))
		}
		for _, limit := range []int32{1, 2, 3, 7, 100} {
			all := &changesv1.ExportResponse{}
			req := &changesv1.ExportRequest{ProjectName: project, ResourceUri: "/project/1/a", WithDefinitions: true, Pagination: &paginationv1.PaginationRequest{Limit: &limit}}
			for page := new(changesv1.ExportResponse); page.Pagination == nil || page.Pagination.NextCursor != ""; {
				req.Pagination.Cursor = proto.String(page.GetPagination().GetNextCursor())
				var err error
				if page, err = changesv1.NewChangesServiceClient(api.conn).Export(api.ctx, req); err != nil {
					t.Fatal(err)
				}
				proto.Merge(all, page)
			}
			if !proto.Equal(all.Definitions, defined) {
				t.Errorf("in pages of %d, it has %v", limit, all.Definitions)
			}
			if len(all.Rows) != 3 || all.Rows[2].Group != "group:team" {
				t.Errorf("in pages of %d, it has the rows %v", limit, all.Rows)
			}
		}
	})
}

// A live export continues after a stop, and after the deletion of the group at which a page has ended.
func TestLiveExport(t *testing.T) {
	api := newNode(t).run().localClient()
	for _, group := range []string{"group:a", "group:b"} {
		api.apply(changeWith(&accessv1.CreateGroupRequest{Name: group}), changeWith(&accessv1.AddGroupMembersRequest{Name: group, Members: []string{"anna", "ben"}}))
	}
	client := changesv1.NewChangesServiceClient(api.conn)
	req := &changesv1.ExportRequest{ProjectName: project, Live: true, Pagination: &paginationv1.PaginationRequest{Limit: proto.Int32(1)}}
	first, err := client.Export(api.ctx, req)
	if err != nil {
		t.Fatal(err)
	}
	api.apply(changeWith(&accessv1.StopPrincipalRequest{PrincipalId: "zoe"}))
	api.apply(changeWith(&accessv1.DeleteGroupRequest{Name: "group:a"}))
	req.Pagination = &paginationv1.PaginationRequest{Cursor: &first.Pagination.NextCursor}
	if rest, err := client.Export(api.ctx, req); err != nil || len(rest.Rows) != 2 || rest.Rows[0].Group != "group:b" || rest.Token == first.Token {
		t.Errorf("the second page is %v, %v", rest, err)
	}
	for _, invalid := range []*changesv1.ExportRequest{{Pagination: req.Pagination}, {Live: true, ResourceUri: "/a"}} {
		invalid.ProjectName = project
		if _, err := client.Export(api.ctx, invalid); err == nil {
			t.Errorf("%v was accepted", invalid)
		}
	}
}

// All pages come from the revision of the first one.
func TestExportOfOneRevision(t *testing.T) {
	api := newNode(t).run().localClient()
	small(api)
	client := changesv1.NewChangesServiceClient(api.conn)
	req := &changesv1.ExportRequest{ProjectName: project, Pagination: &paginationv1.PaginationRequest{Limit: proto.Int32(2)}}
	first, err := client.Export(api.ctx, req)
	if err != nil {
		t.Fatal(err)
	}
	api.revoke("carl", "/project/*/drafts", []string{"document.read"}, nil)
	api.grant("zoe", "/z", nil, []string{"reader"})
	req.Pagination.Cursor = &first.Pagination.NextCursor
	second, err := client.Export(api.ctx, req)
	if err != nil || fmt.Sprint(second.Rows[1].PrincipalId, len(second.Rows)) != "carl2" || second.Token != first.Token {
		t.Errorf("the second page is %v, %v", second, err)
	}
	req = &changesv1.ExportRequest{ProjectName: project, WithDefinitions: true, Pagination: &paginationv1.PaginationRequest{Limit: proto.Int32(1)}}
	if first, err = client.Export(api.ctx, req); err != nil {
		t.Fatal(err)
	}
	api.role("zoo")
	api.permission("zoo.visit")
	req.Pagination = &paginationv1.PaginationRequest{Limit: proto.Int32(100), Cursor: &first.Pagination.NextCursor}
	second, err = client.Export(api.ctx, req)
	if err != nil || len(second.Definitions.Permissions) != 1 || len(second.Definitions.Roles) != 2 || second.Token != first.Token {
		t.Errorf("the second page with definitions is %v, %v", second, err)
	}
}
