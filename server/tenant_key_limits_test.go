package server

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/proto/reason"
)

// expect makes calls in order. Each is a method and a request, then "->" and the reason of its error, or text of its response, or "!" and
// text that the response must lack.
func (w *tenantWorld) expect(ctx context.Context, calls ...string) {
	w.t.Helper()
	for _, call := range calls {
		call, want, _ := strings.Cut(call, " ->")
		method, request, _ := strings.Cut(call, " ")
		before := w.changes()
		response, err := w.send(ctx, method, request)
		got := protojson.Format(response)
		if err != nil {
			got = fmt.Sprint(reason.Of(err), " ", err)
		}
		want = strings.TrimSpace(want)
		wantReason, _, _ := strings.Cut(want, " ")
		absent, isAbsent := strings.CutPrefix(want, "!")
		switch {
		case err != nil && (wantReason != reason.Of(err) || !strings.Contains(got, strings.TrimPrefix(want, wantReason)) || w.changes() != before),
			err == nil && (isAbsent && strings.Contains(got, absent) || !isAbsent && !strings.Contains(got, want)):
			w.t.Errorf("%s: got %s, want %q", call, got, want)
		}
	}
}

func (w *tenantWorld) undoLast() string {
	return fmt.Sprintf(`ChangesService/Undo "revisions": [%d]`, w.store.State().Revision)
}

const (
	grantCall = "PermissionsService/GrantUserPermissionsAndRolesOnResource "
	isMissing = " -> PERMISSION_MISSING"
)

// A tenant hands out only the permissions and unscoped roles that the project lets it use, by whatever means.
func TestTenantsCannotEscalate(t *testing.T) {
	for name, forbidden := range map[string]string{"permission": `"permissions": ["pay"]`, "role": `"roles": ["payer"]`, "role scoped above": `"roles": ["boss@/ws"]`} {
		t.Run(name, func(t *testing.T) {
			w := newTenantWorld(t, project)
			content := strings.Replace(forbidden, `"roles":`, `"includedRoles": {"roles":`, 1)
			if content != forbidden {
				content += "}"
			}
			w.setUpIn(project, ownTenant, `{"createPermission": {"name": "pay"}}, {"createRole": {"name": "payer", "permissions": ["pay"]}},
				{"createScopedRole": {"scope": "/ws", "name": "boss", "permissions": ["pay"]}},
				{"createScopedRole": {"scope": "{ws}", "name": "given", `+content+`}},
				{"createScopedGroup": {"scope": "{ws}", "name": "group:pay"}}, {"grant": {"userId": "group:pay@{ws}", "resourceUri": "{ws}", `+forbidden+`}},
				{"addMembers": {"name": "group:pay@{ws}", "members": ["group:empty@{ws}"]}}, {"grant": {"userId": "ben", "resourceUri": "{ws}/pay", `+forbidden+`}}`)
			key := w.key
			if name != "role scoped above" {
				var principal string
				key, principal = w.newKey()
				viewer, _ := w.view().Project.Role("viewer")
				w.administer(principal, ownTenantPath, nil, fsm.RoleEditor)
				w.administer(principal, "/permission/read", []string{"permission.get"})
				w.administer(principal, "/role/"+viewer.ID.String(), []string{"role.get"})
				w.expect(key, `PermissionsService/ListPermissions -> read`, `PermissionsService/ListPermissions -> !pay`,
					`PermissionsService/ListRoles -> viewer`, `PermissionsService/ListRoles -> !payer`, `AccessService/Search "search": "paye" -> !payer`,
					`ChangesService/Export "resourceUri": "/ws/1", "withDefinitions": true -> !"name": "pay`)
			}
			w.expect(key,
				`AccessService/CreateScopedRole "scope": "/ws/1", "name": "new", "permissions": ["read"], "includedRoles": {"roles": ["viewer"]}`,
				`AccessService/CreateScopedRole "scope": "/ws/1", "name": "more", `+content+isMissing,
				`PermissionsService/CreateRole "name": "more@/ws/1", `+content+isMissing,
				`PermissionsService/UpdateRole "id": "new@/ws/1", `+content+isMissing,
				grantCall+`"userId": "eve", "resourceUri": "/ws/1", `+forbidden+isMissing,
				`ChangesService/Import "rows": [{"principalId": "eve", "resourceUri": "/ws/1", `+forbidden+`}]`+isMissing,
				`AccessService/AddGroupMembers "name": "group:pay@/ws/1", "members": ["eve"]`+isMissing,
				`AccessService/AddGroupMembers "name": "group:empty@/ws/1", "members": ["eve"]`+isMissing,
				`ChangesService/MoveResource "resourceUri": "/ws/1/pay", "newResourceUri": "/ws/1/elsewhere"`+isMissing,
				`ChangesService/OpenResource "resourceUri": "/ws/1/closed"`+isMissing,
				`ChangesService/MoveResource "resourceUri": "/ws/1/closed", "newResourceUri": "/ws/1/elsewhere"`+isMissing)
			for _, taking := range []string{
				`PermissionsService/RevokeUserPermissionsAndRolesOnResource "userId": "ben", "resourceUri": "/ws/1/pay", ` + forbidden,
				`PermissionsService/DeleteRole "id": "given@/ws/1"`,
				`AccessService/DeleteGroup "name": "group:pay@/ws/1"`,
			} {
				w.expect(key, taking)
				w.expect(key, w.undoLast()+isMissing)
			}
		})
	}
}

func TestTenantsUndoTheirOwnChanges(t *testing.T) {
	w := newTenantWorld(t, project)
	const export = `"resourceUri": "/ws/1", "withDefinitions": true, "acceptRestrictions": true, "pagination": {"limit": 1000}`
	exported := func() string { return protojson.Format(with(w.setUp("ChangesService/Export", export), "token", "")) }
	before := exported()
	for _, change := range []string{
		`ChangesService/RemoveResource "resourceUri": "/ws/1"`,
		`ChangesService/RemovePrincipalFromResource "principalId": "anna", "resourceUri": "/ws/1"`,
		`PermissionsService/DeleteRole "id": "reviewer@/ws/1"`,
		`PermissionsService/UpdateRole "id": "reviewer@/ws/1", "name": "critic@/ws/1", "includedRoles": {}`,
		`AccessService/SetRoleConditions "role": "reviewer@/ws/1", "conditions": ["n <= 5"]`,
		`AccessService/DeleteGroup "name": "group:eng@/ws/1"`,
		`AccessService/CreateScopedGroup "scope": "/ws/1", "name": "group:new"`,
		`AccessService/CreateScopedRole "scope": "/ws/1", "name": "new"`,
		`ChangesService/MoveResource "resourceUri": "/ws/1/docs", "newResourceUri": "/ws/1/moved"`,
	} {
		w.expect(w.key, change)
		if exported() == before {
			t.Errorf("%s changed nothing", change)
		}
		w.expect(w.key, w.undoLast())
		if now := exported(); now != before {
			t.Fatalf("after the undo of %s:\n%s\nwant\n%s", change, now, before)
		}
	}

	// By key, it undoes and sees its own changes, but not those of another key with the same name.
	namesake, principal := w.newKey()
	w.makeTenantAdmin(principal)
	w.expect(w.key, grantCall+`"userId": "first", "resourceUri": "/ws/1", "roles": ["viewer"], "reason": "mine"`)
	w.expect(namesake, grantCall+`"userId": "second", "resourceUri": "/ws/1", "roles": ["viewer"], "reason": "theirs"`)
	const holders = `AccessService/ListHolders "resourceUri": "/ws/1", "acceptClosedResources": true`
	w.expect(namesake, `HistoryService/ListEvents -> theirs`, `HistoryService/ListEvents -> !mine`,
		`ChangesService/Undo "key": "tenant", "since": "2020-01-01T00:00:00Z"`, holders+" -> first", holders+" -> !second")

	// With audit.get on its tenant, it sees who else made changes there, but not where a resource came from.
	w.administer(principal, ownTenantPath, []string{"audit.get"})
	w.setUpIn(project, otherTenant, `{"moveResource": {"resourceUri": "{ws}/public", "newResourceUri": "/ws/1/arrived"}}`)
	w.expect(namesake, `HistoryService/ListEvents -> mine`, `HistoryService/ListEvents -> /ws/1/arrived`, `HistoryService/ListEvents -> !`+otherTenant)
}

// A precondition does not tell a tenant that another one has changed the same principal.
func TestPreconditionsIgnoreOtherTenants(t *testing.T) {
	for _, condition := range []string{"unchangedSince", "effectUnchangedSince"} {
		for elsewhere, want := range map[string]string{otherTenant: "", ownTenant + "/a": " -> CHANGED_SINCE", "/ws/*/a": " -> CHANGED_SINCE"} {
			w := newTenantWorld(t, project)
			call := fmt.Sprintf(`ChangesService/Apply "changes": [{"require": {%q: %q}}, {"grant": {"userId": "anna", "resourceUri": "/ws/1", "roles": ["viewer"]}}]`,
				condition, w.grant("ben", "/", []string{"read"}, nil))
			w.grant("anna", elsewhere, []string{"write"}, nil)
			w.setUp("ChangesService/RemovePrincipalFromResource", `"principalId": "anna", "resourceUri": "/ws/10"`)
			w.expect(w.ctx, call+" -> CHANGED_SINCE")
			w.expect(w.key, call+want)
		}
	}
}

func TestKindPathsCoverOnlyUnscopedRecords(t *testing.T) {
	w := newTenantWorld(t, project)
	key, principal := w.newKey()
	for _, kind := range []string{"/role", "/group", "/permission", "/principal"} {
		w.administer(principal, kind, nil, fsm.RoleEditor)
	}
	id := w.names[ownTenant][3]
	w.setUpIn(project, ownTenant, `{"createGroup": {"name": "group:guests"}}, {"grant": {"userId": "group:guests", "resourceUri": "{ws}", "roles": ["reviewer@{ws}"]}}`)
	w.expect(key,
		`PermissionsService/UpdateRole "id": "viewer", "permissions": ["read"]`, `AccessService/CreateGroup "name": "group:new"`,
		`PermissionsService/GetRole "id": "reviewer@/ws/1"`+isMissing,
		`PermissionsService/GetRole "id": "`+id+`" -> ROLE_NOT_FOUND`,
		`PermissionsService/UpdateRole "id": "`+id+`" -> ROLE_NOT_FOUND`,
		`PermissionsService/UpdateRole "id": "viewer", "name": "reviewer@/ws/1" -> SCOPE_IMMUTABLE`,
		`PermissionsService/DeleteRole "id": "reviewer@/ws/1"`+isMissing,
		`PermissionsService/DeleteRole "id": "`+id+`"`,
		grantCall+`"userId": "eve", "resourceUri": "/ws/1", "roles": ["reviewer@/ws/1"]`+isMissing,
		`AccessService/CreateGroup "name": "group:new@/ws/1"`+isMissing,
		`AccessService/GetGroup "name": "group:eng@/ws/1"`+isMissing,
		`AccessService/DeleteGroup "name": "group:empty@/ws/1"`+isMissing,
		`AccessService/AddGroupMembers "name": "group:eng@/ws/1", "members": ["eve"]`+isMissing,
		`AccessService/AddGroupMembers "name": "group:guests", "members": ["eve"]`+isMissing,
		`HistoryService/ListEvents "pagination": {"limit": 100} -> !@/ws/1`)
	w.expect(w.ctx, `PermissionsService/GetRole "id": "`+id+`" -> reviewer@/ws/1`)
}

// A key that was given a subtree before scopes existed gains nothing until the project has a scoped role or group.
func TestSubtreeKeysGainNothingWithoutScopes(t *testing.T) {
	w := &tenantWorld{apiClient: newNode(t).ready().client(serviceName)}
	w.permission("read")
	w.grant("anna", "/ws/1", []string{"read"}, nil)
	key, principal := w.newKey()
	w.makeTenantAdmin(principal)
	calls := []string{
		`PermissionsService/CreateRole "name": "other@/ws/1"`, `AccessService/CreateGroup "name": "group:other@/ws/1"`,
		`PermissionsService/ListPermissions`, `PermissionsService/ListRoles`, `AccessService/ListHolders "resourceUri": "/ws/1"`,
		`AccessService/ListResources "principalId": "anna", "below": "/ws/1"`, `ChangesService/Export "resourceUri": "/ws/1"`,
		`AccessService/Explain "principalId": "anna", "permission": "read", "resourceUri": "/ws/1"`,
		`ChangesService/Apply "dryRun": true, "changes": [{"closeResource": {"resourceUri": "/ws/1"}}]`,
		`ChangesService/Undo "key": "tenant", "since": "2020-01-01T00:00:00Z"`,
	}
	for _, call := range calls {
		w.expect(key, call+isMissing)
	}
	w.expect(key, `HistoryService/ListEvents -> !anna`, `AccessService/Search "search": "a" -> !anna`)

	// A call that was authorized on /group is not applied to a scoped group.
	groups, principal := w.newKey()
	w.administer(principal, "/group", []string{"group.update"})
	w.onceBefore(fsm.KindPutGroup, func() { w.log.put(t, &fsm.PutScopedGroup{Scope: w.scope(), Name: "group:first@/ws/2"}) })
	_, err := w.send(groups, "AccessService/CreateGroup", `"name": "group:late@/ws/1"`)
	wantReason(t, err, "PERMISSION_MISSING", "group.update")

	w.expect(key, `HistoryService/ListEvents -> anna`)
	w.expect(key, calls...)
}

// A key with nothing but its resource can create the project's first scoped role.
func TestDenialsTellTenantsWhatToGrant(t *testing.T) {
	w := &tenantWorld{apiClient: newNode(t).ready().client(serviceName)}
	w.permission("read")
	w.role("viewer", "read")
	key, principal := w.newKey()
	w.administer(principal, ownTenantPath, nil, fsm.RoleEditor)
	w.expect(key,
		`AccessService/CreateScopedRole "scope": "/ws/1", "name": "new", "permissions": ["read"]`+isMissing+" or on '"+w.uri("/permission")+"' for all",
		`AccessService/CreateScopedRole "scope": "/ws/1", "name": "reviewer"`,
		grantCall+`"userId": "eve", "resourceUri": "/ws/1", "roles": ["viewer"]`+isMissing+" or on '"+w.uri("/role")+"' for all",
		grantCall+`"userId": "eve", "resourceUri": "/ws/1", "roles": ["reviewer@/ws/1"]`,
		`AccessService/ListGroups`+isMissing+" it is granted on the project's resource '/ws/1'",
		`AccessService/ListHolders "resourceUri": "/ws/2"`+isMissing+" on resource '"+w.uri("/project/production/resource/ws/2"))
}

func TestTenantsUseFullNamesOverREST(t *testing.T) {
	w := newTenantWorld(t, project)
	w.apiClient = w.client("REST")
	w.expect(w.key,
		`PermissionsService/GetRole "id": "reviewer@/ws/1" -> write`, `PermissionsService/GetRole "id": "reviewer@/ws/10"`+isMissing,
		`AccessService/SetRoleConditions "role": "reviewer@/ws/1", "conditions": ["n <= 5"] -> reviewer@/ws/1`,
		`AccessService/CreateScopedGroup "scope": "/ws/1/members", "name": "group:eng"`, `AccessService/GetGroup "name": "group:eng@/ws/1/members" -> /ws/1/members`,
		`AccessService/AddGroupMembers "name": "group:eng@/ws/1", "members": ["ben"]`, `AccessService/ListGroupMembers "name": "group:eng@/ws/1" -> ben`,
		`PermissionsService/GetAllAssignmentsForPrincipal "principalId": "group:eng@/ws/1" -> viewer`,
		`AccessService/DeleteGroup "name": "group:eng@/ws/10"`+isMissing, `AccessService/DeleteGroup "name": "group:eng@/ws/1"`,
		`PermissionsService/DeleteRole "id": "reviewer@/ws/1"`)
}

func TestSignedInTenantAdmin(t *testing.T) {
	w := newTenantWorld(t, project)
	w.expect(w.signIn(),
		`AccessService/CreateScopedRole "scope": "/ws/1", "name": "new", "permissions": ["read"] -> new@/ws/1`,
		`AccessService/AddGroupMembers "name": "group:eng@/ws/1", "members": ["corp/ben"]`,
		`PermissionsService/Check "principalId": "corp/ben", "resourceUris": ["/ws/1/a"], "permissions": ["read"] -> true`,
		`PermissionsService/Check "principalId": "corp/ben", "resourceUris": ["/ws/1/a", "/ws/10"], "permissions": ["read"]`+isMissing,
		`AccessService/ListResources "principalId": "anna", "below": "/ws/1/docs" -> /ws/1/docs`,
		`ChangesService/Undo "key": "corp/eve", "since": "2020-01-01T00:00:00Z" -> new@/ws/1`,
		// A provider's group has a slash before any '@', so its name cannot claim a scope.
		`AccessService/GetGroup "name": "group:corp/x@/ws/1"`+isMissing)
}
