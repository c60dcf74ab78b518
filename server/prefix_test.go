package server

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
)

func TestListsWithAPrefix(t *testing.T) {
	t.Parallel()
	api := newNode(t).run().localClient()
	access := accessv1.NewAccessServiceClient(api.conn)
	api.applyJSON(`{"create_permission": {"name": "read"}}, {"create_group": {"name": "group:eng"}},
		{"add_members": {"name": "group:eng", "members": ["agent:1", "user:1"]}},
		{"grant": {"everyone": true, "permissions": ["read"], "resource_uri": "/ws/1/public"}}`)
	for _, principal := range []string{"agent:2", "group:eng", "group:sso", "user:2", "users"} {
		api.grant(principal, "/ws/1", []string{"read"}, nil)
	}
	who := func(request *accessv1.ListHoldersRequest) (principals, unresolved []string) {
		request.ProjectName, request.Permission, request.ResourceUri = project, "read", "/ws/1"
		request.PrincipalPrefix, request.IncludeBelow, request.ExpandGroups, request.AcceptStops, request.AcceptClosedResources = "user:", true, true, true, true
		request.Pagination = &paginationv1.PaginationRequest{Limit: proto.Int32(1)}
		for {
			resp := do(api, access.ListHolders, request)
			if resp.GetPrincipalPrefix() != "user:" {
				t.Errorf("the response does not confirm the prefix: %v", resp)
			}
			for _, h := range resp.Holders {
				principals = append(principals, h.PrincipalId)
			}
			unresolved = append(unresolved, resp.UnresolvedGroups...)
			if resp.Pagination.GetNextCursor() == "" {
				return slices.Compact(slices.Sorted(slices.Values(principals))), unresolved
			}
			request.Pagination.Cursor = &resp.Pagination.NextCursor
		}
	}
	expect := func(list string, request *accessv1.ListHoldersRequest) {
		const everyone = ""
		got, unresolved := who(request)
		if !slices.Equal(got, []string{everyone, "user:1", "user:2"}) || !slices.Equal(unresolved, []string{"group:sso"}) {
			t.Errorf("the %s list has %q, and the unresolved groups %q", list, got, unresolved)
		}
	}
	expect("effective", &accessv1.ListHoldersRequest{})
	expect("stored", &accessv1.ListHoldersRequest{Stored: true})
	api.applyJSON(`{"stop_on_resource": {"principal_id": "user:2", "resource_uri": "/ws/1/secret"}}`)
	expect("restricted", &accessv1.ListHoldersRequest{})

	people := do(api, access.ListPeople, &accessv1.ListPeopleRequest{ProjectName: project, ResourceUri: "/ws/1", PrincipalPrefix: "user:"})
	if len(people.People) != 2 || people.People[0].PrincipalId != "user:1" || people.People[1].PrincipalId != "user:2" || people.GetPrincipalPrefix() != "user:" {
		t.Errorf("the people are %v", people)
	}
}
