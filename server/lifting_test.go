package server

import (
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	identityv1 "github.com/remit-io/remit/proto/identity/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/proto/registry"
	"github.com/remit-io/remit/server/internal/adminauth"
)

// Apply and Undo are no way around the admin permissions for lifting a restriction.
func TestLiftingThroughApplyAndUndo(t *testing.T) {
	api := newNode(t).run().client(serviceName)
	api.sample()
	admin := api.role("admin", "write")
	api.grant("agent", "/team", nil, []string{"admin"})
	team := api.key(project, "")
	api.give(team, api.uri(""), "principal.assignment.create", "principal.assignment.delete", "principal.assignment.get", "principal.assignment.list", "principal.list")
	changes := changesv1.NewChangesServiceClient(api.conn)
	for _, pair := range [][2]*changesv1.Change{
		{changeWith(&accessv1.StopPrincipalRequest{PrincipalId: "agent"}), changeWith(&accessv1.StartPrincipalRequest{PrincipalId: "agent"})},
		{changeWith(&changesv1.CloseResourceRequest{ResourceUri: "/team/hr"}), changeWith(&changesv1.OpenResourceRequest{ResourceUri: "/team/hr"})},
	} {
		api.apply(pair[0])
		undo := &changesv1.UndoRequest{ProjectName: project, Revisions: []uint64{api.store.State().Revision}}
		_, err := changes.Apply(team.ctx, &changesv1.ApplyRequest{ProjectName: project, Changes: pair[1:]})
		wantReason(t, err, "PERMISSION_MISSING", "role.get")
		_, err = changes.Undo(team.ctx, undo)
		wantReason(t, err, "PERMISSION_MISSING", "role.get")
		if api.allowed("agent", "/team/hr", "write") {
			t.Fatalf("%v was lifted", pair[0])
		}
		api.give(team, api.uri("/role/"+admin), "role.get")
		if _, err := changes.Undo(team.ctx, undo); err != nil || !api.allowed("agent", "/team/hr", "write") {
			t.Errorf("with role.get: %v", err)
		}
		api.take(team, api.uri("/role/"+admin), "role.get")
	}
}

// The denial is the same whether the permission exists or not, and does not give its name for its id.
func TestRoleUpdateTellsNothingOfAddedPermissions(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		api.sample()
		secret := api.permission("secret")
		key := api.keyHolding(project, api.uri("/role"), "role.update")
		for _, added := range []string{secret, "write", "unknown"} {
			update := &permissionsv1.UpdateRoleRequest{ProjectName: project, Id: "viewer", Permissions: []string{"read", added}}
			api.refuse(t, key.ctx, update, "PERMISSION_MISSING", "permission.get", api.uri("/permission/"+added))
		}
	})
}

// Every method, including later ones, denies a SCIM key unless it is listed here, even if the key was granted a role.
func TestSCIMKeyOnlyProvisions(t *testing.T) {
	c := newCompany(newNode(t).run().client(serviceName))
	scim := c.pushing()
	c.administers("key:"+c.provider.ScimKeyId, fsm.RoleEditor)
	allowed, tried := " WhoAmI PushEntry DeleteEntry ListEntries ", 0
	registry.Files.RangeFiles(func(file protoreflect.FileDescriptor) bool {
		for i := range file.Services().Len() {
			service := file.Services().Get(i)
			for j := range service.Methods().Len() {
				m := service.Methods().Get(j)
				name := "/" + string(service.FullName()) + "/" + string(m.Name())
				if rule, ok := adminauth.RuleOf(name); !ok || rule.Reach == adminauth.InCluster || adminauth.Method(name) == adminauth.Reflection {
					continue
				}
				stream, err := c.conn.NewStream(scim.ctx, &grpc.StreamDesc{ServerStreams: m.IsStreamingServer(), ClientStreams: m.IsStreamingClient()}, name)
				if err != nil {
					t.Fatal(err)
				}
				_, _ = stream.SendMsg(newRequest(m)), stream.CloseSend() // RecvMsg returns their errors
				err = stream.RecvMsg(newMessage(m.Output()))
				if tried++; (reason.Of(err) == "METHOD_NOT_ALLOWED") == strings.Contains(allowed, " "+string(m.Name())+" ") {
					t.Errorf("%s: %v", name, err)
				}
			}
		}
		return true
	})
	if tried < 60 {
		t.Errorf("only %d methods were tried", tried)
	}
	_, err := c.ListEntries(scim.ctx, &identityv1.ListEntriesRequest{Provider: "other", Kind: identityv1.EntryKind_USER})
	wantReason(t, err, "METHOD_NOT_ALLOWED")

	// An owner who has made its own key the SCIM key can take that back.
	c.provider.ScimKeyId = c.init.Key.String()
	c.configure()
	c.pushing()
}

func TestRestoreSaysWhatItLifts(t *testing.T) {
	api := newNode(t).run().client(serviceName)
	snapshot := api.save()
	closing := &changesv1.Change{Change: &changesv1.Change_CloseResource{CloseResource: &changesv1.CloseResourceRequest{ResourceUri: "/private"}}}
	if _, err := changesv1.NewChangesServiceClient(api.conn).Apply(api.ctx, &changesv1.ApplyRequest{
		ProjectName: project, Changes: []*changesv1.Change{closing},
	}); err != nil {
		t.Fatal(err)
	}
	done, err := api.commit(api.begin(snapshot, 1000), snapshot)
	if all := done.GetLifted().GetRestrictions(); err != nil || len(all) != 1 || all[0].Kind != "closed_resource" || all[0].Name != "/private" ||
		all[0].ProjectName != project || done.Lifted.Totals["closed_resource"] != 1 {
		t.Errorf("%v, %v", done, err)
	}
}
