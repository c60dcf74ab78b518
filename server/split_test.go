package server

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// newSplitWorld has the permission write in a role, a grant and a stop, with a requirement.
func newSplitWorld(api *apiClient) *tenantWorld {
	w := newRulesWorld(api)
	w.grant("anna", "/ws", []string{"plan"}, nil)
	w.grant("ben", ownTenant+"/a", []string{"write", "plan"}, nil)
	w.grant("cleo", ownTenant, []string{"write"}, nil)
	w.apply(
		changeWith(&accessv1.UpdatePermissionRulesRequest{Permission: "write", AddRequirements: requirementsOf("plan")}),
		changeWith(&accessv1.StopOnResourceRequest{PrincipalId: "anna", ResourceUri: otherTenant, Permissions: []string{"write"}}),
		changeWith(&accessv1.CreateScopedRoleRequest{Scope: ownTenant, Name: "author", Permissions: []string{"write"}}))
	return w
}

func splitOfWrite() *accessv1.SplitPermissionRequest {
	return &accessv1.SplitPermissionRequest{Permission: "write", NewName: "triage"}
}

func (w *tenantWorld) split(req *accessv1.SplitPermissionRequest) *accessv1.SplitPermissionResponse {
	w.t.Helper()
	return sendAs[*accessv1.SplitPermissionResponse](w, w.ctx, req)
}

// splitHolders lists who has a permission among those of newSplitWorld.
func (w *tenantWorld) splitHolders(permission string) string {
	var all []string
	for _, principal := range []string{"anna", "ben", "cleo"} {
		for _, uri := range []string{ownTenant + "/a", otherTenant} {
			if w.allowed(principal, uri, permission) {
				all = append(all, principal+" "+uri)
			}
		}
	}
	return strings.Join(all, ", ")
}

func TestSplitPermission(t *testing.T) {
	bothProtocols(t, func(t *testing.T, api *apiClient) {
		w := newSplitWorld(api)
		want, counts := w.splitHolders("write"), &accessv1.SplitCounts{Roles: 1, ScopedRoles: 1, Grants: 2, Stops: 1}
		w.rejects(w.key, splitOfWrite(), "PERMISSION_MISSING")
		w.rejects(w.ctx, &accessv1.SplitPermissionRequest{Permission: "write", NewName: "read"}, "PERMISSION_EXISTS")
		w.rejects(w.ctx, &accessv1.SplitPermissionRequest{Permission: "none", NewName: "triage"}, "PERMISSION_NOT_FOUND")
		dryRun := splitOfWrite()
		dryRun.DryRun = true
		if got := w.split(dryRun); got.More || !proto.Equal(got.Counts, counts) || w.splitHolders("triage") != "" {
			t.Fatalf("the dry run says %v", got)
		}

		done := w.split(splitOfWrite())
		if got := w.splitHolders("triage"); got != want || want != "anna /ws/1/a, ben /ws/1/a" || !proto.Equal(done.Counts, counts) || len(done.Permission.Requirements) != 1 {
			t.Fatalf("%q have it, and %q the old one: %v", got, want, done)
		}
		if again := w.split(splitOfWrite()); again.More || again.Counts != nil || again.Revision != done.Revision || again.Permission.GetId() != done.Permission.Id {
			t.Errorf("a repetition gets %v", again)
		}

		// The copies go with the permission, wherever they are by now.
		w.apply(changeWith(&changesv1.MoveResourceRequest{ResourceUri: otherTenant, NewResourceUri: "/ws/9"}))
		w.apply(changeWith(&accessv1.StartOnResourceRequest{PrincipalId: "anna", ResourceUri: "/ws/9", Permissions: []string{"write"}}))
		sendAs[proto.Message](w, w.ctx, &changesv1.UndoRequest{Revisions: []uint64{done.Revision}})
		w.rejects(w.ctx, &permissionsv1.GetPermissionRequest{Name: "triage"}, "PERMISSION_NOT_FOUND")
		if stops := w.listedStops(w.ctx, &accessv1.ListResourceStopsRequest{ResourceUri: "/"}); len(stops) > 0 || w.splitHolders("write") != want {
			t.Errorf("the undo leaves the stops %q, and %q", stops, w.splitHolders("write"))
		}
	})
}

func TestUndoAroundASplit(t *testing.T) {
	grant := func(principal, permission string) proto.Message {
		return &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{UserId: principal, ResourceUri: "/ws/7", Permissions: []string{permission}}
	}
	for _, c := range []struct {
		name          string
		before, after proto.Message // the undo is of the first, or else of the split
		conflict      string
	}{
		{"a later grant", nil, grant("dan", "triage"), "has been in use"},
		{"a later stop", nil, &accessv1.StopOnResourceRequest{PrincipalId: "dan", ResourceUri: "/ws", Permissions: []string{"triage"}}, "has been in use"},
		{"a later grant of the old one", nil, grant("dan", "write"), ""},
		{"a copied grant", grant("dan", "write"), nil, "only for the old permission"},
		{"another grant", grant("dan", "read"), nil, ""},
		{"a copied role edit", &permissionsv1.CreateRoleRequest{Name: "reader", Permissions: []string{"read", "write"}}, nil, "only for the old permission"},
		{"a copied move", &changesv1.MoveResourceRequest{ResourceUri: ownTenant + "/a", NewResourceUri: ownTenant + "/b"}, nil, "only for the old permission"},
		{"a lifted stop", &accessv1.StartOnResourceRequest{PrincipalId: "anna", ResourceUri: otherTenant}, nil, "only for the old permission"},
		{"a lifted requirement", &accessv1.UpdatePermissionRulesRequest{Permission: "write", RemoveRequirements: requirementsOf("plan")}, nil, "only for the old permission"},
		{"a deleted role", &permissionsv1.DeleteRoleRequest{Id: "editor"}, nil, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newSplitWorld(newNode(t).run().client(serviceName))
			w.role("reader", "read")
			if c.before != nil {
				sendAs[proto.Message](w, w.ctx, c.before)
			}
			undone := w.store.State().Revision
			if done := w.split(splitOfWrite()); c.before == nil {
				undone = done.Revision
				sendAs[proto.Message](w, w.ctx, c.after)
			}
			got := sendAs[*changesv1.UndoResponse](w, w.ctx, &changesv1.UndoRequest{Revisions: []uint64{undone}, SkipConflicts: true})
			if text := fmt.Sprint(got.Conflicts); (len(got.Conflicts) > 0) != (c.conflict != "") || !strings.Contains(text, c.conflict) {
				t.Errorf("got the conflicts %s", text)
			}
			if c.before != nil && (len(got.Undone) != 1 || c.conflict == "" && w.splitHolders("triage") != w.splitHolders("write")) {
				t.Errorf("%q have it, and %q the old one, after %v", w.splitHolders("triage"), w.splitHolders("write"), got)
			}
		})
	}
}
