package reconcile

import (
	"slices"

	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// changes returns what to send to remit, in one transaction.
func (d *Difference) changes() []*changesv1.Change {
	role := d.Definition
	if role == nil {
		return []*changesv1.Change{d.change()}
	}
	name, scope := index.SplitScopedName(d.Role)
	all := []*changesv1.Change{{Change: &changesv1.Change_CreateScopedRole{CreateScopedRole: &accessv1.CreateScopedRoleRequest{
		Name: name, Scope: scope, Description: role.Description, Permissions: role.Permissions,
		IncludedRoles: &permissionsv1.IncludedRoles{Roles: role.Includes}, // also if there are none, so that others go
	}}}}
	var had set
	if d.StoredDefinition != nil {
		had = d.StoredDefinition.Conditions
	}
	if slices.Equal(had, role.Conditions) {
		return all
	}
	return append(all, &changesv1.Change{Change: &changesv1.Change_SetRoleConditions{SetRoleConditions: &accessv1.SetRoleConditionsRequest{
		Role: d.Role, Conditions: role.Conditions, Always: len(role.Conditions) == 0,
	}}})
}

func (d *Difference) change() *changesv1.Change {
	var c changesv1.Change
	switch name, scope := index.SplitScopedName(d.Group); {
	case d.Kind == Grant && d.restricts():
		c.Change = &changesv1.Change_Revoke{Revoke: &permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{
			UserId: d.Principal, Everyone: d.Everyone, ResourceUri: d.Resource, Roles: listOf(d.Role), Permissions: listOf(d.Permission),
		}}
	case d.Kind == Grant:
		c.Change = &changesv1.Change_Grant{Grant: &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
			UserId: d.Principal, Everyone: d.Everyone, ResourceUri: d.Resource, Roles: listOf(d.Role), Permissions: listOf(d.Permission),
		}}
	case d.Kind == Membership && d.restricts():
		c.Change = &changesv1.Change_RemoveMembers{RemoveMembers: &accessv1.RemoveGroupMembersRequest{Name: d.Group, Members: listOf(d.Principal)}}
	case d.Kind == Membership:
		c.Change = &changesv1.Change_AddMembers{AddMembers: &accessv1.AddGroupMembersRequest{Name: d.Group, Members: listOf(d.Principal)}}
	case d.Kind == Link && d.restricts():
		c.Change = &changesv1.Change_UnlinkResource{UnlinkResource: &changesv1.UnlinkResourceRequest{ResourceUri: d.Resource, ParentUri: d.Parent}}
	case d.Kind == Link:
		c.Change = &changesv1.Change_LinkResource{LinkResource: &changesv1.LinkResourceRequest{ResourceUri: d.Resource, ParentUri: d.Parent}}
	case d.Action == Close:
		c.Change = &changesv1.Change_CloseResource{CloseResource: &changesv1.CloseResourceRequest{ResourceUri: d.Resource}}
	case d.Action == Open:
		c.Change = &changesv1.Change_OpenResource{OpenResource: &changesv1.OpenResourceRequest{ResourceUri: d.Resource}}
	case d.Action == Stop:
		c.Change = &changesv1.Change_StopPrincipal{StopPrincipal: &accessv1.StopPrincipalRequest{PrincipalId: d.Principal}}
	case d.Action == Start:
		c.Change = &changesv1.Change_StartPrincipal{StartPrincipal: &accessv1.StartPrincipalRequest{PrincipalId: d.Principal}}
	case d.Kind == DisplayName:
		c.Change = &changesv1.Change_SetDisplayName{SetDisplayName: &changesv1.SetDisplayNameRequest{ResourceUri: d.Resource, DisplayName: d.DisplayName}}
	case d.Kind == Role:
		c.Change = &changesv1.Change_DeleteRole{DeleteRole: &permissionsv1.DeleteRoleRequest{Id: d.Role}}
	case d.Action == Remove:
		c.Change = &changesv1.Change_DeleteGroup{DeleteGroup: &accessv1.DeleteGroupRequest{Name: d.Group}}
	case scope != "":
		c.Change = &changesv1.Change_CreateScopedGroup{CreateScopedGroup: &accessv1.CreateScopedGroupRequest{Name: name, Scope: scope}}
	default:
		c.Change = &changesv1.Change_CreateGroup{CreateGroup: &accessv1.CreateGroupRequest{Name: d.Group}}
	}
	return &c
}

func listOf(name string) []string {
	if name == "" {
		return nil
	}
	return []string{name}
}
