// Package events shows the history to callers: what each of them may see of an entry, and wants to.
package events

import (
	"encoding/hex"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/remit-io/remit/fsm"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/server/conditions"
	"github.com/remit-io/remit/server/internal/convert"
)

// calls names the call behind each kind of command that the history has.
var calls = map[fsm.Kind]string{
	fsm.KindInit:                "CreateCluster",
	fsm.KindPutPermission:       "CreatePermission",
	fsm.KindUpdatePermission:    "UpdatePermission",
	fsm.KindDeletePermission:    "DeletePermission",
	fsm.KindSplitPermission:     "SplitPermission",
	fsm.KindUnsplitPermission:   "DeletePermission",
	fsm.KindPutRole:             "CreateRole",
	fsm.KindUpdateRole:          "UpdateRole",
	fsm.KindDeleteRole:          "DeleteRole",
	fsm.KindGrant:               "GrantUserPermissionsAndRolesOnResource",
	fsm.KindRevoke:              "RevokeUserPermissionsAndRolesOnResource",
	fsm.KindCreateOrganisation:  "CreateOrganisation",
	fsm.KindUpdateOrganisation:  "UpdateOrganisation",
	fsm.KindDeleteOrganisation:  "DeleteOrganisation",
	fsm.KindCreateProject:       "CreateProject",
	fsm.KindDeleteProject:       "DeleteProject",
	fsm.KindCreateKey:           "CreateAPIKey",
	fsm.KindCreateBackupKey:     "CreateBackupKey",
	fsm.KindInvalidateKey:       "InvalidateAPIKey",
	fsm.KindRaiseLevel:          "RaiseLevel",
	fsm.KindBeginRestore:        "BeginRestore",
	fsm.KindCommitRestore:       "CommitRestore",
	fsm.KindConfirmRepair:       "ConfirmRepair",
	fsm.KindHoldCluster:         "HoldCluster",
	fsm.KindReleaseCluster:      "ReleaseCluster",
	fsm.KindSetQuotas:           "UpdateQuotas",
	fsm.KindSetHistoryLimits:    "UpdateHistoryLimits",
	fsm.KindSetRateLimits:       "UpdateRateLimits",
	fsm.KindPutGroup:            "CreateGroup",
	fsm.KindDeleteGroup:         "DeleteGroup",
	fsm.KindAddMembers:          "AddGroupMembers",
	fsm.KindRemoveMembers:       "RemoveGroupMembers",
	fsm.KindSignReview:          "SignReview",
	fsm.KindTransaction:         "Apply",
	fsm.KindRevokeAll:           "Apply",
	fsm.KindChangeGrants:        "Apply",
	fsm.KindEndAccess:           "EndAccess",
	fsm.KindRemovePrincipal:     "RemovePrincipal",
	fsm.KindRemovePrincipalFrom: "RemovePrincipalFromResource",
	fsm.KindEndAccessInProjects: "EndAccess",
	fsm.KindPutScopedRole:       "CreateScopedRole",
	fsm.KindPutScopedGroup:      "CreateScopedGroup",
	fsm.KindRemoveResource:      "RemoveResource",
	fsm.KindMoveResource:        "MoveResource",
	fsm.KindUndeletePermission:  "Undelete",
	fsm.KindUndeleteRole:        "Undelete",
	fsm.KindCloseResource:       "CloseResource",
	fsm.KindLinkResource:        "LinkResource",
	fsm.KindUnlinkResource:      "UnlinkResource",
	fsm.KindPutLink:             "PutLink",
	fsm.KindDeleteLink:          "DeleteLink",
	fsm.KindSetDisplayName:      "SetDisplayName",
	fsm.KindSetPrincipalName:    "SetPrincipalName",
	fsm.KindSetResourceTypes:    "SetResourceTypes",
	fsm.KindChangeDeletedGrant:  "Apply",
	fsm.KindSetMapping:          "SetMapping",
	fsm.KindDeleteMapping:       "DeleteMapping",
	fsm.KindChangeDeletedInRole: "Apply",
	fsm.KindUpdateDeployment:    "UpdateDeployment",
	fsm.KindMarkMappingStale:    "MarkMappingStale",
	fsm.KindSetCursor:           "SetCursor",
	fsm.KindSetConditions:       "SetRoleConditions",
	fsm.KindStop:                "StopPrincipal",
	fsm.KindUpdateRules:         "UpdatePermissionRules",
	fsm.KindStopOnResource:      "StopOnResource",
	fsm.KindPutProvider:         "ConfigureProvider",
	fsm.KindDeleteProvider:      "DeleteProvider",
	fsm.KindPush:                "PushEntry",
	fsm.KindDeletePushed:        "DeleteEntry",
}

// nodeCalls names the call that stands for each action on a node.
var nodeCalls = map[fsm.Action]string{
	fsm.Joined:      "AddMember",
	fsm.Left:        "RemoveMember",
	fsm.Promoted:    "Promote",
	fsm.Demoted:     "Demote",
	fsm.Transferred: "TransferLeadership",
	fsm.Downloaded:  "SaveSnapshot",
	fsm.Recovered:   "RecoverCluster",
}

// callOf names the call of an entry.
func callOf(e *fsm.Entry) string {
	if e.Call == fsm.KindRecordNodeEvent && len(e.Changes) > 0 {
		return nodeCalls[e.Changes[0].Action]
	}
	if len(e.Changes) > 0 && e.Changes[0].Action == fsm.Requested { // which never lifts a restriction
		return calls[e.Call]
	}
	if e.Call == fsm.KindCloseResource && len(e.Changes) > 0 && e.Changes[0].Action != fsm.Closed {
		return "OpenResource"
	}
	if e.Call == fsm.KindStop && len(e.Changes) > 0 && e.Changes[0].Action != fsm.Stopped {
		return "StartPrincipal"
	}
	if e.Call == fsm.KindStopOnResource && len(e.Changes) > 0 && e.Changes[0].Action != fsm.Stopped {
		return "StartOnResource"
	}
	return calls[e.Call]
}

// Message returns all that an entry says, but its token.
func Message(e *fsm.Entry) *historyv1.Event {
	event := eventOf(e)
	addCaller(event, e)
	for i := range e.Changes {
		event.Changes = append(event.Changes, ChangeMessage(&e.Changes[i], e.CauseOf(i)))
	}
	return event
}

// ChangeMessage returns all that a change says. Its cause may be nil.
func ChangeMessage(c *fsm.Change, cause *fsm.Cause) *historyv1.Change {
	m := changeMessage(c)
	m.Cause = causeMessage(cause)
	return m
}

// eventOf returns what everybody may know of an entry.
func eventOf(e *fsm.Entry) *historyv1.Event {
	return &historyv1.Event{Revision: e.Revision, Time: convert.Timestamp(e.Time), OrganisationId: text(e.Organisation), Undoes: e.Undoes}
}

// addCaller adds who made the call, and why.
func addCaller(event *historyv1.Event, e *fsm.Entry) {
	event.Call, event.KeyId, event.KeyName, event.Person = callOf(e), text(e.Key), e.KeyName, e.Person
	event.Address, event.Reason, event.OnBehalfOf, event.Operation = e.Peer, e.Reason, e.OnBehalfOf, e.Operation
	event.Mapped = convert.OnlyTrue(e.Mapping != "")
}

// actionMessage relies on the API having the same names for actions, in upper case.
func actionMessage(a fsm.Action) historyv1.Action {
	return historyv1.Action(historyv1.Action_value[strings.ToUpper(string(a))])
}

func changeMessage(c *fsm.Change) *historyv1.Change {
	m := &historyv1.Change{
		Action: actionMessage(c.Action), Type: recordTypes[c.Type].message, ProjectName: c.ProjectName, Id: text(c.ID),
		Record: recordMessage(c.Content), Before: recordMessage(c.Before),
		ResourceUri: c.Grant.URI,
		Permissions: append(permissions(c.Grant.Permissions), permissions(c.Added)...), RemovedPermissions: permissions(c.Removed),
		Roles: append(roles(c.Grant.Roles), roles(c.Included)...), RemovedRoles: roles(c.Excluded),
		Escalation: c.Escalation, ComesBack: c.Action == fsm.Deleted && c.KeepsGroup(),
	}
	m.PrincipalId, m.Everyone = convert.Named(c.Grant.Principal)
	if c.IsLimitedLink() {
		asLimitedLink(m)
	}
	return m
}

// asLimitedLink gives the change of a link its own type, and moves the limits into the record. A client that does not know limits then
// sees neither a plain link, nor permissions and roles that look granted.
func asLimitedLink(m *historyv1.Change) {
	m.Type = historyv1.RecordType_LIMITED_LINK
	if len(m.Permissions) > 0 {
		m.Record.HoldersOf = m.Permissions[0]
	}
	if len(m.Roles) > 0 {
		m.Record.UpTo = m.Roles[0]
	}
	m.Permissions, m.Roles = nil, nil
}

var causeTypes = map[fsm.CauseKind]historyv1.CauseType{
	fsm.ResourceMoved: historyv1.CauseType_RESOURCE_MOVED, fsm.ResourceRemoved: historyv1.CauseType_RESOURCE_REMOVED,
	fsm.PrincipalRenamed: historyv1.CauseType_PRINCIPAL_RENAMED, fsm.PrincipalRemoved: historyv1.CauseType_PRINCIPAL_REMOVED,
	fsm.PrincipalRemovedFrom: historyv1.CauseType_PRINCIPAL_REMOVED_FROM_RESOURCE,
	fsm.GrantsRevoked:        historyv1.CauseType_GRANTS_REVOKED, fsm.GrantsRevokedBelow: historyv1.CauseType_GRANTS_REVOKED_BELOW,
}

func causeMessage(c *fsm.Cause) *historyv1.Cause {
	if c == nil {
		return nil
	}
	from, _ := convert.Named(c.From) // everyone has no name
	return &historyv1.Cause{Type: causeTypes[c.Kind], From: from, To: c.To}
}

func recordMessage(c fsm.Content) *historyv1.Record {
	if c == (fsm.Content{}) {
		return nil
	}
	m := &historyv1.Record{Name: c.Name, Description: c.Description, Sensitive: c.Sensitive, ActorId: c.Actor, Until: convert.Until(c.Until)}
	m.Reserved, m.Backup = convert.OnlyTrue(c.Reserved), convert.OnlyTrue(c.Backup)
	m.TenantGrantable = convert.OnlyTrue(c.TenantGrantable)
	for _, r := range fsm.RequirementsIn(&c) {
		one := &historyv1.RequiredPermission{Id: text(r.ID), Name: r.Name, On: r.On}
		if r.Any != "" {
			one.Id, one.Name = conditions.Stored(r).ByID().String(), conditions.Stored(r).String()
		}
		m.Requirements = append(m.Requirements, one)
	}
	if id, name, ok := fsm.SplitFrom(&c); ok {
		m.Like = &historyv1.NamedRecord{Id: text(id), Name: name}
	}
	if c.Types != "" || c.Enforced {
		m.ResourceTypes, m.Enforced = new(c.Types), new(c.Enforced)
	}
	if c.Parent != "" {
		m.ParentUri = new(c.Parent)
	}
	if c.OccurredAt != 0 {
		m.OccurredAt = convert.Timestamp(c.OccurredAt)
	}
	if c.Conditions != "" {
		m.Conditions = strings.Split(c.Conditions, "\n")
	}
	if c.History != (fsm.HistoryLimits{}) {
		m.HistoryLimits = HistoryLimits(c.History)
	}
	if c.RateLimits != (fsm.RateLimits{}) {
		m.RateLimits = RateLimits(c.RateLimits)
	}
	if q := c.Quotas; q != (fsm.Quotas{}) {
		m.Quotas = &organisationv1.Quotas{Grants: q.Grants, Bytes: q.Bytes, Keys: q.Keys, Projects: q.Projects}
	}
	if r := c.Review; r != (fsm.Review{}) {
		m.Review = &historyv1.Review{ReportSha256: hex.EncodeToString(r.Report[:]), Kept: r.Kept, Removed: r.Removed}
	}
	return m
}

// HistoryLimits returns the message of these limits.
func HistoryLimits(l fsm.HistoryLimits) *clusterv1.HistoryLimits {
	m := &clusterv1.HistoryLimits{MaxBytes: l.Bytes}
	if l.Age != 0 {
		m.MaxAge = durationpb.New(time.Duration(l.Age) * time.Millisecond)
	}
	return m
}

// RateLimits returns the message of these limits.
func RateLimits(l fsm.RateLimits) *organisationv1.RateLimits {
	return &organisationv1.RateLimits{Checks: l.Checks, Management: l.Management, Bulk: l.Bulk}
}

func permissions(all []*fsm.Permission) (named []*historyv1.NamedRecord) {
	for _, p := range all {
		named = append(named, &historyv1.NamedRecord{Id: text(p.ID), Name: p.Name})
	}
	return named
}

func roles(all []*fsm.Role) (named []*historyv1.NamedRecord) {
	for _, r := range all {
		named = append(named, &historyv1.NamedRecord{Id: text(r.ID), Name: r.Name})
	}
	return named
}

// text returns an id as text, or nothing for the zero id.
func text(id fsm.ID) string {
	if id == (fsm.ID{}) {
		return ""
	}
	return id.String()
}
