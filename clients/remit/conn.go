package remit

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// Conn returns a connection for the generated gRPC stubs, for calls that the client has no method for:
//
//	found, err := accessv1.NewAccessServiceClient(client.Conn()).Search(ctx, &accessv1.SearchRequest{Search: "ann"})
//
// Unary calls have the client's API key, failover, revision tokens and [Error] type. A write gets a request ID,
// unless the context's outgoing metadata has a remit-request-id. In the permissions, access, changes and history
// services, an empty project_name is the client's project. A read sends that metadata's remit-fresh-mapping: see
// [FreshMapping].
//
// A stream has only the API key: it goes to one node, and is not retried.
func (c *Client) Conn() grpc.ClientConnInterface { return rawConn{c} }

type rawConn struct{ *Client }

var (
	// Elsewhere, an empty project_name can mean the organisation, or be a mistake in a deletion.
	projectMethods = regexp.MustCompile(`^/(permissions|access|changes|history)\.v1\.`)
	// These change nothing, even if their request has no consistency field.
	readMethods = regexp.MustCompile(`/(Get|List|WhoAmI|Poll|Await|Try|Check)\w*$`)
)

func (c rawConn) Invoke(ctx context.Context, method string, args, reply any, options ...grpc.CallOption) error {
	request, isRequest := args.(proto.Message)
	response, isResponse := reply.(proto.Message)
	if !isRequest || !isResponse {
		return &Error{Code: codes.InvalidArgument, Reason: "INVALID_ARGUMENT", Message: fmt.Sprintf("expected protobuf messages, got %T and %T", args, reply)}
	}
	original := request
	request = original.ProtoReflect().New().Interface() // unlike a clone, it can be changed even if the original is nil
	proto.Merge(request, original)
	if r, ok := request.(interface{ GetProjectName() string }); ok && r.GetProjectName() == "" && projectMethods.MatchString(method) {
		setField(request, "project_name", c.project)
	}
	headers, _ := metadata.FromOutgoingContext(ctx)
	result, returnsToken := response.(answer)
	given, takesToken := request.(answer)
	if field := fieldOf(request, "consistency"); field != nil && takesToken && returnsToken {
		consistent := request.ProtoReflect().Get(field).Enum() == permissionsv1.Consistency_FULLY_CONSISTENT.Number()
		r := c.reading(&questionOptions{token: given.GetToken(), consistent: consistent})
		r.options = options
		r.freshMapping = strings.Join(headers.Get(freshMappingHeader), ",")
		return asError(r.read(ctx, method, request, result))
	}
	slow := expectedDelay(request)
	call := call{method: method, request: request, answer: response, options: slices.Clip(options), slow: slow, deadline: time.Now().Add(c.timeout + 2*slow)}
	if r, ok := request.(interface{ GetDryRun() bool }); ok && r.GetDryRun() || readMethods.MatchString(method) {
		return asError(c.invoke(ctx, &call))
	}
	call.requestID = cmp.Or(cmp.Or(headers.Get("remit-request-id")...), newRequestID())
	if err := c.invoke(ctx, &call); err != nil || !returnsToken || result.GetToken() == "" {
		return asError(err)
	}
	return asError(c.keep(result.GetToken()))
}

// expectedDelay is how long a healthy node may hold a request.
func expectedDelay(request proto.Message) (delay time.Duration) {
	switch r := request.(type) {
	case *historyv1.PollEventsRequest, *historyv1.PollTenantEventsRequest:
		return pollTime
	case *historyv1.AwaitChangeRequest:
		return min(pollTime, time.Duration(max(r.WaitMs, 0))*time.Millisecond)
	case *accessv1.StopPrincipalRequest, *accessv1.StopOnResourceRequest:
		return everywhereAttempt
	case *changesv1.ApplyRequest:
		if delay = time.Duration(len(r.Changes)) * changeTime; r.Everywhere {
			delay += everywhereAttempt
		}
	}
	return delay
}

func (c rawConn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, options ...grpc.CallOption) (grpc.ClientStream, error) {
	// A unary call finds a node that responds.
	probe := call{
		method: organisationv1.OrganisationService_WhoAmI_FullMethodName, deadline: time.Now().Add(c.timeout),
		request: new(organisationv1.WhoAmIRequest), answer: new(organisationv1.WhoAmIResponse),
	}
	if err := c.invoke(ctx, &probe); err != nil {
		return nil, err
	}
	return probe.node.conn.NewStream(metadata.NewOutgoingContext(ctx, c.headers), desc, method, options...)
}
