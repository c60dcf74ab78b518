package undo

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// A Step is one change of an undo's transaction. It is authorized as if the caller made it alone.
type Step struct {
	Request proto.Message
	Until   int64
	// Body is the command itself, for what no request can say: the name with which a role or permission comes back, or the grant of a
	// deleted one, which has no request.
	Body  fsm.Body
	units []*unit
}

// steps returns the steps of some units. With joins, one step has the neighbours that are of one grant.
func (p *Plan) steps(units []*unit, joins bool) (steps []Step) {
	for len(units) > 0 {
		first, n := units[0], 1
		for ; joins && first.Type == fsm.TypeGrant && !first.isDead && n < min(len(units), fsm.MaxCallRights); n++ {
			if u := units[n]; u.Who != first.Who || u.On != first.On || u.want != first.want || u.phase != first.phase || u.isDead {
				break
			}
		}
		for _, step := range p.stepsOf(units[:n]) {
			step.units = units[:n]
			steps = append(steps, step)
		}
		units = units[n:]
	}
	return steps
}

func (p *Plan) stepsOf(units []*unit) []Step {
	u := units[0]
	gives, until, scope := u.gives(), p.live(u.want).until, fsm.Scope{Organisation: p.Viewer.Organisation.ID, Project: p.Project.ID}
	either := func(give, take proto.Message) []Step {
		if !gives && (!u.want.exists() || u.Type != fsm.TypeGroup) {
			give = take
		}
		return []Step{{Request: give, Until: until % never}}
	}
	switch d := u.want.definition(); {
	case u.phase == marking, gives && until == 0: // or it has expired since the plan was made
		return nil
	case u.isDead:
		return []Step{{Body: &fsm.ChangeDeletedGrant{Scope: scope, Principal: u.Who, URI: u.On, ID: u.ID, Revoked: !gives}, Until: until % never}}
	case u.Type == fsm.TypeGrant:
		ids := map[bool][]string{}
		for _, u := range units {
			ids[p.isRole[u.ID]] = append(ids[p.isRole[u.ID]], u.ID.String())
		}
		grant := &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
			UserId: u.Who, Everyone: u.Who == fsm.Everyone, ResourceUri: u.On, Permissions: ids[false], Roles: ids[true],
		}
		return either(grant, &permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{
			UserId: u.Who, Everyone: grant.Everyone, ResourceUri: u.On, Permissions: ids[false], Roles: ids[true],
		})
	case u.Type == fsm.TypeMembership:
		return either(&accessv1.AddGroupMembersRequest{Name: u.On, Members: []string{u.Who}}, &accessv1.RemoveGroupMembersRequest{Name: u.On, Members: []string{u.Who}})
	case u.Type == fsm.TypeResource:
		return either(&changesv1.CloseResourceRequest{ResourceUri: u.On}, &changesv1.OpenResourceRequest{ResourceUri: u.On})
	case u.Type == fsm.TypePrincipal:
		return either(&accessv1.StopPrincipalRequest{PrincipalId: u.Who}, &accessv1.StartPrincipalRequest{PrincipalId: u.Who})
	case u.Type == fsm.TypeGroup:
		return either(&accessv1.CreateGroupRequest{Name: u.On, Description: d.description}, &accessv1.DeleteGroupRequest{Name: u.On})
	case u.Type == fsm.TypeDisplayName:
		return []Step{{Request: &changesv1.SetDisplayNameRequest{ResourceUri: u.On, DisplayName: d.name}}}
	case u.Type == fsm.TypeKey:
		return []Step{{Request: &organisationv1.InvalidateAPIKeyRequest{Id: u.ID.String()}}}
	case u.Type == fsm.TypeLink:
		return linkSteps(u)
	}
	return slices.Concat(mapped(u.all(), func(u *unit) []Step { return definitionSteps(u, scope) })...)
}

// linkSteps pairs the links that a resource loses with those that it gets, as moves.
func linkSteps(u *unit) (steps []Step) {
	parents := map[bool][]string{}
	for _, link := range u.all() {
		parents[link.gives()] = append(parents[link.gives()], link.Who)
	}
	from, to := parents[false], parents[true]
	for ; len(from) > len(to); from = from[1:] {
		steps = append(steps, Step{Request: &changesv1.UnlinkResourceRequest{ResourceUri: u.On, ParentUri: from[0]}})
	}
	for i, parent := range to {
		link := &changesv1.LinkResourceRequest{ResourceUri: u.On, ParentUri: parent}
		if steps = append(steps, Step{Request: link}); i < len(from) {
			link.PreviousParentUri = &from[i]
		}
	}
	return steps
}

// definitionSteps restores a role or permission, or deletes it.
func definitionSteps(u *unit, scope fsm.Scope) (steps []Step) {
	id, have, want, isRole := u.ID.String(), u.have.definition(), u.want.definition(), u.Type == fsm.TypeRole
	add := func(request proto.Message, body fsm.Body) []Step {
		return append(steps, Step{Request: request, Body: body})
	}
	switch {
	case !u.want.exists() && isRole:
		return add(&permissionsv1.DeleteRoleRequest{Id: id}, nil)
	case !u.want.exists():
		return add(&permissionsv1.DeletePermissionRequest{Name: id}, nil)
	case !u.have.exists() && !isRole:
		return add(&changesv1.UndeleteRequest{Id: id}, &fsm.UndeletePermission{Scope: scope, ID: u.ID, Name: want.name, Description: want.description, Sensitive: want.sensitive})
	case !isRole:
		return add(&permissionsv1.UpdatePermissionRequest{Name: id, NewName: want.name, Description: want.description, Sensitive: &want.sensitive}, nil)
	case !u.have.exists():
		steps = add(&changesv1.UndeleteRequest{Id: id}, &fsm.UndeleteRole{Scope: scope, ID: u.ID, Name: want.name, Description: want.description})
		have = u.last.before.definition()
		have.name, have.description = want.name, want.description
	}
	update := func(includes idSet) proto.Message {
		return &permissionsv1.UpdateRoleRequest{
			Id: id, Name: want.name, Description: want.description, Permissions: want.permissions.ids(), IncludedRoles: &permissionsv1.IncludedRoles{Roles: includes.ids()},
		}
	}
	if want.roles != "" && len(want.permissions.without(have.permissions)) > 0 {
		steps = add(update(""), nil) // a permission that an included role has would not become the role's own
	}
	conditions := have.conditions
	if have.conditions = want.conditions; have != want {
		steps = add(update(want.roles), nil)
	}
	if conditions != want.conditions {
		steps = add(&accessv1.SetRoleConditionsRequest{Role: id, Conditions: want.conditionList(), Always: want.conditions == ""}, nil)
	}
	return steps
}
