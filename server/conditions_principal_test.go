package server

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// withDrafts creates the role member, which reads its own documents and published ones, through the roles author and public.
func withDrafts(api *apiClient) accessv1.AccessServiceClient {
	api.permission("read")
	api.role("author", "read")
	api.role("public", "read")
	api.apply(
		changeWith(&accessv1.SetRoleConditionsRequest{Role: "author", Conditions: []string{"author is principal"}}),
		changeWith(&permissionsv1.CreateRoleRequest{Name: "member", IncludedRoles: &permissionsv1.IncludedRoles{Roles: []string{"author", "public"}}}),
		changeWith(&accessv1.SetRoleConditionsRequest{Role: "public", Conditions: []string{"status != draft"}}))
	return accessv1.NewAccessServiceClient(api.conn)
}

func TestHoldersNamedByValues(t *testing.T) {
	t.Parallel()
	api := newNode(t).ready().client("local")
	access := withDrafts(api)
	for i := range 40 { // so many that members share what is known of their groups
		group := fmt.Sprint("group:", i)
		api.apply(changeWith(&accessv1.CreateGroupRequest{Name: group}), changeWith(&accessv1.AddGroupMembersRequest{Name: group, Members: []string{"al", "anna", "ben"}}))
	}
	api.grant("group:1", "/team", nil, []string{"member"})
	api.grant("group:1", "/mixed", nil, []string{"member"})
	api.grant("al", "/mixed", []string{"read"}, nil)
	api.grant("group:1", "/plain", []string{"read"}, nil)
	api.grant("agent", "/", nil, []string{"member"})
	api.apply(changeWith(&permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{Everyone: true, ResourceUri: "/all", Roles: []string{"member"}}))
	r := rand.New(rand.NewPCG(1, 20))
	for _, c := range []struct{ uri, actor, author, status, want string }{
		{"/team", "", "anna", "draft", "[anna]"}, {"/team", "", "zoe", "draft", "[]"}, {"/mixed", "", "anna", "draft", "[al anna]"},
		{"/all", "", "zoe", "draft", "[zoe]"}, {"/all", "", "zoe", "final", "[agent everyone]"}, {"/all", "", "", "draft", "[]"},
		{"/plain", "agent", "anna", "draft", "[anna]"}, {"/all", "agent", "zoe", "draft", "[zoe]"}, {"/team", "other", "anna", "draft", "[]"},
	} {
		for flags := range 4 {
			var got []string
			err := pagesOf(r, func(p *paginationv1.PaginationRequest) (*paginationv1.PaginationResponse, error) {
				p.Limit = new(int32(1))
				page, err := access.ListHolders(api.ctx, &accessv1.ListHoldersRequest{
					ProjectName: project, Permission: "read", ResourceUri: c.uri, ActorId: c.actor, ExpandGroups: flags&1 > 0, IncludeBelow: flags&2 > 0,
					Values: map[string]string{"author": c.author, "status": c.status}, Pagination: p,
				})
				for _, h := range page.GetHolders() {
					got = append(got, cmp.Or(h.PrincipalId, "everyone"))
				}
				return page.GetPagination(), err
			})
			if err != nil || fmt.Sprint(got) != c.want {
				t.Errorf("%+v with flags %b: %v, %v", c, flags, got, err)
			}
		}
	}
}

func TestExplainIncludedConditions(t *testing.T) {
	t.Parallel()
	api := newNode(t).ready().client("local")
	access := withDrafts(api)
	api.apply(changeWith(&accessv1.SetRoleConditionsRequest{Role: "member", Conditions: []string{"level <= $clearance"}}))
	api.grant("anna", "/", nil, []string{"member"})
	api.grant("anna", "/below", []string{"read"}, nil)
	explain := func(status string) *accessv1.ExplainResponse {
		return do(api, access.Explain, &accessv1.ExplainRequest{
			ProjectName: project, PrincipalId: "anna", Permission: "read", ResourceUri: "/1",
			Values: map[string]string{"level": "9", "clearance": "10", "author": "ben", "status": status},
		})
	}
	if s := explain("final").Sources[0]; len(s.Roles) != 1 || fmt.Sprint(s.Roles[0].Conditions) != "[level <= $clearance status != draft]" || s.IncludedRoles[0].Name != "public" {
		t.Errorf("the source is %v", s)
	}
	var unmet []string
	for _, u := range explain("draft").Denial.UnmetConditions {
		unmet = append(unmet, u.Role.Name+": "+u.Condition)
	}
	if !slices.Equal(unmet, []string{"author: author is principal", "public: status != draft"}) {
		t.Errorf("unmet are %q", unmet)
	}
	api.apply(changeWith(&accessv1.SetRoleConditionsRequest{Role: "member", Always: true}))
	where := do(api, access.ListResources, &accessv1.ListResourcesRequest{
		ProjectName: project, PrincipalId: "anna", Permission: "read", IncludeConditional: true, IncludeSources: true,
	})
	if !slices.Equal(where.ResourceUris, []string{"/", "/below"}) || len(where.Holders[0].Sources[0].Roles) != 2 {
		t.Errorf("got %v, want both alternatives, and the unconditional grant below them", where)
	}
}

func TestRoleUpdatesKeepIncludedConditions(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		access := withDrafts(api)
		api.grant("anna", "/", nil, []string{"member"})
		role, read := do(api, api.GetRole, &permissionsv1.GetRoleRequest{ProjectName: project, Id: "member"}), []string{"read"}
		if len(role.Permissions)+len(role.IncludedRoles.Permissions) > 0 || !slices.Equal(role.IncludedRoles.ConditionalPermissions, read) {
			t.Fatalf("an older client could copy the permission from %v", role)
		}
		for _, c := range []struct {
			name     string
			included *permissionsv1.IncludedRoles
			want     bool
		}{
			{"a client that knows no included roles", nil, false},
			{"a role that was read before the conditions were set", &permissionsv1.IncludedRoles{Roles: role.IncludedRoles.Roles, Permissions: read}, false},
			{"on purpose", role.IncludedRoles, true},
			{"a later update", nil, true},
		} {
			do(api, api.UpdateRole, &permissionsv1.UpdateRoleRequest{ProjectName: project, Id: "member", Permissions: read, IncludedRoles: c.included})
			if got := do(api, access.Explain, &accessv1.ExplainRequest{ProjectName: project, PrincipalId: "anna", Permission: "read", ResourceUri: "/"}); got.Allowed != c.want {
				t.Errorf("%s: %v", c.name, got)
			}
		}
	})
}
