package fsm

import "github.com/remit-io/remit/fsm/internal/base"

// This file exports the public part of internal/base, which has the full documentation.

type (
	// A Code says what kind of error it is.
	Code = base.Code
	// An Error says what is wrong, with which value, and what to do about it.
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
	// PartNumber names the change that failed, of several that were to be made together, in Metadata.
	PartNumber = base.PartNumber
	// NamesChanged is the reason of changes that do not fit any more, since somebody else has just created the same names, or changed what
	// they are about.
	NamesChanged = base.NamesChanged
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
	MaxParents       = base.MaxParents
	// MaxAncestorLinks limits the links that lead upwards from a new parent, all of which the search for a cycle follows.
	MaxAncestorLinks = base.MaxAncestorLinks
	MaxRateLimit     = base.MaxRateLimit
	MaxCallRights    = base.MaxCallRights
	MaxCheckPairs    = base.MaxCheckPairs
	MaxRequestLinks  = base.MaxRequestLinks
	MaxCommandBytes  = base.MaxCommandBytes
	// GroupPrefix begins the name of every group.
	GroupPrefix    = base.GroupPrefix
	BuiltInProject = base.BuiltInProject
	// Everyone is a group that all principals are in, also those that nobody has heard of.
	Everyone = base.Everyone
)

// ErrUpgrade marks a command or snapshot that a later version wrote.
var ErrUpgrade = base.ErrUpgrade

// Reasons returns all reasons of this package, sorted by name.
func Reasons() []Reason { return base.Reasons() }

// ParseID reads the text of an ID.
func ParseID(s string) (id ID, ok bool) { return base.ParseID(s) }

// ValidatePermissionName fails if a text cannot be the name of a permission.
func ValidatePermissionName(name string) *Error { return base.ValidatePermissionName(name) }

// ValidateRoleName fails if a text cannot be the name of a role.
func ValidateRoleName(name string, level uint32) *Error { return base.ValidateRoleName(name, level) }

// ValidatePrincipal fails if a text cannot be the id of a principal.
func ValidatePrincipal(principal string, level uint32) *Error {
	return base.ValidatePrincipal(principal, level)
}

// ValidateOrigin fails if texts cannot be the reason of a change and the person behind it.
func ValidateOrigin(reason, onBehalfOf string, level uint32) *Error {
	return base.ValidateOrigin(reason, onBehalfOf, level)
}

// ValidateOperation fails if a text cannot be what callers call changes that belong together.
func ValidateOperation(operation string, level uint32) *Error {
	return base.ValidateOperation(operation, level)
}

// ValidateDescription fails if a text cannot be a description.
func ValidateDescription(description string) *Error { return base.ValidateDescription(description) }

// IsInvisible reports whether a character could make two different names look the same: control
// characters, changes of direction, and characters without width.
func IsInvisible(r rune) bool { return base.IsInvisible(r) }

// WithoutHidden returns a text without the characters that only hide in it.
func WithoutHidden(s string) string { return base.WithoutHidden(s) }

// ValidateOrganisationName fails if a text cannot be the name of an organisation.
func ValidateOrganisationName(name string, level uint32) *Error {
	return base.ValidateOrganisationName(name, level)
}

// ValidateKeyName fails if a text cannot be the name of an API key.
func ValidateKeyName(name string, level uint32) *Error { return base.ValidateKeyName(name, level) }

// ValidateProjectName fails if a text cannot be the name of a new project.
func ValidateProjectName(name string) *Error { return base.ValidateProjectName(name) }

// InWords is how errors name a principal.
func InWords(principal string) string { return base.InWords(principal) }

// CleanDisplayName returns what a cluster at the level can store of a display name.
func CleanDisplayName(s string, level uint32) string { return base.CleanDisplayName(s, level) }

// CleanReason drops the characters that the reason of a change cannot contain, and truncates it.
func CleanReason(s string) string { return base.CleanReason(s) }

// CleanDescription drops the characters that a description cannot contain, and truncates it.
func CleanDescription(s string) string { return base.CleanDescription(s) }
