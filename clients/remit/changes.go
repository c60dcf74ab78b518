package remit

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// A Change is a write that [Client.Apply] accepts, such as [Grant].
type Change interface{ message() *changesv1.Change }

// ChangeMessages returns changes as API messages, for example for a call through [Client.Conn].
func ChangeMessages(changes []Change) []*changesv1.Change { return mapSlice(changes, Change.message) }

// ValidateChanges returns the errors that the client finds without a node, such as a stop without a principal.
// [Client.Apply] calls it.
func ValidateChanges(changes []Change) error {
	for i, change := range changes {
		c, ok := change.(interface{ validate() *Error })
		if !ok {
			continue
		}
		if err := c.validate(); err != nil {
			if len(changes) > 1 {
				err.with("change", strconv.Itoa(i+1)).Message = fmt.Sprintf("change %d: %s", i+1, err.Message)
			}
			return err
		}
	}
	return nil
}

// Grant grants permissions and roles on a resource and everything below it. A * segment is a wildcard that
// matches any single segment.
type Grant struct {
	Principal   string // a user, a service or a group, such as "group:staff"
	Everyone    bool   // grant to everyone instead of a principal
	Resource    string
	Permissions []string
	Roles       []string
	Until       time.Time // the expiry time, or zero for no expiry
}

// Revoke revokes permissions and roles that were granted on exactly this resource.
type Revoke struct {
	Principal   string
	Everyone    bool
	Resource    string
	Permissions []string
	Roles       []string
}

// CreatePermission creates a permission, or replaces its description.
type CreatePermission struct{ Name, Description string }

// UpdatePermission replaces the description of a permission, and renames it if NewName is set.
type UpdatePermission struct{ Name, NewName, Description string }

// DeletePermission deletes a permission, if it exists, and removes it from all roles and grants.
type DeletePermission struct{ Name string }

// CreateRole creates a role, or replaces its whole definition except its conditions.
type CreateRole struct {
	Name, Description string
	Permissions       []string
	Roles             []string // the roles that it includes
}

// CreateScopedRole creates a role that can be granted and included only on or below a resource, its scope, or
// replaces that role's definition except its conditions. Other changes take its full name: see [ScopedName].
type CreateScopedRole struct {
	Scope             string // such as /ws/1
	Name, Description string // the name within the scope, such as reviewer
	Permissions       []string
	Roles             []string // the full names of the roles that it includes
}

// UpdateRole replaces the whole definition of an existing role except its conditions. Its grants remain.
type UpdateRole struct {
	Name        string // the full name or ID
	NewName     string // the new full name, in the same scope, or empty to keep it
	Description string
	Permissions []string
	Roles       []string // the roles that it includes
}

// DeleteRole deletes a role, if it exists, and removes it from all grants. It takes the full name or ID.
type DeleteRole struct{ Name string }

// SetRoleConditions replaces the conditions of a role, such as "amount <= 500". A role without conditions
// always applies.
type SetRoleConditions struct {
	Role       string
	Conditions []string
}

// CreateGroup creates a group, or replaces its description. The name must start with "group:".
type CreateGroup struct{ Name, Description string }

// CreateScopedGroup creates a group that can receive grants and be nested only on or below a resource, its
// scope, or replaces that group's description. The name must start with "group:". Other changes take its full
// name: see [ScopedName].
type CreateScopedGroup struct{ Scope, Name, Description string }

// DeleteGroup deletes a group, if it exists, with its memberships and grants. It takes the full name.
type DeleteGroup struct{ Name string }

// AddMembers adds principals to a group.
type AddMembers struct {
	Group   string
	Members []string
	Until   time.Time // the expiry time of the memberships, or zero for no expiry
}

// RemoveMembers removes principals from a group.
type RemoveMembers struct {
	Group   string
	Members []string
}

// RemovePrincipalFromResource is [Client.RemovePrincipalFromResource] as part of a transaction, which removes
// up to about 1,000 grants and memberships. If more remain, [Client.Apply] reports [RemovalIncomplete].
type RemovePrincipalFromResource struct{ Principal, Resource string }

// RemovePrincipal is [Client.RemovePrincipal] as part of a transaction. See [RemovalIncomplete].
type RemovePrincipal struct{ Principal string }

// RemoveResource is [Client.RemoveResource] as part of a transaction. See [RemovalIncomplete].
type RemoveResource struct{ Resource string }

// RemoveResourceAndStops is a [RemoveResource] that also lifts the stops there, like the option [RemoveStops].
type RemoveResourceAndStops struct{ Resource string }

// MoveResource is [Client.MoveResource] as part of a transaction. See [RemovalIncomplete].
type MoveResource struct{ From, To string }

// CloseResource blocks inheritance at a resource, so that only grants on or below it apply there.
type CloseResource struct{ Resource string }

// OpenResource reopens a closed resource, so that it inherits grants from its ancestors again.
type OpenResource struct{ Resource string }

// LinkResource makes a resource, and everything below it, also inherit from a parent. A resource can have 1,000
// parents, and links cannot form a cycle. For limits or an expiry, use [PutLink].
type LinkResource struct {
	Resource, Parent string
	// PreviousParent, if set, is unlinked in the same write, which makes this a move. If it is not a parent,
	// the change fails with LINK_NOT_FOUND, and if a link to it has limits or expires, with LINK_LIMITED.
	PreviousParent string
}

// UnlinkResource removes all links from a resource to a parent, whatever their limits are. See also [DeleteLink].
type UnlinkResource struct{ Resource, Parent string }

// SetDisplayName sets the name by which people find a resource. An empty name removes it.
type SetDisplayName struct{ Resource, Name string }

// SetPrincipalName sets the display name by which people find a user or a service. An empty name removes it, and so
// does [RemovePrincipal].
type SetPrincipalName struct{ Principal, Name string }

// StopPrincipal suspends a principal, so that all checks for it are denied. Apply it with [Everywhere] to
// wait until it is in effect on all nodes.
type StopPrincipal struct{ Principal string }

// StartPrincipal lifts the stop on a principal.
type StartPrincipal struct{ Principal string }

func until(end time.Time) *string {
	if end.IsZero() {
		return nil
	}
	return new(end.UTC().Format(time.RFC3339Nano))
}

func (c Grant) message() *changesv1.Change {
	return &changesv1.Change{Until: until(c.Until), Change: &changesv1.Change_Grant{Grant: &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
		UserId: c.Principal, Everyone: c.Everyone, ResourceUri: c.Resource, Permissions: c.Permissions, Roles: c.Roles,
	}}}
}

func (c Revoke) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_Revoke{Revoke: &permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{
		UserId: c.Principal, Everyone: c.Everyone, ResourceUri: c.Resource, Permissions: c.Permissions, Roles: c.Roles,
	}}}
}

func (c CreatePermission) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_CreatePermission{
		CreatePermission: &permissionsv1.CreatePermissionRequest{Name: c.Name, Description: c.Description},
	}}
}

func (c CreateRole) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_CreateRole{CreateRole: &permissionsv1.CreateRoleRequest{
		Name: c.Name, Description: c.Description, Permissions: c.Permissions, IncludedRoles: &permissionsv1.IncludedRoles{Roles: c.Roles},
	}}}
}

func (c CreateScopedRole) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_CreateScopedRole{CreateScopedRole: &accessv1.CreateScopedRoleRequest{
		Scope: c.Scope, Name: c.Name, Description: c.Description, Permissions: c.Permissions, IncludedRoles: &permissionsv1.IncludedRoles{Roles: c.Roles},
	}}}
}

func (c SetRoleConditions) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_SetRoleConditions{
		SetRoleConditions: &accessv1.SetRoleConditionsRequest{Role: c.Role, Conditions: c.Conditions, Always: len(c.Conditions) == 0},
	}}
}

func (c CreateGroup) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_CreateGroup{CreateGroup: &accessv1.CreateGroupRequest{Name: c.Name, Description: c.Description}}}
}

func (c CreateScopedGroup) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_CreateScopedGroup{
		CreateScopedGroup: &accessv1.CreateScopedGroupRequest{Scope: c.Scope, Name: c.Name, Description: c.Description},
	}}
}

func (c AddMembers) message() *changesv1.Change {
	return &changesv1.Change{Until: until(c.Until), Change: &changesv1.Change_AddMembers{
		AddMembers: &accessv1.AddGroupMembersRequest{Name: c.Group, Members: c.Members},
	}}
}

func (c RemoveMembers) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_RemoveMembers{RemoveMembers: &accessv1.RemoveGroupMembersRequest{Name: c.Group, Members: c.Members}}}
}

func (c RemovePrincipalFromResource) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_RemovePrincipalFromResource{
		RemovePrincipalFromResource: &changesv1.RemovePrincipalFromResourceRequest{PrincipalId: c.Principal, ResourceUri: c.Resource},
	}}
}

func (c CloseResource) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_CloseResource{CloseResource: &changesv1.CloseResourceRequest{ResourceUri: c.Resource}}}
}

func (c OpenResource) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_OpenResource{OpenResource: &changesv1.OpenResourceRequest{ResourceUri: c.Resource}}}
}

func (c StopPrincipal) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_StopPrincipal{StopPrincipal: &accessv1.StopPrincipalRequest{PrincipalId: c.Principal}}}
}

func (c StartPrincipal) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_StartPrincipal{StartPrincipal: &accessv1.StartPrincipalRequest{PrincipalId: c.Principal}}}
}

func (c LinkResource) message() *changesv1.Change {
	request := &changesv1.LinkResourceRequest{ResourceUri: c.Resource, ParentUri: c.Parent}
	if c.PreviousParent != "" {
		request.PreviousParentUri = &c.PreviousParent
	}
	return &changesv1.Change{Change: &changesv1.Change_LinkResource{LinkResource: request}}
}

func (c UnlinkResource) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_UnlinkResource{
		UnlinkResource: &changesv1.UnlinkResourceRequest{ResourceUri: c.Resource, ParentUri: c.Parent},
	}}
}

func (c SetDisplayName) message() *changesv1.Change {
	name := strings.ToValidUTF8(c.Name, "") // a request cannot carry half of a character, as slicing leaves it
	return &changesv1.Change{Change: &changesv1.Change_SetDisplayName{
		SetDisplayName: &changesv1.SetDisplayNameRequest{ResourceUri: c.Resource, DisplayName: name},
	}}
}

func (c SetPrincipalName) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_SetPrincipalName{
		SetPrincipalName: &changesv1.SetPrincipalNameRequest{PrincipalId: c.Principal, DisplayName: strings.ToValidUTF8(c.Name, "")},
	}}
}

func (c UpdatePermission) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_UpdatePermission{
		UpdatePermission: &permissionsv1.UpdatePermissionRequest{Name: c.Name, NewName: c.NewName, Description: c.Description},
	}}
}

func (c DeletePermission) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_DeletePermission{
		DeletePermission: &permissionsv1.DeletePermissionRequest{Name: c.Name},
	}}
}

func (c UpdateRole) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_UpdateRole{
		UpdateRole: &permissionsv1.UpdateRoleRequest{
			Id: c.Name, Name: c.NewName, Description: c.Description, Permissions: c.Permissions, IncludedRoles: &permissionsv1.IncludedRoles{Roles: c.Roles},
		},
	}}
}

func (c DeleteRole) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_DeleteRole{
		DeleteRole: &permissionsv1.DeleteRoleRequest{Id: c.Name},
	}}
}

func (c DeleteGroup) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_DeleteGroup{
		DeleteGroup: &accessv1.DeleteGroupRequest{Name: c.Name},
	}}
}

func (c RemovePrincipal) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_RemovePrincipal{
		RemovePrincipal: &changesv1.RemovePrincipalRequest{PrincipalId: c.Principal},
	}}
}

func (c RemoveResource) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_RemoveResource{
		RemoveResource: &changesv1.RemoveResourceRequest{ResourceUri: c.Resource},
	}}
}

func (c RemoveResourceAndStops) message() *changesv1.Change {
	m := RemoveResource(c).message()
	m.GetRemoveResource().RemoveStops = true
	return m
}

func (c MoveResource) message() *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_MoveResource{
		MoveResource: &changesv1.MoveResourceRequest{ResourceUri: c.From, NewResourceUri: c.To},
	}}
}
