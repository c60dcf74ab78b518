package tenantrestore

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay/owners"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/conditions"
)

const fullyConsistent = permissionsv1.Consistency_FULLY_CONSISTENT

// shared finds the current counterparts of the roles, permissions and principals that the source's tenant refers to but does not own.
// After a failed lookup, its results are meaningless: check err before using them.
type shared struct {
	*restore
	from *source
	now  *contents
	err  error

	placers *api.Placers
	owners  owners.Owners

	roles       map[string]*permissionsv1.Role                  // by current name or ID; nil if there is none
	permissions map[string]*permissionsv1.GetPermissionResponse // likewise
	principals  map[string]counterpart                          // by name in the source
	roleMatches map[string]*permissionsv1.Role                  // likewise
}

func newShared(r *restore, from *source, now *contents) *shared {
	return &shared{
		restore: r, from: from, now: now, roles: map[string]*permissionsv1.Role{}, permissions: map[string]*permissionsv1.GetPermissionResponse{},
		principals: map[string]counterpart{}, roleMatches: map[string]*permissionsv1.Role{},
	}
}

// exists records any error but "not found". To treat a denial as that would revoke access that the source has.
func (s *shared) exists(err error) bool {
	if err != nil && status.Code(err) != codes.NotFound {
		s.err = cmp.Or(s.err, api.ExplainLook(err, "a restore reads the shared roles, permissions and provisioned users that the tenant refers to"))
	}
	return err == nil
}

func (s *shared) getRole(nameOrID string) *permissionsv1.Role {
	role, isKnown := s.roles[nameOrID]
	if !isKnown && s.err == nil {
		r, err := permissionsv1.NewPermissionsServiceClient(s.c.Node()).GetRole(s.cmd.Context(), &permissionsv1.GetRoleRequest{
			ProjectName: s.c.Project, Id: nameOrID, Consistency: permissionsv1.Consistency_AT_LEAST_AS_FRESH, Token: s.now.Token,
		})
		if s.exists(err) && !s.now.ownsRole(r.Name) {
			role = &permissionsv1.Role{Id: r.Id, Name: r.Name, Permissions: r.Permissions, IncludedRoles: r.IncludedRoles, Conditions: r.Conditions}
			s.roles[role.Name] = role
		}
		s.roles[nameOrID] = role
	}
	return role
}

func (s *shared) getPermission(nameOrID string) *permissionsv1.GetPermissionResponse {
	permission, isKnown := s.permissions[nameOrID]
	if !isKnown && s.err == nil {
		found, err := permissionsv1.NewPermissionsServiceClient(s.c.Node()).GetPermission(s.cmd.Context(), &permissionsv1.GetPermissionRequest{
			ProjectName: s.c.Project, Name: nameOrID, Consistency: permissionsv1.Consistency_AT_LEAST_AS_FRESH, Token: s.now.Token,
		})
		if s.exists(err) {
			permission = found
		}
		s.permissions[nameOrID] = permission
	}
	return permission
}

// role returns the current version of a shared role of the source, or nil. It follows a rename. A newer role that has taken the name
// counts only if its definition is the same.
func (s *shared) role(name string) *permissionsv1.Role {
	match, isKnown := s.roleMatches[name]
	if isKnown {
		return match
	}
	then, _ := s.from.project.RoleNamed(name)
	if match = s.getRole(name); !s.from.isMove && match.GetId() != then.ID.String() {
		_, isAnother := s.from.project.Role(match.GetId())
		if renamed := s.getRole(then.ID.String()); renamed != nil || isAnother || len(s.roleDifferences(name)) > 0 {
			match = renamed
		}
	}
	s.roleMatches[name] = match
	return match
}

// permission is role for a permission.
func (s *shared) permission(name string) *permissionsv1.GetPermissionResponse {
	then, _ := s.from.project.Permission(name)
	match := s.getPermission(name)
	if s.from.isMove || match.GetId() == then.ID.String() {
		return match
	}
	_, isAnother := s.from.project.Permission(match.GetId())
	if renamed := s.getPermission(then.ID.String()); renamed != nil || isAnother || len(s.permissionDifferences(name)) > 0 {
		return renamed
	}
	return match
}

// definitionNow returns that of a shared role, with the permissions that it inherits.
func definitionNow(role *permissionsv1.Role) *planner.Definition {
	if role == nil {
		return nil
	}
	return &planner.Definition{
		Permissions: planner.SetOf(cli.Names(role.Permissions)), Includes: planner.SetOf(role.GetIncludedRoles().GetRoles()),
		Conditions: planner.SetOf(role.Conditions),
	}
}

// definitionThen is definitionNow for any role of the source.
func (s *source) definitionThen(name string) *planner.Definition {
	role, _ := s.project.RoleNamed(name)
	return &planner.Definition{
		Permissions: planner.SetOf(cli.Map(s.project.RolePermissions(role), func(p *fsm.Permission) string { return p.Name })),
		Includes:    planner.SetOf(cli.Map(s.project.IncludedRoles(role), func(r *fsm.Role) string { return r.Name })),
		Conditions:  planner.SetOf(cli.Map(role.Conditions(), fsm.Condition.String)),
	}
}

// roleDifferences compares shared roles of the source, and those that they include, with the current ones of the same names.
func (s *shared) roleDifferences(names ...string) (lines []string) {
	for _, name := range planner.Roles(s.from.definitionThen).IncludedFirst(names) {
		if now := definitionNow(s.getRole(name)); now == nil {
			lines = append(lines, "role "+cli.Name(name)+" does not exist here")
		} else if changes := now.ChangesFrom(s.from.definitionThen(name)); len(changes) > 0 {
			lines = append(lines, "role "+cli.Name(name)+" differs here: "+strings.Join(changes, ", "))
		}
	}
	return lines
}

// permissionDifferences is roleDifferences for permissions and those that they require.
func (s *shared) permissionDifferences(names ...string) (lines []string) {
	requirements := func(name string) []fsm.RequiredPermission {
		permission, _ := s.from.project.Permission(name)
		return s.from.project.Requirements(permission)
	}
	required := func(name string) []string {
		return cli.Map(fsm.PermissionsIn(requirements(name)), func(r fsm.RequiredPermission) string { return r.Name })
	}
	rules := func(isReserved bool, required []planner.Record) planner.Set {
		all := cli.Map(required, func(r planner.Record) string { return "requires " + r.Required() })
		if isReserved {
			all = append(all, "reserved")
		}
		return planner.SetOf(all)
	}
	for _, name := range planner.PostOrder(names, required) {
		then, _ := s.from.project.Permission(name)
		now := s.getPermission(name)
		if now == nil {
			lines = append(lines, "permission "+cli.Name(name)+" does not exist here")
			continue
		}
		there := rules(then.Reserved, cli.Map(requirements(name), func(r fsm.RequiredPermission) planner.Record {
			return planner.Requires(name, conditions.Stored(r).Message().Permission, r.On)
		}))
		here := rules(now.GetReserved(), cli.Map(now.Requirements, func(r *permissionsv1.Requirement) planner.Record { return planner.Requires(name, r.Permission, r.On) }))
		changes := slices.Concat(cli.Map(here.Minus(there), func(rule string) string { return "+ " + rule }), cli.Map(there.Minus(here), func(rule string) string { return "- " + rule }))
		if len(changes) > 0 {
			lines = append(lines, "permission "+cli.Name(name)+" differs here: "+strings.Join(changes, ", "))
		}
	}
	return lines
}

// used returns the shared roles and the permissions that the source's tenant refers to, also through other roles.
func (s *source) used(now planner.Expiry) (roles, permissions planner.Set) {
	var named []string
	for r, v := range s.Records {
		switch {
		case v.Until <= now:
		case r.Kind == planner.Role || r.IsRole:
			named = append(named, r.Name)
		case r.Kind == planner.Grant || r.Kind == planner.StoppedOn && r.Name != "":
			permissions = append(permissions, r.Name)
		case r.Kind == planner.Link:
			if r.HoldersOf != "" {
				permissions = append(permissions, r.HoldersOf)
			}
			if r.UpTo != "" {
				named = append(named, r.UpTo)
			}
		}
	}
	for _, name := range planner.Roles(s.definitionThen).IncludedFirst(planner.SetOf(named)) {
		if permissions = append(permissions, s.definitionThen(name).Permissions...); !s.ownsRole(name) {
			roles = append(roles, name)
		}
	}
	return planner.SetOf(roles), planner.SetOf(permissions)
}

// compareDefinitions fails if a moved tenant's grants would mean something else here. Within a project, they mean what they do for all
// tenants now, so it only returns a note for each shared role that has changed.
func (s *shared) compareDefinitions(now planner.Expiry) (notes []string, err error) {
	roles, permissions := s.from.used(now)
	if !s.from.isMove {
		for _, name := range roles {
			role := s.role(name)
			if role == nil {
				continue
			}
			if role.Name != name {
				notes = append(notes, "the shared role "+cli.Name(name)+" is now named "+cli.Name(role.Name))
			}
			if changes := definitionNow(role).ChangesFrom(s.from.definitionThen(name)); len(changes) > 0 {
				notes = append(notes, "the shared role "+cli.Name(role.Name)+" has changed since, and stays as it is: "+strings.Join(changes, ", "))
			}
		}
		return notes, s.err
	}
	differences := slices.Concat(s.roleDifferences(roles...), s.permissionDifferences(permissions...))
	if s.err != nil || len(differences) == 0 {
		return nil, s.err
	}
	return nil, &cli.Failure{
		Message: "nothing changed: the source is from another cluster or project, and the shared definitions that the tenant uses differ",
		Hint:    strings.Join(differences, "\n") + "\nmake them equal first, for example by applying the same policy file to both",
	}
}
