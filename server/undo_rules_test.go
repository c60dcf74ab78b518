package server

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// ruleRequest is story.make for requirements and stops on resources, as in "stop-on all /a read,write" or "require read member /ws/*".
func (s *story) ruleRequest(words []string) proto.Message {
	s.t.Helper()
	verb, a, b, c := words[0], words[1], words[2], words[3]
	who, permissions := strings.TrimPrefix(a, "all"), strings.FieldsFunc(c, func(r rune) bool { return r == ',' })
	switch required := []*permissionsv1.Requirement{{Permission: b, On: c}}; verb {
	case "stop-on":
		return &accessv1.StopOnResourceRequest{PrincipalId: who, Everyone: who == "", ResourceUri: b, Permissions: permissions}
	case "start-on":
		return &accessv1.StartOnResourceRequest{PrincipalId: who, Everyone: who == "", ResourceUri: b, Permissions: permissions}
	case "remove-stops":
		return &changesv1.RemoveResourceRequest{ResourceUri: a, RemoveStops: true}
	case "require":
		return &accessv1.UpdatePermissionRulesRequest{Permission: a, AddRequirements: required}
	case "unrequire":
		return &accessv1.UpdatePermissionRulesRequest{Permission: a, RemoveRequirements: required}
	case "reserve", "release":
		return &accessv1.UpdatePermissionRulesRequest{Permission: a, Reserved: new(verb == "reserve")}
	case "rename-permission":
		return &permissionsv1.UpdatePermissionRequest{Name: a, NewName: b}
	case "delete-permission":
		return &permissionsv1.DeletePermissionRequest{Name: a}
	case "give":
		return &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{UserId: a, ResourceUri: b, Permissions: permissions}
	case "take":
		return &permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{UserId: a, ResourceUri: b, Permissions: permissions}
	}
	s.t.Fatalf("unknown verb %q", verb)
	return nil
}

// storedRestrictions lists stops as "anna!/a" or "all!/a:read", and rules as "read<member/ws/*" or "reserved read".
func storedRestrictions(p *fsm.Project) (all []string) {
	for stop := range p.ResourceStops("/", fsm.ResourceStop{}) {
		text := strings.Replace(stop.Principal, fsm.Everyone, "all", 1) + "!" + stop.URI
		if stop.All {
			all = append(all, text)
		}
		for _, permission := range stop.Permissions {
			all = append(all, text+":"+permission.Name)
		}
	}
	for permission := range p.Permissions("") {
		for _, required := range p.Requirements(permission) {
			all = append(all, permission.Name+"<"+required.Name+required.On)
		}
		if permission.Reserved {
			all = append(all, "reserved "+permission.Name)
		}
	}
	return all
}

func TestUndoStopsOnResources(t *testing.T) {
	t.Parallel()
	const lost = "stop-on a /x; *start-on a /x; start-on a /x; " // the stop cannot be restored
	for _, c := range []undoCase{
		{"the stop of all permissions", "stop-on a /x read; *stop-on a /x", "", "a!/x:read"},
		{"a limited stop", "stop-on a /x; *stop-on a /x read", "", "a!/x"},
		{"all are lifted", "stop-on a /x; stop-on a /x read; *start-on a /x", "", "a!/x, a!/x:read"},
		{"stopped again", "*stop-on all /x; stop-on all /x", "CHANGED_SINCE", "all!/x"},
		{"a stop in the project is another one", "*stop-on a /x; stop a", "", "stopped a"},
		{"a leaver", "grant a /x; stop-on a /x; *start-on a /x; remove a", "", "a!/x"},
		{"a leaver of the resource", "grant a /x; stop-on a /x; *start-on a /x; remove-from a /x", "", "a!/x"},
		{"a removed resource", "grant a /x; stop-on a /x; *start-on a /x; remove /x", "", "a!/x"},
		{"a removal with its stops", "grant a /x; stop-on a /x/y; stop-on all /x read; *remove-stops /x", "", "a /x, all!/x:read, a!/x/y"},
		{"a move", "grant a /x; stop-on a /x/y; *move /x /z", "", "a /x, a!/x/y"},
		{"a move onto a stop", "grant a /x; stop-on a /x; stop-on a /z; *move /x /z", "", "a /x, a!/x, a!/z"},
		{"a move under a later stop", "grant a /x; *move /x /z/y; stop-on all /z", "MOVED_SINCE", "a /z/y, all!/z"},
		{"a stop follows a move", "*stop-on a /x/y; move /x /z", "", ""},
		{"a lifted stop follows a move", "grant a /x; stop-on a /x/y read; *start-on a /x/y; move /x /z", "", "a /z, a!/z/y:read"},
		{"another stop is moved onto it", "stop-on a /x; *stop-on a /z; move /x /z", "CHANGED_SINCE", "a!/z"},
		{"a lifted stop follows a rename", "provision u; stop-on corp/u /x; *start-on corp/u /x; rename u v", "", "corp/v!/x"},
		{"a stop follows a rename", "provision u; *stop-on corp/u /x; rename u v", "", "corp/u!/x"},
		{"a stop follows a rename, and moves to a longer path",
			"provision u; *stop-on corp/u /x; rename u v; move /x /z/y; move /z /x", "", "corp/u!/x/y"},
		{"a lifted stop follows moves to a shorter path, and a rename and back",
			"provision u; grant a /x/y; stop-on corp/u /x/y; *start-on corp/u /x/y; move /x/y /z; move /z /x; rename u v; rename v u", "", "a /x, corp/u!/x"},
		{"a rename to a stopped name", "provision u; stop-on corp/u /x; *stop-on corp/v /x; rename u v", "CHANGED_SINCE", "corp/u!/x, corp/v!/x"},
		{"its permission returns", "create-permission p; stop-on a /x p; *start-on a /x; *delete-permission p", "", "a!/x:p, permission p"},
		{"its permission is gone", "create-permission p; stop-on a /x p; *start-on a /x; delete-permission p", "REMOVED_SINCE", ""},
		{"its permission goes", "*create-permission p; *stop-on a /x p", "", ""},
		{"its permission is in use", "*create-permission p; stop-on a /x p", "IN_USE", "a!/x:p, permission p"},

		{"access that a lost stop limited", lost + "grant a /x/y; *revoke a /x/y", "CHANGED_SINCE CHANGED_SINCE", ""},
		{"access through a group", lost + "grant group:g /; *revoke group:g /", "CHANGED_SINCE CHANGED_SINCE", ""},
		{"access through a link", lost + "link /x/y /p; grant a /p; *revoke a /p", "CHANGED_SINCE CHANGED_SINCE", "/x/y>/p"},
		{"a link into it", lost + "link /c /x/y; *unlink /c /x/y", "CHANGED_SINCE CHANGED_SINCE", ""},
		{"another stop", lost + "*stop-on all /x/y", "CHANGED_SINCE CHANGED_SINCE", "all!/x/y"},
		{"access of others, and elsewhere", lost + "grant b /x; grant a /z; *revoke b /x; *revoke a /z", "CHANGED_SINCE", "a /z, b /x"},
		{"a lost stop in the project", "stop a; *start a + stop-on a /x; start a", "CHANGED_SINCE CHANGED_SINCE", "a!/x"},
	} {
		t.Run(c.name, func(t *testing.T) { c.run(t, fsm.MaxLevel) })
	}
}

func TestUndoRules(t *testing.T) {
	t.Parallel()
	const p, lost = "create-permission p; ", "create-permission p; require read p; *unrequire read p; unrequire read p; "
	for _, c := range []undoCase{
		{"a requirement", p + "require read p /*; *require read p", "", "read<p/*, permission p"},
		{"a removed requirement", p + "require read p /*; *unrequire read p /*; rename-permission p q", "", "read<q/*, permission q"},
		{"required again", p + "*require read p; require read p", "CHANGED_SINCE", "read<p, permission p"},
		{"reserved", p + "reserve p; *release p; *reserve read", "", "reserved p, permission p"},
		{"listed in a scoped role meanwhile", p + "reserve read + require read p; *release read + unrequire read p; *grant-in a /x /x", "",
			"read<p, reserved read, permission p"},
		{"reversed", p + "require read p; *unrequire read p; *require p read", "", "read<p, permission p"},
		{"reversed by others", p + "require read p; *unrequire read p; require p read", "CHANGED_SINCE", "p<read, permission p"},
		{"a deletion", p + "require p read; reserve p; *delete-permission p", "", "p<read, reserved p, permission p"},
		{"a deletion with what it required", p + "create-permission q; require p q; *delete-permission p; *delete-permission q", "", "p<q, permission p, permission q"},
		{"what it required is gone", p + "create-permission q; require p q; *delete-permission p; delete-permission q", "REMOVED_SINCE", ""},
		{"a required permission is replaced", p + "require read p; *unrequire read p; *delete-permission p; *create-permission p; *require read p /*", "",
			"read<p, permission p"},
		{"a creation with its use", "*create-permission p; *create-permission q; *require q p; *require read q", "", ""},
		{"an undeletion, and a role that had it", p + "create-permission q; create-role r p; delete-permission p; *undo 4; *require read p; *create-role r q", "",
			"role r, permission q"},
		{"a creation that is required", "*create-permission p; require read p", "IN_USE", "read<p, permission p"},
		{"a role that a lost requirement limited", lost + "grant a /x; *revoke a /x", "CHANGED_SINCE CHANGED_SINCE", "permission p"},
		{"an unrelated permission", lost + "create-permission q; give a /x q; *take a /x q", "CHANGED_SINCE", "a /x, permission p, permission q"},
		{"a permission inside a resource that stays open", p + "require read p; give a / p; grant a /x; close /x; *open /x + revoke a /x; open /x",
			"CHANGED_SINCE CHANGED_SINCE", "a /, read<p, permission p"},
	} {
		t.Run(c.name, func(t *testing.T) { c.run(t, fsm.MaxLevel) })
	}
}

func TestTenantsCannotUndoWhatTheProductImposes(t *testing.T) {
	t.Parallel()
	w := newTenantWorld(t, project)
	w.setUpIn(project, "", `{"createPermission": {"name": "plan"}}, {"updatePermissionRules": {"permission": "plan", "reserved": true}}`)
	for _, change := range []string{
		`{"stopOnResource": {"everyone": true, "resourceUri": "/ws/1"}}`, `{"startOnResource": {"everyone": true, "resourceUri": "/ws/1"}}`,
		`{"grant": {"everyone": true, "resourceUri": "/ws/1", "permissions": ["plan"]}}`,
		`{"revoke": {"everyone": true, "resourceUri": "/ws/1", "permissions": ["plan"]}}`,
	} {
		w.setUpIn(project, "", change+`, {"stopOnResource": {"principalId": "anna", "resourceUri": "/ws/1/docs"}}`)
		undo := w.undoLast()
		w.expect(w.key, undo+" -> UNDO_CONFLICT", undo+`, "skipConflicts": true -> on the whole project`)
		if stop := w.view().Project.ResourceStop("anna", "/ws/1/docs"); !stop.All {
			t.Errorf("after %s, the tenant has lifted the project's stop of anna", change)
		}
		w.setUpIn(project, "", `{"startOnResource": {"principalId": "anna", "resourceUri": "/ws/1/docs"}}`)
	}
	w.expect(w.key, `AccessService/StopOnResource "principalId": "carl", "resourceUri": "/ws/1"`)
	w.expect(w.key, w.undoLast()+" -> RESOURCE_STOP")
	if got := fmt.Sprint(storedRestrictions(w.view().Project)); got != "[reserved plan]" {
		t.Errorf("it leaves %s", got)
	}
}
