package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

// A rightsModel is a simple second implementation of the rights in a project: sets of strings, and
// scans over all of them. It shares no code with the state. It has its own idea of a URI, and
// forgets deleted records at once.
type rightsModel struct {
	permissions map[ID]string              // name
	roles       map[ID]*roleModel          //
	grants      map[[2]string]map[ID]bool  // principal and URI → permissions and roles
	groups      map[string]map[string]bool // members by name
	closed      map[string]bool            // resources
	early       bool                       // the cluster's level has no groups yet
	expiryModel
	actingModel
}

type roleModel struct {
	name        string
	permissions map[ID]bool // its own
	includes    map[ID]bool // roles
	conditions  []string
}

func newRightsModel() *rightsModel {
	return &rightsModel{map[ID]string{}, map[ID]*roleModel{}, map[[2]string]map[ID]bool{}, map[string]map[string]bool{}, map[string]bool{}, false, expiryModel{expiries: map[[3]string]int64{}}, actingModel{stopped: map[string]bool{}}}
}

// segmentsOf returns nil if the text is not a URI.
func segmentsOf(uri string, wildcards bool) []string {
	if uri == "/" {
		return []string{""}
	}
	parts := strings.Split(uri, "/")
	if parts[len(parts)-1] == "" {
		parts = parts[:len(parts)-1]
	}
	if len(parts) < 2 || parts[0] != "" || len(parts) > 65 || len(uri) > 2049 {
		return nil
	}
	for _, p := range parts[1:] {
		if p == "" || p == "." || p == ".." || strings.Contains(p, "*") && (p != "*" || !wildcards) {
			return nil
		}
	}
	return parts
}

// check decides for a principal that is in these groups too. It refuses a caller who names something else as a group.
func (m *rightsModel) check(principal, uri, permission string, groups ...string) bool {
	return m.checkWithoutEveryone(principal, uri, permission, groups...) ||
		!strings.HasPrefix(principal, "group:") && !slices.ContainsFunc(groups, isNoGroup) && m.holds(Everyone, segmentsOf(uri, false), permission)
}

func isNoGroup(name string) bool { return !strings.HasPrefix(name, "group:") }

// checkWithoutEveryone is check without what everyone was granted.
func (m *rightsModel) checkWithoutEveryone(principal, uri, permission string, groups ...string) bool {
	if slices.ContainsFunc(groups, isNoGroup) {
		return false
	}
	segments := segmentsOf(uri, false)
	for name := range m.with(append([]string{principal}, groups...)) {
		if m.holds(name, segments, permission) {
			return true
		}
	}
	return false
}

// with returns the principals, and all groups that they are in.
func (m *rightsModel) with(principals []string) map[string]bool {
	all := map[string]bool{}
	for _, principal := range principals {
		all[principal] = true
	}
	for before := -1; before < len(all); {
		before = len(all)
		for group, members := range m.groups {
			for member := range members {
				if all[member] {
					all[group] = true
				}
			}
		}
	}
	return all
}

// includes reports whether a role is another one, or includes it.
func (m *rightsModel) includes(role, wanted ID) bool {
	if role == wanted {
		return true
	}
	if r, ok := m.roles[role]; ok {
		for id := range r.includes {
			if m.includes(id, wanted) {
				return true
			}
		}
	}
	return false
}

// inRole returns the permissions of a role, with those of the roles that it includes and that count.
func (m *rightsModel) inRole(role ID, counts func(ID) bool) map[ID]bool {
	all := map[ID]bool{}
	maps.Copy(all, m.roles[role].permissions)
	for id := range m.roles[role].includes {
		if counts(id) {
			maps.Copy(all, m.inRole(id, counts))
		}
	}
	return all
}

// holds is check for segments, in which "*" counts as text.
func (m *rightsModel) holds(principal string, asked []string, permission string) bool {
	closed := 0 // how many segments the nearest closed resource has
	for uri := range m.closed {
		if place := segmentsOf(uri, false); len(place) > closed && len(place) <= len(asked) && slices.Equal(place, asked[:len(place)]) {
			closed = len(place)
		}
	}
	for key, rights := range m.grants {
		if key[0] != principal {
			continue
		}
		granted := segmentsOf(key[1], true)
		if len(granted) > len(asked) || len(granted) < closed || !slices.Equal(granted[:closed], asked[:closed]) {
			continue
		}
		reaches := true
		for i, s := range granted {
			if i > 0 && s != asked[i] && s != "*" {
				reaches = false
			}
		}
		for id := range rights {
			if !reaches {
				break
			}
			if name, ok := m.permissions[id]; ok && name == permission {
				return true
			}
			if _, ok := m.roles[id]; ok && m.counts(id) {
				for p := range m.inRole(id, m.counts) {
					if m.permissions[p] == permission {
						return true
					}
				}
			}
		}
	}
	return false
}

func (m *rightsModel) idOf(permission string) (ID, bool) {
	for id, name := range m.permissions {
		if name == permission {
			return id, true
		}
	}
	return ID{}, false
}

func (m *rightsModel) roleOf(role string) (ID, bool) {
	for id, r := range m.roles {
		if r.name == role {
			return id, true
		}
	}
	return ID{}, false
}

// forget removes a deleted id from everything.
func (m *rightsModel) forget(id ID) {
	delete(m.permissions, id)
	delete(m.roles, id)
	for _, r := range m.roles {
		delete(r.permissions, id)
		delete(r.includes, id)
	}
	for key, rights := range m.grants {
		delete(rights, id)
		if len(rights) == 0 {
			delete(m.grants, key)
		}
	}
}

// sortedGrants returns the principal and URI of each grant in order, so that a draw is repeatable.
func (m *rightsModel) sortedGrants() [][2]string {
	return slices.SortedFunc(maps.Keys(m.grants), func(a, b [2]string) int {
		return cmp.Or(strings.Compare(a[0], b[0]), strings.Compare(a[1], b[1]))
	})
}

// rows returns all grants as text.
func (m *rightsModel) rows() []string {
	var rows []string
	for key, rights := range m.grants {
		var names []string
		for id := range rights {
			if name, ok := m.permissions[id]; ok {
				names = append(names, name)
			} else {
				names = append(names, "role "+m.roles[id].name)
			}
		}
		slices.Sort(names)
		rows = append(rows, fmt.Sprintf("%s on %s: %s", key[0], key[1], strings.Join(names, ", ")))
	}
	for id, role := range m.roles {
		rows = append(rows, fmt.Sprintf("role %s: %v, %v of its own", role.name, m.named(m.inRole(id, m.isUnconditional)), m.named(role.permissions)))
	}
	for group, members := range m.groups {
		rows = append(rows, fmt.Sprintf("%s has %v", group, slices.Sorted(maps.Keys(members))))
	}
	for uri := range m.closed {
		rows = append(rows, uri+" is closed")
	}
	for principal := range m.stopped {
		rows = append(rows, principal+" is stopped")
	}
	for _, role := range m.roles {
		if len(role.conditions) > 0 {
			rows = append(rows, fmt.Sprintf("role %s if %q", role.name, role.conditions))
		}
	}
	slices.Sort(rows)
	return rows
}

// given returns the names of permissions, with those in roles.
func (m *rightsModel) given(rights map[ID]bool) []string {
	all := map[ID]bool{}
	for id := range rights {
		if _, isRole := m.roles[id]; isRole {
			maps.Copy(all, m.inRole(id, m.isUnconditional))
		} else {
			all[id] = true
		}
	}
	return m.named(all)
}

func (m *rightsModel) named(permissions map[ID]bool) (names []string) {
	for id := range permissions {
		names = append(names, m.permissions[id])
	}
	slices.Sort(names)
	return names
}

// A projectOperation is one command, with what the model makes of it.
type projectOperation struct {
	body  Body
	apply func(m *rightsModel) (code Code) // 0 if it succeeds
}

// A projectHistory draws random commands. There are few names and short URIs, so that the commands
// affect each other.
type projectHistory struct {
	r     *rand.Rand
	scope Scope
	ids   []ID // all that were ever used, deleted ones too
	// public says that everyone is granted something, too, and that resources are closed.
	public bool
	// acting says that roles have conditions, that principals are stopped, and that questions have actors and values.
	acting         bool
	moreConditions []string // than modelConditions
	// scoped says that roles and groups have scopes.
	scoped bool
}

var (
	modelPermissions = []string{"doc.read", "doc.write", "doc.share", "bill.pay"}
	modelRoles       = []string{"reader", "writer", "Ünïcode role"}
	modelPrincipals  = []string{"u", "u1", "user:default/guest", "group:a", "group:b", "group:c"}
	modelGroups      = modelPrincipals[3:]
	modelSegments    = []string{"a", "ab", "a-b", "b", "*"}
)

func (h *projectHistory) id() (id ID) {
	for i := range id {
		id[i] = byte(h.r.UintN(256))
	}
	h.ids = append(h.ids, id)
	return id
}

func pick[T any](r *rand.Rand, from []T) T { return from[r.IntN(len(from))] }

// uri returns a canonical URI. Most have grants above them.
func (h *projectHistory) uri(wildcards bool, depth int) string {
	var b strings.Builder
	for range h.r.IntN(depth + 1) {
		s := pick(h.r, modelSegments)
		if s == "*" && !wildcards {
			s = "a"
		}
		b.WriteString("/" + s)
	}
	if b.Len() == 0 {
		return "/"
	}
	return b.String()
}

// question draws a check. Most are at or below a grant of the principal. Otherwise nearly
// all would be denied.
func (h *projectHistory) question(m *rightsModel) (who Subject, uri, permission string) {
	principal, uri, permission := pick(h.r, modelPrincipals), h.uri(false, 4), pick(h.r, modelPermissions)
	if grants := m.sortedGrants(); len(grants) > 0 && h.r.IntN(6) > 0 {
		grant := pick(h.r, grants)
		principal, uri = grant[0], strings.ReplaceAll(grant[1], "*", pick(h.r, modelSegments[:4]))
		if given := m.given(m.grants[grant]); len(given) > 0 && h.r.IntN(3) == 0 {
			permission = pick(h.r, given)
		}
		if below := h.uri(false, 1); below != "/" {
			uri = strings.TrimSuffix(uri, "/") + below
		}
	}
	defer func() { h.drawActing(m, &who) }()
	if principal == Everyone { // somebody that nobody has heard of, or without an account
		return Subject{Principal: []string{"stranger", Everyone}[h.r.IntN(2)]}, uri, permission
	}
	if who.Principal = principal; h.r.IntN(4) == 0 {
		// Somebody else in the same group, and rarely a caller who names a user as a group.
		who.Principal, who.Groups = "stranger", []string{principal, pick(h.r, modelGroups)}[:1+h.r.IntN(2)]
	}
	return who, uri, permission
}

// some returns a few ids, mostly of existing records.
func (h *projectHistory) some(living []ID, most int) []ID {
	var ids []ID
	for range h.r.IntN(most + 1) {
		if len(living) > 0 && h.r.IntN(20) > 0 {
			ids = append(ids, pick(h.r, living))
		} else if len(h.ids) > 0 && h.r.IntN(4) == 0 {
			ids = append(ids, pick(h.r, h.ids))
		}
	}
	return ids
}

func idsOf[V any](m map[ID]V) []ID {
	var ids []ID
	for id := range m {
		ids = append(ids, id)
	}
	slices.SortFunc(ids, func(a, b ID) int { return slices.Compare(a[:], b[:]) })
	return ids
}

func setOf(ids []ID) map[ID]bool {
	set := map[ID]bool{}
	for _, id := range ids {
		set[id] = true
	}
	return set
}

func allIn[V any](ids []ID, m map[ID]V) bool {
	return !slices.ContainsFunc(ids, func(id ID) bool { _, ok := m[id]; return !ok })
}

// next draws the next operation. Mostly it is about records that exist in the model.
func (h *projectHistory) next(m *rightsModel) projectOperation {
	if h.scoped && h.r.IntN(2) == 0 {
		return h.nextOfScopes(m)
	}
	permissions, roles := idsOf(m.permissions), idsOf(m.roles)
	target := func(living []ID) ID {
		if some := h.some(living, 1); len(some) > 0 {
			return some[0]
		}
		return h.id()
	}
	switch n := h.r.IntN(100); {
	case n < 12:
		c := &PutPermission{h.scope, h.id(), pick(h.r, modelPermissions), fmt.Sprint(n), nil}
		return projectOperation{c, func(m *rightsModel) Code {
			if _, ok := m.idOf(c.Name); !ok {
				m.permissions[c.ID] = c.Name
			}
			return 0
		}}
	case n < 16:
		c := &UpdatePermission{h.scope, target(permissions), pick(h.r, append(modelPermissions, "")), "new", nil}
		return projectOperation{c, func(m *rightsModel) Code { return m.updatePermission(c) }}
	case n < 20:
		c := &DeletePermission{h.scope, target(permissions)}
		return projectOperation{c, func(m *rightsModel) Code { return m.deletePermission(c) }}
	case n < 30:
		c := &PutRole{h.scope, h.id(), pick(h.r, modelRoles), "", h.some(permissions, 3), h.included(roles), nil}
		return projectOperation{c, func(m *rightsModel) Code { return m.putRole(c) }}
	case n < 34:
		c := &UpdateRole{h.scope, target(roles), pick(h.r, append(modelRoles, "")), "new", h.some(permissions, 3), h.included(roles), nil}
		return projectOperation{c, func(m *rightsModel) Code { return m.updateRole(c) }}
	case n < 37:
		c := &DeleteRole{h.scope, target(roles)}
		return projectOperation{c, func(m *rightsModel) Code {
			if _, ok := m.roles[c.ID]; ok {
				m.forget(c.ID)
			}
			return 0
		}}
	case n < 46:
		return h.nextOfGroups()
	case n < 54 && h.public:
		c := &CloseResource{h.scope, h.uri(false, 3), h.r.IntN(3) == 0}
		return projectOperation{c, func(m *rightsModel) Code { return m.close(c) }}
	case n < 54 && h.acting:
		return h.nextOfActing(roles)
	case n < 76:
		c := &PutGrant{h.scope, h.grantee(), h.uri(true, 3), h.some(permissions, 2), h.some(roles, 2)}
		return projectOperation{c, func(m *rightsModel) Code { return m.grant(c) }}
	case n < 90:
		c := &Revoke{h.scope, h.grantee(), h.uri(true, 3), h.some(permissions, 2), h.some(roles, 2)}
		if grants := m.sortedGrants(); len(grants) > 0 && h.r.IntN(3) > 0 { // one that exists
			grant := pick(h.r, grants)
			c.Principal, c.URI = grant[0], grant[1]
		}
		return projectOperation{c, func(m *rightsModel) Code { return m.revoke(c) }}
	default:
		limit := 1 + h.r.IntN(6)
		return projectOperation{&Sweep{h.scope, limit, limit%2 == 0}, func(*rightsModel) Code { return 0 }}
	}
}

// grantee draws who is granted something.
func (h *projectHistory) grantee() string {
	if h.public && h.r.IntN(6) == 0 {
		return Everyone
	}
	return pick(h.r, h.principals())
}

func (m *rightsModel) close(c *CloseResource) Code {
	if c.URI == "/" {
		return CodeInvalidArgument
	}
	if m.closed[c.URI] = true; c.Opened {
		delete(m.closed, c.URI)
	}
	return 0
}

func (m *rightsModel) updatePermission(c *UpdatePermission) Code {
	if _, ok := m.permissions[c.ID]; !ok {
		return CodeNotFound
	}
	if other, ok := m.idOf(c.Name); ok && other != c.ID {
		return CodeAlreadyExists
	}
	if c.Name != "" {
		m.permissions[c.ID] = c.Name
	}
	return 0
}

func (m *rightsModel) deletePermission(c *DeletePermission) Code {
	if _, ok := m.permissions[c.ID]; ok {
		m.forget(c.ID)
	}
	return 0
}

func (m *rightsModel) putRole(c *PutRole) Code {
	if c.Includes != nil && !m.rolesInScope(c.Includes.Roles, modelScopeOf(c.Name)) {
		return CodeInvalidArgument
	}
	id, ok := m.roleOf(c.Name)
	if !ok {
		id = c.ID
	}
	return m.setRole(id, c.Name, c.Permissions, c.Includes)
}

func (m *rightsModel) updateRole(c *UpdateRole) Code {
	if code := m.refusesUpdate(c); code != 0 {
		return code
	}
	return m.setRole(c.ID, cmp.Or(c.Name, m.roles[c.ID].name), c.Permissions, c.Includes)
}

func (m *rightsModel) refusesUpdate(c *UpdateRole) Code {
	role, ok := m.roles[c.ID]
	if !ok {
		return CodeNotFound
	}
	name := cmp.Or(c.Name, role.name)
	if modelScopeOf(name) != modelScopeOf(role.name) || c.Includes != nil && !m.rolesInScope(c.Includes.Roles, modelScopeOf(name)) {
		return CodeInvalidArgument
	}
	if other, ok := m.roleOf(name); ok && other != c.ID {
		return CodeAlreadyExists
	}
	return 0
}

// setRole replaces a role. What comes from an included role does not become its own.
func (m *rightsModel) setRole(id ID, name string, permissions []ID, includes *IncludedRoles) Code {
	next, old := &roleModel{name, map[ID]bool{}, map[ID]bool{}, nil}, m.roles[id]
	if old == nil {
		old = &roleModel{}
	}
	next.conditions = old.conditions
	if !allIn(permissions, m.permissions) {
		return CodeNotFound
	}
	if maps.Copy(next.includes, old.includes); includes != nil {
		next.includes = setOf(includes.Roles)
		if m.early {
			return CodeFailedPrecondition
		}
		if !allIn(includes.Roles, m.roles) {
			return CodeNotFound
		}
	}
	inherited := map[ID]bool{}
	for role := range next.includes {
		if m.includes(role, id) {
			return CodeFailedPrecondition
		}
		if counts := func(id ID) bool { return includes == nil || m.isUnconditional(id) }; counts(role) {
			maps.Copy(inherited, m.inRole(role, counts))
		}
	}
	for _, p := range permissions {
		if old.permissions[p] || !inherited[p] {
			next.permissions[p] = true
		}
	}
	m.roles[id] = next
	return 0
}

// included draws the roles that a role is to include, or none for a client that knows nothing of them.
func (h *projectHistory) included(roles []ID) *IncludedRoles {
	if h.r.IntN(2) == 0 {
		return nil
	}
	return &IncludedRoles{Roles: h.some(roles, 2)}
}

// nextOfGroups draws an operation on groups.
func (h *projectHistory) nextOfGroups() projectOperation {
	group := pick(h.r, h.principals()[3:])
	members := []string{pick(h.r, modelPrincipals), pick(h.r, modelPrincipals)}[:1+h.r.IntN(2)]
	switch n := h.r.IntN(12); {
	case n < 4:
		return projectOperation{&PutGroup{h.scope, group, fmt.Sprint(n)}, func(m *rightsModel) Code {
			if m.groups[group] == nil {
				m.groups[group] = map[string]bool{}
			}
			return 0
		}}
	case n < 5:
		return projectOperation{&DeleteGroup{h.scope, group, false}, func(m *rightsModel) Code { return m.deleteGroup(group) }}
	case n < 10:
		return projectOperation{&AddMembers{h.scope, group, members}, func(m *rightsModel) Code { return m.addMembers(group, members) }}
	default:
		return projectOperation{&RemoveMembers{h.scope, group, members}, func(m *rightsModel) Code {
			if m.groups[group] == nil {
				return CodeNotFound
			}
			for _, member := range members {
				if m.groups[group][member] && m.takes(member, group) {
					delete(m.groups[group], member)
				}
			}
			return 0
		}}
	}
}

func (m *rightsModel) deleteGroup(group string) Code {
	delete(m.groups, group)
	for _, members := range m.groups {
		delete(members, group)
	}
	maps.DeleteFunc(m.grants, func(key [2]string, _ map[ID]bool) bool { return key[0] == group })
	return 0
}

func (m *rightsModel) addMembers(group string, members []string) Code {
	if code := m.refusesMembers(group, members); code != 0 {
		return code
	}
	for _, member := range members {
		m.gives(m.groups[group][member], member, group)
		m.groups[group][member] = true
	}
	return 0
}

func (m *rightsModel) refusesMembers(group string, members []string) Code {
	if m.groups[group] == nil {
		return CodeNotFound
	}
	if slices.ContainsFunc(members, func(member string) bool { return !isInModelScope(member, modelScopeOf(group)) }) {
		return CodeInvalidArgument
	}
	for _, member := range slices.Sorted(slices.Values(members)) {
		if m.groups[group][member] {
			continue
		}
		if m.with([]string{group})[member] {
			return CodeFailedPrecondition
		}
		if strings.HasPrefix(member, "group:") && m.groups[member] == nil {
			return CodeNotFound
		}
	}
	return 0
}

func (m *rightsModel) grant(c *PutGrant) Code {
	if code := m.refuses(c.Permissions, c.Roles); code != 0 {
		return code
	}
	if !isInModelScope(c.Principal, c.URI) || !m.rolesInScope(c.Roles, c.URI) {
		return CodeInvalidArgument
	}
	key := [2]string{c.Principal, c.URI}
	if m.grants[key] == nil {
		m.grants[key] = map[ID]bool{}
	}
	for id := range setOf(append(slices.Clone(c.Permissions), c.Roles...)) {
		m.gives(m.grants[key][id], c.Principal, c.URI, id.String())
		m.grants[key][id] = true
	}
	return 0
}

func (m *rightsModel) revoke(c *Revoke) Code {
	if code := m.refuses(c.Permissions, c.Roles); code != 0 {
		return code
	}
	key := [2]string{c.Principal, c.URI}
	for _, id := range append(slices.Clone(c.Permissions), c.Roles...) {
		if m.grants[key][id] && m.takes(c.Principal, c.URI, id.String()) {
			delete(m.grants[key], id)
		}
	}
	if len(m.grants[key]) == 0 {
		delete(m.grants, key)
	}
	return 0
}

func (m *rightsModel) refuses(permissions, roles []ID) Code {
	if len(permissions)+len(roles) == 0 {
		return CodeInvalidArgument
	}
	if !allIn(permissions, m.permissions) || !allIn(roles, m.roles) {
		return CodeNotFound
	}
	return 0
}
