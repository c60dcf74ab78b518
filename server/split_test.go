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
		w.rejects(w.ctx, &accessv1.SplitPermissionRequest{Permission: "write", NewName: "triage", Cursor: "junk"}, "INVALID_CURSOR")
		w.rejects(w.ctx, &accessv1.SplitPermissionRequest{Permission: "write", NewName: "triage", Cursor: "read"}, "INVALID_CURSOR")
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

// Each history has a split of write. Its steps are undone unless they are marked as kept.
func TestUndoLeavesNoCopyUnreported(t *testing.T) {
	type kept struct{ proto.Message }
	const at = "/ws/7"
	grant := func(principal, permission string) proto.Message {
		return &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{UserId: principal, ResourceUri: at, Permissions: []string{permission}}
	}
	var (
		split    = splitOfWrite()
		give     = kept{&permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{UserId: "dan", ResourceUri: at, Roles: []string{"member"}}}
		revoke   = &permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{UserId: "dan", ResourceUri: at, Roles: []string{"member"}}
		stop     = kept{&accessv1.StopOnResourceRequest{PrincipalId: "dan", ResourceUri: at, Permissions: []string{"write"}}}
		start    = &accessv1.StartOnResourceRequest{PrincipalId: "dan", ResourceUri: at}
		require  = kept{&accessv1.UpdatePermissionRulesRequest{Permission: "write", AddRequirements: requirementsOf("plan")}}
		lift     = &accessv1.UpdatePermissionRulesRequest{Permission: "write", RemoveRequirements: requirementsOf("plan")}
		narrow   = kept{&permissionsv1.CreateRoleRequest{Name: "member", Permissions: []string{"read"}}}
		widen    = &permissionsv1.CreateRoleRequest{Name: "member", Permissions: []string{"read", "write"}}
		deletion = kept{&permissionsv1.DeletePermissionRequest{Name: "triage"}}
		reserve  = func(is bool) proto.Message {
			return &accessv1.UpdatePermissionRulesRequest{Permission: "write", Reserved: &is}
		}
		mark = func(is bool) proto.Message {
			return &permissionsv1.UpdatePermissionRequest{Name: "write", Sensitive: &is}
		}
	)
	for _, c := range []struct {
		name           string
		steps          []proto.Message
		reports, keeps bool // the copy, and whether dan has the new permission afterwards
	}{
		{"a stop", []proto.Message{give, stop, revoke, start, kept{split}}, true, false},
		{"a stop that is back", []proto.Message{give, stop, revoke, start, kept{split}, stop}, true, false},
		{"a requirement", []proto.Message{give, require, revoke, lift, kept{split}}, true, false},
		{"a role", []proto.Message{narrow, give, revoke, widen, kept{split}}, true, false},
		{"a stop, with a split that stays", []proto.Message{give, stop, revoke, start, split, kept{grant("eve", "triage")}}, true, false},
		{"a grant, with a split that stays", []proto.Message{grant("dan", "write"), split, kept{grant("eve", "triage")}}, true, true},
		{"a grant, with its split", []proto.Message{grant("dan", "write"), split}, false, false},
		{"a grant of a deleted copy", []proto.Message{grant("dan", "write"), kept{split}, deletion}, true, false},
		{"a role with a deleted copy", []proto.Message{narrow, widen, kept{split}, deletion}, true, false},
		{"reserved", []proto.Message{kept{reserve(true)}, reserve(false), kept{split}}, true, false},
		{"sensitive", []proto.Message{kept{mark(true)}, mark(false), kept{split}}, true, false},
		{"only a revocation", []proto.Message{give, revoke, kept{split}}, false, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newRulesWorld(newNode(t).run().client(serviceName))
			w.role("member", "read", "write")
			undo := &changesv1.UndoRequest{SkipConflicts: true}
			for _, step := range c.steps {
				if k, isKept := step.(kept); isKept {
					sendAs[proto.Message](w, w.ctx, proto.Clone(k.Message))
				} else {
					sendAs[proto.Message](w, w.ctx, proto.Clone(step))
					undo.Revisions = append(undo.Revisions, w.store.State().Revision)
				}
			}
			conflicts := fmt.Sprint(sendAs[*changesv1.UndoResponse](w, w.ctx, undo).Conflicts)
			if strings.Contains(conflicts, "only for the old permission") != c.reports || !c.reports && conflicts != "[]" {
				t.Errorf("got the conflicts %s", conflicts)
			}
			if got := w.allowed("dan", at, "triage"); got != c.keeps {
				t.Errorf("dan has the new permission: %t, with the conflicts %s", got, conflicts)
			}
		})
	}
}

func TestUnchangedSinceSeesASplit(t *testing.T) {
	w := newSplitWorld(newNode(t).run().client(serviceName))
	before := sendAs[*permissionsv1.GetPermissionResponse](w, w.ctx, &permissionsv1.GetPermissionRequest{Name: "write"}).Token
	w.split(splitOfWrite())
	revoke := func(permission string) *changesv1.ApplyRequest {
		return &changesv1.ApplyRequest{Changes: []*changesv1.Change{
			{Change: &changesv1.Change_Require{Require: &changesv1.Condition{Condition: &changesv1.Condition_UnchangedSince{UnchangedSince: before}}}},
			changeWith(&permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{UserId: "ben", ResourceUri: ownTenant + "/a", Permissions: []string{permission}}),
		}}
	}
	w.rejects(w.ctx, revoke("write"), "CHANGED_SINCE")
	sendAs[proto.Message](w, w.ctx, revoke("plan"))
}
