package fsm

import "github.com/remit-io/remit/fsm/internal/base"

// This file exports the public part of internal/base, which has the full documentation.

type (
	// A Code classifies an error.
	Code = base.Code
	// An Error says what is wrong, with which value, and how to fix it.
	Error = base.Error
	// A Reason describes what Error.Reason returns, for documentation.
	Reason = base.Reason
	// A Scope names the project that a command changes.
	Scope = base.Scope
	// An ID identifies a cluster, an epoch or a record.
	ID = base.ID
	// An Epoch identifies one history of a cluster.
	Epoch = base.Epoch
)

const (
	CodeInvalidArgument    = base.CodeInvalidArgument
	CodeNotFound           = base.CodeNotFound
	CodeAlreadyExists      = base.CodeAlreadyExists
	CodePermissionDenied   = base.CodePermissionDenied
	CodeResourceExhausted  = base.CodeResourceExhausted
	CodeFailedPrecondition = base.CodeFailedPrecondition
	CodeUnavailable        = base.CodeUnavailable
	CodeUnauthenticated    = base.CodeUnauthenticated
	// PartNumber is the key in Metadata for the number of the change that failed in a transaction.
	PartNumber = base.PartNumber
	// NamesChanged is the reason for changes that conflict with a concurrent write, which created the same names or changed the same
	// records.
	NamesChanged = base.NamesChanged
	// MinLevel is the lowest level at which a node serves requests.
	MinLevel = base.MinLevel
	// LevelOfRepairs is the level from which a restore places its own hold, and a release waits for the repair.
	LevelOfRepairs = base.LevelOfRepairs
	// LevelOfLimitedLinks is the level from which links can have limits and expire.
	LevelOfLimitedLinks = base.LevelOfLimitedLinks
	// MaxLevel is the highest level that this version supports.
	MaxLevel                = base.MaxLevel
	MaxNameBytes            = base.MaxNameBytes
	MaxDescriptionBytes     = base.MaxDescriptionBytes
	MaxProjectNameBytes     = base.MaxProjectNameBytes
	MaxDisplayNameBytes     = base.MaxDisplayNameBytes
	MaxRolePermissions      = base.MaxRolePermissions
	MaxGrantRights          = base.MaxGrantRights
	MaxBuiltInGrants        = base.MaxBuiltInGrants
	MaxSensitivePermissions = base.MaxSensitivePermissions
	MaxProjectKeys          = base.MaxProjectKeys
	// MaxComposedRoles limits the roles that include others: those in a project below level 18, and from then on those that a role includes
	// at any depth when it is written.
	MaxComposedRoles = base.MaxComposedRoles
	MaxIncludedRoles = base.MaxIncludedRoles
	MaxGroups        = base.MaxGroups
	MaxGroupDepth    = base.MaxGroupDepth
	MaxMemberships   = base.MaxMemberships
	MaxCallMembers   = base.MaxCallMembers
	// MaxParents limits the parents of a resource below level 28, and MaxResourceParents from then on.
	MaxParents         = base.MaxParents
	MaxResourceParents = base.MaxResourceParents
	// MaxAncestorLinks limits the links that lead upwards from a new parent, all of which the search for a cycle follows.
	MaxAncestorLinks = base.MaxAncestorLinks
	// MaxLinksBetween limits the links from a resource to one parent, which differ in their limits.
	MaxLinksBetween = base.MaxLinksBetween
	MaxRateLimit    = base.MaxRateLimit
	MaxCallRights   = base.MaxCallRights
	MaxRequirements = base.MaxRequirements
	MaxCheckPairs   = base.MaxCheckPairs
	MaxRequestLinks = base.MaxRequestLinks
	MaxCommandBytes = base.MaxCommandBytes
	// GroupPrefix is the prefix of every group's name.
	GroupPrefix = base.GroupPrefix
	// BuiltInProject is the name of the project, in every organisation, that holds its admin permissions.
	BuiltInProject = base.BuiltInProject
	// Everyone is the implicit group of all principals, including unknown ones.
	Everyone = base.Everyone
)

// ErrUpgrade marks a command or snapshot that a later version wrote.
var ErrUpgrade = base.ErrUpgrade

// Reasons returns all reasons of this package, sorted by name.
func Reasons() []Reason { return base.Reasons() }

// ParseID parses an ID.
func ParseID(s string) (id ID, ok bool) { return base.ParseID(s) }

// ValidatePermissionName validates the name of a permission.
func ValidatePermissionName(name string) *Error { return base.ValidatePermissionName(name) }

// ValidateRoleName validates the name of a role.
func ValidateRoleName(name string, level uint32) *Error { return base.ValidateRoleName(name, level) }

// ValidatePrincipal validates the ID of a principal.
func ValidatePrincipal(principal string, level uint32) *Error {
	return base.ValidatePrincipal(principal, level)
}

// ValidateOrigin validates the reason for a change and the person on whose behalf it is made.
func ValidateOrigin(reason, onBehalfOf string, level uint32) *Error {
	return base.ValidateOrigin(reason, onBehalfOf, level)
}

// ValidateOperation validates the name with which a caller groups related changes.
func ValidateOperation(operation string, level uint32) *Error {
	return base.ValidateOperation(operation, level)
}

// ValidateDescription validates a description.
func ValidateDescription(description string) *Error { return base.ValidateDescription(description) }

// IsInvisible reports whether a character could make two different names look the same: a control, bidirectional or zero-width character.
func IsInvisible(r rune) bool { return base.IsInvisible(r) }

// WithoutHidden removes the invisible characters that no script or emoji in the string needs.
func WithoutHidden(s string) string { return base.WithoutHidden(s) }

// ValidateOrganisationName validates the name of an organisation.
func ValidateOrganisationName(name string, level uint32) *Error {
	return base.ValidateOrganisationName(name, level)
}

// ValidateKeyName validates the name of an API key.
func ValidateKeyName(name string, level uint32) *Error { return base.ValidateKeyName(name, level) }

// ValidateProjectName validates the name of a new project.
func ValidateProjectName(name string) *Error { return base.ValidateProjectName(name) }

// InWords returns a principal as messages name it.
func InWords(principal string) string { return base.InWords(principal) }

// CleanDisplayName returns what a cluster at the level can store of a display name.
func CleanDisplayName(s string, level uint32) string { return base.CleanDisplayName(s, level) }

// CleanReason drops the characters that the reason of a change cannot contain, and truncates it.
func CleanReason(s string) string { return base.CleanReason(s) }

// CleanDescription drops the characters that a description cannot contain, and truncates it.
func CleanDescription(s string) string { return base.CleanDescription(s) }
