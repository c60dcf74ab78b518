// Package convert resolves the names in requests, and turns values of the state into messages.
package convert

import (
	"slices"

	"github.com/remit-io/remit/fsm"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/conditions"
	"github.com/remit-io/remit/server/internal/problem"
)

// A View is a project of the caller's organisation at one state.
type View struct {
	State        *fsm.State
	Organisation fsm.ID
	Project      *fsm.Project
	Caller       *fsm.Caller // from whom other tenants' roles are hidden; may be nil
}

func (v View) Scope() fsm.Scope {
	return fsm.Scope{Organisation: v.Organisation, Project: v.Project.ID}
}

// FindPermission finds a permission by name.
func (v View) FindPermission(name string) (*fsm.Permission, error) {
	p, ok := v.Project.Permission(name)
	if !ok {
		return nil, problem.PermissionNotFound.With(name, v.Project.Name)
	}
	return p, nil
}

// Role returns a role that a request names.
func (v View) Role(idOrName string) (*fsm.Role, bool) {
	if v.Caller == nil {
		return v.Project.Role(idOrName)
	}
	return v.Caller.Role(v.Project, idOrName)
}

func (v View) FindRole(idOrName string) (*fsm.Role, error) {
	r, ok := v.Role(idOrName)
	if !ok && v.Project.IsBuiltIn() {
		return nil, problem.BuiltInRoleNotFound.With(idOrName, v.Project.Name)
	}
	if !ok {
		return nil, problem.RoleNotFound.With(idOrName, v.Project.Name)
	}
	return r, nil
}

// PermissionIDs resolves names to ids.
func (v View) PermissionIDs(names []string) ([]fsm.ID, error) {
	return resolve("permissions", names, v.FindPermission, func(p *fsm.Permission) fsm.ID { return p.ID })
}

// RoleIDs resolves ids or names to ids.
func (v View) RoleIDs(idsOrNames []string) ([]fsm.ID, error) {
	return resolve("roles", idsOrNames, v.FindRole, func(r *fsm.Role) fsm.ID { return r.ID })
}

func resolve[T any](kind string, names []string, find func(string) (T, error), idOf func(T) fsm.ID) ([]fsm.ID, error) {
	if len(names) > fsm.MaxCallRights {
		return nil, problem.TooManyNamed.With(len(names), kind, fsm.MaxCallRights)
	}
	ids := make([]fsm.ID, 0, len(names))
	for _, name := range names {
		found, err := find(name)
		if err != nil {
			return nil, err
		}
		ids = append(ids, idOf(found))
	}
	return ids, nil
}

// RoleContent resolves the permissions and included roles that a request names.
func (v View) RoleContent(req interface {
	GetPermissions() []string
	GetIncludedRoles() *permissionsv1.IncludedRoles
}) (permissions []fsm.ID, includes *fsm.IncludedRoles, err error) {
	if permissions, err = v.PermissionIDs(req.GetPermissions()); err != nil || req.GetIncludedRoles() == nil {
		return permissions, nil, err
	}
	roles, err := v.RoleIDs(req.GetIncludedRoles().Roles)
	includes = &fsm.IncludedRoles{Roles: roles}
	// During a rolling upgrade, the role gets what a leader of the previous release would store.
	includes.ListedAreDirect = req.GetIncludedRoles().GetListedAreDirect() && v.State.RequireConditionalWrites() == nil
	return v.withoutStale(permissions, roles, req.GetIncludedRoles().Permissions), includes, err
}

// withoutStale drops the permissions that a request itself calls inherited, if an included role has conditions. A client that sends back a
// role that it read before those were set does not mean to bypass them.
func (v View) withoutStale(permissions, included []fsm.ID, inherited []string) []fsm.ID {
	isConditional := func(id fsm.ID) bool {
		role, ok := v.Project.Role(id.String())
		return ok && (len(role.Conditions()) > 0 || v.Project.IncludesConditional(role))
	}
	if len(inherited) == 0 || !slices.ContainsFunc(included, isConditional) {
		return permissions
	}
	isStale := map[fsm.ID]bool{}
	for _, name := range inherited {
		if p, ok := v.Project.Permission(name); ok {
			isStale[p.ID] = true
		}
	}
	return slices.DeleteFunc(permissions, func(id fsm.ID) bool { return isStale[id] })
}

// IDs resolves the permissions and roles of a grant.
func (v View) IDs(permissionNames, roleNames []string) (permissions, roles []fsm.ID, err error) {
	if permissions, err = v.PermissionIDs(permissionNames); err != nil {
		return nil, nil, err
	}
	roles, err = v.RoleIDs(roleNames)
	return permissions, roles, err
}

func (v View) PermissionMessages(all []*fsm.Permission) []*permissionsv1.Permission {
	organisation := v.Organisation.String()
	messages := make([]*permissionsv1.Permission, 0, len(all))
	for _, p := range all {
		messages = append(messages, &permissionsv1.Permission{
			Id: p.ID.String(), OrganisationId: organisation, Name: p.Name, Description: p.Description, ProjectName: v.Project.Name,
			Sensitive: OnlyTrue(p.Sensitive), Reserved: OnlyTrue(p.Reserved),
		})
	}
	return messages
}

// OnlyTrue returns nil for false. So the published responses stay as they are.
func OnlyTrue(b bool) *bool {
	if !b {
		return nil
	}
	return &b
}

// PermissionMessage describes a permission with its requirements.
func (v View) PermissionMessage(p *fsm.Permission) *permissionsv1.Permission {
	m := v.PermissionMessages([]*fsm.Permission{p})[0]
	m.Deployment = v.deploymentOf(fsm.DeclaredPermission, p.Name)
	if stored, ok := v.Project.Permission(p.ID.String()); ok { // it may be newer than the view
		m.Requirements = RequirementMessages(v.Project.Requirements(stored))
	}
	return m
}

// RequirementMessages describes the requirements of a permission.
func RequirementMessages(all []fsm.RequiredPermission) (messages []*permissionsv1.Requirement) {
	for _, r := range all {
		messages = append(messages, conditions.Stored(r).Message())
	}
	return messages
}

// WeighPermission is WeighPermissions for a PermissionMessage.
func (v View) WeighPermission(p *fsm.Permission) int {
	weight := WeighPermissions([]*fsm.Permission{p})
	for _, r := range v.Project.Requirements(p) {
		weight += 8 + len(r.Name) + len(r.On) + 4*len(r.Any) // as text and as fields, with quotes
	}
	return weight
}

// RoleMessage describes a role without its read's budget: it would hold half a response
// while it waited for a turn. How much there is to convert is bounded by its size.
func (v View) RoleMessage(r *fsm.Role) *permissionsv1.Role {
	v.Project = v.Project.WithBudget(nil)
	return &permissionsv1.Role{
		Id: r.ID.String(), OrganisationId: v.Organisation.String(), Name: r.Name, Description: r.Description,
		Permissions: v.PermissionMessages(v.Project.RolePermissions(r)), IncludedRoles: v.IncludedRoles(r), ProjectName: v.Project.Name,
		Conditions: ConditionTexts(r), Scope: v.ScopeOf(r.Name), Deployment: v.deploymentOf(fsm.DeclaredRole, r.Name),
		TenantGrantable: OnlyTrue(r.TenantGrantable),
	}
}

func (v View) RoleMessages(all []*fsm.Role) []*permissionsv1.Role { return All(all, v.RoleMessage) }

// deploymentOf returns the name of the one that declares a definition, or nil.
func (v View) deploymentOf(kind, name string) *string {
	if d := v.Project.DeploymentWith(fsm.Declaration{Kind: kind, Name: name}); d != nil {
		return new(d.Name)
	}
	return nil
}

// ScopeOf returns the scope of a role or group, or nil if it is unscoped, so that the published responses stay as they are.
func (v View) ScopeOf(name string) *string {
	if scope := v.Project.ScopeOf(name); scope != "" {
		return &scope
	}
	return nil
}

// IncludedRoles names the roles that a role includes. It returns nil if there are none, so that the published responses stay
// as they are.
func (v View) IncludedRoles(r *fsm.Role) *permissionsv1.IncludedRoles {
	included := v.Project.IncludedRoles(r)
	if len(included) == 0 {
		return nil
	}
	return &permissionsv1.IncludedRoles{
		Roles:                  All(included, RoleName),
		Permissions:            All(v.Project.InheritedPermissions(r), PermissionName),
		ConditionalPermissions: All(v.Project.ConditionalPermissions(r), PermissionName),
	}
}

// MaxPageBytes is where a page ends early: gRPC clients accept 4 MiB by default.
const MaxPageBytes = 3 << 20

// FieldBytes is about what a permission or role takes in a response beside its
// name and description: ids, the project's name, tags and lengths.
const FieldBytes = 150

func WeighPermissions(all []*fsm.Permission) (weight int) {
	for _, p := range all {
		weight += len(p.Name) + len(p.Description) + FieldBytes
	}
	return weight
}

// WeighRoles stops at what no response can hold.
func (v View) WeighRoles(all []*fsm.Role) (weight int) {
	for _, r := range all {
		weight += len(r.Name) + len(r.Description) + FieldBytes + WeighPermissions(v.Project.RolePermissions(r)) + fsm.MaxNameBytes*len(v.Project.IncludedRoles(r))
		if weight += WeighPermissions(v.Project.ConditionalPermissions(r)); weight > MaxPageBytes {
			break
		}
	}
	return weight
}

// WrittenRole is the role as a command left it, whatever came after.
func (v View) WrittenRole(result *fsm.Result) *permissionsv1.Role {
	r := v.RoleMessage(result.Role)
	r.Permissions = v.PermissionMessages(result.Granted)
	if r.IncludedRoles != nil { // the view may have other versions of them
		r.IncludedRoles.Permissions = All(slices.DeleteFunc(slices.Clone(result.Granted), result.Role.HasOwn), PermissionName)
	}
	return r
}
