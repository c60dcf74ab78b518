package rows

import (
	"iter"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/conditions"
	"github.com/remit-io/remit/server/internal/convert"
)

// A definition is a permission, a role, a group, a closed resource, a link, a display name or the resource types.
type definition struct {
	permission *permissionsv1.CreatePermissionRequest
	rules      *accessv1.UpdatePermissionRulesRequest // of the permission
	role       *permissionsv1.CreateRoleRequest
	conditions []string // of the role
	group      *accessv1.CreateGroupRequest
	scope      string // of the role or the group
	closed     string
	link       *permissionsv1.Link
	named      fsm.NamedResource
	person     fsm.NamedPrincipal
	types      *accessv1.SetResourceTypesRequest
}

func (d definition) weigh() int {
	role := &changesv1.ConditionalRole{Role: d.role, Conditions: d.conditions}
	return proto.Size(d.permission) + proto.Size(d.rules) + proto.Size(role) + proto.Size(d.group) + len(d.scope) + len(d.closed) +
		proto.Size(d.link) + len(d.named.URI) + len(d.named.Name) + len(d.person.Principal) + len(d.person.Name) + proto.Size(d.types)
}

// Defines returns the name of the permission, role or group that it is. The other results are empty.
func (d definition) Defines() (permission, role, group string) {
	return d.permission.GetName(), d.role.GetName(), d.group.GetName()
}

// AddTo adds it to the definitions of an answer, if it is one.
func (d definition) AddTo(all *changesv1.Definitions) {
	switch {
	case d.permission != nil:
		if all.Permissions = append(all.Permissions, d.permission); d.rules != nil {
			all.PermissionRules = append(all.PermissionRules, d.rules)
		}
	case d.scope != "" && d.role != nil:
		all.ScopedRoles = append(all.ScopedRoles, &changesv1.ScopedRoleDefinition{Role: d.role, Scope: d.scope, Conditions: d.conditions})
	case d.scope != "":
		all.ScopedGroups = append(all.ScopedGroups, &changesv1.ScopedGroupDefinition{Group: d.group, Scope: d.scope})
	case len(d.conditions) > 0:
		all.ConditionalRoles = append(all.ConditionalRoles, &changesv1.ConditionalRole{Role: d.role, Conditions: d.conditions})
	case d.role != nil:
		all.Roles = append(all.Roles, d.role)
	case d.group != nil:
		all.Groups = append(all.Groups, d.group)
	case d.closed != "":
		all.ClosedResources = append(all.ClosedResources, d.closed)
	case convert.IsLimited(d.link):
		all.LimitedLinks = append(all.LimitedLinks, d.link)
	case d.link != nil:
		all.Links = append(all.Links, d.link)
	case d.named.URI != "":
		all.DisplayNames = append(all.DisplayNames, &changesv1.NamedResource{ResourceUri: d.named.URI, DisplayName: d.named.Name})
	case d.person.Principal != "":
		all.PrincipalNames = append(all.PrincipalNames, convert.NamedPrincipal(d.person))
	case d.types != nil:
		all.ResourceTypes = d.types
	}
}

// The kinds of definitions, in their order.
const permissionKind, roleKind, groupKind, closedKind, linkKind, displayNameKind = "1", "2", "3", "4", "5", "6"

// Only an export of a whole project has these two: the first comes before all others, and the second last. It continues the display
// names of resources, which all start with a slash and so sort before it.
const typesKind, principalNameKind = "/", displayNameKind + "@"

// behind returns the name after which the definitions of a kind continue from a place, or that the place is past them.
func behind(place, kind string) (name string, isDone bool) {
	if name, ok := strings.CutPrefix(place, kind); ok {
		return name, false
	}
	return "", place > kind
}

// WithDefinitions is Selection.WithDefinitions for an export that is read in one go.
func WithDefinitions(p *fsm.Project, below, place string) iter.Seq[Exported] {
	return new(Selection).WithDefinitions(p, below, place)
}

// WithDefinitions yields permissions, roles and groups, each by scope and name, then the closed resources, links, display names,
// stops and grants on a resource and below it, and then the memberships of those groups, starting behind a place.
func (s *Selection) WithDefinitions(p *fsm.Project, below, place string) iter.Seq[Exported] {
	return func(yield func(Exported) bool) {
		place := place
		if definition, is := strings.CutPrefix(place, "\n"); is || place == "" {
			if !s.definitions(p, below, definition, yield) || !stops(p, below, definition, yield) {
				return
			}
			place = ""
		}
		s.rows(p, below, place, func(after string) iter.Seq[*fsm.Group] { return s.groups(p, below, after) })(yield)
	}
}

// ClosedResources yields only the closed resources on a resource and below it, starting behind a place.
func ClosedResources(p *fsm.Project, below, place string) iter.Seq[Exported] {
	return func(yield func(Exported) bool) {
		after, _ := strings.CutPrefix(place, "\n"+closedKind)
		closed(p, below, after, yield)
	}
}

func closed(p *fsm.Project, below, after string, yield func(Exported) bool) bool {
	for uri := range p.ClosedBelow(below, after) {
		if !yield(Exported{on: closedKind + uri, definition: definition{closed: uri}}) {
			return false
		}
	}
	return true
}

// permissions yields those that an export defines.
func (s *Selection) permissions(p *fsm.Project, below, after string) iter.Seq[*fsm.Permission] {
	if needed := s.needed(p, below); needed != nil {
		return needed.Permissions(p, after)
	}
	return p.Permissions(after)
}

// roles yields those that an export defines.
func (s *Selection) roles(p *fsm.Project, below, after string) iter.Seq[*fsm.Role] {
	if needed := s.needed(p, below); needed != nil {
		return needed.Roles(p, after)
	}
	return p.Roles(after)
}

// groups yields those that an export defines.
func (s *Selection) groups(p *fsm.Project, below, after string) iter.Seq[*fsm.Group] {
	if needed := s.needed(p, below); needed != nil {
		return needed.Groups(p, after)
	}
	return p.Groups(after)
}

func (s *Selection) definitions(p *fsm.Project, below, place string, yield func(Exported) bool) bool {
	if below == "/" && place == "" && p.Schema() != nil {
		types := &accessv1.SetResourceTypesRequest{ResourceTypes: convert.TypesMessage(p.Schema().String()), Enforced: new(p.EnforcesTypes())}
		if !yield(Exported{on: typesKind, definition: definition{types: types}}) {
			return false
		}
	}
	if after, isDone := behind(place, permissionKind); !isDone {
		for permission := range s.permissions(p, below, after) {
			request := &permissionsv1.CreatePermissionRequest{Name: permission.Name, Description: permission.Description}
			if permission.Sensitive {
				request.Sensitive = new(true)
			}
			if !yield(Exported{on: permissionKind + permission.Name, definition: definition{permission: request, rules: rulesOf(p, permission)}}) {
				return false
			}
		}
	}
	if after, isDone := behind(place, roleKind); !isDone {
		for role := range s.roles(p, below, after) {
			made := definition{role: roleRequest(p, role), scope: p.ScopeOf(role.Name)}
			for _, c := range role.Conditions() {
				made.conditions = append(made.conditions, conditions.Format(c.String()))
			}
			if !yield(Exported{on: roleKind + role.Name, definition: made}) {
				return false
			}
		}
	}
	if after, isDone := behind(place, groupKind); !isDone {
		for group := range s.groups(p, below, after) {
			request := &accessv1.CreateGroupRequest{Name: group.Name, Description: group.Description}
			if !yield(Exported{on: groupKind + group.Name, definition: definition{group: request, scope: p.ScopeOf(group.Name)}}) {
				return false
			}
		}
	}
	if after, isDone := behind(place, closedKind); !isDone && !closed(p, below, after, yield) {
		return false
	}
	return links(p, below, place, yield) && (below != "/" || principalNames(p, place, yield))
}

func principalNames(p *fsm.Project, place string, yield func(Exported) bool) bool {
	after, isDone := behind(place, principalNameKind)
	if isDone {
		return true
	}
	for named := range p.NamedPrincipals(after) {
		if !yield(Exported{on: principalNameKind + named.Principal, definition: definition{person: named}}) {
			return false
		}
	}
	return true
}

func roleRequest(p *fsm.Project, role *fsm.Role) *permissionsv1.CreateRoleRequest {
	request := &permissionsv1.CreateRoleRequest{Name: role.Name, Description: role.Description, IncludedRoles: &permissionsv1.IncludedRoles{}}
	request.TenantGrantable = convert.OnlyTrue(role.TenantGrantable)
	inherited := map[string]bool{}
	for _, permission := range p.InheritedPermissions(role) {
		inherited[permission.Name] = true
	}
	for _, permission := range p.RolePermissions(role) {
		if !inherited[permission.Name] {
			request.Permissions = append(request.Permissions, permission.Name)
		}
	}
	for _, included := range p.IncludedRoles(role) {
		request.IncludedRoles.Roles = append(request.IncludedRoles.Roles, included.Name)
		// Without this, a copy would not store a direct permission that an included role has too.
		if len(request.Permissions) > 0 && slices.ContainsFunc(p.RolePermissions(included), role.HasOwn) {
			request.IncludedRoles.ListedAreDirect = new(true)
		}
	}
	return request
}
