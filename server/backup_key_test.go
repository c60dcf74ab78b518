package server

import (
	"io"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/fsm"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/proto/registry"
	"github.com/remit-io/remit/server/internal/adminauth"
)

var createBackupKey = &organisationv1.CreateBackupKeyRequest{ProjectName: fsm.BuiltInProject, Name: "backup"}

// Every method, including later ones, denies a backup key unless it is listed here.
func TestBackupKeyOnlyTakesSnapshots(t *testing.T) {
	api := newNode(t).run().client(serviceName)
	key := api.caller(do(api, api.CreateBackupKey, createBackupKey).ApiKey)
	var allowed []string
	denied := 0
	registry.Files.RangeFiles(func(file protoreflect.FileDescriptor) bool {
		for i := range file.Services().Len() {
			service := file.Services().Get(i)
			for j := range service.Methods().Len() {
				m := service.Methods().Get(j)
				name := "/" + string(service.FullName()) + "/" + string(m.Name())
				if _, ok := adminauth.RuleOf(name); !ok || adminauth.Method(name) == adminauth.Reflection {
					continue
				}
				stream, err := api.conn.NewStream(key.ctx, &grpc.StreamDesc{ServerStreams: m.IsStreamingServer(), ClientStreams: m.IsStreamingClient()}, name)
				if err != nil {
					t.Fatal(err)
				}
				_, _ = stream.SendMsg(newRequest(m)), stream.CloseSend() // RecvMsg returns their errors
				switch err = stream.RecvMsg(newMessage(m.Output())); {
				case err == nil || err == io.EOF:
					allowed = append(allowed, adminauth.Method(name))
				case reason.Of(err) == "METHOD_NOT_ALLOWED":
					denied++
				default:
					t.Errorf("%s: %v", name, err)
				}
			}
		}
		return true
	})
	slices.Sort(allowed)
	const want = "ClusterService/GetStatus ClusterService/ListMembers ClusterService/SaveSnapshot ClusterService/Verify OrganisationService/WhoAmI"
	if got := strings.Join(slices.Compact(allowed), " "); got != want || denied < 100 {
		t.Errorf("allowed %s, and denied %d methods", got, denied)
	}
}

func TestBackupKey(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		created := do(api, api.CreateBackupKey, createBackupKey).ApiKey
		key, owner := api.caller(created), api.key(fsm.BuiltInProject, fsm.RoleOwner)
		me := do(api.as(key), api.WhoAmI, &organisationv1.WhoAmIRequest{})
		listed := do(api, api.ListAPIKeys, &organisationv1.ListAPIKeysRequest{OrganisationId: api.org(), ProjectName: fsm.BuiltInProject, Search: new("backup")})
		for _, k := range append(listed.ApiKeys, created, me.ApiKey) {
			if !k.GetBackup() || k.Operator || me.Operator || len(listed.ApiKeys) != 1 {
				t.Errorf("got %v, in %v", k, listed)
			}
		}
		api.refuse(t, owner.ctx, createBackupKey, "OPERATOR_REQUIRED")
		api.refuse(t, owner.ctx, invalidateRequest(api.org(), fsm.BuiltInProject, created.Id), "OPERATOR_REQUIRED")
		api.refuse(t, api.ctx, grantRequest(fsm.BuiltInProject, "key:"+created.Id, api.uri(""), nil, fsm.RoleViewer), "GRANT_TO_BACKUP_KEY")
		api.refuse(t, key.ctx, createBackupKey, "METHOD_NOT_ALLOWED")
		api.invalidate(fsm.BuiltInProject, key)
		api.refuse(t, key.ctx, &organisationv1.WhoAmIRequest{}, "API_KEY_INVALID")
	})
}
