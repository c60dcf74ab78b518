package server

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/proto/registry"
	"github.com/remit-io/remit/server/internal/adminauth"
	"github.com/remit-io/remit/server/internal/rpc"
)

// internalName is the name that the state has for everyone, in any of the ways in which texts write its first character.
var internalName = regexp.MustCompile(`(\x01|\\x01|\\u0001|%01)everyone`)

// filledFor returns a request about everyone, if it can be about that, with values that the project has.
func filledFor(m protoreflect.MethodDescriptor, values map[string]string) proto.Message {
	req := newRequest(m)
	r := req.ProtoReflect()
	fields := r.Descriptor().Fields()
	set := func(r protoreflect.Message, f protoreflect.FieldDescriptor) {
		value, known := values[string(m.Name())+" "+string(f.Name())]
		if !known {
			value = values[string(f.Name())]
		}
		switch {
		case f.Kind() == protoreflect.StringKind && f.IsList() && value != "":
			r.Mutable(f).List().Append(protoreflect.ValueOfString(value))
		case f.Kind() == protoreflect.StringKind && !f.IsList() && value != "":
			r.Set(f, protoreflect.ValueOfString(value))
		case f.Kind() == protoreflect.BoolKind && f.Name() != "expected":
			r.Set(f, protoreflect.ValueOfBool(value != "false"))
		}
	}
	for i := range fields.Len() {
		set(r, fields.Get(i))
	}
	switch req := req.(type) {
	case *accessv1.BatchCheckRequest:
		req.Checks = []*accessv1.Question{{Everyone: true, Permission: "read", ResourceUri: "/public"}, {Everyone: true, Permission: "read", ResourceUri: "wrong"}}
	case *accessv1.DescribeGrantsRequest:
		req.Grants = []*accessv1.GrantName{{Everyone: true, ResourceUri: "/public"}}
	}
	if f := fields.ByName("everyone"); f != nil {
		for _, name := range []protoreflect.Name{"principal_id", "user_id"} {
			if id := fields.ByName(name); id != nil {
				r.Clear(id)
			}
		}
	}
	return req
}

// TestNothingNamesEveryone: no read answers with the name that the state has for everyone, and neither does an error.
func TestNothingNamesEveryone(t *testing.T) {
	for _, service := range []string{serviceName, "REST"} {
		t.Run(service, func(t *testing.T) {
			api := newNode(t).run().client(service)
			api.sample()
			access := accessv1.NewAccessServiceClient(api.conn)
			do(api, access.CreateGroup, &accessv1.CreateGroupRequest{ProjectName: project, Name: "group:staff"})
			do(api, access.AddGroupMembers, &accessv1.AddGroupMembersRequest{ProjectName: project, Name: "group:staff", Members: []string{"anna"}})
			grant := &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{Everyone: true, ResourceUri: "/public", Roles: []string{"viewer"}}
			api.apply(changeWith(grant), changeUntil("2090-01-01", &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{Everyone: true, ResourceUri: "/public/soon", Permissions: []string{"read"}}))
			api.apply(changeWith(&changesv1.CloseResourceRequest{ResourceUri: "/public/not"}))
			for _, uri := range []string{"/public", "/public/not", "/private"} { // of which the usage and the comparison tell
				do(api, api.Check, &permissionsv1.CheckPermissionRequest{
					ProjectName: project, Everyone: true, ResourceUris: []string{uri}, Permissions: []string{"read"}, Expected: proto.Bool(uri != "/public"),
				})
			}
			api.registerMapping()
			declared := &changesv1.Declaration{Kind: "grant", Name: "viewer", IsRole: true, Everyone: true, ResourceUri: "/public"}
			api.apply(changeWith(&changesv1.UpdateDeploymentRequest{Name: "site", Added: []*changesv1.Declaration{declared}}))
			weak := api.keyWith("weak", project, "")
			_, err := access.ListResources(weak, &accessv1.ListResourcesRequest{Everyone: true})
			wantReason(t, err, "PERMISSION_MISSING")
			look := func(method string, text string) {
				t.Helper()
				if internalName.MatchString(text) {
					t.Errorf("%s answers %s", method, text)
				}
			}
			look("an error", fmt.Sprint(err, reason.Metadata(err)))

			values := map[string]string{
				"project_name": project, "organisation_id": api.org(), "id": api.org(), "GetRole id": "viewer", "FollowMapping name": "app", "name": "read", "under_uri": "/public/a",
				"permission": "read", "permissions": "read", "resource_uri": "/public", "resource_uris": "/public",
				"tenant": "/public", "ListTenantEvents principal_id": "", "PollTenantEvents principal_id": "",
				"principal_id": "anna", "user_id": "anna", "ListHolders role": "viewer", "Search search": "everyone", "ListEvents principal_id": "", "PollEvents principal_id": "",
				"ListEvents resource_uri": "", "PollEvents resource_uri": "", "ListEvents permission": "", "PollEvents permission": "", "reviews": "false", "escalations": "false",
				"GetUsage this_node_only": "false", "ListEvents following": "false", "stored": "false", "grants_only": "false", "scope": "/",
				"links_only": "false", "live": "false", "principal_ids": "anna", "resource_template": "/{name}", "deployment": "site",
			}
			calls := 0
			for method := range adminauth.Rules {
				of, name, _ := strings.Cut(method, "/")
				if api.server.pipeline.Operations.Of(method).Runs != rpc.AnyNode || of == "ClusterService" || of == "IdentityService" || method == adminauth.Reflection {
					continue
				}
				full := strings.ToLower(strings.TrimSuffix(of, "Service")) + ".v1." + of
				if m := adapters()[method]; m != nil {
					if full = publishedPrefix + full; api.isREST || m.Input().Name() == "UserAccountRequest" {
						continue
					}
					values["GetGroup name"], values["ListGroupMembers name"] = "staff", "staff"
				} else {
					values["GetGroup name"], values["ListGroupMembers name"] = "group:staff", "group:staff"
				}
				found, err := registry.Files.FindDescriptorByName(protoreflect.FullName(full))
				if err != nil {
					t.Fatal(err)
				}
				m := found.(protoreflect.ServiceDescriptor).Methods().ByName(protoreflect.Name(name))
				if m.IsStreamingServer() || api.isREST && of == "ReplicaService" { // which has only gRPC
					continue
				}
				req, answer := filledFor(m, values), newMessage(m.Output())
				if err := api.conn.Invoke(api.ctx, "/"+full+"/"+name, req, answer); err != nil {
					t.Errorf("%s %v: %v", method, req, err)
					continue
				}
				data, err := protojson.Marshal(answer)
				if err != nil || !json.Valid(data) {
					t.Fatal(err)
				}
				look(method, string(data))
				if calls++; testing.Verbose() {
					t.Logf("%s: %.300s", method, data)
				}
			}
			look("stored holders", do(api, access.ListHolders, &accessv1.ListHoldersRequest{ProjectName: project, ResourceUri: "/public", Stored: true, AcceptClosedResources: true}).String())
			for _, req := range []*accessv1.ListResourcesRequest{{Everyone: true}, {PrincipalId: "anna"}} {
				req.ProjectName, req.Stored, req.IncludeSources, req.AcceptClosedResources = project, true, true, true
				look("stored resources", do(api, access.ListResources, req).String())
			}
			if calls < 20 {
				t.Errorf("only %d calls were made", calls)
			}
		})
	}
}
