package fsm

// This file has sequences of commands that a random history would seldom have.

// addKeyWith queues a new key of the built-in project, with permissions on a URI, and returns
// an envelope from it.
func (h *clusterHistory) addKeyWith(scope Scope, operator bool, uri string, permissions []ID) Envelope {
	c := &CreateKey{scope, h.id(), "newcomer", h.hash(), ID{}, operator, "", false}
	h.queue = append(h.queue, sentByCluster(c, func(model *clusterModel) Code { return model.createKey(new(Envelope), c) }))
	e := Envelope{Key: c.ID, Caller: "key:" + c.ID.String()}
	g := &PutGrant{scope, e.Caller, uri, permissions, nil}
	h.queue = append(h.queue, inProject(sentBy(Envelope{}), projectOperation{g, nil}, scope))
	return e
}

// actOnOwners adds a key with every permission but without the owner role. It tries to make an
// owner, or to remove one. The key may be an operator.
func (h *clusterHistory) actOnOwners(model *clusterModel, o *organisationModel, builtIn *projectModel) clusterOperation {
	scope, root := Scope{Organisation: o.id, Project: builtIn.id}, rootOf(o.id)
	owner := []ID{model.roleIDs["owner"]}
	sender := h.addKeyWith(scope, h.r.IntN(3) == 0, root, idsOf(builtIn.rights.permissions))
	victim := &CreateKey{scope, h.id(), "victim", h.hash(), owner[0], h.r.IntN(2) == 0, "", false}
	h.queue = append(h.queue, sentByCluster(victim, func(model *clusterModel) Code { return model.createKey(new(Envelope), victim) }))
	send := sentBy(sender)
	switch h.r.IntN(4) {
	case 0:
		h.queue = append(h.queue, inProject(send, projectOperation{&PutGrant{scope, "u", h.managementURI(model, o), nil, owner}, nil}, scope))
	case 1:
		c := &CreateKey{scope, h.id(), "heir", h.hash(), owner[0], false, "", false}
		h.queue = append(h.queue, send(c, &scope, func(model *clusterModel, e *Envelope) Code { return model.createKey(e, c) }))
	case 2:
		h.queue = append(h.queue, inProject(send, projectOperation{&Revoke{scope, "key:" + victim.ID.String(), root, nil, owner}, nil}, scope))
	default:
		c := &InvalidateKey{scope, victim.ID}
		h.queue = append(h.queue, send(c, &scope, func(model *clusterModel, e *Envelope) Code { return model.invalidateKey(e, c) }))
	}
	return h.next(model)
}

// actOnOneName adds a key that may do everything with permissions of one name. It tries to change
// and use permissions that have this name, or get it.
func (h *clusterHistory) actOnOneName(model *clusterModel, o *organisationModel, builtIn, p *projectModel) clusterOperation {
	var all []ID
	for _, name := range []string{"permission.get", "permission.update", "permission.delete"} {
		all = append(all, model.permissionIDs[name])
	}
	sender := h.addKeyWith(Scope{Organisation: o.id, Project: builtIn.id}, false, rootOf(o.id)+"/permission/"+pick(h.r, modelPermissions), all)
	send, scope := sentBy(sender), h.scope
	some := append(idsOf(p.rights.permissions), h.id())
	for range 3 {
		var s projectOperation
		switch id := pick(h.r, some); h.r.IntN(4) {
		case 0:
			c := &UpdatePermission{scope, id, pick(h.r, append(modelPermissions, "")), "sender's", nil}
			s = projectOperation{c, func(m *rightsModel) Code { return m.updatePermission(c) }}
		case 1:
			c := &DeletePermission{scope, id}
			s = projectOperation{c, func(m *rightsModel) Code { return m.deletePermission(c) }}
		case 2:
			c := &PutRole{scope, h.id(), "clerk " + id.String()[:6], "", h.some(some, 2), nil, nil}
			s = projectOperation{c, func(m *rightsModel) Code { return m.putRole(c) }}
		default:
			s = projectOperation{&PutGrant{scope, "u", h.uri(true, 3), h.some(some, 2), nil}, nil}
		}
		h.queue = append(h.queue, inProject(send, s, scope))
	}
	return h.next(model)
}
