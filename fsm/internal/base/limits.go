package base

// These limits are part of the replicated state: nodes that validate a command against different limits diverge. So none of them ever
// changes. A new limit applies from a new level on, beside the old one. TestLimitsNeverChange pins them, with the limits of quotas,
// the history and resources.
const (
	MaxNameBytes        = 256
	MaxDescriptionBytes = 1024
	MaxProjectNameBytes = 63
	MaxDisplayNameBytes = 4096 // from level 23 on: 16 for each of 255 characters with their combining marks

	MaxRolePermissions      = 1000
	MaxGrantRights          = 10_000 // permissions and roles of one grant
	MaxBuiltInGrants        = 1000   // of one principal: every node scans them for each of its writes
	MaxSensitivePermissions = 256    // of a project: each granted role is checked for each of them
	MaxProjectKeys          = 10_000 // of one project, invalid ones included; from level 28 on, valid ones can exceed it

	// MaxComposedRoles limits the roles that include others: those in a project below level 18, and from then on those that a role includes
	// at any depth when it is written.
	MaxComposedRoles = 256
	MaxIncludedRoles = 20 // in one role, directly

	MaxGroups      = 10_000 // in a project below level 18, and of a provider
	MaxGroupDepth  = 10     // levels of nested groups; from level 28 on, of those with the same scope
	MaxMemberships = 1000   // groups that a principal is in directly; from level 28 on, those with the same scope
	MaxCallMembers = 1000   // added or removed by one call

	MaxParents         = 16   // of one resource, below level 28
	MaxResourceParents = 1000 // from then on
	// MaxAncestorLinks limits the links that lead upwards from a new parent, all of which the search for a cycle follows.
	MaxAncestorLinks = 10_000
	// MaxLinksBetween limits the links from a resource to one parent, which differ in their limits.
	MaxLinksBetween = 100

	// MaxRequirements limits the requirements of a permission, including those of the permissions that it requires.
	MaxRequirements = 16
	// MaxClauses limits the conjunctive normal form of a permission's requirements, and MaxRequiredConditionBytes its own conditions.
	MaxClauses, MaxRequiredConditionBytes = 32, 32 << 10
	// MaxVisitedRequirements limits for how many permissions one transaction validates requirements before its last such change.
	MaxVisitedRequirements = 100_000
	// MaxStoppedPermissions limits the permissions that one principal's stop on one resource names.
	MaxStoppedPermissions = 1000
	// MaxFreeStopBytes is how much memory a project's stops on resources can take whatever its quotas are.
	MaxFreeStopBytes = 4 << 20
	// MaxInspectedInTotal limits what the parts of one transaction inspect together for stops on resources and reserved permissions.
	MaxInspectedInTotal = 200_000

	MaxRateLimit = 1_000_000_000

	// MaxSearched limits how many memberships one command traverses to check the nesting of its new members.
	MaxSearched = 50_000
	// MaxInspected limits how many grants, permissions and roles one command inspects. If a group has more, the caller needs the admin
	// permissions for all permissions and roles.
	MaxInspected = 5000
	// MaxVisitedRoles limits how many included roles one command visits to mark escalations. From level 18 on.
	MaxVisitedRoles = 200_000
	// MaxRemovedAtOnce limits how many grants one command removes. Sweep commands remove the rest, so that a large deletion
	// does not delay other writes.
	MaxRemovedAtOnce = 1000
	// MaxExpiredAtOnce limits how many permissions and roles of grants, memberships and keys one command removes as expired.
	MaxExpiredAtOnce = 500
	// MaxEntryBytes limits the history entry of a transaction, since a snapshot record cannot exceed 4 MiB.
	MaxEntryBytes = 3 << 20
	// MaxDeletions limits the deletions that a project keeps below level 18, that one command releases, and that stay in a role or grant
	// when it grows.
	MaxDeletions = 1000
	// GenerationSize is the minimum number of recent idempotency keys that the state keeps. The maximum is twice that.
	GenerationSize = 131_072
)

// These limits are enforced before a command enters the log, so they may change.
const (
	MaxCallRights   = 1000    // permissions in one call, and roles
	MaxCheckPairs   = 10_000  // resources times permissions
	MaxRequestLinks = 20_000  // parents in one check or list
	MaxCommandBytes = 1 << 20 // of an encoded command
)

// MaxParentsAt returns how many parents a resource can have at a level.
func MaxParentsAt(level uint32) int {
	if level < LevelOfTenantLimits {
		return MaxParents
	}
	return MaxResourceParents
}
