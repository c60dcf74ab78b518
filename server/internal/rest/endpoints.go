package rest

import (
	"net/http"

	"google.golang.org/grpc"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	identityv1 "github.com/remit-io/remit/proto/identity/v1"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	usagev1 "github.com/remit-io/remit/proto/usage/v1"
)

const identityService = "/identity-service/v1"

// signInPath needs no key.
const signInPath = identityService + "/sign-in"

const clusterService = "/cluster-service/v1"

// membersPath works on a node that cannot admit other calls yet.
const membersPath = clusterService + "/members"

func permissionsRoutes(conn grpc.ClientConnInterface) []route {
	s := service{base: "/permissions-service/v1"}
	client := permissionsv1.NewPermissionsServiceClient(conn)
	s.handle("POST /permissions", unary(client.CreatePermission))
	s.handle("GET /permissions", unary(client.ListPermissions))
	// These precede {name}, which would match them too.
	s.handle("POST /permissions/assign", withEnd(conn, client.GrantUserPermissionsAndRolesOnResource, "grant"))
	s.handle("POST /permissions/revoke", withEnd(conn, client.RevokeUserPermissionsAndRolesOnResource, "revoke"))
	s.handle("POST /permissions/check", unary(client.Check))
	s.handle("GET /permissions/principals", unary(client.ListPrincipals))
	s.handle("GET /permissions/{name}", unary(client.GetPermission))
	s.handle("PUT /permissions/{name}", unary(client.UpdatePermission))
	s.handle("DELETE /permissions/{name}", unary(client.DeletePermission))
	s.handle("GET /permissions/user/{user_id}/resource/{resource_uri...}", unary(client.GetUserPermissionsAndRolesOnResource))
	s.handle("GET /permissions/assignments/everyone/resource/{resource_uri...}", ofEveryone(client.GetUserPermissionsAndRolesOnResource))
	s.handle("GET /permissions/assignments/principal/{principal_id}", unary(client.GetAllAssignmentsForPrincipal))
	s.handle("GET /permissions/assignments/everyone", ofEveryone(client.GetAllAssignmentsForPrincipal))
	s.handle("POST /roles", unary(client.CreateRole))
	s.handle("GET /roles", unary(client.ListRoles))
	s.handle("GET /roles/{id}", unary(client.GetRole))
	s.handle("PUT /roles/{id}", unary(client.UpdateRole))
	s.handle("DELETE /roles/{id}", unary(client.DeleteRole))
	return s.routes
}

func organisationRoutes(conn grpc.ClientConnInterface) []route {
	s := service{base: "/organisation-service/v1"}
	client := organisationv1.NewOrganisationServiceClient(conn)
	s.handle("POST /organisation", unary(client.CreateOrganisation))
	s.handle("GET /organisation", unary(client.ListOrganisations))
	s.handle("GET /organisation/{id}", unary(client.GetOrganisation))
	s.handle("PUT /organisation/{id}", unary(client.UpdateOrganisation))
	s.handle("DELETE /organisation/{id}", unary(client.DeleteOrganisation))
	s.handle("GET /rate-limits", unary(client.GetRateLimits))
	s.handle("PUT /rate-limits", unary(client.UpdateRateLimits))
	s.handle("GET /organisation/{id}/quotas", unary(client.GetQuotas))
	s.handle("PUT /organisation/{id}/quotas", unary(client.UpdateQuotas))
	s.handle("POST /organisation/{organisation_id}/project", unary(client.CreateProject))
	s.handle("GET /organisation/{organisation_id}/project", unary(client.GetProject))
	s.handle("DELETE /organisation/{organisation_id}/project", unary(client.DeleteProject))
	s.handle("GET /organisation/{organisation_id}/projects", unary(client.GetProjectsForOrganisation))
	s.handle("POST /organisation/{organisation_id}/api-key", withEnd(conn, client.CreateAPIKey, "create_key"))
	s.handle("GET /organisation/{organisation_id}/api-key", unary(client.ListAPIKeys))
	s.handle("DELETE /organisation/{organisation_id}/api-key/{id}", withEnd(conn, client.InvalidateAPIKey, "invalidate_key"))
	s.handle("POST /actor-key", withEnd(conn, client.CreateActorKey, "create_actor_key"))
	s.handle("POST /backup-key", withEnd(conn, client.CreateBackupKey, "create_backup_key"))
	s.handle("GET /whoami", unary(client.WhoAmI))
	s.handle("GET /remaining-access", unary(client.GetRemainingAccess))
	return s.routes
}

func historyRoutes(conn grpc.ClientConnInterface) []route {
	s := service{base: "/history-service/v1"}
	client := historyv1.NewHistoryServiceClient(conn)
	s.handle("GET /events", unary(client.ListEvents))
	s.handle("GET /events/next", unary(client.PollEvents))
	s.handle("GET /change", unary(client.AwaitChange))
	s.handle("GET /refusals", unary(client.ListRefusals))
	s.handle("GET /tenant-events", unary(client.ListTenantEvents))
	s.handle("GET /tenant-events/next", unary(client.PollTenantEvents))
	return s.routes
}

// usageRoutes include the published paths of the organisation service, whose clients read a part of the response.
func usageRoutes(conn grpc.ClientConnInterface) []route {
	var s service
	client := usagev1.NewUsageServiceClient(conn)
	s.handle("GET /usage-service/v1/usage", unary(client.GetUsage))
	s.handle("GET /organisation-service/v1/organisation/{organisation_id}/dashboard", unary(client.GetUsage))
	s.handle("GET /organisation-service/v1/organisation/{organisation_id}/principal-usage", unary(client.GetUsage))
	s.handle("GET /organisation-service/v1/organisation/{organisation_id}/usage-history", unary(client.GetUsage))
	s.handle("GET /usage-service/v1/unused-grants", unary(client.ListUnusedGrants))
	s.handle("GET /usage-service/v1/mismatches", unary(client.GetMismatches))
	s.handle("GET /usage-service/v1/type-errors", unary(client.GetTypeErrors))
	return s.routes
}

func accessRoutes(conn grpc.ClientConnInterface) []route {
	s := service{base: "/access-service/v1"}
	client := accessv1.NewAccessServiceClient(conn)
	s.handle("POST /batch-check", unary(client.BatchCheck))
	s.handle("POST /filter", unary(client.Filter))
	s.handle("POST /list-filter", unary(client.GetListFilter))
	// These reads also accept POST, because their groups and parents may not fit into a query string.
	s.handle("GET,POST /explanation", unary(client.Explain))
	s.handle("GET,POST /holders", unary(client.ListHolders))
	s.handle("GET,POST /resources", unary(client.ListResources))
	s.handle("GET,POST /held-permissions", unary(client.ListHeldPermissions))
	s.handle("POST /grant-descriptions", unary(client.DescribeGrants))
	s.handle("GET /search", unary(client.Search))
	s.handle("GET /child-resources", unary(client.ListChildResources))
	s.handle("POST /resource-descriptions", unary(client.DescribeResources))
	s.handle("POST /principal-descriptions", unary(client.DescribePrincipals))
	s.handle("GET /resource-types", unary(client.GetResourceTypes))
	s.handle("POST /resource-types", unary(client.SetResourceTypes))
	s.handle("POST /stored-type-errors", unary(client.ListStoredTypeErrors))
	s.handle("GET /people", unary(client.ListPeople))
	s.handle("GET /links", unary(client.ListLinks))
	s.handle("GET /endings", unary(client.ListEndings))
	s.handle("POST /reviews", unary(client.SignReview))
	s.handle("POST /parsed-conditions", unary(client.ParseConditions))
	s.handle("PUT /roles/{role}/conditions", unary(client.SetRoleConditions))
	s.handle("POST /principals/stop", unary(client.StopPrincipal))
	s.handle("POST /principals/start", unary(client.StartPrincipal))
	s.handle("GET /stopped-principals", unary(client.ListStoppedPrincipals))
	s.handle("POST /resources/stop", unary(client.StopOnResource))
	s.handle("POST /resources/start", unary(client.StartOnResource))
	s.handle("GET /resource-stops", unary(client.ListResourceStops))
	s.handle("POST /permissions/{permission}/rules", unary(client.UpdatePermissionRules))
	s.handle("POST /permissions/{permission}/split", unary(client.SplitPermission))
	s.handle("POST /scoped-roles", unary(client.CreateScopedRole))
	s.handle("GET /scoped-roles", unary(client.ListScopedRoles))
	s.handle("POST /scoped-groups", unary(client.CreateScopedGroup))
	s.handle("GET /scoped-groups", unary(client.ListScopedGroups))
	s.handle("POST /groups", unary(client.CreateGroup))
	s.handle("GET /groups", unary(client.ListGroups))
	s.handle("GET /groups/{name}", unary(client.GetGroup))
	s.handle("DELETE /groups/{name}", unary(client.DeleteGroup))
	s.handle("POST /groups/{name}/members", withEnd(conn, client.AddGroupMembers, "add_members"))
	s.handle("GET /groups/{name}/members", unary(client.ListGroupMembers))
	s.handle("DELETE /groups/{name}/members", withEnd(conn, client.RemoveGroupMembers, "remove_members"))
	s.handle("POST /groups/{name}/members/remove", withEnd(conn, client.RemoveGroupMembers, "remove_members"))
	return s.routes
}

func changesRoutes(conn grpc.ClientConnInterface) []route {
	s := service{base: "/changes-service/v1"}
	client := changesv1.NewChangesServiceClient(conn)
	s.handle("POST /changes", unary(client.Apply))
	s.handle("POST /sequence", unary(client.ApplySequence))
	s.handle("DELETE /principals/{principal_id}", unary(client.RemovePrincipal))
	s.handle("POST /resources/remove-principal", unary(client.RemovePrincipalFromResource))
	s.handle("DELETE /resources", unary(client.RemoveResource))
	s.handle("GET /export", unary(client.Export)).withLines(http.MethodGet, exportLines(client))
	s.handle("POST /import", importOnce(client)).withLines(http.MethodPost, importLines(conn))
	s.handle("POST /undo", unary(client.Undo))
	s.handle("POST /undelete", unary(client.Undelete))
	s.handle("POST /resources/move", unary(client.MoveResource))
	s.handle("POST /resources/close", unary(client.CloseResource))
	s.handle("POST /resources/open", unary(client.OpenResource))
	s.handle("POST /resources/link", unary(client.LinkResource))
	s.handle("POST /resources/unlink", unary(client.UnlinkResource))
	s.handle("POST /resources/put-link", withEnd(conn, client.PutLink, "put_link"))
	s.handle("POST /resources/delete-link", withEnd(conn, client.DeleteLink, "delete_link"))
	s.handle("POST /resources/display-name", unary(client.SetDisplayName))
	s.handle("POST /principal-names", unary(client.SetPrincipalName))
	s.handle("GET /cursor", unary(client.GetCursor))
	s.handle("POST /cursor", unary(client.SetCursor))
	s.handle("GET /deployments", unary(client.ListDeployments))
	s.handle("POST /deployments/{name}", unary(client.UpdateDeployment))
	s.handle("GET /deployments/{deployment}/declarations", unary(client.ListDeclarations))
	return s.routes
}

func mappingsRoutes(conn grpc.ClientConnInterface) []route {
	s := service{base: "/mappings-service/v1"}
	client := mappingsv1.NewMappingsServiceClient(conn)
	s.handle("GET /mappings", unary(client.ListMappings))
	s.handle("PUT /mappings", unary(client.SetMapping))
	s.handle("PUT /mappings/max-lag", unary(client.SetMaxLag))
	s.handle("DELETE /mappings", unary(client.DeleteMapping))
	s.handle("GET /mappings/changes", unary(client.FollowMapping))
	return s.routes
}

func identityRoutes(conn grpc.ClientConnInterface) []route {
	s := service{base: identityService}
	client := identityv1.NewIdentityServiceClient(conn)
	s.handle("PUT /providers", unary(client.ConfigureProvider))
	s.handle("GET /providers", unary(client.ListProviders))
	s.handle("DELETE /providers/{name}", unary(client.DeleteProvider))
	s.handle("POST /try-token", unary(client.TryToken))
	s.handle("GET /sign-in", unary(client.GetSignIn))
	s.handle("POST /entries", unary(client.PushEntry))
	s.handle("GET /entries", unary(client.ListEntries))
	s.handle("DELETE /entries/{id}", unary(client.DeleteEntry))
	return s.routes
}

func clusterRoutes(conn grpc.ClientConnInterface) []route {
	s := service{base: clusterService}
	client := clusterv1.NewClusterServiceClient(conn)
	s.handle("GET /members", unary(client.ListMembers))
	return s.routes
}
