package server

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
	"github.com/remit-io/remit/server/seed"
)

// withTenants returns a client of a project with so many tenants. The name of /ws/1 begins those of many others. A support group has a
// grant in each, and everyone has one in all others.
func withTenants(t *testing.T, tenants int) *apiClient {
	n := newNode(t).ready()
	scope, load := n.scope(), &bulkLoad{node: n}
	read, write, audit, standard := seed.NewID(), seed.NewID(), seed.NewID(), seed.NewID()
	load.add(&fsm.PutPermission{Scope: scope, ID: read, Name: "read"}, 0)
	load.add(&fsm.PutPermission{Scope: scope, ID: write, Name: "write"}, 0)
	load.add(&fsm.PutPermission{Scope: scope, ID: audit, Name: "audit"}, 0)
	load.add(&fsm.PutRole{Scope: scope, ID: standard, Name: "viewer", Permissions: []fsm.ID{read}}, 0)
	load.add(&fsm.PutGroup{Scope: scope, Name: "group:support"}, 0)
	load.add(&fsm.AddMembers{Scope: scope, Group: "group:support", Members: []string{"sam", "u1-0"}}, 0)
	for tenant := range tenants {
		ws := fmt.Sprint("/ws/", tenant)
		user := func(i int) string { return fmt.Sprintf("u%d-%d", tenant, i%20) }
		group := func(i int) string { return fmt.Sprintf("group:g%d@%s", i%5, ws) }
		roles := []fsm.ID{seed.NewID(), seed.NewID(), seed.NewID()}
		for i, id := range roles {
			load.add(&fsm.PutScopedRole{
				Scope: scope, ID: id, Name: fmt.Sprintf("r%d@%s", i, ws), Permissions: []fsm.ID{write}, Includes: &fsm.IncludedRoles{Roles: []fsm.ID{standard}},
			}, 0)
		}
		for i := range 20 {
			if i < 5 {
				load.add(&fsm.PutScopedGroup{Scope: scope, Name: group(i)}, 0)
			}
			load.add(&fsm.AddMembers{Scope: scope, Group: group(i), Members: []string{user(i)}}, everyFifthExpires(i))
		}
		for i := range 50 {
			holder, uri := user(i), fmt.Sprintf("%s/folder/%d/doc/%d", ws, i%7, i)
			if i < 10 {
				holder, uri = group(i), fmt.Sprintf("%s/folder/%d", ws, i)
			}
			load.add(&fsm.PutGrant{Scope: scope, Principal: holder, URI: uri, Roles: []fsm.ID{roles[i%3]}}, everyFifthExpires(i))
		}
		load.add(&fsm.PutGrant{Scope: scope, Principal: "group:support", URI: ws, Roles: []fsm.ID{standard}}, 0)
		if tenant != 1 { // the export of a public resource names all stopped principals of the project, since a copy would let them in
			load.add(&fsm.PutGrant{Scope: scope, Principal: fsm.Everyone, URI: ws + "/public", Roles: []fsm.ID{standard}}, 0)
		}
		load.add(&fsm.CloseResource{Scope: scope, URI: ws + "/folder/5"}, 0)
		load.add(&fsm.CloseResource{Scope: scope, URI: ws + "/folder/6"}, 0)
		load.add(&fsm.Stop{Scope: scope, Principal: user(19)}, 0)
	}
	load.apply()
	return n.localClient()
}

// TestWorkForOneTenant_Long: a call about one tenant takes at most twice the work in a project that is 50 times as large. Allocations stand
// for the work that no budget counts.
func TestWorkForOneTenant_Long(t *testing.T) {
	testsize.Slow(t)
	small, large := withTenants(t, 12), withTenants(t, 600)
	page := &paginationv1.PaginationRequest{Limit: proto.Int32(1000)}
	preview := func(req proto.Message) proto.Message {
		return &changesv1.ApplyRequest{ProjectName: project, Changes: []*changesv1.Change{changeWith(req)}, DryRun: true, Pagination: page}
	}
	export := func(req *changesv1.ExportRequest) proto.Message {
		req.ProjectName, req.ResourceUri, req.Pagination = project, "/ws/1", page
		return req
	}
	explain := func(principal, permission string) proto.Message {
		return &accessv1.ExplainRequest{ProjectName: project, PrincipalId: principal, Permission: permission, ResourceUri: "/ws/1/folder/1/doc/7"}
	}
	where := func(principal string, stored bool) proto.Message {
		return &accessv1.ListResourcesRequest{ProjectName: project, PrincipalId: principal, Below: "/ws/1", Stored: stored, AcceptClosedResources: true, Pagination: page}
	}
	who := func(stored bool) proto.Message {
		return &accessv1.ListHoldersRequest{
			ProjectName: project, ResourceUri: "/ws/1", IncludeBelow: true, ExpandGroups: true, Stored: stored, AcceptClosedResources: true, Pagination: page,
		}
	}
	for name, req := range map[string]proto.Message{
		"check": &permissionsv1.CheckPermissionRequest{
			ProjectName: project, PrincipalId: "u1-1", ResourceUris: []string{"/ws/1/folder/6/doc/7"}, Permissions: []string{"write"},
		},
		"who":                     who(false),
		"who, stored":             who(true),
		"where":                   where("u1-1", false),
		"where, of support":       where("sam", false),
		"where, stored":           where("u1-1", true),
		"explain":                 explain("u1-1", "write"),
		"explain a denial":        explain("u1-2", "write"),
		"explain what nobody has": explain("u1-2", "audit"),
		"explain a misspelt name": explain("u1-x", "write"),
		"people":                  &accessv1.ListPeopleRequest{ProjectName: project, ResourceUri: "/ws/1"},
		"search in the tenant":    &accessv1.SearchRequest{ProjectName: project, Tenant: "/ws/1", Search: "1"},
		"search a path":           &accessv1.SearchRequest{ProjectName: project, Search: "/ws/1/folder/3"},
		"search a full name":      &accessv1.SearchRequest{ProjectName: project, Search: "r0@/ws/0"},
		"describe a grant": &accessv1.DescribeGrantsRequest{
			ProjectName: project, Grants: []*accessv1.GrantName{{PrincipalId: "group:support", ResourceUri: "/ws/1"}},
		},
		"child resources":            &accessv1.ListChildResourcesRequest{ProjectName: project, ResourceUri: "/ws/1"},
		"count the grants of a role": &permissionsv1.GetRoleRequest{ProjectName: project, Id: "r0@/ws/1", CountGrants: true},
		"export":                     export(&changesv1.ExportRequest{}),
		"export with restrictions":   export(&changesv1.ExportRequest{AcceptRestrictions: true}),
		"export with definitions":    export(&changesv1.ExportRequest{AcceptRestrictions: true, WithDefinitions: true}),
		"export grants":              export(&changesv1.ExportRequest{GrantsOnly: true}),
		"export closed resources":    export(&changesv1.ExportRequest{ClosedOnly: true}),
		"preview a grant":            preview(grantRequest(project, "group:g0@/ws/1", "/ws/1", []string{"audit"})),
		"preview a grant to support": preview(grantRequest(project, "group:support", "/ws/1", []string{"write"})),
		"preview a revoke": preview(&permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{
			UserId: "group:g0@/ws/1", ResourceUri: "/ws/1/folder/0", Roles: []string{"r0@/ws/1"},
		}),
		"preview a role edit":         preview(&permissionsv1.UpdateRoleRequest{Id: "r0@/ws/1", Permissions: []string{"audit"}}),
		"preview a role's deletion":   preview(&permissionsv1.DeleteRoleRequest{Id: "r0@/ws/1"}),
		"preview a new member":        preview(&accessv1.AddGroupMembersRequest{Name: "group:g1@/ws/1", Members: []string{"u1-0"}}),
		"preview a group's deletion":  preview(&accessv1.DeleteGroupRequest{Name: "group:g1@/ws/1"}),
		"preview closing":             preview(&changesv1.CloseResourceRequest{ResourceUri: "/ws/1/folder/1"}),
		"preview a move":              preview(&changesv1.MoveResourceRequest{ResourceUri: "/ws/1/folder/5", NewResourceUri: "/ws/1/folder/1/old"}),
		"preview removing a member":   preview(&changesv1.RemovePrincipalFromResourceRequest{PrincipalId: "u1-0", ResourceUri: "/ws/1"}),
		"preview deleting the tenant": preview(&changesv1.RemoveResourceRequest{ResourceUri: "/ws/1"}),
	} {
		var steps, allocations [2]int64
		for i, api := range []*apiClient{small, large} {
			var resp proto.Message
			steps[i] = api.stepsOf(func() { resp = api.respond(req) })
			allocations[i] = int64(testing.AllocsPerRun(2, func() { api.respond(req) }))
			if applied, ok := resp.(*changesv1.ApplyResponse); ok && (applied.Effect.More || len(applied.Effect.Differences) == 0) {
				t.Errorf("%s: %v", name, applied.Effect)
			}
		}
		t.Logf("%-28s steps %6d, allocations %6d", name, steps, allocations)
		if steps[0] == 0 || steps[1] > 2*steps[0] || allocations[1] > 2*allocations[0] {
			t.Errorf("%s: %d steps and %d allocations in the small project and the large one", name, steps, allocations)
		}
	}
}

// A search for a path in a scope, or for a full name, finds that tenant's roles, groups and resources.
func TestSearchInATenant(t *testing.T) {
	api := withTenants(t, 12)
	for text, want := range map[string]string{
		"r0@/ws/1":       "[r0@/ws/1 r0@/ws/10 r0@/ws/11] [] []",
		"G3@/ws/7":       "[] [group:g3@/ws/7] []",
		"/ws/7":          "[r0@/ws/7 r1@/ws/7 r2@/ws/7] [group:g0@/ws/7 group:g1@/ws/7 group:g2@/ws/7 group:g3@/ws/7 group:g4@/ws/7] [/ws/7]",
		"/ws/7/PUB":      "[] [] [/ws/7/public]",
		"/ws/7/folder/3": "[] [] [/ws/7/folder/3]",
	} {
		found := api.respond(&accessv1.SearchRequest{ProjectName: project, Search: text}).(*accessv1.SearchResponse)
		if got := fmt.Sprint(found.Roles, found.Groups, found.ResourceUris); got != want || found.More {
			t.Errorf("%s: %s, more: %t, want %s", text, got, found.More, want)
		}
	}
}
