package fsm

import (
	"maps"
	"slices"
	"strings"
)

// The model's scopes. Only histories that use scopes have names with an '@', and they turn scopes on first.

var (
	modelScopes       = []string{"/a", "/a", "/a/b", "/a-b", "/ab"}
	modelScopedGroups = []string{"group:t@/a", "group:u@/a", "group:t@/a/b", "group:t@/a-b"}
)

func modelScopeOf(name string) string {
	_, scope, _ := strings.Cut(name, "@")
	return scope
}

// isInModelScope reports whether a name may be used on a path, or in something with that scope.
func isInModelScope(name, path string) bool {
	scope := modelScopeOf(name)
	return scope == "" || strings.HasPrefix(path+"/", scope+"/")
}

func isScopedIn(name, uri string) bool { return strings.HasPrefix(modelScopeOf(name)+"/", uri+"/") }

func (m *rightsModel) rolesInScope(roles []ID, path string) bool {
	return !slices.ContainsFunc(roles, func(id ID) bool { return m.roles[id] != nil && !isInModelScope(m.roles[id].name, path) })
}

func (h *projectHistory) principals() []string {
	if h.scoped {
		return slices.Concat(modelPrincipals, modelScopedGroups)
	}
	return modelPrincipals
}

// setUp returns the first operations. Without permissions, nearly all checks would be denied.
func (h *projectHistory) setUp() (all []projectOperation) {
	for _, name := range modelPermissions[:3] {
		all = append(all, createPermission(h, name))
	}
	for i := 0; h.scoped && i < len(modelScopedGroups); i++ {
		all = append(all, h.putScopedGroup(modelScopedGroups[i]))
	}
	return all
}

func (h *projectHistory) putScopedGroup(name string) projectOperation {
	return projectOperation{&PutScopedGroup{h.scope, name, ""}, func(m *rightsModel) Code {
		if m.groups[name] == nil {
			m.groups[name] = map[string]bool{}
		}
		return 0
	}}
}

// nextOfScopes draws an operation on scoped roles and groups. Most stay in scope.
func (h *projectHistory) nextOfScopes(m *rightsModel) projectOperation {
	permissions, roles, scope := idsOf(m.permissions), idsOf(m.roles), pick(h.r, modelScopes)
	name, group := pick(h.r, modelRoles[:2])+"@"+scope, pick(h.r, modelScopedGroups)
	n := h.r.IntN(20)
	switch {
	case n < 5:
		c := &PutRole{h.scope, h.id(), name, "", h.some(permissions, 4), h.included(roles), nil}
		var body Body = c
		if n < 3 {
			body = (*PutScopedRole)(c)
		}
		return projectOperation{body, func(m *rightsModel) Code { return m.putRole(c) }}
	case n < 6 && len(roles) > 0:
		c := &UpdateRole{h.scope, pick(h.r, roles), name, "", h.some(permissions, 2), h.included(roles), nil}
		return projectOperation{c, func(m *rightsModel) Code { return m.updateRole(c) }}
	case n < 7:
		return h.putScopedGroup(group)
	case n < 11:
		members := []string{pick(h.r, h.principals())}
		if n == 10 {
			group = pick(h.r, modelGroups)
		}
		return projectOperation{&AddMembers{h.scope, group, members}, func(m *rightsModel) Code { return m.addMembers(group, members) }}
	case n < 13:
		c := &RemovePrincipalFrom{h.scope, pick(h.r, modelPrincipals[:3]), scope}
		return projectOperation{c, func(m *rightsModel) Code { m.removePrincipalFrom(c.Principal, c.URI); return 0 }}
	}
	c := &PutGrant{h.scope, pick(h.r, h.principals()), strings.TrimSuffix(scope+h.uri(true, 1), "/"), h.some(permissions, 3), h.some(roles, 2)}
	if n < 18 && !isInModelScope(c.Principal, c.URI) {
		c.URI = modelScopeOf(c.Principal)
	}
	return projectOperation{c, func(m *rightsModel) Code { return m.grant(c) }}
}

func (m *rightsModel) removePrincipalFrom(who, uri string) {
	maps.DeleteFunc(m.grants, func(key [2]string, _ map[ID]bool) bool {
		return key[0] == who && strings.HasPrefix(key[1]+"/", uri+"/")
	})
	for group, members := range m.groups {
		if isScopedIn(group, uri) {
			delete(members, who)
		}
	}
}

// scopedIn returns the roles and groups whose scope is on a resource or below it.
func (m *rightsModel) scopedIn(uri string) (roles []ID, groups []string) {
	roles = slices.DeleteFunc(idsOf(m.roles), func(id ID) bool { return !isScopedIn(m.roles[id].name, uri) })
	return roles, slices.DeleteFunc(slices.Collect(maps.Keys(m.groups)), func(group string) bool { return !isScopedIn(group, uri) })
}

// mayMove reports whether a move leaves all scopes where they are, and all grants in theirs.
func (m *rightsModel) mayMove(from, to string) bool {
	if roles, groups := m.scopedIn(from); len(roles)+len(groups) > 0 {
		return false
	}
	for key, items := range m.grants {
		there := to + strings.TrimPrefix(key[1], from)
		if strings.HasPrefix(key[1]+"/", from+"/") && (!isInModelScope(key[0], there) || !m.rolesInScope(idsOf(items), there)) {
			return false
		}
	}
	return true
}

// dropOutOfScope removes what a move has taken out of its scope, which can only be deleted roles.
func (m *rightsModel) dropOutOfScope() {
	for key, items := range m.grants {
		maps.DeleteFunc(items, func(id ID, _ bool) bool { return !m.rolesInScope([]ID{id}, key[1]) })
		if len(items) == 0 {
			delete(m.grants, key)
		}
	}
}
