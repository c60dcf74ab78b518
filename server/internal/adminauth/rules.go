// Package adminauth says which management rights each call takes, on which resources, and whether a caller has them.
package adminauth

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	identityv1 "github.com/remit-io/remit/proto/identity/v1"
)

// A Rule is what a method asks of its caller.
type Rule struct {
	Reach  Reach
	Rights []Right
	Owner  bool // the caller has to be one
	// Question says that people who have signed in may ask it about themselves without rights, and about others only with. A confined
	// key may ask it only about its own tenants.
	Question bool
	// Provisioning says that a provider's SCIM key may call it. That key may call nothing else.
	Provisioning bool
	// Backup says that a backup key may call it, whatever the reach. That key may call nothing else.
	Backup bool
	// Verified says that a key which a restore may have brought back cannot call it. Writes need no flag: their dry run decides.
	Verified bool
	Note     string // what a command's apply decides beside that, for documentation
}

// A Reach says where the caller's key has to act.
type Reach int

const (
	Anywhere       Reach = iota // a valid key is enough
	InProject                   // on the project that the request names
	InOrganisation              // on every project: a key of the built-in one
	InCluster                   // an operator's
)

// A Right is a management permission and the resource that a call needs it on.
type Right struct {
	Permission string
	On         Target
}

// A Target is where a right is needed: the path as documentation writes it, when
// that is not always, and the paths that a request asks for.
type Target struct {
	Path string
	When string
	// WithScopes says what differs in a project that uses scopes.
	WithScopes string
	expand     func(c Call) []path
	subtrees   func(c Call, p *fsm.Project, permission string) []string // that can stand in for the paths; may be nil
}

// A path is a management URI, and how a denial names it: as the caller did, so
// that it tells nobody which id belongs to a name.
type path struct{ uri, sent string }

// Reflection tells which services there are, to tools such as grpcurl.
const Reflection = "ServerReflection/ServerReflectionInfo"

// seen says what the calls about events show.
const seen = "a change is visible if the caller can read what it changed; seeing who made it requires `audit.get` there"

// ofReserved is the note of the calls that change a grant.
const ofReserved = "for a [reserved permission](../concepts/admin-permissions.md#reserved-permissions), the admin permission on a subtree is not enough"

// Rules that several methods share.
var (
	totals        = Rule{Reach: InProject, Rights: []Right{{"permission.list", organisation}, {"role.list", organisation}, {"principal.list", organisation}}}
	wholeProject  = Rule{Reach: InProject, Rights: append([]Right{{"principal.assignment.list", organisation}}, totals.Rights...)}
	tenantHistory = Rule{Reach: InProject, Rights: []Right{{"audit.get", projectInPath.or(askedTenant)}}}
	ofRelay       = Rule{Reach: InProject, Rights: []Right{{"principal.assignment.delete", allResources}}, Note: "also the role `editor`"}
	check         = Rule{Reach: InProject, Question: true, Note: "none, but a tenant's key needs `principal.assignment.get` on each resource and parent"}
	unimplemented = Rule{Note: "it fails with `UNIMPLEMENTED`"}
)

// Rules has a row for each method. A method without one is denied.
var Rules = map[string]Rule{
	"PermissionsService/CreatePermission": {Reach: InProject, Rights: []Right{{"permission.create", organisation}}},
	"PermissionsService/GetPermission":    {Reach: InProject, Rights: []Right{{"permission.get", permissionInPath}}},
	"PermissionsService/UpdatePermission": {Reach: InProject, Rights: []Right{{"permission.update", permissionInPath}, {"permission.update", newPermissionName}}},
	"PermissionsService/DeletePermission": {Reach: InProject, Rights: []Right{{"permission.delete", permissionInPath}}},
	"PermissionsService/ListPermissions":  {Reach: InProject, Rights: []Right{{"permission.list", organisation.or(anySubtree)}}},
	"PermissionsService/CreateRole": {Reach: InProject, Rights: []Right{
		{"role.create", newRole}, {"permission.get", permissionsInBody}, {"role.get", includedRoles}, {"role.update", existingRole},
	}},
	"PermissionsService/GetRole":    {Reach: InProject, Rights: []Right{{"role.get", roleInPath}}},
	"PermissionsService/UpdateRole": {Reach: InProject, Rights: []Right{{"role.update", roleInPath}, {"role.update", newRoleName}, {"permission.get", addedPermissions}, {"role.get", includedRoles}}},
	"PermissionsService/DeleteRole": {Reach: InProject, Rights: []Right{{"role.delete", roleInPath}}},
	"PermissionsService/ListRoles":  {Reach: InProject, Rights: []Right{{"role.list", organisation.or(anySubtree)}}},
	"PermissionsService/GrantUserPermissionsAndRolesOnResource": {Reach: InProject, Rights: []Right{
		{"permission.get", permissionsInBody}, {"role.get", rolesInBody}, {grant, userOrResource},
	}, Note: "in the project `remit`, the caller must also hold every permission that it grants, on that resource or an ancestor; " + ofReserved},
	"PermissionsService/RevokeUserPermissionsAndRolesOnResource": {Reach: InProject, Rights: []Right{{"principal.assignment.delete", resource}},
		Note: "only an owner can revoke the role `owner` from a key, only a cluster key can revoke it from a cluster key, and the last owner cannot lose it; " + ofReserved},
	"PermissionsService/GetUserPermissionsAndRolesOnResource": {Reach: InProject, Rights: []Right{{"principal.assignment.get", resource}}},
	"PermissionsService/ListPrincipals":                       {Reach: InProject, Rights: []Right{{"principal.list", organisation}}},
	"PermissionsService/GetAllAssignmentsForPrincipal":        {Reach: InProject, Rights: []Right{{"principal.assignment.list", principalOrEveryone}}},
	"PermissionsService/Check":                                check,

	// These exist only in the permio packages. Each needs what the call that it adapts needs.
	"PermissionsService/BatchCheck": check,
	"PermissionsService/ListAccess": {Reach: InProject, Question: true, Rights: []Right{{"permission.get", permissionAsked}, {"principal.assignment.list", principalAndGroups}}},
	"PermissionsService/ListPrincipalsWithAccess": {Reach: InProject, Rights: []Right{
		{"permission.get", permissionAsked}, {"principal.list", allOrAsked},
		{"principal.assignment.get", resource}, {"principal.assignment.list", allMembers.or(askedResource)},
	}},
	"PermissionsService/CreateGroup": {Reach: InProject, Rights: []Right{{"group.update", group}}},
	"PermissionsService/GetGroup":    {Reach: InProject, Rights: []Right{{"principal.assignment.list", groupAsPrincipal}}},
	"PermissionsService/UpdateGroup": {Reach: InProject, Rights: []Right{{"group.update", group}}},
	"PermissionsService/DeleteGroup": {Reach: InProject, Rights: []Right{{"group.update", group}}, Note: "also the admin permission to revoke the group's grants"},
	"PermissionsService/ListGroups":  {Reach: InProject, Rights: []Right{{"principal.list", organisation}}},
	"PermissionsService/AddGroupMembers": {Reach: InProject, Rights: []Right{{"group.update", group}},
		Note: "also the admin permissions to grant each new member what the group has"},
	"PermissionsService/RemoveGroupMembers": {Reach: InProject, Rights: []Right{{"group.update", group}}},
	"PermissionsService/ListGroupMembers": {Reach: InProject, Rights: []Right{
		{"principal.list", organisation.or(groupScope)}, {"principal.assignment.list", groupAsPrincipal},
	}},
	"PermissionsService/ListGroupsForPrincipal":                     {Reach: InProject, Rights: []Right{{"principal.list", organisation}, {"principal.assignment.list", principal}}},
	"PermissionsService/WhoAmI":                                     {Provisioning: true},
	"PermissionsService/GetTotalRolesAndPermissionsForOrganisation": totals,
	"OrganisationService/GetOrganisationDashboard":                  totals,
	"OrganisationService/GetPrincipalUsageStats":                    {Reach: InOrganisation, Rights: []Right{{"usage.get", organisation}}},
	"OrganisationService/GetUsageHistory":                           {Reach: InOrganisation, Rights: []Right{{"usage.get", organisation}}},
	"OrganisationService/SetUsersOrganisation":                      unimplemented,
	"OrganisationService/InviteUserToOrganisation":                  unimplemented,
	"OrganisationService/GetUsersOrganisation":                      unimplemented,
	"OrganisationService/RemoveUserFromOrganisation":                unimplemented,

	"OrganisationService/CreateOrganisation":         {Reach: InCluster},
	"OrganisationService/GetOrganisation":            {Reach: InOrganisation, Rights: []Right{{"organisation.get", organisationInPath}}},
	"OrganisationService/ListOrganisations":          {Reach: InCluster},
	"OrganisationService/UpdateOrganisation":         {Reach: InOrganisation, Rights: []Right{{"organisation.update", organisationInPath}}},
	"OrganisationService/DeleteOrganisation":         {Reach: InCluster, Note: "fails while the organisation has a cluster key"},
	"OrganisationService/GetQuotas":                  {Reach: InCluster},
	"OrganisationService/UpdateQuotas":               {Reach: InCluster},
	"OrganisationService/GetRateLimits":              {Reach: InCluster},
	"OrganisationService/UpdateRateLimits":           {Reach: InCluster},
	"OrganisationService/CreateProject":              {Reach: InOrganisation, Rights: []Right{{"project.create", organisation}}},
	"OrganisationService/GetProject":                 {Reach: InProject, Rights: []Right{{"project.get", projectInPath}}},
	"OrganisationService/GetProjectsForOrganisation": {Reach: InOrganisation, Rights: []Right{{"project.get", organisation}}},
	"OrganisationService/DeleteProject":              {Reach: InProject, Rights: []Right{{"project.delete", projectInPath}}},
	"OrganisationService/CreateAPIKey": {Reach: InProject, Rights: []Right{{"apiKeys.create", projectInPath}},
		Note: "with a role, also every permission of that role on `/organisation/{org}`; only a cluster key can create a cluster key"},
	"OrganisationService/CreateActorKey":  {Reach: InProject, Rights: []Right{{"apiKeys.create", projectInPath}}},
	"OrganisationService/CreateBackupKey": {Reach: InCluster, Rights: []Right{{"apiKeys.create", projectInPath}}},
	"OrganisationService/ListAPIKeys":     {Reach: InProject, Rights: []Right{{"apiKeys.list", projectInPath}}},
	"OrganisationService/InvalidateAPIKey": {Reach: InProject, Rights: []Right{{"apiKeys.invalidate", projectInPath}},
		Note: "only a cluster key can invalidate a cluster key or a backup key, and only an owner can invalidate an owner key; the last cluster key and owner key cannot be invalidated"},
	"OrganisationService/WhoAmI": {Provisioning: true, Backup: true},
	"OrganisationService/GetRemainingAccess": {Reach: InProject, Rights: []Right{{"principal.assignment.list", principal.or(askedResource)}},
		Note: "other projects and admin permissions are examined only for an organisation key or a user, and other projects also need `project.get`"},

	"HistoryService/ListEvents":   {Reach: InProject, Note: seen},
	"HistoryService/WatchEvents":  {Reach: InProject, Note: seen},
	"HistoryService/PollEvents":   {Reach: InProject, Note: seen},
	"HistoryService/AwaitChange":  {Reach: InProject},
	"HistoryService/ListRefusals": {Reach: InProject, Rights: []Right{{"audit.get", projectOrOrganisation}}},

	"HistoryService/ListTenantEvents":  tenantHistory,
	"HistoryService/WatchTenantEvents": tenantHistory,
	"HistoryService/PollTenantEvents":  tenantHistory,

	"ReplicaService/Follow":    wholeProject,
	"ReplicaService/ReportUse": wholeProject,

	"UsageService/GetUsage":         {Reach: InOrganisation, Rights: []Right{{"usage.get", organisation}}},
	"UsageService/ListUnusedGrants": {Reach: InProject, Rights: []Right{{"usage.get", organisation}, {"principal.assignment.list", organisation}}},

	"UsageService/GetTypeErrors": {Reach: InProject, Rights: []Right{{"usage.get", organisation}, {"principal.assignment.list", organisation}}},
	"UsageService/GetMismatches": {Reach: InProject, Rights: []Right{
		{"usage.get", organisation}, {"principal.list", organisation}, {"principal.assignment.list", organisation}, {"permission.list", organisation}, {"role.list", organisation},
	}},

	"AccessService/BatchCheck": check,
	"AccessService/Filter":     check,
	"AccessService/Explain":    {Reach: InProject, Rights: []Right{{"permission.get", permissionAsked}, {"principal.assignment.get", resource}, {"principal.assignment.list", principalAndGroups}}},
	"AccessService/ListHolders": {Reach: InProject, Rights: []Right{
		{"permission.get", permissionAsked}, {"role.get", roleAsked}, {"principal.list", allOrAsked},
		{"principal.assignment.get", resource}, {"principal.assignment.list", allMembers.or(askedResource)},
	}},
	"AccessService/ListPeople": {Reach: InProject, Rights: []Right{
		{"principal.list", allOrAsked}, {"principal.assignment.get", resource}, {"principal.assignment.list", allOrAsked},
	}},
	"AccessService/ListResources": {Reach: InProject, Question: true, Rights: []Right{{"permission.get", permissionAsked}, {"principal.assignment.list", principalAndGroups}}},
	"AccessService/GetListFilter": {Reach: InProject, Question: true, Rights: []Right{{"permission.get", permissionAsked}, {"principal.assignment.list", principalAndGroups}},
		Note: "with parents, also `principal.assignment.get` on all that the templates can match"},
	"AccessService/ListHeldPermissions": {Reach: InProject, Question: true, Rights: []Right{
		{"permission.list", allOrAsked}, {"principal.assignment.get", resource}, {"principal.assignment.list", principalAndGroups},
	}},

	"AccessService/DescribeGrants":     {Reach: InProject, Rights: []Right{{"principal.list", allOrAsked}, {"principal.assignment.list", allOrAsked}}},
	"AccessService/Search":             {Reach: InProject, Note: "returns only what the caller can list; group members require `principal.assignment.list` on `/organisation/{org}/principal`"},
	"AccessService/ListChildResources": {Reach: InProject, Rights: []Right{{"principal.assignment.get", resource}}},
	"AccessService/ListLinks":          {Reach: InProject, Rights: []Right{{"principal.assignment.get", resource}}},
	"AccessService/DescribeResources":  {Reach: InProject, Note: "returns only the resources whose grants the caller can read"},

	"AccessService/DescribePrincipals":   {Reach: InProject, Rights: []Right{{"principal.list", organisation}}},
	"AccessService/GetResourceTypes":     {Reach: InProject, Rights: []Right{{"permission.list", organisation.or(anySubtree)}}},
	"AccessService/SetResourceTypes":     {Reach: InProject, Rights: []Right{{"permission.create", organisation}, {"permission.update", organisation}}},
	"AccessService/ListStoredTypeErrors": wholeProject,

	"AccessService/SignReview": {Reach: InProject, Rights: []Right{{"principal.assignment.delete", resource}}},

	"AccessService/ParseConditions": {Reach: InProject},
	"AccessService/SetRoleConditions": {Reach: InProject, Rights: []Right{{"role.update", roleInBody}},
		Note: "to loosen or remove a condition, also `permission.get` on the role's permissions"},
	"AccessService/StopPrincipal": {Reach: InProject, Rights: []Right{{"principal.assignment.delete", principal}, {"apiKeys.invalidate", projectOfKey}}},
	"AccessService/StartPrincipal": {Reach: InProject, Rights: []Right{{grant, principal}, {"apiKeys.create", projectOfKey}},
		Note: "also the admin permissions to grant [all access that the principal regains](#lift-a-restriction)"},
	"AccessService/ListStoppedPrincipals": {Reach: InProject, Rights: []Right{{"principal.list", organisation}}},

	"AccessService/StopOnResource": {Reach: InProject, Rights: []Right{{"principal.assignment.delete", stopped}, {"permission.get", permissionsInBody}}},
	"AccessService/StartOnResource": {Reach: InProject, Rights: []Right{{grant, stopped}, {"permission.get", permissionsInBody}},
		Note: "also the admin permissions to grant [all access that the principal regains](#lift-a-restriction)"},
	"AccessService/ListResourceStops": {Reach: InProject, Rights: []Right{
		{"permission.get", permissionAsked}, {"principal.list", allOrAsked}, {"principal.assignment.get", resource},
	}},
	"AccessService/UpdatePermissionRules": {Reach: InProject, Rights: []Right{{"permission.update", permissionInBody}, {"permission.get", requiredPermissions}},
		Note: "to loosen or remove a requirement, also `permission.get` on the permission and on those that require it"},
	"AccessService/SplitPermission": {Reach: InProject, Rights: []Right{
		{"permission.create", organisation}, {"permission.get", organisation}, {"permission.update", organisation}, {"role.update", organisation},
		{grant, allResources}, {"principal.assignment.delete", allResources},
	}},

	"AccessService/CreateGroup": {Reach: InProject, Rights: []Right{{"group.update", group}}},
	"AccessService/GetGroup":    {Reach: InProject, Rights: []Right{{"principal.assignment.list", groupAsPrincipal}}},
	"AccessService/DeleteGroup": {Reach: InProject, Rights: []Right{{"group.update", group}}, Note: "also the admin permissions to revoke the group's grants"},
	"AccessService/ListGroups":  {Reach: InProject, Rights: []Right{{"principal.list", organisation}, {"principal.assignment.list", memberAsked}}},
	"AccessService/AddGroupMembers": {Reach: InProject, Rights: []Right{{"group.update", group}},
		Note: "also the admin permissions to grant each new member the access of the group and of the groups that contain it"},
	"AccessService/RemoveGroupMembers": {Reach: InProject, Rights: []Right{{"group.update", group}}},
	"AccessService/ListGroupMembers": {Reach: InProject, Rights: []Right{
		{"principal.list", organisation.or(groupScope)}, {"principal.assignment.list", groupAsPrincipal},
		{"principal.assignment.list", allMembers.or(groupScope)},
	}},

	"AccessService/CreateScopedRole": {Reach: InProject, Rights: []Right{
		{"role.create", scope}, {"permission.get", permissionsInBody}, {"role.get", includedRoles},
	}, Note: "if the role exists, also `role.update` on its scope"},
	"AccessService/ListScopedRoles":   {Reach: InProject, Rights: []Right{{"role.list", scope}}},
	"AccessService/CreateScopedGroup": {Reach: InProject, Rights: []Right{{"group.update", scope}}},
	"AccessService/ListScopedGroups":  {Reach: InProject, Rights: []Right{{"principal.list", scope}, {"principal.assignment.list", scope}}},

	"AccessService/ListEndings": {Reach: InProject, Rights: []Right{{"principal.list", organisation}, {"principal.assignment.list", organisation}, {"apiKeys.list", projectInPath}}},

	"ChangesService/Apply":         {Reach: InProject, Note: "each change requires the admin permissions of the equivalent single call"},
	"ChangesService/ApplySequence": {Reach: InProject, Note: "each change requires the admin permissions of the equivalent single call"},
	"ChangesService/RemovePrincipal": {Reach: InProject, Rights: []Right{{"principal.assignment.list", principal}},
		Note: "also the admin permissions to revoke each grant and to change each group; the display name stays unless the caller can revoke on all resources"},
	"ChangesService/RemovePrincipalFromResource": {Reach: InProject, Rights: []Right{{"principal.assignment.delete", resource}},
		Note: "also `group.update` there, if the principal is in a group whose scope is there"},
	"ChangesService/RemoveResource": {Reach: InProject, Rights: []Right{{"principal.assignment.delete", resource}},
		Note: "also `role.delete` and `group.update` there, if roles and groups have their scope there; with `remove_stops`, also those of `StartOnResource`"},
	"ChangesService/CloseResource": {Reach: InProject, Rights: []Right{{"principal.assignment.delete", resource}}},
	"ChangesService/OpenResource": {Reach: InProject, Rights: []Right{{grant, resource}},
		Note: "also the admin permissions to grant [all access that the resource inherits](#lift-a-restriction)"},
	"ChangesService/LinkResource": {Reach: InProject, Rights: []Right{{grant, resource}},
		Note: "also on the parent, and the admin permissions to [grant every permission and role](../concepts/links.md#admin-permissions); a move also needs those of `UnlinkResource`"},
	"ChangesService/PutLink": {Reach: InProject, Rights: []Right{{grant, resource}},
		Note: "also the others of `LinkResource`, whatever the limits are; with `previous`, also those of `DeleteLink`"},
	"ChangesService/DeleteLink":       {Reach: InProject, Rights: []Right{{"principal.assignment.delete", resourceOrParent}}},
	"ChangesService/UnlinkResource":   {Reach: InProject, Rights: []Right{{"principal.assignment.delete", resourceOrParent}}},
	"ChangesService/SetDisplayName":   {Reach: InProject, Rights: []Right{{grant, resource}}},
	"ChangesService/SetPrincipalName": {Reach: InProject, Rights: []Right{{grant, allResources}}},
	"ChangesService/GetCursor":        {Reach: InProject, Rights: []Right{{"principal.assignment.get", allResources}}},
	"ChangesService/SetCursor": {Reach: InProject, Rights: []Right{{"principal.assignment.get", allResources}, {"principal.assignment.delete", allResources}},
		Note: "for a mapping's claim on a restriction, the role `editor`"},
	"ChangesService/ListDeployments":  {Reach: InProject, Rights: []Right{{"principal.assignment.get", allResources}}},
	"ChangesService/ListDeclarations": {Reach: InProject, Rights: []Right{{"principal.assignment.get", allResources}}},
	"ChangesService/UpdateDeployment": {Reach: InProject, Rights: []Right{{"principal.assignment.get", allResources}, {"principal.assignment.delete", allResources}}},
	"MappingsService/ListMappings":    {Reach: InProject, Rights: []Right{{"principal.list", organisation.or(askedTenant)}, {"principal.assignment.get", tenantOrAll}}},
	"MappingsService/FollowMapping":   wholeProject,
	"MappingsService/SetMapping":      ofRelay,
	"MappingsService/SetMaxLag":       ofRelay,
	"MappingsService/DeleteMapping":   ofRelay,
	"ChangesService/Undo":             {Reach: InProject, Note: "the caller must be able to see the events, and each inverse change requires the admin permissions of the equivalent single call"},
	"ChangesService/Undelete": {Reach: InProject, Rights: []Right{
		{"permission.create", unlessScopedRole}, {"permission.get", unlessScopedRole},
		{"role.create", organisation.or(deletedScope)}, {"role.get", organisation.or(deletedScope)}, {grant, allResources.or(deletedScope)},
	}, Note: "for a scoped role, also `permission.get` and `role.get` on what it contains"},
	"ChangesService/Export": {Reach: InProject, Rights: []Right{
		{"principal.list", allOrAsked}, {"principal.assignment.list", exported}, {"permission.list", exported}, {"role.list", exported},
	}, Note: "with `grants_only`, `principal.assignment.get` on the resource can replace the last three"},
	"ChangesService/Import": {Reach: InProject, Note: "each row requires the admin permissions of the equivalent single call"},
	"ChangesService/MoveResource": {Reach: InProject, Rights: []Right{{"principal.assignment.delete", resource}, {grant, newResource}},
		Note: "also the admin permissions to read the permissions and roles that it moves, and " +
			"[those that a closed resource or a stop blocked](#lift-a-restriction); " + ofReserved},

	"IdentityService/ConfigureProvider": {Reach: InOrganisation, Owner: true, Note: "the role `owner`"},
	"IdentityService/DeleteProvider":    {Reach: InOrganisation, Owner: true, Note: "the role `owner`"},
	"IdentityService/TryToken":          {Reach: InOrganisation, Owner: true, Note: "the role `owner`"},
	"IdentityService/ListProviders":     {Reach: InOrganisation, Rights: []Right{{"organisation.get", organisation}}},
	"IdentityService/PushEntry":         {Reach: InOrganisation, Provisioning: true, Note: "only a provider's SCIM key"},
	"IdentityService/DeleteEntry":       {Reach: InOrganisation, Provisioning: true, Note: "only a provider's SCIM key"},
	"IdentityService/ListEntries":       {Reach: InOrganisation, Provisioning: true, Rights: []Right{{"principal.list", unlessPushing}, {"principal.assignment.list", unlessPushing}}},

	"ClusterService/ListMembers":        {Reach: InCluster, Backup: true},
	"ClusterService/GetStatus":          {Reach: InCluster, Backup: true},
	"ClusterService/Join":               {Reach: InCluster, Verified: true, Note: "the key is validated by the cluster that the node is joining"},
	"ClusterService/AddMember":          {Reach: InCluster, Verified: true},
	"ClusterService/Leave":              {Reach: InCluster, Verified: true},
	"ClusterService/RemoveMember":       {Reach: InCluster, Verified: true},
	"ClusterService/TransferLeadership": {Reach: InCluster, Verified: true},
	"ClusterService/Promote":            {Reach: InCluster, Verified: true},
	"ClusterService/Demote":             {Reach: InCluster, Verified: true},
	"ClusterService/SaveSnapshot":       {Reach: InCluster, Verified: true, Backup: true},
	"ClusterService/BeginRestore":       {Reach: InCluster},
	"ClusterService/RestoreChunk":       {Reach: InCluster},
	"ClusterService/CommitRestore":      {Reach: InCluster},
	"ClusterService/Verify":             {Reach: InCluster, Backup: true},

	"ClusterService/GetHistoryLimits":    {Reach: InCluster},
	"ClusterService/UpdateHistoryLimits": {Reach: InCluster},

	"HoldService/HoldCluster":    {Reach: InCluster},
	"HoldService/ReleaseCluster": {Reach: InCluster},
	"HoldService/ConfirmRepair":  {Reach: InOrganisation, Owner: true, Note: "the role `owner`"},

	Reflection: {Backup: true},
}

// RuleOf returns the rule of a method by its full name, if it has one.
func RuleOf(fullMethod string) (r Rule, known bool) {
	r, known = Rules[Method(fullMethod)]
	return r, known
}

// Method returns "Service/Method": a service may be registered under more than
// one package.
func Method(fullMethod string) string {
	service := fullMethod[:max(strings.LastIndexByte(fullMethod, '/'), 0)]
	return strings.TrimPrefix(fullMethod[strings.LastIndexByte(service, '.')+1:], "/")
}

// longestURI is more than any that is valid, with all that is escaped in it. Of a longer one
// only the beginning is judged: nothing is granted on the rest.
const longestURI = index.MaxURIBytes + 4*3*fsm.MaxNameBytes

// A Call is what a caller asks for.
type Call struct {
	Caller  fsm.Caller
	Method  string // its full name
	Request any
}

// Authorize is the one point where a call is allowed or denied, before anything
// that the request names is looked up for an answer. It returns the rights that
// the call needs, for the command to carry.
func (c Call) Authorize() ([]fsm.Requirement, error) {
	r, ok := RuleOf(c.Method)
	if !ok {
		return nil, NotAllowed.With(c.Method)
	}
	if r.Verified && c.Caller.IsUnverified() && (c.Caller.IsOperator() || c.Caller.IsBackupKey()) {
		return nil, Unverified.With()
	}
	if c.Caller.IsBackupKey() {
		if !r.Backup {
			return nil, backupKeyConfined.With(Method(c.Method))
		}
		return nil, nil
	}
	if err := c.Reaches(r.Reach); err != nil {
		return nil, err
	}
	if err := c.confineSCIMKey(r); err != nil {
		return nil, err
	}
	if r.Owner {
		if err := c.Caller.RequireOwnership(); err != nil {
			return nil, err
		}
	}
	if r.Question && c.Caller.Person() != nil {
		r.Rights = c.rightsOfPerson(r)
	}
	if r.Question && len(r.Rights) == 0 && c.Caller.IsConfined() {
		r.Rights = []Right{inOwnTenant}
	}
	if len(r.Rights) == 0 {
		return nil, nil
	}
	holders, own := c.Caller.Holders(), fsm.ManagementURI(c.Caller.Organisation.ID)
	requires := make([]fsm.Requirement, 0, len(r.Rights))
	for _, needed := range r.Rights {
		paths := c.pathsOf(needed)
		suffixes := make([]string, 0, len(paths))
		for _, p := range paths {
			if !slices.ContainsFunc(holders, func(holder string) bool {
				return c.Caller.Organisation.Holds(holder, needed.Permission, p.uri[:min(len(p.uri), longestURI)])
			}) {
				return nil, c.denial(needed, p)
			}
			if len(p.uri) > longestURI {
				return nil, targetTooLong.With(p.sent)
			}
			suffixes = append(suffixes, strings.TrimPrefix(p.uri, own))
		}
		if len(suffixes) > 0 {
			requires = append(requires, fsm.Requirement{Permission: needed.Permission, Prefix: own, Suffixes: suffixes})
		}
	}
	return requires, nil
}

// confineSCIMKey denies a provider's SCIM key everything but provisioning for that provider, whatever it was granted. A cluster key or an
// owner that was made the SCIM key is exempt: it may be the only one that can change that.
func (c Call) confineSCIMKey(r Rule) error {
	provider, ok := c.Caller.Organisation.PushingProvider(c.Caller.ID())
	if !ok || c.Caller.IsOperator() || c.Caller.IsOwner() {
		return nil
	}
	list, isList := c.Request.(*identityv1.ListEntriesRequest)
	if !r.Provisioning || isList && list.GetProvider() != "" && list.GetProvider() != provider.Name {
		return scimKeyConfined.With(Method(c.Method))
	}
	return nil
}

// Reaches fails unless the caller may call where the method does. What it says
// is the same whether or not what the request names exists.
func (c Call) Reaches(r Reach) error {
	if r == InCluster {
		if !c.Caller.IsOperator() {
			return operatorRequired.With(Method(c.Method))
		}
		return nil
	}
	if r == Anywhere || c.Caller.ActsEverywhere() {
		return nil
	}
	if r == InProject {
		// A request may leave the project out where that means those that it sees.
		if name := c.projectName(); name == "" || name == c.Caller.Project() {
			return nil
		}
	}
	return otherProject.With(c.Caller.Project(), fsm.BuiltInProject)
}
