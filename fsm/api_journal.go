package fsm

import "github.com/remit-io/remit/fsm/internal/journal"

// This file exports the public part of internal/journal, which has the full documentation.

type (
	// A Cause is a request that changes many grants at once.
	Cause = journal.Cause
	// A CauseKind says what was requested.
	CauseKind = journal.CauseKind
	// A Change is what a command did to one record.
	Change = journal.Change
	// An Action says what happened to a record.
	Action = journal.Action
	// A RecordType says what kind of record changed.
	RecordType = journal.RecordType
	// A Kind identifies the type of a command, and is its second byte in the log.
	Kind = journal.Kind
	// An Entry is one command in the history, with its changes.
	Entry = journal.Entry
	// A NoOp is a record that a command set to the value that it already had.
	NoOp = journal.NoOp
	// A Record identifies one stored value of a project, which is the unit that an undo restores.
	Record = journal.Record
	// A HistoryQuery selects the changes of one organisation that a search must find.
	HistoryQuery = journal.HistoryQuery
	// A StoredEntry is an encoded entry, which is decoded on demand.
	StoredEntry = journal.StoredEntry
)

const (
	ResourceMoved        = journal.ResourceMoved
	ResourceRemoved      = journal.ResourceRemoved
	PrincipalRenamed     = journal.PrincipalRenamed
	PrincipalRemoved     = journal.PrincipalRemoved
	PrincipalRemovedFrom = journal.PrincipalRemovedFrom
	GrantsRevoked        = journal.GrantsRevoked
	GrantsRevokedBelow   = journal.GrantsRevokedBelow
	Created              = journal.Created
	Updated              = journal.Updated
	Deleted              = journal.Deleted
	Invalidated          = journal.Invalidated
	Granted              = journal.Granted
	Revoked              = journal.Revoked
	Swept                = journal.Swept
	Restored             = journal.Restored
	Closed               = journal.Closed
	Opened               = journal.Opened
	Stopped              = journal.Stopped
	Started              = journal.Started
	Linked               = journal.Linked
	Unlinked             = journal.Unlinked
	Requested            = journal.Requested
	Joined               = journal.Joined
	Left                 = journal.Left
	Promoted             = journal.Promoted
	Demoted              = journal.Demoted
	Transferred          = journal.Transferred
	Downloaded           = journal.Downloaded
	Recovered            = journal.Recovered
	TypeCluster          = journal.TypeCluster
	TypeOrganisation     = journal.TypeOrganisation
	TypeProject          = journal.TypeProject
	TypePermission       = journal.TypePermission
	TypeRole             = journal.TypeRole
	TypeKey              = journal.TypeKey
	TypeGrant            = journal.TypeGrant
	TypeBackup           = journal.TypeBackup
	TypeGroup            = journal.TypeGroup
	// TypeMembership is a membership in a group, which is granted and revoked.
	TypeMembership = journal.TypeMembership
	// TypeReview is an access review, which is signed once.
	TypeReview = journal.TypeReview
	// TypeResource is a resource that is closed or opened.
	TypeResource = journal.TypeResource
	// TypePrincipal is a principal that is stopped or started.
	TypePrincipal = journal.TypePrincipal
	// TypeProvider is an identity provider, with its settings as the description.
	TypeProvider = journal.TypeProvider
	// TypePushedUser is a provisioned user, which can also be stopped and started.
	TypePushedUser  = journal.TypePushedUser
	TypePushedGroup = journal.TypePushedGroup
	// TypePushedMembership is a provisioned membership, with the fields of TypeMembership.
	TypePushedMembership = journal.TypePushedMembership
	// TypeLink is a link from a resource to a parent, which is linked and unlinked.
	TypeLink = journal.TypeLink
	// TypeDisplayName is the display name of a resource, which is created, updated and deleted.
	TypeDisplayName = journal.TypeDisplayName
	// TypeResourceStop is a stop on a resource, which is stopped and started.
	TypeResourceStop = journal.TypeResourceStop
	// TypeResourceTypes is all resource types of a project, which are created, updated and deleted.
	TypeResourceTypes = journal.TypeResourceTypes
	// TypePrincipalName is the display name of a principal, which is created, updated and deleted.
	TypePrincipalName = journal.TypePrincipalName
	// TypeNode is a node of the cluster.
	TypeNode = journal.TypeNode
)

// NewHistoryQuery returns an empty query.
func NewHistoryQuery(organisation ID) *HistoryQuery { return journal.NewHistoryQuery(organisation) }

// HistoryBytesOf returns the encoded size of the changes of one command, without the caller and the reason.
func HistoryBytesOf(changes []Change) int { return journal.HistoryBytesOf(changes) }
