package server

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/proto/registry"
	"github.com/remit-io/remit/scripts/framework/testsize"
	"github.com/remit-io/remit/server/internal/adminauth"
)

// The second tenant's path begins like the first one's.
const ownTenant, otherTenant = "/ws/1", "/ws/10"

// A tenantWorld is a project with tenants, in which anna works for both and dora for the other one. All that the first tenant must not
// learn has "secret" in it, or is the other tenant's path.
type tenantWorld struct {
	*apiClient
	key   context.Context     // of the first tenant
	names map[string][]string // by tenant: the placeholders of a tenantCall, each followed by its value
}

// newTenantWorld puts the other tenant into a project of the given name. So a world without it has the same revisions.
func newTenantWorld(t *testing.T, othersProject string) *tenantWorld {
	w := &tenantWorld{apiClient: newNode(t).ready().client(serviceName), names: map[string][]string{}}
	w.setUp("OrganisationService/CreateProject", `"name": "elsewhere", "organisationId": "`+w.init.Organisation.String()+`"`)
	for _, p := range []string{project, "elsewhere"} {
		w.setUpIn(p, "", `{"createPermission": {"name": "read"}}, {"createPermission": {"name": "write"}}, {"createRole": {"name": "viewer", "permissions": ["read"]}},
			{"createGroup": {"name": "group:staff", "description": "secret"}}, {"addMembers": {"name": "group:staff", "members": ["secret-staffer"]}}`)
	}
	for _, tenant := range [][2]string{{project, ownTenant}, {othersProject, otherTenant}} {
		p, ws := tenant[0], tenant[1]
		made := w.setUpIn(p, ws, `{"createScopedRole": {"scope": "{ws}", "name": "reviewer", "permissions": ["write"], "includedRoles": {"roles": ["viewer"]}}},
			{"createScopedRole": {"scope": "{ws}", "name": "old", "permissions": ["read"]}},
			{"createScopedGroup": {"scope": "{ws}", "name": "group:eng"}}, {"createScopedGroup": {"scope": "{ws}", "name": "group:empty"}},
			{"addMembers": {"name": "group:eng@{ws}", "members": ["anna", "carl", "group:staff"]}},
			{"grant": {"userId": "group:eng@{ws}", "resourceUri": "{ws}", "roles": ["viewer"]}},
			{"grant": {"userId": "anna", "resourceUri": "{ws}/docs", "roles": ["reviewer@{ws}"]}},
			{"grant": {"userId": "anna", "resourceUri": "{ws}/zoo", "roles": ["reviewer@{ws}"]}, "until": "30d"},
			{"grant": {"userId": "anna", "resourceUri": "{ws}/gone", "permissions": ["write"]}},
			{"grant": {"userId": "carl", "resourceUri": "{ws}/old", "roles": ["old@{ws}"]}},
			{"grant": {"everyone": true, "resourceUri": "{ws}/public", "roles": ["viewer"]}},
			{"linkResource": {"resourceUri": "{ws}/f/2", "parentUri": "{ws}/f/1"}}, {"setDisplayName": {"resourceUri": "{ws}/f/2", "displayName": "Plans"}}`)
		w.closeAsTenant(p, ws)
		w.setUpIn(p, ws, `{"revoke": {"userId": "anna", "resourceUri": "{ws}/gone", "permissions": ["write"]}}`)
		w.setUpIn(p, ws, `{"deleteRole": {"id": "old@{ws}"}}`)
		w.names[ws] = []string{
			"{ws}", ws, "{role}", made[0].GetCreateScopedRole().Role.Id, "{deleted}", made[1].GetCreateScopedRole().Role.Id,
			"{revision}", fmt.Sprint(w.store.State().Revision),
		}
	}
	w.setUpIn(othersProject, otherTenant, `{"grant": {"projectName": "production", "userId": "anna", "resourceUri": "/ws/1/zoo/shared", "roles": ["viewer"]}},
		{"createScopedRole": {"scope": "{ws}", "name": "secret-role", "description": "secret", "permissions": ["write"]}},
		{"setRoleConditions": {"role": "secret-role@{ws}", "conditions": ["secret <= 1"]}}, {"createScopedGroup": {"scope": "{ws}", "name": "group:secret-team"}},
		{"addMembers": {"name": "group:secret-team@{ws}", "members": ["anna", "dora", "secret-user"]}},
		{"grant": {"userId": "group:secret-team@{ws}", "resourceUri": "{ws}/secret", "permissions": ["write"], "roles": ["secret-role@{ws}"]}},
		{"stopPrincipal": {"principalId": "secret-user"}}`)
	var principal string
	w.key, principal = w.newKey()
	w.makeTenantAdmin(principal)
	return w
}

// closeAsTenant closes a resource with another key of the tenant, so that the tenant can open it.
func (w *tenantWorld) closeAsTenant(project, ws string) {
	key := do(w.apiClient, w.CreateAPIKey, &organisationv1.CreateAPIKeyRequest{OrganisationId: w.org(), ProjectName: project, Name: "closer"}).ApiKey
	w.administer("key:"+key.Id, "/project/"+project+"/resource"+ws, nil, fsm.RoleEditor)
	request := fmt.Sprintf(`"projectName": %q, "resourceUri": "%s/closed"`, project, ws)
	if _, err := w.send(withSecret(w.t.Context(), key.Key), "ChangesService/CloseResource", request); err != nil {
		w.t.Fatal(err)
	}
}

func (w *tenantWorld) newKey() (ctx context.Context, principal string) {
	key := do(w.apiClient, w.CreateAPIKey, &organisationv1.CreateAPIKeyRequest{OrganisationId: w.org(), ProjectName: project, Name: "tenant"}).ApiKey
	return withSecret(w.t.Context(), key.Key), "key:" + key.Id
}

// administer grants admin permissions or an admin role on a path below the organisation.
func (w *tenantWorld) administer(principal, path string, permissions []string, roles ...string) {
	w.t.Helper()
	do(w.apiClient, w.GrantUserPermissionsAndRolesOnResource, grantRequest(fsm.BuiltInProject, principal, w.uri(path), permissions, roles...))
}

const ownTenantPath = "/project/" + project + "/resource" + ownTenant

// makeTenantAdmin grants what remit key create --scope does.
func (w *tenantWorld) makeTenantAdmin(principal string) {
	w.administer(principal, ownTenantPath, nil, fsm.RoleEditor)
	w.administer(principal, "/permission", []string{"permission.get"})
	w.administer(principal, "/role", []string{"role.get"})
}

// permsKey returns the context of a tenant's key for the SDKs of perms.io, to which some calls respond differently.
func (w *tenantWorld) permsKey() context.Context {
	key := do(w.apiClient, w.CreateAPIKey, &organisationv1.CreateAPIKeyRequest{ProjectName: project, Name: "sdk", Format: "perms"}).ApiKey
	w.makeTenantAdmin("key:" + key.Id)
	return withSecret(w.t.Context(), key.Key)
}

// signIn returns the context of a user who administers the first tenant through a group.
func (w *tenantWorld) signIn() context.Context {
	c := newCompany(w.apiClient)
	w.makeTenantAdmin("group:corp/admins")
	return c.person("eve", "admins")
}

func (w *tenantWorld) setUpIn(project, ws, changes string) []*changesv1.Result {
	w.t.Helper()
	request := fmt.Sprintf(`"projectName": %q, "changes": [%s]`, project, strings.ReplaceAll(changes, "{ws}", ws))
	return w.setUp("ChangesService/Apply", request).(*changesv1.ApplyResponse).Results
}

func (w *tenantWorld) setUp(method, request string) proto.Message {
	w.t.Helper()
	response, err := w.send(w.ctx, method, request)
	if err != nil {
		w.t.Fatalf("%s %s: %v", method, request, err)
	}
	return response
}

// send makes a call with a request like that of a tenantCall.
func (w *tenantWorld) send(ctx context.Context, method, request string) (proto.Message, error) {
	w.t.Helper()
	all := everyMethod()
	m := all[slices.IndexFunc(all, func(m protoreflect.MethodDescriptor) bool { return shortMethod(m) == method })]
	return w.invoke(ctx, m, w.parse(m, request))
}

func (w *tenantWorld) parse(m protoreflect.MethodDescriptor, text string) proto.Message {
	w.t.Helper()
	request := newRequest(m)
	if err := protojson.Unmarshal([]byte("{"+text+"}"), request); err != nil {
		w.t.Fatalf("%s %s: %v", m.FullName(), text, err)
	}
	if r, ok := request.(interface{ GetProjectName() string }); ok && r.GetProjectName() == "" {
		return with(request, "project_name", project)
	}
	return request
}

// invoke returns the first response of any kind of method.
func (w *tenantWorld) invoke(ctx context.Context, m protoreflect.MethodDescriptor, request proto.Message) (proto.Message, error) {
	response, name := newMessage(m.Output()), "/"+string(m.Parent().FullName())+"/"+string(m.Name())
	if !m.IsStreamingClient() && !m.IsStreamingServer() {
		return response, w.conn.Invoke(ctx, name, request, response)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := w.conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: m.IsStreamingClient(), ServerStreams: m.IsStreamingServer()}, name)
	if err != nil {
		return nil, err
	}
	_ = stream.SendMsg(request) // RecvMsg has the error
	_ = stream.CloseSend()
	return response, stream.RecvMsg(response)
}

// changes counts all changes that were ever made.
func (w *tenantWorld) changes() (n int) {
	for stored := range w.store.State().HistoryBefore(fsm.Epoch{}, 0, 0) {
		n += len(stored.Read().Changes)
	}
	return n
}

func shortMethod(m protoreflect.MethodDescriptor) string {
	return string(m.Parent().Name() + "/" + m.Name())
}

// everyMethod returns the methods that have admin permissions, those of the permio packages last.
func everyMethod() (all []protoreflect.MethodDescriptor) {
	registry.Files.RangeFiles(func(file protoreflect.FileDescriptor) bool {
		for i := 0; i < file.Services().Len() && strings.HasPrefix(file.Path(), "proto/"); i++ {
			for methods, j := file.Services().Get(i).Methods(), 0; j < methods.Len(); j++ {
				if _, ok := adminauth.Rules[shortMethod(methods.Get(j))]; ok {
					all = append(all, methods.Get(j))
				}
			}
		}
		return true
	})
	name := func(m protoreflect.MethodDescriptor) string {
		return strings.Replace(string(m.FullName()), publishedPrefix, "~", 1)
	}
	slices.SortFunc(all, func(a, b protoreflect.MethodDescriptor) int { return strings.Compare(name(a), name(b)) })
	return all
}

// callsOf returns the rows of a method. One that no project key can reach needs none.
func callsOf(t *testing.T, m protoreflect.MethodDescriptor) []tenantCall {
	rule, calls := adminauth.Rules[shortMethod(m)], tenantCalls[shortMethod(m)]
	switch {
	case len(calls) > 0 || strings.Contains(rule.Note, "UNIMPLEMENTED"):
	case rule.Reach == adminauth.InOrganisation || rule.Reach == adminauth.InCluster:
		return denied(``)
	default:
		t.Errorf("%s has no row in tenantCalls", shortMethod(m))
	}
	return calls
}

// A callForm is one way to send a request.
type callForm struct {
	name    string
	method  protoreflect.MethodDescriptor
	request proto.Message
}

// formsOf returns a request by itself and, if it can be a change, as a transaction and as a dry run.
func formsOf(m protoreflect.MethodDescriptor, request proto.Message) []callForm {
	forms, change := []callForm{{"alone", m, request}}, &changesv1.Change{}
	for fields, i := change.ProtoReflect().Descriptor().Fields(), 0; i < fields.Len(); i++ {
		if field := fields.Get(i); field.Message() == m.Input() && !strings.HasPrefix(string(m.FullName()), publishedPrefix) {
			change.ProtoReflect().Set(field, protoreflect.ValueOfMessage(request.ProtoReflect()))
			apply := field.ParentFile().Services().Get(0).Methods().ByName("Apply")
			forms = append(forms,
				callForm{"dry run", apply, &changesv1.ApplyRequest{ProjectName: project, Changes: []*changesv1.Change{change}, DryRun: true}},
				callForm{string(field.Name()), apply, &changesv1.ApplyRequest{ProjectName: project, Changes: []*changesv1.Change{change}}})
		}
	}
	return forms
}

var (
	anyID        = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|import [0-9a-f]{16}`)
	tokenOrTime  = regexp.MustCompile(`"(token|operation|\d{4}-\d\d-\d\dT[^"]*)"(:"[^"]*")?`)
	nextCursorOf = regexp.MustCompile(`"nextCursor":"([^"]+)"`)
)

// outcome returns all that a caller gets: the error, or the response and, for a list, also its pages of one.
func (w *tenantWorld) outcome(ctx context.Context, f callForm) (text string, err error) {
	page := func(request proto.Message) (text, cursor string, err error) {
		response, err := w.invoke(ctx, f.method, request)
		if err != nil {
			return fmt.Sprintln(status.Code(err), reason.Of(err), status.Convert(err).Message(), reason.Metadata(err)), "", err
		}
		var compact bytes.Buffer
		if err := json.Compact(&compact, []byte(protojson.Format(response))); err != nil {
			w.t.Fatal(err)
		}
		text = compact.String() + "\n"
		if found := nextCursorOf.FindStringSubmatch(text); found != nil {
			shown := "cursor"
			if cursor = found[1]; f.method.Parent().Name() == "PermissionsService" { // other cursors have random numbers of any length
				shown = fmt.Sprint(len(cursor), " bytes")
			}
			text = strings.Replace(text, cursor, shown, 1)
		}
		return tokenOrTime.ReplaceAllString(text, "…"), cursor, nil
	}
	text, _, err = page(f.request)
	field := f.method.Input().Fields().ByName("pagination")
	if r, ok := f.request.(interface{ GetDryRun() bool }); err != nil || field == nil || ok && !r.GetDryRun() {
		return text, err
	}
	for more, cursor := "", ""; err == nil && (more == "" || cursor != ""); text += more {
		request := proto.Clone(f.request)
		request.ProtoReflect().Set(field, protoreflect.ValueOfMessage((&paginationv1.PaginationRequest{Limit: new(int32(1)), Cursor: &cursor}).ProtoReflect()))
		more, cursor, err = page(request)
	}
	return text, err
}

// Every call about another tenant changes nothing, names nothing of it, and has the same outcome as where that tenant does not exist.
func TestTenantsCannotReachEachOther(t *testing.T) {
	t.Run("key", func(t *testing.T) { tryOtherTenant(t, func(w *tenantWorld) context.Context { return w.key }) })
	t.Run("perms.io key", func(t *testing.T) { tryOtherTenant(t, (*tenantWorld).permsKey) })
	t.Run("user", func(t *testing.T) { tryOtherTenant(t, (*tenantWorld).signIn) })
}

func tryOtherTenant(t *testing.T, caller func(*tenantWorld) context.Context) {
	w, twin := newTenantWorld(t, project), newTenantWorld(t, "elsewhere")
	ctx, twinCtx := caller(w), caller(twin)
	other, before, tried := w.names[otherTenant], w.changes(), map[string]bool{"require": true}
	for _, m := range everyMethod() {
		for _, call := range callsOf(t, m) {
			sent := strings.NewReplacer(other...).Replace(call.request)
			for _, f := range formsOf(m, w.parse(m, sent)) {
				tried[f.name], tried[shortMethod(m)] = true, true
				about := fmt.Sprintf("%s (%s) %s", m.FullName(), f.name, sent)
				got, _ := w.outcome(ctx, f)
				for _, secret := range []string{"secret", otherTenant, "dora", other[3], other[5]} {
					if strings.Contains(got, secret) && !strings.Contains(sent, secret) && !(secret == otherTenant && strings.Contains(sent, "..")) {
						t.Errorf("%s reveals %s: %s", about, secret, got)
					}
				}
				if without, _ := twin.outcome(twinCtx, f); anyID.ReplaceAllString(got, "ID") != anyID.ReplaceAllString(without, "ID") {
					t.Errorf("%s:\n%s\nbut without the other tenant:\n%s", about, got, without)
				}
				if (call.kind == forbidden || call.kind == checking) && !strings.HasPrefix(got, "PermissionDenied") {
					t.Errorf("%s is not denied: %s", about, got)
				}
				if now := w.changes(); now != before {
					t.Fatalf("%s made %d changes", about, now-before)
				}
			}
		}
	}
	for method := range maps.Keys(tenantCalls) {
		if !tried[method] {
			t.Errorf("%s has rows, but is no method", method)
		}
	}
	for fields, i := new(changesv1.Change).ProtoReflect().Descriptor().Oneofs().ByName("change").Fields(), 0; i < fields.Len(); i++ {
		if name := string(fields.Get(i).Name()); !tried[name] {
			t.Errorf("no row of tenantCalls is the change %s", name)
		}
	}
}

// The same calls succeed in the caller's own tenant, and their outcome does not depend on the other one.
func TestTenantsManageThemselves_Long(t *testing.T) {
	testsize.Slow(t)
	var w, twin *tenantWorld
	before := -1
	for _, m := range everyMethod() {
		for _, call := range callsOf(t, m) {
			for i := 0; call.kind == forTenant || call.kind == checking; i++ {
				if w == nil || w.changes() != before {
					w, twin = newTenantWorld(t, project), newTenantWorld(t, "elsewhere")
					before = w.changes()
				}
				sent := strings.NewReplacer(w.names[ownTenant]...).Replace(call.request)
				forms := formsOf(m, w.parse(m, sent))
				if i == len(forms) {
					break
				}
				got, err := w.outcome(w.key, forms[i])
				if err != nil || forms[i].name != "dry run" && !strings.Contains(got, call.shows) || strings.Contains(got, "secret") || strings.Contains(got, otherTenant) {
					t.Errorf("%s (%s) %s: want %s, and nothing of others: %s", m.FullName(), forms[i].name, sent, call.shows, got)
				}
				same := formsOf(m, twin.parse(m, strings.NewReplacer(twin.names[ownTenant]...).Replace(call.request)))[i]
				if without, _ := twin.outcome(twin.key, same); anyID.ReplaceAllString(got, "ID") != anyID.ReplaceAllString(without, "ID") {
					t.Errorf("%s (%s) %s:\n%s\nbut without the other tenant:\n%s", m.FullName(), same.name, sent, got, without)
				}
			}
		}
	}
}
