package server

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// A causeWorld is a project in which anna's access to one document comes and goes for every reason.
type causeWorld struct {
	*apiClient
	random  *rand.Rand
	request *accessv1.ExplainRequest
}

func newCauseWorld(t *testing.T, seed uint64) *causeWorld {
	w := &causeWorld{apiClient: newNode(t).run().localClient(), random: rand.New(rand.NewPCG(seed, 5))}
	w.applyJSON(`{"create_permission": {"name": "read"}}, {"create_permission": {"name": "pass"}},
		{"create_role": {"name": "viewer", "permissions": ["read", "pass"]}}, {"create_role": {"name": "small", "permissions": ["read", "pass"]}},
		{"set_role_conditions": {"role": "small", "conditions": ["amount <= 5"]}},
		{"create_group": {"name": "group:inner"}}, {"create_group": {"name": "group:outer"}},
		{"link_resource": {"resource_uri": "/a/b", "parent_uri": "/f/g"}}, {"grant": {"user_id": "anna", "roles": ["viewer"], "resource_uri": "/f"}},
		{"set_principal_name": {"principal_id": "anna", "display_name": "Anna"}}`)
	w.request = &accessv1.ExplainRequest{ProjectName: project, PrincipalId: "anna", Permission: "read", ResourceUri: "/a/b/c"}
	return w
}

func (w *causeWorld) pick(from ...string) string { return from[w.random.IntN(len(from))] }

// change makes a random change, which the node may reject.
func (w *causeWorld) change() {
	uri, holder := w.pick("/a", "/a/b", "/a/b/c", "/f", "/f/g"), w.pick("anna", "anna", "group:inner", "group:outer", "")
	role, permission, group := w.pick("viewer", "small"), w.pick("read", "pass"), w.pick("group:inner", "group:outer")
	grant := &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{UserId: holder, Everyone: holder == "", ResourceUri: uri, Roles: []string{role}}
	if w.random.IntN(3) == 0 {
		grant.Roles, grant.Permissions = nil, []string{permission}
	}
	members, child := []string{w.pick("anna", "anna", "group:inner")}, w.pick("/a/b", "/a/b/c")
	stopped, limitedTo := w.pick("anna", ""), []string{permission}[:w.random.IntN(2)]
	requirement := []*permissionsv1.Requirement{{Permission: "pass"}}
	if w.random.IntN(3) == 0 {
		requirement = []*permissionsv1.Requirement{{Any: []*permissionsv1.Alternative{{Permission: "pass"}, {Conditions: []string{"amount <= 5"}}}}}
	}
	choices := []proto.Message{
		grant, grant, grant, grant, nil, nil, nil,
		&accessv1.AddGroupMembersRequest{Name: group, Members: members}, &accessv1.AddGroupMembersRequest{Name: group, Members: members},
		&accessv1.RemoveGroupMembersRequest{Name: group, Members: members}, &accessv1.RemoveGroupMembersRequest{Name: group, Members: members},
		&accessv1.DeleteGroupRequest{Name: group}, &accessv1.CreateGroupRequest{Name: group}, &accessv1.CreateGroupRequest{Name: group},
		&changesv1.CloseResourceRequest{ResourceUri: uri}, &changesv1.OpenResourceRequest{ResourceUri: uri},
		&changesv1.LinkResourceRequest{ResourceUri: child, ParentUri: "/f/g"}, &changesv1.UnlinkResourceRequest{ResourceUri: child, ParentUri: "/f/g"},
		&permissionsv1.UpdateRoleRequest{Id: role, Permissions: []string{permission}},
		&permissionsv1.DeleteRoleRequest{Id: "viewer"}, &permissionsv1.CreateRoleRequest{Name: "viewer", Permissions: []string{"read", "pass"}},
		&accessv1.StopPrincipalRequest{PrincipalId: "anna"},
		&accessv1.StopOnResourceRequest{PrincipalId: stopped, Everyone: stopped == "", ResourceUri: uri, Permissions: limitedTo},
		&accessv1.UpdatePermissionRulesRequest{Permission: "read", AddRequirements: requirement},
		&accessv1.UpdatePermissionRulesRequest{Permission: "read", RemoveRequirements: requirement},
	}
	if chosen := choices[w.random.IntN(len(choices))]; chosen != nil {
		_, _ = w.tryToApply(changeWith(chosen))
	} else {
		_, _ = w.tryToApply(w.revocations()...)
	}
}

// revocations take most grants away at once, so that anna often has no access left.
func (w *causeWorld) revocations() (all []*changesv1.Change) {
	roles := []string{w.pick("viewer", "viewer", "small")}
	for _, holder := range []string{"anna", "anna", "group:inner", "group:outer", ""} {
		if w.random.IntN(3) == 0 {
			continue
		}
		for _, uri := range []string{"/a", "/a/b", "/a/b/c", "/f", "/f/g"} {
			all = append(all, changeWith(&permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{
				UserId: holder, Everyone: holder == "", ResourceUri: uri, Permissions: []string{"read", "pass"}, Roles: roles,
			}))
		}
	}
	return all
}

// remove takes away the obstacle that the facts of a cause describe, and nothing else.
func (w *causeWorld) remove(cause *accessv1.DenialCause) {
	f := cause.Facts
	switch cause.Code {
	case "STOPPED":
		w.apply(changeWith(&accessv1.StartPrincipalRequest{PrincipalId: f.PrincipalId}))
	case "STOPPED_ON_RESOURCE":
		w.apply(changeWith(&accessv1.StartOnResourceRequest{
			PrincipalId: f.Stop.PrincipalId, Everyone: f.Stop.Everyone, ResourceUri: f.On, Permissions: f.Stop.Permissions,
		}))
	case "CLOSED":
		w.apply(changeWith(&changesv1.OpenResourceRequest{ResourceUri: f.On}))
	case "CONDITION_NOT_MET":
		w.request.Values = map[string]string{f.Condition.Name: "1"}
	case "GRANT_REVOKED":
		grant := &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{UserId: f.Holder, Everyone: f.Holder == "", ResourceUri: f.On, Roles: []string{f.Role}}
		if f.Role == "" {
			grant.Roles, grant.Permissions = nil, []string{f.Permission}
		}
		w.apply(changeWith(grant))
	case "LEFT_GROUP":
		w.apply(changeWith(&accessv1.AddGroupMembersRequest{Name: f.Group, Members: []string{f.Holder}}))
	case "UNLINKED":
		w.apply(changeWith(&changesv1.LinkResourceRequest{ResourceUri: f.On, ParentUri: f.ParentUri}))
	case "ROLE_CHANGED":
		w.apply(changeWith(&permissionsv1.UpdateRoleRequest{Id: f.Role, Permissions: []string{"read", "pass"}}))
	case "GROUP_DELETED", "ROLE_DELETED":
		undo := &changesv1.UndoRequest{ProjectName: project, Revisions: []uint64{f.Event.Revision}}
		if _, err := changesv1.NewChangesServiceClient(w.conn).Undo(w.ctx, undo); err != nil { // its name is in use again
			w.grant(f.PrincipalId, f.ResourceUri, []string{f.Permission}, nil)
		}
	case "NOT_GRANTED", "REQUIREMENT_NOT_MET":
		w.grant(f.PrincipalId, f.ResourceUri, []string{f.Permission}, nil)
	default:
		w.t.Fatalf("unexpected cause %v", cause)
	}
}

func obstacleOf(cause *accessv1.DenialCause) string {
	return fmt.Sprint(cause.GetCode(), " ", cause.GetMessage())
}

// TestRemovingACauseChangesTheExplanation removes the cause of each denial in random histories, until the check is allowed.
func TestRemovingACauseChangesTheExplanation(t *testing.T) {
	t.Parallel()
	seen := map[string]int{}
	for seed := range testsize.Of[uint64](60, 600) {
		w := newCauseWorld(t, seed)
		for step := range 80 {
			w.request.Values = map[string]string{"amount": "9"}
			wasAllowed := w.explainInTime(w.request).Allowed
			w.change()
			resp := w.explainInTime(w.request)
			if wasAllowed && resp.Cause.GetCode() == "NOT_GRANTED" {
				t.Fatalf("seed %d, step %d: the cause does not name the change that denied: %v", seed, step, resp)
			}
			// Some obstacles stay, so that later changes meet them.
			for resp.Cause != nil && w.random.IntN(2) > 0 {
				cause := resp.Cause
				seen[cause.Code]++
				isBlamed := func(r *accessv1.RequirementResult) bool { return !r.Met && r.RequiredBy == cause.Facts.RequiredBy }
				if cause.Facts.RequiredBy != "" && !slices.ContainsFunc(resp.Requirements, isBlamed) {
					t.Fatalf("seed %d, step %d: a met requirement is blamed: %v", seed, step, resp)
				}
				w.remove(cause)
				if resp = w.explainInTime(w.request); obstacleOf(resp.Cause) == obstacleOf(cause) {
					t.Fatalf("seed %d, step %d: the cause has outlasted its obstacle: %v", seed, step, resp)
				}
			}
			if resp.Allowed != (resp.Cause == nil) {
				t.Fatalf("seed %d, step %d: the cause contradicts the decision: %v", seed, step, resp)
			}
		}
	}
	for _, code := range []string{
		"STOPPED", "STOPPED_ON_RESOURCE", "CLOSED", "CONDITION_NOT_MET", "REQUIREMENT_NOT_MET", "GRANT_REVOKED", "LEFT_GROUP", "UNLINKED",
		"ROLE_CHANGED", "GROUP_DELETED", "ROLE_DELETED", "NOT_GRANTED",
	} {
		if seen[code] == 0 {
			t.Errorf("no denial had the cause %s: %v", code, seen)
		}
	}
	t.Log(seen)
}
