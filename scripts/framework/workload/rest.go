package workload

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
)

// paths are those of the calls that clients make, with their methods.
var paths = map[string]string{
	permissionsv1.PermissionsService_Check_FullMethodName:                                   "POST /permissions-service/v1/permissions/check",
	permissionsv1.PermissionsService_GrantUserPermissionsAndRolesOnResource_FullMethodName:  "POST /permissions-service/v1/permissions/assign",
	permissionsv1.PermissionsService_RevokeUserPermissionsAndRolesOnResource_FullMethodName: "POST /permissions-service/v1/permissions/revoke",

	accessv1.AccessService_BatchCheck_FullMethodName:         "POST /access-service/v1/batch-check",
	accessv1.AccessService_AddGroupMembers_FullMethodName:    "POST /access-service/v1/groups/{name}/members",
	accessv1.AccessService_RemoveGroupMembers_FullMethodName: "POST /access-service/v1/groups/{name}/members/remove",
	changesv1.ChangesService_Apply_FullMethodName:            "POST /changes-service/v1/changes",
	changesv1.ChangesService_LinkResource_FullMethodName:     "POST /changes-service/v1/resources/link",
	changesv1.ChangesService_UnlinkResource_FullMethodName:   "POST /changes-service/v1/resources/unlink",
	changesv1.ChangesService_Undo_FullMethodName:             "POST /changes-service/v1/undo",
	changesv1.ChangesService_Import_FullMethodName:           "POST /changes-service/v1/import",
	changesv1.ChangesService_Export_FullMethodName:           "GET /changes-service/v1/export",
	historyv1.HistoryService_PollEvents_FullMethodName:       "GET /history-service/v1/events/next",
}

// REST makes the calls of gRPC as JSON over HTTP, at a node such as https://10.0.0.1:7600.
func REST(client *http.Client, base string) grpc.ClientConnInterface { return restConn{client, base} }

type restConn struct {
	client *http.Client
	base   string
}

func (restConn) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, status.Error(codes.Unimplemented, "REST has no streams")
}

func (c restConn) Invoke(ctx context.Context, call string, in, out any, _ ...grpc.CallOption) error {
	request, err := c.request(ctx, call, in.(proto.Message))
	if err != nil {
		return nonsense(err.Error())
	}
	response, err := c.client.Do(request)
	if err != nil {
		return status.Error(codes.Unavailable, err.Error())
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return status.Error(codes.Unavailable, err.Error())
	}
	if response.StatusCode/100 == 2 {
		if err := (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(body, out.(proto.Message)); err != nil {
			return nonsense(err.Error())
		}
		return nil
	}
	var failure struct {
		Error struct {
			Code            codes.Code
			Message, Reason string
		}
	}
	if err := json.Unmarshal(body, &failure); err != nil || failure.Error.Code == codes.OK {
		return nonsense(fmt.Sprintf("%s: %.200q", response.Status, body))
	}
	return reason.Error(failure.Error.Code, failure.Error.Reason, failure.Error.Message, nil)
}

func (c restConn) request(ctx context.Context, call string, in proto.Message) (*http.Request, error) {
	method, path, _ := strings.Cut(paths[call], " ")
	if named, ok := in.(interface{ GetName() string }); ok {
		path = strings.Replace(path, "{name}", named.GetName(), 1)
	}
	body, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(in)
	if err != nil {
		return nil, err
	}
	if method == http.MethodGet {
		var fields map[string]any
		if err := json.Unmarshal(body, &fields); err != nil {
			return nil, err
		}
		body, path = nil, path+"?"+addQuery(url.Values{}, fields).Encode()
	}
	request, err := http.NewRequestWithContext(ctx, method, c.base+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	headers, _ := metadata.FromOutgoingContext(ctx)
	for name, values := range headers {
		request.Header.Set(name, values[0])
	}
	return request, nil
}

// addQuery adds fields to a query. Those of the pagination stand beside the others.
func addQuery(query url.Values, fields map[string]any) url.Values {
	for name, value := range fields {
		if inner, ok := value.(map[string]any); ok {
			addQuery(query, inner)
		} else {
			query.Set(name, fmt.Sprint(value))
		}
	}
	return query
}
