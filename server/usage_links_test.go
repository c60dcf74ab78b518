package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	usagev1 "github.com/remit-io/remit/proto/usage/v1"
	"github.com/remit-io/remit/server/internal/local"
)

func TestGrantsUsedThroughLinks(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		api.log.put(t, &fsm.PutPermission{Scope: api.scope(), ID: fsm.ID{1}, Name: "read"})
		for _, uri := range []string{"/stored", "/requested", "/unused"} { // long ago, as far as the node knows
			api.log.put(t, &fsm.PutGrant{Scope: api.scope(), Principal: "anna", URI: uri, Permissions: []fsm.ID{{1}}})
		}
		api.log.put(t, &fsm.LinkResource{Scope: api.scope(), URI: "/doc/1", Parent: "/stored/a"})
		api.allowed("anna", "/doc/1", "read")
		do(api, accessv1.NewAccessServiceClient(api.conn).Filter, &accessv1.FilterRequest{
			ProjectName: project, PrincipalId: "anna", Permission: "read", ResourceUris: []string{"/doc/2"},
			Parents: []*permissionsv1.Link{{ParentUri: "/requested"}, {ResourceUri: "/doc/3", ParentUri: "/unused"}},
		})
		unused := do(api, usagev1.NewUsageServiceClient(api.conn).ListUnusedGrants, &usagev1.ListUnusedGrantsRequest{ProjectName: project}).Grants
		if len(unused) != 1 || unused[0].ResourceUri != "/unused" {
			t.Errorf("the unused grants are %v", unused)
		}
	})
}

func TestMismatchesKeepParents(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		api.permission("read")
		api.role("viewer", "read")
		api.grant("anna", "/folder/1", nil, []string{"viewer"})
		// The other node is the same one once more, so everything counts twice.
		again := local.NewLocal(api.server.NodeInterceptor)
		api.server.Register(again)
		api.cluster.change(func(f *fakeCluster) { f.others = map[string]grpc.ClientConnInterface{idB: again} })
		compare := func(expected bool, first, last int) {
			req := &permissionsv1.CheckPermissionRequest{
				ProjectName: project, PrincipalId: "anna", Permissions: []string{"read"}, ResourceUris: []string{"/doc/7"}, Expected: &expected,
			}
			for i := first; i <= last; i++ {
				req.Parents = append(req.Parents, &permissionsv1.Link{ParentUri: fmt.Sprint("/folder/", i)})
			}
			do(api, api.Check, req)
		}
		compare(false, 1, 1)
		compare(true, 2, 2)
		compare(true, 3, 3)
		compare(true, 4, 500) // too large to keep
		api.grant("anna", "/folder/2", nil, []string{"viewer"})
		all := api.mismatches(&usagev1.GetMismatchesRequest{})
		wantStrings(t, "causes", causesOf(all),
			"2 of 1: read on /doc/7, expected false, viewer on /folder/1 ", "2 of 1: read on /doc/7, expected true, NOT_HELD")
		if t.Failed() || all.Resolved != 2 || all.IncompleteUntil == nil || len(all.Mismatches[0].Source.Links) != 1 ||
			all.Mismatches[1].Examples[0].Parents[0].ParentUri != "/folder/3" {
			t.Errorf("got %v", all)
		}
	})
}

func TestGrantsUsedByLists(t *testing.T) {
	filter := &accessv1.GetListFilterRequest{
		ProjectName: project, PrincipalId: "anna", Permission: "read", ResourceTemplate: "/doc/{id:int}",
		ParentTemplates: []*permissionsv1.Link{{ParentUri: "/team/{team:int}"}},
	}
	resources := &accessv1.ListResourcesRequest{ProjectName: project, PrincipalId: "anna", Permission: "read", Below: "/doc"}
	actorFilter, actorResources, review := proto.CloneOf(filter), proto.CloneOf(resources), proto.CloneOf(resources)
	acting := &permissionsv1.Acting{PrincipalId: "anna", ActorId: "bot"}
	actorFilter.PrincipalId, actorFilter.Acting = "", acting
	actorResources.PrincipalId, actorResources.Acting = "", acting
	review.IncludeSources = true
	for _, c := range []struct {
		request proto.Message
		used    string
	}{
		{filter, "anna /doc/1, anna /folder/1, group:g /team/1"},
		{actorFilter, "anna /doc/1, anna /folder/1, bot /, group:g /team/1"},
		{resources, "anna /doc/1, anna /doc/x, anna /folder/1"},
		{actorResources, "anna /doc/1, anna /doc/x, anna /folder/1, bot /"},
		{review, ""},
		{&accessv1.ListHeldPermissionsRequest{ProjectName: project, PrincipalId: "anna", ResourceUri: "/doc/3"}, "anna /doc/3"},
		{&accessv1.ExplainRequest{ProjectName: project, PrincipalId: "anna", Permission: "read", ResourceUri: "/doc/1"}, ""},
	} {
		api := newNode(t).ready().client(serviceName)
		api.log.put(t, &fsm.PutPermission{Scope: api.scope(), ID: fsm.ID{1}, Name: "read"})
		api.log.put(t, &fsm.PutPermission{Scope: api.scope(), ID: fsm.ID{2}, Name: "write"})
		api.apply(changeWith(&accessv1.CreateGroupRequest{Name: "group:g"}), changeWith(&accessv1.AddGroupMembersRequest{Name: "group:g", Members: []string{"anna"}}))
		used := []string{"anna /doc/1", "anna /doc/3", "anna /doc/x", "anna /folder/1", "anna /folder/2", "ben /doc/1", "bot /", "group:g /team/1"}
		for _, g := range used {
			principal, uri, _ := strings.Cut(g, " ")
			permission := fsm.ID{1}
			if uri == "/doc/3" {
				permission = fsm.ID{2}
			}
			api.log.put(t, &fsm.PutGrant{Scope: api.scope(), Principal: principal, URI: uri, Permissions: []fsm.ID{permission}})
		}
		for child, parent := range map[string]string{"/doc/2": "/folder/3", "/folder/3": "/folder/1", "/image/1": "/folder/2"} {
			api.log.put(t, &fsm.LinkResource{Scope: api.scope(), URI: child, Parent: parent})
		}
		switch access := accessv1.NewAccessServiceClient(api.conn); req := c.request.(type) {
		case *accessv1.GetListFilterRequest:
			do(api, access.GetListFilter, req)
		case *accessv1.ListResourcesRequest:
			do(api, access.ListResources, req)
		case *accessv1.ListHeldPermissionsRequest:
			do(api, access.ListHeldPermissions, req)
		case *accessv1.ExplainRequest:
			do(api, access.Explain, req)
		}
		for _, g := range do(api, usagev1.NewUsageServiceClient(api.conn).ListUnusedGrants, &usagev1.ListUnusedGrantsRequest{ProjectName: project}).Grants {
			used = slices.DeleteFunc(used, func(one string) bool { return one == g.PrincipalId+" "+g.ResourceUri })
		}
		if got := strings.Join(used, ", "); got != c.used {
			t.Errorf("%T {%[1]v} used %q, want %q", c.request, got, c.used)
		}
	}
}

func TestMovedGrantIsNotUnused(t *testing.T) {
	api := newNode(t).ready().client(serviceName)
	api.log.put(t, &fsm.PutPermission{Scope: api.scope(), ID: fsm.ID{1}, Name: "read"})
	api.log.put(t, &fsm.PutGrant{Scope: api.scope(), Principal: "anna", URI: "/a/1", Permissions: []fsm.ID{{1}}})
	api.allowed("anna", "/a/1", "read")
	api.apply(changeWith(&changesv1.MoveResourceRequest{ResourceUri: "/a", NewResourceUri: "/b"}))
	if unused := do(api, usagev1.NewUsageServiceClient(api.conn).ListUnusedGrants, &usagev1.ListUnusedGrantsRequest{ProjectName: project}).Grants; len(unused) > 0 {
		t.Errorf("the unused grants are %v", unused)
	}
}
