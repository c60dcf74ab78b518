package server

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
	"github.com/remit-io/remit/server/internal/adminauth"
	"github.com/remit-io/remit/server/internal/api/changes"
	"github.com/remit-io/remit/server/internal/rpc"
)

// changeFields are the kinds of changes that Apply makes, without conditions, which change nothing.
func changeFields() (all []protoreflect.FieldDescriptor) {
	fields := (&changesv1.Change{}).ProtoReflect().Descriptor().Oneofs().ByName("change").Fields()
	for i := range fields.Len() {
		if f := fields.Get(i); f.Name() != "require" {
			all = append(all, f)
		}
	}
	return all
}

// changeWith makes a request a change, or returns nil if it cannot be one.
func changeWith(req proto.Message) *changesv1.Change {
	for _, f := range changeFields() {
		if f.Message() == req.ProtoReflect().Descriptor() {
			change := &changesv1.Change{}
			change.ProtoReflect().Set(f, protoreflect.ValueOfMessage(proto.Clone(req).ProtoReflect()))
			return change
		}
	}
	return nil
}

// answerIn returns what a result has.
func answerIn(result *changesv1.Result) proto.Message {
	message := result.ProtoReflect()
	field := message.WhichOneof(message.Descriptor().Oneofs().ByName("result"))
	if field == nil {
		return nil
	}
	return message.Get(field).Message().Interface()
}

// A togetherConn makes each change as the only one of an Apply, and all other calls as they are.
type togetherConn struct{ grpc.ClientConnInterface }

func (c togetherConn) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	change := changeWith(args.(proto.Message))
	if change == nil {
		return c.ClientConnInterface.Invoke(ctx, method, args, reply, opts...)
	}
	req := &changesv1.ApplyRequest{Changes: []*changesv1.Change{change}}
	_, inner := changes.ChangeOf(change)
	for _, name := range []protoreflect.Name{"reason", "on_behalf_of"} {
		if f := inner.ProtoReflect().Descriptor().Fields().ByName(name); f != nil {
			req.ProtoReflect().Set(req.ProtoReflect().Descriptor().Fields().ByName(name), inner.ProtoReflect().Get(f))
			inner.ProtoReflect().Clear(f)
		}
	}
	answer := &changesv1.ApplyResponse{}
	if err := c.ClientConnInterface.Invoke(ctx, changesv1.ChangesService_Apply_FullMethodName, req, answer, opts...); err != nil {
		return err
	}
	proto.Merge(reply.(proto.Message), answerIn(answer.Results[0]))
	return nil
}

// togetherClient makes each change by Apply.
func (n *node) togetherClient(service string) *apiClient {
	api := n.client(service)
	api.conn = togetherConn{api.conn}
	return api.withClients()
}

// TestRightsTogether_Long: a change in Apply needs exactly what it needs alone, and its errors say the same.
func TestRightsTogether_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	tried := 0
	for _, service := range []string{"local", "REST"} {
		for method, all := range samples {
			for _, s := range all {
				if changeWith(s.request) == nil {
					continue
				}
				for _, of := range keysFor(method, s) {
					tried++
					t.Run(strings.Join([]string{service, method, s.name, of}, "/"), func(t *testing.T) {
						w := newWorld(newNode(t).run().togetherClient(service))
						w.try(t, method, s, of)
					})
				}
			}
		}
	}
	if tried < 50 {
		t.Errorf("%d calls were tried", tried)
	}
}

// eachChange has a change of every kind, in an order in which all can be made together.
func (w *world) eachChange() []proto.Message {
	w.t.Helper()
	deleted := w.permission("deleted")
	do(w.apiClient, w.DeletePermission, &permissionsv1.DeletePermissionRequest{ProjectName: project, Name: "deleted"})
	return []proto.Message{
		&permissionsv1.CreatePermissionRequest{Name: "invoice.read", Description: "a\r\nb"},
		&permissionsv1.CreatePermissionRequest{Name: "invoice.pay", Sensitive: proto.Bool(true)},
		&permissionsv1.UpdatePermissionRequest{Name: "invoice.read", NewName: "invoice.see"},
		&permissionsv1.CreateRoleRequest{Name: "clerk", Permissions: []string{"invoice.see"}},
		&permissionsv1.CreateRoleRequest{Name: "head", Permissions: []string{"invoice.pay"}, IncludedRoles: &permissionsv1.IncludedRoles{Roles: []string{"clerk"}}},
		&permissionsv1.UpdateRoleRequest{Id: "clerk", Name: "accountant", Permissions: []string{"invoice.see", "read"}},
		&permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{UserId: "anna", ResourceUri: "/invoices", Roles: []string{"accountant", "head"}},
		&permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{UserId: "anna", ResourceUri: "/invoices", Roles: []string{"head"}},
		&permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{UserId: "anna", ResourceUri: "/invoices", Roles: []string{"head"}},
		&accessv1.CreateGroupRequest{Name: "group:team", Description: "all of us"},
		&accessv1.CreateGroupRequest{Name: "group:gone"},
		&accessv1.AddGroupMembersRequest{Name: "group:team", Members: []string{"ben", "carl"}},
		&accessv1.RemoveGroupMembersRequest{Name: "group:team", Members: []string{"carl", "dora"}},
		&accessv1.DeleteGroupRequest{Name: "group:gone"},
		&permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{UserId: "emil", ResourceUri: "/invoices", Roles: []string{"head"}},
		&changesv1.RemovePrincipalRequest{PrincipalId: "emil"},
		&accessv1.CreateScopedRoleRequest{Scope: "/ws/1", Name: "payer", IncludedRoles: &permissionsv1.IncludedRoles{Roles: []string{"accountant"}}},
		&accessv1.CreateScopedGroupRequest{Scope: "/ws/1", Name: "group:team"},
		&accessv1.AddGroupMembersRequest{Name: "group:team@/ws/1", Members: []string{"ben", "carl"}},
		&changesv1.RemovePrincipalFromResourceRequest{PrincipalId: "ben", ResourceUri: "/ws/1"},
		&changesv1.RemoveResourceRequest{ResourceUri: "/ws/1"},
		&changesv1.MoveResourceRequest{ResourceUri: "/invoices", NewResourceUri: "/bills"},
		&changesv1.RemoveResourceRequest{ResourceUri: "/a"},
		&changesv1.CloseResourceRequest{ResourceUri: "/bills"}, &changesv1.OpenResourceRequest{ResourceUri: "/bills"},
		&changesv1.LinkResourceRequest{ResourceUri: "/f/1", ParentUri: "/f/2"}, &changesv1.UnlinkResourceRequest{ResourceUri: "/f/1", ParentUri: "/f/2"},
		&changesv1.PutLinkRequest{ResourceUri: "/f/1", ParentUri: "/f/2"}, &changesv1.DeleteLinkRequest{ResourceUri: "/f/1", ParentUri: "/f/2"},
		&changesv1.SetDisplayNameRequest{ResourceUri: "/f/1", DisplayName: "Salaries"},
		&changesv1.SetPrincipalNameRequest{PrincipalId: "anna", DisplayName: "Anna"},
		&accessv1.SetResourceTypesRequest{
			ResourceTypes: &accessv1.ResourceTypes{Types: []*accessv1.ResourceType{{Name: "bill", Path: "/bills/{id}"}}}, Enforced: new(false),
		},
		&changesv1.SetCursorRequest{Name: "outbox", Value: "1"},
		&accessv1.SignReviewRequest{ResourceUri: "/bills", ReportSha256: strings.Repeat("ab", 32), Kept: 1},
		&changesv1.UpdateDeploymentRequest{Name: "billing", Added: []*changesv1.Declaration{{Kind: "role", Name: "auditor"}}},
		&changesv1.UndeleteRequest{Id: deleted},
		&permissionsv1.DeleteRoleRequest{Id: "head"},
		&permissionsv1.DeletePermissionRequest{Name: "write"},
		&organisationv1.InvalidateAPIKeyRequest{Id: w.fill.Replace("{ci}")},
		&accessv1.SetRoleConditionsRequest{Role: "accountant", Conditions: []string{"amount <= 500"}},
		&accessv1.StopPrincipalRequest{PrincipalId: "agent:a"}, &accessv1.StopPrincipalRequest{PrincipalId: "agent:b"},
		&accessv1.StartPrincipalRequest{PrincipalId: "agent:b"},
		&accessv1.UpdatePermissionRulesRequest{Permission: "invoice.see", AddRequirements: []*permissionsv1.Requirement{{Permission: "read", On: "/*"}}},
		&accessv1.StopOnResourceRequest{PrincipalId: "anna", ResourceUri: "/bills"},
		&accessv1.StopOnResourceRequest{Everyone: true, ResourceUri: "/bills", Permissions: []string{"read"}},
		&accessv1.StartOnResourceRequest{PrincipalId: "anna", ResourceUri: "/bills"},
		&organisationv1.CreateActorKeyRequest{ActorId: "agent:a", Name: "acts"}, // this one and the next ones have to be alone
		&organisationv1.CreateBackupKeyRequest{ProjectName: fsm.BuiltInProject, Name: "backup"},
		&organisationv1.CreateAPIKeyRequest{Name: "new"},
	}
}

// drawn finds what differs from one node to the next: ids, secrets, tokens and times. A time is one match, because on a whole second it
// has no nanos.
var drawn = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|remit_[\w-]+|token:"[^"]*"|seconds:\d+(\s+nanos:\d+)?|\s+`)

// TestEveryChange makes each kind of change by a call of its own, by Apply alone, and by one Apply with all others. What is answered,
// and what is there afterwards, is the same.
func TestEveryChange(t *testing.T) {
	for _, service := range []string{serviceName, "REST"} {
		makes := map[string]func(w *world, all []proto.Message) []proto.Message{
			"calls of their own": func(w *world, all []proto.Message) (answers []proto.Message) {
				for _, req := range all {
					_, handler := changes.ChangeOf(changeWith(req))
					answer := w.invoke(handler)
					if receipt, ok := answer.(*accessv1.StopPrincipalResponse); ok { // which changes do not have
						answer = &accessv1.StopPrincipalResponse{Changed: receipt.Changed, Token: receipt.Token}
					}
					if receipt, ok := answer.(*accessv1.StopOnResourceResponse); ok {
						answer = &accessv1.StopOnResourceResponse{Changed: receipt.Changed, Token: receipt.Token}
					}
					answers = append(answers, answer)
				}
				return answers
			},
			"Apply, one at a time": func(w *world, all []proto.Message) (answers []proto.Message) {
				for _, req := range all {
					answers = append(answers, answerIn(w.apply(changeWith(req)).Results[0]))
				}
				return answers
			},
			"one Apply": func(w *world, all []proto.Message) (answers []proto.Message) {
				var changes []*changesv1.Change
				alone := len(all) - 3
				for _, req := range all[:alone] {
					changes = append(changes, changeWith(req))
				}
				results := w.apply(changes...).Results
				for _, req := range all[alone:] {
					results = append(results, w.apply(changeWith(req)).Results...)
				}
				for _, result := range results {
					answers = append(answers, answerIn(result))
				}
				return answers
			},
		}
		var first string
		for how, makeAll := range makes {
			w := newWorld(newNode(t).run().client(service))
			all := w.eachChange()
			for _, f := range changeFields() {
				if !slices.ContainsFunc(all, func(req proto.Message) bool { return f.Message() == req.ProtoReflect().Descriptor() }) {
					t.Fatalf("no example has %s", f.Name())
				}
			}
			for i, req := range all {
				all[i] = with(req, "project_name", projectOfChanges(changeWith(req)))
				if has(req, "organisation_id") {
					all[i] = with(all[i], "organisation_id", w.org())
				}
			}
			var got strings.Builder
			for _, answer := range makeAll(w, all) {
				fmt.Fprintln(&got, answer)
			}
			got.WriteString(w.everything(w.rootCaller()))
			text := strings.ReplaceAll(drawn.ReplaceAllString(got.String(), " "), "} {", "}\n{")
			if first == "" {
				first = text
			}
			if text != first {
				t.Errorf("%s, %s: \n%s\nanother way:\n%s", service, how, text, first)
			}
		}
	}
}

// invoke makes a call of any service.
func (api *apiClient) invoke(req proto.Message) proto.Message {
	api.t.Helper()
	for _, f := range changeFields() {
		if f.Message() != req.ProtoReflect().Descriptor() {
			continue
		}
		method := api.server.changesService().ByField[f.Name()].Method
		reply, err := rpc.NewReply(method)
		if err != nil {
			api.t.Fatal(err)
		}
		if err := api.conn.Invoke(api.ctx, method, req, reply); err != nil {
			api.t.Fatalf("%s: %v", adminauth.Method(method), err)
		}
		return reply
	}
	return nil
}

// apply makes changes together.
func (api *apiClient) apply(changes ...*changesv1.Change) *changesv1.ApplyResponse {
	api.t.Helper()
	answer, err := api.tryToApply(changes...)
	if err != nil {
		api.t.Fatal(err)
	}
	return answer
}

func (api *apiClient) tryToApply(changes ...*changesv1.Change) (*changesv1.ApplyResponse, error) {
	return changesv1.NewChangesServiceClient(api.conn).Apply(api.ctx, &changesv1.ApplyRequest{ProjectName: projectOfChanges(changes...), Changes: changes})
}

// projectOfChanges returns the usual project, unless the changes are not possible there.
func projectOfChanges(changes ...*changesv1.Change) string {
	if len(changes) > 0 && changes[0].GetCreateBackupKey() != nil {
		return fsm.BuiltInProject
	}
	return project
}

func (s *Server) changesService() *changes.Service {
	for _, service := range s.services {
		if found, ok := service.handlers.(*changes.Service); ok {
			return found
		}
	}
	return nil
}

// TestApplyFeelsItself: a change that takes a right away counts for the next one, whichever way it takes it.
func TestApplyFeelsItself(t *testing.T) {
	everyWorld(t, func(t *testing.T, w *world) {
		rights := []string{"permission.create", "apiKeys.invalidate", "principal.assignment.create", "principal.assignment.delete", "permission.get"}
		create := func(name string) *changesv1.Change {
			return changeWith(&permissionsv1.CreatePermissionRequest{ProjectName: project, Name: name})
		}
		for name, c := range map[string]struct {
			take   func(k caller) proto.Message
			reason string
		}{
			"the right": {func(k caller) proto.Message {
				return revokeRequest(fsm.BuiltInProject, k.principal, w.uri(""), []string{"permission.create"})
			}, "PERMISSION_MISSING"},
			"the key": {func(k caller) proto.Message { return invalidateRequest(w.org(), fsm.BuiltInProject, k.id.String()) }, "API_KEY_INVALID"},
		} {
			k := w.keyHolding(fsm.BuiltInProject, w.uri(""), rights...)
			before := w.store.State()
			_, err := w.as(k).tryToApply(create("one"), changeWith(c.take(k)), create("two"))
			wantReason(t, err, c.reason, "3")
			if !sameContent(before, w.store.State()) {
				t.Errorf("%s: something was done", name)
			}
			if _, err := w.as(k).tryToApply(create("one"), create("two"), changeWith(c.take(k))); err != nil {
				t.Errorf("%s, as the last change: %v", name, err)
			}
		}
		// What a change gives counts, too.
		k := w.keyHolding(fsm.BuiltInProject, w.uri(""), "role.create", "principal.assignment.create", "permission.get", "role.get")
		give := changeWith(grantRequest(fsm.BuiltInProject, k.principal, w.uri("/role/new"), []string{"role.get"}))
		if _, err := w.as(k).tryToApply(give, changeWith(&permissionsv1.CreateRoleRequest{ProjectName: project, Name: "new"})); err != nil {
			t.Error(err)
		}
	})
}

// TestApplyStaysInItsProject: the key of a project reaches no other one through a change, whatever the call itself names.
func TestApplyStaysInItsProject(t *testing.T) {
	everyWorld(t, func(t *testing.T, w *world) {
		k := w.key(sibling, fsm.RoleOwner)
		client := changesv1.NewChangesServiceClient(w.conn)
		fine := changeWith(&permissionsv1.CreatePermissionRequest{Name: "fine"})
		for _, name := range []string{project, "nope", fsm.BuiltInProject} {
			for _, changes := range [][]*changesv1.Change{
				{changeWith(&permissionsv1.CreatePermissionRequest{ProjectName: name, Name: "other"})},
				{fine, changeWith(&permissionsv1.CreatePermissionRequest{ProjectName: name, Name: "other"})},
				{fine, changeWith(invalidateRequest(w.org(), name, w.fill.Replace("{ci}")))},
			} {
				before := w.store.State()
				_, err := client.Apply(k.ctx, &changesv1.ApplyRequest{Changes: changes})
				wantReason(t, err, "API_KEY_OF_OTHER_PROJECT", sibling)
				_, err = client.Apply(k.ctx, &changesv1.ApplyRequest{ProjectName: name, Changes: changes})
				wantReason(t, err, "API_KEY_OF_OTHER_PROJECT", sibling)
				if !sameContent(before, w.store.State()) {
					t.Errorf("%s: something was done", name)
				}
			}
		}
		answer, err := client.Apply(k.ctx, &changesv1.ApplyRequest{Changes: []*changesv1.Change{fine}})
		if err != nil || answer.Results[0].GetCreatePermission().ProjectName != sibling {
			t.Errorf("without a project: %v, %v", answer, err)
		}
	})
}
