package server

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/adminauth"
	"github.com/remit-io/remit/server/internal/httpapi"
	"github.com/remit-io/remit/server/internal/local"
	"github.com/remit-io/remit/server/internal/rest"
)

// routes are the paths of the calls. What is not in the path goes into the body
// or, with GET and DELETE, into the query.
var routes = map[string]struct{ verb, path string }{
	"CreatePermission":                       {"POST", "/permissions"},
	"GetPermission":                          {"GET", "/permissions/{name}"},
	"UpdatePermission":                       {"PUT", "/permissions/{name}"},
	"DeletePermission":                       {"DELETE", "/permissions/{name}"},
	"ListPermissions":                        {"GET", "/permissions"},
	"CreateRole":                             {"POST", "/roles"},
	"GetRole":                                {"GET", "/roles/{id}"},
	"UpdateRole":                             {"PUT", "/roles/{id}"},
	"DeleteRole":                             {"DELETE", "/roles/{id}"},
	"ListRoles":                              {"GET", "/roles"},
	"GrantUserPermissionsAndRolesOnResource": {"POST", "/permissions/assign"},
	"RevokeUserPermissionsAndRolesOnResource": {"POST", "/permissions/revoke"},
	"GetUserPermissionsAndRolesOnResource":    {"GET", "/permissions/user/{user_id}/resource/{resource_uri}"},
	"ListPrincipals":                          {"GET", "/permissions/principals"},
	"GetAllAssignmentsForPrincipal":           {"GET", "/permissions/assignments/principal/{principal_id}"},
	"Check":                                   {"POST", "/permissions/check"},

	"CreateOrganisation":         {"POST", "/organisation"},
	"GetOrganisation":            {"GET", "/organisation/{id}"},
	"ListOrganisations":          {"GET", "/organisation"},
	"UpdateOrganisation":         {"PUT", "/organisation/{id}"},
	"DeleteOrganisation":         {"DELETE", "/organisation/{id}"},
	"GetQuotas":                  {"GET", "/organisation/{id}/quotas"},
	"UpdateQuotas":               {"PUT", "/organisation/{id}/quotas"},
	"GetRateLimits":              {"GET", "/rate-limits"},
	"UpdateRateLimits":           {"PUT", "/rate-limits"},
	"CreateProject":              {"POST", "/organisation/{organisation_id}/project"},
	"GetProject":                 {"GET", "/organisation/{organisation_id}/project"},
	"GetProjectsForOrganisation": {"GET", "/organisation/{organisation_id}/projects"},
	"DeleteProject":              {"DELETE", "/organisation/{organisation_id}/project"},
	"CreateAPIKey":               {"POST", "/organisation/{organisation_id}/api-key"},
	"CreateActorKey":             {"POST", "/actor-key"},
	"CreateBackupKey":            {"POST", "/backup-key"},
	"ListAPIKeys":                {"GET", "/organisation/{organisation_id}/api-key"},
	"InvalidateAPIKey":           {"DELETE", "/organisation/{organisation_id}/api-key/{id}"},
	"WhoAmI":                     {"GET", "/whoami"},
	"GetRemainingAccess":         {"GET", "/remaining-access"},

	"ListEvents":   {"GET", "/events"},
	"PollEvents":   {"GET", "/events/next"},
	"AwaitChange":  {"GET", "/change"},
	"ListRefusals": {"GET", "/refusals"},

	"ListTenantEvents": {"GET", "/tenant-events"},
	"PollTenantEvents": {"GET", "/tenant-events/next"},

	"BatchCheck":    {"POST", "/batch-check"},
	"Filter":        {"POST", "/filter"},
	"Explain":       {"GET", "/explanation"},
	"ListHolders":   {"GET", "/holders"},
	"ListResources": {"GET", "/resources"},

	"ListHeldPermissions":  {"GET", "/held-permissions"},
	"DescribeGrants":       {"POST", "/grant-descriptions"},
	"Search":               {"GET", "/search"},
	"ListChildResources":   {"GET", "/child-resources"},
	"SignReview":           {"POST", "/reviews"},
	"ListEndings":          {"GET", "/endings"},
	"Apply":                {"POST", "/changes"},
	"RemovePrincipal":      {"DELETE", "/principals/{principal_id}"},
	"RemoveResource":       {"DELETE", "/resources"},
	"MoveResource":         {"POST", "/resources/move"},
	"GetListFilter":        {"POST", "/list-filter"},
	"ListPeople":           {"GET", "/people"},
	"ListLinks":            {"GET", "/links"},
	"DescribeResources":    {"POST", "/resource-descriptions"},
	"LinkResource":         {"POST", "/resources/link"},
	"UnlinkResource":       {"POST", "/resources/unlink"},
	"PutLink":              {"POST", "/resources/put-link"},
	"DeleteLink":           {"POST", "/resources/delete-link"},
	"DescribePrincipals":   {"POST", "/principal-descriptions"},
	"ParseConditions":      {"POST", "/parsed-conditions"},
	"GetResourceTypes":     {"GET", "/resource-types"},
	"SetResourceTypes":     {"POST", "/resource-types"},
	"ListStoredTypeErrors": {"POST", "/stored-type-errors"},
	"SetPrincipalName":     {"POST", "/principal-names"},
	"GetTypeErrors":        {"GET", "/type-errors"},
	"SetDisplayName":       {"POST", "/resources/display-name"},
	"GetCursor":            {"GET", "/cursor"},
	"ApplySequence":        {"POST", "/sequence"},
	"SetCursor":            {"POST", "/cursor"},
	"ListDeployments":      {"GET", "/deployments"},
	"ListDeclarations":     {"GET", "/deployments/{deployment}/declarations"},
	"UpdateDeployment":     {"POST", "/deployments/{name}"},
	"ListMappings":         {"GET", "/mappings"},
	"SetMapping":           {"PUT", "/mappings"},
	"SetMaxLag":            {"PUT", "/mappings/max-lag"},
	"DeleteMapping":        {"DELETE", "/mappings"},
	"FollowMapping":        {"GET", "/mappings/changes"},
	"CloseResource":        {"POST", "/resources/close"},
	"OpenResource":         {"POST", "/resources/open"},
	"Undo":                 {"POST", "/undo"},
	"Undelete":             {"POST", "/undelete"},
	"Export":               {"GET", "/export"},
	"Import":               {"POST", "/import"},

	"CreateScopedRole":            {"POST", "/scoped-roles"},
	"ListScopedRoles":             {"GET", "/scoped-roles"},
	"CreateScopedGroup":           {"POST", "/scoped-groups"},
	"ListScopedGroups":            {"GET", "/scoped-groups"},
	"RemovePrincipalFromResource": {"POST", "/resources/remove-principal"},

	"SetRoleConditions":     {"PUT", "/roles/{role}/conditions"},
	"StopPrincipal":         {"POST", "/principals/stop"},
	"StartPrincipal":        {"POST", "/principals/start"},
	"ListStoppedPrincipals": {"GET", "/stopped-principals"},
	"StopOnResource":        {"POST", "/resources/stop"},
	"StartOnResource":       {"POST", "/resources/start"},
	"ListResourceStops":     {"GET", "/resource-stops"},
	"SplitPermission":       {"POST", "/permissions/{permission}/split"},
	"UpdatePermissionRules": {"POST", "/permissions/{permission}/rules"},
	"CreateGroup":           {"POST", "/groups"},
	"GetGroup":              {"GET", "/groups/{name}"},
	"DeleteGroup":           {"DELETE", "/groups/{name}"},
	"ListGroups":            {"GET", "/groups"},
	"AddGroupMembers":       {"POST", "/groups/{name}/members"},
	"RemoveGroupMembers":    {"DELETE", "/groups/{name}/members"},
	"ListGroupMembers":      {"GET", "/groups/{name}/members"},

	"GetUsage":         {"GET", "/usage"},
	"ListUnusedGrants": {"GET", "/unused-grants"},
	"GetMismatches":    {"GET", "/mismatches"},

	"ConfigureProvider": {"PUT", "/providers"},
	"ListProviders":     {"GET", "/providers"},
	"DeleteProvider":    {"DELETE", "/providers/{name}"},
	"TryToken":          {"POST", "/try-token"},
	"GetSignIn":         {"GET", "/sign-in"},
	"PushEntry":         {"POST", "/entries"},
	"ListEntries":       {"GET", "/entries"},
	"DeleteEntry":       {"DELETE", "/entries/{id}"},
}

// bases begin the paths of each service's calls.
var bases = map[string]string{
	"PermissionsService":  "/permissions-service/v1",
	"OrganisationService": "/organisation-service/v1",
	"HistoryService":      "/history-service/v1",
	"UsageService":        "/usage-service/v1",
	"AccessService":       "/access-service/v1",
	"ChangesService":      "/changes-service/v1",
	"IdentityService":     "/identity-service/v1",
	"MappingsService":     "/mappings-service/v1",
}

// httpStatuses are the statuses that codes have over HTTP.
var httpStatuses = map[codes.Code]int{
	codes.InvalidArgument: 400, codes.Unauthenticated: 401, codes.PermissionDenied: 403, codes.NotFound: 404,
	codes.AlreadyExists: 409, codes.ResourceExhausted: 429, codes.Internal: 500, codes.Unavailable: 503, codes.Canceled: 499,
	codes.OutOfRange: 410, codes.FailedPrecondition: 400, codes.Unimplemented: 405,
}

// A restConn makes gRPC calls by HTTP requests, as a client of the REST API
// would, so that the same tests run over both.
type restConn struct {
	t       testing.TB
	handler http.Handler
}

func newRESTConn(n *node) *restConn {
	return &restConn{n.t, local.WithCleanup(rest.Handler(n.local, httpapi.Options{Admit: n.server.Admit, Node: n.cluster.ID()}))}
}

func (c *restConn) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	c.t.Helper()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // as net/http does when it has answered
	r, err := requestFor(ctx, method, args.(proto.Message))
	if err != nil {
		return err
	}
	w := httptest.NewRecorder()
	c.handler.ServeHTTP(w, r)
	for _, o := range opts {
		if o, ok := o.(grpc.HeaderCallOption); ok {
			*o.HeaderAddr = metadata.MD{}
			for name, values := range w.Header() {
				o.HeaderAddr.Append(name, values...)
			}
		}
	}
	if w.Header().Get("Remit-Node") == "" {
		c.t.Errorf("status %d names no node", w.Code)
	}
	if w.Code == http.StatusOK {
		if w.Header().Get("Remit-Revision") == "" && !strings.HasSuffix(method, "/GetSignIn") { // which answers strangers
			c.t.Error("the answer names no revision")
		}
		hasToken := reply.(proto.Message).ProtoReflect().Descriptor().Fields().ByName("token") != nil
		if token := w.Header().Get("Remit-Token"); hasToken && (token == "" || !strings.Contains(w.Body.String(), token)) {
			c.t.Errorf("the header says token %q, the body %s", token, w.Body)
		}
		return protojson.Unmarshal(w.Body.Bytes(), reply.(proto.Message))
	}
	var body struct {
		Error struct {
			Code     codes.Code
			Message  string
			Reason   string
			Metadata map[string]string
		}
	}
	if err := json.Unmarshal(w.Body.Bytes(), &body); err != nil {
		return fmt.Errorf("HTTP status %d with %q: %w", w.Code, w.Body, err)
	}
	want := httpStatuses[body.Error.Code]
	if body.Error.Reason == "MAPPING_STALE" {
		want = http.StatusServiceUnavailable
	}
	if want != w.Code {
		c.t.Errorf("HTTP status %d with code %v", w.Code, body.Error.Code)
	}
	err = reason.Error(body.Error.Code, body.Error.Reason, body.Error.Message, body.Error.Metadata)
	requireReason(c.t, method, err)
	return err
}

// NewStream begins a call with many requests, which REST takes as one.
func (c *restConn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, _ ...grpc.CallOption) (grpc.ClientStream, error) {
	if !desc.ClientStreams || desc.ServerStreams {
		return nil, status.Error(codes.Unimplemented, "REST has no such streams")
	}
	return &restStream{conn: c, ctx: ctx, method: method}, nil
}

type restStream struct {
	grpc.ClientStream
	conn   *restConn
	ctx    context.Context
	method string
	all    proto.Message // that were sent, in one
}

func (s *restStream) SendMsg(m any) error {
	if s.all == nil {
		s.all = m.(proto.Message)
	} else {
		proto.Merge(s.all, m.(proto.Message))
	}
	return nil
}

func (s *restStream) CloseSend() error { return nil }

func (s *restStream) RecvMsg(reply any) error { return s.conn.Invoke(s.ctx, s.method, s.all, reply) }

// requestFor words a call as an HTTP request.
func requestFor(ctx context.Context, method string, args proto.Message) (*http.Request, error) {
	service, name, _ := strings.Cut(adminauth.Method(method), "/")
	route := routes[name]
	path, query := route.path, url.Values{}
	if r, ok := args.(interface{ GetEveryone() bool }); ok && r.GetEveryone() {
		path = strings.NewReplacer("user/{user_id}", "assignments/everyone", "principal/{principal_id}", "everyone").Replace(path)
	}
	rest := proto.Clone(args)
	args.ProtoReflect().Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		name := string(field.Name())
		variable := "{" + name + "}"
		if strings.Contains(path, variable) {
			path = strings.Replace(path, variable, url.PathEscape(value.String()), 1)
			rest.ProtoReflect().Clear(field)
			return true
		}
		if field.IsList() && field.Message() != nil {
			return true // in the body
		}
		if field.IsList() {
			for i := range value.List().Len() {
				query.Add(name, text(field, value.List().Get(i)))
			}
			return true
		}
		if field.Message() == nil {
			query.Set(name, text(field, value))
			return true
		}
		if field.IsMap() {
			value.Map().Range(func(key protoreflect.MapKey, value protoreflect.Value) bool {
				query.Set(name+"."+key.String(), value.String())
				return true
			})
			return true
		}
		if at, ok := value.Message().Interface().(*timestamppb.Timestamp); ok {
			query.Set(name, at.AsTime().Format(time.RFC3339Nano))
			return true
		}
		value.Message().Range(func(inner protoreflect.FieldDescriptor, value protoreflect.Value) bool {
			parameter := string(inner.Name())
			if name != "pagination" {
				parameter = name + "." + parameter
			}
			query.Set(parameter, text(inner, value))
			return true
		})
		return true
	})
	for _, variable := range []string{"{name}", "{id}", "{user_id}", "{resource_uri}", "{principal_id}", "{organisation_id}"} {
		path = strings.Replace(path, variable, "", 1)
	}
	target := bases[service] + path
	var body []byte
	if route.verb == "POST" || route.verb == "PUT" {
		var err error
		if body, err = (protojson.MarshalOptions{UseProtoNames: true}).Marshal(rest); err != nil {
			return nil, err
		}
	} else if len(query) > 0 {
		target += "?" + query.Encode()
	}
	r := httptest.NewRequestWithContext(ctx, route.verb, target, bytes.NewReader(body))
	sent, _ := metadata.FromOutgoingContext(ctx)
	for name, values := range sent {
		for _, value := range values {
			r.Header.Add(name, value)
		}
	}
	return r, nil
}

func text(field protoreflect.FieldDescriptor, value protoreflect.Value) string {
	if field.Enum() != nil {
		if v := field.Enum().Values().ByNumber(value.Enum()); v != nil {
			return string(v.Name())
		}
	}
	return value.String()
}
