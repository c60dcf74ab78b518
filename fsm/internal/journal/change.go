package journal

import "slices"

// A Change is one thing that a command did to one record. All changes together tell what the state
// holds. A command that changes nothing visible has no changes.
//
// A deletion is one change, and removes more than its record: a permission or role wherever it was
// granted, a project with all that is in it and all admin permissions on it. A key that is invalidated loses
// its own admin permissions.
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
	// Included and Excluded are the roles that a role includes now, and does not any more.
	Included, Excluded []*Role
	// Escalation says that somebody was given a sensitive permission or an admin permission, that
	// the name of a sensitive permission does not stand for it any more, or that the history was cut.
	Escalation bool
	// undeleted says that a created permission or role is back in the roles and grants that had it. From level 24 on.
	undeleted bool
	// kept is what a deleted group had, as the history stores it. KeptChanges reads it.
	kept []byte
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
	// TypeMembership is granted and revoked. Its content has the name of the group, and Grant the member.
	TypeMembership RecordType = "membership"
	// TypeReview is signed once. Grant has the resource.
	TypeReview RecordType = "review"
	// TypeResource is closed and opened. Grant has the resource.
	TypeResource RecordType = "resource"
	// TypePrincipal is stopped and started. Grant has the principal.
	TypePrincipal RecordType = "principal"
	// TypeProvider has its settings as the description. Like the next three, it is in the built-in project, and counts in all.
	TypeProvider RecordType = "provider"
	// TypePushedUser is also stopped and started. Like the next one, it has its principal as its name and in Grant, and what the
	// provider calls it as the description.
	TypePushedUser  RecordType = "pushed user"
	TypePushedGroup RecordType = "pushed group"
	// TypePushedMembership is like TypeMembership.
	TypePushedMembership RecordType = "pushed membership"
	// TypeLink is linked and unlinked. Grant has the child, and the content the parent.
	TypeLink RecordType = "link"
	// TypeDisplayName is created, updated and deleted. Grant has the resource.
	TypeDisplayName RecordType = "display name"
)

// A recordType declares how the history and conflict detection treat one type of record.
type recordType struct {
	name       RecordType
	owner      recordOwner
	Identifier recordIdentifier
}

// A recordOwner says where a record counts.
type recordOwner byte

const (
	ofOrganisation recordOwner = iota // or of one of its projects
	ofCluster
	ofProvider // it is in the built-in project, and counts in all
)

// A recordIdentifier says which fields of a change tell its record from others. All but ids are unique only within a project.
type recordIdentifier byte

const (
	ByID        recordIdentifier = iota
	ByName                       // which is that of a principal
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
}

func (t RecordType) index() int {
	return slices.IndexFunc(recordTypes, func(row recordType) bool { return row.name == t })
}

func TypeInfo(t RecordType) recordType { return recordTypes[max(t.index(), 0)] }

// IsOfProvider reports whether such a record counts in all projects of its organisation.
func (t RecordType) IsOfProvider() bool { return TypeInfo(t).owner == ofProvider }

// MarkUndeleted notes that a created permission or role is back in the roles and grants that had it.
func MarkUndeleted(c *Change) { c.undeleted = true }

// IsUndeleted reports whether a change has that mark.
func IsUndeleted(c *Change) bool { return c.undeleted }
