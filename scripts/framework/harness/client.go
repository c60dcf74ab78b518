package harness

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

const (
	// Project is the project of a new cluster.
	Project = "production"
	// Permission is what Grant, Revoke and Check are about.
	Permission = "document.read"
)

// Dial returns a gRPC connection, which the first call opens. Without a TLS configuration it is not encrypted.
func Dial(addr string, config *tls.Config, options ...grpc.DialOption) (*grpc.ClientConn, error) {
	transport := insecure.NewCredentials()
	if config != nil {
		transport = credentials.NewTLS(config)
	}
	return grpc.NewClient(addr, append(options, grpc.WithTransportCredentials(transport))...)
}

// A Client calls a node over gRPC with a key. It implements grpc.ClientConnInterface, so it works with the stubs of any service.
type Client struct {
	Key, Project string
	conns        []*grpc.ClientConn
	turn         *atomic.Uint64
}

// NewClient returns a client for Project that uses the connections in turn.
func NewClient(key string, conns ...*grpc.ClientConn) Client {
	return Client{Key: key, Project: Project, conns: conns, turn: new(atomic.Uint64)}
}

// Close closes the connections, also for the clients that As and In have returned.
func (c Client) Close() {
	for _, conn := range c.conns {
		_ = conn.Close() // fails only if it is closed already
	}
}

// As returns a client with another key.
func (c Client) As(key string) Client {
	c.Key = key
	return c
}

// In returns a client for another project.
func (c Client) In(project string) Client {
	c.Project = project
	return c
}

func (c Client) conn() *grpc.ClientConn { return c.conns[c.turn.Add(1)%uint64(len(c.conns))] }

// WithKey returns a context for calls with a key, unless that is empty.
func WithKey(ctx context.Context, key string) context.Context {
	if key == "" {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+key)
}

// Invoke makes a unary call.
func (c Client) Invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	return c.conn().Invoke(WithKey(ctx, c.Key), method, request, response, options...)
}

// NewStream starts a streaming call.
func (c Client) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, options ...grpc.CallOption) (grpc.ClientStream, error) {
	return c.conn().NewStream(WithKey(ctx, c.Key), desc, method, options...)
}

// Drain reads a stream to its end.
func Drain[T any](stream grpc.ServerStreamingClient[T], err error) error {
	for err == nil {
		_, err = stream.Recv()
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// Permissions returns the stubs of the permissions service.
func (c Client) Permissions() permissionsv1.PermissionsServiceClient {
	return permissionsv1.NewPermissionsServiceClient(c)
}

// Organisations returns the stubs of the organisation service.
func (c Client) Organisations() organisationv1.OrganisationServiceClient {
	return organisationv1.NewOrganisationServiceClient(c)
}

// Cluster returns the stubs of the cluster service.
func (c Client) Cluster() clusterv1.ClusterServiceClient { return clusterv1.NewClusterServiceClient(c) }

// Members lists the members of the node's cluster.
func (c Client) Members(ctx context.Context) ([]*clusterv1.Member, error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	response, err := c.Cluster().ListMembers(ctx, &clusterv1.ListMembersRequest{})
	return response.GetMembers(), err
}

// CreateOrganisation returns the id of a new organisation, and a client for its default project with its owner's key.
func (c Client) CreateOrganisation(ctx context.Context, name string) (id string, owner Client, err error) {
	response, err := c.Organisations().CreateOrganisation(ctx, &organisationv1.CreateOrganisationRequest{Name: name})
	return response.GetOrganisation().GetId(), c.As(response.GetApiKey().GetKey()).In("default"), err
}

// CreateProject creates the client's project.
func (c Client) CreateProject(ctx context.Context) error {
	_, err := c.Organisations().CreateProject(ctx, &organisationv1.CreateProjectRequest{Name: c.Project})
	return err
}

// CreateKey returns the id and the secret of a new API key.
func (c Client) CreateKey(ctx context.Context, name string) (id, secret string, err error) {
	response, err := c.Organisations().CreateAPIKey(ctx, &organisationv1.CreateAPIKeyRequest{ProjectName: c.Project, Name: name})
	return response.GetApiKey().GetId(), response.GetApiKey().GetKey(), err
}

// CreatePermissions creates permissions, one after the other.
func (c Client) CreatePermissions(ctx context.Context, names ...string) error {
	for _, name := range names {
		if _, err := c.Permissions().CreatePermission(ctx, &permissionsv1.CreatePermissionRequest{ProjectName: c.Project, Name: name}); err != nil {
			return err
		}
	}
	return nil
}

// CreateRole returns the id of a new role.
func (c Client) CreateRole(ctx context.Context, name string, permissions ...string) (id string, err error) {
	response, err := c.Permissions().CreateRole(ctx, &permissionsv1.CreateRoleRequest{ProjectName: c.Project, Name: name, Permissions: permissions})
	return response.GetId(), err
}

// Assign grants permissions and roles, and returns the token of the write.
func (c Client) Assign(ctx context.Context, principal, uri string, permissions, roles []string) (token string, err error) {
	response, err := c.Permissions().GrantUserPermissionsAndRolesOnResource(ctx, &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
		ProjectName: c.Project, UserId: principal, ResourceUri: uri, Permissions: permissions, Roles: roles,
	})
	return response.GetToken(), err
}

// Grant grants Permission.
func (c Client) Grant(ctx context.Context, principal, uri string) error {
	_, err := c.Assign(ctx, principal, uri, []string{Permission}, nil)
	return err
}

// Revoke revokes Permission.
func (c Client) Revoke(ctx context.Context, principal, uri string) error {
	_, err := c.Permissions().RevokeUserPermissionsAndRolesOnResource(ctx, &permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{
		ProjectName: c.Project, UserId: principal, ResourceUri: uri, Permissions: []string{Permission},
	})
	return err
}

// CheckRequest returns a check of Permission.
func (c Client) CheckRequest(principal string, uris ...string) *permissionsv1.CheckPermissionRequest {
	return &permissionsv1.CheckPermissionRequest{ProjectName: c.Project, PrincipalId: principal, ResourceUris: uris, Permissions: []string{Permission}}
}

// Check makes a check that has to pass.
func (c Client) Check(ctx context.Context, request *permissionsv1.CheckPermissionRequest) error {
	response, err := c.Permissions().Check(ctx, request)
	if err == nil && !response.GetPassed() {
		err = fmt.Errorf("a check of %s was denied: %v", request.PrincipalId, response.MissingPermissions)
	}
	return err
}

// Litter returns a call that makes the node allocate memory that it drops at once: a check of many resources, which is denied.
func (c Client) Litter(resources int, segment string) func(context.Context) error {
	request := c.CheckRequest("nobody")
	for i := range resources {
		request.ResourceUris = append(request.ResourceUris, fmt.Sprintf("/%s/%d", segment, i))
	}
	return func(ctx context.Context) error {
		_, err := c.Permissions().Check(ctx, request)
		return err
	}
}

// ErrNoResponse is in the error of an HTTP request that got no complete response.
var ErrNoResponse = errors.New("no response")

// A StatusError is an HTTP response with another status than 200.
type StatusError struct {
	Code int
	Body string
}

func (e StatusError) Error() string { return fmt.Sprintf("status %d: %s", e.Code, e.Body) }

// Request sends an HTTP request, and returns the body of a response with status 200. The key and the JSON body may be empty.
func Request(ctx context.Context, client *http.Client, method, url, key, body string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	if key != "" {
		request.Header.Set("Authorization", "Bearer "+key)
	}
	if body != "" {
		request.Header.Set("Content-Type", "application/json")
	}
	response, err := client.Do(request)
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrNoResponse, err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrNoResponse, err)
	}
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s %s: %w", method, url, StatusError{response.StatusCode, string(text)})
	}
	return string(text), nil
}
