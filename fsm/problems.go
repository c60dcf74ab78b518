package fsm

import (
	"fmt"
	"strings"

	"github.com/remit-io/remit/index"
)

// This file has all errors of the package with their messages.
//
// Add problems, and change nothing about an old one but its message. Levels below 4 store messages
// in the state: testdata/problems.txt has those. If you change such a message, make Error.stored
// use the old one at these levels.

// Something does not exist.
var (
	organisationNotFound = newProblem("ORGANISATION_NOT_FOUND", CodeNotFound, "organisation %s does not exist", "organisation")
	projectNotFound      = newProblem("PROJECT_NOT_FOUND", CodeNotFound, "project %s does not exist", "project")
	projectNameNotFound  = newProblem("PROJECT_NOT_FOUND.NAME", CodeNotFound, "project %q does not exist", "project_name")
	permissionNotFound   = newProblem("PERMISSION_NOT_FOUND", CodeNotFound, "permission %s does not exist", "permission")
	roleNotFound         = newProblem("ROLE_NOT_FOUND", CodeNotFound, "role %s does not exist", "role")
	groupNotFound        = newProblem("GROUP_NOT_FOUND", CodeNotFound, "group %q does not exist in the project: create it first", "group")
	deletionNotKept      = newProblem("DELETION_NOT_KEPT", CodeFailedPrecondition, "nothing with the id %s was deleted that could come back: create it anew", "id")
	keyNotFound          = newProblem("API_KEY_NOT_FOUND", CodeNotFound, "key %s does not exist in project %q", "key", "project_name")
	principalNoKey       = newProblem("API_KEY_NOT_FOUND.PRINCIPAL", CodeNotFound,
		"principal %q is no key of the organisation: principals that begin with %q are its API keys", "principal", "prefix")
)

// Something exists already.
var (
	clusterExists    = newProblem("CLUSTER_EXISTS", CodeAlreadyExists, "the cluster was initialised before")
	projectExists    = newProblem("PROJECT_EXISTS", CodeAlreadyExists, "project %q exists already", "project_name")
	permissionExists = newProblem("PERMISSION_EXISTS", CodeAlreadyExists,
		"permission %q exists already: choose another name, or rename that permission first", "permission_name").
		reworded("permission %q exists already: choose another name, or delete it first")
	roleExists = newProblem("ROLE_EXISTS", CodeAlreadyExists,
		"role %q exists already: choose another name, or rename that role first", "role_name").
		reworded("role %q exists already: choose another name, or delete it first")
	idTaken             = newProblem("ID_TAKEN", CodeAlreadyExists, "the id %s is that of %q: repeat the call with another", "id", "name")
	organisationIDTaken = newProblem("ID_TAKEN.ORGANISATION", CodeAlreadyExists, "the id %s is that of another organisation: repeat the call with another", "id")
	projectIDTaken      = newProblem("ID_TAKEN.PROJECT", CodeAlreadyExists, "the id %s is that of another project: repeat the call with another", "id")
	keyIDTaken          = newProblem("ID_TAKEN.KEY", CodeAlreadyExists, "the id %s is that of another key: repeat the call with another", "id")
	secretTaken         = newProblem("SECRET_TAKEN", CodeAlreadyExists, "another key has this secret: draw another")
)

// The caller may not do this.
var (
	keyInvalid        = newProblem("API_KEY_INVALID", CodeUnauthenticated, "the API key is not valid any more")
	keyStopped        = newProblem("API_KEY_STOPPED", CodePermissionDenied, "Permission denied: the API key is stopped, or who acts with it")
	keyOfOtherProject = newProblem("API_KEY_OF_OTHER_PROJECT", CodePermissionDenied, "Permission denied: the API key is of another project")
	permissionMissing = newProblem("PERMISSION_MISSING", CodePermissionDenied,
		"Permission denied: missing required permission '%s' on resource '%s'", "permission", "resource")
	roleMissing      = newProblem("ROLE_MISSING", CodePermissionDenied, "Permission denied: missing required role '%s' on resource '%s'", "role", "resource")
	operatorRequired = newProblem("OPERATOR_REQUIRED", CodePermissionDenied, "Permission denied: this needs a cluster key").
				reworded("Permission denied: only operators of the cluster may do this")
	rightsBuiltIn = newProblem("BUILT_IN_PROJECT", CodePermissionDenied,
		"Permission denied: the permissions and roles of project %q are built in", "project_name")
	resourcesInBuiltIn = newProblem("BUILT_IN_PROJECT.RESOURCES", CodePermissionDenied,
		"Permission denied: the resources of project %q stay: revoke single grants there", "project_name")
	everyoneInBuiltIn = newProblem("BUILT_IN_PROJECT.EVERYONE", CodePermissionDenied,
		"Permission denied: nothing in project %q can be granted to everyone: grant to keys instead", "project_name")
	rootNotClosed = newProblem("RESOURCE_NOT_CLOSED", CodeInvalidArgument, "'/' cannot be closed: everything is below it, so nothing would change")
	tooManyClosed = newProblem("TOO_MANY_CLOSED_RESOURCES", CodeFailedPrecondition,
		"project %q has %s closed resources already, which is the most: open some that are no longer private, since grants above them then count there", "project_name", "limit")
	tooManyMoved = newProblem("TOO_MANY_CLOSED_RESOURCES.TOGETHER", CodeFailedPrecondition,
		"'%s' has more than %s closed resources: move those below it first", "resource", "limit")
	groupsInBuiltIn = newProblem("BUILT_IN_PROJECT.GROUPS", CodePermissionDenied,
		"Permission denied: project %q has no groups: grant to keys instead", "project_name")
	projectBuiltIn      = newProblem("BUILT_IN_PROJECT.DELETE", CodePermissionDenied, "Permission denied: project %q is built in and stays", "project_name")
	outsideOrganisation = newProblem("OUTSIDE_ORGANISATION", CodePermissionDenied,
		"Permission denied: grants in project %q are on '%s' and below, not on '%s'", "project_name", "organisation_resource", "resource")
	lastOwner = newProblem("LAST_OWNER", CodePermissionDenied,
		"Permission denied: this is the organisation's last owner key: make another key of project %q an owner first", "project_name")
	lastOperator = newProblem("LAST_OPERATOR", CodePermissionDenied, "Permission denied: this is the last cluster key: create another first").
			reworded("Permission denied: this is the cluster's last operator key: create another first")
	givenTooLong = newProblem("HELD_FOR_LESS", CodePermissionDenied,
		"Permission denied: you have this yourself until %s: give it until then at most", "until")
	hasOperatorKey = newProblem("HAS_OPERATOR_KEY", CodePermissionDenied,
		"Permission denied: organisation %s has the cluster key %q (%s): invalidate it first, with another cluster key", "organisation", "key_name", "key").
		reworded("Permission denied: organisation %s has the operator key %q (%s): invalidate it first, with another operator's")
)

// Conditions, actors and stops.
var (
	conditionWrong = newProblem("INVALID_CONDITION", CodeInvalidArgument,
		"%q is no condition: write a value's name, then =, in, <= or >=, then what it has to be, as in 'amount <= 500' or 'region in eu, us'", "condition")
	conditionTooLong  = newProblem("INVALID_CONDITION.TOO_LONG", CodeInvalidArgument, "the condition %q has %s bytes, %s at most", "condition", "bytes", "limit")
	tooManyOperands   = newProblem("INVALID_CONDITION.TOO_MANY_VALUES", CodeInvalidArgument, "the condition %q has %s values, %s at most", "condition", "count", "limit")
	operandNoNumber   = newProblem("INVALID_CONDITION.NO_NUMBER", CodeInvalidArgument, "the condition %q compares with %q, which is no number such as 500 or 12.50", "condition", "value")
	tooManyConditions = newProblem("TOO_MANY_CONDITIONS", CodeInvalidArgument, "a role has %s conditions, %s at most: use fewer, as 'region in eu, us' is one", "count", "limit")
	conditionIncluded = newProblem("ROLE_INCLUDED", CodeFailedPrecondition,
		"role %q cannot have conditions, since role %q includes it: a role gives all that it includes by its own conditions only", "role_name", "including_role")
	conditionNotIncluded = newProblem("ROLE_HAS_CONDITIONS", CodeFailedPrecondition,
		"role %q has conditions, so no role can include it: grant both roles", "role_name")
	tooManyValues  = newProblem("TOO_MANY_VALUES", CodeInvalidArgument, "the question has %s values, %s at most", "count", "limit")
	valueNameWrong = newProblem("INVALID_VALUE.NAME", CodeInvalidArgument,
		"%q is no name of a value: it has letters, digits and the characters _ . -, and a letter or _ in front", "name")
	valueTooLong    = newProblem("INVALID_VALUE.TOO_LONG", CodeInvalidArgument, "the value %q has %s bytes, %s at most", "name", "bytes", "limit")
	groupNotActing  = newProblem("GROUP_NOT_ACTING", CodeInvalidArgument, "%q is a group, and groups do not act: name who acts, such as agent:invoices", "group")
	groupNotStopped = newProblem("GROUP_NOT_STOPPED", CodeInvalidArgument, "%q is a group, which cannot be stopped: stop its members, or revoke what it has", "group")
	tooManyStopped  = newProblem("TOO_MANY_STOPPED", CodeFailedPrecondition,
		"project %q has %s stopped principals already, which is the most: remove those that are gone, and only then start them", "project_name", "limit")
	actorNotBound = newProblem("ACTOR_NOT_BOUND", CodeInvalidArgument,
		"no key of project %[2]q can be bound to %[1]q, and none to a group: bind a project key to a principal", "actor", "project_name")
)

// Identity providers, and people.
var (
	tokenInvalid  = newProblem("TOKEN_INVALID", CodeUnauthenticated, "the token is not valid: sign in again. If that does not help, an owner can see why")
	personStopped = newProblem("PERSON_STOPPED", CodePermissionDenied,
		"Permission denied: this person is stopped, or the identity provider has not pushed them as an active user")
	providerNameWrong = newProblem("INVALID_PROVIDER.NAME", CodeInvalidArgument,
		"%q is no name for a provider: take one such as corp, of up to %s lower-case letters, digits and hyphens", "name", "limit")
	settingWrong = newProblem("INVALID_PROVIDER.SETTING", CodeInvalidArgument,
		"%s is missing or wrong: it takes printable ASCII without blanks around it, up to %s texts in a list, and %s bytes in a text", "field", "limit", "bytes")
	requiredClaimWrong = newProblem("INVALID_PROVIDER.CLAIM", CodeInvalidArgument, "%q is no required claim: write one such as hd=example.com", "value")
	audienceNotNamed   = newProblem("INVALID_PROVIDER.AUDIENCE", CodeInvalidArgument, "the provider has no audience: name one, or a client")
	scimKeyWrong       = newProblem("INVALID_PROVIDER.SCIM_KEY", CodeInvalidArgument,
		"%s is no valid organisation key, or that of another provider: create one for SCIM", "key")
	providerHasPushed = newProblem("INVALID_PROVIDER.HAS_PUSHED", CodeInvalidArgument,
		"provider %q has pushed %s users and %s groups: it has to keep a key for SCIM, and how they are named, until it has deleted them", "name", "users", "groups")
	nameInUse = newProblem("NAME_IN_USE", CodeAlreadyExists,
		"a provider cannot be called %q: its people would get what %q has in project %q. Choose another name, or remove that principal with its grants", "name", "principal", "project_name")
	otherPeople = newProblem("NAME_IN_USE.OTHER_PEOPLE", CodeAlreadyExists,
		"with another issuer or subject claim, others at %q could get what %q has in project %q: add a new provider, or say that they are the same people",
		"name", "principal", "project_name")
	issuerTaken = newProblem("ISSUER_TAKEN", CodeAlreadyExists,
		"another provider takes the tokens of %q for %q already: register a client or an audience of your own", "issuer", "audience")
	tooManyProviders      = newProblem("LIMIT_REACHED.PROVIDERS", CodeResourceExhausted, "the organisation has %s providers, which is the most: delete an unused one, which deletes the grants of its people and groups", "limit")
	groupOfProvider       = newProblem("GROUP_OF_PROVIDER", CodeFailedPrecondition, "%q is a group of an identity provider: change it there", "group")
	spelledOtherwise      = newProblem("INVALID_PRINCIPAL.SPELLING", CodeInvalidArgument, "the identity provider spells %q as %q: use that", "principal", "pushed_as")
	groupOfProviderNested = newProblem("GROUP_OF_PROVIDER.NESTED", CodeFailedPrecondition,
		"%q is a group of an identity provider, and cannot be in another group: grant to it directly", "group")
	scimKeyRequired     = newProblem("SCIM_KEY_REQUIRED", CodePermissionDenied, "Permission denied: this takes a provider's key for SCIM")
	pushedNotFound      = newProblem("ENTRY_NOT_FOUND", CodeNotFound, "the provider has no such user or group: %s", "id")
	pushedExists        = newProblem("ENTRY_EXISTS", CodeAlreadyExists, "the user or group %s has %q already: change that one, or delete it first", "id", "name")
	pushedChanged       = newProblem("ENTRY_CHANGED", CodeFailedPrecondition, "the user or group %s has the version %s by now: read it again", "id", "version")
	attributesWrong     = newProblem("INVALID_ENTRY.ATTRIBUTES", CodeInvalidArgument, "the attributes have %s bytes: send up to %s, in UTF-8", "bytes", "limit")
	groupNotDeactivated = newProblem("INVALID_ENTRY.DEACTIVATED", CodeInvalidArgument, "%q is a group, which cannot be deactivated: delete it", "name")
	pushedMembersWrong  = newProblem("INVALID_ENTRY.MEMBERS", CodeInvalidArgument, "the call names %s members: only groups have them, and %s change at a time", "members", "limit")
	tooManyPushed       = newProblem("LIMIT_REACHED.PUSHED", CodeResourceExhausted, "the provider has pushed %s of this kind, which is the most: push only those who need remit", "limit")
)

// A text is not valid.
var (
	nameEmpty     = newProblem("INVALID_NAME.EMPTY", CodeInvalidArgument, "the %s is empty", "field")
	nameTooLong   = newProblem("INVALID_NAME.TOO_LONG", CodeInvalidArgument, "the %s %q has %s bytes, %s at most", "field", "name", "bytes", "limit")
	nameNotUTF8   = newProblem("INVALID_NAME.NOT_UTF8", CodeInvalidArgument, "the %s %q is not valid UTF-8", "field", "name")
	nameInvisible = addProblem(&problem{name: "INVALID_NAME.INVISIBLE", code: CodeInvalidArgument, values: []string{"field", "name", "character"}, format: func(v []string) string {
		if strings.ContainsFunc(v[1], IsInvisible) && disallowed(v[0], v[1]) < 0 { // the level of the cluster is too low
			return fmt.Sprintf("the %s %q contains the character %s, which this cluster takes once every node is upgraded", v[0], v[1], v[2])
		}
		return invisibleMessage(v)
	}, formerly: invisibleMessage})
	nameLikeID          = newProblem("INVALID_NAME.LIKE_ID", CodeInvalidArgument, "the %s %q has the form of an id: choose another", "field", "name")
	permissionNameEmpty = newProblem("INVALID_NAME.PERMISSION_EMPTY", CodeInvalidArgument, "a permission needs a name, such as document.read")
	permissionNameWrong = newProblem("INVALID_NAME.PERMISSION", CodeInvalidArgument,
		"invalid permission name %q: it must start with a letter or digit and have only letters, digits and '.', '_', ':', '-' (such as document.read)", "name")
	permissionNameReserved = newProblem("INVALID_NAME.PERMISSION_RESERVED", CodeInvalidArgument,
		"the permission name %q is reserved: it is a path of the API", "name")
	projectNameWrong = newProblem("INVALID_NAME.PROJECT", CodeInvalidArgument,
		"invalid project name %q: it has 1 to %s lower-case letters, digits and hyphens, and no hyphen in front (such as production)", "name", "limit")
	projectNameReserved = newProblem("INVALID_NAME.PROJECT_RESERVED", CodeInvalidArgument, "the project name %q is reserved: choose another", "name")
	groupNameWrong      = newProblem("INVALID_NAME.GROUP", CodeInvalidArgument,
		"%q is not the name of a group: it begins with %q, such as group:engineering", "name", "prefix")
	descriptionTooLong = newProblem("INVALID_DESCRIPTION.TOO_LONG", CodeInvalidArgument, "the description has %s bytes, %s at most", "bytes", "limit")
	descriptionNotUTF8 = newProblem("INVALID_DESCRIPTION.NOT_UTF8", CodeInvalidArgument, "the description is not valid UTF-8")
	descriptionControl = newProblem("INVALID_DESCRIPTION.CONTROL_CHARACTER", CodeInvalidArgument,
		"the description contains the control character %s: leave it out", "character")
	uriWrong = addProblem(&problem{name: "INVALID_RESOURCE_URI", code: CodeInvalidArgument, values: []string{"resource", "problem", "value"}, format: func(v []string) string {
		return (&index.URIError{URI: v[0], Problem: index.URIProblem(v[1]), Value: v[2]}).Error()
	}})
)

func invisibleMessage(values []string) string {
	return fmt.Sprintf("the %s %q contains the character %s, which cannot be seen: leave it out", values[0], values[1], values[2])
}

// invalidURI returns the error for a URI that package index refused.
func invalidURI(err error) *Error {
	e := err.(*index.URIError)
	return uriWrong.with(excerpt(e.URI), e.Problem, e.Value)
}

// A request is incomplete or wrong in another way.
var (
	noPerson           = newProblem("INVALID_NAME.NO_PERSON", CodeInvalidArgument, "%q is a group or a key: delete the group, or invalidate the key", "principal")
	moveIntoItself     = newProblem("INVALID_RESOURCE_URI.INTO_ITSELF", CodeInvalidArgument, "%q cannot move to %q: one is in the other", "resource", "value")
	resourceIsRoot     = newProblem("INVALID_RESOURCE_URI.ROOT", CodeInvalidArgument, "/ is everything: name a resource below it")
	rightsNotNamed     = newProblem("INCOMPLETE_REQUEST.RIGHTS", CodeInvalidArgument, "name at least one permission or role")
	checkNotNamed      = newProblem("INCOMPLETE_REQUEST.CHECK", CodeInvalidArgument, "a check needs at least one resource URI and one permission")
	tooManyAsserted    = newProblem("INCOMPLETE_REQUEST.GROUPS", CodeInvalidArgument, "the call names %s groups of the principal, %s at most", "groups", "limit")
	membersNotNamed    = newProblem("INCOMPLETE_REQUEST.MEMBERS", CodeInvalidArgument, "the call names %s members: name 1 to %s", "members", "limit")
	clusterIDNotNamed  = newProblem("INCOMPLETE_REQUEST.CLUSTER_ID", CodeInvalidArgument, "the cluster needs an id")
	keyIDNotNamed      = newProblem("INCOMPLETE_REQUEST.KEY_ID", CodeInvalidArgument, "the key needs an id")
	backupIDNotNamed   = newProblem("INCOMPLETE_REQUEST.BACKUP_ID", CodeInvalidArgument, "the backup needs an id")
	epochNotNew        = newProblem("INCOMPLETE_REQUEST.EPOCH", CodeInvalidArgument, "a restore begins a new epoch: draw one")
	projectIDsEqual    = newProblem("DUPLICATE_ID", CodeInvalidArgument, "two projects cannot have the id %s", "id")
	operatorKeyProject = newProblem("OPERATOR_KEY_OF_OTHER_PROJECT", CodeInvalidArgument, "a cluster key is of project %q, not of %q", "required", "project_name").
				reworded("an operator's key is of project %q, not of %q")
	endPassed         = newProblem("INVALID_END.PASSED", CodeInvalidArgument, "%s is no time to end at: it is %s now, so choose a later one", "until", "now")
	endUnsupported    = newProblem("INVALID_END.UNSUPPORTED", CodeInvalidArgument, "only grants, memberships and keys can end by themselves: leave the end out")
	partUnsupported   = newProblem("INCOMPLETE_REQUEST.PART", CodeInvalidArgument, "a command of kind %s has to be made alone", "kind")
	requestIDReused   = newProblem("REQUEST_ID_REUSED", CodeInvalidArgument, "remit-request-id %s was used for another request: draw a new one", "request_id")
	historyLimitWrong = newProblem("INVALID_HISTORY_LIMIT", CodeInvalidArgument,
		"the history cannot be limited to %s: choose at least %s, or 0 for the default", "limit", "lowest")
	quotaNegative  = newProblem("INVALID_QUOTA", CodeInvalidArgument, "a quota cannot be %s: choose a positive one, or 0 for the default", "quota")
	rateLimitWrong = newProblem("INVALID_RATE_LIMIT", CodeInvalidArgument,
		"a rate limit cannot be %s: choose 1 to %s calls a minute, -1 for no limit, or 0 for that of the organisation or cluster", "limit", "highest")
	reviewWrong = newProblem("INVALID_REVIEW", CodeInvalidArgument,
		"a review has a report, and how many accesses were kept and removed, not %s and %s", "kept", "removed")
	rateLimitMissing = newProblem("INVALID_RATE_LIMIT.CLUSTER", CodeInvalidArgument,
		"the cluster needs a limit for each class of calls, since there is none above it: %s is no limit", "unlimited")
	keyNotValid         = newProblem("API_KEY_NOT_FOUND.VALID", CodeNotFound, "there is no valid key with the id %s", "key")
	levelTooLow         = newProblem("LEVEL_TOO_LOW", CodeFailedPrecondition, "this needs level %s, and the cluster is at level %s: upgrade every node", "required", "level")
	levelTooLowOfBackup = newProblem("LEVEL_TOO_LOW.BACKUP", CodeFailedPrecondition,
		"the backup is of level %s, and the cluster is at level %s: upgrade every node", "required", "level")
)

// Groups and roles cannot contain themselves.
var (
	groupInItself = newProblem("GROUP_IN_ITSELF", CodeFailedPrecondition, "%q cannot be in %q: it would be a member of itself", "principal", "group")
	roleInItself  = newProblem("ROLE_IN_ITSELF", CodeFailedPrecondition, "role %q cannot include a role that is itself or includes it", "role_name")
)

// Limits, which nobody can change, and quotas.
var (
	commandTooLarge = newProblem("REQUEST_TOO_LARGE.COMMAND", CodeInvalidArgument,
		"the request makes a command of %s bytes, %s at most: split it", "bytes", "limit")
	historyEntryTooLarge = newProblem("REQUEST_TOO_LARGE.HISTORY", CodeInvalidArgument,
		"the changes would take %s bytes in the history, %s at most: make fewer of them together", "bytes", "limit")
	checkTooLarge = newProblem("REQUEST_TOO_LARGE.CHECK", CodeInvalidArgument,
		"%s resources times %s permissions are too many pairs, %s at most: split the check", "resources", "permissions", "limit")
	roleTooLarge  = newProblem("REQUEST_TOO_LARGE.ROLE", CodeInvalidArgument, "role %q would have %s permissions, %s at most", "role_name", "permissions", "limit")
	grantTooLarge = newProblem("REQUEST_TOO_LARGE.ASSIGNMENT", CodeInvalidArgument,
		"%q would hold %s permissions and roles on %q, %s at most: put them into a role", "principal", "rights", "resource", "limit")
	tooManyRights = newProblem("LIMIT_REACHED.RIGHTS", CodeResourceExhausted,
		"project %q has had %s permissions and roles and can have no more: go on in a new project", "project_name", "rights")
	tooManyKeys = newProblem("LIMIT_REACHED.KEYS", CodeResourceExhausted,
		"project %q has %s keys and can have no more: invalidate those that are not used", "project_name", "keys")
	tooManyGrants = newProblem("LIMIT_REACHED.ASSIGNMENTS", CodeResourceExhausted,
		"%q has %s grants in project %q and can have no more: revoke some, or grant on a resource above them if it may have all that is below that",
		"principal", "assignments", "project_name").
		reworded("%q holds %s assignments in project %q and can have no more: grant on what is above them")
	tooManyIncluded = newProblem("REQUEST_TOO_LARGE.INCLUDED_ROLES", CodeInvalidArgument, "a role cannot include %s roles, %s at most", "roles", "limit")
	tooManyComposed = newProblem("LIMIT_REACHED.COMPOSED_ROLES", CodeResourceExhausted,
		"project %q has %s roles that include others and can have no more: give the role the permissions themselves", "project_name", "roles")
	tooManyGroups = newProblem("LIMIT_REACHED.GROUPS", CodeResourceExhausted,
		"project %q has %s groups and can have no more: delete those that nobody needs", "project_name", "groups")
	tooManyMemberships = newProblem("LIMIT_REACHED.MEMBERSHIPS", CodeResourceExhausted,
		"%q is in %s groups and can be in no more: remove it from some, or put groups into groups", "principal", "groups")
	tooManyNested = newProblem("LIMIT_REACHED.NESTED_GROUPS", CodeResourceExhausted,
		"there are too many groups around %q (%s memberships at most): add fewer members at a time, or use fewer groups in groups", "group", "limit")
	groupTooDeep = newProblem("LIMIT_REACHED.GROUP_DEPTH", CodeResourceExhausted,
		"with %q in %q, there would be %s groups in each other, %s at most: use fewer levels", "principal", "group", "levels", "limit")
	tooManySensitive = newProblem("LIMIT_REACHED.SENSITIVE", CodeResourceExhausted,
		"project %q has %s sensitive permissions and can have no more: choose the most dangerous ones", "project_name", "permissions")
	tooManyWildcards = newProblem("LIMIT_REACHED.WILDCARDS", CodeResourceExhausted,
		"%q has too many grants with wildcards near %q (%s at most): grant on fewer resources", "principal", "resource", "limit")

	grantQuotaExceeded   = newQuotaProblem("GRANTS", "grants", "revoke some")
	bytesQuotaExceeded   = newQuotaProblem("BYTES", "bytes of memory", "delete or revoke something")
	keyQuotaExceeded     = newQuotaProblem("KEYS", "valid keys", "invalidate some")
	projectQuotaExceeded = newQuotaProblem("PROJECTS", "projects", "delete some")
)

func newQuotaProblem(figure, what, instead string) *problem {
	return newProblem("QUOTA_EXCEEDED."+figure, CodeResourceExhausted,
		"organisation %[1]s has %[3]s "+what+", this needs %[4]s more, and its quota is %[5]s: "+instead+", or ask an operator to raise the quota",
		"organisation", "figure", "used", "needed", "quota")
}

// Backups and restores.
var (
	backupSizeWrong   = newProblem("INVALID_BACKUP.SIZE", CodeInvalidArgument, "the backup has %s bytes, and should have 1 to %s", "bytes", "limit")
	chunkSizeWrong    = newProblem("INVALID_BACKUP.CHUNK_SIZE", CodeInvalidArgument, "a chunk has %s bytes, and should have 1 to %s", "bytes", "limit")
	chunkBeyondBackup = newProblem("INVALID_BACKUP.CHUNK_PLACE", CodeInvalidArgument,
		"a chunk of %s bytes at %s is beyond the backup's %s bytes", "bytes", "offset", "backup_bytes")
	backupSumWrong = newProblem("INVALID_BACKUP.SHA256", CodeInvalidArgument,
		"the backup arrived with SHA-256 %s, and should have %s: begin again", "sha256", "required")
	backupDamaged = newProblem("INVALID_BACKUP.DAMAGED", CodeInvalidArgument,
		"the backup is damaged, or no snapshot of remit: remit snapshot inspect says more")
	backupNoOperator = newProblem("INVALID_BACKUP.NO_OPERATOR", CodeInvalidArgument, "the backup has no cluster key: nobody could run the cluster").
				reworded("the backup has no operator's key: nobody could run the cluster")
	restoreEnded = newProblem("RESTORE_ENDED", CodeFailedPrecondition,
		"backup %s is not being restored: another was begun, or its restore has ended: begin again", "backup")
	chunkOutOfOrder  = newProblem("RESTORE_OUT_OF_ORDER", CodeFailedPrecondition, "a chunk at %s came where that at %s is next", "offset", "required")
	backupIncomplete = newProblem("RESTORE_INCOMPLETE", CodeFailedPrecondition,
		"%s of the backup's %s bytes have arrived: send the rest", "bytes", "backup_bytes")
)

// Conditions that do not hold.
var (
	groupHasMembers = newProblem("GROUP_IN_USE.MEMBERS", CodeFailedPrecondition, "%q has members by now: remove them first", "group")
	groupIsMember   = newProblem("GROUP_IN_USE.MEMBER", CodeFailedPrecondition, "%q is a member of %q by now: remove it there first", "group", "other")
	changedSince    = newProblem("CHANGED_SINCE", CodeFailedPrecondition,
		"something that the changes are about was changed since revision %s, first at revision %s: look again", "required", "revision")
	changesNotKnown = newProblem("CHANGED_SINCE.NOT_KNOWN", CodeFailedPrecondition,
		"nobody knows any more what was changed since revision %s: look again", "required")
	grantExists  = newProblem("CONDITION_NOT_MET.GRANT_EXISTS", CodeFailedPrecondition, "nothing was changed, since %q has a grant on %q", "principal", "resource")
	grantMissing = newProblem("CONDITION_NOT_MET.GRANT_MISSING", CodeFailedPrecondition, "nothing was changed, since %q does not have the grant on %q", "principal", "resource")
)

// Temporary problems, or problems of this node alone.
var (
	resourceBeingDeleted = newProblem("PROJECT_BEING_DELETED", CodeUnavailable,
		"'%s' belongs to a project that is still being deleted: retry in a moment", "resource")
	projectBeingDeleted = newProblem("PROJECT_BEING_DELETED.NAME", CodeUnavailable, "project %q is still being deleted: retry in a moment", "project_name")
	groupBeingDeleted   = newProblem("GROUP_BEING_DELETED", CodeUnavailable, "the old group %q is still being deleted: retry in a moment", "group")
	namesChanged        = newProblem(NamesChanged, CodeUnavailable, "somebody else has just created the same permissions or roles: retry")
	changedMeanwhile    = newProblem("NAMES_CHANGED.MEANWHILE", CodeUnavailable, "somebody else has just changed what the changes are about: retry")
	revisionNotReached  = newProblem("REVISION_NOT_REACHED", CodeUnavailable,
		"this node is at revision %s and did not reach %s in time: retry, or ask another node", "revision", "required")
	tooManyWaiting = newProblem("TOO_MANY_WAITING", CodeUnavailable,
		"%s reads already wait for a newer state on this node: retry, or ask another node", "limit")
	checkpointNotKept = newProblem("CHECKPOINT_NOT_KEPT", CodeFailedPrecondition,
		"this node, at revision %s, does not keep the checkpoint of revision %s: it loaded a snapshot, or there is a newer checkpoint: make a new one",
		"revision", "required")
)
