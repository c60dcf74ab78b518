package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// A deployedWorld is a project in which the deployment docs declares the permissions read and write, and the role writer with both. The
// permission share and the role sharer are hand-made.
type deployedWorld struct{ mappedWorld }

func newDeployedWorld(api *apiClient) deployedWorld {
	w := deployedWorld{mappedWorld{api}}
	w.change(`{"createPermission": {"name": "share"}}, {"createRole": {"name": "sharer", "permissions": ["share"]}}`)
	w.change(`{"updateDeployment": {"name": "docs", "version": {"policyDigest": "p1"}, "added": [
			{"kind": "permission", "name": "read"}, {"kind": "permission", "name": "write"}, {"kind": "role", "name": "writer"},
			{"kind": "role", "name": "writer", "part": "permission read"}, {"kind": "role", "name": "writer", "part": "permission write"}]}},
		{"createPermission": {"name": "read"}}, {"createPermission": {"name": "write"}},
		{"createRole": {"name": "writer", "permissions": ["read", "write"]}},
		{"grant": {"userId": "anna", "resourceUri": "/docs", "roles": ["writer"]}}`)
	return w
}

func (w deployedWorld) deployments() []*changesv1.Deployment {
	w.t.Helper()
	return do(w.apiClient, w.changes().ListDeployments, &changesv1.ListDeploymentsRequest{ProjectName: project}).Deployments
}

func (w deployedWorld) update(request *changesv1.UpdateDeploymentRequest) {
	w.t.Helper()
	request.ProjectName = project
	do(w.apiClient, w.changes().UpdateDeployment, request)
}

// declarations returns all that a deployment has, and the number of pages.
func (w deployedWorld) declarations(name string, limit int32) (all []*changesv1.Declaration, pages int) {
	w.t.Helper()
	request := &changesv1.ListDeclarationsRequest{ProjectName: project, Deployment: name, Pagination: &paginationv1.PaginationRequest{Limit: &limit}}
	for {
		page := do(w.apiClient, w.changes().ListDeclarations, request)
		all = append(all, page.Declarations...)
		pages++
		if page.Pagination.GetNextCursor() == "" {
			return all, pages
		}
		request.Pagination.Cursor = &page.Pagination.NextCursor
	}
}

func asDeployment(name string) string {
	return fmt.Sprintf(`{"updateDeployment": {"name": %q}}, `, name)
}

func writerWith(permissions ...string) string {
	return fmt.Sprintf(`{"updateRole": {"id": "writer", "permissions": ["%s"]}}`, strings.Join(permissions, `", "`))
}

func declaredGrants(n int) (all []*changesv1.Declaration) {
	for i := range n {
		all = append(all, &changesv1.Declaration{Kind: "grant", Name: "writer", IsRole: true, PrincipalId: fmt.Sprintf("u%05d", i), ResourceUri: "/docs"})
	}
	return all
}

func sameDeclarations(a, b []*changesv1.Declaration) bool {
	return slices.EqualFunc(a, b, func(x, y *changesv1.Declaration) bool { return proto.Equal(x, y) })
}

func TestListDeployments(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		w := newDeployedWorld(api)
		added := []*changesv1.Declaration{{Kind: "group", Name: "group:payers"}, {Kind: "mapping"}, {Kind: "type", Name: "bill"}}
		w.update(&changesv1.UpdateDeploymentRequest{Name: "billing", Added: added})
		want := &changesv1.Deployment{Name: "billing", Groups: 1, Types: 1, Mappings: []string{""}, Declarations: 3}
		all := w.deployments()
		if len(all) != 2 || !proto.Equal(all[0], want) {
			t.Fatalf("got %v, want %v and docs", all, want)
		}
		if docs := all[1]; docs.Permissions != 2 || docs.Roles != 1 || docs.Declarations != 5 || docs.Version.GetPolicyDigest() != "p1" {
			t.Errorf("got %v", docs)
		}

		version := &changesv1.DeploymentVersion{PolicyDigest: "p2", MappingDigest: "m2", Unfinished: true}
		w.update(&changesv1.UpdateDeploymentRequest{Name: "billing", Version: version})
		w.update(&changesv1.UpdateDeploymentRequest{Name: "billing", Dropped: added[:1]})
		if got := w.deployments()[0]; !proto.Equal(got.Version, version) || got.Author == "" || got.DeployedAt == nil || got.Groups != 0 {
			t.Errorf("got %v, want no groups, an author, a time and %v", got, version)
		}

		w.update(&changesv1.UpdateDeploymentRequest{Name: "docs", Delete: true})
		if all := w.deployments(); len(all) != 1 || !w.allowed("anna", "/docs", "write") {
			t.Errorf("want only the record of docs to be deleted, got %v", all)
		}
		_, err := w.changes().ListDeclarations(w.ctx, &changesv1.ListDeclarationsRequest{ProjectName: project, Deployment: "docs"})
		wantReason(t, err, "DEPLOYMENT_NOT_FOUND", "docs")
	})
}

func TestListDeclarations(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		w := newDeployedWorld(api)
		want := append(declaredGrants(4), &changesv1.Declaration{Kind: "resource_stop", Name: "read", Everyone: true, ResourceUri: "/docs/hr"})
		w.update(&changesv1.UpdateDeploymentRequest{Name: "billing", Added: slices.Concat(want[2:], want[:3])})
		if got, pages := w.declarations("billing", 2); pages != 3 || !sameDeclarations(got, want) {
			t.Errorf("got %v in %d pages, want %v in 3", got, pages, want)
		}

		page := &paginationv1.PaginationRequest{Limit: proto.Int32(1)}
		first := do(api, w.changes().ListDeclarations, &changesv1.ListDeclarationsRequest{ProjectName: project, Deployment: "billing", Pagination: page})
		page.Cursor = &first.Pagination.NextCursor
		_, err := w.changes().ListDeclarations(w.ctx, &changesv1.ListDeclarationsRequest{ProjectName: project, Deployment: "docs", Pagination: page})
		wantCode(t, err, codes.InvalidArgument)
	})
}

// Only gRPC can write that many at once, because a REST body reaches its limit of strings first.
func TestDeclarationsPerCall(t *testing.T) {
	const limit = 10_000
	n := newNode(t).ready()
	w := newDeployedWorld(n.client(serviceName))
	many := declaredGrants(limit + 1)
	_, err := w.changes().UpdateDeployment(w.ctx,
		&changesv1.UpdateDeploymentRequest{ProjectName: project, Name: "billing", Dropped: many[limit:], Added: many[:limit]})
	wantCode(t, err, codes.InvalidArgument)
	w.update(&changesv1.UpdateDeploymentRequest{Name: "billing", Added: many[:limit]})
	w.update(&changesv1.UpdateDeploymentRequest{Name: "billing", Added: many[limit:]})
	for _, service := range []string{serviceName, "REST"} {
		w.apiClient = n.client(service)
		if got, pages := w.declarations("billing", limit); pages != 2 || !sameDeclarations(got, many) {
			t.Errorf("%s: got %d declarations in %d pages, want %d in 2", service, len(got), pages, len(many))
		}
	}
}

func TestUpdateDeploymentIsRejected(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		w := newDeployedWorld(api)
		adding := func(d *changesv1.Declaration) *changesv1.UpdateDeploymentRequest {
			return &changesv1.UpdateDeploymentRequest{Name: "billing", Added: []*changesv1.Declaration{d}}
		}
		for _, c := range []struct {
			request       *changesv1.UpdateDeploymentRequest
			reason, value string
		}{
			{&changesv1.UpdateDeploymentRequest{Name: "Billing"}, "INVALID_DEPLOYMENT", "Billing"},
			{&changesv1.UpdateDeploymentRequest{Name: strings.Repeat("b", 64)}, "INVALID_DEPLOYMENT", ""},
			{&changesv1.UpdateDeploymentRequest{Name: "billing", Version: &changesv1.DeploymentVersion{PolicyDigest: strings.Repeat("0", 129)}}, "INVALID_DEPLOYMENT", ""},
			{adding(&changesv1.Declaration{Name: "payer"}), "INVALID_DEPLOYMENT", "billing"},
			{adding(&changesv1.Declaration{Kind: "role", Name: "payer", Part: strings.Repeat("x", 32<<10)}), "INVALID_DEPLOYMENT", "billing"},
			{adding(&changesv1.Declaration{Kind: "role", Name: "writer"}), fsm.DeclaredRecordReason, "docs"},
		} {
			c.request.ProjectName = project
			_, err := w.changes().UpdateDeployment(w.ctx, c.request)
			wantReason(t, err, c.reason, c.value)
		}
		if all := w.deployments(); len(all) != 1 {
			t.Errorf("a rejected update has left %v", all)
		}

		for i := range 99 {
			w.update(&changesv1.UpdateDeploymentRequest{Name: fmt.Sprint("team", i)})
		}
		_, err := w.changes().UpdateDeployment(w.ctx, &changesv1.UpdateDeploymentRequest{ProjectName: project, Name: "billing"})
		wantReason(t, err, "LIMIT_REACHED", "100")
		w.update(&changesv1.UpdateDeploymentRequest{Name: "docs"})
	})
}

// A dry run gets its transaction part by part, and must still know whose the later parts are.
func TestDryRunAsDeployment(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		w := newDeployedWorld(api)
		widen := writerWith("read", "write", "share")
		before := w.revision()
		for _, changes := range []string{widen, asDeployment("billing") + widen, asDeployment("billing") + writerWith("read")} {
			wantReason(t, w.try(changes, asDryRun), fsm.DeclaredRecordReason, "docs")
		}
		request := w.request(asDeployment("docs") + widen)
		request.DryRun = true
		if effect := do(api, w.changes().Apply, request).Effect; !strings.Contains(effect.String(), "anna") {
			t.Errorf("the effect lacks anna: %v", effect)
		}
		if w.revision() != before || len(w.deployments()) != 1 {
			t.Error("a dry run has changed the project")
		}

		w.change(asDeployment("docs") + widen)
		if !w.allowed("anna", "/docs", "share") {
			t.Error("the deployment has not widened its role")
		}
	})
}

func TestDefinitionsNameTheirDeployment(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		newDeployedWorld(api)
		declared := map[string]string{"read": "docs", "write": "docs", "writer": "docs"}
		expect := func(call, name string, got *string) {
			t.Helper()
			if want, isDeclared := declared[name]; isDeclared != (got != nil) || isDeclared && *got != want {
				t.Errorf("%s has the wrong deployment for %s, want %q", call, name, want)
			}
		}
		for _, name := range []string{"writer", "sharer"} {
			expect("GetRole", name, do(api, api.GetRole, &permissionsv1.GetRoleRequest{ProjectName: project, Id: name}).Deployment)
		}
		for _, role := range do(api, api.ListRoles, &permissionsv1.ListRolesRequest{ProjectName: project}).Roles {
			expect("ListRoles", role.Name, role.Deployment)
		}
		for _, name := range []string{"read", "share"} {
			expect("GetPermission", name, do(api, api.GetPermission, &permissionsv1.GetPermissionRequest{ProjectName: project, Name: name}).Deployment)
		}
		for _, permission := range do(api, api.ListPermissions, &permissionsv1.ListPermissionsRequest{ProjectName: project}).Permissions {
			expect("ListPermissions", permission.Name, permission.Deployment)
		}
	})
}

// The responses to writes have all fields of a definition except its deployment.
func TestWritesOfDeclaredDefinitionsRespond(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		w := newDeployedWorld(api)
		for _, c := range []struct {
			request proto.Message
			name    string
		}{
			{&permissionsv1.CreatePermissionRequest{ProjectName: project, Name: "read", Description: "anew"}, "read"},
			{&permissionsv1.UpdatePermissionRequest{ProjectName: project, Name: "write", Description: "anew"}, "write"},
			{&permissionsv1.UpdateRoleRequest{ProjectName: project, Id: "writer", Permissions: []string{"read"}}, "writer"},
			{&permissionsv1.CreateRoleRequest{ProjectName: project, Name: "writer", Permissions: []string{"read", "write"}}, "writer"},
		} {
			response, err := w.call(w.ctx, c.request)
			if err != nil || response.(interface{ GetName() string }).GetName() != c.name {
				t.Errorf("%T: got %v and %v", c.request, response, err)
			}
		}
		w.refuse(t, w.ctx, &permissionsv1.UpdateRoleRequest{ProjectName: project, Id: "writer", Name: "author"}, fsm.DeclaredRecordReason, "docs")
		w.refuse(t, w.ctx, &permissionsv1.UpdatePermissionRequest{ProjectName: project, Name: "read", NewName: "see"}, fsm.DeclaredRecordReason, "docs")
	})
}

func TestUndoOfDeclaredRole(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		w := newDeployedWorld(api)
		w.change(writerWith("read"))
		w.undo(w.revision(), false)
		if !w.allowed("anna", "/docs", "write") {
			t.Error("the undo has not restored what the deployment declares")
		}

		w.change(`{"updateDeployment": {"name": "docs", "dropped": [{"kind": "role", "name": "writer", "part": "permission write"}]}}, ` + writerWith("read"))
		conflicts := w.undo(w.revision(), true).Conflicts
		if len(conflicts) != 1 || !strings.Contains(conflicts[0].Message, `the deployment "docs" declares the role "writer"`) {
			t.Errorf("the dry run has the conflicts %v", conflicts)
		}
		_, err := w.changes().Undo(w.ctx, &changesv1.UndoRequest{ProjectName: project, Revisions: []uint64{w.revision()}})
		wantReason(t, err, "UNDO_CONFLICT")
		if w.allowed("anna", "/docs", "write") {
			t.Error("the undo has widened the role")
		}
	})
}
