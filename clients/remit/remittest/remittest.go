// Package remittest provides an in-memory fake of remit for unit tests.
//
//	client := remittest.New(t, remit.Grant{Principal: "anna", Resource: "/documents", Permissions: []string{"document.read"}})
//
// The fake supports all reads and writes of [remit.Client], and makes the same decisions as a server. It does
// not enforce admin permissions, quotas or size limits.
package remittest

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/clients/remit/internal/token"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
)

// New returns a fake client whose project is seeded with the given changes and the permissions that they
// refer to. The test fails if a change is rejected. To simulate an outage of remit, close the client.
func New(t testing.TB, changes ...remit.Change) *remit.Client {
	t.Helper()
	client, err := Start(changes...)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// Start is like New, for use outside a test, such as in an example.
func Start(changes ...remit.Change) (*remit.Client, error) {
	d := &double{state: newState(), isStarting: true, requests: map[string]request{}}
	rand.Read(d.cluster[:])
	client, err := remit.New(remit.Config{Conn: d})
	if err == nil && len(changes) > 0 {
		_, err = client.Apply(context.Background(), changes)
	}
	d.isStarting = false
	return client, err
}

// A double is the connection to a node that there is not.
type double struct {
	mu         sync.Mutex
	state      *state
	cluster    [16]byte
	revision   uint64
	requests   map[string]request // by id
	isStarting bool
}

// A request is a write that was made.
type request struct {
	content *changesv1.ApplyRequest
	answer  *changesv1.ApplyResponse
}

func (d *double) token() string { return token.Format(d.cluster, [16]byte{}, d.revision) }

func (d *double) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, status.Error(codes.Unimplemented, "the fake does not support streams")
}

func (d *double) Invoke(ctx context.Context, method string, request, answer any, _ ...grpc.CallOption) error {
	if _, err := proto.Marshal(request.(proto.Message)); err != nil { // as it would on its way
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.state.end(time.Now())
	if r, ok := request.(interface{ GetToken() string }); ok && r.GetToken() != "" {
		if !token.Parse(d.token()).Includes(token.Parse(r.GetToken())) || token.Parse(r.GetToken()) == nil {
			return refuse(codes.InvalidArgument, "INVALID_REVISION_TOKEN", "invalid revision token %q: this fake did not issue it", r.GetToken())
		}
	}
	var (
		result proto.Message
		err    error
	)
	switch r := request.(type) {
	case *permissionsv1.CheckPermissionRequest:
		passed, wrong := d.state.check(r, r.Permissions[0], r.ResourceUris[0])
		result, err = &permissionsv1.CheckPermissionResponse{Passed: passed, Token: d.token()}, wrong
	case *accessv1.BatchCheckRequest:
		result = d.checkMany(r)
	case *accessv1.FilterRequest:
		result, err = d.filter(r)
	case *accessv1.ListResourcesRequest:
		list, wrong := d.state.where(r, r.Permission, r.Below)
		result, err = &accessv1.ListResourcesResponse{ResourceUris: list.Resources, ClosedResources: list.Closed, Token: d.token()}, wrong
	case *accessv1.ListScopedRolesRequest:
		roles, wrong := d.state.scopedRoles(r.Scope)
		result, err = &accessv1.ListScopedRolesResponse{Roles: roles, Token: d.token()}, wrong
	case *accessv1.ListScopedGroupsRequest:
		groups, wrong := d.state.scopedGroups(r.Scope)
		result, err = &accessv1.ListScopedGroupsResponse{Groups: groups, Token: d.token()}, wrong
	case *accessv1.DescribeResourcesRequest:
		resources, wrong := d.state.describe(r.ResourceUris)
		result, err = &accessv1.DescribeResourcesResponse{Resources: resources, Token: d.token()}, wrong
	case *accessv1.ListLinksRequest:
		links, wrong := d.state.linksTo(r.ResourceUri)
		result, err = &accessv1.ListLinksResponse{Links: links, Token: d.token()}, wrong
	case *accessv1.GetListFilterRequest:
		err = refuse(codes.Unimplemented, remit.ListFiltersUnsupported, "the fake does not compute list filters: test list queries against remit serve --dev")
	case *changesv1.ApplyRequest:
		headers, _ := metadata.FromOutgoingContext(ctx)
		result, err = d.apply(r, headers.Get("remit-request-id")[0])
	default:
		err = refuse(codes.Unimplemented, "UNKNOWN_METHOD", "the fake does not support %s", method)
	}
	if err == nil {
		proto.Merge(answer.(proto.Message), result)
	}
	return err
}

// checkNamed is a check of many, which needs a permission.
func (s *state) checkNamed(q question, permission, resource string) (bool, error) {
	allowed, err := s.check(q, permission, resource)
	if err == nil && permission == "" {
		err = refuse(codes.InvalidArgument, "INCOMPLETE_REQUEST", "permission is required, such as document.read")
	}
	return allowed, err
}

func (d *double) checkMany(r *accessv1.BatchCheckRequest) *accessv1.BatchCheckResponse {
	answer := &accessv1.BatchCheckResponse{Token: d.token()}
	for _, q := range r.Checks {
		allowed, err := d.state.checkNamed(q, q.Permission, q.ResourceUri)
		result := &accessv1.Answer{Allowed: allowed}
		if err != nil {
			result.Error = &accessv1.Problem{Code: int32(status.Code(err)), Reason: reason.Of(err), Message: err.Error()}
		}
		answer.Results = append(answer.Results, result)
	}
	return answer
}

func (d *double) filter(r *accessv1.FilterRequest) (*accessv1.FilterResponse, error) {
	answer := &accessv1.FilterResponse{Token: d.token()}
	for _, resource := range r.ResourceUris {
		allowed, err := d.state.checkNamed(r, r.Permission, resource)
		if err != nil {
			return nil, err
		}
		if allowed {
			answer.ResourceUris = append(answer.ResourceUris, resource)
		}
	}
	return answer, nil
}

func (d *double) apply(r *changesv1.ApplyRequest, id string) (*changesv1.ApplyResponse, error) {
	if !requestID.MatchString(id) {
		return nil, refuse(codes.InvalidArgument, "INVALID_REQUEST_ID", "invalid request ID %q: expected a UUID or 32 hexadecimal digits", id)
	}
	if first, ok := d.requests[id]; ok {
		if !proto.Equal(first.content, r) {
			return nil, refuse(codes.InvalidArgument, "REQUEST_ID_REUSED", "request ID %s was already used for a different request: generate a new one", id)
		}
		return first.answer, nil
	}
	if len(r.Changes) == 0 {
		return nil, refuse(codes.InvalidArgument, "INVALID_BATCH_SIZE", "the request has 0 changes: send at least one")
	}
	r = proto.CloneOf(r) // whose lists are the caller's
	next, answer := d.state.clone(), &changesv1.ApplyResponse{}
	for i, change := range r.Changes {
		if d.isStarting {
			named := slices.Concat(change.GetGrant().GetPermissions(), change.GetCreateRole().GetPermissions(), change.GetCreateScopedRole().GetPermissions())
			for _, name := range named {
				if err := next.createPermission(name); err != nil {
					return nil, err
				}
			}
		}
		result, err := next.apply(change)
		if err != nil && len(r.Changes) > 1 {
			err = reason.Error(status.Code(err), reason.Of(err), fmt.Sprintf("change %d: %s", i+1, err), map[string]string{"change": strconv.Itoa(i + 1)})
		}
		if err != nil {
			return nil, err
		}
		answer.Results = append(answer.Results, result)
	}
	d.state = next
	d.revision++
	answer.Token, d.requests[id] = d.token(), request{r, answer}
	return answer, nil
}
