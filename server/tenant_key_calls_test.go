package server

// A tenantCall is a request of somebody whose admin permissions cover only /ws/1. It is JSON without the outer braces and the project.
// {ws} is a tenant's resource, and {role}, {deleted} and {revision} are the IDs of its roles and the revision of its last change.
type tenantCall struct {
	kind    tenantCallKind
	request string
	shows   string // what the response has for the caller's own tenant, if that is asserted
}

type tenantCallKind int

const (
	forTenant tenantCallKind = iota // succeeds for the caller's own tenant, and tells nothing about another
	probing                         // works in the caller's own tenant with the names of {ws}, and tells nothing about them
	forbidden                       // is about the whole project or organisation
	checking                        // succeeds for the caller's own tenant, and is denied for another
)

func own(request, shows string) tenantCall { return tenantCall{forTenant, request, shows} }
func probe(request string) tenantCall      { return tenantCall{probing, request, ""} }
func denied(request string) []tenantCall   { return []tenantCall{{forbidden, request, ""}} }
func checked(request string) []tenantCall  { return []tenantCall{{checking, request, ""}} }

// tenantCalls has rows for each method that a project key can reach. They fit a tenantWorld.
var tenantCalls = map[string][]tenantCall{
	"PermissionsService/CreatePermission": denied(`"name": "new"`),
	"PermissionsService/GetPermission":    {own(`"name": "read", "countGrants": true`, "read")},
	"PermissionsService/UpdatePermission": denied(`"name": "read", "description": "new"`),
	"PermissionsService/DeletePermission": denied(`"name": "read"`),
	"PermissionsService/ListPermissions":  {own(``, "write")},
	"PermissionsService/CreateRole": {
		own(`"name": "new@{ws}", "permissions": ["read"], "includedRoles": {"roles": ["viewer", "reviewer@{ws}"]}`, "new@/ws/1"),
		own(`"name": "reviewer@{ws}"`, "reviewer@/ws/1"),
		probe(`"name": "new@/ws/1", "includedRoles": {"roles": ["reviewer@{ws}"]}`),
		probe(`"name": "new@/ws/1", "includedRoles": {"roles": ["{role}"]}`),
		{forbidden, `"name": "unscoped"`, ""},
	},
	"PermissionsService/GetRole": {
		own(`"id": "reviewer@{ws}", "countGrants": true`, `"grants":"2"`), own(`"id": "{role}"`, "reviewer@/ws/1"), own(`"id": "viewer", "countGrants": true`, "read"),
	},
	"PermissionsService/UpdateRole": {
		own(`"id": "reviewer@{ws}", "name": "critic@{ws}", "permissions": ["read"]`, "critic@/ws/1"), own(`"id": "{role}", "name": "critic@{ws}"`, "critic@/ws/1"),
		probe(`"id": "reviewer@/ws/1", "name": "reviewer@{ws}"`), probe(`"id": "reviewer@/ws/1", "includedRoles": {"roles": ["{role}"]}`),
		{forbidden, `"id": "viewer"`, ""},
	},
	"PermissionsService/DeleteRole": {own(`"id": "reviewer@{ws}"`, ""), own(`"id": "{role}"`, ""), {forbidden, `"id": "viewer"`, ""}},
	"PermissionsService/ListRoles":  {own(``, "viewer"), own(`"search": "e"`, "viewer")},
	"PermissionsService/GrantUserPermissionsAndRolesOnResource": {
		own(`"userId": "ben", "resourceUri": "{ws}/a", "roles": ["viewer", "reviewer@{ws}"], "permissions": ["write"]`, `"changed":true`),
		own(`"userId": "group:eng@{ws}", "resourceUri": "{ws}/*", "roles": ["{role}"]`, ""),
		probe(`"userId": "ben", "resourceUri": "/ws/1", "roles": ["reviewer@{ws}"]`), probe(`"userId": "ben", "resourceUri": "/ws/1", "roles": ["{role}"]`),
		probe(`"userId": "group:eng@{ws}", "resourceUri": "/ws/1", "roles": ["viewer"]`),
		{forbidden, `"userId": "ben", "resourceUri": "/ws/*", "roles": ["viewer"]`, ""},
	},
	"PermissionsService/RevokeUserPermissionsAndRolesOnResource": {
		own(`"userId": "anna", "resourceUri": "{ws}/docs", "roles": ["reviewer@{ws}"]`, `"changed":true`),
		probe(`"userId": "anna", "resourceUri": "/ws/1", "roles": ["reviewer@{ws}"]`), probe(`"userId": "anna", "resourceUri": "/ws/1", "roles": ["{role}"]`),
		probe(`"userId": "group:eng@{ws}", "resourceUri": "/ws/1", "roles": ["viewer"]`),
	},
	"PermissionsService/GetUserPermissionsAndRolesOnResource": {
		own(`"userId": "anna", "resourceUri": "{ws}/docs/a", "includeInherited": true, "includeLookAlikes": true`, "reviewer@/ws/1"),
		probe(`"userId": "group:eng@{ws}", "resourceUri": "/ws/1", "includeInherited": true`),
	},
	"PermissionsService/ListPrincipals": denied(``),
	"PermissionsService/GetAllAssignmentsForPrincipal": {
		own(`"principalId": "anna", "below": "{ws}"`, "/ws/1/docs"), own(`"principalId": "group:eng@{ws}"`, "viewer"),
		own(`"everyone": true, "below": "{ws}"`, "/ws/1/public"), probe(`"principalId": "group:eng@{ws}", "below": "/ws/1"`),
		{forbidden, `"principalId": "anna"`, ""},
	},
	"PermissionsService/Check":      checked(`"principalId": "anna", "resourceUris": ["{ws}/docs"], "permissions": ["write"]`),
	"PermissionsService/BatchCheck": checked(`"principalId": "anna", "resourceUris": ["{ws}/docs"], "permissions": ["write"]`),
	"PermissionsService/ListAccess": {own(`"principalId": "anna", "permission": "write", "underUri": "{ws}/docs"`, "/ws/1/docs")},
	"PermissionsService/ListPrincipalsWithAccess": {
		own(`"resourceUri": "{ws}/docs", "permission": "read", "expandGroups": true`, "carl"),
	},
	"PermissionsService/CreateGroup":                                {own(`"name": "new@{ws}"`, "group:new@/ws/1"), probe(`"name": "eng@{ws}"`)},
	"PermissionsService/GetGroup":                                   {own(`"name": "eng@{ws}"`, "eng@/ws/1")},
	"PermissionsService/UpdateGroup":                                {own(`"name": "eng@{ws}", "description": "new"`, "new")},
	"PermissionsService/DeleteGroup":                                {own(`"name": "eng@{ws}"`, "")},
	"PermissionsService/ListGroups":                                 denied(``),
	"PermissionsService/AddGroupMembers":                            {own(`"name": "eng@{ws}", "principalIds": ["ben"]`, "ben")},
	"PermissionsService/RemoveGroupMembers":                         {own(`"name": "eng@{ws}", "principalIds": ["anna"]`, "removedPrincipalIds")},
	"PermissionsService/ListGroupMembers":                           {own(`"name": "eng@{ws}"`, "anna")},
	"PermissionsService/ListGroupsForPrincipal":                     denied(`"principalId": "anna"`),
	"PermissionsService/WhoAmI":                                     {own(``, "")},
	"PermissionsService/GetTotalRolesAndPermissionsForOrganisation": denied(``),

	"OrganisationService/GetOrganisationDashboard": denied(``),
	"OrganisationService/GetProject":               denied(``),
	"OrganisationService/DeleteProject":            denied(``),
	"OrganisationService/CreateAPIKey":             denied(`"name": "new"`),
	"OrganisationService/CreateActorKey":           denied(`"name": "new", "actorId": "anna"`),
	"OrganisationService/ListAPIKeys":              denied(``),
	"OrganisationService/InvalidateAPIKey":         denied(`"id": "{role}"`),
	"OrganisationService/WhoAmI":                   {own(``, "/resource/ws/1")},
	"OrganisationService/GetRemainingAccess": {
		own(`"principalId": "anna", "resourceUri": "{ws}"`, "ACCESS_VERDICT_REMAINS"),
		own(`"principalId": "dora", "resourceUri": "{ws}"`, "ACCESS_VERDICT_NONE"),
		probe(`"principalId": "group:eng@{ws}", "resourceUri": "/ws/1"`),
		{forbidden, `"principalId": "anna"`, ""},
	},

	"MappingsService/ListMappings":  {own(`"tenant": "{ws}"`, ""), {forbidden, ``, ""}, {forbidden, `"tenant": "/ws"`, ""}},
	"MappingsService/SetMapping":    denied(`"digest": "1"`),
	"MappingsService/SetMaxLag":     denied(``),
	"MappingsService/DeleteMapping": denied(``),
	"MappingsService/FollowMapping": denied(``),

	"HistoryService/ListEvents": {
		own(``, "reviewer@/ws/1"), own(`"principalId": "anna"`, "group:eng@/ws/1"), own(`"resourceUri": "{ws}"`, "/ws/1/closed"),
		own(`"role": "reviewer@{ws}"`, "anna"), own(`"role": "{role}"`, "anna"), own(`"principalId": "group:eng@{ws}"`, "carl"), own(`"role": "viewer"`, "/ws/1"),
		own(`"maxChanges": 1`, "/ws/1"), probe(`"key": "root"`), probe(`"escalations": true`),
	},
	"HistoryService/WatchEvents":  {own(`"fromOldest": true`, "reviewer@/ws/1"), own(`"fromOldest": true, "resourceUri": "{ws}"`, "/ws/1/docs")},
	"HistoryService/PollEvents":   {own(`"fromOldest": true, "principalId": "anna"`, "/ws/1/docs")},
	"HistoryService/AwaitChange":  {own(``, "")},
	"HistoryService/ListRefusals": denied(``),

	"HistoryService/ListTenantEvents":  denied(`"tenant": "{ws}"`), // it lacks audit.get
	"HistoryService/WatchTenantEvents": denied(`"tenant": "{ws}", "fromOldest": true`),
	"HistoryService/PollTenantEvents":  denied(`"tenantPattern": "/ws/*", "fromOldest": true`),

	"ReplicaService/Follow":    denied(`"maxLevel": 1000`),
	"ReplicaService/ReportUse": denied(``),

	"UsageService/ListUnusedGrants": denied(``),
	"UsageService/GetMismatches":    denied(``),

	"IdentityService/PushEntry":   denied(`"kind": "GROUP", "entry": {"name": "eng@{ws}"}`),
	"IdentityService/DeleteEntry": denied(`"kind": "GROUP", "id": "{role}"`),
	"IdentityService/ListEntries": denied(`"kind": "GROUP", "provider": "corp"`),

	"AccessService/BatchCheck": {
		{checking, `"checks": [{"principalId": "anna", "permission": "write", "resourceUri": "{ws}/docs"}]`, ""},
		{checking, `"checks": [{"principalId": "anna", "permission": "write", "resourceUri": "/ws/1/a",
			"parents": [{"resourceUri": "/ws/1/a", "parentUri": "{ws}/docs"}]}]`, ""},
	},
	"AccessService/Filter": checked(`"principalId": "anna", "permission": "write", "resourceUris": ["{ws}/docs"]`),
	"AccessService/Explain": {
		probe(`"principalId": "anna", "permission": "write", "resourceUri": "/ws/1/a", "parents": [{"parentUri": "{ws}/docs"}]`),
		own(`"principalId": "anna", "permission": "read", "resourceUri": "{ws}/docs"`, "group:eng@/ws/1"),
		own(`"principalId": "anna", "permission": "write", "resourceUri": "{ws}/other"`, `"heldOn":["/ws/1/docs"`),
		own(`"principalId": "anna", "permission": "write", "resourceUri": "{ws}/gone"`, "REVOKED"),
		own(`"principalId": "dora", "permission": "write", "resourceUri": "{ws}/other"`, "reviewer@/ws/1"),
		own(`"everyone": true, "permission": "read", "resourceUri": "{ws}/other"`, "/ws/1/public"),
		probe(`"principalId": "group:eng@{ws}", "permission": "read", "resourceUri": "/ws/1"`),
		probe(`"principalId": "ben", "groups": ["group:eng@{ws}"], "permission": "read", "resourceUri": "/ws/1"`),
		probe(`"principalId": "ben", "groups": ["group:a,group:eng@{ws}"], "permission": "read", "resourceUri": "/ws/1"`),
		probe(`"acting": {"principalId": "carl", "actorId": "anna"}, "permission": "write", "resourceUri": "/ws/1/other"`),
	},
	"AccessService/ListHolders": {
		probe(`"resourceUri": "/ws/1/a", "parents": [{"parentUri": "{ws}/docs"}]`),
		own(`"resourceUri": "{ws}", "includeBelow": true, "acceptClosedResources": true, "expandGroups": true`, `"unresolvedGroups":["group:staff"]`),
		own(`"resourceUri": "{ws}", "includeBelow": true, "acceptClosedResources": true, "expandGroups": true, "stored": true`, "carl"),
		own(`"resourceUri": "{ws}/docs", "role": "reviewer@{ws}", "acceptClosedResources": true`, "anna"),
		probe(`"resourceUri": "/ws/1/docs", "role": "reviewer@{ws}"`), probe(`"resourceUri": "/ws/1/docs", "role": "{role}"`),
		{forbidden, `"resourceUri": "/ws", "includeBelow": true`, ""},
	},
	"AccessService/ListResources": {
		own(`"principalId": "anna", "below": "{ws}", "includeSources": true, "acceptClosedResources": true`, "/ws/1/closed"),
		own(`"principalId": "anna", "below": "{ws}", "stored": true, "acceptClosedResources": true`, "/ws/1/docs"),
		own(`"principalId": "group:eng@{ws}", "acceptClosedResources": true`, "/ws/1"),
		probe(`"principalId": "group:eng@/ws/1", "groups": ["group:eng@{ws}"], "acceptClosedResources": true`),
		{forbidden, `"principalId": "anna"`, ""},
	},
	"AccessService/ListHeldPermissions": {own(`"principalId": "anna", "resourceUri": "{ws}/docs"`, "write")},
	"AccessService/DescribeGrants": {
		own(`"grants": [{"principalId": "anna", "resourceUri": "{ws}/docs"}, {"principalId": "anna", "group": "group:eng@{ws}"}]`, "granted"),
		{forbidden, `"grants": [{"principalId": "anna", "group": "group:staff"}]`, ""},
	},
	"AccessService/Search": {
		own(`"search": "e"`, "group:eng@/ws/1"), own(`"search": "r"`, "carl"), own(`"search": "reviewer@{ws}"`, "reviewer@/ws/1"), own(`"search": "{ws}/"`, "/ws/1/docs"),
		probe(`"search": "/ws/"`), probe(`"search": "dora"`),
	},
	"AccessService/ListChildResources":    {own(`"resourceUri": "{ws}"`, "/ws/1/docs"), {forbidden, `"resourceUri": "/ws"`, ""}},
	"AccessService/ListEndings":           denied(``),
	"AccessService/SignReview":            {own(`"resourceUri": "{ws}", "reportSha256": "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"`, "")},
	"AccessService/SetRoleConditions":     {own(`"role": "reviewer@{ws}", "conditions": ["n <= 5"]`, ""), own(`"role": "{role}", "always": true`, "")},
	"AccessService/StopPrincipal":         denied(`"principalId": "anna"`),
	"AccessService/StartPrincipal":        denied(`"principalId": "anna"`),
	"AccessService/ListStoppedPrincipals": denied(``),
	"AccessService/CreateGroup":           {own(`"name": "group:eng@{ws}"`, "group:eng@/ws/1"), {forbidden, `"name": "group:unscoped"`, ""}},
	"AccessService/GetGroup":              {own(`"name": "group:eng@{ws}"`, "group:eng@/ws/1"), {forbidden, `"name": "group:staff"`, ""}},
	"AccessService/DeleteGroup":           {own(`"name": "group:eng@{ws}"`, ""), {forbidden, `"name": "group:staff"`, ""}},
	"AccessService/ListGroups":            append(denied(``), denied(`"member": "anna"`)...),
	"AccessService/SplitPermission":       denied(`"permission": "write", "newName": "assign"`),
	"AccessService/UpdatePermissionRules": denied(`"permission": "write", "addRequirements": [{"permission": "read"}]`),
	"AccessService/StopOnResource": {
		own(`"principalId": "anna", "resourceUri": "{ws}/f/1"`, `"changed":true`),
		own(`"principalId": "carl", "resourceUri": "{ws}", "permissions": ["write"]`, `"changed":true`),
		{forbidden, `"everyone": true, "resourceUri": "/ws/1"`, ""}, {forbidden, `"principalId": "anna", "resourceUri": "/ws"`, ""},
	},
	"AccessService/StartOnResource": {
		own(`"principalId": "anna", "resourceUri": "{ws}"`, `"changed":false`), {forbidden, `"everyone": true, "resourceUri": "/ws/1"`, ""},
	},
	"AccessService/ListResourceStops": {
		own(`"resourceUri": "{ws}"`, ""), own(`"resourceUri": "{ws}/a", "principalId": "anna", "includeAbove": true`, ""), {forbidden, `"resourceUri": "/"`, ""},
	},
	"AccessService/AddGroupMembers": {
		own(`"name": "group:eng@{ws}", "members": ["ben"]`, `"added":1`), own(`"name": "group:empty@{ws}", "members": ["ben", "group:eng@{ws}"]`, `"added":2`),
		probe(`"name": "group:eng@/ws/1", "members": ["group:eng@{ws}"]`), {forbidden, `"name": "group:staff", "members": ["ben"]`, ""},
	},
	"AccessService/RemoveGroupMembers": {
		own(`"name": "group:eng@{ws}", "members": ["anna"]`, `"removed":1`), own(`"name": "group:eng@{ws}", "members": ["group:staff"]`, `"removed":1`),
		probe(`"name": "group:eng@/ws/1", "members": ["group:eng@{ws}"]`),
	},
	"AccessService/ListGroupMembers": {own(`"name": "group:eng@{ws}", "recursive": true`, "carl"), {forbidden, `"name": "group:staff"`, ""}},
	"AccessService/CreateScopedRole": {
		own(`"scope": "{ws}/docs", "name": "new", "permissions": ["write"], "includedRoles": {"roles": ["viewer", "{role}"]}`, "new@/ws/1/docs"),
		own(`"scope": "{ws}", "name": "reviewer"`, "reviewer@/ws/1"), probe(`"scope": "/ws/1", "name": "new", "includedRoles": {"roles": ["{role}"]}`),
		probe(`"scope": "/ws/1", "name": "reviewer@{ws}"`), probe(`"scope": "/ws/1/../..{ws}", "name": "reviewer"`), {forbidden, `"scope": "/ws", "name": "new"`, ""},
	},
	"AccessService/ListScopedRoles":   {own(`"scope": "{ws}"`, "reviewer@/ws/1"), {forbidden, `"scope": "/"`, ""}},
	"AccessService/CreateScopedGroup": {own(`"scope": "{ws}", "name": "group:eng"`, "group:eng@/ws/1"), probe(`"scope": "/ws/1", "name": "group:eng@{ws}"`)},
	"AccessService/ListScopedGroups":  {own(`"scope": "{ws}"`, "group:empty@/ws/1"), own(`"scope": "{ws}", "member": "anna"`, "group:eng@/ws/1")},

	"ChangesService/Apply": { // besides, each other row runs as a change
		own(`"changes": [{"require": {"grantExists": {"principalId": "anna", "resourceUri": "{ws}/docs", "roles": ["reviewer@{ws}"]}}},
			{"createScopedRole": {"scope": "{ws}", "name": "new"}}, {"grant": {"userId": "ben", "resourceUri": "{ws}", "roles": ["new@{ws}"]}}]`, "new@/ws/1"),
		own(`"changes": [{"grant": {"userId": "ben", "resourceUri": "/ws/1", "roles": ["viewer"]}},
			{"grant": {"userId": "ben", "resourceUri": "{ws}/a", "roles": ["viewer"]}}]`, `"changed":true`),
		own(`"dryRun": true, "changes": [{"grant": {"userId": "group:eng@{ws}", "resourceUri": "{ws}/a", "permissions": ["write"]}}]`, `"gaining":"2","more":true`),
		probe(`"changes": [{"require": {"grantMissing": {"principalId": "anna", "resourceUri": "/ws/1", "roles": ["reviewer@{ws}"]}}}]`),
		probe(`"changes": [{"require": {"grantMissing": {"principalId": "anna", "resourceUri": "/ws/1", "roles": ["{role}"]}}}]`),
		probe(`"dryRun": true, "changes": [{"grant": {"userId": "group:staff", "resourceUri": "/ws/1/a", "permissions": ["write"]}}]`),
		probe(`"dryRun": true, "changes": [{"grant": {"everyone": true, "resourceUri": "/ws/1/a", "permissions": ["write"]}}]`),
		probe(`"dryRun": true, "changes": [{"closeResource": {"resourceUri": "/ws/1"}}, {"addMembers": {"name": "group:eng@/ws/1", "members": ["dora"]}}]`),
	},
	"ChangesService/RemovePrincipal":             denied(`"principalId": "anna"`),
	"ChangesService/RemovePrincipalFromResource": {own(`"principalId": "anna", "resourceUri": "{ws}"`, "")},
	"ChangesService/RemoveResource":              {own(`"resourceUri": "{ws}"`, ""), own(`"resourceUri": "{ws}/docs"`, ""), {forbidden, `"resourceUri": "/ws"`, ""}},
	"ChangesService/MoveResource": {
		own(`"resourceUri": "{ws}/docs", "newResourceUri": "/ws/1/moved"`, ""), own(`"resourceUri": "/ws/1/closed", "newResourceUri": "{ws}/moved"`, ""),
	},
	"AccessService/GetListFilter": {
		own(`"principalId": "anna", "permission": "write", "below": "{ws}", "resourceTemplate": "/ws/{tenant}/{id}"`, "docs"),
		probe(`"principalId": "anna", "permission": "write", "below": "/ws/1", "resourceTemplate": "/ws/1/{id}", "parentTemplates": [{"parentUri": "{ws}/{f}"}]`),
		{forbidden, `"principalId": "anna", "permission": "write", "resourceTemplate": "{path}"`, ""},
	},
	"AccessService/ListPeople":           {own(`"resourceUri": "{ws}"`, "anna"), {forbidden, `"resourceUri": "/"`, ""}},
	"AccessService/ListLinks":            {own(`"resourceUri": "{ws}/f/2"`, "/ws/1/f/1"), own(`"resourceUri": "{ws}", "children": true, "includeBelow": true`, "/ws/1/f/2")},
	"AccessService/DescribePrincipals":   denied(`"principalIds": ["anna"]`),
	"AccessService/ParseConditions":      {own(`"conditions": ["mfa = true"]`, "conditions")},
	"AccessService/GetResourceTypes":     {own(``, "resourceTypes")},
	"AccessService/SetResourceTypes":     denied(`"enforced": false`),
	"AccessService/ListStoredTypeErrors": denied(``),
	"ChangesService/SetPrincipalName":    denied(`"principalId": "anna", "displayName": "Anna"`),
	"UsageService/GetTypeErrors":         denied(``),
	"AccessService/DescribeResources":    {own(`"resourceUris": ["{ws}/f/2"]`, "Plans")},
	"ChangesService/LinkResource": {
		own(`"resourceUri": "{ws}/f/2", "parentUri": "{ws}/docs", "previousParentUri": "{ws}/f/1"`, `"changed":true`),
		probe(`"resourceUri": "/ws/1/a", "parentUri": "{ws}/f/1"`), probe(`"resourceUri": "{ws}/f/1", "parentUri": "/ws/1/a"`),
	},
	"ChangesService/PutLink": {
		own(`"resourceUri": "{ws}/f/2", "parentUri": "{ws}/docs", "upTo": "viewer", "previous": {"parentUri": "{ws}/f/1"}`, `"changed":true`),
		probe(`"resourceUri": "/ws/1/a", "parentUri": "{ws}/f/1", "holdersOf": "read"`),
		probe(`"resourceUri": "{ws}/f/1", "parentUri": "/ws/1/a", "upTo": "viewer"`),
	},
	"ChangesService/DeleteLink":     {own(`"resourceUri": "{ws}/f/2", "parentUri": "{ws}/f/1"`, `"changed":true`)},
	"ChangesService/UnlinkResource": {own(`"resourceUri": "{ws}/f/2", "parentUri": "{ws}/f/1"`, `"changed":true`)},
	"ChangesService/SetDisplayName": {own(`"resourceUri": "{ws}/f/2", "displayName": "New"`, `"changed":true`)},
	"ChangesService/GetCursor":      denied(`"name": "outbox"`),
	"ChangesService/ApplySequence":  denied(`"transactions": [{"changes": [{"set_cursor": {"name": "outbox", "value": "1"}}]}]`),
	"ChangesService/SetCursor":      denied(`"name": "outbox", "value": "1"`),

	"ChangesService/ListDeployments":  denied(``),
	"ChangesService/ListDeclarations": denied(`"deployment": "default"`),
	"ChangesService/UpdateDeployment": denied(`"name": "default", "added": [{"kind": "role", "name": "viewer"}]`),

	"ChangesService/CloseResource": {own(`"resourceUri": "{ws}/docs"`, `"changed":true`)},
	"ChangesService/OpenResource":  {own(`"resourceUri": "{ws}/closed"`, `"changed":true`)},
	"ChangesService/Undo": {
		own(`"revisions": [{revision}]`, "old@/ws/1"), own(`"revisions": [{revision}], "dryRun": true`, "effect"), {forbidden, `"key": "root", "since": "2020-01-01T00:00:00Z"`, ""},
	},
	"ChangesService/Undelete": {own(`"id": "{deleted}"`, "")},
	"ChangesService/Export": {
		own(`"resourceUri": "{ws}", "withDefinitions": true, "acceptRestrictions": true`, "scopedRoles"), own(`"resourceUri": "{ws}"`, "carl"),
		own(`"resourceUri": "{ws}", "acceptRestrictions": true`, "/ws/1/closed"), own(`"resourceUri": "{ws}", "grantsOnly": true`, "anna"),
		own(`"resourceUri": "{ws}", "closedOnly": true`, "/ws/1/closed"), {forbidden, ``, ""},
	},
	"ChangesService/Import": {
		own(`"rows": [{"principalId": "ben", "resourceUri": "{ws}", "roles": ["reviewer@{ws}"]}, {"principalId": "ben", "group": "group:eng@{ws}"}]`, `"rows":2`),
		probe(`"rows": [{"principalId": "ben", "resourceUri": "/ws/1", "roles": ["reviewer@{ws}"]}]`),
		probe(`"rows": [{"principalId": "ben", "resourceUri": "/ws/1", "roles": ["{role}"]}]`),
	},
}
