package fsm

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
)

// This file has the model's version of each command.

func (model *clusterModel) refuses(p *projectModel, permissions, roles []ID) Code {
	if code := p.rights.refuses(permissions, roles); code != 0 {
		return code
	}
	if model.level < base.LevelOfGroups && slices.Contains(permissions, model.permissionIDs["group.update"]) {
		return CodeNotFound
	}
	return 0
}

func (model *clusterModel) grant(e *Envelope, o *organisationModel, p *projectModel, c *PutGrant) Code {
	p.rights.until = model.until
	if code := model.refuses(p, c.Permissions, c.Roles); code != 0 {
		return code
	}
	if strings.HasPrefix(c.Principal, "key:") && model.keyOf(o, c.Principal) == nil {
		return CodeNotFound
	}
	if p.name == "remit" {
		if code := model.mayGrant(e, o, c.Principal, c.URI, c.Permissions, c.Roles); code != 0 {
			return code
		}
	} else if !model.mayName(e, o, p, "permission.get", c.Permissions...) {
		return CodePermissionDenied
	}
	return p.rights.grant(c)
}

func (model *clusterModel) revoke(e *Envelope, o *organisationModel, p *projectModel, c *Revoke) Code {
	if code := model.refuses(p, c.Permissions, c.Roles); code != 0 {
		return code
	}
	if p.name == "remit" && slices.Contains(c.Roles, model.roleIDs["owner"]) && c.URI == rootOf(o.id) {
		if k, owners := model.keyOf(o, c.Principal), model.owners(o); k != nil && slices.Contains(owners, k.id) && (!model.mayRemoveOwner(e, o, k) || model.isLastOwner(o, k)) {
			return CodePermissionDenied
		}
	}
	return p.rights.revoke(c)
}

func (model *clusterModel) isOperator(e *Envelope) bool {
	return e.Key == (ID{}) || model.operators[e.Key]
}

func (model *clusterModel) createOrganisation(e *Envelope, c *CreateOrganisation) Code {
	switch {
	case !model.isOperator(e):
		return CodePermissionDenied
	case c.Name == "" || c.ProjectName == "remit":
		return CodeInvalidArgument
	case model.organisations[c.Organisation] != nil:
		return CodeAlreadyExists
	}
	model.addOrganisation(c)
	return 0
}

func (model *clusterModel) deleteOrganisation(e *Envelope, id ID) Code {
	switch {
	case !model.isOperator(e):
		return CodePermissionDenied
	case model.organisations[id] == nil:
		return CodeNotFound
	}
	for operator := range model.operators {
		if model.keys[operator].organisation == id {
			return CodePermissionDenied
		}
	}
	delete(model.organisations, id)
	return 0
}

func (model *clusterModel) createProject(c *CreateProject) Code {
	o := model.organisations[c.Organisation]
	switch {
	case o == nil:
		return CodeNotFound
	case c.Name == "remit" || c.Name != strings.ToLower(c.Name):
		return CodeInvalidArgument
	case o.named(c.Name) != nil || o.projects[c.Project] != nil:
		return CodeAlreadyExists
	case o.isBeingDeleted(rootOf(o.id) + "/project/" + c.Name):
		return CodeUnavailable
	}
	o.projects[c.Project] = &projectModel{c.Project, c.Name, newRightsModel()}
	return 0
}

// deleteProject forgets a project, the grants of its keys and the grants on it. It counts grants
// beyond a thousand until sweeps have removed them.
func (model *clusterModel) deleteProject(s Scope) Code {
	o, p, ok := model.project(s)
	switch {
	case !ok:
		return CodeNotFound
	case p.name == "remit":
		return CodePermissionDenied
	}
	uri, m, n := rootOf(o.id)+"/project/"+p.name, o.named("remit").rights, 0
	for key := range m.grants {
		if key[1] == uri || strings.HasPrefix(key[1], uri+"/") {
			delete(m.grants, key)
			n++
		}
	}
	if n > 1000 {
		o.deletedProjects = append(o.deletedProjects, unsweptGrants{uri, n - 1000})
	}
	for id, k := range model.keys {
		if k.organisation == o.id && k.project == p.id {
			o.forgetPrincipal("key:" + id.String())
		}
	}
	delete(o.projects, p.id)
	return 0
}

func (model *clusterModel) createKey(e *Envelope, c *CreateKey) Code {
	o, p, ok := model.project(c.Scope)
	if !ok {
		return CodeNotFound
	}
	root := rootOf(o.id)
	if c.Role != (ID{}) {
		if o.named("remit").rights.roles[c.Role] == nil {
			return CodeNotFound
		}
		if code := model.mayGrant(e, o, "key:"+c.ID.String(), root, nil, []ID{c.Role}); code != 0 {
			return code
		}
	}
	switch {
	case c.Operator && !model.isOperator(e):
		return CodePermissionDenied
	case c.Operator && p.name != "remit":
		return CodeInvalidArgument
	case e.Key != (ID{}) && isLonger(model.until, model.keys[e.Key].until):
		return CodePermissionDenied
	case c.Name == "\x00":
		return CodeInvalidArgument
	case model.keys[c.ID] != nil:
		return CodeAlreadyExists
	}
	for _, k := range model.keys {
		if k.hash == c.Hash && model.isValid(k) {
			return CodeAlreadyExists
		}
	}
	model.keys[c.ID] = &keyModel{c.ID, o.id, p.id, c.Hash, false, model.until}
	if c.Role != (ID{}) {
		o.named("remit").rights.until = 0 // it ends with the key
		o.named("remit").rights.grant(&PutGrant{Principal: "key:" + c.ID.String(), URI: root, Roles: []ID{c.Role}})
	}
	if c.Operator {
		model.operators[c.ID] = true
	}
	return 0
}

func (model *clusterModel) invalidateKey(e *Envelope, c *InvalidateKey) Code {
	o, p, ok := model.project(c.Scope)
	k := model.keys[c.ID]
	switch {
	case !ok || k == nil || k.organisation != o.id || k.project != p.id:
		return CodeNotFound
	case k.invalidated || model.until != 0 && !isLonger(k.until, model.until):
		return 0
	case model.operators[k.id] && (!model.isOperator(e) || model.isLastOperator(k)):
		return CodePermissionDenied
	}
	if owners := model.owners(o); slices.Contains(owners, k.id) && (!model.mayRemoveOwner(e, o, k) || model.isLastOwner(o, k)) {
		return CodePermissionDenied
	}
	if k.until = model.until; k.until == 0 {
		model.endKey(o, k)
	}
	return 0
}

func (model *clusterModel) endKey(o *organisationModel, k *keyModel) {
	k.invalidated = true
	delete(model.operators, k.id)
	o.forgetPrincipal("key:" + k.id.String())
}
