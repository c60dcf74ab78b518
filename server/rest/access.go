package rest

import (
	"net/http"

	"google.golang.org/grpc"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// accessRoutes are the calls of the access service.
func accessRoutes(conn grpc.ClientConnInterface) []route {
	const service base = "/access-service/v1"
	client := accessv1.NewAccessServiceClient(conn)
	// Their groups and parents do not fit into a query. So these calls take their fields from a body, too.
	explain, listResources := unary(client.Explain), unary(client.ListResources)
	listHeldPermissions, listHolders := unary(client.ListHeldPermissions), unary(client.ListHolders)
	removeMembers := withEnd(conn, client.RemoveGroupMembers, "remove_members")
	return []route{
		service.at("/batch-check", methods{http.MethodPost: unary(client.BatchCheck)}),
		service.at("/filter", methods{http.MethodPost: unary(client.Filter)}),
		service.at("/list-filter", methods{http.MethodPost: unary(client.GetListFilter)}),
		service.at("/explanation", methods{http.MethodGet: explain, http.MethodPost: explain}),
		service.at("/holders", methods{http.MethodGet: listHolders, http.MethodPost: listHolders}),
		service.at("/resources", methods{http.MethodGet: listResources, http.MethodPost: listResources}),
		service.at("/held-permissions", methods{http.MethodGet: listHeldPermissions, http.MethodPost: listHeldPermissions}),
		service.at("/grant-descriptions", methods{http.MethodPost: unary(client.DescribeGrants)}),
		service.at("/search", methods{http.MethodGet: unary(client.Search)}),
		service.at("/child-resources", methods{http.MethodGet: unary(client.ListChildResources)}),
		service.at("/resource-descriptions", methods{http.MethodPost: unary(client.DescribeResources)}),
		service.at("/links", methods{http.MethodGet: unary(client.ListLinks)}),
		service.at("/endings", methods{http.MethodGet: unary(client.ListEndings)}),
		service.at("/reviews", methods{http.MethodPost: unary(client.SignReview)}),
		service.at("/roles/{role}/conditions", methods{http.MethodPut: unary(client.SetRoleConditions)}),
		service.at("/principals/stop", methods{http.MethodPost: unary(client.StopPrincipal)}),
		service.at("/principals/start", methods{http.MethodPost: unary(client.StartPrincipal)}),
		service.at("/stopped-principals", methods{http.MethodGet: unary(client.ListStoppedPrincipals)}),
		service.at("/scoped-roles", methods{http.MethodPost: unary(client.CreateScopedRole), http.MethodGet: unary(client.ListScopedRoles)}),
		service.at("/scoped-groups", methods{http.MethodPost: unary(client.CreateScopedGroup), http.MethodGet: unary(client.ListScopedGroups)}),
		service.at("/groups", methods{
			http.MethodPost: unary(client.CreateGroup),
			http.MethodGet:  unary(client.ListGroups),
		}),
		service.at("/groups/{name}", methods{
			http.MethodGet:    unary(client.GetGroup),
			http.MethodDelete: unary(client.DeleteGroup),
		}),
		service.at("/groups/{name}/members", methods{
			http.MethodPost:   withEnd(conn, client.AddGroupMembers, "add_members"),
			http.MethodGet:    unary(client.ListGroupMembers),
			http.MethodDelete: removeMembers,
		}),
		service.at("/groups/{name}/members/remove", methods{http.MethodPost: removeMembers}),
	}
}
