package server

import (
	"math/rand/v2"
	"testing"
	"time"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// TestWhatTookAccessAgreesAcrossDeletions compares the search for lost access with the evaluator in random histories that have nested and
// asserted groups, grants to everyone, included roles, and deletions of groups, roles and the permission.
func TestWhatTookAccessAgreesAcrossDeletions(t *testing.T) {
	t.Parallel()
	api := newNode(t).run().localClient()
	access, r := accessv1.NewAccessServiceClient(api.conn), rand.New(rand.NewPCG(3, 4))
	exists := map[string]bool{}
	existing := func(names ...string) (some []string) {
		for _, name := range names {
			if exists[name] && r.IntN(3) > 0 {
				some = append(some, name)
			}
		}
		return some
	}
	grant := func(holder, uri, permission, role string) func(bool) {
		return func(on bool) {
			switch permissions, roles := existing(permission), existing(role); {
			case len(permissions)+len(roles) == 0:
			case holder == "" && on:
				api.apply(changeWith(&permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{Everyone: true, ResourceUri: uri, Permissions: permissions, Roles: roles}))
			case holder == "":
				api.apply(changeWith(&permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{Everyone: true, ResourceUri: uri, Permissions: permissions, Roles: roles}))
			case on:
				api.grant(holder, uri, permissions, roles)
			default:
				api.revoke(holder, uri, permissions, roles)
			}
		}
	}
	role := func(name, included string) func(bool) {
		return func(on bool) {
			if on {
				do(api, api.CreateRole, &permissionsv1.CreateRoleRequest{
					ProjectName: project, Name: name, Permissions: existing("read"), IncludedRoles: &permissionsv1.IncludedRoles{Roles: existing(included)},
				})
			} else if exists[name] {
				do(api, api.DeleteRole, &permissionsv1.DeleteRoleRequest{ProjectName: project, Id: name})
			}
			exists[name] = on
		}
	}
	group := func(name string) func(bool) {
		return func(on bool) {
			if exists[name] = on; on {
				do(api, access.CreateGroup, &accessv1.CreateGroupRequest{ProjectName: project, Name: name})
			} else {
				do(api, access.DeleteGroup, &accessv1.DeleteGroupRequest{ProjectName: project, Name: name})
			}
		}
	}
	member := func(group, member string) func(bool) {
		return func(on bool) {
			switch {
			case !exists[group] || member != "anna" && !exists[member]:
			case on:
				do(api, access.AddGroupMembers, &accessv1.AddGroupMembersRequest{ProjectName: project, Name: group, Members: []string{member}})
			default:
				do(api, access.RemoveGroupMembers, &accessv1.RemoveGroupMembersRequest{ProjectName: project, Name: group, Members: []string{member}})
			}
		}
	}
	switches := []func(on bool){
		role("inner", ""), role("outer", "inner"), group("group:inner"), group("group:outer"), group("group:asserted"),
		member("group:inner", "anna"), member("group:outer", "group:inner"), member("group:outer", "group:asserted"),
		grant("anna", "/a", "", "inner"), grant("group:outer", "/", "read", "outer"), grant("group:asserted", "/*", "", "outer"), grant("", "/a", "", "outer"),
		func(on bool) {
			if on = on || r.IntN(2) == 0; on {
				api.permission("read")
			} else if exists["read"] {
				do(api, api.DeletePermission, &permissionsv1.DeletePermissionRequest{ProjectName: project, Name: "read"})
			}
			exists["read"] = on
		},
	}
	wasAllowed, lostAt, losses := false, "", 0
	for step := range 1000 {
		switches[r.IntN(len(switches))](r.IntN(3) > 0)
		var resp *accessv1.ExplainResponse
		await(t, "an explanation within the time limit of its history search", func() bool {
			started := time.Now()
			resp = do(api, access.Explain, &accessv1.ExplainRequest{
				ProjectName: project, PrincipalId: "anna", Groups: []string{"group:asserted"}, Permission: "read", ResourceUri: "/a/b",
			})
			return resp.GetDenial().GetRevoked() != nil || time.Since(started) < 500*time.Millisecond
		})
		if wasAllowed && !resp.Allowed {
			lostAt, losses = resp.Token, losses+1
		}
		if wasAllowed = resp.Allowed; !wasAllowed && exists["read"] && resp.Denial.Revoked.GetToken() != lostAt {
			t.Fatalf("step %d: access was lost at %q, and the denial names %v", step, lostAt, resp.Denial.Revoked)
		}
	}
	if losses < 10 {
		t.Errorf("access was lost only %d times", losses)
	}
}
