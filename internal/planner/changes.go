package planner

import (
	"cmp"
	"slices"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/conditions"
)

// Limits says how many grants or memberships one change may combine. Other kinds are never combined.
type Limits map[Kind]int

// Changes returns what to send to a node, and the first difference of each change. Among adjacent differences of one list, it puts those
// that take access away first, and combines those with the same expiry.
func Changes(all []*Difference, limits Limits) (changes []*changesv1.Change, sources []*Difference) {
	type combination struct {
		change *changesv1.Change
		size   int
	}
	for n := 0; len(all) > 0; all = all[n:] {
		if n = slices.IndexFunc(all, func(d *Difference) bool { return d.List() != all[0].List() }); n < 0 {
			n = len(all)
		}
		for _, restricts := range [...]bool{true, false} {
			open := map[Expiry]combination{}
			for _, d := range all[:n] {
				switch last := open[d.Until]; {
				case d.Restricts() != restricts || d.isImplied:
				case last.size > 0 && last.size < limits[d.Kind]:
					AddTo(last.change, d.Record)
					open[d.Until] = combination{last.change, last.size + 1}
				case d.Kind == Role && d.Action != Remove:
					for _, change := range d.roleChanges() {
						changes, sources = append(changes, change), append(sources, d)
					}
				default:
					change := d.Change()
					changes, sources, open[d.Until] = append(changes, change), append(sources, d), combination{change, 1}
				}
			}
		}
	}
	return changes, sources
}

// AddTo adds a grant or a membership to a change of its list.
func AddTo(change *changesv1.Change, r Record) {
	var names, roles *[]string
	switch c := change.Change.(type) {
	case *changesv1.Change_Grant:
		names, roles = &c.Grant.Permissions, &c.Grant.Roles
	case *changesv1.Change_Revoke:
		names, roles = &c.Revoke.Permissions, &c.Revoke.Roles
	case *changesv1.Change_AddMembers:
		names, r.Name = &c.AddMembers.Members, r.Principal
	case *changesv1.Change_RemoveMembers:
		names, r.Name = &c.RemoveMembers.Members, r.Principal
	default:
		return
	}
	if r.IsRole {
		names = roles
	}
	*names = append(*names, r.Name)
}

// Change returns the change for any difference but the definition of a role, which can take two.
func (d *Difference) Change() *changesv1.Change {
	c, who, wanted := &changesv1.Change{}, cli.Holder(d.Principal), cmp.Or(d.Definition, undefined)
	switch restricts := d.Restricts(); {
	case d.Kind == Grant && restricts:
		c.Change = &changesv1.Change_Revoke{Revoke: &permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{
			UserId: who.GetPrincipalId(), Everyone: who.GetEveryone(), ResourceUri: d.Resource,
		}}
	case d.Kind == Grant:
		c.Change = &changesv1.Change_Grant{Grant: &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
			UserId: who.GetPrincipalId(), Everyone: who.GetEveryone(), ResourceUri: d.Resource,
		}}
	case d.Kind == Membership && restricts:
		c.Change = &changesv1.Change_RemoveMembers{RemoveMembers: &accessv1.RemoveGroupMembersRequest{Name: d.Name}}
	case d.Kind == Membership:
		c.Change = &changesv1.Change_AddMembers{AddMembers: &accessv1.AddGroupMembersRequest{Name: d.Name}}
	case d.Kind == Link:
		c = d.linkChange()
	case d.Action == Close:
		c.Change = &changesv1.Change_CloseResource{CloseResource: &changesv1.CloseResourceRequest{ResourceUri: d.Resource}}
	case d.Action == Open:
		c.Change = &changesv1.Change_OpenResource{OpenResource: &changesv1.OpenResourceRequest{ResourceUri: d.Resource}}
	case d.Kind == StoppedOn || d.Kind == Requirement || d.Kind == Reserved:
		return d.ruleChange()
	case d.Action == Stop:
		c.Change = &changesv1.Change_StopPrincipal{StopPrincipal: &accessv1.StopPrincipalRequest{PrincipalId: d.Principal}}
	case d.Action == Start:
		c.Change = &changesv1.Change_StartPrincipal{StartPrincipal: &accessv1.StartPrincipalRequest{PrincipalId: d.Principal}}
	case d.Kind == DisplayName:
		c.Change = &changesv1.Change_SetDisplayName{SetDisplayName: &changesv1.SetDisplayNameRequest{ResourceUri: d.Resource, DisplayName: d.DisplayName}}
	case d.Kind == PrincipalName:
		c.Change = &changesv1.Change_SetPrincipalName{SetPrincipalName: &changesv1.SetPrincipalNameRequest{PrincipalId: d.Principal, DisplayName: d.DisplayName}}
	case d.Kind == Role:
		c.Change = &changesv1.Change_DeleteRole{DeleteRole: &permissionsv1.DeleteRoleRequest{Id: cmp.Or(d.StoredDefinition.ID, d.Name)}}
	case d.Kind == Permission && restricts:
		c.Change = &changesv1.Change_DeletePermission{DeletePermission: &permissionsv1.DeletePermissionRequest{Name: d.Name}}
	case d.Kind == Permission:
		request := &permissionsv1.CreatePermissionRequest{Name: d.Name, Description: wanted.Description}
		if wanted.Sensitive != cmp.Or(d.StoredDefinition, undefined).Sensitive {
			request.Sensitive = new(wanted.Sensitive)
		}
		c.Change = &changesv1.Change_CreatePermission{CreatePermission: request}
	case restricts:
		c.Change = &changesv1.Change_DeleteGroup{DeleteGroup: &accessv1.DeleteGroupRequest{Name: d.Name}}
	default:
		c.Change = &changesv1.Change_CreateGroup{CreateGroup: &accessv1.CreateGroupRequest{Name: d.Name, Description: wanted.Description}}
		if name, scope := index.SplitScopedName(d.Name); scope != "" && !wanted.IsUnscoped {
			c.Change = &changesv1.Change_CreateScopedGroup{CreateScopedGroup: &accessv1.CreateScopedGroupRequest{
				Name: name, Scope: scope, Description: wanted.Description,
			}}
		}
	}
	if AddTo(c, d.Record); !d.Until.IsZero() {
		c.Until = new(d.Until.String())
	}
	return c
}

func (d *Difference) roleChanges() (all []*changesv1.Change) {
	role, was := d.Definition, cmp.Or(d.StoredDefinition, undefined)
	isSameRecord := role.HasSameContent(was) && role.Description == was.Description && role.TenantGrantable == was.TenantGrantable
	if d.Action != Update || !isSameRecord {
		// A node ignores a new permission that the role inherits, but keeps one that it had before.
		if role.KeepsOwn && len(role.Includes) > 0 && len(role.Permissions.Minus(was.Permissions)) > 0 {
			all = append(all, d.putRole(nil))
		}
		all = append(all, d.putRole(role.Includes))
	}
	if !slices.Equal(role.Conditions, was.Conditions) {
		written := role.WrittenConditions
		if !slices.Equal(SetOf(written), role.Conditions) { // as in an intermediate definition
			written = role.Conditions
		}
		set := &changesv1.Change{Change: &changesv1.Change_SetRoleConditions{SetRoleConditions: &accessv1.SetRoleConditionsRequest{
			Role: d.Name, Conditions: conditions.FormatAll(written), Always: len(written) == 0,
		}}}
		if d.Action == Widen { // so that the new content is never subject to the old conditions alone
			return slices.Insert(all, 0, set)
		}
		all = append(all, set)
	}
	return all
}

func (d *Difference) putRole(included []string) *changesv1.Change {
	role := d.Definition
	includes := &permissionsv1.IncludedRoles{Roles: included} // also if there are none, so that others go
	if name, scope := index.SplitScopedName(d.Name); scope != "" && !role.IsUnscoped {
		return &changesv1.Change{Change: &changesv1.Change_CreateScopedRole{CreateScopedRole: &accessv1.CreateScopedRoleRequest{
			Name: name, Scope: scope, Description: role.Description, Permissions: role.Permissions, IncludedRoles: includes,
		}}}
	}
	request := &permissionsv1.CreateRoleRequest{Name: d.Name, Description: role.Description, Permissions: role.Permissions, IncludedRoles: includes}
	if role.TenantGrantable != cmp.Or(d.StoredDefinition, undefined).TenantGrantable {
		request.TenantGrantable = new(role.TenantGrantable)
	}
	return &changesv1.Change{Change: &changesv1.Change_CreateRole{CreateRole: request}}
}
