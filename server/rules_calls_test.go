package server

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/rpc"
)

// newRulesWorld has the permissions read, write and plan, anna as an editor of two tenants, and the key of the first.
func newRulesWorld(api *apiClient) *tenantWorld {
	w := &tenantWorld{apiClient: api}
	w.permission("read")
	w.permission("write")
	w.permission("plan")
	w.role("editor", "read", "write")
	w.grant("anna", ownTenant, nil, []string{"editor"})
	w.grant("anna", otherTenant, nil, []string{"editor"})
	w.apply(changeWith(&accessv1.CreateScopedGroupRequest{Scope: ownTenant, Name: "group:eng"}))
	var principal string
	w.key, principal = w.newKey()
	w.makeTenantAdmin(principal)
	return w
}

// try makes a call of any service in the project.
func (w *tenantWorld) try(ctx context.Context, req proto.Message) (proto.Message, error) {
	all := everyMethod()
	m := all[slices.IndexFunc(all, func(m protoreflect.MethodDescriptor) bool { return m.Input() == req.ProtoReflect().Descriptor() })]
	return w.invoke(ctx, m, with(req, "project_name", project))
}

// sendAs is try for a call that has to succeed.
func sendAs[R proto.Message](w *tenantWorld, ctx context.Context, req proto.Message) R {
	w.t.Helper()
	response, err := w.try(ctx, req)
	if err != nil {
		w.t.Fatalf("%T %v: %v", req, req, err)
	}
	return response.(R)
}

func (w *tenantWorld) rejects(ctx context.Context, req proto.Message, reason string, values ...string) {
	w.t.Helper()
	before := w.changes()
	_, err := w.try(ctx, req)
	if wantReason(w.t, err, reason, values...); w.changes() != before {
		w.t.Errorf("%T was rejected, and changed something", req)
	}
}

// listedStops reads all pages of a list, which have one stop each.
func (w *tenantWorld) listedStops(ctx context.Context, req *accessv1.ListResourceStopsRequest) (all []string) {
	w.t.Helper()
	for req.Pagination = (&paginationv1.PaginationRequest{Limit: new(int32(1))}); ; {
		page := sendAs[*accessv1.ListResourceStopsResponse](w, ctx, req)
		for _, s := range page.Stops {
			all = append(all, fmt.Sprint(s.PrincipalId, " ", s.Everyone, " ", s.ResourceUri, " ", s.Permissions))
		}
		if req.Pagination.Cursor = new(page.Pagination.GetNextCursor()); *req.Pagination.Cursor == "" {
			return all
		}
	}
}

func TestStopsOnResourcesByATenant(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		w := newRulesWorld(api)
		receipt := sendAs[*accessv1.StopOnResourceResponse](w, w.key, &accessv1.StopOnResourceRequest{PrincipalId: "anna", ResourceUri: ownTenant + "/"})
		if !receipt.GetChanged() || receipt.Revision != w.store.State().Revision || len(receipt.Nodes) != 1 || receipt.StalenessBoundMs == 0 ||
			w.allowed("anna", ownTenant+"/a", "read") || !w.allowed("anna", otherTenant, "read") {
			t.Errorf("got %v", receipt)
		}
		freeze := &accessv1.StopOnResourceRequest{Everyone: true, ResourceUri: ownTenant, Permissions: []string{"write"}}
		w.rejects(w.key, freeze, "PERMISSION_MISSING", "principal.assignment.delete")
		sendAs[proto.Message](w, w.ctx, freeze)
		sendAs[proto.Message](w, w.ctx, &accessv1.StopOnResourceRequest{PrincipalId: "ben", ResourceUri: "/ws"})
		sendAs[proto.Message](w, w.ctx, &accessv1.StopOnResourceRequest{PrincipalId: "anna", ResourceUri: otherTenant})
		w.rejects(w.key, &accessv1.StartOnResourceRequest{Everyone: true, ResourceUri: ownTenant}, "PERMISSION_MISSING", "principal.assignment.create")
		w.rejects(w.key, &accessv1.StartOnResourceRequest{PrincipalId: "ben", ResourceUri: "/ws"}, "PERMISSION_MISSING")
		w.rejects(w.key, &changesv1.RemoveResourceRequest{ResourceUri: ownTenant, RemoveStops: true}, "PERMISSION_MISSING")

		own := []string{"anna false /ws/1 []", " true /ws/1 [write]"}
		for want, req := range map[string]*accessv1.ListResourceStopsRequest{
			fmt.Sprint(own): {ResourceUri: ownTenant}, fmt.Sprint(own[1:]): {ResourceUri: ownTenant, Permission: "write"},
			fmt.Sprint(own[:1]): {ResourceUri: ownTenant, PrincipalId: "anna"},
			fmt.Sprint(append([]string{"ben false /ws []"}, own...)): {ResourceUri: ownTenant + "/a", IncludeAbove: true},
		} {
			if got := fmt.Sprint(w.listedStops(w.key, req)); got != want {
				t.Errorf("%v: got %s, want %s", req, got, want)
			}
		}

		started := sendAs[*accessv1.StartOnResourceResponse](w, w.key, &accessv1.StartOnResourceRequest{PrincipalId: "anna", ResourceUri: ownTenant})
		if !started.GetChanged() || !w.allowed("anna", ownTenant, "read") || w.allowed("anna", ownTenant, "write") {
			t.Errorf("got %v", started)
		}
		kept := sendAs[*changesv1.RemoveResourceResponse](w, w.ctx, &changesv1.RemoveResourceRequest{ResourceUri: "/ws"})
		removed := sendAs[*changesv1.RemoveResourceResponse](w, w.ctx, &changesv1.RemoveResourceRequest{ResourceUri: "/ws", RemoveStops: true})
		if kept.RemovedStops != nil || removed.GetRemovedStops() != 3 || w.view().Project.ResourceStopCount() != 0 {
			t.Errorf("got %v and %v", kept, removed)
		}
	})
}

func TestAStopReportsRemainingAccess(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		w := newRulesWorld(api)
		for _, child := range []string{"/ws/1/both", "/ws/1/inherited", otherTenant + "/shared"} {
			w.apply(changeWith(&changesv1.LinkResourceRequest{ResourceUri: child, ParentUri: "/ws/1/folder"}))
		}
		w.grant("ben", "/ws/1/folder", nil, []string{"editor"})
		w.grant("ben", "/ws/1/both", []string{"read"}, nil)
		w.grant("ben", otherTenant, []string{"write"}, nil)
		for want, ctx := range map[string]context.Context{"/ws/1/both[read] more": w.key, "/ws/1/both[read] /ws/10/shared[write]": w.ctx} {
			receipt := sendAs[*accessv1.StopOnResourceResponse](w, ctx, &accessv1.StopOnResourceRequest{PrincipalId: "ben", ResourceUri: "/ws/1/folder"})
			var got []string
			for _, r := range receipt.Remaining {
				got = append(got, fmt.Sprint(r.ResourceUri, r.Permissions))
			}
			if receipt.MoreRemaining {
				got = append(got, "more")
			}
			if strings.Join(got, " ") != want || w.allowed("ben", "/ws/1/inherited", "read") {
				t.Errorf("got %q, want %s", got, want)
			}
		}
	})
}

func TestAFreezeReportsRemainingAccess(t *testing.T) {
	w := newRulesWorld(newNode(t).ready().client(serviceName))
	w.setUpIn(project, "", `{"linkResource": {"resourceUri": "/other/child", "parentUri": "/ws/1/folder"}},
		{"linkResource": {"resourceUri": "/ws/1/grandchild", "parentUri": "/other/child"}}`)
	w.shows(w.ctx, "AccessService/StopOnResource", `"everyone": true, "resourceUri": "/ws/1/folder", "permissions": ["write"]`,
		`"remaining":[{"resourceUri":"/ws/1/grandchild","permissions":["write"]}]`, "!moreRemaining")
	w.setUpIn(project, "", `{"linkResource": {"resourceUri": "/other/child/doc", "parentUri": "/ws/10"}}`)
	for _, who := range []string{`"everyone": true`, `"principalId": "anna"`} {
		w.shows(w.ctx, "AccessService/StopOnResource", who+`, "resourceUri": "/ws/1/folder"`, `"/other/child"`)
	}
}

func TestStartedOnAResourceWhileStopping(t *testing.T) {
	n := newNode(t).ready()
	w := newRulesWorld(n.client(serviceName))
	n.cluster.await = func(context.Context, string, uint64) (time.Time, error) {
		n.log.put(t, &fsm.StopOnResource{Scope: n.scope(), Principal: "anna", URI: ownTenant, Started: true})
		return time.Now(), nil
	}
	_, err := w.try(w.ctx, &accessv1.StopOnResourceRequest{PrincipalId: "anna", ResourceUri: ownTenant, Permissions: []string{"write"}})
	wantReason(t, err, "STARTED_AGAIN")
}

func requirementsOf(names ...string) (all []*permissionsv1.Requirement) {
	for _, name := range names {
		permission, on, _ := strings.Cut(name, " on ")
		all = append(all, &permissionsv1.Requirement{Permission: permission, On: on})
	}
	return all
}

func TestInvalidRulesAndStops(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		w := newRulesWorld(api)
		require := func(permission string, names ...string) proto.Message {
			return &accessv1.UpdatePermissionRulesRequest{Permission: permission, AddRequirements: requirementsOf(names...)}
		}
		stop := func(principal, uri string, permissions ...string) proto.Message {
			return &accessv1.StopOnResourceRequest{PrincipalId: principal, ResourceUri: uri, Permissions: permissions}
		}
		sendAs[proto.Message](w, w.ctx, require("write", "read"))
		sendAs[proto.Message](w, w.ctx, stop("anna", "/a", "plan"))
		for reason, all := range map[string][]proto.Message{
			"PERMISSION_NOT_FOUND": {
				require("missing", "read"), require("read", "missing"), stop("anna", "/a", "missing"),
				&accessv1.StartOnResourceRequest{PrincipalId: "anna", ResourceUri: "/a", Permissions: []string{"missing"}},
				&accessv1.ListResourceStopsRequest{ResourceUri: "/", Permission: "missing"},
			},
			"REQUIREMENT_CYCLE": {require("read", "write"), require("read", "read")},
			"LIMIT_REACHED":     {require("read", slices.Repeat([]string{"plan"}, 17)...)},
			"INVALID_STOP":      {stop("anna", "/"), stop(fsm.KeyPrincipal(fsm.ID{1}), "/a")},
			"PERMISSION_IN_USE": {&permissionsv1.DeletePermissionRequest{Name: "read"}, &permissionsv1.DeletePermissionRequest{Name: "plan"}},
		} {
			for _, req := range all {
				w.rejects(w.ctx, req, reason)
			}
		}
		before := w.store.State()
		for _, req := range []proto.Message{
			require("read", "plan on ws"), require("read", "plan on /ws/a*"), require("read", ""), require("read", slices.Repeat([]string{"plan"}, 1001)...),
			stop("", "/a"), stop("anna", ""), stop("anna", "/ws/*"), stop("group:eng@/ws/1", "/ws/1"),
			&accessv1.StopOnResourceRequest{PrincipalId: "anna", Everyone: true, ResourceUri: "/a"},
			&accessv1.StartOnResourceRequest{PrincipalId: "anna", ResourceUri: "/a", Permissions: []string{"plan"}, KeepLimited: true},
			&accessv1.ListResourceStopsRequest{ResourceUri: "/ws/*"}, &accessv1.ListResourceStopsRequest{ResourceUri: "/", PrincipalId: "anna", Everyone: true},
		} {
			if _, err := w.try(w.ctx, req); err == nil || !sameContent(before, w.store.State()) {
				t.Errorf("%T %.100v: got %v", req, req, err)
			}
		}
	})
}

// The retry of a request does not repeat it after somebody has reverted it.
func TestRetriesOfRulesAndStops(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		w := newRulesWorld(api)
		stop := &accessv1.StopOnResourceRequest{PrincipalId: "anna", ResourceUri: ownTenant}
		start := &accessv1.StartOnResourceRequest{PrincipalId: "anna", ResourceUri: ownTenant}
		add := &accessv1.UpdatePermissionRulesRequest{Permission: "read", AddRequirements: requirementsOf("plan on /ws/*")}
		remove := &accessv1.UpdatePermissionRulesRequest{Permission: "read", RemoveRequirements: add.AddRequirements}
		for i, pair := range [][2]proto.Message{{add, remove}, {start, stop}} {
			ctx := withKey(t.Context(), rpc.MetadataRequestID, fmt.Sprintf("%032x", i+1))
			first := sendAs[proto.Message](w, ctx, pair[0]).(interface{ GetToken() string })
			sendAs[proto.Message](w, w.ctx, pair[1])
			before := w.store.State()
			if again := sendAs[proto.Message](w, ctx, pair[0]).(interface{ GetToken() string }); again.GetToken() != first.GetToken() || before != w.store.State() {
				t.Errorf("%T: got %v, and then %v", pair[0], first, again)
			}
		}
		ctx := withKey(t.Context(), rpc.MetadataRequestID, fmt.Sprintf("%032x", 9))
		stop.PrincipalId, start.PrincipalId = "ben", "ben"
		first := sendAs[*accessv1.StopOnResourceResponse](w, ctx, stop)
		if again := sendAs[*accessv1.StopOnResourceResponse](w, ctx, stop); again.Changed != nil || again.Revision != first.Revision || len(again.Nodes) != 1 {
			t.Errorf("got %v, and then %v", first, again)
		}
		sendAs[proto.Message](w, w.ctx, start)
		w.rejects(ctx, stop, "STARTED_AGAIN")
	})
}

func TestRulesAndStopsInTransactions(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		w := newRulesWorld(api)
		changes := []*changesv1.Change{
			changeWith(&permissionsv1.CreatePermissionRequest{Name: "member"}),
			changeWith(&accessv1.UpdatePermissionRulesRequest{Permission: "read", AddRequirements: requirementsOf("member on /ws/*")}),
			changeWith(&accessv1.StopOnResourceRequest{Everyone: true, ResourceUri: otherTenant, Permissions: []string{"member"}}),
			changeWith(grantRequest("", "anna", "/ws/*", []string{"member"})),
			changeWith(&accessv1.UpdatePermissionRulesRequest{Permission: "member", AddRequirements: requirementsOf("read")}),
		}
		w.rejects(w.ctx, &changesv1.ApplyRequest{Changes: changes}, "REQUIREMENT_CYCLE", "5")
		results := w.apply(changes[:4]...).Results
		if got := results[1].GetUpdatePermissionRules().GetPermission().GetRequirements(); len(got) != 1 || got[0].On != "/ws/*" ||
			!results[2].GetStopOnResource().GetChanged() || !w.allowed("anna", ownTenant, "read") || w.allowed("anna", otherTenant, "read") {
			t.Errorf("got %v", results)
		}
		many := changeWith(&accessv1.UpdatePermissionRulesRequest{Permission: "read", RemoveRequirements: requirementsOf(slices.Repeat([]string{"plan"}, 1000)...)})
		if _, err := w.try(w.ctx, &changesv1.ApplyRequest{Changes: slices.Repeat([]*changesv1.Change{many}, 21)}); err == nil {
			t.Error("a transaction can name 21,000 requirements")
		}
	})
}

func TestReservedPermissionsAndTenants(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		w := newRulesWorld(api)
		reserve := &accessv1.UpdatePermissionRulesRequest{Permission: "write", Reserved: new(true)}
		sendAs[proto.Message](w, w.key, &accessv1.CreateScopedRoleRequest{Scope: ownTenant, Name: "own", Permissions: []string{"write"}})
		w.rejects(w.key, reserve, "PERMISSION_MISSING")
		w.rejects(w.ctx, reserve, "RESERVED_PERMISSION", "write", "own@/ws/1")
		update := &permissionsv1.UpdateRoleRequest{Id: "own@/ws/1", IncludedRoles: &permissionsv1.IncludedRoles{Roles: []string{"editor"}}}
		sendAs[proto.Message](w, w.key, update)

		sendAs[proto.Message](w, w.key, grantRequest("", "ben", ownTenant+"/a", []string{"write"}))
		granted := w.store.State().Revision
		w.grant("cleo", otherTenant, []string{"write"}, nil)
		w.grant("staff", "/ws/*", []string{"write"}, nil)
		reserved := sendAs[*accessv1.UpdatePermissionRulesResponse](w, w.ctx, reserve)
		if !reserved.Permission.GetReserved() || len(reserved.Warnings) != 1 || !strings.Contains(reserved.Warnings[0], " in /ws/1, /ws/10: ") {
			t.Errorf("got %v", reserved)
		}
		if again := sendAs[*accessv1.UpdatePermissionRulesResponse](w, w.ctx, reserve); again.GetChanged() || len(again.Warnings) > 0 {
			t.Errorf("got %v", again)
		}

		sendAs[proto.Message](w, w.key, &permissionsv1.UpdateRoleRequest{Id: "own@/ws/1", Permissions: []string{"read", "write"}}) // as it was read
		w.rejects(w.ctx, &accessv1.CreateScopedRoleRequest{Scope: ownTenant, Name: "other", Permissions: []string{"write"}}, "RESERVED_PERMISSION")
		grant := changeWith(grantRequest("", "dora", ownTenant, []string{"write"}))
		for _, req := range []proto.Message{
			grantRequest("", "dora", ownTenant, []string{"write"}), &changesv1.ApplyRequest{Changes: []*changesv1.Change{grant}, DryRun: true},
			&changesv1.ApplyRequest{Changes: slices.Repeat([]*changesv1.Change{grant}, 50)},
			&permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{UserId: "ben", ResourceUri: ownTenant + "/a", Permissions: []string{"write"}},
			&changesv1.MoveResourceRequest{ResourceUri: ownTenant + "/a", NewResourceUri: ownTenant + "/b"},
		} {
			w.rejects(w.key, req, "RESERVED_GRANT", "write")
		}
		w.rejects(w.key, &changesv1.UndoRequest{Revisions: []uint64{granted}}, "UNDO_CONFLICT")
		w.rejects(w.key, grantRequest("", "dora", ownTenant, nil, "own@/ws/1"), "RESERVED_GRANT", "own@/ws/1")
		editor, _ := w.view().Project.Role("editor")
		sendAs[proto.Message](w, w.ctx, &permissionsv1.UpdateRoleRequest{
			Id: editor.ID.String(), Permissions: []string{"read", "write"}, TenantGrantable: new(true),
		})
		sendAs[proto.Message](w, w.key, grantRequest("", "dora", ownTenant, nil, "own@/ws/1"))
		sendAs[proto.Message](w, w.key, &changesv1.RemovePrincipalFromResourceRequest{PrincipalId: "ben", ResourceUri: ownTenant})
		if !w.allowed("dora", ownTenant, "write") || w.allowed("ben", ownTenant+"/a", "write") {
			t.Error("dora lacks the permission, or ben still has it")
		}
	})
}
