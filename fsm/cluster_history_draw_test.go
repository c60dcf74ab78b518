package fsm

import (
	"fmt"
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
)

// A clusterOperation is one command, with what the model makes of it.
type clusterOperation struct {
	*Command
	apply func(model *clusterModel) Code // 0 if it succeeds
}

// A clusterHistory draws random commands for several organisations. Most are sent by an API key.
type clusterHistory struct {
	projectHistory
	bulk    bool               // grants more than one deletion removes
	current bool               // the model has seen all operations that were drawn
	queue   []clusterOperation // to come before another is drawn
	sent    []*sentRequest
}

// sentByCluster returns an operation of the cluster itself, which needs no rights.
func sentByCluster(body Body, apply func(model *clusterModel) Code) clusterOperation {
	return clusterOperation{byCluster(body), apply}
}

var projectNames = []string{"production", "staging", "beta-2"}

// sorted returns a map's values in order of id, so that a draw is repeatable.
func sorted[V any](m map[ID]V) []V {
	var all []V
	for _, id := range slices.SortedFunc(maps.Keys(m), base.CompareIDs) {
		all = append(all, m[id])
	}
	return all
}

// organisation draws an existing organisation, and rarely another id.
func (h *clusterHistory) organisation(model *clusterModel) *organisationModel {
	if h.r.IntN(60) == 0 {
		return &organisationModel{id: pick(h.r, append(h.ids, h.id()))}
	}
	return pick(h.r, sorted(model.organisations))
}

// project draws a project that is not built in, and rarely another id.
func (h *clusterHistory) project(o *organisationModel) *projectModel {
	all := slices.DeleteFunc(sorted(o.projects), func(p *projectModel) bool { return p.name == "remit" && h.r.IntN(30) > 0 })
	if len(all) == 0 || h.r.IntN(60) == 0 {
		return &projectModel{pick(h.r, append(h.ids, h.id())), "gone", newRightsModel()}
	}
	return pick(h.r, all)
}

func (h *clusterHistory) hash() [32]byte { return [32]byte(h.bytes(32)) }

// managementURI draws a management URI of an organisation, and rarely another URI.
func (h *clusterHistory) managementURI(model *clusterModel, o *organisationModel) string {
	if h.r.IntN(30) == 0 {
		return pick(h.r, []string{"/", "/organisation", "/organisation/*", rootOf(pick(h.r, sorted(model.organisations)).id)})
	}
	return rootOf(o.id) + pick(h.r, []string{
		"", "", "", "/role/reader", "/permission/doc.read", "/permission/*", "/principal/u", "/*", "/*/production",
		"/project/*", "/project/production", "/project/staging", "/project/beta-2", "/project/staging/resource/a", "/project/*/resource",
		"/project/production/resource/*", "/project/staging-2",
	})
}

// envelope draws a sender and the rights that its call requires. Mostly the sender holds them, or
// nearly all commands would be denied.
func (h *clusterHistory) envelope(model *clusterModel, o *organisationModel) Envelope {
	e := Envelope{Time: int64(h.r.IntN(1000))}
	if h.r.IntN(4) == 0 {
		return e
	}
	var own, all []*keyModel
	for _, k := range sorted(model.keys) {
		if all = append(all, k); k.organisation == o.id && model.isValid(k) {
			own = append(own, k)
		}
	}
	switch n := h.r.IntN(20); {
	case n == 0:
		e.Key = h.id()
	case n < 4 || len(own) == 0:
		e.Key = pick(h.r, all).id
	default:
		e.Key = pick(h.r, own).id
	}
	e.Caller = "key:" + e.Key.String()
	key := model.keys[e.Key]
	for range h.r.IntN(3) {
		permission, uri := pick(h.r, documentedPermissions), h.managementURI(model, o)
		for range 8 {
			if key == nil || !model.isValid(key) || model.holds(model.organisations[key.organisation], e.Caller, permission, uri) {
				break
			}
			permission, uri = pick(h.r, documentedPermissions), h.managementURI(model, o)
		}
		if h.r.IntN(40) == 0 {
			permission = "no.such"
		}
		cut := h.r.IntN(len(uri) + 1)
		e.Requires = append(e.Requires, Requirement{permission, uri[:cut], []string{uri[cut:]}})
	}
	return e
}

// draw draws a command that was not sent before.
func (h *clusterHistory) draw(model *clusterModel) clusterOperation {
	if len(h.queue) > 0 {
		next := h.queue[0]
		h.queue = h.queue[1:]
		return next
	}
	o := h.organisation(model)
	e := h.envelope(model, o)
	send := sentBy(e)
	switch n := h.r.IntN(100); {
	case n < 40:
		p := h.project(o)
		h.scope = Scope{Organisation: o.id, Project: p.id}
		if builtIn := o.named("remit"); builtIn != nil && p.name != "remit" && h.r.IntN(12) == 0 {
			return h.actOnOneName(model, o, builtIn, p)
		}
		next := inProject(send, h.projectHistory.next(p.rights), h.scope)
		if _, ok := next.Body.(*DeleteGroup); !ok || p.name == "remit" {
			return next
		}
		// Its sender needs rights over deleted permissions, too, that the group still has: so they are swept before.
		scope := h.scope
		for range 2 {
			h.queue = append(h.queue, sentByCluster(&Sweep{Scope: scope, Limit: 10_000, All: true}, func(model *clusterModel) Code {
				if _, _, ok := model.project(scope); !ok {
					return CodeNotFound
				}
				return 0
			}))
		}
		h.queue = append(h.queue, next)
		return h.draw(model)
	case n < 66:
		return h.drawBuiltIn(model, o, send)
	case n < 90:
		return h.drawProject(model, o, send)
	default:
		return h.drawOrganisation(model, o, send)
	}
}

// An operationMaker returns an operation that the model authorizes first.
type operationMaker = func(body Body, within *Scope, apply func(model *clusterModel, e *Envelope) Code) clusterOperation

func sentBy(e Envelope) operationMaker {
	return func(body Body, within *Scope, apply func(model *clusterModel, e *Envelope) Code) clusterOperation {
		return clusterOperation{&Command{e, body}, func(model *clusterModel) Code {
			if code := model.authorize(&e, within); code != 0 {
				return code
			}
			if code := model.validateExpiry(); code != 0 {
				return code
			}
			return apply(model, &e)
		}}
	}
}

// inProject returns an operation in one project. It adds the rules of the organisation.
func inProject(send operationMaker, s projectOperation, scope Scope) clusterOperation {
	return send(s.body, &scope, func(model *clusterModel, e *Envelope) Code {
		o, p, ok := model.project(scope)
		if !ok {
			return CodeNotFound
		}
		root := rootOf(scope.Organisation)
		p.rights.early, p.rights.until = model.level < base.LevelOfGroups, model.until
		switch c := s.body.(type) {
		case *PutGroup, *RemoveMembers:
			if p.rights.early {
				return CodeFailedPrecondition
			}
		case *DeleteGroup:
			switch {
			case p.rights.early:
				return CodeFailedPrecondition
			case p.name != "remit" && !model.mayRevokeAll(e, o, p, c.Name):
				return CodePermissionDenied
			}
		case *AddMembers:
			switch {
			case p.rights.early:
				return CodeFailedPrecondition
			case p.name != "remit" && p.rights.refusesMembers(c.Group, c.Members) == 0 && !model.mayGive(e, o, p, c):
				return CodePermissionDenied
			}
		case *PutGrant:
			return model.grant(e, o, p, c)
		case *Revoke:
			return model.revoke(e, o, p, c)
		case *Sweep:
			if p.name == "remit" {
				o.sweep(c.Limit)
			}
			return 0
		case *UpdatePermission:
			if !model.mayName(e, o, p, "permission.update", c.ID) {
				return CodePermissionDenied
			}
			if old, ok := p.rights.permissions[c.ID]; ok && p.name != "remit" && c.Name != "" && c.Name != old && !model.may(e, "permission.update", root+"/permission/"+c.Name) {
				return CodePermissionDenied
			}
		case *DeletePermission:
			if !model.mayName(e, o, p, "permission.delete", c.ID) {
				return CodePermissionDenied
			}
		case *PutRole:
			if !model.mayName(e, o, p, "permission.get", c.Permissions...) {
				return CodePermissionDenied
			}
			if id, ok := p.rights.roleOf(c.Name); ok && p.name != "remit" && !model.may(e, "role.update", root+"/role/"+id.String()) {
				return CodePermissionDenied
			}
		case *UpdateRole:
			if old, ok := p.rights.roles[c.ID]; ok && p.name != "remit" && c.Name != "" && c.Name != old.name && !model.may(e, "role.update", root+"/role/"+c.Name) {
				return CodePermissionDenied
			}
			if model.level >= base.LevelOfLifting && p.rights.refusesUpdate(c) == 0 { // adding a permission is like granting it
				had := p.rights.inRole(c.ID, p.rights.isUnconditional)
				for _, id := range c.Permissions {
					if !had[id] && !model.mayName(e, o, p, "permission.get", id) {
						return CodePermissionDenied
					}
				}
			}
		}
		if p.name == "remit" {
			return CodePermissionDenied
		}
		return s.apply(p.rights)
	})
}

// drawBuiltIn draws a command of the built-in project.
func (h *clusterHistory) drawBuiltIn(model *clusterModel, o *organisationModel, send operationMaker) clusterOperation {
	builtIn := o.named("remit")
	if builtIn == nil {
		builtIn = &projectModel{h.id(), "remit", newRightsModel()}
	}
	scope := Scope{Organisation: o.id, Project: builtIn.id}
	uri := h.managementURI(model, o)
	principal := "u"
	if keys := sorted(model.keys); h.r.IntN(4) > 0 {
		k := pick(h.r, keys)
		for range 4 {
			if k.organisation != o.id || !model.isValid(k) {
				k = pick(h.r, keys)
			}
		}
		principal = "key:" + k.id.String()
	} else if h.r.IntN(8) == 0 {
		principal = "key:nonsense"
	}
	permissions, roles := h.some(idsOf(builtIn.rights.permissions), 2), h.some(idsOf(builtIn.rights.roles), 1)
	switch n := h.r.IntN(20); {
	case n < 11:
		if h.r.IntN(6) == 0 {
			return h.actOnOwners(model, o, builtIn)
		}
		return inProject(send, projectOperation{&PutGrant{scope, principal, uri, permissions, roles}, nil}, scope)
	case n < 17:
		c := &Revoke{scope, principal, uri, permissions, roles}
		if owners := model.owners(o); len(owners) > 0 && h.r.IntN(4) == 0 {
			c.Principal, c.URI, c.Roles = "key:"+pick(h.r, owners).String(), rootOf(o.id), []ID{model.roleIDs["owner"]}
		}
		return inProject(send, projectOperation{c, nil}, scope)
	case n < 19:
		limit := 1 + h.r.IntN(40)
		return inProject(send, projectOperation{&Sweep{scope, limit, limit%2 == 0}, nil}, scope)
	default:
		h.scope = scope
		return inProject(send, h.projectHistory.next(builtIn.rights), scope)
	}
}

// drawProject draws a command about projects and keys.
func (h *clusterHistory) drawProject(model *clusterModel, o *organisationModel, send operationMaker) clusterOperation {
	p := h.project(o)
	if builtIn := o.named("remit"); builtIn != nil && h.r.IntN(3) == 0 {
		p = builtIn
	}
	scope := Scope{Organisation: o.id, Project: p.id}
	switch n := h.r.IntN(24); {
	case n < 6:
		c := &CreateProject{Scope{Organisation: o.id, Project: h.id()}, pick(h.r, append(projectNames, "remit", "Beta"))}
		if h.current && o.projects[p.id] != nil && h.r.IntN(20) == 0 { // the id of a deleted project is never used again
			c.Project = p.id
		}
		return send(c, &c.Scope, func(model *clusterModel, e *Envelope) Code { return model.createProject(c) })
	case n < 10:
		if !h.bulk {
			return send(&DeleteProject{scope}, &scope, func(model *clusterModel, e *Envelope) Code { return model.deleteProject(scope) })
		}
		deletion := sentByCluster(&DeleteProject{scope}, func(model *clusterModel) Code { return model.deleteProject(scope) })
		if h.r.IntN(2) == 0 {
			h.grantInBulk(model, o, p)
		}
		again := &CreateProject{Scope{Organisation: o.id, Project: h.id()}, p.name} // too early if many grants are left
		h.queue = append(h.queue, deletion, sentByCluster(again, func(model *clusterModel) Code { return model.createProject(again) }))
		if builtIn := o.named("remit"); builtIn != nil {
			for range 6 { // nor may anybody grant on it, and only those who could otherwise are told why
				e := h.envelope(model, o)
				e.Requires = nil
				late := &PutGrant{Scope{Organisation: o.id, Project: builtIn.id}, "u", rootOf(o.id) + "/project/" + p.name, []ID{model.permissionIDs["audit.get"]}, nil}
				h.queue = append(h.queue, inProject(sentBy(e), projectOperation{late, nil}, late.Scope))
			}
		}
		// Otherwise the next deletion might or might not count the grants of this project's keys.
		for range 2 {
			h.queue = append(h.queue, sentByCluster(&SweepKeys{10_000}, func(*clusterModel) Code { return 0 }))
		}
		return h.next(model)
	case n < 17:
		c := &CreateKey{scope, h.id(), pick(h.r, []string{"ci", "app", "größe", "\x00"}), h.hash(), ID{}, h.r.IntN(6) == 0, "", false}
		switch k := pick(h.r, sorted(model.keys)); h.r.IntN(12) {
		case 0:
			if h.current && (model.isValid(k) || k.invalidated) { // otherwise the result depends on sweeps
				c.Hash = k.hash
			}
		case 1:
			if h.current && model.isValid(k) {
				c.ID = k.id
			}
		case 2, 3, 4, 5, 6:
			c.Role = model.roleIDs[pick(h.r, []string{"owner", "editor", "viewer", "viewer"})]
		case 7:
			c.Role = model.permissionIDs["role.get"]
		}
		return send(c, &scope, func(model *clusterModel, e *Envelope) Code { return model.createKey(e, c) })
	default:
		c := &InvalidateKey{scope, pick(h.r, sorted(model.keys)).id}
		if k := model.keys[c.ID]; h.r.IntN(4) > 0 {
			c.Scope = Scope{Organisation: k.organisation, Project: k.project}
		}
		return send(c, &c.Scope, func(model *clusterModel, e *Envelope) Code { return model.invalidateKey(e, c) })
	}
}

// grantInBulk queues more grants on a project than its deletion removes at once. They are last in
// order, so they are left over. In half of the cases they belong to one principal, who may not have
// so many.
func (h *clusterHistory) grantInBulk(model *clusterModel, o *organisationModel, p *projectModel) {
	builtIn := o.named("remit")
	if builtIn == nil || p.name == "remit" {
		return
	}
	principals, id := 1+h.r.IntN(2), h.id()
	for i := range 1000 + h.r.IntN(100) {
		scope, principal := Scope{Organisation: o.id, Project: builtIn.id}, fmt.Sprintf("bulk %d of %s", i%principals, id)
		c := &PutGrant{scope, principal, fmt.Sprintf("%s/project/%s/~/%d", rootOf(o.id), p.name, i), []ID{model.permissionIDs["role.get"]}, nil}
		h.queue = append(h.queue, sentByCluster(c, func(model *clusterModel) Code {
			o, p, ok := model.project(scope)
			if !ok {
				return CodeNotFound
			}
			return model.grant(new(Envelope), o, p, c)
		}))
	}
}

// drawOrganisation draws a command about organisations, or a sweep of keys.
func (h *clusterHistory) drawOrganisation(model *clusterModel, o *organisationModel, send operationMaker) clusterOperation {
	if len(model.operators) > 0 && h.r.IntN(3) == 0 {
		send = sentBy(Envelope{Key: pick(h.r, slices.SortedFunc(maps.Keys(model.operators), base.CompareIDs))})
	}
	name := pick(h.r, []string{"acme", "Bücher", "acme", ""})
	switch n := h.r.IntN(10); {
	case n < 4:
		return send(&SweepKeys{1 + h.r.IntN(4)}, nil, func(*clusterModel, *Envelope) Code { return 0 })
	case n < 7 && len(model.organisations) < 4:
		c := &CreateOrganisation{h.id(), name, h.id(), h.id(), pick(h.r, projectNames), h.id(), "first", h.hash()}
		if h.r.IntN(10) == 0 {
			c.Organisation = o.id
		}
		if h.r.IntN(20) == 0 {
			c.ProjectName = "remit"
		}
		return send(c, nil, func(model *clusterModel, e *Envelope) Code { return model.createOrganisation(e, c) })
	case n < 9:
		c := &UpdateOrganisation{o.id, name}
		return send(c, &Scope{Organisation: o.id}, func(model *clusterModel, e *Envelope) Code {
			o := model.organisations[c.Organisation]
			switch {
			case o == nil:
				return CodeNotFound
			case c.Name == "":
				return CodeInvalidArgument
			}
			o.name = c.Name
			return 0
		})
	default:
		c := &DeleteOrganisation{o.id}
		return send(c, nil, func(model *clusterModel, e *Envelope) Code { return model.deleteOrganisation(e, c.Organisation) })
	}
}
