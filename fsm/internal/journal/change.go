package journal

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/project"
)

// A Change is what a command did to one record. Replaying all changes gives the content of the state. A command that changes nothing
// visible has no changes.
//
// A deletion is one change, although it cascades: a permission or role is removed wherever it was granted, and a project with its content
// and all admin permissions on it. An invalidated key loses its own admin permissions.
type Change struct {
	Action      Action
	Type        RecordType
	Scope               // the organisation and project of the record, if it has them
	ProjectName string  // set only when the change is recorded
	ID          ID      // of the record; grants have none
	Content             // of the record now, or the last one if it was deleted
	Before      Content // of an updated record
	// Grant says what was granted or revoked. It leaves out what the principal had before. For
	// Swept it has only the principal or the URI whose grants were removed.
	Grant Grant
	// Added and Removed are the permissions that a role gained and lost, without those of included roles.
	Added, Removed []*Permission
	// Included and Excluded are the roles that a role now includes, and no longer includes.
	Included, Excluded []*Role
	// Escalation is set if a principal was given a sensitive permission or an admin permission, if a name no longer refers to a sensitive
	// permission, or if the limits of the history were lowered.
	Escalation bool
	// undeleted says that a created permission or role is back in the roles and grants that had it, or was put there by a split.
	// From level 24 on.
	undeleted bool
	// kept has the encoded memberships and grants of a deleted group. KeptChanges decodes it.
	kept []byte
}

// MarkUndeleted records that a created permission or role is back in the roles and grants that had it.
func MarkUndeleted(c *Change) { c.undeleted = true }

// IsUndeleted reports whether MarkUndeleted was called for a change.
func IsUndeleted(c *Change) bool { return c.undeleted }

// IsUndeletion reports whether a created permission or role is back in the roles and grants that had it. A split is none.
func (c *Change) IsUndeletion() bool { return c.undeleted && c.Like == "" }

// IsLimitedLink reports whether the change is about a link that has limits, or that expires before or after it.
func (c *Change) IsLimitedLink() bool {
	return c.Type == TypeLink && (c.Grant.HoldsAnything() || c.Until != 0 || c.Before.Until != 0)
}

// ChangedRequirements returns the required permissions in the requirements that a permission gained or lost.
func (c *Change) ChangedRequirements() (all []project.RequiredPermission) {
	if c.Requirements == c.Before.Requirements {
		return nil
	}
	sides := [2][]project.RequiredPermission{project.RequirementsIn(&c.Content), project.RequirementsIn(&c.Before)}
	for i, side := range sides {
		for _, r := range side {
			if !slices.Contains(sides[1-i], r) {
				all = append(all, r)
			}
		}
	}
	return project.PermissionsIn(all)
}

// An Action says what happened to a record.
type Action string

// These are the actions.
const (
	Created     Action = "created"
	Updated     Action = "updated"
	Deleted     Action = "deleted"
	Invalidated Action = "invalidated" // an API key
	Granted     Action = "granted"
	Revoked     Action = "revoked"
	Swept       Action = "swept"    // the rest of the grants on, or of, something that was deleted
	Restored    Action = "restored" // a backup replaced all data
	Closed      Action = "closed"   // a resource
	Opened      Action = "opened"
	Stopped     Action = "stopped" // a principal
	Started     Action = "started"
	Linked      Action = "linked"
	Unlinked    Action = "unlinked"
	// Requested is a removal or restriction that was asked for, and that no change shows. Only Entry.WithRequests has it.
	Requested Action = "requested"

	// These happen to a node.
	Joined      Action = "joined"
	Left        Action = "left"
	Promoted    Action = "promoted"
	Demoted     Action = "demoted"
	Transferred Action = "transferred" // leadership, to the node
	Downloaded  Action = "downloaded"  // a snapshot, from the node
	Recovered   Action = "recovered"   // the cluster, from the node's data directory
)

// A RecordType says what kind of record changed.
type RecordType string

// These are the types of records.
const (
	TypeCluster      RecordType = "cluster"
	TypeOrganisation RecordType = "organisation"
	TypeProject      RecordType = "project"
	TypePermission   RecordType = "permission"
	TypeRole         RecordType = "role"
	TypeKey          RecordType = "key"
	TypeGrant        RecordType = "grant"
	TypeBackup       RecordType = "backup" // a backup that is being restored
	TypeGroup        RecordType = "group"
	// TypeMembership is a membership in a group, which is granted and revoked. Content has the name of the group, and Grant the member.
	TypeMembership RecordType = "membership"
	// TypeReview is an access review, which is signed once. Grant has the resource.
	TypeReview RecordType = "review"
	// TypeResource is a resource that is closed or opened. Grant has the resource.
	TypeResource RecordType = "resource"
	// TypePrincipal is a principal that is stopped or started. Grant has the principal.
	TypePrincipal RecordType = "principal"
	// TypeProvider is an identity provider, with its settings as the description. Like the next three, it is recorded in the built-in
	// project and applies to all projects.
	TypeProvider RecordType = "provider"
	// TypePushedUser is a provisioned user, which can also be stopped and started. Like the next one, it has its principal as its name and
	// in Grant, and its name at the provider as the description.
	TypePushedUser  RecordType = "pushed user"
	TypePushedGroup RecordType = "pushed group"
	// TypePushedMembership is a provisioned membership, with the fields of TypeMembership.
	TypePushedMembership RecordType = "pushed membership"
	// TypeLink is a link from a resource to a parent, which is linked and unlinked, and updated if its expiry changes. Grant has the
	// child and, as its only permission and role, the limits. Content has the parent and the expiry.
	TypeLink RecordType = "link"
	// TypeDisplayName is the display name of a resource, which is created, updated and deleted. Grant has the resource.
	TypeDisplayName RecordType = "display name"
	// TypeResourceStop is a stop on a resource, which is stopped and started. Grant has the principal and the resource, and the permissions
	// unless it is the stop of all.
	TypeResourceStop RecordType = "resource stop"
	// TypeResourceTypes is all resource types of a project, which are created, updated and deleted. It has the project's ID.
	TypeResourceTypes RecordType = "resource types"
	// TypePrincipalName is like TypeDisplayName for the principal that Grant has.
	TypePrincipalName RecordType = "principal name"
	// TypeNode is a node of the cluster. Content has its name, the circumstances as the description, and the time.
	TypeNode RecordType = "node"
)

// A recordType declares how the history and conflict detection treat one type of record.
type recordType struct {
	name       RecordType
	owner      recordOwner
	Identifier recordIdentifier
}

// A recordOwner says where a record applies.
type recordOwner byte

const (
	ofOrganisation recordOwner = iota // or of one of its projects
	ofCluster
	ofProvider // recorded in the built-in project, and applies to all projects
)

// A recordIdentifier says which fields of a change identify its record. Except for IDs, they are unique only within a project.
type recordIdentifier byte

// These are the ways to identify a record.
const (
	ByID        recordIdentifier = iota
	ByName                       // the group's name as a principal
	ByPrincipal                  // and by Grant.URI, if it has one
	ByMember                     // Grant.Principal, in the group that Name has
	ByURI
)

// recordTypes has a row for each type. The history stores a type as its index, and apply depends on the rows, so only append to them.
var recordTypes = []recordType{
	{},
	{TypeCluster, ofCluster, ByID},
	{TypeOrganisation, ofOrganisation, ByID},
	{TypeProject, ofOrganisation, ByID},
	{TypePermission, ofOrganisation, ByID},
	{TypeRole, ofOrganisation, ByID},
	{TypeKey, ofOrganisation, ByID},
	{TypeGrant, ofOrganisation, ByPrincipal},
	{TypeBackup, ofCluster, ByID},
	{TypeGroup, ofOrganisation, ByName},
	{TypeMembership, ofOrganisation, ByMember},
	{TypeReview, ofOrganisation, ByID},
	{TypeResource, ofOrganisation, ByURI},
	{TypePrincipal, ofOrganisation, ByPrincipal},
	{TypeProvider, ofProvider, ByID},
	{TypePushedUser, ofProvider, ByID},
	{TypePushedGroup, ofProvider, ByID},
	{TypePushedMembership, ofProvider, ByID},
	{TypeLink, ofOrganisation, ByURI},
	{TypeDisplayName, ofOrganisation, ByURI},
	{TypeResourceStop, ofOrganisation, ByPrincipal},
	{TypeResourceTypes, ofOrganisation, ByID},
	{TypePrincipalName, ofOrganisation, ByPrincipal},
	{TypeNode, ofCluster, ByID},
}

func (t RecordType) index() int {
	return slices.IndexFunc(recordTypes, func(row recordType) bool { return row.name == t })
}

// TypeInfo returns the row of a type, or the zero row for an unknown one.
func TypeInfo(t RecordType) recordType { return recordTypes[max(t.index(), 0)] }

// IsOfProvider reports whether such a record belongs to an identity provider, and so applies to all projects of its organisation.
func (t RecordType) IsOfProvider() bool { return TypeInfo(t).owner == ofProvider }
