package base

// MaxLevel is the highest level that this version supports. The level is the cluster's feature version: it selects formats and semantics.
const MaxLevel = 34

// MinLevel is the lowest level at which a node serves requests: that of the previous release. The state machine still applies all lower
// levels, because that is how older logs and snapshots open.
const MinLevel = 33

// These are the levels that introduce each feature. Level 1 is a single node.
const (
	LevelOfClusters     = 2  // several nodes; idempotency keys; Checkpoint, BeginRestore, RestoreChunk, CommitRestore
	LevelOfQuotas       = 3  // SetQuotas; quotas are enforced
	LevelOfSums         = 4  // the running checksum (State.Sum)
	LevelOfReasons      = 4  // errors are stored as reasons and values, and no longer as messages
	LevelOfHistory      = 5  // the history; SetHistoryLimits; Envelope.Reason and OnBehalfOf; sensitive permissions; the role auditor
	LevelOfRateLimits   = 6  // SetRateLimits
	LevelOfGroups       = 7  // PutGroup, DeleteGroup, AddMembers, RemoveMembers; included roles
	LevelOfReviews      = 8  // SignReview
	LevelOfJoiners      = 9  // names with the invisible characters that a script or an emoji needs; reasons with several lines
	LevelOfTransactions = 10 // Transaction, RemovePrincipal, RemoveResource, MoveResource, UndeletePermission, UndeleteRole
	LevelOfExpiry       = 11 // expiring grants, memberships and keys; Envelope.Until; EndAccess
	LevelOfOperations   = 12 // Envelope.Operation; Require; the history keeps the members and grants of deleted groups
	LevelOfManyGrants   = 13 // ChangeGrants; the history encodes bulk changes as a table
	LevelOfEveryone     = 14 // grants to everyone; CloseResource
	LevelOfActors       = 15 // SetConditions; Stop; CreateKey.Actor
	LevelOfPeople       = 16 // identity providers: PutProvider, DeleteProvider, Push, DeletePushed; Envelope.Person

	LevelOfCauses            = 17 // the history records moves, renames, removals and undos as such; Envelope.Undo
	LevelOfLifting           = 17 // apply authorizes lifting a restriction like a grant, and errors hide what the caller may not read
	LevelOfKeptRestrictions  = 17 // a restore keeps deactivations, and follows stops to renamed users and recreated projects
	LevelOfMergedMemberships = 17 // the later expiry wins if both names of a renamed user are in a group
	LevelOfWideDigest        = 17 // the digest covers rate limits, included roles and history retention

	// LevelOfScopes adds PutScopedRole, PutScopedGroup, RemovePrincipalFrom, EndAccessInProjects and a lower memory estimate. Only the
	// memory quota then limits groups, roles that include others, closed resources, stops and kept deletions.
	LevelOfScopes        = 18
	LevelOfLinks         = 19 // LinkResource, UnlinkResource, SetDisplayName
	LevelOfComparisons   = 20 // conditions with !=, not in, <, >, the principal or another value; included roles with conditions
	LevelOfCursors       = 21 // SetCursor
	LevelOfDroppedGrants = 22 // a move out of a group's scope drops its grants of deleted roles and permissions, instead of failing
	LevelOfLongNames     = 23 // display names of up to MaxDisplayNameBytes, with the invisible characters of any script

	// LevelOfExactUndo adds ChangeDeletedGrant and Envelope.Redundant. The history also records what only undo needs, which events omit:
	// no-ops, removals that found nothing, and changes to the grants of deleted roles and permissions.
	LevelOfExactUndo = 24

	// LevelOfRules adds UpdateRules, StopOnResource, RemoveResource.RemoveStops, and conditions on IP addresses.
	LevelOfRules = 25

	LevelOfTypes = 26 // SetResourceTypes, SetPrincipalName

	LevelOfBackupKeys = 27 // CreateBackupKey

	// LevelOfTenantLimits counts memberships and the nesting of groups per scope, allows MaxResourceParents, and leaves the number of a
	// project's keys and cursors to the quotas. Local replicas learn whether a project uses scopes.
	LevelOfTenantLimits = 28

	LevelOfSplits = 29 // SplitPermission, UnsplitPermission

	LevelOfClaims = 30 // cursors that say who has placed a stop or closed a resource; ChangeGrants in a transaction

	LevelOfAlternatives = 31 // requirements with conditions or alternatives
	LevelOfAncestors    = 31 // a restore or recovery records the state that it continues from

	LevelOfExactRoles = 32 // ChangeDeletedInRole

	LevelOfRequests = 33 // RevokeAll; the history has the removals that found nothing, with their names

	// LevelOfMappings adds SetMapping and DeleteMapping. In a project with a mapping, renames, splits and moves leave redirects, a
	// restriction can have two placers, a deleted user is stopped, and the history names the mapping of each delivery.
	LevelOfMappings = 33

	LevelOfHolds = 33 // HoldCluster, ReleaseCluster

	// LevelOfWriters lets only its relay change a record that a mapping owns, and so makes no more redirects. A mapping's record can list
	// hand-made records.
	LevelOfWriters = 34

	// LevelOfDeployments adds UpdateDeployment. Nobody else can rename or widen what a deployment declares, and a deleted user is stopped in a
	// project with one.
	LevelOfDeployments = 34

	// LevelOfLagBounds adds MarkMappingStale. A mapping's record has its lag bound, and the time of its relay's latest progress.
	LevelOfLagBounds = 34

	// LevelOfRepairs adds ConfirmRepair, and lets a cluster key act in any organisation during a hold. A restore can place the hold, keeps
	// keys invalid, makes mappings stale, and records what has to be repaired before a release.
	LevelOfRepairs = 34

	LevelOfNodeEvents = 34 // RecordNodeEvent

	// LevelOfConfinement adds confined keys and tenant-grantable roles, and records which restrictions only tenants have placed.
	LevelOfConfinement = 34

	// LevelOfConditionalWrites adds Envelope.Unchanged, Require.Access, Require.EditsIgnoreGrants and IncludedRoles.ListedAreDirect, and
	// lets a SignReview be a part of a transaction. The history has a single change after a precondition under that change's call.
	LevelOfConditionalWrites = 34

	// LevelOfLimitedLinks adds PutLink, DeleteLink and LinkResource.KeepsLimits: links with a pass, a role or an expiry.
	LevelOfLimitedLinks = 34
)

// RequireLevel fails if the current level is below the required one.
func RequireLevel(current, required uint32) *Error {
	if current >= required {
		return nil
	}
	return LevelTooLow.With(required, current)
}
