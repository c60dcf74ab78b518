package planner

import (
	"cmp"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// fsm.DirectionOfAction defines what gives access and what takes it away. This file only says which action a difference, a change or an
// event stands for.

// removals has the direction of removing a record of each kind. Adding one has the opposite direction, if any.
var removals = [kindCount]fsm.Direction{
	DisplayName:   fsm.DirectionOfAction(fsm.TypeDisplayName, fsm.Deleted),
	Grant:         fsm.DirectionOfAction(fsm.TypeGrant, fsm.Revoked),
	Group:         fsm.DirectionOfAction(fsm.TypeGroup, fsm.Deleted),
	Link:          fsm.DirectionOfAction(fsm.TypeLink, fsm.Unlinked),
	Membership:    fsm.DirectionOfAction(fsm.TypeMembership, fsm.Revoked),
	Permission:    fsm.DirectionOfAction(fsm.TypePermission, fsm.Deleted),
	Stopped:       fsm.DirectionOfAction(fsm.TypePrincipal, fsm.Started),
	PrincipalName: fsm.DirectionOfAction(fsm.TypePrincipalName, fsm.Deleted),
	Closed:        fsm.DirectionOfAction(fsm.TypeResource, fsm.Opened),
	StoppedOn:     fsm.DirectionOfAction(fsm.TypeResourceStop, fsm.Started),
	Role:          fsm.DirectionOfAction(fsm.TypeRole, fsm.Deleted),
	// To a node, these two are fields of a permission.
	Requirement: {MayAdd: true},
	Reserved:    {MayAdd: true},
}

// IsRestriction reports whether a record of this kind takes access away by existing.
func (k Kind) IsRestriction() bool { return removals[k].MayAdd }

// Restricts reports whether it takes access away. For the update of a role, see [Comparison.SplitRoles].
func (d *Difference) Restricts() bool {
	switch d.Action {
	case Update:
		return false
	case Remove, Shorten, Narrow, Open, Start, Lift:
		return removals[d.Kind].MayRemove
	}
	return d.Kind.IsRestriction()
}

type recordAction struct {
	record fsm.RecordType
	action fsm.Action
}

// changeActions has what each kind of change can do, by its field. One that replaces a definition counts as an update.
var changeActions = map[protoreflect.Name][]recordAction{
	"create_permission":              {{fsm.TypePermission, fsm.Created}}, // of an existing one, it changes nothing that checks read
	"update_permission":              {{fsm.TypePermission, fsm.Updated}},
	"update_permission_rules":        {{fsm.TypePermission, fsm.Updated}},
	"delete_permission":              {{fsm.TypePermission, fsm.Deleted}},
	"create_role":                    {{fsm.TypeRole, fsm.Updated}},
	"create_scoped_role":             {{fsm.TypeRole, fsm.Updated}},
	"update_role":                    {{fsm.TypeRole, fsm.Updated}},
	"set_role_conditions":            {{fsm.TypeRole, fsm.Updated}},
	"delete_role":                    {{fsm.TypeRole, fsm.Deleted}},
	"undelete":                       {{fsm.TypePermission, fsm.Created}, {fsm.TypeRole, fsm.Created}},
	"grant":                          {{fsm.TypeGrant, fsm.Granted}},
	"revoke":                         {{fsm.TypeGrant, fsm.Revoked}},
	"create_group":                   {{fsm.TypeGroup, fsm.Updated}},
	"create_scoped_group":            {{fsm.TypeGroup, fsm.Updated}},
	"delete_group":                   {{fsm.TypeGroup, fsm.Deleted}},
	"add_members":                    {{fsm.TypeMembership, fsm.Granted}},
	"remove_members":                 {{fsm.TypeMembership, fsm.Revoked}},
	"create_key":                     {{fsm.TypeKey, fsm.Created}},
	"create_actor_key":               {{fsm.TypeKey, fsm.Created}},
	"create_backup_key":              {{fsm.TypeKey, fsm.Created}},
	"invalidate_key":                 {{fsm.TypeKey, fsm.Invalidated}},
	"remove_principal":               {{fsm.TypeGrant, fsm.Revoked}, {fsm.TypeMembership, fsm.Revoked}},
	"remove_principal_from_resource": {{fsm.TypeGrant, fsm.Revoked}, {fsm.TypeMembership, fsm.Revoked}},
	"remove_resource":                {{fsm.TypeGrant, fsm.Revoked}, {fsm.TypeResourceStop, fsm.Started}},
	"move_resource":                  {{fsm.TypeGrant, fsm.Revoked}, {fsm.TypeGrant, fsm.Granted}},
	"close_resource":                 {{fsm.TypeResource, fsm.Closed}},
	"open_resource":                  {{fsm.TypeResource, fsm.Opened}},
	"stop_principal":                 {{fsm.TypePrincipal, fsm.Stopped}},
	"start_principal":                {{fsm.TypePrincipal, fsm.Started}},
	"stop_on_resource":               {{fsm.TypeResourceStop, fsm.Stopped}},
	"start_on_resource":              {{fsm.TypeResourceStop, fsm.Started}},
	"link_resource":                  {{fsm.TypeLink, fsm.Linked}},
	"unlink_resource":                {{fsm.TypeLink, fsm.Unlinked}},
	"put_link":                       {{fsm.TypeLink, fsm.Linked}},
	"delete_link":                    {{fsm.TypeLink, fsm.Unlinked}},
	"set_display_name":               {{fsm.TypeDisplayName, fsm.Updated}},
	"set_principal_name":             {{fsm.TypePrincipalName, fsm.Updated}},
	"set_resource_types":             {{fsm.TypeResourceTypes, fsm.Updated}},
	"set_cursor":                     {},
	"update_deployment":              {},
	"sign_review":                    {},
	"require":                        {},
}

// DirectionOfChange returns which way a change can alter access, whatever is stored. An unknown change can go either way.
func DirectionOfChange(c *changesv1.Change) (d fsm.Direction) {
	m := c.ProtoReflect()
	field, link := m.WhichOneof(m.Descriptor().Oneofs().ByName("change")), c.GetLinkResource()
	isMove := link != nil && link.PreviousParentUri != nil || c.GetPutLink().GetPrevious() != nil
	if isMove || field == nil || changeActions[field.Name()] == nil {
		return fsm.Direction{MayAdd: true, MayRemove: true}
	}
	for _, a := range changeActions[field.Name()] {
		one := fsm.DirectionOfAction(a.record, a.action)
		d.MayAdd, d.MayRemove = d.MayAdd || one.MayAdd, d.MayRemove || one.MayRemove
	}
	return d
}

// renamedTypes are the record types that have another name in the API.
var renamedTypes = map[historyv1.RecordType]fsm.RecordType{
	historyv1.RecordType_API_KEY: fsm.TypeKey, historyv1.RecordType_PROVIDER_USER: fsm.TypePushedUser,
	historyv1.RecordType_PROVIDER_GROUP: fsm.TypePushedGroup, historyv1.RecordType_PROVIDER_MEMBERSHIP: fsm.TypePushedMembership,
	historyv1.RecordType_LIMITED_LINK: fsm.TypeLink,
}

// DirectionOfEvent is DirectionOfChange for a change in the history.
func DirectionOfEvent(c *historyv1.Change) fsm.Direction {
	name := strings.ToLower(strings.ReplaceAll(c.Type.String(), "_", " "))
	return fsm.DirectionOfAction(cmp.Or(renamedTypes[c.Type], fsm.RecordType(name)), fsm.Action(strings.ToLower(c.Action.String())))
}
