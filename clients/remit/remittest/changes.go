package remittest

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/index"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// apply makes a change. After an error, the state is of no use. The result has what a client looks at: that nothing more is to be removed.
func (s *state) apply(change *changesv1.Change) (*changesv1.Result, error) {
	end, result, err := never, &changesv1.Result{}, error(nil)
	if change.Until != nil {
		if end, err = time.Parse(time.RFC3339, *change.Until); err != nil || !end.After(time.Now()) {
			return nil, refuse(codes.InvalidArgument, "INVALID_END", "the expiry %s is in the past: choose a later time", *change.Until)
		}
	}
	switch c := change.Change.(type) {
	case *changesv1.Change_CreatePermission:
		err = s.createPermission(c.CreatePermission.Name)
	case *changesv1.Change_CreateRole:
		err = s.createRole(c.CreateRole.Name, c.CreateRole)
	case *changesv1.Change_CreateScopedRole:
		r := c.CreateScopedRole
		err = s.createScoped(r.Name, r.Scope, func(name string) error { return s.createRole(name, r) })
	case *changesv1.Change_SetRoleConditions:
		err = s.setConditions(c.SetRoleConditions.Role, c.SetRoleConditions.Conditions)
	case *changesv1.Change_Grant:
		err = s.eachGrant(c.Grant, func(g grant) error { extend(s.grants, g, end); return s.requireGrantInScope(g) })
	case *changesv1.Change_Revoke:
		err = s.eachGrant(c.Revoke, func(g grant) error { delete(s.grants, g); return nil })
	case *changesv1.Change_CreateGroup:
		err = s.createGroup(c.CreateGroup.Name, c.CreateGroup.Description)
	case *changesv1.Change_CreateScopedGroup:
		g := c.CreateScopedGroup
		err = s.createScoped(g.Name, g.Scope, func(name string) error { return s.createGroup(name, g.Description) })
	case *changesv1.Change_AddMembers:
		err = s.eachMember(c.AddMembers.Name, c.AddMembers.Members, func(m membership) error { return s.join(m, end) })
	case *changesv1.Change_RemoveMembers:
		err = s.eachMember(c.RemoveMembers.Name, c.RemoveMembers.Members, func(m membership) error { delete(s.members, m); return nil })
	case *changesv1.Change_CloseResource:
		err = s.setClosed(c.CloseResource.ResourceUri, true)
	case *changesv1.Change_OpenResource:
		err = s.setClosed(c.OpenResource.ResourceUri, false)
	case *changesv1.Change_LinkResource:
		err = s.link(c.LinkResource)
	case *changesv1.Change_UnlinkResource:
		err = s.unlink(c.UnlinkResource.ResourceUri, c.UnlinkResource.ParentUri)
	case *changesv1.Change_SetDisplayName:
		err = s.setDisplayName(c.SetDisplayName.ResourceUri, c.SetDisplayName.DisplayName)
	case *changesv1.Change_StopPrincipal:
		err = s.setStopped(c.StopPrincipal.PrincipalId, true)
	case *changesv1.Change_StartPrincipal:
		err = s.setStopped(c.StartPrincipal.PrincipalId, false)
	case *changesv1.Change_RemovePrincipal:
		err = s.removePrincipal(c.RemovePrincipal.PrincipalId)
		result.Result = &changesv1.Result_RemovePrincipal{RemovePrincipal: &changesv1.RemovePrincipalResponse{Removed: new(int32)}}
	case *changesv1.Change_RemovePrincipalFromResource:
		err = s.removePrincipalFrom(c.RemovePrincipalFromResource.PrincipalId, c.RemovePrincipalFromResource.ResourceUri)
		result.Result = &changesv1.Result_RemovePrincipalFromResource{
			RemovePrincipalFromResource: &changesv1.RemovePrincipalFromResourceResponse{Removed: new(int32)},
		}
	case *changesv1.Change_RemoveResource:
		err = s.removeResource(c.RemoveResource.ResourceUri)
		result.Result = &changesv1.Result_RemoveResource{RemoveResource: &changesv1.RemoveResourceResponse{Removed: new(int32)}}
	case *changesv1.Change_MoveResource:
		err = s.moveResource(c.MoveResource.ResourceUri, c.MoveResource.NewResourceUri)
		result.Result = &changesv1.Result_MoveResource{MoveResource: &changesv1.MoveResourceResponse{Moved: new(int32)}}
	default:
		err = refuse(codes.Unimplemented, "UNKNOWN_METHOD", "the fake does not support %T", c)
	}
	return result, err
}

// extend lets the later end count.
func extend[K comparable](ends map[K]time.Time, key K, end time.Time) {
	if end.After(ends[key]) {
		ends[key] = end
	}
}

// require fails unless permissions and roles exist.
func (s *state) require(permissions, roles []string) error {
	for _, name := range permissions {
		if !s.permissions[name] {
			return refuse(codes.NotFound, "PERMISSION_NOT_FOUND", "permission %q does not exist: start the fake with remit.CreatePermission", name)
		}
	}
	for _, name := range roles {
		if _, ok := s.roles[name]; !ok {
			return refuse(codes.NotFound, "ROLE_NOT_FOUND", "role %q does not exist: create it first with remit.CreateRole", name)
		}
	}
	return nil
}

func (s *state) createPermission(name string) error {
	if !permissionName.MatchString(name) || reservedName.MatchString(name) {
		return refuse(codes.InvalidArgument, "INVALID_NAME", "invalid permission name %q: expected a name such as document.read", name)
	}
	s.permissions[name] = true
	return nil
}

type roleDefinition interface {
	GetDescription() string
	GetPermissions() []string
	GetIncludedRoles() *permissionsv1.IncludedRoles
}

func (s *state) createRole(name string, r roleDefinition) error {
	old, includes := s.roles[name], r.GetIncludedRoles().GetRoles()
	err := cmp.Or(validateName(name), s.require(r.GetPermissions(), includes), s.validateScopedName(name))
	for _, included := range includes {
		err = cmp.Or(err, s.requireWithin(included, s.scopeOf(name)))
	}
	if err != nil {
		return err
	}
	if s.reaches(includes, func(other string) bool { return other == name }) {
		return refuse(codes.FailedPrecondition, "ROLE_IN_ITSELF", "role %q cannot include itself, directly or through another role", name)
	}
	// What comes unconditionally from included roles does not become its own.
	own := slices.DeleteFunc(slices.Clone(r.GetPermissions()), func(p string) bool {
		return s.rolesGive(includes, p, attributes{}) && !slices.Contains(old.permissions, p)
	})
	s.roles[name] = role{own, includes, old.conditions, r.GetDescription()}
	return nil
}

func (s *state) setConditions(name string, texts []string) error {
	if err := s.require(nil, []string{name}); err != nil {
		return err
	}
	r := s.roles[name]
	r.conditions = nil
	for _, text := range texts {
		c, err := parseCondition(text)
		if err != nil {
			return err
		}
		r.conditions = append(r.conditions, c)
	}
	s.roles[name] = r
	return nil
}

type grantOrRevoke interface {
	GetUserId() string
	GetEveryone() bool
	GetResourceUri() string
	GetPermissions() []string
	GetRoles() []string
}

func (s *state) eachGrant(r grantOrRevoke, do func(grant) error) error {
	principal, err := principalOf(r.GetUserId(), r.GetEveryone())
	pattern, wrong := resourceOf(index.ParsePattern(r.GetResourceUri()))
	if len(r.GetPermissions())+len(r.GetRoles()) == 0 {
		wrong = cmp.Or(wrong, refuse(codes.InvalidArgument, "INCOMPLETE_REQUEST", "at least one permission or role is required"))
	}
	for _, permission := range r.GetPermissions() {
		wrong = cmp.Or(wrong, do(grant{principal, pattern, permission, ""}))
	}
	for _, role := range r.GetRoles() {
		wrong = cmp.Or(wrong, do(grant{principal, pattern, "", role}))
	}
	return cmp.Or(s.require(r.GetPermissions(), r.GetRoles()), err, wrong)
}

func (s *state) createGroup(name, description string) error {
	s.groups[name] = description
	return cmp.Or(validateGroup(name), s.validateScopedName(name))
}

func (s *state) requireGroup(name string) error {
	if _, exists := s.groups[name]; !exists {
		return refuse(codes.NotFound, "GROUP_NOT_FOUND", "group %q does not exist: create it first with remit.CreateGroup", name)
	}
	return nil
}

func (s *state) eachMember(group string, members []string, do func(membership) error) error {
	err := cmp.Or(validateGroup(group), s.requireGroup(group))
	if len(members) == 0 {
		err = cmp.Or(err, refuse(codes.InvalidArgument, "INCOMPLETE_REQUEST", "at least one member is required"))
	}
	for _, member := range members {
		err = cmp.Or(err, validateName(member), do(membership{member, group}))
	}
	return err
}

func (s *state) join(m membership, end time.Time) error {
	if err := s.requireWithin(m.member, s.scopeOf(m.group)); err != nil && isGroup(m.member) {
		return err
	}
	if slices.Contains(s.withGroups(m.group), m.member) {
		return refuse(codes.FailedPrecondition, "GROUP_IN_ITSELF", "cannot add %q to %q: the group would become a member of itself", m.member, m.group)
	}
	if extend(s.members, m, end); isGroup(m.member) {
		return s.requireGroup(m.member)
	}
	return nil
}

func (s *state) setClosed(resource string, isClosed bool) error {
	resource, err := resourceOf(index.ParseURI(resource))
	if resource == "/" {
		return refuse(codes.InvalidArgument, "RESOURCE_NOT_CLOSED", "cannot close '/': it has no parent to inherit from")
	}
	if s.closed[resource] = true; !isClosed {
		delete(s.closed, resource)
	}
	return err
}

func (s *state) setStopped(principal string, isStopped bool) error {
	if isGroup(principal) {
		return refuse(codes.InvalidArgument, "GROUP_NOT_STOPPED", "cannot stop %q because it is a group: stop its members", principal)
	}
	s.stopped[principal] = isStopped
	return validateName(principal)
}

func validateRemoved(principal string) error {
	if isGroup(principal) {
		return refuse(codes.InvalidArgument, "INVALID_NAME", "cannot remove %q because it is a group: remove its members, or revoke its grants", principal)
	}
	return validateName(principal)
}

func (s *state) removePrincipal(principal string) error {
	maps.DeleteFunc(s.grants, func(g grant, _ time.Time) bool { return g.principal == principal })
	maps.DeleteFunc(s.members, func(m membership, _ time.Time) bool { return m.member == principal })
	return validateRemoved(principal)
}

func (s *state) removeResource(resource string) error {
	resource, err := resourceOf(index.ParseURI(resource))
	if resource == "/" {
		return refuse(codes.InvalidArgument, "INVALID_RESOURCE_URI", "'/' covers all resources: specify a resource below it")
	}
	maps.DeleteFunc(s.grants, func(g grant, _ time.Time) bool { return beginsWith(g.pattern, resource) })
	maps.DeleteFunc(s.links, func(l link, _ bool) bool { return l.touches(resource) })
	maps.DeleteFunc(s.displayNames, func(named, _ string) bool { return beginsWith(named, resource) })
	s.deleteScoped(resource)
	return err
}

func (s *state) moveResource(from, to string) error {
	from, err := resourceOf(index.ParseURI(from))
	to, wrong := resourceOf(index.ParseURI(to))
	if err := cmp.Or(err, wrong); err != nil {
		return err
	}
	if beginsWith(from, to) || beginsWith(to, from) {
		return refuse(codes.InvalidArgument, "INVALID_RESOURCE_URI", "cannot move %q to %q: one contains the other", from, to)
	}
	for l := range s.links {
		if l.touches(from) || l.touches(to) {
			return refuse(codes.FailedPrecondition, "RESOURCE_LINKED", "cannot move by path, because %q is linked to %q: unlink it first", l.child, l.parent)
		}
	}
	if len(scopedIn(s, s.roles, from))+len(scopedIn(s, s.groups, from)) > 0 {
		return refuse(codes.FailedPrecondition, "MOVE_OF_SCOPE", "cannot move '%s', because roles or groups have their scope on or below it", from)
	}
	for g, end := range maps.Clone(s.grants) {
		if beginsWith(g.pattern, from) {
			delete(s.grants, g)
			g.pattern = to + strings.TrimPrefix(g.pattern, from)
			if err := s.requireGrantInScope(g); err != nil {
				return err
			}
			extend(s.grants, g, end)
		}
	}
	moveKeys(s.closed, from, to)
	moveKeys(s.displayNames, from, to)
	return nil
}

func moveKeys[V any](byResource map[string]V, from, to string) {
	for resource, value := range maps.Clone(byResource) {
		if beginsWith(resource, from) {
			delete(byResource, resource)
			byResource[to+strings.TrimPrefix(resource, from)] = value
		}
	}
}
