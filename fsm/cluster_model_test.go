package fsm

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
)

// A clusterModel is a simple second implementation of who may do what: organisations with their
// projects and keys, and a model of the rights in each project. It forgets deleted records at once,
// and each question scans everything.
type clusterModel struct {
	organisations map[ID]*organisationModel
	operators     map[ID]bool
	keys          map[ID]*keyModel // including those that were deleted
	permissionIDs map[string]ID    // of the built-in project, by name
	roleIDs       map[string]ID
	level         uint32
	now, until    int64 // of the current command
}

type organisationModel struct {
	id              ID
	name            string
	projects        map[ID]*projectModel
	deletedProjects []unsweptGrants
}

type projectModel struct {
	id     ID
	name   string
	rights *rightsModel
}

type keyModel struct {
	id, organisation, project ID
	hash                      [32]byte
	invalidated               bool
	until                     int64 // when it ends by itself, or 0
}

// unsweptGrants is how many grants on a deleted project are still to be removed.
type unsweptGrants struct {
	uri  string
	left int
}

// These repeat the documentation, so that a mistake in the code shows.
var (
	documentedPermissions = strings.Fields(`
		permission.create permission.get permission.update permission.delete permission.list
		role.create role.get role.update role.delete role.list
		principal.assignment.create principal.assignment.delete principal.assignment.get principal.assignment.list principal.list
		organisation.get organisation.update project.create project.get project.delete
		apiKeys.create apiKeys.list apiKeys.invalidate usage.get audit.get group.update`)
	documentedRoles = map[string][]string{
		"owner": documentedPermissions,
		"editor": strings.Fields(`
			permission.create permission.get permission.update permission.delete permission.list
			role.create role.get role.update role.delete role.list
			principal.assignment.create principal.assignment.delete principal.assignment.get principal.assignment.list principal.list
			organisation.get project.get apiKeys.list usage.get group.update`),
		"viewer": strings.Fields(`
			permission.get permission.list role.get role.list principal.assignment.get principal.assignment.list principal.list
			organisation.get project.get apiKeys.list usage.get`),
	}
)

// newClusterModel returns the model of a new cluster. It reads only the ids and the level from the
// state.
func newClusterModel(s *State, c *CreateOrganisation) *clusterModel {
	model := &clusterModel{map[ID]*organisationModel{}, map[ID]bool{c.Key: true}, map[ID]*keyModel{}, map[string]ID{}, map[string]ID{}, s.Level, 0, 0}
	o, _ := s.Organisation(c.Organisation)
	p, _ := o.Project("remit")
	for _, name := range documentedPermissions {
		permission, _ := p.Permission(name)
		model.permissionIDs[name] = permission.ID
	}
	for name := range documentedRoles {
		role, _ := p.Role(name)
		model.roleIDs[name] = role.ID
	}
	model.addOrganisation(c)
	return model
}

func (model *clusterModel) addOrganisation(c *CreateOrganisation) {
	builtIn := &projectModel{c.BuiltIn, "remit", newRightsModel()}
	for name, id := range model.permissionIDs {
		builtIn.rights.permissions[id] = name
	}
	for name, id := range model.roleIDs {
		role := &roleModel{name, map[ID]bool{}, map[ID]bool{}, nil}
		for _, permission := range documentedRoles[name] {
			role.permissions[model.permissionIDs[permission]] = true
		}
		builtIn.rights.roles[id] = role
	}
	builtIn.rights.grant(&PutGrant{Principal: "key:" + c.Key.String(), URI: rootOf(c.Organisation), Roles: []ID{model.roleIDs["owner"]}})
	model.organisations[c.Organisation] = &organisationModel{c.Organisation, c.Name, map[ID]*projectModel{
		c.BuiltIn: builtIn,
		c.Project: {c.Project, c.ProjectName, newRightsModel()},
	}, nil}
	model.keys[c.Key] = &keyModel{c.Key, c.Organisation, c.BuiltIn, c.KeyHash, false, 0}
}

func rootOf(organisation ID) string { return "/organisation/" + organisation.String() }

func (o *organisationModel) named(name string) *projectModel {
	for _, p := range o.projects {
		if p.name == name {
			return p
		}
	}
	return nil
}

// isBeingDeleted reports whether the URI belongs to a deleted project that still has grants.
func (o *organisationModel) isBeingDeleted(uri string) bool {
	return slices.ContainsFunc(o.deletedProjects, func(e unsweptGrants) bool { return uri == e.uri || strings.HasPrefix(uri, e.uri+"/") })
}

// project returns the project that a command is for.
func (model *clusterModel) project(s Scope) (*organisationModel, *projectModel, bool) {
	o := model.organisations[s.Organisation]
	if o == nil {
		return nil, nil, false
	}
	p := o.projects[s.Project]
	return o, p, p != nil
}

func (model *clusterModel) isValid(key *keyModel) bool {
	_, _, ok := model.project(Scope{Organisation: key.organisation, Project: key.project})
	return ok && !key.invalidated
}

// keyOf returns the organisation's valid key behind a principal.
func (model *clusterModel) keyOf(o *organisationModel, principal string) *keyModel {
	for _, k := range model.keys {
		if k.organisation == o.id && principal == "key:"+k.id.String() && model.isValid(k) {
			return k
		}
	}
	return nil
}

// holds reports whether a principal holds a management permission on a URI.
func (model *clusterModel) holds(o *organisationModel, principal, permission, uri string) bool {
	return o.named("remit").rights.holds(principal, segmentsOf(uri, true), permission)
}

// may reports whether the sender of a command holds a management permission. The cluster itself may
// do anything.
func (model *clusterModel) may(e *Envelope, permission, uri string) bool {
	key := model.keys[e.Key]
	return e.Key == (ID{}) || model.holds(model.organisations[key.organisation], "key:"+key.id.String(), permission, uri)
}

// authorize decides about every command that a key sends. The scope within is where the command
// acts, or nil if that is no organisation.
func (model *clusterModel) authorize(e *Envelope, within *Scope) Code {
	if e.Key == (ID{}) {
		return 0
	}
	key := model.keys[e.Key]
	if key == nil || !model.isValid(key) {
		return CodeUnauthenticated
	}
	if within != nil {
		_, p, _ := model.project(Scope{Organisation: key.organisation, Project: key.project})
		if key.organisation != within.Organisation || p.name != "remit" && key.project != within.Project {
			return CodePermissionDenied
		}
	}
	for _, r := range e.Requires {
		for _, suffix := range r.Suffixes {
			if !model.may(e, r.Permission, r.Prefix+suffix) {
				return CodePermissionDenied
			}
		}
	}
	return 0
}

// owns reports whether the sender of a command has the owner role on a URI. The cluster itself has
// it.
func (model *clusterModel) owns(e *Envelope, o *organisationModel, uri string) bool {
	if e.Key == (ID{}) {
		return true
	}
	// In this model only the role exists.
	m := &rightsModel{permissions: map[ID]string{model.roleIDs["owner"]: "owner"}, grants: o.named("remit").rights.grants}
	return m.holds("key:"+e.Key.String(), segmentsOf(uri, true), "owner")
}

// mayRemoveOwner reports whether the sender of a command may take away a key's ownership.
func (model *clusterModel) mayRemoveOwner(e *Envelope, o *organisationModel, k *keyModel) bool {
	if model.operators[k.id] {
		return model.isOperator(e)
	}
	return model.owns(e, o, rootOf(o.id))
}

// mayName reports whether the sender of a command holds a management permission on each of these
// permissions, under their current names.
func (model *clusterModel) mayName(e *Envelope, o *organisationModel, p *projectModel, management string, ids ...ID) bool {
	for _, id := range ids {
		if name, ok := p.rights.permissions[id]; ok && !model.may(e, management, rootOf(o.id)+"/permission/"+name) {
			return false
		}
	}
	return true
}

// mayGive reports whether the sender of a command may grant to new members of a group what it has, and the groups above
// it.
func (model *clusterModel) mayGive(e *Envelope, o *organisationModel, p *projectModel, c *AddMembers) bool {
	const create = "principal.assignment.create"
	root, above := rootOf(o.id), p.rights.with([]string{c.Group})
	for _, member := range c.Members {
		if p.rights.groups[c.Group][member] && !isLonger(model.until, p.rights.expiry(member, c.Group)) {
			continue
		}
		toMember := model.may(e, create, root+"/principal/"+strings.ReplaceAll(member, "/", "%2F"))
		if !toMember && !slices.ContainsFunc(p.rights.sortedGrants(), func(key [2]string) bool { return above[key[0]] }) {
			return false
		}
		for key, rights := range p.rights.grants {
			if !above[key[0]] {
				continue
			}
			if !toMember && !model.may(e, create, root+"/project/"+p.name+"/resource"+strings.TrimSuffix(key[1], "/")) {
				return false
			}
			for id := range rights {
				_, isRole := p.rights.roles[id]
				if !model.mayName(e, o, p, "permission.get", id) || isRole && !model.may(e, "role.get", root+"/role/"+id.String()) {
					return false
				}
			}
		}
	}
	return true
}

// mayRevokeAll reports whether the sender of a command may revoke all that a principal was granted itself.
func (model *clusterModel) mayRevokeAll(e *Envelope, o *organisationModel, p *projectModel, principal string) bool {
	for key := range p.rights.grants {
		uri := rootOf(o.id) + "/project/" + p.name + "/resource" + strings.TrimSuffix(key[1], "/")
		if key[0] == principal && !model.may(e, "principal.assignment.delete", uri) {
			return false
		}
	}
	return true
}

// mayGrant has the rules of the built-in project. Grants stay within the organisation and are not
// on a deleted project. The caller must hold the same rights there. One principal has at most a
// thousand URIs.
func (model *clusterModel) mayGrant(e *Envelope, o *organisationModel, principal, uri string, permissions, roles []ID) Code {
	if root := rootOf(o.id); uri != root && !strings.HasPrefix(uri, root+"/") {
		return CodePermissionDenied
	}
	m := o.named("remit").rights
	defer model.onlyLasting(o)()
	if e.Key != (ID{}) && isLonger(model.until, model.keys[e.Key].until) {
		return CodePermissionDenied
	}
	for _, id := range roles {
		for permission := range m.roles[id].permissions {
			permissions = append(permissions[:len(permissions):len(permissions)], permission)
		}
	}
	for _, id := range permissions {
		if !model.may(e, m.permissions[id], uri) {
			return CodePermissionDenied
		}
	}
	if slices.Contains(roles, model.roleIDs["owner"]) && !model.owns(e, o, uri) {
		return CodePermissionDenied
	}
	if o.isBeingDeleted(uri) {
		return CodeUnavailable
	}
	held := 0
	for key := range m.grants {
		if key[0] == principal {
			held++
		}
	}
	if m.grants[[2]string{principal, uri}] == nil && held >= 1000 {
		return CodeResourceExhausted
	}
	return 0
}

// owners returns the valid keys of the built-in project that have the owner role on the
// organisation.
func (model *clusterModel) owners(o *organisationModel) (owners []ID) {
	builtIn := o.named("remit")
	if builtIn == nil {
		return nil
	}
	for id, k := range model.keys {
		if model.isValid(k) && k.project == builtIn.id && builtIn.rights.grants[[2]string{"key:" + id.String(), rootOf(o.id)}][model.roleIDs["owner"]] {
			owners = append(owners, id)
		}
	}
	slices.SortFunc(owners, base.CompareIDs)
	return owners
}

// forgetPrincipal removes all grants of a principal in the built-in project.
func (o *organisationModel) forgetPrincipal(principal string) {
	m := o.named("remit").rights
	for key := range m.grants {
		if key[0] == principal {
			delete(m.grants, key)
		}
	}
}

// sweep removes at most limit grants on deleted projects.
func (o *organisationModel) sweep(limit int) {
	for len(o.deletedProjects) > 0 && limit > 0 {
		n := min(o.deletedProjects[0].left, limit)
		limit -= n
		if o.deletedProjects[0].left -= n; o.deletedProjects[0].left == 0 {
			o.deletedProjects = o.deletedProjects[1:]
		}
	}
}

// rows returns all content as text. It leaves out the grants of deleted projects' keys and those in
// bulk, because the state removes both step by step.
func (model *clusterModel) rows() []string {
	var rows []string
	for _, o := range model.organisations {
		rows = append(rows, fmt.Sprintf("%s is %s, of %d owners", o.id, o.name, len(model.lastingOwners(o))))
		for _, p := range o.projects {
			for _, k := range model.keys {
				if k.project == p.id {
					rows = append(rows, fmt.Sprintf("%s %s key %s invalidated %v operator %v", o.id, p.name, k.id, k.invalidated, model.operators[k.id]))
				}
			}
			for _, row := range p.rights.rows() {
				if p.name == "remit" && strings.HasPrefix(row, "role ") {
					continue // they are the same everywhere
				}
				rows = append(rows, fmt.Sprintf("%s %s: %s", o.id, p.name, row))
			}
		}
	}
	slices.Sort(rows)
	return slices.DeleteFunc(rows, func(row string) bool { return strings.Contains(row, ": bulk") })
}
