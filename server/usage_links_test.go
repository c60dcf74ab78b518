package server

import (
	"fmt"
	"testing"

	"google.golang.org/grpc"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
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
