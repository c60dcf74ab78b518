package fsm

import "github.com/remit-io/remit/fsm/internal/journal"

// This file exports the public part of internal/journal, which has the full documentation.

type (
	// A Cause is a request that changes many grants at once.
	Cause = journal.Cause
	// A CauseKind says what was requested.
	CauseKind = journal.CauseKind
	// A Change is one thing that a command did to one record.
	Change = journal.Change
	// An Action says what happened to a record.
	Action = journal.Action
	// A RecordType says what kind of record changed.
	RecordType = journal.RecordType
	// A Kind is the second byte and says what the command does.
	Kind = journal.Kind
	// An Entry of the history is one command, with what it changed.
	Entry = journal.Entry
	// A NoOp is a record that a command has set to the value that it had.
	NoOp = journal.NoOp
	// A Record identifies what a project stores one value for, and so what an undo restores: one permission or role of a grant, a
	// membership, a link, a closed resource, a stop, a display name, a group, a role, a permission or a key.
	Record = journal.Record
	// A HistoryQuery says which changes of one organisation a search must find.
	HistoryQuery = journal.HistoryQuery
	// A StoredEntry is an entry as the state keeps it.
	StoredEntry = journal.StoredEntry
)

const (
	ResourceMoved        = journal.ResourceMoved
	ResourceRemoved      = journal.ResourceRemoved
	PrincipalRenamed     = journal.PrincipalRenamed
	PrincipalRemoved     = journal.PrincipalRemoved
	PrincipalRemovedFrom = journal.PrincipalRemovedFrom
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
	TypeCluster          = journal.TypeCluster
	TypeOrganisation     = journal.TypeOrganisation
	TypeProject          = journal.TypeProject
	TypePermission       = journal.TypePermission
	TypeRole             = journal.TypeRole
	TypeKey              = journal.TypeKey
	TypeGrant            = journal.TypeGrant
	TypeBackup           = journal.TypeBackup
	TypeGroup            = journal.TypeGroup
	// TypeMembership is granted and revoked.
	TypeMembership = journal.TypeMembership
	// TypeReview is signed once.
	TypeReview = journal.TypeReview
	// TypeResource is closed and opened.
	TypeResource = journal.TypeResource
	// TypePrincipal is stopped and started.
	TypePrincipal = journal.TypePrincipal
	// TypeProvider has its settings as the description.
	TypeProvider = journal.TypeProvider
	// TypePushedUser is also stopped and started.
	TypePushedUser  = journal.TypePushedUser
	TypePushedGroup = journal.TypePushedGroup
	// TypePushedMembership is like TypeMembership.
	TypePushedMembership = journal.TypePushedMembership
	// TypeLink is linked and unlinked.
	TypeLink = journal.TypeLink
	// TypeDisplayName is created, updated and deleted.
	TypeDisplayName = journal.TypeDisplayName
)

// NewHistoryQuery returns an empty query.
func NewHistoryQuery(organisation ID) *HistoryQuery { return journal.NewHistoryQuery(organisation) }

// HistoryBytesOf returns how many bytes the changes of one command take in the history, without who made them and why.
func HistoryBytesOf(changes []Change) int { return journal.HistoryBytesOf(changes) }
