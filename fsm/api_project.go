package fsm

import (
	"iter"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/project"
)

// This file exports the public part of internal/project, which has the full documentation.

type (
	// A Source is a grant that gives a subject access.
	Source = project.Source
	// A Grantee is a principal with a grant, either its own or that of one of its groups.
	Grantee = project.Grantee
	// BothHolding finds where a subject and its actor both hold a permission, for one page of a list.
	BothHolding = project.BothHolding
	// A Pair combines a grant of a principal, or of one of its groups, with a grant of its actor.
	Pair = project.Pair
	// A Decision is the result of a check.
	Decision = project.Decision
	// Missing lists the permissions that are not held on one resource.
	Missing = project.Missing
	// A Checker runs many checks, and caches the groups of a subject from one check to the next.
	Checker = project.Checker
	// A Way is a chain of included roles through which a role gives a permission.
	Way = project.Way
	// NamedUsers are the sorted values of a request that some role compares with the principal.
	NamedUsers = project.NamedUsers
	// A Review records the outcome of an access review of a resource.
	Review = project.Review
	// HistoryLimits limit how much history the cluster retains.
	HistoryLimits = project.HistoryLimits
	// Content has the fields of a record that the history tracks.
	Content = project.Content
	// Totals are counts over all organisations of the cluster.
	Totals = project.Totals
	// A DenialReason says why a check was denied.
	DenialReason = project.DenialReason
	// A Denial says why a subject does not have a permission on a resource, and which grants come closest.
	Denial = project.Denial
	// A ChainEnd is an ancestor from which no link leads further.
	ChainEnd = project.ChainEnd
	// A NamedPrincipal is a principal with its display name.
	NamedPrincipal = project.NamedPrincipal
	// A ClosedParent is a closed resource on or above a linked ancestor, with a grant that it blocks.
	ClosedParent = project.ClosedParent
	// An UnmetCondition is a condition that prevents a granted role from giving a permission.
	UnmetCondition = project.UnmetCondition
	// IncludedRoles are the roles that a role includes.
	IncludedRoles = project.IncludedRoles
	// A Condition tests a value of a request, as in "amount <= 500".
	Condition = project.Condition
	// An Operator says how a condition compares.
	Operator = project.Operator
	// A Budget limits the work of one read, in steps of about 50 ns.
	Budget = project.Budget
	// An Ending is something that expires: a permission or role of a grant, a membership, or a key.
	Ending = project.Ending
	// A Group is a principal whose grants also apply to its members.
	Group = project.Group
	// A Membership is the direct membership of a principal in a group.
	Membership = project.Membership
	// A Holding is a resource on and below which a principal holds a permission.
	Holding = project.Holding
	// Holdings runs a series of queries about who holds a permission on a resource and below it, for one page of a list.
	Holdings = project.Holdings
	// A Key is an API key.
	Key = project.Key
	// A Link makes a resource, its Child, and everything below that inherit from a Parent.
	Link = project.Link
	// LinkLimits say for whom a link works, and what it passes on.
	LinkLimits = project.LinkLimits
	// A BlockingLink is a link whose limit keeps a grant from a resource.
	BlockingLink = project.BlockingLink
	// RequestLinks are links that apply to one request, in addition to the stored ones.
	RequestLinks = project.RequestLinks
	// A Redaction hides from one read what resources inherit from linked resources that the caller may not read.
	Redaction = project.Redaction
	// An Inheritance selects the grants that a resource inherits through links.
	Inheritance = project.Inheritance
	// Descendants finds the linked resources on which a subject may inherit a permission.
	Descendants = project.Descendants
	// A Person is the identity in the token of a signed-in user.
	Person = project.Person
	// An Organisation has projects, API keys and quotas.
	Organisation = project.Organisation
	// A Project has permissions, roles and grants.
	Project = project.Project
	// A Permission allows one kind of action, such as document.read.
	Permission = project.Permission
	// A Role is a named set of permissions.
	Role = project.Role
	// A Grant is what one principal was granted on one resource.
	Grant = project.Grant
	// A Provider is an identity provider of an organisation.
	Provider = project.Provider
	// Pushed is a user or a group that a provider has provisioned.
	Pushed = project.Pushed
	// PushedFields are the fields of a user or group that its provider sets.
	PushedFields = project.PushedFields
	// ProviderSettings configure how people sign in at an identity provider, and how its tokens are read.
	ProviderSettings = project.ProviderSettings
	// Usage is what an organisation uses, or the difference that a command makes.
	Usage = project.Usage
	// Quotas limit the usage of an organisation.
	Quotas = project.Quotas
	// RateLimits limit the calls per minute of an API key, by class of call.
	RateLimits = project.RateLimits
	// A Classifier puts a grant into a class, given the lists of conditions on any of which it gives a permission.
	Classifier = project.Classifier
	// A Replica is an immutable copy of what checks read in one project.
	Replica = project.Replica
	// A ReplicaUpdate applies the chunks of one Delta to a copy of a replica.
	ReplicaUpdate = project.ReplicaUpdate
	// A NamedResource is a canonical URI with its display name.
	NamedResource = project.NamedResource
	// An UnfinishedSplit is a split whose new permission does not exist yet.
	UnfinishedSplit = project.UnfinishedSplit
	// SplitProgress says how far a split has come.
	SplitProgress = project.SplitProgress
	// SplitCounts are the records that named the old permission when a split passed them.
	SplitCounts = project.SplitCounts
	// A RequiredPermission is a requirement as it is stored.
	RequiredPermission = project.RequiredPermission
	// A Term is one of the things that a permission takes besides a grant of it.
	Term = project.Term
	// A Clause is met if one of its terms is.
	Clause = project.Clause
	// An Alternative is one way to meet a requirement.
	Alternative = project.Alternative
	// A ResourceStop denies a principal, or everyone, access on and below one resource.
	ResourceStop = project.ResourceStop
	// An Intersection lists where a subject has a permission within a subtree, if that takes more than one grant.
	Intersection = project.Intersection
	// A HolderList lists who has a permission that is subject to requirements or stops.
	HolderList = project.HolderList
	// A HolderStep is a place at which a page of a HolderList can end, with what was found there.
	HolderStep = project.HolderStep
	// An Exception is a pattern on and below which a holding does not apply to one principal.
	Exception = project.Exception
	// A Subject is who a request is about.
	Subject = project.Subject
	// A Subtree is a resource and everything below it, as an export reads it: its principals by name, and the records that it refers to.
	Subtree = project.Subtree
)

const (
	// The roles of the built-in project.
	RoleOwner  = project.RoleOwner
	RoleEditor = project.RoleEditor
	RoleViewer = project.RoleViewer
	// RoleAuditor exists from level 5 on.
	RoleAuditor = project.RoleAuditor

	// MaxConditions limits the conditions of a role.
	MaxConditions = project.MaxConditions
	// MaxValues and MaxValueBytes limit the number and the size of a request's values.
	MaxValues     = eval.MaxValues
	MaxValueBytes = eval.MaxValueBytes
	// MaxValueNameBytes limits the name of a value.
	MaxValueNameBytes = eval.MaxValueNameBytes

	// The values of DenialReason. If several apply, the first is reported.
	DeniedNoSuchPermission = project.DeniedNoSuchPermission
	DeniedStopped          = project.DeniedStopped
	DeniedConditionNotMet  = project.DeniedConditionNotMet
	DeniedHoldsNothing     = project.DeniedHoldsNothing
	DeniedHeldElsewhere    = project.DeniedHeldElsewhere
	DeniedNotHeld          = project.DeniedNotHeld
	// These three come right after DeniedStopped.
	DeniedStoppedOnResource = project.DeniedStoppedOnResource
	DeniedRequirementNotMet = project.DeniedRequirementNotMet
	LinkLimited             = project.LinkLimited

	// The values of Operator.
	Equal    = project.Equal
	In       = project.In
	AtMost   = project.AtMost
	AtLeast  = project.AtLeast
	NotEqual = project.NotEqual
	NotIn    = project.NotIn
	Less     = project.Less
	Greater  = project.Greater
	// These two compare an IP address with ranges.
	Within    = project.Within
	NotWithin = project.NotWithin

	// MaxAdministeringGroups limits how many of a person's groups with admin permissions count.
	MaxAdministeringGroups = project.MaxAdministeringGroups
	// The limits of identity providers and provisioning.
	MaxPushedUsers     = project.MaxPushedUsers
	MaxPushedMembers   = project.MaxPushedMembers
	MaxAttributesBytes = project.MaxAttributesBytes
	MaxProviders       = project.MaxProviders
	// Unmetered is a quota that nobody can reach.
	Unmetered = project.Unmetered
	// Unlimited stands for no limit, whatever the cluster or the organisation has.
	Unlimited = project.Unlimited
	// MaxSubjectGroups limits the groups that a request can name in addition to a principal.
	MaxSubjectGroups = project.MaxSubjectGroups
)

// ErrReload means that a replica cannot be brought up to date with changes, and has to load the project again.
var ErrReload = project.ErrReload

// KeyPrincipal returns the principal that a key acts as.
func KeyPrincipal(id ID) string { return project.KeyPrincipal(id) }

// IsKeyPrincipal reports whether a principal has the prefix of API keys.
func IsKeyPrincipal(principal string) bool { return project.IsKeyPrincipal(principal) }

// ManagementURI returns the URI of an organisation, or of something in it that the segments name.
func ManagementURI(organisation ID, segments ...string) string {
	return project.ManagementURI(organisation, segments...)
}

// EscapeSegment encodes any string as one segment of a management URI.
func EscapeSegment(s string) string { return project.EscapeSegment(s) }

// Denied returns the error for a caller who lacks an admin permission on a resource.
func Denied(permission, resource string) *Error { return project.Denied(permission, resource) }

// ManagementPermissions yields the names and descriptions of the built-in permissions, in the order of the documentation.
func ManagementPermissions() iter.Seq2[string, string] { return project.ManagementPermissions() }

// BuiltInRole returns the permissions of a built-in role, sorted by name.
func BuiltInRole(name string) (permissions []*Permission, ok bool) { return project.BuiltInRole(name) }

// IsValueName reports whether a value can have this name.
func IsValueName(name string) bool { return eval.IsValueName(name) }

// ParseCondition parses a condition such as "amount <= 500", "region in eu, us" or "author is principal".
func ParseCondition(text string) (Condition, error) { return project.ParseCondition(text) }

// IsAddress reports whether a text is an IP address that Within and NotWithin accept.
func IsAddress(text string) bool { return project.IsAddress(text) }

// SplitFrom returns the ID and the name of the permission that the one in a change was split from.
func SplitFrom(c *Content) (id ID, name string, ok bool) { return project.SplitFrom(c) }

// ImpliesConditions reports whether every request that meets some conditions meets the others, as far as single ones can be compared.
func ImpliesConditions(conditions, others []string) bool {
	return project.ImpliesConditions(conditions, others)
}

// AnyOf returns the requirement that one of some alternatives is met.
func AnyOf(all ...Alternative) RequiredPermission { return project.AnyOf(all...) }

// PermissionsIn returns each permission that some requirements name, as a requirement of its own.
func PermissionsIn(all []RequiredPermission) []RequiredPermission { return project.PermissionsIn(all) }

// RequirementsIn parses Content.Requirements.
func RequirementsIn(c *Content) []RequiredPermission { return project.RequirementsIn(c) }

// IsNumber reports whether a text is a number such as -12.50.
func IsNumber(text string) bool { return project.IsNumber(text) }

// NewBudget returns a budget of some steps.
func NewBudget(steps int, more func() (steps int, err error)) *Budget {
	return project.NewBudget(steps, more)
}

// IsGroup reports whether a principal has the form of a group.
func IsGroup(principal string) bool { return project.IsGroup(principal) }

// ValidateGroup fails if a string is not a valid group name.
func ValidateGroup(name string, level uint32) *Error { return project.ValidateGroup(name, level) }

// KeyPlace returns the sort key of Project.Keys: by name, then by ID.
func KeyPlace(name string, id ID) string { return project.KeyPlace(name, id) }

// ParseLink validates a link, and returns it with canonical URIs.
func ParseLink(child, parent string) (Link, error) { return project.ParseLink(child, parent) }

// LimitsWith returns the limits of a link with a pass and a role, each of which may be nil.
func LimitsWith(pass *Permission, role *Role) LinkLimits { return project.LimitsWith(pass, role) }

// ParseLinkLimits is the inverse of LinkLimits.String.
func ParseLinkLimits(text string) (LinkLimits, bool) { return eval.ParseLimits(text) }

// ParseRequestLinks validates the links of a request.
func ParseRequestLinks(links []Link, resources ...string) (*RequestLinks, error) {
	return project.ParseRequestLinks(links, resources...)
}

// NewRedaction returns a redaction.
func NewRedaction(mayRead func(uri string) bool) *Redaction { return project.NewRedaction(mayRead) }

// NewProvider returns a provider with an empty directory.
func NewProvider(organisation ID, settings ProviderSettings) *Provider {
	return project.NewProvider(organisation, settings)
}

// ParseScope validates the scope of a role or group, and returns its canonical URI.
func ParseScope(text string) (string, error) { return project.ParseScope(text) }

// Heirs returns the linked resources in a subtree on which anybody may inherit a permission.
func Heirs(uri string, requested *RequestLinks, wanted *Permission) *Descendants {
	return project.Heirs(uri, requested, wanted)
}
