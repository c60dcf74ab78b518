package server

import (
	"context"
	"iter"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permioorganisationv1 "github.com/remit-io/remit/proto/permio/organisation/v1"
	permiov1 "github.com/remit-io/remit/proto/permio/permissions/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/registry"
	"github.com/remit-io/remit/server/internal/rpc"
)

// A apiClient is one way to call a node.
type apiClient struct {
	*node
	permissionsv1.PermissionsServiceClient
	organisationv1.OrganisationServiceClient
	conn   grpc.ClientConnInterface
	prefix string // of the name of each service
	isREST bool
	ctx    context.Context // carries the key
}

const (
	serviceName             = "permissions.v1.PermissionsService"
	organisationServiceName = "organisation.v1.OrganisationService"
	publishedPrefix         = "permio."
	publishedName           = publishedPrefix + serviceName
)

// everyProtocol runs a test over gRPC, under both names of the services, and over
// REST, each on a node of its own.
func everyProtocol(t *testing.T, test func(t *testing.T, api *apiClient)) {
	for _, service := range []string{serviceName, publishedName, "REST"} {
		t.Run(service, func(t *testing.T) { test(t, newNode(t).run().client(service)) })
	}
}

// bothProtocols is everyProtocol for a test of services that have only one name.
func bothProtocols(t *testing.T, test func(t *testing.T, api *apiClient)) {
	for _, service := range []string{serviceName, "REST"} {
		t.Run(service, func(t *testing.T) { test(t, newNode(t).run().client(service)) })
	}
}

// everyProtocolInBubble is everyProtocol with a clock that moves only while all wait.
func everyProtocolInBubble(t *testing.T, test func(t *testing.T, api *apiClient)) {
	for _, service := range []string{serviceName, publishedName, "REST"} {
		t.Run(service, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, newNode(t).run().client(service)) })
		})
	}
}

func (n *node) client(service string) *apiClient {
	n.t.Helper()
	api := &apiClient{node: n, ctx: withKey(n.t.Context())}
	switch service {
	case "local":
		api.conn = n.local
	case "REST":
		api.isREST, api.conn = true, newRESTConn(n)
	case publishedName:
		api.prefix, api.conn = publishedPrefix, n.listen()
		api.PermissionsServiceClient = permiov1.NewPermissionsServiceClient(api.conn)
		api.OrganisationServiceClient = permioorganisationv1.NewOrganisationServiceClient(api.conn)
		return api
	default:
		api.conn = n.listen()
	}
	return api.withClients()
}

// localClient calls the node within the process.
func (n *node) localClient() *apiClient {
	return n.client("local")
}

func (api *apiClient) withClients() *apiClient {
	api.PermissionsServiceClient = permissionsv1.NewPermissionsServiceClient(api.conn)
	api.OrganisationServiceClient = organisationv1.NewOrganisationServiceClient(api.conn)
	return api
}

// withKey adds the root key and other metadata to a context.
func withKey(ctx context.Context, pairs ...string) context.Context {
	return withSecret(ctx, rootKey, pairs...)
}

func withSecret(ctx context.Context, secret string, pairs ...string) context.Context {
	return metadata.AppendToOutgoingContext(ctx, append([]string{rpc.MetadataAuthorization, "Bearer " + secret}, pairs...)...)
}

// services are those of the API that people and programs call; operators' own is
// another matter.
func services() []protoreflect.ServiceDescriptor {
	return []protoreflect.ServiceDescriptor{
		permissionsv1.File_proto_permissions_v1_permissions_service_proto.Services().Get(0),
		organisationv1.File_proto_organisation_v1_organisation_service_proto.Services().Get(0),
	}
}

// methods yields those of both services.
func methods() iter.Seq[protoreflect.MethodDescriptor] {
	return func(yield func(protoreflect.MethodDescriptor) bool) {
		for _, s := range services() {
			for i := range s.Methods().Len() {
				if !yield(s.Methods().Get(i)) {
					return
				}
			}
		}
	}
}

// methodFor returns the method that takes the request.
func methodFor(req proto.Message) protoreflect.MethodDescriptor {
	for m := range methods() {
		if m.Input() == req.ProtoReflect().Descriptor() {
			return m
		}
	}
	panic("no method takes " + string(req.ProtoReflect().Descriptor().FullName()))
}

// newRequest returns an empty request of the method.
func newRequest(m protoreflect.MethodDescriptor) proto.Message { return newMessage(m.Input()) }

// newMessage returns an empty message.
func newMessage(m protoreflect.MessageDescriptor) proto.Message {
	kind, err := registry.Types.FindMessageByName(m.FullName())
	if err != nil {
		panic(err)
	}
	return kind.New().Interface()
}

// path is the full name of the method that takes the request.
func (api *apiClient) path(req proto.Message) string { return api.fullName(methodFor(req)) }

func (api *apiClient) fullName(m protoreflect.MethodDescriptor) string {
	return "/" + api.prefix + string(m.Parent().FullName()) + "/" + string(m.Name())
}

// call makes the one call that takes the request.
func (api *apiClient) call(ctx context.Context, req proto.Message, opts ...grpc.CallOption) (proto.Message, error) {
	kind, err := registry.Types.FindMessageByName(methodFor(req).Output().FullName())
	if err != nil {
		panic(err)
	}
	reply := kind.New().Interface()
	err = api.conn.Invoke(ctx, api.path(req), req, reply, opts...)
	return reply, err
}

// do makes a call that has to succeed.
func do[Q proto.Message, A any](api *apiClient, call func(context.Context, Q, ...grpc.CallOption) (A, error), req Q) A {
	api.t.Helper()
	answer, err := call(api.ctx, req)
	if err != nil {
		api.t.Fatalf("%T %v: %v", req, req, err)
	}
	return answer
}

// refuse makes a call that has to fail and to leave the state as it was.
func (api *apiClient) refuse(t testing.TB, ctx context.Context, req proto.Message, reason string, values ...string) {
	t.Helper()
	before := api.store.State()
	_, err := api.call(ctx, req)
	wantReason(t, err, reason, values...)
	if !sameContent(before, api.store.State()) {
		t.Errorf("%T was refused and changed the state", req)
	}
}

// permission, role, grant and check are the calls that other tests stand on.
func (api *apiClient) permission(name string) string {
	api.t.Helper()
	return do(api, api.CreatePermission, &permissionsv1.CreatePermissionRequest{ProjectName: project, Name: name}).Id
}

func (api *apiClient) role(name string, permissions ...string) string {
	api.t.Helper()
	return do(api, api.CreateRole, &permissionsv1.CreateRoleRequest{ProjectName: project, Name: name, Permissions: permissions}).Id
}

func (api *apiClient) grant(user, uri string, permissions, roles []string) string {
	api.t.Helper()
	return do(api, api.GrantUserPermissionsAndRolesOnResource, &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
		ProjectName: project, UserId: user, ResourceUri: uri, Permissions: permissions, Roles: roles,
	}).Token
}

func (api *apiClient) revoke(user, uri string, permissions, roles []string) string {
	api.t.Helper()
	return do(api, api.RevokeUserPermissionsAndRolesOnResource, &permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{
		ProjectName: project, UserId: user, ResourceUri: uri, Permissions: permissions, Roles: roles,
	}).Token
}

func (api *apiClient) allowed(user, uri string, permissions ...string) bool {
	api.t.Helper()
	return do(api, api.Check, &permissionsv1.CheckPermissionRequest{
		ProjectName: project, PrincipalId: user, ResourceUris: []string{uri}, Permissions: permissions,
	}).Passed
}
