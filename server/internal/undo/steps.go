package undo

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/conditions"
	"github.com/remit-io/remit/server/internal/convert"
)

// A Step is one change of an undo's transaction. It is authorized as if the caller made it alone.
type Step struct {
	Request proto.Message
	Until   int64
	// Body is the command itself, for what no request can say: the name with which a role or permission comes back, or the place of a
	// deleted one in a grant or role, which has no request.
	Body  fsm.Body
	units []*unit
}

// steps returns the steps of some units. With joins, one step has the neighbours that are of one grant or stop.
func (p *Plan) steps(units []*unit, joins bool) (steps []Step) {
	for len(units) > 0 {
		first, n := units[0], 1
		for ; joins && first.isItem() && n < min(len(units), fsm.MaxCallRights); n++ {
			if u := units[n]; u.Type != first.Type || u.Who != first.Who || u.On != first.On || u.want != first.want || u.phase != first.phase || !u.isItem() {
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

// isItem reports whether a request can list the unit's permission or role among others.
func (u *unit) isItem() bool {
	return u.Type == fsm.TypeGrant && !u.isDead || u.Type == fsm.TypeResourceStop && u.ID != fsm.ID{}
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
	case u.phase == marking:
		return nil
	case u.Type == fsm.TypeLink:
		return p.linkSteps(u)
	case gives && until == 0: // it has expired since the plan was made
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
	case u.Type == fsm.TypeResourceStop:
		return []Step{stopStep(units...)}
	case u.phase == ruling && u.with != nil:
		return p.ruleSteps(mapped(u.all(), p.withoutDisplaced), scope)
	case u.Type == fsm.TypeGroup:
		return either(&accessv1.CreateGroupRequest{Name: u.On, Description: d.description}, &accessv1.DeleteGroupRequest{Name: u.On})
	case u.Type == fsm.TypeDisplayName:
		return []Step{{Request: &changesv1.SetDisplayNameRequest{ResourceUri: u.On, DisplayName: d.name}}}
	case u.Type == fsm.TypePrincipalName:
		return []Step{{Request: &changesv1.SetPrincipalNameRequest{PrincipalId: u.Who, DisplayName: d.name}}}
	case u.Type == fsm.TypeResourceTypes:
		return []Step{{Request: &accessv1.SetResourceTypesRequest{ResourceTypes: convert.TypesMessage(d.types), Enforced: &d.enforced}}}
	case u.Type == fsm.TypeKey:
		return []Step{{Request: &organisationv1.InvalidateAPIKeyRequest{Id: u.ID.String()}}}
	}
	return slices.Concat(mapped(u.all(), func(u *unit) []Step { return p.definitionSteps(p.withoutDisplaced(u), scope) })...)
}

// stopStep places or lifts the stop of all permissions, or those of some, for one principal and resource.
func stopStep(units ...*unit) Step {
	u, ids := units[0], []string(nil)
	if u.ID != (fsm.ID{}) {
		ids = mapped(units, func(u *unit) string { return u.ID.String() })
	}
	if u.gives() {
		return Step{Request: &accessv1.StopOnResourceRequest{PrincipalId: u.Who, Everyone: u.Who == fsm.Everyone, ResourceUri: u.On, Permissions: ids}}
	}
	return Step{Request: &accessv1.StartOnResourceRequest{
		PrincipalId: u.Who, Everyone: u.Who == fsm.Everyone, ResourceUri: u.On, Permissions: ids, KeepLimited: ids == nil,
	}}
}

// definitionSteps restores a role or permission, or deletes it.
func (p *Plan) definitionSteps(u *unit, scope fsm.Scope) (steps []Step) {
	id, have, want, isRole := u.ID.String(), u.have.definition(), u.want.definition(), u.Type == fsm.TypeRole
	add := func(request proto.Message, body fsm.Body) []Step {
		return append(steps, Step{Request: request, Body: body})
	}
	switch {
	case !u.want.exists() && isRole:
		return add(&permissionsv1.DeleteRoleRequest{Id: id}, nil)
	case !u.want.exists() && u.isSplit():
		return add(&permissionsv1.DeletePermissionRequest{Name: id}, &fsm.UnsplitPermission{Scope: scope, ID: u.ID})
	case !u.want.exists():
		return add(&permissionsv1.DeletePermissionRequest{Name: id}, nil)
	case !u.have.exists() && !isRole:
		return add(&changesv1.UndeleteRequest{Id: id}, &fsm.UndeletePermission{
			Scope: scope, ID: u.ID, Name: want.name, Description: want.description, Sensitive: want.sensitive, Rules: want.rules(),
		})
	case !isRole:
		return permissionSteps(u.ID, have, want)
	case !u.have.exists():
		steps = add(&changesv1.UndeleteRequest{Id: id}, &fsm.UndeleteRole{Scope: scope, ID: u.ID, Name: want.name, Description: want.description})
		have = u.last.before.definition()
		have.name, have.description = want.name, want.description
	}
	if gained, lost := p.deletedDifference(have, want); len(gained)+len(lost) > 0 {
		steps = add(nil, &fsm.ChangeDeletedInRole{Scope: scope, Role: u.ID, Add: gained, Remove: lost})
	}
	var tenantGrantable *bool
	if have.tenantGrantable != want.tenantGrantable {
		tenantGrantable = &want.tenantGrantable
	}
	update := func(includes idSet) proto.Message {
		return &permissionsv1.UpdateRoleRequest{
			Id: id, Name: want.name, Description: want.description, Permissions: want.permissions.ids(), IncludedRoles: &permissionsv1.IncludedRoles{Roles: includes.ids()},
			TenantGrantable: tenantGrantable,
		}
	}
	if want.roles != "" && len(want.permissions.without(have.permissions)) > 0 {
		steps = add(update(""), nil) // a permission that an included role has would not become the role's own
	}
	hadConditions := have.conditions
	if have.conditions = want.conditions; have != want { // even if only in a dormant one, which an earlier step may have undeleted
		steps = add(update(want.roles), nil)
	}
	if hadConditions != want.conditions {
		quoted := conditions.FormatAll(want.conditionList())
		steps = add(&accessv1.SetRoleConditionsRequest{Role: id, Conditions: quoted, Always: want.conditions == ""}, nil)
	}
	return steps
}

// deletedDifference returns what a role gains and loses that may be deleted when it is written.
func (p *Plan) deletedDifference(have, want definition) (gained, lost []fsm.ID) {
	all := func(d definition) idSet { return d.permissions + " " + d.roles + " " + d.dormant }
	wanted := string(all(want))
	return parseIDs(want.dormant.without(all(have))), slices.DeleteFunc(parseIDs(all(have).ids()), func(id fsm.ID) bool {
		_, isSelected := p.definitions[id]
		return !isSelected && p.exists(id) || strings.Contains(wanted, id.String())
	})
}

// permissionSteps changes an existing permission from one definition to another.
func permissionSteps(id fsm.ID, have, want definition) (steps []Step) {
	if have.name != want.name || have.description != want.description || have.sensitive != want.sensitive {
		steps = append(steps, Step{Request: &permissionsv1.UpdatePermissionRequest{
			Name: id.String(), NewName: want.name, Description: want.description, Sensitive: &want.sensitive,
		}})
	}
	if have.requirements == want.requirements && have.reserved == want.reserved {
		return steps
	}
	message := func(r fsm.RequiredPermission) *permissionsv1.Requirement {
		return conditions.Stored(r).ByID().Message()
	}
	return append(steps, Step{Request: &accessv1.UpdatePermissionRulesRequest{
		Permission: id.String(), Reserved: &want.reserved,
		AddRequirements:    mapped(want.requirements.without(have.requirements), message),
		RemoveRequirements: mapped(have.requirements.without(want.requirements), message),
	}})
}

// ruleSteps restores permissions, stops and scoped roles that depend on each other. It removes all that goes before it adds anything, so that no step
// meets a cycle, a limit, a name that is taken or a permission that is in use.
func (p *Plan) ruleSteps(units []*unit, scope fsm.Scope) []Step {
	var lifted, deleted, renamed, undeleted, roles, added, stopped []Step
	wantedNames := map[string]fsm.ID{}
	for _, u := range units {
		wantedNames[u.want.definition().name] = u.ID
	}
	for _, u := range requiredFirst(units) {
		switch have, want := u.have.definition(), u.want.definition(); {
		case u.Type == fsm.TypeResourceStop && u.gives():
			stopped = append(stopped, stopStep(u))
		case u.Type == fsm.TypeResourceStop:
			lifted = append(lifted, stopStep(u))
		case u.Type == fsm.TypeRole:
			roles = append(roles, p.definitionSteps(u, scope)...)
		case !u.want.exists():
			deleted = append(deleted, p.definitionSteps(u, scope)...)
		case !u.have.exists():
			undeleted = append(undeleted, p.definitionSteps(u, scope)...)
		default:
			bare := have
			bare.reserved = have.reserved && want.reserved
			if bare.requirements = have.requirements.sharedWith(want.requirements); have.name != want.name && wantedNames[have.name] != (fsm.ID{}) {
				bare.name = temporaryName(u.ID)
			}
			named := want
			named.requirements, named.reserved = bare.requirements, bare.reserved
			lifted, renamed = append(lifted, permissionSteps(u.ID, have, bare)...), append(renamed, permissionSteps(u.ID, bare, named)...)
			added = append(added, permissionSteps(u.ID, named, want)...)
		}
	}
	slices.Reverse(deleted)
	return slices.Concat(lifted, deleted, renamed, undeleted, roles, added, stopped)
}

// requiredFirst orders the permissions that are deleted, and those that are undeleted, so that each comes after those that it requires.
func requiredFirst(units []*unit) (ordered []*unit) {
	permissions, seen := map[fsm.ID]*unit{}, map[*unit]bool{}
	for _, u := range units {
		if u.Type == fsm.TypePermission && u.have.exists() != u.want.exists() {
			permissions[u.ID] = u
		}
	}
	var visit func(u *unit)
	visit = func(u *unit) {
		if u == nil || seen[u] {
			return
		}
		seen[u] = true
		for _, id := range longer(u.have, u.want).definition().requirements.ids() {
			if required := permissions[id]; required != nil && required.gives() == u.gives() && permissions[u.ID] == u {
				visit(required)
			}
		}
		ordered = append(ordered, u)
	}
	for _, u := range units {
		visit(u)
	}
	return ordered
}
