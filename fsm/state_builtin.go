package fsm

import (
	"crypto/sha256"
	"iter"
	"math/bits"
	"strings"

	"github.com/remit-io/remit/fsm/internal/packed"
)

// Roles of the built-in project.
const (
	RoleOwner  = "owner"
	RoleEditor = "editor"
	RoleViewer = "viewer"
	// RoleAuditor exists from level 5 on.
	RoleAuditor = "auditor"
)

// A builtIn is a permission or role of the built-in project.
type builtIn struct {
	name        string
	description string
	grants      []string // of a role; nil of a permission
	since       uint32   // the level from which on it exists
}

// builtIns are the permissions and roles of the built-in project, which every organisation has.
// Logs and snapshots refer to them by their place in this list. So only append to it, and raise the
// level when you do.
var builtIns = []builtIn{
	{name: "permission.create", description: "Create permissions"},
	{name: "permission.get", description: "View a permission, and use it in roles and grants"},
	{name: "permission.update", description: "Rename a permission, and change its description"},
	{name: "permission.delete", description: "Delete permissions"},
	{name: "permission.list", description: "List permissions"},
	{name: "role.create", description: "Create roles"},
	{name: "role.get", description: "View a role, and grant it"},
	{name: "role.update", description: "Rename a role, and change its permissions"},
	{name: "role.delete", description: "Delete roles"},
	{name: "role.list", description: "List roles"},
	{name: "principal.assignment.create", description: "Grant access to a principal"},
	{name: "principal.assignment.delete", description: "Revoke access on a resource"},
	{name: "principal.assignment.get", description: "View the grants on a resource"},
	{name: "principal.assignment.list", description: "List a principal's grants"},
	{name: "principal.list", description: "List principals"},
	{name: "organisation.get", description: "View the organisation"},
	{name: "organisation.update", description: "Rename the organisation"},
	{name: "project.create", description: "Create projects"},
	{name: "project.get", description: "View and list projects"},
	{name: "project.delete", description: "Delete projects"},
	{name: "apiKeys.create", description: "Create API keys"},
	{name: "apiKeys.list", description: "List API keys"},
	{name: "apiKeys.invalidate", description: "Invalidate API keys"},
	{name: "usage.get", description: "View the organisation's usage"},
	{name: "audit.get", description: "Read the organisation's audit trail"},
	{name: RoleOwner, description: "Full access, including permissions added in later releases", grants: []string{"*"}},
	{name: RoleEditor, description: "Manage permissions, roles and grants, and view everything except the audit trail", grants: []string{
		"permission.*", "role.*", "principal.*", "group.*", "organisation.get", "project.get", "apiKeys.list", "usage.get",
	}},
	{name: RoleViewer, description: "View everything except the audit trail", grants: []string{
		"permission.get", "permission.list", "role.get", "role.list", "principal.list", "principal.assignment.get",
		"principal.assignment.list", "organisation.get", "project.get", "apiKeys.list", "usage.get",
	}},
	{name: RoleAuditor, description: "Read-only access to everything, including the audit trail", since: levelOfHistory, grants: []string{
		"permission.get", "permission.list", "role.get", "role.list", "principal.list", "principal.assignment.get",
		"principal.assignment.list", "organisation.get", "project.get", "apiKeys.list", "usage.get", "audit.get",
	}},
	{name: "group.update", description: "Create and delete groups, and change their members", since: levelOfGroups},
}

// frozenDescriptions has the original description of each built-in that has since been reworded. The state digest covers
// descriptions, and every release must compute the same one, so these never change.
var frozenDescriptions = map[string]string{
	"permission.get":              "See a permission, and put it into roles and grants",
	"permission.update":           "Describe a permission anew, and rename it",
	"role.get":                    "See a role, and grant it",
	"role.update":                 "Change what a role holds, and rename it",
	"principal.assignment.create": "Grant to a principal",
	"principal.assignment.delete": "Revoke on a resource",
	"principal.assignment.get":    "See what was granted on a resource",
	"principal.assignment.list":   "List what was granted to a principal",
	"organisation.get":            "See the organisation",
	"project.get":                 "See and list projects",
	"usage.get":                   "See the organisation's usage",
	RoleOwner:                     "Everything, later permissions included",
	RoleEditor:                    "Change permissions, roles and grants, and see everything but the audit trail",
	RoleViewer:                    "See everything but the audit trail",
	RoleAuditor:                   "See everything, the audit trail included, and change nothing",
}

// digestedDescription returns the description of a permission or role as the state digest covers it.
func (p *Project) digestedDescription(name, description string) []byte {
	if frozen, ok := frozenDescriptions[name]; ok && p.IsBuiltIn() {
		return []byte(frozen)
	}
	return []byte(description)
}

// storedBuiltIns is how many of them snapshots name as known. Readers go by their own list.
const storedBuiltIns = 28

// since returns the level from which on a built-in permission or role exists.
func since(n number) uint32 { return builtIns[n/2].since }

// requireKnown fails for a built-in permission or role that the cluster's level does not have, like a node does that
// has never heard of it.
func (b *batch) requireKnown(permissions, roles []ID) *Error {
	if b.state.Level >= builtIns[len(builtIns)-1].since { // the newest is known, so all are
		return nil
	}
	for _, id := range permissions {
		if permission, ok := management.permissions.byID(id); ok && since(permission.number) > b.state.Level {
			return permissionNotFound.with(id)
		}
	}
	for _, id := range roles {
		if role, ok := management.roles.byID(id); ok && since(role.number) > b.state.Level {
			return roleNotFound.with(id)
		}
	}
	return nil
}

// A managementCatalogue has the permissions and roles that all built-in projects share.
type managementCatalogue struct {
	permissions catalogue[*Permission]
	roles       catalogue[*Role]
	nextNumber  number                   // the next that is free
	named       map[string]permissionSet // by name, each a set of one permission
	granted     map[number]permissionSet // what the number of a permission or role grants
	owner       *Role
}

// A permissionSet is a set of built-in permissions: one bit for each, by place in builtIns, and one
// for ownership.
type permissionSet uint64

// ownership is what only the owner role has. It stands for permissions that later versions add. So
// holding all of today's permissions does not make an owner.
const ownership permissionSet = 1 << 63

// management never changes.
var management = newManagementCatalogue()

func newManagementCatalogue() *managementCatalogue {
	c := &managementCatalogue{named: map[string]permissionSet{}, granted: map[number]permissionSet{}, nextNumber: number(len(builtIns))}
	c.permissions, c.roles = c.permissions.copy(), c.roles.copy()
	for place, b := range builtIns {
		if b.grants == nil {
			n := number(2 * place)
			c.permissions.put(&Permission{builtInID("permission", b.name), b.name, b.description, false, n})
			c.named[b.name], c.granted[n] = 1<<place, 1<<place
		}
	}
	for place, b := range builtIns {
		if b.grants == nil {
			continue
		}
		role := &Role{ID: builtInID("role", b.name), Name: b.name, Description: b.description, number: number(2*place + 1)}
		for p := range c.permissions.after("") {
			if b.includes(p.Name) {
				role.own = append(role.own, p.number)
				c.granted[role.number] |= c.granted[p.number]
			}
		}
		role.own = packed.Make(role.own).Numbers() // sorted
		c.roles.put(role)
	}
	c.owner, _ = c.roles.byName(RoleOwner)
	c.granted[c.owner.number] |= ownership
	return c
}

func (b builtIn) includes(permission string) bool {
	for _, g := range b.grants {
		if g == permission || strings.HasSuffix(g, "*") && strings.HasPrefix(permission, strings.TrimSuffix(g, "*")) {
			return true
		}
	}
	return false
}

// builtInID returns an id that is the same in every cluster.
func builtInID(kind, name string) ID {
	sum := sha256.Sum256([]byte("remit built-in " + kind + " " + name))
	id := ID(sum[:16])
	id[6], id[8] = id[6]&0x0f|0x80, id[8]&0x3f|0x80 // a UUID of version 8, for custom formats
	return id
}

// setOf returns what grants in the built-in project grant together.
func (c *managementCatalogue) setOf(grants iter.Seq2[string, string]) (set permissionSet) {
	for _, value := range grants {
		set |= c.setIn(packed.Set(value))
	}
	return set
}

// setIn returns what one of them grants.
func (c *managementCatalogue) setIn(r packed.Set) (set permissionSet) {
	for n := number(0); r != ""; {
		n, r = r.Next(n)
		set |= c.granted[n]
	}
	return set
}

// knownAt returns the built-in permissions that a level has.
func (c *managementCatalogue) knownAt(level uint32) permissionSet {
	known := ^permissionSet(0)
	for place, b := range builtIns {
		if b.since > level {
			known &^= 1 << place
		}
	}
	return known
}

// denied returns the error of a caller who lacks the set, which is not empty, on a resource.
func (s permissionSet) denied(resource string) *Error {
	if s&ownership != 0 {
		return roleMissing.with(RoleOwner, excerpt(resource))
	}
	return Denied(builtIns[bits.TrailingZeros64(uint64(s))].name, resource)
}

// newBuiltInProject returns the project that holds the admin permissions of an organisation.
func newBuiltInProject(id ID, created int64) *Project {
	return &Project{
		ID: id, Name: BuiltInProject, Created: created,
		permissions: management.permissions, roles: management.roles, nextNumber: management.nextNumber,
	}
}

// IsBuiltIn reports whether this is the project that holds the admin permissions of the organisation.
// Its permissions and roles cannot be changed.
func (p *Project) IsBuiltIn() bool { return p.Name == BuiltInProject }

// ManagementPermissions yields the names and descriptions of the built-in permissions, in the order
// of the documentation.
func ManagementPermissions() iter.Seq2[string, string] {
	return func(yield func(name, description string) bool) {
		for _, b := range builtIns {
			if b.grants == nil && !yield(b.name, b.description) {
				return
			}
		}
	}
}

// BuiltInRole returns the permissions of a built-in role, sorted by name.
func BuiltInRole(name string) (permissions []*Permission, ok bool) {
	role, ok := management.roles.byName(name)
	if !ok {
		return nil, false
	}
	return management.permissions.existing(role.own), true
}
