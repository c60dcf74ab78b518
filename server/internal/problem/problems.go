// Package problem has the errors of the API, each with a stable reason. Package fsm has those of the state.
package problem

import (
	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/proto/reason"
)

// This file has the errors of the API; package fsm has those of the state. Where both
// have one reason, it has the same code and values.

// What does not exist, or exists already.
var (
	OrganisationNotFound = reason.New(codes.NotFound, "ORGANISATION_NOT_FOUND", "organisation %s does not exist", "organisation")
	ProjectNotFound      = reason.New(codes.NotFound, "PROJECT_NOT_FOUND", "project %q does not exist", "project_name")
	PermissionNotFound   = reason.New(codes.NotFound, "PERMISSION_NOT_FOUND", "permission %q does not exist in project %q: create it first", "permission", "project_name")
	EveryoneNamed        = reason.New(codes.InvalidArgument, "EVERYONE_NAMED", "the request specifies both %q and everyone: omit one of them", "principal_id")
	PrincipalBeside      = reason.New(codes.InvalidArgument, "ACTING_NAMED",
		"the request specifies %q as well as acting: specify the principal only in acting", "principal_id")
	ActorNotNamed      = reason.New(codes.InvalidArgument, "ACTOR_NOT_NAMED", "acting.actor_id is required, such as agent:invoices")
	ConditionsNotNamed = reason.New(codes.InvalidArgument, "INCOMPLETE_REQUEST",
		"specify either conditions, such as 'amount <= 500', or always, but not both")
	OtherActor = reason.New(codes.PermissionDenied, "OTHER_ACTOR",
		"Permission denied: the API key is bound to the actor %q, but the request specifies %q", "actor", "asked_actor")
	KeyStopped          = reason.New(codes.PermissionDenied, "API_KEY_STOPPED", "Permission denied: the API key or its actor is stopped")
	GroupNotFound       = reason.New(codes.NotFound, "GROUP_NOT_FOUND", "group %q does not exist in project %q: create it first", "group", "project_name")
	RoleNotFound        = reason.New(codes.NotFound, "ROLE_NOT_FOUND", "role %q does not exist in project %q: create it first", "role", "project_name")
	BuiltInRoleNotFound = reason.New(codes.NotFound, "ROLE_NOT_FOUND", "role %q does not exist in project %q, whose roles are "+
		fsm.RoleOwner+", "+fsm.RoleEditor+", "+fsm.RoleViewer+" and "+fsm.RoleAuditor, "role", "project_name")
	ConditionAmbiguous = reason.New(codes.InvalidArgument, "AMBIGUOUS_CONDITION", "%s", "problem")
	RequirementInvalid = reason.New(codes.InvalidArgument, "INVALID_REQUIREMENT", "%s", "problem")
	MemberNotFound     = reason.New(codes.NotFound, "MEMBER_NOT_FOUND", "node %q is not a member of the cluster: specify a member's ID or name", "member")
	EventNotFound      = reason.New(codes.NotFound, "EVENT_NOT_FOUND",
		"this project's history has no event at revision %s that you are allowed to see", "revision")
	ClosedNotAccepted = reason.New(codes.FailedPrecondition, "CLOSED_RESOURCES",
		"%q is closed or stopped, and excluded from the list, but your client does not support closed resources: "+
			"upgrade it, or set accept_closed_resources and read closed_resources in the response", "resource")
	StopsNotAccepted = reason.New(codes.FailedPrecondition, "STOPPED_RESOURCES",
		"the list has an exception on %q, where a holder or one of its members is stopped, but your client does not support that: "+
			"upgrade it, or set accept_stops and read the exceptions of each holder", "resource")
	FieldsExclusive = reason.New(codes.InvalidArgument, "FIELDS_EXCLUSIVE", "%s cannot be combined with %s: omit one of them", "field", "other")
	DryRunNeeded    = reason.New(codes.InvalidArgument, "FIELDS_EXCLUSIVE", "%s is only for a dry run: set dry_run, or omit it", "field")
	DeletionNotKept = reason.New(codes.FailedPrecondition, "DELETION_NOT_KEPT", "no restorable permission or role has the ID %s: create a new one", "id")
	UndoConflicts   = reason.New(codes.FailedPrecondition, "UNDO_CONFLICT",
		"%s changes cannot be undone, starting with revision %s: %s; undo the rest with skip_conflicts", "conflicts", "revision", "")
	MethodNotFound = reason.New(codes.Unimplemented, "UNKNOWN_METHOD", "unknown method %q", "method")
	LeaderOlder    = reason.New(codes.Unimplemented, "UNKNOWN_METHOD",
		"the leader runs an older release that does not support %s: upgrade every node", "method")
	SecretShownOnce = reason.New(codes.AlreadyExists, "SECRET_SHOWN_ONCE",
		"this request already created %s %s, and only the first response contained the key's secret: "+
			"if the secret is lost, delete it and create another with a new remit-request-id", "kind", "id")
)

// Who calls, and what he may not do.
var (
	KeyMissing   = reason.New(codes.Unauthenticated, "API_KEY_MISSING", "missing API key: send the header 'Authorization: Bearer <key>'")
	KeyMalformed = reason.New(codes.Unauthenticated, "API_KEY_MALFORMED", "malformed credentials: send one header 'Authorization: Bearer <key>'")
	KeyInvalid   = reason.New(codes.Unauthenticated, "API_KEY_INVALID",
		"the API key is not valid: check that it is complete, belongs to this cluster and has not been invalidated")
	KeyUnconfirmed = reason.New(codes.Unavailable, "API_KEY_UNCONFIRMED", "cannot verify the API key right now: %s; retry", "")

	OwnOperatorKey = reason.New(codes.PermissionDenied, "OWN_KEY",
		"Permission denied: a cluster key cannot invalidate or stop itself: use another cluster key, so that a working one remains")
	OwnOwnerKey = reason.New(codes.PermissionDenied, "OWN_KEY",
		"Permission denied: an owner key cannot invalidate or stop itself: use another owner key, so that a working one remains")
	OwnOwnerRole = reason.New(codes.PermissionDenied, "OWN_KEY",
		"Permission denied: an owner key cannot revoke its own role '"+fsm.RoleOwner+"': use another owner key, so that a working one remains")
)

// Requests that are wrong, whatever the state.
var (
	HeaderRepeated  = reason.New(codes.InvalidArgument, "INVALID_HEADER", "header %s appears %s times: send it once", "header", "")
	HeaderEncoding  = reason.New(codes.InvalidArgument, "INVALID_HEADER", "malformed %s: percent-encode it as UTF-8, with %%25 for a percent sign", "header")
	BooleanWrong    = reason.New(codes.InvalidArgument, "INVALID_HEADER", "invalid %s %q: expected true or false", "header", "")
	HeaderMalformed = reason.New(codes.InvalidArgument, "INVALID_HEADER", "malformed %s: run the same release on all nodes", "header")
	RequestIDWrong  = reason.New(codes.InvalidArgument, "INVALID_REQUEST_ID",
		"invalid remit-request-id %q: expected a UUID, or 16 random bytes as 32 hexadecimal digits", "request_id")
	RequestIDReused = reason.New(codes.InvalidArgument, "REQUEST_ID_REUSED",
		"remit-request-id %s was already used for a different request: generate a new one", "request_id")
	RequestWrong = reason.New(codes.InvalidArgument, "MALFORMED_REQUEST", "malformed request: %s", "")

	ProjectNotNamed = reason.New(codes.InvalidArgument, "INCOMPLETE_REQUEST",
		"project_name is required, such as production, because the caller does not belong to one project: "+
			"send it (in an SDK, set REMIT_PROJECT or the client's project option), or use a project key")
	RateLimitOfBoth = reason.New(codes.InvalidArgument, "AMBIGUOUS_LIMIT",
		"organisation_id cannot be combined with key_id: to limit a single key, specify only key_id")
	UsageDaysWrong = reason.New(codes.InvalidArgument, "INVALID_DAYS",
		"invalid number of days %s: expected 1 to %s, which is how long usage is retained", "days", "highest")
	UsageNotWatched = reason.New(codes.InvalidArgument, "USAGE_NOT_WATCHED",
		"grant usage is not tracked in project %q: specify another project", "project_name")
	ReportWrong             = reason.New(codes.InvalidArgument, "INVALID_REVIEW", "invalid SHA-256 %q: expected 64 hexadecimal digits", "report_sha256")
	BatchSizeWrong          = reason.New(codes.InvalidArgument, "INVALID_BATCH_SIZE", "the request has %s checks: send 1 to %s at a time", "count", "most")
	ResourceCountWrong      = reason.New(codes.InvalidArgument, "INVALID_BATCH_SIZE", "the request has %s resources: send 1 to %s at a time", "count", "most")
	TooManyParentsDescribed = reason.New(codes.InvalidArgument, "INVALID_BATCH_SIZE",
		"the %s resources have too many parents for one response: send at most the first %s of them at a time", "count", "most")
	PrincipalCountWrong = reason.New(codes.InvalidArgument, "INVALID_BATCH_SIZE", "the request has %s principals: send 1 to %s at a time", "count", "most")
	ChangesNotNamed     = reason.New(codes.InvalidArgument, "INVALID_BATCH_SIZE", "the request has %s changes: send 1 to %s at a time", "count", "most")
	NotEverywhere       = reason.New(codes.DeadlineExceeded, "NOT_EVERYWHERE",
		"the changes were committed at revision %s, but the leader did not confirm which nodes may still serve older data (%s): "+
			"repeat the request", "revision", "")
	NotOnNode = reason.New(codes.DeadlineExceeded, "NOT_EVERYWHERE",
		"the changes were committed at revision %s, but node %s has not confirmed them and may still serve older data: %s", "revision", "node", "")
	StartedAgain = reason.New(codes.FailedPrecondition, "STARTED_AGAIN",
		"%q was stopped at revision %s, but has since been started again", "principal", "revision")
	ChangesTooSlow = reason.New(codes.InvalidArgument, "REQUEST_TOO_LARGE",
		"the transaction is taking too long (%s so far) and would block other writes: send fewer changes per request", "took")
	ImportMixed = reason.New(codes.InvalidArgument, "IMPORT_MIXED",
		"only the first message of an import can set the project, reason, person and operation: start another import to use different ones")
	ImportTooLong = reason.New(codes.DeadlineExceeded, "IMPORT_TOO_LONG",
		"the import exceeded the time limit of %s: send the remaining rows in another import", "limit")
	ImportQuiet = reason.New(codes.DeadlineExceeded, "IMPORT_QUIET", "no row was received for %s: send the rows again without pausing", "limit")
	RowUnclear  = reason.New(codes.InvalidArgument, "INVALID_ROW",
		"a row must have either a resource with permissions and roles, or a principal with a group or a display name, "+
			"or only a resource with a parent or display name")
	LimitedLinkRowUnclear = reason.New(codes.InvalidArgument, "INVALID_ROW",
		"a row for a limited link must have only a resource, a limited parent, and at least one of holders_of, up_to and until")
	LimitEmpty = reason.New(codes.InvalidArgument, "INVALID_LINK",
		"%s is empty: give it a value, or omit the field for a link without that limit", "field")
	ParentLimited = reason.New(codes.InvalidArgument, "INVALID_LINK",
		"the parent %q has holders_of, up_to or until, which only a stored link can have: store it with PutLink instead", "parent")
	StopRowUnclear = reason.New(codes.InvalidArgument, "INVALID_ROW",
		"a row with stopped_on can otherwise have only a principal or everyone, and optionally permissions")
	RulesNotExported = reason.New(codes.FailedPrecondition, "RESTRICTIONS_NOT_EXPORTED",
		"%q is %s, which this client would omit, so a copy would allow more access: upgrade the client, or set with_rules", "name", "restriction")
	UndoNotNamed = reason.New(codes.InvalidArgument, "INCOMPLETE_REQUEST", "specify what to undo: history revisions, or a key and a start time")
	UndoTooLarge = reason.New(codes.InvalidArgument, "REQUEST_TOO_LARGE",
		"there are more than %s changes to undo: set in_parts, or select fewer", "limit")
	UndoNeedsMemory = reason.New(codes.InvalidArgument, "REQUEST_TOO_LARGE",
		"the undo concerns more than %s records, which is all that the leader has memory for: select fewer changes, or add memory", "limit")
	UndoNeedsTime = reason.New(codes.InvalidArgument, "REQUEST_TOO_LARGE",
		"planning the undo took more than %s seconds: select fewer changes, or try again when the leader is less busy", "limit")
	DeletedIDWrong = reason.New(codes.InvalidArgument, "INVALID_ID", "invalid ID %q: the history shows the IDs of deleted permissions and roles", "id")
	ChangeEmpty    = reason.New(codes.InvalidArgument, "INCOMPLETE_REQUEST", "the change is empty: set one of its fields, such as grant or revoke")
	ConditionEmpty = reason.New(codes.InvalidArgument, "INCOMPLETE_REQUEST", "a precondition is empty: set one of its fields, such as grant_exists")
	ChangeAlone    = reason.New(codes.InvalidArgument, "CHANGE_NOT_ALONE",
		"an API key cannot be created together with other changes, because only the first response contains its secret: use a separate request")
	TransactionsNotNamed = reason.New(codes.InvalidArgument, "INVALID_BATCH_SIZE", "the request has %s transactions: send 1 to %s at a time", "count", "most")
	SequenceFields       = reason.New(codes.InvalidArgument, "INVALID_SEQUENCE",
		"a transaction in a sequence can have only changes, reason, on_behalf_of and operation: remove the other fields")
	SequenceBroken = reason.New(codes.InvalidArgument, "INVALID_SEQUENCE",
		"a transaction in a sequence needs one set_cursor change, which takes the same cursor from the previous transaction's value to a new one")
	ReasonOfChange = reason.New(codes.InvalidArgument, "REASON_OF_CHANGE",
		"an individual change cannot have its own reason or person: set them on the request, which applies them to all of its changes")
	ExpiryWrong        = reason.New(codes.InvalidArgument, "INVALID_END", "%q %s: expected %s", "until", "", "")
	ExpiryPassed       = reason.New(codes.InvalidArgument, "INVALID_END", "the expiry %s is in the past: it is now %s, so choose a later time", "until", "now")
	PermissionNotNamed = reason.New(codes.InvalidArgument, "INCOMPLETE_REQUEST", "permission is required, such as document.read")
	MemberNotNamed     = reason.New(codes.InvalidArgument, "INCOMPLETE_REQUEST", "a node is required: specify a member's ID or name")
	AddressNotNamed    = reason.New(codes.InvalidArgument, "INCOMPLETE_REQUEST",
		"an address is required: specify the gossip address (host:port) of any node in the cluster to join")
	MemberAmbiguous     = reason.New(codes.InvalidArgument, "AMBIGUOUS_MEMBER", "%s members are named %q: specify one by its ID, %s", "", "member", "ids")
	OrganisationIDWrong = reason.New(codes.InvalidArgument, "INVALID_ID", "invalid organisation ID %q: list the organisations to find their IDs", "id")
	KeyIDWrong          = reason.New(codes.InvalidArgument, "INVALID_ID", "invalid key ID %q: list the keys to find their IDs", "id")
	RestoreIDWrong      = reason.New(codes.InvalidArgument, "INVALID_ID", "invalid restore ID %q: use the ID that BeginRestore returned", "id")
	NameTooLong         = reason.New(codes.InvalidArgument, "INVALID_NAME",
		"the name %q is too long: %s bytes exceeds the limit of %s", "name", "bytes", "limit")
	TooManyNamed = reason.New(codes.InvalidArgument, "REQUEST_TOO_LARGE",
		"the request has %s %s, which exceeds the limit of %s", "count", "kind", "limit")
	BackupSumWrong = reason.New(codes.InvalidArgument, "INVALID_BACKUP",
		"invalid SHA-256 of %s bytes: expected the 32-byte digest of the whole snapshot", "bytes")
	LimitWrong  = reason.New(codes.InvalidArgument, "INVALID_LIMIT", "limit %s is out of range: expected 1 to %s", "limit", "highest")
	CursorWrong = reason.New(codes.InvalidArgument, "INVALID_CURSOR",
		"invalid cursor %q: send next_cursor from the previous response unchanged, with the same project and search, or omit it to start over", "cursor")
	TenantWrong   = reason.New(codes.InvalidArgument, "INVALID_TENANT", "invalid tenant %q: %s", "tenant", "")
	PositionWrong = reason.New(codes.InvalidArgument, "INVALID_POSITION",
		"invalid position %q: send the position from a response about this project unchanged, or a revision token", "position")
	NamesJoined = reason.New(codes.InvalidArgument, "NAMES_JOINED",
		"%q is treated as a single name, which does not exist, although %q does: send each name separately", "name", "")
	ConsistencyWrong = reason.New(codes.InvalidArgument, "INVALID_CONSISTENCY",
		"unknown consistency %q: expected minimize_latency, at_least_as_fresh or fully_consistent", "consistency")
)

// Revision tokens that a read cannot use.
var (
	TokenMissing = reason.New(codes.InvalidArgument, "INVALID_REVISION_TOKEN",
		"at_least_as_fresh requires a revision token: send one from an earlier response")
	TokenMalformed = reason.New(codes.InvalidArgument, "INVALID_REVISION_TOKEN",
		"malformed revision token %q: send it exactly as it appeared in the response", "token")
	TokenOfOther    = reason.New(codes.InvalidArgument, "INVALID_REVISION_TOKEN", "revision token %q belongs to another cluster", "token")
	TokenAhead      = reason.New(codes.InvalidArgument, "INVALID_REVISION_TOKEN", "revision token %q is ahead of the cluster, which is at revision %s", "token", "revision")
	TokenOfOldEpoch = reason.New(codes.InvalidArgument, "REVISION_TOKEN_EXPIRED",
		"revision token %q predates a restore of the cluster's data: discard it and read again", "token")
)

// What would take too much.
var (
	ResponseTooLarge = reason.New(codes.ResourceExhausted, "ANSWER_TOO_LARGE",
		"the grant to %q on %q is too large for one response: request that resource alone, which returns roles by ID", "principal", "resource")
	ClosedTooLarge = reason.New(codes.ResourceExhausted, "ANSWER_TOO_LARGE",
		"the grant to %q on %q has too many closed resources below it for one response: query a resource below it", "principal", "resource")
	InheritedTooLarge = reason.New(codes.ResourceExhausted, "ANSWER_TOO_LARGE",
		"%q inherits too many grants on %q for one response: query each ancestor separately", "principal", "resource")
	RateLimited = reason.New(codes.ResourceExhausted, "RATE_LIMIT_EXCEEDED",
		"rate limit exceeded: this key may make %s requests of class %s per minute on each node: retry in %s s, or ask an operator to raise the limit: "+
			"remit limits --key-id %s --%s NUMBER", "limit", "class", "retry_after", "key", "")
	ReadTooExpensive = reason.New(codes.ResourceExhausted, "READ_TOO_EXPENSIVE",
		"the request would examine too many grants, roles and permissions: query fewer resources or permissions at a time")
	ClusterFull = reason.New(codes.ResourceExhausted, "CLUSTER_FULL",
		"the cluster is full: its data uses %s MiB of %s MiB: delete or revoke something, or ask an operator to add memory; "+
			"checks still work", "used_mib", "limit_mib")
	OrganisationFull = reason.New(codes.ResourceExhausted, "CLUSTER_FULL",
		"the cluster is full, and organisation %s uses %s MiB of its %s MiB: "+
			"delete or revoke something, or ask an operator for more memory", "organisation", "used_mib", "limit_mib")
	HistoryTooLarge = reason.New(codes.ResourceExhausted, "HISTORY_TOO_LARGE", "a history of %s MiB does not fit: the nodes only have memory for %s MiB",
		"asked_mib", "limit_mib")
	BackupTooLarge = reason.New(codes.ResourceExhausted, "BACKUP_TOO_LARGE",
		"the backup's state needs %s MiB, but the nodes only have memory for %s MiB: add memory to every node", "used_mib", "limit_mib")
	NoRoomForBackup = reason.New(codes.ResourceExhausted, "BACKUP_TOO_LARGE",
		"the nodes must hold the backup's %s MiB in addition to the current %s MiB, but only have memory for %s MiB: "+
			"add memory to every node, or start a new cluster from the backup with remit recover snapshot", "used_mib", "state_mib", "limit_mib")
	NoRoomToParse = reason.New(codes.ResourceExhausted, "BACKUP_TOO_LARGE",
		"the leader stopped loading the backup of %s MiB because it was running out of memory: "+
			"add memory to every node, or start a new cluster from the backup with remit recover snapshot", "used_mib")
)

// What this node has too much of just now.
var (
	KeylessBusy = reason.New(codes.ResourceExhausted, "NODE_BUSY",
		"too many unauthenticated requests are in progress on this connection, or on others of its organisation: retry when some have finished")
	RequestsBusy = reason.New(codes.ResourceExhausted, "NODE_BUSY",
		"other requests from this key or its organisation are using all the memory that this node allows them: retry, or use another node; "+
			"check for clients that send requests slowly")
	ResponsesBusy = reason.New(codes.ResourceExhausted, "NODE_BUSY",
		"large unread responses to your organisation are using all the memory that this node allows them: retry with a smaller limit, or use another node; "+
			"check for clients that do not read their responses")
	ImportsBusy = reason.New(codes.ResourceExhausted, "NODE_BUSY",
		"your organisation already has %s imports in progress on this node: retry when one has finished, or use another node", "limit")
	ReflectionBusy = reason.New(codes.ResourceExhausted, "NODE_BUSY",
		"%s reflection streams are already open on this node: close unused ones, and retry", "limit")
	ReadsBusy = reason.New(codes.ResourceExhausted, "NODE_BUSY",
		"this node is busy with expensive reads: request less at a time, retry, or use another node")
	TooManyWatchers = reason.New(codes.ResourceExhausted, "TOO_MANY_WATCHERS",
		"%s requests%s are already waiting for events on this node: cancel some, or use another node", "limit", "whose")
	WaitingBusy = reason.New(codes.Unavailable, "TOO_MANY_WAITING",
		"%s reads are already waiting for a newer revision on this node: retry, or use another node", "limit")
)

// What keeps this node, or the cluster, from answering.
var (
	NodeWithoutCluster = reason.New(codes.Unavailable, "NODE_WITHOUT_CLUSTER", "this node belongs to no cluster yet: %s", "")
	NodeStarting       = reason.New(codes.Unavailable, "NODE_NOT_READY",
		"this node is not ready: it has not heard from the leader since it started; retry, or use another node")
	NodeNotReady  = reason.New(codes.Unavailable, "NODE_NOT_READY", "this node is not ready: %s", "")
	ClusterOnHold = reason.New(codes.Unavailable, "NODE_ON_HOLD",
		"the cluster is on hold, and serves no checks while its data is repaired: retry after its operator has run remit release")
	// MappingStale is not UNAVAILABLE, because clients would then try the other nodes, and take it for an outage of the cluster.
	MappingStale = reason.New(codes.FailedPrecondition, "MAPPING_STALE",
		"no relay has made progress with %s for over %s, so revocations may be missing, and checks fail until one does: "+
			"run remit sync status", "", "limit")
	MappingUnrepaired = reason.New(codes.FailedPrecondition, "MAPPING_STALE",
		"no relay has repaired %s since a restore, so revocations may be missing, and checks fail until one has: run remit sync status", "")
	StaleNotAllowed = reason.New(codes.PermissionDenied, "OWNER_REQUIRED",
		"Permission denied: only an owner or a cluster key can allow stale decisions: use such a key, or omit --allow-stale or Remit-Allow-Stale")
	MaxLagWrong   = reason.New(codes.InvalidArgument, "INVALID_MAX_LAG", "invalid lag bound %s: expected at least 5 seconds, and at most 30 days", "value")
	EpochWrong    = reason.New(codes.InvalidArgument, "INVALID_ID", "invalid epoch %q: expected a UUID", "id")
	ReleasedAgain = reason.New(codes.FailedPrecondition, "RELEASED_AGAIN",
		"the cluster was put on hold at revision %s, but has since been released: see remit history, and repeat the hold if you need it", "revision")
	NodeDraining = reason.New(codes.Unavailable, "NODE_SHUTTING_DOWN", "this node is shutting down: use another node")
	StateTooOld  = reason.New(codes.Unavailable, "STATE_TOO_OLD",
		"this node's state may be %s old, which exceeds the staleness bound of %s: retry, or use another node", "age", "limit")
	StateDiffers     = reason.New(codes.Unavailable, "STATE_MISMATCH", "%s", "")
	ReadNotConfirmed = reason.New(codes.Unavailable, "READ_NOT_CONFIRMED", "the leader did not confirm a read: %s; retry", "")
	PreviewTimedOut  = reason.New(codes.Unavailable, "TIMED_OUT",
		"the preview did not finish in time, and nothing was changed: allow more time, or preview fewer changes at once")
	CallTimedOut  = reason.New(codes.Unavailable, "TIMED_OUT", "the request did not finish in time: allow more time, or request less at once")
	StaleNotLocal = reason.New(codes.FailedPrecondition, "STALE_NOT_LOCAL",
		"the latest data cannot be confirmed, and a node serves stale data only to callers on its own machine: %s", "")
	QuorumLost = reason.New(codes.Unavailable, "QUORUM_LOST",
		"%s. Restart these nodes: %s. If they are permanently lost, see remit recover --help", "", "members_away")
	NodeRemoved = reason.New(codes.FailedPrecondition, "NOT_A_MEMBER",
		"this node, %s, is no longer a member of its cluster: delete its data directory before joining a cluster", "member")
	LevelNotServed = reason.New(codes.Unavailable, "LEVEL_NOT_SERVED",
		"the cluster is at level %s, but this release needs level %s: finalize the previous upgrade first; "+
			"remit members shows the nodes that hold the level with --max-level, run an older release or are unreachable", "level", "required")
	NodeTooSmall = reason.New(codes.FailedPrecondition, "NODE_TOO_SMALL",
		"node %q has %s MiB of memory, which holds %s MiB of data, but the cluster has %s MiB: give it as much memory as the voters", "member", "", "", "")
	NodeTooOld = reason.New(codes.FailedPrecondition, "LEVEL_TOO_LOW",
		"the cluster is at level %s, but node %q only supports up to level %s: upgrade that node, then join again", "required", "member", "level")

	Panicked = reason.New(codes.Internal, "INTERNAL", "internal error: this is a bug in remit; see this node's log for details")
)

// Identity providers, and people.
var (
	ProviderUnreachable = reason.New(codes.Unavailable, "PROVIDER_UNREACHABLE",
		"cannot verify the token because its identity provider's signing keys cannot be fetched; retry")
	ProviderAddressDenied = reason.New(codes.Unavailable, "PROVIDER_UNREACHABLE",
		"cannot verify the token because its identity provider has a private address or uses plain HTTP: "+
			"an operator can allow that with --private-issuers")
	GroupsUnknown = reason.New(codes.FailedPrecondition, "GROUPS_UNKNOWN",
		"the result depends on the groups of %q, but the token omits them: "+
			"configure the identity provider to send fewer groups, or provision them with SCIM", "principal")
	ProviderNotFound = reason.New(codes.NotFound, "PROVIDER_NOT_FOUND",
		"identity provider %q does not exist: an owner can add it with remit login configure", "name")
	ProviderAmbiguous = reason.New(codes.InvalidArgument, "PROVIDER_AMBIGUOUS",
		"several identity providers match: specify the provider's name and your organisation's ID")
	IssuerWrong = reason.New(codes.InvalidArgument, "INVALID_PROVIDER",
		"invalid issuer %q: expected the URL in the iss claim of its tokens, such as https://login.example.com", "value")
	IssuerDenied = reason.New(codes.InvalidArgument, "INVALID_PROVIDER", "the node would not connect to issuer %q: %s", "value", "cause")
	IssuerPublic = reason.New(codes.InvalidArgument, "INVALID_PROVIDER",
		"anybody can get a token from %q: require a claim that only your users have, such as hd=example.com for Google. "+
			"To admit every account, require the claim iss with this issuer as its value", "value")
	KindNotNamed     = reason.New(codes.InvalidArgument, "INCOMPLETE_REQUEST", "kind is required: specify USER or GROUP")
	EntriesPageWrong = reason.New(codes.InvalidArgument, "INVALID_ENTRY",
		"invalid offset %s or count %s: neither may be negative, and count must be at most %s", "offset", "count", "limit")
	EntriesFilterWrong = reason.New(codes.InvalidArgument, "INVALID_ENTRY", "id, name and external_id cannot be combined: specify only one")
)

// EnforcementUnstated is the error for first resource types that could reject the checks of a running application.
var EnforcementUnstated = reason.New(codes.FailedPrecondition, "ENFORCEMENT_UNSTATED",
	"the project has grants, so its first resource types must say whether to enforce them: set enforced to true or false")

// Errors for local replicas.
var (
	ReplicaUnsupported = reason.New(codes.FailedPrecondition, "REPLICA_UNSUPPORTED",
		"a local replica needs an API key, and a project other than %q", "project_name")
	ReplicaTooOld = reason.New(codes.FailedPrecondition, "REPLICA_TOO_OLD",
		"the cluster is at level %s, but the local replica supports only level %s: upgrade the SDK", "level", "max_level")
	ReplicaReload = reason.New(codes.Aborted, "REPLICA_RELOAD_REQUIRED",
		"the local replica cannot be updated from its revision: load the project again")
	ReplicaTooSlow  = reason.New(codes.Unavailable, "REPLICA_TOO_SLOW", "the local replica did not read an update within %s: reconnect", "limit")
	TooManyReplicas = reason.New(codes.Unavailable, "TOO_MANY_REPLICAS",
		"%s local replicas%s are already following this node: use another node, or add one", "limit", "whose")
	ReplicasLoading = reason.New(codes.Unavailable, "TOO_MANY_REPLICAS",
		"%s local replicas%s are already loading from this node: retry later", "limit", "whose")
)
